/* Inside of the consumer: consumer.c (life, subscriptions, poll), decode.c (received bytes into
 * records), fetch.c (fetch sessions), position.c (where to begin), epoch.c (is it still there after
 * a change of leaders), commit.c (offsets of the group), share.c (records of a share group),
 * member.c (the classic group protocol), modern.c (the new one), assignor.c (who gets what). */
#ifndef KAVKA_CLIENT_CONSUMER_CONSUMER_INT_H
#define KAVKA_CLIENT_CONSUMER_CONSUMER_INT_H

#include "base/window.h"
#include "client/client_int.h"
#include "client/consumer/assignor.h"
#include "client/consumer/consumer.h"
#include "client/positions.h"

/* Answers of one partition that may wait to be handed out: one more is fetched meanwhile. */
#define PART_FETCHED_MAX 2
/* Small record batches are handed out together up to this many records. */
#define CONSUMER_BATCH_RECORDS 1024
/* How long consumer_close() waits for the commit and the leave. */
#define CONSUMER_CLOSE_MS 5000

enum part_state {
	PART_NEW,		/* needs the group's committed offset */
	PART_RESET,		/* needs an offset from ListOffsets: reset_timestamp */
	PART_ASKING,		/* one of both is on its way */
	PART_READY,		/* position is known */
	PART_STUCK,		/* no offset and auto.offset.reset=none: told */
};

/* A partition that is assigned. */
struct kpart {
	struct map_node map_node;	/* key: index, then the topic's name */
	struct list_node link;		/* of the consumer, in order of assignment */
	char *key;
	size_t key_len;
	struct str topic;		/* in key */
	int32_t index;
	const struct client_topic *metadata;	/* wanted for as long as the part exists */
	struct uuid topic_id;		/* that the position belongs to; zero: not known */
	struct uuid former_topic_id;	/* before the last change of the id */
	int64_t former_position;	/* in that topic; OFFSET_NONE */
	enum part_state state;
	bool is_paused, is_at_end, is_kept;
	bool is_new;			/* not yet told as assigned */
	bool is_drained;		/* the last ShareFetch for it acquired no records */
	int64_t reset_timestamp;	/* PART_RESET: OFFSET_BEGINNING, OFFSET_END or a time */
	int64_t position;		/* of the next record to be handed out */
	bool is_out_of_range;           /* `position` is, and a reset is under way */
	int64_t fetch_offset;		/* behind what was fetched */
	int64_t end_offset;		/* consumer_stop_at(); INT64_MAX */
	int64_t committed;		/* as far as known to be committed; -1 */
	int32_t position_epoch;		/* leader epoch of the record before the position */
	int32_t fetched_epoch;		/* the same before fetch_offset */
	int32_t checked_epoch;		/* of the leader that has it all; -1 */
	bool is_checking;
	int64_t high_watermark, last_stable_offset, log_start_offset;
	struct list_node fetched;	/* struct fetched, in order of arrival */
	unsigned fetched_count;		/* their number */
	const struct offset_call *asked_in;	/* NULL: in none that is under way */
	size_t asked_index;		/* in its parts */
	unsigned seek_count;		/* answers asked for before a seek are dropped */
	struct fetcher *asked_of;	/* whose Fetch response counts; NULL: nobody's */
	unsigned asked_seek_count;
	unsigned fail_count;
	int16_t last_error;             /* of the last (Share)Fetch or ListOffsets */
	int64_t warn_at_ms;             /* blocked.c; 0: not blocked, INT64_MAX: warned of */
	int64_t not_before_ms;		/* backoff */
	int32_t preferred_node;		/* a follower to read from; -1 */
	int64_t preferred_until_ms;
	/* fetch session */
	struct fetcher *session;	/* whose session has it; NULL: none */
	int64_t session_offset;
	int32_t session_epoch;
	struct uuid session_topic_id;
	bool is_wanted;
	bool has_committed;		/* a commit of ours succeeded */
	uint64_t reset_serial;          /* the consumer's reset_count after its last reset */
	bool was_handed_out;		/* the caller has had records of it */
};

/* Metadata has another topic under the partition's name. That lasts only where the coordinator
 * assigns by id: until it revokes the partition, or the metadata turns out to have been stale. */
static inline bool part_is_displaced(const struct kpart *part)
{
	return !uuid_is_zero(part->metadata->id) && !uuid_eq(part->metadata->id, part->topic_id);
}

/* Whether the position may be fetched from and committed. */
static inline bool part_has_position(const struct kpart *part)
{
	return part->state == PART_READY && !part_is_displaced(part);
}

