/* Members of a group with the consumer protocol, in which the coordinator assigns the partitions.
 * They join, leave, crash, rejoin, and stall beyond their session timeout. One of them is static.
 * In every second seed they use the streams protocol, with one task per partition.
 *
 * Two members with live sessions never own the same partition. A committed offset is never lost or
 * rewound: a former owner's commit is rejected, however late it arrives. */
#include "sim/clients.h"

#include "base/say.h"

#include <inttypes.h>
#include <stdio.h>

#define SAY_PLACE "sim"
#define GROUP "subscribers"
#define SUBSCRIBERS 4
#define REBALANCE_MS 20000
#define HEARTBEAT_MS 400
#define RETRY_MS 150

struct subscriber {
	struct client client;
	unsigned index;
	unsigned life;        /* responses to an earlier life's requests are ignored */
	const char *instance; /* NULL: not static */
	char id[24];
	int32_t coordinator;  /* -1: not known */
	int32_t epoch;        /* 0: has to join */
	struct uuid topic_id; /* from the assignment */
	unsigned owned;       /* a bit for each partition */
	unsigned pending;     /* assigned, but the committed offset is not fetched yet */
	bool has_to_tell;     /* the next heartbeat must report its partitions */
	int64_t position[SIM_PARTITIONS];
	int64_t heard_us;           /* when the last successful heartbeat was sent */
	int32_t heard_leader_epoch; /* of the coordinator that answered it */
	/* It has exceeded the session timeout since it joined. A deposed coordinator may hold its
	 * removal, uncommitted, which takes effect if that node is elected again. */
	bool has_lapsed;
	int64_t silent_until_us;
	/* for a delayed commit */
	char old_id[24];
	int32_t old_epoch;
	unsigned old_owned;
};

struct subscribers {
	struct subscriber all[SUBSCRIBERS];
	int64_t acked[SIM_PARTITIONS]; /* the highest offset whose commit was acknowledged */
	int64_t tried[SIM_PARTITIONS];
	bool has_streams; /* the protocol */
	bool is_unserved; /* the cluster's release lacks the protocol */
};

struct turn {
	struct subscriber *member;
	unsigned life;
	void (*done)(struct subscriber *m, struct turn *t, const void *response);
	int64_t began_us;
	unsigned parts;
	int64_t acked[SIM_PARTITIONS], sent[SIM_PARTITIONS];
};

static void subscriber_step(struct subscriber *m);

static struct subscribers *group_of(const struct subscriber *m)
{
	return m->client.sim->subscribers;
}

static struct turn *turn_new(struct subscriber *m)
{
	struct turn *t = xcalloc(1, sizeof(*t));

	t->member = m;
	t->life = m->life;
	t->began_us = sim_now_us(m->client.sim);
	memcpy(t->acked, group_of(m)->acked, sizeof(t->acked));
	return t;
}

static void turn_begins(void *ctx)
{
	struct turn *t = ctx;

	if (t->life == t->member->life)
		subscriber_step(t->member);
	free(t);
}

static void subscriber_later(struct subscriber *m, int64_t delay_ms)
{
	client_at(&m->client, delay_ms, turn_begins, turn_new(m));
}

static void turn_answered(void *owner, const void *response)
{
	struct turn *t = owner;

	if (t->life == t->member->life)
		t->done(t->member, t, response);
	free(t);
}

static void ask(struct subscriber *m, struct turn *t, enum api_key api, int16_t version,
		const void *body,
		void (*done)(struct subscriber *m, struct turn *t, const void *response))
{
	t->done = done;
	client_ask(&m->client, (unsigned)m->coordinator - 1, api, version, body, turn_answered, t);
}

/* ---- Ends ------------------------------------------------------------------------------------ */

static void subscriber_out(struct subscriber *m)
{
	if (m->epoch > 0) {
		memcpy(m->old_id, m->id, sizeof(m->id));
		m->old_epoch = m->epoch;
		m->old_owned = m->owned;
	}
	m->epoch = 0;
	m->has_lapsed = false;
	m->owned = m->pending = 0;
}

