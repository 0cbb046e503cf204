#include "jq/jq_rounding.h"

#include "base/affix.h"
#include "base/mem.h"
#include "jq/jq_syntax.h"
#include "json/tree.h"

#include <ctype.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>

#define LARGE_DIGITS_MIN 16 /* of 2^53 */
#define DIGITS "0123456789"
#define REPORT_MARK "kavka:rounding"
/* From here on, as for milliseconds from nanoseconds, a quotient's whole part is in doubt only
 * within a thousandth of the next one. */
#define COARSE_DIVISOR 1e6

/* A report is [REPORT_MARK, USE, VALUE]. */
enum use {
	USE_SUM,      /* the value holds the operands, as for the next three */
	USE_MINUS,    /* which compares the elements of arrays */
	USE_QUOTIENT, /* which may be cut to its whole part */
	USE_PAIR,     /* a comparison */
	USE_ORDER,    /* the value is compared with others */
	USE_TEXT,
};

/* The definitions of the prelude. N stands for a name, O for that builtin itself, and U for a
 * filter that reports its input. The right operand of an operator is evaluated first. */
#define BINARY \
	"def O(a; b): N(a; b); def N(a; b): b as $b | a as $a | ([$a, $b] | U) as $_ | O($a; $b);"
#define OF_INPUT "def O: N; def N: U | O;"
#define OF_ARGUMENT "def O(f): N(f); def N(f): O(f | U);"
#define OF_BOTH "def O(f): N(f); def N(f): U | O(f | U);"

static const struct {
	const char *names, *pattern;
	enum use use;
} shadows[] = {
	{"_plus _mod fmod remainder drem", BINARY, USE_SUM},
	{"add", "def O: N; def N: U | O; def N(f): [f] | N;", USE_SUM},
	{"_minus", BINARY, USE_MINUS},
	{"_divide", BINARY, USE_QUOTIENT},
	{"_equal _notequal _less _lesseq _greater _greatereq", BINARY, USE_PAIR},
	{"unique sort min max", OF_INPUT, USE_ORDER},
	{"unique_by sort_by group_by min_by max_by", OF_ARGUMENT, USE_ORDER},
	{"index rindex indices contains inside bsearch IN", OF_BOTH, USE_ORDER},
	{"IN", "def O(a; b): N(a; b); def N(a; b): O(a | U; b | U);", USE_ORDER},
	{"tostring tojson", OF_INPUT, USE_TEXT},
	{"format join", OF_BOTH, USE_TEXT},
	{"INDEX", "def O(a; b): N(a; b); def N(a; b): O(a; b | U); def N(b): N(.[]; b);", USE_TEXT},
};

/* Without their signs. The text is null for a number whose digits libjq does not have. */
struct large_numbers {
	struct jq_literal *items;
	size_t count, cap;
};

struct jq_rounding {
	const struct jq_values *values;
	struct out prelude;
	bool parses_text; /* the digits in a string may become a number */
	bool cuts_fractions;
	size_t constant_count;   /* the first of `written` */
	bool has_large_constant; /* one of them is written as an integer */

	/* of the current record */
	struct arena scratch;
	struct large_numbers written;  /* in the program and in the record */
	struct large_numbers compared; /* by USE_ORDER; then those of the current report */
	struct str rounded;            /* the first that counts */
};

static void large_numbers_add(struct large_numbers *list, struct jq_literal number)
{
	list->items = grow_array(list->items, list->count, &list->cap, sizeof(*list->items));
	list->items[list->count++] = number;
}

/* jq 1.7 rounds to 17 digits first, and may arrive at the adjacent double. */
static bool doubles_are_near(double a, double b)
{
	return fabs(a - b) <= MAX(a, b) * DBL_EPSILON;
}

/* ---- The program -------------------------------------------------------------------------- */

struct jq_rounding *jq_rounding_new(const char *program, const struct jq_values *values)
{
	struct jq_rounding *r = xcalloc(1, sizeof(*r));

	r->values = values;
	arena_init(&r->scratch);
	out_init(&r->prelude, SIZE_MAX / 2);
	r->parses_text = jq_syntax_may_call(program, "tonumber fromjson");
	r->cuts_fractions = jq_syntax_may_call(program, "floor trunc");
	for (const char *pos = strpbrk(program, DIGITS); pos;) {
		char *end;
		double number = strtod(pos, &end);

		if (number >= JQ_EXACT_LIMIT) {
			large_numbers_add(&r->written,
					  (struct jq_literal){number, {pos, (size_t)(end - pos)}});
			r->has_large_constant |= pos + strspn(pos, DIGITS) == end;
		}
		pos = strpbrk(end, DIGITS);
	}
	r->constant_count = r->written.count;
	return r;
}

void jq_rounding_free(struct jq_rounding *r)
{
	if (!r)
		return;
	out_fini(&r->prelude);
	arena_fini(&r->scratch);
	free(r->written.items);
	free(r->compared.items);
	free(r);
}

