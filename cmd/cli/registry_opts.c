#include "cmd/cli/registry_opts.h"

#include "cmd/cli/signals.h"

static const char *cluster_setting(const void *cluster, const char *key, struct arena *arena)
{
	return connect_setting(cluster, key, arena);
}

struct registry_env registry_env_of(const struct cluster_args *cluster)
{
	return (struct registry_env){
		.setting = cluster_setting, .ctx = cluster, .is_interrupted = signals_came};
}
