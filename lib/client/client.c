#define SAY_PLACE "client"
#include "client/client_int.h"

#include "auth/kerberos.h"
#include "base/clock.h"
#include "base/host_port.h"
#include "base/mem.h"
#include "base/say.h"
#include "tls/tls_renewal.h"
#include "client/config/login.h"

#include <stdio.h>
#include <strings.h>

static void client_update_timer(struct timers *timers);
static void client_uv_timer(uv_timer_t *timer);
static void client_sweep(struct timer *t);
static void client_free_retired(struct timer *t);

static bool client_is_abandoned;

bool client_has_left(void)
{
	return client_is_abandoned;
}

/* ---- Making ---------------------------------------------------------------------------------- */

static int client_add_bootstrap(struct client *c, const char *text, struct err *err)
{
	struct host_port_parts server = host_port_split_server(str_of(text));

	if (str_is_null(server.port_text))
		return err_set(err, E_INVALID, "bootstrap.servers: '%s': expected HOST:PORT", text);
	if (server.port <= 0)
		return err_set(err, E_INVALID, "bootstrap.servers: '%s': invalid port", text);
	if (server.has_bare_colon)
		return err_set(err, E_INVALID,
			       "bootstrap.servers: '%s': write an IPv6 address as [ADDRESS]:PORT",
			       text);
	c->bootstrap = xreallocarray(c->bootstrap, c->bootstrap_count + 1,
				     sizeof(*c->bootstrap));
	c->bootstrap[c->bootstrap_count] =
		node_new(c, -1 - (int32_t)c->bootstrap_count, server.host, server.port, STR_NULL);
	c->bootstrap_count++;
	return 0;
}

int client_tunnel(const struct client_config *cfg, struct arena *arena, struct tunnel *out,
		  struct err *err)
{
	const char *map = client_config_str(cfg, CC_ADDRESS_MAP);
	const char *proxy = client_config_str(cfg, CC_SOCKS5_PROXY);

	*out = (struct tunnel){0};
	if (map && tunnel_parse_map(out, map, arena, err) < 0)
		return err_add(err, E_INVALID, "%s", client_config_rows[CC_ADDRESS_MAP].name);
	if (proxy && tunnel_parse_proxy(out, proxy, arena, err) < 0)
		return err_add(err, E_INVALID, "%s", client_config_rows[CC_SOCKS5_PROXY].name);
	return 0;
}

static int client_bootstrap(struct client *c, struct err *err)
{
	const char *list = client_config_str(c->cfg, CC_BOOTSTRAP_SERVERS);
	char *copy, *at, *word;
	int rc = 0;

	if (!list) {
		list = client_config_str(c->cfg, CC_BOOTSTRAP_CONTROLLERS);
		c->is_controllers = list != NULL;
	}
	if (!list)
		return err_set(err, E_INVALID, "bootstrap.servers is not set");
	copy = at = xstrdup(list);
	while (rc == 0 && (word = strsep(&at, ", \t")))
		if (*word)
			rc = client_add_bootstrap(c, word, err);
	free(copy);
	if (rc == 0 && c->bootstrap_count == 0)
		rc = err_set(err, E_INVALID, "bootstrap.servers is empty");
	/* Several clients begin at several brokers. */
	if (c->bootstrap_count > 1)
		c->bootstrap_at = (unsigned)rng_below(&c->rng, c->bootstrap_count);
	return rc;
}

bool client_verifies_certificates(const struct client_config *cfg)
{
	return strcasecmp(client_config_str(cfg, CC_SSL_VERIFICATION), "false") != 0;
}

static struct tls_options client_tls_options(const void *config)
{
	const struct client_config *cfg = config;
	const char *check = client_config_str(cfg, CC_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM);

