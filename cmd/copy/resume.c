/* Compares a run with the progress of its job, before anything is written. The same command line
 * resumes. A run that would repeat, skip, misplace or delete records is refused, with the option
 * for each intention. */
#include "cmd/copy/copy_int.h"

#include "base/warning.h"

#include <inttypes.h>

#define UNKNOWN_RIVALS "cannot tell whether another copy deletes keys from %.*s: %s"

/* ---- Filters and starts ---------------------------------------------------------------------- */

/* The committed id, in today's form if release 0.8.0 stored it for the same options. */
static uint32_t resume_old_filter_id(const struct copying *c, const struct copy_part *part)
{
	if (part->committed.filter_id == c->options.verbatim_filter_id)
		return c->options.filter_id;
	if (part->committed.filter_id == c->options.verbatim_selection_id)
		return c->options.selection_id;
	return part->committed.filter_id;
}

/* A selection or a command counts as a filter only once it has dropped a record. One that only
 * transforms them may differ in every run, as with a date in it. */
uint32_t resume_filter_id(const struct copying *c, const struct copy_part *part)
{
	const uint32_t old_id = resume_old_filter_id(c, part);

	if (c->has_pipe_filtered || old_id == c->options.filter_id)
		return c->options.filter_id;
	return c->has_filtered || old_id == c->options.selection_id ? c->options.selection_id : 0;
}

static bool part_has_other_filter(const struct copying *c, const struct copy_part *part)
{
	const uint32_t old_id = resume_old_filter_id(c, part);

	return old_id != 0 && old_id != c->options.filter_id && old_id != c->options.selection_id;
}

void resume_recall(struct copying *c, struct copy_part *part)
{
	const struct job_fields *old = &part->committed;
	struct copy_target *target = part->topic->target;

	c->ids = MAX(c->ids, old->ids);
	target->key_rule = MAX(target->key_rule, old->key_rule);
	target->owns_subject[SERDE_KEY] |= old->owns_subject[SERDE_KEY];
	target->owns_subject[SERDE_VALUE] |= old->owns_subject[SERDE_VALUE];
	if (old->start_id != 0 && old->start_id == c->options.start_id &&
	    !part_has_other_filter(c, part)) {
		c->resume.has_same_start |= part->must_seek;
		part->must_seek = false;
	}
}

void resume_inspect(struct copying *c, const struct copy_part *part, int64_t committed_offset)
{
	const struct copy_target *target = part->topic->target;
	const bool has_other_filter = part_has_other_filter(c, part);

	part->topic->has_progress = c->resume.has_progress = true;
	part->topic->was_filtered |= part->committed.filter_id != 0;
	if (c->resume.is_inspected || part->is_skipped)
		return;
	if (!part->must_seek) {
		c->resume.has_other_filter |= has_other_filter && !part->committed.is_reset &&
					      committed_offset > part->listed.log_start_offset;
		return;
	}
	/* Two filters may select disjoint records. */
	if ((has_other_filter && c->options.filter_id != 0) || !target->had_records ||
	    target->is_emptied)
		return;

	const int64_t end_offset = MIN(committed_offset, part->end_offset);

	if (end_offset > part->start_offset)
		c->resume.repeated_count += end_offset - part->start_offset;
}

void resume_give_up_seek(struct copy_part *part)
{
	part->must_seek = false;
	if (!part->topic->is_seek_noted)
		warning(WARN_CONSEQUENCE,
			"--offset does not apply to the partitions of %.*s that another run "
			"has, such as %d",
			STR(part->topic->name), part->index);
	part->topic->is_seek_noted = true;
}

/* ---- Admitting a run ------------------------------------------------------------------------- */

static bool target_has_records(const struct copy_target *target)
{
	return target->had_records && !target->is_emptied;
}

static int resume_check_start(const struct copying *c, struct err *err)
{
	const struct copy_options *o = &c->options;

	if (c->resume.has_other_filter && !o->accepts_offsets)
		return err_set(
			err, E_INVALID,
			"group %.*s has passed records that another filter dropped; to select "
			"from them again, add --offset beginning; to continue after them, "
			"add --offset stored; for a second selection, use a new --group",
			STR(c->group));
	if (c->had_offsets || o->offset.kind != PLACE_NONE || o->to_origin || o->avoids_group)
		return 0;
	for (size_t i = 0; i < c->plan_count; i++)
		if (target_has_records(c->plan[i]->target))
			return err_set(err, E_INVALID,
				       "%.*s has records, and group %.*s has no progress; to copy "
				       "all of %.*s, add --offset beginning; if an earlier copy "
				       "wrote them, continue with --since TIME or --offset end",
				       STR(c->plan[i]->target->name), STR(c->group),
				       STR(c->plan[i]->name));
	return 0;
}

/* Refuses a new job whose keys another one would delete. */
static int resume_check_rivals(struct copying *c, const struct copy_topic *t, struct err *err)
{
	struct rivals rivals;
	struct err why = {0};

	if (t->has_progress || t->target->is_created || !c->options.is_guarded ||
	    c->resume.skips_rivals)
		return 0;

	int rc = checkpoint_find_rivals(c, t, &rivals, &why);

	if (rc < 0 && rc != E_INTERRUPTED && c->options.forces) {
		warning(WARN_UNCHECKED, UNKNOWN_RIVALS, STR(t->target->name), err_message(&why));
		c->resume.skips_rivals = true;
		return 0;
	}
	if (rc < 0) {
		err_set(err, rc, UNKNOWN_RIVALS "; try again later, or add --force if none does",
			STR(t->target->name), err_message(&why));
		err->kafka_error = why.kafka_error;
		return rc;
	}
	if (str_is_null(rivals.deleter))
		return 0;
	return err_set(
		err, E_INVALID,
		"the copy of group %.*s deletes keys from %.*s, and would delete this one's; "
		"copy into a new topic, combine both filters, or stop that copy and "
		"run it once with --keep-keys, which ends its deletions; if it "
		"will not run again, delete its group",
		STR(rivals.deleter), STR(t->target->name));
}

