/* The clients of sim_tiered. An idempotent producer writes numbers to a tiered topic that keeps few
 * of them locally, a consumer reads from random offsets, and an operator moves the replicas. As
 * each record is a batch, it is stored exactly once if its number is its offset.
 *
 * In half of the seeds, the topic first keeps all records locally while tiering is switched off and
 * on, so that this discards none. Local retention begins with the last switch. In a third, the
 * transactions of transfers.h run on another tiered topic.
 *
 * In the end, each replica in turn must serve all records from offset 0. Then come DeleteRecords,
 * a switch that a broker misses, and the deletion of the topic. Further topics see a switch that
 * their leader misses, and unclean elections: of a replica that lags, of an empty one, and in the
 * metadata topic.
 *
 * broker/remote/README.md has the invariants, and says which of these checks shows each. */
#include "sim/control_view.h"
#include "sim/transfers.h"

#include "remote/partitioner.h"
#include "remote/remote.h"

#include <inttypes.h>

#define TIERED_TOPIC "tiered"
#define PRODUCER_ID 1000000
#define FIRST_TIMESTAMP 1700000000000
#define POLL_MS 50
#define LIMIT_MS 120000
#define ROUND_RECORDS 30
#define DAY_MS 86400000

struct tiering {
	struct client client;
	int32_t moved_index; /* the partition that reassign() moves */
	/* The producer writes the numbers below write_end. From `fork_offset` on, they are those
	 * of a second history. */
	int64_t acked_end, write_end, fork_offset;
	int64_t age_ms; /* of the records that it writes */
	bool is_writing;
	int64_t read_offset;
	bool is_reading, reads_randomly;
	int64_t switches_until_us; /* 0: there are none, or no more */
	int64_t end_us;
};

static const struct image_topic *tiering_topic(const struct tiering *t)
{
	const struct image *image = checks_newest_image(t->client.sim);

	return image ? image_topic_by_name(image, t->client.topic) : NULL;
}

static void ignore(void *owner UNUSED, const void *response UNUSED)
{
}

/* ---- The producer ---------------------------------------------------------------------------- */

static int64_t value_at(const struct tiering *t, int64_t offset)
{
	return offset < t->fork_offset ? offset : -offset;
}

static void write_next(void *ctx);

static void write_done(void *owner, const void *response)
{
	const struct produce_response *m = response;
	struct tiering *t = owner;
	struct sim *s = t->client.sim;
	int error = m ? m->responses->partition_responses->error_code : KERR_NETWORK_EXCEPTION;

	if (error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
	    (error == KERR_NONE && m->responses->partition_responses->base_offset != t->acked_end))
		sim_fail(s, "record %" PRId64 " is not stored at that offset", t->acked_end);
	if (error == KERR_NONE) {
		t->acked_end++;
		s->produced++;
	} else {
		client_refresh(&t->client);
	}
	/* At full speed, local retention may be shorter than a new follower's first fetch. */
	client_at(&t->client, error || (s->is_peaceful && t->write_end == INT64_MAX) ? 100 : 10,
		  write_next, t);
}

static void write_next(void *ctx)
{
	struct tiering *t = ctx;
	struct client_produce produce = {.acks = -1, .version = 9};
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	int64_t wait_ms = client_wait(&t->client, 0);
	struct batch_builder builder;
	uint8_t value[8];

	t->is_writing = t->acked_end < t->write_end;
	if (t->is_writing && wait_ms > 0)
		client_at(&t->client, wait_ms, write_next, t);
	if (!t->is_writing || wait_ms > 0)
		return;
	options.producer_id = PRODUCER_ID;
	options.producer_epoch = 0;
	options.base_sequence = (int32_t)t->acked_end;
	put_be64(value, (uint64_t)value_at(t, t->acked_end));
	batch_builder_init(&builder, &options);
	if (batch_builder_add(&builder, FIRST_TIMESTAMP + t->acked_end - t->age_ms, SLICE_NULL,
			      (struct slice){.data = value, .len = sizeof(value)}, NULL, 0) < 0 ||
	    batch_builder_finish(&builder, NULL, &produce.records) < 0)
		sim_fail(t->client.sim, "a batch cannot be built");
	batch_builder_fini(&builder);
	client_produce(&t->client, &produce, write_done, t);
	slice_unref(&produce.records);
}

