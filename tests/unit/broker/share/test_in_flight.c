/* If these fail, a share group loses records, redelivers finished ones, or lets two members acquire
 * the same one. Random events are applied to both the spans and a plain list of records; the
 * written updates are merged as the share coordinator does. */
#include "share/in_flight.h"

#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#undef assert
#include "base/check.h"

#define RECORDS 60
#define MEMBERS 3
#define DELIVERIES_MAX 5
#define LOCK_MS 100

struct plain {
	enum share_record_state state;
	int deliveries;
	uint64_t owner;
	int64_t lock_until_ms;
	bool is_changing, is_written;
	enum share_record_state next;
};

struct world {
	struct rng rng;
	struct arena arena;
	struct in_flight flight;
	struct share_state kept; /* the share coordinator's state */
	struct share_state written;
	bool is_writing;
	struct plain records[RECORDS];
	int64_t now_ms;
};

static bool is_done(enum share_record_state state)
{
	return state == SHARE_ACKNOWLEDGED || state == SHARE_ARCHIVED;
}

static void check_spans(const struct in_flight *f)
{
	int64_t next = f->start_offset;

	for (size_t i = 0; i < f->count; i++) {
		const struct share_span *s = &f->spans[i];

		assert_true(s->first == next);
		assert_true(s->last >= s->first);
		assert_true(s->change == SHARE_CHANGE_NONE || s->state == SHARE_ACQUIRED ||
			    s->state == SHARE_ARCHIVING);
		next = s->last + 1;
	}
	assert_true(next == f->end_offset);
}

/* The spans and the list must agree on each record. */
static void compare(const struct world *w)
{
	check_spans(&w->flight);
	for (int64_t i = 0; i < w->flight.start_offset; i++)
		assert_true(is_done(w->records[i].state));
	for (size_t s = 0; s < w->flight.count; s++)
		for (int64_t i = w->flight.spans[s].first; i <= w->flight.spans[s].last; i++) {
			assert_int_equal(w->flight.spans[s].state, w->records[i].state);
			assert_int_equal(w->flight.spans[s].delivery_count,
					 w->records[i].deliveries);
		}
	for (int64_t i = w->flight.end_offset; i < RECORDS; i++)
		assert_int_equal(w->records[i].deliveries, 0);
}

static void take(struct world *w)
{
	struct share_taker t = {
		.owner = 1 + rng_below(&w->rng, MEMBERS),
		.lock_until_ms = w->now_ms + LOCK_MS,
		.records_left = 1 + (int64_t)rng_below(&w->rng, 8),
		.end_offset_max = MIN(w->flight.start_offset + 40, RECORDS),
		.range_length = 4,
		.arena = &w->arena,
	};
	int64_t next = in_flight_next(&w->flight), last = next + (int64_t)rng_below(&w->rng, 10);
	int64_t most = t.records_left;

	if (next >= t.end_offset_max)
		return;
	in_flight_take(&w->flight, next, MIN(last, RECORDS - 1), &t);
	assert_true(t.record_count > 0 && t.record_count <= most);
	for (size_t r = 0; r < t.count; r++)
		for (int64_t i = t.ranges[r].first_offset; i <= t.ranges[r].last_offset; i++) {
			struct plain *p = &w->records[i];

			assert_int_equal(p->state, SHARE_AVAILABLE);
			assert_int_equal(++p->deliveries, t.ranges[r].delivery_count);
			assert_true(p->deliveries <= DELIVERIES_MAX);
			p->state = SHARE_ACQUIRED;
			p->owner = t.owner;
			p->lock_until_ms = t.lock_until_ms;
		}
}

static void change(const struct world *w, struct plain *p, enum share_record_state next)
{
	if (next == SHARE_AVAILABLE && p->deliveries >= DELIVERIES_MAX)
		next = SHARE_ARCHIVING;
	if (next == SHARE_ARCHIVING && !w->flight.has_dead_letters)
		next = SHARE_ARCHIVED;
	p->is_changing = true;
	p->next = next;
}

