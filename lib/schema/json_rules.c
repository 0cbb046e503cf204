/* Compiles a JSON Schema into rules, so that validation looks up no keyword and no reference. A
 * keyword whose value has the wrong type is ignored. */
#include "schema/json_schema_int.h"

#include "base/mem.h"

#include <stdlib.h>

struct compiled_pattern {
	struct map_node link; /* its key borrows the schema's JSON */
	pcre2_code *code;     /* NULL: invalid */
};

struct compiler {
	const struct json_schema *schema;
	struct json_rules *rules;
	struct arena *arena;
	struct map known; /* of struct rule, by the address of its JSON */
	struct rule *pending;
	const struct json_node *json, *resource; /* of the rule at hand */
	bool is_before_2019;                     /* up to draft 7 */
};

static const struct json_node *keyword(const struct compiler *c, const char *name)
{
	return json_node_get(c->json, name);
}

/* The rule is filled in later, so that a chain of references needs no stack. */
static const struct rule *rule_within(struct compiler *c, const struct json_node *json,
				      const struct json_node *resource)
{
	if (!json_node_is(json, JSON_OBJECT) && !json_node_is(json, JSON_FALSE))
		return NULL;

	struct map_node *link = map_get(&c->known, (const void *)&json, sizeof(void *));

	if (link)
		return CONTAINER_OF(link, struct rule, link);

	struct rule *rule = arena_alloc(c->arena, sizeof(*rule));

	*rule = (struct rule){.json = json,
			      .resource = resource,
			      .next = c->pending,
			      .types = TYPES_ALL,
			      .length.max = SIZE_MAX};
	c->pending = rule;
	map_put(&c->known, &rule->link, (const void *)&rule->json, sizeof(void *));
	return rule;
}

static const struct rule *rule_of(struct compiler *c, const struct json_node *json)
{
	return rule_within(c, json, c->resource);
}

static struct rule_list rule_list_of(struct compiler *c, const struct json_node *array)
{
	struct rule_list list = {0};

	if (!json_node_is(array, JSON_ARRAY))
		return list;
	list.items = (const struct rule **)arena_array(c->arena, array->count + 1, sizeof(void *));
	JSON_FOREACH_ELEMENT (element, array)
		list.items[list.count++] = rule_of(c, element);
	return list;
}

static size_t count_of(const struct json_node *json, size_t absent)
{
	if (!json_node_is_number(json))
		return absent;

	const double count = strtod(json->text.data, NULL);

	return count >= (double)SIZE_MAX ? SIZE_MAX : (size_t)MAX(count, 0.0);
}

static struct count_range range_of(const struct compiler *c, const char *min, const char *max)
{
	return (struct count_range){count_of(keyword(c, min), 0),
				    count_of(keyword(c, max), SIZE_MAX)};
}

static size_t member_count(const struct json_node *object)
{
	return json_node_is(object, JSON_OBJECT) ? object->count : 0;
}

/* ---- Scalars ------------------------------------------------------------------------------ */

static unsigned types_of(const struct json_node *type)
{
	static const struct {
		const char *name;
		unsigned bits;
	} types[] = {
		{"object", TYPE_BIT(JSON_OBJECT)},
		{"array", TYPE_BIT(JSON_ARRAY)},
		{"string", TYPE_BIT(JSON_STRING)},
		{"number", TYPE_BIT(JSON_INTEGER) | TYPE_BIT(JSON_REAL)},
		{"integer", TYPE_BIT(JSON_INTEGER) | TYPE_WHOLE_REAL},
		{"boolean", TYPE_BIT(JSON_TRUE) | TYPE_BIT(JSON_FALSE)},
		{"null", TYPE_BIT(JSON_NULL)},
	};
	unsigned bits = type ? 0 : TYPES_ALL;

	JSON_FOREACH_ELEMENT (element, type)
		bits |= types_of(element);
	for (size_t i = 0; i < ARRAY_LEN(types); i++)
		if (str_is(json_node_string(type), types[i].name))
			bits |= types[i].bits;
	return bits;
}

