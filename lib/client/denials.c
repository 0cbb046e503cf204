#include "client/denials.h"

#include "base/mem.h"
#include "base/text_list.h"
#include "client/client.h"
#include "client/coord.h"

#include <stdio.h>
#include <stdlib.h>

#define DENIALS_MAX 3       /* for each kind of resource: they share one line */
#define DENIAL_TEXT_MAX 384 /* the longest topic name, and the words around it */

enum kind { TOPIC, GROUP, TXN, CLUSTER, KIND_COUNT };

static const struct {
	int error;
	const char *noun;
	const char *name_fields[5];
} kinds[KIND_COUNT] = {
	[TOPIC] = {KERR_TOPIC_AUTHORIZATION_FAILED,
		   "topic",
		   {"Name", "Topic", "TopicName", "ResourceName"}},
	[GROUP] = {KERR_GROUP_AUTHORIZATION_FAILED, "group", {"GroupId", "Key", "ResourceName"}},
	[TXN] = {KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
		 "transactional id",
		 {"TransactionalId", "Key"}},
	[CLUSTER] = {KERR_CLUSTER_AUTHORIZATION_FAILED, "cluster", {NULL}},
};

struct denial {
	char text[DENIAL_TEXT_MAX];
};

struct denials {
	struct denial items[DENIALS_MAX]; /* a ring */
	size_t count;                     /* including those that were overwritten */
};

/* A struct of a response. The outermost scope is the request. */
struct scope {
	const struct wire_struct *type;
	const void *data;
	const struct scope *outer;
};

static _Thread_local struct denials *recorded; /* by kind */
static _Thread_local unsigned probe_depth;

void denials_start(void)
{
	free(recorded);
	recorded = xcalloc(KIND_COUNT, sizeof(*recorded));
}

void denials_begin_probe(void)
{
	probe_depth++;
}

void denials_end_probe(void)
{
	assert(probe_depth > 0);
	probe_depth--;
}

static enum kind kind_of(int kafka_error)
{
	enum kind kind = TOPIC;

	while (kind < KIND_COUNT && kinds[kind].error != kafka_error)
		kind++;
	return kind;
}

bool denials_covers(int kafka_error)
{
	return kind_of(kafka_error) < KIND_COUNT;
}

/* A lookup needs only Describe, but granting that would just lead to the next denial. */
static const char *lookup_operations(const struct call *call, enum kind kind)
{
	/* A producer or consumer may also inspect groups that it neither joins nor commits to. */
	if (call->api_key == API_FIND_COORDINATOR && !coord_is_routing(call))
		return "Describe";
	switch (client_config_role(client_config_of(call->client))) {
	case CLIENT_PRODUCER: return kind == GROUP ? "Describe and Read" : "Describe and Write";
	case CLIENT_CONSUMER: return "Describe and Read";
	default: return "Describe";
	}
}

/* NULL for the APIs between nodes, and for an idempotent producer, whose error has the details. */
static const char *operations(const struct call *call, enum kind kind)
{
	switch (call->api_key) {
	case API_METADATA:
	case API_FIND_COORDINATOR: return lookup_operations(call, kind);
	case API_CONSUMER_GROUP_DESCRIBE:
	case API_DESCRIBE_ACLS:
	case API_DESCRIBE_GROUPS:
	case API_DESCRIBE_LOG_DIRS:
	case API_DESCRIBE_QUORUM:
	case API_DESCRIBE_SHARE_GROUP_OFFSETS:
	case API_DESCRIBE_TOPIC_PARTITIONS:
	case API_DESCRIBE_TRANSACTIONS:
	case API_DESCRIBE_USER_SCRAM_CREDENTIALS:
	case API_LIST_OFFSETS:
	case API_LIST_PARTITION_REASSIGNMENTS:
	case API_OFFSET_FETCH:
	case API_OFFSET_FOR_LEADER_EPOCH:
	case API_SHARE_GROUP_DESCRIBE:
	case API_STREAMS_GROUP_DESCRIBE: return "Describe";
	case API_ALTER_SHARE_GROUP_OFFSETS:
	case API_DESCRIBE_PRODUCERS:
	case API_HEARTBEAT:
	case API_JOIN_GROUP:
	case API_LEAVE_GROUP:
	case API_OFFSET_COMMIT:
	case API_SHARE_ACKNOWLEDGE:
	case API_SHARE_FETCH:
	case API_SYNC_GROUP: return "Read";
	case API_FETCH: return kind == TOPIC ? "Read" : "ClusterAction";
	case API_CONSUMER_GROUP_HEARTBEAT:
	case API_SHARE_GROUP_HEARTBEAT:
	case API_STREAMS_GROUP_HEARTBEAT: return kind == GROUP ? "Read" : "Describe";
	case API_ADD_PARTITIONS_TO_TXN:
	case API_END_TXN:
	case API_PRODUCE: return "Write";
	case API_ADD_OFFSETS_TO_TXN:
	case API_TXN_OFFSET_COMMIT: return kind == TXN ? "Write" : "Read";
	case API_INIT_PRODUCER_ID: return kind == TXN ? "Write" : NULL;
	case API_CREATE_TOPICS: return "Create";
	case API_DELETE_GROUPS:
	case API_DELETE_RECORDS:
	case API_DELETE_TOPICS: return "Delete";
	case API_DELETE_SHARE_GROUP_OFFSETS:
	case API_OFFSET_DELETE: return kind == GROUP ? "Delete" : "Read";
	case API_ADD_RAFT_VOTER:
	case API_ALTER_PARTITION_REASSIGNMENTS:
	case API_ALTER_REPLICA_LOG_DIRS:
	case API_ALTER_USER_SCRAM_CREDENTIALS:
	case API_CREATE_ACLS:
	case API_CREATE_PARTITIONS:
	case API_DELETE_ACLS:
	case API_DESCRIBE_CLUSTER:
	case API_ELECT_LEADERS:
	case API_REMOVE_RAFT_VOTER:
	case API_UNREGISTER_BROKER:
	case API_UNREGISTER_CONTROLLER:
	case API_UPDATE_FEATURES:
	case API_WRITE_TXN_MARKERS: return "Alter";
	case API_DESCRIBE_CLIENT_QUOTAS:
	case API_DESCRIBE_CONFIGS:
	case API_LIST_CONFIG_RESOURCES: return "DescribeConfigs";
	case API_ALTER_CLIENT_QUOTAS:
	case API_ALTER_CONFIGS:
	case API_INCREMENTAL_ALTER_CONFIGS: return "AlterConfigs";
	default: return NULL;
	}
}

