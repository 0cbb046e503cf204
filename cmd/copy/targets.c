/* A target is created as transfer/targets.h describes, with the target cluster's default
 * replication factor. There is no size limit: the same records take more bytes in the target if
 * they are batched or compressed differently.
 *
 * A target of several sources gets the configs of the first, widened so that it keeps whatever any
 * of them keeps.
 *
 * A target that exists keeps its configs. A job's first run is refused if the target's cleanup
 * policy or timestamp type would remove or alter records (transfer/conflict.h), or if it retains
 * less than the source and would discard the start of the range on arrival. Later its configs count
 * as intended. */
#include "cmd/copy/copy_int.h"

#include "base/warning.h"
#include "client/admin/peek.h"
#include "transfer/conflict.h"

#include <inttypes.h>
#include <string.h>

/* Whether `a` keeps or accepts more than `b`, by a config that both have. */
static bool config_is_wider(const char *name, const struct topic_configs *a,
			    const struct topic_configs *b)
{
	if (strcmp(name, "cleanup.policy") == 0)
		return !topic_configs_has_policy(a, "delete");
	return topic_configs_limit(a, name) > topic_configs_limit(b, name);
}

/* Takes the vital configs and FUTURE_LIMIT of `other` where they are wider, or its error. */
static void source_widen(struct topic_configs *source, const struct topic_configs *other,
			 struct arena *arena)
{
	if (other->error && !source->error)
		*source = (struct topic_configs){
			.topic = other->topic,
			.error = other->error,
			.error_message = str_dup(arena, other->error_message),
		};
	for (size_t i = 0; i < other->count; i++) {
		struct transfer_config theirs = other->items[i];

		if (!topic_config_is_vital(theirs.name) && !str_is(theirs.name, FUTURE_LIMIT))
			continue;
		theirs.name = str_dup(arena, theirs.name);
		if (str_is_null(topic_configs_get(source, theirs.name.data)) ||
		    !config_is_wider(theirs.name.data, other, source))
			continue;
		theirs.value = str_dup(arena, theirs.value);
		topic_configs_set(source, theirs, arena);
	}
}

/* For a shared target, which is that of all topics of the plan. */
static int targets_widen(struct copying *c, struct topic_configs *source, struct arena *arena,
			 struct err *err)
{
	struct arena scratch;
	int rc = 0;

	arena_init(&scratch);
	for (size_t first = 1; rc == 0 && first < c->plan_count; first += TARGETS_CHUNK_MAX) {
		size_t count = MIN(c->plan_count - first, (size_t)TARGETS_CHUNK_MAX);
		struct topic_configs *others = arena_array(&scratch, count, sizeof(*others));

		for (size_t i = 0; i < count; i++)
			others[i].topic = c->plan[first + i]->name;
		rc = topic_configs_read(c->source.client, others, count, &scratch, err);
		for (size_t i = 0; rc == 0 && i < count; i++)
			source_widen(source, &others[i], arena);
		arena_reset(&scratch);
	}
	arena_fini(&scratch);
	return rc;
}

static void source_set(struct topic_configs *source, const char *name, const char *value,
		       bool is_inherited, struct arena *arena)
{
	topic_configs_set(source,
			  (struct transfer_config){.name = str_of(name),
						   .value = str_of(value),
						   .is_inherited = is_inherited},
			  arena);
}

static int target_adjust(void *ctx, struct target_topic *topic, struct arena *arena,
			 struct err *err)
{
	struct copying *c = ctx;
	const struct copy_topic *t = topic->owner;
	struct topic_configs *source = &topic->source;
	/* A pattern that matches one topic now may match more later. */
	bool is_letters = str_eq(topic->name, str_of(c->options.dead_letter));
	bool may_be_shared = c->pattern && !strstr(c->options.to, "%t");
	int rc = t->target->is_shared ? targets_widen(c, source, arena, err) : 0;
	bool keeps_all = source->error == KERR_TOPIC_AUTHORIZATION_FAILED;
	bool limits_bytes = topic_configs_limit(source, "retention.bytes") < INT64_MAX;

