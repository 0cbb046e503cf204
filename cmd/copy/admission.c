/* Admits each plan before anything is written: gathers the facts for the decisions of job/job.h,
 * and applies them. Only a run's first plan compares the command line with the job. */
#include "cmd/cli/records/job_group.h"
#include "cmd/copy/copy_int.h"

#include "base/warning.h"
#include "transfer/group_list.h"
#include "transfer/transfer.h"

#define UNKNOWN_RIVALS "cannot tell whether another copy deletes keys from %.*s: %s"

/* ---- The line -------------------------------------------------------------------------------- */

/* Sets each topic's `stored`, and adopts what the job has decided. */
static void offsets_survey(struct copying *c, const struct stored_offsets *all)
{
	c->had_offsets = false;
	for (size_t i = 0; i < c->plan_count; i++)
		c->plan[i]->stored = nullptr;
	for (const struct stored_offset *o = all->items; o < all->items + all->count; o++) {
		struct copy_topic *t = o->part->topic;

		c->had_offsets |= o->standing != STANDING_ABSENT;
		if (!t->stored || o->standing > t->stored->standing ||
		    (o->standing == t->stored->standing &&
		     job_distance(&t->line, &o->job) < job_distance(&t->line, &t->stored->job)))
			t->stored = o;
		/* The layout of a piped copy that has begun comes from its offsets alone. */
		if (c->options.pipe && o->standing >= STANDING_ADOPTED && t->target->had_records)
			t->layout = LAYOUT_BY_KEY;
	}
	for (const struct stored_offset *o = all->items; o < all->items + all->count; o++) {
		struct copy_topic *t = o->part->topic;

		offset_adopt(c, o);
		if (o->standing >= STANDING_TRANSLATED)
			placement_recall(t, key_partitioner_find(o->job.partitioner));
		/* This concerns the target, and so outlasts a source that was created again. */
		if (o->standing >= STANDING_TRANSLATED || str_eq(o->job.target, t->line.target))
			t->target->key_rule = MAX(t->target->key_rule, o->job.keys);
	}
}

static int topic_refuse(struct copying *c, const struct copy_topic *t, enum job_verdict verdict,
			struct err *err)
{
	c->refusal = verdict;
	if (verdict == JOB_MAY_REPEAT_RECORDS)
		return err_set(err, E_INVALID,
			       "%.*s has records, and group %.*s has no progress; to copy all of "
			       "%.*s, add --offset beginning; if an earlier copy wrote them, "
			       "continue with --since TIME or --offset end",
			       STR(t->target->name), STR(c->group), STR(t->name));
	if (verdict == JOB_KEEPS_OLD_EDIT)
		return err_set(err, E_INVALID,
			       "%.*s is not compacted, so it would keep the records of the earlier "
			       "edit; purge it first, or copy into a new topic",
			       STR(t->target->name));
	return job_group_refuse(c->group, verdict, err);
}

/* The start has applied before, so a partition without an offset was added since. */
static void offsets_drop_start(const struct stored_offsets *all)
{
	for (const struct stored_offset *o = all->items; o < all->items + all->count; o++) {
		if (o->standing == STANDING_FOREIGN)
			continue;
		o->part->must_seek = false;
		if (o->part->start_offset != OFFSET_NONE)
			o->part->start_offset = o->part->listed.log_start_offset;
	}
}

static int line_admit(struct copying *c, const struct stored_offsets *all, struct err *err)
{
	const struct copy_options *o = &c->options;
	const bool restarts = o->line.intent == JOB_RESTART;
	const int member_count =
		restarts ? job_group_count_members(c->source.client, c->group, err) : 0;
	bool is_new = true, is_at_start = true, resumes = false;

	if (member_count < 0)
		return member_count;
	for (const struct stored_offset *s = all->items; s < all->items + all->count; s++) {
		is_new &= offset_is_new(s);
		is_at_start &= s->standing == STANDING_ABSENT ||
			       s->part->start_offset ==
				       MAX(s->at.offset, s->part->listed.log_start_offset);
	}
	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_topic *t = c->plan[i];
		struct job_facts facts = offset_facts(t->stored);

		/* Later runs would continue in the partitions that a restart has left out. */
		if (restarts && t->failure.code) {
			*err = t->failure;
			return err->code;
		}
		facts.has_members = member_count > 0;
		facts.is_new = is_new;
		facts.is_at_start = is_at_start;
		facts.expects_records = c->had_offsets || o->to_origin || o->avoids_group;
		/* A replay has no one target. */
		facts.target_has_records &= !o->to_origin;

		const enum job_verdict verdict = job_decide(&t->line, &t->stored->job, &facts);

		if (verdict != JOB_START && verdict != JOB_RESUME)
			return topic_refuse(c, t, verdict, err);
		resumes |= verdict == JOB_RESUME;
		t->has_old_edit = job_keeps_old_edit(&t->line, &t->stored->job, &facts);
	}
	if (resumes && o->line.start.len > 0) {
		offsets_drop_start(all);
		copying_note(c, JOB_RESUMED_TEXT, STR(c->group));
	}
	return 0;
}

