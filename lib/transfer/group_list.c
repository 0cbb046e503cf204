/* Lists the groups of a cluster, and reads their offsets. */
#include "transfer/transfer_int.h"

#include "base/clock.h"
#include "base/java_hash.h"
#include "base/mem.h"
#include "client/admin.h"
#include "client/offsets.h"

#include <strings.h>

#define OFFSETS_TOPIC "__consumer_offsets"
/* The first OffsetFetch with RequireStable, and the last one for a single group. */
#define STABLE_VERSION 7

static bool state_is(struct str state, const char *name)
{
	return state.len == strlen(name) && strncasecmp(state.data, name, state.len) == 0;
}

static int groups_take(const struct call *call, struct arena *arena, struct listed_group **groups,
		       size_t *count, size_t *cap, struct err *err)
{
	const struct list_groups_response *r = call->response;

	if (call->rc < 0) {
		*err = call->err;
		return call->rc;
	}
	if (r->error_code)
		return admin_error(err, r->error_code, STR_NULL, "the groups of broker %d",
				   call->node_id);
	for (int32_t i = 0; i < r->groups_count; i++) {
		struct str state = r->groups[i].group_state;

		*groups = grow_array(*groups, *count, cap, sizeof(**groups));
		(*groups)[(*count)++] = (struct listed_group){
			.name = str_dup(arena, r->groups[i].group_id),
			/* Brokers before Kafka 2.6 do not tell. */
			.has_members = state.len > 0 && !state_is(state, "Empty") &&
				       !state_is(state, "Dead"),
			.is_share = state_is(r->groups[i].group_type, "share"),
		};
	}
	return 0;
}

int group_list_add(struct group_list *list, struct client *client, struct arena *arena,
		   struct err *err)
{
	size_t call_count = 0, listed_count = list->count, cap = list->count + 1;
	struct listed_group *groups = xcalloc(cap, sizeof(*groups));
	struct call *calls = NULL;
	/* A broker that has left would be waited for, and one that has come would be missed. */
	int rc = client_refresh_wait(client, err);

	for (size_t i = 0; i < list->count; i++)
		groups[i] = list->items[i];
	if (rc == 0)
		rc = admin_every_broker(client, API_LIST_GROUPS,
					WIRE_NEW(arena, list_groups_request), arena, &calls,
					&call_count, err);
	for (size_t i = 0; i < call_count; i++) {
		if (rc == 0)
			rc = groups_take(&calls[i], arena, &groups, &listed_count, &cap, err);
		call_fini(&calls[i]);
	}
	qsort(groups, listed_count, sizeof(*groups), str_order);
	list->items = arena_array(arena, listed_count + 1, sizeof(*list->items));
	list->count = 0;
	for (size_t i = 0; i < listed_count; i++)
		if (i == 0 || !str_eq(groups[i].name, groups[i - 1].name))
			list->items[list->count++] = groups[i];
	free(groups);
	return rc;
}

int group_offsets_take(const struct call *call, const struct transfer *only, struct arena *arena,
		       struct position **out, size_t *count, struct err *err)
{
	int rc = admin_group_offsets_take(call, arena, out, count, err);

	/* It was deleted since it was listed, or was never there. */
	if (rc == E_KAFKA && err->kafka_error == KERR_GROUP_ID_NOT_FOUND)
		return 0;
	for (size_t i = 0; rc == 0 && i < *count; i++) {
		const struct position *at = &(*out)[i];

		if (!at->error || (only && !transfer_find(only, at->topic, at->partition)))
			continue;
		if (at->error == KERR_UNSTABLE_OFFSET_COMMIT)
			return err_set(err, E_AGAIN,
				       "group %.*s has an offset in %.*s-%d in an open transaction "
				       "(see kavka transactions)",
				       STR(call->target.key), STR(at->topic), at->partition);
		rc = admin_error(err, at->error, STR_NULL, "the offset of group %.*s in %.*s-%d",
				 STR(call->target.key), STR(at->topic), at->partition);
	}
	return rc;
}

struct groups_reading {
	struct arena *arena;
	const struct transfer *last_run;
	struct group_list listed;
	size_t partition_count; /* of OFFSETS_TOPIC; 0: not known */
	/* With `last_run`: */
	bool *has_transaction;                    /* of each of those partitions */
	struct offset_fetch_request *all, *named; /* the second for the run's partitions */
	struct transfer_group *groups;
	size_t count;
};

/* E_TIMEOUT while a partition of OFFSETS_TOPIC has no leader. Without the right to describe the
 * topic, that is not known. */
static int reading_check_coordinators(struct groups_reading *r, struct client *client,
				      struct err *err)
{
	struct metadata_response *m;
	int rc = admin_metadata(client, &STR_LIT(OFFSETS_TOPIC), 1, r->arena, &m, err);

	if (rc < 0 || m->topics_count == 0)
		return rc;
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
		if (retry_sleep(client, client_backoff_ms(client, attempt)) < 0)
			return err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	}
}

