/* If this fails: `groups --describe` omits a partition whose offset could not be read, or shows it
 * as one without an offset, and exits with 0; or it counts an unknown lag as 0. */
#include "unit/support.h"

#include "unit/lib/output/capture.h"

#include "unit/cmd/groups/failed_lookup.h"
/* NOLINTBEGIN(bugprone-suspicious-include) */
#include "cmd/groups/groups_describe.c"
#include "cmd/groups/groups_read.c"
/* NOLINTEND(bugprone-suspicious-include) */

static void check_failed_lookup(enum group_type type, unsigned member_count)
{
	const struct topic_partition assigned[] = {{STR_LIT("t"), 0}, {STR_LIT("t"), 1}};
	const struct group_member member = {.assignment = assigned, .assignment_count = 2};
	struct run run = {.name = "groups"};
	struct groups g = {.run = &run, .arena = &run.arena};
	struct group_view view = failed_lookup(g.arena, type);
	int code = EXIT_OK;

	view.members = &member;
	view.member_count = member_count;
	view_add_partitions(&g, &view);
	assert_int_equal(view.partition_count, 2);
	assert_int_equal(view.partitions[0].committed, 3);
	assert_int_equal(view.partitions[1].committed, OFFSET_UNKNOWN);
	assert_int_equal(describe_shown(&g, &view).partition_count, 2);
	g.policy.omits_unreadable_partitions = true;
	assert_int_equal(describe_shown(&g, &view).partition_count, 1);
	capture_start();
	describe_failures(&g, &view, &code);
	capture_stop();
	assert_int_equal(code, EXIT_PARTIAL);
	arena_fini(&run.arena);
}

static void a_failed_lookup_is_reported(void **state)
{
	(void)state;
	check_failed_lookup(GROUP_SHARE, 0);
	check_failed_lookup(GROUP_CONSUMER, 0);
	check_failed_lookup(GROUP_CONSUMER, 1);
}

static void check_failed_end(enum group_type type, int16_t error, bool fails)
{
	struct group_partition partition = {.topic = STR_LIT("t"), .committed = 3};
	struct group_view view = {
		.id = STR_LIT("g"), .type = type, .partitions = &partition, .partition_count = 1};
	struct run run = {.name = "groups"};
	struct groups_args args = {0};
	struct groups g = {.run = &run, .args = &args, .arena = &run.arena, .format = OUTPUT_JSON};
	struct err err = {0};
	int code = EXIT_OK;
	struct position end = {.topic = STR_LIT("t"), .error = error};
	const struct bounds ends = {&end, &end, 1};

	view_add_lags(&g, &view, &ends);
	capture_start();
	describe_failures(&g, &view, &code);
	assert_non_null(strstr(capture_text(&captured_errors), "log offsets of t-0"));
	capture_stop();
	assert_int_equal(code, fails ? EXIT_PARTIAL : EXIT_OK);
	assert_int_equal(describe_check_lags(&view, &err), fails ? E_KAFKA : 0);
	arena_fini(&run.arena);
}

static void a_missing_end_offset_is_reported_and_fails_where_apache_does(void **state)
{
	(void)state;
	check_failed_end(GROUP_CONSUMER, KERR_TOPIC_AUTHORIZATION_FAILED, true);
	check_failed_end(GROUP_CONSUMER, KERR_LEADER_NOT_AVAILABLE, false);
	check_failed_end(GROUP_STREAMS, KERR_LEADER_NOT_AVAILABLE, true);
	check_failed_end(GROUP_SHARE, KERR_TOPIC_AUTHORIZATION_FAILED, false);
}

/* Of a group in t-0, which has no lag, and in t-1, which has the offsets from `start` to 100. */
static struct lag_sum total_lag(enum group_type type, int64_t committed, int64_t start,
				int16_t log_error)
{
	const struct str t = STR_LIT("t");
	struct position offsets[] = {{.topic = t},
				     {.topic = t, .partition = 1, .offset = committed}};
	struct position starts[] = {{.topic = t}, {.topic = t, .partition = 1, .offset = start}};
	struct position ends[] = {{.topic = t},
				  {.topic = t, .partition = 1, .offset = 100, .error = log_error}};
	struct group_view view = {.type = type, .offsets = offsets, .offset_count = 2};

	return view_total_lag(&view, (struct inputs){offsets, 2},
			      &(struct bounds){starts, ends, 2});
}

static void a_total_with_an_unknown_part_is_unknown(void **state)
{
	(void)state;
	assert_int_equal(lag_sum_total(total_lag(GROUP_CONSUMER, 40, 0, 0)), 60);
	assert_true(total_lag(GROUP_CONSUMER, 40, 0, KERR_LEADER_NOT_AVAILABLE).has_unknown);
	assert_true(total_lag(GROUP_CONSUMER, 101, 0, 0).has_unknown);
	/* Without an offset. */
	assert_int_equal(lag_sum_total(total_lag(GROUP_CONSUMER, OFFSET_UNKNOWN, 10, 0)), 90);
	assert_int_equal(total_lag(GROUP_SHARE, OFFSET_UNKNOWN, 10, 0).uncommitted, 90);
	assert_int_equal(total_lag(GROUP_STREAMS, OFFSET_UNKNOWN, 10, 0).uncommitted, 0);
	assert_int_equal(lag_sum_total(total_lag(GROUP_CONSUMER, OFFSET_UNKNOWN, 100, 0)), 0);
	assert_int_equal(lag_sum_total(total_lag(GROUP_STREAMS, OFFSET_UNKNOWN, 10, 0)), 90);
}

static void removed_records_are_counted(void **state)
{
	(void)state;
	assert_int_equal(total_lag(GROUP_CONSUMER, 40, 40, 0).removed, 0);
	assert_int_equal(total_lag(GROUP_CONSUMER, 40, 41, 0).removed, 1);
	assert_int_equal(total_lag(GROUP_CONSUMER, 40, 41, 0).known, 60);
}

static void a_pattern_counts_by_its_assignment(void **state)
{
	const struct str named = STR_LIT("named");
	const struct topic_partition matched = {STR_LIT("matched"), 0};
	const struct group_member member = {
		.topics = &named, .topic_count = 1, .assignment = &matched, .assignment_count = 1};
	struct group_view view = {.type = GROUP_CONSUMER, .members = &member, .member_count = 1};
	struct arena arena;
	struct str *topics;

	(void)state;
	arena_init(&arena);
	assert_int_equal(group_view_input_topics(&view, &arena, &topics), 2);
	/* A classic member would have named the match. */
	view.type = GROUP_CLASSIC;
	assert_int_equal(group_view_input_topics(&view, &arena, &topics), 1);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_failed_lookup_is_reported),
		cmocka_unit_test(a_missing_end_offset_is_reported_and_fails_where_apache_does),
		cmocka_unit_test(a_total_with_an_unknown_part_is_unknown),
		cmocka_unit_test(removed_records_are_counted),
		cmocka_unit_test(a_pattern_counts_by_its_assignment),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
