/* What brokers tell of partitions: first and end offsets, sizes, eligible leaders,
 * min.insync.replicas. */
#include "monitor/sampler_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/admin/admin_configs.h"
#include "client/admin/admin_log_dirs.h"
#include "client/offsets.h"
#include "wire/config_resource.h"

#include <stdlib.h>

/* ---- Offsets ------------------------------------------------------------------------------ */

static void offsets_answer(struct sampler *s, struct ask *ask)
{
	struct offsets_iter it = {.response = ask->call.response};
	int64_t now_us = clock_mono_us();

	while (ask->call.rc == 0 && offsets_next(&it)) {
		const struct top_topic *t = snapshot_topic(s->into, it.at.topic);
		struct top_partition *p = t ? topic_partition(t, it.at.partition) : NULL;

		if (!p || it.at.error || it.at.offset < 0)
			continue;
		if (ask->is_first_offsets) {
			p->start = it.at.offset;
		} else {
			p->end = it.at.offset;
			p->end_at_us = now_us;
		}
	}
}

void sampler_ask_offsets(struct sampler *s, int32_t node_id, bool is_first)
{
	int64_t timestamp = is_first ? OFFSET_BEGINNING : OFFSET_END;
	struct list_offsets_request *request;
	struct position *led = NULL;
	size_t count = 0, cap = 0;
	struct ask *ask;

	for (struct top_topic *t = s->into->topics; t < s->into->topics + s->into->topic_count; t++)
		for (int32_t i = 0; i < t->partition_count; i++) {
			if (t->partitions[i].leader != node_id)
				continue;
			led = grow_array(led, count, &cap, sizeof(*led));
			led[count++] = (struct position){t->name, i, .offset = timestamp};
		}
	if (count == 0)
		return;
	request = offsets_list(s->client, &s->arena, led, count, false);
	request->timeout_ms = SAMPLER_NODE_MS;
	free(led);
	ask = sampler_ask(s, node_id, API_LIST_OFFSETS, request, offsets_answer);
	ask->is_first_offsets = is_first;
	sampler_send(s, ask);
}

/* ---- Log directories ---------------------------------------------------------------------- */

static int64_t add_known(int64_t a, int64_t b)
{
	return a == NOT_KNOWN ? b : b == NOT_KNOWN ? a : a + b;
}

static void log_dir_replica(struct sampler *s, struct top_broker *b, const struct replica_iter *it)
{
	const struct top_topic *t = snapshot_topic(s->into, it->topic);
	struct top_partition *p = t ? topic_partition(t, it->partition) : NULL;

	if (!t)
		hidden_suspect(&s->hidden, it->topic);
	b->log_bytes += it->bytes;
	if (!p || it->is_future)
		return;
	if (id_is_among(p->replicas, p->replica_count, b->id)) {
		p->sized_bytes += it->bytes;
		if (++p->sized_count == p->replica_count)
			p->all_bytes = p->sized_bytes;
	}
	if (p->leader == b->id)
		p->bytes = it->bytes;
	tiers_note(&p->tiers, it, p->leader == b->id);
	if (it->wire->damage > 0) {
		p->is_damaged = true;
		p->damaged_broker = b->id;
	}
}

static void log_dirs_answer(struct sampler *s, struct ask *ask)
{
	const struct describe_log_dirs_response *r = fact_response(&s->log_dirs, &ask->call);
	struct top_broker *b = snapshot_broker(s->into, ask->node_id);
	bool has_failed_dir = false;

	if (!r || r->results_count == 0 || !b)
		return;
	b->log_bytes = 0;
	b->has_log_dirs = true;
	for (int32_t i = 0; i < r->results_count; i++) {
		const struct describe_log_dirs_response_result *dir = &r->results[i];

		has_failed_dir |= dir->error_code != KERR_NONE;
		if (dir->error_code)
			continue;
		b->disk_bytes = add_known(b->disk_bytes, dir->total_bytes);
		b->usable_bytes = add_known(b->usable_bytes, dir->usable_bytes);
	}
	for (struct replica_iter it = {.response = r}; admin_log_dirs_next(&it);)
		log_dir_replica(s, b, &it);
	/* The usable bytes stand: a failed directory has none. */
	if (has_failed_dir)
		b->log_bytes = b->disk_bytes = NOT_KNOWN;
}

void sampler_ask_log_dirs(struct sampler *s, int32_t node_id)
{
	struct call call = tiers_call(node_id);

	sampler_send(s, sampler_ask(s, node_id, call.api_key, call.request, log_dirs_answer));
}

