/* The committed records of this node's log, which no leader may replace.
 *
 * Raft never asks for that while a majority of the voters keep their disks. But empty replacements
 * of a majority elect a leader of another history, and this log may then be the last copy of the
 * metadata. The node stops instead of following. Two files, which Apache Kafka ignores, carry that
 * over a restart:
 *
 *	committed-offset	the end offset and leader epoch of the last record known to be
 *				committed. It is never synced: an older value is still true, and one
 *				that does not match the log is ignored.
 *	truncation-refused	why the node stopped. It does not start while this file exists,
 *				as a later snapshot without a lineage would hide the conflict. */
#include "base/blocking.h"
#include "base/mem.h"
#include "base/say.h"
#include "log/checkpoint.h"
#include "log/log_dir.h"
#include "raft/raft_int.h"
#include "raft/recovery.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define SAY_PLACE "broker/raft"
#define COMMITTED_FILE "committed-offset"
/* "OFFSET EPOCH\n" has a fixed width, so that it is overwritten in place. */
#define OFFSET_DIGITS 19
#define EPOCH_DIGITS 10
#define COMMITTED_BYTES (OFFSET_DIGITS + 1 + EPOCH_DIGITS + 1)

/* ---- The committed offset -------------------------------------------------------------------- */

static struct snapshot_id committed_read(const struct raft *r)
{
	char *path = xasprintf("%s/" COMMITTED_FILE, r->dir);
	struct snapshot_id id = SNAPSHOT_NONE;
	int64_t offset, epoch;
	char *text;
	size_t len;
	int rc = env_read_file(r->options.env, path, COMMITTED_BYTES, &text, &len);

	free(path);
	if (rc < 0)
		return id;
	if (len == COMMITTED_BYTES &&
	    checkpoint_number((struct str){text, OFFSET_DIGITS}, &offset) == 0 &&
	    checkpoint_number((struct str){text + OFFSET_DIGITS + 1, EPOCH_DIGITS}, &epoch) == 0 &&
	    epoch <= INT32_MAX)
		id = (struct snapshot_id){offset, (int32_t)epoch};
	free(text);
	return id;
}

/* Best effort: the next commit writes it again. */
static void committed_write(const struct raft *r)
{
	struct env *env = r->options.env;
	char *path = xasprintf("%s/" COMMITTED_FILE, r->dir);
	int fd = env->ops->open(env, path, ENV_WRITE | ENV_CREATE);
	char text[COMMITTED_BYTES + 1];

	free(path);
	if (fd < 0)
		return;
	(void)snprintf(text, sizeof(text), "%0*" PRId64 " %0*d\n", OFFSET_DIGITS,
		       r->committed.end_offset, EPOCH_DIGITS, r->committed.epoch);
	(void)!env_write(env, fd, text, COMMITTED_BYTES, 0);
	env->ops->close(env, fd);
}

void raft_committed_load(struct raft *r)
{
	struct snapshot_id stored = committed_read(r);
	int64_t end_offset;
	int32_t epoch;

	r->committed = raft_latest_snapshot(r);
	if (stored.end_offset <= r->committed.end_offset)
		return;
	/* One leader wrote all records of an epoch, so those that the log has of the stored epoch
	 * are the committed ones, even if it has lost its unflushed tail. */
	log_epoch_end(r->log, stored.epoch, &epoch, &end_offset);
	end_offset = MIN(end_offset, stored.end_offset);
	if (end_offset > MAX(r->committed.end_offset, 0) &&
	    log_epoch_at(r->log, end_offset - 1) == stored.epoch)
		r->committed = (struct snapshot_id){end_offset, stored.epoch};
}

void raft_committed_update(struct raft *r)
{
	if (r->high_watermark <= MAX(r->committed.end_offset, 0))
		return;
	int32_t epoch = log_epoch_at(r->log, r->high_watermark - 1);

	/* A log that starts at the high watermark continues a snapshot. */
	if (epoch < 0) {
		r->committed = raft_latest_snapshot(r);
		return;
	}
	r->committed = (struct snapshot_id){r->high_watermark, epoch};
	committed_write(r);
}

/* ---- Refusals -------------------------------------------------------------------------------- */

static int refusal_error(const struct raft *r, struct str reason, struct err *err)
{
	return err_set(err, E_CORRUPT,
		       "%.*s; the other voters have lost committed metadata, and this may be its "
		       "last copy (to keep it, use kavka storage recover-quorum, then remove "
		       "%s/" REFUSAL_FILE "; to discard it, move %s out of its log directory; see "
		       "man kavka-storage)",
		       STR(reason), r->dir, r->dir);
}

/* Takes `reason`, a line with its newline. */
static int refusal_record(const struct raft *r, char *reason, struct err *err)
{
	char *path = xasprintf("%s/" REFUSAL_FILE, r->dir);
	bool was_allowed = blocking_allow(true); /* the node is shutting down */
	int rc = env_write_file(r->options.env, path, reason, strlen(reason));

	blocking_allow(was_allowed);
	if (rc < 0)
		say_error("cannot write %s: %s", path, err_text(rc));
	rc = refusal_error(r, (struct str){reason, strcspn(reason, "\n")}, err);
	free(reason);
	free(path);
	return rc;
}

