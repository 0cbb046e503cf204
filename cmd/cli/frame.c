/* From argv to a running command. */
#include "cmd/cli/command.h"
#include "cmd/cli/connection/advice_line.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/connection/denial_hint.h"
#include "cmd/cli/connection/name_prefix.h"
#include "cmd/cli/connection/protect.h"
#include "cmd/cli/dashes.h"
#include "cmd/cli/help/hint.h"
#include "cmd/cli/old_names.h"
#include "cmd/cli/output.h"
#include "cmd/cli/process/streams.h"
#include "cmd/cli/terminal/interactive.h"
#include "cmd/cli/terminal/progress.h"
#include "cmd/cli/verb.h"

#include "base/buf.h"
#include "base/java_property.h"
#include "base/mem.h"
#include "base/near.h"
#include "base/os/executable.h"
#include "base/say.h"
#include "base/version.h"
#include "base/warning.h"
#include "client/client.h"
#include "commit.h"
#include "output/print.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

const struct command *const *commands;

const struct command *command_find_in(const struct command *const *table, const char *name)
{
	for (; table && *table; table++)
		if (strcmp((*table)->name, name) == 0 ||
		    word_in((*table)->also, name, strlen(name)))
			return *table;
	return NULL;
}

const struct command *command_find(const char *name)
{
	return command_find_in(commands, name);
}

/* The command, subcommand or alias whose Java class or Apache name is `name`. */
static const struct command *apache_tool_in(const struct command *const *table, struct str name,
					    bool is_class)
{
	for (unsigned i = 0; table && table[i]; i++) {
		const char *own = is_class ? table[i]->java_class : table[i]->alias;
		const struct command *sub;

		if (own && str_is(name, own))
			return table[i];
		sub = apache_tool_in(table[i]->verbs, name, is_class);
		if (!sub)
			sub = apache_tool_in(table[i]->aliases, name, is_class);
		if (sub)
			return sub;
	}
	return NULL;
}

const struct command *command_find_alias(const char *name)
{
	struct str alias = str_of(name);

	if (alias.len > 3 && strcmp(name + alias.len - 3, ".sh") == 0)
		alias.len -= 3;
	return apache_tool_in(commands, alias, false);
}

const struct command *command_find_class(const char *class)
{
	const char *dot = strrchr(class, '.');
	/* A tool names its package if another has the same class name, as with MirrorMaker. */
	const struct command *qualified = apache_tool_in(commands, str_of(class), true);

	if (qualified)
		return qualified;
	return apache_tool_in(commands, str_of(dot ? dot + 1 : class), true);
}

/* The verb stands first: `kavka get topics`, as kubectl has taught people, is `kavka topics get`,
 * and `kavka ls` lists topics. *at: where the command's arguments begin. */
static const struct command *frame_verb_first(int argc, char **argv, int *at)
{
	const struct command *command = argc > 2 ? command_find(argv[2]) : NULL;
	const struct command *verb;

	if (argc > 2 && argv[2][0] != '-') {
		if (!command || !verb_find(command, argv[1]))
			return NULL;
		argv[2] = argv[1];
		return command;
	}
	*at = 1;
	command = command_find("topics");
	verb = command ? verb_find(command, argv[1]) : NULL;
	return verb && verb == verb_find(command, "list") ? command : NULL;
}

/* `argv`: the words after "kavka", as typed. */
static int frame_unknown(struct arena *a, const char *name, int argc, char **argv)
{
	struct hint hint = hint_find(a, argc, argv);
	bool is_verb = false;
	struct near near;

	near_init(&near, name);
	for (unsigned i = 0; commands[i]; i++) {
		near_offer(&near, commands[i]->name);
		is_verb |= command_runs_verbs(commands[i]) && verb_find(commands[i], name);
	}
	if (is_verb && hint.line)
		print_error("kavka: '%s' is a verb, not a command. Did you mean %s?\n", name,
			    hint.command);
	else if (is_verb)
		print_error("kavka: '%s' is a verb, not a command (kavka help lists them)\n", name);
	else if (near.best && (!hint.line || strstr(hint.command, near.best)))
		print_error("kavka: unknown command '%s'; did you mean %s?\n", name, near.best);
	else if (argv[0][0] == '-' && hint.line)
		print_error("kavka: a command is required (kavka help lists them)\n");
	else
		print_error("kavka: unknown command '%s' (kavka help lists them)\n", name);
	hint_print(&hint);
	return EXIT_USAGE;
}

