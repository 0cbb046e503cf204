/* Turns input into text, block by block. Text is UTF-8 without a leading byte order mark. Another
 * encoding is converted (charset.h) if the user names it, and never guessed. Without one, the bytes
 * are not validated. The result does not depend on how the input is split into blocks. No I/O. */
#ifndef KAVKA_BASE_TEXT_DECODER_H
#define KAVKA_BASE_TEXT_DECODER_H

#include "buf.h"
#include "charset.h"
#include "err.h"

struct text_decoder {
	const char *encoding; /* NULL: `charset` is not open */
	struct charset charset;
	struct out raw;     /* the start of an incomplete character */
	struct out text;    /* the last result */
	size_t held_len;    /* at the start of `text`: bytes that may begin a byte order mark */
	int64_t line_count; /* of converted text */
	bool is_past_mark;
	bool is_invalid;
};

/* Borrows `encoding`, which may be NULL. E_USAGE if iconv does not know it. Call
 * text_decoder_fini() in any case; it also accepts a zeroed struct. */
MUST_USE int text_decoder_init(struct text_decoder *d, const char *encoding, struct err *err);
void text_decoder_fini(struct text_decoder *d);

/* Returns the text of the next block, which is borrowed until the next call. An empty block ends
 * the input. The text ends before the first invalid character. */
struct str text_decode(struct text_decoder *d, struct str block);
/* E_MALFORMED, with the line, once text_decode() has met an invalid character. */
MUST_USE int text_decoder_check(const struct text_decoder *d, struct err *err);

#endif
