/* Everything that can make a job repeat, skip or delete records. */
#include "job/job.h"

#include "base/affix.h"

static bool is_copy(const struct job *job)
{
	return job->target.len > 0;
}

static bool is_one_cluster(struct str source, struct str target)
{
	return str_eq(str_take_until(&source, '/'), str_take_until(&target, '/'));
}

/* A target of the same name with another id is the same line: the topic was created again. */
static bool has_other_target(const struct job_line *line, const struct job *stored)
{
	return is_copy(stored) &&
	       (line->target.len == 0 || !str_eq(stored->target_name, line->target_name));
}

static bool has_other_edit(const struct job_line *line, const struct job *stored)
{
	return is_copy(stored) && !str_eq(stored->edit, line->edit);
}

enum job_standing job_standing(const struct job_line *line, const struct job *stored,
			       const struct job_facts *facts)
{
	const bool is_same_source = str_eq(stored->source, line->source);
	const bool is_same_target = str_eq(stored->target, line->target);

	if (!facts->has_offset)
		return STANDING_ABSENT;
	if (line->target.len == 0 || (is_same_source && is_same_target))
		return STANDING_OWN;

	/* The target must be the same, or have moved along with the source. */
	const bool has_moved = is_one_cluster(stored->source, stored->target) &&
			       is_one_cluster(line->source, line->target) &&
			       facts->target_had_records;

	if (is_copy(stored) && !is_same_source && !facts->has_leader_epoch &&
	    (is_same_target || has_moved))
		return STANDING_TRANSLATED;
	if (is_same_source && has_other_target(line, stored) && line->intent == JOB_STORED)
		return STANDING_ADOPTED;
	if (is_copy(stored) && !stored->is_reset)
		return STANDING_FOREIGN;
	/* A target that never had a record cannot hold those before the offset. */
	if (facts->target_had_records || line->intent == JOB_STORED)
		return STANDING_ADOPTED;
	return STANDING_FOREIGN;
}

unsigned job_distance(const struct job_line *line, const struct job *stored)
{
	const bool is_bare = !is_copy(stored) && stored->selection.len + stored->start.len == 0;
	/* A line without a start passes the job's on. */
	const bool has_start =
		line->start.len > 0 ? str_eq(stored->start, line->start) : stored->start.len > 0;
	const bool differences[] = {is_bare,
				    stored->is_presumed,
				    !str_eq(stored->target, line->target),
				    !str_eq(stored->selection, line->selection),
				    has_other_edit(line, stored),
				    !has_start};
	unsigned distance = 0;

	for (size_t i = 0; i < ARRAY_LEN(differences); i++)
		distance = 2 * distance + differences[i];
	return distance;
}

bool job_keeps_old_edit(const struct job_line *line, const struct job *stored,
			const struct job_facts *facts)
{
	const bool has_written = job_standing(line, stored, facts) >= STANDING_TRANSLATED ||
				 str_eq(stored->target, line->target);

	/* Also in a new job, which a restart may have begun over an earlier run's records. */
	return has_written && (stored->has_old_edit || has_other_edit(line, stored)) &&
	       facts->target_has_records && !facts->is_target_compacted;
}

enum job_verdict job_decide(const struct job_line *line, const struct job *stored,
			    const struct job_facts *facts)
{
	const enum job_standing standing = job_standing(line, stored, facts);
	const enum job_verdict admitted = standing >= STANDING_ADOPTED ? JOB_RESUME : JOB_START;

	if (line->intent == JOB_RESTART && facts->has_members)
		return JOB_HAS_MEMBERS;
	if (line->intent == JOB_RESTART)
		return job_keeps_old_edit(line, stored, facts) ? JOB_KEEPS_OLD_EDIT : JOB_START;
	if (standing == STANDING_ABSENT && facts->target_has_records && !facts->expects_records &&
	    line->start.len == 0)
		return JOB_MAY_REPEAT_RECORDS;
	if (standing == STANDING_ABSENT || line->intent == JOB_STORED)
		return admitted;
	if (has_other_target(line, stored))
		return JOB_OTHER_TARGET;
	/* The job has ended with its source or its target. */
	if (standing == STANDING_FOREIGN && is_copy(stored))
		return JOB_START;
	/* A first run that has failed on its expression has passed no record. */
	if (!str_eq(stored->selection, line->selection) && !facts->is_new)
		return JOB_OTHER_SELECTION;
	if (has_other_edit(line, stored) && !facts->is_new)
		return JOB_OTHER_EDIT;
	if (line->start.len > 0 && !str_eq(stored->start, line->start) && !facts->is_at_start)
		return JOB_OTHER_START;
	return admitted;
}

const char *job_other_field(enum job_verdict verdict)
{
	switch (verdict) {
	case JOB_OTHER_TARGET: return "target";
	case JOB_OTHER_SELECTION: return "selection";
	case JOB_OTHER_EDIT: return "edit";
	case JOB_OTHER_START: return "start";
	default: return nullptr;
	}
}

/* For a job that has yet to decide, without an option that says how. */
static enum job_key_verdict keys_choose(enum job_keys *keys, const struct job_key_facts *facts)
{
	if (facts->source == COMPACTION_OFF) {
		/* A later event does not revoke an earlier one. */
		*keys = KEYS_KEPT;
		return KEYS_SETTLED;
	}
	if (facts->source == COMPACTION_HIDDEN && facts->target == COMPACTION_HIDDEN)
		return facts->has_progress ? KEYS_SETTLED : KEYS_UNCHECKED;
	if (facts->source == COMPACTION_HIDDEN || facts->target == COMPACTION_HIDDEN)
		return facts->has_progress ? KEYS_UNCHECKED : KEYS_HIDDEN;
	if (facts->has_other_writers && !facts->forces)
		return KEYS_OF_OTHERS;
	*keys = facts->has_other_writers ? KEYS_KEPT : KEYS_OWN;
	return KEYS_SETTLED;
}

enum job_key_verdict job_decide_keys(enum job_keys *keys, const struct job_key_facts *facts)
{
	const bool could_delete = facts->filters_values && facts->target != COMPACTION_OFF;

	if (facts->deletes_keys && !could_delete)
		return KEYS_NOT_NEEDED;
	if (facts->keeps_keys)
		*keys = KEYS_KEPT;
	else if (facts->deletes_keys && *keys != KEYS_CHANGED)
		*keys = KEYS_OWN;
	else if (!could_delete && *keys != KEYS_KEPT)
		*keys = KEYS_UNDECIDED;
	else if (could_delete && *keys == KEYS_UNDECIDED)
		return keys_choose(keys, facts);
	return KEYS_SETTLED;
}
