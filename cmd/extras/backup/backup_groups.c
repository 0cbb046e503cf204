/* The group offsets that a backup saves. They replace those of the previous run, so an incomplete
 * list must not pass for a complete one.
 *
 * A group may have been deleted by accident, so its last offsets are kept for a while. It may also
 * have been retired, so a restore takes them only if --group names it. */
#include "cmd/extras/backup/backup_int.h"

#include "base/mem.h"
#include "base/text_list.h"
#include "base/topic_partition.h"
#include "client/admin/admin_group.h"
#include "client/denials.h"
#include "cluster/owner.h"
#include "transfer/retry.h"

/* Without --retention. Short-lived groups would otherwise accumulate forever. */
#define GONE_RETENTION_MS (INT64_C(30) * 24 * 3600 * 1000)
#define NAMES_SHOWN_MAX 5

struct groups {
	struct transfer_group *items;
	size_t count;
};

struct saving {
	struct backup_job *job;
	const struct store *store;
	const struct spec *spec;
	struct groups saved;      /* by earlier runs */
	bool has_earlier_run;     /* of these topics */
	struct gone_offset *gone; /* owned */
	size_t gone_count, gone_cap;
};

/* `run`: the earlier one that has saved the offset, or NULL if the cluster has it now. */
static bool offset_is_wanted(const struct saving *s, const struct backup_run *run,
			     const struct position *at)
{
	const struct spec_topic *topic = spec_find_topic(s->spec, at->topic);
	const struct backup_topic *stored = manifest_topic(&s->store->manifest, at->topic);

	if (!topic || at->offset < 0)
		return false;
	return !run || (stored && stored->run == run && uuid_eq(stored->id, topic->id));
}

static void groups_add_wanted(const struct saving *s, const struct backup_run *run,
			      struct groups from, struct groups *to)
{
	const struct groups before = *to;

	to->items = arena_array(&s->job->run->arena, before.count + from.count, sizeof(*to->items));
	for (size_t i = 0; i < before.count; i++)
		to->items[i] = before.items[i];
	for (size_t i = 0; i < from.count; i++) {
		struct transfer_group group = from.items[i];
		size_t kept = 0;

		for (size_t j = 0; j < group.count; j++) {
			if (offset_is_wanted(s, run, &group.offsets[j]))
				group.offsets[kept++] = group.offsets[j];
		}
		group.count = kept;
		if (kept > 0)
			to->items[to->count++] = group;
	}
}

static void gone_add(struct saving *s, struct gone_offset gone)
{
	s->gone = grow_array(s->gone, s->gone_count, &s->gone_cap, sizeof(gone));
	s->gone[s->gone_count++] = gone;
}

/* The runs of deleted topics can be many. */
static bool run_is_replaced(const struct saving *s, const struct backup_run *run)
{
	const struct manifest *m = &s->store->manifest;

	for (size_t i = 0; i < m->topic_count; i++)
		if (m->topics[i]->run == run && spec_find_topic(s->spec, m->topics[i]->name))
			return true;
	return false;
}

/* A group appears once for each run that has it. A run whose files are damaged has no offsets left
 * to lose, and must not stop the one that replaces it. */
static void groups_load_saved(struct saving *s)
{
	const struct manifest *m = &s->store->manifest;
	struct arena *arena = &s->job->run->arena;

	for (size_t i = 0; i + 1 < m->run_count; i++) {
		struct backup_state state;
		struct err err = {0};
		struct str text;

		if (!run_is_replaced(s, m->runs[i]) ||
		    store_read_run(s->store, m->runs[i], BACKUP_STATE, arena, &text, &err) < 0 ||
		    backup_state_parse(&state, text, arena, &err) < 0)
			continue;
		s->has_earlier_run = true;
		groups_add_wanted(s, m->runs[i], (struct groups){state.groups, state.group_count},
				  &s->saved);
		for (size_t j = 0; j < state.gone_count; j++)
			if (offset_is_wanted(s, m->runs[i], &state.gone[j].at))
				gone_add(s, state.gone[j]);
	}
}

