/* The offsets of groups: translating them, and committing them on the target.
 *
 * An offset within the head of its partition's mapping is translated from memory. The others are
 * sorted, and translated together in one scan of the state topic.
 *
 * A group that is further on the target has either read on there, or was rewound on the source. To
 * tell which, the offsets that it is given are saved in the state topic as placements, and a group
 * that is beyond its placement has read on. A run may end between saving and committing, so a
 * placement is raised before the commit and lowered after it. That may leave it too high, so each
 * session also saves, once, the offsets that it finds in place.
 *
 * Of a share group, only the start offsets can be read and set. So the records after them that it
 * has acknowledged are delivered again. */
#include "transfer/transfer_int.h"

#include "base/mem.h"
#include "client/admin/admin.h"
#include "client/consumer/retention.h"
#include "transfer/retry.h"

#include <stdlib.h>

/* The coordinator writes a request's offsets as one batch, of 1 MB at most by default. */
#define COMMIT_BYTES_MAX ((size_t)128 * 1024)
/* The maximum size of an offset's record, excluding its group, topic and metadata. */
#define COMMIT_RECORD_BYTES 80

/* ---- Translating ----------------------------------------------------------------------------- */

/* One group's offset in one partition. */
struct lookup {
	struct part_state *part;
	const struct position *source;
	struct offset_window window; /* low < 0: not known yet */
	int64_t offset;              /* to commit; within the window */
	const struct transfer_group *group;
	const struct group_view *present; /* the group on the target */
	int64_t present_offset;           /* on the target; -1: none */
	bool is_rewound; /* that is beyond the window, but not beyond the last placement */
	bool is_placed;  /* `offset` becomes its placement */
	const struct commit *commit;
};

struct commit {
	struct transfer_group *group;
	const struct group_view *present;
	struct position *offsets;
	size_t count, size_bytes;
	bool moves;      /* it does more than renew offsets */
	bool is_refused; /* the group has members by now */
};

struct moving {
	struct transfer *transfer;
	struct arena arena;
	struct transfer_group *groups;
	size_t group_count;
	struct lookup *lookups; /* group by group */
	size_t lookup_count;
	size_t *firsts;      /* of each group, in `lookups` */
	struct lookup **old; /* those before their heads, by partition and offset */
	size_t old_count;
	struct lookup **ahead; /* those that are further on the target, by partition and group */
	size_t ahead_count;
	struct group_list listed; /* on the target */
	struct commit *commits;
	struct position *offsets; /* commit by commit */
	size_t commit_count, offset_count, placed_count;
};

static bool lookup_is_before(const struct lookup *l, const struct part_state *part, int64_t offset)
{
	return l->part != part ? l->part->number < part->number : l->source->offset < offset;
}

static int lookup_order(const void *a, const void *b)
{
	const struct lookup *x = *(struct lookup *const *)a, *y = *(struct lookup *const *)b;

	return lookup_is_before(y, x->part, x->source->offset) -
	       lookup_is_before(x, y->part, y->source->offset);
}

static int moving_visit(void *ctx, struct part_state *part, const struct offset_state *state,
			struct str origin UNUSED, struct err *err UNUSED)
{
	const struct moving *m = ctx;
	size_t low = 0, high = m->old_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (lookup_is_before(m->old[middle], part, state->chunk.base.source))
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < m->old_count && lookup_is_before(m->old[low], part, state->chunk.end.source);
	     low++)
		m->old[low]->window =
			offset_chunk_translate(&state->chunk, m->old[low]->source->offset);
	return 0;
}

static void moving_collect(struct moving *m)
{
	size_t count = 0;

	for (size_t i = 0; i < m->group_count; i++)
		count += m->groups[i].count;
	m->lookups = arena_array(&m->arena, count + 1, sizeof(*m->lookups));
	m->old = arena_array(&m->arena, count + 1, sizeof(struct lookup *));
	m->ahead = arena_array(&m->arena, count + 1, sizeof(struct lookup *));
	m->firsts = arena_array(&m->arena, m->group_count + 1, sizeof(*m->firsts));
	m->commits = arena_array(&m->arena, count + 1, sizeof(*m->commits));
	m->offsets = arena_array(&m->arena, count + 1, sizeof(*m->offsets));
	for (size_t i = 0; i < m->group_count; i++) {
		struct transfer_group *group = &m->groups[i];

		m->firsts[i] = m->lookup_count;
		group->is_behind = group->is_beyond = false;
		/* Of an attempt that has failed, only what it may have done still counts. */
		if (group->outcome != TRANSFER_GROUP_MOVED)
			group->outcome = TRANSFER_GROUP_UNRELATED;
		for (const struct position *at = group->offsets; at < group->offsets + group->count;
		     at++) {
			struct transfer_part *part =
				transfer_find(m->transfer, at->topic, at->partition);

			if (!part || part->is_skipped || at->offset < 0)
				continue;
			group->is_beyond |= at->offset > part->next_offset;
			m->lookups[m->lookup_count++] = (struct lookup){
				.part = part_of(part),
				.source = at,
				.window = {-1, -1},
				.group = group,
			};
		}
		group->partition_count = m->lookup_count - m->firsts[i];
	}
}

