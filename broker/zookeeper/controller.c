/* From ZooKeeper's config file to the configuration of a controller.
 *
 *	dataDir			log.dirs, in a subdirectory
 *	clientPort[Address]	the listener for brokers and tools
 *	server.N, myid		controller.quorum.voters, with a second listener on the peer port
 *
 * Source: ZooKeeper's QuorumPeerConfig. */
#include "zookeeper/zookeeper_int.h"

#include "auth/jaas.h"
#include "base/java_property.h"
#include "base/java_string.h"
#include "base/os/libc.h"
#include "base/say.h"
#include "base/text_file.h"
#include "base/text_list.h"
#include "metadata/storage_format.h"

#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define SAY_PLACE "broker/zookeeper"

#define PEER_LISTENER "QUORUM"
#define SASL_PROVIDER "org.apache.zookeeper.server.auth.SASLAuthenticationProvider"
#define SERVER_PREFIX "server."
#define SERVER_ID_MAX (INT32_MAX - ZOOKEEPER_NODE_ID_BASE)
#define MYID_BYTES_MAX 64

static const char *const translated_keys[] = {
	"dataDir",
	"clientPort",
	"clientPortAddress",
	"server.*",
	"4lw.commands.whitelist",
	"quorumListenOnAllIPs",
	NULL,
};

/* Settings that ask for authentication or encryption, unless they are false. With the prefix
 * "zookeeper.", they are also system properties. */
static const char *const security_keys[] = {
	"authProvider.*",
	"requireClientAuthScheme",
	"sessionRequireClientSASLAuth",
	"enforce.auth.enabled",
	"secureClientPort*",
	"client.portUnification",
	"portUnification",
	"sslQuorum",
	"ssl.*",
	"quorum.auth.enableSasl",
	"quorum.auth.*RequireSasl",
	NULL,
};

struct member {
	int64_t id;
	struct host_port peer;
	struct host_port client; /* behind the semicolon; port 0: not given */
	bool is_observer;
};

struct ensemble {
	struct props file;
	const char *data_dir;
	struct member *members; /* by ascending id */
	size_t member_count;
	const struct member *self; /* NULL: standalone */
};

static bool is_enabled(const char *value)
{
	return value && strcasecmp(value, "false") != 0;
}

static void warn_unenforced(const char *name)
{
	say_warn("%s has no effect: this command runs a KRaft controller without authentication "
		 "or TLS, and anyone who reaches it can read and change all metadata",
		 name);
}

/* Refuses a security setting, which messages call `name`. The SASL provider only offers a login,
 * and ZooKeeper ignores requireClientAuthScheme: with both, it still admits anonymous clients. */
static int check_security(const char *key, const char *value, const char *name, bool is_binding,
			  struct err *err)
{
	static const char *const provider_keys[] = {"authProvider.*", NULL};

	if (!setting_matches(key, security_keys) || !is_enabled(value))
		return 0;
	if (!is_binding || strcmp(key, "requireClientAuthScheme") == 0 ||
	    (setting_matches(key, provider_keys) && strcmp(value, SASL_PROVIDER) == 0)) {
		warn_unenforced(name);
		return 0;
	}
	return err_set(err, E_INVALID,
		       "%s cannot be enforced: this command runs a KRaft controller without "
		       "authentication or TLS (remove the setting, or configure a secured "
		       "controller with process.roles)",
		       name);
}

static int check_system_properties(struct arena *arena, struct err *err)
{
	static const char prefix[] = "zookeeper.";
	int rc = 0;

	for (const struct java_property *p = java_properties(arena); p && rc == 0; p = p->next) {
		if (strncmp(p->name, prefix, strlen(prefix)) != 0)
			continue;
		rc = check_security(p->name + strlen(prefix), p->value,
				    arena_printf(arena, "-D%s in $%s", p->name, p->variable),
				    java_property_is_binding(p->name, arena), err);
	}
	return rc;
}

/* The server section only offers a login. ZooKeeper reads the quorum's sections only with
 * quorum.auth.enableSasl, which is refused. */
static int check_jaas(struct arena *arena, struct err *err)
{
	static const char *const quorum_sections[] = {"QuorumServer", "QuorumLearner"};
	const char *renamed = java_property("zookeeper.sasl.serverconfig", arena);
	const char *server = renamed ? renamed : "Server";
	const char *login;
	int rc = jaas_of_kafka_opts(server, "", arena, &login, err);

	if (rc == 0 && login)
		warn_unenforced(arena_printf(arena, "the section %s in the JAAS file", server));
	for (size_t i = 0; i < ARRAY_LEN(quorum_sections) && rc == 0; i++) {
		rc = jaas_of_kafka_opts(quorum_sections[i], "", arena, &login, err);
		if (rc == 0 && login)
			say_warn("the JAAS section %s has no effect: the members of the quorum do "
				 "not authenticate each other",
				 quorum_sections[i]);
	}
	return rc;
}

