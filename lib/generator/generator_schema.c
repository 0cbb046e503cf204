/* Turns an Avro schema and the "arg.properties" of its types into the pieces of its JSON encoding.
 * Annotations that do not apply to a type are ignored, as in the original.
 * Source: confluentinc/avro-random-generator, Generator.java. */
#include "generator/generator_int.h"

#include "base/decimal.h"
#include "base/mem.h"
#include "json/write.h"
#include "output/number_text.h"
#include "schema/avro.h"
#include "schema/avro_number.h"

#include <errno.h>
#include <fcntl.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_BYTES_MAX (16 << 20)
/* The cost of one byte of an options file, towards GENERATOR_STEPS_MAX. */
#define FILE_BYTE_STEPS 4
#define TYPE_DEPTH_MAX 200
/* Random digits are converted to binary in quadratic time. */
#define PRECISION_MAX 1000
/* Without a "length" annotation; the maximum is exclusive. */
#define DEFAULT_LENGTH_MIN 8
#define DEFAULT_LENGTH_MAX 16
/* Of the unscaled values of an iteration over reals: see iteration_reals(). */
#define ITERATION_STEP_BYTES_MAX 8
#define ITERATION_BOUND_BYTES_MAX 12

struct compiler {
	struct generator *g;
	struct arena *arena; /* the generator's */
	int64_t skipped_count;
	struct map compiled;
	unsigned depth, deepest;
	struct err *err;
};

struct compiled_type {
	struct map_node node;
	const struct avro_type *type;
	struct template_piece *piece; /* NULL while it is being compiled */
	unsigned height;
};

static struct template_piece *compile_type(struct compiler *c, const struct avro_type *t);

/* The functions that give a piece return NULL after an error. */
#define compiler_fail(c, ...) \
	(err_set((c)->err, E_INVALID, __VA_ARGS__), (struct template_piece *)NULL)

/* ---- Pieces ------------------------------------------------------------------------------- */

static struct template_piece *piece_new(struct compiler *c, struct template_piece draft)
{
	if (draft.part_count > 0)
		draft.parts = (struct template_piece **)arena_array(c->arena, draft.part_count,
								    sizeof(void *));
	if (draft.word_count > 0)
		draft.words =
			(const char **)arena_array(c->arena, draft.word_count, sizeof(char *));
	return arena_memdup(c->arena, &draft, sizeof(draft));
}

/* Borrows `text`. */
static struct template_piece *piece_literal(struct compiler *c, const char *text)
{
	struct template_piece *p =
		piece_new(c, (struct template_piece){PIECE_LITERAL, .word_count = 1});

	p->words[0] = text;
	return p;
}

static struct template_piece *piece_between(struct compiler *c, const char *before,
					    struct template_piece *inner, const char *after)
{
	struct template_piece *p =
		piece_new(c, (struct template_piece){PIECE_ALL, .part_count = 3});

	p->parts[0] = piece_literal(c, before);
	p->parts[1] = inner;
	p->parts[2] = piece_literal(c, after);
	return inner ? p : NULL;
}

/* Moves the scratch text into the arena. */
static char *compiler_take(struct compiler *c)
{
	struct out *scratch = &c->g->scratch;
	char *text = arena_strndup(c->arena, scratch->len > 0 ? (char *)scratch->data : "",
				   scratch->len);

	out_reset(scratch);
	return text;
}

static char *compiler_quote(struct compiler *c, struct str text)
{
	json_write_string(&c->g->scratch, text);
	return compiler_take(c);
}

/* ---- Annotations -------------------------------------------------------------------------- */

/* A member that is null counts as absent. */
static const struct json_node *member(const struct json_node *object, const char *key)
{
	const struct json_node *node = json_node_get(object, key);

	return json_node_is(node, JSON_NULL) ? NULL : node;
}

