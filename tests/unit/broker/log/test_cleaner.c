/* If these fail, compaction loses the newest value of a key, or brings back an old or aborted
 * one. */
#include "log_fixture.h"

#include "base/rng.h"
#include "log/cleaner.h"
#include "unit/broker/cold_disk.h"

#include <fcntl.h>

#define KEYS 40

/* The value that each key has at the end of the log, as a reader of committed records sees it. */
struct model {
	int32_t value[KEYS];	/* 0: none, -1: tombstone */
	int64_t offset[KEYS];
};

static struct slice key_of(int key, char text[16])
{
	return (struct slice){.data = (const uint8_t *)text,
			      .len = (size_t)snprintf(text, 16, "key-%d", key)};
}

/* Appends one batch with these pairs; value -1 is a tombstone. */
static void put(struct fixture *f, struct model *m, const int *keys, const int32_t *values,
		int count, enum compression codec, int64_t producer_id, int32_t sequence)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder bb;
	struct log_append request = {.leader_epoch = 1};
	struct log_append_info info;
	struct slice out;

	options.codec = codec;
	if (producer_id) {
		options.producer_id = producer_id;
		options.producer_epoch = 0;
		options.base_sequence = sequence;
		options.is_transactional = true;
	}
	batch_builder_init(&bb, &options);
	for (int i = 0; i < count; i++) {
		char key[16], value[32];
		struct slice v = {.data = (const uint8_t *)value};

		v.len = (size_t)snprintf(value, sizeof(value), "%d............", values[i]);
		assert_int_equal(batch_builder_add(&bb, f->now_ms, key_of(keys[i], key),
						   values[i] < 0 ? SLICE_NULL : v, NULL, 0), 0);
	}
	assert_int_equal(batch_builder_finish(&bb, log_pool_compressor(f->pool), &out), 0);
	request.data = xmemdup(out.data, out.len);
	request.len = out.len;
	assert_int_equal(log_append_leader(f->log, &request, &info, NULL), 0);
	assert_int_equal(info.error, KERR_NONE);
	for (int i = 0; m && i < count; i++) {
		m->value[keys[i]] = values[i];
		m->offset[keys[i]] = info.first_offset + i;
	}
	free(request.data);
	slice_unref(&out);
	batch_builder_fini(&bb);
}

/* Reads the whole log as a consumer of committed records would, from the stored batches. */
static int64_t read_model(struct fixture *f, struct model *m, int64_t *tombstones)
{
	int64_t next = log_start_offset(f->log), count = 0, end = log_end_offset(f->log);

	*tombstones = 0;
	memset(m, 0, sizeof(*m));
	while (next < end) {
		struct log_read_result r;
		struct log_aborted_txn *txns;
		struct arena arena;
		struct slice bytes;
		const uint8_t *at;
		unsigned txn_count;
		struct batch b;
		size_t left;

		arena_init(&arena);
		assert_int_equal(log_read(f->log, next, 1, true, end, NULL, &r, NULL), 0);
		if (!r.records.file) {
			arena_fini(&arena);
			break;
		}
		assert_int_equal(log_aborted_txns(f->log, r.first_offset, &r, NULL, &arena, &txns,
						  &txn_count, NULL),
				 0);
		assert_int_equal(log_read_range(f->log, &r.records, NULL, &bytes, NULL), 0);
		at = bytes.data;
		left = bytes.len;
		while (batch_next(&b, &at, &left) == 1) {
			struct record_iter it;
			struct record record;
			bool aborted = false;

			assert_true(batch_crc_ok(&b));
			assert_int_equal(b.partition_leader_epoch, 1);
			next = batch_next_offset(&b);
			/* Every batch is read on its own here: those listed for it and begun by it
			 * are open at this point, as no marker lies between. */
			for (unsigned t = 0; t < txn_count; t++)
				aborted |= batch_is_transactional(&b) &&
					   txns[t].producer_id == b.producer_id &&
					   txns[t].first_offset <= b.base_offset;
			assert_int_equal(record_iter_init(&it, &b, log_pool_compressor(f->pool), 0),
					 0);
			while (record_next(&it, &record) == 1) {
				int key;

				if (batch_is_control(&b))
					continue;
				count++;
				if (aborted)
					continue;
				assert_int_equal(sscanf((const char *)record.key.data, "key-%d",
							&key), 1);
				m->offset[key] = record.offset;
				m->value[key] = -1;
				*tombstones += !record.value.data;
				if (record.value.data) {
					char text[32] = {0};

					memcpy(text, record.value.data, record.value.len);
					m->value[key] = (int32_t)strtol(text, NULL, 10);
				}
			}
		}
		slice_unref(&bytes);
		arena_fini(&arena);
	}
	return count;
}

