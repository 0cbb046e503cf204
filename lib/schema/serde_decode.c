/* A key or value to text: finds the schema that its frame or header names, and reads with it. */
#include "schema/serde_int.h"

#include "base/mem.h"
#include "base/warning.h"
#include "json/write.h"
#include "schema/internal_record.h"
#include "schema/record_id.h"
#include "wire/batch.h"

#include <stdlib.h>
#include <string.h>

#define SAY_PLACE "schema"

/* After so many unknown ids and no known one, a topic without a subject has no schemas. */
#define UNKNOWN_IDS_MAX 50

static struct slice part_header(const struct part *p, const struct record *record)
{
	return record_id_header(record, p->word[0] == 'k' ? SERDE_KEY : SERDE_VALUE);
}

/* The format auto does not decode what has no schema id. */
static bool part_passes_through(const struct part *p, const struct record *record,
				struct slice bytes)
{
	return p->is_auto && !schema_has_frame(bytes) && !part_header(p, record).data;
}

bool serde_applies(const struct serde *s, enum serde_part part, struct str topic,
		   const struct record *record)
{
	if (!s || !s->parts[part].has_format)
		return false;
	return !s->parts[part].is_implied ||
	       (record_id_is_present(record, part) && !internal_record_family(topic, NULL));
}

void serde_require_decoded_values(struct serde *s, bool is_required)
{
	if (s)
		s->requires_decoded_values = is_required;
}

void serde_require_text(struct serde *s)
{
	if (s)
		s->requires_text = !s->raw_on_error;
}

