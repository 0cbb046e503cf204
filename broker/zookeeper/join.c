/* What a broker with zookeeper.connect does before it registers. It inspects its directories, asks
 * the controller for the cluster id and the voters, obtains an id if it has none, and formats the
 * directories if they are empty. Only when the server has its ports and directories does it hand
 * over the configs that the controller acts on. Every step can be repeated, so a controller that
 * fails meanwhile only causes another attempt. */
#include "zookeeper/zookeeper_int.h"

#include "base/clock.h"
#include "base/libuv.h"
#include "base/mem.h"
#include "base/say.h"
#include "base/text_list.h"
#include "log/log_dir.h"
#include "metadata/storage_format.h"
#include "wire/codec.h"
#include "wire/messages.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SAY_PLACE "broker/zookeeper"

/* A dynamic config of the first voter for each generated id: PREFIX + token = id. */
#define CLAIM_PREFIX "kavka.zookeeper.generated.id."
/* Likewise for each log directory that has joined an ensemble: PREFIX + directory id. */
#define DIRECTORY_PREFIX "kavka.zookeeper.directory."

#define COMMIT_WAIT_MS 1000

/* Longer than the controller's broker.session.timeout.ms. */
#define SESSION_WAIT_MS 12000
#define SESSION_POLL_MS 500

struct join {
	struct props *props;
	const char *path;
	struct config *config;     /* of `props` */
	const char *formatted_dir; /* NULL: all are empty */
	const char *cluster_id;    /* of that directory, else of the controller */
	int64_t node_id;           /* -1: to be generated */
	int64_t formatted_id;      /* the node id in that directory */
	const char *claim;         /* the name of this broker's claim */
	const char *peer_ports;    /* of an ensemble, as a list of addresses; NULL: standalone */
	struct uuid *dir_ids;      /* of the formatted log directories */
	size_t dir_id_count;
};

/* ---- Directories ---------------------------------------------------------------------------- */

static bool partition_is_known(const char *dir, const char *name, const struct image *image)
{
	char *path = xasprintf("%s/%s", dir, name);
	struct uuid topic_id;
	struct env env;

	env_posix_init(&env);

	int rc = partition_metadata_read(&env, path, &topic_id, NULL);

	free(path);
	return rc == 0 && image_topic_by_id(image, topic_id);
}

/* With an image, only the partitions of its topics count. */
static bool dir_has_partitions(const char *path, const struct image *image)
{
	DIR *dir = opendir(path);
	struct log_dir_entry parsed;
	bool found = false;

	if (!dir)
		return false;
	for (struct dirent *entry = readdir(dir); entry && !found; entry = readdir(dir))
		if (entry->d_type != DT_REG && log_dir_parse_name(&parsed, entry->d_name) == 0)
			found = !image || partition_is_known(path, entry->d_name, image);
	closedir(dir);
	return found;
}

static int join_take_meta(struct join *j, const char *dir, struct props *meta, struct err *err)
{
	const char *version = setting_text(meta, "version");
	const char *cluster_id = setting_text(meta, "cluster.id");
	const char *dir_id = setting_text(meta, "directory.id");

	if (!version || strcmp(version, "0") == 0)
		return err_set(err, E_INVALID,
			       "%s belongs to Kafka in ZooKeeper mode and was not modified "
			       "(" MIGRATION_ADVICE ", or choose another directory)",
			       dir);
	if (dir_id && uuid_decode(&j->dir_ids[j->dir_id_count], str_of(dir_id)) == 0)
		j->dir_id_count++;
	if (j->formatted_dir || !cluster_id)
		return 0;
	j->formatted_dir = arena_strdup(&j->props->arena, dir);
	j->cluster_id = arena_strdup(&j->props->arena, cluster_id);

	int rc = setting_number(meta, "node.id", 0, INT32_MAX, &j->formatted_id, err);

	if (j->node_id < 0)
		j->node_id = j->formatted_id;
	return rc;
}

