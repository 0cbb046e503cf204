/* Fetch: records of many partitions, perhaps after waiting for them.
 *
 * The normal case: handle_fetch() finds the client's session (fetch_session.h), or makes one, and
 * takes over what the request changes in it. Then it calls the shards that own the partitions
 * (fetch_read.c). Each of them reads what has changed, waits if all together have not enough, and
 * returns. The first part that returns ends the wait of the others. When all are back,
 * fetch_answer() makes the response of what they have read.
 *
 * Waking a thread costs more than a read. So a consumer's part that would only wait is not called,
 * but put on standby: its owner starts the call when a partition changes, and otherwise never hears
 * of this Fetch. One part is always called, and keeps the time for all. For a consumer that opens
 * no session, such as librdkafka, the connection keeps an implicit one to the same end.
 *
 * A request whose session belongs to another shard is forwarded there. If the session is not known
 * (any more), the client is told so and opens a new one. A second request of a session waits until
 * the first is answered.
 *
 * Source: FetchManager, DelayedFetch, ReplicaManager.fetchMessages. */
#include "api/fetch_int.h"
#include "api/handlers.h"
#include "base/budget.h"
#include "config/config.h"
#include "request/authorize.h"
#include "request/quotas.h"
#include "request/topic_list.h"

#include <stdatomic.h>

/* A response with this many bytes of records usually fits into the socket buffers. */
#define FETCH_PROMPT_BYTES ((size_t)64 * 1024)

static void fetch_begin(struct fetch *f);
static void fetch_call_parts(struct fetch *f);
static void fetch_one_back(struct fetch *f);
static void fetch_abandoned(struct request *r);

bool fetch_is_repair(const struct request *r)
{
	const struct fetch_request *body = r->body;
	int32_t replica_id;

	if (r->api->key != API_FETCH || !body)
		return false;
	replica_id = r->version >= 15 ? body->replica_state.replica_id : body->replica_id;
	return replica_id == REPLICA_DEBUG && request_may_on_cluster(r, ACL_CLUSTER_ACTION);
}

size_t fetch_limit(const struct request *r)
{
	struct shard *on = r->shard;
	struct quotas *quotas = on->broker->quotas;
	size_t limit = (size_t)config_i64(on->config, CONFIG_FETCH_MAX_BYTES);
	struct quota quota;

	if (quotas && !fetch_is_repair(r) &&
	    quota_find(on->image, quota_user(r->principal), r->client_id, QUOTA_FETCH, &quota))
		limit = MIN(limit, quotas_burst_bytes(quotas, &quota));
	/* The last fifth of the account is for responses that leave at once. */
	if (budget_room(BUDGET_CONSUMERS) < budget_held(BUDGET_CONSUMERS) / 4)
		limit = MIN(limit, FETCH_PROMPT_BYTES);
	return limit;
}

/* The shard that handles the request: that of the session which it continues. */
static struct shard *fetch_home(const struct request *r)
{
	const struct fetch_request *body = r->body;
	const struct broker *broker = r->shard->broker;

	if (fetch_is_full(body) || body->session_id <= FETCH_SESSION_NONE)
		return r->shard;
	return broker->shards[fetch_session_shard(body->session_id, broker->shard_count)];
}

/* The memory that the request's partitions will take. Each has two copies of its topic's name,
 * which a client may make far longer than a valid one. */
static size_t fetch_expected_bytes(const struct fetch_request *body)
{
	const size_t partition_bytes = sizeof(struct fetch_partition) + sizeof(struct fetch_read) +
				       sizeof(struct fetch_response_fetchable_topic_response) +
				       sizeof(struct fetch_response_partition_data);
	uint64_t bytes = 0;

	for (int32_t i = 0; i < body->topics_count; i++)
		bytes += (uint64_t)body->topics[i].partitions_count *
			 (partition_bytes + 2 * body->topics[i].topic.len);
	return (size_t)MIN(bytes, SIZE_MAX);
}

