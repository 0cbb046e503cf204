/* The console's backslash commands. Their table provides dispatch, help and completion. */
#include "cmd/cli/records/key_delimiter.h"
#include "cmd/console/console_int.h"

#include "base/clock.h"
#include "base/near.h"
#include "output/print.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define AT(field) offsetof(struct console_args, field)
#define ANY UINT_MAX

static backslash_fn run_topic, run_key, run_delimiter, run_headers, run_partition, run_show,
	run_send, run_tombstone, run_edit, run_begin, run_commit, run_abort, run_tail, run_seek,
	run_pause, run_filter, run_format, run_group, run_help, run_quit;

static const struct opt filter_opts[] = {OPTS_SELECTION, OPT_END};
static const struct opt format_opts[] = {OPTS_RECORD_FORMAT, OPTS_DECODING, OPT_END};

const struct backslash backslash_commands[] = {
	{"topic", "NAME", "switch to another topic", run_topic, 1, 1, .also = "t c use",
	 .completes_as = "console --topic"},
	{"key", "[KEY]", "set the key of the next records", run_key, .operands_max = 1},
	{"delimiter", "[TEXT]", "or split each line into key and value at TEXT", run_delimiter,
	 .operands_max = 1},
	{"headers", "[NAME=VALUE ...]", "set their headers", run_headers, 0, ANY, .also = "header"},
	{"partition", "[NUMBER]", "set their partition", run_partition, 0, 1, .needs = NEEDS_TOPIC},
	{"send", "[TEXT]", "send TEXT verbatim, even if it is empty", run_send, 1, 1,
	 .needs = NEEDS_TOPIC, .is_verbatim = true},
	{"tombstone", "[KEY]", "send a null value", run_tombstone, 0, 1, .needs = NEEDS_TOPIC},
	{"edit", "[0@41]", "edit that record or the last typed, and send it", run_edit, 0, 1,
	 .also = "e", .needs = NEEDS_TOPIC},
	{"begin", "[ID]", "begin a transaction", run_begin, .operands_max = 1},
	{"commit", "", "commit it", run_commit, .needs = NEEDS_TXN},
	{"abort", "", "abort it", run_abort, .also = "rollback", .needs = NEEDS_TXN},
	{"show", "0@41", "print all of that record", run_show, 1, 1, .needs = NEEDS_TOPIC},
	{"tail", "[COUNT]", "show the last records, then new ones", run_tail, 0, 1,
	 .needs = NEEDS_TOPIC | NEEDS_NO_GROUP},
	{"seek", "POSITION", "read from beginning, end, 0@41, -10, 09:30, @-1h", run_seek, 1, 2,
	 .needs = NEEDS_TOPIC | NEEDS_NO_GROUP, .words = "beginning end"},
	{"pause", "", "stop showing records; an empty line resumes", run_pause,
	 .needs = NEEDS_TOPIC},
	{"filter", "[REGEX] [OPTIONS]", "select records by value, --key, --jq, ...", run_filter, 0,
	 ANY, .also = "grep", .opts = filter_opts},
	{"format", "[NAME] [OPTIONS]", "json, table, --pretty, --value-format avro, ...",
	 run_format, 0, ANY, .opts = format_opts, .words = FORMATTER_OUTPUT_WORDS},
	{"group", "[GROUP]", "consume in a group, and commit its offsets", run_group, 0, 1,
	 .needs = NEEDS_TOPIC, .completes_as = "console --group"},
	{"help", "", "this list; also \\?", run_help, 0, ANY, .also = "? h"},
	{"quit", "", "exit; also \\q or Ctrl-D", run_quit, .also = "q exit"},
	{0},
};

const char *backslash_of(const char *line)
{
	line += strspn(line, " ");
	return *line == '\\' ? line + 1 : NULL;
}

const struct backslash *backslash_find(const char *line)
{
	size_t len = strcspn(line, " \t");

	for (const struct backslash *row = backslash_commands; row->name; row++)
		if (word_in(row->name, line, len) || word_in(row->also, line, len))
			return row;
	return NULL;
}

static int backslash_unknown(const char *name, struct err *err)
{
	struct near near;

	near_init(&near, name);
	for (const struct backslash *row = backslash_commands; row->name; row++)
		near_offer(&near, row->name);
	for (const struct command *const *command = commands; *command; command++)
		if (external_is_offered(*command))
			near_offer(&near, (*command)->name);
	if (near.best)
		return err_set(err, E_USAGE, "unknown command \\%s; did you mean \\%s?", name,
			       near.best);
	return err_set(err, E_USAGE, "unknown command \\%s (\\? lists commands, \\topics topics)",
		       name);
}

