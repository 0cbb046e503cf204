/* Reads a serialized FileDescriptorProto. Source: google/protobuf/descriptor.proto. */
#include "schema/protobuf_schema_int.h"
#include "schema/protobuf_wire.h"

#include <string.h>

/* Field numbers of descriptor.proto. */
enum { ANY_NAME = 1 }; /* of messages, fields, enums and their values */
enum {
	FILE_PACKAGE = 2,
	FILE_DEPENDENCY = 3,
	FILE_MESSAGE_TYPE = 4,
	FILE_ENUM_TYPE = 5,
	FILE_EXTENSION = 7,
	FILE_OPTIONS = 8,
	FILE_PUBLIC_DEPENDENCY = 10,
	FILE_SYNTAX = 12,
	FILE_EDITION = 14,
};
enum {
	MESSAGE_FIELD = 2,
	MESSAGE_NESTED_TYPE = 3,
	MESSAGE_ENUM_TYPE = 4,
	MESSAGE_EXTENSION = 6,
	MESSAGE_OPTIONS = 7,
	MESSAGE_ONEOF_DECL = 8,
};
enum {
	FIELD_EXTENDEE = 2,
	FIELD_NUMBER = 3,
	FIELD_LABEL = 4,
	FIELD_TYPE = 5,
	FIELD_TYPE_NAME = 6,
	FIELD_OPTIONS = 8,
	FIELD_ONEOF_INDEX = 9,
	FIELD_JSON_NAME = 10,
	FIELD_PROTO3_OPTIONAL = 17,
};
enum { ENUM_VALUE = 2, ENUM_VALUE_NUMBER = 2 };
enum { FILE_OPTION_FEATURES = 50 };
enum { MESSAGE_OPTION_MESSAGE_SET = 1, MESSAGE_OPTION_MAP_ENTRY = 7 };
enum { FIELD_OPTION_PACKED = 2, FIELD_OPTION_FEATURES = 21, FIELD_OPTION_META = 1088 };
enum { META_PARAMS = 2, PARAM_KEY = 1, PARAM_VALUE = 2 }; /* of confluent/meta.proto */
enum { FEATURE_FIELD_PRESENCE = 1, FEATURE_REPEATED_ENCODING = 3, FEATURE_MESSAGE_ENCODING = 5 };

enum { LABEL_OPTIONAL = 1, LABEL_REQUIRED = 2, LABEL_REPEATED = 3 };

struct reader {
	struct protobuf_file *file;
	const char *problem; /* NULL: none so far */
};

/* ---- Values by field number --------------------------------------------------------------- */

/* Finds the next field with this number in *rest, which then begins after it. */
static bool field_next(struct reader *r, struct slice *rest, uint32_t number, struct wire_field *f)
{
	if (protobuf_file_is_too_large(r->file))
		r->problem = PROTOBUF_TOO_LARGE;
	while (rest->len > 0 && !r->problem) {
		const uint8_t *end = rest->data + rest->len;

		if (!wire_field(&rest->data, end, f)) {
			r->problem = "is neither .proto text nor a FileDescriptorProto in base64";
			break;
		}
		rest->len = (size_t)(end - rest->data);
		if (f->number == number)
			return true;
	}
	return false;
}

/* `data` is NULL if the field is absent. */
static struct slice bytes_of(struct reader *r, struct slice message, uint32_t number)
{
	struct slice found = SLICE_NULL;
	struct wire_field f;

	while (field_next(r, &message, number, &f))
		found = f.bytes;
	return found;
}

static const char *text_copy(struct reader *r, struct slice bytes, const char *absent)
{
	return bytes.data ? arena_strndup(r->file->arena, (const char *)bytes.data, bytes.len)
			  : absent;
}

static const char *text_of(struct reader *r, struct slice message, uint32_t number,
			   const char *absent)
{
	return text_copy(r, bytes_of(r, message, number), absent);
}

