/* Parses the JSON of an Avro schema into a graph of types. */
#include "base/mem.h"
#include "base/order.h"
#include "schema/avro.h"
#include "schema/avro_number.h"

#include <string.h>

static const char *const kind_words[AVRO_KIND_COUNT] = {
	[AVRO_NULL] = "null",   [AVRO_BOOLEAN] = "boolean", [AVRO_INT] = "int",
	[AVRO_LONG] = "long",   [AVRO_FLOAT] = "float",     [AVRO_DOUBLE] = "double",
	[AVRO_BYTES] = "bytes", [AVRO_STRING] = "string",   [AVRO_RECORD] = "record",
	[AVRO_ENUM] = "enum",   [AVRO_FIXED] = "fixed",     [AVRO_ARRAY] = "array",
	[AVRO_MAP] = "map",     [AVRO_UNION] = "union",
};

/* The parser's position in the schema. Its recursion is bounded by the depth of the JSON tree. */
struct place {
	struct avro_schema *schema;
	const char *space; /* the namespace that encloses it, "" for none */
};

static int type_parse(struct place at, const struct json_node *json, struct avro_type **out,
		      struct err *err);

/* Of pointers to fields, which begin with their name. */
static int field_order(const void *a, const void *b)
{
	return str_order(*(const void *const *)a, *(const void *const *)b);
}

struct avro_schema *avro_schema_new(void)
{
	struct avro_schema *s = xcalloc(1, sizeof(*s));

	arena_init(&s->arena);
	map_init(&s->names);
	return s;
}

void avro_schema_free(struct avro_schema *s)
{
	if (!s)
		return;
	map_fini(&s->names);
	arena_fini(&s->arena);
	free(s);
}

const char *avro_schema_name(const struct avro_schema *s)
{
	if (!s->root)
		return NULL;
	switch (s->root->kind) {
	case AVRO_RECORD:
	case AVRO_ENUM:
	case AVRO_FIXED: return s->root->name;
	default: return NULL;
	}
}

int avro_schema_add_unresolved(struct avro_schema *s, struct str text, struct err *err)
{
	const struct json_node *json;
	struct err why = {0};

	/* Java trims what follows the schema, which covers control characters such as Ctrl-Z. */
	while (text.len > 0 && (uint8_t)text.data[text.len - 1] <= ' ')
		text.len--;
	if (json_tree_parse(&s->arena, text, JSON_SYNTAX_COMMENTS, &json, &why) < 0)
		return err_set(err, E_INVALID, "%s", why.text);
	s->json = json;
	return type_parse((struct place){s, ""}, json, &s->root, err);
}

int avro_schema_add(struct avro_schema *s, struct str text, struct err *err)
{
	const char *undefined = NULL;
	struct avro_type *t;
	int rc = avro_schema_add_unresolved(s, text, err);

	if (rc < 0)
		return rc;
	MAP_FOREACH (&s->names, t, struct avro_type, node) {
		if (t->state == AVRO_UNDEFINED && (!undefined || strcmp(t->name, undefined) < 0))
			undefined = t->name;
	}
	if (undefined)
		return err_set(err, E_INVALID, "no type '%s' is defined here or in a reference",
			       undefined);
	return 0;
}

const struct avro_field *avro_field_find(const struct avro_type *record, struct str name)
{
	const struct str *key = &name;
	struct avro_field **found =
		bsearch(&key, record->by_name, record->count, sizeof(*found), field_order);

	if (found)
		return *found;
	for (size_t i = 0; i < record->count; i++) {
		const struct json_node *aliases = record->fields[i].aliases;

		for (const struct json_node *a = aliases ? aliases->first : NULL; a; a = a->next) {
			if (a->type == JSON_STRING && str_eq(a->text, name))
				return &record->fields[i];
		}
	}
	return NULL;
}

int avro_err_step(struct err *err, int code, struct str step)
{
	if (!err)
		return code;
	if (strlen(err->text) < ERR_TEXT_MAX / 4)
		return err_add(err, code, "%.*s", (int)MIN(step.len, ERR_TEXT_MAX / 4), step.data);
	return strncmp(err->text, "...", 3) == 0 ? code : err_add(err, code, "...");
}

