/* registry: look into a schema registry, and change it (rpk's registry, kafkactl's schemas). */
#include "cmd/cli/connection/connect.h"
#include "cmd/extras/registry/registry_int.h"

#include "base/clock.h"
#include "json/write.h"
#include "output/json_out.h"
#include "output/print.h"
#include "schema/sample.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#define AT(field) offsetof(struct registry_command_args, field)

#define OPTS_WHERE \
	OPTS_REGISTRY, \
		{"command-config", \
		 OPT_STRING, \
		 AT(cluster.command_config), \
		 .arg = "config file", \
		 .complete = COMPLETE_FILE, \
		 .help = "A properties file, which may set the registry with " \
			 "schema.registry.url."}, \
		{"profile", \
		 OPT_STRING, \
		 AT(cluster.profile), \
		 .arg = "name", \
		 .complete = COMPLETE_PROFILE, \
		 .help = "Use the registry of this connection profile (see kavka help profile)."}, \
		OPTS_OUTPUT

#define OPT_TYPE \
	{"type", \
	 OPT_STRING, \
	 AT(type), \
	 .arg = "type", \
	 .complete = COMPLETE_WORDS, \
	 .words = "avro json-schema protobuf", \
	 .summary = "avro, json-schema or protobuf", \
	 .help = "The schema type: avro, json-schema or protobuf; by default inferred from the " \
		 "file extension (.avsc, .json, .proto), else avro."}, \
	{ \
		"reference", OPT_LIST, AT(references), \
			.arg = "name:subject:version", \
			.help = "A schema reference; may be repeated." \
	}

#define OPT_DELETED(row_help) \
	{ \
		"deleted", OPT_FLAG, AT(deleted), .help = row_help \
	}

#define OPT_GLOBAL \
	{ \
		"global", OPT_FLAG, AT(global), .summary = "Use the global compatibility level", \
						.help = "Use the global compatibility level, the " \
							"default for all subjects." \
	}

#define OPT_DRY_RUN \
	{ \
		"dry-run", OPT_FLAG, AT(dry_run), .help = "Only show what would be done." \
	}

#define OPT_VERSION \
	{"version", OPT_STRING, AT(version), .arg = "version", \
	 .help = "The subject's version, instead of the second operand."}

static const struct opt list_opts[] = {OPTS_WHERE, OPT_DELETED("Include soft-deleted subjects."),
				       OPT_END};
static const struct opt show_opts[] = {OPTS_WHERE, OPT_VERSION, OPT_END};
static const struct opt sample_opts[] = {
	OPTS_WHERE,
	OPT_VERSION,
	{"message", OPT_STRING, AT(registry.value_message), .arg = "message",
	 .help = "The Protobuf message type; defaults to the first in the schema."},
	{"if-exists", OPT_FLAG, AT(if_exists), .summary = "Succeed if the schema does not exist",
	 .help = "Print nothing and succeed if the schema does not exist."},
	OPT_END,
};
static const struct opt versions_opts[] = {OPTS_WHERE,
					   OPT_DELETED("Include soft-deleted versions."), OPT_END};
static const struct opt register_opts[] = {OPTS_WHERE, OPT_TYPE, OPT_END};
static const struct opt compatibility_opts[] = {OPTS_WHERE, OPT_GLOBAL, OPT_DRY_RUN, OPT_END};
static const struct opt delete_opts[] = {
	OPTS_WHERE,
	OPT_VERSION,
	{"regex", OPT_STRING, AT(regex), .arg = "pattern", .flags = OPT_SELECTS,
	 .summary = "All subjects that match",
	 .help = "Delete all subjects whose whole name matches this regular expression."},
	{"permanent", OPT_FLAG, AT(permanent), .summary = "Hard-delete soft-deleted versions",
	 .help = "Permanently delete soft-deleted versions, including their schema ids."},
	OPT_DRY_RUN,
	OPT_END,
};

#define SUB(label, rows, function, ...) \
	VERB(label, .opts = (rows), .run = (function), \
	     .args_size = sizeof(struct registry_command_args), __VA_ARGS__)
#define SUBJECT(usage) .words = (usage), .complete_words = COMPLETE_SUBJECT

