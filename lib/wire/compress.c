#include "compress.h"

#include "base/budget.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "wire/gzip_fast.h"

#include <lz4frame.h>
#include <lz4hc.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

/* Kept between calls; what a large batch grew beyond it is given back at the next call. */
#define COMPRESS_SCRATCH_KEPT_BYTES COMPRESS_PART_BYTES
#define COMPRESS_STEP_BYTES (16 * 1024)
/* The most that one byte of snappy can become is 64 bytes from a 3-byte copy. */
#define SNAPPY_RATIO_MAX 32
#define SNAPPY_BLOCK_BYTES (32 * 1024)
#define SNAPPY_HEADER_BYTES 16
/* About what the contexts take whose libraries do not report it. */
#define WRITE_CONTEXT_BYTES ((size_t)256 * 1024)
#define FAST_DEFLATE_CONTEXT_BYTES ((size_t)656 * 1024)
#define INFLATE_CONTEXT_BYTES ((size_t)48 * 1024)
/* Its output is within a few percent of that of zlib's default level, 6. */
#define FAST_DEFLATE_LEVEL_DEFAULT 5
/* The sizes of zstd's default level. Higher ones take up to 700 MiB if the length is unknown. */
#define ZSTD_STREAM_WINDOW_LOG 21
#define ZSTD_STREAM_TABLE_LOG 17
/* zstd's tables take up to this many times the length of the input at the highest levels. */
#define ZSTD_TABLE_RATIO_MAX 16

static const uint8_t snappy_header[SNAPPY_HEADER_BYTES] = {
	0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0, 0, 0, 0, 1, 0, 0, 0, 1,
};

/* The stream that is being decompressed. */
struct source {
	int codec;
	const uint8_t *data; /* what is left of it */
	size_t len;
	bool is_begun;
	bool is_raw;        /* snappy without a stream header */
	size_t block_bytes; /* snappy: the decompressed size of the block that did not fit */
	size_t total_bytes, total_bytes_max;
};

struct compressor {
	struct out scratch;
	struct source source;
	bool is_budgeted;
	struct budget_claim claim;
	size_t cached_bytes; /* charged for what it keeps between batches */
	size_t lz4_read_bytes;
	z_stream deflate, inflate;
	int deflate_level;
	bool has_deflate, has_inflate;
	struct libdeflate_compressor *fast_deflate;
	int fast_deflate_level;
	struct libdeflate_decompressor *fast_inflate;
	LZ4F_cctx *lz4_write;
	LZ4F_dctx *lz4_read;
	ZSTD_CCtx *zstd_write;
	ZSTD_DCtx *zstd_read;
};

static const struct {
	const char *name;
	int level_min, level_max, level_default;
} codecs[COMPRESSION_COUNT] = {
	[COMPRESSION_NONE] = {"none", 0, -1, 0},
	[COMPRESSION_GZIP] = {"gzip", 1, 9, -1},
	[COMPRESSION_SNAPPY] = {"snappy", 0, -1, 0},
	[COMPRESSION_LZ4] = {"lz4", 1, 17, 9},
	[COMPRESSION_ZSTD] = {"zstd", -131072, 22, 3},
};

struct compressor *compressor_new(void)
{
	struct compressor *c = xcalloc(1, sizeof(*c));

	out_init(&c->scratch, 0);
	return c;
}

struct compressor *compressor_new_budgeted(void)
{
	struct compressor *c = compressor_new();

	c->is_budgeted = true;
	return c;
}

/* Frees its buffer and contexts. */
static void compressor_clear(struct compressor *c)
{
	out_fini(&c->scratch);
	if (c->has_deflate)
		deflateEnd(&c->deflate);
	if (c->has_inflate)
		inflateEnd(&c->inflate);
	libdeflate_free_compressor(c->fast_deflate);
	libdeflate_free_decompressor(c->fast_inflate);
	LZ4F_freeCompressionContext(c->lz4_write);
	LZ4F_freeDecompressionContext(c->lz4_read);
	ZSTD_freeCCtx(c->zstd_write);
	ZSTD_freeDCtx(c->zstd_read);
	budget_release(BUDGET_CACHES, c->cached_bytes);
	budget_claim_end(&c->claim);
	*c = (struct compressor){.is_budgeted = c->is_budgeted};
}

