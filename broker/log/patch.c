#include "log/patch.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "log/cleaner.h"
#include "log/disk_reserve.h"
#include "log/log_int.h"
#include "log/stray_file.h"
#include "wire/old_batch.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#define SAY_PLACE "broker/log"
#define STEP_BYTES (1 << 20)
#define AHEAD_BYTES (4 << 20)

enum patch_phase { PHASE_PREPARING, PHASE_SURVEYING, PHASE_FILLING, PHASE_SYNCING };

/* What other replicas have supplied for one hole. */
struct filling {
	int64_t size_bytes;
	int64_t first_timestamp; /* of the first batch, if any */
	bool is_compacted;       /* some offsets have no record */
};

struct patch {
	struct env *env;
	struct log *log; /* NULL: cancelled */
	struct segment *old;
	enum patch_phase phase;
	struct log_reader *reader;
	struct survey survey; /* its damages are the holes */

	/* one visit of the holes */
	size_t hole_index;
	struct filling filling;
	int64_t pos;         /* in the old segment */
	int64_t next_offset; /* follows the last batch of the copy */
	int64_t size_bytes;  /* of the copy; in the dry run, of the supplied batches */
	bool are_producers_stale;

	/* the copy */
	struct segment *copy;     /* NULL in the dry run */
	struct aborted_txn *txns; /* the old transaction index, then the supplied entries */
	size_t old_txn_count, txn_count, txn_cap;
	struct stray_file stray; /* what it omits */

	/* its fsync, on another thread */
	struct env_work work;
	struct file_ref *files[SEGMENT_FILES];
	bool is_syncing, is_freed;
};

struct patch *patch_new(struct log *log, int64_t offset)
{
	assert(!log->patch);
	for (size_t i = 0; i < log->segment_count; i++) {
		struct segment *s = log->segments[i];

		if (!s->is_damaged || s->base_offset < offset ||
		    log_segment_end(log, i) <= log->start_offset)
			continue;
		log->patch = xmalloc(sizeof(*log->patch));
		*log->patch = (struct patch){
			.env = log_env(log),
			.log = log,
			.old = s,
			.reader = log_reader_new(AHEAD_BYTES, NULL, NULL),
		};
		break;
	}
	return log->patch;
}

void log_cancel_patch(struct log *log, const struct segment *s)
{
	struct patch *patch = log->patch;

	if (!patch || (s && s != patch->old))
		return;
	if (patch->copy) /* the next start removes what this fails to */
		(void)!segment_delete(patch->copy, false);
	segment_free(patch->copy);
	patch->copy = NULL;
	patch->log = NULL;
	log->patch = NULL;
}

void patch_free(struct patch *patch)
{
	if (!patch)
		return;
	if (patch->log)
		log_cancel_patch(patch->log, NULL);
	patch->is_freed = true;
	if (patch->is_syncing)
		return;
	for (int i = 0; i < SEGMENT_FILES; i++)
		file_unref(patch->files[i]);
	stray_file_fini(&patch->stray);
	log_reader_free(patch->reader);
	free(patch->survey.damages);
	free(patch->txns);
	free(patch);
}

bool patch_is_cancelled(const struct patch *patch)
{
	return !patch->log || patch->log->is_offline;
}

int64_t patch_base_offset(const struct patch *patch)
{
	return patch->old->base_offset;
}

bool patch_is_placeholder(const struct patch *patch)
{
	return patch->old->is_placeholder;
}

static int patch_error(struct log *log, int rc, struct err *err)
{
	if (rc == E_OFFLINE || rc == E_TOO_LARGE)
		return err_sys(err, rc, "%s: repairing a segment", log->path);
	return rc < 0 ? log_error(log, rc, err, "repairing a segment") : rc;
}

/* ---- Writing the copy ------------------------------------------------------------------------ */

static bool patch_has_room(const struct patch *patch, const struct batch *b, int64_t bytes_max)
{
	return patch->size_bytes + (int64_t)b->size_bytes <= bytes_max &&
	       batch_last_offset(b) - patch->old->base_offset <= INT32_MAX;
}

