/* Transaction verification (KIP-890): before a leader appends a transaction's first records to a
 * partition, it checks with the coordinator that the partition belongs to the producer's open
 * transaction. Otherwise a late request could append records after the transaction's marker,
 * leaving a hanging transaction.
 *
 *	guard = partition_verify_start(...)	0: the transaction is open here already
 *	txn_check_start(check)
 *	  check->done ...			NONE: append with that guard
 *
 * A producer has several requests in flight, and its records must be appended in order, so one
 * confirmation applies to all of its records that wait for the same partition with the same guard.
 * A marker invalidates the guard, so records that arrive after it need their own confirmation.
 *
 * Producers of transaction version 2 do not send AddPartitionsToTxn: for them the check adds the
 * partition to the transaction. If the producer's previous transaction is not complete yet, the
 * coordinator returns CONCURRENT_TRANSACTIONS. The first retry is sent at once on a second
 * connection, whose requests the coordinator holds until that transaction is complete, for at most
 * TXN_LEADER_HOLD_MS; first attempts never queue behind those. Further retries back off. */
#ifndef KAVKA_BROKER_TXN_VERIFY_H
#define KAVKA_BROKER_TXN_VERIFY_H

#include "shard/shard.h"
#include "coordinator/node_queue.h"
#include "wire/errors.h"

/* The first AddPartitionsToTxn version that brokers send instead of producers. */
#define ADD_PARTITIONS_FROM_BROKERS 4

struct txn_checks;

struct txn_check {
	/* Set by the caller, and borrowed until `done`. */
	struct str transactional_id, topic;
	int64_t producer_id;
	int16_t producer_epoch;
	int32_t partition;
	uint64_t guard; /* from partition_verify_start() */
	bool adds;      /* add the partition to the transaction if it is missing */
	/* Once, in a later turn. The errors are those that a partition leader returns:
	 * INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, TRANSACTION_ABORTABLE,
	 * CONCURRENT_TRANSACTIONS, and retriable errors. */
	void (*done)(struct txn_check *check, enum kafka_error error);

	/* private */
	struct list_node order;
	struct node_item item;
	struct txn_checks *checks;
	struct timer timer;
	int64_t until_ms;
	int64_t backoff_ms; /* before it is sent again; 0: this is the first attempt */
	enum kafka_error error;
	bool is_under_way;
};

/* One per shard, created on first use. */
struct txn_checks *txn_checks_new(struct shard *shard);
/* Checks in progress fail with NETWORK_EXCEPTION. */
void txn_checks_free(struct txn_checks *checks); /* NULL is fine */

void txn_check_start(struct shard *on, struct txn_check *check);
/* `done` will not be called. Does nothing if the check is not in progress. */
void txn_check_cancel(struct txn_check *check);

/* For the coordinator: whether this is the client id of a connection for first retries. */
bool txn_check_is_first_retry(struct str client_id);

#endif
