/* run: a temporary lab for the duration of one command.
 *
 *	kavka run --+-- the command
 *	            +-- the agent, in its own session --- nodes and registry
 *
 * The agent's standard input is a pipe from this process. When the pipe ends, whether by close() or
 * because this process was killed, the agent kills the nodes and deletes the lab's directory. It is
 * therefore started before anything is written there. If the agent is killed instead, the nodes die
 * with it and this process deletes the directory. supervise.h has the rules for the command. */
#include "cmd/cli/connect.h"
#include "cmd/lab/lab_int.h"
#include "cmd/lab/supervise.h"

#include "output/json_out.h"
#include "output/print.h"
#include "schema/serde.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define AT(field) offsetof(struct lab_args, field)

static int run_run(struct run *run, void *data);

static const struct opt run_opts[] = {
	{"brokers", OPT_INT, AT(brokers), .arg = "count", .brief = 'n', .value = "1", .min = 1,
	 .max = LAB_ENDS_MAX - 1, .help = "The number of brokers."},
	{"topic", OPT_LIST, AT(topics), .arg = "name[:partitions]", .brief = 't',
	 .help = "A topic to create first; may be repeated."},
	{"registry", OPT_FLAG, AT(registry), .help = "Also run a schema registry."},
	{"config", OPT_LIST, AT(configs), .arg = "key=value",
	 .help = "A config for all brokers; may be repeated."},
	OPT_END,
};

static const struct example run_examples[] = {
	{"kavka run -- printenv KAFKA_BOOTSTRAP_SERVERS", "run a command with a broker"},
	{"kavka run -n 3 -t orders:6 -- kavka topics describe", "three brokers and a topic"},
	{0},
};

const struct command cmd_run = {
	.name = "run",
	.summary = "run a command with a temporary cluster",
	.words = "[-- command [argument ...]]",
	.complete_words = COMPLETE_FILE,
	.section = SECTION_SERVERS,
	.examples = run_examples,
	.opts = run_opts,
	.args_size = sizeof(struct lab_args),
	.run = run_run,
};

struct initial_topic {
	const char *name;
	int32_t partition_count; /* -1: num.partitions */
};

/* ---- Arguments ------------------------------------------------------------------------------- */

/* Without the separator, `kavka run pytest -n 4` would start four brokers. */
static int run_check_words(const struct run *run, struct err *err)
{
	int before_words = run->argc - (int)run->word_count - 1;
	bool has_separator = before_words >= 0 && strcmp(run->argv[before_words], "--") == 0;

	if (run->word_count > 0 && !has_separator)
		return err_set(err, E_USAGE, "the command must follow '--': kavka run -- %s",
			       run->words[0]);
	if (run->word_count == 0 && has_separator)
		return err_set(err, E_USAGE, "a command is required after '--'");
	return 0;
}

static int run_parse_topic(struct initial_topic *out, const char *text, struct arena *arena,
			   struct err *err)
{
	size_t name_len = strcspn(text, ":");
	char *end;
	long count;

	*out = (struct initial_topic){arena_strndup(arena, text, name_len), -1};
	if (text[name_len] == '\0')
		return 0;
	count = strtol(text + name_len + 1, &end, 10);
	if (*end || count < 1 || count > INT32_MAX)
		return err_set(err, E_USAGE,
			       "--topic %s: expected a partition count after the colon", text);
	out->partition_count = (int32_t)count;
	return 0;
}

/* ---- The lab --------------------------------------------------------------------------------- */

static int run_make_dir(struct lab *lab, struct arena *arena, struct err *err)
{
	const char *parent = getenv("TMPDIR");
	char *dir;
	int rc;

	/* A lab's path cannot have a comma, but the workspace of a CI job may. */
	if (!parent || !*parent || strchr(lab_absolute(arena, parent), ','))
		parent = "/tmp";
	dir = arena_printf(arena, "%s/kavka-run-XXXXXX", parent);
	if (!mkdtemp(dir))
		return err_sys(err, -errno, "cannot create a directory in %s", parent);
	rc = lab_locate(lab, arena, strrchr(dir, '/') + 1, dir, err);
	assert(rc == 0);
	lab->is_temporary = true;
	return 0;
}

/* The client is configured here alone, so that neither a profile nor a variable applies. */
static int run_create_topics(const struct lab *lab, const struct initial_topic *topics,
			     unsigned count, struct err *err)
{
	struct client_config *config = client_config_new(CLIENT_ADMIN);
	struct connection connection;
	int rc = client_config_set(config, "bootstrap.servers", lab_bootstrap(lab), err);

	if (rc < 0) {
		client_config_free(config);
		return rc;
	}
	rc = connect_open(&connection, config, "kavka-run", err);
	if (rc < 0)
		return rc;
	for (unsigned i = 0; i < count && rc == 0; i++)
		rc = lab_topic_create(connection.client, topics[i].name, topics[i].partition_count,
				      err);
	connect_close(&connection);
	/* Brokers apply the metadata log in order, so the last topic stands for all. */
	if (rc == 0)
		rc = probe_until_topic_known(lab, topics[count - 1].name, err);
	return rc;
}