void compressor_free(struct compressor *c)
{
	if (c)
		compressor_clear(c);
	free(c);
}

static size_t compressor_bytes(const struct compressor *c)
{
	return c->scratch.cap + c->lz4_read_bytes + ZSTD_sizeof_DCtx(c->zstd_read) +
	       ZSTD_sizeof_CCtx(c->zstd_write) + c->has_inflate * INFLATE_CONTEXT_BYTES +
	       (c->fast_deflate != NULL) * FAST_DEFLATE_CONTEXT_BYTES +
	       (c->has_deflate + (c->lz4_write != NULL)) * WRITE_CONTEXT_BYTES;
}

/* Frees what an unusual batch has made large. */
static void compressor_trim(struct compressor *c)
{
	if (c->scratch.cap > COMPRESS_SCRATCH_KEPT_BYTES)
		out_fini(&c->scratch);
	if (ZSTD_sizeof_DCtx(c->zstd_read) > 4 * COMPRESS_SCRATCH_KEPT_BYTES) {
		ZSTD_freeDCtx(c->zstd_read);	/* a peer chose its window */
		c->zstd_read = NULL;
	}
}

void compressor_release(struct compressor *c)
{
	size_t bytes;

	if (!c || c->claim.bytes == 0)
		return;
	compressor_trim(c);
	bytes = MAX(compressor_bytes(c), c->cached_bytes);
	if (bytes == c->cached_bytes || budget_try_cache(bytes - c->cached_bytes))
		c->cached_bytes = bytes;
	else
		compressor_clear(c);
	budget_claim_end(&c->claim);
}

/* Before `bytes` are allocated. As much again is claimed for the caller's copy of the records.
 * False: that is more than the whole budget. */
static bool compressor_claim(struct compressor *c, size_t bytes)
{
	if (!c->is_budgeted)
		return true;
	if (bytes > budget_size() / 2)
		return false;
	budget_claim_raise(&c->claim, 2 * bytes);
	return true;
}

const char *compression_name(int codec)
{
	return codec >= 0 && codec < COMPRESSION_COUNT ? codecs[codec].name : NULL;
}

int compression_parse(struct str name, enum compression *out)
{
	for (int i = 0; i < COMPRESSION_COUNT; i++) {
		if (str_is(name, codecs[i].name)) {
			*out = (enum compression)i;
			return 0;
		}
	}
	return E_INVALID;
}

bool compression_level_valid(enum compression codec, int level, int *min, int *max)
{
	assert(codec < COMPRESSION_COUNT);
	if (min)
		*min = codecs[codec].level_min;
	if (max)
		*max = codecs[codec].level_max;
	if (level == COMPRESSION_LEVEL_DEFAULT || level == codecs[codec].level_default)
		return true;
	return level >= codecs[codec].level_min && level <= codecs[codec].level_max;
}

/* Room for the next piece of a stream whose length is not known; *room_len > 0, or NULL. */
static uint8_t *out_room(struct out *o, size_t *room_len)
{
	size_t wanted = o->cap > o->len ? o->cap - o->len
					: MAX(o->cap, (size_t)COMPRESS_STEP_BYTES);

	*room_len = MIN(wanted, o->max - o->len);
	return *room_len ? out_reserve(o, *room_len) : NULL;
}

/* ---- Writing -------------------------------------------------------------------------------- */

/* libdeflate is about twice as fast as zlib, but cannot compress a stream in parts. Above level 1
 * it may split 10 KB or more into several blocks where zlib writes one, and a broker then inflates
 * the batch more slowly: see gzip_fast.h. */
static int gzip_write_whole(struct compressor *c, int level, const uint8_t *data, size_t len,
			    struct out *out)
{
	size_t room_len, n;
	uint8_t *room;

	if (level == Z_DEFAULT_COMPRESSION)
		level = FAST_DEFLATE_LEVEL_DEFAULT;
	if (!c->fast_deflate || c->fast_deflate_level != level) {
		libdeflate_free_compressor(c->fast_deflate);
		c->fast_deflate = libdeflate_alloc_compressor(level);
		assert(c->fast_deflate != NULL);
		c->fast_deflate_level = level;
	}
	room_len = MIN(libdeflate_gzip_compress_bound(c->fast_deflate, len), out->max - out->len);
	room = out_reserve(out, room_len);
	n = room ? libdeflate_gzip_compress(c->fast_deflate, data, len, room, room_len) : 0;
	out->len += n;
	return n > 0 ? 0 : E_TOO_LARGE;
}

