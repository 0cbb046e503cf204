#include "cmd/groups/groups_undo.h"

#include "base/warning.h"
#include "client/consumer/retention.h"
#include "job/job.h"
#include "client/denials.h"
#include "cluster/owner.h"
#include "output/escape.h"
#include "output/json_out.h"
#include "output/print.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

struct rows {
	struct reset_row *items;
	size_t count;
};

/* ---- The old offsets ------------------------------------------------------------------------- */

/* A missing group has no offsets, and a denied one cannot be changed either. */
static void old_warn_unread(const struct groups *g, const struct group_view *view)
{
	if (view->error && view->error->kafka_error != KERR_GROUP_ID_NOT_FOUND &&
	    view->error->kafka_error != KERR_GROUP_AUTHORIZATION_FAILED)
		warning(WARN_UNCHECKED, "cannot read the old offsets: %s",
			groups_failure_text(g->arena, view->id, view->error));
}

void groups_undo_set_ends(struct groups *g, const struct position *ends, size_t count)
{
	g->old.ends = ends;
	g->old.end_count = count;
}

int groups_undo_read(struct groups *g, const struct group_view *views, size_t count, bool is_dry,
		     struct err *err)
{
	struct group_query query = {.caches_coordinators = true,
				    .with_offsets = g->old.ends != NULL};

	if (g->policy.omits_undo || count == 0 ||
	    (is_dry && !g->old.ends && !g->undo.shows_values && g->format != OUTPUT_JSON))
		return 0;
	/* A copy, so that an error here does not fail the group. */
	g->old.views = arena_memdup(g->arena, views, count * sizeof(*views));
	g->old.count = count;
	for (const struct group_view *v = views; v < views + count; v++) {
		if (v->error || v->offsets)
			continue;
		query.with_offsets = true;
		/* A share group's offsets have an API of their own. */
		if (v->type == GROUP_UNKNOWN)
			query.types = GROUPS_ALL;
	}
	if (!query.with_offsets)
		return 0;

	denials_begin_probe();
	int rc = admin_groups_read(g->client, &query, g->old.views, count, g->arena, err);
	denials_end_probe();

	for (size_t i = 0; rc == 0 && i < count; i++)
		if (!views[i].error)
			old_warn_unread(g, &g->old.views[i]);
	return rc;
}

const struct group_view *groups_undo_view(const struct groups *g, struct str group)
{
	if (g->old.count == 0)
		return NULL;
	return bsearch(&group, g->old.views, g->old.count, sizeof(*g->old.views), str_order);
}

/* NULL if the group's offsets are unknown. */
static const struct group_view *old_view(const struct groups *g, struct str group)
{
	const struct group_view *view = groups_undo_view(g, group);

	if (view && view->error && view->error->kafka_error != KERR_GROUP_ID_NOT_FOUND)
		return NULL;
	return view;
}

static const struct position *old_position(const struct group_view *view, struct str topic,
					   int32_t partition)
{
	return view && view->offsets ? group_view_offset(view, topic, partition) : NULL;
}

/* Negative if it is unknown. */
static int64_t old_end_offset(const struct groups *g, const struct position *p)
{
	if (!g->old.ends)
		return OFFSET_UNKNOWN;

	const struct position *end =
		bsearch(p, g->old.ends, g->old.end_count, sizeof(*end), topic_partition_order);

	return end && end->error == KERR_NONE ? end->offset : OFFSET_UNKNOWN;
}

/* A share group's lag is the end offset minus the start offset minus the completed records between
 * them (GroupCoordinatorService.java). A reset forgets those, even if it keeps the start offset. */
static int64_t old_completed_count(const struct groups *g, const struct group_view *view,
				   const struct position *old)
{
	int64_t lag = group_view_share_lag(view, old), end_offset = old_end_offset(g, old);

	if (lag < 0 || end_offset < old->offset)
		return 0;
	return MAX(end_offset - old->offset - lag, (int64_t)0);
}

struct reset_row groups_undo_row(const struct groups *g, struct str group, const struct position *p)
{
	const struct group_view *view = old_view(g, group);
	const struct position *old = old_position(view, p->topic, p->partition);
	struct reset_row row = {group, p->topic, p->partition, p->offset,
				.old_offset = OFFSET_NONE};

	if (!view || (old && old->error != KERR_NONE)) {
		row.old_offset = OFFSET_UNKNOWN;
	} else if (old && old->offset >= 0) {
		row.old_offset = old->offset;
		row.completed_count = old_completed_count(g, view, old);
		row.end_offset = old_end_offset(g, old);
	}
	return row;
}

