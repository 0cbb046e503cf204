/* If this fails: top and web fetch without bound, or the same record again and again, or never get
 * to some of the groups. */
#include "unit/support.h"

#include "unit/lib/client/mock.h"
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "monitor/sampler_ages.c"

/* Each at its own offset of one partition, so that each takes a request. */
#define GROUP_COUNT (AGES_TARGETS_MAX + 10)
#define RECORD_AGE_MS 5000

static void put_records(struct mock_partition *p, int64_t timestamp)
{
	struct batch_builder builder;
	struct slice batch;

	batch_builder_init(&builder, &BATCH_OPTIONS_DEFAULT);
	for (; p->end_offset < GROUP_COUNT; p->end_offset++)
		assert_int_equal(
			batch_builder_add(&builder, timestamp, SLICE_NULL, SLICE_NULL, NULL, 0), 0);
	assert_int_equal(batch_builder_finish(&builder, NULL, &batch), 0);
	out_bytes(&p->log, batch.data, batch.len);
	slice_unref(&batch);
	batch_builder_fini(&builder);
}

static void sample_done(struct sampler *s UNUSED, int rc)
{
	assert_int_equal(rc, 0);
}

static bool peek_has_ended(void *ctx)
{
	const struct sampler *s = ctx;

	return !s->ages->is_running;
}

/* Takes a sample at which fetches are due, and returns how many groups have their age in it. */
static int sample(struct sampler *s)
{
	int count = 0;

	/* As in sampler_start(). */
	s->into->at_us = clock_mono_us();
	s->is_slow = true;
	s->ages->started_ms = 0;
	sampler_take_ages(s);
	assert_int_equal(client_wait(s->client, peek_has_ended, s, -1), 0);
	for (int i = 0; i < GROUP_COUNT; i++) {
		const struct top_group_partition *p = s->into->groups[i].partitions;

		count += p->has_age && p->age_ms == RECORD_AGE_MS;
	}
	return count;
}

static void fetches_are_bounded_and_not_repeated(void **state UNUSED)
{
	struct top_partition log = {.leader = 1, .end = GROUP_COUNT};
	struct top_topic topic = {.name = STR_LIT("t"), .partitions = &log, .partition_count = 1};
	struct top_group_partition offsets[GROUP_COUNT];
	struct top_group groups[GROUP_COUNT];
	struct snapshot snapshot = {.wall_ms = clock_wall_ms(),
				    .topics = &topic,
				    .topic_count = 1,
				    .groups = groups,
				    .group_count = GROUP_COUNT};
	struct client_config *config;
	struct sampler s;
	struct mock mock;

	mock_init(&mock, 1, 1);
	put_records(&mock.parts[0], snapshot.wall_ms - RECORD_AGE_MS);
	sampler_init(&s, mock_client(&mock, CLIENT_ADMIN, "", &config));
	s.into = &snapshot;
	s.done = sample_done;
	for (int i = 0; i < GROUP_COUNT; i++) {
		offsets[i] = (struct top_group_partition){topic.name, .committed = i,
							  .share_lag = NOT_KNOWN};
		groups[i] = (struct top_group){.id = str_of(arena_printf(&s.arena, "g%d", i)),
					       .partitions = &offsets[i],
					       .partition_count = 1};
	}
	assert_int_equal(sample(&s), AGES_TARGETS_MAX);
	assert_int_equal(mock.asked[API_FETCH], AGES_TARGETS_MAX);
	/* Later samples do not wait for their fetches. */
	assert_int_equal(sample(&s), AGES_TARGETS_MAX);
	assert_int_equal(sample(&s), GROUP_COUNT);
	assert_int_equal(mock.asked[API_FETCH], GROUP_COUNT);
	sampler_fini(&s);
	client_free(s.client);
	client_config_free(config);
	mock_fini(&mock);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(fetches_are_bounded_and_not_repeated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
