/* Classifies the keys of profiles and config files. */
#ifndef KAVKA_CMD_CLI_CONNECTION_SETTING_KEYS_H
#define KAVKA_CMD_CLI_CONNECTION_SETTING_KEYS_H

#include "base/arena.h"

#include <stdbool.h>

/* Whether the key is for a schema registry, a Connect cluster or a config provider. */
bool setting_is_of_service(const char *key);

/* Whether a key, an option or any other text contains a name for a secret, such as "password". */
bool setting_names_secret(const char *text);

/* The value without its secrets, for printing. That of an unknown key counts as a secret. */
const char *setting_redact(const char *key, const char *value, struct arena *a);

#endif
