/* A port that answers HTTP, by libmicrohttpd. That brings a dozen libraries with it, which would
 * double the start-up time of every command: so it is loaded when a port is asked for. */
#ifndef KAVKA_NET_HTTP_PORT_H
#define KAVKA_NET_HTTP_PORT_H

#include "base/err.h"
#include "base/lazy.h"

#include <microhttpd.h>
#include <stdbool.h>
#include <stdint.h>

#define HTTP_FUNCTIONS(X) \
	X(MHD_start_daemon) \
	X(MHD_stop_daemon) \
	X(MHD_run) \
	X(MHD_get_timeout) \
	X(MHD_get_daemon_info) \
	X(MHD_get_connection_info) \
	X(MHD_get_connection_values) \
	X(MHD_lookup_connection_value) \
	X(MHD_suspend_connection) \
	X(MHD_resume_connection) \
	X(MHD_create_response_from_buffer) \
	X(MHD_create_response_from_callback) \
	X(MHD_add_response_header) \
	X(MHD_queue_response) \
	X(MHD_destroy_response)

struct http_port {
	/* libmicrohttpd's functions, by their names */
	struct {
		HTTP_FUNCTIONS(LAZY_FIELD)
	} lib;
	struct MHD_Daemon *daemon;
	MHD_AccessHandlerCallback answer;
	void *ctx;
	uint16_t number; /* that was got, if any would do */
	bool is_open;    /* other machines may reach it */
};

/* Opens `listen`, [HOST:]PORT; without a host it is the loopback address, port 0 is any free one.
 * `flags` and `more` (ended by MHD_OPTION_END, NULL: none) are libmicrohttpd's, `answer` gets
 * `ctx`, and no request whose length is ambiguous. `out` must not move while it is open.
 * E_USAGE, E_NOT_FOUND (no such library), -errno; the message does not name `listen`. */
MUST_USE int http_port_open(struct http_port *out, const char *listen, unsigned flags,
			    MHD_AccessHandlerCallback answer, void *ctx,
			    struct MHD_OptionItem *more, struct err *err);
/* One that was not opened is fine. */
void http_port_close(struct http_port *p);

/* For MHD_OPTION_UNESCAPE_CALLBACK: leaves URLs encoded, since a name may contain a slash. */
size_t http_port_keep_escapes(void *ctx, struct MHD_Connection *connection, char *text);

#endif
