#include "schema/schemas.h"

#include "base/affix.h"
#include "base/mem.h"
#include "base/rfc_uuid.h"
#include "base/utf8.h"
#include "schema/json_schema.h"

#include <errno.h>
#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define FRAME_ID 0   /* followed by 4 bytes */
#define FRAME_GUID 1 /* followed by 16 bytes */
#define ID_SIZE 4
#define GUID_SIZE 16
#define FINGERPRINT_LEN 16
#define FNV64_OFFSET_BASIS UINT64_C(0xcbf29ce484222325)
#define FNV64_PRIME UINT64_C(0x100000001b3)

/* A cached lookup: a schema, or the error that the lookup failed with. */
struct answer {
	struct map_node node;
	char *key;     /* "/schemas/ids/7...", "guid/8979...", "SUBJECT/VERSION", "SUBJECT\nTEXT" */
	char *subject; /* borrowed by `schema`; may be NULL */
	struct schema schema;
	int rc;
	struct err why; /* rc < 0 */
	json_t *json;   /* `schema` borrows from it */
	struct avro_schema *avro;
	struct protobuf_schema *protobuf;
	struct json_schema *json_schema;
	const char *found_subject;
	char fingerprint[FINGERPRINT_LEN + 1]; /* empty until it is needed */
};

struct schemas {
	struct http_session *http;
	struct map answers;
	bool is_in_context;                                    /* the URL names one */
	void (*added)(void *ctx, const struct schema *schema); /* may be NULL */
	void *added_ctx;
};

static const char *const kind_words[] = {
	[SCHEMA_AVRO] = "AVRO", [SCHEMA_JSON] = "JSON", [SCHEMA_PROTOBUF] = "PROTOBUF"};

const char *schema_kind_word(enum schema_kind kind)
{
	return kind_words[kind];
}

enum schema_kind schema_kind_of(const char *word)
{
	enum schema_kind kind = 0;

	if (strcasecmp(word, "json-schema") == 0)
		return SCHEMA_JSON;
	while (kind < SCHEMA_KIND_COUNT && strcasecmp(word, kind_words[kind]) != 0)
		kind++;
	return kind;
}

bool schema_id_parse(const char *text, int32_t *id)
{
	char *end;
	long long v = strtoll(text, &end, 10);

	if (end == text || end[strspn(end, " \t")] || v < 0 || v > INT32_MAX)
		return false;
	*id = (int32_t)v;
	return true;
}

/* A compatibility test, or the lookup of a schema in a subject. */
static bool registry_is_query(const char *path)
{
	static const char tests[] = "/compatibility/", subjects[] = "/subjects/";

	if (strncmp(path, subjects, strlen(subjects)) == 0)
		return !strchr(path + strlen(subjects), '/');
	return strncmp(path, tests, strlen(tests)) == 0;
}

static const struct http_service registry_service = {
	.name = "schema registry",
	.short_name = "registry",
	.example_url = "http://host:8081",
	.option = "--registry",
	.accept = "application/vnd.schemaregistry.v1+json, application/json",
	.content_type = "application/vnd.schemaregistry.v1+json",
	.url_key = "schema.registry.url",
	.is_query = registry_is_query,
	.probe_path = "/config",
};

int schemas_new(struct schemas **out, const struct http_config *config, struct err *err)
{
	struct schemas *r = xcalloc(1, sizeof(*r));
	struct http_config registry = *config;
	int rc;

	registry.service = &registry_service;
	rc = http_session_new(&r->http, &registry, err);
	if (rc < 0) {
		free(r);
		return rc;
	}
	map_init(&r->answers);
	r->is_in_context = strstr(config->urls, "/contexts/") != NULL;
	*out = r;
	return 0;
}

static void answer_free(struct schemas *r, struct answer *a)
{
	map_remove(&r->answers, &a->node);
	avro_schema_free(a->avro);
	protobuf_schema_free(a->protobuf);
	json_schema_free(a->json_schema);
	json_decref(a->json);
	free(a->subject);
	free(a->key);
	free(a);
}

void schemas_forget_failures(struct schemas *r)
{
	struct answer *a;

	MAP_FOREACH (&r->answers, a, struct answer, node) {
		if (a->rc < 0)
			answer_free(r, a);
	}
	http_session_forget_outage(r->http);
}

