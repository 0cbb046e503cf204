/* When logs are scrubbed (log/scrub.h), and how fast.
 *
 * A replica is due once per kavka.log.scrub.interval.ms, at a wall-clock time that follows from its
 * topic id, partition and broker. This spreads the work evenly. It stays due until a pass over it
 * is complete, also across restarts.
 *
 * A shard scrubs one segment at a time, on worker threads. All shards share one throttle. */
#ifndef KAVKA_BROKER_REPLICA_SCRUBBING_H
#define KAVKA_BROKER_REPLICA_SCRUBBING_H

#include "replica/replica_int.h"

struct scrubber *scrubber_new(struct replica_set *set);
/* Before the set's jobs are abandoned. A step under way frees it when that is done. */
void scrubber_free(struct scrubber *s);
/* Returns the milliseconds until the next call. */
int64_t scrubber_tick(struct scrubber *s);
/* Since the start. */
uint64_t scrubber_read_bytes(const struct scrubber *s);

#endif
