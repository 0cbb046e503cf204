/* Topics: created, deleted, grown. */
#include "controller/controller_int.h"

#include "base/fault.h"
#include "base/java_string.h"
#include "base/os/libc.h"
#include "base/say.h"
#include "metadata/tombstone.h"
#include "wire/errors.h"

#include <stdio.h>
#include <stdlib.h>

#define SAY_PLACE "broker/controller"
#define TOPIC_NAME_MAX 249

/* ---- Names ----------------------------------------------------------------------------------- */

static bool name_has_only_legal(struct str name)
{
	for (size_t i = 0; i < name.len; i++) {
		char c = name.data[i];

		if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
		      c == '.' || c == '_' || c == '-'))
			return false;
	}
	return true;
}

struct refusal topic_check_name(struct controller_op *op, struct str name)
{
	if (name.len == 0)
		return REFUSED(KERR_INVALID_TOPIC_EXCEPTION,
			       "Topic name is invalid: the empty string is not allowed");
	if (str_is(name, ".") || str_is(name, ".."))
		return REFUSED(KERR_INVALID_TOPIC_EXCEPTION,
			       "Topic name is invalid: '%.*s' is not allowed", STR(name));
	if (name.len > TOPIC_NAME_MAX)
		return REFUSED(KERR_INVALID_TOPIC_EXCEPTION,
			       "Topic name is invalid: the length of '%.*s' is longer than the max "
			       "allowed length %d",
			       STR(name), TOPIC_NAME_MAX);
	if (!name_has_only_legal(name))
		return REFUSED(
			KERR_INVALID_TOPIC_EXCEPTION,
			"Topic name is invalid: '%.*s' contains one or more characters other "
			"than ASCII alphanumerics, '.', '_' and '-'",
			STR(name));
	return ACCEPTED;
}

/* What a request names, each name once, and the names that metrics of old could not tell from it:
 * to them '.' is '_'. */
struct new_name {
	struct named *name;
	struct named *unified; /* NULL: it has neither of the two */
};

/* Takes names that are too long for a topic as they are: none of a topic is like them. */
static struct str unify(struct str name, char unified[TOPIC_NAME_MAX])
{
	if (name.len > TOPIC_NAME_MAX)
		return name;
	for (size_t i = 0; i < name.len; i++)
		unified[i] = name.data[i] == '.' ? '_' : name.data[i];
	return (struct str){unified, name.len};
}

static bool can_collide(struct str name)
{
	return name.len && (memchr(name.data, '.', name.len) || memchr(name.data, '_', name.len));
}

/* Looks once at each name of the request and, if need be, once at each topic. */
static void count_names(struct change *ch, const struct create_topics_request *r,
			struct new_name *names)
{
	char unified[TOPIC_NAME_MAX];
	struct map by_name, by_unified;

	map_init(&by_name);
	map_init(&by_unified);
	for (int32_t i = 0; i < r->topics_count; i++) {
		struct str name = r->topics[i].name, key;

		names[i].name = named_count(&by_name, ch->arena, name.data, name.len);
		if (!can_collide(name))
			continue;
		key = str_dup(ch->arena, unify(name, unified));
		names[i].unified = named_count(&by_unified, ch->arena, key.data, key.len);
	}
	for (const struct image_topic *t = image_topic_next(uncommitted(ch), STR_NULL);
	     t && by_unified.count; t = image_topic_next(uncommitted(ch), t->name)) {
		struct map_node *found;

		if (!can_collide(t->name))
			continue;
		found = map_get(&by_unified, unify(t->name, unified).data, t->name.len);
		if (found)
			CONTAINER_OF(found, struct named, node)->state =
				arena_strndup(ch->arena, t->name.data, t->name.len);
	}
	map_fini(&by_name);
	map_fini(&by_unified);
}

