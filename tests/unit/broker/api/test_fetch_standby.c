/* If these fail, a consumer's Fetch wakes shards that have nothing for it, or misses what a shard
 * on standby has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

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
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
