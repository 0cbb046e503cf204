/* Functions that return bool here are false if the record must be left to libjq. */
#include "jq/jq_fast.h"

#include "base/mem.h"
#include "jq/jq_regex.h"
#include "jq/jq_syntax.h"
#include "json/paths.h"
#include "json/write.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

/* jq 1.6 compares numbers as doubles, and later versions as decimals, or as doubles that they have
 * rounded to 17 digits. All agree on numbers whose relative difference exceeds this. */
#define NUMBER_DISTANCE_MIN 1e-14
/* The longest literal that is copied verbatim instead of being printed through libjq. */
#define NUMBER_COPIED_LEN_MAX 32
#define INTEGER_LEN_MAX 20 /* of INT64_MIN and UINT64_MAX */

struct jq_fast {
	struct arena arena;
	struct jq_expr *program;
	const struct jq_expr *last_stage;
	struct json_path root; /* all paths that are bound */
	bool may_end_early;    /* a condition precedes the first part that needs libjq */
	struct str *fields;
	struct jq_regex **regexes;
	size_t regex_count, regex_cap;

	/* of the current record */
	struct arena scratch;
	struct jq_values *values;
	struct out *text; /* a stack of the values that are being constructed */
};

/* The output of an expression. */
struct fast_value {
	struct json_value json;
	enum {
		FAST_NONE,     /* there is no output */
		FAST_INPUT,    /* the whole record, which may lack members that are not bound */
		FAST_STORED,   /* a part of the record */
		FAST_COMPUTED, /* a string is decoded, and a container is compact JSON */
		FAST_WRITTEN,  /* the result of the program, which is in the output already */
	} origin;
};

static bool fast_evaluate(struct jq_fast *f, const struct jq_expr *expr,
			  const struct fast_value *input, struct fast_value *out);

/* ---- Binding ------------------------------------------------------------------------------ */

/* Null unless the argument is a constant string. */
static struct str constant_string(const struct jq_item *argument)
{
	const struct jq_expr *expr = argument->value;

	if (expr->kind != JQ_LITERAL || expr->literal.type != JSON_STRING)
		return STR_NULL;
	return expr->literal.raw;
}

static bool fast_bind_regex(struct jq_fast *f, struct jq_expr *test)
{
	struct str pattern = constant_string(test->items);
	struct str flags = test->items->next ? constant_string(test->items->next) : STR_LIT("");

	if (str_is_null(pattern) || str_is_null(flags))
		return false;
	test->regex = jq_regex_new(pattern, flags);
	f->regexes =
		grow_array(f->regexes, f->regex_count, &f->regex_cap, sizeof(struct jq_regex *));
	f->regexes[f->regex_count++] = test->regex;
	return test->regex != NULL;
}

static bool fast_bind(struct jq_fast *f, struct jq_expr *expr, struct json_path *input,
		      struct json_path **output);

/* Arithmetic is evaluated only for a comparison, since the versions of jq print a computed number
 * differently. */
static bool fast_bind_compared(struct jq_fast *f, struct jq_expr *expr, struct json_path *input)
{
	struct json_path *ignored;

	if (expr->kind != JQ_ARITHMETIC)
		return fast_bind(f, expr, input, &ignored);
	return !str_is(expr->name, "%") && fast_bind_compared(f, expr->left, input) &&
	       fast_bind_compared(f, expr->right, input);
}

/* Adds the paths that the expression reads to f->root, up to the first part that needs libjq.
 * `input` and *output are the paths of its input and output; NULL for any other value. */
static bool fast_bind(struct jq_fast *f, struct jq_expr *expr, struct json_path *input,
		      struct json_path **output)
{
	enum jq_expr_kind kind = expr->kind;
	struct json_path *left = NULL, *right = NULL, *ignored;

