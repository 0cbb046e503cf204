/* Requests: finding the node they are for, trying again, telling the result.
 *
 *	NEW -> WAITING		for metadata, a coordinator, a connection or the backoff
 *	    -> QUEUED		on a connection that is being made, or has enough in flight
 *	    -> SENT		-> DONE, or back to WAITING
 *	    -> FAILED		or served by the interceptor: to be told from the loop -> DONE */
#define SAY_PLACE "client/call"
#include "client/client_int.h"
#include "client/denials.h"
#include "client/guard/guard_int.h"
#include "client/transient.h"

#include "base/mem.h"
#include "base/say.h"

#include <stdio.h>

/* The end of a transaction is written within milliseconds: so soon it is asked whether the next one
 * may begin, and this much later each time. */
#define CALL_CONCURRENT_MS 20

static void call_route(struct call *call);
static void call_attempt_done(struct peer_request *rq, int rc, const struct err *err);
static void call_finish_soon(struct call *call, int rc, const struct err *err);
static void call_fail_fire(struct timer *t);
static void call_route_fire(struct timer *t);
static void call_wake(struct timer *timer);
static void call_deadline(struct timer *timer);

const char *call_target_text(const struct call *call, char text[256])
{
	const struct target *t = &call->target;

	switch (t->kind) {
	case TARGET_ANY: return "any broker";
	case TARGET_CONTROLLER: return "the controller";
	case TARGET_NODE: snprintf(text, 256, "broker %d", t->node_id); return text;
	case TARGET_GROUP:
		snprintf(text, 256, "the coordinator of group %.*s", STR(t->key));
		return text;
	case TARGET_TXN:
		snprintf(text, 256, "the coordinator of transactional id %.*s", STR(t->key));
		return text;
	case TARGET_LEADER:
		snprintf(text, 256, "the leader of %.*s-%d", STR(t->key), t->partition);
		return text;
	}
	return "";
}

/* ---- Life ------------------------------------------------------------------------------------ */

static enum client_config_key call_timeout_key(const struct client *c)
{
	return client_config_role(c->cfg) == CLIENT_PRODUCER ? CC_MAX_BLOCK_MS
							     : CC_DEFAULT_API_TIMEOUT_MS;
}

static void call_start_deadline(struct client *c, struct call *call)
{
	int64_t timeout = call->timeout_ms;

	if (!timeout)
		timeout = client_config_int(c->cfg, call_timeout_key(c));
	if (timeout >= 0)
		timer_start(&c->timers, &call->deadline, timeout);
}

/* Every call begins here. */
static void call_enqueue(struct client *c, struct call *call)
{
	assert(call->state == CALL_NEW || call->state == CALL_DONE);
	assert(call->done);
	call->client = c;
	call->wake.fire = call_wake;
	call->deadline.fire = call_deadline;
	call->rc = 0;
	call->err = (struct err){0};
	call->was_sent = false;
	call->response = NULL;
	call->frame = SLICE_NULL;
	call->node_id = -1;
	call->attempt_count = 0;
	call->is_checked = false;
	call->is_overdue = false;
	call->refreshed = false;
	call->attempt = (struct peer_request){0};
	call->link = (struct list_node){0};
	arena_init(&call->arena);
	call_start_deadline(c, call);
	call->state = CALL_WAITING;
	list_push_back(&c->waiting, &call->link);
}

void client_request(struct client *c, struct call *call)
{
	call_enqueue(c, call);
	call_route(call);
}

/* Takes the call out of everything it is in. */
static void call_detach(struct call *call)
{
	struct client *c = call->client;

	list_remove(&call->link);
	timer_stop(&c->timers, &call->wake);
	peer_cancel(&call->attempt);
}

void client_cancel(struct call *call)
{
	if (call->state != CALL_NEW && call->state != CALL_DONE) {
		call_detach(call);
		timer_stop(&call->client->timers, &call->deadline);
		call->state = CALL_DONE;
	}
	call_fini(call);
}

