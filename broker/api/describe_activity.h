/* kavka's extension of DescribeCluster: see wire/activity.h. */
#ifndef KAVKA_BROKER_API_DESCRIBE_ACTIVITY_H
#define KAVKA_BROKER_API_DESCRIBE_ACTIVITY_H

#include "request/request.h"

/* Sets the response's Activity, and holds the request until all shards have contributed. */
void describe_activity(struct request *r);
/* Encodes the tables as the response's Activity. */
void activity_respond(struct request *r, const struct node_activity *activity);

#endif
