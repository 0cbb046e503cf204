/* The commit that sets a retention time must never move an offset, or outlive its membership. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "unit/lib/client/mock.h"

#include "client/consumer/consumer_int.h"
#include "client/consumer/retention.h"

#define WAIT_MS 30000
#define CONFIG "group.id=g enable.auto.commit=false heartbeat.interval.ms=10 retry.backoff.ms=5"

struct fixture {
	struct mock m;
	struct client_config *cfg;
	struct client *c;
	struct consumer *k;
	struct offset_retention retention;
};

static bool has_position(void *ctx)
{
	return consumer_position(ctx, STR_LIT("t"), 0) >= 0;
}

/* A member whose only partition has the committed offset 0. */
static void setup(struct fixture *f, const char *config)
{
	const struct str topic = STR_LIT("t");

	mock_init(&f->m, 1, 1);
	f->m.target_count = 1;
	f->m.committed[0] = 0;
	f->c = mock_client(&f->m, CLIENT_CONSUMER, config, &f->cfg);
	assert_int_equal(consumer_new(&f->k, f->c, NULL, NULL), 0);
	f->retention.time_ms = 1000;
	consumer_set_retention(f->k, &f->retention);
	assert_int_equal(consumer_subscribe(f->k, &topic, 1, NULL), 0);
	assert_int_equal(client_wait(f->c, has_position, f->k, WAIT_MS), 0);
}

static void close_expecting(struct fixture *f, int commit_count, enum retention_outcome outcome)
{
	assert_int_equal(consumer_close(f->k, NULL), 0);
	assert_int_equal(f->m.asked[API_OFFSET_COMMIT], commit_count);
	assert_int_equal(f->m.committed[0], 0);
	assert_int_equal(f->retention.outcome, outcome);
	consumer_free(f->k);
	client_free(f->c);
	client_config_free(f->cfg);
	mock_fini(&f->m);
}

static void the_committed_offset_is_repeated_instead_of_the_position(void **state UNUSED)
{
	struct fixture f = {0};

	setup(&f, CONFIG);
	assert_int_equal(consumer_seek(f.k, STR_LIT("t"), 0, 7), 0);
	close_expecting(&f, 1, RETENTION_OK);
}

static void a_pending_transaction_is_awaited(void **state UNUSED)
{
	struct fixture f = {0};

	setup(&f, CONFIG);
	f.m.scripts[API_OFFSET_FETCH] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_UNSTABLE_OFFSET_COMMIT, .count = 2};
	close_expecting(&f, 1, RETENTION_OK);
	assert_int_equal(f.m.scripts[API_OFFSET_FETCH].count, 0);
}

static void it_is_not_retried_after_a_rebalance(void **state UNUSED)
{
	struct fixture f = {0};

	setup(&f, CONFIG);
	f.m.generation++;
	close_expecting(&f, 1, RETENTION_REBALANCING);
}

static void a_failed_commit_has_its_cause_as_the_outcome(void **state UNUSED)
{
	static const struct {
		struct mock_script script;
		enum retention_outcome outcome;
	} cases[] = {
		{{.wrong = MOCK_SILENT}, RETENTION_UNCONFIRMED},
		{{.wrong = MOCK_ERROR, .code = KERR_UNKNOWN_MEMBER_ID}, RETENTION_EVICTED},
		{{.wrong = MOCK_ERROR, .code = KERR_UNSUPPORTED_VERSION}, RETENTION_REFUSED},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct fixture f = {0};

		setup(&f, CONFIG);
		f.m.scripts[API_OFFSET_COMMIT] = cases[i].script;
		f.m.scripts[API_OFFSET_COMMIT].count = 1;
		close_expecting(&f, 1, cases[i].outcome);
	}
}

static void an_unanswered_config_probe_does_not_prevent_it(void **state UNUSED)
{
	struct fixture f = {.retention.is_minimum = true};

	setup(&f, CONFIG);
	f.m.scripts[API_DESCRIBE_CONFIGS] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1};
	close_expecting(&f, 1, RETENTION_OK);
	assert_int_equal(f.m.scripts[API_DESCRIBE_CONFIGS].count, 0);
}

static bool is_syncing(void *ctx)
{
	return ((struct consumer *)ctx)->member.state == MEMBER_SYNCING;
}

/* It has the new generation, and the old assignment. */
static void a_cooperative_member_sends_none_during_a_rebalance(void **state UNUSED)
{
	struct fixture f = {0};

	setup(&f, CONFIG " partition.assignment.strategy=cooperative-sticky");
	f.m.scripts[API_HEARTBEAT] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_REBALANCE_IN_PROGRESS, .count = 1};
	f.m.scripts[API_SYNC_GROUP] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1};
	assert_int_equal(client_wait(f.c, is_syncing, f.k, WAIT_MS), 0);
	assert_true(has_position(f.k));
	close_expecting(&f, 0, RETENTION_REBALANCING);
}

static void a_member_of_the_consumer_protocol_sends_none(void **state UNUSED)
{
	struct fixture f = {0};

	setup(&f, "group.id=g enable.auto.commit=false group.protocol=consumer");
	close_expecting(&f, 0, RETENTION_OK);
}

#define TAG "retained=5,3,AQAAAAAAAAAAAAAAAAAAAA,here "

static void a_tag_applies_only_to_its_offset_cluster_and_topic(void **state UNUSED)
{
	static const struct {
		int64_t offset;
		const char *cluster_id;
		struct uuid topic_id;
		int32_t leader_epoch;
		bool counts;
	} cases[] = {
		{5, "here", {{1}}, 3, true},   /* as committed */
		{5, "here", {{0}}, 3, true},   /* no topic ids */
		{6, "here", {{1}}, -1, true},  /* reset */
		{5, "there", {{2}}, -1, true}, /* mirrored */
		{5, "here", {{2}}, -1, false}, /* re-created */
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct position at = {.offset = cases[i].offset,
				      .leader_epoch = -1,
				      .metadata = STR_LIT(TAG "rest")};
		bool counts = retention_decode(&at, str_of(cases[i].cluster_id), cases[i].topic_id);

		assert_int_equal(counts, cases[i].counts);
		assert_int_equal(at.leader_epoch, cases[i].leader_epoch);
		assert_int_equal(at.offset, counts ? cases[i].offset : OFFSET_NONE);
		assert_true(str_is(at.metadata, counts ? "rest" : ""));
	}
	for (size_t len = 0; len < strlen(TAG); len++)
		assert_int_equal(retention_strip((struct str){TAG, len}).len, len);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_committed_offset_is_repeated_instead_of_the_position),
		cmocka_unit_test(a_pending_transaction_is_awaited),
		cmocka_unit_test(it_is_not_retried_after_a_rebalance),
		cmocka_unit_test(a_failed_commit_has_its_cause_as_the_outcome),
		cmocka_unit_test(an_unanswered_config_probe_does_not_prevent_it),
		cmocka_unit_test(a_cooperative_member_sends_none_during_a_rebalance),
		cmocka_unit_test(a_member_of_the_consumer_protocol_sends_none),
		cmocka_unit_test(a_tag_applies_only_to_its_offset_cluster_and_topic),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
