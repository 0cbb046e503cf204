/* The offsets at which a group began to read, to which it must be reset to receive the same records
 * again. A zeroed struct is empty. */
#ifndef KAVKA_CMD_CLI_RECORDS_STARTS_H
#define KAVKA_CMD_CLI_RECORDS_STARTS_H

#include "base/buf.h"
#include "base/map.h"

struct starts {
	struct map starts;
};

void starts_fini(struct starts *s);
/* Records the group's offset in a partition, unless an earlier call has. */
void starts_add(struct starts *s, struct str topic, int32_t partition, int64_t offset);
bool starts_has(const struct starts *s, struct str topic, int32_t partition);

#endif