size_t schemas_cached_count(const struct schemas *r)
{
	return r->answers.count;
}

void schemas_free(struct schemas *r)
{
	struct answer *a;

	if (!r)
		return;
	MAP_FOREACH (&r->answers, a, struct answer, node)
		answer_free(r, a);
	map_fini(&r->answers);
	http_session_free(r->http);
	free(r);
}

void schemas_on_register(struct schemas *r, void (*added)(void *ctx, const struct schema *schema),
			 void *ctx)
{
	r->added = added;
	r->added_ctx = ctx;
}

struct http_session *schemas_http(struct schemas *r)
{
	return r->http;
}

/* What a registry responds with. Source: Confluent's API reference. */
static const struct {
	const char *method, *path;
	json_type type;
	const char *member; /* of an object; NULL: any */
} response_forms[] = {
	{"GET", "/subjects", JSON_ARRAY, NULL},
	{"GET", "/subjects/*/versions", JSON_ARRAY, NULL},
	{"GET", "/subjects/*/versions/*", JSON_OBJECT, "schema"},
	{"GET", "/schemas/ids/*/versions", JSON_ARRAY, NULL},
	{"GET", "/config", JSON_OBJECT, "compatibilityLevel"},
	{"PUT", "/config", JSON_OBJECT, "compatibility"},
	{"PUT", "/config/*", JSON_OBJECT, "compatibility"},
	{"DELETE", "/subjects/*", JSON_ARRAY, NULL},
	{"DELETE", "/subjects/*/versions/*", JSON_INTEGER, NULL},
	{"POST", "/compatibility/subjects/*/versions", JSON_OBJECT, "is_compatible"},
	{"POST", "/compatibility/subjects/*/versions/*", JSON_OBJECT, "is_compatible"},
};

static bool response_has_form(const char *method, const char *route, const json_t *json)
{
	for (size_t i = 0; i < ARRAY_LEN(response_forms); i++) {
		const char *member = response_forms[i].member;

		if (strcmp(method, response_forms[i].method) == 0 &&
		    fnmatch(response_forms[i].path, route, FNM_PATHNAME) == 0)
			return json && json_typeof(json) == response_forms[i].type &&
			       (!member || json_object_get(json, member));
	}
	return true;
}

int schemas_call(struct schemas *r, const char *method, const char *path, const json_t *body,
		 json_t **out, struct err *err)
{
	char *route = xasprintf("%.*s", (int)strcspn(path, "?"), path);
	int rc = http_session_call(r->http, method, path, body, out, err);

	if (rc == 0 && !response_has_form(method, route, *out)) {
		rc = err_set(
			err, E_MALFORMED,
			"schema registry: the response to %s %s is not a registry's: is this the "
			"address of a gateway or a login page?",
			method, route);
		json_decref(*out);
		*out = NULL;
	}
	free(route);
	return rc;
}

/* ---- Cached lookups ----------------------------------------------------------------------- */

static struct answer *answer_find(struct schemas *r, const char *key)
{
	struct map_node *node = map_get(&r->answers, key, strlen(key));

	return node ? CONTAINER_OF(node, struct answer, node) : NULL;
}

/* Takes `key`. */
static struct answer *answer_keep(struct schemas *r, char *key)
{
	struct answer *a = xcalloc(1, sizeof(*a));

	a->key = key;
	map_put(&r->answers, &a->node, key, strlen(key));
	return a;
}

static int answer_give(struct answer *a, const struct schema **out, struct err *err)
{
	if (a->rc < 0)
		return err_set(err, a->rc, "%s", a->why.text);
	*out = &a->schema;
	return 0;
}

/* Whether an error is permanent, and therefore cached. */
static bool answer_lasts(int rc)
{
	return rc == E_NOT_FOUND || rc == E_INVALID || rc == E_AUTH || rc == E_MALFORMED ||
	       rc == -EPROTO;
}

/* The name of the first rule that a client applies in `mode`, "WRITE" or "READ", and whose type
 * begins with `type_prefix`; else NULL.
 * Source: Confluent's AbstractKafkaSchemaSerDe.executeRules(). */
