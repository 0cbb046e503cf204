#include "base/host_port.h"

#include "base/java_string.h"
#include "base/os/libc.h"

#include <stdio.h>
#include <strings.h>

bool host_is_loopback(const char *host)
{
	return strcasecmp(host, "localhost") == 0 || strncmp(host, "127.", 4) == 0 ||
	       strcmp(host, "::1") == 0 || strcmp(host, "[::1]") == 0;
}

char *host_port_format(struct host_port address, char text[HOST_PORT_TEXT_MAX])
{
	bool needs_brackets = strchr(address.host, ':') && address.host[0] != '[';

	snprintf(text, HOST_PORT_TEXT_MAX, needs_brackets ? "[%s]:%u" : "%s:%u", address.host,
		 address.port);
	return text;
}

const char *host_port_text(struct arena *arena, struct host_port address)
{
	char text[HOST_PORT_TEXT_MAX];

	return arena_strdup(arena, host_port_format(address, text));
}

struct host_port_parts host_port_split(struct str text)
{
	struct host_port_parts parts = {.host = text};
	const char *end = text.data + text.len, *colon = memrchr(text.data, ':', text.len);

	if (colon && !memchr(colon, ']', (size_t)(end - colon))) {
		parts.host.len = (size_t)(colon - text.data);
		parts.port_text = (struct str){colon + 1, (size_t)(end - colon - 1)};
	}
	if (parts.host.len >= 2 && text.data[0] == '[' && text.data[parts.host.len - 1] == ']')
		parts.host = (struct str){text.data + 1, parts.host.len - 2};
	else
		parts.has_bare_colon = memchr(text.data, ':', parts.host.len) != NULL;
	if (parts.port_text.len > 0) {
		int64_t port;
		bool is_number = java_parse_long(java_trim(parts.port_text), &port);

		parts.port = is_number && port >= 0 && port <= UINT16_MAX ? (int32_t)port : -1;
	}
	return parts;
}

struct host_port_parts host_port_split_server(struct str text)
{
	const char *separator = memmem(text.data, text.len, "://", strlen("://"));
	size_t skipped = separator ? (size_t)(separator - text.data) + strlen("://") : 0;
	struct host_port_parts parts =
		host_port_split((struct str){text.data + skipped, text.len - skipped});

	if (parts.host.len == 0)
		parts.host = STR_LIT("localhost");
	return parts;
}
