#include "jq/jq_rounding.h"

#include "base/mem.h"
#include "jq/jq_syntax.h"
#include "jq/jq_value.h"

#include <ctype.h>
#include <float.h>
#include <stdlib.h>

#define LARGE_DIGITS_MIN 16 /* of 2^53 */
#define LARGE_DIGITS_MAX 20 /* of 2^64 */

struct large_numbers {
	struct jq_literal *items;
	size_t count, cap;
};

struct jq_rounding {
	struct arena arena;
	bool compares_doubles;
	int untraced_count;  /* remainders and conversions whose operand is no known member */
	struct map operands; /* of struct map_node, by member name */
	struct large_numbers constants;
	struct large_numbers found; /* of the current record */
};

static void large_numbers_add(struct large_numbers *list, struct jq_literal number)
{
	list->items = grow_array(list->items, list->count, &list->cap, sizeof(*list->items));
	list->items[list->count++] = number;
}

/* ---- The program -------------------------------------------------------------------------- */

static void rounding_add_operand(struct jq_rounding *r, struct str name)
{
	if (!str_is_null(name) && !map_get(&r->operands, name.data, name.len))
		map_put(&r->operands, arena_zalloc(&r->arena, sizeof(struct map_node)), name.data,
			name.len);
}

static int conversions_count(const char *program)
{
	static const char *const names[] = {"tostring", "tojson", "join", "@text", "@json",  "@csv",
					    "@tsv",     "@html",  "@uri", "@sh",   "@base64"};
	int count = 0;

	for (const char *pos = program; *pos; pos++) {
		count += pos[0] == '\\' && pos[1] == '(';
		for (size_t i = 0; i < ARRAY_LEN(names); i++) {
			size_t len = strlen(names[i]);

			count += strncmp(pos, names[i], len) == 0 && !isalnum((uint8_t)pos[len]) &&
				 pos[len] != '_';
		}
	}
	return count;
}

static void rounding_trace_conversion(struct jq_rounding *r, struct str name)
{
	if (jq_library_has_decimals() || str_is_null(name))
		return;
	rounding_add_operand(r, name);
	r->untraced_count--;
}

/* `input` and the result name the members that the expression gets and gives; null: none. */
static struct str rounding_visit(struct jq_rounding *r, const struct jq_expr *expr,
				 struct str input)
{
	bool has_decimals = jq_library_has_decimals();

	if (!expr)
		return STR_NULL;

	struct str left = rounding_visit(r, expr->left, input);
	struct str right = rounding_visit(r, expr->right, expr->kind == JQ_PIPE ? left : input);
	bool rounds = false;

	for (const struct jq_item *item = expr->items; item; item = item->next) {
		struct str name = rounding_visit(r, item->value, input);

		if (expr->kind == JQ_STRING)
			rounding_trace_conversion(r, name);
	}
	switch (expr->kind) {
	case JQ_MEMBER: return expr->name;
	case JQ_PIPE: return right;
	case JQ_ALTERNATIVE: return left;
	case JQ_IDENTITY:
	case JQ_SELECT:
	case JQ_VALUES:
	case JQ_TONUMBER: return input;
	case JQ_TOSTRING: rounding_trace_conversion(r, input); break;
	case JQ_CALL:
		if (str_is(expr->name, "tojson") || str_is(expr->name, "join"))
			rounding_trace_conversion(r, input);
		break;
	/* These are never large, so they pass for members that no record has. */
	case JQ_OTHER:
		if (str_is(expr->source, "$topic") || str_is(expr->source, "$partition") ||
		    str_is(expr->source, "$offset") || str_is(expr->source, "$timestamp"))
			return expr->source;
		break;
	/* A product or quotient, as in a change of units, keeps its relative precision. */
	case JQ_ARITHMETIC: rounds = strchr("+-%", expr->name.data[0]) != NULL; break;
	/* The other operand may come from the key, a header or the environment. */
	case JQ_COMPARE:
		rounds = !has_decimals && expr->left->kind != JQ_LITERAL &&
			 expr->right->kind != JQ_LITERAL;
		break;
	default: break;
	}
	if (expr->kind == JQ_ARITHMETIC && str_is(expr->name, "%") && !str_is_null(left))
		r->untraced_count--;
	if (rounds) {
		rounding_add_operand(r, left);
		rounding_add_operand(r, right);
	}
	return STR_NULL;
}

struct jq_rounding *jq_rounding_new(const char *program)
{
	struct jq_rounding *r = xcalloc(1, sizeof(*r));