static void frame_unknown_sub(struct run *run, const char *name, struct err *err)
{
	struct near near;

	near_init(&near, name);
	for (unsigned i = 0; run->command->verbs[i]; i++)
		if (!run->is_apache || !run->command->verbs[i]->is_own)
			near_offer(&near, run->command->verbs[i]->name);
	run->is_advised = near.best != NULL;
	if (near.best)
		err_set(err, E_USAGE, "unknown subcommand '%s'; did you mean %s?", name, near.best);
	else
		err_set(err, E_USAGE, "unknown subcommand '%s'", name);
}

/* --help, and no arguments at all under Apache's name. */
static int frame_help(struct run *run)
{
	bool to_stderr = run->is_apache && run->command->dialect == JOPT;
	const char *bare = run->wants_help ? NULL : run->command->intro_bare;
	const char *intro = bare ? bare : run->command->intro;
	struct out text;

	if (run->verb_word) {
		run->command = verb_as_command(&run->arena, run->command, run->verb);
		run->name = arena_printf(&run->arena, "%s %s", run->name, run->command->name);
	}
	if (!to_stderr) {
		help_print(run->name, run->command, run->wants_short_help ? HELP_SHORT : HELP_AUTO);
		return EXIT_OK;
	}
	out_init(&text, 1 << 20);
	help_write_as(&text, run->name, run->command, 80);
	if (intro) {
		print_error_lines(str_of(intro));
		print_error("\n");
	}
	print_error_bytes(text.data, text.len);
	out_fini(&text);
	return EXIT_FAILED;
}

static int frame_run(struct run *run, int argc, char **argv);

static int frame_refuse(struct run *run, const struct err *err)
{
	struct hint hint = hint_find_for_run(&run->arena, run);

	/* The synonym is known to parse, so this does not recur. */
	if (hint.exact_argv) {
		*run = (struct run){.command = command_find(hint.exact_argv[0]),
				    .arena = run->arena};
		run->name = arena_printf(&run->arena, "kavka %s", run->command->name);
		return frame_run(run, hint.exact_argc - 1, hint.exact_argv + 1);
	}
	if (run->is_apache && run->command->refuse)
		return run->command->refuse(run, err);
	return help_usage(run, err);
}

/* `kavka lab` alone. */
static int frame_which(struct run *run)
{
	struct hint hint = hint_find_for_run(&run->arena, run);
	struct out text;

	out_init(&text, 1 << 20);
	help_write_subs(&text, run->command);
	print_error("%s: a subcommand is required:\n", run->name);
	print_error_bytes(text.data, text.len);
	out_fini(&text);
	hint_print(&hint);
	return EXIT_USAGE;
}

/* Where the subcommand stands: in front, or behind options that are those of all subcommands, where
 * the command has such in its own table. */
static int frame_sub_at(const struct command *command, int argc, char **argv)
{
	int at = 0;

	if (argc > 0 && argv[0][0] == '-' && command->opts[0].name)
		while (at < argc && !verb_find(command, argv[at]))
			at++;
	return at;
}

/* A tool warns of ineffective properties only when it connects. */
static void frame_read_java_properties(const struct run *run)
{
	static const char servers[] = "kafka-server-start zookeeper-server-start "
				      "connect-distributed connect-standalone connect-mirror-maker";
	const struct command *command = run->command;
	bool is_server = command->alias && word_in(servers, command->alias, strlen(command->alias));

	java_properties_init((struct java_policy){.reads_extra_args = is_server,
						  .skips_missing_ca = run->is_apache});
	if (is_server)
		java_properties_warn();
}

/* argv[at] names the subcommand. */
static int frame_run_sub(struct run *run, const struct command *sub, int at, int argc, char **argv)
{
	char **rest = arena_array(&run->arena, (size_t)argc, sizeof(*rest));

	memcpy(rest, argv, (size_t)at * sizeof(*rest));
	memcpy(rest + at, argv + at + 1, (size_t)(argc - at - 1) * sizeof(*rest));
	run->name = arena_printf(&run->arena, "%s %s", run->name, sub->name);
	run->command = sub;
	run->verb = NULL;
	run->verb_word = NULL;
	return frame_run(run, argc - 1, rest);
}

static bool frame_prints_json(const struct run *run, const char *args)
{
	for (const struct opt *o = run->command->opts; o && o->name; o++) {
		if (o->type != OPT_STRING || strcmp(o->name, "output") != 0)
			continue;

		const char *format = *(const char *const *)(args + o->at);

		if (format && strcmp(format, "json") == 0)
			return true;
	}
	/* With --pipe, --json is the format of the records that the child process gets. */
	if (opt_has(run->command, "pipe") && opt_given(run, "pipe"))
		return false;
	return opt_has(run->command, "json") && opt_given(run, "json");
}

