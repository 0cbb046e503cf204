/* Where to begin: the group's committed offset, else what auto.offset.reset says, which ListOffsets
 * turns into an offset. */
#define SAY_PLACE "client/position"
#include "client/consumer/consumer_int.h"
#include "client/consumer/retention.h"
#include "client/offsets.h"
#include "client/positions.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/warning.h"

static struct offset_call *offset_call_new(struct consumer *k)
{
	struct offset_call *oc = xcalloc(1, sizeof(*oc));

	oc->consumer = k;
	arena_init(&oc->arena);
	list_push_back(&k->offset_calls, &oc->link);
	return oc;
}

void offset_call_free(struct offset_call *oc)
{
	for (size_t i = 0; i < oc->part_count; i++) {
		struct kpart *part =
			consumer_part(oc->consumer, oc->parts[i].topic, oc->parts[i].index);

		if (part && part->asked_in == oc)
			part->asked_in = NULL;
	}
	list_remove(&oc->link);
	call_fini(&oc->call);
	arena_fini(&oc->arena);
	free(oc->parts);
	free(oc);
}

void position_fini(struct consumer *k)
{
	struct offset_call *oc;

	LIST_FOREACH(&k->offset_calls, oc, struct offset_call, link)
	{
		client_cancel(&oc->call);
		offset_call_free(oc);
	}
}

struct offset_call *offset_call_for(struct consumer *k, struct list_node *unsent, int32_t leader)
{
	struct offset_call *oc;

	LIST_FOREACH (unsent, oc, struct offset_call, link)
		if (oc->node_id == leader)
			return oc;
	oc = offset_call_new(k);
	oc->node_id = leader;
	list_remove(&oc->link);
	list_push_back(unsent, &oc->link);
	return oc;
}

struct offset_part *offset_call_add(struct offset_call *oc, struct kpart *part)
{
	oc->parts = grow_array(oc->parts, oc->part_count, &oc->part_cap, sizeof(*oc->parts));
	part->asked_in = oc;
	part->asked_index = oc->part_count++;
	oc->parts[part->asked_index] = (struct offset_part){
		.topic = str_dup(&oc->arena, part->topic),
		.index = part->index,
		.seek_count = part->seek_count,
		.timestamp = part->reset_timestamp,
	};
	return &oc->parts[part->asked_index];
}

void offset_calls_send(struct consumer *k, struct list_node *unsent, const struct call *model)
{
	struct offset_call *oc;

	LIST_FOREACH (unsent, oc, struct offset_call, link) {
		list_remove(&oc->link);
		list_push_back(&k->offset_calls, &oc->link);
		oc->call = *model;
		oc->call.target = TO_NODE(oc->node_id);
		oc->call.timeout_ms = -1;
		oc->call.no_retry = true;
		oc->call.owner = oc;
		client_request(k->client, &oc->call);
	}
}

struct kpart *offset_call_find(const struct offset_call *oc, struct str topic, int32_t index)
{
	struct kpart *part = consumer_part(oc->consumer, topic, index);

	if (!part || part->asked_in != oc)
		return NULL;
	return oc->parts[part->asked_index].seek_count == part->seek_count ? part : NULL;
}

/* The partition that was asked about, if it still waits for this answer. */
static struct kpart *offset_call_part(struct offset_call *oc, struct str topic, int32_t index)
{
	struct kpart *part = offset_call_find(oc, topic, index);

	return part && part->state == PART_ASKING ? part : NULL;
}

static void part_retry(struct consumer *k, struct kpart *part, enum part_state state)
{
	part->state = state;
	part->not_before_ms = client_now(k->client) +
			      client_backoff_ms(k->client, ++part->fail_count);
}

void position_refused(struct consumer *k, const struct kpart *part, int code)
{
	struct err err = {0};

	err_set(&err, E_KAFKA, "%.*s-%d: %s", STR(part->topic), part->index,
		kafka_error_text(code));
	err.kafka_error = code;
	consumer_error(k, E_KAFKA, &err);
}

