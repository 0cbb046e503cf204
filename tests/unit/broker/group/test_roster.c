/* Requests that a consumer or share group refuses with the wrong error, or should not refuse. */
#include "world.h"

static struct world *world_with_topic(void)
{
	struct world *w = world_new();

	fake_shard.shard.image = image_empty();
	world_publish(w, &(struct topic_spec){"t", {{7}}, 1}, 1);
	return w;
}

static const struct consumer_group_heartbeat_response *join(struct world *w, const char *member_id,
							    bool is_share)
{
	struct answer *a = world_call(w, 1);
	struct consumer_group_heartbeat_request *r =
		WIRE_NEW(&w->arena, consumer_group_heartbeat_request);

	r->group_id = STR_LIT("g");
	r->member_id = str_of(member_id);
	r->rebalance_timeout_ms = is_share ? -1 : 10000;
	r->topic_partitions_count = is_share ? -1 : 0;
	r->subscribed_topic_names = arena_memdup(&w->arena, &STR_LIT("absent"), sizeof(struct str));
	r->subscribed_topic_names_count = 1;
	a->consumer.is_share = is_share;
	a->consumer.client_id = STR_LIT("client");
	a->consumer.client_host = STR_LIT("/127.0.0.1");
	a->consumer.request = r;
	a->consumer.response = WIRE_NEW(&w->arena, consumer_group_heartbeat_response);
	group_consumer_heartbeat(&w->gc->base, &a->call);
	assert_true(a->done);
	return a->consumer.response;
}

/* The group has more members than the maximum, which was lowered at a restart. */
static void a_full_group_reports_the_maximum(void **state UNUSED)
{
	const char *setting = "group.consumer.max.size=1";
	struct config_load_options load = {.overrides = &setting, .override_count = 1};
	struct world *w = world_with_topic();
	const struct consumer_group_heartbeat_response *refused;

	assert_int_equal(join(w, "a", false)->error_code, KERR_NONE);
	assert_int_equal(join(w, "b", false)->error_code, KERR_NONE);
	config_unref(w->config);
	assert_int_equal(config_load(&w->config, &load, NULL), 0);
	fake_shard.shard.config = w->config;
	world_crash(w);
	refused = join(w, "c", false);
	assert_int_equal(refused->error_code, KERR_GROUP_MAX_SIZE_REACHED);
	assert_true(str_is(refused->error_message,
			   "The consumer group has reached its maximum capacity of 1 members."));
	assert_int_equal(join(w, "b", false)->error_code, KERR_NONE);
	world_free(w);
}

static void a_share_group_has_no_committed_offsets(void **state UNUSED)
{
	struct world *w = world_with_topic();
	struct answer *a;

	assert_int_equal(join(w, "a", true)->error_code, KERR_NONE);
	a = world_ask_offset(w, "g", "t", 0);
	a->done = false;
	a->fetch.member_id = STR_LIT("somebody");
	a->fetch.member_epoch = 3;
	group_offset_fetch(&w->gc->base, &a->call);
	assert_true(a->done);
	assert_int_equal(a->fetch.response->error_code, KERR_NONE);
	assert_int_equal(a->fetch.items[0].out->committed_offset, -1);
	world_free(w);
}

static void ignore(struct coordinator_call *call UNUSED)
{
}

static void share_offsets_need_a_group_id(void **state UNUSED)
{
	struct world *w = world_with_topic();
	struct share_offset item = {.topic_id = {{7}}};
	struct share_offsets_call altering = {
		.call = {.arena = &w->arena, .done = ignore},
		.group_id = STR_LIT(""),
		.items = &item,
		.count = 1,
	};
	struct share_offsets_call deleting = altering;

	share_offsets_alter(&w->gc->base, &altering.call);
	assert_null(world_group(w, ""));
	assert_int_equal(altering.error, KERR_INVALID_GROUP_ID);
	share_offsets_delete(&w->gc->base, &deleting.call);
	assert_int_equal(deleting.error, KERR_INVALID_GROUP_ID);
	world_free(w);
}

static void each_epoch_has_its_trigger(void **state UNUSED)
{
	for (int is_share = 0; is_share <= 1; is_share++) {
		struct world *w = world_with_topic();

		assert_int_equal(join(w, "a", is_share)->error_code, KERR_NONE);
		assert_int_equal(join(w, "a", is_share)->error_code, KERR_NONE);
		world_crash(w);
		fake_shard_pass(60000);
		assert_string_equal(world_triggers(w), "2 member-joined, 3 session-timeout");
		world_free(w);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_full_group_reports_the_maximum),
		cmocka_unit_test(a_share_group_has_no_committed_offsets),
		cmocka_unit_test(share_offsets_need_a_group_id),
		cmocka_unit_test(each_epoch_has_its_trigger),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
