#include "jq/jq_schema.h"

#include "base/mem.h"
#include "base/near.h"
#include "jq/jq_syntax.h"

#include <stdlib.h>
#include <string.h>

#define READABLE "add --readable"

static const struct {
	enum decoded_kind type; /* as jq sees it */
	const char *noun;
	const char *remedy; /* NULL: none */
} shape_kinds[] = {
	[DECODED_BOOLEAN] = {DECODED_BOOLEAN, "a boolean", NULL},
	[DECODED_NUMBER] = {DECODED_NUMBER, "a number", NULL},
	[DECODED_STRING] = {DECODED_STRING, "a string", NULL},
	[DECODED_ARRAY] = {DECODED_ARRAY, "an array", "select its elements with []"},
	[DECODED_OBJECT] = {DECODED_OBJECT, "an object", NULL},
	[DECODED_DECIMAL_BYTES] = {DECODED_STRING, "the bytes of a decimal", READABLE},
	[DECODED_TIME_NUMBER] = {DECODED_NUMBER, "a numeric date or time", READABLE},
	[DECODED_INT64_STRING] = {DECODED_STRING, "a quoted 64-bit integer",
				  "convert it with (FIELD | tonumber)"},
	[DECODED_LOGICAL] = {DECODED_OBJECT, "a decimal, date or time message", READABLE},
	[DECODED_DETAILS] = {DECODED_OBJECT, "the output of --value-format protobuf",
			     "look under .fields, or use protobuf-json"},
};

/* Shorter names resemble each other by chance, as ip and id do. */
#define MISSPELLED_LEN_MIN 4

enum path_role { PATH_READ, PATH_ENTERED, PATH_DELETED };

struct seen_schema {
	struct map_node node;
	const void *root;
};

/* A value that the program reaches. A type may occur at several places, so only the path tells
 * them apart. Each branch of an `if` has paths of its own, since the others do not run with it. */
struct reached {
	struct decoded_shape shape;
	const char *path;
};

struct jq_schema {
	struct arena arena;
	struct jq_expr *program;
	void (*warn)(const char *text);
	struct map seen; /* of struct seen_schema, by root */
	const void *last_root;
	struct map deleted;   /* the paths of the schemas' fields that del() names */
	bool has_all_deleted; /* of the current schema */
	const char *misspelling;
};

static struct decoded_shape check_expr(struct jq_schema *c, struct jq_expr *expr,
				       struct decoded_shape input);
static struct reached check_deletions(struct jq_schema *c, const struct jq_expr *expr,
				      struct reached input, enum path_role role);

struct jq_schema *jq_schema_new(const char *program, void (*warn)(const char *text))
{
	struct jq_schema *c = xcalloc(1, sizeof(*c));

	arena_init(&c->arena);
	map_init(&c->seen);
	map_init(&c->deleted);
	c->program = jq_syntax_parse(&c->arena, program);
	c->warn = warn;
	return c;
}

void jq_schema_free(struct jq_schema *check)
{
	if (!check)
		return;
	map_fini(&check->seen);
	map_fini(&check->deleted);
	arena_fini(&check->arena);
	free(check);
}

void jq_schema_check(struct jq_schema *check, const struct decoded_shape *input)
{
	const void *root = input->avro ? (const void *)input->avro : input->message;

	if (root == check->last_root)
		return;
	check->last_root = root;
	if (map_get(&check->seen, &root, sizeof(root)))
		return;

	struct seen_schema *seen = arena_zalloc(&check->arena, sizeof(*seen));
	const struct reached top = {*input, ""};

	seen->root = root;
	map_put(&check->seen, &seen->node, &seen->root, sizeof(root));
	check_expr(check, check->program, *input);
	check->has_all_deleted = false;
	check_deletions(check, check->program, top, PATH_READ);
	check->has_all_deleted = true;
	check_deletions(check, check->program, top, PATH_READ);
}

const char *jq_schema_misspelling(const struct jq_schema *check)
{
	return check->misspelling;
}

/* ---- Findings ----------------------------------------------------------------------------- */

