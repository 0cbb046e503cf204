/* The plan of a session: the source's topics, their targets' names, and the range of each
 * partition. An end offset is resolved once in a run, so that it is the same after a failure; only
 * a truncation lowers it. */
#include "transfer/transfer_int.h"

#include "base/clock.h"
#include "client/admin/admin.h"
#include "client/admin/open_txn.h"

#include <inttypes.h>
#include <stdlib.h>

/* A topic of the source with the name of its target. */
struct choice {
	const struct transfer_listing *listing;
	struct str target_name;
	struct uuid id;
	const struct planned_part *parts; /* in a cluster; else NULL */
};

static struct topic *source_topic(const struct transfer *t, struct str name)
{
	struct map_node *node = map_get(&t->by_name, name.data, name.len);

	return node ? CONTAINER_OF(node, struct topic, by_name) : NULL;
}

struct transfer_part *transfer_find(const struct transfer *t, struct str topic, int32_t index)
{
	const struct topic *found = source_topic(t, topic);

	if (!found || !found->listing || index < 0 || index >= found->pub.part_count)
		return NULL;
	return found->pub.parts[index];
}

/* Null: the topic is left out. */
static struct str source_select(const struct transfer *t, struct str name, struct arena *arena)
{
	if (transfer_is_state_topic(name))
		return STR_NULL;
	return t->options.select ? t->options.select(t->options.ctx, name, arena) : name;
}

/* ---- A cluster ------------------------------------------------------------------------------- */

static struct str cluster_select(const struct transfer *t, const struct planned_topic *topic,
				 struct arena *arena)
{
	return topic->is_internal ? STR_NULL : source_select(t, topic->name, arena);
}

int source_has_grown(struct transfer *t, struct err *err)
{
	struct arena arena;
	struct transfer_plan plan;
	int rc;

	arena_init(&arena);
	rc = planner_list(t->options.from, NULL, &arena, &plan, err);
	for (size_t i = 0; rc == 0 && i < plan.count; i++) {
		const struct planned_topic *now = &plan.topics[i];

		if (!now->error && !str_is_null(cluster_select(t, now, &arena)))
			rc = !transfer_find(t, now->name, now->partition_count - 1);
	}
	arena_fini(&arena);
	return rc;
}

static void cluster_note_open(struct transfer *t, const struct transfer_plan *plan,
			      struct arena *scratch)
{
	const struct planned_topic *first = NULL;
	size_t open_count = 0;
	int32_t index = 0;

	if (t->is_open_noted || t->options.follows || t->is_dry)
		return;
	t->is_open_noted = true;
	for (size_t i = 0; i < plan->count; i++) {
		for (int32_t j = 0; j < plan->topics[i].partition_count; j++) {
			if (planner_held_count(&plan->topics[i].parts[j]) > 0 &&
			    open_count++ == 0) {
				first = &plan->topics[i];
				index = j;
			}
		}
	}
	if (first)
		transfer_note(t, "%.*s-%d has an open transaction at offset %" PRId64 "%s: %s%s",
			      STR(first->name), index, first->parts[index].last_stable_offset,
			      open_count > 1 ? ", as have other partitions" : "",
			      t->options.awaits_transactions
				      ? "waiting for its end"
				      : "the records from there on are left to the next run",
			      open_txn_label(t->options.from, first->name, index,
					     first->parts[index].last_stable_offset, scratch));
}

static const struct transfer_listing *
cluster_listing(struct transfer *t, const struct planned_topic *topic, int64_t time_ms)
{
	struct arena *arena = &t->session_arena;
	struct transfer_listing *listing = arena_alloc(arena, sizeof(*listing));
	struct transfer_range *ranges =
		arena_array(arena, (size_t)topic->partition_count + 1, sizeof(*ranges));

	for (int32_t i = 0; i < topic->partition_count; i++) {
		const struct planned_part *part = &topic->parts[i];

		ranges[i] =
			(struct transfer_range){part->log_start_offset, part->last_stable_offset};
		if (t->options.awaits_transactions)
			ranges[i].end_offset = MAX(part->high_watermark, part->log_start_offset);
	}
	*listing = (struct transfer_listing){
		.name = topic->name,
		.origin = topic->origin,
		.partition_count = topic->partition_count,
		.replication_factor = topic->replication_factor,
		.ranges = ranges,
		.time_ms = time_ms,
	};
	return listing;
}

