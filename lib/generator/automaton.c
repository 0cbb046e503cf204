/* An expression is parsed into a program of character ranges and jumps (Thompson's construction).
 * The sets of instructions that can be active together become states, and states that accept the
 * same strings are merged (Moore's algorithm). */
#include "generator/automaton.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/utf8.h"

#include <stdio.h>
#include <stdlib.h>

#define UNIT_MAX 0xffff
#define PROGRAM_LEN_MAX 65536
#define GROUP_DEPTH_MAX 100
/* Instructions and transitions visited by one compilation: the number of states can be exponential
 * in the length of the expression. */
#define COMPILE_STEPS_MAX 20000000
/* Characters tried for one sample: backtracking can be exponential too. */
#define SAMPLE_STEPS_MAX 1000000
/* As in Generex: a walk stops at an accepting state if a random int exceeds this. */
#define STOP_THRESHOLD (0.3 * INT32_MAX)

struct transition {
	uint32_t min, max; /* code units, inclusive */
	uint32_t to;
};

struct state {
	bool is_accepting;
	struct transition *transitions; /* sorted, and disjoint */
	size_t count;
};

struct automaton {
	struct state *states; /* the first is the initial one */
};

/* ---- Parsing ------------------------------------------------------------------------------ */

/* Offsets are relative, and a subexpression ends by running into the next instruction, so its code
 * can be moved and repeated. */
struct instruction {
	enum { OP_RANGE, OP_FORK, OP_JUMP } op;
	int32_t offset;    /* of the target; OP_FORK also continues with the next instruction */
	uint32_t min, max; /* OP_RANGE */
};

struct parser {
	const uint16_t *pos, *end;
	struct instruction *program;
	size_t len, cap;
	unsigned depth;
	size_t steps;
	const char *problem; /* the first; it ends the input */
};

static void parse_alternatives(struct parser *p);

static void parser_fail(struct parser *p, const char *problem)
{
	if (!p->problem)
		p->problem = problem;
	p->pos = p->end;
}

static bool parser_sees(const struct parser *p, const char *any_of)
{
	return p->pos < p->end && *p->pos > 0 && *p->pos < 0x80 && strchr(any_of, *p->pos);
}

static bool parser_accept(struct parser *p, char c)
{
	if (p->pos == p->end || *p->pos != (uint16_t)c)
		return false;
	p->pos++;
	return true;
}

static uint16_t parser_next(struct parser *p)
{
	if (p->pos < p->end)
		return *p->pos++;
	parser_fail(p, "it ends too early");
	return 0;
}

static void parser_insert(struct parser *p, size_t index, struct instruction instruction)
{
	p->steps++;
	if (p->len == PROGRAM_LEN_MAX || p->steps >= COMPILE_STEPS_MAX)
		parser_fail(p, "it is too complex");
	if (p->problem)
		return;
	p->program = grow_array(p->program, p->len, &p->cap, sizeof(*p->program));
	memmove(&p->program[index + 1], &p->program[index], (p->len - index) * sizeof(*p->program));
	p->program[index] = instruction;
	p->steps += p->len - index;
	p->len++;
}

static void parser_range(struct parser *p, uint32_t min, uint32_t max)
{
	parser_insert(p, p->len, (struct instruction){OP_RANGE, .min = min, .max = max});
}

/* Makes the code from `start` optional, and with `is_loop` also repeatable. */
static void parser_optional(struct parser *p, size_t start, bool is_loop)
{
	int32_t len = (int32_t)(p->len - start);

	parser_insert(p, start, (struct instruction){OP_FORK, .offset = len + 1 + is_loop});
	if (is_loop)
		parser_insert(p, p->len, (struct instruction){OP_JUMP, .offset = -len - 1});
}

/* Ends an alternative that began at `start`. parser_join() gives its jump a target. */
static void parser_alternative(struct parser *p, size_t start)
{
	parser_insert(p, p->len, (struct instruction){OP_JUMP, .offset = 0});
	parser_optional(p, start, false);
}

