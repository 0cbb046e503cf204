/* The causes that only a broker can see: leaks, failed logins, deletions and rebalances. */
#include "diagnosis/broker_rules.h"

#include "diagnosis/group_rules.h"
#include "wire/history.h"

#include <ctype.h>
#include <stdlib.h>

/* Anything older is not part of the incident. */
#define RECENT_MS (15 * MINUTE_MS)

/* A client library retries a person's mistake several times within seconds. */
#define CONTINUING_COUNT_MIN 5
#define CONTINUING_SPAN_MS_MIN 15000
/* A series has ended after this many of its mean intervals, but not within the minimum. */
#define SERIES_END_INTERVALS 3
#define SERIES_END_MS_MIN 30000

/* A healthy client has one or two connections to each broker. */
#define LEAK_CONNECTIONS_MIN 100
#define LEAK_CONNECTIONS_PER_BROKER_MIN 20
/* A leak has stopped after a pause of a tenth of its age, but not within this minimum. */
#define LEAK_PAUSE_MS_MIN ((int64_t)5000)
/* Longer than the clients of one host take to start. */
#define LEAK_OBSERVED_MINUTES_MIN 5

bool series_has_ended(const struct node_activity_series *s)
{
	int64_t interval_ms = (s->first_age_ms - s->last_age_ms) / MAX(s->count - 1, (int64_t)1);

	return s->last_age_ms > RECENT_MS || (s->last_age_ms > SERIES_END_MS_MIN &&
					      s->last_age_ms / SERIES_END_INTERVALS > interval_ms);
}

bool series_continues(const struct node_activity_series *s)
{
	return s->count >= CONTINUING_COUNT_MIN &&
	       s->first_age_ms - s->last_age_ms >= CONTINUING_SPAN_MS_MIN && !series_has_ended(s);
}

bool series_is_worse(const struct node_activity_series *s, const struct node_activity_series *than)
{
	if (series_continues(s) != series_continues(than))
		return series_continues(s);
	return s->count > than->count;
}

const struct group_member *member_of(const struct facts *facts,
				     const struct node_activity_sender *s)
{
	for (unsigned i = 0; facts->group && i < facts->group->view.member_count; i++) {
		const struct group_member *m = &facts->group->view.members[i];

		if (sender_is(s, m->client_id, m->host) ||
		    (member_may_have_moved(m) && str_eq(m->client_id, s->client_id)))
			return m;
	}
	return NULL;
}

/* ---- Quoting: these also add the evidence ---------------------------------------------------- */

const char *sender_subject(struct finding *f, const struct node_activity_sender *s)
{
	return quote_name(f, s->client_id.len > 0 ? s->client_id : s->host);
}

const char *cite_sender(struct finding *f, const struct node_activity_sender *s)
{
	const char *client = s->client_id.len > 0 ? quote_name(f, s->client_id) : "a client";

	evidence_text(f, "principal", s->principal.len > 0 ? s->principal : STR_NULL);
	evidence_text(f, "host", s->host);
	evidence_text(f, "clientId", s->client_id);
	if (s->principal.len == 0)
		return arena_printf(f->arena, "%s at %s", client, quote_name(f, s->host));
	return arena_printf(f->arena, "%s (%s at %s)", client, quote_name(f, s->principal),
			    quote_name(f, s->host));
}

const char *cite_cases(struct finding *f, int count)
{
	evidence_int(f, "cases", count);
	return count > 1 ? arena_printf(f->arena, "; the worst of %d cases", count) : "";
}

const char *cite_series(struct finding *f, const struct node_activity_series *s, int case_count)
{
	const char *last = quote_duration(f, s->last_age_ms);

	evidence_int(f, "count", s->count);
	evidence_int(f, "firstAgeMs", s->first_age_ms);
	evidence_int(f, "lastAgeMs", s->last_age_ms);
	if (s->count == 1)
		return arena_printf(f->arena, "once, %s ago%s", last, cite_cases(f, case_count));
	return arena_printf(f->arena, "%s times in %s, last %s ago%s", quote_count(f, s->count),
			    quote_duration(f, s->first_age_ms), last, cite_cases(f, case_count));
}

/* ---- Leaked connections ---------------------------------------------------------------------- */

/* Libraries number their default ids, so leaked clients are producer-1, producer-2 and so on. */
static struct node_activity_sender application_of(struct node_activity_sender s)
{
	while (s.client_id.len > 0 && isdigit((unsigned char)s.client_id.data[s.client_id.len - 1]))
		s.client_id.len--;
	return s;
}

