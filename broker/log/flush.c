/* Flushing: what is behind the recovery point goes to the disk, now or in the background. */
#include "base/err.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "log/log_dir.h"
#include "log/log_int.h"

#include <errno.h>

#define SAY_PLACE "broker/log"
/* A job holds the files of its segments open: a long range takes several jobs. */
#define JOB_SEGMENTS_MAX 4

/* A flush on another thread: it owns references to the files, and touches nothing else. */
struct flush_job {
	struct env_work work;
	struct env *env;
	struct log *log;
	int64_t target_offset;
	uint64_t truncations;		/* of the log, when it began */
	int64_t took_us;
	char *dir;			/* fsync it, too; NULL: no */
	char *parent;			/* likewise: where the directory's own name stands */
	size_t file_count;
	struct file_ref *files[];
};

/* The order of Kafka: log, offset index, time index; the directory at last. */
static void flush_run(struct env_work *work)
{
	struct flush_job *job = CONTAINER_OF(work, struct flush_job, work);
	int64_t began_us = env_mono_us(job->env);
	int rc = 0;

	if (FAULT(flush_skipped))
		return;
	for (size_t i = 0; rc == 0 && i < job->file_count; i++)
		rc = log_fsync(job->env, job->files[i]->fd);
	if (rc == 0 && job->dir)
		rc = job->env->ops->fsync_dir(job->env, job->dir);
	if (rc == 0 && job->parent)
		rc = job->env->ops->fsync_dir(job->env, job->parent);
	job->took_us = env_mono_us(job->env) - began_us;
	work->rc = log_no_space(rc) ? -EIO : rc; /* see log_fsync() */
}

static void flush_job_free(struct flush_job *job)
{
	for (size_t i = 0; i < job->file_count; i++)
		file_unref(job->files[i]);
	free(job->dir);
	free(job->parent);
	free(job);
}

/* The directories of a job that failed are left to the next one. */
static void flush_job_give_back(const struct flush_job *job)
{
	job->log->has_new_files |= job->dir != NULL;
	job->log->is_new_name |= job->parent != NULL;
}

static bool pool_may_flush(const struct log_pool *pool)
{
	return pool->flushing_count <= pool->options.open_files_max / 2;
}

static void flush_done(struct env_work *work)
{
	struct flush_job *job = CONTAINER_OF(work, struct flush_job, work);
	struct log *log = job->log;
	struct log_pool *pool = log->pool;
	bool is_renamed = work->rc == -ENOENT && job->dir && strcmp(job->dir, log->path) != 0;
	bool is_short = log_is_shortage(work->rc);
	struct list_node *node;

	log->flushing = NULL;
	pool->flushing_count -= (unsigned)job->file_count;
	histogram_add(&pool->flush_times, job->took_us);
	if (log->is_closed) {
		log_abandon(log); /* frees it, now that nothing is under way */
	} else {
		if (is_renamed || is_short) {
			flush_job_give_back(job);
			log->flush_wanted = MAX(log->flush_wanted, job->target_offset);
		} else if (work->rc < 0) {
			(void)log_fail(log, work->rc, NULL, "flushing");
		} else if (!log->is_offline && job->truncations == log->truncations) {
			log_synced(log, job->target_offset);
		}
		/* After a shortage log_tick() tries again. */
		if (log->flush_wanted >= 0 && !is_short)
			list_push_back(&pool->flush_queue, &log->flush_link);
	}
	flush_job_free(job);
	while (pool_may_flush(pool) && (node = list_pop_front(&pool->flush_queue)) != NULL) {
		log = LIST_ENTRY(node, struct log, flush_link);
		log_flush_later(log, log->flush_wanted);
	}
}

/* Opens a file and takes a reference for the job. */
static int flush_take(struct flush_job *job, struct log_file *file, struct segment *s,
		      enum segment_file which)
{
	int rc = file_use(s->log->pool, file, s->log->path, s->base_offset,
			  segment_suffix(s, which), 0);

	if (rc == 0)
		job->files[job->file_count++] = file_ref(file->ref);
	return rc;
}

static int flush_take_segment(struct flush_job *job, struct segment *s)
{
	int rc = index_write(s, &s->offsets);

	if (rc == 0)
		rc = index_write(s, &s->times);
	if (rc == 0)
		rc = flush_take(job, &s->file, s, SEGMENT_LOG);
	if (rc == 0)
		rc = flush_take(job, &s->offsets.file, s, SEGMENT_INDEX);
	if (rc == 0)
		rc = flush_take(job, &s->times.file, s, SEGMENT_TIMEINDEX);
	if (rc == 0 && s->has_txn_index) {
		struct log_file file = {0};

		rc = flush_take(job, &file, s, SEGMENT_TXNINDEX);
		file_drop(s->log->pool, &file);
	}
	return rc;
}

