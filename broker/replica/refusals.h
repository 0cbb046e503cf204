/* Keeps an idempotent producer's batches in order after one was refused with a retriable error.
 *
 * The batches that are in flight behind the refused one still arrive, and the log's sequence check
 * is not enough for them:
 *
 * - Without state for the producer, the log accepts any sequence. The refused batch can then never
 *   be appended, and librdkafka takes the acknowledgement of the later one for both.
 * - With state, it returns OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then bumps its epoch and
 *   renumbers all unacknowledged batches, so those that were appended are stored twice.
 *
 * So later batches are deferred: they get a retriable error too, until the gap is filled.
 *
 * Clients retry in sequence order. If a connection repeats a deferred batch without the refused
 * one, the producer has abandoned that, or another leader has stored it. An abandoned batch is a
 * real gap, and OUT_OF_ORDER_SEQUENCE_NUMBER makes the producer go on in a new epoch. Where another
 * leader may have stored it, the log decides: without a gap, that error is fatal to librdkafka.
 *
 * The state belongs to the shard's replica set, because a batch can be refused before its partition
 * exists. It is not persisted: a restart ends the requests in flight.
 * Source: rd_kafka_handle_Produce_error() in librdkafka, TransactionManager.canRetry(). */
#ifndef KAVKA_BROKER_REPLICA_REFUSALS_H
#define KAVKA_BROKER_REPLICA_REFUSALS_H

#include "replica/replica.h"

/* Pairs of producer and partition per shard, about 2 MB. The least recently refused is evicted. */
#define REFUSALS_MAX 16384
/* Twice librdkafka's request timeout, so that no client still awaits a response. */
#define REFUSAL_EXPIRATION_MS 120000

/* A batch in a Produce request. One without a producer id is ignored. */
struct produce_attempt {
	struct str topic; /* as in the request: the name, or the bytes of the id */
	int32_t partition;
	int64_t producer_id;
	int16_t producer_epoch;
	int32_t base_sequence, last_sequence;
	const void *connection; /* only compared */
};

struct refusals {
	struct map by_key;
	struct list_node by_age; /* oldest first */
};

void refusals_init(struct refusals *refusals);
void refusals_fini(struct refusals *refusals);

/* Call before an append. Returns KERR_NONE if it may proceed, or else the batch's error. */
enum kafka_error refusals_check(struct partition *p, const struct produce_attempt *attempt);
/* Records the result of that append. */
void refusals_note_append(struct partition *p, const struct produce_attempt *attempt,
			  enum kafka_error error);
/* Records an error from any other source, if it is retriable. */
void refusals_note_error(struct replica_set *set, const struct produce_attempt *attempt,
			 enum kafka_error error);

#endif
