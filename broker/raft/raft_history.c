/* Tells logs of different histories apart.
 *
 * Raft takes two logs that have the same epoch at an offset to be equal up to there. That fails
 * once a majority of the voters has been emptied or restored: they use epochs and offsets a second
 * time. But no leader continues its epoch after a restart, so the checksum of an epoch's first
 * batch, which covers the time of the election, identifies all of the epoch and what precedes it.
 *
 * The lineage lists each epoch with its start offset and that checksum. Snapshots carry it, so it
 * outlives the log. It is compared wherever a follower would continue with a leader's data:
 *
 *	records		A Fetch has the checksum of the follower's last epoch. If the leader's
 *			differs, the fetch acknowledges nothing.
 *	a snapshot	The follower looks for its last committed record in the snapshot's lineage.
 *
 * On a contradiction, and never for lack of knowledge, the follower stops (raft_committed.c).
 * Snapshots of Apache Kafka, of kavka 0.5 and of a recovery (recovery.h) have no lineage. It is
 * then rebuilt from what remains of the log before them. */
#include "base/fault.h"
#include "base/mem.h"
#include "raft/raft_int.h"

/* Of a snapshot: 17 KiB, or years of ordinary elections. */
#define LINEAGE_EPOCHS_MAX 1024
#define CRC_UNKNOWN 0

/* The epochs that start before `end_offset`. */
static struct raft_lineage lineage_before(struct raft_lineage lineage, int64_t end_offset)
{
	while (lineage.count > 0 && lineage.epochs[lineage.count - 1].start_offset >= end_offset)
		lineage.count--;
	return lineage;
}

static void history_add(struct raft *r, int32_t leader_epoch, int64_t start_offset, int32_t crc)
{
	struct raft_lineage *own = &r->lineage;

	own->epochs = grow_array(own->epochs, own->count, &r->lineage_cap, sizeof(*own->epochs));
	own->epochs[own->count++] = (struct snapshot_header_record_epoch){
		.leader_epoch = leader_epoch, .start_offset = start_offset, .crc = crc};
}

/* Unknown unless the batch at `offset` is intact and certainly the first of its epoch. */
static int32_t history_read_crc(struct raft *r, int64_t offset)
{
	struct slice bytes = SLICE_NULL;
	int32_t crc = CRC_UNKNOWN;
	struct batch b;

	if (offset > 0 && offset == log_start_offset(r->log))
		return crc;
	if (log_read_copy(r->log, offset, 1, log_end_offset(r->log), NULL, &bytes, NULL) == 0 &&
	    batch_parse(&b, bytes.data, bytes.len) == 0 && batch_is_control(&b))
		crc = (int32_t)b.crc;
	slice_unref(&bytes);
	return crc;
}

/* Without it, an upgraded node could not identify its last epoch until the next election. */
static void history_rebuild(struct raft *r, struct snapshot_id id)
{
	int64_t offset = log_start_offset(r->log);
	int32_t epoch = -1;

	while (offset < MIN(id.end_offset, log_end_offset(r->log)) &&
	       log_epoch_at(r->log, offset) > epoch) {
		epoch = log_epoch_at(r->log, offset);
		history_add(r, epoch, offset, history_read_crc(r, offset));
		log_epoch_end(r->log, epoch, &epoch, &offset);
	}
	if (epoch != id.epoch) {
		r->lineage.count = 0;
		history_add(r, id.epoch, id.end_offset - 1, CRC_UNKNOWN);
	}
}

void raft_history_load(struct raft *r, struct snapshot_id id, struct raft_lineage lineage)
{
	assert(r->lineage.count == 0);
	for (size_t i = 0; i < lineage.count; i++) {
		const struct snapshot_header_record_epoch *e = &lineage.epochs[i];

		history_add(r, e->leader_epoch, e->start_offset, e->crc);
	}
	if (lineage.count == 0 && id.end_offset > 0)
		history_rebuild(r, id);
}

void raft_history_append(struct raft *r, const struct batch *b)
{
	struct raft_lineage *own = &r->lineage;
	/* No checksum covers the epoch in the batch's header. */
	int32_t leader_epoch = log_epoch_at(r->log, b->base_offset);

	/* The batch may replace truncated epochs. */
	*own = lineage_before(*own, b->base_offset);
	if (own->count == 0 || own->epochs[own->count - 1].leader_epoch < leader_epoch)
		history_add(r, leader_epoch, b->base_offset,
			    batch_crc_ok(b) ? (int32_t)b->crc : CRC_UNKNOWN);
}

struct raft_lineage raft_lineage(const struct raft *r, int64_t end_offset, struct arena *arena)
{
	struct raft_lineage all = lineage_before(r->lineage, end_offset);
	struct raft_lineage kept = {.count = MIN(all.count, (size_t)LINEAGE_EPOCHS_MAX)};

	if (kept.count > 0)
		kept.epochs = arena_memdup(arena, all.epochs + all.count - kept.count,
					   kept.count * sizeof(*kept.epochs));
	return kept;
}

int32_t raft_history_crc(const struct raft *r, int64_t end_offset)
{
	struct raft_lineage own = lineage_before(r->lineage, end_offset);

	return own.count > 0 ? own.epochs[own.count - 1].crc : CRC_UNKNOWN;
}

enum history_match raft_history_match(const struct raft *r, int64_t end_offset, int32_t crc)
{
	int32_t own_crc = raft_history_crc(r, end_offset);

	if (crc == CRC_UNKNOWN || own_crc == CRC_UNKNOWN)
		return HISTORY_UNKNOWN;
	return crc == own_crc || FAULT(history_unchecked) ? HISTORY_SAME : HISTORY_OTHER;
}

enum history_match raft_history_match_committed(const struct raft *r, struct raft_lineage other)
{
	other = lineage_before(other, r->committed.end_offset);
	if (other.count == 0)
		return HISTORY_UNKNOWN;
	if (FAULT(lineage_unchecked))
		return HISTORY_SAME;
	const struct snapshot_header_record_epoch *last = &other.epochs[other.count - 1];

	if (last->leader_epoch != r->committed.epoch)
		return HISTORY_OTHER;
	return raft_history_match(r, r->committed.end_offset, last->crc);
}
