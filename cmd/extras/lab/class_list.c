/* A class list: numbered students, or a table as a spreadsheet saves it.
 *
 * What a column holds is known from its title or from an option, never from its cells. Where that
 * leaves the name or the address unclear, the list is refused. So is a list with a row that looks
 * like a heading or a footer: what cells look like never decides who is left out. */
#include "cmd/extras/lab/class_int.h"

#include "base/text_file.h"
#include "base/text_list.h"
#include "format/csv_reader.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LIST_BYTES_MAX (4 << 20)
#define NAME_BYTES_MAX 200
#define COLUMNS_MAX 64
/* Every student may have a heading. */
#define ROWS_MAX (2 * CLASS_STUDENTS_MAX + HEADER_LINE_MAX)
/* The header is expected within this many lines. */
#define HEADER_LINE_MAX 10
#define DIGITS "0123456789"
#define BIT(column) (UINT64_C(1) << (column))

struct row {
	const char *cells[COLUMNS_MAX]; /* with single spaces between words; "" if missing */
	uint64_t filled;                /* the cells that are not "", as bits */
	int64_t line;
};

struct table {
	struct run *run;
	struct arena *a;
	const struct lab_args *args;
	const struct row *header; /* NULL: it has none */
	struct row *rows;         /* below it */
	unsigned count;
	uint64_t filled, names, ids; /* columns, as bits */
	int email, key;              /* columns; -1: none */
};

/* ---- Rows ------------------------------------------------------------------------------------ */

static const char *cell_words(struct arena *a, const char *text)
{
	char *words = arena_zalloc(a, strlen(text) + 1);
	bool is_apart = false;
	size_t len = 0;

	for (const char *at = text; *at; at++) {
		if ((unsigned char)*at <= ' ') {
			is_apart = len > 0;
			continue;
		}
		if (is_apart)
			words[len++] = ' ';
		words[len++] = *at;
		is_apart = false;
	}
	return words;
}

static const char *row_join(struct arena *a, const struct row *row, uint64_t columns)
{
	struct text_list cells = text_list_of(a, " ");

	for (unsigned i = 0; i < COLUMNS_MAX; i++)
		if (row->filled & columns & BIT(i))
			text_list_add(&cells, "%s", row->cells[i]);
	return cells.text;
}

/* Reads at most `max` rows that are not blank, and returns their number. */
static int rows_read(struct row *rows, unsigned max, struct arena *a, struct str text,
		     int64_t skip_lines, struct err *err)
{
	const struct csv_reader_options options = {
		.skip_lines = skip_lines,
		.row_bytes_max = LIST_BYTES_MAX,
	};
	struct csv_reader reader;
	struct csv_row csv;
	unsigned count = 0;
	int rc = 0;

	csv_reader_init(&reader, &options);
	csv_reader_feed(&reader, text);
	csv_reader_end(&reader);
	while (rc >= 0 && count < max) {
		struct row *row = &rows[count];

		rc = csv_reader_next(&reader, &csv, err);
		if (rc <= 0)
			break;
		*row = (struct row){.line = csv.line};
		for (unsigned i = 0; i < COLUMNS_MAX; i++) {
			row->cells[i] = i < csv.count ? cell_words(a, csv.cells[i].text.data) : "";
			if (*row->cells[i])
				row->filled |= BIT(i);
		}
		count += row->filled != 0;
	}
	csv_reader_fini(&reader);
	return rc < 0 ? rc : (int)count;
}

static bool is_single(uint64_t columns)
{
	return __builtin_popcountll(columns) == 1;
}

/* ---- The header ------------------------------------------------------------------------------ */

/* The column that an option names by its number, or -1. */
static int column_numbered(const char *value)
{
	char *end;
	const long number = strtol(value, &end, 10);

	return !*end && number >= 1 && number <= COLUMNS_MAX ? (int)number - 1 : -1;
}

