/* Leader election and ISR changes: a mistake here means a lost replica or two leaders. */
#include "operations.h"
#include "metadata/directory.h"
#include "wire/election.h"

/* ---- ELR ------------------------------------------------------------------------------------- */

/* Replicas that leave an ISR below min.insync.replicas have all acknowledged records, and remain
 * eligible to lead. */
static void test_eligible_leader_replicas(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	heartbeat(2, true, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, 3);
	assert_list(p->isr, 1, 3);
	heartbeat(3, true, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, NO_LEADER);
	assert_list(p->isr, 0);
	assert_list(p->elr, 1, 3);
	assert_list(p->last_known_elr, 1, 3);
	/* 2 may be behind */
	heartbeat(2, false, false);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
	heartbeat(3, false, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, 3);
	assert_list(p->isr, 1, 3);
	assert_list(p->elr, 0);
	assert_int_equal(p->recovery, LEADER_RECOVERED);
}

static void test_unclean_election_on_request(void **state)
{
	struct elect_leaders_request *r = WIRE_NEW(&w.arena, elect_leaders_request);
	struct elect_leaders_response *response = WIRE_NEW(&w.arena, elect_leaders_response);
	int32_t index = 0;
	struct call call;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	heartbeat(2, true, false);
	heartbeat(3, true, false);
	heartbeat(2, false, false);
	r->election_type = 1;
	r->topic_partitions = WIRE_ARRAY(&w.arena, elect_leaders_request_topic_partitions, 1);
	r->topic_partitions_count = 1;
	r->topic_partitions[0].topic = STR_LIT("t");
	r->topic_partitions[0].partitions = &index;
	r->topic_partitions[0].partitions_count = 1;
	call_run(&w, &call, API_ELECT_LEADERS, 2, r, response);
	assert_int_equal(response->replica_election_results[0].partition_result[0].error_code, 0);
	assert_int_equal(partition("t", 0)->leader, 2);
	assert_list(partition("t", 0)->isr, 1, 2);
	assert_list(partition("t", 0)->elr, 0);
	assert_int_equal(partition("t", 0)->recovery, LEADER_RECOVERING);
	call_run(&w, &call, API_ELECT_LEADERS, 2, r, response);
	assert_int_equal(response->replica_election_results[0].partition_result[0].error_code,
			 KERR_ELECTION_NOT_NEEDED);
}

/* ---- Election by the log --------------------------------------------------------------------- */

/* A heartbeat with the log end of t-0, as of `age` partition epochs ago. */
static void report_committed(int32_t id, int32_t age, int32_t last_epoch, int64_t end_offset,
			     int64_t high_watermark)
{
	struct broker_heartbeat_request *r = WIRE_NEW(&w.arena, broker_heartbeat_request);
	struct broker_heartbeat_request_log_end end = {
		.topic_id = image_topic_by_name(w.image, STR_LIT("t"))->id,
		.partition_epoch = partition("t", 0)->partition_epoch - age,
		.last_epoch = last_epoch,
		.end_offset = end_offset,
		.high_watermark = high_watermark,
	};
	struct call call;

	r->broker_id = id;
	r->broker_epoch = epochs[id];
	r->current_metadata_offset = image_offset(w.image);
	r->reports_log_ends = true;
	r->log_ends = &end;
	r->log_ends_count = 1;
	call_run(&w, &call, API_BROKER_HEARTBEAT, 1, r,
		 WIRE_NEW(&w.arena, broker_heartbeat_response));
	world_run_for(&w, 1);
}

static void report(int32_t id, int32_t age, int32_t last_epoch, int64_t end_offset)
{
	report_committed(id, age, last_epoch, end_offset, 0);
}

/* Brokers 2 and 3 are live and out of sync, with outdated reports, when the leader 4 is fenced. */
static void lose_leader(const char *allows_unclean)
{
	three_brokers();
	assert_int_equal(add_broker(4, "d"), 0);
	heartbeat(4, false, false);
	assert_int_equal(create_manual("t", (int32_t[]){4, 2, 3}, 3), 0);
	alter(2, "t", "unclean.leader.election.enable", 0, allows_unclean);
	for (int32_t id = 2; id <= 3; id++) {
		heartbeat(id, true, false);
		report(id, 1, 0, 0);
	}
	heartbeat(4, true, false);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
}

static void test_unclean_election_prefers_the_later_epoch(void **state UNUSED)
{
	lose_leader("true");
	report(2, 0, 1, 100);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
	report(3, 0, 2, 50);
	assert_int_equal(partition("t", 0)->leader, 3);
}

