/* Writes a tree as a FileDescriptorProto. */
#include "schema/protobuf_descriptor.h"
#include "schema/protobuf_schema_int.h"
#include "schema/protobuf_symbols.h"
#include "schema/protobuf_wire.h"

#include <ctype.h>
#include <stdlib.h>

struct serializer {
	const struct protobuf_tree *tree;
	struct protobuf_symbols *symbols;
};

/* The descriptor of a file or a message, while its children are written. */
struct scope {
	const char *name;
	bool is_file;
	struct out body;
	/* Parts that must follow the others of their kind: the messages of maps and groups, so that
	 * declared ones keep their indexes, and the oneofs of proto3's optional fields. */
	struct out implied;
	int32_t oneof_count, synthetic_count;
};

/* Where a field is declared. */
struct field_place {
	const char *extendee; /* NULL: it is not an extension */
	int32_t oneof_index;  /* -1: none */
};

static void put_scope(const struct serializer *s, struct out *out, const char *outer,
		      const struct protobuf_node *node);

/* ---- The wire format ---------------------------------------------------------------------- */

static struct out message_new(void)
{
	struct out out;

	out_init(&out, SIZE_MAX / 2);
	return out;
}

static void put_int(struct out *out, uint32_t number, int64_t value)
{
	wire_put_varint(out, number << 3 | WIRE_VARINT);
	wire_put_varint(out, (uint64_t)value);
}

static void put_bytes(struct out *out, uint32_t number, const void *data, size_t len)
{
	wire_put_varint(out, number << 3 | WIRE_LEN);
	wire_put_varint(out, len);
	if (len > 0)
		out_bytes(out, data, len);
}

static void put_text(struct out *out, uint32_t number, const char *text)
{
	put_bytes(out, number, text, strlen(text));
}

/* Takes `message`. */
static void put_message(struct out *out, uint32_t number, struct out *message)
{
	put_bytes(out, number, message->data, message->len);
	out_fini(message);
}

/* ---- Options ------------------------------------------------------------------------------ */

static void put_members(struct out *out, const struct descriptor_option *message,
			const struct protobuf_node *parent);

/* A value of the wrong type is left out. */
static void put_value(struct out *out, const struct descriptor_option *field,
		      const struct protobuf_node *value)
{
	if (value->shape == OPTION_LIST) {
		NODE_FOREACH (item, value)
			put_value(out, field, item);
	} else if (field->fields) {
		struct out members = message_new();

		put_members(&members, field, value);
		put_message(out, field->number, &members);
	} else if (field->words) {
		for (size_t i = 0; value->shape < OPTION_PATH && field->words[i]; i++) {
			if (str_is(value->value, field->words[i]))
				put_int(out, field->number, (int64_t)i);
		}
	} else if (value->shape == OPTION_STRING) {
		put_bytes(out, field->number, value->value.data, value->value.len);
	}
}

/* The paths `a.x = 1, a.y = 2` set one message. */
static void put_members(struct out *out, const struct descriptor_option *message,
			const struct protobuf_node *parent)
{
	for (const struct descriptor_option *field = message->fields; field->name; field++) {
		struct out joined = message_new();

		NODE_FOREACH (option, parent) {
			if (option->kind != NODE_OPTION ||
			    descriptor_option_find(message, option) != field)
				continue;
			if (field->fields && !field->is_repeated)
				put_members(&joined, field, option);
			else
				put_value(out, field, option);
		}
		if (joined.len > 0)
			put_bytes(out, field->number, joined.data, joined.len);
		out_fini(&joined);
	}
}

static void put_options(struct out *out, const struct protobuf_node *node)
{
	const struct descriptor_option *message = descriptor_options_of(node->kind);
	struct out options = message_new();

	put_members(&options, message, node);
	if (options.len > 0)
		put_bytes(out, message->number, options.data, options.len);
	out_fini(&options);
}

/* Gives the beginning of a declaration's descriptor. */
static struct out declaration_new(const char *name, const struct protobuf_node *node)
{
	struct out out = message_new();