static int application_order(const void *a, const void *b)
{
	const struct node_activity_client *x = a, *y = b;
	const struct node_activity_sender of_x = application_of(x->sender);
	const struct node_activity_sender of_y = application_of(y->sender);

	return activity_sender_order(&of_x, &of_y);
}

static int64_t application_connections(const struct node_activity *a,
				       const struct node_activity_client *like)
{
	int64_t count = 0;

	for (int32_t i = 0; i < a->clients_count; i++)
		if (application_order(&a->clients[i], like) == 0)
			count += a->clients[i].connections;
	return count;
}

/* Restarts keep the number of connections, and a start raises it only for a while. */
static bool application_keeps_growing(const struct broker_facts *b,
				      const struct node_activity_client *like)
{
	int64_t later = application_connections(&b->activity, like);

	for (size_t i = BROKER_EARLIER_LOOKS; i-- > 0;) {
		int64_t count = application_connections(&b->earlier[i], like);

		if (count >= later)
			return false;
		later = count;
	}
	return later >= LEAK_CONNECTIONS_MIN;
}

static bool connections_are_idle(const struct node_activity_client *c, size_t broker_count)
{
	int64_t open = c->connections;

	return open >= LEAK_CONNECTIONS_MIN &&
	       open >= LEAK_CONNECTIONS_PER_BROKER_MIN * (int64_t)broker_count &&
	       c->unused_connections > open * 2 / 3;
}

/* A pool opens its connections together, or closes them again. Even a leaked client may close its
 * bootstrap connection. Idle clients that are starting or restarting also pass this test. */
static bool connections_may_leak(const struct node_activity_client *c)
{
	int64_t pause_ms_max = MAX(c->oldest_connection_ms / 10, LEAK_PAUSE_MS_MIN);

	return c->newest_connection_ms <= MIN(pause_ms_max, RECENT_MS) &&
	       c->newest_connection_ms <= c->oldest_connection_ms / 2 &&
	       c->closed_connections <= 2 * (int64_t)c->connections;
}

/* Named after the client id with most of the connections, or else "producer-*". */
static struct node_activity_client application_sum(const struct node_activity_client *rows,
						   size_t count, struct arena *arena)
{
	struct node_activity_client sum = {.sender = application_of(rows->sender)};

	sum.sender.client_id = str_of(arena_printf(arena, "%.*s*", STR(sum.sender.client_id)));
	for (size_t i = 0; i < count; i++)
		activity_add_connections(&sum, &rows[i]);
	for (size_t i = 0; i < count; i++)
		if (rows[i].connections > sum.connections / 2)
			return rows[i];
	return sum;
}

struct leak {
	struct node_activity_client client; /* without connections: there is none */
	int64_t growth;                     /* during the observation */
	bool is_confirmed;
};

/* `rows` are those of one application. */
static struct leak leak_of(const struct broker_facts *b, const struct node_activity_client *rows,
			   size_t count, struct arena *arena)
{
	struct leak leak = {.client = application_sum(rows, count, arena)};

	if (!connections_are_idle(&leak.client, b->broker_count))
		return (struct leak){0};
	if (b->earlier_count == BROKER_EARLIER_LOOKS) {
		leak.growth = application_connections(&b->activity, rows) -
			      application_connections(b->earlier, rows);
		/* Its new connections have only replaced others. */
		if (leak.growth <= 0 && leak.client.newest_connection_ms < b->observed_ms)
			return (struct leak){0};
		leak.is_confirmed = b->observed_ms >= LEAK_OBSERVED_MINUTES_MIN * MINUTE_MS &&
				    application_keeps_growing(b, rows);
	}
	return leak.is_confirmed || connections_may_leak(&leak.client) ? leak : (struct leak){0};
}

static struct leak worst_leak(const struct broker_facts *b, struct arena *arena)
{
	size_t count = (size_t)b->activity.clients_count;
	struct node_activity_client *rows =
		arena_memdup(arena, b->activity.clients, count * sizeof(*rows));
	struct leak worst = {0};

	qsort(rows, count, sizeof(*rows), application_order);
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && application_order(&rows[first], &rows[end]) == 0)
			end++;

		const struct leak leak = leak_of(b, &rows[first], end - first, arena);

		if (leak.is_confirmed > worst.is_confirmed ||
		    (leak.is_confirmed == worst.is_confirmed &&
		     leak.client.connections > worst.client.connections))
			worst = leak;
	}
	return worst;
}

