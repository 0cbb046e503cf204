/* The build includes this first in every source on macOS. There <pwd.h>, which libuv includes,
 * declares a uuid_parse() that conflicts with that of base/uuid.h. */
#ifndef KAVKA_BASE_OS_DARWIN_H
#define KAVKA_BASE_OS_DARWIN_H

#include <uuid/uuid.h>

#define uuid_parse kavka_uuid_parse

#endif
