/* CSV (RFC 4180) as spreadsheets save it, split into rows and cells.
 *
 *	csv_reader_init(&r, &options);
 *	while ((rc = csv_reader_next(&r, &row, &err)) != 0)
 *		if (rc == E_AGAIN)
 *			csv_reader_feed(&r, block);	// or csv_reader_end(&r)
 *	csv_reader_fini(&r);
 *
 * The input is text (base/text_decoder.h). Rows end at LF, CR LF or CR; within quotes these are
 * kept as they are. A quote in the middle of an unquoted cell is text. Rows whose cells are all
 * empty and unquoted are skipped.
 *
 * The delimiter is the one given, or that of a first line "sep=X", or the first of TAB, semicolon,
 * comma and | that the first row has outside quotes. Unless it is TAB, a later one that the row has
 * more often is an error; in a row of data, also one that it has as often. If a space follows each
 * delimiter of that row, spaces before a cell are skipped throughout.
 *
 * The result does not depend on how the input is split into blocks. Time is linear; memory is
 * bounded by one row and one block. No I/O. */
#ifndef KAVKA_FORMAT_CSV_READER_H
#define KAVKA_FORMAT_CSV_READER_H

#include "base/buf.h"
#include "base/err.h"

struct csv_reader_options {
	char delimiter;     /* 0: detected */
	int64_t skip_lines; /* before the first row */
	bool lacks_header;  /* the first row is data */
	size_t row_bytes_max;
};

struct csv_cell {
	struct str text; /* terminated, but may contain NUL */
	bool is_quoted;
};

struct csv_row {
	const struct csv_cell *cells;
	size_t count;
	struct str text;         /* of all cells, with their terminators */
	int64_t line, last_line; /* from 1 */
	bool lacks_line_end;
};

enum csv_state { CSV_CELL_START, CSV_UNQUOTED, CSV_QUOTED, CSV_QUOTE_SEEN, CSV_CLOSED };

struct csv_reader {
	struct csv_reader_options options; /* `delimiter` is set once a row was returned */

	/* UTF-8 that is not parsed yet, from `pos` on */
	struct out input;
	size_t pos;
	int64_t line; /* of `pos` */
	bool is_after_cr, is_past_signature, is_at_end;

	/* inspection of the first row */
	size_t sniff_len;
	bool sniff_is_quoted, knows_dialect, skips_spaces;

	/* the current row */
	enum csv_state state;
	struct out text;
	struct csv_cell *cells;
	size_t cell_count, cell_cap, cell_pos;
	int64_t row_line, quote_line;
	bool is_returned;
};

void csv_reader_init(struct csv_reader *r, const struct csv_reader_options *options);
void csv_reader_fini(struct csv_reader *r);

/* Copies the text. */
void csv_reader_feed(struct csv_reader *r, struct str text);
void csv_reader_end(struct csv_reader *r);

/* 1 with a row, borrowed until the next call; 0 at the end; E_AGAIN if more input is needed. After
 * E_MALFORMED or E_TOO_LARGE, whose message names the line, the reader can only be finished. */
MUST_USE int csv_reader_next(struct csv_reader *r, struct csv_row *row, struct err *err);
/* Whether bytes were fed that are in no returned row. */
bool csv_reader_has_input(const struct csv_reader *r);

/* Parses --delimiter: one character, "\t" or "tab"; NULL gives 0. 0 or E_USAGE. */
MUST_USE int csv_delimiter_parse(const char *text, char *delimiter, struct err *err);
/* Parses --columns, itself a row with commas. The cells are in `arena`. 0 or E_USAGE. */
MUST_USE int csv_columns_parse(const char *text, struct arena *arena, struct csv_row *row,
			       struct err *err);

#endif
