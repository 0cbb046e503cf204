#include "cmd/extras/connect/postgres/source/table.h"

#include "base/mem.h"
#include "base/say.h"
#include "base/text_list.h"
#include "base/utf8.h"
#include "cmd/extras/connect/policy.h"
#include "cmd/extras/connect/postgres/source/types_int.h"

#include <ctype.h>

#define SAY_PLACE "connect/postgres"
#define SOURCE_COLUMN "__debezium.source.column."

struct cdc_table *cdc_table_new(uint32_t oid, const char *schema, const char *name)
{
	struct cdc_table *table = xcalloc(1, sizeof(*table));

	arena_init(&table->arena);
	table->oid = oid;
	table->schema = arena_strdup(&table->arena, schema);
	table->name = arena_strdup(&table->arena, name);
	table->id = arena_printf(&table->arena, "%s.%s", schema, name);
	return table;
}

void cdc_table_free(struct cdc_table *table)
{
	if (!table)
		return;
	arena_fini(&table->arena);
	free(table);
}

/* ---- Names ----------------------------------------------------------------------------------- */

struct str cdc_schema_name(const struct cdc_table *table, const struct cdc_config *config,
			   const char *suffix, struct cdc_converter *converter)
{
	return debezium_schema_name(
		converter->arena, config->schema_adjustment,
		str_of(arena_printf(converter->arena, "%.*s.%s", STR(table->topic), suffix)));
}

/* ---- Schemas --------------------------------------------------------------------------------- */

struct builder {
	struct cdc_table *table;
	const struct cdc_config *config;
	struct cdc_converter *converter;
	struct arena *arena; /* temporary */
};

static const char *column_id(const struct builder *b, const struct cdc_column *column)
{
	return arena_printf(b->arena, "%s.%s", b->table->id, column->name);
}

/* As the JDBC driver names it, in upper case. */
static const char *column_type_name(const struct builder *b, const struct cdc_column *column)
{
	static const char *const serials[][2] = {
		{"int2", "smallserial"}, {"int4", "serial"}, {"int8", "bigserial"}};
	const char *name = column->type.name;

	for (size_t i = 0; i < ARRAY_LEN(serials); i++)
		if (strcmp(name, serials[i][0]) == 0 && column->default_sql &&
		    strstr(column->default_sql, "nextval("))
			name = serials[i][1];

	char *upper = arena_strdup(b->arena, name);

	for (char *at = upper; *at; at++)
		*at = (char)toupper((unsigned char)*at);
	return upper;
}

/* Applies the first of mask, hash, truncation and propagation of the type whose rule matches. */
static void column_map(const struct builder *b, struct cdc_column *column, struct cdc_draft *draft)
{
	const char *id = column_id(b, column), *type = column_type_name(b, column);
	const char *type_id = arena_printf(b->arena, "%s.%s", b->table->id, type);
	const struct cdc_rule *truncate = cdc_config_match(b->config, CDC_TRUNCATE, id);
	const struct cdc_rule *mask = cdc_config_match(b->config, CDC_MASK, id);
	const struct cdc_rule *hash = cdc_config_match(b->config, CDC_HASH, id);
	int32_t length, scale;

	if (!hash)
		hash = cdc_config_match(b->config, CDC_HASH_V2, id);
	cdc_type_size(&column->value_codec, &length, &scale);
	if (mask) {
		char *stars = arena_alloc(&b->table->arena, (size_t)mask->length + 1);

		column->mask = (struct str){memset(stars, '*', mask->length), mask->length};
		cdc_draft_add(draft, "masked", "true");
	} else if (hash) {
		bool is_valid = cdc_hash_parse(&column->hash, hash->text);

		assert(is_valid);
		column->length_max = length;
		cdc_draft_add(draft, "masked", "true");
	} else if (truncate) {
		if (length <= truncate->length)
			return;
		column->length_max = truncate->length;
		cdc_draft_add(draft, "truncateLength",
			      arena_printf(b->arena, "%d", truncate->length));
	} else if (cdc_config_match(b->config, CDC_PROPAGATE_COLUMN, id) ||
		   cdc_config_match(b->config, CDC_PROPAGATE_TYPE, type_id)) {
		cdc_draft_add(draft, SOURCE_COLUMN "type", type);
		cdc_draft_add(draft, SOURCE_COLUMN "length", arena_printf(b->arena, "%d", length));
		cdc_draft_add(draft, SOURCE_COLUMN "scale", arena_printf(b->arena, "%d", scale));
		cdc_draft_add(draft, SOURCE_COLUMN "name", column->name);
	}
}

