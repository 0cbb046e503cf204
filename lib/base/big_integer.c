#include "base/big_integer.h"

#include "base/mem.h"

/* Nine digits at a time are multiplied into, or divided out of, big-endian 32-bit words. */
#define GROUP_DIGITS 9
#define GROUP_BASE 1000000000U
#define WORD_BYTES 4

/* n = n * factor + addend, modulo 256^len. */
static void words_multiply_add(uint8_t *n, size_t len, uint32_t factor, uint64_t addend)
{
	for (; len > 0; len -= WORD_BYTES) {
		addend += (uint64_t)be32(n + len - WORD_BYTES) * factor;
		put_be32(n + len - WORD_BYTES, (uint32_t)addend);
		addend >>= 32;
	}
}

static void words_negate(uint8_t *n, size_t len)
{
	for (size_t i = 0; i < len; i++)
		n[i] = (uint8_t)~n[i];
	words_multiply_add(n, len, 1, 1);
}

/* n = n / GROUP_BASE. Returns the remainder. */
static uint32_t words_divide(uint8_t *n, size_t len)
{
	uint64_t rest = 0;

	for (size_t i = 0; i < len; i += WORD_BYTES) {
		rest = rest << 32 | be32(n + i);
		put_be32(n + i, (uint32_t)(rest / GROUP_BASE));
		rest %= GROUP_BASE;
	}
	return (uint32_t)rest;
}

struct str big_integer_from_digits(struct arena *arena, struct str digits, bool is_negative)
{
	size_t len = (digits.len / GROUP_DIGITS + 1) * WORD_BYTES;
	uint8_t *n = arena_zalloc(arena, len);

	for (size_t i = 0; i < digits.len;) {
		uint32_t factor = 1, group = 0;

		for (; i < digits.len && factor < GROUP_BASE; i++, factor *= 10)
			group = group * 10 + (uint32_t)(digits.data[i] - '0');
		words_multiply_add(n, len, factor, group);
	}
	if (is_negative)
		words_negate(n, len);
	return big_integer_trim((struct str){(const char *)n, len});
}

size_t big_integer_to_digits(struct str bytes, char *digits)
{
	size_t len = (bytes.len / WORD_BYTES + 1) * WORD_BYTES;
	bool is_negative = (uint8_t)bytes.data[0] >= 0x80;
	char *end = digits + BIG_INTEGER_DIGITS(bytes.len), *p = end;
	uint8_t *n = xmalloc(len);

	memset(n, is_negative ? 0xff : 0, WORD_BYTES);
	memcpy(n + len - bytes.len, bytes.data, bytes.len);
	if (is_negative)
		words_negate(n, len);
	for (size_t first = 0; first < len;) {
		uint32_t group = words_divide(n + first, len - first);

		for (int i = 0; i < GROUP_DIGITS; i++, group /= 10)
			*--p = (char)('0' + group % 10);
		while (first < len && be32(n + first) == 0)
			first += WORD_BYTES;
	}
	free(n);
	while (p < end && *p == '0')
		p++;
	memmove(digits, p, (size_t)(end - p));
	return (size_t)(end - p);
}

struct str big_integer_trim(struct str bytes)
{
	while (bytes.len > 1 &&
	       (uint8_t)bytes.data[0] == ((uint8_t)bytes.data[1] >= 0x80 ? 0xff : 0))
		bytes = (struct str){bytes.data + 1, bytes.len - 1};
	return bytes;
}