/* Of `count` siblings. */
static const struct value_set *values_compile(struct compiler *c, const struct json_node *value,
					      size_t count)
{
	struct value_set *set = arena_zalloc(c->arena, sizeof(*set));
	struct out *identity = &c->rules->identity;

	set->strings = arena_array(c->arena, count + 1, sizeof(*set->strings));
	set->others = arena_array(c->arena, count + 1, sizeof(*set->others));
	for (; count > 0; count--, value = value->next) {
		if (value->type == JSON_STRING) {
			set->strings[set->string_count++] = value->text;
			continue;
		}
		out_reset(identity);
		json_node_write_identity(identity, value);
		set->others[set->other_count++] = str_dup(
			c->arena, (struct str){(const char *)identity->data, identity->len});
	}
	qsort(set->strings, set->string_count, sizeof(*set->strings), str_order);
	qsort(set->others, set->other_count, sizeof(*set->others), str_order);
	return set;
}

static const struct json_number *number_of(struct compiler *c, const char *name)
{
	const struct json_node *json = keyword(c, name);

	if (!json_node_is_number(json))
		return NULL;

	const struct json_number number = json_number_of(json->text);

	return arena_memdup(c->arena, &number, sizeof(number));
}

/* In draft 4 the exclusive keywords are booleans that modify the inclusive ones. */
static const struct json_number *exclusive_bound(struct compiler *c, const char *name,
						 const char *inclusive)
{
	return number_of(c, json_node_is(keyword(c, name), JSON_TRUE) ? inclusive : name);
}

static const struct number_rule *number_compile(struct compiler *c)
{
	struct number_rule rule = {
		.bounds = {[BOUND_ABOVE] = exclusive_bound(c, "exclusiveMinimum", "minimum"),
			   [BOUND_BELOW] = exclusive_bound(c, "exclusiveMaximum", "maximum"),
			   [BOUND_MIN] = number_of(c, "minimum"),
			   [BOUND_MAX] = number_of(c, "maximum")},
		.divisor = number_of(c, "multipleOf")};

	if (rule.divisor && (rule.divisor->is_negative || rule.divisor->digit_count == 0))
		rule.divisor = NULL;

	bool is_needed = rule.divisor != NULL;

	for (enum bound b = 0; b < BOUND_COUNT; b++)
		is_needed |= rule.bounds[b] != NULL;
	return is_needed ? arena_memdup(c->arena, &rule, sizeof(rule)) : NULL;
}

static const pcre2_code *pattern_compile(struct compiler *c, struct str regex)
{
	if (!regex.data)
		return NULL;

	struct map_node *known = map_get(&c->rules->patterns, regex.data, regex.len);

	if (known)
		return CONTAINER_OF(known, struct compiled_pattern, link)->code;

	struct compiled_pattern *pattern = arena_zalloc(c->arena, sizeof(*pattern));

	pattern->code = java_regex_new(regex, NULL);
	map_put(&c->rules->patterns, &pattern->link, regex.data, regex.len);
	return pattern->code;
}

/* ---- Containers --------------------------------------------------------------------------- */

/* It is not followed, so it counts as evaluating everything. */
static bool has_dynamic_ref(const struct compiler *c)
{
	return keyword(c, "$dynamicRef") || keyword(c, "$recursiveRef");
}

/* Before 2020-12, a tuple is an array in "items", and "additionalItems" describes the rest. */
static const struct array_rule *array_compile(struct compiler *c)
{
	const struct json_node *items = keyword(c, "items");
	const bool is_tuple = json_node_is(items, JSON_ARRAY);
	const struct json_node *rest = is_tuple ? keyword(c, "additionalItems") : items;
	const struct array_rule rule = {
		.tuple = rule_list_of(c, is_tuple ? items : keyword(c, "prefixItems")),
		.rest = rule_of(c, rest),
		.contains = rule_of(c, keyword(c, "contains")),
		.items = range_of(c, "minItems", "maxItems"),
		.contained = {count_of(keyword(c, "minContains"), 1),
			      count_of(keyword(c, "maxContains"), SIZE_MAX)},
		.is_set = json_node_is(keyword(c, "uniqueItems"), JSON_TRUE),
		.has_rest = rest || has_dynamic_ref(c),
		.has_contains = keyword(c, "contains") != NULL};

	return arena_memdup(c->arena, &rule, sizeof(rule));
}

