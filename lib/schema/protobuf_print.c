/* A tree as .proto text. The layout is that of Confluent's registry to the byte, including the
 * indentation of empty lines, because a schema's GUID is a hash of its text. */
#include "base/utf8.h"
#include "schema/protobuf_tree.h"
#include "schema/protobuf_wire.h"

struct printer {
	const struct protobuf_tree *tree;
	struct out *out;
	unsigned depth;
	bool is_in_line; /* its indentation has been written */
};

static void print_declaration(struct printer *p, const struct protobuf_node *node);
static void print_value(struct printer *p, const struct protobuf_node *option);

/* ---- Tokens ------------------------------------------------------------------------------- */

static void put(struct printer *p, const char *text)
{
	for (unsigned i = 0; !p->is_in_line && i < p->depth; i++)
		out_text(p->out, "  ");
	p->is_in_line = true;
	out_text(p->out, text);
}

static void put_line(struct printer *p, const char *text)
{
	put(p, text);
	out_byte(p->out, '\n');
	p->is_in_line = false;
}

/* With a space after it; nothing for NULL. */
static void put_word(struct printer *p, const char *word)
{
	if (!word)
		return;
	put(p, word);
	put(p, " ");
}

/* NUL and bytes that are not UTF-8 are escaped, since the text is stored in JSON. */
static void put_string(struct printer *p, struct str text)
{
	static const char special[] = "\a\b\f\n\r\t\v\\'\"", letters[] = "abfnrtv\\'\"";

	put(p, "\"");
	for (size_t pos = 0; pos < text.len;) {
		const uint8_t *at = (const uint8_t *)text.data + pos;
		const char *escape = memchr(special, *at, sizeof(special) - 1);
		size_t len = utf8_char_len(at, text.len - pos, NULL);

		if (escape)
			out_printf(p->out, "\\%c", letters[escape - special]);
		else if (*at == '\0' || len == 0)
			out_printf(p->out, "\\%03o", *at);
		else
			out_bytes(p->out, at, len);
		pos += MAX(len, (size_t)1);
	}
	put(p, "\"");
}

/* ---- Options ------------------------------------------------------------------------------ */

static void print_option_name(struct printer *p, const struct protobuf_node *option,
			      const char *open, const char *close)
{
	if (option->is_extension)
		put(p, open);
	put(p, option->name);
	if (option->is_extension)
		put(p, close);
}

/* The children of a message or a list, one on each line. */
static void print_members(struct printer *p, const struct protobuf_node *value, const char *open,
			  const char *close)
{
	put_line(p, open);
	p->depth++;
	NODE_FOREACH (member, value) {
		if (member->name) {
			print_option_name(p, member, "[", "]");
			put(p, ": ");
		}
		print_value(p, member);
		put_line(p, member->next ? "," : "");
	}
	p->depth--;
	put(p, close);
}

static void print_value(struct printer *p, const struct protobuf_node *option)
{
	switch (option->shape) {
	case OPTION_STRING: put_string(p, option->value); break;
	case OPTION_NUMBER:
	case OPTION_WORD: put(p, option->value.data); break;
	case OPTION_PATH:
	case OPTION_MESSAGE: print_members(p, option, "{", "}"); break;
	case OPTION_LIST: print_members(p, option, "[", "]"); break;
	}
}

static void print_option(struct printer *p, const struct protobuf_node *option)
{
	print_option_name(p, option, "(", ")");
	while (option->shape == OPTION_PATH) {
		option = option->first;
		put(p, ".");
		print_option_name(p, option, "(", ")");
	}
	put(p, " = ");
	if (option->shape == OPTION_LIST && option->first && option->first == option->last) {
		put(p, "[");
		print_value(p, option->first);
		put(p, "]");
	} else {
		print_value(p, option);
	}
}

/* " [OPTION, OPTION]", if the declaration has any. */
static void print_option_list(struct printer *p, const struct protobuf_node *node)
{
	size_t count = 0, index = 0;

	/* Normalized ranges share their options, so the text can be quadratic in the tree. */
	if (p->out->failed)
		return;
	NODE_FOREACH (option, node)
		count += option->kind == NODE_OPTION;
	if (count == 0)
		return;
	put(p, " [");
	if (count > 1) {
		put_line(p, "");
		p->depth++;
	}
	NODE_FOREACH (option, node) {
		if (option->kind != NODE_OPTION)
			continue;
		print_option(p, option);
		if (count > 1)
			put_line(p, ++index < count ? "," : "");
	}
	if (count > 1)
		p->depth--;
	put(p, "]");
}

/* ---- Declarations ------------------------------------------------------------------------- */

/* The kinds of a block's children in the order of printing. A new section begins with a line
 * break, which leaves an empty line unless it ends the line of the opening brace. */
struct section_row {
	enum protobuf_node_kind kind; /* NODE_FILE ends a table */
	bool is_new_section;
};

static const struct section_row file_sections[] = {
	{NODE_OPTION, true}, {NODE_MESSAGE, true}, {NODE_ENUM, false},
	{NODE_EXTEND, true}, {NODE_SERVICE, true}, {NODE_FILE, false},
};

static const struct section_row enum_sections[] = {
	{NODE_RESERVED, true},
	{NODE_OPTION, false},
	{NODE_ENUM_VALUE, false},
	{NODE_FILE, false},
};

