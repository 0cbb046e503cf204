/* offsets: where partitions begin and end, or are at a time (kafka-get-offsets). */
#include "cmd/cli/admin/topic_set.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/kafka_error.h"
#include "cmd/cli/output.h"
#include "cmd/cli/records/place_opt.h"
#include "cmd/cli/records/registry_opts.h"
#include "cmd/cli/records/survey.h"

#include "base/java_string.h"
#include "base/mem.h"
#include "client/admin/admin.h"
#include "client/metadata_reuse.h"
#include "client/producer/key_partition.h"
#include "output/json_out.h"
#include "output/print.h"
#include "pattern/filter.h"
#include "range/bounds.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int offsets_run(struct run *run, void *args);
static int offsets_refuse(const struct run *run, const struct err *err);

struct offsets_args {
	struct cluster_args cluster;
	struct output_args output;
	struct registry_args registry;
	const char *topic, *partitions, *topic_partitions, *time, *ignored;
	const char *key, *partitioner;
	bool exclude_internal, count;
};

#define AT(field) offsetof(struct offsets_args, field)

static const struct opt offsets_opts[] = {
	OPTS_CLUSTER,
	OPTS_ADMIN,
	OPTS_OUTPUT,
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .summary = "Regular expressions for topics",
	 .help = "A comma-separated list of regular expressions for topics; defaults to all "
		 "topics."},
	{"partitions", OPT_STRING, AT(partitions), .arg = "partition ids",
	 .summary = "Only these partitions, such as 0,1",
	 .help = "A comma-separated list of partitions to include."},
	{"topic-partitions", OPT_STRING, AT(topic_partitions),
	 .arg = "list",
	 .summary = "Topics with partitions, such as a:1,b:0-3",
	 .help = "Topics with their partitions: a single partition, a range (end exclusive), or "
		 "all, as in a:1,b:0-3,c,d:5-,e:-3."},
	{"time", OPT_STRING, AT(time), .arg = "timestamp", .value = "latest",
	 .summary = "A time, or latest, earliest, max-timestamp",
	 .help = "The timestamp to look up: epoch milliseconds, a date, a relative time such as "
		 "-2h, or one of latest (-1), earliest (-2), max-timestamp (-3), earliest-local "
		 "(-4), latest-tiered (-5), earliest-pending-upload (-6)."},
	{"offsets", OPT_STRING, AT(ignored), .arg = "count", .flags = OPT_OLD,
	 .help = "Ignored; since segments have time indexes, a timestamp maps to one offset."},
	{"exclude-internal-topics", OPT_FLAG, AT(exclude_internal),
	 .help = "Exclude internal topics."},
	{"count", OPT_FLAG, AT(count), .flags = OPT_OWN,
	 .summary = "Show start, end and their difference",
	 .help = "Show the start offset, the end offset and their difference."},
	{"key", OPT_STRING, AT(key), .arg = "key", .flags = OPT_OWN,
	 .summary = "Only the partition that this key goes to",
	 .help = "Only the partition that a producer would send this key to."},
	{"partitioner", OPT_STRING, AT(partitioner), .arg = "client",
	 .flags = OPT_OWN, .needs = "key", .complete = COMPLETE_WORDS,
	 .words = KEY_PARTITIONER_WORDS, .summary = "java, librdkafka or sarama",
	 .help = "Hash the key as this client does: java, librdkafka or sarama; by default as "
		 "kavka producer does."},
	{"key-format", OPT_STRING, AT(registry.key_format), .arg = "format", .flags = OPT_OWN,
	 .needs = "key", .complete = COMPLETE_WORDS, .words = SERDE_FORMATS,
	 .summary = "long, hex, avro, ...",
	 .help = "The serialization format of the key, as in kavka producer."},
	{"key-schema", OPT_STRING, AT(registry.key_schema), .arg = "file", .flags = OPT_OWN,
	 .needs = "key", .complete = COMPLETE_FILE,
	 .help = "Serialize the key with the schema in this file, which is looked up in the "
		 "registry but never registered; defaults to the subject's latest version."},
	{"key-schema-id", OPT_INT, AT(registry.key_schema_id), .arg = "id", .min = 1,
	 .max = INT32_MAX, .flags = OPT_OWN, .needs = "key",
	 .help = "Serialize the key with the schema that has this id."},
	{"key-subject", OPT_STRING, AT(registry.key_subject), .arg = "subject", .flags = OPT_OWN,
	 .needs = "key", .complete = COMPLETE_SUBJECT,
	 .help = "The subject of the key schema; defaults to TOPIC-key."},
	OPTS_KEY_MESSAGE,
	OPTS_SCHEMA_SOURCES,
	OPTS_REGISTRY,
	OPT_END,
};

