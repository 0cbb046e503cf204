#include "schema/http.h"

#include "auth/web.h"
#include "base/clock.h"
#include "base/curl.h"
#include "base/mem.h"
#include "output/redact.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

struct http {
	const struct curl_library *lib; /* NULL before the first request */
	CURL *curl;
	struct arena arena; /* the config */
	struct http_config config;
	const char **urls;
	size_t url_count, url_next; /* asked first */
	bool has_connected;         /* the last request may have arrived */
	int64_t down_ms;            /* when nobody could be reached; 0: somebody could */
	struct err down;            /* and why */
};

static const struct http_service registry_service = {
	.name = "schema registry",
	.short_name = "registry",
	.example_url = "http://host:8081",
	.option = "--registry",
	.accept = "Accept: application/vnd.schemaregistry.v1+json, application/json",
	.content_type = "Content-Type: application/vnd.schemaregistry.v1+json",
};

/* ---- Setting up --------------------------------------------------------------------------- */

static const char *copy(struct http *h, const char *text)
{
	return text && *text ? arena_strdup(&h->arena, text) : NULL;
}

/* Name and password leave the address, which is printed in messages. */
static const char *url_take_user(struct http *h, const char *url)
{
	const char *host = strstr(url, "://") + 3;
	size_t len = strcspn(host, "/?#");
	const char *at = memrchr(host, '@', len);
	struct out user;

	if (!at)
		return url;
	out_init(&user, len + 1);
	for (const char *p = host; p < at; p++) {
		unsigned byte;

		if (*p == '%' && sscanf(p + 1, "%2x", &byte) == 1) {
			out_byte(&user, (uint8_t)byte);
			p += 2;
		} else {
			out_byte(&user, (uint8_t)*p);
		}
	}
	if (!h->config.user)
		h->config.user = arena_strndup(&h->arena, (const char *)user.data, user.len);
	out_fini(&user);
	return arena_printf(&h->arena, "%.*s%s", (int)(host - url), url, at + 1);
}

/* One address without blanks and slashes at its ends, with its scheme. NULL: it is none. */
static const char *url_clean(struct http *h, const char *text, size_t len)
{
	const char *url;

	while (len > 0 && isspace((unsigned char)*text)) {
		text++;
		len--;
	}
	while (len > 0 && (isspace((unsigned char)text[len - 1]) || text[len - 1] == '/'))
		len--;
	url = arena_strndup(&h->arena, text, len);
	if (!strstr(url, "://"))
		url = arena_printf(&h->arena, "http://%s", url);
	if (strncasecmp(url, "http://", 7) != 0 && strncasecmp(url, "https://", 8) != 0)
		return NULL;
	url = url_take_user(h, url);
	return strstr(url, "://")[3] ? url : NULL;
}

int http_new(struct http **out, const struct http_config *config, struct err *err)
{
	struct http *h = xcalloc(1, sizeof(*h));
	const char *at = config->urls ? config->urls : "";
	const struct http_service *service = config->service ? config->service : &registry_service;
	size_t cap = 1;

	arena_init(&h->arena);
	h->config = (struct http_config){.service = service,
					 .is_direct = config->is_direct,
					 .user = copy(h, config->user),
					 .token = copy(h, config->token),
					 .stores = {.trusted = copy(h, config->stores.trusted),
						    .chain = copy(h, config->stores.chain),
						    .key = copy(h, config->stores.key)},
					 .timeout_ms = config->timeout_ms,
					 .is_patient = config->is_patient,
					 .retry_count = config->retry_count,
					 .retry_ms = config->retry_ms,
					 .is_interrupted = config->is_interrupted};
	for (const char *p = at; *p; p++)
		cap += *p == ',';
	h->urls = arena_array(&h->arena, cap, sizeof(*h->urls));
	for (;; at++) {
		size_t len = strcspn(at, ",");

		if (strspn(at, " \t") < len) {
			h->urls[h->url_count] = url_clean(h, at, len);
			if (!h->urls[h->url_count]) {
				const char *given = arena_strndup(&h->arena, at, len);

				err_set(err, E_USAGE, "'%s' is no address of a %s (%s)",
					redact_urls(&h->arena, given), service->name,
					service->example_url);
				http_free(h);
				return E_USAGE;
			}
			h->url_count++;
		}
		at += len;
		if (!*at)
			break;
	}
	if (h->url_count == 0) {
		http_free(h);
		return err_set(err, E_USAGE, "the address of the %s is empty", service->name);
	}
	*out = h;
	return 0;
}

