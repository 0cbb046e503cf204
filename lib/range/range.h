/* Keeps a consumer within a range (--offset, --until, --exit, --tail) through rebalances and
 * outages. bounds.h defines the range's offsets. */
#ifndef KAVKA_RANGE_RANGE_H
#define KAVKA_RANGE_RANGE_H

#include "client/consumer/consumer.h"
#include "range/bounds.h"
#include "range/partition_key.h"
#include "range/time_window.h"

struct range_part {
	struct partition_key key;
	struct list_node link; /* in `open` */
	int64_t end_offset;    /* records from here on are not shown; -1: no such bound */
	bool is_done;          /* that end is reached */
	bool is_paused;        /* and fetching is paused */
	bool had_end;          /* the partition had reached end_offset when that was set */
	bool has_append_time;  /* as in struct bounds */
	enum hidden hidden;    /* by an open transaction at tail_offset */
	int32_t streak_count;  /* for time_window_is_passed() */
	struct uuid topic_id;  /* that the offsets belong to; zero: not known */
	/* --tail */
	int64_t first_offset; /* no window begins before it */
	int64_t tail_offset;  /* its end at the start; end_offset moves back with the windows */
	int64_t begin_offset; /* of the window that is being read */
	int64_t found_count;  /* records in all windows so far; counted by the caller */
};

/* Where reading resumes when a group reassigns a partition. */
enum range_resume {
	RESUME_NEVER,      /* at `from`, as on the first assignment */
	RESUME_COMMITTED,  /* at the committed offset, once this run has committed one */
	RESUME_REMEMBERED, /* where it was revoked, since nothing is committed */
};

struct range {
	struct place from, until; /* PLACE_NONE: not specified */
	bool read_committed;
	bool stops_at_end; /* also where `until` is beyond a partition's current end */
	/* from.value counts records, not offsets: earlier windows of a partition are read until it
	 * has yielded that many. */
	bool is_tail;
	/* With is_tail: no filter applies, so records that are too old need not be read. */
	bool is_unfiltered;
	enum range_resume resume;
	/* If > 0, an unavailable partition is deferred while the others are read. Once those have
	 * ended and it has been deferred for this long, range_step() fails. */
	int64_t patience_ms;
	size_t deferred_count;
	int64_t asked_ms;  /* start of the last range_resolve(); monotonic */
	int64_t retry_ms;  /* when the deferred partitions are retried */
	bool has_given_up; /* range_step() has failed on a deferral or a storage error */
	/* The first storage error. --tail skips unreadable partitions `patience_ms` after it. */
	int64_t storage_failed_ms;
	struct err storage_failure;
	bool has_begun; /* the group's first assignment was processed */
	int64_t end_ms; /* records from this timestamp on are not shown; -1: no bound */
	/* If they are tested, no record's timestamp ends a partition: it is read as far as it
	 * reaches at end_ms. */
	struct time_window times;
	bool finds_hidden; /* sets `hidden` in bounds and parts */
	/* How long a lookup waits for a transaction that hides committed records. */
	int64_t hidden_wait_ms;
	/* Some partition gets its end_offset only once end_ms has passed. */
	bool awaits_end_time;
	/* Called for an out-of-range offset in `from`, which is then clamped to the log. If NULL,
	 * the offset is left unchanged. */
	void (*missing)(void *ctx, const struct position *at, int64_t first, int64_t end);
	/* Called if `count` partitions end before `until`, with the first of them and its end
	 * offset. May be NULL. */
	void (*too_short)(void *ctx, const struct position *first, size_t count);
	/* Called first by range_resolve(), which returns its error. Sets is_resumed[i] for the
	 * partitions that continue at the group's offset instead of `from`. May be NULL. */
	int (*find_resumed)(void *ctx, const struct position *parts, size_t count, bool *is_resumed,
			    struct err *err);
	void *ctx;
	struct map parts;       /* struct range_part */
	struct list_node open;  /* those not known to have ended, the most recently used first */
	struct map revoked;     /* struct range_part: revoked before they had ended */
	struct map visits;      /* struct range_visit: all that a group has assigned */
	struct position *fresh; /* assigned by a group, and not resolved yet; topics are owned */
	size_t fresh_count, fresh_cap;
};

