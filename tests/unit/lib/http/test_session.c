/* If these fail: a request loses a header or gains one, goes where it was not sent, or misses a
 * service's second address. The peer is kavka's own server. */
#include "unit/support.h"

#include "base/clock.h"
#include "base/mem.h"
#include "http/server.h"
#include "http/session.h"

#include <netinet/in.h>
#include <unistd.h>

static const struct http_service service = {
	.name = "service", .short_name = "service", .option = "--service", .content_type = "a/b"};

static struct http_server *server;
static struct arena arena;
static const char *url;
static struct err err;
static _Atomic int request_count;
static _Atomic int limited_count;             /* the first requests get status 429 */
static const char *_Atomic limited_for = "1"; /* their Retry-After */

static const char *header_or_dash(const struct http_call *call, const char *name)
{
	const char *value = http_call_header(call, name);

	return value ? value : "-";
}

/* A path that begins with /NNN gets that status. Any other gets the request, as a JSON string. */
static void echo(struct http_call *call)
{
	unsigned status = (unsigned)strtoul(call->path + 1, NULL, 10);
	const char *text = "{\"error_code\":7,\"message\":\"no\"}";
	const char *retry_after = status == 429 ? "3600" : limited_for;

	if (request_count++ < limited_count)
		status = 429;
	if (status == 0)
		text = arena_printf(&call->arena, "\"%s %s %s %s %s %.*s\"", call->method,
				    call->path, header_or_dash(call, "Authorization"),
				    header_or_dash(call, "X-A"), header_or_dash(call, "X-B"),
				    STR(call->body));
	http_call_respond(call, status ? status : 200, str_of(text));
	http_call_add_header(call, "Location", "/moved");
	http_call_add_header(call, "Retry-After", status == 429 ? retry_after : NULL);
}

static void reject(struct http_call *call, unsigned status, const char *message)
{
	http_call_respond(call, status, str_of(message));
}

static int start(void **state UNUSED)
{
	const struct http_server_options options = {.listen = "0",
						    .threading = HTTP_THREAD_PER_CONNECTION,
						    .connections_max = 16,
						    .body_bytes_max = 1024,
						    .reject = reject,
						    .handle = echo};

	setenv("no_proxy", "*", 1);
	if (http_server_open(&server, &options, NULL) < 0)
		return -1;
	url = arena_printf(&arena, "http://127.0.0.1:%u", http_server_port(server));
	return 0;
}

static int stop(void **state UNUSED)
{
	http_server_close(server);
	arena_fini(&arena);
	return 0;
}

static const char *url_of(const char *path)
{
	return arena_printf(&arena, "%s%s", url, path);
}

static void a_header_value_cannot_start_another_header(void **state UNUSED)
{
	const struct http_field headers[] = {{"X-None", NULL}, {"X-A", "1\r\nX-B: 2"}, {0}};
	const struct http_request request = {
		.url = url_of("/a"), .headers = headers, .token = "t\n", .body = STR_LIT("x=y")};
	const char *body;

	assert_int_equal(http_fetch_text(&request, &arena, &body, NULL), 0);
	assert_string_equal(body, "\"POST /a Bearer t 1 - x=y\"");
}

static void a_client_forgets_the_previous_request(void **state UNUSED)
{
	const struct http_request put = {
		.method = "PUT", .url = url_of("/a"), .token = "t", .body = STR_LIT("b")};
	struct http_client client = {0};
	struct http_result result;
	struct out body;

	out_init(&body, 1024);
	assert_int_equal(http_client_send(&client, &put, &body, &result, NULL), 0);
	assert_int_equal(
		http_client_send(&client, &(struct http_request){.url = url}, &body, &result, NULL),
		0);
	out_byte(&body, '\0');
	assert_string_equal((const char *)body.data, "\"PUT /a Bearer t - - b\"\"GET / - - - \"");
	http_client_fini(&client);
	out_fini(&body);
}

static void fetch_requires_status_200_and_a_body_that_fits(void **state UNUSED)
{
	struct out small;
	const char *body;

	assert_int_equal(
		http_fetch_text(&(struct http_request){.url = url_of("/403")}, &arena, &body, NULL),
		E_AUTH);
	assert_non_null(strstr(body, "error_code"));
	assert_int_equal(
		http_fetch_text(&(struct http_request){.url = url_of("/307")}, &arena, &body, NULL),
		E_INVALID);
	out_init(&small, 4);
	assert_int_equal(http_fetch(&(struct http_request){.url = url}, &small, NULL), E_TOO_LARGE);
	out_fini(&small);
}

