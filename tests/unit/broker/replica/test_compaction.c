/* If these fail, compaction brings deleted keys back in a replica that moves or lags, or finds
 * damage without the replica handing over. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/replica_int.h"
#include "unit/broker/replica/controlled.h"

#include <fcntl.h>

static int setup(void **state)
{
	return world_setup(state, 2);
}

static void compacted_topic(struct world *w, int replica_count)
{
	controlled_topic(w, replica_count);
	world_topic_config(w, "t", "cleanup.policy", "compact");
	world_topic_config(w, "t", "delete.retention.ms", "1000");
	world_topic_config(w, "t", "min.cleanable.dirty.ratio", "0");
}

static void create(struct world *w, int replica_count)
{
	compacted_topic(w, replica_count);
	world_apply(w);
	pass_seconds(w, 1);
}

/* One committed record in a closed segment; a NULL value makes it a tombstone. */
static void put(struct world *w, const char *key, const char *value)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct slice k = {.data = (const uint8_t *)key, .len = strlen(key)};
	struct slice v = {.data = (const uint8_t *)value, .len = value ? strlen(value) : 0};
	struct append_result result;
	struct batch_builder builder;
	struct slice batch;

	batch_builder_init(&builder, &options);
	assert_int_equal(batch_builder_add(&builder, env_wall_ms(&w->env), k, v, NULL, 0), 0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	batch_builder_fini(&builder);
	partition_append(replica(w), batch, APPEND_CLIENT, 1, &w->arena, &result);
	slice_unref(&batch);
	assert_int_equal(result.error, KERR_NONE);
	log_set_high_watermark(replica(w)->log, result.last_offset + 1);
	assert_int_equal(log_roll(replica(w)->log, NULL), 0);
}

static bool has_value(struct log *log, uint8_t key)
{
	int64_t offset = 0, end_offset = log_end_offset(log);
	bool has = false;

	while (offset < end_offset) {
		struct record_iter it;
		struct slice bytes;
		struct record r;
		struct batch b;

		assert_int_equal(log_read_copy(log, offset, 1, end_offset, NULL, &bytes, NULL), 0);
		assert_int_equal(batch_parse(&b, bytes.data, bytes.len), 0);
		assert_int_equal(record_iter_init(&it, &b, NULL, 0), 0);
		while (record_next(&it, &r) == 1)
			if (r.key.data[0] == key)
				has = r.value.data != NULL;
		offset = batch_next_offset(&b);
		slice_unref(&bytes);
	}
	return has;
}

static void set_move_rate(struct world *w, const char *rate)
{
	const struct config_entry entry = {
		STR_LIT("replica.alter.log.dirs.io.max.bytes.per.second"), str_of(rate)};
	struct config *config = config_with_dynamic(w->config, &entry, 1, NULL, 0);

	replica_set_configure(w->set, config);
	config_unref(config);
}

static void test_a_slow_move_misses_no_tombstone(void **state)
{
	struct world *w = *state;
	unsigned to;

	create(w, 1);
	to = 1 - replica(w)->dir;
	put(w, "a", "deleted later");
	put(w, "b", "kept");
	set_move_rate(w, "1");
	assert_int_equal(partition_move(replica(w), to), KERR_NONE);
	pass_seconds(w, 1);
	put(w, "a", NULL);
	for (int i = 0; i < 3; i++) {
		put(w, "b", "kept");
		pass_seconds(w, 17);
	}
	assert_int_equal(log_end_offset(replica(w)->future), 1);
	set_move_rate(w, "1000000");
	pass_seconds(w, 12);
	assert_int_equal(replica(w)->dir, to);
	assert_false(has_value(replica(w)->log, 'a'));
	assert_true(has_value(replica(w)->log, 'b'));
	pass_seconds(w, 17);
	assert_true(log_cleaner_offset(replica(w)->log) > 0);
}

static void test_the_checkpoint_of_a_deleted_topic_hides_no_record(void **state)
{
	struct world *w = *state;

	world_topic(w, "t", world_id(2));
	world_partition(w, world_id(2), 0, WORLD_NODE, 1);
	world_apply(w);
	world_stop(w, true);
	write_cleaner_checkpoint(w, 1);
	world_remove_topic(w, world_id(2));
	compacted_topic(w, 1);
	world_start(w);
	pass_seconds(w, 1);
	put(w, "a", "deleted");
	world_stop(w, false);
	world_start(w);
	assert_int_equal(log_cleaner_offset(replica(w)->log), -1);
}

