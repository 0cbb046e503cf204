/* A schema registry client that caches schemas by id and by subject. Failed lookups are cached too.
 * Speaks Confluent's REST API, which Karapace, Apicurio and Redpanda serve as well.
 *
 *	rc = schemas_new(&r, &config, &err);
 *	rc = schemas_by_id(r, 7, "orders-value", &schema, &err);
 *	rc = schemas_avro(r, schema, &avro, &err);
 *	schemas_free(r);
 *
 * Results live as long as the `struct schemas`. Errors are those of http_session_call(); E_INVALID:
 * the schema cannot be used. Fetching a schema fails with -EPROTO if the response is not a
 * registry's, such as a proxy's error page, so that it is not taken for a malformed record. */
#ifndef KAVKA_SCHEMA_SCHEMAS_H
#define KAVKA_SCHEMA_SCHEMAS_H

#include "schema/avro.h"
#include "http/session.h"
#include "schema/protobuf_schema.h"

#define SCHEMAS_REFERENCES_MAX 200 /* per schema, including transitive references */

enum schema_kind {
	SCHEMA_AVRO,
	SCHEMA_JSON,
	SCHEMA_PROTOBUF,
	SCHEMA_KIND_COUNT,
};

struct schema {
	int32_t id;
	enum schema_kind kind;
	const char *text;
	const json_t *references; /* array, or NULL */
	const json_t *metadata;   /* object, or NULL */
	const json_t *rule_set;   /* likewise */
	const char *guid;         /* NULL: the registry reports none */
	const char *subject;      /* NULL: fetched by id */
	int version;              /* of the subject; 0: not known */
	/* The name of a data contract rule that clients must apply, such as field encryption;
	 * NULL: none. Nothing here executes rules. */
	const char *write_rule, *read_rule;
	const char *encryption_rule; /* the first of the writer's rules that encrypts */
};

struct json_schema;
struct schemas;

MUST_USE int schemas_new(struct schemas **out, const struct http_config *config, struct err *err);
void schemas_free(struct schemas *r); /* NULL is fine */
/* Failed lookups are remembered until this is called. */
void schemas_forget_failures(struct schemas *r);
/* The lookups that are remembered, including those. */
size_t schemas_cached_count(const struct schemas *r);

/* Calls `added` whenever schemas_register() has added a version to a subject. */
void schemas_on_register(struct schemas *r, void (*added)(void *ctx, const struct schema *schema),
			 void *ctx);

/* http_session_call(), but a successful response that no registry would send, such as a gateway's
 * JSON page, is E_MALFORMED. */
MUST_USE int schemas_call(struct schemas *r, const char *method, const char *path,
			  const json_t *body, json_t **out, struct err *err);
/* For its guard. */
struct http_session *schemas_http(struct schemas *r);

/* Each context of a registry has its own ids. The lookup uses the context in which `subject` has
 * this id, else the default context. `subject` may be NULL. */
MUST_USE int schemas_by_id(struct schemas *r, int32_t id, const char *subject,
			   const struct schema **out, struct err *err);
/* `version`: a number or "latest". */
MUST_USE int schemas_by_subject(struct schemas *r, const char *subject, const char *version,
				const struct schema **out, struct err *err);
/* A soft-deleted version is found too. */
MUST_USE int schemas_by_version(struct schemas *r, const char *subject, int version,
				const struct schema **out, struct err *err);
/* The same for an item of referrer->references. Its subject has the referrer's context. */
MUST_USE int schemas_by_reference(struct schemas *r, const struct schema *referrer,
				  const json_t *item, const struct schema **out, struct err *err);
/* The id of this text under the subject: looked up, and registered if the subject's own context
 * lacks it. */
MUST_USE int schemas_register(struct schemas *r, const char *subject, enum schema_kind kind,
			      const char *text, const json_t *references, const struct schema **out,
			      struct err *err);
/* The same without registering: E_NOT_FOUND if the subject lacks the schema. */
MUST_USE int schemas_look_up(struct schemas *r, const char *subject, enum schema_kind kind,
			     const char *text, const json_t *references, const struct schema **out,
			     struct err *err);