/* One batch with an acknowledge type for each record, as clients send them. */
static void acknowledge(struct world *w)
{
	static const enum share_record_state next[] = {SHARE_ARCHIVED, SHARE_ACKNOWLEDGED,
						       SHARE_AVAILABLE, SHARE_ARCHIVING};
	int64_t first = (int64_t)rng_below(&w->rng, RECORDS);
	int64_t length = 1 + (int64_t)rng_below(&w->rng, 6);
	uint64_t owner = 1 + rng_below(&w->rng, MEMBERS);
	int8_t types[8];
	struct share_acknowledge_request_acknowledgement_batch batch = {
		.first_offset = first,
		.last_offset = first + length - 1,
		.acknowledge_types = types,
		.acknowledge_types_count = (int32_t)length,
	};
	bool is_allowed = batch.last_offset < w->flight.end_offset;
	enum kafka_error error;

	for (int64_t i = 0; i < length; i++)
		types[i] = (int8_t)rng_below(&w->rng, 4);
	for (int64_t i = MAX(first, w->flight.start_offset); i <= batch.last_offset && is_allowed;
	     i++)
		is_allowed = w->records[i].state == SHARE_ACQUIRED &&
			     w->records[i].owner == owner && !w->records[i].is_changing;
	error = in_flight_acknowledge(&w->flight, owner, &batch, 1, 0);
	assert_int_equal(error == KERR_NONE, is_allowed);
	for (int64_t i = MAX(first, w->flight.start_offset); i <= batch.last_offset && is_allowed;
	     i++)
		change(w, &w->records[i], next[types[i - first]]);
}

static void give_back(struct world *w)
{
	uint64_t owner = 1 + rng_below(&w->rng, MEMBERS);
	bool by_time = rng_below(&w->rng, 2);

	if (by_time)
		in_flight_expire(&w->flight, w->now_ms);
	else
		in_flight_release(&w->flight, owner);
	for (int i = 0; i < RECORDS; i++) {
		struct plain *p = &w->records[i];

		if (p->state == SHARE_ACQUIRED && !p->is_changing &&
		    (by_time ? p->lock_until_ms <= w->now_ms : p->owner == owner))
			change(w, p, SHARE_AVAILABLE);
	}
}

/* Some of the archiving records reach the dead letter queue. */
static void bury(struct world *w)
{
	struct share_span *dead;
	size_t count = in_flight_dead(&w->flight, &w->arena, &dead), seen = 0;

	for (size_t d = 0; d < count; d++) {
		for (int64_t i = dead[d].first; i <= dead[d].last; i++) {
			assert_int_equal(w->records[i].state, SHARE_ARCHIVING);
			assert_false(w->records[i].is_changing);
			seen++;
		}
	}
	for (int i = 0; i < RECORDS; i++)
		seen -= w->records[i].state == SHARE_ARCHIVING && !w->records[i].is_changing;
	assert_int_equal(seen, 0);
	if (count == 0)
		return;
	in_flight_bury(&w->flight, dead[0].first, dead[0].last);
	for (int64_t i = dead[0].first; i <= dead[0].last; i++)
		change(w, &w->records[i], SHARE_ARCHIVED);
}

static void write_begin(struct world *w)
{
	if (w->is_writing)
		return;
	w->is_writing = in_flight_write_begin(&w->flight, &w->arena, &w->written);
	for (int i = 0; i < RECORDS; i++)
		w->records[i].is_written = w->records[i].is_changing;
}

static void write_end(struct world *w)
{
	bool is_written = rng_below(&w->rng, 4) > 0;

	if (!w->is_writing)
		return;
	w->is_writing = false;
	if (is_written) {
		w->kept.start_offset = MAX(w->kept.start_offset, w->written.start_offset);
		share_state_merge(&w->kept, w->written.state_batches,
				  (size_t)w->written.state_batches_count);
	}
	in_flight_write_end(&w->flight, is_written);
	for (int i = 0; i < RECORDS; i++) {
		struct plain *p = &w->records[i];

		if (!p->is_written)
			continue;
		p->is_changing = p->is_written = false;
		if (is_written || p->state == SHARE_ARCHIVING)
			p->state = p->next;
	}
}