/* ---- The consumer ---------------------------------------------------------------------------- */

static void read_records(struct tiering *t, struct slice records)
{
	struct sim *s = t->client.sim;
	struct batch b;

	while (batch_next(&b, &records.data, &records.len) == 1) {
		struct record_iter it;
		struct record r;

		if (record_iter_init(&it, &b, NULL, 0) < 0 || record_next(&it, &r) != 1 ||
		    r.offset != t->read_offset ||
		    (int64_t)be64(r.value.data) != value_at(t, r.offset))
			sim_fail(s, "offset %" PRId64 " has the wrong record", t->read_offset);
		world_note(&s->world, (uint64_t)t->read_offset++);
		s->consumed++;
	}
}

static void read_next(void *ctx);

static void read_done(void *owner, const void *response)
{
	const struct fetch_response *m = response;
	struct tiering *t = owner;
	const struct fetch_response_partition_data *in =
		m && m->responses_count == 1 ? m->responses->partitions : NULL;

	if (in && in->error_code == KERR_OFFSET_OUT_OF_RANGE)
		sim_fail(t->client.sim, "offset %" PRId64 " is out of range", t->read_offset);
	if (in && in->error_code == KERR_NONE)
		read_records(t, in->records);
	else
		client_refresh(&t->client);
	client_at(&t->client, t->reads_randomly ? 50 : 1, read_next, t);
}

static void read_next(void *ctx)
{
	struct tiering *t = ctx;
	struct world *w = &t->client.sim->world;
	int64_t wait_ms = client_wait(&t->client, 0);

	if (t->reads_randomly && world_below(w, 4) == 0)
		t->read_offset = (int64_t)world_below(w, (uint64_t)t->acked_end + 1);
	t->is_reading = t->reads_randomly || t->read_offset < t->acked_end;
	if (t->is_reading && wait_ms > 0)
		client_at(&t->client, wait_ms, read_next, t);
	else if (t->is_reading)
		client_fetch(&t->client,
			     &(struct client_fetch){.offset = t->read_offset,
						    .max_bytes = (int32_t)world_below(w, 1500)},
			     read_done, t);
}

/* ---- The operator ---------------------------------------------------------------------------- */

static void create(struct tiering *t, int16_t replica_count, const char *min_insync,
		   const char *is_unclean)
{
	struct create_topics_request_creatable_topic_config configs[] = {
		/* A broker that took this spelling for false would delete the objects. */
		{STR_LIT("remote.storage.enable"), STR_LIT("True ")},
		{STR_LIT("remote.log.delete.on.disable"), STR_LIT("true")},
		{STR_LIT("internal.segment.bytes"), STR_LIT("700")},
		{STR_LIT("local.retention.bytes"), str_of(t->switches_until_us ? "-1" : "700")},
		{STR_LIT("file.delete.delay.ms"), STR_LIT("0")},
		{STR_LIT("min.insync.replicas"), str_of(min_insync)},
		{STR_LIT("unclean.leader.election.enable"), str_of(is_unclean)},
	};
	const struct create_topics_request_creatable_topic topic = {
		.name = t->client.topic,
		.num_partitions = 1,
		.replication_factor = replica_count,
		.configs = configs,
		.configs_count = ARRAY_LEN(configs),
	};

	client_create_topic(&t->client, &topic, ignore, t);
}

