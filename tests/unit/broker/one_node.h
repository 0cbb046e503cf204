/* The metadata of a cluster of one broker, which leads everything, for the shard of
 * coordinator/replica.h. */
#ifndef KAVKA_TESTS_UNIT_BROKER_ONE_NODE_H
#define KAVKA_TESTS_UNIT_BROKER_ONE_NODE_H

#include "unit/broker/coordinator/replica.h"

#include "config/config.h"
#include "metadata/delta.h"
#include "wire/codec.h"

#define ONE_NODE_TOPIC_ID ((struct uuid){{1}}) /* of "t" */

static inline void one_node_record(struct image_delta *delta, enum metadata_record_type type,
				   const void *record)
{
	struct err err = {0};

	if (delta_replay(delta, type, record, 1, &err) < 0)
		fail_msg("%s", err.text);
}

static inline void one_node_topic(struct image_delta *delta, const char *name, struct uuid id,
				  int32_t partition_count)
{
	int32_t replicas[] = {1};
	struct uuid dirs[] = {DIRECTORY_UNASSIGNED};
	struct topic_record topic = {.name = str_of(name), .topic_id = id};
	struct partition_record partition;

	one_node_record(delta, TOPIC_RECORD, &topic);
	WIRE_INIT(partition_record, &partition);
	partition.topic_id = id;
	partition.replicas = partition.isr = replicas;
	partition.replicas_count = partition.isr_count = partition.directories_count = 1;
	partition.directories = dirs;
	partition.leader = 1;
	partition.leader_epoch = partition.partition_epoch = 0;
	for (partition.partition_id = 0; partition.partition_id < partition_count;
	     partition.partition_id++)
		one_node_record(delta, PARTITION_RECORD, &partition);
}

/* With one partition of the coordinator's topic, and three of "t". */
static inline void one_node_init(const char *coordinator_topic, const char *const *overrides,
				 size_t override_count)
{
	static struct shard *shards[] = {&fake_shard.shard};
	static struct broker broker = {.shards = shards, .shard_count = 1, .node_id = 1};
	struct config_load_options load = {.overrides = overrides,
					   .override_count = override_count};
	struct register_broker_record_broker_endpoint endpoint = {STR_LIT("PLAINTEXT"),
								  STR_LIT("localhost"), 9092, 0};
	struct feature_level_record feature = {STR_LIT("transaction.version"), 2};
	const struct image *empty = image_empty();
	struct register_broker_record registration;
	struct image_delta delta;
	struct config *config;
	struct err err = {0};

	replica_init();
	if (config_load(&config, &load, &err) < 0)
		fail_msg("%s", err.text);
	delta_init(&delta, empty);
	image_unref(empty);
	WIRE_INIT(register_broker_record, &registration);
	registration.broker_id = 1;
	registration.end_points = &endpoint;
	registration.end_points_count = 1;
	registration.fenced = false;
	one_node_record(&delta, REGISTER_BROKER_RECORD, &registration);
	one_node_record(&delta, FEATURE_LEVEL_RECORD, &feature);
	one_node_topic(&delta, "t", ONE_NODE_TOPIC_ID, 3);
	one_node_topic(&delta, coordinator_topic, (struct uuid){{2}}, 1);
	fake_shard.shard.broker = &broker;
	fake_shard.shard.config = config;
	fake_shard.shard.image = delta_publish(&delta, 1, 1, 0);
	delta_fini(&delta);
}

static inline void one_node_fini(void)
{
	replica_fini();
	image_unref(fake_shard.shard.image);
	config_unref((struct config *)(uintptr_t)fake_shard.shard.config);
}

#endif
