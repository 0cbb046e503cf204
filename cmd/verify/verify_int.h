/* Inside `verify`: events, one JSON object a line, that begin with the time and their name. */
#ifndef KAVKA_CMD_VERIFY_INT_H
#define KAVKA_CMD_VERIFY_INT_H

#include "cmd/cli/command.h"

#include "client/consumer/consumer.h"
#include "output/json_out.h"

extern const struct command cmd_verify_produce, cmd_verify_consume, cmd_verify_share;

/* {"timestamp":...,"name":NAME; the caller adds members. */
void event_open(struct json_out *j, const char *name);
/* Ends the line and writes it out: whoever reads these lines acts upon them. */
void event_close(struct json_out *j);
/* One without members. */
void event(const char *name);
void event_record(const struct consumer_batch *batch, const struct record *r);
/* What ended consuming: under Apache's name in a line of the log, on stderr. Returns the exit
 * code. */
int event_failure(const struct run *run, const char *class_name, const char *who,
		  const struct err *err);

#endif