/* schemas_register(), but where that would register, it gives a draft: its id is 0. */
MUST_USE int schemas_prepare(struct schemas *r, const char *subject, enum schema_kind kind,
			     const char *text, const json_t *references, const struct schema **out,
			     struct err *err);
/* A draft, without any request. Its references are resolved in the context of `subject`. */
MUST_USE int schemas_draft(struct schemas *r, const char *subject, enum schema_kind kind,
			   const char *text, const json_t *references, const struct schema **out,
			   struct err *err);
/* Gives the body of a lookup or a registration. */
json_t *schema_request_body(enum schema_kind kind, const char *text, const json_t *references);
/* Gives the response to a lookup in the subject's own context, which is not cached. */
MUST_USE int schemas_look_up_body(struct schemas *r, const char *subject, const json_t *body,
				  bool with_deleted, json_t **out, struct err *err);
/* The version of a schema from schemas_register(), which most registries report only in a lookup; 0
 * if that fails. */
int schemas_version_of(struct schemas *r, const struct schema *schema);

/* By the GUID in a record header, as 36 characters. The schema's id is -1 if it is unknown. */
MUST_USE int schemas_by_guid(struct schemas *r, const char *guid, const struct schema **out,
			     struct err *err);

#define SCHEMA_FRAME_NAME_MAX 40

/* By the magic byte and the id or GUID that *bytes begins with, as Confluent's serializers write
 * them; advances *bytes past them. `subject` as for schemas_by_id(). `name` is set to the id or
 * GUID, for messages; if there is none, it is unchanged and the result is E_MALFORMED. */
MUST_USE int schemas_by_frame(struct schemas *r, struct slice *bytes, const char *subject,
			      char name[SCHEMA_FRAME_NAME_MAX], const struct schema **out,
			      struct err *err);
/* Whether the bytes begin with a serializer's frame. No schema has the id 0, so a small big-endian
 * integer is not mistaken for one. */
bool schema_has_frame(struct slice bytes);
/* Advances *bytes past its frame, which must be present. Returns the schema id; -1 for a GUID. */
int32_t schema_skip_frame(struct slice *bytes);
/* Appends the magic byte and the id. */
void schema_write_frame(const struct schema *schema, struct out *out);

/* The parsed schema with all its references, including soft-deleted ones. */
MUST_USE int schemas_avro(struct schemas *r, const struct schema *schema,
			  const struct avro_schema **out, struct err *err);
MUST_USE int schemas_protobuf(struct schemas *r, const struct schema *schema,
			      const struct protobuf_schema **out, struct err *err);
MUST_USE int schemas_json(struct schemas *r, const struct schema *schema,
			  const struct json_schema **out, struct err *err);
/* 16 hexadecimal digits that identify a schema in any registry, unlike its id: a hash of its text
 * and, for Avro and Protobuf, the texts of its references. Exported records contain it, so it must
 * never change. */
MUST_USE int schemas_fingerprint(struct schemas *r, const struct schema *schema, struct str *out,
				 struct err *err);
/* The schema of `id` (0: none) if it has this fingerprint, else the subject's newest version that
 * has. *out is NULL if there is none, or if the registry denies access. With `requires_subject`,
 * it is also NULL if the subject exists and has only other schemas. */
MUST_USE int schemas_by_fingerprint(struct schemas *r, struct str fingerprint, int32_t id,
				    const char *subject, bool requires_subject,
				    const struct schema **out, struct err *err);
/* A subject that has the schema, for display; NULL if the registry reports none. */
const char *schemas_subject_of(struct schemas *r, const struct schema *schema);

/* 0, or E_INVALID if writers must encrypt what has this schema. */
MUST_USE int schema_check_encryption_rule(const struct schema *schema, struct err *err);
/* The length of ":.CONTEXT:" at the start of a subject, which may be NULL; 0: it has none. */
int schema_context_len(const char *subject);

/* The registry's schemaType: "AVRO", "JSON" or "PROTOBUF". */
const char *schema_kind_word(enum schema_kind kind);
/* Parses a schemaType in any letter case, or "json-schema"; SCHEMA_KIND_COUNT for anything else. */
enum schema_kind schema_kind_of(const char *word);
/* Parses a decimal schema id; false if the text is anything else or out of range. */
bool schema_id_parse(const char *text, int32_t *id);

#endif
