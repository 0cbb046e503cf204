#include "schema/local_schema.h"

#include "base/mem.h"
#include "base/text_list.h"
#include "json/tree.h"
#include "json/write.h"
#include "schema/decoded.h"
#include "schema/json_validate.h"
#include "schema/protobuf_imports.h"

#include <stdlib.h>
#include <string.h>

/* Avro's single-object encoding: this marker, a fingerprint of 8 bytes, the datum. */
#define SINGLE_OBJECT_MARKER "\xc3\x01"
#define SINGLE_OBJECT_HEADER_BYTES 10

struct local_schema {
	struct local_schema_options options;
	struct arena arena;
	struct serde_root root;
	struct decoded_shape shape;
	struct avro_schema *avro;
	struct protobuf_schema *protobuf;
	struct json_schema *json_schema; /* NULL unless it validates */
	const char *candidates; /* the messages, if the root is only the first of several */
};

/* ---- Loading ------------------------------------------------------------------------------ */

/* The message may also be nested, or come from an import. */
static int local_schema_select(struct local_schema *s, struct err *err)
{
	const struct protobuf_named *file = protobuf_schema_find(s->protobuf, NULL, 0);
	struct text_list names = text_list_of(&s->arena, ", ");
	const char *name = s->options.message;

	for (size_t i = 0; i < file->nested_count; i++)
		text_list_add(&names, "%s", file->nested[i]->name);
	if (!name) {
		if (file->nested_count == 0)
			return err_set(err, E_INVALID, "defines no message");
		s->root.protobuf = file->nested[0];
		s->candidates = file->nested_count > 1 ? names.text : NULL;
		return 0;
	}
	s->root.protobuf = protobuf_schema_any(s->protobuf, str_of(name + (*name == '.')));
	if (!s->root.protobuf)
		s->root.protobuf = protobuf_schema_any(
			s->protobuf, str_of(arena_printf(&s->arena, "%s.%s", file->name, name)));
	if (s->root.protobuf)
		return 0;
	return err_set(err, E_INVALID, "no message '%s' (it defines %s)", name,
		       names.count > 0 ? names.text : "none");
}

static int local_schema_load_protobuf(struct local_schema *s, struct err *err)
{
	struct protobuf_imports imports = {.directories = s->options.proto_paths.items,
					   .directory_count = s->options.proto_paths.count,
					   .path = s->options.path,
					   .arena = &s->arena};
	int rc;

	s->protobuf = protobuf_schema_new();
	rc = protobuf_imports_load(&imports, s->protobuf, s->options.text ? s->options.text : "",
				   err);
	if (rc < 0 || !s->options.text)
		return rc;
	rc = local_schema_select(s, err);
	return rc < 0 ? rc : protobuf_imports_check(&imports, s->root.protobuf, err);
}

static int local_schema_load(struct local_schema *s, struct err *err)
{
	const char *text = s->options.text;
	int rc;

	if (s->options.kind == SCHEMA_PROTOBUF)
		return local_schema_load_protobuf(s, err);
	if (s->options.kind == SCHEMA_AVRO) {
		s->avro = avro_schema_new();
		rc = avro_schema_add(s->avro, str_of(text), err);
		s->root.avro = s->avro->root;
		if (rc == 0)
			s->shape = decoded_of_avro(s->root.avro, s->options.avro_style);
		return rc;
	}
	rc = json_tree_parse(&s->arena, str_of(text), JSON_SYNTAX_STRICT, &s->root.json, err);
	if (rc < 0 || !s->options.validates)
		return rc;
	s->json_schema = json_schema_new();
	return json_schema_add(s->json_schema, NULL, text, err);
}

int local_schema_new(struct local_schema **out, const struct local_schema_options *options,
		     struct err *err)
{
	struct local_schema *s = xcalloc(1, sizeof(*s));

	s->options = *options;
	arena_init(&s->arena);
	if (local_schema_load(s, err) < 0) {
		local_schema_free(s);
		return E_INVALID;
	}
	*out = s;
	return 0;
}