static bool deletion_includes(const struct position *items, size_t count, struct position key)
{
	const struct position *found =
		bsearch(&key, items, count, sizeof(key), topic_partition_order);

	key.partition = -1;
	if (!found)
		found = bsearch(&key, items, count, sizeof(key), topic_partition_order);
	return found && found->error == KERR_NONE;
}

struct group_commit groups_undo_deletion(const struct groups *g, struct str group,
					 const struct position *items, size_t count)
{
	const struct group_view *view = old_view(g, group);
	struct group_commit change = {.group = group};

	if (!view)
		return change;
	change.is_share = view->type == GROUP_SHARE;
	change.offsets = arena_array(g->arena, view->offset_count + 1, sizeof(*change.offsets));
	for (size_t i = 0; i < view->offset_count; i++) {
		const struct position p = {.topic = view->offsets[i].topic,
					   .partition = view->offsets[i].partition,
					   .offset = OFFSET_NONE};

		/* An offset in a topic that is deleted too would fail the whole undo. */
		if (g->args->all_internal_topics && view->type == GROUP_STREAMS &&
		    streams_made_topic(g->arena, group, p.topic))
			continue;
		if (!items || deletion_includes(items, count, p))
			change.offsets[change.count++] = p;
	}
	return change;
}

/* The offsets that differ from the old ones or discard delivery state, and have not failed. */
static struct rows rows_changed(const struct groups *g, const struct group_commit *changes,
				size_t count)
{
	struct rows rows = {0};
	size_t max = 1;

	for (size_t i = 0; i < count; i++)
		max += changes[i].count;
	rows.items = arena_array(g->arena, max, sizeof(*rows.items));
	for (const struct group_commit *c = changes; c < changes + count; c++) {
		for (size_t i = 0; !c->error.code && i < c->count; i++) {
			const struct reset_row row = groups_undo_row(g, c->group, &c->offsets[i]);

			if (c->offsets[i].error == KERR_NONE &&
			    (row.offset != row.old_offset || row.completed_count > 0))
				rows.items[rows.count++] = row;
		}
	}
	return rows;
}

bool groups_undo_is_noop(const struct groups *g, const struct group_commit *change)
{
	return old_view(g, change->group) && rows_changed(g, change, 1).count == 0;
}

/* The commits that the changes replace. */
static struct rows rows_replaced(const struct groups *g, const struct group_commit *changes,
				 size_t count)
{
	struct rows all = rows_changed(g, changes, count), kept = {all.items, 0};

	for (size_t i = 0; i < all.count; i++) {
		all.items[i].offset = all.items[i].old_offset;
		if (all.items[i].offset >= 0)
			kept.items[kept.count++] = all.items[i];
	}
	return kept;
}

/* ---- The undo -------------------------------------------------------------------------------- */

void groups_undo_save(struct groups *g, const struct group_commit *changes, size_t count)
{
	const struct rows rows = rows_replaced(g, changes, count);
	struct out csv;

	g->old.path = NULL;
	g->old.saved_count = rows.count;
	if (rows.count == 0)
		return;
	out_init(&csv, SIZE_MAX / 2);
	groups_format_csv(&csv, rows.items, (unsigned)rows.count, true);
	g->old.path = undo_save(&g->undo, "the old offsets", "csv", &csv);
	out_fini(&csv);
}

/* Whether a request that failed may have taken effect all the same. */
static bool change_is_in_doubt(const struct group_commit *c)
{
	bool is_in_doubt = c->error.code && (c->error.code != E_KAFKA ||
					     kafka_error_is_retriable(c->error.kafka_error));

	for (size_t i = 0; i < c->count; i++)
		is_in_doubt |= c->offsets[i].error && kafka_error_is_retriable(c->offsets[i].error);
	return is_in_doubt;
}

/* After a failure, replaces the saved file by one with only the offsets that have changed. */
static void record_narrow_file(struct groups *g, const struct group_commit *changes, size_t count)
{
	const char *planned = g->old.path;
	bool is_needed = false;

	if (!planned || rows_replaced(g, changes, count).count == g->old.saved_count)
		return;
	groups_undo_save(g, changes, count);
	for (size_t i = 0; i < count; i++)
		is_needed |= change_is_in_doubt(&changes[i]);
	if (!is_needed && (g->old.path || g->old.saved_count == 0))
		unlink(planned);
	else if (g->undo.shows_line)
		output_note(g->run, "all old offsets are in %s", planned);
}

