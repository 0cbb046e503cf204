#include "share/in_flight.h"

#include "base/fault.h"
#include "base/mem.h"

#include <stdlib.h>

/* Records are not throttled before they have been delivered this often. */
#define THROTTLE_DELIVERIES_MIN 2
/* Keeps the shift of an int64_t defined. */
#define THROTTLE_SHIFT_MAX 62

/* ---- Spans ----------------------------------------------------------------------------------- */

/* The index of the span that contains `offset`, or `count` if it is beyond all spans. */
static size_t span_at(const struct in_flight *f, int64_t offset)
{
	size_t low = 0, high = f->count;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (f->spans[middle].last < offset)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static void span_insert(struct in_flight *f, size_t at, struct share_span span)
{
	f->spans = grow_array(f->spans, f->count, &f->cap, sizeof(*f->spans));
	memmove(&f->spans[at + 1], &f->spans[at], (f->count - at) * sizeof(*f->spans));
	f->spans[at] = span;
	f->count++;
}

/* Returns the index of the span that starts at `offset`, splitting a span if necessary. */
static size_t span_from(struct in_flight *f, int64_t offset)
{
	size_t i = span_at(f, offset);
	struct share_span rest;

	if (i == f->count || f->spans[i].first >= offset)
		return i;
	rest = f->spans[i];
	rest.first = offset;
	f->spans[i].last = offset - 1;
	span_insert(f, i + 1, rest);
	return i + 1;
}

static void span_append(struct in_flight *f, int64_t last, enum share_record_state state,
			int16_t delivery_count)
{
	if (last < f->end_offset)
		return;
	span_insert(f, f->count,
		    (struct share_span){.first = f->end_offset,
					.last = last,
					.state = state,
					.delivery_count = delivery_count,
					.batch_first = delivery_count > 0 ? f->end_offset : 0,
					.batch_last = delivery_count > 0 ? last : 0});
	f->end_offset = last + 1;
}

static bool is_done(enum share_record_state state)
{
	return state == SHARE_ACKNOWLEDGED || state == SHARE_ARCHIVED;
}

static bool have_same_fate(const struct share_span *a, const struct share_span *b)
{
	if (a->state != b->state || a->change != b->change)
		return false;
	if (a->change != SHARE_CHANGE_NONE && a->next != b->next)
		return false;
	if (!is_done(a->state) && a->batch_first != b->batch_first)
		return false;
	return a->delivery_count == b->delivery_count && a->owner == b->owner &&
	       a->lock_until_ms == b->lock_until_ms && a->is_rejected == b->is_rejected;
}

/* Advances the start offset past completed spans, and merges equal neighbours. */
static void settle(struct in_flight *f)
{
	size_t from = 0, to = 0;

	while (from < f->count && f->spans[from].change == SHARE_CHANGE_NONE &&
	       is_done(f->spans[from].state))
		f->start_offset = f->spans[from++].last + 1;
	for (; from < f->count; from++) {
		if (to > 0 && have_same_fate(&f->spans[to - 1], &f->spans[from]))
			f->spans[to - 1].last = f->spans[from].last;
		else
			f->spans[to++] = f->spans[from];
	}
	f->count = to;
}

void in_flight_init(struct in_flight *f, const struct share_state *state)
{
	*f = (struct in_flight){
		.start_offset = state->start_offset,
		.end_offset = state->start_offset,
		.delivery_count_max = INT16_MAX,
	};
	for (int32_t i = 0; i < state->state_batches_count; i++) {
		const struct share_batch *b = &state->state_batches[i];

		/* Records in no batch may have been delivered, but were never acknowledged. */
		span_append(f, b->first_offset - 1, SHARE_AVAILABLE, 0);
		span_append(f, b->last_offset, (enum share_record_state)b->delivery_state,
			    b->delivery_count);
	}
	settle(f);
}

void in_flight_fini(struct in_flight *f)
{
	free(f->spans);
	f->spans = NULL;
	f->count = f->cap = 0;
}

int64_t in_flight_next(const struct in_flight *f)
{
	for (size_t i = 0; i < f->count; i++)
		if (f->spans[i].state == SHARE_AVAILABLE)
			return f->spans[i].first;
	return f->end_offset;
}

void in_flight_begin_at(struct in_flight *f, int64_t log_start_offset)
{
	size_t gone;

	if (log_start_offset <= f->start_offset)
		return;
	gone = span_from(f, log_start_offset);
	f->count -= gone;
	if (f->count > 0)
		memmove(f->spans, &f->spans[gone], f->count * sizeof(*f->spans));
	f->start_offset = log_start_offset;
	f->end_offset = MAX(f->end_offset, log_start_offset);
	settle(f);
}

/* ---- Acquiring ------------------------------------------------------------------------------- */

void in_flight_skip(struct in_flight *f, int64_t first, int64_t last)
{
	if (first > last)
		return;
	span_append(f, last, SHARE_AVAILABLE, 0);
	span_from(f, last + 1);
	for (size_t i = span_from(f, first); i < f->count && f->spans[i].first <= last; i++)
		if (f->spans[i].state == SHARE_AVAILABLE)
			f->spans[i].state = SHARE_ARCHIVED;
	settle(f);
}

/* One record that no member can process makes its whole batch fail. So from half of the delivery
 * limit on, each delivery has half as many records of the batch as the one before, and the last
 * delivery has a single record. */
static int throttle_level(const struct in_flight *f, const struct share_span *s)
{
	int threshold = MAX(THROTTLE_DELIVERIES_MIN, (f->delivery_count_max + 1) / 2);

	return MAX(s->delivery_count - threshold + 1, 0);
}

static bool is_last_delivery(const struct in_flight *f, const struct share_span *s)
{
	return throttle_level(f, s) > 0 && s->delivery_count + 1 >= f->delivery_count_max;
}

/* Whether the taker may add records of an available span; limits it if they are throttled. */
static bool taker_admit(struct share_taker *t, const struct in_flight *f,
			const struct share_span *s)
{
	int level = throttle_level(f, s);
	int64_t length = (s->batch_last - s->batch_first + 1) >> MIN(level, THROTTLE_SHIFT_MAX);

	if (t->is_throttled)
		return s->first <= t->throttled_last && !is_last_delivery(f, s);
	if (level == 0)
		return true;
	if (t->count > 0)
		return false;
	t->is_throttled = true;
	t->throttled_last = s->batch_last;
	t->records_left = MIN(t->records_left, is_last_delivery(f, s) ? 1 : MAX(length, 1));
	return true;
}

static void taker_add(struct share_taker *t, const struct share_span *s)
{
	struct share_fetch_response_acquired_records *old = t->ranges;

	assert((t->count > 0) == (old != NULL));
	if (old && old[t->count - 1].last_offset + 1 == s->first &&
	    old[t->count - 1].delivery_count == s->delivery_count &&
	    old[t->count - 1].last_offset - old[t->count - 1].first_offset + 1 < t->range_length) {
		old[t->count - 1].last_offset = s->last;
		return;
	}
	if (!old || t->count == t->cap) {
		t->cap = MAX(2 * t->cap, 8);
		t->ranges = arena_array(t->arena, t->cap, sizeof(*t->ranges));
		if (old)
			memcpy(t->ranges, old, t->count * sizeof(*old));
	}
	t->ranges[t->count++] = (struct share_fetch_response_acquired_records){s->first, s->last,
									       s->delivery_count};
}

/* Makes the taker's last range, which ends with span `i`, one span and one batch. Returns the index
 * of that span. */
static size_t span_begin_batch(struct in_flight *f, size_t i, const struct share_taker *t)
{
	const struct share_fetch_response_acquired_records *range = &t->ranges[t->count - 1];

	if (range->first_offset < f->spans[i].first) {
		assert(i > 0 && f->spans[i - 1].first == range->first_offset);
		f->count--;
		memmove(&f->spans[i], &f->spans[i + 1], (f->count - i) * sizeof(*f->spans));
		i--;
	}
	f->spans[i].batch_first = range->first_offset;
	f->spans[i].batch_last = f->spans[i].last = range->last_offset;
	return i;
}

void in_flight_take(struct in_flight *f, int64_t first, int64_t last, struct share_taker *t)
{
	bool is_whole = t->takes_whole_batches && first < t->end_offset_max;

	span_append(f, is_whole ? last : MIN(last, t->end_offset_max - 1), SHARE_AVAILABLE, 0);
	for (size_t i = span_from(f, first); i < f->count && !t->is_over; i++) {
		struct share_span *s = &f->spans[i];
		int64_t length;

		if (s->first > last)
			break;
		if (s->state != SHARE_AVAILABLE &&
		    !(FAULT(share_lock_unseen) && s->change == SHARE_CHANGE_NONE))
			continue;
		t->is_over = !taker_admit(t, f, s);
		if (t->is_over)
			break;
		length = MIN(MIN(s->last, last) - s->first + 1, t->records_left);
		span_from(f, s->first + length);
		s = &f->spans[i]; /* the array may have moved */
		s->state = SHARE_ACQUIRED;
		s->delivery_count++;
		s->owner = t->owner;
		s->lock_until_ms = t->lock_until_ms;
		taker_add(t, s);
		if (s->delivery_count == 1)
			i = span_begin_batch(f, i, t);
		t->records_left -= length;
		t->record_count += length;
		t->is_over = t->is_over || t->records_left == 0;
	}
	t->is_over = t->is_over || last + 1 >= MAX(f->end_offset, t->end_offset_max);
}

/* ---- Acknowledging --------------------------------------------------------------------------- */

/* The wire values of AcknowledgeTypes. */
enum acknowledge_type { ACK_GAP, ACK_ACCEPT, ACK_RELEASE, ACK_REJECT, ACK_RENEW };

static void span_change(const struct in_flight *f, struct share_span *s,
			enum share_record_state next)
{
	s->is_rejected = next == SHARE_ARCHIVING;
	if (next == SHARE_AVAILABLE && s->delivery_count >= f->delivery_count_max)
		next = SHARE_ARCHIVING;
	if (next == SHARE_ARCHIVING && (!f->has_dead_letters || FAULT(dead_letters_unsent)))
		next = SHARE_ARCHIVED;
	s->change = SHARE_CHANGE_WAITS;
	s->next = next;
}

static bool has_free_hands(const struct share_span *s, uint64_t owner)
{
	return s->state == SHARE_ACQUIRED && s->owner == owner && s->change == SHARE_CHANGE_NONE;
}

static enum kafka_error check_batch(const struct in_flight *f, uint64_t owner,
				    const struct share_acknowledge_request_acknowledgement_batch *b,
				    bool may_renew)
{
	uint64_t length = (uint64_t)b->last_offset - (uint64_t)b->first_offset + 1;

	if (b->last_offset < b->first_offset || b->acknowledge_types_count < 1 ||
	    (b->acknowledge_types_count > 1 && (uint64_t)b->acknowledge_types_count != length))
		return KERR_INVALID_REQUEST;
	for (int32_t i = 0; i < b->acknowledge_types_count; i++)
		if (b->acknowledge_types[i] < ACK_GAP ||
		    b->acknowledge_types[i] > (may_renew ? ACK_RENEW : ACK_REJECT))
			return KERR_INVALID_REQUEST;
	if (b->last_offset < f->start_offset)
		return KERR_NONE; /* already complete: they are below the start offset */
	/* Nothing is in flight, as after a change of leader. */
	if (f->count == 0)
		return KERR_INVALID_RECORD_STATE;
	if (b->last_offset >= f->end_offset)
		return KERR_INVALID_REQUEST;
	for (size_t i = span_at(f, b->first_offset);
	     i < f->count && f->spans[i].first <= b->last_offset; i++)
		if (!has_free_hands(&f->spans[i], owner))
			return KERR_INVALID_RECORD_STATE;
	return KERR_NONE;
}

static void acknowledge_range(struct in_flight *f, int64_t first, int64_t last,
			      enum acknowledge_type type, int64_t renewed_until_ms)
{
	static const enum share_record_state next[] = {
		[ACK_GAP] = SHARE_ARCHIVED,
		[ACK_ACCEPT] = SHARE_ACKNOWLEDGED,
		[ACK_RELEASE] = SHARE_AVAILABLE,
		[ACK_REJECT] = SHARE_ARCHIVING,
	};

	if (last < f->start_offset)
		return;
	span_from(f, last + 1);
	for (size_t i = span_from(f, MAX(first, f->start_offset));
	     i < f->count && f->spans[i].first <= last; i++)
		if (type == ACK_RENEW)
			f->spans[i].lock_until_ms = renewed_until_ms;
		else
			span_change(f, &f->spans[i], next[type]);
}

enum kafka_error
in_flight_acknowledge(struct in_flight *f, uint64_t owner,
		      const struct share_acknowledge_request_acknowledgement_batch *batches,
		      size_t count, int64_t renewed_until_ms)
{
	for (size_t i = 0; i < count; i++) {
		enum kafka_error error = check_batch(f, owner, &batches[i], renewed_until_ms > 0);

		if (i > 0 && batches[i].first_offset <= batches[i - 1].last_offset)
			error = KERR_INVALID_REQUEST;
		if (error != KERR_NONE)
			return error;
	}
	for (size_t i = 0; i < count; i++) {
		const struct share_acknowledge_request_acknowledgement_batch *b = &batches[i];
		int32_t to;

		if (b->acknowledge_types_count == 1) {
			acknowledge_range(f, b->first_offset, b->last_offset,
					  (enum acknowledge_type)b->acknowledge_types[0],
					  renewed_until_ms);
			continue;
		}
		for (int32_t from = 0; from < b->acknowledge_types_count; from = to) {
			int8_t type = b->acknowledge_types[from];

			for (to = from; to < b->acknowledge_types_count; to++)
				if (b->acknowledge_types[to] != type)
					break;
			acknowledge_range(f, b->first_offset + from, b->first_offset + to - 1,
					  (enum acknowledge_type)type, renewed_until_ms);
		}
	}
	return KERR_NONE;
}

bool in_flight_has_changes(const struct in_flight *f, uint64_t owner)
{
	for (size_t i = 0; i < f->count; i++)
		if (f->spans[i].owner == owner && f->spans[i].change == SHARE_CHANGE_WAITS)
			return true;
	return false;
}

void in_flight_release(struct in_flight *f, uint64_t owner)
{
	for (size_t i = 0; i < f->count; i++)
		if (has_free_hands(&f->spans[i], owner))
			span_change(f, &f->spans[i], SHARE_AVAILABLE);
}

void in_flight_expire(struct in_flight *f, int64_t now_ms)
{
	for (size_t i = 0; i < f->count; i++)
		if (has_free_hands(&f->spans[i], f->spans[i].owner) &&
		    f->spans[i].lock_until_ms <= now_ms)
			span_change(f, &f->spans[i], SHARE_AVAILABLE);
}

int64_t in_flight_lock_end(const struct in_flight *f)
{
	int64_t end_ms = INT64_MAX;

	for (size_t i = 0; i < f->count; i++)
		if (has_free_hands(&f->spans[i], f->spans[i].owner))
			end_ms = MIN(end_ms, f->spans[i].lock_until_ms);
	return end_ms;
}

/* ---- Writing --------------------------------------------------------------------------------- */

bool in_flight_write_begin(struct in_flight *f, struct arena *arena, struct share_state *out)
{
	size_t changed = 0;
	bool is_at_start = true;

	for (size_t i = 0; i < f->count; i++)
		changed += f->spans[i].change == SHARE_CHANGE_WAITS;
	if (changed == 0)
		return false;
	out->start_offset = f->start_offset;
	out->delivery_complete_count = 0;
	out->state_batches = arena_array(arena, changed, sizeof(*out->state_batches));
	out->state_batches_count = 0;
	for (size_t i = 0; i < f->count; i++) {
		struct share_span *s = &f->spans[i];
		bool changes = s->change == SHARE_CHANGE_WAITS;

		if (changes)
			s->change = SHARE_CHANGE_WRITTEN;
		/* Completed records at the start are expressed by the start offset. */
		is_at_start = is_at_start && is_done(changes ? s->next : s->state);
		if (is_at_start) {
			out->start_offset = s->last + 1;
			continue;
		}
		if (is_done(changes ? s->next : s->state))
			out->delivery_complete_count += (int32_t)(s->last - s->first + 1);
		if (changes)
			out->state_batches[out->state_batches_count++] = (struct share_batch){
				s->first, s->last, (int8_t)s->next, s->delivery_count};
	}
	return true;
}

void in_flight_write_end(struct in_flight *f, bool is_written)
{
	for (size_t i = 0; i < f->count; i++) {
		struct share_span *s = &f->spans[i];

		if (s->change != SHARE_CHANGE_WRITTEN)
			continue;
		s->change = SHARE_CHANGE_NONE;
		/* A record in the dead letter queue is archived even if the write failed. */
		if (!is_written && s->state != SHARE_ARCHIVING)
			continue;
		s->state = s->next;
		s->owner = 0;
		s->lock_until_ms = 0;
	}
	settle(f);
}

/* ---- Dead letters ---------------------------------------------------------------------------- */

size_t in_flight_dead(const struct in_flight *f, struct arena *arena, struct share_span **out)
{
	size_t count = 0;

	*out = arena_array(arena, f->count, sizeof(**out));
	for (size_t i = 0; i < f->count; i++)
		if (f->spans[i].state == SHARE_ARCHIVING && f->spans[i].change == SHARE_CHANGE_NONE)
			(*out)[count++] = f->spans[i];
	return count;
}

void in_flight_bury(struct in_flight *f, int64_t first, int64_t last)
{
	span_from(f, last + 1);
	for (size_t i = span_from(f, first); i < f->count && f->spans[i].first <= last; i++) {
		f->spans[i].change = SHARE_CHANGE_WAITS;
		f->spans[i].next = SHARE_ARCHIVED;
	}
}
