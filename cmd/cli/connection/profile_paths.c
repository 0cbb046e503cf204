/* Makes the file names in client configs absolute, so that a profile works from any directory. */
#include "cmd/cli/connection/profile.h"

#include "output/escape.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *path_resolve(const char *path, const char *origin, struct arena *a)
{
	const char *home = getenv("HOME");
	char directory[PATH_MAX];

	if (!*path || *path == '/' || *path == '$')
		return path;
	if (home && strncmp(path, "~/", 2) == 0)
		return arena_printf(a, "%s%s", home, path + 1);
	if (origin && access(path, F_OK) < 0 && realpath(origin, directory)) {
		const char *beside = arena_printf(a, "%s/%s", dirname(directory), path);

		if (access(beside, F_OK) == 0)
			return beside;
	}
	if (!getcwd(directory, sizeof(directory)))
		return path;
	return arena_printf(a, "%s/%s", directory, path);
}

/* Resolves each path between `open` and `close` inside a value. */
static const char *paths_resolve_within(const char *value, const char *open, char close,
					const char *origin, struct arena *a)
{
	const char *head = "";

	for (const char *at = strstr(value, open); at; at = strstr(value, open)) {
		const char *path = at + strlen(open), *end = strchr(path, close);

		if (!end)
			break;
		head = arena_printf(
			a, "%s%.*s%s", head, (int)(path - value), value,
			path_resolve(arena_strndup(a, path, (size_t)(end - path)), origin, a));
		value = end;
	}
	return arena_printf(a, "%s%s", head, value);
}

/* Resolves the program of a shell command, if it is a plain relative path such as ./get-token. */
static const char *command_resolve(const char *command, const char *origin, struct arena *a)
{
	size_t len = strcspn(command, " \t;&|<>");
	const char *program = arena_strndup(a, command, len);
	struct out word;

	if (*program == '/' || !strchr(program, '/') || strpbrk(program, "\"'\\$`=~*?[("))
		return command;
	out_init(&word, SIZE_MAX / 2);
	escape_shell(&word, str_of(path_resolve(program, origin, a)));
	command = arena_printf(a, "%.*s%s", (int)word.len, (char *)word.data, command + len);
	out_fini(&word);
	return command;
}

static bool key_names_file(const char *key)
{
	const char *last = strrchr(key, '.');

	return last && (strcmp(last, ".location") == 0 || strcmp(last, ".keytab") == 0 ||
			strcmp(last, ".file") == 0);
}

void profile_resolve_paths(struct props *props, const char *origin)
{
	struct arena *a = &props->arena;

	for (size_t i = 0; i < props->count; i++) {
		const char *key = props->items[i].key, *value = props->items[i].value;

		if (key_names_file(key))
			value = path_resolve(value, origin, a);
		if (strcmp(key, "kavka.sasl.token.command") == 0)
			value = command_resolve(value, origin, a);
		if (strcmp(key, "sasl.jaas.config") == 0) {
			value = paths_resolve_within(value, "keyTab=\"", '"', origin, a);
			value = paths_resolve_within(value, ".location=\"", '"', origin, a);
		}
		props->items[i].value = paths_resolve_within(value, "${file:", ':', origin, a);
	}
}