bool serde_has_schema_id(const struct serde *s, enum serde_part part, const struct record *record)
{
	return serde_has(s, part) && record_id_is_present(record, part);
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

static struct id_history *id_history_of(struct serde *s, struct part *p, struct str topic)
{
	struct map_node *node = map_get(&p->id_histories, topic.data, topic.len);

	if (node)
		return CONTAINER_OF(node, struct id_history, node);

	struct id_history *history = arena_zalloc(&s->arena, sizeof(*history));

	map_put(&p->id_histories, &history->node, arena_strndup(&s->arena, topic.data, topic.len),
		topic.len);
	return history;
}

/* schemas_by_frame() for the format auto. Binary numbers often begin like a frame, each with
 * another id, so a topic that shows no sign of a schema does not cost a request per record of
 * their size. A filter always asks, since it would drop a record unseen. */
static int frame_guess(struct serde *s, struct part *p, struct str topic, struct slice *place,
		       const char *subject, char name[SCHEMA_FRAME_NAME_MAX],
		       const struct schema **out, struct err *err)
{
	struct id_history *history = id_history_of(s, p, topic);
	const size_t cached_count = schemas_cached_count(s->schemas);
	const uint64_t size_bit = UINT64_C(1) << place->len % 64;
	const struct schema *latest;

	if (history->lacks_schemas && history->unknown_sizes & size_bit && !p->is_for_filter)
		return err_set(err, E_NOT_FOUND, "has no schema");

	int rc = schemas_by_frame(s->schemas, place, subject, name, out, err);

	if (rc == 0) {
		history->has_known_id = true;
		history->lacks_schemas = false;
	} else if (rc == E_NOT_FOUND) {
		history->unknown_sizes |= size_bit;
	}
	if (rc == E_NOT_FOUND && !history->has_known_id &&
	    schemas_cached_count(s->schemas) > cached_count &&
	    ++history->unknown_count == UNKNOWN_IDS_MAX)
		history->lacks_schemas = schemas_by_subject(s->schemas, subject, "latest", &latest,
							    NULL) == E_NOT_FOUND;
	return rc;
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
	subject = p->subject ? xstrdup(p->subject) : xasprintf("%.*s-%s", STR(topic), p->word);
	if (p->is_auto)
		rc = frame_guess(s, p, topic, place, subject, name, out, err);
	else
		rc = schemas_by_frame(s->schemas, place, subject, name, out, err);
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

	if (s->unusable.code)
		return err_set(err, E_CLOSED, "%s", err_message(&s->unusable));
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

static int internal_decode(struct part *p, enum record_family family, const struct record *record,
			   struct err *err)
{
	const struct record_type *type = internal_record_type(family, record);
	const enum serde_part part = p->word[0] == 'k' ? SERDE_KEY : SERDE_VALUE;

	if (!type)
		return err_set(err, E_MALFORMED, "unknown record type");

	json_t *json = internal_record_json(type, record, part, true, err);

	if (!json)
		return err->code;

	char *text = json_dumps(json, JSON_COMPACT);

	out_text(&p->text, text);
	free(text);
	json_decref(json);
	return 0;
}

static int part_decode(struct serde *s, struct part *p, struct str topic,
		       const struct record *record, struct slice bytes, struct serde_text *out,
		       struct err *err)
{
	enum record_family family;
	int rc;

	out_reset(&p->text);
	if (p->is_auto && internal_record_family(topic, &family)) {
		out->is_json = true;
		rc = internal_decode(p, family, record, err);
	} else if (p->is_framed) {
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
			     bool is_for_filter, struct serde_text *out, struct err *err)
{
	struct part *p = &s->parts[part];
	struct slice bytes = part == SERDE_KEY ? record->key : record->value;
	const struct serde_text stored = {
		.text = {(const char *)bytes.data, bytes.len}, .schema_id = -1, .is_stored = true};
	int rc;

	*out = (struct serde_text){.schema_id = -1};
	p->fields = fields;
	p->is_for_filter = is_for_filter;
	if (!bytes.data)
		return 0;
	if (!serde_applies(s, part, topic, record) ||
	    (part_passes_through(p, record, bytes) && !internal_record_family(topic, NULL))) {
		*out = stored;
		return 0;
	}
	p->error.code = 0;
	p->error.text[0] = '\0';
	rc = part_decode(s, p, topic, record, bytes, out, &p->error);
	if (rc == 0)
		return 0;

	bool tolerates_outage = s->tolerates_outage && !is_for_filter;
	bool may_be_retried = rc == E_INTERRUPTED || (serde_is_outage(rc) && !tolerates_outage);
	bool is_required = part == SERDE_VALUE &&
			   (is_for_filter ? s->requires_decoded_values : s->requires_text);

	if (is_required && !is_for_filter && !may_be_retried && rc != E_CLOSED)
		rc = p->error.code = rc == E_USAGE ? E_CLOSED : E_MALFORMED;
	if (may_be_retried && p->is_framed)
		schemas_forget_failures(s->schemas);
	if ((may_be_retried || is_required) && rc != E_INTERRUPTED && p->is_implied)
		return err_set(err, rc, "%s: %s; --no-registry reads the stored bytes", p->word,
			       err_message(&p->error));
	if (may_be_retried || rc == E_CLOSED || is_required || (!p->is_auto && !s->raw_on_error)) {
		if (err)
			*err = p->error;
		return err_add(err, rc, "%s", p->word);
	}
	*out = stored;
	out->error = err_message(&p->error);
	warning(WARN_EVENT | WARN_ONCE,
		part == SERDE_KEY ? "a key that cannot be decoded is shown as it is stored: %s"
				  : "a value that cannot be decoded is shown as it is stored: %s",
		out->error);
	return 0;
}

int serde_decode(struct serde *s, enum serde_part part, struct str topic,
		 const struct record *record, struct serde_text *out, struct err *err)
{
	return serde_decode_part(s, part, topic, record, NULL, false, out, err);
}

int serde_decode_for_filter(struct serde *s, enum serde_part part, struct str topic,
			    const struct record *record, const struct str *fields,
			    struct serde_text *out, struct err *err)
{
	return serde_decode_part(s, part, topic, record, fields, true, out, err);
}
