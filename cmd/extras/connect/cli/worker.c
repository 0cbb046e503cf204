/* connect standalone, connect distributed: run a worker.
 * Source: AbstractConnectCli.java, ConnectStandalone.java. */
#define SAY_PLACE "connect"
#include "cmd/extras/connect/cli/process.h"

#include "base/clock.h"
#include "base/say.h"
#include "cmd/extras/connect/policy.h"
#include "cmd/extras/connect/rest/create_request.h"
#include "cmd/extras/connect/rest/server.h"
#include "cmd/extras/connect/worker/config.h"
#include "output/print.h"

#include <inttypes.h>
#include <pthread.h>

struct worker_args {
	struct process_args process;
};

struct worker_run {
	struct run *run;
	struct props props;
	struct create_request *connectors; /* from the files after the worker's */
	unsigned connector_count;
	struct rest_server *server;
	struct herder *herder;
	pthread_t creator;
	bool has_creator;
};

#define AT(field) offsetof(struct worker_args, field)

static const struct opt worker_opts[] = {OPTS_PROCESS, OPT_END};

static int worker_check_config(const struct worker_run *w, bool is_distributed, struct err *err)
{
	struct worker_config *config;
	int rc = worker_config_new(&config, &w->props, is_distributed, err);

	if (rc < 0)
		return err_add(err, rc, "%s", w->run->words[0]);
	worker_config_unref(config);
	return 0;
}

static int worker_read_connectors(struct worker_run *w, struct err *err)
{
	struct run *run = w->run;
	int rc = 0;

	w->connectors = arena_array(&run->arena, run->word_count, sizeof(*w->connectors));
	for (unsigned i = 1; rc == 0 && i < run->word_count; i++)
		rc = create_request_read(&w->connectors[w->connector_count++], run->words[i], NULL,
					 &run->arena, err);
	return rc;
}

/* Runs on its own thread, since a signal may arrive while validation waits for a database. */
static void *worker_create_connectors(void *ctx)
{
	const struct worker_run *w = ctx;
	struct err err = {0};

	for (unsigned i = 0; i < w->connector_count && !err.code; i++) {
		const struct create_request *c = &w->connectors[i];
		struct herder_reply reply;

		herder_call(w->herder,
			    &(struct herder_request){HERDER_CREATE, .name = c->name,
						     .body = c->config,
						     .initial_state = c->initial_state,
						     .is_from_command_line = true},
			    &reply);
		if (reply.message)
			(void)err_set(&err, E_INVALID, "Failed to create connector for %s: %s",
				      w->run->words[i + 1],
				      create_error_line(&w->run->arena, reply.message));
		else
			say_info("Created connector %s", c->name);
		herder_reply_fini(&reply);
	}
	process_notify(NULL, err.code ? &err : NULL);
	return NULL;
}

static int worker_start(struct worker_run *w, bool is_distributed, struct err *err)
{
	struct herder_options options = {
		.props = &w->props, .is_distributed = is_distributed, .notify = process_notify};
	int64_t start_ms = clock_mono_ms();
	int rc = rest_server_open(
		&w->server,
		&(struct rest_options){.props = &w->props, .is_interrupted = process_is_stopping},
		err);

	if (rc < 0)
		return rc;
	rest_server_describe(w->server, &options);
	rc = herder_start(&w->herder, &options, err);
	if (rc < 0)
		return rc;
	say_info("Kafka Connect worker initialization took %" PRId64 "ms",
		 clock_mono_ms() - start_ms);
	/* Other workers send requests while the group forms. */
	if (is_distributed)
		rest_server_add(w->server, NULL, w->herder);
	return process_await_ready(1, err);
}

/* A standalone worker is ready once the connectors from its files have been created. */
static int worker_populate(struct worker_run *w, struct err *err)
{
	int rc = -pthread_create(&w->creator, NULL, worker_create_connectors, w);

	if (rc < 0)
		return err_sys(err, rc, "cannot start a thread");
	w->has_creator = true;
	rc = process_await_ready(2, err);
	if (rc == 0)
		rest_server_add(w->server, NULL, w->herder);
	return rc;
}

static void worker_end(struct worker_run *w)
{
	if (w->herder) {
		say_info("Kafka Connect stopping");
		herder_stop(w->herder);
		say_info("Kafka Connect stopped");
	}
	if (w->has_creator)
		pthread_join(w->creator, NULL);
	rest_server_close(w->server);
	herder_free(w->herder);
	for (unsigned i = 0; i < w->connector_count; i++)
		json_decref(w->connectors[i].config);
	props_fini(&w->props);
}

static int worker_usage(const struct run *run, const struct err *err)
{
	if (!run->is_apache)
		return help_usage(run, err);
	print_error("Usage: %s [-daemon] %s\n", run->name, run->command->words);
	return EXIT_FAILED;
}

/* The files are read before -daemon takes effect, so that their errors reach the terminal. */
static int worker_main(struct run *run, void *data)
{
	bool is_distributed = run->command == &connect_distributed_command;
	bool has_excess = is_distributed && run->word_count > 1;
	const struct worker_args *args = data;
	struct worker_run w = {.run = run};
	int code = CONNECT_EXIT_CONFIG, rc;
	struct err err = {0};

	if (run->word_count == 0 || (has_excess && !run->is_apache)) {
		(void)err_set(&err, E_USAGE, "the arguments are %s", run->command->words);
		return worker_usage(run, &err);
	}
	if (has_excess)
		say_warn("%s is ignored: to create connectors, see kavka help connectors",
			 run->words[1]);
	connect_policy_select(run->is_apache);
	props_init(&w.props);
	rc = props_read(&w.props, run->words[0], &err);
	if (connect_policy->reads_committed && !props_get(&w.props, "consumer.isolation.level"))
		props_set(&w.props, "consumer.isolation.level", "read_committed");
	if (rc == 0 && args->process.daemon)
		rc = worker_check_config(&w, is_distributed, &err);
	if (rc == 0 && !is_distributed && worker_read_connectors(&w, &err) < 0) {
		rc = err.code;
		code = CONNECT_EXIT_START;
	}
	if (rc == 0)
		rc = process_start(run, &args->process,
				   is_distributed ? "connectDistributed" : "connectStandalone",
				   &err);
	if (rc == 0)
		rc = worker_start(&w, is_distributed, &err);
	if (rc == 0 && !is_distributed) {
		code = CONNECT_EXIT_START;
		rc = worker_populate(&w, &err);
	}
	if (rc == 0) {
		say_info("REST resources initialized; server is started and ready to handle "
			 "requests");
		say_info("Kafka Connect started");
		rc = process_await_stop(&err);
	}
	worker_end(&w);
	return process_exit_code(run, rc, code, &err);
}

const struct command connect_standalone_command = {
	.name = "standalone",
	.alias = "connect-standalone",
	.java_class = "ConnectStandalone",
	.summary = "run a single worker that keeps its offsets in a file",
	.words = "worker.properties [connector ...]",
	.complete_words = COMPLETE_FILE,
	.opts = worker_opts,
	.args_size = sizeof(struct worker_args),
	.run = worker_main,
};

const struct command connect_distributed_command = {
	.name = "distributed",
	.alias = "connect-distributed",
	.java_class = "ConnectDistributed",
	.summary = "run a distributed worker that keeps its state in topics",
	.words = "worker.properties",
	.complete_words = COMPLETE_FILE,
	.opts = worker_opts,
	.args_size = sizeof(struct worker_args),
	.run = worker_main,
};
