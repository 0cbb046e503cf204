/* A recursive-descent parser of .proto text. Every token is consumed by a production of the
 * grammar, or is an error.
 *
 * It accepts what protoc does, the tokens of protobuf_lexer.h, and two things more: a proto2 field
 * without a label, and a list as an option's value, which Confluent's registry prints.
 * Source: protobuf.dev language specifications (proto2, proto3, editions) and text format. */
#include "schema/protobuf_lexer.h"
#include "schema/protobuf_schema_int.h"

#include <ctype.h>
#include <string.h>

#define OPTION_DEPTH_MAX 100 /* of messages and lists in an option's value: stack */
#define FEATURES_PREFIX "features."
#define META_OPTION "confluent.field_meta"
#define META_PARAMS META_OPTION ".params"

struct parser {
	struct lexer lexer;
	struct protobuf_file *file;
	struct out scratch;
	unsigned depth;                      /* of message bodies */
	const char *param_key, *param_value; /* of the entry of META_PARAMS that is being read */
};

/* The declaration that options belong to. All NULL: one that none of ours applies to. */
struct target {
	struct protobuf_features *features; /* of a file or field */
	struct protobuf_field *field;
	struct protobuf_named *message;
};

static void parse_message_body(struct parser *p, struct protobuf_named *message);
static void parse_option_value(struct parser *p, struct target target, const char *name,
			       unsigned depth);

/* ---- Names, strings and blocks ------------------------------------------------------------ */

static const char *scratch_take(struct parser *p)
{
	const char *text = p->scratch.len == 0
				   ? ""
				   : arena_strndup(p->file->arena, (const char *)p->scratch.data,
						   p->scratch.len);

	out_reset(&p->scratch);
	return text;
}

static const char *parse_identifier(struct parser *p)
{
	struct str name = lexer_identifier(&p->lexer);

	return arena_strndup(p->file->arena, name.data, name.len);
}

/* [.]a.b.c */
static const char *parse_name(struct parser *p)
{
	if (lexer_accept(&p->lexer, "."))
		out_byte(&p->scratch, '.');
	for (;;) {
		struct str part = lexer_identifier(&p->lexer);

		out_bytes(&p->scratch, part.data, part.len);
		if (!lexer_accept(&p->lexer, "."))
			return scratch_take(p);
		out_byte(&p->scratch, '.');
	}
}

static const char *parse_string(struct parser *p)
{
	lexer_string(&p->lexer, &p->scratch);
	return scratch_take(p);
}

/* Whether a block has another member; if not, consumes its closing symbol. */
static bool parse_until(struct parser *p, const char *close)
{
	if (protobuf_file_is_too_large(p->file))
		lexer_fail(&p->lexer, PROTOBUF_TOO_LARGE);
	if (p->lexer.kind != TOKEN_END && !lexer_is(&p->lexer, close))
		return true;
	lexer_expect(&p->lexer, close);
	return false;
}

/* ---- Options ------------------------------------------------------------------------------ */

/* The position of `value` in `words`, from 1. */
static unsigned option_choice(struct parser *p, const char *name, const char *value,
			      const char *const *words)
{
	for (unsigned i = 0; words[i]; i++) {
		if (strcmp(value, words[i]) == 0)
			return i + 1;
	}
	lexer_fail(&p->lexer, "option %s has an invalid value", name);
	return 0;
}

static bool option_bool(struct parser *p, const char *name, const char *value)
{
	return option_choice(p, name, value, (const char *const[]){"true", "false", NULL}) == 1;
}

/* A feature that is not known might change the encoding, so it is an error. */
static void option_apply_feature(struct parser *p, struct protobuf_features *features,
				 const char *name, const char *value)
{
	static const char *const presences[] = {"EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED", NULL};
	static const char *const repeated_encodings[] = {"PACKED", "EXPANDED", NULL};
	static const char *const message_encodings[] = {"LENGTH_PREFIXED", "DELIMITED", NULL};
	static const char *const without_effect[] = {"enum_type", "utf8_validation", "json_format",
						     "enforce_naming_style",
						     "default_symbol_visibility"};
	const char *feature = name + strlen(FEATURES_PREFIX);

	for (size_t i = 0; i < ARRAY_LEN(without_effect); i++) {
		if (strcmp(feature, without_effect[i]) == 0)
			return;
	}
	if (features && strcmp(feature, "field_presence") == 0)
		features->field_presence = option_choice(p, name, value, presences);
	else if (features && strcmp(feature, "repeated_field_encoding") == 0)
		features->repeated_field_encoding =
			option_choice(p, name, value, repeated_encodings);
	else if (features && strcmp(feature, "message_encoding") == 0)
		features->message_encoding = option_choice(p, name, value, message_encodings);
	else
		lexer_fail(&p->lexer, "option %s is not supported here", name);
}

