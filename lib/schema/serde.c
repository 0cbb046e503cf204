/* Formats, framing, and schema selection for a topic's keys and values. */
#include "schema/serde.h"

#include "base/mem.h"
#include "base/near.h"
#include "base/say.h"
#include "json/scan.h"
#include "json/tree.h"
#include "json/write.h"
#include "schema/config.h"
#include "schema/decoded.h"
#include "schema/json_validate.h"
#include "schema/local_schema.h"
#include "schema/plain.h"
#include "schema/protobuf.h"
#include "schema/schemas.h"
#include "wire/batch.h"

#include <stdio.h>
#include <string.h>

#define SAY_PLACE "schema"
#define SERDE_BYTES_MAX ((size_t)512 << 20)

enum strategy { BY_TOPIC, BY_RECORD, BY_TOPIC_AND_RECORD, STRATEGY_COUNT };

static const char *const strategy_words[] = {[BY_TOPIC] = "TopicName",
					     [BY_RECORD] = "RecordName",
					     [BY_TOPIC_AND_RECORD] = "TopicRecordName"};

/* The schema id that was resolved last, which the next record most likely has too. */
struct last_frame {
	const struct schema *schema; /* NULL: none */
	struct out topic, bytes;
	char name[SCHEMA_FRAME_NAME_MAX];
};

/* The result of looking up a fingerprint for a topic. */
struct found_origin {
	struct map_node node;
	const struct schema *schema; /* NULL: none */
};

/* The format and state of either the keys or the values. */
struct part {
	const char *word; /* "key", "value" */
	bool has_format;
	bool is_framed;        /* a schema id precedes the payload */
	bool is_auto;          /* is_framed, but unframed data is accepted too */
	enum schema_kind kind; /* is_framed; SCHEMA_KIND_COUNT: any kind */
	enum protobuf_style style;
	enum plain_format plain;
	struct local_schema *local; /* NULL: none; otherwise the part is not framed */
	/* writing */
	int32_t schema_id;       /* 0: not given */
	const char *schema_text; /* NULL: not given */
	const char *schema_path; /* NULL: the text is not from a file */
	json_t *references;      /* of schema_text; NULL: none */
	const char *message;     /* Protobuf; NULL: the first */
	const char *subject;     /* NULL: by strategy */
	enum strategy strategy;
	/* schema_text without its references, if it is of that kind; NULL until it is needed */
	struct avro_schema *avro;
	struct protobuf_schema *protobuf; /* empty without a schema_text */
	const struct json_node *json;
	char *topic, *current_message; /* the cache key of `current` */
	const struct schema *current;
	struct map reported_rules; /* of struct map_node, by name */
	struct map origins;        /* of struct found_origin, by "TOPIC FINGERPRINT" */
	bool has_reported_error, has_reported_origin, has_reported_rounding;
	bool warns_of_violation; /* of a JSON Schema; until it has done so, or cannot check */
	struct last_frame last_frame;
	/* of the last call */
	const struct str *fields; /* NULL: all */
	struct out text, bytes;
	struct decoded_shape shape;
	struct err error;
};

struct serde {
	struct arena arena;
	struct part parts[2];
	enum schema_use schema_use;
	enum protobuf_style mapping; /* the variant of PROTOBUF_MAPPING that is shown */
	enum avro_decimals decimals;
	enum outage_policy outage_policy;
	bool is_plain, is_readable, raw_on_error, validates, is_confluent, is_dry;
	struct schemas *schemas; /* NULL: no format needs them, or auto has no registry */
	void (*note)(void *ctx, const char *text);
	void *note_ctx;
};

/* ---- Initialization ----------------------------------------------------------------------- */

const char *serde_format(const struct registry_args *args, enum serde_part part)
{
	const char *format = part == SERDE_KEY ? args->key_format : args->value_format;
	const char *schema = part == SERDE_KEY ? args->key_schema : args->value_schema;
	const char *extension = schema ? strrchr(schema, '.') : NULL;

	if (format || !extension)
		return format;
	if (strcasecmp(extension, ".proto") == 0)
		return "protobuf-json";
	return strcasecmp(extension, ".avsc") == 0 ? "avro" : NULL;
}

static enum avro_style serde_avro_style(const struct serde *s)
{
	if (s->is_readable)
		return AVRO_STYLE_READABLE;
	return s->is_plain ? AVRO_STYLE_PLAIN : AVRO_STYLE_STANDARD;
}

/* The variant of the JSON mapping that a part is shown in. */
static enum protobuf_style part_mapping(const struct serde *s, const struct part *p)
{
	if (s->is_plain && p == &s->parts[SERDE_VALUE])
		return s->is_readable ? PROTOBUF_READABLE_ROW : PROTOBUF_ROW;
	return s->mapping;
}

static int part_format(struct part *p, const char *word, struct err *err)
{
	static const char words[] = SERDE_FORMATS;
	struct near near;
	char copy[sizeof(words)], *save = NULL;

	if (!word)
		return 0;
	p->has_format = true;
	p->plain = plain_format_of(word);
	if (strcasecmp(word, "protobuf-json") == 0) {
		p->style = PROTOBUF_MAPPING;
		word = "protobuf";
	}
	p->kind = schema_kind_of(word);
	p->is_framed = p->plain == PLAIN_FORMAT_COUNT;
	p->is_auto = strcmp(word, SERDE_AUTO) == 0;
	if (!p->is_framed || p->is_auto || p->kind != SCHEMA_KIND_COUNT ||
	    strcmp(word, "registry") == 0)
		return 0;
	near_init(&near, word);
	memcpy(copy, words, sizeof(words));
	for (char *w = strtok_r(copy, " ", &save); w; w = strtok_r(NULL, " ", &save))
		near_offer(&near, w);
	if (near.best)
		return err_set(err, E_USAGE, "--%s-format: unknown format '%s'; did you mean %s?",
			       p->word, word, near.best);
	return err_set(err, E_USAGE, "--%s-format: unknown format '%s' (expected %s)", p->word,
		       word, words);
}

/* Checks the schema's syntax. Resolving its references is left to the registry. */
static int schema_check(enum schema_kind kind, const char *text, bool has_references,
			struct err *err)
{
	struct avro_schema *avro;
	int rc = 0;

