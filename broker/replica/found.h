/* Which logs lie in the log directories when the broker starts, and where a replica's log goes.
 *
 * found_scan() looks through all directories once, for the first metadata image. It sets aside what
 * belongs to no partition of this node and ends what was left of a move. Of two logs of one
 * partition the one with more records is the replica. A directory that cannot be looked through is
 * offline from then on, so that nobody takes its partitions for new ones.
 *
 * It goes by names. What set->found has is forgotten when its log is opened: only then anybody
 * looks into the directory, and may find that it is of an earlier topic. */
#ifndef KAVKA_BROKER_REPLICA_FOUND_H
#define KAVKA_BROKER_REPLICA_FOUND_H

#include "replica/replica_int.h"

/* Fills set->found with this shard's partitions. Fails only for a shortage (log_is_shortage), which
 * leaves set->found incomplete. `shortage` must be zeroed. */
MUST_USE int found_scan(struct replica_set *set, const struct image *image, struct err *shortage);
void found_free(struct replica_set *set);
/* All are open: what the checkpoint files said is not needed any more. */
void found_end(struct replica_set *set);

bool found_has(const struct replica_set *set, struct uuid topic_id, int32_t index);
void found_forget(struct replica_set *set, const struct partition *p);
/* The name of the future log that was found in place of the log of `p`, or NULL. Valid until
 * found_forget(). */
const char *found_future(const struct partition *p);
/* The directory of `p` is another topic's. */
void found_set_aside(const struct partition *p);
/* Has everything opened that a crash left in that directory: only then it is clean. False: not all
 * could be. */
bool found_recover(struct replica_set *set, unsigned dir);
/* What the checkpoint files said of a partition at the start. */
void found_options(const struct replica_set *set, const struct log_dir *dir, struct str topic,
		   struct partition_key key, struct log_options *out);
/* As replica_set_report(): that still holds. */
void found_report(const struct replica_set *set,
		  void (*line)(void *ctx, const struct replica_report *report), void *ctx);

/* Where the records of a replica ended that is in no directory at the start, or only as an
 * unfinished copy, as far as is known; 0: none are missing. */
int64_t found_missing_end(const struct partition *p, const struct image_partition *from);

/* What replica_set_prefer_dir() was told, which is forgotten; -1: nothing. */
int found_take_preferred(struct replica_set *set, struct str topic, int32_t index);
/* The directory of the log of `p`: where it was found (*is_there), or else where a new one goes, if
 * possible none that is cordoned. -1: nowhere, as its log may be in a directory that is offline. */
int found_place(const struct image *image, const struct partition *p,
		const struct image_partition *from, bool *is_there);

#endif
