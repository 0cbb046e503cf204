/* If these fail, a replica that has lost files makes intact ones delete records, or a partition
 * that has lost nothing stays without a leader. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/replica/controlled.h"

#include <glob.h>
#include <utime.h>

#define END_OFFSET 3

static int setup(void **state)
{
	return world_setup(state, 2);
}

static int remove_tree(const char *path)
{
	return nftw(path, world_unlink_one, 4, FTW_DEPTH | FTW_PHYS);
}

static int make_empty(const char *path)
{
	return truncate(path, 0);
}

/* The kernel stamps files with the real time, not with the world's. */
static int touch(const char *path)
{
	time_t now = world_wall_ms(NULL) / 1000;

	return utime(path, &(struct utimbuf){now, now});
}

/* The pattern applies to both log directories, and must match. */
static void for_files(struct world *w, const char *pattern, int (*action)(const char *path))
{
	glob_t files;

	assert_int_equal(
		glob(arena_printf(&w->arena, "%s/*/%s", w->root, pattern), 0, NULL, &files), 0);
	for (size_t i = 0; i < files.gl_pathc; i++)
		assert_int_equal(action(files.gl_pathv[i]), 0);
	globfree(&files);
}

static void restart(struct world *w, bool is_clean)
{
	world_stop(w, is_clean);
	world_start(w);
}

/* One committed record per segment, all flushed and checkpointed. */
static void fill(struct world *w, struct partition *p)
{
	for (int i = 0; i < END_OFFSET; i++) {
		assert_int_equal(log_roll(p->log, NULL), 0);
		assert_int_equal(world_append(w, p, 1, 1).error, KERR_NONE);
	}
	log_set_high_watermark(p->log, END_OFFSET);
	restart(w, true);
	world_now_ms += 1000;
	for_files(w, "*-checkpoint", touch);
	world_now_ms += 1000;
}

static void create(struct world *w, int replica_count)
{
	controlled_topic(w, replica_count);
	world_apply(w);
	pass_seconds(w, 1);
	fill(w, replica(w));
}

static void crash_and_lose(struct world *w, const char *pattern, int (*action)(const char *path))
{
	world_stop(w, false);
	for_files(w, pattern, action);
	world_start(w);
}

/* The controller never learns of the withdrawal, and still names this replica as the leader. */
static void assert_never_leads(struct world *w)
{
	for (int i = 0; i < 4; i++) {
		assert_false(partition_is_leader(replica(w)));
		assert_true(is_withdrawn(w));
		restart(w, i == 1);
	}
}

static void test_a_lost_directory_is_remembered(void **state)
{
	create(*state, 3);
	crash_and_lose(*state, "t-0", remove_tree);
	assert_never_leads(*state);
}

static void test_an_emptied_directory_is_remembered(void **state)
{
	create(*state, 3);
	crash_and_lose(*state, "t-0/*", unlink);
	assert_never_leads(*state);
}

static void test_emptied_files_are_remembered(void **state)
{
	create(*state, 3);
	for_files(*state, "t-0/*3.snapshot", unlink); /* only a clean shutdown writes it */
	crash_and_lose(*state, "t-0/*", make_empty);
	assert_never_leads(*state);
}

static void test_a_lost_last_segment_is_remembered(void **state)
{
	create(*state, 3);
	crash_and_lose(*state, "t-0/*2.*", unlink);
	assert_never_leads(*state);
}

/* Before metadata.version 3.7 the controller is not told, so the leader epoch goes on. */
static void test_unflushed_records_that_are_removed_while_the_broker_runs(void **state)
{
	struct world *w = *state;

	controlled_topic(w, 3);
	world_metadata_version(w, METADATA_3_7_IV2 - 1);
	world_apply(w);
	assert_int_equal(world_append(w, replica(w), 1, 1).error, KERR_NONE);
	log_set_high_watermark(replica(w)->log, 1);
	for_files(w, "t-0", remove_tree);
	assert_int_equal(log_roll(replica(w)->log, NULL), E_OFFLINE);
	for (int i = 0; i < 2; i++) {
		world_now_ms += 1000;
		replica_set_tick(w->set);
	}
	assert_int_equal(partition_log_end_offset(replica(w)), 0);
	assert_false(partition_is_leader(replica(w)));
}

