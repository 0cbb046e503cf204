/* A transaction is visible entirely or not at all: the requests to the coordinator, their order,
 * and the handling of errors from it or from a partition's leader. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "unit/lib/client/mock.h"

#include "client/producer/producer.h"

struct fixture {
	struct mock m;
	struct client_config *cfg;
	struct client *c;
	struct producer *p;
	uint64_t acked, failed;
	struct err err;
};

static void delivered(void *ctx, const struct producer_report *r)
{
	struct fixture *f = ctx;

	*(r->rc < 0 ? &f->failed : &f->acked) += r->record_count;
}

static void setup(struct fixture *f, int16_t txn_version, const char *pairs)
{
	struct producer_options options = {.delivered = delivered, .ctx = f};
	char all[512];

	memset(f, 0, sizeof(*f));
	mock_init(&f->m, 2, 2);
	f->m.txn_version = txn_version;
	snprintf(all, sizeof(all),
		 "transactional.id=x linger.ms=0 retry.backoff.ms=5 reconnect.backoff.ms=5 %s",
		 pairs);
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

static int send_to(struct fixture *f, int32_t partition)
{
	struct producer_record r = {
		.topic = STR_LIT("t"),
		.partition = partition,
		.timestamp = 1000,
		.value = {.data = (const uint8_t *)"v", .len = 1},
	};

	return producer_send_wait(f->p, &r, &f->err);
}

static void begin(struct fixture *f)
{
	if (producer_begin(f->p, &f->err) < 0)
		fail_msg("%s", f->err.text);
}

static void commit(struct fixture *f)
{
	if (producer_commit(f->p, &f->err) < 0)
		fail_msg("%s", f->err.text);
}

static void abort_it(struct fixture *f)
{
	if (producer_abort(f->p, &f->err) < 0)
		fail_msg("%s", f->err.text);
}

static void fail_once(struct fixture *f, int api_key, int code)
{
	f->m.scripts[api_key] = (struct mock_script){.wrong = MOCK_ERROR, .code = code, .count = 1};
}

static void transactions_follow_each_other(void **state)
{
	static const char *const stories[] = {"init add add commit add commit",
					      "init add add commit add commit",
					      "init commit commit"};

	(void)state;
	for (int16_t version = 0; version <= 2; version++) {
		struct fixture f;

		setup(&f, version, "");
		begin(&f);
		assert_int_equal(send_to(&f, 0), 0);
		assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
		assert_int_equal(send_to(&f, 1), 0);
		assert_int_equal(send_to(&f, 1), 0);
		commit(&f);
		begin(&f);
		assert_int_equal(send_to(&f, 0), 0);
		commit(&f);
		assert_string_equal(f.m.txn_story, stories[version]);
		assert_int_equal(f.acked, 4);
		assert_int_equal(f.m.parts[0].end_offset, 2);
		assert_int_equal(f.m.parts[1].end_offset, 2);
		teardown(&f);
	}
}

static void an_empty_transaction_tells_nobody(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "");
	assert_int_equal(send_to(&f, 0), E_INVALID); /* outside a transaction */
	begin(&f);
	commit(&f);
	begin(&f);
	abort_it(&f);
	assert_string_equal(f.m.txn_story, "init");
	teardown(&f);
}

/* The sequence numbers are uncertain after an abort, so the next transaction has a new epoch. */
static void after_an_abort_the_next_one_begins_anew(void **state)
{
	static const char *const stories[] = {"init add abort renew add commit",
					      "init abort commit"};

	(void)state;
	for (int i = 0; i < 2; i++) {
		struct fixture f;

		setup(&f, i == 0 ? 1 : 2, "");
		begin(&f);
		assert_int_equal(send_to(&f, 0), 0);
		assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
		abort_it(&f);
		begin(&f);
		assert_int_equal(send_to(&f, 0), 0);
		commit(&f);
		assert_string_equal(f.m.txn_story, stories[i]);
		teardown(&f);
	}
}

static void records_that_have_not_left_are_dropped_by_an_abort(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "linger.ms=10000");
	begin(&f);
	assert_int_equal(send_to(&f, 0), 0);
	assert_int_equal(send_to(&f, 0), 0);
	abort_it(&f);
	assert_int_equal(f.failed, 2);
	assert_int_equal(f.m.asked[API_PRODUCE], 0);
	teardown(&f);
}

