/* Reports the errors that brokers have recorded for their clients, with one finding for each code.
 * The causes and remedies are those of known_errors.def. */
#include "client/admin/rights.h"
#include "client/denials.h"
#include "cluster/state.h"
#include "diagnosis/known_errors.h"
#include "diagnosis/review_rules.h"

/* Some libraries detect a broker's version by trying an old request. */
#define OBSOLETE_COUNT_MIN 3
/* More than the protocol has. */
#define CODES_MAX 256
/* Of a request that was too large to be read, so that its topic is also unknown. */
#define API_UNREAD (-1)

/* Which rule reports an error. */
enum error_class {
	ERROR_OMITTED,
	ERROR_DENIAL,
	ERROR_REFUSAL,
	ERROR_OBSOLETE,
	ERROR_OTHER,
	ERROR_NEARBY,
};

struct error_case {
	const struct node_activity_client *client;
	const struct node_activity_error *error; /* the worst */
	int count;                               /* of all cases with its code */
};

/* ---- Denials --------------------------------------------------------------------------------- */

/* The operation that a producer or consumer needs for this request; NULL for other requests. */
static const char *denied_operation(const struct node_activity_error *e)
{
	switch (e->api_key) {
	case API_PRODUCE:
	case API_ADD_PARTITIONS_TO_TXN:
	case API_INIT_PRODUCER_ID:
	case API_END_TXN: return "Write";
	case API_ADD_OFFSETS_TO_TXN:
	case API_TXN_OFFSET_COMMIT:
		return e->error_code == KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED ? "Write"
										   : "Read";
	case API_FETCH:
	case API_SHARE_FETCH:
	case API_JOIN_GROUP:
	case API_OFFSET_COMMIT:
	case API_CONSUMER_GROUP_HEARTBEAT:
	case API_SHARE_GROUP_HEARTBEAT:
	case API_STREAMS_GROUP_HEARTBEAT: return "Read";
	default: return NULL;
	}
}

/* The option of `kavka acls` for the resource; NULL unless the error is a denial of that one. */
static const char *denied_option(const struct node_activity_error *e)
{
	switch (e->error_code) {
	case KERR_TOPIC_AUTHORIZATION_FAILED: return e->resource.type == ACL_TOPIC ? "topic" : NULL;
	case KERR_GROUP_AUTHORIZATION_FAILED: return e->resource.type == ACL_GROUP ? "group" : NULL;
	case KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
		return e->resource.type == ACL_TRANSACTIONAL_ID ? "transactional-id" : NULL;
	default: return NULL;
	}
}

/* An idempotent producer that may write no topic gets no producer id, so it sends no Produce. */
static bool is_producer_id_denial(const struct node_activity_error *e)
{
	return e->api_key == API_INIT_PRODUCER_ID &&
	       e->error_code == KERR_CLUSTER_AUTHORIZATION_FAILED;
}

/* A client without any ACL does not get beyond these. */
static bool is_lookup(const struct node_activity_error *e)
{
	return e->api_key == API_METADATA || e->api_key == API_FIND_COORDINATOR;
}

/* Whether a denial stops a producer or consumer. Monitoring tools do without other requests. */
static bool denial_blocks(const struct node_activity_error *e)
{
	return is_producer_id_denial(e) ||
	       (denied_option(e) && (is_lookup(e) || denied_operation(e)));
}

/* Whether the client has since done what it was denied. */
static bool denial_is_lifted(const struct node_activity_client *c,
			     const struct node_activity_error *e)
{
	if (is_producer_id_denial(e))
		return activity_use_age_ms(c, STR_NULL, true, false) < e->series.last_age_ms;

	struct str operation = str_of(denied_operation(e));

	return e->resource.type == ACL_TOPIC &&
	       activity_use_age_ms(c, e->resource.name, !str_is(operation, "Read"),
				   !str_is(operation, "Write")) < e->series.last_age_ms;
}

/* ---- Selecting ------------------------------------------------------------------------------- */

