/* Recovery: every batch from the recovery point on is read and checked; indexes, producers and
 * epochs are built again.
 *
 * In the unflushed tail, the log ends before the first batch that is damaged or incomplete. Damage
 * to what was flushed is no trace of the crash: it is reported and kept, reads of its offsets fail,
 * and the scan resumes at the next intact batch.
 *
 * A gap between offsets is no damage: cleaners leave them anywhere, in our log or in the leader's.
 * One gap is: where the end of a segment was lost with the power although the next one was written,
 * as a roll does not wait for the disk. segment_mark() tells the two apart.
 *
 * Until the machine reboots, the scan reads the page cache, which may have more than the disk will
 * ever get: see recover_rewrite(). */
#include "base/blocking.h"
#include "base/err.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "log/log_int.h"
#include "log/stray_file.h"
#include "wire/old_batch.h"

#include <errno.h>
#include <inttypes.h>

#define SAY_PLACE "broker/log"

struct recovery {
	struct log *log;
	/* Everything below was written and flushed: the log does not end before it. */
	int64_t recovery_point;
	/* Whatever the log has below is flushed; at least recovery_point. */
	int64_t flushed_offset;
	/* The epochs of the batches below are in leader-epoch-checkpoint. */
	int64_t known_epochs_offset;
	bool epochs_changed;
	bool has_late_gap;		/* above the checkpointed high watermark */
	bool is_cut;			/* the segments that follow have to go */
	/* of the segment that is being scanned */
	struct batch_scan scan;
	int64_t limit_offset;		/* the next segment's base; INT64_MAX: none */
	bool follows_damage;		/* an earlier segment is damaged */
	bool is_flushed;		/* it is closed, and below flushed_offset */
	int64_t flushed_bytes;		/* where its batches below flushed_offset end */
	struct aborted_txn *old_txns;	/* what its transaction index said */
	size_t old_txn_count;
	size_t old_txn_next;		/* those before it end below the scan */
};

static int recover_producers_to(struct log *log, int64_t offset, struct err *err);

static void recovery_init(struct recovery *r, struct log *log)
{
	const struct segment *active = log_active(log);
	const struct snapshots *snapshots = &log->snapshots;
	int64_t snapshot = snapshots->count ? snapshots->offsets[snapshots->count - 1] : 0;

	*r = (struct recovery){.log = log, .recovery_point = log->options->recovery_point};
	if (!log->options->was_clean) {
		/* A flushed log has epochs: without them the line is an earlier log's. */
		if (log->epochs.count == 0)
			r->recovery_point = 0;
		/* The log was truncated below the checkpoint, and may have rolled since. */
		for (size_t i = log->segment_count; i-- > 0 && log->segments[i]->is_marked;)
			r->recovery_point = MIN(r->recovery_point, log->segments[i]->base_offset);
	}
	/* Only log_checkpoint() writes a snapshot inside the active segment, after its flush. The
	 * metadata log has no other checkpoint. */
	if (!active->is_marked && snapshot > active->base_offset)
		r->recovery_point = MAX(r->recovery_point, snapshot);
	for (size_t i = 0; log->options->is_flushed_on_roll && i < log->segment_count; i++) {
		r->recovery_point = MAX(r->recovery_point, log->segments[i]->base_offset);
		if (log->segments[i]->is_marked)
			break;
	}
	/* A repair flushes the damaged segment, which removes its mark, long before the next
	 * checkpoint. Truncating at that damage would discard the intact records after it. */
	for (size_t i = 0; i + 1 < log->segment_count && !log->segments[i]->is_marked; i++)
		if (log->segments[i]->has_damage_file && !log->segments[i]->is_placeholder)
			r->recovery_point = MAX(r->recovery_point, log_segment_end(log, i));
	r->flushed_offset = log->options->was_clean ? INT64_MAX : r->recovery_point;
	r->known_epochs_offset = log->epochs.count ? r->flushed_offset : 0;
	/* The checkpoint may be that of an earlier replica of this partition. */
	for (size_t i = 0; i + 1 < log->segment_count; i++)
		if (log->segments[i]->is_marked)
			r->known_epochs_offset =
				MIN(r->known_epochs_offset, log->segments[i]->base_offset);
}

