/* A file beside __cluster_metadata-0 records that the node has led that log as the only voter. If
 * the log is lost, nothing else tells such a node from one that was just formatted, or whose quorum
 * has grown and can refill it. Apache Kafka ignores regular files in a log directory.
 *
 * Its storage tool, like that of kavka 0.6, also leaves the file in place. So the file is a copy of
 * meta.properties, and counts only while the two are equal: formatting writes a new date there,
 * even if --initial-controllers keeps the directory id.
 *
 * Shard: any one at a time. */
#ifndef KAVKA_BROKER_METADATA_ONLY_VOTER_H
#define KAVKA_BROKER_METADATA_ONLY_VOTER_H

#include "base/env.h"

#define ONLY_VOTER_FILE ".kavka-only-voter"

/* Creates or removes the file in the log directory `dir`, without a sync. A failure is only logged:
 * a node must run on a full disk. */
void only_voter_set(struct env *env, const char *dir, bool is_only_voter);
bool only_voter_is_set(struct env *env, const char *dir);

#endif