/* Share groups: what binds a broker to keep records for us. */
struct acquisition {
	struct fetcher *from;
	int64_t lock_end_ms; /* or earlier, with the session */
	struct uuid topic_id;
	int32_t partition;
};

/* Records of one partition as they came. */
struct fetched {
	struct list_node link;		/* of the consumer; unlinked while current or paused */
	struct list_node part_link;
	struct kpart *part;
	unsigned seek_count;
	struct slice frame;		/* the reference */
	const uint8_t *data;
	size_t len;
	const uint8_t *open_data;	/* the batch being read */
	size_t open_len;
	struct slice upgraded;		/* the same as version 2, if it is older */
	size_t bytes;
	int64_t high_watermark, last_stable_offset, log_start_offset;
	struct fetch_response_aborted_transaction *aborted;	/* sorted by first offset */
	size_t aborted_count, aborted_at;
	int64_t *aborted_ids;		/* producers inside an aborted transaction */
	size_t aborted_id_count, aborted_id_cap;
	/* share groups */
	struct acquisition acquisition;
	struct share_fetch_response_acquired_records *acquired; /* in offset order */
	size_t acquired_count, acquired_at;
};

struct session_part {
	struct uuid topic_id;
	int32_t index;
};

struct fetcher {
	struct map_node map_node;
	int32_t node_id;
	struct consumer *consumer;
	struct call call;
	struct arena arena;
	bool in_flight;
	struct window window;		/* of one response */
	bool has_session_api;
	bool is_session_stale;		/* has a partition that is gone or fetched elsewhere */
	int32_t session_id, session_epoch;
	unsigned fail_count;
	int64_t not_before_ms;
	int64_t away_since_ms;		/* 0: it answers */
	bool is_away_told;
	bool was_empty; /* the last response had no records, and no quota was the cause */
	/* share groups: the share session and what is in it */
	struct session_part *session_parts;
	size_t session_part_count, session_part_cap;
	struct acknowledgement *acks; /* the first of them are on their way */
	size_t ack_count, ack_cap, ack_sent_count;
	int64_t ack_due_ms; /* until then they wait for the other records of their fetch */
	int64_t asked_ms, lock_end_ms; /* the last records; the latest end of a lock */
};

/* A question about offsets of partitions, on its way (position.c, epoch.c). */
struct offset_part {
	struct str topic;		/* in the arena */
	int32_t index;
	unsigned seek_count;
	int64_t timestamp;		/* epoch.c: the leader's epoch */
	int32_t epoch;			/* epoch.c: of the record before our position */
};

struct offset_call {
	struct list_node link;
	struct call call;
	struct consumer *consumer;
	struct arena arena;
	struct offset_part *parts;
	size_t part_count, part_cap;
	int32_t node_id;
};

enum member_state {
	MEMBER_NONE,		/* no group, or not subscribed */
	MEMBER_START,		/* will join: waits for topics, for a commit, or for the backoff */
	MEMBER_COMMITTING,	/* before it gives up its partitions */
	MEMBER_DELAYED,		/* likewise, but by the caller: see options.delays_rebalance */
	MEMBER_JOINING,
	MEMBER_ASSIGNING,	/* leader: waits for metadata of the members' topics */
	MEMBER_SYNCING,
	MEMBER_STABLE,
	MEMBER_LEFT,		/* polled too rarely: joins again with the next poll */
	MEMBER_FATAL,
};

/* The new protocol (modern.c). */
struct modern_partition {
	struct uuid topic_id;
	int32_t index;
};

struct modern {
	int64_t interval_ms;		/* between heartbeats, as the coordinator wants it */
	bool wants_full;		/* the next heartbeat says all of it */
	bool owned_changed;		/* or what we have */
	bool is_unanswered;		/* the last one has had no successful response */
	bool again;			/* something changed while one was on its way */
	bool has_target;		/* not reached yet */
	bool has_reconciled;		/* a target was reached since the member joined */
	struct modern_partition *target;	/* in arena */
	size_t target_count;
	struct arena arena;
};

