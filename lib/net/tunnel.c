#include "net/tunnel.h"

#include "base/mem.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SOCKS_DEFAULT_PORT 1080
#define BLANKS " \t"

struct tunnel_rule {
	struct host_port from, to; /* port 0: not given */
};

char *host_port_format(struct host_port address, char text[HOST_PORT_TEXT_MAX])
{
	snprintf(text, HOST_PORT_TEXT_MAX, strchr(address.host, ':') ? "[%s]:%u" : "%s:%u",
		 address.host, address.port);
	return text;
}

/* Parses HOST or HOST:PORT, between optional blanks. */
static bool host_port_parse(const char *text, struct arena *arena, struct host_port *out)
{
	const char *host = text + strspn(text, BLANKS);
	size_t len = strcspn(host, ":=/@" BLANKS);
	const char *rest = host + len;

	if (*host == '[') {
		host++;
		len = strcspn(host, "]");
		if (!host[len])
			return false;
		rest = host + len + 1;
	}
	*out = (struct host_port){.host = arena_strndup(arena, host, len)};
	if (*rest == ':') {
		char *end;
		long port = strtol(rest + 1, &end, 10);

		if (port < 1 || port > UINT16_MAX)
			return false;
		out->port = (uint16_t)port;
		rest = end;
	}
	return len > 0 && len <= HOST_NAME_LEN_MAX && !rest[strspn(rest, BLANKS)];
}

static bool tunnel_parse_rule(const char *text, struct arena *arena, struct tunnel_rule *rule)
{
	char *to = arena_strdup(arena, text);
	const char *from = strsep(&to, "=");

	if (!to || !host_port_parse(from, arena, &rule->from) ||
	    !host_port_parse(to, arena, &rule->to))
		return false;
	/* A pattern such as *.example.com would silently match nothing. */
	return !strchr(to, '*') && (!strchr(from, '*') || strcmp(rule->from.host, "*") == 0);
}

int tunnel_parse_map(struct tunnel *t, const char *text, struct arena *arena, struct err *err)
{
	char *rest = arena_strdup(arena, text);
	size_t count = 1;

	for (const char *at = text; *at; at++)
		count += *at == ',';
	t->rules = arena_array(arena, count, sizeof(*t->rules));
	t->rule_count = 0;
	while (rest) {
		const char *entry = strsep(&rest, ",");

		entry += strspn(entry, BLANKS);
		if (!*entry)
			continue;
		if (!tunnel_parse_rule(entry, arena, &t->rules[t->rule_count]))
			return err_set(err, E_INVALID,
				       "invalid entry '%s': expected ADVERTISED=REACHABLE, as in "
				       "kafka:9092=localhost:19092",
				       entry);
		t->rule_count++;
	}
	return 0;
}

int tunnel_parse_proxy(struct tunnel *t, const char *text, struct arena *arena, struct err *err)
{
	static const char *const schemes[] = {"socks5://", "socks5h://"};
	const char *address = text;

	t->proxy = (struct host_port){0};
	if (!*text)
		return 0;
	if (strchr(text, '@'))
		return err_set(err, E_INVALID, "proxy authentication is not supported");
	for (size_t i = 0; i < ARRAY_LEN(schemes); i++)
		if (strncasecmp(text, schemes[i], strlen(schemes[i])) == 0)
			address = text + strlen(schemes[i]);
	/* A bare number is the argument of ssh -D, which a resolver would take for an address. */
	if (!address[strspn(address, "0123456789")] || !host_port_parse(address, arena, &t->proxy))
		return err_set(err, E_INVALID, "invalid address '%s': expected HOST:PORT", text);
	if (!t->proxy.port)
		t->proxy.port = SOCKS_DEFAULT_PORT;
	return 0;
}

struct host_port tunnel_map(const struct tunnel *t, struct host_port address)
{
	for (unsigned i = 0; i < t->rule_count; i++) {
		struct host_port from = t->rules[i].from, to = t->rules[i].to;

		if (strcmp(from.host, "*") != 0 && strcasecmp(from.host, address.host) != 0)
			continue;
		if (from.port && from.port != address.port)
			continue;
		if (!to.port)
			to.port = address.port;
		return to;
	}
	return address;
}

bool tunnel_is_direct(const struct tunnel *t, struct host_port address)
{
	struct host_port to = tunnel_map(t, address);

	return !t->proxy.host && to.port == address.port && strcmp(to.host, address.host) == 0;
}

char *tunnel_describe(const struct tunnel *t, struct host_port address)
{
	char name[HOST_PORT_TEXT_MAX], via[HOST_PORT_TEXT_MAX];

	host_port_format(address, name);
	if (t->proxy.host)
		return xasprintf("%s via proxy %s", name, host_port_format(t->proxy, via));
	if (!tunnel_is_direct(t, address))
		return xasprintf("%s via %s", name, host_port_format(tunnel_map(t, address), via));
	return xstrdup(name);
}
