#include "connect/config.h"

#include "base/text_list.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <strings.h>

#define HIDDEN_PASSWORD "[hidden]"

struct setting {
	const char *text; /* NULL: null */
	bool is_set;
	int choice;
	int64_t number; /* also of a boolean */
	const char **items;
	size_t item_count;
};

struct connect_config {
	const struct connect_key *keys;
	struct setting *settings; /* one for each key */
	const char *prefix;
	struct prop *given; /* the properties under the prefix, without it */
	size_t given_count;
};

/* A value that is being parsed. */
struct parser {
	const struct connect_key *key;
	const char *name; /* with the prefix */
	const char *given;
	struct connect_problems *problems;
};

static const struct {
	const char *name;
	int64_t max;
} number_types[] = {
	[CONNECT_SHORT] = {"SHORT", INT16_MAX},
	[CONNECT_INT] = {"INT", INT32_MAX},
	[CONNECT_LONG] = {"LONG", INT64_MAX},
};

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

bool connect_parse_long(struct str text, int64_t *out)
{
	bool is_negative = text.len > 0 && text.data[0] == '-';
	size_t pos = is_negative || (text.len > 0 && text.data[0] == '+');
	int64_t value = 0;

	if (pos == text.len)
		return false;
	for (; pos < text.len; pos++) {
		int digit = text.data[pos] - '0';

		if (digit < 0 || digit > 9 || __builtin_mul_overflow(value, 10, &value) ||
		    __builtin_add_overflow(value, is_negative ? -digit : digit, &value))
			return false;
	}
	*out = value;
	return true;
}

struct str connect_trim(struct str text)
{
	while (text.len > 0 && (uint8_t)text.data[0] <= ' ') {
		text.data++;
		text.len--;
	}
	while (text.len > 0 && (uint8_t)text.data[text.len - 1] <= ' ')
		text.len--;
	return text;
}

static const char *trimmed_copy(struct arena *arena, struct str text)
{
	return str_dup(arena, connect_trim(text)).data;
}

static const char *shown_value(const struct connect_key *key, const char *value)
{
	if (!value)
		return "null";
	return key->type == CONNECT_PASSWORD ? HIDDEN_PASSWORD : value;
}