static unsigned row_count_titles(const struct table *t, const struct row *row)
{
	const struct opt_list *named = &t->args->name_columns;
	unsigned count = 0;

	for (unsigned i = 0; i < COLUMNS_MAX; i++) {
		if (!(row->filled & BIT(i)))
			continue;
		count += class_title_kind(t->a, row->cells[i]) >= COLUMN_EMAIL;
		for (unsigned k = 0; k < named->count; k++)
			if (column_numbered(named->items[k]) < 0 &&
			    strcasecmp(named->items[k], row->cells[i]) == 0)
				count += COLUMNS_MAX;
	}
	return count;
}

/* The line of the row with the most column titles, or 0. Each line is read afresh, because a
 * caption does not show the delimiter. A single title may be a surname ("Test,User"), and counts
 * further down only if the list begins with a single cell, as a caption does. */
static int64_t header_find(const struct table *t, struct str text)
{
	unsigned best_count = 0;
	int64_t best = 0;

	for (int64_t skip = 0; skip < HEADER_LINE_MAX; skip++) {
		struct row row;

		if (rows_read(&row, 1, t->a, text, skip, NULL) <= 0)
			continue;

		const unsigned count = row_count_titles(t, &row);

		if (count > best_count) {
			best_count = count;
			best = row.line;
		}
		if (skip == 0 && !is_single(row.filled))
			best_count = MAX(best_count, 1u);
	}
	return best;
}

static void table_note_skipped(const struct table *t, const struct row *row)
{
	output_note(t->run, "line %lld is not enrolled: %s", (long long)row->line,
		    row_join(t->a, row, UINT64_MAX));
}

static int table_read(struct table *t, struct str text, struct err *err)
{
	const int64_t header_line = header_find(t, text);
	int count;

	for (int64_t line = 1; line < header_line; line++) {
		struct row row;

		if (rows_read(&row, 1, t->a, text, line - 1, NULL) > 0 && row.line == line)
			table_note_skipped(t, &row);
	}
	t->rows = arena_array(t->a, ROWS_MAX + 1, sizeof(*t->rows));
	count = rows_read(t->rows, ROWS_MAX + 1, t->a, text, MAX(header_line - 1, 0), err);
	if (count < 0)
		return count;
	if (count > ROWS_MAX)
		return err_set(err, E_MALFORMED, "more than %d students", CLASS_STUDENTS_MAX);
	for (int i = 0; i < count; i++)
		t->filled |= t->rows[i].filled;
	t->count = (unsigned)count;
	if (header_line > 0 && count > 0) {
		t->header = t->rows++;
		t->count--;
	}
	return t->count == 0 ? err_set(err, E_MALFORMED, "the list has no names") : 0;
}

/* ---- Columns --------------------------------------------------------------------------------- */

/* "'Name', column 3" */
static const char *columns_text(const struct table *t, uint64_t columns)
{
	struct text_list list = text_list_of(t->a, ", ");

	for (unsigned i = 0; i < COLUMNS_MAX; i++) {
		if (!(columns & BIT(i)))
			continue;
		if (t->header && *t->header->cells[i])
			text_list_add(&list, "'%s'", t->header->cells[i]);
		else
			text_list_add(&list, "column %u", i + 1);
	}
	return list.text;
}

static int columns_refuse(const struct table *t, const char *why, struct err *err)
{
	struct text_list cells = text_list_of(t->a, " ");

	if (t->header)
		return err_set(err, E_MALFORMED, "%s; the titles are %s", why,
			       columns_text(t, t->filled));
	for (unsigned i = 0; i < COLUMNS_MAX; i++)
		if (t->filled & BIT(i))
			text_list_add(&cells, "%u '%s'", i + 1, t->rows->cells[i]);
	return err_set(err, E_MALFORMED, "%s; no title is recognized in the first row: %s", why,
		       cells.text);
}

