/* stop: stop the brokers on this machine (kafka-server-stop), or the controller that stands in for
 * their ZooKeeper (zookeeper-server-stop).
 *
 * A broker, whether kavka's or Apache Kafka's, is recognized by its command line. Its node id and
 * roles come from its config file and from its options, which take precedence. */
#include "cmd/cli/command.h"

#include "base/affix.h"
#include "base/os/process.h"
#include "base/props.h"
#include "base/text_list.h"
#include "output/print.h"
#include "zookeeper/dual.h"
#include "zookeeper/zookeeper.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

static int stop_run(struct run *run, void *args);

struct stop_args {
	const char *node_id, *process_role;
	bool zookeeper, all;
};

struct stop_policy {
	bool implies_all; /* several matches need no --all */
	bool is_silent;   /* about the processes that it has signalled */
};

#define AT(field) offsetof(struct stop_args, field)

static const struct opt stop_opts[] = {
	{"node-id", OPT_STRING, AT(node_id), .arg = "id",
	 .help = "Stop only the node with this id."},
	{"process-role", OPT_STRING, AT(process_role), .arg = "role", .complete = COMPLETE_WORDS,
	 .words = "broker controller",
	 .help = "Stop only nodes with this role: broker or controller."},
	{"zookeeper", OPT_FLAG, AT(zookeeper), .flags = OPT_OWN,
	 .summary = "Stop zookeeper-server-start instead",
	 .help = "Stop zookeeper-server-start, and any real ZooKeeper, instead of the brokers."},
	{"all", OPT_FLAG, AT(all), .flags = OPT_OWN,
	 .help = "Stop every process that matches, if there are several."},
	OPT_END,
};

static const struct example stop_examples[] = {
	{"kavka stop --node-id 2", "stop one of several brokers"},
	{0},
};

static const struct opt_group stop_opt_groups[] = {
	{"Node selection", "node-id process-role zookeeper all"},
	{0},
};

static const struct opt zookeeper_stop_opts[] = {OPT_END};

static const struct command zookeeper_stop = {
	.name = "stop",
	.alias = "zookeeper-server-stop",
	.dialect = JOPT,
	.summary = "stop the processes of zookeeper-server-start on this machine",
	.opts = zookeeper_stop_opts,
	.args_size = sizeof(struct stop_args),
	.run = stop_run,
};

static const struct command *const stop_aliases[] = {&zookeeper_stop, NULL};

const struct command cmd_stop = {
	.name = "stop",
	.alias = "kafka-server-stop",
	.aliases = stop_aliases,
	.dialect = JOPT,
	.summary = "stop the brokers running on this machine",
	.opts = stop_opts,
	.args_size = sizeof(struct stop_args),
	.run = stop_run,
	.section = SECTION_SERVERS,
	.examples = stop_examples,
	.opt_groups = stop_opt_groups,
};

/* ---- Processes ------------------------------------------------------------------------------- */

static bool is_name(const char *path, const char *name)
{
	const char *slash = strrchr(path, '/');
	size_t len = strlen(name);

	path = slash ? slash + 1 : path;
	return strncmp(path, name, len) == 0 && (!path[len] || strcmp(path + len, ".sh") == 0);
}

/* The broker's options in the process's command line; NULL if it is not a broker. */
static char **broker_options(const struct os_process *p)
{
	char **w = p->words;

	if (!w[0])
		return NULL;
	if (is_name(w[0], "kafka-server-start"))
		return w + 1;
	if (is_name(w[0], "kavka"))
		return w[1] && (strcmp(w[1], "broker") == 0 || is_name(w[1], "kafka-server-start"))
			       ? w + 2
			       : NULL;
	if (!is_name(w[0], "java"))
		return NULL;
	for (w++; *w; w++)
		if (strcmp(*w, "kafka.Kafka") == 0) /* Apache Kafka's main class */
			return w + 1;
	return NULL;
}

/* As in Apache's script, a real ZooKeeper counts too. */
static bool is_zookeeper(const struct os_process *p)
{
	char **w = p->words;

	if (zookeeper_is_controller_process(p))
		return true;
	if (!w[0] || (!is_name(w[0], "java") && !is_name(w[0], "kafka-run-class")))
		return false;
	for (w++; *w; w++)
		if (strcmp(*w, "org.apache.zookeeper.server.quorum.QuorumPeerMain") == 0)
			return true;
	return false;
}

/* Every broker option except --daemon takes a value. */
static bool takes_value(const char *word)
{
	return *word == '-' && !strchr(word, '=') &&
	       strcmp(word + strspn(word, "-"), "daemon") != 0;
}

/* Its config file, as the process itself sees it. False: it was a pipe, or is gone. */
static bool file_read(struct arena *a, const struct os_process *p, const char *name,
		      struct props *props)
{
	const char *path = os_process_file(a, p->pid, name);
	struct stat st;
	struct err err;

	return path && stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
	       props_read(props, path, &err) == 0;
}

/* Reads the configs that identify the node. False: they cannot be determined. */
static bool broker_configs(struct arena *a, const struct os_process *p, char **options,
			   struct props *props)
{
	struct err err;

