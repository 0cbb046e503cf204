#include "cmd/cli/records/registry_opts.h"

#include "cmd/cli/process/signals.h"

/* The option parser fills it in as an OPT_LIST. */
_Static_assert(sizeof(struct proto_paths) == sizeof(struct opt_list) &&
		       offsetof(struct proto_paths, count) == offsetof(struct opt_list, count),
	       "struct proto_paths has the layout of struct opt_list");

static const char *cluster_setting(const void *cluster, const char *key, struct arena *arena)
{
	return connect_setting(cluster, key, arena);
}

static int cluster_check(const void *cluster, struct err *err)
{
	return connect_check_settings(cluster, err);
}

struct registry_env registry_env_of(const struct cluster_args *cluster)
{
	return (struct registry_env){.setting = cluster_setting,
				     .check = cluster_check,
				     .ctx = cluster,
				     .is_interrupted = signals_came};
}
