/* Records as rows of CSV, which csv_record.h reads back.
 *
 * The columns are those given, or the fields of the first value. A value that is not a JSON object
 * has the one field "value". Rows are printed as they come, so a later record with another field is
 * an error, unless the columns were given. Null and a missing field are an empty cell, an object or
 * array is its JSON, and a string is quoted if it would be read back as something else. */
#ifndef KAVKA_FORMAT_CSV_FORMAT_H
#define KAVKA_FORMAT_CSV_FORMAT_H

#include "format/formatter.h"

struct csv_format_options {
	const char *columns;    /* separated by commas; NULL: the fields of the first value */
	const char *key_column; /* the name of a first column for the key; NULL: none */
	const char *delimiter;  /* as csv_delimiter_parse() takes it; NULL: a comma */
	bool has_bom;
	bool is_key_json; /* its format decodes the key to JSON */
};

/* Borrows the options' strings. NULL with E_USAGE in `err`. */
struct csv_format *csv_format_new(const struct csv_format_options *options, struct err *err);
void csv_format_free(struct csv_format *c); /* NULL is fine */

/* Prints a row, after the header if it is the first. 0, E_MALFORMED or an error of
 * formatter_part(); nothing is printed on an error. */
MUST_USE int csv_format_print(struct csv_format *c, struct formatter *f,
			      const struct record_view *v, struct err *err);

/* After the last row: names the columns that no record had, which may be mistyped. NULL if there
 * are none, or if `c` is NULL. */
const char *csv_format_warning(struct csv_format *c);
/* The rows that stand for a deleted key. 0 if `c` is NULL. */
int64_t csv_format_tombstone_count(const struct csv_format *c);

#include "format/csv_opts.def"

#endif