/* A whole, sound batch that may stand here. */
static bool batch_fits(const struct segment *s, const struct batch *b, int64_t next_offset)
{
	return batch_check(b) == 0 && (batch_any_crc_ok(b) || FAULT(crc_unchecked)) &&
	       b->base_offset >= next_offset &&
	       (b->base_offset == next_offset || !FAULT(gap_is_damage)) &&
	       batch_last_offset(b) - s->base_offset <= INT32_MAX;
}

/* No checksum covers the base offset. Unlike a real gap before `b`, a damaged one is not followed
 * by the next batch, or by the log end that a clean shutdown has checkpointed. */
static bool gap_is_false(struct recovery *r, const struct batch *b)
{
	struct log *log = r->log;
	int64_t gapless_end_offset = log->end_offset + b->last_offset_delta + 1;
	uint8_t next[8];

	if (b->base_offset == log->end_offset)
		return false;
	if (r->scan.pos == r->scan.end_pos)
		return log->options->was_clean && r->recovery_point == gapless_end_offset;
	return pool_read(log->pool, r->scan.file, next, sizeof(next), r->scan.pos, NULL) ==
		       (ssize_t)sizeof(next) &&
	       (int64_t)be64(next) == gapless_end_offset;
}

/* No checksum covers a batch's leader epoch, so it counts only where the file may be outdated:
 * that may lack epochs, or still have those of records that an earlier recovery cut off. */
static void recover_epoch(struct recovery *r, const struct batch *b)
{
	struct log *log = r->log;
	int32_t epoch = b->partition_leader_epoch;

	if (epoch < 0 || b->base_offset < r->known_epochs_offset)
		return;
	if (epoch < log_epoch_at(log, batch_last_offset(b)))
		r->epochs_changed |= epochs_truncate_end(&log->epochs, b->base_offset);
	if (epoch > log_latest_epoch(log))
		r->epochs_changed |= epochs_assign(&log->epochs, epoch, b->base_offset);
}

/* Behind damage, the scan may have missed a transaction's records, or the commit marker of the
 * producer's previous one. The old index knows whether `marker` aborted one, and where it began. */
static void recover_old_txn(struct recovery *r, const struct batch *marker, struct aborted_txn *txn)
{
	for (; r->old_txn_next < r->old_txn_count; r->old_txn_next++) {
		const struct aborted_txn *old = &r->old_txns[r->old_txn_next];

		if (old->last_offset > marker->base_offset)
			return;
		if (old->last_offset == marker->base_offset &&
		    old->producer_id == marker->producer_id)
			*txn = *old;
	}
}

static int recover_note(struct recovery *r, struct segment *s, const struct batch *b)
{
	struct log *log = r->log;
	struct aborted_txn aborted;
	int rc = segment_note(s, b, s->size_bytes);

	recover_epoch(r, b);
	r->has_late_gap |= b->magic == BATCH_MAGIC &&
			   log->end_offset + b->record_count < batch_next_offset(b) &&
			   batch_next_offset(b) > log->options->high_watermark;
	if (rc < 0)
		return rc;
	(void)!producers_note(&log->producers, b, &aborted);
	if ((s->is_damaged || r->follows_damage) && batch_is_control(b) &&
	    b->base_offset < r->flushed_offset)
		recover_old_txn(r, b, &aborted);
	return aborted.first_offset < 0 ? 0 : txn_index_add(s, &aborted);
}

/* Forgets what the indexes said. */
static int recover_reset(struct segment *s, bool has_txns)
{
	int rc = index_load(s, &s->offsets, NULL);

	if (rc == 0 || rc == E_CORRUPT)
		rc = index_load(s, &s->times, NULL);
	if (rc == 0 || rc == E_CORRUPT)
		rc = index_truncate(s, &s->offsets, 0);
	if (rc == 0)
		rc = index_truncate(s, &s->times, 0);
	/* No scan can rebuild the transaction index of an emptied segment. */
	if (rc == 0 && (s->size_bytes > 0 || !s->is_damaged || !has_txns))
		rc = txn_index_reset(s);
	/* The entry that segment_seal() writes is the only evidence of lost contents (loss.c). */
	if (s->size_bytes > 0 || !s->is_damaged)
		s->max_timestamp = NO_TIMESTAMP;
	s->size_bytes = 0;
	s->unindexed_bytes = 0;
	s->has_max_timestamp = true;
	s->max_timestamp_offset = s->base_offset;
	s->first_timestamp = NO_TIMESTAMP;
	return rc;
}

