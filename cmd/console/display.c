/* Decodes, filters and prints the console's records. */
#include "cmd/cli/terminal/terminal.h"
#include "cmd/console/console_int.h"

#include "base/affix.h"
#include "base/clock.h"
#include "base/mem.h"
#include "output/escape.h"
#include "output/print.h"
#include "output/print_buffered.h"
#include "output/text_width.h"
#include "schema/config.h"

#include <inttypes.h>
#include <stdlib.h>

/* More output than this would delay the echo of keystrokes on a remote terminal. */
#define WINDOW_MS 1000
#define WINDOW_ROWS_MAX 100
/* The rows of a page that are left for the command, the hint and the prompt. */
#define PAGE_MARGIN_ROWS 4
/* Half a screen. */
#define FIELD_COLUMNS_MAX 1000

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
	const struct registry_env env = registry_env_of(&c->args->cluster);
	struct display *d = xcalloc(1, sizeof(*d));
	struct registry_args registry = args->registry;
	const struct decoding_options options = {.cluster = &c->args->cluster,
						 .registry = &registry,
						 .selection = &d->args.selection,
						 .formatter = &d->args.formatter,
						 .output = args->output,
						 .greps_decoded = args->greps_json,
						 .is_interrupted = display_is_interrupted};
	const char *format = args->formatter.format;
	bool has_registry = config_names_registry(&registry, &env, NULL, &c->scratch);
	bool had_filter = c->display && c->display->decoding.selector;
	int rc;

	d->args = *args;
	/* The prompt would overwrite an unterminated line. */
	if (format && !text_ends_with(format, "\\n"))
		d->args.formatter.format = arena_printf(&c->run->arena, "%s\\n", format);
	if (has_registry && !serde_format(&registry, SERDE_KEY))
		registry.key_format = SERDE_AUTO;
	if (has_registry && !serde_format(&registry, SERDE_VALUE))
		registry.value_format = SERDE_AUTO;
	registry.raw_on_error = true;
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
	display_restart(c);
	return 0;
}

void display_free(struct display *d)
{
	if (d)
		decoding_fini(&d->decoding);
	free(d);
}

/* ---- The console's own format ------------------------------------------------------------- */

static void print_field(const char *before, struct str text, enum tone tone)
{
	struct out fitted;

	if (str_is_null(text)) {
		text = STR_LIT("(null)");
		tone = TONE_DIM;
	}
	out_init(&fitted, CONSOLE_TEXT_BYTES_MAX);
	text_width_fit(&fitted, text, FIELD_COLUMNS_MAX, STR_LIT("... (truncated)"));
	print_text("%s%s%.*s%s", before, tone_on(tone), (int)fitted.len,
		   fitted.len > 0 ? (const char *)fitted.data : "", tone_off());
	out_fini(&fitted);
}

/* Decodes the key and the value, and prints the address and the time. */
static int display_head(struct formatter *f, const struct record_view *v,
			struct str parts[SERDE_VALUE + 1], struct err *err)
{
	arena_reset(&f->scratch);
	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++) {
		int rc = formatter_part(f, v, part, &parts[part], err);

		if (rc < 0)
			return rc;
	}
	print_text("%s%d@%" PRId64 " %s%s ", tone_on(TONE_DIM), v->partition, v->record->offset,
		   shown_time_format(&f->scratch, v->record->timestamp, clock_wall_ms()),
		   tone_off());
	return 0;
}

static void print_whole_field(const char *label, struct str text)
{
	print_text("\n%s%s:%s ", tone_on(TONE_DIM), label, tone_off());
	if (str_is_null(text))
		print_field("", text, TONE_DIM);
	else
		print_lines(text);
}

