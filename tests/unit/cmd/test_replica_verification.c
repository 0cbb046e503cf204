/* If this fails: replica-verification --once says "all replicas are alike" although they are not,
 * or although it has not read one of them. */
#include "unit/support.h"

#include "unit/lib/output/capture.h"

/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/replica_verification.c"

#define BATCH_BYTES 70

/* One partition, whose two replicas hold the same batch at offset 0. */
struct fixture {
	uint8_t batches[2][BATCH_BYTES];
	struct replica replicas[2];
	struct compared partition;
	struct verification v;
};

static int setup(void **state)
{
	static const struct metadata_response_topic topic = {.name = {"t", 1}};
	static struct fixture f;

	f = (struct fixture){
		.partition = {.topic = &topic,
			      .goal = -1,
			      .replicas = f.replicas,
			      .replica_count = 2},
		.v = {.partitions = &f.partition, .count = 1},
	};
	for (int i = 0; i < 2; i++) {
		f.batches[i][11] = BATCH_BYTES - 12; /* batchLength */
		f.batches[i][16] = 2;                /* magic */
		batch_update_crc(f.batches[i]);
		f.replicas[i] = (struct replica){.broker_id = i,
						 .high_watermark = 1,
						 .data = f.batches[i],
						 .len = BATCH_BYTES};
	}
	*state = &f;
	capture_start();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	capture_stop();
	return 0;
}

static void equal_replicas_are_alike(void **state)
{
	struct fixture *f = *state;

	compare_all(&f->v);
	assert_true(is_finished(&f->v));
	assert_int_equal(f->v.difference_count, 0);
}

static void a_damaged_record_is_a_difference(void **state)
{
	struct fixture *f = *state;

	f->batches[1][BATCH_BYTES - 1] ^= 1;
	compare_all(&f->v);
	assert_int_equal(f->v.difference_count, 1);
}

static void an_empty_replica_does_not_stand_for_one_that_failed(void **state)
{
	struct fixture *f = *state;

	f->replicas[0] = (struct replica){.high_watermark = -1};
	f->replicas[1] = (struct replica){.broker_id = 1};
	compare_all(&f->v);
	assert_false(is_finished(&f->v));
}

static void a_mismatch_beyond_the_goal_is_no_success(void **state)
{
	struct fixture *f = *state;

	f->partition.goal = 0;
	f->batches[1][7] = 1; /* baseOffset */
	f->replicas[1].high_watermark = 2;
	compare_all(&f->v);
	assert_false(is_finished(&f->v));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(equal_replicas_are_alike),
		TEST(a_damaged_record_is_a_difference),
		TEST(an_empty_replica_does_not_stand_for_one_that_failed),
		TEST(a_mismatch_beyond_the_goal_is_no_success),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