/* Keeps the bytes up to the scan's position, which held the offsets up to `end_offset`. */
static int recover_keep_damage(struct recovery *r, struct segment *s, int64_t end_offset)
{
	struct log *log = r->log;
	struct damage d = {s->size_bytes, r->scan.pos, log->end_offset, end_offset};
	int rc = 0;

	say_error("%s: segment %" PRId64 " has %" PRId64 " damaged bytes at position %" PRId64
		  ": offsets [%" PRId64 ", %" PRId64 ") cannot be read",
		  log->name, s->base_offset, d.end_pos - d.pos, d.pos, d.offset, d.end_offset);
	s->damages = xrealloc(s->damages, (s->damage_count + 1) * sizeof(d));
	s->damages[s->damage_count++] = d;
	segment_note_damage(s, d.pos);
	s->size_bytes = d.end_pos;
	/* The next batch gets an index entry: no walk over headers reaches it. */
	s->unindexed_bytes = (uint32_t)log->config->index_interval_bytes + 1;
	log->end_offset = end_offset;
	/* A transaction whose abort marker is damaged stays aborted. */
	for (size_t i = 0; rc == 0 && i < r->old_txn_count; i++)
		if (r->old_txns[i].last_offset >= d.offset &&
		    r->old_txns[i].last_offset < end_offset)
			rc = txn_index_add(s, &r->old_txns[i]);
	return rc;
}

/* What follows the recovered part of `s` is no intact batch. Sets is_cut if the log ends there. */
static int recover_damage(struct recovery *r, struct segment *s)
{
	int64_t offset = r->log->end_offset, resume_offset;
	int rc;

	r->is_cut = !r->is_flushed && offset >= r->flushed_offset;
	if (r->is_cut)
		return 0;
	rc = batch_scan_skip_damage(&r->scan, s->size_bytes, offset,
				    MIN(r->limit_offset, s->base_offset + INT32_MAX),
				    &resume_offset);
	if (rc < 0)
		return rc;
	if (rc == 1 && resume_offset <= r->flushed_offset)
		return recover_keep_damage(r, s, resume_offset);
	if (r->is_flushed)
		return recover_keep_damage(r, s, r->limit_offset);
	/* The damage reaches into the tail. Offsets that were flushed are not assigned again. */
	r->is_cut = true;
	return offset < r->recovery_point ? recover_keep_damage(r, s, r->recovery_point) : 0;
}

static int recover_batches(struct recovery *r, struct segment *s)
{
	struct log *log = r->log;
	struct batch b;
	int rc = 0;

	while (rc == 0 && !r->is_cut && (rc = batch_scan_next(&r->scan, &b)) != 0) {
		if (rc == 1 && batch_fits(s, &b, log->end_offset) &&
		    batch_next_offset(&b) <= r->limit_offset && !gap_is_false(r, &b)) {
			rc = recover_note(r, s, &b);
			log->end_offset = batch_next_offset(&b);
		} else if (rc == 1 || rc == E_CORRUPT || rc == E_SHORT) {
			rc = recover_damage(r, s);
		}
		if (log->end_offset <= r->flushed_offset)
			r->flushed_bytes = s->size_bytes;
	}
	return rc;
}

/* Saves the committed batches that follow the recovered part of `s`, whose file ends at `end_pos`.
 * No other replica is known to have them. */
