/* Broken streams groups: a task has two owners or none, an internal topic has the wrong number of
 * partitions, or members wait forever. */
#include "world.h"

#include "group/streams/group.h"

#define GROUP "g"
#define TOPICS 4 /* "in", "more", and two internal topics */

static int32_t topic_sizes[TOPICS];

/* Topics with these partition counts; 0: the topic does not exist. */
static void publish_sizes(struct world *w, const int32_t sizes[TOPICS])
{
	static const char *const names[TOPICS] = {"in", "more", "g-words", "g-counts"};
	struct topic_spec specs[TOPICS];

	for (int t = 0; t < TOPICS; t++) {
		topic_sizes[t] = sizes[t];
		specs[t] = (struct topic_spec){names[t], {{1, (uint8_t)t}}, sizes[t]};
	}
	world_publish(w, specs, TOPICS);
}

static struct world *streams_world(const int32_t sizes[TOPICS])
{
	struct world *w = world_new();

	fake_shard.shard.image = image_empty();
	publish_sizes(w, sizes);
	return w;
}

/* ---- The application ------------------------------------------------------------------------- */

static struct str *one_name(struct world *w, const char *name)
{
	struct str *names = arena_array(&w->arena, 1, sizeof(*names));

	*names = str_of(name);
	return names;
}

/* Subtopology 0 reads "in" and writes g-words; 1 reads that and counts in g-counts. */
static struct streams_group_heartbeat_request_topology *word_count(struct world *w)
{
	struct streams_group_heartbeat_request_topology *t =
		WIRE_NEW(&w->arena, streams_group_heartbeat_request_topology);
	struct streams_group_heartbeat_request_subtopology *s =
		WIRE_ARRAY(&w->arena, streams_group_heartbeat_request_subtopology, 2);

	t->subtopologies = s;
	t->subtopologies_count = 2;
	s[0].subtopology_id = STR_LIT("0");
	s[0].source_topics = one_name(w, "in");
	s[0].repartition_sink_topics = one_name(w, "g-words");
	s[0].source_topics_count = s[0].repartition_sink_topics_count = 1;
	s[1].subtopology_id = STR_LIT("1");
	s[1].repartition_source_topics =
		WIRE_ARRAY(&w->arena, streams_group_heartbeat_request_topic_info, 1);
	s[1].repartition_source_topics[0].name = STR_LIT("g-words");
	s[1].state_changelog_topics =
		WIRE_ARRAY(&w->arena, streams_group_heartbeat_request_topic_info, 1);
	s[1].state_changelog_topics[0].name = STR_LIT("g-counts");
	s[1].repartition_source_topics_count = s[1].state_changelog_topics_count = 1;
	return t;
}

struct client {
	const char *id, *process, *instance;
	int32_t epoch; /* 0: has to join */
	struct tasks has;
	int8_t status; /* the first in the response; -1: none */
};

/* A request with all optional fields. */
static struct streams_group_heartbeat_request *client_request(struct world *w,
							      const struct client *c, int32_t epoch)
{
	struct streams_group_heartbeat_request *r =
		WIRE_NEW(&w->arena, streams_group_heartbeat_request);
	struct streams_group_current_member_assignment_value lists;

	WIRE_INIT(streams_group_current_member_assignment_value, &lists);
	if (epoch > 0)
		tasks_write(&c->has, &w->arena, &lists);
	wire_convert(&streams_group_heartbeat_request_struct, r,
		     &streams_group_current_member_assignment_value_struct, &lists, &w->arena);
	r->group_id = STR_LIT(GROUP);
	r->member_id = str_of(c->id);
	r->instance_id = str_of(c->instance);
	r->process_id = str_of(c->process ? c->process : c->id);
	r->member_epoch = epoch;
	r->rebalance_timeout_ms = 10000;
	r->topology = epoch == 0 ? word_count(w) : NULL;
	return r;
}

static struct answer *send_heartbeat(struct world *w, struct streams_group_heartbeat_request *r)
{
	struct answer *a = world_call(w, 1);

	a->streams.client_id = STR_LIT("client");
	a->streams.client_host = STR_LIT("/127.0.0.1");
	a->streams.request = r;
	a->streams.response = WIRE_NEW(&w->arena, streams_group_heartbeat_response);
	group_streams_heartbeat(&w->gc->base, &a->call);
	assert_true(a->done);
	return a;
}

static struct answer *client_ask(struct world *w, const struct client *c, int32_t epoch)
{
	return send_heartbeat(w, client_request(w, c, epoch));
}

/* Adopts the assignment. Revocations are complete by the next heartbeat. */
static int client_beat(struct world *w, struct client *c)
{
	const struct streams_group_heartbeat_response *r =
		client_ask(w, c, c->epoch)->streams.response;
	struct streams_group_current_member_assignment_value lists;

	c->status = r->status_count > 0 ? r->status[0].status_code : -1;
	if (r->error_code != KERR_NONE) {
		c->epoch = 0;
		c->has = (struct tasks){0};
		return r->error_code;
	}
	c->epoch = r->member_epoch;
	if (r->active_tasks_count < 0)
		return KERR_NONE;
	WIRE_INIT(streams_group_current_member_assignment_value, &lists);
	wire_convert(&streams_group_current_member_assignment_value_struct, &lists,
		     &streams_group_heartbeat_response_struct, r, &w->arena);
	c->has = tasks_read(&lists, &w->arena);
	return KERR_NONE;
}