/* kavka's commands look up names and try optional reads each time that they run. */
static bool error_is_of_probe(const struct node_activity_client *c,
			      const struct node_activity_error *e)
{
	if (!str_is(c->software_name, "kavka"))
		return false;
	return is_lookup(e) || (e->api_key == API_FETCH && denied_option(e));
}

static enum error_class error_class_of(const struct broker_facts *b,
				       const struct node_activity_client *c,
				       const struct node_activity_error *e)
{
	const struct api *api = api_by_key(e->api_key);
	bool continues = series_continues(&e->series);

	if (error_is_of_probe(c, e) || (denial_blocks(e) && denial_is_lifted(c, e)))
		return ERROR_OMITTED;
	if (denial_blocks(e) && continues)
		return ERROR_DENIAL;
	switch (e->error_code) {
	/* Clients retry these routinely, or find that nothing was left to do. */
	case KERR_NOT_CONTROLLER:
	case KERR_REPLICA_NOT_AVAILABLE:
	case KERR_OFFSET_NOT_AVAILABLE:
	case KERR_UNSTABLE_OFFSET_COMMIT:
	case KERR_STALE_MEMBER_EPOCH:
	case KERR_SHARE_SESSION_NOT_FOUND:
	case KERR_INVALID_SHARE_SESSION_EPOCH:
	case KERR_UNKNOWN_SUBSCRIPTION_ID:
	case KERR_DUPLICATE_SEQUENCE_NUMBER:
	case KERR_TOPIC_ALREADY_EXISTS:
	case KERR_ELECTION_NOT_NEEDED:
	case KERR_SECURITY_DISABLED: return ERROR_OMITTED;
	/* Brokers learn of a new topic at different times. */
	case KERR_UNKNOWN_TOPIC_ID:
	case KERR_INCONSISTENT_TOPIC_ID: return continues ? ERROR_OTHER : ERROR_OMITTED;
	case KERR_UNKNOWN_TOPIC_OR_PARTITION:
		if (e->resource.type == ACL_TOPIC &&
		    !cluster_state_topic(b->state, e->resource.name))
			return ERROR_OTHER;
		/* The topic exists now, but may lack the partition. */
		return continues && denied_operation(e) ? ERROR_OTHER : ERROR_OMITTED;
	case KERR_MESSAGE_TOO_LARGE:
	case KERR_RECORD_LIST_TOO_LARGE:
	case KERR_INVALID_TIMESTAMP:
	case KERR_INVALID_RECORD:
	case KERR_CORRUPT_MESSAGE:
	case KERR_UNSUPPORTED_COMPRESSION_TYPE:
		return e->api_key == API_PRODUCE ? ERROR_REFUSAL : ERROR_OTHER;
	case KERR_UNSUPPORTED_VERSION:
		if (!api || e->api_version >= api->min_version)
			return ERROR_OTHER;
		return e->series.count >= OBSOLETE_COUNT_MIN ? ERROR_OBSOLETE : ERROR_OMITTED;
	default: return ERROR_OTHER;
	}
}

bool error_concerns_target(const struct facts *facts, const struct node_activity_client *c,
			   const struct node_activity_error *e)
{
	const struct broker_facts *b = facts->broker;
	const struct group_member *m = member_of(facts, &c->sender);
	bool is_of_writer = e->resource.type == ACL_TRANSACTIONAL_ID || e->api_key == API_UNREAD;

	if (!broker_facts_have_target(b) || resource_is(&e->resource, ACL_TOPIC, b->topic) ||
	    resource_is(&e->resource, ACL_GROUP, b->group))
		return true;
	for (int32_t i = 0; is_of_writer && i < c->writes_count; i++)
		if (str_eq(c->writes[i], b->topic))
			return true;
	for (unsigned i = 0; m && e->api_key != API_PRODUCE && i < m->topic_count; i++)
		if (resource_is(&e->resource, ACL_TOPIC, m->topics[i]))
			return true;
	return false;
}

