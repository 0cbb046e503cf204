/* The syntax tree of a jq program, which libjq does not expose. jq_fast.h evaluates it, and the
 * other modules of this folder analyze it.
 *
 * Paths, constants, operators, assignments, constructors, conditionals and calls mean the same in
 * every version of jq. Other syntax, such as what binds a name (def, as, reduce), is opaque. The
 * pipe has jq's lowest precedence, so what follows one cannot change the meaning of what precedes
 * it: from the first stage with opaque syntax, the rest of the program becomes one JQ_OTHER.
 * Outside of it, a JQ_CALL therefore names a builtin. The tree inside shows the program's form,
 * but is not exact enough to be evaluated.
 *
 * Source: jq's src/lexer.l and src/parser.y. */
#ifndef KAVKA_JQ_JQ_SYNTAX_H
#define KAVKA_JQ_JQ_SYNTAX_H

#include "base/arena.h"
#include "json/scan.h"

enum jq_expr_kind {
	JQ_OTHER, /* `opaque` */
	JQ_IDENTITY,
	JQ_LITERAL,
	JQ_VARIABLE, /* `name`, with its dollar sign */
	JQ_MEMBER,   /* left.name */
	JQ_ELEMENT,  /* left[index] */
	JQ_INDEX,    /* left[right] */
	JQ_ITERATE,  /* left[] */
	JQ_PIPE,
	JQ_COMMA,
	JQ_ALTERNATIVE,
	JQ_OR,
	JQ_AND,
	JQ_COMPARE,
	JQ_ARITHMETIC, /* `name` is the operator */
	JQ_ASSIGN,     /* `name` is the operator */
	JQ_IF,         /* the key of each item is if (also for elif), then or else */
	JQ_OBJECT,     /* items with distinct keys */
	JQ_ARRAY,      /* [left]; NULL for [] */
	JQ_STRING,     /* with interpolation: the concatenation of the items */
	JQ_TRY,        /* opaque: try left catch right */
	JQ_BIND,       /* opaque: left as ITEM | right, or def ITEM: left; right */
	JQ_CALL,       /* name(items), or a format such as @csv */

	/* calls that have a kind of their own */
	JQ_SELECT,
	JQ_DEL,
	JQ_VALUES,
	JQ_NULLS,
	JQ_EMPTY,
	JQ_NOT,
	JQ_HAS,
	JQ_STARTSWITH,
	JQ_ENDSWITH,
	JQ_TEST,
	JQ_TONUMBER,
	JQ_TOSTRING,
};

enum jq_order { JQ_LESS = 1, JQ_EQUAL = 2, JQ_GREATER = 4 };

struct jq_expr {
	enum jq_expr_kind kind;
	struct str source; /* its text in the program; null if it is implied */
	struct jq_expr *left, *right;
	struct jq_item *items;
	struct jq_expr *opaque; /* JQ_OTHER; NULL if it is too large, or not understood */
	bool is_optional;       /* an error ends its outputs, as with `?` */
	struct str name;
	size_t index;
	struct json_value literal; /* a scalar; a string is decoded */
	unsigned orders;           /* JQ_COMPARE: the set of enum jq_order that satisfy it */

	/* annotations, which the parser leaves zero */
	struct json_path *path; /* jq_fast.c: of the member or element that it reads */
	struct jq_regex *regex; /* jq_fast.c */
	bool is_reported;       /* jq_schema.c */
};

struct jq_item {
	struct str key; /* JQ_OBJECT and JQ_IF */
	struct jq_expr *value;
	struct jq_item *next;
};

/* The tree is meaningful only if libjq accepts `program`. It is in `arena`, and borrows
 * `program`. Its size is bounded, so it can be walked recursively. */
struct jq_expr *jq_syntax_parse(struct arena *arena, const char *program);

/* Whether `name` is one of the `names`, which blanks separate. */
bool jq_syntax_is_among(struct str name, const char *names);
/* Whether the program may call one of these functions. */
bool jq_syntax_may_call(const char *program, const char *names);

#endif