void handle_fetch(struct request *r)
{
	static const struct topic_list list = {
		TOPIC_LIST(struct fetch_request_topic, topic, partitions),
		.id = offsetof(struct fetch_request_topic, topic_id),
		.partition_size = sizeof(struct fetch_request_partition),
		.is_ordered = true,
	};
	struct fetch_request *body = r->body;
	struct shard *home = fetch_home(r);
	struct fetch *f;

	if (request_is_too_large(r, fetch_expected_bytes(body)))
		return;
	if (home != r->shard) {
		request_forward(r, home, handle_fetch);
		return;
	}
	if (!topic_list_take(r, &list, body->topics, &body->topics_count))
		return;
	f = arena_zalloc(&r->arena, sizeof(*f));
	f->request = r;
	f->body = body;
	r->state = f;
	r->abandoned = fetch_abandoned;
	f->replica_id = r->version >= 15 ? body->replica_state.replica_id : body->replica_id;
	f->replica_epoch = r->version >= 15 ? body->replica_state.replica_epoch : -1;
	f->leader_only = f->replica_id >= 0 || r->version < 11;
	f->is_repair = fetch_is_repair(r);
	f->bytes_max = (size_t)MAX(body->max_bytes, 0);
	if (f->replica_id >= 0) {
		f->isolation = READ_LOG_END;
	} else {
		f->isolation = body->isolation_level == 1 ? READ_COMMITTED : READ_UNCOMMITTED;
		f->rack = r->version >= 11 ? body->rack_id : STR_NULL;
		f->bytes_max = MIN(f->bytes_max, fetch_limit(r));
	}
	if (body->max_wait_ms > 0)
		f->bytes_min = MIN(MAX(body->min_bytes, 0), (int64_t)f->bytes_max);
	fetch_begin(f);
}

/* ---- The session --------------------------------------------------------------------------- */

static struct fetch_sessions *fetch_sessions_of(struct shard *on)
{
	/* Shard 0 has no clients. Where there are few slots, each shard has one all the same. */
	unsigned share_count = MAX(on->broker->shard_count - 1, 1);
	int64_t slots = config_i64(on->config, CONFIG_MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS);

	if (!on->fetch_sessions)
		on->fetch_sessions =
			fetch_sessions_new(on, ((unsigned)slots + share_count - 1) / share_count);
	return on->fetch_sessions;
}

static void fetch_close_there(struct shard_call *call, struct shard *on)
{
	struct fetch *f = CONTAINER_OF(call, struct fetch, close);
	struct fetch_session *s = fetch_sessions_find(fetch_sessions_of(on), f->body->session_id);

	if (s)
		fetch_sessions_remove(fetch_sessions_of(on), s);
}

static void fetch_close_back(struct shard_call *call)
{
	fetch_one_back(CONTAINER_OF(call, struct fetch, close));
}

/* The client begins anew, or ends: the session that it names is over, also on another shard. */
static void fetch_close_old_session(struct fetch *f)
{
	struct shard *here = f->request->shard;
	int32_t id = f->body->session_id;
	unsigned shard = fetch_session_shard(id, here->broker->shard_count);
	struct fetch_session *s = fetch_sessions_find(fetch_sessions_of(here), id);

	if (s)
		fetch_sessions_remove(fetch_sessions_of(here), s);
	if (id <= FETCH_SESSION_NONE || shard == here->index)
		return;
	f->close = (struct shard_call){.there = fetch_close_there, .back = fetch_close_back};
	f->calls_out++;
	shard_call(here, here->broker->shards[shard], &f->close);
}

/* Clients say the id or the name of a topic: looks up the other one. */
static void session_look_up(const struct fetch_session *s, struct uuid *id, struct str *name)
{
	const struct image_topic *topic = s->uses_topic_ids
						  ? image_topic_by_id(s->shard->image, *id)
						  : image_topic_by_name(s->shard->image, *name);

	if (s->uses_topic_ids)
		*name = topic ? topic->name : STR_NULL;
	else
		*id = topic ? topic->id : (struct uuid){0};
}

/* Why the partitions of a topic must not be read, or NONE. A follower needs CLUSTER_ACTION.
 * A consumer cannot be authorized without the topic's name, although the partition's shard may have
 * newer metadata and know the id. */
