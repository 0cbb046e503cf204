#include "cmd/cluster/deployment.h"

#include "cmd/cli/admin/config_words.h"
#include "cmd/cli/command.h"

#include "base/host_port.h"
#include "base/os/libc.h"
#include "base/uuid.h"
#include "config/config.h"
#include "config/config_translated.h"
#include "metadata/scram_verifier.h"
#include "provision/certificates.h"
#include "provision/configs.h"
#include "provision/files.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define COMMON_FILE "common.properties"
#define NODES_FILE "nodes.properties"
#define CA_KEY_FILE "ca.key"
#define ADMIN_USER "admin"
#define CONTROLLERS_KEY "controller.quorum.bootstrap.servers"

enum : uint16_t { CLIENT_PORT = 9092, CONTROLLER_PORT = 9093, INTERNAL_PORT = 9094 };

/* ---- The directory -------------------------------------------------------------------------- */

void deployment_init(struct deployment *d, struct arena *arena, const char *dir)
{
	*d = (struct deployment){.arena = arena, .dir = dir, .lock_fd = -1};
	props_init(&d->common);
	props_init(&d->nodes);
}

void deployment_fini(struct deployment *d)
{
	props_fini(&d->common);
	props_fini(&d->nodes);
	if (d->lock_fd >= 0)
		close(d->lock_fd);
}

const char *deployment_path(const struct deployment *d, const char *name)
{
	return arena_printf(d->arena, "%s/%s", d->dir, name);
}

const char *deployment_bundle_path(const struct deployment *d, const char *host, const char *name)
{
	return arena_printf(d->arena, "%s/%s/%s", d->dir, host, name);
}

static struct ca_files deployment_ca(const struct deployment *d)
{
	return (struct ca_files){deployment_path(d, BUNDLE_TRUSTSTORE),
				 deployment_path(d, CA_KEY_FILE)};
}