/* The columns whose titles pass the test. */
static uint64_t columns_titled(const struct table *t, bool (*test)(struct arena *, const char *))
{
	uint64_t columns = 0;

	for (unsigned i = 0; t->header && i < COLUMNS_MAX; i++)
		if (*t->header->cells[i] && test(t->a, t->header->cells[i]))
			columns |= BIT(i);
	return columns;
}

static uint64_t columns_of_kind(const struct table *t, enum column_kind wanted)
{
	uint64_t columns = 0;

	for (unsigned i = 0; t->header && i < COLUMNS_MAX; i++)
		if (*t->header->cells[i] && class_title_kind(t->a, t->header->cells[i]) == wanted)
			columns |= BIT(i);
	return columns;
}

/* Returns the column that the option's value names, by its title or number. */
static int column_find(const struct table *t, const char *option, const char *value,
		       struct err *err)
{
	const int numbered = column_numbered(value);
	uint64_t columns = numbered < 0 ? 0 : t->filled & BIT(numbered);

	for (unsigned i = 0; t->header && numbered < 0 && i < COLUMNS_MAX; i++)
		if (*value && strcasecmp(t->header->cells[i], value) == 0)
			columns |= BIT(i);
	if (is_single(columns))
		return __builtin_ctzll(columns);
	return columns_refuse(t,
			      arena_printf(t->a, "--%s '%s' names %s", option, value,
					   columns ? "several columns: use a number" : "no column"),
			      err);
}

/* A title such as "Tutor email" does not say whose address it is. */
static int table_choose_email(struct table *t, struct err *err)
{
	const char *given = t->args->email_column;
	const uint64_t certain = columns_of_kind(t, COLUMN_EMAIL);
	const uint64_t possible = certain ? certain : columns_titled(t, class_title_has_email);

	if (given && strcmp(given, CLASS_NO_COLUMN) == 0)
		return 0;
	if (given) {
		t->email = column_find(t, "email-column", given, err);
		return MIN(t->email, 0);
	}
	if (is_single(certain))
		t->email = __builtin_ctzll(certain);
	else if (possible)
		return columns_refuse(t,
				      "the students' addresses are unclear: name their column with "
				      "--email-column, or give it the value " CLASS_NO_COLUMN,
				      err);
	return 0;
}

static bool columns_repeat_title(const struct table *t, uint64_t columns)
{
	for (unsigned i = 0; i < COLUMNS_MAX; i++)
		for (unsigned k = 0; k < i && columns & BIT(i); k++)
			if (columns & BIT(k) &&
			    strcasecmp(t->header->cells[i], t->header->cells[k]) == 0)
				return true;
	return false;
}

/* Only a name can have several parts. An address serves as the name if there is nothing else. */
static int table_choose_names(struct table *t, struct err *err)
{
	const struct opt_list *given = &t->args->name_columns;
	const uint64_t parts =
		columns_of_kind(t, COLUMN_NAME) | columns_of_kind(t, COLUMN_NAME_IN_HEADER);
	uint64_t columns = columns_of_kind(t, COLUMN_LOGIN);

	for (unsigned i = 0; i < given->count; i++) {
		const int column = column_find(t, "name-column", given->items[i], err);

		if (column < 0)
			return column;
		t->names |= BIT(column);
	}
	if (given->count > 0)
		return 0;
	if (!columns)
		columns = parts ? parts : columns_of_kind(t, COLUMN_STUDENT);
	if (!columns && is_single(t->filled))
		columns = t->filled;
	if (!columns && t->email >= 0 && !(t->filled & ~t->ids))
		columns = BIT(t->email);
	if (is_single(columns) || (parts && columns == parts && !columns_repeat_title(t, parts))) {
		t->names = columns;
		return 0;
	}
	return columns_refuse(t,
			      "the students' names are unclear: name each of their columns with "
			      "--name-column",
			      err);
}

