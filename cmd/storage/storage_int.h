/* Inside of `kavka storage`: storage.c (the command, format and info) and storage_recover.c
 * (export-metadata and recover-quorum). */
#ifndef KAVKA_CMD_STORAGE_INT_H
#define KAVKA_CMD_STORAGE_INT_H

#include "cmd/cli/command.h"

#include "config/config.h"

/* A shared option row, for a command whose arguments have a `config` field. */
#define OPT_CONFIG \
	{"config", \
	 OPT_STRING, \
	 AT(config), \
	 .arg = "file", \
	 .brief = 'c', \
	 .flags = OPT_REQUIRED, \
	 .complete = COMPLETE_FILE, \
	 .help = "The broker's properties file."}

extern const struct command storage_export_command, storage_recover_command;

MUST_USE int storage_load(const char *path, struct config **config, struct err *err);
/* Connects to find out. */
bool controller_is_running(const char *host, int port);

#endif
