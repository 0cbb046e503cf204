#include "format/csv_record.h"

#include "base/affix.h"
#include "base/calendar.h"
#include "base/map.h"
#include "base/utf8.h"
#include "json/write.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#define TITLE_HINT "--skip-lines N skips lines above the header"
/* Longer text is not examined for a decimal comma. */
#define NUMBER_LEN_MAX 128

/* The numbers in a header that are taken for years. */
#define YEAR_MIN 1900
#define YEAR_MAX 2100

enum csv_warning { WARN_SHORT_ROW, WARN_DECIMAL_COMMA, WARN_REPEATED_HEADER };

/* What a cell tells of its column's type. A refusal quotes a column's first and last kind. */
enum cell_kind {
	CELL_FRACTION,
	CELL_INTEGER,
	CELL_BOOLEAN,
	CELL_JSON,
	CELL_NOTATION, /* a number in another notation, which is text: 1,250 or $12.50 */
	CELL_TEXT,     /* also 01234, and an integer beyond 2^53 */
	CELL_NULL,     /* such as NA, which is text in a column of text */
	CELL_KIND_COUNT,
};
#define KIND(name) (1u << CELL_##name)

struct csv_column {
	struct map_node node;
	struct str name;   /* terminated; empty: the column must be empty too */
	struct str member; /* "NAME": */
	struct csv_field field;
	bool is_in_value;
	bool is_typed; /* by an option */
	/* If neither an option nor the schema gives a type */
	enum csv_type type; /* of all cells; CSV_AUTO: not fixed yet */
	unsigned kinds;     /* of KIND() */
	struct {
		int64_t line;
		const char *text;
	} first_cells[CELL_KIND_COUNT];
};

static const char *const csv_type_names[] = {[CSV_AUTO] = "auto",
					     [CSV_STRING] = "string",
					     [CSV_NUMBER] = "number",
					     [CSV_BOOLEAN] = "boolean",
					     [CSV_JSON] = "json"};

/* True the first time. */
static bool csv_warns(struct csv_records *r, enum csv_warning kind)
{
	if (r->warning || r->warned & 1u << kind)
		return false;
	r->warned |= 1u << kind;
	r->is_loss = kind == WARN_SHORT_ROW;
	return true;
}

static struct str csv_trim(struct str text)
{
	while (text.len > 0 && (text.data[0] == ' ' || text.data[0] == '\t'))
		text = (struct str){text.data + 1, text.len - 1};
	while (text.len > 0 && (text.data[text.len - 1] == ' ' || text.data[text.len - 1] == '\t'))
		text.len--;
	return text;
}

/* ---- Columns ------------------------------------------------------------------------------ */

/* Files that were concatenated have a byte order mark in each header. */
static struct str csv_name_of(const struct csv_cell *cell)
{
	struct str name = utf8_without_bom(cell->text);

	return csv_unguard(cell->is_quoted ? name : csv_trim(name));
}

static bool csv_is_all_quoted(const struct csv_row *row)
{
	for (size_t i = 0; i < row->count; i++)
		if (!row->cells[i].is_quoted && row->cells[i].text.len > 0)
			return false;
	return true;
}

/* By its exact name, else in any letter case. NULL with E_USAGE in `err`. */
static struct csv_column *csv_find(struct csv_records *r, struct str name, const char *option,
				   struct err *err)
{
	struct csv_column *similar = NULL;
	struct out names;

	for (size_t i = 0; name.len > 0 && i < r->column_count; i++) {
		struct csv_column *c = &r->columns[i];

		if (str_eq(c->name, name))
			return c;
		if (!similar && str_eq_nocase(c->name, name))
			similar = c;
	}
	if (similar)
		return similar;
	out_init(&names, ERR_TEXT_MAX / 2);
	for (size_t i = 0; i < r->column_count && !names.failed; i++)
		out_printf(&names, "%s'%s'", i > 0 ? ", " : "", r->columns[i].name.data);
	err_set(err, E_USAGE, "--%s: no column '%.*s' among %.*s%s", option, STR(name),
		(int)names.len, (const char *)names.data, names.failed ? ", ..." : "");
	if (err && !r->options.columns)
		err_set(err, E_USAGE, "%s (" TITLE_HINT ")", arena_strdup(&r->arena, err->text));
	out_fini(&names);
	return NULL;
}

