/* If these fail, a power cut takes records that the journal has acknowledged, or a replay brings
 * back records that were removed. */
#include "log_fixture.h"

#include "base/blocking.h"
#include "log/cleaner.h"
#include "log/journal_format.h"
#include "log/journal_replay.h"
#include "sim/disk.h"

enum { LOG_COUNT = 3, OFFSETS_MAX = 2000, SMALL_BYTES = 300 };
#define FIRST_FILE "/data/" JOURNAL_FILE_PREFIX "0.0"
#define FIRST_SEGMENT "/data/topic-0/00000000000000000000.log"

static struct fixture f;
static struct rng rng;
static struct sim_disk *disk;
static struct log_pool_options pool_options;
static struct log *logs[LOG_COUNT];
static int64_t disk_bytes;
static int errors[SIM_FSYNC + 1]; /* of the next operation of each kind */

static struct sim_disk *disk_of(struct env *)
{
	return disk;
}

static int disk_fault(void *, enum sim_fault what)
{
	int rc = errors[what];

	errors[what] = 0;
	return rc;
}

static int disk_space(struct env *, int, int64_t *free_bytes, int64_t *total_bytes)
{
	*free_bytes = *total_bytes = disk_bytes;
	return 0;
}

static int64_t mono_us(struct env *)
{
	return f.now_ms * 1000;
}

static void run_work(unsigned index)
{
	struct env_work *work = f.works[index];

	f.works[index] = f.works[--f.work_count];
	blocking_allow(true);
	work->run(work);
	blocking_allow(false);
	work->done(work);
}

static void settle(void)
{
	for (log_pool_write_journals(f.pool); f.work_count > 0; log_pool_write_journals(f.pool))
		run_work(0);
}

static void open_log(unsigned index, const struct log_options *options)
{
	snprintf(f.path, sizeof(f.path), "/data/topic-%u", index);
	assert_int_equal(log_open(&logs[index], f.pool, f.path, &f.config, options, nullptr), 0);
	log_set_synchronous(logs[index], true);
}

static int load_dir(void)
{
	struct log_dir *dir;

	blocking_allow(true);
	assert_int_equal(log_dir_open(&dir, &f.env, "/data", nullptr), 0);
	int rc = log_dir_load(dir, nullptr);

	log_dir_close(dir);
	blocking_allow(false);
	return rc;
}

static void start(void)
{
	assert_int_equal(load_dir(), 0);
	f.pool = log_pool_new(&f.env, &pool_options);
	for (unsigned i = 0; i < LOG_COUNT; i++)
		open_log(i, &f.options);
}

/* The process ends first, so that the works that it leaves change nothing. */
static void cut_power(void)
{
	sim_disk_crash(disk);
	for (unsigned i = 0; i < LOG_COUNT; i++) {
		if (logs[i])
			log_abandon(logs[i]);
		logs[i] = nullptr;
	}
	log_pool_free(f.pool);
	f.pool = nullptr;
	while (f.work_count > 0)
		run_work(0);
	sim_disk_power_on(disk);
}

/* A batch of one record, which its timestamp identifies. */
static int try_append(unsigned index, size_t len)
{
	struct batch_spec spec = {.value_len = len, .timestamp = ++f.now_ms, .key = "key"};
	struct log_append_info info;

	f.log = logs[index];
	int rc = append_as(&f, &spec, 1, LOG_ORIGIN_CLIENT, &info);

	f.log = nullptr;
	return rc;
}

static void append_acknowledged(unsigned index, size_t len)
{
	assert_int_equal(try_append(index, len), 0);
	settle();
	assert_int_equal(log_acknowledged_end(logs[index]), log_end_offset(logs[index]));
}

static int64_t timestamp_at(unsigned index, int64_t offset)
{
	struct slice bytes;
	struct batch b;

	assert_int_equal(log_read_copy(logs[index], offset, 1, log_end_offset(logs[index]), nullptr,
				       &bytes, nullptr),
			 0);
	assert_int_equal(batch_parse(&b, bytes.data, bytes.len), 0);
	slice_unref(&bytes);
	return b.max_timestamp;
}