static const struct command *const registry_verbs[] = {
	SUB("list", list_opts, registry_list, .also = "ls subjects", .summary = "list all subjects",
	    .is_read_only = true),
	SUB("versions", versions_opts, registry_versions, SUBJECT("subject ..."),
	    .summary = "list the versions of subjects", .is_read_only = true),
	SUB("show", show_opts, registry_show, .also = "get cat describe",
	    SUBJECT("id | subject [version]"),
	    .summary = "print a schema by id, or by subject and (latest) version",
	    .is_read_only = true),
	SUB("register", register_opts, registry_register, .also = "create add",
	    SUBJECT("subject file"), .summary = "register a schema and print its id"),
	SUB("check", register_opts, registry_check, .also = "test", SUBJECT("subject file"),
	    .summary = "check a schema's compatibility with a subject", .is_read_only = true),
	SUB("compatibility", compatibility_opts, registry_compatibility, .also = "config",
	    SUBJECT("[subject] [level]"),
	    .summary = "show or set the compatibility level of a subject"),
	SUB("delete", delete_opts, registry_delete, .also = "rm remove",
	    SUBJECT("subject [version]"), .summary = "delete a subject, or one version of it"),
	SUB("sample", sample_opts, registry_sample, .also = "example",
	    SUBJECT("id | subject [version]"),
	    .summary = "print a sample value of a schema, as the producer reads it",
	    .is_read_only = true),
	&registry_serve_command,
	NULL,
};

static const struct opt registry_opts[] = {OPT_END};

static const struct example registry_examples[] = {
	{"kavka registry list", "list all subjects"},
	{"kavka registry show orders-value", "print its latest schema"},
	{"kavka registry register orders-value order.avsc", "register a schema"},
	{"kavka registry serve --listen 8082", "run a registry"},
	{0},
};

const struct command cmd_registry = {
	.name = "registry",
	.summary = "manage schemas, or run a schema registry",
	.opts = registry_opts,
	.args_size = sizeof(struct registry_command_args),
	.verbs = registry_verbs,
	.section = SECTION_CLUSTER,
	.examples = registry_examples,
};

/* ---- One run ------------------------------------------------------------------------------ */

int session_open(struct session *s, struct run *run, void *args, unsigned min, unsigned max,
		 struct err *err)
{
	struct http_config config;
	struct registry_env env;
	int rc;

	*s = (struct session){.run = run, .args = args};
	rc = output_format(&s->args->output, &s->format, err);
	if (rc < 0)
		return rc;
	if (s->args->version) {
		if (run->word_count != 1)
			return err_set(err, E_USAGE, "--version requires exactly one subject");

		const char *words[] = {run->words[0], s->args->version};

		run->words = arena_memdup(&run->arena, words, sizeof(words));
		run->word_count = ARRAY_LEN(words);
	}
	if (run->word_count < min)
		return err_set(err, E_USAGE, "say: %s %s", run->name, run->command->words);
	if (run->word_count > max)
		return err_set(err, E_USAGE, "unexpected argument '%s'", run->words[max]);
	/* In a URL these name the parent: all versions of a subject, or the global config. */
	for (unsigned i = 0; i < run->word_count; i++) {
		const char *word = run->words[i];

		if (!*word || strcmp(word, ".") == 0 || strcmp(word, "..") == 0)
			return err_set(err, E_USAGE, "'%s' is not a valid operand", word);
	}
	env = registry_env_of(&s->args->cluster);
	rc = config_read(&config, &s->args->registry, &env, NULL, &run->arena, err);
	if (rc < 0)
		return rc;
	return schemas_new(&s->schemas, &config, err);
}

int session_close(struct session *s, int rc, const struct err *err)
{
	for (unsigned i = 0; i < s->answer_count; i++)
		json_decref(s->answers[i]);
	schemas_free(s->schemas);
	if (rc == E_USAGE)
		return help_usage(s->run, err);
	return rc < 0 ? help_failure(s->run, err) : EXIT_OK;
}

int session_ask(struct session *s, const char *method, const char *path, const json_t *body,
		json_t **out, struct err *err)
{
	int rc;

	if (s->answer_count == SESSION_ANSWERS_MAX)
		json_decref(s->answers[--s->answer_count]);
	rc = schemas_call(s->schemas, method, path, body, out, err);
	if (rc == 0)
		s->answers[s->answer_count++] = *out;
	return rc;
}

const char *session_path(struct session *s, const char *before, const char *name,
			 const char *behind)
{
	struct out path;
	const char *copy;

	out_init(&path, SIZE_MAX / 2);
	out_text(&path, before);
	http_escape(&path, name);
	out_text(&path, behind);
	copy = arena_strndup(&s->run->arena, (const char *)path.data, path.len);
	out_fini(&path);
	return copy;
}

/* ---- Subjects ----------------------------------------------------------------------------- */