/* These leave *out as it is if the member is absent. */
static int member_integer(struct compiler *c, const struct json_node *object, const char *key,
			  unsigned bits, int64_t *out)
{
	const struct json_node *node = member(object, key);

	if (node && (node->type != JSON_INTEGER || avro_number_long(node->text, out) < 0 ||
		     (bits == 32 && *out != (int32_t)*out)))
		return err_set(c->err, E_INVALID, "\"%s\" must be a %u-bit integer", key, bits);
	return 0;
}

static int member_real(struct compiler *c, const struct json_node *object, const char *key,
		       bool is_float32, double *out)
{
	const struct json_node *node = member(object, key);

	if (!node)
		return 0;
	*out = json_type_is_number(node->type) ? avro_number_real(node->text, AVRO_DOUBLE)
					       : (double)NAN;
	if (!(fabs(*out) <= (is_float32 ? (double)FLT_MAX : DBL_MAX)))
		return err_set(c->err, E_INVALID, "\"%s\" must be a %s", key,
			       is_float32 ? "float" : "number");
	if (is_float32)
		*out = (double)(float)*out;
	return 0;
}

/* Gives a piece with the bounds of "length", whose "max" is exclusive. */
static struct template_piece *compile_length(struct compiler *c, const struct json_node *args,
					     struct template_piece draft)
{
	const struct json_node *length = member(args, "length");

	draft.min = length || draft.kind == PIECE_REGEX ? 0 : DEFAULT_LENGTH_MIN;
	draft.max = length || draft.kind == PIECE_REGEX ? INT32_MAX : DEFAULT_LENGTH_MAX;
	if (json_node_is(length, JSON_OBJECT)) {
		if (!member(length, "min") && !member(length, "max"))
			return compiler_fail(c, "\"length\" needs \"min\" or \"max\"");
		if (member_integer(c, length, "min", 32, &draft.min) < 0 ||
		    member_integer(c, length, "max", 32, &draft.max) < 0)
			return NULL;
	} else if (length) {
		if (member_integer(c, args, "length", 32, &draft.min) < 0)
			return NULL;
		draft.max = draft.min + 1;
	}
	if (draft.min < 0 || draft.min >= draft.max)
		return compiler_fail(c,
				     "\"length\" is negative, or its \"min\" is not below \"max\"");
	draft.max--;
	return piece_new(c, draft);
}

static struct template_piece *compile_integer(struct compiler *c, const struct json_node *range,
					      unsigned bits)
{
	struct template_piece draft = {PIECE_INT, .max = bits == 32 ? INT32_MAX : INT64_MAX};

	draft.min = -draft.max - 1;
	if (!json_node_is(range, JSON_OBJECT))
		return piece_new(c, draft);
	if (member_integer(c, range, "min", bits, &draft.min) < 0 ||
	    member_integer(c, range, "max", bits, &draft.max) < 0)
		return NULL;
	if (draft.min >= draft.max)
		return compiler_fail(c, "\"min\" of \"range\" must be less than \"max\"");
	draft.max--;
	return piece_new(c, draft);
}

/* `limit` is the magnitude of a bound that the range omits. */
static struct template_piece *compile_real(struct compiler *c, const struct json_node *range,
					   double limit, struct template_piece draft)
{
	if (range && range->type != JSON_OBJECT)
		return compiler_fail(c, "\"range\" must be an object");
	draft.low = range ? -limit : 0;
	draft.high = range ? limit : 1;
	if (member_real(c, range, "min", draft.is_float32, &draft.low) < 0 ||
	    member_real(c, range, "max", draft.is_float32, &draft.high) < 0)
		return NULL;
	if (draft.low >= draft.high)
		return compiler_fail(c, "\"min\" of \"range\" must be less than \"max\"");
	return piece_new(c, draft);
}

static struct template_piece *compile_boolean(struct compiler *c, const struct json_node *args)
{
	struct template_piece draft = {.kind = member(args, "odds") ? PIECE_ODDS : PIECE_BOOL};

	if (member_real(c, args, "odds", false, &draft.low) < 0)
		return NULL;
	if (draft.low < 0 || draft.low > 1)
		return compiler_fail(c, "\"odds\" must be between 0 and 1");
	return piece_new(c, draft);
}

