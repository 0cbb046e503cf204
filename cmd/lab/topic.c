/* The topics that a lab creates itself. */
#include "cmd/lab/lab_int.h"

#include "client/topics.h"

int lab_topic_create(struct client *client, const char *name, int32_t partition_count,
		     struct err *err)
{
	const struct create_topics_request_creatable_topic topic = {
		.name = str_of(name), .num_partitions = partition_count, .replication_factor = -1};

	return client_ensure_topic(client, &topic, err);
}