/* The process exits, and restarts later with another member id. */
static void subscriber_dies(struct subscriber *m, int64_t away_ms)
{
	subscriber_out(m);
	m->life++;
	snprintf(m->id, sizeof(m->id), "%u-%u", m->index, m->life);
	m->coordinator = -1;
	for (unsigned i = 0; i < SIM_NODES_MAX; i++)
		channel_free(m->client.channels[i]);
	client_init(&m->client, m->client.sim);
	subscriber_later(m, away_ms);
}

static int32_t coordinator_leader_epoch(const struct sim *s)
{
	return checks_epoch(s, OFFSETS_TOPIC,
			    coordinator_partition(str_of(GROUP), SIM_OFFSETS_PARTITIONS));
}

/* A member that heartbeats within its session timeout is never evicted. */
static void check_expelled(struct subscriber *m)
{
	struct sim *s = m->client.sim;
	int64_t silent_us = sim_now_us(s) - m->heard_us;

	/* Only a coordinator that has loaded the group since can have found an old removal. */
	if (m->has_lapsed && m->heard_leader_epoch != coordinator_leader_epoch(s))
		return;
	if (m->epoch > 0 && silent_us < SESSION_MIN_US &&
	    checks_is_coordinator(s, m->coordinator, GROUP))
		sim_fail(s, "node %d does not know subscriber %s of epoch %d, heard %d ms ago",
			 m->coordinator, m->id, m->epoch, (int)(silent_us / 1000));
}

static void subscriber_failed(struct subscriber *m, enum kafka_error error)
{
	switch (error) {
	case KERR_UNKNOWN_MEMBER_ID:
	case KERR_GROUP_ID_NOT_FOUND:
		check_expelled(m);
		subscriber_out(m);
		break;
	case KERR_FENCED_MEMBER_EPOCH: subscriber_out(m); break;
	case KERR_FENCED_INSTANCE_ID: subscriber_dies(m, 500); return;
	case KERR_UNSUPPORTED_VERSION: group_of(m)->is_unserved = true; return;
	case KERR_NONE: /* no response */
	case KERR_NOT_COORDINATOR:
	case KERR_COORDINATOR_NOT_AVAILABLE: m->coordinator = -1; break;
	default: break; /* also STALE_MEMBER_EPOCH: the next heartbeat resolves it */
	}
	subscriber_later(m, RETRY_MS);
}

/* ---- The coordinator ------------------------------------------------------------------------- */

static void coordinator_found(struct subscriber *m, struct turn *t UNUSED, const void *response)
{
	const struct find_coordinator_response *r = response;

	if (r && r->error_code == KERR_NONE)
		m->coordinator = r->node_id;
	subscriber_later(m, r && r->error_code == KERR_NONE ? 1 : RETRY_MS);
}

static void find_coordinator(struct subscriber *m)
{
	struct find_coordinator_request r;
	struct turn *t = turn_new(m);

	t->done = coordinator_found;
	WIRE_INIT(find_coordinator_request, &r);
	r.key = STR_LIT(GROUP);
	client_ask(&m->client, client_any_broker(&m->client), API_FIND_COORDINATOR, 3, &r,
		   turn_answered, t);
}

/* ---- Positions ------------------------------------------------------------------------------- */

/* The partitions that the coordinator certainly regards as this member's. After its session timeout
 * a member may have lost them without knowing yet. */
static unsigned surely_owned(const struct subscriber *m)
{
	bool is_heard = sim_now_us(m->client.sim) - m->heard_us < SESSION_MIN_US;

	return is_heard ? m->owned : 0;
}

/* The member owns the partition from now on. */
static void take_partition(struct subscriber *m, int32_t partition, int64_t offset,
			   const struct turn *t)
{
	struct sim *s = m->client.sim;
	struct subscribers *g = group_of(m);

	if (offset < t->acked[partition] || offset > g->tried[partition])
		sim_fail(s,
			 "partition %d: subscriber %s begins at %" PRId64 ", but %" PRId64
			 " was acknowledged, and %" PRId64 " the last that was sent",
			 partition, m->id, offset, t->acked[partition], g->tried[partition]);
	for (unsigned i = 0; i < SUBSCRIBERS; i++) {
		const struct subscriber *other = &g->all[i];

		if (other != m && (surely_owned(other) & 1u << partition))
			sim_fail(s, "partition %d: subscriber %s gets it, but %s has it", partition,
				 m->id, other->id);
	}
	m->position[partition] = MAX(offset, 0);
	m->owned |= 1u << partition;
}