/* Empty unless the field names a resource of this kind. */
static struct str field_name(const struct call *call, const struct wire_field *f, const void *value,
			     enum kind kind)
{
	if (f->flags & WIRE_ARRAY)
		return STR_NULL;
	if (kind == TOPIC && f->type == WIRE_UUID) {
		const struct client_topic *topic =
			client_topic_by_id(call->client, *(const struct uuid *)value);

		return topic ? topic->name : STR_NULL;
	}
	for (const char *const *name = kinds[kind].name_fields; *name; name++)
		if (f->type == WIRE_STRING && strcmp(f->name, *name) == 0)
			return *(const struct str *)value;
	return STR_NULL;
}

static struct str resource_name(const struct call *call, const struct scope *s, enum kind kind)
{
	for (; s && s->data; s = s->outer) {
		for (unsigned i = 0; i < s->type->field_count; i++) {
			const struct wire_field *f = &s->type->fields[i];
			struct str name = field_name(call, f, wire_at(f, s->data), kind);

			if (name.len > 0)
				return name;
		}
	}
	return STR_NULL;
}

/* Listings of groups add this topic to the client's metadata, to detect offline coordinators. That
 * request is shared and may outlast the listing, so it cannot be marked as a probe. */
static bool is_coordinator_check(const struct call *call, struct str name)
{
	return call->api_key == API_METADATA && str_is(name, "__consumer_offsets") &&
	       client_config_role(client_config_of(call->client)) == CLIENT_ADMIN;
}

static void denials_add(const struct call *call, const struct scope *s, enum kind kind)
{
	const struct metadata_request *lookup = call->request;
	bool may_create = call->api_key == API_METADATA && lookup->allow_auto_topic_creation;
	const char *needed = operations(call, kind);
	struct str name = resource_name(call, s, kind);
	struct denials *list = &recorded[kind];
	struct denial denial;

	if (!needed || is_coordinator_check(call, name))
		return;
	if (name.len > 0)
		snprintf(denial.text, sizeof(denial.text), "%s on %s '%.*s'%s", needed,
			 kinds[kind].noun, STR(name),
			 may_create ? " (or Create, if it does not exist)" : "");
	else
		snprintf(denial.text, sizeof(denial.text), "%s on %s %s", needed,
			 kind == CLUSTER ? "the" : "a", kinds[kind].noun);
	for (size_t i = 0; i < DENIALS_MAX; i++)
		if (strcmp(list->items[i].text, denial.text) == 0)
			return;
	list->items[list->count++ % DENIALS_MAX] = denial;
}

static void denials_scan(const struct call *call, const struct scope *s)
{
	for (unsigned i = 0; i < s->type->field_count; i++) {
		const struct wire_field *f = &s->type->fields[i];
		const void *value = wire_at(f, s->data);

		if (f->type == WIRE_STRUCT && f->flags & WIRE_ARRAY) {
			const char *item = *(const char *const *)value;

			for (int32_t n = wire_count(f, s->data); n > 0; n--, item += f->child->size)
				denials_scan(call, &(struct scope){f->child, item, s});
		} else if (f->type == WIRE_INT16 && !(f->flags & WIRE_ARRAY)) {
			enum kind kind = kind_of(*(const int16_t *)value);

			/* CreateTopics succeeds in spite of its TopicConfigErrorCode. */
			if (kind < KIND_COUNT && strstr(f->name, "ErrorCode") &&
			    strcmp(f->name, "TopicConfigErrorCode") != 0)
				denials_add(call, s, kind);
		}
	}
}

void denials_record(const struct call *call)
{
	if (!recorded || call->is_probe || probe_depth > 0)
		return;

	const struct scope request = {api_by_key(call->api_key)->request->body, call->request,
				      NULL};
	const struct scope response = {api_by_key(call->api_key)->response->body, call->response,
				       &request};

	denials_scan(call, &response);
}

const char *denials_text(struct arena *arena, int kafka_error)
{
	struct text_list texts = text_list_of(arena, "; ");
	bool has_more = false;

	for (enum kind kind = TOPIC; recorded && kind < KIND_COUNT; kind++) {
		const struct denials *list = &recorded[kind];
		size_t first = list->count - MIN(list->count, (size_t)DENIALS_MAX);

		if (kafka_error && kafka_error != kinds[kind].error)
			continue;
		for (size_t i = first; i < list->count; i++)
			text_list_add(&texts, "%s", list->items[i % DENIALS_MAX].text);
		has_more |= first > 0;
	}
	if (has_more)
		text_list_add(&texts, "and more");
	return texts.count > 0 ? texts.text : NULL;
}
