/* One pass evaluates the syntax tree on descriptions of values, instead of on values. */
#include "jq/jq_intent.h"

#include "jq/jq_syntax.h"

/* Builtins that answer yes or no. */
#define PREDICATES \
	"not has in inside contains startswith endswith test any all IN isempty isnan " \
	"isinfinite isnormal"

/* Builtins that have an output even if an argument has none. */
#define COLLECTORS \
	"any all IN INDEX isempty del map map_values with_entries pick add sort_by group_by " \
	"unique_by min_by max_by"

/* Builtins that have an output if each argument has one. Any other function may have none. */
#define CONVERTERS \
	"@ reduce recurse walk length utf8bytelength type keys keys_unsorted to_entries " \
	"from_entries getpath setpath delpaths flatten sort unique reverse min max first last " \
	"index rindex indices transpose tostring tonumber tojson fromjson ascii_downcase " \
	"ascii_upcase explode implode ltrimstr rtrimstr trimstr trim ltrim rtrim split join sub " \
	"gsub floor ceil round trunc abs fabs sqrt pow log log2 log10 exp now env todate " \
	"fromdate todateiso8601 fromdateiso8601 strftime strflocaltime strptime mktime gmtime " \
	"localtime debug stderr"

enum output {
	OUTPUT_RECORD = 1,  /* the program's input, unchanged */
	OUTPUT_VERDICT = 2, /* the answer of a condition, or the constant true or false */
	OUTPUT_OTHER = 4,
};

/* What is known about the evaluation of an expression. */
struct flow {
	unsigned outputs;        /* a set of enum output */
	enum jq_subject subject; /* of the outputs */
	enum jq_subject read, tested;
	bool can_drop;
	bool filters; /* it can drop on purpose, by `select` or `empty` */
	bool tests_null;
};

/* The variables of a pattern, or a function. */
struct scope {
	const struct jq_expr *names;
	struct flow flow;
	const struct scope *outer;
};

static const struct flow record_flow = {.outputs = OUTPUT_RECORD, .subject = JQ_SUBJECT_VALUE};

static struct flow visit(const struct jq_expr *expr, struct flow input, const struct scope *scope);

/* ---- Flows -------------------------------------------------------------------------------- */

static struct flow flow_join(struct flow a, struct flow b)
{
	return (struct flow){
		.outputs = a.outputs | b.outputs,
		.subject = MAX(a.subject, b.subject),
		.read = MAX(a.read, b.read),
		.tested = MAX(a.tested, b.tested),
		.can_drop = a.can_drop || b.can_drop,
		.filters = a.filters || b.filters,
		.tests_null = a.tests_null || b.tests_null,
	};
}

/* The outputs alone, as the input of another expression. */
static struct flow flow_value(struct flow f)
{
	return (struct flow){.outputs = f.outputs, .subject = f.subject};
}

/* Both are evaluated, and `b` gives the outputs. */
static struct flow flow_then(struct flow a, struct flow b)
{
	a.outputs = 0;
	a.subject = JQ_SUBJECT_OTHER;
	return flow_join(a, b);
}

/* A new value is computed from the outputs. */
static struct flow flow_compute(struct flow f, enum output output)
{
	f.outputs = output;
	f.read = MAX(f.read, f.subject);
	return f;
}

/* The outputs are collected, as in [...], so that the lack of one drops nothing. */
static struct flow flow_collect(struct flow f)
{
	f.can_drop = f.filters = false;
	f.tested = JQ_SUBJECT_OTHER;
	return f;
}

/* The outputs count as true unless they are false or null. */
static struct flow flow_truth(struct flow f)
{
	f.tests_null |= (f.outputs & OUTPUT_RECORD) && !f.filters;
	return f;
}

/* ---- Expressions -------------------------------------------------------------------------- */

static bool pattern_binds(const struct jq_expr *pattern, struct str name)
{
	if (!pattern)
		return false;
	for (const struct jq_item *item = pattern->items; item; item = item->next) {
		if (pattern_binds(item->value, name))
			return true;
	}
	return (pattern->kind == JQ_VARIABLE && str_eq(pattern->name, name)) ||
	       pattern_binds(pattern->left, name) || pattern_binds(pattern->right, name);
}

/* NULL for a builtin, a parameter, and a variable such as $key. */
static const struct flow *scope_find(const struct scope *scope, struct str name)
{
	for (; scope; scope = scope->outer) {
		const bool is_function = scope->names->kind >= JQ_CALL;

		if (is_function ? str_eq(scope->names->name, name)
				: pattern_binds(scope->names, name))
			return &scope->flow;
	}
	return nullptr;
}

