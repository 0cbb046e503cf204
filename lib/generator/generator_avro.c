/* The pieces that only schemas have. Each draws the same random numbers, in the same order, as its
 * counterpart. Source: confluentinc/avro-random-generator, Generator.java. */
#include "generator/generator_int.h"

#include "base/big_integer.h"
#include "base/decimal.h"
#include "json/write.h"
#include "output/number_text.h"

#include <inttypes.h>
#include <math.h>

#define DIGITS_PER_DRAW 15
#define DRAW_BOUND 1e15

void iteration_advance(struct iteration *iteration, int64_t count)
{
	__int128 offset = iteration->offset + count * iteration->step;

	if (iteration->period != 0)
		offset %= iteration->period;
	/* An integer's offset has the sign of the step, even if `initial` is before `start`. */
	if (iteration->bits > 0 && (offset < 0) != (iteration->step < 0))
		offset = -offset;
	iteration->offset = offset;
}

static void generator_iteration(struct generator *g, struct iteration *iteration)
{
	const int64_t half = INT64_C(1000000000000000000);
	__int128 n = iteration->start + iteration->offset, magnitude = n < 0 ? -n : n;

	if (iteration->bits > 0)
		out_printf(&g->text, "%" PRId64, iteration->bits == 32 ? (int32_t)n : (int64_t)n);
	else if (magnitude < half)
		out_printf(&g->text, "%" PRId64 "e%d", (int64_t)n, -iteration->scale);
	else
		out_printf(&g->text, "%" PRId64 "%018" PRId64 "e%d", (int64_t)(n / half),
			   (int64_t)(magnitude % half), -iteration->scale);
	iteration_advance(iteration, 1);
}

/* The product and the sum are separate statements so that they are not fused. */
static double generator_real(struct generator *g, const struct template_piece *p)
{
	double fraction, real;

	if (p->is_float32) {
		float offset;

		fraction = (double)java_random_float(g->java);
		offset = (float)fraction * ((float)p->high - (float)p->low);
		real = (double)((float)p->low + offset);
	} else {
		fraction = java_random_double(g->java);
		real = fraction * (p->high - p->low);
		real += p->low;
	}
	/* The width of the range has overflowed. */
	return isfinite(real) ? real : p->low * (1 - fraction) + p->high * fraction;
}

static size_t generator_length(struct generator *g, const struct template_piece *p)
{
	return (size_t)p->min + generator_below(g, (size_t)(p->max - p->min + 1));
}

static void generator_bytes(struct generator *g, const struct template_piece *p)
{
	size_t len = p->fixed_len > 0 ? p->fixed_len : generator_length(g, p);
	uint32_t word = 0;

	for (size_t i = 0; i < len && !g->text.failed; i++) {
		word = i % 4 == 0 ? (uint32_t)java_random_int(g->java) : word >> 8;
		json_write_latin1(&g->text, (uint8_t)word);
	}
}

static void generator_regex(struct generator *g, const struct template_piece *p)
{
	struct str rest;

	out_reset(&g->scratch);
	if (!automaton_sample(p->regex, g->java, (size_t)p->min, (size_t)p->max, &g->scratch,
			      &g->steps) ||
	    g->steps > GENERATOR_STEPS_MAX)
		g->text.failed = true;
	rest = (struct str){(const char *)g->scratch.data, g->scratch.len};
	for (size_t i = 0; i < rest.len; i++) {
		uint8_t c = (uint8_t)rest.data[i];

		if (c < 0x80)
			json_write_latin1(&g->text, c);
		else
			out_byte(&g->text, c);
	}
}

/* Gives a decimal's bytes in `arena`; null if the number is too large. */
static struct str generator_unscaled(struct generator *g, const struct template_piece *p,
				     struct arena *arena)
{
	char text[NUMBER_TEXT_MAX];
	struct decimal decimal;
	uint64_t bits;
	double real;

	if (p->max > 0) {
		out_reset(&g->scratch);
		for (int64_t count = 0; count < p->max; count += DIGITS_PER_DRAW)
			out_printf(&g->scratch, "%0*" PRId64, DIGITS_PER_DRAW,
				   (int64_t)(java_random_double(g->java) * DRAW_BOUND));
		return big_integer_from_digits(
			arena, (struct str){(const char *)g->scratch.data, (size_t)p->max},
			java_random_boolean(g->java));
	}
	real = generator_real(g, p);
	memcpy(&bits, &real, sizeof(bits));
	if (decimal_parse(arena, str_of(number_text_double(bits, text)), &decimal, NULL) < 0 ||
	    decimal_rescale(arena, &decimal, (int32_t)p->decimals, DECIMAL_ROUND_DOWN, NULL) < 0)
		return STR_NULL;
	return decimal.unscaled;
}

static void generator_decimal(struct generator *g, const struct template_piece *p)
{
	struct arena arena = {0};
	struct str bytes = generator_unscaled(g, p, &arena);

	g->text.failed |= bytes.len == 0;
	for (size_t i = bytes.len; bytes.len > 0 && i < p->fixed_len && !g->text.failed; i++)
		json_write_latin1(&g->text, (uint8_t)bytes.data[0] & 0x80 ? 0xff : 0);
	for (size_t i = 0; i < bytes.len; i++)
		json_write_latin1(&g->text, (uint8_t)bytes.data[i]);
	arena_fini(&arena);
}

void generator_avro_piece(struct generator *g, struct template_piece *p)
{
	struct out *text = &g->text;

	/* Every value takes some text, so its limit also ends nested repetitions. */
	if (text->failed)
		return;
	switch (p->kind) {
	case PIECE_ALL:
		for (size_t i = 0; i < p->part_count; i++)
			generator_piece(g, p->parts[i]);
		break;
	case PIECE_ONE: generator_piece(g, p->parts[generator_below(g, p->part_count)]); break;
	case PIECE_REPEAT:
		for (size_t left = generator_length(g, p); left > 0 && !text->failed; left--) {
			generator_piece(g, p->parts[0]);
			out_text(text, left > 1 ? "," : "");
		}
		break;
	case PIECE_ITERATION: generator_iteration(g, p->iteration); break;
	case PIECE_TOGGLE:
		out_text(text, p->next ? "true" : "false");
		p->next = !p->next;
		break;
	case PIECE_ODDS:
		out_text(text, java_random_double(g->java) < p->low ? "true" : "false");
		break;
	case PIECE_REAL: out_printf(text, "%.17g", generator_real(g, p)); break;
	case PIECE_ASCII:
		for (size_t left = p->fixed_len > 0 ? p->fixed_len : generator_length(g, p);
		     left > 0 && !text->failed; left--)
			json_write_latin1(text, (uint8_t)generator_below(g, 0x80));
		break;
	case PIECE_REGEX: generator_regex(g, p); break;
	case PIECE_BYTES: generator_bytes(g, p); break;
	default: generator_decimal(g, p); break;
	}
}