static void part_begin(struct kpart *part, int64_t offset)
{
	part->state = PART_READY;
	part->is_out_of_range = false;
	part->position = part->fetch_offset = offset;
	part->position_epoch = part->fetched_epoch = part->checked_epoch = -1;
	part->fail_count = 0;
	part->not_before_ms = 0;
}

static bool part_is_of_new_topic(const struct consumer *k, const struct kpart *part)
{
	return k->settings.resumes_at_oldest && k->options.is_topic_new &&
	       k->options.is_topic_new(k->options.ctx, part->topic);
}

void position_reset(struct consumer *k, struct kpart *part)
{
	struct err err = {0};

	part->seek_count++;
	part->is_checking = false;
	commit_invalidate(k, part);
	decode_drop(k, part);
	if (k->settings.reset == RESET_NONE) {
		part->state = PART_STUCK;
		err_set(&err, E_KAFKA,
			"%.*s-%d: no valid offset to start from, and auto.offset.reset is none",
			STR(part->topic), part->index);
		err.kafka_error = KERR_OFFSET_OUT_OF_RANGE;
		consumer_error(k, E_KAFKA, &err);
		return;
	}
	part->state = PART_RESET;
	if (k->settings.reset == RESET_BY_DURATION)
		part->reset_timestamp = MAX(clock_wall_ms() - k->settings.reset_duration_ms, 0);
	else if (k->settings.reset == RESET_EARLIEST || part_is_of_new_topic(k, part))
		part->reset_timestamp = OFFSET_BEGINNING;
	else
		part->reset_timestamp = OFFSET_END;
}

void position_out_of_range(struct consumer *k, struct kpart *part)
{
	position_reset(k, part);
	part->is_out_of_range = part->state == PART_RESET;
	if (part->is_out_of_range && k->settings.resumes_at_oldest)
		part->reset_timestamp = OFFSET_BEGINNING;
}

/* Transaction markers and compaction leave fewer records than offsets, so the count is an upper
 * bound. A caller that reads whole batches accounts for gaps itself. */
static void position_warn_of_reset(const struct consumer *k, const struct kpart *part,
				   int64_t offset)
{
	long long missed_count = offset - part->position;

	if (k->options.whole_batches || missed_count == 0)
		return;
	if (missed_count < 0)
		warning(WARN_EVENT,
			"%.*s-%d: offset %lld is out of range: continuing at offset %lld",
			STR(part->topic), part->index, (long long)part->position,
			(long long)offset);
	else
		warning(WARN_EVENT,
			"%.*s-%d: offset %lld no longer exists: missed up to %lld record%s, "
			"continuing at offset %lld (%s)",
			STR(part->topic), part->index, (long long)part->position, missed_count,
			missed_count == 1 ? "" : "s", (long long)offset,
			part->reset_timestamp == OFFSET_BEGINNING ? "the oldest"
								  : "see auto.offset.reset");
}

static void position_begin_recreated(struct consumer *k, struct kpart *part)
{
	warning(WARN_EVENT, "%.*s-%d: the topic was deleted and created again", STR(part->topic),
		part->index);
	consumer_part_seek(k, part, OFFSET_BEGINNING);
	if (k->settings.reset == RESET_NONE)
		position_reset(k, part);
}

/* Every record of the new topic was written after the consumer began, so none is skipped.
 * Topic ids have no order, so a lagging broker's old id looks like a new topic too: the position
 * is kept in case its id returns. */
static void position_restart(struct consumer *k, struct kpart *part, struct uuid id)
{
	int64_t resumed = uuid_eq(id, part->former_topic_id) ? part->former_position : OFFSET_NONE;

	part->former_topic_id = part->topic_id;
	part->former_position = part->state == PART_READY ? part->position : OFFSET_NONE;
	part->high_watermark = part->last_stable_offset = -1;
	part->log_start_offset = part->preferred_node = -1;
	commit_invalidate(k, part);
	fetch_part_gone(k, part);
	if (resumed != OFFSET_NONE)
		consumer_part_seek(k, part, resumed);
	else
		position_begin_recreated(k, part);
}

