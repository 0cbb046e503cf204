/* trace: a proxy between any client and any cluster that tells each request and response. */
#include "cmd/cli/process/signals.h"
#include "cmd/trace/trace_int.h"

#include "base/host_port.h"
#include "base/mem.h"
#include "base/near.h"
#include "output/print.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

static int trace_run(struct run *run, void *args);

#define AT(field) offsetof(struct trace_args, field)

static const struct opt trace_opts[] = {
	OPTS_CLUSTER,
	OPTS_PROPERTY,
	{"listen", OPT_STRING, AT(listen), .arg = "host:port", .value = "127.0.0.1:19092",
	 .help = "The address that clients connect to; the brokers are proxied on the following "
		 "ports. Port 0 picks free ports."},
	{"advertise", OPT_STRING, AT(advertise), .arg = "host",
	 .help = "The host advertised to clients; defaults to the host of --listen."},
	{"allow-anonymous", OPT_FLAG, AT(allow_anonymous),
	 .summary = "Let any client use your TLS certificate",
	 .help = "Present the TLS client certificate for anyone who connects to the proxy."},
	{"api", OPT_STRING, AT(apis), .arg = "names", .complete = COMPLETE_REQUEST,
	 .summary = "Only these APIs, separated by commas",
	 .help = "Show only these APIs, as a comma-separated list of names."},
	{"topic", OPT_STRING, AT(topics), .arg = "topics", .brief = 't', .complete = COMPLETE_TOPIC,
	 .summary = "Only the topics that match",
	 .help = "Show only traffic for these topics, as comma-separated regular expressions."},
	{"client", OPT_STRING, AT(clients), .arg = "client ids",
	 .summary = "Only the client ids that match",
	 .help = "Show only these client ids, as comma-separated regular expressions."},
	{"errors", OPT_FLAG, AT(errors),
	 .help = "Show only requests whose response has an error."},
	{"slow", OPT_INT, AT(slow_ms), .arg = "ms", .value = "0", .min = 0, .max = INT32_MAX,
	 .unit = OPT_UNIT_MS, .help = "Show only requests that took at least this long."},
	{"full", OPT_FLAG, AT(full), .help = "Print each message in full, as JSON."},
	{"hex", OPT_FLAG, AT(hex),
	 .summary = "Print an annotated hex dump of each frame",
	 .help = "Print a hex dump of each frame, annotated with field names."},
	OPTS_OUTPUT,
	OPT_END,
};

static const struct example trace_examples[] = {
	{"kavka trace", "then connect a client to the printed address"},
	{"kavka trace --errors", "only failed requests"},
	{"kavka trace --api Fetch --full", "every field of Fetch requests"},
	{0},
};

static const struct opt_group trace_opt_groups[] = {
	{"Filtering and detail", "api topic client errors slow full hex"},
	{"Proxy address", "listen advertise allow-anonymous"},
	{0},
};

const struct command cmd_trace = {
	.name = "trace",
	.dialect = JOPT,
	.summary = "trace the requests and responses between clients and a cluster",
	.opts = trace_opts,
	.args_size = sizeof(struct trace_args),
	.run = trace_run,
	.section = SECTION_DIAGNOSTICS,
	.examples = trace_examples,
	.opt_groups = trace_opt_groups,
};

/* ---- Options ------------------------------------------------------------------------------ */

static int parse_listen(struct trace *t, struct err *err)
{
	const char *text = t->args->listen;
	struct host_port_parts parts = host_port_split(str_of(text));
	const char *host = str_dup(&t->run->arena, parts.host).data;

	if (parts.host.len == 0 || parts.port_text.len == 0 || parts.port < 0)
		return err_set(err, E_USAGE,
			       "--listen %s: expected host:port, such as 127.0.0.1:19092", text);
	t->listen_host = host;
	t->listen_port = parts.port;
	t->advertise_host = t->args->advertise ? t->args->advertise : host;
	if (!t->args->advertise && (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0))
		return err_set(err, E_USAGE,
			       "--listen %s is a wildcard address: use --advertise to set the name "
			       "that clients connect to",
			       text);
	return 0;
}

static int parse_apis(struct trace *t, struct err *err)
{
	char *copy, *word;

	if (!t->args->apis)
		return 0;
	copy = arena_strdup(&t->run->arena, t->args->apis);
	while ((word = strsep(&copy, ", "))) {
		const struct api *api = api_by_name(str_of(word));
		struct near near;

		if (!*word)
			continue;
		if (api && (size_t)api->key < ARRAY_LEN(t->api_wanted)) {
			t->api_wanted[api->key] = true;
			continue;
		}
		near_init(&near, word);
		for (size_t i = 0; i < wire_api_count; i++)
			near_offer(&near, wire_apis[i].name);
		return near.best ? err_set(err, E_USAGE,
					   "--api: unknown request %s; did you mean %s?", word,
					   near.best)
				 : err_set(err, E_USAGE,
					   "--api: unknown request %s (kavka api --list)", word);
	}
	return 0;
}

