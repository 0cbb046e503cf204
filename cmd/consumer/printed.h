/* What of the records that were handed out has left this process. stdout is written in blocks, and
 * its reader may be slow, or go away in the middle of a block. A group commits only what was
 * written out whole. When partitions are given up, the run is stopped or the reader is gone, the
 * other records are handed back to the caller. */
#ifndef KAVKA_CMD_CONSUMER_PRINTED_H
#define KAVKA_CMD_CONSUMER_PRINTED_H

#include "range/partition_key.h"

struct printed_part {
	struct partition_key key;
	uint64_t scan_number;  /* of the last pass that found a record that has not left, */
	int64_t undone_offset; /* and the lowest offset of such a record */
};

struct printed_record {
	uint64_t begin, end; /* its bytes of the output */
	int64_t offset;
	struct printed_part *part;
	bool is_counted; /* it was printed, not passed over */
};

struct printed {
	struct printed_record *records; /* in the order of the output; some may have left */
	size_t count, cap;
	struct map parts;          /* struct printed_part */
	struct printed_part *part; /* of the batch at hand */
	uint64_t begin;            /* where the next record begins */
	uint64_t scan_number;      /* counts the passes over `records` */
	uint64_t scan_written;     /* print_written() at the last one, */
	size_t scan_count;         /* and the records that it left */
};

typedef void printed_fn(void *ctx, const struct printed_record *record);

void printed_fini(struct printed *p);
/* The records that follow are of this partition. */
void printed_begin(struct printed *p, struct str topic, int32_t partition);
/* The record at this offset was handed to print.h. */
void printed_add(struct printed *p, int64_t offset, bool is_counted);
/* The lowest offset of the partition that has not left whole; INT64_MAX: all have. */
int64_t printed_undone(struct printed *p, struct str topic, int32_t partition);
/* Drops the records of which nothing has left, and calls `dropped` for each. A record that has left
 * in part is completed, and is undone until then. */
void printed_settle(struct printed *p, printed_fn *dropped, void *ctx);
/* Writes out what is held, and waits for that. 0, or the -errno of print_flush(): then `lost` was
 * called for each record that has not left whole. */
int printed_flush(struct printed *p, printed_fn *lost, void *ctx);

#endif