static struct flow visit_binding(const struct jq_expr *expr, struct flow input,
				 const struct scope *scope)
{
	struct scope inner = {.names = expr->items->value, .outer = scope};

	if (inner.names->kind >= JQ_CALL) {
		inner.flow = visit(expr->left, record_flow, scope);
		return visit(expr->right, input, &inner);
	}

	struct flow source = visit(expr->left, input, scope);

	if (inner.names->kind != JQ_VARIABLE) {
		if (source.subject != JQ_SUBJECT_OTHER)
			source.subject = JQ_SUBJECT_MEMBER;
		source = flow_compute(source, OUTPUT_OTHER);
	}
	inner.flow = flow_value(source);
	return flow_then(source, visit(expr->right, input, &inner));
}

/* A function of the program, whose `body` was evaluated on the record. */
static struct flow flow_apply(struct flow body, struct flow arguments, struct flow input)
{
	struct flow f = flow_join(body, flow_compute(arguments, 0));

	if (body.outputs & OUTPUT_RECORD)
		f.outputs = (body.outputs & ~OUTPUT_RECORD) | input.outputs;
	if (f.filters)
		f.tested = MAX(f.tested, arguments.subject);
	f.tests_null &= (input.outputs & OUTPUT_RECORD) != 0;
	return f;
}

static struct flow visit_call(const struct jq_expr *call, struct flow input,
			      const struct scope *scope)
{
	const struct flow *body = scope_find(scope, call->name);
	/* Most functions evaluate their arguments on parts of their input. */
	const struct flow part = {.outputs = OUTPUT_OTHER, .subject = input.subject};
	struct flow f = {0};

	if (body || !jq_syntax_is_among(call->name, "now env"))
		f = call->kind == JQ_NOT ? flow_truth(input) : input;
	for (const struct jq_item *item = call->items; item; item = item->next)
		f = flow_join(f, visit(item->value, part, scope));
	if (body)
		return flow_apply(*body, f, input);
	if (jq_syntax_is_among(call->name, "error halt halt_error"))
		return flow_compute(f, 0);
	if (call->kind == JQ_HAS && input.subject != JQ_SUBJECT_OTHER)
		f.subject = JQ_SUBJECT_MEMBER;
	if (jq_syntax_is_among(call->name, COLLECTORS))
		f = flow_collect(f);
	else if (!jq_syntax_is_among(call->name, CONVERTERS " " PREDICATES))
		f.can_drop = true;
	return flow_compute(f, jq_syntax_is_among(call->name, PREDICATES) ? OUTPUT_VERDICT
									  : OUTPUT_OTHER);
}

static struct flow visit_conditional(const struct jq_expr *expr, struct flow input,
				     const struct scope *scope)
{
	struct flow tests = {0};
	struct flow branches = {0};

	for (const struct jq_item *item = expr->items; item; item = item->next) {
		const struct flow part = visit(item->value, input, scope);

		if (str_is(item->key, "if"))
			tests = flow_join(tests, flow_compute(flow_truth(part), 0));
		else
			branches = flow_join(branches, part);
		if (!item->next && str_is(item->key, "then"))
			branches = flow_join(branches, input);
	}
	if (branches.filters)
		branches.tested = MAX(branches.tested, tests.subject);
	return flow_join(tests, branches);
}

/* Whether comparing `a`, which yields `value`, with `b` tests the record for null. */
static bool is_null_test(const struct jq_expr *a, struct flow value, const struct jq_expr *b,
			 struct flow input)
{
	if (b->kind != JQ_LITERAL)
		return false;
	if (a->kind == JQ_CALL && str_is(a->name, "type"))
		return input.outputs == OUTPUT_RECORD && str_is(b->literal.raw, "null");
	return value.outputs == OUTPUT_RECORD && b->literal.type == JSON_NULL;
}