static int parse_filters(struct trace *t, struct err *err)
{
	int rc = parse_apis(t, err);

	if (rc == 0 && t->args->topics) {
		t->topic_filter = filter_new(t->args->topics, err);
		rc = t->topic_filter ? 0 : err_add(err, E_USAGE, "--topic");
	}
	if (rc == 0 && t->args->clients) {
		t->client_filter = filter_parse(t->args->clients, FILTER_REGEX, err);
		rc = t->client_filter ? 0 : err_add(err, E_USAGE, "--client");
	}
	return rc;
}

/* SASL passes through, but a client certificate is the proxy's own. Any user of the machine can
 * reach a loopback port, and would act with it. */
static int trace_tls(struct trace *t, struct err *err)
{
	int rc = client_tls_context(t->config, &t->tls, err);

	if (rc < 0 || t->args->allow_anonymous || !tls_context_has_key(t->tls))
		return rc;
	return err_set(err, E_INVALID,
		       "anyone who connects to %s would use your TLS client certificate: add "
		       "--allow-anonymous to allow that, or remove the ssl.keystore configs if the "
		       "cluster requires no certificate",
		       t->args->listen);
}

/* The bootstrap servers, and TLS if the configs want it. */
static int trace_config(struct trace *t, struct err *err)
{
	const char *protocol, *list;
	char *copy, *word;
	bool has_server = false;

	t->config = connect_config(&t->args->cluster, CLIENT_ADMIN, err);
	if (!t->config)
		return err->code;
	list = client_config_str(t->config, CC_BOOTSTRAP_SERVERS);
	t->servers = list ? list + strspn(list, ", \t") : "";
	copy = arena_strdup(&t->run->arena, t->servers);
	while ((word = strsep(&copy, ", \t"))) {
		if (!*word)
			continue;
		if (str_is_null(host_port_split_server(str_of(word)).port_text))
			return err_set(err, E_USAGE, "bootstrap server %s: expected host:port",
				       word);
		has_server = true;
	}
	if (!has_server)
		return err_set(err, E_USAGE, "a bootstrap server is required");
	protocol = client_config_str(t->config, CC_SECURITY_PROTOCOL);
	if (strcasecmp(protocol, "SSL") == 0 || strcasecmp(protocol, "SASL_SSL") == 0)
		return trace_tls(t, err);
	return 0;
}

/* ---- Life --------------------------------------------------------------------------------- */

static void trace_end(struct trace *t)
{
	if (t->is_ending)
		return;
	t->is_ending = true;
	signals_catch(NULL);
	uv_close((uv_handle_t *)&t->stop_request, NULL);
	uv_prepare_stop(&t->flush);
	uv_close((uv_handle_t *)&t->flush, NULL);
	proxy_free(t->proxy);
}

static uv_async_t *trace_stop_request; /* for the signal handler */

static void trace_signalled(void)
{
	uv_async_send(trace_stop_request);
}

static void trace_stop_requested(uv_async_t *handle)
{
	trace_end(handle->data);
}

/* Before the loop waits, what was printed leaves; a reader that has gone ends it. */
static void trace_flush(uv_prepare_t *handle)
{
	struct trace *t = handle->data;

	if (print_flush() < 0)
		trace_end(t);
}

static void trace_loop(struct trace *t)
{
	uv_async_init(&t->loop, &t->stop_request, trace_stop_requested);
	t->stop_request.data = t;
	trace_stop_request = &t->stop_request;
	signals_catch(trace_signalled);
	uv_prepare_init(&t->loop, &t->flush);
	t->flush.data = t;
	uv_prepare_start(&t->flush, trace_flush);
	uv_run(&t->loop, UV_RUN_DEFAULT);
}

static int trace_start(struct trace *t, struct err *err)
{
	int rc = output_format(&t->args->output, &t->format, err);

	if (rc == 0)
		rc = parse_listen(t, err);
	if (rc == 0)
		rc = parse_filters(t, err);
	if (rc == 0)
		rc = trace_config(t, err);
	if (rc < 0)
		return rc;
	proxy_new(&t->proxy, &t->loop, &pair_ops, t, t->tls);
	return port_open(t, NULL, 0, -1, err) ? 0 : err->code;
}

static void trace_free(struct trace *t)
{
	topic_ids_free(t);
	stats_free(t->stats);
	filter_free(t->topic_filter);
	filter_free(t->client_filter);
	tls_context_unref(t->tls);
	client_config_free(t->config);
}

static int trace_run(struct run *run, void *data)
{
	struct trace *t = arena_zalloc(&run->arena, sizeof(*t));
	struct err err = {0};
	int rc;

	t->run = run;
	t->args = data;
	t->stats = stats_new();
	list_init(&t->ports);
	map_init(&t->topic_ids);
	signal(SIGPIPE, SIG_IGN);
	uv_loop_init(&t->loop);
	rc = trace_start(t, &err);
	if (rc == 0) {
		trace_loop(t);
		stats_print(t->stats, &run->arena, t->format);
	} else {
		proxy_free(t->proxy);
		uv_run(&t->loop, UV_RUN_DEFAULT);
	}
	uv_loop_close(&t->loop);
	trace_free(t);
	if (rc == E_USAGE)
		return help_usage(run, &err);
	return rc < 0 ? help_failure(run, &err) : EXIT_OK;
}