static int gzip_write(struct compressor *c, int level, const uint8_t *data, size_t len,
		      unsigned ends, struct out *out)
{
	bool is_last = ends & COMPRESS_LAST;
	z_stream *z = &c->deflate;
	int rc = Z_OK;

	if (ends == (COMPRESS_FIRST | COMPRESS_LAST) && len > 0)
		return gzip_write_whole(c, level, data, len, out);
	if (c->has_deflate && c->deflate_level != level) {
		deflateEnd(z);
		c->has_deflate = false;
	}
	if (!c->has_deflate) {
		*z = (z_stream){0};
		rc = deflateInit2(z, level, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY);
		assert(rc == Z_OK);
		c->has_deflate = true;
		c->deflate_level = level;
	} else if (ends & COMPRESS_FIRST) {
		deflateReset(z);
	}
	while (is_last ? rc != Z_STREAM_END : len > 0) {
		size_t in = MIN(len, (size_t)1 << 30), out_len;
		uint8_t *room = out_room(out, &out_len);

		if (!room)
			return E_TOO_LARGE;
		out_len = MIN(out_len, (size_t)1 << 30);
		z->next_in = (Bytef *)(uintptr_t)data;
		z->avail_in = (uInt)in;
		z->next_out = room;
		z->avail_out = (uInt)out_len;
		rc = deflate(z, is_last && in == len ? Z_FINISH : Z_NO_FLUSH);
		assert(rc != Z_STREAM_ERROR);
		data += in - z->avail_in;
		len -= in - z->avail_in;
		out->len += out_len - z->avail_out;
	}
	return 0;
}

static int snappy_write(const uint8_t *data, size_t len, bool is_first, struct out *out)
{
	if (is_first)
		out_bytes(out, snappy_header, sizeof(snappy_header));
	while (len > 0) {
		size_t part = MIN(len, (size_t)SNAPPY_BLOCK_BYTES);
		size_t room_len = snappy_max_compressed_length(part);
		uint8_t *room = out_reserve(out, 4 + room_len);
		snappy_status rc;

		if (!room)
			return E_TOO_LARGE;
		rc = snappy_compress((const char *)data, part, (char *)room + 4, &room_len);
		assert(rc == SNAPPY_OK);
		put_be32(room, (uint32_t)room_len);
		out->len += 4 + room_len;
		data += part;
		len -= part;
	}
	return out->failed ? E_TOO_LARGE : 0;
}

/* Java takes its fast compressor at the default level and the HC one at every other. */
static int lz4_level(int level)
{
	if (level == codecs[COMPRESSION_LZ4].level_default)
		return 0;
	return MIN(MAX(level, 3), LZ4HC_CLEVEL_MAX);
}

static void lz4_write_init(struct compressor *c)
{
	size_t n;

	if (c->lz4_write)
		return;
	n = LZ4F_createCompressionContext(&c->lz4_write, LZ4F_VERSION);
	assert(!LZ4F_isError(n));
}

/* The library writes a head that says the same. */
void lz4_mend_head(struct compressor *c, uint8_t *frame, size_t len)
{
	uint8_t head[LZ4F_HEADER_SIZE_MAX];
	LZ4F_preferences_t prefs = {0};
	size_t n;

	if (len < LZ4F_HEADER_SIZE_MAX)
		return;
	prefs.frameInfo.blockSizeID = (LZ4F_blockSizeID_t)(frame[5] >> 4 & 7);
	prefs.frameInfo.blockMode = frame[4] & 0x20 ? LZ4F_blockIndependent : LZ4F_blockLinked;
	prefs.frameInfo.blockChecksumFlag =
		frame[4] & 0x10 ? LZ4F_blockChecksumEnabled : LZ4F_noBlockChecksum;
	prefs.frameInfo.contentChecksumFlag =
		frame[4] & 0x04 ? LZ4F_contentChecksumEnabled : LZ4F_noContentChecksum;
	lz4_write_init(c);
	n = LZ4F_compressBegin(c->lz4_write, head, sizeof(head), &prefs);
	if (!LZ4F_isError(n) && memcmp(head, frame, n - 1) == 0)
		frame[n - 1] = head[n - 1];
}