static void reassign(struct tiering *t, int32_t *replicas, int32_t count)
{
	struct alter_partition_reassignments_request_reassignable_partition partition = {
		.partition_index = t->moved_index, .replicas = replicas, .replicas_count = count};
	struct alter_partition_reassignments_request_reassignable_topic topic = {
		.name = t->client.topic, .partitions = &partition, .partitions_count = 1};
	const struct alter_partition_reassignments_request request = {
		.timeout_ms = 3000,
		.allow_replication_factor_change = true,
		.topics = &topic,
		.topics_count = 1};

	client_ask(&t->client, client_any_broker(&t->client), API_ALTER_PARTITION_REASSIGNMENTS, 0,
		   &request, ignore, t);
}

static void move_to_dir(struct tiering *t, unsigned dir)
{
	char path[SIM_DIR_PATH_MAX];
	int32_t index = 0;
	struct alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {
		.name = t->client.topic, .partitions = &index, .partitions_count = 1};
	struct alter_replica_log_dirs_request_alter_replica_log_dir to = {.topics = &topic,
									  .topics_count = 1};
	const struct alter_replica_log_dirs_request request = {.dirs = &to, .dirs_count = 1};

	sim_dir_path(dir, path);
	to.path = str_of(path);
	client_ask(&t->client, client_any_broker(&t->client), API_ALTER_REPLICA_LOG_DIRS, 2,
		   &request, ignore, t);
}

/* The arguments are names and values in turn, and NULL. */
static void alter(struct tiering *t, const char *const *words)
{
	struct incremental_alter_configs_request_alterable_config configs[3] = {0};
	struct incremental_alter_configs_request_alter_configs_resource resource = {
		.resource_type = CONFIG_RESOURCE_TOPIC,
		.resource_name = t->client.topic,
		.configs = configs};
	const struct incremental_alter_configs_request request = {.resources = &resource,
								  .resources_count = 1};

	for (; *words; words += 2) {
		configs[resource.configs_count].name = str_of(words[0]);
		configs[resource.configs_count++].value = str_of(words[1]);
	}
	client_ask(&t->client, client_any_broker(&t->client), API_INCREMENTAL_ALTER_CONFIGS, 1,
		   &request, ignore, t);
}
#define ALTER(t, ...) alter(t, (const char *const[]){__VA_ARGS__, NULL})

static bool has_config(const struct tiering *t, const char *name, const char *value)
{
	const struct image *image = checks_newest_image(t->client.sim);
	const struct image_config *c =
		image ? image_config(image, CONFIG_RESOURCE_TOPIC, t->client.topic) : NULL;

	return c && str_is(image_config_value(c, str_of(name)), value);
}

/* The last switch makes the controller refuse any delayed request to disable. */
static void switch_tiering(void *ctx)
{
	struct tiering *t = ctx;
	struct sim *s = t->client.sim;
	bool is_off = has_config(t, "remote.storage.enable", "false");

	if (has_config(t, "local.retention.bytes", "700")) {
		ALTER(t, "remote.storage.enable", "TRUE"); /* this is no switch */
		t->switches_until_us = 0;
		return;
	}
	if (is_off && sim_now_us(s) >= t->switches_until_us)
		ALTER(t, "remote.storage.enable", "true", "remote.log.delete.on.disable", "false",
		      "local.retention.bytes", "700");
	else
		ALTER(t, "remote.storage.enable", is_off ? "true" : "false");
	client_at(&t->client, 1 + (int64_t)world_below(&s->world, is_off ? 5000 : 400),
		  switch_tiering, t);
}

static void operate(void *ctx)
{
	struct tiering *t = ctx;
	struct sim *s = t->client.sim;
	struct node_list chosen = {0};
	int32_t ids[3];

	if (!tiering_topic(t)) {
		create(t, 3, "2", "false");
	} else if (s->is_peaceful) {
		return;
	} else if (world_below(&s->world, 8) == 0) {
		uint32_t count = 2 + (uint32_t)world_below(&s->world, 2);

		for (chosen.ids = ids; chosen.count < count;) {
			ids[chosen.count] = (int32_t)client_any_broker(&t->client) + 1;
			chosen.count += !node_list_has(chosen, ids[chosen.count]);
		}
		reassign(t, ids, (int32_t)count);
	} else if (world_below(&s->world, 4) == 0) {
		move_to_dir(t, (unsigned)world_below(&s->world, s->dirs));
	}
	client_at(&t->client, 400, operate, t);
}