/* A new leader starts from the persisted state: finished records stay finished, and the rest are
 * available or still on their way to the dead letter queue. */
static void lead_anew(struct world *w)
{
	bool has_dead_letters = w->flight.has_dead_letters;

	in_flight_fini(&w->flight);
	in_flight_init(&w->flight, &w->kept);
	w->flight.delivery_count_max = DELIVERIES_MAX;
	w->flight.has_dead_letters = has_dead_letters;
	w->is_writing = false;
	for (int64_t i = 0; i < RECORDS; i++) {
		struct plain *p = &w->records[i];
		bool was_done = is_done(p->state);

		*p = (struct plain){.state = SHARE_AVAILABLE};
		for (int32_t b = 0; b < w->kept.state_batches_count; b++) {
			const struct share_batch *batch = &w->kept.state_batches[b];

			if (i < batch->first_offset || i > batch->last_offset)
				continue;
			p->state = (enum share_record_state)batch->delivery_state;
			p->deliveries = batch->delivery_count;
		}
		if (i < w->kept.start_offset)
			p->state = SHARE_ACKNOWLEDGED;
		assert_int_equal(is_done(p->state) || (p->state == SHARE_ARCHIVING && was_done),
				 was_done);
	}
}

static void play(uint64_t seed)
{
	struct world w = {.kept = {.start_offset = 0}};

	rng_init(&w.rng, seed);
	arena_init(&w.arena);
	in_flight_init(&w.flight, &w.kept);
	w.flight.delivery_count_max = DELIVERIES_MAX;
	w.flight.has_dead_letters = seed % 2 == 0;
	for (int step = 0; step < 400; step++) {
		switch (rng_below(&w.rng, 13)) {
		case 0:
		case 1:
		case 2: take(&w); break;
		case 3:
		case 4:
		case 5:
		case 6: acknowledge(&w); break;
		case 7: give_back(&w); break;
		case 8:
		case 9: write_begin(&w); break;
		case 10: write_end(&w); break;
		case 11: bury(&w); break;
		default:
			w.now_ms += (int64_t)rng_below(&w.rng, LOCK_MS);
			if (rng_below(&w.rng, 8) == 0)
				lead_anew(&w);
		}
		compare(&w);
	}
	in_flight_fini(&w.flight);
	free(w.kept.state_batches);
	arena_fini(&w.arena);
}

static void records_have_one_fate(void **state UNUSED)
{
	for (uint64_t seed = 1; seed <= 300; seed++)
		play(seed);
}

/* ---- Single cases ---------------------------------------------------------------------------- */

static int64_t take_all(struct in_flight *f, struct arena *arena)
{
	struct share_taker t = {.owner = 1,
				.records_left = INT64_MAX,
				.end_offset_max = 1000,
				.range_length = 100,
				.arena = arena};
	int64_t next = in_flight_next(f);

	in_flight_take(f, next, 9, &t);
	return t.record_count;
}

/* Acquires from a log of 16 batches of 2 records, releases them, and returns how many they were. */
static int64_t deliver_and_release(struct in_flight *f, struct arena *arena)
{
	struct share_taker t = {.owner = 1,
				.records_left = INT64_MAX,
				.end_offset_max = 1000,
				.range_length = 100,
				.arena = arena};
	struct share_state written;

	for (int64_t next = in_flight_next(f); next < 32 && !t.is_over; next = (next | 1) + 1)
		in_flight_take(f, next, next | 1, &t);
	check_spans(f);
	in_flight_release(f, 1);
	assert_true(in_flight_write_begin(f, arena, &written));
	in_flight_write_end(f, true);
	return t.record_count;
}

