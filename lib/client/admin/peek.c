/* A peek works in rounds, and normally needs one.
 *
 * A broker exceeds a partition's byte limit only for the first batch of a response (KIP-74), so in
 * a shared request, a partition with a large batch gets nothing. Targets therefore have pipelined
 * requests of their own. If they are too many for that, their first fetch is shared, and only those
 * that it did not settle follow alone. A request names a partition only once, so the n-th offset in
 * a partition goes into a request of the n-th layer. */
#include "client/admin/peek.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/topic_partition.h"
#include "client/client_int.h"
#include "wire/old_batch.h"

#include <stdlib.h>

/* More targets than this share their first fetch. */
#define SHARE_ABOVE_COUNT 256
/* Requests in one round, which bounds its memory. */
#define SOLO_MAX_DEFAULT 4096
/* With PEEK_WINDOW_BYTES for each, this bounds a shared response. */
#define SHARED_TARGETS_MAX 512
/* The window grows eightfold with each fetch, to cross a large aborted transaction. */
#define WINDOW_BYTES_MAX (8 * 1024 * 1024)
#define WINDOW_GROWTH_FACTOR 8
/* The first window has room for the wanted records, up to this many of this size. */
#define WINDOW_RECORDS_MAX 1024
#define WINDOW_RECORD_BYTES 1024
/* A broker may respond without records while it loads them from tiered storage. */
#define EMPTY_FETCHES_MAX 10
#define RETRY_WAIT_MS 500
/* The last version that names topics. */
#define FETCH_VERSION_MAX 12

struct peek_request {
	struct peek *peek;
	struct peek_target **targets; /* sorted by topic and partition */
	size_t count;
};

static void peek_round(struct timer *t);

static void target_finish(struct peek *p, struct peek_target *t, enum peek_state state, int error)
{
	assert(t->state == PEEK_PENDING);
	t->state = state;
	t->error = (int16_t)error;
	p->finished_count++;
}

/* ---- Responses ---------------------------------------------------------------------------- */

bool peek_batch_is_aborted(const struct fetch_response_partition_data *data, const struct batch *b)
{
	bool is_aborted = false;

	/* With tiered storage a transaction can be listed twice. */
	for (int32_t i = 0; batch_is_transactional(b) && i < data->aborted_transactions_count;
	     i++) {
		struct fetch_response_aborted_transaction *txn = &data->aborted_transactions[i];

		if (txn->producer_id != b->producer_id || txn->first_offset > batch_last_offset(b))
			continue;
		if (batch_is_control(b))
			txn->first_offset = INT64_MAX;
		is_aborted = true;
	}
	return is_aborted;
}

static struct slice slice_in_arena(struct arena *a, struct slice from)
{
	if (!from.data)
		return SLICE_NULL;
	return (struct slice){
		.data = (const uint8_t *)arena_strndup(a, (const char *)from.data, from.len),
		.len = from.len};
}

static void target_keep(struct peek *p, struct peek_target *t, const struct batch *b,
			const struct record *r)
{
	struct peek_record *kept = arena_alloc(p->arena, sizeof(*kept));

	*kept = (struct peek_record){.record = *r,
				     .is_log_append_time = batch_is_log_append_time(b)};
	kept->record.key = slice_in_arena(p->arena, r->key);
	kept->record.value = slice_in_arena(p->arena, r->value);
	kept->record.headers = arena_memdup(p->arena, r->headers, r->headers_len);
	if (t->last)
		t->last->next = kept;
	else
		t->records = kept;
	t->last = kept;
	p->kept_bytes += sizeof(*kept) + r->size_bytes;
	p->is_full = p->kept_bytes > PEEK_KEPT_BYTES_MAX;
}

static int64_t target_wanted_count(const struct peek *p, const struct peek_target *t)
{
	return t->record_count > 0 ? t->record_count : p->record_count;
}

static void target_count(struct peek *p, struct peek_target *t, int64_t offset, int64_t timestamp)
{
	if (t->found_count++ == 0) {
		t->first_offset = offset;
		t->timestamp = timestamp;
	}
	t->next_offset = offset + 1;
	if (t->found_count >= target_wanted_count(p, t))
		target_finish(p, t, PEEK_FOUND, 0);
}

