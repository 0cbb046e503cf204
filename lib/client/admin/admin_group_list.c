#include "client/admin/admin.h"
#include "client/admin/admin_group.h"
#include "client/admin/identity.h"

struct call admin_groups_list_call(int32_t node_id)
{
	static const struct list_groups_request unfiltered;

	return (struct call){
		.target = TO_NODE(node_id), .api_key = API_LIST_GROUPS, .request = &unfiltered};
}

/* While a coordinator moves, two brokers may list the same group; `seen` has the ids so far. */
static void listing_add(struct group_listing *listing, const struct call *call, struct map *seen,
			struct arena *arena)
{
	const struct list_groups_response *r = call->response;
	const struct client_broker *broker = client_broker(call->client, call->node_id);
	struct str host = broker ? str_dup(arena, str_of(broker->host)) : STR_NULL;

	for (int32_t i = 0; i < r->groups_count; i++) {
		const struct list_groups_response_listed_group *from = &r->groups[i];
		struct str id = from->group_id;

		if (map_get(seen, id.data, id.len))
			continue;
		map_put(seen, arena_zalloc(arena, sizeof(struct map_node)), id.data, id.len);
		listing->groups[listing->count++] = (struct group_view){
			.id = str_dup(arena, id),
			.protocol = str_dup(arena, from->protocol_type),
			.state = str_dup(arena, from->group_state),
			.listed_type = str_dup(arena, from->group_type),
			.type = group_type_parse(from->group_type),
			.coordinator_id = call->node_id,
			.coordinator_host = host,
			.coordinator_port = broker ? broker->port : -1,
		};
	}
}

static void listing_fail(struct group_listing *listing, const struct call *call)
{
	const struct list_groups_response *r = call->response;
	struct err *why = &listing->failures[listing->failure_count++];

	*why = call->err;
	why->code = call->rc; /* an interrupted call has no `err` */
	if (call->rc == 0)
		admin_error(why, r->error_code, STR_NULL, "ListGroups");
	err_add(why, why->code, "cannot list the groups of broker %d", call->target.node_id);
}

struct group_listing group_listing_of(struct call *const *calls, size_t count, struct arena *arena)
{
	struct group_listing listing = {0};
	struct map seen;
	size_t max = 1;

	for (size_t i = 0; i < count; i++) {
		const struct list_groups_response *r = calls[i]->response;

		if (calls[i]->rc == 0)
			max += (size_t)r->groups_count;
	}
	listing.groups = arena_array(arena, max, sizeof(*listing.groups));
	listing.failures = arena_array(arena, count + 1, sizeof(*listing.failures));
	map_init(&seen);
	for (size_t i = 0; i < count; i++) {
		const struct list_groups_response *r = calls[i]->response;

		if (calls[i]->rc == 0)
			listing_add(&listing, calls[i], &seen, arena);
		if (calls[i]->rc < 0 || r->error_code)
			listing_fail(&listing, calls[i]);
	}
	map_fini(&seen);
	return listing;
}

static bool offsets_topic_is_resolved(void *client)
{
	const struct client_topic *t = client_topic(client, STR_LIT(GROUP_OFFSETS_TOPIC));

	return !t || t->is_known || t->error;
}

static int listing_read(struct client *c, bool fails_fast, struct arena *arena,
			struct group_listing *out, struct err *err)
{
	const struct client_broker *brokers;
	int rc = client_brokers(c, &brokers) > 0 ? 0 : client_refresh_wait(c, err);
	size_t count = client_brokers(c, &brokers);
	struct call **calls = arena_array(arena, count + 1, sizeof(struct call *));
	struct admin_batch batch;

	admin_batch_init(&batch, c, fails_fast);
	for (size_t i = 0; rc == 0 && i < count; i++)
		calls[i] = admin_batch_add(&batch, admin_groups_list_call(brokers[i].id));
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (admin_batch_await(&batch, calls[i], NULL) == E_INTERRUPTED)
			rc = err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	/* admin_groups_offline_count() needs its metadata, which may arrive after the lists. */
	if (rc == 0 && !offsets_topic_is_resolved(c) &&
	    client_wait(c, offsets_topic_is_resolved, c, admin_batch_patience_ms(&batch)) ==
		    E_INTERRUPTED)
		rc = err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
	if (rc == 0)
		identity_check_calls(c, calls, count);
	*out = group_listing_of(calls, rc == 0 ? count : 0, arena);
	admin_batch_fini(&batch);
	return rc;
}

static bool listing_lost_broker(const struct group_listing *listing)
{
	for (size_t i = 0; i < listing->failure_count; i++)
		if (listing->failures[i].code == E_NOT_FOUND)
			return true;
	return false;
}

int admin_groups_list(struct client *c, bool fails_fast, struct arena *arena,
		      struct group_listing *out, struct err *err)
{
	int rc = listing_read(c, fails_fast, arena, out, err);

	/* A broker was fenced meanwhile. Its groups have moved to brokers that had responded. */
	if (rc == 0 && !fails_fast && listing_lost_broker(out))
		rc = listing_read(c, fails_fast, arena, out, err);
	return rc;
}

int32_t admin_groups_offline_count(const struct client *c)
{
	const struct client_topic *t = client_topic(c, STR_LIT(GROUP_OFFSETS_TOPIC));
	int32_t count = 0;

	for (int32_t i = 0; i < t->partition_count; i++)
		count += t->partitions[i].leader < 0;
	return count;
}
