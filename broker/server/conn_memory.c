#include "server/conn_memory.h"

#include "base/mem.h"
#include "server/server_int.h"

/* Reserved beside each frame. Most requests and their responses fit, and need no second charge. */
#define REQUEST_OVERHEAD_BYTES 8192

/* Enough for a login, a follower's Fetch or a request of the quorum. */
#define SMALL_FRAME_BYTES_MAX ((size_t)512 * 1024)

static bool is_exhausted(enum budget_account account)
{
	return budget_room(account) == 0;
}

size_t conn_memory_held(void)
{
	return budget_held(BUDGET_CLIENTS) + budget_held(BUDGET_CONSUMERS) +
	       budget_held(BUDGET_NODES) + budget_held(BUDGET_NEW_CONNS);
}

/* ---- Admitting frames ------------------------------------------------------------------------ */

size_t conn_memory_frame_bytes_max(const struct server_shard *s)
{
	int64_t queued_bytes = config_i64(s->shard.config, CONFIG_QUEUED_MAX_REQUEST_BYTES);
	size_t account_bytes = queued_bytes > 0 ? (size_t)queued_bytes : budget_size() / 2;

	return MIN((size_t)config_i64(s->shard.config, CONFIG_SOCKET_REQUEST_MAX_BYTES),
		   account_bytes);
}

static enum budget_account conn_account(const struct server_conn *sc)
{
	if (sc->peer == CONN_PEER_NODE || sc->listener->is_controller)
		return BUDGET_NODES;
	return sc->is_consuming ? BUDGET_CONSUMERS : BUDGET_CLIENTS;
}

bool conn_memory_reserve(struct server_conn *sc, size_t frame_bytes)
{
	bool is_small = sc->request_count == 0 && frame_bytes <= SMALL_FRAME_BYTES_MAX;
	/* Everything else waits for the quorum, including other requests of nodes. */
	bool is_exempt = is_small && sc->listener->is_controller;
	enum budget_account account = conn_account(sc);

	assert(sc->reserved_bytes == 0);
	if (!is_exempt && budget_await(account)) {
		/* It may be the follower that the clients wait for. */
		if (sc->peer != CONN_PEER_UNKNOWN || !is_small || budget_await(BUDGET_NEW_CONNS))
			return false;
		account = BUDGET_NEW_CONNS;
	}
	sc->reserved_account = account;
	sc->reserved_bytes = frame_bytes + REQUEST_OVERHEAD_BYTES;
	sc->reserved_ms = sc->conn.last_active_ms;
	budget_charge(account, sc->reserved_bytes);
	return true;
}

void conn_memory_unreserve(struct server_conn *sc)
{
	budget_release(sc->reserved_account, sc->reserved_bytes);
	sc->reserved_bytes = 0;
}

bool conn_memory_is_short(struct conn *c)
{
	return is_exhausted(conn_account(c->owner));
}

static void resume_conns(struct task *task, struct shard *on)
{
	struct server_shard *s = shard_impl(on);

	free(task);
	/* libuv runs them in reverse order: the one that has waited longest is first. */
	for (struct list_node *at = s->conns.prev; at != &s->conns; at = at->prev)
		server_conn_resume(CONTAINER_OF(at, struct server_conn, link));
}

void conn_memory_has_room(void *ctx)
{
	const struct server *server = ctx;

	for (unsigned i = 0; i < server->broker.shard_count; i++) {
		struct task *task = xcalloc(1, sizeof(*task));

		task->run = resume_conns;
		shard_post(server->broker.shards[i], task);
	}
}

/* ---- Requests -------------------------------------------------------------------------------- */

static bool request_is_fetch(const struct server_request *sr)
{
	return sr->r.api->key == API_FETCH || sr->r.api->key == API_SHARE_FETCH;
}

/* Until the request is finished, its body and the handler's estimate stand for the arena: the
 * controller may be allocating there. */
static void request_charge_growth(struct server_request *sr)
{
	const struct request *r = &sr->r;
	size_t bytes = sizeof(*sr) + (r->frame.buf ? r->frame.len : 0) + sr->out.cap +
		       (sr->is_finished ? r->arena.total_bytes : r->body_bytes + r->expected_bytes);

	if (bytes <= sr->memory_bytes)
		return;
	budget_charge(sr->account, bytes - sr->memory_bytes);
	sr->memory_bytes = bytes;
}

