#include "format/csv_reader.h"

#include "base/affix.h"
#include "base/byte_block.h"
#include "base/mem.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

/* Enough to recognize a workbook. */
#define SIGNATURE_BYTES 4

void csv_reader_init(struct csv_reader *r, const struct csv_reader_options *options)
{
	*r = (struct csv_reader){.options = *options, .line = 1, .is_returned = true};
	out_init(&r->input, SIZE_MAX / 2);
	out_init(&r->text, SIZE_MAX / 2);
}

void csv_reader_fini(struct csv_reader *r)
{
	out_fini(&r->input);
	out_fini(&r->text);
	free(r->cells);
}

void csv_reader_feed(struct csv_reader *r, struct str text)
{
	if (r->pos > 0)
		memmove(r->input.data, r->input.data + r->pos, r->input.len - r->pos);
	r->input.len -= r->pos;
	r->pos = 0;
	out_bytes(&r->input, text.data, text.len);
}

void csv_reader_end(struct csv_reader *r)
{
	r->is_at_end = true;
}

/* ---- The dialect -------------------------------------------------------------------------- */

static struct str csv_unparsed(const struct csv_reader *r)
{
	return r->input.data
		       ? (struct str){(const char *)r->input.data + r->pos, r->input.len - r->pos}
		       : STR_LIT("");
}

static bool csv_is_line_end(char c)
{
	return c == '\n' || c == '\r';
}

/* Consumes one byte. CR LF counts as one line end. */
static void csv_advance(struct csv_reader *r)
{
	uint8_t c = r->input.data[r->pos++];

	r->line += c == '\r' || (c == '\n' && !r->is_after_cr);
	r->is_after_cr = c == '\r';
}

static int csv_too_large(const struct csv_reader *r, bool is_quoted, int64_t line, struct err *err)
{
	return err_set(err, E_TOO_LARGE, "line %" PRId64 ": %s %zu bytes", line,
		       is_quoted ? "a quote is not closed within" : "the row is longer than",
		       r->options.row_bytes_max);
}

/* Follows quoting without knowing the delimiter: a quote opens a cell after anything that may be
 * one, and after a closing quote, where the two are an escaped quote. */
static bool csv_is_quoted_at(struct str row, size_t i, bool was_quoted)
{
	if (row.data[i] != '"')
		return was_quoted;
	return !was_quoted && (i == 0 || (row.data[i - 1] && strchr("\t;,| \"", row.data[i - 1])));
}

/* How often `delimiter` occurs outside quotes, and how often a space follows it. */
static size_t csv_count(struct str row, char delimiter, size_t *spaced_count)
{
	bool is_quoted = false;
	size_t count = 0;

	*spaced_count = 0;
	for (size_t i = 0; i < row.len; i++) {
		is_quoted = csv_is_quoted_at(row, i, is_quoted);
		if (is_quoted || row.data[i] != delimiter)
			continue;
		count++;
		*spaced_count += i + 1 < row.len && row.data[i + 1] == ' ';
	}
	return count;
}

/* Names and text often contain the later candidates, but rarely a TAB. */
static int csv_detect_delimiter(struct csv_reader *r, struct str row, struct err *err)
{
	size_t first_count = 0, spaced_count;
	char first = ',';

	for (const char *c = "\t;,|"; *c && first != '\t'; c++) {
		size_t count = csv_count(row, *c, &spaced_count);

		if (first_count > 0 && count + r->options.lacks_header > first_count)
			return err_set(err, E_MALFORMED,
				       "line %" PRId64 ": the delimiter may be '%c' or '%c' (give "
				       "--delimiter)",
				       r->line, first, *c);
		if (first_count == 0 && count > 0) {
			first = *c;
			first_count = count;
		}
	}
	r->options.delimiter = first;
	return 0;
}

static int csv_choose_dialect(struct csv_reader *r, struct str row, struct err *err)
{
	int rc = r->options.delimiter ? 0 : csv_detect_delimiter(r, row, err);
	size_t count, spaced_count;

	if (rc < 0)
		return rc;
	count = csv_count(row, r->options.delimiter, &spaced_count);
	r->skips_spaces = count > 0 && spaced_count == count && r->options.delimiter != ' ';
	r->knows_dialect = true;
	return 0;
}

