/* A pattern is parsed into a tree, the tree is compiled into a nondeterministic automaton, and a
 * match advances the set of all states that the automaton can be in (Thompson's construction).
 * Only whether the whole text matches is of interest, so captures and greediness are ignored.
 *
 * A character class is a bit set for ASCII. Any other character is matched against the class by
 * PCRE2, which has Unicode's tables. */
#include "base/re2_regex.h"

#include "base/arena.h"
#include "base/hex.h"
#include "base/java_regex.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/utf8.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>

#define REPEAT_MAX 1000 /* RE2's */
#define DEPTH_MAX 500   /* of groups and repetitions: bounds the recursion */
/* Nodes of the tree, also with its repetitions expanded: bounds the time for one character. A list
 * of names as long as a string of the protocol fits. */
#define NODES_MAX 65536
#define NODE_WORK 8    /* to parse or compile one, in visits of a state */
#define LOOKUP_WORK 32 /* to match a non-ASCII character */
#define ASCII_COUNT 128
#define UNBOUNDED (-1)

static const char BAD_ESCAPE[] = "invalid escape sequence";
static const char BAD_RANGE[] = "invalid character class range";
static const char NESTED_REPEAT[] = "invalid nested repetition operator";
static const char TOO_DEEP[] = "expression nests too deeply";
static const char TOO_LARGE[] = "expression too large";

struct char_set {
	uint64_t bits[ASCII_COUNT / 64];
};

/* What can hold at a position between two characters. */
enum condition {
	TEXT_BEGIN = 1,
	TEXT_END = 2,
	LINE_BEGIN = 4,
	LINE_END = 8,
	WORD_BOUNDARY = 16,
	NO_WORD_BOUNDARY = 32,
};

struct node {
	enum { NODE_CHAR, NODE_CONDITION, NODE_SEQUENCE, NODE_CHOICE, NODE_REPEAT } kind;
	struct char_set set;
	struct str source;     /* of the set, in the pattern; null once it is compiled */
	pcre2_code *non_ascii; /* compiled at first use; NULL: no such character matches */
	bool folds_case;
	unsigned condition;
	int min, max;
	struct node *last_child, *previous; /* children are linked from last to first */
};

struct state {
	enum { STATE_ACCEPT, STATE_CHAR, STATE_CONDITION, STATE_SPLIT } kind;
	struct node *node;
	uint32_t next, other;
	uint64_t reached; /* the last step that did */
};

struct re2_regex {
	struct arena arena;
	struct state *states; /* the first one accepts */
	size_t count, cap;
	size_t node_count; /* compiled so far */
	uint32_t start;
	uint32_t *waiting, *stack; /* of a match: room for `count` states each */
	uint64_t step;
	uint64_t work;
};

enum flag { FOLD_CASE = 1, MULTI_LINE = 2, DOT_ALL = 4, UNGREEDY = 8 };

struct parser {
	struct arena *arena;
	const char *at, *end;
	unsigned flags;
	bool is_strict; /* without the extensions */
	size_t node_count;
	bool lacks_posix_end; /* no ":]" follows */
	struct map names;     /* of groups; in `arena` */
	const char *why;      /* the first error */
};

/* ---- Sets of characters ---------------------------------------------------------------------- */

static bool set_has(const struct char_set *s, unsigned c)
{
	return c < ASCII_COUNT && (s->bits[c / 64] >> (c % 64) & 1);
}

static void set_add(struct char_set *s, uint32_t low, uint32_t high)
{
	for (uint32_t c = low; c <= high && c < ASCII_COUNT; c++)
		s->bits[c / 64] |= UINT64_C(1) << (c % 64);
}

static void set_merge(struct char_set *s, const struct char_set *more, bool is_negated)
{
	for (size_t i = 0; i < ARRAY_LEN(s->bits); i++)
		s->bits[i] |= is_negated ? ~more->bits[i] : more->bits[i];
}

