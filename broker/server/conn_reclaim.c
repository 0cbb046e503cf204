/* Reclaims the file descriptors and request memory that connections hold: closes those that are
 * idle or stalled, and ends long polls early. */
#include "base/say.h"
#include "server/request_memory.h"
#include "server/server_int.h"
#include "server/server_request.h"

#define SAY_PLACE "broker/conn"

/* For how long the connection has held memory or files without progress; -1: it holds none. A
 * response may also be stuck behind one that is not ready. */
static int64_t server_conn_stalled_ms(const struct server_conn *sc, int64_t now_ms)
{
	const struct server_request *sr;

	LIST_FOREACH (&sc->requests, sr, struct server_request, link)
		if (sr->is_finished)
			return now_ms - MAX(sr->ready_us / 1000, sc->conn.last_sent_ms);
	if (sc->reserved_bytes > 0 && !sc->is_paused)
		return now_ms - sc->conn.last_active_ms;
	return -1;
}

/* Whether a large transfer takes too long for a shortage, although bytes may still trickle. */
static bool server_conn_is_slow(const struct server_conn *sc, int64_t now_ms)
{
	const struct server_request *sr;
	size_t unsent_bytes = 0;

	LIST_FOREACH (&sc->requests, sr, struct server_request, link)
		if (sr->is_sending && now_ms - sr->ready_us / 1000 >= CONN_STALL_MS)
			unsent_bytes += sr->memory_bytes;
	return unsent_bytes > CONN_SLOW_BYTES_MAX ||
	       (sc->reserved_bytes > CONN_SLOW_BYTES_MAX && !sc->is_paused &&
		now_ms - sc->reserved_ms >= CONN_STALL_MS);
}

/* Long polls are answered early with what there is in two cases. In a shortage, if they hold a part
 * of the budget: their clients choose how long they wait, and the producers that would wake them
 * are paused. And on a paused connection that is idle: its peer may have closed it unnoticed. */
static void server_conn_end_long_polls(struct server_conn *sc, bool is_idle)
{
	bool is_short = request_memory_is_short(sc->shard->server);
	bool is_unwatched = sc->is_paused && is_idle;
	struct server_request *sr;

	if ((!is_short && !is_unwatched) || sc->listener->is_controller)
		return;
	LIST_FOREACH (&sc->requests, sr, struct server_request, link)
		if (is_unwatched || !sr->is_set_aside || sc->request_count > 1)
			request_abandon(sr);
}

void server_conn_close_idle(struct server_shard *s, int64_t now_ms, int64_t idle_ms)
{
	int64_t stall_ms =
		request_memory_is_short(s->server) ? MIN(idle_ms, CONN_STALL_MS) : idle_ms;
	struct server_conn *sc;

	LIST_FOREACH (&s->conns, sc, struct server_conn, link) {
		bool is_idle = now_ms - sc->conn.last_active_ms >= idle_ms;

		server_conn_end_long_polls(sc, is_idle);
		/* A long poll is activity too: the peer waits for us. */
		if (sc->request_count == 0 && is_idle)
			say_debug("closing the idle connection of %s", sc->client_host);
		else if (server_conn_stalled_ms(sc, now_ms) >= stall_ms)
			say_info("closing the stalled connection of %s to %s", sc->client_host,
				 sc->listener->name);
		else if (request_memory_is_short(s->server) && server_conn_is_slow(sc, now_ms))
			say_info("request memory is exhausted: closing the slow connection of %s "
				 "to %s",
				 sc->client_host, sc->listener->name);
		else
			continue;
		server_conn_close(sc);
	}
}
