/* If these fail, a consumer's Fetch wakes shards that have nothing for it, or misses what a shard
 * on standby has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/budget.h"
#include "base/rng.h"
#include "unit/broker/api/fetches.h"

#define WAIT_MS 500
/* The consumer's shard, a partition of it, and one of another shard. */
#define HOME 1
#define NEAR 0
#define FAR 1

/* Begins the session's next request, and empties `f` for the one after it. No task runs. */
static struct call *next(struct node *n, struct fetch_call *f)
{
	f->body.session_epoch++;
	struct call *c = call_begin(n, HOME, API_FETCH, 17, &f->body);

	f->topic.partitions_count = f->body.topics_count = 0;
	return c;
}

static void open_session(struct node *n, struct fetch_call *f, int32_t first, int32_t last)
{
	assert_int_equal(shard_owner(&n->broker, ORDERS, NEAR)->index, HOME);
	fetch_init(f, 0, 1);
	for (int32_t i = first; i <= last; i++)
		fetch_add(f, i, 0);
	struct call *c = next(n, f);

	node_run(n);
	f->body.session_id = response(c)->session_id;
	f->body.max_wait_ms = WAIT_MS;
	call_free(c);
}

static bool run_one_task(struct fake_shard *s)
{
	struct task *task = s->first;

	if (!task)
		return false;
	s->first = task->next;
	if (!s->first)
		s->last = NULL;
	task->run(task, &s->shard);
	return true;
}

/* Runs the consumer's shard, and returns whether the others were left alone. */
static bool home_runs_alone(struct node *n)
{
	while (run_one_task(&n->shards[HOME]))
		continue;
	return !n->shards[HOME - 1].first && !n->shards[HOME + 1].first;
}

static void append_only(struct node *n, int32_t index)
{
	world_append(&n->world, node_partition(n, ORDERS, index), 1, 1);
}

static void expect_record(struct node *n, struct call *c, int32_t index)
{
	node_run(n);
	assert_int_equal(count_records(answer(c, index), 0), 1);
	call_free(c);
}

static void expect_error(struct node *n, struct call *c, enum kafka_error error)
{
	node_run(n);
	assert_int_equal(answer(c, FAR)->error_code, error);
	call_free(c);
}

static void test_only_shards_with_records_run(void **state)
{
	struct node *n = *state;
	struct fetch_call f;

	open_session(n, &f, 0, PARTITIONS - 1);
	struct call *c = next(n, &f);

	assert_true(home_runs_alone(n));
	append_only(n, FAR);
	expect_record(n, c, FAR);

	fetch_add(&f, FAR, 1);
	c = next(n, &f);
	assert_true(home_runs_alone(n));
	append_only(n, NEAR);
	assert_true(home_runs_alone(n));
	assert_true(c->is_done);
	expect_record(n, c, NEAR);
}

static void test_a_consumer_before_the_end_gets_records(void **state)
{
	struct node *n = *state;
	struct fetch_call f;

	open_session(n, &f, NEAR, FAR);
	append_only(n, FAR);
	expect_record(n, next(n, &f), FAR);
	expect_record(n, next(n, &f), FAR); /* it has not advanced */
	fetch_add(&f, FAR, 0);
	expect_record(n, next(n, &f), FAR);
}

static void test_errors_are_reported_at_once(void **state)
{
	struct node *n = *state;
	struct fetch_call f;

	open_session(n, &f, NEAR, FAR);
	fetch_add(&f, FAR, 0)->current_leader_epoch = 7;
	expect_error(n, next(n, &f), KERR_UNKNOWN_LEADER_EPOCH);
	expect_error(n, next(n, &f), KERR_UNKNOWN_LEADER_EPOCH);

	open_session(n, &f, NEAR, FAR);
	fetch_add(&f, FAR, -1);
	expect_error(n, next(n, &f), KERR_OFFSET_OUT_OF_RANGE);
	expect_error(n, next(n, &f), KERR_OFFSET_OUT_OF_RANGE);

	open_session(n, &f, NEAR, FAR);
	struct call *c = next(n, &f);

	assert_true(home_runs_alone(n));
	world_remove_topic(&n->world, ORDERS);
	node_apply(n);
	expect_error(n, c, KERR_UNKNOWN_TOPIC_OR_PARTITION);
}

static void test_the_wait_ends_on_time_without_a_near_partition(void **state)
{
	struct node *n = *state;
	struct fetch_call f;

	open_session(n, &f, FAR, FAR + 1);
	f.body.min_bytes = 10000;
	struct call *c = next(n, &f);

	node_wait(n, WAIT_MS - 1);
	append(n, FAR + 1, 1, 10);
	assert_false(c->is_done);
	node_wait(n, 1);
	expect_record(n, c, FAR + 1);
}

