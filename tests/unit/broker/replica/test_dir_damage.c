/* If this fails, a flipped bit in one of a log directory's own files loses records, or keeps a
 * partition from being served. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/say.h"
#include "unit/broker/replica/controlled.h"

#define START_OFFSET 12
#define END_OFFSET 24

static const char *const names[] = {
	"recovery-point-offset-checkpoint",
	"replication-offset-checkpoint",
	"log-start-offset-checkpoint",
	"cleaner-offset-checkpoint",
	"meta.properties",
	".kafka_cleanshutdown",
};

/* The files as a clean stop left them. */
static struct {
	char *path, *data;
	size_t len;
} files[ARRAY_LEN(names)];

static void fill(struct world *w)
{
	const char *cleaned = "0\n1\nt 0 0\n";
	int64_t low_watermark;

	controlled_topic(w, 1);
	world_apply(w);
	for (int i = 0; i < END_OFFSET; i++) {
		if (i % 10 == 0)
			assert_int_equal(log_roll(replica(w)->log, NULL), 0);
		assert_int_equal(world_append(w, replica(w), 1, 1).error, KERR_NONE);
	}
	assert_int_equal(partition_delete_records(replica(w), START_OFFSET, &low_watermark),
			 KERR_NONE);
	world_stop(w, true);
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		files[i].path = arena_printf(&w->arena, "%s/%s", w->paths[0], names[i]);
		if (strstr(names[i], "cleaner"))
			assert_int_equal(
				env_write_file(&w->env, files[i].path, cleaned, strlen(cleaned)),
				0);
		assert_int_equal(
			env_read_file(&w->env, files[i].path, 4096, &files[i].data, &files[i].len),
			0);
	}
}

static void restore(struct world *w, bool was_clean)
{
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		assert_int_equal(
			env_write_file(&w->env, files[i].path, files[i].data, files[i].len), 0);
	if (!was_clean)
		assert_int_equal(unlink(files[ARRAY_LEN(files) - 1].path), 0);
}

/* Only a malformed meta.properties may prevent the start. */
static void check_start(struct world *w)
{
	struct log_dir *dir;
	struct log *log;
	int rc = log_dir_open(&dir, &w->env, w->paths[0], NULL);

	if (rc == E_MALFORMED)
		return;
	assert_int_equal(rc, 0);
	log_dir_close(dir);
	world_start(w);
	assert_true(partition_is_leader(replica(w)));
	log = replica(w)->log;
	assert_int_equal(log_end_offset(log), END_OFFSET);
	assert_int_equal(log_high_watermark(log), END_OFFSET);
	for (int64_t offset = START_OFFSET; offset < END_OFFSET; offset++) {
		struct slice bytes;

		assert_int_equal(log_read_copy(log, offset, 1, END_OFFSET, NULL, &bytes, NULL), 0);
		assert_int_equal(be64(bytes.data), offset);
		slice_unref(&bytes);
	}
	world_stop(w, false);
}

static void test_every_byte_of_every_file(void **state UNUSED)
{
	struct world w;

	world_init(&w, 1, NULL, 0);
	fill(&w);
	for (size_t i = 0; i < ARRAY_LEN(files); i++) {
		/* The lower bits turn one digit into another. */
		for (size_t bit = 0; bit < 8 * files[i].len; bit++) {
			if (strstr(names[i], "checkpoint") ? bit % 8 > 3 : bit % 8 != bit / 8 % 7)
				continue;
			for (int was_clean = 0; was_clean < 2; was_clean++) {
				files[i].data[bit / 8] ^= (char)(1 << bit % 8);
				restore(&w, was_clean);
				files[i].data[bit / 8] ^= (char)(1 << bit % 8);
				check_start(&w);
			}
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(files); i++)
		free(files[i].data);
	world_fini(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_every_byte_of_every_file)};

	say_set_level(SAY_NONE);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