void rule_connection_leak(const struct facts *facts, struct finding *f)
{
	const struct broker_facts *b = facts->broker;

	if (broker_facts_have_target(b) || b->activity.clients_count == 0)
		return;

	const struct leak leak = worst_leak(b, f->arena);
	const struct node_activity_client *c = &leak.client;
	const char *growth = "";

	if (c->connections == 0)
		return;
	if (leak.growth > 0) {
		growth = arena_printf(f->arena, "; their number grew by %s in the last %s",
				      quote_count(f, leak.growth),
				      quote_duration(f, b->observed_ms));
		evidence_int(f, "addedConnections", leak.growth);
	}
	finding_state(f, warn_if(leak.is_confirmed), CAUSE_LIKELY, sender_subject(f, &c->sender),
		      "%s %s connections: it has accumulated %s in %s, of which %s are idle%s",
		      cite_sender(f, &c->sender), leak.is_confirmed ? "leaks" : "may leak",
		      quote_count(f, c->connections), quote_duration(f, c->oldest_connection_ms),
		      quote_count(f, c->unused_connections), growth);
	evidence_int(f, "connections", c->connections);
	evidence_int(f, "unusedConnections", c->unused_connections);
	finding_advise(f, "reuse one client in that application, or close each after use");
	if (b->observed_ms < LEAK_OBSERVED_MINUTES_MIN * MINUTE_MS) {
		finding_advise(f, "%s; to rule out a deployment", f->advice);
		finding_command(f, "doctor --observe %dm", LEAK_OBSERVED_MINUTES_MIN);
	}
}

/* ---- Failing logins -------------------------------------------------------------------------- */

/* Connections from before a change of password keep working, so only a new one counts. */
static bool login_has_recovered(const struct node_activity *a,
				const struct node_activity_failed_login *login)
{
	for (int32_t i = 0; i < a->clients_count; i++) {
		const struct node_activity_client *c = &a->clients[i];
		int64_t age_ms = c->connections > 0 ? c->newest_connection_ms : c->idle_ms;
		struct node_activity_sender failed = login->sender;

		/* A mistyped name or a rejected mechanism leaves the user unknown. */
		if (failed.principal.len == 0)
			failed.principal = c->sender.principal;
		/* A failed TLS handshake also leaves the client id unknown. */
		if (failed.client_id.len == 0 && !series_continues(&login->series))
			failed.client_id = c->sender.client_id;
		if (activity_sender_order(c, &failed) == 0 && age_ms < login->series.last_age_ms)
			return true;
	}
	return false;
}

static void report_logins(struct finding *f, const struct node_activity *a, bool have_id)
{
	const struct node_activity_failed_login *worst = NULL;
	int count = 0;

	for (int32_t i = 0; i < a->failed_logins_count; i++) {
		const struct node_activity_failed_login *login = &a->failed_logins[i];

		if ((login->sender.client_id.len > 0) != have_id || login_has_recovered(a, login))
			continue;
		count++;
		if (!worst || series_is_worse(&login->series, &worst->series))
			worst = login;
	}
	if (!worst)
		return;

	const char *sender = cite_sender(f, &worst->sender);
	bool continues = series_continues(&worst->series);

	finding_state(f, warn_if(continues), CAUSE_PROVEN, sender_subject(f, &worst->sender),
		      "%s %s to log in on listener %s (%s): %s", sender,
		      continues ? "keeps failing" : "failed", quote_name(f, worst->listener),
		      quote_name(f, worst->reason), cite_series(f, &worst->series, count));
	evidence_text(f, "listener", worst->listener);
	evidence_text(f, "reason", worst->reason);
	finding_advise(f, "correct that client's security configs");
}

/* Failures before the first request, as of a port scanner, must not hide those of a client. */
void rule_failing_login(const struct facts *facts, struct finding *f)
{
	report_logins(f, &facts->broker->activity, true);
	report_logins(finding_next(f), &facts->broker->activity, false);
}

/* ---- Events ---------------------------------------------------------------------------------- */

static bool event_is(const struct node_activity_event *e, const char *kind)
{
	return e->kind == activity_kind_of(kind);
}

const struct node_activity_event *change_of(const struct facts *facts, const char *action,
					    int8_t resource_type, struct str name)
{
	const struct node_activity *a = facts->broker ? &facts->broker->activity : NULL;

	for (int32_t i = 0; a && i < a->changes_count; i++)
		if (event_is(&a->changes[i], action) &&
		    resource_is(&a->changes[i].resource, resource_type, name))
			return &a->changes[i];
	return NULL;
}

