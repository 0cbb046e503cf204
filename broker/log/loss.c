/* Segments that were removed or emptied behind the broker's back.
 *
 * Followers adopt both ends of their leader's log, so a loss at either end would spread to intact
 * replicas. A lost tail is detected by the log's owner, which has it recorded here. A lost head is
 * replaced by an empty segment, which keeps the log start offset in place. */
#include "base/mem.h"
#include "base/say.h"
#include "log/log_int.h"

#include <errno.h>
#include <inttypes.h>

#define SAY_PLACE "broker/log"

bool log_is_incomplete(const struct log *log)
{
	return log->is_incomplete;
}

int log_set_incomplete(struct log *log, bool is_incomplete, struct err *err)
{
	struct env *env = log_env(log);
	char *path;
	int rc;

	if (log->is_incomplete == is_incomplete)
		return 0;
	path = xasprintf("%s/" LOG_INCOMPLETE_FILE, log->path);
	if (is_incomplete) {
		rc = env->ops->open(env, path, ENV_WRITE | ENV_CREATE);
		if (rc >= 0)
			env->ops->close(env, rc);
	} else {
		rc = env->ops->unlink(env, path);
		if (rc == -ENOENT) /* the previous attempt failed to sync */
			rc = 0;
	}
	free(path);
	if (rc >= 0)
		rc = env->ops->fsync_dir(env, log->path);
	if (rc < 0)
		return log_error(log, rc, err, "updating " LOG_INCOMPLETE_FILE);
	log->is_incomplete = is_incomplete;
	return 0;
}

/* Its time index gets one entry, just before the oldest record that is left. The entry tells
 * retention when to delete the segment, and makes it count as emptied at every start. */
static int placeholder_create(struct log *log, int64_t base_offset)
{
	struct segment *next = log->segments[0];
	int64_t timestamp;
	int rc = segment_first_timestamp(next, &timestamp);

	if (rc == 0)
		rc = log_segment_create(log, base_offset);
	if (rc < 0)
		return rc;
	if (timestamp <= 0)
		timestamp = next->mtime_ms;
	log->segments[0]->max_timestamp = timestamp - 1;
	return segment_seal(log->segments[0]);
}

static int restore_start(struct log *log)
{
	int64_t first_offset = log->segments[0]->base_offset, start_offset;

	/* An interrupted log_truncate_fully() leaves an empty log with its old leader epochs. */
	if (log->epochs.count == 0 || log->size_bytes == 0)
		return 0;
	if (log->epochs.predates_retention)
		return 0;
	/* Otherwise retention advances the first leader epoch before it deletes a segment. */
	start_offset = MAX(log->epochs.entries[0].start_offset, log->options->log_start_offset);
	return start_offset < first_offset ? placeholder_create(log, start_offset) : 0;
}

static int check_closed_segment(struct log *log, size_t index)
{
	struct segment *s = log->segments[index];
	int rc;

	/* A marked segment was not flushed: recovery ends the log there. */
	if (s->size_bytes > 0 || s->is_marked)
		return 0;
	rc = segment_max_timestamp(s, NULL);
	/* Compaction leaves empty segments too, but with empty indexes. */
	if (rc < 0 || s->max_timestamp <= 0)
		return rc;
	say_error("%s: the records at offsets [%" PRId64 ", %" PRId64 ") are missing", log->name,
		  s->base_offset, log_segment_end(log, index));
	segment_note_damage(s, 0);
	return 0;
}

int log_find_lost_segments(struct log *log, struct err *err)
{
	int rc = restore_start(log);

	for (size_t i = 0; rc == 0 && i + 1 < log->segment_count; i++)
		rc = check_closed_segment(log, i);
	return rc < 0 ? log_fail(log, rc, err, "checking for lost segments") : 0;
}
