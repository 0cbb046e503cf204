/* The groups of `topics count`: how many records have each combination of --by values, and the sum
 * of --sum over them.
 *
 *	rc = aggregate_init(&t, &options, &err);
 *	rc = aggregate_add(&t, &view, &err);		// for each record
 *	aggregate_finish(&t, top_count);
 *	aggregate_cells(&t, t.rows[i], cells, arena);	// for i < t.row_count
 *	aggregate_fini(&t);
 *
 * A record counts once for each result of an expression, so not at all if there is none. */
#ifndef KAVKA_CMD_TOPICS_AGGREGATE_H
#define KAVKA_CMD_TOPICS_AGGREGATE_H

#include "base/map.h"
#include "json/sum.h"
#include "selector/jq_columns.h"

#define AGGREGATE_BY_WORDS "key partition topic minute hour day"

/* What one --by groups by. */
struct dimension {
	const char *text; /* as it was typed */
	enum { BY_KEY, BY_PARTITION, BY_TOPIC, BY_TIME, BY_HEADER, BY_EXPRESSION } kind;
	const struct jq_column *column; /* BY_EXPRESSION */
	struct str header;              /* BY_HEADER */
	/* BY_TIME: the length of a period on the local clock, and the period of the last record. */
	int64_t unit_ms, last_minute, last_start_ms;
};

struct aggregate_group {
	struct map_node node; /* its key is the encoded cells, which follow the struct */
	int64_t record_count;
	int64_t unsummed_count; /* records for which --sum gave no number */
	struct json_sum sum;
};

struct aggregate_options {
	const char *const *by; /* at least one */
	size_t by_count;
	const char *sum;      /* NULL: none */
	struct jq_options jq; /* without an expression */
	bool is_readable;     /* headers as field_header_text() gives them */
	size_t memory_bytes_max;
};

struct aggregate {
	struct dimension *dimensions;
	size_t dimension_count;
	const struct jq_column *sum; /* NULL: none */
	int64_t record_count, unsummed_count;
	struct aggregate_group **rows; /* after aggregate_finish() */
	size_t row_count;

	/* private */
	struct aggregate_options options;
	struct jq_columns *columns;
	struct arena arena;
	struct map groups;
	struct out key;
};

/* Borrows what the options point to. Errors as jq_program_new(). */
MUST_USE int aggregate_init(struct aggregate *t, const struct aggregate_options *options,
			    struct err *err);
/* Also after a failed aggregate_init(), or if it is zeroed. */
void aggregate_fini(struct aggregate *t);

/* E_TOO_LARGE once aggregate_is_full(), E_CLOSED if the expressions do not go together,
 * or an error of jq_columns_run(). */
MUST_USE int aggregate_add(struct aggregate *t, const struct record_view *v, struct err *err);

/* Whether the groups exceed the memory limit. */
bool aggregate_is_full(const struct aggregate *t);

/* Whether all records of a partition belong to one group, whatever they contain. */
bool aggregate_is_by_partition(const struct aggregate *t);
/* If so: adds to that group records that need no sum. With a count of 0, the group is listed even
 * if it stays empty. */
void aggregate_add_partition(struct aggregate *t, struct str topic, int32_t partition,
			     int64_t record_count);

/* Sets `rows` to the `top_count` largest groups: by their sum if there is one, and else by their
 * records. They are ordered by their times, and then largest first. */
void aggregate_finish(struct aggregate *t, size_t top_count);

/* Sets a cell for each dimension. They borrow the group, or are in `arena`. */
void aggregate_cells(const struct aggregate *t, const struct aggregate_group *g, struct cell *cells,
		     struct arena *arena);

/* Whether the group has a sum: it is empty, or one of its records had a number. */
static inline bool aggregate_group_has_sum(const struct aggregate_group *g)
{
	return g->record_count == 0 || g->unsummed_count < g->record_count;
}

/* ---- aggregate_print.c ----------------------------------------------------------------------- */

/* These print the rows. A table has bars on a terminal. */
void aggregate_print_table(const struct aggregate *t, bool is_partial);
void aggregate_print_json(const struct aggregate *t, bool is_partial);
void aggregate_print_csv(const struct aggregate *t);

#endif