static bool target_wants_more(const struct peek *p, const struct peek_target *t)
{
	return t->state == PEEK_PENDING && !p->is_full;
}

static bool peek_skips_time(const struct peek *p, int64_t timestamp)
{
	return p->skips_older && timestamp < p->since_ms;
}

static int target_read_batch(struct peek *p, struct peek_target *t, const struct batch *stored)
{
	struct slice upgraded = SLICE_NULL;
	struct batch b = *stored;
	struct record_iter it;
	struct record r;
	int rc = batch_any_crc_ok(&b) ? 0 : E_CORRUPT;

	if (rc == 0 && b.magic < BATCH_MAGIC) {
		rc = old_batch_upgrade(stored, p->compressor, &upgraded);
		if (rc == 0)
			rc = batch_parse(&b, upgraded.data, upgraded.len);
	}
	if (rc == 0)
		rc = record_iter_init(&it, &b, p->compressor, 0);
	while (rc >= 0 && target_wants_more(p, t)) {
		rc = record_next(&it, &r);
		if (rc <= 0)
			break;
		if (r.offset < t->next_offset || peek_skips_time(p, r.timestamp))
			continue;
		if (p->arena)
			target_keep(p, t, &b, &r);
		if (p->visit)
			p->visit(t, &b, &r);
		target_count(p, t, r.offset, r.timestamp);
	}
	slice_unref(&upgraded);
	return MIN(rc, 0);
}

static int target_read(struct peek *p, struct peek_target *t,
		       const struct fetch_response_partition_data *data)
{
	const uint8_t *bytes = data->records.data;
	size_t len = data->records.len;
	struct batch b;

	while (target_wants_more(p, t)) {
		int rc = batch_next_any(&b, &bytes, &len);

		if (rc <= 0)
			return rc;

		bool is_aborted = peek_batch_is_aborted(data, &b);

		if (batch_last_offset(&b) < t->next_offset)
			continue;
		if (p->visit && (is_aborted || batch_is_control(&b)))
			p->visit(t, &b, NULL);
		if (p->mode == PEEK_BATCH)
			target_count(p, t, batch_last_offset(&b), b.max_timestamp);
		else if (is_aborted)
			t->has_skipped_aborted |= !batch_is_control(&b);
		else if (!batch_is_control(&b) && !peek_skips_time(p, b.max_timestamp))
			rc = target_read_batch(p, t, &b);
		if (rc < 0)
			return rc;
		if (target_wants_more(p, t))
			t->next_offset = batch_next_offset(&b);
	}
	return 0;
}

static bool target_reads_committed(const struct peek *p, const struct peek_target *t)
{
	return p->mode == PEEK_READ_COMMITTED || (p->mode == PEEK_NOT_ABORTED && !t->is_blocked);
}

static void target_take(struct peek *p, struct peek_target *t,
			const struct fetch_response_partition_data *data)
{
	int64_t before = t->next_offset;

	p->fetched_bytes += data->records.len;
	if (data->error_code)
		target_finish(p, t, PEEK_FAILED, data->error_code);
	else if (target_read(p, t, data) < 0)
		target_finish(p, t, PEEK_FAILED, KERR_CORRUPT_MESSAGE);
	if (!target_wants_more(p, t))
		return;
	t->empty_count = t->next_offset > before ? 0 : t->empty_count + 1;
	if (t->next_offset >= data->high_watermark) {
		target_finish(p, t, PEEK_AT_END, 0);
	} else if (target_reads_committed(p, t) && data->last_stable_offset >= 0 &&
		   t->next_offset >= data->last_stable_offset) {
		t->is_blocked = true;
		t->fetch_count = 1;
		if (p->mode == PEEK_READ_COMMITTED)
			target_finish(p, t, PEEK_AT_END, 0);
	} else if (t->empty_count >= EMPTY_FETCHES_MAX) {
		target_finish(p, t, PEEK_FAILED, KERR_REQUEST_TIMED_OUT);
	}
}

static int compare_numbers(int64_t a, int64_t b)
{
	return (a > b) - (a < b);
}

ASSERT_TOPIC_PARTITION(struct peek_target);

