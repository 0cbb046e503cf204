#include "server/server_int.h"

#include "base/blocking.h"
#include "base/clock.h"
#include "base/file_limit.h"
#include "base/mem.h"
#include "base/os/os.h"
#include "base/say.h"
#include "clients/login_table.h"
#include "config/config_exposure.h"
#include "config/config_translated.h"
#include "control_plane/alter_isr.h"
#include "control_plane/assign_dirs.h"
#include "group/group.h"
#include "metadata/storage_format.h"
#include "remote/remote.h"
#include "replica/replica.h"
#include "request/quotas.h"
#include "security/authorizer.h"
#include "security/login_tokens.h"
#include "server/descriptors.h"
#include "server/founding.h"
#include "server/memory_limit.h"
#include "server/notify.h"
#include "server/remote_store.h"
#include "server/thread_limit.h"
#include "shard/history.h"
#include "share/coordinator.h"
#include "txn/txn.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SAY_PLACE "broker/server"

/* A shard looks for idle connections four times in connections.max.idle.ms, within these bounds. */
#define IDLE_CHECK_MS_MIN 100
#define IDLE_CHECK_MS_MAX 1000

/* Free on the disk of the metadata log, at a start. */
#define START_BYTES ((int64_t)64 * 1024)

/* ---- Log directories ------------------------------------------------------------------------ */

struct dir_failure {
	struct task task;
	unsigned dir;
};

static void dir_failed_run(struct task *task, struct shard *on)
{
	struct dir_failure *failure = CONTAINER_OF(task, struct dir_failure, task);
	struct server *server = shard_impl(on)->server;

	if (on->replicas)
		replica_set_dir_failed(on->replicas, failure->dir);
	if (on->control)
		control_dir_offline(on->control, server->dirs[failure->dir]->meta.directory_id);
	free(failure);
}

void server_dir_failed(struct server_shard *s, unsigned dir, const char *why)
{
	struct server *server = s->server;
	unsigned before = atomic_fetch_or(&server->dirs_offline, 1u << dir);
	unsigned all = server->dir_count == 32 ? UINT32_MAX : (1u << server->dir_count) - 1;

	if (before & 1u << dir)
		return;
	say_error("log directory %s is offline: %s", server->dirs[dir]->path, why);
	if ((before | 1u << dir) == all) {
		say_error("all log directories are offline, shutting down: repair the disk and "
			  "restart the broker");
		_exit(1);
	}
	for (unsigned i = 0; i < server->broker.shard_count; i++) {
		struct dir_failure *failure = xcalloc(1, sizeof(*failure));

		failure->task.run = dir_failed_run;
		failure->dir = dir;
		shard_post(server->broker.shards[i], &failure->task);
	}
}

static void server_replica_dir_failed(void *ctx, unsigned dir, int rc, const char *text)
{
	server_dir_failed(ctx, dir, text ? text : err_text(rc));
}

static void server_replica_scan_failed(void *ctx UNUSED, const struct err *err)
{
	say_error("cannot scan the log directories, shutting down: %s (raise the limit on open "
		  "files or free memory, and restart the broker)",
		  err_message(err));
	_exit(1);
}

static void server_replica_dir_chosen(void *ctx, struct partition *p)
{
	struct server_shard *s = ctx;

	assign_dirs_note(&s->shard, p);
}

static void server_replica_reopened(void *ctx, struct partition *p)
{
	const struct shard *shard = &((struct server_shard *)ctx)->shard;

	coordinator_reload(group_coordinator_base(shard->groups), p);
	coordinator_reload(txn_coordinator_base(shard->txns), p);
	coordinator_reload(share_coordinator_base(shard->share_states), p);
}

static void server_replica_propose_isr(void *ctx, struct partition *p)
{
	struct server_shard *s = ctx;

	alter_isr_note(&s->shard, p);
}

static void server_replica_cleaned(void *ctx)
{
	checkpoints_cleaned(((struct server_shard *)ctx)->server);
}

static void server_dir_offline_at_start(struct server *server, unsigned dir, const struct err *err)
{
	say_error("log directory %s is offline: %s", server->dirs[dir]->path, err_message(err));
	server->dirs[dir]->is_offline = true;
	atomic_fetch_or(&server->dirs_offline, 1u << dir);
}

/* Only the directory of the metadata log has to be good. */
static int server_open_dir(struct server *server, const char *path, struct err *err)
{
	unsigned index = server->opened_count;
	int rc = log_dir_open(&server->dirs[index], &server->env, path, err);

	if (rc < 0 && ((!log_dir_is_failure(rc) && rc != E_MALFORMED) ||
		       strcmp(path, config_metadata_log_dir(server->config)) == 0))
		return rc;
	server->opened_count++;
	if (rc < 0) {
		server->dirs[index] = log_dir_new_offline(&server->env, path);
		server_dir_offline_at_start(server, index, err);
	}
	server->dirs[index]->parallel = parallel_run;
	return 0;
}