static void option_apply(struct parser *p, struct target target, const char *name,
			 const char *value)
{
	if (strncmp(name, FEATURES_PREFIX, strlen(FEATURES_PREFIX)) == 0)
		option_apply_feature(p, target.features, name, value);
	else if (strcmp(name, META_PARAMS ".key") == 0)
		p->param_key = value;
	else if (strcmp(name, META_PARAMS ".value") == 0)
		p->param_value = value;
	else if (target.field && strcmp(name, "json_name") == 0)
		target.field->json_name = value;
	else if (target.field && strcmp(name, "packed") == 0)
		target.field->features.repeated_field_encoding =
			option_bool(p, name, value) ? REPEATED_PACKED : REPEATED_EXPANDED;
	else if (target.message && strcmp(name, "map_entry") == 0)
		target.message->is_map_entry = option_bool(p, name, value);
	else if (target.message && strcmp(name, "message_set_wire_format") == 0)
		target.message->is_message_set = option_bool(p, name, value);
}

/* One component of an option's name, appended to `parent` ("": none). Returns NULL for what
 * is not kept, such as an extension other than META_OPTION and all below it. */
static const char *parse_option_part(struct parser *p, const char *parent, const char *open,
				     const char *close)
{
	const char *part;

	if (lexer_accept(&p->lexer, open)) {
		do /* the type URL of an Any has slashes */
			part = parse_name(p);
		while (lexer_accept(&p->lexer, "/"));
		lexer_expect(&p->lexer, close);
		part += *part == '.';
		return parent && !*parent && strcmp(part, META_OPTION) == 0 ? part : NULL;
	}
	part = parse_identifier(p);
	if (!parent || !*parent)
		return parent ? part : NULL;
	if (strcmp(parent, "features") == 0)
		return arena_printf(p->file->arena, FEATURES_PREFIX "%s", part);
	if (strcmp(parent, META_OPTION) == 0 || strcmp(parent, META_PARAMS) == 0)
		return arena_printf(p->file->arena, "%s.%s", parent, part);
	/* Of the other options only features have a second component, and none has a third. */
	return strncmp(parent, FEATURES_PREFIX, strlen(FEATURES_PREFIX)) == 0 ? parent : NULL;
}

/* The fields of a message in text format, after its opening symbol. */
static void parse_option_message(struct parser *p, struct target target, const char *name,
				 const char *close, unsigned depth)
{
	bool is_param = target.field && name && strcmp(name, META_PARAMS) == 0;
	struct lexer *l = &p->lexer;

	if (is_param)
		p->param_key = p->param_value = "";
	while (parse_until(p, close)) {
		const char *member = parse_option_part(p, name, "[", "]");

		if (!lexer_is(l, "{") && !lexer_is(l, "<") && !lexer_is(l, "["))
			lexer_expect(l, ":");
		parse_option_value(p, target, member, depth + 1);
		if (!lexer_accept(l, ","))
			lexer_accept(l, ";");
	}
	if (is_param)
		protobuf_declare_param(p->file, target.field, p->param_key, p->param_value);
}

static const char *parse_option_scalar(struct parser *p)
{
	struct lexer *l = &p->lexer;

	if (l->kind == TOKEN_STRING)
		return parse_string(p);
	if (!lexer_accept(l, "-"))
		lexer_accept(l, "+");
	if (l->kind == TOKEN_IDENTIFIER)
		return parse_name(p);
	if (l->kind != TOKEN_INTEGER && l->kind != TOKEN_FLOAT)
		lexer_fail_expected(l, "a value");
	out_bytes(&p->scratch, l->token.data, l->token.len);
	lexer_next(l);
	return scratch_take(p);
}