static enum kafka_error fetch_refusal(const struct fetch *f, struct str topic)
{
	if (f->replica_id >= 0)
		return request_may_on_cluster(f->request, ACL_CLUSTER_ACTION)
			       ? KERR_NONE
			       : KERR_TOPIC_AUTHORIZATION_FAILED;
	/* A broker that repairs its replica need not have READ. */
	if (fetch_is_repair(f->request))
		return KERR_NONE;
	if (str_is_null(topic))
		return KERR_UNKNOWN_TOPIC_OR_PARTITION;
	return request_check(f->request, ACL_READ, ACL_TOPIC, topic);
}

/* Looks up and authorizes the session's partitions again: all of them, or those whose topic is not
 * the one that was authorized. */
static void fetch_review_session(struct fetch *f, struct fetch_session *s, bool reviews_all)
{
	struct fetch_partition *p;

	s->has_unknown_topics = false;
	LIST_FOREACH (&s->all, p, struct fetch_partition, link) {
		bool was_unknown = p->refusal == KERR_UNKNOWN_TOPIC_OR_PARTITION;
		struct uuid id = p->topic_id;
		struct str name = p->topic;

		session_look_up(s, &id, &name);
		s->has_unknown_topics |= name.len == 0;
		if (reviews_all || !uuid_eq(id, p->topic_id) || (was_unknown && name.len > 0))
			fetch_session_ask(s, id, name, &p->asked)->refusal = fetch_refusal(f, name);
	}
}

/* Takes over what the request changes. */
static void fetch_update_session(struct fetch *f, struct fetch_session *s)
{
	const struct fetch_request *body = f->body;
	struct fetch_reader reader = {
		.replica_id = f->replica_id,
		.replica_epoch = f->replica_epoch,
		.isolation = (int32_t)f->isolation,
		.rack_hash = f->rack.len > 0 ? hash_bytes(f->rack.data, f->rack.len) : 0,
		.client_hash = request_client_hash(f->request),
		.acls_number = request_acls_number(f->request),
	};
	bool is_other_reader = memcmp(&reader, &s->reader, sizeof(reader)) != 0;
	bool is_full = fetch_is_full(body);
	uint64_t last_turn = s->last_turn;

	for (int32_t i = 0; i < body->topics_count; i++) {
		const struct fetch_request_topic *topic = &body->topics[i];
		struct uuid id = topic->topic_id;
		struct str name = topic->topic;
		enum kafka_error refusal;

		session_look_up(s, &id, &name);
		s->has_unknown_topics |= name.len == 0;
		refusal = fetch_refusal(f, name);
		for (int32_t j = 0; j < topic->partitions_count; j++) {
			struct fetch_partition *p =
				fetch_session_ask(s, id, name, &topic->partitions[j]);

			p->refusal = refusal;
			if (is_full && p->turn <= last_turn)
				p->turn = ++s->last_turn; /* in the request's order */
		}
	}
	for (int32_t i = 0; i < body->forgotten_topics_data_count; i++) {
		const struct fetch_request_forgotten_topic *topic = &body->forgotten_topics_data[i];

		for (int32_t j = 0; j < topic->partitions_count; j++)
			fetch_session_forget(s, topic->topic_id, topic->topic,
					     topic->partitions[j]);
	}
	s->reader = reader;
	f->is_other_reader = is_other_reader;
	if (is_full && s->is_kept)
		fetch_session_forget_unnamed(s, last_turn);
	/* A name may belong to another topic by now, and an unknown id may have a name. */
	if (!is_full && (is_other_reader || !s->uses_topic_ids || s->has_unknown_topics))
		fetch_review_session(f, s, is_other_reader);
}

/* Answers without a session: there is none, or it ends as it has no partitions, or too many. */
static void fetch_refuse(struct fetch *f, enum kafka_error error)
{
	struct fetch_response *response = f->request->response;

	response->error_code = (int16_t)error;
	request_done(f->request);
}

/* The shard that has all partitions of the session; NULL: there are several. */
static struct shard *session_home(const struct fetch_session *s)
{
	struct shard *home = NULL;

	for (unsigned i = 0; i < s->shard->broker->shard_count; i++) {
		if (!s->parts[i] || s->parts[i]->partition_count == 0)
			continue;
		if (home)
			return NULL;
		home = s->parts[i]->on;
	}
	return home;
}

/* The sessions of consumers on all shards together may take as much memory as a single request.
 * Beyond that, consumers fetch without a session. */