static size_t count_role(const struct client *c, enum task_role role)
{
	size_t count = 0;

	for (size_t i = 0; i < c->has.count; i++)
		count += c->has.items[i].role == role;
	return count;
}

static void configure(struct world *w, const char *name, const char *value)
{
	const struct image *before = fake_shard.shard.image;
	struct config_record r;
	struct image_delta delta;
	struct err err;

	delta_init(&delta, before);
	WIRE_INIT(config_record, &r);
	r.resource_type = 32; /* a group */
	r.resource_name = STR_LIT(GROUP);
	r.name = str_of(name);
	r.value = str_of(value);
	assert_int_equal(delta_replay(&delta, CONFIG_RECORD, &r, 0, &err), 0);
	fake_shard.shard.image = delta_publish(&delta, 2, 1, 0);
	delta_fini(&delta);
	group_coordinator_apply(w->gc, before, fake_shard.shard.image);
	image_unref(before);
}

/* ---- Topics ---------------------------------------------------------------------------------- */

/* No task is assigned before the internal topics exist, and the response names the missing ones. */
static void the_topics_of_its_own_are_made_first(void **state)
{
	struct world *w = streams_world((int32_t[TOPICS]){3});
	struct client a = {.id = "a"};
	struct answer *answer;

	(void)state;
	answer = client_ask(w, &a, 0);
	assert_int_equal(answer->streams.response->error_code, KERR_NONE);
	assert_int_equal(answer->streams.missing_count, 2);
	assert_true(str_is(answer->streams.missing[0].name, "g-counts"));
	assert_int_equal(answer->streams.missing[0].num_partitions, 3);
	assert_int_equal(answer->streams.missing[1].num_partitions, 3);
	assert_string_equal(roster_state_name(world_group(w, GROUP)), "NotReady");
	client_beat(w, &a);
	assert_int_equal(a.has.count, 0);
	publish_sizes(w, (int32_t[TOPICS]){3, 0, 3, 3});
	for (int i = 0; i < 5; i++) {
		fake_shard_pass(1000);
		assert_int_equal(client_beat(w, &a), KERR_NONE);
	}
	assert_int_equal(count_role(&a, TASK_ACTIVE), 6);
	assert_int_equal(a.status, -1);
	assert_string_equal(roster_state_name(world_group(w, GROUP)), "Stable");
	assert_string_equal(world_triggers(w), "2 member-joined, 3 topics-changed");
	world_free(w);
}

/* Subtopology 0 repartitions "in" twice, and 1 joins both results. "in" has grown since. */
static void joined_repartition_topics_keep_their_size(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){6, 0, 3, 3});
	struct str sinks[] = {STR_LIT("g-counts"), STR_LIT("g-words")};
	struct streams_group_topology_value_topic_info sources[] = {{.name = sinks[0]},
								    {.name = sinks[1]}};
	struct streams_group_topology_value_copartition_group join = {
		.repartition_source_topics = (int16_t[]){0, 1},
		.repartition_source_topics_count = 2,
	};
	struct streams_group_topology_value_subtopology parts[] = {
		{.subtopology_id = STR_LIT("0"),
		 .source_topics = one_name(w, "in"),
		 .source_topics_count = 1,
		 .repartition_sink_topics = sinks,
		 .repartition_sink_topics_count = 2},
		{.subtopology_id = STR_LIT("1"),
		 .repartition_source_topics = sources,
		 .repartition_source_topics_count = 2,
		 .copartition_groups = &join,
		 .copartition_groups_count = 1},
	};
	struct streams_group_topology_value topology = {.subtopologies = parts,
							.subtopologies_count = 2};
	struct streams_plan plan;

	assert_int_equal(
		streams_plan_make(fake_shard.shard.image, &topology, &w->arena, &plan, NULL), 0);
	assert_int_equal(plan.status, STREAMS_READY);
	assert_int_equal(plan.subtopologies[0].task_count, 6);
	assert_int_equal(plan.subtopologies[1].task_count, 3);
	world_free(w);
}

