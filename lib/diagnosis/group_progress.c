/* Derives each member's progress from the timeline.
 *
 * Between two commits every lag grows, so lags are compared only at the moments of commits. */
#include "diagnosis/group_rules.h"

#include "base/order.h"
#include "monitor/age.h"

#include <stdlib.h>

/* Commits that are closer than this count as one. */
#define COMMIT_RESOLUTION_MS 500
#define RHYTHM_WINDOW_MS HOUR_MS
#define RHYTHM_OUTLIER_INTERVALS_MIN 20
#define OVERDUE_FACTOR 4
#define TREND_STEP_MS_MIN 10000
/* Smaller differences are jitter. */
#define TREND_READ_SHARE_MAX 0.95
#define TREND_GROWTH_MIN 10
#define TREND_LAG_SECONDS_MIN 5
/* Without members, rarer commits are no sign of a running consumer. */
#define ADVANCING_INTERVAL_MS_MAX (15 * MINUTE_MS)
/* Two pauses between them make a rhythm. */
#define JOB_RUNS 3

ASSERT_TOPIC_PARTITION(struct group_input);

int64_t group_input_moved_ms(const struct group_facts *g, const struct group_input *in)
{
	const struct offset_series *commits = &in->past->commits;

	return commits->count > 0 ? commits->points[commits->count - 1].at_ms : g->timeline.from_ms;
}

/* ---- Commits --------------------------------------------------------------------------------- */

static int newest_first(const void *x, const void *y)
{
	return int64_order(y, x);
}

/* Gives the times at which any of its offsets has moved, newest first. */
static size_t assignee_commit_times(const struct assignee *a, struct arena *arena, int64_t **out)
{
	size_t cap = 1, count = 0, distinct = 0;

	for (size_t i = 0; i < a->input_count; i++)
		cap += a->inputs[i]->past->commits.count;

	int64_t *times = arena_array(arena, cap, sizeof(*times));

	for (size_t i = 0; i < a->input_count; i++) {
		const struct timeline_partition *past = a->inputs[i]->past;

		for (size_t n = past->has_baseline; n < past->commits.count; n++)
			times[count++] = past->commits.points[n].at_ms;
	}
	qsort(times, count, sizeof(*times), newest_first);
	for (size_t i = 0; i < count; i++)
		if (distinct == 0 || times[distinct - 1] - times[i] >= COMMIT_RESOLUTION_MS)
			times[distinct++] = times[i];
	*out = times;
	return distinct;
}

static int64_t assignee_committed_count(const struct assignee *a)
{
	int64_t count = 0;

	for (size_t i = 0; i < a->input_count; i++) {
		const struct offset_series *commits = &a->inputs[i]->past->commits;

		if (commits->count > 0)
			count += commits->points[commits->count - 1].offset -
				 commits->points[0].offset;
	}
	return count;
}

/* One long interval among many is a night without records, or an earlier stall. */
static int64_t rhythm_of(const int64_t *times, size_t count)
{
	int64_t longest_ms = 0, second_ms = 0;
	size_t i;

	/* A single interval may end in the extra commit of a rebalance. */
	if (count <= 2)
		return 0;
	for (i = 0; i + 1 < count && times[0] - times[i] < RHYTHM_WINDOW_MS; i++) {
		int64_t interval_ms = times[i] - times[i + 1];
		int64_t shorter_ms = MIN(longest_ms, interval_ms);

		second_ms = MAX(second_ms, shorter_ms);
		longest_ms = MAX(longest_ms, interval_ms);
	}
	return i >= RHYTHM_OUTLIER_INTERVALS_MIN ? second_ms : longest_ms;
}

static void assignee_time_commits(struct assignee *a, const struct timeline *t, struct arena *arena)
{
	int64_t *times, next_ms = INT64_MAX;
	size_t count = assignee_commit_times(a, arena, &times);

	a->rhythm_ms = rhythm_of(times, count);
	if (a->rhythm_ms > 0)
		a->commit_size = assignee_committed_count(a) / (int64_t)(count - 1);
	for (size_t i = 0; i < count && times[i] > t->rebalanced_ms; i++) {
		if (times[i] > next_ms || a->checkpoint_count == TREND_COMMITS_MAX)
			continue;
		a->checkpoints_ms[a->checkpoint_count++] = times[i];
		next_ms = times[i] - MAX(times[0] - times[i], (int64_t)TREND_STEP_MS_MIN);
	}
}

