#include "cmd/extras/connect/config.h"

#include "cmd/extras/connect/policy.h"

#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>

/* The longest value quoted in a message, which leaves room for the reason. */
#define QUOTED_LEN_MAX 400

struct setting {
	struct config_value value;
	bool is_set;
};

struct connect_config {
	const struct config_def *keys;
	struct setting *settings; /* one for each key */
	const char *prefix;
	struct prop *given; /* the properties under the prefix, without it */
	size_t given_count;
};

bool connect_key_is_described(const struct config_def *key)
{
	return !(key->flags & CONFIG_INTERNAL) && !strchr(key->name, '*');
}

void connect_problems_add(struct connect_problems *problems, const char *key, const char *fmt, ...)
{
	char message[ERR_TEXT_MAX];
	size_t count = problems->count;
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(message, sizeof(message), fmt, args);
	va_end(args);

	/* The capacity is the next power of two. */
	if ((count & (count - 1)) == 0) {
		struct connect_problem *items =
			arena_array(problems->arena, MAX(2 * count, 1), sizeof(*items));

		if (count > 0)
			memcpy(items, problems->items, count * sizeof(*items));
		problems->items = items;
	}
	problems->items[problems->count++] = (struct connect_problem){
		arena_strdup(problems->arena, key), arena_strdup(problems->arena, message)};
}

int connect_problems_error(const struct connect_problems *problems, struct err *err)
{
	if (problems->count == 0)
		return 0;

	const struct connect_problem *first = &problems->items[0];

	if (strstr(first->message, first->key))
		return err_set(err, E_INVALID, "%s", first->message);
	return err_set(err, E_INVALID, "%s: %s", first->key, first->message);
}

/* The row under the full name of a property, which messages use. */
static struct config_def key_named(const struct connect_config *config,
				   const struct config_def *key, const char *name,
				   struct arena *arena)
{
	struct config_def named = *key;

	named.name = arena_printf(arena, "%s%s", config->prefix, name);
	return named;
}

static const char *quote(const char *value, struct arena *arena)
{
	return arena_printf(arena, "%.*s", QUOTED_LEN_MAX, value);
}

static int check_supported(const struct config_def *key, const char *text, const char *quoted,
			   struct err *err)
{
	const char *only = key->default_text ? key->default_text : "";

	if (!(key->flags & CONFIG_UNSUPPORTED) || strcmp(text, only) == 0)
		return 0;
	if (!*only)
		return config_def_reject(key, quoted, err,
					 "kavka does not implement this option; %s",
					 CONNECT_APACHE_HINT);
	return config_def_reject(key, quoted, err, "kavka implements only the default, %s; %s",
				 only, CONNECT_APACHE_HINT);
}

static int parse_value(struct config_value *out, const struct config_def *key, const char *text,
		       struct arena *arena, struct err *err)
{
	const char *quoted = quote(text, arena);
	int rc = config_def_parse_quoting(out, key, str_of(text), quoted, arena, err);

	if (rc < 0)
		return rc;
	if (key->type == CONFIG_TYPE_BOOLEAN)
		out->text = out->boolean ? "true" : "false";
	return check_supported(key, out->text, quoted, err);
}

/* `given` is NULL for a key that is not set. */
static void parse_key(const struct connect_config *config, const struct config_def *key,
		      const struct prop *given, struct setting *s,
		      struct connect_problems *problems)
{
	const struct config_def named =
		key_named(config, key, given ? given->key : key->name, problems->arena);
	const char *text = given ? given->value : connect_policy_default(key);
	struct err err;

	memset(s, 0, sizeof(*s));
	s->value.choice = -1;
	s->is_set = given != NULL;
	if (!given && (key->flags & CONFIG_REQUIRED))
		connect_problems_add(
			problems, named.name,
			"Missing required configuration \"%s\" which has no default value.",
			named.name);
	else if (text && parse_value(&s->value, &named, text, problems->arena, &err) < 0)
		connect_problems_add(problems, named.name, "%s", err.text);
}

static bool key_matches(const struct config_def *key, const char *name)
{
	if ((key->flags & CONFIG_UNSUPPORTED) && strchr(key->name, '*'))
		return fnmatch(key->name, name, 0) == 0;
	return strcmp(key->name, name) == 0;
}