	put_text(&out, ANY_NAME, name);
	put_options(&out, node);
	return out;
}

/* ---- Fields ------------------------------------------------------------------------------- */

static const char *type_name_of(const struct serializer *s, const char *scope, const char *name)
{
	const struct protobuf_symbol *type = protobuf_symbols_type(s->symbols, scope, name);

	return type ? type->name : name;
}

static void put_type(const struct serializer *s, struct out *out, const char *scope,
		     const char *name, bool is_group)
{
	enum protobuf_type scalar = protobuf_type_of(str_of(name));

	if (scalar != PROTOBUF_UNKNOWN) {
		put_int(out, FIELD_TYPE, scalar);
		return;
	}

	const struct protobuf_symbol *type = protobuf_symbols_type(s->symbols, scope, name);

	if (is_group)
		put_int(out, FIELD_TYPE, PROTOBUF_GROUP);
	else if (type)
		put_int(out, FIELD_TYPE,
			type->node->kind == NODE_ENUM ? PROTOBUF_ENUM : PROTOBUF_MESSAGE);
	put_text(out, FIELD_TYPE_NAME, type ? type->name : name);
}

static uint32_t scope_message_number(const struct scope *scope)
{
	return scope->is_file ? FILE_MESSAGE_TYPE : MESSAGE_NESTED_TYPE;
}

/* Declares the entry message of a map, and makes it the type of `field`. */
static void put_map_entry(const struct serializer *s, struct scope *scope, struct out *field,
			  const struct protobuf_node *map)
{
	struct arena *arena = s->symbols->arena;
	const char *name =
		arena_printf(arena, "%sEntry", protobuf_camel_case(arena, map->name, true));
	struct protobuf_node entry = {.kind = NODE_MESSAGE, .name = name};
	struct protobuf_node parts[] = {
		{.kind = NODE_FIELD, .name = "key", .number = 1, .type = map->key_type},
		{.kind = NODE_FIELD, .name = "value", .number = 2, .type = map->type},
		{.kind = NODE_OPTION,
		 .name = "map_entry",
		 .shape = OPTION_WORD,
		 .value = STR_LIT("true")},
	};
	struct out body = message_new();

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		protobuf_node_append(&entry, &parts[i]);
	put_scope(s, &body, scope->name, &entry);
	put_message(&scope->implied, scope_message_number(scope), &body);
	put_int(field, FIELD_TYPE, PROTOBUF_MESSAGE);
	put_text(field, FIELD_TYPE_NAME, arena_printf(arena, "%s.%s", scope->name, name));
}

/* A descriptor has integers in decimal, and bytes with the escapes of a string literal. */
static void put_default(struct out *out, const struct protobuf_node *field,
			const struct protobuf_node *option)
{
	struct out text = message_new();
	const char *digits = option->value.data + (*option->value.data == '-');

	if (option->shape == OPTION_NUMBER && digits[0] == '0' && digits[1] &&
	    !strchr(digits, '.')) {
		out_printf(&text, "%.*s%llu", (int)(digits - option->value.data),
			   option->value.data, strtoull(digits, NULL, 0));
	} else if (strcmp(field->type, "bytes") == 0) {
		for (size_t i = 0; i < option->value.len; i++)
			out_printf(&text, "\\%03o", (uint8_t)option->value.data[i]);
	} else {
		out_bytes(&text, option->value.data, option->value.len);
	}
	put_message(out, FIELD_DEFAULT_VALUE, &text);
}

static void put_pseudo_options(struct out *out, const struct protobuf_node *field)
{
	const struct protobuf_node *value = protobuf_node_option(field, "default");
	const struct protobuf_node *json_name = protobuf_node_option(field, "json_name");

	if (value && value->shape < OPTION_PATH)
		put_default(out, field, value);
	if (json_name && json_name->shape < OPTION_PATH)
		put_text(out, FIELD_JSON_NAME, json_name->value.data);
}

