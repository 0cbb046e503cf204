/* Tests 16 bytes of text at once. Operators apply to each byte, by the vector extension of gcc and
 * clang, which compiles to SSE2, NEON or plain integer code:
 *
 *	byte_block b = byte_block_load(p);
 *	unsigned quotes = byte_block_mask(b == '"');	// bit i stands for p[i] */
#ifndef KAVKA_BASE_BYTE_BLOCK_H
#define KAVKA_BASE_BYTE_BLOCK_H

#include "base/os/libc.h"

#include <stdint.h>
#include <string.h>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

#define BYTE_BLOCK_LEN 16

/* Signed, so bytes that are not ASCII are below 0. A comparison gives -1 or 0 in each byte. */
typedef int8_t byte_block __attribute__((vector_size(BYTE_BLOCK_LEN)));

static inline byte_block byte_block_load(const void *p)
{
	byte_block block;

	memcpy(&block, p, sizeof(block));
	return block;
}

/* For processors without a movemask instruction. Each byte keeps a different bit, and the
 * multiplication sums the bytes of a half into its highest byte. */
static inline unsigned byte_block_mask_portable(byte_block matches)
{
	uint64_t halves[2];

	memcpy(halves, &matches, sizeof(halves));
	for (int i = 0; i < 2; i++)
		halves[i] = (le64toh(halves[i]) & 0x8040201008040201U) * 0x0101010101010101U >> 56;
	return (unsigned)(halves[0] | halves[1] << 8);
}

/* One bit for each byte of the result of a comparison. */
static inline unsigned byte_block_mask(byte_block matches)
{
#ifdef __SSE2__
	return (unsigned)_mm_movemask_epi8((__m128i)matches);
#else
	return byte_block_mask_portable(matches);
#endif
}

#endif
