/* Broken if this fails: a shard waits for the disk where it should not, or is told to wait for what
 * it could have at once. */
#include "unit/support.h"

#include "base/env.h"
#include "base/err.h"
#include "base/os/os.h"

#include <fcntl.h>
#include <sys/fsuid.h>
#include <unistd.h>

#define FILE_BYTES (1024 * 1024)
#define NOBODY_UID 65534
#define PAGE_BYTES 4096
#define READAHEAD_BYTES (128 * 1024) /* the kernel's default */
#define CACHESTAT_NUMBER 451

static int file_new(struct env *env)
{
	static char bytes[FILE_BYTES];
	char path[] = "/tmp/kavka-env-XXXXXX";
	int fd = mkstemp(path);

	assert_true(fd >= 0);
	assert_int_equal(unlink(path), 0);
	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (char)(i / PAGE_BYTES);
	assert_int_equal(env_write(env, fd, bytes, sizeof(bytes), 0), 0);
	return fd;
}

static void files_are_opened_without_atime_where_permitted(void **state UNUSED)
{
	char path[] = "/tmp/kavka-env-XXXXXX";
	struct env env;
	int fd;

	env_posix_init(&env);
	close(mkstemp(path));
	fd = env.ops->open(&env, path, 0);
	assert_int_equal(unlink(path), 0);
	assert_true(fd >= 0);
	assert_int_equal((fcntl(fd, F_GETFL) & O_NOATIME) != 0, os_is_linux());
	env.ops->close(&env, fd);

	setfsuid(NOBODY_UID); /* root counts as the owner of every file */
	fd = env.ops->open(&env, "/dev/null", 0);
	setfsuid(geteuid());
	assert_true(fd >= 0);
	env.ops->close(&env, fd);
}

static void what_was_written_is_hot(void **state)
{
	char bytes[3 * PAGE_BYTES];
	struct env env;
	int fd;

	(void)state;
	env_posix_init(&env);
	fd = file_new(&env);
	assert_true(env_is_cached(&env, fd, 0, FILE_BYTES));
	assert_true(env_is_cached(&env, fd, 5000, 1));
	assert_true(env_is_cached(&env, fd, 0, 0));
	assert_int_equal(env_read_cached(&env, fd, bytes, sizeof(bytes), PAGE_BYTES),
			 sizeof(bytes));
	assert_int_equal(bytes[0], 1);
	assert_int_equal(bytes[sizeof(bytes) - 1], 3);
	/* The end of the file is no reason to wait. */
	assert_int_equal(env_read_cached(&env, fd, bytes, 100, FILE_BYTES - 10), 10);
	assert_int_equal(env_read_cached(&env, fd, bytes, 100, FILE_BYTES), 0);
	env.ops->close(&env, fd);
}

static void what_is_on_the_disk_only_is_cold(void **state)
{
	char bytes[PAGE_BYTES];
	struct env env;
	ssize_t got;
	int fd;

	(void)state;
	env_posix_init(&env);
	fd = file_new(&env);
	assert_int_equal(env.ops->fsync(&env, fd), 0);
	assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
	if (env_is_cached(&env, fd, 0, PAGE_BYTES)) {
		env.ops->close(&env, fd);
		skip();	/* a file system in memory, or another writer's sync was under way */
	}
	/* The question itself may have had the kernel read ahead, and that may have arrived. */
	got = env_read_cached(&env, fd, bytes, sizeof(bytes), 0);
	assert_true(got == E_UNCACHED || got == sizeof(bytes));
	assert_int_equal(env_read(&env, fd, bytes, sizeof(bytes), 0), sizeof(bytes));
	assert_int_equal(env_read_cached(&env, fd, bytes, sizeof(bytes), 0), sizeof(bytes));
	env.ops->prefetch(&env, fd, 0, FILE_BYTES);
	for (int64_t pos = 0; pos < FILE_BYTES; pos += PAGE_BYTES)
		assert_int_equal(env_read(&env, fd, bytes, sizeof(bytes), pos), sizeof(bytes));
	assert_true(env_is_cached(&env, fd, 0, FILE_BYTES));
	env.ops->close(&env, fd);
}

/* 0 without cachestat(2). */
static uint64_t cached_bytes(int fd)
{
	uint64_t whole_file[2] = {0}, counts[5] = {0};

	(void)syscall(CACHESTAT_NUMBER, fd, whole_file, counts, 0);
	return counts[0] * (uint64_t)sysconf(_SC_PAGESIZE);
}

static void only_prefetch_reads_the_rest_of_a_partly_cached_range(void **state)
{
	struct env env;
	uint64_t before;
	char byte;
	int fd;

	(void)state;
	env_posix_init(&env);
	fd = file_new(&env);
	assert_int_equal(env.ops->fsync(&env, fd), 0);
	assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
	assert_int_equal(env_read(&env, fd, &byte, 1, 0), 1);
	before = cached_bytes(fd);
	if (!os_is_linux() || before == 0 || before > FILE_BYTES / 2) {
		env.ops->close(&env, fd);
		skip(); /* the file system does not show its page cache */
	}
	assert_false(env_is_cached(&env, fd, 0, FILE_BYTES));
	assert_int_equal(cached_bytes(fd), before);
	/* The probe of a cold range may leave its first page in flight. */
	(void)env_is_cached(&env, fd, FILE_BYTES / 2, READAHEAD_BYTES);
	env.ops->prefetch(&env, fd, FILE_BYTES / 2, READAHEAD_BYTES);
	assert_true(cached_bytes(fd) >= before + READAHEAD_BYTES);
	env.ops->close(&env, fd);
}

static void populate_waits_for_every_page(void **state UNUSED)
{
	static char bytes[FILE_BYTES];
	struct env env;
	int fd;

	env_posix_init(&env);
	fd = file_new(&env);
	assert_int_equal(env.ops->fsync(&env, fd), 0);
	assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
	assert_int_equal(env.ops->populate(&env, fd, 1, FILE_BYTES + PAGE_BYTES), os_is_linux());
	assert_int_equal(env_read_cached(&env, fd, bytes, sizeof(bytes), 0), sizeof(bytes));
	assert_false(env.ops->populate(&env, -1, 0, FILE_BYTES));
	env.ops->close(&env, fd);
}

/* As for a file on overlayfs, cachestat counts no pages although reads do not block. */
static void a_file_without_pages_of_its_own_is_hot(void **state)
{
	int fd = open("/dev/zero", O_RDONLY | O_CLOEXEC);
	struct env env;

	(void)state;
	assert_true(fd >= 0);
	env_posix_init(&env);
	assert_true(env_is_cached(&env, fd, 0, FILE_BYTES));
	env.ops->close(&env, fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(files_are_opened_without_atime_where_permitted),
		cmocka_unit_test(what_was_written_is_hot),
		cmocka_unit_test(what_is_on_the_disk_only_is_cold),
		cmocka_unit_test(only_prefetch_reads_the_rest_of_a_partly_cached_range),
		cmocka_unit_test(populate_waits_for_every_page),
		cmocka_unit_test(a_file_without_pages_of_its_own_is_hot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