static void test_uncommitted_records_wake_no_consumer(void **state)
{
	struct node *n = *state;
	struct fetch_call f;

	node_register(n, 2, 9093);
	world_partition(&n->world, ORDERS, PARTITIONS, 1, 2);
	node_apply(n);
	open_session(n, &f, 0, PARTITIONS);
	struct partition *p = node_partition(n, ORDERS, PARTITIONS);
	struct call *c = next(n, &f);

	append_only(n, PARTITIONS);
	assert_true(home_runs_alone(n));
	assert_int_equal(partition_follower_fetched(p, 2, true, 1, 0, 1, 1), KERR_NONE);
	expect_record(n, c, PARTITIONS);
}

/* Moves the offsets past the response's records, and returns their number. */
static int consume(const struct call *c, struct fetch_call *f, int64_t offsets[PARTITIONS])
{
	int total = 0;

	for (unsigned i = 0; i < partition_count(c); i++) {
		const struct fetch_response_partition_data *p =
			&response(c)->responses[0].partitions[i];
		int32_t index = p->partition_index;
		int count = count_records(p, offsets[index]);

		offsets[index] += count;
		total += count;
		fetch_add(f, index, offsets[index]);
	}
	return total;
}

/* Time stands still, so no timeout makes up for a lost wake-up. */
static void test_no_record_is_missed_in_any_order_of_tasks(void **state)
{
	struct node *n = *state;
	int64_t offsets[PARTITIONS] = {0};
	int unread_count = 0;
	struct fetch_call f;
	struct rng rng;

	rng_init(&rng, 1);
	open_session(n, &f, 0, PARTITIONS - 1);
	struct call *c = next(n, &f);

	for (int step = 0; step < 50000; step++) {
		if (rng_below(&rng, 12) == 0) {
			append_only(n, (int32_t)rng_below(&rng, PARTITIONS));
			unread_count++;
		} else if (c->is_done) {
			unread_count -= consume(c, &f, offsets);
			call_free(c);
			f.body.max_bytes = rng_below(&rng, 4) == 0 ? 1 : INT32_MAX;
			c = next(n, &f);
		} else if (n->shards[0].first || n->shards[1].first || n->shards[2].first) {
			run_one_task(&n->shards[rng_below(&rng, 3)]);
		} else {
			assert_int_equal(unread_count, 0);
		}
	}
	node_wait(n, WAIT_MS);
	call_free(c);
}

/* ---- Implicit sessions --------------------------------------------------------------------- */

/* Its watchers. The teardown of a failed test still finds them. */
static struct list_node conn;

/* Without a connection, the Fetch gets a temporary session. */
static struct call *sessionless(struct node *n, struct list_node *watchers, int16_t version,
				struct fetch_call *f)
{
	n->conn_watchers = watchers;
	return call_begin(n, HOME, API_FETCH, version, &f->body);
}

static void disconnect(struct node *n)
{
	struct list_node *node = list_pop_front(&conn);

	if (node) {
		struct conn_watcher *w = CONTAINER_OF(node, struct conn_watcher, link);

		w->closed(w);
	}
	node_run(n);
}

static void expect_response(struct node *n, struct call *c)
{
	node_wait(n, WAIT_MS);
	assert_true(c->is_done);
	call_free(c);
}

static void test_a_sessionless_fetch_wakes_only_shards_with_records(void **state)
{
	struct node *n = *state;
	struct fetch_session_stats stats = {0};
	struct fetch_call f;

	list_init(&conn);
	fetch_init(&f, WAIT_MS, 1);
	for (int32_t i = 0; i < PARTITIONS; i++)
		fetch_add(&f, i, 0);
	expect_response(n, sessionless(n, &conn, 17, &f));
	struct call *c = sessionless(n, &conn, 17, &f);

	assert_true(home_runs_alone(n));
	append(n, FAR, 1, 1);
	assert_int_equal(partition_count(c), PARTITIONS);
	expect_record(n, c, FAR);
	fetch_sessions_stats(n->shards[HOME].shard.fetch_sessions, &stats);
	assert_int_equal(stats.session_count, 0);

	/* With one shard left, the connection is free to move there. */
	f.topic.partitions_count = 1;
	expect_response(n, sessionless(n, &conn, 17, &f));
	assert_true(list_empty(&conn));
}

static void test_implicit_sessions_are_bounded(void **state)
{
	struct node *n = *state;
	struct fetch_call f;

	list_init(&conn);
	fetch_init(&f, WAIT_MS, 1);
	fetch_add(&f, NEAR, 0);
	fetch_add(&f, FAR, 0);
	budget_init(&(struct budget_options){.bytes = 1});
	expect_response(n, sessionless(n, &conn, 17, &f));
	budget_init(&(struct budget_options){0});
	assert_true(list_empty(&conn));

	expect_response(n, sessionless(n, &conn, 17, &f));
	assert_false(list_empty(&conn));
	fetch_add(&f, PARTITIONS, 0); /* it does not exist */
	expect_response(n, sessionless(n, &conn, 17, &f));
	assert_true(list_empty(&conn));
}

