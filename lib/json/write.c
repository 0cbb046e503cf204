#include "json/write.h"

#include "base/byte_block.h"
#include "base/utf8.h"
#include "json/scan_int.h"

#include <string.h>

#define DELETE 0x7f
#define REPLACEMENT_CHARACTER 0xfffd

/* out_bytes(), inlined where the buffer has room. Most tokens are a few bytes long. */
static inline void put(struct out *out, const char *data, size_t len)
{
	if (len >= out->cap - out->len) {
		out_bytes(out, data, len);
		return;
	}
	memcpy(out->data + out->len, data, len);
	out->len += len;
}

void json_write_int(struct out *out, int64_t number)
{
	char digits[sizeof("-9223372036854775808")], *const end = digits + sizeof(digits);
	char *first = end;
	uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;

	do {
		*--first = (char)('0' + rest % 10);
		rest /= 10;
	} while (rest > 0);
	if (number < 0)
		*--first = '-';
	put(out, first, (size_t)(end - first));
}

/* ---- Strings ------------------------------------------------------------------------------ */

/* The escaped length of each printable ASCII character; 0 for other bytes. */
static const uint8_t ascii_widths[256] = {
	[' ' ... '!'] = 1, ['"'] = 2, ['#' ... '['] = 1, ['\\'] = 2, [']' ... '~'] = 1};

/* Control characters, DEL and non-ASCII bytes. */
static inline unsigned find_unprintable(byte_block b)
{
	return byte_block_mask((b < ' ') | (b == DELETE));
}

/* The printable characters that get a backslash. */
static inline unsigned find_quoted(byte_block b)
{
	return byte_block_mask((b == '"') | (b == '\\'));
}

/* The number of leading bytes that are printable ASCII, and neither a quote nor a backslash. */
static inline size_t ascii_len(const uint8_t *p, size_t len)
{
	size_t i = 0;

	for (; len - i >= BYTE_BLOCK_LEN; i += BYTE_BLOCK_LEN) {
		byte_block b = byte_block_load(p + i);
		unsigned special = find_unprintable(b) | find_quoted(b);

		if (special)
			return i + (size_t)__builtin_ctz(special);
	}
	while (i < len && ascii_widths[p[i]] == 1)
		i++;
	return i;
}

/* The number of leading bytes in characters from DEL upwards that need no escape. */
static size_t non_ascii_len(const uint8_t *p, size_t len, enum json_dialect dialect)
{
	size_t i = 0;

	while (i < len && p[i] >= DELETE) {
		size_t char_len = utf8_char_len(p + i, len - i, NULL);

		if (char_len == 0 || (dialect == JSON_DIALECT_JACKSON_BYTES && char_len == 4) ||
		    (dialect == JSON_DIALECT_TERMINAL && utf8_is_control(p + i, char_len)))
			break;
		i += char_len;
	}
	return i;
}

/* The number of leading bytes that need no escape. */
static size_t verbatim_len(struct str text, enum json_dialect dialect)
{
	const uint8_t *p = (const uint8_t *)text.data;
	size_t i = ascii_len(p, text.len);

	while (i < text.len && p[i] >= DELETE) {
		size_t len = non_ascii_len(p + i, text.len - i, dialect);

		if (len == 0)
			break;
		i += len;
		i += ascii_len(p + i, text.len - i);
	}
	return i;
}

/* Stores the \u escape of a UTF-16 code unit, and returns its length. */
static size_t escape_unit(char *to, uint32_t unit, enum json_dialect dialect)
{
	const char *digits =
		dialect == JSON_DIALECT_TERMINAL ? "0123456789abcdef" : "0123456789ABCDEF";
	size_t len = 0;

	to[len++] = '\\';
	to[len++] = 'u';
	for (int shift = 12; shift >= 0; shift -= 4)
		to[len++] = digits[unit >> shift & 0xf];
	return len;
}

static void text_skip(struct str *text, size_t len)
{
	text->data += len;
	text->len -= len;
}