static void what_is_wrong_with_topics_is_said(void **state)
{
	static const struct {
		int32_t sizes[TOPICS];
		enum streams_status status;
		const char *detail;
	} cases[] = {
		{{0}, STREAMS_MISSING_SOURCE_TOPICS, "Source topics in are missing."},
		{{3, 0, 3},
		 STREAMS_MISSING_INTERNAL_TOPICS,
		 "Internal topics are missing: g-counts"},
		{{3, 0, 3, 2},
		 STREAMS_INCORRECTLY_PARTITIONED_TOPICS,
		 "Existing topic g-counts has different number of partitions: expected 3, found 2"},
		{{3, 0, 3, 3}, STREAMS_READY, ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct world *w = streams_world(cases[i].sizes);
		struct client a = {.id = "a"};
		const struct streams_plan *plan;

		assert_int_equal(client_beat(w, &a), KERR_NONE);
		plan = streams_plan(world_group(w, GROUP));
		assert_int_equal(plan->status, cases[i].status);
		assert_string_equal(arena_strndup(&w->arena, plan->detail.data, plan->detail.len),
				    cases[i].detail);
		world_free(w);
	}
}

/* A join of two topics, one of them internal: both must have the same number of partitions. */
static void joined_topics_have_the_same_number(void **state)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 5});
	struct streams_group_topology_value *t = WIRE_NEW(&w->arena, streams_group_topology_value);
	struct streams_group_topology_value_subtopology *s =
		WIRE_ARRAY(&w->arena, streams_group_topology_value_subtopology, 2);
	struct streams_group_topology_value_copartition_group *join =
		WIRE_NEW(&w->arena, streams_group_topology_value_copartition_group);
	int16_t first = 0, beyond = 1;
	struct streams_plan plan;
	struct err err;

	(void)state;
	t->subtopologies = s;
	t->subtopologies_count = 2;
	s[0].subtopology_id = STR_LIT("0");
	s[0].source_topics = one_name(w, "in");
	s[0].repartition_sink_topics = one_name(w, "g-words");
	s[0].source_topics_count = s[0].repartition_sink_topics_count = 1;
	s[1].subtopology_id = STR_LIT("1");
	s[1].source_topics = one_name(w, "more");
	s[1].source_topics_count = 1;
	s[1].repartition_source_topics =
		WIRE_ARRAY(&w->arena, streams_group_topology_value_topic_info, 1);
	s[1].repartition_source_topics[0].name = STR_LIT("g-words");
	s[1].repartition_source_topics_count = 1;
	s[1].copartition_groups = join;
	s[1].copartition_groups_count = 1;
	join->source_topics = join->repartition_source_topics = &first;
	join->source_topics_count = join->repartition_source_topics_count = 1;
	assert_int_equal(streams_plan_make(fake_shard.shard.image, t, &w->arena, &plan, &err), 0);
	assert_int_equal(plan.missing_count, 1);
	assert_int_equal(plan.missing[0].num_partitions, 5);
	/* The topology requires another partition count. */
	s[1].repartition_source_topics[0].partitions = 4;
	assert_int_equal(streams_plan_make(fake_shard.shard.image, t, &w->arena, &plan, &err), 0);
	assert_int_equal(plan.status, STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
	/* A copartitioned topic is not a source; then no subtopology writes a repartition topic. */
	s[1].repartition_source_topics[0].partitions = 0;
	join->source_topics = &beyond;
	assert_int_equal(streams_plan_make(fake_shard.shard.image, t, &w->arena, &plan, &err),
			 E_INVALID);
	join->source_topics = &first;
	s[0].repartition_sink_topics_count = 0;
	assert_int_equal(streams_plan_make(fake_shard.shard.image, t, &w->arena, &plan, &err),
			 E_INVALID);
	world_free(w);
}

/* ---- The way of tasks ------------------------------------------------------------------------ */

static bool is_member(struct world *w, const struct client *c)
{
	const struct group *g = world_group(w, GROUP);

	return g && streams_group(g) && streams_member(g, str_of(c->id));
}

/* No task is run twice, and a process has one state of each. */
static void assert_disjoint(struct world *w, const struct client *clients, int count)
{
	for (int i = 0; i < count; i++)
		for (int j = 0; j < i; j++) {
			const struct client *a = &clients[i], *b = &clients[j];
			bool is_near = strcmp(a->process, b->process) == 0;

			if (!is_member(w, a) || !is_member(w, b))
				continue;
			for (size_t t = 0; t < a->has.count; t++) {
				const struct streams_task *x = &a->has.items[t];

				for (int role = TASK_ACTIVE; role <= TASK_WARMUP; role++)
					if (is_near ||
					    (role == TASK_ACTIVE && x->role == TASK_ACTIVE))
						assert_null(
							tasks_find(&b->has, (enum task_role)role,
								   x->subtopology, x->partition));
			}
		}
}

static void settle(struct world *w, struct client *clients, int count)
{
	for (int round = 0; round < 8; round++) {
		fake_shard_pass(1000);
		for (int i = 0; i < count; i++) {
			client_beat(w, &clients[i]);
			assert_disjoint(w, clients, count);
		}
	}
	assert_string_equal(roster_state_name(world_group(w, GROUP)), "Stable");
}

/* Two processes with two threads each. Standby tasks are on the other process, and assignments are
 * sticky when a member joins. */
static void copies_are_on_other_processes(void **state)
{
	struct world *w = streams_world((int32_t[TOPICS]){4, 0, 4, 4});
	struct client clients[] = {{.id = "a", .process = "p"},
				   {.id = "b", .process = "p"},
				   {.id = "c", .process = "q"},
				   {.id = "d", .process = "q"}};
	struct tasks before;

	(void)state;
	configure(w, "streams.num.standby.replicas", "1");
	settle(w, clients, 2);
	assert_int_equal(clients[0].has.count, 4);
	assert_int_equal(count_role(&clients[0], TASK_STANDBY), 0);
	before = clients[0].has;
	settle(w, clients, 4);
	for (int i = 0; i < 4; i++) {
		assert_int_equal(count_role(&clients[i], TASK_ACTIVE), 2);
		assert_int_equal(clients[i].has.count, 3);
	}
	for (size_t i = 0; i < clients[0].has.count; i++)
		if (clients[0].has.items[i].role == TASK_ACTIVE)
			assert_non_null(tasks_find(&before, TASK_ACTIVE,
						   clients[0].has.items[i].subtopology,
						   clients[0].has.items[i].partition));
	/* A process exits: its tasks move to their standbys. */
	before = clients[2].has;
	client_ask(w, &clients[0], EPOCH_LEFT);
	client_ask(w, &clients[1], EPOCH_LEFT);
	settle(w, &clients[2], 2);
	for (size_t i = 0; i < before.count; i++)
		assert_non_null(tasks_find(&clients[2].has, TASK_ACTIVE,
					   before.items[i].subtopology, before.items[i].partition));
	world_free(w);
}