static int server_load_dir(struct server *server, unsigned index, struct err *err)
{
	struct log_dir *dir = server->dirs[index];
	int rc = dir->is_offline ? 0 : log_dir_load(dir, err);
	char boot_id[OS_BOOT_ID_MAX];

	if (rc == 0 && !dir->is_offline)
		rc = log_dir_note_boot(dir, os_boot_id(boot_id), err);
	/* A full disk may have no room for the records of its journal. */
	if ((!log_dir_is_failure(rc) && !log_no_space(rc)) ||
	    strcmp(dir->path, config_metadata_log_dir(server->config)) == 0)
		return rc;
	server_dir_offline_at_start(server, index, err);
	return 0;
}

/* The first that can be used; NULL: none. */
static const struct log_dir *server_first_dir(const struct server *server)
{
	for (unsigned i = 0; i < server->dir_count; i++)
		if (!server->dirs[i]->is_offline)
			return server->dirs[i];
	return NULL;
}

static struct log_dir *server_dir_at(const struct server *server, const char *path)
{
	for (unsigned i = 0; i < server->opened_count; i++)
		if (strcmp(server->dirs[i]->path, path) == 0)
			return server->dirs[i];
	return NULL;
}

/* Without room for its metadata the broker would end soon. */
static int server_make_room(struct server *server, struct err *err)
{
	for (unsigned i = 0; i < server->opened_count; i++) {
		struct log_dir *dir = server->dirs[i];
		int rc = dir->is_offline ? 0 : log_dir_make_room(dir, START_BYTES, err);

		if (rc < 0 && strcmp(dir->path, config_metadata_log_dir(server->config)) == 0)
			return rc;
		if (rc < 0)
			say_warn("%s", err_message(err));
		else if (!dir->is_offline)
			log_dir_allocate_ballast(dir);
	}
	return 0;
}

/* Their identities are compared, and written where there are none. */
static int server_ensure_dirs(struct server *server, const char *config_file, struct err *err)
{
	struct log_dir *dirs[33];
	const char *offline_paths[SERVER_DIRS_MAX];
	struct storage_ensure_options format = {
		.config = server->config,
		.config_file = config_file,
		.dirs = dirs,
		.offline_paths = offline_paths,
		.fstab = FSTAB_PATH,
	};

	for (unsigned i = 0; i < server->opened_count; i++) {
		if (server->dirs[i]->is_offline)
			offline_paths[format.offline_count++] = server->dirs[i]->path;
		else
			dirs[format.dir_count++] = server->dirs[i];
	}
	return storage_ensure(&server->env, &format, &server->broker.cluster_id_text,
			      &server->arena, err);
}

static int server_open_dirs(struct server *server, const char *config_file, struct err *err)
{
	const char *metadata_dir = config_metadata_log_dir(server->config);
	size_t count;
	const char *const *paths = config_list(server->config, CONFIG_LOG_DIRS, &count);
	int rc = 0;

	assert(count <= SERVER_DIRS_MAX);
	server->dirs = xcalloc(count + 1, sizeof(*server->dirs));
	for (size_t i = 0; i < count && rc == 0; i++)
		rc = server_open_dir(server, paths[i], err);
	if (rc < 0)
		return rc;
	server->dir_count = server->opened_count;
	if (!server_dir_at(server, metadata_dir)) {
		rc = server_open_dir(server, metadata_dir, err);
		if (rc < 0)
			return rc;
	}
	rc = server_make_room(server, err);
	if (rc == 0)
		rc = server_ensure_dirs(server, config_file, err);
	for (unsigned i = 0; i < server->dir_count && rc == 0; i++)
		rc = server_load_dir(server, i, err);
	if (rc == 0 && !server_first_dir(server))
		return err_set(err, -EIO, "log.dirs: none of the directories can be used");
	return rc;
}

/* ---- Shards --------------------------------------------------------------------------------- */

static bool server_owns(void *ctx, struct uuid topic_id, int32_t partition)
{
	struct server_shard *s = ctx;

	return shard_owner(s->shard.broker, topic_id, partition) == &s->shard;
}

static void shard_tick(struct timer *timer)
{
	struct server_shard *s = CONTAINER_OF(timer, struct server_shard, tick_timer);

	shard_timer_start(&s->shard, timer, replica_set_tick(s->shard.replicas));
}