static int frame_run(struct run *run, int argc, char **argv)
{
	struct err err = {0};
	void *args;
	int code;

	dashes_restore(run, argc, argv);
	run->argc = argc;
	run->argv = argv;
	if (command_has_subs(run->command)) {
		int at = frame_sub_at(run->command, argc, argv);
		const struct command *sub = at < argc ? verb_find(run->command, argv[at]) : NULL;

		if (sub && !(sub->is_own && run->is_apache))
			return frame_run_sub(run, sub, at, argc, argv);
		if (argc > 0 && argv[0][0] != '-') {
			frame_unknown_sub(run, argv[0], &err);
			return frame_refuse(run, &err);
		}
	}
	args = arena_zalloc(&run->arena, run->command->args_size + 1);
	if (opt_parse(run, argc, argv, args, &err) < 0) {
		if (run->verb && run->verb->run)
			return frame_run_sub(run, run->verb, run->verb_index, argc, argv);
		return frame_refuse(run, &err);
	}
	/* Beside other words, it is a guess at an option, and the line must not seem to succeed. */
	if (run->wants_version && !run->is_apache &&
	    (argc > 1 || command_find(run->command->name) != run->command)) {
		err_set(&err, E_USAGE, "--version prints kavka's version, and must stand alone");
		return frame_refuse(run, &err);
	}
	if (run->wants_version) {
		print_text("%s\n", run->is_apache ? KAFKA_VERSION : "kavka " KAVKA_VERSION);
		return EXIT_OK;
	}
	if (!run->command->run && !run->wants_help && !run->is_apache)
		return frame_which(run);
	if (!run->command->run && !run->wants_help) {
		err_set(&err, E_USAGE, "too few arguments");
		return frame_refuse(run, &err);
	}
	if (run->wants_help || (run->is_apache && argc == 0 && run->command->intro) ||
	    !run->command->run)
		return frame_help(run);
	output_set_quiet(run->is_quiet);
	interactive_set_json(frame_prints_json(run, args));
	frame_read_java_properties(run);
	connect_set_defaults(run);
	advice_set_target(NULL, NULL);
	denial_hint_reset(run);
	protect_start(run);
	code = run->command->run(run, args);
	protect_stop();
	return code;
}

/* Output that could not be written must not look like success. */
static int frame_end(struct run *run, int code)
{
	int rc = print_flush();

	denial_hint_print(run, code);
	name_prefix_print_hint(run);
	if (client_has_left() && rc != -EPIPE)
		_exit(rc < 0 && code == EXIT_OK ? EXIT_FAILED : code);
	if (rc == -EPIPE) {
		/* The reader went away, as `head` does: end as any other filter would. */
		signal(SIGPIPE, SIG_DFL);
		raise(SIGPIPE);
	}
	if (rc == -EINTR)
		print_error("%s: " STREAMS_STALLED "\n", run->name);
	else if (rc < 0)
		print_error("%s: stdout: %s\n", run->name, err_text(rc));
	return rc < 0 && code == EXIT_OK ? EXIT_FAILED : code;
}

static void frame_print_warning(void *ctx, bool is_notice, const char *text)
{
	const struct run *run = ctx;

	progress_hide();
	if (is_notice)
		output_note(run, "%s", text);
	else
		print_error("%s: warning: %s\n", run->name, text);
}

static int frame_start(const struct command *command, bool is_apache, const char *name, int argc,
		       char **argv)
{
	struct run run = {.command = command, .is_apache = is_apache};
	int code;

	arena_init(&run.arena);
	run.name = is_apache ? name : arena_printf(&run.arena, "kavka %s", command->name);
	warning_redirect((struct warning_sink){frame_print_warning, &run});
	code = frame_end(&run, frame_run(&run, argc, argv));
	warning_redirect((struct warning_sink){0});
	arena_fini(&run.arena);
	return code;
}

static void frame_signalled(int number)
{
	_exit(128 + number);
}

/* The kernel drops signals that process 1, as in a container, has no handler for. */
static void frame_handle_as_init(void)
{
	if (getpid() != 1)
		return;
	signal(SIGTERM, frame_signalled);
	signal(SIGINT, frame_signalled);
}

int frame_leading_count(int argc, char *const *argv)
{
	int count = 0;

	while (count + 1 < argc && argv[count + 1][0] == '-') {
		const char *option = argv[++count];

		if (!strchr(option, '=') &&
		    !word_in("-q --quiet -y --yes --json", option, strlen(option)))
			count++; /* its value */
	}
	return count;
}

