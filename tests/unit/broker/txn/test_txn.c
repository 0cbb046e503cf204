/* Broken if these fail: a transaction is half committed, hangs, or is ended by a fenced
 * producer. */
#include "unit/broker/coordinator/replica.h"

#include "config/config.h"
#include "metadata/delta.h"
#include "txn/txn_int.h"
#include "txn/verify.h"
#include "wire/codec.h"

/* ---- The world: one broker, which leads everything ------------------------------------------- */

struct channel {
	struct channel_request *rq; /* the request that awaits its response */
	bool is_for_retries;
};

static struct world {
	struct txn_coordinator *tc;
	struct config *config;
	const struct image *image;
	struct shard *shards[1];
	struct broker broker;
	struct arena arena;
	struct task *tasks, **last_task;
	int64_t next_id;
	struct channel *channel;
} w;

struct channel *channel_new(const struct channel_options *options)
{
	w.channel = xcalloc(1, sizeof(*w.channel));
	w.channel->is_for_retries = txn_check_is_first_retry(str_of(options->client_id));
	return w.channel;
}

void channel_free(struct channel *c)
{
	free(c);
}

/* The request is copied, as its arena is the queue's. */
void channel_send(struct channel *c, struct channel_request *rq)
{
	assert_null(c->rq);
	c->rq = rq;
	rq->channel = c;
}

void channel_cancel(struct channel_request *rq)
{
	rq->channel->rq = NULL;
	rq->channel = NULL;
}

void shard_post(struct shard *to UNUSED, struct task *task)
{
	task->next = NULL;
	*w.last_task = task;
	w.last_task = &task->next;
}

void control_take_producer_id(struct control *c UNUSED, struct producer_id_call *call)
{
	call->error = KERR_NONE;
	call->producer_id = w.next_id++;
}

static void pass(int64_t ms)
{
	do {
		struct task *task = w.tasks;

		w.tasks = NULL;
		w.last_task = &w.tasks;
		while (task) {
			struct task *next = task->next;

			task->run(task, &fake_shard.shard);
			task = next;
		}
		fake_shard_pass(0);
	} while (w.tasks);
	fake_shard_pass(ms);
}

static void record(struct image_delta *delta, enum metadata_record_type type, const void *r)
{
	struct err err = {0};

	if (delta_replay(delta, type, r, 1, &err) < 0)
		fail_msg("%s", err.text);
}

static void record_topic(struct image_delta *delta, struct str name, uint8_t id, int32_t partitions)
{
	static int32_t replicas[] = {1};
	struct uuid topic_id = {{id}}, dirs[] = {DIRECTORY_UNASSIGNED};
	struct partition_record partition;
	struct topic_record topic;

	WIRE_INIT(topic_record, &topic);
	topic.name = name;
	topic.topic_id = topic_id;
	record(delta, TOPIC_RECORD, &topic);
	for (int32_t i = 0; i < partitions; i++) {
		WIRE_INIT(partition_record, &partition);
		partition.topic_id = topic_id;
		partition.partition_id = i;
		partition.replicas = partition.isr = replicas;
		partition.replicas_count = partition.isr_count = 1;
		partition.directories = dirs;
		partition.directories_count = 1;
		partition.leader = 1;
		partition.leader_epoch = partition.partition_epoch = 0;
		record(delta, PARTITION_RECORD, &partition);
	}
}

/* "orders" with two partitions, the coordinator's topic, and transaction.version. */
static void make_image(int16_t transaction_version)
{
	static struct register_broker_record_broker_endpoint endpoint = {
		STR_LIT("PLAINTEXT"), STR_LIT("localhost"), 9092, 0};
	const struct image *empty = image_empty();
	struct register_broker_record broker;
	struct feature_level_record feature;
	struct image_delta delta;

	delta_init(&delta, empty);
	image_unref(empty);
	WIRE_INIT(register_broker_record, &broker);
	broker.broker_id = 1;
	broker.end_points = &endpoint;
	broker.end_points_count = 1;
	broker.fenced = false;
	record(&delta, REGISTER_BROKER_RECORD, &broker);
	WIRE_INIT(feature_level_record, &feature);
	feature.name = STR_LIT("transaction.version");
	feature.feature_level = transaction_version;
	record(&delta, FEATURE_LEVEL_RECORD, &feature);
	record_topic(&delta, STR_LIT("orders"), 1, 2);
	record_topic(&delta, STR_LIT(TRANSACTIONS_TOPIC), 2, 1);
	w.image = delta_publish(&delta, 1, 1, 0);
	delta_fini(&delta);
	fake_shard.shard.image = w.image;
}

static void start(void)
{
	w.tc = txn_coordinator_new(&fake_shard.shard);
	coordinator_load(&w.tc->base, 0, 1);
	pass(0);
}

static int setup(void **state UNUSED)
{
	struct config_load_options load = {0};
	struct err err = {0};

	w = (struct world){.last_task = &w.tasks, .next_id = 100};
	replica_init();
	arena_init(&w.arena);
	if (config_load(&w.config, &load, &err) < 0)
		fail_msg("%s", err.text);
	w.shards[0] = &fake_shard.shard;
	w.broker = (struct broker){.shards = w.shards, .shard_count = 1, .node_id = 1};
	fake_shard.shard.broker = &w.broker;
	fake_shard.shard.config = w.config;
	make_image(2);
	start();
	return 0;
}