/* ---- Targets that were restored -------------------------------------------------------------- */

/* An offset for another target makes its partition start over. But if this target was restored or
 * migrated from that one, it has the records up to some time, which only the user knows. */
static int offsets_check_restored(struct copying *c, const struct stored_offsets *all,
				  struct err *err)
{
	const struct copy_topic *checked = nullptr;

	for (const struct stored_offset *o = all->items; o < all->items + all->count; o++) {
		struct copy_topic *t = o->part->topic;

		if (t == checked || t->stored->standing >= STANDING_ADOPTED || o->part->must_seek ||
		    o->job.is_reset || !str_eq(o->job.source, t->line.source) ||
		    !target_has_records(t->target))
			continue;
		checked = t;

		const int rc = transfer_is_copy_of(c->target.client, t->target->name, t->target->id,
						   o->job.target, err);

		if (rc < 0)
			return rc;
		if (rc == 0)
			continue;
		err_set(err, E_EXISTS,
			"%.*s was restored or migrated, so starting over would repeat its records; "
			"copy %.*s alone with --group %.*s and --offset, such as @TIME of the "
			"backup",
			STR(t->target->name), STR(t->name), STR(c->group));
		/* The error ends the session, and the next one goes on with any other topics. */
		outcome_skip_topic(c, t, err);
		return E_EXISTS;
	}
	return 0;
}

static int targets_check_restored(struct copying *c, const struct stored_offsets *all,
				  struct arena *arena, struct err *err)
{
	struct stored_offsets yielded = {};
	int rc = offsets_check_restored(c, all, err);

	/* The default group has the offsets of a target that was migrated from another cluster. */
	if (rc == 0 && !str_is_null(c->yielded_group))
		rc = offsets_read(c, c->yielded_group, nullptr, 0, arena, &yielded, err);
	return rc < 0 ? rc : offsets_check_restored(c, &yielded, err);
}

/* ---- Keys ------------------------------------------------------------------------------------ */

/* The groups of the source cluster that ACLs show, with their offsets. */
struct groups {
	struct arena *arena;
	struct group_view *items; /* NULL: not read */
	size_t count;
};

static int groups_read(struct groups *groups, struct client *client, struct err *err)
{
	const struct group_query query = {.with_offsets = true};
	struct group_list listed;
	int rc = group_list_read(&listed, client, groups->arena, err);

	/* A cluster may refuse to list groups at all. */
	const bool is_refused =
		rc == E_UNSUPPORTED ||
		(rc == E_KAFKA && err->kafka_error == KERR_CLUSTER_AUTHORIZATION_FAILED);

	groups->items = arena_array(groups->arena, listed.count + 1, sizeof(*groups->items));
	if (rc < 0 && !is_refused)
		return rc;
	for (size_t i = 0; i < listed.count; i++)
		if (!listed.items[i].is_share)
			groups->items[groups->count++] = group_view_of(listed.items[i].name, false);
	if (groups->count == 0)
		return 0;
	rc = admin_groups_read(client, &query, groups->items, groups->count, groups->arena, err);
	for (const struct group_view *g = groups->items; g < groups->items + groups->count; g++)
		if (rc == 0 && g->error && g->error->kafka_error != KERR_GROUP_AUTHORIZATION_FAILED)
			rc = group_offsets_check(g, nullptr, err);
	return rc;
}

/* 1: another job writes to the topic's target, 0: none is known, or an error. A new job is refused
 * if that one would delete its keys. */
static int rivals_find(struct copying *c, const struct copy_topic *t, struct groups *groups,
		       struct err *err)
{
	const struct job_line *line = &t->line;
	struct err why = {};
	int rc = groups->items ? 0 : groups_read(groups, c->source.client, &why);