static void request_take(const struct peek_request *q, const struct fetch_response *r)
{
	for (int32_t i = 0; i < r->responses_count; i++) {
		const struct fetch_response_fetchable_topic_response *topic = &r->responses[i];

		for (int32_t n = 0; n < topic->partitions_count; n++) {
			struct peek_target key = {.topic = topic->topic};
			const struct peek_target *wanted = &key;

			key.partition = topic->partitions[n].partition_index;

			struct peek_target **found =
				bsearch(&wanted, q->targets, q->count, sizeof(struct peek_target *),
					topic_partition_pointer_order);

			if (found && (*found)->state == PEEK_PENDING)
				target_take(q->peek, *found, &topic->partitions[n]);
		}
	}
}

/* The error of all of a request's targets, or 0. */
static int request_error(const struct call *call)
{
	const struct fetch_response *r = call->response;

	switch (call->rc) {
	case 0:
		/* A response without partitions is how a broker enforces a quota. */
		if (!r->error_code && r->responses_count == 0 && r->throttle_time_ms <= 0)
			return KERR_UNKNOWN_SERVER_ERROR;
		return r->error_code;
	case E_UNSUPPORTED: return KERR_UNSUPPORTED_VERSION;
	case E_AUTH: return KERR_SASL_AUTHENTICATION_FAILED;
	case E_NOT_FOUND: return KERR_NOT_LEADER_OR_FOLLOWER;
	default: return KERR_BROKER_NOT_AVAILABLE;
	}
}

static void request_done(struct call *call)
{
	const struct peek_request *q = call->owner;
	const struct fetch_response *response = call->response;
	struct peek *p = q->peek;
	int error = request_error(call);

	for (size_t i = 0; error && i < q->count; i++)
		target_finish(p, q->targets[i], PEEK_FAILED, error);
	if (!error)
		request_take(q, response);
	p->is_throttled |= !error && p->stops_at_quota && response->throttle_time_ms > 0;
	call_fini(call);
	if (p->progress)
		p->progress(p);
	/* The next round starts from a timer, because it frees this call. */
	if (--p->request_count == 0)
		client_timer_start(p->client, &p->timer, 0);
}

/* ---- Requests ----------------------------------------------------------------------------- */

static int32_t target_window_bytes(const struct peek *p, const struct peek_target *t)
{
	if (p->window_bytes > 0)
		return p->window_bytes;

	int64_t bytes = MAX(MIN(target_wanted_count(p, t), (int64_t)WINDOW_RECORDS_MAX) *
				    WINDOW_RECORD_BYTES,
			    (int64_t)PEEK_WINDOW_BYTES);

	for (unsigned i = t->empty_count; i < t->fetch_count && bytes < WINDOW_BYTES_MAX; i++)
		bytes *= WINDOW_GROWTH_FACTOR;
	return (int32_t)MIN(bytes, (int64_t)WINDOW_BYTES_MAX);
}

/* The targets have the same leader and isolation level. */
static void request_send(struct peek *p, struct peek_target **targets, size_t count)
{
	struct arena *a = &p->round.arena;
	struct fetch_request *r = WIRE_NEW(a, fetch_request);
	struct fetch_request_partition *partitions = WIRE_ARRAY(a, fetch_request_partition, count);
	struct peek_request *q = arena_alloc(a, sizeof(*q));

	*q = (struct peek_request){p, targets, count};
	r->isolation_level = target_reads_committed(p, targets[0]);
	r->max_bytes = WINDOW_BYTES_MAX;
	r->min_bytes = 1;
	/* A target that is at the end must not hold up the requests behind it. */
	r->max_wait_ms = targets[0]->empty_count > 0 ? RETRY_WAIT_MS : 0;
	r->topics = WIRE_ARRAY(a, fetch_request_topic, count);
	for (size_t i = 0; i < count; i++) {
		struct peek_target *t = targets[i];

		if (i == 0 || !str_eq(t->topic, targets[i - 1]->topic)) {
			r->topics[r->topics_count].topic = t->topic;
			r->topics[r->topics_count++].partitions = &partitions[i];
		}
		r->topics[r->topics_count - 1].partitions_count++;
		partitions[i].partition = t->partition;
		partitions[i].fetch_offset = t->next_offset;
		partitions[i].partition_max_bytes = target_window_bytes(p, t);
		t->fetch_count++;
	}
	p->request_count++;
	admin_batch_add(&p->round, (struct call){.target = TO_NODE(targets[0]->leader),
						 .api_key = API_FETCH,
						 .request = r,
						 .version_max = FETCH_VERSION_MAX,
						 .timeout_ms = p->timeout_ms,
						 .is_fetch = p->done != NULL,
						 .no_retry = p->done != NULL,
						 .done = request_done,
						 .owner = q});
}