static int table_choose_columns(struct table *t, struct err *err)
{
	int rc = table_choose_email(t, err);

	t->ids = columns_titled(t, class_title_is_id) & ~columns_titled(t, class_title_has_email);
	if (t->email >= 0)
		t->ids |= BIT(t->email);
	if (rc == 0)
		rc = table_choose_names(t, err);
	if (rc < 0 || !t->args->key_column)
		return rc;
	t->key = column_find(t, "key-column", t->args->key_column, err);
	return MIN(t->key, 0);
}

static void table_note_columns(const struct table *t)
{
	const uint64_t email = t->email < 0 ? 0 : BIT(t->email);
	const uint64_t ids = (t->ids | (t->key < 0 ? 0 : BIT(t->key) & ~t->names)) & ~email;
	const uint64_t unused = t->filled & ~(t->names | ids | email);
	struct text_list parts = text_list_of(t->a, "; ");

	if (!t->header && is_single(t->filled))
		return;
	text_list_add(&parts, "names from %s", columns_text(t, t->names));
	if (ids)
		text_list_add(&parts, "ids from %s", columns_text(t, ids));
	if (email)
		text_list_add(&parts, "addresses from %s", columns_text(t, email));
	if (unused)
		text_list_add(&parts, "not used: %s", columns_text(t, unused));
	output_note(t->run, "%s", parts.text);
}

/* ---- Rows that are no students --------------------------------------------------------------- */

/* The rows between the header and the students in a gradebook that Canvas exports. */
static bool row_describes_assignments(const struct row *row)
{
	static const char *const labels[] = {"Points Possible", "Manual Posting", "Muted"};

	for (unsigned i = 0; i < ARRAY_LEN(labels); i++)
		for (unsigned k = 0; k < COLUMNS_MAX; k++)
			if (strcmp(row->cells[k], labels[i]) == 0)
				return true;
	return false;
}

/* The user with which a teacher tries a course in Canvas, whose gradebook has these columns. */
static bool row_is_test_student(const struct table *t, const struct row *row)
{
	const char *name = row_join(t->a, row, t->names);
	unsigned title_count = 0;

	for (unsigned i = 0; t->header && i < COLUMNS_MAX; i++)
		title_count += strcmp(t->header->cells[i], "ID") == 0 ||
			       strcmp(t->header->cells[i], "Section") == 0;
	return title_count == 2 &&
	       (strcmp(name, "Student, Test") == 0 || strcmp(name, "Test Student") == 0 ||
		strcmp(name, "Student Test") == 0);
}

/* Removes Canvas's own rows, and copies of the header. */
static void table_skip_known_rows(struct table *t)
{
	const char *header = t->header ? row_join(t->a, t->header, UINT64_MAX) : "";
	unsigned count = 0;

	for (const struct row *row = t->rows; row < t->rows + t->count; row++) {
		if (strcmp(row_join(t->a, row, UINT64_MAX), header) == 0 ||
		    row_describes_assignments(row) || row_is_test_student(t, row))
			table_note_skipped(t, row);
		else
			t->rows[count++] = *row;
	}
	t->count = count;
}

/* ---- Rows that may be no students ------------------------------------------------------------ */

/* "Total,24 students", "Printed on,Monday" */
static bool row_is_footer(const struct table *t, const struct row *row)
{
	const int first = __builtin_ctzll(row->filled);

	return (t->names & BIT(first) ? class_title_is_label(t->a, row->cells[first])
				      : class_title_is_totals(t->a, row->cells[first])) ||
	       class_title_is_totals(t->a, row_join(t->a, row, UINT64_MAX)) ||
	       class_title_is_totals(t->a, row_join(t->a, row, t->names));
}

/* Whether a student's row has more than one cell: the name has several parts, or every row with
 * several cells has an id or an address. Otherwise a lone name cannot be told from a heading. */
static bool table_has_full_rows(const struct table *t)
{
	bool has_any = false, has_all = true;

	for (const struct row *row = t->rows; row < t->rows + t->count; row++) {
		if (!is_single(row->filled)) {
			has_any = true;
			has_all &= (row->filled & t->ids & ~t->names) != 0;
		}
	}
	return has_any && (has_all || !is_single(t->names));
}

