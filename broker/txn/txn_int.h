/* Inside broker/txn. A transaction's state is that of its newest record: an operation writes a
 * record, and replaying it changes the state (coordinator.c). requests.c has the rules, and
 * markers.c writes the markers to the partitions.
 *
 * While a record is not committed, or a decided transaction is not complete, the transaction is
 * `pending`: requests get CONCURRENT_TRANSACTIONS, or are held briefly (txn.h). */
#ifndef KAVKA_BROKER_TXN_TXN_INT_H
#define KAVKA_BROKER_TXN_TXN_INT_H

#include "txn/txn.h"

#include "base/list.h"
#include "base/map.h"
#include "coordinator/node_queue.h"

/* The values in records. */
enum txn_state {
	TXN_EMPTY,
	TXN_ONGOING,
	TXN_PREPARE_COMMIT,
	TXN_PREPARE_ABORT,
	TXN_COMPLETE_COMMIT,
	TXN_COMPLETE_ABORT,
	TXN_STATE_COUNT,
};

/* At this epoch a producer must switch to a new producer id. */
#define TXN_EPOCH_EXHAUSTED (INT16_MAX - 1)
/* Only for markers. No producer is given this epoch, because no higher one could fence it. */
#define TXN_EPOCH_FENCING INT16_MAX

/* The timeout of a producer with two-phase commit: only its own coordinator may decide. */
#define TXN_TIMEOUT_NEVER INT32_MAX

struct txn_settings {
	int64_t abort_check_ms, expiry_check_ms, expiration_ms;
};

struct txn_coordinator {
	struct coordinator base;
	struct txn_settings settings;
	struct node_queues markers;
	struct list_node parked; /* struct txn_marker: waiting to be sent again */
	struct timer parked_timer;
};

struct txn_partition {
	struct coordinator_partition base;
	struct txn_coordinator *tc;
	struct map txns; /* struct txn, by transactional id */
	struct timer abort_timer, expiry_timer;
};

struct txn_values {
	enum txn_state state;
	int64_t producer_id;
	int64_t previous_producer_id, next_producer_id; /* -1: none */
	int16_t producer_epoch;
	int16_t last_producer_epoch; /* the previous epoch; -1: unknown; not persisted */
	int16_t transaction_version; /* that the producer uses */
	int32_t timeout_ms;
	int64_t started_ms; /* -1: not started */
	int64_t updated_ms;
};

/* Continues under a new producer id. */
static inline void txn_values_rotate(struct txn_values *v, int64_t producer_id)
{
	v->previous_producer_id = v->producer_id;
	v->producer_id = producer_id;
	v->producer_epoch = 0;
	v->next_producer_id = -1;
}

/* A producer epoch that has been ended. Zeroed: none. */
struct txn_fencing {
	bool is_known;
	int16_t producer_epoch;
	int64_t producer_id;
};

struct txn {
	struct map_node by_id;
	struct txn_partition *tp;
	struct str id;
	struct txn_values now;
	struct map partitions;                      /* struct txn_member */
	struct txn_fencing by_timeout, by_producer; /* the last of each; not in the log */
	bool is_pending;
	struct coordinator_wait wait; /* for the newest record */
	struct list_node markers;     /* struct txn_marker: not written yet */
	struct list_node held;        /* struct add_partitions_call: until it is not pending */
	struct timer retry_timer;     /* retries the step that follows the newest record */
	char text[];
};

/* A partition of a transaction. */
struct txn_member {
	struct map_node node;
	struct str topic;
	int32_t partition;
	uint8_t key[]; /* partition, topic */
};

static inline struct txn_coordinator *txn_coordinator_of(struct coordinator *c)
{
	return CONTAINER_OF(c, struct txn_coordinator, base);
}
static inline int64_t txn_now_ms(const struct txn_coordinator *tc)
{
	return env_wall_ms(tc->base.shard->env);
}
/* The finalized level of transaction.version. */
int16_t txn_version(const struct txn_coordinator *tc);

struct txn_partition *txn_partition_of(struct coordinator *c, int32_t index,
				       enum kafka_error *error);
struct txn *txn_find(const struct txn_partition *tp, struct str id);
bool txn_has(const struct txn *t, struct str topic, int32_t partition);
/* Its partitions, sorted by topic and number, in `arena`. */
struct txn_member **txn_sorted(const struct txn *t, struct arena *arena);
static inline bool txn_is_decided(const struct txn *t)
{
	return t->now.state == TXN_PREPARE_COMMIT || t->now.state == TXN_PREPARE_ABORT;
}

/* Writes the next state of the id, with the partitions in `items` and, if `keeps`, its current
 * ones. Follow-up steps start automatically when the record is committed. `t` NULL: the id is
 * new. */
MUST_USE enum kafka_error txn_write(struct txn_partition *tp, struct str id, struct txn *t,
				    const struct txn_values *next, bool keeps,
				    const struct txn_partition_item *items, size_t item_count);

static inline struct txn_fencing txn_fencing_of(const struct txn *t)
{
	return (struct txn_fencing){true, t->now.producer_epoch, t->now.producer_id};
}

/* Aborts the transaction and fences its current producer epoch. That may leave TXN_EPOCH_FENCING:
 * the next InitProducerId or EndTxn then changes the producer id. */
enum kafka_error txn_fence(struct txn *t);

/* The held requests run again in the next turn. */
void txn_resume_held(struct txn *t);
/* Fails the held requests with COORDINATOR_NOT_AVAILABLE. */
void txn_refuse_held(struct txn *t);

/* ---- markers.c ------------------------------------------------------------------------------- */

void txn_markers_init(struct txn_coordinator *tc);
void txn_markers_fini(struct txn_coordinator *tc);
/* Sends the markers to all partitions, then completes the transaction. */
void txn_markers_start(struct txn *t);
void txn_markers_drop(struct txn *t);

#endif
