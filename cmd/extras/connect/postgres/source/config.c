#include "cmd/extras/connect/postgres/source/config.h"

#include "base/mem.h"
#include "cmd/extras/connect/connector.h"
#include "cmd/extras/connect/policy.h"
#include "cmd/extras/connect/postgres/jdbc_url.h"
#include "cmd/extras/connect/postgres/source/hash.h"
#include "schema/plain.h"

#include <ctype.h>
#include <strings.h>

#define OVERRIDES "snapshot.select.statement.overrides"
#define AVRO_CONVERTER "io.confluent.connect.avro.AvroConverter"
#define HASH_PREFIX "column.mask.hash."
#define LOWER_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"
/* NAMEDATALEN, less the terminator. */
#define SLOT_NAME_MAX 63
#define MASK_LENGTH_MAX 1000000

static const char *const list_keys[] = {
	[CDC_INCLUDE_SCHEMA] = "schema.include.list",
	[CDC_EXCLUDE_SCHEMA] = "schema.exclude.list",
	[CDC_INCLUDE_TABLE] = "table.include.list",
	[CDC_EXCLUDE_TABLE] = "table.exclude.list",
	[CDC_INCLUDE_COLUMN] = "column.include.list",
	[CDC_EXCLUDE_COLUMN] = "column.exclude.list",
	[CDC_INCLUDE_PREFIX] = "message.prefix.include.list",
	[CDC_EXCLUDE_PREFIX] = "message.prefix.exclude.list",
	[CDC_SNAPSHOT_TABLE] = "snapshot.include.collection.list",
	[CDC_PROPAGATE_COLUMN] = "column.propagate.source.type",
	[CDC_PROPAGATE_TYPE] = "datatype.propagate.source.type",
};

/* Their names in Debezium 1. */
static const char *const former_list_keys[ARRAY_LEN(list_keys)] = {
	[CDC_INCLUDE_SCHEMA] = "schema.whitelist", [CDC_EXCLUDE_SCHEMA] = "schema.blacklist",
	[CDC_INCLUDE_TABLE] = "table.whitelist",   [CDC_EXCLUDE_TABLE] = "table.blacklist",
	[CDC_INCLUDE_COLUMN] = "column.whitelist", [CDC_EXCLUDE_COLUMN] = "column.blacklist",
};

static bool is_for_debezium_1(const struct connect_config *keys)
{
	return debezium_is_release_1(connect_config_text(keys, "topic.prefix"),
				     connect_config_text(keys, "database.server.name"));
}

const char *cdc_config_prefix(const struct connect_config *keys)
{
	if (is_for_debezium_1(keys))
		return connect_config_text(keys, "database.server.name");
	return connect_config_text(keys, "topic.prefix");
}

/* The next item of a list of regular expressions. Unlike in Debezium, the comma of a quantifier
 * needs no escape, because PCRE2 would take both halves of `a{1,3}` for literal text. */
static struct str take_item(const char **list, char separator)
{
	const char *start = *list, *at = start;

	for (; *at && *at != separator; at++) {
		if (*at == '\\' && at[1])
			at++;
		else if (*at == '{')
			at += strspn(at + 1, "0123456789,");
	}
	*list = at + (*at != '\0');
	return java_trim((struct str){start, (size_t)(at - start)});
}

/* Debezium's lists have `a{1\,3}` for `a{1,3}`. */
static struct str unescape_commas(char *pattern)
{
	char *to = pattern;

	for (const char *from = pattern; *from; from++) {
		if (*from == '\\' && from[1] == ',')
			from++;
		else if (*from == '\\' && from[1])
			*to++ = *from++;
		*to++ = *from;
	}
	return (struct str){pattern, (size_t)(to - pattern)};
}

/* Adds a copy of `model` for each item of `list`, with `prefix` before it. */
static void rules_add(struct cdc_rules *rules, const char *key, const char *prefix,
		      const char *list, struct cdc_rule model, struct connect_problems *problems)
{
	while (list && *list) {
		struct str item = take_item(&list, ',');
		struct err err = {0};

		if (item.len == 0)
			continue;

		char *text = arena_printf(problems->arena, "(?i)%s%.*s", prefix, STR(item));
		pcre2_code *pattern = java_regex_new(unescape_commas(text), &err);

		if (!pattern) {
			connect_problems_add(problems, key,
					     "%s has an invalid regular expression: %s", key,
					     err.text);
			continue;
		}
		rules->items =
			grow_array(rules->items, rules->count, &rules->cap, sizeof(*rules->items));
		rules->items[rules->count++] = (struct cdc_rule){
			pattern, model.length, model.text ? xstrdup(model.text) : NULL};
	}
}

