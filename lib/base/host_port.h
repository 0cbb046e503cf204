/* HOST:PORT as text, with an IPv6 address in brackets (RFC 3986, section 3.2). Pure. */
#ifndef KAVKA_BASE_HOST_PORT_H
#define KAVKA_BASE_HOST_PORT_H

#include "base/buf.h"

/* The limit of a DNS name, and of a name in a SOCKS5 request. */
#define HOST_NAME_LEN_MAX 255
#define HOST_PORT_TEXT_MAX (HOST_NAME_LEN_MAX + sizeof("[]:65535"))

struct host_port {
	const char *host; /* a name, or an IP address without brackets */
	uint16_t port;
};

/* Adds brackets to an IPv6 address unless it has them. Returns `text`. */
char *host_port_format(struct host_port address, char text[HOST_PORT_TEXT_MAX]);
const char *host_port_text(struct arena *arena, struct host_port address);

/* By its spelling, without resolving it. */
bool host_is_loopback(const char *host);

/* The strings borrow the text that was split. */
struct host_port_parts {
	struct str host;      /* without brackets; may be empty */
	bool has_bare_colon;  /* the host has a colon but no brackets, as in "::1:9092" */
	struct str port_text; /* all that follows the separating colon; null if there is none */
	int32_t port;         /* 0 if port_text is null or empty; -1 if it is not 0 to 65535 */
};

/* Splits HOST[:PORT] at the last colon outside brackets. The port is decimal, with an optional sign
 * and surrounding blanks. Never fails: the caller decides which parts it requires. */
struct host_port_parts host_port_split(struct str text);
/* The same for a bootstrap server: skips "SCHEME://", and an empty host is localhost. */
struct host_port_parts host_port_split_server(struct str text);

#endif
