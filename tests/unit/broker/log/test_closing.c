/* If these fail, a shutdown syncs one log at a time, skips a sync, or misses a failed disk. */
#include "log_fixture.h"

#include "log/closing.h"

#include <pthread.h>

#define LOG_COUNT 70
#define OVERLAP 32
#define OVERLAP_WAIT_MS 60000

static struct fixture f;
static struct log *logs[LOG_COUNT];
static int results[LOG_COUNT];
static atomic_int sync_count, awaited_count;
static pthread_t shard;

/* No sync ends before `awaited_count` have begun. */
static int overlapping_fsync(struct env *env UNUSED, int fd UNUSED)
{
	sync_count++;
	for (int i = 0; i < OVERLAP_WAIT_MS && sync_count < awaited_count; i++)
		usleep(1000);
	return sync_count < atomic_exchange(&awaited_count, 0) ? -EIO : 0;
}

static int counted_fsync_dir(struct env *env, const char *path UNUSED)
{
	return overlapping_fsync(env, -1);
}

static int failing_fsync_dir(struct env *env UNUSED, const char *path)
{
	return strstr(path, "/topic-42") ? -EIO : 0;
}

static void failed_on_shard(void *ctx, struct log *log, int rc, const char *text)
{
	assert_true(pthread_equal(pthread_self(), shard));
	fixture_failed(ctx, log, rc, text);
}

static int setup(void **state UNUSED)
{
	fixture_init(&f);
	shard = pthread_self();
	f.options.failed = failed_on_shard;
	for (int i = 0; i < LOG_COUNT; i++) {
		(void)snprintf(f.path, sizeof(f.path), "%s/topic-%d", f.root, i);
		fixture_open_log(&f);
		append_ok(&f, (struct batch_spec){0});
		logs[i] = f.log;
	}
	f.log = NULL;
	return 0;
}

static int teardown(void **state UNUSED)
{
	fixture_fini(&f);
	return 0;
}

static void test_the_syncs_of_log_close_overlap(void **state UNUSED)
{
	f.ops.fsync = overlapping_fsync;
	f.ops.fsync_dir = counted_fsync_dir;
	assert_int_equal(log_close(logs[0], NULL), 0);
	int syncs_per_log = sync_count;

	awaited_count = syncs_per_log + OVERLAP;
	log_close_all(f.pool, logs + 1, LOG_COUNT - 1, results, parallel_run);
	assert_int_equal(f.failed_count, 0);
	assert_int_equal(sync_count, LOG_COUNT * syncs_per_log);
}

static void test_a_failed_disk_is_reported(void **state UNUSED)
{
	f.ops.fsync_dir = failing_fsync_dir;
	log_close_all(f.pool, logs, LOG_COUNT, results, parallel_run);
	assert_int_equal(f.failed_count, 1);
	for (int i = 0; i < LOG_COUNT; i++)
		assert_int_equal(results[i], i == 42 ? E_OFFLINE : 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_the_syncs_of_log_close_overlap),
		TEST(test_a_failed_disk_is_reported),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