static void check_model(struct fixture *f, const struct model *expected, bool tombstones_gone)
{
	struct model found;
	int64_t tombstones;

	read_model(f, &found, &tombstones);
	for (int i = 0; i < KEYS; i++) {
		if (expected->value[i] <= 0 && tombstones_gone)
			assert_true(found.value[i] <= 0);
		else
			assert_int_equal(found.value[i], expected->value[i]);
		if (expected->value[i] > 0)
			assert_int_equal(found.offset[i], expected->offset[i]);
	}
}

static void fixture_compacted(struct fixture *f)
{
	fixture_init(f);
	f->config.segment_bytes = 2048;
	f->config.cleanup_compact = true;
	f->config.cleanup_delete = false;
	f->config.min_cleanable_dirty_ratio = 0;
	f->config.delete_retention_ms = 1000;
	fixture_open_log(f);
}

static void clean(struct fixture *f, struct cleaner *c, size_t step_bytes)
{
	int steps = 0, rc;

	assert_true(cleaner_ratio(f->log) >= 0);
	cleaner_start(c, f->log);
	while ((rc = cleaner_step(c, step_bytes)) > 0)
		assert_true(++steps < 100000);
	assert_int_equal(rc, 0);
	assert_true(cleaner_is_idle(c));
	log_check(f->log);
}

static void all_committed(struct fixture *f)
{
	assert_int_equal(log_roll(f->log, NULL), 0);
	log_set_high_watermark(f->log, log_end_offset(f->log));
}

/* Who has read until here does not go on where the next batch was before. */
static void test_read_goes_on_behind_a_round(void **state UNUSED)
{
	struct fixture f;
	struct cleaner *c;
	struct log_read_result r;
	struct slice bytes;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	for (int i = 0; i < 10; i++)
		put(&f, NULL, (int[]){1}, (int32_t[]){i}, 1, COMPRESSION_NONE, 0, 0);
	all_committed(&f);
	assert_int_equal(log_read(f.log, 0, 400, true, 10, NULL, &r, NULL), 0);
	assert_int_equal(log_read_range(f.log, &r.records, NULL, &bytes, NULL), 0);
	slice_unref(&bytes);
	clean(&f, c, 1 << 20);
	for (int64_t offset = 0; offset < 10; offset++) {
		assert_int_equal(log_read(f.log, offset, 1, true, 10, NULL, &r, NULL), 0);
		assert_int_equal(r.first_offset, 9);
		assert_int_equal(r.records.pos, 0);
		file_unref(r.records.file);
	}
	cleaner_free(c);
	fixture_close_log(&f);
	fixture_fini(&f);
}

/* A round that can clean nothing would be followed by the next one at once. */
static void test_whole_segments_are_cleaned(void **state UNUSED)
{
	struct fixture f;
	struct cleaner *c;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	for (int i = 0; i < 20; i++)
		put(&f, NULL, (int[]){1}, (int32_t[]){i}, 1, COMPRESSION_NONE, 0, 0);
	assert_int_equal(log_roll(f.log, NULL), 0);
	log_set_high_watermark(f.log, log_end_offset(f.log) - 1);
	assert_true(cleaner_ratio(f.log) < 0);
	log_set_high_watermark(f.log, log_end_offset(f.log));
	clean(&f, c, 1 << 20);
	assert_true(cleaner_ratio(f.log) < 0);
	cleaner_free(c);
	fixture_close_log(&f);
	fixture_fini(&f);
}

static void test_newest_value_stays(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 12; seed++) {
		struct fixture f;
		struct model m = {0}, found;
		struct cleaner *c;
		struct rng rng;
		int64_t tombstones, count;

		rng_init(&rng, seed);
		fixture_compacted(&f);
		c = cleaner_new(&f.env, NULL);
		for (int round = 0; round < 4; round++) {
			for (int i = 0; i < 150; i++) {
				int keys[4];
				int32_t values[4];
				int n = 1 + (int)rng_below(&rng, 4);

				for (int k = 0; k < n; k++) {
					keys[k] = (int)rng_below(&rng, KEYS);
					values[k] = rng_below(&rng, 5) ? 1 + i + round * 1000 : -1;
				}
				put(&f, &m, keys, values, n,
				    (enum compression)rng_below(&rng, COMPRESSION_COUNT), 0, 0);
				f.now_ms += 10;
			}
			all_committed(&f);
			clean(&f, c, seed % 2 ? 1 << 20 : 700);
			/* As the cleaner's round began before the retention of tombstones. */
			check_model(&f, &m, round > 0);
			count = read_model(&f, &found, &tombstones);
			assert_true(count <= KEYS * 2);
			assert_int_equal(log_cleaner_offset(f.log), log_end_offset(f.log));
			assert_true(cleaner_ratio(f.log) < 0);
			if (seed % 3 == 0) {
				f.options.cleaner_offset = log_cleaner_offset(f.log);
				f.options.high_watermark = log_end_offset(f.log);
				fixture_crash(&f);
				fixture_open_log(&f);
				check_model(&f, &m, round > 0);
			}
		}
		assert_true(cleaner_get_stats(c)->dropped_records > 0);
		fixture_close_log(&f);
		f.options.was_clean = true;
		fixture_open_log(&f);
		check_model(&f, &m, true);
		fixture_close_log(&f);
		cleaner_free(c);
		fixture_fini(&f);
	}
}