static void parser_join(struct parser *p, size_t start)
{
	for (size_t i = start; i < p->len; i++) {
		if (p->program[i].op == OP_JUMP && p->program[i].offset == 0)
			p->program[i].offset = (int32_t)(p->len - i);
	}
}

static uint16_t parse_character(struct parser *p)
{
	parser_accept(p, '\\');
	return parser_next(p);
}

static int transition_order(const void *a, const void *b)
{
	return (int)((const struct transition *)a)->min - (int)((const struct transition *)b)->min;
}

/* Replaces the ranges with their complement. The array has room for one more. */
static size_t ranges_negate(struct transition *ranges, size_t count)
{
	size_t result_count = 0;
	uint32_t next = 0;

	qsort(ranges, count, sizeof(*ranges), transition_order);
	for (size_t i = 0; i < count; i++) {
		struct transition range = ranges[i];

		if (range.min > next)
			ranges[result_count++] = (struct transition){next, range.min - 1, 0};
		next = MAX(next, range.max + 1);
	}
	if (next <= UNIT_MAX)
		ranges[result_count++] = (struct transition){next, UNIT_MAX, 0};
	return result_count;
}

/* After the opening bracket. */
static void parse_class(struct parser *p)
{
	bool is_negated = parser_accept(p, '^');
	struct transition *ranges = NULL;
	size_t count = 0, cap = 0, start = p->len;

	do {
		struct transition range = {.min = parse_character(p)};

		range.max = range.min;
		if (p->end - p->pos > 1 && p->pos[1] != ']' && parser_accept(p, '-'))
			range.max = parse_character(p);
		ranges = grow_array(ranges, count + 1, &cap, sizeof(*ranges));
		if (range.min <= range.max)
			ranges[count++] = range;
	} while (!p->problem && !parser_accept(p, ']'));
	if (is_negated)
		count = ranges_negate(ranges, count);
	if (count == 0)
		parser_fail(p, "a character class is empty");
	for (size_t i = 0; i < count; i++) {
		size_t alternative = p->len;

		parser_range(p, ranges[i].min, ranges[i].max);
		if (i + 1 < count)
			parser_alternative(p, alternative);
	}
	parser_join(p, start);
	free(ranges);
}

/* -1 without digits. */
static int parse_number(struct parser *p)
{
	int64_t n = -1;

	while (parser_sees(p, "0123456789")) {
		n = MAX(n, 0) * 10 + (*p->pos++ - '0');
		if (n > INT32_MAX) {
			parser_fail(p, "a number is too large");
			return -1;
		}
	}
	return (int)n;
}

/* After the "<" of <MIN-MAX>. Bounds of the same length fix the number of digits; otherwise any
 * number of leading zeros is accepted. Each alternative is a prefix that any digits follow. */
static void parse_interval(struct parser *p)
{
	const uint16_t *text = p->pos;
	int first = parse_number(p), width = (int)(p->pos - text);
	int second = parser_accept(p, '-') ? parse_number(p) : -1;
	bool is_padded = p->pos - text == 2 * width + 1;
	int64_t last = MAX(first, second);
	size_t start = p->len;
	char prefix[16];

	if (first < 0 || second < 0 || width >= (int)sizeof(prefix) || !parser_accept(p, '>'))
		parser_fail(p, "expected <MIN-MAX>, or an escaped <");
	if (!is_padded) {
		parser_range(p, '0', '0');
		parser_optional(p, start, true);
	}
	for (int64_t n = MIN(first, second); n <= last && !p->problem;) {
		size_t alternative = p->len;
		int64_t count = 1;
		int free_count = 0;

		for (; (n > 0 || is_padded) && n % (10 * count) == 0 && n + 10 * count - 1 <= last;
		     count *= 10)
			free_count++;
		if (snprintf(prefix, sizeof(prefix), "%.*d", is_padded ? width - free_count : 1,
			     (int)(n / count)) >= (int)sizeof(prefix))
			break;
		for (const char *digit = prefix; *digit; digit++)
			parser_range(p, (uint8_t)*digit, (uint8_t)*digit);
		for (int i = 0; i < free_count; i++)
			parser_range(p, '0', '9');
		n += count;
		if (n <= last)
			parser_alternative(p, alternative);
	}
	parser_join(p, start);
}

