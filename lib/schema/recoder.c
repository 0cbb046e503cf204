#include "schema/recoder.h"

#include "base/mem.h"
#include "json/write.h"
#include "schema/config.h"
#include "schema/given_numbers.h"
#include "schema/json_validate.h"
#include "schema/projection.h"
#include "schema/record_id.h"
#include "schema/serde_int.h"
#include "schema/subject_transfer.h"
#include "wire/batch.h"

#include <string.h>

#define SUBJECT_LEN_MAX 300 /* a topic's name and a suffix */

/* What is known of one source schema on its way to one subject. */
struct route {
	struct map_node node;
	struct route_key {
		const struct schema *source; /* NULL: the records have none */
		char subject[SUBJECT_LEN_MAX];
	} key;
	bool is_inspected;
	const struct schema *latest;    /* of the subject; NULL: it did not exist */
	const struct schema *same;      /* the source's schema in that subject, once it is known */
	const struct schema *projected; /* the last that an edit has fitted */
	bool lacks_same;
	bool is_long_checked, is_confirmed;
};

/* A key or value, split at its schema id. */
struct framed {
	const struct schema *schema; /* NULL: it has none */
	bool has_guid;
	char name[SCHEMA_FRAME_NAME_MAX]; /* the id or GUID */
	struct slice indexes;             /* what follows the id in a header */
	struct slice payload;
	struct route *route;
};

struct recoder {
	struct recoder_options options;
	struct schemas *source, *target; /* either may be NULL; `target` is another registry */
	struct schemas *writing;
	struct subject_transfer *transfer; /* from `source` to `writing`; NULL until it is needed */
	bool has_target_url;
	struct arena arena, scratch;
	struct map routes;
	struct out bytes, quoted, schema_text;
	struct given_numbers numbers;
	bool has_numbers;                  /* those of the current original */
	const struct given_numbers *given; /* for the text being serialized: `numbers`, or NULL */
};

/* ---- Set-up ---------------------------------------------------------------------------------- */

static void recoder_registered(void *ctx, const struct schema *schema)
{
	struct recoder *r = ctx;

	r->options.note(r->options.ctx,
			arena_printf(&r->arena, "registered schema %d for subject %s", schema->id,
				     schema->subject));
}

static int recoder_connect(struct recoder *r, struct err *err)
{
	const struct recoder_options *o = &r->options;
	const struct registry_args target_args = {.timeout_ms = o->args->timeout_ms};
	struct http_config source = {0}, target;
	int rc = 0;

	if (config_names_registry(o->args, &o->source, NULL, &r->arena)) {
		rc = config_read(&source, o->args, &o->source, NULL, &r->arena, err);
		if (rc == 0)
			rc = schemas_new(&r->source, &source, err);
	}
	/* $KAVKA_REGISTRY_URL says nothing of the target. */
	r->has_target_url =
		o->target && o->target->setting(o->target->ctx, "schema.registry.url", &r->arena);
	if (rc < 0 || !r->has_target_url)
		return rc;
	rc = config_read(&target, &target_args, o->target, NULL, &r->arena, err);
	if (rc < 0 || (r->source && http_urls_overlap(source.urls, target.urls)))
		return rc;
	return schemas_new(&r->target, &target, err);
}

int recoder_new(struct recoder **out, const struct recoder_options *options, struct err *err)
{
	struct recoder *r = xcalloc(1, sizeof(*r));

	r->options = *options;
	arena_init(&r->arena);
	arena_init(&r->scratch);
	out_init(&r->bytes, SERDE_BYTES_MAX);
	out_init(&r->quoted, SERDE_BYTES_MAX);
	out_init(&r->schema_text, SERDE_BYTES_MAX);

	int rc = options->args->ignores_registry ? 0 : recoder_connect(r, err);

	r->writing = r->target ? r->target : r->source;
	if (r->source)
		schemas_on_register(r->source, recoder_registered, r);
	if (r->target)
		schemas_on_register(r->target, recoder_registered, r);
	if (rc < 0 || (!r->writing && !options->decoder)) {
		recoder_free(r);
		r = NULL;
	}
	*out = r;
	return rc;
}