void call_fini(struct call *call)
{
	arena_fini(&call->arena);
	slice_unref(&call->frame);
	call->response = NULL;
}

void call_finish(struct call *call, int rc, const struct err *err)
{
	call_detach(call);
	timer_stop(&call->client->timers, &call->deadline);
	call->rc = rc;
	if (rc < 0 && err && err != &call->err)
		call->err = *err;
	if (rc < 0)
		call->err.code = rc;
	call->state = CALL_DONE;
	/* See client_uv_timer(): a connection's timer may have brought us here. */
	if (call->client->is_waiting)
		uv_stop(call->client->loop);
	call->done(call);
}

/* Finishes from the loop, never inside the owner's call. */
static void call_finish_soon(struct call *call, int rc, const struct err *err)
{
	struct client *c = call->client;

	call_detach(call);
	call->rc = rc;
	if (err != &call->err)
		call->err = *err;
	call->state = CALL_FAILED;
	list_push_back(&c->failed, &call->link);
	c->fail_timer.fire = call_fail_fire;
	client_timer_start(c, &c->fail_timer, 0);
}

static void call_fail_fire(struct timer *t)
{
	struct client *c = CONTAINER_OF(t, struct client, fail_timer);
	struct list_node *node;

	while ((node = list_pop_front(&c->failed))) {
		struct call *call = LIST_ENTRY(node, struct call, link);

		call_finish(call, call->rc, NULL);
	}
}

/* Moves what is on `from` to a list of its own, so that callbacks may add to `from`. */
static void call_take_all(struct list_node *from, struct list_node *to)
{
	struct list_node *node;

	list_init(to);
	while ((node = list_pop_front(from)))
		list_push_back(to, node);
}

void call_fail_all(struct client *c, int rc, const struct err *err)
{
	struct list_node all, *node;
	struct err copy = *err;

	coord_release_all(c);
	call_take_all(&c->waiting, &all);
	while ((node = list_pop_front(&all)))
		call_finish(LIST_ENTRY(node, struct call, link), rc, &copy);
	call_take_all(&c->failed, &all);
	while ((node = list_pop_front(&all)))
		call_finish(LIST_ENTRY(node, struct call, link), rc, &copy);
}

void call_fail_routed(struct client *c, int rc, const struct err *err)
{
	struct list_node all, *node;
	struct err copy = *err;

	coord_release_all(c);
	call_take_all(&c->waiting, &all);
	while ((node = list_pop_front(&all))) {
		struct call *call = LIST_ENTRY(node, struct call, link);

		if (call->target.kind == TARGET_ANY)
			list_push_back(&c->waiting, &call->link);
		else
			call_finish(call, rc, &copy);
	}
}

void call_unqueue(struct call *call)
{
	peer_cancel(&call->attempt);
	call->state = CALL_WAITING;
	list_push_back(&call->client->waiting, &call->link);
}

static int64_t call_attempt_ms(const struct call *call)
{
	const struct client *c = call->client;

	if (call->attempt_ms)
		return call->attempt_ms;
	return MAX(client_config_int(c->cfg, CC_REQUEST_TIMEOUT_MS), c->request_timeout_min_ms);
}

/* ---- Routing --------------------------------------------------------------------------------- */

#define RANK_NOT_FAILING 100

/* Of the nodes: one that is ready, with the least in flight; else one that connects; else one that
 * may, and those that sent calls elsewhere after those; last, what failed. */
static struct node *pick_from(struct node *n, struct node *best, int *rank)
{
	struct peer *p = node_peer(n, LANE_MAIN);
	int r = -1;

	if (p->state == PEER_READY)
		r = 1000000 - (int)MIN(p->in_flight_count, 1000u);
	else if (p->state != PEER_DOWN)
		r = n->is_late ? 0 : 2000;
	else if (peer_may_connect(p))
		r = p->fail_count ? RANK_NOT_FAILING - (int)MIN(p->fail_count, 99u) : 1000;
	if (r >= RANK_NOT_FAILING && n->elsewhere_count > 0)
		r = 999 - (int)MIN(n->elsewhere_count, 899u);
	if (n->is_stalled)
		r = MIN(r, 0);
	if (r > *rank) {
		*rank = r;
		return n;
	}
	return best;
}