/* False: it takes an older chunk. */
static bool lookup_in_head(struct lookup *l)
{
	const struct target_part *target = &l->part->target;
	const struct offset_chunk *head = &target->state.chunk;
	int64_t offset = l->source->offset;

	if (offset >= head->end.source) {
		bool has_marker = head->len > 0 && target->foreign_offset > head->end.target;

		l->window.low = head->end.target;
		l->window.high =
			target->is_foreign ? head->end.target + has_marker : target->next_offset;
	} else if (offset >= head->base.source) {
		l->window = offset_chunk_translate(head, offset);
	} else if (offset < target->state.floor.source) {
		l->window = (struct offset_window){0, target->state.floor.target};
	}
	return l->window.low >= 0;
}

static int moving_translate(struct moving *m, struct err *err)
{
	int64_t *starts, *stables = NULL;
	int rc = sink_list_offsets(m->transfer, OFFSET_BEGINNING, false, &m->arena, &starts, err);

	if (rc == 0)
		rc = sink_list_offsets(m->transfer, OFFSET_END, true, &m->arena, &stables, err);
	for (size_t i = 0; i < m->lookup_count; i++)
		if (!lookup_in_head(&m->lookups[i]))
			m->old[m->old_count++] = &m->lookups[i];
	qsort(m->old, m->old_count, sizeof(struct lookup *), lookup_order);
	if (rc == 0 && m->old_count > 0)
		rc = state_scan(m->transfer, moving_visit, m, err);
	for (struct lookup *l = m->lookups; rc == 0 && l < m->lookups + m->lookup_count; l++) {
		size_t number = l->part->number;
		bool is_at_end = l->source->offset >= l->part->target.state.chunk.end.source;

		if (l->window.low < 0)
			return state_missing(l->part, err);
		/* After our last marker the group has no lag. But if more than that marker follows
		 * our records, another producer's may come first. */
		l->offset = is_at_end && stables[number] != l->window.high ? l->window.low
									   : l->window.high;
		/* Below the log start offset, auto.offset.reset could skip all records. */
		l->offset = MAX(l->offset, starts[number]);
		l->window.high = MAX(l->window.high, starts[number]);
	}
	return rc;
}

/* ---- Comparing ------------------------------------------------------------------------------- */

static void moving_compare_group(struct moving *m, size_t index, const struct group_view *present)
{
	struct lookup *l = &m->lookups[m->firsts[index]];

	for (size_t i = 0; i < m->groups[index].partition_count; i++, l++) {
		const struct transfer_part *part = &l->part->pub;
		const struct position *found =
			group_view_offset(present, part->topic->target_name, part->index);

		l->present = present;
		l->present_offset = found ? found->offset : -1;
		if (l->present_offset <= l->window.high)
			continue;
		if (l->group->may_rewind)
			l->is_rewound = true;
		else
			m->ahead[m->ahead_count++] = l;
	}
}

static const struct listed_group *moving_listed(const struct moving *m, struct str name)
{
	return bsearch(&name, m->listed.items, m->listed.count, sizeof(*m->listed.items),
		       str_order);
}

static bool group_is_unsupported(const struct moving *m, const struct transfer_group *group,
				 const struct group_view *present)
{
	const struct listed_group *listed = moving_listed(m, group->name);

	if (listed)
		return listed->is_share != group->is_share;
	return group->is_share && present->error &&
	       (present->error->code == E_UNSUPPORTED ||
		present->error->kafka_error == KERR_UNSUPPORTED_VERSION);
}

static int moving_read_present(struct moving *m, struct err *err)
{
	const struct group_query query = {.with_offsets = true, .caches_coordinators = true};
	struct group_view *views = arena_array(&m->arena, m->group_count + 1, sizeof(*views));
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < m->group_count; i++)
		if (m->groups[i].partition_count > 0)
			views[count++] = group_view_of(m->groups[i].name, m->groups[i].is_share);
	rc = admin_groups_read(m->transfer->options.to, &query, views, count, &m->arena, err);
	for (size_t i = 0; rc == 0 && i < m->group_count; i++) {
		struct transfer_group *group = &m->groups[i];

		if (group->partition_count == 0)
			continue;

		const struct group_view *present = views++;

		if (group_is_unsupported(m, group, present)) {
			group->outcome = TRANSFER_GROUP_UNSUPPORTED;
			group->is_behind = true;
			continue;
		}
		rc = group_offsets_check(present, NULL, err);
		moving_compare_group(m, i, present);
	}
	return rc;
}