/* Whether no client writes the diagnosed topic, and the diagnosed group has no members. */
static bool target_is_unused(const struct facts *facts)
{
	const struct broker_facts *b = facts->broker;

	for (int32_t i = 0; !str_is_null(b->topic) && i < b->activity.clients_count; i++)
		if (activity_use_age_ms(&b->activity.clients[i], b->topic, true, false) < MINUTE_MS)
			return false;
	return !facts->group || facts->group->view.member_count == 0;
}

/* A client leaves a topic that it cannot look up out of its subscription, and one that fails
 * before it uses any topic may be the target's missing producer or consumer. */
static bool error_is_nearby(const struct facts *facts, const struct node_activity_client *c,
			    const struct node_activity_error *e, bool is_unused)
{
	bool may_be_missing = is_unused && c->writes_count + c->reads_count == 0 &&
			      e->series.last_age_ms < 5 * MINUTE_MS;

	if (e->api_key == API_INIT_PRODUCER_ID || e->api_key == API_UNREAD)
		return may_be_missing && !str_is_null(facts->broker->topic);
	return e->api_key == API_METADATA && (may_be_missing || member_of(facts, &c->sender));
}

/* Keeps `cases` in order, the worst first. It has room for one more than CODES_MAX. */
static size_t cases_add(struct error_case *cases, size_t count,
			const struct node_activity_client *c, const struct node_activity_error *e)
{
	struct error_case added = {c, e, 1};
	size_t i = 0;

	while (i < count && cases[i].error->error_code != e->error_code)
		i++;
	if (i == count) {
		count++;
	} else {
		added.count = ++cases[i].count;
		if (!series_is_worse(&e->series, &cases[i].error->series))
			return count;
	}
	for (; i > 0 && series_is_worse(&e->series, &cases[i - 1].error->series); i--)
		cases[i] = cases[i - 1];
	cases[i] = added;
	return MIN(count, (size_t)CODES_MAX);
}

/* ---- Reporting ------------------------------------------------------------------------------- */

static void advise_acl_review(struct finding *f, const struct node_activity_error *e)
{
	finding_advise(f, "review the ACLs");
	finding_command(f, "acls list --%s %.*s --resource-pattern-type match", denied_option(e),
			STR(e->resource.name));
}

static void report_denial(struct finding *f, const struct error_case *worst, const char *sender,
			  const char *series)
{
	const struct node_activity_error *e = worst->error;
	const char *operation = denied_operation(e);
	const char *denied = f->severity == SEVERITY_WARN ? "is denied" : "was denied";

	evidence_text(f, "operation", str_of(operation));
	if (is_producer_id_denial(e)) {
		finding_state(f, f->severity, CAUSE_PROVEN, f->subject,
			      "%s %s a producer id, for lack of Write on any topic: %s", sender,
			      denied, series);
		finding_advise(f, "if it should have access, allow it Write on its topics");
		return;
	}
	finding_state(f, f->severity, CAUSE_PROVEN, f->subject, "%s %s %s %s: %s", sender, denied,
		      operation ? arena_printf(f->arena, "%s on", operation) : "access to",
		      activity_resource_text(&e->resource, f->arena), series);
	if (operation) {
		finding_advise(f, "if it should have access");
		finding_command(f, "acls add --%s %.*s --allow-principal %.*s --operation %s",
				denied_option(e), STR(e->resource.name),
				STR(worst->client->sender.principal), operation);
		if (rights_name_needs_force(e->resource.name))
			advice_add(f->command, "--force");
	} else {
		advise_acl_review(f, e);
	}
}