static void test_tombstones_live_for_their_time(void **state UNUSED)
{
	struct fixture f;
	struct model found;
	struct cleaner *c;
	int64_t tombstones;
	int key = 3;
	int32_t value = 1;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	put(&f, NULL, &key, &value, 1, COMPRESSION_NONE, 0, 0);
	value = -1;
	put(&f, NULL, &key, &value, 1, COMPRESSION_GZIP, 0, 0);
	all_committed(&f);
	clean(&f, c, 1 << 20);
	read_model(&f, &found, &tombstones);
	assert_int_equal(tombstones, 1);
	f.now_ms += 999;
	key = 4;
	value = 7;
	put(&f, NULL, &key, &value, 1, COMPRESSION_NONE, 0, 0);
	all_committed(&f);
	clean(&f, c, 1 << 20);
	read_model(&f, &found, &tombstones);
	assert_int_equal(tombstones, 1);
	assert_int_equal(found.offset[3], 1);
	f.now_ms += 1;
	value = 8;
	put(&f, NULL, &key, &value, 1, COMPRESSION_NONE, 0, 0);
	all_committed(&f);
	clean(&f, c, 1 << 20);
	read_model(&f, &found, &tombstones);
	assert_int_equal(tombstones, 0);
	assert_int_equal(found.value[4], 8);
	fixture_close_log(&f);
	cleaner_free(c);
	fixture_fini(&f);
}

static void test_transactions(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 12; seed++) {
		struct fixture f;
		struct model m = {0};
		struct cleaner *c;
		struct rng rng;
		int32_t sequences[3] = {0};

		rng_init(&rng, seed + 100);
		fixture_compacted(&f);
		c = cleaner_new(&f.env, NULL);
		for (int round = 0; round < 4; round++) {
			for (int i = 0; i < 60; i++) {
				int64_t id = 1 + (int64_t)rng_below(&rng, 3);
				struct model before = m;
				bool commit = rng_below(&rng, 2);
				int batches = 1 + (int)rng_below(&rng, 3);

				for (int b = 0; b < batches; b++) {
					int key = (int)rng_below(&rng, KEYS);
					int32_t value = 1 + i + round * 1000;

					put(&f, &m, &key, &value, 1, COMPRESSION_NONE, id,
					    sequences[id - 1]++);
					if (rng_below(&rng, 3) == 0) {
						key = (int)rng_below(&rng, KEYS);
						value = 500000 + i;
						put(&f, commit ? &m : &before, &key, &value, 1,
						    COMPRESSION_NONE, 0, 0);
					}
				}
				end_txn(&f, id, 0, commit);
				if (!commit)
					m = before;
				f.now_ms += 10;
			}
			log_set_high_watermark(f.log, log_end_offset(f.log));
			if (seed % 2)
				all_committed(&f);
			clean(&f, c, 1000);
			check_model(&f, &m, false);
			f.now_ms += 2000;
		}
		/* Sequences go on where they were: the last batches were kept. */
		f.options.high_watermark = log_end_offset(f.log);
		fixture_crash(&f);
		fixture_open_log(&f);
		check_model(&f, &m, false);
		for (int64_t id = 1; id <= 3; id++) {
			int key = 1;
			int32_t value = 42;

			put(&f, NULL, &key, &value, 1, COMPRESSION_NONE, id, sequences[id - 1]);
		}
		fixture_close_log(&f);
		cleaner_free(c);
		fixture_fini(&f);
	}
}

/* The data is below what may be cleaned, its abort marker is not. */
static void test_aborted_by_a_later_segment(void **state UNUSED)
{
	struct fixture f;
	struct model m = {0};
	struct cleaner *c;
	int key = 1;
	int32_t value = 11;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	put(&f, &m, &key, &value, 1, COMPRESSION_NONE, 0, 0);
	value = 12;
	put(&f, NULL, &key, &value, 1, COMPRESSION_NONE, 5, 0);
	assert_int_equal(log_roll(f.log, NULL), 0);
	end_txn(&f, 5, 0, false);
	log_set_high_watermark(f.log, log_end_offset(f.log));
	clean(&f, c, 1 << 20);
	check_model(&f, &m, false);
	fixture_close_log(&f);
	cleaner_free(c);
	fixture_fini(&f);
}

static void put_one(struct fixture *f, struct model *m, int key, int64_t producer_id,
		    int32_t sequence)
{
	int32_t value = 100 + key;

	put(f, m, &key, &value, 1, COMPRESSION_NONE, producer_id, sequence);
}

