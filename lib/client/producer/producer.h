/* A producer: records are copied into a batch per partition, batches go to the leaders.
 *
 *	rc = producer_new(&p, client, &options, &err);
 *	for each record:
 *		while ((rc = producer_send(p, &record, &err)) == E_AGAIN)
 *			producer_poll(p, -1);
 *	rc = producer_flush(p, -1, &err);
 *	producer_free(p);
 *
 * producer_send() costs a memcpy: batches are complete when batch.size is reached or linger.ms is
 * over, and leave from producer_send() itself or from the loop. Memory is bounded by
 * buffer.memory, and by default to what the link carries in a few seconds; when it is used up,
 * or a topic's metadata is still on its way, producer_send() gives E_AGAIN. The order of records of
 * a partition is kept, also through retries, with idempotence (the default) or with one request in
 * flight.
 *
 * Delivery is told once for each batch, with the tags of its records. A batch that cannot be
 * delivered within delivery.timeout.ms, or that is refused for good, is reported with the error.
 * Unless they are set, that timeout and max.block.ms count from the last progress.
 *
 * With transactional.id all records belong to transactions:
 *
 *	rc = producer_begin(p, &err);
 *	producer_send() ...; producer_send_offsets() ...
 *	rc = producer_commit(p, &err);
 *	if (rc < 0)
 *		rc = producer_abort(p, &err);
 *
 * Readers with isolation.level=read_committed see all of a transaction, or nothing. If any part of
 * it fails, it can only be aborted; then the next one may begin. */
#ifndef KAVKA_CLIENT_PRODUCER_PRODUCER_H
#define KAVKA_CLIENT_PRODUCER_PRODUCER_H

#include "client/client.h"
#include "client/consumer/consumer.h"
#include "client/producer/key_partition.h"
#include "wire/batch.h"
#include "wire/murmur2.h"

struct producer;

struct producer_record {
	struct str topic;
	int32_t partition;		/* < 0: the partitioner's choice */
	int64_t timestamp;		/* -1: now */
	struct slice key, value;	/* borrowed; data == NULL: null */
	const struct record_header *headers;
	size_t header_count;
	uint64_t tag;			/* given back in the report (want_tags) */
	/* To forward what a consumer has read, with a verified CRC. `record`, one of `batch`,
	 * supplies the timestamp and the headers, and is compressed as its batch was unless
	 * compression.type is set. Without `record`, all of `batch` goes to `partition` as it is:
	 * see producer_takes_whole(). Each of its records has `tag`. */
	const struct batch *batch;
	const struct record *record;
	/* The key's hash chooses the partition, whatever partitioner is configured. */
	bool hashes_key;
	enum key_partitioner key_partitioner; /* none: Java's */
};

/* What became of one batch. Everything is borrowed until the callback returns. */
struct producer_report {
	struct str topic;
	int32_t partition;
	int64_t base_offset;		/* of the first record; -1: not known (acks=0, errors) */
	int64_t log_append_time;	/* -1: the records keep theirs */
	uint32_t record_count;
	const uint64_t *tags;		/* one for each record, in order; NULL without want_tags */
	int rc;				/* 0, E_KAFKA, E_TIMEOUT, ... */
	int kafka_error;		/* with E_KAFKA */
	bool may_be_written;		/* in spite of the error: an attempt had no clear outcome */
	bool is_overtaking;		/* an earlier batch of the partition is still unreported */
	const struct err *err;
	int64_t latency_ms;		/* since the batch was begun */
};

struct producer_options {
	void (*delivered)(void *ctx, const struct producer_report *report);	/* may be NULL */
	void *ctx;
	bool want_tags;
	/* With acks=0, a batch counts as delivered only when the broker has read it. */
	bool wants_receipts;
	/* Brokers are not asked to create a topic that does not exist. */
	bool no_auto_create;
	/* A batch that fails takes all later records with it, so that no partition has a gap. A
	 * transaction does that anyway. */
	bool stops_at_failure;
	/* Only the topic limits the size of a record: one above max.request.size or buffer.memory
	 * is sent by itself, and one that the broker finds too large is sent again compressed. */
	bool takes_any_size;
	/* A batch with an invalid record is split like one that is too large, so that only such
	 * records fail. */
	bool isolates_invalid;
};

struct producer_stats {
	uint64_t record_count, record_bytes;	/* accepted by producer_send */
	uint64_t acked_count, failed_count;	/* records */
	uint64_t batch_count, request_count, retry_count;
	size_t buffered_bytes;
	size_t in_flight_count;			/* requests */
	/* Round trips of Produce requests. */
	int64_t latency_sum_us, latency_max_us;
	uint64_t latency_count;
};