static int64_t size_of(const char *path)
{
	struct env_stat st;

	return f.ops.stat(&f.env, path, &st) == 0 ? st.size_bytes : -1;
}

static void overwrite(const char *path, int64_t pos, const void *data, size_t len)
{
	int fd = f.ops.open(&f.env, path, ENV_WRITE);

	assert_int_equal(env_write(&f.env, fd, data, len, pos), 0);
	f.ops.close(&f.env, fd);
}

static void shorten(const char *path, int64_t size_bytes)
{
	int fd = f.ops.open(&f.env, path, ENV_WRITE);

	assert_int_equal(f.ops.truncate(&f.env, fd, size_bytes), 0);
	f.ops.close(&f.env, fd);
}

static void pass_seconds(int seconds)
{
	f.now_ms += seconds * INT64_C(1000);
	log_pool_tick(f.pool);
	settle();
}

/* Each log has one record in its segment, and one that only the journal has. */
static int setup(void **)
{
	fixture_init(&f);
	log_pool_free(f.pool);
	rng_init(&rng, 1);
	disk = sim_disk_new(&(struct sim_disk_options){&rng, disk_fault, nullptr, 200000});
	f.ops = (struct env_ops){.wall_ms = f.ops.wall_ms,
				 .mono_us = mono_us,
				 .random = f.ops.random,
				 .space = disk_space,
				 .work = f.ops.work};
	sim_disk_ops(&f.ops, disk_of);
	f.defer_work = true;
	f.config.segment_bytes = 4 << 20;
	f.options.topic_id = (struct uuid){{1}};
	disk_bytes = 20 << 20; /* a file takes 26 writes */
	pool_options = (struct log_pool_options){.journal_count = 1, .defers_journals = true};
	start();
	for (unsigned i = 0; i < 2 * LOG_COUNT; i++)
		append_acknowledged(i % LOG_COUNT, SMALL_BYTES);
	return 0;
}

static int teardown(void **)
{
	cut_power();
	blocking_allow(true);
	fixture_fini(&f);
	sim_disk_free(disk);
	return 0;
}

static void assert_survives(unsigned index)
{
	int64_t end_offset = log_end_offset(logs[index]);
	int64_t timestamp = timestamp_at(index, end_offset - 1);

	cut_power();
	start();
	assert_int_equal(log_end_offset(logs[index]), end_offset);
	assert_int_equal(timestamp_at(index, end_offset - 1), timestamp);
}

static void all_waiting_logs_share_one_sync(void **)
{
	uint64_t before = sim_disk_sync_count(disk);

	for (unsigned i = 0; i < LOG_COUNT; i++) {
		assert_int_equal(try_append(i, SMALL_BYTES), 0);
		assert_int_equal(log_acknowledged_end(logs[i]), 2);
		assert_true(log_is_syncing(logs[i]));
	}
	settle();
	assert_int_equal(sim_disk_sync_count(disk), before + 1);
	for (unsigned i = 0; i < LOG_COUNT; i++)
		assert_int_equal(log_acknowledged_end(logs[i]), 3);
	assert_survives(2);
}

static void a_flush_does_not_delay_acknowledgments(void **)
{
	log_flush_later(logs[0], 2);
	assert_int_equal(try_append(0, SMALL_BYTES), 0);
	log_pool_write_journals(f.pool);
	assert_int_equal(f.work_count, 2);
	run_work(1);
	assert_int_equal(log_acknowledged_end(logs[0]), 3);
	assert_survives(0);
}

static void a_large_batch_syncs_its_own_file(void **)
{
	disk_bytes = INT64_C(1) << 40;
	int64_t size_bytes = size_of(FIRST_FILE);

	assert_int_equal(try_append(0, JOURNAL_BATCHES_BYTES_MAX), 0);
	assert_int_equal(try_append(0, SMALL_BYTES), 0);
	settle();
	assert_int_equal(log_acknowledged_end(logs[0]), 4);
	assert_int_equal(size_of(FIRST_FILE), size_bytes);
	assert_survives(0);
}

