#include "replica/refusals.h"

#include "base/fault.h"
#include "base/mem.h"
#include "log/producers.h"
#include "replica/replica_int.h"
#include "wire/batch.h"

struct refusal_key {
	uint64_t topic_hash;
	int64_t producer_id;
	int32_t partition;
	int32_t producer_epoch; /* widened, so that the key has no padding */
};

struct refusal {
	struct map_node node;
	struct list_node link;
	struct refusal_key key;
	int32_t first_sequence, last_sequence; /* that the producer has to send again */
	/* The latest refusal. */
	enum kafka_error error;
	int32_t leader_epoch; /* in which this leader's append failed; -1: it had another cause */
	int64_t refused_ms;
	/* The latest batch that was deferred since then. */
	const void *deferred_connection;
	int32_t deferred_sequence; /* NO_SEQUENCE: none */
	bool is_abandoned;         /* the producer has retried without first_sequence */
};

/* Sequences wrap from INT32_MAX to 0. */
static bool sequence_is_after(int32_t a, int32_t b)
{
	uint32_t distance = ((uint32_t)a - (uint32_t)b) & INT32_MAX;

	return distance > 0 && distance <= INT32_MAX / 2;
}

/* ---- The table ------------------------------------------------------------------------------- */

static struct refusal_key refusal_key_of(const struct produce_attempt *attempt)
{
	return (struct refusal_key){
		.topic_hash = hash_bytes(attempt->topic.data, attempt->topic.len),
		.producer_id = attempt->producer_id,
		.partition = attempt->partition,
		.producer_epoch = attempt->producer_epoch,
	};
}

static void refusals_remove(struct refusals *refusals, struct refusal *r)
{
	map_remove(&refusals->by_key, &r->node);
	list_remove(&r->link);
	free(r);
}

void refusals_init(struct refusals *refusals)
{
	map_init(&refusals->by_key);
	list_init(&refusals->by_age);
}

void refusals_fini(struct refusals *refusals)
{
	struct refusal *r;

	LIST_FOREACH (&refusals->by_age, r, struct refusal, link)
		free(r);
	map_fini(&refusals->by_key);
}

/* Also removes the expired entries. */
static struct refusal *refusals_find(struct replica_set *set, const struct produce_attempt *attempt)
{
	struct refusals *refusals = &set->refusals;
	struct refusal *r;

	if (refusals->by_key.count == 0)
		return NULL;
	LIST_FOREACH (&refusals->by_age, r, struct refusal, link) {
		if (replica_now_ms(set) - r->refused_ms < REFUSAL_EXPIRATION_MS)
			break;
		refusals_remove(refusals, r);
	}
	struct refusal_key key = refusal_key_of(attempt);
	struct map_node *node = map_get(&refusals->by_key, &key, sizeof(key));

	return node ? CONTAINER_OF(node, struct refusal, node) : NULL;
}

static struct refusal *refusals_add(struct refusals *refusals,
				    const struct produce_attempt *attempt)
{
	struct refusal *r = xcalloc(1, sizeof(*r));

	if (refusals->by_key.count == REFUSALS_MAX)
		refusals_remove(refusals, LIST_ENTRY(refusals->by_age.next, struct refusal, link));
	r->key = refusal_key_of(attempt);
	r->first_sequence = attempt->base_sequence;
	r->last_sequence = attempt->last_sequence;
	map_put(&refusals->by_key, &r->node, &r->key, sizeof(r->key));
	return r;
}

/* ---- Results --------------------------------------------------------------------------------- */

static void refusal_extend(struct refusal *r, const struct produce_attempt *attempt)
{
	if (sequence_is_after(r->first_sequence, attempt->base_sequence))
		r->first_sequence = attempt->base_sequence;
	if (sequence_is_after(attempt->last_sequence, r->last_sequence))
		r->last_sequence = attempt->last_sequence;
}

/* The producer is retrying in order, so the deferred batches are expected again. */
static void refusal_reset_deferred(struct refusal *r)
{
	r->deferred_sequence = NO_SEQUENCE;
	r->is_abandoned = false;
}

static void refusals_note(struct replica_set *set, const struct produce_attempt *attempt,
			  enum kafka_error error, int32_t leader_epoch)
{
	if (attempt->producer_id < 0 || !kafka_error_is_retriable(error) ||
	    FAULT(refusal_forgotten))
		return;
	struct refusal *r = refusals_find(set, attempt);

	if (!r)
		r = refusals_add(&set->refusals, attempt);
	refusal_extend(r, attempt);
	refusal_reset_deferred(r);
	r->error = error;
	r->leader_epoch = leader_epoch;
	r->refused_ms = replica_now_ms(set);
	list_remove(&r->link);
	list_push_back(&set->refusals.by_age, &r->link);
}

void refusals_note_error(struct replica_set *set, const struct produce_attempt *attempt,
			 enum kafka_error error)
{
	refusals_note(set, attempt, error, -1);
}

void refusals_note_append(struct partition *p, const struct produce_attempt *attempt,
			  enum kafka_error error)
{
	if (error != KERR_NONE) {
		refusals_note(p->set, attempt, error,
			      p->role == PARTITION_LEADER ? p->leader_epoch : -1);
		return;
	}
	struct refusal *r = refusals_find(p->set, attempt);

	if (!r || sequence_is_after(r->first_sequence, attempt->last_sequence))
		return;
	if (sequence_is_after(r->last_sequence, attempt->last_sequence)) {
		r->first_sequence = sequence_add(attempt->last_sequence, 1);
		refusal_reset_deferred(r);
	} else {
		refusals_remove(&p->set->refusals, r);
	}
}

/* ---- The check ------------------------------------------------------------------------------- */

/* Whether the batch would leave a gap that begins with a refused sequence. The log takes precedence
 * over the entry: it may have replicated those sequences from another leader. */
static bool refusal_precedes(const struct refusal *r, const struct log *log,
			     const struct produce_attempt *attempt)
{
	int32_t next;

	if (!log_next_sequence(log, attempt->producer_id, attempt->producer_epoch, &next))
		next = r->first_sequence;
	if (next == NO_SEQUENCE || sequence_is_after(r->first_sequence, next) ||
	    sequence_is_after(next, r->last_sequence))
		return false;
	return sequence_is_after(attempt->base_sequence, next);
}

enum kafka_error refusals_check(struct partition *p, const struct produce_attempt *attempt)
{
	struct refusal *r = refusals_find(p->set, attempt);

	if (!r || p->role != PARTITION_LEADER || !refusal_precedes(r, p->log, attempt))
		return KERR_NONE;
	if (r->is_abandoned)
		return KERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
	/* Only one connection's order counts: the requests of one that timed out can be interleaved
	 * with their retries. */
	if (r->deferred_sequence != NO_SEQUENCE && r->deferred_connection == attempt->connection &&
	    !sequence_is_after(attempt->base_sequence, r->deferred_sequence)) {
		if (r->leader_epoch == p->leader_epoch) {
			r->is_abandoned = true;
			return KERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
		}
		/* Another leader may have stored the refused batch. */
		refusals_remove(&p->set->refusals, r);
		return KERR_NONE;
	}
	refusal_extend(r, attempt);
	r->deferred_connection = attempt->connection;
	r->deferred_sequence = attempt->base_sequence;
	/* Clients retry after both errors, and know that nothing was appended. */
	return r->error == KERR_KAFKA_STORAGE_ERROR ? r->error : KERR_NOT_ENOUGH_REPLICAS;
}