static void a_refused_batch_fails_the_whole_transaction(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "");
	begin(&f);
	fail_once(&f, API_PRODUCE, KERR_INVALID_TIMESTAMP);
	assert_int_equal(send_to(&f, 0), 0);
	assert_int_equal(producer_flush(f.p, 5000, NULL), E_KAFKA);
	assert_int_equal(send_to(&f, 1), E_KAFKA);
	assert_int_equal(producer_commit(f.p, &f.err), E_KAFKA);
	assert_int_equal(f.err.kafka_error, KERR_INVALID_TIMESTAMP);
	abort_it(&f);
	assert_string_equal(f.m.txn_story, "init abort");
	begin(&f);
	assert_int_equal(send_to(&f, 1), 0);
	commit(&f);
	teardown(&f);
}

static void what_passes_is_asked_again(void **state)
{
	static const int codes[] = {KERR_CONCURRENT_TRANSACTIONS, KERR_COORDINATOR_LOAD_IN_PROGRESS,
				    KERR_NOT_COORDINATOR, KERR_REQUEST_TIMED_OUT};
	static const int apis[] = {API_INIT_PRODUCER_ID, API_ADD_PARTITIONS_TO_TXN, API_END_TXN};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
		struct fixture f;

		setup(&f, 1, "");
		for (size_t j = 0; j < ARRAY_LEN(apis); j++)
			fail_once(&f, apis[j], codes[i]);
		begin(&f);
		assert_int_equal(send_to(&f, 0), 0);
		commit(&f);
		assert_string_equal(f.m.txn_story, "init init add add commit commit");
		teardown(&f);
	}
}

/* In version 2 the leader reports that the previous transaction is not complete yet. */
static void a_leader_that_waits_for_the_last_end_uses_up_no_retries(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "retries=1");
	begin(&f);
	f.m.scripts[API_PRODUCE] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_CONCURRENT_TRANSACTIONS, .count = 5};
	assert_int_equal(send_to(&f, 0), 0);
	commit(&f);
	assert_int_equal(f.m.asked[API_PRODUCE], 6);
	teardown(&f);
}