static void prelude_define(struct out *out, const char *pattern, struct str name, enum use use)
{
	for (const char *pos = pattern; *pos; pos++) {
		if (*pos == 'N' || *pos == 'O')
			out_printf(out, "%s%.*s", *pos == 'O' ? "_builtin_" : "", STR(name));
		else if (*pos == 'U')
			out_printf(out, "_report(%d)", (int)use);
		else
			out_byte(out, (uint8_t)*pos);
	}
}

const char *jq_rounding_prelude(struct jq_rounding *r)
{
	out_reset(&r->prelude);
	out_text(&r->prelude,
		 "def _report(use): ([\"" REPORT_MARK "\", use, .] | debug) as $_ | .;");
	for (size_t i = 0; i < ARRAY_LEN(shadows); i++) {
		for (struct str names = str_of(shadows[i].names); names.len > 0;)
			prelude_define(&r->prelude, shadows[i].pattern, str_take_until(&names, ' '),
				       shadows[i].use);
	}
	out_byte(&r->prelude, '\0');
	return (const char *)r->prelude.data;
}

/* ---- A record ----------------------------------------------------------------------------- */

/* The next run of digits from *pos on that is long enough, and no fraction; null: none. */
static struct str digits_next(struct str text, size_t *pos)
{
	/* With this stride, each long run of digits is met once. */
	for (*pos += LARGE_DIGITS_MIN - 1; *pos < text.len; *pos += LARGE_DIGITS_MIN) {
		size_t start = *pos;

		while (start > 0 && isdigit((uint8_t)text.data[start - 1]))
			start--;
		while (*pos < text.len && isdigit((uint8_t)text.data[*pos]))
			++*pos;
		if (*pos - start >= LARGE_DIGITS_MIN && (start == 0 || text.data[start - 1] != '.'))
			return (struct str){text.data + start, (*pos)++ - start};
	}
	return STR_NULL;
}

static void rounding_add_text(struct jq_rounding *r, struct str text)
{
	size_t pos = 0;

	for (struct str run = digits_next(text, &pos); run.data; run = digits_next(text, &pos)) {
		const struct str digits = str_dup(&r->scratch, run);
		const double number = strtod(digits.data, NULL);

		if (number >= JQ_EXACT_LIMIT)
			large_numbers_add(&r->written, (struct jq_literal){number, digits});
	}
}

static void rounding_add_node(struct jq_rounding *r, const struct json_node *node)
{
	if (node->type != JSON_STRING)
		rounding_add_text(r, node->text);
	for (const struct json_node *child = node->first; child; child = child->next)
		rounding_add_node(r, child);
}

void jq_rounding_reset(struct jq_rounding *r)
{
	if (r->scratch.total_bytes > 0)
		arena_reset(&r->scratch);
	r->written.count = r->constant_count;
	r->compared.count = 0;
	r->rounded = STR_NULL;
}

void jq_rounding_add(struct jq_rounding *r, struct str text, bool is_json)
{
	const struct json_node *root;

	if ((!is_json && !r->parses_text) || str_is_null(digits_next(text, &(size_t){0})))
		return;
	if (r->parses_text ||
	    json_tree_parse(&r->scratch, text, JSON_SYNTAX_STRICT, &root, NULL) < 0)
		rounding_add_text(r, text);
	else
		rounding_add_node(r, root);
}

bool jq_rounding_has_large(const struct jq_rounding *r)
{
	return r->written.count > r->constant_count || r->has_large_constant;
}

/* ---- Reports ------------------------------------------------------------------------------ */

/* Appends the large integers in a value to r->compared, down to `depth` levels below it. Takes
 * `value`, and returns how many numbers of any size it has met. */
static size_t rounding_collect(struct jq_rounding *r, jv value, unsigned depth)
{
	const jv_kind kind = libjq.jv_get_kind(value);
	const double number = kind == JV_KIND_NUMBER ? fabs(libjq.jv_number_value(value)) : 0;
	size_t count = kind == JV_KIND_NUMBER;

	if (number >= JQ_EXACT_LIMIT && isfinite(number)) {
		const char *text = jq_value_literal(r->values, value, &r->scratch);

		if (!text)
			large_numbers_add(&r->compared, (struct jq_literal){number, STR_NULL});
		else if (!strpbrk(text, ".eE"))
			large_numbers_add(
				&r->compared,
				(struct jq_literal){number, str_of(text + (*text == '-'))});
	} else if (kind == JV_KIND_ARRAY && depth > 0) {
		for (int i = 0, n = libjq.jv_array_length(libjq.jv_copy(value)); i < n; i++)
			count += rounding_collect(r, libjq.jv_array_get(libjq.jv_copy(value), i),
						  depth - 1);
	} else if (kind == JV_KIND_OBJECT && depth > 0) {
		for (int i = libjq.jv_object_iter(value); libjq.jv_object_iter_valid(value, i);
		     i = libjq.jv_object_iter_next(value, i))
			count += rounding_collect(r, libjq.jv_object_iter_value(value, i),
						  depth - 1);
	}
	libjq.jv_free(value);
	return count;
}

/* The digits of a written integer that is near `number` and differs from `other`; null: none. */
static struct str rounding_find_written(const struct jq_rounding *r, double number,
					struct str other)
{
	for (size_t i = 0; i < r->written.count; i++) {
		const struct jq_literal *written = &r->written.items[i];

		if (doubles_are_near(written->number, number) && !str_eq(written->text, other))
			return written->text;
	}
	return STR_NULL;
}

