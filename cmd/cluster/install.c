/* cluster install: runs a bundle under the package's service. Everything that can be refused is
 * checked before the service is stopped, and no data is ever deleted. */
#include "cmd/cluster/bundles.h"

#include "cmd/cli/output.h"
#include "cmd/cluster/deployment.h"

#include "base/affix.h"
#include "base/home.h"
#include "base/subprocess.h"
#include "metadata/storage_format.h"
#include "provision/files.h"
#include "server/founding.h"
#include "server/server.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SERVICE "kavka-broker"
#define SERVICE_USER "kavka"
#define CONFIG_DIR "/etc/kavka"
#define CONFIG_PATH CONFIG_DIR "/" BUNDLE_CONFIG
#define DROP_IN_PATH "/etc/systemd/system/" SERVICE ".service.d/bundle.conf"

struct install_args {
	bool new_cluster, force;
};

static int install_run(struct run *run, void *data);

static const struct opt install_opts[] = {
	{"new-cluster", OPT_FLAG, offsetof(struct install_args, new_cluster),
	 .help = "Found the cluster; only on its first node, once."},
	{"force", OPT_FLAG, offsetof(struct install_args, force),
	 .help = "Replace this node's installed files even if they differ."},
	OPT_END,
};

const struct command cmd_cluster_install = {
	.name = "install",
	.is_own = true,
	.summary = "run a bundle under this host's kavka-broker service",
	.words = "bundle",
	.complete_words = COMPLETE_FILE,
	.opts = install_opts,
	.args_size = sizeof(struct install_args),
	.run = install_run,
	.examples = EXAMPLES({"kavka cluster install kafka2", "start the node of a bundle"}),
};

static const char *const bundle_files[] = {BUNDLE_TRUSTSTORE, BUNDLE_KEYSTORE, BUNDLE_CONFIG};

struct install {
	struct run *run;
	const char *bundle;
	struct config *config; /* of the bundle */
	struct subprocess_user user;
	const char **dirs; /* the log directories, and that of the metadata */
	size_t dir_count;
};

static void install_fini(struct install *in)
{
	config_unref(in->config);
}

static void ignore_warning(void *, const char *)
{
}

/* ---- Checks --------------------------------------------------------------------------------- */

/* The node would look for any other relative store in CONFIG_DIR, and fail to start. */
static int install_check_stores(const char *path, struct err *err)
{
	[[gnu::cleanup(props_fini)]] struct props p;

	props_init(&p);

	int rc = props_read(&p, path, err);

	for (size_t i = 0; i < p.count && rc == 0; i++) {
		const char *key = p.items[i].key;
		const char *value = p.items[i].value;
		bool is_relative = *value && *value != '/' && !text_starts_with(value, "${");

		if (text_ends_with(key, "store.location") && is_relative &&
		    strcmp(value, BUNDLE_KEYSTORE) != 0 && strcmp(value, BUNDLE_TRUSTSTORE) != 0)
			rc = err_set(err, E_INVALID,
				     "%s: the service needs an absolute path instead of %s, which "
				     "user " SERVICE_USER " can read, outside home directories",
				     key, value);
	}
	return rc;
}

static int install_load(struct install *in, struct err *err)
{
	const char *path = arena_printf(&in->run->arena, "%s/" BUNDLE_CONFIG, in->bundle);
	/* server_config_check() logs the warnings. */
	const struct config_load_options options = {.path = path, .warn = ignore_warning};
	int rc = config_load(&in->config, &options, err);

	if (rc < 0)
		return rc;
	if (!config_str(in->config, CONFIG_KAVKA_CLUSTER_ID))
		return err_set(err, E_INVALID, "%s is no bundle's: it has no kavka.cluster.id",
			       path);
	rc = install_check_stores(path, err);
	if (rc < 0)
		return rc;

	const char *const *log_dirs = config_list(in->config, CONFIG_LOG_DIRS, &in->dir_count);
	const char *metadata_dir = config_metadata_log_dir(in->config);

	in->dirs = (const char **)arena_array(&in->run->arena, in->dir_count + 1, sizeof(char *));
	for (size_t i = 0; i < in->dir_count; i++)
		in->dirs[i] = log_dirs[i];
	if (!config_list_has(in->config, CONFIG_LOG_DIRS, metadata_dir))
		in->dirs[in->dir_count++] = metadata_dir;
	return server_config_check(&(struct server_options){.config_file = path}, err);
}

