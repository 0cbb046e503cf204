#include "tls/tls_int.h"

#include "base/mem.h"
#include "base/openssl.h"
#include "tls/handshake_error.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#define HANDSHAKE_ERROR "TLS handshake"
#define CERTIFICATE_ERROR "the peer's certificate"

struct tls_session {
	SSL *ssl;
	struct tls_context *ctx;
	int fd;
	bool wants_write;
	int hello_bytes; /* server: the socket tells when so many have come */
	bool has_begun;
	bool is_done;		/* handshake complete: close_notify makes sense */
	/* A client of TLS 1.3 finishes its handshake before the server has checked its certificate.
	 * Until data arrives, an alert is a handshake failure, as in SslTransportLayer.java. */
	bool is_unconfirmed;
	bool has_failed;
};

/* ---- The socket, as OpenSSL sees it ---------------------------------------------------------- */

/* OpenSSL's own socket BIO writes with write(), which raises SIGPIPE. */
static int socket_write(BIO *bio, const char *data, int len)
{
	ssize_t n = send((int)(intptr_t)BIO_get_data(bio), data, (size_t)len, MSG_NOSIGNAL);

	BIO_clear_retry_flags(bio);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		BIO_set_retry_write(bio);
	return (int)n;
}

static int socket_read(BIO *bio, char *data, int len)
{
	ssize_t n = recv((int)(intptr_t)BIO_get_data(bio), data, (size_t)len, 0);

	BIO_clear_retry_flags(bio);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		BIO_set_retry_read(bio);
	if (n == 0)
		BIO_set_flags(bio, BIO_FLAGS_IN_EOF);
	return (int)n;
}

static long socket_ctrl(BIO *bio, int cmd, long number, void *pointer)
{
	(void)number;
	(void)pointer;
	if (cmd == BIO_CTRL_EOF)
		return BIO_test_flags(bio, BIO_FLAGS_IN_EOF) != 0;
	return cmd == BIO_CTRL_FLUSH || cmd == BIO_CTRL_DUP;
}

BIO_METHOD *tls_socket_method(void)
{
	BIO_METHOD *m = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "kavka socket");

	if (!m)
		return NULL;
	BIO_meth_set_write(m, socket_write);
	BIO_meth_set_read(m, socket_read);
	BIO_meth_set_ctrl(m, socket_ctrl);
	return m;
}

static bool session_socket(struct tls_session *s, struct tls_context *ctx, int fd)
{
	BIO *bio = BIO_new(ctx->socket_method);

	if (!bio)
		return false;
	BIO_set_data(bio, (void *)(intptr_t)fd);
	BIO_set_init(bio, 1);
	SSL_set_bio(s->ssl, bio, bio);
	return true;
}

SSL *tls_session_ssl(struct tls_session *s)
{
	return s->ssl;
}

struct tls_context *tls_session_context(struct tls_session *s)
{
	return s->ctx;
}

/* ---- Sessions -------------------------------------------------------------------------------- */

size_t tls_host_len(const char *host)
{
	size_t len = strlen(host);

	return len > 1 && host[len - 1] == '.' ? len - 1 : len;
}

/* SNI omits a trailing dot (RFC 6066, section 3). The certificate may have either form. */
static void session_set_host(struct tls_session *s, const char *host)
{
	char *name = xstrndup(host, tls_host_len(host));
	unsigned char address[16];
	bool is_address =
		inet_pton(AF_INET, name, address) == 1 || inet_pton(AF_INET6, name, address) == 1;

	if (!is_address)
		SSL_set_tlsext_host_name(s->ssl, name);
	if (s->ctx->verify_host && is_address) {
		X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(s->ssl), name);
	} else if (s->ctx->verify_host) {
		SSL_set1_host(s->ssl, name);
		if (strcmp(name, host) != 0)
			SSL_add1_host(s->ssl, host);
	}
	free(name);
}

int tls_session_new(struct tls_session **out, struct tls_context *ctx, int fd,
		    const char *server_name, struct err *err)
{
	struct tls_session *s = xcalloc(1, sizeof(*s));

	if (ctx->renewal)
		ctx = tls_renewal_refresh(ctx);
	ERR_clear_error();
	s->ssl = SSL_new(ctx->ssl_ctx);
	if (!s->ssl || !session_socket(s, ctx, fd)) {
		tls_session_free(s);
		return tls_error(err, E_MALFORMED, "TLS");
	}
	s->ctx = tls_context_ref(ctx);
	s->fd = fd;
	if (ctx->is_server) {
		SSL_set_accept_state(s->ssl);
		*out = s;
		return 0;
	}
	SSL_set_connect_state(s->ssl);
	if (server_name)
		session_set_host(s, server_name);
	*out = s;
	return 0;
}

void tls_session_free(struct tls_session *s)
{
	if (!s)
		return;
	if (s->is_done && !s->has_failed) {
		ERR_clear_error();
		SSL_shutdown(s->ssl);
		ERR_clear_error();
	}
	SSL_free(s->ssl);
	tls_context_unref(s->ctx);
	free(s);
}

