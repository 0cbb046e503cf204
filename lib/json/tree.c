#include "json/tree.h"

#include "base/utf8.h"

#include <string.h>

struct tree_parser {
	struct json_scan scan;
	struct arena *arena;
	struct err *err;
};

static int parse_value(struct tree_parser *p, struct json_node *node, unsigned depth);

int json_tree_parse(struct arena *arena, struct str text, enum json_syntax syntax,
		    const struct json_node **out, struct err *err)
{
	struct tree_parser p = {json_scan_of(text), arena, err};
	struct json_node *root = arena_zalloc(arena, sizeof(*root));

	p.scan.syntax = syntax;
	*out = root;
	if (json_check_encoding(&p.scan, err) < 0 || parse_value(&p, root, 0) < 0)
		return E_MALFORMED;
	return json_finish(&p.scan, err);
}

static struct json_decoded parse_string(struct tree_parser *p, struct str raw, struct str *out)
{
	char *text = arena_alloc(p->arena, raw.len + 1);
	struct json_decoded decoded = json_decode_string(text, raw);

	text[decoded.len] = '\0';
	*out = (struct str){text, decoded.len};
	return decoded;
}

static int parse_container(struct tree_parser *p, struct json_node *node, char bracket,
			   unsigned depth)
{
	bool is_object = bracket == '{';
	struct json_node **link = &node->first;
	struct str key;
	int rc;

	if (depth == JSON_DEPTH_MAX)
		return json_scan_fail(&p->scan, "nested too deeply", p->err);
	node->type = is_object ? JSON_OBJECT : JSON_ARRAY;
	rc = json_open(&p->scan, bracket, p->err);
	while (rc == 0 && (is_object ? json_member(&p->scan, &key, &rc, p->err)
				     : json_element(&p->scan, &rc, p->err))) {
		struct json_node *child = arena_alloc(p->arena, sizeof(*child));

		*child = (struct json_node){0};
		*link = child;
		link = &child->next;
		node->count++;
		if (is_object)
			parse_string(p, key, &child->key);
		rc = parse_value(p, child, depth + 1);
	}
	return rc;
}

static int parse_value(struct tree_parser *p, struct json_node *node, unsigned depth)
{
	char first = json_peek(&p->scan);
	struct json_value value;

	if (first == '{' || first == '[')
		return parse_container(p, node, first, depth);
	if (json_value(&p->scan, &value, p->err) < 0)
		return E_MALFORMED;
	node->type = value.type;
	if (value.has_escapes)
		node->has_escaped_alnum = parse_string(p, value.raw, &node->text).has_escaped_alnum;
	else if (value.type == JSON_STRING || json_type_is_number(value.type))
		node->text = str_dup(p->arena, value.raw);
	return 0;
}

const struct json_node *json_node_get(const struct json_node *object, const char *key)
{
	const struct json_node *found = NULL;

	if (!json_node_is(object, JSON_OBJECT))
		return NULL;
	for (const struct json_node *member = object->first; member; member = member->next) {
		if (str_is(member->key, key))
			found = member;
	}
	return found;
}

const char *json_node_name(const struct json_node *node)
{
	if (!json_node_is(node, JSON_STRING) || strlen(node->text.data) != node->text.len)
		return NULL;
	return utf8_is_valid(node->text) ? node->text.data : NULL;
}

const char *json_node_word(const struct json_node *node)
{
	static const char *const words[] = {
		[JSON_OBJECT] = "an object", [JSON_ARRAY] = "an array",  [JSON_STRING] = "a string",
		[JSON_INTEGER] = "a number", [JSON_REAL] = "a fraction", [JSON_TRUE] = "true",
		[JSON_FALSE] = "false",      [JSON_NULL] = "null"};

	return node ? words[node->type] : "nothing";
}
