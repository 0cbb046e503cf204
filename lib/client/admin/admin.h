/* Calls that a command needs and that go to several brokers, or differ between versions. All of
 * them wait; results are in `arena`. Requests to one place are made with client_call() itself. */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_H
#define KAVKA_CLIENT_ADMIN_ADMIN_H

#include "client/admin/admin_batch.h"
#include "client/consumer/consumer.h"

/* A Metadata request for these topics that creates none. NULL `names`: for all topics. */
struct metadata_request *admin_metadata_request(struct arena *arena, const struct str *names,
						size_t count);

/* Metadata of the topics (count 0 with names NULL: of all), fresh, without creating any. At
 * version 4 or above. Topic errors are in the response. */
MUST_USE int admin_metadata(struct client *c, const struct str *names, size_t count,
			    struct arena *arena, struct metadata_response **out, struct err *err);

/* Calls one API on every broker of the cluster at once. `calls` (*count of them, in `arena`, each
 * with its rc) must be given to call_fini() one by one. */
MUST_USE int admin_every_broker(struct client *c, int16_t api_key, const void *request,
				struct arena *arena, struct call **calls, size_t *count,
				struct err *err);

/* The result of a finished call: its error, or its response, copied to `arena`. */
MUST_USE int admin_response(const struct call *call, struct arena *arena, void **out,
			    struct err *err);

/* One request for each of many items, pipelined, with a bounded number outstanding. */
struct admin_each {
	size_t count;
	/* Fills in the call as for client_call_all(). False: the item needs no request. */
	bool (*make)(void *ctx, size_t index, struct call *call);
	/* Borrows the finished call, in the order of the items; it may wait. An error ends the
	 * run, though requests for some later items have been sent. */
	int (*take)(void *ctx, size_t index, const struct call *call, struct err *err);
	void *ctx;
};
/* 0, E_INTERRUPTED, or the error of `take`. */
MUST_USE int admin_call_each(struct client *c, const struct admin_each *each, struct err *err);

#define OFFSET_MAX_TIMESTAMP (-3)
#define OFFSET_EARLIEST_LOCAL (-4)

/* ListOffsets for many partitions, by their leaders, with retries. positions[i].offset: a
 * timestamp in ms, or OFFSET_BEGINNING, OFFSET_END, or another special timestamp (-3 the record
 * with the highest timestamp, -4 earliest local, -5 latest tiered). On return: the offset (-1: no
 * record at or after that time) and leader_epoch; `error` for what failed for good (offset
 * OFFSET_NONE). `timestamps` (may be NULL) gets those of the records found, or -1. */
MUST_USE int admin_offsets(struct client *c, struct position *positions, size_t count,
			   bool read_committed, int64_t *timestamps, struct err *err);
/* The same with the patience of a batch, skipping positions that have an `error`. If the batch
 * fails fast, an unavailable leader is an error of its partitions only. */
MUST_USE int admin_batch_offsets(struct admin_batch *b, struct position *positions, size_t count,
				 bool read_committed, int64_t *timestamps, struct err *err);
/* Gives 2 * count positions with which those two look up, in one round trip, where the logs of the
 * partitions start (the first half) and end (the second). */
struct position *admin_log_bounds(struct arena *a, const struct position *partitions, size_t count);

/* Sets "DOING: NAME: text" for a code from a response, E_KAFKA, err->kafka_error. `message` is the
 * broker's own text (null: the table's). */
int admin_error(struct err *err, int kafka_error, struct str message, const char *fmt, ...)
	PRINTF_LIKE(4, 5);

#endif
