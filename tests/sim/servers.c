/* A node's life: what broker/server does around the broker's own code. */
#include "sim/cluster.h"

#include "base/blocking.h"
#include "base/say.h"
#include "control_plane/alter_isr.h"
#include "control_plane/assign_dirs.h"
#include "metadata/storage_format.h"
#include "remote/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define SAY_PLACE "sim"
#define CHECKPOINT_MS 5000
#define STOP_MS 5000
#define LAG_MIN_MS 1000
#define LAG_MAX_MS 5000

/* ---- Configs --------------------------------------------------------------------------------- */

unsigned sim_node_rack(const struct sim_node *n)
{
	switch (n->sim->racks) {
	case RACKS_DISTINCT: return n->index + 1;
	case RACKS_TWO: return n->index < 2 ? 1 : 2;
	case RACKS_ONE: return 1;
	case RACKS_NONE: break;
	}
	return 0;
}

static int64_t sim_flush_messages(const struct sim *s)
{
	if (s->power == POWER_FLUSHED)
		return s->racks == RACKS_DISTINCT ? 1 : INT64_MAX;
	return s->power == POWER_ANY ? 20 : 1000000000;
}

void sim_node_configure(struct sim_node *n)
{
	static const char *const common[] = {
		"controller.listener.names=CONTROLLER",
		"controller.quorum.election.timeout.ms=1000",
		"controller.quorum.fetch.timeout.ms=2000",
		"controller.quorum.election.backoff.max.ms=500",
		"controller.quorum.request.timeout.ms=1500",
		"broker.heartbeat.interval.ms=300",
		"broker.session.timeout.ms=3000",
		"replica.lag.time.max.ms=4000",
		"replica.fetch.backoff.ms=200",
		"replica.socket.timeout.ms=3000",
		"replica.fetch.max.bytes=400",    /* who was away is behind for a while */
		"offsets.topic.num.partitions=2", /* SIM_OFFSETS_PARTITIONS */
		"group.min.session.timeout.ms=1000",
		"group.initial.rebalance.delay.ms=200",
		"group.consumer.min.session.timeout.ms=1000",
		"group.consumer.session.timeout.ms=3000",
		"group.consumer.min.heartbeat.interval.ms=100",
		"group.consumer.heartbeat.interval.ms=400",
		"group.consumer.assignment.interval.ms=100",
		"group.streams.min.session.timeout.ms=1000",
		"group.streams.session.timeout.ms=3000",
		"group.streams.min.heartbeat.interval.ms=100",
		"group.streams.heartbeat.interval.ms=400",
		"group.streams.initial.rebalance.delay.ms=500",
		"group.share.min.session.timeout.ms=1000",
		"group.share.session.timeout.ms=3000",
		"group.share.min.heartbeat.interval.ms=100",
		"group.share.heartbeat.interval.ms=400",
		"group.share.assignment.interval.ms=100",
		"group.share.min.record.lock.duration.ms=1000",
		"group.share.record.lock.duration.ms=2000",
		"group.share.delivery.count.limit=10",
		"errors.deadletterqueue.auto.create.topics.enable=true",
		"share.coordinator.state.topic.num.partitions=2",
		"offsets.commit.timeout.ms=4000",
		"transaction.state.log.num.partitions=2", /* SIM_TRANSACTIONS_PARTITIONS */
		"transaction.abort.timed.out.transaction.cleanup.interval.ms=1000",
		"auto.create.topics.enable=false",
		"leader.imbalance.check.interval.seconds=10",
		"metadata.log.max.record.bytes.between.snapshots=20000",
		"log.cleaner.backoff.ms=500",
		"log.cleaner.dedupe.buffer.size=1048577",
		"log.cleaner.min.cleanable.ratio=0.01",
	};
	static const char *const tiered[] = {
		"remote.log.storage.system.enable=true",
		"remote.log.manager.task.retry.backoff.max.ms=2000",
		"rlmm.config.remote.log.metadata.topic.num.partitions=2",
	};
	static const char *const factors[] = {
		"default.replication.factor",
		"offsets.topic.replication.factor",
		"transaction.state.log.replication.factor",
		"share.coordinator.state.topic.replication.factor",
	};
	static const char *const minimums[] = {
		"min.insync.replicas",
		"transaction.state.log.min.isr",
		"share.coordinator.state.topic.min.isr",
	};
	struct sim *s = n->sim;
	struct config_load_options load = {0};
	char text[8 + ARRAY_LEN(factors) + ARRAY_LEN(minimums)][512];
	const char *overrides[ARRAY_LEN(common) + ARRAY_LEN(tiered) + ARRAY_LEN(text) + 3];
	char rack[32];
	struct err err = {0};
	size_t len = 0;

	for (size_t i = 0; i < ARRAY_LEN(common); i++)
		overrides[load.override_count++] = common[i];
	for (size_t i = 0; s->store && i < ARRAY_LEN(tiered); i++)
		overrides[load.override_count++] = tiered[i];
	snprintf(text[0], sizeof(text[0]), "node.id=%u", n->index + 1);
	snprintf(text[1], sizeof(text[1]), "process.roles=%s%s%s", n->is_broker ? "broker" : "",
		 n->is_broker && n->is_controller ? "," : "", n->is_controller ? "controller" : "");
	len = (size_t)snprintf(text[2], sizeof(text[2]), "listeners=");
	if (n->is_broker)
		len += (size_t)snprintf(
			text[2] + len, sizeof(text[2]) - len, "PLAINTEXT://n%u:%u%s", n->index + 1,
			SIM_BROKER_PORT + n->index + 1, n->is_controller ? "," : "");
	if (n->is_controller)
		snprintf(text[2] + len, sizeof(text[2]) - len, "CONTROLLER://n%u:%u", n->index + 1,
			 SIM_CONTROLLER_PORT + n->index + 1);
	len = (size_t)snprintf(text[3], sizeof(text[3]), "controller.quorum.%s=",
			       s->is_dynamic ? "bootstrap.servers" : "voters");
	for (unsigned i = 0, count = 0; i < s->nodes; i++) {
		if (!s->node[i].is_controller)
			continue;
		len += (size_t)snprintf(text[3] + len, sizeof(text[3]) - len, "%s",
					count++ ? "," : "");
		if (!s->is_dynamic)
			len += (size_t)snprintf(text[3] + len, sizeof(text[3]) - len, "%u@", i + 1);
		len += (size_t)snprintf(text[3] + len, sizeof(text[3]) - len, "n%u:%u", i + 1,
					SIM_CONTROLLER_PORT + i + 1);
	}
	snprintf(text[4], sizeof(text[4]), "kavka.shards=%u", s->shards);
	snprintf(text[5], sizeof(text[5]), "log.flush.interval.messages=%lld",
		 (long long)sim_flush_messages(s));
	snprintf(text[6], sizeof(text[6]), "log.dirs=%s", s->dirs > 1 ? "/data0,/data1" : "/data0");
	snprintf(text[7], sizeof(text[7]), "kavka.log.scrub.interval.ms=%d",
		 s->ends_with_damage ? 2000 : 0);
	for (size_t i = 0; i < ARRAY_LEN(factors); i++)
		snprintf(text[8 + i], sizeof(text[0]), "%s=%d", factors[i], s->replication_factor);
	for (size_t i = 0; i < ARRAY_LEN(minimums); i++)
		snprintf(text[8 + ARRAY_LEN(factors) + i], sizeof(text[0]), "%s=%d", minimums[i],
			 s->power == POWER_SOLE || s->power == POWER_SHRUNK ? 1 : 2);
	for (size_t i = 0; i < ARRAY_LEN(text); i++)
		overrides[load.override_count++] = text[i];
	snprintf(rack, sizeof(rack), "broker.rack=r%u", sim_node_rack(n));
	if (sim_node_rack(n) > 0)
		overrides[load.override_count++] = rack;
	/* Its ISRs are mostly a single replica, which would leave nothing unsynced to lose. */
	if (s->power == POWER_ANY)
		overrides[load.override_count++] = "kavka.flush.unreplicated.enable=false";
	if (s->has_auto_join && n->is_controller)
		overrides[load.override_count++] = "controller.quorum.auto.join.enable=true";
	load.overrides = overrides;
	if (config_load(&n->config, &load, &err) < 0)
		sim_fail(s, "the configs of node %u: %s", n->index + 1, err.text);
}

