#include "registry/canonical.h"

#include "json/write.h"
#include "schema/plain.h"
#include "schema/protobuf_lexer.h"

#include <stdlib.h>

/* The recursion is bounded by the depth of the JSON tree. */
struct writer {
	struct arena *arena;
	struct out out;
	bool normalize;
	struct map *definitions; /* NULL: not collected */
};

struct member {
	const struct json_node *json;
	size_t index;
};

static void write_json(struct writer *w, const struct json_node *json);
static void write_avro(struct writer *w, const struct json_node *json, const char *space);

static bool is_among(struct str word, const char *const *words)
{
	while (*words && !str_is(word, *words))
		words++;
	return *words;
}

static int member_order(const void *a, const void *b)
{
	const struct member *x = a, *y = b;
	int order = str_cmp(x->json->key, y->json->key);

	return order ? order : (x->index > y->index) - (x->index < y->index);
}

static void write_separator(struct writer *w)
{
	uint8_t last = w->out.data[w->out.len - 1];

	if (last != '{' && last != '[')
		out_byte(&w->out, ',');
}

static void write_key(struct writer *w, struct str key)
{
	write_separator(w);
	json_write_string(&w->out, key);
	out_byte(&w->out, ':');
}

static void write_member(struct writer *w, const struct json_node *object, const char *key)
{
	const struct json_node *member = json_node_get(object, key);

	if (!member)
		return;
	write_key(w, member->key);
	write_json(w, member);
}

static void write_members_except(struct writer *w, const struct json_node *object,
				 const char *const *keys)
{
	struct member *members = arena_array(w->arena, object->count + 1, sizeof(*members));
	size_t count = 0;

	for (const struct json_node *m = object->first; m; m = m->next)
		if (!is_among(m->key, keys)) {
			members[count] = (struct member){m, count};
			count++;
		}
	if (w->normalize)
		qsort(members, count, sizeof(*members), member_order);
	for (size_t i = 0; i < count; i++) {
		write_key(w, members[i].json->key);
		write_json(w, members[i].json);
	}
}

static void write_json(struct writer *w, const struct json_node *json)
{
	switch (json->type) {
	case JSON_OBJECT:
		out_byte(&w->out, '{');
		write_members_except(w, json, (const char *[]){NULL});
		out_byte(&w->out, '}');
		break;
	case JSON_ARRAY:
		out_byte(&w->out, '[');
		for (const struct json_node *item = json->first; item; item = item->next) {
			write_separator(w);
			write_json(w, item);
		}
		out_byte(&w->out, ']');
		break;
	case JSON_STRING: json_write_string(&w->out, json->text); break;
	case JSON_TRUE: out_text(&w->out, "true"); break;
	case JSON_FALSE: out_text(&w->out, "false"); break;
	case JSON_NULL: out_text(&w->out, "null"); break;
	default: out_bytes(&w->out, json->text.data, json->text.len); break;
	}
}

/* ---- Avro --------------------------------------------------------------------------------- */

/* A name in the enclosing namespace is written without it, unless it would be a type's keyword. */
static void write_avro_name(struct writer *w, const char *name, const char *space)
{
	static const char *const keywords[] = {
		"null",   "boolean", "int",  "long",  "float", "double", "bytes", "string",
		"record", "error",   "enum", "fixed", "array", "map",    "",      NULL};
	const char *dot = strrchr(name, '.');

	if (dot && *space && str_is((struct str){name, (size_t)(dot - name)}, space) &&
	    !is_among(str_of(dot + 1), keywords))
		name = dot + 1;
	json_write_string(&w->out, str_of(name));
}

static void write_avro_field(struct writer *w, const struct json_node *field, const char *space)
{
	const char *order = json_node_name(json_node_get(field, "order"));

	if (field->type != JSON_OBJECT) {
		write_json(w, field);
		return;
	}
	out_byte(&w->out, '{');
	write_member(w, field, "name");
	write_key(w, STR_LIT("type"));
	write_avro(w, json_node_get(field, "type"), space);
	write_member(w, field, "doc");
	write_member(w, field, "default");
	if (!order || strcmp(order, "ascending") != 0)
		write_member(w, field, "order");
	write_member(w, field, "aliases");
	write_members_except(
		w, field,
		(const char *[]){"name", "type", "doc", "default", "order", "aliases", NULL});
	out_byte(&w->out, '}');
}

static void definition_add(struct writer *w, const struct json_node *json, const char *space,
			   const char *name)
{
	const char *full = *space ? arena_printf(w->arena, "%s.%s", space, name) : name;
	struct avro_definition *definition;

	if (map_get(w->definitions, full, strlen(full)))
		return;
	definition = arena_zalloc(w->arena, sizeof(*definition));
	definition->space = space;
	definition->json = json;
	map_put(w->definitions, &definition->node, full, strlen(full));
}