/* NULL: all are failing and wait for their backoff. */
static struct node *call_pick_any(struct client *c)
{
	struct node *best = NULL, *n;
	bool use_bootstrap = c->node_list.next == &c->node_list;
	int rank = -1;

	LIST_FOREACH (&c->node_list, n, struct node, list_node)
		best = pick_from(n, best, &rank);
	/* A bootstrap address that no broker advertises, such as a load balancer's, stays in use
	 * until there is another connection. */
	for (unsigned i = 0; i < c->bootstrap_count && !c->is_routed; i++) {
		const struct peer *p = c->bootstrap[i]->peers[LANE_MAIN];

		if (p && p->state == PEER_READY)
			best = pick_from(c->bootstrap[i], best, &rank);
	}
	/* Nobody that is known answers: begin again with the addresses of old. */
	if (rank < RANK_NOT_FAILING &&
	    strcmp(client_config_str(c->cfg, CC_METADATA_RECOVERY_STRATEGY), "none") != 0)
		use_bootstrap = true;
	if (c->meta.is_known &&
	    client_now(c) - c->meta.updated_ms >
		    client_config_int(c->cfg, CC_METADATA_MAX_AGE_MS) +
			    client_config_int(c->cfg, CC_METADATA_RECOVERY_REBOOTSTRAP_TRIGGER_MS))
		use_bootstrap = true;
	for (unsigned i = 0; i < c->bootstrap_count && use_bootstrap; i++)
		best = pick_from(c->bootstrap[(c->bootstrap_at + i) % c->bootstrap_count], best,
				 &rank);
	return best;
}

/* What the call waits for was not in metadata: asks once for new metadata. Returns true until a
 * later request for all wanted topics has its response. */
static bool call_wants_metadata(struct call *call)
{
	struct client *c = call->client;

	if (!call->refreshed) {
		call->refreshed = true;
		call->refresh_number = c->meta.begun_count + 1;
		client_refresh(c);
		return true;
	}
	return c->meta.answered < call->refresh_number;
}

static struct node *call_node_by_id(struct call *call, int32_t id, struct err *err, int *rc)
{
	struct node *n = meta_node(call->client, id);

	if (n) {
		/* A rebootstrap forgets the node, and then only newer metadata counts. */
		call->refreshed = false;
		return n;
	}
	if (!call_wants_metadata(call))
		*rc = err_set(err, E_NOT_FOUND, "broker %d does not exist or is not running", id);
	return NULL;
}

static struct node *call_leader(struct call *call, struct err *err, int *rc)
{
	struct client *c = call->client;
	const struct client_topic *t = client_topic(c, call->target.key);
	const struct client_partition *p;

	if (!t) {
		client_want_topic(c, call->target.key, false);
		t = client_topic(c, call->target.key);
	}
	if (call->target.partition < 0 || call->target.partition >= t->partition_count) {
		if (call_wants_metadata(call))
			return NULL;
		if (kafka_error_is_fatal(t->error)) {
			err_set(err, E_KAFKA, "topic %.*s: %s", STR(t->name),
				kafka_error_text(t->error));
			err->kafka_error = t->error;
			*rc = E_KAFKA;
			return NULL;
		}
		*rc = t->partition_count == 0
			      ? err_set(err, E_NOT_FOUND, "topic %.*s does not exist",
					STR(t->name))
			      : err_set(err, E_NOT_FOUND, "topic %.*s has no partition %d",
					STR(t->name), call->target.partition);
		return NULL;
	}
	p = &t->partitions[call->target.partition];
	if (p->leader < 0) {
		client_refresh(c);
		err_set(&call->err, E_TIMEOUT, "%.*s-%d has no leader", STR(t->name),
			call->target.partition);
		return NULL;
	}
	return meta_node(c, p->leader);
}

