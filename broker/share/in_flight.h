/* The in-flight records of a share partition: the state, owner and delivery count of each.
 *
 * The offsets from the start offset to the end offset are divided, without gaps, into spans: ranges
 * of offsets in the same state.
 *
 *	in_flight_take		a member acquires available records until their lock expires
 *	in_flight_acknowledge	the member acknowledges them; or
 *	in_flight_release	the member has left; or
 *	in_flight_expire	the lock has expired
 *	in_flight_write_begin	collects the changes of these three, to be persisted
 *	in_flight_write_end	applies them, or rolls them back if the write failed
 *
 * When the first records are complete (acknowledged or archived), the start offset advances.
 * Undeliverable records are archived at once or, if the group has a dead letter queue, once they
 * have been written to it:
 *
 *	in_flight_dead		returns the records to write to the queue
 *	in_flight_bury		they were written, or have failed for good
 *
 * Pure: no clock, no I/O.
 * Source: SharePartition.java, KIP-932 */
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
	/* SHARE_ARCHIVING: rejected by a member; otherwise the delivery limit was reached */
	bool is_rejected;
	enum share_change change;
	enum share_record_state next; /* if there is a change */
};

struct in_flight {
	struct share_span *spans;
	size_t count, cap;
	int64_t start_offset, end_offset; /* the end is exclusive */
	int16_t delivery_count_max;
	bool has_dead_letters; /* the group has a dead letter queue */
};

/* Starts from the persisted state. */
void in_flight_init(struct in_flight *f, const struct share_state *state);
void in_flight_fini(struct in_flight *f);

/* The first available offset; the end offset if no in-flight record is available. */
int64_t in_flight_next(const struct in_flight *f);
/* Drops the records below the log start offset. */
void in_flight_begin_at(struct in_flight *f, int64_t log_start_offset);

/* The limits and result of one member's acquisition. */
struct share_taker {
	uint64_t owner;
	int64_t lock_until_ms;
	int64_t records_left;     /* that it may still acquire */
	int64_t end_offset_max;   /* the lock limit: no new records from this offset on */
	bool takes_whole_batches; /* a batch that begins below that limit may end above it */
	int32_t range_length;     /* a range of this length is not extended */
	struct arena *arena;
	/* result */
	struct share_fetch_response_acquired_records *ranges;
	size_t count, cap;
	int64_t record_count;
	bool is_over; /* nothing more can be acquired from this partition now */
	/* It has taken records that were redelivered often, and gets none beyond their batch. */
	bool is_throttled;
	int64_t throttled_last;
};

/* Acquires the available records of the batch with these offsets. */
void in_flight_take(struct in_flight *f, int64_t first, int64_t last, struct share_taker *t);
/* Archives offsets that have no deliverable records: they were compacted or aborted. */
void in_flight_skip(struct in_flight *f, int64_t first, int64_t last);

/* Applies all batches or none: INVALID_REQUEST, INVALID_RECORD_STATE. `renewed_until_ms`: the new
 * lock expiry for renewed records; 0: renewal is not allowed. */
enum kafka_error
in_flight_acknowledge(struct in_flight *f, uint64_t owner,
		      const struct share_acknowledge_request_acknowledgement_batch *batches,
		      size_t count, int64_t renewed_until_ms);
/* Whether any of the member's acknowledgements or released records are waiting for a write. */
bool in_flight_has_changes(const struct in_flight *f, uint64_t owner);
void in_flight_release(struct in_flight *f, uint64_t owner);
void in_flight_expire(struct in_flight *f, int64_t now_ms);
/* When the next lock expires; INT64_MAX: there is none. */
int64_t in_flight_lock_end(const struct in_flight *f);

/* Fills `out`, except for the epochs, with all waiting changes. False: there are none. */
bool in_flight_write_begin(struct in_flight *f, struct arena *arena, struct share_state *out);
void in_flight_write_end(struct in_flight *f, bool is_written);

/* Returns the number of spans; *out is in `arena`. */
size_t in_flight_dead(const struct in_flight *f, struct arena *arena, struct share_span **out);
void in_flight_bury(struct in_flight *f, int64_t first, int64_t last);

#endif
