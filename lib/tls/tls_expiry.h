/* When a context's own certificate expires. */
#ifndef KAVKA_TLS_TLS_EXPIRY_H
#define KAVKA_TLS_TLS_EXPIRY_H

#include "tls/tls.h"

/* Gives the certificate that expires first in the chain of the default key, in `arena`. False: the
 * context has no key. */
bool tls_first_expiring(const struct tls_context *ctx, struct arena *arena, struct tls_cert *out);

#endif
