#include "cmd/cli/records/part_format.h"

#include "schema/config.h"
#include "schema/record_id.h"
#include "schema/schemas.h"
#include "wire/batch.h"

/* Shorter than the default, because a lookup also delays those who use no schemas. */
#define LOOKUP_TIMEOUT_MS 5000

static int subject_look_up(struct part_format *p, const struct http_config *config,
			   const char *subject, struct err *err)
{
	static const char *const formats[] = {[SCHEMA_AVRO] = "avro",
					      [SCHEMA_JSON] = "json-schema",
					      [SCHEMA_PROTOBUF] = "protobuf"};
	const struct schema *schema;
	struct schemas *schemas = NULL;
	int rc = schemas_new(&schemas, config, err);

	if (rc < 0)
		return rc;
	rc = schemas_by_subject(schemas, subject, "latest", &schema, err);
	if (rc == 0 || rc == E_NOT_FOUND) {
		p->of_subject = rc == 0 ? formats[schema->kind] : NULL;
		rc = 0;
	}
	schemas_free(schemas);
	return rc < 0 ? err_add(err, rc, "subject %s", subject) : 0;
}

int part_format_look_up(struct part_format *p, struct registry_args args,
			const struct registry_env *env, const char *topic, enum serde_part part,
			struct err *err)
{
	struct http_config config;
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	if (args.timeout_ms == 0)
		args.timeout_ms = LOOKUP_TIMEOUT_MS;
	if (args.ignores_registry || !config_names_registry(&args, env, NULL, &arena)) {
		p->of_subject = NULL;
	} else {
		const char *subject =
			arena_printf(&arena, "%s-%s", topic, part == SERDE_KEY ? "key" : "value");

		rc = config_read(&config, &args, env, NULL, &arena, err);
		if (rc == 0)
			rc = subject_look_up(p, &config, subject, err);
	}
	arena_fini(&arena);
	return rc < 0 ? err_add(err, rc, "cannot tell whether the topic has a schema") : 0;
}

void part_format_observe(struct part_format parts[2], const struct record *record)
{
	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++) {
		struct slice bytes = part == SERDE_KEY ? record->key : record->value;

		if (record_id_is_present(record, part))
			parts[part].has_schema = true;
		else if (bytes.len > 0)
			parts[part].has_plain = true;
	}
}
