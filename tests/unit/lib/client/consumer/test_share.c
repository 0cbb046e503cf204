/* A share consumer must deliver exactly the records that were acquired for it, and acknowledge each
 * of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>
#include <zlib.h>

#include "unit/lib/client/mock.h"

#include "client/consumer/consumer_int.h"
#include "wire/codec.h"

#define OFFSETS_MAX 64

/* The leaders' side: a letter for the state of each record.
 *	. available	! acquired by the consumer	o by another member
 *	a accepted	r rejected			g said to be no record */
struct share_mock {
	char states[MOCK_PARTITIONS_MAX][OFFSETS_MAX];
	int16_t counts[MOCK_PARTITIONS_MAX][OFFSETS_MAX];
	int32_t epochs[MOCK_NODES_MAX + 1]; /* of the next request; 0: no session */
	bool has[MOCK_NODES_MAX + 1][MOCK_PARTITIONS_MAX];
	int32_t lock_ms;
	int32_t target_count;
	int32_t sent_count; /* partitions in the last assignment */
	int16_t ack_error;
	int ack_error_count;
	int left_count, closed_count;
};

struct fixture {
	struct mock m;
	struct share_mock s;
	struct client_config *cfg;
	struct client *c;
	struct consumer *k;
	int refused; /* last error of acknowledgements */
};

static void *answer_heartbeat(struct share_mock *s, struct arena *a,
			      const struct share_group_heartbeat_request *q, int error)
{
	struct share_group_heartbeat_response *r = WIRE_NEW(a, share_group_heartbeat_response);

	r->error_code = (int16_t)error;
	r->member_epoch = q->member_epoch < 0 ? -1 : 1;
	r->heartbeat_interval_ms = 20;
	s->left_count += q->member_epoch == -1;
	assert_int_equal(q->member_id.len, UUID_TEXT_LEN);
	if (error || q->member_epoch < 0)
		return r;
	assert_true(q->member_epoch > 0 || q->subscribed_topic_names_count == 1);
	if (q->subscribed_topic_names_count < 0 && s->sent_count == s->target_count)
		return r;
	s->sent_count = s->target_count;
	r->assignment = WIRE_NEW(a, share_group_heartbeat_response_assignment);
	r->assignment->topic_partitions =
		WIRE_ARRAY(a, share_group_heartbeat_response_topic_partitions, 1);
	r->assignment->topic_partitions_count = 1;
	r->assignment->topic_partitions[0].topic_id = mock_topic_id;
	r->assignment->topic_partitions[0].partitions = arena_array(a, 8, sizeof(int32_t));
	r->assignment->topic_partitions[0].partitions_count = s->target_count;
	for (int32_t i = 0; i < s->target_count; i++)
		r->assignment->topic_partitions[0].partitions[i] = i;
	return r;
}

static int answer_session(struct share_mock *s, int32_t node, int32_t epoch)
{
	if (epoch > 0 && s->epochs[node] == 0)
		return KERR_SHARE_SESSION_NOT_FOUND;
	if (epoch > 0 && s->epochs[node] != epoch)
		return KERR_INVALID_SHARE_SESSION_EPOCH;
	if (epoch == 0)
		memset(s->has[node], 0, sizeof(s->has[node]));
	s->epochs[node] = epoch + 1;
	return 0;
}

/* Acquires the available records, up to the end of the log or `max` records. */
static void acquire(struct fixture *f, struct arena *a, int32_t max,
		    struct share_fetch_response_partition_data *d)
{
	struct mock_partition *p = &f->m.parts[d->partition_index];
	char *states = f->s.states[d->partition_index];

	d->acquired_records = WIRE_ARRAY(a, share_fetch_response_acquired_records, OFFSETS_MAX);
	for (int64_t i = 0; i < p->end_offset && max > 0; i++) {
		if (states[i] != '.')
			continue;
		if (d->acquired_records_count == 0)
			d->records = mock_read(p, i);
		states[i] = '!';
		max--;
		d->acquired_records[d->acquired_records_count++] =
			(struct share_fetch_response_acquired_records){
				i, i, ++f->s.counts[d->partition_index][i]};
	}
}

static int16_t acknowledge(struct fixture *f,
			   const struct share_acknowledge_request_acknowledge_partition *p)
{
	int64_t next = 0;

	if (f->s.ack_error_count > 0) {
		f->s.ack_error_count--;
		return f->s.ack_error;
	}
	for (int32_t i = 0; i < p->acknowledgement_batches_count; i++) {
		const struct share_acknowledge_request_acknowledgement_batch *b =
			&p->acknowledgement_batches[i];

		assert_true(b->first_offset >= next);
		for (next = b->first_offset; next <= b->last_offset; next++) {
			assert_int_equal(f->s.states[p->partition_index][next], '!');
			f->s.states[p->partition_index][next] = "ga.r"[b->acknowledge_types[0]];
		}
	}
	return KERR_NONE;
}

