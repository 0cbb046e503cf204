/* A recursive descent parser. Its functions return NULL or false for syntax that it lacks. */
#include "jq/jq_syntax.h"

#include "base/utf8.h"
#include "json/paths.h"

#include <ctype.h>
#include <stdlib.h>

/* Of terms and path steps. The first bounds all recursion over a program or its paths, and the
 * second that over its opaque part. */
#define JQ_SYNTAX_SIZE_MAX 400
#define JQ_OPAQUE_SIZE_MAX 2000
#define JQ_INDEX_MAX 1000000

enum precedence { PIPE, COMMA, ALTERNATIVE, ASSIGNMENT, OR, AND, COMPARISON, SUM, PRODUCT };

/* A token precedes its prefixes. jq groups | and // to the right, but both are associative. */
static const struct jq_operator {
	const char *token;
	enum precedence precedence;
	enum jq_expr_kind kind;
	unsigned orders;
} jq_operators[] = {
	{"|=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"//=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"+=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"-=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"*=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"/=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"%=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"|", PIPE, JQ_PIPE, 0},
	{",", COMMA, JQ_COMMA, 0},
	{"//", ALTERNATIVE, JQ_ALTERNATIVE, 0},
	{"or", OR, JQ_OR, 0},
	{"and", AND, JQ_AND, 0},
	{"==", COMPARISON, JQ_COMPARE, JQ_EQUAL},
	{"!=", COMPARISON, JQ_COMPARE, JQ_LESS | JQ_GREATER},
	{"<=", COMPARISON, JQ_COMPARE, JQ_LESS | JQ_EQUAL},
	{">=", COMPARISON, JQ_COMPARE, JQ_GREATER | JQ_EQUAL},
	{"<", COMPARISON, JQ_COMPARE, JQ_LESS},
	{">", COMPARISON, JQ_COMPARE, JQ_GREATER},
	{"=", ASSIGNMENT, JQ_ASSIGN, 0},
	{"+", SUM, JQ_ARITHMETIC, 0},
	{"-", SUM, JQ_ARITHMETIC, 0},
	{"*", PRODUCT, JQ_ARITHMETIC, 0},
	{"/", PRODUCT, JQ_ARITHMETIC, 0},
	{"%", PRODUCT, JQ_ARITHMETIC, 0},
};

static const struct {
	const char *name;
	unsigned arity;
	enum jq_expr_kind kind;
} jq_builtins[] = {
	{"select", 1, JQ_SELECT},     {"del", 1, JQ_DEL},
	{"values", 0, JQ_VALUES},     {"nulls", 0, JQ_NULLS},
	{"empty", 0, JQ_EMPTY},       {"not", 0, JQ_NOT},
	{"has", 1, JQ_HAS},           {"startswith", 1, JQ_STARTSWITH},
	{"endswith", 1, JQ_ENDSWITH}, {"test", 1, JQ_TEST},
	{"test", 2, JQ_TEST},         {"tonumber", 0, JQ_TONUMBER},
	{"tostring", 0, JQ_TOSTRING},
};

struct parser {
	struct json_scan scan; /* jq's white space and scalars include JSON's */
	struct arena *arena;
	unsigned size;
	bool is_opaque; /* such syntax has occurred */
};

static struct jq_expr *parse_term(struct parser *p);
static struct jq_expr *parse_expr(struct parser *p, enum precedence lowest);

static struct jq_expr *expr_new(struct parser *p, enum jq_expr_kind kind, struct jq_expr *left)
{
	const struct jq_expr expr = {kind, .left = left};

	return arena_memdup(p->arena, &expr, sizeof(expr));
}

/* False if `value` is NULL. */
static bool expr_append(struct parser *p, struct jq_expr *expr, struct str key,
			struct jq_expr *value)
{
	struct jq_item **link = &expr->items;

	while (*link)
		link = &(*link)->next;
	*link = arena_memdup(p->arena, &(struct jq_item){key, value, NULL}, sizeof(**link));
	return value != NULL;
}

/* Sets the source to what was consumed since `start`. */
static void expr_finish(const struct parser *p, struct jq_expr *expr, const char *start)
{
	const char *end = p->scan.pos;

	while (end > start && json_is_space(end[-1]))
		end--;
	expr->source = (struct str){start, (size_t)(end - start)};
}

static bool parser_grow(struct parser *p)
{
	p->is_opaque |= ++p->size > JQ_SYNTAX_SIZE_MAX;
	return p->size <= JQ_OPAQUE_SIZE_MAX;
}

/* ---- Tokens ------------------------------------------------------------------------------- */

static size_t name_len(const char *text)
{
	size_t len = 0;

	while (text[len] == '_' || isalpha((uint8_t)text[len]) ||
	       (len > 0 && isdigit((uint8_t)text[len])))
		len++;
	return len;
}

static bool parse_name(struct parser *p, struct str *out)
{
	*out = (struct str){p->scan.pos, name_len(p->scan.pos)};
	p->scan.pos += out->len;
	return out->len > 0;
}

/* The next character after white space and comments. */
static char parser_peek(struct parser *p)
{
	while (json_peek(&p->scan) == '#') {
		p->is_opaque = true;
		p->scan.pos += strcspn(p->scan.pos, "\n");
	}
	return *p->scan.pos;
}

/* Whether this symbol or whole word is next. */
static bool parser_is_at(struct parser *p, const char *token)
{
	size_t len = strlen(token);

	parser_peek(p);
	return strncmp(p->scan.pos, token, len) == 0 &&
	       (name_len(token) == 0 || name_len(p->scan.pos) == len);
}

static bool parse_token(struct parser *p, const char *token)
{
	if (!parser_is_at(p, token))
		return false;
	p->scan.pos += strlen(token);
	return true;
}

static bool parse_opaque_token(struct parser *p, const char *token)
{
	const bool is_present = parse_token(p, token);

	p->is_opaque |= is_present;
	return is_present;
}

/* An expression and the token that closes it. */
static struct jq_expr *parse_until(struct parser *p, const char *token)
{
	struct jq_expr *expr = parse_expr(p, PIPE);

	return expr && parse_token(p, token) ? expr : NULL;
}

/* ---- Strings ------------------------------------------------------------------------------ */

/* The text up to the closing quote or the next interpolation. */
static struct jq_expr *parse_segment(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_LITERAL, NULL);
	const char *start = p->scan.pos, *end = start;
	struct json_value quoted;
	struct json_scan scan;

	while (*end && *end != '"' && strncmp(end, "\\(", 2) != 0)
		end += *end == '\\' && end[1] ? 2 : 1;
	p->scan.pos = end;
	scan = json_scan_of(str_of(arena_printf(p->arena, "\"%.*s\"", (int)(end - start), start)));
	expr->literal.type = JSON_STRING;
	p->is_opaque |= json_value(&scan, &quoted, NULL) < 0 ||
			!json_paths_string(&quoted, p->arena, &expr->literal.raw);
	return *end ? expr : NULL;
}

