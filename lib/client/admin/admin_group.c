/* The group reader works in rounds, and normally needs one. A round has two phases:
 *
 *	locate	FindCoordinator for the groups whose coordinator is not known
 *	read	to each coordinator, one request of each API for all its groups
 *
 * Only the matching API describes a group, so a group of unknown type goes into the requests of all
 * types at once. Responses are evaluated when a phase is complete. A group takes part in another
 * round if its type is not the expected one, or, after a backoff, if its coordinator failed. */
#include "client/admin/admin.h"
#include "client/admin/admin_group_int.h"
#include "client/client_int.h"

#include <stdlib.h>

/* Groups in one request, which bounds the size of its response. */
#define BATCH_GROUPS_MAX 1000

struct group_outcome {
	const struct call *call; /* NULL: not requested in this round */
	struct group_entry entry;
};

struct group_progress {
	struct group_view *view;
	bool is_finished;
	struct group_outcome *outcomes; /* of this round, by step */
};

struct group_batch {
	struct group_reader *reader;
	enum group_step step;
	struct group_progress **groups; /* sorted by id */
	struct group_request request;
};

static void reader_locate(struct timer *t);
static void reader_read(struct group_reader *r);
static void reader_evaluate(struct group_reader *r);
static void batch_done(struct call *call);

void group_reader_start(struct group_reader *r)
{
	admin_batch_init(&r->round, r->client, r->query.fails_fast);
	r->groups = arena_array(r->arena, r->count + 1, sizeof(*r->groups));
	for (size_t i = 0; i < r->count; i++)
		r->groups[i] = (struct group_progress){&r->views[i],
						       .is_finished = r->views[i].error != NULL};
	/* Metadata for the coordinators' addresses shares the round trip of FindCoordinator. */
	if (!r->client->meta.is_known)
		meta_refresh_missing(r->client);
	r->begun_ms = client_now(r->client);
	r->timer.fire = reader_locate;
	client_timer_start(r->client, &r->timer, 0);
}

static void reader_clear_round(struct group_reader *r)
{
	admin_batch_fini(&r->round);
	admin_batch_init(&r->round, r->client, r->query.fails_fast);
}

void group_reader_stop(struct group_reader *r)
{
	client_timer_stop(r->client, &r->timer);
	reader_clear_round(r);
}

static bool reader_is_done(void *ctx)
{
	const struct group_reader *r = ctx;

	return r->is_done;
}

int group_reader_wait(struct group_reader *r, int64_t limit_ms)
{
	int rc = client_wait(r->client, reader_is_done, r, limit_ms);

	group_reader_stop(r);
	return rc;
}