static int patch_append(struct patch *patch, const struct batch *b)
{
	struct segment *copy = patch->copy;
	int rc;

	assert(b->base_offset >= patch->next_offset);
	if (!patch_has_room(patch, b, INT32_MAX))
		return E_TOO_LARGE;
	patch->next_offset = batch_next_offset(b);
	patch->size_bytes += (int64_t)b->size_bytes;
	if (!copy)
		return 0;
	rc = disk_reserve_claim(copy, DISK_USE_COMPACTION, b->size_bytes);
	if (rc < 0)
		return rc;
	rc = segment_fd(copy);
	if (rc >= 0)
		rc = env_write(patch->env, rc, b->data, b->size_bytes, copy->size_bytes);
	disk_reserve_release(b->size_bytes);
	return rc < 0 ? rc : segment_note(copy, b, copy->size_bytes);
}

/* Whether the old segment's next bytes are in the page cache. If not, another thread reads them. */
static bool patch_can_read(struct patch *patch, int64_t pos)
{
	int64_t len = MIN(patch->old->size_bytes - pos, (int64_t)STEP_BYTES);
	struct file_range *uncached;
	int fd;

	if (log_reader_is_waiting(patch->reader))
		return false;
	uncached = log_reader_uncached(patch->reader);
	fd = segment_fd(patch->old);
	if (uncached && fd >= 0 && !env_is_cached(patch->env, fd, pos, len))
		*uncached = (struct file_range){
			.file = file_ref(patch->old->file.ref), .pos = pos, .len = (size_t)len};
	return !log_reader_waits(patch->reader, patch->env);
}

/* Copies some of the intact batches that precede `end_pos` and `end_offset`. */
static int patch_copy(struct patch *patch, int64_t end_pos, int64_t end_offset)
{
	struct batch_scan scan;
	struct batch b;
	int rc;

	if (!patch_can_read(patch, patch->pos))
		return PATCH_AGAIN;
	end_pos = MIN(end_pos, patch->pos + STEP_BYTES);
	rc = batch_scan_start(&scan, patch->old, patch->pos);
	while (rc == 0 && patch->pos < end_pos) {
		rc = batch_scan_next(&scan, &b);
		if (rc == 1 && batch_is_intact(&b, patch->next_offset, end_offset)) {
			rc = patch_append(patch, &b);
		} else if (rc >= 0 || rc == E_CORRUPT || rc == E_SHORT) {
			segment_note_damage(patch->old, patch->pos);
			rc = E_CORRUPT;
		}
		patch->pos = scan.pos;
	}
	batch_scan_end(&scan);
	return rc < 0 ? rc : PATCH_AGAIN;
}

int patch_write(struct patch *patch, struct err *err)
{
	int rc;

	assert(patch->phase == PHASE_FILLING && !patch->copy);
	patch->hole_index = 0;
	patch->pos = patch->size_bytes = 0;
	patch->next_offset = patch->old->base_offset;
	patch->copy = segment_new(patch->log, patch->old->base_offset);
	patch->copy->is_cleaned = true;
	rc = txn_index_read(patch->old, &patch->txns, &patch->old_txn_count, NULL);
	patch->txn_count = patch->txn_cap = patch->old_txn_count;
	if (rc == 0)
		rc = segment_create(patch->copy);
	return patch_error(patch->log, rc, err);
}

/* ---- Holes ----------------------------------------------------------------------------------- */

struct offset_range patch_hole(const struct patch *patch)
{
	int64_t offset = MAX(patch->next_offset, patch->log->start_offset), end_offset;

	assert(patch->hole_index < patch->survey.damage_count);
	end_offset = patch->survey.damages[patch->hole_index].end_offset;
	return (struct offset_range){MIN(offset, end_offset), end_offset};
}

