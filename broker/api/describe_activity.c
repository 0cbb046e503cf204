/* Each shard copies its tables. The connection's shard then removes what the caller did not request
 * or may not see, so one set of ACLs decides about the whole response. */
#include "api/describe_activity.h"

#include "base/limits.h"
#include "clients/client_table.h"
#include "clients/login_table.h"
#include "group/group.h"
#include "request/authorize.h"
#include "shard/history.h"
#include "wire/codec.h"

#include <stdlib.h>

struct gathering {
	struct request *request;
	struct node_activity *parts; /* by shard */
	struct lookups *lookups;     /* by shard */
	unsigned pending_count;
};

struct gathering_call {
	struct shard_call call;
	struct gathering *gathering;
};

/* ---- On each shard -------------------------------------------------------------------------- */

static int32_t history_describe(const struct shard *on, enum history_kind kind, struct arena *arena,
				struct node_activity_event **out,
				struct node_activity_coverage *coverage)
{
	const struct history_table *table = &on->history->tables[kind];
	const struct history_entry *entry;
	int64_t now_ms = env_wall_ms(on->env);
	int32_t count = 0;

	coverage->age_ms = MAX(now_ms - on->broker->started_ms, (int64_t)0);
	coverage->dropped = table->dropped_count;
	*out = WIRE_ARRAY(arena, node_activity_event, table->count);
	LIST_FOREACH (&table->entries, entry, struct history_entry, link) {
		const struct history_event *e = &entry->event;

		if (entry->is_name_truncated && e->resource_type != ACL_CLUSTER) {
			coverage->dropped++; /* it cannot be authorized */
			continue;
		}
		(*out)[count++] = (struct node_activity_event){
			.age_ms = MAX(now_ms - entry->timestamp_ms, (int64_t)0),
			.sender.principal = str_dup(arena, e->principal),
			.sender.host = str_dup(arena, e->host),
			.sender.client_id = str_dup(arena, e->client_id),
			.resource = {(int8_t)e->resource_type, str_dup(arena, e->name)},
			.kind = activity_kind_of(e->action),
			.text = str_dup(arena, e->detail),
		};
	}
	return count;
}

static void gathering_there(struct shard_call *call, struct shard *on)
{
	const struct gathering *g = CONTAINER_OF(call, struct gathering_call, call)->gathering;
	const struct describe_cluster_request *request = g->request->body;
	struct node_activity *part = &g->parts[on->index];
	int64_t now_ms = env_mono_us(on->env) / 1000;

	if (request->activity_tables & ACTIVITY_CLIENTS && on->clients)
		client_table_describe(on->clients, on->image, now_ms, &call->arena, part);
	if (request->activity_tables & ACTIVITY_FAILED_LOGINS && on->failed_logins)
		login_table_describe(on->failed_logins, now_ms, &call->arena, part);
	if (request->activity_tables & ACTIVITY_CHANGES && on->history)
		part->changes_count = history_describe(on, HISTORY_CHANGES, &call->arena,
						       &part->changes, &part->changes_coverage);
	if (request->activity_tables & ACTIVITY_REBALANCES && on->history)
		part->rebalances_count =
			history_describe(on, HISTORY_REBALANCES, &call->arena, &part->rebalances,
					 &part->rebalances_coverage);
	if (request->activity_tables & ACTIVITY_DEADLINES && request->activity_names_count == 1 &&
	    on->groups)
		group_deadlines(on->groups, request->activity_names[0], &call->arena, part);
	if (request->activity_tables & ACTIVITY_POSITIONS && on->clients) {
		const struct position_table *positions = client_table_positions(on->clients);

		position_table_describe(positions, on->image, now_ms, &call->arena, part);
		g->lookups[on->index] = position_table_lookups(positions, now_ms, &call->arena);
	} else {
		part->positions_coverage.age_ms = INT64_MAX;
	}
	if (request->activity_tables & ACTIVITY_MEMBERS && request->activity_names_count > 0 &&
	    on->groups)
		group_members_of_clients(on->groups, request->activity_names,
					 (size_t)request->activity_names_count, &call->arena, part);
}

/* ---- Filtering: each function compacts its array, and returns the new count ------------------ */

static bool resource_is_shown(const struct request *r,
			      const struct node_activity_resource *resource)
{
	const struct describe_cluster_request *request = r->body;

	if (request->activity_names_count > 0 &&
	    !bsearch(&resource->name, request->activity_names,
		     (size_t)request->activity_names_count, sizeof(struct str), str_order))
		return false;
	return resource->type == 0 || resource->type == ACL_CLUSTER ||
	       request_may_see(r, ACL_DESCRIBE, (enum acl_resource)resource->type, resource->name);
}

static int32_t filter_uses(const struct request *r, struct node_activity_use *uses, int32_t count)
{
	int32_t kept = 0;

	for (int32_t i = 0; i < count; i++)
		if (request_may_see(r, ACL_DESCRIBE, ACL_TOPIC, uses[i].topic))
			uses[kept++] = uses[i];
	return kept;
}

static int32_t filter_errors(const struct request *r, struct node_activity_error *errors,
			     int32_t count)
{
	int32_t kept = 0;

	for (int32_t i = 0; i < count; i++)
		if (resource_is_shown(r, &errors[i].resource))
			errors[kept++] = errors[i];
	return kept;
}