static void report_case(struct finding *f, const struct error_case *worst, enum error_class class)
{
	const struct node_activity_error *e = worst->error;
	const struct known_error known = known_error_of(e->error_code);
	const struct api *api = api_by_key(e->api_key);
	const char *request = api ? api->name : "a request";
	const char *resource = activity_resource_text(&e->resource, f->arena);
	const char *sender = cite_sender(f, &worst->client->sender);
	const char *series = cite_series(f, &e->series, worst->count);
	bool is_optional = denials_covers(e->error_code) && !is_lookup(e) && !denied_operation(e);

	f->severity = warn_if(series_continues(&e->series) && !is_optional);
	f->subject = resource ? quote_name(f, e->resource.name)
			      : sender_subject(f, &worst->client->sender);
	evidence_text(f, "error", str_of(known.title));
	evidence_text(f, "api", str_of(request));
	evidence_text(f, "resource", resource ? e->resource.name : STR_NULL);
	finding_advise(f, "%s", known.remedy);
	if (is_optional && denied_option(e)) /* that remedy is for producers and consumers */
		advise_acl_review(f, e);
	if (denial_blocks(e)) {
		report_denial(f, worst, sender, series);
	} else if (e->api_key == API_UNREAD) {
		finding_state(f, f->severity, CAUSE_PROVEN, f->subject,
			      "%s was disconnected for a request above the broker's size limit: %s",
			      sender, series);
		finding_advise(f, "send less at once, or raise socket.request.max.bytes; the "
				  "broker's log has the size and the limit");
	} else if (class == ERROR_REFUSAL) {
		finding_state(f, f->severity, CAUSE_PROVEN, f->subject,
			      "records from %s were refused with %s: %s", sender, known.title,
			      series);
	} else if (class == ERROR_OBSOLETE && api) {
		bool has_ended = series_has_ended(&e->series);

		finding_state(f, warn_if(!has_ended), CAUSE_PROVEN, f->subject,
			      "%s %s too old: it sent %s version %d, below the minimum of %d, %s",
			      sender, has_ended ? "was" : "is", request, e->api_version,
			      api->min_version, series);
		evidence_int(f, "apiVersion", e->api_version);
	} else {
		/* The error is proven, but the table has only its usual cause. */
		finding_state(f, f->severity, CAUSE_LIKELY, f->subject,
			      "%s got %s for %s%s%s, %s. %.*s", sender, known.title, request,
			      resource ? " on " : "", resource ? resource : "", series,
			      (int)strlen(known.cause) - 1, known.cause);
	}
}

static void report_errors(const struct facts *facts, struct finding *f, enum error_class class)
{
	const struct node_activity *a = &facts->broker->activity;
	struct error_case cases[CODES_MAX + 1];
	bool is_unused = target_is_unused(facts);
	bool counts_refusals = facts->review && class == ERROR_REFUSAL;
	size_t count = 0;

	for (int32_t i = 0; i < a->clients_count; i++) {
		const struct node_activity_client *c = &a->clients[i];

		for (int32_t j = 0; j < c->errors_count; j++) {
			const struct node_activity_error *e = &c->errors[j];
			enum error_class its = error_class_of(facts->broker, c, e);

			if (error_has_reason(facts, c, e))
				continue;
			if (its != ERROR_OMITTED && !error_concerns_target(facts, c, e))
				its = error_is_nearby(facts, c, e, is_unused) ? ERROR_NEARBY
									      : ERROR_OMITTED;
			if (its == class && (!counts_refusals || review_reports_refusal(c, e)))
				count = cases_add(cases, count, c, e);
		}
	}
	for (size_t i = 0; i < count; i++) {
		f = finding_next(f);
		report_case(f, &cases[i], class);
		if (counts_refusals)
			review_refusal(f, cases[i].client, cases[i].error, cases[i].count);
	}
}

void rule_continuing_denial(const struct facts *facts, struct finding *f)
{
	report_errors(facts, f, ERROR_DENIAL);
}

void rule_refused_records(const struct facts *facts, struct finding *f)
{
	report_errors(facts, f, ERROR_REFUSAL);
}

void rule_obsolete_client(const struct facts *facts, struct finding *f)
{
	report_errors(facts, f, ERROR_OBSOLETE);
}

void rule_client_error(const struct facts *facts, struct finding *f)
{
	report_errors(facts, f, ERROR_OTHER);
}

void rule_nearby_error(const struct facts *facts, struct finding *f)
{
	report_errors(facts, f, ERROR_NEARBY);
	for (; f && f->message; f = f->next)
		finding_state(f, SEVERITY_INFO, f->certainty, f->subject,
			      "this may be unrelated: %s", f->message);
}