/* Members join, leave, stall and lose responses; topics grow, and coordinators crash. */
static void nobody_shares_a_task(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 300; seed++) {
		struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
		struct client clients[5] = {0};
		int32_t size = 3;
		size_t running = 0;
		struct rng rng;

		rng_init(&rng, seed);
		configure(w, "streams.num.standby.replicas", seed % 3 ? "1" : "0");
		for (int i = 0; i < 5; i++)
			clients[i] = (struct client){
				.id = &"a\0b\0c\0d\0e"[2 * i],
				.process = &"p\0q\0r"[2 * (i % (1 + (int)(seed % 3)))],
				.instance = i == 4 ? "fixed" : NULL,
			};
		for (int step = 0; step < 150; step++) {
			struct client *c = &clients[rng_below(&rng, 5)];

			fake_shard_pass((int64_t)rng_below(&rng, 800));
			switch (rng_below(&rng, 16)) {
			case 0: /* the response is lost */ client_ask(w, c, c->epoch); break;
			case 1:
				if (c->epoch == 0)
					break;
				client_ask(w, c, c->instance ? EPOCH_AWAY : EPOCH_LEFT);
				c->epoch = 0;
				c->has = (struct tasks){0};
				break;
			case 2:
				if (rng_below(&rng, 4) == 0)
					world_crash(w);
				break;
			case 3:
				if (rng_below(&rng, 8) || size >= 6)
					break;
				size++;
				publish_sizes(w, (int32_t[TOPICS]){size, 0, size, size});
				configure(w, "streams.num.standby.replicas",
					  rng_below(&rng, 2) ? "1" : "0");
				break;
			default: client_beat(w, c); break;
			}
			assert_disjoint(w, clients, 5);
		}
		settle(w, clients, 5);
		for (int i = 0; i < 5; i++)
			running += count_role(&clients[i], TASK_ACTIVE);
		if (running != 2 * (size_t)size)
			fail_msg("seed %d: %zu of %d tasks run", (int)seed, running, 2 * size);
		world_free(w);
	}
}

/* ---- The group ------------------------------------------------------------------------------- */

/* Before version 6, producers know no other error for it. */
static void an_old_producer_gets_illegal_generation(void **state)
{
	struct world *w = streams_world((int32_t[TOPICS]){1, 0, 1, 1});
	struct offset_commit_request request = {.member_id = STR_LIT("a"),
						.generation_id_or_member_epoch = 99};
	struct offset_commit_call call = {.request = &request,
					  .txn.transactional_id = STR_LIT("x")};

	(void)state;
	client_beat(w, &(struct client){.id = "a"});
	call.call.version = 5;
	assert_int_equal(roster_commit_error(world_group(w, GROUP), &call),
			 KERR_ILLEGAL_GENERATION);
	call.call.version = 6;
	assert_int_equal(roster_commit_error(world_group(w, GROUP), &call),
			 KERR_STALE_MEMBER_EPOCH);
	world_free(w);
}

/* A commit for a lost task would rewind the offset of its new owner. */
static void lost_tasks_commit_nothing(void **state)
{
	struct world *w = streams_world((int32_t[TOPICS]){2, 0, 2, 2});
	struct client clients[] = {{.id = "a", .process = "p"}, {.id = "b", .process = "q"}};
	int32_t old_epoch;
	int lost = 0;

	(void)state;
	settle(w, clients, 1);
	old_epoch = clients[0].epoch;
	settle(w, clients, 2);
	for (int32_t p = 0; p < 2; p++) {
		bool has = tasks_find(&clients[0].has, TASK_ACTIVE, STR_LIT("0"), p);
		struct commit commit = {.member = "a",
					.topic = "in",
					.partition = p,
					.offset = 7,
					.generation = old_epoch};

		lost += !has;
		assert_int_equal(commit_error(world_commit_offset(w, commit)),
				 has ? KERR_NONE : KERR_STALE_MEMBER_EPOCH);
	}
	assert_int_equal(lost, 1);
	world_free(w);
}

/* An application moves from the classic protocol and back while none of its members run. */
static void an_empty_group_changes_its_type(void **state)
{
	struct world *w = streams_world((int32_t[TOPICS]){1, 0, 1, 1});
	struct client a = {.id = "a"};
	const char *member = world_stable(w);

	(void)state;
	assert_int_equal(client_beat(w, &a), KERR_GROUP_ID_NOT_FOUND);
	assert_int_equal(world_leave(w, member, NULL), KERR_NONE);
	assert_int_equal(
		commit_error(world_commit_offset(w, (struct commit){.topic = "in", .offset = 3})),
		KERR_NONE);
	settle(w, &a, 1);
	assert_int_equal(world_fetch(w, GROUP, "in", 0), 3);
	assert_int_equal(world_join(w, (struct who){0})->join.response->error_code,
			 KERR_INCONSISTENT_GROUP_PROTOCOL);
	assert_int_equal(world_delete(w, GROUP), KERR_NON_EMPTY_GROUP);
	client_ask(w, &a, EPOCH_LEFT);
	world_crash(w);
	assert_string_equal(roster_state_name(world_group(w, GROUP)), "Empty");
	world_join_new(w, (struct who){0});
	assert_null(streams_group(world_group(w, GROUP)));
	assert_int_equal(world_fetch(w, GROUP, "in", 0), 3);
	world_free(w);
}