	if (kind == SCHEMA_AVRO) {
		avro = avro_schema_new();
		rc = has_references ? avro_schema_add_unresolved(avro, str_of(text), err)
				    : avro_schema_add(avro, str_of(text), err);
		avro_schema_free(avro);
	} else if (kind == SCHEMA_JSON) {
		rc = json_check(str_of(text), err);
	} else if (kind == SCHEMA_PROTOBUF) {
		struct protobuf_schema *protobuf = protobuf_schema_new();

		rc = protobuf_schema_add(protobuf, NULL, text, err);
		protobuf_schema_free(protobuf);
	}
	return rc;
}

/* Reads a schema that is given inline or as a file name. */
static int part_schema(struct serde *s, struct part *p, const char *given, struct err *err)
{
	bool is_text;

	if (!given)
		return 0;
	/* An unset shell variable must not select the subject's latest schema. */
	if (!*given)
		return err_set(err, E_USAGE, "--%s-schema is empty", p->word);
	is_text = p->kind == SCHEMA_PROTOBUF
			  ? strchr(given, '{') != NULL
			  : strchr("{[\"", given[strspn(given, " \t\r\n")]) != NULL;
	is_text |= strncmp(given, "/*", 2) == 0 || strncmp(given, "// ", 3) == 0;
	p->schema_path = is_text ? NULL : given;
	p->schema_text = is_text ? given : config_read_file(&s->arena, given, err);
	if (!p->schema_text ||
	    schema_check(p->kind, p->schema_text, json_array_size(p->references) > 0, err) < 0)
		return err_add(err, E_USAGE, "--%s-schema%s%s", p->word, is_text ? "" : " ",
			       is_text ? "" : given);
	return 0;
}

/* [{"name":"a.proto","subject":"a","version":1}], for a schema on the command line. */
static int part_references(struct part *p, const char *given, struct err *err)
{
	if (!given)
		return 0;
	p->references = json_loads(given, 0, NULL);
	return json_is_array(p->references)
		       ? 0
		       : err_set(err, E_USAGE,
				 "%s.refs: expected "
				 "[{\"name\":...,\"subject\":...,\"version\":...}]",
				 p->word);
}

/* The property PART.NAME of Confluent's console tools, as a fallback for an option. */
static const char *part_property(struct serde *s, const struct props *props, const struct part *p,
				 const char *name)
{
	const char *value =
		props ? props_get(props, arena_printf(&s->arena, "%s.%s", p->word, name)) : NULL;

	return value && *value ? arena_strdup(&s->arena, value) : NULL;
}

static int part_init(struct serde *s, struct part *p, const char *format, int64_t id,
		     const char *schema, const char *subject, const struct props *props,
		     struct err *err)
{
	const char *property_id = part_property(s, props, p, "schema.id");
	int rc;

	out_init(&p->text, SERDE_BYTES_MAX);
	out_init(&p->bytes, SERDE_BYTES_MAX);
	out_init(&p->last_frame.topic, SERDE_BYTES_MAX);
	out_init(&p->last_frame.bytes, SERDE_BYTES_MAX);
	rc = part_format(p, format, err);
	if (rc < 0)
		return rc;
	p->schema_id = (int32_t)id;
	if (id == 0 && property_id && !schema_id_parse(property_id, &p->schema_id))
		return err_set(err, E_USAGE, "%s.schema.id: '%s' is not a schema id", p->word,
			       property_id);
	p->subject = subject;
	p->warns_of_violation = !s->validates && !s->is_confluent;
	if (!p->has_format && schema)
		return err_set(err, E_USAGE,
			       "--%s-schema needs --%s-format unless it is a .proto or .avsc file",
			       p->word, p->word);
	if (!p->has_format && (id || subject))
		return err_set(err, E_USAGE, "a schema of the %s needs --%s-format", p->word,
			       p->word);
	if (p->has_format && !p->is_framed && (id || schema || subject))
		return err_set(err, E_USAGE, "--%s-format %s has no schema", p->word, format);
	if (p->schema_id && schema)
		return err_set(err, E_USAGE, "--%s-schema-id cannot be combined with --%s-schema",
			       p->word, p->word);
	if (!schema && p->is_framed && !p->schema_id)
		schema = part_property(s, props, p, "schema");
	if (!schema && p->is_framed && !p->schema_id)
		schema = part_property(s, props, p, "schema.file");
	if (schema && p->kind == SCHEMA_KIND_COUNT)
		return err_set(err, E_USAGE,
			       "--%s-schema requires --%s-format avro, json-schema or protobuf",
			       p->word, p->word);
	if (!p->message)
		p->message = part_property(s, props, p, "schema.full.name");
	rc = part_references(p, part_property(s, props, p, "refs"), err);
	return rc < 0 ? rc : part_schema(s, p, schema, err);
}

static int part_strategy(struct part *p, const char *word, struct err *err)
{
	if (!word)
		return 0;
	for (p->strategy = 0; p->strategy < STRATEGY_COUNT; p->strategy++) {
		const char *name = strategy_words[p->strategy];

		/* Confluent's class names have the suffix "Strategy". */
		if (strcasecmp(word, name) == 0 ||
		    (strncasecmp(word, name, strlen(name)) == 0 &&
		     strcasecmp(word + strlen(name), "Strategy") == 0))
			return 0;
	}
	return err_set(
		err, E_USAGE,
		"--subject-strategy: '%s' is not one of TopicName, RecordName, TopicRecordName",
		word);
}

/* Whether the part works without a registry. `has_schema`: from an option, not a property. */
static bool part_is_local(const struct part *p, const struct registry_args *args, bool has_schema,
			  bool has_registry)
{
	if (!p->is_framed)
		return false;
	if (args->is_writing)
		return has_schema && !has_registry && !p->subject && p->strategy == BY_TOPIC;
	return has_schema || (p->kind == SCHEMA_PROTOBUF && !has_registry);
}