static struct tiering *tiering_new(struct sim *s, const char *topic)
{
	struct tiering *t = xcalloc(1, sizeof(*t));

	client_init(&t->client, s);
	t->client.topic = str_of(topic);
	t->fork_offset = INT64_MAX;
	return t;
}

void tiering_start(struct sim *s)
{
	struct tiering *t = s->tiering = tiering_new(s, TIERED_TOPIC);

	s->partitions = 1;
	t->write_end = INT64_MAX;
	t->is_writing = t->is_reading = t->reads_randomly = true;
	if (world_below(&s->world, 2) == 0) {
		t->switches_until_us =
			sim_now_us(s) + (int64_t)(5 + world_below(&s->world, 10)) * 1000000;
		client_at(&t->client, 4000, switch_tiering, t);
	}
	if (world_below(&s->world, 3) == 0)
		transfers_start(s);
	client_at(&t->client, 1, operate, t);
	client_at(&t->client, 1, write_next, t);
	client_at(&t->client, 1, read_next, t);
}

/* ---- The end --------------------------------------------------------------------------------- */

static void begin(struct tiering *t)
{
	t->end_us = sim_now_us(t->client.sim) + (int64_t)LIMIT_MS * 1000;
}

static void wait_for(struct tiering *t, const char *what)
{
	struct sim *s = t->client.sim;
	int64_t until_us = sim_now_us(s) + POLL_MS * 1000;

	if (until_us > t->end_us)
		sim_fail(s, "%.*s: waited in vain for %s", STR(t->client.topic), what);
	while (world_step(&s->world, until_us))
		;
}

static void write_until(struct tiering *t, int64_t end_offset)
{
	t->write_end = end_offset;
	if (!t->is_writing)
		write_next(t);
	for (begin(t); t->is_writing;)
		wait_for(t, "the acknowledgements");
}

static void read_from(struct tiering *t, int64_t offset)
{
	t->reads_randomly = false;
	for (begin(t); t->is_reading;)
		wait_for(t, "the last records");
	t->read_offset = offset;
	for (read_next(t); t->is_reading;)
		wait_for(t, "all records");
}

/* Until the leader has uploaded all closed segments, and deleted local ones. */
static void await_uploads(struct tiering *t, struct remote_status *status)
{
	struct sim *s = t->client.sim;

	for (begin(t);; wait_for(t, "the uploads")) {
		const struct image_topic *topic = tiering_topic(t);
		int32_t leader = topic->partitions->leader;
		struct life *l = leader > 0 ? s->node[leader - 1].life : NULL;
		struct shard *on = l ? shard_owner(&l->broker, topic->id, 0) : NULL;
		struct partition *p = on ? replica_set_find(on->replicas, topic->id, 0) : NULL;

		/* Otherwise the store has an unfinished or a half-deleted segment. */
		if (p && remote_status(on, p, status) && status->backlog_count == 0 &&
		    log_size_bytes(p->log) < 3 * 700 &&
		    status->remote_bytes == sim_store_bytes(s->store))
			return;
	}
}

static void elect(struct tiering *t, int32_t leader)
{
	const struct node_list before = tiering_topic(t)->partitions->replicas;
	int32_t replicas[SIM_NODES_MAX] = {leader}, count = 1, index = 0;
	struct elect_leaders_request_topic_partitions topic = {
		.topic = t->client.topic, .partitions = &index, .partitions_count = 1};
	const struct elect_leaders_request request = {
		.topic_partitions = &topic, .topic_partitions_count = 1, .timeout_ms = 3000};

	for (uint32_t i = 0; i < before.count; i++)
		if (before.ids[i] != leader)
			replicas[count++] = before.ids[i];
	for (begin(t); tiering_topic(t)->partitions->leader != leader; wait_for(t, "an election")) {
		reassign(t, replicas, count);
		client_ask(&t->client, client_any_broker(&t->client), API_ELECT_LEADERS, 2,
			   &request, ignore, t);
	}
}

