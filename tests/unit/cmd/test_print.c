/* Scripts cut these lines at their TABs and columns: a changed blank breaks them. */
#include "unit/support.h"

#include "unit/lib/output/capture.h"

#include "cmd/groups/groups_print.h"
#include "cmd/topics/topics_print.h"

#include <stdio.h>

static int setup(void **state)
{
	(void)state;
	capture_start();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	capture_stop();
	return 0;
}

static const int32_t ids[] = {1, 2, 3};

static void test_describe_topic(void **state)
{
	const struct config_view configs[] = {{STR_LIT("cleanup.policy"), STR_LIT("compact")},
					      {STR_LIT("segment.bytes"), STR_LIT("1000")}};
	const struct partition_view partitions[] = {
		{.index = 0, .leader = 1, .replicas = {ids, 3, false}, .isr = {ids, 3, false}},
		{.index = 1, .leader = -1, .replicas = {ids, 3, false}, .isr = {ids, 1, false},
		 .adding = {ids + 2, 1, false}, .removing = {ids, 1, false}, .is_reassigned = true,
		 .elr.is_unknown = true, .last_known_elr.is_unknown = true},
	};
	struct topic_view t = {.name = STR_LIT("foo"), .partitions = partitions,
			       .partition_count = 2, .configs = configs, .config_count = 2,
			       .min_insync_replicas = 2};
	struct topics_report report = {.has_first_factor = true, .live_brokers = ids,
				       .live_broker_count = 3};

	(void)state;
	topics_print_description(&t, &report);
	assert_printed("Topic: foo\tPartitionCount: 2\tReplicationFactor: 3\tConfigs: "
		       "cleanup.policy=compact,segment.bytes=1000\n"
		       "\tTopic: foo\tPartition: 0\tLeader: 1\tReplicas: 1,2,3\tIsr: 1,2,3\tElr: "
		       "\tLastKnownElr: \n"
		       "\tTopic: foo\tPartition: 1\tLeader: none\tReplicas: 1,2,3\tIsr: 1\tAdding "
		       "Replicas: 3\tRemoving Replicas: 1\tElr: N/A\tLastKnownElr: N/A\n");
	report.unavailable = true;
	topics_print_description(&t, &report);
	assert_printed("\tTopic: foo\tPartition: 1\tLeader: none\tReplicas: 1,2,3\tIsr: 1\tAdding "
		       "Replicas: 3\tRemoving Replicas: 1\tElr: N/A\tLastKnownElr: N/A\n");
	report.unavailable = false;
	report.at_min_isr = true;
	topics_print_description(&t, &report);
	assert_printed("");
	report.at_min_isr = false;
	report.overrides_only = true;
	topics_print_description(&t, &report);
	assert_printed("Topic: foo\tPartitionCount: 2\tReplicationFactor: 3\tConfigs: "
		       "cleanup.policy=compact,segment.bytes=1000\n");
	assert_true(topics_report_selects(&report, &t));
	t.config_count = 0;
	assert_false(topics_report_selects(&report, &t));
}

static void test_under_replicated(void **state)
{
	/* While replicas are added, only those meant to stay count. */
	const struct partition_view partition = {
		.leader = 1, .replicas = {ids, 3, false}, .isr = {ids, 2, false},
		.adding = {ids + 2, 1, false}, .is_reassigned = true};
	struct topic_view t = {.name = STR_LIT("t"), .partitions = &partition,
			       .partition_count = 1, .min_insync_replicas = 3};
	struct topics_report report = {.under_replicated = true, .live_brokers = ids,
				       .live_broker_count = 3};

	(void)state;
	topics_print_description(&t, &report);
	assert_printed("");
	report.under_replicated = false;
	report.under_min_isr = true;
	topics_print_description(&t, &report);
	assert_printed("\tTopic: t\tPartition: 0\tLeader: 1\tReplicas: 1,2,3\tIsr: 1,2\tAdding "
		       "Replicas: 3\tRemoving Replicas: \tElr: \tLastKnownElr: \n");
}