static int64_t assignee_silence_ms(const struct assignee *a, const struct group_facts *g)
{
	int64_t since_ms = timeline_stable_since_ms(&g->timeline);

	if (!a->oldest || a->oldest->age_ms < GROUP_PATIENCE_MS)
		return 0;
	for (size_t i = 0; i < a->input_count; i++) {
		const struct group_input *in = a->inputs[i];
		bool is_age_unknown =
			in->unread && age_of_peek(in->unread, g->timeline.to_ms).has_unknown;

		if (in->age_ms >= GROUP_PATIENCE_MS || is_age_unknown)
			since_ms = MAX(since_ms, group_input_moved_ms(g, in));
	}
	return MIN(g->timeline.to_ms - since_ms, a->oldest->age_ms);
}

/* ---- Assignees ------------------------------------------------------------------------------- */

static void assignee_add(struct assignee *a, struct group_input *in)
{
	if (in->assignee || in->lag.has_unknown)
		return;
	in->assignee = a;
	a->inputs[a->input_count++] = in;
	a->lag += in->lag.known;
	if (!a->oldest || in->age_ms > a->oldest->age_ms)
		a->oldest = in;
	if (!a->largest || lag_sum_minimum(in->lag) > lag_sum_minimum(a->largest->lag))
		a->largest = in;
}

static void assignee_add_member(struct assignee *a, struct group_facts *g,
				const struct group_member *m)
{
	for (unsigned i = 0; i < m->assignment_count; i++) {
		struct group_input *in = bsearch(&m->assignment[i], g->inputs, g->input_count,
						 sizeof(*g->inputs), topic_partition_order);

		if (!in)
			continue;
		in->is_assigned = true;
		assignee_add(a, in);
	}
}

/* The members of a group normally run the same program. */
static void assignees_share_rhythm(struct group_facts *g)
{
	struct assignee *end = g->assignees + g->assignee_count;
	int64_t rhythm_ms = 0, commit_size = 0;

	for (const struct assignee *a = g->assignees; a < end; a++) {
		rhythm_ms = MAX(rhythm_ms, a->rhythm_ms);
		commit_size = MAX(commit_size, a->commit_size);
	}
	for (struct assignee *a = g->assignees; a < end; a++) {
		if (a->rhythm_ms == 0) {
			a->rhythm_ms = rhythm_ms;
			a->commit_size = commit_size;
		}
	}
}

static void topics_compare(struct group_facts *g)
{
	const struct group_view *view = &g->view;
	const struct group_input *in = g->inputs;

	for (struct group_topic *t = g->topics; t < g->topics + g->topic_count; t++) {
		t->inputs = in;
		t->assigned_count = 0;
		for (; in < g->inputs + g->input_count && str_eq(in->topic, t->name); in++)
			t->assigned_count += in->is_assigned;
		t->input_count = (size_t)(in - t->inputs);
		t->is_read = t->assigned_count > 0 || topic_subscribers(view, t->name).with;
		for (unsigned i = 0; i < view->source_topic_count; i++)
			t->is_read |= str_eq(view->source_topics[i], t->name);
	}
}

void group_progress_assign(struct group_facts *g, struct arena *arena)
{
	const struct group_view *view = &g->view;
	bool is_collective = view->member_count == 0 || view->type == GROUP_SHARE;
	struct group_input **slots =
		arena_array(arena, g->input_count + 1, sizeof(struct group_input *));

	for (struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++)
		if (in->unread && (in->at.committed >= 0 || in->is_blocked))
			in->age_ms = age_of_peek(in->unread, g->timeline.to_ms).known_ms;
	g->assignee_count = is_collective ? 1 : view->member_count;
	g->assignees = arena_array(arena, g->assignee_count, sizeof(*g->assignees));
	for (size_t i = 0; i < g->assignee_count; i++) {
		struct assignee *a = &g->assignees[i];

		a->inputs = slots;
		if (view->member_count == 0) {
			for (size_t n = 0; n < g->input_count; n++)
				assignee_add(a, &g->inputs[n]);
		} else if (is_collective) {
			for (unsigned n = 0; n < view->member_count; n++)
				assignee_add_member(a, g, &view->members[n]);
		} else {
			a->member = &view->members[i];
			assignee_add_member(a, g, a->member);
		}
		slots += a->input_count;
		assignee_time_commits(a, &g->timeline, arena);
		a->silent_ms = assignee_silence_ms(a, g);
	}
	assignees_share_rhythm(g);
	topics_compare(g);
}

