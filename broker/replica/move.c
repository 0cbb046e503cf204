/* Moving a replica to another log directory of this node: a future log there is filled from the
 * current one, a piece per tick, and takes its place when it has everything.
 *
 * The order at the end is: close the gap, flush the future log, have the controller write down the
 * new directory, close the gap again, flush the future log as far as the old one is, give its
 * directory the plain name, and discard the old one once that is durable. So the metadata
 * never names a directory from which the replica could be missing when its disk fails. A crash
 * before the new name leaves a -future directory: a start discards it, and tells the controller of
 * the old one; where that is gone with its disk, what the controller was told of is the replica. A
 * crash after it leaves two equal directories: a start keeps the one that the metadata names.
 * Source: ReplicaAlterLogDirsThread.scala, LogManager.recoverAbandonedFutureLogs */
#include "base/err.h"
#include "base/mem.h"
#include "base/say.h"
#include "log/loss.h"
#include "log/replace.h"
#include "log/tier.h"
#include "metadata/directory.h"
#include "replica/withdrawal.h"

#include <stdio.h>

#define MOVE_STEP_BYTES (1024 * 1024)
#define MOVE_AHEAD_BYTES (4 * 1024 * 1024)
/* How often to look for what was appended while the controller is asked or the copy is flushed. */
#define MOVE_ASKED_MS 10
/* How often to check whether the log has been repaired. */
#define MOVE_REPAIR_MS 1000

static int move_open_future(struct partition *p, unsigned dir, struct err *err)
{
	struct replica_set *set = p->set;
	struct log_options options = LOG_OPTIONS_DEFAULT;
	uint8_t random[16];
	char hex[33];
	char *path;
	int rc;

	set->options.env->ops->random(set->options.env, random, sizeof(random));
	for (unsigned i = 0; i < sizeof(random); i++)
		snprintf(hex + 2 * i, 3, "%02x", random[i]);
	path = xasprintf("%s/%.*s-%d.%s-future", set->dirs[dir].log_dir->path, STR(p->topic),
			 p->index, hex);
	options.topic_id = p->topic_id;
	options.failed = replica_set_log_failed;
	options.synced = replica_set_log_synced;
	options.ctx = p;
	rc = log_open(&p->future, set->pool, path, log_get_config(p->log), &options, err);
	free(path);
	if (rc < 0)
		return rc;
	p->future_dir = dir;
	p->future_flush_offset = -1;
	p->future_reader = log_reader_new(MOVE_AHEAD_BYTES, NULL, NULL);
	return log_restart_like(p->future, p->log, err);
}

static void move_forget_future(struct partition *p)
{
	p->future = NULL;
	log_reader_free(p->future_reader);
	p->future_reader = NULL;
	if (p->log)
		log_pause_flushes(p->log, false);
}

/* Deletes the log that a move has replaced, unless the new one has failed: then the next start
 * decides. A directory that stays behind is only a warning. */
static void move_drop_old(struct partition *p)
{
	struct log *old = p->moved_log;
	struct err err = {0};

	p->moved_log = NULL;
	if (old && !p->log)
		log_abandon(old);
	else if (old && log_delete(old, &err) < 0)
		say_warn("%.*s-%d: %s", STR(p->topic), p->index, err_message(&err));
}

void partition_cancel_move(struct partition *p)
{
	struct replica_set *set = p->set;
	struct log *future = p->future;
	struct err err = {0};

	if (!future)
		return;
	move_forget_future(p);
	if (set->dirs[p->dir].is_offline) {
		/* The copy may be all that is left of the log: the next start decides. */
		log_flush_later(future, log_end_offset(future));
		log_abandon(future);
	} else if (log_delete(future, &err) < 0) {
		say_warn("%.*s-%d: %s", STR(p->topic), p->index, err_message(&err));
	}
	if (!p->is_move_asked)
		return;
	p->is_move_asked = false;
	set->options.dir_chosen(set->options.ctx, p);
}

void partition_delete_move(struct partition *p)
{
	p->is_move_asked = false;
	partition_cancel_move(p);
	move_drop_old(p);
}

