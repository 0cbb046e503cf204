/* What a producer was given must be in the log once and in order, whatever brokers do meanwhile. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "unit/lib/client/mock.h"

#include "client/producer/producer_int.h"

struct fixture {
	struct mock m;
	struct client_config *cfg;
	struct client *c;
	struct producer *p;
	uint64_t acked, failed, tag_sum, reports, overtaking;
	int failed_rc, failed_error;
	bool may_be_written;
	int64_t log_append_time;
	uint64_t sent;
};

static void delivered(void *ctx, const struct producer_report *r)
{
	struct fixture *f = ctx;

	f->reports++;
	f->overtaking += r->is_overtaking;
	if (r->rc < 0) {
		f->failed += r->record_count;
		f->failed_rc = r->rc;
		f->may_be_written = r->may_be_written;
		f->failed_error = r->kafka_error;
		assert_true(r->err->text[0]);
	} else {
		f->acked += r->record_count;
		f->log_append_time = r->log_append_time;
	}
	for (uint32_t i = 0; r->tags && i < r->record_count; i++)
		f->tag_sum += r->tags[i];
}

static void setup(struct fixture *f, int nodes, int32_t parts, const char *pairs)
{
	struct producer_options options = {.delivered = delivered, .ctx = f, .want_tags = true};
	char all[512];

	memset(f, 0, sizeof(*f));
	mock_init(&f->m, nodes, parts);
	snprintf(all, sizeof(all), "retry.backoff.ms=5 reconnect.backoff.ms=5 %s", pairs);
	f->c = mock_client(&f->m, CLIENT_PRODUCER, all, &f->cfg);
	assert_int_equal(producer_new(&f->p, f->c, &options, NULL), 0);
}

static void teardown(struct fixture *f)
{
	producer_free(f->p);
	client_free(f->c);
	client_config_free(f->cfg);
	mock_fini(&f->m);
}

/* Records "0", "1", ... to a partition (-1: the partitioner's). */
static void send_some(struct fixture *f, int count, int32_t partition)
{
	char text[32];
	struct err err = {0};

	for (int i = 0; i < count; i++) {
		int len = snprintf(text, sizeof(text), "%llu", (unsigned long long)f->sent);
		struct producer_record r = {
			.topic = STR_LIT("t"),
			.partition = partition,
			.timestamp = 1000,
			.value = {NULL, (uint8_t *)text, (size_t)len},
			.tag = f->sent,
		};
		int rc = producer_send_wait(f->p, &r, &err);

		if (rc < 0)
			fail_msg("%s", err.text);
		f->sent++;
	}
}

/* The partition's log has 0 .. count-1, each once, in order. */
static void check_log(struct fixture *f, int32_t partition, uint64_t count)
{
	struct compressor *c = compressor_new();
	const uint8_t *data = f->m.parts[partition].log.data;
	size_t len = f->m.parts[partition].log.len;
	struct record_iter it;
	struct record r;
	struct batch b;
	uint64_t next = 0;

	while (batch_next(&b, &data, &len) == 1) {
		assert_true(batch_crc_ok(&b));
		assert_int_equal(record_iter_init(&it, &b, c, 0), 0);
		while (record_next(&it, &r) == 1) {
			char text[32];

			snprintf(text, sizeof(text), "%.*s", (int)r.value.len,
				 (const char *)r.value.data);
			assert_int_equal(strtoull(text, NULL, 10), next);
			assert_int_equal(r.offset, next);
			next++;
		}
	}
	assert_int_equal(next, count);
	compressor_free(c);
}

static void flush(struct fixture *f)
{
	struct err err = {0};

	if (producer_flush(f->p, 20000, &err) < 0)
		fail_msg("%s", err.text);
	assert_int_equal(f->acked, f->sent);
	assert_int_equal(f->failed, 0);
	assert_int_equal(producer_pending(f->p), 0);
	assert_int_equal(producer_stats(f->p)->buffered_bytes, 0);
}

/* Else a fast input would be sent in many small requests. */
static void batches_grow_while_the_one_before_has_no_answer(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "linger.ms=60000");
	send_some(&f, 10000, 0);
	flush(&f);
	check_log(&f, 0, 10000);
	assert_in_range(f.reports, 1, 3);
	teardown(&f);
	setup(&f, 1, 1, "linger.ms=60000 batch.size=16384");
	send_some(&f, 10000, 0);
	flush(&f);
	assert_in_range(f.reports, 6, 12);
	teardown(&f);
}

struct turns {
	int32_t partitions[64];
	size_t count;
};

static void note_turn(void *ctx, const struct producer_report *r)
{
	struct turns *turns = ctx;

	assert_int_equal(r->rc, 0);
	assert_in_range(turns->count, 0, ARRAY_LEN(turns->partitions) - 1);
	turns->partitions[turns->count++] = r->partition;
}

