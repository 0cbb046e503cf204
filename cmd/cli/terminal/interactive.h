/* Whether to add what only a person needs: progress, hints or an undo.
 *
 * `ssh -t` and `docker exec -t` give a script one terminal for both streams, so a terminal that
 * receives JSON counts as a pipe. Confirmations (confirm.h) do not depend on this. */
#ifndef KAVKA_CMD_CLI_TERMINAL_INTERACTIVE_H
#define KAVKA_CMD_CLI_TERMINAL_INTERACTIVE_H

#include <stdbool.h>

/* Set by the frame for --json and --output json. */
void interactive_set_json(bool is_json);

bool interactive_stdout(void);
/* False with --quiet. */
bool interactive_stderr(void);

#endif