static size_t sessions_bytes_max(const struct request *r)
{
	return r->memory_max ? r->memory_max / r->shard->broker->shard_count : SIZE_MAX;
}

/* No slot or timeout limits an implicit session. So it has only partitions that exist and that the
 * client may read, and only while the caches, to which they are charged, have room. */
static bool session_may_be_implicit(struct fetch_session *s)
{
	struct fetch_partition *p;

	LIST_FOREACH (&s->all, p, struct fetch_partition, link)
		if (p->refusal != KERR_NONE ||
		    !image_partition(image_topic_by_id(s->shard->image, p->topic_id), p->index))
			return false;
	return s->partitions.count > 0 && budget_try_cache(0);
}

/* The session of a full Fetch: a new one, or the connection's implicit one. */
static struct fetch_session *fetch_open_session(struct fetch *f, int64_t now_ms)
{
	struct request *r = f->request;
	struct fetch_sessions *sessions = fetch_sessions_of(r->shard);
	struct fetch_session *s = r->conn_watchers ? fetch_session_of_connection(r) : NULL;
	bool is_privileged = f->replica_id >= 0 && fetch_refusal(f, STR_NULL) == KERR_NONE;
	bool is_implicit = r->conn_watchers && f->replica_id < 0 && !f->is_repair &&
			   f->body->session_epoch == FETCH_EPOCH_FINAL;

	fetch_close_old_session(f);
	if (s && (!is_implicit || s->fetch || s->version != r->version)) {
		fetch_sessions_remove(sessions, s);
		s = NULL;
	}
	if (!s)
		s = fetch_session_new(r->shard, is_privileged, r->version >= 13, fetch_there);
	s->fetch = f;
	fetch_update_session(f, s);
	r->home = session_home(s);
	if (f->body->session_epoch == FETCH_EPOCH_INITIAL) {
		/* A session stays on its shard. A follower that had better be on another one, as
		 * writers wait for it, begins the session there, with its next request. */
		r->moves = f->replica_id >= 0 && request_should_move(r);
		if (!r->moves && fetch_sessions_fit(sessions, s, sessions_bytes_max(r), now_ms))
			fetch_sessions_keep(sessions, s, now_ms);
		return s;
	}
	/* A connection that reads only one shard moves there, which a session would prevent. */
	is_implicit = is_implicit && !r->home && session_may_be_implicit(s);
	if (is_implicit && !s->is_kept)
		fetch_sessions_keep_implicit(sessions, s, r);
	else if (!is_implicit && s->is_kept)
		fetch_sessions_remove(sessions, s);
	return s;
}

/* The session of an incremental Fetch. NULL: the Fetch is refused, or waits for the session. */
static struct fetch_session *fetch_continue_session(struct fetch *f, int64_t now_ms)
{
	struct request *r = f->request;
	const struct fetch_request *body = f->body;
	struct fetch_sessions *sessions = fetch_sessions_of(r->shard);
	struct fetch_session *s = fetch_sessions_find(sessions, body->session_id);
	enum kafka_error error = KERR_NONE;
	size_t bytes_before;

	if (s && s->fetch) {
		list_push_back(&s->queue, &f->queued);
		return NULL;
	}
	s = fetch_sessions_use(sessions, body->session_id, body->session_epoch, r->version >= 13,
			       now_ms, &error);
	if (!s) {
		fetch_refuse(f, error);
		return NULL;
	}
	r->home = s->shard;
	bytes_before = s->bytes;
	fetch_update_session(f, s);
	if (s->bytes > bytes_before &&
	    !fetch_sessions_fit(sessions, s, sessions_bytes_max(r), now_ms))
		error = KERR_FETCH_SESSION_ID_NOT_FOUND;
	if (s->partitions.count == 0 || error != KERR_NONE) {
		fetch_sessions_remove(sessions, s);
		fetch_refuse(f, error);
		return NULL;
	}
	s->fetch = f;
	return s;
}

static void fetch_begin(struct fetch *f)
{
	int64_t now_ms = env_mono_us(f->request->shard->env) / 1000;
	struct fetch_session *s = fetch_is_full(f->body) ? fetch_open_session(f, now_ms)
							 : fetch_continue_session(f, now_ms);

	if (!s)
		return;
	f->session = s;
	fetch_call_parts(f);
}

