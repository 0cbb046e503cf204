/* What state a group is in, how far behind it is, and whether its commits lie within the logs. */
#include "diagnosis/group_rules.h"

#include "monitor/age.h"

#include <inttypes.h>

static const char *plural(size_t count)
{
	return count == 1 ? "" : "s";
}

/* ---- The state ------------------------------------------------------------------------------- */

/* A dead service looks like a nightly job, so only advancing commits excuse a lag. */
static enum severity memberless_severity(const struct group_facts *g)
{
	return warn_if(group_has_unread(g) && !group_is_advancing(g));
}

const struct peek_target *group_unknown_age(const struct group_facts *g)
{
	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++)
		if (in->unread && age_of_peek(in->unread, g->timeline.to_ms).has_unknown)
			return in->unread;
	return NULL;
}

static void judge_empty(const struct group_facts *g, struct finding *f)
{
	const int64_t period_ms = group_job_period_ms(g);
	const char *subject = group_subject(f, g);

	if (period_ms > 0) {
		finding_state(f, SEVERITY_INFO, CAUSE_PROVEN, subject,
			      "it runs about every %s, and %s", quote_duration(f, period_ms + 500),
			      g->age_error.code || group_unknown_age(g) ? "commits" : "keeps up");
		return;
	}
	finding_state(f, memberless_severity(g), CAUSE_PROVEN, subject, "it has no members");
	if (group_is_advancing(g))
		finding_advise(
			f, "its commits advance, so its consumers assign partitions themselves");
	else
		finding_advise(f, "start its consumers; if they run, they keep leaving, or use "
				  "another group.id or another cluster");
}

void rule_group_state(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_view *view = &g->view;
	const char *subject = group_subject(f, g), *topics = group_topics_text(g, f->arena);

	if (!view->members || str_is(view->state, "Dead")) {
		finding_state(f, SEVERITY_WARN, CAUSE_PROVEN, subject, "the group does not exist");
		finding_advise(f, "check group.id, and that the subscription matches a topic; "
				  "groups without members lose their offsets after "
				  "offsets.retention.minutes");
	} else if (str_is(view->state, "Empty")) {
		judge_empty(g, f);
	} else if (str_is(view->state, "Stable")) {
		finding_state(f, SEVERITY_OK, CAUSE_PROVEN, subject, "stable, %u member%s",
			      view->member_count, plural(view->member_count));
	} else {
		finding_state(f, warn_if(group_is_stalled(g)), CAUSE_PROVEN, subject,
			      "it is rebalancing (%.*s, %u member%s)", STR(view->state),
			      view->member_count, plural(view->member_count));
		finding_advise(f, "check again: if it persists, members exceed "
				  "max.poll.interval.ms, or keep joining and leaving");
	}
	if (topics)
		finding_state(finding_next(f), SEVERITY_OK, CAUSE_PROVEN, subject, "%s", topics);
}

/* ---- The lag --------------------------------------------------------------------------------- */

static enum severity lag_severity(const struct group_facts *g)
{
	const struct assignee *worst = group_worst_assignee(g);

	if (g->view.member_count == 0)
		return memberless_severity(g);
	if (worst)
		return warn_if(worst->trend.is_growing);
	/* Without an owner or a commit, there is no trend that would show a lag to be harmless. */
	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++)
		if (in->lag.known > 0 && (!in->is_assigned || in->at.committed < 0))
			return SEVERITY_INFO;
	return SEVERITY_OK;
}

static void judge_age(const struct facts *facts, struct finding *f, bool is_lag_partial)
{
	const struct group_facts *g = facts->group;
	const struct peek_target *oldest = NULL;
	struct age max = {.has_unknown = is_lag_partial};

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		const struct peek_target *t = in->unread;

		if (!t)
			continue;

		const struct age age = age_of_peek(t, facts->now_ms);

		if (!age.has_unknown && t->found_count > 0 &&
		    (!oldest || t->timestamp < oldest->timestamp))
			oldest = t;
		age_add(&max, age);
	}
	if (oldest)
		finding_state(
			f, SEVERITY_INFO, CAUSE_PROVEN, group_subject(f, g),
			"its oldest unread record is %s%s old: offset %" PRId64 " of %.*s-%d%s%s",
			max.has_unknown ? "at least " : "", quote_duration(f, max.known_ms),
			oldest->first_offset, STR(oldest->topic), oldest->partition,
			oldest->is_blocked ? ", at or behind an open transaction" : "",
			g->view.type == GROUP_SHARE ? ", but it may have been acknowledged" : "");
	else if (!group_unknown_age(g))
		finding_state(
			f, SEVERITY_INFO, CAUSE_PROVEN, group_subject(f, g),
			"the lag consists of transaction markers, and aborted or removed records");
}

