/* producer: lines of standard input, or files, become records (kafka-console-producer). */
#include "cmd/cli/confluent.h"
#include "cmd/cli/connection/connect.h"
#include "cmd/cli/records/console_props.h"
#include "cmd/producer/producing.h"
#include "cmd/producer/report.h"

static int producer_run(struct run *run, void *args);

#define AT(field) offsetof(struct producer_args, field)
#define MS_RANGE .min = 0, .max = INT64_MAX

static const struct opt producer_opts[] = {
	OPTS_CLUSTER,
	OPTS_OUTPUT,
	OPTS_FORMATS,
	OPTS_REGISTRY,
	OPTS_SCHEMAS,
	OPTS_ZOOKEEPER,
	{"topic", OPT_STRING, AT(topic), .arg = "topic", .brief = 't', .complete = COMPLETE_TOPIC,
	 .help = "The topic to produce to."},
	{"sync", OPT_FLAG, AT(sync),
	 .help = "Wait for each record to be acknowledged before reading the next line."},
	{"compression-codec", OPT_OPTIONAL, AT(compression), .arg = "codec",
	 .complete = COMPLETE_WORDS, .words = "none gzip snappy lz4 zstd",
	 .summary = "gzip, snappy, lz4 or zstd",
	 .help = "The compression codec; gzip if given without a value."},
	{"batch-size", OPT_INT, AT(batch_size), .arg = "size", .min = 0, .max = INT32_MAX,
	 .unit = OPT_UNIT_BYTES, .value = "16384",
	 .help = "The batch size per partition, in bytes."},
	{"message-send-max-retries", OPT_INT, AT(retries), .arg = "retries", .min = 0,
	 .max = INT32_MAX,
	 .help = "The maximum number of retries of a batch. By default, kavka producer retries "
		 "until delivery.timeout.ms, and kafka-console-producer 3 times."},
	{"retry-backoff-ms", OPT_INT, AT(retry_backoff_ms), .arg = "ms", MS_RANGE, .value = "100",
	 .unit = OPT_UNIT_MS, .help = "The backoff before a retry."},
	{"timeout", OPT_INT, AT(timeout_ms), .arg = "duration", MS_RANGE, .unit = OPT_UNIT_MS,
	 .summary = "The timeout of each request, including its retries",
	 .help = "The timeout of each request, including its retries. In kafka-console-producer, "
		 "linger.ms instead: how many milliseconds records wait to fill a batch."},
	{"request-required-acks", OPT_STRING, AT(acks), .arg = "request required acks",
	 .value = "-1", .help = "The required acknowledgments: 0, 1, or all (-1)."},
	{"request-timeout-ms", OPT_INT, AT(request_timeout_ms), .arg = "request timeout ms",
	 .unit = OPT_UNIT_MS, .min = 0, .max = INT32_MAX, .value = "1500",
	 .help = "The timeout of each request."},
	{"metadata-expiry-ms", OPT_INT, AT(metadata_expiry_ms), .unit = OPT_UNIT_MS,
	 .arg = "metadata expiration interval", MS_RANGE, .value = "300000",
	 .help = "How long cached metadata stays valid."},
	{"max-block-ms", OPT_INT, AT(max_block_ms), .arg = "max block on send", MS_RANGE,
	 .value = "60000", .unit = OPT_UNIT_MS,
	 .help = "How long a send may block waiting for metadata or buffer memory."},
	{"max-memory-bytes", OPT_INT, AT(max_memory_bytes), .arg = "total memory in bytes",
	 MS_RANGE, .value = "33554432", .unit = OPT_UNIT_BYTES,
	 .help = "The total memory for buffering unsent records, in bytes."},
	{"max-partition-memory-bytes", OPT_INT, AT(max_partition_memory_bytes),
	 .arg = "memory in bytes per partition", .min = 0, .max = INT32_MAX, .flags = OPT_OLD,
	 .unit = OPT_UNIT_BYTES, .help = "Deprecated alias of --batch-size."},
	{"socket-buffer-size", OPT_INT, AT(socket_buffer_size), .arg = "size", .min = -1,
	 .max = INT32_MAX, .value = "102400", .unit = OPT_UNIT_BYTES,
	 .help = "Ignored; the operating system sizes socket buffers."},
	{"line-reader", OPT_STRING, AT(line_reader), .arg = "reader_class",
	 .value = "org.apache.kafka.tools.LineMessageReader",
	 .help = "The record reader class: the default reader or one of Confluent's."},
	{"reader-property", OPT_LIST, AT(reader_properties), .arg = "prop",
	 .help = "A reader property (key=value): parse.key, key.separator, parse.headers, "
		 "headers.delimiter, headers.separator, headers.key.separator, ignore.error, "
		 "null.marker; may be repeated."},
	{"property", OPT_LIST, AT(old_reader_properties), .arg = "prop", .flags = OPT_OLD,
	 .help = "Deprecated alias of --reader-property."},
	{"reader-config", OPT_STRING, AT(reader_config), .arg = "config file",
	 .complete = COMPLETE_FILE, .help = "A properties file for the reader."},
	{"command-property", OPT_LIST, AT(properties), .arg = "producer_prop",
	 .complete = COMPLETE_CLIENT_CONFIG,
	 .help = "A producer config (key=value); may be repeated."},
	{"producer-property", OPT_LIST, AT(old_properties), .arg = "producer_prop",
	 .flags = OPT_OLD, .help = "Deprecated alias of --command-property."},
	{"producer.config", OPT_STRING, AT(old_config), .arg = "config file",
	 .complete = COMPLETE_FILE, .flags = OPT_OLD,
	 .help = "Deprecated alias of --command-config."},
	{"key", OPT_STRING, AT(key), .arg = "key", .brief = 'k', .flags = OPT_OWN,
	 .summary = "The key of every record",
	 .help = "The key for records that do not specify one."},
	{"value", OPT_LIST, AT(values), .arg = "text", .flags = OPT_OWN,
	 .summary = "Send this value as one record",
	 .help = "Send this value as one record instead of reading standard input; may be "
		 "repeated."},
	{"key-delimiter", OPT_STRING, AT(key_delimiter), .arg = "text", .brief = 'K',
	 .flags = OPT_OWN, .summary = "The separator between key and value",
	 .help = "Split each line into key and value at this delimiter (\\t is a tab); short for "
		 "the properties parse.key and key.separator."},
	{"key-field", OPT_STRING, AT(key_field), .arg = "path", .flags = OPT_OWN,
	 .help = "Take the key from this field of the JSON value, such as id or customer.id."},
	{"record-delimiter", OPT_STRING, AT(record_delimiter), .arg = "text", .brief = 'D',
	 .flags = OPT_OWN,
	 .help = "End each record at this text instead of at a line break; \\0 is NUL, and \\n, "
		 "\\r, \\t, \\\\ and \\xHH are as in C."},
	{"header", OPT_LIST, AT(headers), .arg = "name=value", .brief = 'H', .flags = OPT_OWN,
	 .help = "A header to add to every record; may be repeated."},
	{"partition", OPT_INT, AT(partition), .arg = "partition", .brief = 'p', .min = 0,
	 .max = INT32_MAX, .value = NULL, .flags = OPT_OWN,
	 .summary = "The partition to produce to",
	 .help = "The partition for records that do not specify one."},
	{"timestamp", OPT_STRING, AT(timestamp), .arg = "time", .brief = 'T', .flags = OPT_OWN,
	 .help = "The timestamp for records that do not specify one: epoch milliseconds, a date "
		 "such as 2026-08-01T12:00:00Z, or a relative time such as -2h; defaults to the "
		 "send time."},
	{"input", OPT_STRING, AT(input), .arg = "format", .complete = COMPLETE_WORDS,
	 .words = INPUT_WORDS, .flags = OPT_OWN,
	 .summary = "text, json, json-array, csv, hex, base64, file",
	 .help = "The format of standard input: lines of text, or of JSON, hex or base64 as the "
		 "consumer prints them; json-array sends each element of an array; csv makes a "
		 "JSON object of each row; file sends all input unchanged as one record."},
	{"key-column", OPT_STRING, AT(key_column), .arg = "name", .flags = OPT_OWN,
	 .help = "Send this CSV column as the key instead of as a field of the value."},
	{"keep-key-column", OPT_FLAG, AT(keeps_key_column), .flags = OPT_OWN, .needs = "key-column",
	 .help = "Keep the key's column in the value too."},
	{"columns", OPT_STRING, AT(columns), .arg = "names", .flags = OPT_OWN,
	 .help = "The column names, separated by commas, for CSV without a header row."},
	{"column-type", OPT_LIST, AT(column_types), .arg = "[name=]type", .flags = OPT_OWN,
	 .complete = COMPLETE_WORDS, .words = "string number boolean json auto",
	 .help = "The type of a CSV column (without a name, the default type): string, number, "
		 "boolean, json, or auto to type each cell by itself; may be repeated."},
	{"delimiter", OPT_STRING, AT(delimiter), .arg = "character", .flags = OPT_OWN,
	 .help = "The CSV delimiter, such as ';' or tab; detected by default."},
	{"encoding", OPT_STRING, AT(encoding), .arg = "name", .flags = OPT_OWN,
	 .complete = COMPLETE_WORDS, .words = "utf-16 windows-1252 windows-1250 windows-1251",
	 .help = "The encoding of text input that is not UTF-8, such as utf-16 or windows-1252."},
	{"decimal-comma", OPT_FLAG, AT(has_decimal_comma), .flags = OPT_OWN,
	 .help = "Read a CSV cell such as 12,5 as a number."},
	{"skip-lines", OPT_INT, AT(skip_lines), .arg = "count", .min = 0, .max = INT32_MAX,
	 .flags = OPT_OWN, .help = "Skip this many lines before the CSV header."},
	{"generate", OPT_STRING, AT(generate), .arg = "template", .flags = OPT_OWN,
	 .summary = "Generate test data from a template",
	 .help = "Generate values from a template with {{seq}}, {{int 1 9}}, {{float 0 1}}, "
		 "{{choice a b}}, {{text 8}}, {{uuid}}, {{now}} and others; --key and --header "
		 "are then templates too."},
	{"count", OPT_INT, AT(count), .arg = "count", .min = 1, .max = INT64_MAX, .flags = OPT_OWN,
	 .needs = "generate",
	 .help = "How many records to generate; defaults to one, or with --rate to no limit."},
	{"rate", OPT_STRING, AT(rate), .arg = "records/s", .flags = OPT_OWN,
	 .summary = "Send this many records per second",
	 .help = "Send this many records per second, such as 100 or 0.5."},
	{"seed", OPT_INT, AT(seed), .arg = "number", .min = INT64_MIN, .max = INT64_MAX,
	 .flags = OPT_OWN, .needs = "generate",
	 .help = "The seed of the generator: the same seed gives the same data."},
	{"dry-run", OPT_FLAG, AT(is_dry_run), .flags = OPT_OWN,
	 .help = "Print the records, before serialization, instead of sending them, and stop "
		 "where a real run would."},
	{"file", OPT_LIST, AT(files), .arg = "file", .complete = COMPLETE_FILE, .brief = 'f',
	 .flags = OPT_OWN, .summary = "Send this file as one record",
	 .help = "Send this file as one record instead of reading standard input; may be "
		 "repeated."},
	{"tombstone", OPT_FLAG, AT(tombstone), .brief = 'Z', .flags = OPT_OWN,
	 .summary = "Send tombstones (null values)",
	 .help = "Send tombstones (null values): one for --key, or one for each input line, taken "
		 "as the key. A line that also has a value is refused without --yes; "
		 "--null-marker '' sends only empty values as null."},
	{"null-marker", OPT_STRING, AT(null_marker), .arg = "text", .flags = OPT_OWN,
	 .help = "Treat a key or value equal to this text as null; short for the property "
		 "null.marker."},
	{"partitioner", OPT_STRING, AT(partitioner), .arg = "name", .complete = COMPLETE_WORDS,
	 .words = PARTITIONER_WORDS, .flags = OPT_OWN,
	 .help = "The partitioner, which also overrides a record's own partition: java, "
		 "librdkafka or sarama (that client's hash of the key), sticky (ignores keys) or "
		 "round-robin. The default is java, but in a compacted topic a key goes where "
		 "the topic's keys already are."},
	{"transactional-id", OPT_STRING, AT(transactional_id), .arg = "id", .flags = OPT_OWN,
	 .help = "Send the input in a transaction with this transactional id; read_committed "
		 "consumers see all of it or none."},
	{"transaction-records", OPT_INT, AT(transaction_records), .arg = "count", .min = 1,
	 .max = INT64_MAX, .flags = OPT_OWN, .needs = "transactional-id",
	 .help = "Commit after this many records (files, with --file) and begin a new "
		 "transaction."},
	{"verbose", OPT_FLAG, AT(verbose), .brief = 'v', .flags = OPT_OWN,
	 .summary = "Print each record's partition and offset",
	 .help = "Print TOPIC-PARTITION@OFFSET for each acknowledged record; with --output json, "
		 "print an object for every record, including failed ones."},
	{"key-serializer", OPT_GONE, 0,
	 .help = "leave it out, text is sent as it is; --key-format knows numbers."},
	{"value-serializer", OPT_GONE, 0,
	 .help = "leave it out, text is sent as it is; --value-format knows numbers."},
	{"queue-size", OPT_GONE, 0, .help = "write --max-memory-bytes BYTES instead."},
	{"queue-enqueuetimeout-ms", OPT_GONE, 0, .help = "write --max-block-ms MS instead."},
	{"old-producer", OPT_GONE, 0, .help = "leave it out, there is only one producer now."},
	OPT_END,
};