static int ahead_order(const void *a, const void *b)
{
	const struct lookup *x = *(struct lookup *const *)a, *y = *(struct lookup *const *)b;

	if (x->part != y->part)
		return x->part->number < y->part->number ? -1 : 1;
	return str_cmp(x->group->name, y->group->name);
}

static void ahead_visit(void *ctx, const struct placement *placement)
{
	const struct moving *m = ctx;
	const struct transfer_group group = {.name = placement->group};
	const struct lookup wanted = {.part = placement->part, .group = &group};
	const struct lookup *key = &wanted;
	struct lookup **found =
		bsearch(&key, m->ahead, m->ahead_count, sizeof(struct lookup *), ahead_order);

	if (found)
		(*found)->is_rewound = (*found)->present_offset <= placement->offset;
}

static int moving_compare(struct moving *m, struct err *err)
{
	struct client *to = m->transfer->options.to;
	int rc = group_list_add(&m->listed, to, &m->arena, err);

	if (rc == 0)
		rc = moving_read_present(m, err);
	/* A store may just be older than its copy. */
	if (rc < 0 || m->ahead_count == 0 || !m->transfer->options.from)
		return rc;
	qsort(m->ahead, m->ahead_count, sizeof(struct lookup *), ahead_order);
	return state_scan_placements(m->transfer, ahead_visit, m, err);
}

/* Offsets go by the topic's name, but the mapping does not fit a topic that was recreated. */
static int moving_check_topics(const struct moving *m, struct err *err)
{
	struct client *from = m->transfer->options.from;
	int rc = from ? client_refresh_wait(from, err) : 0;

	for (size_t i = 0; rc == 0 && i < m->lookup_count; i++) {
		struct transfer_topic *topic = m->lookups[i].part->pub.topic;

		if (!m->lookups[i].is_placed)
			continue;
		if (from && reader_topic_is_gone(from, topic->name, topic->id))
			return err_set(err, E_AGAIN, "topic '%.*s' was deleted", STR(topic->name));
		rc = sink_check_topic(m->transfer, topic, err);
	}
	return rc;
}

/* ---- Committing ------------------------------------------------------------------------------ */

static void moving_add(struct moving *m, struct transfer_group *group, struct lookup *l)
{
	struct commit *last = &m->commits[MAX(m->commit_count, (size_t)1) - 1];
	struct str topic = l->part->pub.topic->target_name;
	size_t size_bytes =
		COMMIT_RECORD_BYTES + group->name.len + topic.len + l->source->metadata.len;

	if (last->group != group || last->size_bytes + size_bytes > COMMIT_BYTES_MAX) {
		last = &m->commits[m->commit_count++];
		last->group = group;
		last->present = l->present;
		last->offsets = &m->offsets[m->offset_count];
	}
	last->count++;
	last->size_bytes += size_bytes;
	m->offsets[m->offset_count++] = (struct position){
		.topic = topic,
		.partition = l->part->pub.index,
		.offset = l->offset,
		.leader_epoch = -1,
		.metadata = l->source->metadata,
	};
	last->moves |= l->offset != l->present_offset;
	l->commit = last;
}

static enum transfer_outcome lookup_outcome(const struct lookup *l)
{
	if (l->present_offset < l->window.low || l->is_rewound)
		return TRANSFER_GROUP_MOVED;
	return l->present_offset > l->window.high ? TRANSFER_GROUP_AHEAD : TRANSFER_GROUP_IN_PLACE;
}

