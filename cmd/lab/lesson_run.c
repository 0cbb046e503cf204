/* Runs a lesson's commands as child processes. Their input and captured output are in-memory files,
 * because a pipe would have to be serviced while the child runs. */
#include "cmd/lab/lesson_int.h"

#include "base/memory_file.h"
#include "output/print.h"
#include "selector/jq_program.h"

#include <errno.h>
#include <signal.h>
#include <unistd.h>

/* The time limit of a command whose output is captured. */
#define COLLECT_SECONDS_MAX 60
#define COLLECT_BYTES_MAX (16 << 20)

int lesson_run_start(const struct lesson_line *line, struct subprocess_options options,
		     struct subprocess *out, struct err *err)
{
	/* An HTTP proxy could not reach the lab's schema registry. */
	const char *env[] = {"no_proxy=" LAB_HOST, JQ_SANDBOX_VARIABLE "=1", line->variable, NULL};
	int input_fd = -1, rc;

	options.argv = line->argv;
	options.env = env;
	options.dir = line->dir;
	if (line->is_foreign)
		options.path = line->argv[0];
	/* libpq's variables, such as PGHOSTADDR and PGSSLMODE, are for the user's own servers. */
	if (line->dir)
		options.unset_prefix = "PG";
	if (!str_is_null(line->input)) {
		input_fd = memory_file(line->input.data, line->input.len);
		options.stdio[STDIN_FILENO] = input_fd;
	}
	rc = subprocess_start(out, &options, err);
	if (input_fd >= 0)
		close(input_fd);
	return rc;
}

static int run_to_end(const struct lesson_line *line, struct subprocess_options options,
		      struct err *err)
{
	struct subprocess child;
	int rc = lesson_run_start(line, options, &child, err);

	if (rc < 0)
		return rc;
	return subprocess_wait(child.pid, NULL);
}

/* Other programs do not escape what a lesson makes them print. */
static int run_escaped(const struct lesson_line *line, struct err *err)
{
	struct lesson_output output;
	struct arena a;
	int rc;

	arena_init(&a);
	rc = lesson_run_collect(line, &a, &output, err);
	if (rc == 0) {
		print_lines(output.text);
		print_flush();
		print_error_lines(output.error);
		rc = output.exit;
	}
	arena_fini(&a);
	return rc;
}

int lesson_run_here(const struct lesson_line *line)
{
	const struct subprocess_options options = {
		.stdio = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO},
	};
	struct sigaction ignored = {.sa_handler = SIG_IGN}, before;
	struct err err = {0};
	int rc;

	/* Ctrl-C is for the command. */
	sigaction(SIGINT, &ignored, &before);
	if (line->is_foreign)
		rc = run_escaped(line, &err);
	else
		rc = run_to_end(line, options, &err);
	sigaction(SIGINT, &before, NULL);
	if (rc >= 0)
		return rc;
	print_error("%s\n", err_message(&err));
	return EXIT_FAILED;
}

static struct str file_text(int fd, struct arena *a)
{
	off_t size = MIN(lseek(fd, 0, SEEK_END), COLLECT_BYTES_MAX);
	char *data = arena_zalloc(a, (size_t)MAX(size, 0) + 1);
	ssize_t len = pread(fd, data, (size_t)MAX(size, 0), 0);

	return (struct str){data, len > 0 ? (size_t)len : 0};
}

int lesson_run_collect(const struct lesson_line *line, struct arena *a, struct lesson_output *out,
		       struct err *err)
{
	int text_fd = memory_file(NULL, 0), error_fd = memory_file(NULL, 0);
	const struct subprocess_options options = {
		.stdio = {SUBPROCESS_NULL, text_fd, error_fd},
		.alarm_s = COLLECT_SECONDS_MAX,
	};
	int rc;

	if (text_fd < 0 || error_fd < 0)
		rc = err_sys(err, -errno, "cannot capture the command's output");
	else
		rc = run_to_end(line, options, err);
	*out = (struct lesson_output){.exit = rc};
	if (rc >= 0) {
		out->text = file_text(text_fd, a);
		out->error = file_text(error_fd, a);
	}
	if (text_fd >= 0)
		close(text_fd);
	if (error_fd >= 0)
		close(error_fd);
	if (rc == 128 + SIGALRM)
		return err_set(err, E_TIMEOUT, "the command timed out after %d s",
			       COLLECT_SECONDS_MAX);
	return MIN(rc, 0);
}