static void read_key_columns(struct cdc_config *config, struct connect_problems *problems)
{
	const char *key = "message.key.columns", *list = connect_config_text(config->keys, key);

	while (list && *list) {
		const char *columns = str_dup(problems->arena, take_item(&list, ';')).data;
		bool is_empty = !*columns;
		struct str table = take_item(&columns, ':');

		if (!is_empty && (table.len == 0 || !*columns))
			connect_problems_invalid(problems, config->keys, key,
						 "expected TABLE:COLUMN,COLUMN;TABLE:COLUMN");
		rules_add(&config->rules[CDC_KEY_COLUMN], key,
			  arena_printf(problems->arena, "%.*s.", STR(table)), columns,
			  (struct cdc_rule){0}, problems);
	}
}

/* The keys PREFIX LENGTH.chars. */
static void read_length_rules(struct cdc_config *config, enum cdc_rule_kind kind,
			      const char *prefix, struct connect_problems *problems)
{
	struct props given;

	props_init(&given);
	connect_config_export(config->keys, prefix, &given);
	for (size_t i = 0; i < given.count; i++) {
		const char *name = given.items[i].key;
		const char *key = arena_printf(problems->arena, "%s%s", prefix, name);
		struct str digits = {name, strspn(name, "0123456789")};
		int64_t length;

		if (!java_parse_long(digits, &length) ||
		    length > (kind == CDC_MASK ? MASK_LENGTH_MAX : INT32_MAX) ||
		    strcmp(name + digits.len, ".chars") != 0)
			connect_problems_add(problems, key,
					     "%s does not have the form %sLENGTH.chars", key,
					     prefix);
		else
			rules_add(&config->rules[kind], key, "", given.items[i].value,
				  (struct cdc_rule){.length = (int32_t)length}, problems);
	}
	props_fini(&given);
}

static void read_hash_rules(struct cdc_config *config, struct connect_problems *problems)
{
	struct props given;

	props_init(&given);
	connect_config_export(config->keys, HASH_PREFIX, &given);
	for (size_t i = 0; i < given.count; i++) {
		char *name = arena_strdup(problems->arena, given.items[i].key);
		const char *key = arena_printf(problems->arena, HASH_PREFIX "%s", name);
		struct cdc_hash hash;

		if (cdc_hash_parse(&hash, name))
			rules_add(&config->rules[hash.is_v2 ? CDC_HASH_V2 : CDC_HASH], key, "",
				  given.items[i].value, (struct cdc_rule){.text = name}, problems);
		else if (given.items[i].value && *given.items[i].value)
			connect_problems_add(problems, key,
					     "%s does not have the form " HASH_PREFIX
					     "[v2.]ALGORITHM.with.salt.SALT, with MD5 or an "
					     "algorithm of the SHA family",
					     key);
	}
	props_fini(&given);
}

/* Parses a replica identity into its form in a rule; NULL if it is invalid. The name of an index is
 * an identifier without quotes. */
static char *identity_parse(const char *text, struct arena *arena)
{
	static const char *const keywords[] = {"DEFAULT", "FULL", "NOTHING"};
	char *lower = arena_strdup(arena, text);

	for (size_t i = 0; i < ARRAY_LEN(keywords); i++)
		if (strcasecmp(text, keywords[i]) == 0)
			return arena_strdup(arena, keywords[i]);
	for (char *at = lower; *at; at++)
		*at = (char)tolower((unsigned char)*at);
	if (strncmp(lower, "index ", strlen("index ")) != 0)
		return NULL;
	return arena_printf(arena, "INDEX %s", lower + strlen("index "));
}

static void read_identities(struct cdc_config *config, struct connect_problems *problems)
{
	const char *key = "replica.identity.autoset.values";
	const char *list = connect_config_text(config->keys, key);

	while (list && *list) {
		struct str given = take_item(&list, ',');
		char *item = arena_strndup(problems->arena, given.data, given.len);
		char *colon = strrchr(item, ':');
		char *identity = colon ? identity_parse(colon + 1, problems->arena) : NULL;

		if (!identity) {
			connect_problems_invalid(
				problems, config->keys, key,
				"expected TABLE:DEFAULT, TABLE:FULL, TABLE:NOTHING "
				"or TABLE:INDEX NAME");
			return;
		}
		*colon = '\0';
		rules_add(&config->rules[CDC_IDENTITY], key, "", item,
			  (struct cdc_rule){.text = identity}, problems);
	}
}

