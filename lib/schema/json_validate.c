/* Each check returns 0, E_MALFORMED if the value does not fit, or E_TOO_LARGE. Subschemas that are
 * only tried, as those of "anyOf", are checked without an `err`. */
#include "schema/json_validate.h"

#include "base/mem.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* References can form a cycle, or make the work exponential in the size of the schema. */
#define DEPTH_MAX 512
#define STEPS_MAX 10000000
#define EXCERPT_BYTES_MAX 200

struct validator {
	const struct json_schema *schema;
	struct arena arena;
	json_t *resource;          /* the enclosing schema that "#" refers to */
	bool ignores_ref_siblings; /* up to draft 7 */
	unsigned depth, step_count;
};

static int check(struct validator *v, json_t *schema, json_t *value, struct err *err);

static int violation(const json_t *schema, const char *keyword, struct err *err)
{
	const json_t *wanted = json_object_get(schema, keyword);
	char *text;

	if (!err)
		return E_MALFORMED;
	/* jansson would print 1 as 1.0. */
	if (json_is_number(wanted))
		text = xasprintf("%.*g", DBL_DIG, json_number_value(wanted));
	else
		text = json_dumps(wanted, JSON_COMPACT | JSON_ENCODE_ANY | JSON_ENSURE_ASCII);
	(void)err_set(err, E_MALFORMED, "does not satisfy \"%s\": %.*s", keyword, EXCERPT_BYTES_MAX,
		      text);
	free(text);
	return E_MALFORMED;
}

/* 1 if the value fits, 0 if not, or E_TOO_LARGE. */
static int fits(struct validator *v, json_t *schema, json_t *value)
{
	int rc = check(v, schema, value, NULL);

	if (rc == E_MALFORMED)
		return 0;
	return rc < 0 ? rc : 1;
}

/* `absent` if the schema has no such number. */
static double number_of(const json_t *schema, const char *keyword, double absent)
{
	const json_t *number = json_object_get(schema, keyword);

	return json_is_number(number) ? json_number_value(number) : absent;
}

static int check_range(const json_t *schema, const char *min, const char *max, double number,
		       struct err *err)
{
	if (number < number_of(schema, min, number))
		return violation(schema, min, err);
	if (number > number_of(schema, max, number))
		return violation(schema, max, err);
	return 0;
}

/* ---- Scalars ------------------------------------------------------------------------------ */

static bool has_type(const json_t *value, const json_t *type)
{
	static const char *const names[] = {
		[JSON_OBJECT] = "object",  [JSON_ARRAY] = "array", [JSON_STRING] = "string",
		[JSON_INTEGER] = "number", [JSON_REAL] = "number", [JSON_TRUE] = "boolean",
		[JSON_FALSE] = "boolean",  [JSON_NULL] = "null"};
	struct str name = str_of(json_string_value(type));
	double number = json_number_value(value);

	if (str_is(name, "integer"))
		return json_is_number(value) && number == floor(number);
	return str_is(name, names[json_typeof(value)]);
}

static int check_any(const json_t *schema, const json_t *value, struct err *err)
{
	const json_t *type = json_object_get(schema, "type");
	const json_t *values = json_object_get(schema, "enum");
	const json_t *constant = json_object_get(schema, "const");
	bool is_typed = !type || has_type(value, type), is_listed = !values;

	for (size_t i = 0; i < json_array_size(type); i++)
		is_typed |= has_type(value, json_array_get(type, i));
	if (!is_typed)
		return violation(schema, "type", err);
	for (size_t i = 0; i < json_array_size(values) && !is_listed; i++)
		is_listed = json_equal(value, json_array_get(values, i));
	if (!is_listed)
		return violation(schema, "enum", err);
	if (constant && !json_equal(value, constant))
		return violation(schema, "const", err);
	return 0;
}

/* In draft 4 the exclusive keywords are booleans that modify the inclusive ones. */
static double exclusive_bound(const json_t *schema, const char *keyword, const char *inclusive,
			      double absent)
{
	if (json_is_true(json_object_get(schema, keyword)))
		return number_of(schema, inclusive, absent);
	return number_of(schema, keyword, absent);
}

static int check_number(const json_t *schema, double number, struct err *err)
{
	double divisor = number_of(schema, "multipleOf", 0);

	if (number <= exclusive_bound(schema, "exclusiveMinimum", "minimum", -HUGE_VAL))
		return violation(schema, "exclusiveMinimum", err);
	if (number >= exclusive_bound(schema, "exclusiveMaximum", "maximum", HUGE_VAL))
		return violation(schema, "exclusiveMaximum", err);
	/* Neither 19.99 nor 0.01 is exact as a double. */
	if (divisor > 0 && fabs(remainder(number, divisor)) > 2 * DBL_EPSILON * fabs(number))
		return violation(schema, "multipleOf", err);
	return check_range(schema, "minimum", "maximum", number, err);
}

