/* The records of a partition that a share group is at work on: what became of each, who has it, and
 * how often it was handed out.
 *
 * They lie between start and end offset, in spans: ranges of offsets with the same fate, one behind
 * the other without a hole.
 *
 *	in_flight_take		a member gets what is available, and has it until its lock ends
 *	in_flight_acknowledge	it says what became of them; or
 *	in_flight_release	it is gone; or
 *	in_flight_expire	its time is over
 *	in_flight_write_begin	what changed by these three is to be written
 *	in_flight_write_end	now it counts; or else the records are where they were
 *
 * When the first records are done with, the start offset moves on. Records that nobody could deal
 * with are done with at once, or, if the group has a dead letter queue, as soon as they are there:
 *
 *	in_flight_dead		gives those that are to go there
 *	in_flight_bury		they are there, or can never be
 *
 * Pure: no time, no files. Source: SharePartition.java, KIP-932 */
#ifndef KAVKA_BROKER_SHARE_IN_FLIGHT_H
#define KAVKA_BROKER_SHARE_IN_FLIGHT_H

#include "share/state.h"
#include "wire/errors.h"
#include "wire/messages.h"

enum share_change {
	SHARE_CHANGE_NONE,
	SHARE_CHANGE_WAITS,   /* for the next write */
	SHARE_CHANGE_WRITTEN, /* is being written */
};

struct share_span {
	int64_t first, last;
	enum share_record_state state;
	int16_t delivery_count;
	/* The range that its records were first acquired in, or loaded with; 0 and 0 before that */
	int64_t batch_first, batch_last;
	/* SHARE_ACQUIRED */
	uint64_t owner;
	int64_t lock_until_ms;
	/* SHARE_ARCHIVING: a member has said so; else they were delivered too often */
	bool is_rejected;
	enum share_change change;
	enum share_record_state next; /* if there is a change */
};

struct in_flight {
	struct share_span *spans;
	size_t count, cap;
	int64_t start_offset, end_offset; /* the end: behind the last span */
	int16_t delivery_count_max;
	bool has_dead_letters; /* the group has a queue for them */
};

/* Takes over what was written last. */
void in_flight_init(struct in_flight *f, const struct share_state *state);
void in_flight_fini(struct in_flight *f);

/* The first offset that may be handed out: the end offset, if it is a new one. */
int64_t in_flight_next(const struct in_flight *f);
/* The log begins here now. */
void in_flight_begin_at(struct in_flight *f, int64_t log_start_offset);

/* Who takes records. */
struct share_taker {
	uint64_t owner;
	int64_t lock_until_ms;
	int64_t records_left;     /* that it may still have */
	int64_t end_offset_max;   /* new ones from there on have to wait */
	bool takes_whole_batches; /* a batch that begins below that limit may end above it */
	int32_t range_length;     /* ranges that are long enough are not joined */
	struct arena *arena;
	/* result */
	struct share_fetch_response_acquired_records *ranges;
	size_t count, cap;
	int64_t record_count;
	bool is_over; /* no more of this partition now */
	/* It has taken records that were redelivered often, and gets none beyond their batch. */
	bool is_throttled;
	int64_t throttled_last;
};

/* Hands out what is available of the batch with these offsets. */
void in_flight_take(struct in_flight *f, int64_t first, int64_t last, struct share_taker *t);
/* There are no records for members at these offsets: they were compacted or aborted. */
void in_flight_skip(struct in_flight *f, int64_t first, int64_t last);

/* All of it, or nothing: INVALID_REQUEST, INVALID_RECORD_STATE. `renewed_until_ms`: until when
 * members keep what they ask to keep; 0: they may not ask. */
enum kafka_error
in_flight_acknowledge(struct in_flight *f, uint64_t owner,
		      const struct share_acknowledge_request_acknowledgement_batch *batches,
		      size_t count, int64_t renewed_until_ms);
/* Has anything that the member acknowledged or lost still to be written? */
bool in_flight_has_changes(const struct in_flight *f, uint64_t owner);
void in_flight_release(struct in_flight *f, uint64_t owner);
void in_flight_expire(struct in_flight *f, int64_t now_ms);
/* When the next lock ends; INT64_MAX: there is none. */
int64_t in_flight_lock_end(const struct in_flight *f);

/* Gives all changes that wait, for state.h's fields but the epochs. False: there are none. */
bool in_flight_write_begin(struct in_flight *f, struct arena *arena, struct share_state *out);
void in_flight_write_end(struct in_flight *f, bool is_written);

/* Gives their number; *out in the arena. */
size_t in_flight_dead(const struct in_flight *f, struct arena *arena, struct share_span **out);
void in_flight_bury(struct in_flight *f, int64_t first, int64_t last);

/* For tests: spans touch each other, and nothing else is wrong with them. */
void in_flight_check(const struct in_flight *f);

#endif