/* The size of a redelivery follows from the first delivery's, not from what is left of it. */
static void records_that_fail_are_isolated(void **state UNUSED)
{
	static const struct {
		int64_t records;
		int times;
	} expected[] = {{32, 3}, {16, 1}, {8, 1}, {1, 8}, {8, 1}, {1, 8},
			{16, 1}, {8, 1},  {1, 8}, {8, 1}, {1, 8}};
	const struct share_state begin = {0};
	struct in_flight f;
	struct arena arena;

	arena_init(&arena);
	in_flight_init(&f, &begin);
	f.delivery_count_max = 6;
	for (size_t i = 0; i < ARRAY_LEN(expected); i++)
		for (int k = 0; k < expected[i].times; k++)
			assert_int_equal(deliver_and_release(&f, &arena), expected[i].records);
	assert_int_equal(f.start_offset, 32);
	in_flight_fini(&f);
	arena_fini(&arena);
}

/* After a leader change, the stored batches are the batches. */
static void throttled_delivery_ends_with_its_batch(void **state UNUSED)
{
	struct share_batch batches[] = {{0, 7, SHARE_AVAILABLE, 3}, {8, 31, SHARE_AVAILABLE, 3}};
	const struct share_state begin = {.state_batches = batches, .state_batches_count = 2};
	struct in_flight f;
	struct arena arena;

	arena_init(&arena);
	in_flight_init(&f, &begin);
	f.delivery_count_max = DELIVERIES_MAX;
	in_flight_begin_at(&f, 5);
	assert_int_equal(deliver_and_release(&f, &arena), 3);
	in_flight_begin_at(&f, 8);
	assert_int_equal(deliver_and_release(&f, &arena), 12);
	in_flight_fini(&f);
	arena_fini(&arena);
}

static void what_is_no_record_is_passed_over(void **state UNUSED)
{
	const struct share_state begin = {.start_offset = 3};
	struct in_flight f;
	struct arena arena;

	arena_init(&arena);
	in_flight_init(&f, &begin);
	f.delivery_count_max = DELIVERIES_MAX;
	in_flight_skip(&f, 3, 5);
	assert_int_equal(f.start_offset, 6);
	assert_int_equal(take_all(&f, &arena), 4);
	in_flight_skip(&f, 10, 12); /* aborted records after the acquired ones */
	assert_int_equal(in_flight_next(&f), 13);
	assert_int_equal(f.start_offset, 6);
	in_flight_begin_at(&f, 11); /* the log start offset has advanced */
	assert_int_equal(f.start_offset, 13);
	assert_int_equal(f.count, 0);
	in_flight_fini(&f);
	arena_fini(&arena);
}

static void an_invalid_acknowledgement_changes_nothing(void **state UNUSED)
{
	int8_t accept = 1, renew = 4, unknown = 5;
	struct share_acknowledge_request_acknowledgement_batch batches[] = {{0, 1, &accept, 1},
									    {1, 2, &accept, 1}};
	struct arena arena;
	struct share_taker taker = {.owner = 1,
				    .lock_until_ms = LOCK_MS,
				    .records_left = 3,
				    .end_offset_max = 3,
				    .range_length = 3,
				    .arena = &arena};
	struct in_flight f;

	arena_init(&arena);
	in_flight_init(&f, &(struct share_state){0});
	in_flight_take(&f, 0, 2, &taker);
	assert_int_equal(in_flight_acknowledge(&f, 1, batches, 2, 0), KERR_INVALID_REQUEST);
	batches[1].first_offset = 2;
	batches[1].acknowledge_types = &renew;
	assert_int_equal(in_flight_acknowledge(&f, 1, batches, 2, 0), KERR_INVALID_REQUEST);
	batches[1].acknowledge_types = &unknown;
	assert_int_equal(in_flight_acknowledge(&f, 1, batches, 2, LOCK_MS), KERR_INVALID_REQUEST);
	batches[1].acknowledge_types = &accept;
	assert_int_equal(in_flight_acknowledge(&f, 1, batches, 2, 0), KERR_NONE);
	in_flight_fini(&f);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(records_have_one_fate),
		cmocka_unit_test(records_that_fail_are_isolated),
		cmocka_unit_test(throttled_delivery_ends_with_its_batch),
		cmocka_unit_test(what_is_no_record_is_passed_over),
		cmocka_unit_test(an_invalid_acknowledgement_changes_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
