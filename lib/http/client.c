#include "http/client_int.h"

#include "base/affix.h"
#include "base/clock.h"
#include "base/java_string.h"
#include "base/java_property.h"
#include "base/mem.h"
#include "base/os/libc.h"
#include "base/os/socket.h"
#include "base/redact.h"
#include "base/text_file.h"
#include "http/java_proxy.h"

#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#define PROTOCOLS "http,https"
#define REDIRECTS_MAX 5L
#define STREAM_BUFFER_BYTES (128L << 10)
/* Below this, sending a body in vain costs less than the round trip of Expect: 100-continue. */
#define EXPECT_BYTES_MIN (1 << 20)
/* An upload that has supplied no bytes for so long may be waiting for the send queue. */
#define SEND_QUEUE_CHECK_MS 100
#define FETCH_TIMEOUT_MS 30000
#define FETCH_CONNECT_TIMEOUT_MS 10000
/* OpenSSL's X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT. */
#define VERIFY_SELF_SIGNED 18

static pthread_mutex_t load_lock = PTHREAD_MUTEX_INITIALIZER;
static struct curl_library lib; /* constant once it is loaded */

int http_client_load(struct err *err)
{
	static const char *const names[] = {CURL_FUNCTIONS(LAZY_NAME)};
	int rc = 0;

	pthread_mutex_lock(&load_lock);
	if (!lib.curl_easy_init) {
		rc = lazy_load("libcurl.so.4", "libcurl4", names, ARRAY_LEN(names), &lib, err);
		if (rc == 0)
			lib.curl_global_init(CURL_GLOBAL_DEFAULT);
	}
	pthread_mutex_unlock(&load_lock);
	return rc;
}

/* ---- A request as libcurl's options ------------------------------------------------------- */

static void set_pem(const struct curl_library *library, CURL *curl, CURLoption option,
		    const char *text)
{
	struct curl_blob blob = {(void *)text, strlen(text), CURL_BLOB_NOCOPY};

	library->curl_easy_setopt(curl, option, &blob);
}

void http_client_set_stores(const struct curl_library *library, CURL *curl,
			    const struct tls_pem *stores)
{
	if (stores->trusted) {
		library->curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
		library->curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
		set_pem(library, curl, CURLOPT_CAINFO_BLOB, stores->trusted);
	}
	if (stores->key) {
		set_pem(library, curl, CURLOPT_SSLCERT_BLOB, stores->chain);
		set_pem(library, curl, CURLOPT_SSLKEY_BLOB, stores->key);
	}
}

static void set_system_cas(CURL *curl, struct system_ca *ca)
{
	const char *default_file = NULL, *default_dir = NULL;

	lib.curl_easy_getinfo(curl, CURLINFO_CAINFO, &default_file);
	lib.curl_easy_getinfo(curl, CURLINFO_CAPATH, &default_dir);
	system_ca_refresh(ca, default_file, default_dir);
	/* Setting an option, even to its default, can disable a native store. */
	if (ca->file != default_file) {
		lib.curl_easy_setopt(curl, CURLOPT_CAINFO, ca->file);
		lib.curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO, ca->file);
	}
	if (ca->dirs) {
		lib.curl_easy_setopt(curl, CURLOPT_CAPATH, ca->dirs);
		lib.curl_easy_setopt(curl, CURLOPT_PROXY_CAPATH, ca->dirs);
	}
	if (ca->pem) {
		set_pem(&lib, curl, CURLOPT_CAINFO_BLOB, ca->pem);
		set_pem(&lib, curl, CURLOPT_PROXY_CAINFO_BLOB, ca->pem);
	}
}

static void set_security(CURL *curl, const struct http_request *r, struct system_ca *ca)
{
	java_properties_warn();
	set_system_cas(curl, ca); /* first, because a truststore replaces them */
	http_client_set_stores(&lib, curl, &r->stores);
	if (r->ca_directory) {
		if (!r->stores.trusted)
			lib.curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, NULL);
		lib.curl_easy_setopt(curl, CURLOPT_CAINFO, NULL);
		lib.curl_easy_setopt(curl, CURLOPT_CAPATH, r->ca_directory);
	}
	if (r->skips_host_check)
		lib.curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
	if (r->user) {
		lib.curl_easy_setopt(curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BASIC);
		lib.curl_easy_setopt(curl, CURLOPT_USERPWD, r->user);
	} else if (r->token) {
		/* libcurl would send a line break, such as the one that ends a token file. */
		char *token = xstrndup(r->token, strcspn(r->token, "\r\n"));

		lib.curl_easy_setopt(curl, CURLOPT_HTTPAUTH, (long)CURLAUTH_BEARER);
		lib.curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, token);
		free(token);
	}
}