static void parse_option_value(struct parser *p, struct target target, const char *name,
			       unsigned depth)
{
	struct lexer *l = &p->lexer;

	if (depth == OPTION_DEPTH_MAX) {
		lexer_fail(l, "option is nested deeper than %d", OPTION_DEPTH_MAX);
	} else if (lexer_accept(l, "{")) {
		parse_option_message(p, target, name, "}", depth);
	} else if (lexer_accept(l, "<")) {
		parse_option_message(p, target, name, ">", depth);
	} else if (lexer_accept(l, "[")) {
		while (parse_until(p, "]")) {
			parse_option_value(p, target, name, depth + 1);
			if (!lexer_is(l, "]"))
				lexer_expect(l, ",");
		}
	} else {
		const char *value = parse_option_scalar(p);

		if (name)
			option_apply(p, target, name, value);
	}
}

/* a.(b.c).d = VALUE */
static void parse_option(struct parser *p, struct target target)
{
	const char *name = "";

	do
		name = parse_option_part(p, name, "(", ")");
	while (lexer_accept(&p->lexer, "."));
	lexer_expect(&p->lexer, "=");
	parse_option_value(p, target, name, 0);
}

/* [OPTION, OPTION], if it is there. */
static void parse_option_list(struct parser *p, struct target target)
{
	if (!lexer_accept(&p->lexer, "["))
		return;
	do
		parse_option(p, target);
	while (lexer_accept(&p->lexer, ","));
	lexer_expect(&p->lexer, "]");
}

/* The statements that every block may have: an option, or the empty one. False: another. */
static bool parse_common_statement(struct parser *p, struct target target)
{
	if (!lexer_accept(&p->lexer, "option"))
		return lexer_accept(&p->lexer, ";");
	parse_option(p, target);
	lexer_expect(&p->lexer, ";");
	return true;
}

/* ---- Fields ------------------------------------------------------------------------------- */

static void parse_field_type(struct parser *p, struct protobuf_field *f)
{
	const char *name = parse_name(p);

	f->type = protobuf_type_of(str_of(name));
	if (f->type == PROTOBUF_UNKNOWN)
		f->type_name = name;
}

/* NAME = NUMBER [OPTIONS] */
static void parse_field_declarator(struct parser *p, struct protobuf_field *f)
{
	f->name = parse_identifier(p);
	lexer_expect(&p->lexer, "=");
	f->number = (uint32_t)lexer_integer(&p->lexer, 1, INT32_MAX);
	parse_option_list(p, (struct target){.features = &f->features, .field = f});
}

/* `map<K, V> foo_bar` is a repeated FooBarEntry of key and value. */
static void parse_map(struct parser *p, struct protobuf_named *scope, struct protobuf_field *f)
{
	struct protobuf_field key = {.number = 1, .name = "key"};
	struct protobuf_field value = {.number = 2, .name = "value"};
	struct arena *arena = p->file->arena;
	struct protobuf_named *entry;

	lexer_expect(&p->lexer, "map");
	lexer_expect(&p->lexer, "<");
	parse_field_type(p, &key);
	lexer_expect(&p->lexer, ",");
	parse_field_type(p, &value);
	lexer_expect(&p->lexer, ">");
	parse_field_declarator(p, f);
	lexer_expect(&p->lexer, ";");
	f->is_repeated = true;
	f->type_name = arena_printf(arena, "%sEntry", protobuf_camel_case(arena, f->name, true));
	entry = protobuf_declare_type(scope, f->type_name, DECLARE_IMPLIED_MESSAGE);
	entry->is_map_entry = true;
	protobuf_declare_field(entry, NULL, &key);
	protobuf_declare_field(entry, NULL, &value);
}

/* `group Foo = 1 {...}` is a message Foo and a delimited field foo. */
static void parse_group(struct parser *p, struct protobuf_named *scope, struct protobuf_field *f)
{
	char *name;

	lexer_expect(&p->lexer, "group");
	parse_field_declarator(p, f);
	f->type_name = f->name;
	f->name = name = arena_strdup(p->file->arena, f->name);
	for (; *name; name++)
		*name = (char)tolower((unsigned char)*name);
	f->features.message_encoding = MESSAGE_DELIMITED;
	parse_message_body(p, protobuf_declare_type(scope, f->type_name, DECLARE_IMPLIED_MESSAGE));
}