static void request_move(struct server_request *sr, enum budget_account account)
{
	budget_charge(account, sr->memory_bytes);
	budget_release(sr->account, sr->memory_bytes);
	sr->account = account;
}

/* A Produce and pipelined requests never count as waiting, so that they exert back-pressure. */
static enum budget_account request_account(const struct server_request *sr)
{
	const struct server_conn *sc = sr->conn;

	if (request_is_fetch(sr) && conn_account(sc) != BUDGET_NODES)
		return BUDGET_CONSUMERS;
	if (!sr->is_finished && sr->r.api->key != API_PRODUCE && sc->request_count == 1)
		return BUDGET_WAITING;
	return conn_account(sc);
}

void conn_memory_request_started(struct server_request *sr)
{
	struct server_conn *sc = sr->conn;
	enum budget_account account;

	sc->has_produced |= sr->r.api->key == API_PRODUCE;
	sc->is_consuming = request_is_fetch(sr) && !sc->has_produced;
	account = request_account(sr);
	if (account != sr->account && !is_exhausted(account))
		request_move(sr, account);
	request_charge_growth(sr);
}

void conn_memory_request_finished(struct server_request *sr)
{
	if (sr->account == BUDGET_WAITING)
		request_move(sr, conn_account(sr->conn));
	request_charge_growth(sr);
	sr->ready_bytes_out = sr->conn->conn.bytes_out;
}

void conn_memory_frame_released(struct request *r)
{
	struct server_request *sr = request_impl(r);

	sr->memory_bytes -= r->frame.len;
	budget_release(sr->account, r->frame.len);
}

/* ---- Reclaiming: peers choose how long they hold memory -------------------------------------- */

/* Whether other work waits for memory that the request holds. None waits for BUDGET_WAITING. */
static bool request_blocks_others(const struct server_request *sr)
{
	bool may_hold_copies = sr->is_finished ? sr->r.kept_bytes > 0 : request_is_fetch(sr);

	return (sr->account != BUDGET_WAITING && is_exhausted(sr->account)) ||
	       (may_hold_copies && is_exhausted(BUDGET_COPIES));
}

void conn_memory_end_long_polls(struct server_conn *sc)
{
	struct server_request *sr;

	LIST_FOREACH (&sc->requests, sr, struct server_request, link) {
		/* Responses behind a long poll cannot be sent before it. */
		if (request_blocks_others(sr) ||
		    (sc->request_count > 1 && is_exhausted(conn_account(sc))))
			request_abandon(sr);
	}
}

/* Fetch responses hold up no producer, so they may take long if the peer reads steadily. */
static bool response_is_overdue(const struct server_request *sr, int64_t now_ms)
{
	int64_t period_count = (now_ms - sr->ready_us / 1000) / CONN_STALL_MS;
	uint64_t sent_bytes = sr->conn->conn.bytes_out - sr->ready_bytes_out;

	if (!sr->is_sending || period_count <= 0)
		return false;
	if (request_is_fetch(sr) && (sr->account == BUDGET_CONSUMERS || !is_exhausted(sr->account)))
		return sent_bytes < (uint64_t)period_count * CONN_SLOW_BYTES_MAX;
	return true;
}

bool conn_memory_is_hoarding(const struct server_conn *sc, int64_t now_ms, int64_t stalled_ms)
{
	const struct server_request *sr;
	size_t blocking_bytes = 0, overdue_bytes = 0;

	if (sc->reserved_bytes > 0 && !sc->is_paused && is_exhausted(sc->reserved_account)) {
		blocking_bytes = sc->reserved_bytes;
		if (now_ms - sc->reserved_ms >= CONN_STALL_MS)
			overdue_bytes = sc->reserved_bytes;
	}
	LIST_FOREACH (&sc->requests, sr, struct server_request, link) {
		if (!sr->is_finished || !request_blocks_others(sr))
			continue;
		blocking_bytes += sr->memory_bytes;
		if (response_is_overdue(sr, now_ms))
			overdue_bytes += sr->memory_bytes + sr->r.kept_bytes;
	}
	return overdue_bytes > CONN_SLOW_BYTES_MAX ||
	       (blocking_bytes > 0 && stalled_ms >= CONN_STALL_MS);
}