void sim_node_init(struct sim *s, unsigned index, bool is_broker, bool is_controller)
{
	struct sim_node *n = &s->node[index];

	*n = (struct sim_node){
		.sim = s, .index = index, .is_broker = is_broker, .is_controller = is_controller};
	for (unsigned i = 0; i < SIM_DIRS_MAX; i++)
		n->directory_ids[i] =
			(struct uuid){{7, 7, [14] = (uint8_t)i, [15] = (uint8_t)(100 + index)}};
	sim_node_env(n);
}

static void format_print(void *ctx UNUSED, const char *line UNUSED)
{
}

/* All controllers of a dynamic quorum. */
static void format_voters(struct sim *s, char *out, size_t cap)
{
	char id[UUID_TEXT_LEN + 1];
	size_t len = 0;

	for (unsigned i = 0; i < s->nodes; i++) {
		if (!s->node[i].is_controller)
			continue;
		len += (size_t)snprintf(out + len, cap - len, "%s%u@n%u:%u:%s", len ? "," : "",
					i + 1, i + 1, SIM_CONTROLLER_PORT + i + 1,
					uuid_format(s->node[i].directory_ids[0], id));
	}
}

void sim_node_format(struct sim_node *n)
{
	static const char *const features[] = {"eligible.leader.replicas.version=0"};
	struct sim *s = n->sim;
	struct storage_format_options options = {.cluster_id = SIM_CLUSTER_ID,
						 .print = format_print,
						 .release_version = s->is_old ? "3.6" : NULL,
						 .features = features,
						 .feature_count = s->has_elr || s->is_old ? 0 : 1};
	struct err err = {0};
	char voters[512];

	sim_node_configure(n);
	options.config = n->config;
	if (s->is_dynamic && n->is_controller) {
		format_voters(s, voters, sizeof(voters));
		options.initial_controllers = voters;
	}
	blocking_allow(true);
	if (storage_format(&n->env, &options, &err) < 0 || sim_dirs_format(n, &err) < 0)
		sim_fail(s, "formatting node %u: %s", n->index + 1, err.text);
	blocking_allow(false);
}