/* Else a record would wait for the whole backlog of another partition. */
static void partitions_take_turns(void **state)
{
	struct turns turns = {0};
	struct fixture f;
	struct pbatch *b;
	size_t at = 0;

	(void)state;
	/* A batch has one record, and a request one batch. */
	setup(&f, 1, 2,
	      "batch.size=1 max.request.size=100 max.in.flight.requests.per.connection=1");
	f.p->options = (struct producer_options){.delivered = note_turn, .ctx = &turns};
	send_some(&f, 40, 0);
	LIST_FOREACH (&f.p->last_topic->parts[0]->batches, b, struct pbatch, link)
		b->begun_ms -= 1000;
	send_some(&f, 1, 1);
	assert_int_equal(producer_flush(f.p, 20000, NULL), 0);
	assert_int_equal(turns.count, 41);
	while (turns.partitions[at] != 1)
		at++;
	assert_in_range(at, 0, 2);
	teardown(&f);
}

static void records_arrive_in_order_with_every_codec(void **state)
{
	static const char *const codecs[] = {"none", "gzip", "snappy", "lz4", "zstd"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(codecs); i++) {
		struct fixture f;
		char pairs[128];

		snprintf(pairs, sizeof(pairs), "batch.size=500 compression.type=%s", codecs[i]);
		setup(&f, 1, 1, pairs);
		send_some(&f, 5000, 0);
		flush(&f);
		check_log(&f, 0, 5000);
		assert_int_equal(f.tag_sum, 5000ull * 4999 / 2);
		assert_true(f.reports > 10);
		teardown(&f);
	}
}

static void wrongs_in_the_middle_lose_and_double_nothing(void **state)
{
	static const struct mock_script scripts[] = {
		{.wrong = MOCK_CLOSE, .skip = 3, .count = 1},
		{.wrong = MOCK_CLOSE_AFTER, .skip = 2, .count = 2},
		{.wrong = MOCK_ERROR, .code = KERR_NOT_ENOUGH_REPLICAS, .skip = 1, .count = 3},
		{.wrong = MOCK_ERROR, .code = KERR_REQUEST_TIMED_OUT, .skip = 4, .count = 2},
		{.wrong = MOCK_ERROR, .code = KERR_LEADER_NOT_AVAILABLE, .skip = 0, .count = 2},
		{.wrong = MOCK_SILENT, .skip = 5, .count = 1},
		{.wrong = MOCK_ERROR, .code = KERR_CORRUPT_MESSAGE, .skip = 2, .count = 1},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(scripts); i++) {
		struct fixture f;

		setup(&f, 1, 1, "batch.size=200 linger.ms=0 request.timeout.ms=300");
		f.m.scripts[API_PRODUCE] = scripts[i];
		send_some(&f, 2000, 0);
		flush(&f);
		check_log(&f, 0, 2000);
		assert_true(producer_stats(f.p)->retry_count > 0);
		teardown(&f);
	}
}

/* Who led long ago and leads again may not know what was written meanwhile, for a moment. */
static void a_leader_that_lags_behind_is_asked_again(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "linger.ms=0");
	send_some(&f, 1, 0);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_OUT_OF_ORDER_SEQUENCE_NUMBER, .count = 3};
	send_some(&f, 3, 0);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	assert_int_equal(f.acked, 4);
	assert_int_equal(f.m.parts[0].producer_epoch, 0);
	check_log(&f, 0, 4);
	teardown(&f);
}

/* The second batch is refused twice, but only once as the partition's oldest. */
static void a_batch_behind_a_refused_one_keeps_its_retries(void **state UNUSED)
{
	static const int codes[] = {KERR_KAFKA_STORAGE_ERROR, KERR_NOT_ENOUGH_REPLICAS};

	for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
		struct fixture f;

		setup(&f, 1, 1, "batch.size=1 linger.ms=0 retries=1");
		send_some(&f, 1, 0);
		assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
		f.m.scripts[API_PRODUCE] =
			(struct mock_script){.wrong = MOCK_ERROR, .code = codes[i], .count = 2};
		send_some(&f, 2, 0);
		while (f.m.asked[API_PRODUCE] < 4)
			uv_run(&f.m.loop, UV_RUN_ONCE);
		f.m.scripts[API_PRODUCE].count = 1;
		flush(&f);
		assert_int_equal(producer_stats(f.p)->retry_count, 3);
		check_log(&f, 0, 3);
		teardown(&f);
	}
}

/* One partition makes the producer bump its epoch while a batch of another may be in the log: that
 * one is asked for by its old number first. */
static void a_new_epoch_doubles_nothing_of_other_partitions(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, 2, "linger.ms=0 reconnect.backoff.ms=300");
	f.m.parts[1].leader = 2;
	send_some(&f, 1, 0);
	send_some(&f, 1, 1);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	f.m.parts[1].next_sequence = -1; /* as if it had lost what it was told */
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1};
	send_some(&f, 1, 0);
	while (f.m.parts[0].end_offset < 2)
		uv_run(&f.m.loop, UV_RUN_ONCE);
	send_some(&f, 1, 1);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	assert_int_equal(f.acked, 4);
	assert_int_equal(f.m.parts[0].end_offset, 2);
	assert_int_equal(f.m.parts[1].end_offset, 2);
	assert_int_equal(f.m.parts[1].producer_epoch, 1);
	assert_int_equal(f.m.asked[API_INIT_PRODUCER_ID], 1);
	teardown(&f);
}

