/* A consumer must hand out every record once and in order, skip what it must not show, and begin
 * where it was told. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "unit/capture.h"
#include "unit/lib/client/mock.h"

#include "client/consumer/consumer_int.h"

/* Longer than anything here takes, on a busy machine too. */
#define WAIT_MS 30000

struct fixture {
	struct mock m;
	struct client_config *cfg;
	struct client *c;
	struct consumer *k;
	int ends;
	int64_t end_offset;
	int assigned, revoked, lost;	/* partitions */
};

static void assigned(void *ctx, const struct position *partitions, size_t count)
{
	(void)partitions;
	((struct fixture *)ctx)->assigned += (int)count;
}

static void revoked(void *ctx, const struct position *partitions, size_t count)
{
	(void)partitions;
	((struct fixture *)ctx)->revoked += (int)count;
}

static void lost(void *ctx, const struct position *partitions, size_t count)
{
	(void)partitions;
	((struct fixture *)ctx)->lost += (int)count;
}

static void at_end(void *ctx, struct str topic, int32_t partition, int64_t offset)
{
	struct fixture *f = ctx;

	(void)topic;
	(void)partition;
	f->ends++;
	f->end_offset = offset;
}

static void setup_records(struct fixture *f, int32_t parts, const char *pairs, size_t records_max)
{
	struct consumer_options options = {
		.assigned = assigned,
		.revoked = revoked,
		.lost = lost,
		.at_end = at_end,
		.ctx = f,
		.records_max = records_max,
	};
	char all[512];

	memset(f, 0, sizeof(*f));
	mock_init(&f->m, 2, parts);
	snprintf(all, sizeof(all), "retry.backoff.ms=5 reconnect.backoff.ms=5 %s", pairs);
	f->c = mock_client(&f->m, CLIENT_CONSUMER, all, &f->cfg);
	assert_int_equal(consumer_new(&f->k, f->c, &options, NULL), 0);
}

static void setup(struct fixture *f, int32_t parts, const char *pairs)
{
	setup_records(f, parts, pairs, 0);
}

static void teardown(struct fixture *f)
{
	assert_int_equal(consumer_close(f->k, NULL), 0);
	consumer_free(f->k);
	client_free(f->c);
	client_config_free(f->cfg);
	mock_fini(&f->m);
}

/* A batch of `count` records whose values are their offsets. */
static void put(struct fixture *f, int32_t partition, int count, enum compression codec,
		int64_t producer_id, bool is_transactional)
{
	struct batch_options o = BATCH_OPTIONS_DEFAULT;
	struct compressor *c = compressor_new();
	struct batch_builder bb;
	struct slice data;
	int64_t offset;

	o.codec = codec;
	batch_builder_init(&bb, &o);
	for (int i = 0; i < count; i++) {
		char text[32];
		int len = snprintf(text, sizeof(text), "%lld",
				   (long long)f->m.parts[partition].end_offset + i);

		assert_int_equal(batch_builder_add(&bb, 1000 + i, SLICE_NULL,
						   (struct slice){NULL, (uint8_t *)text,
								  (size_t)len},
						   NULL, 0), 0);
	}
	assert_int_equal(batch_builder_finish(&bb, c, &data), 0);
	if (producer_id >= 0)
		batch_set_producer((uint8_t *)(uintptr_t)data.data, producer_id, 0,
				   f->m.parts[partition].producer_id == producer_id
					   ? f->m.parts[partition].next_sequence
					   : 0,
				   is_transactional);
	assert_int_equal(mock_append(&f->m, f->m.parts[partition].leader, partition, data, &offset),
			 0);
	slice_unref(&data);
	compressor_free(c);
}

static void put_marker(struct fixture *f, int64_t producer_id, bool is_commit)
{
	uint8_t marker[BATCH_MARKER_BYTES];
	struct mock_partition *p = &f->m.parts[0];

	batch_write_marker(marker, producer_id, 0, 0, is_commit, 1000, 0);
	batch_set_base_offset(marker, p->end_offset++);
	out_bytes(&p->log, marker, sizeof(marker));
}

static void assign(struct fixture *f, int32_t partition, int64_t offset)
{
	struct position p = {.topic = STR_LIT("t"), .partition = partition, .offset = offset};
	struct err err = {0};

	if (consumer_assign(f->k, &p, 1, &err) < 0)
		fail_msg("%s", err.text);
}

/* Reads until `until` or nothing comes; the values are the offsets, in order, from `next` on. */
static int64_t read_some(struct fixture *f, int64_t next, int64_t until, bool has_gaps)
{
	struct consumer_batch b;
	struct err err = {0};

	while (next < until) {
		int rc = consumer_poll(f->k, WAIT_MS, &b, &err);

		if (rc < 0)
			fail_msg("%s", err.text);
		if (rc == 0)
			return next;
		for (size_t i = 0; i < b.count; i++) {
			char text[32];

			snprintf(text, sizeof(text), "%.*s", (int)b.records[i].value.len,
				 (const char *)b.records[i].value.data);
			if (!has_gaps)
				assert_int_equal(b.records[i].offset, next);
			assert_true(b.records[i].offset >= next);
			assert_int_equal(strtoll(text, NULL, 10), b.records[i].offset);
			next = b.records[i].offset + 1;
		}
		assert_int_equal(consumer_position(f->k, b.topic, b.partition), b.next_offset);
	}
	return next;
}

static void records_come_once_and_in_order_from_all_codecs(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "auto.offset.reset=earliest");
	for (int i = 0; i < 50; i++)
		put(&f, 0, 1 + i * 7 % 40, (enum compression)(i % COMPRESSION_COUNT), -1, false);
	assign(&f, 0, OFFSET_BEGINNING);
	assert_int_equal(read_some(&f, 0, f.m.parts[0].end_offset, false),
			 f.m.parts[0].end_offset);
	/* And what comes later. */
	put(&f, 0, 10, COMPRESSION_LZ4, -1, false);
	assert_int_equal(read_some(&f, f.m.parts[0].end_offset - 10, f.m.parts[0].end_offset,
				   false), f.m.parts[0].end_offset);
	assert_true(f.ends >= 1);
	assert_int_equal(f.m.full_fetches, 1);
	assert_true(f.m.session_fetches > 0);
	teardown(&f);
}

static void a_seek_into_a_batch_begins_at_that_record(void **state)
{
	struct fixture f;

	(void)state;
	setup_records(&f, 1, "", 7);
	put(&f, 0, 100, COMPRESSION_ZSTD, -1, false);
	put(&f, 0, 100, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 42);
	assert_int_equal(read_some(&f, 42, 130, false), 135);
	/* Back, with records of the old place already fetched. */
	assert_int_equal(consumer_seek(f.k, STR_LIT("t"), 0, 10), 0);
	assert_int_equal(read_some(&f, 10, 200, false), 200);
	assert_int_equal(consumer_seek(f.k, STR_LIT("t"), 0, OFFSET_BEGINNING), 0);
	assert_int_equal(read_some(&f, 0, 200, false), 200);
	assert_int_equal(consumer_seek(f.k, STR_LIT("t"), 3, 0), E_NOT_FOUND);
	teardown(&f);
}

static void a_rewind_never_moves_forward(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	assign(&f, 0, 5);
	consumer_rewind(f.k, STR_LIT("t"), 0, 9);
	assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), 5);
	consumer_rewind(f.k, STR_LIT("t"), 0, 3);
	assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), 3);
	/* As in a re-created topic whose first offset is not known yet. */
	assign(&f, 0, OFFSET_BEGINNING);
	consumer_rewind(f.k, STR_LIT("t"), 0, 2);
	assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), OFFSET_NONE);
	consumer_rewind(f.k, STR_LIT("gone"), 0, 2);
	teardown(&f);
}