static void test_emptied_log_beats_a_stale_one(void **state UNUSED)
{
	lose_leader("true");
	report(2, 0, 1, 10);
	report_committed(3, 0, -1, 100, 100);
	assert_int_equal(partition("t", 0)->leader, 3);
}

/* Pair by pair, 4 beats 3 and 2 beats 4 by their offsets, and 3 beats 2 by its epoch. */
static void test_emptied_log_loses_to_a_longer_one(void **state UNUSED)
{
	lose_leader("true");
	heartbeat(4, true, true);
	incarnation++;
	assert_int_equal(add_broker(4, "d"), 0);
	report_committed(4, 0, -1, 100, 100);
	report_committed(2, 0, 1, 101, 100);
	report(3, 0, 2, 50);
	assert_int_equal(partition("t", 0)->leader, 2);
}

static void test_emptied_last_leader_ignores_a_diverged_tail(void **state UNUSED)
{
	lose_leader("false");
	heartbeat(4, true, true);
	incarnation++;
	assert_int_equal(add_broker(4, "d"), 0);
	report_committed(2, 0, 1, 200, 10);
	report_committed(3, 0, 2, 50, 50);
	report_committed(4, 0, -1, 100, 100);
	assert_int_equal(partition("t", 0)->leader, 4);
}

static void test_unclean_election_without_the_extension(void **state UNUSED)
{
	lose_leader("true");
	report(3, 0, 1, 100);
	heartbeat(2, false, false);
	world_run_for(&w, 1);
	assert_int_equal(partition("t", 0)->leader, 2);
}

static void test_unclean_election_waits_for_one_session(void **state UNUSED)
{
	lose_leader("true");
	for (int i = 0; i < 2; i++) {
		assert_int_equal(partition("t", 0)->leader, NO_LEADER);
		report(2, 0, 1, 10);
		report(3, 1, 1, 100);
		world_run_for(&w, 5000);
	}
	assert_int_equal(partition("t", 0)->leader, 2);
}

static void test_requested_election_waits_for_reports(void **state UNUSED)
{
	struct elect_leaders_request r = {.election_type = ELECTION_UNCLEAN | ELECTION_DRY_RUN,
					  .topic_partitions_count = -1};
	struct elect_leaders_response *response = WIRE_NEW(&w.arena, elect_leaders_response);
	struct call call;

	lose_leader("false");
	call_begin(&w, &call, API_ELECT_LEADERS, 2, &r, response);
	report(2, 0, 1, 10);
	assert_false(call.done);
	report(3, 0, 1, 100);
	assert_true(call.done);
	assert_int_equal(response->replica_election_results->partition_result->leader_id, 3);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
	r.election_type = ELECTION_UNCLEAN;
	call_run(&w, &call, API_ELECT_LEADERS, 2, &r, response);
	assert_int_equal(partition("t", 0)->leader, 3);
}

/* 2 has a diverged tail; 3 continues the log of 4. */
static void test_last_leader_yields_only_to_a_continuation(void **state UNUSED)
{
	lose_leader("false");
	heartbeat(4, true, true);
	incarnation++;
	assert_int_equal(add_broker(4, "d"), 0);
	report(2, 0, 2, 200);
	report(3, 0, 1, 100);
	report(4, 0, 1, 90);
	assert_int_equal(partition("t", 0)->leader, 3);
}

/* 4 leads in epoch 2, and returns from a crash. */
static void last_leader_returns_in_epoch_3(void)
{
	lose_leader("false");
	heartbeat(4, false, false);
	heartbeat(4, true, false);
	heartbeat(4, true, true);
	incarnation++;
	assert_int_equal(add_broker(4, "d"), 0);
	assert_int_equal(partition("t", 0)->leader_epoch, 3);
}

static void test_last_leader_does_not_yield_to_an_older_epoch(void **state UNUSED)
{
	last_leader_returns_in_epoch_3();
	report_committed(2, 0, 1, 56, 30);
	report_committed(3, 0, 0, 30, 30);
	report_committed(4, 0, 0, 40, 40);
	assert_int_equal(partition("t", 0)->leader, 4);
}

static void test_emptied_last_leader_does_not_yield_to_a_shorter_log(void **state UNUSED)
{
	last_leader_returns_in_epoch_3();
	report_committed(2, 0, 2, 56, 56);
	report_committed(3, 0, 0, 30, 30);
	report_committed(4, 0, -1, 60, 60);
	assert_int_equal(partition("t", 0)->leader, 4);
}

