/* Debezium's keys that kavka implements or rejects. The others tune its threads, queues, timeouts
 * and metrics, and have no effect here. */
#include "cmd/extras/connect/postgres/source/config.h"

#define REQUIRED .flags = CONFIG_REQUIRED, .valid = CONFIG_NOT_EMPTY, .importance = CONFIG_HIGH
#define REFUSED .flags = CONFIG_UNSUPPORTED, .importance = CONFIG_LOW
#define ADJUSTMENTS "none", .valid = CONFIG_ENUM(DEBEZIUM_ADJUSTMENTS)

const struct config_def cdc_keys[] = {
	{"topic.prefix", CONFIG_TYPE_STRING, .importance = CONFIG_HIGH,
	 .doc = "The name of this server in topics, schemas and the offset. A table's topic is "
		"PREFIX.SCHEMA.TABLE. Required, unless database.server.name is set."},
	{"database.server.name", CONFIG_TYPE_STRING, .importance = CONFIG_LOW,
	 .doc = "Debezium 1's name for topic.prefix. Without topic.prefix, that release's "
		"whitelist and blacklist options apply too, and schema.name.adjustment.mode "
		"defaults to avro."},
	{"topic.delimiter", CONFIG_TYPE_STRING, ".",
	 .doc = "Separates the parts of a topic's name."},
	{"topic.naming.strategy", CONFIG_TYPE_STRING,
	 "io.debezium.schema.SchemaTopicNamingStrategy",
	 .valid = CONFIG_ENUM("io.debezium.schema.SchemaTopicNamingStrategy|"
			      "io.debezium.schema.DefaultTopicNamingStrategy"),
	 .doc = "With DefaultTopicNamingStrategy, a table's topic is PREFIX.TABLE."},
	{"topic.heartbeat.prefix", CONFIG_TYPE_STRING, "__debezium-heartbeat",
	 .doc = "The heartbeat topic is this prefix, topic.delimiter and topic.prefix."},
	{"topic.heartbeat.name", CONFIG_TYPE_STRING,
	 .doc = "The full name of the heartbeat topic, instead of one with "
		"topic.heartbeat.prefix."},
	{"topic.transaction", CONFIG_TYPE_STRING, "transaction",
	 .doc = "The transaction topic is topic.prefix, topic.delimiter and this suffix."},

	{"database.hostname", CONFIG_TYPE_STRING, REQUIRED,
	 .doc = "The host of the PostgreSQL server, or the directory of its Unix socket."},
	{"database.port", CONFIG_TYPE_INT, "5432", .valid = CONFIG_RANGE(1, UINT16_MAX),
	 .importance = CONFIG_HIGH, .doc = "The port of the PostgreSQL server."},
	{"database.user", CONFIG_TYPE_STRING, REQUIRED,
	 .doc = "A role with the REPLICATION attribute and SELECT on the captured tables."},
	{"database.password", CONFIG_TYPE_PASSWORD, .importance = CONFIG_HIGH,
	 .doc = "The role's password."},
	{"database.dbname", CONFIG_TYPE_STRING, REQUIRED, .doc = "The database to capture."},
	{"database.sslmode", CONFIG_TYPE_STRING, "prefer",
	 .valid = CONFIG_ENUM("disable|allow|prefer|require|verify-ca|verify-full"),
	 .doc = "Whether to use TLS, and what to verify."},
	{"database.sslrootcert", CONFIG_TYPE_STRING,
	 .doc = "A file of CA certificates (PEM) to verify the server."},
	{"database.sslcert", CONFIG_TYPE_STRING,
	 .doc = "The file of the client's certificate (PEM)."},
	{"database.sslkey", CONFIG_TYPE_STRING,
	 .doc = "The file of the client's private key (PEM or DER). Only its owner may be able to "
		"read it, and its path must not contain a colon."},
	{"database.sslpassword", CONFIG_TYPE_PASSWORD, .doc = "The password of database.sslkey."},
	{"database.tcpKeepAlive", CONFIG_TYPE_BOOLEAN, "true",
	 .doc = "Whether to send TCP keepalives."},
	{"database.query.timeout.ms", CONFIG_TYPE_INT, "600000",
	 .doc = "How long a query of an incremental snapshot may hold up the stream before its "
		"table is skipped; 0 or less: no limit."},
	{"database.initial.statements", CONFIG_TYPE_STRING,
	 .doc = "SQL to run on each connection other than the one for replication."},

	{"plugin.name", CONFIG_TYPE_STRING, "decoderbufs",
	 .valid = CONFIG_ENUM("decoderbufs|pgoutput|wal2json|wal2json_streaming|wal2json_rds|"
			      "wal2json_rds_streaming"),
	 .doc = "The logical decoding plugin. kavka uses pgoutput for all values."},
	{"slot.name", CONFIG_TYPE_STRING, "debezium",
	 .doc = "The replication slot; created if missing."},
	{"slot.drop.on.stop", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether to drop the slot when the task stops. Changes until the next start are "
		"then not retained."},
	{"slot.failover", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether a new slot is synchronized to standbys, from PostgreSQL 17."},
	{"slot.max.retries", CONFIG_TYPE_INT, "6", .valid = CONFIG_AT_LEAST(0),
	 .doc = "If another process uses the slot, a connector without an offset fails after "
		"this many times slot.retry.delay.ms."},
	{"slot.retry.delay.ms", CONFIG_TYPE_INT, "10000", .valid = CONFIG_AT_LEAST(0),
	 .doc = "Multiplied by slot.max.retries, how long to wait for a slot that is in use."},
	{"offset.mismatch.strategy", CONFIG_TYPE_STRING, "no_validation",
	 .valid = CONFIG_ENUM("no_validation|trust_offset|trust_slot|trust_greater_lsn"),
	 .doc = "With trust_slot or trust_greater_lsn, a slot that is ahead of the stored offset "
		"is accepted, and the changes in between are skipped. Otherwise it fails the "
		"task."},
	{"lsn.flush.mode", CONFIG_TYPE_STRING,
	 .valid = CONFIG_ENUM("connector|connector_and_driver|manual"),
	 .doc = "With manual, the connector never advances the slot."},
	{"flush.lsn.source", CONFIG_TYPE_BOOLEAN, "true",
	 .doc = "The older form of lsn.flush.mode: false means manual."},
	{"status.update.interval.ms", CONFIG_TYPE_INT, "10000", .valid = CONFIG_AT_LEAST(1),
	 .doc = "How often the connector sends a status update to the server."},
	{"publication.name", CONFIG_TYPE_STRING, "dbz_publication", .valid = CONFIG_NOT_EMPTY,
	 .doc = "The publication whose changes are streamed."},
	{"publication.autocreate.mode", CONFIG_TYPE_STRING, "all_tables",
	 .valid = CONFIG_ENUM("all_tables|filtered|no_tables|disabled"),
	 .doc = "For which tables a missing publication is created; filtered means the captured "
		"ones. PostgreSQL rejects UPDATE and DELETE on a published table without a replica "
		"identity."},
	{"publish.via.partition.root", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether a new publication reports partitions under their root table."},
	{"replica.identity.autoset.values", CONFIG_TYPE_STRING,
	 .doc = "Replica identities to set on captured tables whenever the task connects: "
		"REGEX:IDENTITY,... with DEFAULT, FULL, NOTHING or INDEX NAME."},
	{"errors.max.retries", CONFIG_TYPE_INT, "-1", .valid = CONFIG_AT_LEAST(-1),
	 .doc = "After transient errors, the task fails when its waits add up to this many times "
		"retriable.restart.connector.wait.ms; -1 means never."},
	{"retriable.restart.connector.wait.ms", CONFIG_TYPE_LONG, "10000",
	 .valid = CONFIG_RANGE(1, INT32_MAX),
	 .doc = "The longest wait before reconnecting. The wait doubles from 100 ms, and starts "
		"over once a connection has lasted this long."},

	{"snapshot.mode", CONFIG_TYPE_STRING, "initial",
	 .valid = CONFIG_ENUM("initial|initial_only|always|when_needed|no_data|never|exported"),
	 .doc = "When existing rows are read: initial at the first start, initial_only likewise "
		"but without streaming afterwards, always at every start, when_needed also if the "
		"slot no longer has the offset, and no_data or never not at all. Debezium 1's "
		"exported means initial."},
	{"snapshot.include.collection.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE: the captured tables to snapshot. By "
		"default, all of them."},
	{"snapshot.select.statement.overrides", CONFIG_TYPE_LIST,
	 .doc = "Tables, as SCHEMA.TABLE, whose snapshot is the SELECT in "
		"snapshot.select.statement.overrides.SCHEMA.TABLE."},
	{"snapshot.lock.timeout.ms", CONFIG_TYPE_LONG, "10000", .valid = CONFIG_RANGE(0, INT32_MAX),
	 .doc = "How long a snapshot waits for a table's lock before it starts again."},
	{"signal.data.collection", CONFIG_TYPE_STRING,
	 .doc = "The table, as SCHEMA.TABLE, whose new rows are signals, which start and stop "
		"snapshots."},
	{"signal.enabled.channels", CONFIG_TYPE_LIST, "source",
	 .doc = "Where signals are read: source is signal.data.collection, and kafka is "
		"signal.kafka.topic. Other channels only cause a warning."},
	{"signal.kafka.topic", CONFIG_TYPE_STRING,
	 .doc = "The topic whose partition 0 has signals, with topic.prefix as their key. By "
		"default, PREFIX-signal."},
	{"signal.kafka.bootstrap.servers", CONFIG_TYPE_STRING,
	 .doc = "The brokers of that topic. Further consumer settings have the prefix "
		"signal.consumer."},
	{"signal.kafka.groupId", CONFIG_TYPE_STRING, "kafka-signal",
	 .doc = "The consumer group that keeps the position in that topic. Connectors that share "
		"the topic each need their own."},
	{"notification.enabled.channels", CONFIG_TYPE_LIST, .valid = CONFIG_ENUM("sink|log|jmx"),
	 .doc = "With sink, the progress of snapshots is written to notification.sink.topic.name. "
		"It is always logged, and jmx has no effect."},
	{"notification.sink.topic.name", CONFIG_TYPE_STRING,
	 .doc = "The topic of the notification channel sink."},
	{"incremental.snapshot.chunk.size", CONFIG_TYPE_INT, "1024", .valid = CONFIG_AT_LEAST(1),
	 .doc = "How many rows an incremental snapshot reads, and holds in memory, at a time."},

	{"schema.include.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions: the schemas to capture."},
	{"schema.exclude.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions: the schemas not to capture."},
	{"table.include.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE: those to capture."},
	{"table.exclude.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE: those to leave out."},
	{"table.ignore.builtin", CONFIG_TYPE_BOOLEAN, "true",
	 .doc = "Whether to leave out PostGIS's table spatial_ref_sys."},
	{"column.include.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE.COLUMN: the columns to keep in values."},
	{"column.exclude.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE.COLUMN: the columns to omit from values. "
		"Keys keep them."},
	{"column.propagate.source.type", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE.COLUMN: the columns whose schemas carry "
		"their PostgreSQL type as parameters."},
	{"datatype.propagate.source.type", CONFIG_TYPE_STRING,
	 .doc = "Like column.propagate.source.type, with regular expressions for "
		"SCHEMA.TABLE.TYPE."},
	{"message.key.columns", CONFIG_TYPE_STRING,
	 .doc = "Keys other than the primary key: TABLE:COLUMN,COLUMN;..."},
	{"message.prefix.include.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for the prefixes of the logical decoding messages to emit."},
	{"message.prefix.exclude.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for the prefixes of the logical decoding messages to omit."},
	{"skipped.operations", CONFIG_TYPE_LIST, "t", .valid = CONFIG_ENUM("c|u|d|t|r|none"),
	 .doc = "The operations to omit: c (create), u (update), d (delete), t (truncate). A new "
		"publication omits them too."},
	{"skip.messages.without.change", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether to omit updates that change no included column. Without REPLICA IDENTITY "
		"FULL, this can also omit an update that only sets columns to NULL or zero, such "
		"as in a row whose key is a TOAST value."},
	{"tombstones.on.delete", CONFIG_TYPE_BOOLEAN, "true",
	 .doc = "Whether a tombstone follows each delete."},
	{"provide.transaction.metadata", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether to emit the boundaries of transactions."},
	{"extended.headers.enabled", CONFIG_TYPE_BOOLEAN, "true",
	 .doc = "Whether change events have the __debezium.context headers."},
	{"heartbeat.interval.ms", CONFIG_TYPE_INT, "0", .valid = CONFIG_AT_LEAST(0),
	 .doc = "How often a heartbeat is emitted; 0: never."},
	{"heartbeat.action.query", CONFIG_TYPE_STRING, .doc = "SQL to run with each heartbeat."},

	{"decimal.handling.mode", CONFIG_TYPE_STRING, "precise",
	 .valid = CONFIG_ENUM("precise|double|string"),
	 .doc = "The representation of numeric and money."},
	{"time.precision.mode", CONFIG_TYPE_STRING, "adaptive",
	 .valid = CONFIG_ENUM(
		 "adaptive|adaptive_time_microseconds|connect|isostring|microseconds|nanoseconds"),
	 .doc = "The representation of date, time and timestamp."},
	{"binary.handling.mode", CONFIG_TYPE_STRING, "bytes",
	 .valid = CONFIG_ENUM("bytes|base64|base64-url-safe|hex"),
	 .doc = "The representation of bytea."},
	{"interval.handling.mode", CONFIG_TYPE_STRING, "numeric",
	 .valid = CONFIG_ENUM("numeric|string"), .doc = "The representation of interval."},
	{"hstore.handling.mode", CONFIG_TYPE_STRING, "json", .valid = CONFIG_ENUM("json|map"),
	 .doc = "The representation of hstore."},
	{"money.fraction.digits", CONFIG_TYPE_SHORT, "2", .valid = CONFIG_AT_LEAST(0),
	 .doc = "The scale of money."},
	{"include.unknown.datatypes", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether columns of unmapped types are emitted as the bytes of their text, or "
		"omitted. If it is not set, event.converting.failure.handling.mode applies."},
	{"unavailable.value.placeholder", CONFIG_TYPE_STRING, "__debezium_unavailable_value",
	 .doc = "The placeholder for an unchanged TOAST value; hex:DIGITS for bytes."},
	{"post.processors", CONFIG_TYPE_LIST,
	 .doc = "The NAME of a post processor, whose options begin with post.processors.NAME. "
		"Its type must be Debezium's ReselectColumnsPostProcessor."},
	{"event.converting.failure.handling.mode", CONFIG_TYPE_STRING, "warn",
	 .valid = CONFIG_ENUM("fail|warn|skip"),
	 .doc = "Whether a value that cannot be written fails the task, or is lost."},
	{"event.processing.failure.handling.mode", CONFIG_TYPE_STRING, "fail",
	 .valid = CONFIG_ENUM("fail|warn|skip|ignore"),
	 .doc = "Whether a row that cannot be converted fails the task, or is lost: with a "
		"warning, or with skip and ignore silently."},
	{"schema.name.adjustment.mode", CONFIG_TYPE_STRING, ADJUSTMENTS,
	 .doc = "How the names of schemas are made valid for Avro."},
	{"field.name.adjustment.mode", CONFIG_TYPE_STRING, ADJUSTMENTS,
	 .doc = "How the names of fields are made valid for Avro. If the connector's own "
		"key.converter or value.converter is AvroConverter, none means avro for both keys "
		"and values."},

	{"converters", CONFIG_TYPE_STRING, REFUSED,
	 .doc = "Java classes that convert column values."},
	{"include.schema.comments", CONFIG_TYPE_BOOLEAN, "false", REFUSED,
	 .doc = "Whether schemas carry the comments of tables and columns."},
	{"slot.stream.params", CONFIG_TYPE_STRING, REFUSED,
	 .doc = "Parameters for the logical decoding plugin."},
	{"xmin.fetch.interval.ms", CONFIG_TYPE_LONG, "0", REFUSED,
	 .doc = "How often the slot's xmin is read for the source field of events."},
	{"snapshot.query.mode", CONFIG_TYPE_STRING, "select_all", REFUSED,
	 .doc = "How the queries of a snapshot are built."},
	{"snapshot.tables.order.by.row.count", CONFIG_TYPE_STRING, "disabled", REFUSED,
	 .doc = "Whether a snapshot orders the tables by row count."},
	{"guardrail.collections.limit.action", CONFIG_TYPE_STRING, "warn", REFUSED,
	 .doc = "Whether capturing too many tables causes a warning or an error."},
	{"openlineage.integration.enabled", CONFIG_TYPE_BOOLEAN, "false", REFUSED,
	 .doc = "Whether to emit OpenLineage events."},
	{"sourceinfo.struct.maker", CONFIG_TYPE_STRING,
	 "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker", REFUSED,
	 .doc = "The Java class that builds the source field of events."},
	{"transaction.metadata.factory", CONFIG_TYPE_STRING,
	 "io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory", REFUSED,
	 .doc = "The Java class that builds transaction metadata."},
	{"database.connection.factory.class", CONFIG_TYPE_STRING, REFUSED,
	 .doc = "The Java class that opens connections."},
	{0},
};

/* The options of a post processor, without their prefix. */
const struct config_def cdc_reselect_keys[] = {
	{"type", CONFIG_TYPE_STRING, .flags = CONFIG_REQUIRED,
	 .valid = CONFIG_ENUM("io.debezium.processors.reselect.ReselectColumnsPostProcessor"),
	 .doc = "The class of the post processor."},
	{"reselect.columns.include.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE:COLUMN: the columns to reselect."},
	{"reselect.columns.exclude.list", CONFIG_TYPE_STRING,
	 .doc = "Regular expressions for SCHEMA.TABLE:COLUMN: the columns not to reselect."},
	{"reselect.unavailable.values", CONFIG_TYPE_BOOLEAN, "true",
	 .doc = "Whether to reselect unchanged TOAST values."},
	{"reselect.use.event.key", CONFIG_TYPE_BOOLEAN, "false",
	 .doc = "Whether to find the row by the record's key instead of the primary key."},
	{"reselect.error.handling.mode", CONFIG_TYPE_STRING, "warn",
	 .valid = CONFIG_ENUM("warn|fail"),
	 .doc = "Whether a row that cannot be read keeps its placeholders, or fails the task."},
	{0},
};