static bool has_batch_at(struct world *w, int64_t offset)
{
	struct log_read_result read;

	assert_int_equal(log_read(replica(w)->log, offset, 1, true, INT64_MAX, NULL, &read, NULL),
			 0);
	file_unref(read.records.file);
	return read.first_offset == offset;
}

/* Runs one round under that leader, with the first `isr_count` replicas in sync. */
static void compact(struct world *w, int32_t leader, int isr_count)
{
	world_lead(w, TOPIC_ID, 0, WORLD_NODE);
	world_apply(w);
	put(w, "b", "kept");
	world_lead(w, TOPIC_ID, 0, leader);
	world_isr(w, TOPIC_ID, 0, (int32_t[]){1, 2, 3}, isr_count);
	world_apply(w);
	pass_seconds(w, 17);
	assert_int_equal(log_cleaner_offset(replica(w)->log), log_end_offset(replica(w)->log));
}

static void test_markers_wait_for_every_replica(void **state)
{
	enum { VALUE, TOMBSTONE, ABORT };
	static const struct {
		int32_t leader;
		int isr_count;
		bool are_kept;
	} rounds[] = {
		{1, 2, true}, {1, 2, true}, {2, 2, true}, {2, 2, true},
		{1, 3, true}, {1, 2, true}, {2, 2, true}, {2, 3, false},
	};
	struct world *w = *state;

	create(w, 3);
	put(w, "a", "deleted");
	put(w, "a", NULL);
	/* The producer's last batch always stays, so a second marker follows. */
	for (int16_t epoch = 0; epoch < 2; epoch++) {
		struct log_marker marker = {.producer_id = 7, .producer_epoch = epoch};
		struct log_append_info info;

		assert_int_equal(log_append_marker(replica(w)->log, &marker, &info, NULL), 0);
	}
	for (size_t i = 0; i < ARRAY_LEN(rounds); i++) {
		compact(w, rounds[i].leader, rounds[i].isr_count);
		assert_false(has_batch_at(w, VALUE));
		assert_int_equal(has_batch_at(w, TOMBSTONE), rounds[i].are_kept);
		assert_int_equal(has_batch_at(w, ABORT), rounds[i].are_kept);
	}
}

/* A truncation can leave a log's end among offsets that compaction has removed. */
static void check_move_of_gap(struct world *w, bool has_record)
{
	int64_t end_offset = has_record + 1;
	struct partition *p;
	unsigned to;

	create(w, 1);
	p = replica(w);
	to = 1 - p->dir;
	if (has_record)
		put(w, "a", "kept");
	put(w, "b", "overwritten");
	put(w, "b", "truncated");
	pass_seconds(w, 17);
	assert_int_equal(log_cleaner_offset(p->log), end_offset + 1);
	assert_int_equal(log_truncate_to(p->log, end_offset, NULL), 0);

	assert_int_equal(partition_move(p, to), KERR_NONE);
	pass_seconds(w, 4);
	assert_int_equal(p->dir, to);
	world_stop(w, false);
	world_start(w);
	pass_seconds(w, 1);
	p = replica(w);
	assert_int_equal(log_start_offset(p->log), 0);
	assert_int_equal(log_end_offset(p->log), end_offset);
	put(w, "c", "appended");
	assert_int_equal(has_value(p->log, 'a'), has_record);
	assert_false(has_value(p->log, 'b'));
	assert_true(has_value(p->log, 'c'));
}

static void test_a_log_that_ends_in_a_gap_moves(void **state)
{
	check_move_of_gap(*state, true);
}

static void test_a_log_that_is_only_a_gap_moves(void **state)
{
	check_move_of_gap(*state, false);
}

static void test_damage_hands_the_partition_over(void **state)
{
	struct world *w = *state;
	struct log *log;
	int fd;

	create(w, 3);
	log = replica(w)->log;
	put(w, "a", "first");
	put(w, "b", "second");
	fd = open(arena_printf(&w->arena, "%s/%020d.log", log_path(log), 1), O_WRONLY);
	assert_int_equal(pwrite(fd, "X", 1, BATCH_HEADER_BYTES + 9), 1);
	close(fd);
	pass_seconds(w, 20);
	assert_int_equal(log_damaged_offset(log), 1);
	assert_int_equal(replica(w)->leader_id, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, world_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_slow_move_misses_no_tombstone),
		TEST(test_the_checkpoint_of_a_deleted_topic_hides_no_record),
		TEST(test_markers_wait_for_every_replica),
		TEST(test_a_log_that_ends_in_a_gap_moves),
		TEST(test_a_log_that_is_only_a_gap_moves),
		TEST(test_damage_hands_the_partition_over),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
