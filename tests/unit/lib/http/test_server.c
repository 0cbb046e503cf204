/* If these fail: a request evades a limit, leaks its share of the memory, or is answered twice or
 * never. The server is polled by the test, which speaks to it through plain sockets. */
#include "unit/support.h"

#include "base/mem.h"
#include "http/server.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#define MIB (1 << 20)
#define POLL_MS 10

static struct http_server *server;
static struct http_call *last_call;
static unsigned handled_count, finished_count;
static const char *stream_text; /* to be sent next; NULL: the end */
static bool is_stream_closed;

/* ---- The server --------------------------------------------------------------------------- */

static void reject(struct http_call *call, unsigned status, const char *message)
{
	http_call_respond(call, status, str_of(message));
}

static void admit(struct http_call *call)
{
	last_call = call;
	if (strcmp(call->path, "/forbidden") == 0)
		reject(call, 403, "forbidden");
	if (strcmp(call->path, "/small") == 0)
		call->body_bytes_max = 1024;
}

static ssize_t stream_read(void *ctx UNUSED, char *buf, size_t max)
{
	if (!stream_text)
		return HTTP_STREAM_END;

	int len = snprintf(buf, max, "%s", stream_text);

	stream_text = "";
	return len;
}

static void stream_close(void *ctx UNUSED)
{
	is_stream_closed = true;
}

static void handle(struct http_call *call)
{
	const char *second = http_call_parameter_at(call, "a", 1);

	handled_count++;
	if (strcmp(call->path, "/later") == 0) {
		http_call_suspend(call);
	} else if (strcmp(call->path, "/stream") == 0) {
		http_call_respond_stream(call,
					 (struct http_stream){stream_read, stream_close, NULL});
	} else {
		http_call_respond(call, 200,
				  str_of(arena_printf(&call->arena, "%s %s %zu.", call->method,
						      call->path, call->body.len)));
		http_call_add_header(call, "X-First", http_call_parameter(call, "A"));
		http_call_add_header(call, "X-Second", second);
	}
}

static void finish(struct http_call *call UNUSED)
{
	finished_count++;
}

static void start(size_t body_bytes_max)
{
	const struct http_server_options options = {
		.listen = "0",
		.threading = HTTP_POLLED,
		.connections_max = 16,
		.body_bytes_max = body_bytes_max,
		.admit = admit,
		.reject = reject,
		.handle = handle,
		.finish = finish,
	};

	handled_count = finished_count = 0;
	assert_int_equal(http_server_open(&server, &options, NULL), 0);
	assert_false(http_server_is_public(server));
}

static int stop(void **state UNUSED)
{
	http_server_close(server);
	server = NULL;
	return 0;
}

static void turn(void)
{
	if (http_server_run(server) != 0)
		(void)poll(&(struct pollfd){.fd = http_server_fd(server), .events = POLLIN}, 1,
			   POLL_MS);
}

/* ---- Its clients -------------------------------------------------------------------------- */

static void put(int fd, const char *data, size_t len)
{
	while (len > 0) {
		ssize_t sent = send(fd, data, MIN(len, (size_t)MIB), MSG_DONTWAIT | MSG_NOSIGNAL);

		if (sent > 0) {
			data += sent;
			len -= (size_t)sent;
		} else {
			assert_int_equal(errno, EAGAIN);
			turn();
		}
	}
}

static void put_repeated(int fd, char c, size_t len)
{
	char *data = memset(xmalloc(len), c, len);

	put(fd, data, len);
	free(data);
}