static void put_synthetic_oneof(const struct serializer *s, struct scope *scope, struct out *field,
				const char *name)
{
	struct out oneof = message_new();

	put_text(&oneof, ANY_NAME, arena_printf(s->symbols->arena, "_%s", name));
	put_message(&scope->implied, MESSAGE_ONEOF_DECL, &oneof);
	put_int(field, FIELD_ONEOF_INDEX, scope->oneof_count + scope->synthetic_count++);
}

static void put_field(const struct serializer *s, struct scope *scope, struct field_place place,
		      const struct protobuf_node *node)
{
	char *name = arena_strdup(s->symbols->arena, node->name);
	enum protobuf_label label = node->key_type ? LABEL_REPEATED : node->label;

	if (node->kind == NODE_GROUP) {
		struct out body = message_new();

		for (char *p = name; *p; p++)
			*p = (char)tolower((uint8_t)*p);
		put_scope(s, &body, scope->name, node->last);
		put_message(&scope->implied, scope_message_number(scope), &body);
	}

	struct out field = declaration_new(name, node);

	put_int(&field, FIELD_NUMBER, node->number);
	put_int(&field, FIELD_LABEL, label == LABEL_NONE ? LABEL_OPTIONAL : label);
	if (node->key_type)
		put_map_entry(s, scope, &field, node);
	else
		put_type(s, &field, scope->name, node->type,
			 node->kind == NODE_GROUP || node->is_delimited);
	put_pseudo_options(&field, node);
	if (place.oneof_index >= 0) {
		put_int(&field, FIELD_ONEOF_INDEX, place.oneof_index);
	} else if (s->tree->edition == EDITION_PROTO3 && label == LABEL_OPTIONAL) {
		put_int(&field, FIELD_PROTO3_OPTIONAL, true);
		if (!place.extendee)
			put_synthetic_oneof(s, scope, &field, name);
	}
	if (!place.extendee) {
		put_message(&scope->body, MESSAGE_FIELD, &field);
		return;
	}
	put_text(&field, FIELD_EXTENDEE, place.extendee);
	put_message(&scope->body, scope->is_file ? FILE_EXTENSION : MESSAGE_EXTENSION, &field);
}

static void put_fields(const struct serializer *s, struct scope *scope, struct field_place place,
		       const struct protobuf_node *block)
{
	NODE_FOREACH (field, block) {
		if (field->kind != NODE_OPTION)
			put_field(s, scope, place, field);
	}
}

/* ---- Types and files ---------------------------------------------------------------------- */

static void put_ranges(struct out *out, const struct protobuf_node *type,
		       const struct protobuf_node *ranges)
{
	bool is_enum = type->kind == NODE_ENUM;

	for (const struct protobuf_node *r = ranges->first; r && r->kind == NODE_RANGE;
	     r = r->next) {
		if (r->name) {
			put_text(out, is_enum ? ENUM_RESERVED_NAME : MESSAGE_RESERVED_NAME,
				 r->name);
			continue;
		}

		struct out range = message_new();

		put_int(&range, RANGE_START, r->number);
		if (is_enum) {
			put_int(&range, RANGE_END, r->last_number);
			put_message(out, ENUM_RESERVED_RANGE, &range);
			continue;
		}
		put_int(&range, RANGE_END, MIN(r->last_number, PROTOBUF_NUMBER_MAX) + 1);
		put_message(out,
			    ranges->kind == NODE_RESERVED ? MESSAGE_RESERVED_RANGE
							  : MESSAGE_EXTENSION_RANGE,
			    &range);
	}
}

static void put_enum(struct scope *scope, const struct protobuf_node *type)
{
	struct out body = declaration_new(type->name, type);

	NODE_FOREACH (node, type) {
		if (node->kind == NODE_RESERVED)
			put_ranges(&body, type, node);
		if (node->kind != NODE_ENUM_VALUE)
			continue;

		struct out value = declaration_new(node->name, node);

		put_int(&value, ENUM_VALUE_NUMBER, node->number);
		put_message(&body, ENUM_VALUE, &value);
	}
	put_message(&scope->body, scope->is_file ? FILE_ENUM_TYPE : MESSAGE_ENUM_TYPE, &body);
}