struct member {
	enum member_state state;
	bool is_modern;			/* group.protocol=consumer */
	struct modern modern;
	struct str group;
	char *id;			/* "" at first */
	const char *instance_id;	/* NULL: dynamic */
	int32_t generation;
	unsigned lost_count; /* calls of member_lost() */
	bool was_assigned;   /* classic: its last assignment had partitions */
	bool is_leader, skips_assignment, needs_rejoin;
	enum assignor assignors[ASSIGNOR_COUNT];
	size_t assignor_count;
	enum assignor assignor;		/* chosen by the group */
	struct call call;		/* join, sync or heartbeat */
	bool in_call;
	struct call heartbeat;
	bool in_heartbeat;
	struct timer heartbeat_watchdog;
	struct arena arena;		/* of the requests */
	struct arena heartbeat_arena;
	struct timer timer;		/* heartbeat interval, backoff */
	unsigned fail_count;
	int64_t joined_ms, join_began_ms, last_poll_ms;
	/* The earliest end of the session, by the wall clock: the monotonic one stops while a
	 * laptop is suspended. */
	int64_t session_end_ms;
	bool has_warned_of_session;
	/* leader */
	struct arena assign_arena;
	struct assign_member *members;
	size_t member_count;
	const struct client_topic **group_topics;	/* sorted; holds a reference to each */
	size_t group_topic_count;
	uint64_t topics_hash;		/* partition counts at the assignment */
	uint64_t refresh_number;	/* Metadata request that the assignment waits for */
	/* what the subscription was when it joined */
	uint64_t joined_subscription;
};

/* Whether a rebalance waits for the last commit of partitions that it may revoke. */
static inline bool member_awaits_commit(const struct member *m)
{
	return m->state == MEMBER_COMMITTING || m->state == MEMBER_DELAYED;
}

/* Where the caller is. */
enum consumer_phase {
	CONSUMER_ACTIVE,  /* at work on records: max.poll.interval.ms runs */
	CONSUMER_WAITING, /* in a poll that has nothing to hand out */
	CONSUMER_CLOSING, /* in or after consumer_close(): nothing new is started */
};

/* auto.offset.reset */
enum offset_reset { RESET_LATEST, RESET_EARLIEST, RESET_BY_DURATION, RESET_NONE };

/* The configs that the consumer consults as it runs. Fixed by consumer_new(). */
struct consumer_settings {
	int32_t min_bytes, max_bytes, max_wait_ms, partition_bytes;
	size_t records_max;
	const char *rack;
	enum offset_reset reset;
	int64_t reset_duration_ms; /* RESET_BY_DURATION */
	bool resumes_at_oldest;    /* after retention; when auto.offset.reset is not set */
	bool is_committed_only, check_crcs, auto_commit, allow_create, exclude_internal;
	bool is_explicit, is_record_limit; /* share.acknowledgement.mode, share.acquire.mode */
};

enum commit_state {
	COMMIT_IDLE,
	COMMIT_IN_FLIGHT,
	COMMIT_OUTDATED, /* in flight since before a rebalance, which needs another one after it */
};

/* The automatic commit (commit.c). There is at most one at a time. */
struct auto_commit {
	enum commit_state state;
	struct timer timer; /* auto.commit.interval.ms */
	struct call call;
	struct arena arena; /* of the request, `positions` and `topic_ids` */
	struct position *positions;
	size_t count;
	struct uuid *topic_ids;
	uint64_t reset_count; /* the consumer's, at the start */
	int64_t renewed_ms;   /* when unchanged offsets were last included; wall clock */
};

enum consumer_mode { CONSUME_NONE, CONSUME_ASSIGNED, CONSUME_TOPICS, CONSUME_PATTERN };

struct consumer {
	struct client *client;
	struct consumer_options options;
	struct consumer_stats stats;
	struct consumer_settings settings;
	enum consumer_phase phase;

	enum consumer_mode mode;
	struct str *topics;		/* sorted; owned */
	size_t topic_count;
	uint64_t subscription;		/* counts changes of it */
	void *pattern;			/* pcre2_code */

	struct map parts;
	struct list_node part_list;
	struct list_node revoked_parts; /* share groups: see consumer_part_remove() */
	struct list_node fetched;	/* struct fetched, in order of arrival */
	size_t fetched_bytes;
	struct map fetchers;
	struct list_node offset_calls;
	struct timer pump_timer;
	struct client_watcher watcher;
	bool is_woken;			/* by consumer_wake(), until a poll returns for it */
	bool is_fetch_due;		/* a fetcher became idle, or an idle one has work */
	int64_t looped_ms; /* when the loop ran last */

	/* what is being handed out */
	struct fetched *current;
	struct record_iter iter;
	bool in_batch;			/* iter has records left */
	struct record *records;
	size_t records_cap;
	struct kpart *handed;		/* whose position moved last */
	/* What the caller's batch points into; the loop may drop its response or its partition. */
	struct slice lent_frame, lent_upgraded;
	char *lent_key; /* of `handed`, once that is removed */
	struct share_delivery *deliveries; /* share groups: of what the caller has */
	size_t delivery_count, delivery_cap;
	struct acquisition delivered;
	int close_ack_error; /* why an accept or reject failed while closing */
	struct compressor *compressor;