static int install_find_user(struct install *in, struct err *err)
{
	const struct passwd *account = getpwnam(SERVICE_USER);

	if (!account)
		return err_set(err, E_NOT_FOUND,
			       "there is no user " SERVICE_USER
			       ": install the .deb or the .rpm, or "
			       "run the bundle in the foreground (see kavka help broker)");
	if (geteuid() != 0)
		return err_set(err, -EPERM, "only root can install a bundle");
	in->user = (struct subprocess_user){account->pw_uid, account->pw_gid};
	return 0;
}

/* A running node may have locked the directory, so this only reads its meta.properties. */
static int install_check_dir(const struct install *in, const char *dir, struct err *err)
{
	if (*dir != '/')
		return err_set(err, E_INVALID, "the service needs an absolute path instead of %s",
			       dir);

	[[gnu::cleanup(props_fini)]] struct props meta;

	props_init(&meta);
	if (props_read(&meta, arena_printf(&in->run->arena, "%s/meta.properties", dir), nullptr) <
	    0)
		return 0;

	const char *cluster_id = props_get(&meta, "cluster.id");
	const char *node_id = props_get(&meta, "node.id");

	return storage_check_owner(in->config, dir, cluster_id ? cluster_id : "unknown",
				   node_id ? (int32_t)strtol(node_id, nullptr, 10) : -1, err);
}

static bool node_is_installed(const struct install *in)
{
	[[gnu::cleanup(props_fini)]] struct props p;

	props_init(&p);
	if (props_read(&p, CONFIG_PATH, nullptr) < 0)
		return false;

	const char *cluster_id = props_get(&p, "kavka.cluster.id");
	const char *node_id = props_get(&p, "node.id");

	return cluster_id && node_id &&
	       strcmp(cluster_id, config_str(in->config, CONFIG_KAVKA_CLUSTER_ID)) == 0 &&
	       strtol(node_id, nullptr, 10) == config_node_id(in->config);
}

/* False if either file is missing. */
static bool installed_file_differs(const struct install *in, const char *name)
{
	struct arena *arena = &in->run->arena;
	char *installed = nullptr;
	char *bundled = nullptr;
	size_t len;
	bool differs = props_read_text(arena_printf(arena, CONFIG_DIR "/%s", name), &installed,
				       &len, nullptr) == 0 &&
		       props_read_text(arena_printf(arena, "%s/%s", in->bundle, name), &bundled,
				       &len, nullptr) == 0 &&
		       strcmp(installed, bundled) != 0;

	free(installed);
	free(bundled);
	return differs;
}

/* Configs are edited and certificates renewed in place, so either side may be the stale one. */
static int install_check_edits(const struct install *in, struct err *err)
{
	if (!node_is_installed(in))
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(bundle_files); i++)
		if (installed_file_differs(in, bundle_files[i]))
			return err_set(
				err, E_EXISTS,
				"%s/%s differs from the bundle's: to keep this node's files, "
				"name %s as the bundle; to replace them, add --force",
				CONFIG_DIR, bundle_files[i], CONFIG_DIR);
	return 0;
}

/* ---- Changes -------------------------------------------------------------------------------- */

/* `unit` may be null. */
static int systemctl(const char *verb, const char *unit, struct err *err)
{
	const struct subprocess_options options = {
		.path = "systemctl",
		.argv = (const char *[]){"systemctl", verb, unit, nullptr},
		.stdio = {SUBPROCESS_NULL, STDERR_FILENO, STDERR_FILENO},
	};
	struct subprocess child;
	int rc = subprocess_start(&child, &options, err);

	if (rc == 0 && subprocess_wait(child.pid, nullptr) != 0)
		rc = err_set(err, E_CLOSED, "systemctl %s failed (see journalctl -u " SERVICE ")",
			     verb);
	return rc;
}