	*output = NULL;
	if (kind == JQ_OTHER || kind == JQ_VARIABLE || kind == JQ_INDEX || kind == JQ_ITERATE ||
	    kind == JQ_ARITHMETIC || kind == JQ_ASSIGN || kind == JQ_IF || kind == JQ_CALL ||
	    kind == JQ_DEL)
		return false;
	if (kind == JQ_COMPARE)
		return fast_bind_compared(f, expr->left, input) &&
		       fast_bind_compared(f, expr->right, input);
	if (expr->left && !fast_bind(f, expr->left, input, &left))
		return false;
	for (const struct jq_item *item = expr->items; item; item = item->next) {
		if (!fast_bind(f, item->value, input, &ignored))
			return false;
	}
	f->may_end_early |= kind == JQ_SELECT || kind == JQ_AND;
	if (expr->right && !fast_bind(f, expr->right, kind == JQ_PIPE ? left : input, &right))
		return false;
	switch (kind) {
	case JQ_IDENTITY:
	case JQ_SELECT:
	case JQ_VALUES:
	case JQ_NULLS: *output = input; return true;
	case JQ_PIPE: *output = right; return true;
	case JQ_MEMBER:
		if (left)
			*output = expr->path = json_path_member(&f->arena, left, expr->name);
		return expr->path != NULL;
	case JQ_ELEMENT:
		if (left)
			*output = expr->path = json_path_element(&f->arena, left, expr->index);
		return expr->path != NULL;
	case JQ_HAS:
		if (input && !str_is_null(constant_string(expr->items)))
			expr->path =
				json_path_member(&f->arena, input, constant_string(expr->items));
		return expr->path != NULL;
	case JQ_TEST: return fast_bind_regex(f, expr);
	default: return true;
	}
}

struct jq_fast *jq_fast_new(const char *program)
{
	struct jq_fast *f = xcalloc(1, sizeof(*f));
	struct json_path *output;
	size_t count = 0;

	arena_init(&f->arena);
	arena_init(&f->scratch);
	f->program = jq_syntax_parse(&f->arena, program);
	f->last_stage = f->program;
	while (f->last_stage->kind == JQ_PIPE)
		f->last_stage = f->last_stage->right;
	if (!fast_bind(f, f->program, &f->root, &output) && !f->may_end_early) {
		jq_fast_free(f);
		return NULL;
	}
	for (const struct json_path *path = f->root.first; path; path = path->next)
		count++;
	f->fields = arena_array(&f->arena, count + 1, sizeof(*f->fields));
	count = 0;
	for (const struct json_path *path = f->root.first; path; path = path->next) {
		if (!str_is_null(path->key))
			f->fields[count++] = path->key;
	}
	return f;
}

void jq_fast_free(struct jq_fast *f)
{
	if (!f)
		return;
	for (size_t i = 0; i < f->regex_count; i++)
		jq_regex_free(f->regexes[i]);
	free(f->regexes);
	arena_fini(&f->arena);
	arena_fini(&f->scratch);
	free(f);
}

const struct str *jq_fast_fields(const struct jq_fast *f)
{
	return f->fields;
}

/* ---- Comparing ---------------------------------------------------------------------------- */

/* Converts a literal that has at most DBL_DIG digits and no exponent. Such literals are ordered
 * like their doubles, and the one division rounds as strtod() would. */
static bool number_short(struct str literal, double *out)
{
	bool is_negative = literal.data[0] == '-';
	int64_t digits = 0, divisor = 1, step = 1;

	if (literal.len - is_negative > DBL_DIG)
		return false;
	for (size_t i = is_negative; i < literal.len; i++) {
		char c = literal.data[i];

		if (c == '.') {
			step = 10;
		} else if (c >= '0' && c <= '9') {
			digits = 10 * digits + (c - '0');
			divisor *= step;
		} else {
			return false;
		}
	}
	*out = (double)(is_negative ? -digits : digits) / (double)divisor;
	return true;
}

/* strtod() stops at the end of a literal, which is inside an object or a terminated text. */
static bool number_long(struct str literal, double *out)
{
	*out = strtod(literal.data, NULL);
	return isnormal(*out);
}

static bool number_is_integer(const struct json_value *number)
{
	return number->type == JSON_INTEGER && number->raw.len <= INTEGER_LEN_MAX;
}