static void test_the_only_replica_leads_without_its_directory(void **state)
{
	struct world *w = *state;

	create(w, 1);
	crash_and_lose(w, "t-0", remove_tree);
	assert_true(partition_is_leader(replica(w)));
	restart(w, false);
	assert_int_equal(world_append(w, replica(w), 1, -1).error, KERR_NONE);
}

/* The controller judges an assignment by the previous directory, which is not online. */
static void test_the_only_replica_asks_for_an_election_in_a_replaced_directory(void **state)
{
	struct world *w = *state;
	struct uuid dir = world_id(99);
	struct partition_change_record r;

	create(w, 1);
	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.leader = NO_LEADER;
	r.directories = &dir;
	r.directories_count = 1;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);

	dir = partition_wanted_dir(replica(w));
	w->dir_chosen_count = 0;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);
	assert_int_equal(w->dir_chosen_count, 1);
}

/* The new topic is left for the caller to apply. */
static void recreate(struct world *w)
{
	world_remove_topic(w, TOPIC_ID);
	world_apply(w);
	world_topic(w, "t", world_id(2));
	world_partition(w, world_id(2), 0, WORLD_NODE, 3);
}

static void test_a_recreated_topic_leads_despite_stale_checkpoints(void **state)
{
	struct world *w = *state;

	create(w, 3);
	recreate(w);
	for (int i = 0; i < 2; i++) {
		restart(w, false);
		assert_true(partition_is_leader(replica_set_find(w->set, world_id(2), 0)));
	}
}

/* Else a torn write at its end would be kept as damage to flushed records. */
static void test_a_recreated_topic_ignores_the_stale_recovery_point(void **state)
{
	struct world *w = *state;
	struct partition *p;

	create(w, 1);
	recreate(w);
	world_apply(w);
	p = replica_set_find(w->set, world_id(2), 0);
	assert_int_equal(world_append(w, p, 1, 1).error, KERR_NONE);
	assert_int_equal(log_flush(p->log, NULL), 0);
	restart(w, false);
	p = replica_set_find(w->set, world_id(2), 0);
	assert_int_equal(log_end_offset(p->log), 1);
	assert_int_equal(log_get_recovery(p->log)->recovery_point, 0);
}

static void test_a_recreated_topic_is_protected_by_its_own_checkpoints(void **state)
{
	struct world *w = *state;

	create(w, 3);
	recreate(w);
	world_apply(w);
	fill(w, replica_set_find(w->set, world_id(2), 0));
	crash_and_lose(w, "t-0", remove_tree);
	assert_false(partition_is_leader(replica_set_find(w->set, world_id(2), 0)));
}

static void test_a_moved_replica_leads_despite_stale_checkpoints(void **state)
{
	struct world *w = *state;

	create(w, 3);
	assert_int_equal(partition_move(replica(w), 1), KERR_NONE);
	pass_seconds(w, 10);
	restart(w, false);
	assert_int_equal(replica(w)->dir, 1);
	assert_true(partition_is_leader(replica(w)));
}

/* It was the last in-sync replica, and the operator allows an unclean election. */
static void lose_and_allow_unclean_election(struct world *w)
{
	world_isr(w, TOPIC_ID, 0, (int32_t[]){WORLD_NODE}, 1);
	crash_and_lose(w, "t-0", remove_tree);
	pass_seconds(w, 1);
	assert_int_equal(replica(w)->leader_id, NO_LEADER);
	world_topic_config(w, "t", "unclean.leader.election.enable", "true");
	world_apply(w);
	pass_seconds(w, 2);
}

static void test_an_unclean_election_is_left_to_intact_replicas(void **state)
{
	struct world *w = *state;

	create(w, 3);
	world_broker(w, 2, 1, 9093);
	lose_and_allow_unclean_election(w);
	assert_true(is_withdrawn(w));
	restart(w, false);
	assert_true(is_withdrawn(w));
}