/* `client` (made with a config of role CLIENT_PRODUCER) is borrowed. */
MUST_USE int producer_new(struct producer **out, struct client *client,
			  const struct producer_options *options, struct err *err);
/* What is not delivered is dropped and reported with E_INTERRUPTED. NULL is fine. */
void producer_free(struct producer *p);

/* 0: taken. E_AGAIN: buffer full, or metadata missing: run the loop and try again. E_TOO_LARGE:
 * above max.request.size or buffer.memory. E_INVALID: no such partition. E_KAFKA: the topic cannot
 * be had (authorization, invalid name). E_TIMEOUT: the topic's metadata did not come within
 * max.block.ms of asking. A fatal error (fenced, authentication) is given for every record. */
MUST_USE int producer_send(struct producer *p, const struct producer_record *r, struct err *err);
/* Whether the batch can be sent as it is: a broker takes it, and the config allows its compression
 * and its size. One that the broker finds too large is split, as any other. */
bool producer_takes_whole(const struct producer *p, const struct batch *batch);
/* producer_send(), waiting up to max.block.ms while it says E_AGAIN. Then E_TIMEOUT. */
MUST_USE int producer_send_wait(struct producer *p, const struct producer_record *r,
				struct err *err);
/* One turn of the loop: waits up to `timeout_ms` (0: not at all, < 0: until something happens). */
void producer_poll(struct producer *p, int64_t timeout_ms);
/* Sends all and waits until every record is reported; `timeout_ms` < 0: until delivery.timeout.ms
 * has decided about each. 0, E_TIMEOUT, E_INTERRUPTED; or, if a batch failed since the last flush,
 * its rc and message. */
MUST_USE int producer_flush(struct producer *p, int64_t timeout_ms, struct err *err);
/* ---- Transactions: these wait, each request up to max.block.ms ------------------------------- */

/* The first one fences whoever used the transactional id before, and ends what he left open. */
MUST_USE int producer_begin(struct producer *p, struct err *err);

/* Whose offsets. A consumer in a group gives its member, else a zeroed one with `id` will do. */
struct producer_group {
	struct str id, member_id, instance_id;
	int32_t generation;
};
/* The group continues at these offsets if the transaction is committed. */
MUST_USE int producer_send_offsets(struct producer *p, const struct producer_group *group,
				   const struct position *positions, size_t count, struct err *err);

/* Flushes, and makes all of it visible. After an error see producer_is_in_doubt(). */
MUST_USE int producer_commit(struct producer *p, struct err *err);
/* Whether the transaction may be committed although producer_commit() failed: an attempt got no
 * response, or one that leaves the outcome open. A commit or an abort that succeeds, or E_EXISTS
 * from the abort, resolves that; an error such as PRODUCER_FENCED does not. */
bool producer_is_in_doubt(const struct producer *p);
/* Waits until consumers see the last commit, whose markers are written after its response. The
 * commit stands even if the wait times out or is interrupted, for which it returns false. Begin no
 * transaction afterwards. */
bool producer_settle(struct producer *p);
/* Drops what was not delivered; nothing becomes visible. E_EXISTS: the commit before has been done.
 * Another error of a broker is for good: the producer can only be freed. */
MUST_USE int producer_abort(struct producer *p, struct err *err);

/* ---- How it goes ----------------------------------------------------------------------------- */

/* Records taken and not yet reported. */
uint64_t producer_pending(const struct producer *p);
const struct producer_stats *producer_stats(struct producer *p);
/* Why an attempt failed that is being repeated; code 0: nothing is. Borrowed until the next
 * call. */
const struct err *producer_trouble(const struct producer *p);
/* The records of partitions that have been overdue for `min_ms`, even if others advance, and one
 * for a topic whose metadata is that late. `why` gets the first known reason, or code 0. */
uint64_t producer_delayed(const struct producer *p, int64_t min_ms, struct err *why);

/* Whether a broker returns this Kafka error for the size or the content of a record. */
bool producer_error_blames_record(int code);

/* A coordinator forgets a transactional id that was unused for transactional.id.expiration.ms, and
 * refuses its next transaction with INVALID_PRODUCER_ID_MAPPING.
 *
 * If nothing of that transaction is acknowledged, the producer initializes the id again with its
 * old producer id and epoch (KIP-360). That never fences a successor: if there is one, this
 * producer is fenced instead.
 *
 * A successor may also have come and expired in turn. So the transaction still fails with that
 * error: the caller aborts it, and reads its committed progress again before the next one. */

/* For a caller that shares no progress with a successor: the transaction continues instead. */
void producer_resend_after_expiry(struct producer *p);
/* Whether the open transaction has failed only because the id had expired. */
bool producer_has_expired(const struct producer *p);

#endif
