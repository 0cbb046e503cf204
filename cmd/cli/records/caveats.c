#include "cmd/cli/records/caveats.h"
#include "cmd/cli/output.h"

#include "format/csv_format.h"

#include <inttypes.h>

#define TIMES_REMEDY "; --exact-times selects by each record's timestamp"

void caveats_report_times(const struct run *run, const struct time_window *times)
{
	if (times->extra_count > 0)
		output_warn(run,
			    "timestamps are out of order: the range includes at least %" PRId64
			    " record%s from before its start time" TIMES_REMEDY,
			    times->extra_count, times->extra_count == 1 ? "" : "s");
	if (times->missed_count > 0)
		output_warn(run,
			    "timestamps are out of order: the range omits at least %" PRId64
			    " record%s from before its end time" TIMES_REMEDY,
			    times->missed_count, times->missed_count == 1 ? "" : "s");
}

void caveats_report_aborted(const struct run *run, int64_t count)
{
	if (count > 0)
		output_warn(run,
			    "printed at least %" PRId64 " record%s of aborted transactions; "
			    "--isolation-level read_committed leaves them out",
			    count, count == 1 ? "" : "s");
}

void caveats_report_csv(const struct run *run, struct csv_format *csv)
{
	const char *columns = csv_format_warning(csv);
	int64_t count = csv_format_tombstone_count(csv);

	if (columns)
		output_note(run, "%s", columns);
	if (count > 0)
		output_warn(run,
			    "printed %" PRId64 " tombstone%s as empty cells, which an import turns "
			    "into a value; kavka consumer --latest leaves deleted keys out, and "
			    "--json keeps tombstones",
			    count, count == 1 ? "" : "s");
}
