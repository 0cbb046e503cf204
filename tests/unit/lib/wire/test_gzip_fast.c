/* If these fail, the broker stores gzip batches that consumers cannot read, or refuses good ones.
 * Every stream is also read by zlib, and both must agree. Streams are written here bit by bit, so
 * that a defect in their codes comes with a correct checksum. GZIP_ROUNDS overrides the number of
 * random streams. With libz-ng.so.2 in LD_LIBRARY_PATH, the tests compare zlib-ng with zlib. */
#include "wire/gzip_fast.h"

#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "wire/compress.h"

#include <setjmp.h>
#include <stdarg.h>
#include <zlib.h>

#include <cmocka.h>

#define CONTENTS_BYTES_MAX (256 * 1024)
#define END_OF_BLOCK 256

enum defect {
	DEFECT_NONE,
	DEFECT_INCOMPLETE_PRECODE,
	DEFECT_INCOMPLETE_LITLEN,
	DEFECT_INCOMPLETE_DISTANCE,
	DEFECT_LITLEN_COUNT,
	DEFECT_DISTANCE_COUNT,
	DEFECT_FAR_DISTANCE,
	DEFECT_COUNT,
};

struct code {
	unsigned count;
	uint8_t lengths[288];
	uint16_t words[288];
};

struct writer {
	struct out stream, contents;
	unsigned bit_count; /* used in the last byte of the stream */
};

static struct rng rng;
static struct compressor *compressor;
static struct libdeflate_decompressor *fast;
static unsigned round_count = 300, fast_count;

static unsigned below(size_t bound)
{
	return (unsigned)rng_below(&rng, bound);
}

/* ---- Comparing ------------------------------------------------------------------------------- */

/* The length of the contents of all members, or -1. */
static long zlib_read(const struct out *stream, uint8_t *contents)
{
	z_stream z = {.next_in = stream->data, .avail_in = (uInt)stream->len};
	int rc;

	z.next_out = contents;
	z.avail_out = CONTENTS_BYTES_MAX;
	assert_int_equal(inflateInit2(&z, 15 + 16), Z_OK);
	do {
		inflateReset(&z);
		rc = inflate(&z, Z_FINISH);
	} while (rc == Z_STREAM_END && z.avail_in > 0);
	inflateEnd(&z);
	return rc == Z_STREAM_END ? z.next_out - contents : -1;
}

/* Returns whether the stream is valid. Buffers have their exact size, for the sanitizers. */
static bool compare(const struct out *stream)
{
	static uint8_t expected[CONTENTS_BYTES_MAX];
	long len = zlib_read(stream, expected);
	uint8_t *data = xmemdup(stream->data, stream->len);
	struct slice got;
	struct out out;
	int rc = decompress_bytes(compressor, COMPRESSION_GZIP, data, stream->len,
				  CONTENTS_BYTES_MAX, &got);

	assert_int_equal(rc == 0, len >= 0);
	if (rc == 0) {
		assert_int_equal(got.len, len);
		assert_int_equal(memcmp(got.data, expected, got.len), 0);
	}
	out_init(&out, CONTENTS_BYTES_MAX);
	fast_count += gzip_fast_read(&fast, data, stream->len, CONTENTS_BYTES_MAX, &out);
	out_fini(&out);
	free(data);
	return len >= 0;
}

/* ---- Writing --------------------------------------------------------------------------------- */

static void put_bits(struct writer *w, uint32_t value, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		if (w->bit_count == 0)
			out_byte(&w->stream, 0);
		w->stream.data[w->stream.len - 1] |= (uint8_t)((value >> i & 1) << w->bit_count);
		w->bit_count = (w->bit_count + 1) % 8;
	}
}

static void put_symbol(struct writer *w, const struct code *c, unsigned symbol)
{
	for (unsigned bit = c->lengths[symbol]; bit > 0; bit--)
		put_bits(w, c->words[symbol] >> (bit - 1), 1);
}

/* A random code for `used` of `count` symbols, among them `needed`. An incomplete one lacks one
 * more codeword. */
static void code_init(struct code *c, unsigned count, unsigned used, unsigned needed,
		      unsigned bits_max, bool is_incomplete)
{
	uint8_t leaves[289] = {1, 1};
	unsigned leaf_count = 2, word = 0, depth_bias = below(4);

	*c = (struct code){.count = count};
	while (leaf_count < used + is_incomplete) {
		unsigned i = below(8) < depth_bias ? leaf_count - 1 : below(leaf_count);

		if (leaves[i] < bits_max)
			leaves[leaf_count++] = ++leaves[i];
	}
	for (unsigned i = 0, symbol = needed; i < used; i++) {
		while (c->lengths[symbol] > 0)
			symbol = below(count);
		c->lengths[symbol] = leaves[i];
	}
	for (unsigned length = 1; length <= bits_max; length++, word *= 2)
		for (unsigned symbol = 0; symbol < count; symbol++)
			if (c->lengths[symbol] == length)
				c->words[symbol] = (uint16_t)word++;
}