/* ---- Images ---------------------------------------------------------------------------------- */

struct delivery {
	struct task task;
	struct life *life;
	const struct image *image;
};

static void image_applied(struct task *task, struct shard *on UNUSED)
{
	struct delivery *d = CONTAINER_OF(task, struct delivery, task);
	struct life *l = d->life;

	free(d);
	l->applying--;
	if (l->applying == 0 && !l->is_running) {
		l->is_running = true;
		control_unfence(l->control);
	}
	if (l->applying == 0 && l->is_unfenced)
		l->is_open = true;
}

static void image_apply(struct task *task, struct shard *on)
{
	struct delivery *d = CONTAINER_OF(task, struct delivery, task);
	const struct image *before = on->image;

	replica_set_apply(on->replicas, before, d->image);
	if (replica_set_is_opening(on->replicas))
		shard_timer_start(on, &sim_shard(on)->tick_timer, 1);
	life_checkpoint_left(d->life, before, d->image);
	group_coordinator_apply(on->groups, before, d->image);
	txn_coordinator_apply(on->txns, before, d->image);
	share_coordinator_apply(on->share_states, before, d->image);
	on->image = d->image;
	remote_start(on->remote);
	image_unref(before);
	task->run = image_applied;
	shard_post(shard_control(on->broker), task);
}

static void images_deliver(struct life *l)
{
	for (unsigned i = 0; i < l->broker.shard_count; i++) {
		struct delivery *d = xcalloc(1, sizeof(*d));

		d->task.run = image_apply;
		d->life = l;
		d->image = image_ref(l->latest);
		l->applying++;
		shard_post(l->broker.shards[i], &d->task);
	}
}

static void life_on_image(void *ctx, const struct image *image)
{
	struct life *l = ctx;

	checks_image(l->node->sim, l->latest, image);
	checks_registration(l, image);
	image_unref(l->latest);
	l->latest = image;
	if (l->is_caught_up && !l->is_lagging)
		images_deliver(l);
}

static void lag_ends(void *ctx)
{
	struct life *l = ctx;

	l->is_lagging = false;
	images_deliver(l);
}

