/* Shared by json_schema.c, and by json_rules.c and json_validate.c, which compile and apply it. */
#ifndef KAVKA_SCHEMA_JSON_SCHEMA_INT_H
#define KAVKA_SCHEMA_JSON_SCHEMA_INT_H

#include "base/java_regex.h"
#include "base/map.h"
#include "json/number.h"
#include "schema/json_schema.h"

#define TYPE_BIT(type) (1u << (type))
#define TYPE_WHOLE_REAL TYPE_BIT(JSON_NULL + 1) /* such as 1.0, which is an integer */
#define TYPES_ALL (~0u)

/* A rule is a subschema with its keywords parsed and its references resolved. NULL stands for one
 * that accepts everything. */
struct rule;

struct rule_list {
	const struct rule **items;
	size_t count;
};

/* The limits of a count, from a pair such as minItems and maxItems. */
struct count_range {
	size_t min, max;
};

/* The values of "enum" or "const", ordered by str_cmp(). */
struct value_set {
	struct str *strings, *others; /* the others as by json_node_write_identity() */
	size_t string_count, other_count;
};

enum bound { BOUND_ABOVE, BOUND_BELOW, BOUND_MIN, BOUND_MAX, BOUND_COUNT };

struct number_rule {
	const struct json_number *bounds[BOUND_COUNT], *divisor;
};

struct array_rule {
	struct rule_list tuple;
	const struct rule *rest, *contains;
	struct count_range items, contained;
	bool is_set, has_rest, has_contains;
};

/* A name that "properties", "required" or a dependency has. */
struct property_rule {
	struct str name;
	const struct rule *rule;
	bool is_declared, is_required;
};

struct pattern_rule {
	const pcre2_code *code; /* NULL: it does not compile */
	const struct rule *rule;
};

/* What the presence of a property demands of its object. */
struct dependency_rule {
	const struct json_node *json; /* its key is the property; an array lists required ones */
	const struct rule *rule;
};

struct object_rule {
	struct property_rule *properties; /* in property_order() */
	struct pattern_rule *patterns;
	struct dependency_rule *dependencies;
	size_t property_count, pattern_count, dependency_count;
	const struct rule *additional, *names;
	size_t required_count; /* of distinct names */
	bool has_additional;
	struct count_range members;
};

struct combination_rule {
	struct rule_list all, any, one; /* without `items`, the keyword is absent */
	const struct rule *negated, *condition, *then, *otherwise;
	bool has_negated, has_condition;
};

/* For the members and items that neither this rule nor a subschema that fits has evaluated. */
struct unevaluated_rule {
	const struct rule *properties, *items;
	unsigned types; /* of the values that one of the two keywords applies to */
};

struct rule {
	struct map_node link;
	const struct json_node *json, *resource;
	struct rule *next;         /* among those that are not compiled yet */
	const struct rule *target; /* of "$ref" */
	unsigned types;            /* of TYPE_BIT() */
	struct count_range length;
	const pcre2_code *pattern;
	/* NULL if there is nothing to check */
	const struct value_set *values, *constant;
	const struct number_rule *number;
	const struct array_rule *array;
	const struct object_rule *object;
	const struct combination_rule *combination;
	const struct unevaluated_rule *unevaluated;
};

/* Begins zeroed, and is filled in by the first validation. */
struct json_rules {
	bool is_compiled;
	const struct rule *root;
	struct arena arena;
	struct map patterns;
	/* for one validation */
	struct arena scratch;
	struct out identity;
	pcre2_match_data *match;
};

/* The rules are a cache, so they change also in a const schema. */
struct json_rules *json_schema_rules(const struct json_schema *s);
void json_rules_compile(struct json_rules *rules, const struct json_schema *s);
void json_rules_fini(struct json_rules *rules);

/* By length first, which decides most comparisons. */
static inline int property_order(struct str a, struct str b)
{
	if (a.len != b.len)
		return a.len < b.len ? -1 : 1;
	return memcmp(a.data, b.data, a.len);
}

#endif
