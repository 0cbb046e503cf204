/* If this fails: a cluster's rates, lag or counts are wrong, or an item that a broker failed to
 * report is shown as deleted. */
#include "unit/support.h"

#include "unit/lib/monitor/made.h"

#include <math.h>

static void test_rates_are_over_the_real_time(void **state)
{
	const struct snapshot *now;
	struct top_model m;
	struct snapshot *s;

	(void)state;
	model_init(&m);
	s = made_moment(&m, 0);
	made_broker(s, 1, BROKER_UP);
	made_broker(s, 2, BROKER_UP);
	made_topic(s, "t", "1:1,2:1,2:100 2:2,1:2,1:50");
	model_take(&m);
	now = model_now(&m);
	/* One sample gives no rate. */
	assert_true(isnan(now->rate) && isnan(now->topics[0].rate) && isnan(now->brokers[0].rate));
	assert_int_equal(now->topics[0].record_count, 150);

	s = made_moment(&m, 2.5);
	made_broker(s, 2, BROKER_UP);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1,2:1,2:350 2:2,1:2,1:50");
	model_take(&m);
	now = model_now(&m);
	assert_true(now->topics[0].partitions[0].rate == 100);
	assert_true(now->topics[0].partitions[1].rate == 0);
	assert_true(now->topics[0].rate == 100 && now->rate == 100);
	/* The rate counts for the partition's leader. */
	assert_int_equal(now->brokers[0].id, 1);
	assert_true(now->brokers[0].rate == 100 && now->brokers[1].rate == 0);
	assert_int_equal(now->brokers[0].leader_count, 1);
	assert_int_equal(now->brokers[0].replica_count, 2);
	model_fini(&m);
}

static void test_rates_span_a_leader_that_did_not_answer(void **state)
{
	const struct top_partition *p;
	struct top_model m;
	struct snapshot *s;

	(void)state;
	model_init(&m);
	s = made_moment(&m, 0);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:100");
	model_take(&m);
	s = made_moment(&m, 1);
	made_broker(s, 1, BROKER_SILENT);
	made_topic(s, "t", "1:1:1:");
	model_take(&m);
	p = &model_now(&m)->topics[0].partitions[0];
	assert_int_equal(p->end, NOT_KNOWN);
	assert_true(isnan(p->rate));
	/* The growth is spread over both seconds. */
	s = made_moment(&m, 1);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:300");
	model_take(&m);
	p = &model_now(&m)->topics[0].partitions[0];
	assert_true(p->rate == 100);
	/* A truncated log has no negative rate. */
	s = made_moment(&m, 1);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:250");
	model_take(&m);
	assert_true(model_now(&m)->topics[0].partitions[0].rate == 0);
	/* A recreated topic: all of its records are new. */
	s = made_moment(&m, 1);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:40 1:1:1:")->id = uuid_from_words(1, 2);
	s->topics[0].partitions[0].start = NOT_KNOWN;
	model_take(&m);
	assert_true(model_now(&m)->topics[0].partitions[0].rate == 40);
	assert_int_equal(model_now(&m)->topics[0].record_count, NOT_KNOWN);
	/* The end offset of the second partition is unknown, but it began at 0. */
	assert_true(isnan(model_now(&m)->topics[0].partitions[1].rate));
	s = made_moment(&m, 1);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:40 1:1:1:100")->id = uuid_from_words(1, 2);
	model_take(&m);
	assert_true(model_now(&m)->topics[0].partitions[1].rate == 50);
	model_fini(&m);
}

static void test_brokers_that_are_gone_stay(void **state)
{
	const struct snapshot *now;
	const struct top_broker *b;
	struct top_model m;
	struct snapshot *s;

	(void)state;
	model_init(&m);
	s = made_moment(&m, 0);
	made_broker(s, 1, BROKER_UP);
	made_broker(s, 2, BROKER_UP);
	/* 7 is known from the replicas alone. */
	made_topic(s, "t", "1:1,2,7:1,2:1 -:2:2:1");
	model_take(&m);
	now = model_now(&m);
	assert_int_equal(now->broker_count, 3);
	assert_int_equal(now->brokers[2].id, 7);
	assert_int_equal(now->brokers[2].state, BROKER_GONE);
	assert_int_equal(now->under_replicated_count, 1);
	assert_int_equal(now->offline_count, 1);
	for (int i = 0; i < 3; i++) {
		s = made_moment(&m, 1);
		made_broker(s, 1, BROKER_UP);
		made_topic(s, "t", "1:1,2,7:1:1 -:2:2:1");
		model_take(&m);
	}
	now = model_now(&m);
	b = snapshot_broker(now, 2);
	assert_non_null(b);
	assert_int_equal(b->state, BROKER_GONE);
	assert_int_equal(b->port, 9092);
	assert_int_equal(b->replica_count, 2);
	assert_int_equal(b->in_sync_count, 1);
	assert_int_equal(now->up_count, 1);
	assert_int_equal(now->gone_count, 2);
	assert_null(snapshot_broker(now, 3));
	model_fini(&m);
}