/* Gives a connection on which `text` has been sent. */
static int begin(const char *text)
{
	struct sockaddr_in at = {.sin_family = AF_INET,
				 .sin_port = htons(http_server_port(server)),
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(connect(fd, (struct sockaddr *)&at, sizeof(at)), 0);
	put(fd, text, strlen(text));
	return fd;
}

static int begin_post(const char *path, size_t len)
{
	char *head =
		xasprintf("POST %s HTTP/1.1\r\nHost: h\r\nContent-Length: %zu\r\n\r\n", path, len);
	int fd = begin(head);

	free(head);
	return fd;
}

/* Reads until `last` has arrived. The text is valid until the next call. */
static const char *read_until(int fd, const char *last)
{
	static char text[4096];
	size_t len = 0;

	for (text[0] = '\0'; !strstr(text, last); text[len] = '\0') {
		turn();

		ssize_t got = recv(fd, text + len, sizeof(text) - len - 1, MSG_DONTWAIT);

		if (got == 0)
			fail_msg("no '%s' in: %s", last, text);
		len += (size_t)MAX(got, 0);
	}
	return text;
}

static void expect(int fd, const char *status, const char *body)
{
	assert_non_null(strstr(read_until(fd, body), status));
	close(fd);
}

/* ---- Tests -------------------------------------------------------------------------------- */

static void a_handler_gets_the_request_still_encoded(void **state UNUSED)
{
	start(MIB);

	int fd = begin(
		"PUT /a%2Fb?a=%31&a=2 HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n"
		"2\r\nab\r\n1\r\nc\r\n0\r\n\r\n");
	const char *response = read_until(fd, "PUT /a%2Fb 3.");

	assert_non_null(strstr(response, "X-First: %31\r\n"));
	assert_non_null(strstr(response, "X-Second: 2\r\n"));
	close(fd);
}

static void a_server_without_bodies_discards_them(void **state UNUSED)
{
	start(0);
	expect(begin("GET / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\nab"), " 200 ",
	       "GET / 0.");
}

static void an_ambiguous_length_reaches_no_callback(void **state UNUSED)
{
	start(MIB);
	expect(begin("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 0\r\nTransfer-Encoding: "
		     "chunked\r\n\r\n"),
	       " 400 ", "chunked\n");
	/* libmicrohttpd 1.0 rejects this one itself, with its own body. */
	expect(begin("POST / HTTP/1.1\r\nHost: h\r\nContent-Length : 1\r\n\r\n"), " 400 ",
	       "\r\n\r\n");
	stop(NULL);
	assert_int_equal(handled_count + finished_count, 0);
}

static void a_rejection_does_not_wait_for_a_withheld_or_huge_body(void **state UNUSED)
{
	start(MIB);
	expect(begin("POST /forbidden HTTP/1.1\r\nHost: h\r\nContent-Length: 1\r\n"
		     "Expect: 100-continue\r\n\r\n"),
	       " 403 ", "forbidden");
	expect(begin("POST /small HTTP/1.1\r\nHost: h\r\nContent-Length: 1025\r\n"
		     "Expect: 100-Continue\r\n\r\n"),
	       " 413 ", "larger than 1 KiB");
	expect(begin_post("/", 1024 * MIB), " 413 ", "larger than 1 MiB");
	stop(NULL);
	assert_int_equal(handled_count, 0);
	assert_int_equal(finished_count, 3);
}

static void a_rejected_body_is_read_before_the_response(void **state UNUSED)
{
	static const char forbidden[] =
		"POST /forbidden HTTP/1.1\r\nHost: h\r\nContent-Length: 500000\r\n\r\n";
	static const char next[] = "GET / HTTP/1.1\r\nHost: h\r\n\r\n";

	start(MIB);

	int fd = begin_post("/", 2 * MIB);

	put_repeated(fd, ' ', 2 * MIB);
	read_until(fd, "larger than 1 MiB");
	put(fd, forbidden, strlen(forbidden));
	put_repeated(fd, ' ', 500000);
	read_until(fd, "forbidden");
	put(fd, next, strlen(next));
	expect(fd, " 200 ", "GET / 0.");
	assert_int_equal(handled_count, 1);
}

static void a_chunked_body_is_limited_too(void **state UNUSED)
{
	static const char end[] = "\r\n0\r\n\r\n";

	start(MIB);

	int fd = begin(
		"POST /small HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n401\r\n");

	put_repeated(fd, ' ', 0x401);
	put(fd, end, strlen(end));
	expect(fd, " 413 ", "larger than 1 KiB");
}

static void json_values_count_only_outside_strings(void **state UNUSED)
{
	start(MIB);

	int fd = begin_post("/", MIB);

	put(fd, "\"\\\\\"", 4);
	put_repeated(fd, ',', MIB - 4);
	expect(fd, " 413 ", "too many JSON values");
	fd = begin_post("/", MIB);
	put(fd, "\"\\\"", 3);
	put_repeated(fd, ',', MIB - 3);
	expect(fd, " 200 ", "POST / 1048576.");
}

/* Gives a connection whose request is suspended, and so holds its body. */
static int hold(char c, size_t len, struct http_call **call)
{
	unsigned before = handled_count;
	int fd = begin_post("/later", len);

	put_repeated(fd, c, len);
	while (handled_count == before)
		turn();
	*call = last_call;
	return fd;
}

static void release(int fd, struct http_call *call)
{
	unsigned before = finished_count;

	http_call_respond(call, 202, STR_LIT("released"));
	http_call_resume(call);
	expect(fd, " 202 ", "released");
	while (finished_count == before)
		turn();
}

static void bodies_share_one_limit(void **state UNUSED)
{
	static const char small[] = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n{}";
	struct http_call *call;

	start(HTTP_BODY_MEMORY_MAX);

	int fd = hold(' ', HTTP_BODY_MEMORY_MAX - 1, &call);

	expect(begin(small), " 503 ", "Too many large requests");
	release(fd, call);
	expect(begin(small), " 200 ", "POST / 2.");
	assert_int_equal(handled_count, 2);
}

static void waiting_bodies_of_one_thread_count_as_unparsed(void **state UNUSED)
{
	struct http_call *first, *second;

	start(MIB);

	int first_fd = hold(',', 200000, &first);
	int second_fd = hold(',', 200000, &second);

	release(first_fd, first);
	release(second_fd, second);
}

static void a_stream_waits_until_it_is_resumed(void **state UNUSED)
{
	start(0);
	stream_text = "first";

	int fd = begin("GET /stream HTTP/1.1\r\nHost: h\r\n\r\n");

	read_until(fd, "first");
	stream_text = "second";
	http_call_resume(last_call);
	read_until(fd, "second");
	assert_false(is_stream_closed);
	stream_text = NULL;
	http_call_resume(last_call);
	read_until(fd, "0\r\n\r\n");
	close(fd);
	stop(NULL);
	assert_true(is_stream_closed);
}

static void the_head_of_a_stream_ends_the_connection(void **state UNUSED)
{
	start(0);
	expect(begin("HEAD /stream HTTP/1.1\r\nHost: h\r\n\r\n"), "Connection: close\r\n",
	       "\r\n\r\n");
}

static void an_unusable_key_does_not_fall_back_to_plain_http(void **state UNUSED)
{
	const struct http_server_options options = {
		.listen = "0", .stores.key = "no key", .connections_max = 1, .handle = handle};

	assert_int_equal(http_server_open(&server, &options, NULL), E_INVALID);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(a_handler_gets_the_request_still_encoded, stop),
		cmocka_unit_test_teardown(a_server_without_bodies_discards_them, stop),
		cmocka_unit_test_teardown(an_ambiguous_length_reaches_no_callback, stop),
		cmocka_unit_test_teardown(a_rejection_does_not_wait_for_a_withheld_or_huge_body,
					  stop),
		cmocka_unit_test_teardown(a_rejected_body_is_read_before_the_response, stop),
		cmocka_unit_test_teardown(a_chunked_body_is_limited_too, stop),
		cmocka_unit_test_teardown(json_values_count_only_outside_strings, stop),
		cmocka_unit_test_teardown(bodies_share_one_limit, stop),
		cmocka_unit_test_teardown(waiting_bodies_of_one_thread_count_as_unparsed, stop),
		cmocka_unit_test_teardown(a_stream_waits_until_it_is_resumed, stop),
		cmocka_unit_test_teardown(the_head_of_a_stream_ends_the_connection, stop),
		cmocka_unit_test_teardown(an_unusable_key_does_not_fall_back_to_plain_http, stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