static int cluster_list(struct transfer *t, struct arena *scratch, struct choice **out,
			size_t *count, struct err *err)
{
	const struct planner_options options = {
		.skips_unavailable = t->options.failed != NULL,
		.awaits_short_transactions = t->options.writer && !t->is_open_noted,
	};
	const struct str names[] = {t->options.only_topic, STR_LIT(TRANSFER_STATE_TOPIC)};
	int64_t time_ms = clock_wall_ms();
	size_t selected_count = 0;
	struct transfer_plan plan;
	int rc;

	/* A writer creates no topics, so it needs no replication factors. */
	if (!str_is_null(t->options.only_topic))
		rc = planner_list_visible(t->options.from, names, ARRAY_LEN(names),
					  &t->session_arena, &plan, err);
	else if (t->options.writer)
		rc = planner_list(t->options.from, NULL, &t->session_arena, &plan, err);
	else
		rc = planner_list_with_moves(t->options.from, &t->session_arena, &plan, err);
	if (rc < 0)
		return rc;
	*out = arena_array(scratch, plan.count + 1, sizeof(**out));
	t->wanted_sources = arena_array(&t->session_arena, plan.count + 1, sizeof(struct str));
	for (size_t i = 0; i < plan.count; i++) {
		const struct planned_topic topic = plan.topics[i];
		struct str target_name = cluster_select(t, &topic, scratch);

		if (str_is(topic.name, TRANSFER_STATE_TOPIC)) {
			t->source_has_state = true;
			t->source_state_id = topic.id;
		}
		if (str_is_null(target_name))
			continue;
		if (topic.error)
			return admin_error(err, topic.error, STR_NULL, "topic '%.*s'",
					   STR(topic.name));
		(*out)[selected_count] =
			(struct choice){.target_name = target_name, .id = topic.id};
		plan.topics[selected_count++] = topic;
		t->wanted_sources[t->wanted_source_count++] = topic.name;
		client_want_topic(t->options.from, topic.name, false);
	}
	plan.count = selected_count;
	rc = planner_measure(t->options.from, &plan, &options, scratch, err);
	if (rc < 0)
		return rc;
	cluster_note_open(t, &plan, scratch);
	for (size_t i = 0; i < plan.count; i++) {
		(*out)[i].listing = cluster_listing(t, &plan.topics[i], time_ms);
		(*out)[i].parts = plan.topics[i].parts;
	}
	*count = plan.count;
	return 0;
}

/* ---- A store --------------------------------------------------------------------------------- */

static int store_list(struct transfer *t, struct arena *scratch, struct choice **out, size_t *count,
		      struct err *err)
{
	const struct transfer_reader *store = t->options.reader;
	struct transfer_listing *listings = NULL;
	size_t listed_count = 0;
	int rc = store->list(store->ctx, &t->session_arena, &listings, &listed_count, err);

	*out = arena_array(scratch, listed_count + 1, sizeof(**out));
	for (size_t i = 0; rc == 0 && i < listed_count; i++) {
		struct str name = source_select(t, listings[i].name, scratch);

		if (!str_is_null(name))
			(*out)[(*count)++] =
				(struct choice){.listing = &listings[i], .target_name = name};
	}
	return rc;
}

/* ---- The plan -------------------------------------------------------------------------------- */

static void topic_grow(struct transfer *t, struct transfer_topic *topic, int32_t count)
{
	struct transfer_part **parts =
		arena_array(&t->arena, (size_t)count, sizeof(struct transfer_part *));

	for (int32_t i = 0; i < count; i++) {
		struct part_state *part;

		if (i < topic->part_count) {
			parts[i] = topic->parts[i];
			continue;
		}
		part = arena_zalloc(&t->arena, sizeof(*part));
		part->pub = (struct transfer_part){.topic = topic, .index = i};
		part->start_offset = OFFSET_NONE;
		parts[i] = &part->pub;
	}
	topic->parts = parts;
	topic->part_count = count;
}

static int source_add_part(struct transfer *t, struct part_state *part, const struct choice *choice,
			   struct err *err)
{
	struct transfer_part *p = &part->pub;
	const struct transfer_range *range = &choice->listing->ranges[p->index];
	const struct planned_part *planned = choice->parts ? &choice->parts[p->index] : NULL;