static int recover_save_tail(struct segment *s, int64_t end_pos)
{
	struct log *log = s->log;
	size_t index = (size_t)log_segment_index(log, s->base_offset);
	int64_t end_offset = log->options->high_watermark;
	struct stray_file stray = {0};
	bool was_allowed;
	int rc;

	if (end_offset <= s->base_offset)
		return 0;
	if (log->end_offset < end_offset) /* the checkpoint lags: the rest may be committed too */
		end_offset = INT64_MAX;
	rc = stray_file_add(&stray, s, s->size_bytes, end_pos, end_offset);
	while (rc == 0 && ++index < log->segment_count) {
		s = log->segments[index];
		rc = stray_file_add(&stray, s, 0, s->size_bytes, end_offset);
	}
	/* A shard that recovers a log has already waited for the disk to read all of this. */
	was_allowed = blocking_allow(true);
	if (rc == 0)
		rc = stray_file_sync(&stray);
	blocking_allow(was_allowed);
	if (rc == 0)
		stray_file_keep(&stray, log);
	else if (log_no_space(rc))
		say_warn("%s: no room to save the committed records after the damage; to discard "
			 "them, set unclean.leader.election.enable for the topic",
			 log->name);
	stray_file_fini(&stray);
	return rc;
}

static int recover_truncate(struct segment *s, int64_t cut_bytes)
{
	struct log *log = s->log;
	struct env *env = log_env(log);
	int fd = segment_fd(s), rc;

	say_warn("%s: segment %" PRId64 " is damaged at byte %" PRId64 ", truncating %" PRId64
		 " bytes",
		 log->name, s->base_offset, s->size_bytes, cut_bytes);
	log->recovery.truncated_bytes += cut_bytes;
	log->size_bytes -= cut_bytes;
	if (fd < 0)
		return fd;
	rc = env->ops->truncate(env, fd, s->size_bytes);
	/* after another crash it must not stand behind what is written next */
	log_sync_segment_file(s, SEGMENT_LOG);
	return rc < 0 ? rc : log_sync(log, SYNC_BARRIER, NULL);
}

/* After a failed fsync, Linux keeps the unwritten pages in its cache and marks them clean. They
 * pass the scan, and no later fsync writes them, so a reboot would leave a hole before records that
 * were acknowledged since. Writing the bytes from `pos` on again makes the next sync include them.
 * A failing disk cannot be trusted to record its failure, so every recovery does this. */
static int recover_rewrite(struct segment *s, int64_t pos)
{
	struct env *env = log_env(s->log);
	uint8_t *data = pool_scratch(s->log->pool, (size_t)LOG_SCAN_BYTES);
	int fd = segment_fd(s), rc = MIN(fd, 0);

	while (rc == 0 && pos < s->size_bytes) {
		size_t len = (size_t)MIN(s->size_bytes - pos, (int64_t)LOG_SCAN_BYTES);
		ssize_t n = env_read(env, fd, data, len, pos);

		rc = n < 0 ? (int)n : env_write(env, fd, data, (size_t)n, pos);
		pos += (int64_t)len;
	}
	pool_scratch_free(s->log->pool);
	/* Retention takes it for the age of records without timestamps. */
	if (fd >= 0)
		(void)env->ops->set_mtime(env, fd, s->mtime_ms);
	/* Only a copy-on-write file system needs space for this, and the log must open so that
	 * records can be deleted. */
	return log_no_space(rc) ? 0 : rc;
}

/* Leaves the log end behind the last batch of the segment. */
static int recover_segment(struct recovery *r, struct segment *s)
{
	struct log *log = r->log;
	int64_t size_before = s->size_bytes;
	int rc = txn_index_read(s, &r->old_txns, &r->old_txn_count, NULL);

	if (rc < 0 && rc != E_CORRUPT)
		return rc;
	r->old_txn_next = 0;
	r->flushed_bytes = 0;
	log->end_offset = s->base_offset;
	rc = batch_scan_start(&r->scan, s, 0);
	if (rc == 0)
		rc = recover_reset(s, r->old_txn_count > 0);
	if (rc == 0)
		rc = recover_batches(r, s);
	batch_scan_end(&r->scan);
	free(r->old_txns);
	log->recovery.scanned_bytes += s->size_bytes;
	if (s->is_marked && !r->is_flushed && log->end_offset < r->limit_offset &&
	    !FAULT(hole_stays))
		r->is_cut = true;
	if (rc == 0 && r->is_cut)
		rc = recover_save_tail(s, size_before);
	if (rc == 0 && r->flushed_bytes < s->size_bytes && !log->options->has_rebooted &&
	    !FAULT(cached_tail_trusted))
		rc = recover_rewrite(s, r->flushed_bytes);
	if (rc == 0 && s->size_bytes < size_before)
		rc = recover_truncate(s, size_before - s->size_bytes);
	return rc;
}

