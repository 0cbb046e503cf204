/* Consuming in a share group (KIP-932). A partition's leader acquires records for the member that
 * fetches them, and awaits an acknowledgement of each. A record that is unacknowledged when its
 * acquisition lock expires is redelivered.
 *
 *	share_pump()	fetches from all leaders once the caller has no records left
 *	decode.c	decodes the records; share_take() keeps those acquired for this member
 *	next poll	share_acknowledge() queues their acknowledgements for the same leader
 *
 * ShareFetch and ShareAcknowledge both belong to the share session with a broker and advance its
 * epoch, so only one is in flight at a time. If the connection breaks or the broker evicts the
 * session, all its acquired records are released, and the next ShareFetch opens a new session. That
 * fetch is not sent while the caller has records, so an acknowledgement never goes to a later
 * session than the one that acquired the record.
 *
 * The last acknowledgements of a fetch are usually piggybacked on the next ShareFetch. That fetch
 * does not wait for records, so their result is known as early as from a ShareAcknowledge.
 * Source: clients/.../consumer/internals/ShareConsumeRequestManager.java,
 * ShareSessionHandler.java */
#define SAY_PLACE "client/share"
#include "client/consumer/consumer_int.h"

#include "base/mem.h"
#include "base/warning.h"
#include "client/partition_index.h"
#include "wire/codec.h"
#include "wire/old_batch.h"

/* Each ShareAcknowledge costs the broker a state write. A caller that takes all records of a fetch
 * within this time acknowledges them in one request. */
#define ACK_LINGER_MS 5

static void share_send(struct fetcher *f, int16_t api_key);

/* ---- Acknowledgements ------------------------------------------------------------------------ */

static int ack_order(const void *left, const void *right)
{
	const struct acknowledgement *a = left, *b = right;
	int order = uuid_cmp(a->topic_id, b->topic_id);

	if (order == 0)
		order = (a->partition > b->partition) - (a->partition < b->partition);
	return order ? order
		     : (a->first_offset > b->first_offset) - (a->first_offset < b->first_offset);
}

static bool ack_is_with(const struct acknowledgement *a, const struct acknowledgement *b)
{
	return a->partition == b->partition && uuid_eq(a->topic_id, b->topic_id);
}

/* Queues an acknowledgement, merged with the previous unsent one where possible. */
static void ack_add(const struct acquisition *from, int64_t first_offset, int64_t last_offset,
		    enum acknowledge_type type)
{
	struct fetcher *f = from->from;
	struct acknowledgement ack = {from->topic_id, from->partition, first_offset, last_offset,
				      type};
	struct acknowledgement *last =
		f->ack_count > f->ack_sent_count ? &f->acks[f->ack_count - 1] : NULL;

	if (first_offset > last_offset)
		return;
	if (last && last->type == type && ack_is_with(last, &ack) &&
	    last->last_offset + 1 == first_offset) {
		last->last_offset = last_offset;
		return;
	}
	f->acks = grow_array(f->acks, f->ack_count, &f->ack_cap, sizeof(*f->acks));
	f->acks[f->ack_count++] = ack;
}

/* Reports the result of one partition's acknowledgements to the caller. */
static void ack_tell(struct consumer *k, const struct acknowledgement *list, size_t count, int code)
{
	const struct client_topic *t = client_topic_by_id(k->client, list->topic_id);
	struct str topic = t ? t->name : STR_LIT("a deleted topic");
	int64_t lost = 0;

	for (size_t i = 0; i < count; i++)
		if (list[i].type == ACKNOWLEDGE_ACCEPT || list[i].type == ACKNOWLEDGE_REJECT)
			lost += list[i].last_offset - list[i].first_offset + 1;
	if (code && lost > 0 && k->phase == CONSUMER_CLOSING)
		k->close_ack_error = code;
	if (k->options.acknowledged)
		k->options.acknowledged(k->options.ctx, topic, list, count, code);
	else if (code && lost > 0)
		warning(WARN_EVENT,
			"%.*s-%d: %lld record%s will be redelivered, the broker rejected the "
			"acknowledgement: %s",
			STR(topic), list->partition, (long long)lost, lost == 1 ? "" : "s",
			kafka_error_text(code));
}