static void parse_atom(struct parser *p)
{
	size_t start = p->len;

	if (parser_sees(p, "&~#")) {
		parser_fail(p, "&, ~ and # are unsupported operators unless they are escaped");
	} else if (parser_accept(p, '<')) {
		parse_interval(p);
	} else if (parser_accept(p, '[')) {
		parse_class(p);
	} else if (parser_accept(p, '.')) {
		parser_range(p, 0, UNIT_MAX);
	} else if (parser_accept(p, '@')) {
		parser_range(p, 0, UNIT_MAX);
		parser_optional(p, start, true);
	} else if (parser_accept(p, '"')) {
		for (uint16_t c = parser_next(p); c != '"' && !p->problem; c = parser_next(p))
			parser_range(p, c, c);
	} else if (parser_accept(p, '(')) {
		if (++p->depth > GROUP_DEPTH_MAX)
			parser_fail(p, "it is nested too deeply");
		else if (!parser_sees(p, ")"))
			parse_alternatives(p);
		if (!parser_accept(p, ')'))
			parser_fail(p, "a ) is missing");
		p->depth--;
	} else {
		uint16_t c = parse_character(p);

		parser_range(p, c, c);
	}
}

static int parse_count(struct parser *p)
{
	int count = parse_number(p);

	if (count > PROGRAM_LEN_MAX)
		parser_fail(p, "it is too complex");
	return count;
}

/* Repeats the code from `start`. A negative `max` is no limit. */
static void parser_repeat(struct parser *p, size_t start, int min, int max)
{
	size_t len = p->len - start;
	struct instruction *code;

	if (len == 0 || p->problem)
		return;
	code = xcalloc(len, sizeof(*code));
	memcpy(code, &p->program[start], len * sizeof(*code));
	p->len = start;
	for (int i = 0; i < (max < 0 ? min + 1 : max) && !p->problem; i++) {
		size_t copy = p->len;

		for (size_t k = 0; k < len; k++)
			parser_insert(p, p->len, code[k]);
		if (i >= min)
			parser_optional(p, copy, max < 0);
	}
	free(code);
}

static void parse_repetition(struct parser *p)
{
	size_t start = p->len;

	parse_atom(p);
	while (parser_sees(p, "?*+{")) {
		uint16_t symbol = parser_next(p);
		int min = symbol == '+', max = symbol == '?' ? 1 : -1;

		if (symbol == '{') {
			min = parse_count(p);
			max = parser_accept(p, ',') ? parse_count(p) : min;
			if (min < 0 || (max >= 0 && max < min) || !parser_accept(p, '}'))
				parser_fail(p, "expected {N}, {MIN,} or {MIN,MAX}");
		}
		parser_repeat(p, start, min, max);
	}
}

static void parse_alternatives(struct parser *p)
{
	size_t start = p->len;

	/* The open jumps of enclosing groups are all before `start`. */
	for (;;) {
		size_t alternative = p->len;

		do
			parse_repetition(p);
		while (p->pos < p->end && !parser_sees(p, ")|"));
		if (!parser_accept(p, '|'))
			break;
		parser_alternative(p, alternative);
	}
	parser_join(p, start);
}

static void units_add(struct out *units, uint32_t unit)
{
	out_bytes(units, &(uint16_t){(uint16_t)unit}, sizeof(uint16_t));
}

/* Converts to UTF-16 and expands what Generex adds to the syntax. It does so by replacing text,
 * even within a character class. */
