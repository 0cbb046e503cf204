#include "path_within.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

bool path_is_within(const char *path, const char *root)
{
	char real_path[PATH_MAX], real_root[PATH_MAX];

	if (!realpath(path, real_path) || !realpath(root, real_root))
		return false;

	size_t len = strlen(real_root);

	return strncmp(real_path, real_root, len) == 0 &&
	       (real_path[len] == '/' || real_path[len] == '\0' || len == 1);
}