static struct str ack_topic_key(const struct uuid *topic_id)
{
	return (struct str){(const char *)topic_id->bytes, sizeof(topic_id->bytes)};
}

static int ack_code(const struct partition_index *codes, const struct acknowledgement *a)
{
	const int16_t *code =
		partition_index_find(codes, ack_topic_key(&a->topic_id), a->partition);

	return code ? *code : KERR_INVALID_RECORD_STATE;
}

/* Whether the broker failed transiently to persist it, and the acquisition locks still hold. */
static bool ack_may_retry(const struct fetcher *f, int code)
{
	const struct consumer *k = f->consumer;

	return kafka_error_is_retriable(code) && !kafka_error_wants_metadata(code) &&
	       k->phase != CONSUMER_CLOSING && client_now(k->client) < f->lock_end_ms;
}

/* Completes or retries the sent acknowledgements. `codes` has each partition's error; if it is
 * NULL, `code` applies to all. */
static void acks_answered(struct fetcher *f, struct partition_index *codes, int code)
{
	size_t sent = f->ack_sent_count, kept = 0, count;

	if (codes)
		partition_index_sort(codes);
	for (size_t i = 0; i < sent; i += count) {
		for (count = 1; i + count < sent && ack_is_with(&f->acks[i], &f->acks[i + count]);)
			count++;
		if (codes)
			code = ack_code(codes, &f->acks[i]);
		if (codes && ack_may_retry(f, code)) {
			memmove(&f->acks[kept], &f->acks[i], count * sizeof(*f->acks));
			kept += count;
		} else {
			ack_tell(f->consumer, &f->acks[i], count, code);
		}
	}
	for (size_t i = sent; i < f->ack_count; i++)
		f->acks[kept + i - sent] = f->acks[i];
	f->ack_count -= sent - kept;
	f->ack_sent_count = 0;
	if (kept > 0)
		f->not_before_ms = client_now(f->consumer->client) +
				   client_backoff_ms(f->consumer->client, ++f->fail_count);
}

/* Marks all queued acknowledgements as sent, sorted as the request lists them. */
static void acks_take(struct fetcher *f)
{
	if (f->ack_count > 0)
		qsort(f->acks, f->ack_count, sizeof(*f->acks), ack_order);
	f->ack_sent_count = f->ack_count;
}

/* Acknowledges as `type` all acquired records up to `last_offset` that were not delivered. */
static void share_say(struct fetched *f, int64_t last_offset, enum acknowledge_type type)
{
	for (; f->acquired_at < f->acquired_count; f->acquired_at++) {
		struct share_fetch_response_acquired_records *a = &f->acquired[f->acquired_at];

		ack_add(&f->acquisition, a->first_offset, MIN(a->last_offset, last_offset), type);
		if (a->last_offset > last_offset) {
			a->first_offset = MAX(a->first_offset, last_offset + 1);
			return;
		}
	}
}

void share_release(struct fetched *f)
{
	share_say(f, INT64_MAX, ACKNOWLEDGE_RELEASE);
}

void share_acknowledge(struct consumer *k)
{
	bool is_released = k->settings.is_explicit || k->phase == CONSUMER_CLOSING;

	for (size_t i = 0; i < k->delivery_count; i++) {
		enum acknowledge_type type = k->deliveries[i].acknowledge;

		if (type == ACKNOWLEDGE_NONE)
			type = is_released ? ACKNOWLEDGE_RELEASE : ACKNOWLEDGE_ACCEPT;
		ack_add(&k->delivered, k->records[i].offset, k->records[i].offset, type);
	}
	k->delivery_count = 0;
	if (k->current && k->current->acquired_at == k->current->acquired_count)
		decode_close(k);
}

