/* Whether a protection names a client's cluster, by its id or by one of its addresses.
 *
 * Host names are not resolved: clusters behind one TLS ingress share an address and a port, and a
 * command for another cluster must not wait for the DNS of a protected one. */
#include "client/client_int.h"
#include "client/guard/guard_int.h"

#include "base/host_port.h"

#include <stdlib.h>
#include <string.h>

static struct str host_canonical(struct str host)
{
	if (host.len > 0 && host.data[host.len - 1] == '.')
		host.len--;
	if (host.len == 0 || str_is(host, "127.0.0.1") || str_is(host, "::1"))
		return STR_LIT("localhost");
	return host;
}

/* `server` is part of a terminated string. What follows the digits of its port is ignored, so that
 * a typo such as "host:9092/" does not remove the protection. */
static bool server_is(struct str server, const char *host, int32_t port)
{
	struct host_port_parts parts = host_port_split_server(server);

	return parts.port_text.len > 0 && strtol(parts.port_text.data, NULL, 10) == port &&
	       str_eq_nocase(host_canonical(parts.host), host_canonical(str_of(host)));
}

bool guard_matches(struct client *c, const struct protection *p)
{
	if (p->cluster_id)
		return c->meta.cluster_id && strcmp(c->meta.cluster_id, p->cluster_id) == 0;
	for (const char *at = p->servers; *at; at += strspn(at, ", \t")) {
		struct str server = {at, strcspn(at, ", \t")};

		at += server.len;
		for (unsigned i = 0; server.len > 0 && i < c->bootstrap_count; i++)
			if (server_is(server, c->bootstrap[i]->host, c->bootstrap[i]->port))
				return true;
		for (size_t i = 0; server.len > 0 && i < c->broker_count; i++)
			if (server_is(server, c->brokers[i].host, c->brokers[i].port))
				return true;
		for (const struct client_alias *a = c->aliases; server.len > 0 && a; a = a->next)
			if (server_is(server, a->address.host, a->address.port))
				return true;
	}
	return false;
}