int backslash_run(struct console *c, const char *line, struct err *err)
{
	const struct backslash *row = backslash_find(line);
	/* The words may become settings, which last for the run. */
	struct shell_words words = shell_words_split_json(&c->run->arena, line);
	const char *name = words.count > 0 ? words.items[0] : "";
	const char *rest = line + strcspn(line, " \t");

	if (row && row->is_verbatim) {
		words.items[1] = *rest ? rest + 1 : rest;
		words.count = 2;
	} else if (*words.end) {
		return err_set(err, E_USAGE, "'%c' must be quoted: the console is not a shell",
			       *words.end);
	} else if (row && words.has_comment) {
		/* Without its operand, `\tombstone #42` would delete the current key. */
		return err_set(err, E_USAGE, "'#' must be quoted at the start of an argument");
	}
	if (!row && external_is_offered(command_find(name)))
		return external_run(c, &words, err);
	if (!row)
		return backslash_unknown(name, err);
	words.items++;
	words.is_json++;
	words.count--;
	if (words.count < row->operands_min || words.count > row->operands_max)
		return err_set(err, E_USAGE, "usage: \\%s %s", row->name, row->operands);
	if ((row->needs & NEEDS_TOPIC) && !c->topic)
		return err_set(err, E_USAGE, CONSOLE_NO_TOPIC);
	if ((row->needs & NEEDS_TXN) && c->sender.txn == SENDER_TXN_NONE)
		return err_set(err, E_USAGE, "no transaction is open: use \\begin");
	if ((row->needs & NEEDS_NO_GROUP) && c->receiver.group)
		return err_set(err, E_USAGE,
			       "\\%s would move the group's offsets: leave it with \\group",
			       row->name);
	return row->run(c, &words, err);
}

/* NULL if the operand is missing or empty. */
static const char *setting_of(const struct shell_words *words)
{
	return words->count > 0 && *words->items[0] ? words->items[0] : NULL;
}

/* ---- The session -------------------------------------------------------------------------- */

static int run_topic(struct console *c, const struct shell_words *words, struct err *err)
{
	return session_use_topic(c, words->items[0], true, err);
}

static int run_group(struct console *c, const struct shell_words *words, struct err *err)
{
	return session_use_group(c, setting_of(words), err);
}

static int run_help(struct console *c, const struct shell_words *words UNUSED,
		    struct err *err UNUSED)
{
	for (const struct backslash *row = backslash_commands; row->name; row++)
		print_text("  \\%-26s %s\n",
			   arena_printf(&c->scratch, "%s %s", row->name, row->operands), row->help);
	print_text("  \\%-26s %s\n", "topics, \\groups, ...",
		   "run that kavka command on this cluster");
	print_text("A setting without an argument is reset. Any other line is sent as a record.\n");
	return 0;
}

static int run_quit(struct console *c, const struct shell_words *words UNUSED,
		    struct err *err UNUSED)
{
	c->is_done = true;
	return 0;
}

/* ---- Producing ---------------------------------------------------------------------------- */

static int run_key(struct console *c, const struct shell_words *words, struct err *err UNUSED)
{
	c->sender.key = words->items[0];
	c->sender.key_delimiter = NULL;
	return 0;
}

static int run_delimiter(struct console *c, const struct shell_words *words, struct err *err UNUSED)
{
	c->sender.key = NULL;
	c->sender.key_delimiter = key_delimiter_unescape(&c->run->arena, setting_of(words));
	return 0;
}

static int run_headers(struct console *c, const struct shell_words *words, struct err *err)
{
	struct record_header *headers =
		arena_array(&c->run->arena, words->count + 1, sizeof(*headers));

	for (unsigned i = 0; i < words->count; i++) {
		const char *pair = words->items[i], *equals = strchr(pair, '=');

		if (!equals)
			return err_set(err, E_USAGE, "header '%s' is not NAME=VALUE", pair);
		headers[i].key = (struct str){pair, (size_t)(equals - pair)};
		headers[i].value.data = (const uint8_t *)equals + 1;
		headers[i].value.len = strlen(equals + 1);
	}
	c->sender.headers = headers;
	c->sender.header_count = words->count;
	return 0;
}

static int run_partition(struct console *c, const struct shell_words *words, struct err *err)
{
	char *end = NULL;
	int64_t partition = setting_of(words) ? strtoll(words->items[0], &end, 10) : -1;

	if (end && (*end || partition < 0))
		return err_set(err, E_USAGE, "invalid partition '%s'", words->items[0]);

	int rc = receiver_check_partition(c, partition, err);

	if (rc == 0)
		c->sender.partition = (int32_t)partition;
	return rc;
}

static int run_send(struct console *c, const struct shell_words *words, struct err *err)
{
	return sender_send(c, c->sender.key, words->items[0], err);
}

static int run_tombstone(struct console *c, const struct shell_words *words, struct err *err)
{
	const char *key = words->count > 0 ? words->items[0] : c->sender.key;

	if (!key)
		return err_set(err, E_USAGE, "a tombstone requires a key: \\tombstone KEY");
	return sender_send(c, key, NULL, err);
}

static int run_edit(struct console *c, const struct shell_words *words, struct err *err)
{
	if (words->count > 0)
		return address_edit(c, words->items[0], err);

	const char *text = c->sender.last_text ? c->sender.last_text : "";
	int rc = external_edit(c, &text, err);

	return rc < 0 ? rc : sender_send_text(c, text, false, err);
}