static int run_start_cluster(struct lab *lab, const struct lab_args *args,
			     const struct initial_topic *topics, struct err *err)
{
	int rc = setup_lab(lab, args, err);

	if (rc == 0)
		rc = ask(lab, NULL, err, "load");
	if (rc == 0)
		rc = up_start(lab, lab_node_mask(lab), err);
	if (rc == 0 && args->topics.count > 0)
		rc = run_create_topics(lab, topics, args->topics.count, err);
	if (rc == 0)
		rc = lab_registry_up(lab, args, err);
	return rc;
}

static void run_remove_lab(const struct run *run, const struct lab *lab,
			   const struct subprocess *agent)
{
	struct err err = {0};

	if (agent->pid > 0) {
		close(agent->pipes[STDIN_FILENO]);
		subprocess_wait(agent->pid, NULL);
	}
	if (lab_remove_temporary(lab, &err) < 0)
		output_note(run, "%s", err_message(&err));
}

/* ---- Its user -------------------------------------------------------------------------------- */

static int run_command(struct run *run, const struct lab *lab, pid_t parent, struct outcome *out,
		       struct err *err)
{
	struct arena *arena = &run->arena;
	const char **argv = arena_array(arena, run->word_count + 1, sizeof(*argv));
	const char *env[6] = {
		arena_printf(arena, BOOTSTRAP_VARIABLE "=%s", lab_bootstrap(lab)),
		arena_printf(arena, "KAFKA_BOOTSTRAP_SERVERS=%s", lab_bootstrap(lab)),
		arena_printf(arena, LAB_DIR_VARIABLE "=%s", lab->dir),
	};

	memcpy(argv, run->words, run->word_count * sizeof(*argv));
	if (lab->registry_port) {
		env[3] = arena_printf(arena, REGISTRY_VARIABLE "=%s", lab_registry_url(lab));
		env[4] = arena_printf(arena, "SCHEMA_REGISTRY_URL=%s", lab_registry_url(lab));
	}
	/* An inherited registry belongs to another cluster. */
	return supervise_command(argv, env, REGISTRY_VARIABLE "=", parent, out, err);
}

static int run_print_ready(const struct lab *lab)
{
	struct json_out j = {0};

	json_out_open(&j, NULL, '{');
	json_out_text(&j, "bootstrapServers", lab_bootstrap(lab));
	json_out_text(&j, "registryUrl", lab->registry_port ? lab_registry_url(lab) : NULL);
	json_out_text(&j, "directory", lab->dir);
	json_out_close(&j, '}');
	print_byte('\n');
	return print_flush();
}

static int run_run(struct run *run, void *data)
{
	const struct lab_args *args = data;
	struct initial_topic *topics =
		arena_array(&run->arena, args->topics.count + 1, sizeof(*topics));
	pid_t parent = getppid();
	struct subprocess agent = {0};
	struct outcome outcome = {0};
	struct lab lab;
	struct err err = {0};
	int rc = run_check_words(run, &err);

	for (unsigned i = 0; i < args->topics.count && rc == 0; i++)
		rc = run_parse_topic(&topics[i], args->topics.items[i], &run->arena, &err);
	if (rc == 0)
		rc = run_make_dir(&lab, &run->arena, &err);
	if (rc < 0)
		return lab_end(run, rc, &err);

	rc = agent_launch(&lab, &agent, &err);
	if (rc == 0)
		rc = run_start_cluster(&lab, args, topics, &err);
	if (rc == 0)
		rc = supervise_catch_signals(&err);
	if (rc == 0 && run->word_count > 0)
		rc = run_command(run, &lab, parent, &outcome, &err);
	else if (rc == 0 && run_print_ready(&lab) == 0) /* the frame reports a failed write */
		supervise_input(parent, &outcome);

	/* First, because a write to stderr can block. */
	run_remove_lab(run, &lab, &agent);
	if (rc < 0) {
		int status = lab_end(run, rc, &err);

		return outcome.status ? outcome.status : status;
	}
	/* A shell aborts its script or loop on Ctrl-C only if the child dies of the signal. */
	if (outcome.signal_number == SIGINT) {
		signal(SIGINT, SIG_DFL);
		raise(SIGINT);
	}
	return outcome.status;
}
