/* Positions partitions at their committed offsets, and commits new ones with the job's record.
 *
 * An offset beyond the end of its partition never counts: the log was truncated at an unknown
 * point. Any other is committed with its leader epoch, by which the consumer detects a truncation
 * (KIP-320), and with its last record, which reveals a rollback within one epoch (history.c).
 *
 * A partition's start offset is committed before its first record is sent. So the job's decisions
 * are made once, while the target is still as it was found. That also renews an offset that has not
 * moved, as does a long run from time to time: under group.protocol=consumer, or in a group shared
 * with another copy, offsets expire by the time of their commit. */
#include "cmd/copy/copy_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/warning.h"

#include <inttypes.h>
#include <strings.h>

/* How often the offsets of idle partitions are committed again; they are kept for days. */
#define RENEW_MS (INT64_C(3600) * 1000)
/* Offsets in one request: the coordinator writes them as one batch, of 1 MB at most by default. */
#define COMMIT_OFFSETS_MAX 1000

/* ---- Reading --------------------------------------------------------------------------------- */

static void part_count_copied(struct copying *c, struct copy_part *part, int64_t count)
{
	part->topic->copied_count += count;
	c->copied_count += count;
	if (count > 0 && !part->topic->failure.code)
		part->topic->is_failure_reported = false;
}

void checkpoint_note_gap(struct copying *c, struct copy_part *part, int64_t offset,
			 int64_t log_start_offset)
{
	const struct resume_point at = {part->topic->name, part->index, offset};
	struct err why;

	if (offset >= part->end_offset || part->topic->is_gap_noted ||
	    continuity_gap(at, log_start_offset, &why) == 0)
		return;
	part->topic->is_gap_noted = true;
	outcome_warn(c, part->topic, COPY_INCOMPLETE, "%s", err_message(&why));
}

/* The offset at which an assigned partition begins. Reports what that means for the target. */
static int64_t part_begin_offset(struct copying *c, const struct stored_offset *o)
{
	struct copy_part *part = o->part;
	const struct copy_topic *t = part->topic;
	int64_t offset = part->listed.log_start_offset;

	if (offset_resumes(o))
		offset = o->at.offset;
	else if (part->must_seek || o->standing == STANDING_ABSENT)
		offset = MAX(part->start_offset, part->reset_offset);
	else if (!part->is_truncated)
		offset = part->start_offset;
	else if (o->at.offset <= part->listed.high_watermark)
		warning(WARN_EVENT,
			"%.*s-%d was rolled back, and has other records before offset %" PRId64
			": starting over, which may repeat records in %.*s",
			STR(t->name), part->index, o->at.offset, STR(t->target->name));
	else
		warning(WARN_EVENT,
			"%.*s-%d ends at offset %" PRId64 ", before the committed offset %" PRId64
			": starting over, which may repeat records in %.*s",
			STR(t->name), part->index, part->listed.high_watermark, o->at.offset,
			STR(t->target->name));
	checkpoint_note_gap(c, part, offset, part->listed.log_start_offset);
	return MAX(offset, part->listed.log_start_offset);
}

int checkpoint_preview(struct copying *c, struct err *err)
{
	struct stored_offsets all;
	int rc;

	if (c->plan_count == 0)
		return 0;
	rc = offsets_read(c, c->group, NULL, 0, &c->session_arena, &all, err);
	if (rc == 0)
		rc = plan_update_ends(c, &all, err);
	for (size_t i = 0; rc == 0 && i < all.count; i++) {
		struct copy_part *part = all.items[i].part;
		int64_t left_count;

		if (part->is_skipped || part->topic->is_skipped)
			continue;
		part->next_offset = part_begin_offset(c, &all.items[i]);
		part->is_positioned = true;
		if (c->options.to_origin)
			continue;
		left_count =
			MIN(part->end_offset, part->listed.last_stable_offset) - part->next_offset;
		if (c->options.records_max >= 0)
			left_count = MIN(left_count, c->options.records_max - c->copied_count);
		part_count_copied(c, part, MAX(left_count, (int64_t)0));
	}
	return rc;
}

static void part_position(struct copying *c, const struct stored_offset *o)
{
	struct copy_part *part = o->part;
	int64_t offset = part_begin_offset(c, o);
	bool is_exact = o->standing == STANDING_OWN && offset == o->at.offset && !part->must_seek;
	int32_t leader_epoch = is_exact ? o->at.leader_epoch : -1;

	history_set(c, part, is_exact ? o->last : (struct last_record){0});
	tombstones_position(part, offset_resumes(o) ? o->job.caught_up_ms : 0);
	part->is_new = offset_is_new(o) || o->standing == STANDING_FOREIGN;
	part->is_positioned = true;
	reader_resume(&c->reader, part->span, offset, leader_epoch);
	part_move(c, part, offset, leader_epoch);
	/* After a leader change the same end may follow other records: the consumer checks. */
	if (offset > part->end_offset ||
	    (offset == part->end_offset &&
	     (leader_epoch < 0 || leader_epoch >= part->listed.leader_epoch)))
		part_end(c, part);
}