void sim_node_lag(struct sim_node *n)
{
	struct life *l = n->life;
	int64_t lag_ms = LAG_MIN_MS + (int64_t)world_below(&n->sim->world, LAG_MAX_MS - LAG_MIN_MS);

	if (l && n->is_broker && l->is_open)
		life_lag(l, lag_ms);
}

void life_lag(struct life *l, int64_t lag_ms)
{
	const struct sim_node *n = l->node;

	if (l->is_lagging)
		return;
	if (run_is_verbose())
		printf("%10.3f node %u: its metadata lag for %" PRId64 " ms\n",
		       (double)sim_now_us(n->sim) / 1e6, n->index + 1, lag_ms);
	l->is_lagging = true;
	life_at(l, sim_now_us(n->sim) + lag_ms * 1000, lag_ends, l);
}

static void life_on_caught_up(void *ctx)
{
	struct life *l = ctx;

	if (l->is_caught_up)
		return;
	l->is_caught_up = true;
	l->disk_is_outdated = control_disk_is_outdated(l->control);
	images_deliver(l);
}

static void life_on_ready(void *ctx)
{
	struct life *l = ctx;

	l->is_unfenced = true;
	if (l->applying == 0)
		l->is_open = true;
}

/* ---- Checkpoints ----------------------------------------------------------------------------- */

static void checkpoint_fire(struct timer *timer)
{
	struct life *l = CONTAINER_OF(timer, struct life, checkpoint_timer);

	for (unsigned i = 0; i < l->node->sim->dirs; i++) {
		if (!l->is_running || (l->dirs_offline & 1u << i))
			continue;
		if (!life_checkpoint(l, i)) {
			life_dir_failed(l, i, "checkpoints cannot be written");
			continue;
		}
		for (unsigned k = 0; k < l->broker.shard_count; k++)
			replica_set_checkpointed(l->shards[k].shard.replicas, i);
	}
	shard_timer_start(&l->shards[0].shard, timer, CHECKPOINT_MS);
}

/* ---- Ends ------------------------------------------------------------------------------------ */

void life_doom(struct life *l, const char *why)
{
	if (!l->is_doomed)
		l->why = why;
	l->is_doomed = true;
}

static void life_on_fatal(void *ctx, const struct err *err UNUSED)
{
	life_doom(ctx, "the metadata log failed");
}

static void life_on_dir_failed(void *ctx, unsigned dir, int rc UNUSED, const char *text)
{
	life_dir_failed(((struct sim_shard *)ctx)->life, dir, text);
}

static void life_over(struct life *l, bool is_silent)
{
	struct sim_node *n = l->node;
	struct sim *s = n->sim;

	l->is_over = true;
	for (unsigned i = 0; i < l->broker.shard_count; i++)
		timers_end(&l->shards[i].shard.timers);
	n->life = NULL;
	links_end(l, is_silent);
	n->up_at_us = sim_now_us(s) + 200000 +
		      (int64_t)world_below(&s->world,
					   world_chance(&s->world, 300000) ? 20000000 : 3000000);
}

static void disk_loses_power(struct sim_node *n)
{
	n->sim->losses++;
	if (n->sim->power == POWER_ANY)
		committed_lose(n->sim);
	sim_disk_crash(n->disk);
}

void sim_node_crash(struct sim_node *n, bool has_power, const char *why)
{
	struct sim *s = n->sim;
	struct life *l = n->life;

	if (!l)
		return;
	if (run_is_verbose())
		printf("%10.3f node %u %s: %s\n", (double)sim_now_us(s) / 1e6, n->index + 1,
		       has_power ? "dies" : "loses power", why);
	s->crashes++;
	life_over(l, !has_power || world_below(&s->world, 4) == 0);
	if (has_power)
		sim_disk_kill(n->disk);
	else
		disk_loses_power(n);
}

