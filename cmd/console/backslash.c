/* The console's backslash commands. Their table provides dispatch, help and completion. */
#include "cmd/cli/records/key_delimiter.h"
#include "cmd/console/console_int.h"

#include "base/affix.h"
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
	run_pause, run_oneline, run_filter, run_format, run_group, run_help, run_quit;

static const struct opt filter_opts[] = {OPTS_SELECTION, OPT_END};
static const struct opt format_opts[] = {OPTS_RECORD_FORMAT, OPTS_DECODING, OPT_END};

const struct backslash backslash_commands[] = {
	{"topic", "NAME", "switch to another topic", run_topic, 1, 1, .also = "t c use",
	 .completes_as = "console --topic", .is_never_held = true},
	{"key", "[KEY]", "set the key of the next records", run_key, 0, 1, .key_after = ""},
	{"delimiter", "[TEXT]", "or split each line into key and value at TEXT", run_delimiter,
	 .operands_max = 1},
	{"headers", "[NAME=VALUE ...]", "set their headers", run_headers, 0, ANY, .also = "header"},
	{"partition", "[NUMBER]", "set their partition", run_partition, 0, 1, .needs = NEEDS_TOPIC},
	{"send", "[TEXT]", "send TEXT verbatim, even if it is empty", run_send, 1, 1,
	 .needs = NEEDS_TOPIC | NEEDS_WRITE, .is_verbatim = true},
	{"tombstone", "[KEY | 0@41]", "delete a key: send it with a null value", run_tombstone, 0,
	 1, .needs = NEEDS_TOPIC | NEEDS_WRITE, .key_after = ""},
	{"edit", "[0@41]", "edit that record or the last typed, and send it", run_edit, 0, 1,
	 .also = "e", .needs = NEEDS_TOPIC | NEEDS_WRITE},
	{"begin", "[ID]", "begin a transaction; \\commit or \\abort ends it", run_begin, 0, 1,
	 .needs = NEEDS_WRITE},
	{"commit", "", NULL, run_commit, .needs = NEEDS_TXN},
	{"abort", "", NULL, run_abort, .also = "rollback", .needs = NEEDS_TXN},
	{"oneline", "[on | off]", "toggle one row for each record", run_oneline, 0, 1,
	 .words = "on off", .is_never_held = true},
	{"show", "0@41", "print all of that record", run_show, 1, 1, .needs = NEEDS_TOPIC},
	{"tail", "[COUNT]", "show the last records, then new ones", run_tail, 0, 1,
	 .needs = NEEDS_TOPIC | NEEDS_NO_GROUP},
	{"seek", "POSITION", "read from beginning, end, 0@41, -10, 09:30, @-1h", run_seek, 1, 2,
	 .needs = NEEDS_TOPIC | NEEDS_NO_GROUP, .words = "beginning end", .is_never_held = true},
	{"pause", "", "stop showing records; an empty line resumes", run_pause,
	 .needs = NEEDS_TOPIC},
	{"filter", "[REGEX] [OPTIONS]", "select records by value, --key, --jq, ...", run_filter, 0,
	 ANY, .also = "grep", .key_after = "--key ", .opts = filter_opts},
	{"format", "[NAME] [OPTIONS]", "json, table, --pretty, --value-format avro, ...",
	 run_format, 0, ANY, .opts = format_opts, .words = FORMATTER_OUTPUT_WORDS},
	{"group", "[GROUP [stored]]", "consume in a group, and commit its offsets", run_group, 0, 2,
	 .needs = NEEDS_TOPIC, .completes_as = "console --group", .is_never_held = true},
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

/* The rest of the line if it is one operand as it stands; else NULL. */
static const char *backslash_verbatim(struct console *c, const char *line)
{
	const struct backslash *row = backslash_find(line);
	const char *rest = line + strcspn(line, " \t");

	rest += *rest != '\0';
	if (!row || row->is_verbatim)
		return row ? rest : NULL;
	if (!row->key_after || !text_starts_with(rest, row->key_after))
		return NULL;
	rest += strlen(row->key_after);
	if (*rest && shown_keys_has_text(c, rest))
		return rest;

	/* The same between stray blanks. */
	rest += strspn(rest, " ");

	size_t len = strlen(rest);

	while (len > 0 && rest[len - 1] == ' ')
		len--;
	rest = arena_strndup(&c->scratch, rest, len);
	return *rest && shown_keys_has_text(c, rest) ? rest : NULL;
}

bool backslash_is_incomplete(struct console *c, const char *line)
{
	return !backslash_verbatim(c, line) && shell_words_is_incomplete(line);
}

int backslash_run(struct console *c, const char *line, struct err *err)
{
	const struct backslash *row = backslash_find(line);
	/* The words may become settings, which last for the run. */
	struct shell_words words = shell_words_split_json(&c->run->arena, line);
	const char *name = words.count > 0 ? words.items[0] : "";
	const char *verbatim = backslash_verbatim(c, line);

	if (row && verbatim) {
		/* Split again, with a placeholder for the operand. */
		words = shell_words_split(&c->run->arena,
					  arena_printf(&c->scratch, "%s %s_", row->name,
						       row->key_after ? row->key_after : ""));
		words.items[words.count - 1] = arena_strdup(&c->run->arena, verbatim);
		words.typed[words.count - 1] = str_of(verbatim);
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
	words.typed++;
	words.is_json++;
	words.count--;
	if (words.count < row->operands_min || words.count > row->operands_max)
		return err_set(err, E_USAGE, "usage: \\%s %s", row->name, row->operands);
	if ((row->needs & NEEDS_WRITE) && c->args->is_read_only)
		return err_set(err, E_USAGE, CONSOLE_READ_ONLY);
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
	if (words->count == 2 && strcmp(words->items[1], "stored") != 0)
		return err_set(err, E_USAGE, "unexpected argument '%s'", words->items[1]);
	return session_use_group(c, setting_of(words), words->count == 2, err);
}

static int run_help(struct console *c, const struct shell_words *words UNUSED,
		    struct err *err UNUSED)
{
	for (const struct backslash *row = backslash_commands; row->name; row++)
		if (row->help)
			console_say(c, TONE_PLAIN, "  \\%-26s %s",
				    arena_printf(&c->scratch, "%s %s", row->name, row->operands),
				    row->help);
	console_say(c, TONE_PLAIN, "  \\%-26s %s", "topics, \\groups, ...",
		    "run that kavka command on this cluster");
	console_say(c, TONE_PLAIN,
		    "A setting without an argument is reset. Any other line is sent as a record.");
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

/* Whether a key, typed as it was shown, can also be read as an address or as another shown key. */
static bool key_is_ambiguous(struct console *c, const char *typed)
{
	struct shell_words words = shell_words_split_json(&c->scratch, typed);
	struct address at;

	return address_parse(typed, &at) ||
	       (words.count == 1 && str_is(words.typed[0], typed) &&
		strcmp(words.items[0], typed) != 0 && shown_keys_has_text(c, words.items[0]));
}

/* Refuses a key that was not shown, but has the screen's notation: it would delete another key. */
static int key_check_notation(struct console *c, struct str word, struct err *err)
{
	const char *typed = str_dup(&c->scratch, word).data;
	const char *special = typed + strcspn(typed, "\\'\"");

	if (c->is_oneline && text_ends_with(typed, "..."))
		return err_set(err, E_INVALID, "the key is truncated: " CONSOLE_USE_ADDRESS);
	if (*special == '\\' && strspn(special + 1, "xnrt") > 0)
		return err_set(err, E_INVALID, "no key was shown as %s: " CONSOLE_USE_ADDRESS,
			       typed);
	if (*typed == '[' && text_ends_with(typed, "]") &&
	    shown_keys_has_text(c, arena_strndup(&c->scratch, typed + 1, word.len - 2)))
		return err_set(err, E_INVALID,
			       "omit the brackets, or quote them if they are part of the key");
	return 0;
}

static int run_tombstone(struct console *c, const struct shell_words *words, struct err *err)
{
	const char *key = words->count > 0 ? words->items[0] : c->sender.key;
	struct stored_key stored;
	struct address at;

	if (!key)
		return err_set(err, E_USAGE, "a tombstone requires a key: \\tombstone KEY");

	bool is_unquoted = words->count > 0 && str_is(words->typed[0], key);
	int found = shown_keys_find(c, key, &stored, err);

	if (found < 0)
		return found;
	if (found && is_unquoted && key_is_ambiguous(c, key))
		return err_set(err, E_INVALID,
			       "%s is ambiguous: quote the key, or " CONSOLE_USE_ADDRESS, key);
	if (found)
		return sender_delete(c, stored, c->sender.partition, err);
	if (is_unquoted && address_parse(key, &at))
		return address_tombstone(c, key, err);
	if (words->count > 0 && key_check_notation(c, words->typed[0], err) < 0)
		return err->code;
	if (!topic_format_given(c, SERDE_KEY) && topic_format_of(c, SERDE_KEY))
		console_say(
			c, TONE_YELLOW,
			"this key was not shown: it is deleted only if it has the latest schema");
	return sender_send(c, key, NULL, err);
}

static int run_edit(struct console *c, const struct shell_words *words, struct err *err)
{
	if (words->count > 0)
		return address_edit(c, words->items[0], err);
	if (!c->sender.last_text && c->kept_edit.topic == c->topic)
		return address_edit(c, c->kept_edit.address, err);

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

static int run_oneline(struct console *c, const struct shell_words *words, struct err *err)
{
	const char *word = setting_of(words);

	if (word && !word_in("on off", word, strlen(word)))
		return err_set(err, E_USAGE, "expected on or off, not '%s'", word);
	c->is_oneline = word ? strcmp(word, "on") == 0 : !c->is_oneline;
	c->has_named_oneline = true;
	console_say(c, TONE_DIM, "One row for each record is %s.", c->is_oneline ? "on" : "off");
	return 0;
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
	const char *text = words->items[0];
	struct address address;
	struct place place;

	/* A date and a time, as the web page shows them. */
	if (words->count == 2)
		text = arena_printf(&c->scratch, "%s %s", text, words->items[1]);
	if (address_parse(text, &address))
		return receiver_seek_address(c, address, err);

	int rc = place_parse(text, TIME_SYNTAX_TYPED, clock_wall_ms(), &place, err);

	if (rc == 0 && (place.kind == PLACE_STORED || place.kind == PLACE_STOP_TIME))
		return err_set(err, E_USAGE, "cannot seek to '%s'", text);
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
	const bool was_readable = args->registry.is_readable;
	int rc;

	arena_init(&run.arena);
	rc = opt_parse(&run, (int)words->count, (char **)words->items, args, err);
	arena_absorb(&c->run->arena, &run.arena);
	if (rc < 0)
		return rc;
	if (run.wants_help) {
		for (const struct opt *o = opts; o->name; o++)
			console_say(c, TONE_PLAIN, "  %s", help_opt_head(&c->scratch, o));
		console_say(c, TONE_PLAIN, "\\consumer --help describes these options.");
		return 0;
	}
	if (run.word_count > 1)
		return err_set(err, E_USAGE, "unexpected argument '%s'", run.words[1]);
	if (run.word_count == 1)
		*operand = run.words[0];
	if (opts == format_opts && !opt_given(&run, "readable"))
		args->registry.is_readable = was_readable;
	return display_configure(c, args, err);
}

static bool word_is_pattern(const struct shell_words *words, unsigned at)
{
	const char *before = at > 0 ? words->items[at - 1] : "";
	const char *option = *before == '-' && !strchr(before, '=') ? before : words->items[at];

	return *option != '-' ||
	       word_in("-- --grep --grep-key --grep-header", option, strcspn(option, "="));
}

/* A word of \filter, as the consumer's options need it. */
static const char *filter_word(struct console *c, const struct shell_words *words, unsigned at)
{
	struct arena *a = &c->run->arena;
	const char *word = words->items[at], *typed = str_dup(a, words->typed[at]).data;
	const char *before = at > 0 ? words->items[at - 1] : "";

	if (word_in("-k --key", before, strlen(before)))
		return shown_keys_has_text(c, typed) ? typed : word;
	if (!word_is_pattern(words, at))
		return word;
	/* JSON stands for itself. Without a string, as in [123], it is rather a character class. */
	if (words->is_json[at])
		return strchr(word, '"') ? pattern_of_json(a, word) : word;
	/* In "id":\d+, the quotes are those of a member's name. */
	if (pattern_is_member(typed))
		return pattern_of_regex(a, typed);
	return pattern_of_regex(a, shell_words_pattern(a, words->typed[at]));
}

static int run_filter(struct console *c, const struct shell_words *words, struct err *err)
{
	struct console_args args = c->display->args;

	args.selection = (struct selection_args){0};
	for (unsigned i = 0; i < words->count; i++)
		words->items[i] = filter_word(c, words, i);
	c->receiver.match_count = 0;
	return backslash_configure(c, filter_opts, words, &args, &args.selection.grep, err);
}

static int run_format(struct console *c, const struct shell_words *words, struct err *err)
{
	struct console_args args = *c->args;

	args.selection = c->display->args.selection;
	/* A change of the layout must not change how records are serialized. */
	args.registry = words->count > 0 ? c->display->args.registry : topic_format_defaults(c);

	int rc = backslash_configure(c, format_opts, words, &args, &args.output, err);

	if (rc < 0)
		return rc;
	if (args.output || args.formatter.format || args.formatter.is_pretty)
		c->is_oneline = false;
	topic_format_look_up(c);
	return 0;
}
