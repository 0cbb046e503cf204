/* The iterator of every command that reads records from brokers. It decides which records a read
 * includes: its bounds, the test of each timestamp, and what to do about open transactions.
 * decoding.h then selects and prints each record.
 *
 *	walk_init(&w, &options);
 *	rc = range_resolve(&w.range, ...);		// then consumer_assign()
 *	while ((rc = walk_step(&w, err)) == 0) {	// 1: the range has ended
 *		if (consumer_poll(consumer, timeout_ms, &batch, err) > 0)
 *			rc = walk_enter(&w, &batch, err);
 *		while ((rc = walk_next(&w, err)) > 0)
 *			count = decoding_select(&d, &w.view, &results, err);
 *	}
 *	is_complete = walk_report(&w);
 *	walk_fini(&w);
 *
 * The command polls, because it also waits for other things, such as its output or a keyboard. */
#ifndef KAVKA_CMD_CLI_RECORDS_WALK_H
#define KAVKA_CMD_CLI_RECORDS_WALK_H

#include "cmd/cli/command.h"
#include "cmd/cli/terminal/progress.h"

#include "format/formatter.h"
#include "range/range.h"

/* For a command whose arguments have an `exact_times` field, which is true by default. */
/* clang-format off */
#define OPTS_EXACT_TIMES(opt_flags) \
	{"exact-times", OPT_FLAG, AT(exact_times), .flags = OPT_NEGATABLE | (opt_flags), \
	 .summary = "Stop reading soon after the end time", \
	 .help = "Do not read to the end of the log for late records: end a partition once 1,000 " \
		 "consecutive records lie over a minute past the end time."}
/* clang-format on */

/* The rule that this option selects for a run that tests timestamps. */
enum time_rule walk_time_rule(const struct run *run, bool exact_times);

struct walk_options {
	const struct run *run;
	struct client *client;
	struct consumer *consumer; /* may be set later, before the first walk_step() */
	struct place from, until;  /* PLACE_NONE: not specified */
	struct time_window times;  /* its end also ends the range */
	bool read_committed;
	bool stops_at_end; /* also where `until` is beyond a partition's current end */
	/* The result is wrong if a record is missing, so open transactions are waited for. */
	bool needs_all;
	/* Warns of an open transaction that hides only uncommitted records, too. */
	bool warns_of_uncommitted;
	/* Prints a line instead of output_note(). May be NULL. */
	void (*note)(void *ctx, const char *text);
	void *ctx;
};

struct walk {
	struct walk_options options;
	struct range range;
	struct record_view view; /* the result of walk_next() */
	struct range_part *part; /* its partition; NULL if that has no end */
	int64_t read_count;      /* records within the range's offsets, whatever their timestamps */
	size_t decoded_bytes;    /* of a whole batch's records so far, in the range or not */

	/* private */
	const struct consumer_batch *batch;
	size_t index; /* of the next of its `records` */
	bool tests_times;
	struct compressor *compressor;
	struct record_iter iter;
	struct record record;
	struct map blocks; /* struct walk_block */
	int64_t watch_ms;  /* when to look for open transactions next */
};

void walk_init(struct walk *w, const struct walk_options *options);
void walk_fini(struct walk *w); /* also if it is zeroed */

/* Call between polls. As range_step(), and warns of an open transaction that keeps committed
 * records from a read without an end. That may wait for the brokers. */
MUST_USE int walk_step(struct walk *w, struct err *err);
/* How soon walk_step() is due even if nothing else happens; -1: never. */
int64_t walk_wait_ms(const struct walk *w);

/* Borrows the batch, of records or a whole one, until the next call. 0 or E_CORRUPT. */
MUST_USE int walk_enter(struct walk *w, const struct consumer_batch *batch, struct err *err);

/* For walk_next(). */
bool walk_test_time(struct walk *w, const struct record *r);
MUST_USE int walk_corrupt(const struct walk *w, struct err *err);

MUST_USE static inline int walk_next_whole(struct walk *w, struct err *err)
{
	const struct record *r = &w->record;

	for (;;) {
		int rc = record_next(&w->iter, &w->record);

		if (rc <= 0)
			return rc < 0 ? walk_corrupt(w, err) : 0;
		w->decoded_bytes += r->size_bytes;
		if (r->offset < w->batch->position ||
		    (w->part && range_ends_at(&w->range, w->part, r)))
			continue;
		w->read_count++;
		if (!w->tests_times || walk_test_time(w, r))
			return 1;
	}
}

/* 1: `view` is the batch's next record in the range. 0: it has no more. E_CORRUPT. */
MUST_USE static inline int walk_next(struct walk *w, struct err *err)
{
	while (w->index < w->batch->count) {
		const struct record *r = &w->batch->records[w->index];

		if (w->part && range_ends_at(&w->range, w->part, r))
			return 0;
		w->index++;
		w->read_count++;
		if (w->tests_times && !walk_test_time(w, r))
			continue;
		w->view.record = r;
		return 1;
	}
	return w->batch->whole.data ? walk_next_whole(w, err) : 0;
}

/* Makes the consumer deliver again the records that walk_next() has not returned, and with
 * `includes_last` the last one that it has. Not for whole batches or share groups. */
void walk_give_back(struct walk *w, bool includes_last);

/* Call before progress_at(). Names --no-exact-times in the line once the consumer is only looking
 * for late records. */
void walk_label_progress(const struct walk *w, struct progress *p);

/* Once the range has ended: reports what was left out. False if that includes committed records.
 * Waits for the brokers. */
bool walk_report(struct walk *w);
/* The same for a read that has stopped because no records arrived. */
bool walk_report_idle(struct walk *w);

#endif