/* Skips the input before the first row, and inspects that row. 0, E_AGAIN or an error. */
static int csv_sniff(struct csv_reader *r, struct err *err)
{
	struct str rest = csv_unparsed(r);

	if (!r->is_past_signature && rest.len < SIGNATURE_BYTES && !r->is_at_end)
		return E_AGAIN;
	if (!r->is_past_signature && (str_starts_with(rest, STR_LIT("PK\3\4")) ||
				      str_starts_with(rest, STR_LIT("\xd0\xcf\x11\xe0"))))
		return err_set(err, E_MALFORMED,
			       "the input is a workbook or an archive: save it as CSV");
	r->is_past_signature = true;
	for (;;) {
		struct str row;

		while (r->pos < r->input.len && r->line <= r->options.skip_lines)
			csv_advance(r);
		rest = csv_unparsed(r);
		for (; r->sniff_len < rest.len && r->sniff_len <= r->options.row_bytes_max &&
		       (r->sniff_is_quoted || !csv_is_line_end(rest.data[r->sniff_len]));
		     r->sniff_len++)
			r->sniff_is_quoted =
				csv_is_quoted_at(rest, r->sniff_len, r->sniff_is_quoted);
		if (r->sniff_len > r->options.row_bytes_max)
			return csv_too_large(r, r->sniff_is_quoted, r->line, err);
		if (r->sniff_len == rest.len && !r->is_at_end)
			return E_AGAIN;
		row = (struct str){rest.data, r->sniff_len};
		r->sniff_len = 0;
		if (row.len == strlen("sep=;") &&
		    str_is_nocase((struct str){row.data, 4}, "sep=") && row.data[4] != '"') {
			if (!r->options.delimiter)
				r->options.delimiter = row.data[4];
			r->pos += row.len;
			r->is_after_cr = false;
		} else if (row.len < rest.len && strspn(row.data, " ") == row.len) {
			for (size_t i = 0; i <= row.len; i++)
				csv_advance(r);
		} else {
			return csv_choose_dialect(r, row, err);
		}
	}
}

/* ---- Rows --------------------------------------------------------------------------------- */

static void csv_begin_row(struct csv_reader *r)
{
	out_reset(&r->text);
	r->cell_count = r->cell_pos = 0;
	r->row_line = r->line;
	r->is_returned = false;
}

static void csv_end_cell(struct csv_reader *r)
{
	r->cells = grow_array(r->cells, r->cell_count, &r->cell_cap, sizeof(*r->cells));
	r->cells[r->cell_count++] = (struct csv_cell){.text.len = r->text.len - r->cell_pos,
						      .is_quoted = r->state == CSV_QUOTE_SEEN ||
								   r->state == CSV_CLOSED};
	out_byte(&r->text, '\0');
	r->cell_pos = r->text.len;
	r->state = CSV_CELL_START;
}

/* False if the row is empty. */
static bool csv_end_row(struct csv_reader *r, int64_t last_line, struct csv_row *row)
{
	bool has_content = false;
	const char *text;

	csv_end_cell(r);
	text = (const char *)r->text.data;
	for (size_t i = 0; i < r->cell_count; i++) {
		struct csv_cell *cell = &r->cells[i];

		cell->text.data = text;
		text += cell->text.len + 1;
		has_content = has_content || cell->is_quoted ||
			      strspn(cell->text.data, " \t") < cell->text.len;
	}
	*row = (struct csv_row){.cells = r->cells,
				.count = r->cell_count,
				.text = {(const char *)r->text.data, r->text.len},
				.line = r->row_line,
				.last_line = last_line};
	r->is_returned = true;
	return has_content;
}

/* The bytes before the first `stop` or line end. */
static size_t csv_plain_len(struct str text, char stop)
{
	size_t len = 0;

	for (; text.len - len >= BYTE_BLOCK_LEN; len += BYTE_BLOCK_LEN) {
		const byte_block b = byte_block_load(text.data + len);
		const unsigned ends =
			byte_block_mask((b == (int8_t)stop) | (b == '\n') | (b == '\r'));

		if (ends)
			return len + (size_t)__builtin_ctz(ends);
	}
	while (len < text.len && text.data[len] != stop && !csv_is_line_end(text.data[len]))
		len++;
	return len;
}

/* Copies the bytes up to the next one that may end the cell or a line. */
static void csv_copy_plain(struct csv_reader *r, char stop)
{
	const struct str rest = csv_unparsed(r);
	const size_t len = csv_plain_len(rest, stop);

	out_bytes(&r->text, rest.data, len);
	r->pos += len;
	r->is_after_cr &= len == 0;
}

