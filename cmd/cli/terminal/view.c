#include "cmd/cli/terminal/view.h"

#include "monitor/glance.h"
#include "output/escape.h"
#include "output/print.h"
#include "output/text_width.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LABEL_WIDTH 12
#define TRUNCATED_WIDTH_MIN ((size_t)12)
#define WRAPPED_WIDTH_MIN ((size_t)19) /* the digits of INT64_MAX */

bool view_is_shown(const struct run *run, const struct output_args *args)
{
	enum output_format format = OUTPUT_TEXT;

	output_for_reader(run, args, &format);
	return format == OUTPUT_TABLE;
}

void view_note_skipped(const struct run *run, const struct glance *glance)
{
	if (glance->is_cut_short && !opt_given(run, "timeout"))
		output_note(run, "skipped slow or costly details; --timeout 30000 reads them");
}

/* ---- Tables ---------------------------------------------------------------------------------- */

static const char *view_title(const struct grid *g, unsigned column)
{
	return g->titles[column] + (g->titles[column][0] == '>');
}

static const char **view_cell(const struct grid *g, size_t row, unsigned column)
{
	return &g->cells[row * g->column_count + column];
}

static unsigned view_column(const struct grid *g, const char *title)
{
	unsigned column = 0;

	while (strcmp(view_title(g, column), title) != 0) {
		column++;
		assert(column < g->column_count);
	}
	return column;
}

static size_t view_column_width(const struct grid *g, unsigned column)
{
	size_t width = strlen(view_title(g, column));

	for (size_t row = 0; row < g->row_count; row++)
		width = MAX(width, text_width(str_of(*view_cell(g, row, column))));
	return width;
}

static size_t view_excess_width(const struct grid *g)
{
	size_t width = 2 * ((size_t)g->column_count - 1);

	for (unsigned i = 0; i < g->column_count; i++)
		width += view_column_width(g, i);
	return width - MIN(width, text_width_of_stdout());
}

/* Lays the table out with `count` columns, without the old column `omitted`. Gives the titles. */
static const char **view_reshape(struct grid *g, unsigned count, unsigned omitted)
{
	const struct grid old = *g;
	const char **titles = arena_array(g->arena, count, sizeof(*titles));

	grid_init(g, old.arena, titles, count);
	g->row_count = old.row_count;
	g->cell_cap = g->row_count * count + 1;
	g->cells = arena_array(g->arena, g->cell_cap, sizeof(*g->cells));
	g->tones = arena_array(g->arena, g->cell_cap, sizeof(*g->tones));
	for (unsigned to = 0; to < MIN(count, old.column_count); to++) {
		unsigned from = to + (to >= omitted);

		titles[to] = old.titles[from];
		for (size_t row = 0; row < g->row_count; row++) {
			*view_cell(g, row, to) = *view_cell(&old, row, from);
			g->tones[row * count + to] = old.tones[row * old.column_count + from];
		}
	}
	return titles;
}

void view_add_column(struct grid *g, const char *title, const char *const *cells)
{
	unsigned column = g->column_count;

	view_reshape(g, column + 1, column)[column] = title;
	for (size_t row = 0; row < g->row_count; row++)
		*view_cell(g, row, column) =
			cells[row] ? escape_terminal_text(g->arena, cells[row]) : "unknown";
}

void view_drop(struct grid *g, const char *title)
{
	if (view_excess_width(g) > 0)
		view_reshape(g, g->column_count - 1, view_column(g, title));
}

void view_drop_uniform(struct grid *g, const char *title)
{
	unsigned column = view_column(g, title);

	for (size_t row = 1; row < g->row_count; row++)
		if (strcmp(*view_cell(g, row, column), *view_cell(g, 0, column)) != 0)
			return;
	view_drop(g, title);
}

/* Removes the middle, since member ids and topic names often differ only at their ends. */
static const char *view_shorten(struct arena *a, const char *text, size_t width)
{
	size_t head_len = (width - 3) / 2;
	const char *tail = text + strlen(text) - (width - 3 - head_len);

	/* No character is wider than its UTF-8 encoding is long. */
	while (head_len > 0 && (text[head_len] & 0xc0) == 0x80)
		head_len--;
	while ((*tail & 0xc0) == 0x80)
		tail++;
	return arena_printf(a, "%.*s...%s", (int)head_len, text, tail);
}

void view_truncate(struct grid *g, const char *title)
{
	unsigned column = view_column(g, title);
	size_t width = view_column_width(g, column);

	width -= MIN(width, view_excess_width(g));
	width = MAX(width, TRUNCATED_WIDTH_MIN);
	for (size_t row = 0; row < g->row_count; row++) {
		const char **cell = view_cell(g, row, column);

		if (text_width(str_of(*cell)) > width)
			*cell = view_shorten(g->arena, *cell, width);
	}
}