static void shard_idle(struct timer *timer)
{
	struct server_shard *s = CONTAINER_OF(timer, struct server_shard, idle_timer);
	int64_t idle_ms = config_i64(s->shard.config, CONFIG_CONNECTIONS_MAX_IDLE_MS);

	if (idle_ms < 0)
		idle_ms = INT64_MAX;
	server_conn_close_idle(s, clock_mono_ms(), idle_ms);
	replica_set_limit_files(s->shard.replicas, descriptors_for_logs(s->shard.broker));
	if (s->shard.index == 0)
		listener_keys_tick(s->server);
	say_tick(clock_mono_ms());
	shard_timer_start(&s->shard, timer,
			  MIN(MAX(idle_ms / 4, IDLE_CHECK_MS_MIN), IDLE_CHECK_MS_MAX));
}

static void server_replica_leader_lost(void *ctx, int32_t leader_id)
{
	control_node_left(((struct server_shard *)ctx)->shard.broker, leader_id);
}

static void shard_open(struct server_shard *s, struct server *server)
{
	struct replica_options options = {
		.env = &s->env,
		.node_id = server->broker.node_id,
		.dirs = server->dirs,
		.dir_count = server->dir_count,
		.config = server->config,
		.ctx = s,
		.sweeps_dirs = s->shard.index == 1,
		.owns = server_owns,
		.dir_failed = server_replica_dir_failed,
		.scan_failed = server_replica_scan_failed,
		.propose_isr = server_replica_propose_isr,
		.dir_chosen = server_replica_dir_chosen,
		.reopened = server_replica_reopened,
		.leader_lost = server_replica_leader_lost,
		.shard = &s->shard,
		.throttles = &server->throttles,
		.has_moved = &server->has_moved,
		.disk_is_outdated = &server->disk_is_outdated,
		.cleaned = server_replica_cleaned,
		.parallel = parallel_run,
		.set_count = server->broker.shard_count - 1,
		.journal_count = server->broker.shard_count - 1,
		.journal_index = s->shard.index,
		.defers_journals = true,
	};

	s->shard.config = config_ref(server->config);
	s->shard.metrics = metrics_new();
	s->shard.clients =
		client_table_new(CLIENT_DISCONNECTED_MAX / options.set_count, clock_mono_ms());
	s->shard.failed_logins = login_table_new(clock_mono_ms());
	s->shard.image = image_empty();
	s->shard.history = history_new();
	s->shard.replicas = replica_set_new(&options);
	s->shard.groups = group_coordinator_new(&s->shard);
	s->shard.txns = txn_coordinator_new(&s->shard);
	s->shard.share_states = share_coordinator_new(&s->shard);
	if (server->remote_store && s->shard.index > 0)
		s->shard.remote = remote_new(&s->shard, server->remote_store);
}

static void shard_begin(struct server_shard *s, void *arg UNUSED)
{
	s->tick_timer.fire = shard_tick;
	s->idle_timer.fire = shard_idle;
	shard_timer_start(&s->shard, &s->tick_timer, 1000);
	shard_idle(&s->idle_timer);
}

static int server_init_shards(struct server *server, struct err *err)
{
	unsigned count = (unsigned)config_i64(server->config, CONFIG_KAVKA_SHARDS);

	if (count == 0)
		count = memory_limit_shard_count(uv_available_parallelism());
	count++; /* and the control plane's */
	server->broker.quotas =
		quotas_new((unsigned)config_i64(server->config, CONFIG_QUOTA_WINDOW_NUM),
			   config_i64(server->config, CONFIG_QUOTA_WINDOW_SIZE_SECONDS) * 1000);
	server->shards = xcalloc(count, sizeof(*server->shards));
	server->broker.shards = xcalloc(count, sizeof(*server->broker.shards));
	for (unsigned i = 0; i < count; i++) {
		int rc = shard_init(&server->shards[i], server, &server->broker, i, err);

		if (rc < 0)
			return rc;
		server->broker.shards[i] = &server->shards[i].shard;
		server->broker.shard_count++;
	}
	return 0;
}

static int server_start_shards(struct server *server, struct err *err)
{
	int rc;

	for (unsigned i = 0; i < server->broker.shard_count; i++)
		shard_open(&server->shards[i], server);
	for (unsigned i = 0; i < server->broker.shard_count; i++) {
		rc = shard_start(&server->shards[i], err);
		if (rc < 0)
			return rc;
		shard_run(&server->shards[i], shard_begin, NULL);
	}
	return 0;
}

/* ---- Control plane -------------------------------------------------------------------------- */

