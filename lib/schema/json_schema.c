#include "schema/json_schema.h"

#include "base/buf.h"
#include "base/hex.h"
#include "base/java_regex.h"
#include "base/map.h"
#include "base/mem.h"
#include "json/load.h"

#define PARTS_MAX 16 /* of one schema: $ref, three combinators, not, enum, const and the types */

struct node {
	struct map_node link;
	json_t *json;
	json_t *resource; /* the enclosing schema that "#" refers to */
	struct shape shape;
	struct node *next; /* in `pending` */
};

struct compiled_pattern {
	struct map_node link; /* its key borrows the schema's JSON */
	pcre2_code *code;     /* NULL: invalid */
};

struct json_schema {
	struct arena arena;
	json_t *owned;     /* array */
	json_t *resources; /* object: by reference name, "$id", their last segment, and "#anchor" */
	struct map nodes;  /* by the address of their JSON */
	struct node *pending;
	const struct shape *root;
	json_t *document; /* of `root` */

	/* caches, which json_schema_search() also changes in a const schema */
	struct map *patterns;
	pcre2_match_data *match;
};

/* Each type with the keywords that imply it where "type" is absent. */
static const struct {
	const char *name, *keywords[10];
} types[] = {
	{"object",
	 {"properties", "required", "additionalProperties", "patternProperties", "minProperties",
	  "maxProperties", "dependencies", "dependentRequired", "dependentSchemas",
	  "unevaluatedProperties"}},
	{"array",
	 {"items", "prefixItems", "additionalItems", "minItems", "maxItems", "uniqueItems",
	  "unevaluatedItems", "minContains", "maxContains"}},
	{"string", {"minLength", "maxLength", "pattern"}},
	{"number", {"minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"}},
	{"integer", {0}},
	{"boolean", {0}},
	{"null", {0}},
};

struct json_schema *json_schema_new(void)
{
	struct json_schema *s = xcalloc(1, sizeof(*s));

	arena_init(&s->arena);
	map_init(&s->nodes);
	s->patterns = arena_alloc(&s->arena, sizeof(*s->patterns));
	map_init(s->patterns);
	s->match = pcre2_match_data_create(1, NULL);
	s->owned = json_array();
	s->resources = json_object();
	return s;
}

void json_schema_free(struct json_schema *s)
{
	struct compiled_pattern *pattern;

	if (!s)
		return;
	MAP_FOREACH (s->patterns, pattern, struct compiled_pattern, link) {
		pcre2_code_free(pattern->code);
		free(pattern);
	}
	map_fini(s->patterns);
	pcre2_match_data_free(s->match);
	json_decref(s->resources);
	json_decref(s->owned);
	map_fini(&s->nodes);
	arena_fini(&s->arena);
	free(s);
}

static const pcre2_code *pattern_compile(struct map *patterns, struct str regex)
{
	struct map_node *known = map_get(patterns, regex.data, regex.len);
	struct compiled_pattern *pattern;

	if (known)
		return CONTAINER_OF(known, struct compiled_pattern, link)->code;
	pattern = xcalloc(1, sizeof(*pattern));
	pattern->code = java_regex_new(regex, NULL);
	map_put(patterns, &pattern->link, regex.data, regex.len);
	return pattern->code;
}

int json_schema_search(const struct json_schema *s, const char *regex, struct str text)
{
	const pcre2_code *code = pattern_compile(s->patterns, str_of(regex));
	int rc;

	if (!code)
		return E_INVALID;
	rc = pcre2_match(code, (PCRE2_SPTR)text.data, text.len, 0, 0, s->match, NULL);
	if (rc == PCRE2_ERROR_NOMATCH)
		return 0;
	return rc < 0 ? E_TOO_LARGE : 1;
}

const struct shape *json_schema_root(const struct json_schema *s)
{
	return s->root;
}

json_t *json_schema_document(const struct json_schema *s)
{
	return s->document;
}