bool assignee_is_overdue(const struct assignee *a)
{
	return a->silent_ms >= MAX(OVERDUE_FACTOR * a->rhythm_ms, (int64_t)GROUP_PATIENCE_MS);
}

bool assignee_is_behind(const struct assignee *a)
{
	return a->trend.is_growing ||
	       (a->oldest && a->oldest->age_ms >= GROUP_PATIENCE_MS + a->rhythm_ms);
}

/* ---- Trends ---------------------------------------------------------------------------------- */

static int64_t assignee_largest_step(const struct assignee *a)
{
	int64_t step = 0;

	for (size_t i = 0; i < a->input_count; i++) {
		const struct offset_series *commits = &a->inputs[i]->past->commits;

		for (size_t n = 1; n < commits->count; n++)
			step = MAX(step, commits->points[n].offset - commits->points[n - 1].offset);
	}
	return step;
}

/* Before a partition's first known commit, the consumer is credited with a whole `step`. */
static int64_t input_commit_at(const struct group_input *in, int64_t at_ms, int64_t step)
{
	const struct offset_series *commits = &in->past->commits;

	if (commits->count == 0)
		return in->at.start;
	if (at_ms < commits->points[0].at_ms)
		return MAX(commits->points[0].offset - step, (int64_t)0);
	return offset_series_at(commits, at_ms);
}

static struct trend trend_between(const struct assignee *a, size_t older, size_t newer)
{
	int64_t from_ms = a->checkpoints_ms[older], to_ms = a->checkpoints_ms[newer];
	int64_t step = assignee_largest_step(a);
	struct trend t = {.span_ms = to_ms - from_ms, .is_growing = true};

	for (size_t i = 0; i < a->input_count; i++) {
		const struct group_input *in = a->inputs[i];
		int64_t commit = input_commit_at(in, to_ms, step);
		int64_t read_count = commit - input_commit_at(in, from_ms, step);
		int64_t old_end = offset_series_at(&in->past->ends, from_ms);
		int64_t end = offset_series_at(&in->past->ends, to_ms);

		/* The consumer has rewound. */
		if (read_count < 0)
			return (struct trend){0};
		t.is_growing &= old_end >= 0;
		t.read_count += read_count;
		t.arrived_count += end - old_end;
		t.lag += end - commit;
	}
	t.is_growing &= (double)t.read_count < TREND_READ_SHARE_MAX * (double)t.arrived_count;
	return t;
}

/* A lag is growing if it did so in each of the last two intervals. */
void assignee_measure(struct assignee *a)
{
	size_t count = 0;

	if (a->checkpoint_count < 2 || assignee_is_overdue(a))
		return;
	while (count + 1 < a->checkpoint_count && trend_between(a, count + 1, count).is_growing)
		count++;
	a->trend = trend_between(a, count >= 2 ? count : a->checkpoint_count - 1, 0);

	int64_t growth = a->trend.arrived_count - a->trend.read_count;

	a->trend.is_growing &= count >= 2 && growth >= TREND_GROWTH_MIN &&
			       (double)growth >= TREND_LAG_SECONDS_MIN * assignee_read_rate(a);
}

double assignee_read_rate(const struct assignee *a)
{
	if (a->trend.span_ms == 0)
		return 0;
	return 1000 * (double)a->trend.read_count / (double)a->trend.span_ms;
}

/* ---- The whole group ------------------------------------------------------------------------- */

