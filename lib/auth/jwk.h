/* Public keys that sign tokens, as an issuer publishes them: a JSON web key set (RFC 7517).
 * Algorithms: RS, PS and ES with SHA-256, 384 and 512 (RFC 7518). A set does not change: any
 * thread. */
#ifndef KAVKA_AUTH_JWK_H
#define KAVKA_AUTH_JWK_H

#include "auth/jwt.h"

#define JWK_SET_BYTES_MAX (1024 * 1024)
#define JWK_KEYS_MAX 1000

struct jwk_set;

/* Keys of other kinds are left out. Gives a reference. E_MALFORMED, E_NOT_FOUND (no OpenSSL) */
MUST_USE int jwk_set_parse(struct jwk_set **out, struct str text, struct err *err);
struct jwk_set *jwk_set_ref(struct jwk_set *set);
void jwk_set_unref(struct jwk_set *set); /* NULL is fine */

/* 0: one of the keys has signed it. E_NOT_FOUND: the key that it names is not here; E_AUTH. */
MUST_USE int jwk_set_verify(const struct jwk_set *set, const struct jwt *jwt, struct err *err);

#endif
