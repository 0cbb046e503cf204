#include "schema/serde_fields.h"

#include "schema/json_schema.h"
#include "schema/serde_int.h"

/* Bounds the walk through a JSON Schema, whose references may form a cycle. */
#define SHAPES_MAX 1024

/* The properties may also be behind "$ref", or in the parts of "allOf", "anyOf" and "oneOf". */
static void shape_fields(const struct shape *shape, unsigned *shape_count,
			 void (*add)(void *ctx, struct str name), void *ctx)
{
	if (shape->kind == SHAPE_NOT || ++*shape_count > SHAPES_MAX)
		return;
	if (shape->kind == SHAPE_TYPE)
		JSON_FOREACH_MEMBER (member, json_node_get(shape->json, "properties"))
			add(ctx, member->key);
	for (size_t i = 0; i < shape->part_count; i++)
		shape_fields(shape->parts[i], shape_count, add, ctx);
}

static int schema_fields(struct serde *s, const struct schema *schema,
			 void (*add)(void *ctx, struct str name), void *ctx, struct err *err)
{
	const struct decoded_shape *value = &s->parts[SERDE_VALUE].shape;
	struct decoded_shape shape = {};
	int rc = 0;

	if (schema->kind == SCHEMA_JSON) {
		const struct json_schema *json;

		rc = schemas_json(s->schemas, schema, &json, err);
		if (rc < 0)
			return rc;
		shape_fields(json_schema_root(json), &(unsigned){0}, add, ctx);
	} else if (schema->kind == SCHEMA_AVRO) {
		const struct avro_schema *avro;

		rc = schemas_avro(s->schemas, schema, &avro, err);
		if (rc < 0)
			return rc;
		shape = decoded_of_avro(avro->root, serde_avro_style(s));
	} else if (value->message) {
		const struct protobuf_schema *protobuf;

		rc = schemas_protobuf(s->schemas, schema, &protobuf, err);
		if (rc < 0)
			return rc;
		shape = decoded_of_protobuf(
			protobuf_schema_own(protobuf, str_of(value->message->name)),
			value->protobuf_style);
		if (shape.message &&
		    shape.message != protobuf_schema_find(protobuf, (const int32_t[]){0}, 1))
			add(ctx, STR_LIT("@type"));
	}
	for (size_t i = 0; decoded_member_name(&shape, i); i++)
		add(ctx, str_of(decoded_member_name(&shape, i)));
	return 0;
}

int serde_latest_fields(struct serde *s, struct str topic, void (*add)(void *ctx, struct str name),
			void *ctx, struct err *err)
{
	const struct part *p = &s->parts[SERDE_VALUE];

	if (!p->last_frame.schema)
		return 0;

	const char *subject =
		p->subject ? p->subject : arena_printf(&s->arena, "%.*s-%s", STR(topic), p->word);
	const struct schema *latest;
	struct err why = {};
	int rc = schemas_by_subject(s->schemas, subject, "latest", &latest, &why);

	if (rc == 0)
		rc = schema_fields(s, latest, add, ctx, &why);
	if (rc == E_INTERRUPTED || (serde_is_outage(rc) && rc != E_AUTH))
		return err_set(err, rc, "subject %s: %s", subject, err_message(&why));
	return 0;
}