/* ---- Names -------------------------------------------------------------------------------- */

/* Returns the full name. A dotted name is full already, ".Name" has no namespace, and any other
 * name is in `space`. */
static const char *name_full(struct avro_schema *s, const char *name, const char *space)
{
	const char *dot = strrchr(name, '.');

	if (dot == name)
		return name + 1;
	return dot || !*space ? name : arena_printf(&s->arena, "%s.%s", space, name);
}

static struct avro_type *name_find(struct avro_schema *s, const char *full)
{
	struct map_node *node = map_get(&s->names, full, strlen(full));

	return node ? CONTAINER_OF(node, struct avro_type, node) : NULL;
}

static struct avro_type *type_new(struct avro_schema *s, enum avro_kind kind)
{
	struct avro_type *t = arena_zalloc(&s->arena, sizeof(*t));

	t->kind = kind;
	t->name = kind_words[kind];
	return t;
}

/* The type of this name; its definition may follow later. */
static struct avro_type *name_declare(struct avro_schema *s, const char *full)
{
	struct avro_type *t = name_find(s, full);

	if (t)
		return t;
	t = type_new(s, AVRO_RECORD);
	t->state = AVRO_UNDEFINED;
	t->name = full;
	map_put(&s->names, &t->node, full, strlen(full));
	return t;
}

/* ---- Types -------------------------------------------------------------------------------- */

/* A primitive or a named type. A name is resolved in the enclosing namespace, else among the known
 * types without a namespace. */
static struct avro_type *type_reference(struct place at, const char *word)
{
	struct avro_type *t, *global;
	const char *full;

	for (enum avro_kind kind = AVRO_NULL; kind <= AVRO_STRING; kind++) {
		if (strcmp(word, kind_words[kind]) == 0)
			return type_new(at.schema, kind);
	}
	full = name_full(at.schema, word, at.space);
	t = name_find(at.schema, full);
	global = name_find(at.schema, word);
	if ((!t || t->state == AVRO_UNDEFINED) && global && global->state != AVRO_UNDEFINED)
		return global;
	return name_declare(at.schema, full);
}

static int type_union(struct place at, const struct json_node *json, struct avro_type **out,
		      struct err *err)
{
	struct avro_type *t = type_new(at.schema, AVRO_UNION);
	const char **names = arena_array(&at.schema->arena, json->count + 1, sizeof(*names));

	t->branches = arena_array(&at.schema->arena, json->count + 1, sizeof(struct avro_type *));
	for (const struct json_node *item = json->first; item; item = item->next) {
		struct avro_type *branch = NULL;
		int rc = type_parse(at, item, &branch, err);

		if (rc < 0)
			return rc;
		if (branch->kind == AVRO_UNION)
			return err_set(err, E_INVALID, "a union cannot directly contain a union");
		names[t->count] = branch->name;
		t->branches[t->count++] = branch;
	}
	qsort(names, t->count, sizeof(*names), text_order);
	for (size_t i = 1; i < t->count; i++) {
		if (strcmp(names[i - 1], names[i]) == 0)
			return err_set(err, E_INVALID, "a union has %s twice", names[i]);
	}
	*out = t;
	return 0;
}

static int type_record(struct place at, const struct json_node *json, struct avro_type *t,
		       struct err *err)
{
	const struct json_node *fields = json_node_get(json, "fields");
	struct arena *arena = &at.schema->arena;

