/* The TAB key. Whatever depends on another command or on the cluster is left to `kavka complete`,
 * as in a shell. */
#include "cmd/console/console_int.h"

#include "output/escape.h"

#include <string.h>

struct candidates {
	struct console *console;
	const char *prefix; /* the unfinished word, unquoted */
	struct prompt_words *words;
	size_t count;
};

static void candidates_add(struct candidates *list, const char *word)
{
	struct out quoted;

	if (!*word || strncmp(word, list->prefix, strlen(list->prefix)) != 0)
		return;
	out_init(&quoted, SIZE_MAX / 2);
	escape_shell(&quoted, str_of(word));
	if (word[strlen(word) - 1] != '=')
		out_byte(&quoted, ' ');
	prompt_offer(list->words, (struct str){(const char *)quoted.data, quoted.len});
	out_fini(&quoted);
	list->count++;
}

/* Adds what a shell would offer after `kavka BEFORE`. */
static void candidates_add_external(struct candidates *list, const char *before)
{
	struct arena *arena = &list->console->scratch;
	struct shell_words words =
		shell_words_split(arena, arena_printf(arena, "complete -- kavka %s ''", before));
	struct out lines;

	words.items[words.count - 1] = list->prefix;
	out_init(&lines, CONSOLE_TEXT_BYTES_MAX);
	external_capture(list->console, &words, &lines);
	out_byte(&lines, '\0');
	for (char *rest = (char *)lines.data; rest && !lines.failed;) {
		char *line = strsep(&rest, "\n");

		if (strcmp(line, ":files") != 0)
			candidates_add(list, strsep(&line, "\t"));
	}
	out_fini(&lines);
}

static void candidates_add_commands(struct candidates *list)
{
	for (const struct backslash *row = backslash_commands; row->name; row++)
		candidates_add(list, row->name);
	for (const struct command *const *command = commands; *command; command++)
		if (external_is_offered(*command))
			candidates_add(list, (*command)->name);
}

static void candidates_add_operands(struct candidates *list, const struct backslash *row,
				    const char *previous)
{
	struct arena *arena = &list->console->scratch;
	const char *words = row->words;

	if (row->completes_as)
		candidates_add_external(list, row->completes_as);
	for (const struct opt *o = row->opts; o && o->name; o++) {
		const char *name = arena_printf(arena, "--%s", o->name);

		if (*list->prefix == '-')
			candidates_add(list, name);
		if (o->arg && strcmp(name, previous) == 0)
			words = o->words;
	}
	for (char *rest = words ? arena_strdup(arena, words) : NULL; rest;)
		candidates_add(list, strsep(&rest, " "));
}

size_t console_complete(void *ctx, struct str line, struct prompt_words *words)
{
	struct console *c = ctx;
	const char *text = arena_strndup(&c->scratch, line.data, line.len);
	const char *command = backslash_of(text);

	if (!command)
		return 0;

	const struct backslash *row = backslash_find(command);
	struct shell_words typed = shell_words_split_json(&c->scratch, command);
	struct candidates list = {.console = c, .prefix = "", .words = words};

	if (*typed.end)
		return 0;
	if (*typed.current)
		list.prefix = typed.items[--typed.count];
	if (typed.count == 0)
		candidates_add_commands(&list);
	else if (row)
		candidates_add_operands(&list, row, typed.items[typed.count - 1]);
	else
		candidates_add_external(&list, arena_strndup(&c->scratch, command,
							     (size_t)(typed.current - command)));
	/* Otherwise a TAB would be inserted, as in a record. */
	if (list.count == 0 && !(row && row->is_verbatim))
		prompt_offer(words, str_of(typed.current));
	return (size_t)(typed.current - text);
}
