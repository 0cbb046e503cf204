/* Why a group stands still or pauses. */
#include "diagnosis/group_rules.h"
#include "diagnosis/review_rules.h"

#include "base/text_list.h"
#include "diagnosis/broker_facts.h"
#include "diagnosis/topic_rules.h"
#include "monitor/age.h"
#include "wire/history.h"

#include <ctype.h>
#include <inttypes.h>

/* A member that is killed at its first poll waits out its predecessor's session, then its own. */
#define CRASH_LIFETIME_MS_MAX 100000
#define CRASH_COUNT_MIN 2
/* A test of resuming starts its consumer once or twice. */
#define REVIEW_CRASH_COUNT_MIN 3
#define SEEKS_MIN 3
#define SEEK_ADVICE "it seeks back, as a retry does, so check its log for errors at this record"
/* After so many commits of one record each, the application is taken to commit every record. */
#define SINGLE_COMMITS_MIN 10
/* The default of max.poll.records. */
#define POLL_RECORDS 500
/* Kubernetes waits up to five minutes before it restarts a container. */
#define RESTART_DELAY_MS_MAX (6 * MINUTE_MS)
#define ABORTED_COMMITS_MIN 3
#define REJOIN_COUNT_MIN 3
#define REJOIN_WINDOW_MS HOUR_MS
/* A departure is recorded when the rebalance after it completes. */
#define POLL_EARLY_MS 1000
#define POLL_LATE_MS 15000
/* If a member's rhythm is unknown: sinks that write files may commit only once an hour. */
#define RARE_COMMIT_MS_MAX (2 * HOUR_MS)
#define RARE_COMMIT_RECORDS_MAX 1000
/* Longer than a batch may take by default, and than Kafka's default transaction timeout. */
#define LONG_WAIT_MS (5 * MINUTE_MS)

static int64_t membership_duration_ms(const struct membership *m)
{
	return m->left_ms - m->joined_ms;
}

static bool membership_outlasts_poll(const struct membership *m)
{
	return m->poll_interval_ms > 0 &&
	       membership_duration_ms(m) >= m->poll_interval_ms - POLL_EARLY_MS;
}

static bool membership_is_brief(const struct membership *m)
{
	return !membership_outlasts_poll(m) && membership_duration_ms(m) <= CRASH_LIFETIME_MS_MAX;
}

/* The partition with the most records among those without a commit; NULL: none. */
static const struct group_input *uncommitted_input(const struct group_facts *g)
{
	const struct group_input *largest = NULL;

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++)
		if (in->at.committed < 0 && in->lag.known > (largest ? largest->lag.known : 0))
			largest = in;
	return largest;
}

/* ---- Crashes --------------------------------------------------------------------------------- */

/* The last commit that left old records unread. Members that get further into a backlog each time
 * before they leave do not stop at one record, even if they never reach some partitions. */
static int64_t backlog_moved_ms(const struct group_facts *g)
{
	int64_t last_ms = 0;

	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		int64_t moved_ms = group_input_moved_ms(g, in);

		if (moved_ms - (g->timeline.to_ms - in->age_ms) >= GROUP_PATIENCE_MS)
			last_ms = MAX(last_ms, moved_ms);
	}
	return last_ms;
}

/* Counts the members that have come and gone while the first unread record was waiting. In a
 * deployment, those that leave have been there for long, and those that join stay and commit. */
static int64_t crash_count(const struct group_facts *g, const struct group_input *in,
			   int64_t backlog_ms, const struct membership **last)
{
	const struct group_member *owner = in->assignee ? in->assignee->member : NULL;
	int64_t now_ms = g->timeline.to_ms, count = 0;
	int64_t since_ms = MAX(group_input_moved_ms(g, in), now_ms - in->age_ms);

	*last = NULL;
	for (const struct membership *m = g->timeline.memberships; m; m = m->older) {
		if (m->left_ms == 0) {
			/* The owner survives the record. */
			if (owner && str_eq(m->id, owner->id) &&
			    m->joined_ms < MAX(since_ms, now_ms - CRASH_LIFETIME_MS_MAX))
				return 0;
		} else if (m->joined_ms > MAX(since_ms, backlog_ms) && membership_is_brief(m)) {
			if (count++ == 0)
				*last = m;
		}
	}
	return *last && now_ms - (*last)->left_ms <= RESTART_DELAY_MS_MAX ? count : 0;
}