void http_free(struct http *h)
{
	if (!h)
		return;
	if (h->curl)
		h->lib->curl_easy_cleanup(h->curl);
	arena_fini(&h->arena);
	free(h);
}

int http_stores_read(tls_setting setting, const void *ctx, const char *ca, const char *cert,
		     const char *key, struct arena *arena, struct tls_pem *out, struct err *err)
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
	return tls_export_pem(&options, arena, out, err);
}

void http_escape(struct out *path, const char *text)
{
	for (; *text; text++) {
		if (isalnum((unsigned char)*text) || strchr("-._~", *text))
			out_byte(path, (uint8_t)*text);
		else
			out_printf(path, "%%%02X", (unsigned char)*text);
	}
}

/* ---- What an answer means ----------------------------------------------------------------- */

/* Why there is no answer. */
static int http_explain(const struct http *h, CURLcode rc, const char *why, const char *url,
			struct err *err)
{
	const char *option = h->config.service->option;

	switch (rc) {
	case CURLE_OPERATION_TIMEDOUT:
		return err_set(err, E_TIMEOUT, "%s: no answer within %lld ms", url,
			       (long long)h->config.timeout_ms);
	case CURLE_COULDNT_RESOLVE_HOST:
		return err_set(err, E_UNREACHABLE, "%s: the name is not known", url);
	case CURLE_COULDNT_CONNECT:
		return err_set(err, E_UNREACHABLE, "%s: connection refused (is the %s running?)",
			       url, h->config.service->short_name);
	case CURLE_ABORTED_BY_CALLBACK: return err_set(err, E_INTERRUPTED, "%s: interrupted", url);
	case CURLE_WRITE_ERROR:
		return err_set(err, E_TOO_LARGE, "%s: answers more than %d bytes", url,
			       HTTP_BODY_BYTES_MAX);
	case CURLE_PEER_FAILED_VERIFICATION:
		if (h->config.stores.trusted || !option)
			return err_set(err, E_AUTH, "%s: its certificate is not trusted: %s", url,
				       why);
		return err_set(err, E_AUTH,
			       "%s: its certificate is not trusted: %s (%s-ca FILE names who "
			       "vouches for it)",
			       url, why, option);
	case CURLE_SSL_CERTPROBLEM:
		if (!option)
			break;
		return err_set(err, E_USAGE, "%s: %s-cert, %s-key: %s", url, option, option, why);
	case CURLE_SSL_CONNECT_ERROR:
		if (!option)
			break;
		return err_set(err, E_UNREACHABLE,
			       "%s: TLS: %s (is it https, and does it want %s-cert?)", url, why,
			       option);
	case CURLE_GOT_NOTHING:
		return err_set(err, E_UNREACHABLE,
			       "%s: closes the connection without an answer "
			       "(is that a broker, or a port that wants https?)",
			       url);
	default: break;
	}
	return err_set(err, E_UNREACHABLE, "%s: %s", url, why);
}

/* The registry's own words: {"error_code":40401,"message":"..."}; NULL if they are not. */
static const char *answer_message(const json_t *json, int *code)
{
	const json_t *number = json_object_get(json, "error_code");

	*code = (int)json_integer_value(number);
	return number ? json_string_value(json_object_get(json, "message")) : NULL;
}

static int answer_refused(const struct http *h, const struct http_exchange *r, const char *message,
			  struct err *err)
{
	const char *url = r->url;