/* The content of bytes or a fixed. */
static struct template_piece *compile_bytes(struct compiler *c, const struct avro_type *t,
					    const struct json_node *args)
{
	struct template_piece draft = {PIECE_BYTES,
				       .fixed_len = t->kind == AVRO_FIXED ? t->count : 0};

	if (t->kind == AVRO_FIXED && t->count == 0)
		return piece_literal(c, "");
	if (!t->is_decimal || t->precision == 0)
		return t->kind == AVRO_FIXED ? piece_new(c, draft) : compile_length(c, args, draft);
	if (t->precision > PRECISION_MAX)
		return compiler_fail(c, "the precision exceeds %d", PRECISION_MAX);
	draft.kind = PIECE_DECIMAL;
	draft.decimals = t->scale;
	if (t->kind == AVRO_BYTES && member(args, "range"))
		return compile_real(c, member(args, "range"),
				    fmin(pow(10, t->precision - t->scale), DBL_MAX), draft);
	draft.max = t->precision;
	return piece_new(c, draft);
}

/* A JSON string of "prefix", `content` and "suffix". */
static struct template_piece *compile_affixes(struct compiler *c, const struct json_node *args,
					      struct template_piece *content)
{
	const struct json_node *prefix = member(args, "prefix"), *suffix = member(args, "suffix");
	char *before;

	if ((prefix && prefix->type != JSON_STRING) || (suffix && suffix->type != JSON_STRING))
		return compiler_fail(c, "\"prefix\" and \"suffix\" must be strings");
	before = compiler_quote(c, prefix ? prefix->text : STR_LIT(""));
	before[strlen(before) - 1] = '\0';
	return piece_between(c, before, content,
			     compiler_quote(c, suffix ? suffix->text : STR_LIT("")) + 1);
}

static struct template_piece *compile_string(struct compiler *c, const struct json_node *args)
{
	const struct json_node *regex = member(args, "regex");
	struct template_piece draft = {.kind = regex ? PIECE_REGEX : PIECE_ASCII};

	if (regex && regex->type != JSON_STRING)
		return compiler_fail(c, "\"regex\" must be a string");
	if (regex &&
	    automaton_compile(c->arena, regex->text, &draft.regex, &c->g->steps, c->err) < 0)
		return NULL;
	return compile_affixes(c, args, compile_length(c, args, draft));
}

/* ---- Iterations --------------------------------------------------------------------------- */

enum { START, INITIAL, STEP, RESTART, BOUND_COUNT };

static const char *const bound_names[] = {"start", "initial", "step", "restart"};

/* Java counts with the exact decimals that the doubles print as. Here they get a common scale, at
 * which a step must fit 64 bits and the others 96, so that no count of steps overflows. */
static int iteration_reals(struct compiler *c, const struct json_node *json, bool is_float32,
			   __int128 bounds[BOUND_COUNT], int32_t *scale)
{
	struct decimal decimals[BOUND_COUNT];

	*scale = 0;
	for (int i = 0; i < BOUND_COUNT; i++) {
		char text[NUMBER_TEXT_MAX];
		double real = (double)bounds[i];
		uint64_t bits;

		if (member_real(c, json, bound_names[i], is_float32, &real) < 0)
			return E_INVALID;
		memcpy(&bits, &real, sizeof(bits));
		if (decimal_parse(c->arena, str_of(number_text_double(bits, text)), &decimals[i],
				  c->err) < 0)
			return E_INVALID;
		*scale = MAX(*scale, decimals[i].scale);
	}
	for (int i = 0; i < BOUND_COUNT; i++) {
		struct str *bytes = &decimals[i].unscaled;

		if (decimal_rescale(c->arena, &decimals[i], *scale, DECIMAL_ROUND_DOWN, NULL) < 0 ||
		    bytes->len > (i == STEP ? ITERATION_STEP_BYTES_MAX : ITERATION_BOUND_BYTES_MAX))
			return err_set(c->err, E_INVALID,
				       "\"%s\" of \"iteration\" has too many digits",
				       bound_names[i]);
		bounds[i] = (uint8_t)bytes->data[0] & 0x80 ? -1 : 0;
		for (size_t k = 0; k < bytes->len; k++)
			bounds[i] = bounds[i] * 256 + (uint8_t)bytes->data[k];
	}
	return 0;
}