static const char *rule_find(const json_t *response, const char *mode, const char *type_prefix)
{
	static const char *const phases[] = {"domainRules", "encodingRules"};
	const json_t *set = json_object_get(response, "ruleSet");
	const char *place = json_string_value(json_object_get(set, "enableAt"));

	if (place && strcmp(place, "ALL") != 0 && strcmp(place, "CLIENT") != 0)
		return NULL;
	for (size_t phase = 0; phase < ARRAY_LEN(phases); phase++) {
		const json_t *rules = json_object_get(set, phases[phase]);

		for (size_t i = 0; i < json_array_size(rules); i++) {
			const json_t *rule = json_array_get(rules, i);
			const char *name = json_string_value(json_object_get(rule, "name"));
			const char *modes = json_string_value(json_object_get(rule, "mode"));
			const char *type = json_string_value(json_object_get(rule, "type"));

			if ((!modes || strstr(modes, mode)) &&
			    text_starts_with_nocase(type ? type : "", type_prefix) &&
			    !json_is_true(json_object_get(rule, "disabled")))
				return name ? name : "";
		}
	}
	return NULL;
}

/* The types that encrypt are ENCRYPT and ENCRYPT_PAYLOAD. */
static void schema_read_rules(struct schema *schema, const json_t *response)
{
	schema->write_rule = rule_find(response, "WRITE", "");
	schema->read_rule = rule_find(response, "READ", "");
	schema->encryption_rule = rule_find(response, "WRITE", "ENCRYPT");
}

int schema_check_encryption_rule(const struct schema *schema, struct err *err)
{
	if (!schema->encryption_rule)
		return 0;
	return err_set(err, E_INVALID,
		       "schema %d has the encryption rule '%s', which kavka cannot apply",
		       schema->id, schema->encryption_rule);
}

static const json_t *member_object(const json_t *json, const char *key)
{
	const json_t *member = json_object_get(json, key);

	return json_is_object(member) ? member : NULL;
}

/* Reads {"id":7,"version":1,"schemaType":"JSON","schema":"...","references":[]}. Takes `json`. */
static int answer_read(struct answer *a, json_t *json, struct err *err)
{
	const char *word = json_string_value(json_object_get(json, "schemaType"));
	const json_t *id = json_object_get(json, "id");
	const json_t *references = json_object_get(json, "references");

	a->json = json;
	a->schema.text = json_string_value(json_object_get(json, "schema"));
	a->schema.kind = word ? schema_kind_of(word) : SCHEMA_AVRO;
	a->schema.references = json_array_size(references) > 0 ? references : NULL;
	a->schema.version = (int)json_integer_value(json_object_get(json, "version"));
	a->schema.metadata = member_object(json, "metadata");
	a->schema.rule_set = member_object(json, "ruleSet");
	a->schema.guid = json_string_value(json_object_get(json, "guid"));
	schema_read_rules(&a->schema, json);
	if (json_is_integer(id))
		a->schema.id = (int32_t)json_integer_value(id);
	if (!a->schema.text)
		return err_set(err, E_MALFORMED,
			       "schema registry: a response has no \"schema\": is it a registry?");
	if (a->schema.kind == SCHEMA_KIND_COUNT)
		return err_set(err, E_INVALID, "schema %d has the unknown type %s", a->schema.id,
			       word);
	return 0;
}

/* Fetches one schema unless it is cached, and caches the result. Takes `key`. */
static int schemas_get(struct schemas *r, char *key, const char *path, int32_t id,
		       const char *subject, const struct schema **out, struct err *err)
{
	struct answer *a = answer_find(r, key);
	struct err why = {0};
	json_t *json;
	int rc;

	if (a) {
		free(key);
		return answer_give(a, out, err);
	}
	rc = http_session_call(r->http, "GET", path, NULL, &json, &why);
	if (rc < 0 && !answer_lasts(rc)) {
		free(key);
		return err_set(err, rc, "%s", why.text);
	}
	a = answer_keep(r, key);
	a->subject = subject ? xstrdup(subject) : NULL;
	a->schema = (struct schema){.id = id, .subject = a->subject};
	if (rc == 0)
		rc = answer_read(a, json, &why);
	a->rc = rc == E_MALFORMED ? -EPROTO : rc;
	a->why = why;
	return answer_give(a, out, err);
}