/* The brokers answer at different times, so a group whose coordinator moves in between may be in
 * no answer. A second round has it, and also the groups that had no coordinator in the first. */
static int reading_list(struct groups_reading *r, struct client *client, struct err *err)
{
	int rc = group_list_add(&r->listed, client, r->arena, err);

	if (rc == 0)
		rc = reading_await_coordinators(r, client, err);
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

/* A request for all offsets omits a partition whose first offset is still in a transaction; only a
 * request that names the partition reveals it. Naming every partition for every group would be
 * quadratic, so that is left to the groups whose coordinator has an open transaction. */
static int reading_find_transactions(struct groups_reading *r, struct client *client,
				     struct err *err)
{
	const struct transfer *t = r->last_run;
	size_t count = r->partition_count;
	struct position *high = arena_array(r->arena, 2 * count + 1, sizeof(*high));
	struct position *stable = high + count;
	struct position *named = arena_array(r->arena, t->part_count + 1, sizeof(*named));
	int rc;

	for (size_t i = 0; i < t->part_count; i++)
		named[i] = (struct position){.topic = t->parts[i]->pub.topic->name,
					     .partition = t->parts[i]->pub.index};
	r->named = offsets_fetch(r->arena, STABLE_VERSION, STR_NULL, named, t->part_count);
	r->all = offsets_fetch(r->arena, STABLE_VERSION, STR_NULL, NULL, 0);
	for (size_t i = 0; i < count; i++)
		high[i] = stable[i] =
			(struct position){.topic = STR_LIT(OFFSETS_TOPIC), .partition = (int32_t)i};
	rc = reader_list_offsets(client, OFFSET_END, false, high, count, err);
	if (rc == 0)
		rc = reader_list_offsets(client, OFFSET_END, true, stable, count, err);
	r->has_transaction = arena_array(r->arena, count + 1, sizeof(bool));
	for (size_t i = 0; i < count; i++)
		r->has_transaction[i] = stable[i].offset < high[i].offset;
	return rc;
}

/* The calls share their request, which is encoded right after this. */
static void reading_prepare_stable(struct call *call, int16_t version)
{
	struct offset_fetch_request *request = (struct offset_fetch_request *)call->request;

	request->group_id = call->target.key;
	request->require_stable = version >= STABLE_VERSION;
}

static bool reading_may_be_pending(const struct groups_reading *r, struct str group)
{
	return r->partition_count == 0 ||
	       r->has_transaction[(size_t)java_hash_abs(group) % r->partition_count];
}

static bool reading_make(void *ctx, size_t index, struct call *call)
{
	const struct groups_reading *r = ctx;
	const struct listed_group *listed = &r->listed.items[index];

	*call = admin_group_offsets_call(listed->name);
	/* Members may always have a transaction open, and their offsets are not final anyway. */
	if (r->last_run && !listed->has_members) {
		call->request = reading_may_be_pending(r, listed->name) ? r->named : r->all;
		call->version_max = STABLE_VERSION;
		call->prepare = reading_prepare_stable;
	}
	return !listed->is_share;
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

static int reading_take(void *ctx, size_t index, const struct call *call, struct err *err)
{
	struct groups_reading *r = ctx;
	const struct listed_group *listed = &r->listed.items[index];
	struct transfer_group *group = &r->groups[r->count];
	struct arena scratch;
	int rc;

	*group = (struct transfer_group){.name = listed->name, .has_members = listed->has_members};
	/* The response has every partition that was named, mostly without an offset. */
	arena_init(&scratch);
	rc = group_offsets_take(call, r->last_run, &scratch, &group->offsets, &group->count, err);
	if (rc == 0 && group->count > 0) {
		group->offsets = offsets_dup(r->arena, group->offsets, group->count);
		r->count++;
	}
	arena_fini(&scratch);
	return rc;
}

int transfer_read_groups(struct client *client, const struct transfer *last_run,
			 struct arena *arena, struct transfer_group **groups, size_t *count,
			 struct str **share_groups, size_t *share_count, struct err *err)
{
	struct groups_reading r = {.arena = arena, .last_run = last_run};
	int rc = reading_list(&r, client, err);
	const struct admin_each each = {r.listed.count, reading_make, reading_take, &r};

	r.groups = arena_array(arena, each.count + 1, sizeof(*r.groups));
	if (rc == 0 && last_run)
		rc = reading_find_transactions(&r, client, err);
	if (rc == 0)
		rc = admin_call_each(client, &each, err);
	*groups = r.groups;
	*count = r.count;
	*share_groups = arena_array(arena, each.count + 1, sizeof(**share_groups));
	*share_count = 0;
	for (size_t i = 0; i < each.count; i++)
		if (r.listed.items[i].is_share)
			(*share_groups)[(*share_count)++] = r.listed.items[i].name;
	return rc;
}
