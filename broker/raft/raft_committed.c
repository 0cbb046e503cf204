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

int raft_check_lineage(struct raft *r, struct snapshot_id id, struct raft_lineage lineage,
		       struct err *err)
{
	enum history_match match = raft_history_match_committed(r, lineage);

	if (match == HISTORY_OTHER)
		return raft_refuse_history(r, err);
	if (match == HISTORY_SAME || r->committed.end_offset <= 0)
		return 0;
	r->unverified_end = id.end_offset;
	/* After a recovery that is expected, and raft_check_recovery() has compared the offsets. */
	if (!raft_epoch_is_superseded(r->committed.epoch, id.epoch))
		say_warn("cannot verify that snapshot %" PRId64 "-%d includes the metadata that "
			 "this node has committed: partitions that it lacks will be renamed to "
			 "-stray instead of deleted (see man kavka-storage)",
			 id.end_offset, id.epoch);
	return 0;
}

int64_t raft_unverified_end(const struct raft *r)
{
	return r->unverified_end;
}

struct recovery_check {
	const struct raft *raft;
	struct snapshot_id kept;
	bool drops;
};

static int recovery_check_record(void *ctx, struct slice value, struct err *err UNUSED)
{
	struct recovery_check *check = ctx;
	const struct raft *r = check->raft;

	if (!check->drops)
		check->drops =
			recovery_drops(value, r->options.node_id, r->committed, &check->kept);
	return 0;
}

int raft_check_recovery(struct raft *r, struct snapshot_id id, const char *path, struct err *err)
{
	struct recovery_check check = {.raft = r};
	struct snapshot_contents contents;
	struct arena arena;

	if (id.epoch < RECOVERY_EPOCH_GAP || r->committed.end_offset <= 0)
		return 0;
	arena_init(&arena);
	int rc = snapshot_read(r->options.env, path, &arena, &contents, recovery_check_record,
			       &check, err);

	arena_fini(&arena);
	if (rc < 0 || !check.drops)
		return rc;
	char *reason = xasprintf("the quorum was recovered from offset %" PRId64
				 " in epoch %d, but this node has committed offset %" PRId64
				 " in epoch %d\n",
				 check.kept.end_offset, check.kept.epoch, r->committed.end_offset,
				 r->committed.epoch);

	return refusal_record(r, reason, err);
}