/* At least one of them is not zero. */
static int integer_compare(struct str a, struct str b)
{
	int sign = a.data[0] == '-' ? -1 : 1;

	if ((a.data[0] == '-') != (b.data[0] == '-'))
		return sign;
	if (a.len != b.len)
		return a.len > b.len ? sign : -sign;
	return sign > 0 ? str_cmp(a, b) : str_cmp(b, a);
}

static bool number_compare(const struct json_value *a, const struct json_value *b, int *order)
{
	double x, y;
	bool is_a_short = number_short(a->raw, &x), is_b_short = number_short(b->raw, &y);

	if (is_a_short && is_b_short) {
		*order = (x > y) - (x < y);
		return true;
	}
	if (number_is_integer(a) && number_is_integer(b)) {
		*order = integer_compare(a->raw, b->raw);
		return true;
	}
	if ((!is_a_short && !number_long(a->raw, &x)) || (!is_b_short && !number_long(b->raw, &y)))
		return false;
	*order = (x > y) - (x < y);
	return fabs(x - y) > fabs(x) * NUMBER_DISTANCE_MIN;
}

static bool fast_compare(struct jq_fast *f, const struct json_value *a, const struct json_value *b,
			 int *order)
{
	static const int ranks[] = {[JSON_NULL] = 0,    [JSON_FALSE] = 1, [JSON_TRUE] = 2,
				    [JSON_INTEGER] = 3, [JSON_REAL] = 3,  [JSON_STRING] = 4,
				    [JSON_ARRAY] = 5,   [JSON_OBJECT] = 6};
	struct str x, y;

	*order = ranks[a->type] - ranks[b->type];
	if (*order != 0)
		return true;
	if (json_type_is_number(a->type))
		return number_compare(a, b, order);
	if (a->type != JSON_STRING)
		return !json_type_is_container(a->type);
	if (!json_paths_string(a, &f->scratch, &x) || !json_paths_string(b, &f->scratch, &y))
		return false;
	*order = str_cmp(x, y);
	return true;
}

/* ---- Writing ------------------------------------------------------------------------------ */

/* Since jq 1.7, 1e3 is printed as 1E+3, and 0.0000001 as 1E-7. */
static bool number_is_canonical(struct str literal)
{
	if (literal.len > NUMBER_COPIED_LEN_MAX)
		return false;
	for (size_t i = 0; i < literal.len; i++) {
		if (literal.data[i] == 'e' || literal.data[i] == 'E')
			return false;
	}
	return !memmem(literal.data, literal.len, "0.000000", 8);
}

/* Whether jq 1.6, which prints the double, arrives at the literal too: 1.50 becomes 1.5 there, and
 * 0.00001 becomes 1e-05. A 64-bit integer that it would round counts too. */
static bool number_is_shortest(const struct json_value *number)
{
	struct str literal = number->raw;
	double value;

	if (number_is_integer(number))
		return !str_is(literal, "-0");
	return number_short(literal, &value) && literal.data[literal.len - 1] != '0' &&
	       fabs(value) >= 0.0001;
}

/* Through libjq, which removes duplicate keys and normalizes numbers. */
static bool fast_write_converted(struct str json, struct jq_values *values, struct out *out)
{
	jv value;
	int rc;

	jq_values_reset(values);
	value = jq_value_parse(values, json);
	rc = jq_value_write(values, value, out, NULL);
	libjq.jv_free(value);
	return rc == 0;
}

static bool fast_string(struct jq_fast *f, const struct fast_value *value, struct str *out)
{
	return value->json.type == JSON_STRING && json_paths_string(&value->json, &f->scratch, out);
}

/* Appends the value's JSON to f->text. */
static bool fast_write(struct jq_fast *f, const struct fast_value *value)
{
	const struct json_value *json = &value->json;
	struct str text = json->raw;

	switch (json->type) {
	case JSON_NULL: text = STR_LIT("null"); break;
	case JSON_TRUE:
	case JSON_FALSE: break;
	case JSON_STRING:
		if (!fast_string(f, value, &text))
			return false;
		json_write_string(f->text, text);
		return true;
	case JSON_INTEGER:
	case JSON_REAL:
		if (value->origin == FAST_COMPUTED && !number_is_shortest(json))
			return false;
		if (!number_is_canonical(text))
			return fast_write_converted(text, f->values, f->text);
		break;
	case JSON_OBJECT:
	case JSON_ARRAY:
		if (value->origin == FAST_INPUT)
			return false;
		if (value->origin == FAST_STORED)
			return fast_write_converted(text, f->values, f->text);
		break;
	}
	out_bytes(f->text, text.data, text.len);
	return true;
}

