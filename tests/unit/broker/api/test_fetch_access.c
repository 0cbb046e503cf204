/* Broken here: a consumer gets records of a topic that it was never authorized to read. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "unit/broker/api/fetches.h"
#include "unit/broker/security/given.h"

/* The consumer's connection is on this shard; partition 0 of ORDERS is on another one. */
#define CONN_SHARD 2

static const struct acl may_read = {
	.resource_type = ACL_TOPIC,
	.name = {"orders", 6},
	.pattern_type = ACL_LITERAL,
	.principal = {"User:ANONYMOUS", 14},
	.host = {"*", 1},
	.operation = ACL_READ,
	.permission = ACL_ALLOW,
};

static void set_acls(struct node *n, const struct acl *acls, size_t count)
{
	for (unsigned i = 0; i < n->broker.shard_count; i++) {
		acls_unref(n->shards[i].shard.acls);
		n->shards[i].shard.acls = given_acls(acls, count);
	}
}

static int setup_authorizer(void **state)
{
	static const char *const authorizer = GIVEN_AUTHORIZER;
	struct err err = {0};
	struct node *n;

	setup(state);
	n = *state;
	n->broker.authorizer = given_authorizer(&authorizer, 1, &err);
	set_acls(n, NULL, 0);
	append(n, 0, 1, 10);
	return 0;
}

static int teardown_authorizer(void **state)
{
	struct node *n = *state;

	for (unsigned i = 0; i < n->broker.shard_count; i++)
		acls_unref(n->shards[i].shard.acls);
	authorizer_free(n->broker.authorizer);
	return teardown(state);
}

static void session_init(struct fetch_call *f)
{
	fetch_init(f, 0, 1);
	f->body.session_epoch = FETCH_EPOCH_INITIAL;
	fetch_add(f, 0, 0);
}

/* Sends the session's next request; only the first one names the partition. */
static void expect(struct node *n, unsigned shard, struct fetch_call *f, enum kafka_error error)
{
	struct call *c = call_now(n, shard, API_FETCH, 17, &f->body);

	assert_int_equal(answer(c, 0)->error_code, error);
	assert_int_equal(count_records(answer(c, 0), 0), error == KERR_NONE);
	f->body.session_id = response(c)->session_id;
	f->body.session_epoch++;
	f->body.topics_count = 0;
	call_free(c);
}

/* The same, while only the other shards know the topic. */
static void expect_without_topic(struct node *n, struct fetch_call *f, enum kafka_error error)
{
	struct shard *s = &n->shards[CONN_SHARD].shard;
	const struct image *current = s->image;

	s->image = image_empty();
	expect(n, CONN_SHARD, f, error);
	image_unref(s->image);
	s->image = current;
}

static void test_an_id_is_authorized_when_its_name_is_known(void **state)
{
	struct fetch_call f;

	session_init(&f);
	expect_without_topic(*state, &f, KERR_UNKNOWN_TOPIC_ID);
	expect_without_topic(*state, &f, KERR_UNKNOWN_TOPIC_ID);
	expect(*state, CONN_SHARD, &f, KERR_TOPIC_AUTHORIZATION_FAILED);
	expect(*state, CONN_SHARD, &f, KERR_TOPIC_AUTHORIZATION_FAILED);
}

static void test_an_authorized_consumer_reads_when_the_name_is_known(void **state)
{
	struct fetch_call f;

	set_acls(*state, &may_read, 1);
	session_init(&f);
	expect_without_topic(*state, &f, KERR_UNKNOWN_TOPIC_ID);
	expect(*state, CONN_SHARD, &f, KERR_NONE);
}

/* The partition's shard has not applied the deletion yet. */
static void test_deleting_a_topic_does_not_lift_a_refusal(void **state)
{
	struct fetch_call f;

	session_init(&f);
	expect(*state, CONN_SHARD, &f, KERR_TOPIC_AUTHORIZATION_FAILED);
	f.body.topics_count = 1;
	expect_without_topic(*state, &f, KERR_UNKNOWN_TOPIC_OR_PARTITION);
}

/* A follower's session is exempt from the memory limit, and evicts those of consumers. */
static void test_a_replica_id_alone_gives_no_privileged_session(void **state)
{
	struct node *n = *state;
	struct fetch_sessions **sessions = &n->shards[CONN_SHARD].shard.fetch_sessions;
	struct fetch_call f;

	session_init(&f);
	f.body.replica_state.replica_id = 2;
	expect(n, CONN_SHARD, &f, KERR_TOPIC_AUTHORIZATION_FAILED);
	assert_false(fetch_sessions_find(*sessions, f.body.session_id)->is_privileged);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup_authorizer, teardown_authorizer)
	const struct CMUnitTest tests[] = {
		TEST(test_an_id_is_authorized_when_its_name_is_known),
		TEST(test_an_authorized_consumer_reads_when_the_name_is_known),
		TEST(test_deleting_a_topic_does_not_lift_a_refusal),
		TEST(test_a_replica_id_alone_gives_no_privileged_session),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