static void earlier_unacknowledged_records_are_included(void **)
{
	log_set_synchronous(logs[0], false);
	assert_int_equal(try_append(0, 5000), 0);
	log_set_synchronous(logs[0], true);
	append_acknowledged(0, SMALL_BYTES);
	assert_survives(0);
}

static void the_files_are_bounded_and_reused(void **)
{
	for (int i = 0; i < 200; i++)
		append_acknowledged(1, SMALL_BYTES);
	assert_in_range(size_of(FIRST_FILE), 1, (disk_bytes / 200) + JOURNAL_BLOCK_BYTES);
	assert_survives(0);
}

static void logs_sync_their_own_files_while_it_is_full(void **)
{
	log_pause_flushes(logs[0], true); /* so its entry cannot be retired */
	for (int i = 0; i < 200; i++)
		append_acknowledged(1, SMALL_BYTES);
	assert_survives(0);
	assert_int_equal(log_end_offset(logs[1]), 202);
}

static void logs_sync_their_own_files_if_it_has_no_space(void **)
{
	for (enum sim_fault what = SIM_WRITE; what <= SIM_FSYNC; what++) {
		assert_int_equal(try_append(0, SMALL_BYTES), 0);
		errors[what] = -ENOSPC;
		settle();
		assert_int_equal(log_acknowledged_end(logs[0]), log_end_offset(logs[0]));
		append_acknowledged(0, SMALL_BYTES);
	}
	assert_int_equal(f.failed_count, 0);
	assert_survives(0);
}

static void a_replay_without_space_keeps_the_journal(void **)
{
	struct log_dir *dir;
	struct err err = {};

	cut_power();
	blocking_allow(true);
	assert_int_equal(log_dir_open(&dir, &f.env, "/data", nullptr), 0);
	errors[SIM_WRITE] = -ENOSPC;
	assert_int_equal(log_dir_load(dir, &err), -ENOSPC);
	assert_non_null(strstr(err.text, "do not remove " JOURNAL_FILE_PREFIX));
	log_dir_close(dir);
	start();
	for (unsigned i = 0; i < LOG_COUNT; i++)
		assert_int_equal(log_end_offset(logs[i]), 2);
}

static void a_failed_sync_acknowledges_nothing(void **)
{
	assert_int_equal(try_append(0, SMALL_BYTES), 0);
	errors[SIM_FSYNC] = -EIO;
	settle();
	assert_true(log_is_offline(logs[0]));
	assert_int_equal(log_synced_offset(logs[0]), 2);
	assert_survives(1);
}

static void entries_outlive_a_failed_sync_of_their_segment(void **)
{
	errors[SIM_FSYNC] = -EIO;
	pass_seconds(30);
	for (unsigned i = 0; i < LOG_COUNT; i++) {
		log_abandon(logs[i]);
		logs[i] = nullptr;
	}
	for (int i = 0; i < 4; i++)
		pass_seconds(30);
	cut_power();
	start();
	for (unsigned i = 0; i < LOG_COUNT; i++)
		assert_int_equal(log_end_offset(logs[i]), 2);
}

static void nothing_is_left_of_old_entries(void **)
{
	for (int i = 0; i < 3; i++)
		pass_seconds(30);
	assert_int_equal(size_of(FIRST_FILE), 0);
	assert_survives(0);
}

static void a_closed_log_keeps_its_records(void **)
{
	log_abandon(logs[0]);
	logs[0] = nullptr;
	for (int i = 0; i < 3; i++)
		pass_seconds(30);
	assert_int_equal(size_of(FIRST_FILE), 0);
	cut_power();
	start();
	assert_int_equal(log_end_offset(logs[0]), 2);
}

/* As after a shortage. Only the first log has records that its segment lacks. */
static struct log_options close_first_log(void)
{
	struct log_options options = log_reopen_options(logs[0]);