/* The log goes on at `end_offset` in another segment. */
static int recover_seal(struct log *log, struct segment *s, int64_t end_offset)
{
	int rc = segment_seal(s);

	log->producers.end_offset = end_offset;
	return rc < 0 ? rc : snapshot_write(log, false);
}

/* A snapshot knows what producers did in batches that the scan did not see: damaged ones, and the
 * marker of a transaction that is open in the previous snapshot, if compaction has removed it. */
static bool needs_snapshot(const struct recovery *r, const struct segment *s, int64_t end_offset)
{
	return s->is_damaged || (r->is_flushed && !list_empty(&r->log->producers.ongoing) &&
				 snapshots_have(&r->log->snapshots, end_offset));
}

static int recover_index(struct recovery *r, size_t index, struct err *err)
{
	struct log *log = r->log;
	struct segment *s = log->segments[index];
	unsigned later_count = (unsigned)(log->segment_count - index - 1);
	int64_t end_offset;
	bool ends_damaged;
	int rc;

	r->limit_offset = later_count ? log->segments[index + 1]->base_offset : INT64_MAX;
	r->is_flushed = later_count && r->limit_offset <= r->flushed_offset;
	r->follows_damage |= index > 0 && log->segments[index - 1]->is_damaged;
	/* Should this be interrupted, the next start must not trust the half-built indexes. */
	rc = r->is_flushed ? segment_reindex_begin(s) : 0;
	if (rc == 0)
		rc = recover_segment(r, s);
	if (rc == 0 && r->is_cut && later_count) {
		say_warn("%s: deleting the %u subsequent segments", log->name, later_count);
		log->recovery.deleted_segment_count = later_count;
		rc = log_segments_drop(log, index + 1, later_count, false, err);
	}
	end_offset = log_segment_end(log, index);
	if (rc == 0 && needs_snapshot(r, s, end_offset))
		rc = recover_producers_to(log, end_offset, err);
	ends_damaged = s->damage_count && s->damages[s->damage_count - 1].end_pos == s->size_bytes;
	if (rc == 0 && s == log_active(log) && ends_damaged)
		rc = log_segment_create(log, end_offset);
	if (rc == 0 && s != log_active(log))
		rc = recover_seal(log, s, end_offset);
	/* No flush covers a segment below the recovery point again, and without its rebuilt
	 * transaction index the aborted records would be read as committed. The sync removes the
	 * flag file. */
	if (rc == 0 && s->has_txn_index && end_offset <= r->flushed_offset)
		log_sync_segment_file(s, SEGMENT_TXNINDEX);
	else if (rc == 0)
		rc = segment_reindex_end(s);
	if (rc == 0 && r->is_flushed)
		rc = segment_unmark(s);
	return rc < 0 ? log_fail(log, rc, err, "recovering segment %" PRId64, s->base_offset) : 0;
}

int log_recover(struct log *log, int64_t from_offset, struct err *err)
{
	size_t first = (size_t)MAX(log_segment_index(log, from_offset), 0);
	/* The snapshot of the remote records cannot be rebuilt from the local ones. */
	int64_t kept_offset = log->tiering == LOG_TIERING_OFF ? -1 : log->segments[0]->base_offset;
	struct recovery r;
	int rc = 0;

	recovery_init(&r, log);
	log->recovery.was_scanned = true;
	log->recovery.recovery_point = r.recovery_point;
	if (r.flushed_offset != INT64_MAX)
		rc = snapshot_remove(log, MAX(r.flushed_offset, kept_offset) + 1, INT64_MAX);
	if (rc < 0)
		return log_fail(log, rc, err, "removing producer snapshots");
	rc = recover_producers_to(log, log->segments[first]->base_offset, err);
	for (size_t i = first; rc == 0 && !r.is_cut && i < log->segment_count; i++)
		rc = recover_index(&r, i, err);
	if (rc < 0)
		return rc;
	if (r.has_late_gap)
		log->recovery.compacted_end_offset = log->end_offset;
	log->producers.end_offset = log->end_offset;
	rc = snapshot_remove(log, log->end_offset + 1, INT64_MAX);
	/* A full disk must not prevent opening: then the file waits for the next flush. */
	log->epochs.is_unwritten |= r.epochs_changed;
	if (rc == 0 && r.epochs_changed && log_has_room(log))
		rc = log_sync(log, SYNC_EPOCHS, NULL);
	return rc < 0 ? log_fail(log, rc, err, "completing recovery") : 0;
}