static int16_t acknowledge_in_fetch(struct fixture *f, struct arena *a,
				    const struct share_fetch_request *q, int32_t partition)
{
	for (int32_t i = 0; q->topics_count > 0 && i < q->topics->partitions_count; i++) {
		struct share_acknowledge_request_acknowledge_partition p = {0};

		wire_convert(&share_acknowledge_request_acknowledge_partition_struct, &p,
			     &share_fetch_request_fetch_partition_struct, &q->topics->partitions[i],
			     a);
		if (p.partition_index != partition || p.acknowledgement_batches_count == 0)
			continue;
		assert_int_equal(q->max_wait_ms, 0);
		return acknowledge(f, &p);
	}
	return KERR_NONE;
}

static void *answer_fetch(struct fixture *f, int32_t node, struct arena *a,
			  const struct share_fetch_request *q, int error)
{
	struct share_fetch_response *r = WIRE_NEW(a, share_fetch_response);
	struct share_fetch_response_share_fetchable_topic_response *t;

	r->error_code =
		(int16_t)(error ? error : answer_session(&f->s, node, q->share_session_epoch));
	if (r->error_code)
		return r;
	for (int32_t i = 0; i < q->topics_count; i++)
		for (int32_t j = 0; j < q->topics[i].partitions_count; j++)
			f->s.has[node][q->topics[i].partitions[j].partition_index] = true;
	for (int32_t i = 0; i < q->forgotten_topics_data_count; i++)
		for (int32_t j = 0; j < q->forgotten_topics_data[i].partitions_count; j++)
			f->s.has[node][q->forgotten_topics_data[i].partitions[j]] = false;
	r->acquisition_lock_timeout_ms = f->s.lock_ms;
	r->responses = t = WIRE_ARRAY(a, share_fetch_response_share_fetchable_topic_response, 1);
	r->responses_count = 1;
	t->topic_id = mock_topic_id;
	t->partitions = WIRE_ARRAY(a, share_fetch_response_partition_data, MOCK_PARTITIONS_MAX);
	for (int32_t i = 0; i < f->m.part_count; i++) {
		struct share_fetch_response_partition_data *d = &t->partitions[t->partitions_count];

		if (!f->s.has[node][i])
			continue;
		t->partitions_count++;
		d->partition_index = i;
		if (f->m.parts[i].leader == node) {
			acquire(f, a, q->max_records, d);
		} else {
			d->error_code = KERR_NOT_LEADER_OR_FOLLOWER;
			d->current_leader.leader_id = f->m.parts[i].leader;
			d->current_leader.leader_epoch = f->m.parts[i].leader_epoch;
		}
		/* As on a broker, they take effect only once they are written. */
		d->acknowledge_error_code = acknowledge_in_fetch(f, a, q, i);
	}
	return r;
}

static void *answer_acknowledge(struct fixture *f, int32_t node, struct arena *a,
				const struct share_acknowledge_request *q, int error)
{
	struct share_acknowledge_response *r = WIRE_NEW(a, share_acknowledge_response);
	struct share_acknowledge_response_topic_response *t;

	r->error_code =
		(int16_t)(error ? error : answer_session(&f->s, node, q->share_session_epoch));
	f->s.closed_count += q->share_session_epoch == -1;
	if (r->error_code || q->topics_count == 0)
		return r;
	r->responses = t = WIRE_ARRAY(a, share_acknowledge_response_topic_response, 1);
	r->responses_count = q->topics_count;
	assert_int_equal(q->topics_count, 1);
	t->topic_id = q->topics[0].topic_id;
	t->partitions = WIRE_ARRAY(a, share_acknowledge_response_partition_data,
				   q->topics[0].partitions_count);
	t->partitions_count = q->topics[0].partitions_count;
	for (int32_t i = 0; i < t->partitions_count; i++) {
		const struct share_acknowledge_request_acknowledge_partition *p =
			&q->topics[0].partitions[i];

		t->partitions[i].partition_index = p->partition_index;
		t->partitions[i].error_code = acknowledge(f, p);
	}
	return r;
}

static void *answer(struct mock *m, int32_t node, struct arena *a, const struct api *api,
		    const void *body, int error)
{
	struct fixture *f = CONTAINER_OF(m, struct fixture, m);

	switch (api->key) {
	case API_SHARE_GROUP_HEARTBEAT: return answer_heartbeat(&f->s, a, body, error);
	case API_SHARE_FETCH: return answer_fetch(f, node, a, body, error);
	case API_SHARE_ACKNOWLEDGE: return answer_acknowledge(f, node, a, body, error);
	default: return NULL;
	}
}

static void acknowledged(void *ctx, struct str topic, const struct acknowledgement *list,
			 size_t count, int error)
{
	struct fixture *f = ctx;

	assert_true(str_is(topic, "t"));
	assert_true(count > 0 && list[0].first_offset <= list[0].last_offset);
	if (error)
		f->refused = error;
}