/* ---- Decoding -------------------------------------------------------------------------------- */

/* A record whose lock has expired is skipped only on its first delivery, which is never its last.
 * After a later one the broker may have archived it: the delivery limit is not known here. */
bool share_open(struct fetched *f)
{
	bool is_expired =
		client_now(f->acquisition.from->consumer->client) >= f->acquisition.lock_end_ms;

	while (is_expired && f->acquired_at < f->acquired_count &&
	       f->acquired[f->acquired_at].delivery_count == 1)
		f->acquired_at++;
	if (f->acquired_at == f->acquired_count)
		return false;
	f->part->position = f->acquired[f->acquired_at].first_offset;
	return true;
}

bool share_take(struct consumer *k, struct fetched *f, int64_t offset)
{
	struct share_fetch_response_acquired_records *a;

	share_say(f, offset - 1, ACKNOWLEDGE_GAP);
	a = &f->acquired[f->acquired_at];
	if (f->acquired_at == f->acquired_count || offset < a->first_offset)
		return false;
	k->deliveries = grow_array(k->deliveries, k->delivery_count, &k->delivery_cap,
				   sizeof(*k->deliveries));
	k->deliveries[k->delivery_count++] =
		(struct share_delivery){a->delivery_count, ACKNOWLEDGE_NONE};
	k->delivered = f->acquisition;
	if (a->first_offset++ == a->last_offset)
		f->acquired_at++;
	return true;
}

void share_end(struct fetched *f, int rc)
{
	struct batch b;

	/* The remaining acquired offsets are gaps, unless the last batch is incomplete. */
	if (rc == 0 && f->len == 0)
		share_say(f, INT64_MAX, ACKNOWLEDGE_GAP);
	/* A corrupt batch is rejected, since no other member could read it either. The others are
	 * released, including one that cannot be decompressed here: another client may have higher
	 * limits. With an invalid header, the batch's last offset is unknown. */
	if (rc == E_CORRUPT && f->open_data &&
	    batch_parse_any(&b, f->open_data, f->open_len) == 0 && batch_check(&b) == 0)
		share_say(f, batch_last_offset(&b), ACKNOWLEDGE_REJECT);
}

/* ---- The session ----------------------------------------------------------------------------- */

static void session_end(struct fetcher *f, int code)
{
	f->session_epoch = 0;
	f->session_part_count = 0;
	acks_take(f);
	acks_answered(f, NULL, code);
}

/* Fails the acknowledgements of records that were acquired in a session that is lost. */
static void session_check(struct fetcher *f)
{
	if (!f->in_flight && f->session_epoch == 0 && f->ack_count > 0)
		session_end(f, KERR_SHARE_SESSION_NOT_FOUND);
}

/* Sends the final request, with the remaining acknowledgements, unless another is in flight. */
static void session_close(struct fetcher *f)
{
	session_check(f);
	if (f->in_flight || f->session_epoch == 0)
		return;
	f->session_epoch = -1;
	share_send(f, API_SHARE_ACKNOWLEDGE);
}

/* After a response was handled. */
static void session_continue(struct fetcher *f)
{
	call_fini(&f->call);
	if (f->consumer->phase == CONSUMER_CLOSING)
		session_close(f);
	else
		consumer_pump(f->consumer);
}

