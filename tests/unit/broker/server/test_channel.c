/* Broken if this fails: nodes cannot speak to each other, speak a version that the other does not
 * know, mix up answers, or wait for ever. */
#include "unit/support.h"
#include "unit/scripted_node.h"

#include "base/clock.h"
#include "base/mem.h"
#include "config/config.h"
#include "server/shard_int.h"
#include "shard/channel.h"
#include "wire/errors.h"
#include "server/server_int.h"

#include <errno.h>
#include <stdio.h>

static struct server server;
static struct server_shard shard;
static struct shard *shard_list[1] = {&shard.shard};

/* ---- This node ------------------------------------------------------------------------------- */

static int start_shard(void **state)
{
	static const char *const overrides[] = {"log.dirs=/nowhere",
						"socket.connection.setup.timeout.ms=30000"};
	struct config_load_options load = {.overrides = overrides, .override_count = 2};
	struct err err = {0};

	(void)state;
	server.broker.shards = shard_list;
	server.broker.shard_count = 1;
	if (config_load(&server.config, &load, &err) < 0 ||
	    shard_init(&shard, &server, &server.broker, 0, &err) < 0)
		return -1;
	shard.shard.config = server.config;
	return 0;
}

static int stop_shard(void **state)
{
	(void)state;
	shard_stop(&shard);
	shard_join(&shard);
	shard_fini(&shard);
	config_unref(server.config);
	return 0;
}

static struct channel *channel_to(uint16_t port)
{
	return channel_new(&(struct channel_options){
		.shard = &shard.shard,
		.host = STR_LIT("127.0.0.1"),
		.port = port,
		.listener = STR_LIT("CONTROLLER"),
		.client_id = "raft-client-1",
	});
}

struct ask {
	struct channel_request rq;
	bool is_done;
	int rc;
	char why[ERR_TEXT_MAX];
	char said[40]; /* by the answer */
	struct channel *free_this;
};

static unsigned done_count;
static struct ask *done_order[8];

static void ask_done(struct channel_request *rq, int rc, const struct err *err)
{
	struct ask *a = rq->owner;

	assert_false(a->is_done);
	assert_null(rq->channel);
	a->is_done = true;
	a->rc = rc;
	done_order[done_count++ % 8] = a;
	snprintf(a->why, sizeof(a->why), "%s", err->text);
	if (rc == 0 && rq->api == API_VOTE) {
		const struct vote_response *m = rq->response;

		snprintf(a->said, sizeof(a->said), "%.*s", STR(m->topics[0].topic_name));
		assert_true(rq->frame.len > 0);
	}
	if (a->free_this)
		channel_free(a->free_this);
}

static void ask(struct ask *a, struct channel *c, const char *word, int64_t timeout_ms)
{
	struct vote_request m;

	*a = (struct ask){.rq = {.api = API_VOTE,
				 .body = &m,
				 .timeout_ms = timeout_ms,
				 .done = ask_done,
				 .owner = a}};
	WIRE_INIT(vote_request, &m);
	m.cluster_id = str_of(word);
	channel_send(c, &a->rq);
	assert_false(a->is_done);
	memset(&m, 0xff, sizeof(m));
}

/* Not by UV_RUN_ONCE: what a timer has done would be seen after the next event only. */
static void wait_for(const struct ask *a)
{
	int64_t until_ms = clock_mono_ms() + 60000;

	while (!a->is_done && clock_mono_ms() < until_ms)
		uv_run(&shard.loop, UV_RUN_NOWAIT);
	assert_true(a->is_done);
}

/* ---- Tests ----------------------------------------------------------------------------------- */

static void script_older(struct node *p)
{
	struct api_versions_response *m;

	node_accept(p);
	assert(node_next(p));
	assert(p->header.request_api_version == 4);
	assert(str_is(p->header.client_id, "raft-client-1"));
	m = WIRE_NEW(&p->arena, api_versions_response);
	m->error_code = KERR_UNSUPPORTED_VERSION;
	m->api_keys_count = 1;
	m->api_keys = WIRE_ARRAY(&p->arena, api_versions_response_api_version, 1);
	m->api_keys[0].api_key = API_API_VERSIONS;
	m->api_keys[0].max_version = 2;
	node_answer(p, 0, p->header.correlation_id, m);
	assert(node_next(p));
	assert(p->header.request_api_version == 2);
	node_answer_versions(p, 1);
	for (int i = 0; i < 3; i++) {
		assert(node_next(p));
		assert(p->header.request_api_version == 1);
		node_answer_vote(p);
	}
	assert(!node_next(p));
}

