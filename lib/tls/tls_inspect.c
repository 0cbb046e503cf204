/* What a TLS peer shows: its certificates and whether they would be trusted. */
#include "tls/tls_int.h"

#include "base/openssl.h"

#include <string.h>
#include <time.h>

void tls_session_accept_any(struct tls_session *s)
{
	SSL_set_verify(tls_session_ssl(s), SSL_VERIFY_NONE, NULL);
}

const char *tls_bio_text(struct arena *arena, BIO *bio)
{
	char *data;
	long len = BIO_get_mem_data(bio, &data);
	const char *text = arena_strndup(arena, data, (size_t)MAX(len, 0L));

	BIO_free(bio);
	return text;
}

const char *tls_name_text(struct arena *arena, const X509_NAME *name)
{
	BIO *bio = BIO_new(BIO_s_mem());

	X509_NAME_print_ex(bio, name, 0, XN_FLAG_RFC2253);
	return tls_bio_text(arena, bio);
}

int64_t tls_time_s(const ASN1_TIME *time)
{
	struct tm tm;

	return ASN1_TIME_to_tm(time, &tm) == 1 ? (int64_t)timegm(&tm) : 0;
}

const char *tls_alt_names_text(struct arena *arena, const X509 *cert)
{
	GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
	BIO *bio = BIO_new(BIO_s_mem());
	char address[INET6_ADDRSTRLEN];

	for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
		const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
		const char *separator = BIO_pending(bio) > 0 ? ", " : "";

		if (name->type == GEN_DNS) {
			BIO_printf(bio, "%s%.*s", separator, ASN1_STRING_length(name->d.dNSName),
				   ASN1_STRING_get0_data(name->d.dNSName));
		} else if (name->type == GEN_IPADD) {
			int len = ASN1_STRING_length(name->d.iPAddress);

			if ((len == 4 || len == 16) &&
			    inet_ntop(len == 4 ? AF_INET : AF_INET6,
				      ASN1_STRING_get0_data(name->d.iPAddress), address,
				      sizeof(address)))
				BIO_printf(bio, "%s%s", separator, address);
		}
	}
	GENERAL_NAMES_free(names);
	return tls_bio_text(arena, bio);
}

const char *tls_verify_text(long result, STACK_OF(X509) * chain)
{
	/* Without key identifiers OpenSSL goes by the names alone, and looks for no issuer. */
	if (result == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT && sk_X509_num(chain) > 0 &&
	    X509_self_signed(sk_X509_value(chain, 0), true) != 1) {
		ERR_clear_error();
		return "it has the same subject as its CA, so OpenSSL takes it for a self-signed "
		       "certificate (reissue it with another subject, for example an added OU)";
	}
	return X509_verify_cert_error_string(result);
}

static int inspect_verify(struct tls_context *tls, X509 *cert, STACK_OF(X509) * chain,
			  unsigned long flags)
{
	X509_STORE_CTX *ctx = X509_STORE_CTX_new();
	int result = X509_V_ERR_UNSPECIFIED;

	if (ctx && X509_STORE_CTX_init(ctx, SSL_CTX_get_cert_store(tls->ssl_ctx), cert,
				       chain) == 1) {
		X509_STORE_CTX_set_default(ctx, "ssl_server");
		X509_STORE_CTX_set_flags(ctx, flags | X509_V_FLAG_PARTIAL_CHAIN);
		result = tls_verify_result(ctx);
	}
	X509_STORE_CTX_free(ctx);
	return result;
}

static bool verify_concerns_crl(int result)
{
	switch (result) {
	case X509_V_ERR_CERT_REVOKED:
	case X509_V_ERR_CRL_HAS_EXPIRED:
	case X509_V_ERR_CRL_NOT_YET_VALID:
	case X509_V_ERR_CRL_SIGNATURE_FAILURE:
	case X509_V_ERR_DIFFERENT_CRL_SCOPE:
	case X509_V_ERR_KEYUSAGE_NO_CRL_SIGN:
	case X509_V_ERR_UNABLE_TO_GET_CRL:
	case X509_V_ERR_UNABLE_TO_GET_CRL_ISSUER:
	case X509_V_ERR_UNHANDLED_CRITICAL_CRL_EXTENSION:
		return true;
	default:
		return false;
	}
}

/* Trust alone: the certificates' dates and names are told apart from it, but not a CRL's dates. */
static void inspect_trust(struct tls_context *tls, X509 *cert, STACK_OF(X509) * chain,
			  struct tls_peer *out)
{
	int result = inspect_verify(tls, cert, chain, 0);

	out->fails_crl = verify_concerns_crl(result);
	if (!out->fails_crl)
		result = inspect_verify(tls, cert, chain, X509_V_FLAG_NO_CHECK_TIME);
	out->is_trusted = result == X509_V_OK;
	out->distrust = tls_verify_text(result, chain);
}

static struct tls_cert cert_inspect(const X509 *cert, struct arena *arena)
{
	return (struct tls_cert){
		.subject = tls_name_text(arena, X509_get_subject_name(cert)),
		.issuer = tls_name_text(arena, X509_get_issuer_name(cert)),
		.names = tls_alt_names_text(arena, cert),
		.not_before_s = tls_time_s(X509_get0_notBefore(cert)),
		.not_after_s = tls_time_s(X509_get0_notAfter(cert)),
	};
}

bool tls_context_has_key(const struct tls_context *ctx)
{
	return ctx->keystore.key_count > 0;
}

bool tls_first_expiring(const struct tls_context *ctx, struct arena *arena, struct tls_cert *out)
{
	const struct tls_key_entry *key = ctx->keystore.keys;

	if (!tls_context_has_key(ctx))
		return false;
	*out = cert_inspect(key->cert, arena);
	for (int i = 0; i < sk_X509_num(key->chain); i++) {
		struct tls_cert issuer = cert_inspect(sk_X509_value(key->chain, i), arena);

		if (issuer.not_after_s < out->not_after_s)
			*out = issuer;
	}
	return true;
}

void tls_peer_inspect(struct tls_session *s, const char *name, struct arena *arena,
		      struct tls_peer *out)
{
	SSL *ssl = tls_session_ssl(s);
	STACK_OF(X509) *chain = SSL_get_peer_cert_chain(ssl);
	unsigned char address[16];
	X509 *first;

	*out = (struct tls_peer){
		.protocol = arena_strdup(arena, SSL_get_version(ssl)),
		.cipher = arena_strdup(arena, SSL_get_cipher_name(ssl)),
		.distrust = "it has none",
	};
	if (sk_X509_num(chain) <= 0)
		return;
	out->cert_count = (size_t)sk_X509_num(chain);
	out->certs = arena_array(arena, out->cert_count, sizeof(*out->certs));
	for (size_t i = 0; i < out->cert_count; i++)
		out->certs[i] = cert_inspect(sk_X509_value(chain, (int)i), arena);
	first = sk_X509_value(chain, 0);
	inspect_trust(tls_session_context(s), first, chain, out);
	if (inet_pton(AF_INET, name, address) == 1 || inet_pton(AF_INET6, name, address) == 1)
		out->has_name = X509_check_ip_asc(first, name, 0) == 1;
	else
		out->has_name = X509_check_host(first, name, tls_host_len(name), 0, NULL) == 1 ||
				X509_check_host(first, name, strlen(name), 0, NULL) == 1;
	ERR_clear_error();
}
