/* Broken here: a request succeeds without authorization, or reveals a resource that the client may
 * not describe. The first test covers all APIs at all versions, so a new API that checks no
 * permission fails it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/api/node.h"
#include "unit/broker/api/no_control.h"
#include "unit/broker/security/given.h"

#include "metadata/features.h"

static const struct uuid secret_id = {{[15] = 77}};
#define SECRET STR_LIT("secret")

static void control_back(struct shard_call *call)
{
	struct controller_op *op = CONTAINER_OF(call, struct controller_op, call);

	op->done(op);
}

static void control_run(struct shard_call *call UNUSED, struct shard *on UNUSED)
{
}

/* An operation that gets here is authorized, or has had all its items removed. */
void control_submit(struct shard *from, struct controller_op *op)
{
	op->call.there = control_run;
	op->call.back = control_back;
	shard_call(from, shard_control(from->broker), &op->call);
}

/* ---- A broker with ACLs ---------------------------------------------------------------------- */

static void set_feature(struct node *n, const char *name, int16_t level)
{
	struct feature_level_record r;

	WIRE_INIT(feature_level_record, &r);
	r.name = str_of(name);
	r.feature_level = level;
	world_replay(&n->world, FEATURE_LEVEL_RECORD, &r);
}

static void set_acls(struct node *n, const struct acl *all, size_t count)
{
	for (unsigned i = 0; i < n->broker.shard_count; i++) {
		acls_unref(n->shards[i].shard.acls);
		n->shards[i].shard.acls = given_acls(all, count);
	}
}

static int setup(void **state)
{
	static const char *const authorizer = GIVEN_AUTHORIZER;
	struct node *n = xcalloc(1, sizeof(*n));
	struct err err = {0};

	node_init(n, 2, 1, NULL, 0);
	set_feature(n, "metadata.version", METADATA_VERSION_MAX);
	set_feature(n, "group.version", 1);
	set_feature(n, "share.version", 1);
	set_feature(n, "streams.version", 1);
	world_topic(&n->world, "secret", secret_id);
	world_partition(&n->world, secret_id, 0, WORLD_NODE, 1);
	node_apply(n);
	n->broker.authorizer = given_authorizer(&authorizer, 1, &err);
	assert_non_null(n->broker.authorizer);
	set_acls(n, NULL, 0);
	*state = n;
	return 0;
}

static int teardown(void **state)
{
	struct node *n = *state;

	for (unsigned i = 0; i < n->broker.shard_count; i++)
		acls_unref(n->shards[i].shard.acls);
	authorizer_free(n->broker.authorizer);
	node_fini(n);
	free(n);
	return 0;
}

/* ---- Every request --------------------------------------------------------------------------- */

static void fill(const struct wire_struct *s, int16_t version, void *ptr, struct arena *arena);

static void fill_value(const struct wire_field *f, int16_t version, void *at, struct arena *arena)
{
	if (f->type == WIRE_STRING)
		*(struct str *)at = SECRET;
	else if (f->type == WIRE_UUID)
		*(struct uuid *)at = secret_id;
	else if (f->type == WIRE_STRUCT)
		fill(f->child, version, at, arena);
}

static bool has_name(const struct wire_struct *s, int16_t version)
{
	for (unsigned i = 0; i < s->field_count; i++)
		if (s->fields[i].type == WIRE_STRING && wire_field_in(&s->fields[i], version))
			return true;
	return false;
}

/* Gives each array one element, and uses the same name everywhere. A topic has either a name or an
 * id, and a Fetch has no forgotten topics. */
static void fill(const struct wire_struct *s, int16_t version, void *ptr, struct arena *arena)
{
	for (unsigned i = 0; i < s->field_count; i++) {
		const struct wire_field *f = &s->fields[i];
		char *at = (char *)ptr + f->at;
		void *one;

		if (!wire_field_in(f, version) || f->flags & WIRE_POINTER ||
		    strcmp(f->name, "ForgottenTopicsData") == 0 ||
		    (f->type == WIRE_UUID && has_name(s, version)))
			continue;
		if (strcmp(f->name, "Acks") == 0) {
			*(int16_t *)(void *)at = -1;
		} else if (strcmp(f->name, "ResourceType") == 0) {
			*at = CONFIG_RESOURCE_TOPIC;
		} else if (f->flags & WIRE_ARRAY) {
			one = f->type == WIRE_STRUCT ? wire_array_new(f->child, arena, 1)
						     : arena_zalloc(arena, 64);
			fill_value(f, version, one, arena);
			*(void **)(void *)at = one;
			*(int32_t *)(void *)((char *)ptr + f->count_at) = 1;
		} else {
			fill_value(f, version, at, arena);
		}
	}
}

