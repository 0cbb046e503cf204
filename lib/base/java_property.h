/* Java system properties. Apache Kafka takes some settings only in this form, as -DNAME=VALUE
 * options in $KAFKA_OPTS, so kavka reads them from there too. */
#ifndef KAVKA_BASE_JAVA_PROPERTY_H
#define KAVKA_BASE_JAVA_PROPERTY_H

#include "arena.h"
#include "buf.h"

/* The value in `arena`, or NULL if the property is not set. The last of several options counts;
 * -DNAME alone sets the empty value. */
const char *java_property(const char *name, struct arena *arena);

/* Whether a comma-separated list, which may be NULL, has this item. Blanks around items are
 * ignored. */
bool java_list_has(const char *names, struct str wanted);

#endif
