/* Broken here: a compressed batch or a damaged length field makes a log allocate more than the
 * memory budget, or a batch that is processed in parts comes out wrong. */
#include "log_fixture.h"

#include "base/budget.h"
#include "base/spare.h"
#include "log/cleaner.h"
#include "log/key_map.h"
#include "log/log_int.h"

#define MIB ((size_t)1024 * 1024)
#define BUDGET_BYTES (10 * MIB)
#define RECORD_COUNT 120

static struct fixture f;

static int setup(void **state UNUSED)
{
	budget_init(&(struct budget_options){.bytes = BUDGET_BYTES});
	fixture_init(&f);
	f.config.segment_bytes = INT32_MAX;
	return 0;
}

static int teardown(void **state UNUSED)
{
	assert_int_equal(budget_held(BUDGET_BATCHES), 0);
	fixture_fini(&f);
	for (enum budget_account account = 0; account < BUDGET_ACCOUNT_COUNT; account++)
		assert_int_equal(budget_held(account), 0);
	return 0;
}

/* One record is larger than a part of the stream. */
static size_t value_len(int index)
{
	return index == 7 ? 3 * MIB / 2 : 80000 + (size_t)index;
}

/* Appends a batch that decompresses to more than the budget, without its last `cut_bytes`. The
 * second record supersedes the first. */
static enum kafka_error append_large(enum compression codec, size_t cut_bytes)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct log_append request = {.leader_epoch = 1};
	struct compressor *c = compressor_new();
	uint8_t *value = xmalloc(2 * MIB);
	struct log_append_info info;
	struct batch_builder bb;
	struct slice batch;

	options.codec = codec;
	batch_builder_init(&bb, &options);
	for (int i = 0; i < RECORD_COUNT; i++) {
		uint8_t key[] = {(uint8_t)codec, (uint8_t)MAX(i, 1)};
		struct slice k = {NULL, key, sizeof(key)}, v = {NULL, value, value_len(i)};

		memset(value, i, v.len);
		assert_int_equal(batch_builder_add(&bb, f.now_ms + i, k, v, NULL, 0), 0);
	}
	assert_true(batch_builder_bytes(&bb) > BUDGET_BYTES);
	assert_int_equal(batch_builder_finish(&bb, c, &batch), 0);
	request.data = batch.buf->data;
	request.len = batch.len - cut_bytes;
	put_be32(request.data + 8, (uint32_t)(request.len - BATCH_LOG_OVERHEAD));
	batch_update_crc(request.data);
	assert_int_equal(log_append_leader(f.log, &request, &info, NULL), 0);
	slice_unref(&batch);
	compressor_free(c);
	free(value);
	return info.error;
}

/* Reads the batch in one piece, as a client does. */
static void expect_large(int64_t offset, enum compression codec, int first_index)
{
	struct compressor *c = compressor_new();
	struct record_iter it;
	struct slice bytes;
	struct record r;
	struct batch b;

	assert_int_equal(log_read_copy(f.log, offset, 1, INT64_MAX, NULL, &bytes, NULL), 0);
	assert_int_equal(batch_parse(&b, bytes.data, bytes.len), 0);
	assert_int_equal(batch_codec(&b), codec);
	assert_int_equal(record_iter_init(&it, &b, c, 0), 0);
	for (int i = first_index; i < RECORD_COUNT; i++) {
		assert_int_equal(record_next(&it, &r), 1);
		assert_int_equal(r.offset, offset + i);
		assert_int_equal(r.value.len, value_len(i));
		assert_int_equal(r.value.data[0], i);
		assert_int_equal(memcmp(r.value.data, r.value.data + 1, r.value.len - 1), 0);
	}
	assert_int_equal(record_next(&it, &r), 0);
	slice_unref(&bytes);
	compressor_free(c);
}

static void test_batches_beyond_the_budget_are_searched_and_compacted(void **state UNUSED)
{
	struct cleaner_options options = {.dedupe_bytes = MIB, .load_factor = 0.9};
	struct cleaner *cleaner = cleaner_new(&f.env, &options);
	struct log_timestamp found;

	f.config.cleanup_compact = true;
	fixture_open_log(&f);
	for (enum compression codec = COMPRESSION_GZIP; codec < COMPRESSION_COUNT; codec++) {
		assert_int_equal(append_large(codec, 1), KERR_CORRUPT_MESSAGE);
		assert_int_equal(append_large(codec, 0), KERR_NONE);
	}
	assert_int_equal(log_find_timestamp(f.log, f.now_ms + 99, INT64_MAX, NULL, &found, NULL),
			 0);
	assert_int_equal(found.offset, 99);
	assert_int_equal(log_roll(f.log, NULL), 0);
	log_set_high_watermark(f.log, log_end_offset(f.log));
	f.now_ms += RECORD_COUNT;
	cleaner_start(cleaner, f.log);
	while (!cleaner_is_idle(cleaner))
		assert_true(cleaner_step(cleaner, MIB) >= 0);
	cleaner_free(cleaner);
	for (enum compression codec = COMPRESSION_GZIP; codec < COMPRESSION_COUNT; codec++)
		expect_large((int64_t)(codec - COMPRESSION_GZIP) * RECORD_COUNT, codec, 1);
}