/* Whether earlier calls still wait for the list of brokers. A broker responds in order, so if this
 * call were sent first, they would wait behind it for a controller that may be down. */
static bool call_would_overtake(const struct call *call)
{
	const struct client *c = call->client;

	return !c->meta.is_known && c->waiting.next != &call->link;
}

/* The node to send to, or NULL: wait (*rc 0) or fail (*rc < 0). */
static struct node *call_target_node(struct call *call, struct err *err, int *rc)
{
	struct client *c = call->client;

	switch (call->target.kind) {
	case TARGET_ANY: return call_pick_any(c);
	case TARGET_NODE: return call_node_by_id(call, call->target.node_id, err, rc);
	case TARGET_CONTROLLER:
		/* Every KRaft broker forwards to the controller, and its Metadata names a random
		 * broker (KIP-590). Only they have DescribeQuorum. */
		if (!c->is_controllers && call->attempt_count == 0 &&
		    client_api_version(c, -1, API_DESCRIBE_QUORUM) >= 0 &&
		    !call_would_overtake(call))
			return call_pick_any(c);
		if (c->meta.controller_id >= 0)
			return call_node_by_id(call, c->meta.controller_id, err, rc);
		if (call_wants_metadata(call))
			return NULL;
		return call_pick_any(c);
	case TARGET_GROUP:
	case TARGET_TXN: return coord_node(call);
	case TARGET_LEADER: return call_leader(call, err, rc);
	}
	return NULL;
}

/* The call leaves: the time for its answer begins. */
static void call_before_send(struct peer_request *rq, int16_t version)
{
	struct call *call = CONTAINER_OF(rq, struct call, attempt);
	struct client *c = call->client;

	call->state = CALL_SENT;
	call->sent_ms = client_now(c);
	if (call->prepare)
		call->prepare(call, version);
	rq->body = call->request;
	if (call->no_response && !peer_needs_receipts(rq->peer))
		return;
	timer_start(&c->timers, &call->wake, call_attempt_ms(call));
	stall_watch(call);
}

/* A consumer sets up its connections to a broker in parallel: Fetch follows ListOffsets, and
 * OffsetFetch follows joining the group. */
static void call_preconnect(const struct call *call, struct node *n)
{
	if (call->api_key == API_JOIN_GROUP || call->api_key == API_CONSUMER_GROUP_HEARTBEAT)
		node_preconnect(n, LANE_MAIN);
	else if (call->api_key == API_LIST_OFFSETS &&
		 client_config_role(call->client->cfg) == CLIENT_CONSUMER)
		node_preconnect(n, LANE_FETCH);
}

/* Gives a waiting call to a connection, if it can be told which. */
static void call_route(struct call *call)
{
	struct client *c = call->client;
	struct err err = {0};
	struct node *n;
	struct peer *p;
	int rc = 0;

	assert(call->state == CALL_WAITING);
	if (timer_is_pending(&call->wake) || call->is_overdue)
		return; /* backing off, or about to time out */
	if (!call->is_checked) {
		bool may_ask = guard_may_ask(c, call);

		if (guard_awaits_brokers(c, call)) {
			meta_refresh_missing(c);
			return;
		}
		rc = guard_check_now(c, call, &err);
		call->is_checked = true;
		/* The time that the user took to answer does not count. */
		if (may_ask)
			call_start_deadline(c, call);
	}
	if (rc == 0 && c->interceptor)
		rc = intercept_offer(call, &err);
	if (rc < 0 || (c->interceptor && call->response)) {
		call_finish_soon(call, rc, &err);
		return;
	}
	reach_begin(c);
	n = call_target_node(call, &err, &rc);
	if (rc < 0) {
		call_finish_soon(call, rc, &err);
		return;
	}
	if (!n)
		return;
	reach_begin_node(c, n);
	p = node_peer(n, call->is_fetch ? LANE_FETCH : call->is_group ? LANE_GROUP : LANE_MAIN);
	if (p->state == PEER_DOWN && !peer_may_connect(p))
		return; /* node.c routes again when the backoff is over */
	list_remove(&call->link);
	call->state = CALL_QUEUED;
	call->node_id = n->id;
	call->attempt = (struct peer_request){
		.api = api_by_key(call->api_key),
		.version_min = call->version_min,
		.version_max = call->version_max,
		.is_exact = call->is_exact,
		.no_response = call->no_response,
		.arena = &call->arena,
		.before_send = call_before_send,
		.done = call_attempt_done,
	};
	peer_send(p, &call->attempt);
	call_preconnect(call, n);
}