static int check_string(const struct validator *v, const json_t *schema, const json_t *value,
			struct err *err)
{
	const char *pattern = json_string_value(json_object_get(schema, "pattern"));
	struct str text = {json_string_value(value), json_string_length(value)};
	int found = pattern ? json_schema_search(v->schema, pattern, text) : 1;
	size_t char_count = 0;

	if (found == E_TOO_LARGE)
		return found;
	if (found == 0)
		return violation(schema, "pattern", err);
	for (size_t i = 0; i < text.len; i++)
		char_count += ((uint8_t)text.data[i] & 0xc0) != 0x80;
	return check_range(schema, "minLength", "maxLength", (double)char_count, err);
}

/* ---- Arrays ------------------------------------------------------------------------------- */

/* Before 2020-12, a tuple is an array in "items", and "additionalItems" describes the rest. */
static json_t *item_schema(const json_t *schema, size_t index)
{
	json_t *tuple = json_object_get(schema, "prefixItems");
	json_t *rest = json_object_get(schema, "items");

	if (json_is_array(rest)) {
		tuple = rest;
		rest = json_object_get(schema, "additionalItems");
	}
	return index < json_array_size(tuple) ? json_array_get(tuple, index) : rest;
}

static int check_contains(struct validator *v, const json_t *schema, const json_t *array,
			  struct err *err)
{
	json_t *wanted = json_object_get(schema, "contains");
	double count = 0;

	if (!wanted)
		return 0;
	for (size_t i = 0; i < json_array_size(array); i++) {
		int rc = fits(v, wanted, json_array_get(array, i));

		if (rc < 0)
			return rc;
		count += rc;
	}
	if (count == 0 && !json_object_get(schema, "minContains"))
		return violation(schema, "contains", err);
	return check_range(schema, "minContains", "maxContains", count, err);
}

/* All numbers are reals, so equal values have the same text once their keys are sorted. */
static bool has_duplicates(const json_t *array)
{
	json_t *texts = json_object();
	size_t distinct_count;

	for (size_t i = 0; i < json_array_size(array); i++) {
		char *text = json_dumps(json_array_get(array, i),
					JSON_COMPACT | JSON_ENCODE_ANY | JSON_SORT_KEYS);

		json_object_set_new(texts, text, json_null());
		free(text);
	}
	distinct_count = json_object_size(texts);
	json_decref(texts);
	return distinct_count < json_array_size(array);
}

static int check_array(struct validator *v, const json_t *schema, const json_t *array,
		       struct err *err)
{
	bool is_set = json_is_true(json_object_get(schema, "uniqueItems"));
	size_t count = json_array_size(array);
	int rc;

	for (size_t i = 0; i < count; i++) {
		rc = check(v, item_schema(schema, i), json_array_get(array, i), err);
		if (rc < 0)
			return err_add(err, rc, "item %zu", i);
	}
	if (is_set && has_duplicates(array))
		return violation(schema, "uniqueItems", err);
	rc = check_range(schema, "minItems", "maxItems", (double)count, err);
	return rc < 0 ? rc : check_contains(v, schema, array, err);
}

/* ---- Objects ------------------------------------------------------------------------------ */

static int check_required(const json_t *names, const json_t *object, struct err *err)
{
	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = json_string_value(json_array_get(names, i));

		if (name && !json_object_get(object, name))
			return err_set(err, E_MALFORMED, "the property '%s' is required", name);
	}
	return 0;
}

/* Checks the constraints that the presence of a property imposes on its object. */
static int check_dependencies(struct validator *v, const json_t *schema, const char *name,
			      json_t *object, struct err *err)
{
	static const char *const keywords[] = {"dependencies", "dependentRequired",
					       "dependentSchemas"};
	int rc = 0;

	for (size_t i = 0; i < ARRAY_LEN(keywords) && rc == 0; i++) {
		json_t *dependency = json_object_get(json_object_get(schema, keywords[i]), name);

		if (json_is_array(dependency))
			rc = check_required(dependency, object, err);
		else
			rc = check(v, dependency, object, err);
	}
	return rc;
}

static int check_property(struct validator *v, const json_t *schema, const char *name,
			  json_t *value, struct err *err)
{
	json_t *declared = json_object_get(json_object_get(schema, "properties"), name);
	json_t *patterns = json_object_get(schema, "patternProperties");
	json_t *key = json_string(name);
	bool is_additional = !declared;
	int rc = check(v, json_object_get(schema, "propertyNames"), key, err);

	json_decref(key);
	if (rc == 0)
		rc = check(v, declared, value, err);
	for (void *at = json_object_iter(patterns); at && rc == 0;
	     at = json_object_iter_next(patterns, at)) {
		int found = json_schema_search(v->schema, json_object_iter_key(at), str_of(name));

		is_additional &= found == 0;
		if (found == E_TOO_LARGE)
			rc = found;
		else if (found > 0)
			rc = check(v, json_object_iter_value(at), value, err);
	}
	if (rc == 0 && is_additional)
		rc = check(v, json_object_get(schema, "additionalProperties"), value, err);
	return rc < 0 ? err_add(err, rc, "%s", name) : 0;
}