	log_abandon(logs[0]);
	logs[0] = nullptr;
	for (unsigned i = 1; i < LOG_COUNT; i++)
		log_flush_later(logs[i], 2);
	settle();
	return options;
}

static void assert_only_a_start_reopens(const struct log_options *options)
{
	assert_int_equal(log_open(&logs[0], f.pool, "/data/topic-0", &f.config, options, nullptr),
			 -EIO);
	for (int i = 0; i < 4; i++)
		pass_seconds(30);
	cut_power();
	start();
	assert_int_equal(log_end_offset(logs[0]), 2);
}

static void entries_outlive_a_failed_sync_while_their_log_is_reopened(void **)
{
	struct log_options options = close_first_log();

	errors[SIM_FSYNC] = -EIO;
	assert_only_a_start_reopens(&options);
}

static void entries_outlive_a_failed_sync_while_their_log_is_closed(void **)
{
	struct log_options options = close_first_log();

	errors[SIM_FSYNC] = -EIO;
	pass_seconds(30);
	assert_only_a_start_reopens(&options);
}

static void truncated_records_do_not_return(void **)
{
	append_acknowledged(0, SMALL_BYTES);
	assert_int_equal(log_truncate_to(logs[0], 2, nullptr), 0);
	settle();
	assert_survives(0);
}

static void compacted_records_do_not_return(void **)
{
	struct cleaner *cleaner = cleaner_new(&f.env, nullptr);

	f.config.cleanup_compact = true;
	log_configure(logs[0], &f.config);
	log_pause_flushes(logs[0], true);
	assert_int_equal(log_roll(logs[0], nullptr), 0);
	log_set_high_watermark(logs[0], 2);
	cleaner_start(cleaner, logs[0]);
	while (cleaner_step(cleaner, 1 << 20) > 0)
		settle();
	cleaner_free(cleaner);
	settle();
	int64_t size_bytes = size_of(FIRST_SEGMENT);

	assert_in_range(size_bytes, 1, 2 * SMALL_BYTES);
	assert_survives(0);
	assert_int_equal(size_of(FIRST_SEGMENT), size_bytes);
}

static void a_later_log_of_the_same_name_gets_nothing(void **)
{
	assert_int_equal(log_delete(logs[0], nullptr), 0);
	assert_int_equal(log_delete(logs[1], nullptr), 0);
	logs[1] = nullptr;
	open_log(0, &f.options);
	append_acknowledged(0, SMALL_BYTES);
	cut_power();
	assert_int_equal(load_dir(), 0);
	assert_int_equal(size_of("/data/topic-1"), -1);
	start();
	assert_int_equal(log_end_offset(logs[0]), 1);
}

static void a_stray_log_is_replayed(void **)
{
	static const char stray[] = "/data/topic-0.0123456789abcdef0123456789abcdef-stray";
	char *segment = xasprintf("%s/00000000000000000000.log", stray);
	int64_t size_bytes = size_of(FIRST_SEGMENT);

	cut_power();
	shorten(FIRST_SEGMENT, size_bytes / 2);
	assert_int_equal(f.ops.rename(&f.env, "/data/topic-0", stray), 0);
	assert_int_equal(load_dir(), 0);
	assert_int_equal(size_of(segment), size_bytes);
	free(segment);
}

/* Gives the segment of the first log, as it was before the cut. */
static char *cut_power_with_copy(size_t *len)
{
	char *data;

	assert_int_equal(env_read_file(&f.env, FIRST_SEGMENT, 1 << 20, &data, len), 0);
	cut_power();
	overwrite(FIRST_SEGMENT, 0, data, *len);
	return data;
}

static void a_torn_base_offset_is_rewritten(void **)
{
	size_t len;
	char *data = cut_power_with_copy(&len);

	overwrite(FIRST_SEGMENT, (int64_t)len / 2, (uint8_t[8]){}, 8);
	start();
	assert_int_equal(log_end_offset(logs[0]), 2);
	free(data);
}

