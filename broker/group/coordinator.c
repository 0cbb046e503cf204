/* Groups as a kind of coordinator: how a partition of them begins and ends on this shard. */
#include "group/share/group.h"

#include "base/mem.h"
#include "base/say.h"
#include "config/config.h"
#include "metadata/image.h"

#define SAY_PLACE "broker/group"

static struct coordinator_partition *group_partition_open(struct coordinator *c)
{
	struct group_partition *gp = xcalloc(1, sizeof(*gp));

	gp->gc = CONTAINER_OF(c, struct group_coordinator, base);
	map_init(&gp->groups);
	map_init(&gp->txns);
	map_init(&gp->open_offsets);
	list_init(&gp->share_jobs);
	return &gp->base;
}

static void group_expiry_fire(struct timer *timer)
{
	struct group_partition *gp = CONTAINER_OF(timer, struct group_partition, expiry_timer);

	coordinator_timer_start(&gp->gc->base, timer, gp->gc->settings.retention_check_ms,
				group_expiry_fire);
	group_offsets_expire(gp);
}

/* Members have their whole session to find the new coordinator. */
static void group_partition_loaded(struct coordinator_partition *p)
{
	struct group_partition *gp = CONTAINER_OF(p, struct group_partition, base);
	struct group *g;

	if (gp->groups.count)
		say_info("%s-%d: loaded %zu groups", OFFSETS_TOPIC, p->index, gp->groups.count);
	coordinator_timer_start(p->coordinator, &gp->expiry_timer,
				gp->gc->settings.retention_check_ms, group_expiry_fire);
	MAP_FOREACH (&gp->groups, g, struct group, by_id) {
		struct group_member *m;

		LIST_FOREACH (&g->members, m, struct group_member, link)
			group_session_restart(m);
		if (g->roster)
			roster_resume(g);
		if (g->member_count > gp->gc->settings.group_size_max)
			group_rebalance_if_settled(g, "the group exceeds group.max.size");
	}
}

/* Answers what a group has parked and frees it. */
static void group_unload(struct group *g, enum kafka_error error)
{
	struct group_member *m;

	LIST_FOREACH (&g->members, m, struct group_member, link) {
		if (m->join) {
			struct join_call *j = m->join;

			group_park_join(m, NULL);
			group_answer_join(j, error, m->id);
		}
		if (m->sync)
			group_answer_sync(m->sync, error, NULL);
		m->sync = NULL;
	}
	group_move(g, GROUP_DEAD);
	group_free(g);
}

static void group_partition_close(struct coordinator_partition *p, enum kafka_error error)
{
	struct group_partition *gp = CONTAINER_OF(p, struct group_partition, base);
	struct group *g;

	if (gp->groups.count)
		say_info("%s-%d: unloaded %zu groups", OFFSETS_TOPIC, p->index, gp->groups.count);
	shard_timer_stop(p->coordinator->shard, &gp->expiry_timer);
	share_jobs_cancel(gp);
	MAP_FOREACH (&gp->groups, g, struct group, by_id)
		group_unload(g, error);
	assert(gp->groups.count == 0);
	map_fini(&gp->groups);
	group_txns_free(gp);
	free(gp);
}

static const struct coordinator_kind group_kind = {
	.topic = OFFSETS_TOPIC,
	.family = RECORDS_GROUP,
	.open = group_partition_open,
	.replay = group_replay,
	.end_transaction = group_txn_end,
	.loaded = group_partition_loaded,
	.close = group_partition_close,
};

struct group_partition *group_partition_of(const struct group_coordinator *gc, int32_t index,
					   enum kafka_error *error)
{
	struct coordinator_partition *p = coordinator_find(&gc->base, index, error);

	return p ? CONTAINER_OF(p, struct group_partition, base) : NULL;
}

struct group_partition *group_partition_to_read(const struct group_coordinator *gc, int32_t index,
						enum kafka_error *error)
{
	struct coordinator_partition *p = coordinator_find_to_read(&gc->base, index, error);

	return p ? CONTAINER_OF(p, struct group_partition, base) : NULL;
}

/* ---- Life ---- */

void group_coordinator_configure(struct group_coordinator *gc, const struct config *c)
{
	int64_t codec = config_i64(c, CONFIG_OFFSETS_TOPIC_COMPRESSION_CODEC);

	gc->base.settings = (struct coordinator_settings){
		.commit_timeout_ms = config_i32(c, CONFIG_OFFSETS_COMMIT_TIMEOUT_MS),
		.load_bytes = (size_t)config_i64(c, CONFIG_OFFSETS_LOAD_BUFFER_SIZE),
		.batch_bytes_max = (size_t)config_i64(c, CONFIG_MESSAGE_MAX_BYTES),
		.codec = codec > COMPRESSION_NONE && codec < COMPRESSION_COUNT
				 ? (enum compression)codec
				 : COMPRESSION_NONE,
	};
	gc->settings = (struct group_settings){
		.session_timeout_min_ms = config_i32(c, CONFIG_GROUP_MIN_SESSION_TIMEOUT_MS),
		.session_timeout_max_ms = config_i32(c, CONFIG_GROUP_MAX_SESSION_TIMEOUT_MS),
		.initial_rebalance_delay_ms =
			config_i32(c, CONFIG_GROUP_INITIAL_REBALANCE_DELAY_MS),
		.group_size_max = config_i32(c, CONFIG_GROUP_MAX_SIZE),
		.offset_metadata_bytes_max = config_i32(c, CONFIG_OFFSET_METADATA_MAX_BYTES),
		.offsets_retention_ms = config_i64(c, CONFIG_OFFSETS_RETENTION_MINUTES) * 60 * 1000,
		.retention_check_ms = config_i64(c, CONFIG_OFFSETS_RETENTION_CHECK_INTERVAL_MS),
	};
}

struct group_coordinator *group_coordinator_new(struct shard *shard)
{
	struct group_coordinator *gc = xcalloc(1, sizeof(*gc));

	coordinator_init(&gc->base, &group_kind, shard);
	gc->topics_version = gc->names_version = 1; /* a group that is loaded has seen 0 */
	list_init(&gc->scans);
	group_coordinator_configure(gc, shard->config);
	return gc;
}

struct coordinator *group_coordinator_base(struct group_coordinator *gc)
{
	return &gc->base;
}

void group_coordinator_free(struct group_coordinator *gc)
{
	if (!gc)
		return;
	coordinator_fini(&gc->base);
	free(gc);
}

void group_coordinator_stop(struct group_coordinator *gc)
{
	coordinator_stop(&gc->base);
}

static void topic_changed(void *ctx, const struct image_topic *before,
			  const struct image_topic *after)
{
	struct group_coordinator *gc = ctx;

	gc->topics_version++;
	gc->names_version += !before || !after;
	if (!before || after)
		return;
	for (int32_t i = 0; i < gc->base.partition_count; i++) {
		enum kafka_error error;
		struct group_partition *gp = group_partition_of(gc, i, &error);

		if (gp)
			group_topic_deleted(gp, before->name, before->id);
	}
}

void group_coordinator_apply(struct group_coordinator *gc, const struct image *before,
			     const struct image *after)
{
	coordinator_apply(&gc->base, before, after);
	if (!before)
		return;
	image_diff_topics(before, after, topic_changed, gc);
	/* Patterns may match others: those that members may see. */
	if (!image_has_same_acls(before, after)) {
		gc->topics_version++;
		gc->names_version++;
	}
}