static void one_request_in_flight_keeps_order_without_idempotence(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "batch.size=200 enable.idempotence=false acks=1 "
			"max.in.flight.requests.per.connection=1");
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_LEADER_NOT_AVAILABLE, .skip = 3, .count = 3};
	send_some(&f, 1000, 0);
	flush(&f);
	check_log(&f, 0, 1000);
	assert_int_equal(f.m.asked[API_INIT_PRODUCER_ID], 0);
	teardown(&f);
}

/* The request to the former leader is still unanswered, and its batch will be retried. */
static void one_request_in_flight_keeps_order_when_the_leader_changes(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, 1,
	      "linger.ms=0 enable.idempotence=false max.in.flight.requests.per.connection=1");
	f.m.parts[0].leader = 1;
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1};
	send_some(&f, 1, 0);
	while (f.m.scripts[API_PRODUCE].count > 0)
		producer_poll(f.p, -1);
	f.m.parts[0].leader = 2;
	client_set_leader(f.c, STR_LIT("t"), 0, 2, ++f.m.parts[0].leader_epoch);
	send_some(&f, 1, 0);
	mock_kick(&f.m, 0);
	flush(&f);
	check_log(&f, 0, 2);
	teardown(&f);
}

/* Broker 1 leads all partitions but the last, and leaves its one request unanswered for longer than
 * partitioner.availability.timeout.ms. Each of its partitions has been given a record. */
static void setup_silent_leader(struct fixture *f, int32_t parts)
{
	int64_t until_ms;

	setup(f, 2, parts,
	      "linger.ms=0 enable.idempotence=false max.in.flight.requests.per.connection=1 "
	      "partitioner.class=RoundRobinPartitioner partitioner.availability.timeout.ms=1");
	for (int32_t i = 0; i < parts; i++)
		f->m.parts[i].leader = i < parts - 1 ? 1 : 2;
	f->m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1};
	for (int32_t i = 0; i < parts - 1; i++)
		send_some(f, 1, i);
	while (f->m.scripts[API_PRODUCE].count > 0)
		producer_poll(f->p, -1);
	until_ms = client_now(f->c) + 1;
	while (client_now(f->c) < until_ms)
		producer_poll(f->p, 1);
}

static void the_partitioner_avoids_a_silent_leader(void **state)
{
	struct fixture f;

	(void)state;
	setup_silent_leader(&f, 2);
	send_some(&f, 1, -1);
	mock_kick(&f.m, 0);
	flush(&f);
	assert_int_equal(f.m.parts[1].end_offset, 1);
	teardown(&f);
}

/* Its partitions fail over, so nothing is sent to it before it leads again. */
static void the_partitioner_returns_to_a_leader_that_was_silent(void **state)
{
	struct fixture f;

	(void)state;
	setup_silent_leader(&f, 3);
	for (int32_t i = 0; i < 2; i++) {
		f.m.parts[i].leader = 2;
		client_set_leader(f.c, STR_LIT("t"), i, 2, ++f.m.parts[i].leader_epoch);
	}
	mock_kick(&f.m, 0);
	flush(&f);
	f.m.parts[0].leader = 1;
	client_set_leader(f.c, STR_LIT("t"), 0, 1, ++f.m.parts[0].leader_epoch);
	send_some(&f, 1, -1);
	flush(&f);
	assert_int_equal(f.m.parts[0].end_offset, 2);
	teardown(&f);
}

static void the_new_leader_gets_what_the_old_one_refuses(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, 1, "batch.size=200 linger.ms=0");
	send_some(&f, 500, 0);
	f.m.parts[0].leader = 2;
	f.m.parts[0].leader_epoch = 1;
	send_some(&f, 500, 0);
	flush(&f);
	check_log(&f, 0, 1000);
	f.m.parts[0].leader = 1;
	f.m.parts[0].leader_epoch = 2;
	mock_kick(&f.m, 1);
	send_some(&f, 500, 0);
	flush(&f);
	check_log(&f, 0, 1500);
	teardown(&f);
}

/* The backoff is for the broker that failed. Its successor may not be known yet in the first answer
 * after that. */
static void the_successor_of_a_leader_that_died_is_not_kept_waiting(void **state)
{
	struct fixture f;
	int asked;

	(void)state;
	setup(&f, 2, 1,
	      "linger.ms=0 retry.backoff.ms=60000 retry.backoff.max.ms=60000 "
	      "reconnect.backoff.ms=60000 reconnect.backoff.max.ms=60000");
	f.m.parts[0].leader = 2;
	send_some(&f, 1, 0);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_CLOSE, .count = 1};
	asked = f.m.asked[API_METADATA];
	send_some(&f, 1, 0);
	while (f.m.asked[API_METADATA] == asked)
		uv_run(&f.m.loop, UV_RUN_ONCE);
	f.m.parts[0].leader = 1;
	f.m.parts[0].leader_epoch = 1;
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	check_log(&f, 0, 2);
	teardown(&f);
}