/* Logs that have the same leader epoch at an offset have the same record there. A compacted log may
 * never have seen an epoch that lies between two of its own. */
static bool patch_epoch_matches(const struct patch *patch, const struct batch *b)
{
	const struct log *log = patch->log;
	int32_t own_epoch = log_epoch_at(log, batch_last_offset(b));

	if (own_epoch < 0 || b->partition_leader_epoch == own_epoch)
		return true;
	return log->config->cleanup_compact && b->partition_leader_epoch > own_epoch &&
	       b->partition_leader_epoch < log_epoch_at(log, patch_hole(patch).end_offset);
}

/* Removes the first batch from `records`, and returns its patch_source_offset(). */
static int64_t patch_source_next(const struct patch *patch, struct slice *records, struct batch *b)
{
	struct offset_range hole = patch_hole(patch);
	struct batch next;

	if (batch_next_any(b, &records->data, &records->len) != 1 ||
	    !batch_is_intact(b, patch->next_offset, INT64_MAX))
		return -1;
	/* A gap is a damaged base offset if the batch after it overlaps its successor. */
	if (b->base_offset > hole.offset &&
	    batch_parse_header_any(&next, records->data, records->len) == 0 &&
	    next.base_offset <= batch_last_offset(b))
		return -1;
	if (b->base_offset >= hole.end_offset)
		return hole.end_offset;
	if (batch_next_offset(b) > hole.end_offset || !patch_epoch_matches(patch, b))
		return -1;
	/* The header of a compressed message set has only its last offset. */
	if (b->magic < BATCH_MAGIC && batch_codec(b) != COMPRESSION_NONE)
		return hole.offset;
	return b->base_offset;
}

int64_t patch_source_offset(const struct patch *patch, struct slice records)
{
	struct batch b;

	return patch_source_next(patch, &records, &b);
}

/* The aborted transaction that `b` belongs to or ends, or NULL. */
static struct log_aborted_txn *source_find_txn(const struct patch_source *source,
					       const struct batch *b)
{
	for (size_t i = 0; batch_is_transactional(b) && i < source->aborted_count; i++)
		if (source->aborted[i].producer_id == b->producer_id &&
		    source->aborted[i].first_offset <= b->base_offset)
			return &source->aborted[i];
	return NULL;
}

static int txn_compare(const void *a, const void *b)
{
	const struct aborted_txn *x = a, *y = b;

	return (x->last_offset > y->last_offset) - (x->last_offset < y->last_offset);
}

/* The transaction index may have been lost with the records. The last stable offset of that time is
 * unknown; one that is too low only prolongs a search. */
static void patch_index_abort(struct patch *patch, const struct log_aborted_txn *txn,
			      int64_t marker_offset)
{
	struct aborted_txn entry = {txn->producer_id, txn->first_offset, marker_offset, 0};

	if (patch->old_txn_count > 0 &&
	    bsearch(&entry, patch->txns, patch->old_txn_count, sizeof(entry), txn_compare))
		return;
	patch->txns = grow_array(patch->txns, patch->txn_count, &patch->txn_cap, sizeof(entry));
	patch->txns[patch->txn_count++] = entry;
}

/* Whether the producer state was rebuilt without this batch, and is wrong because of that. */
static bool patch_producers_lack(const struct patch *patch, const struct batch *b)
{
	const struct producer *producer;

	if (!batch_has_producer_id(b))
		return false;
	producer = producers_get(&patch->log->producers, b->producer_id);
	if (!producer)
		return b->max_timestamp >
		       env_wall_ms(patch->env) -
			       patch->log->pool->options.producer_id_expiration_ms;
	/* The batch may have begun or ended the transaction that is taken to be open. */
	if (producer->txn_first_offset >= 0 &&
	    producer->txn_first_offset <= patch->survey.end_offset)
		return true;
	if (batch_is_control(b))
		return false;
	if (producer->batch_count == 0)
		return producer->producer_epoch <= b->producer_epoch;
	return producer->batches[producer->batch_count - 1].last_offset < b->base_offset;
}