static void test_group_offsets(void **state)
{
	const struct topic_partition assignment[] = {{STR_LIT("foo"), 0}};
	const struct group_member member = {
		.id = STR_LIT("console-consumer-1234"), .client_id = STR_LIT("console-consumer"),
		.host = STR_LIT("/127.0.0.1"), .assignment = assignment, .assignment_count = 1,
		.current_epoch = -1, .target_epoch = -1, .is_classic = true};
	const struct group_partition rows[] = {
		{STR_LIT("foo"), 0, 5, .end = 7, .lag = 2, .leader_epoch = -1, .owner = &member},
		{STR_LIT("foo"), 1, OFFSET_UNKNOWN, .end = 9, .lag = OFFSET_UNKNOWN,
		 .leader_epoch = 4},
	};
	struct group_view g = {.id = STR_LIT("g1"), .state = STR_LIT("Stable"), .partitions = rows,
			       .partition_count = 2, .members = &member, .member_count = 1,
			       .strategy = STR_LIT("range"), .coordinator_host = STR_LIT("h"),
			       .coordinator_port = 9092, .coordinator_id = 1, .epoch = -1,
			       .assignment_epoch = -1};
	struct arena a;

	(void)state;
	arena_init(&a);
	groups_print_offsets(&a, &g, false);
	assert_printed(
		"\nGROUP           TOPIC           PARTITION  CURRENT-OFFSET  LOG-END-OFFSET  "
		"LAG             CONSUMER-ID           HOST            CLIENT-ID"
		"\ng1              foo             0          5               7               "
		"2               console-consumer-1234 /127.0.0.1      console-consumer"
		"\ng1              foo             1          -               9               "
		"-               -                     -               -\n");
	groups_print_members(&a, &g, false);
	assert_printed("\nGROUP           CONSUMER-ID           HOST            CLIENT-ID        "
		       "#PARTITIONS     \n"
		       "g1              console-consumer-1234 /127.0.0.1      console-consumer "
		       "1               \n");
	groups_print_members(&a, &g, true);
	assert_printed("\nGROUP           CONSUMER-ID           HOST            CLIENT-ID        "
		       "#PARTITIONS     CURRENT-EPOCH   CURRENT-ASSIGNMENT   TARGET-EPOCH    "
		       "TARGET-ASSIGNMENT   \n"
		       "g1              console-consumer-1234 /127.0.0.1      console-consumer "
		       "1               -               foo:0                -               "
		       "-                   \n");
	groups_print_state(&a, &g, false);
	assert_printed("\nGROUP           COORDINATOR (ID)          ASSIGNMENT-STRATEGY  STATE"
		       "                #MEMBERS"
		       "\ng1              h:9092  (1)               range                Stable"
		       "               1\n");
	arena_fini(&a);
}

static void test_share_group(void **state)
{
	const struct topic_partition assignment[] = {{STR_LIT("foo"), 0}, {STR_LIT("foo"), 1}};
	const struct group_member member = {.id = STR_LIT("m"),
					    .client_id = STR_LIT("c"),
					    .host = STR_LIT("/127.0.0.1"),
					    .assignment = assignment,
					    .assignment_count = 2,
					    .current_epoch = 3};
	const struct group_partition rows[] = {
		{STR_LIT("foo"), 0, 5, .end = 7, .lag = 1, .leader_epoch = 4},
		{STR_LIT("foo"), 1, OFFSET_UNKNOWN, .end = 9, .lag = OFFSET_UNKNOWN,
		 .leader_epoch = -1},
	};
	struct group_view g = {.id = STR_LIT("g1"),
			       .type = GROUP_SHARE,
			       .state = STR_LIT("Stable"),
			       .partitions = rows,
			       .partition_count = 2,
			       .members = &member,
			       .member_count = 1,
			       .coordinator_host = STR_LIT("h"),
			       .coordinator_port = 9092,
			       .coordinator_id = 1,
			       .epoch = 3,
			       .assignment_epoch = 2};
	struct arena a;

	(void)state;
	arena_init(&a);
	share_print_offsets(&a, &g, true);
	assert_printed(
		"\nGROUP           TOPIC           PARTITION  LEADER-EPOCH  START-OFFSET  LAG"
		"\ng1              foo             0          4             5             1"
		"\ng1              foo             1          -             -             -\n");
	share_print_members(&a, &g, true);
	assert_printed("\nGROUP           CONSUMER-ID     HOST            CLIENT-ID       "
		       "#PARTITIONS  MEMBER-EPOCH  ASSIGNMENT"
		       "\ng1              m               /127.0.0.1      c               "
		       "2            3             foo:0,1\n");
	share_print_state(&a, &g, true);
	assert_printed("\nGROUP           COORDINATOR (ID)          STATE           GROUP-EPOCH  "
		       "ASSIGNMENT-EPOCH  #MEMBERS"
		       "\ng1              h:9092  (1)               Stable          3            "
		       "2                 1\n");
	g.partition_count = 0;
	share_print_offsets(&a, &g, false);
	assert_printed("\nShare group 'g1' has no offset information.\n");
	arena_fini(&a);
}