static void a_batch_too_large_is_split(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "batch.size=8000 linger.ms=1000");
	f.m.batch_bytes_max = 400;
	send_some(&f, 1000, 0);
	flush(&f);
	check_log(&f, 0, 1000);
	teardown(&f);
}

static void an_invalid_batch_is_halved_if_no_record_is_named(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "linger.ms=60000");
	f.p->options.isolates_invalid = true;
	/* The first 8, 4, 2 and 1 records. */
	f.m.scripts[API_PRODUCE] =
		(struct mock_script){.wrong = MOCK_ERROR, .code = KERR_INVALID_RECORD, .count = 4};
	send_some(&f, 8, 0);
	assert_int_equal(producer_flush(f.p, -1, NULL), E_KAFKA);
	assert_int_equal(f.failed, 1);
	assert_int_equal(f.m.parts[0].end_offset, 7);
	assert_int_equal(producer_stats(f.p)->buffered_bytes, 0);
	teardown(&f);
}

/* One batch, which leaves if it may. */
static void send_pair(struct fixture *f, int64_t first_ms, int64_t second_ms)
{
	struct producer_record r = {.topic = STR_LIT("t"), .timestamp = first_ms};

	assert_int_equal(producer_send_wait(f->p, &r, NULL), 0);
	r.timestamp = second_ms;
	assert_int_equal(producer_send_wait(f->p, &r, NULL), 0);
	f->sent += 2;
	(void)!producer_flush(f->p, 0, NULL);
}

static void only_untried_timestamps_hold_later_batches_back(void **state UNUSED)
{
	const int64_t day_ms = 86400000;
	const struct {
		int64_t first_ms, second_ms;
		unsigned in_flight_count;
	} cases[] = {
		{2 * day_ms, 3 * day_ms, 2},
		{1, 1, 2},
		{2 * day_ms, 1, 1},
		{2 * day_ms, INT64_MAX / 2, 1},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct fixture f;

		setup(&f, 1, 1, "linger.ms=600000 acks=1");
		f.p->options.isolates_invalid = true;
		send_pair(&f, day_ms, day_ms);
		flush(&f);
		f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_SILENT, .count = 2};
		send_pair(&f, cases[i].first_ms, cases[i].second_ms);
		send_pair(&f, 1, 1);
		assert_int_equal(producer_stats(f.p)->in_flight_count, cases[i].in_flight_count);
		teardown(&f);
	}
}

static void a_batch_whose_large_records_are_adjacent_is_split(void **state)
{
	static const uint8_t large[1500];
	const struct producer_record record = {
		.topic = STR_LIT("t"), .timestamp = 1000, .value = {NULL, large, sizeof(large)}};
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "linger.ms=60000");
	f.m.batch_bytes_max = 2 * sizeof(large);
	for (; f.sent < 8; f.sent++)
		assert_int_equal(producer_send_wait(f.p, &record, NULL), 0);
	send_some(&f, 56, 0);
	flush(&f);
	assert_int_equal(f.m.parts[0].end_offset, 64);
	teardown(&f);
}

/* It is refused as out of order whenever a part before it is still too large. */
static void a_batch_behind_a_split_one_keeps_its_retries(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "batch.size=8000 linger.ms=60000 retries=1 retry.backoff.ms=0");
	f.m.batch_bytes_max = 400;
	send_some(&f, 1, 0);
	flush(&f);
	while (producer_stats(f.p)->batch_count < 3)
		send_some(&f, 1, 0);
	flush(&f);
	check_log(&f, 0, f.sent);
	teardown(&f);
}

/* The new leader must still remember the first batch when its request to the old one times out. */
static void no_more_batches_overtake_an_unanswered_one_than_a_broker_remembers(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, 1, "linger.ms=0 batch.size=1 request.timeout.ms=600000");
	f.m.parts[0].leader = 1;
	send_some(&f, 1, 0);
	flush(&f);
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1};
	send_some(&f, 1, 0);
	while (f.m.scripts[API_PRODUCE].count > 0)
		producer_poll(f.p, -1);
	/* It was appended and replicated before the leader froze. */
	f.m.parts[0].next_sequence++;
	f.m.parts[0].leader = 2;
	client_set_leader(f.c, STR_LIT("t"), 0, 2, ++f.m.parts[0].leader_epoch);
	send_some(&f, 10, 0);
	while (producer_stats(f.p)->in_flight_count > 1)
		producer_poll(f.p, -1);
	assert_int_equal(f.acked, 1 + PRODUCER_IN_FLIGHT_MAX - 1);
	assert_int_equal(f.overtaking, PRODUCER_IN_FLIGHT_MAX - 1);
	teardown(&f);
}