static void regex_expand(struct str regex, struct out *units)
{
	static const char letters[] = "dDsSwW";
	static const char *const classes[] = {"[0-9]",        "[^0-9]",       "[ \t\n\f\r]",
					      "[^ \t\n\f\r]", "[a-zA-Z_0-9]", "[^a-zA-Z_0-9]"};
	const uint8_t *p = (const uint8_t *)regex.data, *end = p + regex.len;
	bool is_quoted = false;

	while (p < end) {
		int escaped = *p == '\\' && p + 1 < end ? p[1] : 0;
		const char *letter = escaped && !is_quoted ? strchr(letters, escaped) : NULL;
		size_t len = MAX(utf8_char_len(p, (size_t)(end - p), NULL), 1);
		uint32_t c = len == 1 ? *p : *p & (0x7fU >> len);

		if (letter || escaped == (is_quoted ? 'E' : 'Q')) {
			for (const char *s = letter ? classes[letter - letters] : ""; *s; s++)
				units_add(units, (uint8_t)*s);
			is_quoted = escaped == 'Q';
			p += 2;
			continue;
		}
		for (size_t i = 1; i < len; i++)
			c = c << 6 | (p[i] & 0x3f);
		p += len;
		if (is_quoted && c < 0x80)
			units_add(units, '\\');
		if (c > UNIT_MAX)
			units_add(units, 0xd800 | (c - 0x10000) >> 10);
		units_add(units, c > UNIT_MAX ? 0xdc00 | (c & 0x3ff) : c);
	}
}

/* ---- States ------------------------------------------------------------------------------- */

/* Numbers byte strings from 0, in the order of their first appearance. */
struct numbering {
	struct arena arena;
	struct map numbers;
};

struct number {
	struct map_node node;
	uint32_t value;
};

struct builder {
	const struct instruction *program;
	size_t program_len; /* as an instruction's index, it stands for acceptance */
	size_t steps;
	struct arena arena;

	struct numbering sets;
	struct state *states;
	struct str *members; /* of each state: the indexes of its instructions, as uint32_t */
	size_t count, states_cap, members_cap;

	/* Scratch space, with one element for each instruction and one more. */
	uint32_t *set;
	bool *is_member;
	size_t set_len;
};

static struct number *numbering_get(struct numbering *n, const void *key, size_t len)
{
	struct map_node *node = map_get(&n->numbers, key, len);
	struct number *number;

	if (node)
		return CONTAINER_OF(node, struct number, node);
	number = arena_zalloc(&n->arena, sizeof(*number));
	number->value = (uint32_t)n->numbers.count;
	map_put(&n->numbers, &number->node, arena_memdup(&n->arena, key, len), len);
	return number;
}

static void numbering_fini(struct numbering *n)
{
	map_fini(&n->numbers);
	arena_fini(&n->arena);
}

static int uint32_order(const void *a, const void *b)
{
	return (int)*(const uint32_t *)a - (int)*(const uint32_t *)b;
}

static void builder_include(struct builder *b, uint32_t index)
{
	if (!b->is_member[index])
		b->set[b->set_len++] = index;
	b->is_member[index] = true;
}

/* The state of the included instructions and of all that they jump to. Empties the set. */
static uint32_t builder_state(struct builder *b)
{
	size_t len = 0;
	uint32_t number;

	for (size_t i = 0; i < b->set_len; i++) {
		uint32_t index = b->set[i];

		if (index == b->program_len || b->program[index].op == OP_RANGE)
			continue;
		builder_include(b, index + (uint32_t)b->program[index].offset);
		if (b->program[index].op == OP_FORK)
			builder_include(b, index + 1);
	}
	for (size_t i = 0; i < b->set_len; i++) {
		b->is_member[b->set[i]] = false;
		if (b->set[i] == b->program_len || b->program[b->set[i]].op == OP_RANGE)
			b->set[len++] = b->set[i];
	}
	b->steps += b->set_len;
	b->set_len = 0;
	qsort(b->set, len, sizeof(*b->set), uint32_order);
	number = numbering_get(&b->sets, b->set, len * sizeof(*b->set))->value;
	if (number == b->count) {
		b->states = grow_array(b->states, b->count, &b->states_cap, sizeof(*b->states));
		b->members = grow_array(b->members, b->count, &b->members_cap, sizeof(*b->members));
		b->states[number] =
			(struct state){.is_accepting = b->set[len - 1] == b->program_len};
		b->members[number] =
			(struct str){arena_memdup(&b->arena, b->set, len * sizeof(*b->set)),
				     len * sizeof(*b->set)};
		b->count++;
	}
	return number;
}