/* Apache Kafka cannot load a partition in which a group's tombstone precedes those of its parts. */
static void a_group_ends_in_order(void **state)
{
	struct world *w = streams_world((int32_t[TOPICS]){1, 0, 1, 1});
	struct client a = {.id = "a"};

	(void)state;
	settle(w, &a, 1);
	client_ask(w, &a, EPOCH_LEFT);
	world_crash(w);
	assert_int_equal(world_delete(w, GROUP), KERR_NONE);
	/* the target's epoch, the group, the topology: types 20, 17, 23 */
	assert_string_equal(last_types(w, 3), "URX");
	assert_null(world_group(w, GROUP));
	world_free(w);
}

/* The rebalance timeout is 10 s. */
static void each_revocation_has_its_own_timeout(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
	struct client a = {.id = "a", .instance = "i"}, b = {.id = "b"}, c = {.id = "c"};

	client_beat(w, &a);
	fake_shard_pass(4000);
	client_beat(w, &a);
	fake_shard_pass(1000);
	client_beat(w, &b);
	client_beat(w, &a);
	fake_shard_pass(8000);
	client_beat(w, &c);
	client_beat(w, &a);
	assert_int_equal(a.has.count, 2);
	fake_shard_pass(8000);
	assert_non_null(streams_member(world_group(w, GROUP), STR_LIT("a")));
	/* A static member that is away has nothing to revoke. */
	client_ask(w, &a, EPOCH_AWAY);
	fake_shard_pass(20000);
	assert_non_null(streams_member(world_group(w, GROUP), STR_LIT("a")));
	world_free(w);
}

/* Member "a" has tasks to revoke for "b", from now on. */
static void begin_revocation(struct world *w, int32_t rebalance_timeout_ms)
{
	struct client a = {.id = "a"}, b = {.id = "b"};
	struct streams_group_heartbeat_request *r;

	client_beat(w, &a);
	fake_shard_pass(4000);
	client_beat(w, &a);
	fake_shard_pass(1000);
	client_beat(w, &b);
	r = client_request(w, &a, a.epoch);
	r->rebalance_timeout_ms = rebalance_timeout_ms;
	assert_int_equal(send_heartbeat(w, r)->streams.response->error_code, KERR_NONE);
	assert_int_equal(roster_member(world_group(w, GROUP), STR_LIT("a"))->state,
			 PROGRESS_UNREVOKED);
}

/* The others must not wait for a whole session timeout more. */
static void a_failed_removal_is_retried_after_the_rebalance_timeout(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});

	begin_revocation(w, 10000);
	replica.append_error = KERR_NOT_ENOUGH_REPLICAS;
	fake_shard_pass(11000);
	assert_non_null(streams_member(world_group(w, GROUP), STR_LIT("a")));
	replica.append_error = KERR_NONE;
	fake_shard_pass(11000);
	assert_null(streams_member(world_group(w, GROUP), STR_LIT("a")));
	world_free(w);
}

/* The timer restarts while the removal fails: a timeout of 0 would be a busy loop. */
static void a_rebalance_timeout_has_a_minimum(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});

	begin_revocation(w, 0);
	fake_shard_pass(REPEATED_TIMEOUT_MIN_MS / 2);
	assert_non_null(streams_member(world_group(w, GROUP), STR_LIT("a")));
	fake_shard_pass(REPEATED_TIMEOUT_MIN_MS);
	assert_null(streams_member(world_group(w, GROUP), STR_LIT("a")));
	world_free(w);
}

/* It is not a new member: it keeps what its join request leaves out. */
static void a_member_may_rejoin_with_a_new_instance_id(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
	struct client a = {.id = "a"};
	struct streams_group_heartbeat_request *r = client_request(w, &a, 0);
	const struct streams_member *m;

	r->rack_id = STR_LIT("rack");
	send_heartbeat(w, r);
	a.instance = "i";
	assert_int_equal(client_beat(w, &a), KERR_NONE);
	m = streams_member_of(roster_static_member(world_group(w, GROUP), STR_LIT("i")));
	assert_non_null(m);
	assert_true(str_is(m->metadata.rack_id, "rack"));
	world_free(w);
}

/* A small topology must not make the coordinator allocate without limit. */
static void a_plan_is_bounded(void **state UNUSED)
{
	static int16_t places[5000] = {1};
	struct world *w = streams_world((int32_t[TOPICS]){3, 5, 3});
	struct streams_group_topology_value *t = WIRE_NEW(&w->arena, streams_group_topology_value);
	struct streams_group_topology_value_subtopology *s =
		WIRE_ARRAY(&w->arena, streams_group_topology_value_subtopology, 2);
	struct streams_group_topology_value_topic_info words = {.name = STR_LIT("g-words"),
								.partitions = INT32_MAX};
	struct streams_group_topology_value_copartition_group join = {
		.source_topics = places, .source_topics_count = ARRAY_LEN(places)};
	struct str sources[] = {STR_LIT("in"), STR_LIT("more")};
	struct streams_plan plan;
	struct err err;

	/* As a changelog, the topic has the 3 partitions that exist. */
	t->subtopologies = s;
	t->subtopologies_count = 2;
	s[0].subtopology_id = STR_LIT("0");
	s[0].repartition_source_topics = s[1].state_changelog_topics = &words;
	s[0].repartition_source_topics_count = s[1].state_changelog_topics_count = 1;
	s[1].subtopology_id = STR_LIT("1");
	s[1].source_topics = sources;
	s[1].source_topics_count = 1;
	assert_int_equal(streams_plan_make(fake_shard.shard.image, t, &w->arena, &plan, &err),
			 E_INVALID);
	words.partitions = 3;
	s[1].source_topics_count = 2;
	s[1].copartition_groups = &join;
	s[1].copartition_groups_count = 1;
	assert_int_equal(streams_plan_make(fake_shard.shard.image, t, &w->arena, &plan, &err), 0);
	assert_int_equal(plan.status, STREAMS_INCORRECTLY_PARTITIONED_TOPICS);
	assert_true(plan.detail.len < 20000);
	world_free(w);
}

