/* Under kavka's names, an authorization error is followed by the operation and the resource that
 * were denied (client/denials.h). A message that states them itself, with the words
 * "not authorized to" in lower case or "missing ACLs", gets no hint. Main thread only. */
#ifndef KAVKA_CMD_CLI_CONNECTION_DENIAL_HINT_H
#define KAVKA_CMD_CLI_CONNECTION_DENIAL_HINT_H

#include "cmd/cli/command.h"

/* Forgets all earlier denials. */
void denial_hint_reset(const struct run *run);
/* Called for each error that is reported. */
void denial_hint_note(const struct err *err);
/* Called when the command ends. Resets. */
void denial_hint_print(const struct run *run, int exit_code);

#endif