static const struct section_row block_sections[] = {
	{NODE_RESERVED, true}, {NODE_OPTION, true},     {NODE_FIELD, true},  {NODE_ONEOF, true},
	{NODE_GROUP, true},    {NODE_EXTENSIONS, true}, {NODE_EXTEND, true}, {NODE_MESSAGE, true},
	{NODE_ENUM, false},    {NODE_METHOD, true},     {NODE_FILE, false},
};

static void print_sections(struct printer *p, const struct protobuf_node *block,
			   const struct section_row *rows)
{
	unsigned indent = block->kind != NODE_FILE;
	bool needs_break = false;

	for (const struct section_row *row = rows; row->kind != NODE_FILE; row++) {
		needs_break |= row->is_new_section;
		NODE_FOREACH (child, block) {
			if (child->kind != row->kind)
				continue;
			if (needs_break)
				put_line(p, "");
			needs_break = false;
			p->depth += indent;
			print_declaration(p, child);
			p->depth -= indent;
		}
	}
}

static void print_body(struct printer *p, const struct protobuf_node *block)
{
	put(p, " {");
	print_sections(p, block, block->kind == NODE_ENUM ? enum_sections : block_sections);
	put(p, "}");
}

static void print_block(struct printer *p, const char *keyword, const struct protobuf_node *block)
{
	put_word(p, block->modifier);
	put_word(p, keyword);
	put(p, block->name);
	print_body(p, block);
	put_line(p, "");
}

/* Also an enum's value, which has no label and no type. */
static void print_field(struct printer *p, const struct protobuf_node *field)
{
	static const char *const labels[] = {NULL, "optional", "required", "repeated"};

	put_word(p, labels[field->label]);
	if (field->kind == NODE_GROUP) {
		put(p, "group ");
	} else if (field->key_type) {
		put(p, "map<");
		out_printf(p->out, "%s, %s> ", field->key_type, field->type);
	} else {
		put_word(p, field->type);
	}
	put(p, field->name);
	out_printf(p->out, " = %d", field->number);
	print_option_list(p, field);
	if (field->kind == NODE_GROUP)
		print_body(p, field->last);
	else
		put(p, ";");
	put_line(p, "");
}

static void print_ranges(struct printer *p, const char *keyword, const struct protobuf_node *ranges)
{
	put_word(p, keyword);
	for (const struct protobuf_node *r = ranges->first; r && r->kind == NODE_RANGE;
	     r = r->next) {
		if (r != ranges->first)
			put(p, ", ");
		if (!r->name)
			out_printf(p->out, "%d", r->number);
		else if (p->tree->edition >= EDITION_2023 && p->tree->has_syntax &&
			 protobuf_name_is_valid(r->name))
			put(p, r->name);
		else
			put_string(p, str_of(r->name));
		if (r->has_to && r->last_number >= PROTOBUF_NUMBER_MAX)
			put(p, " to max");
		else if (r->has_to)
			out_printf(p->out, " to %d", r->last_number);
	}
	print_option_list(p, ranges);
	put_line(p, ";");
}

static void print_argument(struct printer *p, const struct protobuf_node *argument)
{
	out_printf(p->out, " (%s%s)", argument->is_stream ? "stream " : "", argument->type);
}

static void print_method(struct printer *p, const struct protobuf_node *method)
{
	const struct protobuf_node *request = method->first, *response = request->next;

	put(p, "rpc ");
	put(p, method->name);
	print_argument(p, request);
	put(p, " returns");
	print_argument(p, response);
	if (response->next)
		print_body(p, method);
	put_line(p, ";");
}

static void print_declaration(struct printer *p, const struct protobuf_node *node)
{
	switch (node->kind) {
	case NODE_MESSAGE: print_block(p, "message", node); break;
	case NODE_ENUM: print_block(p, "enum", node); break;
	case NODE_ONEOF: print_block(p, "oneof", node); break;
	case NODE_EXTEND: print_block(p, "extend", node); break;
	case NODE_SERVICE: print_block(p, "service", node); break;
	case NODE_RESERVED: print_ranges(p, "reserved", node); break;
	case NODE_EXTENSIONS: print_ranges(p, "extensions", node); break;
	case NODE_METHOD: print_method(p, node); break;
	case NODE_OPTION:
		put(p, "option ");
		print_option(p, node);
		put_line(p, ";");
		break;
	default: print_field(p, node); break;
	}
}

/* Plain imports come first. */
static void print_imports(struct printer *p)
{
	bool is_first = true;

	for (int with_modifier = 0; with_modifier <= 1; with_modifier++) {
		NODE_FOREACH (import, &p->tree->root) {
			if (import->kind != NODE_IMPORT ||
			    (import->modifier != NULL) != with_modifier)
				continue;
			if (is_first)
				put_line(p, "");
			is_first = false;
			put(p, "import ");
			put_word(p, import->modifier);
			put_string(p, str_of(import->name));
			put_line(p, ";");
		}
	}
}

void protobuf_tree_print(const struct protobuf_tree *tree, struct out *out)
{
	static const char *const syntaxes[] = {"syntax = \"proto2\";", "syntax = \"proto3\";",
					       "edition = \"2023\";", "edition = \"2024\";"};
	struct printer p = {.tree = tree, .out = out};

	if (tree->has_syntax)
		put_line(&p, syntaxes[tree->edition - EDITION_PROTO2]);
	if (*tree->root.name)
		out_printf(out, "package %s;\n", tree->root.name);
	print_imports(&p);
	print_sections(&p, &tree->root, file_sections);
}