/* Without Java's properties, libcurl follows the environment. */
static void set_proxy(CURL *curl, const char *url)
{
	struct arena arena;

	arena_init(&arena);
	lib.curl_easy_setopt(curl, CURLOPT_PROXY, java_proxy_for(url, &arena));
	arena_fini(&arena);
}

static void set_target(CURL *curl, const struct http_request *r)
{
	lib.curl_easy_setopt(curl, CURLOPT_URL, r->url);
	lib.curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, PROTOCOLS);
	lib.curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, (long)r->keeps_dot_segments);
	if (r->bypasses_proxy)
		lib.curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	else
		set_proxy(curl, r->url);
	if (r->follows_redirects) {
		lib.curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
		lib.curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR, PROTOCOLS);
		lib.curl_easy_setopt(curl, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
		lib.curl_easy_setopt(curl, CURLOPT_POSTREDIR, (long)CURL_REDIR_POST_ALL);
	}
}

static void set_deadlines(CURL *curl, const struct http_request *r)
{
	lib.curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	lib.curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)r->timeout_ms);
	lib.curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)r->connect_timeout_ms);
}

static void headers_add(struct curl_slist **list, const char *name, const char *value)
{
	if (!value)
		return;

	/* A line break would start another header. */
	char *line = xasprintf("%s: %.*s", name, (int)strcspn(value, "\r\n"), value);

	*list = lib.curl_slist_append(*list, line);
	free(line);
}

/* Gives the list of headers, which must outlive the transfer. */
static struct curl_slist *set_message(CURL *curl, const struct http_request *r)
{
	struct curl_slist *headers = NULL;

	headers_add(&headers, "Accept", r->accept ? r->accept : "application/json");
	headers_add(&headers, "Content-Type", r->content_type);
	if (r->stream && r->stream->body_len < EXPECT_BYTES_MIN)
		headers_add(&headers, "Expect", "");
	for (const struct http_field *f = r->headers; f && f->name; f++)
		headers_add(&headers, f->name, f->value);
	lib.curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	lib.curl_easy_setopt(curl, CURLOPT_USERAGENT, "kavka/" KAVKA_VERSION);
	lib.curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, r->method);
	if (!str_is_null(r->body)) {
		lib.curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)r->body.len);
		lib.curl_easy_setopt(curl, CURLOPT_POSTFIELDS, r->body.data);
	}
	return headers;
}

/* ---- Sockets ------------------------------------------------------------------------------ */

/* Those that a client has opened for streams. libcurl does not tell which one a request uses. */
struct http_sockets {
	int *fds;
	size_t count, cap;
};

/* After an orderly close, even that of a killed process, the kernel retransmits for minutes. So an
 * abandoned DELETE could arrive after its retry, and after the object was written again. */
static void socket_set_abortive(int fd, bool is_abortive)
{
	const struct linger linger = {.l_onoff = is_abortive};

	(void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
}

static int sockets_add(void *ctx, curl_socket_t fd, curlsocktype purpose UNUSED)
{
	struct http_sockets *s = ctx;

	s->fds = grow_array(s->fds, s->count, &s->cap, sizeof(*s->fds));
	s->fds[s->count++] = fd;
	socket_set_abortive(fd, true);
	return CURL_SOCKOPT_OK;
}

static int sockets_close(void *ctx, curl_socket_t fd)
{
	struct http_sockets *s = ctx;

	for (size_t i = 0; i < s->count; i++) {
		if (s->fds[i] == fd)
			s->fds[i] = s->fds[--s->count];
	}
	return close(fd);
}

static int64_t sockets_queued_bytes(const struct http_sockets *s)
{
	struct os_send_queue queue;
	int64_t bytes = 0;

	for (size_t i = 0; i < s->count; i++) {
		if (os_socket_send_queue(s->fds[i], &queue) == 0)
			bytes += queue.bytes;
	}
	return bytes;
}

static void set_sockets(CURL *curl, struct http_sockets *s)
{
	lib.curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, sockets_add);
	lib.curl_easy_setopt(curl, CURLOPT_SOCKOPTDATA, s);
	lib.curl_easy_setopt(curl, CURLOPT_CLOSESOCKETFUNCTION, sockets_close);
	lib.curl_easy_setopt(curl, CURLOPT_CLOSESOCKETDATA, s);
}