/* 4 has lost all that it wrote in epoch 2; 2 has it, but has lost its high watermark. */
static void test_last_leader_yields_to_its_own_epoch(void **state UNUSED)
{
	last_leader_returns_in_epoch_3();
	report_committed(2, 0, 2, 56, 0);
	report_committed(3, 0, 0, 55, 55);
	report_committed(4, 0, 0, 40, 40);
	assert_int_equal(partition("t", 0)->leader, 2);
}

/* 3 has committed more than 4 has; 2 continues the log of 3, but has lost its high watermark. */
static void test_successor_of_last_leader_yields_too(void **state UNUSED)
{
	lose_leader("false");
	heartbeat(4, true, true);
	incarnation++;
	assert_int_equal(add_broker(4, "d"), 0);
	report_committed(2, 0, 2, 58, 0);
	report_committed(3, 0, 2, 52, 52);
	report_committed(4, 0, 0, 40, 40);
	assert_int_equal(partition("t", 0)->leader, 2);
}

static void test_closed_log_of_last_leader_is_not_empty(void **state UNUSED)
{
	lose_leader("false");
	heartbeat(4, true, true);
	incarnation++;
	assert_int_equal(add_broker(4, "d"), 0);
	report(2, 0, -1, 0);
	report(3, 0, 1, 100);
	report(4, 0, -1, -1);
	assert_int_equal(partition("t", 0)->leader, 4);
}

/* All brokers are down when the last leader returns from a crash with 50 records. */
static void last_leader_returns_alone(int64_t high_watermark)
{
	lose_leader("false");
	world_run_for(&w, 10000);
	incarnation++;
	assert_int_equal(add_broker(4, "d"), 0);
	report_committed(4, 0, 1, 50, high_watermark);
}

static void test_intact_last_leader_does_not_wait(void **state UNUSED)
{
	last_leader_returns_alone(50);
	assert_int_equal(partition("t", 0)->leader, 4);
}

static void test_short_last_leader_waits_for_the_others(void **state UNUSED)
{
	last_leader_returns_alone(100);
	report(2, 0, 1, 100);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
	report(3, 0, 1, 110);
	assert_int_equal(partition("t", 0)->leader, 3);
}

static void test_short_last_leader_waits_for_three_sessions(void **state UNUSED)
{
	last_leader_returns_alone(100);
	for (int i = 0; i < 6; i++) {
		assert_int_equal(partition("t", 0)->leader, NO_LEADER);
		report_committed(4, 0, 1, 50, 100);
		world_run_for(&w, 5000);
	}
	assert_int_equal(partition("t", 0)->leader, 4);
}

static void test_requested_election_ends_the_wait(void **state UNUSED)
{
	struct elect_leaders_request r = {.election_type = ELECTION_UNCLEAN,
					  .topic_partitions_count = -1};
	struct call call;

	last_leader_returns_alone(100);
	call_run(&w, &call, API_ELECT_LEADERS, 2, &r, WIRE_NEW(&w.arena, elect_leaders_response));
	assert_int_equal(partition("t", 0)->leader, 4);
}

static void disable_elr(void)
{
	assert_int_equal(set_feature("eligible.leader.replicas.version", 0, 2), 0);
}

static void test_without_elr_intact_last_leader_is_elected_cleanly(void **state UNUSED)
{
	disable_elr();
	last_leader_returns_alone(50);
	assert_int_equal(partition("t", 0)->leader, 4);
	assert_int_equal(partition("t", 0)->recovery, LEADER_RECOVERED);
}

static void test_without_elr_short_last_leader_waits(void **state)
{
	disable_elr();
	test_short_last_leader_waits_for_the_others(state);
	assert_list(partition("t", 0)->isr, 1, 3);
}

static void test_without_elr_the_wait_is_bounded(void **state)
{
	disable_elr();
	test_short_last_leader_waits_for_three_sessions(state);
}

static void test_without_elr_a_requested_election_ends_the_wait(void **state)
{
	disable_elr();
	test_requested_election_ends_the_wait(state);
}

static void test_without_elr_the_report_is_awaited(void **state UNUSED)
{
	disable_elr();
	lose_leader("false");
	report(3, 0, 1, 100);
	report(4, 1, 1, 50);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
	report(4, 0, 1, 50);
	assert_int_equal(partition("t", 0)->leader, 4);
}

