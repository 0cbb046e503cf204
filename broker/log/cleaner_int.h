/* Inside the cleaner: what the shard (cleaner.c) and the thread that works (clean_round.c) share.
 */
#ifndef KAVKA_BROKER_LOG_CLEANER_INT_H
#define KAVKA_BROKER_LOG_CLEANER_INT_H

#include "log/clean_txns.h"
#include "log/cleaner.h"
#include "log/key_map.h"
#include "log/log_int.h"

#include <stdatomic.h>

/* What comes next; a thread of the pool does it, but for the two that the shard does. */
enum cleaner_phase {
	CLEANER_IDLE,
	CLEANER_MAPPING,  /* which keys are there */
	CLEANER_COPYING,  /* what stays of a group of segments */
	CLEANER_WRITTEN,  /* shard: the copy gets a name that counts (.swap) */
	CLEANER_NAMED,    /* that name goes to the disk; shard: the group is replaced */
	CLEANER_REPLACED, /* that goes to the disk, too; then the next group */
	CLEANER_OVER,     /* shard: the log hears of it */
};

struct cleaner {
	/* the shard's */
	struct env *env;
	struct cleaner_options options;
	struct cleaner_stats stats;
	struct log *log; /* NULL: no round, or the log was closed meanwhile */
	struct env_work work;
	bool is_busy;                  /* a step is under way: the round is the other thread's */
	bool is_freed;                 /* meanwhile */
	bool is_named;                 /* files of `out` end in .swap */
	enum cleaner_phase step_phase; /* at the start of the last step */
	int result;                    /* of that */
	/* Set by the shard while a step is under way. Where the log was there may soon be another
	 * one: the step ends, and makes no file there any more. */
	atomic_bool is_given_up;
	/* the round */
	enum cleaner_phase phase;
	struct cleaner_stats step_stats;
	size_t bytes_max;
	struct log_pool *pool; /* its own, for files, codecs and scratch */
	struct log *view;      /* the log as it was at the start */
	struct key_map map;
	struct clean_txns txns;
	bool has_txns;
	int64_t now_ms; /* of the round's start */
	int64_t first_dirty, first_uncleanable;
	int64_t mapped_end; /* offsets below are in the map */
	/* walking */
	struct batch_scan scan;
	bool is_scanning;
	size_t index;        /* of the segment at hand */
	int64_t next_offset; /* after the batch that was scanned last */
	/* copying */
	size_t group_first, group_limit; /* the segments that become one */
	struct segment *out;
	struct out pending; /* batches to be written */
	int64_t pending_pos;
	int64_t source_mtime_ms;
	bool *keeps; /* of the records of the batch at hand */
	size_t keeps_cap;
};

/* The next step, on any thread: about c->bytes_max of log, up to what the shard has to do. */
MUST_USE int clean_round_step(struct cleaner *c);

#endif