/* The log starts behind an abort marker, and that producer's next transaction commits. */
static void test_abort_below_the_log_start(void **state UNUSED)
{
	struct fixture f;
	struct model m = {0};
	struct cleaner *c;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	put_one(&f, NULL, 0, 5, 0);
	end_txn(&f, 5, 0, false);
	put_one(&f, &m, 1, 5, 1);
	end_txn(&f, 5, 0, true);
	all_committed(&f);
	assert_int_equal(log_move_start(f.log, 2, NULL), 0);
	clean(&f, c, 1 << 20);
	check_model(&f, &m, false);
	fixture_close_log(&f);
	cleaner_free(c);
	fixture_fini(&f);
}

/* Recovery starts from a snapshot in which the transaction is open, and needs its marker. */
static void test_marker_below_a_start_that_a_crash_undoes(void **state UNUSED)
{
	struct fixture f;
	struct cleaner *c;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	/* Segments that are too large to be merged keep their snapshots. */
	for (int key = 0; key < 15; key++)
		put_one(&f, NULL, key, 5, key);
	assert_int_equal(log_roll(f.log, NULL), 0);
	end_txn(&f, 5, 0, true);
	for (int key = 0; key < 15; key++)
		put_one(&f, NULL, key, 0, 0);
	all_committed(&f);
	assert_int_equal(log_move_start(f.log, 16, NULL), 0);
	clean(&f, c, 1 << 20);
	fixture_crash(&f);
	f.options.was_clean = false;
	f.options.recovery_point = 15;
	fixture_open_log(&f);
	log_set_high_watermark(f.log, log_end_offset(f.log));
	assert_int_equal(log_last_stable_offset(f.log), log_end_offset(f.log));
	fixture_close_log(&f);
	cleaner_free(c);
	fixture_fini(&f);
}

/* Ends the transaction whose records are in `open`. */
static void end_modelled(struct fixture *f, struct model *m, struct model *open,
			 int64_t producer_id, bool commit)
{
	end_txn(f, producer_id, 0, commit);
	for (int key = 0; commit && key < KEYS; key++) {
		if (!open->value[key] || open->offset[key] < m->offset[key])
			continue;
		m->value[key] = open->value[key];
		m->offset[key] = open->offset[key];
	}
	*open = (struct model){0};
}

/* Random transactions of three producers between plain records, while the log start moves. */
static void test_transactions_and_a_moving_start(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 8; seed++) {
		struct model m = {0}, open[3] = {0};
		int32_t sequence[3] = {0};
		struct fixture f;
		struct cleaner *c;
		struct rng rng;

		rng_init(&rng, seed);
		fixture_compacted(&f);
		c = cleaner_new(&f.env, NULL);
		for (int step = 1; step <= 160; step++) {
			int who = (int)rng_below(&rng, 4), key = (int)rng_below(&rng, KEYS);
			int64_t start;

			if (who == 3)
				put_one(&f, &m, key, 0, 0);
			else if (rng_below(&rng, 2))
				put_one(&f, &open[who], key, 5 + who, sequence[who]++);
			else
				end_modelled(&f, &m, &open[who], 5 + who, rng_below(&rng, 2));
			if (step % 40)
				continue;
			for (who = 0; who < 3; who++)
				end_modelled(&f, &m, &open[who], 5 + who, rng_below(&rng, 2));
			all_committed(&f);
			start = log_start_offset(f.log) + (int64_t)rng_below(&rng, 30);
			assert_int_equal(log_move_start(f.log, start, NULL), 0);
			for (key = 0; key < KEYS; key++)
				if (m.offset[key] < start)
					m.offset[key] = m.value[key] = 0;
			clean(&f, c, 1 << 20);
			check_model(&f, &m, false);
			f.now_ms += 600;
		}
		fixture_close_log(&f);
		cleaner_free(c);
		fixture_fini(&f);
	}
}

static void put_many(struct fixture *f, struct model *m, int count)
{
	for (int i = 0; i < count; i++) {
		int key = i % KEYS;
		int32_t value = i + 1;

		put(f, m, &key, &value, 1, COMPRESSION_NONE, 0, 0);
	}
	all_committed(f);
}

static void test_rounds_that_are_given_up(void **state UNUSED)
{
	struct fixture f;
	struct model m = {0};
	struct cleaner *c;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	put_many(&f, &m, 300);
	for (int steps = 0; steps < 40; steps++) {
		cleaner_start(c, f.log);
		for (int i = 0; i < steps; i++)
			assert_true(cleaner_step(c, 900) >= 0);
		cleaner_forget(c, f.log);
		assert_true(cleaner_is_idle(c));
		check_model(&f, &m, false);
		log_check(f.log);
	}
	/* Truncation and closing end it by themselves. */
	put_many(&f, &m, 100);
	cleaner_start(c, f.log);
	assert_int_equal(cleaner_step(c, 100), 1);
	assert_int_equal(log_truncate_to(f.log, 399, NULL), 0);
	assert_true(cleaner_is_idle(c));
	put_many(&f, &m, 100);
	cleaner_start(c, f.log);
	assert_int_equal(cleaner_step(c, 100), 1);
	fixture_close_log(&f);
	assert_true(cleaner_is_idle(c));
	cleaner_free(c);
	fixture_fini(&f);
}

