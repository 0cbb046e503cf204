#include "metadata/only_voter.h"

#include "base/err.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/say.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SAY_PLACE "broker/storage"
#define META_FILE "meta.properties"

/* Gives the file's contents; NULL: it is missing or unreadable. */
static char *read_text(struct env *env, const char *dir, const char *name)
{
	char *path = xasprintf("%s/%s", dir, name), *text;
	size_t len;
	int rc = env_read_file(env, path, PROPS_FILE_BYTES_MAX, &text, &len);

	free(path);
	return rc < 0 ? NULL : text;
}

bool only_voter_is_set(struct env *env, const char *dir)
{
	char *meta = read_text(env, dir, META_FILE);
	char *copy = read_text(env, dir, ONLY_VOTER_FILE);
	bool is_set = meta && copy && strcmp(meta, copy) == 0;

	free(meta);
	free(copy);
	return is_set;
}

static int copy_meta(struct env *env, const char *dir, const char *path)
{
	char *meta = read_text(env, dir, META_FILE);

	if (!meta)
		return -ENOENT;
	int fd = env->ops->open(env, path, ENV_WRITE | ENV_CREATE | ENV_TRUNCATE);
	int rc = fd;

	if (fd >= 0) {
		rc = env_write(env, fd, meta, strlen(meta), 0);
		env->ops->close(env, fd);
	}
	free(meta);
	return rc;
}

void only_voter_set(struct env *env, const char *dir, bool is_only_voter)
{
	if (is_only_voter && only_voter_is_set(env, dir))
		return;
	char *path = xasprintf("%s/" ONLY_VOTER_FILE, dir);
	int rc = is_only_voter ? copy_meta(env, dir, path) : env->ops->unlink(env, path);

	if (rc < 0 && rc != -ENOENT)
		say_warn("cannot update %s: %s", path, err_text(rc));
	free(path);
}