static const struct example offsets_examples[] = {
	{"kavka offsets orders", "the end offset of each partition"},
	{"kavka offsets orders --time earliest", "the start offset of each partition"},
	{"kavka offsets orders --count", "the number of offsets"},
	{"kavka offsets orders --key 42", "which partition a key goes to"},
	{0},
};

static const struct opt_group offsets_opt_groups[] = {
	{"Offsets", "topic time count partitions topic-partitions exclude-internal-topics"},
	{"The partition of a key",
	 "key partitioner key-schema-id key-subject " KEY_DECODING_OPT_NAMES},
	{0},
};

const struct command cmd_offsets = {
	.name = "offsets",
	.alias = "kafka-get-offsets",
	.java_class = "GetOffsetShell",
	.is_read_only = true,
	.object = "topic",
	.dialect = JOPT,
	.summary = "show partition offsets",
	.intro = "An interactive shell for getting topic-partition offsets.",
	.opts = offsets_opts,
	.args_size = sizeof(struct offsets_args),
	.run = offsets_run,
	.refuse = offsets_refuse,
	.section = SECTION_TOPICS,
	.examples = offsets_examples,
	.opt_groups = offsets_opt_groups,
	.most_used = "topic time count partitions topic-partitions exclude-internal-topics key "
		     "partitioner key-format json",
};

/* ---- What is asked for -------------------------------------------------------------------- */

struct rule {
	struct filter *topics; /* NULL: all */
	int64_t first, end;    /* partitions first <= p < end */
};

struct wanted {
	struct rule *rules; /* any of them */
	unsigned rule_count;
	int32_t *partitions; /* NULL: all */
	unsigned partition_count;
	enum filter_syntax syntax;
	int64_t time;
	struct str key; /* null: none */
	enum key_partitioner partitioner; /* none: that of each topic */
	struct serde *serde;              /* NULL: the key is text */
	bool follows_subject;             /* it is text, too, unless its topic demands a schema */
	struct survey survey;
};

/* Apache's names and numbers; under our own name also dates and times before now. */
static int parse_time(const struct run *run, const char *text, int64_t *time, struct err *err)
{
	static const char *const names[] = {"latest",        "earliest",
					    "max-timestamp", "earliest-local",
					    "latest-tiered", "earliest-pending-upload"};
	struct place place;
	char *end;

	for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
		if (strcmp(text, names[i]) == 0) {
			*time = -1 - (int64_t)i;
			return 0;
		}
	}
	errno = 0;
	*time = strtoll(text, &end, 10);
	if (end != text && *end == '\0' && errno == 0 && (run->is_apache || *time < 0))
		return 0;
	if (!run->is_apache && strpbrk(text, "0123456789")) {
		int rc = place_opt_parse_time(run, "time", text, time, err);

		/* A date before 1970 must not become one of the special values. */
		*time = MAX(*time, 0);
		return rc;
	}
	if (!run->is_apache &&
	    place_opt_parse(run, "time", text, PLACE_OPT_ANY, &place, NULL) == 0 &&
	    place.kind != PLACE_STORED) {
		*time = place_offset(place, OFFSET_BEGINNING, OFFSET_END, place.value);
		return 0;
	}
	return err_set(
		err, E_USAGE,
		"Malformed time argument %s. Please use -1 or latest / -2 or "
		"earliest / -3 or max-timestamp / -4 or earliest-local / -5 or latest-tiered / "
		"-6 or earliest-pending-upload, or a specified long format timestamp",
		text);
}