static void a_pause_in_the_middle_of_a_batch_loses_nothing(void **state)
{
	struct consumer_batch b;
	struct err err = {0};
	struct fixture f;

	(void)state;
	setup_records(&f, 1, "", 10);
	put(&f, 0, 100, COMPRESSION_GZIP, -1, false);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 30, false), 30);
	assert_int_equal(consumer_pause(f.k, STR_LIT("t"), 0, true), 0);
	assert_int_equal(consumer_poll(f.k, 50, &b, &err), 0);
	assert_int_equal(consumer_pause(f.k, STR_LIT("t"), 0, false), 0);
	assert_int_equal(read_some(&f, 30, 100, false), 100);
	teardown(&f);
}

static void aborted_transactions_are_left_out_for_those_who_want_it(void **state)
{
	static struct fetch_response_aborted_transaction aborted[] = {
		{.producer_id = 8, .first_offset = 10}, {.producer_id = 7, .first_offset = 0}};
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};
	int64_t expected[64];
	size_t count = 0, at = 0;

	(void)state;
	for (int round = 0; round < 2; round++) {
		setup(&f, 1, round ? "isolation.level=read_committed" : "");
		put(&f, 0, 5, COMPRESSION_NONE, 7, true);	/* 0-4 aborted */
		put(&f, 0, 5, COMPRESSION_LZ4, 9, true);	/* 5-9 committed */
		put(&f, 0, 5, COMPRESSION_NONE, 8, true);	/* 10-14 aborted */
		put_marker(&f, 7, false);			/* 15 */
		put(&f, 0, 5, COMPRESSION_NONE, 7, true);	/* 16-20: the next one, committed */
		put_marker(&f, 9, true);			/* 21 */
		put_marker(&f, 8, false);			/* 22 */
		put(&f, 0, 3, COMPRESSION_NONE, -1, false);	/* 23-25 */
		put_marker(&f, 7, true);			/* 26 */
		count = at = 0;
		for (int64_t i = 0; i < 26; i++)
			if ((i < 5 && !round) || (i >= 5 && i < 10) ||
			    (i >= 10 && i < 15 && !round) || (i >= 16 && i < 21) || i >= 23)
				expected[count++] = i;
		f.m.aborted = aborted;
		f.m.aborted_count = 2;
		assign(&f, 0, 0);
		while (at < count) {
			int rc = consumer_poll(f.k, WAIT_MS, &b, &err);

			assert_int_equal(rc, 1);
			for (size_t i = 0; i < b.count; i++)
				assert_int_equal(b.records[i].offset, expected[at++]);
		}
		/* The last marker counts as read. */
		assert_int_equal(consumer_poll(f.k, 50, &b, &err), 0);
		assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), 27);
		assert_int_equal(f.ends, 1);
		assert_int_equal(f.end_offset, 27);
		/* Who waits for the end hears of it though no record comes. */
		put_marker(&f, 9, true);
		assert_int_equal(consumer_poll(f.k, -1, &b, &err), 0);
		assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), 28);
		assert_int_equal(f.ends, 2);
		teardown(&f);
	}
}

static void a_broken_batch_is_told_and_can_be_passed_over(void **state)
{
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	f.m.parts[0].log.data[f.m.parts[0].log.len - 3] ^= 1;
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	for (int i = 0; i < 2; i++) {
		assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), E_CORRUPT);
		assert_string_equal(err.text, "t-0: the batch at offset 0 fails its CRC check");
	}
	assert_int_equal(consumer_seek(f.k, STR_LIT("t"), 0, 10), 0);
	assert_int_equal(read_some(&f, 10, 20, false), 20);
	teardown(&f);
}

enum damage { DAMAGE_CRC, DAMAGE_OFFSET_DELTA, DAMAGE_COMPRESSED, DAMAGE_RECORD, DAMAGE_COUNT };

/* Appends an unreadable batch of 10 records. Returns how many of them precede the damage. */
static int put_damaged(struct fixture *f, enum damage damage)
{
	const size_t last_offset_delta_pos = 23;
	struct out *log = &f->m.parts[0].log;
	size_t pos = log->len;

	put(f, 0, 10, damage == DAMAGE_COMPRESSED ? COMPRESSION_GZIP : COMPRESSION_NONE, -1, false);
	if (damage == DAMAGE_OFFSET_DELTA)
		log->data[pos + last_offset_delta_pos] = 0x80;
	else if (damage == DAMAGE_COMPRESSED)
		log->data[pos + BATCH_HEADER_BYTES] ^= 1;
	else
		log->data[log->len - 1] = 2; /* the last record's header count */
	return damage == DAMAGE_RECORD ? 9 : 0;
}

/* The position is what a group commits, so it must not pass the damage either. */
static void a_broken_batch_after_good_records_is_not_skipped(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	for (enum damage damage = 0; damage < DAMAGE_COUNT; damage++) {
		int64_t end;

		setup(&f, 1, damage >= DAMAGE_COMPRESSED ? "check.crcs=false" : "");
		put(&f, 0, 10, COMPRESSION_NONE, -1, false);
		end = 10 + put_damaged(&f, damage);
		put(&f, 0, 10, COMPRESSION_NONE, -1, false);
		assign(&f, 0, 0);
		assert_int_equal(read_some(&f, 0, end, false), end);
		assert_true(consumer_poll(f.k, WAIT_MS, &b, NULL) < 0);
		assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), end);
		assert_int_equal(consumer_seek(f.k, STR_LIT("t"), 0, 20), 0);
		assert_int_equal(read_some(&f, 20, 30, false), 30);
		teardown(&f);
	}
}

static void a_transaction_listed_twice_ends_at_its_abort_marker(void **state)
{
	static struct fetch_response_aborted_transaction aborted[] = {{.producer_id = 7},
								      {.producer_id = 7}};
	struct fixture f;

	(void)state;
	setup(&f, 1, "isolation.level=read_committed");
	put(&f, 0, 5, COMPRESSION_NONE, 7, true);
	put_marker(&f, 7, false);
	put(&f, 0, 5, COMPRESSION_NONE, 7, true);
	put_marker(&f, 7, true);
	f.m.aborted = aborted;
	f.m.aborted_count = 2;
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 6, 11, false), 11);
	teardown(&f);
}

static void an_offset_out_of_range_is_reset_as_configured(void **state)
{
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};
	int64_t until;

	(void)state;
	setup(&f, 1, "auto.offset.reset=earliest");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 1000);
	assert_int_equal(read_some(&f, 0, 10, false), 10);
	teardown(&f);

	setup(&f, 1, "auto.offset.reset=none");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 1000);
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_OFFSET_OUT_OF_RANGE);
	teardown(&f);

	setup(&f, 1, "");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, OFFSET_COMMITTED);
	until = clock_mono_ms() + WAIT_MS;
	while (consumer_position(f.k, STR_LIT("t"), 0) != 10 && clock_mono_ms() < until)
		assert_int_equal(consumer_poll(f.k, 10, &b, &err), 0);
	assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), 10);
	teardown(&f);
}

static void a_follower_that_is_behind_or_gone_leads_back_to_the_leader(void **state)
{
	struct fixture f;

	(void)state;
	for (int is_gone = 0; is_gone < 2; is_gone++) {
		setup(&f, 1, "client.rack=a auto.offset.reset=earliest");
		f.m.follower = 3 - f.m.parts[0].leader;
		f.m.follower_end = 50;
		put(&f, 0, 50, COMPRESSION_NONE, -1, false);
		assign(&f, 0, OFFSET_BEGINNING);
		assert_int_equal(read_some(&f, 0, 50, false), 50);
		assert_int_equal(f.m.sent_away_count, 1);
		put(&f, 0, 50, COMPRESSION_NONE, -1, false);
		if (is_gone)
			f.m.scripts[API_FETCH] = (struct mock_script){
				.wrong = MOCK_CLOSE, .count = 1000, .node = f.m.follower};
		else
			f.m.follower_end = 20;
		assert_int_equal(read_some(&f, 50, 100, false), 100);
		teardown(&f);
	}
}

