#include "cmd/consumer/guarding.h"
#include "cmd/cli/records/run_line.h"

#include "client/admin/admin_group.h"

#include <stdlib.h>

/* A new cluster must first create the offsets topic, however short --timeout-ms is. */
static constexpr int64_t COORDINATOR_WAIT_MS_MIN = 5000;

/* Looking has no effects. */
#define EFFECT_OPT_NAMES \
	"exec batch exec-timeout retries dead-letter dead-letter-limit keep-progress restart " \
	"reject release reject-message-on-error"

/* ---- Checks ------------------------------------------------------------------------------- */

int guarding_check_group(struct consuming *k, struct err *err)
{
	const struct consumer_plan *plan = &k->plan;

	if (plan->implied_group && !k->args->policy->joins_configured_group) {
		k->refusal = REFUSED_GROUP;
		return err_set(err, E_USAGE,
			       "group '%s' is named only by the configuration, and this run would "
			       "take records from its application",
			       plan->implied_group);
	}
	if (!k->args->restarts)
		return 0;
	if (!plan->group || !plan->commits || plan->from.kind == PLACE_STORED)
		return err_set(
			err, E_USAGE,
			"--restart needs --group, and cannot be combined with --no-commit or "
			"--offset stored");
	if (!plan->ends)
		return err_set(err, E_USAGE,
			       "--restart needs --exit or --until: a supervisor would repeat it");
	return 0;
}

static int position_topic_cmp(const void *topic, const void *position)
{
	return str_order(topic, &((const struct position *)position)->topic);
}

/* Whether an earlier run has read all partitions of the topic, so that one without an offset was
 * added since. The start would skip its records. */
static bool guarding_knows_topic(const struct consuming *k, struct str topic)
{
	return k->args->partition_count == 0 && !k->args->partitioner && k->job.count > 0 &&
	       bsearch(&topic, k->job.offsets, k->job.count, sizeof(*k->job.offsets),
		       position_topic_cmp);
}

/* For struct range. The offsets are read again, since other members commit meanwhile. */
static int guarding_find_resumed(void *ctx, const struct position *parts, size_t count,
				 bool *is_resumed, struct err *err)
{
	struct consuming *k = ctx;
	struct position *committed;
	struct arena a;

	arena_init(&a);

	int rc = admin_group_offsets(k->connection.client, str_of(k->plan.group), parts, count, &a,
				     &committed, &count, err);

	for (size_t i = 0; rc == 0 && i < count; i++)
		is_resumed[i] = committed[i].offset >= 0 || committed[i].error ||
				guarding_knows_topic(k, parts[i].topic);
	arena_fini(&a);
	return rc;
}

static struct job_line guarding_line(const struct consuming *k)
{
	const struct consumer_args *args = k->args;
	struct job_line line = job_line_of(&args->selection);

	if (args->from.kind == PLACE_STORED)
		line.intent = JOB_STORED;
	else
		line.offset = args->start;
	if (args->restarts)
		line.intent = JOB_RESTART;
	job_line_init(&line, &k->run->arena);
	return line;
}

/* Waits for the coordinator as a member would, unless the cluster is unreachable. */
static int guarding_read(struct consuming *k, struct err *err)
{
	const bool is_limited = opt_given(k->run, "timeout-ms") && k->args->timeout_ms >= 0;
	struct client *client = k->connection.client;
	int rc = k->args->include ? client_refresh_wait(client, err) : 0;

	if (rc < 0)
		return rc;
	if (is_limited)
		k->job.timeout_ms =
			MIN(MAX(k->args->timeout_ms, COORDINATOR_WAIT_MS_MIN), (int64_t)INT32_MAX);
	do
		rc = job_group_read(&k->job, client, &k->run->arena, err);
	while (rc == E_TIMEOUT && !is_limited && !k->plan.ends);
	if (rc == E_TIMEOUT)
		return err_add(err, E_UNREACHABLE, "group %s has no coordinator", k->plan.group);
	return rc;
}

/* JOB_START, JOB_RESUME, or an error. */
static int guarding_admit(struct consuming *k, const struct job_line *line, struct err *err)
{
	struct client *client = k->connection.client;
	struct arena *a = &k->run->arena;
	struct job next;
	int rc = k->args->restarts ? job_group_count_members(client, k->job.id, err) : 0;

	if (rc < 0)
		return rc;

	const enum job_verdict verdict = job_group_decide(&k->job, line, rc > 0, &next, a);

	if (job_other_field(verdict))
		k->refusal = REFUSED_LINE;
	if (verdict != JOB_START && verdict != JOB_RESUME)
		return job_group_refuse(k->job.id, verdict, err);
	consumer_set_commit_metadata(k->consumer, job_format(&next, a));
	rc = k->args->restarts ? job_group_forget(&k->job, client, a, err) : 0;
	return rc < 0 ? rc : (int)verdict;
}