static void set_add_folded(struct char_set *s, uint32_t low, uint32_t high, unsigned flags)
{
	/* Other cases of ASCII letters: two ranges within ASCII, the long s and the kelvin sign. */
	static const struct {
		uint32_t low, high, to;
	} folds[] = {{'A', 'Z', 'a'},     {'a', 'z', 'A'},       {0x17f, 0x17f, 's'},
		     {0x17f, 0x17f, 'S'}, {0x212a, 0x212a, 'k'}, {0x212a, 0x212a, 'K'}};

	set_add(s, low, high);
	for (size_t i = 0; (flags & FOLD_CASE) && i < ARRAY_LEN(folds); i++)
		if (low <= folds[i].high && high >= folds[i].low)
			set_add(s, folds[i].to + MAX(low, folds[i].low) - folds[i].low,
				folds[i].to + MIN(high, folds[i].high) - folds[i].low);
}

/* ---- Parsing characters and classes ---------------------------------------------------------- */

/* Ends the parse: all loops stop at the end of the pattern. */
static void parse_fail(struct parser *p, const char *why)
{
	if (!p->why)
		p->why = why;
	p->at = p->end;
}

/* Notes syntax that RE2/J rejects with `why`. */
static void parse_extension(struct parser *p, const char *why)
{
	if (p->is_strict)
		parse_fail(p, why);
}

static bool looking_at(const struct parser *p, const char *text)
{
	return (size_t)(p->end - p->at) >= strlen(text) && memcmp(p->at, text, strlen(text)) == 0;
}

static bool take(struct parser *p, const char *text)
{
	if (!looking_at(p, text))
		return false;
	p->at += strlen(text);
	return true;
}

/* The index of the next character among `letters`; -1: it is none of them, and is not taken. */
static int take_one_of(struct parser *p, const char *letters)
{
	const char *found = p->at < p->end && *p->at ? strchr(letters, *p->at) : NULL;

	if (!found)
		return -1;
	p->at++;
	return (int)(found - letters);
}

/* The text up to `close`, which is taken too. Null: there is no `close`. */
static struct str take_until(struct parser *p, const char *close)
{
	const char *from = p->at;
	const char *found = memmem(from, (size_t)(p->end - from), close, strlen(close));

	if (!found)
		return STR_NULL;
	p->at = found + strlen(close);
	return (struct str){from, (size_t)(found - from)};
}

/* Gives the count of digits. The value saturates above all code points. */
static int take_number(struct parser *p, uint32_t base, int digits_max, uint32_t *value)
{
	int count = 0;

	for (*value = 0; count < digits_max && p->at < p->end; count++, p->at++) {
		int digit = hex_digit(*p->at);

		if (digit < 0 || (uint32_t)digit >= base)
			break;
		*value = MIN(*value * base + (uint32_t)digit, UINT32_C(1) << 24);
	}
	return count;
}

/* A byte that is not UTF-8 reads as U+FFFD, as in Java. */
static uint32_t take_code_point(struct parser *p)
{
	const uint8_t *bytes = (const uint8_t *)p->at;
	size_t len = utf8_char_len(bytes, (size_t)(p->end - p->at), NULL);
	uint32_t c = len == 1 ? bytes[0] : bytes[0] & (0x7fu >> len);

	for (size_t i = 1; i < len; i++)
		c = c << 6 | (bytes[i] & 0x3f);
	p->at += MAX(len, 1);
	return len ? c : 0xfffd;
}