static void a_follower_that_is_not_known_yet_is_looked_up(void **state)
{
	struct consumer_batch b;
	struct fixture f;
	int64_t end_ms = clock_mono_ms() + WAIT_MS;

	(void)state;
	setup(&f, 1, "client.rack=a");
	f.m.parts[0].leader = 1;
	f.m.node_count = 1;
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 10, false), 10);
	f.m.node_count = f.m.follower = 2;
	f.m.follower_end = 20;
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	while (!client_broker(f.c, 2)) {
		assert_true(clock_mono_ms() < end_ms);
		assert_true(consumer_poll(f.k, 1, &b, NULL) >= 0);
	}
	teardown(&f);
}

static void a_moved_leader_and_a_lost_connection_are_followed(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	for (int i = 0; i < 5; i++)
		put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 50, false), 50);
	f.m.parts[0].leader = 2;
	f.m.parts[0].leader_epoch = 1;
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assert_int_equal(read_some(&f, 50, 60, false), 60);
	mock_kick(&f.m, 1);
	mock_kick(&f.m, 0);
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assert_int_equal(read_some(&f, 60, 70, false), 70);
	teardown(&f);
}

/* Polls until the node holds back its response to a Fetch. */
static void hold_fetch(struct fixture *f, int32_t node_id)
{
	int64_t end_ms = clock_mono_ms() + WAIT_MS;
	struct consumer_batch b;

	f->m.scripts[API_FETCH] =
		(struct mock_script){.wrong = MOCK_HOLD, .count = 1, .node = node_id};
	while (!f->m.nodes[node_id - 1].held) {
		assert_true(clock_mono_ms() < end_ms);
		assert_int_equal(consumer_poll(f->k, 1, &b, NULL), 0);
	}
}

/* The client hears of it while its request to the former leader is under way. */
static void move_to_node_2(struct fixture *f)
{
	f->m.parts[0].leader = 2;
	f->m.parts[0].leader_epoch = 1;
	client_set_leader(f->c, STR_LIT("t"), 0, 2, 1);
}

static void a_late_response_of_the_former_leader_skips_nothing(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	for (int i = 0; i < 10; i++)
		put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 50);
	hold_fetch(&f, 1);
	move_to_node_2(&f);
	assert_int_equal(consumer_seek(f.k, STR_LIT("t"), 0, 10), 0);
	hold_fetch(&f, 2);
	mock_release(&f.m.nodes[0]);
	assert_int_equal(consumer_poll(f.k, 20, &b, NULL), 0);
	mock_release(&f.m.nodes[1]);
	assert_int_equal(read_some(&f, 10, 100, false), 100);
	teardown(&f);
}

static void a_moved_partition_leaves_the_former_session(void **state)
{
	struct position p[2] = {{.topic = STR_LIT("t")}, {.topic = STR_LIT("t"), .partition = 1}};
	struct fixture f;

	(void)state;
	setup(&f, 2, "");
	f.m.parts[1].leader = 1;
	assert_int_equal(consumer_assign(f.k, p, 2, NULL), 0);
	hold_fetch(&f, 1);
	move_to_node_2(&f);
	hold_fetch(&f, 2);
	mock_release(&f.m.nodes[0]);
	hold_fetch(&f, 1);
	assert_int_equal(f.m.sessions[1][0], -1);
	assert_int_equal(f.m.sessions[1][1], 0);
	mock_release(&f.m.nodes[0]);
	mock_release(&f.m.nodes[1]);
	teardown(&f);
}

static void subscribe(struct fixture *f)
{
	struct str topic = STR_LIT("t");
	struct err err = {0};

	if (consumer_subscribe(f->k, &topic, 1, &err) < 0)
		fail_msg("%s", err.text);
}

/* Batches say under which leader they were written. */
static void put_as_leader(struct fixture *f, int count)
{
	size_t len = f->m.parts[0].log.len;

	put(f, 0, count, COMPRESSION_NONE, -1, false);
	batch_set_leader_epoch(f->m.parts[0].log.data + len, f->m.parts[0].leader_epoch);
}

/* Another leader, whose log ends at `end_offset` and goes on from there. */
static void change_leader(struct fixture *f, int64_t end_offset)
{
	struct mock_partition *p = &f->m.parts[0];
	struct slice rest = mock_read(p, end_offset);

	if (rest.data)
		p->log.len -= rest.len;
	p->end_offset = end_offset;
	p->leader = p->leader == 1 ? 2 : 1;
	p->leader_epoch++;
}

static void records_that_a_new_leader_lacks_are_read_anew(void **state)
{
	struct fixture f;
	struct position at;

	(void)state;
	setup(&f, 1, "");
	for (int i = 0; i < 5; i++)
		put_as_leader(&f, 10);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 50, false), 50);
	assert_int_equal(f.m.asked[API_OFFSET_FOR_LEADER_EPOCH], 0);
	/* A leader that has all of it: asked, and nothing is read twice. */
	change_leader(&f, 50);
	put_as_leader(&f, 10);
	assert_int_equal(read_some(&f, 50, 60, false), 60);
	assert_int_equal(f.m.asked[API_OFFSET_FOR_LEADER_EPOCH], 1);
	/* One that has not, and got others in their place. */
	change_leader(&f, 30);
	for (int i = 0; i < 4; i++)
		put_as_leader(&f, 10);
	assert_int_equal(read_some(&f, 30, 70, false), 70);
	assert_int_equal(consumer_assignment(f.k, &at, 1), 1);
	assert_int_equal(at.leader_epoch, 2);
	/* The same while it does not answer at first. */
	f.m.scripts[API_OFFSET_FOR_LEADER_EPOCH] =
		(struct mock_script){.wrong = MOCK_CLOSE, .count = 2};
	change_leader(&f, 40);
	put_as_leader(&f, 10);
	assert_int_equal(read_some(&f, 40, 50, false), 50);
	teardown(&f);
}

static void refuse_once(struct fixture *f, int api_key)
{
	struct consumer_batch b;
	struct err err = {0};

	f->m.scripts[api_key] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_TOPIC_AUTHORIZATION_FAILED, .count = 1};
	assert_int_equal(consumer_poll(f->k, WAIT_MS, &b, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_TOPIC_AUTHORIZATION_FAILED);
}

static void a_refused_offset_lookup_is_reported_and_repeated(void **state)
{
	struct fixture f;
	struct capture w;

	(void)state;
	setup(&f, 1, "");
	for (int i = 0; i < 5; i++)
		put_as_leader(&f, 10);
	assign(&f, 0, OFFSET_BEGINNING);
	refuse_once(&f, API_LIST_OFFSETS);
	assert_int_equal(read_some(&f, 0, 50, false), 50);
	change_leader(&f, 30);
	put_as_leader(&f, 10);
	refuse_once(&f, API_OFFSET_FOR_LEADER_EPOCH);
	capture_start(&w);
	assert_int_equal(read_some(&f, 30, 40, false), 40);
	assert_non_null(strstr(capture_stop(&w), "the position was 50"));
	teardown(&f);
}

static void records_that_were_cut_off_are_told_where_no_reset_is_wanted(void **state)
{
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "auto.offset.reset=none");
	for (int i = 0; i < 5; i++)
		put_as_leader(&f, 10);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 50, false), 50);
	change_leader(&f, 30);
	put_as_leader(&f, 10);
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_OFFSET_OUT_OF_RANGE);
	assert_non_null(strstr(err.text, "the log was truncated to offset 30"));
	teardown(&f);
}

static void a_batch_that_the_broker_finds_corrupt_is_told(void **state)
{
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 10, false), 10);
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	f.m.scripts[API_FETCH] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_CORRUPT_MESSAGE, .count = 1};
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), E_KAFKA);
	assert_non_null(
		strstr(err.text, "t-0: the broker reports the batch at offset 10 as corrupt"));
	teardown(&f);
}

static void a_committed_offset_is_checked_against_the_leader_of_now(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "group.id=g auto.offset.reset=earliest");
	put_as_leader(&f, 10);
	put_as_leader(&f, 10);
	/* Committed at 20 in epoch 0; the leader of epoch 1 has only 10 of these. */
	f.m.committed[0] = 20;
	f.m.committed_epoch = 0;
	change_leader(&f, 10);
	put_as_leader(&f, 15);
	subscribe(&f);
	assert_int_equal(read_some(&f, 10, 25, false), 25);
	teardown(&f);
}

