#include "schema/protobuf_tree.h"

#include "schema/plain.h"

#include <ctype.h>

/* Appends the bytes; false if the text is not base64, as no .proto text is. */
static bool descriptor_decode(const char *text, struct out *bytes)
{
	return plain_unbase64(str_of(text), bytes, NULL) == 0 && bytes->len > 0;
}

bool protobuf_text_is_descriptor(const char *text)
{
	struct out bytes;

	out_init(&bytes, SIZE_MAX / 2);

	bool is_descriptor = descriptor_decode(text, &bytes);

	out_fini(&bytes);
	return is_descriptor;
}

bool protobuf_name_is_valid(const char *name)
{
	const char *p = name;

	while (*p == '_' || isalpha((uint8_t)*p) || (p > name && isdigit((uint8_t)*p)))
		p++;
	return p > name && !*p;
}

int protobuf_tree_parse(struct arena *arena, const char *text, struct protobuf_tree **out,
			struct err *err)
{
	struct protobuf_tree *tree = arena_alloc(arena, sizeof(*tree));
	struct out bytes;
	int rc;

	*tree = (struct protobuf_tree){.arena = arena,
				       .edition = EDITION_PROTO2,
				       .is_printable = true,
				       .root = {.kind = NODE_FILE, .name = ""}};
	out_init(&bytes, SIZE_MAX / 2);
	tree->is_descriptor = descriptor_decode(text, &bytes);
	if (tree->is_descriptor)
		rc = protobuf_descriptor_read(
			tree, (struct slice){.data = bytes.data, .len = bytes.len}, err);
	else
		rc = protobuf_parse(tree, text, err);
	out_fini(&bytes);
	*out = tree;
	return rc;
}

struct protobuf_node *protobuf_node_add(struct arena *arena, struct protobuf_node *parent,
					enum protobuf_node_kind kind, const char *name)
{
	struct protobuf_node *node = arena_zalloc(arena, sizeof(*node));

	node->kind = kind;
	node->name = name;
	protobuf_node_append(parent, node);
	return node;
}

void protobuf_node_append(struct protobuf_node *parent, struct protobuf_node *child)
{
	child->next = NULL;
	if (parent->last)
		parent->last->next = child;
	else
		parent->first = child;
	parent->last = child;
}

void protobuf_node_adopt(struct protobuf_node *parent, struct protobuf_node *from)
{
	struct protobuf_node *next;

	for (struct protobuf_node *child = protobuf_node_detach(from); child; child = next) {
		next = child->next;
		protobuf_node_append(parent, child);
	}
}

struct protobuf_node *protobuf_node_detach(struct protobuf_node *parent)
{
	struct protobuf_node *first = parent->first;

	parent->first = parent->last = NULL;
	return first;
}

struct protobuf_node *protobuf_node_option(const struct protobuf_node *parent, const char *name)
{
	struct protobuf_node *found = NULL;

	NODE_FOREACH (child, parent) {
		if (child->kind == NODE_OPTION && !child->is_extension &&
		    strcmp(child->name, name) == 0)
			found = child;
	}
	return found;
}

struct first_child {
	struct map_node node;
	struct protobuf_node *child;
};

void protobuf_node_merge(struct arena *arena, struct protobuf_node *parent,
			 enum protobuf_node_kind kind, protobuf_node_merger *merge)
{
	struct protobuf_node *next;
	struct arena scratch;
	struct map firsts;

	if (parent->first == parent->last)
		return;
	arena_init(&scratch);
	map_init(&firsts);
	for (struct protobuf_node *child = protobuf_node_detach(parent); child; child = next) {
		next = child->next;
		if (child->kind == kind) {
			struct map_node *node = map_get(&firsts, child->name, strlen(child->name));

			if (node &&
			    merge(arena, CONTAINER_OF(node, struct first_child, node)->child,
				  child))
				continue;
			if (!node) {
				struct first_child *first = arena_alloc(&scratch, sizeof(*first));

				first->child = child;
				map_put(&firsts, &first->node, child->name, strlen(child->name));
			}
		}
		protobuf_node_append(parent, child);
	}
	map_fini(&firsts);
	arena_fini(&scratch);
}

bool protobuf_option_repeat(struct arena *arena, struct protobuf_node *first,
			    struct protobuf_node *later)
{
	if (first->is_extension != later->is_extension)
		return false;
	if (first->shape != OPTION_LIST) {
		struct protobuf_node *item = arena_memdup(arena, first, sizeof(*first));

		item->name = NULL;
		first->shape = OPTION_LIST;
		protobuf_node_detach(first);
		protobuf_node_append(first, item);
	}
	if (later->shape == OPTION_LIST) {
		protobuf_node_adopt(first, later);
	} else {
		later->name = NULL;
		protobuf_node_append(first, later);
	}
	return true;
}

bool protobuf_extend_join(struct arena *arena UNUSED, struct protobuf_node *first,
			  struct protobuf_node *later)
{
	protobuf_node_adopt(first, later);
	return true;
}
