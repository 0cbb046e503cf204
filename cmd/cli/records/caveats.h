/* What the commands that read records report at their end, if the result may mislead. */
#ifndef KAVKA_CMD_CLI_RECORDS_CAVEATS_H
#define KAVKA_CMD_CLI_RECORDS_CAVEATS_H

#include "cmd/cli/command.h"

#include "range/time_window.h"

/* For a command whose arguments have an `exact_times` field. */
/* clang-format off */
#define OPTS_EXACT_TIMES(opt_flags) \
	{"exact-times", OPT_FLAG, AT(exact_times), .flags = (opt_flags), \
	 .summary = "Select by each record's timestamp", \
	 .help = "Compare each record's timestamp with the start and end times, and read to the " \
		 "end of the log; for timestamps that are out of order."}
/* clang-format on */

struct csv_format;

/* Timestamps that are out of order across a bound. */
void caveats_report_times(const struct run *run, const struct time_window *times);
/* Printed records of aborted transactions. */
void caveats_report_aborted(const struct run *run, int64_t count);
/* Columns that no record had, and tombstones. `csv` may be NULL. */
void caveats_report_csv(const struct run *run, struct csv_format *csv);

#endif