static void test_a_batch_beyond_the_budget_is_recompressed(void **state UNUSED)
{
	f.config.compression = COMPRESSION_ZSTD;
	fixture_open_log(&f);
	assert_int_equal(append_large(COMPRESSION_LZ4, 0), KERR_NONE);
	expect_large(0, COMPRESSION_ZSTD, 0);
}

static void test_a_record_beyond_the_budget_is_refused(void **state UNUSED)
{
	struct batch_spec spec = {.value_len = BUDGET_BYTES, .codec = COMPRESSION_ZSTD};

	fixture_open_log(&f);
	assert_int_equal(append(&f, spec).error, KERR_MESSAGE_TOO_LARGE);
	spec.value_len = 100;
	append_ok(&f, spec);
}

static void test_a_damaged_length_is_not_allocated(void **state UNUSED)
{
	struct log_read_result result;
	struct log_timestamp found;
	struct batch_scan scan;
	uint8_t length[4];
	struct batch b;

	f.config.max_message_bytes = INT32_MAX;
	fixture_open_log(&f);
	append_ok(&f, (struct batch_spec){.value_len = 100});
	append_ok(&f, (struct batch_spec){.value_len = 3 * MIB});
	assert_int_equal(read_all(&f, 0), 2);
	put_be32(length, 2 * MIB);
	assert_int_equal(env_write(&f.env, segment_fd(log_active(f.log)), length, 4, 8), 0);
	log_places_clear(f.log);

	assert_int_equal(batch_scan_start(&scan, log_active(f.log), 0), 0);
	assert_int_equal(batch_scan_next(&scan, &b), E_CORRUPT);
	assert_in_range(budget_held(BUDGET_BATCHES), 1, MIB);
	batch_scan_end(&scan);
	assert_int_equal(log_find_timestamp(f.log, 0, INT64_MAX, NULL, &found, NULL), E_CORRUPT);
	assert_int_equal(log_read(f.log, 0, 1, true, INT64_MAX, NULL, &result, NULL), E_CORRUPT);
}

static void test_a_large_copy_reuses_a_spare_buffer(void **state UNUSED)
{
	struct slice bytes;

	budget_init(&(struct budget_options){0});
	spares_add_user();
	spare_put(buf_new(SPARE_BYTES_MAX));
	fixture_open_log(&f);
	append_ok(&f, (struct batch_spec){.value_len = SPARE_BYTES_MIN});
	for (int i = 0; i < 2; i++) {
		assert_int_equal(log_read_copy(f.log, 0, 1, INT64_MAX, NULL, &bytes, NULL), 0);
		assert_int_equal(bytes.len, log_active(f.log)->size_bytes);
		assert_int_equal(budget_held(BUDGET_COPIES), SPARE_BYTES_MAX);
		slice_unref(&bytes);
	}
	spares_remove_user();
}

static struct key_hash hash_of(const struct key_map *m, int64_t key)
{
	return key_map_hash(m, (struct slice){NULL, (const uint8_t *)&key, sizeof(key)});
}

/* With one free slot, runs are long and wrap around. */
static void test_a_full_key_map_finds_exactly_its_keys(void **state UNUSED)
{
	for (int round = 0; round < 50; round++) {
		struct key_map_options options = {
			.bytes = 101 * sizeof(struct key_slot),
			.load_factor = 1,
			.key_count = 200,
		};
		struct key_hash hash;
		struct key_map m;

		fixture_random(&f.env, options.seed, sizeof(options.seed));
		key_map_init(&m, &options);
		for (int64_t offset = 0; offset < 400; offset++) {
			hash = hash_of(&m, offset % 200);
			assert_int_equal(key_map_put(&m, &hash, offset), offset % 200 < 100);
		}
		for (int64_t key = 0; key < 200; key++) {
			hash = hash_of(&m, key);
			assert_int_equal(key_map_get(&m, &hash), key < 100 ? key + 200 : -1);
		}
		key_map_fini(&m);
	}
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(test_batches_beyond_the_budget_are_searched_and_compacted),
		TEST(test_a_batch_beyond_the_budget_is_recompressed),
		TEST(test_a_record_beyond_the_budget_is_refused),
		TEST(test_a_damaged_length_is_not_allocated),
		TEST(test_a_large_copy_reuses_a_spare_buffer),
		TEST(test_a_full_key_map_finds_exactly_its_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