int schema_context_len(const char *subject)
{
	const char *end =
		subject && strncmp(subject, ":.", 2) == 0 ? strchr(subject + 2, ':') : NULL;

	return end ? (int)(end + 1 - subject) : 0;
}

static int schemas_id(struct schemas *r, int32_t id, const char *subject, const struct schema **out,
		      struct err *err)
{
	struct out path;
	int rc;

	out_init(&path, SIZE_MAX / 2);
	out_printf(&path, "/schemas/ids/%d%s", id, subject ? "?subject=" : "");
	http_escape(&path, subject ? subject : "");
	out_byte(&path, '\0');
	rc = schemas_get(r, xstrdup((const char *)path.data), (const char *)path.data, id, NULL,
			 out, err);
	out_fini(&path);
	return rc;
}

int schemas_by_id(struct schemas *r, int32_t id, const char *subject, const struct schema **out,
		  struct err *err)
{
	int rc = schemas_id(r, id, subject, out, err);

	/* Confluent's registry falls back to the default context; another may not. */
	if (rc != E_NOT_FOUND || !subject || schema_context_len(subject) > 0)
		return rc;
	if (err)
		*err = (struct err){0};
	return schemas_id(r, id, NULL, out, err);
}

int schemas_by_guid(struct schemas *r, const char *guid, const struct schema **out, struct err *err)
{
	char path[64];
	int rc;

	snprintf(path, sizeof(path), "/schemas/guids/%s", guid);
	rc = schemas_get(r, xasprintf("guid/%s", guid), path, -1, NULL, out, err);
	/* A registry without this route may respond like a proxy, but not for an unused id. */
	if (rc == -EPROTO && schemas_id(r, INT32_MAX, NULL, out, NULL) == E_NOT_FOUND)
		return err_set(err, E_MALFORMED, "the schema registry does not support GUIDs");
	return rc;
}

int schemas_by_frame(struct schemas *r, struct slice *bytes, const char *subject,
		     char name[SCHEMA_FRAME_NAME_MAX], const struct schema **out, struct err *err)
{
	const uint8_t *id = bytes->data + 1;
	size_t size;

	if (bytes->len == 0)
		return err_set(err, E_MALFORMED, "is empty, so it has no schema id");
	if (bytes->data[0] != FRAME_ID && bytes->data[0] != FRAME_GUID)
		return err_set(err, E_MALFORMED,
			       "begins with 0x%02x, not with 0 and a schema id: "
			       "was it written with a schema registry?",
			       bytes->data[0]);
	size = bytes->data[0] == FRAME_ID ? ID_SIZE : GUID_SIZE;
	if (bytes->len < 1 + size)
		return err_set(err, E_MALFORMED, "ends within the schema id");
	*bytes = (struct slice){.data = id + size, .len = bytes->len - 1 - size};
	if (size == ID_SIZE) {
		snprintf(name, SCHEMA_FRAME_NAME_MAX, "%d", (int32_t)be32(id));
		return schemas_by_id(r, (int32_t)be32(id), subject, out, err);
	}
	return schemas_by_guid(r, rfc_uuid_format(id, name), out, err);
}

bool schema_has_frame(struct slice bytes)
{
	if (bytes.len > GUID_SIZE && bytes.data[0] == FRAME_GUID)
		return true;
	return bytes.len > ID_SIZE && bytes.data[0] == FRAME_ID &&
	       (int32_t)be32(bytes.data + 1) > 0;
}

int32_t schema_skip_frame(struct slice *bytes)
{
	const uint8_t *frame = bytes->data;
	size_t len = 1 + (frame[0] == FRAME_ID ? ID_SIZE : GUID_SIZE);

	*bytes = (struct slice){.data = frame + len, .len = bytes->len - len};
	return frame[0] == FRAME_ID ? (int32_t)be32(frame + 1) : -1;
}

void schema_write_frame(const struct schema *schema, struct out *out)
{
	uint8_t frame[1 + ID_SIZE] = {FRAME_ID};

	put_be32(frame + 1, (uint32_t)schema->id);
	out_bytes(out, frame, sizeof(frame));
}