	if (r->status == 403)
		return err_set(err, E_AUTH, "%s: this user may not %s %s (HTTP 403%s%s)", url,
			       r->method, r->path, message ? ": " : "", message ? message : "");
	if (h->config.user || h->config.token)
		return err_set(err, E_AUTH, "%s: refuses this user and password (HTTP 401%s%s)",
			       url, message ? ": " : "", message ? message : "");
	return err_set(err, E_AUTH,
		       "%s: wants to know who asks: give %s-user NAME:PASSWORD (HTTP 401%s%s)", url,
		       h->config.service->option, message ? ": " : "", message ? message : "");
}

/* A word about what came instead of JSON. */
static int answer_strange(const struct http *h, const struct http_exchange *r, struct err *err)
{
	const char *text = (const char *)r->answer.data;
	size_t at = 0;

	while (at < r->answer.len && isspace((unsigned char)text[at]))
		at++;
	return err_set(err, E_MALFORMED,
		       "%s: answers %s (HTTP %ld for %s): is this the address of a %s?", r->url,
		       at == r->answer.len ? "nothing"
		       : text[at] == '<'   ? "HTML"
					   : "something that is no JSON",
		       r->status, r->path, h->config.service->name);
}

int http_answer(const struct http *h, const struct http_exchange *r, json_t **out, struct err *err)
{
	json_t *json = r->answer.len == 0 ? NULL
					  : json_loadb((const char *)r->answer.data, r->answer.len,
						       JSON_DECODE_ANY | JSON_ALLOW_NUL, NULL);
	int code, rc = 0;
	const char *message = answer_message(json, &code);

	if (r->status >= 200 && r->status < 300 && json) {
		*out = json;
		return 0;
	}
	if (r->status == 401 || r->status == 403)
		rc = answer_refused(h, r, message, err);
	else if (!message)
		rc = answer_strange(h, r, err);
	else
		rc = err_set(err, r->status == 404 ? E_NOT_FOUND : E_INVALID, "%s: %s (%d)", r->url,
			     message, code);
	json_decref(json);
	return rc;
}

/* ---- One request -------------------------------------------------------------------------- */

static int http_load(struct http *h, struct err *err)
{
	if (h->curl)
		return 0;
	h->lib = curl_load(err);
	if (!h->lib)
		return err_add(err, E_NOT_FOUND, "the %s", h->config.service->name);
	h->curl = h->lib->curl_easy_init();
	return h->curl ? 0 : err_set(err, E_UNSUPPORTED, "libcurl does not start");
}

static size_t http_body_received(char *data, size_t size, size_t count, void *ctx)
{
	struct out *body = ctx;

	out_bytes(body, data, size * count);
	return body->failed ? 0 : size * count;
}

/* Ctrl-C does not wait for a registry that does not answer; not 0: give up. */
static int http_progressed(void *ctx, curl_off_t all_down, curl_off_t down, curl_off_t all_up,
			   curl_off_t up)
{
	const struct http *h = ctx;

	(void)all_down, (void)down, (void)all_up, (void)up;
	return h->config.is_interrupted && h->config.is_interrupted();
}

static void http_secure(struct http *h)
{
	const struct http_config *c = &h->config;

	web_set_stores(h->lib, h->curl, &c->stores);
	if (c->user) {
		h->lib->curl_easy_setopt(h->curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BASIC);
		h->lib->curl_easy_setopt(h->curl, CURLOPT_USERPWD, c->user);
	} else if (c->token) {
		h->lib->curl_easy_setopt(h->curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BEARER);
		h->lib->curl_easy_setopt(h->curl, CURLOPT_XOAUTH2_BEARER, c->token);
	}
}