/* Share groups have their own command, since a reset creates a consumer group by default. */
static void record_replaced(struct groups *g, const struct group_commit *changes, size_t count,
			    bool is_share)
{
	/* --all-groups selects those of the file, if they exist. */
	bool is_all = g->args->all_groups && !g->args->type && verb_is(g->run, "reset");
	bool has_group = false;

	undo_begin(&g->undo, "groups", "reset");
	if (is_all)
		undo_option(&g->undo, "all-groups", STR_NULL);
	for (const struct group_commit *c = changes; c < changes + count; c++) {
		if (c->is_share != is_share || rows_replaced(g, c, 1).count == 0)
			continue;
		has_group = true;
		if (!is_all)
			undo_option(&g->undo, "group", c->group);
	}
	if (is_share)
		undo_option(&g->undo, "type", STR_LIT("share"));
	undo_option(&g->undo, "from-file", str_of(g->old.path));
	undo_option(&g->undo, "execute", STR_NULL);
	if (has_group)
		undo_end(&g->undo);
}

static bool view_has_offset_in(const struct group_view *view, struct str topic)
{
	for (size_t i = 0; i < view->offset_count; i++)
		if (view->offsets[i].offset >= 0 && str_eq(view->offsets[i].topic, topic))
			return true;
	return false;
}

/* Deletes the offsets of partitions that had none. */
static void record_added(struct groups *g, const struct group_view *view, struct rows rows)
{
	struct undo *u = &g->undo;
	bool has_topic = false;

	undo_begin(u, "groups", "delete-offsets");
	undo_option(u, "group", view->id);
	for (size_t i = 0; i < rows.count;) {
		struct text_list partitions = text_list_of(g->arena, ",");
		struct str topic = rows.items[i].topic;

		for (; i < rows.count && str_eq(rows.items[i].topic, topic); i++)
			if (rows.items[i].old_offset == OFFSET_NONE)
				text_list_add(&partitions, "%d", rows.items[i].partition);
		if (partitions.count == 0)
			continue;
		/* The offsets of a share group can be deleted only for a whole topic. */
		if (view->type == GROUP_SHARE && view_has_offset_in(view, topic)) {
			undo_cannot_restore(u, "a share group's partitions that had no offset");
			continue;
		}
		if (view->type != GROUP_SHARE)
			topic = str_of(
				arena_printf(g->arena, "%.*s:%s", STR(topic), partitions.text));
		undo_option(u, "topic", topic);
		has_topic = true;
	}
	if (has_topic)
		undo_end(u);
}

static void record_losses(struct undo *u, const struct group_view *view, struct rows rows)
{
	bool has_unknown = !view;

	for (const struct reset_row *r = rows.items; view && r < rows.items + rows.count; r++) {
		const struct position *old = old_position(view, r->topic, r->partition);

		has_unknown |= r->old_offset == OFFSET_UNKNOWN;
		/* A reset renews a retention tag and keeps a job's fields, and so does its undo. */
		if (old && old->metadata.len > 0 &&
		    (r->offset == OFFSET_NONE ||
		     (retention_strip(old->metadata).len > 0 && !job_is_record(old->metadata))))
			undo_cannot_restore(u, "the metadata of the commits");
		if (view->type == GROUP_SHARE && r->old_offset >= 0)
			undo_cannot_restore(u, "a share group's delivery state");
	}
	if (has_unknown)
		undo_cannot_restore(u, "offsets that could not be read");
}

void groups_undo_record(struct groups *g, const struct group_commit *changes, size_t count)
{
	record_narrow_file(g, changes, count);
	if (!g->undo.shows_line)
		return;
	if (g->old.path) {
		record_replaced(g, changes, count, false);
		record_replaced(g, changes, count, true);
	}
	for (const struct group_commit *c = changes; c < changes + count; c++) {
		const struct group_view *view = old_view(g, c->group);
		const struct rows rows = rows_changed(g, c, 1);

		if (view)
			record_added(g, view, rows);
		if (!c->error.code)
			record_losses(&g->undo, view, rows);
	}
}

/* ---- Printing -------------------------------------------------------------------------------- */

/* The most completed records from both the old and the new offset on. Brokers do not report which
 * records are complete. */
static int64_t row_redelivered_max(const struct reset_row *r)
{
	return r->offset < r->end_offset ? MIN(r->completed_count, r->end_offset - r->offset) : 0;
}