void partition_leave_move(struct partition *p)
{
	struct log *future = p->future;
	struct err err = {0};

	if (p->moved_log && p->log && log_flush(p->log, NULL) < 0) {
		log_abandon(p->moved_log);
		p->moved_log = NULL;
	}
	move_drop_old(p);
	if (!p->is_move_asked) {
		partition_cancel_move(p);
		return;
	}
	p->is_move_asked = false;
	move_forget_future(p);
	if (log_close(future, &err) < 0)
		say_warn("%.*s-%d: %s", STR(p->topic), p->index, err_message(&err));
}

/* Whether the metadata names the new directory, or none at all: before metadata.version 3.7, and
 * for a replica that has withdrawn. */
static bool move_is_granted(const struct partition *p)
{
	const struct replica_set *set = p->set;

	return !set->options.dir_chosen || !set->has_directories ||
	       (partition_is_withdrawn(p) && directory_leaves_isr(p->assigned_dir)) ||
	       uuid_eq(p->assigned_dir, replica_set_dir_id(set, p->future_dir));
}

/* Whether the future log may take its place now; else the controller is asked. */
static bool move_ask(struct partition *p)
{
	struct replica_set *set = p->set;

	if (move_is_granted(p))
		return true;
	/* The answer may take long. Records arrive meanwhile, and must be acknowledged. */
	log_pause_flushes(p->log, false);
	p->future_flush_offset = -1;
	p->is_move_asked = true;
	set->options.dir_chosen(set->options.ctx, p);
	return false;
}

enum kafka_error partition_move(struct partition *p, unsigned dir)
{
	struct replica_set *set = p->set;
	struct err err = {0};
	enum kafka_error error = KERR_NONE;
	int rc;

	assert(dir < set->dir_count);
	if (set->dirs[dir].is_offline || !p->log)
		return KERR_KAFKA_STORAGE_ERROR;
	replica_set_enter(set);
	if (p->future && p->future_dir != dir)
		partition_cancel_move(p);
	if (dir != p->dir && !p->future) {
		rc = move_open_future(p, dir, &err);
		if (rc < 0) {
			error = partition_log_error(p, rc, &err);
			partition_cancel_move(p);
		}
	}
	partition_tick_soon(p);
	replica_set_leave(set);
	return error;
}

/* Both logs are equal: the future one becomes the log. It is flushed before the controller is asked
 * too, since a start takes the copy that the metadata names for complete. */
static int move_swap(struct partition *p, struct err *err)
{
	struct replica_set *set = p->set;
	struct log *old = p->log;
	char name[LOG_DIR_NAME_MAX];
	int rc;

	if (log_latest_epoch(p->future) < log_latest_epoch(old)) {
		rc = log_assign_epoch(p->future, log_latest_epoch(old), err);
		if (rc < 0)
			return rc;
	}
	rc = log_follow_start(p->future, log_start_offset(old), err);
	if (rc == 0)
		rc = log_mark_start(p->future, err);
	if (rc == 0)
		rc = log_set_stale(p->future, log_is_stale(old), err);
	if (rc == 0)
		rc = log_flush(p->future, err);
	/* Nothing that is durable may become less so, and old records are, flushed or not. */
	if (p->future_flush_offset < 0)
		p->future_flush_offset = log_end_offset(old);
	if (rc == 0 && !log_replacement_is_ready(old, p->future, p->future_flush_offset))
		return 0;
	if (rc == 0 && !move_ask(p))
		return 0;
	snprintf(name, sizeof(name), "%.*s-%d", STR(p->topic), p->index);
	if (rc == 0)
		rc = log_rename(p->future, name, err);
	if (rc < 0)
		return rc;
	(void)log_set_high_watermark(p->future, log_high_watermark(old));
	p->log = p->future;
	move_forget_future(p);
	set->dirs[p->dir].log_dir->partition_count--;
	p->dir = p->future_dir;
	set->dirs[p->dir].log_dir->partition_count++;
	p->is_move_asked = false;
	say_info("%.*s-%d: moved to %s", STR(p->topic), p->index, set->dirs[p->dir].log_dir->path);
	p->moved_log = old;
	if (!log_awaits_sync(p->log))
		move_drop_old(p);
	partition_advance(p); /* the new log may have to sync its records */
	return 0;
}