/* Asks one address once. 0 with status and body, or E_UNREACHABLE, E_TIMEOUT, E_TOO_LARGE. */
static int http_once(struct http *h, const char *url, struct http_exchange *r, struct err *err)
{
	const struct curl_library *lib = h->lib;
	char why[CURL_ERROR_SIZE] = "";
	char *address = xasprintf("%s%s", url, r->path);
	struct curl_slist *headers;
	/* This includes the TLS handshake, where a server that hangs makes a client wait. */
	long connect_ms = (long)(h->config.is_patient ? h->config.timeout_ms
						      : MIN(h->config.timeout_ms, HTTP_CONNECT_MS));
	CURLcode rc;

	lib->curl_easy_reset(h->curl);
	headers = lib->curl_slist_append(NULL, h->config.service->accept);
	headers = lib->curl_slist_append(headers, h->config.service->content_type);
	for (const char *const *line = r->headers; line && *line; line++)
		headers = lib->curl_slist_append(headers, *line);
	if (h->config.is_direct) {
		lib->curl_easy_setopt(h->curl, CURLOPT_NOPROXY, "*");
		lib->curl_easy_setopt(h->curl, CURLOPT_PATH_AS_IS, 1L);
	}
	lib->curl_easy_setopt(h->curl, CURLOPT_URL, address);
	lib->curl_easy_setopt(h->curl, CURLOPT_PROTOCOLS_STR, "http,https");
	lib->curl_easy_setopt(h->curl, CURLOPT_REDIR_PROTOCOLS_STR, "http,https");
	lib->curl_easy_setopt(h->curl, CURLOPT_FOLLOWLOCATION, (long)!h->config.is_direct);
	lib->curl_easy_setopt(h->curl, CURLOPT_MAXREDIRS, 5L);
	lib->curl_easy_setopt(h->curl, CURLOPT_POSTREDIR, (long)CURL_REDIR_POST_ALL);
	lib->curl_easy_setopt(h->curl, CURLOPT_NOSIGNAL, 1L);
	lib->curl_easy_setopt(h->curl, CURLOPT_TIMEOUT_MS, (long)h->config.timeout_ms);
	lib->curl_easy_setopt(h->curl, CURLOPT_CONNECTTIMEOUT_MS, connect_ms);
	lib->curl_easy_setopt(h->curl, CURLOPT_ERRORBUFFER, why);
	lib->curl_easy_setopt(h->curl, CURLOPT_USERAGENT, "kavka/" KAVKA_VERSION);
	lib->curl_easy_setopt(h->curl, CURLOPT_HTTPHEADER, headers);
	lib->curl_easy_setopt(h->curl, CURLOPT_NOPROGRESS, 0L);
	lib->curl_easy_setopt(h->curl, CURLOPT_XFERINFOFUNCTION, http_progressed);
	lib->curl_easy_setopt(h->curl, CURLOPT_XFERINFODATA, h);
	lib->curl_easy_setopt(h->curl, CURLOPT_WRITEFUNCTION, http_body_received);
	lib->curl_easy_setopt(h->curl, CURLOPT_WRITEDATA, &r->answer);
	if (!str_is_null(r->body)) {
		lib->curl_easy_setopt(h->curl, CURLOPT_POSTFIELDSIZE, (long)r->body.len);
		lib->curl_easy_setopt(h->curl, CURLOPT_POSTFIELDS, r->body.data);
	}
	lib->curl_easy_setopt(h->curl, CURLOPT_CUSTOMREQUEST, r->method);
	http_secure(h);
	out_reset(&r->answer);
	rc = lib->curl_easy_perform(h->curl);
	if (rc == CURLE_OK)
		lib->curl_easy_getinfo(h->curl, CURLINFO_RESPONSE_CODE, &r->status);
	lib->curl_slist_free_all(headers);
	free(address);
	r->url = url;
	h->has_connected = rc != CURLE_COULDNT_CONNECT && rc != CURLE_COULDNT_RESOLVE_HOST;
	if (rc == CURLE_OK)
		return 0;
	/* A password with an unencoded '/', '?' or '#' is still in the URL. */
	if (rc == CURLE_URL_MALFORMAT)
		url = redact_urls(&h->arena, url);
	return http_explain(h, rc, why[0] ? why : lib->curl_easy_strerror(rc), url, err);
}

