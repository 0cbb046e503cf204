/* A client's context that follows its files, so that a process can outlive its certificate.
 *
 * Each new session reloads the keystore, key, truststore and CRL if one of the files has changed.
 * While they are missing or unusable, as between the writes of a key and its certificate, sessions
 * use what was loaded last. Open sessions are not affected. */
#ifndef KAVKA_TLS_TLS_RENEWAL_H
#define KAVKA_TLS_TLS_RENEWAL_H

#include "tls/tls.h"

typedef struct tls_options tls_options_fn(const void *config);

/* As tls_context_new(), but only one thread may create sessions, and each reads `config`. */
MUST_USE int tls_context_new_renewing(struct tls_context **out, tls_options_fn *options_of,
				      const void *config, struct err *err);

/* The same for the result of tls_export_pem(). The renewal and its copy of the store options are in
 * `arena`. NULL if the files cannot be read again. Reloaded stores last until the next reload. */
struct tls_pem_renewal *tls_pem_renewal_new(const struct tls_options *o, struct arena *arena);
void tls_pem_renewal_refresh(struct tls_pem_renewal *r, struct tls_pem *stores);
/* Frees the reloaded stores; call it before `arena` is freed. Accepts NULL. */
void tls_pem_renewal_free(struct tls_pem_renewal *r);

#endif