/* A row with the exact name takes precedence over one with a wildcard. */
static bool table_has(const struct config_def *keys, const char *name)
{
	for (; keys->name; keys++)
		if (strcmp(keys->name, name) == 0)
			return true;
	return false;
}

const struct connect_config *connect_config_check(const struct config_def *keys,
						  const struct props *props, const char *prefix,
						  struct connect_problems *problems)
{
	struct arena *arena = problems->arena;
	struct connect_config *config = arena_zalloc(arena, sizeof(*config));
	size_t prefix_len = strlen(prefix), problem_count = problems->count;
	size_t key_count = 0, given_count = 0;

	while (keys && keys[key_count].name)
		key_count++;
	for (size_t i = 0; i < props->count; i++)
		given_count += strncmp(props->items[i].key, prefix, prefix_len) == 0;
	config->keys = keys;
	config->prefix = arena_strdup(arena, prefix);
	config->settings = arena_array(arena, key_count, sizeof(*config->settings));
	config->given = arena_array(arena, given_count, sizeof(*config->given));
	for (size_t i = 0; i < props->count; i++) {
		const struct prop *prop = &props->items[i];

		if (strncmp(prop->key, prefix, prefix_len) == 0)
			config->given[config->given_count++] =
				(struct prop){.key = arena_strdup(arena, prop->key + prefix_len),
					      .value = arena_strdup(arena, prop->value)};
	}

	for (size_t k = 0; k < key_count; k++) {
		const struct config_def *key = &keys[k];
		struct setting *s = &config->settings[k];

		for (size_t i = 0; i < given_count; i++) {
			const char *name = config->given[i].key;

			if (key_matches(key, name) &&
			    (strcmp(key->name, name) == 0 || !table_has(keys, name)))
				parse_key(config, key, &config->given[i], s, problems);
		}
		if (!s->is_set)
			parse_key(config, key, NULL, s, problems);
	}
	return problems->count == problem_count ? config : NULL;
}

int connect_config_parse(const struct connect_config **out, const struct config_def *keys,
			 const struct props *props, const char *prefix, struct arena *arena,
			 struct err *err)
{
	struct connect_problems problems = {.arena = arena};

	*out = connect_config_check(keys, props, prefix, &problems);
	return connect_problems_error(&problems, err);
}

static size_t config_position(const struct connect_config *config, const char *name)
{
	for (size_t i = 0;; i++) {
		assert(config->keys[i].name);
		if (strcmp(config->keys[i].name, name) == 0)
			return i;
	}
}

static const struct setting *config_setting(const struct connect_config *config, const char *name)
{
	return &config->settings[config_position(config, name)];
}

void connect_problems_invalid(struct connect_problems *problems,
			      const struct connect_config *config, const char *name,
			      const char *fmt, ...)
{
	size_t position = config_position(config, name);
	const struct config_def named =
		key_named(config, &config->keys[position], name, problems->arena);
	const char *text = config->settings[position].value.text;
	char reason[ERR_TEXT_MAX];
	struct err err;
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(reason, sizeof(reason), fmt, args);
	va_end(args);
	(void)config_def_reject(&named, text ? quote(text, problems->arena) : "null", &err, "%s",
				reason);
	connect_problems_add(problems, name, "%s", err.text);
}

bool connect_config_is_set(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->is_set;
}

const char *connect_config_text(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->value.text;
}

int connect_config_choice(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->value.choice;
}

bool connect_config_bool(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->value.boolean;
}

int64_t connect_config_int(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->value.i64;
}

size_t connect_config_list(const struct connect_config *config, const char *name,
			   const char *const **items)
{
	const struct setting *s = config_setting(config, name);

	*items = s->value.list.items;
	return s->value.list.count;
}

void connect_config_export(const struct connect_config *config, const char *prefix,
			   struct props *out)
{
	size_t len = strlen(prefix);

	for (size_t i = 0; i < config->given_count; i++) {
		const struct prop *prop = &config->given[i];

		if (strncmp(prop->key, prefix, len) == 0 && prop->key[len])
			props_set(out, prop->key + len, prop->value);
	}
}
