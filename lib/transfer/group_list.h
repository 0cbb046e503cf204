/* Lists the groups of a cluster. Results are in `arena`. */
#ifndef KAVKA_TRANSFER_GROUP_LIST_H
#define KAVKA_TRANSFER_GROUP_LIST_H

#include "client/admin/admin_group.h"
#include "transfer/transfer.h"

struct listed_group {
	struct str name;
	bool has_members, is_share;
};

struct group_list {
	struct listed_group *items; /* sorted by name */
	size_t count;
};

/* Queries every broker once, and adds the groups that `list` lacks. */
MUST_USE int group_list_add(struct group_list *list, struct client *client, struct arena *arena,
			    struct err *err);
/* All groups, also those whose coordinator is being elected or moves meanwhile. */
MUST_USE int group_list_read(struct group_list *out, struct client *client, struct arena *arena,
			     struct err *err);
/* Apache's broker reports itself as a leader before it has opened its logs, which can take seconds,
 * and meanwhile lists no groups, without an error. Waits until the `partition_count` partitions of
 * the offsets topic list their offsets. */
MUST_USE int group_list_await_logs(struct client *client, size_t partition_count,
				   struct arena *arena, struct err *err);
/* For reading a group's offsets. */
static inline struct group_view group_view_of(struct str name, bool is_share)
{
	return (struct group_view){.id = name, .type = is_share ? GROUP_SHARE : GROUP_UNKNOWN};
}
/* Checks the offsets that admin_groups_read() gave. Fails for an error of the group, unless it does
 * not exist, and for one in any partition or, with `only`, in one of its source's. */
MUST_USE int group_offsets_check(const struct group_view *group, const struct transfer *only,
				 struct err *err);

#endif