static int32_t number_of(struct reader *r, struct slice message, uint32_t number, int32_t absent)
{
	int32_t found = absent;
	struct wire_field f;

	while (field_next(r, &message, number, &f))
		found = (int32_t)f.value;
	return found;
}

/* An enum with values from 1 to `max`; 0 if it is absent. */
static unsigned choice_of(struct reader *r, struct slice message, uint32_t number, int32_t max)
{
	int32_t value = number_of(r, message, number, 0);

	if (value >= 0 && value <= max)
		return (unsigned)value;
	r->problem = "its descriptor has an unknown type, label or feature value";
	return 0;
}

/* ---- Declarations ------------------------------------------------------------------------- */

static struct protobuf_features features_read(struct reader *r, struct slice bytes)
{
	return (struct protobuf_features){
		choice_of(r, bytes, FEATURE_FIELD_PRESENCE, PRESENCE_REQUIRED),
		choice_of(r, bytes, FEATURE_REPEATED_ENCODING, REPEATED_EXPANDED),
		choice_of(r, bytes, FEATURE_MESSAGE_ENCODING, MESSAGE_DELIMITED)};
}

static void field_read(struct reader *r, struct protobuf_named *scope, struct slice bytes,
		       bool is_extension)
{
	struct slice options = bytes_of(r, bytes, FIELD_OPTIONS);
	unsigned label = choice_of(r, bytes, FIELD_LABEL, LABEL_REPEATED);
	struct slice meta = bytes_of(r, options, FIELD_OPTION_META);
	struct wire_field param;
	int32_t packed = number_of(r, options, FIELD_OPTION_PACKED, -1);
	struct protobuf_field f = {
		.number = (uint32_t)number_of(r, bytes, FIELD_NUMBER, 0),
		.name = text_of(r, bytes, ANY_NAME, ""),
		.json_name = text_of(r, bytes, FIELD_JSON_NAME, NULL),
		.type = choice_of(r, bytes, FIELD_TYPE, PROTOBUF_SINT64),
		.oneof = (uint32_t)number_of(r, bytes, FIELD_ONEOF_INDEX, -1) + 1,
		.is_repeated = label == LABEL_REPEATED,
		.features = features_read(r, bytes_of(r, options, FIELD_OPTION_FEATURES))};

	if (f.number == 0 || f.number > INT32_MAX || f.oneof > scope->oneof_count)
		r->problem = "its descriptor has a field with an invalid number or oneof";
	if (label == LABEL_REQUIRED)
		f.features.field_presence = PRESENCE_REQUIRED;
	if (number_of(r, bytes, FIELD_PROTO3_OPTIONAL, 0)) {
		f.features.field_presence = PRESENCE_EXPLICIT;
		f.oneof = 0; /* a synthetic one */
	}
	if (packed >= 0)
		f.features.repeated_field_encoding = packed ? REPEATED_PACKED : REPEATED_EXPANDED;
	if (f.type == PROTOBUF_GROUP)
		f.features.message_encoding = MESSAGE_DELIMITED;
	if (f.type == PROTOBUF_GROUP || f.type == PROTOBUF_MESSAGE || f.type == PROTOBUF_ENUM)
		f.type = PROTOBUF_UNKNOWN; /* until it is linked */
	if (f.type == PROTOBUF_UNKNOWN)
		f.type_name = text_of(r, bytes, FIELD_TYPE_NAME, "");
	while (field_next(r, &meta, META_PARAMS, &param))
		protobuf_declare_param(r->file, &f, text_of(r, param.bytes, PARAM_KEY, ""),
				       text_of(r, param.bytes, PARAM_VALUE, ""));
	protobuf_declare_field(scope, is_extension ? text_of(r, bytes, FIELD_EXTENDEE, "") : NULL,
			       &f);
}

