/* Lines typed at a terminal: readline's editing, history and completion on the loop of a client,
 * so that the network goes on meanwhile and messages can be printed above the line at hand.
 *
 *	rc = prompt_open(&p, client_loop(client), &options, &err);
 *	while ((rc = prompt_next(p, &line)) == E_AGAIN)
 *		uv_run(loop, UV_RUN_ONCE);
 *	prompt_hide(p); print_error("..."); prompt_show(p);
 *	prompt_close(p);
 *
 * The terminal is in readline's hands from the first prompt_next() until prompt_close(): all else
 * that is printed there comes between prompt_hide() and prompt_show(). Window changes and Ctrl-Z
 * are dealt with here; SIGINT is the caller's, who may ask for prompt_discard(). libreadline comes
 * through the lazy door. One prompt at a time. */
#ifndef KAVKA_CMD_CLI_TERMINAL_PROMPT_H
#define KAVKA_CMD_CLI_TERMINAL_PROMPT_H

#include "base/buf.h"
#include "base/err.h"
#include "base/libuv.h"

#include <stdbool.h>

/* Lines that the history keeps. */
#define PROMPT_HISTORY_MAX 1000
/* Words shown at once when TAB is pressed twice. */
#define PROMPT_WORDS_SHOWN_MAX 200

struct prompt;
struct prompt_words;

struct prompt_options {
	const char *text; /* "> " */
	/* The file's name under $XDG_STATE_HOME/kavka (~/.local/state/kavka); NULL: no history.
	 * It omits lines that begin with a space or may contain a secret (secret.h). */
	const char *history;
	/* TAB: `line` is what stands before the cursor; offers whole words (prompt_offer) for what
	 * begins at the returned position. Nothing offered: the TAB goes into the line. NULL: it
	 * always does. */
	size_t (*complete)(void *ctx, struct str line, struct prompt_words *words);
	/* Gets the lines of the history at the start, oldest first. May be NULL. */
	void (*remember)(void *ctx, struct str line);
	/* True: the next line is appended to `text`, after a newline. May be NULL. */
	bool (*is_incomplete)(void *ctx, const char *text);
	/* Called from the loop when prompt_next() should be called again. May be NULL. */
	void (*wake)(void *ctx);
	void *ctx;
	/* Complete lines of a paste are returned at once instead of waiting for Enter. */
	bool accepts_pasted_lines;
	/* Input that begins with it replaces the text that prompt_retry() offers. 0: none. */
	char command_prefix;
};

/* 0 or E_NOT_FOUND: no libreadline. */
MUST_USE int prompt_open(struct prompt **out, uv_loop_t *loop, const struct prompt_options *options,
			 struct err *err);
/* NULL is fine. */
void prompt_close(struct prompt *p);

/* The next line, borrowed until the next call: 1, 0 at the end of the input (Ctrl-D), E_AGAIN: it
 * is being typed, run the loop. What is pasted as several lines comes as several. */
int prompt_next(struct prompt *p, struct str *line);

/* Throws away what was typed so far, on Ctrl-C. False if there is nothing to throw away. */
bool prompt_discard(struct prompt *p);

/* Replace options.text and options.history, while the prompt is hidden. Both copy the string. */
void prompt_set_text(struct prompt *p, const char *text);
void prompt_set_history(struct prompt *p, const char *name);
/* After a line has failed, while the prompt is hidden: discards the rest of its paste, and offers
 * `text` for editing, on one line. Returns the number of discarded lines. */
size_t prompt_retry(struct prompt *p, const char *text);

/* Releases the terminal, for a child process, until prompt_next() needs more input. Pasted and
 * typed text is kept. NULL is fine. */
void prompt_suspend(struct prompt *p);

/* Take the line off the screen and put it back, around messages. NULL is fine. */
void prompt_hide(struct prompt *p);
void prompt_show(struct prompt *p);

/* confirm_on_terminal() about the line that prompt_next() has returned, which stays valid. NULL is
 * fine. */
int prompt_confirm(struct prompt *p, const char *question);

/* A word for the TAB key; copied. */
void prompt_offer(struct prompt_words *words, struct str word);

#endif