static void test_older_node(void **state)
{
	struct node node = {0};
	struct channel *c;
	struct ask a, b, d;
	int16_t min, max;

	(void)state;
	node_start(&node, script_older);
	c = channel_to(node.port);
	assert_false(channel_is_ready(c));
	done_count = 0;
	ask(&a, c, "one", 60000);
	ask(&b, c, "two", 60000);
	wait_for(&b);
	assert_ptr_equal(done_order[0], &a);
	assert_ptr_equal(done_order[1], &b);
	assert_int_equal(a.rc, 0);
	assert_int_equal(a.rq.version, 1);
	assert_string_equal(a.said, "one");
	assert_string_equal(b.said, "two");
	assert_true(channel_is_ready(c));
	assert_true(channel_versions(c, API_VOTE, &min, &max));
	assert_int_equal(max, 1);
	assert_false(channel_versions(c, API_FETCH, &min, &max));
	ask(&d, c, "three", 60000);
	wait_for(&d);
	assert_string_equal(d.said, "three");
	channel_free(c);
	node_join(&node);
}

static void script_one_vote(struct node *p)
{
	node_accept(p);
	assert(node_next(p));
	node_answer_versions(p, 2);
	assert(node_next(p));
	node_answer_vote(p);
	assert(!node_next(p));
}

/* Versions that the caller does not allow, and APIs that the other node does not have. */
static void test_unsupported(void **state)
{
	struct fetch_request m;
	struct node node = {0};
	struct channel *c;
	struct ask a, b;

	(void)state;
	node_start(&node, script_one_vote);
	c = channel_to(node.port);
	ask(&a, c, "one", 60000);
	b = (struct ask){.rq = {.api = API_FETCH,
				.body = &m,
				.timeout_ms = 60000,
				.done = ask_done,
				.owner = &b}};
	WIRE_INIT(fetch_request, &m);
	channel_send(c, &b.rq);
	wait_for(&a);
	wait_for(&b);
	assert_int_equal(a.rc, 0);
	assert_int_equal(b.rc, E_UNSUPPORTED);
	assert_non_null(strstr(b.why, "does not support Fetch"));
	/* known at once, told from the loop all the same */
	b.is_done = false;
	b.rq.api = API_VOTE;
	b.rq.version_min = b.rq.version_max = 3;
	channel_send(c, &b.rq);
	assert_false(b.is_done);
	wait_for(&b);
	assert_int_equal(b.rc, E_UNSUPPORTED);
	channel_free(c);
	node_join(&node);
}

static void script_silent_then_well(struct node *p)
{
	node_accept(p);
	assert(node_next(p));
	node_answer_versions(p, 2);
	assert(node_next(p));
	node_answer_vote(p);
	while (node_next(p))
		;
	script_one_vote(p);
}

/* One that is not answered takes the connection with it; the next request opens another. */
static void test_timeout(void **state)
{
	struct node node = {0};
	struct channel *c;
	struct ask a, b, d;

	(void)state;
	node_start(&node, script_silent_then_well);
	c = channel_to(node.port);
	/* From here on what is asked leaves at once. */
	ask(&a, c, "answered", 60000);
	wait_for(&a);
	ask(&a, c, "one", 200);
	ask(&b, c, "two", 60000);
	wait_for(&a);
	wait_for(&b);
	assert_int_equal(a.rc, E_TIMEOUT);
	assert_int_equal(b.rc, E_CLOSED);
	ask(&d, c, "three", 60000);
	wait_for(&d);
	assert_int_equal(d.rc, 0);
	channel_free(c);
	node_join(&node);
}

static void script_slow_answer(struct node *p)
{
	node_accept(p);
	assert(node_next(p));
	node_answer_versions(p, 2);
	assert(node_next(p));
	node_answer_vote(p);
	assert(node_next(p));
	assert(write(p->fd, "", 1) == 1); /* the first byte of the size */
}

static void test_timeout_follows_progress(void **state)
{
	struct node node = {0};
	struct channel *c;
	struct timer *timer;
	struct ask a;

	(void)state;
	node_start(&node, script_slow_answer);
	c = channel_to(node.port);
	ask(&a, c, "answered", 60000);
	wait_for(&a);
	ask(&a, c, "slow", 60000);
	node_join(&node);
	timer = CONTAINER_OF(heap_top(&shard.shard.timers.heap), struct timer, node);
	timer->fire(timer);
	assert_false(a.is_done);
	channel_free(c);
}