static struct template_piece *compile_counter(struct compiler *c, const struct json_node *json,
					      enum avro_kind kind)
{
	struct iteration *it = arena_zalloc(c->arena, sizeof(*it));
	bool has_restart = member(json, "restart") != NULL;
	__int128 bounds[BOUND_COUNT] = {[STEP] = 1};

	if (kind != AVRO_FLOAT && kind != AVRO_DOUBLE)
		it->bits = kind == AVRO_LONG ? 64 : 32;
	else if (iteration_reals(c, json, kind == AVRO_FLOAT, bounds, &it->scale) < 0)
		return NULL;
	for (int i = 0; it->bits > 0 && i < BOUND_COUNT; i++) {
		int64_t n = (int64_t)bounds[i];

		if (member_integer(c, json, bound_names[i], it->bits, &n) < 0)
			return NULL;
		bounds[i] = n;
	}
	it->start = bounds[START];
	it->offset = member(json, "initial") ? bounds[INITIAL] - it->start : 0;
	it->step = bounds[STEP];
	if (has_restart)
		it->period = bounds[RESTART] - it->start;
	else if (it->bits > 0)
		it->period = (it->step < 0 ? -((__int128)1 << (it->bits - 1))
					   : ((__int128)1 << (it->bits - 1)) - 1) -
			     it->start;
	if (it->period < 0 && !member(json, "step"))
		it->step = -it->step;
	if (it->step == 0 ||
	    (has_restart && (it->period == 0 || (it->period < 0) != (it->step < 0))))
		return compiler_fail(c, "\"step\" of \"iteration\" must lead from \"start\" to a "
					"different \"restart\"");
	if (c->skipped_count > 0)
		iteration_advance(it, c->skipped_count);
	return piece_new(c, (struct template_piece){PIECE_ITERATION, .iteration = it});
}

static struct template_piece *compile_iteration(struct compiler *c, const struct avro_type *t,
						const struct json_node *args)
{
	const struct json_node *json = member(args, "iteration"), *start = member(json, "start");

	if (!start)
		return compiler_fail(c, "\"iteration\" must be an object with \"start\"");
	switch (t->kind) {
	case AVRO_BOOLEAN:
		if ((start->type != JSON_TRUE && start->type != JSON_FALSE) ||
		    member(json, "step") || member(json, "restart"))
			return compiler_fail(c, "the \"iteration\" of a boolean has only a boolean "
						"\"start\"");
		return piece_new(c, (struct template_piece){PIECE_TOGGLE,
							    .next = (start->type == JSON_TRUE) ^
								    (c->skipped_count & 1)});
	case AVRO_STRING: return compile_affixes(c, args, compile_counter(c, json, AVRO_INT));
	case AVRO_INT:
	case AVRO_LONG:
	case AVRO_FLOAT:
	case AVRO_DOUBLE: return compile_counter(c, json, t->kind);
	default: return compiler_fail(c, "\"iteration\" needs a number, a boolean or a string");
	}
}

/* ---- Options ------------------------------------------------------------------------------ */

