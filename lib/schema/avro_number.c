#include "schema/avro_number.h"

#include "base/big_integer.h"
#include "base/decimal.h"
#include "output/number_text.h"

#include <ctype.h>
#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CURRENCY_CODE_LEN 3 /* ISO 4217 */
#define DECIMAL_BYTES_MAX (AVRO_DECIMAL_DIGITS_MAX / 2)
#define LONG_DIGITS_MAX 19
#define EXPONENT_MAX ((int64_t)1 << 40) /* beyond any literal's length and any scale */

/* A number as its significant digits times 10^exponent. Zero has no digits. */
struct digits {
	bool is_negative;
	const char *first, *end; /* within the literal, so there may be a point between them */
	int64_t count, exponent;
};

static struct digits digits_of(struct str literal)
{
	struct digits d = {.is_negative = literal.data[0] == '-'};
	const char *mark = literal.data + strcspn(literal.data, "eE");
	const char *point = literal.data + strcspn(literal.data, ".eE");
	int64_t exponent = *mark ? strtoll(mark + 1, NULL, 10) : 0;

	d.first = literal.data + strspn(literal.data, "-0.");
	d.end = mark;
	if (d.first == d.end)
		return d;
	while (d.end[-1] == '0' || d.end[-1] == '.')
		d.end--;
	d.count = d.end - d.first - (d.first < point && point < d.end);
	d.exponent = MAX(-EXPONENT_MAX, MIN(exponent, EXPONENT_MAX));
	d.exponent += point - d.end + (point < d.end);
	return d;
}

/* The digits from the left, then zeros. */
static unsigned digits_next(struct digits *d)
{
	if (d->first < d->end && *d->first == '.')
		d->first++;
	return d->first < d->end ? (unsigned)(*d->first++ - '0') : 0;
}

/* Ignores the signs. */
static bool digits_equal(struct digits a, struct digits b)
{
	if (a.count != b.count || a.exponent != b.exponent)
		return false;
	while (a.first < a.end) {
		if (digits_next(&a) != digits_next(&b))
			return false;
	}
	return true;
}

int avro_number_long(struct str literal, int64_t *out)
{
	struct digits d = digits_of(literal);
	uint64_t v = 0;

	if (d.exponent < 0)
		return E_INVALID;
	if (d.count + d.exponent > LONG_DIGITS_MAX)
		return E_TOO_LARGE;
	for (int64_t i = 0; i < d.count + d.exponent; i++)
		v = 10 * v + digits_next(&d);
	if (v > (uint64_t)INT64_MAX + d.is_negative)
		return E_TOO_LARGE;
	*out = (int64_t)(d.is_negative ? -v : v);
	return 0;
}

double avro_number_real(struct str literal, enum avro_kind kind)
{
	return kind == AVRO_FLOAT ? (double)strtof(literal.data, NULL) : strtod(literal.data, NULL);
}

bool avro_number_is_exact(const struct json_node *number, enum avro_kind kind)
{
	struct digits given = digits_of(number->text);
	double v = avro_number_real(number->text, kind);
	int64_t count = given.count + (number->type == JSON_INTEGER ? given.exponent : 0);
	char text[AVRO_DECIMAL_DIGITS_MAX + sizeof("-.e-308")];

	if (!isfinite(v) || v != avro_number_real(number->text, AVRO_DOUBLE) ||
	    count > AVRO_DECIMAL_DIGITS_MAX)
		return false;
	snprintf(text, sizeof(text), "%.*e", (int)MAX(count - 1, 0), v);
	return digits_equal(given, digits_of(str_of(text)));
}

int avro_number_check_round_trip(const struct json_node *number, enum avro_kind kind,
				 struct err *err)
{
	double v = avro_number_real(number->text, AVRO_DOUBLE);
	char shown[NUMBER_TEXT_MAX];

	if (!isfinite(v))
		return 0;
	if (kind == AVRO_FLOAT) {
		float narrow = (float)avro_number_real(number->text, kind);
		uint32_t bits;

		memcpy(&bits, &narrow, sizeof(bits));
		number_text_float(bits, shown);
	} else {
		uint64_t bits;

		memcpy(&bits, &v, sizeof(bits));
		number_text_double(bits, shown);
	}
	if (digits_equal(digits_of(number->text), digits_of(str_of(shown))))
		return 0;
	if (strtod(shown, NULL) == v && avro_number_is_exact(number, AVRO_DOUBLE))
		return 0;
	return err_set(err, E_MALFORMED, "%.40s becomes %s as a %s", number->text.data, shown,
		       kind == AVRO_FLOAT ? "float" : "double");
}

int avro_decimal_encode(const struct avro_type *t, struct str literal, struct arena *arena,
			struct str *out, struct err *err)
{
	struct digits d = digits_of(literal);
	int64_t count = d.count > 0 ? d.count + d.exponent + t->scale : 0;
	int32_t precision = MIN(t->precision, AVRO_DECIMAL_DIGITS_MAX);
	char digits[AVRO_DECIMAL_DIGITS_MAX];

	if (d.exponent + t->scale < 0)
		return err_set(err, E_MALFORMED, "%.40s would be rounded: the decimal has scale %d",
			       literal.data, t->scale);
	if (count > precision)
		return err_set(err, E_MALFORMED,
			       "%.40s is too large for a decimal of precision %d and scale %d",
			       literal.data, precision, t->scale);
	for (int64_t i = 0; i < count; i++)
		digits[i] = (char)('0' + digits_next(&d));
	*out = big_integer_from_digits(arena, (struct str){digits, (size_t)count}, d.is_negative);
	if (t->kind == AVRO_FIXED && out->len > t->count)
		return err_set(err, E_MALFORMED, "%.40s is too large for the %zu bytes of %s",
			       literal.data, t->count, t->name);
	return 0;
}

