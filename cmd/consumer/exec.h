/* --exec: runs a command for each record, at least once.
 *
 * A poll hands out one record, which stays pending until its command has succeeded or its dead
 * letter is acknowledged. The loop runs meanwhile: it sends heartbeats, and commits the positions
 * up to the pending record, so no command waits for a round trip. A rebalance waits for the running
 * command, which keeps a partition's commands from overlapping. Only a member that the group has
 * evicted terminates its command. */
#ifndef KAVKA_CMD_CONSUMER_EXEC_H
#define KAVKA_CMD_CONSUMER_EXEC_H

#include "cmd/consumer/consumer_int.h"

/* The rules between options. 0 or E_USAGE. */
MUST_USE int exec_check(const struct run *run, struct consumer_args *args, struct err *err);
MUST_USE int exec_configure(struct client_config *config, const struct consumer_plan *plan,
			    struct err *err);
/* The context of the options is the struct consuming. */
void exec_set_options(struct consumer_options *options, const struct consumer_plan *plan);

/* After signals_start(). Sets k->exec, also if it fails. */
MUST_USE int exec_open(struct consuming *k, struct err *err);
void exec_close(struct exec *x); /* NULL is fine */

/* Renders the selector's results for a record as the next command's input. Errors as
 * formatter_print(). */
MUST_USE int exec_prepare(struct exec *x, const struct record_view *results, int count,
			  struct err *err);
/* Runs the command for the prepared record or, if `undecodable` says why there is none, writes the
 * dead letter. RECORD_DONE, RECORD_RETURNED, E_INTERRUPTED, or an error that names the record. */
MUST_USE int exec_process(struct exec *x, const struct record_view *v,
			  const struct err *undecodable, struct err *err);

#endif