void call_route_all(struct client *c)
{
	c->route_timer.fire = call_route_fire;
	if (!timer_is_pending(&c->route_timer))
		client_timer_start(c, &c->route_timer, 0);
}

static void call_route_fire(struct timer *t)
{
	struct client *c = CONTAINER_OF(t, struct client, route_timer);
	struct list_node all, *node;

	call_take_all(&c->waiting, &all);
	while ((node = list_pop_front(&all))) {
		struct call *call = LIST_ENTRY(node, struct call, link);

		list_push_back(&c->waiting, &call->link);
		call_route(call);
	}
}

/* ---- Trying again ---------------------------------------------------------------------------- */

/* Requests that do something else when they are done twice, and cannot be told apart by the
 * broker: not sent again when it is not known what became of them. */
static bool call_is_once(const struct call *call)
{
	switch (call->api_key) {
	case API_CREATE_TOPICS:
	case API_CREATE_PARTITIONS:
	case API_DELETE_TOPICS:
	case API_CREATE_DELEGATION_TOKEN:
	case API_DELETE_ACLS:
		return !call->is_repeatable && effect_of(call->client, call) != EFFECT_NONE;
	default: return false;
	}
}

void call_retry(struct call *call, int rc, const struct err *err, bool was_sent)
{
	struct client *c = call->client;

	call_detach(call);
	call->was_sent |= was_sent;
	if (err != &call->err)
		call->err = *err;
	if (c->is_freeing || rc == E_AUTH || rc == E_UNSUPPORTED || rc == E_INTERRUPTED ||
	    call->no_retry) {
		call_finish(call, rc, NULL);
		return;
	}
	if (was_sent && call_is_once(call)) {
		err_add(&call->err, E_CLOSED, "the outcome is unknown");
		call_finish(call, E_CLOSED, NULL);
		return;
	}
	/* Another broker may be the coordinator by now. */
	if (call->target.kind == TARGET_GROUP || call->target.kind == TARGET_TXN)
		client_forget_coordinator(c, call->target.kind, call->target.key);
	call->state = CALL_WAITING;
	list_push_back(&c->waiting, &call->link);
	if (!was_sent) {
		/* The node could not be reached: another may do, at once. */
		call_route_all(c);
		return;
	}
	call->attempt_count++;
	call->refreshed = false;
	timer_start(&c->timers, &call->wake, client_backoff_ms(c, call->attempt_count));
}

static void call_time_out(const struct call *call, int64_t silence_ms)
{
	struct client *c = call->client;
	struct err err = {0};

	err_set(&err, E_TIMEOUT, "%s: no response to %s within %lld ms", call->attempt.peer->name,
		call->attempt.api->name, (long long)silence_ms);
	/* What comes later on this connection would be behind it: begin a new one. */
	peer_fail(call->attempt.peer, &err);
	/* The others may have worked for a while after this one's last bytes. */
	node_suspect_all(c, silence_ms / 2);
}