static void rounding_note(struct jq_rounding *r, struct jq_literal large)
{
	if (str_is_null(r->rounded))
		r->rounded = large.text;
	if (str_is_null(r->rounded))
		r->rounded = rounding_find_written(r, large.number, STR_NULL);
	if (str_is_null(r->rounded))
		r->rounded = str_of(arena_printf(&r->scratch, "%.0f", large.number));
}

/* Whether the whole part of libjq's quotient is wrong. Borrows `operands`, which are numbers. */
static bool quotient_is_off(struct jq_literal dividend, jv operands)
{
	const jv right = libjq.jv_array_get(libjq.jv_copy(operands), 1);
	const double divisor = fabs(libjq.jv_number_value(right));

	libjq.jv_free(right);
	if (divisor < 1 || divisor >= COARSE_DIVISOR)
		return false;
	if (str_is_null(dividend.text) || dividend.number >= 0x1p64 || divisor != floor(divisor))
		return true;
	return strtoull(dividend.text.data, NULL, 10) / (uint64_t)divisor !=
	       (uint64_t)(dividend.number / divisor);
}

/* Looks for a collision among r->compared from `start` on, and removes those. */
static void rounding_compare(struct jq_rounding *r, size_t start)
{
	struct large_numbers *all = &r->compared;
	double cleared = 0;

	if (all->count > start + 1)
		qsort(all->items + start, all->count - start, sizeof(*all->items),
		      jq_literal_order);
	for (size_t i = start + 1; i < all->count && str_is_null(r->rounded); i++) {
		const struct jq_literal *a = &all->items[i - 1], *b = &all->items[i];

		if (!doubles_are_near(a->number, b->number) || b->number == cleared)
			continue;
		if (str_is_null(a->text) || str_is_null(b->text)) {
			/* It may stem from any written number that is near it. */
			r->rounded = rounding_find_written(
				r, a->number, rounding_find_written(r, a->number, STR_NULL));
			cleared = a->number;
		} else if (!jq_library_has_decimals() && !str_eq(a->text, b->text)) {
			r->rounded = b->text;
		}
	}
	all->count = start;
}

/* Borrows `operands`. The right one is usually the smaller. */
static void rounding_take_pair(struct jq_rounding *r, jv operands)
{
	const size_t start = r->compared.count;

	rounding_collect(r, libjq.jv_array_get(libjq.jv_copy(operands), 1), JSON_DEPTH_MAX);
	if (r->compared.count == start)
		return;
	rounding_collect(r, libjq.jv_array_get(libjq.jv_copy(operands), 0), JSON_DEPTH_MAX);
	rounding_compare(r, start);
}

/* Borrows `value`. */
static void rounding_take(struct jq_rounding *r, enum use use, jv value)
{
	const size_t start = r->compared.count;
	const unsigned depth = use >= USE_ORDER ? JSON_DEPTH_MAX : 1;
	const size_t count = use == USE_PAIR ? 0 : rounding_collect(r, libjq.jv_copy(value), depth);

	if (use == USE_ORDER)
		return;
	for (size_t i = start; i < r->compared.count; i++) {
		const struct jq_literal large = r->compared.items[i];
		bool is_rounded = count > 1;

		if (use == USE_TEXT)
			is_rounded = !jq_library_has_decimals() || str_is_null(large.text);
		else if (use == USE_QUOTIENT)
			is_rounded =
				is_rounded && r->cuts_fractions && quotient_is_off(large, value);
		if (is_rounded)
			rounding_note(r, large);
	}
	r->compared.count = start;
	if (use == USE_PAIR || (use == USE_MINUS && count == 0))
		rounding_take_pair(r, value);
}

bool jq_rounding_take_report(struct jq_rounding *r, jv report)
{
	jv parts[3];

	if (libjq.jv_get_kind(report) != JV_KIND_ARRAY)
		return false;
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		parts[i] = libjq.jv_array_get(libjq.jv_copy(report), (int)i);

	const bool is_report = libjq.jv_get_kind(parts[0]) == JV_KIND_STRING &&
			       str_is(jq_value_text(parts[0]), REPORT_MARK) &&
			       libjq.jv_get_kind(parts[1]) == JV_KIND_NUMBER;

	/* The program can send a report too, so its form is not taken on trust. */
	for (enum use use = USE_SUM; is_report && use <= USE_TEXT; use++) {
		const bool has_operands = libjq.jv_get_kind(parts[2]) == JV_KIND_ARRAY &&
					  libjq.jv_array_length(libjq.jv_copy(parts[2])) == 2;

		if (libjq.jv_number_value(parts[1]) == use &&
		    (has_operands || use == USE_SUM || use >= USE_ORDER))
			rounding_take(r, use, parts[2]);
	}
	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		libjq.jv_free(parts[i]);
	return is_report;
}

struct str jq_rounding_find(struct jq_rounding *r)
{
	rounding_compare(r, 0);
	return r->rounded;
}