static bool row_follows_blank_line(const struct row *row)
{
	return row->line > row[-1].line + 1;
}

/* The first of the last rows, if they stand apart and only they lack an id and an address. */
static const struct row *table_find_trailer(const struct table *t)
{
	const struct row *first = t->rows, *end = t->rows + t->count;
	const uint64_t ids = t->ids & ~t->names;

	while (first < end && first->filled & ids)
		first++;
	for (const struct row *row = first; row < end; row++)
		if (row->filled & ids)
			return end;
	return first > t->rows && first < end && row_follows_blank_line(first) ? first : end;
}

/* Whether the first row of a list without a header differs from all others, as "CS 101" does: only
 * it is followed by a blank line, or has a number as a word. */
static bool table_has_caption(const struct table *t)
{
	if (t->header || t->count < 3 || !is_single(t->filled))
		return false;

	const char *first = row_join(t->a, t->rows, UINT64_MAX);
	bool is_apart = row_follows_blank_line(t->rows + 1);
	bool has_number = strpbrk(first, DIGITS) && strchr(first, ' ');

	for (const struct row *row = t->rows + 1; row < t->rows + t->count; row++) {
		is_apart &= row == t->rows + 1 || !row_follows_blank_line(row);
		has_number &= !strpbrk(row_join(t->a, row, UINT64_MAX), DIGITS);
	}
	return is_apart || has_number;
}

/* In a single column, a heading has the shape of a name. */
static bool row_is_heading(const struct table *t, const struct row *row)
{
	return is_single(t->filled) && class_title_is_heading(t->a, row_join(t->a, row, t->names));
}

/* If most rows read "Group 1", they are the names of teams. */
static bool table_has_teams(const struct table *t)
{
	unsigned count = 0;

	for (const struct row *row = t->rows; row < t->rows + t->count; row++)
		count += row_is_heading(t, row);
	return 2 * count > t->count;
}

static int table_check_rows(const struct table *t, struct err *err)
{
	const bool has_caption = table_has_caption(t), has_teams = table_has_teams(t);
	const bool has_full_rows = table_has_full_rows(t);
	const struct row *trailer = table_find_trailer(t);
	int rc = 0;

	for (const struct row *row = t->rows; row < t->rows + t->count; row++) {
		const bool is_doubtful = (row == t->rows && has_caption) || row >= trailer ||
					 (has_full_rows && is_single(row->filled)) ||
					 (!has_teams && row_is_heading(t, row)) ||
					 row_is_footer(t, row);

		if (is_doubtful && rc < 0)
			output_note(t->run, "line %lld looks like a heading or footer: %s",
				    (long long)row->line, row_join(t->a, row, UINT64_MAX));
		else if (is_doubtful)
			rc = err_set(err, E_MALFORMED,
				     "line %lld looks like a heading or footer: delete it, or for "
				     "a student, write the full name and an id or address: %s",
				     (long long)row->line, row_join(t->a, row, UINT64_MAX));
	}
	return rc;
}

/* ---- The list -------------------------------------------------------------------------------- */

static int list_take_names(struct class_list *list, const struct table *t, struct err *err)
{
	const char *title = t->header ? row_join(t->a, t->header, t->names) : "";

	if (t->count == 0)
		return err_set(err, E_MALFORMED, "the list has no names");
	if (t->count > CLASS_STUDENTS_MAX)
		return err_set(err, E_MALFORMED, "more than %d students", CLASS_STUDENTS_MAX);
	for (const struct row *row = t->rows; row < t->rows + t->count; row++) {
		const char *name = row_join(t->a, row, t->names);
		const long long line = row->line;

		if (!*name)
			return err_set(err, E_MALFORMED, "line %lld has no name in %s", line,
				       columns_text(t, t->names));
		if (strlen(name) > NAME_BYTES_MAX)
			return err_set(err, E_MALFORMED,
				       "line %lld: the name is longer than %d bytes", line,
				       NAME_BYTES_MAX);
		/* The first row was no header: "Eva Kral,Student". */
		if (strcmp(name, title) == 0)
			return err_set(err, E_MALFORMED,
				       "line %lld repeats the column title '%s': give the list one "
				       "header, with 'Name' above the names",
				       line, title);
		list->lines[list->count] = row->line;
		list->names.cells[list->count++] = name;
	}
	return 0;
}

