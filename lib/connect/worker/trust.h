/* Decides whether a task's client gets a trusted config (client_config_trust()). Connector configs
 * come over the REST API, so they must not determine where the worker's own credentials are sent,
 * or how they are obtained. */
#ifndef KAVKA_CONNECT_WORKER_TRUST_H
#define KAVKA_CONNECT_WORKER_TRUST_H

#include "base/props.h"

#include <stdbool.h>

/* A worker's key allowed.KEY, or allowed.LABEL.KEY, lets connectors set KEY to its value. */
#define TRUST_ALLOWED_PREFIX "allowed."

bool trust_is_allowed(const struct props *worker, const char *key, const char *value);

/* Whether every setting of `client` that may affect its connections is one of the worker's own
 * client settings, or is allowed. */
bool trust_client(const struct props *worker, const struct props *client);

#endif
