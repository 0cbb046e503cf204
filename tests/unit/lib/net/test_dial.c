/* Without these, a broker behind a silent address, a port forward or a proxy is unreachable. */
#include "unit/support.h"

#include "net/dial.h"
#include "net/socks5.h"

#include <arpa/inet.h>
#include <errno.h>
#include <unistd.h>

#define ADDRESS_COUNT 4

static const struct tunnel direct;

/* Every name resolves to 127.0.0.1 through 127.0.0.4. */
/* NOLINTBEGIN(bugprone-reserved-identifier): the linker chooses the name */
int __wrap_uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *request, uv_getaddrinfo_cb done,
			  const char *node, const char *service, const struct addrinfo *hints);
int __wrap_uv_getaddrinfo(uv_loop_t *loop UNUSED, uv_getaddrinfo_t *request, uv_getaddrinfo_cb done,
			  const char *node UNUSED, const char *service,
			  const struct addrinfo *hints)
{
	struct addrinfo *list = NULL, **tail = &list;

	for (char ip[] = "127.0.0.1"; ip[8] <= '0' + ADDRESS_COUNT; ip[8]++) {
		assert_int_equal(getaddrinfo(ip, service, hints, tail), 0);
		tail = &(*tail)->ai_next;
	}
	done(request, 0, list);
	return 0;
}

/* NOLINTEND(bugprone-reserved-identifier) */

struct result {
	int fd;
	struct err err;
};

static void result_done(void *ctx, int fd, const struct err *err)
{
	struct result *r = ctx;

	r->fd = fd;
	if (fd < 0)
		r->err = *err;
}

/* Runs the dial to its end. Returns the last byte of the address reached, or the error. */
static int result_wait(struct result *r)
{
	struct sockaddr_in in = {0};
	socklen_t len = sizeof(in);

	uv_run(uv_default_loop(), UV_RUN_DEFAULT);
	if (r->fd < 0)
		return r->fd;
	assert_int_equal(getpeername(r->fd, (struct sockaddr *)&in, &len), 0);
	close(r->fd);
	return (int)(ntohl(in.sin_addr.s_addr) & 0xff);
}

struct hosts {
	int listeners[ADDRESS_COUNT], fillers[ADDRESS_COUNT];
	struct host_port name;
};

/* One letter for each address: it Accepts, Refuses, or is Silent because its backlog is full. */
static void hosts_open(struct hosts *h, const char *kinds)
{
	struct sockaddr_in in = {.sin_family = AF_INET};
	socklen_t len = sizeof(in);

	for (unsigned i = 0; i < ADDRESS_COUNT; i++) {
		h->listeners[i] = socket(AF_INET, SOCK_STREAM, 0);
		h->fillers[i] = socket(AF_INET, SOCK_STREAM, 0);
		in.sin_addr.s_addr = htonl(INADDR_LOOPBACK + i);
		assert_int_equal(bind(h->listeners[i], (struct sockaddr *)&in, len), 0);
		assert_int_equal(getsockname(h->listeners[i], (struct sockaddr *)&in, &len), 0);
		if (kinds[i] != 'R')
			assert_int_equal(listen(h->listeners[i], kinds[i] == 'S' ? 0 : 8), 0);
		if (kinds[i] == 'S')
			assert_int_equal(connect(h->fillers[i], (struct sockaddr *)&in, len), 0);
	}
	h->name = (struct host_port){"cluster.test", ntohs(in.sin_port)};
}

static void hosts_close(struct hosts *h, struct dial *d)
{
	dial_free(d);
	uv_run(uv_default_loop(), UV_RUN_DEFAULT);
	for (unsigned i = 0; i < ADDRESS_COUNT; i++) {
		close(h->listeners[i]);
		close(h->fillers[i]);
	}
}

static void silent_addresses_do_not_block_the_last(void **state UNUSED)
{
	struct result r = {0};
	struct hosts h;
	struct dial *d;

	hosts_open(&h, "SSSA");
	d = dial_start(uv_default_loop(), &direct, h.name, 0, &r, result_done);
	assert_int_equal(result_wait(&r), 4);
	hosts_close(&h, d);
}