int generator_read_file(struct arena *arena, const char *path, struct str *out, struct err *err)
{
	/* The name may come from a REST request: a pipe or a device must not block the thread. */
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY), rc = 0;
	struct stat status;

	if (fd < 0)
		return err_set(err, errno == ENOENT ? E_NOT_FOUND : E_INVALID, "%s: %s", path,
			       strerror(errno));
	if (fstat(fd, &status) < 0 || !S_ISREG(status.st_mode) || status.st_size > FILE_BYTES_MAX) {
		rc = err_set(err, E_INVALID, "%s is not a regular file of at most %d MiB", path,
			     FILE_BYTES_MAX >> 20);
	} else {
		char *bytes = arena_alloc(arena, (size_t)status.st_size + 1);
		ssize_t len = read(fd, bytes, (size_t)status.st_size);

		if (len < 0)
			rc = err_set(err, E_INVALID, "%s: %s", path, strerror(errno));
		*out = (struct str){bytes, (size_t)MAX(len, 0)};
	}
	close(fd);
	return rc;
}

/* Prints an option of the schema. A record may have members that its type lacks, and the string of
 * bytes stands for its UTF-8. `t` is NULL within an option. */
static void option_print(const struct avro_type *t, const struct json_node *json, struct out *out)
{
	const char *separator = "";

	if (json->type == JSON_STRING && t && (t->kind == AVRO_BYTES || t->kind == AVRO_FIXED)) {
		out_byte(out, '"');
		for (size_t i = 0; i < json->text.len; i++)
			json_write_latin1(out, (uint8_t)json->text.data[i]);
		out_byte(out, '"');
	} else if (json->type == JSON_STRING) {
		json_write_string(out, json->text);
	} else if (!json_type_is_container(json->type)) {
		out_text(out, json->text.data ? json->text.data : json_node_word(json));
	} else {
		out_byte(out, json->type == JSON_OBJECT ? '{' : '[');
		for (const struct json_node *child = json->first; child; child = child->next) {
			if (t && t->kind == AVRO_RECORD && !avro_field_find(t, child->key))
				continue;
			out_text(out, separator);
			separator = ",";
			if (json->type == JSON_OBJECT) {
				json_write_string(out, child->key);
				out_byte(out, ':');
			}
			option_print(NULL, child, out);
		}
		out_byte(out, json->type == JSON_OBJECT ? '}' : ']');
	}
}

/* Appends the values of a file, which follow each other in Avro's JSON encoding, as an array. */
static int options_read(struct compiler *c, const struct json_node *source, struct out *out)
{
	const char *path = json_node_name(member(source, "file"));
	const char *encoding = json_node_name(member(source, "encoding"));
	struct json_scan scan;
	struct str text = STR_NULL;

	if (!path || !encoding || strcmp(encoding, "json") != 0)
		return err_set(c->err, E_INVALID,
			       "\"options\" must be an array, or an object with a \"file\" whose "
			       "\"encoding\" is \"json\"");
	if (generator_read_file(c->arena, path, &text, c->err) < 0)
		return E_INVALID;
	c->g->steps += text.len * FILE_BYTE_STEPS;
	scan = json_scan_of(text);
	out_byte(out, '[');
	for (const char *separator = ""; json_peek(&scan); separator = ",") {
		const char *start = scan.pos;
		struct json_value value;

		if (json_value(&scan, &value, c->err) < 0)
			return err_add(c->err, E_INVALID, "%s", path);
		out_text(out, separator);
		out_bytes(out, start, (size_t)(scan.pos - start));
	}
	out_byte(out, ']');
	return 0;
}

static struct template_piece *compile_options(struct compiler *c, const struct avro_type *t,
					      const struct json_node *options)
{
	struct avro_schema of_option = {.root = (struct avro_type *)(uintptr_t)t};
	bool is_inline = options->type == JSON_ARRAY;
	struct template_piece *p;
	size_t index = 0;

	if (!is_inline && (options_read(c, options, &c->g->scratch) < 0 ||
			   json_tree_parse(c->arena, str_of(compiler_take(c)), JSON_SYNTAX_STRICT,
					   &options, c->err) < 0))
		return NULL;
	if (options->count == 0)
		return compiler_fail(c, "\"options\" is empty");
	p = piece_new(c, (struct template_piece){PIECE_CHOICE, .word_count = options->count});
	for (const struct json_node *option = options->first; option; option = option->next) {
		option_print(is_inline ? t : NULL, option, &c->g->scratch);
		p->words[index] = compiler_take(c);
		if (avro_write(&of_option, AVRO_DECIMALS_BYTES, str_of(p->words[index++]),
			       &c->g->scratch, c->err) < 0) {
			err_add(c->err, E_INVALID, "option %zu", index);
			return NULL;
		}
		out_reset(&c->g->scratch);
	}
	return p;
}

