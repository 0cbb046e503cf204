/* What has to be done beside what the controller does: changes of topics are held against a quota,
 * and topics that the client may not change are answered here, behind the controller's answers. The
 * description of the quorum has to fit older versions. */
#include "api/handlers.h"
#include "base/clock.h"
#include "base/map.h"
#include "config/config.h"
#include "request/authorize.h"
#include "request/controller_request.h"
#include "request/quotas.h"
#include "wire/codec.h"

/* ---- Topics ---------------------------------------------------------------------------------- */

struct refused {
	struct map_node node;
	struct str name; /* null: named by its id, and the client may not know it */
	struct uuid id;
	enum kafka_error error;
	struct str text;
};

/* The quota that the client's changes of topics are held against, where this node is the
 * controller. Another one has its own, and says in its answer how long the client is to be quiet.
 */
struct changes {
	struct quota quota;
	int64_t burst_ms;
	bool is_strict; /* what is too much is not done; older clients are only slowed down */
	int64_t quiet_until_ms;
	struct refused *refused;
	int32_t refused_count;
};

/* On shard 0. */
static bool changes_charge(struct controller_op *op, int32_t partitions)
{
	struct controller_request *t = CONTAINER_OF(op, struct controller_request, op);
	struct changes *c = t->state;
	int64_t now_ms = clock_mono_ms();
	int64_t throttle_ms = quotas_take(t->request->shard->broker->quotas, &c->quota, partitions,
					  c->burst_ms, c->is_strict, now_ms);

	if (throttle_ms > 0)
		c->quiet_until_ms = now_ms + throttle_ms;
	return !c->is_strict || throttle_ms == 0;
}

static void refuse(struct changes *c, struct str name, struct uuid id, enum kafka_error error)
{
	c->refused[c->refused_count++] = (struct refused){
		.name = name, .id = id, .error = error, .text = str_of(kafka_error_text(error))};
}

/* A topic that the request has more than once is wrong whoever asks, and gets one answer. */
static void refuse_repeated(struct changes *c)
{
	int32_t count = c->refused_count;
	struct map seen;

	map_init(&seen);
	c->refused_count = 0;
	for (int32_t i = 0; i < count; i++) {
		struct refused *topic = &c->refused[c->refused_count];
		struct map_node *found;
		bool has_id;

		*topic = c->refused[i];
		has_id = !uuid_is_zero(topic->id);
		found = has_id ? map_get(&seen, &topic->id, sizeof(topic->id))
			       : map_get(&seen, topic->name.data, topic->name.len);
		if (!found) {
			map_put(&seen, &topic->node,
				has_id ? (const void *)&topic->id : topic->name.data,
				has_id ? sizeof(topic->id) : topic->name.len);
			c->refused_count++;
			continue;
		}
		topic = CONTAINER_OF(found, struct refused, node);
		topic->name = has_id ? STR_NULL : topic->name;
		topic->error = KERR_INVALID_REQUEST;
		topic->text =
			has_id ? STR_LIT("Duplicate topic id.") : STR_LIT("Duplicate topic name.");
	}
	map_fini(&seen);
}

/* The response has one list, of topics. */
static void answer_refused(struct request *r, const struct changes *c)
{
	const struct wire_struct *body = r->api->response->body;
	const struct wire_field *list = &body->fields[body->field_count - 1];
	char *response = r->response;
	size_t count = (size_t)wire_count(list, response), size = list->child->size;
	char *all;

	if (c->refused_count == 0)
		return;
	all = arena_array(&r->arena, count + (size_t)c->refused_count, size);
	if (count > 0)
		memcpy(all, *(char **)(void *)(response + list->at), count * size);
	for (int32_t i = 0; i < c->refused_count; i++) {
		const struct refused *from = &c->refused[i];
		void *to = all + (count + (size_t)i) * size;
		struct uuid *id;

		wire_init(list->child, to);
		id = wire_named(list->child, to, "TopicId");
		if (id)
			*id = from->id;
		*(struct str *)wire_named(list->child, to, "Name") = from->name;
		*(int16_t *)wire_named(list->child, to, "ErrorCode") = (int16_t)from->error;
		*(struct str *)wire_named(list->child, to, "ErrorMessage") = from->text;
	}
	*(char **)(void *)(response + list->at) = all;
	*(int32_t *)(void *)(response + list->count_at) = (int32_t)count + c->refused_count;
}

static void changes_done(struct controller_request *t)
{
	const struct changes *c = t->state;
	const struct message_desc *m = t->request->api->response;
	int32_t *throttle_ms = message_field(m, t->op.response, "ThrottleTimeMs");

	if (c->quiet_until_ms)
		*throttle_ms = (int32_t)MAX(c->quiet_until_ms - clock_mono_ms(), 0);
	t->request->throttle_ms = *throttle_ms;
	answer_refused(t->request, c);
}

static struct changes *changes_new(struct request *r, int32_t topic_count)
{
	struct changes *c = arena_zalloc(&r->arena, sizeof(*c));