const struct shape *json_schema_shape(const struct json_schema *s, const json_t *subschema)
{
	static const struct shape everything = {.kind = SHAPE_ALL_OF};
	struct map_node *link = map_get(&s->nodes, &subschema, sizeof(json_t *));

	return link ? &CONTAINER_OF(link, struct node, link)->shape : &everything;
}

/* ---- References --------------------------------------------------------------------------- */

static const char *last_segment(const char *uri)
{
	const char *slash = strrchr(uri, '/');

	return slash ? slash + 1 : uri;
}

static void resource_add(struct json_schema *s, const char *uri, json_t *json)
{
	json_object_set(s->resources, uri, json);
	if (!json_object_get(s->resources, last_segment(uri)))
		json_object_set(s->resources, last_segment(uri), json);
}

/* The recursion is bounded by jansson's limit on nesting. */
static void resources_collect(struct json_schema *s, json_t *json)
{
	const char *id = json_string_value(json_object_get(json, "$id"));
	const char *anchor = json_string_value(json_object_get(json, "$anchor"));
	const char *key;
	json_t *child;
	size_t index;

	if (!id)
		id = json_string_value(json_object_get(json, "id"));
	if (id)
		resource_add(s, id, json);
	if (anchor)
		resource_add(s, arena_printf(&s->arena, "#%s", anchor), json);
	json_object_foreach(json, key, child) resources_collect(s, child);
	json_array_foreach(json, index, child) resources_collect(s, child);
}

/* Follows a JSON pointer in a URI fragment (RFC 6901). */
static json_t *pointer_follow(struct arena *arena, json_t *json, const char *pointer)
{
	char *token = arena_alloc(arena, strlen(pointer) + 1);

	while (json && *pointer == '/') {
		size_t len = 0;

		for (pointer++; *pointer && *pointer != '/'; pointer++) {
			if (pointer[0] == '~' && (pointer[1] == '0' || pointer[1] == '1')) {
				token[len++] = *++pointer == '0' ? '~' : '/';
			} else if (pointer[0] == '%' && hex_byte(pointer + 1) >= 0) {
				token[len++] = (char)hex_byte(pointer + 1);
				pointer += 2;
			} else {
				token[len++] = *pointer;
			}
		}
		token[len] = '\0';
		json = json_is_array(json) ? json_array_get(json, strtoul(token, NULL, 10))
					   : json_object_get(json, token);
	}
	return json;
}

/* Replaces *resource with the one that contains the result. NULL: not found. */
static json_t *reference_resolve(const struct json_schema *s, struct arena *arena, const char *ref,
				 json_t **resource)
{
	size_t len = strcspn(ref, "#");
	const char *uri = len > 0 ? arena_strndup(arena, ref, len) : "";

	if (len > 0) {
		*resource = json_object_get(s->resources, uri);
		if (!*resource)
			*resource = json_object_get(s->resources, last_segment(uri));
	}
	if (!ref[len] || !ref[len + 1])
		return *resource;
	if (ref[len + 1] == '/')
		return pointer_follow(arena, *resource, ref + len + 1);
	return json_object_get(s->resources, ref + len);
}

json_t *json_schema_follow(const struct json_schema *s, struct arena *arena, json_t *subschema,
			   json_t **resource)
{
	const char *ref = json_string_value(json_object_get(subschema, "$ref"));
	json_t *own = subschema, *target;

	if (!ref)
		return NULL;
	/* Before draft 2019-09, an "$id" beside "$ref" has no effect. */
	target = reference_resolve(s, arena, ref, resource);
	if (!target && json_is_string(json_object_get(subschema, "$id")))
		target = reference_resolve(s, arena, ref, &own);
	if (!*resource)
		*resource = target;
	return target;
}

json_t *json_schema_resource(json_t *subschema, json_t *enclosing)
{
	const char *id = json_string_value(json_object_get(subschema, "$id"));

	if (id && *id && !strchr(id, '#') && !json_is_string(json_object_get(subschema, "$ref")) &&
	    (json_object_get(subschema, "$defs") || json_object_get(subschema, "definitions")))
		return subschema;
	return enclosing;
}

