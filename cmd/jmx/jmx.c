/* jmx: print a node's metrics as Apache Kafka's MBeans (kafka-jmx). It reads /metrics over HTTP.
 * Source: tools/JmxTool.java */
#include "cmd/cli/command.h"
#include "cmd/jmx/mbeans.h"

#include "base/clock.h"
#include "base/host_port.h"
#include "base/java_date.h"
#include "base/java_property.h"
#include "base/libuv.h"
#include "base/text_list.h"
#include "http/client.h"
#include "output/print.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <strings.h>

#define PAGE_BYTES_MAX (256 << 20)
/* For the node to start, and with --wait for its MBeans to appear. */
#define WAIT_MS 10000
#define RETRY_MS 100
/* The first value of a moving average is the rate over this time. */
#define FIRST_RATE_MS 1000

struct jmx_args {
	struct opt_list objects;
	const char *url, *attributes, *format, *date_format, *ignored;
	int64_t interval_ms;
	bool wait;
};

/* The first page fixes the columns. */
struct column {
	const char *key, *text;
	double count, rate; /* of a moving average */
};

struct jmx {
	struct run *run;
	const struct jmx_args *args;
	struct host_port address;
	const char *url; /* of the page */
	struct mbeans mbeans;
	struct column *columns; /* the first is the time */
	size_t column_count;
	bool has_averages;
	int64_t fetched_ms, interval_ms; /* of the last page, and since the one before; monotonic */
	int64_t averaged_ms;             /* the time that the averages cover so far */
};

static int jmx_run(struct run *run, void *data);

#define AT(field) offsetof(struct jmx_args, field)

static const struct opt jmx_opts[] = {
	{"jmx-url", OPT_STRING, AT(url), .arg = "url",
	 .value = "service:jmx:rmi:///jndi/rmi://:9999/jmxrmi",
	 .help = "The node's metrics port; host:port, or a JMX service URL that contains it."},
	{"object-name", OPT_LIST, AT(objects), .arg = "name",
	 .help = "An MBean or a pattern; may be repeated. The default is all."},
	{"attributes", OPT_STRING, AT(attributes), .arg = "names",
	 .help = "Comma-separated attributes; the default is all."},
	{"one-time", OPT_OPTIONAL, AT(ignored), .arg = "true", .help = "Report once and exit."},
	{"reporting-interval", OPT_INT, AT(interval_ms), .arg = "ms", .value = "2000",
	 .unit = OPT_UNIT_MS, .min = INT32_MIN, .max = INT32_MAX,
	 .help = "The time between reports; -1 reports once."},
	{"report-format", OPT_STRING, AT(format), .arg = "format", .value = "original",
	 .complete = COMPLETE_WORDS, .words = "original properties csv tsv",
	 .help = "The output format."},
	{"date-format", OPT_STRING, AT(date_format), .arg = "format",
	 .help = "A SimpleDateFormat pattern for the time."},
	{"wait", OPT_FLAG, AT(wait), .help = "Wait up to 10 seconds for the named MBeans."},
	{"jmx-auth-prop", OPT_STRING, AT(ignored), .arg = "user=password", .flags = OPT_OLD,
	 .help = "Has no effect: the metrics port has no authentication."},
	{"jmx-ssl-enable", OPT_STRING, AT(ignored), .arg = "boolean", .flags = OPT_OLD,
	 .help = "Has no effect: the metrics port has no TLS."},
	OPT_END,
};

static const struct example jmx_examples[] = {
	{"kavka jmx --one-time --report-format tsv", "a broker with --metrics 9999"},
	{0},
};

const struct command cmd_jmx = {
	.name = "jmx",
	.alias = "kafka-jmx",
	.java_class = "JmxTool",
	.dialect = JOPT,
	.summary = "print a node's metrics as MBeans",
	.intro = "Dump JMX values to standard output.",
	.section = SECTION_DIAGNOSTICS,
	.examples = jmx_examples,
	.opts = jmx_opts,
	.args_size = sizeof(struct jmx_args),
	.run = jmx_run,
};

/* ---- Fetching -------------------------------------------------------------------------------- */