void recoder_free(struct recoder *r)
{
	if (!r)
		return;
	subject_transfer_free(r->transfer);
	schemas_free(r->source);
	schemas_free(r->target);
	map_fini(&r->routes);
	given_numbers_fini(&r->numbers);
	out_fini(&r->bytes);
	out_fini(&r->quoted);
	out_fini(&r->schema_text);
	arena_fini(&r->scratch);
	arena_fini(&r->arena);
	free(r);
}

bool recoder_has_two_registries(const struct recoder *r)
{
	return r && r->source && r->target;
}

bool recoder_knows_both_sides(const struct recoder *r)
{
	return r && r->source && r->has_target_url;
}

void recoder_keep_ids(struct recoder *r)
{
	r->writing = r->source;
}

/* ---- Registries ------------------------------------------------------------------------------ */

/* Keeps a malformed response from being blamed on the record, and lets a retry ask again.
 * `subject` is NULL if the error names it. */
static int registry_error(struct recoder *r, int rc, const char *subject, struct err *err)
{
	if (r->source)
		schemas_forget_failures(r->source);
	if (r->target)
		schemas_forget_failures(r->target);
	err->code = rc == E_MALFORMED ? -EPROTO : rc;
	return subject ? err_add(err, err->code, "subject %s", subject) : err->code;
}

static struct subject_transfer *recoder_transfer(struct recoder *r)
{
	const struct subject_transfer_options options = {.source = r->source,
							 .target = r->writing,
							 .is_dry = r->options.is_dry,
							 .note = r->options.note,
							 .ctx = r->options.ctx};

	if (!r->transfer)
		r->transfer = subject_transfer_new(&options);
	return r->transfer;
}

/* A draft has the source's references. */
static struct schemas *registry_of(const struct recoder *r, const struct schema *schema)
{
	return schema->id == 0 ? r->source : r->writing;
}

/* Below, a `text` is a projection of the route's source schema; NULL is that schema itself. An Avro
 * projection defines all of its types. */
static bool route_needs_references(const struct route *route, const char *text)
{
	return !text || route->key.source->kind != SCHEMA_AVRO;
}

static int route_draft(struct recoder *r, const struct route *route, const char *text,
		       const struct schema **out, struct err *err)
{
	const struct schema *source = route->key.source;
	int rc = schema_check_encryption_rule(source, err);

	if (rc == 0)
		rc = schemas_draft(
			r->source, route->key.subject, source->kind, text ? text : source->text,
			route_needs_references(route, text) ? source->references : NULL, out, err);
	return rc < 0 ? registry_error(r, rc, route->key.subject, err) : 0;
}

/* Finds the schema in the route's subject. If that lacks it: E_NOT_FOUND, unless it `registers`. */
static int route_find(struct recoder *r, const struct route *route, const char *text,
		      bool registers, const struct schema **out, struct err *err)
{
	const struct schema *source = route->key.source;
	json_t *references = NULL;
	int rc = schema_check_encryption_rule(source, err);

	if (rc == 0 && route_needs_references(route, text))
		rc = subject_transfer_references(recoder_transfer(r), source, registers,
						 &references, err);
	if (rc == 0)
		rc = (registers ? schemas_register : schemas_look_up)(
			r->writing, route->key.subject, source->kind, text ? text : source->text,
			references, out, err);
	json_decref(references);
	return rc < 0 ? registry_error(r, rc, route->key.subject, err) : 0;
}

/* A dry run gives a draft, if the subject would accept it. */
static int route_register(struct recoder *r, const struct route *route, const char *text,
			  const struct schema **out, struct err *err)
{
	struct transferred unused;

	if (!r->options.is_dry)
		return route_find(r, route, text, true, out, err);

	int rc = route_draft(r, route, text, out, err);

	if (rc < 0)
		return rc;
	rc = subject_transfer_schema(recoder_transfer(r), route->key.subject, *out, &unused, err);
	return rc < 0 ? registry_error(r, rc, route->key.subject, err) : 0;
}