static int part_init_local(struct serde *s, enum serde_part part, const struct registry_args *args,
			   bool has_registry, struct err *err)
{
	struct part *p = &s->parts[part];
	bool has_schema = part == SERDE_KEY ? args->key_schema : args->value_schema;
	bool has_format = part == SERDE_KEY ? args->key_format : args->value_format;
	bool has_message = part == SERDE_KEY ? args->key_message : args->value_message;
	const struct local_schema_options options = {
		.kind = p->kind,
		.text = p->schema_text,
		.path = p->schema_path,
		.part = p->word,
		.message = p->message,
		.proto_paths = args->proto_paths,
		.protobuf_style = part_mapping(s, p),
		.avro_style = serde_avro_style(s),
		.decimals = s->decimals,
		.validates = s->validates,
	};

	if (!args->is_writing && has_message && (!has_schema || p->kind != SCHEMA_PROTOBUF))
		return err_set(err, E_USAGE, "--%s-message requires a Protobuf --%s-schema",
			       p->word, p->word);
	if (!part_is_local(p, args, has_schema, has_registry))
		return 0;
	/* A script that has lost its registry must not write records that its consumers reject. */
	if (args->is_writing && has_format && !args->ignores_registry)
		return err_set(err, E_USAGE,
			       "no schema registry is configured: use --registry URL, set "
			       "$" REGISTRY_VARIABLE ", or add --no-registry to write %ss without "
			       "a schema id",
			       p->word);
	if (local_schema_new(&p->local, &options, err) < 0)
		return err_add(err, E_USAGE, "--%s-schema%s%s", p->word, p->schema_path ? " " : "",
			       p->schema_path ? p->schema_path : "");
	p->is_framed = false;
	return 0;
}

/* An empty URL or an unreadable profile counts as a registry: config_read() reports it. */
static bool serde_has_registry(struct serde *s, const struct registry_args *args,
			       const struct registry_env *env, const struct props *props)
{
	struct err ignored = {0};

	if (args->ignores_registry)
		return false;
	return config_names_registry(args, env, props, &s->arena) ||
	       (props && props_get(props, "schema.registry.url")) ||
	       (env && env->check(env->ctx, &ignored) < 0);
}

/* Connects the parts to their schemas: local ones, or the registry's. */
static int serde_init_schemas(struct serde *s, const struct registry_args *args,
			      const struct registry_env *env, const struct props *props,
			      struct err *err)
{
	const struct part *key = &s->parts[SERDE_KEY], *value = &s->parts[SERDE_VALUE];
	bool has_registry =
		(key->is_framed || value->is_framed) && serde_has_registry(s, args, env, props);
	const struct part *framed; /* a part that requires a registry, if any */
	struct http_config config;
	int rc = part_init_local(s, SERDE_KEY, args, has_registry, err);

	if (rc == 0)
		rc = part_init_local(s, SERDE_VALUE, args, has_registry, err);
	if (rc < 0)
		return rc;
	if (args->proto_paths.count > 0 && !key->local && !value->local)
		return err_set(err, E_USAGE,
			       "--proto-path applies only to a .proto file that is used without a "
			       "registry");
	if (!key->is_framed && !value->is_framed)
		return 0;
	framed = value->is_framed && !value->is_auto ? value : key;
	if (!framed->is_framed || framed->is_auto) {
		if (!has_registry || !config_names_registry(args, env, props, &s->arena))
			return 0;
	} else if (!has_registry && !framed->schema_text) {
		return err_set(err, E_USAGE,
			       "no schema registry is configured: use --registry URL, set "
			       "$" REGISTRY_VARIABLE ", or use --%s-schema FILE",
			       framed->word);
	} else if (args->ignores_registry) {
		return err_set(err, E_USAGE, "the subject of the %s's schema requires a registry",
			       framed->word);
	}
	rc = config_read(&config, args, env, props, &s->arena, err);
	return rc < 0 ? rc : schemas_new(&s->schemas, &config, err);
}

static int serde_init(struct serde *s, const struct registry_args *args,
		      const struct registry_env *env, const struct props *props, struct err *err)
{
	struct part *key = &s->parts[SERDE_KEY], *value = &s->parts[SERDE_VALUE];
	int rc;

	if (args->ignores_registry && args->url)
		return err_set(err, E_USAGE, "--no-registry cannot be combined with --registry");
	rc = part_init(s, key, serde_format(args, SERDE_KEY), args->key_schema_id, args->key_schema,
		       args->key_subject, props, err);
	if (rc == 0)
		rc = part_init(s, value, serde_format(args, SERDE_VALUE), args->value_schema_id,
			       args->value_schema, args->value_subject, props, err);
	if (rc == 0)
		rc = part_strategy(key, args->strategy ? args->strategy : args->key_strategy, err);
	if (rc == 0)
		rc = part_strategy(value, args->strategy ? args->strategy : args->value_strategy,
				   err);
	return rc < 0 ? rc : serde_init_schemas(s, args, env, props, err);
}

int serde_new(struct serde **out, const struct registry_args *args, const struct registry_env *env,
	      const struct props *props, struct err *err)
{
	struct serde *s = xcalloc(1, sizeof(*s));
	int rc;

	*out = NULL;
	arena_init(&s->arena);
	s->decimals = args->is_confluent ? AVRO_DECIMALS_WARNED : AVRO_DECIMALS_CHECKED;
	if (args->decimal_bytes)
		s->decimals = AVRO_DECIMALS_BYTES;
	s->schema_use = args->schema_use;
	s->mapping = PROTOBUF_MAPPING;
	if (args->is_confluent)
		s->mapping = args->keeps_field_names ? PROTOBUF_UNTYPED_NAMES : PROTOBUF_UNTYPED;
	s->is_plain = args->is_plain;
	s->is_readable = args->is_readable;
	s->raw_on_error = args->raw_on_error;
	s->validates = args->validates;
	s->is_confluent = args->is_confluent;
	s->is_dry = args->is_dry;
	if (s->is_readable)
		s->mapping = PROTOBUF_READABLE;
	if (s->is_plain || s->is_readable)
		s->parts[SERDE_KEY].style = s->parts[SERDE_VALUE].style = PROTOBUF_MAPPING;
	s->parts[SERDE_KEY].word = "key";
	s->parts[SERDE_KEY].message = args->key_message;
	s->parts[SERDE_VALUE].word = "value";
	s->parts[SERDE_VALUE].message = args->value_message;
	rc = serde_init(s, args, env, props, err);
	if (rc < 0 || (!serde_has(s, SERDE_KEY) && !serde_has(s, SERDE_VALUE))) {
		serde_free(s);
		return rc;
	}
	*out = s;
	return 0;
}