static const struct example producer_examples[] = {
	{"kavka producer orders", "produce each line that you type"},
	{"kavka producer orders -K : < orders.txt", "produce key:value lines from a file"},
	{"kavka producer orders --input json < copy.json", "replay kavka consumer --json output"},
	{"kavka producer orders --generate 'order {{seq}}' --count 100", "produce test data"},
	{0},
};

static const struct opt_group producer_opt_groups[] = {
	{"Records",
	 "topic value file key key-delimiter key-field header partition timestamp tombstone "
	 "null-marker input encoding record-delimiter rate dry-run"},
	{"CSV input", CSV_INPUT_OPT_NAMES},
	{"Test data", "generate count seed"},
	{"Serialization and schemas",
	 "value-format key-format value-schema key-schema value-message key-message proto-path "
	 "no-registry value-schema-id key-schema-id "
	 "value-subject key-subject subject-strategy validate registry registry-user registry-ca "
	 "registry-cert registry-key registry-timeout-ms"},
	{"Delivery",
	 "request-required-acks compression-codec partitioner sync verbose batch-size timeout "
	 "message-send-max-retries retry-backoff-ms request-timeout-ms max-block-ms "
	 "max-memory-bytes socket-buffer-size metadata-expiry-ms"},
	{"Transactions", "transactional-id transaction-records"},
	{"Record readers (as in Apache's tool)", "line-reader reader-property reader-config"},
	{0},
};

