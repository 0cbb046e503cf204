/* Authentication of a connection: the TLS handshake, the SASL exchange and their deadline. */
#include "api/handlers.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/say.h"
#include "server/conn_activity.h"
#include "server/conn_count.h"
#include "server/conn_memory.h"
#include "server/server_int.h"
#include "server/server_request.h"

#define SAY_PLACE "broker/conn"

/* Concurrent TLS handshakes in all shards, at about 35 KB each. Real clients finish quickly, so at
 * the limit the oldest is closed. */
#define HANDSHAKES_MAX 4096

/* Closes a connection that has not authenticated in time. */
static void server_conn_login_late(struct timer *timer)
{
	struct server_conn *sc = CONTAINER_OF(timer, struct server_conn, login_timer);

	say_info("closing the connection of %s to %s: not authenticated within %d s",
		 sc->client_host, sc->listener->name, SASL_LOGIN_MS_MAX / 1000);
	server_conn_close(sc);
}

static void handshake_begin(struct server_conn *sc)
{
	struct server_shard *s = sc->shard;

	list_push_back(&s->handshakes, &sc->handshake);
	if (++s->handshake_count > MAX(HANDSHAKES_MAX / s->server->broker.shard_count, 1))
		server_conn_close(LIST_FIRST(&s->handshakes, struct server_conn, handshake));
}

static void handshake_end(struct server_conn *sc)
{
	if (!list_linked(&sc->handshake))
		return;
	list_remove(&sc->handshake);
	sc->shard->handshake_count--;
}

void conn_login_start(struct server_conn *sc)
{
	if (sc->sasl || sc->tls) {
		sc->login_timer.fire = server_conn_login_late;
		shard_timer_start(&sc->shard->shard, &sc->login_timer, SASL_LOGIN_MS_MAX);
	}
	if (sc->tls)
		handshake_begin(sc);
}

void conn_login_stop(struct server_conn *sc)
{
	handshake_end(sc);
	shard_timer_stop(&sc->shard->shard, &sc->login_timer);
}

void server_conn_connected(struct conn *c)
{
	struct server_conn *sc = c->owner;
	char *subject;

	handshake_end(sc);
	if (sc->sasl)
		return; /* SASL determines the principal */
	conn_metrics(sc)->logins += sc->tls != NULL;
	shard_timer_stop(&sc->shard->shard, &sc->login_timer);
	subject = sc->tls ? conn_peer_subject(c) : NULL;
	if (!subject)
		return;
	sc->principal = principal_of_subject(sc->tls->rules, subject, &sc->arena);
	if (!sc->principal) {
		say_warn("closing the connection of %s to %s: no rule of "
			 "ssl.principal.mapping.rules matches '%s'",
			 sc->client_host, sc->listener->name, subject);
		conn_activity_failed_login(sc, STR_NULL, "no mapping rule matches the certificate");
		server_conn_close(sc);
	}
	free(subject);
}

static struct sasl_time now_of(const struct request *r)
{
	return (struct sasl_time){r->received_us / 1000, clock_wall_ms()};
}

int request_handle_token(struct server_request *sr, struct err *err)
{
	struct request *r = &sr->r;
	struct sasl_authenticate_response *response;
	struct sasl_authenticate_request *body;
	int rc;

	r->api = api_by_key(API_SASL_AUTHENTICATE);
	rc = listener_keys_admit(sr->conn, r, err);
	if (rc == 0)
		rc = sasl_session_admit(r->sasl, r->api, now_of(r), err);
	if (rc < 0)
		return rc;
	sr->is_bare_token = true;
	r->client_id = STR_LIT("");
	r->body = body = message_new(r->api->request, &r->arena);
	r->response = response = message_new(r->api->response, &r->arena);
	body->auth_bytes = r->frame;
	request_hold(r); /* delays the response, so that it can be suppressed after an error */
	handle_sasl_authenticate(r);
	r->no_response |= response->error_code != KERR_NONE;
	request_done(r);
	return 1;
}

/* Rejects a request that is not allowed during authentication. */
static int request_refuse_state(struct server_request *sr, struct err *err)
{
	int16_t *error_code;

	say_info("authentication of %s failed: %s", sr->r.client_host, err_message(err));
	conn_metrics(sr->conn)->failed_logins++;
	sr->r.response = message_new(sr->r.api->response, &sr->r.arena);
	error_code = message_field(sr->r.api->response, sr->r.response, "ErrorCode");
	if (error_code)
		*error_code = KERR_ILLEGAL_SASL_STATE;
	sr->r.no_response = !error_code;
	sr->r.close_after = true;
	sr->r.delay_ms = sasl_session_failure_delay_ms(sr->r.sasl);
	request_done(&sr->r);
	return 1;
}

int request_check_login(struct server_request *sr, struct err *err)
{
	struct request *r = &sr->r;
	int rc = sasl_session_admit(r->sasl, r->api, now_of(r), err);

	if (rc == E_AUTH && api_has_version(r->api, r->version))
		return request_refuse_state(sr, err);
	/* The client has logged in, and should have re-authenticated. */
	if (rc < 0 && sr->conn->principal)
		r->shard->metrics->expired_connections++;
	return MIN(rc, 0);
}

void server_conn_logged_in(struct server_conn *sc)
{
	sc->principal = sasl_session_principal(sc->sasl);
	if (!sc->principal)
		return;
	sc->conn.frame_bytes_max = conn_memory_frame_bytes_max(sc->shard);
	shard_timer_stop(&sc->shard->shard, &sc->login_timer);
}
