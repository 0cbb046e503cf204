/* The user's pager, as a script for sh -c that reads standard input. */
#ifndef KAVKA_CMD_CLI_TERMINAL_PAGER_H
#define KAVKA_CMD_CLI_TERMINAL_PAGER_H

#define PAGER_SCRIPT \
	"if [ -n \"$PAGER\" ]; then eval \"$PAGER\"; " \
	"elif command -v less >/dev/null; then less -FRX; else cat; fi"

#endif