static int deployment_lock(struct deployment *d, struct err *err)
{
	d->lock_fd = open(d->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (d->lock_fd < 0 || flock(d->lock_fd, LOCK_EX) < 0)
		return err_sys(err, -errno, "%s", d->dir);
	return 0;
}

int deployment_open(struct deployment *d, struct err *err)
{
	const char *nodes = deployment_path(d, NODES_FILE);

	if (access(nodes, F_OK) < 0 && errno == ENOENT)
		return err_set(err, E_NOT_FOUND,
			       "%s is missing: --dir must name the directory that init has written",
			       nodes);

	int rc = deployment_lock(d, err);

	if (rc == 0)
		rc = props_read(&d->nodes, nodes, err);
	return rc < 0 ? rc : props_read(&d->common, deployment_path(d, COMMON_FILE), err);
}

static int deployment_save(const struct deployment *d, struct err *err)
{
	int rc = private_properties_write(
		deployment_path(d, COMMON_FILE),
		"The broker configs of every bundle that is added from now on.", &d->common, err);

	if (rc < 0)
		return rc;
	return private_properties_write(deployment_path(d, NODES_FILE),
					"ID=HOST[,RACK] of every node, including retired ones.",
					&d->nodes, err);
}

static int ca_certificate_read(const struct deployment *d, const char **out, struct err *err)
{
	char *text;
	size_t len;
	int rc = props_read_text(deployment_ca(d).certificate, &text, &len, err);

	if (rc < 0)
		return rc;
	*out = arena_strdup(d->arena, text);
	free(text);
	return 0;
}

/* ---- Nodes ---------------------------------------------------------------------------------- */

static const struct prop *node_find(const struct deployment *d, const char *host)
{
	for (size_t i = 0; i < d->nodes.count; i++) {
		const char *value = d->nodes.items[i].value;
		size_t len = strcspn(value, ",");

		if (len == strlen(host) && strncasecmp(value, host, len) == 0)
			return &d->nodes.items[i];
	}
	return nullptr;
}

bool deployment_has(const struct deployment *d, const char *host)
{
	return node_find(d, host);
}

static bool host_is_valid(const char *host)
{
	struct in6_addr address;

	if (strchr(host, ':'))
		return inet_pton(AF_INET6, host, &address) == 1;
	if (!host[strspn(host, "0123456789.")])
		return inet_pton(AF_INET, host, &address) == 1;
	for (const char *at = host; *at; at++) {
		if (!isalnum((unsigned char)*at) && (at == host || !strchr(".-", *at)))
			return false;
	}
	return strlen(host) <= HOST_NAME_LEN_MAX;
}

static const char *address_of(const struct deployment *d, const char *host, uint16_t port)
{
	return host_port_text(d->arena, (struct host_port){host, port});
}

static void list_append(struct props *p, const char *key, const char *item)
{
	const char *list = props_get(p, key);

	props_set(p, key, list ? arena_printf(&p->arena, "%s,%s", list, item) : item);
}

static int32_t node_next_id(const struct deployment *d)
{
	long last = 0;

	for (size_t i = 0; i < d->nodes.count; i++) {
		long id = strtol(d->nodes.items[i].key, nullptr, 10);

		if (id > last)
			last = id;
	}
	return (int32_t)(last + 1);
}

/* Gives the node its id, and notes it in memory. */
static int node_register(struct deployment *d, struct deployment_node *node, struct err *err)
{
	if (!host_is_valid(node->host))
		return err_set(err, E_USAGE,
			       "invalid host '%s': expected a host name or an IP address, without "
			       "a port",
			       node->host);

	const struct prop *known = node_find(d, node->host);
	const char *address = address_of(d, node->host, CONTROLLER_PORT);

	if (node->is_controller && !known)
		list_append(&d->common, CONTROLLERS_KEY, address);
	node->id = known ? (int32_t)strtol(known->key, nullptr, 10) : node_next_id(d);
	props_set(&d->nodes, arena_printf(d->arena, "%d", node->id),
		  node->rack ? arena_printf(d->arena, "%s,%s", node->host, node->rack)
			     : node->host);
	return 0;
}

/* ---- Bundles -------------------------------------------------------------------------------- */

static void bundle_add_listener(const struct deployment *d, const char *host, const char *name,
				uint16_t port, struct props *p)
{
	list_append(p, "listeners", arena_printf(d->arena, "%s://:%d", name, port));
	list_append(p, "advertised.listeners",
		    arena_printf(d->arena, "%s://%s", name, address_of(d, host, port)));
}

/* `credential` is null, except for the node that founds the cluster. */
static void bundle_configs(const struct deployment *d, const struct deployment_node *node,
			   const char *credential, struct props *p)
{
	props_set(p, "node.id", arena_printf(d->arena, "%d", node->id));
	props_set(p, "process.roles", node->is_controller ? "broker,controller" : "broker");
	if (node->rack)
		props_set(p, "broker.rack", node->rack);
	bundle_add_listener(d, node->host, "CLIENT", CLIENT_PORT, p);
	if (node->is_controller)
		bundle_add_listener(d, node->host, "CONTROLLER", CONTROLLER_PORT, p);
	bundle_add_listener(d, node->host, "INTERNAL", INTERNAL_PORT, p);
	if (node->is_controller)
		props_set(p, "controller.quorum.auto.join.enable", "true");
	for (size_t i = 0; i < d->common.count; i++)
		props_set(p, d->common.items[i].key, d->common.items[i].value);
	if (credential)
		props_set(p, "kavka.cluster.admin.credential", credential);
}

static void ignore_warning(void *, const char *)
{
}

/* Whether a node could start with these configs. It logs their warnings itself. */
static int bundle_check(const struct deployment *d, const struct deployment_node *node,
			struct err *err)
{
	const struct config_load_options options = {.path = BUNDLE_CONFIG, .warn = ignore_warning};
	[[gnu::cleanup(props_fini)]] struct props p;
	struct config *config;

	props_init(&p);
	bundle_configs(d, node, nullptr, &p);
	if (config_load_from(&config, &options, &p, false, err) < 0)
		return err_add(err, E_USAGE, "%s", node->host);
	config_unref(config);
	return 0;
}

int deployment_issue(const struct deployment *d, const char *host, struct err *err)
{
	const struct ca_files ca = deployment_ca(d);
	const char *dir = deployment_path(d, host);

	/* Only the files are private. The container image's user must search the directory. */
	if (mkdir(dir, 0755) == 0 ? chmod(dir, 0755) < 0 : errno != EEXIST)
		return err_sys(err, -errno, "%s", dir);
	return ca_issue(&ca, certificate_alt_name(d->arena, host), NODE_VALID_DAYS,
			deployment_bundle_path(d, host, BUNDLE_KEYSTORE), err);
}

/* server.properties comes last: a bundle that has it is complete. */
static int bundle_write(const struct deployment *d, const struct deployment_node *node,
			const char *credential, struct err *err)
{
	const char *ca;
	int rc = ca_certificate_read(d, &ca, err);

	if (rc == 0)
		rc = deployment_issue(d, node->host, err);
	if (rc == 0)
		rc = private_file_write(deployment_bundle_path(d, node->host, BUNDLE_TRUSTSTORE),
					ca, err);
	if (rc < 0)
		return rc;

	[[gnu::cleanup(props_fini)]] struct props p;

	props_init(&p);
	bundle_configs(d, node, credential, &p);
	return private_properties_write(deployment_bundle_path(d, node->host, BUNDLE_CONFIG),
					"All configs: man kavka-server.properties.", &p, err);
}

int deployment_add(struct deployment *d, struct deployment_node *node, struct err *err)
{
	bool has_racks = d->nodes.count > 0 && strchr(d->nodes.items[0].value, ',');
	const char *config = deployment_bundle_path(d, node->host, BUNDLE_CONFIG);

	if (has_racks && !node->rack)
		return err_set(err, E_USAGE,
			       "--rack is required, since the other nodes have racks");

	int rc = node_register(d, node, err);

	if (rc < 0)
		return rc;
	if (access(config, F_OK) == 0)
		return err_set(err, E_EXISTS,
			       "%s already exists, and also serves to replace node %d or its disk",
			       config, node->id);
	rc = bundle_check(d, node, err);
	if (rc == 0)
		rc = deployment_save(d, err);
	return rc < 0 ? rc : bundle_write(d, node, nullptr, err);
}

/* ---- A new cluster -------------------------------------------------------------------------- */

static int configs_check(const struct props *configs, struct err *err)
{
	/* They differ between nodes, or the bundle's other files depend on them. */
	static const char own[] =
		"node.id broker.id process.roles listeners advertised.listeners broker.rack "
		"controller.quorum.voters " CONTROLLERS_KEY " kavka.cluster.id "
		"kavka.cluster.admin.credential ssl.keystore.type ssl.keystore.location "
		"ssl.truststore.type ssl.truststore.location";

	for (size_t i = 0; i < configs->count; i++) {
		const char *key = configs->items[i].key;

		if (word_in(own, key, strlen(key)))
			return err_set(err, E_USAGE, "--override: init sets %s itself", key);
		if (strcmp(key, "log.dir") == 0)
			return err_set(err, E_USAGE, "--override: use log.dirs instead of log.dir");
		if (!config_def_find(CONFIG_RESOURCE_BROKER, str_of(key)) &&
		    !config_has_known_prefix(key))
			return err_set(err, E_USAGE, "--override: unknown broker config %s", key);
		if (config_check_unit(str_of(key), str_of(configs->items[i].value), err) < 0)
			return err_add(err, E_USAGE, "--override");
	}
	return 0;
}

static void common_configs(struct props *p, const char *cluster_id, unsigned node_count,
			   const struct props *overrides)
{
	props_set(p, "kavka.cluster.id", cluster_id);
	props_set(p, "controller.listener.names", "CONTROLLER");
	props_set(p, "inter.broker.listener.name", "INTERNAL");
	props_set(p, "listener.security.protocol.map",
		  "CLIENT:SASL_SSL,CONTROLLER:SSL,INTERNAL:SSL");
	props_set(p, "log.dirs", BUNDLE_LOG_DIR);
	props_set(p, "kavka.metrics.listen", "localhost:9644");
	props_set(p, "min.insync.replicas", node_count >= 3 ? "2" : "1");
	configs_set_replication(p, node_count);
	configs_set_stores(p, "", BUNDLE_KEYSTORE, BUNDLE_TRUSTSTORE);
	props_set(p, "listener.name.controller.ssl.client.auth", "required");
	props_set(p, "listener.name.internal.ssl.client.auth", "required");
	configs_set_scram(p, "client");
	props_set(p, "authorizer.class.name", SECURE_AUTHORIZER);
	for (const struct prop *o = overrides->items; o < overrides->items + overrides->count;
	     o++) {
		const struct str value = config_number(&p->arena, CONFIG_RESOURCE_BROKER,
						       str_of(o->key), str_of(o->value));

		props_set(p, o->key, value.data);
	}
	configs_add_super_user(p, NODE_PRINCIPAL);
	configs_add_super_user(p, "User:" ADMIN_USER);
}

/* The CA is inline, so that the file works wherever it is copied. */
static int admin_write(const struct deployment *d, const struct deployment_node *nodes,
		       unsigned count, const char *password, struct err *err)
{
	const char *ca;
	int rc = ca_certificate_read(d, &ca, err);

	if (rc < 0)
		return rc;

	[[gnu::cleanup(props_fini)]] struct props p;

	props_init(&p);
	for (unsigned i = 0; i < count; i++)
		list_append(&p, "bootstrap.servers", address_of(d, nodes[i].host, CLIENT_PORT));
	configs_set_login(&p, ADMIN_USER, password);
	props_set(&p, "ssl.truststore.certificates", ca);
	return private_properties_write(deployment_path(d, DEPLOYMENT_ADMIN_CONFIG), nullptr, &p,
					err);
}

/* An existing directory will do if nothing in it would be replaced. */
static int deployment_claim(struct deployment *d, const struct deployment_node *nodes,
			    unsigned count, struct err *err)
{
	static const char *const files[] = {CA_KEY_FILE, BUNDLE_TRUSTSTORE, DEPLOYMENT_ADMIN_CONFIG,
					    COMMON_FILE, NODES_FILE};

	if (mkdir(d->dir, S_IRWXU) < 0 && errno != EEXIST)
		return err_sys(err, -errno, "%s", d->dir);

	int rc = deployment_lock(d, err);

	for (size_t i = 0; i < ARRAY_LEN(files) + count && rc == 0; i++) {
		const char *path = deployment_path(
			d, i < ARRAY_LEN(files) ? files[i] : nodes[i - ARRAY_LEN(files)].host);
		struct stat st;

		if (lstat(path, &st) == 0)
			rc = err_set(err, E_EXISTS,
				     "%s already exists: extend its cluster with the subcommand "
				     "add, or choose another --dir",
				     path);
	}
	return rc;
}

/* Without a dash, so that it never looks like an option. */
static const char *token_random(struct arena *arena)
{
	char text[UUID_TEXT_LEN + 1];

	do
		uuid_format(uuid_random(), text);
	while (strchr(text, '-'));
	return arena_strdup(arena, text);
}

int deployment_create(struct deployment *d, struct deployment_node *nodes, unsigned count,
		      const struct props *configs, struct err *err)
{
	const struct ca_files ca = deployment_ca(d);
	const char *cluster_id = token_random(d->arena);
	const char *password = token_random(d->arena);
	const char *credential = nullptr;
	int rc = configs_check(configs, err);

	for (unsigned i = 0; i < count && rc == 0; i++) {
		if (deployment_has(d, nodes[i].host))
			return err_set(err, E_USAGE, "host %s is given twice", nodes[i].host);
		rc = node_register(d, &nodes[i], err);
	}
	common_configs(&d->common, cluster_id, count, configs);
	for (unsigned i = 0; i < count && rc == 0; i++)
		rc = bundle_check(d, &nodes[i], err);
	if (rc == 0)
		rc = deployment_claim(d, nodes, count, err);
	if (rc < 0)
		return rc;

	rc = ca_create(&ca, arena_printf(d->arena, "kavka CA %s", cluster_id), err);
	if (rc == 0)
		rc = scram_verifier_create(d->arena, ADMIN_USER, password, &credential, err);
	if (rc == 0)
		rc = admin_write(d, nodes, count, password, err);
	for (unsigned i = 0; i < count && rc == 0; i++)
		rc = bundle_write(d, &nodes[i], i == 0 ? credential : nullptr, err);
	return rc < 0 ? rc : deployment_save(d, err);
}