/* Some applications commit the offset of the last record instead of the next one. */
static bool input_has_work(const struct group_input *in)
{
	return in->age_ms > 0 && in->at.end - in->unread->first_offset > 1 && !in->is_blocked;
}

/* A crash stops all partitions of the member, so the oldest record is the suspect. */
static const struct group_input *crash_input(const struct group_facts *g, size_t *count)
{
	const struct group_input *end = g->inputs + g->input_count, *latest = g->inputs;
	const struct group_input *suspect = NULL;
	const struct membership *last;
	int64_t backlog_ms = backlog_moved_ms(g);

	*count = 0;
	/* A share group gives up on a record at its delivery limit. */
	if (g->view.type == GROUP_SHARE)
		return NULL;
	for (const struct group_input *in = g->inputs; in < end; in++)
		if (group_input_moved_ms(g, in) > group_input_moved_ms(g, latest))
			latest = in;
	for (const struct group_input *in = g->inputs; in < end; in++) {
		/* A group keeps the offsets of topics that it no longer reads. */
		bool is_read = (in->assignee && in->assignee->member) ||
			       str_eq(in->topic, latest->topic) ||
			       group_input_moved_ms(g, in) == group_input_moved_ms(g, latest);

		if (!is_read || in->age_ms == 0 || in->is_blocked ||
		    crash_count(g, in, backlog_ms, &last) < CRASH_COUNT_MIN)
			continue;
		++*count;
		if (!suspect || in->age_ms > suspect->age_ms)
			suspect = in;
	}
	return suspect;
}

/* Whether the member has also left a record of another partition unread. A consumer reads backlogs
 * in any order, so their ages do not tell which one holds the record. */
static bool crash_is_ambiguous(const struct group_facts *g, const struct group_input *suspect,
			       const struct membership *m)
{
	for (const struct group_input *in = g->inputs; in < g->inputs + g->input_count; in++) {
		if (in == suspect || !in->unread)
			continue;

		struct age age = age_of_peek(in->unread, g->timeline.to_ms);

		if (age.has_unknown || age.known_ms > g->timeline.to_ms - m->joined_ms)
			return true;
	}
	return false;
}

/* Members that commit in batches may process many records after the commit before they crash. */
static bool crash_is_at_commit(const struct group_input *in)
{
	const struct offset_series *commits = &in->past->commits;

	if (in->at.end - in->unread->first_offset == 1)
		return true;
	return commits->count > SINGLE_COMMITS_MIN &&
	       commits->points[commits->count - 1 - SINGLE_COMMITS_MIN].offset ==
		       in->at.committed - SINGLE_COMMITS_MIN;
}

/* Whether the coordinator has recorded that the member itself asked to leave. */
static bool membership_ended_cleanly(const struct broker_facts *b, const struct membership *m)
{
	for (int32_t i = 0; i < b->activity.rebalances_count; i++) {
		const struct node_activity_event *e = &b->activity.rebalances[i];

		if (e->kind == activity_kind_of(TRIGGER_LEFT) &&
		    resource_is(&e->resource, ACL_GROUP, b->group) &&
		    sender_is(&e->sender, m->client_id, m->host) &&
		    b->read_ms - e->age_ms + CLOCK_SLACK_MS >= m->joined_ms &&
		    b->asked_ms - e->age_ms - CLOCK_SLACK_MS <= m->left_ms)
			return true;
	}
	return false;
}

/* How many of the `count` brief memberships from `last` on are known to have ended cleanly. */
static int64_t clean_exit_count(const struct broker_facts *b, const struct membership *last,
				int64_t count)
{
	int64_t clean_count = 0;

	for (const struct membership *m = last; b && m && count > 0; m = m->older) {
		if (m->left_ms == 0 || !membership_is_brief(m))
			continue;
		clean_count += membership_ended_cleanly(b, m);
		count--;
	}
	return clean_count;
}

