#define SAY_PLACE "format/template"
#include "format/template.h"

#include "base/calendar.h"
#include "base/java_date.h"
#include "base/mem.h"
#include "base/warning.h"
#include "output/print.h"

#include <stdlib.h>
#include <string.h>

#define TEMPLATE_HOLES "sSRkKTdDtpoh"

/* Literal bytes, then a hole. */
struct template_part {
	size_t at, len; /* in `bytes` */
	char hole;      /* one of TEMPLATE_HOLES; 0: none, the end */
};

struct template
{
	struct out bytes;
	struct template_part *parts;
	size_t count, cap;
};

static void template_add(struct template *t, size_t from, char hole)
{
	t->parts = grow_array(t->parts, t->count, &t->cap, sizeof(*t->parts));
	t->parts[t->count++] =
		(struct template_part){.at = from, .len = t->bytes.len - from, .hole = hole};
}

/* Behind a backslash: a byte, or -1 if it is malformed; *text is moved behind it. */
static int template_escape(const char **text)
{
	static const char letters[] = "nrt", bytes[] = "\n\r\t";
	const char *s = *text, *letter = strchr(letters, *s);
	bool is_hex = *s == 'x';

	if (*s == '\0')
		return '\\';
	if (is_hex || (*s >= '0' && *s <= '9')) {
		size_t len = is_hex ? MIN(strspn(s + 1, "0123456789abcdefABCDEF"), strlen("HH"))
				    : MIN(strspn(s, "0123456789"), strlen("NNN"));
		char digits[sizeof("NNN")] = "";
		long byte;

		memcpy(digits, s + is_hex, len);
		byte = strtol(digits, NULL, is_hex ? 16 : 10);
		/* Only those with a leading zero are evidently meant as octal. */
		if (*s == '0' && strspn(digits, "01234567") == len && digits[1] > '0' && digits[2])
			warning(WARN_CONSEQUENCE,
				"--format: \\%s is decimal, not octal as in printf; write "
				"\\x%02lx for the octal value, or \\x%02lx for this one",
				digits, strtol(digits, NULL, 8), byte);
		*text = s + is_hex + len;
		return len > 0 && byte <= UINT8_MAX ? (int)byte : -1;
	}
	(*text)++;
	return letter ? (uint8_t)bytes[letter - letters] : (uint8_t)*s;
}

struct template *template_new(const char *text, struct err *err)
{
	struct template *t = xcalloc(1, sizeof(*t));
	size_t from = 0;

	out_init(&t->bytes, SIZE_MAX / 2);
	while (*text) {
		char c = *text++;

		if (c == '\\') {
			const char *start = text;
			int byte = template_escape(&text);

			if (byte < 0) {
				err_set(err, E_USAGE,
					"--format: '\\%.*s' is not a byte: write \\x00 to \\xff, "
					"or \\0 to \\255",
					(int)(text - start), start);
				template_free(t);
				return NULL;
			}
			out_byte(&t->bytes, (uint8_t)byte);
		} else if (c != '%') {
			out_byte(&t->bytes, (uint8_t)c);
		} else if (*text == '%') {
			out_byte(&t->bytes, (uint8_t)*text++);
		} else if (*text && strchr(TEMPLATE_HOLES, *text)) {
			template_add(t, from, *text++);
			from = t->bytes.len;
		} else {
			err_set(err, E_USAGE,
				"--format: '%%%.1s' is not one of %%s %%S %%R %%k %%K %%T %%d %%D "
				"%%t %%p %%o %%h %%%%",
				text);
			template_free(t);
			return NULL;
		}
	}
	template_add(t, from, 0);
	return t;
}

void template_free(struct template *t)
{
	if (!t)
		return;
	out_fini(&t->bytes);
	free(t->parts);
	free(t);
}

static bool template_has(const struct template *t, char hole)
{
	for (size_t i = 0; i < t->count; i++)
		if (t->parts[i].hole == hole)
			return true;
	return false;
}

bool template_has_key(const struct template *t)
{
	return template_has(t, 'k');
}

bool template_has_value(const struct template *t)
{
	return template_has(t, 's');
}

bool template_is_binary(const struct template *t)
{
	return template_has(t, 'R');
}

bool template_is_terminated(const struct template *t)
{
	if (t->parts[t->count - 1].len == 0)
		return false;

	const uint8_t last = t->bytes.data[t->bytes.len - 1];

	return last == '\n' || last == '\0';
}

/* A null value is NULL, as kcat has it. */
static void template_headers(const struct record *r, bool is_readable)
{
	struct record_header header;
	const uint8_t *pos = NULL;
	char digits[FIELD_NUMBER_MAX];
	bool first = true;

	while (record_header_next(r, &pos, &header)) {
		if (!first)
			print_byte(',');
		first = false;
		print_data(header.key);
		print_byte('=');
		if (!header.value.data)
			print_bytes("NULL", 4);
		else if (is_readable)
			print_data(field_header_text(&header, digits));
		else
			print_data((struct str){(const char *)header.value.data, header.value.len});
	}
}

static int64_t template_len(struct slice s)
{
	return s.data ? (int64_t)s.len : -1;
}

static void template_binary_len(struct slice s)
{
	uint32_t len = (uint32_t)template_len(s);
	uint8_t bytes[4] = {(uint8_t)(len >> 24), (uint8_t)(len >> 16), (uint8_t)(len >> 8),
			    (uint8_t)len};

	print_data((struct str){(const char *)bytes, sizeof(bytes)});
}

static void template_date(int64_t timestamp, bool is_local)
{
	const struct calendar_time time = calendar_from_ms(timestamp);
	struct out text;

	if (timestamp == NO_TIMESTAMP) {
		print_byte('-');
		return;
	}
	out_init(&text, SIZE_MAX / 2);
	if (is_local)
		java_date_local(&text, "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", timestamp);
	else
		calendar_format_timestamp(&time, 3, &text);
	print_bytes(text.data, text.len);
	out_fini(&text);
}

void template_print(const struct template *t, const struct record_view *v, struct str key,
		    struct str value, bool is_readable)
{
	const struct record *r = v->record;

	for (size_t i = 0; i < t->count; i++) {
		const struct template_part *p = &t->parts[i];

		if (p->len > 0)
			print_bytes(t->bytes.data + p->at, p->len);
		switch (p->hole) {
		case 's': print_data(value); break;
		case 'S': print_int(template_len(r->value)); break;
		case 'R': template_binary_len(r->value); break;
		case 'k': print_data(key); break;
		case 'K': print_int(template_len(r->key)); break;
		case 'T': print_int(r->timestamp); break;
		case 'd': template_date(r->timestamp, false); break;
		case 'D': template_date(r->timestamp, true); break;
		case 't': print_data(v->topic); break;
		case 'p': print_int(v->partition); break;
		case 'o': print_int(r->offset); break;
		case 'h': template_headers(r, is_readable); break;
		default: break;
		}
	}
}