/* `query` is "", or "?deleted=true" to include soft-deleted versions. */
static int schemas_version(struct schemas *r, const char *subject, const char *version,
			   const char *query, const struct schema **out, struct err *err)
{
	struct out path;
	int rc;

	out_init(&path, SIZE_MAX / 2);
	out_text(&path, "/subjects/");
	http_escape(&path, subject);
	out_text(&path, "/versions/");
	http_escape(&path, version);
	out_text(&path, query);
	out_byte(&path, '\0');
	rc = schemas_get(r, xasprintf("%s/%s%s", subject, version, query), (const char *)path.data,
			 -1, subject, out, err);
	out_fini(&path);
	return rc;
}

int schemas_by_subject(struct schemas *r, const char *subject, const char *version,
		       const struct schema **out, struct err *err)
{
	return schemas_version(r, subject, version, "", out, err);
}

int schemas_by_version(struct schemas *r, const char *subject, int version,
		       const struct schema **out, struct err *err)
{
	char number[24];

	snprintf(number, sizeof(number), "%d", version);
	return schemas_version(r, subject, number, "?deleted=true", out, err);
}

/* An unqualified subject is in the context of the referring schema. */
int schemas_by_reference(struct schemas *r, const struct schema *referrer, const json_t *item,
			 const struct schema **out, struct err *err)
{
	const struct answer *a = CONTAINER_OF(referrer, struct answer, schema);
	/* The registry's response has the qualified subject. */
	const char *answered = json_string_value(json_object_get(a->json, "subject"));
	const char *parent = answered ? answered : referrer->subject;
	const char *subject = json_string_value(json_object_get(item, "subject"));
	const int version = (int)json_integer_value(json_object_get(item, "version"));

	if (!subject)
		return err_set(err, E_INVALID, "a reference names no subject");

	const int context_len = schema_context_len(subject) ? 0 : schema_context_len(parent);
	char *qualified = xasprintf("%.*s%s", context_len, context_len ? parent : "", subject);
	int rc = schemas_by_version(r, qualified, version, out, err);

	if (rc < 0)
		err_add(err, rc, "its reference %s version %d", qualified, version);
	free(qualified);
	return rc;
}

/* ---- Registering -------------------------------------------------------------------------- */

json_t *schema_request_body(enum schema_kind kind, const char *text, const json_t *references)
{
	json_t *body = json_object();

	json_object_set_new(body, "schema", json_string(text));
	if (kind != SCHEMA_AVRO)
		json_object_set_new(body, "schemaType", json_string(kind_words[kind]));
	if (references)
		json_object_set(body, "references", (json_t *)references);
	return body;
}

/* POSTs to /subjects/SUBJECT (look up) or /subjects/SUBJECT/versions (register), and gives the
 * response, which has an id. */
static int register_post(struct schemas *r, const char *subject, const char *rest,
			 const json_t *body, json_t **out, struct err *err)
{
	struct out path;
	int rc;

	out_init(&path, SIZE_MAX / 2);
	out_text(&path, "/subjects/");
	http_escape(&path, subject);
	out_text(&path, rest);
	out_byte(&path, '\0');
	rc = http_session_call(r->http, "POST", (const char *)path.data, body, out, err);
	out_fini(&path);
	if (rc < 0 || json_is_integer(json_object_get(*out, "id")))
		return rc;
	json_decref(*out);
	return err_set(err, E_MALFORMED, "schema registry: no \"id\" for a schema of %s", subject);
}

/* A lookup that fails in the default context is tried in the others. An id from there means another
 * schema in the default context. */
static bool lookup_left_context(const struct schemas *r, const char *subject,
				const json_t *response)
{
	const char *found = json_string_value(json_object_get(response, "subject"));

	return !r->is_in_context && schema_context_len(found) > 0 && strcmp(found, subject) != 0;
}

int schemas_look_up_body(struct schemas *r, const char *subject, const json_t *body,
			 bool with_deleted, json_t **out, struct err *err)
{
	int rc = register_post(r, subject, with_deleted ? "?deleted=true" : "", body, out, err);

	if (rc < 0 || !lookup_left_context(r, subject, *out))
		return rc;
	json_decref(*out);
	return err_set(err, E_NOT_FOUND, "only another context has the schema");
}

enum text_use { TEXT_DRAFT, TEXT_LOOK_UP, TEXT_LOOK_UP_OWN, TEXT_REGISTER };

