/* What a node keeps from its clients, and from the other accounts of its machine. */
#ifndef KAVKA_BROKER_CONFIG_CONFIG_EXPOSURE_H
#define KAVKA_BROKER_CONFIG_CONFIG_EXPOSURE_H

#include "config/config.h"

#include <sys/stat.h>

/* A client that may alter configs must not read the node's files through a config provider, so what
 * one resolves in a dynamic config is sensitive. Whether an error about this change could quote
 * such a value. */
bool config_conceals_errors(const struct config *c, const struct config_entry *changed,
			    size_t count);
/* For such an error: whether a variable stands for an invalid value. If so, sets Apache's message,
 * which quotes the variable. */
bool config_find_invalid_variable(const struct config *c, const struct config_entry *changed,
				  size_t count, bool cluster_default, struct err *err);

/* Whether clients of the listener need SASL or a certificate. */
bool config_listener_needs_login(const struct config *c, const struct listener *l);
/* Whether this is a broker without a file whose clients all need a login. What it sets up by itself
 * must not let them bypass that. */
bool config_is_private(const struct config *c);
/* The bits to add to the umask, so that other accounts cannot read from the node's files what its
 * clients need a login for. */
mode_t config_umask(const struct config *c);
/* Whether the listener is not to be bound: it is the controller listener that a private broker has
 * added for its quorum of one, which it reaches without a socket. */
bool config_listener_is_closed(const struct config *c, const struct listener *l);

#endif