static void filling_add(struct filling *f, const struct batch *b)
{
	if (b->record_count == 0 && b->max_timestamp == NO_TIMESTAMP) /* from patch_skip() */
		return;
	if (f->size_bytes == 0)
		f->first_timestamp = b->max_timestamp;
	f->size_bytes += (int64_t)b->size_bytes;
	f->is_compacted |= b->record_count <= b->last_offset_delta;
}

static int patch_take(struct patch *patch, const struct patch_source *source, const struct batch *b)
{
	struct log_aborted_txn *txn = source_find_txn(source, b);

	filling_add(&patch->filling, b);
	if (txn && batch_is_control(b)) {
		if (patch->copy)
			patch_index_abort(patch, txn, b->base_offset);
		txn->producer_id = NO_PRODUCER_ID;
	} else if (txn && patch->log->config->cleanup_compact) {
		/* Our cleaner may have removed the transaction from the index already: its records
		 * would come back as committed ones. */
		patch_leave_gap(patch, batch_next_offset(b));
		return 0;
	}
	patch->are_producers_stale |= patch_producers_lack(patch, b);
	return patch_append(patch, b);
}

/* An empty segment may stand for many. The rest of its offsets go to a new placeholder. */
static int patch_split(struct patch *patch, int64_t offset)
{
	int rc = log_placeholder_create(patch->log, offset);

	if (rc < 0)
		return log_fail(patch->log, rc, NULL, "splitting a lost segment");
	patch->next_offset = offset;
	patch->survey.end_offset = patch->survey.damages[0].end_offset = offset;
	return 0;
}

int patch_fill(struct patch *patch, const struct patch_source *source, struct err *err)
{
	const struct topic_config *config = patch->log->config;
	struct slice records = source->records;
	int rc = 0;

	while (rc == 0) {
		struct offset_range hole = patch_hole(patch);
		struct batch b;
		int64_t offset = patch_source_next(patch, &records, &b);

		if (offset < 0 || offset == hole.end_offset ||
		    (offset > hole.offset && !config->cleanup_compact))
			break;
		patch->filling.is_compacted |= offset > hole.offset;
		if (patch->old->size_bytes == 0 && offset > patch->old->base_offset &&
		    !patch_has_room(patch, &b, config->segment_bytes))
			rc = patch_split(patch, offset);
		else
			rc = patch_take(patch, source, &b);
	}
	return patch_error(patch->log, rc, err);
}

void patch_copy_gap(struct patch *patch, int64_t end_offset)
{
	patch->filling.is_compacted = true;
	patch_leave_gap(patch, end_offset);
}

void patch_leave_gap(struct patch *patch, int64_t end_offset)
{
	assert(end_offset >= patch->next_offset);
	assert(end_offset <= patch_hole(patch).end_offset);
	patch->next_offset = end_offset;
}

/* Covers offsets below `end_offset`, but only those of one leader epoch. */
static int patch_append_empty(struct patch *patch, int64_t end_offset)
{
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	int64_t epoch_end_offset;
	int32_t found_epoch;
	struct slice bytes;
	struct batch b;
	int rc;

	options.base_offset = patch->next_offset;
	options.partition_leader_epoch = log_epoch_at(patch->log, patch->next_offset);
	log_epoch_end(patch->log, options.partition_leader_epoch, &found_epoch, &epoch_end_offset);
	if (epoch_end_offset > patch->next_offset)
		end_offset = MIN(end_offset, epoch_end_offset);
	batch_builder_init(&builder, &options);
	builder.last_offset_delta_min =
		(int32_t)MIN(end_offset - patch->next_offset - 1, (int64_t)INT32_MAX);
	rc = batch_builder_finish(&builder, NULL, &bytes);
	batch_builder_fini(&builder);
	if (rc < 0)
		return rc;
	rc = batch_parse(&b, bytes.data, bytes.len);
	if (rc == 0)
		rc = patch_append(patch, &b);
	slice_unref(&bytes);
	return rc;
}