static int parse_partitions(struct arena *a, const char *text, struct wanted *w, struct err *err)
{
	w->partitions = arena_array(a, strlen(text) + 1, sizeof(*w->partitions));
	for (const char *p = text; *p;) {
		char *end;
		long id = strtol(p, &end, 10);

		if (end == p || (*end && *end != ',') || id < 0 || id > INT32_MAX)
			return err_set(err, E_USAGE,
				       "--partitions expects a comma separated list of "
				       "numeric partition ids, but received: %s",
				       text);
		w->partitions[w->partition_count++] = (int32_t)id;
		p = *end ? end + 1 : end;
	}
	return 0;
}

/* "", "3", "1-4", "1-", "-4" */
static bool parse_range(const char *text, struct rule *r)
{
	const char *digits = "0123456789";
	size_t first = strspn(text, digits), last;

	r->first = 0;
	r->end = INT64_MAX;
	if (*text == '\0')
		return true;
	if (first > 0)
		r->first = strtoll(text, NULL, 10);
	if (text[first] == '\0') {
		r->end = r->first + 1;
		return true;
	}
	if (text[first] != '-')
		return false;
	last = strspn(text + first + 1, digits);
	if (last > 0)
		r->end = strtoll(text + first + 1, NULL, 10);
	return text[first + 1 + last] == '\0';
}

static struct filter *parse_topics(struct arena *a, const char *text, enum filter_syntax syntax,
				   struct err *err)
{
	return filter_parse(str_dup(a, java_trim(str_of(text))).data, syntax, err);
}

static int parse_rules(struct arena *a, const char *text, bool is_apache, struct wanted *w,
		       struct err *err)
{
	char *copy = arena_strdup(a, text);
	size_t max = 1;

	for (const char *p = text; *p; p++)
		max += *p == ',';
	w->rules = arena_array(a, max, sizeof(*w->rules));
	for (char *part = copy, *next; part; part = next) {
		struct rule *r = &w->rules[w->rule_count];
		char *colon;

		next = java_split(part, ',');
		colon = strchr(part, ':');
		if (colon)
			*colon++ = '\0';
		if (!parse_range(colon ? colon : "", r))
			return err_set(err, E_USAGE, "%sInvalid rule specification: %s%s%s",
				       is_apache ? "org.apache.kafka.tools.TerseException: " : "",
				       part, colon ? ":" : "", colon ? colon : "");
		w->rule_count++;
		if (*part) {
			r->topics = parse_topics(a, part, w->syntax, err);
			if (!r->topics)
				return E_USAGE;
		}
	}
	return 0;
}

static int parse_key(const struct run *run, struct offsets_args *args, struct wanted *w,
		     struct err *err)
{
	const struct registry_env env = registry_env_of(&args->cluster);

	if (opt_require(run, "key", err) < 0 ||
	    opt_conflict(run, "key", "partitions topic-partitions", err) < 0 ||
	    (args->partitioner &&
	     key_partitioner_parse(args->partitioner, &w->partitioner, err) < 0))
		return E_USAGE;
	if (str_is(str_of(args->registry.key_format), SERDE_AUTO))
		return err_set(err, E_USAGE, "the format " SERDE_AUTO " is only for consuming");
	w->key = str_of(args->key);
	w->follows_subject =
		survey_decides_format(&w->survey, &args->registry, &env, NULL, SERDE_KEY);
	if (w->follows_subject)
		args->registry.key_format = SERDE_REGISTRY;
	args->registry.is_writing = true;
	args->registry.schema_use = SCHEMA_LOOK_UP;
	return serde_new(&w->serde, &args->registry, &env, NULL, err);
}

static int wanted_parse(const struct run *run, struct offsets_args *args, struct wanted *w,
			struct err *err)
{
	struct arena *a = (struct arena *)&run->arena;
	int rc;

	if (args->topic_partitions && (args->topic || args->partitions))
		return err_set(err, E_USAGE,
			       "--topic-partitions cannot be used with --topic or --partitions");
	rc = parse_time(run, args->time, &w->time, err);
	if (rc == 0 && opt_given_count(run, "key key-message proto-path") > 0)
		rc = parse_key(run, args, w, err);
	if (rc == 0 && args->partitions && *args->partitions)
		rc = parse_partitions(a, args->partitions, w, err);
	if (rc < 0 || args->topic_partitions)
		return rc < 0 ? rc : parse_rules(a, args->topic_partitions, run->is_apache, w, err);
	w->rules = arena_array(a, 1, sizeof(*w->rules));
	w->rules[0].end = INT64_MAX;
	w->rule_count = 1;
	if (args->topic) {
		w->rules[0].topics = parse_topics(a, args->topic, w->syntax, err);
		if (!w->rules[0].topics)
			return E_USAGE;
	}
	return 0;
}