static int check_settings(struct props *file, struct err *err)
{
	struct text_list ignored = text_list_of(&file->arena, ", ");
	int rc = check_system_properties(&file->arena, err);

	if (rc == 0)
		rc = check_jaas(&file->arena, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < file->count; i++) {
		const char *key = file->items[i].key;
		const char *bare = strncmp(key, "zookeeper.", 10) == 0 ? key + 10 : key;

		rc = check_security(bare, setting_text(file, key), key, true, err);
		if (rc < 0)
			return rc;
		if (!setting_matches(key, translated_keys))
			text_list_add(&ignored, "%s", key);
	}
	if (ignored.count > 0)
		say_info("ZooKeeper settings without effect: %s", ignored.text);
	return 0;
}

static int check_no_zookeeper_data(struct props *file, const char *key, struct err *err)
{
	const char *parent = setting_text(file, key);
	DIR *dir = parent ? opendir(arena_printf(&file->arena, "%s/version-2", parent)) : NULL;
	bool has_data = false;

	if (!dir)
		return 0;
	for (struct dirent *entry = readdir(dir); entry && !has_data; entry = readdir(dir))
		has_data = entry->d_name[0] != '.';
	closedir(dir);
	if (!has_data)
		return 0;
	return err_set(err, E_INVALID,
		       "%s: %s holds the data of a real ZooKeeper and was not modified "
		       "(" MIGRATION_ADVICE ", or choose another directory)",
		       key, parent);
}

/* ---- The ensemble --------------------------------------------------------------------------- */

static bool member_set_address(struct host_port *out, struct arena *arena,
			       struct host_port_parts parts)
{
	*out = (struct host_port){str_dup(arena, parts.host).data, (uint16_t)parts.port};
	return !parts.has_bare_colon && parts.port > 0;
}

/* HOST:PEER_PORT:ELECTION_PORT[:participant|:observer][;[ADDRESS:]CLIENT_PORT] */
static bool member_parse(struct member *m, struct arena *arena, const char *line)
{
	const char *client = strchr(line, ';');
	struct host_port_parts parts =
		host_port_split(str_of(arena_strndup(arena, line, strcspn(line, ";"))));
	const char *role = parts.port_text.len > 0 ? parts.port_text.data : "";

	/* From the right, drop the role and then the election port. */
	m->is_observer = strcasecmp(role, "observer") == 0;
	if (m->is_observer || strcasecmp(role, "participant") == 0)
		parts = host_port_split(parts.host);
	if (parts.has_bare_colon && parts.port > 0)
		parts = host_port_split(parts.host);
	if (!member_set_address(&m->peer, arena, parts))
		return false;
	if (!client)
		return true;
	client = strchr(client, ':') ? client + 1 : arena_printf(arena, ":%s", client + 1);
	return member_set_address(&m->client, arena, host_port_split(str_of(client)));
}

static int member_order(const void *a, const void *b)
{
	const struct member *x = a;
	const struct member *y = b;

	return (x->id > y->id) - (x->id < y->id);
}

static int ensemble_read_members(struct ensemble *e, struct err *err)
{
	struct props *file = &e->file;

	e->members = arena_array(&file->arena, file->count + 1, sizeof(*e->members));
	for (size_t i = 0; i < file->count; i++) {
		const char *key = file->items[i].key;
		const char *line = setting_text(file, key);
		struct member *m = &e->members[e->member_count];

		if (strncmp(key, SERVER_PREFIX, strlen(SERVER_PREFIX)) != 0)
			continue;
		if (!java_parse_long(str_of(key + strlen(SERVER_PREFIX)), &m->id) || m->id < 0 ||
		    m->id > SERVER_ID_MAX)
			return err_set(err, E_INVALID, "%s: the server id must be in 0..%d", key,
				       SERVER_ID_MAX);
		if (!line || !member_parse(m, &file->arena, line))
			return err_set(err, E_INVALID,
				       "%s: expected host:port:port[:observer][;clientPort]", key);
		e->member_count++;
	}
	qsort(e->members, e->member_count, sizeof(*e->members), member_order);
	return 0;
}

