#include "net/tunnel.h"

#include "base/affix.h"
#include "base/java_string.h"
#include "base/mem.h"

#include <stdbool.h>
#include <string.h>
#include <strings.h>

#define SOCKS_DEFAULT_PORT 1080
#define BLANKS " \t"

struct tunnel_rule {
	struct host_port from, to; /* port 0: not given */
};

/* Parses HOST or HOST:PORT, between optional blanks. */
static bool tunnel_parse_address(const char *text, struct arena *arena, struct host_port *out)
{
	struct host_port_parts parts = host_port_split(java_trim(str_of(text)));

	*out = (struct host_port){str_dup(arena, parts.host).data, (uint16_t)parts.port};
	return parts.host.len > 0 && parts.host.len <= HOST_NAME_LEN_MAX && !parts.has_bare_colon &&
	       !strpbrk(out->host, "=/@[]" BLANKS) &&
	       (str_is_null(parts.port_text) || parts.port > 0);
}

static bool tunnel_parse_rule(const char *text, struct arena *arena, struct tunnel_rule *rule)
{
	char *to = arena_strdup(arena, text);
	const char *from = strsep(&to, "=");

	if (!to || !tunnel_parse_address(from, arena, &rule->from) ||
	    !tunnel_parse_address(to, arena, &rule->to))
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
		if (text_starts_with_nocase(text, schemes[i]))
			address = text + strlen(schemes[i]);
	/* A bare number is the argument of ssh -D, which a resolver would take for an address. */
	if (!address[strspn(address, "0123456789")] ||
	    !tunnel_parse_address(address, arena, &t->proxy))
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
