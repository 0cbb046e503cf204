/* Remote retention, and the deletion of copies. README.md has the protocol and its invariants;
 * deletion_reason() is its table of reasons. */
#include "remote/remote_int.h"

#include "base/mem.h"
#include "base/say.h"
#include "metadata/tombstone.h"

#include <inttypes.h>

#define DELETION_SEGMENTS_MAX 32

enum deletion_reason {
	REASON_NONE,
	REASON_ABANDONED,
	REASON_ORPHAN,
	REASON_RESUMED,
	REASON_BELOW_START,
	REASON_SUPERSEDED,
	REASON_DIVERGED,
};

/* Of one segment's objects. That is several synchronous calls, so removals run in parallel. */
struct segment_removal {
	struct deletion *deletion;
	struct env_work work;
	struct tiered_segment name;
	struct err err;
};

struct deletion {
	struct remote_partition *rp;
	struct metadata_write write;
	struct remote_segment *segments[DELETION_SEGMENTS_MAX]; /* copies */
	size_t count, pending_count;

	/* The store's threads have these while they work. */
	struct env_work check;
	struct markers markers;
	struct err check_err;
	struct segment_removal *removals; /* `count` of them, once the check has passed */
};

void deletion_free(struct deletion *deletion)
{
	if (!deletion)
		return;
	deletion->rp->deletion = NULL;
	for (size_t i = 0; i < deletion->count; i++)
		remote_segment_free(deletion->segments[i]);
	free(deletion->removals);
	free(deletion);
}

/* ---- Deleting -------------------------------------------------------------------------------- */

static void deletion_end(struct metadata_write *write)
{
	struct deletion *d = CONTAINER_OF(write, struct deletion, write);
	struct remote_partition *rp = d->rp;

	deletion_free(d);
	rp->expire_at_ms = 0;
	remote_partition_step(rp);
}

static void deletion_failed(struct remote_partition *rp, const struct err *err)
{
	say_warn("%s-%d: cannot delete a remote segment: %s", rp->topic, rp->key.index,
		 err_message(err));
	remote_count(rp, REMOTE_DELETE_REQUESTS, 1);
	remote_count(rp, REMOTE_DELETE_ERRORS, 1);
	backoff_fail(&rp->deletion_backoff, rp->remote);
}

/* Records the removals that have succeeded. */
static void deletion_finish(struct deletion *d)
{
	struct remote_partition *rp = d->rp;
	struct remote_segment *deleted[DELETION_SEGMENTS_MAX];
	const struct err *err = NULL;
	size_t count = 0;

	for (size_t i = 0; i < d->count; i++) {
		if (d->removals[i].work.rc < 0)
			err = &d->removals[i].err;
		else
			deleted[count++] = d->segments[i];
	}
	if (err)
		deletion_failed(rp, err);
	else
		rp->deletion_backoff = (struct backoff){0};
	if (count == 0) {
		deletion_end(&d->write);
		return;
	}
	remote_count(rp, REMOTE_DELETE_REQUESTS, (int64_t)count);
	say_event("remote segment deletion",
		  "%s-%d: deleted %zu remote segments from offset %" PRId64, rp->topic,
		  rp->key.index, count, deleted[0]->start_offset);
	d->write.done = deletion_end;
	metadata_topic_write(rp, &d->write, deleted, count, REMOTE_DELETE_FINISHED);
}

static void removal_run(struct env_work *work)
{
	struct segment_removal *r = CONTAINER_OF(work, struct segment_removal, work);
	struct remote_store *store = r->deletion->rp->remote->store;

	work->rc = store->remove(store, &r->name, &r->err);
}

static void removal_done(struct env_work *work)
{
	struct deletion *d = CONTAINER_OF(work, struct segment_removal, work)->deletion;

	if (--d->pending_count == 0 && !d->rp->remote->is_stopped)
		deletion_finish(d);
}

/* In another store, the removals would find nothing and succeed. */
static void check_run(struct env_work *work)
{
	struct deletion *d = CONTAINER_OF(work, struct deletion, check);

	work->rc = markers_check(&d->markers, d->rp->remote->store, &d->check_err);
}

