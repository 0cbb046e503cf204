#include "cluster/state.h"

#include "client/admin/admin.h"
#include "client/admin/admin_configs.h"
#include "client/admin/admin_log_dirs.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static const char *const key_names[TOPIC_KEY_COUNT] = {
	[TOPIC_MIN_ISR] = "min.insync.replicas",
	[TOPIC_CLEANUP_POLICY] = "cleanup.policy",
	[TOPIC_RETENTION_MS] = "retention.ms",
	[TOPIC_RETENTION_BYTES] = "retention.bytes",
	[TOPIC_LEADER_THROTTLE] = "leader.replication.throttled.replicas",
	[TOPIC_FOLLOWER_THROTTLE] = "follower.replication.throttled.replicas",
};

static int partition_order(const void *left, const void *right)
{
	const struct cluster_partition *a = left, *b = right;

	return (a->index > b->index) - (a->index < b->index);
}

static struct cluster_topic topic_of(struct arena *arena,
				     const struct metadata_response_topic *from)
{
	struct cluster_topic t = {.name = from->name, .partition_count = from->partitions_count};

	t.partitions = arena_array(arena, (size_t)t.partition_count, sizeof(*t.partitions));
	for (int32_t i = 0; i < t.partition_count; i++)
		t.partitions[i] = (struct cluster_partition){
			.index = from->partitions[i].partition_index,
			.state = partition_state_of(t.name, &from->partitions[i], NULL),
			.offline = {from->partitions[i].offline_replicas,
				    from->partitions[i].offline_replicas_count},
			.start_offset = -1,
			.end_offset = -1,
		};
	qsort(t.partitions, (size_t)t.partition_count, sizeof(*t.partitions), partition_order);
	return t;
}

struct cluster_state cluster_state_of(struct arena *arena, const struct metadata_response *metadata)
{
	struct cluster_state s = {.arena = arena, .metadata = metadata};

	s.brokers = arena_array(arena, (size_t)metadata->brokers_count + 1, sizeof(*s.brokers));
	for (int32_t i = 0; i < metadata->brokers_count; i++)
		s.brokers[s.broker_count++] = (struct cluster_broker){
			.id = metadata->brokers[i].node_id,
			.rack = metadata->brokers[i].rack,
			.is_live = true,
		};
	s.topics = arena_array(arena, (size_t)metadata->topics_count + 1, sizeof(*s.topics));
	for (int32_t i = 0; i < metadata->topics_count; i++)
		if (metadata->topics[i].partitions_count > 0)
			s.topics[s.topic_count++] = topic_of(arena, &metadata->topics[i]);
	qsort(s.topics, (size_t)s.topic_count, sizeof(*s.topics), str_order);
	return s;
}

struct cluster_state cluster_state_copy(const struct cluster_state *s)
{
	struct cluster_state copy = *s;

	copy.topics = arena_memdup(s->arena, s->topics,
				   ((size_t)s->topic_count + 1) * sizeof(*s->topics));
	for (struct cluster_topic *t = copy.topics; t < copy.topics + copy.topic_count; t++)
		t->partitions = arena_memdup(s->arena, t->partitions,
					     (size_t)t->partition_count * sizeof(*t->partitions));
	return copy;
}

/* ---- Lookups --------------------------------------------------------------------------------- */

struct cluster_broker *cluster_state_broker(const struct cluster_state *s, int32_t id)
{
	for (int32_t i = 0; i < s->broker_count; i++)
		if (s->brokers[i].id == id)
			return &s->brokers[i];
	return NULL;
}

struct cluster_topic *cluster_state_topic(const struct cluster_state *s, struct str name)
{
	return bsearch(&name, s->topics, (size_t)s->topic_count, sizeof(*s->topics), str_order);
}

struct cluster_partition *cluster_topic_partition(const struct cluster_topic *t, int32_t index)
{
	const struct cluster_partition key = {.index = index};

	return bsearch(&key, t->partitions, (size_t)t->partition_count, sizeof(key),
		       partition_order);
}

int32_t cluster_state_live_count(const struct cluster_state *s, struct ids brokers)
{
	int32_t count = 0;

	for (int32_t i = 0; i < s->broker_count; i++)
		count += s->brokers[i].is_live && ids_have(brokers, s->brokers[i].id);
	return count;
}

int32_t cluster_state_rack_count(const struct cluster_state *s, struct ids brokers)
{
	int32_t count = 0;

	for (int32_t i = 0; i < brokers.count; i++) {
		const struct cluster_broker *broker = cluster_state_broker(s, brokers.items[i]);
		int32_t first = 0;

		if (!broker || str_is_null(broker->rack))
			return 0;
		while (!str_eq(cluster_state_broker(s, brokers.items[first])->rack, broker->rack))
			first++;
		count += first == i;
	}
	return count;
}