static int property_rule_order(const void *left, const void *right)
{
	const struct property_rule *a = left, *b = right;

	return property_order(a->name, b->name);
}

/* After the dependencies. */
static void properties_compile(struct compiler *c, struct object_rule *rule)
{
	const struct json_node *declared = keyword(c, "properties");
	const struct json_node *required = keyword(c, "required");
	size_t cap = member_count(declared) + json_node_length(required) + 1, count = 0;

	for (size_t i = 0; i < rule->dependency_count; i++)
		cap += 1 + json_node_length(rule->dependencies[i].json);

	struct property_rule *all = arena_array(c->arena, cap, sizeof(*all));

	JSON_FOREACH_MEMBER (member, declared)
		all[count++] = (struct property_rule){member->key, rule_of(c, member), true, false};
	JSON_FOREACH_ELEMENT (name, required)
		if (name->type == JSON_STRING)
			all[count++] = (struct property_rule){name->text, .is_required = true};
	for (size_t i = 0; i < rule->dependency_count; i++) {
		all[count++] = (struct property_rule){.name = rule->dependencies[i].json->key};
		JSON_FOREACH_ELEMENT (name, rule->dependencies[i].json)
			if (name->type == JSON_STRING)
				all[count++] = (struct property_rule){.name = name->text};
	}
	qsort(all, count, sizeof(*all), property_rule_order);
	rule->properties = all;
	for (size_t i = 0; i < count; i++) {
		if (i == 0 || !str_eq(all[i].name, all[rule->property_count - 1].name)) {
			all[rule->property_count++] = all[i];
			continue;
		}

		struct property_rule *merged = &all[rule->property_count - 1];

		merged->is_required |= all[i].is_required;
		merged->is_declared |= all[i].is_declared;
		if (all[i].is_declared)
			merged->rule = all[i].rule;
	}
	for (size_t i = 0; i < rule->property_count; i++)
		rule->required_count += all[i].is_required;
}

static const struct object_rule *object_compile(struct compiler *c)
{
	const struct json_node *const maps[] = {keyword(c, "dependencies"),
						keyword(c, "dependentRequired"),
						keyword(c, "dependentSchemas")};
	const struct json_node *patterns = keyword(c, "patternProperties");
	const struct json_node *additional = keyword(c, "additionalProperties");
	struct object_rule rule = {.additional = rule_of(c, additional),
				   .has_additional = additional || has_dynamic_ref(c),
				   .names = rule_of(c, keyword(c, "propertyNames")),
				   .members = range_of(c, "minProperties", "maxProperties")};

	rule.patterns = arena_array(c->arena, member_count(patterns), sizeof(*rule.patterns));
	JSON_FOREACH_MEMBER (member, patterns)
		rule.patterns[rule.pattern_count++] =
			(struct pattern_rule){pattern_compile(c, member->key), rule_of(c, member)};
	rule.dependencies = arena_array(
		c->arena, member_count(maps[0]) + member_count(maps[1]) + member_count(maps[2]),
		sizeof(*rule.dependencies));
	for (size_t i = 0; i < ARRAY_LEN(maps); i++)
		JSON_FOREACH_MEMBER (member, maps[i])
			rule.dependencies[rule.dependency_count++] =
				(struct dependency_rule){member, rule_of(c, member)};
	properties_compile(c, &rule);
	return arena_memdup(c->arena, &rule, sizeof(rule));
}

/* ---- Subschemas --------------------------------------------------------------------------- */

