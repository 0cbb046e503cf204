/* The default views at a terminal: a table that fits its width, and below it a summary, which
 * stays on the screen however long the table is. */
#ifndef KAVKA_CMD_CLI_TERMINAL_VIEW_H
#define KAVKA_CMD_CLI_TERMINAL_VIEW_H

#include "cmd/cli/output.h"

struct glance;

/* False in a pipe, with --output and under Apache's names. */
bool view_is_shown(const struct run *run, const struct output_args *args);
/* Names the option that shows the details, if the glance has skipped any. */
void view_note_skipped(const struct run *run, const struct glance *glance);

/* Appends a column with a cell for each row. NULL is "unknown". */
void view_add_column(struct grid *g, const char *title, const char *const *cells);
/* These act only on a table that is wider than the terminal. The first removes a column, the second
 * does so if all its cells are equal, and the third truncates its cells. */
void view_drop(struct grid *g, const char *title);
void view_drop_uniform(struct grid *g, const char *title);
void view_truncate(struct grid *g, const char *title);
/* Prints a left-justified table without truncating it. If it is too wide, its columns are narrowed,
 * and a row continues on the next line after a cell that overflows. */
void view_print_wrapped(const struct grid *g);

/* Prints a line of a summary, wrapped at spaces. NULL is "unknown". */
void view_field(struct arena *a, const char *label, const char *text);

/* A config's value in the largest unit, such as "7d", "1 GiB" or, if rounded, "~1.0 MiB". NULL if
 * it is no duration or size, or reads no better that way. */
const char *view_config_unit(struct arena *a, const char *name, const char *value);
/* "604800000 (7d)", or the value alone. */
const char *view_config_value(struct arena *a, const char *name, const char *value);

#endif
