#include "cmd/metadata_shell/shell_int.h"

#include "base/mem.h"
#include "output/print.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#define LIST_GAP 2          /* blanks between columns */
#define LIST_COLUMN_BYTES 4 /* no column is narrower */

/* Reports a failed command. Apache's shell prints it to stdout and exits with 0. */
static void complain(struct shell *s, int code, const char *fmt, ...) PRINTF_LIKE(3, 4);

static void complain(struct shell *s, int code, const char *fmt, ...)
{
	char line[ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	vsnprintf(line, sizeof(line), fmt, args);
	va_end(args);
	if (s->is_interactive || s->run->is_apache) {
		print_text("%s\n", line);
		return;
	}
	print_error("%s: %s\n", s->run->name, line);
	s->exit_code = code;
}

/* ---- ls -------------------------------------------------------------------------------------- */

static size_t text_width(const char *text)
{
	size_t width = 0;

	for (; *text; text++)
		width += ((uint8_t)*text & 0xc0) != 0x80;
	return width;
}

static size_t column_width(const char *const *names, size_t count)
{
	size_t width = 0;

	for (size_t i = 0; i < count; i++)
		width = MAX(width, text_width(names[i]) + LIST_GAP);
	return width;
}

/* The number of rows that the names need, in as many columns as fit. */
static size_t list_rows(const char *const *names, size_t count, unsigned width)
{
	for (size_t columns = MIN(width / LIST_COLUMN_BYTES, count); columns > 1; columns--) {
		size_t rows = (count + columns - 1) / columns, total = 0;

		if (rows * (columns - 1) >= count)
			continue; /* the last column would be empty */
		for (size_t i = 0; i < count; i += rows)
			total += column_width(names + i, MIN(rows, count - i));
		if (total <= width)
			return rows;
	}
	return count;
}

static void list_names(const struct shell *s, const char *const *names, size_t count)
{
	size_t rows = list_rows(names, count, s->width);

	for (size_t row = 0; row < rows; row++) {
		for (size_t i = row; i < count; i += rows) {
			size_t top = i - row, left = count - top;

			print_text("%s", names[i]);
			if (left > rows)
				print_text("%*s",
					   (int)(column_width(names + top, rows) -
						 text_width(names[i])),
					   "");
		}
		print_byte('\n');
	}
}

/* Files come first. A directory gets a heading unless it is the only match; an empty one is
 * omitted. */
static void list_matches(struct shell *s, const struct match *found, size_t count)
{
	const char **names = arena_array(&s->scratch, count, sizeof(*names));
	size_t file_count = 0;
	bool is_first;

	for (size_t i = 0; i < count; i++)
		if (!node_is_directory(found[i].node))
			names[file_count++] = path_last(found[i].path);
	list_names(s, names, file_count);
	is_first = file_count == 0;
	for (size_t i = 0; i < count; i++) {
		struct shell_node *n = found[i].node;

		if (!node_is_directory(n) || node_open(&s->tree, n)->count == 0)
			continue;
		if (count > 1)
			print_text(is_first ? "%s:\n" : "\n%s:\n", path_last(found[i].path));
		is_first = false;
		names = arena_array(&s->scratch, n->count, sizeof(*names));
		for (size_t c = 0; c < n->count; c++)
			names[c] = n->children[c].name;
		list_names(s, names, n->count);
	}
}

static const char *const here[] = {"."};

static void run_ls(struct shell *s, const char **args, size_t count)
{
	const char *const *paths = count > 0 ? (const char *const *)args : here;
	struct match *all = NULL, *found;
	size_t all_count = 0, found_count;

	for (size_t i = 0; i < MAX(count, (size_t)1); i++) {
		found_count = path_match(s, paths[i], &found);
		if (found_count == 0) {
			complain(s, EXIT_NOT_FOUND, "ls: %s: no such file or directory.", paths[i]);
			continue;
		}
		all = xreallocarray(all, all_count + found_count, sizeof(*all));
		memcpy(all + all_count, found, found_count * sizeof(*all));
		all_count += found_count;
	}
	list_matches(s, all, all_count);
	free(all);
}

/* ---- cat, tree, find ------------------------------------------------------------------------- */

static void print_file(const struct shell_node *n, unsigned depth)
{
	struct out text;

	out_init(&text, SIZE_MAX / 2);
	n->text(&text, n->item);
	print_text("%*s", (int)depth * 2, "");
	print_lines((struct str){(const char *)text.data, text.len});
	print_byte('\n');
	out_fini(&text);
}

static void run_cat(struct shell *s, const char **args, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct match *found;
		size_t found_count = path_match(s, args[i], &found);

		if (found_count == 0)
			complain(s, EXIT_NOT_FOUND, "cat: %s: No such file or directory.", args[i]);
		for (size_t f = 0; f < found_count; f++) {
			if (node_is_directory(found[f].node))
				complain(s, EXIT_FAILED, "cat: %s: Is a directory", args[i]);
			else
				print_file(found[f].node, 0);
		}
	}
}