void call_limit_silence(const struct call *call, int64_t silence_ms)
{
	struct peer *p = call->attempt.peer;
	int64_t since_ms;

	if (call->state == CALL_SENT)
		since_ms = MAX(peer_progress_ms(p), call->sent_ms);
	else if (call->state != CALL_QUEUED || p->login_step)
		return;
	else if (p->state == PEER_SETUP)
		since_ms = peer_progress_ms(p);
	else if (p->reauth == PEER_REAUTH_RUNNING)
		since_ms = MAX(peer_progress_ms(p), p->used_ms);
	else
		return;
	if (client_now(call->client) - since_ms >= silence_ms)
		call_time_out(call, silence_ms);
}

/* The end of the backoff, or of the time for an answer. */
static void call_wake(struct timer *timer)
{
	struct call *call = CONTAINER_OF(timer, struct call, wake);
	struct client *c = call->client;
	int64_t silence_ms = call_attempt_ms(call), now_ms = client_now(c), until_ms;
	struct peer_request *ahead;

	if (call->state == CALL_WAITING) {
		call_route(call);
		return;
	}
	assert(call->state == CALL_SENT);
	until_ms = peer_progress_ms(call->attempt.peer) + silence_ms;
	/* A producer's Metadata request may be behind a Produce request that is allowed longer. */
	ahead = peer_oldest_request(call->attempt.peer);
	if (ahead && ahead->api->key == API_PRODUCE)
		until_ms +=
			MAX(CONTAINER_OF(ahead, struct call, attempt)->attempt_ms - silence_ms, 0);
	if (call->extend_until_ms)
		until_ms = MIN(until_ms, call->extend_until_ms);
	if (until_ms > now_ms) {
		timer_start(&c->timers, &call->wake, until_ms - now_ms);
		return;
	}
	call_time_out(call, silence_ms);
}

static bool call_may_overrun(const struct call *call)
{
	struct client *c = call->client;

	if (call->timeout_ms ? !call->may_overrun
			     : client_config_is_set(c->cfg, call_timeout_key(c)))
		return false;
	return (call->state == CALL_QUEUED || call->state == CALL_SENT) &&
	       call->attempt.peer->state == PEER_READY &&
	       client_now(c) - peer_progress_ms(call->attempt.peer) < CLIENT_SILENCE_MS;
}

static void call_deadline(struct timer *timer)
{
	struct call *call = CONTAINER_OF(timer, struct call, deadline);
	char text[256];
	struct err err = {0};

	if (call_may_overrun(call)) {
		call->is_overdue = true;
		timer_start(&call->client->timers, timer, CLIENT_SILENCE_MS);
		return;
	}
	if (call->err.text[0]) {
		err = call->err;
		err_add(&err, E_TIMEOUT, "timed out");
	} else if (!call->client->peers.was_answered) {
		client_unreachable(call->client, &err);
		err_add(&err, E_TIMEOUT, "timed out");
	} else {
		err_set(&err, E_TIMEOUT, "timed out waiting for %s", call_target_text(call, text));
	}
	call_finish(call, E_TIMEOUT, &err);
}

/* ---- Answers --------------------------------------------------------------------------------- */

/* Requests that the leader of the metadata's quorum answers, to whom brokers pass them on. Apache's
 * pass on also that it is none any more. */
static bool call_is_of_quorum(const struct call *call)
{
	return call->api_key == API_DESCRIBE_QUORUM || call->api_key == API_ADD_RAFT_VOTER ||
	       call->api_key == API_REMOVE_RAFT_VOTER;
}