static int schemas_by_text(struct schemas *r, const char *subject, enum schema_kind kind,
			   const char *text, const json_t *references, enum text_use use,
			   const struct schema **out, struct err *err)
{
	struct answer *a;
	json_t *body, *json;
	bool may_register = use == TEXT_REGISTER, is_new;
	char *key, *listed;
	int rc = 0;

	if (!utf8_is_valid(str_of(subject)))
		return err_set(err, E_INVALID, "the subject is not valid UTF-8");
	if (!utf8_is_valid(str_of(text)))
		return err_set(err, E_INVALID, "the schema is not valid UTF-8 at byte %zu",
			       utf8_valid_len(str_of(text)));
	/* A draft must not be taken for the registered schema later. */
	listed = references ? json_dumps(references, JSON_COMPACT) : NULL;
	key = xasprintf("%s%s\n%s%s", use == TEXT_DRAFT ? "\n" : "", subject, listed ? listed : "",
			text);
	free(listed);
	a = answer_find(r, key);
	if (a) {
		free(key);
		return answer_give(a, out, err);
	}
	body = schema_request_body(kind, text, references);
	if (use == TEXT_DRAFT)
		json = json_object();
	else if (use == TEXT_LOOK_UP)
		rc = register_post(r, subject, "", body, &json, err);
	else
		rc = schemas_look_up_body(r, subject, body, false, &json, err);
	is_new = rc == E_NOT_FOUND && may_register;
	if (is_new) {
		if (err)
			*err = (struct err){0};
		rc = register_post(r, subject, "/versions", body, &json, err);
	}
	json_decref(body);
	if (rc < 0) {
		free(key);
		return rc == E_INVALID ? err_add(err, rc, "subject %s", subject) : rc;
	}
	a = answer_keep(r, key);
	a->json = json_pack("[s,s,o]", text, subject, json);
	a->schema = (struct schema){
		.id = (int32_t)json_integer_value(json_object_get(json, "id")),
		.kind = kind,
		.version = (int)json_integer_value(json_object_get(json, "version")),
		.guid = json_string_value(json_object_get(json, "guid")),
		.text = json_string_value(json_array_get(a->json, 0)),
		.subject = json_string_value(json_array_get(a->json, 1)),
	};
	schema_read_rules(&a->schema, json);
	if (references) {
		a->schema.references = json_deep_copy(references);
		json_array_append_new(a->json, (json_t *)a->schema.references);
	}
	if (is_new && r->added)
		r->added(r->added_ctx, &a->schema);
	return answer_give(a, out, err);
}

int schemas_register(struct schemas *r, const char *subject, enum schema_kind kind,
		     const char *text, const json_t *references, const struct schema **out,
		     struct err *err)
{
	return schemas_by_text(r, subject, kind, text, references, TEXT_REGISTER, out, err);
}

int schemas_look_up(struct schemas *r, const char *subject, enum schema_kind kind, const char *text,
		    const json_t *references, const struct schema **out, struct err *err)
{
	return schemas_by_text(r, subject, kind, text, references, TEXT_LOOK_UP, out, err);
}

int schemas_prepare(struct schemas *r, const char *subject, enum schema_kind kind, const char *text,
		    const json_t *references, const struct schema **out, struct err *err)
{
	int rc = schemas_by_text(r, subject, kind, text, references, TEXT_LOOK_UP_OWN, out, err);

	if (rc != E_NOT_FOUND)
		return rc;
	if (err)
		*err = (struct err){0};
	return schemas_draft(r, subject, kind, text, references, out, err);
}

int schemas_draft(struct schemas *r, const char *subject, enum schema_kind kind, const char *text,
		  const json_t *references, const struct schema **out, struct err *err)
{
	return schemas_by_text(r, subject, kind, text, references, TEXT_DRAFT, out, err);
}

int schemas_version_of(struct schemas *r, const struct schema *schema)
{
	int version = schema->version;
	json_t *body, *json;

	if (version > 0)
		return version;
	body = schema_request_body(schema->kind, schema->text, schema->references);
	if (register_post(r, schema->subject, "", body, &json, NULL) == 0) {
		version = (int)json_integer_value(json_object_get(json, "version"));
		json_decref(json);
	}
	json_decref(body);
	return version;
}

