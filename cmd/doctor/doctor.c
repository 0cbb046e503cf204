/* doctor: why a client cannot connect or produce. */
#include "cmd/cli/subcommands.h"
#include "cmd/doctor/doctor_int.h"
#include "cmd/cli/connection/denial_hint.h"
#include "cmd/cli/terminal/progress.h"

#include "base/clock.h"
#include "base/host_port.h"
#include "base/mem.h"
#include "client/admin/rights.h"
#include "diagnosis/broker_facts.h"
#include "output/print.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Short enough to see a member that crashes at once. */
#define OBSERVE_INTERVAL_MS_MIN 500
#define OBSERVE_LOOKS_MAX 600

static int doctor_run(struct run *run, void *args);

#define AT(field) offsetof(struct doctor_args, field)

static const struct opt doctor_opts[] = {
	OPTS_CLUSTER,
	OPTS_PROPERTY,
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .summary = "Diagnose this topic",
	 .help = "Check that this topic can be produced to and consumed from, and diagnose its "
		 "retention, compaction and producers."},
	{"group", OPT_STRING, AT(group), .arg = "group", .brief = 'g', .old = "G",
	 .complete = COMPLETE_GROUP, .help = "Check this consumer group."},
	{"observe", OPT_INT, AT(observe_ms), .arg = "duration", .min = 1000, .max = 3600000,
	 .unit = OPT_UNIT_MS, .flags = OPT_OWN,
	 .summary = "First watch the group or clients for this long",
	 .help = "First watch the group's commits and members for this long, such as 60s. Without "
		 "--group and --topic, watch the clients' connections."},
	{"probe", OPT_FLAG, AT(probe), .needs = "topic",
	 .help = "Produce one record to the topic and consume it; the record remains in the "
		 "topic."},
	{"settings", OPT_FLAG, AT(settings), .summary = "Only print the settings and their origins",
	 .help = "Print the settings in effect and their origins, and run no checks."},
	{"bucket", OPT_STRING, AT(bucket), .arg = "url", .complete = COMPLETE_FILE,
	 .summary = "Test this store for tiered storage and backups",
	 .help = "Test this store, s3://BUCKET/PREFIX or a directory, with every kind of request "
		 "that tiered storage and backups make."},
	{"broker-config", OPT_STRING, AT(broker_config), .arg = "file", .complete = COMPLETE_FILE,
	 .summary = "Test the store that this server.properties names",
	 .help = "Test the store that this server.properties names, with its endpoint and "
		 "credentials."},
	{"timeout", OPT_INT, AT(timeout_ms), .arg = "duration", .value = "3s", .min = 1,
	 .max = 600000, .unit = OPT_UNIT_MS, .help = "The timeout of each check."},
	OPTS_OUTPUT,
	OPT_END,
};

static const struct example doctor_examples[] = {
	{"kavka doctor", "check connectivity and cluster health"},
	{"kavka doctor -t orders --probe", "produce and consume a test record"},
	{"kavka doctor -g billing", "diagnose a stalled group"},
	{"kavka doctor --bucket s3://logs/a", "test a bucket for tiered storage"},
	{0},
};

static const struct opt_group doctor_opt_groups[] = {
	{"Checks", "topic group observe probe settings bucket broker-config timeout"},
	{0},
};

const struct command cmd_doctor = {
	.name = "doctor",
	.dialect = JOPT,
	.summary = "diagnose why a client cannot connect or produce",
	.opts = doctor_opts,
	.args_size = sizeof(struct doctor_args),
	.run = doctor_run,
	.section = SECTION_DIAGNOSTICS,
	.examples = doctor_examples,
	.opt_groups = doctor_opt_groups,
};

const struct command cmd_cluster_health = {
	.name = "health",
	.is_own = true,
	.is_read_only = true,
	.summary = "check brokers, quorum and partitions, as kavka doctor",
	.opts = doctor_opts,
	.most_used = "topic group timeout json",
	.args_size = sizeof(struct doctor_args),
	.run = doctor_run,
};

/* ---- Shared ------------------------------------------------------------------------------- */

struct doctor_broker *doctor_broker(struct doctor *d, int32_t id)
{
	for (unsigned i = 0; i < d->broker_count; i++) {
		if (d->brokers[i].id == id)
			return &d->brokers[i];
	}
	return NULL;
}

const char *doctor_ids(struct doctor *d, const int32_t *ids, int32_t count)
{
	const char *text = "";

	for (int32_t i = 0; i < count; i++)
		text = arena_printf(&d->run->arena, "%s%s%d", text, i ? ", " : "", ids[i]);
	return count > 0 ? text : "none";
}