static void listed(void *owner, const void *response)
{
	const struct list_offsets_response *m = response;
	int64_t *offset = owner;

	if (m && m->topics->partitions->error_code == KERR_NONE)
		*offset = m->topics->partitions->offset;
}

static int64_t list_offset(struct tiering *t, int64_t timestamp)
{
	struct list_offsets_request_partition partition = {.current_leader_epoch = -1,
							   .timestamp = timestamp};
	struct list_offsets_request_topic topic = {
		.name = t->client.topic, .partitions = &partition, .partitions_count = 1};
	const struct list_offsets_request request = {
		.replica_id = -1, .topics = &topic, .topics_count = 1};
	int64_t *offset = xmalloc(sizeof(*offset)); /* responses may come after the return */

	for (*offset = INT64_MIN, begin(t); *offset == INT64_MIN; wait_for(t, "ListOffsets"))
		client_ask(&t->client, client_any_broker(&t->client), API_LIST_OFFSETS, 7, &request,
			   listed, offset);
	return *offset;
}

static void check_timestamp(struct tiering *t, int64_t offset)
{
	int64_t found = list_offset(t, FIRST_TIMESTAMP + offset);

	if (found != offset)
		sim_fail(t->client.sim, "the timestamp of offset %" PRId64 " is found at %" PRId64,
			 offset, found);
}

/* Every broker leads once, as a new replica if it has none. */
static void check_all_leaders(struct tiering *t)
{
	struct sim *s = t->client.sim;

	for (unsigned i = 0; i < s->nodes; i++) {
		if (!s->node[i].is_broker)
			continue;
		elect(t, (int32_t)i + 1);
		write_until(t, t->acked_end + 1);
		read_from(t, 0);
		check_timestamp(t, (int64_t)world_below(&s->world, (uint64_t)t->acked_end));
	}
}

static void delete_records(struct tiering *t, int64_t offset)
{
	struct delete_records_request_partition partition = {.offset = offset};
	struct delete_records_request_topic topic = {
		.name = t->client.topic, .partitions = &partition, .partitions_count = 1};
	const struct delete_records_request request = {
		.topics = &topic, .topics_count = 1, .timeout_ms = 1000};

	client_ask(&t->client, client_any_broker(&t->client), API_DELETE_RECORDS, 2, &request,
		   ignore, t);
}

static void check_delete_records(struct tiering *t)
{
	struct sim *s = t->client.sim;
	int64_t offset = t->acked_end / 2;
	struct remote_status before, after;

	await_uploads(t, &before);
	for (begin(t); sim_store_bytes(s->store) == before.remote_bytes; wait_for(t, "a deletion"))
		delete_records(t, offset);
	await_uploads(t, &after);
	read_from(t, offset);
}

/* By its id: the brokers may create it again. */
static void delete_topic(struct tiering *t)
{
	struct delete_topics_request_delete_topic_state topic = {.topic_id = tiering_topic(t)->id};
	const struct delete_topics_request request = {
		.topics = &topic, .topics_count = 1, .timeout_ms = 3000};

	for (begin(t); tiering_topic(t) && uuid_eq(tiering_topic(t)->id, topic.topic_id);
	     wait_for(t, "its deletion"))
		client_ask(&t->client, client_any_broker(&t->client), API_DELETE_TOPICS, 6,
			   &request, ignore, t);
}

/* A broker is killed while the objects are deleted. */
static void check_delete_topic(struct tiering *t)
{
	struct sim *s = t->client.sim;
	struct sim_node *n = &s->node[client_any_broker(&t->client)];

	delete_topic(t);
	for (uint64_t i = world_below(&s->world, 8); i > 0; i--)
		wait_for(t, "the crash");
	sim_node_crash(n, true, "during the deletion of a topic");
	sim_node_start(n);
	while (sim_store_bytes(s->store) > 0 || !checks_are_whole(s))
		wait_for(t, "the deletion of the last object");
}

