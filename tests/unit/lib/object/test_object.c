/* The contract of object.h, on a directory. With $OBJECT_TEST_URL, which tests/interop/s3/run sets
 * to a bucket of its own server, the same holds there. */
#include "unit/lib/object/scratch.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text_list.h"
#include "object/object.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#define PART_BYTES (5 << 20)
#define LARGE_BYTES (2 * PART_BYTES + 1234)
#define THREAD_COUNT 4

struct fixture {
	struct arena arena;
	const char *dir, *url;
	struct object_store *store;
	struct err err;
};

static const struct object_options options = {.creates_directory = true, .part_bytes = PART_BYTES};

static int set_up(void **state)
{
	struct fixture *f = xcalloc(1, sizeof(*f));
	const char *bucket = getenv("OBJECT_TEST_URL");

	arena_init(&f->arena);
	f->dir = scratch_create(&f->arena);
	if (bucket)
		f->url = arena_printf(&f->arena, "%s%s", bucket, strrchr(f->dir, '/'));
	else
		f->url = arena_printf(&f->arena, "%s/new/store", f->dir);
	*state = f;
	return object_store_open(&f->store, f->url, &options, &f->err);
}

static int tear_down(void **state)
{
	struct fixture *f = *state;
	int rc = scratch_remove(f->dir);

	object_store_close(f->store);
	arena_fini(&f->arena);
	free(f);
	return rc;
}

static void assert_succeeds(struct fixture *f, int rc)
{
	if (rc < 0)
		fail_msg("%s", err_message(&f->err));
}

static int put_text(struct fixture *f, const char *key, const char *text)
{
	const struct object_piece piece = {.data = text, .len = (int64_t)strlen(text)};

	return object_put(f->store, key, &piece, 1, NULL, &f->err);
}

static const char *get_text(struct fixture *f, const char *key)
{
	struct out out;

	out_init(&out, 100);
	assert_succeeds(f, object_get(f->store, key, &out, NULL, &f->err));

	const char *text = arena_strndup(&f->arena, out.len ? (char *)out.data : "", out.len);

	out_fini(&out);
	return text;
}

static int key_found(void *ctx, const char *key, const struct object_info *info)
{
	text_list_add(ctx, info ? "%s=%d" : "%s", key, info ? (int)info->size_bytes : 0);
	return 0;
}

static const char *list(struct fixture *f, const char *prefix, enum object_depth depth)
{
	struct text_list keys = text_list_of(&f->arena, " ");

	assert_succeeds(f, object_list(f->store, prefix, depth, &keys, key_found, NULL, &f->err));
	return keys.text;
}

static struct object_piece large_piece(struct fixture *f)
{
	uint8_t *data = arena_alloc(&f->arena, LARGE_BYTES);
	struct rng rng;

	rng_init(&rng, 1);
	rng_fill(&rng, data, LARGE_BYTES);
	return (struct object_piece){.data = data, .len = LARGE_BYTES};
}

static void test_objects_are_replaced_read_and_deleted(void **state)
{
	struct fixture *f = *state;
	struct object_info info;
	char bytes[4] = "";
	struct out small;

	assert_succeeds(f, put_text(f, "a/b/c", "first version"));
	assert_succeeds(f, put_text(f, "a/b/c", "hello"));
	assert_string_equal(get_text(f, "a/b/c"), "hello");
	assert_succeeds(f, object_stat(f->store, "a/b/c", &info, NULL, &f->err));
	assert_int_equal(info.size_bytes, 5);
	assert_in_range(info.modified_ms, clock_wall_ms() - 600000, clock_wall_ms() + 1000);

	assert_succeeds(f, object_read(f->store, "a/b/c", 2, bytes, 3, NULL, &f->err));
	assert_string_equal(bytes, "llo");
	assert_int_equal(object_read(f->store, "a/b/c", 3, bytes, 3, NULL, NULL), E_SHORT);
	assert_int_equal(object_read(f->store, "a/b/c", 5, bytes, 1, NULL, NULL), E_SHORT);
	out_init(&small, 4);
	assert_int_equal(object_get(f->store, "a/b/c", &small, NULL, NULL), E_TOO_LARGE);
	out_fini(&small);

	assert_int_equal(object_stat(f->store, "a/b", &info, NULL, NULL), E_NOT_FOUND);
	for (int i = 0; i < 2; i++)
		assert_succeeds(f, object_delete(f->store, "a/b/c", NULL, &f->err));
	assert_int_equal(object_read(f->store, "a/b/c", 0, bytes, 1, NULL, &f->err), E_NOT_FOUND);
	assert_string_equal(f->err.text,
			    arena_printf(&f->arena, "%s/a/b/c: no such object", f->url));
	assert_string_equal(list(f, "", OBJECT_LIST_LEVEL), "");
}

