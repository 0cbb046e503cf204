/* The disk reserve: free space that records may not take, so that the metadata log, checkpoints and
 * coordinators keep working on a full disk. Its size is log_pool_options.spare_bytes, and at most a
 * twentieth of the disk.
 *
 *	rc = disk_reserve_claim(segment, use, len);
 *	rc = env_write(...);
 *	disk_reserve_release(len);		// whether or not the write succeeded
 *
 * Claims are counted for the whole process, so the reserve holds for any number of logs and
 * threads, and for log directories that share a file system.
 * Thread: the one that owns the segment's log. */
#ifndef KAVKA_BROKER_LOG_DISK_RESERVE_H
#define KAVKA_BROKER_LOG_DISK_RESERVE_H

#include "log/log_int.h"

/* In the order in which they are refused as the disk fills. */
enum disk_use {
	DISK_USE_PREALLOCATION,
	DISK_USE_RECORDS,     /* from producers, or copied to a future log */
	DISK_USE_REPLICATION, /* records that a leader has already accepted */
	DISK_USE_COMPACTION,  /* temporary, and frees space in the end */
	DISK_USE_COORDINATOR, /* internal topics and transaction markers */
};

/* Claims space for `len` bytes on the segment's disk. -ENOSPC, or -errno if the segment cannot be
 * opened; then there is nothing to release. */
MUST_USE int disk_reserve_claim(struct segment *s, enum disk_use use, size_t len);
void disk_reserve_release(size_t len);

#endif