static void script_hang_up(struct node *p)
{
	node_accept(p);
	assert(node_next(p));
	node_answer_versions(p, 2);
	assert(node_next(p));
	script_one_vote(p);
}

static void test_lost(void **state)
{
	struct node node = {0};
	struct channel *c;
	struct ask a, b;

	(void)state;
	node_start(&node, script_hang_up);
	c = channel_to(node.port);
	ask(&a, c, "one", 60000);
	wait_for(&a);
	/* maybe carried out, so it is not sent again */
	assert_int_equal(a.rc, E_CLOSED);
	ask(&b, c, "two", 60000);
	wait_for(&b);
	assert_int_equal(b.rc, 0);
	assert_string_equal(b.said, "two");
	channel_free(c);
	node_join(&node);
}

static void test_refused_then_there(void **state)
{
	struct node node = {0};
	struct channel *c;
	struct ask a, b;

	(void)state;
	node_listen(&node);
	c = channel_to(node.port);
	ask(&a, c, "one", 60000);
	wait_for(&a);
	assert_int_equal(a.rc, -ECONNREFUSED);
	assert_non_null(strstr(a.why, "127.0.0.1:"));
	node_start(&node, script_one_vote);
	ask(&b, c, "two", 60000);
	wait_for(&b);
	assert_int_equal(b.rc, 0);
	channel_free(c);
	node_join(&node);
}

static void script_hears_nothing(struct node *p)
{
	node_accept(p);
	assert(!node_next(p));
}

/* A TLS listener would count any plaintext as a failed authentication. */
static void test_only_connects(void **state)
{
	struct node node = {0};
	struct ask a;
	struct channel *c;

	(void)state;
	node_start(&node, script_hears_nothing);
	c = channel_new(&(struct channel_options){.shard = &shard.shard,
						  .host = STR_LIT("127.0.0.1"),
						  .port = node.port,
						  .only_connects = true});
	ask(&a, c, "one", 60000);
	a.free_this = c;
	wait_for(&a);
	assert_int_equal(a.rc, -EISCONN);
	node_join(&node);
}

static void script_answer_both(struct node *p)
{
	node_accept(p);
	if (node_next(p))
		node_answer_versions(p, 2);
	while (node_next(p))
		node_answer_vote(p);
}

/* The answer to what was cancelled is not taken for the next one's. */
static void test_cancel(void **state)
{
	struct node node = {0};
	struct channel *c;
	struct ask a, b, d;

	(void)state;
	node_start(&node, script_answer_both);
	c = channel_to(node.port);
	ask(&a, c, "never sent", 60000);
	ask(&b, c, "two", 60000);
	channel_cancel(&a.rq);
	wait_for(&b);
	ask(&a, c, "sent in vain", 60000);
	ask(&d, c, "three", 60000);
	channel_cancel(&a.rq);
	wait_for(&d);
	assert_false(a.is_done);
	assert_string_equal(d.said, "three");
	channel_free(c);
	node_join(&node);
}

static void test_freed_early(void **state)
{
	struct node node = {0};
	struct channel *c;
	struct ask a, b;

	(void)state;
	node_start(&node, script_answer_both);
	c = channel_to(node.port);
	ask(&a, c, "one", 60000);
	channel_free(c);
	assert_true(a.is_done);
	assert_int_equal(a.rc, E_CLOSED);
	node_join(&node);
	/* from inside, with another one under way */
	node = (struct node){0};
	node_start(&node, script_answer_both);
	c = channel_to(node.port);
	ask(&a, c, "one", 60000);
	ask(&b, c, "two", 60000);
	a.free_this = c;
	wait_for(&a);
	assert_true(b.is_done);
	assert_int_equal(b.rc, E_CLOSED);
	node_join(&node);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_older_node),
		cmocka_unit_test(test_unsupported),
		cmocka_unit_test(test_timeout),
		cmocka_unit_test(test_timeout_follows_progress),
		cmocka_unit_test(test_lost),
		cmocka_unit_test(test_refused_then_there),
		cmocka_unit_test(test_only_connects),
		cmocka_unit_test(test_cancel),
		cmocka_unit_test(test_freed_early),
	};

	return cmocka_run_group_tests(tests, start_shard, stop_shard);
}