void position_check_topics(struct consumer *k)
{
	bool is_assigned_by_id = k->member.is_modern && k->mode != CONSUME_ASSIGNED;
	struct kpart *part;

	LIST_FOREACH (&k->part_list, part, struct kpart, link) {
		struct uuid id = part->metadata->id;

		if (!part_is_displaced(part))
			continue;
		if (is_assigned_by_id) {
			/* The new topic's partition may be another member's. */
			k->member.modern.has_target = true;
			continue;
		}
		if (!uuid_is_zero(part->topic_id) && part->position != OFFSET_NONE)
			position_restart(k, part, id);
		part->topic_id = id;
	}
}

/* ---- ListOffsets ----------------------------------------------------------------------------- */

struct position *offset_call_positions(struct offset_call *oc)
{
	struct position *at = arena_array(&oc->arena, oc->part_count, sizeof(*at));

	for (size_t i = 0; i < oc->part_count; i++)
		at[i] = (struct position){.topic = oc->parts[i].topic,
					  .partition = oc->parts[i].index,
					  .offset = oc->parts[i].timestamp,
					  .leader_epoch = oc->parts[i].epoch};
	return at;
}

static void list_prepare(struct call *call, int16_t version)
{
	struct offset_call *oc = call->owner;
	const struct consumer *k = oc->consumer;

	(void)version;
	call->request = offsets_list(k->client, &oc->arena, offset_call_positions(oc),
				     oc->part_count, k->settings.is_committed_only);
}

static void list_part_done(struct consumer *k, struct kpart *part,
			   const struct list_offsets_response_partition_response *r)
{
	/* The position is beyond the end, so retention was not the cause. */
	bool is_ahead = part->is_out_of_range && k->settings.reset == RESET_LATEST &&
			part->reset_timestamp == OFFSET_BEGINNING && r->offset < part->position;

	part->last_error = r->error_code;
	if (r->error_code == 0 && r->offset >= 0 && !is_ahead) {
		if (part->is_out_of_range)
			position_warn_of_reset(k, part, r->offset);
		part_begin(part, r->offset);
		return;
	}
	if (r->error_code == 0) {
		/* No record at or after that time or position: what comes next. */
		part->state = PART_RESET;
		part->reset_timestamp = OFFSET_END;
		return;
	}
	part_retry(k, part, PART_RESET);
	if (kafka_error_is_retriable(r->error_code))
		client_refresh(k->client);
	else
		position_refused(k, part, r->error_code);
}

static void list_done(struct call *call)
{
	struct offset_call *oc = call->owner;
	struct consumer *k = oc->consumer;
	const struct list_offsets_response *r = call->response;
	struct err err = {0};

	for (int32_t i = 0; call->rc == 0 && i < r->topics_count; i++)
		for (int32_t j = 0; j < r->topics[i].partitions_count; j++) {
			struct kpart *part = offset_call_part(
				oc, r->topics[i].name, r->topics[i].partitions[j].partition_index);

			if (part)
				list_part_done(k, part, &r->topics[i].partitions[j]);
		}
	/* What was not answered is asked once more. */
	for (size_t n = 0; n < oc->part_count; n++) {
		struct kpart *part = offset_call_part(oc, oc->parts[n].topic, oc->parts[n].index);

		if (part)
			part_retry(k, part, PART_RESET);
	}
	if (call->rc == E_AUTH || call->rc == E_UNSUPPORTED)
		consumer_error(k, call->rc, &call->err);
	else if (call->rc < 0 && reach_advertised_failed(k->client, &err))
		consumer_error(k, E_UNREACHABLE, &err);
	else if (call->rc < 0)
		client_refresh(k->client);
	offset_call_free(oc);
	consumer_pump(k);
}