/* The TYPE of NAME=TYPE, or -1. *name is null without a NAME. */
static int csv_type_of(const char *option, struct str *name)
{
	const char *equals = strrchr(option, '=');

	*name = equals ? (struct str){option, (size_t)(equals - option)} : STR_NULL;
	for (size_t i = 0; i < ARRAY_LEN(csv_type_names); i++)
		if (strcasecmp(equals ? equals + 1 : option, csv_type_names[i]) == 0)
			return (int)i;
	return -1;
}

static void csv_set_type(struct csv_column *c, enum csv_type type)
{
	/* A column of times may have numbers beside its text, as an export does for a time that has
	 * no readable form. */
	if (type != CSV_NUMBER || c->field.type != CSV_TEMPORAL)
		c->field.type = type;
	c->is_typed = true;
}

static int csv_apply_options(struct csv_records *r, struct err *err)
{
	const struct csv_record_options *o = &r->options;
	struct csv_column *c;
	struct str name;

	for (size_t i = 0; i < o->type_count; i++) {
		int type = csv_type_of(o->types[i], &name);

		for (size_t k = 0; str_is_null(name) && k < r->column_count; k++)
			csv_set_type(&r->columns[k], (enum csv_type)type);
	}
	for (size_t i = 0; i < o->type_count; i++) {
		int type = csv_type_of(o->types[i], &name);

		if (str_is_null(name))
			continue;
		c = csv_find(r, name, "column-type", err);
		if (!c)
			return E_USAGE;
		csv_set_type(c, (enum csv_type)type);
	}
	if (!o->key_column)
		return 0;
	c = csv_find(r, str_of(o->key_column), "key-column", err);
	if (!c)
		return E_USAGE;
	c->is_in_value = o->keeps_key || c->field.is_declared;
	r->key = c;
	return 0;
}

static int csv_read_header(struct csv_records *r, const struct csv_row *row, struct err *err)
{
	struct map names = {0};
	int rc = 0;

	r->columns = arena_array(&r->arena, row->count, sizeof(*r->columns));
	r->column_count = row->count;
	r->is_header_quoted = csv_is_all_quoted(row);
	for (size_t i = 0; rc == 0 && i < row->count; i++) {
		struct csv_column *c = &r->columns[i];

		c->name = str_dup(&r->arena, csv_name_of(&row->cells[i]));
		c->is_in_value = c->name.len > 0;
		if (!c->is_in_value)
			continue;
		if (map_get(&names, c->name.data, c->name.len))
			rc = err_set(err, E_MALFORMED, "two columns are named '%s'", c->name.data);
		else
			map_put(&names, &c->node, c->name.data, c->name.len);
		c->field = csv_schema_field(&r->options.schema, c->name);
		out_reset(&r->value);
		json_write_string(&r->value, c->name);
		out_byte(&r->value, ':');
		c->member = str_dup(&r->arena, (struct str){(char *)r->value.data, r->value.len});
	}
	map_fini(&names);
	return rc < 0 ? rc : csv_apply_options(r, err);
}

int csv_records_init(struct csv_records *r, const struct csv_record_options *options,
		     struct err *err)
{
	struct csv_row names;
	struct str name;
	int rc;

	*r = (struct csv_records){.options = *options};
	arena_init(&r->arena);
	out_init(&r->value, SIZE_MAX / 2);
	out_init(&r->key_json, SIZE_MAX / 2);
	for (size_t i = 0; i < options->type_count; i++)
		if (csv_type_of(options->types[i], &name) < 0)
			return err_set(err, E_USAGE,
				       "--column-type %s: the types are string, number, boolean, "
				       "json and auto",
				       options->types[i]);
	if (!options->columns)
		return 0;
	rc = csv_columns_parse(options->columns, &r->arena, &names, err);
	if (rc == 0)
		rc = csv_read_header(r, &names, err);
	r->is_header_quoted = r->has_header = true;
	return rc == E_MALFORMED ? err_add(err, E_USAGE, "--columns") : rc;
}

void csv_records_fini(struct csv_records *r)
{
	arena_fini(&r->arena);
	out_fini(&r->value);
	out_fini(&r->key_json);
}

