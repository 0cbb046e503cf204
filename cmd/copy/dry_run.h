/* --dry-run: reads records without the group, and gives them to copy_batch() as a run does. That
 * stops short of sending them, of registering a schema and of starting the command of --pipe. */
#ifndef KAVKA_CMD_COPY_DRY_RUN_H
#define KAVKA_CMD_COPY_DRY_RUN_H

#include "base/err.h"

struct copying;

/* After checkpoint_preview(), whose counts it leaves as they are. It reads the first records if
 * anything could fail on them. With options.to_origin it reads and counts all. */
MUST_USE int dry_run_read(struct copying *c, struct err *err);

#endif
