#include "monitor/log_sampler.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client/offsets.h"
#include "monitor/sampler.h"

#include <stdlib.h>

#define DEBUGGING_REPLICA_ID (-2)
#define FETCH_PARTITION_BYTES (32 * 1024)
#define FETCH_VERSION_MIN 4  /* record batches */
#define FETCH_VERSION_MAX 12 /* topics by name */
#define REREAD_INTERVAL_MS 3000

enum query {
	QUERY_LOG_END,
	QUERY_LOG_START,
	QUERY_HIGH_WATERMARK,
	QUERY_LAST_STABLE,
	QUERY_RECORDS,
};

/* In the sampler's arena. */
struct log_request {
	struct list_node link;
	struct call call;
	struct log_sampler *sampler;
	enum query query;
};

static void log_sampler_advance(struct log_sampler *s);

static struct log_partition *log_sampler_partition(struct log_sampler *s, int32_t index)
{
	if (index < s->first_partition || index - s->first_partition >= s->partition_count)
		return NULL;
	return &s->partitions[index - s->first_partition];
}

static struct log_replica *partition_replica(const struct log_partition *p, int32_t broker_id)
{
	for (int32_t i = 0; i < p->replica_count; i++)
		if (p->replicas[i].broker_id == broker_id)
			return &p->replicas[i];
	return NULL;
}

/* ---- Responses ---------------------------------------------------------------------------- */

static void partition_set_high_watermark(struct log_partition *p, int64_t offset)
{
	/* A new leader may have other records at the same offsets, after an unclean election. */
	if (p->window_leader_epoch != p->leader_epoch || offset < p->high_watermark)
		log_window_clear(&p->window);
	p->window_leader_epoch = p->leader_epoch;
	p->high_watermark = offset;
	p->last_stable_offset = NOT_KNOWN;
	p->is_current = true;
	/* The ISR has all records below the high watermark, also those newer than round 1. */
	for (int32_t i = 0; i < p->replica_count; i++) {
		struct log_replica *replica = &p->replicas[i];

		if (replica->is_current && replica->is_in_sync)
			replica->log_end_offset = MAX(replica->log_end_offset, offset);
	}
}

static void partition_set_offset(struct log_partition *p, const struct log_request *r,
				 int64_t offset)
{
	struct log_replica *replica = partition_replica(p, r->call.target.node_id);

	if (r->query == QUERY_LOG_END && replica) {
		replica->log_end_offset = offset;
		replica->is_current = true;
	} else if (r->query == QUERY_LOG_START) {
		p->log_start_offset = offset;
	} else if (r->query == QUERY_HIGH_WATERMARK) {
		partition_set_high_watermark(p, offset);
	} else if (r->query == QUERY_LAST_STABLE) {
		p->last_stable_offset = MIN(offset, p->high_watermark);
	}
}

static void log_sampler_take_offsets(struct log_sampler *s, const struct log_request *r)
{
	for (struct offsets_iter it = {.response = r->call.response}; offsets_next(&it);) {
		struct log_partition *p = log_sampler_partition(s, it.at.partition);

		if (p && !it.at.error && it.at.offset >= 0)
			partition_set_offset(p, r, it.at.offset);
	}
}

static void partition_take_records(struct log_partition *p,
				   const struct fetch_response_partition_data *from,
				   struct compressor *compressor)
{
	int64_t next_offset;

	p->fetch_error = kafka_error_is_retriable(from->error_code) ? KERR_NONE : from->error_code;
	/* Retention has overtaken the log start offset of round 2. */
	if (from->error_code == KERR_OFFSET_OUT_OF_RANGE)
		p->fetch_error = KERR_NONE;
	if (p->fetch_error)
		log_window_clear(&p->window);
	if (from->error_code)
		return;
	next_offset = log_window_add(&p->window, p->fetch_offset, p->high_watermark, from->records,
				     compressor);
	if (p->is_rereading)
		p->reread_offset = next_offset < p->high_watermark ? next_offset : 0;
}

static void log_sampler_take_records(struct log_sampler *s, const struct call *call)
{
	const struct fetch_response *response = call->response;

	s->fetch_at_ms = MAX(s->fetch_at_ms, clock_mono_ms()) +
			 (int64_t)call->frame.len / LOG_SAMPLER_BYTES_PER_MS;
	for (int32_t i = 0;
	     response->responses_count == 1 && i < response->responses->partitions_count; i++) {
		const struct fetch_response_partition_data *from =
			&response->responses->partitions[i];
		struct log_partition *p = log_sampler_partition(s, from->partition_index);

		if (p && p->fetch_offset != NOT_KNOWN)
			partition_take_records(p, from, s->compressor);
	}
}

static void log_request_done(struct call *call)
{
	struct log_request *r = CONTAINER_OF(call, struct log_request, call);
	struct log_sampler *s = r->sampler;

	list_remove(&r->link);
	if (call->rc == 0 && r->query == QUERY_RECORDS)
		log_sampler_take_records(s, call);
	else if (call->rc == 0)
		log_sampler_take_offsets(s, r);
	call_fini(call);
	log_sampler_advance(s);
}