static bool is_refusal(int16_t error)
{
	return error == KERR_TOPIC_AUTHORIZATION_FAILED ||
	       error == KERR_GROUP_AUTHORIZATION_FAILED ||
	       error == KERR_CLUSTER_AUTHORIZATION_FAILED ||
	       error == KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED ||
	       error == KERR_DELEGATION_TOKEN_AUTHORIZATION_FAILED ||
	       error == KERR_DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
}

/* Any field whose name ends with "ErrorCode". */
static bool has_refusal(const struct wire_struct *s, const void *ptr)
{
	for (unsigned i = 0; i < s->field_count; i++) {
		const struct wire_field *f = &s->fields[i];
		size_t len = strlen(f->name);

		if (f->type == WIRE_INT16 && !(f->flags & WIRE_ARRAY) && len >= 9 &&
		    strcmp(f->name + len - 9, "ErrorCode") == 0 &&
		    is_refusal(*(const int16_t *)wire_at(f, ptr)))
			return true;
		if (f->type != WIRE_STRUCT || !(f->flags & WIRE_ARRAY))
			continue;
		for (int32_t k = 0; k < wire_count(f, ptr); k++)
			if (has_refusal(f->child, wire_list_at(f, ptr, k)))
				return true;
	}
	return false;
}

/* APIs that need no permission: discovery, handshakes, and lists that omit unauthorized entries. */
static bool is_open(const struct node *n, int16_t key, int16_t version)
{
	switch (key) {
	case API_API_VERSIONS:
	case API_SASL_HANDSHAKE:
	case API_SASL_AUTHENTICATE:
	case API_GET_TELEMETRY_SUBSCRIPTIONS:
	case API_PUSH_TELEMETRY:
	case API_LIST_GROUPS:
	case API_LIST_TRANSACTIONS: return true;
	case API_DESCRIBE_CLUSTER: return !n->asks_controller;
	/* These versions have no top-level error code, so the response is empty. */
	case API_DESCRIBE_LOG_DIRS: return version < 3;
	case API_FETCH: return n->asks_controller && version < 7;
	default: return false;
	}
}

static void expect_refusal(struct node *n, const struct api *api, int16_t version)
{
	struct arena arena;
	struct call *c;
	void *body;

	arena_init(&arena);
	body = message_new(api->request, &arena);
	fill(api->request->body, version, body, &arena);
	c = call_now(n, 1, api->key, version, body);
	if (!c->response || !has_refusal(api->response->body, c->response))
		fail_msg("%s v%d on a listener of %s is for everybody", api->name, version,
			 n->asks_controller ? "controllers" : "brokers");
	call_free(c);
	arena_fini(&arena);
}

static void test_every_request_needs_a_permission(void **state)
{
	struct node *n = *state;
	int count = 0;

	for (int i = 0; i < 2; i++) {
		n->asks_controller = i == 1;
		for (size_t a = 0; a < wire_api_count; a++) {
			const struct api *api = &wire_apis[a];

			if (!api_handler_of(api, i ? LISTENER_CONTROLLER : LISTENER_BROKER))
				continue;
			for (int16_t v = api->min_version; v <= api->max_version; v++) {
				if (is_open(n, api->key, v))
					continue;
				expect_refusal(n, api, v);
				count++;
			}
		}
	}
	assert_true(count > 200);
}

/* ---- What the client may not know of --------------------------------------------------------- */

#define ALICE(type, op) \
	{.resource_type = ACL_##type, \
	 .pattern_type = ACL_LITERAL, \
	 .name = SECRET, \
	 .principal = STR_LIT("User:ANONYMOUS"), \
	 .host = STR_LIT("*"), \
	 .operation = ACL_##op, \
	 .permission = ACL_ALLOW}

static void test_topics_are_hidden(void **state)
{
	static const struct acl describes = ALICE(TOPIC, DESCRIBE);
	struct metadata_request body;
	const struct metadata_response *m;
	struct node *n = *state;
	struct call *c;

	WIRE_INIT(metadata_request, &body);
	body.topics_count = -1; /* all */
	body.include_topic_authorized_operations = true;
	c = call_now(n, 1, API_METADATA, 12, &body);
	m = c->response;
	assert_int_equal(m->topics_count, 0);
	assert_int_not_equal(n->shards[1].shard.metrics->denied, 0);
	assert_int_equal(n->shards[1].shard.metrics->allowed, 0);
	call_free(c);
	set_acls(n, &describes, 1);
	c = call_now(n, 1, API_METADATA, 12, &body);
	m = c->response;
	assert_int_equal(m->topics_count, 1);
	assert_int_not_equal(n->shards[1].shard.metrics->allowed, 0);
	assert_int_equal(m->topics[0].topic_authorized_operations, 1 << ACL_DESCRIBE);
	call_free(c);
}