static void wanted_fini(struct wanted *w)
{
	for (unsigned i = 0; i < w->rule_count; i++)
		filter_free(w->rules[i].topics);
	serde_free(w->serde);
	survey_fini(&w->survey);
}

/* The key is serialized for each topic, because its bytes include the id of the topic's schema. */
static int wanted_key_partition(struct wanted *w, const struct metadata_response_topic *topic,
				int32_t *partition, struct err *err)
{
	struct slice bytes = {.data = (const uint8_t *)w->key.data, .len = w->key.len};
	const struct key_placement *placement = NULL;
	int rc = w->serde != NULL;

	if (w->follows_subject)
		rc = survey_has_subject(&w->survey, w->serde, topic->name, SERDE_KEY, err);
	if (rc > 0 && w->follows_subject &&
	    survey_check_format(&w->survey, topic->name, SERDE_KEY, true, err) < 0)
		return err->code;
	if (rc > 0) {
		rc = serde_encode(w->serde, SERDE_KEY, topic->name, &(struct serde_origin){0},
				  w->key, &bytes, err);
		if (w->follows_subject)
			rc = survey_advise_text(SERDE_KEY, rc, err);
	}
	if (rc < 0 && w->follows_subject)
		return err_add(err, rc, "%.*s", STR(topic->name));
	if (rc == 0 && w->partitioner == KEY_PARTITIONER_NONE)
		rc = survey_placement(&w->survey, topic->name, &placement, err);
	if (rc < 0)
		return rc;
	if (bytes.len == 0 && w->partitioner == KEY_PARTITIONER_LIBRDKAFKA)
		return err_set(err, E_USAGE, "librdkafka sends an empty key to any partition");

	const struct str key = {(const char *)bytes.data, bytes.len};
	const enum key_partitioner hash =
		placement ? key_placement_partitioner(placement) : w->partitioner;

	*partition = placement ? key_placement_choose(placement, key) : -1;
	if (*partition < 0)
		*partition = key_partition(hash, key, topic->partitions_count);
	return 0;
}

static bool wanted_has(const struct wanted *w, struct str topic, int32_t partition)
{
	bool found = false;

	for (unsigned i = 0; i < w->rule_count && !found; i++)
		found = partition >= w->rules[i].first && partition < w->rules[i].end &&
			(!w->rules[i].topics || filter_matches(w->rules[i].topics, topic));
	if (!found || !w->partitions)
		return found;
	for (unsigned i = 0; i < w->partition_count; i++) {
		if (w->partitions[i] == partition)
			return true;
	}
	return false;
}

/* ---- The answer --------------------------------------------------------------------------- */

/* By the text topic-partition, so that t-10 comes before t-2, as Apache's tool sorts. */
static int offsets_cmp(const void *a, const void *b)
{
	const struct position *x = a, *y = b;
	char x_text[16], y_text[16];
	int order = str_cmp(x->topic, y->topic);

	if (order != 0)
		return order;
	snprintf(x_text, sizeof(x_text), "%d", x->partition);
	snprintf(y_text, sizeof(y_text), "%d", y->partition);
	return strcmp(x_text, y_text);
}

/* What is printed of one partition. */
struct offset_row {
	const struct position *at;
	int64_t timestamp;  /* of the record found, -1: none was asked for */
	int64_t first, end; /* --count */
};

struct offsets {
	struct run *run;
	const struct offsets_args *args;
	enum output_format format;
	struct client *client;
	struct grid grid;
	bool is_visible_only;
};

static void offsets_print_json(const struct offsets *o, const struct offset_row *row)
{
	struct json_out j = {0};

	json_out_open(&j, NULL, '{');
	json_out_str(&j, "topic", row->at->topic);
	json_out_int(&j, "partition", row->at->partition);
	if (o->args->count) {
		json_out_int(&j, "firstOffset", row->first);
		json_out_int(&j, "endOffset", row->end);
		json_out_int(&j, "count", row->end - row->first);
	} else {
		json_out_int(&j, "offset", row->at->offset);
		if (row->timestamp >= 0)
			json_out_int(&j, "timestamp", row->timestamp);
		else
			json_out_null(&j, "timestamp");
	}
	if (o->is_visible_only)
		json_out_bool(&j, "visibleOnly", true);
	json_out_close(&j, '}');
	print_byte('\n');
}

