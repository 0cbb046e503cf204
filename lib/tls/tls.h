/* TLS over a non-blocking socket (OpenSSL). A context holds keys and trusted certificates and is
 * shared by connections (any thread, after it was made); a session is one connection's.
 *
 * Nothing of OpenSSL is initialised before the first context is made. Configs are Kafka's ssl.*
 * keys: PEM files, PEM inside the config, PKCS12 and JKS stores. Where OpenSSL's defaults differ
 * from Java's, Java's apply, but a peer's chain must meet OpenSSL's security level (no SHA-1). */
#ifndef KAVKA_TLS_TLS_H
#define KAVKA_TLS_TLS_H

#include "base/arena.h"
#include "base/err.h"

#include <stdbool.h>
#include <sys/types.h>

struct tls_context;
struct tls_session;

enum tls_client_auth { TLS_CLIENT_AUTH_NONE, TLS_CLIENT_AUTH_REQUESTED, TLS_CLIENT_AUTH_REQUIRED };

/* Values as in Kafka's keys of the same names; NULL: not set. All are borrowed. */
struct tls_options {
	bool is_server;
	const char *keystore_type; /* "PEM"; others: JKS or PKCS12; NULL: any of the three */
	const char *keystore_location, *keystore_password;
	const char *keystore_key, *keystore_certificate_chain;	/* PEM text */
	const char *key_location;	/* PEM file, if keystore_location has only certificates */
	const char *key_password;
	const char *truststore_type;
	const char *truststore_location, *truststore_password;
	const char *truststore_certificates;			/* PEM text */
	const char *crl_location;	/* PEM file with the list of the peer's issuer */
	const struct tls_context *trust_of;	/* copy its truststore instead of reading one */
	const char *protocol;			/* "TLSv1.3", "TLSv1.2" */
	const char *enabled_protocols;		/* list with commas */
	const char *cipher_suites;		/* list with commas, IANA names */
	bool verify_host;			/* client: the name must be in the certificate */
	bool accepts_any_server;		/* client: the certificate is not verified */
	enum tls_client_auth client_auth;	/* server */
};

/* `verify_host` for a value of ssl.endpoint.identification.algorithm. Only NULL, "" and
 * librdkafka's "none" disable it: Java verifies the name or fails with any other value. */
bool tls_algorithm_verifies_host(const char *algorithm);

/* 0, E_INVALID (a combination Kafka refuses), -errno, E_AUTH (wrong password), E_MALFORMED,
 * E_UNSUPPORTED (the cipher of a store). */
MUST_USE int tls_context_new(struct tls_context **out, const struct tls_options *options,
			     struct err *err);
struct tls_context *tls_context_ref(struct tls_context *ctx);
void tls_context_unref(struct tls_context *ctx);
/* Whether it has a certificate of its own to present. */
bool tls_context_has_key(const struct tls_context *ctx);

/* `server_name`: client only, what the certificate must be for, and SNI; NULL: not checked. */
MUST_USE int tls_session_new(struct tls_session **out, struct tls_context *ctx, int fd,
			     const char *server_name, struct err *err);
void tls_session_free(struct tls_session *s);	/* sends close_notify if it can; not the fd */

/* 0 done; -EAGAIN; E_AUTH (certificate), E_MALFORMED, E_CLOSED or -errno with a message. */
MUST_USE int tls_handshake(struct tls_session *s, struct err *err);
/* Bytes; 0: the peer closed; -EAGAIN; other < 0 with a message. */
MUST_USE ssize_t tls_read(struct tls_session *s, void *data, size_t len, struct err *err);
/* Bytes taken; -EAGAIN: call again with the same bytes; other < 0 with a message. */
MUST_USE ssize_t tls_write(struct tls_session *s, const void *data, size_t len, struct err *err);
bool tls_has_pending(struct tls_session *s);	/* bytes wait inside: the socket will not tell */
bool tls_wants_write(struct tls_session *s);	/* the last -EAGAIN waits for writing */

/* The distinguished name in the peer's certificate, as Java writes it (RFC 2253): the name for
 * principals. malloc'ed; NULL: the peer has shown none. */
char *tls_peer_subject(struct tls_session *s);

/* ---- Replacing a context --------------------------------------------------------------------- */

/* Checks one ssl.* key without the other keys and without reading a file: PEM text must parse, and
 * a store type must be known. Any other key passes. `name` may have a prefix. */
MUST_USE int tls_check_setting(const char *name, const char *value, struct err *err);
/* For contexts with a key: E_INVALID if the certificate of `next` has another subject than that of
 * `old`, or lacks one of its alternative names. */
MUST_USE int tls_check_same_subject(const struct tls_context *old, const struct tls_context *next,
				    struct err *err);
MUST_USE int tls_check_keeps_alt_names(const struct tls_context *old,
				       const struct tls_context *next, struct err *err);
/* Runs a handshake in memory, without a check of the host name. E_AUTH if it fails. */
MUST_USE int tls_check_handshake(const struct tls_context *client, const struct tls_context *server,
				 struct err *err);

/* ---- Stores for other libraries -------------------------------------------------------------- */

/* The value of an ssl.* key, or NULL. */
typedef const char *(*tls_setting)(const void *ctx, const char *name);
/* The options that name the two stores and their passwords; types are left to detection. */
struct tls_options tls_options_of_stores(tls_setting setting, const void *ctx);

/* NULL: the options name no such store. */
struct tls_pem {
	const char *trusted;
	const char *chain, *key; /* the key is not encrypted */
};

/* Reads the stores and gives them as PEM text in `arena`. Errors of tls_context_new(). */
MUST_USE int tls_export_pem(const struct tls_options *options, struct arena *arena,
			    struct tls_pem *out, struct err *err);

/* ---- Looking at a peer, whatever it is ------------------------------------------------------- */

struct tls_cert {
	const char *subject, *issuer;	/* RFC 2253 */
	const char *names;		/* DNS names and addresses, with ", "; "" if none */
	int64_t not_before_s, not_after_s;	/* since 1970 */
};

struct tls_peer {
	const char *protocol, *cipher;	/* "TLSv1.3", "TLS_AES_256_GCM_SHA384" */
	bool is_trusted;		/* as the context would have it, but for name and dates */
	const char *distrust;		/* why not */
	bool fails_crl;			/* the cause is revocation, or the list itself */
	bool has_name;			/* the first certificate is for the name asked for */
	struct tls_cert *certs;		/* as the peer sent them: its own first */
	size_t cert_count;
};

/* Client, before the handshake: goes on whatever certificate comes. */
void tls_session_accept_any(struct tls_session *s);
/* After the handshake: what the peer showed, in `arena`. `name`: what it should be for. */
void tls_peer_inspect(struct tls_session *s, const char *name, struct arena *arena,
		      struct tls_peer *out);

/* Gives the certificate that expires first in the chain of the default key, in `arena`. False: the
 * context has no key. */
bool tls_first_expiring(const struct tls_context *ctx, struct arena *arena, struct tls_cert *out);

#endif