	c->refused = arena_array(&r->arena, (size_t)MAX(topic_count, 0) + 1, sizeof(*c->refused));
	return c;
}

static void changes_send(struct request *r, struct changes *c, int16_t strict_since,
			 void (*done)(struct controller_request *t))
{
	struct controller_request *t = controller_request_new(r, done);

	refuse_repeated(c);
	t->state = c;
	c->is_strict = r->version >= strict_since;
	c->burst_ms = config_i64(r->shard->config, CONFIG_CONTROLLER_QUOTA_WINDOW_NUM) *
		      config_i64(r->shard->config, CONFIG_CONTROLLER_QUOTA_WINDOW_SIZE_SECONDS) *
		      1000;
	if (r->shard->broker->quotas && quota_find(r->shard->image, quota_user(r->principal),
						   r->client_id, QUOTA_CHANGES, &c->quota))
		t->op.charge = changes_charge;
	controller_request_in_time(t);
	controller_request_send(t);
	request_done(r);
}

/* What is told of a new topic's configs is for who may describe them. */
static void create_done(struct controller_request *t)
{
	struct create_topics_response *response = t->op.response;

	for (int32_t i = 0; i < response->topics_count; i++) {
		struct create_topics_response_creatable_topic_result *topic = &response->topics[i];

		if (topic->error_code ||
		    request_may_see(t->request, ACL_DESCRIBE_CONFIGS, ACL_TOPIC, topic->name))
			continue;
		topic->topic_config_error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
		topic->num_partitions = topic->replication_factor = -1;
		topic->configs_count = 0;
	}
	changes_done(t);
}

void handle_create_topics(struct request *r)
{
	struct create_topics_request *in = r->body;
	struct changes *c = changes_new(r, in->topics_count);
	int32_t kept = 0;

	for (int32_t i = 0; i < in->topics_count; i++) {
		if (request_may_change_topic(r, ACL_CREATE, in->topics[i].name)) {
			in->topics[kept++] = in->topics[i];
			continue;
		}
		refuse(c, in->topics[i].name, (struct uuid){0}, KERR_TOPIC_AUTHORIZATION_FAILED);
		c->refused[c->refused_count - 1].text = STR_LIT("Authorization failed.");
	}
	in->topics_count = kept;
	changes_send(r, c, 6, create_done);
}

/* Whether the controller may delete it; else it is refused. What is not known here yet is not for
 * this client, either. */
static bool may_delete(struct request *r, struct changes *c, struct str name, struct uuid id)
{
	const struct image *image = r->shard->image;
	const struct image_topic *topic =
		str_is_null(name) ? image_topic_by_id(image, id) : image_topic_by_name(image, name);
	struct str full_name = topic ? topic->name : name;
	bool is_seen;

	if (request_may_on_cluster(r, ACL_DELETE) || (str_is_null(name) && uuid_is_zero(id)))
		return true;
	if (str_is_null(full_name)) {
		refuse(c, STR_NULL, id, KERR_UNKNOWN_TOPIC_ID);
		return false;
	}
	is_seen = request_may(r, ACL_DESCRIBE, ACL_TOPIC, full_name);
	if (is_seen && !topic)
		refuse(c, name, id, KERR_UNKNOWN_TOPIC_OR_PARTITION);
	else if (is_seen && request_may(r, ACL_DELETE, ACL_TOPIC, full_name))
		return true;
	else
		refuse(c, is_seen ? str_dup(&r->arena, full_name) : name, id,
		       KERR_TOPIC_AUTHORIZATION_FAILED);
	return false;
}

void handle_delete_topics(struct request *r)
{
	struct delete_topics_request *in = r->body;
	struct changes *c = changes_new(r, in->topics_count + in->topic_names_count);
	int32_t kept = 0;

	for (int32_t i = 0; i < in->topics_count; i++)
		if (may_delete(r, c, in->topics[i].name, in->topics[i].topic_id))
			in->topics[kept++] = in->topics[i];
	in->topics_count = kept;
	kept = 0;
	for (int32_t i = 0; i < in->topic_names_count; i++)
		if (may_delete(r, c, in->topic_names[i], (struct uuid){0}))
			in->topic_names[kept++] = in->topic_names[i];
	in->topic_names_count = kept;
	changes_send(r, c, 5, changes_done);
}

void handle_create_partitions(struct request *r)
{
	struct create_partitions_request *in = r->body;
	struct changes *c = changes_new(r, in->topics_count);
	int32_t kept = 0;

	for (int32_t i = 0; i < in->topics_count; i++)
		if (request_may(r, ACL_ALTER, ACL_TOPIC, in->topics[i].name))
			in->topics[kept++] = in->topics[i];
		else
			refuse(c, in->topics[i].name, (struct uuid){0},
			       KERR_TOPIC_AUTHORIZATION_FAILED);
	in->topics_count = kept;
	changes_send(r, c, 3, changes_done);
}
