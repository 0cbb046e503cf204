/* Typed configs: the one engine that parses, validates and documents the configs of the broker,
 * the client and Connect.
 *
 * Each of them has constant tables of `struct config_def`. They decide where a value comes from,
 * how it is stored, and which rules hold between configs; this module handles one value at a time.
 *
 *	static const struct config_def size = {
 *		"batch.size", CONFIG_TYPE_INT, "2000", .valid = CONFIG_AT_LEAST(1),
 *		.doc = "The maximum number of records in a batch."};
 *	struct config_value value;
 *
 *	rc = config_def_parse(&value, &size, str_of(" 50"), &arena, &err);	// value.i64 is 50
 *
 * Error messages and the descriptions of valid values are Apache Kafka's, because tools print them
 * and scripts match them. There is no state, so any thread may call these functions.
 *
 * Source: ConfigDef.java, ConfigException.java. */
#ifndef KAVKA_BASE_CONFIG_DEF_H
#define KAVKA_BASE_CONFIG_DEF_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"

#include <stdbool.h>

/* Numbered as in DescribeConfigs. */
enum config_type {
	CONFIG_TYPE_UNKNOWN = 0, /* of a name that no table defines */
	CONFIG_TYPE_BOOLEAN = 1,
	CONFIG_TYPE_STRING = 2,
	CONFIG_TYPE_INT = 3,
	CONFIG_TYPE_SHORT = 4,
	CONFIG_TYPE_LONG = 5,
	CONFIG_TYPE_DOUBLE = 6,
	CONFIG_TYPE_LIST = 7,  /* separated by commas */
	CONFIG_TYPE_CLASS = 8, /* the name of a Java class */
	CONFIG_TYPE_PASSWORD = 9,
};

/* Medium is first, so that a row may omit it. */
enum config_importance { CONFIG_MEDIUM, CONFIG_HIGH, CONFIG_LOW };

/* These are documented here, but enforced by the owner of the table. */
enum config_flag {
	CONFIG_REQUIRED = 1 << 0,    /* has no default */
	CONFIG_INTERNAL = 1 << 1,    /* not documented, and not described unless it is set */
	CONFIG_INERT = 1 << 2,       /* accepted, but has no effect in kavka */
	CONFIG_UNSUPPORTED = 1 << 3, /* only the default is implemented; other values are refused */
	CONFIG_OWNER_FLAG = 1 << 8,  /* the first bit that an owner may define */
};

struct config_def;

/* A parsed value. Its strings are in the arena that it was parsed with. */
struct config_value {
	const char *text; /* trimmed; NULL: null */
	int choice;       /* of a string: its index among the row's choices, or -1 */
	union {
		int64_t i64; /* SHORT, INT, LONG */
		double number;
		bool boolean;
		struct {
			const char *const *items; /* trimmed */
			size_t count;
		} list;
	};
};

/* ---- Valid values ---------------------------------------------------------------------------- */

/* Choices are written "a|b|c". They apply to a string, or to each item of a list. */
enum config_valid_kind {
	CONFIG_VALID_ANY,
	CONFIG_VALID_RANGE, /* inclusive */
	CONFIG_VALID_DOUBLE_RANGE,
	CONFIG_VALID_ONE_OF,
	CONFIG_VALID_ONE_OF_ANY_CASE, /* the value keeps its spelling */
	CONFIG_VALID_ENUM,            /* in any case; the value gets the spelling of the choice */
	CONFIG_VALID_NOT_EMPTY,       /* a string, or a list and each of its items */
	CONFIG_VALID_CUSTOM,
};

/* A rule that only one table needs. */
struct config_validator {
	const char *text; /* the valid values, for config_def_valid_text() */
	/* Gets a value of the row's type. Returns 0 or config_def_reject(). NULL if the rule is
	 * checked where the value is used. */
	int (*check)(const struct config_def *def, const struct config_value *value,
		     struct arena *arena, struct err *err);
};

