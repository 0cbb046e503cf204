/* From a ZooKeeper connect string to the active controller. Each address is first sent ZooKeeper's
 * `srvr`, which a real ZooKeeper answers too; only kavka's controller then gets Kafka requests. */
#include "zookeeper/zookeeper_int.h"

#include "base/clock.h"
#include "base/java_string.h"
#include "base/libuv.h"
#include "base/say.h"
#include "wire/errors.h"
#include "wire/codec.h"
#include "wire/messages.h"

#include <stdio.h>
#include <stdlib.h>

#define SAY_PLACE "broker/zookeeper"

#define STEP_TIMEOUT_MS 5000
#define RETRY_MS 200
#define WARN_INTERVAL_MS 10000
#define REPLY_BYTES_MAX 1024
#define ENDPOINT_TYPE_CONTROLLER 2

#define NO_LEADER_TEXT "no leader is reachable (is a majority of the servers running?)"

struct connect_string {
	struct host_port *addresses;
	size_t address_count;
	const char *chroot;
};

/* What the attempts to open a session have found. A NULL host: nothing. */
struct search {
	struct host_port member; /* the last controller that answered */
	struct host_port leader; /* the leader that it named */
};

static int connect_string_parse(struct connect_string *out, const char *connect, struct arena *a,
				struct err *err)
{
	const char *trimmed = str_dup(a, java_trim(str_of(connect))).data;
	size_t hosts_len = strcspn(trimmed, "/");
	char *hosts = arena_strndup(a, trimmed, hosts_len);
	char *chroot = arena_strdup(a, trimmed + hosts_len);
	bool is_valid = !strstr(trimmed, "//");

	for (size_t len = strlen(chroot); len > 0 && chroot[len - 1] == '/'; len--)
		chroot[len - 1] = '\0';
	*out = (struct connect_string){
		.addresses = arena_array(a, hosts_len + 1, sizeof(*out->addresses)),
		.chroot = chroot,
	};
	while (hosts && is_valid) {
		const char *text = strsep(&hosts, ", ");
		struct host_port_parts parts = host_port_split_server(str_of(text));
		int32_t port = str_is_null(parts.port_text) ? CLIENT_PORT_DEFAULT : parts.port;

		if (!*text)
			continue;
		is_valid = !parts.has_bare_colon && port > 0;
		out->addresses[out->address_count++] =
			(struct host_port){str_dup(a, parts.host).data, (uint16_t)port};
	}
	if (!is_valid || out->address_count == 0)
		return err_set(err, E_INVALID,
			       "invalid ZooKeeper address '%s': expected host:port,...[/chroot]",
			       connect);
	return 0;
}

/* ---- One address ---------------------------------------------------------------------------- */

static int dial(struct probe *probe, struct host_port address, struct err *err)
{
	struct probe_addr addrs[PROBE_ADDRS_MAX];
	unsigned count;
	int rc = probe_resolve(address.host, address.port, STEP_TIMEOUT_MS, addrs, &count);

	probe_close(probe);
	if (rc < 0)
		return err_set(err, E_UNREACHABLE, "the host name does not resolve");
	for (unsigned i = 0; i < count; i++) {
		rc = probe_connect(probe, &addrs[i], STEP_TIMEOUT_MS);
		if (rc == 0)
			return 0;
	}
	return err_set(err, E_UNREACHABLE, "%s", err_text(rc));
}

static int identify(struct host_port address, int32_t *node_id, struct err *err)
{
	struct probe probe = {.fd = -1};
	char reply[REPLY_BYTES_MAX] = "";
	size_t len = 0;
	int rc = dial(&probe, address, err);

	if (rc < 0)
		return rc;

	ssize_t n = probe_send(&probe, "srvr", 4, NULL);

	while (n >= 0 && len < sizeof(reply) - 1) {
		n = probe_receive(&probe, reply + len, sizeof(reply) - 1 - len, NULL);
		if (n <= 0)
			break;
		len += (size_t)n;
	}
	probe_close(&probe);

	const char *label = strstr(reply, NODE_ID_LABEL);

	if (label) {
		*node_id = (int32_t)strtol(label + strlen(NODE_ID_LABEL), NULL, 10);
		return 0;
	}
	if (strcasestr(reply, "zookeeper") || strstr(reply, "not in the whitelist"))
		return err_set(err, E_INVALID,
			       "a real ZooKeeper runs there, and kavka does not speak its protocol "
			       "(run kavka's zookeeper-server-start in its place; tools reach an "
			       "existing cluster with --bootstrap-server)");
	/* Not final: a container's port forwarder accepts connections before the server is up. */
	return err_set(err, E_UNREACHABLE,
		       "the server there is not zookeeper-server-start (is it a broker's port?)");
}