static void test_a_sole_replica_never_waits(void **state UNUSED)
{
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2}, 1), 0);
	heartbeat(2, true, true);
	incarnation++;
	assert_int_equal(add_broker(2, "b"), 0);
	report(2, 1, 0, 50); /* outdated, so the log end is unknown */
	assert_int_equal(partition("t", 0)->leader, 2);
}

static void test_without_elr_a_sole_replica_never_waits(void **state UNUSED)
{
	disable_elr();
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2}, 1), 0);
	heartbeat(2, true, false);
	report(2, 1, 1, 50);
	assert_int_equal(partition("t", 0)->leader, 2);
}

/* ---- AlterPartition -------------------------------------------------------------------------- */

static int16_t alter_isr(int32_t leader, int32_t epoch_off, const int32_t *isr, int32_t count)
{
	const struct image_topic *t = image_topic_by_name(w.image, STR_LIT("t"));
	struct alter_partition_request *r = WIRE_NEW(&w.arena, alter_partition_request);
	struct alter_partition_response *response = WIRE_NEW(&w.arena, alter_partition_response);
	struct call call;

	r->broker_id = leader;
	r->broker_epoch = leader == 1 ? control_broker_epoch(w.control) : epochs[leader];
	r->topics = WIRE_ARRAY(&w.arena, alter_partition_request_topic_data, 1);
	r->topics_count = 1;
	r->topics[0].topic_id = t->id;
	r->topics[0].partitions = WIRE_ARRAY(&w.arena, alter_partition_request_partition_data, 1);
	r->topics[0].partitions_count = 1;
	r->topics[0].partitions[0].leader_epoch = t->partitions[0].leader_epoch;
	r->topics[0].partitions[0].partition_epoch = t->partitions[0].partition_epoch + epoch_off;
	r->topics[0].partitions[0].new_isr_with_epochs =
		WIRE_ARRAY(&w.arena, alter_partition_request_broker_state, count);
	r->topics[0].partitions[0].new_isr_with_epochs_count = count;
	for (int32_t i = 0; i < count; i++)
		r->topics[0].partitions[0].new_isr_with_epochs[i].broker_id = isr[i];
	call_run(&w, &call, API_ALTER_PARTITION, 3, r, response);
	return response->topics_count ? response->topics[0].partitions[0].error_code
				      : response->error_code;
}

static void test_alter_partition(void **state)
{
	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3, 1}, 3), 0);
	assert_int_equal(alter_isr(2, 0, (int32_t[]){2, 1}, 2), 0);
	assert_list(partition("t", 0)->isr, 2, 2, 1);
	assert_int_equal(partition("t", 0)->partition_epoch, 1);
	assert_int_equal(partition("t", 0)->leader_epoch, 0);
	assert_int_equal(alter_isr(2, -1, (int32_t[]){2, 1}, 2), KERR_INVALID_UPDATE_VERSION);
	assert_int_equal(alter_isr(2, 1, (int32_t[]){2, 1}, 2), KERR_NOT_CONTROLLER);
	assert_int_equal(alter_isr(3, 0, (int32_t[]){3, 1}, 2), KERR_INVALID_REQUEST);
	assert_int_equal(alter_isr(2, 0, (int32_t[]){1}, 1), KERR_INVALID_REQUEST);
	assert_int_equal(alter_isr(2, 0, (int32_t[]){2, 2}, 2), KERR_INVALID_REQUEST);
	heartbeat(3, true, false);
	assert_int_equal(alter_isr(2, 0, (int32_t[]){2, 3, 1}, 3), KERR_INELIGIBLE_REPLICA);
}

static int16_t reassign(const int32_t *ids, int32_t count)
{
	struct alter_partition_reassignments_request *r =
		WIRE_NEW(&w.arena, alter_partition_reassignments_request);
	struct alter_partition_reassignments_response *response =
		WIRE_NEW(&w.arena, alter_partition_reassignments_response);
	struct call call;

	r->topics =
		WIRE_ARRAY(&w.arena, alter_partition_reassignments_request_reassignable_topic, 1);
	r->topics_count = 1;
	r->topics[0].name = STR_LIT("t");
	r->topics[0].partitions = WIRE_ARRAY(
		&w.arena, alter_partition_reassignments_request_reassignable_partition, 1);
	r->topics[0].partitions_count = 1;
	r->topics[0].partitions[0].replicas = (int32_t *)(uintptr_t)ids;
	r->topics[0].partitions[0].replicas_count = count;
	call_run(&w, &call, API_ALTER_PARTITION_REASSIGNMENTS, 1, r, response);
	return response->responses[0].partitions[0].error_code;
}