/* Asks one address after the other until one can answer. */
static int http_round(struct http *h, struct http_exchange *r, json_t **out, struct err *err)
{
	struct out all;
	int rc = 0;

	out_init(&all, ERR_TEXT_MAX);
	for (size_t i = 0; i < h->url_count; i++) {
		const char *url = h->urls[h->url_next];
		struct err why = {0};

		rc = http_once(h, url, r, &why);
		if (rc == 0 && r->status < 500 && r->status != 408 && r->status != 429) {
			out_fini(&all);
			return http_answer(h, r, out, err);
		}
		if (rc == E_INTERRUPTED) {
			out_fini(&all);
			return err_set(err, rc, "%s", why.text);
		}
		if (rc == 0)
			rc = err_set(&why, E_AGAIN, "%s: is not well (HTTP %ld)", url, r->status);
		out_printf(&all, "%s%s", all.len > 0 ? "; " : "", why.text);
		h->url_next = (h->url_next + 1) % h->url_count;
	}
	err_set(err, rc, "%.*s", (int)all.len, (const char *)all.data);
	out_fini(&all);
	return rc;
}

/* Those who are up but not well may be in a moment. */
static int http_rounds(struct http *h, struct http_exchange *r, json_t **out, struct err *err)
{
	const struct http_config *c = &h->config;
	int64_t start_ms = clock_mono_ms();
	int rc;

	for (int64_t round = 1;; round++) {
		int64_t pause_ms = MIN(round * HTTP_PAUSE_MS, HTTP_PAUSE_MS_MAX);

		rc = http_round(h, r, out, err);
		if (rc != E_AGAIN && !(c->is_patient && (rc == E_UNREACHABLE || rc == E_TIMEOUT)))
			return rc;
		if (c->is_patient
			    ? round > c->retry_count && clock_mono_ms() - start_ms >= c->retry_ms
			    : round == HTTP_ROUNDS)
			break;
		for (; pause_ms > 0; pause_ms -= HTTP_POLL_MS) {
			nanosleep(&(struct timespec){.tv_nsec = HTTP_POLL_MS * 1000000L}, NULL);
			if (c->is_interrupted && c->is_interrupted())
				return err_set(err, E_INTERRUPTED, "%s: interrupted", r->url);
		}
	}
	if (rc != E_AGAIN)
		return rc;
	if (err)
		err->code = E_UNREACHABLE;
	return E_UNREACHABLE;
}

int http_send(struct http *h, struct http_exchange *x, struct err *err)
{
	int rc = http_load(h, err);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < h->url_count; i++) {
		rc = http_once(h, h->urls[h->url_next], x, err);
		if (h->has_connected)
			break;
		h->url_next = (h->url_next + 1) % h->url_count;
	}
	return rc;
}

int http_ask(struct http *h, const char *method, const char *path, const json_t *body, json_t **out,
	     struct err *err)
{
	struct http_exchange r = {.method = method, .path = path};
	const char *name = h->config.service->name;
	char *text = NULL;
	int rc;

	*out = NULL;
	if (!h->config.is_patient && h->down_ms && clock_mono_ms() - h->down_ms < HTTP_DOWN_MS)
		return err_set(err, h->down.code, "%s %s", name, h->down.text);
	rc = http_load(h, err);
	if (rc < 0)
		return rc;
	text = body ? json_dumps(body, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
	r.body = str_of(text);
	out_init(&r.answer, HTTP_BODY_BYTES_MAX);
	h->down = (struct err){0};
	rc = http_rounds(h, &r, out, &h->down);
	h->down_ms = rc == E_UNREACHABLE || rc == E_TIMEOUT ? clock_mono_ms() : 0;
	if (rc < 0)
		err_set(err, rc, "%s %s", name, h->down.text);
	out_fini(&r.answer);
	free(text);
	return rc;
}
