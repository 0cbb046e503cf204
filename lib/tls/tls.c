#define SAY_PLACE "tls"
#include "tls/tls_int.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/openssl.h"
#include "base/say.h"
#include "tls/system_ca.h"

#include <strings.h>
#include <sys/stat.h>

/* A CertificateRequest has 64 KiB for the names of CAs and its other extensions. */
#define CA_NAMES_BYTES_MAX 60000
#define CIPHER_LIST_BYTES_MAX 65536

static int context_keys(struct tls_context *ctx, const struct tls_options *o, struct err *err);
static int context_trust(struct tls_context *ctx, const struct tls_options *o, struct err *err);
static int context_revocations(struct tls_context *ctx, const char *path, struct err *err);
static int context_protocols(struct tls_context *ctx, const struct tls_options *o, struct err *err);

int tls_error(struct err *err, int code, const char *what)
{
	unsigned long reason = ERR_get_error();
	const char *text = ERR_reason_error_string(reason);

	ERR_clear_error();
	return err_set(err, code, "%s: %s", what, text ? text : err_text(code));
}

bool tls_algorithm_verifies_host(const char *algorithm)
{
	return algorithm && *algorithm && strcasecmp(algorithm, "none") != 0;
}

int tls_context_new(struct tls_context **out, const struct tls_options *o, struct err *err)
{
	struct tls_context *ctx = xcalloc(1, sizeof(*ctx));
	int mode = SSL_VERIFY_PEER;
	int rc = openssl_load(err);

	if (rc < 0) {
		free(ctx);
		return rc;
	}
	atomic_init(&ctx->ref_count, 1);
	ctx->is_server = o->is_server;
	ctx->verify_host = o->verify_host;
	ERR_clear_error();
	ctx->ssl_ctx = SSL_CTX_new(o->is_server ? TLS_server_method() : TLS_client_method());
	ctx->socket_method = tls_socket_method();
	if (!ctx->ssl_ctx || !ctx->socket_method) {
		rc = tls_error(err, E_MALFORMED, "TLS");
		goto fail;
	}
	SSL_CTX_set_mode(ctx->ssl_ctx, SSL_MODE_ENABLE_PARTIAL_WRITE |
					       SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
					       SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_options(ctx->ssl_ctx, SSL_OP_NO_RENEGOTIATION);
	/* The cache would keep 20,480 sessions of closed connections, each with its client's
	 * certificates. Clients resume by tickets, which cost the server nothing. */
	SSL_CTX_set_session_cache_mode(ctx->ssl_ctx, SSL_SESS_CACHE_OFF);
	rc = context_protocols(ctx, o, err);
	if (rc == 0)
		rc = context_keys(ctx, o, err);
	if (rc == 0)
		rc = context_trust(ctx, o, err);
	if (rc == 0 && o->crl_location && *o->crl_location)
		rc = context_revocations(ctx, o->crl_location, err);
	if (rc < 0)
		goto fail;
	if (o->is_server ? o->client_auth == TLS_CLIENT_AUTH_NONE : o->accepts_any_server)
		mode = SSL_VERIFY_NONE;
	if (o->is_server && o->client_auth == TLS_CLIENT_AUTH_REQUIRED)
		mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
	SSL_CTX_set_verify(ctx->ssl_ctx, mode, NULL);
	if (o->is_server)
		SSL_CTX_set_session_id_context(ctx->ssl_ctx, (const unsigned char *)"kavka", 5);
	*out = ctx;
	return 0;
fail:
	tls_context_unref(ctx);
	return rc;
}

struct tls_context *tls_context_ref(struct tls_context *ctx)
{
	atomic_fetch_add(&ctx->ref_count, 1);
	return ctx;
}

void tls_context_unref(struct tls_context *ctx)
{
	if (!ctx || atomic_fetch_sub(&ctx->ref_count, 1) > 1)
		return;
	tls_renewal_free(ctx->renewal);
	SSL_CTX_free(ctx->ssl_ctx);
	BIO_meth_free(ctx->socket_method);
	tls_store_fini(&ctx->keystore);
	tls_store_fini(&ctx->truststore);
	free(ctx);
}

/* ---- Versions and ciphers -------------------------------------------------------------------- */

static bool list_has(const char *list, const char *name)
{
	size_t len = strlen(name);

	for (const char *at = list; (at = strcasestr(at, name)); at += len)
		if ((at == list || at[-1] == ',' || at[-1] == ' ') &&
		    (at[len] == '\0' || at[len] == ',' || at[len] == ' '))
			return true;
	return false;
}

/* OpenSSL has a list of suites for each version, and keeps its default for one that is not set. A
 * version for which no suite is named is therefore switched off: *has_12 or *has_13 is cleared. */
static int context_ciphers(struct tls_context *ctx, const char *suites, bool *has_12, bool *has_13,
			   struct err *err)
{
	char *copy = xstrdup(suites);
	struct out tls13, tls12;
	char *save = NULL;
	int rc = 0;

	out_init(&tls13, CIPHER_LIST_BYTES_MAX);
	out_init(&tls12, CIPHER_LIST_BYTES_MAX);
	for (char *name = strtok_r(copy, ", ", &save); name; name = strtok_r(NULL, ", ", &save)) {
		const char *own = OPENSSL_cipher_name(name);
		bool is_13 = strncmp(name, "TLS_AES_", 8) == 0 ||
			     strcmp(name, "TLS_CHACHA20_POLY1305_SHA256") == 0;
		struct out *o = is_13 ? &tls13 : &tls12;

		if (!own || strcmp(own, "(NONE)") == 0)
			continue; /* a Java config may name suites that OpenSSL lacks */
		out_printf(o, "%s%s", o->len ? ":" : "", own);
	}
	*has_12 = *has_12 && tls12.len > 0;
	*has_13 = *has_13 && tls13.len > 0;
	if (tls13.len + tls12.len == 0)
		rc = err_set(err, E_INVALID, "ssl.cipher.suites: none of '%s' is supported",
			     suites);
	else if (!*has_12 && !*has_13)
		rc = err_set(err, E_INVALID,
			     "ssl.cipher.suites: none of '%s' is for an enabled protocol", suites);
	out_byte(&tls13, '\0');
	out_byte(&tls12, '\0');
	if ((*has_13 && SSL_CTX_set_ciphersuites(ctx->ssl_ctx, (char *)tls13.data) != 1) ||
	    (*has_12 && SSL_CTX_set_cipher_list(ctx->ssl_ctx, (char *)tls12.data) != 1))
		rc = tls_error(err, E_INVALID, "ssl.cipher.suites");
	out_fini(&tls13);
	out_fini(&tls12);
	free(copy);
	return rc;
}

/* As in librdkafka, a client may give a list in the syntax of openssl-ciphers(1), which leaves
 * TLS 1.3 alone. Only IANA names have underscores. Returns whether it was such a list. */
static bool context_cipher_list(struct tls_context *ctx, const char *suites)
{
	return !ctx->is_server && !strchr(suites, '_') &&
	       SSL_CTX_set_cipher_list(ctx->ssl_ctx, suites) == 1;
}

static int context_protocols(struct tls_context *ctx, const struct tls_options *o, struct err *err)
{
	const char *enabled = o->enabled_protocols && o->enabled_protocols[0] ? o->enabled_protocols
									      : "TLSv1.2,TLSv1.3";
	bool has_12 = list_has(enabled, "TLSv1.2");
	bool has_13 = list_has(enabled, "TLSv1.3");
	int rc = 0;

	if (o->protocol && strcasecmp(o->protocol, "TLSv1.2") == 0)
		has_13 = false;
	if (!has_12 && !has_13)
		return err_set(err, E_INVALID,
			       "ssl.enabled.protocols: '%s' has none of TLSv1.2, TLSv1.3", enabled);
	if (o->cipher_suites && o->cipher_suites[0] && !context_cipher_list(ctx, o->cipher_suites))
		rc = context_ciphers(ctx, o->cipher_suites, &has_12, &has_13, err);
	SSL_CTX_set_min_proto_version(ctx->ssl_ctx, has_12 ? TLS1_2_VERSION : TLS1_3_VERSION);
	SSL_CTX_set_max_proto_version(ctx->ssl_ctx, has_13 ? TLS1_3_VERSION : TLS1_2_VERSION);
	return rc;
}

/* ---- Keys and certificates ------------------------------------------------------------------- */

/* OpenSSL's security level also judges the digests in our own chain; that is the peer's job. */
static int context_allows(const SSL *ssl, const SSL_CTX *ssl_ctx, int operation, int bits, int nid,
			  void *other, void *data)
{
	const struct tls_context *ctx = data;

	return operation == SSL_SECOP_CA_MD ||
	       ctx->openssl_allows(ssl, ssl_ctx, operation, bits, nid, other, NULL);
}

/* Given none, OpenSSL completes the chain from the truststore. */
static STACK_OF(X509) * key_chain(const struct tls_key_entry *entry)
{
	return sk_X509_num(entry->chain) > 0 ? entry->chain : NULL;
}

/* How well an entry fits the server's CertificateRequest. Its signature algorithms count most, then
 * its issuers, then its certificate types, which only TLS 1.2 has. */
static int key_rank(SSL *ssl, const struct tls_key_entry *entry)
{
	int fits = SSL_check_chain(ssl, entry->cert, entry->key, entry->chain);

	return 4 * !!(fits & CERT_PKEY_SIGN) + 2 * !!(fits & CERT_PKEY_ISSUER_NAME) +
	       !!(fits & CERT_PKEY_CERT_TYPE);
}

/* The counterpart of Java's X509KeyManager.chooseClientAlias. If no entry fits, one is offered all
 * the same: the server's alert then says what is wrong with it. */
static int context_choose_key(SSL *ssl, void *data)
{
	const struct tls_store *store = data;
	const struct tls_key_entry *best = &store->keys[0];
	int best_rank = key_rank(ssl, best);

	for (size_t i = 1; i < store->key_count; i++) {
		int rank = key_rank(ssl, &store->keys[i]);

		if (rank > best_rank) {
			best = &store->keys[i];
			best_rank = rank;
		}
	}
	SSL_certs_clear(ssl);
	return SSL_use_cert_and_key(ssl, best->cert, best->key, key_chain(best), 1);
}

static int context_keys(struct tls_context *ctx, const struct tls_options *o, struct err *err)
{
	struct tls_store *store = &ctx->keystore;
	int rc = tls_keystore_read(o, store, err);
	const struct tls_key_entry *first = store->keys;

	ctx->openssl_allows = SSL_CTX_get_security_callback(ctx->ssl_ctx);
	SSL_CTX_set0_security_ex_data(ctx->ssl_ctx, ctx);
	SSL_CTX_set_security_callback(ctx->ssl_ctx, context_allows);
	if (rc < 0)
		return rc;
	if (!first)
		return o->is_server ? err_set(err, E_INVALID, "ssl.keystore.location is not set")
				    : 0;
	if (!SSL_CTX_use_cert_and_key(ctx->ssl_ctx, first->cert, first->key, key_chain(first), 1))
		return tls_error(err, E_INVALID, "ssl.keystore: key and certificate");
	if (o->is_server && EVP_PKEY_is_a(first->key, "DSA"))
		say_warn("ssl.keystore: no client can connect to a listener with a DSA key, the "
			 "default of older keytools (create the key with -keyalg RSA)");
	if (!o->is_server && store->key_count > 1)
		SSL_CTX_set_cert_cb(ctx->ssl_ctx, context_choose_key, store);
	return 0;
}

/* ---- Trust ----------------------------------------------------------------------------------- */

/* Clients choose their certificate by these names. If they do not all fit, none is sent, which
 * allows any. */
static void context_name_authorities(struct tls_context *ctx, STACK_OF(X509) * trusted)
{
	int bytes = 0;

	for (int i = 0; i < sk_X509_num(trusted); i++)
		bytes += 2 + i2d_X509_NAME(X509_get_subject_name(sk_X509_value(trusted, i)), NULL);
	for (int i = 0; i < sk_X509_num(trusted) && bytes <= CA_NAMES_BYTES_MAX; i++)
		SSL_CTX_add_client_CA(ctx->ssl_ctx, sk_X509_value(trusted, i));
}

void tls_trust_system(SSL_CTX *ssl_ctx)
{
	const char *file =
		system_ca_file(X509_get_default_cert_file(), X509_get_default_cert_dir());

	if (!file) {
		SSL_CTX_set_default_verify_paths(ssl_ctx);
		return;
	}
	/* As with OpenSSL's defaults, an unreadable file adds no certificate and is no error. */
	if (!SSL_CTX_load_verify_file(ssl_ctx, file))
		ERR_clear_error();
	SSL_CTX_set_default_verify_dir(ssl_ctx); /* $SSL_CERT_DIR */
}

int tls_verify_result(X509_STORE_CTX *chain)
{
	if (X509_verify_cert(chain) == 1)
		return X509_V_OK;

	int result = X509_STORE_CTX_get_error(chain);

	return result == X509_V_OK ? X509_V_ERR_UNSPECIFIED : result;
}

static int context_trust(struct tls_context *ctx, const struct tls_options *o, struct err *err)
{
	X509_STORE *anchors = SSL_CTX_get_cert_store(ctx->ssl_ctx);
	struct tls_options unread = *o;
	struct tls_store *store = &ctx->truststore;
	struct stat st;
	int rc;

	/* A certificate that is trusted need not be a root. */
	X509_STORE_set_flags(anchors, X509_V_FLAG_PARTIAL_CHAIN);
	/* As with librdkafka, a client may name a hashed directory such as /etc/ssl/certs. */
	if (!o->is_server && o->truststore_location && stat(o->truststore_location, &st) == 0 &&
	    S_ISDIR(st.st_mode) && SSL_CTX_load_verify_dir(ctx->ssl_ctx, o->truststore_location)) {
		if (!o->truststore_certificates || !*o->truststore_certificates)
			return 0;
		unread.truststore_location = NULL;
	}
	rc = tls_truststore_read(&unread, store, err);
	ctx->has_default_truststore = !o->truststore_location && !o->truststore_certificates &&
				      sk_X509_num(store->trusted) > 0;
	for (int i = 0; rc == 0 && i < sk_X509_num(store->trusted); i++)
		X509_STORE_add_cert(anchors, sk_X509_value(store->trusted, i));
	if (rc == 0 && o->is_server && o->client_auth != TLS_CLIENT_AUTH_NONE)
		context_name_authorities(ctx, store->trusted);
	/* Without a truststore, use the system's CAs, as Java uses its default truststore. */
	if (rc == 0 && !o->is_server && sk_X509_num(store->trusted) == 0)
		tls_trust_system(ctx->ssl_ctx);
	return rc;
}

/* As in librdkafka, only the peer's own certificate is checked, and it fails without a current list
 * from its issuer. */
static int context_revocations(struct tls_context *ctx, const char *path, struct err *err)
{
	X509_STORE *anchors = SSL_CTX_get_cert_store(ctx->ssl_ctx);
	X509_LOOKUP *file = X509_STORE_add_lookup(anchors, X509_LOOKUP_file());

	if (!file || X509_load_crl_file(file, path, X509_FILETYPE_PEM) <= 0) {
		ERR_clear_error();
		return err_set(err, E_INVALID,
			       "ssl.crl.location: cannot read a PEM revocation list from %s", path);
	}
	X509_STORE_set_flags(anchors, X509_V_FLAG_CRL_CHECK);
	return 0;
}
