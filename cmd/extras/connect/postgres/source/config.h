/* The configuration of the PostgreSQL source: Debezium's keys, and the settings that a task derives
 * from them.
 * Source: Debezium 3.7, PostgresConnectorConfig.java and its superclasses. */
#ifndef KAVKA_CMD_CONNECT_POSTGRES_SOURCE_CONFIG_H
#define KAVKA_CMD_CONNECT_POSTGRES_SOURCE_CONFIG_H

#include "base/java_regex.h"
#include "cmd/extras/connect/config.h"
#include "cmd/extras/connect/debezium.h"
#include "cmd/extras/connect/postgres/source/types.h"

struct jdbc_url;
struct worker_task;

/* These follow the order of their keys' choices. */
enum cdc_snapshot_mode {
	CDC_INITIAL,
	CDC_INITIAL_ONLY,
	CDC_ALWAYS,
	CDC_WHEN_NEEDED,
	CDC_NO_DATA,
	CDC_NEVER,
	CDC_EXPORTED, /* like CDC_INITIAL */
};
enum cdc_publication_mode {
	CDC_PUBLISH_ALL,
	CDC_PUBLISH_FILTERED,
	CDC_PUBLISH_NONE,
	CDC_PUBLISH_DISABLED,
};

/* The settings that errors suggest for continuing with a loss. */
#define CDC_LENIENT "event.converting.failure.handling.mode=warn"
#define CDC_SKIPPING "event.processing.failure.handling.mode=warn"

enum cdc_failure_mode { CDC_FAILURE_FAIL, CDC_FAILURE_WARN, CDC_FAILURE_SKIP, CDC_FAILURE_IGNORE };

enum cdc_rule_kind {
	CDC_INCLUDE_SCHEMA,
	CDC_EXCLUDE_SCHEMA,
	CDC_INCLUDE_TABLE,
	CDC_EXCLUDE_TABLE,
	CDC_INCLUDE_COLUMN,
	CDC_EXCLUDE_COLUMN,
	CDC_INCLUDE_PREFIX,
	CDC_EXCLUDE_PREFIX,
	CDC_SNAPSHOT_TABLE,
	CDC_PROPAGATE_COLUMN,
	CDC_PROPAGATE_TYPE,
	CDC_KEY_COLUMN,
	CDC_TRUNCATE,
	CDC_MASK,
	CDC_HASH,
	CDC_HASH_V2,
	CDC_IDENTITY,
	CDC_INCLUDE_RESELECT,
	CDC_EXCLUDE_RESELECT,
	CDC_RULE_KIND_COUNT,
};

/* One regular expression of a list. It matches whole names, in any case. */
struct cdc_rule {
	pcre2_code *pattern;
	int32_t length; /* of CDC_TRUNCATE and CDC_MASK */
	/* Owned. For a hash, the input of cdc_hash_parse(). For CDC_IDENTITY: "DEFAULT", "FULL",
	 * "NOTHING" or "INDEX name". */
	char *text;
};

struct cdc_rules {
	struct cdc_rule *items;
	size_t count, cap;
};

/* Borrows from the connect_config. */
struct cdc_config {
	const struct connect_config *keys;
	const char *prefix, *delimiter, *database, *slot, *publication;
	struct cdc_modes modes;
	struct cdc_rules rules[CDC_RULE_KIND_COUNT];
	enum cdc_snapshot_mode snapshot_mode;
	enum debezium_adjustment schema_adjustment, field_adjustment;
	enum cdc_failure_mode conversion_failures, row_failures;
	bool is_strict;      /* the mode `fail` also covers columns and keys that would be lost */
	char skipped_ops[5]; /* letters of "cudt" */
	bool has_tombstones, has_transactions, has_context_headers, skips_unchanged;
	bool ignores_builtin, confirms, trusts_slot;
	int64_t heartbeat_interval_ms, status_interval_ms, retry_wait_ms;
	char *signal_table;             /* "schema.table"; NULL: there is none */
	bool has_table_signals;         /* otherwise that table is only captured */
	char *signal_topic;             /* NULL: the Kafka channel is not enabled */
	const char *ignored_channel;    /* may be NULL */
	const char *notification_topic; /* NULL: the channel `sink` is not enabled */
	bool has_schema_in_topics;
	bool reselects, reselects_by_event_key, requires_reselect;
	int64_t chunk_row_count;
	const char *former_list_effects[CDC_RULE_KIND_COUNT]; /* for a warning; NULL: none */
	struct props overrides; /* "schema.table" to the SELECT of its snapshot */
	uint8_t *placeholder;   /* if it was given in hexadecimal */
};

extern const struct config_def cdc_keys[], cdc_reselect_keys[];

/* Adds validation errors to `problems`; cdc_config_fini() follows in any case. */
void cdc_config_init(struct cdc_config *config, const struct connect_config *keys,
		     struct connect_problems *problems);
void cdc_config_fini(struct cdc_config *config);
/* Logs the settings that have no effect. */
void cdc_config_warn(const struct cdc_config *config, struct worker_task *task);

/* The JDBC driver's settings, in problems->arena, without those for which it adds a problem.
 * Logs those that it ignores, unless `task` is NULL. */
void cdc_driver_read(struct jdbc_url *out, const struct connect_config *keys,
		     struct worker_task *task, struct connect_problems *problems);

/* topic.prefix, or else database.server.name. NULL if neither is set. */
const char *cdc_config_prefix(const struct connect_config *keys);

/* The first rule of that kind that matches, or NULL. */
const struct cdc_rule *cdc_config_match(const struct cdc_config *config, enum cdc_rule_kind kind,
					const char *name);
/* Whether a name passes the list `include` and the exclude list that goes with it. */
bool cdc_config_includes(const struct cdc_config *config, enum cdc_rule_kind include,
			 const char *name);
/* `id` is "schema.table". The signal table is always captured, and has no snapshot. */
bool cdc_config_is_signal_table(const struct cdc_config *config, const char *id);
bool cdc_config_captures(const struct cdc_config *config, const char *schema, const char *id);
bool cdc_config_snapshots(const struct cdc_config *config, const char *schema, const char *id);

/* Removes the double quotes from a name in place, and returns it. */
char *cdc_unquote(char *name);

#endif