static bool part_is_wanted(const struct copy_part *part)
{
	if (part->is_done)
		return false;
	return part->is_assigned ? !part->is_positioned : part->end_offset != COPY_NO_END;
}

static void part_load(struct copying *c, const struct stored_offset *o)
{
	struct copy_part *part = o->part;
	bool is_ours = o->standing == STANDING_OWN;

	if (is_ours && part->doubt_count > 0 && o->at.offset >= part->doubt_offset) {
		part_count_copied(c, part, part->doubt_count);
		c->written_count += c->doubt_count;
		c->doubt_count = 0;
		origin_settle_doubt(part->topic);
	}
	part->doubt_count = 0;
	offset_adopt(c, o);
	if (part->is_assigned)
		part_position(c, o);
	else if (is_ours && offset_resumes(o) && o->at.offset >= part->end_offset)
		part_end(c, part);
}

/* The start is for the first assignment only. */
static void part_give_up_seek(struct copy_part *part)
{
	part->must_seek = false;
	warning(WARN_CONSEQUENCE | WARN_DISTINCT,
		"the start does not apply to the partitions of %.*s that another run has",
		STR(part->topic->name));
}

/* Whether this member has received its assignment, which may be empty. */
static bool group_has_assigned(const struct copying *c)
{
	return consumer_stats(c->reader.consumer)->rebalance_count > 0 || c->assignment_number > 0;
}

static bool
described_leaves_out(const struct consumer_group_describe_response_described_group *group,
		     struct str member_id)
{
	if (group->error_code || group->assignment_epoch != group->group_epoch)
		return false;
	for (int32_t i = 0; i < group->members_count; i++)
		if (str_eq(group->members[i].member_id, member_id))
			return group->members[i].target_assignment.topic_partitions_count == 0;
	return false;
}

/* Under group.protocol=consumer, heartbeats do not distinguish an empty assignment from one that is
 * not yet computed or released. 1: other members own all partitions, 0: unknown, or an error. */
static int group_leaves_out(struct copying *c, struct arena *arena, struct err *err)
{
	struct consumer_group_describe_request request = {.group_ids = &c->group,
							  .group_ids_count = 1};
	struct consumer_group_describe_response *response;
	int rc;

	if (strcasecmp(client_config_str(c->source.config, CC_GROUP_PROTOCOL), "consumer") != 0 ||
	    consumer_generation(c->reader.consumer) <= 0)
		return 0;
	rc = client_call(c->source.client, TO_GROUP(c->group), API_CONSUMER_GROUP_DESCRIBE,
			 &request, arena, (void **)&response, NULL, err);
	if (rc < 0)
		return rc;
	return response->groups_count == 1 &&
	       described_leaves_out(response->groups,
				    str_of(consumer_member_id(c->reader.consumer)));
}

static int checkpoint_load_in(struct copying *c, struct arena *arena, struct err *err)
{
	/* Between two assignments it is not known which partitions are other members'. */
	bool knows_share =
		c->assigned_count > 0 || (c->assignment_number == 0 && group_has_assigned(c));
	struct position *wanted = arena_array(arena, c->left_count + 1, sizeof(*wanted));
	struct stored_offsets all;
	uint64_t assignment_number = c->assignment_number;
	bool renews = clock_mono_ms() >= c->renew_ms;
	size_t count = 0;
	int rc;

	if (renews)
		c->renew_ms = clock_mono_ms() + RENEW_MS;
	for (size_t i = 0; i < c->plan_count; i++) {
		for (int32_t j = 0; j < c->plan[i]->part_count; j++) {
			struct copy_part *part = &c->plan[i]->parts[j];

			if (renews && part->is_positioned)
				part_move(c, part, part->next_offset, part->next_epoch);
			if (knows_share && !part->is_assigned && part->must_seek)
				part_give_up_seek(part);
			if (part_is_wanted(part))
				wanted[count++] = (struct position){.topic = c->plan[i]->name,
								    .partition = j};
		}
	}
	if (count == 0)
		return 0;
	/* The previous owner's last transaction may still be undecided. */
	rc = offsets_read(c, c->group, wanted, count, arena, &all, err);
	/* Another run may have applied the start since the plan was made. */
	for (size_t i = 0; c->options.line.intent != JOB_RESTART && i < all.count; i++)
		all.items[i].part->must_seek &= all.items[i].standing != STANDING_OWN;
	/* Another run may have copied records that were appended after the plan was made. */
	if (rc == 0)
		rc = plan_update_ends(c, &all, err);
	/* The offsets may have been read before the previous owner's last commit. */
	if (c->assignment_number != assignment_number)
		return rc;
	for (size_t i = 0; rc == 0 && i < all.count; i++)
		if (part_is_wanted(all.items[i].part) && !all.items[i].at.error)
			part_load(c, &all.items[i]);
	return rc;
}

int checkpoint_load(struct copying *c, struct err *err)
{
	struct arena arena;
	int rc;

	arena_init(&arena);
	rc = group_has_assigned(c) ? 1 : group_leaves_out(c, &arena, err);
	if (rc > 0 && !c->owns_group)
		rc = offsets_claim_group(c, err);
	if (rc > 0)
		rc = checkpoint_load_in(c, &arena, err);
	arena_fini(&arena);
	return rc;
}

