/* Reclaims the file descriptors and request memory that connections hold: closes those that are
 * idle or stalled, and ends long polls early. */
#include "base/say.h"
#include "server/conn_memory.h"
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

/* Long polls are answered early if their memory is needed, and on a paused connection that is idle:
 * its peer may have closed it unnoticed. */
static void server_conn_end_long_polls(struct server_conn *sc, bool is_idle)
{
	struct server_request *sr;

	if (sc->listener->is_controller)
		return;
	conn_memory_end_long_polls(sc);
	if (sc->is_paused && is_idle)
		LIST_FOREACH (&sc->requests, sr, struct server_request, link)
			request_abandon(sr);
}

void server_conn_close_idle(struct server_shard *s, int64_t now_ms, int64_t idle_ms)
{
	struct server_conn *sc;

	LIST_FOREACH (&s->conns, sc, struct server_conn, link) {
		int64_t stalled_ms = server_conn_stalled_ms(sc, now_ms);
		bool is_idle = now_ms - sc->conn.last_active_ms >= idle_ms;

		server_conn_end_long_polls(sc, is_idle);
		/* A long poll is activity too: the peer waits for us. */
		if (sc->request_count == 0 && is_idle)
			say_debug("closing the idle connection of %s", sc->client_host);
		else if (stalled_ms >= idle_ms)
			say_info("closing the stalled connection of %s to %s", sc->client_host,
				 sc->listener->name);
		else if (conn_memory_is_hoarding(sc, now_ms, stalled_ms))
			say_info("request memory is exhausted: closing the slow connection of %s "
				 "to %s",
				 sc->client_host, sc->listener->name);
		else
			continue;
		server_conn_close(sc);
	}
}
