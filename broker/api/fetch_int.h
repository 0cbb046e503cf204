/* A Fetch on its way: fetch.c (asks, and waits for the shards), fetch_read.c (reads on the shard
 * that owns the partitions), fetch_answer.c (the response). */
#ifndef KAVKA_BROKER_API_FETCH_INT_H
#define KAVKA_BROKER_API_FETCH_INT_H

#include "request/partitions.h"
#include "request/request.h"
#include "session/fetch_session.h"

struct fetch {
	/* fixed while parts are called */
	struct request *request;
	const struct fetch_request *body;
	struct fetch_session *session;
	int32_t replica_id; /* < 0: a consumer */
	int64_t replica_epoch;
	enum read_isolation isolation;
	bool leader_only;
	bool is_repair;  /* fetch_is_repair() */
	struct str rack; /* of a consumer; "": unknown */
	size_t bytes_max;
	int64_t bytes_min; /* 0: does not wait */

	/* any thread: what all parts have found. The wait is over when it reaches `bytes_min`. */
	_Atomic int64_t bytes_found;
	_Atomic size_t copied_bytes; /* any thread: of all parts */

	/* the connection's shard */
	unsigned calls_out;      /* including those on standby */
	bool is_other_reader;    /* the session's `reader` has changed */
	struct shard_call close; /* of a session on another shard */
	struct list_node queued; /* of the session: another Fetch has it */
	unsigned read_count;     /* of all parts */
};

/* The request names all that it wants, instead of what changes in a session. */
static inline bool fetch_is_full(const struct fetch_request *body)
{
	return body->session_epoch == FETCH_EPOCH_INITIAL ||
	       body->session_epoch == FETCH_EPOCH_FINAL;
}

/* What was read of a partition. Made by the owner, then the connection's shard has it. */
struct fetch_read {
	struct fetch_read *next; /* of the part */
	struct fetch_partition *partition;
	bool is_current; /* the partition has not changed since */
	struct read_result result;
	struct slice copy; /* the records, if they were copied; one reference */
	struct leader_hint leader;
	int32_t preferred_replica; /* the consumer had better ask that one; -1: nobody */
	bool is_throttled;         /* its bytes count for leader.replication.throttled.rate */
	struct log_attempts attempts;
	bool is_from_closed_segment;
	bool was_at_end;      /* before the Fetch waited */
	int64_t led_since_ms; /* INT64_MAX on a follower */
};

static inline size_t fetch_read_bytes(const struct fetch_read *read)
{
	return read->copy.data ? read->copy.len : read->result.records.len;
}

static inline void fetch_read_drop_records(struct fetch_read *read)
{
	file_unref(read->result.records.file);
	slice_unref(&read->copy);
	read->result.records = (struct file_range){0};
	read->result.first_batch_bytes = 0;
	read->copy = SLICE_NULL;
}

/* A follower that has all up to its offset learns of a higher high watermark. */
static inline bool fetch_read_is_behind(const struct fetch_read *read)
{
	const struct fetch_request_partition *asked = &read->partition->asked;

	return MIN(read->result.high_watermark, asked->fetch_offset) > asked->high_watermark;
}

/* For qsort(): in the turn of their partitions. */
int fetch_read_compare(const void *a, const void *b);

/* The call of a part, on the owner's shard. */
void fetch_there(struct shard_call *call, struct shard *on);
/* The call that ends its wait. */
void fetch_stop_there(struct shard_call *call, struct shard *on);

/* Fills the response with what the parts have read. */
void fetch_answer(struct fetch *f);

/* The offset up to which a consumer could read. */
static inline int64_t fetch_read_bound(const struct fetch *f, const struct fetch_read *read)
{
	return f->isolation == READ_COMMITTED ? read->result.last_stable_offset
					      : read->result.high_watermark;
}

#endif