/* ---- Cells -------------------------------------------------------------------------------- */

/* Exchanges commas and points, in `buffer`. A point then makes the text an invalid number. */
static struct str csv_swap_separators(struct str text, char buffer[NUMBER_LEN_MAX])
{
	if (text.len > NUMBER_LEN_MAX)
		return text;
	for (size_t i = 0; i < text.len; i++)
		buffer[i] = (char)(text.data[i] == ','   ? '.'
				   : text.data[i] == '.' ? ','
							 : text.data[i]);
	return (struct str){buffer, text.len};
}

/* A column that is declared numeric may also have +5, 007 and .5. */
static bool csv_write_number(struct out *out, struct str text)
{
	size_t begin = out->len, i = 0;

	if (text.len > 1 && text.data[0] == '-')
		out_byte(out, (uint8_t)text.data[i++]);
	else if (text.len > 1 && text.data[0] == '+' && text.data[1] != '-')
		i++;
	while (i + 1 < text.len && text.data[i] == '0' && isdigit((uint8_t)text.data[i + 1]))
		i++;
	if (text.data[i] == '.')
		out_byte(out, '0');
	out_bytes(out, text.data + i, text.len - i);
	return csv_is_number((struct str){(const char *)out->data + begin, out->len - begin});
}

/* Of any size, and also with leading zeros. */
static bool csv_is_integer(struct str text)
{
	str_skip(&text, STR_LIT("-"));
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < '0' || text.data[i] > '9')
			return false;
	return text.len > 0;
}

static bool csv_has_decimal_comma(struct str text)
{
	char buffer[NUMBER_LEN_MAX];

	return memchr(text.data, ',', text.len) &&
	       csv_infer(csv_swap_separators(text, buffer)) == CSV_NUMBER;
}

static enum cell_kind csv_cell_kind(const struct csv_records *r, const struct csv_cell *cell)
{
	const struct str text = cell->is_quoted ? cell->text : csv_trim(cell->text);
	const bool expects_comma = r->options.has_decimal_comma;
	const enum csv_type type = csv_infer(text);

	if (type == CSV_JSON)
		return CELL_JSON;
	if (type == CSV_STRING && csv_has_decimal_comma(text))
		return expects_comma ? CELL_FRACTION : CELL_NOTATION;
	/* Quotes mark text, except where a comma may have required them. Python writes a missing
	 * number as "". */
	if (cell->is_quoted && r->has_quoted_text && text.len > 0 && !strchr(text.data, ','))
		return CELL_TEXT;
	if (type == CSV_BOOLEAN)
		return CELL_BOOLEAN;
	if (csv_is_integer(text))
		return type == CSV_NUMBER ? CELL_INTEGER : CELL_TEXT;
	if (type == CSV_NUMBER)
		return expects_comma && memchr(text.data, '.', text.len) ? CELL_NOTATION
									 : CELL_FRACTION;
	if (csv_is_null_word(text))
		return CELL_NULL;
	if (isalpha((uint8_t)text.data[0]))
		return CELL_TEXT;
	return csv_is_number(text) || csv_resembles_number(text) ? CELL_NOTATION : CELL_TEXT;
}

/* The type of a column with cells of these kinds. */
static enum csv_type csv_type_of_kinds(unsigned kinds)
{
	switch (kinds & ~KIND(NULL)) {
	case KIND(INTEGER):
	case KIND(FRACTION):
	case KIND(INTEGER) | KIND(FRACTION): return CSV_NUMBER;
	case KIND(BOOLEAN): return CSV_BOOLEAN;
	case KIND(JSON): return CSV_JSON;
	default: return CSV_STRING;
	}
}

