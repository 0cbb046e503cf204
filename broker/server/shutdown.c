/* The ordered stop, driven by the main thread: nothing that was acknowledged is lost, and the next
 * start has nothing to recover. */
#include "server/server_int.h"

#include "api/telemetry.h"
#include "base/blocking.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/parallel.h"
#include "base/say.h"
#include "control_plane/alter_isr.h"
#include "control_plane/assign_dirs.h"
#include "group/group.h"
#include "remote/remote.h"
#include "replica/replica.h"
#include "security/authorizer.h"
#include "server/descriptors.h"
#include "server/remote_store.h"
#include "session/fetch_session.h"
#include "session/share_session.h"
#include "share/coordinator.h"
#include "share/dead_letters.h"
#include "share/partitions.h"
#include "share/persister.h"
#include "txn/txn.h"
#include "txn/verify.h"

#include <unistd.h>

#define SAY_PLACE "broker/server"

/* How long the controlled shutdown may take before the broker leaves anyway. */
#define CONTROLLED_SHUTDOWN_MS 30000

/* How long requests under way may take to come home. */
#define REQUESTS_HOME_MS 5000

#define DRAIN_POLL_MS 1

/* For closing the logs of all shards. It bounds their worker threads at about 128. */
#define CLOSING_DESCRIPTORS_MAX 1536U

static void stop_listening(struct server_shard *s, void *arg UNUSED)
{
	atomic_store(&s->server->state, SERVER_CONTROLLED_SHUTDOWN);
	atomic_store(&s->server->broker.is_stopping, true);
	checkpoints_stop(s->server);
	login_probe_stop(s->server->login_probe);
	if (s->server->listener_set.started)
		listener_set_stop(&s->server->listener_set);
}

/* The other controllers and brokers were needed until here, and so were the images. */
static void stop_quorum(struct server_shard *s, void *arg UNUSED)
{
	atomic_store(&s->server->state, SERVER_SHUTTING_DOWN);
	control_leave_quorum(s->server->control);
	if (s->server->controller_set.started)
		listener_set_stop(&s->server->controller_set);
}

static void stop_control(struct server_shard *s, void *arg UNUSED)
{
	control_stop(s->server->control, CONTROLLED_SHUTDOWN_MS);
}

static void stop_conns(struct server_shard *s, void *arg UNUSED)
{
	struct server_conn *sc;

	shard_timer_stop(&s->shard, &s->idle_timer);
	LIST_FOREACH (&s->conns, sc, struct server_conn, link)
		server_conn_close(sc);
}

static void drain_syncs(struct server_shard *s, void *arg)
{
	bool *is_drained = arg;

	*is_drained &= replica_set_drain(s->shard.replicas);
}

static void stop_replicas(struct server_shard *s, void *arg)
{
	const struct broker *broker = s->shard.broker;
	unsigned share = CLOSING_DESCRIPTORS_MAX / (broker->shard_count - 1);
	bool *clean = arg;
	int rc;

	blocking_allow(true); /* it has no clients any more */
	shard_timer_stop(&s->shard, &s->tick_timer);
	group_coordinator_stop(s->shard.groups);
	txn_coordinator_stop(s->shard.txns);
	share_coordinator_stop(s->shard.share_states);
	remote_stop(s->shard.remote);
	txn_checks_free(s->shard.txn_checks);
	s->shard.txn_checks = NULL;
	replica_set_limit_files(s->shard.replicas, MIN(descriptors_for_logs(broker), share));
	rc = replica_set_close(s->shard.replicas, clean);
	share_partitions_free(s->shard.share_partitions);
	s->shard.share_partitions = NULL;
	share_persister_free(s->shard.share_persister);
	dead_letter_sender_free(s->shard.dead_letter_sender);
	s->shard.share_persister = NULL;
	s->shard.dead_letter_sender = NULL;
	if (rc < 0)
		say_error("closing the partitions: %s", err_text(rc));
}