static void a_batch_outlives_its_partition(void **state)
{
	struct fixture f;
	struct consumer_batch b;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, NULL), 1);
	assert_int_equal(consumer_assign(f.k, NULL, 0, NULL), 0);
	assert_int_equal(client_refresh_wait(f.c, NULL), 0);
	assert_memory_equal(b.records[9].value.data, "9", 1);
	assert_true(str_is(b.topic, "t"));
	teardown(&f);
}

static void several_partitions_share_a_session(void **state)
{
	struct position p[4];
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};
	int64_t next[4] = {0};
	int total = 0;

	(void)state;
	setup(&f, 4, "");
	for (int i = 0; i < 400; i++)
		put(&f, i % 4, 5, COMPRESSION_NONE, -1, false);
	for (int i = 0; i < 4; i++)
		p[i] = (struct position){.topic = STR_LIT("t"), .partition = i};
	assert_int_equal(consumer_assign(f.k, p, 4, &err), 0);
	while (total < 2000) {
		assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), 1);
		for (size_t i = 0; i < b.count; i++)
			assert_int_equal(b.records[i].offset, next[b.partition]++);
		total += (int)b.count;
	}
	assert_int_equal(f.m.full_fetches, 1);
	teardown(&f);
}

/* Reads `count` records of any partition. */
static void read_count(struct fixture *f, size_t count)
{
	struct consumer_batch b;
	struct err err = {0};
	size_t got = 0;

	while (got < count) {
		int rc = consumer_poll(f->k, WAIT_MS, &b, &err);

		if (rc <= 0)
			fail_msg("%d: %s", rc, err.text);
		got += b.count;
	}
	assert_int_equal(got, count);
}

static void a_member_joins_commits_leaves_and_resumes(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "group.id=g auto.offset.reset=earliest");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	put(&f, 1, 7, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	read_count(&f, 17);
	assert_string_equal(consumer_member_id(f.k), "member-1");
	assert_int_equal(f.assigned, 2);
	assert_int_equal(f.m.asked[API_JOIN_GROUP], 2);		/* the first one gave the id */
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_int_equal(f.m.committed[0], 10);
	assert_int_equal(f.m.committed[1], 7);
	assert_int_equal(f.m.left_count, 1);
	assert_int_equal(f.revoked, 2);
	consumer_free(f.k);
	/* Another one begins where it ended. */
	assert_int_equal(consumer_new(&f.k, f.c, NULL, NULL), 0);
	put(&f, 1, 5, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	read_count(&f, 5);
	teardown(&f);
	assert_int_equal(f.m.committed[1], 12);
}

static bool has_joined(struct fixture *f, int32_t generation)
{
	struct consumer_batch b;
	struct err err = {0};
	int64_t until = clock_mono_ms() + WAIT_MS;

	while (f->m.generation < generation && clock_mono_ms() < until)
		assert_int_equal(consumer_poll(f->k, 10, &b, &err), 0);
	return f->m.generation >= generation;
}

static void a_rebalance_gives_up_joins_again_and_repeats_nothing(void **state)
{
	static const char *const strategies[] = {"range", "cooperative-sticky"};
	struct fixture f;
	char pairs[256];

	(void)state;
	for (int i = 0; i < 2; i++) {
		snprintf(pairs, sizeof(pairs),
			 "group.id=g auto.offset.reset=earliest heartbeat.interval.ms=20 "
			 "partition.assignment.strategy=%s",
			 strategies[i]);
		setup(&f, 2, pairs);
		put(&f, 0, 10, COMPRESSION_NONE, -1, false);
		subscribe(&f);
		read_count(&f, 10);
		f.m.scripts[API_HEARTBEAT] = (struct mock_script){
			.wrong = MOCK_ERROR, .code = KERR_REBALANCE_IN_PROGRESS, .count = 1};
		assert_true(has_joined(&f, 2));
		assert_int_equal(f.m.committed[0], 10);	/* before it joined again */
		put(&f, 0, 5, COMPRESSION_NONE, -1, false);
		read_count(&f, 5);
		/* Cooperative members keep what they had. */
		assert_int_equal(f.revoked, i == 0 ? 2 : 0);
		assert_int_equal(f.assigned, i == 0 ? 4 : 2);
		teardown(&f);
	}
}

static bool has_synced(void *ctx)
{
	return consumer_stats(ctx)->rebalance_count > 0;
}

static void a_leader_assigns_again_when_a_topic_of_others_grows(void **state)
{
	struct fixture f;

	(void)state;
	for (int skips = 0; skips < 2; skips++) {
		setup(&f, 1, "group.id=g heartbeat.interval.ms=20");
		f.m.other_part_count = 1;
		f.m.skips_assignment = skips;
		subscribe(&f);
		assert_int_equal(client_wait(f.c, has_synced, f.k, WAIT_MS), 0);
		f.m.other_part_count = 2;
		assert_int_equal(client_refresh_wait(f.c, NULL), 0);
		assert_true(has_joined(&f, 2));
		teardown(&f);
	}
}

static bool has_heartbeat(void *ctx)
{
	const struct mock *m = ctx;

	return m->asked[API_HEARTBEAT] > 0;
}

/* Makes the fixture's consumer the leader of a group whose other member subscribes to "u". */
static void setup_leader(struct fixture *f, int32_t other_part_count)
{
	setup(f, 1, "group.id=g heartbeat.interval.ms=20");
	f->m.other_part_count = other_part_count;
	subscribe(f);
	assert_int_equal(client_wait(f->c, has_synced, f->k, WAIT_MS), 0);
}

static void rebalance(struct fixture *f)
{
	int64_t until = clock_mono_ms() + WAIT_MS;
	uint64_t before = consumer_stats(f->k)->rebalance_count;
	struct consumer_batch b;

	f->m.scripts[API_HEARTBEAT] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_REBALANCE_IN_PROGRESS, .count = 1};
	while (consumer_stats(f->k)->rebalance_count == before && clock_mono_ms() < until)
		assert_int_equal(consumer_poll(f->k, 10, &b, NULL), 0);
	assert_int_equal(consumer_stats(f->k)->rebalance_count, before + 1);
}

static void a_leader_of_members_with_different_topics_assigns_once(void **state)
{
	struct fixture f;

	(void)state;
	setup_leader(&f, 2);
	assert_int_equal(client_wait(f.c, has_heartbeat, &f.m, WAIT_MS), 0);
	assert_int_equal(f.m.generation, 1);
	teardown(&f);
}

static void a_leader_assigns_again_when_partition_counts_swap(void **state)
{
	struct fixture f;

	(void)state;
	setup_leader(&f, 2);
	f.m.parts[1].leader = f.m.parts[0].leader;
	f.m.part_count = 2;
	f.m.other_part_count = 1;
	assert_int_equal(client_refresh_wait(f.c, NULL), 0);
	assert_true(has_joined(&f, 2));
	teardown(&f);
}

static void a_leader_refreshes_topics_of_others_before_it_assigns(void **state)
{
	struct fixture f;

	(void)state;
	setup_leader(&f, 1);
	f.m.other_part_count = 3;
	rebalance(&f);
	assert_int_equal(client_topic(f.c, STR_LIT("u"))->partition_count, 3);
	f.m.asked[API_HEARTBEAT] = 0;
	assert_int_equal(client_wait(f.c, has_heartbeat, &f.m, WAIT_MS), 0);
	assert_int_equal(f.m.generation, 2);
	teardown(&f);
}

/* Every other Metadata request names only the topics that may be created. */
static void a_leader_does_not_assign_after_a_request_that_only_creates(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1,
	      "group.id=g heartbeat.interval.ms=20 allow.auto.create.topics=true "
	      "retry.backoff.max.ms=5");
	f.m.has_topic = false;
	f.m.other_part_count = 1;
	subscribe(&f);
	assert_int_equal(client_wait(f.c, has_synced, f.k, WAIT_MS), 0);
	for (int i = 0; i < 20; i++)
		rebalance(&f);
	assert_int_equal(f.m.stale_sync_count, 0);
	teardown(&f);
}