static const char producer_intro[] =
	"This tool helps to read data from standard input and publish it to Kafka.";

#define CONFLUENT_TOOL(tool) \
	(&(const struct command){ \
		.name = "producer", \
		.alias = (tool), \
		.dialect = JOPT, \
		.summary = "produce records with a schema", \
		.intro = producer_intro, \
		.opts = producer_opts, \
		.args_size = sizeof(struct producer_args), \
		.run = producer_run, \
		.opt_groups = producer_opt_groups, \
	})

static const struct command *const producer_aliases[] = {
	CONFLUENT_TOOL("kafka-avro-console-producer"),
	CONFLUENT_TOOL("kafka-protobuf-console-producer"),
	CONFLUENT_TOOL("kafka-json-schema-console-producer"),
	NULL,
};

static const struct first_step producer_first_steps[] = {
	{STAGE_CORE, "kavka producer orders", "produce the lines that you type"},
	{0},
};

const struct command cmd_producer = {
	.name = "producer",
	.is_additive = true,
	.alias = "kafka-console-producer",
	.java_class = "ConsoleProducer",
	.aliases = producer_aliases,
	.also = "produce",
	.object = "topic",
	.dialect = JOPT,
	.summary = "produce records from standard input or files",
	.intro = producer_intro,
	.opts = producer_opts,
	.args_size = sizeof(struct producer_args),
	.run = producer_run,
	.section = SECTION_RECORDS,
	.examples = producer_examples,
	.opt_groups = producer_opt_groups,
	.most_used = "value key-delimiter key header partition input file tombstone value-format "
		     "compression-codec generate count rate verbose",
	.first_steps = producer_first_steps,
};