/* `groups` is sorted by name. */
static bool groups_have_topic(struct groups groups, struct str name, struct str topic)
{
	const struct transfer_group *group =
		groups.count > 0
			? bsearch(&name, groups.items, groups.count, sizeof(*group), str_order)
			: NULL;

	for (size_t i = 0; group && i < group->count; i++)
		if (str_eq(group->offsets[i].topic, topic))
			return true;
	return false;
}

/* Adds the saved group's offsets in the topics where it has none now. True if there are any. */
static bool gone_add_group(struct saving *s, const struct transfer_group *group,
			   struct groups current, int64_t now_ms)
{
	const size_t count = s->gone_count;
	bool is_gone = false;

	for (size_t i = 0; i < group->count; i++) {
		const struct position *at = &group->offsets[i];

		if (i == 0 || !str_eq(at->topic, at[-1].topic))
			is_gone = !groups_have_topic(current, group->name, at->topic);
		if (is_gone)
			gone_add(s,
				 (struct gone_offset){group->name, now_ms, *at, group->is_share});
	}
	return s->gone_count > count;
}

static void gone_update(struct saving *s, struct groups current, int64_t retention_ms)
{
	const int64_t now_ms = manifest_last_run(&s->store->manifest)->time_ms;
	struct text_list names = text_list_of(&s->job->run->arena, ", ");
	size_t kept = 0;
	int64_t count = 0;

	for (size_t i = 0; i < s->gone_count; i++)
		if (now_ms - s->gone[i].gone_ms < retention_ms &&
		    !groups_have_topic(current, s->gone[i].group, s->gone[i].at.topic))
			s->gone[kept++] = s->gone[i];
	s->gone_count = kept;
	for (size_t i = 0; retention_ms > 0 && i < s->saved.count; i++)
		if (gone_add_group(s, &s->saved.items[i], current, now_ms) &&
		    count++ < NAMES_SHOWN_MAX)
			text_list_add(&names, "%.*s", STR(s->saved.items[i].name));
	if (count > 0)
		output_note(s->job->run,
			    "offsets of %s no longer exist (%s%s); they are kept for kavka restore "
			    "--offsets-only --group",
			    job_count_text(s->job, count, "group"), names.text,
			    count > NAMES_SHOWN_MAX ? ", ..." : "");
}

/* Both have their offsets sorted. */
static bool group_has_moved(const struct transfer_group *now, const struct transfer_group *saved)
{
	for (const struct position *at = saved->offsets; at < saved->offsets + saved->count; at++) {
		const struct position *found =
			bsearch(at, now->offsets, now->count, sizeof(*at), topic_partition_order);

		if (found && found->offset != at->offset)
			return true;
	}
	return false;
}

/* The protocol does not tell when an offset was committed, so the runs have to observe that. */
static void groups_date_activity(const struct saving *s, struct groups current)
{
	const int64_t now_ms = manifest_last_run(&s->store->manifest)->time_ms;
	bool *is_saved = arena_array(&s->job->run->arena, current.count + 1, sizeof(*is_saved));

	for (size_t i = 0; current.count > 0 && i < s->saved.count; i++) {
		const struct transfer_group *saved = &s->saved.items[i];
		struct transfer_group *group = bsearch(&saved->name, current.items, current.count,
						       sizeof(*group), str_order);

		if (!group)
			continue;
		is_saved[group - current.items] = true;
		group->active_ms = MAX(group->active_ms,
				       group_has_moved(group, saved) ? now_ms : saved->active_ms);
	}
	for (size_t i = 0; i < current.count; i++)
		if (current.items[i].has_members || (s->has_earlier_run && !is_saved[i]))
			current.items[i].active_ms = now_ms;
}

