/* Whether a partition belongs to a producer's open transaction: the leader of the partition asks
 * the coordinator before it writes the first records of it. Else a late request could write records
 * behind the marker that ended the transaction, and no marker would ever end those (KIP-890).
 *
 *	guard = partition_verify_start(...)	0: the transaction is open here already
 *	txn_check_start(check)
 *	  check->done ...			NONE: append with that guard
 *
 * A producer has many requests under way, and its records must be appended in their order: the
 * answer for one is the answer for all of its records that wait for the same partition with the
 * same guard. A marker invalidates the guard, so records that arrive after it get their own answer.
 *
 * Producers of transaction version 2 do not name their partitions: there the question adds the
 * partition to the transaction. If the producer's previous transaction is not complete yet, the
 * coordinator refuses with CONCURRENT_TRANSACTIONS. The first retry leaves at once on a second
 * connection, whose requests the coordinator holds until that transaction is complete, for at most
 * TXN_HOLD_MS; first attempts never queue behind those. Further retries back off. */
#ifndef KAVKA_BROKER_TXN_VERIFY_H
#define KAVKA_BROKER_TXN_VERIFY_H

#include "shard/shard.h"
#include "coordinator/node_queue.h"
#include "wire/errors.h"

struct txn_checks;

struct txn_check {
	/* The caller's, as long as it is under way. */
	struct str transactional_id, topic;
	int64_t producer_id;
	int16_t producer_epoch;
	int32_t partition;
	uint64_t guard; /* partition_verify_start()'s */
	bool adds;      /* the partition is added, if it is not there */
	/* Once, in a later turn. The errors are those that a partition's leader tells:
	 * INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, TRANSACTION_ABORTABLE,
	 * CONCURRENT_TRANSACTIONS, and what stands for "try again". */
	void (*done)(struct txn_check *check, enum kafka_error error);

	/* its own */
	struct list_node order;
	struct node_item item;
	struct txn_checks *checks;
	struct timer timer;
	int64_t until_ms;
	int64_t backoff_ms; /* before it is sent again; 0: this is the first attempt */
	enum kafka_error error;
	bool is_under_way;
};

/* Of a shard, made when first used. */
struct txn_checks *txn_checks_new(struct shard *shard);
/* Checks that are under way get NETWORK_EXCEPTION. */
void txn_checks_free(struct txn_checks *checks); /* NULL is fine */

void txn_check_start(struct shard *on, struct txn_check *check);
/* `done` will not come. Fine if it is not under way. */
void txn_check_cancel(struct txn_check *check);

/* For the coordinator: whether this is the client id of a connection for first retries. */
bool txn_check_is_first_retry(struct str client_id);

#endif
