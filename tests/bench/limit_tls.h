/* The limit's side of TLS, on blocking sockets. It uses OpenSSL directly, so that it shares no
 * overhead with lib/tls, and loads it on demand, so that the limit's start is not slowed down. */
#ifndef KAVKA_TESTS_BENCH_LIMIT_TLS_H
#define KAVKA_TESTS_BENCH_LIMIT_TLS_H

#include <stdbool.h>
#include <sys/types.h>

struct ssl_st;

/* Once, before the other functions. The file holds the private key and the certificate. */
void limit_tls_init(const char *pem_path);
/* Gives a session that borrows `fd`. The handshake happens in the first limit_tls_receive(). */
struct ssl_st *limit_tls_open(int fd);
void limit_tls_close(struct ssl_st *ssl);
/* As recv(). */
ssize_t limit_tls_receive(struct ssl_st *ssl, void *data, size_t cap);
/* With `has_more`, TLS records are collected for one large write. */
bool limit_tls_send(struct ssl_st *ssl, const void *data, size_t len, bool has_more);

#endif
