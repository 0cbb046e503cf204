/* Compares what a group subscribes to, what is assigned, what has commits and what exists. Each
 * rule explains one kind of difference. */
#include "diagnosis/group_rules.h"
#include "diagnosis/review_rules.h"

#include "cluster/tally.h"
#include "diagnosis/broker_rules.h"
#include "monitor/age.h"
#include "wire/acl.h"
#include "wire/history.h"

#include <inttypes.h>
#include <stdlib.h>

/* Fewer records before a first commit, or a longer time, are explained by reading them. */
#define SKIPPED_RECORDS_MIN 100
#define FIRST_COMMIT_MS_MAX (5 * MINUTE_MS)
#define REWINDS_HARMFUL_MIN 3

/* Only then does the view have all subscriptions and assignments. */
static bool group_is_comparable(const struct group_facts *g)
{
	return g->view.member_count > 0 && str_is(g->view.state, "Stable") &&
	       !g->view.has_malformed_assignment;
}

/* Whether the assignment is older than the steps of a deployment. */
static bool group_has_settled(const struct group_facts *g)
{
	return g->timeline.to_ms - timeline_stable_since_ms(&g->timeline) >= GROUP_PATIENCE_MS;
}

const char *group_topics_text(const struct group_facts *g, struct arena *arena)
{
	bool is_exact = group_is_comparable(g);
	struct tally names = {0};

	for (const struct group_topic *t = g->topics; t < g->topics + g->topic_count; t++) {
		if (t->is_missing || (is_exact && !t->is_read))
			continue;
		if (is_exact && t->assigned_count < t->input_count)
			tally_add(&names, arena, "%.*s (%zu of %zu partitions)", STR(t->name),
				  t->assigned_count, t->input_count);
		else
			tally_add(&names, arena, "%.*s", STR(t->name));
	}
	if (names.count == 0 || g->view.member_count == 0)
		return NULL;
	return arena_printf(arena, "%s %s",
			    is_exact ? "it reads" : "its topics:", tally_text(&names, arena));
}

/* ---- Subscriptions --------------------------------------------------------------------------- */

static bool member_subscribes(const struct group_member *m, struct str topic)
{
	for (unsigned i = 0; i < m->topic_count; i++)
		if (str_eq(m->topics[i], topic))
			return true;
	return false;
}

struct subscribers topic_subscribers(const struct group_view *view, struct str topic)
{
	struct subscribers s = {0};

	for (unsigned i = 0; i < view->member_count; i++) {
		if (member_subscribes(&view->members[i], topic)) {
			s.with = &view->members[i];
			s.count++;
		} else if (view->members[i].topic_count > 0) {
			s.without = &view->members[i];
		}
	}
	return s;
}

/* They differ during a deployment, and in applications with a listener for each topic. That does
 * harm if the subscribers cannot keep up, or the assignor leaves partitions out, as KafkaJS's. */
static bool input_is_underserved(const struct group_facts *g, const struct group_input *in)
{
	if (in->assignee && in->assignee->member &&
	    !member_subscribes(in->assignee->member, in->topic))
		return in->age_ms >= GROUP_STALL_MS;
	if (in->assignee)
		return in->assignee->trend.is_growing;
	return in->age_ms >= GROUP_STALL_MS && group_is_comparable(g) && group_has_settled(g);
}

void rule_mixed_subscriptions(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *worst = NULL;
	struct subscribers s = {0}, found = {0};

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		if (in == g->inputs || !str_eq(in->topic, in[-1].topic))
			s = topic_subscribers(&g->view, in->topic);
		if (s.with && s.without && (!worst || input_is_underserved(g, in))) {
			worst = in;
			found = s;
		}
	}
	if (!worst)
		return;

	bool is_harmful = input_is_underserved(g, worst);
	const char *partition = cite_input(f, worst), *harm = "";

	if (is_harmful)
		harm = arena_printf(f->arena, "; %s is %s records behind", partition,
				    quote_count(f, worst->lag.known));
	finding_state(f, warn_if(is_harmful), CAUSE_PROVEN, group_subject(f, g),
		      "the members have different subscriptions: %s%s subscribes to %s, but %s "
		      "does not%s",
		      quote_name(f, found.with->client_id), quote_more(f, found.count, "member"),
		      quote_name(f, worst->topic), cite_member(f, found.without), harm);
	evidence_int(f, "subscribers", found.count);
	finding_advise(f,
		       "unless a deployment is under way, give each application its own group.id");
}