/* Handles the top-level result of a request. Returns whether the session continues. */
static bool session_answered(struct fetcher *f, int code, struct str message)
{
	struct consumer *k = f->consumer;
	bool was_open = f->session_epoch > 0;
	struct err err = {0};

	f->in_flight = false;
	if (f->call.rc < 0) {
		session_end(f, KERR_NETWORK_EXCEPTION);
		fetcher_failed(f);
		return false;
	}
	fetcher_back(f);
	if (!code) {
		f->fail_count = 0;
		f->session_epoch = f->session_epoch == INT32_MAX ? 1 : f->session_epoch + 1;
		return true;
	}
	session_end(f, code);
	if (code == KERR_SHARE_SESSION_NOT_FOUND || code == KERR_INVALID_SHARE_SESSION_EPOCH)
		return false;
	f->not_before_ms = client_now(k->client) + client_backoff_ms(k->client, ++f->fail_count);
	client_refresh(k->client);
	/* Apache's broker with an authorizer fails a whole request that names a deleted topic. */
	if (kafka_error_is_retriable(code) || (code == KERR_UNKNOWN_SERVER_ERROR && was_open))
		return false;
	err_set(&err, E_KAFKA, "group %.*s: %.*s", STR(k->member.group),
		STR(message.len ? message : str_of(kafka_error_text(code))));
	err.kafka_error = code;
	consumer_error(k, E_KAFKA, &err);
	return false;
}

/* ---- ShareAcknowledge ------------------------------------------------------------------------ */

static struct share_acknowledge_request *acknowledge_request(struct fetcher *f)
{
	struct share_acknowledge_request *req;
	struct share_acknowledge_request_acknowledge_topic *topic = NULL;
	struct share_acknowledge_request_acknowledge_partition *parts, *part = NULL;
	struct share_acknowledge_request_acknowledgement_batch *batches;
	int8_t *types;

	acks_take(f);
	req = WIRE_NEW(&f->arena, share_acknowledge_request);
	req->group_id = f->consumer->member.group;
	req->member_id = str_of(f->consumer->member.id);
	req->share_session_epoch = f->session_epoch;
	req->topics = WIRE_ARRAY(&f->arena, share_acknowledge_request_acknowledge_topic,
				 f->ack_count + 1);
	parts = WIRE_ARRAY(&f->arena, share_acknowledge_request_acknowledge_partition,
			   f->ack_count + 1);
	batches = WIRE_ARRAY(&f->arena, share_acknowledge_request_acknowledgement_batch,
			     f->ack_count + 1);
	types = arena_alloc(&f->arena, f->ack_count + 1);
	for (size_t i = 0; i < f->ack_count; i++) {
		const struct acknowledgement *a = &f->acks[i];

		if (!topic || !uuid_eq(topic->topic_id, a->topic_id)) {
			topic = &req->topics[req->topics_count++];
			topic->topic_id = a->topic_id;
			topic->partitions = parts;
		}
		if (i == 0 || !ack_is_with(a, a - 1)) {
			part = parts++;
			topic->partitions_count++;
			part->partition_index = a->partition;
			part->acknowledgement_batches = &batches[i];
		}
		part->acknowledgement_batches_count++;
		types[i] = (int8_t)a->type;
		batches[i].first_offset = a->first_offset;
		batches[i].last_offset = a->last_offset;
		batches[i].acknowledge_types = &types[i];
		batches[i].acknowledge_types_count = 1;
	}
	return req;
}

static void acknowledge_prepare(struct call *call, int16_t version)
{
	struct fetcher *f = call->owner;

	(void)version;
	arena_reset(&f->arena);
	call->request = acknowledge_request(f);
}

static void acknowledge_answered(struct fetcher *f, const struct share_acknowledge_response *r)
{
	struct partition_index codes = {.arena = &f->arena};

	for (int32_t i = 0; i < r->responses_count; i++)
		for (int32_t j = 0; j < r->responses[i].partitions_count; j++)
			partition_index_add(&codes, ack_topic_key(&r->responses[i].topic_id),
					    r->responses[i].partitions[j].partition_index,
					    &r->responses[i].partitions[j].error_code);
	acks_answered(f, &codes, 0);
}