static struct refusal check_new_name(struct change *ch, struct controller_op *op, struct str name,
				     const struct new_name *counted)
{
	struct refusal refusal = topic_check_name(op, name);

	if (refusal.error)
		return refusal;
	if (image_topic_by_name(uncommitted(ch), name))
		return REFUSED(KERR_TOPIC_ALREADY_EXISTS, "Topic '%.*s' already exists.",
			       STR(name));
	if (counted->unified && counted->unified->state)
		return REFUSED(KERR_INVALID_TOPIC_EXCEPTION,
			       "Topic '%.*s' collides with existing topic: %s", STR(name),
			       (const char *)counted->unified->state);
	return ACCEPTED;
}

/* ---- Replicas -------------------------------------------------------------------------------- */

/* Partitions that come and go count for the client's controller_mutation_rate. */
static struct refusal charge(struct controller_op *op, int32_t partitions)
{
	if (!op->charge || op->charge(op, partitions))
		return ACCEPTED;
	return REFUSED(KERR_THROTTLING_QUOTA_EXCEEDED, "The throttling quota has been exceeded.");
}

static int64_t prefix_partition_count(const struct image *image, struct str prefix)
{
	int64_t count = 0;

	for (const struct image_topic *t = image_topic_from(image, prefix);
	     t && str_eq((struct str){t->name.data, MIN(t->name.len, prefix.len)}, prefix);
	     t = image_topic_next(image, t->name))
		count += t->partition_count;
	return count;
}

/* Every prefix of the name in kavka.max.partitions.per.prefix must have room for `added` more. The
 * coordinators' topics are exempt, since the whole cluster needs them. */
static struct refusal check_prefix_limits(struct change *ch, struct controller_op *op,
					  struct str name, int32_t added)
{
	const char *at = config_str(ch->c->config, CONFIG_KAVKA_MAX_PARTITIONS_PER_PREFIX);

	for (size_t len; at && *at && !topic_is_internal(name); at += len + (at[len] == ',')) {
		const char *colon;
		struct str prefix;
		long long limit, count;

		len = strcspn(at, ",");
		colon = memrchr(at, ':', len);
		if (!colon)
			continue;
		prefix = java_trim((struct str){at, (size_t)(colon - at)});
		if (!str_eq((struct str){name.data, MIN(name.len, prefix.len)}, prefix))
			continue;
		limit = strtoll(colon + 1, NULL, 10);
		count = prefix_partition_count(uncommitted(ch), prefix);
		if (count + added > limit)
			return REFUSED(KERR_POLICY_VIOLATION,
				       "Topics that begin with '%.*s' are limited to %lld "
				       "partition(s) in total, and already have %lld.",
				       STR(prefix), limit, count);
	}
	return ACCEPTED;
}

/* A new partition: in sync are the replicas that are there, the first of them leads. */
static bool partition_record_of(struct change *ch, struct uuid topic_id, int32_t index,
				const int32_t *ids, int32_t count, struct partition_record *r)
{
	struct uuid *dirs = arena_array(ch->arena, (size_t)count, sizeof(*dirs));

	WIRE_INIT(partition_record, r);
	r->partition_id = index;
	r->topic_id = topic_id;
	r->replicas = (int32_t *)(uintptr_t)ids;
	r->replicas_count = count;
	r->isr = arena_array(ch->arena, (size_t)count, sizeof(*r->isr));
	for (int32_t i = 0; i < count; i++) {
		if (image_broker_is_active(image_broker(uncommitted(ch), ids[i])))
			r->isr[r->isr_count++] = ids[i];
		dirs[i] = broker_new_dir(uncommitted(ch), ids[i]);
	}
	if (metadata_has_directories(metadata_version(ch))) {
		r->directories = dirs;
		r->directories_count = count;
	}
	r->leader = r->isr_count ? r->isr[0] : NO_LEADER;
	r->leader_epoch = 0;
	r->partition_epoch = 0;
	partition_check((struct node_list){ids, (uint32_t)count},
			(struct node_list){r->isr, (uint32_t)r->isr_count}, r->leader);
	return r->isr_count > 0;
}

/* ---- CreateTopics ---------------------------------------------------------------------------- */

/* A topic about to be: its partitions one after the other, `factor` replicas each. */
struct new_topic {
	const struct create_topics_request_creatable_topic *request;
	struct config_entry *configs;
	size_t config_count;
	int32_t *replicas;
	int32_t partition_count, factor;
};

