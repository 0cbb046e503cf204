#include "text_decoder.h"

#include "mem.h"
#include "utf8.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

int text_decoder_init(struct text_decoder *d, const char *encoding, struct err *err)
{
	*d = (struct text_decoder){0};
	out_init(&d->raw, SIZE_MAX / 2);
	out_init(&d->text, SIZE_MAX / 2);
	if (!encoding)
		return 0;
	if (charset_open(&d->charset, encoding, CHARSET_TO_UTF8) < 0)
		return err_set(err, E_USAGE, "unknown encoding '%s' (iconv -l lists them)",
			       encoding);
	d->encoding = encoding;
	return 0;
}

void text_decoder_fini(struct text_decoder *d)
{
	charset_close(&d->charset);
	out_fini(&d->raw);
	out_fini(&d->text);
}

/* Appends the block to `text`, and keeps an incomplete character in `raw`. */
static void text_convert(struct text_decoder *d, struct str block)
{
	const bool is_end = block.len == 0;
	const size_t start = d->text.len;

	out_bytes(&d->raw, block.data, block.len);

	struct str rest = {(const char *)d->raw.data, d->raw.len};
	const int rc = charset_convert(&d->charset, &rest, &d->text);

	if (is_end)
		charset_flush(&d->charset, &d->text);
	d->is_invalid = rc == -EILSEQ || (rc < 0 && is_end);
	if (rest.len > 0)
		memmove(d->raw.data, rest.data, rest.len);
	d->raw.len = rest.len;
	for (size_t i = start; i < d->text.len; i++)
		d->line_count += d->text.data[i] == '\n';
}

struct str text_decode(struct text_decoder *d, struct str block)
{
	const struct str mark = STR_LIT(UTF8_BOM);

	if (d->is_past_mark && !d->encoding)
		return block;
	d->text.len = d->held_len;
	d->held_len = 0;
	if (!d->encoding)
		out_bytes(&d->text, block.data, block.len);
	else if (!d->is_invalid)
		text_convert(d, block);
	if (d->text.len == 0)
		return STR_LIT("");

	struct str text = {(const char *)d->text.data, d->text.len};

	if (d->is_past_mark)
		return text;
	if (block.len > 0 && text.len < mark.len && memcmp(text.data, mark.data, text.len) == 0) {
		d->held_len = text.len;
		return STR_LIT("");
	}
	d->is_past_mark = true;
	return utf8_without_bom(text);
}

int text_decoder_check(const struct text_decoder *d, struct err *err)
{
	if (!d->is_invalid)
		return 0;
	return err_set(err, E_MALFORMED, "line %" PRId64 " is not valid %s", d->line_count + 1,
		       d->encoding);
}