/* The log changes while another thread works on it: it closes, or loses its end (only before
 * segments were replaced: what that end made superfluous has gone with them). */
static void change_during_step(bool is_closed)
{
	int64_t size_bytes;
	int steps = 0;

	for (bool is_replaced = false; !is_replaced; steps++) {
		struct fixture f;
		struct model m = {0};
		struct cleaner *c;

		fixture_compacted(&f);
		c = cleaner_new(&f.env, NULL);
		put_many(&f, &m, 100);
		put_many(&f, is_closed ? &m : NULL, 20);
		size_bytes = log_size_bytes(f.log);
		cleaner_start(c, f.log);
		for (int i = 0; i < steps; i++)
			assert_true(cleaner_step(c, 4096) >= 0);
		is_replaced = log_size_bytes(f.log) != size_bytes;
		if (!is_replaced) {
			f.defer_work = true;
			assert_int_equal(cleaner_step(c, 4096), CLEANER_WAITS);
			assert_int_equal(cleaner_step(c, 4096), CLEANER_WAITS);
			if (is_closed)
				fixture_close_log(&f);
			else
				assert_int_equal(log_truncate_to(f.log, 100, NULL), 0);
			fixture_run_works(&f);
			assert_true(cleaner_is_idle(c));
			if (!is_closed)
				fixture_crash(&f);
			fixture_open_log(&f);
			assert_int_equal(log_end_offset(f.log), is_closed ? 120 : 100);
			check_model(&f, &m, false);
		}
		cleaner_free(c);
		fixture_fini(&f);
	}
	assert_true(steps > 3);
}

static void test_the_log_changes_during_a_step(void **state UNUSED)
{
	change_during_step(false);
	change_during_step(true);
}

/* A directory takes the place of the log's, as when a topic is made anew: a step that was under way
 * leaves nothing in it. */
static void test_another_log_in_its_place(void **state UNUSED)
{
	char moved[192];

	for (int steps = 0; steps < 12; steps++) {
		struct fixture f;
		struct cleaner *c;

		fixture_compacted(&f);
		snprintf(moved, sizeof(moved), "%s-delete", f.path);
		c = cleaner_new(&f.env, NULL);
		put_many(&f, NULL, 200);
		cleaner_start(c, f.log);
		for (int i = 0; i < steps; i++)
			assert_true(cleaner_step(c, 4096) >= 0);
		f.defer_work = true;
		(void)!cleaner_step(c, SIZE_MAX);
		log_abandon(f.log);
		f.log = NULL;
		assert_int_equal(rename(f.path, moved), 0);
		assert_int_equal(mkdir(f.path, 0755), 0);
		fixture_run_works(&f);
		assert_true(cleaner_is_idle(c));
		assert_int_equal(rmdir(f.path), 0);
		cleaner_free(c);
		fixture_fini(&f);
	}
}

/* Whoever takes `compact` away wants the records that are still there. */
static void test_the_policy_changes_during_a_round(void **state UNUSED)
{
	struct fixture f;
	struct cleaner *c;
	int64_t size_bytes;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	put_many(&f, NULL, 200);
	size_bytes = log_size_bytes(f.log);
	cleaner_start(c, f.log);
	f.defer_work = true;
	assert_int_equal(cleaner_step(c, SIZE_MAX), CLEANER_WAITS);
	f.config.cleanup_compact = false;
	log_configure(f.log, &f.config);
	f.defer_work = false;
	fixture_run_works(&f);
	assert_true(cleaner_is_idle(c));
	assert_int_equal(cleaner_step(c, SIZE_MAX), 0);
	assert_int_equal(log_size_bytes(f.log), size_bytes);
	cleaner_free(c);
	fixture_fini(&f);
}

/* A full disk, or too many open files: the log serves on, and is cleaned a minute later. True: the
 * n-th call was there and failed. */
static bool cleaned_later(enum fault fault, int fail_code, int n)
{
	struct fixture f;
	struct model m = {0};
	struct cleaner *c;
	bool has_failed;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	put_many(&f, &m, 120);
	f.fault = fault;
	f.fail_code = fail_code;
	f.calls = 0;
	f.fail_at = n;
	clean(&f, c, 4096);
	has_failed = f.calls >= n;
	f.fault = FAULT_NONE;
	assert_int_equal(f.failed_count, 0);
	check_model(&f, &m, false);
	if (has_failed && cleaner_get_stats(c)->rounds == 0) {
		assert_true(cleaner_ratio(f.log) < 0);
		f.now_ms += 60000;
		clean(&f, c, 4096);
		assert_int_equal(cleaner_get_stats(c)->rounds, 1);
		check_model(&f, &m, false);
	}
	cleaner_free(c);
	fixture_fini(&f);
	return has_failed;
}