/* `codec` is one of the column's two. E_NOT_FOUND: its type is not mapped. */
static int column_field(const struct builder *b, struct cdc_column *column, struct cdc_codec *codec,
			struct data_field *field, struct err *err)
{
	struct data_value preset;
	struct cdc_draft draft;
	int rc = cdc_codec_init(codec, b->converter, &column->type, err);

	if (rc == E_NOT_FOUND)
		return rc;
	if (rc < 0)
		return err_add(err, rc, "column %s", column_id(b, column));
	cdc_draft_init(&draft, codec->schema);
	draft.schema.is_optional |= column->is_optional;
	if (column->default_sql &&
	    cdc_convert_default(b->converter, codec, column->default_sql, &preset))
		draft.schema.default_value = &preset;
	if (codec == &column->value_codec)
		column_map(b, column, &draft);
	if (codec == &column->value_codec && (column->mask.data || column->hash.digest) &&
	    !cdc_type_is_character(codec))
		return err_set(err, E_INVALID, "column %s has the type %s, which cannot be masked",
			       column_id(b, column), column->type.name);
	codec->schema = data_schema_intern(b->converter->pool, &draft.schema);
	field->schema = codec->schema;
	field->name = debezium_field_name(b->converter->arena, b->config->field_adjustment,
					  str_of(column->name));
	return 0;
}

static int struct_schema(const struct builder *b, const char *suffix, struct data_schema draft,
			 const struct data_schema **out, struct err *err)
{
	draft.type = DATA_STRUCT;
	draft.name = cdc_schema_name(b->table, b->config, suffix, b->converter);
	for (size_t i = 0; b->config->field_adjustment && i < draft.field_count; i++)
		for (size_t j = 0; j < i; j++)
			if (str_eq(draft.fields[i].name, draft.fields[j].name))
				return err_set(err, E_INVALID,
					       "two columns of %s become the field '%.*s'",
					       b->table->id, STR(draft.fields[i].name));
	*out = data_schema_intern(b->converter->pool, &draft);
	return 0;
}

static int omit_unmapped(const struct builder *b, const struct cdc_column *column, struct err *err)
{
	const struct cdc_config *config = b->config;
	bool is_included = config->modes.includes_unknown;

	if (config->is_strict &&
	    (is_included || !connect_config_is_set(config->keys, "include.unknown.datatypes")))
		return err_set(err, E_UNSUPPORTED,
			       "column %s has the type %s, which is not mapped (add it to "
			       "column.exclude.list%s)",
			       column_id(b, column), column->type.name,
			       is_included
				       ? ""
				       : ", or set include.unknown.datatypes to true to send such "
					 "columns' text as bytes, or to false to omit them");
	say_warn("column %s is omitted: its type %s is not mapped (see include.unknown.datatypes)",
		 column_id(b, column), column->type.name);
	return 0;
}

static int build_value(const struct builder *b, struct err *err)
{
	struct cdc_table *table = b->table;
	struct data_field *fields = arena_array(b->arena, table->column_count + 1, sizeof(*fields));
	struct data_schema draft = {.is_optional = true, .fields = fields};

	for (size_t i = 0; i < table->column_count; i++) {
		struct cdc_column *column = &table->columns[i];

		column->key_codec.schema = column->value_codec.schema = NULL;
		column->length_max = -1;
		if (!cdc_config_includes(b->config, CDC_INCLUDE_COLUMN, column_id(b, column)))
			continue;

		int rc = column_field(b, column, &column->value_codec, &fields[draft.field_count],
				      err);

		draft.field_count += rc == 0;
		if (rc == E_NOT_FOUND)
			rc = omit_unmapped(b, column, err);
		if (rc < 0)
			return rc;
	}
	return struct_schema(b, "Value", draft, &table->value_schema, err);
}

bool cdc_column_is_used(const struct cdc_column *column)
{
	return column->value_codec.schema || column->key_codec.schema;
}