static struct refusal topic_configs(struct change *ch, struct controller_op *op,
				    struct new_topic *t)
{
	const struct create_topics_request_creatable_topic *r = t->request;
	struct out nulls;
	struct err err = {0};
	struct refusal refusal = ACCEPTED;
	int rc;

	t->config_count = r->configs_count > 0 ? (size_t)r->configs_count : 0;
	t->configs = arena_array(ch->arena, t->config_count + 1, sizeof(*t->configs));
	out_init(&nulls, 65536);
	for (size_t i = 0; i < t->config_count; i++) {
		t->configs[i].name = r->configs[i].name;
		t->configs[i].value = config_normal(CONFIG_RESOURCE_TOPIC, r->configs[i].name,
						    r->configs[i].value, ch->arena);
		if (str_is_null(r->configs[i].value))
			out_printf(&nulls, "%s%.*s", nulls.len ? "," : "", STR(r->configs[i].name));
	}
	if (nulls.len) {
		refusal = REFUSED(KERR_INVALID_CONFIG,
				  "Null value not supported for topic configs: %.*s",
				  (int)nulls.len, (const char *)nulls.data);
	} else {
		rc = config_check_topic(ch->c->config, t->configs, t->config_count, &err);
		if (rc < 0)
			refusal = REFUSED(KERR_INVALID_CONFIG, "%s", err_message(&err));
	}
	out_fini(&nulls);
	return refusal;
}

static struct refusal
manual_partition(struct change *ch, struct controller_op *op, struct new_topic *t,
		 const struct create_topics_request_creatable_replica_assignment *a,
		 struct map *indexes)
{
	int32_t index = a->partition_index;
	struct refusal refusal;

	if (named_count(indexes, ch->arena, &a->partition_index, sizeof(index))->count > 1)
		return REFUSED(KERR_INVALID_REPLICA_ASSIGNMENT,
			       "Found multiple manual partition assignments for partition %d",
			       index);
	refusal = placement_check(ch, op, a->broker_ids, a->broker_ids_count, t->factor);
	if (refusal.error)
		return refusal;
	if (index < 0 || index >= t->partition_count)
		return REFUSED(KERR_INVALID_REPLICA_ASSIGNMENT,
			       "partitions should be a consecutive 0-based integer sequence");
	memcpy(t->replicas + (size_t)index * (size_t)t->factor, a->broker_ids,
	       (size_t)t->factor * sizeof(*t->replicas));
	return ACCEPTED;
}

static struct refusal topic_manual(struct change *ch, struct controller_op *op, struct new_topic *t)
{
	const struct create_topics_request_creatable_topic *r = t->request;
	struct refusal refusal;
	struct map indexes;

	if (r->replication_factor != -1)
		return REFUSED(
			KERR_INVALID_REQUEST,
			"A manual partition assignment was specified, but replication factor "
			"was not set to -1.");
	if (r->num_partitions != -1)
		return REFUSED(
			KERR_INVALID_REQUEST,
			"A manual partition assignment was specified, but numPartitions was not "
			"set to -1.");
	t->partition_count = r->assignments_count;
	t->factor = r->assignments[0].broker_ids_count;
	refusal = placement_check(ch, op, r->assignments[0].broker_ids, t->factor, -1);
	if (refusal.error)
		return refusal;
	t->replicas = arena_array(ch->arena, (size_t)t->partition_count * (size_t)t->factor,
				  sizeof(*t->replicas));
	map_init(&indexes);
	for (int32_t i = 0; i < r->assignments_count && !refusal.error; i++)
		refusal = manual_partition(ch, op, t, &r->assignments[i], &indexes);
	map_fini(&indexes);
	return refusal;
}

static struct refusal topic_automatic(struct change *ch, struct controller_op *op,
				      struct new_topic *t)
{
	const struct create_topics_request_creatable_topic *r = t->request;
	struct err err = {0};