/* Only reads: not even the lock file is created among foreign data. */
static int join_inspect_dirs(struct join *j, struct err *err)
{
	struct arena *a = &j->props->arena;
	size_t count;
	const char *const *dirs = config_list(j->config, CONFIG_LOG_DIRS, &count);
	const char *orphaned = NULL;
	int rc = 0;

	j->dir_ids = arena_array(a, count, sizeof(*j->dir_ids));
	for (size_t i = 0; i < count && rc == 0; i++) {
		struct props meta;

		props_init(&meta);
		if (props_read(&meta, arena_printf(a, "%s/meta.properties", dirs[i]), NULL) == 0)
			rc = join_take_meta(j, dirs[i], &meta, err);
		else if (dir_has_partitions(dirs[i], NULL))
			orphaned = dirs[i];
		props_fini(&meta);
	}
	if (rc == 0 && orphaned && !j->formatted_dir)
		return err_set(err, E_INVALID,
			       "%s has partitions, but no meta.properties, and was not modified "
			       "(restore that file, or choose another directory)",
			       orphaned);
	return rc;
}

static bool join_has_fetched_metadata(const struct join *j)
{
	const char *path = arena_printf(&j->props->arena, "%s/__cluster_metadata-0",
					config_metadata_log_dir(j->config));
	DIR *dir = opendir(path);
	struct stat st;
	bool found = false;

	if (!dir)
		return false;
	for (struct dirent *entry = readdir(dir); entry && !found; entry = readdir(dir))
		found = strstr(entry->d_name, ".log") &&
			fstatat(dirfd(dir), entry->d_name, &st, 0) == 0 && st.st_size > 0;
	closedir(dir);
	return found;
}

static const char *directory_key(struct arena *a, struct uuid id)
{
	char text[UUID_TEXT_LEN + 1];

	return arena_printf(a, DIRECTORY_PREFIX "%s", uuid_format(id, text));
}

/* Whether the metadata names one of the directories, or a topic id in them. */
static bool join_is_known(const struct join *j, struct zookeeper_session *z)
{
	const struct image_broker *registered = image_broker(z->image, (int32_t)j->formatted_id);
	size_t dir_count;
	const char *const *dirs = config_list(j->config, CONFIG_LOG_DIRS, &dir_count);

	for (size_t i = 0; i < j->dir_id_count; i++) {
		if (session_config(z, directory_key(&z->arena, j->dir_ids[i])))
			return true;
		for (uint32_t k = 0; registered && k < registered->log_dir_count; k++)
			if (uuid_eq(registered->log_dirs[k], j->dir_ids[i]))
				return true;
	}
	/* Release 0.5.0 kept no record of a directory that a later registration replaced. */
	for (size_t i = 0; registered && i < dir_count; i++)
		if (dir_has_partitions(dirs[i], z->image))
			return true;
	return registered && j->dir_id_count == 0;
}

static int join_check_cluster(const struct join *j, struct zookeeper_session *z, struct err *err)
{
	/* Ensembles with the same server ids and peer ports share a cluster id, and a wiped one
	 * keeps it. Only the random ids of directories and topics tell them apart. */
	bool is_foreign =
		z->voter_count > 1 && join_has_fetched_metadata(j) && !join_is_known(j, z);

	if (!j->formatted_dir || (strcmp(j->cluster_id, z->cluster_id) == 0 && !is_foreign))
		return zookeeper_check_chroot(z, err);
	return err_set(err, E_INVALID,
		       "%s belongs to another cluster than the controller at "
		       "zookeeper.connect, and was not modified: correct that address, or if "
		       "ZooKeeper's dataDir was deleted, restore it or empty log.dirs too",
		       j->formatted_dir);
}

static void ignore_line(void *ctx UNUSED, const char *line UNUSED)
{
}

static int join_mark_dirs(const struct join *j, struct err *err)
{
	size_t count;
	const char *const *dirs = config_list(j->config, CONFIG_LOG_DIRS, &count);

	for (size_t i = 0; i < count; i++) {
		const char *path = arena_printf(&j->props->arena, "%s/" JOINED_FILE, dirs[i]);
		int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0666);

		if (fd < 0)
			return err_sys(err, -errno, "%s", path);
		close(fd);
	}
	return 0;
}

