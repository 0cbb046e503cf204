/* Whether a topic filter matches all names with a prefix. */
#ifndef KAVKA_PATTERN_PREFIX_H
#define KAVKA_PATTERN_PREFIX_H

#include "pattern/filter.h"

/* True only if the filter matches every name that begins with `prefix`, as "shop\..*" does for
 * "shop." and "shop.eu". It recognizes the items that end in ".*" or ".+", if what precedes that
 * is decided within the prefix. */
bool filter_covers_prefix(const struct filter *f, struct str prefix);

#endif