/* After the opening quote. */
static struct jq_expr *parse_string(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_STRING, NULL);

	while (expr_append(p, expr, STR_NULL, parse_segment(p))) {
		if (parse_token(p, "\""))
			return expr->items->next ? expr : expr->items->value;
		if (!parse_token(p, "\\(") || !expr_append(p, expr, STR_NULL, parse_until(p, ")")))
			break;
	}
	return NULL;
}

/* ---- Terms -------------------------------------------------------------------------------- */

/* At a name or a string, which selects a member of `object`. */
static struct jq_expr *parse_member(struct parser *p, struct jq_expr *object)
{
	struct jq_expr *expr = expr_new(p, JQ_MEMBER, object), *string;

	if (parse_name(p, &expr->name))
		return expr;
	string = parse_token(p, "\"") ? parse_string(p) : NULL;
	if (!string)
		return NULL;
	expr->name = string->literal.raw;
	if (string->kind != JQ_LITERAL) {
		p->is_opaque = true;
		expr->kind = JQ_INDEX;
		expr->right = string;
	}
	return expr;
}

/* After the opening bracket. */
static struct jq_expr *parse_subscript(struct parser *p, struct jq_expr *container)
{
	struct jq_expr *expr = expr_new(p, JQ_ITERATE, container), *subscript;
	int64_t index;

	if (parse_token(p, "]"))
		return expr;
	/* The bounds of a slice count as one subscript. */
	parse_opaque_token(p, ":");
	subscript = parse_expr(p, PIPE);
	if (parse_opaque_token(p, ":") && !parser_is_at(p, "]") &&
	    !expr_append(p, expr, STR_NULL, parse_expr(p, PIPE)))
		return NULL;
	if (!subscript || !parse_token(p, "]"))
		return NULL;
	if (subscript->kind == JQ_LITERAL && subscript->literal.type == JSON_STRING) {
		expr->kind = JQ_MEMBER;
		expr->name = subscript->literal.raw;
	} else if (subscript->kind == JQ_LITERAL && json_int(&subscript->literal, &index) &&
		   index >= 0 && index <= JQ_INDEX_MAX) {
		expr->kind = JQ_ELEMENT;
		expr->index = (size_t)index;
	} else {
		expr->kind = JQ_INDEX;
		expr->right = subscript;
	}
	return expr;
}