	if (r->replication_factor < -1 || r->replication_factor == 0)
		return REFUSED(KERR_INVALID_REPLICATION_FACTOR,
			       "Replication factor must be larger than 0, or -1 to use the default "
			       "value.");
	if (r->num_partitions < -1 || r->num_partitions == 0)
		return REFUSED(KERR_INVALID_PARTITIONS,
			       "Number of partitions was set to an invalid non-positive value.");
	t->factor = r->replication_factor == -1
			    ? config_i32(ch->c->config, CONFIG_DEFAULT_REPLICATION_FACTOR)
			    : r->replication_factor;
	t->partition_count = r->num_partitions == -1
				     ? config_i32(ch->c->config, CONFIG_NUM_PARTITIONS)
				     : r->num_partitions;
	if (placement_place(ch, t->partition_count, t->factor, &t->replicas, &err) < 0)
		return REFUSED(KERR_INVALID_REPLICATION_FACTOR,
			       "Unable to replicate the partition %d time(s): %s", t->factor,
			       err_message(&err));
	return ACCEPTED;
}

/* In order of names, each once: what AlterConfigs would have made of them. */
static void topic_write_configs(struct change *ch, const struct new_topic *t)
{
	for (size_t i = 0; i < t->config_count; i++) {
		struct config_record r;

		WIRE_INIT(config_record, &r);
		r.resource_type = CONFIG_RESOURCE_TOPIC;
		r.resource_name = t->request->name;
		r.name = t->configs[i].name;
		r.value = t->configs[i].value;
		change_add(ch, &config_record_desc, 0, &r);
	}
}

static struct refusal topic_write(struct change *ch, struct controller_op *op,
				  const struct new_topic *t, struct uuid id)
{
	struct partition_record *records =
		arena_array(ch->arena, (size_t)t->partition_count, sizeof(*records));
	struct refusal refusal;
	struct topic_record topic;

	for (int32_t i = 0; i < t->partition_count; i++)
		if (!partition_record_of(ch, id, i, t->replicas + (size_t)i * (size_t)t->factor,
					 t->factor, &records[i])) {
			if (t->request->assignments_count > 0)
				return REFUSED(KERR_INVALID_REPLICA_ASSIGNMENT,
					       "All brokers specified in the manual partition "
					       "assignment for partition %d are fenced or in "
					       "controlled shutdown.",
					       i);
			return REFUSED(
				KERR_INVALID_REPLICATION_FACTOR,
				"Unable to replicate the partition %d time(s): All brokers are "
				"currently fenced or in controlled shutdown.",
				t->factor);
		}
	refusal = check_prefix_limits(ch, op, t->request->name, t->partition_count);
	if (!refusal.error)
		refusal = charge(op, t->partition_count);
	if (refusal.error)
		return refusal;
	WIRE_INIT(topic_record, &topic);
	topic.name = t->request->name;
	topic.topic_id = id;
	change_add(ch, &topic_record_desc, 0, &topic);
	topic_write_configs(ch, t);
	for (int32_t i = 0; i < t->partition_count; i++)
		change_add(ch, &partition_record_desc,
			   partition_record_version(metadata_version(ch)), &records[i]);
	return ACCEPTED;
}

static void topic_describe(struct change *ch, const struct new_topic *t,
			   struct create_topics_response_creatable_topic_result *result)
{
	struct config_description *rows;
	size_t count = config_describe(ch->c->config, ch->arena, CONFIG_RESOURCE_TOPIC, t->configs,
				       t->config_count, &rows);

	result->num_partitions = t->partition_count;
	result->replication_factor = (int16_t)t->factor;
	result->configs =
		WIRE_ARRAY(ch->arena, create_topics_response_creatable_topic_configs, count);
	result->configs_count = (int32_t)count;
	for (size_t i = 0; i < count; i++) {
		result->configs[i].name = rows[i].name;
		result->configs[i].value = rows[i].value;
		result->configs[i].read_only = rows[i].read_only;
		result->configs[i].config_source = (int8_t)rows[i].source;
		result->configs[i].is_sensitive = rows[i].is_sensitive;
	}
}

static struct refusal create_topic(struct change *ch, struct controller_op *op,
				   const struct create_topics_request_creatable_topic *r,
				   const struct new_name *name,
				   struct create_topics_response_creatable_topic_result *result)
{
	struct new_topic t = {.request = r};
	struct refusal refusal = check_new_name(ch, op, r->name, name);