/* ---- Parsing with references -------------------------------------------------------------- */

/* The state of resolving references. It builds one of the three schemas, or else the hash. */
struct referring {
	struct schemas *schemas;
	struct avro_schema *avro;
	struct protobuf_schema *protobuf;
	struct json_schema *json_schema;
	uint64_t hash; /* FNV-1a */
	json_t *seen;  /* object: the names of the references so far */
};

/* `name`: of the reference; NULL for the schema itself. */
static int refer_add(struct referring *w, const char *name, const struct schema *schema,
		     struct err *err)
{
	if (w->avro)
		return avro_schema_add(w->avro, str_of(schema->text), err);
	if (w->json_schema)
		return json_schema_add(w->json_schema, name, schema->text, err);
	if (w->protobuf)
		return protobuf_schema_add(w->protobuf, name, schema->text, err);
	for (const char *c = schema->text; *c; c++)
		w->hash = (w->hash ^ (uint8_t)*c) * FNV64_PRIME;
	return 0;
}

static int refer_all(struct referring *w, const struct schema *schema, struct err *err);

/* Among references with the same name the first wins, even if a later one has another version.
 * Source: Confluent's AbstractSchemaProvider.resolveReferences(). */
static int refer_one(struct referring *w, const struct schema *referrer, const json_t *item,
		     struct err *err)
{
	const char *name = json_string_value(json_object_get(item, "name"));
	const struct schema *schema;

	if (name && json_object_get(w->seen, name))
		return 0;

	int rc = schemas_by_reference(w->schemas, referrer, item, &schema, err);

	if (rc < 0)
		return rc;

	const int version = (int)json_integer_value(json_object_get(item, "version"));
	char *key = name ? xstrdup(name) : xasprintf("%s/%d", schema->subject, version);
	const bool was_seen = json_object_get(w->seen, key);

	json_object_set_new(w->seen, key, json_true());
	free(key);
	if (was_seen)
		return 0;
	if (json_object_size(w->seen) > SCHEMAS_REFERENCES_MAX)
		return err_set(err, E_INVALID, "more than %d references", SCHEMAS_REFERENCES_MAX);
	rc = refer_all(w, schema, err);
	if (rc == 0)
		rc = refer_add(w, name, schema, err);
	return rc < 0 ? err_add(err, rc, "its reference %s version %d", schema->subject, version)
		      : 0;
}

/* Adds a schema's references depth first, each once. */
static int refer_all(struct referring *w, const struct schema *schema, struct err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < json_array_size(schema->references); i++)
		rc = refer_one(w, schema, json_array_get(schema->references, i), err);
	return rc;
}

static int refer(struct referring *w, const struct schema *schema, struct err *err)
{
	int rc;

	w->seen = json_object();
	rc = refer_all(w, schema, err);
	if (rc == 0)
		rc = refer_add(w, NULL, schema, err);
	json_decref(w->seen);
	return rc;
}

int schemas_avro(struct schemas *r, const struct schema *schema, const struct avro_schema **out,
		 struct err *err)
{
	struct answer *a = CONTAINER_OF(schema, struct answer, schema);
	struct referring w = {.schemas = r};
	int rc;

	if (!a->avro) {
		w.avro = avro_schema_new();
		rc = refer(&w, schema, err);
		if (rc < 0) {
			avro_schema_free(w.avro);
			return rc;
		}
		a->avro = w.avro;
	}
	*out = a->avro;
	return 0;
}

int schemas_protobuf(struct schemas *r, const struct schema *schema,
		     const struct protobuf_schema **out, struct err *err)
{
	struct answer *a = CONTAINER_OF(schema, struct answer, schema);
	struct referring w = {.schemas = r};
	int rc;

	if (!a->protobuf) {
		w.protobuf = protobuf_schema_new();
		rc = refer(&w, schema, err);
		if (rc < 0) {
			protobuf_schema_free(w.protobuf);
			return rc;
		}
		protobuf_schema_link(w.protobuf);
		a->protobuf = w.protobuf;
	}
	*out = a->protobuf;
	return 0;
}

int schemas_json(struct schemas *r, const struct schema *schema, const struct json_schema **out,
		 struct err *err)
{
	struct answer *a = CONTAINER_OF(schema, struct answer, schema);
	struct referring w = {.schemas = r};
	int rc;

