/* The hash that assigns a group or a transactional id to a partition of its coordinator's topic.
 * Source: String.hashCode(), Utils.abs() */
#ifndef KAVKA_BASE_JAVA_HASH_H
#define KAVKA_BASE_JAVA_HASH_H

#include "base/buf.h"

/* String.hashCode() of UTF-8 text. */
int32_t java_hash_code(struct str text);
/* Never negative. */
int32_t java_hash_abs(struct str text);

#endif