/* Shared options may precede the command: `kavka -q --profile lab topics` is
 * `kavka topics -q --profile lab`. They stay in front of a `--`. */
static void frame_options_last(int argc, char **argv)
{
	int count;

	for (int i = argc - 1; i > 1; i--)
		if (strcmp(argv[i], "--") == 0)
			argc = i;
	count = frame_leading_count(argc, argv);
	for (count = count + 1 < argc ? count : 0; count > 0; count--) {
		char *first = argv[1];

		memmove(&argv[1], &argv[2], (size_t)(argc - 2) * sizeof(*argv));
		argv[argc - 1] = first;
	}
}

/* The options of kavka itself, with a typographic dash in place of their hyphens. */
static const char *frame_restore_dash(const char *arg)
{
	static const char *const options[] = {"--help", "-h", "--version", "-V"};
	const char *name = dashes_skip(arg);

	for (size_t i = 0; name && i < ARRAY_LEN(options); i++)
		if (strcmp(name, options[i] + strspn(options[i], "-")) == 0)
			return options[i];
	return arg;
}

static int frame_welcome(void)
{
	struct out text;

	out_init(&text, 1 << 20);
	help_write_welcome(&text);
	print_bytes(text.data, text.len);
	out_fini(&text);
	return print_flush() < 0 ? EXIT_FAILED : EXIT_OK;
}

/* `kavka NAME ...` */
static int frame_dispatch(struct arena *a, const char *name, int argc, char **argv)
{
	char **typed = arena_memdup(a, argv, (size_t)(argc + 1) * sizeof(*argv));
	const struct command *command;
	int at = 2;

	if (name[0] == '-') {
		frame_options_last(argc, argv);
		name = argv[1];
	}
	command = command_find(name);
	if (!command && argc > 1)
		command = frame_verb_first(argc, argv, &at);
	if (command)
		return frame_start(command, false, NULL, argc - at, argv + at);
	command = command_find_alias(name);
	if (command)
		return frame_start(command, true, command->alias, argc - 2, argv + 2);

	struct hint hint = hint_find(a, argc - 1, argv + 1);

	if (hint.exact_argv)
		return frame_start(command_find(hint.exact_argv[0]), false, NULL,
				   hint.exact_argc - 1, hint.exact_argv + 1);
	return frame_unknown(a, name, argc - 1, typed + 1);
}

int frame_main(const struct command *const *table, int argc, char **argv)
{
	const char *name = argc > 0 ? argv[0] : "kavka";
	const char *slash = strrchr(name, '/');
	const struct command *command;
	struct arena arena;
	int code;

	os_executable_init(name);
	streams_open_missing();
	frame_handle_as_init();
	commands = table;
	say_setup(&(struct say_options){.level = SAY_WARN, .plain = true});
	signal(SIGPIPE, SIG_IGN); /* peers and readers that go away are write errors */
	name = slash ? slash + 1 : name;
	command = command_find_alias(name);
	if (command)
		return frame_start(command, true, command->alias, argc - 1, argv + 1);
	switch (old_name_find(name, argc > 1 ? argv[1] : NULL, &command)) {
	case OLD_NAME_COMMAND:
		return frame_start(command, true, command->alias, argc - 2, argv + 2);
	case OLD_NAME_TOLD: return EXIT_FAILED;
	case OLD_NAME_NONE: break;
	}
	name = argc > 1 ? frame_restore_dash(argv[1]) : "help";
	if (strcmp(name, "--version") == 0 || strcmp(name, "-V") == 0 ||
	    strcmp(name, "version") == 0) {
		if (argc > 2 && *name == '-') {
			print_error("kavka: %s takes no other arguments\n", name);
			return EXIT_USAGE;
		}
		print_text("kavka %s (speaks Kafka %s) commit %s\n", KAVKA_VERSION, KAFKA_VERSION,
			   KAVKA_COMMIT);
		return print_flush() < 0 ? EXIT_FAILED : EXIT_OK;
	}
	if (strcmp(name, "-h") == 0 && argc == 2) {
		help_print_short_overview();
		return print_flush() < 0 ? EXIT_FAILED : EXIT_OK;
	}
	if ((argc <= 1 || (argc == 2 && strcmp(name, "--help") == 0)) && isatty(STDOUT_FILENO))
		return frame_welcome();
	if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0)
		name = "help";
	arena_init(&arena);
	code = frame_dispatch(&arena, name, argc, argv);
	arena_fini(&arena);
	return code;
}
