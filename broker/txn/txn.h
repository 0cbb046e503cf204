/* The transaction coordinator of a shard: transactional ids and their transactions, kept in the
 * partitions of __transaction_state that this shard owns and leads.
 *
 * The steps of a transaction:
 *
 * - InitProducerId: the id gets a producer id and an epoch, which fence the previous producer. If
 *   that one has left a transaction open, it is aborted first.
 * - AddPartitionsToTxn: the first partition begins the transaction. Producers name the partitions,
 *   or a partition's leader does so for them, and holds the first batch meanwhile (verify.h).
 * - EndTxn: the decision is written (PrepareCommit or PrepareAbort). Once it is committed, nothing
 *   can change it, and the producer gets its response.
 * - WriteTxnMarkers: each partition's leader is sent a marker until it has written it (markers.c),
 *   which advances the last stable offset. Then the transaction is complete, and the next one may
 *   begin.
 *
 * If this coordinator fails, the next one loads the state from the log and resends the markers of
 * decided transactions. A transaction that exceeds its timeout is aborted, and its producer fenced.
 *
 * Order of calls: as the group coordinator's (group/group.h).
 * Source: TransactionCoordinator.scala, TransactionMetadata.java, TransactionStateManager.scala;
 * KIP-98, KIP-360, KIP-890 */
#ifndef KAVKA_BROKER_TXN_TXN_H
#define KAVKA_BROKER_TXN_TXN_H

#include "control_plane/control.h"
#include "coordinator/coordinator.h"
#include "wire/messages.h"

struct txn_coordinator;

struct txn_coordinator *txn_coordinator_new(struct shard *shard);
struct coordinator *txn_coordinator_base(struct txn_coordinator *tc);
/* NULL is fine. */
void txn_coordinator_free(struct txn_coordinator *tc);
void txn_coordinator_stop(struct txn_coordinator *tc);
/* New broker configs. Borrows. */
void txn_coordinator_configure(struct txn_coordinator *tc, const struct config *config);
void txn_coordinator_apply(struct txn_coordinator *tc, const struct image *before,
			   const struct image *after);

/* ---- Operations ------------------------------------------------------------------------------ */

/* Private to the operation; zeroed by the caller. */
struct fresh_id {
	struct producer_id_call id;
	struct coordinator *coordinator;
	bool is_there;
};

struct init_producer_id_call {
	struct coordinator_call call;
	const struct init_producer_id_request *request; /* validated; has a transactional id */
	struct init_producer_id_response *response;
	struct fresh_id fresh;
	bool has_aborted; /* result: an open transaction */
};
void txn_init_producer_id(struct coordinator *c, struct coordinator_call *call);

struct txn_partition_item {
	struct str topic;
	int32_t partition;
	int16_t *error_code;
};
/* The longest that a leader's request is held: about the backoff that it replaces, since the
 * retries of other producers queue behind it (verify.h). */
#define TXN_LEADER_HOLD_MS 2
/* The same for a producer's own request. The previous transaction needs two syncs or two rounds of
 * replication to complete, and a refusal makes librdkafka and Java's client sleep for 20 ms. Apache
 * Kafka lets a Produce request wait this long for the same reason. */
#define TXN_PRODUCER_HOLD_MS 100

struct add_partitions_call {
	struct coordinator_call call;
	struct str transactional_id;
	int64_t producer_id;
	int16_t producer_epoch;
	bool verify_only;
	int16_t transaction_version; /* that the producer uses */
	struct txn_partition_item *items;
	size_t item_count;
	int64_t hold_ms; /* while the transaction is pending, before CONCURRENT_TRANSACTIONS */
	/* Private to the operation; zeroed by the caller. */
	struct {
		struct coordinator *coordinator; /* NULL: it has not been held */
		struct list_node link;
		struct timer timer;
		int64_t until_ms;
	} hold;
};
/* COORDINATOR_NOT_AVAILABLE if a partition is not in this shard's metadata. */
void txn_add_partitions(struct coordinator *c, struct coordinator_call *call);

struct end_txn_call {
	struct coordinator_call call;
	const struct end_txn_request *request;
	struct end_txn_response *response;
	struct fresh_id fresh;
};
void txn_end(struct coordinator *c, struct coordinator_call *call);

struct describe_txn_call {
	struct coordinator_call call;
	struct str transactional_id;
	struct describe_transactions_response_transaction_state *response;
};
void txn_describe(struct coordinator *c, struct coordinator_call *call);

/* Lists this shard's transactions that pass the filters, synchronously, in `arena`. Returns NONE,
 * COORDINATOR_LOAD_IN_PROGRESS while a partition is loading, or INVALID_REGULAR_EXPRESSION, also
 * for a pattern that is too expensive to match. */
enum kafka_error txn_list(struct coordinator *c, const struct list_transactions_request *request,
			  struct arena *arena,
			  struct list_transactions_response_transaction_state **out, size_t *count);
bool txn_state_is_known(struct str name);

#endif
