#define SAY_PLACE "http"
#include "http/session.h"

#include "base/affix.h"
#include "base/clock.h"
#include "base/host_port.h"
#include "base/mem.h"
#include "base/os/libc.h"
#include "base/redact.h"
#include "base/warning.h"
#include "base/secret_file.h"
#include "base/url.h"
#include "http/java_proxy.h"
#include "http/transient.h"
#include "tls/tls_renewal.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#define ROUNDS 2             /* through all addresses, unless the session is patient */
#define BACKOFF_MS 200       /* between rounds, times their number */
#define BACKOFF_MS_MAX 800   /* however many rounds have failed */
#define INTERRUPT_POLL_MS 50 /* between calls of is_interrupted() during a backoff */
#define SILENT_WAIT_MS 3000  /* a longer wait for Retry-After is announced */
#define FAIL_FAST_MS 3000    /* after an outage, calls repeat its error without a request */
/* For a session without a timeout. */
#define RETRY_AFTER_MS_MAX 60000
/* Of an unavailable address's own message, so that the failures of several fit into one error. */
#define MESSAGE_BYTES_MAX 300

struct address {
	const char *url;  /* without credentials, since it is printed in messages */
	const char *user; /* NAME:PASSWORD, or NULL */
	bool has_secret;  /* `user` is from http_secret_name(), and not for a proxy to see */
};

struct http_session {
	struct http_client client;
	struct arena arena; /* the config */
	struct http_config config;
	struct tls_pem_renewal *renewal; /* of config.stores; may be NULL */
	struct address *addresses;
	size_t address_count;
	size_t current;     /* the address that is tried first */
	bool has_connected; /* the last request may have arrived */
	bool has_responded; /* to any request */
	bool is_retracting; /* within http_session_retract() */
	int64_t outage_ms;  /* when the last call found all addresses unreachable, or 0 */
	struct err last_error;
};

/* The attempts of one request. A round tries each address at most once. */
struct rounds {
	int64_t start_ms, count;
	bool may_have_deleted; /* a DELETE has failed without being declined */
	/* Of the current round. */
	bool is_transient;
	int64_t retry_after_ms;
};

/* ---- Setting up --------------------------------------------------------------------------- */

static const char *session_copy(struct http_session *s, const char *text)
{
	return text && *text ? arena_strdup(&s->arena, text) : NULL;
}

/* Moves the credentials out of the URL. */
static void address_take_user(struct arena *arena, struct address *a)
{
	const struct url_parts url = url_split(str_of(a->url));

	if (str_is_null(url.login))
		return;
	a->user = http_percent_decode(arena, url.login);
	a->url = arena_printf(arena, "%.*s://%.*s%.*s", STR(url.scheme), STR(url.address),
			      STR(url.rest));
}

/* The URL gets its scheme, and loses blanks and trailing slashes. False: it is invalid. */
static bool address_parse(struct arena *arena, struct address *a, const char *text, size_t len)
{
	const char *url;

	while (len > 0 && isspace((unsigned char)*text)) {
		text++;
		len--;
	}
	while (len > 0 && (isspace((unsigned char)text[len - 1]) || text[len - 1] == '/'))
		len--;
	url = arena_strndup(arena, text, len);
	if (!strstr(url, "://"))
		url = arena_printf(arena, "http://%s", url);
	if (!text_starts_with_nocase(url, "http://") && !text_starts_with_nocase(url, "https://"))
		return false;
	a->url = url;
	address_take_user(arena, a);

	const struct str address = url_split(str_of(a->url)).address;

	return address.len > 0 && host_port_split(address).port >= 0;
}

/* The configured credentials override those of the URLs. A URL without any uses the first of the
 * list. */
