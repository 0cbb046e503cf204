#include "http/guard.h"

#include "base/affix.h"
#include "base/buf.h"
#include "base/host_port.h"
#include "wire/base64.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <strings.h>

/* The host of HOST or HOST:PORT, such as "::1" for "[::1]:8080"; null if it is malformed. */
static struct str host_name(const char *text)
{
	struct host_port_parts parts = host_port_split(str_of(text));

	return parts.has_bare_colon || parts.port < 0 ? STR_NULL : parts.host;
}

static bool name_is(struct str a, struct str b)
{
	return a.len == b.len && a.len > 0 && strncasecmp(a.data, b.data, a.len) == 0;
}

static bool name_is_address(struct str name)
{
	uint8_t address[sizeof(struct in6_addr)];
	char text[INET6_ADDRSTRLEN];

	if (name.len >= sizeof(text))
		return false;
	snprintf(text, sizeof(text), "%.*s", STR(name));
	return inet_pton(AF_INET, text, address) == 1 || inet_pton(AF_INET6, text, address) == 1;
}

bool http_guard_host(const char *host, const char *listen)
{
	struct str name = host ? host_name(host) : STR_NULL;

	return !str_is_null(name) && (name_is(name, STR_LIT("localhost")) ||
				      name_is(name, host_name(listen)) || name_is_address(name));
}

bool http_guard_origin(const char *origin, const char *host)
{
	if (!origin)
		return true;
	if (!host)
		return false;
	if (strncmp(origin, "http://", 7) == 0)
		return strcasecmp(origin + 7, host) == 0;
	/* Behind a proxy that speaks TLS. */
	return strncmp(origin, "https://", 8) == 0 && strcasecmp(origin + 8, host) == 0;
}

bool http_guard_token(const char *given, const char *token)
{
	size_t len = strlen(token);
	volatile unsigned difference = 0;

	if (!given || strlen(given) != len)
		return false;
	for (size_t i = 0; i < len; i++)
		difference |= (unsigned char)given[i] ^ (unsigned char)token[i];
	return difference == 0;
}

bool http_guard_basic(struct arena *arena, const char *header, const struct props *users)
{
	const char *expected;
	struct slice pair;
	char *name, *colon;

	if (!header || !text_starts_with_nocase(header, "Basic ") ||
	    base64_decode(arena, str_of(header + 6), &pair) < 0)
		return false;
	name = arena_strndup(arena, (const char *)pair.data, pair.len);
	colon = strchr(name, ':');
	if (!colon || strlen(name) != pair.len)
		return false;
	*colon = '\0';
	expected = props_get(users, name);
	return expected && http_guard_token(colon + 1, expected);
}