	arena_init(&r->arena);
	map_init(&r->operands);
	program = arena_strdup(&r->arena, program);
	rounding_visit(r, jq_syntax_parse(&r->arena, program), STR_NULL);
	/* The tree may lack a part of the program, so the rest is taken from its text. */
	r->compares_doubles = !jq_library_has_decimals() || strpbrk(program, "+-*");
	if (!jq_library_has_decimals())
		r->untraced_count += conversions_count(program);
	/* Before a letter, % is a conversion of strftime. */
	for (const char *pos = program; *pos; pos++)
		r->untraced_count += *pos == '%' && !isalpha((uint8_t)pos[1]) && pos[1] != '"';
	for (const char *pos = strpbrk(program, "0123456789"); pos;) {
		char *end;
		double number = strtod(pos, &end);

		if (number >= JQ_EXACT_LIMIT && number <= 1e20)
			large_numbers_add(&r->constants,
					  (struct jq_literal){number, {pos, (size_t)(end - pos)}});
		pos = strpbrk(end, "0123456789");
	}
	return r;
}

void jq_rounding_free(struct jq_rounding *r)
{
	if (!r)
		return;
	map_fini(&r->operands);
	arena_fini(&r->arena);
	free(r->constants.items);
	free(r->found.items);
	free(r);
}

/* ---- A record ----------------------------------------------------------------------------- */

/* Whether the value at `pos`, which may follow a sign or quote, is that of an operand. */
static bool rounding_is_operand(const struct jq_rounding *r, struct str json, size_t pos)
{
	size_t end;

	while (pos > 0 && strchr("\":- \t\r\n", json.data[pos - 1]))
		pos--;
	if (json.data[pos] != '"')
		return false;
	for (end = pos; pos > 0 && json.data[pos - 1] != '"';)
		pos--;
	return map_get(&r->operands, json.data + pos, end - pos) != NULL;
}

/* An object or array is converted or compared with all the numbers in it. */
static bool rounding_has_nested_operand(const struct jq_rounding *r, struct str json)
{
	for (size_t pos = 0; pos < json.len; pos++)
		if ((json.data[pos] == '{' || json.data[pos] == '[') &&
		    rounding_is_operand(r, json, pos))
			return true;
	return false;
}

static struct str rounding_find_collision(struct jq_rounding *r)
{
	struct large_numbers *all = &r->found;

	for (size_t i = 0; i < r->constants.count; i++)
		large_numbers_add(all, r->constants.items[i]);
	if (all->count > 1)
		qsort(all->items, all->count, sizeof(*all->items), jq_literal_order);
	for (size_t i = 1; i < all->count; i++) {
		const struct jq_literal *a = &all->items[i - 1], *b = &all->items[i];

		/* jq 1.7 rounds to 17 digits first, and may arrive at the adjacent double. */
		if (b->number - a->number <= b->number * DBL_EPSILON && !str_eq(a->text, b->text))
			return b->text;
	}
	return STR_NULL;
}

struct str jq_rounding_find(struct jq_rounding *r, struct str json)
{
	r->found.count = 0;
	/* With this stride, each long run of digits is met once. */
	for (size_t pos = LARGE_DIGITS_MIN - 1; pos < json.len; pos += LARGE_DIGITS_MIN) {
		char digits[LARGE_DIGITS_MAX + 1] = "";
		size_t start = pos;

		while (start > 0 && isdigit((uint8_t)json.data[start - 1]))
			start--;
		while (pos < json.len && isdigit((uint8_t)json.data[pos]))
			pos++;

		struct jq_literal found = {.text = {json.data + start, pos - start}};
		bool is_fraction = start > 0 && json.data[start - 1] == '.';

		if (found.text.len < LARGE_DIGITS_MIN || found.text.len > LARGE_DIGITS_MAX ||
		    is_fraction)
			continue;
		memcpy(digits, found.text.data, found.text.len);
		found.number = strtod(digits, NULL);
		if (found.number < JQ_EXACT_LIMIT)
			continue;
		if (r->untraced_count > 0 || rounding_is_operand(r, json, start))
			return found.text;
		large_numbers_add(&r->found, found);
	}
	if (r->found.count > 0 && !jq_library_has_decimals() &&
	    rounding_has_nested_operand(r, json))
		return r->found.items[0].text;
	return r->compares_doubles ? rounding_find_collision(r) : STR_NULL;
}