/* Each subtopology reads what the next one writes, so each round settles one topic. */
static void planning_time_is_bounded(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){1});

	for (int32_t count = 200; count <= 2000; count *= 10) {
		struct streams_group_topology_value_subtopology *s =
			WIRE_ARRAY(&w->arena, streams_group_topology_value_subtopology, count);
		struct streams_group_topology_value t = {.subtopologies = s,
							 .subtopologies_count = count};
		struct streams_plan plan;
		struct err err;

		for (int32_t i = 0; i + 1 < count; i++) {
			const char *name = arena_printf(&w->arena, "%d", i);

			s[i].repartition_source_topics =
				WIRE_NEW(&w->arena, streams_group_topology_value_topic_info);
			s[i].repartition_source_topics->name = s[i].subtopology_id = str_of(name);
			s[i].repartition_source_topics_count = 1;
			s[i + 1].repartition_sink_topics = one_name(w, name);
			s[i + 1].repartition_sink_topics_count = 1;
		}
		s[count - 1].source_topics = one_name(w, "in");
		s[count - 1].source_topics_count = 1;
		assert_int_equal(
			streams_plan_make(fake_shard.shard.image, &t, &w->arena, &plan, &err),
			count == 200 ? 0 : E_INVALID);
	}
	world_free(w);
}

/* Sorting tasks compares their subtopology ids, which a request names only once. */
static void reported_tasks_are_bounded(void **state UNUSED)
{
	static char long_id[INT16_MAX];
	static int32_t partitions[2000];
	struct world *w = streams_world((int32_t[TOPICS]){0});
	struct streams_group_heartbeat_request_task_ids ids = {
		{long_id, sizeof(long_id)}, partitions, ARRAY_LEN(partitions)};
	struct streams_group_heartbeat_request *r;
	struct client a = {.id = "a"};

	assert_int_equal(client_beat(w, &a), KERR_NONE);
	r = client_request(w, &a, a.epoch);
	r->standby_tasks = &ids;
	r->standby_tasks_count = 1;
	assert_int_equal(send_heartbeat(w, r)->streams.response->error_code, KERR_INVALID_REQUEST);
	ids.subtopology_id.len = 10;
	assert_int_equal(send_heartbeat(w, r)->streams.response->error_code, KERR_NONE);
	/* The coordinator keeps task offsets in memory. */
	r->task_offsets_count = ARRAY_LEN(partitions);
	r->task_offsets = WIRE_ARRAY(&w->arena, streams_group_heartbeat_request_task_offset,
				     r->task_offsets_count);
	for (int32_t i = 0; i < r->task_offsets_count; i++) {
		r->task_offsets[i].subtopology_id = (struct str){long_id, sizeof(long_id)};
		r->task_offsets[i].partition = i;
	}
	assert_int_equal(send_heartbeat(w, r)->streams.response->error_code, KERR_INVALID_REQUEST);
	world_free(w);
}

/* The response of a member that has an endpoint, once it has its tasks. */
static const struct streams_group_heartbeat_response_endpoint_to_partitions *
endpoint_after_join(struct world *w, struct streams_group_heartbeat_request *r)
{
	const struct streams_group_heartbeat_response *out;

	r->user_endpoint = WIRE_NEW(&w->arena, streams_group_heartbeat_request_endpoint);
	r->endpoint_information_epoch = -1;
	send_heartbeat(w, r);
	fake_shard_pass(4000);
	out = send_heartbeat(w, r)->streams.response;
	assert_int_equal(out->error_code, KERR_NONE);
	assert_int_equal(out->partitions_by_user_endpoint_count, 1);
	return out->partitions_by_user_endpoint;
}

static void an_endpoint_lists_the_partitions_of_its_tasks(void **state UNUSED)
{
	static const struct {
		const char *topic;
		int32_t count;
	} expected[] = {{"in", 3}, {"more", 5}, {"g-words", 5}};
	struct world *w = streams_world((int32_t[TOPICS]){3, 5, 5, 5});
	struct streams_group_heartbeat_request *r =
		client_request(w, &(struct client){.id = "a"}, 0);
	struct str sources[] = {STR_LIT("more"), STR_LIT("in"), STR_LIT("more")};
	const struct streams_group_heartbeat_response_endpoint_to_partitions *e;

	r->topology->subtopologies[0].source_topics = sources;
	r->topology->subtopologies[0].source_topics_count = ARRAY_LEN(sources);
	e = endpoint_after_join(w, r);
	assert_int_equal(e->standby_partitions_count, 0);
	assert_int_equal(e->active_partitions_count, ARRAY_LEN(expected));
	for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
		assert_true(str_is(e->active_partitions[i].topic, expected[i].topic));
		assert_int_equal(e->active_partitions[i].partitions_count, expected[i].count);
		for (int32_t p = 0; p < expected[i].count; p++)
			assert_int_equal(e->active_partitions[i].partitions[p], p);
	}
	world_free(w);
}