static void errors_are_fatal_or_end_with_an_abort(void **state)
{
	static const struct {
		int api_key, code;
		bool is_fatal;
	} rows[] = {
		{API_PRODUCE, KERR_PRODUCER_FENCED, true},
		{API_END_TXN, KERR_INVALID_PRODUCER_ID_MAPPING, true},
		{API_PRODUCE, KERR_INVALID_PRODUCER_EPOCH, false},
		{API_PRODUCE, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER, false},
		{API_PRODUCE, KERR_TOPIC_AUTHORIZATION_FAILED, false},
		{API_ADD_PARTITIONS_TO_TXN, KERR_INVALID_PRODUCER_EPOCH, true},
		{API_ADD_PARTITIONS_TO_TXN, KERR_INVALID_TXN_STATE, true},
		{API_ADD_PARTITIONS_TO_TXN, KERR_TOPIC_AUTHORIZATION_FAILED, false},
		{API_ADD_PARTITIONS_TO_TXN, KERR_TRANSACTION_ABORTABLE, false},
		{API_END_TXN, KERR_PRODUCER_FENCED, true},
		{API_END_TXN, KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED, true},
		{API_END_TXN, KERR_TRANSACTION_ABORTABLE, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct fixture f;

		setup(&f, 1, "");
		begin(&f);
		f.m.scripts[rows[i].api_key] = (struct mock_script){
			.wrong = MOCK_ERROR,
			.code = rows[i].code,
			.count = rows[i].code == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER ? 100 : 1};
		assert_int_equal(send_to(&f, 0), 0);
		assert_int_equal(producer_commit(f.p, &f.err), E_KAFKA);
		assert_int_equal(producer_abort(f.p, &f.err), rows[i].is_fatal ? E_KAFKA : 0);
		teardown(&f);
	}
}

/* The next transaction finds that the coordinator has forgotten the id. */
static void setup_expired(struct fixture *f, int16_t version, int refusal_count)
{
	const int api_key = version == 2 ? API_PRODUCE : API_ADD_PARTITIONS_TO_TXN;

	setup(f, version, "retries=1");
	begin(f);
	assert_int_equal(send_to(f, 0), 0);
	commit(f);
	fail_once(f, api_key, KERR_INVALID_PRODUCER_ID_MAPPING);
	f->m.scripts[api_key].count = refusal_count;
	begin(f);
}

static void an_expired_id_is_renewed_with_its_old_epoch(void **state UNUSED)
{
	for (int i = 0; i < 4; i++) {
		const bool resends = i % 2;
		struct fixture f;

		setup_expired(&f, (int16_t)(1 + i / 2), 1);
		if (resends)
			producer_resend_after_expiry(f.p);
		assert_int_equal(send_to(&f, 0), 0);
		if (!resends) {
			assert_int_equal(producer_commit(f.p, &f.err), E_KAFKA);
			assert_true(producer_has_expired(f.p));
			abort_it(&f);
			begin(&f);
			assert_int_equal(send_to(&f, 0), 0);
		}
		commit(&f);
		assert_non_null(strstr(f.m.txn_story, "renew"));
		assert_int_equal(f.m.asked[API_INIT_PRODUCER_ID], 2);
		assert_int_equal(f.m.parts[0].end_offset, 2);
		teardown(&f);
	}
}

static void expiry_is_fatal_with_a_successor_after_a_write_or_twice(void **state UNUSED)
{
	enum { SUCCESSOR, WRITE, TWICE };
	static const int refusal_counts[] = {[SUCCESSOR] = 1, [WRITE] = 0, [TWICE] = 2};

	for (int i = SUCCESSOR; i <= TWICE; i++) {
		struct fixture f;

		setup_expired(&f, 2, refusal_counts[i]);
		producer_resend_after_expiry(f.p);
		if (i == SUCCESSOR)
			fail_once(&f, API_INIT_PRODUCER_ID, KERR_PRODUCER_FENCED);
		if (i == WRITE) {
			assert_int_equal(send_to(&f, 1), 0);
			assert_int_equal(producer_flush(f.p, -1, NULL), 0);
			fail_once(&f, API_PRODUCE, KERR_INVALID_PRODUCER_ID_MAPPING);
		}
		assert_int_equal(send_to(&f, 0), 0);
		assert_int_equal(producer_commit(f.p, &f.err), E_KAFKA);
		assert_false(producer_has_expired(f.p));
		assert_int_equal(producer_abort(f.p, &f.err), E_KAFKA);
		assert_int_equal(f.m.asked[API_INIT_PRODUCER_ID], i == WRITE ? 1 : 2);
		teardown(&f);
	}
}

static void a_commit_without_an_answer_is_sent_again(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	begin(&f);
	assert_int_equal(send_to(&f, 0), 0);
	f.m.scripts[API_END_TXN] = (struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1};
	commit(&f);
	assert_string_equal(f.m.txn_story, "init add commit commit");
	teardown(&f);
}

static void settling_repeats_the_last_commit_until_it_is_complete(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	begin(&f);
	assert_int_equal(send_to(&f, 0), 0);
	assert_int_equal(producer_flush(f.p, 5000, NULL), 0);
	abort_it(&f);
	producer_settle(f.p);
	begin(&f);
	assert_int_equal(send_to(&f, 0), 0);
	commit(&f);
	begin(&f);
	commit(&f);
	fail_once(&f, API_END_TXN, KERR_CONCURRENT_TRANSACTIONS);
	producer_settle(f.p);
	assert_string_equal(f.m.txn_story, "init add abort renew add commit commit commit");
	teardown(&f);
}

static void settling_fails_only_while_the_markers_are_pending(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "max.block.ms=1000");
	begin(&f);
	assert_int_equal(send_to(&f, 0), 0);
	commit(&f);
	assert_true(producer_settle(f.p));
	fail_once(&f, API_END_TXN, KERR_PRODUCER_FENCED);
	assert_true(producer_settle(f.p));
	f.m.scripts[API_END_TXN] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_CONCURRENT_TRANSACTIONS, .count = 1000000};
	assert_false(producer_settle(f.p));
	teardown(&f);
}