static void test_streams_group(void **state)
{
	int32_t both[] = {0, 1};
	const struct group_task tasks[] = {{"ACTIVE", STR_LIT("0"), both, 2},
					   {"ACTIVE", STR_LIT("1"), both, 1},
					   {"STANDBY", STR_LIT("1"), both + 1, 1}};
	const struct group_member member = {.id = STR_LIT("m"),
					    .client_id = STR_LIT("c"),
					    .process_id = STR_LIT("p"),
					    .current_epoch = 3,
					    .tasks = tasks,
					    .task_count = 3,
					    .target_tasks = tasks,
					    .target_task_count = 1};
	const struct group_partition rows[] = {
		{STR_LIT("foo"), 0, 5, .end = 7, .lag = 2, .leader_epoch = -1, .owner = &member}};
	const struct reset_row reset[] = {
		{STR_LIT("g1"), STR_LIT("foo"), 0, 3, .old_offset = OFFSET_NONE}};
	struct group_view g = {.id = STR_LIT("g1"),
			       .type = GROUP_STREAMS,
			       .state = STR_LIT("Stable"),
			       .strategy = STR_LIT("sticky"),
			       .partitions = rows,
			       .partition_count = 1,
			       .members = &member,
			       .member_count = 1,
			       .coordinator_host = STR_LIT("h"),
			       .coordinator_port = 9092,
			       .coordinator_id = 1,
			       .epoch = 3,
			       .assignment_epoch = 2};
	struct arena a;

	(void)state;
	arena_init(&a);
	streams_print_offsets(&a, &g, false);
	assert_printed("GROUP           TOPIC           PARTITION  OFFSET-LAG\n"
		       "g1              foo             0          2\n");
	streams_print_offsets(&a, &g, true);
	assert_printed("GROUP           TOPIC           PARTITION  CURRENT-OFFSET  LEADER-EPOCH    "
		       "LOG-END-OFFSET  OFFSET-LAG     \n"
		       "g1              foo             0          5               -               "
		       "7               2              \n");
	streams_print_members(&a, &g, false);
	assert_printed(
		"GROUP           MEMBER          PROCESS         CLIENT-ID       ASSIGNMENTS\n"
		"g1              m               p               c               "
		"ACTIVE: 0:[0,1]; 1:[0]; STANDBY: 1:[1]; \n");
	streams_print_members(&a, &g, true);
	assert_printed(
		"GROUP           TARGET-ASSIGNMENT-EPOCH   TOPOLOGY-EPOCH MEMBER          "
		"MEMBER-PROTOCOL MEMBER-EPOCH    PROCESS         CLIENT-ID       ASSIGNMENTS\n"
		"g1              2                         0              m               "
		"streams         3               p               c               "
		"ACTIVE: 0:[0,1]; 1:[0]; STANDBY: 1:[1]; TARGET-ACTIVE: 0:[0,1]; \n");
	streams_print_state(&a, &g, false);
	assert_printed("GROUP           COORDINATOR (ID)          ASSIGNOR        "
		       "STATE                     #MEMBERS\n"
		       "g1              h:9092 (1)                sticky          "
		       "Stable                    1\n");
	streams_print_reset(&a, reset, 1);
	assert_printed("\nGROUP                          TOPIC                          PARTITION  "
		       "NEW-OFFSET     "
		       "\ng1                             foo                            0          "
		       "3              \n");
	arena_fini(&a);
}

static void test_group_status(void **state)
{
	struct group_view g = {.id = STR_LIT("g1"), .state = STR_LIT("Stable")};

	(void)state;
	g.type = GROUP_CLASSIC;
	assert_true(groups_print_status(&g));
	g.state = STR_LIT("Empty");
	assert_true(groups_print_status(&g));
	assert_said("\nConsumer group 'g1' has no active members.\n");
	g.state = STR_LIT("PreparingRebalance");
	assert_true(groups_print_status(&g));
	assert_said("\nWarning: Consumer group 'g1' is rebalancing.\n");
	g.state = STR_LIT("Dead");
	assert_false(groups_print_status(&g));
	assert_printed("\nError: Consumer group 'g1' does not exist.\n");
}

static void test_group_list(void **state)
{
	const struct group_view groups[] = {
		{.id = STR_LIT("g"), .type = GROUP_CLASSIC, .state = STR_LIT("Empty")}};
	struct arena a;

	(void)state;
	arena_init(&a);
	groups_print_list(&a, groups, 1, (struct groups_list_columns){0});
	assert_printed("g\n");
	groups_print_list(&a, groups, 1, (struct groups_list_columns){.type = true, .state = true});
	assert_printed("GROUP                     TYPE                 STATE               \n"
		       "g                         Classic              Empty               \n");
	arena_fini(&a);
}

static void test_reset(void **state)
{
	const struct reset_row rows[] = {
		{STR_LIT("g1"), STR_LIT("foo"), 0, 3, .old_offset = OFFSET_NONE}};
	struct arena a;

	(void)state;
	arena_init(&a);
	groups_print_reset(&a, rows, 1);
	assert_printed("\nGROUP           TOPIC           PARTITION  NEW-OFFSET"
		       "\ng1              foo             0          3\n");
	groups_print_csv(rows, 1, false);
	assert_printed("foo,0,3\n\n");
	groups_print_csv(rows, 1, true);
	assert_printed("g1,foo,0,3\n\n");
	arena_fini(&a);
}

static void test_assignment_text(void **state)
{
	const struct topic_partition items[] = {
		{STR_LIT("a"), 0}, {STR_LIT("a"), 1}, {STR_LIT("b"), 2}};
	struct arena a;

	(void)state;
	arena_init(&a);
	assert_string_equal(group_assignment_text(&a, items, 3), "a:0,1;b:2");
	assert_string_equal(group_assignment_text(&a, items, 0), "-");
	arena_fini(&a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_describe_topic),  cmocka_unit_test(test_under_replicated),
		cmocka_unit_test(test_group_offsets),   cmocka_unit_test(test_share_group),
		cmocka_unit_test(test_streams_group),   cmocka_unit_test(test_group_status),
		cmocka_unit_test(test_group_list),      cmocka_unit_test(test_reset),
		cmocka_unit_test(test_assignment_text),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