static void another_intact_batch_is_kept(void **)
{
	int64_t timestamp = timestamp_at(0, 0);
	size_t len;
	char *data = cut_power_with_copy(&len);

	batch_set_base_offset((uint8_t *)data, 1);
	overwrite(FIRST_SEGMENT, (int64_t)len / 2, data, len / 2);
	start();
	assert_int_equal(timestamp_at(0, 1), timestamp);
	free(data);
}

static void a_damaged_entry_hides_no_later_write(void **)
{
	cut_power();
	overwrite(FIRST_FILE, JOURNAL_HEADER_BYTES + 100, "x", 1);
	start();
	assert_int_equal(log_end_offset(logs[2]), 2);
}

static void an_interrupted_replay_is_repeated_by_other_shards(void **)
{
	cut_power();
	for (enum sim_fault what = SIM_WRITE; what <= SIM_FSYNC; what++) {
		errors[what] = -EIO;
		assert_int_equal(load_dir(), -EIO);
	}
	pool_options.journal_count = pool_options.journal_index = 7;
	start();
	assert_int_equal(size_of(FIRST_FILE), -1);
	assert_survives(0);
	assert_int_equal(log_end_offset(logs[0]), 2);
}

static void readers_learn_of_unreplayed_entries(void **)
{
	struct journal_survey survey = {};
	size_t len;

	free(cut_power_with_copy(&len));
	shorten("/data/topic-1/00000000000000000000.log", (int64_t)len / 2);
	assert_false(journal_is_ahead(&survey, &f.env, "/data/topic-0"));
	assert_true(journal_is_ahead(&survey, &f.env, "/data/topic-1"));
	assert_false(journal_is_ahead(&survey, &f.env, "/other/topic-1"));
	assert_int_equal(load_dir(), 0);
	assert_false(journal_is_ahead(&survey, &f.env, "/data/topic-1"));
	journal_survey_fini(&survey);
}

static int refuse_journal_names(void *, const char *name, bool)
{
	return strstr(name, JOURNAL_FILE_PREFIX) || strstr(name, JOURNAL_KEY_SUFFIX) ? -EEXIST : 0;
}

static void a_clean_stop_leaves_nothing(void **)
{
	struct log_dir *dir;

	assert_int_equal(try_append(0, SMALL_BYTES), 0);
	blocking_allow(true);
	for (unsigned i = 0; i < LOG_COUNT; i++) {
		assert_int_equal(log_close(logs[i], nullptr), 0);
		logs[i] = nullptr;
	}
	assert_int_equal(log_dir_open(&dir, &f.env, "/data", nullptr), 0);
	assert_int_equal(log_dir_mark_clean(dir, 1, nullptr), 0);
	log_dir_close(dir);
	assert_int_equal(f.ops.list(&f.env, "/data", refuse_journal_names, nullptr), 0);
	assert_int_equal(f.ops.list(&f.env, "/data/topic-0", refuse_journal_names, nullptr), 0);
}

/* ---- Any history, cut at any step ------------------------------------------------------------ */

struct model {
	int64_t timestamps[OFFSETS_MAX];
	int64_t acknowledged_end; /* a crash leaves at least this, */
	int64_t possible_end;     /* and at most this */
};

static struct model models[LOG_COUNT];

static void model_reload(unsigned index)
{
	struct model *m = &models[index];

	m->acknowledged_end = m->possible_end = log_end_offset(logs[index]);
	for (int64_t offset = 0; offset < m->possible_end; offset++)
		m->timestamps[offset] = timestamp_at(index, offset);
}

static void model_check(unsigned index)
{
	struct model *m = &models[index];
	int64_t end_offset = log_end_offset(logs[index]);

	assert_in_range(end_offset, m->acknowledged_end, m->possible_end);
	for (int64_t offset = 0; offset < end_offset; offset++)
		assert_int_equal(timestamp_at(index, offset), m->timestamps[offset]);
}