/* Appends the result of tostring to f->text. */
static bool fast_write_text(struct jq_fast *f, const struct fast_value *value)
{
	json_type type = value->json.type;
	struct str text;

	if (json_type_is_container(type) ||
	    (json_type_is_number(type) && !number_is_shortest(&value->json)))
		return false;
	if (type != JSON_STRING)
		return fast_write(f, value);
	if (!fast_string(f, value, &text))
		return false;
	out_bytes(f->text, text.data, text.len);
	return true;
}

/* ---- Evaluating --------------------------------------------------------------------------- */

static bool value_holds(const struct fast_value *value)
{
	return value->origin != FAST_NONE && value->json.type != JSON_NULL &&
	       value->json.type != JSON_FALSE;
}

static struct fast_value value_computed(json_type type, struct str text)
{
	return (struct fast_value){{.type = type, .raw = text}, FAST_COMPUTED};
}

/* As fast_evaluate(), but there must be an output. The usual operands take no call. */
static inline bool fast_operand(struct jq_fast *f, const struct jq_expr *expr,
				const struct fast_value *input, struct fast_value *out)
{
	if (expr->kind == JQ_LITERAL)
		*out = (struct fast_value){expr->literal, FAST_COMPUTED};
	else if (expr->kind == JQ_MEMBER && expr->path && expr->left->kind == JQ_IDENTITY)
		*out = (struct fast_value){expr->path->value, FAST_STORED};
	else if (!fast_evaluate(f, expr, input, out))
		return false;
	return out->origin != FAST_NONE;
}

static bool fast_write_elements(struct jq_fast *f, const struct jq_expr *expr,
				const struct fast_value *input)
{
	struct fast_value element;

	if (expr->kind != JQ_COMMA)
		return fast_operand(f, expr, input, &element) && fast_write(f, &element);
	if (!fast_write_elements(f, expr->left, input))
		return false;
	out_byte(f->text, ',');
	return fast_write_elements(f, expr->right, input);
}

/* Appends the output of an expression that builds a container or a string to f->text. */
static bool fast_construct(struct jq_fast *f, const struct jq_expr *expr,
			   const struct fast_value *input, json_type *type)
{
	struct fast_value value;

	switch (expr->kind) {
	case JQ_OBJECT:
		*type = JSON_OBJECT;
		out_byte(f->text, '{');
		for (const struct jq_item *item = expr->items; item; item = item->next) {
			json_write_string(f->text, item->key);
			out_byte(f->text, ':');
			if (!fast_operand(f, item->value, input, &value) || !fast_write(f, &value))
				return false;
			if (item->next)
				out_byte(f->text, ',');
		}
		out_byte(f->text, '}');
		return true;
	case JQ_ARRAY:
		*type = JSON_ARRAY;
		out_byte(f->text, '[');
		if (expr->left && !fast_write_elements(f, expr->left, input))
			return false;
		out_byte(f->text, ']');
		return true;
	case JQ_STRING:
		*type = JSON_STRING;
		for (const struct jq_item *item = expr->items; item; item = item->next) {
			if (!fast_operand(f, item->value, input, &value) ||
			    !fast_write_text(f, &value))
				return false;
		}
		return true;
	default: *type = JSON_STRING; return fast_write_text(f, input);
	}
}

static bool fast_evaluate_constructor(struct jq_fast *f, const struct jq_expr *expr,
				      const struct fast_value *input, struct fast_value *out)
{
	size_t start = f->text->len;
	struct str text = STR_LIT("");
	json_type type;

	if (!fast_construct(f, expr, input, &type) || f->text->failed)
		return false;
	if (expr == f->last_stage) {
		*out = (struct fast_value){{.type = type}, FAST_WRITTEN};
		return true;
	}
	text.len = f->text->len - start;
	if (text.len > 0)
		text.data = arena_memdup(&f->scratch, f->text->data + start, text.len);
	f->text->len = start;
	*out = value_computed(type, text);
	return true;
}

