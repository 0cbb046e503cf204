/* JSON into the tree. jansson would lose the line numbers and the digits of large numbers. */
#include "json/scan.h"
#include "spec/tree.h"

struct json_parser {
	struct tree_builder *builder;
	struct json_scan scan;
	unsigned line;
	const char *counted; /* `line` is the line of this position */
	struct out unescaped;
	struct err why;
};

/* Skips white space, updates the line, and returns the next character or '\0' at the end. */
static char json_parser_peek(struct json_parser *p)
{
	char c = json_peek(&p->scan);

	p->line += tree_count_lines(p->counted, p->scan.pos);
	p->counted = p->scan.pos;
	return c;
}

/* The position is given as for YAML. An unpaired surrogate is not a problem of the scanner. */
static int json_parser_fail(struct json_parser *p)
{
	json_parser_peek(p);
	return tree_fail(p->builder, p->line, "invalid JSON: %s",
			 p->scan.problem ? p->scan.problem : p->why.text);
}

/* `out` borrows from the parser until the next call. */
static int json_parser_unescape(struct json_parser *p, struct str raw, struct str *out)
{
	out_reset(&p->unescaped);
	if (json_unescape(&p->unescaped, raw, &p->why) < 0)
		return json_parser_fail(p);
	*out = p->unescaped.len ? (struct str){(const char *)p->unescaped.data, p->unescaped.len}
				: STR_LIT("");
	return 0;
}

static int json_parser_scalar(struct json_parser *p, const struct tree **out)
{
	struct json_value value;

	if (json_value(&p->scan, &value, &p->why) < 0)
		return json_parser_fail(p);
	if (value.type == JSON_STRING && json_parser_unescape(p, value.raw, &value.raw) < 0)
		return E_MALFORMED;
	*out = tree_new(p->builder, value.type == JSON_NULL ? TREE_NULL : TREE_SCALAR, p->line,
			value.raw);
	return 0;
}

/* Parses one value and pushes it under `key`. */
static int json_parser_value(struct json_parser *p, struct str key, unsigned depth)
{
	char bracket = json_parser_peek(p);
	struct tree_entry entry = {.key = key, .line = p->line};
	size_t first = p->builder->count;
	struct tree *node;
	int rc;

	if (bracket != '{' && bracket != '[') {
		rc = json_parser_scalar(p, &entry.value);
		tree_push(p->builder, entry);
		return rc;
	}
	if (depth == TREE_DEPTH_MAX)
		return tree_fail(p->builder, p->line, "nested deeper than %d levels",
				 TREE_DEPTH_MAX);
	node = tree_new(p->builder, bracket == '{' ? TREE_MAP : TREE_LIST, p->line, STR_NULL);
	rc = json_open(&p->scan, bracket, &p->why);
	while (rc == 0) {
		struct str name = STR_NULL;

		if (bracket == '{' ? !json_member(&p->scan, &name, &rc, &p->why)
				   : !json_element(&p->scan, &rc, &p->why))
			break;
		if (bracket == '{' && json_parser_unescape(p, name, &name) < 0)
			return E_MALFORMED;
		if (json_parser_value(p, str_dup(p->builder->arena, name), depth + 1) < 0)
			return E_MALFORMED;
	}
	if (rc < 0)
		return json_parser_fail(p);
	rc = tree_close(p->builder, node, first);
	entry.value = node;
	tree_push(p->builder, entry);
	return rc;
}

int tree_parse_json(struct tree_builder *b)
{
	struct json_parser p = {
		.builder = b, .scan = json_scan_of(b->text), .line = 1, .counted = b->text.data};
	int rc = 0;

	out_init(&p.unescaped, b->text.len);
	do {
		rc = json_parser_value(&p, STR_NULL, 0);
		json_parser_peek(&p);
	} while (rc == 0 && p.scan.pos < p.scan.end);
	out_fini(&p.unescaped);
	return rc;
}