static void stop(struct tiering *t, struct sim_node *n)
{
	for (begin(t); n->life; wait_for(t, "a shutdown"))
		sim_node_stop(n);
}

static void let_pass(struct sim *s, int64_t duration_ms)
{
	int64_t until_us = sim_now_us(s) + duration_ms * 1000;

	while (world_step(&s->world, until_us))
		;
}

static bool is_forwarding(const struct sim *s)
{
	for (unsigned i = 0; i < s->nodes; i++) {
		const struct life *l = s->node[i].life;

		if (l && l->control && control_view_is_forwarding(l->control))
			return true;
	}
	return false;
}

static void set_config(struct tiering *t, const char *name, const char *value)
{
	for (begin(t); !has_config(t, name, value); wait_for(t, "a new config"))
		ALTER(t, name, value);
	/* A repeated request must not undo the next change. A broker retries it for a minute. */
	let_pass(t->client.sim, 500);
	while (is_forwarding(t->client.sim))
		wait_for(t, "the repeated requests");
}

/* A replica is down while tiering is switched off and on. No old copy may remain, and as leader it
 * must serve all records that had none. */
static void check_missed_switch(struct tiering *t)
{
	struct sim *s = t->client.sim;
	const struct node_list replicas = tiering_topic(t)->partitions->replicas;
	struct sim_node *n = &s->node[replicas.ids[replicas.count - 1] - 1];
	int64_t kept_offset = t->acked_end, start_offset, disabled_us;
	struct remote_status status;

	set_config(t, "remote.log.delete.on.disable", "true");
	stop(t, n);
	set_config(t, "remote.storage.enable", "false");
	disabled_us = sim_now_us(s);
	set_config(t, "remote.storage.enable", "true");
	sim_node_start(n);
	elect(t, (int32_t)n->index + 1);
	write_until(t, t->acked_end + ROUND_RECORDS);
	for (begin(t); sim_store_has_older(s->store, disabled_us);)
		wait_for(t, "the deletion of the old copies");
	await_uploads(t, &status);
	let_pass(s, 1000); /* the log start follows at the leader's next step */
	start_offset = list_offset(t, LIST_EARLIEST);
	if (start_offset > kept_offset)
		sim_fail(s, "the switch has moved the log start to %" PRId64, start_offset);
	read_from(t, start_offset);
}

/* The deletion of the old copies is held up until tiering is enabled again, which the leader does
 * not learn. The followers must not drop their records for those copies. */
static void check_stale_leader(struct sim *s)
{
	struct tiering *t = tiering_new(s, "switched");
	struct tiering *metadata = tiering_new(s, REMOTE_METADATA_TOPIC);
	struct sim_node *leader;

	t->switches_until_us = INT64_MAX;
	for (begin(t); !tiering_topic(t); wait_for(t, "the topic"))
		create(t, 3, "2", "false");
	write_until(t, ROUND_RECORDS);
	while (sim_store_bytes(s->store) < 2 * 700)
		wait_for(t, "the uploads");
	leader = &s->node[tiering_topic(t)->partitions->leader - 1];
	set_config(metadata, "max.message.bytes", "1");
	set_config(t, "remote.storage.enable", "false");
	life_lag(leader->life, 5000);
	set_config(t, "local.retention.bytes", "700");
	set_config(t, "remote.storage.enable", "true");
	set_config(metadata, "max.message.bytes", "1000000");
	let_pass(s, 1000);
	sim_node_crash(leader, true, "before it learns of a switch");
	read_from(t, 0);
	sim_node_start(leader);
	check_delete_topic(t);
}

/* Creates a topic with two replicas. The one that has only the records below `fork_offset` is
 * elected when the other has uploaded those up to `end_offset`. Returns the other, which is down.
 */