int session_call(struct zookeeper_session *z, int16_t api_key, int16_t version, const void *request,
		 void *response, struct err *err)
{
	struct err why = {0};
	void *decoded;

	if (probe_call(&z->probe, api_key, version, request, &z->arena, &decoded, &why) < 0)
		return err_set(err, E_UNREACHABLE, "%s", err_message(&why));
	memcpy(response, &decoded, sizeof(decoded));
	return 0;
}

int session_check(int16_t error_code, struct err *err)
{
	if (error_code == KERR_NONE)
		return 0;
	return err_set(err, E_UNREACHABLE, "the controller is not active (%s)",
		       kafka_error_name(error_code));
}

/* The address of a controller's clientPort; a NULL host if it has not registered yet. */
static struct host_port client_address(struct zookeeper_session *z,
				       const struct describe_cluster_response *cluster, int32_t id)
{
	for (int32_t i = 0; i < cluster->brokers_count; i++)
		if (cluster->brokers[i].broker_id == id)
			return (struct host_port){str_dup(&z->arena, cluster->brokers[i].host).data,
						  (uint16_t)cluster->brokers[i].port};
	return (struct host_port){0};
}

static int voter_order(const void *a, const void *b)
{
	return ((const struct zookeeper_voter *)a)->id - ((const struct zookeeper_voter *)b)->id;
}

/* The leader is reached at the address that has just worked, which may be a forwarded port. */
static void session_take_voters(struct zookeeper_session *z,
				const struct describe_quorum_response *quorum,
				const struct describe_cluster_response *cluster)
{
	z->voters = arena_array(&z->arena, (size_t)quorum->nodes_count + 1, sizeof(*z->voters));
	z->voter_count = 0;
	for (int32_t i = 0; i < quorum->nodes_count; i++) {
		const struct describe_quorum_response_node *node = &quorum->nodes[i];
		struct host_port address = client_address(z, cluster, node->node_id);
		struct host_port peer = {0};

		if (node->node_id == z->leader_id) {
			z->advertised = address;
			address = z->address;
		}
		if (node->listeners_count > 0)
			peer = (struct host_port){str_dup(&z->arena, node->listeners[0].host).data,
						  node->listeners[0].port};
		if (!address.host)
			address = peer;
		if (address.host && node->node_id >= 0)
			z->voters[z->voter_count++] =
				(struct zookeeper_voter){node->node_id, address, peer};
	}
	qsort(z->voters, (size_t)z->voter_count, sizeof(*z->voters), voter_order);
}

/* Succeeds if z->address is the active controller. */
static int session_open_at(struct zookeeper_session *z, struct search *search, struct err *err)
{
	struct describe_cluster_request cluster_request;
	struct describe_quorum_request_partition_data partition = {0};
	struct describe_quorum_request_topic_data topic;
	struct describe_quorum_request quorum_request;
	struct describe_cluster_response *cluster = NULL;
	struct describe_quorum_response *quorum = NULL;
	int32_t node_id;
	int rc = identify(z->address, &node_id, err);

	WIRE_INIT(describe_cluster_request, &cluster_request);
	cluster_request.endpoint_type = ENDPOINT_TYPE_CONTROLLER;
	if (rc == 0)
		rc = dial(&z->probe, z->address, err);
	if (rc == 0)
		rc = session_call(z, API_DESCRIBE_CLUSTER, 1, &cluster_request, &cluster, err);
	if (rc != 0)
		return rc;
	search->member = z->address;
	if (cluster->error_code != KERR_NONE || cluster->controller_id < 0)
		return err_set(err, E_UNREACHABLE, NO_LEADER_TEXT);
	search->leader = client_address(z, cluster, cluster->controller_id);

	WIRE_INIT(describe_quorum_request_topic_data, &topic);
	topic.topic_name = STR_LIT("__cluster_metadata");
	topic.partitions = &partition;
	topic.partitions_count = 1;
	WIRE_INIT(describe_quorum_request, &quorum_request);
	quorum_request.topics = &topic;
	quorum_request.topics_count = 1;
	rc = session_call(z, API_DESCRIBE_QUORUM, 2, &quorum_request, &quorum, err);
	if (rc == 0)
		rc = session_check(quorum->error_code, err);
	if (rc != 0)
		return rc;
	if (quorum->topics_count != 1 || quorum->topics[0].partitions_count != 1)
		return err_set(err, E_UNREACHABLE, "malformed DescribeQuorum response");
	rc = session_check(quorum->topics[0].partitions[0].error_code, err);
	if (rc < 0)
		return rc;
	z->cluster_id = str_dup(&z->arena, cluster->cluster_id).data;
	z->leader_id = quorum->topics[0].partitions[0].leader_id;
	z->leader_epoch = quorum->topics[0].partitions[0].leader_epoch;
	session_take_voters(z, quorum, cluster);
	if (z->voter_count == 0)
		return err_set(err, E_UNREACHABLE, "the quorum has no voters");
	return metadata_fetch(z, err);
}

