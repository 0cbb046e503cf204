#include "cmd/cli/terminal/shell_words.h"

#include "json/scan.h"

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
static size_t shell_words_read(struct shell_words *w, bool keeps_backslashes, char *to)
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
			if (keeps_backslashes && !quote)
				to[len++] = *at;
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

/* Advances over one JSON value. */
static bool json_skip(const char **at)
{
	struct json_scan scan = json_scan_of(str_of(*at));
	struct json_value value;
	bool is_valid = json_value(&scan, &value, NULL) == 0;

	*at = scan.pos;
	return is_valid;
}

static bool json_skip_member(const char **at)
{
	if (**at != '"' || !json_skip(at) || **at != ':')
		return false;
	(*at)++;
	return json_skip(at);
}

/* The length of a word that is an object, an array, or members of an object; else 0. */
static size_t json_word_len(const char *text)
{
	const char *at = text;
	bool is_valid = *at == '{' || *at == '[' ? json_skip(&at) : json_skip_member(&at);

	while (is_valid && *text == '"' && *at == ',') {
		at++;
		if (at[strspn(at, " ")] == '"') {
			at += strspn(at, " ");
			is_valid = json_skip_member(&at);
		}
	}
	return is_valid && (!*at || strchr(BLANKS, *at)) ? (size_t)(at - text) : 0;
}

static struct shell_words shell_words_of(struct arena *arena, const char *text, bool keeps_json)
{
	/* All words but the last take at least two bytes, and none grows by unquoting. */
	struct shell_words w = {.items = arena_array(arena, strlen(text) / 2 + 2, sizeof(char *))};
	char *to = arena_alloc(arena, strlen(text) + 1);

	w.is_json = arena_array(arena, strlen(text) / 2 + 2, sizeof(*w.is_json));
	w.typed = arena_array(arena, strlen(text) / 2 + 2, sizeof(*w.typed));
	w.current = w.end = text;
	shell_words_skip(&w);
	while (*w.end && !strchr("|&", *w.end)) {
		size_t json_len = keeps_json ? json_word_len(w.end) : 0;
		const char *start = w.end;

		w.is_json[w.count] = json_len > 0;
		if (json_len > 0) {
			w.items[w.count++] = arena_strndup(arena, w.end, json_len);
			w.end += json_len;
		} else {
			w.items[w.count++] = to;
			to += shell_words_read(&w, false, to) + 1;
		}
		w.typed[w.count - 1] = (struct str){start, (size_t)(w.end - start)};
		shell_words_skip(&w);
	}
	return w;
}

struct shell_words shell_words_split(struct arena *arena, const char *text)
{
	return shell_words_of(arena, text, false);
}

struct shell_words shell_words_split_json(struct arena *arena, const char *text)
{
	return shell_words_of(arena, text, true);
}

const char *shell_words_pattern(struct arena *arena, struct str typed)
{
	struct shell_words w = {.end = arena_strndup(arena, typed.data, typed.len)};
	char *pattern = arena_alloc(arena, typed.len + 1);

	shell_words_read(&w, true, pattern);
	return pattern;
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