/* ---- The producers' state -------------------------------------------------------------------- */

/* The part of one segment in [producers' end, end_offset), without damaged batches. */
static int replay_segment(struct producers *p, struct segment *s, int64_t end_offset)
{
	struct batch_scan scan;
	struct batch b;
	int64_t pos = 0, resume_offset;
	int rc = segment_find(s, p->end_offset, &pos, &b, NULL);

	if (rc <= 0 && rc != E_CORRUPT)
		return rc;
	rc = batch_scan_start(&scan, s, pos);
	while (rc >= 0 && scan.pos < scan.end_pos) {
		struct aborted_txn aborted;

		pos = scan.pos;
		rc = batch_scan_next(&scan, &b);
		if (rc == 1 && batch_check(&b) == 0 && batch_any_crc_ok(&b)) {
			if (batch_last_offset(&b) >= p->end_offset && b.base_offset < end_offset)
				(void)!producers_note(p, &b, &aborted);
		} else if (rc == 1 || rc == E_CORRUPT || rc == E_SHORT) {
			segment_note_damage(s, pos);
			rc = batch_scan_skip_damage(&scan, pos, s->base_offset, INT64_MAX,
						    &resume_offset);
		}
	}
	batch_scan_end(&scan);
	return MIN(rc, 0);
}

/* The producers as they were at `offset`, the base of a segment or the log end. */
static int recover_producers_to(struct log *log, int64_t offset, struct err *err)
{
	struct producers *p = &log->producers;
	int rc = snapshot_load(log, offset);
	size_t i = (size_t)MAX(log_segment_index(log, p->end_offset), 0);

	for (; rc == 0 && p->end_offset < offset && i < log->segment_count; i++)
		if (log->segments[i]->base_offset < offset)
			rc = replay_segment(p, log->segments[i], offset);
	p->end_offset = MAX(offset, log->start_offset);
	return rc < 0 ? log_fail(log, rc, err, "loading the producer state") : 0;
}

int log_snapshot_at(struct log *log, int64_t offset, struct slice *out)
{
	size_t index = (size_t)log_segment_index(log, offset);
	struct slice older = SLICE_NULL;
	struct producers p;
	uint8_t *data;
	size_t len;
	int rc = snapshot_bytes(log, offset, out);

	if (rc != -ENOENT && rc != E_CORRUPT)
		return rc;
	/* A roll does not sync its snapshot. */
	while (index > 0 && (rc == -ENOENT || rc == E_CORRUPT))
		rc = snapshot_bytes(log, log->segments[--index]->base_offset, &older);
	if (rc < 0 && rc != -ENOENT && rc != E_CORRUPT)
		return rc;
	producers_init(&p);
	if (rc == 0)
		snapshot_decode(log, older, &p);
	slice_unref(&older);
	for (rc = 0; rc == 0 && log->segments[index]->base_offset < offset; index++) {
		p.end_offset = log->segments[index]->base_offset;
		rc = replay_segment(&p, log->segments[index], offset);
	}
	if (rc == 0) {
		data = snapshot_encode(&p, &len);
		*out = slice_copy(data, len);
		free(data);
	}
	producers_clear(&p);
	return rc;
}

int log_rebuild_producers(struct log *log, struct err *err)
{
	int rc = snapshot_remove(log, log->end_offset + 1, INT64_MAX);

	if (rc < 0)
		return log_fail(log, rc, err, "removing producer snapshots");
	return recover_producers_to(log, log->end_offset, err);
}