void serde_free(struct serde *s)
{
	if (!s)
		return;
	for (unsigned i = 0; i < ARRAY_LEN(s->parts); i++) {
		out_fini(&s->parts[i].text);
		out_fini(&s->parts[i].bytes);
		out_fini(&s->parts[i].last_frame.topic);
		out_fini(&s->parts[i].last_frame.bytes);
		free(s->parts[i].topic);
		free(s->parts[i].current_message);
		local_schema_free(s->parts[i].local);
		avro_schema_free(s->parts[i].avro);
		protobuf_schema_free(s->parts[i].protobuf);
		json_decref(s->parts[i].references);
		map_fini(&s->parts[i].reported_rules);
		map_fini(&s->parts[i].origins);
	}
	schemas_free(s->schemas);
	arena_fini(&s->arena);
	free(s);
}

static void serde_registered(void *ctx, const struct schema *schema)
{
	struct serde *s = ctx;
	int version = schemas_version_of(s->schemas, schema);
	const char *suffix = version > 0 ? arena_printf(&s->arena, " version %d", version) : "";

	s->note(s->note_ctx, arena_printf(&s->arena, "registered %s%s (schema id %d)",
					  schema->subject, suffix, schema->id));
}

void serde_on_register(struct serde *s, void (*note)(void *ctx, const char *text), void *ctx)
{
	if (!s || !s->schemas)
		return;
	s->note = note;
	s->note_ctx = ctx;
	schemas_on_register(s->schemas, serde_registered, s);
}

bool serde_has(const struct serde *s, enum serde_part part)
{
	return s && s->parts[part].has_format;
}

static const char *part_header_key(const struct part *p)
{
	return p->word[0] == 'k' ? "__key_schema_id" : "__value_schema_id";
}

bool serde_header_conflicts(const struct serde *s, enum serde_part part, struct str key)
{
	const struct part *p = s ? &s->parts[part] : NULL;

	return p && (p->is_framed || p->local) && str_is(key, part_header_key(p));
}

/* Warns once for each rule, which may be NULL. */
static void part_report_rule(struct serde *s, struct part *p, const char *rule, const char *effect)
{
	if (!rule || map_get(&p->reported_rules, rule, strlen(rule)))
		return;
	map_put(&p->reported_rules, arena_zalloc(&s->arena, sizeof(struct map_node)), rule,
		strlen(rule));
	say_warn("the %s's schema has the data contract rule '%s', which is not applied: %s",
		 p->word, rule, effect);
}

/* ---- Selecting the writer's schema -------------------------------------------------------- */

/* Parses schema_text once. part_schema() has checked it. */
static void part_parse(struct serde *s, struct part *p)
{
	int rc = 0;

	if (p->kind == SCHEMA_AVRO && !p->avro) {
		p->avro = avro_schema_new();
		rc = avro_schema_add_unresolved(p->avro, str_of(p->schema_text), NULL);
	} else if (p->kind == SCHEMA_JSON && !p->json) {
		rc = json_tree_parse(&s->arena, str_of(p->schema_text), JSON_SYNTAX_STRICT,
				     &p->json, NULL);
	} else if (p->kind == SCHEMA_PROTOBUF && !p->protobuf) {
		p->protobuf = protobuf_schema_new();
		rc = protobuf_schema_add(p->protobuf, NULL, p->schema_text ? p->schema_text : "",
					 NULL);
		protobuf_schema_link(p->protobuf);
	}
	assert(rc == 0);
}

/* The message of this name, or without a name the first, if there is one. */
static int message_find(const struct protobuf_schema *schema, const char *name,
			const struct protobuf_named **out, struct err *err)
{
	*out = name ? protobuf_schema_own(schema, str_of(name))
		    : protobuf_schema_find(schema, (const int32_t[]){0}, 1);
	return name && !*out ? err_set(err, E_MALFORMED, "the schema has no message %s", name) : 0;
}

/* Appends the name of the record that schema_text describes. */
static int part_record_name(struct serde *s, struct part *p, const char *message_name,
			    struct out *out, struct err *err)
{
	const struct protobuf_named *message;
	const char *name;

	part_parse(s, p);
	if (p->kind == SCHEMA_AVRO)
		name = avro_schema_name(p->avro);
	else if (p->kind == SCHEMA_JSON)
		name = json_node_name(json_node_get(p->json, "title"));
	else if (message_find(p->protobuf, message_name, &message, err) == 0)
		name = message ? message->name : NULL;
	else
		return E_MALFORMED;
	if (!name || !*name)
		return err_set(err, E_INVALID,
			       "the schema names no record: use --subject-strategy TopicName, or "
			       "the subject");
	out_text(out, name);
	return 0;
}

/* Appends the subject, terminated. */
static int part_subject(struct serde *s, struct part *p, struct str topic, const char *message,
			struct out *subject, struct err *err)
{
	int rc = 0;

	if (p->subject) {
		out_text(subject, p->subject);
	} else if (p->strategy == BY_TOPIC) {
		out_printf(subject, "%.*s-%s", STR(topic), p->word);
	} else if (!p->schema_text && message) {
		if (p->strategy == BY_TOPIC_AND_RECORD)
			out_printf(subject, "%.*s-", STR(topic));
		out_text(subject, message);
	} else if (!p->schema_text) {
		rc = err_set(err, E_USAGE,
			     "--subject-strategy %s needs a schema to name the subject after: use "
			     "--%s-schema, --%s-schema-id or --%s-subject",
			     strategy_words[p->strategy], p->word, p->word, p->word);
	} else {
		if (p->strategy == BY_TOPIC_AND_RECORD)
			out_printf(subject, "%.*s-", STR(topic));
		rc = part_record_name(s, p, message, subject, err);
	}
	out_byte(subject, '\0');
	return rc;
}

/* The subject determines the registry context that the id belongs to. */
static int part_schema_by_id(struct serde *s, const struct part *p, struct str topic, int32_t id,
			     const struct schema **out, struct err *err)
{
	char *subject = xasprintf("%.*s-%s", STR(topic), p->word);
	int rc = schemas_by_id(s->schemas, id, p->subject ? p->subject : subject, out, err);

	free(subject);
	return rc;
}

