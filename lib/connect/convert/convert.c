#include "connect/convert/convert.h"

#include "base/utf8.h"
#include "schema/avro.h"

int convert_finish(struct out *text, struct arena *arena, struct str *out, struct err *err)
{
	bool has_failed = text->failed;

	*out = has_failed ? STR_NULL : str_dup(arena, convert_text_of(text));
	out_reset(text);
	if (has_failed)
		return err_set(err, E_MALFORMED,
			       "the value exceeds %zu MiB, or has a decimal with too many digits",
			       CONVERT_BYTES_MAX >> 20);
	return 0;
}

struct str convert_utf8(struct arena *arena, struct str bytes)
{
	struct out repaired;

	if (utf8_is_valid(bytes))
		return bytes;
	out_init(&repaired, SIZE_MAX / 2);
	utf8_repair(&repaired, bytes);
	bytes = str_dup(arena, convert_text_of(&repaired));
	out_fini(&repaired);
	return bytes;
}

static bool fields_match(const struct data_schema *a, const struct data_schema *b)
{
	bool is_equal = a->field_count == b->field_count;

	for (size_t i = 0; is_equal && i < a->field_count; i++)
		is_equal = str_eq(a->fields[i].name, b->fields[i].name);
	return is_equal;
}

int convert_check_type(const struct data_schema *schema, const struct data_value *value,
		       struct err *err)
{
	if (value->type != schema->type)
		return err_set(err, E_MALFORMED, "Invalid type for %s: %s",
			       data_type_name(schema->type), data_type_name(value->type));
	if (value->type == DATA_STRUCT && !fields_match(schema, value->schema))
		return err_set(err, E_MALFORMED, "Mismatching schema.");
	return 0;
}

int convert_in_field(struct err *err, int code, struct str name)
{
	return avro_err_step(err, code, name);
}

int convert_too_deep(struct err *err)
{
	return err_set(err, E_MALFORMED, "nested deeper than %d levels", DATA_DEPTH_MAX);
}

int convert_count_values(size_t *total, size_t count, struct err *err)
{
	const size_t count_max = CONVERT_BYTES_MAX / sizeof(struct data_value);

	*total += count;
	if (*total > count_max)
		return err_set(err, E_MALFORMED, "the record has more than %zu values", count_max);
	return 0;
}

int convert_intern(struct data_schema_pool *pool, const struct data_schema *draft,
		   const struct data_schema **out, struct err *err)
{
	*out = data_schema_intern(pool, draft);
	for (size_t i = 0; i < draft->field_count; i++) {
		if (data_schema_find(*out, draft->fields[i].name) != (int)i)
			return err_set(err, E_MALFORMED,
				       "Cannot create field because of field name duplication %.*s",
				       STR(draft->fields[i].name));
	}
	return 0;
}
