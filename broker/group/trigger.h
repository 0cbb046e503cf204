/* Records why a group rebalances (shard/history.h). `trigger` is a TRIGGER_* of wire/history.h. */
#ifndef KAVKA_BROKER_GROUP_TRIGGER_H
#define KAVKA_BROKER_GROUP_TRIGGER_H

#include "group/roster.h"
#include "shard/history.h"
#include "wire/history.h"

/* A classic group: call these before the rebalance starts. Only its first trigger is recorded, so
 * they do nothing while one is being prepared. `reason` is the client's. */
void trigger_by_member(const struct group_member *m, const char *trigger, struct str detail,
		       struct str reason);
void trigger_by_coordinator(struct group *g, const char *detail);

/* The other protocols: call this once the group epoch has been bumped. `m` may be NULL. */
void trigger_epoch(const struct group *g, const char *trigger, const struct roster_member *m);
/* The event of the member's removal, in `arena`, to be recorded once the removal is written. */
struct history_event trigger_removal(const struct roster_member *m, const char *trigger,
				     struct str detail, struct arena *arena);

#endif