static void acknowledge_done(struct call *call)
{
	struct fetcher *f = call->owner;
	const struct share_acknowledge_response *r = call->response;
	bool goes_on = session_answered(f, r ? r->error_code : 0, r ? r->error_message : STR_NULL);

	if (r && goes_on)
		acknowledge_answered(f, r);
	session_continue(f);
}

/* ---- ShareFetch ------------------------------------------------------------------------------ */

static int session_part_order(const void *left, const void *right)
{
	const struct session_part *a = left, *b = right;
	int order = uuid_cmp(a->topic_id, b->topic_id);

	return order ? order : (a->index > b->index) - (a->index < b->index);
}

static void fetch_add(struct fetcher *f, struct share_fetch_request *req,
		      struct session_part *parts, size_t count)
{
	struct share_fetch_request_fetch_partition *p =
		WIRE_ARRAY(&f->arena, share_fetch_request_fetch_partition, count);
	struct share_fetch_request_fetch_topic *topic = NULL;

	qsort(parts, count, sizeof(*parts), session_part_order);
	req->topics = WIRE_ARRAY(&f->arena, share_fetch_request_fetch_topic, count);
	for (size_t i = 0; i < count; i++) {
		if (!topic || !uuid_eq(topic->topic_id, parts[i].topic_id)) {
			topic = &req->topics[req->topics_count++];
			topic->topic_id = parts[i].topic_id;
			topic->partitions = &p[i];
		}
		topic->partitions[topic->partitions_count++].partition_index = parts[i].index;
	}
}

static void fetch_forget(struct fetcher *f, struct share_fetch_request *req,
			 struct session_part *parts, size_t count)
{
	int32_t *indexes = arena_array(&f->arena, count, sizeof(*indexes));
	struct share_fetch_request_forgotten_topic *topic = NULL;

	qsort(parts, count, sizeof(*parts), session_part_order);
	req->forgotten_topics_data =
		WIRE_ARRAY(&f->arena, share_fetch_request_forgotten_topic, count);
	for (size_t i = 0; i < count; i++) {
		if (!topic || !uuid_eq(topic->topic_id, parts[i].topic_id)) {
			topic = &req->forgotten_topics_data[req->forgotten_topics_data_count++];
			topic->topic_id = parts[i].topic_id;
			topic->partitions = &indexes[i];
		}
		topic->partitions[topic->partitions_count++] = parts[i].index;
	}
}

static bool fetch_wants(const struct fetcher *f, struct kpart *part, int64_t now)
{
	return part->not_before_ms <= now && node_of_part(f->consumer, part, now) == f->node_id;
}

/* NULL: it is no longer assigned. */
static struct kpart *fetch_find_part(struct consumer *k, struct session_part p)
{
	const struct client_topic *t = client_topic_by_id(k->client, p.topic_id);

	return t ? consumer_part(k, t->name, p.index) : NULL;
}

/* A fetch that carries acknowledgements cannot wait for fetch.min.bytes or change the session's
 * partitions. Retries and releases are sent alone, so that they take effect before more records are
 * acquired. So are all acknowledgements of a caller with an `acknowledged` callback: it may stop
 * after a result, and records acquired by the same request would lose a delivery attempt. */
static bool fetch_can_acknowledge(struct fetcher *f, int64_t now)
{
	struct consumer *k = f->consumer;
	size_t wanted_count = 0;
	struct kpart *part;

	if (k->settings.is_record_limit || k->settings.min_bytes > 1 || f->fail_count > 0 ||
	    k->options.acknowledged)
		return false;
	for (size_t i = 0; i < f->ack_count; i++)
		if (f->acks[i].type == ACKNOWLEDGE_RELEASE)
			return false;
	for (size_t i = 0; i < f->session_part_count; i++) {
		part = fetch_find_part(k, f->session_parts[i]);
		if (!part || !fetch_wants(f, part, now))
			return false;
	}
	LIST_FOREACH (&k->part_list, part, struct kpart, link)
		wanted_count += fetch_wants(f, part, now);
	return wanted_count == f->session_part_count;
}