/* Whether an error code says that this was the wrong place or the wrong moment. */
static bool call_is_elsewhere(const struct call *call, int code)
{
	if (call->no_retry)
		return code == KERR_NOT_LEADER_OR_FOLLOWER || code == KERR_OFFSET_NOT_AVAILABLE ||
		       code == KERR_NOT_COORDINATOR || code == KERR_COORDINATOR_LOAD_IN_PROGRESS;
	/* A new leader takes no changes before it knows what was agreed under the last one. */
	if (call_is_of_quorum(call) && call->target.kind != TARGET_NODE)
		return code == KERR_NOT_CONTROLLER || code == KERR_NOT_LEADER_OR_FOLLOWER ||
		       (code == KERR_REQUEST_TIMED_OUT && call->was_sent);
	switch (call->target.kind) {
	case TARGET_CONTROLLER: return code == KERR_NOT_CONTROLLER;
	case TARGET_TXN: return kafka_error_is_retriable(code);
	case TARGET_GROUP:
		return kafka_error_wants_coordinator(code) ||
		       code == KERR_COORDINATOR_LOAD_IN_PROGRESS ||
		       code == KERR_CONCURRENT_TRANSACTIONS;
	case TARGET_LEADER:
		return code != KERR_UNKNOWN_TOPIC_OR_PARTITION && code != KERR_UNKNOWN_TOPIC_ID &&
		       (kafka_error_wants_metadata(code) || code == KERR_UNKNOWN_LEADER_EPOCH ||
			code == KERR_OFFSET_NOT_AVAILABLE);
	/* A list of what its coordinators know. */
	case TARGET_NODE: return code == KERR_COORDINATOR_LOAD_IN_PROGRESS;
	case TARGET_ANY: return false;
	}
	return false;
}

static bool call_is_error_field(const struct wire_field *f)
{
	return f->type == WIRE_INT16 && !(f->flags & WIRE_ARRAY) &&
	       (strcmp(f->name, "ErrorCode") == 0 || strcmp(f->name, "PartitionErrorCode") == 0);
}

/* Looks for such a code in these fields, to the depth of partitions in topics. */
static int call_find_error(const struct call *call, const struct wire_struct *s, const void *ptr,
			   unsigned depth)
{
	for (unsigned i = 0; i < s->field_count; i++) {
		const struct wire_field *f = &s->fields[i];
		const char *at = wire_at(f, ptr);
		int code;

		if (call_is_error_field(f)) {
			code = *(const int16_t *)(const void *)at;
			if (code && call_is_elsewhere(call, code))
				return code;
		}
		if (f->type != WIRE_STRUCT || !(f->flags & WIRE_ARRAY) || depth == 0)
			continue;
		for (int32_t j = 0; j < wire_count(f, ptr); j++) {
			code = call_find_error(call, f->child,
					       *(const char *const *)(const void *)at +
						       (size_t)j * f->child->size,
					       depth - 1);
			if (code)
				return code;
		}
	}
	return 0;
}

/* The broker may ask for a pause. */
static int32_t call_throttle_ms(const struct call *call)
{
	const struct wire_struct *s = call->attempt.api->response->body;

	for (unsigned i = 0; i < s->field_count; i++)
		if (s->fields[i].type == WIRE_INT32 &&
		    strcmp(s->fields[i].name, "ThrottleTimeMs") == 0)
			return *(const int32_t *)wire_at(&s->fields[i], call->response);
	return 0;
}