struct shard_closing {
	struct server_shard *shard;
	bool clean[SERVER_DIRS_MAX];
};

static void close_shard(void *closings, size_t index)
{
	struct shard_closing *closing = (struct shard_closing *)closings + index;

	shard_run(closing->shard, stop_replicas, closing->clean);
}

/* Each shard has only its part of the descriptors, and so of the syncs that can overlap. So they
 * all close their logs at once, and then shard 0, which has none. */
static void stop_all_replicas(struct server *server, bool *ok)
{
	unsigned count = server->broker.shard_count;
	struct shard_closing *closings = xcalloc(count, sizeof(*closings));

	for (unsigned i = 0; i < count; i++)
		closings[i].shard = &server->shards[i];
	parallel_run(count - 1, closings + 1, close_shard);
	close_shard(closings, 0);
	for (unsigned i = 0; i < count; i++)
		for (unsigned dir = 0; dir < server->dir_count; dir++)
			ok[dir] = ok[dir] && closings[i].clean[dir];
	free(closings);
}

/* Whoever still waits for the controller is told that there is none, and finds its shard whole. */
static void close_control(struct server_shard *s, void *arg)
{
	int64_t *broker_epoch = arg;

	*broker_epoch = control_broker_epoch(s->shard.control);
	control_close(s->shard.control);
	s->shard.control = NULL;
}

static void count_work(struct server_shard *s, void *arg)
{
	unsigned *count = arg;

	*count += s->work_count;
}

/* Lets the parts of requests that travel between shards come home, and flushes under way end.
 * False: some are still away. */
static bool stop_requests(struct server *server)
{
	int64_t deadline_ms = clock_mono_ms() + REQUESTS_HOME_MS;
	unsigned work_count = 1;

	while ((work_count || atomic_load(&server->requests_live) > 0) &&
	       clock_mono_ms() < deadline_ms) {
		work_count = 0;
		for (unsigned i = 0; i < server->broker.shard_count; i++)
			shard_run(&server->shards[i], count_work, &work_count);
	}
	if (atomic_load(&server->requests_live) > 0)
		say_warn("%lld requests were still in progress at shutdown",
			 (long long)atomic_load(&server->requests_live));
	return work_count == 0 && atomic_load(&server->requests_live) == 0;
}

/* Nothing begins any more. */
static void stop_timers(struct server_shard *s, void *arg UNUSED)
{
	timers_end(&s->shard.timers);
}

static void free_shard(struct server_shard *s, void *arg UNUSED)
{
	shard_timer_stop(&s->shard, &s->idle_timer);
	shard_timer_stop(&s->shard, &s->tick_timer);
	group_coordinator_free(s->shard.groups);
	txn_coordinator_free(s->shard.txns);
	share_coordinator_free(s->shard.share_states);
	share_partitions_free(s->shard.share_partitions);
	share_persister_free(s->shard.share_persister);
	dead_letter_sender_free(s->shard.dead_letter_sender);
	share_sessions_free(s->shard.share_sessions);
	txn_checks_free(s->shard.txn_checks);
	remote_free(s->shard.remote);
	replica_set_free(s->shard.replicas);
	fetch_sessions_free(s->shard.fetch_sessions);
	telemetry_free(s->shard.telemetry);
	alter_isr_free(s->shard.alter_isr);
	assign_dirs_free(s->shard.dir_batch);
	image_unref(s->shard.image);
	acls_unref(s->shard.acls);
	images_drop_quorum_access(&s->shard);
	s->shard.image = NULL;
	s->shard.acls = NULL;
	s->shard.groups = NULL;
	s->shard.txns = NULL;
	s->shard.share_states = NULL;
	s->shard.share_partitions = NULL;
	s->shard.share_persister = NULL;
	s->shard.dead_letter_sender = NULL;
	s->shard.share_sessions = NULL;
	s->shard.txn_checks = NULL;
	s->shard.remote = NULL;
	s->shard.replicas = NULL;
	s->shard.fetch_sessions = NULL;
	s->shard.telemetry = NULL;
	s->shard.alter_isr = NULL;
	s->shard.dir_batch = NULL;
}

