#include "net/http_port.h"

#include "base/mem.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define HTTP_CONNECTIONS_MAX 64
#define HTTP_TIMEOUT_S 30

static const char *const http_names[] = {HTTP_FUNCTIONS(LAZY_NAME)};

static int http_resolve(const char *listen, struct addrinfo **out, struct err *err)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
	const char *colon = strrchr(listen, ':'), *port = colon ? colon + 1 : listen;
	size_t len = colon ? (size_t)(colon - listen) : 0;
	char *host;
	int rc;

	if (!*port)
		return err_set(err, E_USAGE, "say [HOST:]PORT, such as 8080");
	/* getaddrinfo() would keep the low 16 bits. */
	if (strtoul(port, NULL, 10) > UINT16_MAX)
		return err_set(err, E_USAGE, "a port is at most %d", UINT16_MAX);
	if (len > 1 && listen[0] == '[' && listen[len - 1] == ']')
		host = xstrndup(listen + 1, len - 2);
	else
		host = xstrndup(listen, len);
	/* Names of this machine may have two addresses, but one of them is always there. */
	rc = getaddrinfo(host[0] && strcmp(host, "localhost") != 0 ? host : "127.0.0.1", port,
			 &hints, out);
	free(host);
	return rc ? err_set(err, E_USAGE, "%s", gai_strerror(rc)) : 0;
}

static bool http_is_loopback(const struct sockaddr *address)
{
	if (address->sa_family == AF_INET6)
		return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
	return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 ==
	       IN_LOOPBACKNET;
}

/* Gives the socket. libmicrohttpd would not always say why there is none. */
static int http_bind(const struct addrinfo *at)
{
	int fd = socket(at->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), on = 1, rc;

	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
	    bind(fd, at->ai_addr, at->ai_addrlen) == 0 && listen(fd, SOMAXCONN) == 0)
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

struct http_framing {
	unsigned header_count; /* Content-Length and Transfer-Encoding */
	bool is_invalid;
};

/* libmicrohttpd 0.9.75 appends blanks before the colon, and folded lines, to a header's name. It
 * then ignores that header, so names are matched by their beginning. */
static enum MHD_Result http_framing_add(void *ctx, enum MHD_ValueKind kind UNUSED, const char *name,
					const char *value)
{
	static const char coding[] = "Transfer-Encoding", length[] = "Content-Length";
	struct http_framing *f = ctx;

	if (strncasecmp(name, coding, strlen(coding)) == 0) {
		f->header_count++;
		f->is_invalid |=
			name[strlen(coding)] || !value || strcasecmp(value, "chunked") != 0;
	} else if (strncasecmp(name, length, strlen(length)) == 0) {
		f->header_count++;
		f->is_invalid |= name[strlen(length)] != '\0';
	}
	return MHD_YES;
}

/* A proxy could disagree about where such a request ends (RFC 9112, 6.1 and 6.3). libmicrohttpd
 * 0.9.75 picks one of the headers and keeps the connection open. */
static enum MHD_Result http_answer(void *ctx, struct MHD_Connection *connection, const char *url,
				   const char *method, const char *version, const char *upload,
				   size_t *upload_size, void **state)
{
	static char text[] = "want one Content-Length, or Transfer-Encoding: chunked\n";
	const struct http_port *p = ctx;
	struct http_framing framing = {0};
	struct MHD_Response *response;
	enum MHD_Result result;

	if (!*state)
		p->lib.MHD_get_connection_values(connection, MHD_HEADER_KIND, http_framing_add,
						 &framing);
	if (framing.header_count <= 1 && !framing.is_invalid)
		return p->answer(p->ctx, connection, url, method, version, upload, upload_size,
				 state);
	response =
		p->lib.MHD_create_response_from_buffer(strlen(text), text, MHD_RESPMEM_PERSISTENT);
	if (!response)
		return MHD_NO;
	p->lib.MHD_add_response_header(response, "Connection", "close");
	result = p->lib.MHD_queue_response(connection, MHD_HTTP_BAD_REQUEST, response);
	p->lib.MHD_destroy_response(response);
	return result;
}

int http_port_open(struct http_port *out, const char *listen, unsigned flags,
		   MHD_AccessHandlerCallback answer, void *ctx, struct MHD_OptionItem *more,
		   struct err *err)
{
	struct MHD_OptionItem none[] = {{MHD_OPTION_END, 0, NULL}};
	struct addrinfo *found;
	int rc = http_resolve(listen, &found, err), fd;

	*out = (struct http_port){.answer = answer, .ctx = ctx};
	if (rc < 0)
		return rc;
	rc = lazy_load("libmicrohttpd.so.12", "libmicrohttpd12", http_names, ARRAY_LEN(http_names),
		       &out->lib, err);
	if (rc < 0) {
		freeaddrinfo(found);
		return rc;
	}
	if (found->ai_family == AF_INET6)
		flags |= MHD_USE_IPv6;
	fd = http_bind(found);
	out->is_open = !http_is_loopback(found->ai_addr);
	freeaddrinfo(found);
	if (fd < 0)
		return err_set(err, fd, "%s", err_text(fd));
	/* From here on the socket is the daemon's, also if there is none in the end. */
	out->daemon = out->lib.MHD_start_daemon(
		flags, 0, NULL, NULL, http_answer, out, MHD_OPTION_LISTEN_SOCKET, fd,
		MHD_OPTION_CONNECTION_LIMIT, (unsigned)HTTP_CONNECTIONS_MAX,
		MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)HTTP_TIMEOUT_S, MHD_OPTION_ARRAY,
		more ? more : none, MHD_OPTION_END);
	if (!out->daemon)
		return err_set(err, E_CLOSED, "libmicrohttpd does not start");
	out->number = out->lib.MHD_get_daemon_info(out->daemon, MHD_DAEMON_INFO_BIND_PORT)->port;
	return 0;
}

void http_port_close(struct http_port *p)
{
	if (p->daemon)
		p->lib.MHD_stop_daemon(p->daemon);
	p->daemon = NULL;
}

size_t http_port_keep_escapes(void *ctx UNUSED, struct MHD_Connection *connection UNUSED,
			      char *text)
{
	return strlen(text);
}