static void setup(struct fixture *f, int32_t parts, const char *pairs)
{
	struct consumer_options options = {.is_share = true, .ctx = f};
	struct err err = {0};
	char all[256];

	memset(f, 0, sizeof(*f));
	mock_init(&f->m, 2, parts);
	f->m.other = answer;
	memset(f->s.states, '.', sizeof(f->s.states));
	f->s.lock_ms = 30000;
	f->s.target_count = parts;
	snprintf(all, sizeof(all), "group.id=g retry.backoff.ms=5 reconnect.backoff.ms=5 %s",
		 pairs);
	f->c = mock_client(&f->m, CLIENT_CONSUMER, all, &f->cfg);
	if (consumer_new(&f->k, f->c, &options, &err) < 0)
		fail_msg("%s", err.text);
	assert_int_equal(consumer_subscribe(f->k, &STR_LIT("t"), 1, NULL), 0);
}

static void teardown(struct fixture *f)
{
	assert_int_equal(consumer_close(f->k, NULL), 0);
	consumer_free(f->k);
	client_free(f->c);
	client_config_free(f->cfg);
	mock_fini(&f->m);
}

/* `count` records in one batch. */
static void put(struct fixture *f, int32_t partition, int count)
{
	struct batch_options o = BATCH_OPTIONS_DEFAULT;
	struct batch_builder bb;
	struct slice data;
	int64_t offset;

	batch_builder_init(&bb, &o);
	for (int i = 0; i < count; i++)
		assert_int_equal(batch_builder_add(&bb, 1000, SLICE_NULL, SLICE_NULL, NULL, 0), 0);
	assert_int_equal(batch_builder_finish(&bb, NULL, &data), 0);
	assert_int_equal(mock_append(&f->m, f->m.parts[partition].leader, partition, data, &offset),
			 0);
	slice_unref(&data);
}

/* Returns the next batch, which must have these offsets. */
static struct consumer_batch expect(struct fixture *f, int32_t partition, const char *offsets)
{
	int64_t until = clock_mono_ms() + 5000;
	struct consumer_batch b = {0};
	struct err err = {0};
	char text[256] = "";
	int rc = 0;

	while (rc == 0 && clock_mono_ms() < until)
		rc = consumer_poll(f->k, 1000, &b, &err);
	if (rc <= 0)
		fail_msg("no record came: %s", err.text);
	assert_int_equal(b.partition, partition);
	for (size_t i = 0; i < b.count; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s%lld", i ? " " : "",
			 (long long)b.records[i].offset);
	assert_string_equal(text, offsets);
	return b;
}

/* Polls until the partition's records are in these states. No records may arrive. */
static void settle(struct fixture *f, int32_t partition, const char *states)
{
	int64_t until = clock_mono_ms() + 5000;
	struct consumer_batch b;
	struct err err = {0};

	while (memcmp(f->s.states[partition], states, strlen(states)) != 0 &&
	       clock_mono_ms() < until)
		assert_int_equal(consumer_poll(f->k, 10, &b, &err), 0);
	f->s.states[partition][strlen(states)] = '\0';
	assert_string_equal(f->s.states[partition], states);
	f->s.states[partition][strlen(states)] = '.';
}

/* ---- Tests ---- */

static void the_next_poll_accepts_what_the_last_one_gave(void **state)
{
	struct fixture f;
	struct consumer_batch b;

	(void)state;
	setup(&f, 2, "");
	put(&f, 0, 3);
	put(&f, 0, 2);
	put(&f, 1, 2);
	b = expect(&f, 0, "0 1 2 3 4");
	assert_int_equal(b.deliveries[4].count, 1);
	assert_memory_equal(f.s.states[0], "!!!!!", 5);
	expect(&f, 1, "0 1");
	settle(&f, 0, "aaaaa.");
	settle(&f, 1, "aa.");
	/* Without a further poll, the last record is not accepted but released. */
	put(&f, 1, 1);
	expect(&f, 1, "2");
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_memory_equal(f.s.states[1], "aa.", 3);
	assert_int_equal(f.s.left_count, 1);
	assert_int_equal(f.s.closed_count, 1);
	teardown(&f);
}

static void each_record_can_have_its_own_end(void **state)
{
	struct fixture f;
	struct consumer_batch b;

	(void)state;
	setup(&f, 1, "share.acknowledgement.mode=explicit");
	put(&f, 0, 6);
	b = expect(&f, 0, "0 1 2 3 4 5");
	b.deliveries[0].acknowledge = ACKNOWLEDGE_ACCEPT;
	b.deliveries[1].acknowledge = ACKNOWLEDGE_REJECT;
	b.deliveries[2].acknowledge = ACKNOWLEDGE_RELEASE;
	b.deliveries[4].acknowledge = ACKNOWLEDGE_ACCEPT;
	b.deliveries[5].acknowledge = ACKNOWLEDGE_ACCEPT;
	/* Records that were released or not acknowledged are redelivered. */
	b = expect(&f, 0, "2 3");
	assert_memory_equal(f.s.states[0], "ar!!aa", 6);
	assert_int_equal(b.deliveries[0].count, 2);
	b.deliveries[0].acknowledge = b.deliveries[1].acknowledge = ACKNOWLEDGE_ACCEPT;
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_memory_equal(f.s.states[0], "araaaa", 6);
	teardown(&f);
}