void local_schema_free(struct local_schema *s)
{
	if (!s)
		return;
	avro_schema_free(s->avro);
	protobuf_schema_free(s->protobuf);
	json_schema_free(s->json_schema);
	arena_fini(&s->arena);
	free(s);
}

struct serde_root local_schema_root(const struct local_schema *s)
{
	return s->root;
}

/* ---- Encoding and decoding ---------------------------------------------------------------- */

int local_schema_encode(const struct local_schema *s, const struct given_numbers *given,
			struct str json, struct out *bytes, struct err *err)
{
	if (s->avro)
		return avro_write_edited(s->avro, s->options.decimals, given, json, bytes, err);
	if (s->protobuf)
		return protobuf_write_unframed(s->protobuf, s->root.protobuf, json, bytes, err);
	out_bytes(bytes, json.data, json.len);
	return s->json_schema ? json_validate(s->json_schema, json, err) : json_check(json, err);
}

static int local_schema_decode_avro(const struct local_schema *s, struct slice bytes,
				    const struct str *fields, struct out *json, int32_t *schema_id,
				    struct err *err)
{
	struct err unframed = {0};
	int rc = avro_read_fields(s->avro, s->options.avro_style, bytes, fields, json, &unframed);

	if (rc == 0)
		return 0;
	if (schema_has_frame(bytes)) {
		*schema_id = schema_skip_frame(&bytes);
	} else if (bytes.len >= SINGLE_OBJECT_HEADER_BYTES &&
		   memcmp(bytes.data, SINGLE_OBJECT_MARKER, strlen(SINGLE_OBJECT_MARKER)) == 0) {
		bytes.data += SINGLE_OBJECT_HEADER_BYTES;
		bytes.len -= SINGLE_OBJECT_HEADER_BYTES;
	} else {
		return err_set(err, rc, "%s", err_message(&unframed));
	}
	out_reset(json);
	return avro_read_fields(s->avro, s->options.avro_style, bytes, fields, json, err);
}

/* `frame` is NULL, or begins at the message indexes; `payload` may be the same slice. The indexes
 * select the message unless the user has named it. */
static int local_schema_decode_protobuf(struct local_schema *s, struct slice *frame,
					const struct slice *payload, struct out *json,
					struct err *err)
{
	enum protobuf_style style = s->options.protobuf_style;
	struct protobuf_indexes indexes;

	if (frame) {
		if (protobuf_indexes_read(frame, &indexes, err) < 0)
			return E_MALFORMED;
		if (!s->options.message) {
			s->shape = decoded_of_protobuf(
				protobuf_schema_find(s->protobuf, indexes.at, indexes.count),
				style);
			return protobuf_read(s->protobuf, style, NULL, &indexes, *payload, json,
					     err);
		}
	}
	/* The wire format has no names, so the wrong message would decode too. */
	if (s->candidates)
		return err_set(err, E_CLOSED,
			       "--%s-message is required: the schema has several messages (%s)",
			       s->options.part, s->candidates);
	s->shape = decoded_of_protobuf(s->root.protobuf, style);
	return protobuf_read_unframed(s->protobuf, style, s->root.protobuf, *payload, json, err);
}

int local_schema_decode(struct local_schema *s, struct slice header, struct slice bytes,
			const struct str *fields, struct out *json, int32_t *schema_id,
			struct err *err)
{
	struct slice *frame = NULL;

	if (schema_has_frame(header))
		frame = &header;
	else if (!s->avro && schema_has_frame(bytes))
		frame = &bytes;
	*schema_id = frame ? schema_skip_frame(frame) : -1;
	if (s->avro)
		return local_schema_decode_avro(s, bytes, fields, json, schema_id, err);
	if (s->protobuf)
		return local_schema_decode_protobuf(s, frame, &bytes, json, err);
	return json_write_compact(json, (struct str){(const char *)bytes.data, bytes.len}, err);
}

const struct decoded_shape *local_schema_shape(const struct local_schema *s)
{
	return s->options.kind == SCHEMA_JSON ? NULL : &s->shape;
}
