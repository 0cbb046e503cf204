/* The lists of topics and partitions in requests. Clients may name one twice: Kafka makes maps of
 * such lists, so that each is dealt with, and answered, once.
 *
 *	static const struct topic_list list = {
 *		TOPIC_LIST(struct delete_records_request_topic, name, partitions),
 *		.id = TOPIC_LIST_NONE,
 *		.partition_size = sizeof(struct delete_records_request_partition)};
 *	if (!topic_list_take(r, &list, body->topics, &body->topics_count))
 *		return; */
#ifndef KAVKA_BROKER_REQUEST_TOPIC_LIST_H
#define KAVKA_BROKER_REQUEST_TOPIC_LIST_H

#include "request/request.h"

#include <stddef.h>
#include <stdint.h>

#define TOPIC_LIST_NONE SIZE_MAX
#define TOPIC_LIST(type, name_field, partitions_field) \
	.topic_size = sizeof(type), .name = offsetof(type, name_field), \
	.partitions = offsetof(type, partitions_field), \
	.count = offsetof(type, partitions_field##_count)

/* Where things are in the structs of a request. */
struct topic_list {
	size_t topic_size;
	size_t name, id;          /* struct str, struct uuid; or TOPIC_LIST_NONE */
	size_t partitions, count; /* array and int32_t; or TOPIC_LIST_NONE */
	size_t partition_size;
	size_t index; /* int32_t */
	/* The order of partitions counts: a topic stays in all places where it is named, unless one
	 * of its partitions is named twice. */
	bool is_ordered;
	void (*twice)(void *partition); /* told of one that was named twice; NULL: nobody */
};

/* Afterwards each topic and each partition of a topic is there once: where it stood first, as it
 * was described last. */
void topic_list_unite(const struct topic_list *l, struct arena *arena, void *topics,
		      int32_t *topic_count);
/* The same for a request, unless it names too many: request_is_too_long(). */
bool topic_list_take(struct request *r, const struct topic_list *l, void *topics,
		     int32_t *topic_count);
/* A plain list of names: each stays where it stood first. */
void name_list_unite(struct arena *arena, struct str *names, int32_t *count);

#endif
