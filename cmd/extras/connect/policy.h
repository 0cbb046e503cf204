/* The behavior that depends on the name under which the worker was called. Under Apache's names,
 * plugins have the defaults of their Java originals. Under kavka's, no default changes or loses a
 * value. */
#ifndef KAVKA_CMD_CONNECT_POLICY_H
#define KAVKA_CMD_CONNECT_POLICY_H

#include "base/config_def.h"

struct connect_policy {
	/* consumer.isolation.level defaults to read_committed. */
	bool reads_committed;
	/* A null in an optional field stays null, unless an option asks for the field's default. */
	bool keeps_nulls;
	/* A header becomes a number only if that number is printed as the same text. */
	bool keeps_header_digits;
	/* A value that a change lacks is read from its table if a sink needs it. One that cannot be
	 * read or written is an error by default, instead of becoming null. */
	bool refuses_loss;
	/* A column that is masked or excluded may be in a key only if the config says so. */
	bool guards_keys;
};

/* Apache's, until connect_policy_select() is called. */
extern const struct connect_policy *connect_policy;

/* Call it before any config is parsed, and before any thread starts. */
void connect_policy_select(bool is_apache);
/* The default of a row of a config table under the policy; may be NULL. */
const char *connect_policy_default(const struct config_def *key);

#endif
