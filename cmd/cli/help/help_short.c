/* Help that fits one screen of 80 by 24: a command's -h, and what `kavka` alone prints. The tables
 * choose what is shown; nothing is cut off here. tests/unit/cmd/test_tables.c checks the size. */
#include "cmd/cli/command.h"
#include "cmd/cli/help/opt_sections.h"
#include "cmd/cli/verb.h"

#include "base/buf.h"
#include "output/tone.h"

#include <ctype.h>
#include <string.h>

/* Without the footer and the shell's prompt. */
#define BODY_LINES (HELP_LINES - 2)

static unsigned line_count(const struct out *out)
{
	unsigned count = 0;

	for (size_t i = 0; i < out->len; i++)
		count += out->data[i] == '\n';
	return count;
}

static bool example_fits(const struct example *e, size_t line_width)
{
	return MAX(line_width, strlen(e->line)) + strlen("    # ") + strlen(e->comment) <=
	       HELP_COLUMNS;
}

/* The comments are aligned; an example loses its comment if that would not fit. */
static void short_write_examples(struct out *out, const struct command *c)
{
	size_t width = 0;

	for (const struct example *e = c->examples; e->line; e++)
		if (example_fits(e, 0))
			width = MAX(width, strlen(e->line));
	for (const struct example *e = c->examples; e->line; e++) {
		if (example_fits(e, width))
			out_printf(out, "  %-*s  # %s\n", (int)width, e->line, e->comment);
		else if (strlen("  ") + strlen(e->line) <= HELP_COLUMNS)
			out_printf(out, "  %s\n", e->line);
	}
	out_byte(out, '\n');
}

/* The row's summary, or else the first clause of its help. */
static struct str opt_summary(const struct opt *o)
{
	struct str text = str_of(o->summary ? o->summary : o->help);
	const char *semicolon = strstr(text.data, "; ");

	if (o->summary)
		return text;
	text.len = semicolon ? (size_t)(semicolon - text.data) : text.len - 1;
	return text;
}

static void short_write_options(struct out *out, struct arena *a, const struct command *c)
{
	const struct opt_section *s = opt_section_most_used(a, c);
	int width = 0;

	for (unsigned i = 0; i < s->count; i++)
		width = MAX(width, (int)strlen(help_opt_head(a, s->rows[i])));
	for (unsigned i = 0; i < s->count; i++)
		out_printf(out, "  %-*s  %.*s\n", width, help_opt_head(a, s->rows[i]),
			   STR(opt_summary(s->rows[i])));
}

/* The tables list the most used subcommands first. Those without room for a line are only named. */
void help_write_subs(struct out *out, const struct command *c)
{
	const unsigned names_line_count = 2;
	unsigned room = BODY_LINES - line_count(out) - 1, count = 0;
	const char *names = "";
	struct arena a;
	int width = 0;

	arena_init(&a);
	for (; c->verbs[count]; count++)
		width = MAX(width, (int)strlen(c->verbs[count]->name));
	if (count > room)
		room -= names_line_count;
	for (unsigned i = 0; c->verbs[i]; i++) {
		const struct command *sub = c->verbs[i];

		if (i < room)
			out_printf(out, "  %-*s  %s\n", width, sub->name, sub->summary);
		else
			names = arena_printf(&a, "%s%s%s", names, *names ? ", " : "", sub->name);
	}
	if (*names) {
		out_text(out, "Also: ");
		help_wrap(out, names, (unsigned)strlen("Also: "), HELP_COLUMNS);
	}
	arena_fini(&a);
}

void help_write_short(struct out *out, const char *name, const struct command *c)
{
	struct arena a;

	arena_init(&a);
	if (c->examples)
		short_write_examples(out, c);
	else
		out_printf(out, "%c%s.\n\n", toupper((unsigned char)*c->summary), c->summary + 1);
	out_text(out, "Usage: ");
	help_write_usage(out, name, c, c->object || command_runs_verbs(c));
	if (command_has_subs(c))
		help_write_subs(out, c);
	else
		short_write_options(out, &a, c);
	out_printf(out, "\nMore: kavka help %s %s", name + strlen("kavka "),
		   command_has_subs(c) ? "<subcommand>" : "--all");
	/* A subcommand's name can fill the line. */
	if (!command_has_subs(c) && opt_has(c, "bootstrap-server"))
		out_printf(out, "%sConnect with: -b host:port",
			   c->section == SECTION_NONE ? "\n" : "   ");
	out_byte(out, '\n');
	arena_fini(&a);
}

void help_write_welcome(struct out *out)
{
	static const char *const titles[STAGE_COUNT] = {
		[STAGE_BROKER] = "Get a broker",
		[STAGE_CORE] = "Core commands",
		[STAGE_LEARN] = "Learn Kafka",
	};
	const int line_width = 41;

	out_text(out, "kavka: Apache Kafka's tools and broker in one program\n");
	for (enum stage stage = 0; stage < STAGE_COUNT; stage++) {
		bool has_title = false;

		for (const struct command *const *c = commands; *c; c++) {
			for (const struct first_step *s = (*c)->first_steps; s && s->line; s++) {
				if (s->stage != stage)
					continue;
				if (!has_title)
					out_printf(out, "\n%s%s%s\n", tone_on(TONE_BOLD),
						   titles[stage], tone_off());
				has_title = true;
				out_printf(out, "  %-*s  # %s\n", line_width, s->line, s->comment);
			}
		}
	}
	out_text(out, "\nA command's options: kavka <command> -h\n"
		      "All commands:        kavka help   Search: kavka help <words>\n");
}