static bool exits_are_recorded(const struct broker_facts *b)
{
	return b && b->is_complete && b->activity.rebalances_coverage.dropped == 0;
}

void rule_crash_loop(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct membership *last;
	size_t partition_count;
	const struct group_input *in = crash_input(g, &partition_count);

	if (!in)
		return;

	int64_t count = crash_count(g, in, backlog_moved_ms(g), &last);
	int64_t offset = in->unread->first_offset;
	int64_t unchanged_ms = g->timeline.to_ms - group_input_moved_ms(g, in);

	/* A service that closes its consumer after an error is still stuck, but the tests of a
	 * finished run just end. */
	const int64_t clean_count = clean_exit_count(facts->broker, last, count);
	const bool is_clean = count - clean_count < CRASH_COUNT_MIN;

	if (facts->review &&
	    (!exits_are_recorded(facts->broker) || count - clean_count < REVIEW_CRASH_COUNT_MIN))
		return;

	const char *partition = cite_input(f, in);

	assert(last);
	finding_state(f, SEVERITY_WARN, CAUSE_LIKELY, group_subject(f, g),
		      "members %s at or soon after offset %" PRId64 " of %s%s: the commit has "
		      "not moved for %s while at least %s members joined and left%s, most "
		      "recently %s",
		      is_clean ? "do not commit, or stop" : "crash", offset, partition,
		      quote_more(f, partition_count, "stalled partition"),
		      quote_duration(f, unchanged_ms), quote_count(f, count),
		      is_clean
			      ? arena_printf(f->arena, " (%s cleanly)", quote_count(f, clean_count))
			      : "",
		      cite_client(f, last->client_id, last->host));
	evidence_int(f, "unchangedMs", unchanged_ms);
	evidence_int(f, "departures", count);
	if (crash_is_ambiguous(g, in, last)) {
		finding_advise(f, "the record may be in any partition with a lag: see the "
				  "application's log, and the oldest unread records");
		finding_command(f,
				"consumer --topic %.*s -o @%013" PRId64 " --until @%013" PRId64
				" -e --json",
				STR(in->topic), in->unread->timestamp,
				in->unread->timestamp + GROUP_PATIENCE_MS);
		return;
	}
	if (!crash_is_at_commit(in)) {
		finding_advise(f, "fix the application, or skip the record with groups reset; find "
				  "its offset in the application's log, or among the next records");
		finding_command(f, "consumer --topic %.*s -p %d -o %" PRId64 " -n %d -e --json",
				STR(in->topic), in->partition, offset, POLL_RECORDS);
		return;
	}
	finding_advise(f, "confirm the offset in the application's log; to skip the record, stop "
			  "the members and review this plan");
	finding_command(
		f, "groups reset --group %.*s --topic %.*s:%d --to-offset %" PRId64 " --dry-run",
		STR(g->view.id), STR(in->topic), in->partition, offset + 1);
}

/* ---- Rejoining ------------------------------------------------------------------------------- */

/* The consecutive memberships of one client. */
struct rejoins {
	const struct membership *first, *last;
	int64_t count;
	bool outlasts_poll; /* each lasted at least max.poll.interval.ms */
	bool ends_at_poll;  /* and hardly longer */
};

/* Java's default is consumer-GROUP-N, where N counts the consumers that the process has created.
 * Source: maybeOverrideClientId() of ConsumerConfig.java */
static struct str client_id_stem(struct str id, struct str group)
{
	const struct str prefix = STR_LIT("consumer-");
	struct str stem = id;

	while (stem.len > 0 && isdigit((unsigned char)stem.data[stem.len - 1]))
		stem.len--;
	if (stem.len == prefix.len + group.len + 1 &&
	    str_eq((struct str){id.data, prefix.len}, prefix))
		return stem;
	return id;
}

