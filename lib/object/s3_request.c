/* One S3 request: its URL, signature, bodies, errors and retries.
 *
 * Content is read twice, so that it never has to be in memory: once for the Content-MD5 header, and
 * again while it is sent. Of the checksums that S3 knows, only that one is verified by every
 * compatible server. The signature covers the header instead of the payload. */
#define SAY_PLACE "object/s3"
#include "object/s3_int.h"

#include "base/clock.h"
#include "base/java_date.h"
#include "base/java_string.h"
#include "base/mem.h"
#include "base/openssl.h"
#include "base/rng.h"
#include "base/say.h"
#include "http/transient.h"
#include "wire/base64.h"

#include <ctype.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

/* A page of 1000 keys of the greatest length, percent-encoded, has under 4 MiB. */
#define XML_BYTES_MAX ((size_t)8 << 20)
#define DIGEST_BUFFER_BYTES ((int64_t)256 << 10)
#define CONNECT_TIMEOUT_MS 10000
#define BEST_EFFORT_SILENCE_MS 2000
#define BACKOFF_MS_MAX 20000
#define BACKOFF_POLL_MS 50
#define HEADERS_MAX 12
#define MESSAGE_LEN_MAX 300

/* The result of an attempt that is worth repeating. The call's error has its cause. */
#define RETRY 1

struct attempt {
	struct s3_request *request;
	const char *md5;
	size_t out_len; /* of request->out before the first attempt */
	struct aws_credentials credentials;
	char region[S3_REGION_LEN_MAX + 1];
	const char *host;
	int stream_rc; /* of the callback that failed */
	int64_t retry_after_ms;
};

void s3_request_init(struct s3_request *r, struct object_call *call, const char *method)
{
	*r = (struct s3_request){.call = call, .method = method, .key = call->key};
	arena_init(&r->arena);
}

void s3_request_fini(struct s3_request *r)
{
	arena_fini(&r->arena);
}

bool s3_region_is_valid(const char *region)
{
	size_t len = 0;

	while (isalnum((unsigned char)region[len]) || region[len] == '-' || region[len] == '_')
		len++;
	return len > 0 && len <= S3_REGION_LEN_MAX && !region[len];
}

struct object_version s3_response_version(const struct s3_response *response)
{
	const char *tag = response->generation ? response->generation : response->etag;
	struct object_version version = {0};

	/* A proxy that compresses responses marks their ETags as weak. */
	if (tag)
		snprintf(version.tag, sizeof(version.tag), "%s",
			 strncmp(tag, "W/", 2) == 0 ? tag + 2 : tag);
	return version;
}

int64_t s3_date_ms(const char *date)
{
	int64_t ms;

	if (!date || !java_date_parse("EEE, dd MMM yyyy HH:mm:ss", str_of(date), 0, &ms))
		return 0;
	return ms;
}

int64_t s3_range_total(const char *content_range)
{
	const char *slash = content_range ? strchr(content_range, '/') : NULL;
	int64_t total;

	return slash && java_parse_long(str_of(slash + 1), &total) && total >= 0 ? total : -1;
}

/* ---- Preparing ------------------------------------------------------------------------------- */

static int content_md5(struct s3_request *r, const char **out)
{
	EVP_MD_CTX *md5 = EVP_MD_CTX_new();
	void *bytes = xmalloc((size_t)MIN(r->content_len + 1, DIGEST_BUFFER_BYTES));
	uint8_t digest[EVP_MAX_MD_SIZE];
	unsigned digest_len;
	int rc = 0;

	if (!md5 || !EVP_DigestInit_ex(md5, EVP_md5(), NULL))
		rc = err_set(r->call->err, E_UNSUPPORTED,
			     "OpenSSL provides no MD5 for the checksum");
	for (int64_t done = 0; done < r->content_len && rc == 0; done += DIGEST_BUFFER_BYTES) {
		size_t len = (size_t)MIN(r->content_len - done, DIGEST_BUFFER_BYTES);

		rc = object_content_read(r->content, r->content_pos + done, bytes, len,
					 r->call->err);
		if (rc == 0) {
			EVP_DigestUpdate(md5, bytes, len);
			rc = object_call_progress(r->call, 0);
		}
	}
	if (rc == 0) {
		EVP_DigestFinal_ex(md5, digest, &digest_len);
		*out = base64_encode(&r->arena, digest, digest_len, NULL);
	}
	EVP_MD_CTX_free(md5);
	free(bytes);
	return rc;
}

