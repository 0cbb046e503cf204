/* If these fail, a replica that cannot do its job goes on leading, or never returns. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/replica/controlled.h"

#include <fcntl.h>

#define SEGMENT "t-0/00000000000000000000.log"

static int setup(void **state)
{
	return world_setup(state, 1);
}

static int setup_with_racks(void **state)
{
	const char *selector =
		"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";

	*state = xcalloc(1, sizeof(struct world));
	world_init(*state, 1, &selector, 1);
	return 0;
}

static const char *path_of(const struct world *w, const char *name)
{
	static char path[256];

	snprintf(path, sizeof(path), "%s/%s", w->paths[0], name);
	return path;
}

static void create(struct world *w, int replica_count)
{
	controlled_topic(w, replica_count);
	world_apply(w);
	pass_seconds(w, 1);
}

/* Three committed batches of one record. */
static void create_filled(struct world *w, int replica_count)
{
	create(w, replica_count);
	for (int i = 0; i < 3; i++)
		world_append(w, replica(w), 1, 1);
	log_set_high_watermark(replica(w)->log, 3);
}

/* As a follower: it fetches up to offset 3, and the leader takes it into the ISR. */
static void catch_up(struct world *w)
{
	struct log *log = replica(w)->log;
	int32_t all[] = {2, 3, 1};

	while (log_end_offset(log) < 3) {
		struct slice batch = world_batch(1, 10, 1700000000000);
		uint8_t *data = arena_memdup(&w->arena, batch.data, batch.len);
		struct log_append_info info;

		batch_set_base_offset(data, log_end_offset(log));
		assert_int_equal(log_append_follower(log, data, batch.len, 9, &info, NULL), 0);
		slice_unref(&batch);
	}
	pass_seconds(w, 1);
	assert_true(is_withdrawn(w));
	world_isr(w, TOPIC_ID, 0, all, 3);
	world_apply(w);
	assert_false(is_withdrawn(w));
}

/* Brokers 2 and 3 withdraw, which leaves this node alone in the ISR. */
static void others_withdraw(struct world *w, int32_t leader)
{
	struct partition_change_record r;

	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	if (leader != replica(w)->leader_id) /* else the leader epoch stays */
		r.leader = leader;
	r.isr = (int32_t[]){WORLD_NODE};
	r.isr_count = 1;
	r.directories = (struct uuid[]){replica(w)->assigned_dir, DIRECTORY_LOST, DIRECTORY_LOST};
	r.directories_count = 3;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);
}

static void disk_fill(const struct world *w)
{
	world_broken = w->paths[0];
	world_broken_errno = ENOSPC;
}

static void test_a_log_that_could_not_be_opened_is_retried(void **state)
{
	struct world *w = *state;

	disk_fill(w);
	create(w, 1);
	pass_seconds(w, 20);
	assert_int_equal(replica(w)->leader_id, NO_LEADER);
	world_broken = NULL;
	pass_seconds(w, 10);
	assert_int_equal(world_append(w, replica(w), 1, -1).error, KERR_NONE);
	assert_int_equal(w->dir_failed_count, 0);
}

/* The tick reopens the log, which then asks for a tick of its own. */
static void test_work_that_arises_in_a_tick_is_not_delayed(void **state)
{
	struct world *w = *state;

	disk_fill(w);
	create(w, 1);
	pass_seconds(w, 2);
	world_broken = NULL;
	world_now_ms += 10000;
	assert_int_equal(replica_set_tick(w->set), 1);
	assert_non_null(replica(w)->log);
}

static void test_a_closed_partition_is_deleted_with_its_topic(void **state)
{
	struct world *w = *state;

	disk_fill(w);
	create(w, 1);
	assert_int_equal(access(path_of(w, "t-0"), F_OK), 0);
	world_remove_topic(w, TOPIC_ID);
	world_apply(w);
	assert_int_equal(access(path_of(w, "t-0"), F_OK), -1);
}

static void test_a_full_leader_hands_over(void **state)
{
	struct world *w = *state;

	create(w, 3);
	disk_fill(w);
	assert_int_equal(world_append(w, replica(w), 1, 1).error, KERR_KAFKA_STORAGE_ERROR);
	pass_seconds(w, 1);
	assert_int_equal(replica(w)->leader_id, 2);
	world_broken = NULL;
	pass_seconds(w, 3);
	assert_false(is_withdrawn(w));
}

/* One image could hold both the withdrawal and the return, so no election would be requested. */
static void test_a_replica_returns_only_after_it_has_seen_its_withdrawal(void **state)
{
	struct world *w = *state;

	create(w, 3);
	disk_fill(w);
	assert_int_equal(world_append(w, replica(w), 1, 1).error, KERR_KAFKA_STORAGE_ERROR);
	replica_set_tick(w->set);
	others_withdraw(w, WORLD_NODE);
	assert_true(is_withdrawn(w));
	pass_seconds(w, 1);
	assert_true(partition_is_leader(replica(w)));
}