/* ---- One run ------------------------------------------------------------------------------ */

static int producer_check_props(const struct producing *p, const struct props *props,
				struct err *err)
{
	const struct producer_args *args = p->args;
	bool is_text = p->maker.format == INPUT_TEXT && args->files.count == 0 &&
		       args->values.count == 0 && !args->generate;

	return console_props_check_reader(props, is_text ? &p->maker.reader : NULL, &args->registry,
					  args->policy->refuses_misreads, err);
}

static int producer_run(struct run *run, void *data)
{
	struct producing p = {.run = run, .args = data};
	enum failure_stage stage = FAILURE_OPTIONS;
	struct client_config *config = NULL;
	struct props reader_props;
	struct err err = {0};
	const struct registry_env env = registry_env_of(&p.args->cluster);
	int rc, code;

	p.args->policy = producer_policy_of(run);
	if (producer_check(run, p.args, &err) < 0 ||
	    output_format(&p.args->output, &p.format, &err) < 0)
		return producer_report_failure(run, stage, &err);
	stage = FAILURE_READER;
	props_init(&reader_props);
	rc = producer_reader_props(run, p.args, &reader_props, &err);
	if (rc == 0 && p.args->confluent_format)
		rc = confluent_reader_args(p.args->confluent_format, &reader_props,
					   &p.args->registry, &err);
	if (rc == 0)
		rc = record_maker_init(&p.maker, run, p.args, &reader_props, &err);
	if (rc == 0)
		rc = generating_init(&p, &err);
	if (rc == 0)
		rc = record_maker_open_serde(&p.maker, &p.args->registry, &env, &reader_props,
					     &err);
	if (rc == 0)
		rc = producer_check_props(&p, &reader_props, &err);
	if (rc == 0) {
		stage = FAILURE_CONFIG;
		config = producer_config(run, p.args, &err);
	}
	if (config)
		console_props_check_client(run, p.args->properties, config);
	if (config && connect_open(&p.connection, config, "console-producer", &err) == 0) {
		code = producing_run(&p);
		connect_close(&p.connection);
	} else {
		code = producer_report_failure(run, stage, &err);
	}
	generating_fini(&p.generating);
	record_maker_fini(&p.maker);
	props_fini(&reader_props);
	return code;
}