static void call_attempt_done(struct peer_request *rq, int rc, const struct err *err)
{
	struct call *call = CONTAINER_OF(rq, struct call, attempt);
	struct client *c = call->client;
	char text[256];
	int64_t backoff_ms;
	int code = 0;

	call->frame = rq->frame;
	call->response = rq->response;
	if (rq->was_sent) {
		call->version = rq->version;
		call->correlation_id = rq->correlation_id;
	}
	if (rc < 0 && !rq->is_final) {
		if (rq->was_sent)
			transient_note_attempt(call, err);
		call_retry(call, rc, err, rq->was_sent);
		return;
	}
	if (rc < 0 || call->no_response) {
		if (rc < 0)
			call->err = *err;
		if (rc == E_UNSUPPORTED)
			call_tell_release(call, &call->err);
		call_finish(call, rc, &call->err);
		return;
	}
	denials_record(call);
	call_detach(call);
	((struct node *)rq->peer->owner)->is_stalled = false;
	if (call_throttle_ms(call) > 0)
		peer_throttle(rq->peer, call_throttle_ms(call));
	/* Producers and consumers handle the errors of their partitions themselves. */
	if (!call->no_retry || call->target.kind == TARGET_GROUP ||
	    client_config_role(c->cfg) == CLIENT_ADMIN)
		code = call_find_error(call, rq->api->response->body, call->response, 2);
	if (code) {
		err_set(&call->err, E_KAFKA, "%s: %s", call_target_text(call, text),
			kafka_error_text(code));
		call->err.kafka_error = code;
	}
	transient_note_attempt(call, code ? &call->err : NULL);
	if (!code || call->no_retry) {
		call->err = (struct err){0};
		call_finish(call, 0, NULL);
		return;
	}
	if (call->target.kind == TARGET_CONTROLLER)
		c->meta.controller_id = -1;
	if (call->target.kind == TARGET_ANY)
		((struct node *)rq->peer->owner)->elsewhere_count++;
	if (kafka_error_wants_coordinator(code))
		client_forget_coordinator(c, call->target.kind, call->target.key);
	if (call->target.kind == TARGET_LEADER)
		client_refresh(c);
	call_fini(call);
	arena_init(&call->arena);
	/* It was answered, so nothing was done: also what must not be sent twice may be. Only a
	 * leader of the quorum says so too when it loses its place with a change under way. */
	call->was_sent |= call_is_of_quorum(call) && code == KERR_NOT_LEADER_OR_FOLLOWER;
	call->state = CALL_WAITING;
	list_push_back(&c->waiting, &call->link);
	call->attempt_count++;
	call->refreshed = false;
	backoff_ms = client_backoff_ms(c, call->attempt_count);
	if (code == KERR_CONCURRENT_TRANSACTIONS)
		backoff_ms = MIN(backoff_ms, CALL_CONCURRENT_MS * (int64_t)call->attempt_count);
	timer_start(&c->timers, &call->wake, backoff_ms);
}

/* ---- Waiting for answers --------------------------------------------------------------------- */

static void call_count_down(struct call *call)
{
	--*(size_t *)call->owner;
}

static bool call_is_zero(void *ctx)
{
	return *(size_t *)ctx == 0;
}

int client_call_all(struct client *c, struct call *calls, size_t count, struct err *err)
{
	size_t left = count;
	struct err why = {0};
	/* All at once, so that one question names everything. */
	int rc = guard_check(c, calls, count, &why);

	for (size_t i = 0; i < count; i++) {
		calls[i].done = call_count_down;
		calls[i].owner = &left;
		call_enqueue(c, &calls[i]);
		calls[i].is_checked = true;
		if (rc < 0)
			call_finish_soon(&calls[i], rc, &why);
		else
			call_route(&calls[i]);
	}
	rc = client_wait(c, call_is_zero, &left, -1);
	if (rc == 0)
		return 0;
	for (size_t i = 0; i < count; i++) {
		if (calls[i].state == CALL_DONE)
			continue;
		client_cancel(&calls[i]);
		calls[i].rc = rc;
	}
	return err_set(err, rc, "%s", err_text(rc));
}

int client_call_one(struct client *c, struct call *call, struct arena *arena, void **response,
		    struct err *err)
{
	int rc = client_call_all(c, call, 1, err);

	if (rc == 0)
		rc = call->rc;
	if (rc == 0) {
		/* Decoded once more over bytes that live as long as the arena. */
		struct slice copy = {NULL, arena_memdup(arena, call->frame.data, call->frame.len),
				     call->frame.len};
		int32_t correlation_id;

		rc = response_decode(api_by_key(call->api_key), &call->version, copy, arena,
				     &correlation_id, response, &call->err);
	}
	if (rc < 0 && err && call->err.text[0])
		*err = call->err;
	call_fini(call);
	return rc;
}

int client_call(struct client *c, struct target target, int16_t api_key, const void *request,
		struct arena *arena, void **response, int16_t *version, struct err *err)
{
	struct call call = {.target = target, .api_key = api_key, .request = request};
	int rc = client_call_one(c, &call, arena, response, err);

	if (rc == 0 && version)
		*version = call.version;
	return rc;
}
