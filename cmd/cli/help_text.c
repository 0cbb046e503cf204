/* The help of a command. Under Apache's name it is what Apache's tool has: all options in the order
 * of their names. Under kavka's it begins with examples, and the options are listed by group;
 * at a terminal the first screen has the most used ones. */
#include "cmd/cli/command.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "output/print.h"

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define HELP_INDENT 2
#define HELP_HEAD_MAX 34 /* longer option names get a line of their own */
#define HELP_OWN_HEAD_MAX 26
#define HELP_COLUMNS 80
#define HELP_LINES 24 /* of the first screen, with the shell's next line */

const char *help_opt_head(struct arena *a, const struct opt *o)
{
	const char *brief = opt_brief(o) ? arena_printf(a, "-%c, ", opt_brief(o)) : "";

	if (!o->arg)
		return arena_printf(a, "%s--%s", brief, o->name);
	if (o->type == OPT_OPTIONAL)
		return arena_printf(a, "%s--%s [<%s>]", brief, o->name, o->arg);
	return arena_printf(a, "%s--%s <%s>", brief, o->name, o->arg);
}

void help_wrap(struct out *out, const char *text, unsigned at, unsigned width)
{
	unsigned column = at;
	bool first = true;

	while (*text) {
		unsigned len = (unsigned)strcspn(text, " ");

		if (!first && column + 1 + len > width) {
			out_printf(out, "\n%*s", (int)at, "");
			column = at;
			first = true;
		}
		if (!first) {
			out_byte(out, ' ');
			column++;
		}
		out_bytes(out, text, len);
		column += len;
		first = false;
		text += len;
		text += strspn(text, " ");
	}
	out_byte(out, '\n');
}

static void help_write_row(struct out *out, const struct opt *o, unsigned head_width,
			   unsigned width)
{
	unsigned at = HELP_INDENT + head_width + 2;
	struct arena a;
	const char *head, *text = o->help;

	arena_init(&a);
	head = help_opt_head(&a, o);
	out_printf(out, "%*s%s", HELP_INDENT, "", head);
	if (strlen(head) > head_width)
		out_printf(out, "\n%*s", (int)at, "");
	else
		out_printf(out, "%*s", (int)(head_width + 2 - strlen(head)), "");
	if (o->value && o->type != OPT_OPTIONAL)
		text = arena_printf(&a, "%s (default: %s)", text, o->value);
	help_wrap(out, text, at, width);
	arena_fini(&a);
}

static bool help_is_own(const char *name)
{
	return strncmp(name, "kavka ", strlen("kavka ")) == 0;
}

static bool help_shows(const struct opt *o)
{
	return o->type != OPT_GONE && !(o->flags & OPT_OLD);
}

/* How wide the column of names is. */
static unsigned help_head_width(const struct command *c, unsigned max)
{
	unsigned width = (unsigned)strlen("-q, --quiet");
	struct arena a;

	arena_init(&a);
	for (const struct opt *o = c->opts; o->name; o++) {
		unsigned len = help_shows(o) ? (unsigned)strlen(help_opt_head(&a, o)) : 0;

		if (len <= max)
			width = MAX(width, len);
	}
	arena_fini(&a);
	return width;
}

static void help_write_frame_rows(struct out *out, const struct command *c, unsigned head_width,
				  unsigned width)
{
	for (const struct opt *o = common_opts; o->name; o++)
		if (common_opt_resolve(c, o) == o)
			help_write_row(out, o, head_width, width);
}

/* Rows in the order of their names, as Apache's help has them. */
static void help_write_sorted(struct out *out, const struct command *c, unsigned width)
{
	unsigned head_width = help_head_width(c, HELP_HEAD_MAX);
	const struct opt *last = NULL;

	for (;;) {
		const struct opt *next = NULL;

		for (const struct opt *o = c->opts; o->name; o++) {
			if (help_shows(o) && (!last || strcmp(o->name, last->name) > 0) &&
			    (!next || strcmp(o->name, next->name) < 0))
				next = o;
		}
		if (!next)
			break;
		help_write_row(out, next, head_width, width);
		last = next;
	}
	help_write_frame_rows(out, c, head_width, width);
}

/* ---- Under kavka's own names --------------------------------------------------------------- */

/* Options that many commands share, listed after a command's own groups. */
static const struct opt_group shared_groups[] = {
	{"Output", "output json quiet"},
	{"Connection",
	 "bootstrap-server bootstrap-controller profile command-config command-property"},
	{0},
};

static bool help_is_in(const struct opt_group *groups, const char *name)
{
	for (; groups && groups->title; groups++)
		if (word_in(groups->options, name, strlen(name)))
			return true;
	return false;
}

