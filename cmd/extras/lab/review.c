#include "cmd/extras/lab/review.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/extras/lab/secure.h"
#include "cmd/extras/lab/supervise.h"

#include "base/clock.h"
#include "base/say.h"
#include "base/text_list.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/admin_group.h"
#include "diagnosis/group_rules.h"
#include "diagnosis/report.h"
#include "diagnosis/review_rules.h"
#include "diagnosis/topic_facts.h"
#include "output/print.h"
#include "output/text_width.h"
#include "wire/history.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define REVIEW_MS_MAX 4500
/* So that one frozen broker does not use up all of it. */
#define STEP_MS_MAX 2000
#define SIGNAL_POLL_MS 20
/* Brokers may not have noticed yet that the command's connections have closed. */
#define SETTLE_MS 20
/* What the tallies of a client cover at least. */
#define TALLIES_MS_MIN (2 * MINUTE_MS)
#define REVIEW_COLUMNS 80
#define GROUPS_SHOWN_MAX 5

/* The worst finding of a rule, and how many topics or groups have one. */
struct review_cause {
	struct finding worst;
	size_t count;
	struct review_cause *next;
};

struct review {
	struct arena *arena;
	struct client *client;
	struct timer watchdog;
	int64_t deadline_ms;
	struct cluster_state state;
	struct group_listing groups;
	struct review_facts facts;
	struct broker_facts broker;

	bool is_skipped;
	struct review_cause *causes;
	const char *gap; /* the first reason why the review is partial; NULL: none */
	int64_t client_count, written_count, read_count; /* -1: unknown */
	struct text_list commits;                        /* a line for each of the first groups */
	size_t group_count;
};

/* ---- Judging --------------------------------------------------------------------------------- */

static void review_gap(struct review *r, const char *reason)
{
	if (!r->gap)
		r->gap = arena_strdup(r->arena, reason);
}

static bool review_is_over(struct review *r)
{
	r->is_skipped |= supervise_take_signals();
	if (clock_mono_ms() < r->deadline_ms)
		return r->is_skipped;
	review_gap(r, "it ran out of time");
	return true;
}

/* An interrupt ends only one wait. */
static void review_watch(struct timer *timer)
{
	struct review *r = CONTAINER_OF(timer, struct review, watchdog);
	bool is_over = review_is_over(r);

	if (is_over)
		client_interrupt(r->client);
	client_timer_start(r->client, timer, is_over ? 1 : SIGNAL_POLL_MS);
}

/* Copies the finding if it is the worst of its rule so far. The rules about clients run once, and
 * have chosen their own worst cases. */
static void review_keep(struct review *r, struct finding f)
{
	struct review_cause **link = &r->causes;

	while (*link && ((*link)->worst.rule != f.rule || f.rule->scope == SCOPE_BROKER))
		link = &(*link)->next;
	if (!*link)
		*link = arena_zalloc(r->arena, sizeof(**link));

	struct review_cause *c = *link;

	c->count++;
	if (f.severity < c->worst.severity ||
	    (f.severity == c->worst.severity && f.weight <= c->worst.weight))
		return;
	f.arena = r->arena;
	f.subject = arena_strdup(r->arena, f.subject);
	f.message = arena_strdup(r->arena, f.message);
	f.advice = f.advice ? arena_strdup(r->arena, f.advice) : NULL;
	f.command = NULL;
	for (struct evidence *e = f.evidence; e < f.evidence + f.evidence_count; e++)
		if (e->type == EVIDENCE_TEXT)
			e->text = str_dup(r->arena, e->text);
	c->worst = f;
}

/* `weight` ranks the findings whose rule does not. */
static void review_diagnose(struct review *r, struct inquiry *q, struct facts facts, int64_t weight)
{
	struct finding *found;

	facts.now_ms = clock_wall_ms();
	facts.review = &r->facts;
	for (size_t i = 0, count = diagnose(&facts, q->arena, &found); i < count; i++) {
		/* Those about a group's clients are kept once, for the whole cluster. */
		if (facts.group && found[i].rule->scope != SCOPE_GROUP)
			continue;
		found[i].weight = found[i].weight ? found[i].weight : weight;
		review_keep(r, found[i]);
	}
	/* No rule of a review needs an observation or the oldest records. */
	for (const struct gap *gap = q->gaps; gap; gap = gap->next)
		if (strstr(gap->reason, "--timeout"))
			review_gap(r, "a broker did not respond in time");
		else if (!strstr(gap->reason, "--observe") &&
			 !strstr(gap->reason, "remote storage"))
			review_gap(r, arena_printf(q->arena, "it could not see %s: %s", gap->what,
						   gap->reason));
}