static const struct combination_rule *combination_compile(struct compiler *c)
{
	const struct combination_rule rule = {.all = rule_list_of(c, keyword(c, "allOf")),
					      .any = rule_list_of(c, keyword(c, "anyOf")),
					      .one = rule_list_of(c, keyword(c, "oneOf")),
					      .negated = rule_of(c, keyword(c, "not")),
					      .condition = rule_of(c, keyword(c, "if")),
					      .then = rule_of(c, keyword(c, "then")),
					      .otherwise = rule_of(c, keyword(c, "else")),
					      .has_negated = keyword(c, "not") != NULL,
					      .has_condition = keyword(c, "if") != NULL};

	if (!rule.all.items && !rule.any.items && !rule.one.items && !rule.has_negated &&
	    !rule.has_condition)
		return NULL;
	return arena_memdup(c->arena, &rule, sizeof(rule));
}

static const struct unevaluated_rule *unevaluated_compile(struct compiler *c)
{
	const struct json_node *properties = keyword(c, "unevaluatedProperties");
	const struct json_node *items = keyword(c, "unevaluatedItems");

	if (c->is_before_2019 || (!properties && !items))
		return NULL;

	struct unevaluated_rule rule = {.properties = rule_of(c, properties),
					.items = rule_of(c, items)};

	if (properties)
		rule.types |= TYPE_BIT(JSON_OBJECT);
	if (items)
		rule.types |= TYPE_BIT(JSON_ARRAY);
	return arena_memdup(c->arena, &rule, sizeof(rule));
}

static void rule_compile(struct compiler *c, struct rule *rule)
{
	const struct json_node *resource = rule->resource;
	const struct json_node *target =
		json_schema_follow(c->schema, c->arena, rule->json, &resource);

	rule->target = rule_within(c, target, resource);
	if (target && c->is_before_2019)
		return;
	c->json = rule->json;
	c->resource = json_schema_resource(rule->json, rule->resource);

	const struct json_node *values = keyword(c, "enum"), *constant = keyword(c, "const");

	rule->types = rule->json->type == JSON_FALSE ? 0 : types_of(keyword(c, "type"));
	if (json_node_is(values, JSON_ARRAY))
		rule->values = values_compile(c, values->first, values->count);
	if (constant)
		rule->constant = values_compile(c, constant, 1);
	rule->number = number_compile(c);
	rule->length = range_of(c, "minLength", "maxLength");
	rule->pattern = pattern_compile(c, json_node_string(keyword(c, "pattern")));
	if (rule->types & TYPE_BIT(JSON_ARRAY))
		rule->array = array_compile(c);
	if (rule->types & TYPE_BIT(JSON_OBJECT))
		rule->object = object_compile(c);
	rule->combination = combination_compile(c);
	rule->unevaluated = unevaluated_compile(c);
}

void json_rules_compile(struct json_rules *rules, const struct json_schema *s)
{
	const struct json_node *root = json_schema_document(s);
	const char *draft = json_node_name(json_node_get(root, "$schema"));
	struct compiler c = {.schema = s,
			     .rules = rules,
			     .arena = &rules->arena,
			     .is_before_2019 = draft && strstr(draft, "/draft-0")};

	arena_init(&rules->arena);
	arena_init(&rules->scratch);
	out_init(&rules->identity, SIZE_MAX / 2);
	rules->match = pcre2_match_data_create(1, NULL);
	rules->root = rule_within(&c, root, root);
	while (c.pending) {
		struct rule *rule = c.pending;

		c.pending = rule->next;
		rule_compile(&c, rule);
	}
	map_fini(&c.known);
	rules->is_compiled = true;
}

void json_rules_fini(struct json_rules *rules)
{
	struct compiled_pattern *pattern;

	if (!rules->is_compiled)
		return;
	MAP_FOREACH (&rules->patterns, pattern, struct compiled_pattern, link)
		pcre2_code_free(pattern->code);
	map_fini(&rules->patterns);
	pcre2_match_data_free(rules->match);
	out_fini(&rules->identity);
	arena_fini(&rules->scratch);
	arena_fini(&rules->arena);
}