static void the_largest_timeouts_do_not_overflow(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "max.block.ms=9223372036854775807 metadata.max.age.ms=9223372036854775807");
	send_some(&f, 1, 0);
	flush(&f);
	teardown(&f);
}

static void what_is_refused_for_good_is_told_and_the_rest_goes_on(void **state)
{
	struct fixture f;
	struct err err = {0};

	(void)state;
	setup(&f, 1, 1, "batch.size=200 linger.ms=0");
	send_some(&f, 1, 0);
	flush(&f);
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_INVALID_TIMESTAMP, .count = 1};
	send_some(&f, 1, 0);
	assert_int_equal(producer_flush(f.p, 5000, &err), E_KAFKA);
	assert_int_equal(f.failed, 1);
	assert_int_equal(f.failed_error, KERR_INVALID_TIMESTAMP);
	f.sent = 1;
	send_some(&f, 100, 0);
	assert_int_equal(producer_flush(f.p, 5000, &err), 0);
	check_log(&f, 0, 101);
	teardown(&f);
}

static void what_is_not_delivered_in_time_fails(void **state)
{
	struct fixture f;
	struct err err = {0};

	(void)state;
	setup(&f, 1, 1, "linger.ms=0 request.timeout.ms=100 delivery.timeout.ms=1500");
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_CLOSE, .count = 100000};
	send_some(&f, 10, 0);
	assert_int_equal(producer_flush(f.p, 10000, &err), E_TIMEOUT);
	assert_int_equal(f.failed, 10);
	assert_int_equal(f.failed_rc, E_TIMEOUT);
	/* Whether they were written is not known: the producer goes on with another epoch. */
	f.m.scripts[API_PRODUCE].count = 0;
	f.sent = 0;
	send_some(&f, 10, 0);
	assert_int_equal(producer_flush(f.p, 10000, &err), 0);
	check_log(&f, 0, 10);
	assert_true(f.m.parts[0].producer_epoch > 0);
	teardown(&f);
}

static void a_timestamp_before_1970_is_kept(void **state)
{
	const struct producer_record r = {.topic = STR_LIT("t"), .timestamp = -2};
	struct fixture f;
	struct batch b;

	(void)state;
	setup(&f, 1, 1, "");
	assert_int_equal(producer_send_wait(f.p, &r, NULL), 0);
	f.sent++;
	flush(&f);
	assert_int_equal(batch_parse(&b, f.m.parts[0].log.data, f.m.parts[0].log.len), 0);
	assert_int_equal(b.base_timestamp, -2);
	teardown(&f);
}

static void memory_is_bounded(void **state)
{
	struct fixture f;
	struct producer_record r = {.topic = STR_LIT("t"), .partition = 0, .timestamp = -1};
	char value[1000];
	struct err err = {0};
	int rc = 0, count = 0;

	(void)state;
	memset(value, 'v', sizeof(value));
	r.value = (struct slice){NULL, (uint8_t *)value, sizeof(value)};
	setup(&f, 1, 1, "buffer.memory=20000 linger.ms=0");
	send_some(&f, 1, 0);
	flush(&f);
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_SILENT, .count = 100000};
	while (rc == 0 && count < 100) {
		rc = producer_send(f.p, &r, &err);
		count += rc == 0;
	}
	assert_int_equal(rc, E_AGAIN);
	assert_in_range(count, 15, 20);
	r.value.len = 30000;
	assert_int_equal(producer_send(f.p, &r, &err), E_TOO_LARGE);
	teardown(&f);
	assert_int_equal(f.failed_rc, E_INTERRUPTED);
	assert_int_equal(f.failed, (uint64_t)count);
}

static void keys_and_partitioners_choose_as_java_does(void **state)
{
	struct fixture f;
	struct producer_record r = {.topic = STR_LIT("t"), .partition = -1, .timestamp = -1};
	uint64_t most = 0, least = UINT64_MAX;

	(void)state;
	setup(&f, 1, 4, "batch.size=100 linger.ms=0");
	r.key = (struct slice){NULL, (const uint8_t *)"foobar", 6};
	assert_int_equal(producer_send_wait(f.p, &r, NULL), 0);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	assert_int_equal(f.m.parts[1357151166 % 4].end_offset, 1);
	/* Without keys all partitions get their share, a batch at a time. */
	send_some(&f, 4000, -1);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	for (int i = 0; i < 4; i++)
		assert_true(f.m.parts[i].end_offset > 300);
	r.partition = 4;
	assert_int_equal(producer_send_wait(f.p, &r, NULL), E_INVALID);
	teardown(&f);

	setup(&f, 1, 4,
	      "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner");
	send_some(&f, 4000, -1);
	flush(&f);
	for (int i = 0; i < 4; i++) {
		most = MAX(most, (uint64_t)f.m.parts[i].end_offset);
		least = MIN(least, (uint64_t)f.m.parts[i].end_offset);
	}
	assert_int_equal(most, 1000);
	assert_int_equal(least, 1000);
	teardown(&f);
}