/* Memory for each topic times each task would be 256 MB. */
static void endpoints_take_memory_by_their_partitions(void **state UNUSED)
{
	enum { COUNT = 4000 };
	struct world *w = streams_world((int32_t[TOPICS]){0});
	struct streams_group_heartbeat_request *r =
		client_request(w, &(struct client){.id = "a"}, 0);
	struct streams_group_heartbeat_request_subtopology *s =
		WIRE_ARRAY(&w->arena, streams_group_heartbeat_request_subtopology, COUNT);
	struct topic_spec *specs = arena_array(&w->arena, COUNT, sizeof(*specs));

	for (int i = 0; i < COUNT; i++) {
		const char *name = arena_printf(&w->arena, "%d", i);

		specs[i] = (struct topic_spec){name, {{1, (uint8_t)i, (uint8_t)(i >> 8)}}, 2};
		s[i].subtopology_id = str_of(name);
		s[i].source_topics = one_name(w, name);
		s[i].source_topics_count = 1;
	}
	world_publish(w, specs, COUNT);
	r->topology->subtopologies = s;
	r->topology->subtopologies_count = COUNT;
	assert_int_equal(endpoint_after_join(w, r)->active_partitions_count, COUNT);
	assert_true(w->arena.total_bytes < (size_t)32 * 1024 * 1024);
	world_free(w);
}

/* The member's own record is written, and its target is too large. */
static void a_refused_member_expires(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){200, 0, 200, 200});
	struct client a = {.id = "a"};

	configure(w, "streams.initial.rebalance.delay.ms", "0");
	replica.batch_bytes_max = 1000;
	assert_int_equal(client_beat(w, &a), KERR_UNKNOWN_SERVER_ERROR);
	fake_shard_pass(60000);
	assert_true(group_is_empty(world_group(w, GROUP)));
	world_free(w);
}

/* ---- Statuses and refusals ------------------------------------------------------------------- */

/* Sends the request, and gives the detail of that status; "" if the response does not have it. */
static const char *status_of(struct world *w, struct streams_group_heartbeat_request *request,
			     enum streams_status code)
{
	const struct streams_group_heartbeat_response *r =
		send_heartbeat(w, request)->streams.response;

	assert_int_equal(r->error_code, KERR_NONE);
	for (int32_t i = 0; i < r->status_count; i++)
		if (r->status[i].status_code == (int8_t)code)
			return arena_printf(&w->arena, "%.*s", STR(r->status[i].status_detail));
	return "";
}

static void missing_client_tags_are_named(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
	struct streams_group_heartbeat_request_key_value tags[] = {{STR_LIT("zone"), STR_LIT("1")},
								   {STR_LIT("rack"), STR_LIT("2")},
								   {STR_LIT("host"), STR_LIT("3")}};
	struct streams_group_heartbeat_request *r =
		client_request(w, &(struct client){.id = "a"}, 0);
	int32_t epoch;

	configure(w, "streams.rack.aware.assignment.tags", "zone, rack ,host,rack");
	r->client_tags = tags;
	r->client_tags_count = 1;
	assert_non_null(strstr(status_of(w, r, STREAMS_MISSING_CLIENT_TAGS), ": [rack, host]."));
	r->client_tags_count = 3;
	assert_string_equal(status_of(w, r, STREAMS_MISSING_CLIENT_TAGS), "");
	/* The same list, as Apache Kafka records it, needs no new assignment. */
	epoch = world_group(w, GROUP)->roster->epoch;
	configure(w, "streams.rack.aware.assignment.tags", "zone,rack,host");
	assert_string_equal(status_of(w, r, STREAMS_MISSING_CLIENT_TAGS), "");
	assert_int_equal(world_group(w, GROUP)->roster->epoch, epoch);
	world_free(w);
}

static void a_shutdown_request_lasts_until_the_group_is_empty(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
	struct client a = {.id = "a"}, b = {.id = "b"};
	struct streams_group_heartbeat_request *leave = client_request(w, &a, EPOCH_LEFT);

	client_beat(w, &a);
	client_beat(w, &b);
	leave->shutdown_application = true;
	send_heartbeat(w, leave);
	assert_non_null(
		strstr(status_of(w, client_request(w, &b, b.epoch), STREAMS_SHUTDOWN_APPLICATION),
		       "member a "));
	client_ask(w, &b, EPOCH_LEFT);
	assert_string_equal(status_of(w, client_request(w, &a, 0), STREAMS_SHUTDOWN_APPLICATION),
			    "");
	world_free(w);
}

static void a_stale_topology_is_reported(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
	struct streams_group_heartbeat_request *r =
		client_request(w, &(struct client){.id = "a"}, 0);

	r->topology->epoch = 2;
	assert_string_equal(status_of(w, r, STREAMS_STALE_TOPOLOGY), "");
	r = client_request(w, &(struct client){.id = "b"}, 0);
	assert_string_equal(
		status_of(w, r, STREAMS_STALE_TOPOLOGY),
		"The member's topology epoch 0 is behind the group's topology epoch 2.");
	assert_int_equal(streams_group(world_group(w, GROUP))->topology->epoch, 2);
	world_free(w);
}