static void session_assign_users(struct http_session *s)
{
	const char *first = NULL;

	for (size_t i = 0; i < s->address_count && !first; i++)
		first = s->addresses[i].user;
	for (size_t i = 0; i < s->address_count; i++) {
		struct address *a = &s->addresses[i];

		if (s->config.user)
			a->user = s->config.user;
		else if (!a->user)
			a->user = first;
	}
}

/* Quotes the whole list, because a comma may have split a password. */
static int session_refuse_urls(struct http_session *s, const char *list, struct err *err)
{
	const struct http_service *service = s->config.service;

	return err_set(err, E_USAGE, "invalid %s URL '%s' (example: %s%s)", service->name,
		       redact_urls(&s->arena, list), service->example_url,
		       strchr(list, '@') ? "; in a password, write / ? # , as %2F %3F %23 %2C"
					 : "");
}

static int session_parse_urls(struct http_session *s, const char *urls, struct err *err)
{
	const char *list = urls;
	size_t cap = 1;

	for (const char *p = list; *p; p++)
		cap += *p == ',';
	s->addresses = arena_array(&s->arena, cap, sizeof(*s->addresses));
	for (size_t len; *list; list += len + (list[len] == ',')) {
		len = strcspn(list, ",");
		if (strspn(list, " \t") >= len)
			continue;
		if (!address_parse(&s->arena, &s->addresses[s->address_count++], list, len))
			return session_refuse_urls(s, urls, err);
	}
	if (s->address_count == 0)
		return err_set(err, E_USAGE, "the %s URL is empty", s->config.service->name);
	session_assign_users(s);
	return 0;
}

static const struct http_field *session_copy_headers(struct http_session *s,
						     const struct http_field *from)
{
	size_t count = 0;

	while (from[count].name)
		count++;

	struct http_field *to = arena_array(&s->arena, count + 1, sizeof(*to));

	for (size_t i = 0; i < count; i++)
		to[i] = (struct http_field){session_copy(s, from[i].name),
					    session_copy(s, from[i].value)};
	return to;
}

int http_session_new(struct http_session **out, const struct http_config *config, struct err *err)
{
	struct http_session *s = xcalloc(1, sizeof(*s));
	int rc;

	arena_init(&s->arena);
	s->config = *config;
	s->config.urls = session_copy(s, config->urls);
	s->config.user = session_copy(s, config->user);
	s->config.token = session_copy(s, config->token);
	s->config.headers = config->headers ? session_copy_headers(s, config->headers) : NULL;
	s->config.stores = (struct tls_pem){.trusted = session_copy(s, config->stores.trusted),
					    .chain = session_copy(s, config->stores.chain),
					    .key = session_copy(s, config->stores.key)};
	s->renewal = tls_pem_renewal_new(&config->store_options, &s->arena);
	rc = session_parse_urls(s, config->urls ? config->urls : "", err);
	if (rc < 0) {
		http_session_free(s);
		return rc;
	}
	*out = s;
	return 0;
}

void http_session_free(struct http_session *s)
{
	if (!s)
		return;
	http_client_fini(&s->client);
	tls_pem_renewal_free(s->renewal);
	arena_fini(&s->arena);
	free(s);
}

int http_stores_read(tls_setting setting, const void *ctx, const char *ca, const char *cert,
		     const char *key, struct arena *arena, struct http_config *config,
		     struct err *err)
{
	struct tls_options options = tls_options_of_stores(setting, ctx);

	if (ca) {
		options.truststore_location = ca;
		options.truststore_certificates = NULL;
	}
	if (cert) {
		options.keystore_location = cert;
		options.key_location = key;
		options.keystore_key = options.keystore_certificate_chain = NULL;
	}
	config->store_options = options;

	/* Java's default truststore is set for a whole shell, and cannot protect plain HTTP. */
	const bool needs_stores = options.truststore_location || options.truststore_certificates ||
				  options.keystore_location || options.keystore_key ||
				  options.keystore_certificate_chain ||
				  strcasestr(config->urls, "https://");
	const int rc = tls_export_pem(&options, arena, &config->stores, needs_stores ? err : NULL);

