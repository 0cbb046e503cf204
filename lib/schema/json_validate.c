/* Each check returns 0, E_MALFORMED if the value does not fit, or E_TOO_LARGE. Subschemas that are
 * only tried, as those of "anyOf", are checked without an `err`. */
#include "schema/json_validate.h"

#include "base/mem.h"
#include "base/utf8.h"
#include "schema/json_schema_int.h"

#include <limits.h>
#include <stdlib.h>

/* References can form a cycle, or make the work exponential in the size of the schema. */
#define DEPTH_MAX 512
#define STEPS_MAX 10000000
#define EXCERPT_BYTES_MAX 200

/* Which children of a value have been evaluated, while an "unevaluated" keyword waits for that. */
struct evaluation {
	const struct json_node *value; /* NULL: none waits */
	bool *is_evaluated;            /* by the child's index */
};

struct validator {
	struct json_rules *rules;
	struct evaluation evaluation;
	unsigned depth, step_count;
};

static int check(struct validator *v, const struct rule *rule, const struct json_node *value,
		 struct err *err);

int json_validate(const struct json_schema *schema, struct str text, struct err *err)
{
	struct validator v = {.rules = json_schema_rules(schema)};
	const struct json_node *value;

	if (!v.rules->is_compiled)
		json_rules_compile(v.rules, schema);

	int rc = json_tree_parse(&v.rules->scratch, text, JSON_SYNTAX_STRICT, &value, err);

	if (rc == 0)
		rc = check(&v, v.rules->root, value, err);
	arena_reset(&v.rules->scratch);
	if (rc == E_TOO_LARGE)
		return err_set(err, rc, "is too deep or too large to be validated");
	return rc;
}

static int violation(const struct rule *rule, const char *keyword, struct err *err)
{
	struct out text;

	if (!err)
		return E_MALFORMED;
	out_init(&text, SIZE_MAX / 2);
	json_node_write(&text, json_node_get(rule->json, keyword));
	(void)err_set(err, E_MALFORMED, "does not satisfy \"%s\": %.*s", keyword,
		      (int)MIN(text.len, (size_t)EXCERPT_BYTES_MAX), (const char *)text.data);
	out_fini(&text);
	return E_MALFORMED;
}

static void mark_evaluated(struct validator *v, const struct json_node *parent, size_t index)
{
	if (parent == v->evaluation.value)
		v->evaluation.is_evaluated[index] = true;
}

/* 1 if the value fits, 0 if not, or E_TOO_LARGE. A rule that does not fit evaluates nothing. */
static int fits(struct validator *v, const struct rule *rule, const struct json_node *value)
{
	bool *before = NULL;

	if (value == v->evaluation.value)
		before = xmemdup(v->evaluation.is_evaluated, value->count);

	int rc = check(v, rule, value, NULL);

	if (before && rc < 0)
		memcpy(v->evaluation.is_evaluated, before, value->count);
	free(before);
	if (rc == E_MALFORMED)
		return 0;
	return rc < 0 ? rc : 1;
}

static int check_count(const struct rule *rule, struct count_range range, const char *min,
		       const char *max, size_t count, struct err *err)
{
	if (count < range.min)
		return violation(rule, min, err);
	return count > range.max ? violation(rule, max, err) : 0;
}

/* Borrowed until the next call. */
static struct str identity_of(struct validator *v, const struct json_node *value)
{
	struct out *identity = &v->rules->identity;

	out_reset(identity);
	json_node_write_identity(identity, value);
	return (struct str){(const char *)identity->data, identity->len};
}

/* ---- Scalars ------------------------------------------------------------------------------ */

static bool has_type(const struct json_node *value, unsigned types)
{
	if (types & TYPE_BIT(value->type))
		return true;
	if (value->type != JSON_REAL || !(types & TYPE_WHOLE_REAL))
		return false;

	const struct json_number number = json_number_of(value->text);

	return json_number_is_integer(&number);
}

static bool is_listed(struct validator *v, const struct value_set *set,
		      const struct json_node *value)
{
	if (value->type == JSON_STRING)
		return bsearch(&value->text, set->strings, set->string_count, sizeof(struct str),
			       str_order) != NULL;

	const struct str identity = identity_of(v, value);

	return bsearch(&identity, set->others, set->other_count, sizeof(struct str), str_order);
}

