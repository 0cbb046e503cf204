/* --exec: runs a command for each record, or each batch of records, at least once.
 *
 * A poll hands out no more records than the next command takes. They stay pending until it has
 * succeeded or their dead letter is acknowledged. The loop runs meanwhile: it sends heartbeats, and
 * commits the positions up to the pending records, so no command waits for a round trip. A
 * rebalance discards a batch that is still being collected, but waits for a running command, which
 * keeps a partition's commands from overlapping. Only a member that the group has evicted
 * terminates its command. Pending records are part of k->count until they are returned. */
#ifndef KAVKA_CMD_CONSUMER_EXEC_H
#define KAVKA_CMD_CONSUMER_EXEC_H

#include "cmd/consumer/consumer_int.h"

/* The rules between options. 0 or E_USAGE. */
MUST_USE int exec_check(const struct run *run, struct consumer_args *args, struct err *err);
/* The same for the parsed --format, which may be NULL. */
MUST_USE int exec_check_format(const struct consumer_args *args, const struct template *format,
			       struct err *err);
MUST_USE int exec_configure(struct client_config *config, const struct consumer_plan *plan,
			    struct err *err);
/* The context of the options is the struct consuming. */
void exec_set_options(struct consumer_options *options, const struct consumer_plan *plan);

/* After signals_start(). Sets k->exec, also if it fails. */
MUST_USE int exec_open(struct consuming *k, struct err *err);
void exec_close(struct exec *x); /* NULL is fine */

/* Appends the selector's results for a record to the next command's input. E_MALFORMED if --jq has
 * turned the value into null, E_CLOSED if it needs a format; others as exec_batch_format(). */
MUST_USE int exec_prepare(struct exec *x, const struct record_view *results, int count,
			  struct err *err);
/* Runs the command for the prepared record or, if `undecodable` says why there is none, writes the
 * dead letter. RECORD_DONE, RECORD_RETURNED, E_INTERRUPTED, or an error that names the record.
 * With --batch, only adds the record to the batch. */
MUST_USE int exec_process(struct exec *x, const struct record_view *v,
			  const struct err *undecodable, struct err *err);

/* How soon exec_flush() is due; -1 if no record is pending, or `x` is NULL. */
int64_t exec_wait_ms(const struct exec *x);
/* Between polls: runs the command for the batch, if there is one. If a rebalance returns its
 * records instead, clears k->is_done. 0, or an error as of exec_process(). NULL is fine. */
MUST_USE int exec_flush(struct exec *x, struct err *err);

#endif
