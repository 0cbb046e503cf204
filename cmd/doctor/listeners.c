/* The brokers' advertised addresses: whether each leads to its broker from this host, and which
 * tunnel option helps if not. */
#include "cmd/doctor/doctor_int.h"

#include "base/affix.h"
#include "base/host_port.h"
#include "client/admin/identity.h"
#include "output/escape.h"

#include <string.h>

/* The local port that is suggested for the first broker's port forward. */
#define FORWARD_PORT_FIRST 19092

static bool bootstrap_is_loopback(const struct doctor *d)
{
	const char *list = client_config_str(d->config, CC_BOOTSTRAP_SERVERS);

	return list && (text_starts_with_nocase(list, "localhost") ||
			strncmp(list, "127.", 4) == 0 || strncmp(list, "[::1]", 5) == 0);
}

/* A broker that has crashed is advertised until it is fenced. A sole broker has just responded. */
static const char *address_remedy(struct doctor *d, const char *remedy)
{
	if (d->broker_count == 1)
		return remedy;
	return arena_printf(&d->run->arena, "if it has just stopped, start it; otherwise %s",
			    remedy);
}

static void check_listener(struct doctor *d, struct doctor_broker *b)
{
	const char *subject = arena_printf(&d->run->arena, "broker %d", b->id);

	finding_section(d, "broker %d, advertised as %s:%d", b->id, b->host, b->port);
	b->is_reachable = doctor_server(d, b->host, b->port, b);
	if (b->is_reachable && (!host_is_loopback(b->host) || bootstrap_is_loopback(d)))
		return;
	if (b->is_reachable)
		finding(d, SEVERITY_WARN, "listener", subject,
			"set advertised.listeners to a name or address of the machine",
			"it advertises %s:%d, which is reachable only on its own machine", b->host,
			b->port);
	else if (b->is_silent)
		finding(d, SEVERITY_FAIL, "listener", subject,
			"check whether its process or machine is paused or overloaded, and any "
			"proxy in front of it",
			"%s:%d accepts connections, but does not respond", b->host, b->port);
	else if (b->is_refusing)
		finding(d, SEVERITY_FAIL, "listener", subject, "see the finding about that address",
			"%s:%d responds, but this client cannot use it", b->host, b->port);
	else if (host_is_loopback(b->host))
		finding(d, SEVERITY_FAIL, "listener", subject,
			address_remedy(d,
				       "each client (and each container) looks for the broker on "
				       "its own machine: set advertised.listeners to a name or "
				       "address that clients reach; with docker, give it two "
				       "listeners, one advertised as the service name for "
				       "containers and one as localhost for the host, on different "
				       "ports"),
			"it advertises %s:%d, but is not at that address", b->host, b->port);
	else
		finding(d, SEVERITY_FAIL, "listener", subject,
			address_remedy(d, "set advertised.listeners of this broker to a name and "
					  "port that clients can reach (listeners is only what it "
					  "binds)"),
			"the bootstrap server responds, but advertises %s:%d, which is unreachable "
			"from here",
			b->host, b->port);
}

/* Brokers of different releases: fine while upgrading, a trap if forgotten. */
static void check_mix(struct doctor *d)
{
	const struct doctor_broker *first = NULL;

	for (unsigned i = 0; i < d->broker_count; i++) {
		const struct doctor_broker *b = &d->brokers[i];

		if (!b->has_versions)
			continue;
		if (!first)
			first = b;
		for (size_t key = 0; key < ARRAY_LEN(b->api_max); key++) {
			const struct api *api = api_by_key((int)key);

			/* Apache's broker offers these only with a telemetry plugin. */
			if (b->api_max[key] == first->api_max[key] ||
			    key == API_GET_TELEMETRY_SUBSCRIPTIONS || key == API_PUSH_TELEMETRY)
				continue;
			finding(d, SEVERITY_WARN, "versions",
				arena_printf(&d->run->arena, "brokers %d and %d", first->id, b->id),
				"finish the upgrade: clients are limited to the older release's "
				"API versions",
				"they run different releases (%s up to %d and %d)",
				api ? api->name : "an unknown request", first->api_max[key],
				b->api_max[key]);
			return;
		}
	}
}

/* Whether the advertised address leads to another broker. One of Kafka 4.4 may refuse a connection
 * that is meant for another node; others are recognized by their cluster id or node id, or by
 * rejecting the login that the bootstrap server has accepted. */