	return needs_stores ? rc : 0;
}

/* ---- Protection --------------------------------------------------------------------------- */

static http_change_guard *change_guard;

void http_session_set_guard(http_change_guard *guard)
{
	change_guard = guard;
}

int http_session_announce(const struct http_session *s, const char *change, bool is_loss,
			  struct err *err)
{
	if (!change_guard || !s->config.service->url_key)
		return 0;
	return change_guard(&s->config, change, is_loss, err);
}

bool http_session_is_read_only(const struct http_session *s)
{
	return http_session_announce(s, NULL, false, NULL) < 0;
}

static int session_guard(const struct http_session *s, const struct http_exchange *x,
			 struct err *err)
{
	const struct http_service *service = s->config.service;
	bool is_loss = strcmp(x->method, "DELETE") == 0;

	if (strcmp(x->method, "GET") == 0 ||
	    (!is_loss && service->is_query && service->is_query(x->path)))
		return 0;

	char *change = is_loss ? xasprintf("delete %s", x->path)
			       : xasprintf("send %s %s", x->method, x->path);
	int rc = http_session_announce(s, change, is_loss && !s->is_retracting, err);

	free(change);
	return rc;
}

/* Consumes the first URL of a list, and gives it as HOST:PORT/PATH; NULL if it is invalid. */
static const char *urls_next_canonical(const char **list, struct arena *arena)
{
	const char *text = *list;
	size_t len = strcspn(text, ",");
	struct address a;

	*list += len + (text[len] == ',');
	if (!address_parse(arena, &a, text, len))
		return NULL;

	const struct url_parts url = url_split(str_of(a.url));
	struct host_port_parts parts = host_port_split_server(url.address);

	if (str_is(parts.host, "127.0.0.1") || str_is(parts.host, "::1"))
		parts.host = STR_LIT("localhost");
	if (parts.port <= 0)
		parts.port = text_starts_with_nocase(a.url, "https:") ? 443 : 80;
	return arena_printf(arena, "%.*s:%d%.*s", STR(parts.host), parts.port, STR(url.rest));
}

bool http_urls_overlap(const char *urls, const char *others)
{
	bool is_shared = false;
	struct arena arena;

	arena_init(&arena);
	while (*urls && !is_shared) {
		const char *url = urls_next_canonical(&urls, &arena);

		for (const char *rest = others; url && *rest && !is_shared;) {
			const char *other = urls_next_canonical(&rest, &arena);

			is_shared = other && strcasecmp(url, other) == 0;
		}
	}
	arena_fini(&arena);
	return is_shared;
}

const char *http_secret_name(const char *url, struct arena *arena)
{
	const char *address = urls_next_canonical(&url, arena);

	return arena_printf(arena, "http-secrets/%.*s", (int)strcspn(address, "/"), address);
}

/* The credentials from this account's secret for the current address. NULL: the address has
 * others, there is no secret, or its server is not running. */
static const char *session_find_secret(const struct http_session *s, struct arena *arena)
{
	const struct address *a = &s->addresses[s->current];
	const char *name = http_secret_name(a->url, arena);

	if (a->user || s->config.token || !secret_file_is_held(arena, name))
		return NULL;

	const char *secret = secret_file_read(arena, name);

	return secret ? arena_printf(arena, HTTP_SECRET_USER ":%s", secret) : NULL;
}

/* ---- Errors ------------------------------------------------------------------------------- */

static int64_t session_connect_timeout_ms(const struct http_session *s)
{
	const struct http_config *c = &s->config;

	return c->is_patient ? c->timeout_ms : MIN(c->timeout_ms, HTTP_CONNECT_MS);
}

/* The setting that selects the proxy for `url`, or NULL. This is a hint: $no_proxy is only searched
 * for the host of `url`, so its patterns are missed. */