/* Consumes at least one byte. 1 if that completes a row, 0, or an error. */
static int csv_step(struct csv_reader *r, struct csv_row *row, struct err *err)
{
	char c = (char)r->input.data[r->pos], delimiter = r->options.delimiter;
	int64_t line = r->line;

	csv_advance(r);
	if (r->state == CSV_QUOTED && c == '"') {
		r->state = CSV_QUOTE_SEEN;
	} else if (r->state == CSV_QUOTED || (r->state == CSV_QUOTE_SEEN && c == '"')) {
		r->state = CSV_QUOTED;
		out_byte(&r->text, (uint8_t)c);
		csv_copy_plain(r, '"');
	} else if (c == delimiter) {
		csv_end_cell(r);
	} else if (csv_is_line_end(c)) {
		return csv_end_row(r, line, row);
	} else if (r->state == CSV_QUOTE_SEEN || r->state == CSV_CLOSED) {
		r->state = CSV_CLOSED;
		if (c != ' ')
			return err_set(
				err, E_MALFORMED,
				"line %" PRId64 ": a quote is not closed, or one inside the "
				"cell is not doubled (text follows the quote in line %" PRId64 ")",
				r->quote_line, line);
	} else if (r->state == CSV_CELL_START && c == '"') {
		r->state = CSV_QUOTED;
		r->quote_line = line;
	} else if (r->state == CSV_UNQUOTED || c != ' ' || !r->skips_spaces) {
		r->state = CSV_UNQUOTED;
		out_byte(&r->text, (uint8_t)c);
		csv_copy_plain(r, delimiter);
	}
	return 0;
}

bool csv_reader_has_input(const struct csv_reader *r)
{
	if (r->pos < r->input.len)
		return true;
	return !r->is_returned && (r->cell_count > 0 || r->state != CSV_CELL_START);
}

int csv_reader_next(struct csv_reader *r, struct csv_row *row, struct err *err)
{
	int rc = r->knows_dialect ? 0 : csv_sniff(r, err);

	while (rc == 0 && r->pos < r->input.len) {
		if (r->is_returned)
			csv_begin_row(r);
		rc = csv_step(r, row, err);
		if (rc == 0 && !r->is_returned && r->text.len > r->options.row_bytes_max)
			return r->state == CSV_QUOTED ? csv_too_large(r, true, r->quote_line, err)
						      : csv_too_large(r, false, r->row_line, err);
	}
	if (rc != 0)
		return rc;
	if (!r->is_at_end)
		return E_AGAIN;
	if (r->state == CSV_QUOTED)
		return err_set(err, E_MALFORMED, "line %" PRId64 ": a quote is not closed",
			       r->quote_line);
	if (r->is_returned || !csv_end_row(r, r->line, row))
		return 0;
	row->lacks_line_end = true;
	return 1;
}

/* ---- Options ------------------------------------------------------------------------------ */

int csv_delimiter_parse(const char *text, char *delimiter, struct err *err)
{
	*delimiter = '\0';
	if (!text)
		return 0;
	if (strcmp(text, "\\t") == 0 || strcasecmp(text, "tab") == 0)
		text = "\t";
	if (strlen(text) != 1 || (uint8_t)*text >= 0x80 || strchr("\"\r\n", *text))
		return err_set(
			err, E_USAGE,
			"--delimiter '%s': expected tab, or one ASCII character other than a "
			"quote",
			text);
	*delimiter = *text;
	return 0;
}

int csv_columns_parse(const char *text, struct arena *arena, struct csv_row *row, struct err *err)
{
	const struct csv_reader_options options = {.delimiter = ',', .row_bytes_max = SIZE_MAX};
	struct csv_reader r;
	int rc;

	csv_reader_init(&r, &options);
	csv_reader_feed(&r, str_of(text));
	csv_reader_end(&r);
	rc = csv_reader_next(&r, row, err);
	if (rc > 0) {
		struct csv_cell *cells =
			arena_memdup(arena, row->cells, row->count * sizeof(*cells));

		for (size_t i = 0; i < row->count; i++)
			cells[i].text = str_dup(arena, cells[i].text);
		row->cells = cells;
		row->text = str_dup(arena, row->text);
	}
	csv_reader_fini(&r);
	return rc > 0 ? 0
		      : err_set(err, E_USAGE, "--columns '%s': expected names separated by commas",
				text);
}