static void test_reassignment(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){1, 2}, 2), 0);
	assert_int_equal(reassign((int32_t[]){3, 2}, 2), 0);
	p = partition("t", 0);
	assert_list(p->replicas, 3, 3, 2, 1);
	assert_list(p->adding, 1, 3);
	assert_list(p->removing, 1, 1);
	assert_int_equal(p->leader, 1);
	/* the new replica has caught up: the old one is removed, and loses leadership */
	assert_int_equal(alter_isr(1, 0, (int32_t[]){1, 2, 3}, 3), KERR_NEW_LEADER_ELECTED);
	p = partition("t", 0);
	assert_list(p->replicas, 2, 3, 2);
	assert_list(p->adding, 0);
	assert_list(p->removing, 0);
	assert_int_equal(p->leader, 3);
	assert_true(uuid_eq(p->directories[0], image_broker(w.image, 3)->log_dirs[0]));
	assert_int_equal(reassign(NULL, -1), KERR_NO_REASSIGNMENT_IN_PROGRESS);
	assert_int_equal(reassign((int32_t[]){1, 2}, 2), 0);
	assert_int_equal(reassign(NULL, -1), 0);
	assert_list(partition("t", 0)->replicas, 2, 2, 3);
	assert_list(partition("t", 0)->adding, 0);
	assert_int_equal(reassign((int32_t[]){7}, 1), KERR_INVALID_REPLICA_ASSIGNMENT);
}

static void assign_dir(int32_t broker_id, struct uuid dir)
{
	struct assign_replicas_to_dirs_request_partition_data index = {0};
	struct assign_replicas_to_dirs_request_topic_data topic = {
		.topic_id = image_topic_by_name(w.image, STR_LIT("t"))->id,
		.partitions = &index,
		.partitions_count = 1,
	};
	struct assign_replicas_to_dirs_request_directory_data directory = {
		.id = dir, .topics = &topic, .topics_count = 1};
	struct assign_replicas_to_dirs_request request = {
		.broker_id = broker_id,
		.broker_epoch = epochs[broker_id],
		.directories = &directory,
		.directories_count = 1,
	};
	struct call call;

	call_run(&w, &call, API_ASSIGN_REPLICAS_TO_DIRS, 0, &request,
		 WIRE_NEW(&w.arena, assign_replicas_to_dirs_response));
}

static void test_damaged_replicas_hand_over_but_stay_in_the_isr(void **state)
{
	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	assign_dir(2, DIRECTORY_DAMAGED);
	assert_int_equal(partition("t", 0)->leader, 3);
	assign_dir(3, DIRECTORY_DAMAGED);
	assert_int_equal(partition("t", 0)->leader, 3);
	assert_list(partition("t", 0)->isr, 2, 2, 3);
	assign_dir(3, DIRECTORY_LOST);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
}

/* Completing it would delete the only intact copy. */
static void test_reassignment_waits_for_a_damaged_replica(void **state)
{
	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	assign_dir(3, DIRECTORY_DAMAGED);
	assert_int_equal(reassign((int32_t[]){3}, 1), 0);
	assert_list(partition("t", 0)->removing, 1, 2);
	assign_dir(3, image_broker(w.image, 3)->log_dirs[0]);
	assert_list(partition("t", 0)->replicas, 1, 3);
	assert_int_equal(partition("t", 0)->leader, 3);
}

/* A cordoned broker gets no new replicas, not even from a reassignment. */
static void test_reassignment_to_cordoned_dirs(void **state)
{
	struct broker_heartbeat_request *r = WIRE_NEW(&w.arena, broker_heartbeat_request);
	struct call call;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){1, 2}, 2), 0);
	r->broker_id = 3;
	r->broker_epoch = epochs[3];
	r->current_metadata_offset = image_offset(w.image);
	r->cordoned_log_dirs = (struct uuid *)(uintptr_t)image_broker(w.image, 3)->log_dirs;
	r->cordoned_log_dirs_count = 1;
	call_run(&w, &call, API_BROKER_HEARTBEAT, 2, r,
		 WIRE_NEW(&w.arena, broker_heartbeat_response));
	assert_int_equal(image_broker(w.image, 3)->cordoned_log_dir_count, 1);
	assert_int_equal(reassign((int32_t[]){1, 3}, 2), KERR_INVALID_REPLICA_ASSIGNMENT);
	assert_int_equal(create_manual("u", (int32_t[]){1, 3}, 2), KERR_INVALID_REPLICA_ASSIGNMENT);
	assert_int_equal(reassign((int32_t[]){2, 1}, 2), 0);
}

