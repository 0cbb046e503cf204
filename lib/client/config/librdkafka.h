/* Client configs in the dialect of librdkafka and kcat.
 *
 * A config that Kafka has under another name is translated. The others that matter, such as
 * sasl.username, are rows of config.def.
 * Source: librdkafka's CONFIGURATION.md; read_conf_file() in kcat.c. */
#ifndef KAVKA_CLIENT_CONFIG_LIBRDKAFKA_H
#define KAVKA_CLIENT_CONFIG_LIBRDKAFKA_H

#include "auth/jaas.h"
#include "client/config/config.h"

/* Renames librdkafka's keys and values to Kafka's, in place. If both names of a config are present,
 * Kafka's wins. */
void librdkafka_translate(struct props *props);

/* Kafka's name for a config; `key` itself if it has no other. */
const char *librdkafka_kafka_key(const char *key);

/* For a TLS or SASL key that kavka does not implement: the consequence or an alternative. NULL for
 * any other key. */
const char *librdkafka_unsupported(const char *key);

/* props_read() for a client's file in either dialect, translated. */
MUST_USE int librdkafka_read(struct props *props, const char *path, struct err *err);

/* The JAAS entry for librdkafka's credentials in `cfg`, in `arena`; NULL if there are none for the
 * mechanism. */
const char *librdkafka_jaas(const struct client_config *cfg, struct arena *arena);

/* Gives the JAAS options of Kafka's unsecured login for a value of sasl.oauthbearer.config, in
 * `arena`. E_INVALID. Source: parse_ujws_config() in rdkafka_sasl_oauthbearer.c */
MUST_USE int librdkafka_unsecured_options(const char *config, struct jaas *out, struct arena *arena,
					  struct err *err);

#endif