static int ensemble_find_self(struct ensemble *e, struct err *err)
{
	const char *path = arena_printf(&e->file.arena, "%s/myid", e->data_dir);
	char *text;
	size_t len;
	int64_t id;
	int rc = text_file_read(path, MYID_BYTES_MAX, &text, &len);

	if (rc < 0)
		return err_set(err, rc, "%s: %s (it must contain this server's N of server.N)",
			       path, err_text(rc));

	bool is_number = java_parse_long(java_trim((struct str){text, len}), &id);

	free(text);
	for (size_t i = 0; is_number && i < e->member_count; i++)
		if (e->members[i].id == id)
			e->self = &e->members[i];
	if (!e->self)
		return err_set(err, E_INVALID, "%s does not contain the N of a server.N line",
			       path);
	return 0;
}

static int ensemble_read(struct ensemble *e, struct err *err)
{
	int rc = check_settings(&e->file, err);

	if (rc < 0)
		return rc;
	if (setting_text(&e->file, "dynamicConfigFile"))
		return err_set(err, E_INVALID,
			       "dynamicConfigFile is not supported (move its server.N lines here)");
	e->data_dir = setting_text(&e->file, "dataDir");
	if (!e->data_dir)
		return err_set(err, E_INVALID, "dataDir is not set");
	rc = check_no_zookeeper_data(&e->file, "dataDir", err);
	if (rc == 0)
		rc = check_no_zookeeper_data(&e->file, "dataLogDir", err);
	if (rc == 0)
		rc = ensemble_read_members(e, err);
	/* As in ZooKeeper, a single server line means standalone. */
	if (rc == 0 && e->member_count > 1)
		rc = ensemble_find_self(e, err);
	return rc;
}

/* Members format themselves without talking to each other, so the id of their cluster is derived
 * from what all their files have in common. Hosts are not: a member may call itself 0.0.0.0. */
static struct uuid ensemble_cluster_id(const struct ensemble *e)
{
	const uint64_t fnv_prime = 0x100000001b3;
	const uint64_t fnv_offset_basis = 0xcbf29ce484222325;
	uint64_t hash = fnv_offset_basis;

	for (size_t i = 0; i < e->member_count; i++) {
		if (e->members[i].is_observer)
			continue;
		hash = (hash ^ (uint64_t)e->members[i].id) * fnv_prime;
		hash = (hash ^ e->members[i].peer.port) * fnv_prime;
	}
	return uuid_from_words(be64("ensemble"), hash);
}

/* ---- The controller ------------------------------------------------------------------------- */

