#include "cmd/cli/terminal/shell_words.h"

#include <string.h>

#define BLANKS " \t\n"
#define CONTINUATION "\\\n"

/* Advances w->end, which is not inside a word, over blanks and comments. */
static void shell_words_skip(struct shell_words *w)
{
	for (;;) {
		size_t len = strspn(w->end, BLANKS);

		if (*w->end == '#') {
			len = strcspn(w->end, "\n");
			w->has_comment = true;
		} else if (strncmp(w->end, CONTINUATION, 2) == 0) {
			len = 2;
		}
		if (len == 0)
			return;
		w->end += len;
		w->current = w->end;
	}
}

/* Wildcards are not special: a shell, too, passes them on if no file matches. */
static bool is_special(const char *at, char quote)
{
	if (*at == '$' && (!at[1] || strchr(BLANKS, at[1]) || at[1] == quote))
		return false;
	return quote != '\'' && strchr(quote ? "$`" : "$`;<>(){", *at);
}

/* Unquotes the word at w->end into `to`, and advances w->end. Returns the word's length. */
static size_t shell_words_read(struct shell_words *w, char *to)
{
	const char *at = w->end;
	size_t len = 0;
	char quote = 0;

	for (; *at && (quote || !strchr(BLANKS "|&", *at)); at++) {
		bool is_escape = *at == '\\' && quote != '\'';

		if (*at == quote) {
			quote = 0;
		} else if (!quote && (strchr("'\"", *at) || (is_escape && !at[1]))) {
			quote = *at;
		} else if (is_escape && at[1] == '\n') {
			at++;
		} else if (is_escape && at[1] && (!quote || strchr("\"\\$`", at[1]))) {
			to[len++] = *++at;
		} else {
			if (!w->special && is_special(at, quote))
				w->special = *at;
			to[len++] = *at;
		}
	}
	to[len] = '\0';
	w->end = at;
	w->open_quote = quote;
	return len;
}

struct shell_words shell_words_split(struct arena *arena, const char *text)
{
	/* All words but the last take at least two bytes, and none grows by unquoting. */
	struct shell_words w = {.items = arena_array(arena, strlen(text) / 2 + 2, sizeof(char *))};
	char *to = arena_alloc(arena, strlen(text) + 1);

	w.current = w.end = text;
	shell_words_skip(&w);
	while (*w.end && !strchr("|&", *w.end)) {
		w.items[w.count++] = to;
		to += shell_words_read(&w, to) + 1;
		shell_words_skip(&w);
	}
	return w;
}

bool shell_words_is_incomplete(const char *text)
{
	bool follows_pipe = false;
	struct shell_words w;
	struct arena arena;

	arena_init(&arena);
	for (w = shell_words_split(&arena, text); *w.end;
	     w = shell_words_split(&arena, w.end + 1)) {
		follows_pipe = *w.end == '|';
		arena_reset(&arena);
	}
	arena_fini(&arena);
	return w.open_quote || (follows_pipe && w.count == 0);
}