static int check_number(const struct rule *rule, const struct json_node *value, struct err *err)
{
	static const struct {
		const char *keyword;
		int sign, margin; /* sign times the order of value and bound is at least this */
	} bounds[] = {[BOUND_ABOVE] = {"exclusiveMinimum", 1, 1},
		      [BOUND_BELOW] = {"exclusiveMaximum", -1, 1},
		      [BOUND_MIN] = {"minimum", 1, 0},
		      [BOUND_MAX] = {"maximum", -1, 0}};
	const struct json_number number = json_number_of(value->text);

	for (enum bound b = 0; b < BOUND_COUNT; b++) {
		const struct json_number *bound = rule->number->bounds[b];

		if (bound && bounds[b].sign * json_number_cmp(&number, bound) < bounds[b].margin)
			return violation(rule, bounds[b].keyword, err);
	}
	if (rule->number->divisor && !json_number_is_multiple(&number, rule->number->divisor))
		return violation(rule, "multipleOf", err);
	return 0;
}

/* 1 if the pattern is found, 0 if not, or E_TOO_LARGE if the match reaches a limit of PCRE2. */
static int pattern_search(struct validator *v, const pcre2_code *code, struct str text)
{
	int rc = pcre2_match(code, (PCRE2_SPTR)text.data, text.len, 0, 0, v->rules->match, NULL);

	/* An unpaired surrogate. */
	if (rc <= PCRE2_ERROR_UTF8_ERR1 && rc >= PCRE2_ERROR_UTF8_ERR21) {
		struct out *repaired = &v->rules->identity;

		out_reset(repaired);
		utf8_repair(repaired, text);
		rc = pcre2_match(code, repaired->data, repaired->len, 0, 0, v->rules->match, NULL);
	}
	if (rc == PCRE2_ERROR_NOMATCH)
		return 0;
	return rc < 0 ? E_TOO_LARGE : 1;
}

static int check_string(struct validator *v, const struct rule *rule, struct str text,
			struct err *err)
{
	const int found = rule->pattern ? pattern_search(v, rule->pattern, text) : 1;
	size_t char_count = 0;

	if (found <= 0)
		return found < 0 ? found : violation(rule, "pattern", err);
	/* A character has one to four bytes. */
	if (text.len <= rule->length.max && (text.len + 3) / 4 >= rule->length.min)
		return 0;
	for (size_t i = 0; i < text.len; i++)
		char_count += ((uint8_t)text.data[i] & 0xc0) != 0x80;
	return check_count(rule, rule->length, "minLength", "maxLength", char_count, err);
}

/* ---- Arrays ------------------------------------------------------------------------------- */

static int check_contains(struct validator *v, const struct rule *rule,
			  const struct json_node *array, struct err *err)
{
	size_t count = 0, i = 0;

	JSON_FOREACH_ELEMENT (element, array) {
		int rc = fits(v, rule->array->contains, element);

		if (rc < 0)
			return rc;
		if (rc > 0)
			mark_evaluated(v, array, i);
		count += (size_t)rc;
		i++;
	}

	const bool has_min = count == 0 && json_node_get(rule->json, "minContains");

	return check_count(rule, rule->array->contained,
			   count > 0 || has_min ? "minContains" : "contains", "maxContains", count,
			   err);
}

static bool has_duplicates(struct validator *v, const struct json_node *array)
{
	struct arena arena;
	bool is_found = false;
	size_t count = 0;

	arena_init(&arena);

	struct str *identities = arena_array(&arena, array->count, sizeof(*identities));

	JSON_FOREACH_ELEMENT (element, array)
		identities[count++] = str_dup(&arena, identity_of(v, element));
	qsort(identities, count, sizeof(*identities), str_order);
	for (size_t i = 1; i < count && !is_found; i++)
		is_found = str_eq(identities[i - 1], identities[i]);
	arena_fini(&arena);
	return is_found;
}

static int check_array(struct validator *v, const struct rule *rule, const struct json_node *array,
		       struct err *err)
{
	const struct array_rule *a = rule->array;
	size_t i = 0;
	int rc;

