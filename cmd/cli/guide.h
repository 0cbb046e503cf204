/* What the help of a command begins with, and the order of its options: what people do most often
 * comes first. */
#ifndef KAVKA_CMD_CLI_GUIDE_H
#define KAVKA_CMD_CLI_GUIDE_H

#include "cmd/cli/command.h"

#define GUIDE_EXAMPLES_MAX 3
#define GUIDE_TASKS_MAX 8

struct guide_example {
	const char *line; /* as it is typed; NULL: none */
	const char *what;
};

struct guide_task {
	const char *title;
	const char *options; /* long names, separated by blanks, the most used first */
};

struct guide {
	const char *command;
	struct guide_example examples[GUIDE_EXAMPLES_MAX];
	struct guide_task tasks[GUIDE_TASKS_MAX];
};

/* All of them; the last one has no command. */
extern const struct guide guides[];

/* What all commands share, behind their own tasks. */
extern const struct guide_task guide_shared[];

/* NULL: the command has none, as subcommands. */
const struct guide *guide_find(const struct command *command);

#endif