/* Text: the names. Else each with its newest schema, which costs a request. */
static int list_subject(struct session *s, struct grid *g, const char *subject, struct err *err)
{
	struct json_out j = {0};
	const struct schema *schema;
	int rc;

	if (s->format == OUTPUT_TEXT) {
		print_text("%s\n", subject);
		return 0;
	}
	rc = schemas_by_subject(s->schemas, subject, "latest", &schema, err);
	if (rc == E_NOT_FOUND) {
		/* Deleted, or gone meanwhile. */
		*err = (struct err){0};
		schema = NULL;
	} else if (rc < 0) {
		return rc;
	}
	if (s->format == OUTPUT_TABLE) {
		grid_add(g, subject, schema ? grid_int(g, schema->version) : NULL,
			 schema ? grid_int(g, schema->id) : NULL,
			 schema ? schema_kind_word(schema->kind) : NULL);
		return 0;
	}
	json_out_open(&j, NULL, '{');
	json_out_text(&j, "subject", subject);
	if (schema) {
		json_out_int(&j, "version", schema->version);
		json_out_int(&j, "id", schema->id);
		json_out_text(&j, "type", schema_kind_word(schema->kind));
	}
	json_out_close(&j, '}');
	print_byte('\n');
	return 0;
}

int registry_list(struct run *run, void *args)
{
	static const char *const titles[] = {"SUBJECT", ">VERSION", ">ID", "TYPE"};
	struct err err = {0};
	struct session s;
	struct grid g;
	json_t *subjects = NULL, *item;
	size_t index;
	int rc = session_open(&s, run, args, 0, 0, &err);

	if (rc == 0)
		rc = session_ask(&s, "GET",
				 s.args->deleted ? "/subjects?deleted=true" : "/subjects", NULL,
				 &subjects, &err);
	grid_init(&g, &run->arena, titles, ARRAY_LEN(titles));
	json_array_foreach(subjects, index, item)
	{
		const char *subject = json_string_value(item);

		if (rc == 0 && subject)
			rc = list_subject(&s, &g, subject, &err);
	}
	if (rc == 0 && s.format == OUTPUT_TABLE)
		grid_print(&g);
	return session_close(&s, rc, &err);
}

/* `schema` is NULL for a deleted version. */
static void versions_print(struct session *s, struct grid *g, const char *subject, int64_t version,
			   const struct schema *schema)
{
	struct json_out j = {0};

	if (s->format != OUTPUT_JSON) {
		grid_add(g, subject, grid_int(g, version), schema ? grid_int(g, schema->id) : NULL,
			 schema ? schema_kind_word(schema->kind) : "deleted");
		return;
	}
	json_out_open(&j, NULL, '{');
	json_out_text(&j, "subject", subject);
	json_out_int(&j, "version", version);
	if (schema) {
		json_out_int(&j, "id", schema->id);
		json_out_text(&j, "type", schema_kind_word(schema->kind));
	} else {
		json_out_bool(&j, "deleted", true);
	}
	json_out_close(&j, '}');
	print_byte('\n');
}

static int versions_subject(struct session *s, struct grid *g, const char *subject, struct err *err)
{
	const char *path = session_path(s, "/subjects/", subject,
					s->args->deleted ? "/versions?deleted=true" : "/versions");
	json_t *versions, *item;
	size_t index;
	int rc = session_ask(s, "GET", path, NULL, &versions, err);

	if (rc < 0)
		return rc;
	json_array_foreach(versions, index, item)
	{
		const struct schema *schema;
		char number[32];

		snprintf(number, sizeof(number), "%lld", (long long)json_integer_value(item));
		rc = schemas_by_subject(s->schemas, subject, number, &schema, err);
		if (rc == E_NOT_FOUND && s->args->deleted) {
			*err = (struct err){0};
			schema = NULL;
		} else if (rc < 0) {
			return rc;
		}
		versions_print(s, g, subject, json_integer_value(item), schema);
	}
	return 0;
}

int registry_versions(struct run *run, void *args)
{
	static const char *const titles[] = {"SUBJECT", ">VERSION", ">ID", "TYPE"};
	struct err err = {0};
	struct session s;
	struct grid g;
	int rc = session_open(&s, run, args, 1, UINT_MAX, &err);

	grid_init(&g, &run->arena, titles, ARRAY_LEN(titles));
	for (unsigned i = 0; rc == 0 && i < run->word_count; i++)
		rc = versions_subject(&s, &g, run->words[i], &err);
	if (rc == 0 && s.format != OUTPUT_JSON)
		grid_print(&g);
	return session_close(&s, rc, &err);
}

/* ---- One schema --------------------------------------------------------------------------- */

