/* If this fails, a file system call that fails loses acknowledged records, or a shortage outlasts
 * its cause. One workload runs again and again, each time with another call failing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/say.h"
#include "unit/broker/replica/controlled.h"

#define ROUNDS 6
#define PRODUCER 7

struct sweep {
	struct world world;
	bool is_armed;
	int calls, fail_at, code;
	int failure_count; /* calls that fail in a row */
	bool has_fsync_failed;
	int64_t acknowledged[2 * ROUNDS + 1]; /* offsets */
	unsigned acknowledged_count;
	int64_t deleted_offset;
};

static struct sweep sweep;

static bool fails(void)
{
	if (!sweep.is_armed || !sweep.world.set)
		return false;
	sweep.calls++;
	return sweep.calls >= sweep.fail_at && sweep.calls < sweep.fail_at + sweep.failure_count;
}

static int faulty_open(struct env *env, const char *path, unsigned flags)
{
	return fails() ? sweep.code : env_posix_ops.open(env, path, flags);
}

static ssize_t faulty_pread(struct env *env, int fd, void *data, size_t len, int64_t pos)
{
	return fails() ? sweep.code : env_posix_ops.pread(env, fd, data, len, pos);
}

static ssize_t faulty_pwrite(struct env *env, int fd, const void *data, size_t len, int64_t pos)
{
	if (!fails())
		return env_posix_ops.pwrite(env, fd, data, len, pos);
	assert_true(env_posix_ops.pwrite(env, fd, data, len / 2, pos) >= 0);
	return sweep.code;
}

static int faulty_truncate(struct env *env, int fd, int64_t size_bytes)
{
	return fails() ? sweep.code : env_posix_ops.truncate(env, fd, size_bytes);
}

static int faulty_fsync(struct env *env UNUSED, int fd UNUSED)
{
	if (!fails())
		return 0;
	sweep.has_fsync_failed = true;
	return sweep.code;
}

/* EMFILE comes from opening the directory, not from its fsync. */
static int faulty_fsync_dir(struct env *env UNUSED, const char *path UNUSED)
{
	if (!fails())
		return 0;
	sweep.has_fsync_failed |= sweep.code != -EMFILE;
	return sweep.code;
}

static int faulty_rename(struct env *env, const char *from, const char *to)
{
	return fails() ? sweep.code : env_posix_ops.rename(env, from, to);
}

static int faulty_unlink(struct env *env, const char *path)
{
	return fails() ? sweep.code : env_posix_ops.unlink(env, path);
}

static int faulty_mkdir(struct env *env, const char *path)
{
	return fails() ? sweep.code : env_posix_ops.mkdir(env, path);
}

/* Only those of partitions: a broker that cannot list its log directories does not start. */
static int faulty_list(struct env *env, const char *path,
		       int (*entry)(void *ctx, const char *name, bool is_dir), void *ctx)
{
	if (strcmp(path, sweep.world.paths[0]) != 0 && fails())
		return sweep.code;
	return env_posix_ops.list(env, path, entry, ctx);
}

static void restart(struct world *w, bool is_clean)
{
	bool was_armed = sweep.is_armed;

	sweep.is_armed = false;
	world_stop(w, is_clean);
	sweep.is_armed = was_armed;
	w->dir_failed_count = 0;
	world_start(w);
}

/* Only a failed disk needs a restart. */
static struct partition *serving(struct world *w)
{
	for (int second = 0; !partition_is_leader(replica(w)); second++) {
		assert_true(second < 30);
		if (w->dir_failed_count > 0) {
			assert_true(sweep.code == -EIO || sweep.has_fsync_failed);
			restart(w, false);
		}
		pass_seconds(w, 1);
	}
	return replica(w);
}

/* Retries, as a producer or a coordinator does. */
static void append(struct world *w, const uint8_t *data, size_t len, enum append_origin origin)
{
	struct append_result result = {.error = KERR_KAFKA_STORAGE_ERROR};

	for (int attempt = 0; result.error != KERR_NONE; attempt++) {
		struct slice copy = {.data = arena_memdup(&w->arena, data, len), .len = len};

		assert_int_equal(result.error, KERR_KAFKA_STORAGE_ERROR);
		assert_true(attempt <= sweep.failure_count);
		partition_append_txn(serving(w), copy, origin, -1, &(struct append_txn){0},
				     &w->arena, &result);
	}
	sweep.acknowledged[sweep.acknowledged_count++] = result.base_offset;
}

