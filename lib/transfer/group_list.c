/* Lists the groups of a cluster, and reads their offsets. */
#include "transfer/transfer_int.h"

#include "base/clock.h"
#include "base/java_hash.h"
#include "base/mem.h"
#include "client/admin/admin.h"
#include "client/denials.h"
#include "cluster/state.h"
#include "transfer/retry.h"

#define OFFSETS_TOPIC "__consumer_offsets"
/* Bounds the memory for responses that have every partition for every group. */
#define NAMED_OFFSETS_MAX ((size_t)50000)

int group_list_add(struct group_list *list, struct client *client, struct arena *arena,
		   struct err *err)
{
	const struct group_list known = *list;
	struct group_listing all;
	/* A broker that has left would be waited for, and one that has come would be missed. */
	int rc = client_refresh_wait(client, err);

	if (rc == 0)
		rc = admin_groups_list(client, false, arena, &all, err);
	if (rc != 0)
		return rc;
	if (all.failure_count > 0) {
		*err = all.failures[0];
		return err->code;
	}
	list->items = arena_array(arena, known.count + all.count + 1, sizeof(*list->items));
	for (size_t i = 0; i < known.count; i++)
		list->items[i] = known.items[i];
	for (const struct group_view *g = all.groups; g < all.groups + all.count; g++) {
		if (bsearch(&g->id, list->items, known.count, sizeof(*list->items), str_order))
			continue;
		list->items[list->count++] = (struct listed_group){
			.name = g->id,
			/* Brokers before Kafka 2.6 list no state. */
			.has_members = g->state.len > 0 && !str_is_nocase(g->state, "Empty") &&
				       !str_is_nocase(g->state, "Dead"),
			.is_share = g->type == GROUP_SHARE,
		};
	}
	qsort(list->items, list->count, sizeof(*list->items), str_order);
	return 0;
}

int group_offsets_check(const struct group_view *group, const struct transfer *only,
			struct err *err)
{
	int rc = 0;

	if (group->error && group->error->kafka_error != KERR_GROUP_ID_NOT_FOUND) {
		*err = *group->error;
		return err->code;
	}
	for (size_t i = 0; rc == 0 && i < group->offset_count; i++) {
		const struct position *at = &group->offsets[i];

		if (!at->error || (only && !transfer_find(only, at->topic, at->partition)))
			continue;
		if (at->error == KERR_UNSTABLE_OFFSET_COMMIT)
			return err_set(err, E_AGAIN,
				       "group %.*s has an offset in %.*s-%d in an open transaction "
				       "(see kavka help transactions)",
				       STR(group->id), STR(at->topic), at->partition);
		rc = admin_error(err, at->error, STR_NULL, "the offset of group %.*s in %.*s-%d",
				 STR(group->id), STR(at->topic), at->partition);
	}
	return rc;
}

struct groups_reading {
	struct arena *arena;
	const struct transfer *last_run;
	struct group_list listed;
	size_t partition_count; /* of OFFSETS_TOPIC; 0: not known */
	/* With `last_run`: */
	bool *has_transaction;  /* of each of those partitions */
	struct position *named; /* the run's partitions */
	struct transfer_group *groups;
	size_t count;
};

/* For a principal that may not describe OFFSETS_TOPIC. One that has only literal group ACLs cannot
 * detect a missing coordinator. */
static int reading_probe_coordinators(const struct groups_reading *r, struct client *client,
				      struct err *err)
{
	struct err why = {0};

	if (r->listed.count == 0)
		return 0;

	int rc = admin_groups_check_coordinators(client, r->listed.items[0].name, &why);

	if (rc == 0 || rc == E_KAFKA)
		return 0;
	*err = why;
	return rc;
}

/* E_TIMEOUT while a partition of OFFSETS_TOPIC has no leader. */
static int reading_check_coordinators(struct groups_reading *r, struct client *client,
				      struct err *err)
{
	struct metadata_response *m;

	denials_begin_probe();
	int rc = admin_metadata(client, &STR_LIT(OFFSETS_TOPIC), 1, r->arena, &m, err);
	denials_end_probe();

