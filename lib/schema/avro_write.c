/* Encodes JSON as Avro binary, directed by the schema.
 *
 * A union's branch is chosen before its value is written. Usually the JSON leaves only one
 * candidate. Otherwise each is tried by a dry run of the same functions, and the choice is cached
 * for that pair of value and union, so that nested unions do not multiply the work. */
#include "base/mem.h"
#include "base/warning.h"
#include "base/near.h"
#include "base/utf8.h"
#include "json/write.h"
#include "schema/avro.h"
#include "schema/avro_logical.h"
#include "schema/avro_number.h"
#include "schema/given_numbers.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SAY_PLACE "schema"
#define NO_BRANCH SIZE_MAX
/* Defaults that contain defaults can expand exponentially. They are limited to AVRO_VALUES_FREE
 * values, plus this many for each byte of input. */
#define DEFAULTS_PER_BYTE_MAX 1024

/* E_MALFORMED means that a value does not fit a type, so another branch may be tried. E_TOO_LARGE
 * means that a limit was reached, and ends the whole datum. */
struct writer {
	struct out *out; /* NULL in a dry run */
	struct err *err; /* NULL in a dry run */
	struct err *limit_err;
	struct arena arena;
	struct map trials; /* struct trial */
	enum avro_decimals decimals;
	const struct given_numbers *given; /* NULL: no number was computed */
	const struct json_node *unwrapped; /* the last value of a union that named no branch */
	uint64_t defaults_left;
	unsigned depth;
	bool is_lossless;  /* a float or double must not be rounded */
	bool is_standard;  /* {"BRANCH":value} is never a plain value */
	bool is_default;   /* the value is from the schema, where unions name no branch */
	bool is_converted; /* a value was 1.0 for an integer, a number for a decimal or an alias */
	bool is_readable;  /* a value was in a form of avro_logical.h */
};

struct choice {
	size_t branch; /* NO_BRANCH: none fits */
	size_t rival;  /* a branch that fits equally well, or NO_BRANCH */
	bool is_named; /* the value is {"BRANCH":value} */
};

/* The cached result of dry runs. */
struct trial {
	struct map_node node;
	const void *key[2]; /* union, value */
	struct choice choice;
	bool fits, is_converted, is_readable;
};

static int write_value(struct writer *w, const struct avro_type *t, const struct json_node *json);

static int write_bad(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	return err_set(w->err, E_MALFORMED, "expected %s%s, got %s",
		       t->kind == AVRO_RECORD  ? "record "
		       : t->kind == AVRO_ENUM  ? "enum "
		       : t->kind == AVRO_FIXED ? "fixed "
					       : "",
		       t->name, json_node_word(json));
}

/* A key or symbol for a message: with JSON's escapes, as it may contain NUL. */
static const char *write_printable(struct writer *w, struct str text)
{
	struct out quoted;
	const char *copy;

	out_init(&quoted, SIZE_MAX / 2);
	json_write_string(&quoted, text);
	copy = arena_strndup(&w->arena, (const char *)quoted.data + 1, quoted.len - 2);
	out_fini(&quoted);
	return copy;
}

static bool node_is_number(const struct json_node *json)
{
	return json->type == JSON_INTEGER || json->type == JSON_REAL;
}

static bool type_is_real(const struct avro_type *t)
{
	return t->kind == AVRO_FLOAT || t->kind == AVRO_DOUBLE;
}

/* ---- Scalars ------------------------------------------------------------------------------ */

static void write_byte(struct writer *w, uint8_t byte)
{
	if (w->out)
		out_byte(w->out, byte);
}

static void write_long(struct writer *w, int64_t v)
{
	uint64_t bits = ((uint64_t)v << 1) ^ (uint64_t)(v >> 63);

	for (; bits >= 0x80; bits >>= 7)
		write_byte(w, (uint8_t)(bits | 0x80));
	write_byte(w, (uint8_t)bits);
}

/* The forms of avro_logical.h are accepted only in user input, not in a schema's defaults or in the
 * standard style. */
static bool writer_takes_readable(const struct writer *w)
{
	return !w->is_default && !w->is_standard;
}

