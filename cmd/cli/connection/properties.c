#include "cmd/cli/connection/properties.h"

#include "base/limits.h"

#include <string.h>

/* `special`: characters that need a backslash in this place. */
static void write_escaped(struct out *out, const char *text, const char *special)
{
	static const char controls[] = "\\\n\r\t\f", letters[] = "\\nrtf";

	for (; *text; text++) {
		const char *control = strchr(controls, *text);

		if (control || strchr(special, *text))
			out_byte(out, '\\');
		out_byte(out, (uint8_t)(control ? letters[control - controls] : *text));
	}
}

void properties_write(struct out *text, const char *key, const char *value)
{
	write_escaped(text, key, " =:#!");
	out_text(text, *value == ' ' ? " = \\" : " = ");
	write_escaped(text, value, "");
}

void properties_format(struct out *text, const struct props *props)
{
	out_init(text, PROPS_FILE_BYTES_MAX);
	for (size_t i = 0; i < props->count; i++) {
		properties_write(text, props->items[i].key, props->items[i].value);
		out_byte(text, '\n');
	}
	out_byte(text, '\0');
}