static void print_tree(struct shell *s, struct shell_node *n, unsigned depth)
{
	if (!node_is_directory(n)) {
		print_file(n, depth);
		return;
	}
	node_open(&s->tree, n);
	for (size_t i = 0; i < n->count; i++) {
		print_text("%*s%s:\n", (int)depth * 2, "", n->children[i].name);
		print_tree(s, &n->children[i], depth + 1);
	}
}

static void run_tree(struct shell *s, const char **args, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct match *found;
		size_t found_count = path_match(s, args[i], &found);

		if (found_count == 0)
			complain(s, EXIT_NOT_FOUND, "tree: %s: No such file or directory.",
				 args[i]);
		for (size_t f = 0; f < found_count; f++)
			print_tree(s, found[f].node, 0);
	}
}

/* Prints `path`, which names `n`, and recursively the paths of its descendants. */
static void print_paths(struct shell *s, struct shell_node *n, struct out *path)
{
	size_t len = path->len;

	print_text("%.*s\n", (int)len, (const char *)path->data);
	node_open(&s->tree, n);
	for (size_t i = 0; i < n->count; i++) {
		out_printf(path, "%s%s", len == 1 && path->data[0] == '/' ? "" : "/",
			   n->children[i].name);
		print_paths(s, &n->children[i], path);
		path->len = len;
	}
}

static void run_find(struct shell *s, const char **args, size_t count)
{
	const char *const *paths = count > 0 ? (const char *const *)args : here;

	for (size_t i = 0; i < MAX(count, (size_t)1); i++) {
		struct match *found;
		size_t found_count = path_match(s, paths[i], &found);

		if (found_count == 0)
			complain(s, EXIT_NOT_FOUND, "find: %s: no such file or directory.",
				 paths[i]);
		for (size_t f = 0; f < found_count; f++) {
			struct out path;

			out_init(&path, SIZE_MAX / 2);
			out_text(&path, path_is_pattern(paths[i]) ? found[f].path : paths[i]);
			print_paths(s, found[f].node, &path);
			out_fini(&path);
		}
	}
}

/* ---- Interactive commands -------------------------------------------------------------------- */

static void run_cd(struct shell *s, const char **args, size_t count)
{
	const char *path = count > 0 ? args[0] : "/";
	struct match *found;
	size_t found_count = path_match(s, path, &found);

	if (found_count == 0)
		complain(s, EXIT_NOT_FOUND, "cd: %s: no such directory.", path);
	for (size_t i = 0; i < found_count; i++) {
		if (node_is_directory(found[i].node))
			s->directory = arena_strdup(&s->tree.arena, found[i].path);
		else
			complain(s, EXIT_FAILED, "cd: %s: not a directory.", path);
	}
}

static void run_pwd(struct shell *s, const char **args, size_t count)
{
	(void)args;
	(void)count;
	print_text("%s\n", s->directory);
}

static void run_exit(struct shell *s, const char **args, size_t count)
{
	(void)args;
	(void)count;
	s->is_over = true;
}

static void run_history(struct shell *s, const char **args, size_t count)
{
	size_t shown = s->history_count;

	if (count > 0) {
		char *end;
		long wanted = strtol(args[0], &end, 10);

		if (end == args[0] || *end || wanted < INT32_MIN || wanted > INT32_MAX) {
			complain(s, EXIT_USAGE,
				 "argument numEntriesToShow: could not convert '%s' to Integer "
				 "(For input string: \"%s\")",
				 args[0], args[0]);
			return;
		}
		shown = MIN(shown, (size_t)MAX(wanted, 0L));
	}
	for (size_t i = s->history_count - shown; i < s->history_count; i++)
		print_text("% 5zd  %s\n", (ssize_t)i, s->history[i]);
}

/* "ls [targets [targets ...]]" */
static void print_usage(const struct shell_command *c, bool with_options)
{
	print_text("usage: %s%s%s", with_options ? " " : "", c->name, with_options ? " [-h]" : "");
	if (c->count == '*')
		print_text(" [%s [%s ...]]", c->arg, c->arg);
	else if (c->count == '+')
		print_text(" %s [%s ...]", c->arg, c->arg);
	else if (c->count == '?')
		print_text(" [%s]", c->arg);
	else if (c->arg)
		print_text(" %s", c->arg);
	print_byte('\n');
	if (c->arg)
		print_text("\npositional arguments:\n  %-22s %s\n", c->arg, c->arg_help);
	if (with_options)
		print_text("\noptional arguments:\n  %-22s %s\n", "-h, --help",
			   "show this help message and exit");
}

static const struct shell_command *find_command(const char *name)
{
	for (const struct shell_command *c = shell_commands; c->name; c++)
		if (strcmp(c->name, name) == 0)
			return c;
	return NULL;
}

static void run_man(struct shell *s, const char **args, size_t count)
{
	const struct shell_command *c = find_command(args[0]);

	(void)count;
	if (!c) {
		complain(s, EXIT_USAGE,
			 "man: unknown command %s. Type help to get a list of commands.", args[0]);
		return;
	}
	print_text("%s: %s\n\n", c->name, c->summary);
	print_usage(c, false);
}