static void test_an_added_replica_is_not_behind(void **state UNUSED)
{
	struct top_model m;
	struct snapshot *s;
	int32_t added = 3;

	model_init(&m);
	s = made_moment(&m, 0);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1,2,3:1:1")->partitions->adding = (struct ids){&added, 1};
	model_take(&m);
	assert_int_equal(snapshot_broker(model_now(&m), 2)->behind_count, 1);
	assert_int_equal(snapshot_broker(model_now(&m), 3)->behind_count, 0);
	model_fini(&m);
}

static void test_lag_of_a_group_without_partitions(void **state)
{
	struct top_model m;
	struct snapshot *s;

	(void)state;
	model_init(&m);
	s = made_moment(&m, 0);
	made_broker(s, 1, BROKER_UP);
	made_group(s, "empty", "Empty", 0, NOT_KNOWN)->partition_count = 0;
	made_group(s, "joining", "PreparingRebalance", 1, NOT_KNOWN)->partition_count = 0;
	model_take(&m);
	assert_int_equal(lag_sum_total(snapshot_group(model_now(&m), STR_LIT("empty"))->lag), 0);
	assert_true(snapshot_group(model_now(&m), STR_LIT("joining"))->lag.has_unknown);
	model_fini(&m);
}

static void test_groups_lag(void **state)
{
	const struct top_group *g;
	struct top_model m;
	struct snapshot *s;

	(void)state;
	model_init(&m);
	s = made_moment(&m, 0);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:100");
	made_group(s, "g", "Stable", 1, 40);
	made_group(s, "none", "Empty", 0, NOT_KNOWN);
	model_take(&m);
	g = snapshot_group(model_now(&m), STR_LIT("g"));
	assert_int_equal(lag_sum_total(g->lag), 60);
	assert_true(isnan(g->lag_rate));
	assert_int_equal(snapshot_group(model_now(&m), STR_LIT("none"))->lag.uncommitted, 100);
	assert_int_equal(lag_sum_total(model_now(&m)->lag), 160);
	assert_int_equal(lag_sum_minimum(model_now(&m)->lag), 60);

	s = made_moment(&m, 2);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:120");
	made_group(s, "g", "Stable", 1, 80);
	made_group(s, "none", "Empty", 0, NOT_KNOWN);
	model_take(&m);
	g = snapshot_group(model_now(&m), STR_LIT("g"));
	assert_int_equal(lag_sum_total(g->lag), 40);
	assert_true(g->lag_rate == -10 && g->read_rate == 20);

	/* The groups of a coordinator that fails to list them are kept. */
	s = made_moment(&m, 1);
	s->has_all_groups = false;
	made_broker(s, 1, BROKER_SILENT);
	made_topic(s, "t", "1:1:1:");
	model_take(&m);
	g = snapshot_group(model_now(&m), STR_LIT("g"));
	assert_non_null(g);
	assert_true(g->is_carried);
	assert_true(g->lag.has_unknown);
	assert_int_equal(model_now(&m)->group_count, 2);
	/* They are dropped when a successful listing lacks them. */
	s = made_moment(&m, 1);
	made_broker(s, 1, BROKER_UP);
	model_take(&m);
	assert_int_equal(model_now(&m)->group_count, 0);
	model_fini(&m);
}

/* Of a group in a partition that has the offsets from 10 to 100. */
static int64_t lag_of(const char *type, int64_t committed, int64_t share_lag, bool has_offsets)
{
	struct top_model m;
	struct top_group *g;
	struct snapshot *s;
	int64_t lag;

	model_init(&m);
	s = made_moment(&m, 0);
	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", "1:1:1:100");
	s->topics[0].partitions[0].start = 10;
	g = made_group(s, "g", "Stable", 1, committed);
	g->type = str_of(type);
	g->partitions[0].share_lag = share_lag;
	if (!has_offsets)
		g->at_us = 0;
	model_take(&m);
	lag = lag_sum_total(model_now(&m)->lag);
	model_fini(&m);
	return lag;
}