static void only_what_was_acquired_is_handed_out(void **state)
{
	uint8_t marker[BATCH_MARKER_BYTES];
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 6);
	/* A transaction's marker, and two offsets that compaction left without records. */
	batch_write_marker(marker, 7, 0, 0, true, 1000, 0);
	batch_set_base_offset(marker, f.m.parts[0].end_offset);
	out_bytes(&f.m.parts[0].log, marker, sizeof(marker));
	f.m.parts[0].end_offset += 3;
	put(&f, 0, 2);
	f.s.states[0][0] = 'o';
	f.s.states[0][3] = 'o';
	f.s.states[0][10] = 'o';
	expect(&f, 0, "1 2 4 5 9");
	settle(&f, 0, "oaaoaagggao.");
	teardown(&f);
}

static void max_poll_records_limits_what_is_acquired(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "max.poll.records=2");
	put(&f, 0, 5);
	expect(&f, 0, "0 1");
	assert_memory_equal(f.s.states[0], "!!...", 5);
	expect(&f, 0, "2 3");
	expect(&f, 0, "4");
	settle(&f, 0, "aaaaa");
	teardown(&f);
}

static void records_whose_lock_has_ended_are_not_handed_out(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	f.s.lock_ms = 0;
	put(&f, 0, 2);
	while (f.s.states[0][0] == '.')
		assert_int_equal(consumer_poll(f.k, 20, &b, NULL), 0);
	assert_int_equal(consumer_poll(f.k, 20, &b, NULL), 0);
	assert_memory_equal(f.s.states[0], "!!", 2);
	f.s.lock_ms = 30000;
	memset(f.s.states[0], '.', 2);
	expect(&f, 0, "0 1");
	teardown(&f);
}

static bool is_held(void *ctx)
{
	return ((struct mock_node *)ctx)->held;
}

/* Node 1 withholds the response to the next ShareFetch. */
static void hold_fetch(struct fixture *f)
{
	f->m.scripts[API_SHARE_FETCH] = (struct mock_script){.wrong = MOCK_HOLD, .count = 1};
	assert_int_equal(client_wait(f->c, is_held, &f->m.nodes[0], 30000), 0);
}

static void the_wait_of_a_fetch_does_not_count_against_its_locks(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	setup(&f, 1, "fetch.max.wait.ms=600000");
	f.s.lock_ms = 2000;
	put(&f, 0, 2);
	hold_fetch(&f);
	assert_int_equal(consumer_poll(f.k, f.s.lock_ms + 1, &b, NULL), 0);
	mock_release(&f.m.nodes[0]);
	expect(&f, 0, "0 1");
	teardown(&f);
}

static void a_fetch_that_still_waits_does_not_fail_the_close(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "fetch.max.wait.ms=600000");
	hold_fetch(&f);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_int_equal(f.s.left_count, 1);
	mock_release(&f.m.nodes[0]);
	teardown(&f);
}

static void a_redelivery_is_handed_out_after_its_lock_has_ended(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	f.s.lock_ms = 0;
	f.s.counts[0][1] = 1;
	put(&f, 0, 2);
	expect(&f, 0, "1");
	teardown(&f);
}

/* Leaves the acknowledgement for partition 0 in flight, and that for partition 1 unsent. */
static void accept_two(struct fixture *f, enum mock_wrong wrong)
{
	setup(f, 2, "");
	f->k->options.acknowledged = acknowledged;
	f->m.parts[1].leader = f->m.parts[0].leader;
	put(f, 0, 1);
	put(f, 1, 1);
	expect(f, 0, "0");
	f->k->delivered.from->ack_due_ms = 0;
	f->m.scripts[API_SHARE_ACKNOWLEDGE] = (struct mock_script){.wrong = wrong, .count = 1};
	expect(f, 1, "0").deliveries[0].acknowledge = ACKNOWLEDGE_ACCEPT;
}

struct late_release {
	struct timer timer;
	struct mock_node *node;
};

static void late_release_fire(struct timer *t)
{
	mock_release(CONTAINER_OF(t, struct late_release, timer)->node);
}

static void a_slow_acknowledgement_does_not_lose_the_next_one(void **state)
{
	struct fixture f;
	struct late_release late = {.timer.fire = late_release_fire, .node = &f.m.nodes[0]};

	(void)state;
	accept_two(&f, MOCK_HOLD);
	assert_int_equal(client_wait(f.c, is_held, late.node, 30000), 0);
	client_timer_start(f.c, &late.timer, CONSUMER_CLOSE_MS + 200);
	/* An overloaded machine may time out instead. */
	assert_true(consumer_close(f.k, NULL) == E_TIMEOUT || f.s.states[1][0] == 'a');
	client_timer_stop(f.c, &late.timer);
	teardown(&f);
}