static void a_leader_assigns_from_its_cache_when_metadata_is_late(void **state)
{
	struct fixture f;

	(void)state;
	setup_leader(&f, 2);
	f.m.scripts[API_METADATA] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1000};
	rebalance(&f);
	assert_int_equal(client_topic(f.c, STR_LIT("u"))->partition_count, 2);
	f.m.scripts[API_METADATA] = (struct mock_script){0};
	teardown(&f);
}

static void a_leader_that_leaves_forgets_the_topics_of_others(void **state)
{
	struct fixture f;

	(void)state;
	setup_leader(&f, 1);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_null(client_topic(f.c, STR_LIT("u")));
	teardown(&f);
}

static void a_leader_forgets_the_topics_of_a_member_that_left(void **state)
{
	struct fixture f;

	(void)state;
	setup_leader(&f, 1);
	assert_non_null(client_topic(f.c, STR_LIT("u")));
	f.m.other_part_count = 0;
	rebalance(&f);
	assert_null(client_topic(f.c, STR_LIT("u")));
	teardown(&f);
}

static void a_leader_with_a_pattern_asks_once_for_a_missing_topic(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "group.id=g heartbeat.interval.ms=20");
	f.m.other_part_count = 1;
	f.m.omits_other_topic = true;
	assert_int_equal(consumer_subscribe_pattern(f.k, "t", NULL), 0);
	assert_int_equal(client_wait(f.c, has_synced, f.k, WAIT_MS), 0);
	f.m.asked[API_METADATA] = 0;
	rebalance(&f);
	assert_int_equal(f.m.asked[API_METADATA], 1);
	teardown(&f);
}

/* Polls until the coordinator was told of so many partitions. */
static bool has_reported(struct fixture *f, int32_t count)
{
	struct consumer_batch b;
	struct err err = {0};
	int64_t until = clock_mono_ms() + WAIT_MS;

	while (f->m.reported_count != count && clock_mono_ms() < until)
		assert_int_equal(consumer_poll(f->k, 10, &b, &err), 0);
	return f->m.reported_count == count;
}

static void a_member_of_the_new_protocol_moves_to_what_it_is_given(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2,
	      "group.id=g auto.offset.reset=earliest group.protocol=consumer "
	      "group.remote.assignor=range");
	f.m.target_count = 2;
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	put(&f, 1, 7, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	read_count(&f, 17);
	assert_int_equal(f.m.asked[API_JOIN_GROUP], 0);
	assert_int_equal(f.assigned, 2);
	assert_true(has_reported(&f, 2));
	assert_string_equal(f.m.assignor, "range");
	/* One goes: committed before it is given up, and that is said. */
	f.m.target_count = 1;
	f.m.target_changed = true;
	assert_true(has_reported(&f, 1));
	assert_int_equal(f.m.committed[1], 7);
	assert_int_equal(f.revoked, 1);
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	put(&f, 1, 5, COMPRESSION_NONE, -1, false);
	read_count(&f, 5);
	/* And comes back. */
	f.m.target_count = 2;
	f.m.target_changed = true;
	read_count(&f, 5);
	/* Thrown out: joins again, with what it has committed. */
	assert_int_equal(consumer_commit(f.k, NULL), 0);
	f.m.scripts[API_CONSUMER_GROUP_HEARTBEAT] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_FENCED_MEMBER_EPOCH, .count = 1};
	assert_true(has_joined(&f, f.m.generation + 1));
	assert_int_equal(f.lost, 2);
	put(&f, 1, 5, COMPRESSION_NONE, -1, false);
	read_count(&f, 5);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_int_equal(f.m.left_count, 1);
	assert_int_equal(f.m.committed[0], 15);
	assert_int_equal(f.m.committed[1], 17);
	teardown(&f);
}

static void an_assignment_survives_a_lost_heartbeat_response(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 2, "group.id=g group.protocol=consumer");
	f.m.target_count = 1;
	subscribe(&f);
	assert_true(has_reported(&f, 1));
	f.m.target_count = 2;
	f.m.target_changed = true;
	f.m.scripts[API_CONSUMER_GROUP_HEARTBEAT] =
		(struct mock_script){.wrong = MOCK_CLOSE_AFTER, .count = 1};
	assert_true(has_reported(&f, 2));
	assert_int_equal(f.lost, 0);
	teardown(&f);
}

static bool has_epoch(void *ctx)
{
	return consumer_generation(ctx) > 0;
}

static bool is_outside(void *ctx)
{
	return consumer_generation(ctx) < 0;
}

static bool has_new_epoch(void *ctx)
{
	return ((struct mock *)ctx)->generation > 0;
}

/* The member id stays the same, so a late leave request would remove the new membership. */
static void a_join_does_not_overtake_the_leave_before_it(void **state)
{
	struct consumer_batch b;
	struct fixture f;

	(void)state;
	setup(&f, 1, "group.id=g group.protocol=consumer max.poll.interval.ms=100");
	/* Without partitions, only heartbeats open a connection to the coordinator. */
	f.m.reported_count = -1;
	subscribe(&f);
	assert_true(has_reported(&f, 0));
	assert_int_equal(client_wait(f.c, has_epoch, f.k, WAIT_MS), 0);
	assert_int_equal(client_wait(f.c, is_outside, f.k, WAIT_MS), 0);
	f.m.generation = 0;
	assert_int_equal(consumer_poll(f.k, 0, &b, NULL), 0);
	assert_int_equal(client_wait(f.c, has_new_epoch, &f.m, WAIT_MS), 0);
	assert_true(f.m.left_count > 0);
	teardown(&f);
}

static void close_with_slow_commit(const char *protocol)
{
	struct fixture f;
	char pairs[256];

	snprintf(pairs, sizeof(pairs),
		 "group.id=g group.protocol=%s auto.offset.reset=earliest heartbeat.interval.ms=20 "
		 "max.poll.interval.ms=100 auto.commit.interval.ms=600000",
		 protocol);
	setup(&f, 1, pairs);
	f.m.target_count = 1;
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	read_count(&f, 10);
	/* The backoffs add up to more than the poll interval. */
	f.m.scripts[API_OFFSET_COMMIT] = (struct mock_script){.wrong = MOCK_CLOSE, .count = 6};
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_int_equal(f.m.committed[0], 10);
	teardown(&f);
}

static void the_poll_interval_does_not_fail_the_last_commit(void **state)
{
	(void)state;
	close_with_slow_commit("classic");
	close_with_slow_commit("consumer");
}

static bool has_tried_commit(void *ctx)
{
	return ((struct mock *)ctx)->asked[API_OFFSET_COMMIT] > 0;
}

static bool has_offset(void *ctx)
{
	return ((struct mock *)ctx)->committed[0] >= 0;
}

static bool has_lost(void *ctx)
{
	return ((struct fixture *)ctx)->lost > 0;
}

/* Reads ten records, whose commit then fails often enough to be pending at the next heartbeat. */
static void setup_failing_commit(struct fixture *f, const char *pairs)
{
	setup(f, 1, pairs);
	f->m.target_count = 1;
	f->m.scripts[API_OFFSET_COMMIT] = (struct mock_script){.wrong = MOCK_CLOSE, .count = 1000};
	put(f, 0, 10, COMPRESSION_NONE, -1, false);
	subscribe(f);
	read_count(f, 10);
}