static int teardown(void **state UNUSED)
{
	txn_coordinator_free(w.tc);
	replica_fini();
	image_unref(w.image);
	config_unref(w.config);
	arena_fini(&w.arena);
	return 0;
}

/* Crashes the coordinator; a new one loads the log. */
static void crash(void)
{
	txn_coordinator_free(w.tc);
	replica.high_watermark = replica.end_offset;
	start();
}

/* ---- What clients ask ------------------------------------------------------------------------ */

static bool is_done;

static void done(struct coordinator_call *call UNUSED)
{
	assert_false(is_done);
	is_done = true;
}

static void ask(coordinator_operation run, struct coordinator_call *call, int16_t version)
{
	call->version = version;
	call->arena = &w.arena;
	call->done = done;
	is_done = false;
	run(&w.tc->base, call);
	pass(0);
}

/* A producer's view of its own identity. */
struct who {
	int64_t id;
	int16_t epoch;
	int error;
};

static struct who init_as(const char *name, struct who known)
{
	struct init_producer_id_request *request = WIRE_NEW(&w.arena, init_producer_id_request);
	struct init_producer_id_call *i = arena_zalloc(&w.arena, sizeof(*i));

	request->transactional_id = str_of(name);
	request->transaction_timeout_ms = 60000;
	request->producer_id = known.id;
	request->producer_epoch = known.epoch;
	i->request = request;
	i->response = WIRE_NEW(&w.arena, init_producer_id_response);
	ask(txn_init_producer_id, &i->call, 5);
	assert_true(is_done);
	return (struct who){i->response->producer_id, i->response->producer_epoch,
			    i->response->error_code};
}

static struct who init(void)
{
	return init_as("t", (struct who){-1, -1, 0});
}

/* Gives the error code, valid once `is_done`. */
static const int16_t *add_start(struct who who, int32_t partition, bool verify_only, bool may_hold)
{
	struct add_partitions_call *a = arena_zalloc(&w.arena, sizeof(*a));
	struct txn_partition_item *item = arena_zalloc(&w.arena, sizeof(*item));
	int16_t *error = arena_zalloc(&w.arena, sizeof(*error));

	*item = (struct txn_partition_item){STR_LIT("orders"), partition, error};
	a->transactional_id = STR_LIT("t");
	a->producer_id = who.id;
	a->producer_epoch = who.epoch;
	a->verify_only = verify_only;
	a->transaction_version = 2;
	a->items = item;
	a->item_count = 1;
	a->hold_ms = may_hold ? TXN_PRODUCER_HOLD_MS : 0;
	ask(txn_add_partitions, &a->call, 5);
	return error;
}

static int add(struct who who, int32_t partition, bool verify_only)
{
	const int16_t *error = add_start(who, partition, verify_only, false);

	assert_true(is_done);
	return *error;
}

static struct who end_as(struct who who, bool is_commit, int16_t version)
{
	struct end_txn_request *request = WIRE_NEW(&w.arena, end_txn_request);
	struct end_txn_call *e = arena_zalloc(&w.arena, sizeof(*e));

	request->transactional_id = STR_LIT("t");
	request->producer_id = who.id;
	request->producer_epoch = who.epoch;
	request->committed = is_commit;
	e->request = request;
	e->response = WIRE_NEW(&w.arena, end_txn_response);
	ask(txn_end, &e->call, version);
	assert_true(is_done);
	return (struct who){e->response->producer_id, e->response->producer_epoch,
			    e->response->error_code};
}

static struct who end(struct who who, bool is_commit)
{
	return end_as(who, is_commit, 5);
}

static enum txn_state state_of(const char *name)
{
	enum kafka_error error;
	const struct txn *t = txn_find(txn_partition_of(&w.tc->base, 0, &error), str_of(name));

	assert_non_null(t);
	return t->now.state;
}

/* ---- Partitions, which get markers ----------------------------------------------------------- */

static const struct write_txn_markers_request_writable_txn_marker *marker(void)
{
	const struct write_txn_markers_request *r;

	assert_non_null(w.channel);
	assert_non_null(w.channel->rq);
	r = w.channel->rq->body;
	assert_int_equal(r->markers_count, 1);
	return &r->markers[0];
}

/* Responds with this error for each partition. */
static void answer(enum kafka_error error)
{
	const struct write_txn_markers_request_writable_txn_marker *m = marker();
	struct write_txn_markers_response *r = WIRE_NEW(&w.arena, write_txn_markers_response);
	struct write_txn_markers_response_writable_txn_marker_result *result = r->markers =
		WIRE_ARRAY(&w.arena, write_txn_markers_response_writable_txn_marker_result, 1);
	struct channel_request *rq = w.channel->rq;

	r->markers_count = 1;
	result->producer_id = m->producer_id;
	result->topics_count = m->topics_count;
	result->topics =
		WIRE_ARRAY(&w.arena, write_txn_markers_response_writable_txn_marker_topic_result,
			   m->topics_count);
	for (int32_t i = 0; i < m->topics_count; i++) {
		int32_t count = m->topics[i].partition_indexes_count;

		result->topics[i].name = str_dup(&w.arena, m->topics[i].name);
		result->topics[i].partitions_count = count;
		result->topics[i].partitions = WIRE_ARRAY(
			&w.arena, write_txn_markers_response_writable_txn_marker_partition_result,
			count);
		for (int32_t j = 0; j < count; j++) {
			result->topics[i].partitions[j].partition_index =
				m->topics[i].partition_indexes[j];
			result->topics[i].partitions[j].error_code = (int16_t)error;
		}
	}
	w.channel->rq = NULL;
	rq->channel = NULL;
	rq->response = r;
	rq->done(rq, 0, NULL);
	pass(0);
}