static void enum_read(struct reader *r, struct protobuf_named *scope, struct slice bytes)
{
	struct protobuf_named *type =
		protobuf_declare_type(scope, text_of(r, bytes, ANY_NAME, ""), DECLARE_ENUM);
	struct wire_field f;

	while (field_next(r, &bytes, ENUM_VALUE, &f))
		protobuf_declare_value(type, text_of(r, f.bytes, ANY_NAME, ""),
				       number_of(r, f.bytes, ENUM_VALUE_NUMBER, 0));
}

static void message_read(struct reader *r, struct protobuf_named *scope, struct slice bytes,
			 unsigned depth)
{
	struct protobuf_named *message =
		protobuf_declare_type(scope, text_of(r, bytes, ANY_NAME, ""), DECLARE_MESSAGE);
	struct slice options = bytes_of(r, bytes, MESSAGE_OPTIONS);
	struct wire_field f;

	if (depth == PROTOBUF_NESTED_MAX)
		r->problem = "its descriptor's messages are nested too deeply";
	message->is_map_entry = number_of(r, options, MESSAGE_OPTION_MAP_ENTRY, 0);
	message->is_message_set = number_of(r, options, MESSAGE_OPTION_MESSAGE_SET, 0);
	for (struct slice rest = bytes; field_next(r, &rest, MESSAGE_ONEOF_DECL, &f);)
		protobuf_declare_oneof(message, text_of(r, f.bytes, ANY_NAME, ""));
	for (struct slice rest = bytes; field_next(r, &rest, MESSAGE_FIELD, &f);)
		field_read(r, message, f.bytes, false);
	for (struct slice rest = bytes; field_next(r, &rest, MESSAGE_EXTENSION, &f);)
		field_read(r, message, f.bytes, true);
	for (struct slice rest = bytes; field_next(r, &rest, MESSAGE_NESTED_TYPE, &f);)
		message_read(r, message, f.bytes, depth + 1);
	for (struct slice rest = bytes; field_next(r, &rest, MESSAGE_ENUM_TYPE, &f);)
		enum_read(r, message, f.bytes);
}

static enum protobuf_edition edition_read(struct reader *r, struct slice bytes)
{
	const char *syntax = text_of(r, bytes, FILE_SYNTAX, "");
	int32_t edition = number_of(r, bytes, FILE_EDITION, 0);

	if (strcmp(syntax, "editions") == 0 && (edition == EDITION_2023 || edition == EDITION_2024))
		return edition;
	if (strcmp(syntax, "proto3") == 0)
		return EDITION_PROTO3;
	if (*syntax && strcmp(syntax, "proto2") != 0)
		r->problem = "unsupported edition (supported: proto2, proto3, 2023 and 2024)";
	return EDITION_PROTO2;
}

int protobuf_descriptor_read(struct protobuf_file *file, struct slice bytes, struct err *err)
{
	struct reader r = {.file = file};
	struct wire_field f;

	file->root.name = text_of(&r, bytes, FILE_PACKAGE, "");
	file->edition = edition_read(&r, bytes);
	file->features = features_read(
		&r, bytes_of(&r, bytes_of(&r, bytes, FILE_OPTIONS), FILE_OPTION_FEATURES));
	for (struct slice rest = bytes; field_next(&r, &rest, FILE_DEPENDENCY, &f);)
		protobuf_declare_import(file, text_copy(&r, f.bytes, ""), false);
	for (struct slice rest = bytes; field_next(&r, &rest, FILE_PUBLIC_DEPENDENCY, &f);) {
		if (f.value < file->import_count)
			file->imports[f.value].is_public = true;
	}
	for (struct slice rest = bytes; field_next(&r, &rest, FILE_MESSAGE_TYPE, &f);)
		message_read(&r, &file->root, f.bytes, 0);
	for (struct slice rest = bytes; field_next(&r, &rest, FILE_ENUM_TYPE, &f);)
		enum_read(&r, &file->root, f.bytes);
	for (struct slice rest = bytes; field_next(&r, &rest, FILE_EXTENSION, &f);)
		field_read(&r, &file->root, f.bytes, true);
	return r.problem ? err_set(err, E_INVALID, "%s", r.problem) : 0;
}