/* Names two cells that differ in type. */
static int csv_refuse_column(const struct csv_column *c, struct err *err)
{
	static const char *const words[] = {[CELL_FRACTION] = "a decimal fraction",
					    [CELL_INTEGER] = "a number",
					    [CELL_BOOLEAN] = "a boolean",
					    [CELL_JSON] = "JSON",
					    [CELL_NOTATION] = "another notation",
					    [CELL_TEXT] = "text",
					    [CELL_NULL] = "text"};
	const int one = __builtin_ctz(c->kinds);
	int other = CELL_TEXT;

	while (other > one && !(c->kinds >> other & 1))
		other--;
	if (other == one)
		other = CELL_NULL;

	const char *text = c->first_cells[other].text;

	return err_set(err, E_MALFORMED,
		       "column '%s' has %s in line %" PRId64 " ('%s') and %s in line %" PRId64
		       " ('%s'): give %s--column-type '%s=string', or auto to type each cell",
		       c->name.data, words[one], c->first_cells[one].line, c->first_cells[one].text,
		       words[other], c->first_cells[other].line, text,
		       other == CELL_NOTATION && csv_has_decimal_comma(str_of(text))
			       ? "--decimal-comma if that is a decimal fraction, else "
			       : "",
		       c->name.data);
}

static int csv_fix_type(struct csv_column *c, struct err *err)
{
	const enum csv_type type = csv_type_of_kinds(c->kinds);
	const bool has_quantities = c->kinds & KIND(FRACTION) ||
				    (c->kinds & ~KIND(NULL)) == (KIND(INTEGER) | KIND(NOTATION));

	if ((type == CSV_STRING && has_quantities) || (c->type != CSV_AUTO && type != c->type))
		return csv_refuse_column(c, err);
	c->type = type;
	return 0;
}

/* The type of a cell in a column whose type is inferred, or E_MALFORMED. */
static int csv_infer_cell(struct csv_records *r, const struct csv_row *row, size_t index,
			  struct err *err)
{
	struct csv_column *c = &r->columns[index];
	const struct str text = row->cells[index].text;
	const enum cell_kind kind = csv_cell_kind(r, &row->cells[index]);

	if (c->is_typed || c->field.is_declared)
		return (int)csv_type_of_kinds(1u << kind);
	if (!(c->kinds >> kind & 1)) {
		r->infers_types = true;
		c->kinds |= 1u << kind;
		c->first_cells[kind].line = row->line;
		c->first_cells[kind].text = arena_printf(&r->arena, "%.30s", text.data);
		if (r->is_rewound && csv_fix_type(c, err) < 0)
			return E_MALFORMED;
	}
	if ((c->kinds & ~KIND(NULL)) == KIND(NOTATION) && csv_has_decimal_comma(text) &&
	    csv_warns(r, WARN_DECIMAL_COMMA))
		r->warning = arena_printf(&r->arena,
					  "line %" PRId64 ": '%s' in column '%s' is taken as text "
					  "(--decimal-comma makes it a number)",
					  row->line, text.data, c->name.data);
	return (int)(r->is_rewound ? c->type : csv_type_of_kinds(1u << kind));
}

static bool csv_write_boolean(struct out *out, struct str text)
{
	bool is_true = str_is(text, "1") || str_is_nocase(text, "true");

	out_text(out, is_true ? "true" : "false");
	return is_true || str_is(text, "0") || str_is_nocase(text, "false");
}

static bool csv_is_inferred(enum csv_type type)
{
	return type == CSV_AUTO || type == CSV_UNION;
}

/* Avro and Protobuf have these as JSON strings. */
static bool csv_is_nonfinite(struct str text)
{
	return str_is(text, "NaN") || str_is(text, "Infinity") || str_is(text, "-Infinity");
}

static bool csv_begins_temporal(struct str text)
{
	struct calendar_time t = {0};

	return calendar_take_date(&text, &t) || calendar_take_time(&text, &t);
}

/* The type of one cell in a column of this type, or E_MALFORMED. */
static int csv_cell_type(struct csv_records *r, const struct csv_row *row, size_t index,
			 enum csv_type type, struct err *err)
{
	const struct csv_cell *cell = &row->cells[index];
	bool is_text = cell->is_quoted && r->has_quoted_text;

	if (type == CSV_REAL)
		return csv_is_nonfinite(csv_unguard(cell->text)) ? CSV_STRING : CSV_NUMBER;
	if (type == CSV_TEMPORAL)
		return csv_begins_temporal(csv_trim(cell->text)) ? CSV_TEMPORAL : CSV_NUMBER;
	if (!csv_is_inferred(type))
		return (int)type;
	if (type == CSV_UNION && !is_text && csv_is_number(cell->text) &&
	    !strpbrk(cell->text.data, ".eE"))
		return CSV_NUMBER;
	if (type == CSV_UNION)
		return (int)csv_type_of_kinds(1u << csv_cell_kind(r, cell));
	return csv_infer_cell(r, row, index, err);
}