static void lose_connection(void)
{
	struct channel_request *rq = w.channel->rq;

	w.channel->rq = NULL;
	rq->channel = NULL;
	rq->done(rq, E_CLOSED, &(struct err){0});
	pass(0);
}

/* ---- Tests ----------------------------------------------------------------------------------- */

static void a_transaction_from_its_beginning_to_its_end(void **state UNUSED)
{
	struct who who = init(), next;

	assert_int_equal(who.error, KERR_NONE);
	assert_int_equal(who.id, 100);
	assert_int_equal(who.epoch, 0);
	assert_int_equal(add(who, 0, false), KERR_NONE);
	assert_int_equal(add(who, 1, false), KERR_NONE);
	assert_int_equal(add(who, 1, true), KERR_NONE);
	assert_int_equal(state_of("t"), TXN_ONGOING);
	next = end(who, true);
	/* The producer gets its response before the markers are written. */
	assert_int_equal(next.error, KERR_NONE);
	assert_int_equal(next.id, 100);
	assert_int_equal(next.epoch, 1);
	assert_int_equal(state_of("t"), TXN_PREPARE_COMMIT);
	assert_int_equal(add(next, 0, false), KERR_CONCURRENT_TRANSACTIONS);
	assert_true(marker()->transaction_result);
	assert_int_equal(marker()->producer_epoch, 1);
	assert_int_equal(marker()->transaction_version, 2);
	assert_int_equal(marker()->topics_count, 1);
	assert_int_equal(marker()->topics[0].partition_indexes_count, 2);
	answer(KERR_NONE);
	assert_int_equal(state_of("t"), TXN_COMPLETE_COMMIT);
	/* A retry after a lost response, then a request for the opposite result. */
	assert_int_equal(end(who, true).error, KERR_NONE);
	assert_int_equal(end(who, true).epoch, 1);
	assert_int_equal(end(who, false).error, KERR_INVALID_TXN_STATE);
	/* Late requests belong to no transaction. */
	assert_int_equal(add(who, 0, false), KERR_PRODUCER_FENCED);
	assert_int_equal(add(next, 0, true), KERR_TRANSACTION_ABORTABLE);
	assert_int_equal(add(next, 0, false), KERR_NONE);
}

static void markers_are_sent_until_they_are_there(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	assert_int_equal(end(who, false).error, KERR_NONE);
	assert_false(marker()->transaction_result);
	lose_connection();
	pass(50);
	answer(KERR_NOT_LEADER_OR_FOLLOWER);
	pass(50);
	answer(KERR_NOT_ENOUGH_REPLICAS);
	assert_int_equal(state_of("t"), TXN_PREPARE_ABORT);
	pass(50);
	answer(KERR_NONE);
	assert_int_equal(state_of("t"), TXN_COMPLETE_ABORT);
}

/* Both partitions have seen a newer coordinator epoch, so the markers are not retried. */
static void a_newer_coordinator_is_left_alone(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	add(who, 1, false);
	end(who, true);
	answer(KERR_TRANSACTION_COORDINATOR_FENCED);
	pass(1000);
	assert_null(w.channel->rq);
	assert_int_equal(state_of("t"), TXN_PREPARE_COMMIT);
}

static void fenced_markers_are_sent_in_the_next_epoch(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	add(who, 1, false);
	end(who, true);
	answer(KERR_TRANSACTION_COORDINATOR_FENCED);
	coordinator_load(&w.tc->base, 0, 3);
	pass(50);
	assert_int_equal(marker()->coordinator_epoch, 3);
	assert_int_equal(marker()->topics[0].partition_indexes_count, 2);
	answer(KERR_NONE);
	assert_int_equal(state_of("t"), TXN_COMPLETE_COMMIT);
}

/* Its marker would be dropped like that of a deleted partition. */
static void an_unknown_partition_is_not_added(void **state UNUSED)
{
	struct who who = init();

	assert_int_equal(add(who, 2, false), KERR_COORDINATOR_NOT_AVAILABLE);
	assert_int_equal(state_of("t"), TXN_EMPTY);
}

static void a_deleted_partition_needs_no_marker(void **state UNUSED)
{
	const struct image *before = w.image;
	struct who who = init();

	add(who, 0, false);
	w.image = fake_shard.shard.image = image_empty();
	image_unref(before);
	assert_int_equal(end(who, true).error, KERR_NONE);
	assert_int_equal(state_of("t"), TXN_COMPLETE_COMMIT);
}

/* Another broker coordinates it by now, and its topic is gone. */
static void markers_that_nobody_waits_for(void **state UNUSED)
{
	const struct image *before = w.image;
	struct who who = init();

	add(who, 0, false);
	end(who, true);
	answer(KERR_NOT_LEADER_OR_FOLLOWER);
	coordinator_unload(&w.tc->base, 0);
	w.image = fake_shard.shard.image = image_empty();
	for (int i = 0; i < 30; i++)
		pass(50);
	image_unref(before);
	assert_null(w.channel->rq);
}