/* ---- Types -------------------------------------------------------------------------------- */

static struct template_piece *compile_record(struct compiler *c, const struct avro_type *t)
{
	struct template_piece *p =
		piece_new(c, (struct template_piece){PIECE_ALL, .part_count = 2 * t->count});

	for (size_t i = 0; i < t->count; i++) {
		const struct avro_field *field = &t->fields[i];

		p->parts[2 * i] = piece_literal(c, arena_printf(c->arena, "%s%s:", i > 0 ? "," : "",
								compiler_quote(c, field->name)));
		p->parts[2 * i + 1] = compile_type(c, field->type);
		if (!p->parts[2 * i + 1]) {
			avro_err_step(c->err, E_INVALID, field->name);
			return NULL;
		}
	}
	return piece_between(c, "{", p, "}");
}

static struct template_piece *compile_union(struct compiler *c, const struct avro_type *t)
{
	struct template_piece *p =
		piece_new(c, (struct template_piece){PIECE_ONE, .part_count = t->count});

	for (size_t i = 0; i < t->count; i++) {
		const struct avro_type *branch = t->branches[i];
		const char *name = compiler_quote(c, str_of(branch->name));

		p->parts[i] = compile_type(c, branch);
		if (!p->parts[i])
			return NULL;
		if (branch->kind != AVRO_NULL)
			p->parts[i] = piece_between(c, arena_printf(c->arena, "{%s:", name),
						    p->parts[i], "}");
	}
	return p;
}

static struct template_piece *compile_enum(struct compiler *c, const struct avro_type *t)
{
	struct template_piece *p =
		piece_new(c, (struct template_piece){PIECE_CHOICE, .word_count = t->count});

	for (size_t i = 0; i < t->count; i++)
		p->words[i] = compiler_quote(c, str_of(t->symbols[i]));
	return p;
}

static struct template_piece *compile_key(struct compiler *c, const struct json_node *keys)
{
	static const struct avro_type string = {.kind = AVRO_STRING, .name = "string"};

	if (!keys)
		return compile_affixes(
			c, NULL,
			piece_new(c, (struct template_piece){PIECE_ASCII, .fixed_len = 1}));
	if (keys->type != JSON_OBJECT)
		return compiler_fail(c, "\"keys\" must be an object");
	return member(keys, "options") ? compile_options(c, &string, member(keys, "options"))
				       : compile_string(c, keys);
}

static struct template_piece *compile_collection(struct compiler *c, const struct avro_type *t,
						 const struct json_node *args)
{
	struct template_piece *p =
		compile_length(c, args, (struct template_piece){PIECE_REPEAT, .part_count = 1});
	struct template_piece *value = p ? compile_type(c, t->branches[0]) : NULL, *entry;

	if (!value)
		return NULL;
	p->parts[0] = value;
	if (t->kind == AVRO_ARRAY)
		return piece_between(c, "[", p, "]");
	entry = p->parts[0] = piece_between(c, "", piece_literal(c, ":"), "");
	entry->parts[0] = compile_key(c, member(args, "keys"));
	entry->parts[2] = value;
	return entry->parts[0] ? piece_between(c, "{", p, "}") : NULL;
}

