/* Protected clusters: the check that every call passes before it is sent (call.c).
 *
 * A protection has addresses or a cluster id. It applies to a client that has one of the addresses
 * among its bootstrap servers or the advertised brokers, or whose cluster reports the id.
 * effect.def says what each API does to a cluster; the program decides, through `struct guard_ops`,
 * what would be lost, how to refuse and how to ask.
 *
 * A refused call fails with E_AUTH, which is never retried. A consumer whose group.id is marked as
 * a default (client_config_mark_default()) has a private group: it may always join it, and its
 * commits lose nothing. */
#ifndef KAVKA_CLIENT_GUARD_GUARD_H
#define KAVKA_CLIENT_GUARD_GUARD_H

#include "client/client.h"

#define LOSSES_SHOWN_MAX 20
/* With the name of the protection, and the change. */
#define GUARD_REFUSAL "%s has protect=read-only: refused to %s"

/* In ascending strictness. */
enum protect_level { PROTECT_NONE, PROTECT_CONFIRM, PROTECT_READ_ONLY };

struct protection {
	struct protection *next;
	const char *name;       /* of the cluster, for messages */
	const char *servers;    /* as in bootstrap.servers */
	const char *cluster_id; /* instead of `servers`; else NULL */
	enum protect_level level;
	bool is_confirmed; /* one confirmation covers the rest of the command */
	bool has_warning;  /* see guard_add_warning() */
};

/* What requests would delete or move, one line for each. */
struct losses {
	struct arena arena;
	const char *lines[LOSSES_SHOWN_MAX];
	size_t count; /* including those beyond the array */
};

void losses_add(struct losses *l, const char *fmt, ...) PRINTF_LIKE(2, 3);

struct guard_ops {
	/* All protections; NULL: none. Not called for requests that only read. Any thread. */
	struct protection *(*list)(void);
	/* A read-only cluster has refused a change, which `err` describes. Need not return. */
	void (*refused)(const struct err *err);
	/* Adds what these calls would delete or move. Reads the cluster only if `may_wait`. */
	void (*find_losses)(struct losses *l, struct client *c, struct call *const *calls,
			    size_t count, bool may_wait);
	/* Returns only if the user has agreed. */
	void (*confirm)(const struct protection *p, const struct losses *losses);
};

/* For all clients of the process; before the first. Without it nothing is checked. */
void guard_install(const struct guard_ops *ops);

/* Whether the guard would refuse a loss or prompt for it, so that a command need not prompt too. */
bool guard_is_active(struct client *c);
/* Whether it would refuse every change, as far as the metadata shows so far. */
bool guard_is_read_only(struct client *c);
/* Makes the next change need a confirmation even if it is no loss, because the user is being warned
 * of it. */
void guard_add_warning(struct client *c);

/* The following let a command of several steps be refused, or ask, before its first change. They
 * may wait for brokers. 0, E_AUTH, or the error of a call. */

/* Checks calls without sending them. */
MUST_USE int guard_check(struct client *c, struct call *calls, size_t count, struct err *err);
/* For requests that are not known yet. `change` completes "refused to ...". If `is_loss`, it also
 * needs a confirmation. */
MUST_USE int guard_announce(struct client *c, const char *change, bool is_loss, struct err *err);

#endif
