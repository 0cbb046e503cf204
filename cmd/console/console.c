#include "cmd/cli/connection/denial_hint.h"
#include "cmd/cli/connection/name_prefix.h"
#include "cmd/cli/connection/protect.h"
#include "cmd/cli/output.h"
#include "cmd/cli/records/key_delimiter.h"
#include "cmd/cli/terminal/confirm.h"
#include "cmd/console/console_int.h"

#include "base/clock.h"
#include "base/text_list.h"
#include "json/incomplete.h"
#include "output/escape.h"
#include "output/print.h"
#include "output/print_buffered.h"

#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#define AT(field) offsetof(struct console_args, field)

static int console_run(struct run *run, void *data);

static const struct opt console_opts[] = {
	OPTS_CLUSTER,
	OPTS_PROPERTY,
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .help = "The topic to produce to and consume from."},
	{"tail", OPT_INT, AT(tail), .arg = "count", .value = "5", .max = CONSOLE_TAIL_MAX,
	 .help = "How many recent records to show first."},
	{"from-beginning", OPT_FLAG, AT(from_beginning), .summary = "Start at the oldest record",
	 .help = "Start at the oldest record, unless the group has an offset."},
	{"since", OPT_STRING, AT(since), .arg = "time",
	 .help = "Start at this time, such as 1h or 09:30."},
	{"grep", OPT_STRING, AT(selection.grep), .arg = "regex",
	 .help = "Show only records whose value matches."},
	{"oneline", OPT_FLAG, AT(is_oneline), .help = "Truncate each record to one row."},
	{"read-only", OPT_FLAG, AT(is_read_only), .help = "Send no records, and change nothing."},
	{"group", OPT_STRING, AT(group), .arg = "group", .brief = 'G', .old = "g",
	 .complete = COMPLETE_GROUP, .needs = "topic",
	 .help = "Consume in this group, and commit offsets."},
	{"key", OPT_STRING, AT(key), .arg = "key", .brief = 'k',
	 .help = "The key of records that specify none."},
	{"key-delimiter", OPT_STRING, AT(key_delimiter), .arg = "text", .brief = 'K',
	 .help = "The separator between key and value; \\t is a tab."},
	OPTS_DECODING,
	OPT_END,
};

static const struct example console_examples[] = {
	{"kavka console orders", "watch a topic and type records"},
	{"kavka console orders -K :", "lines are key:value"},
	{"kavka console orders --group billing", "consume as a member of a group"},
	{0},
};

static const struct first_step console_first_steps[] = {
	{STAGE_CORE, "kavka console orders", "produce and consume at a prompt"},
	{0},
};

static const struct opt_group console_opt_groups[] = {
	{"Records",
	 "topic tail from-beginning since grep oneline read-only group key key-delimiter"},
	{"Serialization and schemas", DECODING_OPT_NAMES},
	{0},
};

const struct command cmd_console = {
	.name = "console",
	.summary = "produce and consume interactively",
	.section = SECTION_RECORDS,
	.object = "topic",
	.examples = console_examples,
	.first_steps = console_first_steps,
	.opt_groups = console_opt_groups,
	.most_used = "tail from-beginning since grep oneline read-only group key key-delimiter "
		     "value-format registry",
	.opts = console_opts,
	.args_size = sizeof(struct console_args),
	.run = console_run,
};

/* ---- Messages ----------------------------------------------------------------------------- */

void console_say(struct console *c, enum tone tone, const char *fmt, ...)
{
	va_list args;

	prompt_hide(c->prompt);
	print_str(str_of(tone_on(tone)));
	va_start(args, fmt);
	print_vtext(fmt, args);
	va_end(args);
	print_text("%s\n", tone_off());
	hold_add_rows(c, layout_rows(print_buffered()));
	print_flush();
}

void console_report(struct console *c, const struct err *err)
{
	if (err->code == E_INTERRUPTED)
		console_say(c, TONE_YELLOW, "%s", err_message(err));
	else
		console_say(c, TONE_RED, "error: %s", err_message(err));
	denial_hint_print(c->run, help_exit_code(c->run, err));
	name_prefix_note_error(err->kafka_error);
	name_prefix_print_hint(c->run);
}