/* Appends the JSON of a cell that is not empty. */
static int csv_write_cell(struct csv_records *r, const struct csv_row *row, size_t index,
			  enum csv_type column_type, bool is_nullable, struct out *out,
			  struct err *err)
{
	const struct csv_column *c = &r->columns[index];
	const struct csv_cell *cell = &row->cells[index];
	bool is_comma = r->options.has_decimal_comma;
	struct str text = csv_trim(cell->text);
	int type = csv_cell_type(r, row, index, column_type, err);
	char buffer[NUMBER_LEN_MAX];
	const char *wanted = NULL;

	if (type < 0)
		return type;
	if (type == CSV_STRING)
		json_write_string(out, csv_unguard(cell->text));
	else if (is_nullable && csv_is_null_word(text))
		out_text(out, "null");
	else if (column_type == CSV_TEMPORAL && type == CSV_NUMBER && !c->is_typed)
		wanted = "a date or time";
	else if (type == CSV_TEMPORAL)
		json_write_string(out, text);
	else if (type == CSV_JSON && json_write_compact(out, text, NULL) < 0)
		wanted = "JSON";
	else if (type == CSV_BOOLEAN && !csv_write_boolean(out, text))
		wanted = "true or false";
	else if (type == CSV_NUMBER &&
		 !csv_write_number(out, is_comma ? csv_swap_separators(text, buffer) : text))
		wanted = !is_comma && strchr(text.data, ',') ? "a number (see --decimal-comma)"
							     : "a number";
	if (wanted && column_type == CSV_TEMPORAL)
		return err_set(err, E_MALFORMED,
			       "column '%s': '%.80s' is not a date or time as in 2026-08-01 "
			       "17:30:00 (--column-type '%s=number' takes numbers in the schema's "
			       "unit)",
			       c->name.data, cell->text.data, c->name.data);
	return wanted ? err_set(err, E_MALFORMED, "column '%s': '%.80s' is not %s", c->name.data,
				cell->text.data, wanted)
		      : 0;
}

/* Has the row no value for this column? In a column of text, "" is a value. */
static bool csv_is_empty(const struct csv_records *r, const struct csv_row *row, size_t index,
			 enum csv_type type)
{
	if (index >= row->count)
		return true;
	if (type != CSV_STRING && !csv_is_inferred(type))
		return csv_trim(row->cells[index].text).len == 0;
	return row->cells[index].text.len == 0 &&
	       !(row->cells[index].is_quoted && r->has_quoted_text);
}

static int csv_write_member(struct csv_records *r, const struct csv_row *row, size_t index,
			    struct err *err)
{
	const struct csv_column *c = &r->columns[index];
	bool is_empty = csv_is_empty(r, row, index, c->field.type);

	if (is_empty && c->field.empty == CSV_EMPTY_OMITTED)
		return 0;
	if (r->value.len > 1)
		out_byte(&r->value, ',');
	out_bytes(&r->value, c->member.data, c->member.len);
	if (!is_empty)
		return csv_write_cell(r, row, index, c->field.type,
				      c->field.empty == CSV_EMPTY_NULL, &r->value, err);
	out_text(&r->value, c->field.empty == CSV_EMPTY_STRING ? "\"\"" : "null");
	return 0;
}

static int csv_read_key(struct csv_records *r, const struct csv_row *row, struct slice *key,
			struct err *err)
{
	size_t index = (size_t)(r->key - r->columns);
	enum csv_type type =
		r->options.key_type == CSV_AUTO ? r->key->field.type : r->options.key_type;
	struct str text;
	int rc;

	if (csv_is_empty(r, row, index, type))
		return 0;
	if (!r->options.is_key_json) {
		text = csv_unguard(row->cells[index].text);
		*key = (struct slice){.data = (const uint8_t *)text.data, .len = text.len};
		return 0;
	}
	out_reset(&r->key_json);
	rc = csv_write_cell(r, row, index, type, false, &r->key_json, err);
	*key = (struct slice){.data = r->key_json.data, .len = r->key_json.len};
	return rc;
}

/* ---- Rows --------------------------------------------------------------------------------- */