	if (rc < 0 && (rc == E_INTERRUPTED || !c->options.forces)) {
		err_set(err, rc, UNKNOWN_RIVALS "; try again later, or add --force if none does",
			STR(t->target->name), err_message(&why));
		err->kafka_error = why.kafka_error;
		return rc;
	}
	if (rc < 0)
		warning(WARN_UNCHECKED, UNKNOWN_RIVALS, STR(t->target->name), err_message(&why));
	rc = 0;
	for (const struct group_view *g = groups->items; g < groups->items + groups->count; g++) {
		enum job_keys keys = KEYS_UNDECIDED;
		bool is_same = false;

		if (!c->options.avoids_group && str_eq(g->id, c->group))
			continue;
		for (size_t i = 0; i < g->offset_count; i++) {
			const struct job job =
				job_parse(g->offsets[i].metadata, line, groups->arena);

			if (!str_eq(job.target, line->target))
				continue;
			rc = 1;
			keys = MAX(keys, job.keys);
			is_same |= str_eq(job.source, line->source) &&
				   str_eq(job.selection, line->selection) &&
				   str_eq(job.edit, line->edit);
		}
		if (keys == KEYS_OWN && !is_same && t->stored->standing < STANDING_TRANSLATED)
			return err_set(
				err, E_INVALID,
				"the copy of group %.*s deletes keys from %.*s, and would "
				"delete this one's; copy into a new topic, combine both "
				"filters, or stop that copy and run it once with --keep-keys, "
				"which ends its deletions; if it will not run again, delete "
				"its group",
				STR(g->id), STR(t->target->name));
	}
	return rc;
}

static enum compaction compaction_of(bool is_compacted, bool is_hidden)
{
	if (is_compacted)
		return COMPACTION_ON;
	return is_hidden ? COMPACTION_HIDDEN : COMPACTION_OFF;
}

static int keys_report(const struct copy_topic *t, enum job_key_verdict verdict, struct err *err)
{
	const struct str to = t->target->name;
	const struct str hidden = t->target->is_compacted ? t->name : to;

	switch (verdict) {
	case KEYS_SETTLED: break;
	case KEYS_UNCHECKED:
		warning(WARN_UNCHECKED | WARN_DISTINCT,
			"not authorized to describe the configs of %.*s: the keys that stop "
			"passing "
			"stay in %.*s, even if both topics are compacted",
			STR(hidden), STR(to));
		break;
	case KEYS_HIDDEN:
		return err_set(err, E_INVALID,
			       "ACLs hide whether %.*s is compacted; to have the keys that stop "
			       "passing deleted from %.*s, add --delete-keys; to leave them, add "
			       "--keep-keys",
			       STR(hidden), STR(to));
	case KEYS_OF_OTHERS:
		return err_set(
			err, E_INVALID,
			"%.*s is compacted and may have other writers, whose keys a filter on "
			"values would delete; copy into a new topic, add --delete-keys if that "
			"is intended, or add --keep-keys to leave the keys that stop passing",
			STR(to));
	case KEYS_NOT_NEEDED:
		return err_set(err, E_INVALID,
			       "--delete-keys needs a compacted target, and %.*s is not", STR(to));
	}
	return 0;
}

static int keys_admit(struct copying *c, const struct copy_topic *t, struct groups *groups,
		      struct err *err)
{
	const struct copy_options *o = &c->options;
	struct copy_target *to = t->target;
	struct job_key_facts facts = {
		.keeps_keys = o->keeps_keys,
		.deletes_keys = o->deletes_keys,
		.forces = o->forces,
		.filters_values = o->filters_values,
		.source = compaction_of(t->tombstones.is_compacted, t->hides_configs),
		.target = compaction_of(to->is_compacted, to->hides_configs && !to->is_created),
		.has_progress = t->stored->standing >= STANDING_TRANSLATED,
	};
	const bool is_undecided = o->filters_values && to->key_rule == KEYS_UNDECIDED;
	int rival_count = 0;

	if (to->is_compacted && !to->is_created && !to->is_judged &&
	    (!facts.has_progress || is_undecided))
		rival_count = rivals_find(c, t, groups, err);
	if (rival_count < 0)
		return rival_count;

	/* Only copies leave a trace. An application may write to a target that was given. */
	const bool is_own = facts.has_progress && t->layout == LAYOUT_MIRRORED && rival_count == 0;

	facts.has_other_writers = to->is_shared || (target_has_records(to) && !is_own);

	const int rc = keys_report(t, job_decide_keys(&to->key_rule, &facts), err);