void rule_missing_topic(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_topic *missing = NULL;
	size_t count = 0, assigned_count = 0;

	for (const struct group_topic *t = g->topics; t < g->topics + g->topic_count; t++) {
		assigned_count += t->assigned_count;
		if (t->is_read && t->is_missing && count++ == 0)
			missing = t;
	}
	if (!missing)
		return;
	/* Beside other topics, it may be one for retries that is created on demand. */
	finding_state(f, warn_if(assigned_count == 0 && group_has_settled(g)), CAUSE_PROVEN,
		      group_subject(f, g), "it subscribes to %s%s, which does not exist",
		      quote_name(f, missing->name), quote_more(f, count, "topic"));
	evidence_text(f, "topic", missing->name);
	finding_advise(f, "correct the name in the application, or create the topic");
}

/* ---- Assignments ----------------------------------------------------------------------------- */

void rule_unowned_partitions(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *worst = NULL;
	size_t count = 0;

	for (const struct group_topic *t = g->topics; t < g->topics + g->topic_count; t++) {
		/* Mixed subscriptions have the better remedy. */
		if (!t->is_read || topic_subscribers(&g->view, t->name).without)
			continue;
		for (const struct group_input *in = t->inputs; in < t->inputs + t->input_count;
		     in++) {
			count += !in->is_assigned;
			if (!in->is_assigned && (!worst || in->lag.known > worst->lag.known))
				worst = in;
		}
	}
	if (!worst || !group_is_comparable(g))
		return;

	bool has_waited = worst->unread &&
			  age_of_peek(worst->unread, g->timeline.to_ms).known_ms >= GROUP_STALL_MS;

	finding_state(f, warn_if(has_waited && group_has_settled(g)), CAUSE_PROVEN,
		      group_subject(f, g),
		      "no member owns %s%s, although the group reads that topic: it has at least "
		      "%s unread records",
		      cite_input(f, worst), quote_more(f, count, "partition"),
		      quote_count(f, worst->lag.known));
	evidence_int(f, "unownedPartitions", (int64_t)count);
	finding_advise(f, "added partitions are assigned at the members' next metadata refresh, or "
			  "when one restarts; otherwise check the assignor");
}

/* ---- Commits --------------------------------------------------------------------------------- */

bool group_has_left(const struct group_facts *g, const struct group_topic *t)
{
	return group_is_comparable(g) && !t->is_read && !t->is_missing && t->input_count > 0;
}

void rule_unsubscribed_topic(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_topic *worst = NULL;
	int64_t moved_ms = 0, lag = 0;
	size_t count = 0;

	for (const struct group_topic *t = g->topics; t < g->topics + g->topic_count; t++)
		if (group_has_left(g, t) &&
		    (count++ == 0 || t->arrived_count > worst->arrived_count))
			worst = t;
	if (!worst)
		return;
	for (size_t i = 0; i < worst->input_count; i++) {
		moved_ms = MAX(moved_ms, group_input_moved_ms(g, &worst->inputs[i]));
		lag += worst->inputs[i].lag.known;
	}
	/* A member may commit partitions that it reads with another consumer. */
	finding_state(
		f,
		warn_if(worst->arrived_count > 0 && group_has_settled(g) &&
			moved_ms <= timeline_stable_since_ms(&g->timeline)),
		CAUSE_PROVEN, group_subject(f, g),
		"it has commits in %s%s, but no member subscribes to it: %s records are unread%s",
		quote_name(f, worst->name), quote_more(f, count, "topic"), quote_count(f, lag),
		worst->arrived_count > 0 ? ", and it was written recently" : "");
	evidence_text(f, "topic", worst->name);
	evidence_int(f, "lag", lag);
	finding_advise(f,
		       "check the application's topics; if it has moved on, remove those commits "
		       "with groups delete-offsets");
}

/* A marker is no record, and one that arrived after the commit is simply the next to be read. */
static bool input_is_one_short(const struct facts *facts, const struct group_input *in)
{
	const struct group_facts *g = facts->group;
	int64_t moved_ms = group_input_moved_ms(g, in);

	return in->lag.known == 1 && in->age_ms > 0 && !in->is_blocked &&
	       in->unread->timestamp <= moved_ms &&
	       (facts->review ||
		g->timeline.to_ms - moved_ms >= GROUP_PATIENCE_MS + in->assignee->rhythm_ms);
}