/* ", most of it in orders-0, including 5 removed from the log" */
static const char *quote_lag_parts(struct finding *f, struct lag_sum sum,
				   const struct group_input *largest)
{
	const char *text = "";

	if (largest)
		text = arena_printf(f->arena, ", %s in %.*s-%d",
				    largest->lag.known > sum.known / 2 ? "most of it"
								       : "the largest part",
				    STR(largest->topic), largest->partition);
	if (sum.removed > 0)
		text = arena_printf(f->arena, "%s, including %" PRId64 " removed from the log",
				    text, sum.removed);
	if (sum.uncommitted > 0)
		text = arena_printf(f->arena,
				    "%s, including %" PRId64 " in partitions without a commit",
				    text, sum.uncommitted);
	return text;
}

void rule_group_lag(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *largest = NULL;
	const char *subject = group_subject(f, g);
	size_t one_short = 0, counted = 0;
	struct lag_sum sum = {0};

	if (g->view.error)
		return;
	if (g->view.offset_count == 0)
		finding_state(f, SEVERITY_INFO, CAUSE_PROVEN, subject,
			      "it has no %scommitted offsets", facts->scope);
	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		lag_sum_add(&sum, in->lag);
		counted += !in->lag.has_unknown && (in->at.committed >= 0 || in->lag.known > 0);
		one_short += in->lag.removed == 1;
		if (in->lag.known > (largest ? largest->lag.known : 0))
			largest = in;
	}
	if (one_short) {
		f = finding_next(f);
		finding_state(f, SEVERITY_INFO, CAUSE_PROVEN, subject,
			      "%zu committed offset%s one below the log start offset", one_short,
			      one_short == 1 ? " is" : "s are");
		finding_advise(f, "these consumers fall back to auto.offset.reset; if the topic is "
				  "written in transactions, that offset was a marker, and "
				  "otherwise an unread record");
	}
	if (counted == 0 || (sum.has_unknown && sum.known == 0))
		return;
	f = finding_next(f);
	finding_state(f, sum.known > 0 ? lag_severity(g) : SEVERITY_OK, CAUSE_PROVEN, subject,
		      "%s%" PRId64 " records behind in %zu %spartition%s%s",
		      sum.has_unknown ? "at least " : "", sum.known, counted, facts->scope,
		      plural(counted), quote_lag_parts(f, sum, largest));
	if (sum.known > 0 && !g->age_error.code)
		judge_age(facts, finding_next(f), sum.has_unknown);
}

/* ---- Commits out of range -------------------------------------------------------------------- */

/* A single removed offset may be the marker of the last transaction. */
void rule_records_lost(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *worst = NULL;
	size_t count = 0;

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		if (in->lag.removed <= 1)
			continue;
		count++;
		f->weight += in->lag.removed;
		if (!worst || in->lag.removed > worst->lag.removed)
			worst = in;
	}
	if (!worst)
		return;
	/* A member may have read beyond its commit. */
	finding_state(f, SEVERITY_WARN, g->view.member_count > 0 ? CAUSE_LIKELY : CAUSE_PROVEN,
		      group_subject(f, g),
		      "records were deleted before it read them: the commit of %s%s is out of "
		      "range, %s below the log start offset",
		      cite_input(f, worst), quote_more(f, count, "partition"),
		      quote_count(f, worst->lag.removed));
	evidence_int(f, "removedRecords", f->weight);
	finding_advise(f, "it falls back to auto.offset.reset; keep its consumers running, or "
			  "raise the topic's retention; if it is no longer used, delete the group");
}

void rule_commit_beyond_end(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *first = NULL;

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++)
		if (in->at.end >= 0 && in->at.committed > in->at.end && f->weight++ == 0)
			first = in;
	if (!first)
		return;
	finding_state(f, SEVERITY_WARN, CAUSE_PROVEN, group_subject(f, g),
		      "the commit of %s%s is out of range: it is at offset %" PRId64
		      ", but the log ends at %" PRId64,
		      cite_input(f, first), quote_more(f, (size_t)f->weight, "partition"),
		      first->at.committed, first->at.end);
	evidence_int(f, "endOffset", first->at.end);
	finding_advise(f, "the topic was re-created or truncated, or a commit was too high: reset "
			  "the offsets, or else the group skips records or falls back to "
			  "auto.offset.reset");
}