static int join_format(const struct join *j, struct err *err)
{
	struct storage_format_options options = {.cluster_id = j->cluster_id, .print = ignore_line};
	struct config *config;
	struct env env;
	int rc = settings_load(&config, j->props, j->path, err);

	if (rc < 0)
		return rc;
	options.config = config;
	options.fstab = FSTAB_PATH;
	env_posix_init(&env);
	rc = storage_format(&env, &options, err);
	config_unref(config);
	return rc < 0 ? rc : join_mark_dirs(j, err);
}

/* ---- The controller's dynamic configs ------------------------------------------------------- */

/* A null value deletes. */
static int store_configs(struct zookeeper_session *z, int32_t node_id,
			 const struct config_entry *entries, size_t count, struct err *err)
{
	struct arena *a = &z->arena;
	struct incremental_alter_configs_request *request =
		WIRE_NEW(a, incremental_alter_configs_request);
	struct incremental_alter_configs_request_alter_configs_resource *resource =
		WIRE_ARRAY(a, incremental_alter_configs_request_alter_configs_resource, 1);
	struct incremental_alter_configs_response *response;

	request->resources = resource;
	request->resources_count = 1;
	resource->resource_type = CONFIG_RESOURCE_BROKER;
	resource->resource_name = str_of(arena_printf(a, "%d", node_id));
	resource->configs =
		WIRE_ARRAY(a, incremental_alter_configs_request_alterable_config, count);
	resource->configs_count = (int32_t)count;
	for (size_t i = 0; i < count; i++) {
		resource->configs[i].name = entries[i].name;
		resource->configs[i].value = entries[i].value;
		if (str_is_null(entries[i].value))
			resource->configs[i].config_operation = CONFIG_DELETE;
	}

	int rc = session_call(z, API_INCREMENTAL_ALTER_CONFIGS, 1, request, &response, err);

	for (int32_t i = 0; rc == 0 && i < response->responses_count; i++)
		rc = session_check(response->responses[i].error_code, err);
	return rc;
}

static int store_config(struct zookeeper_session *z, const char *name, const char *value,
			struct err *err)
{
	struct config_entry entry = {str_of(name), str_of(value)};

	return store_configs(z, z->voters[0].id, &entry, 1, err);
}

/* ---- Broker ids ----------------------------------------------------------------------------- */

static bool id_is_taken(const struct join *j, const struct zookeeper_session *z, int32_t id)
{
	const struct image_config *configs = session_configs(z, z->voters[0].id);

	for (uint32_t i = 0; configs && i < configs->entry_count; i++) {
		const struct config_entry *entry = &configs->entries[i];

		if (strncmp(entry->name.data, CLAIM_PREFIX, strlen(CLAIM_PREFIX)) == 0 &&
		    !str_is(entry->name, j->claim) && strtol(entry->value.data, NULL, 10) == id)
			return true;
	}
	return image_broker(z->image, id) != NULL;
}

/* A broker writes a claim, reads the metadata again, and keeps the id if it sees no other claim to
 * it. Of two brokers that claim the same id, at least the later one sees the conflict. */
static int join_generate_id(struct join *j, struct zookeeper_session *z, struct err *err)
{
	for (;;) {
		int32_t id = config_node_id(j->config);

		while (id_is_taken(j, z, id))
			id++;

		int rc = store_config(z, j->claim, arena_printf(&z->arena, "%d", id), err);

		if (rc == 0)
			rc = metadata_fetch(z, err);
		if (rc < 0)
			return rc;
		if (!id_is_taken(j, z, id)) {
			j->node_id = id;
			return 0;
		}
		rc = store_config(z, j->claim, NULL, err);
		uv_sleep(uuid_random().bytes[0]); /* up to 255 ms, so that one of them goes first */
		if (rc == 0)
			rc = metadata_fetch(z, err);
		if (rc < 0)
			return rc;
	}
}

/* A copied file with its broker.id unchanged must fail before the directories are formatted for
 * that id. The session of a broker that has just died is waited out. */