static int write_temporal(struct writer *w, const struct avro_temporal *type, struct str text)
{
	int64_t v = 0;
	int rc = avro_temporal_parse(type, text, &v, w->err);

	if (rc < 0)
		return rc;
	w->is_readable = true;
	write_long(w, v);
	return 0;
}

static int write_integer(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	int64_t v = 0;
	int rc = node_is_number(json) ? avro_number_long(json->text, &v) : E_INVALID;

	if (json->type == JSON_STRING && writer_takes_readable(w) && avro_temporal_of(t))
		return write_temporal(w, avro_temporal_of(t), json->text);
	if (rc == E_INVALID)
		return write_bad(w, t, json);
	if (rc < 0 || (t->kind == AVRO_INT && (v < INT32_MIN || v > INT32_MAX)))
		return err_set(w->err, E_MALFORMED, "%.40s is too large for %s", json->text.data,
			       t->name);
	w->is_converted |= json->type == JSON_REAL;
	write_long(w, v);
	return 0;
}

/* The strings that stand for a float or double. In a default, Java parses any string as a number,
 * with an optional type suffix. */
static bool real_of_string(struct str text, bool is_default, double *out)
{
	static const struct {
		const char *text;
		double value;
	} words[] = {{"NaN", NAN},
		     {"Infinity", INFINITY},
		     {"INF", INFINITY},
		     {"-Infinity", -INFINITY},
		     {"-INF", -INFINITY}};
	char *end;

	for (unsigned i = 0; i < ARRAY_LEN(words); i++) {
		*out = words[i].value;
		if (str_is(text, words[i].text))
			return true;
	}
	if (!is_default)
		return false;
	*out = strtod(text.data, &end);
	if (end == text.data)
		return false;
	end += *end && strchr("fFdD", *end);
	return end + strspn(end, " ") == text.data + text.len;
}

static int write_real(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	bool is_float = t->kind == AVRO_FLOAT;
	uint64_t bits = 0;
	double v;

	if (node_is_number(json))
		v = avro_number_real(json->text, t->kind);
	else if (json->type != JSON_STRING || !real_of_string(json->text, w->is_default, &v))
		return write_bad(w, t, json);
	if ((is_float ? isinf((float)v) : isinf(v)) && strpbrk(json->text.data, "0123456789"))
		return err_set(w->err, E_MALFORMED, "%.40s is too large for %s", json->text.data,
			       t->name);
	/* Not in a dry run, where a refusal would send the value to another branch. */
	if (w->is_lossless && w->out && !w->is_default &&
	    avro_number_check_round_trip(json, t->kind, w->err) < 0)
		return E_MALFORMED;
	w->is_converted |= json->type == JSON_STRING && isfinite(v);
	if (is_float) {
		float narrow = (float)v;
		uint32_t bits32;

		memcpy(&bits32, &narrow, sizeof(bits32));
		bits = bits32;
	} else {
		memcpy(&bits, &v, sizeof(bits));
	}
	for (unsigned i = 0; i < (is_float ? 4 : 8); i++)
		write_byte(w, (uint8_t)(bits >> (8 * i)));
	return 0;
}

/* A string, or the key of a map. */
static int write_string(struct writer *w, struct str text)
{
	if (!utf8_is_valid(text))
		return err_set(w->err, E_MALFORMED,
			       "has an unpaired surrogate, which UTF-8 cannot encode");
	write_long(w, (int64_t)text.len);
	if (w->out)
		out_bytes(w->out, text.data, text.len);
	return 0;
}

static void write_blob_length(struct writer *w, const struct avro_type *t, size_t len)
{
	bool is_datum = w->depth == 1;

	if (t->kind == AVRO_BYTES && !is_datum)
		write_long(w, (int64_t)len);
}

static int write_decimal(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	struct str bytes = STR_NULL;
	const bool is_computed =
		w->given && !given_numbers_has(w->given, strtod(json->text.data, NULL));
	struct str literal = json->text;
	int rc = is_computed ? avro_decimal_round(t, &literal, &w->arena, w->err) : 0;

	if (rc == 0)
		rc = avro_decimal_encode(t, literal, &w->arena, &bytes, w->err);
	if (rc < 0)
		return rc;
	w->is_converted = true;
	write_blob_length(w, t, bytes.len);
	for (size_t i = bytes.len; w->out && !w->out->failed && i < t->count; i++)
		write_byte(w, bytes.data[0] & 0x80 ? 0xff : 0);
	for (size_t i = 0; i < bytes.len; i++)
		write_byte(w, (uint8_t)bytes.data[i]);
	return 0;
}

