/* DescribeClientQuotas, and the host name lookups of AlterClientQuotas. */
#include "api/handlers.h"
#include "config/config_translated.h"
#include "metadata/describe_quotas.h"
#include "request/controller_request.h"
#include "wire/codec.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <stdlib.h>

void handle_describe_client_quotas(struct request *r)
{
	describe_quotas(r->shard->image, r->body, r->response, &r->arena);
	request_done(r);
}

/* ---- AlterClientQuotas ----------------------------------------------------------------------- */

struct checked_host {
	const char *name; /* NULL: the entry sets no quota for a host name */
	bool is_unknown;
	struct alter_client_quotas_request_entry_data entry;
};

/* The controller cannot wait for name lookups: entries for unknown hosts are refused here. */
struct host_check {
	struct env_work work;
	struct request *request;
	struct checked_host *hosts; /* one for each entry of the request */
	int32_t count;
};

static bool is_address(const char *host)
{
	struct in6_addr address;

	return inet_pton(AF_INET, host, &address) == 1 || inet_pton(AF_INET6, host, &address) == 1;
}

/* The name to look up, or NULL. Removal needs no lookup, so that the quota of a host that is gone
 * can be removed. */
static const char *host_to_check(const struct alter_client_quotas_request_entry_data *e,
				 struct arena *arena)
{
	const char *host;

	if (e->entity_count != 1 || !str_is(e->entity[0].entity_type, "ip") ||
	    e->entity[0].entity_name.len == 0)
		return NULL;
	host = str_dup(arena, e->entity[0].entity_name).data;
	for (int32_t i = 0; i < e->ops_count; i++)
		if (!e->ops[i].remove)
			return is_address(host) ? NULL : host;
	return NULL;
}

/* Another thread. */
static void hosts_look_up(struct env_work *work)
{
	struct host_check *h = CONTAINER_OF(work, struct host_check, work);
	/* Without hints, glibc finds only addresses of the families that this machine has. */
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};

	for (int32_t i = 0; i < h->count; i++) {
		struct addrinfo *found;

		if (!h->hosts[i].name)
			continue;
		h->hosts[i].is_unknown = getaddrinfo(h->hosts[i].name, NULL, &hints, &found) != 0;
		if (!h->hosts[i].is_unknown)
			freeaddrinfo(found);
	}
}

/* Adds the refused entries to the controller's results. */
static void hosts_answer(struct controller_request *c)
{
	const struct host_check *h = c->state;
	struct request *r = c->request;
	struct alter_client_quotas_response *response = r->response;
	struct alter_client_quotas_response_entry_data *all =
		WIRE_ARRAY(&r->arena, alter_client_quotas_response_entry_data,
			   response->entries_count + h->count);

	for (int32_t i = 0; i < response->entries_count; i++)
		all[i] = response->entries[i];
	response->entries = all;
	for (int32_t i = 0; i < h->count; i++) {
		struct alter_client_quotas_response_entry_data *to;

		if (!h->hosts[i].is_unknown)
			continue;
		to = &all[response->entries_count++];
		wire_convert(&alter_client_quotas_response_entry_data_struct, to,
			     &alter_client_quotas_request_entry_data_struct, &h->hosts[i].entry,
			     &r->arena);
		to->error_code = KERR_INVALID_REQUEST;
		to->error_message = str_of(arena_printf(
			&r->arena, "%s is not a valid IP or resolvable host.", h->hosts[i].name));
	}
}

static void hosts_looked_up(struct env_work *work)
{
	struct host_check *h = CONTAINER_OF(work, struct host_check, work);
	struct alter_client_quotas_request *request = h->request->body;
	struct controller_request *c = controller_request_new(h->request, hosts_answer);

	request->entries_count = 0;
	for (int32_t i = 0; i < h->count; i++)
		if (!h->hosts[i].is_unknown)
			request->entries[request->entries_count++] = h->hosts[i].entry;
	c->state = h;
	controller_request_send(c);
	request_done(h->request);
}

void handle_alter_client_quotas(struct request *r)
{
	const struct alter_client_quotas_request *request = r->body;
	struct host_check *h = arena_alloc(&r->arena, sizeof(*h));
	bool has_hosts = false;

	*h = (struct host_check){
		.work = {.run = hosts_look_up, .done = hosts_looked_up},
		.request = r,
		.count = request->entries_count,
		.hosts = arena_array(&r->arena, (size_t)request->entries_count, sizeof(*h->hosts)),
	};
	for (int32_t i = 0; i < h->count; i++) {
		h->hosts[i].entry = request->entries[i];
		h->hosts[i].name = host_to_check(&request->entries[i], &r->arena);
		has_hosts |= h->hosts[i].name != NULL;
	}
	if (has_hosts && !config_is_stand_in(r->shard->config))
		r->shard->env->ops->work(r->shard->env, &h->work);
	else
		send_to_controller(r);
}
