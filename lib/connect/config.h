/* The configs of workers, connectors, converters, transforms and predicates.
 *
 * Each has one table of keys, which gives parsing, defaults, validation and the REST API's
 * description of the plugin. A table ends with a row without a name.
 *
 *	rc = connect_config_parse(&config, file_source_keys, props, "", &arena, &err);
 *	batch_size = connect_config_int(config, "batch.size");
 *
 * A parsed config is immutable. Source: clients, ConfigDef.java. */
#ifndef KAVKA_CONNECT_CONFIG_H
#define KAVKA_CONNECT_CONFIG_H

#include "base/buf.h"
#include "base/props.h"

/* Ends the refusal of a class or an option that is not implemented. */
#define CONNECT_APACHE_HINT "to use it, run Apache's Kafka Connect against kavka's broker"

struct connect_config;

enum connect_key_type {
	CONNECT_STRING,
	CONNECT_BOOLEAN,
	CONNECT_SHORT,
	CONNECT_INT,
	CONNECT_LONG,
	CONNECT_LIST,
	CONNECT_CLASS,
	CONNECT_PASSWORD, /* never appears in a message */
};

enum connect_importance {
	CONNECT_MEDIUM,
	CONNECT_HIGH,
	CONNECT_LOW,
};

struct connect_key {
	const char *name;
	enum connect_key_type type;
	const char *preset; /* the default, as text; NULL: null */
	bool is_required;
	bool is_nonempty; /* of a string, or of a list and its items */
	bool has_range;   /* of a number */
	int64_t min, max;
	const char *choices; /* "none|all", in any case, also for list items; NULL: anything */
	/* The original has this key, it changes the data, and only its default is implemented: any
	 * other value is refused by name. A `*` in the name of such a row matches any text. */
	bool is_unsupported;
	enum connect_importance importance;
	const char *doc;
};

/* What is wrong with a config, by key. */
struct connect_problem {
	const char *key, *message;
};

/* Zeroed apart from `arena`, it is empty. */
struct connect_problems {
	struct arena *arena;
	struct connect_problem *items;
	size_t count;
};

/* Copies the key. */
void connect_problems_add(struct connect_problems *problems, const char *key, const char *fmt, ...)
	PRINTF_LIKE(3, 4);
/* Adds "Invalid value V for configuration NAME: REASON" for a key of the config's table. */
void connect_problems_invalid(struct connect_problems *problems,
			      const struct connect_config *config, const char *name,
			      const char *fmt, ...) PRINTF_LIKE(4, 5);
/* 0 if there is none, else E_INVALID with the first. */
MUST_USE int connect_problems_error(const struct connect_problems *problems, struct err *err);

/* Reads the properties that begin with `prefix` into a config in problems->arena, which borrows
 * only `keys`. NULL if it has added a problem. Keys outside of the table are kept, not checked. */
const struct connect_config *connect_config_check(const struct connect_key *keys,
						  const struct props *props, const char *prefix,
						  struct connect_problems *problems);
/* The same for a caller that needs only the first problem: E_INVALID. */
MUST_USE int connect_config_parse(const struct connect_config **out, const struct connect_key *keys,
				  const struct props *props, const char *prefix,
				  struct arena *arena, struct err *err);

/* `name` is in the table. These search, so a task reads them once, at its start. */
bool connect_config_is_set(const struct connect_config *config, const char *name);
/* Trimmed; a choice as the table spells it; NULL for null. */
const char *connect_config_text(const struct connect_config *config, const char *name);
/* The position of the value among the row's choices; -1 for null. */
int connect_config_choice(const struct connect_config *config, const char *name);
bool connect_config_bool(const struct connect_config *config, const char *name);
int64_t connect_config_int(const struct connect_config *config, const char *name); /* 0 for null */
size_t connect_config_list(const struct connect_config *config, const char *name,
			   const char *const **items);

/* Sets in `out` all given properties whose names continue with `prefix`, without it. */
void connect_config_export(const struct connect_config *config, const char *prefix,
			   struct props *out);

/* Long.parseLong(): an optional sign and decimal digits, without blanks. */
MUST_USE bool connect_parse_long(struct str text, int64_t *out);
/* String.trim(). */
struct str connect_trim(struct str text);

#endif
