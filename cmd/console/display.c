/* Decodes, filters and prints the console's records. */
#include "cmd/console/console_int.h"

#include "base/affix.h"
#include "base/clock.h"
#include "base/mem.h"
#include "output/print.h"
#include "output/print_buffered.h"
#include "output/terminal_size.h"
#include "output/text_width.h"

#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

/* More output than this would delay the echo of keystrokes on a remote terminal. */
#define WINDOW_MS 1000
#define WINDOW_ROWS_MAX 100
/* The rows of a page that are left for the command, the hint and the prompt. */
#define PAGE_MARGIN_ROWS 4
/* From here on, \oneline is suggested. */
#define LONG_RECORD_ROWS 4

/* An interrupted filter cannot run again, so Ctrl-C stops only one that blocks the loop. */
static bool display_is_interrupted(void)
{
	return signals_state() >= SIGNALS_STOPPING;
}

static void display_stop_filter(struct display *d)
{
	selector_free(d->decoding.selector);
	d->decoding.selector = NULL;
}

int display_configure(struct console *c, const struct console_args *args, struct err *err)
{
	struct display *d = xcalloc(1, sizeof(*d));
	const struct decoding_options options = {.cluster = &c->args->cluster,
						 .registry = &args->registry,
						 .selection = &d->args.selection,
						 .formatter = &d->args.formatter,
						 .output = args->output,
						 .is_console = true,
						 .is_interrupted = display_is_interrupted};
	const char *format = args->formatter.format;
	bool had_filter = c->display && c->display->decoding.selector;
	int rc;

	d->args = *args;
	/* The prompt would overwrite an unterminated line. */
	if (format && !text_ends_with(format, "\\n"))
		d->args.formatter.format = arena_printf(&c->run->arena, "%s\\n", format);
	/* Only one jq program can be interruptible at a time. */
	if (had_filter)
		display_stop_filter(c->display);
	rc = decoding_init(&d->decoding, &options, err);
	if (rc < 0) {
		display_free(d);
		if (had_filter && decoding_restart(&c->display->decoding, err) < 0)
			return err->code;
		return rc;
	}
	if (c->display)
		display_restart(c);
	display_free(c->display);
	c->display = d;
	receiver_guard(c);
	display_restart(c);
	return 0;
}

void display_free(struct display *d)
{
	if (d)
		decoding_fini(&d->decoding);
	free(d);
}

/* ---- Records ------------------------------------------------------------------------------ */

static void display_warn(struct console *c, const struct record_view *v, const struct err *err)
{
	if (!c->display->has_warned)
		console_say(c, TONE_YELLOW, "skipping records like %d@%" PRId64 ": %s",
			    v->partition, v->record->offset, err_message(err));
	c->display->has_warned = true;
}

int display_select(struct console *c, const struct record_view *v,
		   const struct record_view **results)
{
	struct err err = {0};
	int count;
	/* A group would commit past a record that is skipped here. */
	const bool commits = c->receiver.group != NULL;

	selector_set_acting(c->display->decoding.selector, commits);
	count = decoding_select(&c->display->decoding, v, results, &err);
	if (serde_is_outage(count) || (commits && count < 0 && count != E_INTERRUPTED)) {
		console_report(c, &err);
		return count;
	}
	topic_format_observe(c, v->record);
	if (count == E_INTERRUPTED) {
		display_stop_filter(c->display);
		c->display->args.selection = (struct selection_args){0};
		receiver_guard(c);
		console_say(c, TONE_YELLOW, "the filter was interrupted, and is removed");
		return selector_run(NULL, v, results, NULL);
	}
	if (count < 0)
		display_warn(c, v, &err);
	return MAX(count, 0);
}

/* A pager would take pending lines for its own commands. */
static bool display_needs_pager(uint64_t rows)
{
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	const struct terminal_size size = terminal_size_of(STDOUT_FILENO);

	return size.is_known && rows >= size.height && poll(&input, 1, 0) <= 0;
}

static int display_layout(struct console *c, const struct record_view *v, enum layout layout,
			  struct err *err)
{
	struct out out;

	out_init(&out, SIZE_MAX / 2);

	int rc = layout_record(&out, layout, &c->display->decoding.formatter, v, err);
	const struct str text = {(const char *)out.data, out.len};
	const uint64_t rows = layout_rows(text);

	if (rc == 0 && layout == LAYOUT_WHOLE && display_needs_pager(rows))
		rc = external_page(c, text, err);
	else if (rc == 0)
		print_str(text);
	if (layout == LAYOUT_WHOLE)
		hold_add_rows(c, rows);
	else if (rows >= LONG_RECORD_ROWS && !c->display->args.formatter.is_pretty)
		c->has_long_records = true;
	out_fini(&out);
	return rc;
}

int display_whole(struct console *c, const struct record_view *v, struct err *err)
{
	shown_keys_add(c, v);
	return display_layout(c, v, LAYOUT_WHOLE, err);
}

static void display_print(struct console *c, const struct record_view *v)
{
	struct display *d = c->display;
	uint64_t start_bytes = print_written();
	size_t width = text_width_of_stdout();
	struct err err = {0};
	int rc;

	prompt_hide(c->prompt);
	if (c->is_oneline)
		rc = display_layout(c, v, LAYOUT_ONELINE, &err);
	else if (d->args.output || d->args.formatter.format)
		rc = formatter_print(&d->decoding.formatter, v, &err);
	else
		rc = display_layout(c, v, LAYOUT_LINE, &err);
	if (rc < 0)
		display_warn(c, v, &err);
	/* The beginning of a record that is larger than the buffer is already written. */
	d->record_rows = (print_written() - start_bytes) / width + layout_rows(print_buffered());
	d->row_count += d->record_rows;
	hold_add_rows(c, d->record_rows);
	print_flush();
}

int display_record(struct console *c, const struct record_view *v, bool may_omit)
{
	struct display *d = c->display;
	const struct record_view *results;
	int count = display_select(c, v, &results);

	if (count > 0 && may_omit && d->row_count >= WINDOW_ROWS_MAX) {
		d->omitted_count++;
		return count;
	}
	for (int i = 0; i < count; i++)
		display_print(c, &results[i]);
	if (count > 0)
		shown_keys_add(c, v);
	return count;
}

bool display_page_is_full(const struct display *d)
{
	const unsigned height = terminal_size_of(STDOUT_FILENO).height;

	return d->row_count > 0 && d->row_count + d->record_rows + PAGE_MARGIN_ROWS > height;
}

void display_restart(struct console *c)
{
	struct display *d = c->display;

	if (d->omitted_count > 0)
		console_say(c, TONE_YELLOW,
			    "%" PRIu64 " record%s not shown (see \\filter, \\pause)",
			    d->omitted_count, d->omitted_count == 1 ? "" : "s");
	d->row_count = d->omitted_count = 0;
	d->window_start_ms = clock_mono_ms();
}

void display_tick(struct console *c)
{
	if (clock_mono_ms() - c->display->window_start_ms >= WINDOW_MS)
		display_restart(c);
}
