#include "cmd/cli/process/state_dir.h"

#include "base/home.h"
#include "base/mem.h"

#include <stdlib.h>

char *state_dir_path(const char *name)
{
	const char *state = getenv("XDG_STATE_HOME"), *home = getenv("HOME");
	char *path;

	if (state && state[0] == '/')
		path = xasprintf("%s/kavka/%s", state, name);
	else if (home && home[0] == '/')
		path = xasprintf("%s/.local/state/kavka/%s", home, name);
	else
		return NULL;
	home_make_parents(path, 0700, NULL);
	return path;
}