/* The deletion that explains the topic's present state, or NULL. */
static const struct node_activity_event *deletion_of(const struct broker_facts *b, struct str topic,
						     bool is_missing)
{
	for (int32_t i = 0; i < b->activity.changes_count; i++) {
		const struct node_activity_event *e = &b->activity.changes[i];

		if (!resource_is(&e->resource, ACL_TOPIC, topic))
			continue;
		/* The last deletion went unrecorded: do not blame an earlier one. */
		if (is_missing && event_is(e, ACTION_CREATE_TOPIC))
			return NULL;
		if (event_is(e, ACTION_DELETE_TOPIC))
			return e;
	}
	return NULL;
}

void rule_topic_deleted(const struct facts *facts, struct finding *f)
{
	const struct broker_facts *b = facts->broker;
	const struct group_facts *g = facts->group;
	const struct node_activity_event *e = deletion_of(b, b->topic, b->is_topic_missing);
	const bool is_harmful = e && b->is_topic_missing;
	bool is_missing = b->is_topic_missing;

	/* Whether a missing topic harms the group is for the rules of groups to say. */
	for (size_t i = 0; g && !e && i < g->topic_count; i++) {
		is_missing = g->topics[i].is_missing;
		e = deletion_of(b, g->topics[i].name, is_missing);
		if (e && !is_missing && e->age_ms > HOUR_MS)
			e = NULL;
	}
	if (!e)
		return;
	finding_state(f, warn_if(is_harmful), CAUSE_PROVEN, quote_name(f, e->resource.name),
		      "%s deleted the topic %s ago%s", cite_sender(f, &e->sender),
		      quote_duration(f, e->age_ms), is_missing ? "" : ", and it was created again");
	evidence_int(f, "ageMs", e->age_ms);
}

static const struct trigger {
	const char *kind;
	const char *text; /* follows the member */
	bool is_departure;
} triggers[] = {
	{TRIGGER_JOINED, "joined", false},
	{TRIGGER_REJOINED, "rejoined", false},
	{TRIGGER_MEMBER_CHANGED, "changed its subscription or metadata", false},
	{TRIGGER_LEFT, "left", true},
	{TRIGGER_SESSION_TIMEOUT, "sent no heartbeat within its session timeout", true},
	{TRIGGER_REBALANCE_TIMEOUT, "exceeded its rebalance timeout", true},
};

/* NULL: no member caused it. */
static const struct trigger *trigger_of(const struct node_activity_event *e)
{
	for (size_t i = 0; i < ARRAY_LEN(triggers); i++)
		if (event_is(e, triggers[i].kind))
			return &triggers[i];
	return NULL;
}

static bool event_is_departure(const struct node_activity_event *e)
{
	return trigger_of(e) && trigger_of(e)->is_departure;
}

static const char *cite_trigger(struct finding *f, const struct node_activity_event *e)
{
	const struct trigger *trigger = trigger_of(e);
	const char *text = activity_kind_name(e->kind);

	evidence_text(f, "trigger", str_of(text));
	evidence_int(f, "ageMs", e->age_ms);
	if (trigger)
		text = arena_printf(f->arena, "%s %s", cite_sender(f, &e->sender), trigger->text);
	else
		text = arena_printf(f->arena, "the trigger was %s", text);
	if (e->text.len == 0)
		return text;
	return arena_printf(f->arena, "%s: %s", text, quote_name(f, e->text));
}

/* A deployment has the same triggers as a fault, so the rules of groups decide about a warning. */
void rule_rebalance_trigger(const struct facts *facts, struct finding *f)
{
	const struct broker_facts *b = facts->broker;
	const struct node_activity_event *cited = NULL, *oldest = NULL;
	int count = 0, recorded_count = 0;

	for (int32_t i = 0; i < b->activity.rebalances_count; i++) {
		const struct node_activity_event *e = &b->activity.rebalances[i];

		if (!resource_is(&e->resource, ACL_GROUP, b->group))
			continue;
		recorded_count++;
		if (e->age_ms > RECENT_MS)
			continue;
		count++;
		oldest = e;
		/* A departure also explains the joins that follow it. */
		if (!cited || (!event_is_departure(cited) && event_is_departure(e)))
			cited = e;
	}
	/* Every group starts with a join. */
	if (!cited || (recorded_count == 1 && event_is(cited, TRIGGER_JOINED)))
		return;
	finding_state(f, SEVERITY_INFO, CAUSE_PROVEN, quote_name(f, b->group),
		      "%d rebalance%s in %s; %s ago, %s", count, count == 1 ? "" : "s",
		      quote_duration(f, oldest->age_ms), quote_duration(f, cited->age_ms),
		      cite_trigger(f, cited));
	evidence_int(f, "rebalances", count);
}