static void check_done(struct env_work *work)
{
	struct deletion *d = CONTAINER_OF(work, struct deletion, check);
	struct remote *remote = d->rp->remote;

	if (remote->is_stopped)
		return;
	if (work->rc < 0) {
		deletion_failed(d->rp, &d->check_err);
		deletion_end(&d->write);
		return;
	}
	d->removals = xcalloc(d->count, sizeof(*d->removals));
	d->pending_count = d->count;
	for (size_t i = 0; i < d->count; i++) {
		struct segment_removal *r = &d->removals[i];

		r->deletion = d;
		r->name = remote_segment_name(d->rp, d->segments[i]);
		r->work = (struct env_work){.run = removal_run, .done = removal_done};
		remote->store->submit(remote->store, remote->shard, REMOTE_POOL_DELETE, &r->work);
	}
}

static void deletion_submit(struct metadata_write *write)
{
	struct deletion *d = CONTAINER_OF(write, struct deletion, write);
	struct remote *remote = d->rp->remote;

	d->markers = markers_current(remote);
	d->check = (struct env_work){.run = check_run, .done = check_done};
	remote->store->submit(remote->store, remote->shard, REMOTE_POOL_DELETE, &d->check);
}

/* ---- Choosing -------------------------------------------------------------------------------- */

/* Older records have exceeded retention.ms. INT64_MIN: none have. */
static int64_t retention_min_timestamp(const struct remote_partition *rp, const struct partition *p)
{
	if (!p->tier || p->tier->retention_ms < 0)
		return INT64_MIN;
	return env_wall_ms(rp->remote->shard->env) - p->tier->retention_ms;
}

static enum deletion_reason leader_reason(const struct remote_partition *rp,
					  const struct partition *p, const struct remote_segment *s)
{
	int64_t start_offset = log_stored_start_offset(p->log);
	struct lineage lineage = remote_confirmed_lineage(p);

	/* This leader may have been deposed. */
	if (remote_segment_last_epoch(s) > p->leader_epoch || !lineage_admits(&lineage, s))
		return REASON_NONE;
	if (s->end_offset <= start_offset)
		return REASON_BELOW_START;
	/* The copy may have been finished by a record that is not read yet, and replicas may
	 * rely on it. So it goes only when other copies have its records. */
	if (s->state == REMOTE_COPY_STARTED) {
		int64_t offset = MAX(s->start_offset, start_offset);
		int64_t end_offset = lineage_match_end(&lineage, s);

		if (catalog_covered_end(&rp->catalog, &lineage, offset, end_offset) >= end_offset)
			return REASON_SUPERSEDED;
		return REASON_NONE;
	}
	/* It may be the last copy of what an unclean election has lost, so it stays until it
	 * expires. The log start may never reach it. */
	if (s->max_timestamp < retention_min_timestamp(rp, p) &&
	    catalog_is_diverged(&rp->catalog, &lineage, s, start_offset,
				log_local_start_offset(p->log)))
		return REASON_DIVERGED;
	return REASON_NONE;
}

/* The process that has started a copy may write its objects after any deletion, and a crash would
 * then leak them. So the copy is left to that process, until its broker has registered again or
 * has been unregistered. A broker epoch is the offset of its registration. */
static bool uploader_may_run(const struct remote_partition *rp, const struct remote_segment *s)
{
	const struct shard *shard = rp->remote->shard;
	const struct image_broker *uploader = image_broker(shard->image, s->broker_id);

	return uploader && s->broker_id != shard->broker->node_id &&
	       s->image_offset != IMAGE_OFFSET_UNKNOWN && uploader->epoch <= s->image_offset;
}

static bool topic_is_tiered(const struct remote_partition *rp)
{
	const struct image *image = rp->remote->shard->image;
	const struct image_topic *topic = image_topic_by_id(image, rp->key.topic_id);

	return topic &&
	       image_config_is_tiered(image_config(image, CONFIG_RESOURCE_TOPIC, topic->name));
}

static int64_t task_interval_ms(const struct remote *remote)
{
	return MIN(config_i64(remote->shard->config, CONFIG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS),
		   (int64_t)INT32_MAX);
}

static bool orphan_is_overdue(const struct remote_partition *rp, const struct remote_segment *s)
{
	return s->broker_id == rp->remote->shard->broker->node_id &&
	       remote_now_ms(rp->remote) - rp->orphaned_at_ms >= task_interval_ms(rp->remote);
}