/* A reassignment replaces an ongoing one. The only in-sync replica is in neither the original nor
 * the final list, and must stay until the new replica has caught up. */
static void test_reassignment_during_another(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	for (int32_t id = 4; id <= 5; id++) {
		assert_int_equal(add_broker(id, "d"), 0);
		assert_false(heartbeat(id, false, false)->is_fenced);
	}
	assert_int_equal(create_manual("t", (int32_t[]){2}, 1), 0);
	assert_int_equal(reassign((int32_t[]){3, 4}, 2), 0);
	assert_int_equal(alter_isr(2, 0, (int32_t[]){2, 3}, 2), 0);
	heartbeat(2, true, false);
	assert_int_equal(partition("t", 0)->leader, 3);
	assert_int_equal(reassign((int32_t[]){5}, 1), 0);
	p = partition("t", 0);
	assert_int_equal(p->leader, 3);
	assert_list(p->isr, 1, 3);
	assert_list(p->replicas, 4, 5, 2, 3, 4);
	assert_list(p->adding, 1, 5);
	assert_list(p->removing, 3, 2, 3, 4);
	assert_int_equal(alter_isr(3, 0, (int32_t[]){3, 5}, 2), KERR_NEW_LEADER_ELECTED);
	p = partition("t", 0);
	assert_int_equal(p->leader, 5);
	assert_list(p->isr, 1, 5);
	assert_list(p->replicas, 1, 5);
	assert_list(p->elr, 0);
	/* a replica that is being added remains so in the next plan: cancelling has the same
	 * result */
	assert_int_equal(reassign((int32_t[]){3, 4}, 2), 0);
	assert_int_equal(reassign((int32_t[]){3, 5}, 2), 0);
	assert_list(partition("t", 0)->adding, 1, 3);
	assert_int_equal(reassign(NULL, -1), 0);
	assert_int_equal(partition("t", 0)->leader, 5);
}

/* The only in-sync replica is one that cancelling would remove. If it must be removed anyway, an
 * eligible replica leads, which has all acknowledged records. */
static void test_way_back_to_the_eligible(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(add_broker(4, "d"), 0);
	assert_false(heartbeat(4, false, false)->is_fenced);
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	assert_int_equal(alter(2, "t", "min.insync.replicas", 0, "2")->responses[0].error_code, 0);
	heartbeat(2, true, false);
	assert_int_equal(reassign((int32_t[]){4, 1}, 2), 0);
	assert_int_equal(alter_isr(3, 0, (int32_t[]){3, 4}, 2), 0);
	heartbeat(3, true, false);
	heartbeat(3, false, false);
	heartbeat(2, false, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, 4);
	assert_list(p->elr, 1, 3);
	assert_int_equal(reassign(NULL, -1), KERR_INVALID_REPLICA_ASSIGNMENT);
	assert_int_equal(
		alter(2, "t", "unclean.leader.election.enable", 0, "true")->responses[0].error_code,
		0);
	assert_int_equal(reassign(NULL, -1), 0);
	p = partition("t", 0);
	assert_int_equal(p->leader, 3);
	assert_int_equal(p->recovery, LEADER_RECOVERED);
	assert_list(p->replicas, 2, 2, 3);
	assert_list(p->isr, 1, 3);
}

/* Only broker 4, which is being added, is in sync. */
static void cancel_uncleanly(void)
{
	assert_int_equal(add_broker(4, "d"), 0);
	heartbeat(4, false, false);
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	alter(2, "t", "unclean.leader.election.enable", 0, "true");
	assert_int_equal(reassign((int32_t[]){4, 1}, 2), 0);
	assert_int_equal(alter_isr(2, 0, (int32_t[]){2, 3, 4}, 3), 0);
	for (int32_t id = 2; id <= 3; id++) {
		heartbeat(id, true, false);
		report(id, 1, 0, 0);
	}
	assert_int_equal(reassign(NULL, -1), 0);
	assert_list(partition("t", 0)->isr, 0);
	assert_list(partition("t", 0)->last_known_elr, 0);
	report(2, 0, 0, 10);
	report(3, 0, 0, 100);
	assert_int_equal(partition("t", 0)->leader, 3);
}

