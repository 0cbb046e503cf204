/* The rules for a new Protobuf schema. */
#include "schema/protobuf_symbols.h"

#include <ctype.h>

/* As in protoc's DescriptorBuilder. */
#define PACKAGE_BYTES_MAX 511
#define PACKAGE_COMPONENTS_MAX 101

struct validator {
	const struct protobuf_tree *tree;
	struct protobuf_symbols *symbols;
	struct err *err;
};

static int validate_label(const struct validator *v, const struct protobuf_node *parent,
			  const struct protobuf_node *field)
{
	if (field->label == LABEL_REQUIRED && v->tree->edition == EDITION_PROTO3)
		return err_set(v->err, E_INVALID, "proto3 has no required fields");
	if (field->key_type || parent->kind == NODE_ONEOF) {
		if (field->label != LABEL_NONE)
			return err_set(v->err, E_INVALID,
				       "a map or a field of a oneof cannot have a label");
	} else if (field->label == LABEL_NONE && v->tree->edition == EDITION_PROTO2) {
		return err_set(v->err, E_INVALID,
			       "a proto2 field needs a label (is syntax = \"proto3\" missing?)");
	}
	return 0;
}

static int validate_node(const struct validator *v, const char *scope,
			 const struct protobuf_node *parent, const struct protobuf_node *node)
{
	const struct protobuf_symbol *type;
	bool is_field = node->kind == NODE_FIELD || node->kind == NODE_GROUP;

	if ((is_field || node->kind == NODE_ENUM_VALUE) && isdigit((uint8_t)*node->name))
		return err_set(v->err, E_INVALID, "a name cannot begin with a digit");
	if (is_field && validate_label(v, parent, node) < 0)
		return E_INVALID;
	if (node->kind == NODE_FIELD || node->kind == NODE_ARGUMENT)
		return protobuf_symbols_resolve(v->symbols, scope, node->type, &type, v->err);
	if (node->kind == NODE_EXTEND)
		return protobuf_symbols_resolve(v->symbols, scope, node->name, &type, v->err);
	return 0;
}

static int validate_children(const struct validator *v, const char *scope,
			     const struct protobuf_node *parent)
{
	scope = protobuf_scope_enter(v->symbols, scope, parent);
	NODE_FOREACH (node, parent) {
		if (node->kind == NODE_OPTION)
			continue;
		if (validate_node(v, scope, parent, node) < 0)
			return err_add(v->err, E_INVALID, "%s%s%s", scope + (*scope == '.'),
				       *scope ? "." : "", node->name ? node->name : parent->name);

		int rc = validate_children(v, scope, node);

		if (rc < 0)
			return rc;
	}
	return 0;
}

int protobuf_validate_package(const char *text, struct err *err)
{
	size_t len = 0, component_count = 1;
	struct protobuf_tree *tree;
	struct arena arena;

	arena_init(&arena);
	if (protobuf_tree_parse(&arena, text, &tree, NULL) == 0) {
		for (; tree->root.name[len]; len++)
			component_count += tree->root.name[len] == '.';
	}
	arena_fini(&arena);
	if (len > PACKAGE_BYTES_MAX || component_count > PACKAGE_COMPONENTS_MAX)
		return err_set(err, E_INVALID,
			       "the package name has more than %d bytes or %d components",
			       PACKAGE_BYTES_MAX, PACKAGE_COMPONENTS_MAX);
	return 0;
}

int protobuf_validate(const struct protobuf_tree *tree, struct protobuf_symbols *s, struct err *err)
{
	const struct validator v = {.tree = tree, .symbols = s, .err = err};

	return validate_children(&v, "", &tree->root);
}
