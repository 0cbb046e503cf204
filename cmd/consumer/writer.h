/* Writes the output that print.h has buffered from the client's event loop, so that a slow reader
 * of stdout delays neither heartbeats nor rebalances. */
#ifndef KAVKA_CMD_CONSUMER_WRITER_H
#define KAVKA_CMD_CONSUMER_WRITER_H

#include "base/libuv.h"
#include "client/consumer/consumer.h"

struct writer {
	bool is_async; /* else stdout cannot be polled, and writes block */
	bool is_gone;  /* the reader has closed its end */

	/* private */
	struct client *client;
	struct consumer *consumer;
	uv_poll_t poll;
	int fd, flags, events;
	bool is_half_closed; /* stdout is a socket whose peer sends no more */
	size_t held_max;     /* of writer_wait() */
};

/* The consumer is woken when a write fails or the reader exits. `w` must outlive the client. */
void writer_start(struct writer *w, struct client *client, struct consumer *consumer);
/* Returns to blocking writes. May be repeated. */
void writer_stop(struct writer *w);
/* Writes what stdout accepts now, and the rest from the loop. */
void writer_push(struct writer *w);
/* Runs the loop until at most `held_max` bytes are buffered, or stdout has failed. 0 or
 * E_INTERRUPTED. */
MUST_USE int writer_wait(struct writer *w, size_t held_max, struct err *err);

/* Whether stdout is a pipe, socket or terminal that nobody reads any more. */
bool writer_reader_is_gone(void);
/* The bytes that the reader of a pipe has not taken, which only Linux reports; else 0. */
int writer_unread_bytes(void);
/* Gives the reader of a pipe a moment to take the rest, and to exit if it is going to, which sets
 * `is_gone`. */
void writer_await_reader(struct writer *w);

#endif