static void the_newest_number_of_partitions_counts(void **state)
{
	static const int32_t counts[] = {3, 4, 1, 4};
	struct fixture f;
	struct producer_record r = {.topic = STR_LIT("t"), .partition = -1, .timestamp = -1};

	(void)state;
	setup(&f, 1, 3, "linger.ms=0");
	r.key = (struct slice){NULL, (const uint8_t *)"foobar", 6};
	for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
		int64_t *end = &f.m.parts[1357151166 % counts[i]].end_offset, before = *end;

		f.m.part_count = counts[i];
		assert_int_equal(client_refresh_wait(f.c, NULL), 0);
		assert_int_equal(producer_send_wait(f.p, &r, NULL), 0);
		assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
		assert_int_equal(*end, before + 1);
	}
	teardown(&f);
}

static void a_topic_that_does_not_come_is_named(void **state)
{
	struct fixture f;
	struct producer_record r = {.topic = STR_LIT("t"), .timestamp = -1};
	struct err err = {0};

	(void)state;
	setup(&f, 1, 1, "max.block.ms=1500 retry.backoff.max.ms=100");
	f.m.has_topic = false;
	assert_int_equal(producer_send_wait(f.p, &r, &err), E_TIMEOUT);
	assert_non_null(strstr(err.text, "topic t not present in metadata after 1500 ms"));
	f.m.has_topic = true;
	assert_int_equal(producer_send_wait(f.p, &r, &err), 0);
	assert_int_equal(producer_flush(f.p, 5000, &err), 0);
	teardown(&f);
}

static void a_delayed_partition_is_named_while_others_advance(void **state)
{
	struct fixture f;
	struct err why;

	(void)state;
	setup(&f, 2, 2, "linger.ms=0");
	f.m.parts[1].leader = 2;
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_NOT_ENOUGH_REPLICAS, .count = 100000, .node = 2};
	send_some(&f, 3, 1);
	while (producer_stats(f.p)->retry_count == 0)
		producer_poll(f.p, -1);
	send_some(&f, 1, 0);
	while (f.acked == 0)
		producer_poll(f.p, -1);
	assert_int_equal(producer_delayed(f.p, 3600000, &why), 0);
	assert_int_equal(producer_delayed(f.p, 0, &why), 3);
	assert_non_null(strstr(why.text, "t-1: "));
	assert_non_null(strstr(why.text, kafka_error_text(KERR_NOT_ENOUGH_REPLICAS)));
	f.m.scripts[API_PRODUCE].count = 0;
	flush(&f);
	assert_int_equal(producer_delayed(f.p, 0, &why), 0);
	teardown(&f);
}

static void acks_0_is_done_when_sent(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "acks=0 batch.size=500");
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_SILENT, .count = 100000};
	send_some(&f, 1000, 0);
	flush(&f);
	assert_true(f.m.asked[API_PRODUCE] > 5);
	teardown(&f);
}

static void acks_0_reports_batches_without_a_receipt_and_keeps_the_order(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "acks=0 batch.size=100");
	f.c->peers.wants_receipts = true;
	/* As near the end of a SASL session, requests wait at the connection. */
	f.c->peers.in_flight_max = 1;
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1};
	send_some(&f, 200, 0);
	assert_true(producer_flush(f.p, 20000, NULL) < 0);
	assert_true(f.failed > 0 && f.may_be_written);
	assert_int_equal(f.acked + f.failed, 200);
	check_log(&f, 0, 200);
	teardown(&f);
}

static void a_failed_batch_tells_whether_it_may_be_written(void **state)
{
	(void)state;
	for (int is_lost = 0; is_lost <= 1; is_lost++) {
		struct fixture f;

		setup(&f, 1, 1, "retries=0");
		f.m.scripts[API_PRODUCE] =
			(struct mock_script){.wrong = is_lost ? MOCK_CLOSE_AFTER : MOCK_ERROR,
					     .code = KERR_INVALID_RECORD,
					     .count = 1};
		send_some(&f, 1, 0);
		assert_true(producer_flush(f.p, -1, NULL) < 0);
		assert_int_equal(f.may_be_written, is_lost);
		teardown(&f);
	}
}

/* The record's own timestamp is 1000. */
static int64_t reported_append_time(int64_t in_response, bool is_retried)
{
	struct fixture f;

	setup(&f, 1, 1, "linger.ms=0");
	f.m.append_time = in_response;
	f.m.scripts[API_PRODUCE] =
		(struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = is_retried};
	send_some(&f, 1, 0);
	flush(&f);
	teardown(&f);
	return f.log_append_time;
}

static void the_timestamp_of_a_duplicate_is_no_append_time(void **state)
{
	(void)state;
	assert_int_equal(reported_append_time(1000, true), -1);
	assert_int_equal(reported_append_time(2000, true), 2000);
	assert_int_equal(reported_append_time(1000, false), 1000);
}