/* ---- Writing --------------------------------------------------------------------------------- */

static struct job topic_job(const struct copying *c, const struct copy_topic *t)
{
	const struct copy_target *to = t->target;
	struct job job = job_of_line(&t->line);

	if (job.start.len == 0)
		job.start = t->start;
	job.partitioner = str_of(key_partitioner_name(placement_partitioner(c, to)));
	job.layout = t->layout;
	job.has_old_edit = t->has_old_edit;
	job.ids = c->ids;
	job.keys = to->key_rule;
	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++)
		job.owns_subject[part] = to->owns_subject[part];
	return job;
}

static struct position part_next(const struct copy_part *part, struct str metadata)
{
	return (struct position){.topic = part->topic->name,
				 .partition = part->index,
				 .offset = part->next_offset,
				 .leader_epoch = part->next_epoch,
				 .metadata = metadata};
}

/* Commits the dirty partitions: as part of the transaction, if one is open. */
static int checkpoint_write(struct copying *c, struct err *err)
{
	struct position *at = xcalloc(c->dirty_count + 1, sizeof(*at));
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t i = 0; i < c->dirty_count; i++) {
		struct copy_part *part = c->dirty[i];
		struct job job = topic_job(c, part->topic);

		job.is_new = part->is_new;
		job.last = history_last(c, part);
		job.caught_up_ms = tombstones_caught_up_ms(part);
		at[i] = part_next(part, job_format(&job, &arena));
	}
	for (size_t i = 0; rc == 0 && i < c->dirty_count; i += COMMIT_OFFSETS_MAX) {
		size_t count = MIN(c->dirty_count - i, (size_t)COMMIT_OFFSETS_MAX);
		const struct producer_group group = {
			.id = c->group,
			.member_id = str_of(consumer_member_id(c->reader.consumer)),
			.instance_id =
				str_of(client_config_str(c->source.config, CC_GROUP_INSTANCE_ID)),
			.generation = consumer_generation(c->reader.consumer),
		};

		/* Once the partitions are lost, the member's id and generation fence nothing. */
		if (c->failure.code)
			rc = E_INTERRUPTED;
		else if (c->in_transaction)
			rc = producer_send_offsets(c->producer, &group, at + i, count, err);
		else
			rc = consumer_commit_positions(c->reader.consumer, at + i, count, err);
	}
	arena_fini(&arena);
	free(at);
	return rc;
}

static void kept_commit(struct copying *c, struct copy_part *part)
{
	struct copy_topic *t = part->topic;
	const struct job job = topic_job(c, t);
	struct arena arena;

	arena_init(&arena);

	const struct str metadata = job_format(&job, &arena);

	if (!str_eq(metadata, t->kept_metadata))
		t->kept_metadata = str_dup(&c->arena, metadata);
	arena_fini(&arena);
	part->kept = part_next(part, t->kept_metadata);
	history_set(c, part, (struct last_record){0});
}

void checkpoint_finish(struct copying *c, enum commit_outcome outcome)
{
	letters_finish(c, outcome);
	for (size_t i = 0; i < c->dirty_count; i++) {
		struct copy_part *part = c->dirty[i];

		if (outcome == COMMIT_DONE) {
			part_count_copied(c, part, part->taken_count);
			if (c->options.avoids_group)
				kept_commit(c, part);
			part->must_seek = false;
		} else if (outcome == COMMIT_UNKNOWN) {
			part->doubt_offset = part->next_offset;
			part->doubt_count = part->taken_count;
		}
		if (outcome != COMMIT_DONE)
			history_set(c, part, (struct last_record){0});
		part->is_dirty = false;
		part->taken_count = 0;
	}
	if (outcome == COMMIT_DONE)
		c->written_count += c->printed_count;
	else if (outcome == COMMIT_UNKNOWN)
		c->doubt_count = c->printed_count;
	if (c->options.to_origin)
		origin_finish(c, outcome);
	c->dirty_count = 0;
	c->record_count = c->taken_count = c->printed_count = 0;
	piping_reset(&c->input);
	c->options.progress(c->options.ctx, c->copied_count);
}

int copying_commit(struct copying *c, struct err *err)
{
	int rc = c->options.pipe ? piping_run(c, err) : 0;

	if (c->options.is_dry) {
		checkpoint_finish(c, COMMIT_DONE);
		return 0;
	}
	if (rc == 0)
		rc = letters_send(c, err);
	if (rc == 0)
		rc = producer_flush(c->producer, -1, err);
	if (rc == 0 && !c->options.avoids_group)
		rc = checkpoint_write(c, err);
	if (rc == 0 && c->in_transaction)
		rc = producer_commit(c->producer, err);
	if (rc < 0)
		return rc;
	c->in_transaction = false;
	if (c->record_count > 0)
		retry_note_progress(&c->retry);
	checkpoint_finish(c, COMMIT_DONE);
	return 0;
}
