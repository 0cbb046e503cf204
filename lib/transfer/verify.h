/* Compares the records of two clusters by the offset mapping of their transfer: key, value, headers
 * and timestamp of every committed record, in both directions. Nothing is written.
 *
 * Compaction and retention run on each side in their own time, so a record that only one side has
 * is no difference if the other has had a reason to remove it. Compaction has one for a tombstone
 * and for a record whose key comes again. The target may lack only what the configs of the source
 * allow to remove too. Memory is bounded: where one side lacks very many keys, the rest of the
 * other is read more than once. */
#ifndef KAVKA_TRANSFER_VERIFY_H
#define KAVKA_TRANSFER_VERIFY_H

#include "transfer/transfer.h"

enum verify_kind {
	VERIFY_EQUAL,
	VERIFY_REMOVED, /* from one side, by compaction or retention */
	/* The others are differences. */
	VERIFY_PENDING, /* not transferred yet */
	VERIFY_MISSING, /* from the target */
	VERIFY_EXTRA,   /* on the target */
	VERIFY_CHANGED,
	VERIFY_KIND_COUNT,
};

struct verify_result {
	int64_t counts[VERIFY_KIND_COUNT]; /* of records */
	/* The first difference; its offset is the target's for VERIFY_EXTRA, else the source's. */
	enum verify_kind first_kind; /* VERIFY_EQUAL: there is none */
	int32_t first_partition;
	int64_t first_offset;
	/* The source has grown since the plan, or has a pending record from the last minute. */
	bool has_producers;
};

/* After transfer_plan(), with options.from and options.to. Fills in a result for each of
 * transfer_topics(). options.progress gets the source offsets that are compared. */
MUST_USE int transfer_verify(struct transfer *t, struct verify_result *results, struct err *err);

#endif