static void model_append(unsigned index)
{
	struct model *m = &models[index];
	int64_t offset = log_end_offset(logs[index]);

	/* Equal sizes put new batches where truncated ones were. */
	if (try_append(index, rng_below(&rng, 10) ? SMALL_BYTES : 9000) < 0)
		return;
	m->timestamps[offset] = f.now_ms;
	m->possible_end = offset + 1;
}

static void model_truncate(unsigned index)
{
	int64_t offset = MAX(log_end_offset(logs[index]) - (int64_t)rng_below(&rng, 6), 0);

	assert_int_equal(log_truncate_to(logs[index], offset, nullptr), 0);
	models[index].acknowledged_end = MIN(models[index].acknowledged_end, offset);
}

/* As after a shortage. */
static void model_reopen(unsigned index)
{
	struct log_options options = log_reopen_options(logs[index]);

	if (log_is_busy(logs[index]))
		return;
	log_abandon(logs[index]);
	open_log(index, &options);
	model_check(index);
}

static void model_step(void)
{
	unsigned index = (unsigned)rng_below(&rng, LOG_COUNT);
	uint64_t choice = rng_below(&rng, 200);

	if (choice < 50) {
		model_append(index);
	} else if (choice < 54) {
		model_truncate(index);
	} else if (choice < 56) {
		(void)!log_roll(logs[index], nullptr);
	} else if (choice < 57) {
		model_reopen(index);
	} else if (choice < 60) {
		f.now_ms += 15'000;
		log_pool_tick(f.pool);
		(void)log_tick(logs[index]);
	} else if (choice < 110) {
		log_pool_write_journals(f.pool);
	} else if (f.work_count > 0) {
		run_work((unsigned)rng_below(&rng, f.work_count));
	}
	for (unsigned i = 0; i < LOG_COUNT; i++) {
		struct model *m = &models[i];

		m->acknowledged_end = MAX(m->acknowledged_end, log_acknowledged_end(logs[i]));
		if (log_is_writable(logs[i]))
			m->possible_end = log_end_offset(logs[i]);
	}
}

static void acknowledged_records_survive_a_cut_at_any_step(void **state)
{
	for (uint64_t seed = 1; seed <= 100; seed++) {
		rng_init(&rng, seed);
		for (int cut = 0; cut < 3; cut++) {
			for (unsigned i = 0; i < LOG_COUNT; i++)
				model_reload(i);
			for (uint64_t steps = rng_below(&rng, 600); steps > 0; steps--)
				model_step();
			cut_power();
			start();
			for (unsigned i = 0; i < LOG_COUNT; i++)
				model_check(i);
		}
		teardown(state);
		setup(state);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(all_waiting_logs_share_one_sync),
		TEST(a_flush_does_not_delay_acknowledgments),
		TEST(a_large_batch_syncs_its_own_file),
		TEST(earlier_unacknowledged_records_are_included),
		TEST(the_files_are_bounded_and_reused),
		TEST(logs_sync_their_own_files_while_it_is_full),
		TEST(logs_sync_their_own_files_if_it_has_no_space),
		TEST(a_replay_without_space_keeps_the_journal),
		TEST(a_failed_sync_acknowledges_nothing),
		TEST(entries_outlive_a_failed_sync_of_their_segment),
		TEST(nothing_is_left_of_old_entries),
		TEST(a_closed_log_keeps_its_records),
		TEST(entries_outlive_a_failed_sync_while_their_log_is_reopened),
		TEST(entries_outlive_a_failed_sync_while_their_log_is_closed),
		TEST(truncated_records_do_not_return),
		TEST(compacted_records_do_not_return),
		TEST(a_later_log_of_the_same_name_gets_nothing),
		TEST(a_stray_log_is_replayed),
		TEST(a_torn_base_offset_is_rewritten),
		TEST(another_intact_batch_is_kept),
		TEST(a_damaged_entry_hides_no_later_write),
		TEST(an_interrupted_replay_is_repeated_by_other_shards),
		TEST(readers_learn_of_unreplayed_entries),
		TEST(a_clean_stop_leaves_nothing),
		TEST(acknowledged_records_survive_a_cut_at_any_step),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