/* The versions of jq differ on white space, and on numbers that are not JSON. */
static bool fast_tonumber(struct jq_fast *f, const struct fast_value *input, struct fast_value *out)
{
	struct json_scan scan;
	struct str text;

	*out = *input;
	if (json_type_is_number(input->json.type))
		return true;
	if (!fast_string(f, input, &text))
		return false;
	scan = json_scan_of(str_dup(&f->scratch, text));
	out->origin = FAST_COMPUTED;
	return json_value(&scan, &out->json, NULL) == 0 && json_type_is_number(out->json.type) &&
	       out->json.raw.len == text.len;
}

/* Every version of jq computes with doubles. False for other operands than short numbers, and for
 * a result beyond 2^53, which includes a division by zero. */
static bool fast_number(struct jq_fast *f, const struct jq_expr *expr,
			const struct fast_value *input, double *out)
{
	struct fast_value value;
	double a, b;

	if (expr->kind != JQ_ARITHMETIC)
		return fast_operand(f, expr, input, &value) &&
		       json_type_is_number(value.json.type) && number_short(value.json.raw, out);
	if (!fast_number(f, expr->left, input, &a) || !fast_number(f, expr->right, input, &b))
		return false;

	/* Keeps the compiler from fusing a product with a sum, which would round only once. */
	volatile double result;

	switch (expr->name.data[0]) {
	case '+': result = a + b; break;
	case '-': result = a - b; break;
	case '*': result = a * b; break;
	case '/': result = b != 0 ? a / b : INFINITY; break;
	default: return false;
	}
	*out = result;
	return fabs(*out) < JQ_EXACT_LIMIT;
}

static bool fast_order(struct jq_fast *f, const struct jq_expr *comparison,
		       const struct fast_value *input, int *order)
{
	const struct jq_expr *left = comparison->left, *right = comparison->right;
	struct fast_value a, b;
	double x, y;

	if (left->kind != JQ_ARITHMETIC && right->kind != JQ_ARITHMETIC)
		return fast_operand(f, left, input, &a) && fast_operand(f, right, input, &b) &&
		       fast_compare(f, &a.json, &b.json, order);
	if (!fast_number(f, left, input, &x) || !fast_number(f, right, input, &y))
		return false;
	*order = (x > y) - (x < y);
	return true;
}

/* Evaluates the expressions whose output is a boolean. */
static bool fast_predicate(struct jq_fast *f, const struct jq_expr *expr,
			   const struct fast_value *input, bool *holds)
{
	struct fast_value a;
	struct str text, affix;
	int order;

	switch (expr->kind) {
	case JQ_COMPARE:
		if (!fast_order(f, expr, input, &order))
			return false;
		if (order == 0)
			*holds = expr->orders & JQ_EQUAL;
		else
			*holds = expr->orders & (order < 0 ? JQ_LESS : JQ_GREATER);
		return true;
	case JQ_AND:
	case JQ_OR:
		if (!fast_operand(f, expr->left, input, &a))
			return false;
		if (value_holds(&a) == (expr->kind == JQ_AND) &&
		    !fast_operand(f, expr->right, input, &a))
			return false;
		*holds = value_holds(&a);
		return true;
	case JQ_NOT: *holds = !value_holds(input); return true;
	case JQ_HAS:
		if (!expr->path)
			return false;
		*holds = !str_is_null(expr->path->value.raw);
		return true;
	case JQ_STARTSWITH:
	case JQ_ENDSWITH:
		if (!fast_string(f, input, &text) ||
		    !fast_operand(f, expr->items->value, input, &a) || !fast_string(f, &a, &affix))
			return false;
		if (expr->kind == JQ_ENDSWITH && affix.len <= text.len)
			text.data += text.len - affix.len;
		*holds = affix.len <= text.len && memcmp(text.data, affix.data, affix.len) == 0;
		return true;
	case JQ_TEST:
		return expr->regex && fast_string(f, input, &text) &&
		       jq_regex_test(expr->regex, text, holds);
	default: return false;
	}
}

