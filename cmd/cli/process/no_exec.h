/* If this variable is set, `kavka consumer` refuses --exec. For a parent that passes on a command
 * line without parsing it. */
#ifndef KAVKA_CMD_CLI_PROCESS_NO_EXEC_H
#define KAVKA_CMD_CLI_PROCESS_NO_EXEC_H

#define NO_EXEC_VARIABLE "KAVKA_NO_EXEC"

#endif
