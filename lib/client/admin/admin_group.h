/* Lists groups and reads their descriptions and offsets, in a number of round trips that does not
 * depend on the number of groups.
 *
 *	struct group_view view = {.id = STR_LIT("billing")};
 *	const struct group_query query = {.types = GROUPS_ALL, .with_offsets = true};
 *	rc = admin_groups_read(client, &query, &view, 1, arena, err);	// then check view.error
 *
 * A broker that fails affects only its own groups. Brokers before Kafka 3.0 take one group for each
 * FindCoordinator and OffsetFetch; those requests are pipelined. Results are in `arena`. */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_GROUP_H
#define KAVKA_CLIENT_ADMIN_ADMIN_GROUP_H

#include "client/admin/admin_batch.h"
#include "client/admin/admin_group_view.h"

/* ---- Listing ------------------------------------------------------------------------------ */

struct group_listing {
	/* Broker by broker, each group once: id, type, protocol, coordinator and, since Kafka 2.6,
	 * state. */
	struct group_view *groups;
	size_t count;
	struct err *failures; /* one for each broker whose groups are missing */
	size_t failure_count;
};

/* Lists the groups of all brokers. Reading these views needs no FindCoordinator.
 * `fails_fast` is as in admin_batch.h. */
MUST_USE int admin_groups_list(struct client *c, bool fails_fast, struct arena *arena,
			       struct group_listing *out, struct err *err);
/* For callers with their own deadlines: the call to one broker, and the result of the finished
 * calls. */
struct call admin_groups_list_call(int32_t node_id);
struct group_listing group_listing_of(struct call *const *calls, size_t count, struct arena *arena);
/* No broker lists the groups of an offline partition of this topic, and none reports an error. */
#define GROUP_OFFSETS_TOPIC "__consumer_offsets"
/* The number of such partitions. The caller must have wanted the topic before the listing. */
int32_t admin_groups_offline_count(const struct client *c);

/* ---- Reading ------------------------------------------------------------------------------ */

struct group_query {
	/* Describes each group as whichever of these types it is; 0: no description. A view's own
	 * type, if it has one, is tried first. */
	unsigned types;
	bool with_topology; /* the topology descriptions of streams groups */

	bool with_offsets;
	/* OffsetFetch only. With `is_stable`, an offset in an open transaction has the error
	 * UNSTABLE_OFFSET_COMMIT (since Kafka 2.5). */
	bool is_stable;
	const struct position *partitions; /* NULL: all that have an offset */
	size_t partition_count;

	/* How long a broker may be silent or failing. 0: default.api.timeout.ms. */
	int64_t timeout_ms;
	bool fails_fast; /* as in admin_batch.h; admin_groups_read() only */
	bool no_retry;
	bool caches_coordinators; /* for calls to TO_GROUP() that follow, such as commits */
};

/* Completes views that have distinct ids, except those that already have an error, and waits.
 * Returns 0 or E_INTERRUPTED; other errors are in the views. A group of none of the types has
 * GROUP_ID_NOT_FOUND, and from a broker before Kafka 4.0 also the state Dead. */
MUST_USE int admin_groups_read(struct client *c, const struct group_query *query,
			       struct group_view *views, size_t count, struct arena *arena,
			       struct err *err);

/* The committed offsets of one group: all (NULL), or one for each wanted partition, with
 * OFFSET_NONE where there is none. Returns the group's error. */
MUST_USE int admin_group_offsets(struct client *c, struct str group, const struct position *wanted,
				 size_t wanted_count, struct arena *arena, struct position **out,
				 size_t *count, struct err *err);

/* admin_groups_read() without waiting. The caller zeroes it, fills the first part, and keeps
 * everything until `done`, which is called once, from the loop. */
struct group_reader {
	struct client *client;
	struct group_query query;
	struct group_view *views;
	size_t count;
	struct arena *arena;
	void (*done)(struct group_reader *r); /* may be NULL */

	bool is_done;
	unsigned request_count;

	/* private */
	struct admin_batch round;
	struct group_progress *groups;
	size_t pending_count; /* requests of the current phase */
	struct timer timer;
	bool is_locating, has_warned;
	unsigned retry_count;
	int64_t begun_ms;
};

void group_reader_start(struct group_reader *r);
/* Waits for at most `limit_ms` (< 0: no limit) and stops the reader. Returns 0, E_TIMEOUT or
 * E_INTERRUPTED. */
MUST_USE int group_reader_wait(struct group_reader *r, int64_t limit_ms);
/* Cancels a reader that was started; `done` is not called. Harmless once it is done. */
void group_reader_stop(struct group_reader *r);

/* ---- Committing --------------------------------------------------------------------------- */

enum commit_retention {
	COMMIT_PLAIN,    /* the group is not a job's, or no offset was accepted */
	COMMIT_RETAINED, /* for RETENTION_DEFAULT_DAYS */
	COMMIT_EXPIRING, /* the broker refused that, so its own expiry applies */
};

struct group_commit {
	struct str group;
	bool is_share;
	struct position *offsets; /* each gets its `error` */
	size_t count;
	/* The group with its present offsets. NULL: they are read first, and no other such commit
	 * may be for the same group. */
	const struct group_view *present;

	struct err error; /* set if the whole request failed */
	enum commit_retention retention;
};

/* Sets the offsets of groups without members, and waits. The protocol takes a request for each
 * group; they are pipelined. 0 or E_INTERRUPTED.
 *
 * A group is a job's if a present or a new offset has a retention tag (consumer/retention.h). Its
 * offsets get a new tag and retention time, of which the caller informs the user. */
MUST_USE int admin_groups_commit(struct client *c, struct group_commit *commits, size_t count,
				 struct err *err);
/* The line for the user about a finished commit; NULL for COMMIT_PLAIN. */
const char *group_commit_retention_text(const struct group_commit *commit, struct arena *arena);
/* Commits for one consumer group, and logs that line. Returns the error of the request. */
MUST_USE int admin_group_commit(struct client *c, struct str group, struct position *offsets,
				size_t count, struct err *err);

#endif
