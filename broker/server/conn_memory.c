/* Charges requests to the memory budget. */
#include "base/mem.h"
#include "server/request_memory.h"
#include "server/server_int.h"
#include "server/server_request.h"

/* A frame up to this may be a follower's Fetch, for which clients wait. */
#define SMALL_FRAME_BYTES_MAX ((size_t)512 * 1024)

void request_charge(struct server_request *sr)
{
	const struct request *r = &sr->r;
	size_t bytes = sizeof(*sr) + (r->frame.buf ? r->frame.len : 0) + r->kept_bytes +
		       sr->out.cap +
		       (sr->is_finished ? r->arena.total_bytes : r->body_bytes + r->expected_bytes);

	if (bytes <= sr->memory_bytes)
		return;
	request_memory_take(shard_impl(r->shard)->server, bytes - sr->memory_bytes);
	sr->memory_bytes = bytes;
}

void request_set_aside(struct server_request *sr)
{
	if (!sr->is_finished && sr->r.api->key != API_PRODUCE && sr->conn->request_count == 1)
		sr->is_set_aside =
			request_memory_set_aside(sr->conn->shard->server, sr->memory_bytes);
}

void request_frame_released(struct request *r)
{
	request_impl(r)->memory_bytes -= r->frame.len;
	request_memory_give_back(shard_impl(r->shard)->server, r->frame.len);
}

size_t server_frame_bytes_max(const struct server_shard *s)
{
	return (size_t)MIN(config_i64(s->shard.config, CONFIG_SOCKET_REQUEST_MAX_BYTES),
			   s->server->memory_max);
}

void server_conn_unreserve(struct server_conn *sc)
{
	request_memory_give_back(sc->shard->server, sc->reserved_bytes);
	sc->reserved_bytes = 0;
}

void server_conn_memory_freed(struct server_shard *s)
{
	/* libuv runs them in reverse order: the one that has waited longest is first. */
	for (struct list_node *at = s->conns.prev; at != &s->conns; at = at->prev)
		server_conn_resume(CONTAINER_OF(at, struct server_conn, link));
}

bool server_conn_is_short_of_memory(struct conn *c)
{
	const struct server_conn *sc = c->owner;

	return request_memory_is_short(sc->shard->server) && sc->peer != CONN_PEER_NODE &&
	       !sc->listener->is_controller;
}

bool server_conn_may_overdraw(const struct server_conn *sc, size_t frame_bytes)
{
	const struct server *server = sc->shard->server;
	int64_t used_bytes = request_memory_used(server);
	bool has_room = request_memory_may_overdraw(server, used_bytes);
	bool is_critical = request_memory_is_critical(server, used_bytes);
	bool is_small = sc->request_count == 0 && frame_bytes <= SMALL_FRAME_BYTES_MAX;

	if (sc->listener->is_controller)
		return is_small || !is_critical;
	if (sc->peer == CONN_PEER_NODE)
		return has_room || (is_small && !is_critical);
	return sc->peer == CONN_PEER_UNKNOWN && has_room && is_small;
}