/* Broker 3 was the last one in sync, and has withdrawn. */
static void test_an_empty_replica_yields_in_an_unclean_election(void **state)
{
	struct world *w = *state;
	struct partition_change_record r;

	controlled_topic(w, 3);
	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.leader = NO_LEADER;
	r.isr = (int32_t[]){3};
	r.isr_count = 1;
	r.directories = (struct uuid[]){DIRECTORY_UNASSIGNED, DIRECTORY_UNASSIGNED, DIRECTORY_LOST};
	r.directories_count = 3;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);
	replica_set_tick(w->set);
	assert_false(is_withdrawn(w));

	world_broker(w, 2, 7, 9092);
	world_apply(w);
	world_now_ms += 1000;
	replica_set_tick(w->set);
	assert_true(is_withdrawn(w));

	world_lead(w, TOPIC_ID, 0, 2);
	pass_seconds(w, 2);
	assert_false(is_withdrawn(w));
}

static void test_an_accepted_loss_is_forgotten(void **state)
{
	struct world *w = *state;

	create(w, 3);
	lose_and_allow_unclean_election(w);
	assert_true(partition_is_leader(replica(w)));
	restart(w, false);
	assert_true(partition_is_leader(replica(w)));
}

static void set_leader(struct world *w, int32_t leader)
{
	struct partition_change_record r;

	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.leader = leader;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);
}

static int checkpoint_more_records(const char *path)
{
	FILE *file = fopen(path, "w");

	assert_non_null(file);
	fprintf(file, "0\n1\nt 0 %d\n", END_OFFSET + 2);
	return fclose(file) == 0 ? touch(path) : -1;
}

static void lose_unflushed_records(struct world *w, int replica_count)
{
	create(w, replica_count);
	set_leader(w, NO_LEADER);
	restart(w, false);
	assert_false(partition_is_short(replica(w)));
	crash_and_lose(w, "replication-offset-checkpoint", checkpoint_more_records);
}

static void test_a_short_log_is_remembered_until_the_election(void **state)
{
	struct world *w = *state;

	lose_unflushed_records(w, 3);
	for (int i = 0; i < 4; i++) {
		assert_true(partition_is_short(replica(w)));
		assert_false(is_withdrawn(w));
		restart(w, i == 1);
	}
	set_leader(w, WORLD_NODE);
	assert_true(partition_is_leader(replica(w)));
	set_leader(w, NO_LEADER);
	restart(w, false);
	assert_false(partition_is_short(replica(w)));
}

static void test_the_only_replica_is_never_short(void **state)
{
	lose_unflushed_records(*state, 1);
	assert_false(partition_is_short(replica(*state)));
}

/* Followers delete their records below the leader's log start offset. */
static void test_lost_first_segments_do_not_advance_the_log_start(void **state)
{
	struct world *w = *state;

	create(w, 3);
	crash_and_lose(w, "t-0/*[01].*", unlink);
	for (int i = 0; i < 4; i++) {
		struct log *log = replica(w)->log;
		struct slice bytes;

		assert_int_equal(log_retain(log, NULL, NULL), 0);
		assert_int_equal(log_start_offset(log), 0);
		assert_true(is_withdrawn(w));
		assert_int_equal(log_read_copy(log, 0, 1, END_OFFSET, NULL, &bytes, NULL), 0);
		assert_int_equal(be64(bytes.data), 2);
		slice_unref(&bytes);
		restart(w, i == 0);
		if (i == 0) /* from now on recovery rebuilds all indexes */
			for_files(w, "recovery-point-*", unlink);
	}
	world_now_ms += log_get_config(replica(w)->log)->retention_ms;
	pass_seconds(w, 3);
	assert_int_equal(partition_log_start_offset(replica(w)), END_OFFSET);
	assert_false(is_withdrawn(w));
}

static void test_deleted_first_segments_are_no_damage(void **state)
{
	struct world *w = *state;

	create(w, 3);
	assert_int_equal(log_move_start(replica(w)->log, 2, NULL), 0);
	assert_int_equal(log_retain(replica(w)->log, NULL, NULL), 0);
	restart(w, false);
	assert_int_equal(partition_log_start_offset(replica(w)), 2);
	assert_false(is_withdrawn(w));
}