int admin_groups_read(struct client *c, const struct group_query *query, struct group_view *views,
		      size_t count, struct arena *arena, struct err *err)
{
	struct group_reader r = {
		.client = c, .query = *query, .views = views, .count = count, .arena = arena};
	int rc;

	group_reader_start(&r);
	rc = admin_batch_wait(&r.round, reader_is_done, &r);
	group_reader_stop(&r);
	return rc < 0 ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

int admin_group_offsets(struct client *c, struct str group, const struct position *wanted,
			size_t wanted_count, struct arena *arena, struct position **out,
			size_t *count, struct err *err)
{
	const struct group_query query = {
		.with_offsets = true, .partitions = wanted, .partition_count = wanted_count};
	struct group_view view = {.id = group};
	int rc = admin_groups_read(c, &query, &view, 1, arena, err);

	*out = view.offsets;
	*count = view.offset_count;
	if (rc == 0 && view.error) {
		rc = view.error->code;
		if (err)
			*err = *view.error;
	}
	if (rc < 0 || !wanted)
		return rc;
	*out = arena_array(arena, wanted_count + 1, sizeof(**out));
	*count = wanted_count;
	for (size_t i = 0; i < wanted_count; i++) {
		const struct position none = {wanted[i].topic, wanted[i].partition, OFFSET_NONE,
					      .leader_epoch = -1};
		const struct position *found = group_view_offset(&view, none.topic, none.partition);

		(*out)[i] = found ? *found : none;
	}
	return 0;
}

/* The time that is left for retries. */
static int64_t reader_left_ms(const struct group_reader *r)
{
	int64_t timeout_ms = r->query.timeout_ms;

	if (!timeout_ms)
		timeout_ms = admin_batch_patience_ms(&r->round);
	return r->begun_ms + timeout_ms - client_now(r->client);
}

/* ---- Batches ------------------------------------------------------------------------------ */

static void batch_prepare(struct call *call, int16_t version)
{
	struct group_batch *b = call->owner;

	b->request.version = version;
	call->request = group_apis[b->step].request(&call->arena, &b->request);
}

/* The groups have the same coordinator. */
static void batch_send(struct group_reader *r, enum group_step step, struct group_progress **groups,
		       size_t count)
{
	const struct group_api *api = &group_apis[step];
	struct group_batch *b = arena_alloc(&r->round.arena, sizeof(*b));
	struct str *ids = arena_array(&r->round.arena, count, sizeof(*ids));
	const struct call *sent;
	struct call call;

	for (size_t i = 0; i < count; i++)
		ids[i] = groups[i]->view->id;
	*b = (struct group_batch){.reader = r, .step = step, .groups = groups};
	b->request = (struct group_request){&r->query, ids, .count = (int32_t)count};
	call = (struct call){
		.target = TO_ANY,
		.api_key = api->key,
		.version_min = api->version_min,
		.version_max = api->version_max,
		.timeout_ms = r->query.timeout_ms,
		.may_overrun = r->query.timeout_ms > 0,
		.prepare = batch_prepare,
		.done = batch_done,
		.owner = b,
	};
	/* A batch that fails fast ends by itself. */
	if (r->retry_count > 0 && !r->round.fails_fast)
		call.timeout_ms = MAX(reader_left_ms(r), (int64_t)1);
	if (count > 1)
		call.version_min = MAX(api->version_min, api->batch_version);
	/* The next round is the retry: by then the groups may have different coordinators. */
	if (step != STEP_COORDINATOR) {
		call.target = TO_NODE(groups[0]->view->coordinator_id);
		call.no_retry = true;
		/* This expires first and closes the connection, which would otherwise block later
		 * requests. */
		call.attempt_ms = r->query.timeout_ms * 9 / 10;
	}
	r->pending_count++;
	sent = admin_batch_add(&r->round, call);
	for (size_t i = 0; i < count; i++)
		groups[i]->outcomes[step].call = sent;
}

static void batch_store(struct group_batch *b, struct call *call)
{
	const struct group_request *q = &b->request;
	struct arena *arena = b->reader->arena;
	struct group_entry entry;
	void *response;

	b->reader->request_count++;
	call->rc = admin_response(call, arena, &response, &call->err);
	if (call->rc < 0)
		return;
	for (int32_t i = 0; group_apis[b->step].entry(arena, response, q->version, i, &entry);
	     i++) {
		const struct str *id = q->ids;

		if (q->count > 1)
			id = bsearch(&entry.id, q->ids, (size_t)q->count, sizeof(*id), str_order);
		if (id)
			b->groups[id - q->ids]->outcomes[b->step].entry = entry;
	}
}

static void reader_continue(struct timer *t)
{
	struct group_reader *r = CONTAINER_OF(t, struct group_reader, timer);

	if (r->is_locating)
		reader_read(r);
	else
		reader_evaluate(r);
}

/* The next phase starts from a timer, because it may free the call that has just finished. */
static void reader_check_phase(struct group_reader *r)
{
	if (r->pending_count > 0)
		return;
	r->timer.fire = reader_continue;
	client_timer_start(r->client, &r->timer, 0);
}

static void batch_done(struct call *call)
{
	struct group_batch *b = call->owner;
	struct group_reader *r = b->reader;

	r->pending_count--;
	if (call->rc == 0) {
		batch_store(b, call);
	} else if (call->rc == E_UNSUPPORTED &&
		   call->version_min > group_apis[b->step].version_min) {
		/* The broker is too old for a batch, which therefore was never sent. */
		for (int32_t i = 0; i < b->request.count; i++)
			batch_send(r, b->step, &b->groups[i], 1);
	}
	call_fini(call);
	reader_check_phase(r);
}

/* ---- One group ---------------------------------------------------------------------------- */

static enum group_step group_offsets_step(const struct group_view *view)
{
	return view->type == GROUP_SHARE ? STEP_SHARE_OFFSETS : STEP_OFFSETS;
}

static bool group_needs(const struct group_query *query, const struct group_view *view,
			enum group_step step)
{
	enum group_type type = group_apis[step].describes;

	if (str_is_null(view->coordinator_host))
		return step == STEP_COORDINATOR;
	if (type == GROUP_UNKNOWN)
		return query->with_offsets && step == group_offsets_step(view);
	return (query->types & 1u << type) && (view->type == type || view->type == GROUP_UNKNOWN);
}

static bool outcome_is_ok(const struct group_outcome *o)
{
	return o->entry.body && o->entry.error_code == KERR_NONE;
}

/* Whether the broker lacks this type of group, or has it disabled. */
static bool outcome_is_unsupported(const struct group_outcome *o)
{
	return o->call->rc == E_UNSUPPORTED || o->entry.error_code == KERR_UNSUPPORTED_VERSION;
}

static bool outcome_is_retriable(const struct group_outcome *o)
{
	int rc = o->call->rc;

	if (rc == 0)
		return o->entry.error_code && kafka_error_is_retriable(o->entry.error_code);
	return o->call->no_retry && !o->call->attempt.is_final && rc != E_AUTH &&
	       rc != E_UNSUPPORTED && rc != E_UNREACHABLE && rc != E_INTERRUPTED;
}

static void group_fail(struct group_reader *r, struct group_progress *g,
		       const struct group_outcome *o)
{
	struct group_view *view = g->view;

	g->is_finished = r->query.no_retry || !outcome_is_retriable(o);
	if (outcome_is_retriable(o)) {
		view->coordinator_host = STR_NULL;
		client_forget_coordinator(r->client, TARGET_GROUP, view->id);
	}
	/* The earlier error is more informative than the timeout of a retry. */
	if (view->error && o->call->rc == E_TIMEOUT) {
		g->is_finished = r->query.no_retry;
		return;
	}
	if (!view->error)
		view->error = arena_alloc(r->arena, sizeof(*view->error));
	*view->error = o->call->err;
	view->error_message = o->entry.error_message;
	if (o->call->rc == 0 && !o->entry.body)
		err_set(view->error, E_MALFORMED, "the %s response omits group %.*s",
			api_by_key(o->call->api_key)->name, STR(view->id));
	else if (o->call->rc == 0)
		admin_error(view->error, o->entry.error_code, view->error_message, "group %.*s",
			    STR(view->id));
	else if (outcome_is_retriable(o))
		err_add(view->error, E_UNREACHABLE, "the coordinator of group %.*s", STR(view->id));
}

static void group_take_coordinator(struct group_reader *r, struct group_progress *g)
{
	const struct group_outcome *o = &g->outcomes[STEP_COORDINATOR];
	const struct find_coordinator_response_coordinator *found = o->entry.body;

	if (!outcome_is_ok(o)) {
		group_fail(r, g, o);
		if (!g->is_finished && !r->has_warned && r->retry_count > 0 &&
		    client_now(r->client) - r->begun_ms >= CLIENT_SILENCE_MS) {
			r->has_warned = true;
			coord_warn_group(r->client, g->view->id, g->view->error);
		}
		return;
	}
	g->view->coordinator_id = found->node_id;
	g->view->coordinator_host = found->host;
	g->view->coordinator_port = found->port;
}

/* False if the group has failed, or needs another round. */
static bool group_take_description(struct group_reader *r, struct group_progress *g)
{
	struct group_view *view = g->view;
	const struct group_outcome *absent = NULL;
	bool has_tried_all = true;

	for (enum group_step step = STEP_CONSUMER; step <= STEP_STREAMS; step++) {
		struct group_outcome *o = &g->outcomes[step];
		enum group_type type = group_apis[step].describes;

		if (!o->call) {
			has_tried_all &= !(r->query.types & 1u << type);
			continue;
		}
		if (outcome_is_ok(o)) {
			view->type = type;
			group_view_set_description(view, r->arena, o->entry.body);
			/* Before version 6, DescribeGroups reports an unknown group as Dead. */
			if (type != GROUP_CLASSIC || !str_is(view->state, "Dead"))
				return true;
			o->entry.error_code = KERR_GROUP_ID_NOT_FOUND;
		}
		if (o->entry.error_code != KERR_GROUP_ID_NOT_FOUND && !outcome_is_unsupported(o)) {
			group_fail(r, g, o);
			return false;
		}
		if (!absent || !outcome_is_unsupported(o))
			absent = o;
	}
	if (absent && has_tried_all)
		group_fail(r, g, absent);
	else
		view->type = GROUP_UNKNOWN;
	return false;
}

static void group_take(struct group_reader *r, struct group_progress *g)
{
	if (r->query.caches_coordinators)
		coord_set_group(r->client, g->view->id, g->view->coordinator_id);
	if (r->query.types && !group_take_description(r, g))
		return;
	if (r->query.with_offsets) {
		const struct group_outcome *o = &g->outcomes[group_offsets_step(g->view)];

		if (!o->call)
			return; /* it has turned out to be a share group */
		if (!outcome_is_ok(o)) {
			group_fail(r, g, o);
			return;
		}
		group_view_set_offsets(g->view, r->arena, o->entry.body);
	}
	g->view->error = NULL;
	g->is_finished = true;
}

/* ---- Rounds ------------------------------------------------------------------------------- */

static int32_t group_node(const struct group_progress *g)
{
	return str_is_null(g->view->coordinator_host) ? -1 : g->view->coordinator_id;
}

static int group_order(const void *a, const void *b)
{
	const struct group_progress *x = *(struct group_progress *const *)a;
	const struct group_progress *y = *(struct group_progress *const *)b;

	if (group_node(x) != group_node(y))
		return group_node(x) < group_node(y) ? -1 : 1;
	return str_cmp(x->view->id, y->view->id);
}

static void reader_send(struct group_reader *r, enum group_step step)
{
	struct group_progress **groups =
		arena_array(&r->round.arena, r->count + 1, sizeof(struct group_progress *));
	size_t count = 0, first = 0;

	for (struct group_progress *g = r->groups; g < r->groups + r->count; g++)
		if (!g->is_finished && group_needs(&r->query, g->view, step))
			groups[count++] = g;
	qsort(groups, count, sizeof(struct group_progress *), group_order);
	for (size_t end = 1; end <= count; end++) {
		if (end < count && end - first < BATCH_GROUPS_MAX &&
		    group_node(groups[end]) == group_node(groups[first]))
			continue;
		batch_send(r, step, &groups[first], end - first);
		first = end;
	}
}

static void reader_locate(struct timer *t)
{
	struct group_reader *r = CONTAINER_OF(t, struct group_reader, timer);

	reader_clear_round(r);
	for (struct group_progress *g = r->groups; g < r->groups + r->count; g++)
		if (!g->is_finished)
			g->outcomes =
				arena_array(&r->round.arena, STEP_COUNT, sizeof(*g->outcomes));
	r->is_locating = true;
	reader_send(r, STEP_COORDINATOR);
	reader_check_phase(r);
}

static void reader_read(struct group_reader *r)
{
	for (struct group_progress *g = r->groups; g < r->groups + r->count; g++)
		if (!g->is_finished && g->outcomes[STEP_COORDINATOR].call)
			group_take_coordinator(r, g);
	r->is_locating = false;
	for (enum group_step step = STEP_COORDINATOR + 1; step < STEP_COUNT; step++)
		reader_send(r, step);
	reader_check_phase(r);
}

static void reader_evaluate(struct group_reader *r)
{
	int64_t backoff_ms = client_backoff_ms(r->client, r->retry_count + 1);
	bool may_retry = backoff_ms < reader_left_ms(r);
	bool is_complete = true, retries = false;

	for (struct group_progress *g = r->groups; g < r->groups + r->count; g++) {
		struct group_view *view = g->view;

		if (!g->is_finished && !str_is_null(view->coordinator_host))
			group_take(r, g);
		/* A retriable failure makes the group forget its coordinator. */
		if (!g->is_finished && str_is_null(view->coordinator_host)) {
			retries = may_retry;
			g->is_finished = !may_retry;
			if (!may_retry)
				view->error->code = E_TIMEOUT;
		}
		is_complete &= g->is_finished;
	}
	if (!is_complete) {
		r->retry_count += retries;
		r->timer.fire = reader_locate;
		client_timer_start(r->client, &r->timer, retries ? backoff_ms : 0);
		return;
	}
	group_reader_stop(r);
	r->is_done = true;
	if (r->done)
		r->done(r);
}