static void assert_refused(struct world *w, struct streams_group_heartbeat_request *request,
			   enum kafka_error error, const char *why)
{
	int64_t end_offset = replica.end_offset;
	const struct streams_group_heartbeat_response *r =
		send_heartbeat(w, request)->streams.response;

	assert_int_equal(r->error_code, error);
	assert_non_null(strstr(arena_printf(&w->arena, "%.*s", STR(r->error_message)), why));
	assert_int_equal(replica.end_offset, end_offset);
}

static void an_invalid_join_writes_nothing(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
	struct streams_group_heartbeat_request_task_offset twice[] = {{STR_LIT("0"), 1, 5},
								      {STR_LIT("0"), 1, 6}};
	struct streams_group_heartbeat_request_subtopology *s;
	struct streams_group_heartbeat_request *r;
	struct client a = {.id = "a"};

	r = client_request(w, &a, 0);
	r->active_tasks_count = -1;
	assert_refused(w, r, KERR_INVALID_REQUEST, "ActiveTasks must be empty");
	r = client_request(w, &a, 0);
	r->topology = NULL;
	assert_refused(w, r, KERR_INVALID_REQUEST, "Topology must be non-null");
	r = client_request(w, &a, 0);
	r->task_offsets = twice;
	r->task_offsets_count = 2;
	assert_refused(w, r, KERR_INVALID_REQUEST,
		       "duplicate entry for subtopology 0 and partition 1");
	r = client_request(w, &a, 0);
	r->topology->subtopologies[0].source_topic_regex = one_name(w, "i.*");
	r->topology->subtopologies[0].source_topic_regex_count = 1;
	assert_refused(w, r, KERR_INVALID_REQUEST, "Regular expressions");
	r = client_request(w, &a, 0);
	r->topology->subtopologies[1].state_changelog_topics[0].partitions = 3;
	assert_refused(w, r, KERR_STREAMS_INVALID_TOPOLOGY, "g-counts must have an undefined");
	/* Only the subtopology that reads g-words writes it. */
	r = client_request(w, &a, 0);
	s = r->topology->subtopologies;
	s[1].repartition_sink_topics = s[0].repartition_sink_topics;
	s[1].repartition_sink_topics_count = 1;
	s[0].repartition_sink_topics_count = 0;
	assert_refused(w, r, KERR_STREAMS_INVALID_TOPOLOGY, "loops in the topology");
	world_free(w);
}

static void an_invalid_heartbeat_writes_nothing(void **state UNUSED)
{
	struct world *w = streams_world((int32_t[TOPICS]){3, 0, 3, 3});
	struct streams_group_heartbeat_request_task_ids task = {STR_LIT("0"), (int32_t[]){3}, 1};
	struct streams_group_heartbeat_request *r;
	struct client a = {.id = "a"};

	client_beat(w, &a);
	assert_refused(w, client_request(w, &a, -3), KERR_INVALID_REQUEST, "MemberEpoch is -3");
	r = client_request(w, &a, a.epoch);
	r->topology = word_count(w);
	assert_refused(w, r, KERR_INVALID_REQUEST, "Topology can only be provided");
	r = client_request(w, &a, a.epoch);
	r->warmup_tasks_count = -1;
	assert_refused(w, r, KERR_INVALID_REQUEST, "all must be non-null");
	r = client_request(w, &a, a.epoch);
	r->active_tasks = &task;
	r->active_tasks_count = 1;
	assert_refused(w, r, KERR_INVALID_REQUEST, "Task 3 for subtopology 0 is invalid");
	task.subtopology_id = STR_LIT("9");
	assert_refused(w, r, KERR_INVALID_REQUEST, "Subtopology 9 does not exist");
	world_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_topics_of_its_own_are_made_first),
		cmocka_unit_test(what_is_wrong_with_topics_is_said),
		cmocka_unit_test(joined_topics_have_the_same_number),
		cmocka_unit_test(copies_are_on_other_processes),
		cmocka_unit_test(nobody_shares_a_task),
		cmocka_unit_test(an_old_producer_gets_illegal_generation),
		cmocka_unit_test(lost_tasks_commit_nothing),
		cmocka_unit_test(an_empty_group_changes_its_type),
		cmocka_unit_test(each_revocation_has_its_own_timeout),
		cmocka_unit_test(a_plan_is_bounded),
		cmocka_unit_test(a_refused_member_expires),
		cmocka_unit_test(planning_time_is_bounded),
		cmocka_unit_test(reported_tasks_are_bounded),
		cmocka_unit_test(an_endpoint_lists_the_partitions_of_its_tasks),
		cmocka_unit_test(endpoints_take_memory_by_their_partitions),
		cmocka_unit_test(a_group_ends_in_order),
		cmocka_unit_test(a_failed_removal_is_retried_after_the_rebalance_timeout),
		cmocka_unit_test(a_rebalance_timeout_has_a_minimum),
		cmocka_unit_test(a_member_may_rejoin_with_a_new_instance_id),
		cmocka_unit_test(joined_repartition_topics_keep_their_size),
		cmocka_unit_test(missing_client_tags_are_named),
		cmocka_unit_test(a_shutdown_request_lasts_until_the_group_is_empty),
		cmocka_unit_test(a_stale_topology_is_reported),
		cmocka_unit_test(an_invalid_join_writes_nothing),
		cmocka_unit_test(an_invalid_heartbeat_writes_nothing),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
