/* The first requests of a connection: ApiVersions, then SASL if it is configured. A node that does
 * not support the ApiVersions version responds with the versions that it does, and the request is
 * repeated. A re-authentication repeats the SASL part. */
#include "net/peer_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "net/background.h"
#include "wire/codec.h"
#include "wire/errors.h"

#include <stdio.h>

/* A broker refuses a re-authentication within a second of the start of the previous one.
 * Source: KafkaChannel.maybeBeginServerReauthentication */
#define REAUTH_INTERVAL_MS_MIN 1100
/* Keeps the arithmetic from overflowing: a broker may send INT64_MAX. */
#define SESSION_LIFETIME_MS_MAX (INT64_MAX / 100)
#define SASL_TOKEN_BYTES_MAX (1 << 20)
/* From this version on, ApiVersions names the expected cluster and node (KIP-1242). */
#define API_VERSIONS_IDENTITY_VERSION 5
/* From this version on, tokens are sent in SaslAuthenticate requests. */
#define SASL_HANDSHAKE_VERSION 1
#define SASL_AUTHENTICATE_VERSION_MAX 2

struct peer_setup {
	int64_t sent_ms;
	struct peer_request request;
	struct arena arena; /* of the response */
};

/* A SASL step that may block on another server, and therefore runs as a background job. */
struct peer_login_step {
	struct background_job job;
	struct peer *peer;        /* loop thread only */
	struct sasl_client *sasl; /* owned by the step until it is done */
	struct slice theirs;
	struct out token;
	int rc;
	struct err err;
};

static void setup_done(struct peer_request *rq, int rc, const struct err *err);

static void setup_free(struct peer_setup *s)
{
	if (!s)
		return;
	slice_unref(&s->request.frame);
	arena_fini(&s->arena);
	free(s);
}

static void setup_send(struct peer *p, enum api_key key, int16_t version, const void *body)
{
	struct peer_setup *s = xcalloc(1, sizeof(*s));
	struct err err = {0};
	int rc;

	arena_init(&s->arena);
	s->sent_ms = clock_mono_ms();
	s->request = (struct peer_request){
		.api = api_by_key(key),
		.body = body,
		.version_max = version,
		.is_exact = true,
		.arena = &s->arena,
		.done = setup_done,
	};
	rc = peer_send_now(p, &s->request, &err);
	if (rc == 0)
		return;
	setup_free(s);
	peer_fail_text(p, rc, "%s", err_message(&err));
}

void peer_setup_end(struct peer *p)
{
	setup_free(p->versions);
	p->versions = NULL;
	if (p->login_step)
		background_cancel(&p->login_step->job);
	else
		sasl_client_free(p->sasl);
	p->login_step = NULL;
	p->sasl = NULL;
	p->reauth = PEER_REAUTH_NONE;
	p->reauth_not_before_ms = 0;
}

/* ---- ApiVersions ----------------------------------------------------------------------------- */

void peer_setup_start(struct peer *p)
{
	int16_t version = p->options->api_versions_version;
	struct api_versions_request request;

	p->sasl_until_ms = 0;
	WIRE_INIT(api_versions_request, &request);
	request.client_software_name = STR_LIT("kavka");
	request.client_software_version = STR_LIT(KAVKA_VERSION);
	if (version >= API_VERSIONS_IDENTITY_VERSION && p->node_id >= 0 && p->options->cluster_id) {
		request.cluster_id = str_of(p->options->cluster_id);
		request.node_id = p->node_id;
	}
	setup_send(p, API_API_VERSIONS, version, &request);
}

static void setup_versions_lower(struct peer *p, int16_t asked,
				 const struct api_versions_response *r)
{
	int16_t version = 0;

	for (int32_t i = 0; i < r->api_keys_count; i++)
		if (r->api_keys[i].api_key == API_API_VERSIONS)
			version = MIN(r->api_keys[i].max_version, (int16_t)(asked - 1));
	if (asked == 0 || version < 0) {
		peer_fail_text(p, E_UNSUPPORTED,
			       "no common version of ApiVersions with the broker");
		return;
	}
	p->options->api_versions_version = version;
	peer_setup_start(p);
}

