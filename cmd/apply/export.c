/* export: prints a cluster's configuration as a file for kavka apply. */
#include "cmd/apply/apply_int.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/output.h"

#include "cluster/proposal.h"
#include "output/print.h"
#include "pattern/filter.h"

#include <stdio.h>

struct export_args {
	struct cluster_args cluster;
	struct spec_selection_args selection;
	bool json, quiet;
};

static int export_run(struct run *run, void *data);

#define AT(field) offsetof(struct export_args, field)

static const struct opt export_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_SELECTION,
	{"json", OPT_FLAG, AT(json), .help = "Print JSON instead of YAML."},
	{"quiet", OPT_FLAG, AT(quiet), .help = "Print data, warnings and errors only."},
	OPT_END,
};

static const struct example export_examples[] = {
	{"kavka export > cluster.yaml", "topics, ACLs, quotas and broker configs"},
	{"kavka export 'orders.*'", "some topics and their ACLs"},
	{"kavka export --only topics --json", "all topics, as JSON"},
	{0},
};

static const struct opt_group export_opt_groups[] = {{"Content", "topic only"}, {0}};

const struct command cmd_export = {
	.name = "export",
	.object = "topic",
	.summary = "print topics, ACLs, quotas and broker configs as YAML",
	.section = SECTION_CLUSTER,
	.examples = export_examples,
	.opt_groups = export_opt_groups,
	.opts = export_opts,
	.args_size = sizeof(struct export_args),
	.run = export_run,
};

static bool export_keeps_topic(void *ctx UNUSED, struct str name)
{
	return !filter_is_remote_metadata(name);
}

static int export_read(const struct export_args *args, struct spec_query *query, struct spec *spec,
		       struct err *err)
{
	struct connection connection;
	struct step_line line;
	int rc = connect_admin(&connection, &args->cluster, err);

	if (rc < 0)
		return rc;
	step_line_init(&line);
	query->progress = &line.hook;
	if (!query->topic_pattern)
		query->keeps_topic = export_keeps_topic;
	rc = spec_read(spec, connection.client, query, err);
	query->progress = NULL;
	step_line_end(&line);
	connect_close(&connection);
	if (rc == E_KAFKA && err->kafka_error == KERR_CLUSTER_AUTHORIZATION_FAILED &&
	    args->selection.sections.count == 0)
		return err_add(err, rc, "cannot export all sections (try --only topics)");
	if (rc < 0)
		return rc;
	if (args->selection.sections.count > 0 && query->sections & ~spec->sections & SPEC_ACLS)
		return err_set(err, E_UNSUPPORTED, "the cluster has no authorizer, and so no ACLs");
	if (query->topic_pattern && spec->sections & SPEC_TOPICS && spec->topic_count == 0)
		return err_set(err, E_NOT_FOUND, "no %stopic matches '%s'%s",
			       spec->scopes[0].sections & SPEC_TOPICS ? "" : "visible ",
			       query->topic_pattern,
			       filter_hint(&spec->arena, query->topic_pattern));
	return 0;
}

static int export_print(const struct spec *spec, enum spec_syntax syntax, struct err *err)
{
	struct out text;
	int rc = 0;

	out_init(&text, SPEC_FILE_BYTES_MAX);
	spec_write(spec, syntax, &text);
	if (text.failed)
		rc = err_set(
			err, E_TOO_LARGE,
			"the file would be larger than %zu MiB; export it in parts with --topic",
			SPEC_FILE_BYTES_MAX >> 20);
	else
		print_bytes(text.data, text.len);
	out_fini(&text);
	return rc;
}

/* Reports what the output lacks, and returns the exit code. */
static int export_report(struct run *run, const struct export_args *args, const struct spec *spec)
{
	bool lacks_brokers = spec->sections & ~spec->scopes[0].sections & SPEC_BROKERS;
	/* A broker that is down is routine, but not together with the controller. */
	bool is_outage = spec->may_be_stale && lacks_brokers;
	bool is_matched = selection_check(&args->selection, run, spec, false);

	if (is_outage || spec->denied_count > 0 || !output_is_quiet())
		spec_print_messages(run->name, &spec->notes);
	if (args->json && spec->wider_acl_count > 0)
		output_note(run,
			    "left out %zu ACL%s that can also apply to other topics; YAML has "
			    "them as comments",
			    spec->wider_acl_count, spec->wider_acl_count == 1 ? "" : "s");
	if (spec->may_be_stale)
		print_error("%s: the controller does not respond: recent changes may be missing, "
			    "and a reassignment may inflate a replication factor\n",
			    run->name);
	return is_outage || !is_matched ? EXIT_PARTIAL : EXIT_OK;
}

static int export_run(struct run *run, void *data)
{
	const struct export_args *args = data;
	struct spec_query query = {.is_for_pruning = true,
				   .fails_fast = true,
				   .skips_unsupported = args->selection.sections.count == 0};
	struct err err = {0};
	struct spec spec;
	int rc = selection_parse(&args->selection, &run->arena, &query, &err);

	spec_init(&spec);
	if (rc == 0)
		rc = export_read(args, &query, &spec, &err);
	if (rc == 0 && query.topic_pattern)
		spec_set_aside_wider(&spec, query.topic_pattern);
	/* Otherwise apply would refuse the file on a cluster that lacks such an ACL. */
	for (size_t i = 0; rc == 0 && i < spec.acl_count; i++)
		spec.acls[i].is_forced = !proposal_acl_can_match(&spec.acls[i].acl, &run->arena);
	if (rc == 0)
		rc = export_print(&spec, args->json ? SPEC_JSON : SPEC_YAML, &err);
	if (rc == 0)
		rc = export_report(run, args, &spec);
	spec_fini(&spec);
	if (rc == E_USAGE)
		return help_usage(run, &err);
	return rc < 0 ? help_failure(run, &err) : rc;
}