/* A literal character, or an escape that stands for one. Not at the end of the pattern. */
static uint32_t parse_char(struct parser *p)
{
	uint32_t c = 0;
	bool is_valid;
	int control;

	if (!take(p, "\\"))
		return take_code_point(p);
	if (p->at == p->end) {
		parse_fail(p, "trailing backslash at end of expression");
		return 0;
	}
	control = take_one_of(p, "afnrtv");
	if (control >= 0)
		return (uint8_t)"\a\f\n\r\t\v"[control];
	if (take(p, "x{")) {
		is_valid = take_number(p, 16, INT32_MAX, &c) > 0 && c <= 0x10ffff && take(p, "}");
	} else if (take(p, "x")) {
		is_valid = take_number(p, 16, 2, &c) == 2;
	} else if (isdigit((unsigned char)*p->at)) {
		int digits = take_number(p, 8, 3, &c);

		/* A single digit other than 0 would be a backreference. */
		is_valid = digits > 1 || (digits == 1 && c == 0);
	} else {
		c = take_code_point(p);
		is_valid = c >= ASCII_COUNT || !isalnum((int)c);
	}
	if (!is_valid)
		parse_fail(p, BAD_ESCAPE);
	return c;
}

/* `ranges`: the first and last character of each. */
static void add_ranges(const struct parser *p, struct char_set *s, struct str ranges,
		       bool is_negated)
{
	struct char_set named = {0};

	for (size_t i = 0; i < ranges.len; i += 2)
		set_add_folded(&named, (uint8_t)ranges.data[i], (uint8_t)ranges.data[i + 1],
			       p->flags);
	set_merge(s, &named, is_negated);
}

/* After "[:". False: there is no ":]", and the characters stand for themselves. */
static bool parse_posix_class(struct parser *p, struct char_set *s)
{
#define CLASS(name, ranges) \
	{ \
		name, {ranges, sizeof(ranges) - 1} \
	}
	static const struct {
		const char *name;
		struct str ranges;
	} classes[] = {
		CLASS("alnum", "09AZaz"),  CLASS("alpha", "AZaz"),
		CLASS("ascii", "\0\x7f"),  CLASS("blank", "\t\t  "),
		CLASS("digit", "09"),      CLASS("cntrl", "\0\x1f\x7f\x7f"),
		CLASS("graph", "!~"),      CLASS("lower", "az"),
		CLASS("print", " ~"),      CLASS("punct", "!/:@[`{~"),
		CLASS("space", "\t\r  "),  CLASS("upper", "AZ"),
		CLASS("word", "09AZ__az"), CLASS("xdigit", "09AFaf"),
	};
#undef CLASS
	bool is_negated = take(p, "^");
	struct str name = p->lacks_posix_end ? STR_NULL : take_until(p, ":]");

	p->lacks_posix_end = str_is_null(name);
	if (p->lacks_posix_end)
		return false;
	for (size_t i = 0; i < ARRAY_LEN(classes); i++)
		if (str_is(name, classes[i].name)) {
			add_ranges(p, s, classes[i].ranges, is_negated);
			return true;
		}
	parse_fail(p, BAD_RANGE);
	return true;
}

/* RE2/J knows the general categories and the scripts of Unicode 6.0, in this spelling only. */
static bool property_is_in_re2j(struct str name)
{
	static const char names[] =
		"Any C Cc Cf Co Cs L Ll Lm Lo Lt Lu M Mc Me Mn N Nd Nl No P Pc Pd Pe Pf Pi Po Ps S "
		"Sc Sk Sm So Z Zl Zp Zs Arabic Armenian Avestan Balinese Bamum Batak Bengali "
		"Bopomofo Brahmi Braille Buginese Buhid Canadian_Aboriginal Carian Cham Cherokee "
		"Common Coptic Cuneiform Cypriot Cyrillic Deseret Devanagari Egyptian_Hieroglyphs "
		"Ethiopic Georgian Glagolitic Gothic Greek Gujarati Gurmukhi Han Hangul Hanunoo "
		"Hebrew Hiragana Imperial_Aramaic Inherited Inscriptional_Pahlavi "
		"Inscriptional_Parthian Javanese Kaithi Kannada Katakana Kayah_Li Kharoshthi Khmer "
		"Lao Latin Lepcha Limbu Linear_B Lisu Lycian Lydian Malayalam Mandaic Meetei_Mayek "
		"Mongolian Myanmar New_Tai_Lue Nko Ogham Ol_Chiki Old_Italic Old_Persian "
		"Old_South_Arabian Old_Turkic Oriya Osmanya Phags_Pa Phoenician Rejang Runic "
		"Samaritan Saurashtra Shavian Sinhala Sundanese Syloti_Nagri Syriac Tagalog "
		"Tagbanwa Tai_Le Tai_Tham Tai_Viet Tamil Telugu Thaana Thai Tibetan Tifinagh "
		"Ugaritic Unknown Vai Yi ";

	for (const char *at = names; *at; at += strcspn(at, " ") + 1)
		if (str_eq(name, (struct str){at, strcspn(at, " ")}))
			return true;
	return false;
}