static void test_a_full_disk(void **state UNUSED)
{
	int n = 1;

	while (cleaned_later(FAULT_WRITE, -ENOSPC, n))
		n += 1 + n / 4;
	assert_true(n > 3);
	for (n = 1; cleaned_later(FAULT_OPEN, -EMFILE, n);)
		n += 1 + n / 4;
	assert_true(n > 3);
}

/* Fails the n-th rename, write, fsync, ...: after a restart the newest values are there. */
static void fail_every(enum fault fault)
{
	for (int n = 1; n < 500; n++) {
		struct fixture f;
		struct model m = {0};
		struct cleaner *c;
		int rc, calls;

		fixture_compacted(&f);
		c = cleaner_new(&f.env, NULL);
		put_many(&f, &m, 120);
		f.fault = fault;
		f.calls = 0;
		f.fail_at = n;
		f.fail_short = true;
		cleaner_start(c, f.log);
		while ((rc = cleaner_step(c, 4096)) == 1)
			;
		calls = f.calls;
		f.fault = FAULT_NONE;
		if (rc < 0) {
			assert_int_equal(rc, E_OFFLINE);
			assert_int_equal(f.failed_count, 1);
			assert_true(cleaner_is_idle(c));
		}
		fixture_crash(&f);
		f.options.is_replicated = true;
		fixture_open_log(&f);
		assert_int_equal(log_end_offset(f.log), 120);
		assert_int_equal(log_damaged_offset(f.log), -1);
		check_model(&f, &m, false);
		fixture_close_log(&f);
		cleaner_free(c);
		fixture_fini(&f);
		if (calls < n) {
			assert_int_equal(rc, 0);
			assert_true(n > 1);
			return;
		}
	}
	fail();
}

static void test_every_fault(void **state UNUSED)
{
	fail_every(FAULT_WRITE);
	fail_every(FAULT_FSYNC);
	fail_every(FAULT_RENAME);
	fail_every(FAULT_OPEN);
}

static void test_small_map_takes_more_rounds(void **state UNUSED)
{
	struct fixture f;
	struct model m = {0};
	struct cleaner *c;
	int rounds = 0;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, &(struct cleaner_options){.dedupe_bytes = 16 * 24});
	for (int i = 0; i < 200; i++) {
		int key = (i * 7) % KEYS;
		int32_t value = i + 1;

		put(&f, &m, &key, &value, 1, COMPRESSION_NONE, 0, 0);
	}
	all_committed(&f);
	while (cleaner_ratio(f.log) >= 0) {
		clean(&f, c, 1 << 20);
		check_model(&f, &m, false);
		assert_true(++rounds < 100);
	}
	assert_true(rounds > 3);
	fixture_close_log(&f);
	cleaner_free(c);
	fixture_fini(&f);
}

static void flip_in_first_segment(const struct fixture *f, int64_t pos, uint8_t bits)
{
	char path[sizeof(f->path) + 32];
	uint8_t byte;
	int fd;

	snprintf(path, sizeof(path), "%s/00000000000000000000.log", f->path);
	fd = open(path, O_RDWR);
	assert_int_equal(pread(fd, &byte, 1, pos), 1);
	byte ^= bits;
	assert_int_equal(pwrite(fd, &byte, 1, pos), 1);
	close(fd);
}

/* A damaged key or offset would supersede an intact record, and a damaged batch that is rebuilt
 * would get a valid checksum. The damage is in the third of five batches. */
static void test_a_damaged_log_is_left_as_it_is(void **state UNUSED)
{
	static const int keys[] = {2, 1, 3, 3, 1};
	static const struct {
		int pos;
		uint8_t bits;
	} damages[] = {
		{BATCH_HEADER_BYTES + 9, 1}, /* key-3 becomes key-2 */
		{7, 6},                      /* offset 2 becomes 4 */
		{7, 2},                      /* 0 */
		{1, 1},                      /* far beyond the segment */
	};

	for (size_t i = 0; i < ARRAY_LEN(damages); i++) {
		struct fixture f;
		struct model m = {0};
		struct cleaner *c;
		struct log_read_result r;
		int64_t size_bytes, pos;

		fixture_compacted(&f);
		c = cleaner_new(&f.env, NULL);
		for (int32_t k = 0; k < 5; k++)
			put(&f, &m, &keys[k], &(int32_t){k + 1}, 1, COMPRESSION_NONE, 0, 0);
		all_committed(&f);
		size_bytes = file_size(f.path, "00000000000000000000.log");
		pos = size_bytes / 5 * 2 + damages[i].pos;
		flip_in_first_segment(&f, pos, damages[i].bits);
		clean(&f, c, 1 << 20);
		assert_int_equal(log_read(f.log, 0, 1, true, 5, NULL, &r, NULL), 0);
		file_unref(r.records.file);
		assert_int_equal(r.first_offset, 0); /* the only record of key-2 */
		assert_int_equal(file_size(f.path, "00000000000000000000.log"), size_bytes);
		assert_int_equal(cleaner_get_stats(c)->uncleanable_logs, 1);
		flip_in_first_segment(&f, pos, damages[i].bits);
		check_model(&f, &m, false);
		fixture_close_log(&f);
		cleaner_free(c);
		fixture_fini(&f);
	}
}

