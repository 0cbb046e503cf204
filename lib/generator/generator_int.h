/* Both notations become pieces, each of which appends some text. A template is a list of them
 * (generator.c). A schema is a tree (generator_schema.c) that also has the kinds of
 * generator_avro.c. */
#ifndef KAVKA_GENERATOR_GENERATOR_INT_H
#define KAVKA_GENERATOR_GENERATOR_INT_H

#include "base/rng.h"
#include "generator/automaton.h"
#include "generator/generator.h"

/* Above any record that a broker accepts by default, by a wide margin. */
#define TEXT_LEN_MAX (100 << 20)
/* Of compiling one schema, and of generating one record: a few seconds. See automaton.h. */
#define GENERATOR_STEPS_MAX 100000000

enum piece_kind {
	PIECE_LITERAL,
	PIECE_SEQ,
	PIECE_INT,
	PIECE_FLOAT,
	PIECE_BOOL,
	PIECE_CHOICE,
	PIECE_TEXT,
	PIECE_UUID,
	PIECE_NOW,
	PIECE_TIME,
	PIECE_CLOCK,
	PIECE_KEY,

	/* Only in schemas. `min` and `max` bound a length or a count. */
	PIECE_ALL,       /* each part */
	PIECE_ONE,       /* one of the parts */
	PIECE_REPEAT,    /* the only part, several times with commas between */
	PIECE_ITERATION, /* a number */
	PIECE_TOGGLE,    /* true and false in turn, from `next` */
	PIECE_ODDS,      /* true with the probability `low` */
	PIECE_REAL,      /* from `low` to `high` */
	/* These are the content of a JSON string. */
	PIECE_ASCII,
	PIECE_REGEX,
	PIECE_BYTES,
	PIECE_DECIMAL, /* of `max` digits, or if that is 0 from `low` to `high` */
};

enum time_form { TIME_ISO, TIME_DATE, TIME_MS, TIME_S };

/* The numbers start + offset, in units of 10^-scale. */
struct iteration {
	__int128 start, offset, step;
	__int128 period; /* of the offset; 0: none */
	int32_t scale;
	unsigned bits; /* of an integer; 0 for a real */
};

struct template_piece {
	enum piece_kind kind;
	const char **words; /* the arguments, or the literal text */
	size_t word_count;
	int64_t min, max;   /* of what is random; floats are scaled to integers */
	int64_t next, step; /* of sequences */
	int64_t decimals;
	enum time_form form;

	/* Only in schemas. The uses of a named type share its piece. */
	struct template_piece **parts;
	size_t part_count;
	struct iteration *iteration;
	const struct automaton *regex;
	double low, high;
	bool is_float32;
	size_t fixed_len; /* of a fixed; else 0 */
};

struct generator {
	struct arena arena;
	struct template_piece *pieces;
	size_t piece_count, piece_cap;
	struct rng rng;
	struct java_random *java; /* of a schema, in place of `rng` */
	struct out text, scratch;
	struct str key; /* the arguments of generator_next() */
	int64_t now_ms;
	size_t steps; /* of the compilation, then of the current record */
};

/* Appends a zeroed piece to g->pieces. It moves with the next call. */
struct template_piece *generator_add(struct generator *g);
/* A random number below `bound`, which is positive and fits 31 bits. */
size_t generator_below(struct generator *g, size_t bound);
/* Append a piece's next text to g->text: of any kind, and of those that only schemas have. */
void generator_piece(struct generator *g, struct template_piece *p);
void generator_avro_piece(struct generator *g, struct template_piece *p);

void iteration_advance(struct iteration *iteration, int64_t count);

#endif