static void test_lag_by_group_type(void **state)
{
	(void)state;
	assert_int_equal(lag_of("Share", 40, 3, true), 3);
	assert_int_equal(lag_of("Share", 40, NOT_KNOWN, true), 60);
	assert_int_equal(lag_of("Streams", 40, NOT_KNOWN, true), 60);
	assert_int_equal(lag_of("Streams", NOT_KNOWN, NOT_KNOWN, true), 90);
	assert_int_equal(lag_of("Streams", NOT_KNOWN, NOT_KNOWN, false), NOT_KNOWN);
	assert_int_equal(lag_of("Consumer", NOT_KNOWN, NOT_KNOWN, true), 90);
	assert_int_equal(lag_of("Consumer", 101, NOT_KNOWN, true), NOT_KNOWN);
}

static void test_acknowledged_records_do_not_count_as_removed(void **state)
{
	static const struct {
		int64_t share_lag, removed;
	} cases[] = {{NOT_KNOWN, 6}, {10, 6}, {5, 1}, {4, 0}, {0, 0}};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct lag_offsets at = {.start = 6, .end = 10, .share_lag = cases[i].share_lag};

		assert_int_equal(lag_of_partition(at).removed, cases[i].removed);
	}

	struct lag_offsets without_end = {.start = 6, .end = NOT_KNOWN, .share_lag = 4};

	assert_int_equal(lag_of_partition(without_end).removed, 0);
}

