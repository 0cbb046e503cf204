/* The client side of a SOCKS5 CONNECT without authentication (RFC 1928), on a non-blocking socket
 * that is connected to the proxy. The proxy resolves host names. */
#ifndef KAVKA_NET_SOCKS5_H
#define KAVKA_NET_SOCKS5_H

#include "net/tunnel.h"

/* Of a request or reply: the header, a name with its length, and the port. */
#define SOCKS5_MESSAGE_BYTES_MAX (4 + 1 + HOST_NAME_LEN_MAX + 2)

/* The caller zeroes it. */
struct socks5 {
	enum { SOCKS5_NEW, SOCKS5_AWAITING_METHOD, SOCKS5_AWAITING_REPLY } state;
	uint8_t received[SOCKS5_MESSAGE_BYTES_MAX];
	size_t received_len;
};

/* 0: the socket now leads to `target`, and none of its bytes have been read. -EAGAIN: call again
 * when the socket is readable. E_UNREACHABLE: the proxy could not connect. Also E_MALFORMED,
 * E_UNSUPPORTED, E_CLOSED and -errno. */
MUST_USE int socks5_handshake(struct socks5 *s, int fd, struct host_port target, struct err *err);

#endif