const struct assignee *group_worst_assignee(const struct group_facts *g)
{
	const struct assignee *worst = NULL;

	for (size_t i = 0; i < g->assignee_count; i++) {
		const struct assignee *a = &g->assignees[i];

		if (!assignee_is_behind(a))
			continue;
		if (!worst || a->trend.is_growing > worst->trend.is_growing ||
		    (a->trend.is_growing == worst->trend.is_growing && a->lag > worst->lag))
			worst = a;
	}
	return worst;
}

static bool input_is_advancing(const struct group_input *in, const struct timeline *t)
{
	const struct offset_series *commits = &in->past->commits;

	/* A single move may be a reset, or the last commit of a member that has left. */
	if (commits->count < 3 || !in->assignee)
		return false;

	const struct offset_point *p = &commits->points[commits->count - 3];
	int64_t interval_ms = MAX(p[2].at_ms - p[1].at_ms, in->assignee->rhythm_ms);

	return p[0].offset < p[1].offset && p[1].offset < p[2].offset &&
	       p[1].at_ms > t->rebalanced_ms &&
	       t->to_ms - p[2].at_ms <
		       MIN(interval_ms + GROUP_PATIENCE_MS, ADVANCING_INTERVAL_MS_MAX);
}

/* A time in which the group had members without interruption. */
struct job_run {
	int64_t start_ms, end_ms;
};

/* The last JOB_RUNS runs, newest first; false if they are not known. */
static bool job_runs(const struct timeline *t, struct job_run *runs)
{
	size_t count = 0;

	for (const struct membership *m = t->memberships; m; m = m->older) {
		int64_t left_ms = m->left_ms > 0 ? m->left_ms : t->to_ms;

		/* An older member may have outlasted several later ones. */
		for (; count > 0 && left_ms >= runs[count - 1].start_ms; count--)
			left_ms = MAX(left_ms, runs[count - 1].end_ms);
		if (count < JOB_RUNS)
			runs[count++] = (struct job_run){m->joined_ms, left_ms};
	}
	return count == JOB_RUNS;
}

int64_t group_job_period_ms(const struct group_facts *g)
{
	struct job_run runs[JOB_RUNS];
	bool has_committed = false;

	if (!job_runs(&g->timeline, runs))
		return 0;

	int64_t newer_ms = runs[0].start_ms - runs[1].end_ms;
	int64_t older_ms = runs[1].start_ms - runs[2].end_ms;
	int64_t pause_ms = MAX(newer_ms, older_ms);

	if (pause_ms > 2 * MIN(newer_ms, older_ms) + GROUP_PATIENCE_MS ||
	    g->timeline.to_ms - runs[0].end_ms > pause_ms + MAX(pause_ms / 2, GROUP_PATIENCE_MS))
		return 0;
	/* The last run may be under way, so the one before it sets the standard. */
	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		if (in->age_ms > g->timeline.to_ms - runs[1].start_ms)
			return 0;
		has_committed |= group_input_moved_ms(g, in) >= runs[1].start_ms;
	}
	return has_committed ? runs[0].start_ms - runs[1].start_ms : 0;
}

bool group_is_advancing(const struct group_facts *g)
{
	for (size_t i = 0; i < g->input_count; i++)
		if (input_is_advancing(&g->inputs[i], &g->timeline))
			return true;
	return group_job_period_ms(g) > 0;
}

bool group_has_unread(const struct group_facts *g)
{
	for (size_t i = 0; i < g->input_count; i++) {
		const struct group_input *in = &g->inputs[i];
		bool is_at_end = in->unread && in->unread->state == PEEK_AT_END;

		if (in->lag.has_unknown || in->lag.removed > 1 ||
		    (in->lag.known > in->lag.removed && !is_at_end))
			return true;
	}
	/* Without inputs, the offsets are hidden, have expired or could not be read. */
	return g->input_count == 0;
}

bool group_is_stalled(const struct group_facts *g)
{
	bool has_waiting = false;

	/* A streams group whose topics are missing or invalid gets no assignment. */
	if (str_is(g->view.state, "NotReady"))
		return true;
	for (size_t i = 0; i < g->input_count; i++) {
		if (g->timeline.to_ms - group_input_moved_ms(g, &g->inputs[i]) < GROUP_STALL_MS)
			return false;
		has_waiting |= g->inputs[i].age_ms >= GROUP_STALL_MS;
	}
	return has_waiting;
}