/* ---- Requests ----------------------------------------------------------------------------- */

static void log_sampler_send(struct log_sampler *s, int32_t broker_id, enum query query,
			     const void *body)
{
	struct log_request *r = arena_zalloc(&s->arena, sizeof(*r));

	r->sampler = s;
	r->query = query;
	r->call = (struct call){
		.target = TO_NODE(broker_id),
		.api_key = API_LIST_OFFSETS,
		.request = body,
		.timeout_ms =
			SAMPLER_NODE_MS + CLIENT_CONNECT_TRIPS * client_round_trip_ms(s->client),
		.may_overrun = true,
		.no_retry = true,
		.done = log_request_done,
	};
	if (query == QUERY_RECORDS) {
		r->call.api_key = API_FETCH;
		r->call.version_min = FETCH_VERSION_MIN;
		r->call.version_max = FETCH_VERSION_MAX;
		r->call.is_fetch = true;
	}
	list_push_back(&s->requests, &r->link);
	client_request(s->client, &r->call);
}

static void log_sampler_list_offsets(struct log_sampler *s, int32_t broker_id, enum query query)
{
	int64_t timestamp = query == QUERY_LOG_START ? OFFSET_BEGINNING : OFFSET_END;
	bool is_for_replica = query == QUERY_LOG_END;
	struct position wanted[LOG_SAMPLER_PARTITIONS];
	struct list_offsets_request *request;
	size_t count = 0;

	for (struct log_partition *p = s->partitions; p < s->partitions + s->partition_count; p++)
		if (is_for_replica ? !!partition_replica(p, broker_id) : p->leader == broker_id)
			wanted[count++] = (struct position){s->topic, p->index, timestamp,
							    .leader_epoch = p->leader_epoch};
	if (count == 0)
		return;
	request = offsets_list(s->client, &s->arena, wanted, count, query == QUERY_LAST_STABLE);
	request->timeout_ms = SAMPLER_NODE_MS;
	if (is_for_replica)
		request->replica_id = DEBUGGING_REPLICA_ID;
	for (size_t i = 0; !is_for_replica && i < count; i++)
		request->topics->partitions[i].current_leader_epoch = wanted[i].leader_epoch;
	log_sampler_send(s, broker_id, query, request);
}

/* Sets `fetch_offset`. Rereading large records takes several fetches, each continuing the last. */
static void partition_plan_fetch(struct log_partition *p, int64_t now_ms)
{
	struct log_window *w = &p->window;
	int64_t offset;

	p->fetch_offset = NOT_KNOWN;
	if (!p->is_current || p->log_start_offset == NOT_KNOWN)
		return;
	p->is_rereading = now_ms >= p->reread_at_ms;
	if (p->is_rereading) {
		p->reread_at_ms = now_ms + REREAD_INTERVAL_MS;
		offset = MIN(MAX(p->reread_offset, w->first_offset), w->end_offset);
	} else if (p->fetch_error) {
		return;
	} else {
		offset = w->end_offset;
	}
	offset = MAX(offset, MAX(p->log_start_offset, p->high_watermark - LOG_WINDOW_OFFSETS));
	if (offset < p->high_watermark)
		p->fetch_offset = offset;
}

static void log_sampler_fetch(struct log_sampler *s, int32_t broker_id)
{
	struct fetch_request *request = WIRE_NEW(&s->arena, fetch_request);
	struct fetch_request_topic *topic = WIRE_ARRAY(&s->arena, fetch_request_topic, 1);
	struct log_partition *wanted[LOG_SAMPLER_PARTITIONS];
	unsigned count = 0;

	for (int32_t i = 0; i < s->partition_count; i++)
		if (s->partitions[i].leader == broker_id &&
		    s->partitions[i].fetch_offset != NOT_KNOWN)
			wanted[count++] = &s->partitions[i];
	if (count == 0)
		return;
	request->max_bytes = (int32_t)count * FETCH_PARTITION_BYTES;
	request->topics = topic;
	request->topics_count = 1;
	topic->topic = s->topic;
	topic->partitions = WIRE_ARRAY(&s->arena, fetch_request_partition, count);
	topic->partitions_count = (int32_t)count;
	/* Only the first partition may exceed the limits, so they take turns. */
	for (unsigned i = 0; i < count; i++) {
		const struct log_partition *p = wanted[(i + s->fetch_count) % count];

		topic->partitions[i].partition = p->index;
		topic->partitions[i].current_leader_epoch = p->leader_epoch;
		topic->partitions[i].fetch_offset = p->fetch_offset;
		topic->partitions[i].partition_max_bytes = FETCH_PARTITION_BYTES;
	}
	log_sampler_send(s, broker_id, QUERY_RECORDS, request);
}

/* ---- Rounds ------------------------------------------------------------------------------- */