/* Without its marker, an aborted transaction would merge with the producer's next one. */
static int patch_append_abort(struct patch *patch, const struct aborted_txn *txn)
{
	static const struct producer expired;
	const struct producer *producer = producers_get(&patch->log->producers, txn->producer_id);
	uint8_t bytes[BATCH_MARKER_BYTES];
	struct batch b;
	int rc;

	if (!producer)
		producer = &expired;
	batch_write_marker(bytes, txn->producer_id, producer->producer_epoch,
			   producer->coordinator_epoch, false, segment_newest_ms(patch->old),
			   log_epoch_at(patch->log, txn->last_offset));
	batch_set_base_offset(bytes, txn->last_offset);
	rc = batch_parse(&b, bytes, sizeof(bytes));
	if (rc < 0)
		return rc;
	patch->are_producers_stale |= patch_producers_lack(patch, &b);
	return patch_append(patch, &b);
}

int patch_skip(struct patch *patch, int64_t end_offset, struct err *err)
{
	size_t i = 0;
	int rc = 0;

	patch->next_offset = patch_hole(patch).offset;
	while (rc == 0 && patch->next_offset < end_offset) {
		while (i < patch->old_txn_count && patch->txns[i].last_offset < patch->next_offset)
			i++;
		if (i == patch->old_txn_count)
			rc = patch_append_empty(patch, end_offset);
		else if (patch->txns[i].last_offset > patch->next_offset)
			rc = patch_append_empty(patch, MIN(patch->txns[i].last_offset, end_offset));
		else
			rc = patch_append_abort(patch, &patch->txns[i]);
	}
	return patch_error(patch->log, rc, err);
}

/* ---- Expired tombstones ---------------------------------------------------------------------- */

/* The timestamp of the batch before the hole. INT64_MAX: there is none; NO_TIMESTAMP: unknown. */
static int64_t patch_timestamp_before(const struct patch *patch, const struct damage *hole)
{
	const struct log *log = patch->log;
	struct segment *s;
	struct batch b;
	int64_t pos;

	if (hole->offset <= MAX(log->start_offset, log->segments[0]->base_offset))
		return INT64_MAX;
	s = log->segments[log_segment_index(log, hole->offset - 1)];
	if (s != patch->old && segment_max_timestamp(s, NULL) == 0)
		return segment_newest_ms(s);
	if (segment_find(s, hole->offset - 1, &pos, &b, NULL) == 1)
		return b.max_timestamp;
	return NO_TIMESTAMP;
}

static bool patch_may_have_expired(const struct patch *patch, int64_t timestamp)
{
	return timestamp <= env_wall_ms(patch->env) - patch->log->config->delete_retention_ms;
}

/* Replicas are compacted independently, so a log spliced from two can have a record without the
 * tombstone that deleted it. Whether that is ruled out for the hole that was just filled. */
static bool patch_is_safe(const struct patch *patch, const struct damage *hole)
{
	const struct filling *f = &patch->filling;

	if (!patch->log->config->cleanup_compact)
		return true;
	/* The source has what we had, or the offsets are lost. */
	if (!f->is_compacted && f->size_bytes == 0)
		return true;
	if (f->size_bytes == hole->end_pos - hole->pos && f->size_bytes > 0)
		return true;
	/* No tombstone in or after the hole is old enough to have expired. */
	return !patch_may_have_expired(patch, patch_timestamp_before(patch, hole)) &&
	       (f->size_bytes == 0 || !patch_may_have_expired(patch, f->first_timestamp));
}

/* ---- Swapping -------------------------------------------------------------------------------- */

static void patch_sync_run(struct env_work *work)
{
	struct patch *patch = CONTAINER_OF(work, struct patch, work);

	for (int i = 0; work->rc == 0 && i < SEGMENT_FILES; i++)
		if (patch->files[i])
			work->rc = log_fsync(patch->env, patch->files[i]->fd);
	if (work->rc == 0)
		work->rc = stray_file_sync(&patch->stray);
}

