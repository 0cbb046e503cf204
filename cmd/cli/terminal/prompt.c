#include "cmd/cli/terminal/prompt.h"
#include "cmd/cli/secret.h"
#include "cmd/cli/process/state_dir.h"
#include "cmd/cli/terminal/confirm.h"
#include "cmd/cli/terminal/terminal.h"

#include "base/home.h"
#include "base/lazy.h"
#include "base/mem.h"
#include "base/order.h"
#include "base/utf8_locale.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <readline/history.h>
#include <readline/readline.h>

#define READLINE(X) \
	X(rl_instream) \
	X(rl_outstream) \
	X(rl_readline_name) \
	X(rl_catch_signals) \
	X(rl_catch_sigwinch) \
	X(rl_line_buffer) \
	X(rl_point) \
	X(rl_end) \
	X(rl_mark) \
	X(rl_last_func) \
	X(rl_bind_key) \
	X(rl_variable_bind) \
	X(rl_variable_value) \
	X(rl_insert) \
	X(rl_ding) \
	X(rl_insert_text) \
	X(rl_delete_text) \
	X(rl_replace_line) \
	X(rl_set_prompt) \
	X(rl_crlf) \
	X(rl_on_new_line) \
	X(rl_redisplay) \
	X(rl_forced_update_display) \
	X(rl_clear_visible_line) \
	X(rl_display_match_list) \
	X(rl_resize_terminal) \
	X(rl_reset_screen_size) \
	X(rl_callback_handler_install) \
	X(rl_callback_handler_remove) \
	X(rl_callback_read_char) \
	X(rl_callback_sigcleanup) \
	X(using_history) \
	X(clear_history) \
	X(stifle_history) \
	X(add_history) \
	X(history_list) \
	X(read_history) \
	X(history_truncate_file)

static struct readline_library {
	READLINE(LAZY_FIELD)
} rl;

static const char *const readline_names[] = {READLINE(LAZY_NAME)};

#define CONTINUATION_PROMPT "... "

enum { PROMPT_WINCH, PROMPT_TSTP, PROMPT_SIGNAL_COUNT };

struct prompt {
	struct prompt_options options;
	uv_poll_t input;
	uv_signal_t signals[PROMPT_SIGNAL_COUNT];
	unsigned open_handles;
	bool is_installed, is_hidden, is_end, has_history;
	char *history_path; /* NULL: none */
	char *last;         /* the line added to the history last */
	char *line;         /* as readline gave it */
	char *rest;         /* of `line`, not given out yet; NULL: all was */
	char *text;         /* of the prompt */
	char *entry;        /* the line that was returned last, or its beginning */
	bool is_continued;  /* `entry` is incomplete */
	char *typed;        /* the edit buffer while the prompt is suspended; else NULL */
	int typed_point;
	char *offered; /* by prompt_retry(), until it is edited; else NULL */
};

/* readline knows one terminal, and its callbacks have no context. */
static struct prompt *prompt_now;

static int prompt_tab(int count, int key);
static void prompt_polled(uv_poll_t *handle, int status, int events);
static void prompt_signalled(uv_signal_t *handle, int number);

/* ---- History ------------------------------------------------------------------------------ */

static void history_stop(struct prompt *p)
{
	if (p->history_path)
		rl.history_truncate_file(p->history_path, PROMPT_HISTORY_MAX);
	free(p->history_path);
	free(p->last);
	p->history_path = p->last = NULL;
}

void prompt_set_history(struct prompt *p, const char *name)
{
	HIST_ENTRY **entries;

	history_stop(p);
	rl.clear_history();
	rl.using_history();
	rl.stifle_history(PROMPT_HISTORY_MAX);
	p->has_history = name != NULL;
	if (name)
		p->history_path = state_dir_path(name);
	if (!p->history_path || rl.read_history(p->history_path) != 0)
		return;
	rl.using_history();
	entries = rl.history_list();
	for (size_t i = 0; entries && entries[i]; i++) {
		if (p->options.remember)
			p->options.remember(p->options.ctx, str_of(entries[i]->line));
		if (!entries[i + 1])
			p->last = xstrdup(entries[i]->line);
	}
}