static void errors_that_can_follow_the_append_leave_the_outcome_open(void **state)
{
	static const int codes[] = {KERR_REQUEST_TIMED_OUT, KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND,
				    KERR_NOT_LEADER_OR_FOLLOWER, KERR_KAFKA_STORAGE_ERROR,
				    KERR_UNKNOWN_SERVER_ERROR};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
		struct fixture f;

		setup(&f, 1, 1, "retries=0");
		f.m.scripts[API_PRODUCE] =
			(struct mock_script){.wrong = MOCK_ERROR, .code = codes[i], .count = 1};
		send_some(&f, 1, 0);
		assert_true(producer_flush(f.p, -1, NULL) < 0);
		assert_true(f.may_be_written);
		teardown(&f);
	}
}

/* The broker would acknowledge the next batch as a duplicate, and drop it. */
static void the_sequence_of_a_batch_that_a_former_leader_failed_is_not_reused(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "enable.idempotence=true retries=1");
	send_some(&f, 1, 0);
	flush(&f);
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_NOT_LEADER_OR_FOLLOWER, .count = 2};
	send_some(&f, 1, 0);
	assert_true(producer_flush(f.p, -1, NULL) < 0);
	/* It was appended and replicated before the leader resigned. */
	f.m.parts[0].next_sequence++;
	f.m.parts[0].end_offset++;
	send_some(&f, 1, 0);
	assert_int_equal(producer_flush(f.p, -1, NULL), 0);
	assert_int_equal(f.m.parts[0].end_offset, 3);
	teardown(&f);
}

static void a_refused_batch_leaves_the_sequences_of_earlier_ones_alone(void **state)
{
	static const uint8_t large[1000];
	const struct producer_record record = {
		.topic = STR_LIT("t"), .timestamp = 1000, .value = {NULL, large, sizeof(large)}};
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "linger.ms=0");
	f.m.batch_bytes_max = sizeof(large);
	send_some(&f, 1, 0);
	flush(&f);
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_NOT_ENOUGH_REPLICAS, .count = 1};
	send_some(&f, 1, 0);
	assert_int_equal(producer_send(f.p, &record, NULL), 0);
	assert_int_equal(producer_flush(f.p, -1, NULL), E_KAFKA);
	assert_int_equal(f.acked, 2);
	check_log(&f, 0, 2);
	teardown(&f);
}

/* A broker that has forgotten the producer accepts the batch behind the refused one. */
static void the_sequence_of_a_batch_behind_a_refused_one_is_not_reused(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "linger.ms=0");
	send_some(&f, 1, 0);
	flush(&f);
	f.m.parts[0].producer_id = -1;
	f.m.scripts[API_PRODUCE] =
		(struct mock_script){.wrong = MOCK_ERROR, .code = KERR_INVALID_RECORD, .count = 1};
	send_some(&f, 2, 0);
	assert_int_equal(producer_flush(f.p, -1, NULL), E_KAFKA);
	send_some(&f, 1, 0);
	assert_int_equal(producer_flush(f.p, -1, NULL), 0);
	assert_int_equal(f.acked, 3);
	assert_int_equal(f.m.parts[0].end_offset, 3);
	teardown(&f);
}

/* The new epoch waits for the outcome of the second batch, which waits for the first one. */
static void a_new_epoch_does_not_hold_back_the_batch_before_an_unresolved_one(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, 2, "linger.ms=0");
	f.m.parts[1].leader = 2;
	send_some(&f, 1, 0);
	send_some(&f, 1, 1);
	flush(&f);
	/* Of two batches for partition 0, the first is refused and the second times out. */
	f.m.parts[0].next_sequence--;
	f.m.scripts[API_PRODUCE] = (struct mock_script){.wrong = MOCK_ERROR,
							.code = KERR_REQUEST_TIMED_OUT,
							.skip = 1,
							.count = 1,
							.node = 1};
	send_some(&f, 2, 0);
	while (f.m.scripts[API_PRODUCE].count > 0)
		producer_poll(f.p, -1);
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_UNKNOWN_PRODUCER_ID, .count = 1, .node = 2};
	send_some(&f, 1, 1);
	while (f.m.scripts[API_PRODUCE].count > 0)
		producer_poll(f.p, -1);
	f.m.parts[0].next_sequence++;
	flush(&f);
	assert_int_equal(f.m.parts[0].end_offset, 3);
	assert_int_equal(f.m.parts[1].end_offset, 2);
	teardown(&f);
}

static void a_new_id_is_taken_when_the_epochs_run_out(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "linger.ms=0");
	send_some(&f, 1, 0);
	flush(&f);
	f.p->producer_epoch = INT16_MAX;
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_UNKNOWN_PRODUCER_ID, .count = 1};
	send_some(&f, 1, 0);
	flush(&f);
	assert_int_equal(f.m.asked[API_INIT_PRODUCER_ID], 2);
	assert_int_equal(f.m.parts[0].producer_epoch, 0);
	check_log(&f, 0, 2);
	teardown(&f);
}

