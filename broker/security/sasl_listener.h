/* The SASL configuration of a listener. It is read at startup and immutable afterwards, so any
 * thread may use it.
 *
 * sasl.enabled.mechanisms names the mechanisms. Each may have configs of its own, such as
 * listener.name.LISTENER.plain.sasl.jaas.config, which holds the PLAIN users and this node's own
 * credentials for connecting to other nodes.
 * Source: clients/.../network/SaslChannelBuilder.java, security/JaasContext.java */
#ifndef KAVKA_BROKER_SECURITY_SASL_LISTENER_H
#define KAVKA_BROKER_SECURITY_SASL_LISTENER_H

#include "auth/jaas.h"
#include "auth/kerberos.h"
#include "auth/kerberos_rules.h"
#include "auth/sasl.h"
#include "config/config.h"
#include "security/oauth.h"

struct sasl_mechanism {
	const char *name;
	struct jaas jaas;                      /* empty if there is none */
	struct oauth_rules oauth;              /* without `jwks`, unsigned tokens are accepted */
	gss_cred_id_t kerberos_keys;           /* GSSAPI only, like the rules */
	struct kerberos_rules *kerberos_rules; /* map principals to user names */
	const char *kerberos_rules_text;       /* their source text */
	bool conceals_kerberos_rules;          /* from clients (config/config_exposure.h) */
	int64_t connections_max_reauth_ms;     /* 0: no re-authentication is required */
};

struct sasl_listener {
	struct arena arena;
	struct sasl_mechanism *mechanisms;
	size_t mechanism_count;
	struct token_credentials *tokens; /* NULL: there are no delegation tokens */
	int64_t failed_authentication_delay_ms;
	bool revokes_scram_sessions; /* kavka.scram.revocation.enable */
	size_t receive_bytes_max;    /* of a frame before authentication */
};

/* E_INVALID, E_UNSUPPORTED */
MUST_USE int sasl_listener_new(struct sasl_listener **out, const struct config *config,
			       const char *listener, struct err *err);
void sasl_listener_free(struct sasl_listener *l); /* NULL is fine */

/* Dynamic configs with the listener's prefix are stored but never reach it, as in Apache Kafka.
 * E_INVALID if the change from `now` to `next` appears to revoke a login that keeps working, or
 * disables the mechanism by which other brokers log in. */
MUST_USE int sasl_listener_check_change(const struct sasl_listener *l, const char *listener,
					const struct config *now, const struct config *next,
					struct err *err);

/* Removes the mechanisms that `config` does not enable, and GSSAPI if it has other Kerberos rules.
 * None may be left. Only before the listener has sessions. */
void sasl_listener_restrict(struct sasl_listener *l, const struct config *config,
			    const char *listener);

/* NULL: not enabled. */
const struct sasl_mechanism *sasl_listener_mechanism(const struct sasl_listener *l,
						     struct str name);

/* This node's credentials for other nodes' listeners of that name; strings are in `arena`. Its
 * bearer may block: see login_tokens.h. `is_to_self`: the address is this node's own, the only one
 * that may be sent a client's password. E_INVALID, E_UNSUPPORTED */
MUST_USE int sasl_listener_login(struct sasl_login *out, const struct config *config,
				 const char *listener, bool is_to_self, struct arena *arena,
				 struct err *err);
/* Whether this node has such a login, and whether `l` would accept it, as far as the configs show.
 * `l` is NULL if only other nodes have the listener. E_INVALID, E_UNSUPPORTED */
MUST_USE int sasl_listener_check_login(const struct sasl_listener *l, const struct config *config,
				       const char *listener, struct err *err);

#endif