	if (rc < 0 || (source->error && !keeps_all))
		return rc;
	if (keeps_all)
		copying_note(c,
			     "not authorized to describe the configs of %.*s: %.*s gets unlimited "
			     "retention instead",
			     STR(source->topic), STR(topic->name));
	source->error = 0;
	/* A compacted topic would refuse what a command prints without a key. The keys of one
	 * source would replace those of another, and so would a key's dead letters. */
	if (keeps_all || c->options.pipe || may_be_shared || is_letters) {
		keeps_all = !topic_configs_has_policy(source, "delete");
		source_set(source, "cleanup.policy", "delete", true, arena);
	}
	if (keeps_all)
		source_set(source, "retention.ms", "-1", false, arena);
	if (keeps_all || limits_bytes)
		source_set(source, "retention.bytes", "-1", false, arena);
	if (limits_bytes)
		copying_note(c,
			     "%.*s gets retention.bytes=-1: under the limit of %.*s it could lose "
			     "records, which may take more space when copied",
			     STR(topic->name), STR(source->topic));
	return 0;
}

static void target_created(void *ctx, const struct target_topic *topic, const char *omitted)
{
	struct copying *c = ctx;
	struct copy_topic *t = topic->owner;

	t->target->is_created = true;
	t->target->is_compacted = topic_configs_has_policy(&topic->source, "compact");
	t->is_model = true;
	for (size_t i = 0; t->target->is_shared && i < c->plan_count; i++)
		c->plan[i]->is_model = true;
	if (c->options.is_dry) {
		t->target->partition_count = t->part_count;
		t->target->is_inspected = true;
	}
	copying_note(c, "%s topic %.*s with %d partition%s",
		     c->options.is_dry ? "would create" : "made", STR(topic->name), t->part_count,
		     t->part_count == 1 ? "" : "s");
	if (*omitted)
		copying_note(c, "%.*s is created without %s", STR(topic->name), omitted);
}

static int target_refused(void *ctx, const struct target_topic *topic, struct err *err)
{
	return outcome_skip_target(ctx, topic->name, err);
}

int targets_create_missing(struct copying *c, struct copy_topic *const *topics, size_t count,
			   struct err *err)
{
	const struct targets_creation how = {
		.from = c->source.client,
		.to = c->target.client,
		.sample = topics[0]->name, /* another cluster seldom has it */
		.adjust = target_adjust,
		.created = target_created,
		.refused = target_refused,
		.validates_only = c->options.is_dry,
		.presumes_created = true,
		.ctx = c,
	};
	struct target_topic *missing = arena_array(&c->session_arena, count, sizeof(*missing));

	for (size_t i = 0; i < count; i++)
		missing[i] = (struct target_topic){
			.name = topics[i]->target->name,
			.source.topic = topics[i]->name,
			.partition_count = topics[i]->part_count,
			.owner = topics[i],
		};
	return targets_create(&how, missing, count, err);
}

/* Configs that ACLs hide are missing: copying takes no right to describe them. */
static void target_compare(struct copying *c, struct copy_topic *t,
			   const struct topic_configs *source, const struct topic_configs *configs,
			   struct arena *arena)
{
	struct copy_target *target = t->target;
	struct topic_configs policy = {0};

	/* A lower limit is no conflict by itself: see targets_check_retention(). */
	if (topic_configs_find(source, STR_LIT("cleanup.policy")))
		topic_configs_set(&policy, *topic_configs_find(source, STR_LIT("cleanup.policy")),
				  arena);

	const struct conflict conflict = conflict_find(&policy, configs, arena);