static int part_find_schema(struct serde *s, struct part *p, struct str topic, const char *message,
			    const struct schema **out, struct err *err)
{
	struct out subject;
	int rc;

	if (p->schema_id)
		return part_schema_by_id(s, p, topic, p->schema_id, out, err);
	out_init(&subject, SERDE_BYTES_MAX);
	rc = part_subject(s, p, topic, message, &subject, err);
	if (rc == 0 && p->schema_text && s->schema_use == SCHEMA_LOOK_UP)
		rc = schemas_look_up(s->schemas, (const char *)subject.data, p->kind,
				     p->schema_text, p->references, out, err);
	else if (rc == 0 && p->schema_text && s->schema_use == SCHEMA_REGISTER && s->is_dry)
		rc = schemas_draft(s->schemas, (const char *)subject.data, p->kind, p->schema_text,
				   p->references, out, err);
	else if (rc == 0 && p->schema_text && s->schema_use == SCHEMA_REGISTER)
		rc = schemas_register(s->schemas, (const char *)subject.data, p->kind,
				      p->schema_text, p->references, out, err);
	else if (rc == 0)
		rc = schemas_by_subject(s->schemas, (const char *)subject.data, "latest", out, err);
	if (rc == E_NOT_FOUND && s->schema_use == SCHEMA_REGISTER)
		err_add(err, rc, "no schema to write with (--%s-schema FILE registers one)",
			p->word);
	out_fini(&subject);
	return rc;
}

static int part_check_kind(const struct part *p, const struct schema *schema, struct err *err)
{
	static const char *const formats[] = {[SCHEMA_AVRO] = "avro",
					      [SCHEMA_JSON] = "json-schema",
					      [SCHEMA_PROTOBUF] = "protobuf"};

	if (p->kind == SCHEMA_KIND_COUNT || p->kind == schema->kind)
		return 0;
	return err_set(err, E_MALFORMED, "is %s: --%s-format %s", schema_kind_word(schema->kind),
		       p->word, formats[schema->kind]);
}

/* The schema for a topic and a Protobuf message, cached while both stay the same. */
static int part_schema_of(struct serde *s, struct part *p, struct str topic, const char *message,
			  const struct schema **out, struct err *err)
{
	int rc;

	if (p->current && str_is(topic, p->topic) &&
	    strcmp(message ? message : "", p->current_message) == 0) {
		*out = p->current;
		return 0;
	}
	rc = part_find_schema(s, p, topic, message, out, err);
	if (rc < 0)
		return rc;
	rc = part_check_kind(p, *out, err);
	if (rc < 0)
		return err_add(err, rc, "schema %d", (*out)->id);
	free(p->topic);
	p->topic = xstrndup(topic.data ? topic.data : "", topic.len);
	free(p->current_message);
	p->current_message = xstrdup(message ? message : "");
	p->current = *out;
	return 0;
}

/* The schema that decides which message a text selects, before the text's own subject is known. */
static int part_protobuf(struct serde *s, struct part *p, struct str topic,
			 const struct protobuf_schema **out, struct err *err)
{
	const struct schema *schema;
	int rc;

	if (!p->schema_text && p->message) {
		rc = part_schema_of(s, p, topic, p->message, &schema, err);
		return rc < 0 ? rc : schemas_protobuf(s->schemas, schema, out, err);
	}
	part_parse(s, p);
	*out = p->protobuf;
	return 0;
}

/* The schema for a text. Where subjects are named after records, each Protobuf text has that of
 * its own message. */
static int part_schema_for(struct serde *s, struct part *p, struct str topic, struct str text,
			   const struct schema **out, struct err *err)
{
	const struct protobuf_schema *protobuf;
	const char *message = p->message;
	struct arena scratch;
	int rc;

	if (p->kind != SCHEMA_PROTOBUF || p->strategy == BY_TOPIC || p->subject || p->schema_id)
		return part_schema_of(s, p, topic, p->message, out, err);
	rc = part_protobuf(s, p, topic, &protobuf, err);
	if (rc < 0)
		return rc;
	arena_init(&scratch);
	rc = protobuf_message_of(protobuf, p->style, text, &scratch, &message, err);
	if (rc == 0)
		rc = part_schema_of(s, p, topic, message, out, err);
	arena_fini(&scratch);
	return rc;
}

/* *out is NULL if the origin identifies no schema of this registry and of the part's format. A
 * topic that has a subject gets only that subject's schemas, which its consumers expect. */
static int part_schema_from(struct serde *s, struct part *p, struct str topic,
			    const struct serde_origin *origin, const struct schema **out,
			    struct err *err)
{
	struct out *key = &p->text;
	struct found_origin *found;
	struct map_node *node;
	int rc;

	*out = NULL;
	if (origin->fingerprint.len == 0)
		return 0;
	out_reset(key);
	out_bytes(key, topic.data, topic.len);
	out_byte(key, ' ');
	out_bytes(key, origin->fingerprint.data, origin->fingerprint.len);
	node = map_get(&p->origins, key->data, key->len);
	if (node) {
		*out = CONTAINER_OF(node, struct found_origin, node)->schema;
		return 0;
	}
	rc = schemas_by_fingerprint(s->schemas, origin->fingerprint, origin->schema_id,
				    arena_printf(&s->arena, "%.*s-%s", STR(topic), p->word),
				    p->strategy == BY_TOPIC, out, err);
	if (rc < 0)
		return rc;
	if (*out && part_check_kind(p, *out, NULL) < 0)
		*out = NULL;
	found = arena_zalloc(&s->arena, sizeof(*found));
	found->schema = *out;
	map_put(&p->origins, &found->node, arena_memdup(&s->arena, key->data, key->len), key->len);
	return 0;
}

/* The root of the registry's schema. */
static int part_root(struct serde *s, struct part *p, struct str topic, struct serde_root *out,
		     struct err *err)
{
	const struct protobuf_schema *protobuf;
	const struct avro_schema *avro;
	const struct schema *schema;
	int rc = part_schema_of(s, p, topic, p->message, &schema, err);

	if (rc < 0)
		return rc;
	if (schema->kind == SCHEMA_AVRO) {
		rc = schemas_avro(s->schemas, schema, &avro, err);
		out->avro = rc == 0 ? avro->root : NULL;
	} else if (schema->kind == SCHEMA_PROTOBUF) {
		rc = schemas_protobuf(s->schemas, schema, &protobuf, err);
		if (rc == 0)
			rc = message_find(protobuf, p->message, &out->protobuf, err);
	} else {
		rc = json_tree_parse(&s->arena, str_of(schema->text), JSON_SYNTAX_STRICT,
				     &out->json, err);
	}
	return rc < 0 ? err_add(err, rc, "schema %d", schema->id) : 0;
}