static bool check_misrouted(struct doctor *d, struct doctor_broker *b)
{
	struct call call = {
		.target = TO_NODE(b->id),
		.api_key = API_METADATA,
		.request = WIRE_NEW(&d->run->arena, metadata_request),
		.no_retry = true,
	};
	const struct metadata_response *response;
	const char *other = NULL;

	if (client_call_all(d->client, &call, 1, NULL) < 0)
		return false;
	response = call.response;
	if (call.rc == 0 && !str_eq(response->cluster_id, d->metadata->cluster_id))
		other = arena_printf(&d->run->arena, "another cluster (%.*s)",
				     STR(response->cluster_id));
	else if (call.rc < 0 && call.err.kafka_error == KERR_REBOOTSTRAP_REQUIRED)
		other = "another cluster or broker";
	else if (call.rc == E_AUTH)
		other = "a broker that rejects the login, perhaps of another cluster";
	call_fini(&call);

	bool is_undecided = !other && call.rc == 0 && d->broker_count > 1;
	int32_t actual_id = is_undecided ? identity_of(d->client, d->metadata, b->id) : -1;

	if (actual_id >= 0 && actual_id != b->id)
		other = arena_printf(&d->run->arena, "broker %d", actual_id);
	if (!other)
		return false;
	b->is_reachable = false;
	finding(d, SEVERITY_FAIL, "listener", arena_printf(&d->run->arena, "broker %d", b->id),
		"correct its advertised.listeners, or map the address as shown below",
		"its advertised address %s:%d leads to %s", b->host, b->port, other);
	return true;
}

/* A kavka broker reports this failure as a message without an error code. */
static void check_inter_broker_login(struct doctor *d, const struct doctor_broker *b)
{
	struct call call = {
		.target = TO_NODE(b->id),
		.api_key = API_DESCRIBE_CLUSTER,
		.request = WIRE_NEW(&d->run->arena, describe_cluster_request),
		.no_retry = true,
	};
	const char *failure = "cannot log in to its inter-broker listener";
	const struct describe_cluster_response *response;

	if (client_call_all(d->client, &call, 1, NULL) < 0)
		return;
	response = call.response;
	if (call.rc == 0 && str_is(response->error_message, failure))
		finding(d, SEVERITY_WARN, "listener",
			arena_printf(&d->run->arena, "broker %d", b->id),
			"its log has the reason; check sasl.mechanism.inter.broker.protocol and "
			"the listener's credentials, truststore and advertised address",
			"it %s, which transactions, share groups and replication need", failure);
	call_fini(&call);
}

/* Containers usually publish each broker's own port on the host of the bootstrap server. */
static bool ports_are_published(const struct doctor *d)
{
	bool has_bootstrap_port = false;

	for (unsigned i = 0; i < d->broker_count; i++) {
		has_bootstrap_port |= d->brokers[i].port == d->bootstrap.port;
		for (unsigned j = 0; j < i; j++)
			if (d->brokers[j].port == d->brokers[i].port)
				return false;
	}
	return has_bootstrap_port;
}

const char *doctor_map_option(struct doctor *d, const char *map)
{
	const char *pair = arena_printf(&d->run->arena, "kavka.address.map=%s", map);
	struct out word;

	out_init(&word, SIZE_MAX / 2);
	escape_shell(&word, str_of(pair));
	pair = arena_printf(&d->run->arena, "--command-property %.*s", (int)word.len,
			    (char *)word.data);
	out_fini(&word);
	return pair;
}

static void suggest_tunnel(struct doctor *d)
{
	bool is_published = ports_are_published(d);
	bool needs_forwards = d->broker_count > 1 && !is_published;
	struct arena *a = &d->run->arena;
	const char *map = "", *advice = "add";

	for (unsigned i = 0; i < d->broker_count; i++) {
		struct host_port from = {d->brokers[i].host, (uint16_t)d->brokers[i].port};
		struct host_port to = d->bootstrap;

		if (is_published)
			to.port = from.port;
		else if (needs_forwards)
			to = (struct host_port){"localhost", (uint16_t)(FORWARD_PORT_FIRST + i)};
		map = arena_printf(a, "%s%s%s=%s", map, i ? "," : "", host_port_text(a, from),
				   host_port_text(a, to));
	}
	if (needs_forwards)
		advice = "run ssh -D 1080 BASTION and add --command-property "
			 "kavka.socks5.proxy=localhost:1080; or forward one port to each broker "
			 "and add";
	finding_with(d, SEVERITY_INFO, "tunnel", "cluster",
		     (struct remedy){advice, doctor_map_option(d, map)},
		     "the bootstrap server seems to be reached through a port forward");
}

bool doctor_listeners(struct doctor *d)
{
	bool is_misrouted = false, has_contact = false;

	for (unsigned i = 0; i < d->broker_count; i++) {
		struct doctor_broker *b = &d->brokers[i];

		check_listener(d, b);
		if (b->is_reachable && check_misrouted(d, b))
			is_misrouted = true;
		if (b->is_reachable)
			check_inter_broker_login(d, b);
		has_contact |= b->is_reachable || b->is_refusing;
	}
	if (is_misrouted || !has_contact)
		suggest_tunnel(d);
	if (!is_misrouted)
		check_mix(d);
	return !is_misrouted;
}