	if (rc < 0 || m->topics_count == 0)
		return rc;
	if (m->topics->error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return reading_probe_coordinators(r, client, err);
	for (int32_t i = 0; i < m->topics->partitions_count; i++)
		if (m->topics->partitions[i].leader_id < 0)
			return err_set(err, E_TIMEOUT,
				       "the groups of " OFFSETS_TOPIC "-%d have no coordinator",
				       m->topics->partitions[i].partition_index);
	r->partition_count = (size_t)m->topics->partitions_count;
	return 0;
}

/* A broker lists only the groups of the partitions that it leads, so those of a partition without a
 * leader would be missing silently. */
static int reading_await_coordinators(struct groups_reading *r, struct client *client,
				      struct err *err)
{
	int64_t deadline_ms = clock_mono_ms() + client_config_int(client_config_of(client),
								  CC_DEFAULT_API_TIMEOUT_MS);

	for (unsigned attempt = 1;; attempt++) {
		int rc = reading_check_coordinators(r, client, err);

		if (rc != E_TIMEOUT || clock_mono_ms() >= deadline_ms)
			return rc;
		if (client_sleep(client, client_backoff_ms(client, attempt)) < 0)
			return err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	}
}

static struct position *offsets_partitions(struct arena *arena, size_t count)
{
	struct position *at = arena_array(arena, count + 1, sizeof(*at));

	for (size_t i = 0; i < count; i++)
		at[i] = (struct position){.topic = STR_LIT(OFFSETS_TOPIC), .partition = (int32_t)i};
	return at;
}

int group_list_await_logs(struct client *client, size_t partition_count, struct arena *arena,
			  struct err *err)
{
	if (partition_count == 0)
		return 0;
	return reader_list_offsets(client, OFFSET_BEGINNING, false,
				   offsets_partitions(arena, partition_count), partition_count,
				   err);
}

/* The brokers respond at different times, so a group whose coordinator moves in between may be in
 * no response. A second round finds it, and also the groups that had no coordinator in the
 * first. */
static int reading_list(struct groups_reading *r, struct client *client, struct err *err)
{
	int rc = group_list_add(&r->listed, client, r->arena, err);

	if (rc == 0)
		rc = reading_await_coordinators(r, client, err);
	if (rc == 0)
		rc = group_list_await_logs(client, r->partition_count, r->arena, err);
	return rc < 0 ? rc : group_list_add(&r->listed, client, r->arena, err);
}

int group_list_read(struct group_list *out, struct client *client, struct arena *arena,
		    struct err *err)
{
	struct groups_reading r = {.arena = arena};
	int rc = reading_list(&r, client, err);

	*out = r.listed;
	return rc;
}

/* The listing can still lack groups: without Describe on OFFSETS_TOPIC, and between the moments
 * when Apache's broker opens its logs and schedules their load. A request that names a group is
 * retried until its coordinator has loaded it. */
static int reading_await_known(struct groups_reading *r, struct client *client,
			       const struct transfer_group *known, size_t known_count,
			       struct err *err)
{
	const struct group_query query = {.with_offsets = true};
	struct str *names = arena_array(r->arena, known_count + 1, sizeof(*names));
	size_t count = 0;

	for (size_t i = 0; i < known_count; i++)
		if (!bsearch(&known[i].name, r->listed.items, r->listed.count,
			     sizeof(*r->listed.items), str_order))
			names[count++] = known[i].name;
	if (count == 0)
		return 0;
	count = names_sort_unique(names, count);

	struct group_view *views = arena_array(r->arena, count, sizeof(*views));

	for (size_t i = 0; i < count; i++)
		views[i].id = names[i];
	denials_begin_probe();
	int rc = admin_groups_read(client, &query, views, count, r->arena, err);
	denials_end_probe();

	for (size_t i = 0; rc == 0 && i < count; i++) {
		if (views[i].error && retry_is_transient(views[i].error)) {
			*err = *views[i].error;
			return err_add(err, err->code, "a group coordinator is unavailable");
		}
	}
	return rc < 0 ? rc : group_list_add(&r->listed, client, r->arena, err);
}

/* A request for all offsets omits a partition whose first offset is still in a transaction; only a
 * request that names the partition reveals it. Naming every partition for every group would be
 * quadratic, so that is left to the groups whose coordinator has an open transaction. */
static int reading_find_transactions(struct groups_reading *r, struct client *client,
				     struct err *err)
{
	const struct transfer *t = r->last_run;
	size_t count = r->partition_count;
	struct position *high = offsets_partitions(r->arena, count);
	struct position *stable = offsets_partitions(r->arena, count);
	struct position *named = arena_array(r->arena, t->part_count + 1, sizeof(*named));
	int rc;