/* Overwrites a byte in one of the first segment's files. */
static void check_cleaning_resumes(const char *suffix, off_t pos)
{
	struct model m = {0};
	struct fixture f;
	struct cleaner *c;
	char path[sizeof(f.path) + 32];
	int fd;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	put(&f, NULL, &(int){1}, &(int32_t){1}, 1, COMPRESSION_NONE, 7, 0);
	end_txn(&f, 7, 0, false);
	all_committed(&f);
	put_many(&f, &m, 100);
	snprintf(path, sizeof(path), "%s/%020d.%s", f.path, 0, suffix);
	fd = open(path, O_WRONLY);
	assert_int_equal(pwrite(fd, "X", 1, pos), 1);
	close(fd);
	clean(&f, c, 1 << 20);
	assert_int_equal(cleaner_get_stats(c)->rounds, 0);
	assert_true(cleaner_ratio(f.log) < 0);

	assert_int_equal(log_move_start(f.log, 2, NULL), 0);
	assert_int_equal(log_retain(f.log, NULL, NULL), 0);
	clean(&f, c, 1 << 20);
	assert_int_equal(cleaner_get_stats(c)->rounds, 1);
	check_model(&f, &m, false);
	cleaner_free(c);
	fixture_fini(&f);
}

static void test_cleaning_resumes_when_the_bad_segment_is_deleted(void **state UNUSED)
{
	check_cleaning_resumes("log", BATCH_HEADER_BYTES + 9);
	check_cleaning_resumes("txnindex", 0);
}

/* Also after a start, when nothing of the log is in memory. */
static void test_a_cold_log_does_not_stop_the_shard(void **state UNUSED)
{
	struct fixture f;
	struct model m = {0};
	struct cleaner *c;
	unsigned waits = 0;
	int rc;

	fixture_compacted(&f);
	cold_disk_start(&f.ops);
	for (int i = 0; i < 2000; i++) {
		int key = (i * 7) % KEYS;
		int32_t value = i + 1;

		put(&f, &m, &key, &value, 1, COMPRESSION_NONE, 0, 0);
	}
	all_committed(&f);
	while (cold_disk_work())
		;
	f.options.was_clean = true;
	f.options.high_watermark = f.options.recovery_point = log_end_offset(f.log);
	fixture_close_log(&f);
	while (cold_disk_work())
		;
	fixture_open_log(&f);
	cold_disk_chill();
	c = cleaner_new(&f.env, NULL);
	assert_true(cleaner_ratio(f.log) >= 0);
	cleaner_start(c, f.log);
	while ((rc = cleaner_step(c, 1 << 20)) > 0) {
		if (rc != CLEANER_WAITS)
			continue;
		assert_int_equal(cleaner_step(c, 1 << 20), CLEANER_WAITS);
		assert_true(cold_disk_work());
		waits++;
	}
	assert_int_equal(rc, 0);
	assert_true(waits > 1);
	assert_int_equal(cold_disk.blocked_count, 0);
	check_model(&f, &m, false);
	/* One that goes while the disk reads. */
	put(&f, &m, &(int){1}, &(int32_t){1}, 1, COMPRESSION_NONE, 0, 0);
	all_committed(&f);
	cold_disk_chill();
	cleaner_start(c, f.log);
	assert_int_equal(cleaner_step(c, 1 << 20), CLEANER_WAITS);
	cleaner_free(c);
	assert_true(cold_disk_work());
	fixture_close_log(&f);
	fixture_fini(&f);
}

static void test_tombstones_may_be_kept_for_ever(void **state UNUSED)
{
	struct fixture f;
	struct model found;
	struct cleaner *c;
	int64_t tombstones;

	fixture_compacted(&f);
	c = cleaner_new(&f.env, NULL);
	/* The limit applies from the fourth round on. */
	for (int round = 0; round < 5; round++) {
		f.config.delete_retention_ms = round < 3 ? INT64_MAX : 0;
		log_configure(f.log, &f.config);
		put(&f, NULL, &round, (int32_t[]){round ? 1 : -1}, 1, COMPRESSION_NONE, 0, 0);
		all_committed(&f);
		clean(&f, c, 1 << 20);
		read_model(&f, &found, &tombstones);
		assert_int_equal(tombstones, round < 4);
	}
	cleaner_free(c);
	fixture_fini(&f);
}