	if (!refusal.error)
		refusal = topic_configs(ch, op, &t);
	if (!refusal.error)
		refusal = r->assignments_count > 0 ? topic_manual(ch, op, &t)
						   : topic_automatic(ch, op, &t);
	result->topic_id = new_id(ch->c->env);
	if (!refusal.error)
		refusal = topic_write(ch, op, &t, result->topic_id);
	if (refusal.error)
		return refusal;
	topic_describe(ch, &t, result);
	if (name->unified)
		name->unified->state = arena_strndup(ch->arena, r->name.data, r->name.len);
	return ACCEPTED;
}

static int64_t request_partitions(const struct change *ch, const struct create_topics_request *r,
				  const struct new_name *names)
{
	int64_t total = 0;

	for (int32_t i = 0; i < r->topics_count; i++) {
		const struct create_topics_request_creatable_topic *t = &r->topics[i];

		if (names[i].name->count > 1)
			continue;
		if (t->assignments_count > 0)
			total += t->assignments_count;
		else if (t->num_partitions > 0)
			total += t->num_partitions;
		else if (t->num_partitions == -1)
			total += config_i32(ch->c->config, CONFIG_NUM_PARTITIONS);
	}
	return total;
}

void create_topics_fail(struct controller_op *op, enum kafka_error error, struct str text)
{
	const struct create_topics_request *r = op->request;
	struct create_topics_response *response = op->response;

	response->topics = WIRE_ARRAY(op->arena, create_topics_response_creatable_topic_result,
				      r->topics_count);
	response->topics_count = r->topics_count;
	for (int32_t i = 0; i < r->topics_count; i++) {
		response->topics[i].name = r->topics[i].name;
		response->topics[i].error_code = (int16_t)error;
		response->topics[i].error_message = text;
	}
}

static void create_answer(struct change *ch, struct controller_op *op,
			  const struct create_topics_request_creatable_topic *r,
			  const struct new_name *name)
{
	struct create_topics_response *response = op->response;
	struct create_topics_response_creatable_topic_result *result =
		&response->topics[response->topics_count++];
	struct refusal refusal;

	result->name = r->name;
	if (name->name->count > 1)
		refusal = REFUSED(KERR_INVALID_REQUEST, "Duplicate topic name.");
	else if (str_is(r->name, METADATA_TOPIC))
		refusal = REFUSED(KERR_INVALID_REQUEST,
				  "Creation of internal topic %s is prohibited.", METADATA_TOPIC);
	else
		refusal = create_topic(ch, op, r, name, result);
	result->error_code = (int16_t)refusal.error;
	result->error_message = refusal.text;
	if (refusal.error) {
		result->topic_id = (struct uuid){0};
	} else if (!((const struct create_topics_request *)op->request)->validate_only) {
		say_event("topic creation",
			  "topic %.*s created: %d partitions, replication factor %d",
			  STR(result->name), result->num_partitions, result->replication_factor);
	}
}

void create_topics_run(struct change *ch, struct controller_op *op)
{
	const struct create_topics_request *r = op->request;
	struct create_topics_response *response = op->response;
	struct new_name *names =
		arena_array(ch->arena, (size_t)r->topics_count + 1, sizeof(*names));

	count_names(ch, r, names);
	if (request_partitions(ch, r, names) > PARTITIONS_PER_REQUEST_MAX) {
		op->error = KERR_POLICY_VIOLATION;
		create_topics_fail(op, op->error,
				   STR_LIT("Excessively large number of partitions per request."));
		return;
	}
	response->topics = WIRE_ARRAY(op->arena, create_topics_response_creatable_topic_result,
				      r->topics_count);
	response->topics_count = 0;
	for (int32_t i = 0; i < r->topics_count && ch->rc == 0; i++)
		if (names[i].name->count == 1)
			create_answer(ch, op, &r->topics[i], &names[i]);
	for (int32_t i = 0; i < r->topics_count && ch->rc == 0; i++) {
		if (names[i].name->count == 1 || names[i].name->state)
			continue;
		names[i].name->state = names[i].name; /* has its answer */
		create_answer(ch, op, &r->topics[i], &names[i]);
	}
	ch->is_discarded = r->validate_only;
}