static void positions_found(struct subscriber *m, struct turn *t, const void *response)
{
	const struct offset_fetch_response *r = response;
	const struct offset_fetch_response_topics *topic;

	if (!r || r->groups_count != 1 || r->groups[0].error_code != KERR_NONE ||
	    r->groups[0].topics_count != 1 ||
	    !checks_is_coordinator(m->client.sim, m->coordinator, GROUP)) {
		subscriber_failed(m, r && r->groups_count == 1
					     ? (enum kafka_error)r->groups[0].error_code
					     : KERR_NONE);
		return;
	}
	topic = &r->groups[0].topics[0];
	for (int32_t i = 0; i < topic->partitions_count; i++)
		if (topic->partitions[i].error_code == KERR_NONE) {
			m->pending &= ~(1u << topic->partitions[i].partition_index);
			take_partition(m, topic->partitions[i].partition_index,
				       topic->partitions[i].committed_offset, t);
		}
	m->has_to_tell = true;
	subscriber_later(m, 1);
}

static void find_positions(struct subscriber *m)
{
	struct offset_fetch_request r;
	struct offset_fetch_request_group group;
	struct offset_fetch_request_topics topic;
	int32_t indexes[SIM_PARTITIONS];

	WIRE_INIT(offset_fetch_request, &r);
	WIRE_INIT(offset_fetch_request_group, &group);
	WIRE_INIT(offset_fetch_request_topics, &topic);
	r.groups = &group;
	r.groups_count = 1;
	r.require_stable = true;
	group.group_id = STR_LIT(GROUP);
	group.member_id = str_of(m->id);
	group.member_epoch = m->epoch;
	group.topics = &topic;
	group.topics_count = 1;
	topic.name = STR_LIT(SIM_TOPIC);
	topic.partition_indexes = indexes;
	for (int32_t i = 0; i < SIM_PARTITIONS; i++)
		if (m->pending & 1u << i)
			indexes[topic.partition_indexes_count++] = i;
	ask(m, turn_new(m), API_OFFSET_FETCH, 9, &r, positions_found);
}

/* ---- Commits --------------------------------------------------------------------------------- */

static void commit(struct subscriber *m, struct turn *t, const char *id, int32_t epoch,
		   void (*done)(struct subscriber *m, struct turn *t, const void *response))
{
	struct offset_commit_request r;
	struct offset_commit_request_topic topic;
	struct offset_commit_request_partition parts[SIM_PARTITIONS];

	WIRE_INIT(offset_commit_request, &r);
	WIRE_INIT(offset_commit_request_topic, &topic);
	r.group_id = STR_LIT(GROUP);
	r.generation_id_or_member_epoch = epoch;
	r.member_id = str_of(id);
	r.topics = &topic;
	r.topics_count = 1;
	topic.name = STR_LIT(SIM_TOPIC);
	topic.partitions = parts;
	for (int32_t i = 0; i < SIM_PARTITIONS; i++) {
		struct offset_commit_request_partition *p = &parts[topic.partitions_count];

		if (!(t->parts & 1u << i))
			continue;
		WIRE_INIT(offset_commit_request_partition, p);
		p->partition_index = i;
		p->committed_offset = t->sent[i] = m->position[i];
		group_of(m)->tried[i] = MAX(group_of(m)->tried[i], m->position[i]);
		topic.partitions_count++;
	}
	ask(m, t, API_OFFSET_COMMIT, 9, &r, done);
}