int serde_root(struct serde *s, enum serde_part part, struct str topic, struct serde_root *out,
	       struct err *err)
{
	struct part *p = s ? &s->parts[part] : NULL;
	int rc = 0;

	*out = (struct serde_root){0};
	if (p && p->local)
		*out = local_schema_root(p->local);
	if (!p || !p->is_framed)
		return 0;
	if (p->schema_text) {
		part_parse(s, p);
		*out = (struct serde_root){.avro = p->avro ? p->avro->root : NULL, .json = p->json};
		if (p->protobuf)
			rc = message_find(p->protobuf, p->message, &out->protobuf, err);
	} else {
		rc = part_root(s, p, topic, out, err);
	}
	return rc < 0 ? err_add(err, rc, "%s", p->word) : 0;
}

bool serde_has_subject(struct serde *s, enum serde_part part, struct str topic)
{
	const struct schema *latest;
	const char *subject;

	if (!s || !s->schemas)
		return false;
	subject = arena_printf(&s->arena, "%.*s-%s", STR(topic), s->parts[part].word);
	return schemas_by_subject(s->schemas, subject, "latest", &latest, NULL) == 0;
}

/* ---- Encoding ----------------------------------------------------------------------------- */

/* Rounding a float or double is the only loss that the writers do not always refuse. */
enum rounding { ROUNDING_ALLOWED, ROUNDING_REFUSED };

/* `schema` may be NULL. */
static void part_report_violation(struct part *p, const struct json_schema *schema, struct str text)
{
	if (!schema || !p->warns_of_violation)
		return;

	struct err why = {0};
	int rc = json_validate(schema, text, &why);

	if (rc < 0)
		p->warns_of_violation = false;
	if (rc == E_MALFORMED)
		say_warn("a %s does not satisfy its JSON Schema: %s (--validate refuses such %ss)",
			 p->word, err_message(&why), p->word);
}

static int framed_write(struct serde *s, struct part *p, const struct schema *schema,
			enum rounding rounding, struct str text, struct err *err)
{
	const struct avro_schema *avro = NULL;
	const struct protobuf_schema *protobuf = NULL;
	const struct json_schema *json_schema = NULL;
	int rc = 0;

	if (schema->kind == SCHEMA_AVRO)
		rc = schemas_avro(s->schemas, schema, &avro, err);
	else if (schema->kind == SCHEMA_PROTOBUF)
		rc = schemas_protobuf(s->schemas, schema, &protobuf, err);
	else if (s->validates)
		rc = schemas_json(s->schemas, schema, &json_schema, err);
	else if (p->warns_of_violation)
		p->warns_of_violation = schemas_json(s->schemas, schema, &json_schema, NULL) == 0;
	if (rc < 0)
		return err_add(err, rc, "schema %d", schema->id);
	part_report_rule(s, p, schema->write_rule, "nothing is encrypted, transformed or checked");
	out_reset(&p->bytes);
	schema_write_frame(schema, &p->bytes);
	if (avro && rounding == ROUNDING_REFUSED)
		return avro_write_lossless(avro, s->decimals, text, &p->bytes, err);
	if (avro)
		return avro_write(avro, s->decimals, text, &p->bytes, err);
	if (protobuf && rounding == ROUNDING_REFUSED)
		return protobuf_write_lossless(protobuf, p->style, p->message, text, &p->bytes,
					       err);
	if (protobuf)
		return protobuf_write(protobuf, p->style, p->message, text, &p->bytes, err);
	out_bytes(&p->bytes, text.data, text.len);
	rc = json_check(text, err);
	if (rc == 0 && s->validates)
		rc = json_validate(json_schema, text, err);
	else if (rc == 0)
		part_report_violation(p, json_schema, text);
	return rc;
}

static int framed_encode(struct serde *s, struct part *p, struct str topic, struct str text,
			 struct err *err)
{
	const struct schema *schema;
	int rc = part_schema_for(s, p, topic, text, &schema, err);

	return rc < 0 ? rc : framed_write(s, p, schema, ROUNDING_ALLOWED, text, err);
}

/* Rounds if it must, and warns the first time. */
static int framed_write_rounded(struct serde *s, struct part *p, const struct schema *schema,
				struct str text, struct err *err)
{
	struct err loss = {0};
	int rc;

	if (!p->has_reported_rounding &&
	    framed_write(s, p, schema, ROUNDING_REFUSED, text, &loss) == 0)
		return 0;
	rc = framed_write(s, p, schema, ROUNDING_ALLOWED, text, err);
	if (rc < 0 || p->has_reported_rounding)
		return rc;
	p->has_reported_rounding = true;
	say_warn("a %s is rounded by schema %d: %s (--%s-schema-id selects a schema)", p->word,
		 schema->id, err_message(&loss), p->word);
	return 0;
}

static void part_report_latest(struct part *p, const struct schema *latest, const char *reason)
{
	if (!p->has_reported_origin)
		say_warn("a %s %s: it is written with the subject's latest schema, id %d "
			 "(--%s-schema-id selects one)",
			 p->word, reason, latest->id, p->word);
	p->has_reported_origin = true;
}

static bool text_is_details(struct serde *s, const struct part *p, const struct schema *schema,
			    struct str text)
{
	const struct protobuf_schema *protobuf;

	return schema->kind == SCHEMA_PROTOBUF && p->style == PROTOBUF_DETAILS &&
	       schemas_protobuf(s->schemas, schema, &protobuf, NULL) == 0 &&
	       protobuf_is_details(protobuf, text);
}

/* For a text that its original schema does not hold. It may have been edited for the latest one.
 * If neither accepts it, the original's error stands. */
static int framed_encode_edited(struct serde *s, struct part *p, struct str topic,
				const struct schema *original, struct str text, struct err *err)
{
	const struct schema *latest;
	int rc = part_schema_for(s, p, topic, text, &latest, err);

	/* A later run may find the latest schema, unless this user may not read it. */
	if (rc == E_INTERRUPTED || (serde_is_outage(rc) && rc != E_AUTH))
		return rc;
	if (rc < 0)
		return framed_write_rounded(s, p, original, text, err);
	if (framed_write(s, p, latest, ROUNDING_REFUSED, text, &p->error) < 0) {
		rc = framed_write_rounded(s, p, original, text, err);
		if (rc == 0 || framed_write_rounded(s, p, latest, text, &p->error) < 0)
			return rc;
	}
	part_report_latest(p, latest, "does not fit the schema that it was read with");
	return 0;
}