static bool is_exclude_list(enum cdc_rule_kind kind)
{
	return kind == CDC_EXCLUDE_SCHEMA || kind == CDC_EXCLUDE_TABLE ||
	       kind == CDC_EXCLUDE_COLUMN;
}

/* Applies `former`, which is that list under its name in Debezium 1, or reports why it does not
 * apply. */
static void read_former_list(struct cdc_config *config, enum cdc_rule_kind kind, const char *former,
			     struct connect_problems *problems)
{
	const char *key = list_keys[kind], *list = connect_config_text(config->keys, key);
	const char **effect = &config->former_list_effects[kind];

	if (!list && is_for_debezium_1(config->keys)) {
		rules_add(&config->rules[kind], key, "", former, (struct cdc_rule){0}, problems);
	} else if (list && (is_exclude_list(kind) || (kind == CDC_INCLUDE_COLUMN && !*list))) {
		/* What it hides stays hidden. Debezium does not read it, so it may be invalid. */
		struct connect_problems invalid = {.arena = problems->arena};

		rules_add(&config->rules[kind], key, "", former, (struct cdc_rule){0}, &invalid);
		*effect = invalid.count ? "applies too, except for its invalid regular expressions"
					: "applies too, unlike in Debezium";
	} else if (!list && (kind == CDC_INCLUDE_COLUMN || kind == CDC_EXCLUDE_COLUMN)) {
		/* An unwanted table shows as a topic, but an unwanted column would go unnoticed. */
		connect_problems_add(problems, key,
				     "%s would have no effect together with topic.prefix, so all "
				     "columns would be captured: rename it to %s, or remove it",
				     former_list_keys[kind], key);
	} else {
		/* Such a pipeline has had the other tables too. */
		*effect = "has no effect in this config, as in Debezium";
	}
}

static void read_lists(struct cdc_config *config, struct connect_problems *problems)
{
	struct props given;

	for (size_t i = 0; i < ARRAY_LEN(list_keys); i++)
		rules_add(&config->rules[i], list_keys[i], "",
			  connect_config_text(config->keys, list_keys[i]), (struct cdc_rule){0},
			  problems);
	for (size_t i = CDC_INCLUDE_SCHEMA; i <= CDC_INCLUDE_PREFIX; i += 2)
		if (config->rules[i].count && config->rules[i + 1].count)
			connect_problems_add(problems, list_keys[i + 1],
					     "%s and %s are mutually exclusive", list_keys[i],
					     list_keys[i + 1]);
	props_init(&given);
	connect_config_export(config->keys, "", &given);
	for (size_t i = 0; i < ARRAY_LEN(list_keys); i++) {
		const char *former =
			former_list_keys[i] ? props_get(&given, former_list_keys[i]) : NULL;

		if (former && *former)
			read_former_list(config, i, former, problems);
	}
	props_fini(&given);
}

static void read_rules(struct cdc_config *config, struct connect_problems *problems)
{
	read_lists(config, problems);
	read_hash_rules(config, problems);
	read_identities(config, problems);
	read_key_columns(config, problems);
	read_length_rules(config, CDC_TRUNCATE, "column.truncate.to.", problems);
	read_length_rules(config, CDC_MASK, "column.mask.with.", problems);
}

char *cdc_unquote(char *name)
{
	char *to = name;

	for (const char *from = name; *from; from++)
		if (*from != '"')
			*to++ = *from;
	*to = '\0';
	return name;
}

static void read_signal_table(struct cdc_config *config, struct connect_problems *problems)
{
	const char *key = "signal.data.collection", *name = connect_config_text(config->keys, key);

	if (!name || !*name)
		return;
	if (!strchr(name, '.'))
		connect_problems_invalid(problems, config->keys, key, "expected SCHEMA.TABLE");

	size_t len = strlen(config->database);

	/* Debezium's other connectors have the database before the schema. */
	if (strncmp(name, config->database, len) == 0 && name[len] == '.' &&
	    strchr(name + len + 1, '.'))
		name += len + 1;
	config->signal_table = cdc_unquote(xstrdup(name));
}

