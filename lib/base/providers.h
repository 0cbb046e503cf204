/* Config providers: a value may name a place where it is kept, instead of being there itself.
 *
 *	config.providers=file,env
 *	config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
 *	config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
 *	ssl.keystore.password=${file:/run/secrets/kafka.properties:keystore}
 *	sasl.jaas.config=... password="${env:PASSWORD}";
 *
 * Known classes: FileConfigProvider (a properties file's value), DirectoryConfigProvider (a whole
 * file of a directory), EnvVarConfigProvider. Their parameters are config.providers.NAME.param.*:
 * allowed.paths for the first two, allowlist.pattern for the third.
 *
 * Whoever can set a value can read the process's files and environment through a provider. The Java
 * property org.apache.kafka.automatic.config.providers (java_property.h) lists the classes that are
 * allowed; "none" allows none, and without it all are.
 *
 * Apache Kafka leaves a text that it cannot resolve as it is, and goes on with it as a password.
 * Here it is an error.
 * Source: AbstractConfig.java, ConfigTransformer.java, provider/ */
#ifndef KAVKA_BASE_PROVIDERS_H
#define KAVKA_BASE_PROVIDERS_H

#include "arena.h"
#include "buf.h"
#include "err.h"

/* The value of another config, NULL if it is not set. */
typedef const char *(*providers_setting)(const void *ctx, const char *name);

/* Whether there is a ${name:key} or ${name:path:key} in it. */
bool providers_has_variable(struct str value);
/* Whether a provider's config of this name limits what it may read. */
bool providers_is_limit(const char *name);

/* Replaces each of them: *out is in `arena`, or `value` if there is none. What comes from a
 * provider is not looked into. E_INVALID with the variable and why, never a secret. */
MUST_USE int providers_resolve(struct arena *arena, const char *value, providers_setting setting,
			       const void *ctx, const char **out, struct err *err);
/* The same for a value that came over the network. It may name only regular files: reading a pipe
 * or a device could block the caller. */
MUST_USE int providers_resolve_dynamic(struct arena *arena, const char *value,
				       providers_setting setting, const void *ctx, const char **out,
				       struct err *err);
/* The same with all classes allowed, for the file that the process's owner starts it with. */
MUST_USE int providers_resolve_trusted(struct arena *arena, const char *value,
				       providers_setting setting, const void *ctx, const char **out,
				       struct err *err);

#endif