static int check_object(struct validator *v, const json_t *schema, json_t *object, struct err *err)
{
	int rc = check_required(json_object_get(schema, "required"), object, err);

	for (void *at = json_object_iter(object); at && rc == 0;
	     at = json_object_iter_next(object, at)) {
		const char *name = json_object_iter_key(at);

		rc = check_property(v, schema, name, json_object_iter_value(at), err);
		if (rc == 0)
			rc = check_dependencies(v, schema, name, object, err);
	}
	if (rc < 0)
		return rc;
	return check_range(schema, "minProperties", "maxProperties",
			   (double)json_object_size(object), err);
}

/* ---- Subschemas --------------------------------------------------------------------------- */

/* At least one and at most `count_max` of the keyword's subschemas must fit. */
static int check_choice(struct validator *v, const json_t *schema, const char *keyword,
			size_t count_max, json_t *value, struct err *err)
{
	const json_t *choices = json_object_get(schema, keyword);
	size_t count = 0;

	for (size_t i = 0; i < json_array_size(choices); i++) {
		int rc = fits(v, json_array_get(choices, i), value);

		if (rc < 0)
			return rc;
		count += (size_t)rc;
	}
	if (choices && (count == 0 || count > count_max))
		return violation(schema, keyword, err);
	return 0;
}

static int check_combinators(struct validator *v, const json_t *schema, json_t *value,
			     struct err *err)
{
	json_t *all = json_object_get(schema, "allOf"), *negated = json_object_get(schema, "not");
	json_t *condition = json_object_get(schema, "if");
	int rc = check_choice(v, schema, "anyOf", SIZE_MAX, value, err);

	if (rc == 0)
		rc = check_choice(v, schema, "oneOf", 1, value, err);
	for (size_t i = 0; i < json_array_size(all) && rc == 0; i++)
		rc = check(v, json_array_get(all, i), value, err);
	if (rc == 0 && negated)
		rc = fits(v, negated, value);
	if (rc > 0)
		return violation(schema, "not", err);
	if (rc < 0 || !condition)
		return rc;
	rc = fits(v, condition, value);
	if (rc < 0)
		return rc;
	return check(v, json_object_get(schema, rc > 0 ? "then" : "else"), value, err);
}

static int check_keywords(struct validator *v, const json_t *schema, json_t *value, struct err *err)
{
	int rc = check_any(schema, value, err);

	if (rc < 0)
		return rc;
	if (json_is_number(value))
		rc = check_number(schema, json_number_value(value), err);
	else if (json_is_string(value))
		rc = check_string(v, schema, value, err);
	else if (json_is_array(value))
		rc = check_array(v, schema, value, err);
	else if (json_is_object(value))
		rc = check_object(v, schema, value, err);
	return rc < 0 ? rc : check_combinators(v, schema, value, err);
}

/* `schema` is NULL for an absent one, which accepts everything. */
static int check(struct validator *v, json_t *schema, json_t *value, struct err *err)
{
	json_t *outer = v->resource, *target_resource = outer, *target;
	int rc = 0;

	if (v->depth == DEPTH_MAX || ++v->step_count > STEPS_MAX)
		return E_TOO_LARGE;
	if (json_is_false(schema))
		return err_set(err, E_MALFORMED, "is not allowed");
	if (!json_is_object(schema))
		return 0;
	v->depth++;
	target = json_schema_follow(v->schema, &v->arena, schema, &target_resource);
	arena_reset(&v->arena);
	if (target) {
		v->resource = target_resource;
		rc = check(v, target, value, err);
	}
	v->resource = json_schema_resource(schema, outer);
	if (rc == 0 && !(target && v->ignores_ref_siblings))
		rc = check_keywords(v, schema, value, err);
	v->resource = outer;
	v->depth--;
	return rc;
}

int json_validate(const struct json_schema *schema, struct str text, struct err *err)
{
	json_t *root = json_schema_document(schema);
	const char *draft = json_string_value(json_object_get(root, "$schema"));
	struct validator v = {.schema = schema,
			      .resource = root,
			      .ignores_ref_siblings = draft && strstr(draft, "/draft-0")};
	json_error_t why;
	json_t *value =
		json_loadb(text.data, text.len,
			   JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, &why);
	int rc;

	if (!value)
		return err_set(err, E_MALFORMED, "cannot be validated: %s", why.text);
	arena_init(&v.arena);
	rc = check(&v, root, value, err);
	arena_fini(&v.arena);
	json_decref(value);
	if (rc == E_TOO_LARGE)
		return err_set(err, rc, "is too deep or too large to be validated");
	return rc;
}
