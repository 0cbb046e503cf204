/* Without --group: the causes in the groups that lag. With --topic, only in those whose commits lie
 * outside of its records. */
#include "cmd/doctor/doctor_int.h"

#include "base/clock.h"
#include "client/metadata_reuse.h"
#include "diagnosis/broker_facts.h"
#include "diagnosis/group_facts.h"

#include <stdlib.h>
#include <string.h>

/* Each takes about ten round trips, and a share of INQUIRY_FETCH_BYTES. */
#define GROUPS_EXAMINED_MAX 5

struct lagging_group {
	const struct group_view *view;
	int64_t lag;
	bool is_out_of_range; /* a commit of it */
};

static bool view_is_beyond_end(const struct cluster_state *s, const struct group_view *view)
{
	for (size_t i = 0; i < view->offset_count; i++) {
		const struct position *commit = &view->offsets[i];
		const struct cluster_topic *t = cluster_state_topic(s, commit->topic);
		const struct cluster_partition *p =
			t ? cluster_topic_partition(t, commit->partition) : NULL;

		if (p && p->end_offset >= 0 && commit->offset > p->end_offset)
			return true;
	}
	return false;
}

static int lagging_order(const void *a, const void *b)
{
	const struct lagging_group *x = a, *y = b;
	int order = (y->view->member_count > 0) - (x->view->member_count > 0);

	if (order == 0)
		order = y->is_out_of_range - x->is_out_of_range;
	return order ? order : (y->lag > x->lag) - (y->lag < x->lag);
}

/* Those with members first, then those out of range, then by lag. Sets `*is_whole` unless some
 * groups stayed unread. */
static size_t lagging_list(struct doctor *d, struct lagging_group **out, bool *is_whole)
{
	struct arena *a = &d->run->arena;
	const struct str topic = str_of(d->args->topic);
	const struct metadata_index all = metadata_index_of(a, d->metadata);
	struct cluster_state s = cluster_state_of(
		a, d->args->topic ? metadata_index_select(&all, &topic, 1) : d->metadata);
	struct timed_reader reader;
	size_t count = 0;

	timed_reader_init(&reader, d->client, 0);
	timed_reader_read(&reader, &s, STATE_GROUPS | STATE_MEMBERS, 50);
	if (s.group_count > 0)
		timed_reader_read(&reader, &s, STATE_OFFSETS, 100);
	*is_whole = !reader.is_cut_short;
	timed_reader_first_fetches(&reader, s.groups, s.group_count, a);
	timed_reader_fini(&reader);
	*out = arena_array(a, s.group_count + 1, sizeof(**out));
	for (const struct group_view *view = s.groups; view < s.groups + s.group_count; view++) {
		const struct lag_sum lag = timed_reader_lag(&s, view, topic);
		const bool is_out_of_range = lag.removed > 1 || view_is_beyond_end(&s, view);

		if ((lag.known > 0 && !d->args->topic) || is_out_of_range)
			(*out)[count++] = (struct lagging_group){view, lag.known, is_out_of_range};
	}
	qsort(*out, count, sizeof(**out), lagging_order);
	return count;
}

static void inputs_narrow(struct group_facts *g, const char *topic)
{
	size_t count = 0;

	for (size_t i = 0; i < g->input_count; i++)
		if (str_is(g->inputs[i].topic, topic))
			g->inputs[count++] = g->inputs[i];
	g->input_count = count;
}

static bool finding_is_wanted(const struct doctor *d, const struct finding *f)
{
	const char *cause = f->rule->cause;

	if (d->args->topic && !word_in("records-lost commit-beyond-end", cause, strlen(cause)))
		return false;
	return f->rule->scope == SCOPE_GROUP && f->severity == SEVERITY_WARN;
}

/* Nobody has asked about this group, so it reports only warnings. The causes that concern the
 * group's clients have been reported for the whole cluster. */
static bool lagging_examine(struct doctor *d, struct inquiry *q, const struct group_view *view)
{
	struct broker_facts broker = *d->facts.broker;
	struct group_facts g;
	struct finding *found;
	size_t count = 0;

	broker.group = view->id;
	group_facts_init(&g, view->id, q->arena);
	g.clock_skew_ms = d->clock_skew_ms;
	g.view.type = view->type;
	group_history_read(&g, q);

	bool is_read = group_look(&g, q, q->arena);

	if (is_read && d->args->topic)
		inputs_narrow(&g, d->args->topic);
	if (is_read) {
		group_facts_complete(&g, q);
		count = diagnose(
			&(struct facts){.now_ms = clock_wall_ms(), .group = &g, .broker = &broker},
			q->arena, &found);
	}
	for (size_t i = 0; i < count; i++)
		if (finding_is_wanted(d, &found[i]))
			finding_cause(d, found[i]);
	group_facts_fini(&g);
	return is_read;
}

void doctor_lagging_groups(struct doctor *d)
{
	struct lagging_group *groups;
	struct inquiry q;
	bool is_whole;
	size_t count = lagging_list(d, &groups, &is_whole), examined = 0;
	int64_t until_ms = clock_mono_ms() + d->args->timeout_ms;

	if (count == 0 && (is_whole || d->args->topic))
		return;
	finding_section(d, "groups");
	inquiry_init(&q, d->client, &d->run->arena, d->args->timeout_ms);
	while (examined < MIN(count, (size_t)GROUPS_EXAMINED_MAX) && q.fetch_bytes_left > 0 &&
	       clock_mono_ms() < until_ms && lagging_examine(d, &q, groups[examined].view))
		examined++;
	if (examined < count)
		finding_with(d, SEVERITY_INFO, "groups", "lagging",
			     (struct remedy){"for the next one:",
					     doctor_line(d, "doctor --group %.*s",
							 STR(groups[examined].view->id))},
			     "%zu of %zu groups with a lag were left out", count - examined, count);
	else if (count > 0)
		finding(d, SEVERITY_OK, "groups", "lagging", NULL,
			"examined %zu group%s with a lag", count, count == 1 ? "" : "s");
	if (!is_whole)
		finding(d, SEVERITY_INFO, "groups", "lagging", "name a group with --group",
			"the cluster is too large or too slow to find all groups with a lag");
}
