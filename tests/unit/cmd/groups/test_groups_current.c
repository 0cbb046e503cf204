/* If this fails: a reset takes an offset that could not be read for no offset, and so moves the
 * group to the end of the partition or leaves the partition out. */
#include "unit/support.h"

#define admin_offsets fake_admin_offsets
#define admin_response fake_admin_response
#define client_call_all fake_client_call_all
#define groups_committed fake_groups_committed
/* NOLINTBEGIN(bugprone-suspicious-include) */
#include "cmd/groups/groups_reset.c"
#include "cmd/groups/groups_share.c"
/* NOLINTEND(bugprone-suspicious-include) */

/* The group is at offset 3 of t-0, the lookup fails for t-1, and all partitions end at 10. */

int fake_admin_offsets(struct client *c UNUSED, struct position *positions, size_t count UNUSED,
		       bool read_committed UNUSED, int64_t *timestamps UNUSED,
		       struct err *err UNUSED)
{
	positions->offset = 10;
	return 0;
}

int fake_client_call_all(struct client *c UNUSED, struct call *calls UNUSED, size_t count UNUSED,
			 struct err *err UNUSED)
{
	return 0;
}

int fake_admin_response(const struct call *call UNUSED, struct arena *arena UNUSED, void **out,
			struct err *err UNUSED)
{
	static struct describe_share_group_offsets_response_partition partitions[] = {
		{.start_offset = 3},
		{.partition_index = 1, .start_offset = -1, .error_code = KERR_NOT_COORDINATOR},
	};
	static struct describe_share_group_offsets_response_topic topic = {
		.topic_name = {"t", 1}, .partitions = partitions, .partitions_count = 2};
	static struct describe_share_group_offsets_response_group group = {.topics = &topic,
									   .topics_count = 1};
	static struct describe_share_group_offsets_response response = {.groups = &group,
									.groups_count = 1};

	*out = &response;
	return 0;
}

int fake_groups_committed(struct groups *g UNUSED, const struct group_view *group UNUSED,
			  struct position **out, size_t *count, struct err *err UNUSED)
{
	static struct position committed[] = {
		{.topic = {"t", 1}, .offset = 3},
		{.topic = {"t", 1}, .partition = 1, .offset = -1, .error = KERR_NOT_COORDINATOR},
	};

	*out = committed;
	*count = ARRAY_LEN(committed);
	return 0;
}

static void check_failed_lookup(enum group_type type)
{
	struct run run = {.name = "groups"};
	struct groups_args args = {0};
	struct groups g = {.run = &run, .args = &args, .arena = &run.arena};
	const struct group_view group = {.id = STR_LIT("g"), .type = type};
	struct position at = {.topic = STR_LIT("t")}, *all;
	struct err err = {0};
	size_t count;

	assert_int_equal(reset_current(&g, &group, &at, 1, &err), 0);
	assert_int_equal(at.offset, 3);
	at.partition = 1;
	assert_int_equal(reset_current(&g, &group, &at, 1, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_NOT_COORDINATOR);
	assert_int_equal(reset_all(&g, &group, &all, &count, &err), 0);
	assert_int_equal(count, 2);
	arena_fini(&run.arena);
}

static void a_failed_lookup_does_not_move_a_share_group(void **state)
{
	(void)state;
	check_failed_lookup(GROUP_SHARE);
}

static void a_failed_lookup_does_not_move_a_consumer_group(void **state)
{
	(void)state;
	check_failed_lookup(GROUP_CONSUMER);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_failed_lookup_does_not_move_a_share_group),
		cmocka_unit_test(a_failed_lookup_does_not_move_a_consumer_group),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