/* After "\p" or "\P". PCRE2 has the tables of Unicode's categories and scripts. */
static void parse_unicode_class(struct parser *p, struct char_set *s, bool is_negated)
{
	struct char_set named = {0};
	struct str name = STR_NULL;
	pcre2_code *property = NULL;
	char text[64];

	/* Every character is looked up, which takes about as long as parsing a node. */
	p->node_count += ASCII_COUNT;
	if (p->node_count > NODES_MAX)
		parse_fail(p, TOO_LARGE);
	if (take(p, "{")) {
		is_negated = is_negated != take(p, "^");
		name = take_until(p, "}");
	} else if (p->at < p->end) {
		name = (struct str){p->at++, 1};
	}
	if (name.len > 0 && name.len < sizeof(text) - sizeof("\\p{}")) {
		snprintf(text, sizeof(text), "\\p{%.*s}", STR(name));
		property = java_regex_new(str_of(text), NULL);
	}
	if (!property) {
		parse_fail(p, BAD_RANGE);
		return;
	}
	if (!property_is_in_re2j(name))
		parse_extension(p, BAD_RANGE);
	for (uint32_t c = 0; c < ASCII_COUNT; c++)
		if (java_regex_matches(property, (struct str){&(char){(char)c}, 1}))
			set_add_folded(&named, c, c, p->flags);
	pcre2_code_free(property);
	set_merge(s, &named, is_negated);
}

/* An escape such as \d or \p{L}. False: there is none. */
static bool parse_class_escape(struct parser *p, struct char_set *s)
{
	static const char *const ranges[] = {"09", "\t\n\f\r  ", "09AZ__az"};
	int letter;

	if (!take(p, "\\"))
		return false;
	letter = take_one_of(p, "dDsSwWpP");
	if (letter < 0)
		p->at--;
	else if (letter / 2 < (int)ARRAY_LEN(ranges))
		add_ranges(p, s, str_of(ranges[letter / 2]), letter % 2);
	else
		parse_unicode_class(p, s, letter % 2);
	return letter >= 0;
}

/* After "[". */
static void parse_class(struct parser *p, struct char_set *out)
{
	bool is_negated = take(p, "^");
	struct char_set s = {0};

	for (const char *first = p->at; p->at < p->end;) {
		const char *item = p->at;
		uint32_t low, high;

		if (item > first && take(p, "]")) {
			set_merge(out, &s, is_negated);
			return;
		}
		/* RE2/J reads this as a POSIX class whose brackets share one colon. */
		if (looking_at(p, "[:]")) {
			parse_extension(p, BAD_RANGE);
			if (p->why)
				break;
		}
		if (take(p, "[:") && parse_posix_class(p, &s))
			continue;
		p->at = item;
		if (parse_class_escape(p, &s))
			continue;
		low = high = parse_char(p);
		if (!looking_at(p, "-]") && take(p, "-") && p->at < p->end)
			high = parse_char(p);
		if (high < low)
			parse_fail(p, BAD_RANGE);
		set_add_folded(&s, low, high, p->flags);
	}
	parse_fail(p, "missing closing ]");
}

/* ---- Parsing expressions --------------------------------------------------------------------- */