/* Into the file at once: several prompts may be open, and none may come to its end. */
static void history_add(struct prompt *p, const char *line)
{
	char *text;
	int fd;

	if (!p->has_history || !*line || *line == ' ' || secret_in_line(line) ||
	    (p->last && strcmp(p->last, line) == 0))
		return;
	rl.add_history(line);
	rl.using_history();
	free(p->last);
	p->last = xstrdup(line);
	if (!p->history_path)
		return;
	fd = home_create(p->history_path);
	if (fd == -EEXIST)
		fd = open(p->history_path, O_WRONLY | O_APPEND | O_CLOEXEC);
	if (fd < 0)
		return;
	text = xasprintf("%s\n", line);
	if (write(fd, text, strlen(text)) < 0)
		errno = 0; /* a history is a favour */
	free(text);
	close(fd);
}

/* ---- Opening and closing ------------------------------------------------------------------ */

/* In the C locale, which also stands in for one that is not installed, readline takes the bytes of
 * a non-ASCII character for Meta keys. Assume a UTF-8 terminal there.
 *
 * readline resets the global locale from the environment, which child processes must inherit
 * unchanged, so this sets the thread's. The inputrc is read later and overrides the variables. */
static void prompt_default_to_utf8(void)
{
	const char *name = setlocale(LC_CTYPE, "");

	if (name && strcmp(name, "C") != 0 && strcmp(name, "POSIX") != 0)
		return;
	if (utf8_locale())
		uselocale(utf8_locale());
	rl.rl_variable_bind("input-meta", "on");
	rl.rl_variable_bind("output-meta", "on");
	rl.rl_variable_bind("convert-meta", "off");
}

static int prompt_load(struct err *err)
{
	int rc;

	if (rl.rl_callback_read_char)
		return 0;
	rc = lazy_load("libreadline.so.8", "libreadline8", readline_names,
		       ARRAY_LEN(readline_names), &rl, err);
	if (rc == 0)
		prompt_default_to_utf8();
	return rc;
}

static void prompt_closed(uv_handle_t *handle)
{
	struct prompt *p = handle->data;

	if (--p->open_handles == 0)
		free(p);
}

/* Where the terminal can be written to: stdout and stderr may both go elsewhere. */
static FILE *terminal_stream(void)
{
	static FILE *terminal;

	if (isatty(STDOUT_FILENO))
		return stdout;
	if (!isatty(STDERR_FILENO) && !terminal)
		terminal = fopen("/dev/tty", "we");
	return terminal ? terminal : stderr;
}

int prompt_open(struct prompt **out, uv_loop_t *loop, const struct prompt_options *options,
		struct err *err)
{
	static const int numbers[] = {[PROMPT_WINCH] = SIGWINCH, [PROMPT_TSTP] = SIGTSTP};
	struct prompt *p;
	int flags = fcntl(STDIN_FILENO, F_GETFL), rc = prompt_load(err);

	assert(!prompt_now);
	if (rc < 0)
		return rc;
	p = xcalloc(1, sizeof(*p));
	p->options = *options;
	rc = uv_poll_init(loop, &p->input, STDIN_FILENO);
	if (rc < 0) {
		free(p);
		return err_sys(err, rc, "stdin");
	}
	/* libuv made it non-blocking, for everyone who has the terminal open. */
	if (fcntl(STDIN_FILENO, F_SETFL, flags) < 0)
		errno = 0;
	p->input.data = p;
	p->open_handles = 1;
	for (unsigned i = 0; i < PROMPT_SIGNAL_COUNT; i++) {
		uv_signal_init(loop, &p->signals[i]);
		p->signals[i].data = p;
		uv_signal_start(&p->signals[i], prompt_signalled, numbers[i]);
		uv_unref((uv_handle_t *)&p->signals[i]);
		p->open_handles++;
	}
	*rl.rl_readline_name = "kavka";
	*rl.rl_instream = stdin;
	*rl.rl_outstream = terminal_stream();
	*rl.rl_catch_signals = 0;
	*rl.rl_catch_sigwinch = 0;
	p->text = xstrdup(options->text);
	prompt_set_history(p, options->history);
	prompt_now = p;
	*out = p;
	return 0;
}

static void prompt_remove(struct prompt *p)
{
	if (!p->is_installed)
		return;
	rl.rl_callback_handler_remove();
	p->is_installed = false;
	uv_poll_stop(&p->input);
}