static void test_an_object_may_be_empty(void **state)
{
	struct fixture *f = *state;
	struct object_info info;
	char byte;

	assert_succeeds(f, object_put(f->store, "empty", NULL, 0, NULL, &f->err));
	assert_string_equal(get_text(f, "empty"), "");
	assert_succeeds(f, object_stat(f->store, "empty", &info, NULL, &f->err));
	assert_int_equal(info.size_bytes, 0);
	assert_int_equal(object_read(f->store, "empty", 0, &byte, 1, NULL, NULL), E_SHORT);
}

static int count_bytes(void *ctx, size_t len)
{
	*(size_t *)ctx += len;
	return 0;
}

static void test_pieces_of_files_and_memory_are_concatenated(void **state)
{
	struct fixture *f = *state;
	const uint8_t *data = large_piece(f).data;
	int fd = open(arena_printf(&f->arena, "%s/source", f->dir), O_RDWR | O_CREAT, 0600);
	struct object_piece pieces[] = {
		{.data = data, .len = 10},
		{0},
		{.fd = fd, .pos = 10, .len = LARGE_BYTES - 20},
		{.data = data + LARGE_BYTES - 10, .len = 10},
	};
	uint8_t *copy = arena_alloc(&f->arena, LARGE_BYTES);
	size_t moved = 0;
	const struct object_watch watch = {count_bytes, &moved};

	assert_int_equal(write(fd, data, LARGE_BYTES), LARGE_BYTES);
	assert_succeeds(f, object_put(f->store, "large", pieces, 4, &watch, &f->err));
	assert_int_equal(moved, LARGE_BYTES);
	assert_succeeds(f, object_read(f->store, "large", 0, copy, LARGE_BYTES, &watch, &f->err));
	assert_int_equal(moved, 2 * LARGE_BYTES);
	assert_memory_equal(copy, data, LARGE_BYTES);

	pieces[2].len += 100;
	assert_int_equal(object_put(f->store, "short", pieces, 4, NULL, NULL), E_SHORT);
	assert_int_equal(object_abort_uploads(f->store, "short", 0, NULL, NULL), 0);
	assert_string_equal(list(f, "s", OBJECT_LIST_ALL), "");
	close(fd);
}

static int stop_listing(void *ctx UNUSED, const char *key UNUSED,
			const struct object_info *info UNUSED)
{
	return 7;
}

static void test_listings_are_in_bytewise_order(void **state)
{
	static const char *const keys[] = {"b", "a/z/1", "a0", "a/y", "a-1/x", "a.b"};
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		assert_succeeds(f, put_text(f, keys[i], keys[i]));
	assert_string_equal(list(f, "", OBJECT_LIST_ALL), "a-1/x=5 a.b=3 a/y=3 a/z/1=5 a0=2 b=1");
	assert_string_equal(list(f, "a", OBJECT_LIST_LEVEL), "a-1/ a.b=3 a/ a0=2");
	assert_string_equal(list(f, "a/", OBJECT_LIST_LEVEL), "a/y=3 a/z/");
	assert_string_equal(list(f, "a/z", OBJECT_LIST_ALL), "a/z/1=5");
	assert_string_equal(list(f, "none/", OBJECT_LIST_ALL), "");
	assert_int_equal(object_list(f->store, "", OBJECT_LIST_ALL, NULL, stop_listing, NULL, NULL),
			 7);
}