static void list_pump(struct consumer *k, int64_t now, int64_t *wake_ms)
{
	struct kpart *part;
	struct list_node unsent;

	list_init(&unsent);
	LIST_FOREACH(&k->part_list, part, struct kpart, link)
	{
		const struct client_topic *t = part->metadata;
		int32_t leader = part->index >= 0 && part->index < t->partition_count
					 ? t->partitions[part->index].leader
					 : -1;

		if (part->state != PART_RESET)
			continue;
		if (part->not_before_ms > now) {
			*wake_ms = MIN(*wake_ms, part->not_before_ms);
			continue;
		}
		if (leader < 0) {
			meta_refresh_missing(k->client);
			continue;
		}
		(void)offset_call_add(offset_call_for(k, &unsent, leader), part);
		part->state = PART_ASKING;
	}
	if (!list_empty(&unsent))
		offset_calls_send(k, &unsent,
				  &(struct call){.api_key = API_LIST_OFFSETS,
						 .version_min = 1,
						 .prepare = list_prepare,
						 .done = list_done});
}

/* ---- Committed offsets ----------------------------------------------------------------------- */

/* Whether the start of an uncommitted partition depends on the other partitions of its topic. */
static bool committed_needs_topic(const struct consumer *k)
{
	return k->settings.resumes_at_oldest && k->settings.reset == RESET_LATEST;
}

/* Gives the call's partitions and, if needed, the others of their topics (free()). */
static struct position *committed_wanted(struct offset_call *oc, size_t *count)
{
	const struct position *own = offset_call_positions(oc);
	struct position *all = xmemdup(own, oc->part_count * sizeof(*own));
	size_t cap = oc->part_count;
	struct topic_positions *topics;
	int32_t topic_count = positions_by_topic(&oc->arena, own, oc->part_count, &topics);

	*count = oc->part_count;
	for (int32_t i = 0; committed_needs_topic(oc->consumer) && i < topic_count; i++) {
		struct str name = topics[i].topic;
		const struct client_topic *t = client_topic(oc->consumer->client, name);

		for (int32_t index = 0; t && index < t->partition_count; index++) {
			const struct kpart *part = consumer_part(oc->consumer, name, index);

			if (part && part->asked_in == oc)
				continue;
			all = grow_array(all, *count, &cap, sizeof(*all));
			all[(*count)++] = (struct position){.topic = name, .partition = index};
		}
	}
	return all;
}

static void committed_prepare(struct call *call, int16_t version)
{
	struct offset_call *oc = call->owner;
	size_t count;
	struct position *wanted = committed_wanted(oc, &count);
	struct offset_fetch_request *request =
		offsets_fetch(&oc->arena, version, oc->consumer->member.group, wanted, count);

	free(wanted);
	request->require_stable = version >= 7;
	call->request = request;
}

/* OFFSET_BEGINNING if the group has an offset in the topic, or is committing one. */
static int64_t committed_default_start(const struct topic_positions *t)
{
	for (const struct position *p = t->positions; p < t->positions + t->count; p++)
		if (p->offset >= 0 || p->error == KERR_UNSTABLE_OFFSET_COMMIT)
			return OFFSET_BEGINNING;
	return OFFSET_END;
}

static void committed_resume(struct consumer *k, struct kpart *part, struct position at)
{
	if (retention_is_tagged(&at, 1) && part->metadata->partition_count == 0) {
		/* It cannot be checked before the topic's id is known. */
		meta_refresh_missing(k->client);
		part_retry(k, part, PART_NEW);
	} else if (retention_decode(&at, str_of(k->client->meta.cluster_id), part->topic_id)) {
		part_begin(part, at.offset);
		part->committed = at.offset;
		part->position_epoch = part->fetched_epoch = at.leader_epoch;
	} else {
		position_begin_recreated(k, part);
	}
}