bool help_is_shared(const char *option)
{
	return help_is_in(shared_groups, option);
}

static void help_write_title(struct out *out, const char *title, bool *is_begun)
{
	if (!*is_begun)
		out_printf(out, "\n%s:\n", title);
	*is_begun = true;
}

static void help_write_group(struct out *out, const struct command *c,
			     const struct opt_group *group, unsigned head_width, unsigned width)
{
	bool is_begun = false;

	for (const char *name = group->options; *name;) {
		size_t len = strcspn(name, " ");

		for (const struct opt *o = c->opts; o->name; o++) {
			if (!help_shows(o) || strlen(o->name) != len ||
			    memcmp(o->name, name, len) != 0)
				continue;
			help_write_title(out, group->title, &is_begun);
			help_write_row(out, o, head_width, width);
		}
		name += len;
		name += strspn(name, " ");
	}
}

/* The command's own groups, then the options in no group, then the shared groups. */
static void help_write_groups(struct out *out, const struct command *c, unsigned width)
{
	unsigned head_width = help_head_width(c, HELP_OWN_HEAD_MAX);
	bool is_begun = false;

	for (const struct opt_group *g = c->opt_groups; g && g->title; g++)
		help_write_group(out, c, g, head_width, width);
	for (const struct opt *o = c->opts; o->name; o++) {
		if (!help_shows(o) || help_is_in(c->opt_groups, o->name) ||
		    help_is_in(shared_groups, o->name))
			continue;
		help_write_title(out, "Options", &is_begun);
		help_write_row(out, o, head_width, width);
	}
	for (const struct opt_group *g = shared_groups; g->title; g++)
		help_write_group(out, c, g, head_width, width);
	out_text(out, "\nGeneral:\n");
	help_write_frame_rows(out, c, head_width, width);
}

static void help_write_examples(struct out *out, const struct command *c)
{
	unsigned width = 0;

	if (!c->examples)
		return;
	for (const struct example *e = c->examples; e->line; e++)
		width = MAX(width, (unsigned)strlen(e->line));
	for (const struct example *e = c->examples; e->line; e++)
		out_printf(out, "  %-*s  # %s\n", (int)width, e->line, e->comment);
	out_byte(out, '\n');
}

/* "       kavka topics list|describe|create|delete|alter [topic] [options]" */
static void help_write_verbs(struct out *out, const char *name, const struct command *c)
{
	if (!c->verbs)
		return;
	out_printf(out, "       %s ", name);
	for (const struct verb *v = c->verbs; v->words; v++)
		out_printf(out, "%s%.*s", v > c->verbs ? "|" : "", (int)strcspn(v->words, " "),
			   v->words);
	out_printf(out, "%s[%s] [options]\n", c->verbs->words ? " " : "", c->verbs->object);
}

/* If they need more than `line_count_max` lines, the last line only names the rest. */
static void help_write_subs_within(struct out *out, const struct command *c,
				   unsigned line_count_max)
{
	unsigned width = 0, count = 0, i = 0;

	for (; c->subs[count]; count++)
		width = MAX(width, (unsigned)strlen(c->subs[count]->name));
	for (; c->subs[i] && (count <= line_count_max || i + 1 < line_count_max); i++)
		out_printf(out, "  %-*s  %s\n", (int)width, c->subs[i]->name, c->subs[i]->summary);
	for (const char *before = "Also: "; c->subs[i]; i++, before = ", ")
		out_printf(out, "%s%s%s", before, c->subs[i]->name, i + 1 == count ? "\n" : "");
}

void help_write_subs(struct out *out, const struct command *c)
{
	help_write_subs_within(out, c, UINT_MAX);
}

static void help_write_rows(struct out *out, const char *name, const struct command *c,
			    unsigned width)
{
	if (help_is_own(name))
		help_write_groups(out, c, width);
	else
		help_write_sorted(out, c, width);
}

/* What stands above the options. */
static void help_write_head(struct out *out, const char *name, const struct command *c)
{
	if (help_is_own(name))
		help_write_examples(out, c);
	out_printf(out, "Usage: %s%s [options]%s%s\n", name, c->subs ? " <subcommand>" : "",
		   c->words ? " " : "", c->words ? c->words : "");
	if (help_is_own(name))
		help_write_verbs(out, name, c);
}