	if (!json_node_is(fields, JSON_ARRAY))
		return err_set(err, E_INVALID, "record %s has no \"fields\"", t->name);
	t->fields = arena_array(arena, fields->count + 1, sizeof(*t->fields));
	t->by_name = arena_array(arena, fields->count + 1, sizeof(struct avro_field *));
	for (const struct json_node *item = fields->first; item; item = item->next) {
		struct avro_field *field = &t->fields[t->count];
		const struct json_node *aliases = json_node_get(item, "aliases");
		int rc;

		field->name = str_of(json_node_name(json_node_get(item, "name")));
		if (field->name.len == 0)
			return err_set(err, E_INVALID, "record %s: field %zu has no valid \"name\"",
				       t->name, t->count);
		field->json = item;
		field->default_value = json_node_get(item, "default");
		field->aliases = json_node_is(aliases, JSON_ARRAY) ? aliases : NULL;
		rc = type_parse(at, json_node_get(item, "type"), &field->type, err);
		if (rc < 0)
			return avro_err_step(
				err, rc,
				str_of(arena_printf(arena, "%s.%s", t->name, field->name.data)));
		t->by_name[t->count++] = field;
	}
	qsort(t->by_name, t->count, sizeof(struct avro_field *), field_order);
	for (size_t i = 1; i < t->count; i++) {
		if (str_eq(t->by_name[i - 1]->name, t->by_name[i]->name))
			return err_set(err, E_INVALID, "record %s has field %s twice", t->name,
				       t->by_name[i]->name.data);
	}
	return 0;
}

static int type_enum(struct place at, const struct json_node *json, struct avro_type *t,
		     struct err *err)
{
	const struct json_node *symbols = json_node_get(json, "symbols");

	if (!json_node_is(symbols, JSON_ARRAY))
		return err_set(err, E_INVALID, "enum %s has no \"symbols\"", t->name);
	t->symbols = arena_array(&at.schema->arena, symbols->count + 1, sizeof(*t->symbols));
	for (const struct json_node *item = symbols->first; item; item = item->next) {
		t->symbols[t->count] = json_node_name(item);
		if (!t->symbols[t->count])
			return err_set(err, E_INVALID, "enum %s: symbol %zu is not a valid name",
				       t->name, t->count);
		t->count++;
	}
	return 0;
}

/* An attribute that is an int of at least 0, else -1. */
static int32_t attribute_int(const struct json_node *json, const char *key)
{
	const struct json_node *value = json_node_get(json, key);
	int64_t v = 0;

	if (!json_node_is(value, JSON_INTEGER) || avro_number_long(value->text, &v) < 0)
		return -1;
	return v >= 0 && v <= INT32_MAX ? (int32_t)v : -1;
}

/* Decimals are the only logical types that affect how a value is typed. */
static void type_decimal(const struct json_node *json, struct avro_type *t)
{
	const char *logical = json_node_name(json_node_get(json, "logicalType"));
	int32_t precision = attribute_int(json, "precision");
	int32_t scale = json_node_get(json, "scale") ? attribute_int(json, "scale") : 0;
	bool has_scale = logical && strcmp(logical, "decimal") == 0;

	t->is_decimal = has_scale || (logical && strcmp(logical, "big-decimal") == 0);
	if (has_scale && scale >= 0 && scale <= precision) {
		t->precision = precision;
		t->scale = scale;
	}
}

static int type_fixed(const struct json_node *json, struct avro_type *t, struct err *err)
{
	int32_t size = attribute_int(json, "size");

	if (size < 0)
		return err_set(err, E_INVALID, "fixed %s has no valid \"size\"", t->name);
	t->count = (size_t)size;
	type_decimal(json, t);
	return 0;
}

/* Do both describe the same encoding? Named types within them are compared by identity. */
static bool type_equals(const struct avro_type *a, const struct avro_type *b)
{
	size_t branch_count = a->kind == AVRO_UNION ? a->count : a->branches != NULL;

	if (a == b)
		return true;
	if (a->kind != b->kind || a->count != b->count || strcmp(a->name, b->name) != 0 ||
	    a->precision != b->precision || a->scale != b->scale)
		return false;
	for (size_t i = 0; a->fields && i < a->count; i++) {
		if (!str_eq(a->fields[i].name, b->fields[i].name) ||
		    !type_equals(a->fields[i].type, b->fields[i].type))
			return false;
	}
	for (size_t i = 0; a->symbols && i < a->count; i++) {
		if (strcmp(a->symbols[i], b->symbols[i]) != 0)
			return false;
	}
	for (size_t i = 0; i < branch_count; i++) {
		if (!type_equals(a->branches[i], b->branches[i]))
			return false;
	}
	return true;
}