int guarding_begin(struct consuming *k, struct err *err)
{
	const struct consumer_args *args = k->args;
	const struct job_line line = guarding_line(k);
	const bool is_job = args->policy->is_always_job || line.intent != JOB_SAME_LINE ||
			    line.selection.len > 0 || line.start.len > 0;
	const bool has_columns = args->formatter.csv.columns && !args->is_share;

	if (!k->plan.group || !k->plan.commits || (!is_job && !has_columns))
		return 0;
	k->job = (struct job_group){.id = str_of(k->plan.group),
				    .topics = args->topics,
				    .topic_count = args->topic_count,
				    .include = args->include,
				    .partitions = args->partitions,
				    .partition_count = args->partition_count};

	int rc = guarding_read(k, err);

	if (rc == 0 && is_job)
		rc = guarding_admit(k, &line, err);
	/* A job that has run before may just lack an optional field this time. */
	k->decoding.requires_columns = has_columns && k->job.count == 0;
	if (rc < 0 || line.start.len == 0)
		return MIN(rc, 0);
	k->walk.range.find_resumed = guarding_find_resumed;
	k->plan.resumes = rc == JOB_RESUME;
	if (k->plan.resumes) {
		/* Unread records may be older than a relative time. */
		k->plan.times.has_start = k->walk.range.times.has_start = false;
		output_note(k->run, JOB_RESUMED_TEXT, STR(k->job.id));
	}
	return 0;
}

bool guarding_may_commit(const struct consuming *k, struct str topic, int32_t partition)
{
	if (!decoding_may_commit(&k->decoding))
		return false;
	/* The position of auto.offset.reset would pass for progress, and replace the start. */
	return !k->walk.range.find_resumed || !range_awaits_start(&k->walk.range, topic, partition);
}

/* ---- Lines -------------------------------------------------------------------------------- */

static void line_print(const struct consuming *k, struct advice *line, const char *omitted,
		       bool has_start, const char *purpose)
{
	const struct consumer_args *args = k->args;

	run_line_add(line, k->run, args, arena_printf(line->arena, "offset since %s", omitted));
	if (has_start && args->since)
		advice_add(line, "--since %s", args->since);
	for (unsigned i = 0; i < args->offsets.count; i++)
		if (has_start || args->offsets.items[i] != args->start)
			advice_add(line, "--offset %s", args->offsets.items[i]);
	run_line_print(k->run, &args->cluster, purpose, line);
}

/* With --no-commit, a group's offsets would still take precedence over --from-beginning, and over
 * the default of a read that ends. The offsets of a share group are not a consumer's. */
static void guarding_advise_look(const struct consuming *k)
{
	const struct consumer_args *args = k->args;
	struct advice *line = advice_new(&k->run->arena, "consumer --no-commit");
	const bool reads_all = args->is_share || args->from_beginning ||
			       (k->refusal == REFUSED_GROUP && k->plan.ends);

	if (reads_all && !args->start)
		advice_add(line, "--offset beginning");
	line_print(k, line, EFFECT_OPT_NAMES " from-beginning", true, "only look");
}

void guarding_advise(const struct consuming *k)
{
	const struct consumer_args *args = k->args;
	struct arena *a = &k->run->arena;
	struct advice *line;

	if (k->refusal == REFUSED_NOTHING)
		return;
	guarding_advise_look(k);
	if (k->refusal == REFUSED_GROUP) {
		if (args->is_share)
			line = advice_new(a, "share-consumer --group %s", k->plan.implied_group);
		else
			line = advice_new(a, "consumer --group %s", k->plan.implied_group);
		line_print(k, line, "", true, "consume as this group");
		return;
	}
	line = advice_new(a, "consumer --offset stored");
	/* Without its start, the job would skip the records of a topic that has no offsets yet. */
	if (!args->from_beginning && (args->start || !k->plan.ends) &&
	    str_is(str_of(k->plan.reset), "earliest"))
		advice_add(line, "--from-beginning");
	line_print(k, line, "", false, "continue with this line");
	line = advice_new(a, "consumer --restart");
	if (!k->plan.ends)
		advice_add(line, "--exit");
	line_print(k, line, "", true, "begin again");
}