static int write_big_decimal(struct writer *w, const struct avro_type *t, struct str literal)
{
	struct str bytes = STR_NULL;
	int rc = avro_big_decimal_parse(literal, &w->arena, &bytes, w->err);

	if (rc < 0)
		return rc;
	w->is_readable = true;
	write_blob_length(w, t, bytes.len);
	if (w->out)
		out_bytes(w->out, bytes.data, bytes.len);
	return 0;
}

static int blob_check(struct writer *w, const struct avro_type *t, const struct json_node *json,
		      struct str bytes)
{
	/* Not in a dry run, where a refusal would send the value to another branch. */
	bool is_checked = w->out && w->decimals != AVRO_DECIMALS_BYTES && !w->is_default &&
			  !json->has_escaped_alnum;
	bool is_text = is_checked && (avro_decimal_may_be_text(t, bytes) ||
				      avro_decimal_is_placeholder(t, bytes, json == w->unwrapped));
	bool takes_number = t->precision > 0 || avro_is_big_decimal(t);

	if (is_text && takes_number && w->decimals == AVRO_DECIMALS_READABLE)
		return err_set(w->err, E_MALFORMED,
			       "the string \"%.40s\" would be stored as the bytes of a decimal: "
			       "write the number without quotes",
			       write_printable(w, json->text));
	if (is_text && w->decimals == AVRO_DECIMALS_CHECKED)
		return err_set(w->err, E_MALFORMED,
			       "the string \"%.40s\" would be stored as the bytes of a decimal: "
			       "give --decimal-bytes if it comes from a consumer%s",
			       write_printable(w, json->text),
			       takes_number ? ", or else the number without quotes" : "");
	if (t->kind == AVRO_FIXED && bytes.len != t->count)
		return err_set(w->err, E_MALFORMED, "expected the %zu bytes of %s, got %zu",
			       t->count, t->name, bytes.len);
	if (is_text)
		warning(WARN_CONSEQUENCE | WARN_ONCE,
			"the string \"%.40s\" is stored as the bytes of a decimal: write numbers "
			"without quotes (--decimal-bytes silences this warning)",
			write_printable(w, json->text));
	return 0;
}

/* Bytes or a fixed, given as a string of ISO 8859-1 characters. */
static int write_blob(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	const uint8_t *p = (const uint8_t *)json->text.data;
	size_t count = 0;
	char *bytes;
	int rc = 0;

	if (node_is_number(json) && t->precision > 0)
		return write_decimal(w, t, json);
	if (node_is_number(json) && writer_takes_readable(w) && avro_is_big_decimal(t))
		return write_big_decimal(w, t, json->text);
	if (json->type != JSON_STRING)
		return write_bad(w, t, json);
	bytes = xmalloc(json->text.len + 1);
	for (size_t i = 0; rc == 0 && i < json->text.len; i += 1 + (p[i] >= 0x80)) {
		if (p[i] > 0xc3)
			rc = err_set(w->err, E_MALFORMED,
				     "expected %s: characters from \\u0000 to \\u00ff", t->name);
		else
			bytes[count++] = (char)(p[i] < 0x80 ? p[i] : p[i] << 6 | (p[i + 1] & 0x3f));
	}
	if (rc == 0)
		rc = blob_check(w, t, json, (struct str){bytes, count});
	if (rc == 0 && w->out) {
		write_blob_length(w, t, count);
		out_bytes(w->out, bytes, count);
	}
	free(bytes);
	return rc;
}