	return (struct tls_options){
		.keystore_type = client_config_str(cfg, CC_SSL_KEYSTORE_TYPE),
		.keystore_location = client_config_str(cfg, CC_SSL_KEYSTORE_LOCATION),
		.keystore_password = client_config_str(cfg, CC_SSL_KEYSTORE_PASSWORD),
		.keystore_key = client_config_str(cfg, CC_SSL_KEYSTORE_KEY),
		.keystore_certificate_chain =
			client_config_str(cfg, CC_SSL_KEYSTORE_CERTIFICATE_CHAIN),
		.key_location = client_config_str(cfg, CC_SSL_KEY_LOCATION),
		.key_password = client_config_str(cfg, CC_SSL_KEY_PASSWORD),
		.truststore_type = client_config_str(cfg, CC_SSL_TRUSTSTORE_TYPE),
		.truststore_location = client_config_str(cfg, CC_SSL_TRUSTSTORE_LOCATION),
		.truststore_password = client_config_str(cfg, CC_SSL_TRUSTSTORE_PASSWORD),
		.truststore_certificates = client_config_str(cfg, CC_SSL_TRUSTSTORE_CERTIFICATES),
		.crl_location = client_config_str(cfg, CC_SSL_CRL_LOCATION),
		.protocol = client_config_str(cfg, CC_SSL_PROTOCOL),
		.enabled_protocols = client_config_str(cfg, CC_SSL_ENABLED_PROTOCOLS),
		.cipher_suites = client_config_str(cfg, CC_SSL_CIPHER_SUITES),
		.verify_host = tls_algorithm_verifies_host(check),
		.accepts_any_server = !client_verifies_certificates(cfg),
	};
}

int client_tls_context(const struct client_config *cfg, struct tls_context **out, struct err *err)
{
	return tls_context_new_renewing(out, client_tls_options, cfg, err);
}

int client_kerberos(const struct client_config *cfg, struct kerberos_login *l, struct err *err)
{
	l->kinit_cmd = client_config_str(cfg, CC_SASL_KERBEROS_KINIT);
	l->ticket_renew_window_factor =
		strtod(client_config_str(cfg, CC_SASL_KERBEROS_WINDOW), NULL);
	l->ticket_renew_jitter = strtod(client_config_str(cfg, CC_SASL_KERBEROS_JITTER), NULL);
	l->min_time_before_relogin_ms = client_config_int(cfg, CC_SASL_KERBEROS_RELOGIN);
	return kerberos_login_service(l, client_config_str(cfg, CC_SASL_KERBEROS_SERVICE), err);
}

static int client_security(struct client *c, struct err *err)
{
	const char *protocol = client_config_str(c->cfg, CC_SECURITY_PROTOCOL);
	struct peer_options *o = &c->peers;
	int rc = 0;

	if (strncasecmp(protocol, "SASL", 4) == 0)
		rc = client_login_init(&o->login, c->cfg, c->bootstrap[0]->host, &c->arena, err);
	if (rc == 0 && o->login.kerberos)
		rc = client_kerberos(c->cfg, o->login.kerberos, err);
	if (rc == 0 && (strcasecmp(protocol, "SSL") == 0 || strcasecmp(protocol, "SASL_SSL") == 0))
		rc = client_tls_context(c->cfg, &o->tls, err);
	return rc;
}

static void client_loop_init(struct client *c, const struct client_options *options)
{
	int rc;

	c->loop = options && options->loop ? options->loop : &c->own_loop;
	if (c->loop == &c->own_loop) {
		rc = uv_loop_init(c->loop);
		assert(rc == 0);
	}
	uv_timer_init(c->loop, &c->uv_timer);
	c->uv_timer.data = c;
	uv_update_time(c->loop);
}

/* What Java's first client of its kind calls itself. */
static char *client_default_id(const struct client_config *cfg)
{
	const char *group = client_config_str(cfg, CC_GROUP_ID);
	const char *instance = client_config_str(cfg, CC_GROUP_INSTANCE_ID);

	switch (client_config_role(cfg)) {
	case CLIENT_PRODUCER:
		return xstrdup("producer-1");
	case CLIENT_CONSUMER:
		return xasprintf("consumer-%s-%s", group ? group : "null",
				 instance ? instance : "1");
	case CLIENT_ADMIN:
		break;
	}
	return xstrdup("adminclient-1");
}