static int groups_read_configs(struct backup_job *job, struct backup_state *state, struct err *err)
{
	struct arena *arena = &job->run->arena;
	struct transfer_group *sorted = arena_array(arena, state->group_count + 1, sizeof(*sorted));
	size_t count = 0;

	/* Those of earlier runs are in no order, and may be repeated. */
	for (size_t i = 0; i < state->group_count; i++)
		sorted[i] = state->groups[i];
	qsort(sorted, state->group_count, sizeof(*sorted), str_order);
	for (size_t i = 0; i < state->group_count; i++)
		if (count == 0 || !str_eq(sorted[count - 1].name, sorted[i].name))
			sorted[count++] = sorted[i];

	int rc = group_configs_read(&state->group_configs, job->connection.client, sorted, count,
				    !job->args->topic, arena, err);

	if (state->group_configs.denied.count > 0)
		job_warn(job,
			 "the configs of these groups are not saved without DescribeConfigs: %s",
			 tally_text(&state->group_configs.denied, arena));
	return rc;
}

int backup_groups_read(struct backup_job *job, const struct store *store, const struct spec *spec,
		       int64_t retention_ms, struct backup_state *state, struct err *err)
{
	struct saving s = {.job = job, .store = store, .spec = spec};
	struct groups listed = {0}, wanted = {0};
	int rc;

	groups_load_saved(&s);
	rc = transfer_read_groups(job->connection.client, NULL, s.saved.items, s.saved.count,
				  &job->run->arena, &listed.items, &listed.count, err);
	if (rc == 0) {
		groups_add_wanted(&s, NULL, listed, &wanted);
		groups_date_activity(&s, wanted);
		gone_update(&s, wanted, retention_ms < 0 ? GONE_RETENTION_MS : retention_ms);
	} else if (retry_is_transient(err)) {
		report_stale_groups(job, err);
		*err = (struct err){0};
		job->has_stale_groups = true;
		wanted = s.saved;
	} else {
		free(s.gone);
		return rc;
	}
	if (s.gone_count > 0)
		state->gone =
			arena_memdup(&job->run->arena, s.gone, s.gone_count * sizeof(*s.gone));
	state->gone_count = s.gone_count;
	free(s.gone);
	state->groups = wanted.items;
	state->group_count = wanted.count;
	return groups_read_configs(job, state, err);
}

static bool group_has_passed_missed(const struct backup_job *job, const struct group_view *group,
				    const struct backup_topic *t, const struct backup_topic *before)
{
	for (size_t i = 0; i < t->partition_count; i++) {
		const struct transfer_part *part =
			transfer_find(job->transfer, t->name, (int32_t)i);
		const struct position *commit = group_view_offset(group, t->name, (int32_t)i);
		bool is_old = before && i < before->partition_count;

		if (t->partitions[i]->missed_count ==
		    (is_old ? before->partitions[i]->missed_count : 0))
			continue;
		if (!part || !commit || commit->error || commit->offset < part->first_offset)
			return false;
	}
	return true;
}

/* The offsets that the run saves do not tell: they were read before the log start offsets. */
bool backup_groups_have_purged(struct backup_job *job, const struct backup_topic *t,
			       const struct backup_topic *before)
{
	const struct group_query query = {.with_offsets = true, .fails_fast = true};
	struct arena *arena = &job->run->arena;
	struct err ignored = {0};
	size_t count = 0;

	/* The offsets of a deleted or replaced log cannot be compared with a commit. */
	if (topic_owner_of(t->name, NULL).role != TOPIC_ROLE_REPARTITION || t->gone_ms >= 0)
		return false;

	struct group_view *groups = arena_array(arena, t->name.len, sizeof(*groups));

	for (size_t len = 1; len < t->name.len; len++)
		if (streams_made_topic(arena, (struct str){t->name.data, len}, t->name))
			groups[count++].id = str_dup(arena, (struct str){t->name.data, len});
	denials_begin_probe();

	int rc = admin_groups_read(job->connection.client, &query, groups, count, arena, &ignored);

	denials_end_probe();
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (!groups[i].error && group_has_passed_missed(job, &groups[i], t, before))
			return true;
	return false;
}