/* The leader epochs cannot be rewritten, and still begin at the old log start offset. */
static void test_retention_on_a_full_disk_is_no_damage(void **state)
{
	struct world *w = *state;

	create(w, 3);
	world_topic_config(w, "t", "retention.bytes", "1");
	world_apply(w);
	world_broken = w->root;
	world_broken_errno = ENOSPC;
	assert_int_equal(log_retain(replica(w)->log, NULL, NULL), 0);
	world_stop(w, false);
	world_broken = NULL;
	world_start(w);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(partition_log_start_offset(replica(w)), 2);
		assert_false(is_withdrawn(w));
		restart(w, false);
	}
}

static void test_a_loss_after_retention_is_damage(void **state)
{
	struct world *w = *state;

	create(w, 3);
	assert_int_equal(log_move_start(replica(w)->log, 1, NULL), 0);
	assert_int_equal(log_retain(replica(w)->log, NULL, NULL), 0);
	crash_and_lose(w, "t-0/*1.log", unlink);
	assert_int_equal(log_damaged_offset(replica(w)->log), 1);
}

static void test_abandoned_remote_segments_are_no_damage(void **state)
{
	struct world *w = *state;

	create(w, 3);
	world_topic_config(w, "t", "remote.storage.enable", "true");
	crash_and_lose(w, "t-0/*0.*", unlink);
	world_topic_config(w, "t", "remote.storage.enable", "false");
	world_apply(w);
	pass_seconds(w, 10);
	restart(w, false);
	assert_int_equal(partition_log_start_offset(replica(w)), 1);
	assert_false(is_withdrawn(w));
}

static void test_an_emptied_segment_is_damage_until_it_is_truncated(void **state)
{
	struct world *w = *state;

	create(w, 3);
	crash_and_lose(w, "t-0/*1.log", make_empty);
	assert_true(is_withdrawn(w));
	restart(w, true);
	assert_int_equal(log_damaged_offset(replica(w)->log), 1);
	assert_int_equal(log_truncate_to(replica(w)->log, 1, NULL), 0);
	assert_int_equal(log_damaged_offset(replica(w)->log), -1);
}

static void test_a_segment_that_compaction_emptied_is_no_damage(void **state)
{
	struct world *w = *state;
	struct stat st;

	create(w, 3);
	world_topic_config(w, "t", "cleanup.policy", "compact");
	world_topic_config(w, "t", "segment.index.bytes", "12"); /* keeps the segments apart */
	world_apply(w);
	pass_seconds(w, 20);
	assert_int_equal(stat(arena_printf(&w->arena, "%s/t-0/%020d.log", w->paths[0], 0), &st), 0);
	assert_int_equal(st.st_size, 0);
	restart(w, false);
	assert_false(is_withdrawn(w));
}

/* world_stop() marks the directories with broker epoch 5. */
static void start_after_run(struct world *w, int64_t broker_epoch, bool was_unfenced)
{
	struct register_broker_record r;

	WIRE_INIT(register_broker_record, &r);
	r.broker_id = WORLD_NODE;
	r.broker_epoch = broker_epoch + 1;
	world_stop(w, true);
	if (was_unfenced)
		world_broker(w, WORLD_NODE, broker_epoch, 1);
	world_replay(w, REGISTER_BROKER_RECORD, &r);
	world_start(w);
}

static void test_a_replica_from_a_snapshot_does_not_lead(void **state)
{
	create(*state, 3);
	start_after_run(*state, 5, true);
	assert_true(partition_is_leader(replica(*state)));
	start_after_run(*state, 7, false);
	assert_true(partition_is_leader(replica(*state)));
	start_after_run(*state, 9, true);
	assert_false(partition_is_leader(replica(*state)));
	pass_seconds(*state, 1);
	restart(*state, false); /* before any checkpoint */
	assert_true(is_withdrawn(*state));
}

static void test_a_snapshot_of_the_last_leader_epoch_may_lead(void **state)
{
	create(*state, 3);
	world_lead(*state, TOPIC_ID, 0, NO_LEADER);
	start_after_run(*state, 9, true);
	assert_false(is_withdrawn(*state));
}

