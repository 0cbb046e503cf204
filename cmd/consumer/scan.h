/* Features of a run with an end: the progress line, and the options --tail, --sort and --latest,
 * which print only once the end is reached. */
#ifndef KAVKA_CMD_CONSUMER_SCAN_H
#define KAVKA_CMD_CONSUMER_SCAN_H

#include "cmd/consumer/consumer_int.h"

/* Gives the collector that the options ask for; NULL if records are printed as they arrive. */
struct collector *scan_collector_new(const struct consumer_args *args);
/* Adds a record to k->collector. 0, or E_TOO_LARGE with advice. */
MUST_USE int scan_collect(struct consuming *k, const struct record_view *v, struct err *err);
/* Finishes k->collector and reports what --latest has left out. Returns the number of records. */
size_t scan_finish(struct consuming *k);

/* After taking_begin(). */
void scan_progress_start(struct consuming *k);
/* Between polls. */
void scan_progress_update(struct consuming *k);
/* Before each record is printed, if the progress line is on: keeps it out of the output. */
void scan_progress_yield(struct consuming *k);

/* Reports that Ctrl-C has left the result incomplete. */
void scan_report_partial(const struct consuming *k);

#endif
