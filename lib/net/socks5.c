#include "net/socks5.h"

#include <arpa/inet.h>
#include <errno.h>
#include <string.h>
#include <sys/socket.h>

enum { VERSION = 5, METHOD_NONE = 0, COMMAND_CONNECT = 1, HEADER_BYTES = 4, PORT_BYTES = 2 };
enum { ADDRESS_IPV4 = 1, ADDRESS_NAME = 3, ADDRESS_IPV6 = 4 };

static const char *const socks5_failures[] = {
	[1] = "general failure",       [2] = "not allowed by its rules",
	[3] = "network unreachable",   [4] = "host unreachable",
	[5] = "connection refused",    [6] = "TTL expired",
	[7] = "command not supported", [8] = "address type not supported",
};

/* The send buffer is empty and larger than any message, so a write is never partial. */
static int socks5_send(struct socks5 *s, int fd, const uint8_t *data, size_t len, struct err *err)
{
	s->received_len = 0;
	if (send(fd, data, len, MSG_NOSIGNAL) < 0)
		return err_sys(err, -errno, "writing to the proxy");
	return 0;
}

/* Reads until the first `len` bytes of the proxy's current message have arrived. */
static int socks5_receive(struct socks5 *s, int fd, size_t len, struct err *err)
{
	assert(len <= sizeof(s->received));
	while (s->received_len < len) {
		ssize_t n = recv(fd, s->received + s->received_len, len - s->received_len, 0);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			return -EAGAIN;
		if (n < 0)
			return err_sys(err, -errno, "reading from the proxy");
		if (n == 0)
			return err_set(err, E_CLOSED, "the proxy closed the connection");
		s->received_len += (size_t)n;
	}
	if (s->received[0] != VERSION)
		return err_set(err, E_MALFORMED, "not a SOCKS5 proxy");
	return 0;
}

static int socks5_send_request(struct socks5 *s, int fd, struct host_port target, struct err *err)
{
	uint8_t request[SOCKS5_MESSAGE_BYTES_MAX] = {VERSION, COMMAND_CONNECT};
	size_t len = HEADER_BYTES, host_len = strlen(target.host);

	if (host_len > HOST_NAME_LEN_MAX)
		return err_set(err, E_UNREACHABLE, "the host name is too long");
	if (inet_pton(AF_INET, target.host, request + len) == 1) {
		request[3] = ADDRESS_IPV4;
		len += sizeof(struct in_addr);
	} else if (inet_pton(AF_INET6, target.host, request + len) == 1) {
		request[3] = ADDRESS_IPV6;
		len += sizeof(struct in6_addr);
	} else {
		request[3] = ADDRESS_NAME;
		request[len++] = (uint8_t)host_len;
		memcpy(request + len, target.host, host_len);
		len += host_len;
	}
	request[len++] = (uint8_t)(target.port >> 8);
	request[len++] = (uint8_t)target.port;
	return socks5_send(s, fd, request, len, err);
}

static int socks5_receive_reply(struct socks5 *s, int fd, struct err *err)
{
	/* The byte after the header is the length of the bound address, if that is a name. */
	int rc = socks5_receive(s, fd, HEADER_BYTES + 1, err);
	uint8_t status = s->received[1];
	size_t address_len;

	if (rc < 0)
		return rc;
	if (status != 0)
		return err_set(err, E_UNREACHABLE, "the proxy cannot connect: %s",
			       socks5_failures[status < ARRAY_LEN(socks5_failures) ? status : 1]);
	switch (s->received[3]) {
	case ADDRESS_IPV4: address_len = sizeof(struct in_addr); break;
	case ADDRESS_IPV6: address_len = sizeof(struct in6_addr); break;
	case ADDRESS_NAME: address_len = 1u + s->received[HEADER_BYTES]; break;
	default: return err_set(err, E_MALFORMED, "malformed reply from the proxy");
	}
	return socks5_receive(s, fd, HEADER_BYTES + address_len + PORT_BYTES, err);
}

int socks5_handshake(struct socks5 *s, int fd, struct host_port target, struct err *err)
{
	static const uint8_t greeting[] = {VERSION, 1, METHOD_NONE};
	int rc;

	if (s->state == SOCKS5_NEW) {
		rc = socks5_send(s, fd, greeting, sizeof(greeting), err);
		if (rc < 0)
			return rc;
		s->state = SOCKS5_AWAITING_METHOD;
	}
	if (s->state == SOCKS5_AWAITING_METHOD) {
		rc = socks5_receive(s, fd, 2, err);
		if (rc < 0)
			return rc;
		if (s->received[1] != METHOD_NONE)
			return err_set(err, E_UNSUPPORTED,
				       "the proxy requires authentication, which is not supported");
		rc = socks5_send_request(s, fd, target, err);
		if (rc < 0)
			return rc;
		s->state = SOCKS5_AWAITING_REPLY;
	}
	return socks5_receive_reply(s, fd, err);
}