/* Why this broker deletes the copy now. `leader` is local_leader(). */
static enum deletion_reason deletion_reason(const struct remote_partition *rp,
					    const struct partition *leader,
					    const struct remote_segment *s)
{
	bool is_cleaner = rp->expired_view.is_cleaner;

	if (s->state == REMOTE_DELETE_FINISHED || upload_has_segment(rp->upload, s->id))
		return REASON_NONE;
	if (s->is_abandoned)
		return REASON_ABANDONED;
	if (s->state == REMOTE_COPY_STARTED && uploader_may_run(rp, s))
		return REASON_NONE;
	if (copy_is_orphan(rp, s))
		return is_cleaner || orphan_is_overdue(rp, s) ? REASON_ORPHAN : REASON_NONE;
	/* The cleaner needs no tombstone for this, which a snapshot of Apache Kafka would lack. */
	if (s->state == REMOTE_DELETE_STARTED)
		return leader || (is_cleaner && !topic_is_tiered(rp)) ? REASON_RESUMED
								      : REASON_NONE;
	return leader ? leader_reason(rp, leader, s) : REASON_NONE;
}

static void deletion_start(struct remote_partition *rp, const struct partition *leader)
{
	struct deletion *d = NULL;
	bool is_recorded = true;

	for (size_t i = 0; i < rp->catalog.count && !(d && d->count == DELETION_SEGMENTS_MAX);
	     i++) {
		const struct remote_segment *s = rp->catalog.segments[i];
		enum deletion_reason reason = deletion_reason(rp, leader, s);

		if (reason == REASON_NONE)
			continue;
		if (!d)
			d = xcalloc(1, sizeof(*d));
		d->segments[d->count] = remote_segment_copy(s);
		d->segments[d->count++]->is_diverged |= reason == REASON_DIVERGED;
		is_recorded &= s->state == REMOTE_DELETE_STARTED;
	}
	if (!d)
		return;
	rp->deletion = d;
	d->rp = rp;
	d->write.done = deletion_submit;
	if (is_recorded)
		deletion_submit(&d->write);
	else
		metadata_topic_write(rp, &d->write, d->segments, d->count, REMOTE_DELETE_STARTED);
}

/* ---- Retention ------------------------------------------------------------------------------- */

/* The replica may have missed an earlier leader's log start, or a time when tiering was off. So the
 * log start first moves past the deleted copies.
 *
 * The limits apply only once per task interval, as in Apache Kafka. Every upload and deletion leads
 * here too, and would otherwise delete replayed records before any consumer has read them. */
static void expire_retain(struct remote_partition *rp, struct partition *p, int64_t now_ms)
{
	const struct tier_config *c = p->tier;
	struct lineage lineage = remote_lineage(p);
	struct log_backlog local = log_backlog(p->log);
	struct remote_retention retention = {
		.start_offset = catalog_start_after_deletions(&rp->catalog, &lineage,
							      log_start_offset(p->log),
							      log_local_start_offset(p->log)),
		.end_offset = log_copied_end_offset(p->log),
		.min_timestamp = retention_min_timestamp(rp, p),
		.bytes_max = INT64_MAX,
	};

	if (now_ms < rp->retain_at_ms) {
		rp->expire_at_ms = MIN(rp->expire_at_ms, rp->retain_at_ms);
		partition_move_start(p, retention.start_offset);
		return;
	}
	rp->retain_at_ms = now_ms + task_interval_ms(rp->remote);
	int64_t by_time = catalog_retained_start(&rp->catalog, &lineage, &retention);

	if (c->retention_bytes >= 0)
		retention.bytes_max = c->retention_bytes - local.closed_bytes - local.active_bytes;
	int64_t start_offset = catalog_retained_start(&rp->catalog, &lineage, &retention);

	if (start_offset > retention.start_offset)
		say_event("remote retention",
			  "%s-%d: remote segments before offset %" PRId64 " expire: %s exceeded",
			  rp->topic, rp->key.index, start_offset,
			  start_offset > by_time ? "retention.bytes" : "retention.ms");
	partition_move_start(p, start_offset);
	if (p->log && c->tiering == LOG_TIERING_ON) {
		int64_t bytes_max = c->retention_bytes >= 0 ? c->retention_bytes : INT64_MAX;

		partition_move_start(
			p, log_expired_damage_end(p->log, retention.min_timestamp, bytes_max));
	}
}