static int lz4_write(struct compressor *c, int level, const uint8_t *data, size_t len,
		     unsigned ends, struct out *out)
{
	LZ4F_preferences_t prefs = {
		.frameInfo = {.blockSizeID = LZ4F_max64KB, .blockMode = LZ4F_blockIndependent},
		.compressionLevel = lz4_level(level),
		.autoFlush = 1,
	};
	uint8_t *room;
	size_t n, cap;

	lz4_write_init(c);
	if (ends & COMPRESS_FIRST) {
		room = out_reserve(out, LZ4F_HEADER_SIZE_MAX);
		if (!room)
			return E_TOO_LARGE;
		n = LZ4F_compressBegin(c->lz4_write, room, LZ4F_HEADER_SIZE_MAX, &prefs);
		assert(!LZ4F_isError(n));
		out->len += n;
	}
	while (len > 0) {
		size_t part = MIN(len, (size_t)64 * 1024);

		cap = LZ4F_compressBound(part, &prefs);
		room = out_reserve(out, cap);
		if (!room)
			return E_TOO_LARGE;
		n = LZ4F_compressUpdate(c->lz4_write, room, cap, data, part, NULL);
		assert(!LZ4F_isError(n));
		out->len += n;
		data += part;
		len -= part;
	}
	if (!(ends & COMPRESS_LAST))
		return 0;
	cap = LZ4F_compressBound(0, &prefs);
	room = out_reserve(out, cap);
	if (!room)
		return E_TOO_LARGE;
	n = LZ4F_compressEnd(c->lz4_write, room, cap, NULL);
	assert(!LZ4F_isError(n));
	out->len += n;
	return 0;
}

static int zstd_write_whole(ZSTD_CCtx *z, int level, const uint8_t *data, size_t len,
			    struct out *out)
{
	size_t cap = ZSTD_compressBound(len), n;
	uint8_t *room = out_reserve(out, cap);

	if (!room)
		return E_TOO_LARGE;
	n = ZSTD_compressCCtx(z, room, cap, data, len, level);
	if (ZSTD_isError(n))
		return E_TOO_LARGE; /* out of memory */
	out->len += n;
	return 0;
}

static int zstd_write(struct compressor *c, int level, const uint8_t *data, size_t len,
		      unsigned ends, struct out *out)
{
	ZSTD_EndDirective directive = ends & COMPRESS_LAST ? ZSTD_e_end : ZSTD_e_continue;
	ZSTD_inBuffer in = {data, len, 0};
	size_t left = 1;

	if (!c->zstd_write)
		c->zstd_write = ZSTD_createCCtx();
	assert(c->zstd_write != NULL);
	if (ends & COMPRESS_FIRST)
		ZSTD_CCtx_reset(c->zstd_write, ZSTD_reset_session_and_parameters);
	if (ends == (COMPRESS_FIRST | COMPRESS_LAST) &&
	    (level <= ZSTD_CLEVEL_DEFAULT || compressor_claim(c, len * ZSTD_TABLE_RATIO_MAX)))
		return zstd_write_whole(c->zstd_write, level, data, len, out);
	if (ends & COMPRESS_FIRST) {
		ZSTD_CCtx_setParameter(c->zstd_write, ZSTD_c_compressionLevel, level);
		ZSTD_CCtx_setParameter(c->zstd_write, ZSTD_c_windowLog, ZSTD_STREAM_WINDOW_LOG);
		ZSTD_CCtx_setParameter(c->zstd_write, ZSTD_c_hashLog, ZSTD_STREAM_TABLE_LOG);
		ZSTD_CCtx_setParameter(c->zstd_write, ZSTD_c_chainLog, ZSTD_STREAM_TABLE_LOG);
	}
	while (in.pos < in.size || (directive == ZSTD_e_end && left != 0)) {
		ZSTD_outBuffer room = {0};

		room.dst = out_room(out, &room.size);
		if (!room.dst)
			return E_TOO_LARGE;
		left = ZSTD_compressStream2(c->zstd_write, &room, &in, directive);
		if (ZSTD_isError(left))
			return E_TOO_LARGE; /* out of memory */
		out->len += room.pos;
	}
	return 0;
}