void help_write_as(struct out *out, const char *name, const struct command *c, unsigned width)
{
	help_write_head(out, name, c);
	if (!c->subs) {
		if (!help_is_own(name))
			out_byte(out, '\n');
		help_write_rows(out, name, c, width);
		return;
	}
	for (unsigned i = 0; c->subs[i]; i++) {
		const struct command *sub = c->subs[i];

		out_printf(out, "\n%s%s%s: %s\n", sub->name, sub->words ? " " : "",
			   sub->words ? sub->words : "", sub->summary);
		help_write_rows(out, name, sub, width);
	}
}

void help_write(struct out *out, const struct command *c, bool is_apache, unsigned width)
{
	struct arena a;

	arena_init(&a);
	help_write_as(out, is_apache && c->alias ? c->alias : arena_printf(&a, "kavka %s", c->name),
		      c, width);
	arena_fini(&a);
}

/* ---- Printing it --------------------------------------------------------------------------- */

/* Where the rest is, and what every command needs that asks a cluster. */
static void help_write_foot(struct out *out, const char *name, const struct command *c)
{
	out_printf(out, "%sMore: kavka help %s %s%s\n", c->subs ? "" : "\n",
		   name + strlen("kavka "), c->subs ? "<subcommand>" : "--all",
		   opt_has(c, "bootstrap-server") ? "   Connect with: -b host:port" : "");
}

/* The screen lines that `text` occupies; long lines wrap. */
static unsigned help_height(const char *text, size_t len)
{
	unsigned height = 0, column = 0;

	for (size_t i = 0; i < len; i++) {
		if (text[i] == '\n' || column == HELP_COLUMNS) {
			height++;
			column = 0;
		}
		column += text[i] != '\n';
	}
	return height;
}

/* Lists as many subcommands with their summaries as fit above the foot and the shell's line. */
static void help_cut_subs(struct out *out, const char *name, const struct command *c)
{
	for (unsigned line_count = HELP_LINES; line_count > 0; line_count--) {
		out->len = 0;
		help_write_head(out, name, c);
		out_byte(out, '\n');
		help_write_subs_within(out, c, line_count);
		if (help_height((const char *)out->data, out->len) <= HELP_LINES - 2)
			return;
	}
}

/* As many whole rows as the first screen takes. */
static void help_cut(struct out *out, const char *text, size_t len)
{
	const char *line = text, *cut = text, *end = text + len;
	bool is_behind_title = false;

	while (line < end && help_height(text, (size_t)(line - text)) < HELP_LINES - 3) {
		const char *next = (const char *)memchr(line, '\n', (size_t)(end - line)) + 1;

		if (*line == '\n' || (strncmp(line, "  -", 3) == 0 && !is_behind_title))
			cut = line;
		is_behind_title = *line != ' ' && *line != '\n';
		line = next;
	}
	out_bytes(out, text, line == end ? len : (size_t)(cut - text));
}

/* By the program that people have for it; without any, as it is. */
static void help_page(const struct out *text)
{
	static const char script[] =
		"if [ -n \"$PAGER\" ]; then eval \"$PAGER\"; "
		"elif command -v less >/dev/null; then less -FRX; else cat; fi";
	const struct subprocess_options options = {
		.path = "/bin/sh",
		.argv = (const char *[]){"sh", "-c", script, NULL},
		.stdio = {SUBPROCESS_PIPE, STDOUT_FILENO, STDERR_FILENO},
		.inherits_fds = true,
	};
	struct subprocess pager;

	print_flush();
	if (subprocess_start(&pager, &options, NULL) < 0) {
		print_bytes(text->data, text->len);
		return;
	}
	/* Ctrl-C is for the pager. If we exited, it would share the terminal with the shell. */
	signal(SIGINT, SIG_IGN);
	/* Fails if the user quits the pager early. */
	dprintf(pager.pipes[STDIN_FILENO], "%.*s", (int)text->len, (const char *)text->data);
	close(pager.pipes[STDIN_FILENO]);
	subprocess_wait(pager.pid, NULL);
}

void help_print(const char *name, const struct command *c, enum help_length length)
{
	struct out text, first;
	bool is_screen = help_is_own(name) && (length == HELP_SHORT || isatty(STDOUT_FILENO));

	out_init(&text, 1 << 20);
	out_init(&first, 1 << 20);
	help_write_as(&text, name, c, HELP_COLUMNS);
	if (!is_screen) {
		print_bytes(text.data, text.len);
	} else if (length == HELP_FULL) {
		help_page(&text);
	} else {
		if (c->subs)
			help_cut_subs(&first, name, c);
		else
			help_cut(&first, (const char *)text.data, text.len);
		help_write_foot(&first, name, c);
		print_bytes(first.data, first.len);
	}
	out_fini(&first);
	out_fini(&text);
}