static int write_enum(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	const char *symbol;
	struct near near;

	if (json->type != JSON_STRING)
		return write_bad(w, t, json);
	for (size_t i = 0; i < t->count; i++) {
		if (str_is(json->text, t->symbols[i])) {
			write_long(w, (int64_t)i);
			return 0;
		}
	}
	if (!w->err)
		return E_MALFORMED;
	symbol = write_printable(w, json->text);
	near_init(&near, symbol);
	for (size_t i = 0; i < t->count; i++)
		near_offer(&near, t->symbols[i]);
	if (near.best)
		return err_set(w->err, E_MALFORMED, "'%s' is not a symbol of %s; did you mean %s?",
			       symbol, t->name, near.best);
	return err_set(w->err, E_MALFORMED, "'%s' is not a symbol of %s", symbol, t->name);
}

/* ---- Records, arrays and maps ------------------------------------------------------------- */

static int write_unknown_field(struct writer *w, const struct avro_type *t, struct str name)
{
	struct near near;
	const char *key;

	if (!w->err)
		return E_MALFORMED;
	key = write_printable(w, name);
	near_init(&near, key);
	for (size_t i = 0; i < t->count; i++)
		near_offer(&near, t->fields[i].name.data);
	return err_set(w->err, E_MALFORMED, "%s has no field %s%s%s%s", t->name, key,
		       near.best ? "; did you mean " : "", near.best ? near.best : "",
		       near.best ? "?" : "");
}

/* Stores each member at the index of its field. An unknown or repeated key is an error, because its
 * value would be dropped; in a schema the last of repeated keys wins. */
static int write_match_fields(struct writer *w, const struct avro_type *t,
			      const struct json_node *json, const struct json_node **values)
{
	size_t i = 0;

	for (const struct json_node *member = json->first; member; member = member->next, i++) {
		/* Members usually come in the schema's order. */
		const bool is_in_order = i < t->count && str_eq(t->fields[i].name, member->key);
		const struct avro_field *field =
			is_in_order ? &t->fields[i] : avro_field_find(t, member->key);

		if (!field)
			return write_unknown_field(w, t, member->key);
		if (values[field - t->fields] && !w->is_default)
			return err_set(w->err, E_MALFORMED, "%s: field %s is given twice", t->name,
				       field->name.data);
		w->is_converted |= !str_eq(field->name, member->key);
		values[field - t->fields] = member;
	}
	return 0;
}

static int write_default(struct writer *w, const struct avro_field *field)
{
	bool was_default = w->is_default, was_converted = w->is_converted;
	int rc;

	w->is_default = true;
	rc = write_value(w, field->type, field->default_value);
	w->is_default = was_default;
	w->is_converted = was_converted;
	return rc < 0 && !was_default ? avro_err_step(w->err, rc, STR_LIT("its default")) : rc;
}

static int write_fields(struct writer *w, const struct avro_type *t,
			const struct json_node *const *values)
{
	for (size_t i = 0; i < t->count; i++) {
		const struct avro_field *field = &t->fields[i];
		int rc;

		if (!values[i] && !field->default_value)
			return err_set(w->err, E_MALFORMED, "%s: field %s is missing", t->name,
				       field->name.data);
		rc = values[i] ? write_value(w, field->type, values[i]) : write_default(w, field);
		if (rc < 0)
			return avro_err_step(w->err, rc, field->name);
	}
	return 0;
}

static int write_record(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	const struct json_node **values;
	int rc;

	if (json->type != JSON_OBJECT)
		return write_bad(w, t, json);
	values = xcalloc(t->count + 1, sizeof(struct json_node *));
	rc = write_match_fields(w, t, json, values);
	if (rc == 0)
		rc = write_fields(w, t, values);
	free(values);
	return rc;
}

/* An array or a map, as one block. A repeated key is written as given: readers keep the last. */
static int write_many(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	bool is_map = t->kind == AVRO_MAP;
	size_t index = 0;

	if (json->type != (is_map ? JSON_OBJECT : JSON_ARRAY))
		return write_bad(w, t, json);
	if (json->count > 0)
		write_long(w, (int64_t)json->count);
	for (const struct json_node *item = json->first; item; item = item->next, index++) {
		int rc = is_map ? write_string(w, item->key) : 0;
		char step[32];

		if (rc == 0)
			rc = write_value(w, t->branches[0], item);
		if (rc == 0)
			continue;
		snprintf(step, sizeof(step), "[%zu]", index);
		return avro_err_step(w->err, rc,
				     is_map && utf8_is_valid(item->key) ? item->key : str_of(step));
	}
	write_long(w, 0);
	return 0;
}