/* The next coordinator completes the decided transactions, and no others. */
static void the_next_coordinator_goes_on(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	crash();
	assert_int_equal(state_of("t"), TXN_ONGOING);
	assert_int_equal(add(who, 1, false), KERR_NONE);
	assert_int_equal(end(who, true).error, KERR_NONE);
	crash();
	assert_int_equal(state_of("t"), TXN_PREPARE_COMMIT);
	assert_int_equal(marker()->topics[0].partition_indexes_count, 2);
	assert_int_equal(end(who, true).error, KERR_CONCURRENT_TRANSACTIONS);
	answer(KERR_NONE);
	crash();
	assert_int_equal(state_of("t"), TXN_COMPLETE_COMMIT);
	assert_int_equal(end(who, true).error, KERR_NONE);
}

/* A new producer with the same transactional id aborts its predecessor's open transaction. */
static void a_new_producer_fences_the_old_one(void **state UNUSED)
{
	struct who old = init(), new;

	add(old, 0, false);
	assert_int_equal(init().error, KERR_CONCURRENT_TRANSACTIONS);
	assert_false(marker()->transaction_result);
	assert_int_equal(marker()->producer_epoch, 1);
	assert_int_equal(init().error, KERR_CONCURRENT_TRANSACTIONS);
	answer(KERR_NONE);
	new = init();
	assert_int_equal(new.error, KERR_NONE);
	assert_int_equal(new.id, old.id);
	assert_int_equal(new.epoch, 2);
	assert_int_equal(add(old, 0, false), KERR_PRODUCER_FENCED);
	assert_int_equal(end(old, true).error, KERR_PRODUCER_FENCED);
	assert_int_equal(init_as("t", old).error, KERR_PRODUCER_FENCED);
	/* It bumps its own epoch, and a retry after a lost response gets the same one. */
	assert_int_equal(init_as("t", new).epoch, 3);
	assert_int_equal(init_as("t", new).epoch, 3);
}

static void a_silent_producer_is_fenced(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	pass(60000);
	assert_int_equal(state_of("t"), TXN_ONGOING);
	pass(10001);
	assert_int_equal(state_of("t"), TXN_PREPARE_ABORT);
	answer(KERR_NONE);
	assert_int_equal(end(who, true).error, KERR_INVALID_TXN_STATE);
	assert_int_equal(add(who, 0, false), KERR_PRODUCER_FENCED);
}

static void a_two_phase_transaction_never_times_out(void **state UNUSED)
{
	struct init_producer_id_request *request = WIRE_NEW(&w.arena, init_producer_id_request);
	struct init_producer_id_call i = {
		.request = request, .response = WIRE_NEW(&w.arena, init_producer_id_response)};

	request->transactional_id = STR_LIT("t");
	request->enable2_pc = true;
	ask(txn_init_producer_id, &i.call, 6);
	add((struct who){i.response->producer_id, i.response->producer_epoch, 0}, 0, false);
	fake_shard.now_ms += INT32_MAX;
	pass(60000);
	assert_int_equal(state_of("t"), TXN_ONGOING);
}

/* A producer with an open transaction in its last epoch. */
static struct who begin_last_epoch(void)
{
	enum kafka_error error;
	struct who who = init();

	txn_find(txn_partition_of(&w.tc->base, 0, &error), STR_LIT("t"))->now.producer_epoch =
		TXN_EPOCH_EXHAUSTED;
	who.epoch = TXN_EPOCH_EXHAUSTED;
	assert_int_equal(add(who, 0, false), KERR_NONE);
	return who;
}

static struct who time_out_in_last_epoch(void)
{
	struct who who = begin_last_epoch();

	pass(70001);
	assert_int_equal(marker()->producer_epoch, TXN_EPOCH_FENCING);
	answer(KERR_NONE);
	return who;
}

static void abort_after_a_timeout_in_the_last_epoch(void **state UNUSED)
{
	struct who who = time_out_in_last_epoch(), next;

	assert_int_equal(end(who, true).error, KERR_INVALID_TXN_STATE);
	assert_int_equal(add((struct who){who.id, TXN_EPOCH_FENCING, 0}, 0, false),
			 KERR_PRODUCER_FENCED);
	for (int i = 0; i < 2; i++) {
		next = end(who, false);
		assert_int_equal(next.error, KERR_NONE);
		assert_int_equal(next.id, 101);
		assert_int_equal(next.epoch, 0);
		crash();
	}
	assert_int_equal(add(next, 0, false), KERR_NONE);
}

static void init_after_a_timeout_in_the_last_epoch(void **state UNUSED)
{
	struct who who = time_out_in_last_epoch();

	for (int i = 0; i < 2; i++) {
		struct who next = init_as("t", who);

		assert_int_equal(next.error, KERR_NONE);
		assert_int_equal(next.id, 101);
		assert_int_equal(next.epoch, 0);
	}
}

/* A successor with the older protocol stays in epoch 0 of the new id, where a request with the old
 * id looks like a retry of the one that changed it. */
static void the_previous_id_is_fenced_by_the_next_transaction(void **state UNUSED)
{
	struct who zombie = time_out_in_last_epoch(), successor = init();

	assert_int_equal(add(successor, 0, false), KERR_NONE);
	assert_int_equal(end_as(successor, true, 4).error, KERR_NONE);
	answer(KERR_NONE);
	assert_int_equal(end(zombie, true).error, KERR_INVALID_PRODUCER_ID_MAPPING);
	assert_int_equal(add(successor, 0, false), KERR_NONE);
	crash();
	assert_int_equal(init_as("t", zombie).error, KERR_PRODUCER_FENCED);
	assert_int_equal(state_of("t"), TXN_ONGOING);
}