static void stop_ends(void *ctx)
{
	struct life *l = ctx;
	struct sim_node *n = l->node;
	struct err err = {0};
	bool ok[SIM_DIRS_MAX] = {true, true};
	char path[SIM_DIR_PATH_MAX];

	sim_dir_path(n->sim->dirs - 1, path);
	if (l->ends_badly)
		sim_disk_break(n->disk, path);
	control_leave_quorum(l->control);
	blocking_allow(true);
	for (unsigned i = 0; i < l->broker.shard_count; i++) {
		bool clean[SIM_DIRS_MAX];

		group_coordinator_stop(l->shards[i].shard.groups);
		txn_coordinator_stop(l->shards[i].shard.txns);
		share_coordinator_stop(l->shards[i].shard.share_states);
		remote_stop(l->shards[i].shard.remote);
		(void)!replica_set_close(l->shards[i].shard.replicas, clean);
		share_partitions_free(l->shards[i].shard.share_partitions);
		l->shards[i].shard.share_partitions = NULL;
		for (unsigned dir = 0; dir < n->sim->dirs; dir++)
			ok[dir] = ok[dir] && clean[dir];
	}
	n->was_clean = !l->ends_badly;
	for (unsigned dir = 0; dir < n->sim->dirs; dir++) {
		bool is_clean = ok[dir] && !(l->dirs_offline & 1u << dir) &&
				life_checkpoint(l, dir) && !l->is_doomed && n->is_broker;

		n->was_clean &= is_clean;
		if (is_clean)
			(void)!log_dir_mark_clean(l->dirs[dir], control_broker_epoch(l->control),
						  &err);
	}
	blocking_allow(false);
	if (run_is_verbose())
		printf("%10.3f node %u has stopped%s\n", (double)sim_now_us(n->sim) / 1e6,
		       n->index + 1, l->ends_badly ? ", and loses power" : "");
	life_over(l, false);
	if (l->ends_badly)
		disk_loses_power(n);
	else
		sim_disk_kill(n->disk);
}

static void life_on_stopped(void *ctx)
{
	struct life *l = ctx;

	life_at(l, sim_now_us(l->node->sim) + 1000, stop_ends, l);
}

void sim_node_stop(struct sim_node *n)
{
	struct life *l = n->life;

	if (!l || l->is_stopping || !l->is_running)
		return;
	if (run_is_verbose())
		printf("%10.3f node %u is to stop\n", (double)sim_now_us(n->sim) / 1e6,
		       n->index + 1);
	n->sim->stops++;
	l->is_stopping = true;
	control_stop(l->control, STOP_MS);
}

void sim_node_stop_badly(struct sim_node *n)
{
	sim_node_stop(n);
	if (n->life)
		n->life->ends_badly = n->life->is_stopping;
}

/* ---- Start ----------------------------------------------------------------------------------- */

static bool life_owns(void *ctx, struct uuid topic_id, int32_t partition)
{
	struct sim_shard *s = ctx;

	return shard_owner(s->shard.broker, topic_id, partition) == &s->shard;
}

static void life_propose_isr(void *ctx, struct partition *p)
{
	alter_isr_note(&((struct sim_shard *)ctx)->shard, p);
}

static void life_dir_chosen(void *ctx, struct partition *p)
{
	assign_dirs_note(&((struct sim_shard *)ctx)->shard, p);
}

static void life_leader_lost(void *ctx, int32_t leader_id)
{
	control_node_left(((struct sim_shard *)ctx)->shard.broker, leader_id);
}

static void shard_tick(struct timer *timer)
{
	struct sim_shard *s = CONTAINER_OF(timer, struct sim_shard, tick_timer);

	shard_timer_start(&s->shard, timer, replica_set_tick(s->shard.replicas));
}

static void shard_open(struct sim_shard *s, struct life *l)
{
	struct replica_options options = {
		.env = &l->node->env,
		.node_id = l->broker.node_id,
		.dirs = l->dirs,
		.dir_count = l->node->sim->dirs,
		.config = l->node->config,
		.ctx = s,
		.sweeps_dirs = s->shard.index == 0,
		.owns = life_owns,
		.dir_failed = life_on_dir_failed,
		.propose_isr = life_propose_isr,
		.dir_chosen = life_dir_chosen,
		.leader_lost = life_leader_lost,
		.shard = &s->shard,
		.throttles = &l->throttles,
		.disk_is_outdated = &l->disk_is_outdated,
		.set_count = l->broker.shard_count,
		.journal_count = l->broker.shard_count,
		.journal_index = s->shard.index,
		.opened_at_once = l->node->sim->opens_slowly ? 1 : 0,
	};

	s->shard.replicas = replica_set_new(&options);
	s->shard.groups = group_coordinator_new(&s->shard);
	s->shard.txns = txn_coordinator_new(&s->shard);
	s->shard.share_states = share_coordinator_new(&s->shard);
	if (l->node->sim->store && l->node->is_broker)
		s->shard.remote = remote_new(&s->shard, l->node->sim->store);
	s->tick_timer.fire = shard_tick;
	shard_timer_start(&s->shard, &s->tick_timer, 1000);
}