static int run_begin(struct console *c, const struct shell_words *words, struct err *err)
{
	return sender_begin(c, setting_of(words), err);
}

static int run_commit(struct console *c, const struct shell_words *words UNUSED, struct err *err)
{
	return sender_commit(c, err);
}

static int run_abort(struct console *c, const struct shell_words *words UNUSED, struct err *err)
{
	return sender_abort(c, err);
}

/* ---- Consuming ---------------------------------------------------------------------------- */

static int run_show(struct console *c, const struct shell_words *words, struct err *err)
{
	return address_show(c, words->items[0], err);
}

static int run_tail(struct console *c, const struct shell_words *words, struct err *err)
{
	char *end = NULL;
	int64_t count = words->count > 0 ? strtoll(words->items[0], &end, 10) : c->args->tail;

	if ((end && *end) || count < 0 || count > CONSOLE_TAIL_MAX)
		return err_set(err, E_USAGE, "the count must be from 0 to %d", CONSOLE_TAIL_MAX);
	return receiver_tail(c, count, err);
}

static int run_seek(struct console *c, const struct shell_words *words, struct err *err)
{
	const char *text = words->items[0], *note;
	struct address address;
	struct place place;

	/* A date and a time, as the table shows them. */
	if (words->count == 2)
		text = arena_printf(&c->scratch, "%s %s", text, words->items[1]);
	if (address_parse(text, &address))
		return receiver_seek_address(c, address, err);

	int rc = shown_time_parse(&c->scratch, text, clock_wall_ms(), &place, &note, err);

	if (rc == 0 && (place.kind == PLACE_STORED || place.kind == PLACE_STOP_TIME))
		return err_set(err, E_USAGE, "cannot seek to '%s'", text);
	if (note)
		console_say(c, TONE_DIM, "%s", note);
	return rc < 0 ? rc : receiver_seek(c, place, err);
}

static int run_pause(struct console *c, const struct shell_words *words UNUSED,
		     struct err *err UNUSED)
{
	display_restart(c);
	c->receiver.is_paused = c->receiver.is_paging = true;
	console_say(c, TONE_DIM, "Press Enter to resume.");
	return 0;
}

/* Parses `opts` into `args`, and at most one operand into *operand, a member of `args`. Then
 * applies them. */
static int backslash_configure(struct console *c, const struct opt *opts,
			       const struct shell_words *words, struct console_args *args,
			       const char **operand, struct err *err)
{
	const struct command command = {.name = "console", .opts = opts, .words = "operand"};
	struct run run = {.command = &command, .name = c->run->name};
	int rc;

	arena_init(&run.arena);
	rc = opt_parse(&run, (int)words->count, (char **)words->items, args, err);
	arena_absorb(&c->run->arena, &run.arena);
	if (rc < 0)
		return rc;
	if (run.wants_help) {
		for (const struct opt *o = opts; o->name; o++)
			print_text("  %s\n", help_opt_head(&c->scratch, o));
		print_text("\\consumer --help describes these options.\n");
		return 0;
	}
	if (run.word_count > 1)
		return err_set(err, E_USAGE, "unexpected argument '%s'", run.words[1]);
	if (run.word_count == 1)
		*operand = run.words[0];
	return display_configure(c, args, err);
}

static const char *regex_quote(struct arena *a, const char *text)
{
	char *quoted = arena_zalloc(a, 2 * strlen(text) + 1), *to = quoted;

	for (; *text; text++) {
		if (strchr("\\^$.|?*+()[]{}", *text))
			*to++ = '\\';
		*to++ = *text;
	}
	return quoted;
}

/* JSON in place of a regular expression stands for itself. Without a string in it, as in [123], it
 * is more likely a character class. */
static bool word_is_json_pattern(const struct shell_words *words, unsigned at)
{
	const char *before = at > 0 ? words->items[at - 1] : "";

	if (!words->is_json[at] || !strchr(words->items[at], '"'))
		return false;
	return *before != '-' || strchr(before, '=') ||
	       word_in("--grep --grep-key", before, strlen(before));
}

static int run_filter(struct console *c, const struct shell_words *words, struct err *err)
{
	struct console_args args = c->display->args;

	args.selection = (struct selection_args){0};
	args.greps_json = false;
	for (unsigned i = 0; i < words->count; i++) {
		if (word_is_json_pattern(words, i)) {
			words->items[i] = regex_quote(&c->run->arena, words->items[i]);
			args.greps_json = true;
		}
	}
	c->receiver.match_count = 0;
	return backslash_configure(c, filter_opts, words, &args, &args.selection.grep, err);
}

static int run_format(struct console *c, const struct shell_words *words, struct err *err)
{
	struct console_args args = *c->args;

	args.selection = c->display->args.selection;
	args.greps_json = c->display->args.greps_json;
	/* A change of the layout must not change how records are serialized. */
	args.registry = words->count > 0 ? c->display->args.registry : topic_format_defaults(c);

	int rc = backslash_configure(c, format_opts, words, &args, &args.output, err);

	if (rc == 0)
		topic_format_look_up(c);
	return rc;
}