static int framed_encode_from(struct serde *s, struct part *p, struct str topic,
			      const struct serde_origin *origin, struct str text, struct err *err)
{
	const char *reason = "has a schema id without a fingerprint";
	const struct schema *schema;
	int rc;

	if (!s->schemas)
		return err_set(err, E_USAGE, "has a schema, but no registry is configured");
	if (p->schema_id || p->schema_text || p->subject || p->message)
		return framed_encode(s, p, topic, text, err);
	rc = part_schema_from(s, p, topic, origin, &schema, err);
	if (rc < 0)
		return rc;
	if (schema) {
		rc = framed_write(s, p, schema, ROUNDING_REFUSED, text, err);
		/* Details are written from their bytes: another schema could only miss the edit. */
		if (rc != E_MALFORMED || text_is_details(s, p, schema, text))
			return rc;
		return framed_encode_edited(s, p, topic, schema, text, err);
	}
	if (origin->fingerprint.len > 0)
		reason = "was read with a schema that the topic's subject lacks";
	rc = part_schema_for(s, p, topic, text, &schema, err);
	if (rc == 0)
		rc = framed_write_rounded(s, p, schema, text, err);
	if (rc == 0)
		part_report_latest(p, schema, reason);
	return rc;
}

/* Of valid JSON, only null begins with an n. */
static bool text_is_null(struct str json)
{
	size_t pos = 0;

	while (pos < json.len && json_is_space(json.data[pos]))
		pos++;
	return pos < json.len && json.data[pos] == 'n';
}

int serde_encode(struct serde *s, enum serde_part part, struct str topic,
		 const struct serde_origin *origin, struct str text, struct slice *out,
		 struct err *err)
{
	struct part *p = &s->parts[part];
	int rc;

	*out = SLICE_NULL;
	if (str_is_null(text))
		return 0;
	out_reset(&p->bytes);
	if (p->is_framed && serde_origin_is_set(origin))
		rc = framed_encode_from(s, p, topic, origin, text, err);
	else if (p->is_auto)
		rc = plain_write(PLAIN_STRING, text, &p->bytes, err);
	else if (p->is_framed)
		rc = framed_encode(s, p, topic, text, err);
	else if (p->local)
		rc = local_schema_encode(p->local, text, &p->bytes, err);
	else
		rc = plain_write(p->plain, text, &p->bytes, err);
	if (rc == 0 && p->bytes.failed)
		rc = err_set(err, E_TOO_LARGE, "is too large");
	if (rc < 0)
		return err_add(err, rc, "%s", p->word);
	if (p->local)
		part_report_violation(p, local_schema_json(p->local), text);
	/* Source: AbstractKafkaAvroSerializer.serializeImpl() gives no bytes for a null datum. */
	if (s->is_confluent && p->kind == SCHEMA_AVRO && text_is_null(text))
		return 0;
	out->data = p->bytes.data ? p->bytes.data : (const uint8_t *)"";
	out->len = p->bytes.len;
	return 0;
}

/* ---- Decoding ----------------------------------------------------------------------------- */

/* The record header with the schema id, if any; the payload then has no frame. The last such header
 * wins. */
static struct slice part_header(const struct part *p, const struct record *record)
{
	struct slice found = SLICE_NULL;
	struct record_header header;
	const uint8_t *pos = NULL;

	while (record_header_next(record, &pos, &header)) {
		if (str_is(header.key, part_header_key(p)))
			found = header.value;
	}
	return found;
}

/* The format auto does not decode what has no schema id. */
static bool part_passes_through(const struct part *p, const struct record *record,
				struct slice bytes)
{
	return p->is_auto && !schema_has_frame(bytes) && !part_header(p, record).data;
}

bool serde_has_schema_id(const struct serde *s, enum serde_part part, const struct record *record)
{
	if (!serde_has(s, part))
		return false;
	return schema_has_frame(part == SERDE_KEY ? record->key : record->value) ||
	       part_header(&s->parts[part], record).data;
}

bool serde_is_encoded(const struct serde *s, enum serde_part part, const struct record *record)
{
	if (!serde_has(s, part))
		return false;

	const struct part *p = &s->parts[part];

	return p->plain != PLAIN_STRING && p->plain != PLAIN_JSON && p->kind != SCHEMA_JSON &&
	       !part_passes_through(p, record, part == SERDE_KEY ? record->key : record->value);
}

static bool frame_is_last(const struct last_frame *last, struct str topic, struct slice place)
{
	return last->schema && place.len >= last->bytes.len &&
	       memcmp(place.data, last->bytes.data, last->bytes.len) == 0 &&
	       str_eq(topic, (struct str){(const char *)last->topic.data, last->topic.len});
}

static int frame_read(struct serde *s, struct part *p, struct str topic, struct slice *place,
		      char name[SCHEMA_FRAME_NAME_MAX], const struct schema **out, struct err *err)
{
	struct last_frame *last = &p->last_frame;
	const struct slice framed = *place;
	char *subject;
	int rc;

	if (frame_is_last(last, topic, framed)) {
		*place = (struct slice){.data = framed.data + last->bytes.len,
					.len = framed.len - last->bytes.len};
		memcpy(name, last->name, sizeof(last->name));
		*out = last->schema;
		return 0;
	}
	subject = xasprintf("%.*s-%s", STR(topic), p->word);
	rc = schemas_by_frame(s->schemas, place, p->subject ? p->subject : subject, name, out, err);
	free(subject);
	if (rc < 0)
		return rc;
	last->schema = *out;
	memcpy(last->name, name, sizeof(last->name));
	out_reset(&last->topic);
	out_bytes(&last->topic, topic.data, topic.len);
	out_reset(&last->bytes);
	out_bytes(&last->bytes, framed.data, framed.len - place->len);
	return 0;
}

/* *place starts after the id, at the message indexes; `payload` may be the same slice. */
static int protobuf_decode(struct serde *s, struct part *p, const struct schema *schema,
			   struct slice *place, const struct slice *payload, struct err *err)
{
	const struct protobuf_schema *protobuf;
	struct protobuf_indexes indexes;
	const char *subject = NULL;
	enum protobuf_style style = p->style == PROTOBUF_MAPPING ? part_mapping(s, p) : p->style;
	int rc = schemas_protobuf(s->schemas, schema, &protobuf, err);