static void an_abort_tells_if_the_commit_was_done(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "max.block.ms=1500");
	begin(&f);
	assert_int_equal(send_to(&f, 0), 0);
	f.m.scripts[API_END_TXN] = (struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1000};
	assert_int_equal(producer_commit(f.p, &f.err), E_TIMEOUT);
	f.m.scripts[API_END_TXN] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_INVALID_TXN_STATE, .count = 1};
	assert_int_equal(producer_abort(f.p, &f.err), E_EXISTS);
	begin(&f);
	assert_int_equal(send_to(&f, 0), 0);
	commit(&f);
	teardown(&f);
}

struct fence {
	struct timer timer;
	struct fixture *f;
};

/* Once an EndTxn has arrived, the next one is refused. */
static void fence_fire(struct timer *t)
{
	struct fixture *f = CONTAINER_OF(t, struct fence, timer)->f;

	if (f->m.asked[API_END_TXN] > 0)
		fail_once(f, API_END_TXN, KERR_PRODUCER_FENCED);
	else
		client_timer_start(f->c, t, 1);
}

/* The refusal of a second attempt says nothing about the first. */
static void a_commit_that_is_fenced_after_a_lost_response_is_in_doubt(void **state)
{
	(void)state;
	for (int is_lost = 0; is_lost <= 1; is_lost++) {
		struct fixture f;
		struct fence fence;

		setup(&f, 2, "");
		begin(&f);
		assert_int_equal(send_to(&f, 0), 0);
		if (is_lost) {
			fence = (struct fence){.timer.fire = fence_fire, .f = &f};
			f.m.scripts[API_END_TXN] =
				(struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1000};
			client_timer_start(f.c, &fence.timer, 1);
		} else {
			fail_once(&f, API_END_TXN, KERR_PRODUCER_FENCED);
		}
		assert_int_equal(producer_commit(f.p, &f.err), E_KAFKA);
		assert_int_equal(producer_abort(f.p, &f.err), E_KAFKA);
		assert_int_equal(producer_is_in_doubt(f.p), is_lost);
		teardown(&f);
	}
}

static void offsets_are_part_of_the_transaction(void **state)
{
	const struct producer_group group = {.id = STR_LIT("g")};
	const struct position position = {.topic = STR_LIT("t"), .partition = 1, .offset = 42};

	(void)state;
	for (int16_t version = 1; version <= 2; version++) {
		struct fixture f;

		setup(&f, version, "");
		begin(&f);
		assert_int_equal(producer_send_offsets(f.p, &group, &position, 1, &f.err), 0);
		commit(&f);
		assert_string_equal(f.m.txn_story, "init offsets commit");
		assert_int_equal(f.m.asked[API_ADD_OFFSETS_TO_TXN], version < 2);
		assert_int_equal(f.m.committed[1], 42);
		begin(&f);
		fail_once(&f, API_TXN_OFFSET_COMMIT, KERR_ILLEGAL_GENERATION);
		assert_int_equal(producer_send_offsets(f.p, &group, &position, 1, &f.err), E_KAFKA);
		assert_int_equal(producer_commit(f.p, &f.err), E_KAFKA);
		abort_it(&f);
		teardown(&f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(transactions_follow_each_other),
		cmocka_unit_test(an_empty_transaction_tells_nobody),
		cmocka_unit_test(after_an_abort_the_next_one_begins_anew),
		cmocka_unit_test(records_that_have_not_left_are_dropped_by_an_abort),
		cmocka_unit_test(a_refused_batch_fails_the_whole_transaction),
		cmocka_unit_test(what_passes_is_asked_again),
		cmocka_unit_test(a_leader_that_waits_for_the_last_end_uses_up_no_retries),
		cmocka_unit_test(errors_are_fatal_or_end_with_an_abort),
		cmocka_unit_test(an_expired_id_is_renewed_with_its_old_epoch),
		cmocka_unit_test(expiry_is_fatal_with_a_successor_after_a_write_or_twice),
		cmocka_unit_test(a_commit_without_an_answer_is_sent_again),
		cmocka_unit_test(settling_repeats_the_last_commit_until_it_is_complete),
		cmocka_unit_test(settling_fails_only_while_the_markers_are_pending),
		cmocka_unit_test(an_abort_tells_if_the_commit_was_done),
		cmocka_unit_test(a_commit_that_is_fenced_after_a_lost_response_is_in_doubt),
		cmocka_unit_test(offsets_are_part_of_the_transaction),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