/* ---- Shapes ------------------------------------------------------------------------------- */

/* The shape is filled in later, so that a chain of references needs no stack. */
static struct shape *shape_of(struct json_schema *s, json_t *json, json_t *resource)
{
	struct map_node *link = map_get(&s->nodes, &json, sizeof(json_t *));
	struct node *node;

	if (link)
		return &CONTAINER_OF(link, struct node, link)->shape;
	node = arena_zalloc(&s->arena, sizeof(*node));
	*node = (struct node){.json = json, .resource = resource, .next = s->pending};
	s->pending = node;
	map_put(&s->nodes, &node->link, &node->json, sizeof(json_t *));
	return &node->shape;
}

static struct shape *shape_new(struct json_schema *s, enum shape_kind kind, json_t *json,
			       size_t part_count)
{
	struct shape *shape = arena_zalloc(&s->arena, sizeof(*shape));

	*shape = (struct shape){.kind = kind, .json = json, .part_count = part_count, .schema = s};
	shape->parts = arena_array(&s->arena, part_count + 1, sizeof(struct shape *));
	return shape;
}

static const struct shape *shape_of_type(struct json_schema *s, json_t *json, const char *name)
{
	for (size_t i = 0; name && i < ARRAY_LEN(types); i++) {
		if (strcmp(name, types[i].name) == 0) {
			struct shape *shape = shape_new(s, SHAPE_TYPE, json, 0);

			shape->type = types[i].name;
			return shape;
		}
	}
	return NULL;
}

static int node_types(struct json_schema *s, json_t *json, struct shape *all, struct err *err)
{
	json_t *type = json_object_get(json, "type");
	struct shape *any;

	for (size_t i = 0; !type && i < ARRAY_LEN(types); i++) {
		bool is_implied = false;

		for (size_t k = 0; k < ARRAY_LEN(types[i].keywords) && types[i].keywords[k]; k++)
			is_implied |= json_object_get(json, types[i].keywords[k]) != NULL;
		if (is_implied)
			all->parts[all->part_count++] = shape_of_type(s, json, types[i].name);
	}
	if (!type)
		return 0;
	any = shape_new(s, SHAPE_ANY_OF, json, json_is_array(type) ? json_array_size(type) : 1);
	for (size_t i = 0; i < any->part_count; i++) {
		const char *name =
			json_string_value(json_is_array(type) ? json_array_get(type, i) : type);

		any->parts[i] = shape_of_type(s, json, name);
		if (!any->parts[i])
			return err_set(err, E_INVALID, "\"type\": '%s' is not a JSON Schema type",
				       name ? name : "a value that is not a string");
	}
	all->parts[all->part_count++] = any->part_count == 1 ? any->parts[0] : any;
	return 0;
}

static int node_combinators(struct json_schema *s, const struct node *node, struct shape *all,
			    struct err *err)
{
	static const char *const keywords[] = {"allOf", "anyOf", "oneOf"};
	json_t *negated = json_object_get(node->json, "not");
	struct shape *shape;

	for (size_t k = 0; k < ARRAY_LEN(keywords); k++) {
		json_t *list = json_object_get(node->json, keywords[k]);

		if (!list)
			continue;
		if (!json_is_array(list))
			return err_set(err, E_INVALID, "\"%s\" is not an array", keywords[k]);
		shape = shape_new(s, k ? SHAPE_ANY_OF : SHAPE_ALL_OF, list, json_array_size(list));
		shape->is_one_of = strcmp(keywords[k], "oneOf") == 0;
		for (size_t i = 0; i < shape->part_count; i++)
			shape->parts[i] = shape_of(s, json_array_get(list, i), node->resource);
		all->parts[all->part_count++] = shape;
	}
	if (negated) {
		shape = shape_new(s, SHAPE_NOT, negated, 1);
		shape->parts[0] = shape_of(s, negated, node->resource);
		all->parts[all->part_count++] = shape;
	}
	return 0;
}