static void test_a_full_leader_without_a_successor_serves_and_deletes(void **state)
{
	struct world *w = *state;
	int64_t low_watermark;

	create_filled(w, 1);
	assert_int_equal(log_roll(replica(w)->log, NULL), 0);
	world_append(w, replica(w), 1, 1);
	disk_fill(w);
	assert_int_equal(world_append(w, replica(w), 1, 1).error, KERR_KAFKA_STORAGE_ERROR);
	pass_seconds(w, 1);
	assert_int_equal(partition_delete_records(replica(w), 1, &low_watermark), KERR_NONE);
	world_topic_config(w, "t", "retention.bytes", "0");
	world_apply(w);
	world_now_ms += 300000;
	pass_seconds(w, 1);
	assert_true(partition_is_leader(replica(w)));
	assert_int_equal(partition_log_start_offset(replica(w)), 3);
	assert_int_equal(w->dir_failed_count, 0);
}

static void test_a_short_log_leads_only_after_catching_up(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	world_stop(w, true);
	assert_int_equal(truncate(path_of(w, SEGMENT), 0), 0);
	for (int start = 0; start < 2; start++) {
		if (w->set)
			world_stop(w, true);
		world_start(w);
		assert_int_equal(partition_error(replica(w), -1, true),
				 KERR_NOT_LEADER_OR_FOLLOWER);
	}
	pass_seconds(w, 1);
	assert_int_equal(replica(w)->leader_id, 2);
	catch_up(w);
}

/* They may be intact, and only short of space or descriptors. */
static void test_a_short_log_does_not_lead_because_the_others_withdraw(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	world_stop(w, true);
	assert_int_equal(truncate(path_of(w, SEGMENT), 0), 0);
	world_start(w);
	pass_seconds(w, 1);
	others_withdraw(w, NO_LEADER);
	pass_seconds(w, 5);
	assert_true(is_withdrawn(w));
	world_topic_config(w, "t", "unclean.leader.election.enable", "true");
	world_apply(w);
	pass_seconds(w, 1);
	assert_true(partition_is_leader(replica(w)));
}

static void test_the_only_replica_leads_with_a_short_log(void **state)
{
	struct world *w = *state;

	create_filled(w, 1);
	world_stop(w, true);
	assert_int_equal(truncate(path_of(w, SEGMENT), 0), 0);
	world_start(w);
	assert_true(partition_is_leader(replica(w)));
}

/* Three replicas, with offset 3 in the checkpoint files. */
static void create_checkpointed(struct world *w)
{
	create_filled(w, 3);
	world_stop(w, true);
	world_start(w);
}

static void test_a_log_that_lost_flushed_records_in_a_crash_does_not_lead(void **state)
{
	struct world *w = *state;

	create_checkpointed(w);
	world_stop(w, false);
	assert_int_equal(truncate(path_of(w, SEGMENT), 0), 0);
	world_start(w);
	assert_false(partition_is_leader(replica(w)));
}

static void test_the_checkpoints_of_a_deleted_topic_are_no_evidence_of_loss(void **state)
{
	struct world *w = *state;

	create_checkpointed(w);
	world_remove_topic(w, TOPIC_ID);
	world_apply(w);
	world_topic(w, "t", world_id(2));
	world_partition(w, world_id(2), 0, WORLD_NODE, 3);
	world_apply(w);
	world_append(w, replica_set_find(w->set, world_id(2), 0), 1, 1);
	world_stop(w, false);
	world_start(w);
	assert_true(partition_is_leader(replica_set_find(w->set, world_id(2), 0)));
}

static void test_checkpoints_from_before_a_truncation_are_no_evidence_of_loss(void **state)
{
	struct world *w = *state;

	create_checkpointed(w);
	assert_int_equal(log_truncate_to(replica(w)->log, 1, NULL), 0);
	world_stop(w, false);
	world_start(w);
	assert_true(partition_is_leader(replica(w)));
	world_append(w, replica(w), 1, 1);
	world_stop(w, false);
	world_start(w);
	assert_true(partition_is_leader(replica(w)));
}

static void test_a_replica_whose_directory_is_gone_does_not_lead(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	world_stop(w, true);
	assert_int_equal(rename(path_of(w, "t-0"), arena_printf(&w->arena, "%s/away", w->root)), 0);
	world_start(w);
	assert_false(partition_is_leader(replica(w)));
	assert_true(is_withdrawn(w));
}

