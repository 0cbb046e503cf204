/* Inside the guard: guard.c (the decision), guard_match.c (which cluster it is), effect.c (what a
 * call does). */
#ifndef KAVKA_CLIENT_GUARD_GUARD_INT_H
#define KAVKA_CLIENT_GUARD_GUARD_INT_H

#include "client/guard/guard.h"

enum effect {
	EFFECT_NONE,
	EFFECT_CHANGE,
	EFFECT_LOSS, /* a change that may delete data or move offsets */
};

/* guard.c */
/* Whether the call must wait for metadata, which may show that the cluster is protected. */
bool guard_awaits_brokers(struct client *c, const struct call *call);
/* guard_check() for callbacks, after that wait. It counts every change of a retention config as a
 * loss. */
MUST_USE int guard_check_now(struct client *c, struct call *call, struct err *err);
/* Refuses a new producer before it has taken a record. Does not wait. */
MUST_USE int guard_check_producer(struct client *c, struct err *err);
/* Whether guard_check() may prompt for confirmation of this call. */
bool guard_may_ask(struct client *c, const struct call *call);
/* Whether a Metadata request may create topics. Refuses a producer, which would wait for them. */
bool guard_allows_creation(struct client *c);
/* False for a private group on a read-only cluster: its offsets are not needed. */
bool guard_allows_auto_commit(struct client *c);

/* guard_match.c: may block for name lookups. */
bool guard_matches(struct client *c, const struct protection *p);

/* effect.c */
bool effect_group_is_private(const struct client_config *cfg);
enum effect effect_of(struct client *c, const struct call *call);

#endif