	/* Without its configs, only the job can show that a target is compacted. */
	to->is_compacted |= to->key_rule == KEYS_OWN || to->key_rule == KEYS_CHANGED;
	to->is_judged = rc == 0;
	return rc;
}

/* ---- The plan -------------------------------------------------------------------------------- */

static void topic_report_new(const struct copying *c, const struct copy_topic *t)
{
	struct copy_target *to = t->target;

	if (to->is_shared && !t->is_model)
		copying_note(c,
			     "%.*s is a new source of %.*s, whose configs are not changed: check "
			     "that its retention is long enough",
			     STR(t->name), STR(to->name));
	/* The records of a shared target are explained by the offsets of its other sources. */
	if (!to->had_records || t->parts[0].must_seek || (to->is_shared && c->had_offsets) ||
	    to->is_restart_noted)
		return;
	to->is_restart_noted = true;
	warning(WARN_EVENT,
		"%.*s has no committed offsets, but %.*s has had records: if an earlier copy wrote "
		"them, they are repeated",
		STR(t->name), STR(to->name));
}

static void topic_report(const struct copying *c, const struct copy_topic *t)
{
	const struct str to = t->target->name;

	if (t->progress == STANDING_ABSENT && !c->options.to_origin)
		topic_report_new(c, t);
	if (t->parts[0].must_seek)
		return;
	if (t->progress == STANDING_TRANSLATED)
		copying_note(c,
			     "%.*s was migrated or restored: continuing at the translated offsets",
			     STR(t->name));
	else if (t->progress == STANDING_ADOPTED)
		copying_note(c,
			     "the committed offsets of %.*s do not name %.*s: continuing at them",
			     STR(t->name), STR(to));
	else if (t->progress == STANDING_FOREIGN && t->target->had_records)
		warning(WARN_EVENT,
			"the committed offsets of %.*s are not for this %.*s: starting over, which "
			"may repeat records there",
			STR(t->name), STR(to));
	else if (t->progress == STANDING_FOREIGN)
		copying_note(c,
			     "the committed offsets of %.*s are not for this %.*s: starting over",
			     STR(t->name), STR(to));
}

static void topic_admit(struct copying *c, struct copy_topic *t)
{
	const struct stored_offset *o = t->stored;

	if (t->progress == STANDING_UNREAD && t->line.start.len == 0 &&
	    t->line.intent != JOB_RESTART && o->standing >= STANDING_TRANSLATED)
		t->start = str_dup(&c->arena, o->job.start);
	if (t->progress == o->standing)
		return;
	t->progress = o->standing;
	topic_report(c, t);
}

static int plan_admit_in(struct copying *c, struct arena *arena, struct err *err)
{
	const struct copy_options *o = &c->options;
	struct groups groups = {.arena = arena};
	enum job_standing progress = STANDING_ABSENT;
	struct stored_offsets all;
	int rc = offsets_read(c, c->group, nullptr, 0, arena, &all, err);

	if (rc < 0)
		return rc;
	offsets_survey(c, &all);
	for (size_t i = 0; i < c->plan_count; i++) {
		if (!c->plan[i]->stored)
			return err_set(err, E_MALFORMED,
				       "the offsets of group %.*s lack topic %.*s", STR(c->group),
				       STR(c->plan[i]->name));
		progress = MAX(progress, c->plan[i]->stored->standing);
	}
	if (!o->to_origin)
		rc = targets_check_restored(c, &all, arena, err);
	if (rc == 0 && !c->is_admitted && o->is_guarded)
		rc = line_admit(c, &all, err);
	if (rc == 0)
		rc = targets_check_conflicts(c, !c->is_admitted, err);
	for (size_t i = 0; rc == 0 && o->is_guarded && i < c->plan_count; i++)
		rc = keys_admit(c, c->plan[i], &groups, err);
	if (rc == 0 && !c->is_admitted && o->is_guarded && !c->had_offsets)
		rc = schema_ids_check_formats(c, err);
	if (rc == 0 && !c->is_admitted)
		rc = schema_ids_decide(c, progress, err);
	if (rc < 0)
		return rc;
	c->is_admitted = true;
	if (o->avoids_group)
		targets_report_contents(c);
	for (size_t i = 0; i < c->plan_count; i++)
		topic_admit(c, c->plan[i]);
	return 0;
}

int plan_admit(struct copying *c, struct err *err)
{
	struct arena arena;

	if (c->plan_count == 0)
		return 0;
	arena_init(&arena);

	const int rc = plan_admit_in(c, &arena, err);

	arena_fini(&arena);
	return rc;
}