static int life_start_control(struct life *l, struct err *err)
{
	struct sim_node *n = l->node;
	char host[16];
	struct image_endpoint broker = {STR_LIT("PLAINTEXT"), STR_NULL,
					(uint16_t)(SIM_BROKER_PORT + n->index + 1), 0};
	struct image_endpoint controller = {STR_LIT("CONTROLLER"), STR_NULL,
					    (uint16_t)(SIM_CONTROLLER_PORT + n->index + 1), 0};
	struct control_options options = {
		.shard = &l->shards[0].shard,
		.env = &n->env,
		.config = n->config,
		.node_id = l->broker.node_id,
		.cluster_id = str_of(SIM_CLUSTER_ID),
		.is_controller = n->is_controller,
		.is_broker = n->is_broker,
		.metadata_dir = l->dirs[0]->path,
		.metadata_dir_id = n->directory_ids[0],
		.endpoints = &broker,
		.controller_endpoints = &controller,
		.endpoint_count = n->is_broker ? 1 : 0,
		.log_dirs = n->directory_ids,
		.log_dir_count = n->sim->dirs,
		.previous_broker_epoch = log_dirs_broker_epoch(l->dirs, n->sim->dirs),
		.ctx = l,
		.on_image = life_on_image,
		.on_caught_up = life_on_caught_up,
		.on_ready = life_on_ready,
		.on_fatal = life_on_fatal,
		.on_stopped = life_on_stopped,
	};

	snprintf(host, sizeof(host), "n%u", n->index + 1);
	broker.host = controller.host = str_of(host);
	if (n->is_controller)
		options.controller_endpoint_count = 1;
	return control_start(&l->control, &options, err);
}

static int life_open(struct life *l, struct err *err)
{
	struct sim_node *n = l->node;
	int rc = life_open_dirs(l, err);

	if (rc < 0)
		return rc;
	/* the controller would leave it among those who have all that is committed */
	if (log_dirs_broker_epoch(l->dirs, n->sim->dirs) >= 0 && !n->was_clean)
		sim_fail(n->sim, "node %u says that it was shut down cleanly", n->index + 1);
	l->is_unclean = !n->was_clean;
	n->was_clean = false;
	for (unsigned i = 0; i < n->sim->shards; i++)
		shard_open(&l->shards[i], l);
	rc = life_start_control(l, err);
	if (rc < 0)
		return rc;
	l->shards[0].shard.control = l->control;
	if (!n->is_broker)
		l->is_caught_up = true;
	l->checkpoint_timer.fire = checkpoint_fire;
	shard_timer_start(&l->shards[0].shard, &l->checkpoint_timer, CHECKPOINT_MS);
	return 0;
}

void sim_node_start(struct sim_node *n)
{
	struct sim *s = n->sim;
	struct life *l = xcalloc(1, sizeof(*l));
	struct err err = {0};
	int rc;

	l->node = n;
	n->life = l;
	l->broker.node_id = (int32_t)n->index + 1;
	l->broker.cluster_id_text = SIM_CLUSTER_ID;
	l->broker.started_ms = env_wall_ms(&n->env);
	sim_disk_power_on(n->disk);
	for (unsigned i = 0; i < s->shards; i++)
		sim_shard_init(&l->shards[i], l, i);
	if (run_is_verbose())
		printf("%10.3f node %u starts\n", (double)sim_now_us(s) / 1e6, n->index + 1);
	blocking_allow(true);
	rc = life_open(l, &err);
	blocking_allow(false);
	if (rc < 0) {
		if (err.code != -EIO && err.code != -ENOSPC && err.code != E_OFFLINE)
			sim_fail(s, "node %u does not start: %s", n->index + 1, err.text);
		sim_node_crash(n, true, "it does not start");
		return;
	}
	/* the controllers' door is open from here on */
	l->is_running = l->is_running || !n->is_broker;
}