	for (size_t i = 0; i < t->part_count; i++)
		named[i] = (struct position){.topic = t->parts[i]->pub.topic->name,
					     .partition = t->parts[i]->pub.index};
	r->named = named;
	rc = reader_list_offsets(client, OFFSET_END, false, high, count, err);
	if (rc == 0)
		rc = reader_list_offsets(client, OFFSET_END, true, stable, count, err);
	r->has_transaction = arena_array(r->arena, count + 1, sizeof(bool));
	for (size_t i = 0; i < count; i++)
		r->has_transaction[i] = stable[i].offset < high[i].offset;
	return rc;
}

enum fetch_kind { FETCH_ALL, FETCH_STABLE, FETCH_NAMED, FETCH_KIND_COUNT };

static enum fetch_kind reading_kind(const struct groups_reading *r,
				    const struct listed_group *group)
{
	/* Members may always have a transaction open, and their offsets are not final anyway. */
	if (!r->last_run || group->has_members || group->is_share)
		return FETCH_ALL;
	if (r->partition_count == 0 ||
	    r->has_transaction[(size_t)java_hash_abs(group->name) % r->partition_count])
		return FETCH_NAMED;
	return FETCH_STABLE;
}

static struct position *offsets_dup(struct arena *arena, const struct position *from, size_t count)
{
	struct position *to = arena_array(arena, count, sizeof(*to));

	for (size_t i = 0; i < count; i++) {
		to[i] = from[i];
		to[i].topic = str_dup(arena, from[i].topic);
		to[i].metadata = str_dup(arena, from[i].metadata);
	}
	return to;
}

/* Adds those of the groups that have offsets. */
static int reading_fetch(struct groups_reading *r, struct client *client,
			 const struct group_query *query, struct group_view *views, size_t count,
			 struct err *err)
{
	struct arena scratch;
	int rc;

	arena_init(&scratch);
	rc = admin_groups_read(client, query, views, count, &scratch, err);
	for (const struct group_view *g = views; rc == 0 && g < views + count; g++) {
		const struct listed_group *listed = bsearch(
			&g->id, r->listed.items, r->listed.count, sizeof(*listed), str_order);

		rc = group_offsets_check(g, r->last_run, err);
		if (rc == 0 && g->offset_count > 0)
			r->groups[r->count++] = (struct transfer_group){
				.name = g->id,
				.offsets = offsets_dup(r->arena, g->offsets, g->offset_count),
				.count = g->offset_count,
				.is_share = listed->is_share,
				.has_members = listed->has_members,
			};
	}
	arena_fini(&scratch);
	return rc;
}

static int reading_fetch_kind(struct groups_reading *r, struct client *client, enum fetch_kind kind,
			      struct err *err)
{
	struct group_query query = {.with_offsets = true, .is_stable = kind != FETCH_ALL};
	struct group_view *views = xcalloc(r->listed.count + 1, sizeof(*views));
	size_t count = 0, step = r->listed.count;
	int rc = 0;

	for (size_t i = 0; i < r->listed.count; i++)
		if (reading_kind(r, &r->listed.items[i]) == kind)
			views[count++] =
				group_view_of(r->listed.items[i].name, r->listed.items[i].is_share);
	if (kind == FETCH_NAMED && r->last_run) {
		query.partitions = r->named;
		query.partition_count = r->last_run->part_count;
		step = NAMED_OFFSETS_MAX / (query.partition_count + 1) + 1;
	}
	for (size_t i = 0; rc == 0 && i < count; i += step)
		rc = reading_fetch(r, client, &query, &views[i], MIN(step, count - i), err);
	free(views);
	return rc;
}

int transfer_read_groups(struct client *client, const struct transfer *last_run,
			 const struct transfer_group *known, size_t known_count,
			 struct arena *arena, struct transfer_group **groups, size_t *count,
			 struct err *err)
{
	struct groups_reading r = {.arena = arena, .last_run = last_run};
	int rc = reading_list(&r, client, err);

	if (rc == 0)
		rc = reading_await_known(&r, client, known, known_count, err);
	r.groups = arena_array(arena, r.listed.count + 1, sizeof(*r.groups));
	if (rc == 0 && last_run)
		rc = reading_find_transactions(&r, client, err);
	for (enum fetch_kind kind = FETCH_ALL; rc == 0 && kind < FETCH_KIND_COUNT; kind++)
		rc = reading_fetch_kind(&r, client, kind, err);
	qsort(r.groups, r.count, sizeof(*r.groups), str_order);
	*groups = r.groups;
	*count = r.count;
	return rc;
}