static void server_on_fatal(void *ctx UNUSED, const struct err *err)
{
	say_error("%sshutting down: %s", err->code == E_TIMEOUT ? "" : "the metadata log failed, ",
		  err_message(err));
	_exit(1);
}

static void server_on_stopped(void *ctx)
{
	struct server *server = ctx;

	uv_sem_post(&server->control_stopped);
}

struct control_begin {
	int rc;
	struct err *err;
	bool is_only_voter;
};

static void server_start_control(struct server_shard *s, void *arg)
{
	struct control_begin *begin = arg;
	struct server *server = s->server;
	const char *paths[32];
	struct uuid ids[32];
	struct control_options options = {
		.shard = &s->shard,
		.env = &s->env,
		.config = s->shard.config,
		.node_id = server->broker.node_id,
		.cluster_id = str_of(server->broker.cluster_id_text),
		.is_controller = config_is_controller(server->config),
		.is_broker = config_is_broker(server->config),
		.metadata_dir = config_metadata_log_dir(server->config),
		.endpoints = server->endpoints,
		.endpoint_count = server->endpoint_count,
		.log_dirs = ids,
		.log_dir_paths = paths,
		.rack = str_of(config_str(server->config, CONFIG_BROKER_RACK)),
		.previous_broker_epoch = log_dirs_broker_epoch(server->dirs, server->dir_count),
		.controller_endpoints = server->controller_endpoints,
		.controller_endpoint_count = server->controller_endpoint_count,
		.ctx = server,
		.on_image = server_on_image,
		.on_current = server_on_current,
		.on_caught_up = server_on_caught_up,
		.on_ready = server_on_ready,
		.on_fatal = server_on_fatal,
		.on_stopped = server_on_stopped,
	};

	for (unsigned i = 0; i < server->dir_count; i++) {
		if (server->dirs[i]->is_offline)
			continue;
		ids[options.log_dir_count] = server->dirs[i]->meta.directory_id;
		paths[options.log_dir_count++] = server->dirs[i]->path;
	}
	options.metadata_dir_id = server_dir_at(server, options.metadata_dir)->meta.directory_id;
	blocking_allow(true); /* start-up: it recovers the metadata log */
	begin->rc = control_start(&server->control, &options, begin->err);
	blocking_allow(false);
	if (begin->rc < 0)
		return;
	s->shard.control = server->control;
	begin->is_only_voter = control_is_only_voter(server->control);
	images_begin(server);
}

/* ---- Start and stop ------------------------------------------------------------------------- */

static void server_ready_line(const struct server *server)
{
	bool is_broker = config_is_broker(server->config);
	const struct image_endpoint *e =
		is_broker ? server->endpoints : server->controller_endpoints;

	printf("kavka %s %d is ready on %.*s:%u, data in %s, cluster id %s, started in %lld ms\n",
	       is_broker ? "broker" : "controller", server->broker.node_id, STR(e->host), e->port,
	       server_first_dir(server)->path, server->broker.cluster_id_text,
	       (long long)(clock_mono_ms() - server->started_ms));
	fflush(stdout);
}

/* Apache Kafka does not sync, so an operator who compares latencies must be able to see why. */
static void server_log_durability(const struct server *server)
{
	if (config_is_broker(server->config) &&
	    config_bool(server->config, CONFIG_KAVKA_FLUSH_UNREPLICATED_ENABLE))
		say_info("acks=all waits for a sync unless the in-sync replicas span two racks: to "
			 "avoid it, give the brokers different values of broker.rack, or accept "
			 "losses on a power cut with kavka.flush.unreplicated.enable=false");
}

/* Test fixtures wait for these lines of Apache Kafka. Those that were written for ZooKeeper mode,
 * which still set zookeeper.connect, expect the second. */
static void server_log_started(const struct server *server)
{
	int32_t id = server->broker.node_id;

	/* In a log that it shares with its broker, a ZooKeeper does not announce Kafka. */
	if (config_is_stand_in(server->config))
		return;
	server_log_durability(server);
	say_info("[KafkaRaftServer nodeId=%d] Kafka Server started (kafka.server.KafkaRaftServer)",
		 id);
	if (config_text(server->config, "zookeeper.connect"))
		say_info("[KafkaServer id=%d] started (kafka.server.KafkaServer)", id);
}

static int server_report_checked(const struct server_options *options, struct err *err)
{
	while (!stop_is_asked()) {
		int rc = options->on_checked(options, err);

		if (rc != E_UNREACHABLE)
			return rc;
		say_warn("waiting for the controller: %s", err_message(err));
	}
	return 0;
}