	struct err err;			/* to be told by the next poll */
	struct member member;
	struct auto_commit commit;
	struct str commit_metadata;         /* the caller's */
	struct offset_retention *retention; /* the caller's; may be NULL */
	uint64_t reset_count; /* of the positions of all partitions */
};

/* consumer.c */
struct kpart *consumer_part(const struct consumer *k, struct str topic, int32_t index);
struct kpart *consumer_part_add(struct consumer *k, struct str topic, int32_t index);
/* Drops what was fetched of it, except in a share group: those records are acquired for this member
 * whatever its assignment, and a release could use up their last delivery attempt. */
void consumer_part_remove(struct consumer *k, struct kpart *part);
void consumer_part_seek(struct consumer *k, struct kpart *part, int64_t offset);
/* The assigned partitions, in `arena`; returns the number of topics. */
int32_t consumer_parts_by_topic(const struct consumer *k, struct arena *arena,
				struct topic_positions **out);
/* The position to commit: behind all that the caller is done with. */
int64_t consumer_done_position(const struct consumer *k, const struct kpart *part);
void consumer_error(struct consumer *k, int rc, const struct err *err);	/* for the next poll */
/* Sends what is to be sent: committed offsets, list offsets, fetches. Soon, from the loop. */
void consumer_pump(struct consumer *k);
bool consumer_topics_known(struct consumer *k);

/* decode.c: 1: `out` has records; 0: nothing there; < 0: an error (*err). */
int decode_next(struct consumer *k, struct consumer_batch *out, struct err *err);
void decode_drop(struct consumer *k, struct kpart *part);	/* what was fetched of it */
void decode_close(struct consumer *k); /* is done with the answer at hand */
void decode_resume(struct consumer *k, struct kpart *part);	/* after a pause */
void fetched_add(struct consumer *k, struct fetched *f);
void fetched_free(struct consumer *k, struct fetched *f);

/* fetch.c */
void fetch_pump(struct consumer *k, int64_t now, int64_t *wake_ms);
static inline bool fetch_buffer_is_full(const struct consumer *k)
{
	return k->options.buffer_bytes > 0 && k->fetched_bytes >= k->options.buffer_bytes;
}
/* Whether fetch_pump() would send a request for the partition now. */
bool fetch_is_due(struct consumer *k, struct kpart *part);
void fetch_close(struct consumer *k);	/* ends the sessions, without waiting */
void fetch_fini(struct consumer *k);
void fetch_part_gone(struct consumer *k, struct kpart *part);
struct fetcher *fetcher_of(struct consumer *k, int32_t node_id);
/* Where to read the partition now; -1: no leader is known. */
int32_t node_of_part(struct consumer *k, struct kpart *part, int64_t now);
/* The call of the fetcher was not answered: when it may try again, and what people are told. */
void fetcher_failed(struct fetcher *f);
void fetcher_back(struct fetcher *f);
/* MaxBytes of its next request. */
int32_t fetcher_max_bytes(const struct fetcher *f);
/* The broker answered with an error for the partition, and perhaps with its leader (-1). */
void fetch_part_failed(struct consumer *k, struct kpart *part, int code, int32_t leader,
		       int32_t leader_epoch);

/* blocked.c: warns of partitions that have been unreadable for some seconds. */
void blocked_check(struct consumer *k, int64_t now, int64_t *wake_ms);

/* share.c */
void share_pump(struct consumer *k, int64_t now, int64_t *wake_ms);
/* Decoding: begins with records that came; false if none of them is to be handed out. */
bool share_open(struct fetched *f);
/* Is the next record there ours? Then it becomes the next one of the batch that is handed out. */
bool share_take(struct consumer *k, struct fetched *f, int64_t offset);
/* All were read, or (rc < 0) the batch at hand cannot be. */
void share_end(struct fetched *f, int rc);
/* Gives back what was not handed out. */
void share_release(struct fetched *f);
/* The caller is done with the deliveries it has. */
void share_acknowledge(struct consumer *k);
/* Acknowledges, and has everything else released; waits. */
MUST_USE int share_close(struct consumer *k, struct err *err);

/* position.c */
void position_pump(struct consumer *k, int64_t now, int64_t *wake_ms);
/* Makes the next poll fail. The request is repeated after a backoff, for callers that poll on. */
void position_refused(struct consumer *k, const struct kpart *part, int code);
/* Before the last commit: waits for the log ends that were requested as start positions. If only
 * some partitions were committed, the next run would read the others from the beginning. */