int compress_bytes(struct compressor *c, enum compression codec, int level, const void *data,
		   size_t len, struct out *out)
{
	return compress_part(c, codec, level, data, len, COMPRESS_FIRST | COMPRESS_LAST, out);
}

int compress_part(struct compressor *c, enum compression codec, int level, const void *data,
		  size_t len, unsigned ends, struct out *out)
{
	assert(codec < COMPRESSION_COUNT);
	if (!compressor_claim(c, out->cap + COMPRESS_PART_BYTES))
		return E_TOO_LARGE;
	if (level == COMPRESSION_LEVEL_DEFAULT ||
	    !compression_level_valid(codec, level, NULL, NULL))
		level = codecs[codec].level_default;
	switch (codec) {
	case COMPRESSION_NONE:
		out_bytes(out, data, len);
		return out->failed ? E_TOO_LARGE : 0;
	case COMPRESSION_GZIP: return gzip_write(c, level, data, len, ends, out);
	case COMPRESSION_SNAPPY: return snappy_write(data, len, ends & COMPRESS_FIRST, out);
	case COMPRESSION_LZ4: return lz4_write(c, level, data, len, ends, out);
	case COMPRESSION_ZSTD: return zstd_write(c, level, data, len, ends, out);
	}
	return E_UNSUPPORTED;
}

/* ---- Reading -------------------------------------------------------------------------------- */

/* Each reader appends to the scratch buffer. It returns 0 at the end of the stream, or READ_MORE if
 * the buffer is full; the next call continues from there. */
#define READ_MORE 1

static void source_skip(struct source *in, size_t len)
{
	in->data += len;
	in->len -= len;
}

static int gzip_read(struct compressor *c, struct source *in)
{
	z_stream *z = &c->inflate;
	int rc = Z_OK;

	if (!in->is_begun && gzip_fast_read(&c->fast_inflate, in->data, in->len,
					    COMPRESS_SCRATCH_KEPT_BYTES, &c->scratch))
		return 0;
	if (!c->has_inflate) {
		*z = (z_stream){0};
		rc = inflateInit2(z, 15 + 16);
		assert(rc == Z_OK);
		c->has_inflate = true;
	}
	if (!in->is_begun)
		inflateReset(z);
	for (;;) {
		size_t len = MIN(in->len, (size_t)1 << 30), room_len;
		uint8_t *room = out_room(&c->scratch, &room_len);

		if (!room)
			return READ_MORE;
		room_len = MIN(room_len, (size_t)1 << 30);
		z->next_in = (Bytef *)(uintptr_t)in->data;
		z->avail_in = (uInt)len;
		z->next_out = room;
		z->avail_out = (uInt)room_len;
		rc = inflate(z, Z_NO_FLUSH);
		source_skip(in, len - z->avail_in);
		c->scratch.len += room_len - z->avail_out;
		if (rc == Z_STREAM_END && in->len == 0)
			return 0;
		if (rc == Z_STREAM_END)
			inflateReset(z);	/* the next member */
		else if (rc != Z_OK || (in->len == 0 && z->avail_out > 0))
			return E_MALFORMED;
	}
}

static int snappy_read_block(struct compressor *c, const uint8_t *data, size_t len)
{
	size_t size;
	uint8_t *room;

	if (snappy_uncompressed_length((const char *)data, len, &size) != SNAPPY_OK)
		return E_MALFORMED;
	if (size / SNAPPY_RATIO_MAX > len)
		return E_MALFORMED;
	c->source.block_bytes = MAX(size, (size_t)1);
	if (c->source.block_bytes > c->scratch.max - c->scratch.len)
		return READ_MORE;
	room = out_reserve(&c->scratch, c->source.block_bytes);
	if (snappy_uncompress((const char *)data, len, (char *)room, &size) != SNAPPY_OK)
		return E_MALFORMED;
	c->scratch.len += size;
	return 0;
}

static bool snappy_is_at_header(const struct source *in)
{
	return in->len >= SNAPPY_HEADER_BYTES && memcmp(in->data, snappy_header, 8) == 0;
}