static void test_a_snapshot_of_a_running_broker_does_not_lead(void **state)
{
	struct world *w = *state;

	create(w, 3);
	world_lead(w, TOPIC_ID, 0, NO_LEADER);
	restart(w, false);
	assert_false(is_withdrawn(w));
	/* A current clean-shutdown marker shows that only the metadata log is old. */
	w->disk_is_outdated = true;
	restart(w, true);
	assert_false(is_withdrawn(w));
	restart(w, false);
	assert_true(uuid_eq(partition_wanted_dir(replica(w)), DIRECTORY_RESTORED));
}

/* The partition has no leader, and only broker `in_sync_id` is eligible. */
static void show_broker_2(struct world *w, struct uuid directory, int32_t in_sync_id)
{
	struct uuid dirs[] = {partition_wanted_dir(replica(w)), directory, DIRECTORY_UNASSIGNED};
	struct partition_change_record r;

	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.leader = NO_LEADER;
	r.isr = &in_sync_id;
	r.isr_count = 1;
	r.directories = dirs;
	r.directories_count = 3;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);
}

static void test_a_snapshot_leads_if_most_replicas_are_restored(void **state)
{
	create(*state, 3);
	start_after_run(*state, 9, true);
	show_broker_2(*state, DIRECTORY_LOST, WORLD_NODE);
	restart(*state, true);
	assert_true(is_withdrawn(*state));
	show_broker_2(*state, DIRECTORY_RESTORED, WORLD_NODE);
	assert_false(is_withdrawn(*state));
}

static void test_an_ineligible_snapshot_withdraws_only_beside_another(void **state)
{
	create(*state, 3);
	show_broker_2(*state, DIRECTORY_UNASSIGNED, 2);
	world_lead(*state, TOPIC_ID, 0, 2);
	start_after_run(*state, 9, true);
	show_broker_2(*state, DIRECTORY_LOST, 2);
	assert_false(is_withdrawn(*state));
	show_broker_2(*state, DIRECTORY_RESTORED, 2);
	assert_true(uuid_eq(partition_wanted_dir(replica(*state)), DIRECTORY_RESTORED));
	show_broker_2(*state, DIRECTORY_UNASSIGNED, 2);
	assert_false(is_withdrawn(*state));
}

#define ONE(test) cmocka_unit_test_setup_teardown(test, setup, world_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		ONE(test_a_lost_directory_is_remembered),
		ONE(test_a_replica_from_a_snapshot_does_not_lead),
		ONE(test_a_snapshot_of_the_last_leader_epoch_may_lead),
		ONE(test_a_snapshot_of_a_running_broker_does_not_lead),
		ONE(test_a_snapshot_leads_if_most_replicas_are_restored),
		ONE(test_an_ineligible_snapshot_withdraws_only_beside_another),
		ONE(test_an_emptied_directory_is_remembered),
		ONE(test_emptied_files_are_remembered),
		ONE(test_a_lost_last_segment_is_remembered),
		ONE(test_unflushed_records_that_are_removed_while_the_broker_runs),
		ONE(test_the_only_replica_leads_without_its_directory),
		ONE(test_the_only_replica_asks_for_an_election_in_a_replaced_directory),
		ONE(test_a_recreated_topic_leads_despite_stale_checkpoints),
		ONE(test_a_recreated_topic_ignores_the_stale_recovery_point),
		ONE(test_a_recreated_topic_is_protected_by_its_own_checkpoints),
		ONE(test_a_moved_replica_leads_despite_stale_checkpoints),
		ONE(test_an_unclean_election_is_left_to_intact_replicas),
		ONE(test_an_empty_replica_yields_in_an_unclean_election),
		ONE(test_an_accepted_loss_is_forgotten),
		ONE(test_a_short_log_is_remembered_until_the_election),
		ONE(test_the_only_replica_is_never_short),
		ONE(test_lost_first_segments_do_not_advance_the_log_start),
		ONE(test_deleted_first_segments_are_no_damage),
		ONE(test_retention_on_a_full_disk_is_no_damage),
		ONE(test_a_loss_after_retention_is_damage),
		ONE(test_abandoned_remote_segments_are_no_damage),
		ONE(test_an_emptied_segment_is_damage_until_it_is_truncated),
		ONE(test_a_segment_that_compaction_emptied_is_no_damage),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