static void nothing_follows_a_failed_batch_if_the_producer_is_to_stop(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, 1, "batch.size=1");
	producer_free(f.p);
	assert_int_equal(
		producer_new(&f.p, f.c, &(struct producer_options){.stops_at_failure = true}, NULL),
		0);
	f.m.scripts[API_PRODUCE] =
		(struct mock_script){.wrong = MOCK_ERROR, .code = KERR_INVALID_RECORD, .count = 1};
	send_some(&f, 3, 0);
	assert_int_equal(producer_flush(f.p, -1, NULL), E_KAFKA);
	check_log(&f, 0, 0);
	teardown(&f);
}

static void a_new_topic_does_not_refresh_the_known_ones(void **state)
{
	const struct producer_record r = {.topic = STR_LIT("u"), .partition = 0};
	struct fixture f;
	int before;

	(void)state;
	setup(&f, 1, 1, "");
	f.m.other_part_count = 1;
	send_some(&f, 1, 0);
	assert_int_equal(producer_flush(f.p, -1, NULL), 0);
	assert_int_equal(client_refresh_wait(f.c, NULL), 0);
	before = f.m.asked[API_METADATA];
	while (producer_send(f.p, &r, NULL) == E_AGAIN)
		producer_poll(f.p, -1);
	assert_false(timer_is_pending(&f.c->meta.timer));
	assert_int_equal(f.m.asked[API_METADATA], before + 1);
	teardown(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(partitions_take_turns),
		cmocka_unit_test(records_arrive_in_order_with_every_codec),
		cmocka_unit_test(batches_grow_while_the_one_before_has_no_answer),
		cmocka_unit_test(wrongs_in_the_middle_lose_and_double_nothing),
		cmocka_unit_test(a_leader_that_lags_behind_is_asked_again),
		cmocka_unit_test(a_batch_behind_a_refused_one_keeps_its_retries),
		cmocka_unit_test(a_new_epoch_doubles_nothing_of_other_partitions),
		cmocka_unit_test(one_request_in_flight_keeps_order_without_idempotence),
		cmocka_unit_test(one_request_in_flight_keeps_order_when_the_leader_changes),
		cmocka_unit_test(the_partitioner_avoids_a_silent_leader),
		cmocka_unit_test(the_partitioner_returns_to_a_leader_that_was_silent),
		cmocka_unit_test(the_new_leader_gets_what_the_old_one_refuses),
		cmocka_unit_test(the_successor_of_a_leader_that_died_is_not_kept_waiting),
		cmocka_unit_test(a_batch_too_large_is_split),
		cmocka_unit_test(an_invalid_batch_is_halved_if_no_record_is_named),
		cmocka_unit_test(only_untried_timestamps_hold_later_batches_back),
		cmocka_unit_test(a_batch_whose_large_records_are_adjacent_is_split),
		cmocka_unit_test(a_batch_behind_a_split_one_keeps_its_retries),
		cmocka_unit_test(
			no_more_batches_overtake_an_unanswered_one_than_a_broker_remembers),
		cmocka_unit_test(the_largest_timeouts_do_not_overflow),
		cmocka_unit_test(what_is_refused_for_good_is_told_and_the_rest_goes_on),
		cmocka_unit_test(what_is_not_delivered_in_time_fails),
		cmocka_unit_test(a_timestamp_before_1970_is_kept),
		cmocka_unit_test(memory_is_bounded),
		cmocka_unit_test(keys_and_partitioners_choose_as_java_does),
		cmocka_unit_test(the_newest_number_of_partitions_counts),
		cmocka_unit_test(a_topic_that_does_not_come_is_named),
		cmocka_unit_test(a_delayed_partition_is_named_while_others_advance),
		cmocka_unit_test(acks_0_is_done_when_sent),
		cmocka_unit_test(acks_0_reports_batches_without_a_receipt_and_keeps_the_order),
		cmocka_unit_test(a_failed_batch_tells_whether_it_may_be_written),
		cmocka_unit_test(the_timestamp_of_a_duplicate_is_no_append_time),
		cmocka_unit_test(a_refused_batch_leaves_the_sequences_of_earlier_ones_alone),
		cmocka_unit_test(errors_that_can_follow_the_append_leave_the_outcome_open),
		cmocka_unit_test(the_sequence_of_a_batch_that_a_former_leader_failed_is_not_reused),
		cmocka_unit_test(the_sequence_of_a_batch_behind_a_refused_one_is_not_reused),
		cmocka_unit_test(a_new_epoch_does_not_hold_back_the_batch_before_an_unresolved_one),
		cmocka_unit_test(a_new_id_is_taken_when_the_epochs_run_out),
		cmocka_unit_test(nothing_follows_a_failed_batch_if_the_producer_is_to_stop),
		cmocka_unit_test(a_new_topic_does_not_refresh_the_known_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
