/* What tiered storage (broker/remote) needs of a partition. */
#include "base/mem.h"
#include "base/say.h"
#include "log/tier.h"
#include "metadata/tombstone.h"
#include "replica/fetcher.h"
#include "replica/withdrawal.h"

/* local.retention.*: as long as retention.*. */
#define SAME_AS_RETENTION (-2)

void partition_take_tier_config(struct partition *p, const struct image *image,
				struct topic_config *config)
{
	int64_t tombstone_offset = image ? image_tombstone_offset(image, p->key.topic_id) : -1;
	bool has_store = config_bool(p->set->config, CONFIG_REMOTE_LOG_STORAGE_SYSTEM_ENABLE);

	p->refuses_remote = config->remote_storage_enable && !has_store;
	p->was_tiered = config->remote_log_delete_on_disable && has_store;
	/* Tiering was switched off and on between two images: the copies are gone. */
	if (p->log && p->tier && p->tier->tombstone_offset != tombstone_offset)
		log_set_copied_end_offset(p->log, 0);
	free(p->tier);
	p->tier = NULL;
	if (!config->remote_storage_enable || !has_store || topic_is_internal(p->topic) ||
	    str_is(p->topic, REMOTE_METADATA_TOPIC))
		return;
	p->tier = xmalloc(sizeof(*p->tier));
	*p->tier = (struct tier_config){
		.tiering = LOG_TIERING_READ_ONLY,
		.retention_ms = config->cleanup_delete ? config->retention_ms : -1,
		.retention_bytes = config->cleanup_delete ? config->retention_bytes : -1,
		.tombstone_offset = tombstone_offset,
	};
	/* Compaction can come from a new broker default, which must not give up remote records. */
	if (config->cleanup_compact)
		say_warn("%.*s-%d: neither uploaded nor compacted: set cleanup.policy=delete, or "
			 "turn remote.storage.enable off",
			 STR(p->topic), p->key.index);
	if (config->remote_log_copy_disable || config->cleanup_compact)
		return;
	config->cleanup_delete = true;
	if (config->local_retention_ms != SAME_AS_RETENTION)
		config->retention_ms = config->local_retention_ms;
	if (config->local_retention_bytes != SAME_AS_RETENTION)
		config->retention_bytes = config->local_retention_bytes;
	p->tier->tiering = LOG_TIERING_ON;
	p->tier->copy_lag_ms =
		config->remote_copy_lag_ms < 0 ? config->retention_ms : config->remote_copy_lag_ms;
	p->tier->copy_lag_bytes = config->remote_copy_lag_bytes < 0 ? config->retention_bytes
								    : config->remote_copy_lag_bytes;
}

static enum log_tiering partition_tiering(const struct partition *p)
{
	return p->tier ? p->tier->tiering : LOG_TIERING_OFF;
}

void partition_tier_options(const struct partition *p, struct log_options *options)
{
	options->tiering = partition_tiering(p);
	options->refuses_remote = p->refuses_remote;
	options->was_tiered = p->was_tiered;
}

/* Ends a call that may have changed the log start. */
static void partition_changed(struct partition *p, int rc, const struct err *err)
{
	if (rc < 0)
		(void)partition_log_error(p, rc, err);
	follow_touch(p);
	partition_tick_soon(p);
	partition_wake(p);
	replica_set_leave(p->set);
}

void partition_apply_tiering(struct partition *p)
{
	struct err err = {0};
	int rc;

	if (!p->log || log_get_tiering(p->log) == partition_tiering(p))
		return;
	replica_set_enter(p->set);
	rc = log_set_tiering(p->log, partition_tiering(p), &err);
	if (rc == 0 && p->future)
		rc = log_set_tiering(p->future, partition_tiering(p), &err);
	if (!p->tier && p->follow && p->follow->state == FOLLOW_AWAITS_REMOTE)
		p->follow->state = FOLLOW_FETCHES;
	partition_changed(p, rc, &err);
}

void partition_notify(struct partition *p)
{
	replica_set_enter(p->set);
	partition_wake(p);
	replica_set_leave(p->set);
}

void partition_move_start(struct partition *p, int64_t offset)
{
	struct err err = {0};

	offset = MIN(offset, log_high_watermark(p->log));
	if (offset <= log_start_offset(p->log))
		return;
	replica_set_enter(p->set);
	partition_changed(p, log_move_start(p->log, offset, &err), &err);
}

void partition_set_copied(struct partition *p, int64_t end_offset)
{
	struct err err = {0};

	log_set_copied_end_offset(p->log, end_offset);
	replica_set_enter(p->set);
	partition_changed(p, log_retain_copied(p->log, &err), &err);
}

void partition_note_damaged_segment(struct partition *p, int64_t base_offset)
{
	replica_set_enter(p->set);
	log_note_damaged_segment(p->log, base_offset);
	withdrawal_note_damage(p);
	replica_set_leave(p->set);
}

int partition_restart_after_remote(struct partition *p, int64_t offset, struct slice snapshot,
				   struct slice epochs, struct err *err)
{
	int rc;

	replica_set_enter(p->set);
	rc = log_restart_after_remote(p->log, offset, snapshot, epochs, err);
	if (rc == 0)
		partition_resume_fetching(p);
	partition_changed(p, 0, NULL);
	return rc;
}

struct replica_throttles *replica_set_throttles(struct replica_set *set)
{
	return set->throttles;
}

const struct image *replica_set_image(const struct replica_set *set)
{
	return set->image;
}
