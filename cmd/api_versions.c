/* api-versions: which requests each broker takes, and in which versions
 * (kafka-broker-api-versions). */
#include "cmd/cli/admin/node_versions.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/kafka_error.h"

#include "output/print.h"

static int api_versions_run(struct run *run, void *args);

struct api_versions_args {
	struct cluster_args cluster;
	struct output_args output;
};

#define AT(field) offsetof(struct api_versions_args, field)

static const struct opt api_versions_opts[] = {OPTS_CLUSTER, OPTS_ADMIN, OPTS_OUTPUT, OPT_END};

static const struct example api_versions_examples[] = {
	{"kavka api-versions -b localhost:9092", "the API versions of each broker"},
	{"kavka api-versions --json", "the same as JSON"},
	{0},
};

const struct command cmd_api_versions = {
	.name = "api-versions",
	.alias = "kafka-broker-api-versions",
	.fails_fast = true,
	.java_class = "BrokerApiVersionsCommand",
	.dialect = JOPT,
	.summary = "show the API versions that brokers support",
	.intro = "This tool helps to retrieve broker version information.",
	.opts = api_versions_opts,
	.args_size = sizeof(struct api_versions_args),
	.run = api_versions_run,
	.section = SECTION_CLUSTER,
	.examples = api_versions_examples,
};

static int api_versions_failure(const struct run *run, const struct err *err)
{
	char text[EXCEPTION_TEXT_MAX];
	const char *exception = err_exception(err, text);

	if (!run->is_apache)
		return help_failure(run, err);
	print_error("%s%s%s\n", exception ? exception : "", exception ? ": " : "",
		    err_message(err));
	return EXIT_FAILED;
}

static int api_versions_run(struct run *run, void *data)
{
	struct api_versions_args *args = data;
	struct connection connection;
	enum output_format format;
	struct err err = {0};
	int rc = output_format(&args->output, &format, &err);

	if (rc == 0 && !connect_has_server(run))
		rc = opt_require(run, "bootstrap-server", &err);
	if (rc < 0)
		return help_usage(run, &err);
	output_for_reader(run, &args->output, &format);
	rc = connect_admin(&connection, &args->cluster, &err);
	if (rc < 0)
		return api_versions_failure(run, &err);
	rc = node_versions_print(run, connection.client, &args->cluster, format, &err);
	connect_close(&connection);
	return rc < 0 ? api_versions_failure(run, &err) : rc;
}
