/* Foreign bytes as Protobuf behind its schema, and as a schema: must end in JSON or in an error.
 * What is written from the details is the same record; what is written from the JSON mapping, if
 * the schema knows all of it, is shown the same way. A schema is also printed, serialized and
 * normalized. */
#include <string.h>

#include "base/check.h"
#include "json/write.h"
#include "schema/protobuf.h"
#include "schema/protobuf_symbols.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define JSON_BYTES_MAX (1 << 24)

#define TYPES \
	"syntax = 'proto3'; package p; enum E { A = 0; } message M { sint64 a = 1; " \
	"repeated fixed32 b = 2; map<string, M> c = 3; M d = 4; E e = 5; bytes f = 6; " \
	"message N { double g = 1; } google.protobuf.Timestamp h = 7; google.protobuf.Any i = 8; " \
	"google.protobuf.Value j = 9; google.protobuf.Duration k = 10; " \
	"google.protobuf.FieldMask l = 11; repeated google.protobuf.BytesValue m = 12; }"

static int shown(const struct protobuf_schema *schema, enum protobuf_style style,
		 struct slice bytes, struct out *json, bool *is_known, struct err *err)
{
	struct protobuf_indexes indexes;
	int rc = protobuf_indexes_read(&bytes, &indexes, err);

	if (rc < 0)
		return rc;
	*is_known = protobuf_schema_find(schema, indexes.at, indexes.count);
	return protobuf_read(schema, style, "subject", &indexes, bytes, json, err);
}

/* Inside a google.protobuf.Value, a field shown by number would be written as a Struct's member. */
static bool has_numeric_key(struct str json)
{
	for (size_t i = 2; i < json.len; i++) {
		if (json.data[i] == ':' && json.data[i - 1] == '"' && json.data[i - 2] >= '0' &&
		    json.data[i - 2] <= '9')
			return true;
	}
	return false;
}

static void check(const struct protobuf_schema *schema, enum protobuf_style style,
		  struct slice bytes, bool is_foreign)
{
	struct out json, compact, written, again;
	struct err err = {0};
	bool is_known;

	out_init(&json, JSON_BYTES_MAX);
	out_init(&compact, JSON_BYTES_MAX);
	out_init(&written, JSON_BYTES_MAX);
	out_init(&again, JSON_BYTES_MAX);
	if (shown(schema, style, bytes, &json, &is_known, &err) == 0) {
		struct str text = {(const char *)json.data, json.len};
		int rc;

		/* It is JSON, and as short as it can be. */
		assert(json_write_compact(&compact, text, &err) == 0);
		assert(compact.len == json.len && memcmp(compact.data, json.data, json.len) == 0);
		rc = protobuf_write(schema, style, NULL, text, &written, &err);
		assert(rc == 0 || style == PROTOBUF_MAPPING);
		is_known = is_known && !has_numeric_key(text);
		/* A schema of foreign bytes may have two fields of one name. */
		if (rc == 0 && (style == PROTOBUF_DETAILS || (is_known && !is_foreign))) {
			bytes = (struct slice){.data = written.data, .len = written.len};
			assert(shown(schema, style, bytes, &again, &is_known, &err) == 0);
			assert(again.len == json.len &&
			       memcmp(again.data, json.data, json.len) == 0);
		}
	} else {
		assert(err.code < 0 && err.text[0]);
	}
	out_fini(&json);
	out_fini(&compact);
	out_fini(&written);
	out_fini(&again);
}

static void check_tree(const char *text, enum protobuf_normal_form form)
{
	struct protobuf_symbols symbols;
	struct protobuf_tree *tree;
	struct arena arena;
	struct out bytes;

	arena_init(&arena);
	out_init(&bytes, SIZE_MAX / 2);
	protobuf_symbols_init(&symbols, &arena);
	if (protobuf_symbols_add(&symbols, text, &tree, NULL) == 0) {
		protobuf_tree_print(tree, &bytes);
		protobuf_serialize(tree, &symbols, &bytes);
		if (protobuf_validate(tree, &symbols, NULL) == 0 &&
		    protobuf_normalize(tree, &symbols, form, NULL) == 0)
			protobuf_tree_print(tree, &bytes);
	}
	protobuf_symbols_fini(&symbols);
	out_fini(&bytes);
	arena_fini(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const uint8_t *end = memchr(data, '\0', len);
	bool is_foreign = end && end > data;
	size_t text_len = end ? (size_t)(end - data) + 1 : 0;
	struct slice bytes = {.data = data + text_len, .len = len - text_len};
	struct protobuf_schema *schema = protobuf_schema_new();

	if (protobuf_schema_add(schema, NULL, is_foreign ? (const char *)data : TYPES, NULL) == 0) {
		protobuf_schema_link(schema);
		check(schema, PROTOBUF_DETAILS, bytes, is_foreign);
		check(schema, PROTOBUF_MAPPING, bytes, is_foreign);
	}
	protobuf_schema_free(schema);
	if (is_foreign)
		check_tree((const char *)data, len % (PROTOBUF_COMPARABLE_TO_DESCRIPTOR + 1));
	return 0;
}