	t->is_compared = true;
	t->hides_configs = source->error == KERR_TOPIC_AUTHORIZATION_FAILED;
	target->hides_configs = configs->error == KERR_TOPIC_AUTHORIZATION_FAILED;
	tombstones_configure(t, source);
	retention_check_configure(&target->expiry, configs);
	if (target->is_created)
		target->expiry.retention_ms = 0; /* it keeps what its source keeps */
	else
		retention_check_compare(&target->expiry, source, configs);
	if (!configs->error)
		target->is_compacted = topic_configs_has_policy(configs, "compact");
	if (conflict.kind != CONFLICT_NONE && !target->is_created)
		t->conflict = arena_strdup(&c->arena, conflict.text);
}

/* Takes a request's worth of topics from c->plan[*next] on. */
static int targets_compare_chunk(struct copying *c, size_t *next, struct arena *arena,
				 struct err *err)
{
	struct topic_configs *sources = arena_array(arena, TARGETS_CHUNK_MAX, sizeof(*sources));
	struct topic_configs *targets = arena_array(arena, TARGETS_CHUNK_MAX, sizeof(*targets));
	struct copy_topic *topics[TARGETS_CHUNK_MAX];
	bool is_shared = c->plan[0]->target->is_shared;
	size_t count = 0;
	int rc;

	for (; *next < c->plan_count && count < TARGETS_CHUNK_MAX; (*next)++) {
		struct copy_topic *t = c->plan[*next];

		if (t->is_compared && t->target->is_inspected)
			continue;
		sources[count].topic = t->name;
		targets[count].topic = t->target->name;
		topics[count++] = t;
	}
	rc = topic_configs_read(c->target.client, targets,
				is_shared ? MIN(count, (size_t)1) : count, arena, err);
	if (rc == 0)
		rc = topic_configs_read(c->source.client, sources, count, arena, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		target_compare(c, topics[i], &sources[i], &targets[is_shared ? 0 : i], arena);
	return rc == E_UNSUPPORTED ? 0 : rc;
}

int targets_compare_configs(struct copying *c, struct err *err)
{
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t next = 0; rc == 0 && next < c->plan_count;) {
		rc = targets_compare_chunk(c, &next, &arena, err);
		arena_reset(&arena);
	}
	arena_fini(&arena);
	return rc;
}

/* What the first record of a partition's range tells about the range. */
struct range_head {
	const struct copy_part *part;
	int64_t end_offset;
	int64_t timestamp; /* -1: the range is empty, or could not be read */
	double size_bytes; /* of the range, if all its batches are like the first */
};

static void range_head_visit(struct peek_target *at, const struct batch *b, const struct record *r)
{
	struct range_head *head = at->owner;

	if (!r || r->offset >= head->end_offset)
		return;
	head->timestamp = r->timestamp;
	head->size_bytes = (double)(head->end_offset - r->offset) * (double)b->size_bytes /
			   (b->last_offset_delta + 1.0);
}

/* Sets the topic's conflict if its target would discard this range's first record on arrival. */
static void range_head_judge(struct copying *c, const struct range_head *head)
{
	struct copy_topic *t = head->part->topic;
	const struct copy_target *target = t->target;
	const struct retention_check *limits = &target->expiry;
	const bool keeps_timestamps = !c->options.pipe || c->options.is_pipe_json;
	/* Source partitions for each of the target. */
	const double share = MAX(1.0, (double)t->part_count / MAX(target->partition_count, 1));

	if (limits->has_shorter_time && keeps_timestamps &&
	    retention_check_expires(limits, head->timestamp))
		t->conflict = arena_printf(&c->arena,
					   "%.*s has retention.ms=%" PRId64 " on the target, which "
					   "the oldest record of the range has already passed",
					   STR(target->name), limits->retention_ms);
	else if (limits->smaller_bytes > 0 &&
		 head->size_bytes * share > (double)limits->smaller_bytes)
		t->conflict = arena_printf(&c->arena,
					   "%.*s has retention.bytes=%" PRId64 " on the target, "
					   "which is less than the range takes",
					   STR(target->name), limits->smaller_bytes);
}

