/* What a request asks of a coordinator: taken to the shard of the partition that a group or a
 * transaction belongs to, and back. */
#ifndef KAVKA_BROKER_REQUEST_COORDINATOR_REQUEST_H
#define KAVKA_BROKER_REQUEST_COORDINATOR_REQUEST_H

#include "coordinator/coordinator.h"
#include "request/request.h"

/* Groups that one request may name; others are refused: each takes a few kilobytes on its way. */
#define REQUEST_GROUPS_MAX 100000

/* As FindCoordinator numbers them. */
enum coordinator_type { COORDINATOR_GROUP = 0, COORDINATOR_TRANSACTION = 1, COORDINATOR_SHARE = 2 };

/* Where each type keeps its records. */
extern const char *const coordinator_topics[];

/* request_is_too_long() for a request that names `id_count` groups or transactional ids, which are
 * among its `name_count` names. */
bool request_has_too_many_ids(struct request *r, size_t id_count, size_t name_count);

/* `id` is the group's, the transactional id, or share_state_key(). `run` is an operation of that
 * coordinator, `call` is in its struct, in the request's arena. When it is done, `finish` (NULL:
 * nothing to do) runs on the connection's shard. The request is held until it has returned. */
void coordinator_request(struct request *r, enum coordinator_type type, struct str id,
			 coordinator_operation run, struct coordinator_call *call,
			 void (*finish)(struct request *r, struct coordinator_call *call));

/* A group whose members have topics that the client may not describe is not described: its
 * description becomes TOPIC_AUTHORIZATION_FAILED. group_admin.c */
void group_hide_topics(const struct request *r,
		       struct consumer_group_describe_response_described_group *group);

/* Is the consumer protocol finalized in the cluster, and not switched off here? */
bool request_may_use_consumer_groups(const struct request *r);

/* What the coordinators of one shard have: an array of `count` items, in `arena`. */
struct coordinator_items {
	struct arena *arena;
	enum kafka_error error;
	void *items;
	size_t count;
};

/* Every shard has some: `there` runs on each, `finish` on the connection's, once, with all of them
 * in one array, or with an error. `body` is the decoded request. */
void coordinator_list(struct request *r, size_t item_bytes,
		      void (*there)(struct shard *on, const void *body,
				    struct coordinator_items *out),
		      void (*finish)(struct request *r, const struct coordinator_items *all));

#endif