static void test_keys_may_have_reserved_characters(void **state)
{
	static const char key[] = "a b+c=d&e/%41?#<>'\"~*\xc3\xa9";
	struct fixture *f = *state;

	assert_succeeds(f, put_text(f, key, "x"));
	assert_string_equal(get_text(f, key), "x");
	assert_string_equal(list(f, "a b+c=d&e/%", OBJECT_LIST_ALL),
			    arena_printf(&f->arena, "%s=1", key));
	assert_string_equal(list(f, "", OBJECT_LIST_LEVEL), "a b+c=d&e/");
}

static void test_invalid_keys_are_refused(void **state)
{
	static const char *const keys[] = {"", "..", "../x", "a/../../x", "a/./b", "a/", "a\nb"};
	struct fixture *f = *state;

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		assert_int_equal(put_text(f, keys[i], "x"), E_INVALID);
		assert_int_equal(object_delete(f->store, keys[i], NULL, NULL), E_INVALID);
	}
	assert_int_equal(
		object_list(f->store, "../", OBJECT_LIST_ALL, NULL, stop_listing, NULL, NULL),
		E_INVALID);
}

static int cancel_after_a_part(void *ctx, size_t len)
{
	*(size_t *)ctx += len;
	return *(size_t *)ctx > PART_BYTES ? -ECANCELED : 0;
}

static void test_a_cancelled_put_changes_nothing(void **state)
{
	struct fixture *f = *state;
	const struct object_piece piece = large_piece(f);
	const struct object_watch watch = {cancel_after_a_part, &(size_t){0}};

	assert_succeeds(f, put_text(f, "key", "old"));
	assert_int_equal(object_put(f->store, "key", &piece, 1, &watch, NULL), -ECANCELED);
	assert_string_equal(get_text(f, "key"), "old");
	assert_int_equal(object_abort_uploads(f->store, "key", 0, NULL, NULL), 0);
	object_store_interrupt(f->store);
	assert_int_equal(put_text(f, "key", "new"), E_INTERRUPTED);
}

static int exit_after_a_part(void *ctx, size_t len)
{
	if (cancel_after_a_part(ctx, len) < 0)
		_exit(0);
	return 0;
}

static void test_the_upload_of_a_killed_process_is_hidden_and_can_be_aborted(void **state)
{
	struct fixture *f = *state;
	const struct object_piece piece = large_piece(f);
	const struct object_watch watch = {exit_after_a_part, &(size_t){0}};
	pid_t pid = fork();
	int status;

	if (pid == 0)
		_exit(object_put(f->store, "a/key", &piece, 1, &watch, NULL) < 0 ? 1 : 2);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_string_equal(list(f, "", OBJECT_LIST_ALL), "");
	assert_int_equal(object_abort_uploads(f->store, "a/other", 0, NULL, NULL), 0);
	assert_int_equal(object_abort_uploads(f->store, "a/key", 3600000, NULL, NULL), 0);
	assert_int_equal(object_abort_uploads(f->store, "a/key", 0, NULL, NULL), 1);
	assert_string_equal(list(f, "", OBJECT_LIST_LEVEL), "");
}

struct worker {
	pthread_t thread;
	struct object_store *store;
	char key[16];
	struct err err;
};

static void *put_and_delete(void *arg)
{
	struct worker *w = arg;
	const struct object_piece piece = {.data = w->key, .len = sizeof(w->key)};
	char copy[sizeof(w->key)];

	for (int i = 0; i < 20; i++) {
		if (object_put(w->store, w->key, &piece, 1, NULL, &w->err) < 0 ||
		    object_read(w->store, w->key, 0, copy, sizeof(copy), NULL, &w->err) < 0 ||
		    strcmp(copy, w->key) != 0 || object_delete(w->store, w->key, NULL, &w->err) < 0)
			return w;
	}
	return NULL;
}