void prompt_close(struct prompt *p)
{
	if (!p)
		return;
	/* What was typed stays to be seen; a prompt with nothing behind it goes. */
	if (p->is_installed && *rl.rl_end > 0)
		rl.rl_crlf();
	else
		prompt_hide(p);
	prompt_remove(p);
	fflush(*rl.rl_outstream);
	history_stop(p);
	free(p->line);
	free(p->text);
	free(p->entry);
	free(p->typed);
	free(p->offered);
	prompt_now = NULL;
	uv_close((uv_handle_t *)&p->input, prompt_closed);
	for (unsigned i = 0; i < PROMPT_SIGNAL_COUNT; i++)
		uv_close((uv_handle_t *)&p->signals[i], prompt_closed);
}

/* ---- Lines -------------------------------------------------------------------------------- */

/* Gives `text` on one line, for the history and the edit buffer. */
static char *lines_join(const char *text)
{
	char *line = xstrdup(text), *to = line;

	while (*text) {
		if (text[0] == '\\' && text[1] == '\n') {
			text += 2;
		} else if (*text == '\n') {
			text += strspn(text, "\n\t ");
			*to++ = ' ';
		} else {
			*to++ = *text++;
		}
	}
	*to = '\0';
	return line;
}

static const char *prompt_text(const struct prompt *p)
{
	return p->is_continued ? CONTINUATION_PROMPT : p->text;
}

void prompt_set_text(struct prompt *p, const char *text)
{
	if (strcmp(text, p->text) == 0)
		return; /* readline may be showing the prompt of a search */
	free(p->text);
	p->text = xstrdup(text);
	rl.rl_set_prompt(prompt_text(p));
}

/* For the first change of the offered text: its length if a command was typed after it, else 0. */
static size_t prompt_end_offer(struct prompt *p, const char *buffer)
{
	size_t len = strlen(p->offered);
	bool is_replaced =
		strncmp(buffer, p->offered, len) == 0 && buffer[len] == p->options.command_prefix;

	free(p->offered);
	p->offered = NULL;
	return is_replaced ? len : 0;
}

static void prompt_check_offer(struct prompt *p)
{
	if (!p->offered || !p->is_installed || strcmp(*rl.rl_line_buffer, p->offered) == 0)
		return;

	size_t len = prompt_end_offer(p, *rl.rl_line_buffer);

	if (len == 0)
		return;
	rl.rl_delete_text(0, (int)len);
	*rl.rl_point = *rl.rl_mark = *rl.rl_end;
	rl.rl_redisplay();
}

/* From readline: a whole line, or NULL for Ctrl-D. The next prompt stands there at once, but no
 * more is read until this line was taken. */
static void prompt_done(char *line)
{
	struct prompt *p = prompt_now;

	if (p->options.wake)
		p->options.wake(p->options.ctx);
	if (!line) {
		const char *pastes = rl.rl_variable_value("enable-bracketed-paste");

		prompt_remove(p);
		p->is_end = true;
		/* readline ends the line itself where it switches bracketed paste off. */
		if (!pastes || strcmp(pastes, "on") != 0)
			rl.rl_crlf();
		fflush(*rl.rl_outstream);
		return;
	}
	uv_poll_stop(&p->input);
	free(p->line);
	p->line = line;
	p->rest = line;
	/* readline may take a whole line of type-ahead in one call. */
	if (p->offered)
		p->rest += prompt_end_offer(p, line);
}

static void prompt_install(struct prompt *p)
{
	uv_signal_start(&p->signals[PROMPT_TSTP], prompt_signalled, SIGTSTP);
	rl.rl_callback_handler_install(prompt_text(p), prompt_done);
	rl.rl_bind_key('\t', prompt_tab);
	p->is_installed = true;
	p->is_hidden = false;
	uv_poll_start(&p->input, UV_READABLE, prompt_polled);
	if (!p->typed)
		return;
	rl.rl_reset_screen_size();
	rl.rl_insert_text(p->typed);
	*rl.rl_point = p->typed_point;
	rl.rl_redisplay();
	free(p->typed);
	p->typed = NULL;
}

void prompt_suspend(struct prompt *p)
{
	if (!p || !p->is_installed)
		return;
	p->typed = xstrdup(*rl.rl_line_buffer);
	p->typed_point = *rl.rl_point;
	prompt_hide(p);
	prompt_remove(p);
	uv_signal_stop(&p->signals[PROMPT_TSTP]);
}

