/* If these fail, readers get other bytes than the log has, or each reads the last append back. */
#include "log_fixture.h"

#include "log/tail_cache.h"

static unsigned read_count;
static int64_t now_us;

static ssize_t counted_pread(struct env *env, int fd, void *data, size_t len, int64_t pos)
{
	read_count++;
	return env_posix_ops.pread(env, fd, data, len, pos);
}

static int64_t stopped_mono_us(struct env *env UNUSED)
{
	return now_us;
}

static int setup(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));

	fixture_init(f);
	f->ops.pread = counted_pread;
	f->ops.mono_us = stopped_mono_us;
	fixture_open_log(f);
	*state = f;
	return 0;
}

static int teardown(void **state)
{
	fixture_fini(*state);
	free(*state);
	return 0;
}

/* All batches have the same size. */
static void append_batch(struct fixture *f, bool has_readers)
{
	struct log_append request = {.has_readers = has_readers};
	struct log_append_info info;

	request.data = spec_build(f, &(struct batch_spec){0}, &request.len);
	assert_int_equal(log_append_leader(f->log, &request, &info, NULL), 0);
	assert_int_equal(info.error, KERR_NONE);
	free(request.data);
}

/* Reads and checks one batch. */
static bool is_from_cache(struct fixture *f, int64_t offset, bool verifies)
{
	struct log_read_result read;
	struct slice bytes;
	struct batch b;

	assert_int_equal(log_read(f->log, offset, 1, true, offset + 1, NULL, &read, NULL), 0);
	read_count = 0;
	int rc = verifies ? log_read_range_verified(f->log, &read.records, NULL, &bytes, NULL)
			  : log_read_range(f->log, &read.records, NULL, &bytes, NULL);

	assert_int_equal(rc, 0);
	assert_int_equal(batch_parse(&b, bytes.data, bytes.len), 0);
	assert_int_equal(b.base_offset, offset);
	assert_true(batch_crc_ok(&b));
	slice_unref(&bytes);
	return read_count == 0;
}

static void test_only_the_last_append_is_cached(void **state)
{
	append_batch(*state, true);
	append_batch(*state, true);
	assert_false(is_from_cache(*state, 0, false));
	assert_true(is_from_cache(*state, 1, false));
	append_batch(*state, false);
	assert_false(is_from_cache(*state, 2, false));
}

static void test_verifying_and_late_readers_read_the_file(void **state)
{
	append_batch(*state, true);
	assert_false(is_from_cache(*state, 0, true));
	now_us += TAIL_CACHE_AGE_US_MAX + 1;
	assert_false(is_from_cache(*state, 0, false));
}

static void test_truncation_drops_the_copy(void **state)
{
	struct fixture *f = *state;

	append_batch(f, true);
	append_batch(f, true);
	assert_int_equal(log_truncate_to(f->log, 1, NULL), 0);
	assert_false(is_from_cache(f, 0, false));
}

static void test_entries_are_intact_or_gone(void **state UNUSED)
{
	uint8_t in[TAIL_CACHE_ENTRY_BYTES_MAX], out[TAIL_CACHE_ENTRY_BYTES_MAX];
	struct tail_entry entries[100];
	struct tail_cache cache = {0};

	for (size_t i = 0; i < ARRAY_LEN(entries); i++) {
		memset(in, (int)i, sizeof(in));
		entries[i] = tail_cache_put(&cache, in, 1 + i * 997 % sizeof(in), 0);
		for (size_t j = 0; j <= i; j++) {
			memset(in, (int)j, sizeof(in));
			if (tail_cache_get(&cache, &entries[j], 0, out))
				assert_memory_equal(in, out, entries[j].len);
			else
				assert_true(i - j >= TAIL_CACHE_BYTES / sizeof(in) - 1);
		}
	}
	tail_cache_fini(&cache);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_only_the_last_append_is_cached),
		TEST(test_verifying_and_late_readers_read_the_file),
		TEST(test_truncation_drops_the_copy),
		cmocka_unit_test(test_entries_are_intact_or_gone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