/* Instances may share a client id and a host, but then their memberships overlap. */
static struct rejoins rejoins_until(const struct membership *last, const struct timeline *t)
{
	const struct str stem = client_id_stem(last->client_id, t->group);
	struct rejoins r = {last, last, 0, true, true};

	for (const struct membership *m = last; m; m = m->older) {
		if (m->left_ms == 0 || t->to_ms - m->left_ms > REJOIN_WINDOW_MS ||
		    !str_eq(client_id_stem(m->client_id, t->group), stem) ||
		    !str_eq(m->host, last->host) || (m != last && m->left_ms > r.first->joined_ms))
			continue;
		r.first = m;
		/* Earlier memberships may date from before the incident. */
		if (++r.count >= REJOIN_COUNT_MIN)
			continue;
		r.outlasts_poll &= membership_outlasts_poll(m);
		r.ends_at_poll &= r.outlasts_poll &&
				  membership_duration_ms(m) - POLL_LATE_MS <= m->poll_interval_ms;
	}
	return r;
}

static int64_t rejoins_period_ms(const struct rejoins *r)
{
	return (r->last->left_ms - r->first->left_ms) / MAX(r->count - 1, (int64_t)1);
}

/* Rolling restarts replace every member in turn, and the group keeps up between them. */
static bool rejoins_are_harmful(const struct rejoins *r, const struct group_facts *g)
{
	int64_t two_periods_ms = 2 * rejoins_period_ms(r);

	for (const struct membership *m = g->timeline.memberships; m; m = m->older)
		if (m->left_ms == 0 && m->joined_ms < r->last->left_ms - two_periods_ms)
			return true;
	return r->ends_at_poll || (two_periods_ms < GROUP_STALL_MS &&
				   (group_worst_assignee(g) || g->view.offset_count == 0));
}

/* Whether the coordinator has repeatedly evicted this client for missing its heartbeats. */
static bool client_keeps_timing_out(const struct broker_facts *b, struct str client_id)
{
	int count = 0;

	for (int32_t i = 0; b && i < b->activity.rebalances_count; i++) {
		const struct node_activity_event *e = &b->activity.rebalances[i];

		count += e->kind == activity_kind_of(TRIGGER_SESSION_TIMEOUT) &&
			 resource_is(&e->resource, ACL_GROUP, b->group) &&
			 str_eq(e->sender.client_id, client_id) && e->age_ms <= LONG_WAIT_MS;
	}
	return count >= REJOIN_COUNT_MIN;
}

void rule_rejoining_member(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	int64_t now_ms = g->timeline.to_ms;
	struct rejoins worst = {0};
	size_t crashed_count;

	for (const struct membership *m = g->timeline.memberships; m; m = m->older) {
		if (m->left_ms == 0 || now_ms - m->left_ms > REJOIN_WINDOW_MS)
			continue;

		struct rejoins r = rejoins_until(m, &g->timeline);

		if (r.count > worst.count &&
		    now_ms - m->left_ms <= 2 * rejoins_period_ms(&r) + GROUP_PATIENCE_MS)
			worst = r;
	}
	if (worst.count < REJOIN_COUNT_MIN || crash_input(g, &crashed_count))
		return;

	const struct membership *m = worst.last;
	const struct group_input *uncommitted = uncommitted_input(g);
	const char *reason = "";
	bool times_out = client_keeps_timing_out(facts->broker, m->client_id);

	if (worst.ends_at_poll)
		reason = arena_printf(f->arena, ", when its max.poll.interval.ms=%d ran out",
				      m->poll_interval_ms);
	else if (group_job_period_ms(g) > 2 * membership_duration_ms(m))
		return; /* a service that keeps restarting is up most of the time */
	else if (times_out)
		reason = "; its session keeps timing out";
	else if (g->view.offset_count == 0)
		reason = "; the group has committed nothing";
	else if (uncommitted)
		reason = arena_printf(f->arena, "; the group has never committed %s",
				      cite_input(f, uncommitted));
	finding_state(f, warn_if(times_out || rejoins_are_harmful(&worst, g)),
		      worst.ends_at_poll ? CAUSE_LIKELY : CAUSE_PROVEN, group_subject(f, g),
		      "%s keeps rejoining the group: it left %s times in %s, "
		      "most recently %s after joining%s",
		      cite_client(f, m->client_id, m->host), quote_count(f, worst.count),
		      quote_duration(f, now_ms - worst.first->left_ms),
		      quote_duration(f, membership_duration_ms(m)), reason);
	evidence_int(f, "departures", worst.count);
	evidence_int(f, "periodMs", rejoins_period_ms(&worst));
	if (worst.ends_at_poll)
		finding_advise(f, "process fewer records per poll, or raise max.poll.interval.ms");
	else if (times_out)
		finding_advise(f, "look for crashes and pauses, and keep heartbeat.interval.ms "
				  "within a third of session.timeout.ms");
	else if (worst.outlasts_poll || m->poll_interval_ms <= 0)
		finding_advise(f, "search that client's log for max.poll.interval.ms and restarts");
	else
		finding_advise(f, "see in that client's log why it restarts, closes its consumer "
				  "or misses heartbeats");
}

