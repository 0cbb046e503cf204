/* Tells a frozen broker from one that is working on a slow request, long before the request times
 * out. Both are silent, but only the latter responds on another connection.
 *
 * When a read has been silent for STALL_SILENCE_MS, a probe sends ApiVersions on a connection of
 * its own. If that has no response within client_patience_ms() either, the node is stalled: its
 * connection is closed, requests for any broker go elsewhere, and a batch that fails fast no longer
 * waits for it. A stalled node is not probed again until it has responded, so a wrong verdict on a
 * congested link costs one retry.
 *
 * Only an admin client's reads with the default timeouts are watched: they are safe to repeat, and
 * no broker holds them on purpose. */
#include "client/client_int.h"

#include "base/mem.h"

#define STALL_SILENCE_MS 1000
#define STALL_CHECK_INTERVAL_MS 250
/* Covers a controller election, or two retransmitted SYNs. */
#define PATIENCE_MS 5000

struct stall_probe {
	struct peer *peer;
	struct peer_request request;
	struct arena arena;
	int64_t begun_ms;
	bool has_response;
};

/* The client's first connection shows how long one takes on this link and with this login. */
int64_t client_patience_ms(struct client *c)
{
	int64_t ready_ms = c->first_ready_ms > 0 ? c->first_ready_ms : client_now(c);

	/* No attempt has begun, as when an interceptor has served every call. */
	if (c->trying_ms == 0)
		return PATIENCE_MS;
	return PATIENCE_MS + 2 * MAX(ready_ms - c->trying_ms, (int64_t)0);
}

static void probe_done(struct peer_request *request, int rc, const struct err *err UNUSED)
{
	struct stall_probe *probe = CONTAINER_OF(request, struct stall_probe, request);

	/* A rejected login is a sign of life too. */
	probe->has_response = rc == 0 || rc == E_AUTH;
	slice_unref(&request->frame);
}

static void probe_start(struct node *n)
{
	static const struct peer_ops no_events;
	struct stall_probe *probe = xcalloc(1, sizeof(*probe));

	arena_init(&probe->arena);

	struct api_versions_request *body = WIRE_NEW(&probe->arena, api_versions_request);

	body->client_software_name = STR_LIT("kavka");
	body->client_software_version = STR_LIT(KAVKA_VERSION);
	probe->request = (struct peer_request){
		.api = api_by_key(API_API_VERSIONS),
		.body = body,
		.arena = &probe->arena,
		.done = probe_done,
	};
	probe->begun_ms = client_now(n->client);
	probe->peer =
		peer_new(&n->client->peers, &no_events, NULL, str_of(n->host), (uint16_t)n->port);
	peer_send(probe->peer, &probe->request);
	n->probe = probe;
}

void stall_stop_probe(struct node *n)
{
	if (!n->probe)
		return;
	peer_free(n->probe->peer);
	arena_fini(&n->probe->arena);
	free(n->probe);
	n->probe = NULL;
}

static bool stall_is_watched(const struct call *call)
{
	const struct client_config *cfg = call->client->cfg;
	const char *api = api_by_key(call->api_key)->name;

	if (client_config_role(cfg) != CLIENT_ADMIN || call->timeout_ms || call->attempt_ms ||
	    client_config_is_set(cfg, CC_REQUEST_TIMEOUT_MS) ||
	    client_config_is_set(cfg, CC_DEFAULT_API_TIMEOUT_MS))
		return false;
	return call->api_key == API_METADATA || call->api_key == API_FIND_COORDINATOR ||
	       call->api_key == API_OFFSET_FETCH || strstr(api, "Describe") || strstr(api, "List");
}

/* The call that the node's next response belongs to; NULL unless it is watched. */
static const struct call *stall_watched_call(const struct node *n)
{
	struct peer *p = n->peers[LANE_MAIN];

	if (n->is_stalled || !p || p->state != PEER_READY || !peer_oldest_request(p))
		return NULL;

	const struct call *call = CONTAINER_OF(peer_oldest_request(p), struct call, attempt);

	return stall_is_watched(call) ? call : NULL;
}

static void stall_check(struct node *n)
{
	struct client *c = n->client;
	struct peer *p = n->peers[LANE_MAIN];
	const struct call *call = stall_watched_call(n);
	int64_t now_ms = client_now(c);

	if (call)
		stall_watch(call);
	if (!call || now_ms - MAX(peer_progress_ms(p), call->sent_ms) <
			     STALL_SILENCE_MS + 2 * p->round_trip_ms) {
		stall_stop_probe(n);
		return;
	}
	if (!n->probe)
		probe_start(n);
	if (now_ms - n->probe->begun_ms < client_patience_ms(c))
		return;

	/* A broker that has responded may still freeze, so the next check starts another probe. */
	n->is_stalled = !n->probe->has_response;
	stall_stop_probe(n);
	if (n->is_stalled) {
		struct err err = {0};

		err_set(&err, E_TIMEOUT, "%s: no response to %s, nor on a new connection", p->name,
			call->attempt.api->name);
		peer_fail(p, &err);
	}
}

static void stall_check_all(struct timer *timer)
{
	struct client *c = CONTAINER_OF(timer, struct client, stall_timer);
	struct node *n;

	LIST_FOREACH (&c->node_list, n, struct node, list_node)
		stall_check(n);
	for (unsigned i = 0; i < c->bootstrap_count; i++)
		stall_check(c->bootstrap[i]);
}

void stall_watch(const struct call *call)
{
	struct client *c = call->client;

	if (timer_is_pending(&c->stall_timer) || !stall_is_watched(call))
		return;
	c->stall_timer.fire = stall_check_all;
	client_timer_start(c, &c->stall_timer, STALL_CHECK_INTERVAL_MS);
}
