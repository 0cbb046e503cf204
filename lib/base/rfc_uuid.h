/* UUIDs as text in the hexadecimal form of RFC 9562. Kafka's own ids have another: see uuid.h. */
#ifndef KAVKA_BASE_RFC_UUID_H
#define KAVKA_BASE_RFC_UUID_H

#include "buf.h"

#define RFC_UUID_TEXT_LEN 36

/* Returns `text`. */
char *rfc_uuid_format(const uint8_t bytes[16], char text[RFC_UUID_TEXT_LEN + 1]);
/* Version 3 without a namespace, as Java's UUID.nameUUIDFromBytes(). False without MD5. */
MUST_USE bool rfc_uuid_of_name(struct str name, char text[RFC_UUID_TEXT_LEN + 1]);

#endif
