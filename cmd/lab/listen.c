/* --listen: the address at which other machines reach a lab's brokers. */
#include "cmd/lab/lab_int.h"

#include "base/os/socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <string.h>
#include <unistd.h>

#define HOST_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-"
#define HOST_LEN_MAX 253

static bool address_is_local(const struct sockaddr_in *address)
{
	int fd = os_socket_blocking(AF_INET);
	bool is_local =
		fd >= 0 && bind(fd, (const struct sockaddr *)address, sizeof(*address)) == 0;

	if (fd >= 0)
		close(fd);
	return is_local;
}

/* Debian resolves a machine's own name to 127.0.1.1, which other machines cannot reach. */
static bool address_suits(const char *host, const struct sockaddr_in *address)
{
	uint32_t number = ntohl(address->sin_addr.s_addr);
	bool means_loopback = strcmp(host, "localhost") == 0 || strncmp(host, "127.", 4) == 0;

	return number != INADDR_ANY && (number >> 24 != IN_LOOPBACKNET || means_loopback) &&
	       address_is_local(address);
}

int listen_resolve(struct arena *arena, const char *host, const char **address, struct err *err)
{
	struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_STREAM}, *found;
	char text[INET_ADDRSTRLEN] = "";
	int rc;

	if (!*host || host[strspn(host, HOST_CHARS)] || strlen(host) > HOST_LEN_MAX)
		return err_set(err, E_USAGE,
			       "--listen '%s': expected a host name or an IPv4 address, without a "
			       "port",
			       host);
	rc = getaddrinfo(host, NULL, &hints, &found);
	if (rc != 0)
		return err_set(err, E_NOT_FOUND, "--listen %s: %s", host, gai_strerror(rc));
	for (const struct addrinfo *at = found; at && !*text; at = at->ai_next) {
		const struct sockaddr_in *candidate = (const void *)at->ai_addr;

		if (address_suits(host, candidate))
			inet_ntop(AF_INET, &candidate->sin_addr, text, sizeof(text));
	}
	freeaddrinfo(found);
	if (!*text)
		return err_set(
			err, -EADDRNOTAVAIL,
			"--listen %s: not an address of this machine that others can connect "
			"to (hostname -I lists those)",
			host);
	*address = arena_strdup(arena, text);
	return 0;
}