static void patch_sync_done(struct env_work *work)
{
	struct patch *patch = CONTAINER_OF(work, struct patch, work);

	patch->is_syncing = false;
	if (patch->is_freed)
		patch_free(patch);
}

static int patch_sync(struct patch *patch)
{
	struct segment *copy = patch->copy;
	struct env *env = patch->env;
	int rc = segment_seal(copy);

	if (patch->txn_count > 0)
		qsort(patch->txns, patch->txn_count, sizeof(*patch->txns), txn_compare);
	for (size_t i = 0; rc == 0 && i < patch->txn_count; i++)
		rc = txn_index_add(copy, &patch->txns[i]);
	if (rc < 0)
		return rc;
	for (int i = 0; i < SEGMENT_FILES; i++) {
		char path[LOG_PATH_MAX];
		int fd;

		if (i == SEGMENT_TXNINDEX && !copy->has_txn_index)
			continue;
		segment_path(copy, (enum segment_file)i, path);
		fd = env->ops->open(env, path, ENV_WRITE);
		if (fd < 0)
			return fd;
		patch->files[i] = pool_file_new(env, fd);
	}
	/* Retention goes by this if the copy has no timestamps. */
	copy->mtime_ms = copy->created_ms = segment_newest_ms(patch->old);
	rc = env->ops->set_mtime(env, patch->files[SEGMENT_LOG]->fd, copy->mtime_ms);
	if (rc < 0)
		return rc;
	patch->phase = PHASE_SYNCING;
	patch->is_syncing = true;
	patch->work = (struct env_work){.run = patch_sync_run, .done = patch_sync_done};
	env->ops->work(env, &patch->work);
	return PATCH_AGAIN;
}

static int patch_swap(struct patch *patch)
{
	struct segment *copy = patch->copy;
	struct log *log = patch->log;
	int64_t base_offset = copy->base_offset;
	int rc = patch->work.rc;

	/* Before the swap, so that no crash leaves them with a log that looks intact. */
	if (rc == 0 && patch->are_producers_stale)
		rc = snapshot_remove(log, base_offset + 1, INT64_MAX);
	/* The source may have had records that later ones supersede. */
	if (rc == 0)
		rc = log_rewind_cleaner(log, base_offset);
	if (rc < 0)
		return rc;
	stray_file_keep(&patch->stray, log);
	rc = log_segment_rename(log, base_offset, ".cleaned", ".swap");
	/* From here on the next start completes the swap or undoes it, by the files' names. */
	patch->copy = NULL;
	if (rc < 0) {
		segment_free(copy);
		return log_fail(log, rc, NULL, "replacing a damaged segment");
	}
	rc = log_segments_replace(log, 1, copy);
	if (rc == 0)
		rc = log_sync(log, SYNC_DIRECTORY, NULL);
	if (rc == 0 && patch->are_producers_stale)
		rc = log_rebuild_producers(log, NULL);
	if (rc < 0)
		return log_fail(log, rc, NULL, "replacing a damaged segment");
	producers_high_watermark(&log->producers, log->high_watermark);
	say_info("%s: repaired segment %" PRId64, log->name, base_offset);
	log_check(log);
	return PATCH_DONE;
}

/* ---- Steps ----------------------------------------------------------------------------------- */

/* Waits until neither appends, a flush nor the cleaner use the segment's files. */
static int patch_prepare(struct patch *patch)
{
	struct log *log = patch->log;
	int rc = segment_fd(patch->old);

	if (rc == -ENOENT) /* a file that has been removed is one large hole */
		rc = segment_recreate(patch->old);
	if (rc >= 0)
		rc = segment_max_timestamp(patch->old, NULL);
	if (rc == 0 && patch->old == log_active(log))
		rc = log_roll_to(log, log->end_offset, NULL);
	if (rc < 0)
		return rc;
	if (patch->old == log_active(log)) { /* it has no offsets: the flag file was stale */
		rc = segment_clear_damage(patch->old);
		return rc < 0 ? rc : PATCH_DONE;
	}
	patch->survey = survey_of(patch->old);
	if (log->cleaner)
		cleaner_forget(log->cleaner, log);
	else if (log->recovery_point < patch->survey.end_offset)
		log_flush_later(log, patch->survey.end_offset);
	else
		patch->phase = PHASE_SURVEYING;
	return PATCH_AGAIN;
}