static void moving_decide(struct moving *m, size_t index)
{
	struct transfer_group *group = &m->groups[index];
	const struct listed_group *listed = moving_listed(m, group->name);
	bool is_active = listed && listed->has_members;
	struct lookup *first = &m->lookups[m->firsts[index]], *end = first + group->partition_count;
	const struct transfer *t = m->transfer;
	bool renews;

	if (group->outcome == TRANSFER_GROUP_UNSUPPORTED)
		return;
	for (const struct lookup *l = first; l < end; l++) {
		enum transfer_outcome outcome = lookup_outcome(l);

		group->is_behind |= outcome == TRANSFER_GROUP_MOVED && (is_active || t->is_dry);
		group->outcome = is_active ? TRANSFER_GROUP_ACTIVE : MAX(group->outcome, outcome);
	}
	/* The offsets of a group without members expire by the time of their commit, and after the
	 * last session no tick would put them back. But a group that has read on may have clients
	 * that commit without being members. A share group would forget its acknowledgements. */
	renews = !t->is_running && !group->is_share && group->outcome != TRANSFER_GROUP_AHEAD;
	for (struct lookup *l = first; !is_active && l < end; l++) {
		bool moves = l->present_offset < l->offset || l->is_rewound;

		if (!moves && (t->has_moved_groups || l->present_offset > l->window.high))
			continue;
		if (!moves)
			l->offset = l->present_offset;
		if (moves || renews)
			moving_add(m, group, l);
		l->is_placed = true;
		m->placed_count++;
	}
}

/* A member has joined since the groups were listed. */
static void commit_refuse(struct commit *commit)
{
	commit->group->outcome = TRANSFER_GROUP_ACTIVE;
	commit->group->is_behind |= commit->moves;
	commit->is_refused = true;
}

static int commit_check(struct commit *commit, struct err *err)
{
	struct transfer_group *group = commit->group;

	for (const struct position *at = commit->offsets; at < commit->offsets + commit->count;
	     at++) {
		if (at->error == KERR_UNKNOWN_MEMBER_ID || at->error == KERR_ILLEGAL_GENERATION ||
		    at->error == KERR_REBALANCE_IN_PROGRESS) {
			commit_refuse(commit);
		} else if (at->error) {
			return admin_error(err, at->error, STR_NULL,
					   "committing the offset of group %.*s in %.*s-%d",
					   STR(group->name), STR(at->topic), at->partition);
		}
	}
	return 0;
}

/* A transfer that follows its source commits at every tick, but does not repeat these lines. */
static void moving_report_jobs(struct moving *m, const struct group_commit *sent)
{
	struct transfer *t = m->transfer;
	const bool warns = !t->is_running || !t->is_expiry_noted;

	for (const struct group_commit *c = sent; c < sent + m->commit_count; c++) {
		const char *text = group_commit_retention_text(c, &m->arena);
		const struct group_view *present = c->present;

		if (!text ||
		    (c > sent && c[-1].present == present && c[-1].retention == c->retention))
			continue;
		if (c->retention == COMMIT_EXPIRING) {
			if (warns)
				transfer_warn(t, "%s", text);
			t->is_expiry_noted = true;
		} else if (!t->is_running ||
			   !retention_is_tagged(present->offsets, present->offset_count)) {
			transfer_note(t, "%s", text);
		}
	}
}

static int moving_commit(struct moving *m, struct err *err)
{
	struct group_commit *sent = arena_array(&m->arena, m->commit_count + 1, sizeof(*sent));
	int rc;

	for (size_t i = 0; i < m->commit_count; i++) {
		sent[i].group = m->commits[i].group->name;
		sent[i].is_share = m->commits[i].group->is_share;
		sent[i].offsets = m->commits[i].offsets;
		sent[i].count = m->commits[i].count;
		sent[i].present = m->commits[i].present;
	}
	rc = admin_groups_commit(m->transfer->options.to, sent, m->commit_count, err);
	moving_report_jobs(m, sent);
	for (size_t i = 0; rc == 0 && i < m->commit_count; i++) {
		if (sent[i].error.kafka_error == KERR_NON_EMPTY_GROUP) {
			commit_refuse(&m->commits[i]);
			continue;
		}
		if (sent[i].error.code) {
			*err = sent[i].error;
			return err->code;
		}
		rc = commit_check(&m->commits[i], err);
	}
	return rc;
}

/* Saves the placements that have moved groups backward, or all others. */
static int moving_place(const struct moving *m, bool is_rewound, struct err *err)
{
	struct placement *placements = xcalloc(m->lookup_count, sizeof(*placements));
	size_t count = 0;
	int rc;

	for (const struct lookup *l = m->lookups; l < m->lookups + m->lookup_count; l++)
		if (l->is_placed && l->is_rewound == is_rewound &&
		    !(is_rewound && l->commit->is_refused))
			placements[count++] =
				(struct placement){l->part, l->group->name, l->offset};
	rc = count > 0 ? sink_place(m->transfer, placements, count, err) : 0;
	free(placements);
	return rc;
}

