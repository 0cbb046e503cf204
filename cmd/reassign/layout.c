#include "cmd/reassign/layout.h"

#include "client/admin/admin.h"
#include "client/admin/rights.h"
#include "pattern/filter.h"

#include <stdlib.h>

static int topic_order(const void *a, const void *b)
{
	return str_cmp(((const struct metadata_response_topic *)a)->name,
		       ((const struct metadata_response_topic *)b)->name);
}

static int partition_order(const void *left, const void *right)
{
	const struct metadata_response_partition *a = left, *b = right;

	return (a->partition_index > b->partition_index) -
	       (a->partition_index < b->partition_index);
}

static void metadata_sort(struct metadata_response *m)
{
	if (m->topics_count > 1)
		qsort(m->topics, (size_t)m->topics_count, sizeof(*m->topics), topic_order);
	for (int32_t t = 0; t < m->topics_count; t++)
		if (m->topics[t].partitions_count > 1)
			qsort(m->topics[t].partitions, (size_t)m->topics[t].partitions_count,
			      sizeof(*m->topics[t].partitions), partition_order);
}

static struct filter *layout_filter(struct reassign *r, const struct layout *l, const char *pattern,
				    struct err *err)
{
	size_t count = (size_t)l->metadata.response->topics_count;

	return filter_new(filter_quote_names(r->arena, pattern, l->metadata.names, count), err);
}

static int topics_select(struct reassign *r, struct layout *l, bool *is_selected, struct err *err)
{
	const struct opt_list *patterns = &r->args->topics;
	const struct metadata_response *m = l->metadata.response;

	for (int32_t t = 0; t < m->topics_count; t++)
		is_selected[t] = patterns->count == 0;
	for (unsigned i = 0; i < patterns->count; i++) {
		struct filter *filter = layout_filter(r, l, patterns->items[i], err);
		bool is_found = false;

		if (!filter)
			return err->code;
		for (int32_t t = 0; t < m->topics_count; t++)
			if (filter_matches(filter, m->topics[t].name))
				is_found = is_selected[t] = true;
		filter_free(filter);
		if (!is_found && !l->unmatched)
			l->unmatched = patterns->items[i];
	}
	return 0;
}

/* ---- Brokers ---- */