/* A request by topic id must not reveal the name, nor a request by name the id. */
static void test_ids_and_names_stay_unknown(void **state)
{
	struct metadata_request body;
	struct metadata_request_topic topic;
	const struct metadata_response *m;
	struct call *c;

	WIRE_INIT(metadata_request, &body);
	WIRE_INIT(metadata_request_topic, &topic);
	body.topics = &topic;
	body.topics_count = 1;
	topic.name = SECRET;
	c = call_now(*state, 1, API_METADATA, 12, &body);
	m = c->response;
	assert_int_equal(m->topics[0].error_code, KERR_TOPIC_AUTHORIZATION_FAILED);
	assert_true(uuid_is_zero(m->topics[0].topic_id));
	call_free(c);
	topic.name = STR_NULL;
	topic.topic_id = secret_id;
	c = call_now(*state, 1, API_METADATA, 12, &body);
	m = c->response;
	assert_int_equal(m->topics[0].error_code, KERR_TOPIC_AUTHORIZATION_FAILED);
	assert_true(str_is_null(m->topics[0].name));
	call_free(c);
}

static void test_empty_name_is_authorized(void **state)
{
	static const struct {
		int16_t key, last_version_by_name;
	} apis[] = {{API_PRODUCE, 12}, {API_FETCH, 12}};
	struct arena arena;

	arena_init(&arena);
	for (size_t i = 0; i < ARRAY_LEN(apis); i++) {
		for (int by_id = 0; by_id < 2; by_id++) {
			const struct api *api = api_by_key(apis[i].key);
			int16_t version = (int16_t)(apis[i].last_version_by_name + by_id);
			void *body = message_new(api->request, &arena);
			struct produce_request *produce = body;
			struct fetch_request *fetch = body;
			struct call *c;

			fill(api->request->body, version, body, &arena);
			if (apis[i].key == API_PRODUCE) {
				produce->transactional_id = STR_NULL;
				produce->topic_data->name = STR_LIT("");
				produce->topic_data->topic_id = (struct uuid){0};
			} else {
				fetch->topics->topic = STR_LIT("");
				fetch->topics->topic_id = (struct uuid){0};
			}
			c = call_now(*state, 1, apis[i].key, version, body);
			assert_int_equal(has_refusal(api->response->body, c->response), !by_id);
			call_free(c);
		}
	}
	arena_fini(&arena);
}

/* A fetch session must not keep the permissions from when it was created. */
static void test_a_session_loses_a_topic_with_its_acl(void **state)
{
	static const struct acl reads = ALICE(TOPIC, READ);
	struct fetch_request_partition partition;
	struct fetch_request_topic topic;
	struct fetch_request body;
	const struct fetch_response *f;
	struct node *n = *state;
	struct call *c;

	WIRE_INIT(fetch_request, &body);
	WIRE_INIT(fetch_request_topic, &topic);
	WIRE_INIT(fetch_request_partition, &partition);
	topic.topic_id = secret_id;
	topic.partitions = &partition;
	topic.partitions_count = 1;
	partition.partition_max_bytes = 1000;
	body.topics = &topic;
	body.topics_count = 1;
	body.max_bytes = 1000;
	body.session_epoch = FETCH_EPOCH_INITIAL;
	set_acls(n, &reads, 1);
	c = call_now(n, 1, API_FETCH, 17, &body);
	f = c->response;
	assert_int_equal(f->responses[0].partitions[0].error_code, KERR_NONE);
	body.session_id = f->session_id;
	call_free(c);
	assert_int_not_equal(body.session_id, FETCH_SESSION_NONE);
	body.topics_count = 0;
	body.session_epoch = 1;
	set_acls(n, NULL, 0);
	c = call_now(n, 1, API_FETCH, 17, &body);
	f = c->response;
	assert_int_equal(f->responses_count, 1);
	assert_int_equal(f->responses[0].partitions[0].error_code, KERR_TOPIC_AUTHORIZATION_FAILED);
	call_free(c);
	set_acls(n, &reads, 1);
	body.session_epoch = 2;
	c = call_now(n, 1, API_FETCH, 17, &body);
	f = c->response;
	assert_int_equal(f->responses[0].partitions[0].error_code, KERR_NONE);
	call_free(c);
}