size_t cdc_table_index_columns(const struct cdc_table *table, size_t *out)
{
	size_t count = 0;

	for (int rank = 1; rank <= CDC_INDEX_COLUMNS_MAX; rank++)
		for (size_t i = 0; i < table->column_count; i++)
			if (table->columns[i].key_rank == rank)
				out[count++] = i;
	return count;
}

/* The columns that message.key.columns names, in the order of its patterns. */
static size_t configured_columns(const struct builder *b, size_t *out)
{
	const struct cdc_rules *rules = &b->config->rules[CDC_KEY_COLUMN];
	size_t count = 0;

	for (size_t rule = 0; rule < rules->count; rule++)
		for (size_t i = 0; i < b->table->column_count; i++)
			if (cdc_config_match(b->config, CDC_KEY_COLUMN,
					     column_id(b, &b->table->columns[i])) ==
			    &rules->items[rule])
				out[count++] = i;
	return count;
}

/* A regular expression for a name. It has no backslash, which a properties file would remove. */
static const char *name_pattern(const struct builder *b, const char *name)
{
	struct text_list pattern = text_list_of(b->arena, "");

	for (; *name; name++)
		if (strchr("$|?*+()}", *name))
			text_list_add(&pattern, "[%c]", *name);
		else
			text_list_add(&pattern, "%c", strchr("\\^[]{,;:", *name) ? '.' : *name);
	return pattern.text;
}

/* Masks and exclusions apply only to values, so the default key would reveal such a column. */
static int check_default_key(const struct builder *b, size_t count, struct err *err)
{
	struct text_list names = text_list_of(b->arena, ",");
	const struct cdc_column *hidden = NULL;

	for (size_t i = 0; i < count; i++) {
		const struct cdc_column *column = &b->table->columns[b->table->key_columns[i]];

		text_list_add(&names, "%s", name_pattern(b, column->name));
		if (column->mask.data || column->hash.digest ||
		    !cdc_config_includes(b->config, CDC_INCLUDE_COLUMN, column_id(b, column)))
			hidden = column;
	}
	if (!hidden || !connect_policy->guards_keys ||
	    cdc_config_is_signal_table(b->config, b->table->id))
		return 0;
	return err_set(err, E_INVALID,
		       "column %s is masked or excluded, but the key would show it (to accept "
		       "that, add %s:%s to message.key.columns, whose tables are separated by ';'; "
		       "for a key of other columns, name those, and set REPLICA IDENTITY FULL)",
		       column_id(b, hidden), name_pattern(b, b->table->id), names.text);
}

static int build_key(const struct builder *b, struct err *err)
{
	struct cdc_table *table = b->table;
	struct data_field *fields = arena_array(b->arena, table->column_count + 1, sizeof(*fields));
	size_t count = configured_columns(b, table->key_columns);

	if (count == 0) {
		count = cdc_table_index_columns(table, table->key_columns);
		if (check_default_key(b, count, err) < 0)
			return E_INVALID;
	}
	for (size_t i = 0; i < count; i++) {
		struct cdc_column *column = &table->columns[table->key_columns[i]];
		int rc = column_field(b, column, &column->key_codec, &fields[i], err);

		if (rc == E_NOT_FOUND)
			return err_set(err, E_UNSUPPORTED,
				       "key column %s has the type %s, which is not mapped (see "
				       "include.unknown.datatypes)",
				       column_id(b, column), column->type.name);
		if (rc < 0)
			return rc;
	}
	table->key_schema = NULL;
	if (count == 0)
		return 0;
	return struct_schema(b, "Key", (struct data_schema){.fields = fields, .field_count = count},
			     &table->key_schema, err);
}

/* Their values in a copy of the table go stale after the snapshot. */
static int check_absent_column(const struct builder *b, const struct cdc_absent_column *absent,
			       struct err *err)
{
	const struct cdc_config *config = b->config;
	const char *id = arena_printf(b->arena, "%s.%s", b->table->id, absent->name);
	bool is_key = cdc_config_match(config, CDC_KEY_COLUMN, id) ||
		      (absent->is_indexed && configured_columns(b, b->table->key_columns) == 0);
	const char *remedy =
		is_key ? "give the table a replica identity without it, name that key in "
			 "message.key.columns, and add the column to column.exclude.list"
		       : "add it to column.exclude.list";