/* ---- DeleteTopics ---------------------------------------------------------------------------- */

/* Versions before 6 name topics in a list of their own. */
static int32_t deleted_count(const struct controller_op *op)
{
	const struct delete_topics_request *r = op->request;

	return op->version >= 6 ? r->topics_count : r->topic_names_count;
}

static struct delete_topics_request_delete_topic_state deleted_at(const struct controller_op *op,
								  int32_t i)
{
	const struct delete_topics_request *r = op->request;

	if (op->version >= 6)
		return r->topics[i];
	return (struct delete_topics_request_delete_topic_state){.name = r->topic_names[i]};
}

void delete_topics_fail(struct controller_op *op, enum kafka_error error, struct str text)
{
	struct delete_topics_response *response = op->response;
	int32_t count = deleted_count(op);

	response->responses =
		WIRE_ARRAY(op->arena, delete_topics_response_deletable_topic_result, count);
	response->responses_count = count;
	for (int32_t i = 0; i < count; i++) {
		response->responses[i].name = deleted_at(op, i).name;
		response->responses[i].topic_id = deleted_at(op, i).topic_id;
		response->responses[i].error_code = (int16_t)error;
		response->responses[i].error_message = text;
	}
}

/* A topic that the request wants gone. */
struct doomed {
	struct str name;     /* null: named by its id */
	struct uuid id;      /* zero: unknown */
	struct named *given; /* this name, or this id; NULL: both or neither */
	struct named *topic; /* what it stands for; NULL: nothing */
};

static void count_doomed(struct change *ch, struct controller_op *op, struct doomed *all,
			 int32_t count)
{
	struct map names, ids, topics;

	map_init(&names);
	map_init(&ids);
	map_init(&topics);
	for (int32_t i = 0; i < count; i++) {
		struct doomed *d = &all[i];

		d->name = deleted_at(op, i).name;
		d->id = deleted_at(op, i).topic_id;
		if (d->name.data && uuid_is_zero(d->id))
			d->given = named_count(&names, ch->arena, d->name.data, d->name.len);
		else if (!d->name.data && !uuid_is_zero(d->id))
			d->given = named_count(&ids, ch->arena, &d->id, sizeof(d->id));
	}
	for (int32_t i = 0; i < count; i++) {
		struct doomed *d = &all[i];
		const struct image_topic *t;

		if (!d->given || d->given->count > 1)
			continue;
		t = d->name.data ? image_topic_by_name(uncommitted(ch), d->name)
				 : image_topic_by_id(uncommitted(ch), d->id);
		if (!t)
			continue;
		d->name = d->name.data ? d->name : str_dup(op->arena, t->name);
		d->id = t->id;
		d->topic = named_count(&topics, ch->arena, &d->id, sizeof(d->id));
	}
	map_fini(&names);
	map_fini(&ids);
	map_fini(&topics);
}

static bool has_tiered_topic(const struct image *image)
{
	const struct image_config *c = image_config_next(image, NULL);

	while (c && !image_config_is_tiered(c))
		c = image_config_next(image, c);
	return c != NULL;
}

static struct refusal delete_topic(struct change *ch, struct controller_op *op,
				   const struct doomed *d)
{
	const struct image_topic *t = image_topic_by_id(uncommitted(ch), d->id);
	struct remove_topic_record r;
	struct refusal refusal;

	if (str_is(t->name, REMOTE_METADATA_TOPIC) && has_tiered_topic(uncommitted(ch)))
		return REFUSED(KERR_INVALID_REQUEST, REMOTE_METADATA_TOPIC
			       " is the index of the remote records, and cannot be deleted while a "
			       "topic has remote.storage.enable=true.");
	refusal = charge(op, t->partition_count);
	if (refusal.error)
		return refusal;
	WIRE_INIT(remove_topic_record, &r);
	r.topic_id = d->id;
	say_event("topic deletion", "topic %.*s deleted", STR(d->name));
	change_add(ch, &remove_topic_record_desc, 0, &r);
	return ACCEPTED;
}