/* Threads that have waited for a failing lookup share its error instead of repeating it. */
static int attempt_find_credentials(struct attempt *a)
{
	struct s3 *s3 = s3_of(a->request->call);
	struct arena *arena = &a->request->arena;
	struct aws_credentials *c = &a->credentials;
	int64_t start_us = clock_mono_us();
	int rc = 0;

	*c = s3->keys;
	if (c->access_key_id)
		return 0;
	pthread_mutex_lock(&s3->chain_lock);
	if (s3->chain_failed_us > start_us) {
		rc = s3->chain_err.code;
	} else if (aws_chain_get(s3->chain, c, &s3->chain_err) < 0) {
		rc = s3->chain_err.code;
		s3->chain_failed_us = clock_mono_us();
	}
	if (rc < 0) {
		rc = err_set(a->request->call->err, rc == E_UNREACHABLE ? rc : E_AUTH, "%s",
			     err_message(&s3->chain_err));
	} else {
		c->access_key_id = arena_strdup(arena, c->access_key_id);
		c->secret_access_key = arena_strdup(arena, c->secret_access_key);
		c->session_token = str_dup(arena, str_of(c->session_token)).data;
	}
	pthread_mutex_unlock(&s3->chain_lock);
	return rc;
}

static const char *attempt_host(const struct attempt *a)
{
	const struct s3 *s3 = s3_of(a->request->call);
	struct arena *arena = &a->request->arena;
	const char *host = s3->host;

	if (!host)
		host = arena_printf(arena, "s3.%s.%s", a->region, aws_region_domain(a->region));
	return s3->is_bucket_in_host ? arena_printf(arena, "%s.%s", s3->bucket, host) : host;
}

/* In canonical form, so that the server signs the same text: all but the slashes is encoded. */
static const char *request_path(struct s3_request *r)
{
	const struct s3 *s3 = s3_of(r->call);
	struct text_list path = text_list_of(&r->arena, "/");

	text_list_add(&path, "%s", s3->base_path);
	if (!s3->is_bucket_in_host)
		text_list_add(&path, "%s", s3->bucket);
	if (!r->key)
		return path.len > 0 ? path.text : "/";
	for (char *rest = arena_printf(&r->arena, "%s%s", s3->prefix, r->key); rest;)
		text_list_add(&path, "%s", http_percent_encode(strsep(&rest, "/"), &r->arena));
	return path.text;
}

/* Sets the URL and the headers of `out`. */
static void attempt_sign(struct attempt *a, struct http_request *out)
{
	struct s3_request *r = a->request;
	const char *hash = r->content ? "UNSIGNED-PAYLOAD" : sigv4_sha256_hex(r->body, &r->arena);
	struct http_field headers[HEADERS_MAX + 1] = {{"x-amz-content-sha256", hash}};
	size_t count = 1;

	if (a->md5)
		headers[count++] = (struct http_field){"content-md5", a->md5};
	if (r->range_len > 0)
		headers[count++] = (struct http_field){
			"range", arena_printf(&r->arena, "bytes=%" PRId64 "-%" PRId64, r->range_pos,
					      r->range_pos + r->range_len - 1)};
	for (const struct http_field *f = r->headers; f && f->name; f++) {
		assert(count < HEADERS_MAX);
		if (f->value)
			headers[count++] = *f;
	}
	a->host = attempt_host(a);

	const struct sigv4_request signed_request = {
		.service = r->is_google ? "storage" : "s3",
		.region = a->region,
		.time_ms = clock_wall_ms(),
		.method = r->method,
		.host = a->host,
		.path = request_path(r),
		.query = r->query,
		.headers = headers,
		.payload_hash = hash,
		.is_google = r->is_google,
	};
	const char *query = sigv4_query_string(r->query, &r->arena);

	out->headers = sigv4_sign(&signed_request, &a->credentials, &r->arena);
	out->url = arena_printf(&r->arena, "%s%s%s%s%s", s3_of(r->call)->scheme, a->host,
				signed_request.path, *query ? "?" : "", query);
}

/* ---- Streaming ------------------------------------------------------------------------------- */

static int stream_read(void *ctx, int64_t pos, void *data, size_t len)
{
	struct attempt *a = ctx;
	struct s3_request *r = a->request;
	int rc = object_content_read(r->content, r->content_pos + pos, data, len, r->call->err);

	a->stream_rc = rc < 0 ? rc : object_call_progress(r->call, len);
	return a->stream_rc;
}

