/* Moves a connection to the shard that serves its requests: passing a request to another thread and
 * back doubles its CPU cost, and adds latency.
 *
 * After a number of consecutive requests for the same other shard, the connection pauses reading.
 * Once all responses are sent, it moves to that shard's loop and resumes. A connection with
 * requests for several shards stays where it is. So do those with large requests or TLS, which
 * benefit from two threads. */
#include "server/server_int.h"

#include "base/clock.h"
#include "base/say.h"
#include "server/conn_count.h"
#include "server/conn_memory.h"

#define SAY_PLACE "broker/conn"

#define REQUESTS_BEFORE 32
#define REQUEST_BYTES_MAX (64 * 1024)

bool conn_may_move(const struct server_conn *sc)
{
	return !sc->tls && !sc->listener->is_controller && list_empty(&sc->watchers) &&
	       !sc->close_when_sent && atomic_load(&sc->shard->server->state) == SERVER_RUNNING;
}

void conn_move_decide(struct server_conn *sc, const struct request *r)
{
	struct conn_move *m = &sc->move;

	if (m->to)
		return;
	if (r->home != m->home || r->frame.len > REQUEST_BYTES_MAX)
		m->count = 0;
	m->home = r->home;
	m->count++;
	if (!r->moves && (m->count < REQUESTS_BEFORE || !request_should_move(r)))
		return;
	m->count = 0;
	m->to = shard_impl(r->home);
	if (!sc->is_paused)
		conn_pause(&sc->conn);
	sc->is_paused = true;
}

static void conn_moved(struct task *task, struct shard *on)
{
	struct server_conn *sc = CONTAINER_OF(task, struct server_conn, move.task);
	struct server_shard *s = shard_impl(on);
	struct err err = {0};

	sc->shard = s;
	sc->move.to = NULL;
	client_conn_join(on->clients, &sc->client, clock_mono_ms());
	if (conn_join(&sc->conn, &s->loop, &err) < 0) {
		say_warn("connection of %s lost: %s", sc->client_host, err_message(&err));
		conn_memory_unreserve(sc);
		conn_count_closed(sc);
		server_conn_free(sc);
		return;
	}
	list_push_back(&s->conns, &sc->link);
	s->shard.conn_count++;
	if (atomic_load(&s->server->state) == SERVER_SHUTTING_DOWN)
		server_conn_close(sc); /* this shard may have closed its connections already */
	else
		server_conn_resume(sc);
}

void conn_move_now(struct server_conn *sc)
{
	struct server_shard *to = sc->move.to;

	if (sc->request_count > 0 || sc->conn.out_bytes > 0 || sc->is_throttled || sc->is_closed)
		return;
	if (!conn_may_move(sc)) {
		sc->move.to = NULL;
		server_conn_resume(sc);
		return;
	}
	list_remove(&sc->answering);
	list_remove(&sc->link);
	sc->shard->shard.conn_count--;
	client_conn_leave(sc->shard->shard.clients, &sc->client, clock_mono_ms());
	conn_leave(&sc->conn);
	sc->move.task.run = conn_moved;
	shard_post(&to->shard, &sc->move.task);
}