static struct refusal delete_doomed(struct change *ch, struct controller_op *op,
				    const struct doomed *d)
{
	if (!d->given)
		return REFUSED(KERR_INVALID_REQUEST,
			       d->name.data ? "You may not specify both topic name and topic id."
					    : "Neither topic name nor id were specified.");
	if (d->given->count > 1)
		return REFUSED(KERR_INVALID_REQUEST,
			       d->name.data ? "Duplicate topic name." : "Duplicate topic id.");
	if (!d->topic && d->name.data)
		return REFUSED(KERR_UNKNOWN_TOPIC_OR_PARTITION,
			       "This server does not host this topic-partition.");
	if (!d->topic)
		return REFUSED(KERR_UNKNOWN_TOPIC_ID, "This server does not host this topic ID.");
	if (d->topic->count > 1)
		return REFUSED(KERR_INVALID_REQUEST, "The provided topic name maps to an ID that "
						     "was already supplied.");
	return delete_topic(ch, op, d);
}

void delete_topics_run(struct change *ch, struct controller_op *op)
{
	struct delete_topics_response *response = op->response;
	int32_t count = deleted_count(op);
	struct doomed *all;

	if (!config_bool(ch->c->config, CONFIG_DELETE_TOPIC_ENABLE)) {
		op->error = op->version < 3 ? KERR_INVALID_REQUEST : KERR_TOPIC_DELETION_DISABLED;
		delete_topics_fail(op, op->error, STR_LIT("Topic deletion is disabled."));
		return;
	}
	all = arena_array(ch->arena, (size_t)MAX(count, 0) + 1, sizeof(*all));
	count_doomed(ch, op, all, count);
	response->responses =
		WIRE_ARRAY(op->arena, delete_topics_response_deletable_topic_result, count);
	response->responses_count = 0;
	for (int32_t i = 0; i < count && ch->rc == 0; i++) {
		struct named *twice = all[i].topic ? all[i].topic : all[i].given;
		struct delete_topics_response_deletable_topic_result *result;
		struct refusal refusal;

		if (twice && twice->state) /* has its answer */
			continue;
		if (twice)
			twice->state = twice;
		refusal = delete_doomed(ch, op, &all[i]);
		result = &response->responses[response->responses_count++];
		result->name = all[i].name;
		result->topic_id = all[i].id;
		result->error_code = (int16_t)refusal.error;
		result->error_message = refusal.text;
	}
}

/* ---- CreatePartitions ------------------------------------------------------------------------ */

static struct refusal grow_manual(struct change *ch, struct controller_op *op,
				  const struct create_partitions_request_topic *r, int32_t factor,
				  int32_t **replicas)
{
	*replicas = arena_array(ch->arena, (size_t)r->assignments_count * (size_t)factor,
				sizeof(**replicas));
	for (int32_t i = 0; i < r->assignments_count; i++) {
		struct refusal refusal =
			placement_check(ch, op, r->assignments[i].broker_ids,
					r->assignments[i].broker_ids_count, factor);

		if (refusal.error)
			return refusal;
		memcpy(*replicas + (size_t)i * (size_t)factor, r->assignments[i].broker_ids,
		       (size_t)factor * sizeof(**replicas));
	}
	return ACCEPTED;
}