/* ---- Configs --------------------------------------------------------------------------------- */

enum topic_key topic_key_of(struct str name)
{
	enum topic_key key = 0;

	while (key < TOPIC_KEY_COUNT && !str_is(name, key_names[key]))
		key++;
	return key;
}

int64_t cluster_topic_number(const struct cluster_topic *t, enum topic_key key)
{
	const char *value = t->configs[key].value;
	char *end;

	if (!value)
		return -1;

	int64_t number = strtoll(value, &end, 10);

	return end == value || *end ? -1 : number;
}

void cluster_topic_set(struct cluster_topic *t, enum topic_key key, struct topic_setting setting)
{
	t->configs[key] = setting;
	if (key != TOPIC_MIN_ISR)
		return;

	int64_t min_isr = MAX(cluster_topic_number(t, key), (int64_t)0);

	for (int32_t i = 0; i < t->partition_count; i++)
		t->partitions[i].state.min_isr = min_isr;
}

struct call cluster_state_configs_call(const struct cluster_state *s)
{
	struct str *names = arena_array(s->arena, (size_t)s->topic_count + 1, sizeof(*names));
	struct str *keys = arena_array(s->arena, TOPIC_KEY_COUNT, sizeof(*keys));
	const struct config_query query = {
		.type = CONFIG_RESOURCE_TOPIC,
		.names = names,
		.count = (size_t)s->topic_count,
		.keys = keys,
		.key_count = TOPIC_KEY_COUNT,
		.with_synonyms = true,
	};

	for (int32_t i = 0; i < s->topic_count; i++)
		names[i] = s->topics[i].name;
	for (size_t i = 0; i < TOPIC_KEY_COUNT; i++)
		keys[i] = str_of(key_names[i]);
	return (struct call){
		.target = TO_ANY,
		.api_key = API_DESCRIBE_CONFIGS,
		.request = admin_configs_request(s->arena, &query),
	};
}

void cluster_state_add_configs(struct cluster_state *s, const struct describe_configs_response *r)
{
	for (int32_t i = 0; i < r->results_count; i++) {
		struct cluster_topic *t = cluster_state_topic(s, r->results[i].resource_name);

		for (int32_t n = 0; t && n < r->results[i].configs_count; n++) {
			const struct describe_configs_response_resource_result *config =
				&r->results[i].configs[n];
			enum topic_key key = topic_key_of(config->name);
			const struct topic_setting setting = {
				.value = str_dup(s->arena, config->value).data,
				.fallback = admin_configs_fallback(s->arena, config),
				.source = (enum config_source)config->config_source,
			};

			if (key != TOPIC_KEY_COUNT)
				cluster_topic_set(t, key, setting);
		}
	}
}

/* A topic's synonyms omit these unless log.retention.ms is set too. By precedence. */
static const struct {
	const char *name;
	int64_t unit_ms;
} retention_defaults[] = {{"log.retention.minutes", 60000}, {"log.retention.hours", 3600000}};

static struct call state_retention_call(const struct cluster_state *s)
{
	struct str id = str_of(arena_printf(s->arena, "%d", s->brokers[0].id));
	struct str *keys = arena_array(s->arena, ARRAY_LEN(retention_defaults), sizeof(*keys));
	struct config_query query = {
		.type = CONFIG_RESOURCE_BROKER, .names = &id, .count = 1, .keys = keys};

	for (size_t i = 0; i < ARRAY_LEN(retention_defaults); i++)
		keys[query.key_count++] = str_of(retention_defaults[i].name);
	return (struct call){
		.target = TO_NODE(s->brokers[0].id),
		.api_key = API_DESCRIBE_CONFIGS,
		.request = admin_configs_request(s->arena, &query),
	};
}

static void state_add_retention(struct cluster_state *s, const struct describe_configs_response *r)
{
	for (size_t i = 0; r->results_count == 1 && i < ARRAY_LEN(retention_defaults); i++) {
		struct str value =
			admin_configs_value(r->results, str_of(retention_defaults[i].name));

		if (str_is_null(value))
			continue;

		int32_t count = (int32_t)strtol(str_dup(s->arena, value).data, NULL, 10);
		const char *fallback =
			arena_printf(s->arena, "%" PRId64, count * retention_defaults[i].unit_ms);

		for (struct cluster_topic *t = s->topics; t < s->topics + s->topic_count; t++)
			if (!t->configs[TOPIC_RETENTION_MS].fallback)
				t->configs[TOPIC_RETENTION_MS].fallback = fallback;
	}
}

/* ---- Brokers, sizes and moves ---------------------------------------------------------------- */

struct call cluster_state_fenced_call(const struct cluster_state *s)
{
	struct describe_cluster_request *request = WIRE_NEW(s->arena, describe_cluster_request);

