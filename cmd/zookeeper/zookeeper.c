/* zookeeper: a KRaft controller behind ZooKeeper's commands (zookeeper-server-start). */
#include "cmd/cli/process/daemon.h"
#include "cmd/zookeeper/zookeeper_int.h"

#include "base/say.h"
#include "output/print.h"
#include "server/server.h"

struct start_args {
	bool daemon;
};

static const struct opt start_opts[] = {
	{"daemon", OPT_FLAG, offsetof(struct start_args, daemon),
	 .summary = "Run in the background",
	 .help = "Run in the background, with output redirected to $LOG_DIR/zookeeper.out."},
	OPT_END,
};

static int start_on_checked(const struct server_options *options UNUSED, struct err *err UNUSED)
{
	daemon_detach();
	return 0;
}

static int start_run(struct run *run, void *data)
{
	const struct start_args *args = data;
	struct props props;
	struct server_options options = {.file = &props, .is_translated = true};
	struct err err = {0};

	if (run->word_count != 1 && run->is_apache) {
		print_text("USAGE: %s [-daemon] zookeeper.properties\n", run->name);
		return EXIT_FAILED;
	}
	if (run->word_count != 1) {
		err_set(&err, E_USAGE, "one ZooKeeper config file is required");
		return help_usage(run, &err);
	}
	options.config_file = run->words[0];
	options.on_checked = start_on_checked;
	say_setup(&(struct say_options){.level = SAY_INFO});
	props_init(&props);

	int rc = args->daemon ? daemon_start(run, "zookeeper", &err) : 0;

	if (rc == 0)
		rc = zookeeper_prepare_controller(&props, options.config_file, &err);
	if (rc == 0)
		rc = server_run(&options, &err);
	props_fini(&props);
	return rc < 0 ? daemon_failure(run, &err) : EXIT_OK;
}

static const struct example start_examples[] = {
	{"kavka zookeeper start zookeeper.properties", "a controller on the file's clientPort"},
	{0},
};

static const struct command cmd_zookeeper_start = {
	.name = "start",
	.alias = "zookeeper-server-start",
	.java_class = "QuorumPeerMain",
	.dialect = JOPT,
	.summary = "run a KRaft controller from a ZooKeeper config file",
	.words = "zookeeper.properties",
	.complete_words = COMPLETE_FILE,
	.opts = start_opts,
	.args_size = sizeof(struct start_args),
	.run = start_run,
	.examples = start_examples,
};

static const struct command *const zookeeper_verbs[] = {&cmd_zookeeper_start, &cmd_zookeeper_shell,
							NULL};

static const struct opt zookeeper_opts[] = {OPT_END};

static const struct example zookeeper_examples[] = {
	{"kavka zookeeper start zookeeper.properties", "a controller on the file's clientPort"},
	{"kavka zookeeper shell localhost:2181 ls /brokers/ids", "list the live brokers"},
	{0},
};

const struct command cmd_zookeeper = {
	.name = "zookeeper",
	.dialect = JOPT,
	.summary = "run a controller in place of ZooKeeper",
	.opts = zookeeper_opts,
	.verbs = zookeeper_verbs,
	.section = SECTION_SERVERS,
	.examples = zookeeper_examples,
};
