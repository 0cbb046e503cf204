/* A broken session makes a consumer miss records, or fetch everything anew with each request. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/fetch_int.h"
#include "unit/broker/api/node.h"

#define T0 1000000

static const struct uuid id_a = {{1, 2, 3}};
static struct node node;

static int setup(void **state)
{
	(void)state;
	node_init(&node, 3, 1, NULL, 0);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	node_run(&node);
	node_fini(&node);
	return 0;
}

static struct fetch_sessions *sessions(unsigned slot_max)
{
	return fetch_sessions_new(&node.shards[1].shard, slot_max);
}

static struct fetch_partition *ask(struct fetch_session *s, struct str topic, int32_t index)
{
	struct fetch_request_partition asked;

	WIRE_INIT(fetch_request_partition, &asked);
	asked.partition = index;
	return fetch_session_ask(s, id_a, topic, &asked);
}

/* A session with partitions 0, 1, ... of id_a; NULL: there is no slot. */
static struct fetch_session *add(struct fetch_sessions *c, bool is_privileged, unsigned partitions,
				 int64_t now_ms)
{
	struct fetch_session *s =
		fetch_session_new(&node.shards[1].shard, is_privileged, true, fetch_there);

	for (unsigned i = 0; i < partitions; i++)
		ask(s, STR_NULL, (int32_t)i);
	fetch_sessions_keep(c, s, now_ms);
	if (s->id != FETCH_SESSION_NONE)
		return s;
	fetch_session_close(s);
	return NULL;
}

static void test_ids_name_their_shard(void **state)
{
	(void)state;
	for (unsigned shard = 0; shard < 3; shard++) {
		struct fetch_sessions *c = fetch_sessions_new(&node.shards[shard].shard, 100);

		for (int i = 0; i < 100; i++) {
			struct fetch_session *s = add(c, false, 1, T0);

			assert_true(s->id > 0);
			assert_int_equal(fetch_session_shard(s->id, 3), shard);
			assert_ptr_equal(fetch_sessions_find(c, s->id), s);
		}
		fetch_sessions_free(c);
	}
}

static void test_epochs_must_follow(void **state)
{
	struct fetch_sessions *c = sessions(10);
	struct fetch_session *s = add(c, false, 1, T0);
	enum kafka_error error;
	int32_t id = s->id;

	(void)state;
	assert_ptr_equal(fetch_sessions_use(c, id, 1, true, T0, &error), s);
	assert_int_equal(s->epoch, 2);
	assert_null(fetch_sessions_use(c, id, 1, true, T0, &error));
	assert_int_equal(error, KERR_INVALID_FETCH_SESSION_EPOCH);
	assert_null(fetch_sessions_use(c, id, 2, false, T0, &error));
	assert_int_equal(error, KERR_FETCH_SESSION_TOPIC_ID_ERROR);
	assert_null(fetch_sessions_use(c, id + 1, 2, true, T0, &error));
	assert_int_equal(error, KERR_FETCH_SESSION_ID_NOT_FOUND);
	s->epoch = INT32_MAX;
	assert_non_null(fetch_sessions_use(c, id, INT32_MAX, true, T0, &error));
	assert_int_equal(s->epoch, 1);
	fetch_sessions_free(c);
}

static void test_partitions_are_there_once(void **state)
{
	struct fetch_sessions *c = sessions(10);
	struct fetch_session *s = add(c, false, 3, T0);
	struct fetch_partition *p;
	int32_t index = 0;

	(void)state;
	ask(s, STR_NULL, 1);
	LIST_FOREACH (&s->all, p, struct fetch_partition, link)
		assert_int_equal(p->asked.partition, index++);
	assert_int_equal(index, 3);
	fetch_session_forget(s, id_a, STR_NULL, 2);
	fetch_session_forget(s, id_a, STR_NULL, 9);
	assert_int_equal(s->partitions.count, 2);
	fetch_sessions_free(c);
}

static void test_names_are_keys_too(void **state)
{
	struct fetch_session *s =
		fetch_session_new(&node.shards[1].shard, false, false, fetch_there);

	(void)state;
	ask(s, STR_LIT("orders"), 0);
	ask(s, STR_LIT("orders"), 1);
	assert_true(str_is(ask(s, STR_LIT("order"), 0)->topic, "order"));
	assert_int_equal(s->partitions.count, 3);
	fetch_session_close(s);
}

static void test_full_cache_gives_way_by_rank(void **state)
{
	struct fetch_sessions *c = sessions(2);
	struct fetch_session *big = add(c, false, 5, T0), *small = add(c, false, 2, T0 + 1);
	int32_t big_id = big->id, small_id = small->id;
	enum kafka_error error;

	(void)state;
	/* Young sessions of consumers do not give way to a consumer, only to a follower. */
	assert_null(add(c, false, 50, T0 + 10));
	assert_non_null(add(c, true, 1, T0 + 10));
	assert_null(fetch_sessions_find(c, small_id));
	assert_non_null(fetch_sessions_find(c, big_id));
	/* Whoever is idle for two minutes gives way to anybody. */
	assert_non_null(add(c, false, 1, T0 + FETCH_SESSION_EVICTION_MS + 1));
	assert_null(fetch_sessions_find(c, big_id));
	assert_null(fetch_sessions_use(c, big_id, 1, true, T0, &error));
	fetch_sessions_free(c);
}

static void test_old_but_busy_gives_way_to_larger(void **state)
{
	struct fetch_sessions *c = sessions(1);
	int64_t later = T0 + FETCH_SESSION_EVICTION_MS + 1;
	struct fetch_session *s = add(c, false, 3, T0);
	enum kafka_error error;

	(void)state;
	assert_non_null(fetch_sessions_use(c, s->id, 1, true, later, &error));
	assert_null(add(c, false, 3, later));
	assert_non_null(add(c, false, 4, later));
	fetch_sessions_free(c);
}

static void test_no_slots_no_sessions(void **state)
{
	struct fetch_sessions *c = sessions(0);

	(void)state;
	assert_null(add(c, true, 1, T0));
	fetch_sessions_free(c);
}

static void test_consumers_are_limited_by_memory(void **state)
{
	struct fetch_sessions *c = sessions(10);
	int32_t idle_id = add(c, false, 10, T0)->id;
	struct fetch_session *follower = add(c, true, 100, T0 + 1);
	struct fetch_session *s = add(c, false, 10, T0 + 1);
	size_t bytes_max = 2 * s->bytes;

	(void)state;
	assert_true(fetch_sessions_fit(c, s, bytes_max, T0 + 1));
	ask(s, STR_NULL, 10);
	assert_false(fetch_sessions_fit(c, s, bytes_max, T0 + 1));
	assert_true(fetch_sessions_fit(c, follower, bytes_max, T0 + 1));
	assert_true(fetch_sessions_fit(c, s, bytes_max, T0 + FETCH_SESSION_EVICTION_MS + 1));
	assert_null(fetch_sessions_find(c, idle_id));
	node_run(&node);
	fetch_sessions_free(c);
}

int main(void)
{
#define ONE(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
	const struct CMUnitTest tests[] = {
		ONE(test_ids_name_their_shard),         ONE(test_epochs_must_follow),
		ONE(test_partitions_are_there_once),    ONE(test_names_are_keys_too),
		ONE(test_full_cache_gives_way_by_rank), ONE(test_old_but_busy_gives_way_to_larger),
		ONE(test_no_slots_no_sessions),         ONE(test_consumers_are_limited_by_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
