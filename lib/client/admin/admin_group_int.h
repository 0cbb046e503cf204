/* The requests of the group reader (admin_group.c) behind one interface: each takes a list of group
 * ids, and its response has an entry for each. */
#ifndef KAVKA_CLIENT_ADMIN_ADMIN_GROUP_INT_H
#define KAVKA_CLIENT_ADMIN_ADMIN_GROUP_INT_H

#include "client/admin/admin_group.h"

/* The descriptions are in order of precedence: DescribeGroups may call a consumer group Dead. */
enum group_step {
	STEP_COORDINATOR,
	STEP_CONSUMER,
	STEP_CLASSIC,
	STEP_SHARE,
	STEP_STREAMS,
	STEP_OFFSETS,
	STEP_SHARE_OFFSETS,
	STEP_COUNT,
};

struct group_request {
	const struct group_query *query;
	struct str *ids;
	int32_t count;
	int16_t version;
};

struct group_entry {
	struct str id; /* empty in versions that take a single group */
	int16_t error_code;
	struct str error_message;
	const void *body; /* as in the newest version */
};

struct group_api {
	int16_t key;
	const void *(*request)(struct arena *a, const struct group_request *q);
	/* False beyond the last entry. */
	bool (*entry)(struct arena *a, const void *response, int16_t version, int32_t index,
		      struct group_entry *out);
	enum group_type describes;
	int16_t version_min, version_max;
	int16_t batch_version; /* the first that takes several groups */
};

extern const struct group_api group_apis[STEP_COUNT];

#endif