int client_new(struct client **out, struct client_config *cfg,
	       const struct client_options *options, struct err *err)
{
	const char *id = client_config_str(cfg, CC_CLIENT_ID);
	struct client *c;
	uint64_t seed;
	int rc = client_config_check(cfg, err);

	if (rc < 0)
		return rc;
	c = xcalloc(1, sizeof(*c));
	c->cfg = cfg;
	arena_init(&c->arena);
	rng_system(&seed, sizeof(seed));
	rng_init(&c->rng, seed);
	list_init(&c->watchers);
	list_init(&c->node_list);
	list_init(&c->retired_nodes);
	list_init(&c->waiting);
	list_init(&c->failed);
	map_init(&c->nodes);
	map_init(&c->coordinators);
	timers_init(&c->timers, NULL, client_update_timer);
	if ((!id || !*id) && options)
		id = options->name;
	c->client_id = id && *id ? xstrdup(id) : client_default_id(cfg);
	c->unreachable_ms = options && options->unreachable_ms ? options->unreachable_ms
							       : CLIENT_UNREACHABLE_MS;
	c->waits_for_bootstrap = options && options->waits_for_bootstrap;
	reach_init(c);
	c->sweep_timer.fire = client_sweep;
	c->retire_timer.fire = client_free_retired;
	client_loop_init(c, options);
	c->peers = (struct peer_options){
		.loop = c->loop,
		.client_id = c->client_id,
		.in_flight_max = client_config_role(cfg) == CLIENT_PRODUCER
					 ? (unsigned)client_config_int(cfg, CC_MAX_IN_FLIGHT)
					 : CLIENT_IN_FLIGHT_MAX,
		.socket_connection_setup_timeout_ms =
			client_config_int(cfg, CC_SOCKET_CONNECTION_SETUP_TIMEOUT_MS),
		.socket_connection_setup_timeout_max_ms =
			client_config_int(cfg, CC_SOCKET_CONNECTION_SETUP_TIMEOUT_MAX_MS),
		.reconnect_backoff_ms = client_config_int(cfg, CC_RECONNECT_BACKOFF_MS),
		.reconnect_backoff_max_ms = client_config_int(cfg, CC_RECONNECT_BACKOFF_MAX_MS),
		.api_versions_version = api_max_stable(api_by_key(API_API_VERSIONS)),
	};
	meta_init(c);
	rc = client_tunnel(cfg, &c->arena, &c->peers.tunnel, err);
	if (rc == 0)
		rc = client_bootstrap(c, err);
	if (rc == 0)
		rc = client_security(c, err);
	if (rc < 0) {
		client_free(c);
		return rc;
	}
	client_timer_start(c, &c->sweep_timer, CLIENT_SWEEP_MS);
	*out = c;
	return 0;
}

static void client_timer_closed(uv_handle_t *handle)
{
	struct client *c = handle->data;

	c->is_timer_closed = true;
}

void client_free(struct client *c)
{
	struct err err = {0};
	struct node *n;

	if (!c)
		return;
	c->is_freeing = true;
	timers_end(&c->timers);
	err_set(&err, E_INTERRUPTED, "the client was closed");
	MAP_FOREACH(&c->nodes, n, struct node, map_node)
		node_fail(n, &err);
	for (unsigned i = 0; i < c->bootstrap_count; i++)
		node_fail(c->bootstrap[i], &err);
	call_fail_all(c, E_INTERRUPTED, &err);
	coord_fini(c);
	meta_fini(c);
	client_free_retired(&c->retire_timer);
	MAP_FOREACH(&c->nodes, n, struct node, map_node)
	{
		map_remove(&c->nodes, &n->map_node);
		list_remove(&n->list_node);
		node_free(n);
	}
	for (unsigned i = 0; i < c->bootstrap_count; i++)
		node_free(c->bootstrap[i]);
	uv_close((uv_handle_t *)&c->uv_timer, client_timer_closed);
	/* Connections were closed before the timer. */
	while (!c->is_timer_closed)
		uv_run(c->loop, UV_RUN_ONCE);
	if (c->loop == &c->own_loop) {
		uv_run(c->loop, UV_RUN_NOWAIT);		/* lookups that had not begun */
		if (uv_loop_close(c->loop) < 0) {
			/* The system's lookup of a name cannot be ended, and may take half a
			 * minute. */
			client_is_abandoned = true;
			return;
		}
	}
	client_login_fini(&c->peers.login);
	tls_context_unref(c->peers.tls);
	map_fini(&c->nodes);
	map_fini(&c->coordinators);
	timers_fini(&c->timers);
	arena_fini(&c->arena);
	free(c->bootstrap);
	free(c->brokers);
	free(c->client_id);
	free(c);
}

uv_loop_t *client_loop(struct client *c)
{
	return c->loop;
}

struct client_config *client_config_of(struct client *c)
{
	return c->cfg;
}

/* ---- Timers ---------------------------------------------------------------------------------- */

int64_t client_now(struct client *c)
{
	(void)c;
	return clock_mono_ms();
}

void client_timer_start(struct client *c, struct timer *t, int64_t delay_ms)
{
	timer_start(&c->timers, t, delay_ms);
}

void client_timer_stop(struct client *c, struct timer *t)
{
	timer_stop(&c->timers, t);
}