static int join_check_id_is_free(const struct join *j, struct zookeeper_session *z, struct err *err)
{
	int64_t until_ms = clock_mono_ms() + SESSION_WAIT_MS;
	int rc = 0;

	for (unsigned attempt = 0; rc == 0; attempt++) {
		const struct image_broker *other = image_broker(z->image, (int32_t)j->node_id);

		if (!other || other->fenced)
			return 0;
		if (clock_mono_ms() >= until_ms)
			return err_set(
				err, E_INVALID,
				"%s: broker.id %d belongs to a running broker (each needs its "
				"own broker.id, port and log.dirs)",
				j->path, other->id);
		if (attempt == 0)
			say_warn("broker.id %d is in use: waiting for that broker's session to "
				 "expire",
				 other->id);
		uv_sleep(SESSION_POLL_MS);
		rc = metadata_fetch(z, err);
	}
	return rc;
}

/* ---- Joining -------------------------------------------------------------------------------- */

static int join_attempt(struct zookeeper_session *z, void *ctx, struct err *err)
{
	struct join *j = ctx;
	struct text_list voters = text_list_of(&z->arena, ",");
	struct text_list peers = text_list_of(&j->props->arena, ", ");
	int rc = join_check_cluster(j, z, err);

	if (rc == 0 && j->node_id < 0)
		rc = join_generate_id(j, z, err);
	else if (rc == 0 && !j->formatted_dir)
		rc = join_check_id_is_free(j, z, err);
	for (int32_t i = 0; z->voter_count > 1 && i < z->voter_count; i++) {
		if (z->voters[i].peer.host)
			text_list_add(&peers, "%s", host_port_text(&z->arena, z->voters[i].peer));
		j->peer_ports = peers.text;
	}
	if (rc == 0)
		session_prefer_given_addresses(z, props_get(j->props, "zookeeper.connect"));
	for (int32_t i = 0; i < z->voter_count && rc == 0; i++) {
		const struct zookeeper_voter *voter = &z->voters[i];

		text_list_add(&voters, "%d@%s", voter->id,
			      host_port_text(&z->arena, voter->address));
	}
	if (rc < 0)
		return rc;
	j->cluster_id = arena_strdup(&j->props->arena, z->cluster_id);
	setting_printf(j->props, "node.id", "%lld", (long long)j->node_id);
	props_set(j->props, "controller.quorum.voters", voters.text);
	return 0;
}

/* As with an unsecured ZooKeeper, the metadata is open to whoever reaches the port. */
static void join_warn_unprotected(const struct join *j, const char *connect)
{
	struct text_list settings = text_list_of(&j->props->arena, ", ");
	const char *authorizer = config_str(j->config, CONFIG_AUTHORIZER_CLASS_NAME);
	size_t count;
	const struct listener *listeners = config_listeners(j->config, &count);

	if (authorizer && *authorizer)
		text_list_add(&settings, "authorizer.class.name");
	for (size_t i = 0; i < count; i++)
		if (listeners[i].protocol != SECURITY_PLAINTEXT)
			text_list_add(&settings, "listener %s", listeners[i].name);
	if (settings.count == 0)
		return;
	say_warn("the security of this broker (%s) does not cover the controller at %s: anyone who "
		 "reaches it can read and change topics, configs, ACLs and SCRAM credentials "
		 "without authentication (restrict it with clientPortAddress or a firewall), and "
		 "make this broker read its files through config providers (turn them off with "
		 "KAFKA_OPTS=-Dorg.apache.kafka.automatic.config.providers=none)",
		 settings.text, connect);
	if (j->peer_ports)
		say_warn("the peer ports of the server.N lines (%s) are as open as the client "
			 "port, whatever clientPortAddress is: restrict them to the controllers "
			 "and brokers with a firewall",
			 j->peer_ports);
}