static void offsets_print(struct offsets *o, const struct offset_row *row)
{
	struct str topic = row->at->topic;
	int32_t partition = row->at->partition;
	const char *name;

	if (o->format == OUTPUT_JSON) {
		offsets_print_json(o, row);
		return;
	}
	if (o->format == OUTPUT_TEXT && o->args->count) {
		print_text("%.*s:%d:%" PRId64 ":%" PRId64 ":%" PRId64 "\n", STR(topic), partition,
			   row->first, row->end, row->end - row->first);
		return;
	}
	if (o->format == OUTPUT_TEXT) {
		print_text("%.*s:%d:%" PRId64 "\n", STR(topic), partition, row->at->offset);
		return;
	}
	name = str_dup(&o->run->arena, topic).data;
	if (o->args->count)
		grid_add(&o->grid, name, grid_int(&o->grid, partition),
			 grid_int(&o->grid, row->first), grid_int(&o->grid, row->end),
			 grid_int(&o->grid, row->end - row->first));
	else
		grid_add(&o->grid, name, grid_int(&o->grid, partition),
			 grid_int(&o->grid, row->at->offset),
			 row->timestamp >= 0 ? grid_int(&o->grid, row->timestamp) : NULL);
}

static void offsets_skip(const struct offsets *o, const struct position *p)
{
	char text[EXCEPTION_TEXT_MAX];

	if (o->run->is_apache)
		print_error("Skip getting offsets for topic-partition %.*s-%d due to error: %s: "
			    "%s\n",
			    STR(p->topic), p->partition, kafka_exception(p->error, text),
			    kafka_error_sentence(p->error));
	else
		print_error("%s: %.*s-%d: %s\n", o->run->name, STR(p->topic), p->partition,
			    kafka_error_text(p->error));
}

static int offsets_select_topics(struct offsets *o, const struct wanted *w, struct topic_set *set,
				 struct err *err)
{
	const char **patterns = arena_array(&o->run->arena, w->rule_count, sizeof(*patterns));
	const struct topic_query query = {
		.args = {patterns, w->rule_count},
		.syntax = w->syntax,
		.internal = o->args->exclude_internal ? INTERNAL_EXCLUDED : INTERNAL_INCLUDED,
		.lists_all = o->run->is_apache,
	};
	int rc;

	for (unsigned i = 0; i < w->rule_count; i++)
		patterns[i] = w->rules[i].topics ? filter_regex(w->rules[i].topics) : ".*";
	rc = topic_set_select(set, o->run, o->client, &query, err);
	o->is_visible_only = topic_set_is_visible_only(set);
	return rc < 0 ? rc : topic_set_report(set, set->count == 0 && set->denied.count > 0, err);
}

/* The partitions of the cluster that are wanted, in print order. */
static int offsets_select(struct offsets *o, struct wanted *w, struct position **out,
			  size_t *out_count, struct err *err)
{
	struct topic_set set;
	struct position *items;
	size_t count = 0;
	int rc = offsets_select_topics(o, w, &set, err);

	if (rc < 0)
		return rc;
	client_reuse_metadata(o->client,
			      metadata_index_select(&set.metadata, set.names, set.count));
	items = arena_array(&o->run->arena, set.metadata.partitions.count + 1, sizeof(*items));
	for (size_t t = 0; t < set.count; t++) {
		const struct metadata_response_topic *topic =
			metadata_index_topic(&set.metadata, set.names[t]);
		int32_t only = -1;

		if (!str_is_null(w->key) && topic->partitions_count > 0)
			rc = wanted_key_partition(w, topic, &only, err);
		if (rc < 0)
			return rc;
		for (int32_t p = 0; p < topic->partitions_count; p++) {
			int32_t index = topic->partitions[p].partition_index;

			if ((only < 0 || index == only) && wanted_has(w, topic->name, index))
				items[count++] = (struct position){.topic = topic->name,
								   .partition = index,
								   .offset = w->time,
								   .leader_epoch = -1};
		}
	}
	qsort(items, count, sizeof(*items), offsets_cmp);
	*out = items;
	*out_count = count;
	return count ? 0
		     : err_set(err, E_NOT_FOUND,
			       "Could not match any topic-partitions with "
			       "the specified filters");
}