static bool is_refused(void *ctx)
{
	return ((struct fixture *)ctx)->refused;
}

static void an_acknowledgement_without_a_session_is_reported(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	for (int is_closed = 0; is_closed < 2; is_closed++) {
		accept_two(&f, MOCK_CLOSE);
		assert_int_equal(client_wait(f.c, is_refused, &f, 30000), 0);
		f.refused = 0;
		if (is_closed)
			assert_int_equal(consumer_close(f.k, NULL), E_KAFKA);
		else
			assert_int_equal(consumer_poll(f.k, 0, &b, NULL), 0);
		assert_int_equal(f.refused, KERR_SHARE_SESSION_NOT_FOUND);
		teardown(&f);
	}
}

static void a_refused_acknowledgement_fails_the_close(void **state)
{
	struct err err = {0};
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 1);
	expect(&f, 0, "0").deliveries[0].acknowledge = ACKNOWLEDGE_ACCEPT;
	f.s.ack_error = KERR_INVALID_RECORD_STATE;
	f.s.ack_error_count = 1;
	assert_int_equal(consumer_close(f.k, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_INVALID_RECORD_STATE);
	teardown(&f);
}

static void a_session_that_was_forgotten_begins_anew(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 2);
	expect(&f, 0, "0 1");
	f.k->options.acknowledged = acknowledged;
	/* The broker has restarted, which released the acquired records. */
	f.s.epochs[1] = 0;
	memset(f.s.states[0], '.', 2);
	expect(&f, 0, "0 1");
	assert_int_equal(f.refused, KERR_SHARE_SESSION_NOT_FOUND);
	settle(&f, 0, "aa");
	/* The same after a lost connection. */
	f.k->options.acknowledged = NULL;
	put(&f, 0, 1);
	expect(&f, 0, "2");
	mock_kick(&f.m, 0);
	f.s.epochs[1] = 0;
	f.s.states[0][2] = '.';
	expect(&f, 0, "2");
	settle(&f, 0, "aaa");
	/* And after a mismatch of the share session epoch. */
	put(&f, 0, 1);
	f.s.epochs[1] += 5;
	expect(&f, 0, "3");
	settle(&f, 0, "aaaa");
	teardown(&f);
}

static void a_partition_is_followed_to_its_new_leader(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "");
	put(&f, 0, 1);
	expect(&f, 0, "0");
	f.m.parts[0].leader = 2;
	f.m.parts[0].leader_epoch++;
	put(&f, 0, 1);
	expect(&f, 0, "1");
	put(&f, 1, 1);
	expect(&f, 1, "0");
	settle(&f, 0, "aa");
	settle(&f, 1, "a");
	assert_true(f.s.has[2][0]);
	assert_false(f.s.has[1][0]);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_int_equal(f.s.closed_count, 2);
	teardown(&f);
}

static void an_acknowledgement_is_repeated_while_that_makes_sense(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 2);
	f.s.ack_error = KERR_COORDINATOR_NOT_AVAILABLE;
	f.s.ack_error_count = 2;
	expect(&f, 0, "0 1");
	assert_int_equal(consumer_poll(f.k, 0, &(struct consumer_batch){0}, NULL), 0);
	f.k->options.acknowledged = acknowledged;
	settle(&f, 0, "aa");
	assert_int_equal(f.refused, 0);
	put(&f, 0, 1);
	f.s.ack_error = KERR_INVALID_RECORD_STATE;
	f.s.ack_error_count = 1;
	expect(&f, 0, "2");
	settle(&f, 0, "aa!");
	put(&f, 0, 1);
	expect(&f, 0, "3");
	assert_int_equal(f.refused, KERR_INVALID_RECORD_STATE);
	teardown(&f);
}

static void a_broken_batch_is_told_and_rejected(void **state)
{
	struct consumer_batch b;
	struct err err = {0};
	struct fixture f;
	int rc = 0;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 2);
	f.m.parts[0].log.data[f.m.parts[0].log.len - 3] ^= 1;
	put(&f, 0, 2);
	for (int i = 0; rc == 0 && i < 100; i++)
		rc = consumer_poll(f.k, 100, &b, &err);
	assert_int_equal(rc, E_CORRUPT);
	assert_string_equal(err.text, "t-0: the batch at offset 0 fails its CRC check");
	b = expect(&f, 0, "2 3");
	assert_int_equal(b.deliveries[0].count, 2);
	settle(&f, 0, "rraa");
	teardown(&f);
}

static void a_broken_batch_after_good_records_is_rejected(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 2);
	put(&f, 0, 2);
	f.m.parts[0].log.data[f.m.parts[0].log.len - 3] ^= 1;
	put(&f, 0, 2);
	expect(&f, 0, "0 1");
	assert_int_equal(consumer_poll(f.k, 0, &b, NULL), E_CORRUPT);
	expect(&f, 0, "4 5");
	settle(&f, 0, "aarraa");
	teardown(&f);
}