/* The schema that the operands name: an id, or a subject and optionally a version. */
static int session_schema(struct session *s, const struct schema **out, struct err *err)
{
	const struct run *run = s->run;
	const char *word = run->words[0];
	const char *version = run->word_count > 1 ? run->words[1] : "latest";
	int32_t id;

	if (run->word_count > 1 || word[strspn(word, "0123456789")] != '\0')
		return schemas_by_subject(s->schemas, word, version, out, err);
	if (schema_id_parse(word, &id))
		return schemas_by_id(s->schemas, id, NULL, out, err);
	(void)err_set(err, E_NOT_FOUND, "no schema has the id '%s'", word);
	return E_NOT_FOUND;
}

static void schema_json_open(struct json_out *j, const struct schema *schema)
{
	json_out_open(j, NULL, '{');
	if (schema->subject) {
		json_out_text(j, "subject", schema->subject);
		json_out_int(j, "version", schema->version);
	}
	json_out_int(j, "id", schema->id);
	json_out_text(j, "type", schema_kind_word(schema->kind));
}

static void show_json(const struct schema *schema)
{
	struct json_out j = {0};
	size_t index;
	json_t *item;

	schema_json_open(&j, schema);
	json_out_text(&j, "schema", schema->text);
	json_out_open(&j, "references", '[');
	json_array_foreach((json_t *)schema->references, index, item)
	{
		json_out_open(&j, NULL, '{');
		json_out_text(&j, "name", json_string_value(json_object_get(item, "name")));
		json_out_text(&j, "subject", json_string_value(json_object_get(item, "subject")));
		json_out_int(&j, "version", json_integer_value(json_object_get(item, "version")));
		json_out_close(&j, '}');
	}
	json_out_close(&j, ']');
	json_out_close(&j, '}');
	print_byte('\n');
}

/* As a person would write it into a file. */
static void show_text(const struct schema *schema)
{
	struct out text;

	out_init(&text, SIZE_MAX / 2);
	if (schema->kind != SCHEMA_PROTOBUF &&
	    json_write_indented(&text, str_of(schema->text), NULL) == 0)
		print_json_text((struct str){(const char *)text.data, text.len});
	else
		print_data(str_of(schema->text));
	print_byte('\n');
	out_fini(&text);
}

int registry_show(struct run *run, void *args)
{
	struct err err = {0};
	struct session s;
	const struct schema *schema = NULL;
	int rc = session_open(&s, run, args, 1, 2, &err);

	if (rc == 0)
		rc = session_schema(&s, &schema, &err);
	if (rc == 0 && s.format == OUTPUT_JSON)
		show_json(schema);
	else if (rc == 0)
		show_text(schema);
	return session_close(&s, rc, &err);
}

static int sample_make(struct session *s, const struct schema *schema, struct out *json,
		       struct err *err)
{
	const struct protobuf_schema *protobuf;
	const struct avro_schema *avro;
	int rc;

	if (schema->kind == SCHEMA_JSON)
		return sample_json_schema(schema->text, clock_wall_ms(), json, err);
	if (schema->kind == SCHEMA_AVRO) {
		rc = schemas_avro(s->schemas, schema, &avro, err);
		return rc < 0 ? rc : sample_avro(avro, clock_wall_ms(), json, err);
	}
	rc = schemas_protobuf(s->schemas, schema, &protobuf, err);
	if (rc < 0)
		return rc;
	return sample_protobuf(protobuf, s->args->registry.value_message, clock_wall_ms(), json,
			       err);
}

static int sample_print(struct session *s, const struct schema *schema, struct err *err)
{
	struct json_out j = {0};
	struct str text;
	struct out json;
	int rc;

	out_init(&json, SIZE_MAX / 2);
	rc = sample_make(s, schema, &json, err);
	text = (struct str){(const char *)json.data, json.len};
	if (rc == 0 && s->format == OUTPUT_JSON) {
		schema_json_open(&j, schema);
		json_out_raw(&j, "sample", text);
		json_out_close(&j, '}');
	} else if (rc == 0) {
		print_json_text(text);
	}
	if (rc == 0)
		print_byte('\n');
	out_fini(&json);
	return rc;
}

int registry_sample(struct run *run, void *args)
{
	struct err err = {0};
	struct session s;
	const struct schema *schema = NULL;
	int rc = session_open(&s, run, args, 1, 2, &err);

	if (rc < 0)
		return session_close(&s, rc, &err);
	rc = session_schema(&s, &schema, &err);
	if (rc == 0)
		rc = sample_print(&s, schema, &err);
	else if (rc == E_NOT_FOUND && s.args->if_exists)
		rc = 0;
	return session_close(&s, rc, &err);
}
