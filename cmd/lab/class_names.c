/* The students' names: numbered, or from a class list as a spreadsheet saves it. */
#include "cmd/lab/class_int.h"

#include "base/text_file.h"
#include "base/utf8.h"
#include "format/csv_reader.h"

#include <stdlib.h>
#include <string.h>

#define LIST_BYTES_MAX (4 << 20)
#define NAME_BYTES_MAX 200
#define COLUMNS_MAX 64
/* The header is expected within this many lines. */
#define HEADER_LINE_MAX 10

/* What a column holds. The highest kind that a list has names its students. */
enum column_kind { COLUMN_OTHER, COLUMN_EMAIL, COLUMN_STUDENT, COLUMN_NAME, COLUMN_LOGIN };

static enum column_kind title_kind(struct arena *a, const char *text)
{
	/* A translation in another script does not hide a title: "Name (Имя)". */
	const char *title = class_user_of(a, text, CLASS_LATIN_SCRIPT);
	size_t len = strlen(title);

	if (len == 0 || strchr(text, '@'))
		return COLUMN_OTHER;
	if (word_in("user username login loginid", title, len))
		return COLUMN_LOGIN;
	if (word_in("name names fullname studentname firstname givenname middlename lastname "
		    "familyname surname forename first last vorname nachname nom prenom nombre "
		    "apellido apellidos jmeno prijmeni",
		    title, len))
		return COLUMN_NAME;
	if (word_in("student students", title, len))
		return COLUMN_STUDENT;
	return word_in("email emailaddress mail", title, len) ? COLUMN_EMAIL : COLUMN_OTHER;
}

static enum column_kind value_kind(struct arena *a, const char *text)
{
	(void)a;
	if (strchr(text, '@'))
		return COLUMN_EMAIL;
	return text[strspn(text, "0123456789.,/- ")] ? COLUMN_NAME : COLUMN_OTHER;
}

/* The cells of the highest kind, as bits; 0 if all are COLUMN_OTHER. */
static uint64_t row_columns(struct arena *a, const struct csv_row *row,
			    enum column_kind (*kind_of)(struct arena *a, const char *text))
{
	enum column_kind best = COLUMN_EMAIL;
	uint64_t columns = 0;

	for (size_t i = 0; i < MIN(row->count, (size_t)COLUMNS_MAX); i++) {
		enum column_kind kind = kind_of(a, row->cells[i].text.data);

		if (kind > best) {
			best = kind;
			columns = 0;
		}
		if (kind == best)
			columns |= UINT64_C(1) << i;
	}
	return columns;
}

/* Joins the words of these cells with single spaces. */
static int row_take(struct class_names *names, struct arena *a, const struct csv_row *row,
		    uint64_t columns, struct err *err)
{
	char name[NAME_BYTES_MAX + 1];
	size_t len = 0;

	for (size_t i = 0; i < MIN(row->count, (size_t)COLUMNS_MAX); i++) {
		bool is_apart = true;

		for (const char *at = row->cells[i].text.data; columns >> i & 1 && *at; at++) {
			if ((unsigned char)*at <= ' ') {
				is_apart = true;
				continue;
			}
			if (len >= NAME_BYTES_MAX)
				return err_set(err, E_MALFORMED,
					       "line %lld: the name is longer than %d bytes",
					       (long long)row->line, NAME_BYTES_MAX);
			if (is_apart && len > 0)
				name[len++] = ' ';
			name[len++] = *at;
			is_apart = false;
		}
	}
	if (len == 0) {
		for (size_t i = 0; i < row->count; i++)
			if (row->cells[i].text.data[strspn(row->cells[i].text.data, " \t")])
				return err_set(err, E_MALFORMED, "line %lld has no name",
					       (long long)row->line);
		return 0;
	}
	if (names->count == CLASS_STUDENTS_MAX)
		return err_set(err, E_MALFORMED, "more than %d students", CLASS_STUDENTS_MAX);
	names->items[names->count++] = arena_strndup(a, name, len);
	return 0;
}