/* ---- A stuck member -------------------------------------------------------------------------- */

static bool input_repeats_commit(const struct group_facts *g, const struct group_input *in)
{
	return g->timeline.to_ms - in->past->repeated_ms < GROUP_PATIENCE_MS;
}

static bool input_keeps_aborting(const struct group_facts *g, const struct group_input *in)
{
	return in->past->aborted_count >= ABORTED_COMMITS_MIN &&
	       g->timeline.to_ms - in->past->aborted_ms < LONG_WAIT_MS;
}

/* What the member does instead of advancing its commit; may be empty. */
static const char *quote_attempts(struct finding *f, const struct group_facts *g,
				  const struct group_input *in)
{
	if (input_keeps_aborting(g, in))
		return arena_printf(f->arena, "; its last %s commits were in aborted transactions",
				    quote_count(f, in->past->aborted_count));
	return input_repeats_commit(g, in) ? "; it keeps committing the same offset" : "";
}

static bool position_keeps_seeking(const struct node_activity_position *p)
{
	return p && p->rewinds >= SEEKS_MIN && p->rewound_age_ms < GROUP_PATIENCE_MS;
}

/* What the owner's fetches show. */
struct fetching {
	const char *text; /* NULL: nothing */
	const char *advice;
	bool is_advancing; /* it has fetched beyond the commit, and went on after that stopped */
};

static struct fetching fetching_of(const struct facts *facts, struct finding *f,
				   const struct group_input *in)
{
	const struct node_activity_position *p = input_position(facts, in);
	int64_t from = in->at.committed;

	if (!p)
		return (struct fetching){0};
	evidence_int(f, "fetchOffset", p->last_offset);
	if (position_keeps_seeking(p))
		return (struct fetching){arena_printf(f->arena,
						      "; its fetches have gone back %s times",
						      quote_count(f, p->rewinds)),
					 .advice = SEEK_ADVICE};
	if (p->last_age_ms - p->connection_idle_ms >= GROUP_PATIENCE_MS)
		return (struct fetching){
			arena_printf(f->arena,
				     "; for %s, it has fetched other partitions but not this one",
				     quote_duration(f, p->last_age_ms)),
			.advice =
				"look for a pause() without resume(), or else take a thread dump"};
	from = from < 0 ? p->first_offset : from;
	if (p->last_offset <= from)
		return (struct fetching){0};
	/* A library fetches ahead even while its application is blocked. */
	return (struct fetching){
		arena_printf(f->arena, "; it has fetched from offset %" PRId64 " to %" PRId64, from,
			     p->last_offset),
		.is_advancing = p->last_age_ms + GROUP_PATIENCE_MS <= in->assignee->silent_ms};
}

static bool assignee_is_polling(const struct group_facts *g, const struct assignee *a)
{
	return input_repeats_commit(g, a->oldest) ||
	       (a->checkpoint_count > 0 &&
		g->timeline.to_ms - a->checkpoints_ms[0] < GROUP_PATIENCE_MS);
}