static void check_report(struct jq_schema *c, struct jq_expr *expr, const char *problem,
			 const char *remedy)
{
	struct str place = str_is_null(expr->source) ? expr->name : expr->source;

	if (!expr->is_reported)
		c->warn(arena_printf(&c->arena, "'%.*s': %s%s%s", STR(place), problem,
				     remedy ? "; " : "", remedy ? remedy : ""));
	expr->is_reported = true;
}

static struct near nearest_member(struct jq_schema *c, const struct decoded_shape *object,
				  struct str name)
{
	struct near near;

	near_init(&near, str_dup(&c->arena, name).data);
	for (size_t i = 0; object->kind == DECODED_OBJECT && decoded_member_name(object, i); i++)
		near_offer(&near, decoded_member_name(object, i));
	return near;
}

static struct decoded_shape check_member(struct jq_schema *c, struct jq_expr *expr,
					 struct decoded_shape object)
{
	const char *owner = shape_kinds[object.kind].noun, *remedy;
	struct decoded_shape member;
	struct near near;

	if (decoded_member(&object, expr->name, &member))
		return member;
	if (object.kind == DECODED_OBJECT)
		owner = object.avro ? object.avro->name : object.message->name;
	near = nearest_member(c, &object, expr->name);
	remedy = near.best ? arena_printf(&c->arena, "did you mean %s?", near.best)
			   : shape_kinds[object.kind].remedy;
	check_report(c, expr, arena_printf(&c->arena, "%s has no field '%s'", owner, near.wanted),
		     remedy);
	return member;
}

static void check_comparison(struct jq_schema *c, struct jq_expr *expr, struct decoded_shape a,
			     struct decoded_shape b)
{
	bool is_equality = expr->orders == JQ_EQUAL || expr->orders == (JQ_LESS | JQ_GREATER);
	bool has_decimal = a.kind == DECODED_DECIMAL_BYTES || b.kind == DECODED_DECIMAL_BYTES;
	bool has_int64 = a.kind == DECODED_INT64_STRING || b.kind == DECODED_INT64_STRING;
	const char *by, *remedy;

	if (a.kind == DECODED_UNKNOWN || b.kind == DECODED_UNKNOWN)
		return;
	if (shape_kinds[a.kind].type != shape_kinds[b.kind].type)
		by = "by type";
	else if (is_equality ? has_decimal && a.kind != b.kind : has_decimal || has_int64)
		by = "as text";
	else
		return;
	remedy = shape_kinds[a.kind].remedy;
	check_report(c, expr,
		     arena_printf(&c->arena, "compares %s with %s %s, not by value",
				  shape_kinds[a.kind].noun, shape_kinds[b.kind].noun, by),
		     remedy ? remedy : shape_kinds[b.kind].remedy);
}

/* ---- Evaluating --------------------------------------------------------------------------- */

static enum decoded_kind literal_kind(json_type type)
{
	if (type == JSON_NULL)
		return DECODED_UNKNOWN;
	if (type == JSON_STRING)
		return DECODED_STRING;
	return json_type_is_number(type) ? DECODED_NUMBER : DECODED_BOOLEAN;
}

/* Most functions give their arguments an input that is not known here. */
static void check_call(struct jq_schema *c, const struct jq_expr *call, struct decoded_shape input)
{
	bool is_quantifier = str_is(call->name, "any") || str_is(call->name, "all");
	const struct jq_item *first = call->items;

	if (!first || (!is_quantifier && !str_is(call->name, "map")))
		return;
	if (first->next)
		check_expr(c, first->next->value, check_expr(c, first->value, input));
	else
		check_expr(c, first->value, decoded_items(&input));
}

/* Returns the shape of the expression's outputs. */
static struct decoded_shape check_expr(struct jq_schema *c, struct jq_expr *expr,
				       struct decoded_shape input)
{
	struct decoded_shape left = {0}, right = {0};