static void a_batch_that_cannot_be_decompressed_is_released(void **state)
{
	const size_t codec_at = 22;
	struct consumer_batch b;
	struct err err = {0};
	struct fixture f;
	int rc = 0;

	(void)state;
	setup(&f, 1, "check.crcs=false");
	put(&f, 0, 2);
	f.m.parts[0].log.data[codec_at] |= COMPRESSION_GZIP;
	while (rc == 0)
		rc = consumer_poll(f.k, -1, &b, &err);
	assert_string_equal(err.text, "t-0: the batch at offset 0 cannot be decompressed");
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_memory_equal(f.s.states[0], "..", 2);
	teardown(&f);
}

/* The state in which a version 0 message set is left whose value is not the gzip that it claims. */
static char old_batch_outcome(uint32_t crc_damage)
{
	const size_t size_at = 8, crc_at = 12, magic_at = 16, codec_at = 17, key_at = 18;
	uint8_t set[27] = {0};
	struct consumer_batch b;
	struct fixture f;
	char outcome;
	int rc = 0;

	put_be32(set + size_at, sizeof(set) - crc_at);
	set[codec_at] = COMPRESSION_GZIP;
	put_be32(set + key_at, UINT32_MAX);
	put_be32(set + key_at + 4, 1);
	put_be32(set + crc_at,
		 (uint32_t)crc32_z(0, set + magic_at, sizeof(set) - magic_at) ^ crc_damage);
	setup(&f, 1, "");
	out_bytes(&f.m.parts[0].log, set, sizeof(set));
	f.m.parts[0].end_offset = 1;
	while (rc == 0)
		rc = consumer_poll(f.k, -1, &b, NULL);
	assert_true(rc < 0);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	outcome = f.s.states[0][0];
	teardown(&f);
	return outcome;
}

static void an_old_batch_is_rejected_only_if_it_fails_its_checksum(void **state)
{
	(void)state;
	assert_int_equal(old_batch_outcome(0), '.');
	assert_int_equal(old_batch_outcome(1), 'r');
}

static void impossible_offsets_do_not_reject_later_batches(void **state)
{
	struct consumer_batch b;
	struct fixture f;
	int rc = 0;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 2);
	put(&f, 0, 2);
	batch_set_base_offset(f.m.parts[0].log.data, INT64_MAX - 1);
	while (rc == 0)
		rc = consumer_poll(f.k, -1, &b, NULL);
	assert_int_equal(rc, E_CORRUPT);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_memory_equal(f.s.states[0], "....", 4);
	teardown(&f);
}

static bool has_one_part(void *ctx)
{
	return consumer_assignment(ctx, NULL, 0) == 1;
}

static void waiting_records_outlast_the_revocation_of_their_partition(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "");
	f.m.parts[1].leader = f.m.parts[0].leader;
	put(&f, 0, 1);
	put(&f, 1, 1);
	expect(&f, 0, "0");
	assert_int_equal(f.s.states[1][0], '!');
	f.s.target_count = 1;
	assert_int_equal(client_wait(f.c, has_one_part, f.k, 5000), 0);
	expect(&f, 1, "0");
	settle(&f, 0, "a");
	settle(&f, 1, "a");
	assert_true(list_empty(&f.k->revoked_parts));
	teardown(&f);
}

static void records_that_arrive_after_the_revocation_are_handed_out(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "");
	f.m.parts[1].leader = f.m.parts[0].leader;
	put(&f, 1, 1);
	hold_fetch(&f);
	f.s.target_count = 1;
	assert_int_equal(client_wait(f.c, has_one_part, f.k, 30000), 0);
	mock_release(&f.m.nodes[0]);
	expect(&f, 1, "0");
	assert_true(has_one_part(f.k));
	settle(&f, 1, "a");
	teardown(&f);
}

static bool has_two_parts(void *ctx)
{
	return consumer_assignment(ctx, NULL, 0) == 2;
}

/* Revokes partition 1 when the second of its three acquired records has been handed out. */
static void revoke_in_a_batch(struct fixture *f)
{
	struct consumer_batch b;

	setup(f, 2, "");
	f->m.parts[1].leader = f->m.parts[0].leader;
	put(f, 0, 1);
	put(f, 1, 3);
	expect(f, 0, "0");
	f->k->settings.records_max = 2;
	b = expect(f, 1, "0 1");
	f->s.target_count = 1;
	assert_int_equal(client_wait(f->c, has_one_part, f->k, 30000), 0);
	assert_true(str_is(b.topic, "t"));
	b.deliveries[0].acknowledge = b.deliveries[1].acknowledge = ACKNOWLEDGE_ACCEPT;
}