/* The lab's probes of its nodes are doctor's. */
static bool client_is_of_run(const struct node_activity_sender *s)
{
	return str_is(s->client_id, LAB_CLIENT_ID) || str_is(s->client_id, "kavka-doctor") ||
	       str_is(s->client_id, "kavka-registry");
}

/* Removes the run's own clients from the activity, and counts the others. */
static void review_count_clients(struct review *r, struct node_activity *a)
{
	int64_t run_ms = clock_wall_ms() - r->facts.started_ms, sent_count = 0;
	int32_t kept = 0;

	for (const struct node_activity_client *c = a->clients; c < a->clients + a->clients_count;
	     c++) {
		if (client_is_of_run(&c->sender))
			continue;
		sent_count += c->shapes[SHAPE_BATCH].sum;
		a->clients[kept++] = *c;
	}
	r->client_count = a->clients_count = kept;
	if (a->clients_coverage.age_ms < run_ms || a->clients_coverage.dropped > 0)
		review_gap(r, "a broker has restarted, or has forgotten early clients");
	r->facts.has_all_clients = !r->gap;
	/* Unlike the end offsets, the tallies omit markers and include deleted topics. */
	if (r->facts.has_all_clients && run_ms < TALLIES_MS_MIN)
		r->written_count = sent_count;
}

static void review_judge_clients(struct review *r, struct inquiry *q, struct ids brokers)
{
	struct broker_facts *b = &r->broker;
	const struct activity_query query = {
		.tables = ACTIVITY_CLIENTS | ACTIVITY_CHANGES | ACTIVITY_REBALANCES |
			  ACTIVITY_POSITIONS,
		.broker_ids = brokers.items,
		.broker_count = (size_t)brokers.count,
	};

	inquiry_begin(q);
	b->asked_ms = clock_wall_ms();

	struct cluster_activity read = cluster_activity_read(&q->reader.batch, &query, q->arena);

	inquiry_end(q);
	if (read.unsupported_count > 0)
		review_gap(r, "Apache's broker does not report its clients");
	else if (fact_is_missing(&read.fact))
		review_gap(r, "a broker did not report its clients");
	b->state = &r->state;
	b->activity = read.all;
	b->read_ms = clock_wall_ms();
	b->broker_count = query.broker_count;
	b->is_complete = read.known_count == query.broker_count;
	r->facts.activity = &b->activity;
	if (read.known_count > 0)
		review_count_clients(r, &b->activity);
	review_diagnose(r, q, (struct facts){.broker = b}, 0);
}

/* Brokers and registries keep their state in topics with such names. */
static int64_t application_records(const struct cluster_topic *t)
{
	return t->name.data[0] == '_' ? 0 : review_topic_records(t);
}

/* Offsets count records only as long as no transaction has written a marker. */
static bool review_has_markers(const struct review *r)
{
	return cluster_state_topic(&r->state, STR_LIT("__transaction_state")) != NULL;
}

/* By the end offsets, or -1. */
static int64_t review_written_count(const struct review *r)
{
	const struct node_activity *a = &r->broker.activity;
	int64_t count = 0;

	for (int32_t i = 0; i < a->changes_count; i++)
		if (a->changes[i].kind == activity_kind_of(ACTION_DELETE_TOPIC))
			return -1;
	for (int32_t i = 0; i < r->state.topic_count; i++)
		count += application_records(&r->state.topics[i]);
	return review_has_markers(r) || fact_is_missing(&r->state.facts.offsets) ? -1 : count;
}

/* By the offsets that the brokers have sent, or -1. */
static int64_t review_read_count(const struct review *r)
{
	const struct node_activity *a = &r->broker.activity;
	int64_t count = 0;

	if (review_has_markers(r) || !r->facts.has_all_clients || a->positions_coverage.dropped > 0)
		return -1;
	for (int32_t i = 0; i < a->positions_count; i++)
		if (a->positions[i].topic.data[0] != '_' &&
		    !client_is_of_run(&a->positions[i].sender))
			count += a->positions[i].records;
	return count;
}

static void review_judge_topic(struct review *r, struct inquiry *q,
			       struct metadata_response_topic *topic)
{
	const struct cluster_topic *t = cluster_state_topic(&r->state, topic->name);
	struct metadata_response one = *r->state.metadata;

	one.topics = topic;
	one.topics_count = 1;
	if (t && application_records(t) > 0)
		review_diagnose(r, q, (struct facts){.topic = topic_facts_read(q, &one, true)},
				application_records(t));
}