static struct refusal grow_topic(struct change *ch, struct controller_op *op,
				 const struct create_partitions_request_topic *r)
{
	const struct image_topic *t = image_topic_by_name(uncommitted(ch), r->name);
	struct refusal refusal;
	struct partition_record *records;
	struct err err = {0};
	int32_t added, first, factor, *replicas = NULL;
	struct uuid id;

	if (!t)
		return (struct refusal){KERR_UNKNOWN_TOPIC_OR_PARTITION, STR_NULL};
	if (r->count == t->partition_count)
		return REFUSED(KERR_INVALID_PARTITIONS, "Topic already has %d partition(s).",
			       t->partition_count);
	if (r->count < t->partition_count)
		return REFUSED(KERR_INVALID_PARTITIONS,
			       "The topic %.*s currently has %d partition(s); %d would not be an "
			       "increase.",
			       STR(r->name), t->partition_count, r->count);
	if (!image_partition(t, 0))
		return REFUSED(KERR_UNKNOWN_SERVER_ERROR,
			       "Invalid state: topic %.*s appears to have no partitions.",
			       STR(r->name));
	first = t->partition_count;
	added = r->count - first;
	factor = (int32_t)t->partitions[0].replicas.count;
	id = t->id;
	if (r->assignments_count >= 0 && r->assignments_count != added)
		return REFUSED(
			KERR_INVALID_REPLICA_ASSIGNMENT,
			"Attempted to add %d additional partition(s), but only %d assignment(s) "
			"were specified.",
			added, r->assignments_count);
	refusal = check_prefix_limits(ch, op, r->name, added);
	if (!refusal.error)
		refusal = charge(op, added);
	if (refusal.error)
		return refusal;
	if (r->assignments_count >= 0)
		refusal = grow_manual(ch, op, r, factor, &replicas);
	else if (placement_place(ch, added, factor, &replicas, &err) < 0)
		refusal = REFUSED(KERR_INVALID_REPLICATION_FACTOR,
				  "Unable to replicate the partition %d time(s): %s", factor,
				  err_message(&err));
	if (refusal.error)
		return refusal;
	records = arena_array(ch->arena, (size_t)added, sizeof(*records));
	for (int32_t i = 0; i < added; i++)
		if (!partition_record_of(ch, id, first + i, replicas + (size_t)i * (size_t)factor,
					 factor, &records[i]))
			return REFUSED(
				r->assignments_count >= 0 ? KERR_INVALID_REPLICA_ASSIGNMENT
							  : KERR_INVALID_REPLICATION_FACTOR,
				"All brokers specified in the manual partition assignment for "
				"partition %d are fenced or in controlled shutdown.",
				first + i);
	if (FAULT(partitions_unwritten))
		added--;
	for (int32_t i = 0; i < added; i++)
		change_add(ch, &partition_record_desc,
			   partition_record_version(metadata_version(ch)), &records[i]);
	return ACCEPTED;
}

static int64_t request_growth(const struct change *ch, const struct create_partitions_request *r)
{
	int64_t total = 0;

	for (int32_t i = 0; i < r->topics_count; i++) {
		const struct image_topic *t =
			image_topic_by_name(uncommitted(ch), r->topics[i].name);

		if (t && r->topics[i].count > t->partition_count)
			total += r->topics[i].count - t->partition_count;
	}
	return total;
}

void create_partitions_run(struct change *ch, struct controller_op *op)
{
	const struct create_partitions_request *r = op->request;
	struct create_partitions_response *response = op->response;
	struct named **names = arena_array(ch->arena, (size_t)r->topics_count + 1, sizeof(*names));
	struct map by_name;

	if (request_growth(ch, r) > PARTITIONS_PER_REQUEST_MAX) {
		controller_op_fail(op, KERR_POLICY_VIOLATION,
				   STR_LIT("Excessively large number of additional partitions "
					   "per request."));
		return;
	}
	map_init(&by_name);
	for (int32_t i = 0; i < r->topics_count; i++)
		names[i] = named_count(&by_name, ch->arena, r->topics[i].name.data,
				       r->topics[i].name.len);
	map_fini(&by_name);
	response->results =
		WIRE_ARRAY(op->arena, create_partitions_response_topic_result, r->topics_count);
	response->results_count = 0;
	for (int32_t i = 0; i < r->topics_count && ch->rc == 0; i++) {
		struct create_partitions_response_topic_result *result;
		struct refusal refusal;

		if (names[i]->state) /* has its answer */
			continue;
		names[i]->state = names[i];
		refusal = names[i]->count > 1
				  ? REFUSED(KERR_INVALID_REQUEST, "Duplicate topic name.")
				  : grow_topic(ch, op, &r->topics[i]);
		result = &response->results[response->results_count++];
		result->name = r->topics[i].name;
		result->error_code = (int16_t)refusal.error;
		result->error_message = refusal.text;
	}
	ch->is_discarded = r->validate_only;
}