/* stop_ms: see end_ms. */
void range_init(struct range *r, struct place from, struct place until, int64_t stop_ms,
		bool read_committed);
void range_fini(struct range *r);

/* Whether offsets must be resolved before a partition is read. */
static inline bool range_is_asking(const struct range *r)
{
	return r->from.kind != PLACE_NONE || r->until.kind != PLACE_NONE || r->end_ms >= 0;
}
static inline bool range_has_end(const struct range *r)
{
	return r->until.kind != PLACE_NONE || r->end_ms >= 0;
}

/* Whether the record is beyond the range, which ends the partition. */
static inline bool range_ends_at(const struct range *r, struct range_part *part,
				 const struct record *record)
{
	if (part->end_offset < 0 || record->offset < part->end_offset) {
		if (r->end_ms < 0 || record->timestamp < r->end_ms ||
		    r->times.rule != TIMES_AS_POSITIONS)
			return false;
		part->hidden = HIDDEN_NOTHING;
	}
	part->is_done = true;
	return true;
}

/* Sets the start offset of each partition for consumer_assign() or consumer_seek(), and records its
 * end offset. The start is OFFSET_COMMITTED if `from` is not specified or the partition is resumed.
 * Waits for the brokers. 0, E_KAFKA for a broker's error code, or the error of a call. With
 * `patience_ms`, an unavailable partition gets an `error` and must be passed to range_defer(). */
MUST_USE int range_resolve(struct range *r, struct client *client, struct position *parts,
			   size_t count, int64_t now_ms, struct err *err);

/* The same in two steps, for a reader that assigns the partitions and handles their errors itself:
 * looks up the bounds as bounds.h does, and records the end of one that has no `error`. */
MUST_USE int range_bound(struct range *r, struct admin_batch *batch, struct bounds *parts,
			 size_t count, int64_t now_ms, struct err *err);
void range_remember(struct range *r, const struct client *client, const struct bounds *b);

/* Whether the partition is assigned, but not yet moved to its start. */
bool range_awaits_start(const struct range *r, struct str topic, int32_t partition);

/* Pauses the assigned partitions that have an `error`; range_step() retries them. */
void range_defer(struct range *r, struct consumer *k, const struct position *parts, size_t count);
/* 0, or the error for which a partition is deferred. */
MUST_USE int range_check_deferred(const struct range *r, struct err *err);

/* NULL if the partition is unbounded or unknown. Borrowed until the next change. The next
 * range_step() checks whether it has ended. */
struct range_part *range_part(struct range *r, struct str topic, int32_t partition);
/* For the rebalance callback, which cannot send requests: pauses the newly assigned partitions
 * until range_step() has resolved their start offsets. */
void range_assigned(struct range *r, struct client *client, struct consumer *k,
		    const struct position *parts, size_t count);
/* The group revoked this partition. It may have done so because the topic was deleted, which a
 * later range_step() reports. */
void range_revoked(struct range *r, struct client *client, struct consumer *k,
		   const struct position *p);
/* Call between polls: starts new partitions, and pauses those that have ended. Returns 1 if all
 * have ended, else 0; E_NOT_FOUND if a topic was deleted before its records were read; or an error
 * of range_resolve(). */
MUST_USE int range_step(struct range *r, struct client *client, struct consumer *k,
			struct err *err);
/* The offsets left to read, in the partitions whose position and end are known. */
int64_t range_remaining(const struct range *r, const struct consumer *k);
/* How soon range_step() is due even if nothing else happens; -1: never. */
int64_t range_wait_ms(const struct range *r);
/* Seeks back in a partition, which may have ended. Errors as consumer_seek(). */
MUST_USE int range_seek(struct range *r, struct consumer *k, struct str topic, int32_t partition,
			int64_t offset);

#endif