static void the_next_id_survives_a_downgrade(void **state UNUSED)
{
	struct who who = begin_last_epoch(), next;

	image_unref(w.image);
	make_image(0);
	next = end(who, true);
	assert_int_equal(next.id, 101);
	crash();
	answer(KERR_NONE);
	crash();
	assert_int_equal(end(who, true).id, 101);
	assert_int_equal(add(next, 0, false), KERR_NONE);
}

/* Epochs have 15 bits: after the last one, the producer gets a new id. */
static void epochs_run_out(void **state UNUSED)
{
	struct who who = begin_last_epoch(), next = end(who, true);

	assert_int_equal(next.error, KERR_NONE);
	assert_int_equal(next.id, 101);
	assert_int_equal(next.epoch, 0);
	assert_int_equal(marker()->producer_id, 100);
	assert_int_equal(marker()->producer_epoch, INT16_MAX);
	answer(KERR_NONE);
	assert_int_equal(end(who, true).id, 101);
	assert_int_equal(add(next, 0, false), KERR_NONE);
}

/* Before transaction version 2, a producer has one epoch for all of its transactions. */
static void older_producers(void **state UNUSED)
{
	struct who who;

	txn_coordinator_free(w.tc);
	image_unref(w.image);
	make_image(0);
	start();
	who = init();
	for (int i = 0; i < 2; i++) {
		assert_int_equal(add(who, 0, false), KERR_NONE);
		assert_int_equal(end_as(who, true, 4).error, KERR_NONE);
		assert_int_equal(marker()->producer_epoch, 0);
		answer(KERR_NONE);
		assert_int_equal(end_as(who, true, 4).error, KERR_NONE);
		assert_int_equal(end_as(who, false, 4).error, KERR_INVALID_TXN_STATE);
	}
}

/* The response waits until the decision is committed in the log. */
static void answers_rest_on_what_is_committed(void **state UNUSED)
{
	struct who who = init();
	struct end_txn_request *request = WIRE_NEW(&w.arena, end_txn_request);
	struct end_txn_call *e = arena_zalloc(&w.arena, sizeof(*e));

	add(who, 0, false);
	replica.holds_back = true;
	request->transactional_id = STR_LIT("t");
	request->producer_id = who.id;
	request->producer_epoch = who.epoch;
	request->committed = true;
	e->request = request;
	e->response = WIRE_NEW(&w.arena, end_txn_response);
	ask(txn_end, &e->call, 5);
	assert_false(is_done);
	assert_null(w.channel);
	replica_commit();
	assert_true(is_done);
	pass(0);
	assert_true(marker()->transaction_result);
	replica.holds_back = false;
	answer(KERR_NONE);
}

static void unused_ids_are_forgotten(void **state UNUSED)
{
	enum kafka_error error;
	struct who who = init();

	add(who, 0, false);
	end(who, true);
	answer(KERR_NONE);
	init_as("other", (struct who){-1, -1, 0});
	pass(604800000 + 3600000);
	assert_null(txn_find(txn_partition_of(&w.tc->base, 0, &error), STR_LIT("t")));
	assert_int_equal(add(who, 0, false), KERR_INVALID_PRODUCER_ID_MAPPING);
	crash();
	assert_null(txn_find(txn_partition_of(&w.tc->base, 0, &error), STR_LIT("other")));
}

/* ---- Partitions, which ask whether they are in a transaction --------------------------------- */

static void confirm_partition_0(struct add_partitions_to_txn_response *r)
{
	struct add_partitions_to_txn_response_topic_result *topic =
		WIRE_NEW(&w.arena, add_partitions_to_txn_response_topic_result);

	topic->name = STR_LIT("orders");
	topic->results_by_partition =
		WIRE_NEW(&w.arena, add_partitions_to_txn_response_partition_result);
	topic->results_by_partition_count = 1;
	r->results_by_transaction = WIRE_NEW(&w.arena, add_partitions_to_txn_response_result);
	r->results_by_transaction_count = 1;
	r->results_by_transaction->transactional_id = STR_LIT("t");
	r->results_by_transaction->topic_results = topic;
	r->results_by_transaction->topic_results_count = 1;
}

static void answer_checks(const struct add_partitions_to_txn_response *r)
{
	struct channel_request *rq = w.channel->rq;

	assert_non_null(rq);
	w.channel->rq = NULL;
	rq->channel = NULL;
	rq->response = r;
	rq->done(rq, 0, NULL);
}

static void answer_check(enum kafka_error error)
{
	struct add_partitions_to_txn_response *r =
		WIRE_NEW(&w.arena, add_partitions_to_txn_response);

	if (error == KERR_NONE)
		confirm_partition_0(r);
	r->error_code = (int16_t)error;
	answer_checks(r);
}

static void checked(struct txn_check *check, enum kafka_error error)
{
	check->error = error;
}

/* Otherwise each transaction would wait far longer than the previous one takes to complete. */
static void the_next_transaction_begins_soon(void **state UNUSED)
{
	struct txn_check check = {
		.transactional_id = STR_LIT("t"),
		.topic = STR_LIT("orders"),
		.adds = true,
		.done = checked,
	};
	struct channel *usual;

	txn_check_start(&fake_shard.shard, &check);
	pass(0);
	usual = w.channel;
	assert_false(usual->is_for_retries);
	answer_check(KERR_CONCURRENT_TRANSACTIONS);
	pass(0);
	assert_true(w.channel->is_for_retries);
	for (int ms = 1; ms <= 2; ms *= 2) {
		answer_check(KERR_CONCURRENT_TRANSACTIONS);
		w.channel = usual;
		pass(ms - 1);
		assert_null(usual->rq);
		pass(1);
		pass(0);
	}
	answer_check(KERR_INVALID_TXN_STATE);
	assert_int_equal(check.error, KERR_INVALID_TXN_STATE);
	txn_checks_free(fake_shard.shard.txn_checks);
	fake_shard.shard.txn_checks = NULL;
}