static void committed(struct subscriber *m, struct turn *t, const void *response)
{
	const struct offset_commit_response *r = response;
	enum kafka_error error = KERR_NONE;

	if (!r || r->topics_count != 1) {
		subscriber_failed(m, KERR_NONE);
		return;
	}
	for (int32_t i = 0; i < r->topics[0].partitions_count; i++) {
		const struct offset_commit_response_partition *a = &r->topics[0].partitions[i];
		int64_t *acked = &group_of(m)->acked[a->partition_index];

		if (a->error_code == KERR_NONE)
			*acked = MAX(*acked, t->sent[a->partition_index]);
		else
			error = (enum kafka_error)a->error_code;
	}
	if (error != KERR_NONE)
		subscriber_failed(m, error);
	else
		subscriber_later(m, HEARTBEAT_MS / 2);
}

static void late_committed(struct subscriber *m, struct turn *t, const void *response)
{
	const struct offset_commit_response *r = response;

	for (unsigned i = 0; r && r->topics_count == 1 && i < SUBSCRIBERS; i++) {
		const struct subscriber *other = &group_of(m)->all[i];

		if (r->topics[0].partitions[0].error_code == KERR_NONE && other != m &&
		    (surely_owned(other) & t->parts))
			sim_fail(m->client.sim,
				 "subscriber %s of epoch %d has committed for partitions %x, which "
				 "%s has",
				 m->old_id, m->old_epoch, t->parts, other->id);
	}
	subscriber_later(m, RETRY_MS);
}

/* Sends a stale commit, with the old id and epoch, for a partition that has a new owner. */
static bool commit_late(struct subscriber *m)
{
	struct turn *t;

	/* It has rejoined with the same id and epoch, so the commit would be valid. */
	if (m->old_epoch == m->epoch && strcmp(m->old_id, m->id) == 0)
		m->old_owned = 0;
	for (unsigned i = 0; i < SUBSCRIBERS; i++) {
		unsigned taken = surely_owned(&group_of(m)->all[i]) & m->old_owned;

		if (&group_of(m)->all[i] == m || !taken)
			continue;
		t = turn_new(m);
		t->parts = taken & -taken;
		commit(m, t, m->old_id, m->old_epoch, late_committed);
		m->old_owned = 0;
		return true;
	}
	return false;
}

static void send_commit(struct subscriber *m)
{
	struct turn *t = turn_new(m);

	t->parts = m->owned;
	for (int32_t i = 0; i < SIM_PARTITIONS; i++)
		m->position[i] += m->owned >> i & 1;
	commit(m, t, m->id, m->epoch, committed);
}

/* ---- Heartbeats ------------------------------------------------------------------------------ */

/* The fields of a heartbeat response. */
struct heard {
	enum kafka_error error;
	int32_t epoch;
	bool has_assignment;
	unsigned given;
};

static void member_heard(struct subscriber *m, const struct turn *t, const struct heard *h)
{
	if (h->error != KERR_NONE) {
		subscriber_failed(m, h->error);
		return;
	}
	if (m->epoch > 0 && sim_now_us(m->client.sim) - m->heard_us >= SESSION_MIN_US)
		m->has_lapsed = true;
	if (checks_is_coordinator(m->client.sim, m->coordinator, GROUP)) {
		m->heard_us = t->began_us;
		m->heard_leader_epoch = coordinator_leader_epoch(m->client.sim);
	}
	m->epoch = h->epoch;
	if (!h->has_assignment) {
		subscriber_later(m, m->pending ? 1 : HEARTBEAT_MS);
		return;
	}
	say_debug("%.3f subscriber %s: epoch %d, partitions %x",
		  (double)sim_now_us(m->client.sim) / 1e6, m->id, m->epoch, h->given);
	if (m->owned & ~h->given) {
		memcpy(m->old_id, m->id, sizeof(m->id));
		m->old_epoch = m->epoch;
		m->old_owned = m->owned & ~h->given;
		m->has_to_tell = true;
	}
	m->owned &= h->given;
	m->pending = h->given & ~m->owned;
	subscriber_later(m, 1);
}

