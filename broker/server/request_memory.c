#include "server/request_memory.h"

#include "base/mem.h"

#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

/* The default budget is this fraction of the memory limit. The rest is for what exceeds the budget,
 * for the broker's own state, and for the page cache. */
#define BUDGET_SHARE 4
/* A single request may take this fraction to be decoded and handled, and again to be encoded. */
#define REQUEST_SHARE 8
/* Connections themselves may take this fraction, which limits their number. */
#define CONN_SHARE 4
/* Compaction may take this fraction. */
#define CLEANER_SHARE 8

/* INT64_MAX if the file is missing or says "max". */
static int64_t limit_read(const char *path)
{
	FILE *file = fopen(path, "re");
	char text[32];
	int64_t bytes = 0;

	if (!file)
		return INT64_MAX;
	if (fgets(text, sizeof(text), file))
		bytes = strtoll(text, NULL, 10);
	(void)fclose(file);
	return bytes > 0 ? bytes : INT64_MAX;
}

/* Shortens `group` on its way up. A container may see only the top of the hierarchy. */
static int64_t limit_of_hierarchy(const char *root, const char *mount, char *group,
				  const char *name)
{
	int64_t bytes = INT64_MAX;

	for (;;) {
		char *path = xasprintf("%s%s%s/%s", root, mount, group, name);
		int64_t limit = limit_read(path);
		char *slash = strrchr(group, '/');

		free(path);
		bytes = MIN(bytes, limit);
		if (!slash)
			return bytes;
		*slash = '\0';
	}
}

int64_t request_memory_cgroup_limit(const char *root)
{
	char *path = xasprintf("%s/proc/self/cgroup", root);
	FILE *file = fopen(path, "re");
	int64_t bytes = INT64_MAX;
	char line[PATH_MAX];

	free(path);
	if (!file)
		return bytes;
	/* ID:CONTROLLERS:GROUP; cgroup v2 names no controllers. */
	while (fgets(line, sizeof(line), file)) {
		char *controllers = strchr(line, ':');
		char *group = controllers ? strchr(++controllers, ':') : NULL;
		int64_t limit = INT64_MAX;

		if (!group)
			continue;
		*group++ = '\0';
		group[strcspn(group, "\n")] = '\0';
		if (!controllers[0])
			limit = limit_of_hierarchy(root, "/sys/fs/cgroup", group, "memory.max");
		else if (strstr(controllers, "memory"))
			limit = limit_of_hierarchy(root, "/sys/fs/cgroup/memory", group,
						   "memory.limit_in_bytes");
		bytes = MIN(bytes, limit);
	}
	(void)fclose(file);
	return bytes;
}

/* glibc reserves address space for each thread's heap, which counts against RLIMIT_AS although it
 * is not used. Those reservations get an eighth of the limit. */
static void limit_heaps(rlim_t address_bytes UNUSED)
{
#ifdef M_ARENA_MAX
	const rlim_t heap_bytes = (rlim_t)64 * 1024 * 1024;

	if (address_bytes != RLIM_INFINITY)
		(void)mallopt(M_ARENA_MAX, (int)MIN(address_bytes / 8 / heap_bytes + 1, INT_MAX));
#endif
}

void request_memory_init(struct server *server)
{
	int64_t configured = config_i64(server->config, CONFIG_QUEUED_MAX_REQUEST_BYTES);
	uint64_t bytes = (uint64_t)request_memory_cgroup_limit("");
	uint64_t total = uv_get_total_memory();
	struct rlimit limit;

	if (total > 0)
		bytes = MIN(bytes, total);
	if (getrlimit(RLIMIT_DATA, &limit) == 0)
		bytes = MIN(bytes, limit.rlim_cur);
	if (getrlimit(RLIMIT_AS, &limit) == 0) {
		bytes = MIN(bytes, limit.rlim_cur);
		limit_heaps(limit.rlim_cur);
	}
	server->memory_max = configured > 0 ? configured : (int64_t)(bytes / BUDGET_SHARE);
	server->request_memory_max = (size_t)MIN(bytes / REQUEST_SHARE, SIZE_MAX);
	server->conn_memory_max = (int64_t)(bytes / CONN_SHARE);
	server->cleaner_memory_max = (int64_t)(bytes / CLEANER_SHARE);
}

static void memory_freed(struct task *task, struct shard *on)
{
	free(task);
	server_conn_memory_freed(shard_impl(on));
}

/* Whether connections that were refused at `before` may be served at `after`. */
static bool lets_connections_resume(const struct server *server, int64_t before, int64_t after)
{
	return (before >= server->memory_max && after < server->memory_max) ||
	       (!request_memory_may_overdraw(server, before) &&
		request_memory_may_overdraw(server, after)) ||
	       (request_memory_is_critical(server, before) &&
		!request_memory_is_critical(server, after));
}

void request_memory_give_back(struct server *server, size_t bytes)
{
	int64_t before;

	if (!bytes)
		return;
	before = atomic_fetch_sub_explicit(&server->memory_bytes, (int64_t)bytes,
					   memory_order_relaxed);
	if (!lets_connections_resume(server, before, before - (int64_t)bytes))
		return;
	for (unsigned i = 0; i < server->broker.shard_count; i++) {
		struct task *task = xcalloc(1, sizeof(*task));

		task->run = memory_freed;
		shard_post(server->broker.shards[i], task);
	}
}

bool request_memory_set_aside(struct server *server, size_t bytes)
{
	size_t before =
		atomic_fetch_add_explicit(&server->set_aside_bytes, bytes, memory_order_relaxed);

	if (server->request_memory_max > 0 && before + bytes > server->request_memory_max) {
		atomic_fetch_sub_explicit(&server->set_aside_bytes, bytes, memory_order_relaxed);
		return false;
	}
	request_memory_give_back(server, bytes);
	return true;
}

void request_memory_put_back(struct server *server, size_t bytes)
{
	request_memory_take(server, bytes);
	atomic_fetch_sub_explicit(&server->set_aside_bytes, bytes, memory_order_relaxed);
}