static unsigned code_pick(const struct code *c, unsigned first, unsigned end)
{
	unsigned symbol = first + below(end - first);

	while (symbol < end && c->lengths[symbol] == 0)
		symbol++;
	return symbol;
}

/* Runs may cross from one code into the other. */
static void put_codes(struct writer *w, const struct code *litlen, const struct code *distance,
		      enum defect defect)
{
	static const uint8_t order[] = {16, 17, 18, 0, 8,  7, 9,  6, 10, 5,
					11, 4,  12, 3, 13, 2, 14, 1, 15};
	unsigned count = litlen->count + distance->count;
	uint8_t lengths[288 + 32];
	struct code precode;

	code_init(&precode, 19, 19, 0, 7, defect == DEFECT_INCOMPLETE_PRECODE);
	put_bits(w, litlen->count - 257, 5);
	put_bits(w, distance->count - 1, 5);
	put_bits(w, 19 - 4, 4);
	for (unsigned i = 0; i < 19; i++)
		put_bits(w, precode.lengths[order[i]], 3);
	memcpy(lengths, litlen->lengths, litlen->count);
	memcpy(lengths + litlen->count, distance->lengths, distance->count);
	for (unsigned i = 0, run; i < count; i += run) {
		for (run = 1; run < 138 && i + run < count && lengths[i + run] == lengths[i];)
			run++;
		run = below(2) ? run : 1 + below(run);
		if (run >= 3 && i > 0 && lengths[i - 1] == lengths[i] && (lengths[i] || below(2))) {
			run = MIN(run, 6U);
			put_symbol(w, &precode, 16);
			put_bits(w, run - 3, 2);
		} else if (run >= 3 && lengths[i] == 0) {
			put_symbol(w, &precode, run < 11 ? 17 : 18);
			put_bits(w, run < 11 ? run - 3 : run - 11, run < 11 ? 3 : 7);
		} else {
			run = 1;
			put_symbol(w, &precode, lengths[i]);
		}
	}
}

/* Writes nothing unless the distance is as requested: within the contents, or `is_far` before. */
static bool put_match(struct writer *w, const struct code *litlen, unsigned symbol,
		      const struct code *distance, bool is_far)
{
	unsigned index = symbol - 257, slot = code_pick(distance, 0, MIN(distance->count, 30U));
	unsigned length_bits = index < 8 || index == 28 ? 0 : index / 4 - 1;
	unsigned distance_bits = slot < 4 ? 0 : slot / 2 - 1;
	unsigned length_extra = below(1U << length_bits);
	unsigned distance_extra = below(1U << distance_bits);
	size_t length = 3 + (index < 8 ? index : (4 + index % 4) << length_bits) + length_extra;
	size_t back = 1 + (slot < 4 ? slot : (2 + slot % 2) << distance_bits) + distance_extra;

	if (slot == MIN(distance->count, 30U) || (back > w->contents.len) != is_far)
		return false;
	put_symbol(w, litlen, symbol);
	put_bits(w, length_extra, length_bits);
	put_symbol(w, distance, slot);
	put_bits(w, distance_extra, distance_bits);
	for (size_t i = 0; i < (index == 28 ? 258 : length); i++)
		out_byte(&w->contents, is_far ? 0 : w->contents.data[w->contents.len - back]);
	return true;
}

/* Returns whether the block is valid. */
static bool put_block(struct writer *w, bool is_final, enum defect defect)
{
	unsigned litlen_count = defect == DEFECT_LITLEN_COUNT ? 287 + below(2) : 257 + below(30);
	unsigned distance_count = defect == DEFECT_DISTANCE_COUNT ? 31 + below(2) : 2 + below(29);
	unsigned end = MIN(litlen_count, 286U), symbol_count = below(below(4) ? 200 : 3000);
	bool needs_far = defect == DEFECT_FAR_DISTANCE;
	struct code litlen, distance;

	code_init(&litlen, litlen_count, 2 + below(litlen_count - 1), END_OF_BLOCK, 12 + below(4),
		  defect == DEFECT_INCOMPLETE_LITLEN);
	code_init(&distance, distance_count, 2 + below(distance_count - 1), 0, 15,
		  defect == DEFECT_INCOMPLETE_DISTANCE);
	put_bits(w, is_final, 1);
	put_bits(w, 2, 2);
	put_codes(w, &litlen, &distance, defect);
	for (unsigned i = 0; i < symbol_count && w->contents.len < CONTENTS_BYTES_MAX / 2; i++) {
		unsigned symbol = code_pick(&litlen, below(2) ? 0 : END_OF_BLOCK, end);

		if (symbol < END_OF_BLOCK) {
			put_symbol(w, &litlen, symbol);
			out_byte(&w->contents, (uint8_t)symbol);
		} else if (symbol > END_OF_BLOCK && symbol < end &&
			   put_match(w, &litlen, symbol, &distance, needs_far)) {
			needs_far = false;
		}
	}
	put_symbol(w, &litlen, END_OF_BLOCK);
	return defect == DEFECT_NONE || needs_far;
}