/* Its timer would fire while the broker waits for its last requests, and use freed memory. */
static void a_check_that_backs_off_ends_at_shutdown(void **state UNUSED)
{
	struct txn_check check = {
		.transactional_id = STR_LIT("t"),
		.topic = STR_LIT("orders"),
		.adds = true,
		.done = checked,
	};

	txn_check_start(&fake_shard.shard, &check);
	for (int i = 0; i < 2; i++) {
		pass(0);
		answer_check(KERR_CONCURRENT_TRANSACTIONS);
	}
	txn_checks_free(fake_shard.shard.txn_checks);
	fake_shard.shard.txn_checks = NULL;
	assert_false(check.is_under_way);
	assert_false(timer_is_pending(&check.timer));
	assert_int_equal(check.error, KERR_NETWORK_EXCEPTION);
}

/* Commits a transaction whose marker is not written yet, and starts the next one. */
static const int16_t *add_held(void)
{
	struct who who = init();
	const int16_t *error;

	assert_int_equal(add(who, 0, false), KERR_NONE);
	error = add_start(end(who, true), 1, false, true);
	assert_false(is_done);
	return error;
}

static void a_held_request_goes_on_when_the_transaction_is_complete(void **state UNUSED)
{
	const int16_t *error = add_held();

	answer(KERR_NONE);
	pass(0);
	assert_true(is_done);
	assert_int_equal(*error, KERR_NONE);
	assert_int_equal(state_of("t"), TXN_ONGOING);
}

static void a_request_is_held_only_briefly(void **state UNUSED)
{
	const int16_t *error = add_held();

	pass(TXN_PRODUCER_HOLD_MS - 1);
	assert_false(is_done);
	pass(1);
	assert_true(is_done);
	assert_int_equal(*error, KERR_CONCURRENT_TRANSACTIONS);
	answer(KERR_NONE);
	assert_int_equal(state_of("t"), TXN_COMPLETE_COMMIT);
}

static void a_held_request_is_refused_when_the_coordinator_resigns(void **state UNUSED)
{
	const int16_t *error = add_held();

	coordinator_unload(&w.tc->base, 0);
	assert_true(is_done);
	assert_int_equal(*error, KERR_COORDINATOR_NOT_AVAILABLE);
	pass(TXN_PRODUCER_HOLD_MS);
}

/* The last check begins after a marker, while the response to the first is still on its way. */
static void a_verification_serves_one_guard(void **state UNUSED)
{
	struct txn_check checks[3];

	for (int i = 0; i < 3; i++) {
		checks[i] = (struct txn_check){
			.transactional_id = STR_LIT("t"),
			.topic = STR_LIT("orders"),
			.guard = i < 2 ? 1 : 2,
			.done = checked,
		};
		txn_check_start(&fake_shard.shard, &checks[i]);
		pass(0);
	}
	answer_check(KERR_NONE);
	assert_false(checks[0].is_under_way);
	assert_false(checks[1].is_under_way);
	assert_int_equal(checks[1].error, KERR_NONE);
	assert_true(checks[2].is_under_way);
	pass(0);
	answer_check(KERR_TRANSACTION_ABORTABLE);
	assert_int_equal(checks[2].error, KERR_TRANSACTION_ABORTABLE);
	txn_checks_free(fake_shard.shard.txn_checks);
	fake_shard.shard.txn_checks = NULL;
}

/* Each request waits for a commit at the coordinator, so producers must not take turns. A response
 * names a transaction by its id only: the second epoch of "t" needs another request. */
static void transactions_are_verified_together(void **state UNUSED)
{
	struct txn_check checks[] = {
		{.transactional_id = STR_LIT("t"), .topic = STR_LIT("orders"), .producer_epoch = 1},
		{.transactional_id = STR_LIT("other"), .topic = STR_LIT("orders"), .adds = true},
		{.transactional_id = STR_LIT("t"), .topic = STR_LIT("orders"), .producer_epoch = 0},
		{.transactional_id = STR_LIT("t"), .topic = STR_LIT("bills"), .producer_epoch = 1},
	};
	const struct add_partitions_to_txn_request *r;

	for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
		checks[i].done = checked;
		txn_check_start(&fake_shard.shard, &checks[i]);
	}
	pass(0);
	r = w.channel->rq->body;
	assert_int_equal(r->transactions_count, 2);
	assert_false(r->transactions[0].verify_only);
	assert_int_equal(r->transactions[0].topics_count, 1);
	assert_int_equal(r->transactions[1].producer_epoch, 1);
	assert_int_equal(r->transactions[1].topics_count, 2);
	answer_check(KERR_NONE); /* for "t" only */
	assert_false(checks[0].is_under_way);
	assert_int_equal(checks[0].error, KERR_NONE);
	assert_int_equal(checks[1].error, KERR_UNKNOWN_SERVER_ERROR);
	assert_true(checks[2].is_under_way);
	pass(0);
	answer_check(KERR_PRODUCER_FENCED);
	assert_int_equal(checks[2].error, KERR_INVALID_PRODUCER_EPOCH);
	txn_checks_free(fake_shard.shard.txn_checks);
	fake_shard.shard.txn_checks = NULL;
}

