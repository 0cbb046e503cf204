/* A consumer: partitions assigned by hand or by a group, fetched ahead, handed out in bulk; or
 * records of a share group, below.
 *
 *	rc = consumer_new(&k, client, &options, &err);
 *	rc = consumer_subscribe(k, topics, count, &err);	// or _subscribe_pattern, _assign
 *	for (;;) {
 *		rc = consumer_poll(k, 1000, &batch, &err);
 *		if (rc <= 0) ...				// 0: nothing came in time
 *		for (size_t i = 0; i < batch.count; i++)
 *			print(&batch.records[i]);
 *	}
 *	rc = consumer_close(k, &err);				// commits, leaves the group
 *	consumer_free(k);
 *
 * Nothing is copied: the records of a batch borrow the received bytes until the next
 * consumer_poll(), consumer_close() or consumer_free(). The group's heartbeats come from the loop,
 * so the loop must run: consumer_poll() within max.poll.interval.ms, or the member leaves. A caller
 * that waits for something else meanwhile waits with client_wait().
 *
 * Unless auto.offset.reset is set, a partition without a committed offset starts at the end only if
 * the group has no offset in the whole topic. Otherwise it starts at the beginning: it was added
 * later, or a member ended before committing it, and its records would be skipped.
 *
 * A position belongs to a topic id. If the topic is deleted and created again, the partition is
 * read from its beginning; with group.protocol=consumer it is revoked, and assigned as any new one.
 *
 * In a share group (KIP-932, options.is_share) members share records, not partitions, and there are
 * no offsets to commit: each record is acquired for one member, until the member says what became
 * of it, or the acquisition lock ends. So a batch has deliveries beside its records:
 *
 *	batch.deliveries[i].acknowledge = could_work_with(&batch.records[i]) ? ACKNOWLEDGE_ACCEPT
 *									      : ACKNOWLEDGE_REJECT;
 *
 * The next consumer_poll() queues the acknowledgements. They are sent when all fetched records are
 * handed out, or by any poll or wait once the fetch is a few milliseconds old. consumer_close()
 * sends them, too, and releases the rest. Assigning by hand, positions, seeking, pausing and
 * committing are not for share groups.
 *
 * Config role: CLIENT_CONSUMER. One thread, as the client. */
#ifndef KAVKA_CLIENT_CONSUMER_CONSUMER_H
#define KAVKA_CLIENT_CONSUMER_CONSUMER_H

#include "client/client.h"
#include "wire/batch.h"

struct consumer;

/* A place in a partition. */
struct position {
	struct str topic;
	int32_t partition;
	int64_t offset;			/* OFFSET_* below, or >= 0 */
	int32_t leader_epoch;		/* -1: not known */
	struct str metadata;		/* of a committed offset */
	int16_t error;			/* kafka error, where a function says so */
};

#define OFFSET_BEGINNING (-2)		/* as ListOffsets has them */
#define OFFSET_END (-1)
#define OFFSET_COMMITTED (-1000)	/* the group's, else auto.offset.reset */
#define OFFSET_NONE (-1001)		/* there is none */

/* As the protocol has them. */
enum acknowledge_type {
	ACKNOWLEDGE_NONE = -1,
	ACKNOWLEDGE_GAP = 0,     /* the consumer's own: no record has this offset */
	ACKNOWLEDGE_ACCEPT = 1,  /* done with */
	ACKNOWLEDGE_RELEASE = 2, /* to be delivered again, to anybody */
	ACKNOWLEDGE_REJECT = 3,  /* not to be delivered again */
};

/* How a share group's record came, and what the caller says of it. Without a word the next poll
 * accepts it, or releases it with share.acknowledgement.mode=explicit. */
struct share_delivery {
	int16_t count; /* 1: for the first time */
	enum acknowledge_type acknowledge;
};

/* Records of a share group with offsets in a row that the same was said of. */
struct acknowledgement {
	struct uuid topic_id;
	int32_t partition;
	int64_t first_offset, last_offset;
	enum acknowledge_type type;
};

struct consumer_batch {
	struct str topic;
	int32_t partition;
	struct record *records;		/* in offset order */
	struct share_delivery *deliveries; /* of the records, in a share group; else NULL */
	size_t count;
	int64_t next_offset;		/* behind the last record, gaps included */
	int64_t high_watermark, log_start_offset, last_stable_offset;
	int32_t leader_epoch;
	bool is_log_append_time; /* what the timestamps are */
	/* With options.whole_batches, instead of `records`: one batch of magic 2, whose records
	 * below `position` are not meant. Its `data` is NULL if the position has only moved. */
	struct batch whole;
	int64_t position; /* before this poll */
	/* Some offsets from there on hold neither a record, a marker nor an aborted record. */
	bool is_compacted;
};

