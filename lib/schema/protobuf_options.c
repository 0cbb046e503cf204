/* The options that a descriptor can carry. */
#include "schema/protobuf_descriptor.h"

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})
#define STRING(name_, number_) {.name = (name_), .number = (number_)}
#define BOOL(name_, number_) {.name = (name_), .number = (number_), .words = bools}
#define ENUM(name_, number_, ...) \
	{.name = (name_), .number = (number_), .words = WORDS(__VA_ARGS__)}
#define FEATURES(number_) {.name = "features", .number = (number_), .fields = features}
#define META_EXTENSION_NUMBER 1088 /* in confluent/meta.proto */
#define META(name_) \
	{.name = (name_), .number = META_EXTENSION_NUMBER, .fields = meta, .is_extension = true}

static const char *const bools[] = {"false", "true", NULL};

static const struct descriptor_option features[] = {
	ENUM("field_presence", 1, "", "EXPLICIT", "IMPLICIT", "LEGACY_REQUIRED"),
	ENUM("enum_type", 2, "", "OPEN", "CLOSED"),
	ENUM("repeated_field_encoding", 3, "", "PACKED", "EXPANDED"),
	ENUM("utf8_validation", 4, "", "", "VERIFY", "NONE"),
	ENUM("message_encoding", 5, "", "LENGTH_PREFIXED", "DELIMITED"),
	ENUM("json_format", 6, "", "ALLOW", "LEGACY_BEST_EFFORT"),
	{0},
};

static const struct descriptor_option meta_param[] = {STRING("key", 1), STRING("value", 2), {0}};

static const struct descriptor_option meta_rule[] = {
	STRING("name", 1), STRING("doc", 2), STRING("expr", 3), STRING("sql", 4), {0},
};

static const struct descriptor_option meta[] = {
	STRING("doc", 1),
	{.name = "params", .number = 2, .fields = meta_param, .is_repeated = true},
	{.name = "tags", .number = 3, .is_repeated = true},
	{.name = "rules", .number = 4, .fields = meta_rule, .is_repeated = true},
	{0},
};

static const struct descriptor_option file_options[] = {
	STRING("java_package", 1),
	STRING("java_outer_classname", 8),
	BOOL("java_multiple_files", 10),
	BOOL("java_generate_equals_and_hash", 20),
	BOOL("java_string_check_utf8", 27),
	ENUM("optimize_for", 9, "", "SPEED", "CODE_SIZE", "LITE_RUNTIME"),
	STRING("go_package", 11),
	BOOL("cc_generic_services", 16),
	BOOL("java_generic_services", 17),
	BOOL("py_generic_services", 18),
	BOOL("deprecated", 23),
	BOOL("cc_enable_arenas", 31),
	STRING("objc_class_prefix", 36),
	STRING("csharp_namespace", 37),
	STRING("swift_prefix", 39),
	STRING("php_class_prefix", 40),
	STRING("php_namespace", 41),
	STRING("php_metadata_namespace", 44),
	STRING("ruby_package", 45),
	FEATURES(50),
	META("confluent.file_meta"),
	{0},
};

static const struct descriptor_option message_options[] = {
	BOOL("message_set_wire_format", 1), /* Confluent drops it, but it changes the encoding */
	BOOL("no_standard_descriptor_accessor", 2),
	BOOL("deprecated", 3),
	BOOL("map_entry", 7),
	FEATURES(12),
	META("confluent.message_meta"),
	{0},
};

static const struct descriptor_option field_options[] = {
	ENUM("ctype", 1, "STRING", "CORD", "STRING_PIECE"),
	BOOL("packed", 2),
	ENUM("jstype", 6, "JS_NORMAL", "JS_STRING", "JS_NUMBER"),
	BOOL("deprecated", 3),
	BOOL("debug_redact", 16),
	ENUM("retention", 17, "RETENTION_UNKNOWN", "RETENTION_RUNTIME", "RETENTION_SOURCE"),
	{.name = "targets",
	 .number = 19,
	 .words = WORDS("TARGET_TYPE_UNKNOWN", "TARGET_TYPE_FILE", "TARGET_TYPE_EXTENSION_RANGE",
			"TARGET_TYPE_MESSAGE", "TARGET_TYPE_FIELD", "TARGET_TYPE_ONEOF",
			"TARGET_TYPE_ENUM", "TARGET_TYPE_ENUM_ENTRY", "TARGET_TYPE_SERVICE",
			"TARGET_TYPE_METHOD"),
	 .is_repeated = true},
	FEATURES(21),
	META("confluent.field_meta"),
	{0},
};

static const struct descriptor_option oneof_options[] = {FEATURES(1), {0}};

static const struct descriptor_option enum_options[] = {
	BOOL("allow_alias", 2),
	BOOL("deprecated", 3),
	FEATURES(7),
	META("confluent.enum_meta"),
	{0},
};

static const struct descriptor_option enum_value_options[] = {
	BOOL("deprecated", 1),
	BOOL("debug_redact", 3),
	FEATURES(2),
	META("confluent.enum_value_meta"),
	{0},
};

static const struct descriptor_option service_options[] = {
	BOOL("deprecated", 33),
	FEATURES(34),
	{0},
};

static const struct descriptor_option method_options[] = {
	BOOL("deprecated", 33),
	ENUM("idempotency_level", 34, "IDEMPOTENCY_UNKNOWN", "NO_SIDE_EFFECTS", "IDEMPOTENT"),
	FEATURES(35),
	{0},
};

const struct descriptor_option *descriptor_options_of(enum protobuf_node_kind kind)
{
	static const struct descriptor_option messages[NODE_OPTION + 1] = {
		[NODE_FILE] = {.number = 8, .fields = file_options},
		[NODE_MESSAGE] = {.number = 7, .fields = message_options},
		[NODE_FIELD] = {.number = 8, .fields = field_options},
		[NODE_GROUP] = {.number = 8, .fields = field_options},
		[NODE_ONEOF] = {.number = 2, .fields = oneof_options},
		[NODE_ENUM] = {.number = 3, .fields = enum_options},
		[NODE_ENUM_VALUE] = {.number = 3, .fields = enum_value_options},
		[NODE_SERVICE] = {.number = 3, .fields = service_options},
		[NODE_METHOD] = {.number = 4, .fields = method_options},
	};

	return messages[kind].fields ? &messages[kind] : NULL;
}

const struct descriptor_option *descriptor_option_find(const struct descriptor_option *message,
						       const struct protobuf_node *option)
{
	if (!message || !option->name)
		return NULL;
	for (const struct descriptor_option *field = message->fields; field->name; field++) {
		if (field->is_extension == option->is_extension &&
		    strcmp(field->name, option->name + (*option->name == '.')) == 0)
			return field;
	}
	return NULL;
}