/* ---- Sending ------------------------------------------------------------------------------ */

struct transfer {
	CURL *curl;
	const struct http_sockets *sockets;
	const struct http_request *request;
	const struct http_client_stream *stream; /* never NULL */
	struct out *body;
	int64_t read_pos, acknowledged_bytes;
	int64_t active_ms; /* when the last byte moved */
	int rc;            /* of the stream's function that aborted it */
	bool is_silent, has_retry_after;
};

/* After a function of the stream has moved bytes. Returns whether to continue. */
static bool transfer_moved(struct transfer *t, int rc)
{
	t->active_ms = clock_mono_ms();
	t->rc = MIN(rc, 0);
	return rc >= 0;
}

static size_t transfer_read(char *data, size_t size, size_t count, void *ctx)
{
	struct transfer *t = ctx;
	size_t len = (size_t)MIN((int64_t)(size * count), t->stream->body_len - t->read_pos);

	if (len > 0 && !transfer_moved(t, t->stream->read(t->stream->ctx, t->read_pos, data, len)))
		return CURL_READFUNC_ABORT;
	t->read_pos += (int64_t)len;
	return len;
}

/* libcurl sends a request again if a reused connection turns out to be closed. */
static int transfer_seek(void *ctx, curl_off_t pos, int origin UNUSED)
{
	struct transfer *t = ctx;

	t->read_pos = pos;
	return CURL_SEEKFUNC_OK;
}

static size_t transfer_header(char *line, size_t size, size_t count, void *ctx)
{
	struct transfer *t = ctx;
	size_t len = size * count;
	const char *colon = memchr(line, ':', len);

	if (colon) {
		const struct str name = {line, (size_t)(colon - line)};

		t->has_retry_after |= str_is_nocase(name, "Retry-After");
		if (t->stream->header)
			t->stream->header(t->stream->ctx, name,
					  java_trim((struct str){colon + 1, len - name.len - 1}));
	}
	t->active_ms = clock_mono_ms();
	return len;
}

static size_t transfer_received(char *data, size_t size, size_t count, void *ctx)
{
	struct transfer *t = ctx;
	size_t len = size * count;
	long status = 0;
	int rc = 0;

	lib.curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
	if (t->stream->write && status / 100 == 2)
		rc = t->stream->write(t->stream->ctx, data, len);
	else
		out_bytes(t->body, data, len);
	return transfer_moved(t, rc) && !t->body->failed ? len : 0;
}

/* On a slow link, the kernel keeps sending long after it has accepted the bytes. */
static void transfer_check_send_queue(struct transfer *t, int64_t sent_bytes)
{
	int64_t acknowledged_bytes = sent_bytes - sockets_queued_bytes(t->sockets);

	if (acknowledged_bytes != t->acknowledged_bytes)
		t->active_ms = clock_mono_ms();
	t->acknowledged_bytes = acknowledged_bytes;
}

static int transfer_poll(void *ctx, curl_off_t down_total UNUSED, curl_off_t down UNUSED,
			 curl_off_t up_total UNUSED, curl_off_t up)
{
	struct transfer *t = ctx;
	const struct http_client_stream *stream = t->stream;

	if (stream->read && clock_mono_ms() - t->active_ms >= SEND_QUEUE_CHECK_MS)
		transfer_check_send_queue(t, up);

	int64_t silent_ms = clock_mono_ms() - t->active_ms;

	if (t->request->is_interrupted && t->request->is_interrupted())
		return true;
	if (stream->poll && t->rc == 0) {
		t->rc = stream->poll(stream->ctx);
		t->active_ms = clock_mono_ms() - silent_ms;
	}
	t->is_silent = stream->silence_ms > 0 && silent_ms > stream->silence_ms;
	return t->rc < 0 || t->is_silent;
}

