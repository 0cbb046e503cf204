/* Rows of CSV as records. The first row names the columns, and each later row becomes a JSON object
 * with these names. One column may be the key.
 *
 * A column's type is the one given for it, else the one in the value's schema. Otherwise it is
 * number, boolean or JSON if all its cells are that or null (csv_cell.h), and else text. A column
 * is refused if that would make text of what are plainly quantities: it has a decimal fraction, or
 * only integers and numbers in another notation. Quotes make a cell text, unless the header and the
 * row have every cell quoted, as some programs always do. The digits of a number are never changed.
 *
 * So the input, or its first part, is parsed twice. The records before csv_records_rewind() have
 * the types of their own cells, and serve only for checks. */
#ifndef KAVKA_FORMAT_CSV_RECORD_H
#define KAVKA_FORMAT_CSV_RECORD_H

#include "format/csv_reader.h"
#include "format/csv_schema.h"
#include "format/record_reader.h"

struct csv_record_options {
	const char *columns;      /* the names, for input without a header row; NULL: it has one */
	const char *key_column;   /* NULL: none */
	bool keeps_key;           /* in the value too; implied if the schema has such a field */
	const char *const *types; /* NAME=TYPE, or TYPE for all other columns */
	size_t type_count;
	bool is_key_only; /* the other columns are not read */
	bool has_decimal_comma;
	bool has_delimiter;     /* it was given, not detected */
	bool is_key_json;       /* the key's format reads JSON, so the key is typed like a field */
	enum csv_type key_type; /* from the key's schema; CSV_AUTO: the type of its column */
	struct serde_root schema; /* of the value */
};

struct csv_records {
	struct csv_record_options options;
	struct arena arena;
	struct csv_column *columns; /* NULL until they are known */
	size_t column_count;
	const struct csv_column *key; /* NULL: none */
	bool is_header_quoted;
	bool has_header, has_records, has_short_row; /* in this pass */
	bool is_rewound;
	bool infers_types;    /* until it does, even the first pass gives final records */
	bool has_quoted_text; /* in the current row, quoting marks text as opposed to numbers */
	struct out value, key_json;
	/* Something that was accepted but may be a mistake, once for each kind. The caller
	 * prints it and sets it to NULL. */
	const char *warning;
	bool is_loss; /* that warning is of cells that may be missing */
	unsigned warned;
};

/* Borrows what the options point to. 0 or E_USAGE; fini is needed in either case. */
MUST_USE int csv_records_init(struct csv_records *r, const struct csv_record_options *options,
			      struct err *err);
void csv_records_fini(struct csv_records *r);

/* 1 with a record that borrows from `row` and `r`; 0 for a header row; E_MALFORMED with the line,
 * or E_USAGE if the options name a column that the header lacks. */
MUST_USE int csv_records_parse(struct csv_records *r, const struct csv_row *row,
			       struct line_record *out, struct err *err);
/* Fixes the columns' types by the rows so far, and expects the input again from its start.
 * E_MALFORMED if a column is refused. */
MUST_USE int csv_records_rewind(struct csv_records *r, struct err *err);

#endif
