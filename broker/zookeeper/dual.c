#include "zookeeper/dual.h"

#include "base/say.h"
#include "base/text_list.h"
#include "zookeeper/zookeeper_int.h"

#include <errno.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define SAY_PLACE "broker/zookeeper"

/* The log.dirs of Apache Kafka's samples up to 3.9, and from 4.0 on. Courses name them. */
#define ZOOKEEPER_LOG_DIR "/tmp/kafka-logs"
#define KRAFT_LOG_DIR "/tmp/kraft-combined-logs"

/* For a controller whose process exists, but which may serve another port. */
#define CONTROLLER_START_MS 10000

static bool is_dual(struct props *file)
{
	return setting_text(file, "process.roles") && setting_text(file, "node.id") &&
	       setting_text(file, "broker.id") && setting_text(file, "zookeeper.connect");
}

/* With equal ids it is also a valid KRaft file, such as that of a migrated broker. */
static bool is_valid_kraft(struct props *file)
{
	return strcmp(setting_text(file, "node.id"), setting_text(file, "broker.id")) == 0;
}

static bool has_sample_dir(struct props *file)
{
	const char *dirs = setting_text(file, "log.dirs");

	return !is_valid_kraft(file) && dirs && strcmp(dirs, ZOOKEEPER_LOG_DIR) == 0;
}

/* ---- The two kinds -------------------------------------------------------------------------- */

void dual_reduce_to_kraft(struct props *file)
{
	if (!is_dual(file) || is_valid_kraft(file))
		return;
	if (has_sample_dir(file))
		props_set(file, "log.dirs", KRAFT_LOG_DIR);
	props_remove(file, "broker.id");
	props_remove(file, "zookeeper.connect");
}

/* The list without the file's controller listener, or NULL if that is not in it. */
static const char *without_controller(struct props *file, const char *listeners)
{
	const char *names = setting_text(file, "controller.listener.names");
	size_t len = names ? strcspn(names, ", ") : 0;
	struct text_list rest = text_list_of(&file->arena, ",");
	bool is_found = false;

	for (const char *at = listeners; names && at && *at; at += strcspn(at, ", ")) {
		at += strspn(at, ", ");
		if (strncasecmp(at, names, len) == 0 && at[len] == ':')
			is_found = true;
		else if (*at)
			text_list_add(&rest, "%.*s", (int)strcspn(at, ", "), at);
	}
	return is_found ? rest.text : NULL;
}

/* An unedited line goes altogether: it would contradict the port that a course sets elsewhere. */
static void remove_controller(struct props *file, const char *key, const char *unedited)
{
	const char *rest = without_controller(file, props_get(file, key));

	if (rest && strcmp(rest, unedited) == 0)
		props_remove(file, key);
	else if (rest)
		props_set(file, key, rest);
}

static void reduce_to_zookeeper(struct props *file)
{
	remove_controller(file, "listeners", "PLAINTEXT://:9092");
	remove_controller(file, "advertised.listeners", "PLAINTEXT://localhost:9092");
	props_remove(file, "process.roles");
	props_remove(file, "node.id");
	props_remove(file, "controller.listener.names");
	props_remove(file, "controller.quorum.bootstrap.servers");
}

/* ---- The decision --------------------------------------------------------------------------- */

/* The value of the last override whose key begins with `prefix`, or NULL. */
static const char *override_of(const struct dual_start *start, const char *prefix)
{
	for (size_t i = start->override_count; i-- > 0;) {
		const char *equals = strchr(start->overrides[i], '=');

		if (equals && strncmp(start->overrides[i], prefix, strlen(prefix)) == 0)
			return equals + 1;
	}
	return NULL;
}

static const char *value_of(struct props *file, const struct dual_start *start, const char *key)
{
	const char *value = override_of(start, arena_printf(&file->arena, "%s=", key));

	return value ? value : setting_text(file, key);
}

static const char *first_dir(struct props *file, const struct dual_start *start)
{
	const char *dirs = value_of(file, start, "log.dirs");

	if (!dirs)
		dirs = value_of(file, start, "log.dir");
	return dirs ? arena_strndup(&file->arena, dirs, strcspn(dirs, ",")) : ZOOKEEPER_LOG_DIR;
}