/* A user who may not read the subject can still copy what needs no new schema. */
static int route_inspect(struct recoder *r, struct route *route, struct err *err)
{
	if (route->is_inspected || !r->writing)
		return 0;

	struct err why = {0};
	int rc = schemas_by_subject(r->writing, route->key.subject, "latest", &route->latest, &why);

	route->is_inspected = rc == 0 || rc == E_NOT_FOUND || rc == E_AUTH;
	if (route->is_inspected)
		return 0;
	*err = why;
	return registry_error(r, rc, route->key.subject, err);
}

/* ---- The original ---------------------------------------------------------------------------- */

static struct slice original_bytes(const struct recoding *what)
{
	return what->part == SERDE_KEY ? what->original->key : what->original->value;
}

/* Returns the length. It runs for each record, where snprintf() would be noticed. */
static size_t subject_format(char subject[SUBJECT_LEN_MAX], struct str topic, enum serde_part part)
{
	const struct str suffix = part == SERDE_KEY ? STR_LIT("-key") : STR_LIT("-value");
	const size_t len = MIN(topic.len, SUBJECT_LEN_MAX - suffix.len - 1);

	memcpy(subject, topic.data, len);
	memcpy(subject + len, suffix.data, suffix.len + 1);
	return len + suffix.len;
}

static struct route *route_of(struct recoder *r, const struct recoding *what,
			      const struct schema *source)
{
	struct route_key key = {.source = source};
	const size_t len = offsetof(struct route_key, subject) +
			   subject_format(key.subject, what->to, what->part);
	struct map_node *node = map_get(&r->routes, &key, len);

	if (node)
		return CONTAINER_OF(node, struct route, node);

	struct route *route = arena_zalloc(&r->arena, sizeof(*route));

	route->key = key;
	map_put(&r->routes, &route->node, &route->key, len);
	return route;
}

/* Whether the decoder has a format for the part that does not come from a registry. */
static bool decoder_is_local(const struct recoder *r, enum serde_part part)
{
	return serde_has(r->options.decoder, part) && !r->options.decoder->parts[part].is_framed;
}

/* A 64-bit integer from 2^24 on begins like a frame. So eight bytes count as framed only if the
 * source's subject has their schema, or a longer or shorter record has had it. 1, 0 or an error. */
static int framed_confirm_long(struct recoder *r, const struct framed *f, const char *subject,
			       struct err *err)
{
	struct route *route = f->route;
	const struct schema *found;
	struct err why = {0};

	if (route->is_long_checked)
		return route->is_confirmed;

	int rc = schemas_look_up(r->source, subject, f->schema->kind, f->schema->text,
				 f->schema->references, &found, &why);

	if (rc < 0 && rc != E_NOT_FOUND) {
		*err = why;
		return registry_error(r, rc, subject, err);
	}
	route->is_long_checked = true;
	route->is_confirmed = rc == 0;
	return rc == 0;
}

/* `is_decoded`: the original has been read with its schema id, which therefore is one. */
static int framed_parse(struct recoder *r, const struct recoding *what, bool is_decoded,
			struct framed *out, struct err *err)
{
	const struct slice header = record_id_header(what->original, what->part);
	const struct slice bytes = original_bytes(what);
	struct slice rest = header.data ? header : bytes;
	char subject[SUBJECT_LEN_MAX];
	const bool is_plain =
		decoder_is_local(r, what->part) && !r->options.decoder->parts[what->part].local;
	struct err why = {0};
	int rc = E_NOT_FOUND;