/* The expressions that evaluate all of their operands on their own input. */
static struct flow visit_operator(const struct jq_expr *expr, struct flow input,
				  const struct scope *scope)
{
	const struct flow left = visit(expr->left, input, scope);
	const struct flow right = visit(expr->right, input, scope);
	struct flow f = flow_join(left, right);

	for (const struct jq_item *item = expr->items; item; item = item->next)
		f = flow_join(f, visit(item->value, input, scope));
	switch (expr->kind) {
	case JQ_COMMA: return left.can_drop && right.can_drop ? f : flow_collect(f);
	case JQ_ALTERNATIVE:
		f = flow_join(flow_truth(left), right);
		return right.can_drop ? f : flow_collect(f);
	case JQ_AND:
	case JQ_OR:
		return flow_compute(flow_join(flow_truth(left), flow_truth(right)), OUTPUT_VERDICT);
	case JQ_COMPARE:
		if (is_null_test(expr->left, left, expr->right, input) ||
		    is_null_test(expr->right, right, expr->left, input)) {
			f.tests_null = true;
			f.subject = JQ_SUBJECT_OTHER;
		}
		return flow_compute(f, OUTPUT_VERDICT);
	case JQ_ARITHMETIC:
		/* `. + {a: 1}` merges the members, like `.a = 1`. */
		if ((f.outputs & OUTPUT_RECORD) && expr->right &&
		    (expr->left->kind == JQ_OBJECT || expr->right->kind == JQ_OBJECT))
			f.subject = JQ_SUBJECT_MEMBER;
		return flow_compute(f, OUTPUT_OTHER);
	case JQ_ARRAY: return flow_compute(flow_collect(f), OUTPUT_OTHER);
	case JQ_MEMBER:
	case JQ_ELEMENT:
	case JQ_INDEX:
	case JQ_ITERATE:
		f.can_drop |= expr->kind == JQ_ITERATE;
		if (left.subject != JQ_SUBJECT_OTHER)
			f.subject = JQ_SUBJECT_MEMBER;
		return flow_compute(f, OUTPUT_OTHER);
	default: return flow_compute(f, OUTPUT_OTHER);
	}
}

static struct flow visit_assignment(const struct jq_expr *expr, struct flow input,
				    const struct scope *scope)
{
	const struct flow target = flow_collect(visit(expr->left, input, scope));
	/* An update without an output deletes the member. */
	const struct flow value =
		str_is(expr->name, "|=")
			? flow_collect(visit(expr->right, flow_value(target), scope))
			: visit(expr->right, input, scope);

	return flow_compute(flow_join(flow_join(input, target), value), OUTPUT_OTHER);
}

static struct flow visit_kind(const struct jq_expr *expr, struct flow input,
			      const struct scope *scope)
{
	const struct flow *bound;
	struct flow f;

	switch (expr->kind) {
	case JQ_OTHER:
		if (expr->opaque)
			return visit(expr->opaque, input, scope);
		return flow_compute((struct flow){.subject = JQ_SUBJECT_MEMBER, .can_drop = true},
				    OUTPUT_OTHER);
	case JQ_IDENTITY: return input;
	case JQ_LITERAL:
		if (expr->literal.type == JSON_TRUE || expr->literal.type == JSON_FALSE)
			return (struct flow){.outputs = OUTPUT_VERDICT};
		return (struct flow){.outputs = OUTPUT_OTHER};
	case JQ_VARIABLE:
		bound = scope_find(scope, expr->name);
		return bound ? *bound : (struct flow){.outputs = OUTPUT_OTHER};
	case JQ_PIPE:
		f = visit(expr->left, input, scope);
		return flow_then(f, visit(expr->right, flow_value(f), scope));
	case JQ_TRY:
		f = visit(expr->left, input, scope);
		return flow_join(f,
				 visit(expr->right,
				       (struct flow){.outputs = OUTPUT_OTHER, .subject = f.subject},
				       scope));
	case JQ_SELECT:
		f = flow_compute(flow_truth(visit(expr->items->value, input, scope)), 0);
		f.tested = MAX(f.tested, f.subject);
		f.can_drop = f.filters = true;
		return flow_then(f, input);
	case JQ_VALUES:
	case JQ_NULLS:
		f = flow_truth(input);
		f.can_drop = true;
		return f;
	case JQ_EMPTY: return (struct flow){.can_drop = true, .filters = true};
	case JQ_BIND: return visit_binding(expr, input, scope);
	case JQ_IF: return visit_conditional(expr, input, scope);
	case JQ_ASSIGN: return visit_assignment(expr, input, scope);
	default: break;
	}
	return expr->kind >= JQ_CALL ? visit_call(expr, input, scope)
				     : visit_operator(expr, input, scope);
}

/* `expr` may be NULL. `input` is a flow_value(). */
static struct flow visit(const struct jq_expr *expr, struct flow input, const struct scope *scope)
{
	struct flow f = {0};

	if (expr) {
		f = visit_kind(expr, input, scope);
		f.can_drop |= expr->is_optional;
	}
	return f;
}

struct jq_intent jq_intent_of(const char *program)
{
	struct arena arena;

	arena_init(&arena);

	const struct flow f = visit(jq_syntax_parse(&arena, program), record_flow, nullptr);
	const bool is_condition = (f.outputs & ~OUTPUT_RECORD) == OUTPUT_VERDICT;

	arena_fini(&arena);
	return (struct jq_intent){
		.is_condition = is_condition,
		.can_drop = f.can_drop || is_condition,
		.can_edit = !is_condition && (f.outputs & ~OUTPUT_RECORD),
		.tests_null = f.tests_null,
		.read = f.read,
		.tested = is_condition ? MAX(f.tested, f.subject) : f.tested,
	};
}