struct consumer_options {
	/* The group's decisions, from the loop. Positions are the partitions only. `revoked` comes
	 * before the partitions are given up (offsets may be committed); `lost` after the group
	 * threw the member out, or an error ended its membership. Any may be NULL. */
	void (*assigned)(void *ctx, const struct position *partitions, size_t count);
	void (*revoked)(void *ctx, const struct position *partitions, size_t count);
	void (*lost)(void *ctx, const struct position *partitions, size_t count);
	/* As in Java, `assigned` also ends a rebalance that has added no partition. */
	bool reports_empty_assignments;
	/* auto.offset.reset is not set, and the group has no offsets for these partitions of one
	 * topic. All have the same `offset`, where they start: OFFSET_BEGINNING or OFFSET_END. */
	void (*uncommitted)(void *ctx, const struct position *partitions, size_t count);
	/* Whether the topic was created after the consumer. Unless auto.offset.reset is set, its
	 * partitions then start at the beginning if they have no committed offset. May be NULL. */
	bool (*is_topic_new)(void *ctx, struct str topic);
	/* A partition was fetched to its end (high watermark, or last stable offset). Once each
	 * time it is reached. */
	void (*at_end)(void *ctx, struct str topic, int32_t partition, int64_t offset);
	/* A poll has nothing to hand out and is about to wait. */
	void (*before_wait)(void *ctx);
	/* The first offset of a partition that was handed out, but that the caller is not done
	 * with: commits end before it. INT64_MAX: none. OFFSET_NONE: the partition is not
	 * committed. NULL: a caller that polls again, or lets the loop run otherwise, is done with
	 * everything. */
	int64_t (*undone)(void *ctx, struct str topic, int32_t partition);
	/* Partitions are about to be given up: what is not done with is handed out again, here or
	 * to their next owner. The caller drops it and calls consumer_rewind(). */
	void (*settle)(void *ctx);
	/* A rebalance is about to revoke partitions. True: it waits for consumer_allow_rebalance(),
	 * so that the caller can finish or commit outside of a callback. Only for a member. */
	bool (*delays_rebalance)(void *ctx);
	/* The member stays however rarely it polls. max.poll.interval.ms still limits how long the
	 * group waits for it in a rebalance. */
	bool ignores_poll_interval;
	/* A new leader lacks the offsets from `end_offset` on, which were fetched before. NULL:
	 * that is warned of. */
	void (*truncated)(void *ctx, struct str topic, int32_t partition, int64_t end_offset);
	/* A partition cannot be read at its position; it is fetched again. NULL: a poll returns the
	 * error. */
	void (*failed)(void *ctx, struct str topic, int32_t partition, const struct err *err);
	/* Hands out committed batches as they are stored, without decompressing them. Whatever the
	 * config says, it checks CRCs, resets to the earliest offset, and neither commits by itself
	 * nor creates topics. The client may have any role. */
	bool whole_batches;
	/* No fetch is sent while this many bytes wait to be handed out, and those in flight ask for
	 * half as many in all. What a paused partition has fetched counts too, and can stall the
	 * others: drop it with consumer_seek(). 0: each partition may fetch ahead. */
	size_t buffer_bytes;
	/* The group is a share group. */
	bool is_share;
	/* The broker answered to acknowledgements of one partition, in offset order. `error` (a
	 * kafka error, else 0): it did not take them, and the records come again. NULL: that is
	 * warned of. */
	void (*acknowledged)(void *ctx, struct str topic, const struct acknowledgement *list,
			     size_t count, int error);
	void *ctx;
	/* Records of one batch at most; 0: max.poll.records if that was set, else as many as the
	 * record batch has. */
	size_t records_max;
};

MUST_USE int consumer_new(struct consumer **out, struct client *client,
			  const struct consumer_options *options, struct err *err);
/* Commits (enable.auto.commit) or acknowledges, leaves the group (dynamic members), closes fetch
 * sessions; waits for at most a few seconds. Fails if the commit or an acknowledgement does. */
MUST_USE int consumer_close(struct consumer *k, struct err *err);
void consumer_free(struct consumer *k);		/* NULL is fine */

/* Each of the three replaces what was before. Topics that do not exist yet are waited for. */
MUST_USE int consumer_subscribe(struct consumer *k, const struct str *topics, size_t count,
				struct err *err);
/* PCRE2, must match the whole name; internal topics are left out (exclude.internal.topics).
 * E_INVALID with the place of the mistake. */
MUST_USE int consumer_subscribe_pattern(struct consumer *k, const char *pattern, struct err *err);
/* The topics that such a pattern matches now, sorted; waits for metadata. Gives the array (free());
 * the names are borrowed until the loop runs. */
MUST_USE int consumer_find_topics(struct consumer *k, const char *pattern, struct str **topics,
				  size_t *count, struct err *err);
/* By hand; start where `offset` says. With OFFSET_NONE a partition goes on as it is. */
MUST_USE int consumer_assign(struct consumer *k, const struct position *positions, size_t count,
			     struct err *err);

/* 1: a batch. 0: none within `timeout_ms` (< 0: no end), or the position moved on over what holds
 * no records for the caller, such as a transaction's end. < 0: E_KAFKA (authorization; no offset
 * and auto.offset.reset=none; fenced), E_INTERRUPTED, E_CORRUPT (a batch fails its checksum or
 * cannot be read; seek beyond it to go on), and a call's errors. Errors are told once; polling
 * again goes on where that makes sense. A topic that does not exist is warned of and
 * waited for. */
