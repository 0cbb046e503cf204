/* sync.group.offsets: commits translated offsets on the target.
 *
 * A group is moved forward. It is moved back only if it still is where this task has put it:
 * otherwise it has read on at the target. The coordinator refuses the commit while a group has
 * members, so those need no check. */
#include "client/admin.h"
#include "client/positions.h"
#include "connect/mirror/checkpoint.h"
#include "transfer/group_list.h"

#include <stdlib.h>

/* A commit is one batch of 1 MB at most by default, and an offset's metadata may have 4 kB. */
#define COMMIT_OFFSETS_MAX 200

struct group_sync {
	const struct mirror_flow *flow;
	struct client *target;
	struct mirrored_group *groups;
	struct position_index starts; /* the log start offset of each remote partition */
};

static int partition_order(const void *a, const void *b)
{
	const struct position *x = a, *y = b;
	int order = str_cmp(x->topic, y->topic);

	return order ? order : (x->partition > y->partition) - (x->partition < y->partition);
}

static int group_sync_list_starts(struct group_sync *s, size_t group_count, struct arena *arena,
				  struct err *err)
{
	size_t total = 0, count = 0;
	struct position *all;

	for (size_t i = 0; i < group_count; i++)
		total += s->groups[i].count;
	all = arena_array(arena, total + 1, sizeof(*all));
	total = 0;
	for (const struct mirrored_group *g = s->groups; g < s->groups + group_count; g++)
		for (size_t i = 0; i < g->count; i++)
			all[total++] = (struct position){.topic = g->offsets[i].topic,
							 .partition = g->offsets[i].partition,
							 .offset = OFFSET_BEGINNING};
	qsort(all, total, sizeof(*all), partition_order);
	for (size_t i = 0; i < total; i++)
		if (count == 0 || partition_order(&all[count - 1], &all[i]) != 0)
			all[count++] = all[i];
	s->starts = positions_index(arena, all, count);
	return admin_offsets(s->target, all, count, false, NULL, err);
}

/* Keeps those of the group's offsets that have to be committed. */
static void group_sync_select(const struct group_sync *s, struct mirrored_group *group,
			      const struct position_index *present)
{
	size_t count = 0;

	for (size_t i = 0; i < group->count; i++) {
		struct position at = group->offsets[i], **found;
		int64_t *placement = group->placements[i], present_offset = -1;

		if (positions_find(&s->starts, at.topic, at.partition, &found) == 0 ||
		    found[0]->error)
			continue;
		/* Below the log start offset, auto.offset.reset could skip all records. */
		at.offset = MAX(at.offset, found[0]->offset);
		if (positions_find(present, at.topic, at.partition, &found) > 0)
			present_offset = found[0]->offset;
		if (present_offset == at.offset) {
			*placement = at.offset;
		} else if (present_offset < at.offset || present_offset == *placement) {
			group->offsets[count] = at;
			group->placements[count++] = placement;
		}
	}
	group->count = count;
}

static int group_sync_commit(const struct group_sync *s, struct mirrored_group *group,
			     struct err *err)
{
	int error = 0;

	for (size_t first = 0; first < group->count; first += COMMIT_OFFSETS_MAX) {
		size_t count = MIN(group->count - first, (size_t)COMMIT_OFFSETS_MAX);
		int rc = admin_group_commit(s->target, group->name, group->offsets + first, count,
					    err);

		if (rc < 0)
			return rc;
		for (size_t i = first; i < first + count; i++) {
			if (group->offsets[i].error)
				error = group->offsets[i].error;
			else
				*group->placements[i] = group->offsets[i].offset;
		}
	}
	if (!error || error == KERR_UNKNOWN_MEMBER_ID || error == KERR_ILLEGAL_GENERATION ||
	    error == KERR_REBALANCE_IN_PROGRESS)
		return 0;
	return admin_error(err, error, STR_NULL, "committing the offsets of group %.*s",
			   STR(group->name));
}

static int group_sync_one(const struct group_sync *s, struct mirrored_group *group,
			  const struct group_view *view, struct arena *arena, struct err *err)
{
	int rc = group_offsets_check(view, NULL, err);

	if (rc == 0) {
		const struct position_index present =
			positions_index(arena, view->offsets, view->offset_count);

		group_sync_select(s, group, &present);
		rc = group_sync_commit(s, group, err);
	}
	if (rc != E_KAFKA)
		return rc;
	mirror_warn(s->flow, "on the target: %s", err->text);
	return 0;
}

int mirror_sync_groups(const struct mirror_flow *flow, struct client *target,
		       struct mirrored_group *groups, size_t count, struct arena *arena,
		       struct err *err)
{
	struct group_sync s = {.flow = flow, .target = target, .groups = groups};
	const struct group_query query = {.with_offsets = true, .caches_coordinators = true};
	struct group_view *views = arena_array(arena, count + 1, sizeof(*views));
	size_t view_count = 0;
	int rc = group_sync_list_starts(&s, count, arena, err);

	for (size_t i = 0; i < count; i++)
		if (groups[i].count > 0)
			views[view_count++].id = groups[i].name;
	if (rc == 0)
		rc = admin_groups_read(target, &query, views, view_count, arena, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (groups[i].count > 0)
			rc = group_sync_one(&s, &groups[i], views++, arena, err);
	return rc;
}