/* The response has the partitions in reverse order, and lacks the first one. */
static void each_partition_of_a_large_transaction_gets_its_own_result(void **state UNUSED)
{
	const int32_t count = 30000;
	struct txn_check *checks = arena_array(&w.arena, (size_t)count, sizeof(*checks));
	struct add_partitions_to_txn_response *r =
		WIRE_NEW(&w.arena, add_partitions_to_txn_response);
	struct add_partitions_to_txn_response_topic_result *topic;

	confirm_partition_0(r);
	topic = r->results_by_transaction->topic_results;
	topic->results_by_partition =
		WIRE_ARRAY(&w.arena, add_partitions_to_txn_response_partition_result, count);
	topic->results_by_partition_count = count - 1;
	for (int32_t i = 0; i < count; i++) {
		checks[i] = (struct txn_check){
			.transactional_id = STR_LIT("t"),
			.topic = STR_LIT("orders"),
			.partition = i,
			.done = checked,
		};
		txn_check_start(&fake_shard.shard, &checks[i]);
		topic->results_by_partition[count - 1 - i].partition_index = i;
		topic->results_by_partition[count - 1 - i].partition_error_code =
			i % 3 ? KERR_NONE : KERR_TRANSACTION_ABORTABLE;
	}
	pass(0);
	answer_checks(r);
	assert_int_equal(checks[0].error, KERR_UNKNOWN_SERVER_ERROR);
	for (int32_t i = 1; i < count; i++) {
		assert_false(checks[i].is_under_way);
		assert_int_equal(checks[i].error, i % 3 ? KERR_NONE : KERR_TRANSACTION_ABORTABLE);
	}
	txn_checks_free(fake_shard.shard.txn_checks);
	fake_shard.shard.txn_checks = NULL;
}

/* How many ids match; or the error, negated. */
static int listed(const char *pattern)
{
	struct list_transactions_request *request = WIRE_NEW(&w.arena, list_transactions_request);
	struct list_transactions_response_transaction_state *states;
	enum kafka_error error;
	size_t count;

	request->transactional_id_pattern = str_of(pattern);
	error = txn_list(&w.tc->base, request, &w.arena, &states, &count);
	return error == KERR_NONE ? (int)count : -(int)error;
}

static void listing_by_pattern_does_not_backtrack(void **state UNUSED)
{
	init_as("paymentsprocessorinstancenumberseven-7", (struct who){-1, -1, 0});
	init_as("größe-1", (struct who){-1, -1, 0});
	assert_int_equal(listed(""), 2);
	assert_int_equal(listed("gr..e-\\d"), 1);
	assert_int_equal(listed("payments"), 0);
	assert_int_equal(listed("([a-z]+\\.?)+\\.eu|.*-7"), 1);
	assert_int_equal(listed("(a)\\1"), -KERR_INVALID_REGULAR_EXPRESSION);
}

static void listing_refuses_a_pattern_that_would_stall_the_shard(void **state UNUSED)
{
	static char id[30000];

	memset(id, 'a', sizeof(id) - 1);
	init_as(id, (struct who){-1, -1, 0});
	assert_int_equal(listed(".*a.*"), 1);
	assert_int_equal(listed("(.*){1000}"), -KERR_INVALID_REGULAR_EXPRESSION);
}

static void listing_filters_by_state_and_producer_id(void **state UNUSED)
{
	struct list_transactions_request *request = WIRE_NEW(&w.arena, list_transactions_request);
	struct str names[] = {STR_LIT("Ongoing"), STR_LIT("nonsense"), STR_LIT("Empty")};
	struct list_transactions_response_transaction_state *states;
	int64_t ids[] = {INT64_MAX, INT64_MAX - 1, INT64_MIN, -1};
	size_t count;

	init_as("a", (struct who){-1, -1, 0});
	init_as("b", (struct who){-1, -1, 0});
	request->state_filters = names;
	for (int32_t i = 3; i >= 0; i--) {
		request->state_filters_count = i;
		assert_int_equal(txn_list(&w.tc->base, request, &w.arena, &states, &count), 0);
		assert_int_equal(count, i == 0 || i == 3 ? 2 : 0);
	}
	ids[3] = states[1].producer_id;
	request->producer_id_filters = ids;
	request->producer_id_filters_count = ARRAY_LEN(ids);
	assert_int_equal(txn_list(&w.tc->base, request, &w.arena, &states, &count), 0);
	assert_int_equal(count, 1);
	assert_int_equal(states[0].producer_id, ids[3]);
}

static void completion_is_retried_after_a_failed_write(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	who = end(who, true);
	replica.append_error = KERR_NOT_ENOUGH_REPLICAS;
	answer(KERR_NONE);
	pass(2000);
	assert_int_equal(state_of("t"), TXN_PREPARE_COMMIT);
	assert_null(w.channel->rq);
	replica.append_error = KERR_NONE;
	pass(500);
	assert_int_equal(state_of("t"), TXN_COMPLETE_COMMIT);
	assert_int_equal(add(who, 0, false), KERR_NONE);
}