static void stream_header(void *ctx, struct str name, struct str value)
{
	struct s3_request *r = ((struct attempt *)ctx)->request;
	struct s3_response *response = &r->response;
	const struct {
		const char *name, **value;
	} wanted[] = {
		{"etag", &response->etag},
		{"content-range", &response->content_range},
		{"last-modified", &response->last_modified},
		{"date", &response->date},
		{"x-amz-bucket-region", &response->region},
		{S3_PUT_ID_HEADER, &response->put_id},
		{S3_SSE_HEADER, &response->sse},
		{"x-goog-meta-kavka-put", &response->put_id},
		{"x-goog-generation", &response->generation},
		{"x-guploader-uploadid", &response->uploader_id},
	};

	for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
		if (str_is_nocase(name, wanted[i].name))
			*wanted[i].value = str_dup(&r->arena, value).data;
	}
}

static int wrong_range(const struct s3_request *r)
{
	return err_set(r->call->err, E_INVALID, "the server did not send the requested range");
}

static int request_receive(struct s3_request *r, const void *data, size_t len)
{
	int64_t pos = r->response.received_len;

	r->response.received_len += (int64_t)len;
	if (r->out) {
		out_bytes(r->out, data, len);
		if (r->out->failed)
			return err_set(r->call->err, E_TOO_LARGE, "the object is too large");
	} else {
		if (r->response.received_len > r->range_len)
			return wrong_range(r);
		memcpy((char *)r->data + pos, data, len);
	}
	return object_call_progress(r->call, len);
}

static int stream_write(void *ctx, const void *data, size_t len)
{
	struct attempt *a = ctx;

	a->stream_rc = request_receive(a->request, data, len);
	return a->stream_rc;
}

static int stream_poll(void *ctx)
{
	struct attempt *a = ctx;

	a->stream_rc = object_call_progress(a->request->call, 0);
	return a->stream_rc;
}

/* ---- Responses ------------------------------------------------------------------------------- */

/* The server's text, unless it quotes a secret, as one line that cannot steer a terminal. */
static const char *attempt_quote(const struct attempt *a, const char *text)
{
	const char *token = a->credentials.session_token;

	if (!text || strstr(text, a->credentials.secret_access_key) ||
	    (token && strstr(text, token)))
		return "";

	char *line = arena_printf(&a->request->arena, "%.*s", MESSAGE_LEN_MAX, text);

	for (char *c = line; *c; c++) {
		if (*c < ' ' || *c > '~')
			*c = ' ';
	}
	return line;
}

/* Returns RETRY if the region was a guess. */
static int attempt_wrong_region(struct attempt *a, const char *region)
{
	struct s3 *s3 = s3_of(a->request->call);

	err_set(a->request->call->err, E_INVALID, "the bucket is in region %s, not in %s", region,
		a->region);
	if (s3->is_region_fixed)
		return E_INVALID;
	pthread_mutex_lock(&s3->lock);
	snprintf(s3->region, sizeof(s3->region), "%s", region);
	pthread_mutex_unlock(&s3->lock);
	return RETRY;
}

static int attempt_clock_skew(const struct attempt *a)
{
	int64_t server_ms = s3_date_ms(a->request->response.date);
	int64_t skew_s = (clock_wall_ms() - server_ms) / 1000;
	struct err *err = a->request->call->err;

	err_set(err, E_AUTH, "RequestTimeTooSkewed (synchronize the clocks)");
	if (server_ms == 0)
		return E_AUTH;
	return err_add(err, E_AUTH, "this machine's clock is %jd s %s the server's",
		       imaxabs(skew_s), skew_s > 0 ? "ahead of" : "behind");
}

/* Retries all that botocore does in its standard mode (retries/standard.py), and a few more. */
static int error_class(long status, const char *code)
{
	static const struct {
		const char *code;
		int result;
	} codes[] = {
		{"BadDigest", RETRY},
		{"ConcurrentModification", RETRY}, /* Ceph's name for the next one */
		{"ConditionalRequestConflict", RETRY},
		{"IncompleteBody", RETRY},
		{"InternalError", RETRY},
		{"OperationAborted", RETRY},
		{"ServiceUnavailable", RETRY},
		{"NoSuchUpload", E_UNREACHABLE}, /* another put may succeed */
		{"NotImplemented", E_UNSUPPORTED},
		{"PreconditionFailed", E_EXISTS},
		{"AccessDenied", E_AUTH},
		{"ExpiredToken", E_AUTH},
		{"InvalidToken", E_AUTH},
		{"TokenRefreshRequired", E_AUTH},
	};

	for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
		if (strcmp(code, codes[i].code) == 0)
			return codes[i].result;
	}
	if (status == 200 || aws_error_is_transient(status, code))
		return RETRY;
	switch (status) {
	case 401:
	case 403: return E_AUTH;
	case 412: return E_EXISTS;
	case 416: return E_SHORT;
	case 501: return E_UNSUPPORTED;
	default: return E_INVALID;
	}
}