/* Local segments were removed before their upload, or the metadata are lost. The other replicas
 * keep what they have from the gap on, as they see no copy of it. */
static void gap_report(struct remote_partition *rp, const struct partition *p)
{
	struct lineage lineage = remote_lineage(p);
	int64_t local_offset = log_local_start_offset(p->log);
	int64_t offset;

	if (rp->gap_checked_epoch == p->leader_epoch)
		return;
	rp->gap_checked_epoch = p->leader_epoch;
	lineage.first_image_offset = 0; /* the log start is about to pass the orphans */
	offset =
		catalog_covered_end(&rp->catalog, &lineage, log_start_offset(p->log), local_offset);
	if (offset < local_offset)
		say_error("%s-%d: offset %" PRId64 " is neither local nor remote: elect another "
			  "replica, which uploads it if it has it",
			  rp->topic, rp->key.index, offset);
}

/* Retention, reads and uploads all depend on the history. */
static void epochs_restore(const struct remote_partition *rp, struct partition *p)
{
	struct lineage lineage = remote_lineage(p);
	int64_t offset = log_local_start_offset(p->log);
	size_t count;
	struct epoch_entry *epochs = catalog_restore_epochs(&rp->catalog, &lineage, offset, &count);

	if (!epochs)
		return;
	say_warn("%s-%d: restored the leader epochs below offset %" PRId64
		 " from " REMOTE_METADATA_TOPIC,
		 rp->topic, rp->key.index, offset);
	log_set_epochs(p->log, epochs, count);
	free(epochs);
}

/* NULL unless this broker leads the partition, and its tiering is on or has been disabled. */
static const struct partition *local_leader(const struct remote_partition *rp)
{
	const struct shard *shard = rp->remote->shard;
	const struct partition *p =
		replica_set_find(shard->replicas, rp->key.topic_id, rp->key.index);

	if (!p || !p->log || !partition_is_leader(p))
		return NULL;
	return p->tier || image_tombstone_offset(shard->image, rp->key.topic_id) >= 0 ? p : NULL;
}

/* Nothing tells whether Apache Kafka has uploaded a copy before or after tiering was disabled, so
 * only the deletion of the topic makes it an orphan. */
static int64_t orphan_image_offset(const struct remote_partition *rp)
{
	const struct image *image = rp->remote->shard->image;
	int64_t offset = image_tombstone_offset(image, rp->key.topic_id);

	if (offset < 0)
		return -1;
	return image_topic_by_id(image, rp->key.topic_id) ? offset - 1 : IMAGE_OFFSET_UNKNOWN;
}

/* Returns whether it has changed. */
static bool view_update(struct remote_partition *rp)
{
	const struct partition *leader = local_leader(rp);
	const struct expire_view old = rp->expired_view;
	struct expire_view *view = &rp->expired_view;

	view->start_offset = leader ? log_stored_start_offset(leader->log) : -1;
	view->orphan_image_offset = orphan_image_offset(rp);
	view->is_cleaner = metadata_topic_is_led_here(rp->remote, rp->key);
	if (view->orphan_image_offset != old.orphan_image_offset)
		rp->orphaned_at_ms = remote_now_ms(rp->remote);
	return view->start_offset != old.start_offset ||
	       view->orphan_image_offset != old.orphan_image_offset ||
	       view->is_cleaner != old.is_cleaner;
}

void expire_step(struct remote_partition *rp, struct partition *p)
{
	int64_t now_ms = remote_now_ms(rp->remote);

	if (!view_update(rp) && now_ms < rp->expire_at_ms)
		return;
	rp->expire_at_ms = now_ms + task_interval_ms(rp->remote);
	if (p)
		epochs_restore(rp, p);
	if (p && partition_is_leader(p))
		expire_retain(rp, p, now_ms);
	if (p && p->log && partition_is_leader(p))
		gap_report(rp, p);
	if (!backoff_is_over(&rp->deletion_backoff, rp->remote))
		rp->expire_at_ms = MIN(rp->expire_at_ms, rp->deletion_backoff.until_ms);
	else if (!rp->deletion)
		deletion_start(rp, local_leader(rp));
}