static const char *proxy_setting(const char *url, struct arena *arena)
{
	static const char *const for_http[] = {"http_proxy", "all_proxy", "ALL_PROXY", NULL};
	static const char *const for_https[] = {"https_proxy", "HTTPS_PROXY", "all_proxy",
						"ALL_PROXY", NULL};
	const struct str host = host_port_split(url_split(str_of(url)).address).host;
	const char *exempt = getenv(getenv("no_proxy") ? "no_proxy" : "NO_PROXY");
	const char *const *names = text_starts_with_nocase(url, "https:") ? for_https : for_http;

	if (exempt &&
	    (strcmp(exempt, "*") == 0 || memmem(exempt, strlen(exempt), host.data, host.len)))
		return NULL;

	const char *java_proxy = java_proxy_for(url, arena);

	if (java_proxy)
		return *java_proxy ? "a Java system property" : NULL;
	for (; *names; names++) {
		const char *value = getenv(*names);

		if (value && *value)
			return arena_printf(arena, "$%s", *names);
	}
	return NULL;
}

/* For a failure that may be a proxy's. libcurl uses the proxy even for localhost. */
static int session_mention_proxy(const struct http_session *s, const char *url, int rc,
				 struct err *err)
{
	if (s->config.is_direct || !err)
		return rc;

	const struct err cause = *err;
	struct arena arena;

	arena_init(&arena);

	const char *setting = proxy_setting(url, &arena);

	if (setting)
		err_set(err, rc, "%s (proxy set by %s)", cause.text, setting);
	arena_fini(&arena);
	return rc;
}

/* Describes why `url` did not respond, with the option that may fix it. */
static int session_explain(struct http_session *s, const char *url, enum http_failure failure,
			   const char *why, struct err *err)
{
	const char *option = s->config.service->option;

	switch (failure) {
	case HTTP_FAILURE_URL:
		/* A password with an unencoded '/', '?' or '#' is still in the URL. */
		url = redact_urls(&s->arena, url);
		break;
	case HTTP_FAILURE_RESOLVE:
		return err_set(err, E_UNREACHABLE, "%s: cannot resolve the host name", url);
	case HTTP_FAILURE_CONNECT:
		return err_set(err, E_UNREACHABLE, "%s: connection refused (is the %s running?)",
			       url, s->config.service->short_name);
	case HTTP_FAILURE_CONNECT_TIMEOUT:
		return err_set(err, E_TIMEOUT, "%s: no response within %lld ms", url,
			       (long long)session_connect_timeout_ms(s));
	case HTTP_FAILURE_TIMEOUT:
		return err_set(err, E_TIMEOUT, "%s: no response within %lld ms", url,
			       (long long)s->config.timeout_ms);
	case HTTP_FAILURE_HANDSHAKE:
		if (!option)
			break;
		return err_set(err, E_UNREACHABLE,
			       "%s: TLS handshake failed: %s (does the server use https, or "
			       "require %s-cert?)",
			       url, why, option);
	case HTTP_FAILURE_SERVER_CERTIFICATE:
		if (s->config.stores.trusted || !option)
			return err_set(err, E_AUTH, "%s: the certificate is not trusted: %s", url,
				       why);
		return err_set(err, E_AUTH,
			       "%s: the certificate is not trusted: %s (give its CA certificate "
			       "with %s-ca FILE)",
			       url, why, option);
	case HTTP_FAILURE_CLIENT_CERTIFICATE:
		if (!option)
			break;
		return err_set(err, E_USAGE, "%s: %s-cert, %s-key: %s", url, option, option, why);
	case HTTP_FAILURE_CLOSED:
		return err_set(err, E_UNREACHABLE,
			       "%s: connection closed without a response (is that a broker, or a "
			       "port that requires https?)",
			       url);
	case HTTP_FAILURE_OTHER: break;
	}
	return err_set(err, E_UNREACHABLE, "%s: %s", url, why);
}