static int moving_run(struct moving *m, struct err *err)
{
	int rc;

	moving_collect(m);
	if (m->lookup_count == 0)
		return 0;
	rc = moving_translate(m, err);
	if (rc == 0)
		rc = moving_compare(m, err);
	for (size_t i = 0; rc == 0 && i < m->group_count; i++)
		moving_decide(m, i);
	if (rc < 0 || m->transfer->is_dry || m->placed_count == 0)
		return rc;
	rc = moving_check_topics(m, err);
	/* Placements would take the state topic and a transactional id. */
	if (rc == 0 && m->transfer->options.is_for_groups)
		return moving_commit(m, err);
	if (rc == 0)
		rc = moving_place(m, false, err);
	if (rc == 0)
		rc = moving_commit(m, err);
	return rc < 0 ? rc : moving_place(m, true, err);
}

int transfer_move_groups(struct transfer *t, struct transfer_group *groups, size_t count,
			 struct err *err)
{
	struct retry retry = {.has_started = true};

	assert(t->options.to);
	if (!t->is_settled)
		return err_set(err, E_INTERRUPTED, "stopped before the groups could be moved");
	for (size_t i = 0; i < count; i++)
		groups[i].outcome = TRANSFER_GROUP_UNRELATED;
	for (;;) {
		struct moving m = {.transfer = t, .groups = groups, .group_count = count};
		int rc;

		arena_init(&m.arena);
		rc = moving_run(&m, err);
		arena_fini(&m.arena);
		t->has_moved_groups |= rc == 0;
		if (rc == 0)
			return 0;
		err->code = rc;
		if (t->is_running || !retry_allows(&retry, err))
			return rc;
		if (retry_wait(&retry, t->options.to) < 0)
			return err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	}
}

int transfer_commit_groups(struct transfer *t, struct transfer_group *groups, size_t count,
			   struct err *err)
{
	assert(t->options.is_for_groups);
	t->is_dry = false;
	return transfer_move_groups(t, groups, count, err);
}

/* ---- Consumers that have switched ------------------------------------------------------------ */

/* Adds the group's offsets in the targets to m->lookups, which is on the heap. */
static void switched_collect(struct moving *m, size_t *cap, const struct group_view *view,
			     const struct transfer_group *group)
{
	for (size_t i = 0; i < m->transfer->part_count; i++) {
		struct part_state *part = m->transfer->parts[i];
		const struct position *at =
			group_view_offset(view, part->pub.topic->target_name, part->pub.index);

		if (!at || at->offset < 0)
			continue;
		m->lookups = grow_array(m->lookups, m->lookup_count, cap, sizeof(*m->lookups));
		m->lookups[m->lookup_count++] =
			(struct lookup){.part = part, .group = group, .present_offset = at->offset};
	}
}

int groups_find_switched(struct transfer *t, struct err *err)
{
	const struct group_query query = {.with_offsets = true};
	struct moving m = {.transfer = t};
	struct group_view *views;
	size_t cap = 0;
	int rc;

	arena_init(&m.arena);
	rc = group_list_read(&m.listed, t->options.to, &m.arena, err);
	views = arena_array(&m.arena, m.listed.count + 1, sizeof(*views));
	m.groups = arena_array(&m.arena, m.listed.count + 1, sizeof(*m.groups));
	for (size_t i = 0; i < m.listed.count; i++) {
		m.groups[i].name = m.listed.items[i].name;
		views[i] = group_view_of(m.groups[i].name, m.listed.items[i].is_share);
	}
	if (rc == 0)
		rc = admin_groups_read(t->options.to, &query, views, m.listed.count, &m.arena, err);
	for (size_t i = 0; rc == 0 && i < m.listed.count; i++) {
		if (views[i].error && retry_is_transient(views[i].error))
			rc = group_offsets_check(&views[i], NULL, err);
		switched_collect(&m, &cap, &views[i], &m.groups[i]);
	}

	/* A group has switched if it has members, or is beyond its placement. */
	m.ahead = arena_array(&m.arena, m.lookup_count + 1, sizeof(struct lookup *));
	for (size_t i = 0; i < m.lookup_count; i++)
		if (!m.listed.items[m.lookups[i].group - m.groups].has_members)
			m.ahead[m.ahead_count++] = &m.lookups[i];
	qsort(m.ahead, m.ahead_count, sizeof(struct lookup *), ahead_order);
	if (rc == 0 && m.ahead_count > 0)
		rc = state_scan_placements(t, ahead_visit, &m, err);
	for (size_t i = 0; rc == 0 && i < m.lookup_count; i++)
		m.lookups[i].part->target.has_consumers |= !m.lookups[i].is_rewound;
	t->sink.knows_consumers = rc == 0;
	free(m.lookups);
	arena_fini(&m.arena);
	return rc;
}