/* Returns false. */
PRINTF_LIKE(2, 3) static bool parser_reject(const struct parser *p, const char *fmt, ...)
{
	char reason[ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(reason, sizeof(reason), fmt, args);
	va_end(args);
	connect_problems_add(p->problems, p->name, "Invalid value %.400s for configuration %s: %s",
			     shown_value(p->key, p->given), p->name, reason);
	return false;
}

/* Replaces *text with the table's spelling. */
static bool parse_choice(const struct parser *p, const char **text, int *position)
{
	struct text_list all = text_list_of(p->problems->arena, ", ");
	const char *choice = p->key->choices;

	for (*position = 0;; ++*position) {
		size_t len = strcspn(choice, "|");

		if (strlen(*text) == len && strncasecmp(*text, choice, len) == 0) {
			*text = arena_strndup(p->problems->arena, choice, len);
			return true;
		}
		text_list_add(&all, "%.*s", (int)len, choice);
		if (!choice[len])
			return parser_reject(p, "String must be one of: %s", all.text);
		choice += len + 1;
	}
}

static bool parse_number(const struct parser *p, struct setting *s)
{
	const struct connect_key *key = p->key;
	int64_t max = number_types[key->type].max;

	if (!connect_parse_long(str_of(s->text), &s->number) || s->number > max ||
	    s->number < -max - 1)
		return parser_reject(p, "Not a number of type %s", number_types[key->type].name);
	if (key->has_range && s->number < key->min)
		return parser_reject(p, "Value must be at least %" PRId64, key->min);
	if (key->has_range && s->number > key->max)
		return parser_reject(p, "Value must be no more than %" PRId64, key->max);
	return true;
}

static bool parse_list(const struct parser *p, struct setting *s)
{
	struct arena *arena = p->problems->arena;
	const char *rest = s->text;

	s->item_count = *rest != '\0';
	for (const char *c = rest; *c; c++)
		s->item_count += *c == ',';
	if (p->key->is_nonempty && s->item_count == 0) {
		connect_problems_add(p->problems, p->name,
				     "Configuration '%s' must not be empty. Valid values include: "
				     "any non-empty value",
				     p->name);
		return false;
	}
	s->items = (const char **)arena_array(arena, s->item_count, sizeof(*s->items));
	for (size_t i = 0; i < s->item_count; i++) {
		size_t len = strcspn(rest, ",");
		int position;

		s->items[i] = trimmed_copy(arena, (struct str){rest, len});
		rest += len + 1;
		if (p->key->is_nonempty && !*s->items[i]) {
			connect_problems_add(p->problems, p->name,
					     "Configuration '%s' values must not be empty.",
					     p->name);
			return false;
		}
		if (p->key->choices && !parse_choice(p, &s->items[i], &position))
			return false;
	}
	return true;
}

static bool parse_value(const struct parser *p, struct setting *s)
{
	s->choice = -1;
	if (!p->given)
		return true;
	s->text = trimmed_copy(p->problems->arena, str_of(p->given));
	switch (p->key->type) {
	case CONNECT_BOOLEAN:
		s->number = strcasecmp(s->text, "true") == 0;
		if (!s->number && strcasecmp(s->text, "false") != 0)
			return parser_reject(p, "Expected value to be either true or false");
		s->text = s->number ? "true" : "false";
		return true;
	case CONNECT_SHORT:
	case CONNECT_INT:
	case CONNECT_LONG: return parse_number(p, s);
	case CONNECT_LIST: return parse_list(p, s);
	default:
		if (p->key->is_nonempty && !*s->text)
			return parser_reject(p, "String must be non-empty");
		return !p->key->choices || parse_choice(p, &s->text, &s->choice);
	}
}

static void parse_key(const struct connect_config *config, const struct connect_key *key,
		      const struct prop *given, struct setting *s,
		      struct connect_problems *problems)
{
	const struct parser p = {
		.key = key,
		.name = arena_printf(problems->arena, "%s%s", config->prefix,
				     given ? given->key : key->name),
		.given = given ? given->value : key->preset,
		.problems = problems,
	};

	*s = (struct setting){.is_set = given != NULL};
	if (!given && key->is_required) {
		connect_problems_add(
			problems, p.name,
			"Missing required configuration \"%s\" which has no default value.",
			p.name);
		return;
	}
	if (!parse_value(&p, s) || !given || !key->is_unsupported)
		return;
	if (key->preset && *key->preset) {
		if (strcmp(s->text, key->preset) != 0)
			(void)parser_reject(&p, "kavka implements only the default, %s; %s",
					    key->preset, CONNECT_APACHE_HINT);
	} else if (*s->text) {
		(void)parser_reject(&p, "kavka does not implement this option; %s",
				    CONNECT_APACHE_HINT);
	}
}

static bool key_matches(const struct connect_key *key, const char *name)
{
	if (key->is_unsupported && strchr(key->name, '*'))
		return fnmatch(key->name, name, 0) == 0;
	return strcmp(key->name, name) == 0;
}

/* A row with the exact name takes precedence over one with a wildcard. */
static bool table_has(const struct connect_key *keys, const char *name)
{
	for (; keys->name; keys++)
		if (strcmp(keys->name, name) == 0)
			return true;
	return false;
}

const struct connect_config *connect_config_check(const struct connect_key *keys,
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
		const struct connect_key *key = &keys[k];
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

int connect_config_parse(const struct connect_config **out, const struct connect_key *keys,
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
	char reason[ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(reason, sizeof(reason), fmt, args);
	va_end(args);
	connect_problems_add(problems, name, "Invalid value %.400s for configuration %s%s: %s",
			     shown_value(&config->keys[position], config->settings[position].text),
			     config->prefix, name, reason);
}

bool connect_config_is_set(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->is_set;
}

const char *connect_config_text(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->text;
}

int connect_config_choice(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->choice;
}

bool connect_config_bool(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->number != 0;
}

int64_t connect_config_int(const struct connect_config *config, const char *name)
{
	return config_setting(config, name)->number;
}

size_t connect_config_list(const struct connect_config *config, const char *name,
			   const char *const **items)
{
	const struct setting *s = config_setting(config, name);

	*items = s->items;
	return s->item_count;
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