	part->number = t->part_count;
	t->parts[t->part_count++] = part;
	part->is_dirty = false;
	p->next_offset = OFFSET_NONE;
	p->leader_epoch = -1;
	if (planned && planned->error) {
		planner_part_error(p->topic->name, p->index, planned->error, err);
		return part_skip(t, part, err);
	}
	part->known_end_offset = range->end_offset;
	p->first_offset = range->first_offset;
	if (t->options.follows) {
		p->end_offset = INT64_MAX;
	} else if (part->has_range) {
		p->end_offset = MIN(p->end_offset, range->end_offset);
	} else {
		p->end_offset = range->end_offset;
		if (planned && t->options.writer)
			p->held_count = MAX(planned->high_watermark - p->end_offset, (int64_t)0);
	}
	part->has_range = true;
	return 0;
}

static int source_add(struct transfer *t, const struct choice *choice, struct err *err)
{
	const struct transfer_listing *listing = choice->listing;
	struct topic *topic = source_topic(t, listing->name);
	struct map_node *other =
		map_get(&t->by_target, choice->target_name.data, choice->target_name.len);

	if (other)
		return err_set(err, E_USAGE,
			       "topics '%.*s' and '%.*s' have the same target, '%.*s'",
			       STR(CONTAINER_OF(other, struct topic, by_target)->pub.name),
			       STR(listing->name), STR(choice->target_name));
	if (transfer_is_state_topic(choice->target_name))
		return err_set(err, E_USAGE, "'%.*s' cannot be a target", STR(choice->target_name));
	if (topic && !str_eq(topic->pub.origin, listing->origin)) {
		map_remove(&t->by_name, &topic->by_name);
		topic = NULL;
	}
	if (!topic) {
		topic = arena_zalloc(&t->arena, sizeof(*topic));
		topic->pub.name = str_dup(&t->arena, listing->name);
		topic->pub.origin = str_dup(&t->arena, listing->origin);
		topic->pub.target_name = str_dup(&t->arena, choice->target_name);
		topic->pub.id = choice->id;
		topic->window_ms = INT64_MAX;
		map_put(&t->by_name, &topic->by_name, topic->pub.name.data, topic->pub.name.len);
	}
	if (listing->partition_count < topic->pub.part_count)
		return err_set(err, E_AGAIN, "the metadata of topic '%.*s' is stale",
			       STR(listing->name));
	if (listing->partition_count > topic->pub.part_count)
		topic_grow(t, &topic->pub, listing->partition_count);
	topic->pub.replication_factor = listing->replication_factor;
	topic->listing = listing;
	map_put(&t->by_target, &topic->by_target, topic->pub.target_name.data,
		topic->pub.target_name.len);
	t->topics[t->topic_count++] = &topic->pub;
	for (int32_t i = 0; i < listing->partition_count; i++) {
		int rc = source_add_part(t, part_of(topic->pub.parts[i]), choice, err);

		if (rc < 0)
			return rc;
	}
	return 0;
}

static int choice_order(const void *a, const void *b)
{
	return str_cmp(((const struct choice *)a)->listing->name,
		       ((const struct choice *)b)->listing->name);
}

int source_plan(struct transfer *t, struct err *err)
{
	struct arena *arena = &t->session_arena, scratch;
	struct choice *choices = NULL;
	size_t count = 0, part_count = 0;
	int rc;

	arena_init(&scratch);
	t->source_has_state = false;
	rc = t->options.from ? cluster_list(t, &scratch, &choices, &count, err)
			     : store_list(t, &scratch, &choices, &count, err);
	if (count > 0)
		qsort(choices, count, sizeof(*choices), choice_order);
	for (size_t i = 0; i < count; i++)
		part_count += (size_t)choices[i].listing->partition_count;
	t->topics = arena_array(arena, count + 1, sizeof(struct transfer_topic *));
	t->parts = arena_array(arena, part_count + 1, sizeof(struct part_state *));
	t->dirty = arena_array(arena, part_count + 1, sizeof(struct transfer_part *));
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = source_add(t, &choices[i], err);
	arena_fini(&scratch);
	return rc;
}