static void round_log_ends(struct log_sampler *s)
{
	for (int32_t i = 0; i < s->broker_count; i++)
		log_sampler_list_offsets(s, s->brokers[i], QUERY_LOG_END);
}

/* A connection keeps this order, so that no offset exceeds the next one by having been read later,
 * and the last stable offset is below the high watermark only if a transaction is open. */
static void round_leader_offsets(struct log_sampler *s)
{
	for (int32_t i = 0; i < s->broker_count; i++) {
		log_sampler_list_offsets(s, s->brokers[i], QUERY_LOG_START);
		log_sampler_list_offsets(s, s->brokers[i], QUERY_HIGH_WATERMARK);
		log_sampler_list_offsets(s, s->brokers[i], QUERY_LAST_STABLE);
	}
}

static void round_records(struct log_sampler *s)
{
	int64_t now_ms = clock_mono_ms();

	for (int32_t i = 0; i < s->partition_count; i++)
		log_window_trim(&s->partitions[i].window, s->partitions[i].log_start_offset);
	if (!s->wants_records || now_ms < s->fetch_at_ms)
		return;
	for (int32_t i = 0; i < s->partition_count; i++)
		partition_plan_fetch(&s->partitions[i], now_ms);
	for (int32_t i = 0; i < s->broker_count; i++)
		log_sampler_fetch(s, s->brokers[i]);
	s->fetch_count++;
}

static void log_sampler_advance(struct log_sampler *s)
{
	static void (*const rounds[])(struct log_sampler *s) = {
		round_log_ends, round_leader_offsets, round_records};

	while (list_empty(&s->requests) && s->round < ARRAY_LEN(rounds))
		rounds[s->round++](s);
	if (!list_empty(&s->requests))
		return;
	s->is_running = false;
	s->done(s);
}

/* ---- Metadata ----------------------------------------------------------------------------- */

static void partition_take_metadata(struct log_partition *p, const struct top_partition *from)
{
	struct log_replica *replicas = xcalloc((size_t)from->replica_count + 1, sizeof(*replicas));

	for (int32_t i = 0; i < from->replica_count; i++) {
		const struct log_replica *before = partition_replica(p, from->replicas[i]);

		replicas[i] = (struct log_replica){
			.broker_id = from->replicas[i],
			.is_in_sync = id_is_among(from->isr, from->isr_count, from->replicas[i]),
			.log_end_offset = before ? before->log_end_offset : NOT_KNOWN,
		};
	}
	free(p->replicas);
	p->replicas = replicas;
	p->replica_count = from->replica_count;
	p->leader = from->leader;
	p->leader_epoch = from->leader_epoch;
	p->is_current = false;
}

static void log_sampler_resize(struct log_sampler *s, int32_t count)
{
	while (s->partition_count > count)
		free(s->partitions[--s->partition_count].replicas);
	for (; s->partition_count < count; s->partition_count++)
		s->partitions[s->partition_count] = (struct log_partition){
			.index = s->first_partition + s->partition_count,
			.log_start_offset = NOT_KNOWN,
			.high_watermark = NOT_KNOWN,
			.last_stable_offset = NOT_KNOWN,
		};
}

static void log_sampler_take_topic(struct log_sampler *s, const struct top_topic *t)
{
	if (!t || !uuid_eq(t->id, s->topic_id))
		log_sampler_resize(s, 0);
	s->topic_partition_count = t ? t->partition_count : 0;
	if (!t)
		return;
	s->topic_id = t->id;
	log_sampler_resize(
		s, MIN(MAX(t->partition_count - s->first_partition, 0), LOG_SAMPLER_PARTITIONS));
	for (int32_t i = 0; i < s->partition_count; i++)
		partition_take_metadata(&s->partitions[i], &t->partitions[s->first_partition + i]);
}

void log_sampler_start(struct log_sampler *s, const struct snapshot *cluster, bool wants_records)
{
	assert(!s->is_running);
	arena_reset(&s->arena);
	log_sampler_take_topic(s, snapshot_topic(cluster, s->topic));
	s->brokers = arena_array(&s->arena, (size_t)cluster->broker_count + 1, sizeof(*s->brokers));
	s->broker_count = 0;
	for (int32_t i = 0; i < cluster->broker_count; i++)
		if (cluster->brokers[i].state == BROKER_UP)
			s->brokers[s->broker_count++] = cluster->brokers[i].id;
	s->wants_records = wants_records;
	s->is_running = true;
	s->round = 0;
	log_sampler_advance(s);
}

void log_sampler_init(struct log_sampler *s)
{
	arena_init(&s->arena);
	list_init(&s->requests);
	s->compressor = compressor_new();
}

void log_sampler_fini(struct log_sampler *s)
{
	struct log_request *r;

	LIST_FOREACH (&s->requests, r, struct log_request, link)
		client_cancel(&r->call);
	log_sampler_resize(s, 0);
	compressor_free(s->compressor);
	arena_fini(&s->arena);
}
