/* Kerberos as a JAAS line of com.sun.security.auth.module.Krb5LoginModule asks for it: who logs in,
 * with a key of a keytab or with the tickets that kinit has got. MIT's library does it, as the
 * machine's krb5.conf says.
 *
 * Whoever needs a ticket may have to ask a KDC for it, and waits: not on a loop that others wait
 * for (background.h).
 * Source: clients/.../security/kerberos/KerberosLogin.java, the JDK's Krb5LoginModule.java */
#ifndef KAVKA_AUTH_KERBEROS_H
#define KAVKA_AUTH_KERBEROS_H

#include "auth/jaas.h"
#include "base/gssapi.h"

#include <stdbool.h>

#define KERBEROS_MODULE "com.sun.security.auth.module.Krb5LoginModule"

extern gss_OID_desc kerberos_mechanism; /* the library wants it writable, and writes nothing */

struct kerberos_login {
	const char *principal;             /* NULL: the first one of keytab or ticket cache */
	bool use_keytab, use_ticket_cache; /* the tickets first, if both */
	const char *keytab, *ticket_cache; /* NULL: the machine's */
	const char *service;               /* brokers are SERVICE/HOST; NULL: not said */
	/* How tickets of a ticket cache are renewed: Kafka's configs of these names. */
	const char *kinit_cmd;
	double ticket_renew_window_factor, ticket_renew_jitter;
	int64_t min_time_before_relogin_ms;
};

/* Gives it in `arena`, which also has the options. E_INVALID */
MUST_USE int kerberos_login_read(struct kerberos_login **out, const struct jaas *jaas,
				 struct arena *arena, struct err *err);
/* Takes sasl.kerberos.service.name, which must not contradict the line; NULL: not set. E_INVALID:
 * neither says it, or they differ. */
MUST_USE int kerberos_login_service(struct kerberos_login *login, const char *name,
				    struct err *err);
struct kerberos_login *kerberos_login_copy(const struct kerberos_login *login, struct arena *arena);

/* ---- Credentials: blocks, any thread --------------------------------------------------------- */

/* Tickets to log in with. Those of a keytab are got and renewed by this, those of a ticket cache
 * from then on by `kinit -R` in the background. *remedy, here and below: what may help after a
 * failure; NULL: nothing that is known. E_AUTH, E_NOT_FOUND (the library) */
MUST_USE int kerberos_acquire(const struct kerberos_login *login, gss_cred_id_t *out,
			      const char **remedy, struct err *err);
/* The keys that a broker knows its clients' tickets by; asks nobody. Their keytab is read again
 * when a client comes. */
MUST_USE int kerberos_acquire_keys(const struct kerberos_login *login, gss_cred_id_t *out,
				   const char **remedy, struct err *err);
void kerberos_release(gss_cred_id_t credential); /* GSS_C_NO_CREDENTIAL is fine */

/* Sets what the library says of its last failure on this thread, as E_AUTH. */
int kerberos_failed(OM_uint32 major, OM_uint32 minor, const char **remedy, struct err *err);

/* Of krb5.conf, in `arena`; "": it has none. */
const char *kerberos_default_realm(struct arena *arena);

#endif