static void set_callbacks(CURL *curl, struct transfer *t)
{
	lib.curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, transfer_received);
	lib.curl_easy_setopt(curl, CURLOPT_WRITEDATA, t);
	lib.curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
	lib.curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, transfer_poll);
	lib.curl_easy_setopt(curl, CURLOPT_XFERINFODATA, t);
	lib.curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, transfer_header);
	lib.curl_easy_setopt(curl, CURLOPT_HEADERDATA, t);
	lib.curl_easy_setopt(curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
	if (!t->request->stream)
		return;
	lib.curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, STREAM_BUFFER_BYTES);
	if (!t->stream->read)
		return;
	lib.curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
	lib.curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, STREAM_BUFFER_BYTES);
	lib.curl_easy_setopt(curl, CURLOPT_INFILESIZE_LARGE, (curl_off_t)t->stream->body_len);
	lib.curl_easy_setopt(curl, CURLOPT_READFUNCTION, transfer_read);
	lib.curl_easy_setopt(curl, CURLOPT_READDATA, t);
	lib.curl_easy_setopt(curl, CURLOPT_SEEKFUNCTION, transfer_seek);
	lib.curl_easy_setopt(curl, CURLOPT_SEEKDATA, t);
}

static enum http_failure failure_of(CURLcode code, long sent_bytes)
{
	switch (code) {
	case CURLE_URL_MALFORMAT: return HTTP_FAILURE_URL;
	case CURLE_COULDNT_RESOLVE_HOST: return HTTP_FAILURE_RESOLVE;
	case CURLE_COULDNT_CONNECT: return HTTP_FAILURE_CONNECT;
	case CURLE_OPERATION_TIMEDOUT:
		return sent_bytes > 0 ? HTTP_FAILURE_TIMEOUT : HTTP_FAILURE_CONNECT_TIMEOUT;
	case CURLE_SSL_CONNECT_ERROR: return HTTP_FAILURE_HANDSHAKE;
	case CURLE_PEER_FAILED_VERIFICATION: return HTTP_FAILURE_SERVER_CERTIFICATE;
	case CURLE_SSL_CERTPROBLEM: return HTTP_FAILURE_CLIENT_CERTIFICATE;
	case CURLE_GOT_NOTHING: return HTTP_FAILURE_CLOSED;
	default: return HTTP_FAILURE_OTHER;
	}
}

int http_client_send(struct http_client *client, const struct http_request *request,
		     struct out *body, struct http_result *result, struct err *err)
{
	char why[CURL_ERROR_SIZE] = "";
	int rc = http_client_load(err);

	*result = (struct http_result){0};
	if (rc < 0)
		return rc;
	if (!client->curl)
		client->curl = lib.curl_easy_init();
	if (!client->curl)
		return err_set(err, E_UNSUPPORTED, "cannot initialize libcurl");
	if (!client->sockets)
		client->sockets = xcalloc(1, sizeof(*client->sockets));

	CURL *curl = client->curl;
	struct curl_slist *headers = set_message(curl, request);
	static const struct http_client_stream no_stream;
	struct transfer transfer = {.curl = curl,
				    .sockets = client->sockets,
				    .request = request,
				    .stream = request->stream ? request->stream : &no_stream,
				    .body = body,
				    .active_ms = clock_mono_ms()};