/* Retried under the next epoch, it would overwrite the offsets of the partition's new owner. */
static void a_commit_ends_with_its_membership(void **state)
{
	const struct mock_script eviction = {
		.wrong = MOCK_ERROR, .code = KERR_UNKNOWN_MEMBER_ID, .count = 1};
	struct fixture f;
	struct err err = {0};

	(void)state;
	setup_failing_commit(&f, "group.id=g group.protocol=consumer auto.offset.reset=earliest "
				 "enable.auto.commit=false default.api.timeout.ms=10000");
	f.m.scripts[API_CONSUMER_GROUP_HEARTBEAT] = eviction;
	assert_int_equal(consumer_commit(f.k, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_UNKNOWN_MEMBER_ID);
	teardown(&f);

	setup_failing_commit(&f, "group.id=g group.protocol=consumer auto.offset.reset=earliest "
				 "auto.commit.interval.ms=20");
	assert_int_equal(client_wait(f.c, has_tried_commit, &f.m, WAIT_MS), 0);
	f.m.scripts[API_CONSUMER_GROUP_HEARTBEAT] = eviction;
	assert_int_equal(client_wait(f.c, has_lost, &f, WAIT_MS), 0);
	assert_int_equal(client_wait(f.c, has_epoch, f.k, WAIT_MS), 0);
	f.m.scripts[API_OFFSET_COMMIT].count = 0;
	assert_int_equal(client_wait(f.c, has_offset, &f.m, WAIT_MS), 0);
	assert_int_equal(f.m.committed[0], 0);
	teardown(&f);
}

static bool holds_commit(void *ctx)
{
	return ((struct mock *)ctx)->nodes[1].held;
}

static bool has_committed(void *ctx)
{
	return consumer_has_committed(ctx, STR_LIT("t"), 0);
}

static bool has_only_first_end(void *ctx)
{
	struct fixture *f = ctx;

	return f->m.nodes[1].held && consumer_position(f->k, STR_LIT("t"), 0) >= 0;
}

/* Otherwise the next run would read the slower broker's partition from its beginning. */
static void a_new_group_that_closes_early_commits_all_ends(void **state)
{
	const struct position parts[] = {
		{.topic = STR_LIT("t"), .partition = 0, .offset = OFFSET_COMMITTED},
		{.topic = STR_LIT("t"), .partition = 1, .offset = OFFSET_COMMITTED}};
	struct fixture f;

	(void)state;
	setup(&f, 2, "group.id=g");
	f.m.generation = -1;
	f.m.parts[1].leader = 2;
	f.m.scripts[API_LIST_OFFSETS] =
		(struct mock_script){.wrong = MOCK_HOLD, .count = 1, .node = 2};
	put(&f, 1, 10, COMPRESSION_NONE, -1, false);
	assert_int_equal(consumer_assign(f.k, parts, 2, NULL), 0);
	assert_int_equal(client_wait(f.c, has_only_first_end, &f, WAIT_MS), 0);
	mock_release(&f.m.nodes[1]);
	assert_int_equal(consumer_close(f.k, NULL), 0);
	assert_int_equal(f.m.committed[1], 10);
	teardown(&f);
}

/* The group's offset is out of range, so the partition's next owner would reset again. */
static void a_commit_from_before_a_reset_does_not_count(void **state)
{
	struct consumer_batch batch;
	struct fixture f;
	int64_t until_ms = clock_mono_ms() + WAIT_MS;

	(void)state;
	setup(&f, 1, "group.id=g auto.commit.interval.ms=20");
	f.m.generation = -1;
	f.m.scripts[API_OFFSET_COMMIT] = (struct mock_script){.wrong = MOCK_HOLD, .count = 2};
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	read_count(&f, 10);
	assert_int_equal(client_wait(f.c, holds_commit, &f.m, WAIT_MS), 0);

	f.m.scripts[API_FETCH] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_OFFSET_OUT_OF_RANGE, .count = 1};
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	while (consumer_position(f.k, STR_LIT("t"), 0) != 15 && clock_mono_ms() < until_ms)
		assert_int_equal(consumer_poll(f.k, 10, &batch, NULL), 0);
	mock_release(&f.m.nodes[1]);
	assert_int_equal(client_wait(f.c, holds_commit, &f.m, WAIT_MS), 0);
	assert_false(has_committed(f.k));

	mock_release(&f.m.nodes[1]);
	assert_int_equal(client_wait(f.c, has_committed, f.k, WAIT_MS), 0);
	assert_int_equal(f.m.committed[0], 15);
	teardown(&f);
}

static void a_commit_beyond_a_truncation_does_not_count(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "group.id=g enable.auto.commit=false");
	f.m.generation = -1;
	for (int i = 0; i < 5; i++)
		put_as_leader(&f, 10);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 50, false), 50);
	assert_int_equal(consumer_commit(f.k, NULL), 0);
	assert_true(has_committed(f.k));
	change_leader(&f, 30);
	/* Other records bring the position back to the committed offset. */
	put_as_leader(&f, 20);
	assert_int_equal(read_some(&f, 30, 50, false), 50);
	assert_false(has_committed(f.k));
	teardown(&f);
}

static void fail_heartbeat(const char *protocol, int16_t api_key)
{
	struct consumer_batch batch;
	struct fixture f;
	struct err err = {0};
	char pairs[256];

	snprintf(pairs, sizeof(pairs),
		 "group.id=g group.protocol=%s auto.offset.reset=earliest heartbeat.interval.ms=20 "
		 "enable.auto.commit=false",
		 protocol);
	setup(&f, 1, pairs);
	f.m.target_count = 1;
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	read_count(&f, 10);
	f.m.scripts[api_key] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_FENCED_INSTANCE_ID, .count = 1};
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &batch, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_FENCED_INSTANCE_ID);
	assert_int_equal(f.lost, 1);
	teardown(&f);
}

/* A caller that is busy with a batch learns only from the callback that another member has it. */
static void a_fenced_member_loses_its_partitions(void **state)
{
	(void)state;
	fail_heartbeat("classic", API_HEARTBEAT);
	fail_heartbeat("consumer", API_CONSUMER_GROUP_HEARTBEAT);
}

/* A caller that is done does not poll again, and would take its offsets for committed. */
static void closing_reports_that_a_fenced_member_has_not_committed(void **state)
{
	struct fixture f;
	struct err err = {0};

	(void)state;
	setup(&f, 1,
	      "group.id=g group.protocol=classic auto.offset.reset=earliest "
	      "heartbeat.interval.ms=20 auto.commit.interval.ms=600000");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	read_count(&f, 10);
	f.m.scripts[API_HEARTBEAT] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_FENCED_INSTANCE_ID, .count = 1};
	assert_int_equal(client_wait(f.c, has_lost, &f, WAIT_MS), 0);
	assert_int_equal(consumer_close(f.k, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_FENCED_INSTANCE_ID);
	teardown(&f);
}

static bool has_fetched(void *ctx)
{
	return ((struct mock *)ctx)->asked[API_FETCH] > 0;
}

static void a_recreated_topic_is_read_from_its_beginning(void **state)
{
	static const char *const configs[] = {
		"auto.offset.reset=latest",
		"group.id=g auto.offset.reset=earliest enable.auto.commit=false",
		"group.id=g auto.offset.reset=earliest group.protocol=consumer",
	};
	struct fixture f;
	struct err err = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(configs); i++) {
		setup(&f, 1, configs[i]);
		f.m.target_count = 1;
		put(&f, 0, 5, COMPRESSION_NONE, -1, false);
		if (i == 0)
			assign(&f, 0, 0);
		else
			subscribe(&f);
		assert_int_equal(read_some(&f, 0, 5, false), 5);
		mock_topic_id.bytes[15]++;
		f.m.target_changed = true;
		f.m.committed[0] = -1;
		out_reset(&f.m.parts[0].log);
		f.m.parts[0].end_offset = 0;
		/* The old position must not become the new topic's offset. */
		if (i == 1) {
			assert_int_equal(consumer_commit(f.k, &err), E_KAFKA);
			assert_non_null(strstr(err.text, "committing t-0"));
		}
		put(&f, 0, 10, COMPRESSION_NONE, -1, false);
		/* A fetch for the deleted topic arrives before the metadata is refreshed. */
		f.m.asked[API_FETCH] = 0;
		assert_int_equal(client_wait(f.c, has_fetched, &f.m, WAIT_MS), 0);
		assert_int_equal(client_refresh_wait(f.c, NULL), 0);
		assert_int_equal(f.m.committed[0], -1);
		assert_int_equal(read_some(&f, 0, 10, false), 10);
		teardown(&f);
	}
}