/* The index of the first broker whose id is not lower. */
static int32_t layout_search(const struct layout *l, int32_t id)
{
	int32_t low = 0, high = l->broker_count;

	while (low < high) {
		int32_t middle = low + (high - low) / 2;

		if (l->brokers[middle].id < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

int32_t layout_find(const struct layout *l, int32_t id)
{
	int32_t index = layout_search(l, id);

	return index < l->broker_count && l->brokers[index].id == id ? index : -1;
}

/* Finds a broker or adds it as one that is down. The result is valid until the next call. */
static struct layout_broker *layout_broker(struct layout *l, int32_t id, struct arena *arena)
{
	int32_t index = layout_search(l, id);
	struct layout_broker *old = l->brokers;

	if (index < l->broker_count && old[index].id == id)
		return &old[index];
	l->brokers = arena_array(arena, (size_t)l->broker_count + 1, sizeof(*old));
	for (int32_t i = 0; i < l->broker_count; i++)
		l->brokers[i + (i >= index)] = old[i];
	l->broker_count++;
	l->brokers[index] = (struct layout_broker){.id = id, .unusable = "down", .free_bytes = -1};
	return &l->brokers[index];
}

static void layout_brokers(struct reassign *r, struct layout *l, const bool *is_selected)
{
	const struct metadata_response *m = l->metadata.response;

	for (int32_t i = 0; i < m->brokers_count; i++) {
		struct layout_broker *broker = layout_broker(l, m->brokers[i].node_id, r->arena);

		broker->rack = m->brokers[i].rack;
		broker->unusable = NULL;
	}
	for (int32_t t = 0; t < m->topics_count; t++)
		for (int32_t i = 0; i < m->topics[t].partitions_count; i++) {
			const struct metadata_response_partition *p = &m->topics[t].partitions[i];

			for (int32_t n = 0; n < p->replica_nodes_count; n++) {
				struct layout_broker *broker =
					layout_broker(l, p->replica_nodes[n], r->arena);

				broker->replica_count += is_selected[t];
				broker->other_count += !is_selected[t];
			}
		}
}

/* Metadata omits brokers that are down. Since Kafka 4.0, DescribeCluster has their racks. */
static void layout_fenced_racks(struct reassign *r, struct layout *l)
{
	struct describe_cluster_response *cluster;
	struct err ignored = {0};

	if (l->broker_count == l->metadata.response->brokers_count ||
	    argparse_describe(r->run, r->client, &r->args->cluster, true, &cluster, &ignored) < 0)
		return;
	for (int32_t i = 0; i < cluster->brokers_count; i++) {
		int32_t index = layout_find(l, cluster->brokers[i].broker_id);

		if (index >= 0)
			l->brokers[index].rack = cluster->brokers[i].rack;
	}
}

/* ---- Partitions ---- */

static struct ids layout_indexes(const struct layout *l, struct ids ids, struct arena *arena)
{
	struct ids indexes = {arena_array(arena, (size_t)ids.count + 1, sizeof(int32_t)), 0};

	for (int32_t i = 0; i < ids.count; i++)
		ids_add(&indexes, layout_find(l, ids.items[i]));
	return indexes;
}

static void layout_add(struct reassign *r, struct layout *l, int32_t topic_index,
		       const struct metadata_response_partition *p)
{
	const struct metadata_response_topic *topic = &l->metadata.response->topics[topic_index];
	const struct partition_state state = partition_state_of(topic->name, p, &l->current);
	bool is_moving = current_partition(&l->current, topic->name, p->partition_index) != NULL;
	struct ids replicas = partition_state_intended(&state, r->arena), isr = state.isr;
	struct planner_partition *planned = &l->planned[l->partition_count];

	if (replicas.count == 0)
		return;
	*planned = (struct planner_partition){.topic = (uint32_t)topic_index,
					      .replicas = layout_indexes(l, replicas, r->arena)};
	planned->factor = planned->replicas.count;
	if (!ids_same_set(replicas, isr))
		planned->lagging =
			layout_indexes(l, ids_without(r->arena, replicas, isr), r->arena);
	l->partitions[l->partition_count++] =
		(struct layout_partition){.topic = topic, .state = p, .is_reassigning = is_moving};
}

static void layout_partitions(struct reassign *r, struct layout *l, const bool *is_selected)
{
	const struct metadata_response *m = l->metadata.response;
	size_t count = l->metadata.partitions.count + 1;

	l->partitions = arena_array(r->arena, count, sizeof(*l->partitions));
	l->planned = arena_array(r->arena, count, sizeof(*l->planned));
	for (int32_t t = 0; t < m->topics_count; t++)
		for (int32_t i = 0; is_selected[t] && i < m->topics[t].partitions_count; i++)
			layout_add(r, l, t, &m->topics[t].partitions[i]);
}

/* ---- Log directories ---- */

/* The size of a partition is that of its largest replica. */
static void layout_sizes(struct layout *l, const struct partition_index *planned,
			 const struct describe_log_dirs_response_result *dir)
{
	for (int32_t t = 0; t < dir->topics_count; t++)
		for (int32_t i = 0; i < dir->topics[t].partitions_count; i++) {
			const struct describe_log_dirs_response_partition *p =
				&dir->topics[t].partitions[i];
			const struct planner_partition *found = partition_index_find(
				planned, dir->topics[t].name, p->partition_index);

			if (!found)
				continue;
			l->planned[found - l->planned].bytes = MAX(found->bytes, p->partition_size);
			l->partitions[found - l->planned].has_size = true;
		}
}

static void layout_space(struct layout_broker *broker,
			 const struct describe_log_dirs_response *response)
{
	bool has_open = false, has_cordoned = false;

	for (int32_t i = 0; i < response->results_count; i++) {
		const struct describe_log_dirs_response_result *dir = &response->results[i];

		has_cordoned |= dir->is_cordoned;
		if (dir->error_code != KERR_NONE || dir->is_cordoned)
			continue;
		has_open = true;
		if (dir->usable_bytes >= 0)
			broker->free_bytes = MAX(broker->free_bytes, 0) + dir->usable_bytes;
	}
	if (has_cordoned && !has_open)
		broker->unusable = "cordoned";
}

/* Adds Describe on the topics in `response` that match `filter` (NULL: all) and that the metadata
 * lacks. */
static void layout_need_unlisted(const struct layout *l,
				 const struct describe_log_dirs_response *response,
				 struct filter *filter, struct rights *rights)
{
	for (int32_t d = 0; d < response->results_count; d++)
		for (int32_t t = 0; t < response->results[d].topics_count; t++) {
			struct str name = response->results[d].topics[t].name;

			if (!metadata_index_topic(&l->metadata, name) &&
			    (!filter || filter_matches(filter, name)))
				rights_need(rights, ACL_TOPIC, name, ACL_DESCRIBE);
		}
}

/* Metadata silently omits the topics that the principal may not describe, and a plan without them
 * would leave their replicas behind. DescribeLogDirs names them whatever their ACLs. */
static int layout_check_hidden(struct reassign *r, const struct layout *l, const struct dirs *dirs,
			       struct err *err)
{
	const struct opt_list *patterns = &r->args->topics;
	struct rights rights;

	rights_init(&rights, r->arena);
	for (unsigned i = 0; i < MAX(patterns->count, 1U); i++) {
		struct filter *filter = NULL;

		if (patterns->count) {
			filter = layout_filter(r, l, patterns->items[i], err);
			if (!filter)
				return err->code;
		}
		for (size_t n = 0; n < dirs->count; n++)
			if (dirs->calls[n].rc == 0)
				layout_need_unlisted(l, dirs->calls[n].response, filter, &rights);
		filter_free(filter);
	}
	return rights_check(&rights, r->client, err);
}

int layout_dirs(struct reassign *r, struct layout *l, struct err *err)
{
	struct partition_index planned = {.arena = r->arena};
	struct dirs dirs;
	int rc = ask_dirs(r, r->live, &dirs, err);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < l->partition_count; i++)
		partition_index_add(&planned, l->partitions[i].topic->name,
				    l->partitions[i].state->partition_index, &l->planned[i]);
	partition_index_sort(&planned);
	for (size_t i = 0; i < dirs.count; i++) {
		const struct describe_log_dirs_response *response = dirs.calls[i].response;
		int32_t id = dirs.calls[i].target.node_id;
		struct layout_broker *broker = &l->brokers[layout_find(l, id)];

		broker->is_silent = dirs.calls[i].rc < 0 && dirs.calls[i].rc != E_UNSUPPORTED;
		if (dirs.calls[i].rc < 0 || response->error_code != KERR_NONE) {
			output_note(r->run, "broker %d reports no partition sizes: %s", id,
				    dirs.calls[i].rc < 0 ? err_message(&dirs.calls[i].err)
							 : kafka_error_text(response->error_code));
			continue;
		}
		layout_space(broker, response);
		for (int32_t d = 0; d < response->results_count; d++)
			layout_sizes(l, &planned, &response->results[d]);
	}
	rc = layout_check_hidden(r, l, &dirs, err);
	dirs_fini(&dirs);
	return rc;
}

int layout_load(struct reassign *r, struct layout *out, struct err *err)
{
	struct metadata_response *metadata;
	bool *is_selected;
	int rc;

	*out = (struct layout){0};
	rc = ask_current(r, &out->current, err);
	if (rc == 0)
		rc = admin_metadata(r->client, NULL, 0, r->arena, &metadata, err);
	if (rc != 0)
		return rc;
	metadata_sort(metadata);
	out->metadata = metadata_index_of(r->arena, metadata);
	r->live = live_brokers(r->arena, metadata);
	is_selected = arena_array(r->arena, (size_t)metadata->topics_count + 1, sizeof(bool));
	rc = topics_select(r, out, is_selected, err);
	if (rc < 0)
		return rc;
	layout_brokers(r, out, is_selected);
	layout_fenced_racks(r, out);
	layout_partitions(r, out, is_selected);
	return 0;
}