/* NUL in a header means a wider encoding, such as UTF-32. */
static int csv_check_encoding(const struct csv_row *row, bool is_header, struct err *err)
{
	if (!is_header && utf8_is_valid(row->text))
		return 0;
	for (size_t i = 0; i < row->count; i++)
		if (!utf8_is_valid(row->cells[i].text) ||
		    (is_header && strlen(row->cells[i].text.data) < row->cells[i].text.len))
			return err_set(err, E_MALFORMED,
				       "column %zu is not UTF-8: give the file's encoding, such as "
				       "--encoding windows-1252 or utf-16",
				       i + 1);
	return 0;
}

/* Rejects data in an unnamed column, which would otherwise be lost. */
static int csv_check_width(struct csv_records *r, const struct csv_row *row, struct err *err)
{
	for (size_t i = 0; i < row->count; i++) {
		if (row->cells[i].text.len == 0 ||
		    (i < r->column_count && r->columns[i].name.len > 0))
			continue;
		if (i < r->column_count)
			return err_set(err, E_MALFORMED,
				       "column %zu has data but no name (" TITLE_HINT
				       ", and --columns names the columns)",
				       i + 1);
		return err_set(err, E_MALFORMED,
			       "%zu cells, but the header has %zu (quote cells that contain the "
			       "delimiter; " TITLE_HINT ")",
			       row->count, r->column_count);
	}
	if (row->count >= r->column_count || r->columns[row->count].name.len == 0)
		return 0;
	/* Some programs omit the empty cells at the end of each row. */
	if (row->lacks_line_end && !r->has_short_row)
		return err_set(err, E_MALFORMED,
			       "the input is truncated after %zu of %zu cells (if the row is "
			       "complete, end it with a line break)",
			       row->count, r->column_count);
	r->has_short_row = true;
	if (csv_warns(r, WARN_SHORT_ROW))
		r->warning =
			arena_printf(&r->arena,
				     "line %" PRId64 " has %zu of %zu cells; missing cells are "
				     "taken as empty",
				     row->line, row->count, r->column_count);
	return 0;
}

static bool csv_repeats_header(struct csv_records *r, const struct csv_row *row)
{
	if (row->count != r->column_count || row->count < 2)
		return false;
	for (size_t i = 0; i < row->count; i++)
		if (!str_eq(csv_name_of(&row->cells[i]), r->columns[i].name))
			return false;
	if (csv_warns(r, WARN_REPEATED_HEADER))
		r->warning = arena_printf(
			&r->arena, "line %" PRId64 " repeats the header; such rows are skipped",
			row->line);
	return true;
}

/* 2026-08-01, 8/1/26, 1. 8. 2026, 01-Aug-26 or Aug 1, 2026. A time may follow. */
static bool csv_begins_with_date(const char *text)
{
	static const char *const formats[] = {"%d-%b-%y", "%d %b %y", "%b %d, %y"};
	struct tm date = {};
	char digit[2];

	for (size_t i = 0; i < ARRAY_LEN(formats); i++)
		if (strptime(text, formats[i], &date))
			return true;
	return sscanf(text, "%*4[0-9]%*1[-./] %*2[0-9]%*1[-./] %1[0-9]", digit) == 1;
}

/* A date, or a number such as 007, 12,5 or $12. A quantile such as 25% is a usual name. `name` is
 * terminated. */
static bool csv_resembles_data(struct str name)
{
	const bool is_quantile = strchr(name.data, '%') && !strpbrk(name.data, ".,");

	return csv_is_number(name) || (csv_resembles_number(name) && !is_quantile) ||
	       csv_begins_with_date(name.data);
}

/* The column's name as a number; -1 if it is none, or if there is no such column. */
static long csv_name_number(const struct csv_records *r, size_t index)
{
	if (index >= r->column_count || !csv_is_integer(r->columns[index].name))
		return -1;
	return strtol(r->columns[index].name.data, NULL, 10);
}

static bool csv_are_years(long left, long right)
{
	return MIN(left, right) >= YEAR_MIN && MAX(left, right) <= YEAR_MAX &&
	       (left < right || left == right + 1);
}

/* Whether a number may name this column: its neighbors make it one of a series of years, or of a
 * count from 0 or 1. A single number is more likely an id or a year of birth. */