/* No partition was opened: the directories are as they were found, but for the marks. */
static void restore_marks(struct server *server)
{
	for (unsigned dir = 0; dir < server->dir_count; dir++) {
		struct err err = {0};

		if (server->dirs[dir]->was_clean &&
		    log_dir_mark_clean(server->dirs[dir], server->dirs[dir]->broker_epoch, &err) <
			    0)
			say_error("%s", err_message(&err));
	}
}

static void stop_marks(struct server *server, int64_t broker_epoch, bool *ok)
{
	if (!server->has_delivered) {
		restore_marks(server);
		return;
	}
	/* A current epoch would vouch for restored replicas that have not been opened. */
	if (server->disk_is_outdated)
		broker_epoch = -1;
	checkpoints_write_all(server, ok);
	for (unsigned dir = 0; dir < server->dir_count; dir++) {
		struct err err = {0};

		if (!ok[dir] || atomic_load(&server->dirs_offline) & 1u << dir)
			say_warn("%s: not marked as cleanly shut down", server->dirs[dir]->path);
		else if (log_dir_mark_clean(server->dirs[dir], broker_epoch, &err) < 0)
			say_error("%s", err_message(&err));
	}
}

/* Shard 0 last: it is where the others' answers go. */
static void stop_shards(struct server *server)
{
	for (unsigned i = server->broker.shard_count; i-- > 0;) {
		shard_stop(&server->shards[i]);
		shard_join(&server->shards[i]);
	}
}

static void server_each_shard(struct server *server, void (*run)(struct server_shard *s, void *arg),
			      void *arg)
{
	for (unsigned i = server->broker.shard_count; i-- > 0;)
		shard_run(&server->shards[i], run, arg);
}

/* A sync under way may yet fail, and then its directory is not clean. There is no deadline, as
 * closing the logs would wait for the same disk. */
static void stop_syncs(struct server *server)
{
	for (;;) {
		bool is_drained = true;

		server_each_shard(server, drain_syncs, &is_drained);
		if (is_drained)
			return;
		uv_sleep(DRAIN_POLL_MS);
	}
}

void server_stop(struct server *server)
{
	bool *ok = xcalloc(server->dir_count + 1, sizeof(*ok));
	int64_t broker_epoch;
	bool is_quiet;

	memset(ok, true, server->dir_count);
	metrics_server_stop(server->metrics_server);
	shard_run(&server->shards[0], stop_listening, NULL);
	shard_run(&server->shards[0], stop_control, NULL);
	uv_sem_wait(&server->control_stopped);
	shard_run(&server->shards[0], stop_quorum, NULL);
	server_each_shard(server, stop_conns, NULL);
	stop_syncs(server);
	stop_all_replicas(server, ok);
	remote_store_interrupt(server->remote_store);
	shard_run(&server->shards[0], close_control, &broker_epoch);
	is_quiet = stop_requests(server);
	stop_marks(server, broker_epoch, ok);
	free(ok);
	if (!is_quiet) {
		/* What still runs must not meet a shard that is gone; all else is on disk. */
		say_info("shut down cleanly");
		_exit(0);
	}
	/* What was asked of the controller before has its answer when every shard was visited. */
	server_each_shard(server, stop_timers, NULL);
	server_each_shard(server, free_shard, NULL);
	stop_shards(server);
}

void server_abandon(struct server *server)
{
	metrics_server_stop(server->metrics_server);
	for (unsigned i = server->broker.shard_count; i-- > 0;) {
		struct server_shard *s = &server->shards[i];

		if (s->is_started)
			shard_run(s, free_shard, NULL);
		else
			free_shard(s, NULL);
	}
	stop_shards(server);
	restore_marks(server);
}
