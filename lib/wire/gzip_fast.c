/* Checks the header of a deflate block, then has libdeflate, zlib-ng or zlib inflate the stream.
 * zlib takes about 2.4 times as long as libdeflate. ISA-L is not used because it accepts incomplete
 * Huffman codes.
 * Source: RFC 1951 (3.2.7), RFC 1952; libdeflate's deflate_decompress.c */
#include "wire/gzip_fast.h"

#include "base/lazy.h"
#include "base/mem.h"
#include "base/os/libc.h"

#include <limits.h>
#include <pthread.h>
#include <zlib.h>

#define GZIP_HEADER_BYTES 10

/* The widths of the fields in the header of a dynamic block. */
#define BLOCK_TYPE_BITS 3 /* BFINAL and BTYPE */
#define HLIT_BITS 5
#define HDIST_BITS 5
#define HCLEN_BITS 4
#define PRECODE_LENGTH_BITS 3

#define BLOCK_FINAL_DYNAMIC 5 /* BFINAL = 1, BTYPE = 2 */
#define END_OF_BLOCK 256
#define LITLEN_COUNT_MAX 286
#define DISTANCE_COUNT_MAX 30
#define CODE_BITS_MAX 15
/* The precode encodes the lengths of the other two codes. */
#define PRECODE_COUNT 19
#define PRECODE_COUNT_MIN 4
#define PRECODE_BITS_MAX 7
#define PRECODE_REPEAT 16

/* Of the uncompressed contents; little-endian. */
struct gzip_trailer {
	uint32_t crc, size;
};

struct bits {
	const uint8_t *data;
	size_t len;
	size_t bit_pos; /* may pass the end, where all bits are 0 */
};

struct precode_entry {
	uint8_t symbol, bit_count;
};

/* At most 8 bits. */
static unsigned bits_peek(const struct bits *b, unsigned count)
{
	size_t pos = b->bit_pos / 8;
	unsigned low = pos < b->len ? b->data[pos] : 0;
	unsigned high = pos + 1 < b->len ? b->data[pos + 1] : 0;

	return (low | high << 8) >> b->bit_pos % 8 & ((1U << count) - 1);
}

static unsigned bits_read(struct bits *b, unsigned count)
{
	unsigned value = bits_peek(b, count);

	b->bit_pos += count;
	return value;
}

/* Whether every sequence of bits begins with exactly one codeword. */
static bool code_is_complete(const uint8_t *lengths, unsigned count)
{
	uint32_t sum = 0;

	for (unsigned i = 0; i < count; i++)
		if (lengths[i] > 0)
			sum += 1U << (CODE_BITS_MAX - lengths[i]);
	return sum == 1U << CODE_BITS_MAX;
}

/* Fills a table that is indexed by the next PRECODE_BITS_MAX bits. */
static bool precode_read(struct bits *b, struct precode_entry *table)
{
	static const uint8_t order[PRECODE_COUNT] = {16, 17, 18, 0, 8,  7, 9,  6, 10, 5,
						     11, 4,  12, 3, 13, 2, 14, 1, 15};
	uint8_t lengths[PRECODE_COUNT] = {0};
	unsigned count = PRECODE_COUNT_MIN + bits_read(b, HCLEN_BITS), code = 0;

	for (unsigned i = 0; i < count; i++)
		lengths[order[i]] = (uint8_t)bits_read(b, PRECODE_LENGTH_BITS);
	if (!code_is_complete(lengths, PRECODE_COUNT))
		return false;
	for (uint8_t length = 1; length <= PRECODE_BITS_MAX; length++, code *= 2) {
		for (uint8_t symbol = 0; symbol < PRECODE_COUNT; symbol++) {
			unsigned reversed = 0; /* codewords begin with their highest bit */

			if (lengths[symbol] != length)
				continue;
			for (unsigned bit = 0; bit < length; bit++)
				reversed = reversed << 1 | (code >> bit & 1);
			for (unsigned i = reversed; i < 1U << PRECODE_BITS_MAX; i += 1U << length)
				table[i] = (struct precode_entry){symbol, length};
			code++;
		}
	}
	return true;
}

static bool code_lengths_read(struct bits *b, uint8_t *lengths, unsigned count)
{
	static const struct {
		uint8_t min, bit_count;
	} runs[] = {{3, 2}, {3, 3}, {11, 7}};
	struct precode_entry table[1U << PRECODE_BITS_MAX] = {0};

	if (!precode_read(b, table))
		return false;
	for (unsigned i = 0; i < count;) {
		struct precode_entry entry = table[bits_peek(b, PRECODE_BITS_MAX)];
		unsigned kind, run;

		b->bit_pos += entry.bit_count;
		if (entry.symbol < PRECODE_REPEAT) {
			lengths[i++] = entry.symbol;
			continue;
		}
		kind = entry.symbol - PRECODE_REPEAT;
		run = runs[kind].min + bits_read(b, runs[kind].bit_count);
		if (run > count - i || (entry.symbol == PRECODE_REPEAT && i == 0))
			return false;
		memset(lengths + i, entry.symbol == PRECODE_REPEAT ? lengths[i - 1] : 0, run);
		i += run;
	}
	return b->bit_pos <= b->len * 8;
}