/* A value in an object, which a comma ends. */
static struct jq_expr *parse_object_value(struct parser *p)
{
	struct jq_expr *value = parse_expr(p, ALTERNATIVE);

	if (!value || !parse_opaque_token(p, "|"))
		return value;
	value = expr_new(p, JQ_PIPE, value);
	value->right = parse_object_value(p);
	return value->right ? value : NULL;
}

/* After the opening brace. `{a}` is short for `{a: .a}`. A computed key is an item of its own. */
static struct jq_expr *parse_object(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_OBJECT, NULL);

	do {
		if (parse_token(p, "}"))
			return expr;

		const bool is_name = *p->scan.pos == '"' || name_len(p->scan.pos) > 0;
		struct jq_expr *key =
			is_name ? parse_member(p, expr_new(p, JQ_IDENTITY, NULL)) : parse_term(p);

		if (!key || !parser_grow(p))
			return NULL;

		const bool is_computed = !is_name || key->kind != JQ_MEMBER;
		const bool has_value = parse_token(p, ":");

		p->is_opaque |= is_computed;
		for (const struct jq_item *item = expr->items; item; item = item->next)
			p->is_opaque |= str_eq(item->key, key->name);
		if (is_computed && has_value)
			expr_append(p, expr, STR_NULL, is_name ? key->right : key);
		if (!expr_append(p, expr, key->name, has_value ? parse_object_value(p) : key))
			return NULL;
	} while (parse_token(p, ","));
	return parse_token(p, "}") ? expr : NULL;
}

/* After the opening bracket. */
static struct jq_expr *parse_array(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_ARRAY, NULL);

	if (parse_token(p, "]"))
		return expr;
	expr->left = parse_until(p, "]");
	return expr->left ? expr : NULL;
}

/* After the word `if`. */
static struct jq_expr *parse_conditional(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_IF, NULL);

	do {
		if (!expr_append(p, expr, STR_LIT("if"), parse_until(p, "then")) ||
		    !expr_append(p, expr, STR_LIT("then"), parse_expr(p, PIPE)))
			return NULL;
	} while (parse_token(p, "elif"));
	if (parse_token(p, "else") && !expr_append(p, expr, STR_LIT("else"), parse_expr(p, PIPE)))
		return NULL;
	return parse_token(p, "end") ? expr : NULL;
}

/* After the name. */
static struct jq_expr *parse_call(struct parser *p, struct str name)
{
	struct jq_expr *expr = expr_new(p, JQ_CALL, NULL);
	unsigned arity = 0;

	expr->name = name;
	for (; parse_token(p, arity == 0 ? "(" : ";"); arity++) {
		if (!expr_append(p, expr, STR_NULL, parse_expr(p, PIPE)))
			return NULL;
	}
	if (arity > 0 && !parse_token(p, ")"))
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(jq_builtins); i++) {
		if (str_is(expr->name, jq_builtins[i].name) && arity == jq_builtins[i].arity)
			expr->kind = jq_builtins[i].kind;
	}
	return expr;
}

/* After the word `as`; the caller sets the body. A pattern has the syntax of a constructor. */
static struct jq_expr *parse_pattern(struct parser *p, struct jq_expr *source)
{
	struct jq_expr *expr = expr_new(p, JQ_BIND, source);

	return expr_append(p, expr, STR_NULL, parse_expr(p, ALTERNATIVE)) ? expr : NULL;
}

/* After `reduce` or `foreach`, which becomes `[SOURCE] as PATTERN | name(ARGUMENTS)`. */
static struct jq_expr *parse_loop(struct parser *p, struct str name)
{
	struct jq_expr *source = expr_new(p, JQ_ARRAY, parse_term(p));
	struct jq_expr *expr =
		source->left && parse_token(p, "as") ? parse_pattern(p, source) : NULL;

	if (expr)
		expr->right = parse_call(p, name);
	return expr && expr->right ? expr : NULL;
}

