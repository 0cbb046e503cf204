/* Config conflicts: a target topic would remove or alter records that its source keeps. No I/O.
 *
 * The topic configs of Kafka's LogConfig act on records in these ways:
 *
 *	remove	cleanup.policy; with compact, min.compaction.lag.ms and delete.retention.ms; with
 *		delete, retention.ms and retention.bytes
 *	alter	message.timestamp.type; compression.type, and with it what retention.bytes holds
 *	refuse	max.message.bytes, segment.bytes, the limits on timestamps, min.insync.replicas, and
 *		compaction for a record without a key
 *
 * The others decide only where records are stored, or when those that may be removed are. A refusal
 * fails the run by itself, so only the first two kinds are compared here. */
#ifndef KAVKA_TRANSFER_CONFLICT_H
#define KAVKA_TRANSFER_CONFLICT_H

#include "transfer/targets.h"

/* Of several, the first in this order is found. */
enum conflict_kind {
	CONFLICT_NONE,
	CONFLICT_COMPACTION,
	CONFLICT_COMPRESSION,
	CONFLICT_RETENTION,
	CONFLICT_TIMESTAMPS,
};

struct conflict {
	enum conflict_kind kind;
	const char *text;      /* names the target, its config and the effect */
	struct str safe_value; /* of that config; may borrow from `source` */
};

/* A config that either side lacks is not compared. The text is in `arena`. */
struct conflict conflict_find(const struct topic_configs *source,
			      const struct topic_configs *target, struct arena *arena);
/* Returns E_INVALID, with the remedy in the message. */
int conflict_refuse(const struct conflict *conflict, struct err *err);

#endif
