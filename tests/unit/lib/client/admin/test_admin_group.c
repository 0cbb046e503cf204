/* If this fails: groups are read one request at a time, a response is attributed to the wrong
 * group, or one failing broker hides the groups of the others. */
#include "unit/support.h"

#include "client/admin/admin_group.h"
#include "client/client_int.h"
#include "unit/lib/client/mock.h"

#define GROUPS_PER_BROKER 150

static struct {
	struct mock mock;
	struct client_config *config;
	struct client *client;
	struct arena arena;
} f;

/* Broker N lists the classic groups "N-0", "N-1" and so on. */
static void *listed(struct arena *a, int32_t node_id)
{
	struct list_groups_response *r = WIRE_NEW(a, list_groups_response);

	r->groups_count = GROUPS_PER_BROKER;
	r->groups = WIRE_ARRAY(a, list_groups_response_listed_group, r->groups_count);
	for (int i = 0; i < r->groups_count; i++)
		r->groups[i].group_id = str_of(arena_printf(a, "%d-%d", node_id, i));
	return r;
}

/* In reverse order. A group's state is its id. */
static void *described(struct arena *a, const struct describe_groups_request *q, int error)
{
	struct describe_groups_response *r = WIRE_NEW(a, describe_groups_response);

	r->groups_count = q->groups_count;
	r->groups = WIRE_ARRAY(a, describe_groups_response_described_group, r->groups_count);
	for (int i = 0; i < r->groups_count; i++) {
		r->groups[i].group_id = r->groups[i].group_state =
			q->groups[q->groups_count - 1 - i];
		r->groups[i].error_code = (int16_t)error;
	}
	return r;
}

static void *respond(struct mock *m UNUSED, int32_t node_id, struct arena *a, const struct api *api,
		     const void *body, int error)
{
	if (api->key == API_LIST_GROUPS)
		return listed(a, node_id);
	return api->key == API_DESCRIBE_GROUPS ? described(a, body, error) : NULL;
}

static int setup(void **state UNUSED)
{
	mock_init(&f.mock, 2, 1);
	f.mock.other = respond;
	f.mock.versions_max[API_CONSUMER_GROUP_DESCRIBE] = -1;
	f.client = mock_client(&f.mock, CLIENT_ADMIN, "retry.backoff.ms=1", &f.config);
	arena_init(&f.arena);
	return 0;
}

static int teardown(void **state UNUSED)
{
	client_free(f.client);
	client_config_free(f.config);
	mock_fini(&f.mock);
	arena_fini(&f.arena);
	return 0;
}

static struct group_listing read_all(void)
{
	const struct group_query query = {.types = GROUPS_ALL, .no_retry = true};
	struct group_listing all;

	assert_int_equal(admin_groups_list(f.client, false, &f.arena, &all, NULL), 0);
	assert_int_equal(all.count, 2 * GROUPS_PER_BROKER);
	assert_int_equal(admin_groups_read(f.client, &query, all.groups, all.count, &f.arena, NULL),
			 0);
	return all;
}

static struct group_view read_one(const char *id, enum group_type likely)
{
	const struct group_query query = {.types = GROUPS_CONSUMER, .with_offsets = true};
	struct group_view view = {.id = str_of(id), .type = likely};

	assert_int_equal(admin_groups_read(f.client, &query, &view, 1, &f.arena, NULL), 0);
	return view;
}

static void listed_groups_take_one_request_for_each_broker(void **state UNUSED)
{
	struct group_listing all = read_all();

	for (size_t i = 0; i < all.count; i++)
		assert_true(str_eq(all.groups[i].state, all.groups[i].id));
	assert_int_equal(f.mock.asked[API_FIND_COORDINATOR], 0);
	assert_int_equal(f.mock.asked[API_DESCRIBE_GROUPS], 2);
}

static void a_failing_broker_affects_only_its_own_groups(void **state UNUSED)
{
	struct group_listing all;

	f.mock.scripts[API_DESCRIBE_GROUPS] =
		(struct mock_script){MOCK_CLOSE, .count = 1, .node = 2};
	all = read_all();
	for (size_t i = 0; i < all.count; i++)
		assert_int_equal(all.groups[i].error != NULL, all.groups[i].id.data[0] == '2');
}

