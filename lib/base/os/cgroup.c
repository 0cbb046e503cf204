#include "base/os/cgroup.h"

#include "base/mem.h"
#include "base/os/os.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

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

int64_t os_cgroup_memory_limit(const char *root)
{
	char *path = xasprintf("%s/proc/self/cgroup", root);
	FILE *file = os_is_linux() ? fopen(path, "re") : NULL;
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