/* The names of the available commands, each enclosed in `quote`, separated by `between`. */
static const char *command_names(struct shell *s, const char *quote, const char *between)
{
	const char *names = "";

	for (const struct shell_command *c = shell_commands; c->name; c++)
		if (s->is_interactive || !c->is_typed)
			names = arena_printf(&s->scratch, "%s%s%s%s%s", names,
					     *names ? between : "", quote, c->name, quote);
	return names;
}

static void run_help(struct shell *s, const char **args, size_t count)
{
	const char *names = command_names(s, "", ",");

	(void)args;
	(void)count;
	print_text("Welcome to the Apache Kafka metadata shell.\n\n"
		   "usage:  {%s} ...\n\npositional arguments:\n  {%s}\n",
		   names, names);
	for (const struct shell_command *c = shell_commands; c->name; c++)
		print_text("    %-20s %s\n", c->name, c->summary);
}

const struct shell_command shell_commands[] = {
	{"cat", "Show the contents of metadata files.", "targets", "The metadata files to display.",
	 '+', false, run_cat},
	{"cd", "Set the current working directory.", "target", "The directory to change to.", '?',
	 true, run_cd},
	{"exit", "Exit the metadata shell.", NULL, NULL, '0', true, run_exit},
	{"find", "Search for nodes in the directory hierarchy.", "paths", "The paths to start at.",
	 '*', false, run_find},
	{"help", "Display this help message.", NULL, NULL, '0', true, run_help},
	{"history", "Print command history.", "numEntriesToShow", "The number of entries to show.",
	 '?', true, run_history},
	{"ls", "List metadata nodes.", "targets", "The metadata node paths to list.", '*', false,
	 run_ls},
	{"man", "Show the help text for a specific command.", "cmd",
	 "The command to get help text for.", '1', true, run_man},
	{"pwd", "Print the current working directory.", NULL, NULL, '0', true, run_pwd},
	{"tree", "Show the contents of metadata nodes in a tree structure.", "targets",
	 "The metadata nodes to display.", '+', false, run_tree},
	{0},
};

/* ---- A line ---------------------------------------------------------------------------------- */

/* Finds a command by its name or, like argparse, by a unique prefix. Reports an error if there is
 * none. */
static const struct shell_command *choose_command(struct shell *s, const char *name)
{
	const struct shell_command *found = find_command(name);
	const char *similar = NULL;

	if (found && (s->is_interactive || !found->is_typed))
		return found;
	found = NULL;
	for (const struct shell_command *c = shell_commands; c->name; c++) {
		if (strncmp(c->name, name, strlen(name)) != 0 ||
		    (c->is_typed && !s->is_interactive))
			continue;
		similar = similar ? arena_printf(&s->scratch, "%s, %s", similar, c->name) : c->name;
		found = c;
	}
	if (*name == '-')
		complain(s, EXIT_USAGE, "unrecognized arguments: '%s'", name);
	else if (!found)
		complain(s, EXIT_USAGE, "invalid choice: '%s' (choose from %s)", name,
			 command_names(s, "'", ", "));
	else if (similar != found->name)
		complain(s, EXIT_USAGE, "ambiguous command: %s could match %s", name, similar);
	else
		complain(s, EXIT_USAGE, "invalid choice: '%s': did you mean '%s'?", name,
			 found->name);
	return NULL;
}

static bool is_option(const char *word)
{
	return word[0] == '-' && word[1] && (word[1] < '0' || word[1] > '9');
}

/* Removes "--" and handles -h. False: the command must not run. */
static bool take_options(struct shell *s, const struct shell_command *c, const char **args,
			 size_t *count)
{
	for (size_t i = 0; i < *count; i++) {
		if (strcmp(args[i], "--") == 0) {
			memmove(args + i, args + i + 1, (--*count - i) * sizeof(*args));
			return true;
		}
		if (strcmp(args[i], "-h") == 0 || strcmp(args[i], "--help") == 0) {
			print_usage(c, true);
			return false;
		}
		if (is_option(args[i])) {
			complain(s, EXIT_USAGE, "unrecognized arguments: '%s'", args[i]);
			return false;
		}
	}
	return true;
}

void shell_run(struct shell *s, const char **words, size_t count)
{
	const struct shell_command *c;
	size_t most;

	while (count > 0 && !*words[count - 1])
		count--;
	if (count == 0)
		return;
	/* An alias familiar from other shells. */
	if (s->is_interactive && strcmp(words[0], "quit") == 0)
		words[0] = "exit";
	c = choose_command(s, words[0]);
	words++;
	count--;
	if (!c || !take_options(s, c, words, &count))
		return;
	most = c->count == '0' ? 0 : c->count == '1' || c->count == '?' ? 1 : SIZE_MAX;
	if (count == 0 && (c->count == '1' || c->count == '+')) {
		complain(s, EXIT_USAGE, "too few arguments");
	} else if (count > most) {
		const char *extra = words[most];

		for (size_t i = most + 1; i < count; i++)
			extra = arena_printf(&s->scratch, "%s %s", extra, words[i]);
		complain(s, EXIT_USAGE, "unrecognized arguments: '%s'", extra);
	} else {
		c->run(s, words, count);
	}
}