struct config_valid {
	enum config_valid_kind kind;
	bool is_distinct; /* of a list: repeated items are dropped, and empty ones are refused */
	union {
		struct {
			int64_t min, max;
		};
		struct {
			double min_double, max_double;
		};
		const char *choices;
		const struct config_validator *custom;
	};
};

/* Initializers of `struct config_valid`. */
/* clang-format off */
#define CONFIG_ANY {.kind = CONFIG_VALID_ANY}
#define CONFIG_RANGE(low, high) {.kind = CONFIG_VALID_RANGE, .min = (low), .max = (high)}
#define CONFIG_AT_LEAST(low) CONFIG_RANGE(low, INT64_MAX)
#define CONFIG_DOUBLE_RANGE(low, high) \
	{.kind = CONFIG_VALID_DOUBLE_RANGE, .min_double = (low), .max_double = (high)}
#define CONFIG_ONE_OF_ANY_CASE(words) {.kind = CONFIG_VALID_ONE_OF_ANY_CASE, .choices = (words)}
#define CONFIG_ENUM(words) {.kind = CONFIG_VALID_ENUM, .choices = (words)}
#define CONFIG_NOT_EMPTY {.kind = CONFIG_VALID_NOT_EMPTY}
/* clang-format on */

/* ---- Definitions ----------------------------------------------------------------------------- */

/* The loader relocates about 1,200 of these at every start, so their size counts. */
struct config_def {
	const char *name;
	enum config_type type;
	const char *default_text; /* NULL: null, or CONFIG_REQUIRED */
	struct config_valid valid;
	enum config_importance importance;
	unsigned flags;  /* enum config_flag */
	const char *doc; /* whole sentences */

	/* Defined by the owner of the table; the engine does not read them. */
	unsigned scope;
	const int *synonyms;
};

/* Whether the value must not be shown. True for NULL, since an unknown config may be a secret. */
bool config_def_is_sensitive(const struct config_def *def);

/* ---- Parsing --------------------------------------------------------------------------------- */

/* Parses `text` by the row's type, and validates it. Null text counts as empty.
 * E_INVALID: "Invalid value V for configuration NAME: REASON", where V is the trimmed text or the
 * offending item of a list. */
MUST_USE int config_def_parse(struct config_value *out, const struct config_def *def,
			      struct str text, struct arena *arena, struct err *err);
/* The same, with `quoted` as V. */
MUST_USE int config_def_parse_quoting(struct config_value *out, const struct config_def *def,
				      struct str text, const char *quoted, struct arena *arena,
				      struct err *err);
/* Checks only the type: for a default, or a stored value that an older release accepted. */
MUST_USE int config_def_parse_type(struct config_value *out, const struct config_def *def,
				   struct str text, struct arena *arena, struct err *err);

/* Sets the message of config_def_parse() with this reason, and returns E_INVALID. A sensitive
 * value appears as "[hidden]". */
int config_def_reject(const struct config_def *def, const char *value, struct err *err,
		      const char *fmt, ...) PRINTF_LIKE(4, 5);

/* ---- Printing -------------------------------------------------------------------------------- */

/* The results are constant, or in `arena`. */

/* The value as Kafka prints it: "true", "1000", "1.0E-4", "delete,compact". Returns `text` itself
 * if it is null or not of the row's type. */
struct str config_def_normalize(const struct config_def *def, struct str text, struct arena *arena);
/* The items of a list value, joined. */
const char *config_value_join(const struct config_value *value, const char *separator,
			      struct arena *arena);

/* "int" */
const char *config_type_name(enum config_type type);
/* "INT" */
const char *config_type_constant(enum config_type type);
/* "HIGH" */
const char *config_importance_constant(enum config_importance importance);
/* "[1048576,...]", "[compact, delete]"; empty if any value of the type is valid. */
const char *config_def_valid_text(const struct config_def *def, struct arena *arena);
/* For the manual: "Type: int; default: 1; valid: [1,...]." */
const char *config_def_summary(const struct config_def *def, struct arena *arena);

#endif