static void write_avro_named(struct writer *w, const struct json_node *json, const char *name,
			     const char *outer_space)
{
	const struct json_node *fields = json_node_get(json, "fields");
	const char *space = json_node_name(json_node_get(json, "namespace"));
	const char *dot = strrchr(name, '.');
	bool is_record = is_among(str_of(json_node_name(json_node_get(json, "type"))),
				  (const char *[]){"record", "error", NULL});

	if (dot) {
		space = arena_strndup(w->arena, name, (size_t)(dot - name));
		name = dot[1] ? dot + 1 : name;
	} else if (!space) {
		space = outer_space;
	}
	if (w->definitions)
		definition_add(w, json, space, name);
	write_key(w, STR_LIT("name"));
	json_write_string(&w->out, str_of(name));
	if (strcmp(space, outer_space) != 0) {
		write_key(w, STR_LIT("namespace"));
		json_write_string(&w->out, str_of(space));
	}
	write_member(w, json, "doc");
	if (is_record && json_node_is(fields, JSON_ARRAY)) {
		out_text(&w->out, ",\"fields\":[");
		for (const struct json_node *field = fields->first; field; field = field->next) {
			write_separator(w);
			write_avro_field(w, field, space);
		}
		out_byte(&w->out, ']');
	}
	write_member(w, json, "symbols");
	write_member(w, json, "size");
	write_member(w, json, "default");
	write_members_except(w, json,
			     (const char *[]){"type", "name", "namespace", "doc", "fields",
					      "symbols", "size", "default", "aliases", NULL});
	write_member(w, json, "aliases");
}

static void write_avro_object(struct writer *w, const struct json_node *json, const char *space)
{
	static const char *const named[] = {"record", "error", "enum", "fixed", NULL};
	const struct json_node *type = json_node_get(json, "type");
	const char *name = json_node_name(json_node_get(json, "name"));
	struct str word = str_of(json_node_name(type));
	const char *inner = str_is(word, "array") ? "items" : str_is(word, "map") ? "values" : NULL;

	out_text(&w->out, "{\"type\":");
	write_avro(w, type, space);
	if (name && is_among(word, named)) {
		write_avro_named(w, json, name, space);
	} else {
		if (inner) {
			write_key(w, str_of(inner));
			write_avro(w, json_node_get(json, inner), space);
		}
		write_members_except(w, json, (const char *[]){"type", inner, NULL});
	}
	out_byte(&w->out, '}');
}

/* "type" may be repeated: the canonical form must be its own canonical form. */
static bool has_only_type(const struct json_node *object)
{
	const struct json_node *member = object->first;

	while (member && str_is(member->key, "type"))
		member = member->next;
	return !member;
}

static void write_avro(struct writer *w, const struct json_node *json, const char *space)
{
	if (!json) {
		out_text(&w->out, "null");
	} else if (json_node_name(json)) {
		write_avro_name(w, json->text.data, space);
	} else if (json->type == JSON_ARRAY) {
		out_byte(&w->out, '[');
		for (const struct json_node *branch = json->first; branch; branch = branch->next) {
			write_separator(w);
			write_avro(w, branch, space);
		}
		out_byte(&w->out, ']');
	} else if (!json_node_get(json, "type")) {
		write_json(w, json);
	} else if (has_only_type(json)) {
		write_avro(w, json_node_get(json, "type"), space);
	} else {
		write_avro_object(w, json, space);
	}
}

/* ---- Texts -------------------------------------------------------------------------------- */

static int write_tokens(struct writer *w, const char *text)
{
	struct err err = {0};
	struct lexer lexer;

	/* A descriptor in base64 has no tokens: "//" in it is not a comment. */
	if (plain_unbase64(str_of(text), &w->out, NULL) == 0)
		return E_INVALID;
	out_reset(&w->out);
	for (lexer_init(&lexer, text, &err); lexer.kind != TOKEN_END; lexer_next(&lexer))
		out_printf(&w->out, "%.*s ", STR(lexer.token));
	return lexer.rc;
}

static int write_text(struct writer *w, enum schema_kind kind, const char *text)
{
	struct str trimmed = str_of(text);
	const struct json_node *json;
	int rc;

	if (kind == SCHEMA_PROTOBUF)
		return write_tokens(w, text);
	while (trimmed.len > 0 && (uint8_t)text[trimmed.len - 1] <= ' ')
		trimmed.len--;
	rc = json_tree_parse(w->arena, trimmed, JSON_SYNTAX_COMMENTS, &json, NULL);
	if (rc == 0 && kind == SCHEMA_AVRO)
		write_avro(w, json, "");
	else if (rc == 0)
		write_json(w, json);
	return rc;
}

const char *canonical_text(struct arena *arena, enum schema_kind kind, const char *text,
			   bool normalize)
{
	struct writer w = {.arena = arena, .normalize = normalize};

	out_init(&w.out, SIZE_MAX / 2);
	if (write_text(&w, kind, text) == 0 && w.out.len > 0)
		text = arena_strndup(arena, (const char *)w.out.data, w.out.len);
	out_fini(&w.out);
	return text;
}

void canonical_avro_definitions(struct arena *arena, const char *text, struct map *definitions)
{
	struct writer w = {.arena = arena, .definitions = definitions};

	out_init(&w.out, SIZE_MAX / 2);
	write_text(&w, SCHEMA_AVRO, text);
	out_fini(&w.out);
}