/* Everything up to the ready line. */
static int server_start(struct server *server, const struct server_options *options,
			struct err *err)
{
	struct control_begin begin = {.err = err};
	int rc;

	rc = options->founds_cluster ? founding_check(server->config, err) : 0;
	if (rc == 0)
		rc = server_init_shards(server, err);
	if (rc < 0)
		return rc;
	rc = thread_limit_apply(server, err);
	if (rc == 0)
		rc = authorizer_new(&server->broker.authorizer, server->config, err);
	if (rc == 0)
		rc = remote_store_open(&server->remote_store, server->config, err);
	if (rc == 0)
		rc = listeners_bind(server, err);
	if (rc == 0)
		listener_keys_init(server);
	if (rc == 0)
		rc = conn_quotas_configure(&server->listener_set.quotas, server->config, true, err);
	if (rc == 0)
		rc = conn_quotas_configure(&server->controller_set.quotas, server->config, true,
					   err);
	/* Liveness probes must be answered during recovery. */
	if (rc == 0)
		rc = metrics_server_start(server, options, err);
	if (rc == 0 && options->founds_cluster)
		rc = founding_format(server->config, options->config_file, err);
	if (rc == 0)
		rc = server_open_dirs(server, options->config_file, err);
	if (rc == 0)
		rc = login_tokens_new(&server->broker.login_tokens, server->config, err);
	if (rc == 0 && options->on_checked)
		rc = server_report_checked(options, err);
	if (rc == 0)
		rc = server_start_shards(server, err);
	if (rc < 0 || stop_is_asked())
		return rc;
	shard_run(&server->shards[0], server_start_control, &begin);
	if (begin.rc < 0)
		return begin.rc;
	if (!begin.is_only_voter && config_is_broker(server->config))
		notify_joining(server);
	stop_wait_until_ready(server);
	return 0;
}

static void server_fini(struct server *server)
{
	remote_store_close(server->remote_store);
	for (unsigned i = 0; i < server->broker.shard_count; i++) {
		history_free(server->shards[i].shard.history);
		config_unref(server->shards[i].shard.config);
		metrics_free(server->shards[i].shard.metrics);
		client_table_free(server->shards[i].shard.clients);
		login_table_free(server->shards[i].shard.failed_logins);
		shard_fini(&server->shards[i]);
	}
	listener_set_fini(&server->listener_set);
	listener_set_fini(&server->controller_set);
	for (unsigned i = 0; i < MAX(server->listener_count, server->keyed_count); i++)
		listener_ctx_fini(&server->listeners[i]);
	image_unref(server->latest);
	image_unref(server->acls_image);
	acls_unref(server->acls);
	authorizer_free(server->broker.authorizer);
	login_tokens_free(server->broker.login_tokens);
	for (unsigned i = 0; i < server->opened_count; i++)
		log_dir_close(server->dirs[i]);
	free(server->dirs);
	free(server->shards);
	free(server->broker.shards);
	quotas_free(server->broker.quotas);
	config_unref(server->config);
	arena_fini(&server->arena);
	uv_sem_destroy(&server->control_stopped);
}

int server_run(const struct server_options *options, struct err *err)
{
	struct server server = {.started_ms = clock_mono_ms()};
	int rc;

	stop_take_signals();
	if (options->json_log)
		say_setup(&(struct say_options){.level = SAY_INFO, .json = true});
	rc = server_config_load(&server.config, options, err);
	if (rc < 0)
		return rc;
	if (options->protects_files)
		umask(umask(0) | config_umask(server.config));
	signal(SIGPIPE, SIG_IGN);
	(void)file_limit_raise();
	env_posix_init(&server.env);
	arena_init(&server.arena);
	uv_sem_init(&server.control_stopped, 0);
	atomic_store(&server.state, SERVER_STARTING);
	server.broker.node_id = config_node_id(server.config);
	server.broker.started_ms = clock_wall_ms();
	memory_limit_apply(&server);
	rc = server_start(&server, options, err);
	if (rc == 0 && !stop_is_asked()) {
		server_log_started(&server);
		server_ready_line(&server);
		/* A dedicated controller is ready once it listens, before it has joined. */
		if (!config_is_broker(server.config))
			notify_joining(&server);
	}
	if (rc == 0 && !stop_is_asked())
		notify_send("READY=1\nSTATUS=Serving");
	if (rc == 0)
		stop_wait_until_asked();
	/* Once the control plane runs, clients may be served: an orderly stop then. */
	if (server.control)
		server_stop(&server);
	else
		server_abandon(&server);
	server_fini(&server);
	say_tick(INT64_MAX);
	if (rc == 0)
		say_info("shut down cleanly");
	return rc;
}