static void test_cancellation_elects_by_the_log(void **state UNUSED)
{
	three_brokers();
	cancel_uncleanly();
}

/* A partition would stay leaderless if its eligible replicas were forgotten. */
static void test_min_isr_keeps_those_who_can_lead(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	assert_int_equal(alter(2, "t", "min.insync.replicas", 0, "2")->responses[0].error_code, 0);
	heartbeat(2, true, false);
	assert_list(partition("t", 0)->elr, 1, 2);
	assert_int_equal(alter(2, "t", "min.insync.replicas", 0, "3")->responses[0].error_code, 0);
	p = partition("t", 0);
	assert_list(p->isr, 1, 3);
	assert_list(p->elr, 0);
	heartbeat(2, false, false);
	assert_int_equal(alter_isr(3, 0, (int32_t[]){3, 2}, 2), 0);
	heartbeat(2, true, false);
	heartbeat(3, true, false);
	assert_list(partition("t", 0)->elr, 2, 2, 3);
	assert_int_equal(alter(2, "t", "min.insync.replicas", 0, "1")->responses[0].error_code, 0);
	p = partition("t", 0);
	assert_list(p->isr, 0);
	assert_list(p->elr, 2, 2, 3);
	/* the new leader acknowledges alone, so the other replica is no longer eligible */
	heartbeat(2, false, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, 2);
	assert_int_equal(p->recovery, LEADER_RECOVERED);
	assert_list(p->isr, 1, 2);
	assert_list(p->elr, 0);
}

/* The same holds for its last known leader, if no replica is eligible. */
static void test_min_isr_keeps_who_led_last(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	heartbeat(2, true, false);
	heartbeat(3, true, false);
	assert_list(partition("t", 0)->elr, 1, 3);
	world_run_for(&w, 10000);
	incarnation = 9; /* an unclean shutdown: it may have lost records */
	assert_int_equal(add_broker(3, "c"), 0);
	p = partition("t", 0);
	assert_list(p->isr, 0);
	assert_list(p->elr, 0);
	assert_list(p->last_known_elr, 1, 3);
	assert_int_equal(alter(2, "t", "min.insync.replicas", 0, "2")->responses[0].error_code, 0);
	assert_list(partition("t", 0)->last_known_elr, 1, 3);
	heartbeat(3, false, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, 3);
	assert_list(p->last_known_elr, 0);
}

/* Unclean election is enabled only afterwards, so the periodic check finds the partition. */
static void test_unclean_election_by_the_clock(void **state)
{
	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	heartbeat(2, true, false);
	heartbeat(3, true, false);
	heartbeat(2, false, false);
	world_run_for(&w, 4000);
	assert_int_equal(partition("t", 0)->leader, NO_LEADER);
	assert_int_equal(
		alter(2, "t", "unclean.leader.election.enable", 0, "TRUE")->responses[0].error_code,
		0);
	world_run_for(&w, 4000);
	assert_int_equal(partition("t", 0)->leader, 2);
	assert_int_equal(partition("t", 0)->recovery, LEADER_RECOVERING);
	assert_list(partition("t", 0)->isr, 1, 2);
}

/* Without the feature the ELR is not maintained, and a stale member would lack records. */
static void test_switched_feature_forgets_the_eligible(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){1, 2, 3}, 3), 0);
	assert_int_equal(alter(2, "t", "min.insync.replicas", 0, "2")->responses[0].error_code, 0);
	heartbeat(2, true, false);
	heartbeat(3, true, false);
	assert_list(partition("t", 0)->elr, 1, 3);
	assert_int_equal(set_feature("eligible.leader.replicas.version", 0, 2), 0);
	assert_list(partition("t", 0)->elr, 0);
	heartbeat(2, false, false);
	assert_int_equal(alter_isr(1, 0, (int32_t[]){1, 2}, 2), 0);
	assert_int_equal(set_feature("eligible.leader.replicas.version", 1, 1), 0);
	p = partition("t", 0);
	assert_list(p->isr, 2, 1, 2);
	assert_list(p->elr, 0);
	assert_list(p->last_known_elr, 0);
}

/* A leaderless partition keeps its ELR when the feature is disabled: a member may still be elected,
 * which clears the list. */
