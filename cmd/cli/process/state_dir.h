/* The user's state directory: $XDG_STATE_HOME/kavka, or ~/.local/state/kavka. */
#ifndef KAVKA_CMD_CLI_PROCESS_STATE_DIR_H
#define KAVKA_CMD_CLI_PROCESS_STATE_DIR_H

/* Gives the path of `name` in it, or NULL if the user has no home. Creates the directories up to
 * the last slash with mode 0700; a failure shows when the file is opened. */
char *state_dir_path(const char *name);

#endif