static void setup_handshake(struct peer *p)
{
	struct sasl_handshake_request request;
	int16_t min, max;

	if (!peer_api_versions(p, API_SASL_HANDSHAKE, &min, &max) || max < SASL_HANDSHAKE_VERSION ||
	    !peer_api_versions(p, API_SASL_AUTHENTICATE, &min, &max)) {
		peer_fail_text(p, E_UNSUPPORTED, "the broker does not offer SASL on this listener");
		return;
	}
	WIRE_INIT(sasl_handshake_request, &request);
	request.mechanism = str_of(p->options->login.mechanism);
	setup_send(p, API_SASL_HANDSHAKE, SASL_HANDSHAKE_VERSION, &request);
}

/* Takes `s`. */
static void setup_versions_done(struct peer *p, struct peer_setup *s)
{
	const struct api_versions_response *r = s->request.response;
	struct err err = {0};

	if (r->error_code == KERR_NONE) {
		p->versions = s;
		if (p->options->login.mechanism)
			setup_handshake(p);
		else
			peer_ready(p);
		return;
	}
	if (r->error_code == KERR_UNSUPPORTED_VERSION) {
		setup_versions_lower(p, s->request.version_max, r);
	} else if (r->error_code == KERR_REBOOTSTRAP_REQUIRED) {
		err_set(&err, E_CLOSED, "%s: the address leads to another cluster or broker",
			p->name);
		err.kafka_error = r->error_code;
		peer_fail(p, &err);
	} else {
		peer_fail_text(p, E_MALFORMED, "%s", kafka_error_text(r->error_code));
	}
	setup_free(s);
}

bool peer_api_versions(const struct peer *p, int api_key, int16_t *min, int16_t *max)
{
	const struct api_versions_response *r = p->versions ? p->versions->request.response : NULL;

	for (int32_t i = 0; r && i < r->api_keys_count; i++) {
		if (r->api_keys[i].api_key != api_key)
			continue;
		*min = r->api_keys[i].min_version;
		*max = r->api_keys[i].max_version;
		return true;
	}
	return false;
}

/* ---- SASL ------------------------------------------------------------------------------------ */

void peer_setup_reauthenticate(struct peer *p)
{
	assert(p->in_flight_count == 0);
	assert(!p->login_step);
	sasl_client_free(p->sasl);
	p->sasl = NULL;
	p->sasl_until_ms = 0;
	setup_handshake(p);
}

/* `rc` and `err` are those of sasl_client_step(). */
static void setup_token_send(struct peer *p, int rc, const struct out *token, const struct err *err)
{
	struct sasl_authenticate_request request;
	const char *remedy = sasl_client_remedy(p->sasl);
	int16_t min, max;

	if (rc < 0) {
		peer_fail_text(p, rc, remedy ? "%s; %s" : "%s", err_message(err), remedy);
	} else if (sasl_client_is_done(p->sasl)) {
		peer_ready(p);
	} else {
		WIRE_INIT(sasl_authenticate_request, &request);
		request.auth_bytes.data = token->len ? token->data : (const uint8_t *)"";
		request.auth_bytes.len = token->len;
		if (peer_api_versions(p, API_SASL_AUTHENTICATE, &min, &max))
			setup_send(p, API_SASL_AUTHENTICATE,
				   MIN(max, (int16_t)SASL_AUTHENTICATE_VERSION_MAX), &request);
	}
}

static void login_step_run(struct background_job *job)
{
	struct peer_login_step *step = CONTAINER_OF(job, struct peer_login_step, job);

	step->rc = sasl_client_step(step->sasl, step->theirs, &step->token, &step->err);
}

static void login_step_done(struct background_job *job)
{
	struct peer_login_step *step = CONTAINER_OF(job, struct peer_login_step, job);

	step->peer->login_step = NULL;
	step->sasl = NULL; /* ownership returns to the peer */
	setup_token_send(step->peer, step->rc, &step->token, &step->err);
}