/* Sets libuv's one timer to the earliest of ours. */
static void client_update_timer(struct timers *timers)
{
	struct client *c = CONTAINER_OF(timers, struct client, timers);
	int64_t when = timers_next(timers), now;

	if (when == INT64_MAX) {
		uv_timer_stop(&c->uv_timer);
		return;
	}
	now = client_now(c);
	/* libuv counts from the time its loop last looked at. */
	uv_update_time(c->loop);
	uv_timer_start(&c->uv_timer, client_uv_timer, when > now ? (uint64_t)(when - now) : 0, 0);
}

static void client_uv_timer(uv_timer_t *timer)
{
	struct client *c = timer->data;

	timers_run(&c->timers);
	client_update_timer(&c->timers);
	/* What is waited for may have come with a timer. Older releases of libuv fire timers first
	 * and then wait for the next event all the same. */
	if (c->is_waiting)
		uv_stop(c->loop);
}

int64_t client_backoff_ms(struct client *c, unsigned attempt)
{
	int64_t base = client_config_int(c->cfg, CC_RETRY_BACKOFF_MS);
	int64_t max = client_config_int(c->cfg, CC_RETRY_BACKOFF_MAX_MS);
	int64_t ms = base;

	if (base > max)
		max = base;
	for (unsigned i = 1; i < attempt && ms < max; i++)
		ms *= 2;
	ms = MIN(ms, max);
	/* A fifth more or less. */
	return ms * 4 / 5 + (int64_t)rng_below(&c->rng, (uint64_t)(ms * 2 / 5) + 1);
}

/* ---- Waiting --------------------------------------------------------------------------------- */

struct wait_timeout {
	struct timer timer;
	bool is_over;
};

static void wait_fire(struct timer *t)
{
	CONTAINER_OF(t, struct wait_timeout, timer)->is_over = true;
}

int client_wait(struct client *c, bool (*done)(void *ctx), void *ctx, int64_t timeout_ms)
{
	struct wait_timeout wait = {.timer.fire = wait_fire};
	bool was_waiting = c->is_waiting;
	int rc = 0;

	c->is_waiting = true;
	if (timeout_ms >= 0)
		client_timer_start(c, &wait.timer, timeout_ms);
	while (rc == 0 && !(done && done(ctx))) {
		if (c->is_interrupted)
			rc = E_INTERRUPTED;
		else if (wait.is_over)
			rc = E_TIMEOUT;
		else
			uv_run(c->loop, UV_RUN_ONCE);
	}
	client_timer_stop(c, &wait.timer);
	c->is_waiting = was_waiting;
	if (rc == E_INTERRUPTED)
		c->is_interrupted = false;
	return rc;
}

int client_sleep(struct client *c, int64_t duration_ms)
{
	int rc = client_wait(c, NULL, NULL, duration_ms);

	return rc == E_TIMEOUT ? 0 : rc;
}

void client_interrupt(struct client *c)
{
	c->is_interrupted = true;
	uv_stop(c->loop);
}

/* ---- From time to time ----------------------------------------------------------------------- */

static void client_sweep(struct timer *t)
{
	struct client *c = CONTAINER_OF(t, struct client, sweep_timer);
	int64_t idle_ms = client_config_int(c->cfg, CC_CONNECTIONS_MAX_IDLE_MS);
	int64_t max_age = client_config_int(c->cfg, CC_METADATA_MAX_AGE_MS);
	int64_t now = client_now(c);
	struct node *n;

	MAP_FOREACH(&c->nodes, n, struct node, map_node)
		for (int i = 0; i < LANE_COUNT; i++)
			if (n->peers[i])
				peer_close_idle(n->peers[i], idle_ms);
	if (c->meta.is_known && now - c->meta.refreshed_ms >= max_age)
		client_refresh(c);
	client_timer_start(c, t, CLIENT_SWEEP_MS);
}

/* Nodes that went away are freed outside of the callbacks of their connections. */
static void client_free_retired(struct timer *t)
{
	struct client *c = CONTAINER_OF(t, struct client, retire_timer);
	struct list_node *node;

	while ((node = list_pop_front(&c->retired_nodes)))
		node_free(LIST_ENTRY(node, struct node, list_node));
}

void client_watch(struct client *c, struct client_watcher *w)
{
	list_push_back(&c->watchers, &w->link);
}

void client_unwatch(struct client_watcher *w)
{
	list_remove(&w->link);
}