/* The address follows the last "://", as in service:jmx:rmi:///jndi/rmi://HOST:PORT/jmxrmi. */
static int jmx_parse_url(struct jmx *j, struct err *err)
{
	struct arena *a = &j->run->arena;
	const char *at = j->args->url;

	while (strstr(at, "://"))
		at = strstr(at, "://") + strlen("://");

	struct host_port_parts parts = host_port_split_server((struct str){at, strcspn(at, "/")});

	if (parts.port <= 0)
		return err_set(err, E_USAGE, "--jmx-url %s has no host:port", j->args->url);
	j->address = (struct host_port){str_dup(a, parts.host).data, (uint16_t)parts.port};
	j->url = arena_printf(a, "http://%s/metrics", host_port_text(a, j->address));
	return 0;
}

static int jmx_fetch(struct jmx *j, struct err *err)
{
	struct http_request request = {
		.url = j->url, .accept = "text/plain", .bypasses_proxy = true};
	int64_t now_ms = clock_mono_ms();
	struct out page;

	j->interval_ms = MAX(now_ms - j->fetched_ms, (int64_t)1);
	j->fetched_ms = now_ms;
	out_init(&page, PAGE_BYTES_MAX);

	int rc = http_fetch(&request, &page, err);

	out_byte(&page, '\0');
	if (rc == 0 && page.failed)
		rc = err_set(err, E_TOO_LARGE, "%s: the response is too large", j->url);
	if (rc == 0)
		mbeans_parse(&j->mbeans, (char *)page.data, clock_wall_ms());
	out_fini(&page);
	return rc;
}

/* The first --object-name that matches nothing, or NULL. */
static const char *jmx_missing_object(const struct jmx *j)
{
	for (unsigned n = 0; n < j->args->objects.count; n++) {
		const char *name = j->args->objects.items[n];
		bool is_found = false;

		for (size_t i = 0; i < j->mbeans.count && !is_found; i++)
			is_found = mbean_matches(name, j->mbeans.attributes[i].object);
		if (!is_found)
			return name;
	}
	return NULL;
}

static int jmx_connect(struct jmx *j, struct err *err)
{
	int64_t deadline_ms = clock_mono_ms() + WAIT_MS;
	bool has_advised = false;

	if (j->run->is_apache)
		print_error("Trying to connect to JMX url: %s\n", j->args->url);
	for (;; uv_sleep(RETRY_MS)) {
		int rc = jmx_fetch(j, err);
		const char *missing = rc == 0 && j->args->wait ? jmx_missing_object(j) : NULL;

		if (rc == E_UNREACHABLE && !has_advised) {
			print_error("%s: this tool reads kavka's metrics, not JMX: start the "
				    "broker with --metrics %u, or use its JMX exporter's port\n",
				    j->run->name, j->address.port);
			has_advised = true;
		}
		if (missing)
			rc = err_set(err, E_NOT_FOUND,
				     "Could not find all requested object names after %d ms. "
				     "Missing %s",
				     WAIT_MS, missing);
		if (rc == 0 || clock_mono_ms() >= deadline_ms ||
		    !(j->run->is_apache || j->args->wait))
			return rc;
	}
}

/* ---- Reports --------------------------------------------------------------------------------- */

static bool jmx_is_selected(const struct jmx_args *args, const struct mbean_attribute *attribute)
{
	if (args->attributes && !java_list_has(args->attributes, str_of(attribute->name)))
		return false;
	for (unsigned i = 0; i < args->objects.count; i++)
		if (mbean_matches(args->objects.items[i], attribute->object))
			return true;
	return args->objects.count == 0;
}

static int jmx_select(struct jmx *j, struct err *err)
{
	struct arena *a = &j->run->arena;
	struct text_list names = text_list_of(a, ", ");

	j->columns = arena_array(a, j->mbeans.count + 1, sizeof(*j->columns));
	j->columns[j->column_count++].key = "time";
	for (size_t i = 0; i < j->mbeans.count; i++) {
		const struct mbean_attribute *at = &j->mbeans.attributes[i];

		if (!jmx_is_selected(j->args, at))
			continue;
		j->columns[j->column_count++] =
			(struct column){arena_strdup(a, at->key), .count = at->count};
		j->has_averages |= !at->text;
	}
	if (j->column_count > 1)
		return 0;
	for (unsigned i = 0; i < j->args->objects.count; i++)
		text_list_add(&names, "%s", j->args->objects.items[i]);
	return err_set(err, E_NOT_FOUND, "No matched attributes for the queried objects [%s].",
		       names.text);
}

