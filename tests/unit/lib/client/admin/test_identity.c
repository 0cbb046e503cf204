/* If this fails: one broker's groups pass for those of the whole cluster when every address leads
 * to it, or a healthy cluster or a gateway is rejected. */
#include "unit/support.h"

#include "client/admin/admin_group.h"
#include "unit/lib/client/mock.h"

#define MISROUTED "the address of broker 2 leads to broker 1"

static struct {
	struct mock mock;
	struct client_config *config;
	struct client *client;
	struct arena arena;
	const char *groups[3]; /* by broker id; NULL: it has none */
	int listing_count;
	bool denies_configs;
} f;

static void *respond_configs(int32_t node_id, struct arena *a,
			     const struct describe_configs_request *q)
{
	struct describe_configs_response *r = WIRE_NEW(a, describe_configs_response);

	r->results = WIRE_ARRAY(a, describe_configs_response_result, 1);
	r->results_count = 1;
	if (f.denies_configs) {
		r->results[0].error_code = KERR_CLUSTER_AUTHORIZATION_FAILED;
	} else if (!str_is(q->resources[0].resource_name, arena_printf(a, "%d", node_id))) {
		r->results[0].error_code = KERR_INVALID_REQUEST;
		r->results[0].error_message = str_of(arena_printf(
			a, "Unexpected broker id, expected %d or empty string", node_id));
	}
	return r;
}

/* No two responses give a group the same state. */
static void *respond(struct mock *m UNUSED, int32_t node_id, struct arena *a, const struct api *api,
		     const void *body, int error UNUSED)
{
	if (api->key == API_DESCRIBE_CONFIGS)
		return respond_configs(node_id, a, body);

	struct list_groups_response *r = WIRE_NEW(a, list_groups_response);

	assert_int_equal(api->key, API_LIST_GROUPS);
	if (!f.groups[node_id])
		return r;
	r->groups = WIRE_ARRAY(a, list_groups_response_listed_group, 1);
	r->groups_count = 1;
	r->groups[0].group_id = str_of(f.groups[node_id]);
	r->groups[0].group_state = str_of(arena_printf(a, "%d", f.listing_count++));
	return r;
}

static int setup(void **state UNUSED)
{
	memset(&f, 0, sizeof(f));
	mock_init(&f.mock, 2, 2);
	f.mock.other = respond;
	f.mock.parts[1].leader = 2;
	f.mock.lists_own_offsets_only = true;
	f.mock.versions_max[API_API_VERSIONS] = 4;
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

static struct group_listing list_groups(bool has_one_forward)
{
	const char *map =
		arena_printf(&f.arena, "kavka.address.map=*=127.0.0.1:%u", f.mock.nodes[0].port);
	struct group_listing all;
	struct err err = {0};

	f.client = mock_client(&f.mock, CLIENT_ADMIN, has_one_forward ? map : "", &f.config);
	assert_int_equal(admin_groups_list(f.client, false, &f.arena, &all, &err), 0);
	return all;
}

static void expect_misrouted(void)
{
	struct group_listing all = list_groups(true);

	assert_int_equal(all.failure_count, 1);
	assert_int_equal(all.failures[0].code, E_UNREACHABLE);
	assert_non_null(strstr(all.failures[0].text, MISROUTED));
}

static void a_broker_without_groups_does_not_pass_for_all(void **state UNUSED)
{
	f.groups[2] = "missed";
	expect_misrouted();
}

static void a_broker_whose_groups_are_changing_does_not_pass_for_all(void **state UNUSED)
{
	f.groups[1] = "rebalancing";
	expect_misrouted();
}

static void a_broker_that_leads_nothing_does_not_pass_for_all(void **state UNUSED)
{
	f.mock.parts[0].leader = 2;
	expect_misrouted();
}

static void nor_does_one_that_leads_everything(void **state UNUSED)
{
	f.mock.parts[1].leader = 1;
	expect_misrouted();
}

static void a_refused_partition_alone_accuses_nobody(void **state UNUSED)
{
	f.denies_configs = true;
	f.mock.scripts[API_LIST_OFFSETS] =
		(struct mock_script){MOCK_ERROR, KERR_NOT_LEADER_OR_FOLLOWER, .count = 1000};
	assert_int_equal(list_groups(false).failure_count, 0);
	assert_int_equal(f.mock.asked[API_DESCRIBE_CONFIGS], 2);
}

static void a_healthy_broker_may_lead_nothing(void **state UNUSED)
{
	f.mock.parts[0].leader = 2;
	assert_int_equal(list_groups(false).failure_count, 0);
	assert_int_equal(f.mock.asked[API_DESCRIBE_CONFIGS], 0);
}

static void different_lists_need_no_check(void **state UNUSED)
{
	f.groups[1] = "one";
	assert_int_equal(list_groups(false).failure_count, 0);
	assert_int_equal(f.mock.asked[API_LIST_OFFSETS], 0);
}

static void healthy_brokers_may_have_no_groups(void **state UNUSED)
{
	f.mock.other_part_count = 1;
	assert_int_equal(list_groups(false).failure_count, 0);
	assert_int_equal(f.mock.asked[API_LIST_OFFSETS], 2);
	assert_false(f.mock.has_described_other);
}

static void a_gateway_may_serve_all_brokers_at_one_address(void **state UNUSED)
{
	f.mock.lists_own_offsets_only = false;
	assert_int_equal(list_groups(true).failure_count, 0);
}

static void a_server_that_drops_the_check_is_still_listed(void **state UNUSED)
{
	f.mock.scripts[API_LIST_OFFSETS] = (struct mock_script){MOCK_CLOSE, .count = 1000};
	assert_int_equal(list_groups(false).failure_count, 0);
	assert_int_equal(f.mock.asked[API_LIST_OFFSETS], 2);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(a_broker_without_groups_does_not_pass_for_all),
		TEST(a_broker_whose_groups_are_changing_does_not_pass_for_all),
		TEST(a_broker_that_leads_nothing_does_not_pass_for_all),
		TEST(nor_does_one_that_leads_everything),
		TEST(a_refused_partition_alone_accuses_nobody),
		TEST(a_healthy_broker_may_lead_nothing),
		TEST(different_lists_need_no_check),
		TEST(healthy_brokers_may_have_no_groups),
		TEST(a_gateway_may_serve_all_brokers_at_one_address),
		TEST(a_server_that_drops_the_check_is_still_listed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