/* Lists the partitions that are added to the session, and those that it forgets. */
static void fetch_session(struct fetcher *f, struct share_fetch_request *req)
{
	struct consumer *k = f->consumer;
	int64_t now = client_now(k->client);
	size_t old_count = f->session_part_count, gone_count = 0, kept_count;
	struct session_part *gone = arena_array(&f->arena, old_count, sizeof(*gone));
	struct kpart *part;

	LIST_FOREACH (&k->part_list, part, struct kpart, link) {
		part->is_wanted = fetch_wants(f, part, now);
		part->session = NULL;
	}
	f->session_part_count = 0;
	for (size_t i = 0; i < old_count; i++) {
		struct session_part old = f->session_parts[i];

		part = fetch_find_part(k, old);
		if (part && part->is_wanted) {
			part->session = f;
			f->session_parts[f->session_part_count++] = old;
		} else {
			gone[gone_count++] = old;
		}
	}
	fetch_forget(f, req, gone, gone_count);
	kept_count = f->session_part_count;
	LIST_FOREACH (&k->part_list, part, struct kpart, link) {
		if (!part->is_wanted || part->session == f || uuid_is_zero(part->metadata->id))
			continue;
		f->session_parts = grow_array(f->session_parts, f->session_part_count,
					      &f->session_part_cap, sizeof(*f->session_parts));
		f->session_parts[f->session_part_count++] =
			(struct session_part){part->metadata->id, part->index};
	}
	if (f->session_part_count > kept_count)
		fetch_add(f, req, &f->session_parts[kept_count],
			  f->session_part_count - kept_count);
}

static void fetch_prepare(struct call *call, int16_t version)
{
	struct fetcher *f = call->owner;
	struct consumer *k = f->consumer;
	struct share_fetch_request *req;

	(void)version;
	arena_reset(&f->arena);
	req = WIRE_NEW(&f->arena, share_fetch_request);
	if (f->ack_count > 0)
		wire_convert(&share_fetch_request_struct, req, &share_acknowledge_request_struct,
			     acknowledge_request(f), &f->arena);
	else
		fetch_session(f, req);
	req->group_id = k->member.group;
	req->member_id = str_of(k->member.id);
	req->share_session_epoch = f->session_epoch;
	req->max_wait_ms = f->ack_count > 0 ? 0 : k->settings.max_wait_ms;
	req->min_bytes = k->settings.min_bytes;
	req->max_bytes = fetcher_max_bytes(f);
	req->max_records = req->batch_size = (int32_t)k->settings.records_max;
	req->share_acquire_mode = k->settings.is_record_limit;
	call->request = req;
	f->asked_ms = client_now(k->client);
}

static void fetch_take(struct fetcher *f, struct uuid topic_id,
		       const struct share_fetch_response_partition_data *d)
{
	struct consumer *k = f->consumer;
	const struct client_topic *t = client_topic_by_id(k->client, topic_id);
	struct kpart *part = t ? consumer_part(k, t->name, d->partition_index) : NULL;
	bool is_revoked = t && !part;
	struct fetched *in;

	if (part && d->error_code) {
		bool has_leader = d->error_code == KERR_NOT_LEADER_OR_FOLLOWER ||
				  d->error_code == KERR_FENCED_LEADER_EPOCH;

		part->last_error = d->error_code;
		fetch_part_failed(k, part, d->error_code,
				  has_leader ? d->current_leader.leader_id : -1,
				  d->current_leader.leader_epoch);
	}
	if (d->acquired_records_count == 0)
		return;
	if (is_revoked)
		part = consumer_part_add(k, t->name, d->partition_index);
	in = xcalloc(1, sizeof(*in));
	in->part = part;
	in->frame = slice_ref(f->call.frame);
	in->data = d->records.data;
	in->len = in->bytes = d->records.len;
	in->high_watermark = in->last_stable_offset = in->log_start_offset = -1;
	in->acquisition = (struct acquisition){
		.from = f,
		.lock_end_ms = f->lock_end_ms,
		.topic_id = topic_id,
		.partition = d->partition_index,
	};
	in->acquired_count = (size_t)d->acquired_records_count;
	in->acquired = xmemdup(d->acquired_records, in->acquired_count * sizeof(*in->acquired));
	fetched_add(k, in);
	if (!part)
		fetched_free(k, in); /* the topic was deleted meanwhile */
	else if (is_revoked)
		consumer_part_remove(k, part); /* lasts until the records are handed out */
	else
		part->fail_count = 0;
}