/* The key map fills up in the middle of the only batch. */
static void test_a_batch_with_more_keys_than_the_map(void **state UNUSED)
{
	enum { COUNT = 3 * KEYS };
	int keys[COUNT], rounds = 0;
	int32_t values[COUNT];
	struct model m = {0}, found;
	struct fixture f;
	struct cleaner *c;
	int64_t tombstones;

	fixture_compacted(&f);
	f.config.segment_bytes = 1 << 16;
	log_configure(f.log, &f.config);
	c = cleaner_new(&f.env, &(struct cleaner_options){.dedupe_bytes = 16 * 24});
	for (int i = 0; i < COUNT; i++) {
		keys[i] = i % KEYS;
		values[i] = i + 1;
	}
	put(&f, &m, keys, values, COUNT, COMPRESSION_NONE, 0, 0);
	all_committed(&f);
	while (cleaner_ratio(f.log) >= 0) {
		clean(&f, c, 1 << 20);
		check_model(&f, &m, false);
		assert_true(++rounds < 100);
	}
	assert_int_equal(read_model(&f, &found, &tombstones), KEYS);
	cleaner_free(c);
	fixture_fini(&f);
}

/* Starts a round, makes `steps` steps, and leaves the next one on the other thread. */
static struct cleaner *cleaner_in_a_step(struct fixture *f, int steps)
{
	struct cleaner *c = cleaner_new(&f->env, NULL);

	cleaner_start(c, f->log);
	for (int i = 0; i < steps; i++)
		assert_true(cleaner_step(c, 4096) >= 0);
	f->defer_work = true;
	assert_true(cleaner_step(c, 4096) >= 0);
	f->defer_work = false;
	return c;
}

/* With cleanup.policy=compact,delete, retention neither cancels a round nor is undone by it. */
static void test_retention_during_a_round(void **state UNUSED)
{
	for (int steps = 0; steps < 16; steps++) {
		struct model m = {0};
		struct fixture f;
		struct cleaner *c;

		fixture_compacted(&f);
		f.config.cleanup_delete = true;
		f.config.retention_ms = 1000;
		log_configure(f.log, &f.config);
		put_many(&f, NULL, 100);
		f.now_ms += 1001;
		put_many(&f, &m, 20);
		c = cleaner_in_a_step(&f, steps);
		assert_int_equal(log_retain(f.log, NULL, NULL), 0);
		fixture_run_works(&f);
		while (!cleaner_is_idle(c))
			assert_true(cleaner_step(c, 4096) >= 0);
		assert_int_equal(cleaner_get_stats(c)->rounds, 1);
		assert_int_equal(log_retain(f.log, NULL, NULL), 0);
		log_check(f.log);
		fixture_crash(&f);
		fixture_open_log(&f);
		assert_int_equal(log_start_offset(f.log), 100);
		check_model(&f, &m, false);
		cleaner_free(c);
		fixture_fini(&f);
	}
}

static void test_deletion_during_a_round(void **state UNUSED)
{
	for (int steps = 0; steps < 12; steps++) {
		struct fixture f;
		struct cleaner *c;

		fixture_compacted(&f);
		put_many(&f, NULL, 200);
		c = cleaner_in_a_step(&f, steps);
		assert_int_equal(log_delete(f.log, NULL), 0);
		f.log = NULL;
		assert_int_equal(mkdir(f.path, 0755), 0);
		fixture_run_works(&f);
		assert_true(cleaner_is_idle(c));
		assert_int_equal(rmdir(f.path), 0);
		cleaner_free(c);
		fixture_fini(&f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_whole_segments_are_cleaned),
		cmocka_unit_test(test_read_goes_on_behind_a_round),
		cmocka_unit_test(test_newest_value_stays),
		cmocka_unit_test(test_tombstones_live_for_their_time),
		cmocka_unit_test(test_tombstones_may_be_kept_for_ever),
		cmocka_unit_test(test_transactions),
		cmocka_unit_test(test_aborted_by_a_later_segment),
		cmocka_unit_test(test_abort_below_the_log_start),
		cmocka_unit_test(test_marker_below_a_start_that_a_crash_undoes),
		cmocka_unit_test(test_transactions_and_a_moving_start),
		cmocka_unit_test(test_rounds_that_are_given_up),
		cmocka_unit_test(test_the_log_changes_during_a_step),
		cmocka_unit_test(test_another_log_in_its_place),
		cmocka_unit_test(test_the_policy_changes_during_a_round),
		cmocka_unit_test(test_a_full_disk),
		cmocka_unit_test(test_every_fault),
		cmocka_unit_test(test_a_damaged_log_is_left_as_it_is),
		cmocka_unit_test(test_cleaning_resumes_when_the_bad_segment_is_deleted),
		cmocka_unit_test(test_small_map_takes_more_rounds),
		cmocka_unit_test(test_a_cold_log_does_not_stop_the_shard),
		cmocka_unit_test(test_a_batch_with_more_keys_than_the_map),
		cmocka_unit_test(test_retention_during_a_round),
		cmocka_unit_test(test_deletion_during_a_round),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
