/* Logs share state only through their pool. So each worker gets a pool of its own, with every n-th
 * log, and runs the same steps as log_close(). */
#include "log/closing.h"

#include "base/mem.h"
#include "base/say.h"
#include "log/log_int.h"

#define SAY_PLACE "broker/log"
/* A thousand logs take little more than a second at 10 ms a sync. */
#define WORKERS_MAX 64U
/* One segment's. The workers divide the descriptor budget of the shard's pool. */
#define WORKER_FILES_MAX 4U

struct closing {
	struct log *const *logs;
	int *results;
	size_t count, worker_count;
	struct log_pool *pools[WORKERS_MAX];
};

static void closing_finish(const struct closing *c, size_t index)
{
	struct log *log = c->logs[index];
	void (*failed)(void *ctx, struct log *log, int rc, const char *text) = log->failed;
	struct err err = {0};

	log->failed = NULL; /* it may only run on the shard */
	c->results[index] = log_finish(log, &err);
	log->failed = failed;
	if (c->results[index] < 0)
		say_error("%s: cannot close: %s", log->name, err_message(&err));
}

static void closing_work(void *ctx, size_t worker_index)
{
	const struct closing *c = ctx;

	for (size_t i = worker_index; i < c->count; i += c->worker_count)
		if (c->logs[i]->pool == c->pools[worker_index])
			closing_finish(c, i);
}

void log_close_all(struct log_pool *pool, struct log *const *logs, size_t count, int *results,
		   parallel_fn *parallel)
{
	struct log_pool_options options = pool->options;
	size_t workers_max = MIN(options.open_files_max / WORKER_FILES_MAX, WORKERS_MAX);
	struct closing c = {.logs = logs, .count = count, .worker_count = 1};

	c.results = results;
	if (parallel && count > 1 && workers_max > 1)
		c.worker_count = MIN(count, workers_max);
	options.open_files_max = WORKER_FILES_MAX;
	for (size_t i = 0; i < c.worker_count; i++)
		c.pools[i] = log_pool_new(pool->env, &options);
	for (size_t i = 0; i < count; i++) {
		log_detach(logs[i]);
		if (log_is_busy(logs[i])) { /* its job ends in this pool */
			closing_finish(&c, i);
			continue;
		}
		log_pool_close_files(pool);
		log_move_to_pool(logs[i], c.pools[i % c.worker_count]);
	}

	if (parallel)
		parallel(c.worker_count, &c, closing_work);
	else
		closing_work(&c, 0);

	for (size_t i = 0; i < count; i++) {
		if (logs[i]->has_disk_failed && logs[i]->failed)
			logs[i]->failed(logs[i]->ctx, logs[i], -EIO, "a log could not be closed");
		log_abandon(logs[i]);
	}
	for (size_t i = 0; i < c.worker_count; i++)
		log_pool_free(c.pools[i]);
}