static void fetch_acks_answered(struct fetcher *f, const struct share_fetch_response *r)
{
	struct partition_index codes = {.arena = &f->arena};

	for (int32_t i = 0; i < r->responses_count; i++)
		for (int32_t j = 0; j < r->responses[i].partitions_count; j++)
			partition_index_add(&codes, ack_topic_key(&r->responses[i].topic_id),
					    r->responses[i].partitions[j].partition_index,
					    &r->responses[i].partitions[j].acknowledge_error_code);
	acks_answered(f, &codes, 0);
}

/* A response may omit a partition that has recovered and has no records. */
static void fetch_clear_errors(struct fetcher *f)
{
	struct consumer *k = f->consumer;
	struct kpart *part;

	LIST_FOREACH (&k->part_list, part, struct kpart, link)
		if (part->last_error && part->not_before_ms <= f->asked_ms &&
		    node_of_part(k, part, client_now(k->client)) == f->node_id)
			part->last_error = 0;
}

/* Records of one partition can use up the limits, so only an empty response shows that the others
 * have none. */
static void fetch_note_drained(struct fetcher *f, const struct share_fetch_response *r)
{
	bool is_empty = true;

	for (int32_t i = 0; i < r->responses_count; i++)
		for (int32_t j = 0; j < r->responses[i].partitions_count; j++)
			is_empty &= r->responses[i].partitions[j].acquired_records_count == 0;
	for (size_t i = 0; i < f->session_part_count; i++) {
		struct kpart *part = fetch_find_part(f->consumer, f->session_parts[i]);

		if (part)
			part->is_drained = is_empty && !part->last_error;
	}
}

static void fetch_done(struct call *call)
{
	struct fetcher *f = call->owner;
	const struct share_fetch_response *r = call->response;
	bool goes_on = session_answered(f, r ? r->error_code : 0, r ? r->error_message : STR_NULL);

	if (r && goes_on) {
		/* The latest time at which the locks can have begun. A record that is skipped while
		 * it is still ours uses up a delivery attempt. */
		int64_t locked_ms = MIN(client_now(f->consumer->client),
					f->asked_ms + f->consumer->settings.max_wait_ms);

		fetch_acks_answered(f, r);
		fetch_clear_errors(f);
		f->lock_end_ms = locked_ms + r->acquisition_lock_timeout_ms;
		f->ack_due_ms = client_now(f->consumer->client) + ACK_LINGER_MS;
		for (int32_t i = 0; i < r->responses_count; i++)
			for (int32_t j = 0; j < r->responses[i].partitions_count; j++)
				fetch_take(f, r->responses[i].topic_id,
					   &r->responses[i].partitions[j]);
		fetch_note_drained(f, r);
	}
	session_continue(f);
}

/* ---- Scheduling ------------------------------------------------------------------------------ */

static bool share_is_idle(void *ctx)
{
	struct consumer *k = ctx;
	struct fetcher *f;

	MAP_FOREACH (&k->fetchers, f, struct fetcher, map_node)
		if (f->in_flight)
			return false;
	return true;
}