static bool is_wildcard(const char *host)
{
	return !*host || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

static const char *reachable_host(struct arena *arena, const char *host)
{
	char name[HOST_NAME_MAX + 1] = "";

	if (!is_wildcard(host))
		return host;
	return gethostname(name, sizeof(name) - 1) == 0 ? arena_strdup(arena, name) : "localhost";
}

static int client_address(struct ensemble *e, struct host_port *out, struct err *err)
{
	const struct member *own = e->self ? e->self : &e->members[0];
	const char *host = setting_text(&e->file, "clientPortAddress");
	int64_t port = own->client.port;
	int rc = setting_number(&e->file, "clientPort", 1, UINT16_MAX, &port, err);

	if (rc == 0 && port == 0)
		return err_set(err, E_INVALID, "clientPort is not set");
	if (!host)
		host = own->client.host;
	*out = (struct host_port){host && !is_wildcard(host) ? host : "", (uint16_t)port};
	return rc;
}

static void translate_standalone(struct props *out, struct host_port client)
{
	struct host_port advertised = {*client.host ? client.host : "localhost", client.port};
	const char *address = host_port_text(&out->arena, advertised);

	setting_printf(out, "node.id", "%d", ZOOKEEPER_NODE_ID_BASE);
	props_set(out, "controller.listener.names", CLIENT_LISTENER);
	setting_printf(out, "listeners", CLIENT_LISTENER "://%s",
		       host_port_text(&out->arena, client));
	setting_printf(out, "advertised.listeners", CLIENT_LISTENER "://%s", address);
	setting_printf(out, "controller.quorum.voters", "%d@%s", ZOOKEEPER_NODE_ID_BASE, address);
}

/* A member knows only the peer ports of the others, so the quorum has its own listener. */
static int translate_member(struct props *out, struct ensemble *e, struct host_port client,
			    struct err *err)
{
	struct arena *a = &out->arena;
	struct text_list voters = text_list_of(a, ",");
	struct host_port peer = e->self->peer;
	const char *host = reachable_host(a, peer.host);
	struct host_port advertised = {*client.host ? client.host : host, client.port};

	if (e->self->is_observer)
		return err_set(err, E_INVALID,
			       "server.%lld is an observer, which is not supported (the other "
			       "servers form the quorum without it)",
			       (long long)e->self->id);
	for (size_t i = 0; i < e->member_count; i++) {
		const struct member *m = &e->members[i];
		struct host_port address = {reachable_host(a, m->peer.host), m->peer.port};

		if (!m->is_observer)
			text_list_add(&voters, "%d@%s", ZOOKEEPER_NODE_ID_BASE + (int)m->id,
				      host_port_text(a, address));
	}
	setting_printf(out, "node.id", "%d", ZOOKEEPER_NODE_ID_BASE + (int)e->self->id);
	props_set(out, "controller.quorum.voters", voters.text);
	props_set(out, "controller.listener.names", PEER_LISTENER "," CLIENT_LISTENER);
	setting_printf(out, "advertised.listeners", PEER_LISTENER "://%s," CLIENT_LISTENER "://%s",
		       host_port_text(a, (struct host_port){host, peer.port}),
		       host_port_text(a, advertised));
	if (is_enabled(setting_text(&e->file, "quorumListenOnAllIPs")))
		peer.host = "";
	setting_printf(out, "listeners", PEER_LISTENER "://%s," CLIENT_LISTENER "://%s",
		       host_port_text(a, peer), host_port_text(a, client));
	return 0;
}

static int translate(struct props *out, struct ensemble *e, struct err *err)
{
	const char *commands = java_property(COMMANDS_CONFIG, &out->arena);
	struct host_port client;
	int rc = client_address(e, &client, err);

	if (rc < 0)
		return rc;
	if (!commands)
		commands = props_get(&e->file, "4lw.commands.whitelist");
	if (commands)
		props_set(out, COMMANDS_CONFIG, commands);
	props_set(out, "process.roles", "controller");
	props_set(out, "log.dirs", arena_printf(&out->arena, "%s/kraft", e->data_dir));
	props_set(out, "kavka.shards", "1");
	if (e->self)
		return translate_member(out, e, client, err);
	translate_standalone(out, client);
	return 0;
}

static void ignore_line(void *ctx UNUSED, const char *line UNUSED)
{
}

static int format(const struct config *config, const struct ensemble *e, struct arena *arena,
		  struct err *err)
{
	/* With ELR, the cluster's min.insync.replicas would override the brokers' files. */
	static const char *const features[] = {"eligible.leader.replicas.version=0"};
	char id[UUID_TEXT_LEN + 1];
	struct storage_format_options options = {
		.config = config,
		.cluster_id = uuid_format(e->self ? ensemble_cluster_id(e) : uuid_random(), id),
		.features = features,
		.feature_count = ARRAY_LEN(features),
		.fstab = FSTAB_PATH,
		.print = ignore_line,
	};
	const char *meta =
		arena_printf(arena, "%s/meta.properties", config_metadata_log_dir(config));
	struct env env;

	if (access(meta, F_OK) == 0)
		return 0;
	env_posix_init(&env);
	return storage_format(&env, &options, err);
}

/* The caller finalizes e->file, also after a failure. */
static int translate_file(struct props *out, struct ensemble *e, const char *path, struct err *err)
{
	props_init(&e->file);
	int rc = props_read(&e->file, path, err);

	if (rc == 0 && (ensemble_read(e, err) < 0 || translate(out, e, err) < 0))
		rc = err_add(err, E_INVALID, "%s", path);
	return rc;
}

int ensemble_load_config(struct config **out, const char *path, struct err *err)
{
	struct ensemble e = {0};
	struct props translated;

	props_init(&translated);
	int rc = translate_file(&translated, &e, path, err);

	if (rc == 0)
		rc = settings_load(out, &translated, path, err);
	props_fini(&translated);
	props_fini(&e.file);
	return rc;
}

int zookeeper_prepare_controller(struct props *out, const char *path, struct err *err)
{
	struct ensemble e = {0};
	struct config *config = NULL;
	int rc = translate_file(out, &e, path, err);

	if (rc == 0)
		rc = settings_load(&config, out, path, err);
	if (rc == 0)
		rc = format(config, &e, &out->arena, err);
	if (rc == 0)
		say_info("this is not ZooKeeper: KRaft controller %d stands in for it on port %d, "
			 "for brokers with zookeeper.connect and tools with --zookeeper",
			 config_node_id(config), config_listener(config, CLIENT_LISTENER)->port);
	config_unref(config);
	props_fini(&e.file);
	return rc;
}

bool zookeeper_is_controller_process(const struct os_process *p)
{
	static const char *const names[] = {"zookeeper-server-start", "zookeeper-server-start.sh",
					    NULL};
	char **w = p->words;

	if (!w[0])
		return false;

	const char *slash = strrchr(w[0], '/');
	const char *program = slash ? slash + 1 : w[0];

	if (strcmp(program, "kavka") == 0 && w[1] && strcmp(w[1], "zookeeper") == 0)
		return w[2] && strcmp(w[2], "start") == 0;
	return setting_matches(strcmp(program, "kavka") == 0 && w[1] ? w[1] : program, names);
}
