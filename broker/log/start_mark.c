/* The start mark: an empty file, OFFSET.start.deleted, that carries the log start over a crash.
 *
 * log-start-offset-checkpoint is up to a minute old. leader-epoch-checkpoint is no evidence by
 * itself, since its first entry may lie above records that were never deleted. A name needs no free
 * block, and survives the process at once. A power cut is survived after a sync of the directory,
 * which log_acknowledged_start() awaits.
 *
 * The mark is removed before the log start is lowered, and once the first segment or the checkpoint
 * of a clean shutdown has the same information. Apache Kafka removes it at startup. */
#include "log/log_int.h"

#include "base/say.h"

#include <errno.h>

#define SAY_PLACE "broker/log"

static int start_mark_write(struct log *log, struct err *err)
{
	struct env *env = log_env(log);
	int64_t offset = log_start_offset(log);
	char from[LOG_PATH_MAX], to[LOG_PATH_MAX];
	int rc = log_usable(log, err);

	if (rc < 0 || offset <= log->marked_start_offset || !log_wants_start_checkpoint(log))
		return rc;
	file_path(from, log->path, log->marked_start_offset, START_MARK_SUFFIX);
	file_path(to, log->path, offset, START_MARK_SUFFIX);
	rc = env->ops->rename(env, from, to);
	if (rc == -ENOENT) {
		rc = env->ops->open(env, to, ENV_WRITE | ENV_CREATE);
		if (rc >= 0)
			env->ops->close(env, rc);
	}
	if (log_no_space(rc)) { /* deleting is how a full disk gets room again */
		say_warn("%s: no space to record the log start offset: a crash before the next "
			 "checkpoint can undo the deletion",
			 log->name);
		return 0;
	}
	if (rc < 0)
		return log_error(log, rc, err, "recording the log start");
	log->marked_start_offset = offset;
	return 0;
}

/* The sync is needed without a mark too: then the removal of the segments is the evidence. */
int log_mark_start(struct log *log, struct err *err)
{
	int rc = start_mark_write(log, err);

	if (rc < 0 || log_start_offset(log) <= log->sync.start_offset)
		return rc;
	/* The last synced start may be outdated by now, and must not be reported. */
	if (log->synced_start_offset >= log->sync.start_offset)
		log->synced_start_offset = -1;
	log->sync.start_offset = log_start_offset(log);
	rc = log_sync(log, SYNC_START_MARK, err);
	return log_is_shortage(rc) ? 0 : rc;
}

int64_t log_acknowledged_start(const struct log *log)
{
	/* A sync that has met a shortage may need the space that the deletion frees. */
	if (log->synced_start_offset < log->sync.start_offset && !log->sync.has_failed)
		return log->synced_start_offset;
	return log_start_offset(log);
}

int log_unmark_start(struct log *log)
{
	char path[LOG_PATH_MAX];

	if (log->marked_start_offset == 0)
		return 0;
	file_path(path, log->path, log->marked_start_offset, START_MARK_SUFFIX);
	int rc = log_env(log)->ops->unlink(log_env(log), path);

	if (rc < 0 && rc != -ENOENT)
		return rc;
	log->marked_start_offset = 0;
	return 0;
}