static void test_switched_feature_keeps_who_can_lead(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	assert_int_equal(alter(2, "t", "min.insync.replicas", 0, "2")->responses[0].error_code, 0);
	heartbeat(2, true, false);
	heartbeat(3, true, false);
	assert_int_equal(set_feature("eligible.leader.replicas.version", 0, 2), 0);
	p = partition("t", 0);
	assert_int_equal(p->leader, NO_LEADER);
	assert_list(p->elr, 2, 2, 3);
	heartbeat(2, false, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, 2);
	assert_int_equal(p->recovery, LEADER_RECOVERED);
	assert_list(p->isr, 1, 2);
	assert_list(p->elr, 0);
	assert_list(p->last_known_elr, 0);
	/* the last in-sync replica stays in the ISR, as always without the feature */
	heartbeat(2, true, false);
	heartbeat(3, false, false);
	p = partition("t", 0);
	assert_int_equal(p->leader, NO_LEADER);
	assert_list(p->isr, 1, 2);
	assert_list(p->elr, 0);
}

/* The last in-sync replica from when the feature was off may lead even after an unclean
 * shutdown. */
static void test_switched_feature_knows_who_led_last(void **state)
{
	const struct image_partition *p;

	(void)state;
	three_brokers();
	assert_int_equal(create_manual("t", (int32_t[]){2, 3}, 2), 0);
	assert_int_equal(set_feature("eligible.leader.replicas.version", 0, 2), 0);
	heartbeat(2, true, false);
	heartbeat(3, true, false);
	assert_list(partition("t", 0)->isr, 1, 3);
	assert_int_equal(set_feature("eligible.leader.replicas.version", 1, 1), 0);
	world_run_for(&w, 10000);
	incarnation++; /* an unclean shutdown */
	assert_int_equal(add_broker(3, "c"), 0);
	p = partition("t", 0);
	assert_list(p->isr, 0);
	assert_list(p->last_known_elr, 1, 3);
	heartbeat(3, false, false);
	assert_int_equal(partition("t", 0)->leader, 3);
}

static void test_cancellation_elects_by_the_log_without_elr(void **state UNUSED)
{
	three_brokers();
	assert_int_equal(set_feature("eligible.leader.replicas.version", 0, 2), 0);
	cancel_uncleanly();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_eligible_leader_replicas),
		TEST(test_unclean_election_on_request),
		TEST(test_unclean_election_prefers_the_later_epoch),
		TEST(test_emptied_log_beats_a_stale_one),
		TEST(test_emptied_log_loses_to_a_longer_one),
		TEST(test_emptied_last_leader_ignores_a_diverged_tail),
		TEST(test_unclean_election_without_the_extension),
		TEST(test_unclean_election_waits_for_one_session),
		TEST(test_requested_election_waits_for_reports),
		TEST(test_last_leader_yields_only_to_a_continuation),
		TEST(test_last_leader_does_not_yield_to_an_older_epoch),
		TEST(test_emptied_last_leader_does_not_yield_to_a_shorter_log),
		TEST(test_last_leader_yields_to_its_own_epoch),
		TEST(test_successor_of_last_leader_yields_too),
		TEST(test_closed_log_of_last_leader_is_not_empty),
		TEST(test_intact_last_leader_does_not_wait),
		TEST(test_short_last_leader_waits_for_the_others),
		TEST(test_short_last_leader_waits_for_three_sessions),
		TEST(test_requested_election_ends_the_wait),
		TEST(test_without_elr_intact_last_leader_is_elected_cleanly),
		TEST(test_without_elr_short_last_leader_waits),
		TEST(test_without_elr_the_wait_is_bounded),
		TEST(test_without_elr_a_requested_election_ends_the_wait),
		TEST(test_without_elr_the_report_is_awaited),
		TEST(test_a_sole_replica_never_waits),
		TEST(test_without_elr_a_sole_replica_never_waits),
		TEST(test_alter_partition),
		TEST(test_reassignment),
		TEST(test_damaged_replicas_hand_over_but_stay_in_the_isr),
		TEST(test_reassignment_waits_for_a_damaged_replica),
		TEST(test_reassignment_to_cordoned_dirs),
		TEST(test_reassignment_during_another),
		TEST(test_way_back_to_the_eligible),
		TEST(test_cancellation_elects_by_the_log),
		TEST(test_min_isr_keeps_those_who_can_lead),
		TEST(test_min_isr_keeps_who_led_last),
		TEST(test_unclean_election_by_the_clock),
		TEST(test_switched_feature_forgets_the_eligible),
		TEST(test_switched_feature_keeps_who_can_lead),
		TEST(test_switched_feature_knows_who_led_last),
		TEST(test_cancellation_elects_by_the_log_without_elr),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