static struct node *parse_choice(struct parser *p, int depth);

static struct node *node_new(struct parser *p, struct node node)
{
	if (++p->node_count > NODES_MAX)
		parse_fail(p, TOO_LARGE);
	return arena_memdup(p->arena, &node, sizeof(node));
}

static void node_append(struct node *parent, struct node *child)
{
	child->previous = parent->last_child;
	parent->last_child = child;
}

/* A decimal number without leading zeros. */
static bool take_count(struct parser *p, int *count)
{
	bool is_zero = looking_at(p, "0");
	uint32_t value;
	int digits = take_number(p, 10, INT32_MAX, &value);

	*count = (int)value;
	return digits == 1 || (digits > 1 && !is_zero);
}

/* One of * + ? {n} {n,} {n,m}. False: there is none, and a '{' stands for itself. */
static bool take_repeat(struct parser *p, int *min, int *max)
{
	const char *from = p->at;
	int sign = take_one_of(p, "*+?");
	bool is_repeat;

	*min = sign == 1;
	*max = sign == 2 ? 1 : UNBOUNDED;
	if (sign >= 0)
		return true;
	is_repeat = take(p, "{") && take_count(p, min);
	if (is_repeat && !take(p, ","))
		*max = *min;
	else if (is_repeat && !looking_at(p, "}"))
		is_repeat = take_count(p, max);
	if (!is_repeat || !take(p, "}")) {
		p->at = from;
		return false;
	}
	if (*min > REPEAT_MAX || *max > REPEAT_MAX || (*max != UNBOUNDED && *min > *max))
		parse_fail(p, "invalid repeat count");
	return true;
}

static bool looking_at_repeat(struct parser *p)
{
	const char *from = p->at;
	int min, max;
	bool is_repeat = take_repeat(p, &min, &max);

	if (!p->why)
		p->at = from;
	return is_repeat;
}

/* Applies a repetition to the last item of the sequence. False: there is none to parse. */
static bool parse_repeat(struct parser *p, struct node *sequence)
{
	struct node *item = sequence->last_child;
	struct node repeat = {.kind = NODE_REPEAT, .last_child = item};

	if (!take_repeat(p, &repeat.min, &repeat.max))
		return false;
	if (!item) {
		parse_fail(p, "missing argument to repetition operator");
		return true;
	}
	take(p, "?");
	if (looking_at_repeat(p))
		parse_fail(p, NESTED_REPEAT);
	sequence->last_child = item->previous;
	node_append(sequence, node_new(p, repeat));
	return true;
}

/* After "(?<" or "(?P<". */
static void parse_capture_name(struct parser *p)
{
	const char *name = p->at;
	size_t len;

	while (p->at < p->end && (isalnum((unsigned char)*p->at) || *p->at == '_'))
		p->at++;
	len = (size_t)(p->at - name);
	if (len == 0 || !take(p, ">"))
		parse_fail(p, "invalid named capture");
	else if (map_get(&p->names, name, len))
		parse_fail(p, "duplicate capture group name");
	else
		map_put(&p->names, arena_zalloc(p->arena, sizeof(struct map_node)), name, len);
}

/* After "(?". True: a group follows, as in "(?i:x)". False: it was "(?i)", or an error. */
static bool parse_flags(struct parser *p)
{
	static const char letters[] = "imsU"; /* in the order of enum flag */
	bool is_complete = true;

	for (int i = take_one_of(p, letters); i >= 0; i = take_one_of(p, letters))
		p->flags |= 1u << i;
	if (take(p, "-")) {
		is_complete = false;
		for (int i = take_one_of(p, letters); i >= 0; i = take_one_of(p, letters)) {
			p->flags &= ~(1u << i);
			is_complete = true;
		}
	}
	if (is_complete && take(p, ":"))
		return true;
	if (!is_complete || !take(p, ")"))
		parse_fail(p, "invalid or unsupported Perl syntax");
	return false;
}