/* Gives a state one transition for each interval in which the same instructions match. */
static void builder_connect(struct builder *b, size_t number)
{
	const uint32_t *members = (const void *)b->members[number].data;
	size_t member_count =
		b->members[number].len / sizeof(*members) - b->states[number].is_accepting;
	struct transition *transitions = xcalloc(2 * member_count + 1, sizeof(*transitions));
	size_t count = 0;

	for (uint32_t min = 0, end; min <= UNIT_MAX && b->steps < COMPILE_STEPS_MAX; min = end) {
		end = UNIT_MAX + 1;
		for (size_t i = 0; i < member_count; i++) {
			const struct instruction *range = &b->program[members[i]];

			if (range->min > min) {
				end = MIN(end, range->min);
			} else if (range->max >= min) {
				end = MIN(end, range->max + 1);
				builder_include(b, members[i] + 1);
			}
		}
		b->steps += member_count;
		if (b->set_len > 0)
			transitions[count++] = (struct transition){min, end - 1, builder_state(b)};
	}
	b->states[number].transitions =
		arena_memdup(&b->arena, transitions, (count + 1) * sizeof(*transitions));
	b->states[number].count = count;
	free(transitions);
}

/* The transitions of a state between classes of states, with adjacent ones joined. */
static size_t state_project(const struct state *state, const uint32_t *classes,
			    struct transition *out)
{
	size_t count = 0;

	for (size_t i = 0; i < state->count; i++) {
		struct transition t = state->transitions[i];

		t.to = classes[t.to];
		if (count > 0 && out[count - 1].to == t.to && out[count - 1].max + 1 == t.min)
			out[count - 1].max = t.max;
		else
			out[count++] = t;
	}
	return count;
}

/* Starts with one class, and splits those whose states differ until none do. The initial state
 * stays in class 0. NULL after too many steps. */
static struct state *builder_minimize(struct builder *b, struct arena *arena)
{
	uint32_t *classes = arena_array(&b->arena, b->count, sizeof(*classes));
	uint32_t *refined = arena_array(&b->arena, b->count, sizeof(*refined));
	struct transition *key = arena_array(&b->arena, 2 * b->program_len + 2, sizeof(*key));
	size_t class_count = 1, previous_count = 0;
	struct state *states;

	while (class_count > previous_count) {
		struct numbering signatures = {0};

		if (b->steps >= COMPILE_STEPS_MAX)
			return NULL;
		for (size_t i = 0; i < b->count; i++) {
			size_t count = 1 + state_project(&b->states[i], classes, &key[1]);

			key[0] = (struct transition){.min = b->states[i].is_accepting};
			refined[i] = numbering_get(&signatures, key, count * sizeof(*key))->value;
			b->steps += 1 + b->states[i].count;
		}
		memcpy(classes, refined, b->count * sizeof(*classes));
		previous_count = class_count;
		class_count = signatures.numbers.count;
		numbering_fini(&signatures);
	}
	states = arena_array(arena, class_count, sizeof(*states));
	for (size_t i = 0; i < b->count; i++) {
		struct state *state = &states[classes[i]];

		if (state->transitions)
			continue;
		state->is_accepting = b->states[i].is_accepting;
		state->count = state_project(&b->states[i], classes, key);
		state->transitions = arena_memdup(arena, key, (state->count + 1) * sizeof(*key));
	}
	return states;
}

static struct state *states_build(struct arena *arena, const struct instruction *program,
				  size_t len, size_t *steps)
{
	struct builder b = {.program = program, .program_len = len};
	struct state *states;

	b.set = arena_array(&b.arena, len + 1, sizeof(*b.set));
	b.is_member = arena_array(&b.arena, len + 1, sizeof(*b.is_member));
	builder_include(&b, 0);
	builder_state(&b);
	for (size_t i = 0; i < b.count && b.steps < COMPILE_STEPS_MAX; i++)
		builder_connect(&b, i);
	states = builder_minimize(&b, arena);
	*steps += b.steps;
	numbering_fini(&b.sets);
	arena_fini(&b.arena);
	free(b.states);
	free(b.members);
	return states;
}

