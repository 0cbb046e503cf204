/* For text formats whose keywords a fuzzer without seeds would take too long to find. */
#ifndef KAVKA_TESTS_FUZZ_PHRASES_H
#define KAVKA_TESTS_FUZZ_PHRASES_H

#include "base/buf.h"

#define PHRASE_FIRST_BYTE 0x80

/* Appends the input, with phrase n in place of the byte PHRASE_FIRST_BYTE + n. */
static inline void phrases_expand(struct out *out, const uint8_t *data, size_t len,
				  const char *const *phrases, size_t count)
{
	for (size_t i = 0; i < len; i++) {
		if (data[i] >= PHRASE_FIRST_BYTE && data[i] < PHRASE_FIRST_BYTE + count)
			out_text(out, phrases[data[i] - PHRASE_FIRST_BYTE]);
		else
			out_byte(out, data[i]);
	}
}

#endif