/* After "(". */
static void parse_group(struct parser *p, struct node *sequence, int depth)
{
	unsigned outer_flags = p->flags;

	if (take(p, "?P<") || take(p, "?<"))
		parse_capture_name(p);
	else if (take(p, "?") && !parse_flags(p))
		return;
	node_append(sequence, parse_choice(p, depth + 1));
	if (!take(p, ")"))
		parse_fail(p, "missing closing )");
	p->flags = outer_flags;
}

/* After "\Q". */
static void parse_quoted(struct parser *p, struct node *sequence)
{
	while (p->at < p->end && !take(p, "\\E")) {
		struct node literal = {.kind = NODE_CHAR, .folds_case = p->flags & FOLD_CASE};
		const char *from = p->at;
		uint32_t c = take_code_point(p);

		if (c >= ASCII_COUNT)
			literal.source = (struct str){from, (size_t)(p->at - from)};
		set_add_folded(&literal.set, c, c, p->flags);
		node_append(sequence, node_new(p, literal));
	}
}

/* An anchor or a word boundary; 0: there is none. */
static unsigned take_condition(struct parser *p)
{
	if (take(p, "^"))
		return p->flags & MULTI_LINE ? LINE_BEGIN : TEXT_BEGIN;
	if (take(p, "$"))
		return p->flags & MULTI_LINE ? LINE_END : TEXT_END;
	if (take(p, "\\A"))
		return TEXT_BEGIN;
	if (take(p, "\\z"))
		return TEXT_END;
	if (take(p, "\\b"))
		return WORD_BOUNDARY;
	return take(p, "\\B") ? NO_WORD_BOUNDARY : 0;
}

static struct node *parse_atom(struct parser *p)
{
	const char *from = p->at;
	struct node atom = {.kind = NODE_CHAR, .condition = take_condition(p)};

	if (atom.condition) {
		atom.kind = NODE_CONDITION;
	} else if (take(p, ".")) {
		add_ranges(p, &atom.set, str_of(p->flags & DOT_ALL ? "" : "\n\n"), true);
	} else if (take(p, "[")) {
		parse_class(p, &atom.set);
	} else if (!parse_class_escape(p, &atom.set)) {
		uint32_t c = parse_char(p);

		set_add_folded(&atom.set, c, c, p->flags);
	}
	atom.source = (struct str){from, (size_t)(p->at - from)};
	atom.folds_case = p->flags & FOLD_CASE;
	/* RE2/J takes a literal brace for a repetition when another one follows. */
	if (*from == '{' && looking_at_repeat(p))
		parse_extension(p, NESTED_REPEAT);
	return node_new(p, atom);
}

/* Up to a ')' or the end of the pattern. */
static struct node *parse_choice(struct parser *p, int depth)
{
	struct node *choice = node_new(p, (struct node){.kind = NODE_CHOICE});

	if (depth > DEPTH_MAX)
		parse_fail(p, TOO_DEEP);
	do {
		struct node *sequence = node_new(p, (struct node){.kind = NODE_SEQUENCE});

		node_append(choice, sequence);
		while (p->at < p->end && *p->at != '|' && *p->at != ')')
			if (take(p, "("))
				parse_group(p, sequence, depth);
			else if (take(p, "\\Q"))
				parse_quoted(p, sequence);
			else if (!parse_repeat(p, sequence))
				node_append(sequence, parse_atom(p));
	} while (take(p, "|"));
	return choice;
}

static struct node *parse(struct parser *p, struct str pattern)
{
	struct node *tree;

	p->at = pattern.data ? str_dup(p->arena, pattern).data : "";
	p->end = p->at + pattern.len;
	if (pattern.len > NODES_MAX)
		parse_fail(p, TOO_LARGE);
	map_init(&p->names);
	tree = parse_choice(p, 0);
	map_fini(&p->names);
	/* These are RE2/J's words for an unmatched ')'. */
	if (p->at < p->end)
		parse_fail(p, "regexp/syntax: internal error");
	return tree;
}