/* Gives the echo of a GET request, or the error's message. */
static const char *call(struct http_config config, const char *path, int expected_rc)
{
	struct http_session *session;
	const char *text = err.text;
	json_t *json;

	config.service = &service;
	assert_int_equal(http_session_new(&session, &config, NULL), 0);
	assert_int_equal(http_session_call(session, "GET", path, NULL, &json, &err), expected_rc);
	if (json)
		text = arena_strdup(&arena, json_string_value(json));
	json_decref(json);
	http_session_free(session);
	return text;
}

static void an_unavailable_address_fails_over(void **state UNUSED)
{
	struct http_config config = {.urls = arena_printf(&arena, "%s/503, ,%s/", url, url)};

	assert_string_equal(call(config, "/a", 0), "GET /a - - - ");
	assert_non_null(strstr(call(config, "/404", E_NOT_FOUND), ": no (7)"));
	assert_non_null(strstr(call(config, "/503", E_UNREACHABLE), "(HTTP 503): no; "));
}

static void retry_after_is_obeyed_within_the_timeout(void **state UNUSED)
{
	int64_t start_ms = clock_mono_ms();

	limited_count = request_count + 2;
	call((struct http_config){.urls = url}, "/a", 0);
	assert_true(clock_mono_ms() - start_ms >= 2000);

	request_count = limited_count = 0;
	call((struct http_config){.urls = url, .timeout_ms = 60000}, "/429", E_UNREACHABLE);
	call((struct http_config){.urls = url, .is_patient = true}, "/429", E_UNREACHABLE);
	assert_int_equal(request_count, 2);
}

static void retry_after_may_be_zero_or_past(void **state UNUSED)
{
	static const char *const values[] = {"0", "Fri, 31 Dec 1999 23:59:59 GMT"};

	for (size_t i = 0; i < ARRAY_LEN(values); i++) {
		limited_for = values[i];
		limited_count = request_count + 2;
		call((struct http_config){.urls = url}, "/a", 0);
	}
	limited_for = "1";
}

/* The first address responds with `status`, and the second with 404. */
static int not_found_after(const char *method, int status)
{
	const struct http_config config = {
		.service = &service, .urls = arena_printf(&arena, "%s/%d,%s", url, status, url)};
	struct http_session *session;
	json_t *json;
	int rc;

	assert_int_equal(http_session_new(&session, &config, NULL), 0);
	rc = http_session_call(session, method, "/404", NULL, &json, &err);
	http_session_free(session);
	return rc;
}

static void a_failed_delete_may_have_been_applied(void **state UNUSED)
{
	assert_int_equal(not_found_after("DELETE", 500), E_UNREACHABLE);
	assert_int_equal(not_found_after("DELETE", 504), E_UNREACHABLE);
	assert_non_null(strstr(err.text, "the outcome is unknown"));
	assert_int_equal(not_found_after("DELETE", 503), E_NOT_FOUND);
	assert_int_equal(not_found_after("GET", 500), E_NOT_FOUND);
}

static void a_permanent_failure_is_no_outage_to_a_daemon(void **state UNUSED)
{
	call((struct http_config){.urls = url, .is_patient = true}, "/501", E_MALFORMED);
	call((struct http_config){.urls = url, .is_patient = true}, "/500", E_UNREACHABLE);
	call((struct http_config){.urls = url}, "/501", E_UNREACHABLE);
}

static int attempts_of(const char *method, const char *path)
{
	const struct http_config config = {.service = &service, .urls = url};
	struct http_exchange x = {.method = method, .path = path, .may_retry = true};
	struct http_session *session;
	int before = request_count;

	assert_int_equal(http_session_new(&session, &config, NULL), 0);
	out_init(&x.response, HTTP_BODY_BYTES_MAX);
	assert_int_equal(http_session_send(session, &x, NULL), 0);
	out_fini(&x.response);
	http_session_free(session);
	return request_count - before;
}

static void a_request_is_repeated_only_if_that_is_safe(void **state UNUSED)
{
	assert_int_equal(attempts_of("GET", "/502"), 2);
	assert_int_equal(attempts_of("GET", "/501"), 1);
	assert_int_equal(attempts_of("POST", "/502"), 1);
	assert_int_equal(attempts_of("POST", "/503"), 2);
}