/* Status 401 or 403. `message` is the service's, or NULL. */
static int response_denied(const struct http_session *s, const struct http_exchange *x,
			   const char *message, struct err *err)
{
	const char *colon = message ? ": " : "", *detail = message ? message : "";

	if (x->status == 403)
		return err_set(err, E_AUTH, "%s: not authorized to %s %s (HTTP 403%s%s)", x->url,
			       x->method, x->path, colon, detail);
	if (s->addresses[s->current].user || s->config.token)
		return err_set(err, E_AUTH, "%s: authentication failed (HTTP 401%s%s)", x->url,
			       colon, detail);
	return err_set(err, E_AUTH,
		       "%s: authentication required: give %s-user NAME:PASSWORD (HTTP 401%s%s)",
		       x->url, s->config.service->option, colon, detail);
}

static int response_unexpected(const struct http_session *s, const struct http_exchange *x,
			       struct err *err)
{
	const char *kind = "not in the expected JSON format";
	size_t at = 0;

	while (at < x->response.len && isspace(x->response.data[at]))
		at++;
	if (at == x->response.len)
		kind = "empty";
	else if (x->response.data[at] == '<')
		kind = "HTML";
	return err_set(err, E_MALFORMED,
		       "%s: the response is %s (HTTP %ld for %s): is this the address of a %s?",
		       x->url, kind, x->status, x->path, s->config.service->name);
}