const char *re2_regex_check(struct str pattern)
{
	struct arena arena;
	struct parser p = {.arena = &arena, .is_strict = true};

	arena_init(&arena);
	parse(&p, pattern);
	arena_fini(&arena);
	return p.why;
}

/* ---- Compiling ------------------------------------------------------------------------------- */

static uint32_t compile(struct re2_regex *re, struct node *n, uint32_t next, int depth);

static uint32_t state_add(struct re2_regex *re, struct state state)
{
	re->states = grow_array(re->states, re->count, &re->cap, sizeof(*re->states));
	re->states[re->count] = state;
	return (uint32_t)re->count++;
}

static uint32_t split_add(struct re2_regex *re, uint32_t next, uint32_t other)
{
	return state_add(re, (struct state){.kind = STATE_SPLIT, .next = next, .other = other});
}

static bool is_too_large(const struct re2_regex *re)
{
	return re->node_count > NODES_MAX;
}

static uint32_t compile_repeat(struct re2_regex *re, const struct node *n, uint32_t next, int depth)
{
	uint32_t start = next;
	int required = n->min;

	if (n->max == UNBOUNDED) {
		uint32_t loop = split_add(re, next, next);
		uint32_t body = compile(re, n->last_child, loop, depth);

		re->states[loop].next = body;
		start = required > 0 ? body : loop;
		required--;
	}
	for (int i = n->min; i < n->max && !is_too_large(re); i++)
		start = split_add(re, compile(re, n->last_child, start, depth), next);
	for (int i = 0; i < required && !is_too_large(re); i++)
		start = compile(re, n->last_child, start, depth);
	return start;
}

/* Gives the state from which the automaton matches `n` and then continues at `next`. */
static uint32_t compile(struct re2_regex *re, struct node *n, uint32_t next, int depth)
{
	uint32_t start = next;

	/* Repetitions nest without groups too, as in "a*(?i)*". */
	re->node_count += depth > DEPTH_MAX ? NODES_MAX : 1;
	if (is_too_large(re))
		return next;
	switch (n->kind) {
	case NODE_CHAR:
		return state_add(re, (struct state){.kind = STATE_CHAR, .node = n, .next = next});
	case NODE_CONDITION:
		return state_add(re,
				 (struct state){.kind = STATE_CONDITION, .node = n, .next = next});
	case NODE_REPEAT: return compile_repeat(re, n, next, depth + 1);
	case NODE_SEQUENCE:
		for (struct node *item = n->last_child; item; item = item->previous)
			start = compile(re, item, start, depth);
		break;
	case NODE_CHOICE:
		start = compile(re, n->last_child, next, depth);
		for (struct node *c = n->last_child->previous; c; c = c->previous)
			start = split_add(re, compile(re, c, next, depth), start);
		break;
	}
	return start;
}

struct re2_regex *re2_regex_new(struct str pattern, const char **why)
{
	struct re2_regex *re = xcalloc(1, sizeof(*re));
	struct parser p = {.arena = &re->arena};
	struct node *tree;

	arena_init(&re->arena);
	tree = parse(&p, pattern);
	if (!p.why)
		re->start =
			compile(re, tree, state_add(re, (struct state){.kind = STATE_ACCEPT}), 0);
	*why = is_too_large(re) ? TOO_LARGE : p.why;
	if (*why) {
		re2_regex_free(re);
		return NULL;
	}
	re->work = NODE_WORK * (p.node_count + re->node_count + pattern.len);
	re->waiting = arena_array(&re->arena, re->count, sizeof(*re->waiting));
	re->stack = arena_array(&re->arena, re->count, sizeof(*re->stack));
	return re;
}

