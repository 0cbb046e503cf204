/* Inside `cat`: its options, the partitions it reads, and transactions as their markers tell. */
#ifndef KAVKA_CMD_CAT_INT_H
#define KAVKA_CMD_CAT_INT_H

#include "cmd/cli/command.h"
#include "cmd/cli/output.h"
#include "cmd/cli/records/decoding.h"
#include "cmd/cli/records/walk.h"

#include "backup/store.h"
#include "range/place.h"
#include "tiered/tiered.h"
#include "wire/segment_file.h"

struct cat_args {
	struct opt_list topics;
	const char *topic_id, *broker_config;
	int64_t partition;
	const char *offset, *since, *until, *isolation_level;
	int64_t max_messages;
	const char *form; /* --output */
	struct selection_args selection;
	struct formatter_args formatter;
	struct registry_args registry;
	bool json, exact_times;
};

/* A partition's directory, or its objects. */
struct cat_partition {
	const char *path;
	const char *topic;
	int32_t number;
	int64_t log_start; /* of the checkpoint beside it; 0: none */
	bool is_stray;     /* no broker appends to it or has it in a checkpoint */
	/* In a backup, whose manifest lists the segments and their sizes; else NULL. */
	const struct store *store;
	const struct backup_partition *stored;
	/* In the store of tiered storage; else NULL. */
	struct tiered_store *tiered;
	struct uuid topic_id;
};

struct cat_backup {
	struct env env; /* of a directory or a bucket */
	struct store store;
};

/* The partitions to print, and the stores that they are in. */
struct cat_dirs {
	struct cat_partition *items;
	size_t count, cap;
	/* Each has room for one per operand. */
	struct cat_backup *backups;
	struct tiered_store **tiered;
	size_t backup_count, tiered_count;
};

/* One run. */
struct cat {
	struct run *run;
	struct cat_args *args;
	struct decoding decoding;
	struct compressor *compressor;
	struct place from, until;
	struct time_window times;
	struct uuid topic_id; /* of --topic-id */
	bool is_committed;  /* read_committed */
	int64_t left_count; /* records still to be printed, < 0: no bound */
	uint64_t printed_count;
	int problem; /* the last error of a part that was left out */
};

/* A transaction that was aborted, or one that has not ended. */
struct cat_txn {
	int64_t producer_id;
	int64_t first_offset, last_offset; /* last: the marker's */
};

struct cat_txns {
	struct cat_txn *aborted; /* by producer and first offset */
	size_t aborted_count, aborted_cap;
	struct cat_txn *open;
	size_t open_count, open_cap;
};

void cat_txns_fini(struct cat_txns *t);
/* Takes note of a batch: in the log's order, control batches with their data. */
void cat_txns_add(struct cat_txns *t, const struct batch *b);
/* The same for a transaction that an index lists. */
void cat_txns_add_aborted(struct cat_txns *t, struct cat_txn txn);
/* Counts the open transactions as aborted. */
void cat_txns_abort_open(struct cat_txns *t);
/* When all are there, before cat_txns_has_aborted(). */
void cat_txns_close(struct cat_txns *t);
bool cat_txns_has_aborted(const struct cat_txns *t, const struct batch *b);

/* ---- cat.c ---- */

bool cat_wants_topic(const struct cat *c, const char *topic);
/* Adds the partition if the options select it. */
void cat_dirs_add(struct cat *c, struct cat_dirs *dirs, const struct cat_partition *p);

/* ---- cat_partition.c ---- */

/* The reading of one partition. */
struct cat_read {
	struct cat *c;
	const struct cat_partition *p;
	const char **paths; /* of its local segments, in the order of their offsets */
	size_t path_count, path_cap;
	struct cat_txns txns;
	bool needs_txns;       /* they are read from `paths` at the first transactional batch */
	int64_t stable_offset; /* from which the outcome of a transaction is unknown */
	bool has_skipped_unstable;
	int64_t from, end;     /* offsets to print: from <= offset < end */
	int64_t segment_end;   /* the offset from which the current segment does not count */
	bool seeks_time;       /* no record has reached the time of --offset yet */
	int32_t streak_count;  /* for time_window_is_passed() */
	bool is_done;
};

/* Applies --offset and --until to a log. Times are compared while reading; see range/bounds.h. */
void cat_read_bound(struct cat_read *r, int64_t log_start, int64_t log_end);
/* Prints the error of a part that is left out, and keeps it in c->problem. */
void cat_report(struct cat *c, const struct err *err);
/* Prints the records from f->pos on. `is_active`: a broker may be appending to the file. `cause`,
 * unless NULL, explains an -EIO of the file. */
void cat_read_file(struct cat_read *r, struct segment_file *f, bool is_active,
		   const struct err *cause);
/* Prints the partition's records. Parts that cannot be read are told on stderr and left out, the
 * error goes to c->problem. */
void cat_partition(struct cat *c, const struct cat_partition *p);

/* ---- cat_output.c ---- */

void cat_output_start(void);
/* formatter_print() and print_flush(), but a signal takes effect only after them. Flush before
 * writing to stderr, which would flush too. */
MUST_USE int cat_print(struct cat *c, const struct record_view *v, struct err *err);
void cat_flush(void);

/* ---- cat_tiered.c ---- */

/* Adds the selected partitions of the store. An ambiguous topic name is reported and left out. */
MUST_USE int cat_tiered_collect(struct cat *c, struct cat_dirs *dirs, struct tiered_store *store,
				struct err *err);
/* As cat_partition(). */
void cat_tiered_partition(struct cat *c, const struct cat_partition *p);

#endif