void position_await_ends(struct consumer *k);
void position_fini(struct consumer *k);
void position_reset(struct consumer *k, struct kpart *part);	/* by auto.offset.reset */
/* The log does not contain the position: resets it, and then warns of the records missed. */
void position_out_of_range(struct consumer *k, struct kpart *part);
/* After new metadata: gives up positions in topics that were deleted and created again. */
void position_check_topics(struct consumer *k);
/* The call for this leader among the `unsent` ones, or a new one there. */
struct offset_call *offset_call_for(struct consumer *k, struct list_node *unsent, int32_t leader);
struct offset_part *offset_call_add(struct offset_call *oc, struct kpart *part);
/* Sends each of `unsent` to its leader, as a copy of `model`. */
void offset_calls_send(struct consumer *k, struct list_node *unsent, const struct call *model);
/* The assigned partition, if it is in this call and has had no seek since; else NULL. */
struct kpart *offset_call_find(const struct offset_call *oc, struct str topic, int32_t index);
/* The parts as positions: `offset` is the timestamp, `leader_epoch` the epoch. */
struct position *offset_call_positions(struct offset_call *oc);
void offset_call_free(struct offset_call *oc);

/* epoch.c */
/* Must the leader be asked whether it has all that we read? Nothing is fetched before. */
bool epoch_is_open(const struct kpart *part);
void epoch_pump(struct consumer *k, int64_t now, int64_t *wake_ms);

/* commit.c */
void commit_timer_fire(struct timer *t);
void commit_start_timer(struct consumer *k);
/* Commits all positions; `done` (member.c) when the answer is there. False: nothing to commit. */
bool commit_all(struct consumer *k);
/* The group's offset, and any that is being committed, is no longer a position to resume at. */
void commit_invalidate(struct consumer *k, struct kpart *part);
/* The last commits, before the member leaves. Waits. */
MUST_USE int commit_close(struct consumer *k, struct err *err);
void commit_cancel(struct consumer *k);
void commit_fini(struct consumer *k);

/* retention.c: carries out consumer_set_retention(). Waits. */
void retention_commit(struct consumer *k);

/* modern.c */
void modern_init(struct consumer *k);
void modern_fini(struct consumer *k);
void modern_heartbeat(struct consumer *k);	/* the first one joins */
void modern_subscribe(struct consumer *k);
void modern_metadata(struct consumer *k);
void modern_committed(struct consumer *k);
void modern_commit_error(struct consumer *k, int code);

/* member.c */
void member_init(struct consumer *k);
void member_fini(struct consumer *k);
void member_subscribe(struct consumer *k);	/* the subscription changed */
void member_fatal(struct consumer *k, int rc, int code, const struct err *why);
void member_lost(struct consumer *k);		/* thrown out: gives everything up */
/* Before partitions are given up: commits what the caller is done with. True: that is under way,
 * and member_committed() goes on. */
bool member_commit(struct consumer *k);
void member_tell_assigned(struct consumer *k);	/* parts that are new */
void member_tell_revoked(struct consumer *k);	/* removes parts that are not kept */
void member_metadata(struct consumer *k);
void member_poll(struct consumer *k);
/* Sends member.heartbeat, of which the caller has set the API and the callbacks. */
void member_send_heartbeat(struct consumer *k);
/* The coordinator has confirmed the membership, no earlier than `confirmed_ms` of client_now(). */
void member_renew_session(struct consumer *k, int64_t confirmed_ms);
/* False once the session may have expired, until the coordinator confirms or denies that. The
 * partitions are kept meanwhile, since a coordinator that was down restarts all sessions. */
bool member_check_session(struct consumer *k);
void member_committed(struct consumer *k);	/* the commit before a rebalance is answered */
/* Whether it keeps its partitions during a rebalance. */
bool member_is_cooperative(const struct consumer *k);
/* The coordinator answered a commit with an error about the member. */
void member_error(struct consumer *k, int code);
/* Gives everything up; waits for the answer if the consumer closes. */
int member_leave(struct consumer *k, struct err *err);

/* leave.c: tells the group that the member is gone, as classic or modern as it is. Not waited for:
 * 0 at once. Else the answer's error, or that of its way, within CONSUMER_CLOSE_MS. */
MUST_USE int leave_send(struct consumer *k, bool is_waited, struct err *err);

/* subscription.c */
/* Metadata of one assignor for JoinGroup, in arena. */
MUST_USE int subscription_encode(struct consumer *k, enum assignor assignor, struct arena *arena,
				 struct slice *out, struct err *err);
MUST_USE int subscription_decode(struct slice bytes, enum assignor assignor, struct arena *arena,
				 struct assign_member *out);
MUST_USE int assignment_encode(const struct assign_member *m, const struct assign_topic *topics,
			       struct arena *arena, struct slice *out, struct err *err);

#endif