/* Only one of two topics is authorized, and only the other one is refused. */
static void test_one_of_two_topics_is_refused(void **state)
{
	static const struct acl creates = ALICE(TOPIC, CREATE);
	struct create_topics_request_creatable_topic topics[2];
	struct create_topics_request body;
	const struct create_topics_response *made;
	struct call *c;

	WIRE_INIT(create_topics_request, &body);
	for (int i = 0; i < 2; i++)
		WIRE_INIT(create_topics_request_creatable_topic, &topics[i]);
	topics[0].name = STR_LIT("other");
	topics[1].name = SECRET;
	body.topics = topics;
	body.topics_count = 2;
	set_acls(*state, &creates, 1);
	c = call_now(*state, 1, API_CREATE_TOPICS, 7, &body);
	made = c->response;
	assert_int_equal(made->topics_count, 1);
	assert_true(str_is(made->topics[0].name, "other"));
	assert_int_equal(made->topics[0].error_code, KERR_TOPIC_AUTHORIZATION_FAILED);
	call_free(c);
}

static int produce_error(struct node *n, struct str transactional_id, bool is_transactional)
{
	struct slice batch = world_batch(1, 10, 1700000000000);
	struct produce_request_partition_produce_data partition = {.records = batch};
	struct produce_request_topic_produce_data topic = {
		.name = SECRET, .partition_data = &partition, .partition_data_count = 1};
	struct produce_request body = {.transactional_id = transactional_id,
				       .acks = 1,
				       .timeout_ms = 1000,
				       .topic_data = &topic,
				       .topic_data_count = 1};
	const struct produce_response *response;
	struct call *c;
	int error;

	if (is_transactional)
		((uint8_t *)(uintptr_t)batch.data)[22] |= 0x10; /* the attributes' low byte */
	c = call_now(n, 1, API_PRODUCE, 9, &body);
	response = c->response;
	error = response->responses->partition_responses->error_code;
	call_free(c);
	slice_unref(&batch);
	return error;
}

static void test_produce_checks_the_transactional_id_first(void **state)
{
	static const struct acl writes = ALICE(TOPIC, WRITE);

	assert_int_equal(produce_error(*state, STR_LIT("id"), true),
			 KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
	assert_int_equal(produce_error(*state, STR_NULL, true),
			 KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
	assert_int_equal(produce_error(*state, STR_LIT("id"), false),
			 KERR_TOPIC_AUTHORIZATION_FAILED);
	set_acls(*state, &writes, 1);
	assert_int_equal(produce_error(*state, STR_LIT("id"), true),
			 KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
	assert_int_equal(produce_error(*state, STR_LIT("id"), false), KERR_NONE);
}

/* Validation errors take precedence over authorization errors. */
static void test_mistakes_are_told_to_strangers(void **state)
{
	struct delete_topics_request_delete_topic_state deleted[2];
	struct create_topics_request_creatable_topic topics[2];
	const struct delete_topics_response *gone;
	const struct create_topics_response *made;
	struct delete_topics_request deletes;
	struct create_topics_request creates;
	struct sync_group_request syncs;
	struct call *c;

	WIRE_INIT(create_topics_request, &creates);
	WIRE_INIT(delete_topics_request, &deletes);
	for (int i = 0; i < 2; i++) {
		WIRE_INIT(create_topics_request_creatable_topic, &topics[i]);
		topics[i].name = SECRET;
		WIRE_INIT(delete_topics_request_delete_topic_state, &deleted[i]);
		deleted[i].topic_id = secret_id;
	}
	creates.topics = topics;
	creates.topics_count = 2;
	c = call_now(*state, 1, API_CREATE_TOPICS, 7, &creates);
	made = c->response;
	assert_int_equal(made->topics_count, 1);
	assert_int_equal(made->topics[0].error_code, KERR_INVALID_REQUEST);
	assert_true(str_is(made->topics[0].error_message, "Duplicate topic name."));
	call_free(c);
	deletes.topics = deleted;
	deletes.topics_count = 2;
	c = call_now(*state, 1, API_DELETE_TOPICS, 6, &deletes);
	gone = c->response;
	assert_int_equal(gone->responses_count, 1);
	assert_int_equal(gone->responses[0].error_code, KERR_INVALID_REQUEST);
	assert_true(str_is_null(gone->responses[0].name));
	call_free(c);
	WIRE_INIT(sync_group_request, &syncs);
	syncs.group_id = SECRET;
	c = call_now(*state, 1, API_SYNC_GROUP, 5, &syncs);
	assert_int_equal(((const struct sync_group_response *)c->response)->error_code,
			 KERR_INCONSISTENT_GROUP_PROTOCOL);
	call_free(c);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_every_request_needs_a_permission, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_topics_are_hidden, setup, teardown),
		cmocka_unit_test_setup_teardown(test_empty_name_is_authorized, setup, teardown),
		cmocka_unit_test_setup_teardown(test_ids_and_names_stay_unknown, setup, teardown),
		cmocka_unit_test_setup_teardown(test_a_session_loses_a_topic_with_its_acl, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_one_of_two_topics_is_refused, setup, teardown),
		cmocka_unit_test_setup_teardown(test_mistakes_are_told_to_strangers, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_produce_checks_the_transactional_id_first,
						setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