static void a_failed_setup_continues_and_all_reasons_are_reported(void **state UNUSED)
{
	struct err why = {0};
	struct result r = {0};
	struct hosts h;
	struct dial *d;

	hosts_open(&h, "ARAR");
	err_set(&why, E_CLOSED, "closed");
	d = dial_start(uv_default_loop(), &direct, h.name, 1, &r, result_done);
	assert_int_equal(result_wait(&r), 3);
	dial_next(d, &why);
	assert_int_equal(result_wait(&r), 1);
	dial_next(d, &why);
	assert_true(result_wait(&r) < 0);
	assert_non_null(strstr(r.err.text, "closed (127.0.0.1:"));
	assert_non_null(strstr(r.err.text, "connection refused (127.0.0.4:"));
	hosts_close(&h, d);
}

static void a_common_reason_is_reported_once(void **state UNUSED)
{
	struct result r = {0};
	struct hosts h;
	struct dial *d;

	hosts_open(&h, "RRRR");
	d = dial_start(uv_default_loop(), &direct, h.name, 0, &r, result_done);
	assert_int_equal(result_wait(&r), -ECONNREFUSED);
	assert_string_equal(r.err.text, "connection refused");
	hosts_close(&h, d);
}

static void the_first_matching_rule_maps_an_address(void **state UNUSED)
{
	static const struct {
		struct host_port from;
		const char *to;
	} cases[] = {
		{{"A", 1}, "x:2"}, {{"a", 2}, "[::1]:2"}, {{"::2", 3}, "y:4"},
		{{"b", 7}, "z:7"}, {{"b", 8}, "b:8"},
	};
	static const char *const invalid[] = {"a",     "a=",     "=b",    "a:0=b", "a=b:65536",
					      "a=b=c", "[::1=b", "*.a=b", "a=*",   "a b=c"};
	char text[HOST_PORT_TEXT_MAX];
	struct tunnel t = {0};
	struct arena a;

	arena_init(&a);
	assert_int_equal(tunnel_parse_map(&t, "a:1 = x:2, a=[::1],[::2]:3=y:4,*:7=z,", &a, NULL),
			 0);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(host_port_format(tunnel_map(&t, cases[i].from), text),
				    cases[i].to);
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
		assert_int_equal(tunnel_parse_map(&t, invalid[i], &a, NULL), E_INVALID);
	arena_fini(&a);
}

/* Feeds the proxy's bytes one at a time. */
static int socks5_run(const char *reply, size_t len)
{
	static const char expected[] = "\5\1\0\5\1\0\3\5kafka\x23\x84";
	struct socks5 s = {0};
	char sent[64];
	int fds[2], rc = -EAGAIN;

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
	for (size_t i = 0; i < len; i++) {
		assert_int_equal(rc, -EAGAIN);
		assert_int_equal(write(fds[1], &reply[i], 1), 1);
		rc = socks5_handshake(&s, fds[0], (struct host_port){"kafka", 9092}, NULL);
	}
	if (rc == 0) {
		assert_int_equal(read(fds[1], sent, sizeof(sent)), sizeof(expected) - 1);
		assert_memory_equal(sent, expected, sizeof(expected) - 1);
	}
	close(fds[0]);
	close(fds[1]);
	return rc;
}

#define SOCKS5_RUN(reply) socks5_run(reply, sizeof(reply) - 1)

static void socks5_replies_of_every_kind(void **state UNUSED)
{
	assert_int_equal(SOCKS5_RUN("\5\0\5\0\0\1ipv4pp"), 0);
	assert_int_equal(SOCKS5_RUN("\5\0\5\0\0\3\4namepp"), 0);
	assert_int_equal(SOCKS5_RUN("\5\0\5\0\0\4sixteen bytes...pp"), 0);
	assert_int_equal(SOCKS5_RUN("\5\0\5\377\0\1i"), E_UNREACHABLE);
	assert_int_equal(SOCKS5_RUN("\5\377"), E_UNSUPPORTED);
	assert_int_equal(SOCKS5_RUN("HT"), E_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(silent_addresses_do_not_block_the_last),
		cmocka_unit_test(a_failed_setup_continues_and_all_reasons_are_reported),
		cmocka_unit_test(a_common_reason_is_reported_once),
		cmocka_unit_test(the_first_matching_rule_maps_an_address),
		cmocka_unit_test(socks5_replies_of_every_kind),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
