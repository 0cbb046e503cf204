/* A world with topic "t", whose controller accepts the replica's directory assignments. */
#ifndef KAVKA_TESTS_UNIT_REPLICA_CONTROLLED_H
#define KAVKA_TESTS_UNIT_REPLICA_CONTROLLED_H

#include "metadata/directory.h"
#include "metadata/features.h"
#include "unit/broker/replica/world.h"

#include <inttypes.h>

#define TOPIC_ID world_id(1)

static inline int no_fsync(struct env *env UNUSED, int fd UNUSED)
{
	return 0;
}

static inline int no_fsync_dir(struct env *env UNUSED, const char *path UNUSED)
{
	return 0;
}

/* To be applied by the caller. Node 1 leads; segments roll each second. */
static inline void controlled_topic(struct world *w, int replica_count)
{
	world_ops.fsync = no_fsync;
	world_ops.fsync_dir = no_fsync_dir;
	world_metadata_version(w, METADATA_3_9_IV0);
	world_topic(w, "t", TOPIC_ID);
	world_partition(w, TOPIC_ID, 0, WORLD_NODE, replica_count);
	world_topic_config(w, "t", "segment.ms", "1000");
}

static inline struct partition *replica(struct world *w)
{
	return replica_set_find(w->set, TOPIC_ID, 0);
}

static inline bool is_withdrawn(struct world *w)
{
	return directory_is_withdrawn(partition_wanted_dir(replica(w)));
}

/* A replica that withdraws leaves the ISR, unless it is the last. As in Apache Kafka, one that
 * returns is elected only by a second request. */
static inline void controller_answer(struct world *w)
{
	const struct image_partition *old =
		image_partition(image_topic_by_id(w->image, TOPIC_ID), 0);
	struct uuid dirs[] = {partition_wanted_dir(replica(w)), DIRECTORY_UNASSIGNED,
			      DIRECTORY_UNASSIGNED};
	int32_t others[] = {2, 3};
	struct partition_change_record r;

	w->dir_chosen_count = 0;
	WIRE_INIT(partition_change_record, &r);
	r.topic_id = TOPIC_ID;
	r.partition_id = 0;
	r.directories = dirs;
	r.directories_count = (int32_t)old->replicas.count;
	if (is_withdrawn(w) && old->isr.count > 1) {
		r.isr = others;
		r.isr_count = 2;
	}
	if (is_withdrawn(w) && old->leader == WORLD_NODE)
		r.leader = old->isr.count > 1 ? 2 : NO_LEADER;
	if (!is_withdrawn(w) && old->leader == NO_LEADER &&
	    !directory_is_withdrawn(old->directories[0]))
		r.leader = WORLD_NODE;
	world_replay(w, PARTITION_CHANGE_RECORD, &r);
	world_apply(w);
}

static inline void pass_seconds(struct world *w, int count)
{
	for (int i = 0; i < count; i++) {
		world_now_ms += 1000;
		replica_set_tick(w->set);
		while (w->dir_chosen_count > 0 && replica(w))
			controller_answer(w);
	}
}

/* In every log directory, for the next start. The world itself never updates that file. */
static inline void write_cleaner_checkpoint(struct world *w, int64_t offset)
{
	const char *text = arena_printf(&w->arena, "0\n1\nt 0 %" PRId64 "\n", offset);

	for (unsigned i = 0; i < w->dir_count; i++) {
		char *path = arena_printf(&w->arena, "%s/cleaner-offset-checkpoint", w->paths[i]);

		assert_int_equal(env_write_file(&w->env, path, text, strlen(text)), 0);
	}
}

#endif