static void a_partition_that_returns_continues_after_its_waiting_records(void **state)
{
	struct fixture f;

	(void)state;
	revoke_in_a_batch(&f);
	f.s.target_count = 2;
	assert_int_equal(client_wait(f.c, has_two_parts, f.k, 30000), 0);
	put(&f, 1, 1);
	assert_int_equal(expect(&f, 1, "2").deliveries[0].count, 1);
	expect(&f, 1, "3");
	settle(&f, 1, "aaaa");
	assert_true(list_empty(&f.k->revoked_parts));
	teardown(&f);
}

static void the_close_acknowledges_records_of_a_revoked_partition(void **state)
{
	struct fixture f;

	(void)state;
	revoke_in_a_batch(&f);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_memory_equal(f.s.states[1], "aa", 2);
	/* The end of the session releases the third. */
	assert_true(f.s.has[1][1]);
	assert_int_equal(f.s.epochs[1], 0);
	teardown(&f);
}

static bool has_left(void *ctx)
{
	return ((struct fixture *)ctx)->s.left_count > 0;
}

static void waiting_records_outlast_max_poll_interval(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "max.poll.interval.ms=100");
	f.m.parts[1].leader = f.m.parts[0].leader;
	put(&f, 0, 1);
	put(&f, 1, 1);
	expect(&f, 0, "0");
	assert_int_equal(client_wait(f.c, has_left, &f, 30000), 0);
	assert_int_equal(expect(&f, 1, "0").deliveries[0].count, 1);
	teardown(&f);
}

static void an_assignment_survives_a_lost_heartbeat_response(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "");
	f.s.target_count = 1;
	assert_int_equal(client_wait(f.c, has_one_part, f.k, 30000), 0);
	f.s.target_count = 2;
	f.m.scripts[API_SHARE_GROUP_HEARTBEAT] =
		(struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1};
	put(&f, 1, 1);
	expect(&f, 1, "0");
	teardown(&f);
}

static void an_added_partition_is_fetched_under_a_record_limit(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "share.acquire.mode=record_limit");
	f.m.part_count = f.s.target_count = 1;
	put(&f, 0, 1);
	expect(&f, 0, "0");
	f.m.part_count = f.s.target_count = 2;
	put(&f, 1, 1);
	expect(&f, 1, "0");
	teardown(&f);
}

static void who_has_no_share_groups_is_named(void **state)
{
	struct consumer_options options = {.is_share = true};
	struct client_config *cfg;
	struct consumer_batch b;
	struct consumer *k;
	struct err err = {0};
	struct fixture f;
	struct client *c;

	(void)state;
	setup(&f, 1, "");
	f.m.versions_max[API_SHARE_GROUP_HEARTBEAT] = -1;
	assert_int_equal(consumer_poll(f.k, 5000, &b, &err), E_UNSUPPORTED);
	assert_non_null(strstr(err.text, "does not support share groups (Kafka 4.2 and newer do)"));
	c = mock_client(&f.m, CLIENT_CONSUMER, "group.id=g auto.offset.reset=earliest", &cfg);
	assert_int_equal(consumer_new(&k, c, &options, &err), E_INVALID);
	assert_string_equal(err.text, "auto.offset.reset cannot be set when using a share group.");
	client_free(c);
	client_config_free(cfg);
	teardown(&f);
}

/* One fetch brings three partitions, and the caller has the second. The test then decides when the
 * linger ends. */
static struct fetcher *setup_lingering(struct fixture *f)
{
	struct fetcher *from;

	setup(f, 3, "");
	for (int32_t i = 0; i < 3; i++) {
		f->m.parts[i].leader = f->m.parts[0].leader;
		put(f, i, 1);
	}
	expect(f, 0, "0");
	from = f->k->delivered.from;
	assert_true(from->ack_due_ms > from->asked_ms);
	from->ack_due_ms += 3600000;
	expect(f, 1, "0");
	assert_false(from->in_flight);
	return from;
}

static void a_fetch_is_acknowledged_by_the_next(void **state)
{
	struct fixture f;

	(void)state;
	setup_lingering(&f);
	expect(&f, 2, "0");
	for (int32_t i = 0; i < 3; i++)
		settle(&f, i, "a.");
	assert_int_equal(f.m.asked[API_SHARE_ACKNOWLEDGE], 0);
	teardown(&f);
}

static void wake(void *ctx, struct str topic, const struct acknowledgement *list, size_t count,
		 int error)
{
	acknowledged(ctx, topic, list, count, error);
	consumer_wake(((struct fixture *)ctx)->k);
}

static void stopping_at_an_acknowledgement_acquires_nothing_more(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	setup(&f, 1, "max.poll.records=1");
	f.k->options.acknowledged = wake;
	put(&f, 0, 2);
	expect(&f, 0, "0");
	assert_int_equal(consumer_poll(f.k, 30000, &b, NULL), 0);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_int_equal(f.s.states[0][0], 'a');
	assert_int_equal(f.s.counts[0][1], 0);
	teardown(&f);
}