/* An exponentially weighted average, normalized to the time that it covers so far. */
static double jmx_average(const struct jmx *j, struct column *c, const struct mbean_attribute *at)
{
	double interval_s = (double)j->interval_ms / 1000, total_s = (double)j->averaged_ms / 1000;
	double weight = expm1(-interval_s / at->window_s) / expm1(-total_s / at->window_s);

	c->rate += weight * (MAX(at->count - c->count, 0.0) / interval_s - c->rate);
	c->count = at->count;
	return c->rate;
}

static int jmx_update(struct jmx *j, struct err *err)
{
	struct arena *a = &j->mbeans.arena;
	struct out time;

	out_init(&time, PAGE_BYTES_MAX);
	if (j->args->date_format)
		java_date_local(&time, j->args->date_format, clock_wall_ms());
	else
		out_printf(&time, "%" PRId64, clock_wall_ms());
	out_byte(&time, '\0');
	j->columns[0].text = arena_strdup(a, (const char *)time.data);
	out_fini(&time);

	j->averaged_ms += j->interval_ms;
	for (struct column *c = j->columns + 1; c < j->columns + j->column_count; c++) {
		const struct mbean_attribute *at = mbeans_find(&j->mbeans, c->key);

		if (!at)
			return err_set(err, E_NOT_FOUND, "%s no longer exists", c->key);
		c->text = at->text ? at->text : mbean_double_text(a, jmx_average(j, c, at));
	}
	return 0;
}

static void jmx_print_row(const struct jmx *j, bool is_header)
{
	for (size_t i = 0; i < j->column_count; i++) {
		if (is_header)
			print_text("\"%s\"", j->columns[i].key);
		else
			print_text("%s", j->columns[i].text);
		print_byte(i + 1 < j->column_count ? ',' : '\n');
	}
}

static void jmx_print(const struct jmx *j, bool is_first)
{
	const struct column *c = j->columns, *end = c + j->column_count;

	if (strcasecmp(j->args->format, "properties") == 0) {
		for (; c < end; c++)
			print_text("%s=%s\n", c->key, c->text);
	} else if (strcasecmp(j->args->format, "csv") == 0) {
		for (; c < end; c++)
			print_text("%s,\"%s\"\n", c->key, c->text);
	} else if (strcasecmp(j->args->format, "tsv") == 0) {
		for (; c < end; c++)
			print_text("%s\t%s\n", c->key, c->text);
	} else {
		if (is_first)
			jmx_print_row(j, true);
		jmx_print_row(j, false);
	}
}

static int jmx_report(struct jmx *j, struct err *err)
{
	bool is_once = opt_given(j->run, "one-time") || j->args->interval_ms < 0;
	int64_t delay_ms = j->has_averages ? FIRST_RATE_MS : 0;

	if (j->has_averages && !j->run->is_quiet)
		print_error("%s: moving averages cover only the time since this command started\n",
			    j->run->name);
	for (bool is_first = true;; is_first = false) {
		int64_t left_ms = j->fetched_ms + delay_ms - clock_mono_ms();

		if (left_ms > 0)
			uv_sleep((unsigned)left_ms);
		if (jmx_fetch(j, err) < 0 || jmx_update(j, err) < 0)
			return err->code;
		jmx_print(j, is_first);
		if (is_once || print_flush() < 0)
			return 0;
		delay_ms = j->args->interval_ms;
	}
}

static int jmx_run(struct run *run, void *data)
{
	struct jmx j = {.run = run, .args = data};
	struct err err = {0};

	if (jmx_parse_url(&j, &err) < 0 ||
	    (j.args->date_format && java_date_check(j.args->date_format, &err) < 0))
		return help_usage(run, &err);
	mbeans_init(&j.mbeans);

	int rc = jmx_connect(&j, &err);

	if (rc == 0)
		rc = jmx_select(&j, &err);
	if (rc == 0)
		rc = jmx_report(&j, &err);
	mbeans_fini(&j.mbeans);
	return rc < 0 ? help_failure(run, &err) : EXIT_OK;
}
