/* What the scanner shares with json/load.h. */
#ifndef KAVKA_JSON_SCAN_INT_H
#define KAVKA_JSON_SCAN_INT_H

#include "json/scan.h"

/* After an error: the common mistake at its position, such as "trailing comma"; NULL: none. */
const char *json_scan_mistake(const struct json_scan *s);

#endif