/* ---- The shards that own the partitions ---------------------------------------------------- */

static void fetch_end(struct fetch *f)
{
	struct fetch_session *s = f->session;
	struct list_node queue, *next;

	fetch_answer(f);
	request_done(f->request); /* frees `f`, perhaps */
	s->fetch = NULL;
	list_init(&queue);
	while ((next = list_pop_front(&s->queue)) != NULL)
		list_push_back(&queue, next);
	if (!s->is_kept || s->is_removed)
		fetch_session_close(s);
	/* The first of these has the session now, if there still is one. The others find it taken,
	 * and wait again. */
	while ((next = list_pop_front(&queue)) != NULL)
		fetch_begin(CONTAINER_OF(next, struct fetch, queued));
}

static void fetch_one_back(struct fetch *f)
{
	assert(f->calls_out > 0);
	if (--f->calls_out == 0)
		fetch_end(f);
}

static void fetch_stop_back(struct shard_call *call)
{
	fetch_one_back(CONTAINER_OF(call, struct fetch_part, stop)->session->fetch);
}

static bool part_switch(struct fetch_part *part, enum fetch_part_state from,
			enum fetch_part_state to)
{
	return atomic_compare_exchange_strong(&part->state, &from, to);
}

static void fetch_stop_others(struct fetch *f)
{
	struct shard *here = f->request->shard;

	for (unsigned i = 0; i < here->broker->shard_count; i++) {
		struct fetch_part *part = f->session->parts[i];

		if (part && part_switch(part, FETCH_PART_STANDBY, FETCH_PART_IDLE)) {
			assert(f->calls_out > 1); /* the part that keeps the time still counts */
			f->calls_out--;
			continue;
		}
		if (!part || part->is_stopped || !atomic_load(&part->is_waiting))
			continue;
		part->is_stopped = true;
		part->stop =
			(struct shard_call){.there = fetch_stop_there, .back = fetch_stop_back};
		f->calls_out++;
		shard_call(here, part->on, &part->stop);
	}
}

/* The client is gone: its request must not hold memory and the session until max.wait.ms. */
static void fetch_abandoned(struct request *r)
{
	struct fetch *f = r->state;

	/* Parts that do not wait yet will find that there is enough. */
	atomic_fetch_add(&f->bytes_found, f->bytes_min);
	if (f->session)
		fetch_stop_others(f);
}

static void fetch_part_back(struct shard_call *call)
{
	struct fetch_part *part = CONTAINER_OF(call, struct fetch_part, call);
	struct fetch *f = part->session->fetch;

	fetch_part_free_forgotten(part);
	if (part->partition_count > 0)
		fetch_stop_others(f);
	fetch_one_back(f);
}

/* False: the part may have something to report, and has to be called. */
static bool part_try_standby(const struct fetch *f, struct fetch_part *part)
{
	struct fetch_partition *p;

	if (f->bytes_min == 0 || f->is_other_reader || !list_empty(&part->forgotten))
		return false;
	LIST_FOREACH (&part->asked, p, struct fetch_partition, update)
		if (p->idle_offset < 0 || p->asked.fetch_offset != p->idle_offset ||
		    p->refusal != KERR_NONE)
			return false;
	return part_switch(part, FETCH_PART_IDLE, FETCH_PART_STANDBY);
}

static void fetch_call_parts(struct fetch *f)
{
	struct shard *here = f->request->shard;
	unsigned shard_count = here->broker->shard_count;
	bool has_timer = false;

	/* This shard comes first, as it is awake. */
	for (unsigned i = 0; i < shard_count; i++) {
		struct fetch_part *part = f->session->parts[(here->index + i) % shard_count];

		if (!part || (part->partition_count == 0 && list_empty(&part->forgotten)))
			continue;
		part->is_stopped = false;
		part->call = (struct shard_call){.there = fetch_there,
						 .back = fetch_part_back,
						 .keeper = &f->request->arena};
		f->calls_out++;
		if (has_timer && part_try_standby(f, part))
			continue;
		has_timer |= part->partition_count > 0;
		request_call(f->request, part->on, &part->call);
	}
	if (f->calls_out == 0)
		fetch_end(f);
}
