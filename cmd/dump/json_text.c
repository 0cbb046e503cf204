#include "cmd/dump/json_text.h"

#include "json/write.h"
#include "output/number_text.h"

#include <inttypes.h>
#include <string.h>

static void json_text_real(struct out *out, double value)
{
	char text[NUMBER_TEXT_MAX];
	uint64_t bits;

	memcpy(&bits, &value, sizeof(bits));
	out_text(out, number_text_double(bits, text));
}

/* As deep as the schema of messages is. */
void json_text(struct out *out, const json_t *json)
{
	const char *key;
	json_t *value;
	size_t index;
	bool first = true;

	switch (json_typeof(json)) {
	case JSON_OBJECT:
		out_byte(out, '{');
		json_object_foreach((json_t *)json, key, value)
		{
			if (!first)
				out_byte(out, ',');
			first = false;
			json_write_string(out, str_of(key));
			out_byte(out, ':');
			json_text(out, value);
		}
		out_byte(out, '}');
		break;
	case JSON_ARRAY:
		out_byte(out, '[');
		json_array_foreach(json, index, value)
		{
			if (index > 0)
				out_byte(out, ',');
			json_text(out, value);
		}
		out_byte(out, ']');
		break;
	case JSON_STRING:
		json_write_string(out,
				  (struct str){json_string_value(json), json_string_length(json)});
		break;
	case JSON_INTEGER: out_printf(out, "%" PRId64, (int64_t)json_integer_value(json)); break;
	case JSON_REAL: json_text_real(out, json_real_value(json)); break;
	case JSON_TRUE: out_text(out, "true"); break;
	case JSON_FALSE: out_text(out, "false"); break;
	case JSON_NULL: out_text(out, "null"); break;
	}
}