MUST_USE int consumer_poll(struct consumer *k, int64_t timeout_ms, struct consumer_batch *out,
			   struct err *err);
/* The error that has ended the membership, until a poll has returned it; else NULL. */
const struct err *consumer_fatal_error(const struct consumer *k);

/* Makes the poll that waits, or the next one that would, return 0. From callbacks of the loop. */
void consumer_wake(struct consumer *k);
/* Continues the rebalance that options.delays_rebalance held up, if there is one. */
void consumer_allow_rebalance(struct consumer *k);
/* Leaves the group and calls options.lost if max.poll.interval.ms is exceeded. The loop checks this
 * only before each heartbeat, when the group may have reassigned the partitions already. */
void consumer_check_poll_interval(struct consumer *k);

/* Partitions it has now: count, and up to `max` into `out` (offset: position of the next record
 * to be handed out, OFFSET_NONE if not known yet). Strings are borrowed until the next poll. */
size_t consumer_assignment(const struct consumer *k, struct position *out, size_t max);
int64_t consumer_position(const struct consumer *k, struct str topic, int32_t partition);
/* Whether the position has reached an open transaction, as of the last fetch. If so, sets both
 * offsets. */
bool consumer_is_held(const struct consumer *k, struct str topic, int32_t partition,
		      int64_t *last_stable_offset, int64_t *high_watermark);
/* The leader epoch of the offset before the position; -1: not known. */
int32_t consumer_position_epoch(const struct consumer *k, struct str topic, int32_t partition);
/* Whether the group's offset is a position that this consumer has had in this assignment, since
 * the position was last reset. */
bool consumer_has_committed(const struct consumer *k, struct str topic, int32_t partition);
/* Next poll continues there; OFFSET_BEGINNING and OFFSET_END too. E_NOT_FOUND: not assigned. */
MUST_USE int consumer_seek(struct consumer *k, struct str topic, int32_t partition, int64_t offset);
/* The same to an offset that was saved with its leader epoch (-1: none). If the log was truncated
 * before it since, that is handled as for a committed offset. */
MUST_USE int consumer_resume_at(struct consumer *k, struct str topic, int32_t partition,
				int64_t offset, int32_t leader_epoch);
/* Moves the position back to a record that was handed out. Does nothing if the partition is gone,
 * or if its position is unknown or lower: after a truncation, or in a re-created topic. */
void consumer_rewind(struct consumer *k, struct str topic, int32_t partition, int64_t offset);
/* Replaces options.records_max, from the next batch on. Unlike a rewind, it discards nothing that
 * was fetched. */
void consumer_set_poll_limit(struct consumer *k, size_t records_max);
/* Fetches an assigned partition only up to `end_offset`; later records may still be handed out. */
void consumer_stop_at(struct consumer *k, struct str topic, int32_t partition, int64_t end_offset);
MUST_USE int consumer_pause(struct consumer *k, struct str topic, int32_t partition,
			    bool is_paused);

/* Whether a lack of records means that there are none: 0, or E_UNREACHABLE if no broker is
 * connected, an assigned partition has no leader or one that cannot be reached, or the same holds
 * for the group's coordinator while an assignment or a committed offset is awaited. Also if a
 * partition fails consumer_check_storage(). */
MUST_USE int consumer_check_reachable(struct consumer *k, struct err *err);
/* E_UNREACHABLE if the partition's last fetch failed with KAFKA_STORAGE_ERROR. */
MUST_USE int consumer_check_storage(struct consumer *k, struct str topic, int32_t partition,
				    struct err *err);
/* Whether no rebalance is under way, and each partition that is not paused has been handed out up
 * to the end that its broker last reported. In a share group: partitions are assigned, and the last
 * fetch of each has acquired no records. */
bool consumer_is_caught_up(const struct consumer *k);
/* Whether a fetch response is arriving, or a quota delays one. */
bool consumer_is_receiving(const struct consumer *k);

/* The metadata of all later commits of its own positions. Borrowed until consumer_free(). */
void consumer_set_commit_metadata(struct consumer *k, struct str metadata);
/* Commits the positions (what was handed out by polls before), or the given ones; waits. */
MUST_USE int consumer_commit(struct consumer *k, struct err *err);
MUST_USE int consumer_commit_positions(struct consumer *k, const struct position *positions,
				       size_t count, struct err *err);

struct consumer_stats {
	uint64_t record_count, record_bytes;	/* handed out: keys and values */
	uint64_t fetch_count, fetch_bytes;
	uint64_t rebalance_count;
	int64_t join_ms;			/* spent in joining and syncing */
};
const struct consumer_stats *consumer_stats(struct consumer *k);

/* What the group knows of this member; "" and -1 before it joined. */
const char *consumer_member_id(const struct consumer *k);
int32_t consumer_generation(const struct consumer *k);

#endif