/* Until then, the member may be restarting, or may commit after a time or a number of records. */
static bool assignee_is_stuck(const struct facts *facts, const struct assignee *a)
{
	const struct group_facts *g = facts->group;
	int64_t age_ms = a->oldest->age_ms;

	if (input_keeps_aborting(g, a->oldest) ||
	    position_keeps_seeking(input_position(facts, a->oldest)))
		return true;
	if (input_repeats_commit(g, a->oldest) && a->silent_ms >= LONG_WAIT_MS &&
	    assignee_is_overdue(a))
		return true;
	if (a->rhythm_ms > 0)
		return assignee_is_overdue(a) && age_ms >= GROUP_STALL_MS &&
		       a->lag > a->commit_size;
	return a->silent_ms >= GROUP_STALL_MS && age_ms >= RARE_COMMIT_MS_MAX &&
	       a->lag >= RARE_COMMIT_RECORDS_MAX;
}

/* For a finished run: its last member was still seeking back when it left. */
static void review_stuck_member(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct membership *m = g->timeline.memberships;

	for (const struct group_input *in = g->inputs; m && in < g->inputs + g->input_count; in++) {
		const struct node_activity_position *p;
		size_t count =
			activity_positions(facts->review->activity, in->topic, in->partition, &p);

		if (in->at.committed < 0 || in->lag.known == 0 ||
		    m->left_ms - group_input_moved_ms(g, in) < GROUP_PATIENCE_MS)
			continue;
		for (; count > 0; count--, p++) {
			if (!sender_is(&p->sender, m->client_id, m->host) ||
			    !position_keeps_seeking(p))
				continue;
			finding_state(f, SEVERITY_WARN, CAUSE_LIKELY, group_subject(f, g),
				      "%s was stuck: it has not committed %s beyond offset %" PRId64
				      ", and its fetches have gone back %s times",
				      review_cite_member(facts, f), cite_input(f, in),
				      in->at.committed, quote_count(f, p->rewinds));
			finding_advise(f, SEEK_ADVICE);
			return;
		}
	}
}

void rule_stuck_member(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct assignee *worst = NULL;
	size_t stuck_count = 0, crashed_count;

	if (g->view.member_count == 0 && facts->review)
		review_stuck_member(facts, f);
	if (g->view.member_count == 0 || crash_input(g, &crashed_count))
		return;
	for (const struct assignee *a = g->assignees; a < g->assignees + g->assignee_count; a++) {
		if (a->silent_ms < GROUP_PATIENCE_MS + a->rhythm_ms || !input_has_work(a->oldest) ||
		    assignee_quota(facts, a))
			continue;
		if (assignee_is_stuck(facts, a)) {
			if (stuck_count++ == 0 || a->silent_ms > worst->silent_ms)
				worst = a;
		} else if (!worst) {
			worst = a;
		}
	}
	if (!worst)
		return;

	const struct group_input *in = worst->oldest;
	const char *member = cite_assignee(f, worst), *habit = quote_attempts(f, g, in);
	const struct fetching fetching = fetching_of(facts, f, in);
	const char *verdict = stuck_count > 0 ? "is stuck" : "may be stuck";

	/* Fetches do not tell an application that works from a library that reads ahead. */
	if (fetching.is_advancing && !input_keeps_aborting(g, in))
		verdict = stuck_count > 0 ? "still fetches, but has stopped committing"
					  : "still fetches, but may have stopped committing";
	if (!*habit && worst->rhythm_ms > 0)
		habit = arena_printf(f->arena, "; commits were at most %s apart",
				     quote_duration(f, worst->rhythm_ms + 999));
	finding_state(f, warn_if(stuck_count > 0), CAUSE_LIKELY, group_subject(f, g),
		      "%s%s %s: it has not committed %s beyond offset %" PRId64
		      " for %s, while %s records have waited for up to %s%s%s",
		      member, quote_more(f, stuck_count, "member"), verdict, cite_input(f, in),
		      in->at.committed, quote_duration(f, worst->silent_ms),
		      quote_count(f, in->lag.known), quote_duration(f, in->age_ms), habit,
		      fetching.text ? fetching.text : "");
	evidence_int(f, "unchangedMs", worst->silent_ms);
	evidence_int(f, "ageMs", in->age_ms);
	if (stuck_count == 0 && worst->silent_ms < LONG_WAIT_MS && !fetching.advice) {
		finding_advise(f, "to rule out rare commits, watch it for longer");
		finding_command(f, "doctor --group %.*s --observe 5m", STR(g->view.id));
		return;
	}
	if (fetching.advice)
		finding_advise(f, "%s", fetching.advice);
	else if (assignee_is_polling(g, worst) || input_keeps_aborting(g, in))
		finding_advise(f, "it still polls, so check its log for errors at this record");
	else if (fetching.text)
		finding_advise(f, "if it still handles records, check why it does not commit; or "
				  "else its library reads ahead, so take a thread dump; to see the "
				  "record at the commit");
	else if (stuck_count == 0)
		finding_advise(f, "unless it commits this rarely, take a thread dump; to see its "
				  "next record");
	else
		finding_advise(f, "take a thread dump and restart it; to see its next record");
	finding_command(f, "consumer --topic %.*s -p %d -o %" PRId64 " -n 1", STR(in->topic),
			in->partition, in->unread->first_offset);
}