/* json_escape() for characters without a two-character escape. */
static size_t escape_code_point(struct str *text, enum json_dialect dialect, char *to)
{
	const uint8_t *p = (const uint8_t *)text->data;
	size_t invalid_len, len = utf8_char_len(p, text->len, &invalid_len);
	uint32_t code = p[0];

	if (len == 0 && dialect == JSON_DIALECT_TERMINAL) {
		text_skip(text, 1);
		return escape_unit(to, REPLACEMENT_CHARACTER, dialect);
	}
	if (len == 0) {
		static const uint8_t replacement[] = {0xef, 0xbf, 0xbd};

		text_skip(text, invalid_len);
		memcpy(to, replacement, sizeof(replacement));
		return sizeof(replacement);
	}
	text_skip(text, len);
	if (len > 1)
		code &= 0x7fU >> len;
	for (size_t i = 1; i < len; i++)
		code = code << 6 | (p[i] & 0x3fU);
	if (code < 0x10000)
		return escape_unit(to, code, dialect);
	len = escape_unit(to, 0xd800 | (code - 0x10000) >> 10, dialect);
	return len + escape_unit(to + len, 0xdc00 | (code & 0x3ff), dialect);
}

size_t json_escape(struct str *text, enum json_dialect dialect, char to[JSON_ESCAPE_MAX])
{
	static const char letters[256] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f',
					  ['\r'] = 'r', ['"'] = '"',  ['\\'] = '\\'};
	char letter = letters[(uint8_t)text->data[0]];

	if (!letter)
		return escape_code_point(text, dialect, to);
	text_skip(text, 1);
	to[0] = '\\';
	to[1] = letter;
	return 2;
}

/* Stores the printable ASCII at the start of a block, at most `len` bytes, and advances *to.
 * Returns how many it has consumed. It reads a block at each of them, and may write three. */
static inline size_t escape_block(char **to, const char *from, size_t len)
{
	byte_block b = byte_block_load(from);
	unsigned quoted = find_quoted(b);
	char *shifted = *to;

	/* As a branch, so that the next block's address need not wait for this one's contents. */
	if (__builtin_expect(find_unprintable(b) != 0 || len < BYTE_BLOCK_LEN, 0)) {
		len = (size_t)__builtin_ctz(find_unprintable(b) | 1U << len);
		quoted &= (1U << len) - 1;
	}
	/* A text that is itself JSON has many quotes. Each moves the rest of the block by one. */
	memcpy(shifted, from, BYTE_BLOCK_LEN);
	for (; quoted; quoted &= quoted - 1) {
		size_t i = (size_t)__builtin_ctz(quoted);

		shifted[i] = '\\';
		shifted++;
		memcpy(shifted + i, from + i, BYTE_BLOCK_LEN);
	}
	*to = shifted + len;
	return len;
}

/* The same for less than a block, without reading beyond it. */
static inline size_t escape_bytes(char **to, const char *from, size_t len)
{
	char *end = *to;
	size_t i = 0;

	for (; i < len; i++) {
		char c = from[i];
		size_t width = ascii_widths[(uint8_t)c];

		if (width == 0)
			break;
		end[0] = '\\';
		end[width - 1] = c;
		end += width;
	}
	*to = end;
	return i;
}

/* Consumes characters that are not printable ASCII: one that needs an escape, or up to a block of
 * those that do not. */
static size_t escape_unprintable(struct str *text, enum json_dialect dialect, char *to)
{
	size_t len = non_ascii_len((const uint8_t *)text->data,
				   MIN(text->len, (size_t)BYTE_BLOCK_LEN), dialect);

	if (len == 0)
		return json_escape(text, dialect, to);
	memcpy(to, text->data, len);
	text_skip(text, len);
	return len;
}

size_t json_escape_text(struct str *text, enum json_dialect dialect, char *to, size_t room_len)
{
	const char *from = text->data, *start = to, *last = to + room_len - JSON_ESCAPE_ROOM_MIN;
	size_t left = text->len;

	_Static_assert(JSON_ESCAPE_ROOM_MIN >= 3 * BYTE_BLOCK_LEN, "room for escape_block()");
	while (left > 0 && to <= last) {
		size_t len;

		if (left >= BYTE_BLOCK_LEN)
			len = escape_block(&to, from,
					   MIN(left - BYTE_BLOCK_LEN, BYTE_BLOCK_LEN - 1) + 1);
		else
			len = escape_bytes(&to, from, left);
		if (len == 0) {
			struct str rest = {from, left};

			to += escape_unprintable(&rest, dialect, to);
			len = left - rest.len;
		}
		from += len;
		left -= len;
	}
	*text = (struct str){from, left};
	return (size_t)(to - start);
}

