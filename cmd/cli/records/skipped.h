/* The records that a group commits although they were not printed, and the offsets to which it must
 * be reset to receive them. A zeroed struct is empty. */
#ifndef KAVKA_CMD_CLI_RECORDS_SKIPPED_H
#define KAVKA_CMD_CLI_RECORDS_SKIPPED_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/map.h"

struct skipped {
	int64_t count; /* of records; the caller maintains it */
	struct map starts;
};

void skipped_fini(struct skipped *s);
/* Records the group's offset in a partition, unless an earlier call has. */
void skipped_set_start(struct skipped *s, struct str topic, int32_t partition, int64_t offset);
/* "orders-0@10, orders-1@7", sorted. A long list ends with the number of the others. */
const char *skipped_starts_text(const struct skipped *s, struct arena *a);

#endif