static int offset_order(const void *left, const void *right)
{
	const struct peek_target *a = *(struct peek_target *const *)left;
	const struct peek_target *b = *(struct peek_target *const *)right;
	int order = topic_partition_pointer_order(left, right);

	return order ? order : compare_numbers(a->offset, b->offset);
}

static int request_order(const void *left, const void *right)
{
	const struct peek_target *a = *(struct peek_target *const *)left;
	const struct peek_target *b = *(struct peek_target *const *)right;

	if (a->leader != b->leader)
		return compare_numbers(a->leader, b->leader);
	if (a->layer != b->layer)
		return compare_numbers(a->layer, b->layer);
	return topic_partition_pointer_order(left, right);
}

static void peek_send_shared(struct peek *p, struct peek_target **targets, size_t count)
{
	size_t first = 0;

	qsort(targets, count, sizeof(struct peek_target *), request_order);
	for (size_t end = 1; end <= count; end++) {
		if (end < count && end - first < SHARED_TARGETS_MAX &&
		    targets[end]->leader == targets[first]->leader &&
		    targets[end]->layer == targets[first]->layer)
			continue;
		request_send(p, &targets[first], end - first);
		first = end;
	}
}

/* ---- Rounds ------------------------------------------------------------------------------- */

static void peek_send(struct peek *p)
{
	struct peek_target **pending =
		arena_array(&p->round.arena, p->count + 1, sizeof(struct peek_target *));
	size_t solo_max = p->solo_max ? p->solo_max : SOLO_MAX_DEFAULT, count = 0;
	bool is_first = true;

	for (struct peek_target *t = p->targets; t < p->targets + p->count; t++) {
		if (t->state != PEEK_PENDING || t->original)
			continue;
		if (t->leader < 0) {
			target_finish(p, t, PEEK_FAILED, KERR_LEADER_NOT_AVAILABLE);
			continue;
		}
		pending[count++] = t;
		is_first &= t->fetch_count == 0;
	}
	if (is_first && count > MIN(solo_max, (size_t)SHARE_ABOVE_COUNT)) {
		peek_send_shared(p, pending, count);
		return;
	}
	for (size_t i = 0; i < MIN(count, solo_max); i++)
		request_send(p, &pending[i], 1);
}

static void peek_clear_round(struct peek *p)
{
	admin_batch_fini(&p->round);
	admin_batch_init(&p->round, p->client, p->fails_fast);
	p->request_count = 0;
}

static void peek_round(struct timer *t)
{
	struct peek *p = CONTAINER_OF(t, struct peek, timer);

	peek_clear_round(p);
	if (!p->is_full && (p->round_max == 0 || p->round_count++ < p->round_max))
		peek_send(p);
	if (p->request_count > 0)
		return;
	peek_stop(p);
	p->is_done = true;
	if (p->done)
		p->done(p);
}

/* Finds the equal targets, and the layers of the others. */
static void peek_prepare(struct peek *p)
{
	struct peek_target **sorted = xcalloc(p->count + 1, sizeof(struct peek_target *));

	for (size_t i = 0; i < p->count; i++) {
		sorted[i] = &p->targets[i];
		sorted[i]->next_offset = sorted[i]->offset;
	}
	qsort(sorted, p->count, sizeof(struct peek_target *), offset_order);
	for (size_t i = 1; i < p->count; i++) {
		struct peek_target *t = sorted[i];
		const struct peek_target *before = sorted[i - 1];

		if (topic_partition_pointer_order(&sorted[i], &sorted[i - 1]) != 0)
			continue;
		t->layer = before->layer + (t->offset != before->offset);
		if (t->offset == before->offset) {
			t->original = before->original ? before->original : before;
			p->finished_count++;
		}
	}
	free(sorted);
}

