/* Records as rows of CSV, which csv_record.h reads back.
 *
 * The columns are those given. Otherwise they are the fields of the subject's latest version, if a
 * registry's schema decodes the first value, and then that value's other fields. A given column
 * that is no field's name is a path (json_path_parse()). A value that is not a JSON object has the
 * one field "value".
 *
 * Rows are printed as they come, so a later record with another field is an error, unless the
 * columns were given. Null and a missing field are an empty cell, an object or array is its JSON,
 * and a string is quoted if it would be read back as something else. No row stands for a tombstone,
 * so that is an error too. */
#ifndef KAVKA_FORMAT_CSV_FORMAT_H
#define KAVKA_FORMAT_CSV_FORMAT_H

#include "format/formatter.h"

struct csv_format_options {
	const char *columns;    /* separated by commas; NULL: the fields */
	const char *key_column; /* the name of a first column for the key; NULL: none */
	const char *delimiter;  /* as csv_delimiter_parse() takes it; NULL: a comma */
	bool has_bom;
	bool omits_guard; /* of csv_needs_guard() */
	bool is_key_json; /* by its format, even where the key stays as it is stored */
};

/* Borrows the options' strings. NULL with E_USAGE in `err`. */
struct csv_format *csv_format_new(const struct csv_format_options *options, struct err *err);
void csv_format_free(struct csv_format *c); /* NULL is fine */

/* Prints a row, after the header if it is the first. 0, E_MALFORMED, or an error of
 * formatter_part() or serde_latest_fields(); nothing is printed on an error. */
MUST_USE int csv_format_print(struct csv_format *c, struct formatter *f,
			      const struct record_view *v, struct err *err);

/* After the last row: prints the header if no row has, and the columns were given. */
void csv_format_finish(struct csv_format *c);

int64_t csv_format_row_count(const struct csv_format *c);
/* Whether there are rows, and a column that none of their records had. */
bool csv_format_lacks_column(const struct csv_format *c);
/* The names of those columns, quoted; borrowed until the next row. */
struct str csv_format_lacking(struct csv_format *c);
/* The cells that were given an apostrophe. */
int64_t csv_format_guarded_count(const struct csv_format *c);

#include "format/csv_opts.def"

#endif
