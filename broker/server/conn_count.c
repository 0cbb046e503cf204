#include "server/conn_count.h"

#include "base/clock.h"
#include "server/server_int.h"
#include "wire/codec.h"

/* Reading the clock costs more than counting, so only one in this many requests of each API is
 * timed in detail, beginning with the first. */
#define SAMPLE_EACH 16

_Static_assert(SERVER_LISTENERS_MAX <= METRICS_LISTENER_COUNT, "each listener has its counters");

/* ---- Connections ---------------------------------------------------------------------------- */

struct listener_metrics *conn_metrics(const struct server_conn *sc)
{
	size_t listener = (size_t)(sc->listener - sc->shard->server->listeners);

	return &sc->shard->shard.metrics->listeners[listener];
}

void conn_count_closed(struct server_conn *sc)
{
	struct listener_metrics *m = conn_metrics(sc);

	m->closed++;
	m->bytes_in += sc->conn.bytes_in;
	m->bytes_out += sc->conn.bytes_out;
	client_conn_close(sc->shard->shard.clients, &sc->client, clock_mono_ms());
}

void conn_count_login(const struct server_conn *sc, const struct request *r)
{
	struct listener_metrics *m = conn_metrics(sc);
	bool is_again = sc->principal;
	int16_t error;

	if (!r->sasl)
		return;
	if (r->api->key == API_SASL_HANDSHAKE)
		error = ((const struct sasl_handshake_response *)r->response)->error_code;
	else
		error = ((const struct sasl_authenticate_response *)r->response)->error_code;
	if (error == KERR_UNSUPPORTED_SASL_MECHANISM || error == KERR_SASL_AUTHENTICATION_FAILED)
		(*(is_again ? &m->failed_relogins : &m->failed_logins))++;
	else if (error == KERR_NONE && r->api->key == API_SASL_AUTHENTICATE && !r->close_after &&
		 !sasl_session_wants_token(r->sasl))
		(*(is_again ? &m->relogins : &m->logins))++;
}

/* ---- Requests ------------------------------------------------------------------------------- */

static struct request_metrics *metrics_of(const struct request *r)
{
	assert(r->api->key < METRICS_FETCH_FOLLOWER);
	return metrics_request(r->shard->metrics,
			       request_is_follower_fetch(r) ? METRICS_FETCH_FOLLOWER : r->api->key);
}

void request_count_throttle(const struct request *r, int64_t throttle_ms)
{
	histogram_add(&metrics_of(r)->times[TIME_THROTTLE], throttle_ms * 1000);
}

bool request_is_sampled(const struct request *r)
{
	return metrics_of(r)->times[TIME_TOTAL].count % SAMPLE_EACH == 0;
}

struct error_count {
	struct request_metrics *metrics;
	bool has_errors;
};

static bool count_error(void *ctx, int16_t error)
{
	struct error_count *m = ctx;

	if (error != KERR_NONE && error >= -1 && error < METRICS_ERROR_COUNT - 1) {
		m->metrics->errors[error + 1]++;
		m->has_errors = true;
	}
	return false;
}

/* Produce and Fetch are frequent, so they bypass the generic message_any_error(). */
static void count_produce_errors(struct error_count *m, const struct produce_response *r)
{
	for (int32_t i = 0; i < r->responses_count; i++)
		for (int32_t j = 0; j < r->responses[i].partition_responses_count; j++)
			count_error(m, r->responses[i].partition_responses[j].error_code);
}

static void count_fetch_errors(struct error_count *m, const struct fetch_response *r)
{
	count_error(m, r->error_code);
	for (int32_t i = 0; i < r->responses_count; i++)
		for (int32_t j = 0; j < r->responses[i].partitions_count; j++)
			count_error(m, r->responses[i].partitions[j].error_code);
}

static void count_errors(struct error_count *m, const struct request *r)
{
	if (r->api->key == API_PRODUCE)
		count_produce_errors(m, r->response);
	else if (r->api->key == API_FETCH)
		count_fetch_errors(m, r->response);
	else
		message_any_error(r->api->response, r->response, count_error, m);
}

bool request_count(const struct request *r, int64_t now_us)
{
	struct request_metrics *m = metrics_of(r);
	int64_t total_us = now_us - r->received_us;
	struct error_count errors = {.metrics = m};

	histogram_add(&m->times[TIME_TOTAL], total_us);
	count_errors(&errors, r);
	if (!r->is_timed)
		return errors.has_errors;
	histogram_add(&m->times[TIME_QUEUE], r->times.queue_us);
	histogram_add(&m->times[TIME_LOCAL], r->times.work_us);
	histogram_add(&m->times[TIME_REMOTE], total_us - r->times.queue_us - r->times.work_us);
	return errors.has_errors;
}

void request_count_sent(const struct request *r, int64_t ready_us, int64_t left_us, int64_t sent_us)
{
	struct request_metrics *m = metrics_of(r);

	histogram_add(&m->times[TIME_RESPONSE_QUEUE], left_us - ready_us);
	histogram_add(&m->times[TIME_RESPONSE_SEND], sent_us - left_us);
}