static void read_signal_channels(struct cdc_config *config, struct connect_problems *problems)
{
	const char *key = "signal.kafka.bootstrap.servers";
	const char *servers = connect_config_text(config->keys, key);
	const char *topic = connect_config_text(config->keys, "signal.kafka.topic");
	const char *const *channels;
	size_t count = connect_config_list(config->keys, "signal.enabled.channels", &channels);
	bool has_kafka = false;

	for (size_t i = 0; i < count; i++) {
		if (strcmp(channels[i], "source") == 0)
			config->has_table_signals = true;
		else if (strcmp(channels[i], "kafka") == 0)
			has_kafka = true;
		else
			config->ignored_channel = channels[i];
	}
	if (!has_kafka || !config->prefix)
		return;
	if (!servers || !*servers)
		connect_problems_add(problems, key,
				     "%s is required if signal.enabled.channels includes kafka",
				     key);
	config->signal_topic = topic ? xstrdup(topic) : xasprintf("%s-signal", config->prefix);
}

static void read_notification_channels(struct cdc_config *config, struct connect_problems *problems)
{
	const char *key = "notification.sink.topic.name";
	const char *topic = connect_config_text(config->keys, key);
	const char *const *channels;
	size_t count =
		connect_config_list(config->keys, "notification.enabled.channels", &channels);

	for (size_t i = 0; i < count; i++) {
		if (strcasecmp(channels[i], "sink") != 0)
			continue;
		config->notification_topic = topic;
		if (!topic || !*topic)
			connect_problems_add(
				problems, key,
				"%s is required if notification.enabled.channels includes sink",
				key);
	}
}

static void read_post_processors(struct cdc_config *config, struct connect_problems *problems)
{
	const char *key = "post.processors", *const * names;
	size_t count = connect_config_list(config->keys, key, &names);
	struct props given;

	if (count > 1)
		connect_problems_invalid(problems, config->keys, key, "expected a single name");
	if (count != 1)
		return;

	const char *prefix = arena_printf(problems->arena, "%s.%s.", key, names[0]);

	props_init(&given);
	connect_config_export(config->keys, "", &given);
	/* In earlier releases of Debezium, its options begin with its name alone. */
	if (!props_get(&given, arena_printf(problems->arena, "%stype", prefix)) &&
	    props_get(&given, arena_printf(problems->arena, "%s.type", names[0])))
		prefix += strlen(key) + 1;

	const struct connect_config *own =
		connect_config_check(cdc_reselect_keys, &given, prefix, problems);

	props_fini(&given);
	if (!own)
		return;
	config->reselects = connect_config_bool(own, "reselect.unavailable.values");
	config->reselects_by_event_key = connect_config_bool(own, "reselect.use.event.key");
	config->requires_reselect = connect_config_choice(own, "reselect.error.handling.mode") == 1;
	rules_add(&config->rules[CDC_INCLUDE_RESELECT], key, "",
		  connect_config_text(own, "reselect.columns.include.list"), (struct cdc_rule){0},
		  problems);
	if (config->rules[CDC_INCLUDE_RESELECT].count == 0)
		rules_add(&config->rules[CDC_EXCLUDE_RESELECT], key, "",
			  connect_config_text(own, "reselect.columns.exclude.list"),
			  (struct cdc_rule){0}, problems);
}

static void read_overrides(struct cdc_config *config, struct connect_problems *problems)
{
	const char *const *tables;
	size_t count = connect_config_list(config->keys, OVERRIDES, &tables);
	struct props given;

	props_init(&given);
	connect_config_export(config->keys, OVERRIDES ".", &given);
	for (size_t i = 0; i < count; i++) {
		const char *select = props_get(&given, tables[i]);
		/* The list may quote names that need it in SQL. */
		const char *id = cdc_unquote(arena_strdup(problems->arena, tables[i]));

		if (!select)
			select = props_get(&given, id);
		if (select)
			props_set(&config->overrides, id, select);
		else
			connect_problems_invalid(problems, config->keys, OVERRIDES,
						 OVERRIDES ".%s is not set", tables[i]);
	}
	props_fini(&given);
}

static void read_modes(struct cdc_config *config, struct connect_problems *problems)
{
	const struct connect_config *keys = config->keys;
	const char *key = "unavailable.value.placeholder", *text = connect_config_text(keys, key);
	struct out bytes;

	config->modes = (struct cdc_modes){
		.decimal = connect_config_choice(keys, "decimal.handling.mode"),
		.time = connect_config_choice(keys, "time.precision.mode"),
		.binary = connect_config_choice(keys, "binary.handling.mode"),
		.is_interval_string = connect_config_choice(keys, "interval.handling.mode") == 1,
		.is_hstore_map = connect_config_choice(keys, "hstore.handling.mode") == 1,
		.includes_unknown = connect_config_bool(keys, "include.unknown.datatypes"),
		.money_scale = (int32_t)connect_config_int(keys, "money.fraction.digits"),
		.placeholder = str_of(text),
	};
	if (strncmp(text, "hex:", 4) != 0)
		return;
	out_init(&bytes, SIZE_MAX);
	if (plain_unhex(str_of(text + 4), &bytes, NULL) < 0 || bytes.len == 0)
		connect_problems_invalid(problems, keys, key, "expected hexadecimal digits");
	config->placeholder = bytes.data;
	config->modes.placeholder = (struct str){(const char *)bytes.data, bytes.len};
}