	if (!a->json_schema) {
		w.json_schema = json_schema_new();
		rc = refer(&w, schema, err);
		if (rc < 0) {
			json_schema_free(w.json_schema);
			return rc;
		}
		a->json_schema = w.json_schema;
	}
	*out = a->json_schema;
	return 0;
}

const char *schemas_subject_of(struct schemas *r, const struct schema *schema)
{
	struct answer *a = CONTAINER_OF(schema, struct answer, schema);
	char path[64];
	json_t *json;

	if (schema->subject)
		return schema->subject;
	if (!a->found_subject) {
		snprintf(path, sizeof(path), "/schemas/ids/%d/versions", schema->id);
		a->found_subject = "";
		if (schema->id >= 0 && schemas_call(r, "GET", path, NULL, &json, NULL) == 0) {
			const json_t *first = json_array_get(json, 0);

			json_object_set_new(a->json, "kavka.versions", json);
			a->found_subject = json_string_value(json_object_get(first, "subject"));
		}
	}
	return a->found_subject && *a->found_subject ? a->found_subject : NULL;
}

/* ---- Fingerprints ------------------------------------------------------------------------- */

int schemas_fingerprint(struct schemas *r, const struct schema *schema, struct str *out,
			struct err *err)
{
	struct answer *a = CONTAINER_OF(schema, struct answer, schema);

	if (!a->fingerprint[0]) {
		struct referring w = {.schemas = r, .hash = FNV64_OFFSET_BASIS};
		/* A reader of JSON needs no references, and may not be authorized to fetch them. */
		int rc = schema->kind == SCHEMA_JSON ? refer_add(&w, NULL, schema, err)
						     : refer(&w, schema, err);

		if (rc < 0)
			return rc;
		snprintf(a->fingerprint, sizeof(a->fingerprint), "%016" PRIx64, w.hash);
	}
	*out = (struct str){a->fingerprint, FINGERPRINT_LEN};
	return 0;
}

/* Sets *out if the candidate has the fingerprint. */
static int fingerprint_match(struct schemas *r, struct str fingerprint,
			     const struct schema *candidate, const struct schema **out,
			     struct err *err)
{
	struct str actual;
	int rc = schemas_fingerprint(r, candidate, &actual, err);

	if (rc == 0 && str_eq(actual, fingerprint))
		*out = candidate;
	return rc;
}

static int fingerprint_search(struct schemas *r, struct str fingerprint, const char *subject,
			      const struct schema **out, struct err *err)
{
	json_t *versions;
	struct out path;
	int rc;

	out_init(&path, SIZE_MAX / 2);
	out_text(&path, "/subjects/");
	http_escape(&path, subject);
	out_text(&path, "/versions");
	out_byte(&path, '\0');
	rc = schemas_call(r, "GET", (const char *)path.data, NULL, &versions, err);
	out_fini(&path);
	if (rc < 0)
		return rc;
	for (size_t i = json_array_size(versions); rc == 0 && !*out && i > 0; i--) {
		const struct schema *candidate;
		char version[24];

		snprintf(version, sizeof(version), "%lld",
			 (long long)json_integer_value(json_array_get(versions, i - 1)));
		rc = schemas_by_subject(r, subject, version, &candidate, err);
		if (rc == 0)
			rc = fingerprint_match(r, fingerprint, candidate, out, err);
	}
	json_decref(versions);
	return rc;
}

int schemas_by_fingerprint(struct schemas *r, struct str fingerprint, int32_t id,
			   const char *subject, bool requires_subject, const struct schema **out,
			   struct err *err)
{
	const struct schema *candidate;
	struct err why = {0};
	int rc;

	*out = NULL;
	rc = fingerprint_search(r, fingerprint, subject, out, &why);
	if (rc == 0 && !*out && requires_subject)
		return 0;
	if (id > 0 && (rc == 0 || answer_lasts(rc))) {
		rc = schemas_by_id(r, id, subject, &candidate, &why);
		if (rc == 0)
			rc = fingerprint_match(r, fingerprint, candidate, out, &why);
	}
	return rc == 0 || answer_lasts(rc) ? 0 : err_set(err, rc, "%s", why.text);
}