	*out = (struct framed){.has_guid = rest.len > 0 && rest.data[0] != 0};
	if (r->source && bytes.data && schema_has_frame(rest) && !is_plain) {
		subject_format(subject, what->from, what->part);
		rc = schemas_by_frame(r->source, &rest, subject, out->name, &out->schema, &why);
	}
	if (rc < 0 && rc != E_NOT_FOUND && rc != E_MALFORMED) {
		*err = why;
		return registry_error(r, rc, subject, err);
	}
	out->route = route_of(r, what, out->schema);
	out->indexes = header.data ? rest : SLICE_NULL;
	out->payload = header.data ? bytes : rest;
	if (header.data || bytes.len != sizeof(int64_t) || is_decoded)
		out->route->is_long_checked = out->route->is_confirmed = true;
	if (!out->schema)
		return 0;
	rc = framed_confirm_long(r, out, subject, err);
	if (rc == 0)
		*out = (struct framed){.route = route_of(r, what, NULL)};
	return MIN(rc, 0);
}

/* The full name of a Protobuf original's message; NULL for other kinds. */
static const char *framed_message(struct recoder *r, const struct framed *f)
{
	struct slice bytes = f->indexes.data ? f->indexes : f->payload;
	const struct protobuf_schema *protobuf;
	struct protobuf_indexes indexes;

	if (!f->schema || f->schema->kind != SCHEMA_PROTOBUF ||
	    schemas_protobuf(r->source, f->schema, &protobuf, NULL) < 0 ||
	    protobuf_indexes_read(&bytes, &indexes, NULL) < 0)
		return NULL;

	const struct protobuf_named *message =
		protobuf_schema_find(protobuf, indexes.at, indexes.count);

	return message ? message->name : NULL;
}

static int recoder_give(const struct recoder *r, struct slice *out, struct err *err)
{
	*out = (struct slice){.data = r->bytes.data ? r->bytes.data : (const uint8_t *)"",
			      .len = r->bytes.len};
	return r->bytes.failed ? err_set(err, E_MALFORMED, "is too large") : 0;
}

/* ---- Unchanged records ----------------------------------------------------------------------- */

int recoder_transfer_subject(struct recoder *r, const struct recoding *what, struct err *err)
{
	char source[SUBJECT_LEN_MAX], target[SUBJECT_LEN_MAX];

	subject_format(source, what->from, what->part);
	subject_format(target, what->to, what->part);
	if (r->options.may_edit || !r->source ||
	    (r->writing == r->source && strcmp(source, target) == 0))
		return 0;

	int rc = subject_transfer_subject(recoder_transfer(r),
					  (struct subject_names){source, target},
					  what->owns_subject, err);

	return rc < 0 ? registry_error(r, rc, target, err) : 0;
}

/* Sets route->same, with the whole subject of the source's schema. */
static int route_transfer(struct recoder *r, const struct recoding *what, struct route *route,
			  struct err *err)
{
	char source[SUBJECT_LEN_MAX];
	const struct subject_names names = {source, route->key.subject};
	struct transferred found;

	subject_format(source, what->from, what->part);

	int rc = subject_transfer_for_record(recoder_transfer(r), names, route->key.source, &found,
					     err);

	if (rc < 0)
		return registry_error(r, rc, NULL, err);

	const struct schema same = {.id = found.id, .guid = arena_strdup(&r->arena, found.guid)};

	route->same = arena_memdup(&r->arena, &same, sizeof(same));
	return 0;
}

/* A GUID is a hash of a schema with its metadata, its rules and the versions of its references, so
 * the target may have another. */
static bool framed_names(const struct framed *f, const struct schema *schema)
{
	if (f->has_guid)
		return schema->guid && strcasecmp(schema->guid, f->name) == 0;
	return schema->id == f->schema->id;
}

