#include "metadata/only_voter.h"

#include "base/err.h"
#include "base/mem.h"
#include "base/say.h"

#include <errno.h>
#include <stdlib.h>

#define SAY_PLACE "broker/storage"

void only_voter_set(struct env *env, const char *dir, bool is_only_voter)
{
	char *path = xasprintf("%s/" ONLY_VOTER_FILE, dir);
	int rc;

	if (is_only_voter) {
		rc = env->ops->open(env, path, ENV_WRITE | ENV_CREATE);
		if (rc >= 0)
			env->ops->close(env, rc);
	} else {
		rc = env->ops->unlink(env, path);
	}
	if (rc < 0 && rc != -ENOENT)
		say_warn("cannot update %s: %s", path, err_text(rc));
	free(path);
}