/* ---- min.insync.replicas ------------------------------------------------------------------ */

#define MIN_ISR_CONFIG "min.insync.replicas"

static void min_isr_answer(struct sampler *s, struct ask *ask)
{
	const struct describe_configs_response *r = ask->call.response;

	for (int32_t i = 0; ask->call.rc == 0 && i < r->results_count; i++) {
		const struct describe_configs_response_result *from = &r->results[i];
		struct top_topic *t = snapshot_topic(s->into, from->resource_name);
		struct str value = admin_configs_value(from, STR_LIT(MIN_ISR_CONFIG));

		if (t && !str_is_null(value))
			t->min_isr = (int32_t)strtol(str_dup(&s->arena, value).data, NULL, 10);
	}
}

static bool topic_has_short_isr(const struct top_topic *t)
{
	for (int32_t i = 0; i < t->partition_count; i++)
		if (t->partitions[i].isr_count < t->partitions[i].replica_count)
			return true;
	return false;
}

void sampler_ask_min_isr(struct sampler *s, int32_t node_id)
{
	static const struct str key = {MIN_ISR_CONFIG, sizeof(MIN_ISR_CONFIG) - 1};
	size_t topic_count = (size_t)s->into->topic_count;
	struct str *names = arena_array(&s->arena, topic_count + 1, sizeof(*names));
	struct config_query query = {
		.type = CONFIG_RESOURCE_TOPIC, .names = names, .keys = &key, .key_count = 1};
	struct describe_configs_request *request;

	for (size_t i = 0; i < topic_count; i++)
		if (topic_has_short_isr(&s->into->topics[i]))
			names[query.count++] = s->into->topics[i].name;
	if (query.count == 0)
		return;
	request = admin_configs_request(&s->arena, &query);
	sampler_send(s, sampler_ask(s, node_id, API_DESCRIBE_CONFIGS, request, min_isr_answer));
}

/* ---- Eligible leaders of one topic -------------------------------------------------------- */

static void detail_ask(struct sampler *s, int32_t from_index);

static void detail_answer(struct sampler *s, struct ask *ask)
{
	const struct describe_topic_partitions_response *r = ask->call.response;

	const struct describe_topic_partitions_request *asked = ask->call.request;

	if (ask->call.rc == E_UNSUPPORTED)
		s->lacks_detail = true;
	if (ask->call.rc < 0)
		return;
	/* Only onwards: a broker shall not lead us in a circle. */
	if (r->next_cursor && str_eq(r->next_cursor->topic_name, s->detail) &&
	    r->next_cursor->partition_index > (asked->cursor ? asked->cursor->partition_index : 0))
		detail_ask(s, r->next_cursor->partition_index);
	for (int32_t i = 0; i < r->topics_count; i++) {
		const struct describe_topic_partitions_response_topic *from = &r->topics[i];
		const struct top_topic *t =
			from->error_code ? NULL : snapshot_topic(s->into, from->name);

		for (int32_t n = 0; t && n < from->partitions_count; n++) {
			const struct describe_topic_partitions_response_partition *of =
				&from->partitions[n];
			struct top_partition *p = topic_partition(t, of->partition_index);

			if (!p)
				continue;
			p->elr_count = MAX(of->eligible_leader_replicas_count, 0);
			p->elr = arena_memdup(&s->into->arena, of->eligible_leader_replicas,
					      (size_t)p->elr_count * sizeof(int32_t));
		}
	}
}

/* Brokers tell of no more than some 2000 partitions at once. */
static void detail_ask(struct sampler *s, int32_t from_index)
{
	struct describe_topic_partitions_request *request =
		WIRE_NEW(&s->arena, describe_topic_partitions_request);

	request->topics = WIRE_ARRAY(&s->arena, describe_topic_partitions_request_topic_request, 1);
	request->topics_count = 1;
	request->topics[0].name = s->detail;
	if (from_index > 0) {
		request->cursor = WIRE_NEW(&s->arena, describe_topic_partitions_request_cursor);
		request->cursor->topic_name = s->detail;
		request->cursor->partition_index = from_index;
	}
	sampler_send(s, sampler_ask(s, -1, API_DESCRIBE_TOPIC_PARTITIONS, request, detail_answer));
}

void sampler_ask_detail(struct sampler *s)
{
	if (snapshot_topic(s->into, s->detail))
		detail_ask(s, 0);
}