/* Version 0 is that of ZooKeeper mode, which joining refuses without touching the directory. */
static bool is_formatted(struct arena *arena, const char *dir)
{
	struct props meta;

	props_init(&meta);

	int rc = props_read(&meta, arena_printf(arena, "%s/meta.properties", dir), NULL);
	const char *version = setting_text(&meta, "version");
	bool is_version_0 = version && strcmp(version, "0") == 0;

	props_fini(&meta);
	return rc != -ENOENT && !is_version_0;
}

static int do_nothing(struct zookeeper_session *z UNUSED, void *ctx UNUSED, struct err *err UNUSED)
{
	return 0;
}

/* Scripts start both servers in the background, and the broker may be the faster one. */
static bool has_controller(struct arena *arena, const char *connect)
{
	struct os_process *processes;
	struct err err = {0};
	int64_t wait_ms = 0;
	size_t count;

	if (os_process_list(arena, &processes, &count, NULL) < 0)
		count = 0;
	for (size_t i = 0; i < count; i++)
		if (zookeeper_is_controller_process(&processes[i]))
			wait_ms = CONTROLLER_START_MS;
	return zookeeper_run(connect, wait_ms, do_nothing, NULL, &err) == 0;
}

static bool is_edited_for_kraft(struct props *file, const struct dual_start *start)
{
	const char *roles = value_of(file, start, "process.roles");

	return !strstr(roles, "broker") || !strstr(roles, "controller") ||
	       setting_text(file, "controller.quorum.voters") ||
	       !setting_text(file, "controller.quorum.bootstrap.servers") ||
	       override_of(start, "node.id=") || override_of(start, "controller.");
}

static bool joins(struct props *file, const struct dual_start *start)
{
	struct arena *a = &file->arena;

	if (is_edited_for_kraft(file, start))
		return false;
	if (!without_controller(file, value_of(file, start, "listeners")))
		return true;

	const char *dir = first_dir(file, start);
	bool has_joined = access(arena_printf(a, "%s/" JOINED_FILE, dir), F_OK) == 0;

	if (!has_sample_dir(file) || override_of(start, "log.dirs="))
		return has_joined || !is_formatted(a, dir);
	if (!is_formatted(a, KRAFT_LOG_DIR))
		return true;
	if (start->is_dry_run)
		return has_joined;
	if (has_controller(a, value_of(file, start, "zookeeper.connect")))
		return true;
	if (has_joined)
		say_warn("zookeeper-server-start is not running: using the data in " KRAFT_LOG_DIR
			 " (start it first for the data in " ZOOKEEPER_LOG_DIR ")");
	return false;
}

void dual_reduce(struct props *file, const struct dual_start *start)
{
	if (!is_dual(file))
		return;
	if (joins(file, start)) {
		say_info("%s: starting with zookeeper.connect, without process.roles "
			 "(for KRaft, run kafka-storage format first)",
			 start->path);
		reduce_to_zookeeper(file);
	} else {
		say_info("%s: starting with KRaft, without zookeeper.connect", start->path);
		if (has_sample_dir(file) && !override_of(start, "log.dirs="))
			say_warn("the data is in " KRAFT_LOG_DIR ", as in Kafka 4, although %s has "
				 "log.dirs=" ZOOKEEPER_LOG_DIR " (any other value is used as "
				 "written; a reboot may empty /tmp)",
				 start->path);
		dual_reduce_to_kraft(file);
	}
}

void dual_reduce_as_started(struct props *file)
{
	if (is_dual(file) && joins(file, &(struct dual_start){.is_dry_run = true}))
		reduce_to_zookeeper(file);
}

void dual_reduce_as_stopped(struct props *file)
{
	if (!is_dual(file))
		return;
	if (!has_sample_dir(file) || !is_formatted(&file->arena, KRAFT_LOG_DIR))
		dual_reduce_as_started(file);
	dual_reduce_to_kraft(file);
}
