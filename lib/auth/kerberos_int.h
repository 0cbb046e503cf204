/* Inside of Kerberos: kerberos.c gets credentials, kerberos_renew.c keeps tickets from ending. */
#ifndef KAVKA_AUTH_KERBEROS_INT_H
#define KAVKA_AUTH_KERBEROS_INT_H

#include "auth/kerberos.h"

/* Only those of the ticket cache; as kerberos_acquire(). */
MUST_USE int kerberos_acquire_tickets(const struct kerberos_login *login, gss_cred_id_t *out,
				      const char **remedy, struct err *err);

/* Renews the tickets of the login's ticket cache from now on, by a thread of their own. It ends
 * when they cannot be renewed any more; the next call begins anew. */
void kerberos_keep_tickets(const struct kerberos_login *login);

#endif