static void heartbeat_answered(struct subscriber *m, struct turn *t, const void *response)
{
	const struct consumer_group_heartbeat_response *r = response;
	struct heard h = {0};

	if (!r) {
		subscriber_failed(m, KERR_NONE);
		return;
	}
	h.error = (enum kafka_error)r->error_code;
	h.epoch = r->member_epoch;
	h.has_assignment = r->assignment != NULL;
	for (int32_t i = 0; r->assignment && i < r->assignment->topic_partitions_count; i++) {
		m->topic_id = r->assignment->topic_partitions[i].topic_id;
		for (int32_t j = 0; j < r->assignment->topic_partitions[i].partitions_count; j++)
			h.given |= 1u << r->assignment->topic_partitions[i].partitions[j];
	}
	member_heard(m, t, &h);
}

static void streams_heartbeat_answered(struct subscriber *m, struct turn *t, const void *response)
{
	const struct streams_group_heartbeat_response *r = response;
	struct heard h = {0};

	if (!r) {
		subscriber_failed(m, KERR_NONE);
		return;
	}
	h.error = (enum kafka_error)r->error_code;
	h.epoch = r->member_epoch;
	h.has_assignment = r->active_tasks_count >= 0;
	for (int32_t i = 0; i < r->active_tasks_count; i++)
		for (int32_t j = 0; j < r->active_tasks[i].partitions_count; j++)
			h.given |= 1u << r->active_tasks[i].partitions[j];
	member_heard(m, t, &h);
}

static bool tells_all(struct subscriber *m, int32_t epoch)
{
	return epoch >= 0 &&
	       (epoch == 0 || m->has_to_tell || world_below(&m->client.sim->world, 4) == 0);
}

static int32_t list_owned(const struct subscriber *m, int32_t indexes[SIM_PARTITIONS])
{
	int32_t count = 0;

	for (int32_t i = 0; i < SIM_PARTITIONS; i++)
		if (m->owned & 1u << i)
			indexes[count++] = i;
	return count;
}

static void
send_to_coordinator(struct subscriber *m, int32_t epoch, enum api_key api, const void *body,
		    void (*done)(struct subscriber *m, struct turn *t, const void *response))
{
	if (epoch < 0)
		client_tell(&m->client, (unsigned)m->coordinator - 1, api, 1, body);
	else
		ask(m, turn_new(m), api, 1, body, done);
}

/* For a stateless application with one processing step. */
static void send_streams_heartbeat(struct subscriber *m, int32_t epoch)
{
	struct streams_group_heartbeat_request_topology topology;
	struct streams_group_heartbeat_request_subtopology subtopology;
	struct streams_group_heartbeat_request_task_ids tasks = {.subtopology_id = STR_LIT("0")};
	struct streams_group_heartbeat_request r;
	struct str name = STR_LIT(SIM_TOPIC);
	int32_t indexes[SIM_PARTITIONS];

	WIRE_INIT(streams_group_heartbeat_request, &r);
	r.group_id = STR_LIT(GROUP);
	r.member_id = str_of(m->id);
	r.member_epoch = epoch;
	r.instance_id = str_of(m->instance);
	if (epoch == 0) {
		WIRE_INIT(streams_group_heartbeat_request_topology, &topology);
		WIRE_INIT(streams_group_heartbeat_request_subtopology, &subtopology);
		topology.subtopologies = &subtopology;
		topology.subtopologies_count = 1;
		subtopology.subtopology_id = tasks.subtopology_id;
		subtopology.source_topics = &name;
		subtopology.source_topics_count = 1;
		r.topology = &topology;
		r.process_id = str_of(m->id);
		r.rebalance_timeout_ms = REBALANCE_MS;
	}
	if (tells_all(m, epoch)) {
		tasks.partitions = indexes;
		tasks.partitions_count = list_owned(m, indexes);
		r.active_tasks = &tasks;
		r.active_tasks_count = epoch > 0 && m->owned;
		r.standby_tasks_count = r.warmup_tasks_count = 0;
		m->has_to_tell = false;
	}
	send_to_coordinator(m, epoch, API_STREAMS_GROUP_HEARTBEAT, &r, streams_heartbeat_answered);
}