/* Gives its JSON, or NULL. */
static json_t *response_load(const struct http_exchange *x)
{
	if (x->response.len == 0)
		return NULL;
	return json_loadb((const char *)x->response.data, x->response.len,
			  JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
}

/* The service's own errors look like {"error_code":40401,"message":"..."}. NULL: it is none. */
static const char *response_message(const json_t *json)
{
	if (!json_object_get(json, "error_code"))
		return NULL;
	return json_string_value(json_object_get(json, "message"));
}

/* Describes status 408, 429 or 5xx, and returns `rc`. */
static int response_unavailable(const struct http_session *s, const struct http_exchange *x, int rc,
				struct err *err)
{
	json_t *json = response_load(x);
	const char *message = response_message(json);

	if (message) {
		err_set(err, rc, "%s: unavailable (HTTP %ld): %.*s", x->url, x->status,
			MESSAGE_BYTES_MAX, message);
	} else {
		err_set(err, rc, "%s: unavailable (HTTP %ld)", x->url, x->status);
		session_mention_proxy(s, x->url, rc, err);
	}
	json_decref(json);
	return rc;
}

int http_session_parse(const struct http_session *s, const struct http_exchange *x, json_t **out,
		       struct err *err)
{
	json_t *json = response_load(x);
	int rc;

	if (x->status / 100 == 2 && json) {
		*out = json;
		return 0;
	}

	const json_t *code = json_object_get(json, "error_code");
	const char *message = response_message(json);

	if (x->status == 401 || x->status == 403)
		rc = response_denied(s, x, message, err);
	else if (!message && http_status_is_transient(x->status))
		rc = response_unavailable(s, x, E_INVALID, err);
	else if (!message)
		rc = session_mention_proxy(s, x->url, response_unexpected(s, x, err), err);
	else
		rc = err_set(err, x->status == 404 ? E_NOT_FOUND : E_INVALID, "%s: %s (%d)", x->url,
			     message, (int)json_integer_value(code));
	json_decref(json);
	return rc;
}

/* ---- Requests ----------------------------------------------------------------------------- */

/* A missing library is reported once, and not as the failure of each address. */
static int session_load(const struct http_session *s, struct err *err)
{
	int rc = http_client_load(err);

	return rc < 0 ? err_add(err, rc, "the %s", s->config.service->name) : 0;
}

/* Sends the request once, to the current address. */
static int session_attempt(struct http_session *s, struct http_exchange *x, struct rounds *rounds,
			   struct err *err)
{
	if (s->renewal)
		tls_pem_renewal_refresh(s->renewal, &s->config.stores);

	const struct http_config *c = &s->config;
	const struct address *address = &s->addresses[s->current];
	char *url = xasprintf("%s%s", address->url, x->path);
	const struct http_request request = {
		.method = x->method,
		.url = url,
		.headers = x->headers ? x->headers : c->headers,
		.accept = c->service->accept,
		.content_type = c->service->content_type,
		.body = x->body,
		.user = address->user,
		.token = c->token,
		.stores = c->stores,
		.bypasses_proxy = c->is_direct || address->has_secret,
		.follows_redirects = !c->is_direct,
		.keeps_dot_segments = c->is_direct,
		.timeout_ms = c->timeout_ms,
		.connect_timeout_ms = session_connect_timeout_ms(s),
		.is_interrupted = c->is_interrupted,
	};
	struct http_result result;
	struct err why = {0};

	out_reset(&x->response);

	int rc = http_client_send(&s->client, &request, &x->response, &result, &why);

	free(url);
	x->url = address->url;
	x->status = result.status;
	s->has_connected = result.failure != HTTP_FAILURE_RESOLVE &&
			   result.failure != HTTP_FAILURE_CONNECT &&
			   result.failure != HTTP_FAILURE_CONNECT_TIMEOUT;
	s->has_responded |= rc == 0;
	rounds->is_transient |= http_status_is_transient(result.status);
	rounds->retry_after_ms = MAX(rounds->retry_after_ms, result.retry_after_ms);

	bool is_in_doubt = rc < 0 || (x->status >= 500 && !http_status_is_deferral(x->status));
	/* A second DELETE would report that the first has left nothing to delete. */
	bool may_have_deleted = is_in_doubt && s->has_connected && strcmp(x->method, "DELETE") == 0;

	rounds->may_have_deleted |= may_have_deleted;
	if (rc == E_UNREACHABLE) {
		bool was_reached = s->has_connected || s->has_responded;

		rc = session_explain(s, x->url, result.failure, why.text, err);
		if (c->is_patient || (was_reached && rc != E_TIMEOUT && !may_have_deleted))
			rounds->is_transient |= http_failure_is_transient(result.failure);
		return session_mention_proxy(s, x->url, rc, err);
	}
	return rc < 0 ? err_set(err, rc, "%s: %s", x->url, why.text) : 0;
}

/* Repeats a request that got status 401 with the secret, if there is one. The session does not keep
 * it, since the server may be another one by the next request. */
static int session_attempt_with_secret(struct http_session *s, struct http_exchange *x,
				       struct rounds *rounds, struct err *err)
{
	struct address *a = &s->addresses[s->current];
	struct arena arena;
	int rc = 0;

	arena_init(&arena);

	const char *user = session_find_secret(s, &arena);

	if (user) {
		*a = (struct address){.url = a->url, .user = user, .has_secret = true};
		rc = session_attempt(s, x, rounds, err);
		*a = (struct address){.url = a->url};
	}
	arena_fini(&arena);
	return rc;
}

static void session_fail_over(struct http_session *s)
{
	s->current = (s->current + 1) % s->address_count;
}

/* How long to wait after a round; negative if it was the last. */
static int64_t rounds_backoff_ms(const struct rounds *rounds, const struct http_config *c)
{
	int64_t backoff_ms = MIN(rounds->count * BACKOFF_MS, BACKOFF_MS_MAX);
	int64_t spent_ms = clock_mono_ms() - rounds->start_ms;
	int64_t timeout_ms = c->timeout_ms > 0 ? c->timeout_ms : RETRY_AFTER_MS_MAX;

	if (!rounds->is_transient)
		return -1;
	if (c->is_patient) {
		int64_t asked_ms = MIN(rounds->retry_after_ms, timeout_ms);

		if (rounds->count > c->retry_count && spent_ms >= c->retry_ms)
			return -1;
		return MAX(backoff_ms, asked_ms);
	}
	if (rounds->retry_after_ms > 0) {
		backoff_ms = MAX(backoff_ms, rounds->retry_after_ms);
		return spent_ms + backoff_ms < timeout_ms ? backoff_ms : -1;
	}
	return rounds->count < ROUNDS ? backoff_ms : -1;
}

/* Returns 1 after the backoff if another round follows, else 0 or E_INTERRUPTED. */
static int rounds_await_next(struct rounds *rounds, const struct http_config *c, const char *url,
			     struct err *err)
{
	rounds->count++;

	int64_t backoff_ms = rounds_backoff_ms(rounds, c);
	int64_t end_ms = clock_mono_ms() + backoff_ms;

	if (backoff_ms < 0)
		return 0;
	if (rounds->retry_after_ms > 0 && end_ms - rounds->start_ms > SILENT_WAIT_MS)
		warning(WARN_EVENT, "%s %s is busy; retrying in %lld s", c->service->name, url,
			(long long)(backoff_ms + 999) / 1000);
	while (clock_mono_ms() < end_ms) {
		nanosleep(&(struct timespec){.tv_nsec = INTERRUPT_POLL_MS * 1000000L}, NULL);
		if (c->is_interrupted && c->is_interrupted())
			return err_set(err, E_INTERRUPTED, "%s: interrupted", url);
	}
	rounds->is_transient = false;
	rounds->retry_after_ms = 0;
	return 1;
}

static bool exchange_is_repeatable(const struct http_exchange *x)
{
	return strcmp(x->method, "GET") == 0 || strcmp(x->method, "PUT") == 0 ||
	       http_status_is_deferral(x->status);
}

int http_session_send(struct http_session *s, struct http_exchange *x, struct err *err)
{
	int rc = session_guard(s, x, err);

	if (rc == 0)
		rc = session_load(s, err);
	if (rc < 0)
		return rc;
	for (struct rounds rounds = {.start_ms = clock_mono_ms()};;) {
		for (size_t i = 0; i < s->address_count; i++) {
			rounds.is_transient = false; /* only the last address counts */
			rc = session_attempt(s, x, &rounds, err);
			if (s->has_connected)
				break;
			session_fail_over(s);
		}
		if (!x->may_retry || !exchange_is_repeatable(x))
			return rc;

		int next = rounds_await_next(&rounds, &s->config, x->url, err);

		if (next <= 0)
			return next < 0 ? next : rc;
	}
}

/* Tries each address until one is available. Otherwise the message lists the failures of all, and
 * the code is that of the last. */
static int session_round(struct http_session *s, struct http_exchange *x, struct rounds *rounds,
			 struct err *err)
{
	struct out failures;
	int rc = 0;

	out_init(&failures, ERR_TEXT_MAX);
	for (size_t i = 0; i < s->address_count && rc != E_INTERRUPTED; i++) {
		struct err why = {0};

		rc = session_attempt(s, x, rounds, &why);
		if (rc == 0 && x->status == 401)
			rc = session_attempt_with_secret(s, x, rounds, &why);
		if (rc == 0 && x->status < 500 && !http_status_is_deferral(x->status))
			break;
		if (rc == 0)
			rc = response_unavailable(s, x, E_UNREACHABLE, &why);
		out_printf(&failures, "%s%s", failures.len > 0 ? "; " : "", why.text);
		session_fail_over(s);
	}
	if (rc < 0)
		err_set(err, rc, "%.*s", (int)failures.len, (const char *)failures.data);
	out_fini(&failures);
	return rc;
}

static int session_retry(struct http_session *s, struct http_exchange *x, json_t **out,
			 struct err *err)
{
	for (struct rounds rounds = {.start_ms = clock_mono_ms()};;) {
		int rc = session_round(s, x, &rounds, err);

		if (rc == 0 && x->status == 404 && rounds.may_have_deleted)
			return err_set(err, E_UNREACHABLE,
				       "%s: the outcome is unknown: DELETE %s failed but may have "
				       "been applied, and its retry got HTTP 404",
				       x->url, x->path);
		if (rc == 0)
			return http_session_parse(s, x, out, err);
		if (rc == E_INTERRUPTED)
			return rc;
		/* A daemon waits for an outage to end, and this is none. */
		if (rc == E_UNREACHABLE && s->config.is_patient && !rounds.is_transient)
			return E_MALFORMED;

		int next = rounds_await_next(&rounds, &s->config, x->url, err);

		if (next <= 0)
			return next < 0 ? next : rc;
	}
}

/* Whether the error code of a 404 says what is missing, as 40403 does for a schema. */
static bool response_has_subcode(const struct http_exchange *x)
{
	json_t *json = response_load(x);
	json_int_t code = json_integer_value(json_object_get(json, "error_code"));

	json_decref(json);
	return code / 100 == x->status && code % 100 != 0;
}

/* A 404 without a subcode is the response to an unknown route: the URL may have a wrong path or be
 * another service's, or the server may lack only that route. E_NOT_FOUND if the URL is right. */
static int session_confirm_not_found(struct http_session *s, const struct http_exchange *x,
				     struct err *err)
{
	const struct http_service *service = s->config.service;
	struct http_exchange probe = {.method = "GET", .path = service->probe_path};
	struct err why = {0};
	json_t *json = NULL;
	int rc;

	if (!probe.path || response_has_subcode(x))
		return E_NOT_FOUND;
	out_init(&probe.response, HTTP_BODY_BYTES_MAX);
	rc = session_retry(s, &probe, &json, &why);
	out_fini(&probe.response);
	json_decref(json);
	if (rc == 0 || rc == E_AUTH)
		return E_NOT_FOUND;
	if (rc == E_UNREACHABLE || rc == E_TIMEOUT || rc == E_INTERRUPTED)
		return err_set(err, rc, "%s", why.text);
	return err_set(err, E_MALFORMED,
		       "%s: unknown route (HTTP 404 for %s): is this the address of a %s?", x->url,
		       x->path, service->name);
}

int http_session_retract(struct http_session *s, const char *path, struct err *err)
{
	json_t *response;

	s->is_retracting = true;

	const int rc = http_session_call(s, "DELETE", path, NULL, &response, err);

	s->is_retracting = false;
	json_decref(response);
	return rc;
}

void http_session_forget_outage(struct http_session *s)
{
	s->outage_ms = 0;
}

int http_session_call(struct http_session *s, const char *method, const char *path,
		      const json_t *body, json_t **out, struct err *err)
{
	struct http_exchange x = {.method = method, .path = path};
	const char *name = s->config.service->name;
	char *text;
	int rc;

	*out = NULL;
	if (!s->config.is_patient && s->outage_ms && clock_mono_ms() - s->outage_ms < FAIL_FAST_MS)
		return err_set(err, s->last_error.code, "%s %s", name, s->last_error.text);
	rc = session_guard(s, &x, err);
	if (rc == 0)
		rc = session_load(s, err);
	if (rc < 0)
		return rc;

	text = body ? json_dumps(body, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
	x.body = str_of(text);
	out_init(&x.response, HTTP_BODY_BYTES_MAX);
	rc = session_retry(s, &x, out, &s->last_error);
	if (rc == E_NOT_FOUND)
		rc = session_confirm_not_found(s, &x, &s->last_error);
	out_fini(&x.response);
	free(text);

	s->last_error.code = rc;
	s->outage_ms = rc == E_UNREACHABLE || rc == E_TIMEOUT ? clock_mono_ms() : 0;
	return rc < 0 ? err_set(err, rc, "%s %s", name, s->last_error.text) : 0;
}
