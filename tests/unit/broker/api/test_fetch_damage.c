/* If this fails, a leader sends a follower the same damaged batch for ever, and never notices. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/api/fetches.h"

#include <fcntl.h>

#define SHARED world_id(2)
#define VALUE_BYTES 100000 /* so that a batch is sent from its file */

/* The bytes that follower 2 gets, or minus the error. */
static int64_t follower_fetch(struct node *n, int64_t offset)
{
	struct fetch_call f;
	struct call *c;
	int64_t result;

	fetch_init(&f, 0, 1);
	f.topic.topic_id = SHARED;
	f.body.replica_state.replica_id = 2;
	f.body.replica_state.replica_epoch = 1;
	fetch_add(&f, 0, offset);
	c = call_now(n, 1, API_FETCH, 17, &f.body);
	result = answer(c, 0)->error_code ? -answer(c, 0)->error_code
					  : (int64_t)answer(c, 0)->records.len;
	call_free(c);
	return result;
}

static struct partition *with_two_batches(struct node *n)
{
	struct partition *p;

	world_topic(&n->world, "shared", SHARED);
	world_partition(&n->world, SHARED, 0, 1, 2);
	node_register(n, 2, 9093);
	node_apply(n);
	p = node_partition(n, SHARED, 0);
	for (int i = 0; i < 2; i++) {
		struct slice batch = world_batch(1, VALUE_BYTES, 1700000000000);
		struct append_result result;

		partition_append(p, batch, APPEND_CLIENT, 1, &n->world.arena, &result);
		slice_unref(&batch);
	}
	return p;
}

static const char *segment_path_of(struct node *n, const struct partition *p)
{
	return arena_printf(&n->world.arena, "%s/%020d.log", log_path(p->log), 0);
}

static void test_records_for_a_stuck_follower_are_verified(void **state)
{
	struct node *n = *state;
	struct partition *p = with_two_batches(n);
	int64_t size_bytes = log_size_bytes(p->log);
	int fd = open(segment_path_of(n, p), O_WRONLY);

	assert_int_equal(pwrite(fd, "x", 1, size_bytes - 10), 1);
	close(fd);

	assert_int_equal(follower_fetch(n, 0), size_bytes);
	world_now_ms += 3000;
	assert_int_equal(follower_fetch(n, 0), size_bytes / 2);
	assert_int_equal(follower_fetch(n, 1), size_bytes / 2);
	world_now_ms += 3000;
	assert_int_equal(follower_fetch(n, 1), -KERR_CORRUPT_MESSAGE);
	assert_int_equal(log_damaged_offset(p->log), 0);
}

/* Or else every fetch would end with a closed connection. */
static void test_a_file_that_could_not_be_sent_is_verified(void **state)
{
	struct node *n = *state;
	struct partition *p = with_two_batches(n);
	struct log_read_result read;

	assert_int_equal(log_read(p->log, 1, 1, true, 2, NULL, &read, NULL), 0);
	assert_int_equal(truncate(segment_path_of(n, p), log_size_bytes(p->log) - 10), 0);
	atomic_store(&read.records.file->has_read_error, true);
	file_unref(read.records.file);

	assert_int_equal(follower_fetch(n, 1), -KERR_CORRUPT_MESSAGE);
	assert_int_equal(log_damaged_offset(p->log), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_records_for_a_stuck_follower_are_verified,
						setup, teardown),
		cmocka_unit_test_setup_teardown(test_a_file_that_could_not_be_sent_is_verified,
						setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