static struct sim_node *elect_uncleanly(struct tiering *t, int64_t fork_offset, int64_t end_offset)
{
	struct sim *s = t->client.sim;
	const struct image_partition *p;
	struct sim_node *first, *second;
	struct remote_status status;

	for (begin(t); !tiering_topic(t); wait_for(t, "the topic"))
		create(t, 2, "1", "true");
	write_until(t, fork_offset);
	while (!checks_are_whole(s))
		wait_for(t, "the follower");
	p = tiering_topic(t)->partitions;
	first = &s->node[p->leader - 1];
	second = &s->node[p->replicas.ids[p->replicas.ids[0] == p->leader] - 1];
	stop(t, second);
	write_until(t, end_offset);
	await_uploads(t, &status);
	sim_node_crash(first, true, "before an unclean election");
	sim_node_start(second);
	for (begin(t); tiering_topic(t)->partitions->leader != (int32_t)second->index + 1;)
		wait_for(t, "the unclean election");
	t->fork_offset = t->acked_end = fork_offset;
	return first;
}

/* A replica that has missed uploaded records is elected, and writes others at their offsets. */
static void check_unclean_election(struct sim *s)
{
	struct tiering *t = tiering_new(s, UNCLEAN_TOPIC);
	struct sim_node *first = elect_uncleanly(t, ROUND_RECORDS, 2 * ROUND_RECORDS);
	struct remote_status status;

	write_until(t, 3 * ROUND_RECORDS);
	sim_node_start(first);
	await_uploads(t, &status);
	check_all_leaders(t);
	check_delete_topic(t);
}

/* The partition restarts empty. The former copies must stay until they expire and then go, although
 * the log start never reaches them; the new ones must stay. */
static void check_empty_restart(struct sim *s)
{
	struct tiering *t = tiering_new(s, UNCLEAN_TOPIC);
	struct remote_status status;
	struct sim_node *first;
	int64_t former_bytes, elected_us;

	t->age_ms = 3 * DAY_MS;
	first = elect_uncleanly(t, 0, 2 * ROUND_RECORDS);
	former_bytes = sim_store_bytes(s->store);
	elected_us = sim_now_us(s);
	t->age_ms = 0;
	write_until(t, ROUND_RECORDS);
	sim_node_start(first);
	await_uploads(t, &status);
	if (status.remote_bytes <= former_bytes)
		sim_fail(s, "diverged copies are deleted before they expire");
	set_config(t, "retention.ms", "172800000");
	for (begin(t); sim_store_has_older(s->store, elected_us);)
		wait_for(t, "the deletion of the diverged copies");
	read_from(t, 0);
	check_delete_topic(t);
}

static const struct image_partition *moved_partition(const struct tiering *t)
{
	return &tiering_topic(t)->partitions[t->moved_index];
}

/* Moves the metadata of t's partition to two brokers that do not lead it. Returns their topic. */
static struct tiering *move_metadata_away(const struct tiering *t)
{
	struct sim *s = t->client.sim;
	struct tiering *metadata = tiering_new(s, REMOTE_METADATA_TOPIC);
	int32_t leader = tiering_topic(t)->partitions->leader, ids[2], count = 0;

	for (int32_t id = 1; count < 2; id++)
		if (s->node[id - 1].is_broker && id != leader)
			ids[count++] = id;
	metadata->moved_index = metadata_partition(tiering_topic(t)->id, 0,
						   tiering_topic(metadata)->partition_count);
	set_config(metadata, "min.insync.replicas", "1");
	set_config(metadata, "unclean.leader.election.enable", "true");
	for (begin(metadata);
	     moved_partition(metadata)->replicas.count != 2 || !checks_are_whole(s);
	     wait_for(metadata, "the reassignment"))
		reassign(metadata, ids, count);
	return metadata;
}

/* The metadata lose the records after the start of an upload. Its finish then gets an offset that
 * the uploader has already read. */