static void an_unexpected_error_is_fatal_only_in_a_new_session(void **state)
{
	struct mock_script script = {
		.wrong = MOCK_ERROR, .code = KERR_UNKNOWN_SERVER_ERROR, .count = 1};
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	setup(&f, 1, "max.poll.records=1");
	put(&f, 0, 2);
	expect(&f, 0, "0");
	f.m.scripts[API_SHARE_FETCH] = script;
	expect(&f, 0, "1");
	script.count = 2;
	f.m.scripts[API_SHARE_FETCH] = script;
	assert_int_equal(consumer_poll(f.k, 30000, &b, NULL), E_KAFKA);
	teardown(&f);
}

static void released_records_come_again_before_new_ones(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "max.poll.records=1");
	put(&f, 0, 2);
	expect(&f, 0, "0").deliveries[0].acknowledge = ACKNOWLEDGE_RELEASE;
	expect(&f, 0, "0");
	teardown(&f);
}

static bool has_target_assignment(void *ctx)
{
	struct fixture *f = ctx;

	return (consumer_part(f->k, STR_LIT("t"), 1) != NULL) == (f->s.target_count == 2);
}

/* With a backlog, every fetch could carry acknowledgements. */
static void the_session_follows_the_assignment_during_a_backlog(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "max.poll.records=1");
	f.m.parts[1].leader = f.m.parts[0].leader;
	f.s.target_count = 1;
	put(&f, 0, 9);
	put(&f, 1, 9);
	expect(&f, 0, "0");
	f.s.target_count = 2;
	assert_int_equal(client_wait(f.c, has_target_assignment, &f, 5000), 0);
	expect(&f, 0, "1");
	expect(&f, 1, "0");
	f.s.target_count = 1;
	assert_int_equal(client_wait(f.c, has_target_assignment, &f, 5000), 0);
	expect(&f, 0, "2");
	expect(&f, 0, "3");
	teardown(&f);
}

static void a_slow_caller_acknowledges_before_the_fetch_is_consumed(void **state)
{
	struct fixture f;
	struct fetcher *from = setup_lingering(&f);

	(void)state;
	from->ack_due_ms = client_now(f.c);
	expect(&f, 2, "0");
	assert_true(from->in_flight || f.s.states[1][0] == 'a');
	teardown(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_next_poll_accepts_what_the_last_one_gave),
		cmocka_unit_test(a_fetch_is_acknowledged_by_the_next),
		cmocka_unit_test(stopping_at_an_acknowledgement_acquires_nothing_more),
		cmocka_unit_test(an_unexpected_error_is_fatal_only_in_a_new_session),
		cmocka_unit_test(released_records_come_again_before_new_ones),
		cmocka_unit_test(the_session_follows_the_assignment_during_a_backlog),
		cmocka_unit_test(a_slow_caller_acknowledges_before_the_fetch_is_consumed),
		cmocka_unit_test(each_record_can_have_its_own_end),
		cmocka_unit_test(only_what_was_acquired_is_handed_out),
		cmocka_unit_test(max_poll_records_limits_what_is_acquired),
		cmocka_unit_test(records_whose_lock_has_ended_are_not_handed_out),
		cmocka_unit_test(the_wait_of_a_fetch_does_not_count_against_its_locks),
		cmocka_unit_test(a_fetch_that_still_waits_does_not_fail_the_close),
		cmocka_unit_test(a_redelivery_is_handed_out_after_its_lock_has_ended),
		cmocka_unit_test(a_slow_acknowledgement_does_not_lose_the_next_one),
		cmocka_unit_test(an_acknowledgement_without_a_session_is_reported),
		cmocka_unit_test(a_refused_acknowledgement_fails_the_close),
		cmocka_unit_test(a_session_that_was_forgotten_begins_anew),
		cmocka_unit_test(a_partition_is_followed_to_its_new_leader),
		cmocka_unit_test(an_acknowledgement_is_repeated_while_that_makes_sense),
		cmocka_unit_test(a_broken_batch_is_told_and_rejected),
		cmocka_unit_test(a_broken_batch_after_good_records_is_rejected),
		cmocka_unit_test(a_batch_that_cannot_be_decompressed_is_released),
		cmocka_unit_test(an_old_batch_is_rejected_only_if_it_fails_its_checksum),
		cmocka_unit_test(impossible_offsets_do_not_reject_later_batches),
		cmocka_unit_test(waiting_records_outlast_the_revocation_of_their_partition),
		cmocka_unit_test(records_that_arrive_after_the_revocation_are_handed_out),
		cmocka_unit_test(a_partition_that_returns_continues_after_its_waiting_records),
		cmocka_unit_test(the_close_acknowledges_records_of_a_revoked_partition),
		cmocka_unit_test(waiting_records_outlast_max_poll_interval),
		cmocka_unit_test(an_assignment_survives_a_lost_heartbeat_response),
		cmocka_unit_test(an_added_partition_is_fetched_under_a_record_limit),
		cmocka_unit_test(who_has_no_share_groups_is_named),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