/* `is_whole`: the subject travels, and not only the original's schema. */
static int framed_translate(struct recoder *r, const struct recoding *what, const struct framed *f,
			    bool is_whole, struct slice *out, struct err *err)
{
	struct route *route = f->route;

	*out = original_bytes(what);
	if (!f->schema || r->writing == r->source)
		return 0;
	if (!route->same) {
		int rc = route_inspect(r, route, err);

		if (rc == 0)
			rc = is_whole ? route_transfer(r, what, route, err)
				      : route_register(r, route, NULL, &route->same, err);
		if (rc < 0)
			return rc;
		*what->owns_subject |= !route->latest;
	}
	if (framed_names(f, route->same))
		return 0;
	out_reset(&r->bytes);
	schema_write_frame(route->same, &r->bytes);
	out_bytes(&r->bytes, f->indexes.data, f->indexes.len);
	out_bytes(&r->bytes, f->payload.data, f->payload.len);
	return recoder_give(r, out, err);
}

int recoder_translate(struct recoder *r, const struct recoding *what, struct slice *out,
		      struct err *err)
{
	struct framed f;

	*out = original_bytes(what);
	if (r->writing == r->source || !record_id_is_present(what->original, what->part))
		return 0;

	int rc = framed_parse(r, what, false, &f, err);

	return rc < 0 ? rc : framed_translate(r, what, &f, true, out, err);
}

/* 1 if the subject can take the original's bytes, 0, or an error. */
static int route_accepts(struct recoder *r, const struct recoding *what, struct route *route,
			 struct err *err)
{
	struct err why = {0};
	int rc = route_inspect(r, route, err);

	if (rc < 0)
		return rc;
	if (*what->owns_subject && !r->options.may_edit)
		return 1;
	if (!route->key.source)
		return !route->latest;

	/* Another registry would refuse the whole schema after one that lacks a field. */
	const bool may_be_reduced =
		r->writing != r->source && route->key.source->kind == SCHEMA_AVRO;

	if (route->same || (!route->latest && !route->projected) ||
	    (*what->owns_subject && !may_be_reduced))
		return 1;
	if (route->lacks_same)
		return 0;
	rc = route_find(r, route, NULL, false, &route->same, &why);
	route->lacks_same = rc == E_NOT_FOUND;
	if (rc == 0 || route->lacks_same)
		return rc == 0;
	*err = why;
	return rc;
}

int recoder_has_subject(struct recoder *r, const struct recoding *what, struct err *err)
{
	struct route *route = route_of(r, what, NULL);
	const int rc = route_inspect(r, route, err);

	return rc < 0 ? rc : route->latest != NULL;
}

int recoder_conform(struct recoder *r, const struct recoding *what, struct slice *out,
		    struct err *err)
{
	const struct slice bytes = original_bytes(what);
	struct serde_text text = {.text = {(const char *)bytes.data, bytes.len}};
	struct serde *decoder = r->options.decoder;
	struct framed f;
	int rc = framed_parse(r, what, true, &f, err);

	if (rc == 0)
		rc = route_accepts(r, what, f.route, err);
	if (rc != 0)
		return rc < 0 ? rc : framed_translate(r, what, &f, !r->options.may_edit, out, err);
	if (serde_has(decoder, what->part))
		rc = serde_decode(decoder, what->part, what->from, what->original, &text, err);
	else if (record_id_is_present(what->original, what->part))
		return framed_translate(r, what, &f, false, out, err);
	return rc < 0 ? rc : recoder_serialize(r, what, text.text, false, out, err);
}

/* ---- Changed records ------------------------------------------------------------------------- */

/* The message of this name if the schema has it, else its first. */
static const struct protobuf_named *message_or_first(const struct protobuf_schema *schema,
						     const char *name)
{
	const struct protobuf_named *own = name ? protobuf_schema_own(schema, str_of(name)) : NULL;

	return own ? own : protobuf_schema_find(schema, (const int32_t[]){0}, 1);
}

/* Serializes into r->bytes, with a schema of the writing registry or a draft. */
static int recoder_write(struct recoder *r, const struct schema *schema, const char *message,
			 struct str json, struct err *err)
{
	const struct serde *decoder = r->options.decoder;
	struct schemas *registry = registry_of(r, schema);
	const struct protobuf_schema *protobuf = NULL;
	const struct json_schema *json_schema = NULL;
	const struct avro_schema *avro = NULL;
	int rc = schema_check_encryption_rule(schema, err);