/* `error` is the content of the Error element, or empty. A 404 without one may come from any web
 * server, and does not mean that the object is missing. */
static int attempt_error(struct attempt *a, struct str error)
{
	struct s3_request *r = a->request;
	struct s3_response *response = &r->response;
	const char *code = attempt_quote(a, s3_xml_text(error, "Code", &r->arena));
	const char *message = attempt_quote(a, s3_xml_text(error, "Message", &r->arena));
	const char *region = s3_xml_text(error, "Region", &r->arena);
	int result = error_class(response->status, code);

	response->error_code = code;
	if (response->region)
		region = response->region;
	if (result == E_INVALID && response->status != 404 && region &&
	    s3_region_is_valid(region) && strcmp(region, a->region) != 0)
		return attempt_wrong_region(a, region);
	if (strcmp(code, "NoSuchKey") == 0)
		return err_set(r->call->err, E_NOT_FOUND, "no such object");
	if (strcmp(code, "RequestTimeTooSkewed") == 0)
		return attempt_clock_skew(a);
	if (strcmp(code, "InvalidObjectState") == 0)
		message = "the object is archived; restore it from its storage class first";
	if (*code)
		err_set(r->call->err, E_INVALID, "%s (HTTP %ld)%s%s", code, response->status,
			*message ? ": " : "", message);
	else
		err_set(r->call->err, E_INVALID, "HTTP %ld from %s%s", response->status, a->host,
			result == E_INVALID ? " (is that the S3 endpoint?)" : "");
	return result;
}

static int request_check_range(const struct s3_request *r)
{
	const struct s3_response *response = &r->response;
	const char *range = response->content_range;
	char start[sizeof("bytes 9223372036854775807-")];
	int64_t total = response->received_len;

	snprintf(start, sizeof(start), "bytes %" PRId64 "-", r->range_pos);
	/* Some servers, such as rclone's, send a range with status 200. */
	if (range || response->status == 206)
		total = range && strncmp(range, start, strlen(start)) == 0 ? s3_range_total(range)
									   : -1;
	else if (r->range_pos > 0)
		total = -1;
	if (total < 0)
		return wrong_range(r);
	if (total < r->range_pos + r->range_len)
		return err_set(r->call->err, E_SHORT, "the object has only %" PRId64 " bytes",
			       total);
	if (response->received_len == r->range_len)
		return 0;
	err_set(r->call->err, E_UNREACHABLE, "incomplete response");
	return RETRY;
}

/* Like botocore, accepts any name for the root. The exceptions come from a wrong endpoint, and
 * would pass for an empty listing. */
static bool root_is_plausible(struct str name)
{
	return !str_is(name, "html") && !str_is(name, "HTML") &&
	       !str_is(name, "ListAllMyBucketsResult");
}

/* S3 may send status 200 before it has done the work, and then report an error in the body. */
static int attempt_check(struct attempt *a, struct str body)
{
	struct s3_request *r = a->request;
	struct s3_response *response = &r->response;
	struct str root = STR_NULL, error = STR_NULL;
	bool is_xml = s3_xml_root(body, &root, &response->xml) && root_is_plausible(root);

	if (response->uploader_id)
		s3_of(r->call)->is_google = true;
	if (str_is(root, "Error") || response->status / 100 != 2) {
		s3_xml_next(&body, "Error", &error);
		return attempt_error(a, error);
	}
	if (r->data)
		return request_check_range(r);
	/* Of the responses in XML, only a listing says nothing by its status alone. */
	if (r->expects_xml ? is_xml || (r->key && body.len == 0)
			   : !r->content || response->etag || body.len == 0)
		return 0;
	err_set(r->call->err, E_UNREACHABLE, "incomplete or invalid response from %s", a->host);
	return RETRY;
}

/* ---- Sending --------------------------------------------------------------------------------- */