static bool fast_evaluate(struct jq_fast *f, const struct jq_expr *expr,
			  const struct fast_value *input, struct fast_value *out)
{
	static const struct fast_value none = {.origin = FAST_NONE};
	struct fast_value left;
	bool holds;

	switch (expr->kind) {
	case JQ_IDENTITY: *out = *input; return true;
	case JQ_LITERAL: *out = (struct fast_value){expr->literal, FAST_COMPUTED}; return true;
	case JQ_MEMBER:
	case JQ_ELEMENT:
		if (!expr->path || !fast_evaluate(f, expr->left, input, out))
			return false;
		if (out->origin != FAST_NONE)
			*out = (struct fast_value){expr->path->value, FAST_STORED};
		return true;
	case JQ_PIPE:
		*out = none;
		return fast_evaluate(f, expr->left, input, &left) &&
		       (left.origin == FAST_NONE || fast_evaluate(f, expr->right, &left, out));
	case JQ_COMMA:
		if (!fast_evaluate(f, expr->left, input, &left) ||
		    !fast_evaluate(f, expr->right, input, out))
			return false;
		if (out->origin != FAST_NONE)
			return left.origin == FAST_NONE;
		*out = left;
		return true;
	case JQ_ALTERNATIVE:
		return fast_evaluate(f, expr->left, input, out) &&
		       (value_holds(out) || fast_evaluate(f, expr->right, input, out));
	case JQ_SELECT:
		if (!fast_evaluate(f, expr->items->value, input, out))
			return false;
		*out = value_holds(out) ? *input : none;
		return true;
	case JQ_VALUES: *out = input->json.type != JSON_NULL ? *input : none; return true;
	case JQ_NULLS: *out = input->json.type == JSON_NULL ? *input : none; return true;
	case JQ_EMPTY: *out = none; return true;
	case JQ_TONUMBER: return fast_tonumber(f, input, out);
	case JQ_OBJECT:
	case JQ_ARRAY:
	case JQ_STRING:
	case JQ_TOSTRING: return fast_evaluate_constructor(f, expr, input, out);
	default:
		if (!fast_predicate(f, expr, input, &holds))
			return false;
		*out = holds ? value_computed(JSON_TRUE, STR_LIT("true"))
			     : value_computed(JSON_FALSE, STR_LIT("false"));
		return true;
	}
}

enum jq_verdict jq_fast_run(struct jq_fast *f, struct str input, struct jq_values *values,
			    struct out *out)
{
	static const struct fast_value record = {{.type = JSON_OBJECT}, FAST_INPUT};
	struct fast_value result;

	if (f->scratch.total_bytes > 0)
		arena_reset(&f->scratch);
	f->values = values;
	f->text = out;
	if (!json_paths_scan(&f->root, input, &f->scratch) || f->root.value.type != JSON_OBJECT ||
	    !fast_evaluate(f, f->program, &record, &result))
		return JQ_UNDECIDED;
	if (result.origin == FAST_NONE || result.origin == FAST_INPUT)
		return result.origin == FAST_NONE ? JQ_DROP : JQ_PASS;
	if (result.json.type == JSON_FALSE || result.json.type == JSON_TRUE)
		return result.json.type == JSON_FALSE ? JQ_FALSE : JQ_TRUE;
	/* How a string is written then depends on the rest of the input. */
	if (values->keeps_escapes && memmem(input.data, input.len, "\\u00", 4))
		return JQ_UNDECIDED;
	if (result.origin == FAST_WRITTEN)
		return result.json.type == JSON_STRING ? JQ_TEXT : JQ_JSON;
	if (result.json.type == JSON_NULL)
		return JQ_NULL;
	if (result.json.type == JSON_STRING)
		return fast_write_text(f, &result) && !out->failed ? JQ_TEXT : JQ_UNDECIDED;
	return fast_write(f, &result) && !out->failed ? JQ_JSON : JQ_UNDECIDED;
}
