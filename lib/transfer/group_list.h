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

struct listing_check {
	/* Groups that existed earlier, in any order. One stays unlisted only if its coordinator has
	 * responded. */
	const struct transfer_group *known;
	size_t known_count;

	/* results */
	size_t partition_count; /* of GROUP_OFFSETS_TOPIC; 0: it is missing or hidden */
	bool is_unchecked;      /* ACLs leave no way to tell whether a coordinator is missing */
};

/* Waits for all coordinators, and adds the groups that the result of admin_groups_list() lacks.
 * Denied requests are no error. After an error, `listing` has the groups that it had. */
MUST_USE int group_listing_complete(struct group_listing *listing, struct listing_check *check,
				    struct client *client, struct arena *arena, struct err *err);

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