int raft_check_refusal(const struct raft *r, struct err *err)
{
	char *path = xasprintf("%s/" REFUSAL_FILE, r->dir);
	char *reason;
	size_t len;
	int rc = env_read_file(r->options.env, path, ERR_TEXT_MAX, &reason, &len);

	if (rc == 0) {
		rc = refusal_error(r, (struct str){reason, strcspn(reason, "\n")}, err);
		free(reason);
	} else {
		rc = rc == -ENOENT ? 0 : err_sys(err, rc, "%s", path);
	}
	free(path);
	return rc;
}

int raft_refuse_history(const struct raft *r, struct err *err)
{
	char *reason = xasprintf("the leader of epoch %d has another history than this node's log, "
				 "which ends at offset %" PRId64 " in epoch %d\n",
				 r->state.leader_epoch, log_end_offset(r->log), raft_last_epoch(r));

	return refusal_record(r, reason, err);
}

int raft_check_truncation(struct raft *r, int64_t offset, struct err *err)
{
	raft_committed_update(r);
	if (offset >= r->committed.end_offset)
		return 0;
	char *reason =
		xasprintf("the leader of epoch %d requires truncating %" PRId64
			  " committed records: offset %" PRId64 ", high watermark %" PRId64 "\n",
			  r->state.leader_epoch, r->committed.end_offset - offset, offset,
			  r->committed.end_offset);

	return refusal_record(r, reason, err);
}

int raft_check_snapshot(struct raft *r, struct snapshot_id id, struct err *err)
{
	raft_committed_update(r);
	struct snapshot_id own = r->committed;
	/* Within one history, epochs never decrease as offsets grow. */
	bool is_conflict = (id.end_offset <= own.end_offset && id.epoch > own.epoch) ||
			   (id.end_offset >= own.end_offset && id.epoch < own.epoch);

	if (own.end_offset <= 0 || !is_conflict)
		return 0;
	char *reason = xasprintf("snapshot %" PRId64 "-%d of the leader of epoch %d contradicts "
				 "the records committed up to offset %" PRId64 " in epoch %d\n",
				 id.end_offset, id.epoch, r->state.leader_epoch, own.end_offset,
				 own.epoch);

	return refusal_record(r, reason, err);
}

static int check_recoveries(struct raft *r, struct recovery_check *check, struct err *err)
{
	struct snapshot_contents contents;
	struct arena arena;

	if (r->download.id.epoch < RECOVERY_EPOCH_GAP || r->committed.end_offset <= 0)
		return 0;
	arena_init(&arena);
	int rc = snapshot_read(r->options.env, r->download.part_path, &arena, &contents,
			       recovery_check_record, check, err);

	arena_fini(&arena);
	if (rc < 0 || !check->is_dropped)
		return rc;
	char *reason = xasprintf("the quorum was recovered from offset %" PRId64
				 " in epoch %d, but this node has committed offset %" PRId64
				 " in epoch %d\n",
				 check->kept.end_offset, check->kept.epoch, r->committed.end_offset,
				 r->committed.epoch);

	return refusal_record(r, reason, err);
}

/* Saves the state, not the log, which is mostly no-op records and may be a thousand times larger.
 * The name depends on the log end, so a retry adds no file. */
static int save_unverified(struct raft *r, struct err *err)
{
	char *path = xasprintf("%s.%" PRId64 "-%d-stray.log", r->dir, log_end_offset(r->log),
			       raft_last_epoch(r));
	bool was_allowed = blocking_allow(true); /* only after a long absence */
	struct err cause = {0};
	int rc = recovery_save(r, path, &cause);

	blocking_allow(was_allowed);
	if (rc == 0)
		say_warn("cannot verify that the leader's snapshot includes this node's metadata: "
			 "saved it in %s; partitions that the snapshot lacks will be renamed to "
			 "-stray (see \"Lost metadata\" in man kavka-storage)",
			 path);
	free(path);
	if (log_is_shortage(rc) || log_dir_is_failure(rc))
		return err_set(err, rc, "%s", err_message(&cause));
	/* A log that cannot be replayed is of no use to a recovery either. */
	if (rc < 0)
		say_warn("cannot save the metadata that an unverified snapshot replaces: %s",
			 err_message(&cause));
	return 0;
}

int raft_check_download(struct raft *r, struct raft_lineage lineage, struct err *err)
{
	struct recovery_check check = {.node_id = r->options.node_id, .committed = r->committed};
	enum history_match match = raft_history_match_committed(r, lineage);
	int rc = check_recoveries(r, &check, err);

	if (rc < 0)
		return rc;
	if (match == HISTORY_OTHER)
		return raft_refuse_history(r, err);
	if (match == HISTORY_SAME || r->committed.end_offset <= 0)
		return 0;
	/* Up to unverified_end, the log has been saved, or is the leader's previous snapshot. */
	if (!check.is_compared && log_end_offset(r->log) > r->unverified_end)
		rc = save_unverified(r, err);
	if (rc == 0)
		r->unverified_end = r->download.id.end_offset;
	return rc;
}

int64_t raft_unverified_end(const struct raft *r)
{
	return r->unverified_end;
}