/* The last stable offset stays behind until the record is deleted. */
static void begin_transaction(struct node *n, struct partition *p)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	struct append_result result;
	struct slice batch;

	options.producer_id = partition_log_end_offset(p);
	options.producer_epoch = 0;
	options.base_sequence = 0;
	options.is_transactional = true;
	batch_builder_init(&builder, &options);
	assert_int_equal(batch_builder_add(&builder, 0, SLICE_NULL, SLICE_NULL, NULL, 0), 0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	partition_append_txn(p, batch, APPEND_CLIENT, 1, &(struct append_txn){.is_checked = false},
			     &n->world.arena, &result);
	assert_int_equal(result.error, KERR_NONE);
	slice_unref(&batch);
	batch_builder_fini(&builder);
}

static void change_a_partition(struct node *n, struct rng *rng)
{
	int32_t index = (int32_t)rng_below(rng, PARTITIONS);
	struct partition *p = node_partition(n, ORDERS, index);
	uint64_t kind = rng_below(rng, 20);
	int64_t low_watermark;

	if (kind == 0) {
		world_lead(&n->world, ORDERS, index, 1);
		node_apply(n);
	} else if (kind == 1) {
		assert_int_equal(partition_delete_records(p, -1, &low_watermark), KERR_NONE);
	} else if (kind == 2 && index == FAR) {
		begin_transaction(n, p);
	} else if (kind < 10) {
		append_only(n, index);
	}
	node_run(n);
}

/* Mostly all partitions at their ends, in rotating order as librdkafka has them. */
static void random_fetch(struct node *n, struct rng *rng, struct fetch_call *f)
{
	int32_t first = (int32_t)rng_below(rng, PARTITIONS);
	enum read_isolation isolation = rng_below(rng, 20) > 0 ? READ_COMMITTED : READ_UNCOMMITTED;

	fetch_init(f, WAIT_MS, 1);
	f->body.isolation_level = isolation == READ_COMMITTED ? 1 : 0;
	f->body.max_bytes = rng_below(rng, 4) == 0 ? 1 : INT32_MAX;
	for (int32_t i = 0; i < PARTITIONS; i++) {
		int32_t index = (first + i) % PARTITIONS;
		int64_t end = partition_read_bound(node_partition(n, ORDERS, index), isolation);
		uint64_t kind = rng_below(rng, 50);

		if (kind == 0)
			fetch_add(f, index, end)->current_leader_epoch = 0;
		else if (kind == 1)
			fetch_add(f, (int32_t)rng_below(rng, PARTITIONS + 1), end);
		else if (kind > 2)
			fetch_add(f, index, end - (kind < 6));
	}
}

static void expect_equal(struct node *n, int16_t version, struct call *a, struct call *b)
{
	node_run(n);
	assert_int_equal(a->is_done, b->is_done);
	node_wait(n, WAIT_MS);
	assert_true(
		message_equal(api_by_key(API_FETCH)->response, version, response(a), response(b)));
	call_free(a);
	call_free(b);
}

static void test_an_implicit_session_changes_no_response(void **state)
{
	struct node *n = *state;
	size_t cached_bytes = budget_held(BUDGET_CACHES);
	struct fetch_call f;
	struct rng rng;

	rng_init(&rng, 1);
	list_init(&conn);
	for (int step = 0; step < 4000; step++) {
		int16_t version = step / 500 % 2 ? 17 : 11;

		random_fetch(n, &rng, &f);
		change_a_partition(n, &rng);
		struct call *implicit = sessionless(n, &conn, version, &f);
		struct call *temporary = sessionless(n, NULL, version, &f);

		node_run(n);
		if (step % 100 == 50)
			disconnect(n);
		change_a_partition(n, &rng);
		expect_equal(n, version, implicit, temporary);
	}
	world_remove_topic(&n->world, ORDERS);
	node_apply(n);
	expect_equal(n, 17, sessionless(n, &conn, 17, &f), sessionless(n, NULL, 17, &f));
	disconnect(n);
	assert_int_equal(budget_held(BUDGET_CACHES), cached_bytes);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_only_shards_with_records_run),
		TEST(test_a_consumer_before_the_end_gets_records),
		TEST(test_errors_are_reported_at_once),
		TEST(test_the_wait_ends_on_time_without_a_near_partition),
		TEST(test_uncommitted_records_wake_no_consumer),
		TEST(test_no_record_is_missed_in_any_order_of_tasks),
		TEST(test_a_sessionless_fetch_wakes_only_shards_with_records),
		TEST(test_implicit_sessions_are_bounded),
		TEST(test_an_implicit_session_changes_no_response),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