int console_confirm(struct console *c, const char *question, struct err *err)
{
	return prompt_confirm(c->prompt, question) == 1 ? 0
							: err_set(err, E_INTERRUPTED, "cancelled");
}

/* The prompt shows all state that affects what is sent or which records appear. */
static void console_show_prompt(struct console *c)
{
	const struct sender *s = &c->sender;
	struct text_list text = text_list_of(&c->scratch, "");
	struct text_list state = text_list_of(&c->scratch, ", ");

	if (c->args->is_read_only)
		text_list_add(&state, "read-only");
	if (topic_format_of(c, SERDE_VALUE))
		text_list_add(&state, "%s", topic_format_of(c, SERDE_VALUE));
	if (topic_format_of(c, SERDE_KEY))
		text_list_add(&state, "%s keys", topic_format_of(c, SERDE_KEY));
	if (s->partition >= 0)
		text_list_add(&state, "partition %d", s->partition);
	if (s->key)
		text_list_add(&state, "key %s", s->key);
	if (s->key_delimiter)
		text_list_add(&state, "key%svalue", s->key_delimiter);
	if (s->header_count > 0)
		text_list_add(&state, "headers");
	if (c->display->decoding.selector)
		text_list_add(&state, "filter");
	if (c->receiver.group)
		text_list_add(&state, "group %s", c->receiver.group);
	if (s->txn != SENDER_TXN_NONE)
		text_list_add(&state, "%s", s->txn == SENDER_TXN_OPEN ? "txn" : "failed txn");
	if (c->receiver.is_paused && c->hold.waiting_count > 0)
		text_list_add(&state, "%s%" PRId64 " waiting",
			      c->display->decoding.selector ? "up to " : "", c->hold.waiting_count);
	if (c->receiver.is_paused)
		text_list_add(&state, "paused");

	text_list_add(&text, "%s", c->cluster_name);
	if (c->topic)
		text_list_add(&text, "/%s", c->topic);
	if (state.count > 0)
		text_list_add(&text, " (%s)", state.text);
	text_list_add(&text, "> ");
	/* Ctrl-C fails a write that is waiting for a slow terminal. */
	if (print_flush() < 0)
		print_forget();
	prompt_set_text(c->prompt, escape_terminal_text(&c->scratch, text.text));
	prompt_show(c->prompt);
}

/* ---- Lines -------------------------------------------------------------------------------- */

static bool asks_for_help(const char *line)
{
	static const char *const words[] = {"help", "exit", "quit", "?"};
	const char *word = line + strspn(line, " ");
	size_t len = strcspn(word, " ;");

	if (word[len + strspn(word + len, " ;")])
		return false;
	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		if (str_is_nocase((struct str){word, len}, words[i]))
			return true;
	return false;
}

static bool console_is_incomplete(void *ctx, const char *line)
{
	struct console *c = ctx;
	const char *command = backslash_of(line);
	const char *newline = strrchr(line, '\n');

	if (command)
		return backslash_is_incomplete(c, command);
	if (c->args->is_read_only)
		return false;
	/* The user has not noticed a missing bracket: fail the document. */
	if (newline && (backslash_of(newline + 1) || asks_for_help(newline + 1)))
		return false;
	return json_is_incomplete(str_of(sender_value_of(&c->sender, line)));
}

static int console_execute(struct console *c, const char *line, struct err *err)
{
	const char *word = line + strspn(line, " ");

	if (backslash_of(line))
		return backslash_run(c, backslash_of(line), err);
	if (!*word) {
		if (c->receiver.is_paused)
			receiver_resume(c);
		return 0;
	}
	if (c->args->is_read_only)
		return err_set(err, E_USAGE, CONSOLE_READ_ONLY);
	if (asks_for_help(line)) {
		console_say(c, TONE_PLAIN,
			    "Type \\? for help, \\q to quit, or \\send %s to send it as a record.",
			    word);
		return 0;
	}
	if (!c->topic)
		return err_set(err, E_USAGE, CONSOLE_NO_TOPIC);
	return sender_send_text(c, line, strchr(line, '\n') != NULL, err);
}