void json_write_dialect(struct out *out, struct str text, enum json_dialect dialect)
{
	put(out, "\"", 1);
	while (text.len > 0) {
		size_t len = verbatim_len(text, dialect);
		char escape[JSON_ESCAPE_MAX];

		put(out, text.data, len);
		if (len == text.len)
			break;
		text_skip(&text, len);
		put(out, escape, json_escape(&text, dialect, escape));
	}
	put(out, "\"", 1);
}

void json_write_latin1(struct out *out, uint8_t c)
{
	char byte = (char)c, escape[JSON_ESCAPE_MAX];

	if (c >= 0x80)
		put(out, (const char[]){(char)(0xc0 | c >> 6), (char)(0x80 | (c & 0x3f))}, 2);
	else if (c >= ' ' && c != '"' && c != '\\')
		put(out, &byte, 1);
	else
		put(out, escape,
		    json_escape(&(struct str){&byte, 1}, JSON_DIALECT_JACKSON, escape));
}

/* ---- Texts -------------------------------------------------------------------------------- */

/* From the opening quote of a valid string to after its closing quote. */
static inline const char *string_end(const char *p, const char *end)
{
	for (p++; end - p >= BYTE_BLOCK_LEN;) {
		const unsigned quoted = find_quoted(byte_block_load(p));

		p += quoted ? __builtin_ctz(quoted) : BYTE_BLOCK_LEN;
		if (quoted && *p == '"')
			return p + 1;
		p += quoted ? 2 : 0;
	}
	while (*p != '"')
		p += *p == '\\' ? 2 : 1;
	return p + 1;
}

void json_write_scanned(struct out *out, struct str text)
{
	const char *p = text.data, *end = text.data + text.len;

	while (p < end) {
		const char *from = p;

		while (p < end && !json_is_space(*p))
			p = *p == '"' ? string_end(p, end) : p + 1;
		put(out, from, (size_t)(p - from));
		while (p < end && json_is_space(*p))
			p++;
	}
}

int json_write_compact(struct out *out, struct str text, struct err *err)
{
	struct json_scan s = json_scan_of(text);

	if (json_check_scan(&s, err) < 0)
		return E_MALFORMED;
	if (s.has_space)
		json_write_scanned(out, text);
	else
		put(out, text.data, text.len);
	return 0;
}

static void put_line_break(struct out *out, int depth)
{
	const size_t len = 1 + 2 * (size_t)depth;
	uint8_t *room = out_reserve(out, len);

	if (!room)
		return;
	memset(room, ' ', len);
	room[0] = '\n';
	out->len += len;
}

/* From the start of a token in a valid text to its end. */
static const char *token_end(const char *p, const char *end)
{
	static const bool ends_scalar[256] = {
		[0 ... ' '] = true, [','] = true, [']'] = true, ['}'] = true};

	if (*p == '"')
		return string_end(p, end);
	if (*p == '{' || *p == '[' || *p == ':' || ends_scalar[(uint8_t)*p])
		return p + 1;
	while (p < end && !ends_scalar[(uint8_t)*p])
		p++;
	return p;
}

int json_write_indented(struct out *out, struct str text, struct err *err)
{
	char previous = '\0';
	int rc = json_check(text, err), depth = 0;

	if (rc < 0)
		return rc;
	for (const char *p = text.data, *end = p + text.len, *next; p < end; p = next) {
		bool closes = *p == '}' || *p == ']';
		bool follows_open = previous == '{' || previous == '[';

		next = token_end(p, end);
		if (json_is_space(*p))
			continue;
		depth += follows_open - closes;
		/* An empty array or object stays on its line. */
		if (previous == ',' || follows_open != closes)
			put_line_break(out, depth);
		else if (previous == ':')
			put(out, " ", 1);
		put(out, p, (size_t)(next - p));
		previous = *p;
	}
	return 0;
}