static void committed_topic(struct offset_call *oc, const struct topic_positions *t)
{
	struct consumer *k = oc->consumer;
	struct position *uncommitted = arena_array(&oc->arena, t->count, sizeof(*uncommitted));
	int64_t start = committed_default_start(t);
	size_t count = 0;

	for (const struct position *p = t->positions; p < t->positions + t->count; p++) {
		struct kpart *part = offset_call_part(oc, p->topic, p->partition);

		if (!part)
			continue;
		if (p->error) {
			part_retry(k, part, PART_NEW);
			if (!kafka_error_is_retriable(p->error))
				position_refused(k, part, p->error);
		} else if (p->offset >= 0) {
			committed_resume(k, part, *p);
		} else {
			position_reset(k, part);
			if (!committed_needs_topic(k) || part_is_of_new_topic(k, part))
				continue;
			part->reset_timestamp = start;
			uncommitted[count] = *p;
			uncommitted[count++].offset = start;
		}
	}
	if (count > 0 && k->options.uncommitted)
		k->options.uncommitted(k->options.ctx, uncommitted, count);
}

static void committed_done(struct call *call)
{
	struct offset_call *oc = call->owner;
	struct consumer *k = oc->consumer;
	struct err err = call->err;
	struct position *found = NULL;
	struct topic_positions *topics;
	size_t count = 0;
	int code = call->rc == 0 ? offsets_fetched(call, &oc->arena, &found, &count) : 0;
	int32_t topic_count = positions_by_topic(&oc->arena, found, count, &topics);

	for (int32_t i = 0; code == 0 && i < topic_count; i++)
		committed_topic(oc, &topics[i]);
	for (size_t i = 0; i < oc->part_count; i++) {
		struct kpart *part = offset_call_part(oc, oc->parts[i].topic, oc->parts[i].index);

		if (part)
			part_retry(k, part, PART_NEW);
	}
	if (code && !kafka_error_is_retriable(code)) {
		err_set(&err, E_KAFKA, "group %.*s: %s", STR(k->member.group),
			kafka_error_text(code));
		err.kafka_error = code;
		consumer_error(k, E_KAFKA, &err);
	} else if (call->rc < 0) {
		consumer_error(k, call->rc, &err);
	}
	offset_call_free(oc);
	consumer_pump(k);
}

static void committed_pump(struct consumer *k, int64_t now, int64_t *wake_ms)
{
	struct offset_call *oc = NULL;
	struct kpart *part;

	LIST_FOREACH(&k->part_list, part, struct kpart, link)
	{
		if (part->state != PART_NEW)
			continue;
		if (str_is_null(k->member.group)) {
			position_reset(k, part);
			continue;
		}
		if (part->not_before_ms > now) {
			*wake_ms = MIN(*wake_ms, part->not_before_ms);
			continue;
		}
		if (committed_needs_topic(k) && part->metadata->partition_count == 0) {
			meta_refresh_missing(k->client);
			continue;
		}
		if (!oc)
			oc = offset_call_new(k);
		(void)offset_call_add(oc, part);
		part->state = PART_ASKING;
	}
	if (!oc)
		return;
	oc->call = (struct call){
		.target = TO_GROUP(k->member.group),
		.api_key = API_OFFSET_FETCH,
		.version_min = 1,
		.version_max = 9,	/* topics by name */
		.prepare = committed_prepare,
		.done = committed_done,
		.owner = oc,
	};
	client_request(k->client, &oc->call);
}

static bool ends_are_listed(void *ctx)
{
	struct consumer *k = ctx;
	bool is_pending = false, has_position = false;
	struct kpart *part;

	LIST_FOREACH (&k->part_list, part, struct kpart, link) {
		is_pending |= part->state == PART_ASKING && part->reset_timestamp == OFFSET_END;
		has_position |= part_has_position(part);
	}
	return !is_pending || !has_position;
}

void position_await_ends(struct consumer *k)
{
	if (committed_needs_topic(k) &&
	    client_wait(k->client, ends_are_listed, k, CONSUMER_CLOSE_MS) == E_INTERRUPTED)
		client_interrupt(k->client);
}

void position_pump(struct consumer *k, int64_t now, int64_t *wake_ms)
{
	committed_pump(k, now, wake_ms);
	list_pump(k, now, wake_ms);
	epoch_pump(k, now, wake_ms);
}
