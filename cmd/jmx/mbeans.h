/* Apache Kafka's common MBeans, derived from a node's /metrics page. Does no I/O. */
#ifndef KAVKA_CMD_JMX_MBEANS_H
#define KAVKA_CMD_JMX_MBEANS_H

#include "base/arena.h"

#include <stdbool.h>

struct mbean_attribute {
	const char *key; /* "OBJECT:NAME" */
	const char *object, *name;
	const char *text; /* the value as Java prints it; NULL for a moving average */
	/* A moving average takes several pages, so the caller computes it from `count`. */
	double count, window_s;
};

struct mbeans {
	struct arena arena;
	struct mbean_attribute *attributes; /* sorted by key */
	size_t count, cap;
};

void mbeans_init(struct mbeans *m);
void mbeans_fini(struct mbeans *m);
/* Replaces the contents with those of `page`, which it overwrites. `now_ms` is Unix time. */
void mbeans_parse(struct mbeans *m, char *page, int64_t now_ms);
/* NULL if there is none. */
const struct mbean_attribute *mbeans_find(const struct mbeans *m, const char *key);

/* As javax.management.ObjectName: keys may be in any order, the domain and the values may have
 * wildcards, and the item * allows further keys. */
bool mbean_matches(const char *pattern, const char *object);
/* As Double.toString(). */
const char *mbean_double_text(struct arena *arena, double value);

#endif
