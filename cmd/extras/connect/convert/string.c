/* StringConverter: any value as the text of Java's toString(). */
#include "cmd/extras/connect/convert/convert.h"

#include "base/affix.h"
#include "base/charset.h"
#include "base/utf8.h"

#include <strings.h>

#define ENCODING_KEY "converter.encoding"

struct string_converter {
	struct out text;
	bool is_utf8;
	struct charset encoder, decoder; /* unless is_utf8 */
	size_t unit_len;                 /* of the encoding's code unit */
};

static const struct config_def string_keys[] = {
	{ENCODING_KEY, CONFIG_TYPE_STRING, "UTF-8", .valid = CONFIG_NOT_EMPTY,
	 .importance = CONFIG_HIGH,
	 .doc = "The character set of the encoded strings. It is iconv's, which can differ from "
		"Java's in a few characters, such as EBCDIC's line ends. UTF-16 is refused: use "
		"UTF-16BE or UTF-16LE."},
	{0},
};

/* As in Java, a character that the encoding lacks becomes '?'. */
static void string_from_utf8(struct string_converter *c, struct str text)
{
	while (charset_convert(&c->encoder, &text, &c->text) < 0) {
		size_t bad, len = utf8_char_len((const uint8_t *)text.data, text.len, &bad);
		struct str replacement = STR_LIT("?");

		len = len > 0 ? len : bad;
		charset_convert(&c->encoder, &replacement, &c->text);
		text = (struct str){text.data + len, text.len - len};
	}
	charset_flush(&c->encoder, &c->text);
}

static void string_to_utf8(struct string_converter *c, struct str bytes)
{
	while (charset_convert(&c->decoder, &bytes, &c->text) < 0) {
		size_t len = MIN(c->unit_len, bytes.len);

		out_text(&c->text, "\xef\xbf\xbd");
		bytes = (struct str){bytes.data + len, bytes.len - len};
	}
	charset_flush(&c->decoder, &c->text);
}

static int string_encode(void *self, UNUSED struct str topic, const struct data_value *value,
			 struct arena *arena, struct str *out, struct err *err)
{
	struct string_converter *c = self;
	int rc = 0;

	*out = value->type == DATA_STRING ? value->bytes : STR_NULL;
	if (value->type == DATA_NULL)
		return 0;
	if (value->type != DATA_STRING) {
		data_value_format(value, &c->text);
		rc = convert_finish(&c->text, arena, out, err);
	}
	if (rc < 0 || c->is_utf8)
		return rc;
	string_from_utf8(c, *out);
	return convert_finish(&c->text, arena, out, err);
}

static int string_decode(void *self, UNUSED struct str topic, struct str bytes, struct arena *arena,
			 struct data_value *out, struct err *err)
{
	struct string_converter *c = self;
	int rc = 0;

	if (bytes.len > 0 && c->is_utf8) {
		bytes = convert_utf8(arena, bytes);
	} else if (bytes.len > 0) {
		string_to_utf8(c, bytes);
		rc = convert_finish(&c->text, arena, &bytes, err);
	}
	*out = data_value_string(data_schema_primitive(DATA_STRING, true), bytes);
	return rc;
}

static bool charset_is(const char *name, const char *utf_suffix)
{
	return text_starts_with_nocase(name, "UTF") &&
	       strcasecmp(name + 3 + (name[3] == '-'), utf_suffix) == 0;
}

static void string_validate(const struct connect_config *config, struct connect_problems *problems)
{
	const char *name = connect_config_text(config, ENCODING_KEY);
	struct charset charset;

	/* Java and iconv disagree about the byte order of these. */
	if (charset_is(name, "16") || charset_is(name, "32"))
		connect_problems_invalid(problems, config, ENCODING_KEY,
					 "name the byte order: %sBE or %sLE", name, name);
	else if (strchr(name, '/') || charset_open(&charset, name, CHARSET_FROM_UTF8) < 0)
		connect_problems_invalid(problems, config, ENCODING_KEY, "unknown character set");
	else
		charset_close(&charset);
}

static int string_create(void **self, const struct plugin_context *context, struct err *err)
{
	const char *name = connect_config_text(context->config, ENCODING_KEY);
	struct string_converter *c = arena_zalloc(context->arena, sizeof(*c));

	out_init(&c->text, CONVERT_BYTES_MAX);
	c->is_utf8 = charset_is(name, "8");
	if (!c->is_utf8) {
		int rc = charset_open(&c->encoder, name, CHARSET_FROM_UTF8);

		if (rc == 0)
			rc = charset_open(&c->decoder, name, CHARSET_TO_UTF8);
		if (rc < 0) {
			charset_close(&c->encoder);
			return err_sys(err, rc, "character set %s", name);
		}
		string_from_utf8(c, STR_LIT("?"));
		c->unit_len = MAX(c->text.len, 1);
		out_reset(&c->text);
	}
	*self = c;
	return 0;
}

static void string_free(void *self)
{
	struct string_converter *c = self;

	charset_close(&c->encoder);
	charset_close(&c->decoder);
	out_fini(&c->text);
}

const struct plugin plugin_string_converter = {
	.class_name = "org.apache.kafka.connect.storage.StringConverter",
	.kinds = CONVERT_ANY_PART,
	.keys = string_keys,
	.validate = string_validate,
	.create = string_create,
	.free = string_free,
	.converter = &(const struct converter){string_encode, string_decode},
};
