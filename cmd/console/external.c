/* The console's child processes: other kavka commands, the editor and the pager. */
#include "cmd/cli/connection/profile.h"
#include "cmd/cli/connection/protect.h"
#include "cmd/cli/help/hint.h"
#include "cmd/cli/process/no_exec.h"
#include "cmd/cli/terminal/pager.h"
#include "cmd/console/console_int.h"

#include "base/memory_file.h"
#include "base/subprocess.h"
#include "base/text_file.h"
#include "output/print.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHILD_POLL_MS 20
/* Two screens; later warnings are dropped. */
#define HELD_WARNINGS_BYTES_MAX 4096

bool external_is_offered(const struct command *command)
{
	if (!command || strcmp(command->name, "console") == 0)
		return false;
	for (const struct command *const *sub = command->verbs; sub && *sub; sub++)
		if ((*sub)->opts && opt_has(*sub, "command-config"))
			return true;
	return opt_has(command, "command-config");
}

/* The settings are passed in the environment, not as options, so that a command that names another
 * cluster does not get this one's login. */
static int external_start(struct console *c, const struct shell_words *words,
			  struct subprocess_options options, struct subprocess *child,
			  struct err *err)
{
	const char **argv = arena_array(&c->scratch, words->count + 2, sizeof(*argv));
	const char *env[] = {
		arena_printf(&c->scratch, BOOTSTRAP_VARIABLE "=%s",
			     client_config_str(c->admin.config, CC_BOOTSTRAP_SERVERS)),
		arena_printf(&c->scratch, COMMAND_CONFIG_VARIABLE "=/dev/fd/%d",
			     SUBPROCESS_EXTRA_FD),
		(NO_EXEC_VARIABLE "=1"),
		c->args->is_read_only ? READ_ONLY_VARIABLE "=1" : NULL,
		NULL,
	};
	int rc;

	argv[0] = "kavka";
	memcpy(argv + 1, words->items, words->count * sizeof(*argv));
	options.argv = argv;
	options.env = env;
	options.unset_prefix = PROFILE_VARIABLE;
	options.extra_fd = memory_file(c->settings.data, c->settings.len);
	if (options.extra_fd < 0)
		return err_sys(err, -errno, "cannot store the settings for the command");
	rc = subprocess_start(child, &options, err);
	close(options.extra_fd);
	return rc;
}

/* Runs the loop until the child has exited. Ctrl-C reaches the child from the terminal. */
static int external_wait(struct console *c, pid_t pid, const char *name, struct err *err)
{
	struct out warnings;
	int status;

	out_init(&warnings, HELD_WARNINGS_BYTES_MAX);
	c->held_warnings = &warnings;
	while ((status = subprocess_try_wait(pid, NULL)) == E_AGAIN)
		if (client_sleep(c->admin.client, CHILD_POLL_MS) < 0 && c->signals.caught)
			kill(pid, SIGTERM);
	c->held_warnings = NULL;
	print_error_bytes(warnings.data, warnings.len);
	out_fini(&warnings);
	if (status != 0)
		return err_set(err, E_INTERRUPTED, "%s exited with status %d", name, status);
	return 0;
}

int external_run(struct console *c, const struct shell_words *words, struct err *err)
{
	const struct subprocess_options options = {
		.stdio = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}};
	struct subprocess child = {0};
	int rc;

	for (unsigned i = 0; i < words->count; i++)
		if (strstr(words->items[i], HINT_SECRET_PREFIX))
			return err_set(err, E_USAGE, "replace %s: variables are not expanded",
				       words->items[i]);
	prompt_suspend(c->prompt);
	rc = external_start(c, words, options, &child, err);
	if (rc == 0)
		rc = external_wait(c, child.pid, words->items[0], err);
	hold_add_rows(c, UINT16_MAX); /* their number is unknown */
	/* The command may have added partitions or subjects. */
	c->format.is_rechecked = false;
	if (strcmp(command_find(words->items[0])->name, "registry") == 0)
		topic_format_look_up(c);
	if (c->receiver.consumer)
		client_refresh(c->receiver.connection.client);
	if (c->sender.producer)
		client_refresh(c->sender.connection.client);
	return rc;
}

void external_capture(struct console *c, const struct shell_words *words, struct out *out)
{
	const struct subprocess_options options = {
		.stdio = {SUBPROCESS_NULL, SUBPROCESS_PIPE, SUBPROCESS_NULL}};
	struct subprocess child = {0};
	char block[BUFSIZ];
	ssize_t len;

	if (external_start(c, words, options, &child, NULL) < 0)
		return;
	while ((len = read(child.pipes[STDOUT_FILENO], block, sizeof(block))) > 0)
		out_bytes(out, block, (size_t)len);
	close(child.pipes[STDOUT_FILENO]);
	subprocess_wait(child.pid, NULL);
}

int external_page(struct console *c, struct str text, struct err *err)
{
	/* The shell must outlast a pager that handles Ctrl-C. PAGER=less needs -R for colors. */
	static const char script[] = "trap : INT; export LESS=\"-R $LESS\"; " PAGER_SCRIPT;
	const int fd = memory_file(text.data, text.len);
	const struct subprocess_options options = {
		.path = "/bin/sh",
		.argv = (const char *[]){"sh", "-c", script, NULL},
		.stdio = {fd, STDOUT_FILENO, STDERR_FILENO},
	};
	struct subprocess child;

	if (fd < 0)
		return err_sys(err, -errno, "cannot store the text for the pager");
	prompt_suspend(c->prompt);

	int rc = subprocess_start(&child, &options, err);

	close(fd);
	return rc < 0 ? rc : external_wait(c, child.pid, "the pager", err);
}

static int external_edit_file(struct console *c, const char *path, const char **text,
			      struct err *err)
{
	const struct subprocess_options options = {
		.path = "/bin/sh",
		.argv = (const char *[]){"sh", "-c",
					 "eval exec \"${VISUAL:-${EDITOR:-vi}}\" '\"$1\"'", "sh",
					 path, NULL},
		.stdio = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO},
	};
	struct subprocess child;
	char *edited;
	size_t len;
	int rc;

	prompt_suspend(c->prompt);
	rc = subprocess_start(&child, &options, err);
	if (rc == 0)
		rc = external_wait(c, child.pid, "the editor", err);
	if (rc < 0)
		return rc;
	rc = text_file_read(path, CONSOLE_TEXT_BYTES_MAX, &edited, &len);
	if (rc < 0)
		return err_sys(err, rc, "%s", path);
	if (strlen(edited) < len)
		rc = err_set(err, E_INVALID, "the text contains a NUL: use kavka producer --file");
	*text = arena_strndup(&c->scratch, edited, len - (len > 0 && edited[len - 1] == '\n'));
	free(edited);
	return rc;
}

int external_edit(struct console *c, const char **text, struct err *err)
{
	const char *dir = getenv("TMPDIR"), *before = *text;
	char *path =
		arena_printf(&c->scratch, "%s/kavka-record-XXXXXX", dir && *dir ? dir : "/tmp");
	int fd = mkstemp(path), rc = 0;

	if (fd < 0)
		return err_sys(err, -errno, "%s", path);
	if (dprintf(fd, "%s\n", *text) < 0)
		rc = err_sys(err, -errno, "%s", path);
	close(fd);
	if (rc == 0)
		rc = external_edit_file(c, path, text, err);
	unlink(path);
	if (rc == 0 && !**text)
		return err_set(err, E_INTERRUPTED, "the text is empty: nothing was sent");
	if (rc == 0 && strcmp(*text, before) == 0)
		return console_confirm(c, "The text is unchanged. Send it?", err);
	return rc;
}
