#include "json/load.h"

#include "json/scan_int.h"

#include <stdio.h>

json_t *json_load_str(struct str text, size_t flags, json_error_t *error)
{
	struct json_scan s = json_scan_of(text.data ? text : STR_LIT(""));
	json_t *json = json_loadb(s.start, text.len, flags, error);
	struct json_value value;
	const char *mistake;

	if (json || (json_value(&s, &value, NULL) == 0 && json_finish(&s, NULL) == 0))
		return json;
	mistake = json_scan_mistake(&s);
	/* jansson may have stopped earlier, at something that the scanner allows. */
	if (mistake && s.pos - s.start <= error->position)
		/* The last byte holds json_error_code(). */
		snprintf(error->text, sizeof(error->text) - 1, "%s", mistake);
	return NULL;
}