/* Returns the exit code, or an error. */
static int offsets_get(struct offsets *o, struct wanted *w, struct err *err)
{
	static const char *const titles[] = {"TOPIC", ">PARTITION", ">OFFSET", ">TIMESTAMP"};
	static const char *const count_titles[] = {"TOPIC", ">PARTITION", ">FIRST", ">END",
						   ">COUNT"};
	struct arena *a = &o->run->arena;
	struct position *items = NULL, *firsts = NULL;
	struct admin_batch batch;
	int64_t *times;
	size_t count = 0;
	int rc = offsets_select(o, w, &items, &count, err), code = EXIT_OK;

	if (rc < 0)
		return rc;
	times = arena_array(a, count, sizeof(*times));
	admin_batch_init(&batch, o->client, !o->run->is_apache);
	if (o->args->count) {
		firsts = admin_log_bounds(a, items, count);
		items = firsts + count;
		rc = admin_batch_offsets(&batch, firsts, 2 * count, false, NULL, err);
		for (size_t i = 0; i < count; i++)
			if (firsts[i].error)
				items[i].error = firsts[i].error;
	} else if (o->run->is_apache) {
		rc = admin_batch_offsets(&batch, items, count, false, times, err);
	} else {
		rc = bounds_find_time(&batch, w->time, items, count, times, err);
	}
	admin_batch_fini(&batch);
	if (o->args->count)
		grid_init(&o->grid, a, count_titles, ARRAY_LEN(count_titles));
	else
		grid_init(&o->grid, a, titles, ARRAY_LEN(titles));
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct offset_row row = {
			.at = &items[i], .timestamp = times[i], .end = items[i].offset};

		if (items[i].error != 0) {
			offsets_skip(o, &items[i]);
			code = EXIT_PARTIAL;
			continue;
		}
		/* After a retry, the start may be more recent than the end. */
		row.first = firsts ? MIN(firsts[i].offset, row.end) : 0;
		if (items[i].offset >= 0)
			offsets_print(o, &row);
	}
	if (o->format == OUTPUT_TABLE && rc == 0)
		grid_print(&o->grid);
	return rc < 0 ? rc : o->run->is_apache ? EXIT_OK : code;
}

static int offsets_refuse(const struct run *run, const struct err *err)
{
	(void)run;
	print_error("Error occurred: %s\n", err_message(err));
	kafka_error_print_cause(err);
	return EXIT_FAILED;
}

static int offsets_failure(const struct run *run, const struct err *err)
{
	if (run->is_apache)
		return offsets_refuse(run, err);
	return err->code == E_USAGE ? help_usage(run, err) : help_failure(run, err);
}

static int offsets_run(struct run *run, void *data)
{
	struct offsets_args *args = data;
	struct offsets o = {.run = run, .args = args};
	struct connection connection;
	struct wanted wanted = {.syntax = topic_set_syntax(run), .survey.arena = &run->arena};
	struct err err = {0};
	int rc = output_format(&args->output, &o.format, &err);

	if (rc == 0 && args->count)
		rc = opt_conflict(run, "count", "time", &err);
	if (rc == 0 && !connect_has_server(run))
		rc = opt_require(run, "bootstrap-server", &err);
	if (rc == 0 && args->cluster.bootstrap_server)
		rc = connect_check_bootstrap(args->cluster.bootstrap_server, &err);
	if (rc < 0)
		return help_usage(run, &err);
	if (!args->count)
		output_for_reader(run, &args->output, &o.format);
	rc = wanted_parse(run, args, &wanted, &err);
	if (rc == 0)
		rc = connect_admin(&connection, &args->cluster, &err);
	if (rc == 0) {
		o.client = wanted.survey.client = connection.client;
		rc = offsets_get(&o, &wanted, &err);
		connect_close(&connection);
	}
	wanted_fini(&wanted);
	return rc < 0 ? offsets_failure(run, &err) : rc;
}