static void move_pay(struct replica_set *set, size_t bytes)
{
	throttle_pay(&set->throttles->move, (int64_t)bytes,
		     config_i64(set->config, CONFIG_REPLICA_ALTER_LOG_DIRS_IO_MAX_BYTES_PER_SECOND),
		     env_mono_us(set->options.env));
}

int partition_copy_step(struct partition *p, struct log *to, struct log_reader *reader,
			size_t *bytes, struct err *err)
{
	struct log_append_info info;
	struct slice records;
	int rc;

	*bytes = 0;
	/* Retention may have passed us by. */
	if (log_end_offset(to) < log_local_start_offset(p->log)) {
		rc = log_restart_like(to, p->log, err);
		if (rc < 0 || log_end_offset(to) == log_end_offset(p->log))
			return rc;
	}
	rc = log_read_copy(p->log, log_end_offset(to), MOVE_STEP_BYTES, log_end_offset(p->log),
			   log_reader_uncached(reader), &records, err);
	if (log_reader_waits(reader, p->set->options.env))
		return 0; /* at a later tick */
	if (rc < 0)
		return rc;
	/* A truncation has left the log's end among offsets that compaction removed. */
	if (!records.data)
		return log_skip_to(to, log_end_offset(p->log), err);
	rc = log_append_follower(to, (uint8_t *)(uintptr_t)records.data, records.len, INT32_MAX,
				 &info, err);
	if (rc == 0)
		*bytes = records.len;
	slice_unref(&records);
	return rc;
}

static int64_t move_wait_ms(const struct partition *p)
{
	const struct replica_set *set = p->set;
	int64_t paid_ms =
		throttle_wait_us(&set->throttles->move, env_mono_us(set->options.env)) / 1000 + 1;

	if (p->is_move_asked || p->future_flush_offset >= 0)
		return MAX(paid_ms, MOVE_ASKED_MS);
	return paid_ms;
}

static int64_t move_step(struct partition *p)
{
	struct replica_set *set = p->set;
	struct err err = {0};
	size_t bytes = 0;
	int rc = 0;

	if (p->moved_log && p->log && log_awaits_sync(p->log))
		return MOVE_ASKED_MS;
	move_drop_old(p);
	if (!p->future)
		return -1;
	if (!p->log || log_is_offline(p->future) || set->dirs[p->future_dir].is_offline) {
		partition_cancel_move(p);
		return -1;
	}
	/* The copy would not show that a segment was missing. */
	if (p->repair)
		return MOVE_REPAIR_MS;
	if (!log_is_writable(p->log) || !log_is_writable(p->future))
		return MOVE_ASKED_MS;
	if (log_reader_is_waiting(p->future_reader) ||
	    throttle_wait_us(&set->throttles->move, env_mono_us(set->options.env)) > 0)
		return move_wait_ms(p);
	if (log_end_offset(p->future) < log_end_offset(p->log))
		rc = partition_copy_step(p, p->future, p->future_reader, &bytes, &err);
	if (bytes > 0)
		move_pay(set, bytes);
	/* Nothing is appended between the last piece and the swap. */
	if (rc == 0 && log_end_offset(p->future) == log_end_offset(p->log) &&
	    (!p->is_move_asked || move_is_granted(p)))
		rc = move_swap(p, &err);
	if (rc < 0 && rc != LOG_SYNCING) {
		(void)partition_log_error(p, rc, &err);
		partition_cancel_move(p);
	}
	if (!p->future)
		return p->moved_log ? MOVE_ASKED_MS : -1;
	return move_wait_ms(p);
}

int64_t partition_move_step(struct partition *p)
{
	int64_t wait_ms = move_step(p);

	/* The future log has had its turn to catch up: see move_swap(). */
	if (p->future && p->log && !log_is_syncing(p->future))
		log_pause_flushes(p->log, false);
	return wait_ms;
}