static void parse_field(struct parser *p, struct protobuf_named *scope, const char *extendee,
			uint32_t oneof)
{
	struct protobuf_field f = {.oneof = oneof};
	struct lexer *l = &p->lexer;

	if (lexer_accept(l, "repeated"))
		f.is_repeated = true;
	else if (lexer_accept(l, "optional"))
		f.features.field_presence = PRESENCE_EXPLICIT;
	else if (lexer_accept(l, "required"))
		f.features.field_presence = PRESENCE_REQUIRED;
	if (lexer_is(l, "map") && lexer_next_is(l, "<")) {
		parse_map(p, scope, &f);
	} else if (lexer_is(l, "group") && !lexer_next_is(l, ".")) {
		parse_group(p, scope, &f);
	} else {
		parse_field_type(p, &f);
		parse_field_declarator(p, &f);
		lexer_expect(l, ";");
	}
	if (oneof && f.is_repeated)
		lexer_fail(l, "field %s of a oneof cannot be repeated", f.name);
	protobuf_declare_field(scope, extendee, &f);
}

/* ---- Types -------------------------------------------------------------------------------- */

/* After `reserved` or `extensions`: 1, 5 to 7, 9 to max; or names. */
static void parse_ranges(struct parser *p)
{
	struct lexer *l = &p->lexer;

	do {
		if (l->kind == TOKEN_STRING) {
			parse_string(p);
		} else if (l->kind == TOKEN_IDENTIFIER) {
			lexer_next(l);
		} else {
			lexer_integer(l, INT32_MIN, INT32_MAX);
			if (lexer_accept(l, "to") && !lexer_accept(l, "max"))
				lexer_integer(l, INT32_MIN, INT32_MAX);
		}
	} while (lexer_accept(l, ","));
	parse_option_list(p, (struct target){0});
	lexer_expect(l, ";");
}

static void parse_enum(struct parser *p, struct protobuf_named *scope)
{
	struct protobuf_named *type =
		protobuf_declare_type(scope, parse_identifier(p), DECLARE_ENUM);
	struct lexer *l = &p->lexer;

	lexer_expect(l, "{");
	while (parse_until(p, "}")) {
		const char *name;

		if (parse_common_statement(p, (struct target){0}))
			continue;
		if (!lexer_next_is(l, "=") && lexer_accept(l, "reserved")) {
			parse_ranges(p);
			continue;
		}
		name = parse_identifier(p);
		lexer_expect(l, "=");
		protobuf_declare_value(type, name, (int32_t)lexer_integer(l, INT32_MIN, INT32_MAX));
		parse_option_list(p, (struct target){0});
		lexer_expect(l, ";");
	}
}

/* The block of a oneof or of an extend. */
static void parse_fields(struct parser *p, struct protobuf_named *scope, const char *extendee,
			 uint32_t oneof)
{
	lexer_expect(&p->lexer, "{");
	while (parse_until(p, "}")) {
		if (!parse_common_statement(p, (struct target){0}))
			parse_field(p, scope, extendee, oneof);
	}
}

/* The definitions that both files and messages have. False: the statement is another. */
static bool parse_definition(struct parser *p, struct protobuf_named *scope)
{
	struct lexer *l = &p->lexer;

	if (p->file->edition >= EDITION_2024 && (lexer_is(l, "export") || lexer_is(l, "local")) &&
	    (lexer_next_is(l, "message") || lexer_next_is(l, "enum")))
		lexer_next(l);
	if (lexer_accept(l, "message"))
		parse_message_body(
			p, protobuf_declare_type(scope, parse_identifier(p), DECLARE_MESSAGE));
	else if (lexer_accept(l, "enum"))
		parse_enum(p, scope);
	else if (lexer_accept(l, "extend"))
		parse_fields(p, scope, parse_name(p), 0);
	else
		return false;
	return true;
}