static int attempt_failure(const struct attempt *a, int rc, enum http_failure failure,
			   const struct err *why)
{
	err_set(a->request->call->err, rc, "%s: %s", a->host, err_message(why));
	return rc == E_UNREACHABLE && http_failure_is_transient(failure) ? RETRY : E_INVALID;
}

static int attempt_exchange(struct attempt *a, struct http_client *client)
{
	struct s3_request *r = a->request;
	const struct s3 *s3 = s3_of(r->call);
	const struct http_client_stream stream = {
		.ctx = a,
		.read = r->content ? stream_read : NULL,
		.body_len = r->content_len,
		.header = stream_header,
		.write = r->out || r->data ? stream_write : NULL,
		.poll = stream_poll,
		.silence_ms = r->is_best_effort ? BEST_EFFORT_SILENCE_MS : s3->silence_ms,
	};
	struct http_request request = {
		.method = r->method,
		.accept = "*/*",
		.content_type = str_is_null(r->body) ? NULL : "application/octet-stream",
		.body = r->body,
		.stream = &stream,
		.stores.trusted = s3->trusted_pem,
		.keeps_dot_segments = true,
		.connect_timeout_ms = CONNECT_TIMEOUT_MS,
	};
	struct http_result result;
	struct err why = {0};
	struct out body;

	attempt_sign(a, &request);
	out_init(&body, XML_BYTES_MAX);

	int rc = http_client_send(client, &request, &body, &result, &why);

	r->response.status = result.status;
	a->retry_after_ms = MIN(result.retry_after_ms, s3->silence_ms);
	if (a->stream_rc < 0)
		rc = a->stream_rc;
	else if (rc < 0)
		rc = attempt_failure(a, rc, result.failure, &why);
	else
		rc = attempt_check(a,
				   str_dup(&r->arena, (struct str){(char *)body.data, body.len}));
	out_fini(&body);
	return rc;
}

static int attempt_run(struct attempt *a)
{
	struct s3_request *r = a->request;
	struct s3 *s3 = s3_of(r->call);
	struct http_client client = {0};

	r->response = (struct s3_response){.error_code = ""};
	if (r->out)
		r->out->len = a->out_len;

	int rc = attempt_find_credentials(a);

	if (rc < 0)
		return rc;
	pthread_mutex_lock(&s3->lock);
	memcpy(a->region, s3->region, sizeof(a->region));
	if (s3->idle_count > 0)
		client = s3->idle[--s3->idle_count];
	pthread_mutex_unlock(&s3->lock);

	rc = attempt_exchange(a, &client);

	pthread_mutex_lock(&s3->lock);
	if (s3->idle_count < S3_IDLE_CLIENTS_MAX) {
		s3->idle[s3->idle_count++] = client;
		client = (struct http_client){0};
	}
	pthread_mutex_unlock(&s3->lock);
	http_client_fini(&client);
	return rc;
}

/* Waits between half and all of `limit_ms`, so that clients that failed together spread out,
 * but at least `min_ms`. */
static int back_off(struct object_call *call, int64_t limit_ms, int64_t min_ms)
{
	uint32_t random;
	int rc = 0;

	rng_system(&random, sizeof(random));

	int64_t end_ms = clock_mono_ms() + MAX(limit_ms - random % (limit_ms / 2 + 1), min_ms);

	for (int64_t left_ms = 1; rc == 0 && left_ms > 0; left_ms = end_ms - clock_mono_ms()) {
		poll(NULL, 0, (int)MIN(left_ms, BACKOFF_POLL_MS));
		rc = object_call_progress(call, 0);
	}
	return rc;
}

int s3_send(struct s3_request *r)
{
	const struct s3 *s3 = s3_of(r->call);
	struct attempt a = {.request = r, .out_len = r->out ? r->out->len : 0};
	int64_t backoff_ms = s3->backoff_ms;
	int rc = 0;

	r->response.error_code = "";
	if (openssl_load(r->call->err) < 0)
		return E_UNSUPPORTED;
	if (r->content)
		rc = content_md5(r, &a.md5);
	for (int count = 1; rc == 0; count++) {
		rc = attempt_run(&a);
		if (rc != RETRY)
			break;
		if (r->is_best_effort || count == s3->attempt_count)
			return E_UNREACHABLE;
		say_debug("%s %s/%s: %s; retrying", r->method, s3->store.url, r->call->key,
			  err_message(r->call->err));
		rc = back_off(r->call, backoff_ms, a.retry_after_ms);
		backoff_ms = MIN(2 * backoff_ms, BACKOFF_MS_MAX);
	}
	return rc;
}