static void test_a_replica_whose_log_directory_is_gone_does_not_lead(void **state)
{
	struct world *w = *state;
	struct uuid dirs[] = {world_id(99), DIRECTORY_UNASSIGNED, DIRECTORY_UNASSIGNED};
	struct partition_change_record r;

	world_stop(w, true);
	controlled_topic(w, 3);
	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.directories = dirs;
	r.directories_count = 3;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_start(w);
	assert_false(partition_is_leader(replica(w)));
	assert_true(is_withdrawn(w));
}

/* The length of the first batch. */
static void damage_and_read(struct world *w)
{
	struct read_options options = {
		.bytes_max = 1000, .leader_epoch = -1, .last_fetched_epoch = -1};
	int fd = open(path_of(w, SEGMENT), O_WRONLY);
	struct read_result result;
	struct slice bytes;

	assert_int_equal(pwrite(fd, "\1", 1, 8), 1);
	close(fd);
	partition_read(replica(w), &options, &w->arena, &result);
	assert_int_equal(partition_read_bytes(replica(w), &result, NULL, &bytes), E_CORRUPT);
	assert_int_equal(result.error, KERR_CORRUPT_MESSAGE);
	pass_seconds(w, 1);
}

/* The successor may have undetected damage of its own. */
static void test_a_damaged_leader_hands_over_and_keeps_its_records(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	damage_and_read(w);
	pass_seconds(w, 5);
	assert_int_equal(replica(w)->leader_id, 2);
	assert_int_equal(partition_log_end_offset(replica(w)), 3);
	assert_true(is_withdrawn(w));
	world_isr(w, TOPIC_ID, 0, (int32_t[]){WORLD_NODE}, 1);
	world_lead(w, TOPIC_ID, 0, NO_LEADER);
	world_apply(w);
	pass_seconds(w, 1);
	assert_true(partition_is_leader(replica(w)));
}

static void test_a_damaged_leader_does_not_wait_for_stopped_replicas(void **state)
{
	struct world *w = *state;
	struct partition_change_record r;

	create_filled(w, 3);
	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.isr = (int32_t[]){WORLD_NODE};
	r.eligible_leader_replicas = (int32_t[]){2};
	r.isr_count = r.eligible_leader_replicas_count = 1;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);
	damage_and_read(w);
	assert_true(partition_is_leader(replica(w)));
}

static void test_damage_is_reported_in_an_isr_at_its_minimum(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	world_topic_config(w, "t", "min.insync.replicas", "2");
	world_isr(w, TOPIC_ID, 0, (int32_t[]){WORLD_NODE, 2}, 2);
	world_apply(w);
	damage_and_read(w);
	assert_true(uuid_eq(partition_wanted_dir(replica(w)), DIRECTORY_DAMAGED));
}

static void test_the_only_replica_keeps_its_damage(void **state)
{
	struct world *w = *state;

	create_filled(w, 1);
	damage_and_read(w);
	assert_int_equal(world_append(w, replica(w), 1, -1).base_offset, 3);
}

/* Registers brokers 2 and 3, each in its own rack, and has them fetch from offset 3. */
static void followers_catch_up(struct world *w)
{
	world_broker_in_rack(w, 2, 1, 9093, STR_LIT("east"));
	world_broker_in_rack(w, 3, 1, 9094, STR_LIT("west"));
	world_apply(w);
	for (int32_t id = 2; id <= 3; id++)
		assert_int_equal(partition_follower_fetched(replica(w), id, true, 3, 0, 3, 1),
				 KERR_NONE);
}

static void test_writes_do_not_wait_for_a_follower_that_has_withdrawn(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	followers_catch_up(w);
	world_append(w, replica(w), 1, -1);
	others_withdraw(w, WORLD_NODE);
	assert_int_equal(partition_high_watermark(replica(w)), 4);
	/* A full follower goes on fetching from the same offset. */
	world_append(w, replica(w), 1, -1);
	assert_int_equal(partition_follower_fetched(replica(w), 2, true, 3, 0, 5, 1), KERR_NONE);
	assert_int_equal(world_append(w, replica(w), 1, -1).base_offset, 5);
	assert_int_equal(partition_high_watermark(replica(w)), 6);
	assert_int_equal(w->proposed_count, 0);
}

static int32_t preferred_in_west(struct world *w, const char *listener)
{
	return partition_preferred_replica(replica(w), STR_LIT("west"), listener, 0);
}

/* The Java consumer skips an offline replica and asks the leader again, which sends no records. */
static void test_consumers_are_not_sent_to_a_follower_that_has_withdrawn(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	followers_catch_up(w);
	assert_int_equal(preferred_in_west(w, "PLAINTEXT"), 3);
	others_withdraw(w, WORLD_NODE);
	world_isr(w, TOPIC_ID, 0, (int32_t[]){WORLD_NODE, 2, 3}, 3);
	world_apply(w);
	assert_int_equal(preferred_in_west(w, "PLAINTEXT"), -1);
}

