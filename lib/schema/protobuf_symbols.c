#include "schema/protobuf_symbols.h"

#include "schema/protobuf_known.h"
#include "schema/protobuf_schema_int.h"

void protobuf_symbols_init(struct protobuf_symbols *s, struct arena *arena)
{
	s->arena = arena;
	map_init(&s->types);
	map_init(&s->extensions);
	out_init(&s->scratch, SIZE_MAX / 2);
	for (const struct protobuf_known_file *k = protobuf_known_files; k->text; k++) {
		struct protobuf_tree *tree;
		int rc = protobuf_symbols_add(s, k->text, &tree, NULL);

		assert(rc == 0);
	}
}

void protobuf_symbols_fini(struct protobuf_symbols *s)
{
	map_fini(&s->types);
	map_fini(&s->extensions);
	out_fini(&s->scratch);
}

const char *protobuf_scope_enter(struct protobuf_symbols *s, const char *scope,
				 const struct protobuf_node *node)
{
	if ((node->kind != NODE_MESSAGE && node->kind != NODE_FILE) || !*node->name)
		return scope;
	return arena_printf(s->arena, "%s.%s", scope, node->name);
}

static void symbol_set_map(struct protobuf_symbol *symbol)
{
	const struct protobuf_node *option = protobuf_node_option(symbol->node, "map_entry");
	const struct protobuf_node *key = NULL, *value = NULL;

	if (!option || option->shape != OPTION_WORD || !str_is(option->value, "true"))
		return;
	NODE_FOREACH (field, symbol->node) {
		if (field->kind == NODE_FIELD && strcmp(field->name, "key") == 0)
			key = field;
		if (field->kind == NODE_FIELD && strcmp(field->name, "value") == 0)
			value = field;
	}
	if (key && value) {
		symbol->map_key = key;
		symbol->map_value = value;
	}
}

static void symbol_add(struct protobuf_symbols *s, struct map *map, const char *scope,
		       const struct protobuf_node *node)
{
	struct protobuf_symbol *symbol = arena_zalloc(s->arena, sizeof(*symbol));

	symbol->name = arena_printf(s->arena, "%s.%s", scope, node->name);
	symbol->node = node;
	if (node->kind == NODE_MESSAGE)
		symbol_set_map(symbol);

	size_t len = strlen(symbol->name);
	struct map_node *earlier = map_get(map, symbol->name, len);

	if (earlier)
		map_remove(map, earlier);
	map_put(map, &symbol->map_node, symbol->name, len);
}

static int symbols_collect(struct protobuf_symbols *s, const char *scope,
			   const struct protobuf_node *parent, struct err *err)
{
	scope = protobuf_scope_enter(s, scope, parent);
	if (strlen(scope) > PROTOBUF_NAME_BYTES_MAX + 1)
		return err_set(err, E_INVALID, "name '%.40s...' is longer than %d bytes", scope + 1,
			       PROTOBUF_NAME_BYTES_MAX);
	NODE_FOREACH (node, parent) {
		if (protobuf_arena_is_too_large(s->arena))
			return err_set(err, E_INVALID, PROTOBUF_TOO_LARGE);
		if (node->kind == NODE_OPTION)
			continue;
		if (node->kind == NODE_MESSAGE || node->kind == NODE_ENUM)
			symbol_add(s, &s->types, scope, node);
		if (parent->kind == NODE_EXTEND)
			symbol_add(s, &s->extensions, scope, node);

		int rc = symbols_collect(s, scope, node, err);

		if (rc < 0)
			return rc;
	}
	return 0;
}

int protobuf_symbols_add(struct protobuf_symbols *s, const char *text, struct protobuf_tree **out,
			 struct err *err)
{
	int rc = protobuf_tree_parse(s->arena, text, out, err);

	if (rc < 0)
		return rc;
	return symbols_collect(s, "", &(*out)->root, err);
}

static const struct protobuf_symbol *symbol_search(struct protobuf_symbols *s,
						   const struct map *map, const char *scope,
						   const char *name)
{
	size_t len = strlen(scope);

	if (*name == '.') {
		len = 0;
		name++;
	}
	if (strlen(name) > PROTOBUF_NAME_BYTES_MAX)
		return NULL;
	for (;;) {
		out_reset(&s->scratch);
		out_printf(&s->scratch, "%.*s.%s", (int)len, scope, name);

		struct map_node *node = map_get(map, s->scratch.data, s->scratch.len);

		if (node)
			return CONTAINER_OF(node, struct protobuf_symbol, map_node);
		if (len == 0)
			return NULL;
		do
			len--;
		while (scope[len] != '.');
	}
}

const struct protobuf_symbol *protobuf_symbols_type(struct protobuf_symbols *s, const char *scope,
						    const char *name)
{
	return symbol_search(s, &s->types, scope, name);
}

const struct protobuf_symbol *protobuf_symbols_extension(struct protobuf_symbols *s,
							 const char *scope, const char *name)
{
	return symbol_search(s, &s->extensions, scope, name);
}

int protobuf_symbols_resolve(struct protobuf_symbols *s, const char *scope, const char *name,
			     const struct protobuf_symbol **out, struct err *err)
{
	*out = NULL;
	if (protobuf_type_of(str_of(name)) != PROTOBUF_UNKNOWN)
		return 0;
	*out = protobuf_symbols_type(s, scope, name);
	if (!*out)
		return err_set(err, E_INVALID, "no type '%s' is defined here or in a reference",
			       name);
	return 0;
}