static void review_note_commits(struct review *r, const struct group_facts *g)
{
	struct finding f = {.arena = r->arena};
	struct lag_sum lag = {0};
	size_t count = 0;

	if (g->input_count == 0 || r->group_count++ >= GROUPS_SHOWN_MAX)
		return;
	for (size_t i = 0; i < g->input_count; i++) {
		count += g->inputs[i].at.committed >= 0;
		lag_sum_add(&lag, g->inputs[i].lag);
	}
	text_list_add(&r->commits, "group %s committed in %zu of %zu partitions; its lag is %s\n",
		      quote_name(&f, g->view.id), count, g->input_count,
		      timed_reader_lag_text(r->arena, lag));
}

static void review_judge_group(struct review *r, struct inquiry *q, const struct group_view *listed)
{
	struct group_facts g;
	struct broker_facts broker = r->broker;

	broker.group = listed->id;
	if (!group_view_reads_topics(listed))
		return;
	group_facts_init(&g, listed->id, q->arena);
	group_history_read(&g, q);
	if (group_look(&g, q, q->arena)) {
		group_facts_complete(&g, q);
		review_note_commits(r, &g);
		review_diagnose(r, q, (struct facts){.group = &g, .broker = &broker}, 0);
	} else if (!review_is_over(r)) {
		review_gap(r, "a group could not be read");
	}
	group_facts_fini(&g);
}

/* Metadata lists a broker for seconds after it has stopped, so this asks only the running ones. */
static void review_read_state(struct review *r, struct inquiry *q,
			      struct metadata_response *metadata, struct ids brokers)
{
	struct call *calls[LAB_ENDS_MAX];
	int32_t count = 0;

	for (int32_t i = 0; i < metadata->brokers_count; i++)
		if (ids_have(brokers, metadata->brokers[i].node_id))
			metadata->brokers[count++] = metadata->brokers[i];
	metadata->brokers_count = count;
	r->state = cluster_state_of(r->arena, metadata);
	inquiry_begin(q);
	for (int32_t i = 0; i < brokers.count; i++)
		calls[i] =
			admin_batch_add(&q->reader.batch, admin_groups_list_call(brokers.items[i]));
	for (int32_t i = 0; i < brokers.count; i++)
		timed_reader_await(&q->reader, calls[i]);
	if (!q->reader.is_cut_short && !review_is_over(r))
		r->groups = group_listing_of(calls, (size_t)brokers.count, r->arena);
	timed_reader_read(&q->reader, &r->state, STATE_OFFSETS, 100);
	inquiry_end(q);
	if (fact_is_missing(&r->state.facts.offsets) || r->groups.failure_count > 0 ||
	    q->reader.is_cut_short)
		review_gap(r, "some partitions or groups could not be read");
}

/* Each topic and group gets the limits of a whole inquiry, and its memory is freed at once. */
static void review_judge_all(struct review *r, struct ids brokers)
{
	struct metadata_response *metadata;
	struct inquiry q;
	struct arena scratch;

	if (client_sleep(r->client, SETTLE_MS) < 0 ||
	    admin_metadata(r->client, NULL, 0, r->arena, &metadata, NULL) < 0) {
		review_gap(r, "no broker responded");
		return;
	}
	inquiry_init(&q, r->client, r->arena, STEP_MS_MAX);
	review_read_state(r, &q, metadata, brokers);
	review_judge_clients(r, &q, brokers);
	if (r->written_count < 0)
		r->written_count = review_written_count(r);
	r->read_count = review_read_count(r);
	for (size_t i = 0;
	     i < r->groups.count + (size_t)metadata->topics_count && !review_is_over(r); i++) {
		arena_init(&scratch);
		inquiry_init(&q, r->client, &scratch, STEP_MS_MAX);
		if (i < r->groups.count)
			review_judge_group(r, &q, &r->groups.groups[i]);
		else
			review_judge_topic(r, &q, &metadata->topics[i - r->groups.count]);
		arena_fini(&scratch);
	}
}

/* Waiting for the others would only use up the time. */
static struct ids review_running_brokers(struct review *r, struct lab *lab)
{
	int32_t *ids = arena_array(r->arena, LAB_ENDS_MAX, sizeof(*ids)), count = 0;
	struct lab_status status;

	if (lab_load(lab, NULL) < 0 || ask_status(lab, &status, NULL) < 0)
		return (struct ids){0};
	for (const struct lab_node *n = lab->nodes; n < lab->nodes + lab->node_count; n++) {
		if (n->is_broker && status.nodes[n->end].state == NODE_RUNNING)
			ids[count++] = n->id;
		else if (n->is_broker)
			review_gap(r, arena_printf(r->arena, "broker %d is not running", n->id));
	}
	return (struct ids){.items = ids, .count = count};
}