static bool csv_is_label(const struct csv_records *r, size_t i)
{
	const long left = csv_name_number(r, i - 1), n = csv_name_number(r, i);
	const long right = csv_name_number(r, i + 1);

	if (left >= 0)
		return (n > 0 && n - 1 == left) || csv_are_years(left, n);
	return ((n == 0 || n == 1) && right == n + 1) || csv_are_years(n, right);
}

/* Without a header, the first row of data would be lost. A name that an option or the schema has
 * proves that the row is a header. */
static int csv_read_first_row(struct csv_records *r, const struct csv_row *row, struct err *err)
{
	const int rc = r->columns ? 0 : csv_read_header(r, row, err);
	const char *data = NULL;

	r->has_header = true;
	for (size_t i = 0; rc == 0 && i < r->column_count; i++) {
		const struct csv_column *c = &r->columns[i];

		if (c->is_typed || c->field.is_declared || c == r->key)
			return 0;
		if (!data && csv_resembles_data(c->name) && !csv_is_label(r, i))
			data = c->name.data;
	}
	if (!data)
		return rc;
	return err_set(err, E_MALFORMED,
		       "'%.40s' in the header looks like data: give --columns if this row is data, "
		       "else that column's type, as in --column-type '%s=number'",
		       data, data);
}

static bool csv_is_blank(const struct csv_row *row)
{
	for (size_t i = 0; i < row->count; i++)
		if (row->cells[i].text.len > 0)
			return false;
	return true;
}

/* If the delimiter was taken from a title or from a cell's text, the rows would pass for single
 * cells. Where one column is expected, only a title above the first row is suspected. */
static int csv_check_delimiter(const struct csv_records *r, const struct csv_row *row,
			       struct err *err)
{
	const struct csv_cell *cell = &row->cells[0];
	bool is_expected = r->column_count == 1 && (r->has_records || r->options.columns);

	if (is_expected || row->count > 1 || r->options.has_delimiter || cell->is_quoted ||
	    !strpbrk(cell->text.data, "\t;,|"))
		return 0;
	return err_set(err, E_MALFORMED,
		       "this row seems to have another delimiter than the first "
		       "(" TITLE_HINT "; otherwise give --delimiter)");
}

static int csv_read_row(struct csv_records *r, const struct csv_row *row, struct line_record *out,
			struct err *err)
{
	int rc;

	r->has_quoted_text = !r->is_header_quoted || !csv_is_all_quoted(row);
	if ((!r->has_quoted_text && csv_is_blank(row)) || csv_repeats_header(r, row))
		return 0;
	rc = csv_check_delimiter(r, row, err);
	if (rc == 0)
		rc = csv_check_width(r, row, err);
	r->has_records = true;
	out_reset(&r->value);
	out_byte(&r->value, '{');
	for (size_t i = 0; rc == 0 && i < r->column_count; i++)
		if (r->columns[i].is_in_value && !r->options.is_key_only)
			rc = csv_write_member(r, row, i, err);
	out_byte(&r->value, '}');
	*out = (struct line_record){.partition = -1,
				    .timestamp = NO_TIMESTAMP,
				    .value = {.data = r->value.data, .len = r->value.len}};
	if (rc == 0 && r->key)
		rc = csv_read_key(r, row, &out->key, err);
	return rc < 0 ? rc : 1;
}

int csv_records_parse(struct csv_records *r, const struct csv_row *row, struct line_record *out,
		      struct err *err)
{
	int rc = csv_check_encoding(row, !r->has_header, err);

	if (rc == 0 && r->has_header)
		rc = csv_read_row(r, row, out, err);
	else if (rc == 0 && !csv_is_blank(row))
		rc = csv_read_first_row(r, row, err);
	return rc == E_MALFORMED ? err_add(err, rc, "line %" PRId64, row->line) : rc;
}

int csv_records_rewind(struct csv_records *r, struct err *err)
{
	r->is_rewound = true;
	r->has_header = r->options.columns != NULL;
	r->has_records = r->has_short_row = false;
	r->warning = NULL;
	r->warned = 0;
	for (size_t i = 0; i < r->column_count; i++)
		if (r->columns[i].kinds && csv_fix_type(&r->columns[i], err) < 0)
			return E_MALFORMED;
	return 0;
}