static void put_service(const struct serializer *s, struct scope *scope,
			const struct protobuf_node *service)
{
	struct out body = declaration_new(service->name, service);

	NODE_FOREACH (node, service) {
		if (node->kind != NODE_METHOD)
			continue;

		const struct protobuf_node *request = node->first, *response = request->next;
		struct out method = declaration_new(node->name, node);

		put_text(&method, METHOD_INPUT_TYPE, type_name_of(s, scope->name, request->type));
		put_text(&method, METHOD_OUTPUT_TYPE, type_name_of(s, scope->name, response->type));
		if (request->is_stream)
			put_int(&method, METHOD_CLIENT_STREAMING, true);
		if (response->is_stream)
			put_int(&method, METHOD_SERVER_STREAMING, true);
		put_message(&body, SERVICE_METHOD, &method);
	}
	put_message(&scope->body, FILE_SERVICE, &body);
}

static void put_children(const struct serializer *s, struct scope *scope,
			 const struct protobuf_node *parent)
{
	int32_t oneof_index = 0;

	NODE_FOREACH (node, parent) {
		struct field_place place = {.oneof_index = -1};
		struct out part;

		switch (node->kind) {
		case NODE_FIELD:
		case NODE_GROUP: put_field(s, scope, place, node); break;
		case NODE_ONEOF:
			part = declaration_new(node->name, node);
			put_message(&scope->body, MESSAGE_ONEOF_DECL, &part);
			place.oneof_index = oneof_index++;
			put_fields(s, scope, place, node);
			break;
		case NODE_EXTEND:
			place.extendee = type_name_of(s, scope->name, node->name);
			put_fields(s, scope, place, node);
			break;
		case NODE_MESSAGE:
			part = message_new();
			put_scope(s, &part, scope->name, node);
			put_message(&scope->body, scope_message_number(scope), &part);
			break;
		case NODE_ENUM: put_enum(scope, node); break;
		case NODE_RESERVED:
		case NODE_EXTENSIONS: put_ranges(&scope->body, parent, node); break;
		case NODE_SERVICE: put_service(s, scope, node); break;
		default: break;
		}
	}
}

/* Appends the fields of the descriptor of a message, or most of those of a file. */
static void put_scope(const struct serializer *s, struct out *out, const char *outer,
		      const struct protobuf_node *node)
{
	bool is_file = node->kind == NODE_FILE;
	struct scope scope = {.name = protobuf_scope_enter(s->symbols, outer, node),
			      .is_file = is_file,
			      .body = declaration_new(is_file ? "default" : node->name, node),
			      .implied = message_new()};

	NODE_FOREACH (child, node)
		scope.oneof_count += child->kind == NODE_ONEOF;
	put_children(s, &scope, node);
	out_bytes(out, scope.body.data, scope.body.len);
	if (scope.implied.len > 0)
		out_bytes(out, scope.implied.data, scope.implied.len);
	out_fini(&scope.body);
	out_fini(&scope.implied);
}

void protobuf_serialize(const struct protobuf_tree *tree, struct protobuf_symbols *symbols,
			struct out *out)
{
	const struct serializer s = {.tree = tree, .symbols = symbols};
	int32_t import_count = 0;

	put_scope(&s, out, "", &tree->root);
	if (*tree->root.name)
		put_text(out, FILE_PACKAGE, tree->root.name);
	NODE_FOREACH (import, &tree->root) {
		if (import->kind != NODE_IMPORT)
			continue;
		put_text(out, FILE_DEPENDENCY, import->name);
		if (str_is(str_of(import->modifier), "public"))
			put_int(out, FILE_PUBLIC_DEPENDENCY, import_count);
		if (str_is(str_of(import->modifier), "weak"))
			put_int(out, FILE_WEAK_DEPENDENCY, import_count);
		import_count++;
	}
	if (tree->edition == EDITION_PROTO3)
		put_text(out, FILE_SYNTAX, "proto3");
	if (tree->edition >= EDITION_2023) {
		put_text(out, FILE_SYNTAX, "editions");
		put_int(out, FILE_EDITION, tree->edition);
	}
}
