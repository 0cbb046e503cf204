/* The fast path for reading one gzip member without optional fields; for compress.c only.
 *
 * zlib decides which streams are valid, because Java's and librdkafka's consumers read with it.
 * libdeflate accepts some block headers that zlib refuses, so a broker that trusted it would store
 * batches that no consumer can read. It also cannot stop between blocks to have their headers
 * checked. Therefore it only gets the usual form of a batch of up to about 100 KB: a single block
 * with complete dynamic codes. zlib inflates the others, or zlib-ng if it is installed, and
 * libdeflate computes the CRC of all. */
#ifndef KAVKA_WIRE_GZIP_FAST_H
#define KAVKA_WIRE_GZIP_FAST_H

#include "base/buf.h"

#include <libdeflate.h>

/* True: zlib would give the same bytes, at most `max_bytes`, and they are appended to `out`.
 * False: the stream may be valid or not, and the contents of `out` are unchanged.
 * *state is NULL at first and allocated when needed; the caller frees it with
 * libdeflate_free_decompressor(). */
bool gzip_fast_read(struct libdeflate_decompressor **state, const uint8_t *data, size_t len,
		    size_t max_bytes, struct out *out);

#endif