static void parse_message_body(struct parser *p, struct protobuf_named *message)
{
	struct lexer *l = &p->lexer;

	if (++p->depth > PROTOBUF_NESTED_MAX)
		lexer_fail(l, "messages are nested deeper than %d", PROTOBUF_NESTED_MAX);
	lexer_expect(l, "{");
	while (parse_until(p, "}")) {
		if (parse_common_statement(p, (struct target){.message = message}) ||
		    parse_definition(p, message))
			continue;
		if (lexer_accept(l, "reserved") || lexer_accept(l, "extensions")) {
			parse_ranges(p);
		} else if (lexer_accept(l, "oneof")) {
			parse_fields(p, message, NULL,
				     protobuf_declare_oneof(message, parse_identifier(p)));
		} else {
			parse_field(p, message, NULL, 0);
		}
	}
	p->depth--;
}

/* ---- Files -------------------------------------------------------------------------------- */

/* ([stream] TYPE) */
static void parse_method_type(struct parser *p)
{
	lexer_expect(&p->lexer, "(");
	if (!lexer_next_is(&p->lexer, ")"))
		lexer_accept(&p->lexer, "stream");
	parse_name(p);
	lexer_expect(&p->lexer, ")");
}

static void parse_service(struct parser *p)
{
	struct lexer *l = &p->lexer;

	lexer_identifier(l);
	lexer_expect(l, "{");
	while (parse_until(p, "}")) {
		if (parse_common_statement(p, (struct target){0}))
			continue;
		lexer_expect(l, "rpc");
		lexer_identifier(l);
		parse_method_type(p);
		lexer_expect(l, "returns");
		parse_method_type(p);
		if (!lexer_accept(l, "{")) {
			lexer_expect(l, ";");
			continue;
		}
		while (parse_until(p, "}")) {
			if (!parse_common_statement(p, (struct target){0}))
				lexer_fail_expected(l, "'option'");
		}
	}
}

static void parse_import(struct parser *p)
{
	struct lexer *l = &p->lexer;
	bool is_public = lexer_accept(l, "public");

	if (!is_public && !lexer_accept(l, "weak"))
		lexer_accept(l, "option");
	protobuf_declare_import(p->file, parse_string(p), is_public);
	lexer_expect(l, ";");
}

/* The first statement, if it is there: syntax = "proto3"; or edition = "2023"; */
static void parse_edition(struct parser *p)
{
	static const struct {
		const char *keyword, *name;
		enum protobuf_edition edition;
	} editions[] = {{"syntax", "proto2", EDITION_PROTO2},
			{"syntax", "proto3", EDITION_PROTO3},
			{"edition", "2023", EDITION_2023},
			{"edition", "2024", EDITION_2024}};
	struct lexer *l = &p->lexer;
	struct str keyword = l->token;
	const char *name;

	if (!lexer_accept(l, "syntax") && !lexer_accept(l, "edition"))
		return;
	lexer_expect(l, "=");
	name = parse_string(p);
	for (size_t i = 0; i < ARRAY_LEN(editions); i++) {
		if (str_is(keyword, editions[i].keyword) && strcmp(name, editions[i].name) == 0) {
			p->file->edition = editions[i].edition;
			lexer_expect(l, ";");
			return;
		}
	}
	lexer_fail(l, "unsupported %.*s (supported: proto2, proto3, editions 2023 and 2024)",
		   STR(keyword));
}

int protobuf_parse(struct protobuf_file *file, const char *text, struct err *err)
{
	struct parser p = {.file = file};
	struct lexer *l = &p.lexer;

	out_init(&p.scratch, SIZE_MAX / 2);
	lexer_init(l, text, err);
	parse_edition(&p);
	while (l->kind != TOKEN_END) {
		if (parse_common_statement(&p, (struct target){.features = &file->features}) ||
		    parse_definition(&p, &file->root))
			continue;
		if (lexer_accept(l, "import")) {
			parse_import(&p);
		} else if (lexer_accept(l, "service")) {
			parse_service(&p);
		} else if (!*file->root.name && lexer_accept(l, "package")) {
			file->root.name = parse_name(&p);
			lexer_expect(l, ";");
		} else {
			lexer_fail_expected(l, "a definition such as 'message'");
		}
	}
	out_fini(&p.scratch);
	return l->rc;
}