/* Only INFO: the member may have started at the end, or may store its offsets elsewhere. */
void rule_never_committed(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct timeline *t = &g->timeline;
	const struct group_input *in = uncommitted_input(g);
	int64_t owned_ms = t->to_ms - timeline_stable_since_ms(t);

	if (!in || !in->assignee || !in->assignee->member || in->is_blocked || !in->unread ||
	    in->unread->found_count == 0 || assignee_is_polling(g, in->assignee) ||
	    MIN(owned_ms, t->to_ms - in->unread->timestamp) <
		    GROUP_STALL_MS + in->assignee->rhythm_ms)
		return;

	const char *member = cite_assignee(f, in->assignee);
	const struct fetching fetching = fetching_of(facts, f, in);

	finding_state(
		f, SEVERITY_INFO, CAUSE_PROVEN, group_subject(f, g),
		"%s has owned %s for at least %s, and has committed none of its %s records%s%s",
		member, cite_input(f, in), quote_duration(f, owned_ms),
		quote_count(f, in->lag.known), quote_attempts(f, g, in),
		fetching.text ? fetching.text : "");
	evidence_int(f, "unchangedMs", owned_ms);
	if (fetching.advice)
		finding_advise(f, "%s", fetching.advice);
	else
		finding_advise(
			f, "check its auto.offset.reset and enable.auto.commit; if it should have "
			   "committed, take a thread dump");
}

/* ---- An open transaction --------------------------------------------------------------------- */

void rule_blocking_transaction(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct group_input *in = g->blocked;
	const struct open_txn *txn = &g->txn;
	const char *owner = "", *timeout = "";

	if (!in)
		return;

	/* Behind a series of transactions, the consumer commits in their rhythm. */
	int64_t rhythm_ms = in->assignee ? in->assignee->rhythm_ms : 0;
	int64_t usual_ms = rhythm_ms > 0 ? 2 * rhythm_ms + GROUP_STALL_MS : LONG_WAIT_MS;
	/* Records may be backdated, so their age alone proves nothing. */
	int64_t open_ms = MIN(g->timeline.to_ms - group_input_moved_ms(g, in), in->age_ms);

	if (txn->start_ms >= 0)
		open_ms = g->timeline.to_ms - txn->start_ms;
	if (txn->phase == OPEN_TXN_ONGOING && txn->timeout_ms > open_ms &&
	    txn->timeout_ms < INT32_MAX)
		timeout = arena_printf(f->arena, ", and it times out in %s",
				       quote_duration(f, txn->timeout_ms - open_ms));
	if (!str_is_null(txn->id))
		owner = arena_printf(f->arena, " of %s", quote_name(f, txn->id));
	else if (txn->producer_id >= 0)
		owner = arena_printf(f->arena, " of producer id %" PRId64, txn->producer_id);
	finding_state(f,
		      warn_if(txn->phase == OPEN_TXN_HANGING ||
			      (in->age_ms >= usual_ms && open_ms >= GROUP_PATIENCE_MS + rhythm_ms)),
		      CAUSE_PROVEN, group_subject(f, g),
		      "an open transaction%s holds back %s records of %s from read_committed "
		      "consumers: its first record, at offset %" PRId64 ", is %s old%s",
		      owner, quote_count(f, in->lag.known), cite_input(f, in),
		      in->unread->first_offset, quote_duration(f, in->age_ms), timeout);
	evidence_text(f, "transactionalId", txn->id);
	evidence_int(f, "producerId", txn->producer_id);
	evidence_int(f, "ageMs", in->age_ms);
	transaction_advise(f, txn, in->topic, in->partition);
}