	/* An edit may name a field that is new, or that only some versions have. */
	if (expr->kind == JQ_ASSIGN || expr->kind == JQ_DEL)
		return left;
	if (expr->left)
		left = check_expr(c, expr->left, input);
	if (expr->right)
		right = check_expr(c, expr->right, expr->kind == JQ_PIPE ? left : input);
	for (struct jq_item *item = expr->items; item && expr->kind != JQ_CALL; item = item->next)
		check_expr(c, item->value, input);
	switch (expr->kind) {
	case JQ_IDENTITY:
	case JQ_SELECT:
	case JQ_VALUES: return input;
	case JQ_LITERAL: return (struct decoded_shape){.kind = literal_kind(expr->literal.type)};
	case JQ_MEMBER: return check_member(c, expr, left);
	case JQ_ELEMENT:
	case JQ_ITERATE: return decoded_items(&left);
	case JQ_PIPE: return right;
	case JQ_ALTERNATIVE: return left;
	case JQ_TONUMBER: return (struct decoded_shape){.kind = DECODED_NUMBER};
	case JQ_STRING:
	case JQ_TOSTRING: return (struct decoded_shape){.kind = DECODED_STRING};
	case JQ_ARITHMETIC:
		if (shape_kinds[left.kind].type == DECODED_NUMBER &&
		    shape_kinds[right.kind].type == DECODED_NUMBER)
			return (struct decoded_shape){.kind = DECODED_NUMBER};
		break;
	case JQ_COMPARE: check_comparison(c, expr, left, right); break;
	case JQ_CALL: check_call(c, expr, input); break;
	default: break;
	}
	return (struct decoded_shape){0};
}

static void check_deleted_member(struct jq_schema *c, const struct reached *object, struct str name,
				 enum path_role role)
{
	const struct near near = nearest_member(c, &object->shape, name);
	struct decoded_shape member;

	if (!near.best)
		return;

	const char *path = arena_printf(&c->arena, "%s.%s", object->path, near.best);

	if (map_get(&c->deleted, path, strlen(path)))
		return;
	if (near.best_distance == 0 && role == PATH_DELETED)
		map_put(&c->deleted, arena_zalloc(&c->arena, sizeof(struct map_node)), path,
			strlen(path));
	if (c->has_all_deleted && name.len >= MISSPELLED_LEN_MIN &&
	    !decoded_member(&object->shape, name, &member))
		c->misspelling =
			arena_printf(&c->arena,
				     "del() names the field '%s', but the schema has '%s', "
				     "which would be kept; if that is intended, write .%s?",
				     near.wanted, near.best, near.wanted);
}

/* Follows the input through the stages that keep its shape, and the paths of del(). */
static struct reached check_deletions(struct jq_schema *c, const struct jq_expr *expr,
				      struct reached input, enum path_role role)
{
	const bool is_entered = role == PATH_DELETED && expr->kind != JQ_COMMA;
	struct reached left = input, member = {.path = ""};

	if (expr->left)
		left = check_deletions(c, expr->left, input, is_entered ? PATH_ENTERED : role);
	switch (expr->kind) {
	case JQ_DEL:
		if (!c->has_all_deleted || !memchr(expr->source.data, '?', expr->source.len))
			check_deletions(c, expr->items->value, input, PATH_DELETED);
		return input;
	case JQ_IDENTITY:
	case JQ_SELECT:
	case JQ_VALUES:
	case JQ_ASSIGN: return input;
	case JQ_ELEMENT:
	case JQ_ITERATE: return (struct reached){decoded_items(&left.shape), left.path};
	case JQ_PIPE: return check_deletions(c, expr->right, left, role);
	case JQ_COMMA: check_deletions(c, expr->right, input, role); break;
	case JQ_IF:
		for (const struct jq_item *item = expr->items; item; item = item->next) {
			const char *path =
				arena_printf(&c->arena, "%s %p", input.path, (void *)item);

			check_deletions(c, item->value, (struct reached){input.shape, path}, role);
		}
		break;
	case JQ_MEMBER:
		if (role != PATH_READ)
			check_deleted_member(c, &left, expr->name, role);
		decoded_member(&left.shape, expr->name, &member.shape);
		member.path = arena_printf(&c->arena, "%s.%.*s", left.path, STR(expr->name));
		break;
	default: break;
	}
	return member;
}