	set_target(curl, request);
	set_security(curl, request, &client->system_ca);
	set_deadlines(curl, request);
	if (request->stream)
		set_sockets(curl, client->sockets);
	set_callbacks(curl, &transfer);
	lib.curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, why);

	CURLcode code = lib.curl_easy_perform(curl);
	curl_off_t retry_after_s = 0;
	long sent_bytes = 0, verify_result = 0;

	/* A malformed $SSL_CERT_FILE must not disable the system's CAs. */
	if (code == CURLE_SSL_CACERT_BADFILE && !request->stores.trusted) {
		lib.curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, NULL);
		lib.curl_easy_setopt(curl, CURLOPT_PROXY_CAINFO_BLOB, NULL);
		code = lib.curl_easy_perform(curl);
	}
	lib.curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &retry_after_s);
	if (retry_after_s > 0)
		result->retry_after_ms = MIN(retry_after_s, INT32_MAX) * 1000;
	else if (transfer.has_retry_after) /* 0 or a past date, which libcurl reports as absent */
		result->retry_after_ms = 1;
	lib.curl_easy_getinfo(curl, CURLINFO_REQUEST_SIZE, &sent_bytes);
	lib.curl_easy_getinfo(curl, CURLINFO_SSL_VERIFYRESULT, &verify_result);
	if (code == CURLE_OK)
		lib.curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &result->status);
	/* The handle forgets the credentials and all that it borrowed, but not its connections. */
	lib.curl_easy_reset(curl);
	lib.curl_slist_free_all(headers);

	if (code == CURLE_OK || transfer.rc < 0)
		return transfer.rc;
	if (transfer.is_silent) {
		result->failure = HTTP_FAILURE_TIMEOUT;
		return err_set(err, E_UNREACHABLE, "timed out: no data for %lld ms",
			       (long long)transfer.stream->silence_ms);
	}
	if (code == CURLE_WRITE_ERROR)
		return err_set(err, E_TOO_LARGE, "the response is larger than %zu bytes",
			       body->max);
	if (code == CURLE_ABORTED_BY_CALLBACK)
		return err_set(err, E_INTERRUPTED, "interrupted");
	result->failure = failure_of(code, sent_bytes);
	/* Unlike tls_verify_text(), this has no certificate to tell the two causes apart. */
	if (verify_result == VERIFY_SELF_SIGNED && request->stores.trusted)
		return err_set(err, E_UNREACHABLE,
			       "%s (if it has the same subject as its CA, reissue it with another)",
			       why);
	return err_set(err, E_UNREACHABLE, "%s", why[0] ? why : lib.curl_easy_strerror(code));
}

void http_client_fini(struct http_client *client)
{
	/* The remaining connections are idle. */
	for (size_t i = 0; client->sockets && i < client->sockets->count; i++)
		socket_set_abortive(client->sockets->fds[i], false);
	if (client->curl)
		lib.curl_easy_cleanup(client->curl);
	if (client->sockets)
		free(client->sockets->fds);
	free(client->sockets);
	system_ca_fini(&client->system_ca);
	*client = (struct http_client){0};
}

/* ---- Single requests ---------------------------------------------------------------------- */

static int fetch_file(const char *path, struct out *body, struct err *err)
{
	size_t len;
	char *text;
	int rc = text_file_read(path, body->max, &text, &len);

	if (rc < 0)
		return err_sys(err, rc, "%s", redact_path(path));
	out_bytes(body, text, len);
	explicit_bzero(text, len);
	free(text);
	return 0;
}

static int fetch_check_status(const struct http_request *request, long status, struct err *err)
{
	if (status == 200)
		return 0;
	if (status != 401 && status != 403)
		return err_set(err, E_INVALID, "HTTP %ld", status);
	if (request->user)
		return err_set(err, E_AUTH, "authentication failed (HTTP %ld)", status);
	return err_set(err, E_AUTH, "access denied (HTTP %ld)", status);
}

int http_fetch(const struct http_request *request, struct out *body, struct err *err)
{
	const char *url = request->url;
	struct http_request limited = *request;
	struct http_client client = {0};
	struct http_result result = {0};

	if (text_starts_with_nocase(url, "file://"))
		return fetch_file(url + 7, body, err);
	if (text_starts_with_nocase(url, "file:/"))
		return fetch_file(url + 5, body, err);
	limited.timeout_ms = FETCH_TIMEOUT_MS;
	if (limited.connect_timeout_ms == 0)
		limited.connect_timeout_ms = FETCH_CONNECT_TIMEOUT_MS;

	int rc = http_client_send(&client, &limited, body, &result, err);

	http_client_fini(&client);
	if (request->result)
		*request->result = result;
	if (rc == 0)
		rc = fetch_check_status(request, result.status, err);
	if (rc == 0)
		return 0;

	struct arena arena;

	arena_init(&arena);
	rc = err_add(err, rc, "%s", redact_urls(&arena, url));
	arena_fini(&arena);
	return rc;
}

int http_fetch_text(const struct http_request *request, struct arena *arena, const char **body,
		    struct err *err)
{
	struct out text;

	out_init(&text, HTTP_TEXT_BYTES_MAX);

	int rc = http_fetch(request, &text, err);

	*body = text.len ? arena_strndup(arena, (const char *)text.data, text.len) : "";
	out_fini(&text);
	return rc;
}