/* ---- A rebalance ----------------------------------------------------------------------------- */

void rule_pending_rebalance(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	int64_t pending_ms = g->timeline.to_ms - g->timeline.unsettled_ms;
	const char *awaited = "";
	size_t count = 0;

	while (count < g->event_count && g->events[count].age_ms < 0)
		count++;
	if (count < g->event_count)
		pending_ms = MAX(pending_ms, g->events[count].age_ms);
	if (g->timeline.unsettled_ms == 0 || (count == 0 && pending_ms < GROUP_PATIENCE_MS))
		return;
	if (count > 0) {
		const struct node_activity_event *e = g->events; /* the latest deadline */
		bool is_silent = e->kind == activity_kind_of(TRIGGER_SESSION_TIMEOUT);

		awaited = arena_printf(
			f->arena, ", and waits for %s%s to %s, until its %s timeout in %s at most",
			cite_client(f, e->sender.client_id, e->sender.host),
			quote_more(f, count, "member"), quote_name(f, e->text),
			is_silent ? "session" : "rebalance", quote_duration(f, -e->age_ms));
		evidence_int(f, "remainingMs", -e->age_ms);
		if (pending_ms >= GROUP_PATIENCE_MS && is_silent)
			finding_advise(f, "check that this member is running");
		else if (pending_ms >= GROUP_PATIENCE_MS)
			finding_advise(f, "unless it has died, it is blocked: take a thread dump");
	}
	finding_state(f, warn_if(pending_ms >= GROUP_STALL_MS), CAUSE_PROVEN, group_subject(f, g),
		      "the rebalance has lasted at least %s%s", quote_duration(f, pending_ms),
		      awaited);
	evidence_int(f, "pendingMs", pending_ms);
}

/* ---- No known cause -------------------------------------------------------------------------- */

void rule_unexplained_lag(const struct facts *facts, struct finding *f)
{
	const struct group_facts *g = facts->group;
	const struct assignee *a = group_worst_assignee(g);
	struct text_list excluded = text_list_of(f->arena, ", ");
	bool lacks_errors = facts->broker && facts->broker->is_unsupported;

	if (!a || g->view.member_count == 0)
		return;
	if (str_is(g->view.state, "Stable"))
		text_list_add(&excluded, "a rebalance, unowned partitions");
	if (!a->oldest->is_blocked)
		text_list_add(&excluded, "an open transaction");
	if (a->trend.read_count > 0)
		text_list_add(&excluded, "a stall (it committed %s records in %s)",
			      quote_count(f, a->trend.read_count),
			      quote_duration(f, a->trend.span_ms));
	if (g->quotas && a->trend.read_count > 0 && g->sample.input)
		text_list_add(&excluded, "a quota");
	finding_state(
		f, SEVERITY_INFO, CAUSE_PROVEN, group_subject(f, g),
		"%s is %s records and %s behind, and no known cause fits; ruled out: %s%s",
		cite_assignee(f, a), quote_count(f, a->lag), quote_duration(f, a->oldest->age_ms),
		excluded.count > 0 ? excluded.text : "nothing",
		lacks_errors ? "; not ruled out: clients' errors, which are unavailable" : "");
	evidence_text(f, "ruledOut", str_of(excluded.text));
}