struct review *review_judge(struct lab *lab, int64_t started_ms)
{
	struct review *r = arena_alloc(lab->arena, sizeof(*r));
	struct connection connection;

	*r = (struct review){.arena = lab->arena,
			     .watchdog.fire = review_watch,
			     .deadline_ms = clock_mono_ms() + REVIEW_MS_MAX,
			     .facts = {.started_ms = started_ms, .state = &r->state},
			     .commits = text_list_of(lab->arena, ""),
			     .client_count = -1,
			     .written_count = -1};
	supervise_take_signals(); /* those that ended the command */

	struct ids brokers = review_running_brokers(r, lab);

	if (brokers.count == 0 || lab_connect(lab, &connection, &(struct err){0}) < 0) {
		review_gap(r, "no broker responded");
		return r;
	}

	const enum say_level level = say_level();

	say_set_level(SAY_ERROR); /* the client's warnings become gaps */
	r->client = connection.client;
	review_watch(&r->watchdog);
	review_judge_all(r, brokers);
	client_timer_stop(r->client, &r->watchdog);
	connect_close(&connection);
	say_set_level(level);
	return r;
}

/* ---- Reporting ------------------------------------------------------------------------------- */

/* Appends the finding's text, and prints its JSON. */
static void review_add(struct out *text, const struct finding *f)
{
	size_t width = f->rule ? REVIEW_COLUMNS : TEXT_WIDTH_UNLIMITED;

	if (f->severity == SEVERITY_WARN || !output_is_quiet())
		report_finding(&(struct report){text, f->arena, width, true, true}, f);
	finding_print_json(f, false);
}

static void review_write_summary(const struct review *r, struct out *out, size_t warning_count)
{
	struct finding f = {.arena = r->arena};

	/* Without a finding, these are what the programmer can compare with the intention. */
	if (!r->causes) {
		out_text(out, r->commits.text);
		if (r->group_count > GROUPS_SHOWN_MAX)
			out_printf(out, "and %zu more groups\n", r->group_count - GROUPS_SHOWN_MAX);
	}
	out_printf(out, "%s warning%s from a fixed list of mistakes",
		   warning_count ? quote_count(&f, (int64_t)warning_count) : "no",
		   warning_count == 1 ? "" : "s");
	if (r->client_count >= 0)
		out_printf(out, "; %s client%s", quote_count(&f, r->client_count),
			   r->client_count == 1 ? "" : "s");
	else if (r->written_count >= 0)
		out_text(out, "; clients");
	if (r->written_count >= 0)
		out_printf(out, " wrote %s record%s", quote_count(&f, r->written_count),
			   r->written_count == 1 ? "" : "s");
	if (r->written_count >= 0 && r->read_count > 0)
		out_printf(out, " and fetched %s", quote_count(&f, r->read_count));
	out_byte(out, '\n');
}

static size_t review_write_causes(const struct review *r, struct out *text, enum severity severity)
{
	size_t count = 0;

	for (const struct review_cause *c = r->causes; c && !r->is_skipped; c = c->next) {
		struct finding f = c->worst;
		const char *noun = f.rule->scope == SCOPE_GROUP ? "group" : "topic";

		f.subject =
			arena_printf(r->arena, "%s%s", f.subject, quote_more(&f, c->count, noun));
		if (f.severity == severity) {
			review_add(text, &f);
			count++;
		}
	}
	return count;
}

size_t review_print(const struct review *r, const char *json_path)
{
	const struct finding note = {.arena = r->arena,
				     .check = "evidence",
				     .severity = SEVERITY_INFO,
				     .subject = r->is_skipped ? "no review" : "partial review",
				     .message = r->is_skipped ? "a signal interrupted it" : r->gap};
	struct out text, json;

	out_init(&text, SIZE_MAX / 2);
	out_init(&json, SIZE_MAX / 2);
	print_capture(&json, NULL);

	size_t warning_count = review_write_causes(r, &text, SEVERITY_WARN);

	review_write_causes(r, &text, SEVERITY_INFO);
	if (note.message)
		review_add(&text, &note);
	if (!r->is_skipped && r->state.metadata && !output_is_quiet())
		review_write_summary(r, &text, warning_count);
	print_capture(NULL, NULL);
	print_error_bytes(text.data, text.len);

	int fd = json_path ? open(json_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666) : -1;

	if (json_path && (fd < 0 || write(fd, json.data, json.len) != (ssize_t)json.len))
		warning(WARN_EVENT, "cannot write %s: %s", json_path, strerror(errno));
	if (fd >= 0)
		close(fd);
	out_fini(&text);
	out_fini(&json);
	return warning_count;
}