/* Reads the start of each range whose target retains less than its source. */
static int targets_check_retention(struct copying *c, struct err *err)
{
	struct peek peek = {.client = c->source.client, .visit = range_head_visit};
	size_t part_count = 0;

	for (size_t i = 0; i < c->plan_count; i++)
		part_count += (size_t)c->plan[i]->part_count;
	peek.targets = arena_array(&c->session_arena, part_count + 1, sizeof(*peek.targets));
	for (size_t i = 0; i < c->plan_count; i++) {
		const struct copy_topic *t = c->plan[i];
		const struct retention_check *limits = &t->target->expiry;

		if (t->conflict || (!limits->has_shorter_time && limits->smaller_bytes == 0))
			continue;
		for (const struct copy_part *p = t->parts; p < t->parts + t->part_count; p++) {
			const struct range_head head = {
				.part = p,
				.end_offset = MIN(p->end_offset, p->listed.last_stable_offset),
				.timestamp = -1};

			if (p->is_skipped || p->start_offset >= head.end_offset)
				continue;
			peek.targets[peek.count++] = (struct peek_target){
				.topic = t->name,
				.partition = p->index,
				.offset = p->start_offset,
				.owner = arena_memdup(&c->session_arena, &head, sizeof(head))};
		}
	}

	int rc = peek.count > 0 ? peek_run(&peek, err) : 0;

	for (size_t i = 0; rc == 0 && i < peek.count; i++)
		range_head_judge(c, peek.targets[i].owner);
	return rc;
}

int targets_check_conflicts(struct copying *c, bool is_first_plan, struct err *err)
{
	const bool refuses =
		is_first_plan && !c->had_offsets && c->options.is_guarded && !c->options.forces;
	int rc = refuses ? targets_check_retention(c, err) : 0;

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_topic *t = c->plan[i];

		if (!t->conflict)
			continue;
		if (refuses)
			return err_set(
				err, E_INVALID,
				"%.*s: %s; change that config, copy into a new topic, or add "
				"--force if it is intended",
				STR(t->name), t->conflict);
		if (c->had_offsets || c->options.forces)
			copying_note(c, "%.*s: %s", STR(t->name), t->conflict);
		else
			warning(WARN_CONSEQUENCE, "%.*s: %s", STR(t->name), t->conflict);
		t->conflict = NULL;
	}
	return 0;
}

void targets_note_expiry(struct copy_target *target, int64_t timestamp)
{
	struct err warning;

	if (retention_check_warns(&target->expiry, target->name, timestamp, &warning))
		warning(WARN_CONSEQUENCE, "%s", warning.text);
}

void targets_report_contents(const struct copying *c)
{
	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_target *target = c->plan[i]->target;

		if (target->had_records && !target->is_emptied && !target->is_restart_noted)
			warning(WARN_CONSEQUENCE,
				"%.*s is not empty, and --no-commit keeps no progress: the "
				"records of an earlier copy are repeated, unless --offset "
				"skips them",
				STR(target->name));
		target->is_restart_noted = true;
	}
}

static int target_grown(void *ctx, void *owner, int rc, struct err *err)
{
	const struct copying *c = ctx;
	const struct copy_topic *t = owner;
	int code = rc == E_KAFKA ? err->kafka_error : KERR_NONE;

	if (rc == 0)
		copying_note(c, "increased topic %.*s to %d partitions", STR(t->target->name),
			     t->part_count);
	t->target->cannot_grow =
		code == KERR_TOPIC_AUTHORIZATION_FAILED || code == KERR_POLICY_VIOLATION;
	/* INVALID_PARTITIONS: another run has added them. */
	return t->target->cannot_grow || code == KERR_INVALID_PARTITIONS ? 0 : rc;
}

int targets_try_grow(struct copying *c, struct copy_topic *const *topics, size_t count,
		     struct err *err)
{
	struct target_growth *growths = arena_array(&c->session_arena, count, sizeof(*growths));

	for (size_t i = 0; i < count; i++)
		growths[i] = (struct target_growth){topics[i]->target->name, topics[i]->part_count,
						    topics[i]};
	return targets_grow(c->target.client, growths, count, c, target_grown, err);
}