/* The next line of `rest`. A final newline does not begin another. */
static const char *prompt_take_line(struct prompt *p)
{
	const char *line = strsep(&p->rest, "\n");

	if (p->rest && !*p->rest)
		p->rest = NULL;
	return line;
}

static void prompt_add_line(struct prompt *p, const char *line)
{
	char *entry = p->is_continued ? xasprintf("%s\n%s", p->entry, line) : xstrdup(line);
	bool is_continued =
		p->options.is_incomplete && p->options.is_incomplete(p->options.ctx, entry);

	free(p->entry);
	p->entry = entry;
	if (is_continued == p->is_continued)
		return;
	p->is_continued = is_continued;
	prompt_hide(p);
	rl.rl_set_prompt(prompt_text(p));
	prompt_show(p);
}

size_t prompt_retry(struct prompt *p, const char *text)
{
	size_t count;

	prompt_suspend(p);
	for (count = p->typed && *p->typed; p->rest; count++)
		prompt_take_line(p);
	free(p->typed);
	p->typed = lines_join(text);
	p->typed_point = (int)strlen(p->typed);
	free(p->offered);
	p->offered = p->options.command_prefix ? xstrdup(p->typed) : NULL;
	return count;
}

int prompt_next(struct prompt *p, struct str *line)
{
	while (p->rest) {
		prompt_add_line(p, prompt_take_line(p));
		if (p->is_continued)
			continue;

		char *joined = lines_join(p->entry);

		history_add(p, joined);
		free(joined);
		*line = str_of(p->entry);
		return 1;
	}
	if (p->is_end)
		return 0;
	if (!p->is_installed)
		prompt_install(p);
	else
		uv_poll_start(&p->input, UV_READABLE, prompt_polled);
	return E_AGAIN;
}

/* Bracketed paste keeps TABs from completing, but also inserts newlines as text. Accepts the buffer
 * up to its last newline, and leaves the remainder at a new prompt. */
static void prompt_accept_pasted_lines(struct prompt *p)
{
	const char *newline = strrchr(*rl.rl_line_buffer, '\n');

	if (!newline)
		return;

	char *lines = xstrndup(*rl.rl_line_buffer, (size_t)(newline - *rl.rl_line_buffer) + 1);
	char *buffer = xstrdup(*rl.rl_line_buffer), *rest = buffer;

	/* Echo the lines one by one: readline cannot draw a buffer taller than the screen. */
	rl.rl_clear_visible_line();
	while (strchr(rest, '\n')) {
		rl.rl_replace_line(strsep(&rest, "\n"), 1);
		*rl.rl_point = *rl.rl_mark = *rl.rl_end; /* no highlighted region */
		rl.rl_forced_update_display();
		rl.rl_crlf();
	}
	prompt_remove(p);
	prompt_install(p);
	prompt_done(lines);
	rl.using_history();
	rl.rl_insert_text(rest);
	rl.rl_redisplay();
	free(buffer);
}

static void prompt_polled(uv_poll_t *handle, int status, int events)
{
	struct prompt *p = handle->data;
	struct pollfd more = {.fd = STDIN_FILENO, .events = POLLIN};

	(void)status;
	(void)events;
	prompt_show(p);
	do {
		rl.rl_callback_read_char();
		prompt_check_offer(p);
		if (p->options.accepts_pasted_lines && p->is_installed && !p->rest)
			prompt_accept_pasted_lines(p);
	} while (p->is_installed && !p->rest && poll(&more, 1, 0) > 0);
}

int prompt_confirm(struct prompt *p, const char *question)
{
	prompt_suspend(p);
	return confirm_on_terminal(question);
}

bool prompt_discard(struct prompt *p)
{
	if (!p->is_installed || (*rl.rl_end == 0 && !p->is_continued))
		return false;
	p->is_continued = false;
	rl.rl_callback_sigcleanup();
	fputs("^C", *rl.rl_outstream);
	rl.rl_crlf();
	rl.rl_replace_line("", 1);
	rl.rl_set_prompt(p->text);
	rl.rl_on_new_line();
	rl.rl_redisplay();
	return true;
}

