/* Classifies the keys of profiles and config files. */
#ifndef KAVKA_CMD_CLI_CONNECTION_SETTING_KEYS_H
#define KAVKA_CMD_CLI_CONNECTION_SETTING_KEYS_H

#include "base/arena.h"

#include <stdbool.h>

/* Whether the key is for a schema registry, a Connect cluster or a config provider. */
bool setting_is_of_service(const char *key);

/* Whether any text contains a word for a secret, such as "password". */
bool setting_mentions_secret(const char *text);
/* The same for the name of a key or an option, in which common words such as "token" count too. */
bool setting_names_secret(const char *name);

/* The value without its secrets, for printing. That of an unknown key counts as a secret. */
const char *setting_redact(const char *key, const char *value, struct arena *a);

#endif