static void a_stale_topic_id_does_not_repeat_records(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	assert_int_equal(read_some(&f, 0, 5, false), 5);
	/* One response comes from a broker that still has the topic's predecessor. */
	mock_topic_id.bytes[15]--;
	assert_int_equal(client_refresh_wait(f.c, NULL), 0);
	mock_topic_id.bytes[15]++;
	assert_int_equal(client_refresh_wait(f.c, NULL), 0);
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	assert_int_equal(read_some(&f, 5, 10, false), 10);
	teardown(&f);
}

static void a_stale_topic_id_does_not_revoke_a_partition(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1,
	      "group.id=g auto.offset.reset=earliest group.protocol=consumer "
	      "enable.auto.commit=false");
	f.m.target_count = 1;
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	assert_int_equal(read_some(&f, 0, 5, false), 5);
	assert_true(has_reported(&f, 1));
	mock_topic_id.bytes[15]--;
	assert_int_equal(client_refresh_wait(f.c, NULL), 0);
	assert_int_equal(consumer_position(f.k, STR_LIT("t"), 0), OFFSET_NONE);
	mock_topic_id.bytes[15]++;
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	assert_int_equal(read_some(&f, 5, 10, false), 10);
	assert_int_equal(f.revoked, 0);
	teardown(&f);
}

static bool has_five_fetches(void *ctx)
{
	return ((struct mock *)ctx)->asked[API_FETCH] >= 5;
}

static void an_offset_out_of_range_is_fetched_again_with_a_backoff(void **state)
{
	struct fixture f;
	int64_t began_ms;

	(void)state;
	setup_records(&f, 1, "retry.backoff.ms=50", 1);
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	/* The position is not reset while four records wait to be handed out. */
	assert_int_equal(read_some(&f, 0, 1, false), 1);
	f.m.scripts[API_FETCH] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_OFFSET_OUT_OF_RANGE, .count = 100};
	f.m.asked[API_FETCH] = 0;
	began_ms = clock_mono_ms();
	assert_int_equal(client_wait(f.c, has_five_fetches, &f.m, WAIT_MS), 0);
	assert_true(clock_mono_ms() - began_ms >= 100);
	assert_int_equal(read_some(&f, 1, 5, false), 5);
	teardown(&f);
}

static void an_assignment_that_changes_nothing_is_acknowledged(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "group.id=g group.protocol=consumer");
	f.m.target_count = 1;
	subscribe(&f);
	assert_true(has_reported(&f, 1));
	f.m.reported_count = -1;
	f.m.target_changed = true;
	assert_true(has_reported(&f, 1));
	teardown(&f);
}

static bool has_five_lookups(void *ctx)
{
	return ((struct mock *)ctx)->asked[API_METADATA] >= 5;
}

static void a_missing_partition_is_looked_up_with_a_backoff(void **state)
{
	struct fixture f;
	int64_t began_ms = clock_mono_ms();

	(void)state;
	setup(&f, 1, "retry.backoff.ms=50");
	assign(&f, 1, OFFSET_BEGINNING);
	assert_int_equal(client_wait(f.c, has_five_lookups, &f.m, WAIT_MS), 0);
	assert_true(clock_mono_ms() - began_ms >= 100);
	teardown(&f);
}

static void leader_epochs_are_checked_with_one_request(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, MOCK_PARTITIONS_MAX, "group.id=g");
	f.m.committed_epoch = 0;
	for (int32_t i = 0; i < MOCK_PARTITIONS_MAX; i++) {
		put(&f, i, 3, COMPRESSION_NONE, -1, false);
		batch_set_leader_epoch(f.m.parts[i].log.data, 0);
		f.m.committed[i] = 2;
		f.m.parts[i].leader_epoch = 1;
	}
	subscribe(&f);
	read_count(&f, MOCK_PARTITIONS_MAX);
	assert_int_equal(f.m.asked[API_OFFSET_FOR_LEADER_EPOCH], 1);
	teardown(&f);
}

static void a_partition_without_a_leader_is_unreachable(void **state)
{
	struct fixture f;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "");
	assert_int_equal(consumer_check_reachable(f.k, &err), E_UNREACHABLE);
	put(&f, 0, 1, COMPRESSION_NONE, -1, false);
	assign(&f, 0, 0);
	read_count(&f, 1);
	assert_int_equal(consumer_check_reachable(f.k, &err), 0);
	f.m.parts[0].leader = -1;
	assert_int_equal(client_refresh_wait(f.c, NULL), 0);
	assert_int_equal(consumer_check_reachable(f.k, &err), E_UNREACHABLE);
	assert_string_equal(err.text, "t-0 has no leader");
	teardown(&f);
}

static bool is_blocked(void *part)
{
	return ((const struct kpart *)part)->warn_at_ms > 0;
}

/* As a broker does while it waits for its object store. */
static void empty_responses_below_the_end_are_warned_of_once(void **state)
{
	struct fixture f;
	struct kpart *part;
	int64_t wake_ms = INT64_MAX;
	struct capture w;

	(void)state;
	setup(&f, 1, "");
	f.m.parts[0].end_offset = 5;
	assign(&f, 0, 0);
	part = consumer_part(f.k, STR_LIT("t"), 0);
	assert_int_equal(client_wait(f.c, is_blocked, part, WAIT_MS), 0);
	capture_start(&w);
	blocked_check(f.k, part->warn_at_ms, &wake_ms);
	blocked_check(f.k, client_now(f.c) + WAIT_MS, &wake_ms);
	assert_non_null(strstr(capture_stop(&w), "has yet to read offset 0"));
	assert_string_equal(strchr(w.text, '\n'), "\n");
	teardown(&f);
}

static bool has_retried_fetch(void *ctx)
{
	return ((struct mock *)ctx)->asked[API_FETCH] >= 2;
}

static void a_storage_error_is_reported_while_it_lasts(void **state)
{
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "");
	put(&f, 0, 1, COMPRESSION_NONE, -1, false);
	f.m.scripts[API_FETCH] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_KAFKA_STORAGE_ERROR, .count = 1000000};
	assign(&f, 0, 0);
	assert_int_equal(consumer_poll(f.k, 0, &b, NULL), 0);
	assert_int_equal(client_wait(f.c, has_retried_fetch, &f.m, WAIT_MS), 0);
	assert_int_equal(consumer_check_reachable(f.k, &err), E_UNREACHABLE);
	assert_non_null(strstr(err.text, "cannot read offset 0"));
	f.m.scripts[API_FETCH].count = 0;
	read_count(&f, 1);
	assert_int_equal(consumer_check_reachable(f.k, &err), 0);
	teardown(&f);
}

static bool has_three_coordinator_lookups(void *ctx)
{
	return ((struct mock *)ctx)->asked[API_FIND_COORDINATOR] >= 3;
}

static bool has_sent_join(void *ctx)
{
	return ((struct mock *)ctx)->asked[API_JOIN_GROUP] > 0;
}

static void a_member_without_a_coordinator_is_unreachable(void **state)
{
	struct fixture f;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "group.id=g");
	f.m.scripts[API_API_VERSIONS] =
		(struct mock_script){.wrong = MOCK_CLOSE, .count = 1000000, .node = 2};
	f.m.scripts[API_JOIN_GROUP] = (struct mock_script){.wrong = MOCK_SILENT, .count = 1};
	subscribe(&f);
	assert_int_equal(client_wait(f.c, has_three_coordinator_lookups, &f.m, WAIT_MS), 0);
	assert_int_equal(consumer_check_reachable(f.k, &err), E_UNREACHABLE);
	assert_non_null(strstr(err.text, "coordinator of g"));
	/* A coordinator that delays the rebalance is reachable. */
	f.m.scripts[API_API_VERSIONS].count = 0;
	assert_int_equal(client_wait(f.c, has_sent_join, &f.m, WAIT_MS), 0);
	assert_int_equal(consumer_check_reachable(f.k, &err), 0);
	teardown(&f);
}