static int snappy_read(struct compressor *c, struct source *in)
{
	if (!in->is_begun)
		in->is_raw = !snappy_is_at_header(in);
	if (in->is_raw)
		return snappy_read_block(c, in->data, in->len);
	if (!in->is_begun && be32(in->data + 12) > 1)
		return E_UNSUPPORTED;	/* needs a newer reader */
	while (in->len > 0) {
		uint32_t block_len;
		int rc;

		if (snappy_is_at_header(in)) {
			source_skip(in, SNAPPY_HEADER_BYTES); /* streams may be concatenated */
			continue;
		}
		if (in->len < 4)
			return E_MALFORMED;
		block_len = be32(in->data);
		if (block_len > in->len - 4)
			return E_MALFORMED;
		rc = snappy_read_block(c, in->data + 4, block_len);
		if (rc != 0)
			return rc;
		source_skip(in, 4 + (size_t)block_len);
	}
	return 0;
}

static int lz4_read_begin(struct compressor *c, const struct source *in)
{
	static const uint8_t magic[4] = {0x04, 0x22, 0x4d, 0x18};
	size_t block_bytes;

	/* FLG: version 1, independent blocks, no dictionary, reserved bit 0. */
	if (in->len < 7 || memcmp(in->data, magic, 4) != 0 || (in->data[4] & 0xe3) != 0x60)
		return E_MALFORMED;
	/* BD: the library buffers one block of input and one of output. */
	block_bytes = (size_t)256 << 2 * (in->data[5] >> 4 & 7);
	if (!compressor_claim(c, c->scratch.max + block_bytes))
		return E_TOO_LARGE;
	c->lz4_read_bytes = MAX(c->lz4_read_bytes, 2 * block_bytes);
	if (!c->lz4_read) {
		size_t n = LZ4F_createDecompressionContext(&c->lz4_read, LZ4F_VERSION);

		assert(!LZ4F_isError(n));
	}
	LZ4F_resetDecompressionContext(c->lz4_read);
	return 0;
}

static int lz4_read(struct compressor *c, struct source *in)
{
	int rc = in->is_begun ? 0 : lz4_read_begin(c, in);
	size_t left = 1;

	if (rc < 0)
		return rc;
	while (left != 0) {
		size_t room_len, len = in->len;
		uint8_t *room = out_room(&c->scratch, &room_len);

		if (!room)
			return READ_MORE;
		left = LZ4F_decompress(c->lz4_read, room, &room_len, in->data, &len, NULL);
		if (LZ4F_isError(left))
			return E_MALFORMED;
		if (left != 0 && len == 0 && room_len == 0)
			return E_MALFORMED;	/* the bytes end inside the frame */
		source_skip(in, len);
		c->scratch.len += room_len;
	}
	return in->len == 0 ? 0 : E_MALFORMED;
}

/* Reads a frame that states a credible size in one call, without a window buffer. READ_MORE: it is
 * no such frame. */
static int zstd_read_known(struct compressor *c, const uint8_t *data, size_t len)
{
	unsigned long long size = ZSTD_getFrameContentSize(data, len);
	uint8_t *room;
	size_t n;

	if (size == ZSTD_CONTENTSIZE_ERROR)
		return E_MALFORMED;
	if (size == ZSTD_CONTENTSIZE_UNKNOWN || size > c->scratch.max ||
	    size > MAX(COMPRESS_SCRATCH_KEPT_BYTES, len * 64))
		return READ_MORE;
	n = ZSTD_findFrameCompressedSize(data, len);
	if (ZSTD_isError(n) || n != len)
		return READ_MORE;
	room = out_reserve(&c->scratch, MAX((size_t)size, (size_t)1));
	n = ZSTD_decompressDCtx(c->zstd_read, room, (size_t)size, data, len);
	if (ZSTD_isError(n))
		return E_MALFORMED;
	c->scratch.len += n;
	return 0;
}

