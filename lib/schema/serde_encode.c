/* Text to a key or value: selects the writer's schema, and frames the payload with its id. */
#include "schema/serde_int.h"

#include "base/mem.h"
#include "base/warning.h"
#include "json/scan.h"
#include "json/tree.h"
#include "schema/json_validate.h"

#include <string.h>

#define SAY_PLACE "schema"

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

static int schema_check_encryption(const struct schema *schema, struct err *err)
{
	if (!schema->encryption_rule)
		return 0;
	return err_set(err, E_INVALID,
		       "schema %d has the encryption rule '%s', which kavka cannot apply: produce "
		       "with a client that does",
		       schema->id, schema->encryption_rule);
}

/* A version that is registered without rules inherits those of the subject's latest one. */
static int part_prepare(struct serde *s, const struct part *p, const char *subject,
			const struct schema **out, struct err *err)
{
	const struct schema *latest;
	int rc = schemas_prepare(s->schemas, subject, p->kind, p->schema_text, p->references, out,
				 err);

	if (rc < 0 || (*out)->id != 0 ||
	    schemas_by_subject(s->schemas, subject, "latest", &latest, NULL) < 0)
		return rc;
	return schema_check_encryption(latest, err);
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
	else if (rc == 0 && p->schema_text && s->schema_use == SCHEMA_REGISTER &&
		 (s->is_dry || s->is_checking))
		rc = part_prepare(s, p, (const char *)subject.data, out, err);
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

/* The schema for a topic and a Protobuf message, cached while both stay the same. */
static int part_schema_of(struct serde *s, struct part *p, struct str topic, const char *message,
			  const struct schema **out, struct err *err)
{
	const bool must_register = part_has_draft(p) && !s->is_dry && !s->is_checking;
	int rc;

	if (p->current && !must_register && str_is(topic, p->topic) &&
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

int serde_find_subject(struct serde *s, enum serde_part part, struct str topic, struct err *err)
{
	if (!s || !s->schemas)
		return 0;

	const char *subject = arena_printf(&s->arena, "%.*s-%s", STR(topic), s->parts[part].word);
	const struct schema *latest;
	struct err why = {0};
	int rc = schemas_by_subject(s->schemas, subject, "latest", &latest, &why);

	if (rc == 0 || rc == E_NOT_FOUND)
		return rc == 0;
	return err_set(err, rc, "subject %s: %s", subject, err_message(&why));
}

/* ---- Encoding ----------------------------------------------------------------------------- */

/* Rounding a float or double is the only loss that the writers do not always refuse. */
enum rounding { ROUNDING_ALLOWED, ROUNDING_REFUSED };

static int framed_write(struct serde *s, struct part *p, const struct schema *schema,
			enum rounding rounding, struct str text, struct err *err)
{
	const struct avro_schema *avro = NULL;
	const struct protobuf_schema *protobuf = NULL;
	const struct json_schema *json_schema = NULL;
	int rc = schema_check_encryption(schema, err);

	if (rc < 0)
		return rc;
	if (schema->kind == SCHEMA_AVRO)
		rc = schemas_avro(s->schemas, schema, &avro, err);
	else if (schema->kind == SCHEMA_PROTOBUF)
		rc = schemas_protobuf(s->schemas, schema, &protobuf, err);
	else if (s->validates)
		rc = schemas_json(s->schemas, schema, &json_schema, err);
	if (rc == E_INVALID && schema->kind == SCHEMA_JSON)
		err_add(err, rc, "cannot be used for validation (--no-validate skips it)");
	if (rc < 0 && part_has_draft(p))
		return err_add(err, rc, "its schema");
	if (rc < 0)
		return err_add(err, rc, "schema %d", schema->id);
	part_report_rule(s, p, schema->write_rule, "nothing is transformed or checked");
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
	return json_schema ? json_validate(json_schema, text, err) : json_check(text, err);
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
	warning(WARN_CONSEQUENCE,
		"a %s is rounded by schema %d: %s (--%s-schema-id selects a schema)", p->word,
		schema->id, err_message(&loss), p->word);
	return 0;
}

#define AS_LATEST(word) \
	"a " word " %s: it is written with the subject's latest schema, id %d (--" word \
	"-schema-id selects one)"

static void part_report_latest(struct part *p, const struct schema *latest, const char *reason)
{
	warning(WARN_CONSEQUENCE | WARN_ONCE,
		strcmp(p->word, "key") == 0 ? AS_LATEST("key") : AS_LATEST("value"), reason,
		latest->id);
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
		rc = local_schema_encode(p->local, NULL, text, &p->bytes, err);
	else
		rc = plain_write(p->plain, text, &p->bytes, err);
	if (rc == 0 && p->bytes.failed)
		rc = err_set(err, E_TOO_LARGE, "is too large");
	if (rc < 0)
		return err_add(err, rc, "%s", p->word);
	/* Source: AbstractKafkaAvroSerializer.serializeImpl() gives no bytes for a null datum. */
	if (s->is_confluent && p->kind == SCHEMA_AVRO && text_is_null(text))
		return 0;
	out->data = p->bytes.data ? p->bytes.data : (const uint8_t *)"";
	out->len = p->bytes.len;
	return 0;
}
