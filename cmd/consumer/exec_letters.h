/* The producer of --dead-letter. It shares the consumer's loop, so heartbeats continue while it
 * waits, and it connects at the first letter. */
#ifndef KAVKA_CMD_CONSUMER_EXEC_LETTERS_H
#define KAVKA_CMD_CONSUMER_EXEC_LETTERS_H

#include "cmd/consumer/consumer_int.h"

struct exec_letters {
	struct connection connection;
	struct producer *producer;
	const char *topic, *group;
};

/* `l` must be zeroed. Waits for the brokers, to warn of a topic that is missing. From here on,
 * k->signals also interrupts exec_letters_send(). */
MUST_USE int exec_letters_open(struct exec_letters *l, struct consuming *k, struct err *err);
/* Also after a failed exec_letters_open(), or without one. */
void exec_letters_close(struct exec_letters *l);

/* Returns once all in-sync replicas have the stored key, value and headers of the record. */
MUST_USE int exec_letters_send(struct exec_letters *l, const struct record_view *v,
			       const char *reason, struct arena *arena, struct err *err);

#endif