/* A record, enum or fixed. A definition may be repeated, typically by two references that both
 * contain it. */
static int type_named(struct place at, enum avro_kind kind, const struct json_node *json,
		      struct avro_type **out, struct err *err)
{
	struct avro_schema *s = at.schema;
	const char *name = json_node_name(json_node_get(json, "name"));
	const struct json_node *space = json_node_get(json, "namespace");
	struct avro_type *t;
	const char *dot;
	int rc;

	if (json_node_is(space, JSON_STRING))
		at.space = json_node_name(space);
	if (!name || !*name || !at.space)
		return err_set(err, E_INVALID, "%s has no valid \"name\"", kind_words[kind]);
	name = name_full(s, name, at.space);
	if (strlen(name) > AVRO_NAME_BYTES_MAX)
		return err_set(err, E_INVALID, "name '%.40s...' is longer than %d bytes", name,
			       AVRO_NAME_BYTES_MAX);
	dot = strrchr(name, '.');
	at.space = dot ? arena_strndup(&s->arena, name, (size_t)(dot - name)) : "";
	*out = name_declare(s, name);
	if ((*out)->state == AVRO_DEFINING)
		return err_set(err, E_INVALID, "%s is defined within itself", name);
	t = (*out)->state == AVRO_UNDEFINED ? *out : type_new(s, kind);
	t->kind = kind;
	t->name = name;
	t->json = json;
	t->state = AVRO_DEFINING;
	rc = kind == AVRO_RECORD ? type_record(at, json, t, err)
	     : kind == AVRO_ENUM ? type_enum(at, json, t, err)
				 : type_fixed(json, t, err);
	if (rc < 0)
		return rc;
	t->state = AVRO_DEFINED;
	return type_equals(t, *out)
		       ? 0
		       : err_set(err, E_INVALID, "%s has two different definitions", name);
}

/* Arrays and maps. */
static int type_many(struct place at, enum avro_kind kind, const struct json_node *json,
		     struct avro_type **out, struct err *err)
{
	const struct json_node *items = json_node_get(json, kind == AVRO_MAP ? "values" : "items");
	struct avro_type *t = type_new(at.schema, kind);

	t->json = json;
	t->branches = arena_array(&at.schema->arena, 1, sizeof(struct avro_type *));
	*out = t;
	return type_parse(at, items, &t->branches[0], err);
}

static int type_parse(struct place at, const struct json_node *json, struct avro_type **out,
		      struct err *err)
{
	const struct json_node *type = json_node_get(json, "type");
	const char *word = json_node_name(type);

	if (at.schema->arena.total_bytes > AVRO_SCHEMA_BYTES_MAX)
		return err_set(err, E_INVALID, "the schema needs more than %zu MiB of memory",
			       AVRO_SCHEMA_BYTES_MAX >> 20);
	if (json_node_name(json)) {
		*out = type_reference(at, json->text.data);
		return 0;
	}
	if (json_node_is(json, JSON_ARRAY))
		return type_union(at, json, out, err);
	if (!type)
		return err_set(err, E_INVALID, "has no \"type\"");
	if (!word)
		return type_parse(at, type, out, err);
	if (strcmp(word, "record") == 0 || strcmp(word, "error") == 0)
		return type_named(at, AVRO_RECORD, json, out, err);
	if (strcmp(word, "enum") == 0)
		return type_named(at, AVRO_ENUM, json, out, err);
	if (strcmp(word, "fixed") == 0)
		return type_named(at, AVRO_FIXED, json, out, err);
	if (strcmp(word, "array") == 0)
		return type_many(at, AVRO_ARRAY, json, out, err);
	if (strcmp(word, "map") == 0)
		return type_many(at, AVRO_MAP, json, out, err);
	*out = type_reference(at, word);
	if ((*out)->kind <= AVRO_STRING)
		(*out)->json = json;
	if ((*out)->kind == AVRO_BYTES)
		type_decimal(json, *out);
	return 0;
}