/* ---- Unions ------------------------------------------------------------------------------- */

/* How well a plain value fits a branch, from worst to best. A readable form is the last resort, so
 * "2026-08-01" is a string wherever it can be one. */
enum fit {
	FIT_NONE,
	FIT_READABLE,
	FIT_ROUNDED_FLOAT,
	FIT_ROUNDED_DOUBLE,
	FIT_CONVERTED,
	FIT_EXACT,
};

/* The branch that {"BRANCH":value} names: by its full name, or by an unambiguous last part. */
static size_t union_named(const struct avro_type *t, const struct json_node *json)
{
	size_t matches = 0, match = NO_BRANCH;
	struct str key;

	if (json->type != JSON_OBJECT || json->count != 1)
		return NO_BRANCH;
	key = json->first->key;
	for (size_t i = 0; i < t->count; i++) {
		const char *name = t->branches[i]->name, *dot = strrchr(name, '.');

		if (str_is(key, name) ||
		    (key.data[0] == '.' && str_is((struct str){key.data + 1, key.len - 1}, name)))
			return i;
		if (dot && str_is(key, dot + 1)) {
			match = i;
			matches++;
		}
	}
	return matches == 1 ? match : NO_BRANCH;
}

/* Can the branch be chosen without dry runs? */
static bool union_is_obvious(const struct avro_type *t, const struct json_node *json, size_t named,
			     struct choice *out)
{
	size_t candidates = 0;

	*out = (struct choice){named, NO_BRANCH, named != NO_BRANCH};
	for (size_t i = 0; i < t->count; i++) {
		const struct avro_type *branch = t->branches[i];

		if (out->is_named) {
			/* {"BRANCH":value} might also be a plain map or record. */
			if (branch->kind == AVRO_MAP || (branch->kind == AVRO_RECORD &&
							 avro_field_find(branch, json->first->key)))
				return false;
		} else if ((branch->kind == AVRO_NULL) == (json->type == JSON_NULL)) {
			out->branch = i;
			candidates++;
		}
	}
	return out->is_named || candidates == 1;
}

/* A dry run. Returns an enum fit, or E_TOO_LARGE. */
static int union_try(struct writer *w, const struct avro_type *branch, const struct json_node *json)
{
	struct out *out = w->out;
	struct err *err = w->err;
	bool was_converted = w->is_converted, was_readable = w->is_readable;
	int rc;

	w->out = NULL;
	w->err = NULL;
	w->is_converted = w->is_readable = false;
	rc = write_value(w, branch, json);
	if (rc == 0 && w->is_readable)
		rc = FIT_READABLE;
	else if (rc == 0)
		rc = w->is_converted ? FIT_CONVERTED : FIT_EXACT;
	w->out = out;
	w->err = err;
	w->is_converted = was_converted;
	w->is_readable = was_readable;
	return rc == E_MALFORMED ? FIT_NONE : rc;
}

/* A default is in the first branch that accepts it, even if that rounds it. */
static bool union_rounds(const struct writer *w, const struct avro_type *branch,
			 const struct json_node *json)
{
	return !w->is_default && type_is_real(branch) && node_is_number(json) &&
	       !avro_number_is_exact(json, branch->kind);
}

/* Finds the branch that a plain value fits best. Among equals, a number or a default takes the
 * first; for other values they are ambiguous. Returns the enum fit, or E_TOO_LARGE. */
static int union_try_plain(struct writer *w, const struct avro_type *t,
			   const struct json_node *json, struct choice *out)
{
	int best = FIT_NONE;

	*out = (struct choice){NO_BRANCH, NO_BRANCH, false};
	for (size_t i = 0; i < t->count && !(w->is_default && best == FIT_EXACT); i++) {
		const struct avro_type *branch = t->branches[i];
		int fit = union_try(w, branch, json);

		if (fit < 0)
			return fit;
		if (fit != FIT_NONE && union_rounds(w, branch, json))
			fit = branch->kind == AVRO_FLOAT ? FIT_ROUNDED_FLOAT : FIT_ROUNDED_DOUBLE;
		if (fit > best) {
			best = fit;
			*out = (struct choice){i, NO_BRANCH, false};
		} else if (fit == best && fit != FIT_NONE && out->rival == NO_BRANCH &&
			   !w->is_default && !node_is_number(json) &&
			   !(type_is_real(branch) && type_is_real(t->branches[out->branch]))) {
			out->rival = i;
		}
	}
	return best;
}