static void login_step_free(struct background_job *job)
{
	struct peer_login_step *step = CONTAINER_OF(job, struct peer_login_step, job);

	sasl_client_free(step->sasl);
	slice_unref(&step->theirs);
	out_fini(&step->token);
	free(step);
}

/* Computes the next SASL token from the node's, and sends it. */
static void setup_token(struct peer *p, struct slice theirs)
{
	struct peer_login_step *step;
	struct err err = {0};
	struct out token;
	int rc;

	out_init(&token, SASL_TOKEN_BYTES_MAX);
	if (!sasl_client_waits(p->sasl)) {
		rc = sasl_client_step(p->sasl, theirs, &token, &err);
		setup_token_send(p, rc, &token, &err);
		out_fini(&token);
		return;
	}
	step = xcalloc(1, sizeof(*step));
	step->job.run = login_step_run;
	step->job.done = login_step_done;
	step->job.free = login_step_free;
	step->peer = p;
	step->sasl = p->sasl;
	step->theirs = slice_copy(theirs.data, theirs.len);
	step->token = token;
	p->login_step = step;
	background_start(&step->job, p->timer.loop);
}

static void setup_handshake_done(struct peer *p, const struct sasl_handshake_response *r)
{
	struct peer_options *o = p->options;
	struct err err = {0};
	size_t len = 0;
	int rc;

	for (int32_t i = 0; i < r->mechanisms_count && len < sizeof(o->sasl_offered); i++)
		len += (size_t)snprintf(o->sasl_offered + len, sizeof(o->sasl_offered) - len,
					"%s%.*s", i ? " " : "", STR(r->mechanisms[i]));
	if (r->error_code && r->mechanisms_count == 0) {
		peer_fail_text(p, E_AUTH, "the broker does not offer SASL on this listener");
		return;
	}
	if (r->error_code) {
		peer_fail_text(p, E_AUTH,
			       "the broker does not offer SASL mechanism %s (it has: %s)",
			       o->login.mechanism, o->sasl_offered);
		return;
	}
	if (p->reauth == PEER_REAUTH_RUNNING)
		p->reauth_not_before_ms = clock_mono_ms() + REAUTH_INTERVAL_MS_MIN;
	rc = sasl_client_new(&p->sasl, &o->login, p->host, &err);
	if (rc < 0)
		peer_fail_text(p, rc, "%s", err_message(&err));
	else
		setup_token(p, SLICE_NULL);
}

static void setup_authenticate_done(struct peer *p, const struct peer_setup *s)
{
	const struct sasl_authenticate_response *r = s->request.response;
	int64_t ms = MIN(r->session_lifetime_ms, SESSION_LIFETIME_MS_MAX);

	if (r->error_code) {
		peer_fail_text(p, E_AUTH, "%.*s",
			       STR(r->error_message.len ? r->error_message
							: str_of(kafka_error_text(r->error_code))));
		return;
	}
	/* At 85 to 95% of the lifetime, so that connections do not all renew at once. It counts
	 * from the request: the response may have waited while the owner was blocked on output. */
	if (ms > 0)
		p->sasl_until_ms = s->sent_ms + ms * 85 / 100 + peer_random_ms(ms / 10);
	setup_token(p, r->auth_bytes);
}

/* ---- Responses ------------------------------------------------------------------------------- */

static void setup_done(struct peer_request *rq, int rc, const struct err *err)
{
	struct peer_setup *s = CONTAINER_OF(rq, struct peer_setup, request);
	struct peer *p = rq->peer;

	if (rc == 0 && rq->api->key == API_API_VERSIONS) {
		setup_versions_done(p, s);
		return;
	}
	if (rc == 0 && rq->api->key == API_SASL_HANDSHAKE)
		setup_handshake_done(p, rq->response);
	else if (rc == 0)
		setup_authenticate_done(p, s);
	else if (rq->is_final)
		peer_fail_text(p, E_MALFORMED, "not a Kafka response (%s)", err_message(err));
	/* Otherwise the connection was lost, which peer.c handles. */
	setup_free(s);
}
