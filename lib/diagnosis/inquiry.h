/* Reads the facts of a diagnosis within limits that make it safe on a production cluster.
 *
 *	inquiry_init(&q, client, arena, timeout_ms);	// once: the limits are for the whole run
 *	inquiry_begin(&q);
 *	... inquiry_peek(), calls in q.reader.batch, or anything else that waits ...
 *	inquiry_end(&q);
 *
 * Between begin and end, all requests are probes (client/denials.h), and waits return E_INTERRUPTED
 * after the timeout. Nothing fails: what cannot be read becomes a gap, which the report names. */
#ifndef KAVKA_DIAGNOSIS_INQUIRY_H
#define KAVKA_DIAGNOSIS_INQUIRY_H

#include "client/admin/admin_configs.h"
#include "client/admin/open_txn.h"
#include "client/admin/peek.h"
#include "monitor/timed_reader.h"

#define INQUIRY_FETCH_BYTES (8 << 20)
/* DescribeProducers lists every producer of a partition, and there may be millions. */
#define INQUIRY_PRODUCER_PARTITIONS 8

/* "could not see WHAT: REASON" */
struct gap {
	const char *what, *reason;
	struct gap *next;
};

struct inquiry {
	struct client *client;
	struct arena *arena; /* of the facts and gaps */
	int64_t timeout_ms;
	struct timed_reader reader; /* between begin and end */
	int64_t fetch_bytes_left;
	unsigned producer_partitions_left;
	struct gap *gaps; /* one for each reason */
};

void inquiry_init(struct inquiry *q, struct client *client, struct arena *arena,
		  int64_t timeout_ms);
void inquiry_begin(struct inquiry *q);
/* Frees the responses of the batch. */
void inquiry_end(struct inquiry *q);

/* Adds a gap, such as "the commit history" for "needs Read on topic __consumer_offsets". Borrows
 * both for as long as the arena lives. */
void inquiry_gap(struct inquiry *q, const char *what, const char *reason);
/* For a failed request. `permission`, such as "Read on topic orders", explains a denial. */
void inquiry_failed(struct inquiry *q, const char *what, const struct err *err,
		    const char *permission);

/* admin_configs_read(), or NULL. A result with an error has no configs, and also adds a gap. */
const struct describe_configs_response_result *inquiry_configs(struct inquiry *q,
							       const struct config_query *query,
							       const char *what,
							       const char *permission);
/* Both give -1 if the result lacks the config. */
const char *inquiry_config(struct inquiry *q, const struct describe_configs_response_result *r,
			   const char *key);
int64_t inquiry_config_int(struct inquiry *q, const struct describe_configs_response_result *r,
			   const char *key);
bool inquiry_is_tiered(struct inquiry *q, const struct describe_configs_response_result *r);

/* Sets each `offset` to the first that needs no remote storage, or sets its `error`. Skips those
 * that already have an error. */
MUST_USE int inquiry_local_starts(struct inquiry *q, struct position *starts, size_t count,
				  struct err *err);
/* peek_run() with one fetch of at most `window_bytes` for each target. The caller sets that, the
 * targets, `mode`, `record_count` and `visit`. A target's `offset` is first raised to the start of
 * the local log. Targets beyond the budget are not fetched, so put the most important first.
 * Returns false after adding a gap for `what`; the targets have what was read. */
bool inquiry_peek(struct inquiry *q, struct peek *peek, const char *what);

/* The producers of a partition, until inquiry_end(). NULL: a gap, or the limit is reached. */
const struct describe_producers_response_partition_response *
inquiry_producers(struct inquiry *q, struct str topic, int32_t partition);
/* Describes the transaction at the last stable offset of a partition. False if it has ended, or
 * as for inquiry_producers(). */
bool inquiry_open_txn(struct inquiry *q, struct str topic, int32_t partition,
		      int64_t last_stable_offset, struct open_txn *out);

#endif