/* A filter that has begun without deleting keys may have been joined by other writers. */
static int resume_adopt_keys(struct copying *c, const struct copy_topic *t, struct err *err)
{
	struct rivals rivals = {0};
	const bool is_made = t->layout == LAYOUT_MIRRORED && !t->target->is_shared;
	int rc = is_made ? checkpoint_find_rivals(c, t, &rivals, err) : 0;

	if (rc < 0)
		return err_add(err, rc, "cannot tell whether another copy writes to %.*s",
			       STR(t->target->name));
	if (!is_made || !str_is_null(rivals.any))
		return err_set(
			err, E_INVALID,
			"group %.*s has left the keys that stop passing in %.*s, which is "
			"compacted and may have other writers; to have them deleted, copy into a "
			"new topic; to continue without, add --keep-keys once",
			STR(c->group), STR(t->target->name));
	t->target->key_rule = KEYS_OWN;
	return 0;
}

/* Without its configs, only the job's offsets can show that a target is compacted. */
static int resume_check_hidden(struct copying *c, const struct copy_topic *t, struct err *err)
{
	struct copy_target *to = t->target;

	to->is_compacted |= to->key_rule == KEYS_OWN || to->key_rule == KEYS_CHANGED;
	if (!c->options.filters_values || to->key_rule != KEYS_UNDECIDED || to->is_created ||
	    !(t->tombstones.can_expire || (t->hides_configs && !t->has_progress)))
		return 0;
	if (t->tombstones.can_expire && !t->has_progress)
		return err_set(
			err, E_INVALID,
			"%.*s is compacted, and ACLs hide whether %.*s is; to have the keys that "
			"stop passing deleted, grant DescribeConfigs and Read on it; to "
			"leave them, add --keep-keys",
			STR(t->name), STR(to->name));
	warning(WARN_UNCHECKED | WARN_DISTINCT,
		"not authorized to describe the configs of %.*s: if it is compacted, the keys "
		"that stop passing stay there",
		STR(to->name));
	return 0;
}

/* A target that had records before the job, or has several sources, holds other writers' keys. */
static int resume_decide_keys(struct copying *c, const struct copy_topic *t, struct err *err)
{
	struct copy_target *to = t->target;

	if (c->options.keeps_keys)
		to->key_rule = KEYS_SHARED;

	int rc = to->hides_configs ? resume_check_hidden(c, t, err) : 0;

	if (rc == 0 && to->is_compacted && !to->is_judged)
		rc = resume_check_rivals(c, t, err);
	if (rc < 0 || !to->is_compacted)
		return rc;
	to->is_judged = true;
	if (!c->options.filters_values || to->key_rule != KEYS_UNDECIDED)
		return 0;
	if (t->was_filtered)
		return resume_adopt_keys(c, t, err);
	if (t->has_progress) {
		to->key_rule = to->is_shared ? KEYS_SHARED : KEYS_OWN;
		return 0;
	}
	if (!target_has_records(to) && !to->is_shared) {
		to->key_rule = KEYS_OWN;
		return 0;
	}
	if (!c->options.forces)
		return err_set(err, E_INVALID,
			       "%.*s is compacted and has other writers, whose keys a filter on "
			       "values would delete; copy into a new topic, or add --keep-keys to "
			       "leave the keys that stop passing in the target",
			       STR(to->name));
	to->key_rule = KEYS_SHARED;
	return 0;
}

/* A partition that has no offset although the job has applied this start was added since. */
static void resume_drop_start(struct copying *c)
{
	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_topic *t = c->plan[i];

		for (struct copy_part *part = t->parts; part < t->parts + t->part_count; part++) {
			if (!part->has_offset)
				part->must_seek = false;
			if (!part->must_seek && part->start_offset != OFFSET_NONE)
				part->start_offset = part->listed.log_start_offset;
		}
	}
	copying_note(c, "group %.*s has begun at this start before: resuming", STR(c->group));
}

int resume_admit(struct copying *c, struct err *err)
{
	const bool is_first = !c->resume.is_inspected;
	const int64_t count = c->resume.repeated_count;
	int rc = is_first && c->options.is_guarded ? resume_check_start(c, err) : 0;

	if (rc == 0)
		rc = targets_check_conflicts(c, is_first, err);
	for (size_t i = 0; rc == 0 && i < c->plan_count; i++)
		rc = resume_decide_keys(c, c->plan[i], err);
	if (rc == 0 && is_first)
		rc = ids_decide(c, err);
	if (rc < 0 || !is_first)
		return rc;
	c->resume.is_inspected = true;
	if (c->resume.has_same_start)
		resume_drop_start(c);
	if (count > 0)
		warning(WARN_CONSEQUENCE,
			"the start position repeats up to %" PRId64 " record%s that group "
			"%.*s has committed; without --offset or --since, the copy resumes",
			count, count == 1 ? "" : "s", STR(c->group));
	return 0;
}