static void console_each_client(struct console *c, void (*each)(struct client *client))
{
	each(c->admin.client);
	if (c->lookup.client)
		each(c->lookup.client);
	if (c->receiver.connection.client)
		each(c->receiver.connection.client);
	if (c->sender.connection.client)
		each(c->sender.connection.client);
}

static void forget_interrupt(struct client *client)
{
	client_sleep(client, 0);
}

static void console_take_line(struct console *c, const char *line)
{
	const char *command = backslash_of(line);
	const struct backslash *row = command ? backslash_find(command) : NULL;
	bool is_answer = command ? !(row && row->is_never_held) : asks_for_help(line);
	struct err err = {0};

	prompt_hide(c->prompt);
	c->is_busy = true;
	hold_release(c);
	if (command)
		warning_forget();
	if (console_execute(c, line, &err) < 0) {
		bool is_record = c->topic && !command && !c->args->is_read_only;
		/* The rest of a paste may depend on this line, as records do on a \topic. */
		size_t count = prompt_retry(c->prompt, is_record ? line : "");

		console_report(c, &err);
		if (count > 0)
			console_say(c, TONE_YELLOW, "discarded %zu more pasted line%s", count,
				    count == 1 ? "" : "s");
		is_answer = true;
	}
	if (is_answer)
		hold_start(c);
	console_each_client(c, forget_interrupt);
	c->is_busy = false;
}

/* ---- The loop ----------------------------------------------------------------------------- */

static void console_wake(void *ctx)
{
	struct console *c = ctx;

	c->has_input = true;
	if (c->hold.is_counting)
		client_interrupt(c->admin.client);
	if (c->receiver.consumer)
		consumer_wake(c->receiver.consumer);
}

static bool console_has_input(void *ctx)
{
	const struct console *c = ctx;

	return c->has_input;
}

static void console_warn(void *ctx, bool is_notice, const char *text)
{
	const struct console *c = ctx;

	if (c->held_warnings && is_notice)
		return;
	if (c->held_warnings) {
		out_printf(c->held_warnings, "%s: warning: ", c->run->name);
		escape_terminal(c->held_warnings, str_of(text), ESCAPE_ONE_LINE);
		out_printf(c->held_warnings, "\n");
		return;
	}
	prompt_hide(c->prompt);
	c->outer_sink.print(c->outer_sink.ctx, is_notice, text);
}

static enum signals_reaction console_signalled(void *ctx, int number)
{
	struct console *c = ctx;

	if (number != SIGINT || c->is_busy)
		console_each_client(c, client_interrupt);
	else if (!prompt_discard(c->prompt))
		console_say(c, TONE_DIM, "Type \\q or Ctrl-D to quit.");
	console_wake(c);
	return number == SIGINT ? SIGNALS_DISMISS : SIGNALS_DRAIN;
}

static void console_loop(struct console *c)
{
	while (!c->is_done && !c->signals.caught) {
		struct str line;
		int rc;

		arena_reset(&c->scratch);
		if (c->has_long_records && !c->has_named_oneline) {
			console_say(c, TONE_DIM,
				    "\\oneline or --oneline gives each record one row; "
				    "\\show prints one whole.");
			c->has_named_oneline = true;
		}
		console_show_prompt(c);
		c->has_input = false;
		rc = prompt_next(c->prompt, &line);
		if (rc == 0)
			return;
		if (rc == 1)
			console_take_line(c, arena_strndup(&c->scratch, line.data, line.len));
		else if (c->receiver.consumer)
			receiver_step(c);
		else
			(void)!client_wait(c->admin.client, console_has_input, c, CONSOLE_TICK_MS);
	}
}

