/* The reader of every command and connector that moves records: committed batches, as they are
 * stored. Fetching continues whenever the loop runs.
 *
 *	rc = reader_init(&r, client, &err);
 *	rc = reader_assign(&r, spans, count, &err);
 *	while (rc >= 0 && r.left_count > 0)
 *		rc = reader_next(&r, 1000, &reading, &err);
 *	reader_fini(&r);
 *
 * It detects each way in which a log may not continue what was read, before or during a run:
 *
 *	offsets were deleted	they are skipped, and counted in the reading
 *	the log was truncated	E_OFFSET_RANGE, unless options.rewinds
 *	the topic was deleted	E_AGAIN, unless there is options.recreated */
#ifndef KAVKA_TRANSFER_READER_H
#define KAVKA_TRANSFER_READER_H

#include "client/consumer/consumer.h"
#include "client/partition_index.h"

struct span {
	struct str topic;
	struct uuid topic_id;
	int32_t partition;
	int32_t leader_epoch; /* of the offset before `offset`; -1: not known */
	int64_t offset;       /* the next one to read, or an OFFSET_* until that is known */
	int64_t end_offset;   /* INT64_MAX: none */
	void *owner;
};

struct reading {
	struct span *span; /* its `offset` is already past the batch */
	/* Only its records from `first_offset` to `end_offset` count; it may have none of them.
	 * Borrowed until the next call. */
	struct batch batch;
	int64_t first_offset, end_offset;
	int32_t leader_epoch;  /* of the offset before `end_offset` */
	int64_t deleted_count; /* offsets from `first_offset` on that the log no longer has */
	int64_t rewound_count; /* offsets from there on that were read before, and truncated */
	int64_t log_start_offset, last_stable_offset;
	bool is_compacted; /* compaction has removed some of these offsets */
};

struct reader;

struct reader_options {
	bool rewinds; /* a truncated log is read on from where it diverges */
	/* From the loop: the span has restarted at the beginning of a new topic of its name. With
	 * this, a deleted topic is waited for, and a zero `topic_id` is filled in. */
	void (*recreated)(struct reader *r, const struct span *span);
	/* From the loop, ahead of the E_AGAIN for a deleted topic. May be NULL. */
	void (*deleted)(struct reader *r, const struct err *err);
	/* For reader_subscribe(): the callbacks of the group, whose `ctx` is the reader. Without a
	 * group, memory does not grow with the number of partitions. */
	const struct consumer_options *group;
};

struct reader {
	size_t left_count; /* spans that are not read to their end */
	/* After an error: the only span that it concerns, or NULL. The others can be read on. */
	struct span *failed;
	int64_t truncated_offset; /* with E_OFFSET_RANGE: where its log ends */
	struct consumer *consumer;

	/* private */
	struct reader_options options;
	struct client *client;
	struct client_watcher watcher;
	struct arena arena;
	struct partition_index index;
	struct span *spans, *last;
	size_t count;
	int64_t waited_ms;
	struct err failure; /* for the next reader_next() */
	struct span *failing;
};

/* reader_fini() is due also after an error, and is fine for a zeroed reader. */
MUST_USE int reader_init(struct reader *r, struct client *client, struct err *err);
MUST_USE int reader_init_with(struct reader *r, struct client *client,
			      const struct reader_options *options, struct err *err);
void reader_fini(struct reader *r);
/* The same without waiting for brokers. */
void reader_abandon(struct reader *r);

/* Replaces the spans, which are borrowed and updated; one for each partition at most. */
MUST_USE int reader_assign(struct reader *r, struct span *spans, size_t count, struct err *err);
/* Instead: joins the group for the topics of these spans, which are sorted by topic and have no
 * end. Their `offset` is OFFSET_NONE, and their partition paused, unless they are resumed. */
MUST_USE int reader_subscribe(struct reader *r, struct span *spans, size_t count, struct err *err);
/* Reads a partition that the group has assigned, from there on. */
void reader_resume(struct reader *r, struct span *span, int64_t offset, int32_t leader_epoch);

/* 1: a span has moved. 0: none within `timeout_ms`, or woken. E_AGAIN: a topic was deleted.
 * E_OFFSET_RANGE: a log was truncated. E_TIMEOUT, E_UNREACHABLE: spans with an end have not moved
 * for default.api.timeout.ms. And the errors of consumer_poll(). */
MUST_USE int reader_next(struct reader *r, int64_t timeout_ms, struct reading *out,
			 struct err *err);
/* Whether a deletion or a truncation has moved the span although no batch has followed.
 * reader_next() checks this for all spans when it is idle. */
bool reader_catch_up(struct reader *r, struct span *span, struct reading *out);
/* Ends a span where it is. */
void reader_finish(struct reader *r, struct span *span);
/* Makes reader_next() return; from a callback of the loop. Fine for a zeroed reader. */
void reader_wake(struct reader *r);

/* Lists the offsets of partitions at `timestamp`, such as OFFSET_END. The first partition that has
 * an error fails the call. */
MUST_USE int reader_list_offsets(struct client *client, int64_t timestamp, bool read_committed,
				 struct position *at, size_t count, struct err *err);
/* Whether the client's metadata shows that the topic of this id was deleted. */
bool reader_topic_is_gone(const struct client *client, struct str name, struct uuid id);

#endif