/* What a new directory says of its topic; there is none if nobody knew the id. */
static int flush_take_metadata(struct flush_job *job, const char *path)
{
	char *file = xasprintf("%s/" PARTITION_METADATA, path);
	int fd = job->env->ops->open(job->env, file, ENV_WRITE);

	free(file);
	if (fd >= 0)
		job->files[job->file_count++] = pool_file_new(job->env, fd);
	return fd == -ENOENT ? 0 : MIN(fd, 0);
}

/* The range [recovery point, offset) as a job, or its first part: see job->target_offset. */
static int flush_job_new(struct flush_job **out, struct log *log, int64_t offset)
{
	size_t first = (size_t)MAX(log_segment_index(log, log->recovery_point), 0);
	size_t limit = (size_t)MAX(log_segment_index(log, offset - 1), 0) + 1;
	size_t count = limit > first ? MIN(limit - first, (size_t)JOB_SEGMENTS_MAX) : 0;
	struct flush_job *job =
		xcalloc(1, sizeof(*job) + (count * SEGMENT_FILES + 1) * sizeof(job->files[0]));
	bool is_new = log->is_new_name || (log->flushing && log->flushing->parent);
	int rc = 0;

	job->log = log;
	job->env = log_env(log);
	job->target_offset =
		first + count < limit ? log_segment_end(log, first + count - 1) : offset;
	job->truncations = log->truncations;
	/* What recovery will not read any more must be in the file. */
	if (log->epochs.is_unwritten || log->epochs.is_start_unwritten)
		rc = epochs_store(log);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = flush_take_segment(job, log->segments[first + i]);
	if (rc == 0 && is_new)
		rc = flush_take_metadata(job, log->path);
	if (rc < 0) {
		flush_job_free(job);
		return rc;
	}
	/* a flush in the background that has them in its care may still fail */
	if (log->has_new_files || (log->flushing && log->flushing->dir))
		job->dir = xstrdup(log->path);
	if (is_new && !FAULT(name_unsynced))
		job->parent = log->name > log->path
				      ? xstrndup(log->path, (size_t)(log->name - log->path))
				      : xstrdup(".");
	log->has_new_files = log->is_new_name = false;
	*out = job;
	return 0;
}

static bool flush_is_needed(const struct log *log, int64_t offset)
{
	return !log->is_offline && (log->recovery_point < offset || log->has_new_files ||
				    log->epochs.is_start_unwritten);
}

void log_flush_later(struct log *log, int64_t offset)
{
	struct flush_job *job;
	int rc;

	/* The log may have been truncated since a flush was wanted. */
	offset = log->flush_wanted = MIN(MAX(log->flush_wanted, offset), log->end_offset);
	if (log->flushing || list_linked(&log->flush_link))
		return;
	if (!flush_is_needed(log, offset)) {
		log->flush_wanted = -1;
		return;
	}
	if (!pool_may_flush(log->pool)) {
		list_push_back(&log->pool->flush_queue, &log->flush_link);
		return;
	}
	rc = flush_job_new(&job, log, offset);
	if (rc < 0) {
		if (log_error(log, rc, NULL, "flushing") != E_OFFLINE) /* log_tick() tries again */
			say_warn("%s: cannot be flushed now: %s", log->name, err_text(rc));
		return;
	}
	if (job->target_offset == offset)
		log->flush_wanted = -1;
	log->flushed_ms = env_wall_ms(log_env(log));
	log->flushing = job;
	log->pool->flushing_count += (unsigned)job->file_count;
	job->work.run = flush_run;
	job->work.done = flush_done;
	log_env(log)->ops->work(log_env(log), &job->work);
}

int log_flush(struct log *log, struct err *err)
{
	struct flush_job *job;
	int rc = log_usable(log, err);

	/* A log that has had no records has nothing to lose; its first flush brings its names. */
	if (rc < 0 || log->end_offset == 0)
		return rc;
	while (flush_is_needed(log, log->end_offset)) {
		rc = flush_job_new(&job, log, log->end_offset);
		if (rc < 0)
			return log_error(log, rc, err, "flushing");
		flush_run(&job->work);
		rc = job->work.rc;
		histogram_add(&log->pool->flush_times, job->took_us);
		if (rc < 0)
			flush_job_give_back(job);
		else
			log_synced(log, job->target_offset);
		flush_job_free(job);
		if (rc < 0)
			return log_error(log, rc, err, "flushing");
		log->flushed_ms = env_wall_ms(log_env(log));
	}
	return log_usable(log, err);
}

int log_checkpoint(struct log *log, struct err *err)
{
	int rc = log_flush(log, err);

	if (rc < 0 || log->end_offset == 0)
		return rc;
	rc = snapshot_write(log, true);
	if (rc == 0)
		rc = snapshot_remove(log, log_active(log)->base_offset + 1, log->end_offset);
	return rc < 0 ? log_error(log, rc, err, "writing the producer state") : 0;
}

bool log_is_busy(const struct log *log)
{
	return log->flushing != NULL;
}
