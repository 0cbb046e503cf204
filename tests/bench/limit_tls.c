#include "limit_tls.h"

#include "measure.h"

#include "base/lazy.h"
#include "base/mem.h"

#include <openssl/ssl.h>

#define BUFFER_BYTES (256L * 1024) /* stays in the processor's cache */

/* clang-format off */
#define OPENSSL_FUNCTIONS(X) \
	X(TLS_server_method) X(SSL_CTX_new) X(SSL_CTX_use_certificate_chain_file) \
	X(SSL_CTX_use_PrivateKey_file) X(SSL_CTX_set_default_read_buffer_len) X(SSL_new) \
	X(SSL_free) X(SSL_set_accept_state) X(SSL_set_read_ahead) X(SSL_set_bio) X(SSL_get_wbio) \
	X(SSL_read) X(SSL_write) X(BIO_new) X(BIO_new_socket) X(BIO_f_buffer) X(BIO_push) \
	X(BIO_ctrl)
/* clang-format on */

static struct {
	OPENSSL_FUNCTIONS(LAZY_FIELD)
} lib;
static SSL_CTX *context;

void limit_tls_init(const char *pem_path)
{
	static const char *const names[] = {OPENSSL_FUNCTIONS(LAZY_NAME)};
	struct err err = {0};

	if (lazy_load("libssl.so.3", "libssl3", names, ARRAY_LEN(names), &lib, &err) < 0)
		bench_die("%s", err_message(&err));
	context = lib.SSL_CTX_new(lib.TLS_server_method());
	if (!context || lib.SSL_CTX_use_certificate_chain_file(context, pem_path) != 1 ||
	    lib.SSL_CTX_use_PrivateKey_file(context, pem_path, SSL_FILETYPE_PEM) != 1)
		bench_die("%s: cannot load the key and the certificate", pem_path);
	lib.SSL_CTX_set_default_read_buffer_len(context, BUFFER_BYTES);
}

SSL *limit_tls_open(int fd)
{
	SSL *ssl = lib.SSL_new(context);
	BIO *buffer = lib.BIO_new(lib.BIO_f_buffer());

	if (!ssl || !buffer || lib.BIO_ctrl(buffer, BIO_C_SET_BUFF_SIZE, BUFFER_BYTES, NULL) != 1)
		bench_die("cannot create a TLS session");
	lib.SSL_set_bio(ssl, lib.BIO_new_socket(fd, BIO_NOCLOSE),
			lib.BIO_push(buffer, lib.BIO_new_socket(fd, BIO_NOCLOSE)));
	lib.SSL_set_read_ahead(ssl, 1);
	lib.SSL_set_accept_state(ssl);
	return ssl;
}

void limit_tls_close(SSL *ssl)
{
	lib.SSL_free(ssl);
}

ssize_t limit_tls_receive(SSL *ssl, void *data, size_t cap)
{
	return lib.SSL_read(ssl, data, (int)cap);
}

bool limit_tls_send(SSL *ssl, const void *data, size_t len, bool has_more)
{
	if (len > 0 && lib.SSL_write(ssl, data, (int)len) <= 0)
		return false;
	return has_more || lib.BIO_ctrl(lib.SSL_get_wbio(ssl), BIO_CTRL_FLUSH, 0, NULL) == 1;
}
