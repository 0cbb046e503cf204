/* Which user a Kerberos principal is, by sasl.kerberos.principal.to.local.rules. Each is DEFAULT,
 * which takes the first part of a principal of the default realm, or
 *
 *	RULE:[COUNT:FORMAT](PATTERN)s/FROM/TO/g/L
 *
 * for principals of COUNT parts: $1 and $2 in FORMAT are the parts, $0 the realm. The first rule
 * that gives a name counts.
 * Source: clients/.../security/kerberos/{KerberosName,KerberosRule,KerberosShortNamer}.java */
#ifndef KAVKA_AUTH_KERBEROS_RULES_H
#define KAVKA_AUTH_KERBEROS_RULES_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

struct kerberos_rules;

/* Rules with commas between. E_INVALID names the one that is none. */
MUST_USE int kerberos_rules_new(struct kerberos_rules **out, const char *text,
				const char *default_realm, struct err *err);
void kerberos_rules_free(struct kerberos_rules *r); /* NULL is fine */

/* The user's name, in `arena`. E_AUTH: no rule gives one, or the name is malformed. Any thread. */
MUST_USE int kerberos_rules_user(const struct kerberos_rules *r, struct str principal,
				 struct arena *arena, const char **user, struct err *err);

#endif
