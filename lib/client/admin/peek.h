/* Reads the first records at given offsets of many partitions, with sessionless Fetch requests:
 * no consumer, no group and no commit. It needs Read on the topics.
 *
 *	struct peek_target target = {.topic = name, .partition = 0, .offset = 17};
 *	struct peek peek = {.client = client, .targets = &target, .count = 1};
 *	rc = peek_run(&peek, &err);	// then target.state, target.timestamp
 *
 * Transaction markers and compaction gaps are skipped. All targets are fetched in the same round
 * trip; a target takes part in another one only if its response ended before the wanted records.
 * Targets may name a partition repeatedly, and equal ones are fetched once. */
#ifndef KAVKA_CLIENT_ADMIN_PEEK_H
#define KAVKA_CLIENT_ADMIN_PEEK_H

#include "client/admin/admin_batch.h"
#include "wire/batch.h"

/* The first fetch of a target asks for this much: a full batch of Apache's producer. */
#define PEEK_WINDOW_BYTES (16 * 1024)
/* The memory for copies of records. */
#define PEEK_KEPT_BYTES_MAX ((size_t)256 << 20)

enum peek_mode {
	/* Skips aborted transactions, but reads on into open ones. */
	PEEK_NOT_ABORTED,
	PEEK_READ_COMMITTED,
	PEEK_READ_UNCOMMITTED,
	/* Only the highest timestamp of the first batch, even if that is a marker or empty. */
	PEEK_BATCH,
};

enum peek_state {
	PEEK_PENDING, /* still so after an interruption, or when a limit was reached */
	PEEK_FOUND,   /* all the wanted records */
	PEEK_AT_END,  /* the high watermark came first, or with `is_blocked` an open transaction */
	PEEK_FAILED,
};

struct peek_record {
	struct record record;
	bool is_log_append_time;
	struct peek_record *next;
};

/* The caller zeroes it and fills the first part. */
struct peek_target {
	struct str topic;
	int32_t partition;
	int32_t leader;       /* for peek_start(); -1: none */
	int64_t offset;       /* within the log; else the error is OFFSET_OUT_OF_RANGE */
	int64_t record_count; /* overrides the peek's; of equal targets, any one's applies */
	void *owner;

	enum peek_state state;
	int16_t error; /* PEEK_FAILED: a Kafka error */
	int64_t found_count;
	int64_t first_offset, timestamp; /* of the first record, if found_count > 0 */
	struct peek_record *records;     /* with peek.arena */
	int64_t next_offset;             /* where the scan has stopped */
	bool has_skipped_aborted;
	bool is_blocked; /* the scan has reached the last stable offset below the high watermark */
	unsigned empty_count; /* responses without a whole batch, since the last with one */

	/* private */
	struct peek_record *last;
	const struct peek_target *original; /* an equal target that is fetched instead */
	unsigned fetch_count, layer;
};

/* The caller zeroes it and fills the first part. */
struct peek {
	struct client *client;
	struct peek_target *targets;
	size_t count;
	enum peek_mode mode;
	int64_t record_count; /* wanted from each target; 0: one */
	struct arena *arena;  /* gets copies of the records; NULL: they are not kept */
	bool skips_older;     /* than `since_ms`: such records are not counted */
	int64_t since_ms;
	bool fails_fast; /* as in admin_batch.h; peek_run() only */
	/* peek_run() only: a quota ends it instead of delaying the client's other requests. The
	 * connections are then renewed, so no request that is unsafe to repeat may be in flight. */
	bool stops_at_quota;
	/* Borrows each record that counts, and with NULL for `r` each marker or aborted batch that
	 * is skipped; may be NULL. Of equal targets, only one is visited. */
	void (*visit)(struct peek_target *t, const struct batch *b, const struct record *r);
	/* Called after each response, from the loop; may be NULL. */
	void (*progress)(struct peek *p);
	void *ctx;

	/* For background work. With `done`, the requests use the connections for fetches, where a
	 * quota or a slow disk delays no other request. */
	void (*done)(struct peek *p);
	int64_t timeout_ms; /* of a request; 0: default.api.timeout.ms */
	unsigned round_max; /* 0: no limit */
	/* Targets per round that get a request of their own, and so a batch of any size. 0: the
	 * default. */
	size_t solo_max;
	int32_t window_bytes; /* of every fetch of a target; 0: it grows from PEEK_WINDOW_BYTES */

	size_t finished_count; /* targets that are no longer pending */
	size_t fetched_bytes;
	bool is_full; /* it has stopped at PEEK_KEPT_BYTES_MAX */

	/* private */
	struct admin_batch round;
	struct compressor *compressor;
	struct timer timer;
	size_t request_count, kept_bytes;
	unsigned round_count;
	bool is_done, is_throttled;
};

/* Looks up the leaders, follows them if they move, and waits. A partition without a leader fails at
 * once. Returns 0, E_INTERRUPTED or an error of Metadata; the targets have what is known by then.
 * Topics that the client already has metadata for cost no round trip. */
MUST_USE int peek_run(struct peek *p, struct err *err);

/* The same without waiting, at the leaders that the targets name. `done` is called once, from the
 * loop; the caller keeps everything until then. */
void peek_start(struct peek *p);
/* Cancels a peek that was started; `done` is not called. Harmless once it is done. */
void peek_stop(struct peek *p);

/* For each batch of a read_committed response, in order: whether it is part of an aborted
 * transaction. A marker ends its transaction, which is noted in `data`. */
bool peek_batch_is_aborted(const struct fetch_response_partition_data *data, const struct batch *b);

#endif