static void client_list_topics(struct node_activity_client *c, struct arena *arena)
{
	c->writes = arena_array(arena, (size_t)c->uses_count, sizeof(*c->writes));
	c->reads = arena_array(arena, (size_t)c->uses_count, sizeof(*c->reads));
	for (int32_t i = 0; i < c->uses_count; i++) {
		if (c->uses[i].write_age_ms >= 0)
			c->writes[c->writes_count++] = c->uses[i].topic;
		if (c->uses[i].read_age_ms >= 0)
			c->reads[c->reads_count++] = c->uses[i].topic;
	}
}

static int32_t filter_clients(struct request *r, struct node_activity_client *clients,
			      int32_t count)
{
	const struct describe_cluster_request *request = r->body;
	int32_t kept = 0;

	for (int32_t i = 0; i < count; i++) {
		struct node_activity_client c = clients[i];

		c.errors_count = filter_errors(r, c.errors, c.errors_count);
		if (request->activity_names_count > 0 && c.errors_count == 0)
			continue;
		c.uses_count = filter_uses(r, c.uses, c.uses_count);
		client_list_topics(&c, &r->arena);
		clients[kept++] = c;
	}
	return kept;
}

static int32_t filter_events(const struct request *r, struct node_activity_event *events,
			     int32_t count)
{
	int32_t kept = 0;

	for (int32_t i = 0; i < count; i++)
		if (resource_is_shown(r, &events[i].resource))
			events[kept++] = events[i];
	return kept;
}

static int32_t filter_positions(const struct gathering *g, struct node_activity *a)
{
	const struct request *r = g->request;
	int32_t kept = 0;

	for (int32_t i = 0; i < a->positions_count; i++) {
		struct node_activity_position p = a->positions[i];

		if (!resource_is_shown(r, &(struct node_activity_resource){ACL_TOPIC, p.topic}))
			continue;
		/* Any shard may have lost an earlier connection of the same consumer. */
		if (a->positions_coverage.dropped > 0)
			p.watched_ms = MIN(p.watched_ms, a->positions_coverage.age_ms);
		if (p.is_open && p.began_at_end &&
		    position_is_contested(&p, g->lookups, r->shard->broker->shard_count))
			p.watched_ms = 0;
		a->positions[kept++] = p;
	}
	return kept;
}

static void hide_members(const struct request *r, struct node_activity_event *members,
			 int32_t count)
{
	for (struct node_activity_event *e = members; e < members + count; e++)
		if (!request_may_see(r, ACL_DESCRIBE, ACL_GROUP, e->resource.name))
			*e = (struct node_activity_event){.age_ms = e->age_ms,
							  .sender = e->sender,
							  .resource = {ACL_GROUP, STR_LIT("")},
							  .text = STR_LIT("")};
}

/* ---- The request ---------------------------------------------------------------------------- */

void activity_respond(struct request *r, const struct node_activity *activity)
{
	struct describe_cluster_response *response = r->response;
	struct out out;

	out_init(&out, MESSAGE_BYTES_MAX);
	if (message_encode(&node_activity_desc, ACTIVITY_VERSION, activity, &out, NULL, NULL) < 0)
		response->error_code = KERR_MESSAGE_TOO_LARGE;
	else
		response->activity = (struct slice){
			.data = arena_memdup(&r->arena, out.data, out.len), .len = out.len};
	out_fini(&out);
}

static void gathering_back(struct shard_call *call)
{
	struct gathering *g = CONTAINER_OF(call, struct gathering_call, call)->gathering;
	struct request *r = g->request;

	if (--g->pending_count > 0)
		return;

	struct node_activity all =
		activity_concat(g->parts, r->shard->broker->shard_count, &r->arena);

	all.clients_count = filter_clients(r, all.clients, all.clients_count);
	all.changes_count = filter_events(r, all.changes, all.changes_count);
	all.rebalances_count = filter_events(r, all.rebalances, all.rebalances_count);
	all.positions_count = filter_positions(g, &all);
	hide_members(r, all.members, all.members_count);
	activity_respond(r, &all);
	request_done(r);
}

void describe_activity(struct request *r)
{
	const struct broker *broker = r->shard->broker;
	struct describe_cluster_request *request = r->body;
	struct describe_cluster_response *response = r->response;

	response->controller_id = broker->node_id;
	if (!request_may_on_cluster(r, ACL_DESCRIBE) ||
	    !request_may_on_cluster(r, ACL_DESCRIBE_CONFIGS)) {
		const struct node_activity denial = {.error_code =
							     KERR_CLUSTER_AUTHORIZATION_FAILED};

		activity_respond(r, &denial);
		return;
	}
	if (request->activity_names_count > 1)
		qsort(request->activity_names, (size_t)request->activity_names_count,
		      sizeof(struct str), str_order);

	struct gathering *g = arena_alloc(&r->arena, sizeof(*g));

	*g = (struct gathering){
		.request = r,
		.parts = WIRE_ARRAY(&r->arena, node_activity, broker->shard_count),
		.lookups = arena_zalloc(&r->arena, broker->shard_count * sizeof(*g->lookups)),
		.pending_count = broker->shard_count,
	};
	request_hold(r);
	for (unsigned i = 0; i < broker->shard_count; i++) {
		struct gathering_call *c = arena_alloc(&r->arena, sizeof(*c));

		c->gathering = g;
		c->call = (struct shard_call){
			.there = gathering_there, .back = gathering_back, .keeper = &r->arena};
		request_call(r, broker->shards[i], &c->call);
	}
}