/* A listener whose backlog is full drops connection attempts, like a host that is down. */
static void a_connect_timeout_fails_over(void **state UNUSED)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int listener = socket(AF_INET, SOCK_STREAM, 0), queued = socket(AF_INET, SOCK_STREAM, 0);
	struct http_config config = {.service = &service, .timeout_ms = 2000};
	struct http_exchange x = {.method = "GET", .path = "/a"};
	struct http_session *session;

	assert_int_equal(bind(listener, (struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(listen(listener, 0), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}),
			 0);
	assert_int_equal(connect(queued, (struct sockaddr *)&at, sizeof(at)), 0);
	config.urls = arena_printf(&arena, "127.0.0.1:%d,%s", ntohs(at.sin_port), url);
	assert_int_equal(http_session_new(&session, &config, NULL), 0);
	out_init(&x.response, HTTP_BODY_BYTES_MAX);
	assert_int_equal(http_session_send(session, &x, NULL), 0);
	assert_string_equal(x.url, url);
	out_fini(&x.response);
	http_session_free(session);
	close(queued);
	close(listener);
}

static void fetch_hides_the_password_of_a_url(void **state UNUSED)
{
	const char *secret = arena_printf(&arena, "http://ann:secret@%s/401", strchr(url, '/') + 2);
	const char *body;

	assert_int_equal(
		http_fetch_text(&(struct http_request){.url = secret}, &arena, &body, &err),
		E_AUTH);
	assert_non_null(strstr(err.text, "ann:[hidden]@"));
}

static void a_direct_session_goes_only_where_it_is_sent(void **state UNUSED)
{
	struct http_config config = {.urls = url};

	assert_string_equal(call(config, "/307", 0), "GET /moved - - - ");
	config.is_direct = true;
	call(config, "/307", E_INVALID);
	assert_string_equal(call(config, "/a/..", 0), "GET /a/.. - - - ");
}

static void credentials_leave_the_url(void **state UNUSED)
{
	struct http_config config = {
		.urls = arena_printf(&arena, "ann:se%%3Acret@%s", url + strlen("http://"))};

	assert_string_equal(call(config, "/a", 0), "GET /a Basic YW5uOnNlOmNyZXQ= - - ");
	assert_null(strstr(call(config, "/401", E_AUTH), "cret"));
}

static void each_address_gets_its_own_credentials(void **state UNUSED)
{
	const char *host = url + strlen("http://");
	struct http_config config = {.urls = arena_printf(&arena, "a:1@%s/503,b:2@%s", host, host)};

	assert_string_equal(call(config, "/a", 0), "GET /a Basic Yjoy - - ");
	config.user = "c:3";
	assert_string_equal(call(config, "/a", 0), "GET /a Basic Yzoz - - ");
	config = (struct http_config){.urls = arena_printf(&arena, "a:1@%s/503,%s", host, host)};
	assert_string_equal(call(config, "/a", 0), "GET /a Basic YTox - - ");
}

/* A socket that is bound but does not listen refuses connections. */
static void a_failure_names_the_proxy(void **state UNUSED)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &(socklen_t){sizeof(at)}), 0);

	const char *closed = arena_printf(&arena, "127.0.0.1:%d", ntohs(at.sin_port));

	setenv("http_proxy", closed, 1);
	setenv("no_proxy", "other", 1);
	assert_non_null(strstr(call((struct http_config){.urls = url}, "/a", E_UNREACHABLE),
			       "$http_proxy"));
	setenv("KAFKA_OPTS",
	       arena_printf(&arena,
			    "-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=%d -Dhttp.nonProxyHosts=",
			    ntohs(at.sin_port)),
	       1);
	assert_non_null(strstr(call((struct http_config){.urls = url}, "/a", E_UNREACHABLE),
			       "Java system property"));
	unsetenv("KAFKA_OPTS");
	setenv("no_proxy", "other,127.0.0.1", 1);
	assert_null(
		strstr(call((struct http_config){.urls = closed}, "/a", E_UNREACHABLE), "proxy"));
	setenv("no_proxy", "*", 1);
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_header_value_cannot_start_another_header),
		cmocka_unit_test(a_client_forgets_the_previous_request),
		cmocka_unit_test(fetch_requires_status_200_and_a_body_that_fits),
		cmocka_unit_test(an_unavailable_address_fails_over),
		cmocka_unit_test(retry_after_is_obeyed_within_the_timeout),
		cmocka_unit_test(retry_after_may_be_zero_or_past),
		cmocka_unit_test(a_failed_delete_may_have_been_applied),
		cmocka_unit_test(a_permanent_failure_is_no_outage_to_a_daemon),
		cmocka_unit_test(a_request_is_repeated_only_if_that_is_safe),
		cmocka_unit_test(a_connect_timeout_fails_over),
		cmocka_unit_test(fetch_hides_the_password_of_a_url),
		cmocka_unit_test(a_direct_session_goes_only_where_it_is_sent),
		cmocka_unit_test(credentials_leave_the_url),
		cmocka_unit_test(each_address_gets_its_own_credentials),
		cmocka_unit_test(a_failure_names_the_proxy),
	};

	return cmocka_run_group_tests(tests, start, stop);
}