static int zstd_read(struct compressor *c, struct source *in)
{
	size_t left = 1;

	if (!c->zstd_read)
		c->zstd_read = ZSTD_createDCtx();
	assert(c->zstd_read != NULL);
	if (!in->is_begun) {
		int rc = zstd_read_known(c, in->data, in->len);

		if (rc != READ_MORE)
			return rc;
		ZSTD_DCtx_reset(c->zstd_read, ZSTD_reset_session_only);
	}
	while (in->len > 0 || left != 0) {
		ZSTD_inBuffer rest = {in->data, in->len, 0};
		ZSTD_outBuffer room = {0};

		room.dst = out_room(&c->scratch, &room.size);
		if (!room.dst)
			return READ_MORE;
		left = ZSTD_decompressStream(c->zstd_read, &room, &rest);
		if (ZSTD_getErrorCode(left) == ZSTD_error_memory_allocation)
			return E_TOO_LARGE;
		if (ZSTD_isError(left) || (left != 0 && room.pos == 0 && rest.pos == 0))
			return E_MALFORMED;
		source_skip(in, rest.pos);
		c->scratch.len += room.pos;
	}
	return 0;
}

/* Decompresses until the scratch buffer holds about `bytes_max`. 0, READ_MORE or an error. */
static int source_read(struct compressor *c, size_t bytes_max)
{
	struct source *in = &c->source;
	size_t len_before = c->scratch.len, window_bytes = 0;
	int rc;

	/* zstd's window becomes resident only as far as it is filled. */
	if (in->codec == COMPRESSION_ZSTD && in->is_begun)
		window_bytes = MIN(ZSTD_sizeof_DCtx(c->zstd_read), in->total_bytes + bytes_max);
	if (!compressor_claim(c, bytes_max + window_bytes))
		return E_TOO_LARGE;
	c->scratch.max = bytes_max;
	switch (in->codec) {
	case COMPRESSION_GZIP: rc = gzip_read(c, in); break;
	case COMPRESSION_SNAPPY: rc = snappy_read(c, in); break;
	case COMPRESSION_LZ4: rc = lz4_read(c, in); break;
	case COMPRESSION_ZSTD: rc = zstd_read(c, in); break;
	default: return E_UNSUPPORTED;
	}
	in->is_begun = true;
	in->total_bytes += c->scratch.len - len_before;
	return rc >= 0 && in->total_bytes > in->total_bytes_max ? E_TOO_LARGE : rc;
}

static struct slice scratch_bytes(const struct compressor *c)
{
	return (struct slice){.data = c->scratch.data ? c->scratch.data : (const uint8_t *)"",
			      .len = c->scratch.len};
}

int decompress_first(struct compressor *c, int codec, const void *data, size_t len,
		     size_t max_bytes, struct slice *out)
{
	size_t whole_bytes = MIN(max_bytes, SIZE_MAX - 1) + 1;
	int rc;

	compressor_trim(c);
	out_reset(&c->scratch);
	c->source = (struct source){
		.codec = codec, .data = data, .len = len, .total_bytes_max = max_bytes};
	rc = source_read(c, c->is_budgeted ? COMPRESS_PART_BYTES : whole_bytes);
	*out = scratch_bytes(c);
	return rc == READ_MORE && !c->is_budgeted ? E_TOO_LARGE : rc;
}

int decompress_more(struct compressor *c, size_t kept_len, size_t wanted_len, struct slice *out)
{
	struct out *scratch = &c->scratch;
	int rc = READ_MORE;

	assert(kept_len <= scratch->len);
	if (kept_len > 0)
		memmove(scratch->data, scratch->data + scratch->len - kept_len, kept_len);
	scratch->len = kept_len;
	/* In steps, because `wanted_len` comes from the stream itself. */
	while (rc == READ_MORE && scratch->len < wanted_len) {
		size_t bytes_max = MAX(MIN(wanted_len, 2 * scratch->len), COMPRESS_PART_BYTES);

		if (c->source.block_bytes > c->source.total_bytes_max)
			return E_TOO_LARGE;
		rc = source_read(c, MAX(bytes_max, scratch->len + c->source.block_bytes));
	}
	*out = scratch_bytes(c);
	return rc;
}

int decompress_bytes(struct compressor *c, int codec, const void *data, size_t len,
		     size_t max_bytes, struct slice *out)
{
	int rc;

	if (codec == COMPRESSION_NONE) {
		*out = (struct slice){.data = data, .len = len};
		return len > max_bytes ? E_TOO_LARGE : 0;
	}
	rc = decompress_first(c, codec, data, len, max_bytes, out);
	return rc == READ_MORE ? decompress_more(c, out->len, SIZE_MAX, out) : rc;
}