static void patch_set_holes(struct patch *patch, const struct damage *holes, size_t count)
{
	patch->survey.damages = xmemdup(holes, count * sizeof(*holes));
	patch->survey.damage_count = count;
}

static int patch_survey(struct patch *patch)
{
	struct survey *v = &patch->survey;
	struct segment *s = patch->old;
	int rc = 0;

	if (s->size_bytes == 0) {
		patch_set_holes(patch, &(struct damage){0, 0, s->base_offset, v->end_offset}, 1);
	} else if (s->is_surveyed && !patch->log->has_read_error) { /* which may be transient */
		patch_set_holes(patch, s->damages, s->damage_count);
	} else if (v->pos < s->size_bytes) {
		if (patch_can_read(patch, v->pos))
			rc = survey_advance(v, STEP_BYTES);
		return rc < 0 ? rc : PATCH_AGAIN;
	} else if (v->damage_count > 0) {
		segment_set_damages(s, v->damages, v->damage_count);
	}
	/* Even without holes: the page cache may be hiding damage on the disk. */
	patch->phase = PHASE_FILLING;
	return PATCH_AGAIN;
}

/* A hole can have batches with valid checksums, since none covers a base offset. They are saved
 * unless other replicas have supplied as many bytes, or their offsets were deleted. */
static int patch_save_hole(struct patch *patch, const struct damage *hole)
{
	if (!patch->copy || patch->filling.size_bytes == hole->end_pos - hole->pos ||
	    MAX(hole->end_offset, hole->offset + 1) <= patch->log->start_offset)
		return 0;
	if (FAULT(base_offset_trusted))
		return 0;
	return stray_file_add(&patch->stray, patch->old, hole->pos, hole->end_pos, INT64_MAX);
}

static int patch_advance(struct patch *patch)
{
	const struct survey *v = &patch->survey;

	for (; patch->hole_index < v->damage_count; patch->hole_index++) {
		const struct damage *hole = &v->damages[patch->hole_index];
		int rc;

		if (patch->copy && patch->pos < hole->pos)
			return patch_copy(patch, hole->pos, hole->offset);
		patch->pos = hole->end_pos;
		patch->next_offset = MAX(patch->next_offset, hole->offset);
		if (patch_hole(patch).offset < hole->end_offset)
			return PATCH_AT_HOLE;
		if (!patch_is_safe(patch, hole))
			return PATCH_UNSAFE;
		rc = patch_save_hole(patch, hole);
		if (rc < 0)
			return rc;
		patch->filling = (struct filling){0};
	}
	if (!patch->copy)
		return PATCH_DRY_RUN_DONE;
	if (patch->pos < patch->old->size_bytes)
		return patch_copy(patch, patch->old->size_bytes, v->end_offset);
	return patch_sync(patch);
}

int patch_step(struct patch *patch, struct err *err)
{
	struct log *log = patch->log;
	int rc = PATCH_AGAIN;

	assert(!patch_is_cancelled(patch));
	switch (patch->phase) {
	case PHASE_PREPARING: rc = patch_prepare(patch); break;
	case PHASE_SURVEYING: rc = patch_survey(patch); break;
	case PHASE_FILLING: rc = patch_advance(patch); break;
	case PHASE_SYNCING:
		if (!patch->is_syncing)
			rc = patch_swap(patch);
	}
	return rc == LOG_SYNCING ? PATCH_AGAIN : patch_error(log, rc, err);
}
