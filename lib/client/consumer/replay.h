/* Replays a topic from its beginning into state that the caller keeps, and follows it.
 *
 *	rc = replay_open(&replay, client, &options, &err);
 *	rc = replay_catch_up(&replay, timeout_ms, &err);
 *	for (;;) {
 *		client_wait(...);		// until replay_is_readable(&replay), among others
 *		rc = replay_drain(&replay, &err);
 *	}
 *
 * Records reach the caller only from within these functions, which run the client's loop and are
 * not for callbacks. Errors are those of consumer_poll() and of `apply`; a replay stays usable
 * after one. Client role: CLIENT_CONSUMER. Source: KafkaBasedLog.java. */
#ifndef KAVKA_CLIENT_CONSUMER_REPLAY_H
#define KAVKA_CLIENT_CONSUMER_REPLAY_H

#include "client/consumer/consumer.h"

struct replay_options {
	struct str topic; /* borrowed until replay_close() */
	size_t partition_count;
	/* Borrows the records, which are never less than a whole batch. */
	int (*apply)(void *ctx, const struct record *records, size_t count, struct err *err);
	void *ctx;
};

struct replay {
	struct replay_options options;
	struct client *client;
	struct consumer *consumer;
	struct position *ends;  /* by partition: the offsets that replay_catch_up() last read to */
	uint64_t drained_bytes; /* the consumer's fetch_bytes when it last had nothing left */
};

/* replay_close() is also due after a failure. It accepts a zeroed replay. */
MUST_USE int replay_open(struct replay *r, struct client *client,
			 const struct replay_options *options, struct err *err);
void replay_close(struct replay *r);

/* Applies everything that was written before the call, waiting for transactions that are open now
 * if the client is read_committed. E_TIMEOUT after `stall_ms` without progress (< 0: never), so
 * that a topic of any size loads. */
MUST_USE int replay_catch_up(struct replay *r, int64_t stall_ms, struct err *err);
/* Applies what has arrived, without waiting for more. */
MUST_USE int replay_drain(struct replay *r, struct err *err);
/* Whether replay_drain() may have something to apply. Also for callbacks. */
bool replay_is_readable(const struct replay *r);
/* The offset of the next record to apply; negative until it is known. */
int64_t replay_position(const struct replay *r, int32_t partition);

#endif