int automaton_compile(struct arena *arena, struct str regex, const struct automaton **out,
		      size_t *steps, struct err *err)
{
	struct automaton *a = arena_zalloc(arena, sizeof(*a));
	struct parser p = {0};
	struct out units;

	out_init(&units, PROGRAM_LEN_MAX * sizeof(uint16_t));
	regex_expand(regex, &units);
	if (units.len > 0 && !units.failed) {
		p.pos = (const void *)units.data;
		p.end = p.pos + units.len / sizeof(uint16_t);
		parse_alternatives(&p);
	}
	if (p.pos < p.end)
		parser_fail(&p, "a ( is missing");
	if (!p.problem && !units.failed)
		a->states = states_build(arena, p.program, p.len, steps);
	*steps += p.steps;
	out_fini(&units);
	free(p.program);
	*out = a;
	if (a->states)
		return 0;
	return err_set(err, E_INVALID, "invalid regex: %s",
		       p.problem ? p.problem : "it is too complex");
}

/* ---- Sampling ----------------------------------------------------------------------------- */

struct walk {
	const struct state *states;
	struct java_random *random;
	size_t len_min, len_max;
	size_t steps;
	uint16_t units[AUTOMATON_SAMPLE_LEN_MAX];
};

/* Extends the first `len` units from `state`, and returns the length of the result. It tries the
 * transitions in random order until one gives a length within the bounds; if none does, the last
 * result is kept. */
static size_t walk_from(struct walk *w, const struct state *state, size_t len)
{
	size_t result_len = len, tried_count = 0;
	bool *is_tried = NULL;

	while (tried_count < state->count && w->steps++ < SAMPLE_STEPS_MAX) {
		const struct transition *t;
		int32_t index;

		if (state->is_accepting &&
		    (len == w->len_max ||
		     (java_random_int(w->random) > STOP_THRESHOLD && len >= w->len_min))) {
			result_len = len;
			break;
		}
		if (len == AUTOMATON_SAMPLE_LEN_MAX) {
			w->steps = SAMPLE_STEPS_MAX;
			break;
		}
		index = java_random_below(w->random, (int32_t)state->count);
		if (is_tried && is_tried[index])
			continue;
		t = &state->transitions[index];
		w->units[len] =
			(uint16_t)(t->min + (uint32_t)java_random_below(
						    w->random, (int32_t)(t->max - t->min + 1)));
		result_len = walk_from(w, &w->states[t->to], len + 1);
		if (result_len >= w->len_min && result_len <= w->len_max)
			break;
		if (!is_tried)
			is_tried = xcalloc(state->count, sizeof(*is_tried));
		is_tried[index] = true;
		tried_count++;
	}
	free(is_tried);
	return result_len;
}

/* An unpaired surrogate becomes "?", as in Java's encoder. */
static void units_to_utf8(const uint16_t *units, size_t len, struct out *out)
{
	for (size_t i = 0; i < len; i++) {
		uint32_t c = units[i];
		unsigned tail_len;

		if ((c & 0xfc00) == 0xd800 && i + 1 < len && (units[i + 1] & 0xfc00) == 0xdc00)
			c = 0x10000 + ((c & 0x3ff) << 10 | (units[++i] & 0x3ffU));
		else if ((c & 0xf800) == 0xd800)
			c = '?';
		tail_len = (unsigned)(c >= 0x80) + (c >= 0x800) + (c > UNIT_MAX);
		out_byte(out,
			 (uint8_t)(tail_len == 0 ? c : 0xff80U >> tail_len | c >> 6 * tail_len));
		while (tail_len-- > 0)
			out_byte(out, (uint8_t)(0x80 | (c >> 6 * tail_len & 0x3f)));
	}
}

bool automaton_sample(const struct automaton *a, struct java_random *random, size_t len_min,
		      size_t len_max, struct out *out, size_t *steps)
{
	struct walk w = {a->states, random, len_min, len_max, .steps = 0};

	units_to_utf8(w.units, walk_from(&w, a->states, 0), out);
	*steps += w.steps;
	return w.steps < SAMPLE_STEPS_MAX;
}