void rule_commit_off_by_one(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *example = NULL;

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		if ((!in->assignee && !facts->review) || in->at.committed <= 0)
			continue;
		/* A running group may be busy with its other partitions. */
		if (!input_is_one_short(facts, in)) {
			if (in->lag.known == 0 || facts->review)
				return;
		} else if (f->weight++ == 0) {
			example = in;
		}
	}
	if (!example || g->view.type == GROUP_SHARE)
		return;

	/* A member may instead be stuck at that record, or a test of resuming may have left it. */
	bool is_pattern = f->weight >= (facts->review ? 3 : 2);

	finding_state(f, warn_if(is_pattern), CAUSE_LIKELY, group_subject(f, g),
		      "%s %s the last offset instead of the next: the lag stays at one record, "
		      "which a restart repeats, in %s%s",
		      facts->review ? review_cite_member(facts, f)
				    : cite_assignee(f, example->assignee),
		      is_pattern ? "commits" : "may commit", cite_input(f, example),
		      quote_more(f, (size_t)f->weight, "partition"));
	finding_advise(
		f, "commit the offset plus 1%s",
		review_member_spelling(facts, f, ": new OffsetAndMetadata(record.offset() + 1)",
				       ", or pass the message itself to the commit call", ""));
}

static bool group_had_member_at(const struct group_facts *g, int64_t at_ms)
{
	for (const struct membership *m = g->timeline.memberships; m; m = m->older)
		if (m->joined_ms <= at_ms && (m->left_ms == 0 || at_ms <= m->left_ms))
			return true;
	return false;
}

void rule_commits_rewound(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *worst = NULL;
	const struct offset_point *last = NULL;
	int64_t worst_count = 0;

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		const struct offset_series *commits = &in->past->commits;
		int64_t count = 0;

		for (size_t i = 1; i < commits->count; i++) {
			const struct offset_point *p = &commits->points[i];

			if (p->offset >= p[-1].offset || g->timeline.to_ms - p->at_ms > HOUR_MS ||
			    ++count <= worst_count)
				continue;
			worst = in;
			worst_count = count;
			last = p;
		}
	}
	if (!worst)
		return;

	/* An administrator can reset only a group without members. */
	bool is_by_members =
		facts->review ? group_had_member_at(g, last->at_ms)
			      : g->view.member_count > 0 && last->at_ms > g->timeline.rebalanced_ms;
	bool is_harmful = worst_count >= REWINDS_HARMFUL_MIN && is_by_members;

	if (facts->review && !is_harmful)
		return;
	finding_state(f, warn_if(is_harmful), CAUSE_PROVEN, group_subject(f, g),
		      "the commit of %s went back %s time%s, last from offset %" PRId64
		      " to %" PRId64 ", %s ago",
		      cite_input(f, worst), quote_count(f, worst_count),
		      worst_count == 1 ? "" : "s", last[-1].offset, last->offset,
		      quote_duration(f, g->timeline.to_ms - last->at_ms));
	evidence_int(f, "rewinds", worst_count);

	const struct node_activity_event *reset =
		change_of(facts, ACTION_RESET_OFFSETS, ACL_GROUP, g->view.id);
	const struct node_activity_event *deletion =
		change_of(facts, ACTION_DELETE_TOPIC, ACL_TOPIC, worst->topic);

	if (reset && !is_by_members && reset->age_ms <= HOUR_MS)
		finding_advise(f, "%s reset the group's offsets %s ago",
			       cite_sender(f, &reset->sender), quote_duration(f, reset->age_ms));
	else if (deletion && !is_harmful && deletion->age_ms <= HOUR_MS)
		finding_advise(f, "the topic was deleted %s ago, and its offsets began again at 0",
			       quote_duration(f, deletion->age_ms));
	else
		finding_advise(f, "unless it was reset on purpose, look for a seek, or commits out "
				  "of order");
}

/* ---- The start ------------------------------------------------------------------------------- */

/* Whether the connection began to read while its client was one of the group's first members.
 * One that finds nothing to read may leave within a millisecond, so the doubt counts for it. */
static bool position_is_of_start(const struct facts *facts, const struct node_activity_position *p,
				 const struct membership *first)
{
	const struct group_facts *g = facts->group;
	int64_t shift_ms = g->clock_skew_ms - p->first_age_ms;
	int64_t earliest_ms = facts->broker->asked_ms + shift_ms - CLOCK_SLACK_MS;
	int64_t latest_ms = facts->broker->read_ms + shift_ms + CLOCK_SLACK_MS;

	if (earliest_ms - first->joined_ms > FIRST_COMMIT_MS_MAX ||
	    (first->left_ms > 0 && earliest_ms > first->left_ms))
		return false;
	for (const struct membership *m = g->timeline.memberships; m; m = m->older)
		if (sender_is(&p->sender, m->client_id, m->host) && m->joined_ms <= latest_ms)
			return true;
	return false;
}