static void a_coordinator_that_has_moved_is_looked_up_again(void **state UNUSED)
{
	struct group_view view;

	f.mock.committed[0] = 7;
	f.mock.scripts[API_DESCRIBE_GROUPS] =
		(struct mock_script){MOCK_ERROR, KERR_NOT_COORDINATOR, .count = 2};
	view = read_one("g", GROUP_UNKNOWN);
	assert_null(view.error);
	assert_int_equal(group_view_offset(&view, STR_LIT("t"), 0)->offset, 7);
	assert_int_equal(f.mock.asked[API_FIND_COORDINATOR], 3);
}

static void a_group_is_found_although_its_type_has_changed(void **state UNUSED)
{
	struct group_view view = read_one("g", GROUP_CONSUMER);

	assert_null(view.error);
	assert_int_equal(view.type, GROUP_CLASSIC);
}

static void a_dead_group_does_not_exist(void **state UNUSED)
{
	struct group_view view = read_one("Dead", GROUP_UNKNOWN);

	assert_int_equal(view.error->kafka_error, KERR_GROUP_ID_NOT_FOUND);
}

static void a_wanted_partition_without_a_commit_is_reported(void **state UNUSED)
{
	struct position wanted = {.topic = STR_LIT("t")}, *found;
	size_t count;

	assert_int_equal(admin_group_offsets(f.client, STR_LIT("g"), &wanted, 1, &f.arena, &found,
					     &count, NULL),
			 0);
	assert_int_equal(count, 1);
	assert_int_equal(found->offset, OFFSET_NONE);
}

static void release_response(struct timer *t)
{
	if (f.mock.nodes[1].held)
		mock_release(&f.mock.nodes[1]);
	else
		client_timer_start(f.client, t, 100);
}

static void failing_fast_waits_for_a_coordinator_that_is_only_slow(void **state UNUSED)
{
	const struct group_query query = {.types = 1u << GROUP_CLASSIC, .fails_fast = true};
	struct group_view view = read_one("g", GROUP_CLASSIC);
	struct timer timer = {.fire = release_response};

	f.mock.scripts[API_DESCRIBE_GROUPS] = (struct mock_script){MOCK_HOLD, .count = 1};
	client_timer_start(f.client, &timer, 8000);
	assert_int_equal(admin_groups_read(f.client, &query, &view, 1, &f.arena, NULL), 0);
	client_timer_stop(f.client, &timer);
	assert_null(view.error);
	assert_int_equal(f.mock.asked[API_DESCRIBE_GROUPS], 2);
}

static void freeze(int32_t node_id, int16_t api_key)
{
	const struct mock_script silent = {MOCK_SILENT, .count = 1000, .node = node_id};

	f.mock.scripts[api_key] = f.mock.scripts[API_API_VERSIONS] = silent;
}

static void failing_fast_gives_up_on_a_broker_that_freezes_after_connecting(void **state UNUSED)
{
	struct group_listing all = read_all();

	freeze(2, API_LIST_GROUPS);
	assert_int_equal(admin_groups_list(f.client, true, &f.arena, &all, NULL), 0);
	assert_int_equal(all.count, GROUPS_PER_BROKER);
	assert_int_equal(all.failure_count, 1);
	assert_non_null(strstr(all.failures[0].text, "nor on a new connection"));
}

/* Its network threads may still complete the setup of a connection. */
static void a_stalled_broker_is_not_chosen_again(void **state UNUSED)
{
	(void)read_all();
	for (int32_t id = 1; id <= 2; id++) {
		struct call call = admin_groups_list_call(id);

		meta_node(f.client, id)->is_stalled = true;
		call.target = TO_ANY;
		assert_int_equal(client_call_all(f.client, &call, 1, NULL), 0);
		assert_int_not_equal(call.node_id, id);
		call_fini(&call);
		(void)read_all();
		assert_false(meta_node(f.client, id)->is_stalled);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(listed_groups_take_one_request_for_each_broker),
		TEST(a_failing_broker_affects_only_its_own_groups),
		TEST(a_coordinator_that_has_moved_is_looked_up_again),
		TEST(a_group_is_found_although_its_type_has_changed),
		TEST(a_dead_group_does_not_exist),
		TEST(a_wanted_partition_without_a_commit_is_reported),
		TEST(failing_fast_waits_for_a_coordinator_that_is_only_slow),
		TEST(failing_fast_gives_up_on_a_broker_that_freezes_after_connecting),
		TEST(a_stalled_broker_is_not_chosen_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
