#include "base/os/executable.h"

#include "base/os/os_int.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#ifdef __APPLE__
#include <mach-o/dyld.h>
#endif

#define VARIABLE "KAVKA_EXECUTABLE"
#define DEFAULT_SEARCH_PATH "/bin:/usr/bin"

static struct {
	const char *name; /* what the fallback searches for */
	char inherited[PATH_MAX];
	/* Fixed after executable_resolve(). */
	const char *path, *variable;
	char entry[sizeof(VARIABLE "=") + PATH_MAX];
} executable;

void os_executable_init(const char *argv0)
{
	const char *inherited = getenv(VARIABLE);

	executable.name = argv0;
	if (!inherited)
		return;
	snprintf(executable.inherited, sizeof(executable.inherited), "%s", inherited);
	executable.name = executable.inherited;
	/* A descendant may be another installation of kavka. */
	unsetenv(VARIABLE);
}

const char *os_executable_find(struct arena *arena, const char *name)
{
	const char *search_path = getenv("PATH");
	char *rest;

	if (strchr(name, '/'))
		return name;
	rest = arena_strdup(arena, search_path ? search_path : DEFAULT_SEARCH_PATH);
	while (rest) {
		const char *dir = strsep(&rest, ":");
		const char *path = arena_printf(arena, "%s/%s", *dir ? dir : ".", name);
		struct stat file;

		if (stat(path, &file) == 0 && S_ISREG(file.st_mode) && access(path, X_OK) == 0)
			return path;
	}
	return NULL;
}

/* The path by which the program was started, or NULL. */
static const char *executable_search(struct arena *arena)
{
#ifdef __APPLE__
	char path[PATH_MAX];

	if (_NSGetExecutablePath(path, &(uint32_t){sizeof(path)}) == 0)
		return arena_strdup(arena, path);
#endif
	return executable.name ? os_executable_find(arena, executable.name) : NULL;
}

static void executable_resolve(void)
{
	char absolute[PATH_MAX];
	struct arena arena;
	const char *path;

	if (os_has_proc()) {
		/* This stays the running program when an upgrade replaces the file. */
		executable.path = "/proc/self/exe";
		return;
	}
	arena_init(&arena);
	path = executable_search(&arena);
	if (path && realpath(path, absolute)) {
		snprintf(executable.entry, sizeof(executable.entry), VARIABLE "=%s", absolute);
		executable.variable = executable.entry;
		executable.path = executable.entry + strlen(VARIABLE "=");
	}
	arena_fini(&arena);
}

const char *os_executable_path(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, executable_resolve);
	return executable.path;
}

const char *os_executable_variable(void)
{
	return os_executable_path() ? executable.variable : NULL;
}