void doctor_observe(struct doctor *d, doctor_look_fn *look, void *ctx)
{
	int64_t duration_ms = d->args->observe_ms, begun_ms = clock_mono_ms();
	int64_t interval_ms = MAX(duration_ms / OBSERVE_LOOKS_MAX, OBSERVE_INTERVAL_MS_MIN);
	struct progress progress;

	progress_start(&progress, "observing", "seconds", duration_ms / 1000);
	progress.is_countdown = true;
	for (int64_t done_ms = 0; done_ms < duration_ms; done_ms = clock_mono_ms() - begun_ms) {
		progress_at(&progress, done_ms / 1000);
		if (!look(d, ctx, done_ms) || client_sleep(d->client, interval_ms) < 0)
			break;
	}
	progress_end(&progress);
}

/* ---- The steps ---------------------------------------------------------------------------- */

/* "host:port", "[::1]:port", "SSL://host:port". Gives the host in the arena, or NULL. */
static const char *server_parse(struct doctor *d, const char *text, int *port)
{
	struct host_port_parts parts = host_port_split_server(str_of(text));

	if (parts.port <= 0) {
		finding(d, SEVERITY_FAIL, "bootstrap", text,
			"write it as host:port, for instance "
			"localhost:9092",
			"invalid server address");
		return NULL;
	}
	*port = parts.port;
	return str_dup(&d->run->arena, parts.host).data;
}

/* Looks at each bootstrap server; gives how many of them will do. */
static unsigned check_bootstrap(struct doctor *d)
{
	const char *list = client_config_str(d->config, CC_BOOTSTRAP_SERVERS);
	char *copy = arena_strdup(&d->run->arena, list ? list : ""), *word;
	unsigned count = 0, good = 0;

	while ((word = strsep(&copy, ", \t"))) {
		const char *host;
		int port;

		if (!*word)
			continue;
		finding_section(d, "bootstrap server %s", word);
		host = server_parse(d, word, &port);
		count++;
		if (!host || !doctor_server(d, host, port, NULL))
			continue;
		d->bootstrap = tunnel_map(&d->tunnel, (struct host_port){host, (uint16_t)port});
		good++;
	}
	if (count == 0)
		finding(d, SEVERITY_FAIL, "bootstrap", "bootstrap.servers",
			"specify a broker with --bootstrap-server HOST:PORT",
			"no broker is configured");
	if (good > 0 && good < count)
		finding(d, SEVERITY_INFO, "bootstrap", list, NULL,
			"%u of %u servers are usable; clients need one", good, count);
	return good;
}

static int doctor_security(struct doctor *d, struct err *err)
{
	d->protocol = client_config_str(d->config, CC_SECURITY_PROTOCOL);
	d->use_sasl = strncasecmp(d->protocol, "SASL", 4) == 0;
	d->use_tls =
		strcasecmp(d->protocol, "SSL") == 0 || strcasecmp(d->protocol, "SASL_SSL") == 0;
	return d->use_tls ? client_tls_context(d->config, &d->tls, err) : 0;
}

struct remedy doctor_allow(struct doctor *d, const char *operation, const char *type,
			   const char *name)
{
	struct arena *a = &d->run->arena;
	const char *user = rights_user(d->config, a);
	struct advice *grant = advice_new(a, "acls --add --allow-principal");

	grant->kind = ADVICE_ADMIN;
	if (strcmp(user, "NAME") == 0)
		advice_add(grant, "User:<NAME>");
	else
		advice_add(grant, "User:%s", user);
	advice_add(grant, "--operation %s --%s %s", operation, type, name);
	if (rights_name_needs_force(str_of(name)))
		advice_add(grant, "--force");
	return (struct remedy){"an administrator can allow it:",
			       advice_line(a, &d->args->cluster, grant)};
}

static int doctor_client(struct doctor *d, struct err *err)
{
	struct client_options options = {.name = "kavka-doctor"};
	char ms[32];
	int rc;

	snprintf(ms, sizeof(ms), "%lld", (long long)d->args->timeout_ms * 3);
	rc = client_config_set(d->config, "default.api.timeout.ms", ms, err);
	if (rc == 0)
		rc = client_config_set(d->config, "request.timeout.ms", ms, err);
	return rc < 0 ? rc : client_new(&d->client, d->config, &options, err);
}

static bool look_at_clients(struct doctor *d, void *ctx, int64_t elapsed_ms)
{
	struct broker_facts *facts = ctx;
	int64_t due_ms = facts->observed_ms * (int64_t)facts->earlier_count / BROKER_EARLIER_LOOKS;

	return elapsed_ms < due_ms || broker_facts_look(facts, &d->inquiry);
}