/* The defect is in the last block. Returns whether the member is valid. */
static bool put_member(struct writer *w, unsigned block_count, enum defect defect)
{
	static const uint8_t header[10] = {0x1f, 0x8b, 8};
	bool is_valid;

	out_reset(&w->contents);
	out_bytes(&w->stream, header, sizeof(header));
	for (unsigned i = 1; i < block_count; i++)
		put_block(w, false, DEFECT_NONE);
	is_valid = put_block(w, true, defect);
	put_bits(w, below(256), (8 - w->bit_count) % 8);
	put_bits(w, (uint32_t)crc32(0, w->contents.data, (uInt)w->contents.len), 32);
	put_bits(w, (uint32_t)w->contents.len, 32);
	return is_valid;
}

/* ---- Tests ----------------------------------------------------------------------------------- */

static void valid_codes_are_read_as_zlib_reads_them(void **state)
{
	struct writer *w = *state;

	fast_count = 0;
	for (unsigned round = 0; round < round_count; round++) {
		out_reset(&w->stream);
		put_member(w, 1 + round % 2, DEFECT_NONE);
		assert_true(compare(&w->stream));
	}
	assert_true(fast_count > round_count * 3 / 4);
}

static void a_defect_in_any_block_or_member_is_refused(void **state)
{
	struct writer *w = *state;

	for (unsigned round = 0; round < round_count; round++) {
		bool is_valid;

		out_reset(&w->stream);
		if (below(4) == 0)
			put_member(w, 1, DEFECT_NONE);
		is_valid = put_member(w, below(4) ? 1 : 2, round % DEFECT_COUNT);
		assert_int_equal(compare(&w->stream), is_valid);
	}
}

static void mutated_streams_get_the_verdict_of_zlib(void **state)
{
	struct writer *w = *state;
	struct out *s = &w->stream;

	for (unsigned round = 0; round < round_count; round++) {
		size_t len;

		out_reset(s);
		put_member(w, 1 + round % 2, DEFECT_NONE);
		len = s->len;
		for (unsigned i = 0; i < 12; i++) {
			size_t edge = MIN(len, (size_t)12);
			size_t places[] = {below(len), below(edge), len - 1 - below(edge)};
			size_t pos = places[i % ARRAY_LEN(places)];
			uint8_t bit = (uint8_t)(1U << below(8));

			s->data[pos] ^= bit;
			compare(s);
			s->data[pos] ^= bit;
		}
		s->len = 1 + below(len - 1);
		assert_false(compare(s));
		s->len = len;
		/* A second trailer, and then a byte between the block and its trailer. */
		for (unsigned i = 0; i < 8; i++)
			out_byte(s, s->data[len - 8 + i]);
		assert_false(compare(s));
		memmove(s->data + len - 7, s->data + len - 8, 8);
		s->len = len + 1;
		assert_false(compare(s));
	}
}

static void a_usual_batch_takes_the_fast_path_within_its_bound(void **state)
{
	struct writer *w = *state;
	struct out *s = &w->stream, *text = &w->contents;
	struct slice got;

	out_reset(text);
	while (text->len < 50000)
		out_printf(text, "{\"id\": %u, \"amount\": %u}", below(1000000), below(1000));
	fast_count = 0;
	for (int level = 1; level <= 9; level++) {
		out_reset(s);
		assert_int_equal(compress_bytes(compressor, COMPRESSION_GZIP, level, text->data,
						text->len, s),
				 0);
		assert_true(compare(s));
		assert_int_equal(decompress_bytes(compressor, COMPRESSION_GZIP, s->data, s->len,
						  text->len - 1, &got),
				 E_TOO_LARGE);
	}
	assert_int_equal(fast_count, 9);
}

static int setup(void **state)
{
	static struct writer w;
	const char *rounds = getenv("GZIP_ROUNDS");

	if (rounds)
		round_count = (unsigned)strtoul(rounds, NULL, 10);
	rng_init(&rng, 1);
	compressor = compressor_new();
	out_init(&w.stream, SIZE_MAX / 2);
	out_init(&w.contents, SIZE_MAX / 2);
	*state = &w;
	return 0;
}

static int teardown(void **state)
{
	struct writer *w = *state;

	out_fini(&w->stream);
	out_fini(&w->contents);
	compressor_free(compressor);
	libdeflate_free_decompressor(fast);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(valid_codes_are_read_as_zlib_reads_them),
		cmocka_unit_test(a_defect_in_any_block_or_member_is_refused),
		cmocka_unit_test(mutated_streams_get_the_verdict_of_zlib),
		cmocka_unit_test(a_usual_batch_takes_the_fast_path_within_its_bound),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