static void check_lost_metadata(struct sim *s)
{
	struct tiering *t = tiering_new(s, "forgotten"), *metadata;
	const struct image_partition *p;
	struct sim_node *first, *second;
	struct remote_status status;

	for (begin(t); !tiering_topic(t); wait_for(t, "the topic"))
		create(t, 1, "1", "false");
	write_until(t, ROUND_RECORDS);
	await_uploads(t, &status);
	metadata = move_metadata_away(t);
	p = moved_partition(metadata);
	first = &s->node[p->leader - 1];
	second = &s->node[p->replicas.ids[p->replicas.ids[0] == p->leader] - 1];
	s->refuses_uploads = s->loses_remote_metadata = true;
	write_until(t, 2 * ROUND_RECORDS);
	let_pass(s, 1000);
	stop(t, second);
	for (begin(t); list_offset(t, LIST_EARLIEST) < ROUND_RECORDS;)
		delete_records(t, ROUND_RECORDS);
	let_pass(s, 1000);
	stop(t, first);
	s->refuses_uploads = false;
	let_pass(s, 3000);
	sim_node_start(second);
	for (begin(t); moved_partition(metadata)->leader != (int32_t)second->index + 1;)
		wait_for(t, "the unclean election");
	sim_node_start(first);
	await_uploads(t, &status);
	read_from(t, ROUND_RECORDS);
	/* The deletion may kill a node, and another unclean election would leak the new copies. */
	for (begin(t); moved_partition(metadata)->isr.count < 2;)
		wait_for(t, "the second replica of the metadata");
	check_delete_topic(t);
}

/* The only replica goes on leading while it misses a switch. Any copy that it made would be an
 * orphan, so it must keep the records that arrive once tiering is enabled again. */
static void check_disconnected_leader(struct sim *s)
{
	struct tiering *t = tiering_new(s, "disconnected");
	struct remote_status status;
	struct life *leader;

	for (begin(t); !tiering_topic(t); wait_for(t, "the topic"))
		create(t, 1, "1", "false");
	write_until(t, ROUND_RECORDS);
	await_uploads(t, &status);
	(void)move_metadata_away(t);
	let_pass(s, 1000);
	leader = s->node[tiering_topic(t)->partitions->leader - 1].life;
	life_lag(leader, 8000);
	set_config(t, "remote.storage.enable", "false");
	while (sim_store_bytes(s->store) == status.remote_bytes)
		wait_for(t, "the deletion of the old copies");
	set_config(t, "remote.storage.enable", "true");
	write_until(t, 2 * ROUND_RECORDS);
	while (leader->is_lagging)
		wait_for(t, "the end of the lag");
	await_uploads(t, &status);
	read_from(t, ROUND_RECORDS);
	check_delete_topic(t);
}

static void check_transactions(struct sim *s)
{
	struct tiering *t = tiering_new(s, TRANSFERS_TOPIC);
	char why[256];

	for (begin(t); !transfers_are_settled(s, why, sizeof(why));)
		wait_for(t, why);
	transfers_end(s);
	delete_topic(t);
}

void tiering_end(struct sim *s)
{
	struct tiering *t = s->tiering;
	struct remote_status status;

	for (begin(t); t->switches_until_us || !has_config(t, "local.retention.bytes", "700");)
		wait_for(t, "the topic and its last switch");
	write_until(t, t->acked_end + ROUND_RECORDS);
	if (s->transfers)
		check_transactions(s);
	await_uploads(t, &status);
	check_all_leaders(t);
	check_delete_records(t);
	check_missed_switch(t);
	check_delete_topic(t);
	if (world_below(&s->world, 2) == 0)
		delete_topic(tiering_new(s, REMOTE_METADATA_TOPIC));
	if (world_below(&s->world, 4) == 0)
		check_stale_leader(s);
	if (world_below(&s->world, 3) == 0)
		check_empty_restart(s);
	else
		check_unclean_election(s);
	if (world_below(&s->world, 2) == 0)
		check_lost_metadata(s);
	else
		check_disconnected_leader(s);
}