/* It does the same with one that Metadata does not list. */
static void test_consumers_are_not_sent_to_a_follower_without_their_listener(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	followers_catch_up(w);
	assert_int_equal(preferred_in_west(w, "PLAINTEXT"), 3);
	assert_int_equal(preferred_in_west(w, "EXTERNAL"), -1);
}

static void test_remote_segments_are_refused(void **state)
{
	struct world *w = *state;
	int64_t low_watermark;

	create_filled(w, 1);
	world_topic_config(w, "t", "remote.storage.enable", "true");
	for (int i = 0; i < 2; i++) {
		assert_int_equal(log_roll(replica(w)->log, NULL), 0);
		world_append(w, replica(w), 1, 1);
	}
	/* What retention deletes is not remote. */
	assert_int_equal(partition_delete_records(replica(w), 3, &low_watermark), KERR_NONE);
	assert_int_equal(log_retain(replica(w)->log, NULL, NULL), 0);
	world_stop(w, true);
	world_start(w);
	assert_true(partition_is_leader(replica(w)));
	world_stop(w, true);
	assert_int_equal(unlink(path_of(w, "t-0/00000000000000000003.log")), 0);
	for (int start = 0; start < 2; start++) {
		if (w->set)
			world_stop(w, true);
		world_start(w);
		pass_seconds(w, 2);
		assert_int_equal(partition_error(replica(w), -1, false), KERR_KAFKA_STORAGE_ERROR);
		assert_int_equal(replica(w)->leader_id, NO_LEADER);
	}
	world_topic_config(w, "t", "remote.storage.enable", "false");
	world_apply(w);
	pass_seconds(w, 10);
	assert_true(partition_is_leader(replica(w)));
	assert_int_equal(partition_log_start_offset(replica(w)), 4);
}

/* As Apache Kafka's selector: the longest log, and of equal ones the highest id. */
static void test_the_best_follower_of_a_rack_is_preferred(void **state)
{
	struct world *w = *state;

	create_filled(w, 3);
	followers_catch_up(w);
	world_broker_in_rack(w, 2, 1, 9093, STR_LIT("west"));
	world_apply(w);
	assert_int_equal(preferred_in_west(w, "PLAINTEXT"), 3);
	world_append(w, replica(w), 1, 1);
	assert_int_equal(partition_follower_fetched(replica(w), 2, true, 4, 0, 3, 1), KERR_NONE);
	assert_int_equal(preferred_in_west(w, "PLAINTEXT"), 2);
}

#define ONE(test) cmocka_unit_test_setup_teardown(test, setup, world_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ONE(test_a_log_that_could_not_be_opened_is_retried),
		ONE(test_work_that_arises_in_a_tick_is_not_delayed),
		ONE(test_a_closed_partition_is_deleted_with_its_topic),
		ONE(test_a_full_leader_hands_over),
		ONE(test_a_replica_returns_only_after_it_has_seen_its_withdrawal),
		ONE(test_a_full_leader_without_a_successor_serves_and_deletes),
		ONE(test_a_short_log_leads_only_after_catching_up),
		ONE(test_a_short_log_does_not_lead_because_the_others_withdraw),
		ONE(test_the_only_replica_leads_with_a_short_log),
		ONE(test_a_log_that_lost_flushed_records_in_a_crash_does_not_lead),
		ONE(test_the_checkpoints_of_a_deleted_topic_are_no_evidence_of_loss),
		ONE(test_checkpoints_from_before_a_truncation_are_no_evidence_of_loss),
		ONE(test_a_replica_whose_directory_is_gone_does_not_lead),
		ONE(test_a_replica_whose_log_directory_is_gone_does_not_lead),
		ONE(test_a_damaged_leader_hands_over_and_keeps_its_records),
		ONE(test_a_damaged_leader_does_not_wait_for_stopped_replicas),
		ONE(test_damage_is_reported_in_an_isr_at_its_minimum),
		ONE(test_the_only_replica_keeps_its_damage),
		ONE(test_writes_do_not_wait_for_a_follower_that_has_withdrawn),
		cmocka_unit_test_setup_teardown(
			test_consumers_are_not_sent_to_a_follower_that_has_withdrawn,
			setup_with_racks, world_teardown),
		cmocka_unit_test_setup_teardown(
			test_consumers_are_not_sent_to_a_follower_without_their_listener,
			setup_with_racks, world_teardown),
		ONE(test_remote_segments_are_refused),
		cmocka_unit_test_setup_teardown(test_the_best_follower_of_a_rack_is_preferred,
						setup_with_racks, world_teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
