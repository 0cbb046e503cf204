#include "server/memory_limit.h"

#include "base/budget.h"
#include "base/mem.h"
#include "server/conn_memory.h"

#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>

/* The budget is this fraction of the memory limit. The rest is for steps that exceed the budget,
 * for the broker's own state, and for the page cache. */
#define BUDGET_SHARE 2
/* A single request may take this fraction to be decoded and handled, and again to be encoded. */
#define REQUEST_SHARE 8
/* Connections themselves may take this fraction, which limits their number. */
#define CONN_SHARE 4
/* Each shard has a stack, a heap and a batch in progress whatever the budget says. */
#define SHARD_BUDGET_BYTES ((size_t)8 * 1024 * 1024)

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

int64_t memory_limit_of_cgroup(const char *root)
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

void memory_limit_apply(struct server *server)
{
	int64_t configured = config_i64(server->config, CONFIG_QUEUED_MAX_REQUEST_BYTES);
	uint64_t bytes = (uint64_t)memory_limit_of_cgroup("");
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
	budget_init(&(struct budget_options){
		.bytes = (size_t)MIN(bytes, SIZE_MAX) / BUDGET_SHARE,
		.fixed_bytes[BUDGET_CLIENTS] = (size_t)MAX(configured, 0),
		.has_room = conn_memory_has_room,
		.ctx = server,
	});
	server->request_memory_max = (size_t)MIN(bytes / REQUEST_SHARE, SIZE_MAX);
	server->conn_memory_max = (int64_t)(bytes / CONN_SHARE);
}

unsigned memory_limit_shard_count(unsigned processor_count)
{
	return (unsigned)MIN(processor_count, MAX(budget_size() / SHARD_BUDGET_BYTES, 1));
}