static bool block_is_eligible(const uint8_t *data, size_t len)
{
	uint8_t lengths[LITLEN_COUNT_MAX + DISTANCE_COUNT_MAX] = {0};
	struct bits b = {.data = data, .len = len};
	unsigned litlen_count, distance_count;

	if (bits_read(&b, BLOCK_TYPE_BITS) != BLOCK_FINAL_DYNAMIC)
		return false;
	litlen_count = END_OF_BLOCK + 1 + bits_read(&b, HLIT_BITS);
	distance_count = 1 + bits_read(&b, HDIST_BITS);
	return litlen_count <= LITLEN_COUNT_MAX && distance_count <= DISTANCE_COUNT_MAX &&
	       code_lengths_read(&b, lengths, litlen_count + distance_count) &&
	       lengths[END_OF_BLOCK] > 0 && code_is_complete(lengths, litlen_count) &&
	       code_is_complete(lengths + litlen_count, distance_count);
}

/* Both inflaters succeed only if they consume all of `body` and fill all of `room`. */
static bool inflate_libdeflate(struct libdeflate_decompressor **state, struct slice body,
			       uint8_t *room, uint32_t size)
{
	size_t read_len;

	if (!*state)
		*state = libdeflate_alloc_decompressor();
	return *state &&
	       libdeflate_deflate_decompress_ex(*state, body.data, body.len, room, size, &read_len,
						NULL) == LIBDEFLATE_SUCCESS &&
	       read_len == body.len;
}

/* zlib, or zlib-ng where it is installed: it has the same checks and is about twice as fast. Its
 * zng_stream is no larger than z_stream, and differs only in the checksum and what follows it. */
struct zlib_functions {
	int (*init)(z_stream *z, int window_bits);
	int (*inflate)(z_stream *z, int flush);
	int (*end)(z_stream *z);
};

static int zlib_init(z_stream *z, int window_bits)
{
	return inflateInit2(z, window_bits);
}

static struct zlib_functions zlib = {zlib_init, inflate, inflateEnd};

static void zlib_prefer_ng(void)
{
	static const char *const names[] = {"zng_inflateInit2", "zng_inflate", "zng_inflateEnd"};
	struct zlib_functions ng;

	if (lazy_load("libz-ng.so.2", "libz-ng2", names, ARRAY_LEN(names), &ng, NULL) == 0)
		zlib = ng;
}

/* A raw stream in a single call: zlib computes no checksum and keeps no window. */
static bool inflate_zlib(struct slice body, uint8_t *room, uint32_t size)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	z_stream z = {.next_in = (Bytef *)(uintptr_t)body.data, .avail_in = (uInt)body.len};
	int rc;

	pthread_once(&once, zlib_prefer_ng);
	z.next_out = room;
	z.avail_out = size;
	if (body.len > UINT_MAX || zlib.init(&z, -MAX_WBITS) != Z_OK)
		return false;
	rc = zlib.inflate(&z, Z_FINISH);
	zlib.end(&z);
	return rc == Z_STREAM_END && z.avail_in == 0 && z.avail_out == 0;
}

bool gzip_fast_read(struct libdeflate_decompressor **state, const uint8_t *data, size_t len,
		    size_t max_bytes, struct out *out)
{
	static const uint8_t start[] = {0x1f, 0x8b, 8, 0}; /* magic, deflate, no flags */
	struct gzip_trailer trailer;
	struct slice body;
	bool is_inflated;
	uint8_t *room;
	uint32_t size;

	if (len <= GZIP_HEADER_BYTES + sizeof(trailer) || memcmp(data, start, sizeof(start)) != 0)
		return false;
	body = (struct slice){.data = data + GZIP_HEADER_BYTES,
			      .len = len - GZIP_HEADER_BYTES - sizeof(trailer)};
	memcpy(&trailer, body.data + body.len, sizeof(trailer));
	size = le32toh(trailer.size);
	if (size == 0 || size > MIN(max_bytes, out->max - out->len))
		return false;
	room = out_reserve(out, size);
	if (!room)
		return false;
	if (block_is_eligible(body.data, body.len))
		is_inflated = inflate_libdeflate(state, body, room, size);
	else
		is_inflated = inflate_zlib(body, room, size);
	if (!is_inflated || libdeflate_crc32(0, room, size) != le32toh(trailer.crc))
		return false;
	out->len += size;
	return true;
}
