/* Creating topics. A partition count or replication factor of -1 is the cluster's default. */
#ifndef KAVKA_CLIENT_ADMIN_TOPICS_H
#define KAVKA_CLIENT_ADMIN_TOPICS_H

#include "client/client.h"

/* Sends one CreateTopics request and waits. The response is in `arena` and has the outcome of each
 * topic, in no particular order. After a lost response the request is repeated, so
 * TOPIC_ALREADY_EXISTS may be its own work. */
MUST_USE int client_create_topics(struct client *c,
				  const struct create_topics_request_creatable_topic *topics,
				  size_t count, bool validates_only, struct arena *arena,
				  struct create_topics_response **out, struct err *err);
/* Its call, which borrows the topics. Afterwards, `was_sent` tells whether a response was lost. */
struct call client_create_topics_call(struct client *c,
				      const struct create_topics_request_creatable_topic *topics,
				      size_t count, bool validates_only, struct arena *arena);

/* A request with `count` topics to fill in, for callers with their own timeout or scheduling. */
struct create_topics_request *client_create_topics_request(struct arena *arena, size_t count,
							   bool validates_only);

/* Creates one topic. 0 also if it exists, whatever its partitions and configs; else E_KAFKA or the
 * error of a call. */
MUST_USE int client_ensure_topic(struct client *c,
				 const struct create_topics_request_creatable_topic *topic,
				 struct err *err);

#endif