	if (rc < 0)
		return rc;
	rc = protobuf_indexes_read(place, &indexes, err);
	if (rc < 0)
		return rc;
	if (p->style == PROTOBUF_DETAILS)
		subject = schemas_subject_of(s->schemas, schema);
	p->shape = decoded_of_protobuf(protobuf_schema_find(protobuf, indexes.at, indexes.count),
				       style);
	return protobuf_read(protobuf, style, subject, &indexes, *payload, &p->text, err);
}

/* *place starts after the id; `payload` may be the same slice. */
static int payload_decode(struct serde *s, struct part *p, const struct schema *schema,
			  struct slice *place, const struct slice *payload, struct err *err)
{
	const struct avro_schema *avro;
	int rc;

	switch (schema->kind) {
	case SCHEMA_AVRO:
		rc = schemas_avro(s->schemas, schema, &avro, err);
		if (rc < 0)
			return rc;
		if (p->shape.avro != avro->root)
			p->shape = decoded_of_avro(avro->root, serde_avro_style(s));
		return avro_read_fields(avro, serde_avro_style(s), *payload, p->fields, &p->text,
					err);
	case SCHEMA_PROTOBUF: return protobuf_decode(s, p, schema, place, payload, err);
	default:
		return json_write_compact(
			&p->text, (struct str){(const char *)payload->data, payload->len}, err);
	}
}

static int framed_decode(struct serde *s, struct part *p, struct str topic,
			 const struct record *record, struct slice bytes, struct serde_text *out,
			 struct err *err)
{
	struct slice header = part_header(p, record), place = header.data ? header : bytes;
	char name[SCHEMA_FRAME_NAME_MAX] = "";
	const struct schema *schema;
	int rc;

	if (!s->schemas)
		return err_set(err, E_USAGE,
			       "seems to have a schema id, but no registry is configured");
	rc = frame_read(s, p, topic, &place, name, &schema, err);
	if (rc == 0)
		rc = part_check_kind(p, schema, err);
	if (rc == 0) {
		part_report_rule(s, p, schema->read_rule, "data is shown as it is stored");
		out->is_json = true;
		out->is_partial = p->fields && schema->kind == SCHEMA_AVRO;
		out->schema_id = schema->id;
		out->shape = schema->kind == SCHEMA_JSON ? NULL : &p->shape;
		rc = payload_decode(s, p, schema, &place, header.data ? &bytes : &place, err);
	}
	if (rc == 0)
		rc = schemas_fingerprint(s->schemas, schema, &out->fingerprint, err);
	if (rc == E_MALFORMED && !name[0] && !header.data && p->kind == SCHEMA_PROTOBUF && err) {
		const struct err cause = *err;

		return err_set(err, rc, "%s (if not, use --%s-schema FILE or --no-registry)",
			       cause.text, p->word);
	}
	if (rc < 0 && name[0])
		return err_add(err, rc, "schema %s", name);
	return rc < 0 && header.data ? err_add(err, rc, "its header __%s_schema_id", p->word) : rc;
}

static int part_decode(struct serde *s, struct part *p, struct str topic,
		       const struct record *record, struct slice bytes, struct serde_text *out,
		       struct err *err)
{
	int rc;

	out_reset(&p->text);
	if (p->is_framed) {
		rc = framed_decode(s, p, topic, record, bytes, out, err);
	} else if (p->local) {
		out->is_json = true;
		out->is_partial = p->fields && p->kind == SCHEMA_AVRO;
		rc = local_schema_decode(p->local, part_header(p, record), bytes, p->fields,
					 &p->text, &out->schema_id, err);
		out->shape = local_schema_shape(p->local);
	} else {
		rc = plain_read(p->plain, bytes, &p->text, &out->is_json, err);
	}
	if (rc == 0 && p->text.failed)
		rc = err_set(err, E_TOO_LARGE, "is too large to show");
	if (rc == 0)
		out->text =
			(struct str){p->text.data ? (const char *)p->text.data : "", p->text.len};
	return rc;
}

static int serde_decode_part(struct serde *s, enum serde_part part, struct str topic,
			     const struct record *record, const struct str *fields,
			     bool tolerates_outage, struct serde_text *out, struct err *err)
{
	struct part *p = &s->parts[part];
	struct slice bytes = part == SERDE_KEY ? record->key : record->value;
	const struct serde_text stored = {
		.text = {(const char *)bytes.data, bytes.len}, .schema_id = -1, .is_stored = true};
	int rc;

	*out = (struct serde_text){.schema_id = -1};
	p->fields = fields;
	if (!bytes.data)
		return 0;
	if (part_passes_through(p, record, bytes)) {
		*out = stored;
		return 0;
	}
	if (!p->is_auto && !s->raw_on_error) {
		rc = part_decode(s, p, topic, record, bytes, out, err);
		return rc < 0 ? err_add(err, rc, "%s", p->word) : 0;
	}
	p->error = (struct err){0};
	rc = part_decode(s, p, topic, record, bytes, out, &p->error);
	if (rc == 0)
		return 0;
	if (rc == E_INTERRUPTED || (serde_is_outage(rc) && !tolerates_outage)) {
		/* The caller may retry this record. */
		if (p->is_framed)
			schemas_forget_failures(s->schemas);
		return err_set(err, rc, "%s: %s", p->word, err_message(&p->error));
	}
	*out = stored;
	out->error = err_message(&p->error);
	if (!p->has_reported_error)
		say_warn("a %s that cannot be decoded is shown as it is stored: %s", p->word,
			 out->error);
	p->has_reported_error = true;
	return 0;
}

void serde_set_outage_policy(struct serde *s, enum outage_policy policy)
{
	if (s)
		s->outage_policy = policy;
}

int serde_decode(struct serde *s, enum serde_part part, struct str topic,
		 const struct record *record, struct serde_text *out, struct err *err)
{
	bool tolerates_outage = s->outage_policy != OUTAGE_FAILS_ALL;

	return serde_decode_part(s, part, topic, record, NULL, tolerates_outage, out, err);
}

int serde_decode_for_filter(struct serde *s, enum serde_part part, struct str topic,
			    const struct record *record, const struct str *fields,
			    struct serde_text *out, struct err *err)
{
	bool tolerates_outage = s->outage_policy == OUTAGE_TOLERATED;

	return serde_decode_part(s, part, topic, record, fields, tolerates_outage, out, err);
}