static void a_refused_member_of_the_new_protocol_is_told(void **state)
{
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "group.id=g group.protocol=consumer");
	f.m.scripts[API_CONSUMER_GROUP_HEARTBEAT] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_GROUP_MAX_SIZE_REACHED, .count = 1};
	subscribe(&f);
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_GROUP_MAX_SIZE_REACHED);
	teardown(&f);

	setup(&f, 1, "group.id=g group.protocol=consumer");
	f.m.versions_max[API_CONSUMER_GROUP_HEARTBEAT] = -1;
	subscribe(&f);
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), E_UNSUPPORTED);
	assert_non_null(strstr(err.text, "Kafka 4.0 and newer do); use group.protocol=classic"));
	teardown(&f);

	/* Known, but not turned on. */
	setup(&f, 1, "group.id=g group.protocol=consumer");
	f.m.scripts[API_CONSUMER_GROUP_HEARTBEAT] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_UNSUPPORTED_VERSION, .count = 1};
	subscribe(&f);
	assert_true(consumer_poll(f.k, WAIT_MS, &b, &err) < 0);
	assert_non_null(strstr(err.text, "Kafka 4.0 and newer do); use group.protocol=classic"));
	teardown(&f);
}

static void a_member_that_was_thrown_out_comes_back(void **state)
{
	struct fixture f;

	(void)state;
	setup(&f, 1, "group.id=g auto.offset.reset=earliest heartbeat.interval.ms=20");
	put(&f, 0, 10, COMPRESSION_NONE, -1, false);
	subscribe(&f);
	read_count(&f, 10);
	assert_int_equal(consumer_commit(f.k, NULL), 0);
	f.m.scripts[API_HEARTBEAT] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_UNKNOWN_MEMBER_ID, .count = 1};
	f.m.scripts[API_JOIN_GROUP] = f.m.scripts[API_HEARTBEAT];
	assert_true(has_joined(&f, 2));
	assert_int_equal(f.lost, 1);
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	read_count(&f, 5);
	/* And when the connection to the coordinator breaks, nothing is lost. */
	mock_kick(&f.m, 1);
	put(&f, 0, 5, COMPRESSION_NONE, -1, false);
	read_count(&f, 5);
	assert_int_equal(f.lost, 1);
	teardown(&f);
}

static void a_group_that_refuses_the_member_is_told(void **state)
{
	struct fixture f;
	struct consumer_batch b;
	struct err err = {0};

	(void)state;
	setup(&f, 1, "group.id=g");
	f.m.scripts[API_JOIN_GROUP] = (struct mock_script){
		.wrong = MOCK_ERROR, .code = KERR_GROUP_AUTHORIZATION_FAILED, .count = 1};
	subscribe(&f);
	assert_int_equal(consumer_poll(f.k, WAIT_MS, &b, &err), E_KAFKA);
	assert_int_equal(err.kafka_error, KERR_GROUP_AUTHORIZATION_FAILED);
	teardown(&f);
}

static void bad_patterns_and_missing_groups_are_refused(void **state)
{
	struct fixture f;
	struct str topic = STR_LIT("t");
	struct err err = {0};

	(void)state;
	setup(&f, 1, "");
	assert_int_equal(consumer_subscribe(f.k, &topic, 1, &err), E_INVALID);
	assert_int_equal(consumer_subscribe_pattern(f.k, "a(b", &err), E_INVALID);
	assert_non_null(strstr(err.text, "at character"));
	teardown(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(records_come_once_and_in_order_from_all_codecs),
		cmocka_unit_test(a_seek_into_a_batch_begins_at_that_record),
		cmocka_unit_test(a_rewind_never_moves_forward),
		cmocka_unit_test(a_pause_in_the_middle_of_a_batch_loses_nothing),
		cmocka_unit_test(aborted_transactions_are_left_out_for_those_who_want_it),
		cmocka_unit_test(a_broken_batch_is_told_and_can_be_passed_over),
		cmocka_unit_test(a_broken_batch_after_good_records_is_not_skipped),
		cmocka_unit_test(a_transaction_listed_twice_ends_at_its_abort_marker),
		cmocka_unit_test(an_offset_out_of_range_is_reset_as_configured),
		cmocka_unit_test(a_follower_that_is_behind_or_gone_leads_back_to_the_leader),
		cmocka_unit_test(a_follower_that_is_not_known_yet_is_looked_up),
		cmocka_unit_test(a_moved_leader_and_a_lost_connection_are_followed),
		cmocka_unit_test(a_late_response_of_the_former_leader_skips_nothing),
		cmocka_unit_test(a_moved_partition_leaves_the_former_session),
		cmocka_unit_test(records_that_a_new_leader_lacks_are_read_anew),
		cmocka_unit_test(a_refused_offset_lookup_is_reported_and_repeated),
		cmocka_unit_test(records_that_were_cut_off_are_told_where_no_reset_is_wanted),
		cmocka_unit_test(a_batch_that_the_broker_finds_corrupt_is_told),
		cmocka_unit_test(a_committed_offset_is_checked_against_the_leader_of_now),
		cmocka_unit_test(a_batch_outlives_its_partition),
		cmocka_unit_test(several_partitions_share_a_session),
		cmocka_unit_test(a_member_joins_commits_leaves_and_resumes),
		cmocka_unit_test(a_rebalance_gives_up_joins_again_and_repeats_nothing),
		cmocka_unit_test(a_leader_assigns_again_when_a_topic_of_others_grows),
		cmocka_unit_test(a_leader_of_members_with_different_topics_assigns_once),
		cmocka_unit_test(a_leader_assigns_again_when_partition_counts_swap),
		cmocka_unit_test(a_leader_refreshes_topics_of_others_before_it_assigns),
		cmocka_unit_test(a_leader_does_not_assign_after_a_request_that_only_creates),
		cmocka_unit_test(a_leader_assigns_from_its_cache_when_metadata_is_late),
		cmocka_unit_test(a_leader_that_leaves_forgets_the_topics_of_others),
		cmocka_unit_test(a_leader_forgets_the_topics_of_a_member_that_left),
		cmocka_unit_test(a_leader_with_a_pattern_asks_once_for_a_missing_topic),
		cmocka_unit_test(a_member_of_the_new_protocol_moves_to_what_it_is_given),
		cmocka_unit_test(an_assignment_survives_a_lost_heartbeat_response),
		cmocka_unit_test(a_join_does_not_overtake_the_leave_before_it),
		cmocka_unit_test(the_poll_interval_does_not_fail_the_last_commit),
		cmocka_unit_test(a_commit_ends_with_its_membership),
		cmocka_unit_test(a_commit_from_before_a_reset_does_not_count),
		cmocka_unit_test(a_commit_beyond_a_truncation_does_not_count),
		cmocka_unit_test(a_fenced_member_loses_its_partitions),
		cmocka_unit_test(closing_reports_that_a_fenced_member_has_not_committed),
		cmocka_unit_test(a_new_group_that_closes_early_commits_all_ends),
		cmocka_unit_test(a_recreated_topic_is_read_from_its_beginning),
		cmocka_unit_test(a_stale_topic_id_does_not_repeat_records),
		cmocka_unit_test(a_stale_topic_id_does_not_revoke_a_partition),
		cmocka_unit_test(an_offset_out_of_range_is_fetched_again_with_a_backoff),
		cmocka_unit_test(an_assignment_that_changes_nothing_is_acknowledged),
		cmocka_unit_test(a_missing_partition_is_looked_up_with_a_backoff),
		cmocka_unit_test(leader_epochs_are_checked_with_one_request),
		cmocka_unit_test(a_partition_without_a_leader_is_unreachable),
		cmocka_unit_test(a_storage_error_is_reported_while_it_lasts),
		cmocka_unit_test(empty_responses_below_the_end_are_warned_of_once),
		cmocka_unit_test(a_member_without_a_coordinator_is_unreachable),
		cmocka_unit_test(a_refused_member_of_the_new_protocol_is_told),
		cmocka_unit_test(a_member_that_was_thrown_out_comes_back),
		cmocka_unit_test(a_group_that_refuses_the_member_is_told),
		cmocka_unit_test(bad_patterns_and_missing_groups_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