	if (rc == 0 && schema->kind == SCHEMA_AVRO)
		rc = schemas_avro(registry, schema, &avro, err);
	else if (rc == 0 && schema->kind == SCHEMA_PROTOBUF)
		rc = schemas_protobuf(registry, schema, &protobuf, err);
	else if (rc == 0)
		rc = schemas_json(registry, schema, &json_schema, err);
	if (rc < 0)
		return registry_error(r, rc, schema->subject, err);
	out_reset(&r->bytes);
	schema_write_frame(schema, &r->bytes);
	if (avro)
		return avro_write_edited(avro, decoder ? decoder->decimals : AVRO_DECIMALS_CHECKED,
					 r->given, json, &r->bytes, err);
	if (protobuf) {
		const struct protobuf_named *type = message_or_first(protobuf, message);

		return protobuf_write(protobuf, PROTOBUF_MAPPING, type ? type->name : NULL, json,
				      &r->bytes, err);
	}
	out_bytes(&r->bytes, json.data, json.len);
	return json_validate(json_schema, json, err);
}

/* Gives the text of `base` without the fields that `value` lacks; NULL if it lacks none. `earlier`
 * is the last result for the subject, or NULL. */
static int recoder_project(struct recoder *r, struct schemas *registry, const struct schema *base,
			   const struct schema *earlier, const char *message,
			   const struct json_node *value, const char **out, struct err *err)
{
	const struct protobuf_schema *protobuf;
	const struct avro_schema *avro, *old = NULL;
	struct out *text = &r->schema_text;
	bool is_reduced;
	int rc = 0;

	out_reset(text);
	if (base->kind == SCHEMA_AVRO) {
		rc = schemas_avro(registry, base, &avro, err);
		if (rc == 0 && earlier && earlier->kind == SCHEMA_AVRO)
			rc = schemas_avro(registry_of(r, earlier), earlier, &old, err);
		is_reduced = rc == 0 && projection_of_avro(avro, old, value, &r->scratch, text);
	} else if (base->kind == SCHEMA_PROTOBUF) {
		rc = schemas_protobuf(registry, base, &protobuf, err);
		is_reduced = rc == 0 && message_or_first(protobuf, message) &&
			     projection_of_protobuf(base->text, message_or_first(protobuf, message),
						    value, &r->scratch, text);
	} else {
		is_reduced = projection_of_json(base->text, value, &r->scratch, text);
	}
	out_byte(text, '\0');
	*out = is_reduced ? (const char *)text->data : NULL;
	return rc;
}

/* Registers the projection only if the value fits it. */
static int route_write_projection(struct recoder *r, struct route *route, const char *text,
				  const char *message, struct str json, struct err *err)
{
	const struct schema *schema;
	int rc = route_draft(r, route, text, &schema, err);

	if (rc == 0)
		rc = recoder_write(r, schema, message, json, err);
	if (rc == 0)
		rc = route_register(r, route, text, &schema, err);
	if (rc < 0)
		return rc;
	route->projected = schema;
	if (!text)
		route->same = schema;
	return recoder_write(r, schema, message, json, err);
}

/* A nested field shows as deleted only in a value that has its parent. So the last projection is
 * reduced further if possible, which also keeps the subject's versions backward compatible. */
static int route_write_projected(struct recoder *r, struct route *route, const char *message,
				 struct str json, struct err *err)
{
	const struct json_node *value;
	const char *text = NULL;
	int rc = route->projected ? recoder_write(r, route->projected, message, json, err)
				  : E_MALFORMED;