	request->include_fenced_brokers = true;
	return (struct call){
		.target = TO_ANY,
		.api_key = API_DESCRIBE_CLUSTER,
		.version_min = 2, /* KIP-1073 */
		.request = request,
	};
}

void cluster_state_add_fenced(struct cluster_state *s, const struct describe_cluster_response *r)
{
	const struct cluster_broker *live = s->brokers;
	size_t live_count = (size_t)s->broker_count;

	s->brokers =
		arena_array(s->arena, live_count + (size_t)r->brokers_count + 1, sizeof(*live));
	memcpy(s->brokers, live, live_count * sizeof(*live));
	for (int32_t i = 0; i < r->brokers_count; i++)
		if (!cluster_state_broker(s, r->brokers[i].broker_id))
			s->brokers[s->broker_count++] = (struct cluster_broker){
				.id = r->brokers[i].broker_id,
				.rack = str_dup(s->arena, r->brokers[i].rack),
			};
}

static void state_add_dir(struct cluster_state *s, struct cluster_broker *broker,
			  const struct describe_log_dirs_response_result *dir)
{
	if (dir->total_bytes > 0 && dir->usable_bytes >= 0 && !dir->is_cordoned) {
		broker->total_bytes += dir->total_bytes;
		broker->usable_bytes += dir->usable_bytes;
	}
	for (int32_t i = 0; i < dir->topics_count; i++) {
		const struct describe_log_dirs_response_topic *from = &dir->topics[i];
		const struct cluster_topic *t = cluster_state_topic(s, from->name);

		for (int32_t n = 0; t && n < from->partitions_count; n++) {
			struct cluster_partition *p =
				cluster_topic_partition(t, from->partitions[n].partition_index);

			if (p)
				p->bytes = MAX(p->bytes, from->partitions[n].partition_size);
		}
	}
}

void cluster_state_add_moves(struct cluster_state *s,
			     const struct list_partition_reassignments_response *r)
{
	const struct reassignments moves = reassignments_of(s->arena, r);

	s->lacks_moves = false;
	for (struct cluster_topic *t = s->topics; t < s->topics + s->topic_count; t++)
		for (int32_t i = 0; i < t->partition_count; i++)
			reassignments_mark(&moves, t->name, t->partitions[i].index,
					   &t->partitions[i].state);
}

static void state_add_response(struct cluster_state *s, const struct call *call)
{
	if (call->api_key == API_DESCRIBE_CONFIGS && call->target.kind == TARGET_NODE) {
		state_add_retention(s, call->response);
	} else if (call->api_key == API_DESCRIBE_CONFIGS) {
		cluster_state_add_configs(s, call->response);
	} else if (call->api_key == API_DESCRIBE_CLUSTER) {
		cluster_state_add_fenced(s, call->response);
	} else if (call->api_key == API_LIST_PARTITION_REASSIGNMENTS) {
		struct list_partition_reassignments_response *r;
		struct err ignored = {0};

		if (admin_response(call, s->arena, (void **)&r, &ignored) == 0 && !r->error_code)
			cluster_state_add_moves(s, r);
	} else {
		const struct describe_log_dirs_response *r = call->response;

		for (int32_t i = 0; i < r->results_count; i++)
			state_add_dir(s, cluster_state_broker(s, call->target.node_id),
				      &r->results[i]);
	}
}

int cluster_state_read(struct cluster_state *s, struct client *client, unsigned parts,
		       struct err *err)
{
	struct call **calls =
		arena_array(s->arena, (size_t)s->broker_count + 4, sizeof(struct call *));
	struct admin_batch batch;
	size_t count = 0;
	int rc = 0;

	admin_batch_init(&batch, client, true);
	if ((parts & STATE_CONFIGS) && s->topic_count > 0)
		calls[count++] = admin_batch_add(&batch, cluster_state_configs_call(s));
	if ((parts & STATE_DEFAULT_RETENTION) && s->broker_count > 0)
		calls[count++] = admin_batch_add(&batch, state_retention_call(s));
	for (int32_t i = 0; (parts & STATE_SIZES) && i < s->broker_count; i++)
		calls[count++] = admin_batch_add(&batch, admin_log_dirs_call(s->brokers[i].id));
	if ((parts & STATE_PLACEMENT) && reassignments_are_possible(s->metadata)) {
		s->lacks_moves = true;
		calls[count++] = admin_batch_add(&batch, cluster_state_fenced_call(s));
		calls[count++] = admin_batch_add(&batch, reassignments_call(&batch.arena));
	}
	for (size_t i = 0; i < count && rc != E_INTERRUPTED; i++) {
		rc = admin_batch_await(&batch, calls[i], NULL);
		if (rc == 0)
			state_add_response(s, calls[i]);
		else if (rc == E_TIMEOUT)
			s->outage = calls[i]->err;
	}
	admin_batch_fini(&batch);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}
