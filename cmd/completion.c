/* completion: prints a shell's completion script, for installations without a package. */
#include "cmd/cli/command.h"

#include "base/buf.h"
#include "base/embedded.h"
#include "output/print.h"

#include <string.h>

#define NAMES_MARK "@COMMANDS@"
#define NAMES_BYTES_MAX 65536

/* completions/SHELL.in */
extern const struct embedded_file completion_templates[];

static const struct opt completion_opts[] = {OPT_END};

static const struct example completion_examples[] = {
	{"kavka completion bash", "in ~/.bashrc: source <(kavka completion bash)"},
	{"kavka completion zsh", "the same in ~/.zshrc, after compinit"},
	{"kavka completion fish", "in config.fish: kavka completion fish | source"},
	{0},
};

static const char *template_shell(struct arena *arena, const struct embedded_file *template)
{
	return arena_strndup(arena, template->path, strcspn(template->path, "."));
}

static void template_print(const char *text, const char *shell)
{
	struct out names;

	out_init(&names, NAMES_BYTES_MAX);
	complete_write(&names, shell);
	for (const char *mark = strstr(text, NAMES_MARK); mark; mark = strstr(text, NAMES_MARK)) {
		print_bytes(text, (size_t)(mark - text));
		print_bytes(names.data, names.len);
		text = mark + strlen(NAMES_MARK);
	}
	print_bytes(text, strlen(text));
	out_fini(&names);
}

static int completion_run(struct run *run, void *args UNUSED)
{
	const char *shell = run->word_count == 1 ? run->words[0] : "";
	struct err err = {0};

	for (const struct embedded_file *file = completion_templates; file->path; file++) {
		if (strcmp(shell, template_shell(&run->arena, file)) == 0) {
			template_print((const char *)file->data, shell);
			return EXIT_OK;
		}
	}
	err_set(&err, E_USAGE, "specify one shell: bash, zsh or fish");
	return help_usage(run, &err);
}

static void completion_offer_shells(struct arena *arena,
				    void (*offer)(void *ctx, const char *word, const char *text),
				    void *ctx)
{
	for (const struct embedded_file *file = completion_templates; file->path; file++)
		offer(ctx, template_shell(arena, file), NULL);
}

const struct command cmd_completion = {
	.name = "completion",
	.summary = "print the completion script for a shell",
	.section = SECTION_GENERAL,
	.examples = completion_examples,
	.words = "bash|zsh|fish",
	.offer_words = completion_offer_shells,
	.opts = completion_opts,
	.args_size = 1,
	.run = completion_run,
};