/* After the word `def`. */
static struct jq_expr *parse_definition(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_BIND, NULL);

	if (!expr_append(p, expr, STR_NULL, parse_term(p)) || !parse_token(p, ":"))
		return NULL;
	expr->left = parse_until(p, ";");
	expr->right = expr->left ? parse_expr(p, PIPE) : NULL;
	return expr->right ? expr : NULL;
}

/* After the word `try`. */
static struct jq_expr *parse_try(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_TRY, parse_term(p));

	expr->is_optional = !parse_token(p, "catch");
	expr->right = expr->is_optional ? NULL : parse_term(p);
	return expr->left && (expr->is_optional || expr->right) ? expr : NULL;
}

/* After the word `label`. A `break` ends the outputs as an error does. */
static struct jq_expr *parse_label(struct parser *p)
{
	struct jq_expr *body = parse_term(p) && parse_token(p, "|") ? parse_expr(p, PIPE) : NULL;

	if (body)
		body->is_optional = true;
	return body;
}

static struct jq_expr *parse_format(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_CALL, NULL);
	struct str name;

	expr->name = STR_LIT("@");
	if (!parse_name(p, &name))
		return NULL;
	if (parse_opaque_token(p, "\"") && !expr_append(p, expr, STR_NULL, parse_string(p)))
		return NULL;
	return expr;
}

/* jq has more spellings of a number than JSON, such as .5 and 007. */
static struct jq_expr *parse_number(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_LITERAL, NULL);
	char *end;

	(void)strtod(p->scan.pos, &end);
	p->is_opaque |= json_value(&p->scan, &expr->literal, NULL) < 0 || p->scan.pos != end;
	p->scan.pos = end;
	return expr;
}

/* At a term that begins with a name. */
static struct jq_expr *parse_named(struct parser *p)
{
	struct jq_expr *expr = expr_new(p, JQ_LITERAL, NULL);
	struct str name;

	if (parser_is_at(p, "null") || parser_is_at(p, "true") || parser_is_at(p, "false"))
		return json_value(&p->scan, &expr->literal, NULL) == 0 ? expr : NULL;
	if (parse_token(p, "if"))
		return parse_conditional(p);
	if (parse_opaque_token(p, "def"))
		return parse_definition(p);
	if (parse_opaque_token(p, "try"))
		return parse_try(p);
	if (parse_opaque_token(p, "label"))
		return parse_label(p);
	if (parse_opaque_token(p, "break"))
		return parse_term(p) ? expr_new(p, JQ_EMPTY, NULL) : NULL;
	if (parse_opaque_token(p, "reduce"))
		return parse_loop(p, STR_LIT("reduce"));
	if (parse_opaque_token(p, "foreach"))
		return parse_loop(p, STR_LIT("foreach"));
	return parse_name(p, &name) ? parse_call(p, name) : NULL;
}

static struct jq_expr *parse_primary(struct parser *p)
{
	const char *start = p->scan.pos;
	struct jq_expr *expr;

	if (isdigit((uint8_t)start[*start == '-' || *start == '.']))
		return parse_number(p);
	if (parse_opaque_token(p, ".."))
		return parse_call(p, STR_LIT("recurse"));
	if (parse_opaque_token(p, "-")) {
		expr = expr_new(p, JQ_ARITHMETIC, parse_term(p));
		return expr->left ? expr : NULL;
	}
	if (parse_token(p, ".")) {
		expr = expr_new(p, JQ_IDENTITY, NULL);
		if (*p->scan.pos == '"' || name_len(p->scan.pos) > 0)
			return parse_member(p, expr);
		return expr;
	}
	if (parse_token(p, "\""))
		return parse_string(p);
	if (parse_token(p, "{"))
		return parse_object(p);
	if (parse_token(p, "["))
		return parse_array(p);
	if (parse_token(p, "("))
		return parse_until(p, ")");
	if (parse_token(p, "@"))
		return parse_format(p);
	if (!parse_token(p, "$"))
		return parse_named(p);
	expr = expr_new(p, JQ_VARIABLE, NULL);
	p->scan.pos += name_len(p->scan.pos);
	expr->name = (struct str){start, (size_t)(p->scan.pos - start)};
	return expr;
}

static struct jq_expr *parse_term(struct parser *p)
{
	parser_peek(p);

	const char *start = p->scan.pos;
	struct jq_expr *expr = parser_grow(p) ? parse_primary(p) : NULL;