static void peek_resume(struct peek *p)
{
	admin_batch_init(&p->round, p->client, p->fails_fast);
	p->compressor = compressor_new();
	p->is_done = false;
	p->round_count = 0;
	p->timer.fire = peek_round;
	client_timer_start(p->client, &p->timer, 0);
}

void peek_start(struct peek *p)
{
	peek_prepare(p);
	peek_resume(p);
}

void peek_stop(struct peek *p)
{
	client_timer_stop(p->client, &p->timer);
	peek_clear_round(p);
	compressor_free(p->compressor);
	p->compressor = NULL;
	for (struct peek_target *t = p->targets; t < p->targets + p->count; t++) {
		const struct peek_target own = *t;

		if (!own.original)
			continue;
		*t = *own.original;
		t->owner = own.owner;
		t->original = own.original;
	}
}

/* ---- Waiting ------------------------------------------------------------------------------ */

static bool peek_is_done(void *ctx)
{
	const struct peek *p = ctx;

	return p->is_done || p->is_throttled;
}

/* A broker reads nothing more from a connection until its throttle time is over, not even requests
 * that have another quota. */
static void peek_reconnect(const struct peek *p)
{
	struct err why = {0};

	err_set(&why, E_CLOSED, "a fetch has exceeded its quota");
	for (const struct peek_target *t = p->targets; t < p->targets + p->count; t++) {
		const struct node *n = t->fetch_count > 0 ? meta_node(p->client, t->leader) : NULL;

		if (n && n->peers[LANE_MAIN] && n->peers[LANE_MAIN]->state == PEER_READY)
			peer_reconnect(n->peers[LANE_MAIN], &why);
	}
}

static void target_find_leader(struct peek *p, struct peek_target *t)
{
	const struct client_topic *topic = client_topic(p->client, t->topic);

	if (t->partition >= 0 && t->partition < topic->partition_count)
		t->leader = topic->partitions[t->partition].leader;
	else
		target_finish(p, t, PEEK_FAILED,
			      topic->error ? topic->error : KERR_UNKNOWN_TOPIC_OR_PARTITION);
}

/* Makes the targets whose leader has moved pending again. False if there is none. */
static bool peek_reopen_moved(struct peek *p)
{
	bool has_moved = false;

	for (struct peek_target *t = p->targets; t < p->targets + p->count; t++) {
		if (t->original || (t->error != KERR_NOT_LEADER_OR_FOLLOWER &&
				    t->error != KERR_OFFSET_NOT_AVAILABLE))
			continue;
		t->state = PEEK_PENDING;
		t->error = 0;
		p->finished_count--;
		has_moved = true;
	}
	return has_moved;
}

int peek_run(struct peek *p, struct err *err)
{
	int64_t begun_ms = clock_mono_ms();
	bool has_metadata = true;
	int rc = 0;

	assert(!p->done);
	peek_prepare(p);
	for (size_t i = 0; i < p->count; i++) {
		client_want_topic(p->client, p->targets[i].topic, false);
		has_metadata &= client_topic(p->client, p->targets[i].topic)->is_known;
	}
	for (unsigned attempt = 1; rc == 0; attempt++) {
		if (!has_metadata || attempt > 1)
			rc = client_refresh_wait(p->client, err);
		if (rc < 0)
			break;
		for (struct peek_target *t = p->targets; t < p->targets + p->count; t++)
			if (t->state == PEEK_PENDING && !t->original)
				target_find_leader(p, t);
		peek_resume(p);
		rc = admin_batch_wait(&p->round, peek_is_done, p);
		peek_stop(p);
		if (p->is_throttled) {
			peek_reconnect(p);
			break;
		}
		if (rc < 0 || clock_mono_ms() - begun_ms >= admin_batch_patience_ms(&p->round) ||
		    !peek_reopen_moved(p))
			break;
		rc = client_sleep(p->client, client_backoff_ms(p->client, attempt));
	}
	for (size_t i = 0; i < p->count; i++)
		client_unwant_topic(p->client, p->targets[i].topic);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : rc;
}