int display_whole(struct console *c, const struct record_view *v, struct err *err)
{
	struct str parts[SERDE_VALUE + 1];
	struct record_header header;
	const uint8_t *pos = NULL;
	int rc = display_head(&c->display->decoding.formatter, v, parts, err);

	if (rc < 0)
		return rc;
	print_whole_field("key", parts[SERDE_KEY]);
	while (record_header_next(v->record, &pos, &header)) {
		const char *name = escape_terminal_str(&c->scratch, header.key);

		print_whole_field(arena_printf(&c->scratch, "header %s", name),
				  (struct str){(const char *)header.value.data, header.value.len});
	}
	print_whole_field("value", parts[SERDE_VALUE]);
	print_byte('\n');
	shown_keys_add(c, v);
	return 0;
}

/* 0@42 10:15:02+02:00 [key] value  name=value */
static int display_line(struct console *c, const struct record_view *v, struct err *err)
{
	struct formatter *f = &c->display->decoding.formatter;
	struct str parts[SERDE_VALUE + 1];
	struct record_header header;
	const uint8_t *pos = NULL;
	int rc = display_head(f, v, parts, err);

	if (rc < 0)
		return rc;
	if (!str_is_null(parts[SERDE_KEY])) {
		print_field("[", parts[SERDE_KEY], TONE_CYAN);
		print_text("] ");
	}
	if (f->is_pretty && !str_is_null(parts[SERDE_VALUE]))
		print_lines(parts[SERDE_VALUE]);
	else
		print_field("", parts[SERDE_VALUE], TONE_PLAIN);
	while (record_header_next(v->record, &pos, &header)) {
		print_field("  ", header.key, TONE_DIM);
		print_field("=", (struct str){(const char *)header.value.data, header.value.len},
			    TONE_DIM);
	}
	print_byte('\n');
	return 0;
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
	struct serde *serde = c->display->decoding.formatter.serde;
	struct err err = {0};
	int count;

	serde_set_outage_policy(serde, c->receiver.group ? OUTAGE_FAILS_FILTERS : OUTAGE_TOLERATED);
	count = selector_run(c->display->decoding.selector, v, results, &err);
	if (serde_is_outage(count)) {
		console_report(c, &err);
		return count;
	}
	topic_format_observe(c, v->record);
	if (count == E_INTERRUPTED) {
		display_stop_filter(c->display);
		c->display->args.selection = (struct selection_args){0};
		console_say(c, TONE_YELLOW, "the filter was interrupted, and is removed");
		return selector_run(NULL, v, results, NULL);
	}
	if (count < 0)
		display_warn(c, v, &err);
	return MAX(count, 0);
}

/* The rows that lines take on the terminal. Their only escape sequences are those of tone.h. */
static uint64_t rows_of(struct str lines, size_t width)
{
	size_t start = 0, columns = 0;
	uint64_t rows = 0;

	for (size_t i = 0; i < lines.len; i++) {
		if (lines.data[i] != '\n' && lines.data[i] != '\033')
			continue;
		columns += text_width((struct str){lines.data + start, i - start});
		if (lines.data[i] == '\n') {
			rows += 1 + (columns > 0 ? (columns - 1) / width : 0);
			columns = 0;
		} else {
			while (i < lines.len && lines.data[i] != 'm')
				i++;
		}
		start = i + 1;
	}
	return rows;
}

static void display_print(struct console *c, const struct record_view *v)
{
	struct display *d = c->display;
	uint64_t start_bytes = print_written();
	size_t width = text_width_of_stdout();
	struct err err = {0};
	int rc;

	prompt_hide(c->prompt);
	if (d->args.output || d->args.formatter.format)
		rc = formatter_print(&d->decoding.formatter, v, &err);
	else
		rc = display_line(c, v, &err);
	if (rc < 0)
		display_warn(c, v, &err);
	/* The beginning of a record that is larger than the buffer is already written. */
	d->record_rows = (print_written() - start_bytes) / width + rows_of(print_buffered(), width);
	d->row_count += d->record_rows;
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
	unsigned width, height;

	terminal_size(&width, &height);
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
