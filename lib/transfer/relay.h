/* The data path: from batches that were read to a producer.
 *
 * A batch passes as it is, with a new header, if the target will store the same records from it.
 * Others are rebuilt record by record, with the same compression: those with gaps from compaction,
 * with LogAppendTime or with a delete horizon. So are small ones, which are merged, since a
 * partition takes only one batch in each request. The producer splits what the target finds too
 * large.
 *
 * Every batch that is given to a relay has magic 2, committed records and a verified CRC. */
#ifndef KAVKA_TRANSFER_RELAY_H
#define KAVKA_TRANSFER_RELAY_H

#include "client/producer/producer.h"

/* Smaller batches are merged. Only a compressed one costs more than a copy to rebuild. */
#define RELAY_PLAIN_BYTES_MIN ((size_t)64 * 1024)
#define RELAY_COMPRESSED_BYTES_MIN ((size_t)2 * 1024)

struct relay {
	struct compressor *compressor;
	struct slice selected;
};

struct relay_bounds {
	int64_t first_offset, end_offset;
	int64_t last_timestamp; /* INT64_MAX: any */
};

struct relay_target {
	struct producer *producer;
	struct str topic;
	int32_t partition; /* < 0, for single records: by key */
	/* Hands a record or a batch to `producer`, waiting as the caller sees fit. NULL: the relay
	 * does, for up to max.block.ms. */
	int (*send)(void *ctx, const struct producer_record *record, struct err *err);
	/* For batches: the producer has taken the `count` records from this source offset on. An
	 * error ends the batch. May be NULL. */
	int (*taken)(void *ctx, int64_t offset, int32_t count, struct err *err);
	void *ctx;
};

void relay_init(struct relay *r);
void relay_fini(struct relay *r);

/* A producer for relays: it creates no topics, leaves no gaps, and lets the target topic limit the
 * size of records unless max.request.size is set. `delivered` may be NULL. */
MUST_USE int relay_producer_new(struct producer **out, struct client *client,
				void (*delivered)(void *ctx, const struct producer_report *),
				void *ctx, struct err *err);

/* Whether a failure to send concerns the target topic, rather than the producer or the cluster. */
bool relay_error_blames_topic(const struct err *err);
/* The same for a batch, which may also have expired. If so, `why` is its error. */
bool relay_report_blames_topic(const struct producer_report *report, struct err *why);

/* Narrows *batch to the records within the bounds, at their offsets. If any is left out, the new
 * batch is borrowed until the next call. 1: it has records, 0: none, or an error. */
MUST_USE int relay_select(struct relay *r, struct batch *batch, const struct relay_bounds *bounds,
			  struct err *err);

/* These wait while the producer's buffer is full. E_AGAIN: it does not know the partition yet. */
MUST_USE int relay_batch(struct relay *r, const struct batch *batch, const struct relay_target *to,
			 struct err *err);
MUST_USE int relay_record(const struct batch *batch, const struct record *record,
			  const struct relay_target *to, struct err *err);

/* record_iter_init() and record_next() with messages. The records are borrowed until the relay is
 * used for another batch. */
MUST_USE int relay_open(struct relay *r, const struct batch *batch, struct record_iter *it,
			struct err *err);
MUST_USE int relay_next(struct record_iter *it, struct record *out, struct err *err);

#endif