static void send_heartbeat(struct subscriber *m, int32_t epoch)
{
	struct consumer_group_heartbeat_request r;
	struct consumer_group_heartbeat_request_topic_partitions topic = {0};
	struct str name = STR_LIT(SIM_TOPIC);
	int32_t indexes[SIM_PARTITIONS];

	if (group_of(m)->has_streams) {
		send_streams_heartbeat(m, epoch);
		return;
	}
	WIRE_INIT(consumer_group_heartbeat_request, &r);
	r.group_id = STR_LIT(GROUP);
	r.member_id = str_of(m->id);
	r.member_epoch = epoch;
	r.instance_id = str_of(m->instance);
	if (tells_all(m, epoch)) {
		r.rebalance_timeout_ms = REBALANCE_MS;
		r.subscribed_topic_names = &name;
		r.subscribed_topic_names_count = 1;
		r.topic_partitions = &topic;
		r.topic_partitions_count = epoch > 0 && m->owned;
		topic.topic_id = m->topic_id;
		topic.partitions = indexes;
		topic.partitions_count = list_owned(m, indexes);
		m->has_to_tell = false;
	}
	send_to_coordinator(m, epoch, API_CONSUMER_GROUP_HEARTBEAT, &r, heartbeat_answered);
}

/* ---- Life ------------------------------------------------------------------------------------ */

static void subscriber_step(struct subscriber *m)
{
	struct sim *s = m->client.sim;
	uint64_t dice = s->is_peaceful ? 1000 : world_below(&s->world, 1000);

	if (group_of(m)->is_unserved)
		return;
	if (sim_now_us(s) < m->silent_until_us && !s->is_peaceful) {
		subscriber_later(m, (m->silent_until_us - sim_now_us(s)) / 1000 + 1);
	} else if (dice < 12) {
		subscriber_dies(m, 200 + (int64_t)world_below(&s->world, 6000));
	} else if (dice < 30) {
		m->silent_until_us =
			sim_now_us(s) + 1000 * (1000 + (int64_t)world_below(&s->world, 5000));
		subscriber_later(m, 1);
	} else if (m->coordinator < 0) {
		find_coordinator(m);
	} else if (m->epoch > 0 && dice < 45) {
		/* the static member returns before its session expires */
		send_heartbeat(m, m->instance ? -2 : -1);
		subscriber_dies(m,
				200 + (int64_t)world_below(&s->world, m->instance ? 2000 : 4000));
	} else if (m->old_owned && dice < 500 && commit_late(m)) {
		return;
	} else if (m->epoch > 0 && m->pending) {
		find_positions(m);
	} else if (m->owned && !m->has_to_tell && world_below(&s->world, 2)) {
		send_commit(m);
	} else {
		send_heartbeat(m, m->epoch);
	}
}

void subscribers_start(struct sim *s)
{
	struct subscribers *g = s->subscribers = xcalloc(1, sizeof(*s->subscribers));

	g->has_streams = world_below(&s->world, 2);
	for (int32_t i = 0; i < SIM_PARTITIONS; i++)
		g->acked[i] = g->tried[i] = -1;
	for (unsigned i = 0; i < SUBSCRIBERS; i++) {
		struct subscriber *m = &g->all[i];

		client_init(&m->client, s);
		m->index = i;
		m->coordinator = -1;
		m->instance = i == SUBSCRIBERS - 1 ? "fixed" : NULL;
		snprintf(m->id, sizeof(m->id), "%u-0", i);
		subscriber_later(m, 2000 + (int64_t)world_below(&s->world, 4000));
	}
}

bool subscribers_are_settled(const struct sim *s, char *why, size_t why_len)
{
	const struct subscribers *g = s->subscribers;
	unsigned owned = 0;

	for (unsigned i = 0; i < SUBSCRIBERS && !g->is_unserved; i++) {
		if (g->all[i].epoch == 0 || g->all[i].epoch != g->all[0].epoch) {
			snprintf(why, why_len, "subscriber %s has epoch %d, another one %d",
				 g->all[i].id, g->all[i].epoch, g->all[0].epoch);
			return false;
		}
		owned |= g->all[i].owned;
	}
	if (g->is_unserved || owned == (1u << s->partitions) - 1)
		return true;
	snprintf(why, why_len, "the subscribers have partitions %x of %d", owned, s->partitions);
	return false;
}