/* ---- The screen --------------------------------------------------------------------------- */

void prompt_hide(struct prompt *p)
{
	if (!p || !p->is_installed || p->is_hidden)
		return;
	p->is_hidden = true;
	rl.rl_clear_visible_line();
	fflush(*rl.rl_outstream);
}

void prompt_show(struct prompt *p)
{
	if (!p || !p->is_hidden)
		return;
	p->is_hidden = false;
	if (p->is_installed)
		rl.rl_forced_update_display();
}

static void prompt_suspend_current(void)
{
	prompt_suspend(prompt_now);
}

static void prompt_signalled(uv_signal_t *handle, int number)
{
	struct prompt *p = handle->data;
	bool was_reading = uv_is_active((uv_handle_t *)&p->input);

	if (number == SIGWINCH) {
		if (p->is_installed && p->is_hidden)
			rl.rl_reset_screen_size();
		else if (p->is_installed)
			rl.rl_resize_terminal();
		return;
	}
	/* Ctrl-Z: the shell gets its terminal back as it knows it; we go on here afterwards. */
	terminal_suspend(prompt_suspend_current);
	if (was_reading)
		prompt_install(p);
}

/* ---- The TAB key -------------------------------------------------------------------------- */

struct prompt_words {
	char **items; /* [0] is left for what they have in common, as readline wants it */
	size_t count, cap;
};

void prompt_offer(struct prompt_words *words, struct str word)
{
	if (words->count == 0)
		words->count = 1;
	words->items = grow_array(words->items, words->count, &words->cap, sizeof(*words->items));
	words->items[words->count++] = xstrndup(word.data, word.len);
}

/* Sorted, each once. */
static void words_sort(struct prompt_words *words)
{
	size_t kept = 1;

	qsort(words->items + 1, words->count - 1, sizeof(*words->items), text_order);
	for (size_t i = 1; i < words->count; i++) {
		if (kept > 1 && strcmp(words->items[kept - 1], words->items[i]) == 0)
			free(words->items[i]);
		else
			words->items[kept++] = words->items[i];
	}
	words->count = kept;
}

/* How many bytes all of them begin with; whole characters. */
static size_t words_common(const struct prompt_words *words)
{
	const char *first = words->items[1];
	size_t len = strlen(first);

	for (size_t i = 2; i < words->count; i++) {
		size_t same = 0;

		while (same < len && words->items[i][same] == first[same])
			same++;
		len = same;
	}
	while (len > 0 && ((uint8_t)first[len] & 0xc0) == 0x80)
		len--;
	return len;
}

static void words_show(struct prompt_words *words)
{
	size_t count = MIN(words->count - 1, (size_t)PROMPT_WORDS_SHOWN_MAX), longest = 0;

	for (size_t i = 1; i <= count; i++)
		longest = MAX(longest, strlen(words->items[i]));
	words->items[0] = words->items[1];
	rl.rl_display_match_list(words->items, (int)count, (int)longest);
	if (count < words->count - 1)
		fprintf(*rl.rl_outstream, "... and %zu more\n", words->count - 1 - count);
	rl.rl_forced_update_display();
}

/* Completes what stands before the cursor as far as it is certain; the second time shows what is
 * possible. */
static int prompt_tab(int count, int key)
{
	struct prompt *p = prompt_now;
	struct prompt_words words = {0};
	size_t start = 0, common, point = (size_t)*rl.rl_point;

	if (p->options.complete)
		start = p->options.complete(p->options.ctx, (struct str){*rl.rl_line_buffer, point},
					    &words);
	if (words.count == 0)
		return rl.rl_insert(count, key);
	words_sort(&words);
	common = words_common(&words);
	if (common > point - start ||
	    memcmp(*rl.rl_line_buffer + start, words.items[1], common) != 0) {
		char *text = xstrndup(words.items[1], common);

		rl.rl_delete_text((int)start, *rl.rl_point);
		*rl.rl_point = (int)start;
		rl.rl_insert_text(text);
		free(text);
	} else if (words.count > 2 && *rl.rl_last_func == prompt_tab) {
		words_show(&words);
	} else if (words.count > 2) {
		rl.rl_ding();
	}
	for (size_t i = 1; i < words.count; i++)
		free(words.items[i]);
	free(words.items);
	return 0;
}
