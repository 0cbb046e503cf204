/* Administrative requests: DescribeTransactions, ListTransactions. */
#include "txn/txn_int.h"

#include "base/order.h"
#include "base/re2_regex.h"

#include <stdlib.h>

static const char *const state_names[] = {
	[TXN_EMPTY] = "Empty",
	[TXN_ONGOING] = "Ongoing",
	[TXN_PREPARE_COMMIT] = "PrepareCommit",
	[TXN_PREPARE_ABORT] = "PrepareAbort",
	[TXN_COMPLETE_COMMIT] = "CompleteCommit",
	[TXN_COMPLETE_ABORT] = "CompleteAbort",
	/* These states never occur in records. */
	"Dead",
	"PrepareEpochFence",
};

bool txn_state_is_known(struct str name)
{
	for (size_t i = 0; i < ARRAY_LEN(state_names); i++)
		if (str_is(name, state_names[i]))
			return true;
	return false;
}

/* ---- DescribeTransactions -------------------------------------------------------------------- */

static void describe(const struct txn *t, struct describe_txn_call *d)
{
	struct describe_transactions_response_transaction_state *r = d->response;
	struct describe_transactions_response_topic_data *topic = NULL;
	struct arena *arena = d->call.arena;
	struct txn_member **members = txn_sorted(t, arena);
	size_t count = t->partitions.count;
	int32_t *partitions = arena_array(arena, count + 1, sizeof(*partitions));

	r->transaction_state = str_of(state_names[t->now.state]);
	r->transaction_timeout_ms = t->now.timeout_ms;
	r->transaction_start_time_ms = t->now.started_ms;
	r->producer_id = t->now.producer_id;
	r->producer_epoch = t->now.producer_epoch;
	r->topics = arena_array(arena, count + 1, sizeof(*r->topics));
	for (size_t i = 0; i < count; i++) {
		if (!topic || !str_eq(topic->topic, members[i]->topic)) {
			topic = &r->topics[r->topics_count++];
			topic->topic = str_dup(arena, members[i]->topic);
			topic->partitions = &partitions[i]; /* room for all that follow */
		}
		topic->partitions[topic->partitions_count++] = members[i]->partition;
	}
}

void txn_describe(struct coordinator *c, struct coordinator_call *call)
{
	struct describe_txn_call *d = CONTAINER_OF(call, struct describe_txn_call, call);
	enum kafka_error error = KERR_NONE;
	struct txn_partition *tp = txn_partition_of(c, call->partition, &error);
	const struct txn *t = tp ? txn_find(tp, d->transactional_id) : NULL;

	if (tp && !t)
		error = KERR_TRANSACTIONAL_ID_NOT_FOUND;
	else if (tp)
		describe(t, d);
	d->response->error_code = (int16_t)error;
	call->done(call);
}

/* ---- ListTransactions ------------------------------------------------------------------------ */

/* The work limit of a pattern, in the unit of re2_regex_work(): a fraction of a second, plus an
 * allowance per byte of an id that exceeds what ordinary patterns need. The shard is blocked
 * meanwhile. */
#define PATTERN_WORK_MAX 50000000
#define PATTERN_BYTE_WORK_MAX 32

struct filter {
	const struct list_transactions_request *request;
	int64_t now_ms;
	bool states[ARRAY_LEN(state_names)];
	int64_t *producer_ids;     /* the request's, sorted; NULL: all */
	struct re2_regex *pattern; /* NULL: all ids */
	uint64_t work_max;         /* of the pattern, for the ids so far */
};

static bool passes(struct filter *f, const struct txn *t)
{
	const struct list_transactions_request *r = f->request;

	if (!f->states[t->now.state])
		return false;
	if (f->producer_ids &&
	    !bsearch(&t->now.producer_id, f->producer_ids, (size_t)r->producer_id_filters_count,
		     sizeof(*f->producer_ids), int64_order))
		return false;
	if (r->duration_filter >= 0 && f->now_ms - t->now.started_ms <= r->duration_filter)
		return false;
	if (!f->pattern)
		return true;
	f->work_max += PATTERN_BYTE_WORK_MAX * t->id.len;
	return re2_regex_matches_within(f->pattern, t->id, f->work_max);
}

static enum kafka_error filter_init(struct filter *f, struct arena *arena)
{
	const struct list_transactions_request *r = f->request;
	const char *why;

	for (size_t state = 0; state < ARRAY_LEN(state_names); state++) {
		f->states[state] = r->state_filters_count == 0;
		for (int32_t i = 0; i < r->state_filters_count; i++)
			f->states[state] |= str_is(r->state_filters[i], state_names[state]);
	}
	if (r->producer_id_filters_count > 0) {
		size_t count = (size_t)r->producer_id_filters_count;

		f->producer_ids =
			arena_memdup(arena, r->producer_id_filters, count * sizeof(int64_t));
		qsort(f->producer_ids, count, sizeof(int64_t), int64_order);
	}
	f->work_max = PATTERN_WORK_MAX;
	if (str_is_null(r->transactional_id_pattern) || r->transactional_id_pattern.len == 0)
		return KERR_NONE;
	f->pattern = re2_regex_new(r->transactional_id_pattern, &why);
	return f->pattern ? KERR_NONE : KERR_INVALID_REGULAR_EXPRESSION;
}

static enum kafka_error list_all(struct coordinator *c, struct filter *f, struct arena *arena,
				 struct list_transactions_response_transaction_state **out,
				 size_t *count)
{
	size_t total = 0;

	for (int32_t i = 0; i < c->partition_count; i++) {
		enum kafka_error error = KERR_NONE;
		const struct txn_partition *tp = txn_partition_of(c, i, &error);

		if (error == KERR_COORDINATOR_LOAD_IN_PROGRESS)
			return error;
		total += tp ? tp->txns.count : 0;
	}
	*out = arena_array(arena, total + 1, sizeof(**out));
	for (int32_t i = 0; i < c->partition_count; i++) {
		enum kafka_error error;
		const struct txn_partition *tp = txn_partition_of(c, i, &error);
		struct txn *t;

		if (!tp)
			continue;
		MAP_FOREACH (&tp->txns, t, struct txn, by_id) {
			if (passes(f, t))
				(*out)[(*count)++] =
					(struct list_transactions_response_transaction_state){
						.transactional_id = str_dup(arena, t->id),
						.producer_id = t->now.producer_id,
						.transaction_state =
							str_of(state_names[t->now.state]),
					};
			if (f->pattern && re2_regex_work(f->pattern) > f->work_max) {
				*count = 0;
				return KERR_INVALID_REGULAR_EXPRESSION;
			}
		}
	}
	return KERR_NONE;
}

enum kafka_error txn_list(struct coordinator *c, const struct list_transactions_request *request,
			  struct arena *arena,
			  struct list_transactions_response_transaction_state **out, size_t *count)
{
	struct filter f = {.request = request, .now_ms = env_wall_ms(c->shard->env)};
	enum kafka_error error =
		c->is_stopped ? KERR_COORDINATOR_NOT_AVAILABLE : filter_init(&f, arena);

	*out = NULL;
	*count = 0;
	if (error == KERR_NONE)
		error = list_all(c, &f, arena, out, count);
	re2_regex_free(f.pattern);
	return error;
}