/* No request is waiting any longer when the decision is committed. */
static void markers_follow_a_decision_that_commits_late(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	replica.holds_back = true;
	pass(120000);
	assert_int_equal(state_of("t"), TXN_PREPARE_ABORT);
	assert_null(w.channel);
	replica.holds_back = false;
	replica_commit();
	pass(100);
	assert_false(marker()->transaction_result);
	answer(KERR_NONE);
	assert_int_equal(state_of("t"), TXN_COMPLETE_ABORT);
}

/* The partition is reloaded while its first markers wait behind another request. */
static void queued_markers_of_an_unloaded_partition_are_not_sent(void **state UNUSED)
{
	struct who who = init();

	add(who, 0, false);
	end(who, true);
	for (int32_t leader_epoch = 2; leader_epoch <= 3; leader_epoch++) {
		coordinator_unload(&w.tc->base, 0);
		coordinator_load(&w.tc->base, 0, leader_epoch);
		pass(0);
	}
	answer(KERR_NONE);
	assert_int_equal(state_of("t"), TXN_PREPARE_COMMIT);
	assert_int_equal(marker()->coordinator_epoch, 3);
	assert_int_equal(marker()->topics[0].partition_indexes_count, 1);
	answer(KERR_NONE);
	assert_int_equal(state_of("t"), TXN_COMPLETE_COMMIT);
}

static void another_producer_id_changes_nothing(void **state UNUSED)
{
	struct who who = {999, 0, 0}, other = who;

	assert_int_equal(end(other, true).error, KERR_INVALID_PRODUCER_ID_MAPPING);
	who = init();
	add(who, 0, false);
	assert_int_equal(add(other, 1, false), KERR_INVALID_PRODUCER_ID_MAPPING);
	assert_int_equal(end_as(other, true, 4).error, KERR_INVALID_PRODUCER_ID_MAPPING);
	assert_int_equal(end_as(other, true, 5).error, KERR_INVALID_PRODUCER_ID_MAPPING);
	assert_int_equal(state_of("t"), TXN_ONGOING);
}

/* A retry of the transaction before the last one must not be reported as committed. */
static void an_end_from_two_epochs_ago_is_fenced(void **state UNUSED)
{
	struct who first = init(), who = first;

	for (int i = 0; i < 2; i++) {
		add(who, 0, false);
		who = end(who, true);
		answer(KERR_NONE);
	}
	assert_int_equal(end(first, true).error, KERR_PRODUCER_FENCED);
}

static void listing_filters_by_duration(void **state UNUSED)
{
	struct list_transactions_request *request = WIRE_NEW(&w.arena, list_transactions_request);
	struct list_transactions_response_transaction_state *states;
	size_t count;

	add(init(), 0, false);
	pass(1000);
	for (request->duration_filter = 999; request->duration_filter <= 1000;
	     request->duration_filter++) {
		assert_int_equal(txn_list(&w.tc->base, request, &w.arena, &states, &count), 0);
		assert_int_equal(count, request->duration_filter == 999);
	}
}

/* An empty list would say that there are no transactions. */
static void listing_is_refused_during_a_load(void **state UNUSED)
{
	add(init(), 0, false); /* two batches: the load takes two turns */
	coordinator_unload(&w.tc->base, 0);
	coordinator_load(&w.tc->base, 0, 2);
	assert_int_equal(listed(""), -KERR_COORDINATOR_LOAD_IN_PROGRESS);
	pass(0);
	assert_int_equal(listed(""), 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
		TEST(a_transaction_from_its_beginning_to_its_end),
		TEST(markers_are_sent_until_they_are_there),
		TEST(a_newer_coordinator_is_left_alone),
		TEST(markers_that_nobody_waits_for),
		TEST(the_next_coordinator_goes_on),
		TEST(a_new_producer_fences_the_old_one),
		TEST(a_silent_producer_is_fenced),
		TEST(a_two_phase_transaction_never_times_out),
		TEST(the_next_transaction_begins_soon),
		TEST(a_check_that_backs_off_ends_at_shutdown),
		TEST(a_held_request_goes_on_when_the_transaction_is_complete),
		TEST(a_request_is_held_only_briefly),
		TEST(a_held_request_is_refused_when_the_coordinator_resigns),
		TEST(a_verification_serves_one_guard),
		TEST(transactions_are_verified_together),
		TEST(each_partition_of_a_large_transaction_gets_its_own_result),
		TEST(fenced_markers_are_sent_in_the_next_epoch),
		TEST(an_unknown_partition_is_not_added),
		TEST(a_deleted_partition_needs_no_marker),
		TEST(epochs_run_out),
		TEST(abort_after_a_timeout_in_the_last_epoch),
		TEST(init_after_a_timeout_in_the_last_epoch),
		TEST(the_previous_id_is_fenced_by_the_next_transaction),
		TEST(the_next_id_survives_a_downgrade),
		TEST(older_producers),
		TEST(answers_rest_on_what_is_committed),
		TEST(unused_ids_are_forgotten),
		TEST(listing_by_pattern_does_not_backtrack),
		TEST(listing_refuses_a_pattern_that_would_stall_the_shard),
		TEST(listing_filters_by_state_and_producer_id),
		TEST(completion_is_retried_after_a_failed_write),
		TEST(markers_follow_a_decision_that_commits_late),
		TEST(queued_markers_of_an_unloaded_partition_are_not_sent),
		TEST(another_producer_id_changes_nothing),
		TEST(an_end_from_two_epochs_ago_is_fenced),
		TEST(listing_filters_by_duration),
		TEST(listing_is_refused_during_a_load),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