/* The records that the connection passed over. -1: the partition is not the group's, or the group
 * had a commit in it. Without commits and members, a group no longer shows its topics. */
static int64_t position_skipped(const struct facts *facts, const struct node_activity_position *p,
				const struct membership *first)
{
	const struct group_facts *g = facts->group;
	const struct group_input *in = NULL;
	int64_t start = -1;

	if (g->input_count > 0) {
		in = bsearch(p, g->inputs, g->input_count, sizeof(*in), topic_partition_order);
	} else if (facts->review) {
		const struct cluster_topic *t = cluster_state_topic(facts->review->state, p->topic);
		const struct cluster_partition *at =
			t ? cluster_topic_partition(t, p->partition) : NULL;

		start = at ? at->start_offset : -1;
	}
	if (in && !in->past->has_baseline && !in->past->was_deleted &&
	    offset_series_at(&in->past->commits, first->joined_ms) < 0)
		start = in->at.start;
	if (start < 0)
		return -1;
	return p->began_at_end ? MAX(p->first_offset - start, (int64_t)0) : 0;
}

/* In each partition, the connection that skipped least counts. -1: no first fetch is known. */
static int64_t group_skipped(const struct facts *facts, const struct membership *first)
{
	int64_t sum = -1, least = -1;

	for (int32_t i = 0; facts->broker && i < facts->broker->activity.positions_count; i++) {
		const struct node_activity *a = &facts->broker->activity;
		const struct node_activity_position *p = &a->positions[i];
		int64_t count = position_is_of_start(facts, p, first)
					? position_skipped(facts, p, first)
					: -1;

		if (count >= 0 && (least < 0 || count < least))
			least = count;
		if (least >= 0 &&
		    (i + 1 == a->positions_count || topic_partition_order(p, p + 1) != 0)) {
			sum = MAX(sum, (int64_t)0) + least;
			least = -1;
		}
	}
	return sum;
}

/* Only INFO: it may be intended, and commits alone do not tell skipping from fast reading. */
void rule_started_at_end(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct membership *first = g->timeline.memberships;
	int64_t count = 0, delay_ms = 0;
	double arrived_count = 0; /* before the first commits, at the rate since then */

	while (first && first->older)
		first = first->older;
	if (!first || first->joined_ms == 0 || g->history != HISTORY_WHOLE)
		return;

	int64_t skipped = group_skipped(facts, first);

	if (skipped >= (facts->review ? 1 : SKIPPED_RECORDS_MIN)) {
		finding_state(f, SEVERITY_INFO, g->input_count > 0 ? CAUSE_PROVEN : CAUSE_LIKELY,
			      group_subject(f, g),
			      "it began at the end of the log, and skipped %s earlier record%s",
			      quote_count(f, skipped), skipped == 1 ? "" : "s");
		evidence_int(f, "records", skipped);
		finding_advise(f,
			       "if it needs them, set auto.offset.reset=earliest for a new group");
	}
	/* A test reads its records within moments. */
	if (skipped >= 0 || facts->review)
		return;
	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		const struct offset_point *p = in->past->commits.points;

		if (in->past->commits.count == 0 || in->at.start < 0 || in->past->has_baseline)
			continue;
		if (p->at_ms < first->joined_ms || in->past->was_deleted)
			return;
		/* If records from before the join are unread, it has not started at the end. */
		if (p->at_ms - first->joined_ms > FIRST_COMMIT_MS_MAX ||
		    in->age_ms > g->timeline.to_ms - first->joined_ms)
			continue;
		count += MAX(p->offset - in->at.start, (int64_t)0);
		delay_ms = MAX(delay_ms, p->at_ms - first->joined_ms);
		arrived_count += (double)(in->at.end - p->offset) *
				 (double)(p->at_ms - first->joined_ms) /
				 (double)MAX(g->timeline.to_ms - p->at_ms, (int64_t)1000);
	}
	if ((double)count - arrived_count < SKIPPED_RECORDS_MIN)
		return;
	finding_state(f, SEVERITY_INFO, CAUSE_LIKELY, group_subject(f, g),
		      "it either read or skipped %s records in the %s from its first join to its "
		      "first commits",
		      quote_count(f, count), quote_duration(f, delay_ms + 999));
	evidence_int(f, "records", count);
	finding_advise(f, "if they are missing, it started at the end: see auto.offset.reset");
}