/* What a call that did not succeed means. */
static int session_result(struct tls_session *s, int ret, struct err *err)
{
	int why = SSL_get_error(s->ssl, ret);
	int saved = errno;
	long verify;

	s->wants_write = why == SSL_ERROR_WANT_WRITE;
	if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE)
		return -EAGAIN;
	if (why == SSL_ERROR_ZERO_RETURN)
		return 0;
	s->has_failed = true;
	if (why == SSL_ERROR_SYSCALL)
		return saved ? err_set(err, -saved, "%s", err_text(-saved))
			     : err_set(err, -ECONNRESET, "closed by the peer");
	if (ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING) {
		ERR_clear_error();
		return err_set(err, -ECONNRESET, "closed by the peer");
	}
	verify = SSL_get_verify_result(s->ssl);
	if (!s->is_done && verify != X509_V_OK) {
		ERR_clear_error();
		return err_set(err, E_AUTH, CERTIFICATE_ERROR ": %s%s",
			       tls_verify_text(verify, SSL_get0_verified_chain(s->ssl)),
			       s->ctx->has_default_truststore
				       ? " (truststore set by -Djavax.net.ssl.trustStore)"
				       : "");
	}
	if (s->is_done && !s->is_unconfirmed)
		return tls_error(err, E_MALFORMED, "TLS");
	return tls_error(err, E_AUTH, HANDSHAKE_ERROR);
}

bool tls_is_handshake_error(const struct err *err)
{
	return err->code == E_AUTH && (strstr(err->text, HANDSHAKE_ERROR ": ") ||
				       strstr(err->text, CERTIFICATE_ERROR ": "));
}

#define RECORD_HEAD_BYTES 5
#define RECORD_IS_HANDSHAKE 22

/* OpenSSL takes its buffers with the first byte. Until a client has said all of its hello, the
 * kernel keeps what is there, so that many who say only half of it cost little. */
static bool hello_is_there(struct tls_session *s)
{
	int there = 0, wanted = RECORD_HEAD_BYTES;
	uint8_t head[RECORD_HEAD_BYTES];
	ssize_t n = recv(s->fd, head, sizeof(head), MSG_PEEK);

	if (n == RECORD_HEAD_BYTES)
		wanted += head[0] == RECORD_IS_HANDSHAKE ? head[3] << 8 | head[4] : 0;
	if ((n > 0 && ioctl(s->fd, FIONREAD, &there) < 0) || (n < 0 && errno != EAGAIN))
		return true;
	/* Readable with less than was asked for: there will be no more. */
	if (there >= wanted || there < s->hello_bytes || n == 0)
		wanted = 1;
	s->hello_bytes = wanted;
	(void)setsockopt(s->fd, SOL_SOCKET, SO_RCVLOWAT, &wanted, sizeof(wanted));
	return wanted == 1;
}

int tls_handshake(struct tls_session *s, struct err *err)
{
	int ret, rc;

	s->has_begun = s->has_begun || !s->ctx->is_server || hello_is_there(s);
	if (!s->has_begun)
		return -EAGAIN;
	ERR_clear_error();
	errno = 0;
	ret = SSL_do_handshake(s->ssl);
	if (ret == 1) {
		s->is_done = true;
		s->is_unconfirmed =
			!s->ctx->is_server && strcmp(SSL_get_version(s->ssl), "TLSv1.3") == 0;
		s->wants_write = false;
		return 0;
	}
	rc = session_result(s, ret, err);
	if (rc == 0)
		return err_set(err, -ECONNRESET, "closed by the peer in the TLS handshake");
	if (rc == -ECONNRESET)
		return err_set(err, rc, "closed by the peer in the TLS handshake "
					"(does it speak TLS?)");
	return rc;
}

ssize_t tls_read(struct tls_session *s, void *data, size_t len, struct err *err)
{
	size_t n = 0;

	ERR_clear_error();
	errno = 0;
	if (SSL_read_ex(s->ssl, data, len, &n) != 1)
		return session_result(s, 0, err);
	s->is_unconfirmed = false;
	return (ssize_t)n;
}

ssize_t tls_write(struct tls_session *s, const void *data, size_t len, struct err *err)
{
	size_t n = 0;
	int rc;

	ERR_clear_error();
	errno = 0;
	if (SSL_write_ex(s->ssl, data, len, &n) == 1)
		return (ssize_t)n;
	rc = session_result(s, 0, err);
	/* The server may have sent its alert before it reset the connection. */
	if (s->is_unconfirmed && (rc == -EPIPE || rc == -ECONNRESET)) {
		struct err alert = {0};
		char byte;

		if (tls_read(s, &byte, 1, &alert) == E_AUTH)
			return err_set(err, E_AUTH, "%s", alert.text);
	}
	return rc == 0 ? err_set(err, -EPIPE, "closed by the peer") : rc;
}

bool tls_has_pending(struct tls_session *s)
{
	return SSL_has_pending(s->ssl);
}

bool tls_wants_write(struct tls_session *s)
{
	return s->wants_write;
}