static void share_send(struct fetcher *f, int16_t api_key)
{
	struct consumer *k = f->consumer;
	bool is_fetch = api_key == API_SHARE_FETCH;

	f->call = (struct call){
		.target = TO_NODE(f->node_id),
		.api_key = api_key,
		.timeout_ms = -1,
		.attempt_ms = k->settings.max_wait_ms +
			      client_config_int(k->client->cfg, CC_REQUEST_TIMEOUT_MS),
		.is_fetch = true, /* for both APIs: the session belongs to one connection */
		.no_retry = true,
		.prepare = is_fetch ? fetch_prepare : acknowledge_prepare,
		.done = is_fetch ? fetch_done : acknowledge_done,
		.owner = f,
	};
	f->in_flight = true;
	k->stats.fetch_count += is_fetch;
	client_request(k->client, &f->call);
}

void share_pump(struct consumer *k, int64_t now, int64_t *wake_ms)
{
	bool has_records = k->current || !list_empty(&k->fetched) || k->delivery_count > 0;
	struct fetcher *f;
	struct kpart *part;

	MAP_FOREACH (&k->fetchers, f, struct fetcher, map_node) {
		int64_t due_ms = MAX(f->not_before_ms, has_records ? f->ack_due_ms : 0);

		session_check(f);
		if (f->in_flight || f->ack_count == 0)
			continue;
		if (due_ms > now)
			*wake_ms = MIN(*wake_ms, due_ms);
		else if (!has_records && fetch_can_acknowledge(f, now))
			share_send(f, API_SHARE_FETCH);
		else
			share_send(f, API_SHARE_ACKNOWLEDGE);
	}
	/* Do not prefetch: the acquisition locks of buffered records would already be running. A
	 * caller that was woken may not poll again. */
	if (has_records || k->is_woken)
		return;
	if (k->settings.is_record_limit && !share_is_idle(k))
		return;
	LIST_FOREACH (&k->part_list, part, struct kpart, link) {
		int32_t node_id = node_of_part(k, part, now);

		if (node_id < 0) {
			meta_refresh_missing(k->client);
			continue;
		}
		f = fetcher_of(k, node_id);
		if (f->in_flight)
			continue;
		if (MAX(f->not_before_ms, part->not_before_ms) > now)
			*wake_ms = MIN(*wake_ms, MAX(f->not_before_ms, part->not_before_ms));
		else
			share_send(f, API_SHARE_FETCH);
		if (!k->settings.is_record_limit || !f->in_flight)
			continue;
		/* One leader at a time: together they would exceed the record limit. The next fetch
		 * starts with the next partition. */
		list_remove(&part->link);
		list_push_back(&k->part_list, &part->link);
		return;
	}
}

/* Waits for fetches in flight: records that they acquire after the session is closed would stay
 * locked with no consumer. A fetch that takes too long is cancelled unless it carries
 * acknowledgements, and its session ends with the connection. */
int share_close(struct consumer *k, struct err *err)
{
	struct fetcher *f;
	int rc;

	share_acknowledge(k);
	MAP_FOREACH (&k->fetchers, f, struct fetcher, map_node)
		session_close(f);
	rc = client_wait(k->client, share_is_idle, k, CONSUMER_CLOSE_MS);
	MAP_FOREACH (&k->fetchers, f, struct fetcher, map_node) {
		if (f->in_flight && f->call.api_key == API_SHARE_FETCH && f->ack_count == 0) {
			client_cancel(&f->call);
			f->in_flight = false;
		}
	}
	if (rc == E_TIMEOUT)
		rc = client_wait(k->client, share_is_idle, k, CONSUMER_CLOSE_MS);
	if (rc < 0)
		return err_set(err, rc, "closing share sessions: %s", err_text(rc));
	if (!k->close_ack_error)
		return 0;
	err_set(err, E_KAFKA, "acknowledging records of group %.*s: %s", STR(k->member.group),
		kafka_error_text(k->close_ack_error));
	if (err)
		err->kafka_error = k->close_ack_error;
	return E_KAFKA;
}