	JSON_FOREACH_ELEMENT (element, array) {
		rc = check(v, i < a->tuple.count ? a->tuple.items[i] : a->rest, element, err);
		if (rc < 0)
			return err_add(err, rc, "item %zu", i);
		if (i < a->tuple.count || a->has_rest)
			mark_evaluated(v, array, i);
		i++;
	}
	if (a->is_set && array->count > 1 && has_duplicates(v, array))
		return violation(rule, "uniqueItems", err);
	rc = check_count(rule, a->items, "minItems", "maxItems", array->count, err);
	return rc == 0 && a->has_contains ? check_contains(v, rule, array, err) : rc;
}

/* ---- Objects ------------------------------------------------------------------------------ */

static const struct property_rule *property_find(const struct object_rule *o, struct str name)
{
	size_t low = 0, high = o->property_count;

	while (low < high) {
		const size_t middle = (low + high) / 2;
		const int order = property_order(name, o->properties[middle].name);

		if (order == 0)
			return &o->properties[middle];
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return NULL;
}

/* `is_present` has an element for each of the rule's properties, of which `name` is one. */
static bool has_property(const struct object_rule *o, const bool *is_present, struct str name)
{
	return is_present[property_find(o, name) - o->properties];
}

static int check_required(const struct object_rule *o, const bool *is_present,
			  const struct json_node *names, struct err *err)
{
	JSON_FOREACH_ELEMENT (name, names) {
		if (name->type == JSON_STRING && !has_property(o, is_present, name->text))
			return err_set(err, E_MALFORMED, "the property '%s' is required",
				       name->text.data);
	}
	return 0;
}

/* As a check, but 1 if a keyword has evaluated the member. `known` may be NULL. */
static int check_member(struct validator *v, const struct object_rule *o,
			const struct property_rule *known, const struct json_node *member,
			struct err *err)
{
	bool is_additional = !known || !known->is_declared;
	int rc = 0;

	if (o->names)
		rc = check(v, o->names,
			   &(struct json_node){.type = JSON_STRING, .text = member->key}, err);
	if (rc == 0 && !is_additional)
		rc = check(v, known->rule, member, err);
	for (size_t i = 0; i < o->pattern_count && rc == 0; i++) {
		const struct pattern_rule *pattern = &o->patterns[i];

		rc = pattern->code ? pattern_search(v, pattern->code, member->key) : 0;
		is_additional &= pattern->code && rc == 0;
		if (rc > 0)
			rc = check(v, pattern->rule, member, err);
	}
	if (rc == 0 && is_additional)
		rc = check(v, o->additional, member, err);
	if (rc < 0)
		return err_add(err, rc, "%s", member->key.data);
	return !is_additional || o->has_additional;
}

static int check_object(struct validator *v, const struct rule *rule,
			const struct json_node *object, struct err *err)
{
	const struct object_rule *o = rule->object;
	bool *is_present = xcalloc(o->property_count, sizeof(*is_present));
	size_t index = 0, required_count = 0;
	int rc = 0;

	for (const struct json_node *member = object->first; member && rc == 0;
	     member = member->next) {
		const struct property_rule *known = property_find(o, member->key);

		rc = check_member(v, o, known, member, err);
		if (rc > 0)
			mark_evaluated(v, object, index);
		rc = MIN(rc, 0);
		if (known && !is_present[known - o->properties]) {
			is_present[known - o->properties] = true;
			required_count += known->is_required;
		}
		index++;
	}
	if (rc == 0 && required_count < o->required_count)
		rc = check_required(o, is_present, json_node_get(rule->json, "required"), err);
	for (size_t i = 0; i < o->dependency_count && rc == 0; i++) {
		const struct dependency_rule *dependency = &o->dependencies[i];

		if (!has_property(o, is_present, dependency->json->key))
			continue;
		if (dependency->json->type == JSON_ARRAY)
			rc = check_required(o, is_present, dependency->json, err);
		else
			rc = check(v, dependency->rule, object, err);
	}
	free(is_present);
	if (rc < 0)
		return rc;
	return check_count(rule, o->members, "minProperties", "maxProperties", object->count, err);
}

/* ---- Subschemas --------------------------------------------------------------------------- */

/* How many of the rules the value fits, up to `enough`; or E_TOO_LARGE. */
static int count_fitting(struct validator *v, struct rule_list list, int enough,
			 const struct json_node *value)
{
	int count = 0;

	for (size_t i = 0; i < list.count && count < enough; i++) {
		int rc = fits(v, list.items[i], value);

		if (rc < 0)
			return rc;
		count += rc;
	}
	return count;
}

static int check_combination(struct validator *v, const struct rule *rule,
			     const struct json_node *value, struct err *err)
{
	const struct combination_rule *c = rule->combination;
	/* Every branch that fits evaluates children, not only the first. */
	const int enough = value == v->evaluation.value ? INT_MAX : 1;
	int rc = c->any.items ? count_fitting(v, c->any, enough, value) : 1;

	if (rc < 1)
		return rc < 0 ? rc : violation(rule, "anyOf", err);
	rc = c->one.items ? count_fitting(v, c->one, 2, value) : 1;
	if (rc != 1)
		return rc < 0 ? rc : violation(rule, "oneOf", err);
	rc = 0;
	for (size_t i = 0; i < c->all.count && rc == 0; i++)
		rc = check(v, c->all.items[i], value, err);
	if (rc == 0 && c->has_negated)
		rc = fits(v, c->negated, value);
	if (rc > 0)
		return violation(rule, "not", err);
	if (rc < 0 || !c->has_condition)
		return rc;
	rc = fits(v, c->condition, value);
	return rc < 0 ? rc : check(v, rc > 0 ? c->then : c->otherwise, value, err);
}

static int check_keywords(struct validator *v, const struct rule *rule,
			  const struct json_node *value, struct err *err)
{
	int rc = rule->target ? check(v, rule->target, value, err) : 0;

	if (rc < 0)
		return rc;
	if (!has_type(value, rule->types)) {
		if (rule->json->type == JSON_FALSE)
			return err_set(err, E_MALFORMED, "is not allowed");
		return violation(rule, "type", err);
	}
	if (rule->values && !is_listed(v, rule->values, value))
		return violation(rule, "enum", err);
	if (rule->constant && !is_listed(v, rule->constant, value))
		return violation(rule, "const", err);
	if (value->type == JSON_STRING)
		rc = check_string(v, rule, value->text, err);
	else if (rule->number && json_type_is_number(value->type))
		rc = check_number(rule, value, err);
	else if (rule->array && value->type == JSON_ARRAY)
		rc = check_array(v, rule, value, err);
	else if (rule->object && value->type == JSON_OBJECT)
		rc = check_object(v, rule, value, err);
	return rc == 0 && rule->combination ? check_combination(v, rule, value, err) : rc;
}

/* Checks the other keywords, and then the children that they have left. The value is not empty. */
static int check_unevaluated(struct validator *v, const struct rule *rule,
			     const struct json_node *value, struct err *err)
{
	const struct evaluation outer = v->evaluation;
	bool *is_evaluated = xcalloc(value->count, sizeof(*is_evaluated));

	v->evaluation = (struct evaluation){value, is_evaluated};

	int rc = check_keywords(v, rule, value, err);
	const struct json_node *child = value->first;

	v->evaluation = outer;
	for (size_t i = 0; rc == 0 && child; i++, child = child->next) {
		mark_evaluated(v, value, i);
		if (is_evaluated[i])
			continue;
		if (value->type == JSON_OBJECT) {
			rc = check(v, rule->unevaluated->properties, child, err);
			if (rc < 0)
				rc = err_add(err, rc, "%s", child->key.data);
		} else {
			rc = check(v, rule->unevaluated->items, child, err);
			if (rc < 0)
				rc = err_add(err, rc, "item %zu", i);
		}
	}
	free(is_evaluated);
	return rc;
}

static int check(struct validator *v, const struct rule *rule, const struct json_node *value,
		 struct err *err)
{
	if (v->depth == DEPTH_MAX || ++v->step_count > STEPS_MAX)
		return E_TOO_LARGE;
	if (!rule)
		return 0;
	v->depth++;

	int rc;

	if (rule->unevaluated && (rule->unevaluated->types & TYPE_BIT(value->type)) && value->first)
		rc = check_unevaluated(v, rule, value, err);
	else
		rc = check_keywords(v, rule, value, err);
	v->depth--;
	return rc;
}