/* Decides by dry runs, once for each union and value. A named branch takes precedence; if nothing
 * fits, it is still the choice, so that its error is reported. */
static int union_trial(struct writer *w, const struct avro_type *t, const struct json_node *json,
		       size_t named, struct trial *out)
{
	const void *key[2] = {t, json};
	struct map_node *node = map_get(&w->trials, key, sizeof(key));
	struct choice plain;
	int fit = FIT_NONE;

	if (node) {
		*out = *CONTAINER_OF(node, struct trial, node);
		return 0;
	}
	*out = (struct trial){.key = {t, json}, .choice = {named, NO_BRANCH, named != NO_BRANCH}};
	if (named != NO_BRANCH)
		fit = union_try(w, t->branches[named], json->first);
	if (fit == FIT_READABLE) {
		int plain_fit = union_try_plain(w, t, json, &plain);

		if (plain_fit < 0 || (plain_fit > FIT_READABLE && plain.rival == NO_BRANCH)) {
			fit = plain_fit;
			out->choice = plain;
		}
	} else if (fit == FIT_NONE) {
		fit = union_try_plain(w, t, json, &plain);
		if (named == NO_BRANCH || (fit > FIT_NONE && plain.rival == NO_BRANCH))
			out->choice = plain;
		if (plain.rival != NO_BRANCH && fit > FIT_NONE)
			fit = FIT_NONE;
	}
	if (fit < 0)
		return fit;
	out->fits = fit != FIT_NONE;
	out->is_converted = fit == FIT_CONVERTED;
	out->is_readable = fit == FIT_READABLE;
	if (json->type == JSON_OBJECT || json->type == JSON_ARRAY) {
		struct trial *kept = arena_memdup(&w->arena, out, sizeof(*out));

		map_put(&w->trials, &kept->node, kept->key, sizeof(kept->key));
	}
	return 0;
}

static int write_choice(struct writer *w, const struct avro_type *t, const struct json_node *json,
			struct choice choice)
{
	const struct avro_type *branch;

	if (choice.branch == NO_BRANCH)
		return err_set(w->err, E_MALFORMED, "is %s, which matches no branch of the union",
			       json_node_word(json));
	branch = t->branches[choice.branch];
	if (choice.rival != NO_BRANCH)
		return err_set(w->err, E_MALFORMED,
			       "matches both %s and %s: name the branch, {\"%s\":...}",
			       branch->name, t->branches[choice.rival]->name, branch->name);
	if (json->type == JSON_INTEGER && union_rounds(w, branch, json))
		return err_set(w->err, E_MALFORMED,
			       "%.40s would be rounded as a %s: write {\"%s\":...} to allow that",
			       json->text.data, branch->name, branch->name);
	write_long(w, (int64_t)choice.branch);
	w->unwrapped = choice.is_named ? NULL : json;
	return write_value(w, branch, choice.is_named ? json->first : json);
}

static int write_union(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	size_t named = w->is_default ? NO_BRANCH : union_named(t, json);
	struct trial trial;
	int rc;

	if (w->is_standard && named != NO_BRANCH)
		return write_choice(w, t, json, (struct choice){named, NO_BRANCH, true});
	if (union_is_obvious(t, json, named, &trial.choice))
		return write_choice(w, t, json, trial.choice);
	rc = union_trial(w, t, json, named, &trial);
	if (rc < 0)
		return rc;
	if (w->out || node_is_number(json))
		return write_choice(w, t, json, trial.choice);
	/* A dry run need not descend again. */
	w->is_converted |= trial.is_converted;
	w->is_readable |= trial.is_readable;
	return trial.fits ? 0 : E_MALFORMED;
}

/* ---- All types ---------------------------------------------------------------------------- */