	for (char **w = options; *w; w++) {
		if (takes_value(*w))
			w += w[1] != NULL;
		else if (**w != '-' && !file_read(a, p, *w, props))
			return false;
	}
	for (char **w = options; *w; w++) {
		if (strcmp(*w, "--override") == 0 && w[1])
			(void)!props_set_pair(props, *++w, &err);
		else if (strncmp(*w, "--override=", 11) == 0)
			(void)!props_set_pair(props, *w + 11, &err);
		else if (strcmp(*w, "--node-id") == 0 && w[1])
			props_set(props, "node.id", *++w);
		else if (strncmp(*w, "--node-id=", 10) == 0)
			props_set(props, "node.id", *w + 10);
	}
	dual_reduce_as_started(props);
	if (zookeeper_configures(props)) {
		props_set(props, "process.roles", "broker");
		if (!props_get(props, "broker.id"))
			props_set(props, "broker.id", "-1"); /* generated */
	}
	return true;
}

static const char *config_or(const struct props *props, const char *key, const char *otherwise)
{
	const char *value = props_get(props, key);

	return value ? value : otherwise;
}

static bool has_role(const char *roles, const char *role)
{
	size_t len = strlen(role);

	for (; *roles; roles += *roles == ',') {
		size_t word;

		roles += strspn(roles, " ");
		word = strcspn(roles, ", ");
		if (word == len && strncasecmp(roles, role, len) == 0)
			return true;
		roles += strcspn(roles, ",");
	}
	return false;
}

static bool is_wanted(struct arena *a, const struct stop_args *args, const struct os_process *p)
{
	char **options = broker_options(p);
	const char *node_id;
	struct props props;
	bool is_wanted = false;

	if (args->zookeeper)
		return is_zookeeper(p);
	if (!options)
		return false;
	if (!args->node_id && !args->process_role)
		return true;
	props_init(&props);
	if (!broker_configs(a, p, options, &props)) {
		print_error(
			"process %d runs a broker, but its config file cannot be read: skipped\n",
			(int)p->pid);
	} else if (args->node_id) {
		node_id = config_or(&props, "node.id", config_or(&props, "broker.id", "1"));
		is_wanted = strcmp(node_id, args->node_id) == 0;
	} else {
		is_wanted = has_role(config_or(&props, "process.roles", "broker,controller"),
				     args->process_role);
	}
	props_fini(&props);
	return is_wanted;
}

/* ---- The signal ------------------------------------------------------------------------------ */

/* Parses $SIGNAL as Apache's script accepts it: TERM, SIGKILL or 9. 0: unknown signal. */
static int stop_signal(void)
{
	static const struct {
		const char *name;
		int number;
	} signals[] = {{"TERM", SIGTERM}, {"INT", SIGINT},   {"HUP", SIGHUP},
		       {"QUIT", SIGQUIT}, {"KILL", SIGKILL}, {"ABRT", SIGABRT}};
	const char *name = getenv("SIGNAL");

	if (!name || !*name)
		return SIGTERM;
	if (text_starts_with_nocase(name, "SIG"))
		name += 3;
	for (size_t i = 0; i < ARRAY_LEN(signals); i++)
		if (strcasecmp(name, signals[i].name) == 0 ||
		    strtol(name, NULL, 10) == signals[i].number)
			return signals[i].number;
	return 0;
}

/* Nothing tells which of several processes are the user's: two clusters may have the same node ids,
 * and root sees those of all users and containers. */
static int stop_check_unique(const struct stop_args *args, const struct os_process *processes,
			     size_t count, struct arena *a, struct err *err)
{
	struct text_list pids = text_list_of(a, ", ");

	for (size_t i = 0; i < count; i++)
		if (kill(processes[i].pid, 0) == 0)
			text_list_add(&pids, "%d", (int)processes[i].pid);
	if (pids.count <= 1)
		return 0;
	return err_set(err, E_INVALID,
		       "%zu processes match, and none was signalled: add --all for all of them, or "
		       "select one with %skill(1): %s",
		       (size_t)pids.count, args->node_id || args->zookeeper ? "" : "--node-id or ",
		       pids.text);
}

static int stop_run(struct run *run, void *data)
{
	const struct stop_policy policy =
		run->is_apache ? (struct stop_policy){.implies_all = true, .is_silent = true}
			       : (struct stop_policy){0};
	struct stop_args *args = data;
	int number = stop_signal();
	struct os_process *processes;
	struct err err = {0};
	size_t count, found = 0, failed = 0;

	if (number == 0) {
		print_error("%s: invalid $SIGNAL: %s\n", run->name, getenv("SIGNAL"));
		return EXIT_USAGE;
	}
	if (run->command == &zookeeper_stop)
		args->zookeeper = true;
	else if (opt_conflict(run, "zookeeper", "node-id process-role", &err) < 0)
		return help_usage(run, &err);
	if (args->node_id && args->process_role)
		print_text("When both node-id and process-role are provided, the value for node-id "
			   "will take precedence\n");
	if (os_process_list(&run->arena, &processes, &count, &err) < 0)
		return help_failure(run, &err);
	for (size_t i = 0; i < count; i++)
		if (is_wanted(&run->arena, args, &processes[i]))
			processes[found++] = processes[i];
	if (!args->all && !policy.implies_all &&
	    stop_check_unique(args, processes, found, &run->arena, &err) < 0)
		return help_failure(run, &err);
	for (size_t i = 0; i < found; i++) {
		int pid = processes[i].pid;

		if (kill(pid, number) < 0 && errno != ESRCH) {
			print_error("%s: process %d: %s\n", run->name, pid, strerror(errno));
			failed++;
		} else if (!policy.is_silent) {
			print_text("signalled process %d\n", pid);
		}
	}
	if (found == 0)
		print_text("No %s server to stop\n", args->zookeeper ? "zookeeper" : "kafka");
	return found == 0 || failed > 0 ? EXIT_FAILED : EXIT_OK;
}