/* The most pending records that a share group skips by moving in among completed ones; else 0. */
static int64_t row_skipped_max(const struct reset_row *r)
{
	if (r->offset <= r->old_offset || row_redelivered_max(r) == 0)
		return 0;

	int64_t lag = r->end_offset - r->old_offset - r->completed_count;

	return MIN(lag, r->offset - r->old_offset);
}

void groups_undo_report_redelivery(const struct groups *g, const struct group_commit *c)
{
	uint64_t completed = 0, rewound = 0;

	for (size_t i = 0; i < c->count; i++) {
		const struct position *p = &c->offsets[i];
		const struct reset_row row = groups_undo_row(g, c->group, p);

		completed += (uint64_t)row_redelivered_max(&row);
		if (p->offset < row.old_offset)
			rewound += (uint64_t)(row.old_offset - p->offset);
	}
	if (completed > 0)
		warning(WARN_CONSEQUENCE,
			"share group %.*s: the reset discards its delivery state, so up to "
			"%" PRIu64 " acknowledged record%s will be delivered again",
			STR(c->group), completed + rewound, completed + rewound == 1 ? "" : "s");
	else if (rewound > 0)
		output_note(g->run,
			    "share group %.*s: up to %" PRIu64 " record%s will be delivered again",
			    STR(c->group), rewound, rewound == 1 ? "" : "s");
}

static const char *offset_text(struct grid *t, int64_t offset)
{
	if (offset == OFFSET_UNKNOWN)
		return "unknown";
	return offset == OFFSET_NONE ? NULL : grid_int(t, offset);
}

void groups_undo_print_rows(struct arena *a, const struct reset_row *rows, size_t count)
{
	static const char *const titles[] = {"GROUP",       "TOPIC",       ">PARTITION",
					     ">OLD-OFFSET", ">NEW-OFFSET", "CHANGE"};
	uint64_t skipped = 0, repeated = 0;
	size_t moved_count = 0;
	const char *bound = "";
	struct grid t;

	grid_init(&t, a, titles, ARRAY_LEN(titles));
	for (const struct reset_row *r = rows; r < rows + count; r++) {
		int64_t progress = r->old_offset + r->completed_count;
		const char *change = NULL;

		if (r->offset == OFFSET_NONE) {
			change = "deleted";
		} else if (r->old_offset == OFFSET_UNKNOWN) {
			change = "unknown";
		} else if (r->old_offset == OFFSET_NONE) {
			change = "new";
		} else if (row_skipped_max(r) > 0) {
			change = arena_printf(a, "up to %" PRId64 " skipped", row_skipped_max(r));
			skipped += (uint64_t)row_skipped_max(r);
			repeated += (uint64_t)row_redelivered_max(r);
			bound = "up to ";
			moved_count++;
		} else if (r->offset > progress) {
			change = arena_printf(a, "%" PRId64 " skipped", r->offset - progress);
			skipped += (uint64_t)(r->offset - progress);
			moved_count++;
		} else if (r->offset < progress) {
			change = arena_printf(a, "%" PRId64 " repeated", progress - r->offset);
			repeated += (uint64_t)(progress - r->offset);
			moved_count++;
		}
		grid_add(&t, escape_terminal_str(a, r->group), escape_terminal_str(a, r->topic),
			 grid_int(&t, r->partition), offset_text(&t, r->old_offset),
			 offset_text(&t, r->offset), change);
	}
	grid_print(&t);
	if (moved_count > 1)
		output_say("Total: %s%" PRIu64 " skipped, %s%" PRIu64 " repeated.\n", bound,
			   skipped, bound, repeated);
}

void groups_undo_print_deleted(const struct groups *g, const struct group_commit *changes,
			       size_t count)
{
	const struct rows rows = rows_changed(g, changes, count);

	if (g->undo.shows_values && !output_is_quiet() && rows.count > 0)
		groups_undo_print_rows(g->arena, rows.items, rows.count);
}

void groups_undo_json(const struct groups *g, struct json_out *j, struct str group,
		      struct str topic)
{
	const struct group_view *view = old_view(g, group);

	if (!view)
		return;
	json_out_open(j, "oldOffsets", '[');
	for (size_t i = 0; i < view->offset_count; i++) {
		const struct position *p = &view->offsets[i];

		if (!str_is_null(topic) && !str_eq(p->topic, topic))
			continue;
		json_out_open(j, NULL, '{');
		json_out_str(j, "topic", p->topic);
		json_out_int(j, "partition", p->partition);
		groups_json_old_offset(j, groups_undo_row(g, group, p).old_offset);
		json_out_close(j, '}');
	}
	json_out_close(j, ']');
}