static int write_any(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	switch (t->kind) {
	case AVRO_NULL: return json->type == JSON_NULL ? 0 : write_bad(w, t, json);
	case AVRO_BOOLEAN:
		if (json->type != JSON_TRUE && json->type != JSON_FALSE)
			return write_bad(w, t, json);
		write_byte(w, json->type == JSON_TRUE);
		return 0;
	case AVRO_INT:
	case AVRO_LONG: return write_integer(w, t, json);
	case AVRO_FLOAT:
	case AVRO_DOUBLE: return write_real(w, t, json);
	case AVRO_STRING:
		return json->type == JSON_STRING ? write_string(w, json->text)
						 : write_bad(w, t, json);
	case AVRO_BYTES:
	case AVRO_FIXED: return write_blob(w, t, json);
	case AVRO_ENUM: return write_enum(w, t, json);
	case AVRO_RECORD: return write_record(w, t, json);
	case AVRO_ARRAY:
	case AVRO_MAP: return write_many(w, t, json);
	case AVRO_UNION: return write_union(w, t, json);
	case AVRO_KIND_COUNT: break;
	}
	return err_set(w->err, E_INVALID, "%s is not a type", t->name);
}

static int write_value(struct writer *w, const struct avro_type *t, const struct json_node *json)
{
	int rc;

	if (w->depth == AVRO_DEPTH_MAX)
		return err_set(w->limit_err, E_TOO_LARGE, "is nested deeper than %d",
			       AVRO_DEPTH_MAX);
	if (w->is_default && w->defaults_left-- == 0)
		return err_set(w->limit_err, E_TOO_LARGE, "expands to too many values");
	w->depth++;
	rc = write_any(w, t, json);
	w->depth--;
	return rc;
}

static int writer_start(struct writer *w, struct str text, const struct json_node **json)
{
	w->defaults_left = (uint64_t)AVRO_VALUES_FREE + DEFAULTS_PER_BYTE_MAX * (uint64_t)text.len;
	arena_init(&w->arena);
	map_init(&w->trials);
	return json_tree_parse(&w->arena, text, JSON_SYNTAX_STRICT, json, w->err);
}

static void writer_fini(struct writer *w)
{
	map_fini(&w->trials);
	arena_fini(&w->arena);
}

bool avro_union_selects(const struct avro_type *t, size_t branch, struct str text)
{
	struct writer w = {0};
	const struct json_node *json;
	struct trial trial;
	int rc = writer_start(&w, text, &json);

	if (rc == 0 && !union_is_obvious(t, json, union_named(t, json), &trial.choice))
		rc = union_trial(&w, t, json, union_named(t, json), &trial);
	writer_fini(&w);
	return rc == 0 && trial.choice.branch == branch && trial.choice.rival == NO_BRANCH &&
	       !trial.choice.is_named;
}

static int write_datum(struct writer w, const struct avro_schema *s, struct str text,
		       struct out *bytes, struct err *err)
{
	const struct json_node *json;
	int rc;

	w.out = bytes;
	w.err = w.limit_err = err;
	rc = writer_start(&w, text, &json);
	if (rc == 0)
		rc = write_value(&w, s->root, json);
	writer_fini(&w);
	if (rc == 0 && bytes->failed)
		return err_set(err, E_TOO_LARGE, "is too large");
	return rc;
}

int avro_write(const struct avro_schema *s, enum avro_decimals decimals, struct str text,
	       struct out *bytes, struct err *err)
{
	return write_datum((struct writer){.decimals = decimals}, s, text, bytes, err);
}

int avro_write_edited(const struct avro_schema *s, enum avro_decimals decimals,
		      const struct given_numbers *given, struct str text, struct out *bytes,
		      struct err *err)
{
	return write_datum((struct writer){.decimals = decimals, .given = given}, s, text, bytes,
			   err);
}

int avro_write_lossless(const struct avro_schema *s, enum avro_decimals decimals, struct str text,
			struct out *bytes, struct err *err)
{
	return write_datum((struct writer){.decimals = decimals, .is_lossless = true}, s, text,
			   bytes, err);
}

int avro_write_standard(const struct avro_schema *s, struct str text, struct out *bytes,
			struct err *err)
{
	return write_datum((struct writer){.decimals = AVRO_DECIMALS_BYTES, .is_standard = true}, s,
			   text, bytes, err);
}