/* "options" and "iteration" exclude each other, and the annotations for random values. */
static int args_check(struct compiler *c, const struct json_node *args)
{
	static const char *const keys[] = {"options", "iteration", "length", "regex", "range"};

	if (args && args->type != JSON_OBJECT)
		return err_set(c->err, E_INVALID, "\"arg.properties\" must be an object");
	for (size_t i = 0; i < 2; i++) {
		for (size_t k = i + 1; member(args, keys[i]) && k < ARRAY_LEN(keys); k++) {
			if (member(args, keys[k]))
				return err_set(c->err, E_INVALID,
					       "\"%s\" cannot be combined with \"%s\"", keys[i],
					       keys[k]);
		}
	}
	return 0;
}

static struct template_piece *compile_definition(struct compiler *c, const struct avro_type *t)
{
	const struct json_node *args = member(t->json, "arg.properties");
	const struct json_node *range = member(args, "range");

	if (args_check(c, args) < 0)
		return NULL;
	if (member(args, "options"))
		return compile_options(c, t, member(args, "options"));
	if (member(args, "iteration"))
		return compile_iteration(c, t, args);
	if ((t->kind == AVRO_ENUM || t->kind == AVRO_UNION) && t->count == 0)
		return compiler_fail(c, "an empty enum or union has no value");
	switch (t->kind) {
	case AVRO_NULL: return piece_literal(c, "null");
	case AVRO_BOOLEAN: return compile_boolean(c, args);
	case AVRO_INT: return compile_integer(c, range, 32);
	case AVRO_LONG: return compile_integer(c, range, 64);
	case AVRO_FLOAT:
		return compile_real(c, range, (double)FLT_MAX,
				    (struct template_piece){PIECE_REAL, .is_float32 = true});
	case AVRO_DOUBLE:
		return compile_real(c, range, DBL_MAX, (struct template_piece){.kind = PIECE_REAL});
	case AVRO_BYTES:
	case AVRO_FIXED: return piece_between(c, "\"", compile_bytes(c, t, args), "\"");
	case AVRO_STRING: return compile_string(c, args);
	case AVRO_RECORD: return compile_record(c, t);
	case AVRO_ENUM: return compile_enum(c, t);
	case AVRO_UNION: return compile_union(c, t);
	default: return compile_collection(c, t, args);
	}
}

/* A named type is compiled once, so its uses continue the same iterations. */
static struct template_piece *compile_type(struct compiler *c, const struct avro_type *t)
{
	struct map_node *node = map_get(&c->compiled, (const void *)&t, sizeof(void *));
	struct compiled_type *entry = node ? CONTAINER_OF(node, struct compiled_type, node) : NULL;
	unsigned outer_deepest = c->deepest;

	if (entry && !entry->piece)
		return compiler_fail(c, "%s contains itself: recursive schemas are not supported",
				     t->name);
	c->deepest = c->depth + (entry ? entry->height : 1);
	if (c->deepest > TYPE_DEPTH_MAX)
		return compiler_fail(c, "the schema is nested too deeply");
	if (c->g->steps > GENERATOR_STEPS_MAX)
		return compiler_fail(c, "the schema's regexes and files are too large in total");
	if (!entry) {
		entry = arena_zalloc(c->arena, sizeof(*entry));
		entry->type = t;
		map_put(&c->compiled, &entry->node, (const void *)&entry->type, sizeof(void *));
		c->depth++;
		entry->piece = compile_definition(c, t);
		entry->height = c->deepest - --c->depth;
	}
	c->deepest = MAX(c->deepest, outer_deepest);
	return entry->piece;
}

struct generator *generator_new_avro(const struct avro_schema *schema, struct java_random *random,
				     int64_t skipped_count, struct err *err)
{
	struct generator *g = xcalloc(1, sizeof(*g));
	struct compiler c = {g, &g->arena, skipped_count, .err = err};
	const struct template_piece *root;

	arena_init(&g->arena);
	out_init(&g->text, TEXT_LEN_MAX);
	out_init(&g->scratch, SIZE_MAX / 2);
	g->java = random;
	root = compile_type(&c, schema->root);
	map_fini(&c.compiled);
	if (!root) {
		if (err)
			err->code = E_INVALID;
		generator_free(g);
		return NULL;
	}
	*generator_add(g) = *root;
	return g;
}