static void test_an_age_is_marked_only_if_the_oldest_part_is_inexact(void **state)
{
	static const struct {
		struct age other;
		const char *text;
	} cases[] = {
		{{.known_ms = 3000}, "~5s"},
		{{.known_ms = 7000}, "7s"},
		{{.has_unknown = true}, "~5s"},
		{{.known_ms = 7000, .has_unknown = true}, ">=7s"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const struct age parts[] = {{.known_ms = 5000, .is_inexact = true}, cases[i].other};

		for (size_t first = 0; first < 2; first++) {
			struct age max = {0};
			char text[FIGURE_MAX];

			age_add(&max, parts[first]);
			age_add(&max, parts[1 - first]);
			age_text(text, max);
			assert_string_equal(text, cases[i].text);
		}
	}
}

/* Group g has read 5 records in each of the two partitions of t. */
static const struct snapshot *take_partitions(struct top_model *m, const char *partitions,
					      const char *offsets_partitions)
{
	struct snapshot *s = made_moment(m, 1);
	struct top_group_partition both[] = {
		{.topic = STR_LIT("t"), .partition = 0, .committed = 5, .member = -1},
		{.topic = STR_LIT("t"), .partition = 1, .committed = 5, .member = -1},
	};
	struct top_group *g = made_group(s, "g", "Stable", 1, 5);
	struct top_topic *t;

	made_broker(s, 1, BROKER_UP);
	made_topic(s, "__consumer_offsets", offsets_partitions);
	t = made_topic(s, "t", partitions);
	t->partitions[0].start = 7;
	for (int i = 0; i < 2; i++)
		if (t->partitions[i].end != NOT_KNOWN)
			t->partitions[i].bytes = 100;
	g->partitions = arena_memdup(&s->arena, both, sizeof(both));
	g->partition_count = 2;
	model_take(m);
	return model_now(m);
}

static void assert_lag_text(struct lag_sum lag, const char *expected)
{
	char text[FIGURE_MAX];

	lag_sum_text(text, lag, true);
	assert_string_equal(text, expected);
}

static void test_a_sum_with_an_unknown_part_is_unknown(void **state)
{
	const struct snapshot *now;
	struct top_model m;

	(void)state;
	model_init(&m);
	now = take_partitions(&m, "1:1:1:1005 1:1:1:5", "1:1:1:0");
	assert_lag_text(now->lag, "1,000*");
	assert_int_equal(now->lag.removed, 2);
	assert_int_equal(now->topics[1].bytes, 200);
	/* A leader that does not respond may still accept records. */
	now = take_partitions(&m, "1:1:1:1005 1:1:1:", "1:1:1:0");
	assert_lag_text(now->groups[0].lag, ">=1,000*");
	assert_int_equal(lag_sum_total(now->lag), NOT_KNOWN);
	assert_int_equal(now->topics[1].record_count, NOT_KNOWN);
	assert_int_equal(now->topics[1].bytes, NOT_KNOWN);
	assert_true(isnan(now->topics[1].rate) && isnan(now->rate) && isnan(now->brokers[0].rate));
	assert_true(isnan(now->groups[0].lag_rate));
	/* An offline partition accepts none. */
	now = take_partitions(&m, "-:1:: 1:1:1:5", "1:1:1:0");
	assert_lag_text(now->lag, "-");
	assert_true(now->rate == 0);
	/* The groups of an offline coordinator are not listed. */
	now = take_partitions(&m, "1:1:1:1005 1:1:1:5", "1:1:1:0 -:1::");
	assert_false(now->groups[0].lag.has_unknown);
	assert_true(now->lag.has_unknown);
	model_fini(&m);
}

/* The group commits `committed` in partition 0; partition 1 is idle. */
static double take_read_rate(struct top_model *m, const char *partitions, int64_t committed)
{
	struct snapshot *s = made_moment(m, 1);
	struct top_group_partition both[] = {
		{.topic = STR_LIT("t"), .partition = 0, .committed = committed, .member = -1},
		{.topic = STR_LIT("t"), .partition = 1, .committed = 5, .member = -1},
	};
	struct top_group *g;

	made_broker(s, 1, BROKER_UP);
	made_topic(s, "t", partitions);
	g = made_group(s, "g", "Stable", 1, committed);
	g->partitions = arena_memdup(&s->arena, both, sizeof(both));
	g->partition_count = 2;
	model_take(m);
	return snapshot_group(model_now(m), STR_LIT("g"))->read_rate;
}

static void test_an_idle_partition_does_not_make_a_group_idle(void **state)
{
	struct top_model m;

	(void)state;
	model_init(&m);
	assert_true(isnan(take_read_rate(&m, "1:1:1:100 1:1:1:5", 90)));
	assert_true(isnan(take_read_rate(&m, "1:1:1:120 1:1:1:5", 90)));
	assert_true(take_read_rate(&m, "1:1:1:140 1:1:1:5", 130) == 20);
	model_fini(&m);
}

static const struct snapshot *take_with_min_isr(struct top_model *m, int32_t min_isr)
{
	struct snapshot *s = made_moment(m, 1);

	made_broker(s, 1, BROKER_UP);
	/* Two in sync of three, one of three, one of one, and no leader. */
	made_topic(s, "t", "1:1,2,3:1,2:0 1:1,2,3:1:0 1:1:1:0 -:2,3::")->min_isr = min_isr;
	made_topic(s, "whole", "1:1:1:0");
	model_take(m);
	return model_now(m);
}

static void test_partitions_under_min_isr(void **state)
{
	struct top_model m;

	(void)state;
	model_init(&m);
	assert_int_equal(take_with_min_isr(&m, 0)->under_min_isr_count, NOT_KNOWN);
	assert_int_equal(take_with_min_isr(&m, 1)->under_min_isr_count, 0);
	assert_int_equal(take_with_min_isr(&m, 2)->under_min_isr_count, 1);
	assert_int_equal(take_with_min_isr(&m, 3)->under_min_isr_count, 2);
	/* A sample without the config keeps the last value. */
	assert_int_equal(take_with_min_isr(&m, 0)->under_min_isr_count, 2);
	model_fini(&m);
}

static void test_histories(void **state)
{
	struct history_set set;
	struct history *h;

	(void)state;
	history_set_init(&set);
	h = history_get(&set, "a");
	assert_true(isnan(history_value(h, 0)));
	for (int i = 0; i < HISTORY_LEN + 5; i++)
		history_push(h, i);
	assert_true(history_value(h, 0) == HISTORY_LEN + 4);
	assert_true(history_value(h, HISTORY_LEN - 1) == 5);
	assert_true(isnan(history_value(h, HISTORY_LEN)));
	assert_ptr_equal(history_get(&set, "a"), h);
	/* A history that is no longer requested expires. */
	for (int i = 0; i < HISTORY_LEN; i++) {
		history_get(&set, "b");
		history_set_round(&set);
	}
	assert_int_equal(set.map.count, 2);
	history_set_round(&set);
	assert_int_equal(set.map.count, 1);
	history_set_fini(&set);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_rates_are_over_the_real_time),
		cmocka_unit_test(test_rates_span_a_leader_that_did_not_answer),
		cmocka_unit_test(test_brokers_that_are_gone_stay),
		cmocka_unit_test(test_an_added_replica_is_not_behind),
		cmocka_unit_test(test_groups_lag),
		cmocka_unit_test(test_lag_of_a_group_without_partitions),
		cmocka_unit_test(test_lag_by_group_type),
		cmocka_unit_test(test_acknowledged_records_do_not_count_as_removed),
		cmocka_unit_test(test_an_age_is_marked_only_if_the_oldest_part_is_inexact),
		cmocka_unit_test(test_a_sum_with_an_unknown_part_is_unknown),
		cmocka_unit_test(test_an_idle_partition_does_not_make_a_group_idle),
		cmocka_unit_test(test_partitions_under_min_isr),
		cmocka_unit_test(test_histories),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