/* The reader must be finished after an error too. */
static int list_open(struct csv_reader *reader, struct str text, int64_t skip_lines,
		     struct err *err)
{
	/* Excel's plain "CSV" is in the system's code page. */
	struct csv_reader_options options = {
		.encoding = utf8_is_valid(text) ? NULL : "WINDOWS-1252",
		.skip_lines = skip_lines,
		.row_bytes_max = LIST_BYTES_MAX,
	};
	int rc = csv_reader_init(reader, &options, err);

	if (rc == 0) {
		csv_reader_feed(reader, text);
		csv_reader_end(reader);
	}
	return rc;
}

/* The number of lines above the row with the most column titles. Each line is read afresh, because
 * a caption does not show the delimiter. A single title may be a surname ("Test,User"), and counts
 * further down only if the list begins with a single cell, as a caption does. */
static int64_t list_caption_lines(struct arena *a, struct str text)
{
	unsigned best_count = 0;
	int64_t best = 0;

	for (int64_t skip = 0; skip < HEADER_LINE_MAX; skip++) {
		unsigned title_count = 0, filled_count = 0;
		struct csv_reader reader;
		struct csv_row row;

		if (list_open(&reader, text, skip, NULL) < 0 ||
		    csv_reader_next(&reader, &row, NULL) <= 0)
			row.count = 0;
		for (size_t i = 0; i < MIN(row.count, (size_t)COLUMNS_MAX); i++) {
			title_count += title_kind(a, row.cells[i].text.data) != COLUMN_OTHER;
			filled_count += row.cells[i].text.len > 0;
		}
		csv_reader_fini(&reader);
		if (title_count > best_count) {
			best_count = title_count;
			best = skip;
		}
		if (skip == 0 && filled_count > 1)
			best_count = MAX(best_count, 1u);
	}
	return best;
}

static int list_parse(struct class_names *names, struct arena *a, struct str text, struct err *err)
{
	const char *title = NULL;
	struct class_names header = {.items = &title};
	struct csv_reader reader;
	struct csv_row row;
	uint64_t titled = 0;
	int rc = list_open(&reader, text, list_caption_lines(a, text), err);

	while (rc == 0) {
		rc = csv_reader_next(&reader, &row, err);
		if (rc <= 0)
			break;
		if (names->count == 0 && !titled) {
			titled = row_columns(a, &row, title_kind);
			if (titled) {
				rc = row_take(&header, a, &row, titled, err);
				continue;
			}
		}
		rc = row_take(names, a, &row, titled ? titled : row_columns(a, &row, value_kind),
			      err);
		/* A second header, or the first was none: "Eva Kral,Student". */
		if (rc == 0 && title && names->count > 0 &&
		    strcmp(names->items[names->count - 1], title) == 0)
			rc = err_set(err, E_MALFORMED,
				     "line %lld repeats the column title '%s': give the list one "
				     "header, with 'Name' above the names",
				     (long long)row.line, title);
	}
	csv_reader_fini(&reader);
	if (rc == 0 && names->count == 0)
		return err_set(err, E_MALFORMED, "it has no names");
	return rc;
}

int class_names_read(struct class_names *out, struct arena *a, const char *value, struct err *err)
{
	char *text, *end;
	long count = strtol(value, &end, 10);
	size_t len;
	int rc;

	*out = (struct class_names){.items = arena_array(a, CLASS_STUDENTS_MAX, sizeof(char *))};
	if (!*end) {
		if (count < 1 || count > CLASS_STUDENTS_MAX)
			return err_set(err, E_USAGE,
				       "--students '%s': expected 1 to %d, or a file of names",
				       value, CLASS_STUDENTS_MAX);
		for (; out->count < count; out->count++)
			out->items[out->count] = arena_printf(a, "student%02u", out->count + 1);
		return 0;
	}
	rc = text_file_read(value, LIST_BYTES_MAX, &text, &len);
	if (rc < 0)
		return err_sys(err, rc, "--students %s", value);
	if (memchr(text, '\0', len))
		rc = err_set(err, E_MALFORMED, "it is not text: save the sheet as CSV");
	else
		rc = list_parse(out, a, (struct str){text, len}, err);
	free(text);
	return rc < 0 ? err_add(err, rc, "--students %s", value) : 0;
}
