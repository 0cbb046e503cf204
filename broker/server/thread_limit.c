#include "server/thread_limit.h"

#include "base/mem.h"
#include "base/os/cgroup.h"
#include "base/say.h"
#include "server/server_int.h"

#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>

#define SAY_PLACE "broker/server"
#define WORKERS_MAX 1024 /* of libuv's pool */

static void probe_run(void *release)
{
	uv_sem_wait(release);
}

/* How many of `count` threads can run at once. The limits alone cannot tell: they also count the
 * other processes of the user or the container, and `ulimit -v` counts each stack. */
static unsigned probe_threads(unsigned count)
{
	uv_thread_t *ids = xcalloc(count, sizeof(*ids));
	unsigned started = 0;
	uv_sem_t release;
	int rc = uv_sem_init(&release, 0);

	assert(rc == 0);
	while (started < count && uv_thread_create(&ids[started], probe_run, &release) == 0)
		started++;
	for (unsigned i = 0; i < started; i++)
		uv_sem_post(&release);
	for (unsigned i = 0; i < started; i++)
		uv_thread_join(&ids[i]);
	uv_sem_destroy(&release);
	free(ids);
	return started;
}

/* The syncs of logs come on top of num.io.threads, so that a slow disk leaves those to other work.
 * With several disks, as many again allow for one that hangs. */
static unsigned wanted_worker_count(const struct server *server)
{
	int64_t count = config_i64(server->config, CONFIG_NUM_IO_THREADS);
	int64_t shard_count = server->broker.shard_count;
	size_t dir_count;

	(void)config_list(server->config, CONFIG_LOG_DIRS, &dir_count);
	count += (shard_count * (dir_count > 1 ? 2 : 1) - 1) * LOG_POOL_JOBS_MAX;
	return (unsigned)MIN(count, WORKERS_MAX);
}

/* Sync threads stay, so they take only half of what a limit on processes leaves. The rest is for
 * threads that start later, such as those of remote storage, and for a container's probes. */
static void limit_sync_threads(struct server *server, unsigned worker_count)
{
	unsigned shard_count = server->broker.shard_count;
	int64_t limit = MIN(os_cgroup_pids_limit(""), (int64_t)INT32_MAX), spare;
	struct rlimit processes;

	if (getrlimit(RLIMIT_NPROC, &processes) == 0 && processes.rlim_cur < (rlim_t)limit)
		limit = (int64_t)processes.rlim_cur;
	spare = limit - worker_count - shard_count - 1;
	server->sync_threads_max = (unsigned)MAX(spare / 2 / (shard_count - 1), (int64_t)1);
}

int thread_limit_apply(struct server *server, struct err *err)
{
	/* Each shard has its own thread, and may start one for syncs before the workers exist. */
	unsigned shard_threads = 2 * server->broker.shard_count;
	unsigned worker_count = wanted_worker_count(server);
	unsigned wanted = shard_threads + worker_count, available = probe_threads(wanted);
	char text[16];

	if (available < shard_threads + 2)
		return err_set(err, -EAGAIN,
			       "%u threads are needed, but only %u can start: lower kavka.shards, "
			       "or raise the limit on processes or virtual memory",
			       shard_threads + 2, available);
	if (available < wanted) {
		worker_count = (available - shard_threads) / 2;
		say_warn("only %u of %u threads can start: using %u workers for disk I/O",
			 available, wanted, worker_count);
	}
	/* libuv starts all its workers at the first work, and aborts if one of them fails. */
	snprintf(text, sizeof(text), "%u", worker_count);
	(void)!setenv("UV_THREADPOOL_SIZE", text, available < wanted);
	limit_sync_threads(server, worker_count);
	return 0;
}