/* ---- Sessions ------------------------------------------------------------------------------- */

/* The given addresses come first, since the one that the leader advertises may be internal. */
static int session_open(struct zookeeper_session *z, const char *connect, struct err *err)
{
	struct connect_string parsed;
	struct search search = {0};
	int rc = connect_string_parse(&parsed, connect, &z->arena, err);

	if (rc < 0)
		return rc;
	z->chroot = parsed.chroot;
	rc = E_UNREACHABLE;
	for (size_t i = 0; i < parsed.address_count && rc == E_UNREACHABLE; i++) {
		z->address = parsed.addresses[i];
		rc = session_open_at(z, &search, err);
	}
	if (rc == E_UNREACHABLE && search.leader.host) {
		z->address = search.leader;
		rc = session_open_at(z, &search, err);
	}
	/* A member that runs explains more than the last one, which does not. */
	if (rc == E_UNREACHABLE && search.member.host && search.member.host != z->address.host) {
		z->address = search.member;
		err_set(err, rc, NO_LEADER_TEXT);
	}
	return rc < 0 ? err_add(err, rc, "%s", host_port_text(&z->arena, z->address)) : 0;
}

void session_prefer_given_addresses(struct zookeeper_session *z, const char *connect)
{
	struct connect_string parsed;

	if (z->voter_count == 1 || connect_string_parse(&parsed, connect, &z->arena, NULL) < 0)
		return;
	for (size_t i = 0; i < parsed.address_count; i++) {
		int32_t node_id = -1;

		if (identify(parsed.addresses[i], &node_id, NULL) < 0)
			continue;
		for (int32_t v = 0; v < z->voter_count; v++)
			if (z->voters[v].id == node_id)
				z->voters[v].address = parsed.addresses[i];
	}
}

int zookeeper_run(const char *connect, int64_t wait_ms, zookeeper_work *work, void *ctx,
		  struct err *err)
{
	int64_t start_ms = clock_mono_ms();
	int64_t warn_ms = start_ms;

	for (;;) {
		struct zookeeper_session z = {.probe.fd = -1};

		arena_init(&z.arena);

		int rc = session_open(&z, connect, err);

		if (rc == 0)
			rc = work(&z, ctx, err);
		image_unref(z.image);
		probe_close(&z.probe);
		arena_fini(&z.arena);

		int64_t now_ms = clock_mono_ms();

		if (rc != E_UNREACHABLE || (wait_ms >= 0 && now_ms - start_ms >= wait_ms))
			return rc;
		if (wait_ms < 0 && now_ms >= warn_ms) {
			say_warn("waiting for zookeeper-server-start: %s", err_message(err));
			warn_ms = now_ms + WARN_INTERVAL_MS;
		}
		*err = (struct err){0};
		uv_sleep(RETRY_MS);
	}
}

const struct image_config *session_configs(const struct zookeeper_session *z, int32_t node_id)
{
	char name[16];

	snprintf(name, sizeof(name), "%d", node_id);
	return image_config(z->image, CONFIG_RESOURCE_BROKER, str_of(name));
}

const char *session_config(const struct zookeeper_session *z, const char *name)
{
	return image_config_value(session_configs(z, z->voters[0].id), str_of(name)).data;
}

const char *zookeeper_cluster_chroot(const struct zookeeper_session *z)
{
	return session_config(z, CHROOT_CONFIG);
}

int zookeeper_check_chroot(const struct zookeeper_session *z, struct err *err)
{
	const char *chroot = zookeeper_cluster_chroot(z);

	if (!chroot || strcmp(chroot, z->chroot) == 0)
		return 0;
	return err_set(err, E_INVALID,
		       "the cluster of this controller has the chroot '%s', not '%s' (correct the "
		       "address; a second cluster needs its own zookeeper-server-start)",
		       *chroot ? chroot : "/", *z->chroot ? z->chroot : "/");
}