int avro_decimal_round(const struct avro_type *t, struct str *literal, struct arena *arena,
		       struct err *err)
{
	const struct digits d = digits_of(*literal);

	if (d.exponent >= 0 || d.count < DBL_DIG || d.count > DBL_DECIMAL_DIG ||
	    !avro_number_is_exact(&(struct json_node){.type = JSON_REAL, .text = *literal},
				  AVRO_DOUBLE))
		return 0;

	const double number = strtod(literal->data, NULL);
	const double step = nextafter(fabs(number), INFINITY) - fabs(number);
	/* A small difference has the error of its larger operands. */
	const bool is_uncertain =
		d.exponent < -DBL_DIG || (d.count > DBL_DIG && step >= pow(10, -t->scale));

	if (d.exponent + t->scale >= 0 && is_uncertain)
		return err_set(
			err, E_MALFORMED,
			"jq has computed %s, whose last digits are uncertain in a decimal of "
			"scale %d; round it in the expression",
			literal->data, t->scale);
	if (d.exponent + t->scale >= 0 || d.count + d.exponent + t->scale > DBL_DIG)
		return 0;

	const struct str rounded = str_of(arena_printf(arena, "%.*g", DBL_DIG, number));

	if (digits_of(rounded).exponent + t->scale >= 0)
		*literal = rounded;
	return 0;
}

int avro_decimal_decode(const struct avro_type *t, struct str bytes, struct out *json,
			struct err *err)
{
	if (bytes.len == 0 || bytes.len > DECIMAL_BYTES_MAX || t->scale > AVRO_DECIMAL_DIGITS_MAX)
		return err_set(err, E_MALFORMED, "cannot show a decimal of %zu bytes and scale %d",
			       bytes.len, t->scale);
	return decimal_format((struct decimal){bytes, t->scale}, DECIMAL_PLAIN, json, err);
}

/* Removes up to `max` leading characters that are in `set`; returns how many. */
static size_t text_skip(struct str *text, const char *set, size_t max)
{
	size_t n = 0;

	while (n < MIN(text->len, max) && text->data[n] && strchr(set, text->data[n]))
		n++;
	*text = (struct str){text->data + n, text->len - n};
	return n;
}

/* Skips an amount's prefix or suffix: blanks, signs, currency symbols and a code such as USD. */
static void text_skip_affix(struct str *text)
{
	static const char symbols[] = " \t\r\n+-()%$\xa0\xa2\xa3\xa5";
	struct str code;

	text_skip(text, symbols, SIZE_MAX);
	code = *text;
	if (text_skip(&code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ", SIZE_MAX) == CURRENCY_CODE_LEN)
		*text = code;
	text_skip(text, symbols, SIZE_MAX);
}

/* As people and programs write numbers: -12.34, .5, 1e2, 1E+3, 1,234.50, 1 234,50, $5, 5 USD. */
static bool text_is_number(struct str text)
{
	static const char digits[] = "0123456789";
	size_t count = 0;

	text_skip_affix(&text);
	do {
		count += text_skip(&text, digits, SIZE_MAX);
	} while (text_skip(&text, ".,'_ \xa0", 1) > 0);
	if (text.len > 1 && !isalpha((uint8_t)text.data[1]) && text_skip(&text, "eE", 1) > 0) {
		text_skip(&text, "+-", 1);
		if (text_skip(&text, digits, SIZE_MAX) == 0)
			return false;
	}
	text_skip_affix(&text);
	return count > 0 && text.len == 0;
}

/* Printable ASCII with a letter or digit. */
static bool text_is_printable(struct str text)
{
	bool has_alnum = false;

	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = (uint8_t)text.data[i];

		if (c < ' ' || c > '~')
			return false;
		has_alnum |= isalnum(c) != 0;
	}
	return has_alnum;
}

/* Has the unscaled value in these bytes, read as unsigned, too many digits? */
static bool bytes_exceed(struct str bytes, int32_t precision)
{
	double value = 0, limit = 1;

	for (size_t i = 0; i < bytes.len; i++)
		value = 256 * value + (uint8_t)bytes.data[i];
	for (int32_t i = 0; i < MIN(precision, DBL_MAX_10_EXP); i++)
		limit *= 10;
	return value >= limit;
}

bool avro_decimal_is_text(const struct avro_type *t, struct str bytes)
{
	if (!t->is_decimal || bytes.len == 0)
		return false;
	if (text_is_number(bytes))
		return bytes.len > 2 || bytes_exceed(bytes, t->precision);
	return t->precision > 0 && text_is_printable(bytes) && bytes_exceed(bytes, t->precision);
}

bool avro_decimal_may_be_text(const struct avro_type *t, struct str bytes)
{
	struct str rest = bytes;

	if (!t->is_decimal || bytes.len == 0)
		return false;
	return avro_decimal_is_text(t, bytes) ||
	       text_skip(&rest, "0123456789", SIZE_MAX) == bytes.len;
}

bool avro_decimal_is_placeholder(const struct avro_type *t, struct str bytes, bool is_unwrapped)
{
	static const char *const words[] = {"", "n/a", "#n/a", "nan", "nil", "none", "null", "tbd"};
	const size_t len = bytes.len;

	if (!t->is_decimal)
		return false;
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (str_is_nocase((struct str){bytes.data, len}, words[i]))
			return true;
	return is_unwrapped &&
	       (text_is_printable(bytes) || text_skip(&bytes, "-?. ", SIZE_MAX) == len);
}
