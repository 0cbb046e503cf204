/* Conversion between UTF-8 and another encoding, by iconv. Everything that reads or writes such
 * text uses it, so an encoding's name has one meaning. No I/O.
 *
 * iconv takes the bytes 0x5C and 0x7E of Shift_JIS for a yen sign and an overline. Here they are a
 * backslash and a tilde, as in Java and Python. */
#ifndef KAVKA_BASE_CHARSET_H
#define KAVKA_BASE_CHARSET_H

#include "base/buf.h"

#include <iconv.h>

enum charset_direction { CHARSET_TO_UTF8, CHARSET_FROM_UTF8 };

struct charset {
	iconv_t converter; /* null: not open */
	bool is_jis_roman; /* iconv decodes a backslash as a yen sign */
};

/* Returns 0, -EINVAL if iconv does not know the encoding, or another -errno. */
MUST_USE int charset_open(struct charset *c, const char *encoding,
			  enum charset_direction direction);
/* Also accepts a zeroed struct, and one that failed to open. */
void charset_close(struct charset *c);

/* Appends the conversion of *input, and advances *input past what was converted. Returns 0 if that
 * is all of it, -EILSEQ at an inconvertible character, or -EINVAL at an incomplete last one. */
int charset_convert(struct charset *c, struct str *input, struct out *out);
/* Ends a text: appends what the converter has held back, and resets its state. */
void charset_flush(struct charset *c, struct out *out);

#endif