void re2_regex_free(struct re2_regex *re)
{
	if (!re)
		return;
	for (size_t i = 0; i < re->count; i++) {
		struct node *n = re->states[i].node; /* repetitions share it */

		if (n && n->non_ascii) {
			pcre2_code_free(n->non_ascii);
			n->non_ascii = NULL;
		}
	}
	arena_fini(&re->arena);
	free(re->states);
	free(re);
}

/* ---- Matching -------------------------------------------------------------------------------- */

static bool is_word_char(char c)
{
	return (uint8_t)c < ASCII_COUNT && (isalnum((uint8_t)c) || c == '_');
}

static unsigned conditions_at(struct str text, size_t pos)
{
	bool is_begin = pos == 0, is_end = pos == text.len;
	bool word_before = !is_begin && is_word_char(text.data[pos - 1]);
	bool word_after = !is_end && is_word_char(text.data[pos]);

	return (is_begin ? TEXT_BEGIN : 0u) | (is_end ? TEXT_END : 0u) |
	       (is_begin || text.data[pos - 1] == '\n' ? LINE_BEGIN : 0u) |
	       (is_end || text.data[pos] == '\n' ? LINE_END : 0u) |
	       (word_before != word_after ? WORD_BOUNDARY : NO_WORD_BOUNDARY);
}

/* Pushes a state, once in each step. */
static void reach(struct re2_regex *re, uint32_t index, size_t *height)
{
	if (re->states[index].reached == re->step)
		return;
	re->states[index].reached = re->step;
	re->stack[(*height)++] = index;
}

/* Follows the states on the stack as far as they go without a character. Gives how many wait for
 * one. */
static size_t follow(struct re2_regex *re, size_t height, unsigned conditions)
{
	size_t count = 0;

	while (height > 0) {
		uint32_t index = re->stack[--height];
		const struct state *s = &re->states[index];

		re->work++;
		if (s->kind == STATE_CHAR) {
			re->waiting[count++] = index;
		} else if (s->kind == STATE_SPLIT) {
			reach(re, s->next, &height);
			reach(re, s->other, &height);
		} else if (s->kind == STATE_CONDITION && (s->node->condition & conditions)) {
			reach(re, s->next, &height);
		}
	}
	return count;
}

/* `c` is one valid character. */
static bool node_accepts(struct re2_regex *re, struct node *n, struct str c)
{
	if (c.len == 1)
		return set_has(&n->set, (uint8_t)c.data[0]);
	if (!str_is_null(n->source)) {
		const char *source = arena_printf(&re->arena, "(?s%s)%.*s",
						  n->folds_case ? "i" : "", STR(n->source));

		n->non_ascii = java_regex_new(str_of(source), NULL);
		n->source = STR_NULL;
	}
	re->work += LOOKUP_WORK;
	return n->non_ascii && java_regex_matches(n->non_ascii, c);
}

bool re2_regex_matches(struct re2_regex *re, struct str text)
{
	return re2_regex_matches_within(re, text, UINT64_MAX);
}

bool re2_regex_matches_within(struct re2_regex *re, struct str text, uint64_t work_max)
{
	size_t height = 0;

	re->step++;
	reach(re, re->start, &height);
	for (size_t pos = 0; height > 0 && re->work <= work_max;) {
		size_t count = follow(re, height, conditions_at(text, pos)), len;
		struct str c;

		if (pos == text.len)
			return re->states[0].reached == re->step;
		len = utf8_char_len((const uint8_t *)text.data + pos, text.len - pos, NULL);
		c = len ? (struct str){text.data + pos, len} : STR_LIT("\xef\xbf\xbd"); /* U+FFFD */
		pos += MAX(len, 1);
		re->step++;
		height = 0;
		for (size_t i = 0; i < count; i++) {
			const struct state *s = &re->states[re->waiting[i]];

			if (node_accepts(re, s->node, c))
				reach(re, s->next, &height);
		}
	}
	return false;
}

uint64_t re2_regex_work(const struct re2_regex *re)
{
	return re->work;
}