	if (config->snapshot_mode == CDC_INITIAL_ONLY ||
	    (!is_key && !cdc_config_includes(config, CDC_INCLUDE_COLUMN, id)))
		return 0;
	if (absent->is_generated && config->is_strict)
		return err_set(err, E_UNSUPPORTED, "changes lack the generated column %s (%s)", id,
			       remedy);
	say_warn("changes lack the column %s, which is generated, unpublished or renamed (%s)", id,
		 remedy);
	return 0;
}

int cdc_table_build(struct cdc_table *table, const struct cdc_config *config,
		    struct cdc_converter *converter, struct err *err)
{
	const struct builder b = {table, config, converter, converter->arena};
	const char *name = table->name;

	if (config->has_schema_in_topics)
		name = arena_printf(b.arena, "%s%s%s", table->schema, config->delimiter, name);
	table->topic =
		debezium_topic_name(&table->arena, arena_printf(b.arena, "%s%s%s", config->prefix,
								config->delimiter, name));
	table->key_columns = arena_array(&table->arena, table->column_count + 1, sizeof(size_t));
	table->envelope_schema = NULL;

	int rc = 0;

	for (size_t i = 0; rc == 0 && i < table->absent_count; i++)
		rc = check_absent_column(&b, &table->absent[i], err);
	if (rc == 0)
		rc = build_value(&b, err);
	return rc < 0 ? rc : build_key(&b, err);
}

/* ---- Rows ------------------------------------------------------------------------------------ */

static bool cell_is_null(const struct cdc_cell *cell)
{
	return !cell->text.data && !cell->is_unchanged;
}

/* The catalog is newer than a change, which may have NULL in a column that is NOT NULL by now. In a
 * partial old row, NULL also stands for a column outside the replica identity. In a whole one, only
 * the key counts, so that filling a new column adds no schema that a registry would not let the
 * final one follow. Returns whether a column has become optional. */
static bool admit_nulls(struct cdc_table *table, const struct cdc_tuple *before,
			const struct cdc_tuple *after)
{
	bool has_changed = false;

	for (size_t i = 0; i < table->column_count; i++) {
		struct cdc_column *column = &table->columns[i];
		bool is_null = after->cells && cell_is_null(&after->cells[i]);

		if (before->cells && table->logs_whole_rows && column->key_codec.schema)
			is_null |= cell_is_null(&before->cells[i]);
		if (is_null && !column->is_optional && cdc_column_is_used(column))
			has_changed = column->is_optional = true;
	}
	return has_changed;
}

static int cell_convert(const struct builder *b, struct cdc_column *column,
			const struct cdc_codec *codec, const struct cdc_cell *cell,
			struct data_value *out, struct err *err)
{
	enum cdc_failure_mode mode = b->config->conversion_failures;
	bool is_converted = true;

	b->converter->has_lost_element = false;
	if (cell->text.data)
		is_converted = cdc_convert(b->converter, codec, cell->text, out);
	else if (cell->is_unchanged)
		is_converted = cdc_convert_unchanged(b->converter, codec, out);
	else if (!column->is_optional)
		is_converted = cdc_convert_absent(b->converter, codec, out);
	else
		*out = data_value_null(codec->schema);
	if (is_converted && !b->converter->has_lost_element)
		return 0;

	const char *why = "a value that its schema cannot represent";

	if (cell->is_unchanged)
		why = "an unchanged TOAST value, for which it has no placeholder (set REPLICA "
		      "IDENTITY FULL)";
	else if (strcmp(column->type.base, "numeric") == 0 && !column->type.is_array)
		why = "a value that its schema cannot represent (decimal.handling.mode=string can, "
		      "but it changes all decimals, also in keys)";

	bool may_be_null =
		(is_converted || codec->schema->is_optional) && codec != &column->key_codec;

	if (mode == CDC_FAILURE_FAIL || !may_be_null)
		return err_set(err, E_MALFORMED, "column %s of type %s has %s; %s",
			       column_id(b, column), column->type.name, why,
			       may_be_null ? CDC_LENIENT " writes null instead"
					   : CDC_SKIPPING " skips such rows");
	if (mode == CDC_FAILURE_WARN && !column->has_warned)
		say_warn("column %s of type %s has %s; such values become null",
			 column_id(b, column), column->type.name, why);
	column->has_warned = true;
	if (!is_converted)
		*out = data_value_null(codec->schema);
	return 0;
}