int zookeeper_join(struct props *broker, const char *path, int64_t wait_ms, struct err *err)
{
	const char *connect = props_get(broker, "zookeeper.connect");
	char token[UUID_TEXT_LEN + 1];
	struct join j = {
		.props = broker,
		.path = path,
		.node_id = -1,
		.formatted_id = -1,
		.claim = arena_printf(&broker->arena, CLAIM_PREFIX "%s",
				      uuid_format(uuid_random(), token)),
	};
	int rc = settings_load(&j.config, broker, path, err);

	if (rc < 0)
		return rc;
	if (props_get(broker, "broker.id"))
		j.node_id = config_node_id(j.config);
	rc = join_inspect_dirs(&j, err);
	if (rc == 0)
		rc = zookeeper_run(connect, wait_ms, join_attempt, &j, err);
	if (rc == 0 && !j.formatted_dir)
		rc = join_format(&j, err);
	if (rc == 0) {
		say_info("this is not ZooKeeper mode: broker %lld joins the KRaft controller at %s",
			 (long long)j.node_id, connect);
		join_warn_unprotected(&j, connect);
	}
	config_unref(j.config);
	return rc;
}

/* ---- After the server's checks -------------------------------------------------------------- */

/* What differs from the dynamic configs of one voter. */
struct changes {
	const struct image_config *current;
	struct config_entry *entries;
	size_t count, cap;
};

/* A NULL value deletes. */
static void changes_add(struct changes *c, const char *name, const char *value)
{
	struct config_entry entry = {str_of(name), str_of(value)};
	struct str old = image_config_value(c->current, entry.name);

	if (str_is_null(old) == str_is_null(entry.value) && str_eq(old, entry.value))
		return;
	c->entries = grow_array(c->entries, c->count, &c->cap, sizeof(*c->entries));
	c->entries[c->count++] = entry;
}

/* In ZooKeeper mode, the file of whichever broker is the controller decides these configs. Here it
 * is the file of the broker that started last. */
static void changes_add_inherited(struct changes *c, const struct config *config, struct arena *a)
{
	size_t def_count;
	const struct config_def *defs = config_defs(CONFIG_RESOURCE_BROKER, &def_count);

	for (enum config_key key = 0; key < CONFIG_COUNT; key++) {
		const char *name = defs[key].name;

		if (config_is_inherited(key))
			changes_add(c, arena_printf(a, CONFIG_INHERITED_PREFIX "%s", name),
				    config_text(config, name));
	}
}

static void changes_add_cluster(struct changes *c, const struct join *j,
				struct zookeeper_session *z)
{
	const char *authorizer = config_str(j->config, CONFIG_AUTHORIZER_CLASS_NAME);
	const struct image_broker *previous = image_broker(z->image, (int32_t)j->node_id);

	changes_add(c, CHROOT_CONFIG, z->chroot);
	changes_add(c, AUTHORIZER_CONFIG, authorizer && *authorizer ? "true" : NULL);
	if (z->voter_count == 1)
		return;
	for (size_t i = 0; i < j->dir_id_count; i++)
		changes_add(c, directory_key(&z->arena, j->dir_ids[i]), "");
	/* The broker may return to the directories of the registration that it replaces. */
	for (uint32_t i = 0; previous && i < previous->log_dir_count; i++)
		changes_add(c, directory_key(&z->arena, previous->log_dirs[i]), "");
}

static int join_commit_attempt(struct zookeeper_session *z, void *ctx, struct err *err)
{
	const struct join *j = ctx;
	int rc = join_check_cluster(j, z, err);

	for (int32_t i = 0; i < z->voter_count && rc == 0; i++) {
		struct changes c = {.current = session_configs(z, z->voters[i].id)};

		changes_add_inherited(&c, j->config, &z->arena);
		if (i == 0)
			changes_add_cluster(&c, j, z);
		/* The controller would refuse a taken id only after the changes. */
		if (c.count > 0)
			rc = join_check_id_is_free(j, z, err);
		if (c.count > 0 && rc == 0)
			rc = store_configs(z, z->voters[i].id, c.entries, c.count, err);
		free(c.entries);
	}
	return rc;
}

int zookeeper_commit_join(struct props *broker, const char *path, struct err *err)
{
	struct join j = {.props = broker, .path = path};
	int rc = settings_load(&j.config, broker, path, err);

	if (rc < 0)
		return rc;
	j.node_id = config_node_id(j.config);
	rc = join_inspect_dirs(&j, err);
	if (rc == 0)
		rc = zookeeper_run(props_get(broker, "zookeeper.connect"), COMMIT_WAIT_MS,
				   join_commit_attempt, &j, err);
	config_unref(j.config);
	return rc;
}
