#include "transfer/continuity.h"

#include "base/clock.h"
#include "base/mem.h"
#include "transfer/reader.h"

#include <inttypes.h>

static bool end_is_in_doubt(const struct truncation_check *check)
{
	return check->end_offset < 0 || check->at.offset > check->end_offset;
}

int continuity_find_truncated(struct client *source, struct truncation_check *checks, size_t count,
			      struct err *err)
{
	struct position *ends = xcalloc(count + 1, sizeof(*ends));
	size_t end_count = 0;
	int rc = 0;

	for (size_t i = 0; i < count; i++)
		if (end_is_in_doubt(&checks[i]))
			ends[end_count++] = (struct position){.topic = checks[i].at.topic,
							      .partition = checks[i].at.partition};
	if (end_count > 0)
		rc = reader_list_offsets(source, OFFSET_END, false, ends, end_count, err);
	for (size_t i = 0, next = 0; rc == 0 && i < count; i++) {
		checks[i].is_listed = end_is_in_doubt(&checks[i]);
		if (checks[i].is_listed)
			checks[i].end_offset = ends[next++].offset;
		checks[i].is_truncated = checks[i].at.offset > checks[i].end_offset;
	}
	free(ends);
	return rc;
}

int64_t continuity_gap(struct resume_point at, int64_t log_start_offset, struct err *why)
{
	if (at.offset < 0 || at.offset >= log_start_offset)
		return 0;
	err_set(why, E_OFFSET_RANGE,
		"%.*s-%d: offsets %" PRId64 " to %" PRId64 " were deleted before they were copied",
		STR(at.topic), at.partition, at.offset, log_start_offset - 1);
	return log_start_offset - at.offset;
}

int continuity_would_retain(struct client *source, struct resume_point at, int64_t retention_ms,
			    struct err *err)
{
	struct position kept = {.topic = at.topic, .partition = at.partition};
	int64_t horizon_ms = clock_wall_ms() - retention_ms;
	int rc = reader_list_offsets(source, MAX(horizon_ms, (int64_t)0), true, &kept, 1, err);

	if (rc < 0)
		return rc;
	return kept.offset >= 0 && kept.offset < at.offset;
}