static void read_skipped_ops(struct cdc_config *config)
{
	const char *const *ops;
	size_t count = connect_config_list(config->keys, "skipped.operations", &ops), len = 0;

	for (size_t i = 0; i < count; i++) {
		char op = (char)(ops[i][0] | ' ');

		if (strchr("cudt", op) && !strchr(config->skipped_ops, op))
			config->skipped_ops[len++] = op;
	}
}

/* As in Debezium, the worker's converters and aliases of the class do not count. */
static bool uses_avro_converter(const struct connect_config *keys)
{
	struct props given;

	props_init(&given);
	connect_config_export(keys, "", &given);

	bool is_used = str_is(str_of(props_get(&given, "key.converter")), AVRO_CONVERTER) ||
		       str_is(str_of(props_get(&given, "value.converter")), AVRO_CONVERTER);

	props_fini(&given);
	return is_used;
}

static void check_names(const struct cdc_config *config, struct connect_problems *problems)
{
	size_t slot_len = strlen(config->slot);

	if (!config->prefix || !*config->prefix)
		connect_problems_add(problems, "topic.prefix",
				     "Missing required configuration \"topic.prefix\" which has no "
				     "default value.");
	else if (config->prefix[strspn(config->prefix,
				       LOWER_AND_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ._-")])
		connect_problems_invalid(problems, config->keys, "topic.prefix",
					 "only letters, digits, '.', '_' and '-' are allowed");
	/* With libpq's list of hosts, a task's two connections could reach different servers. */
	if (strchr(connect_config_text(config->keys, "database.hostname"), ','))
		connect_problems_invalid(problems, config->keys, "database.hostname",
					 "expected a single host");
	if (slot_len == 0 || slot_len > SLOT_NAME_MAX ||
	    config->slot[strspn(config->slot, LOWER_AND_DIGITS "_")])
		connect_problems_invalid(problems, config->keys, "slot.name",
					 "expected 1 to %d lower-case letters, digits and '_'",
					 SLOT_NAME_MAX);
}

void cdc_config_init(struct cdc_config *config, const struct connect_config *keys,
		     struct connect_problems *problems)
{
	const char *flush_mode = connect_config_text(keys, "lsn.flush.mode");
	const char *mismatch = connect_config_text(keys, "offset.mismatch.strategy");

	*config = (struct cdc_config){
		.keys = keys,
		.prefix = cdc_config_prefix(keys),
		.delimiter = connect_config_text(keys, "topic.delimiter"),
		.database = connect_config_text(keys, "database.dbname"),
		.slot = connect_config_text(keys, "slot.name"),
		.publication = connect_config_text(keys, "publication.name"),
		.snapshot_mode = connect_config_choice(keys, "snapshot.mode"),
		.schema_adjustment = connect_config_choice(keys, "schema.name.adjustment.mode"),
		.field_adjustment = connect_config_choice(keys, "field.name.adjustment.mode"),
		.conversion_failures =
			connect_config_choice(keys, "event.converting.failure.handling.mode"),
		.row_failures =
			connect_config_choice(keys, "event.processing.failure.handling.mode"),
		.has_tombstones = connect_config_bool(keys, "tombstones.on.delete"),
		.has_transactions = connect_config_bool(keys, "provide.transaction.metadata"),
		.has_context_headers = connect_config_bool(keys, "extended.headers.enabled"),
		.skips_unchanged = connect_config_bool(keys, "skip.messages.without.change"),
		.ignores_builtin = connect_config_bool(keys, "table.ignore.builtin"),
		.confirms = flush_mode ? strcmp(flush_mode, "manual") != 0
				       : connect_config_bool(keys, "flush.lsn.source"),
		.trusts_slot = strcmp(mismatch, "trust_slot") == 0 ||
			       strcmp(mismatch, "trust_greater_lsn") == 0,
		.has_schema_in_topics = connect_config_choice(keys, "topic.naming.strategy") <= 0,
		.chunk_row_count = connect_config_int(keys, "incremental.snapshot.chunk.size"),
		.heartbeat_interval_ms = connect_config_int(keys, "heartbeat.interval.ms"),
		.status_interval_ms = connect_config_int(keys, "status.update.interval.ms"),
		.retry_wait_ms = connect_config_int(keys, "retriable.restart.connector.wait.ms"),
	};
	config->is_strict =
		connect_policy->refuses_loss && config->conversion_failures == CDC_FAILURE_FAIL;
	if (config->field_adjustment == DEBEZIUM_ADJUST_NONE && uses_avro_converter(keys))
		config->field_adjustment = DEBEZIUM_ADJUST_AVRO;
	if (is_for_debezium_1(keys) && !connect_config_is_set(keys, "schema.name.adjustment.mode"))
		config->schema_adjustment = DEBEZIUM_ADJUST_AVRO;
	props_init(&config->overrides);
	check_names(config, problems);
	read_modes(config, problems);
	read_skipped_ops(config);
	read_rules(config, problems);
	read_overrides(config, problems);
	read_signal_table(config, problems);
	read_signal_channels(config, problems);
	read_notification_channels(config, problems);
	read_post_processors(config, problems);
	cdc_driver_read(&(struct jdbc_url){0}, keys, NULL, problems);
}

void cdc_config_fini(struct cdc_config *config)
{
	for (size_t kind = 0; kind < CDC_RULE_KIND_COUNT; kind++) {
		for (size_t i = 0; i < config->rules[kind].count; i++) {
			pcre2_code_free(config->rules[kind].items[i].pattern);
			free(config->rules[kind].items[i].text);
		}
		free(config->rules[kind].items);
	}
	props_fini(&config->overrides);
	free(config->placeholder);
	free(config->signal_table);
	free(config->signal_topic);
}

void cdc_config_warn(const struct cdc_config *config, struct worker_task *task)
{
	struct arena arena;

	arena_init(&arena);
	cdc_driver_read(&(struct jdbc_url){0}, config->keys, task,
			&(struct connect_problems){.arena = &arena});
	arena_fini(&arena);
	for (size_t i = 0; i < ARRAY_LEN(list_keys); i++)
		if (config->former_list_effects[i])
			task_warn(task, "%s %s; use %s", former_list_keys[i],
				  config->former_list_effects[i], list_keys[i]);
	if (config->ignored_channel)
		task_warn(task, "the signal channel '%s' is not implemented",
			  config->ignored_channel);
}

const struct cdc_rule *cdc_config_match(const struct cdc_config *config, enum cdc_rule_kind kind,
					const char *name)
{
	const struct cdc_rules *rules = &config->rules[kind];

	for (size_t i = 0; i < rules->count; i++)
		if (java_regex_matches(rules->items[i].pattern, str_of(name)))
			return &rules->items[i];
	return NULL;
}

bool cdc_config_includes(const struct cdc_config *config, enum cdc_rule_kind include,
			 const char *name)
{
	if (config->rules[include].count > 0 && !cdc_config_match(config, include, name))
		return false;
	return !cdc_config_match(config, include + 1, name);
}

bool cdc_config_is_signal_table(const struct cdc_config *config, const char *id)
{
	return config->signal_table && strcmp(id, config->signal_table) == 0;
}

bool cdc_config_captures(const struct cdc_config *config, const char *schema, const char *id)
{
	if (cdc_config_is_signal_table(config, id))
		return true;
	if (config->ignores_builtin && strcasecmp(id + strlen(schema) + 1, "spatial_ref_sys") == 0)
		return false;
	return cdc_config_includes(config, CDC_INCLUDE_SCHEMA, schema) &&
	       cdc_config_includes(config, CDC_INCLUDE_TABLE, id);
}

bool cdc_config_snapshots(const struct cdc_config *config, const char *schema, const char *id)
{
	if (cdc_config_is_signal_table(config, id))
		return false;
	if (config->rules[CDC_SNAPSHOT_TABLE].count == 0 ||
	    cdc_config_match(config, CDC_SNAPSHOT_TABLE, id))
		return true;

	/* Only this list also matches names in quotes. */
	char *quoted = xasprintf("\"%s\".\"%s\"", schema, id + strlen(schema) + 1);
	bool matches = cdc_config_match(config, CDC_SNAPSHOT_TABLE, quoted);

	free(quoted);
	return matches;
}