static void append_record(struct world *w, int32_t sequence)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	struct slice batch;

	options.producer_id = PRODUCER;
	options.producer_epoch = 0;
	options.base_sequence = sequence;
	options.is_transactional = true;
	batch_builder_init(&builder, &options);
	assert_int_equal(
		batch_builder_add(&builder, env_wall_ms(&w->env), SLICE_NULL, SLICE_NULL, NULL, 0),
		0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	append(w, batch.data, batch.len, APPEND_CLIENT);
	slice_unref(&batch);
	batch_builder_fini(&builder);
}

static enum kafka_error read_at(struct world *w, int64_t offset, struct read_result *result,
				struct batch *b)
{
	struct read_options options = {.offset = offset,
				       .bytes_max = 1,
				       .whole_first_batch = true,
				       .isolation = READ_COMMITTED,
				       .leader_epoch = -1,
				       .last_fetched_epoch = -1};
	struct partition *p = serving(w);
	struct slice bytes;

	partition_read(p, &options, &w->arena, result);
	if (result->error == KERR_NONE && partition_read_bytes(p, result, NULL, &bytes) == 0) {
		assert_int_equal(batch_parse(b, bytes.data, bytes.len), 0);
		assert_true(batch_crc_ok(b));
		slice_unref(&bytes);
	}
	return result->error;
}

/* Aborted transactions in several segments, a clean restart, a crash, DeleteRecords, a read. */
static void workload(struct world *w)
{
	uint8_t marker[BATCH_MARKER_BYTES];
	struct read_result result;
	int64_t low_watermark;
	struct batch b;

	world_apply(w);
	for (int32_t round = 0; round < ROUNDS; round++) {
		append_record(w, round);
		batch_write_marker(marker, PRODUCER, 0, 0, false, env_wall_ms(&w->env), 0);
		append(w, marker, sizeof(marker), APPEND_COORDINATOR);
		pass_seconds(w, round % 2 ? 2 : 0);
		if (round == 2 || round == 4) {
			(void)serving(w);
			restart(w, round == 2);
		}
	}
	sweep.deleted_offset = sweep.acknowledged[4];
	(void)partition_delete_records(serving(w), sweep.deleted_offset, &low_watermark);
	world_now_ms += 300000; /* retention runs, then the files go */
	pass_seconds(w, 1);
	world_now_ms += 60000;
	pass_seconds(w, 1);
	(void)read_at(w, sweep.deleted_offset, &result, &b);
}

static void check_records(struct world *w)
{
	for (unsigned i = 0; i < sweep.acknowledged_count; i++) {
		struct read_result result;
		struct batch b = {0};

		if (sweep.acknowledged[i] < sweep.deleted_offset)
			continue;
		assert_int_equal(read_at(w, sweep.acknowledged[i], &result, &b), KERR_NONE);
		assert_int_equal(b.base_offset, sweep.acknowledged[i]);
		if (i % 2)
			continue;
		assert_int_equal(b.base_sequence, i / 2);
		assert_true(result.aborted_count > 0);
		assert_int_equal(result.aborted[0].first_offset, b.base_offset);
	}
}

/* False: the workload has fewer calls. */
static bool run(int code, int fail_at, int failure_count)
{
	struct world *w = &sweep.world;
	bool clean;

	sweep = (struct sweep){.code = code, .fail_at = fail_at, .failure_count = failure_count};
	world_init(w, 1, NULL, 0);
	controlled_topic(w, 1);
	world_ops.open = faulty_open;
	world_ops.pread = faulty_pread;
	world_ops.pwrite = faulty_pwrite;
	world_ops.truncate = faulty_truncate;
	world_ops.fsync = faulty_fsync;
	world_ops.fsync_dir = faulty_fsync_dir;
	world_ops.rename = faulty_rename;
	world_ops.unlink = faulty_unlink;
	world_ops.mkdir = faulty_mkdir;
	world_ops.list = faulty_list;
	sweep.is_armed = true;
	workload(w);
	sweep.is_armed = false;
	check_records(w);
	sweep.is_armed = true;
	(void)replica_set_close(w->set, &clean);
	sweep.is_armed = false;
	restart(w, false);
	check_records(w);
	world_fini(w);
	return sweep.calls >= fail_at;
}

static void sweep_with(int code, int failure_count)
{
	int n = 1;

	while (run(code, n, failure_count))
		n++;
	assert_true(n > 100);
}

/* A shortage lasts, so the recovery from the first failure meets it too. */
static void test_no_space(void **state UNUSED)
{
	sweep_with(-ENOSPC, 2);
}

static void test_no_descriptors(void **state UNUSED)
{
	sweep_with(-EMFILE, 4);
}

static void test_io_error(void **state UNUSED)
{
	sweep_with(-EIO, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_no_space),
		cmocka_unit_test(test_no_descriptors),
		cmocka_unit_test(test_io_error),
	};

	say_set_level(SAY_NONE);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