	while (expr) {
		char suffix = parser_peek(p);

		expr_finish(p, expr, start);
		if (suffix != '.' && suffix != '[' && suffix != '?')
			break;
		p->scan.pos++;
		if (!parser_grow(p))
			return NULL;
		if (suffix == '?')
			expr->is_optional = true;
		else if (suffix == '[' || parse_opaque_token(p, "["))
			expr = parse_subscript(p, expr);
		else
			expr = parse_member(p, expr);
	}
	return expr;
}

/* ---- Operators ---------------------------------------------------------------------------- */

/* Consumes the next operator, unless it has a lower precedence. */
static const struct jq_operator *parse_operator(struct parser *p, enum precedence lowest)
{
	for (size_t i = 0; i < ARRAY_LEN(jq_operators); i++) {
		const struct jq_operator *op = &jq_operators[i];

		if (!parser_is_at(p, op->token))
			continue;
		if (op->precedence < lowest)
			return NULL;
		p->scan.pos += strlen(op->token);
		return op;
	}
	return NULL;
}

/* Whether it adds a constant to a list that ends with one of the same type. The opaque tree omits
 * that, so a list of ids may have any length. */
static bool expr_extends_list(const struct jq_expr *expr)
{
	if (expr->kind != JQ_COMMA || expr->left->kind != JQ_COMMA)
		return false;

	const struct jq_expr *last = expr->left->right, *added = expr->right;

	return last->kind == JQ_LITERAL && added->kind == JQ_LITERAL &&
	       last->literal.type == added->literal.type;
}

static struct jq_expr *parse_expr(struct parser *p, enum precedence lowest)
{
	struct jq_expr *expr = parse_term(p);

	if (expr && parse_opaque_token(p, "as")) {
		expr = parse_pattern(p, expr);
		if (expr && parse_token(p, "|"))
			expr->right = parse_expr(p, PIPE);
		return expr && expr->right ? expr : NULL;
	}
	while (expr) {
		const struct jq_operator *op = parse_operator(p, lowest);

		if (!op)
			break;
		expr = expr_new(p, op->kind, expr);
		expr->name = str_of(op->token);
		expr->orders = op->orders;
		expr->right = parse_expr(p, op->precedence + 1);
		if (!expr->right)
			return NULL;
		expr_finish(p, expr, expr->left->source.data);
		if (p->is_opaque && expr_extends_list(expr)) {
			expr = expr->left;
			p->size--;
		}
	}
	return expr;
}

static struct jq_expr *parse_stages(struct parser *p)
{
	struct jq_expr *expr = parse_expr(p, COMMA);
	const bool is_opaque = p->is_opaque;

	if (expr && parse_operator(p, PIPE)) {
		expr = expr_new(p, JQ_PIPE, expr);
		expr->right = is_opaque ? parse_expr(p, PIPE) : parse_stages(p);
		if (!is_opaque)
			return expr;
		expr = expr->right ? expr : NULL;
	}
	if (parser_peek(p) != '\0')
		expr = NULL;
	if (expr && !is_opaque)
		return expr;

	struct jq_expr *other = expr_new(p, JQ_OTHER, NULL);

	other->opaque = expr;
	return other;
}

struct jq_expr *jq_syntax_parse(struct arena *arena, const char *program)
{
	struct parser p = {.scan = json_scan_of(str_of(program)),
			   .arena = arena,
			   .is_opaque = !utf8_is_valid(str_of(program))};

	return parse_stages(&p);
}

/* ---- Searching ---------------------------------------------------------------------------- */

bool jq_syntax_is_among(struct str name, const char *names)
{
	for (const char *word = names; *word; word += strspn(word, " ")) {
		const size_t len = strcspn(word, " ");

		if (str_eq(name, (struct str){word, len}))
			return true;
		word += len;
	}
	return false;
}

static bool expr_may_call(const struct jq_expr *expr, const char *names)
{
	if (!expr)
		return false;
	if (expr->kind == JQ_OTHER)
		return !expr->opaque || expr_may_call(expr->opaque, names);
	for (const struct jq_item *item = expr->items; item; item = item->next) {
		if (expr_may_call(item->value, names))
			return true;
	}
	return (expr->kind >= JQ_CALL && jq_syntax_is_among(expr->name, names)) ||
	       expr_may_call(expr->left, names) || expr_may_call(expr->right, names);
}

bool jq_syntax_may_call(const char *program, const char *names)
{
	struct arena arena;

	arena_init(&arena);

	const bool may_call = expr_may_call(jq_syntax_parse(&arena, program), names);

	arena_fini(&arena);
	return may_call;
}