/* A cell may wrap after a comma, and a name that fits no line after a period. */
static struct str view_next_item(const char *text, size_t width_max)
{
	size_t len = strcspn(text, ",");

	if (len >= width_max)
		len = strcspn(text, ".,");
	return (struct str){text, len + (text[len] != '\0')};
}

/* `starts` has the position of each column. */
static void view_print_row(const char *const *cells, const size_t *starts, unsigned count,
			   size_t width_max)
{
	size_t pos = 0;

	for (unsigned i = 0; i < count; i++) {
		bool is_overrun = i > 0 && pos + 2 > starts[i];

		for (const char *text = cells[i]; *text; is_overrun = false) {
			const struct str item = view_next_item(text, width_max);
			size_t width = text_width(item), start = MAX(pos, starts[i]);

			if (is_overrun || (pos > 0 && start + width > width_max)) {
				print_byte('\n');
				pos = 0;
				start = MIN(starts[i], width < width_max ? width_max - width : 0);
			}
			print_text("%*s%.*s", (int)(start - pos), "", STR(item));
			pos = start + width;
			text += item.len;
		}
	}
}

void view_print_wrapped(const struct grid *g)
{
	size_t excess = view_excess_width(g), width_max = text_width_of_stdout();
	size_t widths[GRID_COLUMNS_MAX] = {0}, starts[GRID_COLUMNS_MAX] = {0};

	for (unsigned i = g->column_count; i-- > 0;) {
		size_t width = view_column_width(g, i);
		size_t spare = width - MIN(width, WRAPPED_WIDTH_MIN);

		widths[i] = width - MIN(spare, excess);
		excess -= width - widths[i];
	}
	for (unsigned i = 1; i < g->column_count; i++)
		starts[i] = starts[i - 1] + widths[i - 1] + 2;
	print_text("%s", tone_on(TONE_BOLD));
	view_print_row(g->titles, starts, g->column_count, width_max);
	print_text("%s\n", tone_off());
	for (size_t row = 0; row < g->row_count; row++) {
		view_print_row(view_cell(g, row, 0), starts, g->column_count, width_max);
		print_byte('\n');
	}
}

/* ---- Summaries ------------------------------------------------------------------------------- */

void view_field(struct arena *a, const char *label, const char *text)
{
	size_t column = LABEL_WIDTH, width_max = text_width_of_stdout();

	print_text("%s%-*s%s", tone_on(TONE_BOLD), LABEL_WIDTH, label, tone_off());
	for (text = text ? escape_terminal_text(a, text) : "unknown"; *text;) {
		const struct str word = {text, strcspn(text, " ")};
		size_t width = 1 + text_width(word);

		if (column > LABEL_WIDTH && column + width > width_max) {
			print_text("\n%*s", LABEL_WIDTH, "");
			column = LABEL_WIDTH;
		}
		print_text(" %.*s", STR(word));
		column += width;
		text += word.len + (text[word.len] == ' ');
	}
	print_byte('\n');
}

/* ---- Units ----------------------------------------------------------------------------------- */

struct unit {
	const char *name;
	int64_t size;
};

/* `units` descend, and end with a zeroed one. */
static const char *view_scale(struct arena *a, int64_t value, const struct unit *units)
{
	while (units->size > value)
		units++;
	if (units->size == 0)
		return NULL;
	if (value % units->size == 0)
		return arena_printf(a, "%" PRId64 "%s", value / units->size, units->name);
	return arena_printf(a, "%s%.1f%s", value % units->size * 10 % units->size ? "~" : "",
			    (double)value / (double)units->size, units->name);
}

const char *view_config_unit(struct arena *a, const char *name, const char *value)
{
	static const struct unit times[] = {
		{"d", 86400000}, {"h", 3600000}, {"min", 60000}, {"s", 1000}, {0}};
	static const struct unit sizes[] = {
		{" TiB", 1LL << 40}, {" GiB", 1 << 30}, {" MiB", 1 << 20}, {" KiB", 1 << 10}, {0}};
	const char *suffix = strrchr(name, '.');
	char *end;
	int64_t number = strtoll(value, &end, 10);

	/* The largest value stands for "never". */
	if (*end || number <= 0 || number == INT64_MAX || !suffix)
		return NULL;
	if (strcmp(suffix, ".ms") == 0)
		return view_scale(a, number, times);
	return strstr(name, ".bytes") ? view_scale(a, number, sizes) : NULL;
}

const char *view_config_value(struct arena *a, const char *name, const char *value)
{
	const char *unit = view_config_unit(a, name, value);

	return unit ? arena_printf(a, "%s (%s)", value, unit) : value;
}