static void doctor_activity(struct doctor *d)
{
	struct broker_facts *facts = arena_zalloc(&d->run->arena, sizeof(*facts));
	int32_t *ids = arena_array(&d->run->arena, d->broker_count, sizeof(*ids));

	facts->topic = str_of(d->args->topic);
	facts->group = str_of(d->args->group);
	facts->is_topic_missing = d->args->topic && !cluster_state_topic(&d->state, facts->topic);
	facts->state = &d->state;
	facts->broker_ids = ids;
	for (unsigned i = 0; i < d->broker_count; i++)
		if (d->brokers[i].is_reachable)
			ids[facts->broker_count++] = d->brokers[i].id;
	if (!broker_facts_have_target(facts)) {
		facts->observed_ms = d->args->observe_ms;
		doctor_observe(d, look_at_clients, facts);
	}
	broker_facts_read(facts, &d->inquiry);
	d->facts.broker = facts;
	if (facts->is_unsupported && d->is_one_screen)
		inquiry_gap(&d->inquiry, "the clients' errors", "only kavka's brokers record them");
}

static bool doctor_wants_one_screen(const struct doctor *d)
{
	return d->is_digest && (d->args->topic || d->args->group) && !output_is_quiet();
}

static int doctor_check(struct doctor *d, struct err *err)
{
	int rc = doctor_security(d, err);

	if (!doctor_wants_one_screen(d))
		doctor_user(d);
	if (d->args->settings)
		return rc < 0 ? rc : client_config_check(d->config, err);
	if (rc < 0) {
		finding(d, SEVERITY_FAIL, "config",
			d->args->cluster.command_config ? d->args->cluster.command_config : "ssl",
			"correct the ssl.* configs", "%s", err_message(err));
		return 0;
	}
	rc = client_tunnel(d->config, &d->run->arena, &d->tunnel, err);
	if (rc < 0 || check_bootstrap(d) == 0)
		return rc;
	rc = doctor_client(d, err);
	if (rc == E_AUTH || rc == E_UNREACHABLE) {
		finding(d, SEVERITY_FAIL, "auth", client_config_str(d->config, CC_SASL_MECHANISM),
			"check the source of the credentials; no login was attempted", "%s",
			err_message(err));
		return 0;
	}
	if (rc < 0)
		return rc;
	inquiry_init(&d->inquiry, d->client, &d->run->arena, d->args->timeout_ms);
	finding_section(d, "cluster");
	if (!doctor_metadata(d) || !doctor_listeners(d))
		return 0;
	doctor_cluster(d);
	d->is_one_screen = doctor_wants_one_screen(d);
	if (d->args->topic)
		doctor_topic(d, d->args->topic);
	if (d->args->group)
		doctor_group(d, d->args->group);
	doctor_activity(d);
	d->facts.now_ms = clock_wall_ms();
	finding_causes(d);
	if (!d->args->group && (!d->args->topic || d->facts.topic) && !d->state.has_outage &&
	    !d->has_leaderless)
		doctor_lagging_groups(d);
	doctor_unexplained(d);
	return 0;
}

static int doctor_connect(struct doctor *d, struct err *err)
{
	if (!doctor_wants_one_screen(d))
		doctor_settings(d);
	d->config = connect_config(&d->args->cluster, CLIENT_ADMIN, err);
	if (!d->config)
		return err->code;

	int rc = doctor_check(d, err);

	/* The checks did not get as far as the topic or group, so the settings matter after all. */
	if (doctor_wants_one_screen(d) && !d->is_one_screen) {
		doctor_settings(d);
		doctor_user(d);
	}
	client_free(d->client);
	tls_context_unref(d->tls);
	client_config_free(d->config);
	return rc;
}

static int doctor_run(struct run *run, void *data)
{
	const struct doctor_args *args = data;
	bool has_bucket = args->bucket || args->broker_config;
	struct doctor d = {.run = run, .args = args};
	enum output_format for_reader = OUTPUT_TEXT;
	struct err err = {0};
	int rc = output_format(&args->output, &d.format, &err);

	if (rc == 0 && args->settings && (has_bucket || args->topic || args->group))
		rc = err_set(&err, E_USAGE, "--settings cannot be combined with a check");
	if (rc == 0 && args->observe_ms && !args->group &&
	    (args->topic || args->settings || has_bucket))
		rc = err_set(&err, E_USAGE, "--observe applies only to --group or a whole cluster");
	if (rc < 0)
		return help_usage(run, &err);
	output_for_reader(run, &args->output, &for_reader);
	d.is_for_reader = d.format == OUTPUT_TEXT && for_reader == OUTPUT_TABLE;
	d.is_digest = d.is_for_reader && !has_bucket && !args->settings;
	if (has_bucket)
		doctor_bucket(&d);
	/* A bucket is often tested before any broker runs. */
	if (!has_bucket || opt_given_count(run, "bootstrap-server command-config topic group") > 0)
		rc = doctor_connect(&d, &err);
	finding_digest(&d);
	if (rc < 0)
		return help_failure(run, &err);
	if (!args->settings)
		finding_summary(&d);
	denial_hint_reset(run); /* the findings cover them */
	return d.counts[SEVERITY_FAIL] ? EXIT_FAILED : EXIT_OK;
}