static int node_values(struct json_schema *s, json_t *json, struct shape *all, struct err *err)
{
	json_t *values = json_object_get(json, "enum"), *constant = json_object_get(json, "const");

	if (values && !json_is_array(values))
		return err_set(err, E_INVALID, "\"enum\" is not an array");
	if (values)
		all->parts[all->part_count++] = shape_new(s, SHAPE_ENUM, values, 0);
	if (constant) {
		values = json_pack("[O]", constant);
		json_array_append_new(s->owned, values);
		all->parts[all->part_count++] = shape_new(s, SHAPE_ENUM, values, 0);
	}
	return 0;
}

/* Queues the subschemas of objects and arrays. */
static int node_children(struct json_schema *s, const struct node *node, struct err *err)
{
	static const char *const maps[] = {"properties", "patternProperties", "dependentSchemas",
					   "dependencies"};
	static const char *const others[] = {
		"additionalProperties", "unevaluatedProperties", "items",
		"prefixItems",          "additionalItems",       "unevaluatedItems"};
	const char *key;
	json_t *child;
	size_t index;

	for (size_t k = 0; k < ARRAY_LEN(maps); k++) {
		json_t *map = json_object_get(node->json, maps[k]);

		if (map && !json_is_object(map))
			return err_set(err, E_INVALID, "\"%s\" is not an object", maps[k]);
		json_object_foreach(map, key, child)
		{
			if (!json_is_array(child) || strcmp(maps[k], "dependencies") != 0)
				shape_of(s, child, node->resource);
		}
	}
	for (size_t k = 0; k < ARRAY_LEN(others); k++) {
		json_t *value = json_object_get(node->json, others[k]);

		if (value && !json_is_array(value))
			shape_of(s, value, node->resource);
		json_array_foreach(value, index, child) shape_of(s, child, node->resource);
	}
	return 0;
}

static int node_expand(struct json_schema *s, struct node *node, struct err *err)
{
	const char *ref = json_string_value(json_object_get(node->json, "$ref"));
	const struct shape *parts[PARTS_MAX];
	struct shape all = {.kind = SHAPE_ALL_OF, .parts = parts, .schema = s};
	int rc;

	if (json_is_boolean(node->json)) {
		node->shape.kind = json_is_true(node->json) ? SHAPE_ALL_OF : SHAPE_ANY_OF;
		return 0;
	}
	if (!json_is_object(node->json))
		return err_set(err, E_INVALID, "a schema must be an object or a boolean");
	if (ref) {
		json_t *resource = node->resource;
		json_t *target = json_schema_follow(s, &s->arena, node->json, &resource);

		if (!target)
			return err_set(err, E_INVALID,
				       "\"$ref\": '%s' is not in the schema or its references",
				       ref);
		parts[all.part_count++] = shape_of(s, target, resource);
	}
	node->resource = json_schema_resource(node->json, node->resource);
	rc = node_types(s, node->json, &all, err);
	if (rc == 0)
		rc = node_values(s, node->json, &all, err);
	if (rc == 0)
		rc = node_combinators(s, node, &all, err);
	if (rc == 0)
		rc = node_children(s, node, err);
	all.parts = arena_memdup(&s->arena, parts, all.part_count * sizeof(struct shape *));
	node->shape = all.part_count == 1 && !ref ? *parts[0] : all;
	return rc;
}

int json_schema_add(struct json_schema *s, const char *name, const char *text, struct err *err)
{
	json_error_t why;
	json_t *json = json_load_str(
		str_of(text), JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, &why);
	int rc = 0;

	if (!json)
		return err_set(err, E_INVALID, "line %d, column %d: %s", why.line, why.column,
			       why.text);
	json_array_append_new(s->owned, json);
	resources_collect(s, json);
	if (name) {
		resource_add(s, name, json);
		return 0;
	}
	s->document = json;
	s->root = shape_of(s, json, json);
	while (s->pending && rc == 0) {
		struct node *node = s->pending;

		s->pending = node->next;
		rc = node_expand(s, node, err);
	}
	return rc;
}
