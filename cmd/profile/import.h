/* Reads the clusters that other tools have in their config files, as Kafka client configs.
 * Source: rpk's pkg/config/rpk_yaml.go, kaf's pkg/config/config.go, kafkactl's README. */
#ifndef KAVKA_CMD_PROFILE_IMPORT_H
#define KAVKA_CMD_PROFILE_IMPORT_H

#include "base/props.h"

struct imported_cluster {
	const char *name;
	bool is_named_after_file;
	struct props props;
	bool is_current;         /* in the other tool */
	const char *unsupported; /* a part of its set-up that has no equivalent, or NULL */
};

/* Borrows the cluster, and may change it. An error ends the import. */
typedef int import_fn(void *ctx, struct imported_cluster *cluster, struct err *err);

/* Calls `each` for the clusters in a file. `path` NULL: the tool's default file. E_USAGE for an
 * unknown tool, E_NOT_FOUND if there is no cluster, and the errors of reading and parsing. */
MUST_USE int import_read(const char *tool, const char *path, struct arena *arena, void *ctx,
			 import_fn *each, struct err *err);

#endif