static int console_start(struct console *c, struct err *err)
{
	const struct prompt_options options = {.text = "",
					       .complete = console_complete,
					       .is_incomplete = console_is_incomplete,
					       .wake = console_wake,
					       .accepts_pasted_lines = true,
					       .command_prefix = '\\',
					       .ctx = c};
	struct err why = {0};
	int rc = prompt_open(&c->prompt, client_loop(c->admin.client), &options, err);

	if (rc < 0)
		return rc;
	signals_start(&c->signals, c->admin.client);
	c->signals.react = console_signalled;
	c->signals.ctx = c;
	c->outer_sink = warning_redirect((struct warning_sink){console_warn, c});
	console_say(c, TONE_DIM, "%s. Type \\? for help, \\q to quit.",
		    c->args->is_read_only ? "Nothing is sent" : "Each line is sent as a record");

	c->is_busy = true;
	session_load_history(c);
	if (c->args->topic)
		rc = session_use_topic(c, c->args->topic, !c->args->group, &why);
	if (rc == 0 && c->args->group)
		rc = session_use_group(c, c->args->group, false, &why);
	if (rc < 0)
		console_report(c, &why);
	console_each_client(c, forget_interrupt);
	c->is_busy = false;
	if (!c->topic)
		console_say(c, TONE_DIM, "Select a topic with \\topic NAME; \\topics lists them.");
	return 0;
}

static void console_stop(struct console *c)
{
	struct err err = {0};

	prompt_close(c->prompt);
	c->prompt = NULL;
	c->is_busy = true;
	console_each_client(c, forget_interrupt);
	c->signals.other_client = c->sender.connection.client;
	if (c->sender.txn != SENDER_TXN_NONE && sender_abort(c, &err) < 0)
		console_report(c, &err);
	sender_close(c);
	c->signals.other_client = c->receiver.connection.client;
	receiver_close(c);
	warning_redirect(c->outer_sink);
	signals_stop(&c->signals);
}

/* As a setting, it also reaches the commands that the console runs. */
static void console_add_setting(struct run *run, struct console_args *args, const char *pair)
{
	struct opt_list *list = &args->cluster.properties;
	const char **items = arena_array(&run->arena, list->count + 1, sizeof(*items));

	for (unsigned i = 0; i < list->count; i++)
		items[i] = list->items[i];
	items[list->count++] = pair;
	list->items = items;
}

static int console_check(struct run *run, struct console_args *args, struct err *err)
{
	if (opt_conflict(run, "from-beginning", "tail", err) < 0 ||
	    opt_conflict(run, "since", "from-beginning tail group", err) < 0 ||
	    opt_conflict(run, "read-only", "group", err) < 0)
		return E_USAGE;
	if (args->registry.url)
		console_add_setting(
			run, args,
			arena_printf(&run->arena, "schema.registry.url=%s", args->registry.url));
	if (args->is_read_only)
		console_add_setting(run, args, PROTECT_KEY "=read-only");
	if (args->selection.grep)
		args->selection.grep = pattern_of_regex(&run->arena, args->selection.grep);
	if (args->from_beginning)
		args->from.kind = PLACE_BEGINNING;
	return place_opt_parse(run, "since", args->since, PLACE_OPT_TIME, &args->from, err);
}

static int console_run(struct run *run, void *data)
{
	struct console_args *args = data;
	struct console c = {
		.run = run, .args = args, .sender = {.key = args->key, .partition = -1}};
	struct err err = {0};
	int rc;

	if (!confirm_is_possible() || !print_to_terminal()) {
		run->is_advised = true;
		err_set(&err, E_USAGE,
			"a terminal is required; in scripts, use kavka producer and kavka "
			"consumer");
		return help_usage(run, &err);
	}
	if (console_check(run, args, &err) < 0)
		return help_usage(run, &err);
	c.sender.key_delimiter = key_delimiter_unescape(&run->arena, args->key_delimiter);
	c.is_oneline = args->is_oneline;
	arena_init(&c.scratch);
	out_init(&c.settings, PROPS_FILE_BYTES_MAX);
	rc = session_start(&c, &err);
	if (rc == 0)
		rc = display_configure(&c, args, &err);
	if (rc == 0)
		rc = console_start(&c, &err);
	if (rc == 0) {
		console_loop(&c);
		console_stop(&c);
	}
	connect_close(&c.admin);
	display_free(c.display);
	for (struct visit *v = c.visits; v; v = v->next) {
		map_fini(&v->shown_keys);
		map_fini(&v->shown_texts);
	}
	free(c.sender.last_text);
	out_fini(&c.settings);
	arena_fini(&c.scratch);
	return rc < 0 ? help_failure(run, &err) : signals_exit_code(&c.signals, EXIT_OK);
}