/* A delete removes the directory that another thread is about to use. */
static void test_threads_share_a_store(void **state)
{
	struct fixture *f = *state;
	struct worker workers[THREAD_COUNT] = {0};
	void *failed;

	/* MinIO loses that race now and then, and answers AccessDenied. */
	if (getenv("OBJECT_TEST_URL"))
		assert_succeeds(f, put_text(f, "a/b/keeps-the-directory", "x"));
	for (int i = 0; i < THREAD_COUNT; i++) {
		workers[i].store = f->store;
		snprintf(workers[i].key, sizeof(workers[i].key), "a/b/%d", i);
		assert_int_equal(
			pthread_create(&workers[i].thread, NULL, put_and_delete, &workers[i]), 0);
	}
	for (int i = 0; i < THREAD_COUNT; i++) {
		pthread_join(workers[i].thread, &failed);
		assert_string_equal(workers[i].err.text, "");
		assert_null(failed);
	}
}

/* ---- Only directories ------------------------------------------------------------------------ */

static void test_links_do_not_lead_out_of_a_directory(void **state)
{
	struct fixture *f = *state;
	const char *outside = arena_printf(&f->arena, "%s/outside", f->dir);
	struct object_info info;

	close(open(outside, O_WRONLY | O_CREAT, 0600));
	assert_int_equal(symlink(f->dir, arena_printf(&f->arena, "%s/dir", f->url)), 0);
	assert_int_equal(symlink(outside, arena_printf(&f->arena, "%s/file", f->url)), 0);
	assert_int_equal(put_text(f, "dir/outside", "x"), E_INVALID);
	assert_int_equal(put_text(f, outside, "x"), E_INVALID);
	assert_int_equal(object_delete(f->store, "dir/outside", NULL, NULL), E_INVALID);
	assert_int_equal(object_stat(f->store, "file", &info, NULL, NULL), E_INVALID);
	assert_string_equal(list(f, "", OBJECT_LIST_ALL), "");
	assert_int_equal(access(outside, F_OK), 0);
}

static void test_a_missing_directory_is_an_outage(void **state)
{
	struct fixture *f = *state;
	struct object_store *other;
	struct object_info info;

	assert_int_equal(rmdir(f->url), 0);
	assert_int_equal(object_stat(f->store, "key", &info, NULL, NULL), E_UNREACHABLE);
	assert_int_equal(object_delete(f->store, "key", NULL, NULL), E_UNREACHABLE);
	assert_int_equal(put_text(f, "key", "x"), E_UNREACHABLE);
	assert_int_equal(object_store_open(&other, f->url, NULL, NULL), -ENOENT);
}

static void test_urls(void **state)
{
	struct fixture *f = *state;
	struct object_store *other;
	struct object_info info;
	const char *url = arena_printf(&f->arena, "file://%s/%%6eew/store/", f->dir);

	assert_succeeds(f, put_text(f, "key", "x"));
	assert_succeeds(f, object_store_open(&other, url, NULL, &f->err));
	assert_succeeds(f, object_stat(other, "key", &info, NULL, &f->err));
	object_store_close(other);
	assert_int_equal(object_store_open(&other, "file://relative", NULL, NULL), E_INVALID);
	assert_int_equal(object_store_open(&other, "gs://bucket", NULL, &f->err), E_UNSUPPORTED);
	assert_non_null(strstr(f->err.text, "'gs://'"));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest contract[] = {
		/* First, because it forks. */
		TEST(test_the_upload_of_a_killed_process_is_hidden_and_can_be_aborted),
		TEST(test_objects_are_replaced_read_and_deleted),
		TEST(test_an_object_may_be_empty),
		TEST(test_pieces_of_files_and_memory_are_concatenated),
		TEST(test_listings_are_in_bytewise_order),
		TEST(test_keys_may_have_reserved_characters),
		TEST(test_invalid_keys_are_refused),
		TEST(test_a_cancelled_put_changes_nothing),
		TEST(test_threads_share_a_store),
	};
	const struct CMUnitTest directory[] = {
		TEST(test_links_do_not_lead_out_of_a_directory),
		TEST(test_a_missing_directory_is_an_outage),
		TEST(test_urls),
	};
	int failed = cmocka_run_group_tests(contract, NULL, NULL);

	if (!getenv("OBJECT_TEST_URL"))
		failed += cmocka_run_group_tests(directory, NULL, NULL);
	return failed;
}
