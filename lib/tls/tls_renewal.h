/* A client's context that follows its files, so that a process can outlive its certificate.
 *
 * Each new session reloads the keystore, key and truststore if one of these files has changed.
 * While they are missing or unusable, as between the writes of a key and its certificate, sessions
 * use what was loaded last. Open sessions are not affected. */
#ifndef KAVKA_TLS_TLS_RENEWAL_H
#define KAVKA_TLS_TLS_RENEWAL_H

#include "tls/tls.h"

typedef struct tls_options tls_options_fn(const void *config);

/* As tls_context_new(), but only one thread may create sessions, and each reads `config`. */
MUST_USE int tls_context_new_renewing(struct tls_context **out, tls_options_fn *options_of,
				      const void *config, struct err *err);

#endif