	if (rc != E_MALFORMED)
		return rc;
	*err = (struct err){0};
	arena_reset(&r->scratch);
	rc = json_tree_parse(&r->scratch, json, JSON_SYNTAX_STRICT, &value, err);
	if (rc == 0 && route->projected)
		rc = recoder_project(r, registry_of(r, route->projected), route->projected, NULL,
				     message, value, &text, err);
	if (rc < 0)
		return rc;
	rc = text ? route_write_projection(r, route, text, message, json, err) : E_MALFORMED;
	if (rc != E_MALFORMED)
		return rc;
	*err = (struct err){0};
	rc = recoder_project(r, r->source, route->key.source,
			     route->projected ? route->projected : route->latest, message, value,
			     &text, err);
	return rc < 0 ? rc : route_write_projection(r, route, text, message, json, err);
}

/* Without a schema in a registry. */
static int recoder_write_local(struct recoder *r, const struct recoding *what, struct str text,
			       struct str json, struct slice *out, struct err *err)
{
	struct serde *decoder = r->options.decoder;

	*out = (struct slice){.data = (const uint8_t *)text.data, .len = text.len};
	if (!decoder_is_local(r, what->part))
		return 0;

	const struct part *p = &decoder->parts[what->part];

	if (!p->local && (p->plain == PLAIN_STRING || p->plain == PLAIN_JSON))
		return 0;
	if (p->local && record_id_is_present(what->original, what->part))
		return err_set(err, E_INVALID,
			       "a %s with a schema id can only be serialized with its registry",
			       p->word);
	if (!p->local)
		return serde_encode(decoder, what->part, what->to, &(struct serde_origin){0}, text,
				    out, err);
	out_reset(&r->bytes);

	const int rc = local_schema_encode(p->local, r->given, json, &r->bytes, err);

	if (rc < 0)
		return err_add(err, rc, "%s", p->word);
	return recoder_give(r, out, err);
}

/* Sets r->given for a text that replaces the original. */
static int recoder_find_given(struct recoder *r, const struct recoding *what, struct str text,
			      struct err *err)
{
	const struct slice bytes = original_bytes(what);
	struct serde_text input = {.text = {(const char *)bytes.data, bytes.len}};
	struct serde *decoder = r->options.decoder;
	int rc = 0;

	r->given = NULL;
	if (!what->expression || !given_numbers_occur(text))
		return 0;
	r->given = &r->numbers;
	if (r->has_numbers)
		return 0;
	if (serde_has(decoder, what->part))
		rc = serde_decode_for_filter(decoder, what->part, what->from, what->original, NULL,
					     &input, err);
	if (rc < 0)
		return rc;
	r->numbers.count = 0;
	given_numbers_add(&r->numbers, str_of(what->expression));
	given_numbers_add(&r->numbers, input.text);
	r->has_numbers = true;
	return 0;
}

void recoder_next_original(struct recoder *r)
{
	if (r)
		r->has_numbers = false;
}

int recoder_serialize(struct recoder *r, const struct recoding *what, struct str text,
		      bool is_string, struct slice *out, struct err *err)
{
	struct str json = text;
	struct framed f;
	int rc = framed_parse(r, what, true, &f, err);

	if (rc == 0)
		rc = route_inspect(r, f.route, err);
	if (rc == 0)
		rc = recoder_find_given(r, what, text, err);
	if (rc < 0)
		return rc;
	if (is_string) {
		out_reset(&r->quoted);
		json_write_string(&r->quoted, text);
		json = (struct str){(const char *)r->quoted.data, r->quoted.len};
	}
	if (!f.schema && !f.route->latest)
		return recoder_write_local(r, what, text, json, out, err);
	if (f.route->latest && !(f.schema && *what->owns_subject)) {
		rc = recoder_write(r, f.route->latest, framed_message(r, &f), json, err);
		if (rc == E_MALFORMED)
			return err_add(err, rc, "does not fit subject %s", f.route->key.subject);
	} else {
		rc = route_write_projected(r, f.route, framed_message(r, &f), json, err);
		if (rc == E_MALFORMED)
			return err_add(err, rc, "does not fit the source's schema %d",
				       f.schema->id);
		*what->owns_subject |= rc == 0;
	}
	return rc < 0 ? rc : recoder_give(r, out, err);
}