/* A file with other contents is kept as NAME.old, since it may have been edited. */
static int install_file(const struct install *in, const char *name, struct err *err)
{
	struct arena *arena = &in->run->arena;
	const char *target = arena_printf(arena, CONFIG_DIR "/%s", name);
	char *text;
	size_t len;
	int rc = props_read_text(arena_printf(arena, "%s/%s", in->bundle, name), &text, &len, err);

	/* A store that the configs need has been checked. */
	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	if (installed_file_differs(in, name)) {
		const char *old = arena_printf(arena, "%s.old", target);

		if ((unlink(old) < 0 && errno != ENOENT) || link(target, old) < 0)
			rc = err_sys(err, -errno, "%s", old);
		else
			output_say("Kept the previous %s as %s.old.\n", target, name);
	}
	if (rc == 0)
		rc = private_file_write(target, text, err);
	if (rc == 0 && (chown(target, 0, in->user.gid) < 0 || chmod(target, 0640) < 0))
		rc = err_sys(err, -errno, "%s", target);
	free(text);
	return rc;
}

/* Gives the directories to the service's user, and opens them in its sandbox. One that cannot be
 * prepared is left to the node, which reports it or takes it offline. */
static int install_dirs(const struct install *in, struct err *err)
{
	const char *drop_in = "[Service]\n";

	for (size_t i = 0; i < in->dir_count; i++) {
		const char *dir = in->dirs[i];

		home_make_parents(dir, 0755, nullptr);
		if (mkdir(dir, 0750) == 0 || errno == EEXIST)
			(void)!chown(dir, in->user.uid, in->user.gid);
		drop_in = arena_printf(&in->run->arena, "%sReadWritePaths=\"-%s\"\n", drop_in, dir);
	}
	home_make_parents(DROP_IN_PATH, 0755, nullptr);

	int rc = private_file_write(DROP_IN_PATH, drop_in, err);

	if (rc == 0 && chmod(DROP_IN_PATH, 0644) < 0)
		rc = err_sys(err, -errno, DROP_IN_PATH);
	return rc < 0 ? rc : systemctl("daemon-reload", nullptr, err);
}

/* As the service's user, who must own the files. */
static int install_found(const struct install *in, struct err *err)
{
	if (setegid(in->user.gid) < 0 || seteuid(in->user.uid) < 0)
		return err_sys(err, -errno, "cannot become user " SERVICE_USER);

	mode_t before = umask(0027);
	int rc = founding_format(in->config, CONFIG_PATH, err);

	umask(before);
	if (seteuid(0) < 0 || setegid(0) < 0)
		return err_sys(err, -errno, "cannot become root again");
	return rc;
}

static int install_bundle(struct install *in, const struct install_args *args, struct err *err)
{
	int rc = install_load(in, err);

	if (rc == 0)
		rc = install_find_user(in, err);
	for (size_t i = 0; i < in->dir_count && rc == 0; i++)
		rc = install_check_dir(in, in->dirs[i], err);
	if (rc == 0 && !args->force)
		rc = install_check_edits(in, err);
	if (rc == 0 && args->new_cluster)
		rc = founding_check(in->config, err);
	if (rc < 0)
		return rc;

	rc = systemctl("stop", SERVICE, err);
	if (rc == 0)
		rc = install_dirs(in, err);
	if (rc == 0 && args->new_cluster)
		rc = install_found(in, err);
	for (size_t i = 0; i < ARRAY_LEN(bundle_files) && rc == 0; i++)
		rc = install_file(in, bundle_files[i], err);
	if (rc == 0)
		rc = systemctl("enable", SERVICE, err);
	return rc < 0 ? rc : systemctl("start", SERVICE, err);
}

static int install_run(struct run *run, void *data)
{
	const struct install_args *args = data;
	struct err err = {};

	if (run->word_count != 1) {
		err_set(&err, E_USAGE, "expected the directory of one bundle");
		return help_usage(run, &err);
	}

	[[gnu::cleanup(install_fini)]] struct install in = {.run = run, .bundle = run->words[0]};

	if (install_bundle(&in, args, &err) < 0)
		return help_failure(run, &err);
	output_say("Started node %d of cluster %s.\n", config_node_id(in.config),
		   config_str(in.config, CONFIG_KAVKA_CLUSTER_ID));
	return EXIT_OK;
}