/* A string's length counts UTF-16 units. */
static void value_truncate(struct data_value *value, size_t length_max)
{
	struct str rest = value->bytes;

	if (value->type == DATA_BYTES && !value->schema->logical &&
	    str_is_null(value->schema->name))
		value->bytes.len = MIN(value->bytes.len, length_max);
	for (size_t length = 0; value->type == DATA_STRING && rest.len > 0;) {
		size_t len = value->bytes.len - rest.len;
		size_t char_len = MAX(utf8_char_len((const uint8_t *)rest.data, rest.len, NULL), 1);

		rest = (struct str){rest.data + char_len, rest.len - char_len};
		length += char_len == 4 ? 2 : 1;
		if (length > length_max) {
			value->bytes.len = len;
			break;
		}
	}
}

static int value_hash(const struct builder *b, const struct cdc_column *column,
		      struct data_value *value, struct err *err)
{
	if (value->type != DATA_STRING)
		return 0;
	value->bytes = cdc_hash_text(&column->hash, value->bytes, b->arena);
	if (str_is_null(value->bytes))
		return err_set(err, E_UNSUPPORTED,
			       "OpenSSL refuses the hash algorithm of column %s",
			       column_id(b, column));
	return 0;
}

static int row_convert(const struct builder *b, const struct cdc_tuple *tuple, struct cdc_row *row,
		       struct err *err)
{
	const struct cdc_table *table = b->table;
	size_t key_count = table->key_schema ? table->key_schema->field_count : 0;
	int rc = 0;

	*row = (struct cdc_row){.value = data_value_null(table->value_schema)};
	if (!tuple->cells)
		return 0;

	struct data_value *field = arena_alloc(
		b->arena, (key_count + table->value_schema->field_count + 1) * sizeof(*field));

	if (key_count > 0)
		row->key = data_value_struct(table->key_schema, field);
	for (size_t i = 0; rc == 0 && i < key_count; i++) {
		size_t index = table->key_columns[i];
		struct cdc_column *column = &table->columns[index];

		rc = cell_convert(b, column, &column->key_codec, &tuple->cells[index], field++,
				  err);
	}
	row->value = data_value_struct(table->value_schema, field);
	for (size_t i = 0; rc == 0 && i < tuple->count; i++) {
		struct cdc_column *column = &table->columns[i];

		if (!column->value_codec.schema)
			continue;
		if (column->mask.data)
			*field = data_value_string(column->value_codec.schema, column->mask);
		else
			rc = cell_convert(b, column, &column->value_codec, &tuple->cells[i], field,
					  err);
		/* A placeholder must stay recognizable. */
		if (rc == 0 && column->hash.digest && !tuple->cells[i].is_unchanged)
			rc = value_hash(b, column, field, err);
		if (rc == 0 && column->length_max >= 0 && !tuple->cells[i].is_unchanged)
			value_truncate(field, column->length_max);
		field++;
	}
	return rc;
}

int cdc_table_convert(struct cdc_table *table, const struct cdc_config *config,
		      struct cdc_converter *converter, const struct cdc_tuple *before,
		      const struct cdc_tuple *after, struct cdc_row rows[2], struct err *err)
{
	const struct builder b = {table, config, converter, converter->arena};

	if ((before->cells && before->count != table->column_count) ||
	    (after->cells && after->count != table->column_count))
		return err_set(err, E_CORRUPT, "a row of %s does not have its %zu columns",
			       table->id, table->column_count);
	for (size_t i = 0; before->cells && after->cells && i < after->count; i++)
		if (after->cells[i].is_unchanged && before->cells[i].text.data)
			after->cells[i] = before->cells[i];

	int rc = admit_nulls(table, before, after) ? cdc_table_build(table, config, converter, err)
						   : 0;

	if (rc == 0)
		rc = row_convert(&b, before, &rows[0], err);
	return rc < 0 ? rc : row_convert(&b, after, &rows[1], err);
}