/* Without a header, the two columns that options can name get the titles "email" and "id". */
static void list_take_columns(struct class_list *list, const struct table *t)
{
	list->columns = arena_array(t->a, COLUMNS_MAX, sizeof(*list->columns));
	for (int i = 0; i < COLUMNS_MAX; i++) {
		struct class_column *column = &list->columns[list->column_count];
		const char *title = t->header ? t->header->cells[i] : "";

		if (i == t->email)
			list->email = column;
		if (i == t->key)
			list->key = t->names & BIT(i) && i != t->email ? &list->names : column;
		if (!*title && (list->email == column || list->key == column))
			title = i == t->email ? "email" : "id";
		if (!*title)
			continue;
		*column = (struct class_column){
			.title = title,
			.cells = arena_array(t->a, t->count, sizeof(*column->cells)),
			.is_id = t->ids & BIT(i),
		};
		for (unsigned k = 0; k < t->count; k++)
			column->cells[k] = t->rows[k].cells[i];
		list->column_count++;
	}
	list->drops_email = t->args->email_column && !list->email;
}

static int list_parse(struct class_list *list, struct run *run, const struct lab_args *args,
		      struct str text, struct err *err)
{
	struct table t = {.run = run, .a = &run->arena, .args = args, .email = -1, .key = -1};
	int rc = table_read(&t, text, err);

	if (rc == 0)
		rc = table_choose_columns(&t, err);
	if (rc != 0)
		return rc;
	table_note_columns(&t);
	table_skip_known_rows(&t);
	rc = table_check_rows(&t, err);
	if (rc < 0)
		return rc;
	list_take_columns(list, &t);
	return list_take_names(list, &t, err);
}

int class_list_read(struct class_list *out, struct run *run, const struct lab_args *args,
		    struct err *err)
{
	struct arena *a = &run->arena;
	char *text, *end;
	const long count = strtol(args->students, &end, 10);
	size_t len;
	int rc;

	*out = (struct class_list){
		.names.cells = arena_array(a, CLASS_STUDENTS_MAX, sizeof(char *)),
		.lines = arena_array(a, CLASS_STUDENTS_MAX, sizeof(int64_t)),
		.is_numbered = !*end,
		.renames = args->renames,
	};
	if (out->is_numbered) {
		if (count < 1 || count > CLASS_STUDENTS_MAX)
			return err_set(err, E_USAGE,
				       "--students '%s': expected 1 to %d, or a file of names",
				       args->students, CLASS_STUDENTS_MAX);
		if (opt_given_count(run, "name-column email-column key-column") > 0)
			return err_set(err, E_USAGE, "a number of students has no columns");
		for (; out->count < count; out->count++)
			out->names.cells[out->count] =
				arena_printf(a, CLASS_NUMBERED "%02u", out->count + 1);
		return 0;
	}
	rc = text_file_load(args->students, args->encoding, LIST_BYTES_MAX, &text, &len, err);
	if (rc == E_MALFORMED)
		return err_set(
			err, rc,
			"--students %s: %s: save it as CSV in UTF-8, or use --encoding, such "
			"as windows-1252, windows-1250, gbk or utf-16",
			args->students, arena_strdup(a, err_message(err)));
	if (rc == 0) {
		rc = list_parse(out, run, args, (struct str){text, len}, err);
		free(text);
	}
	return rc < 0 ? err_add(err, rc, "--students %s", args->students) : 0;
}
