/* The layout of a FileDescriptorProto, for its reader and its writer.
 * Source: google/protobuf/descriptor.proto; confluent/meta.proto. */
#ifndef KAVKA_SCHEMA_PROTOBUF_DESCRIPTOR_H
#define KAVKA_SCHEMA_PROTOBUF_DESCRIPTOR_H

#include "schema/protobuf_tree.h"

enum { ANY_NAME = 1 }; /* of every named declaration */
enum {
	FILE_PACKAGE = 2,
	FILE_DEPENDENCY = 3,
	FILE_MESSAGE_TYPE = 4,
	FILE_ENUM_TYPE = 5,
	FILE_SERVICE = 6,
	FILE_EXTENSION = 7,
	FILE_PUBLIC_DEPENDENCY = 10,
	FILE_WEAK_DEPENDENCY = 11,
	FILE_SYNTAX = 12,
	FILE_EDITION = 14,
};
enum {
	MESSAGE_FIELD = 2,
	MESSAGE_NESTED_TYPE = 3,
	MESSAGE_ENUM_TYPE = 4,
	MESSAGE_EXTENSION_RANGE = 5,
	MESSAGE_EXTENSION = 6,
	MESSAGE_ONEOF_DECL = 8,
	MESSAGE_RESERVED_RANGE = 9,
	MESSAGE_RESERVED_NAME = 10,
};
enum {
	FIELD_EXTENDEE = 2,
	FIELD_NUMBER = 3,
	FIELD_LABEL = 4,
	FIELD_TYPE = 5,
	FIELD_TYPE_NAME = 6,
	FIELD_DEFAULT_VALUE = 7,
	FIELD_ONEOF_INDEX = 9,
	FIELD_JSON_NAME = 10,
	FIELD_PROTO3_OPTIONAL = 17,
};
enum { ENUM_VALUE = 2, ENUM_RESERVED_RANGE = 4, ENUM_RESERVED_NAME = 5 };
enum { ENUM_VALUE_NUMBER = 2 };
enum { RANGE_START = 1, RANGE_END = 2 }; /* the end is inclusive only in an enum */
enum { SERVICE_METHOD = 2 };
enum { METHOD_INPUT_TYPE = 2, METHOD_OUTPUT_TYPE = 3 };
enum { METHOD_CLIENT_STREAMING = 5, METHOD_SERVER_STREAMING = 6 };

/* A field of an options message. It is a string unless it has `words` or `fields`. */
struct descriptor_option {
	const char *name; /* NULL ends a table */
	uint32_t number;
	const char *const
		*words; /* of a bool or an enum, by number; "" for a gap; NULL ends them */
	const struct descriptor_option *fields;
	bool is_repeated, is_extension;
};

/* The options message of a declaration, as a field of its descriptor; NULL if it has none.
 *
 * The fields are the options that Confluent's registry keeps of a descriptor, in the order in which
 * it prints them. Custom options are not among them. */
const struct descriptor_option *descriptor_options_of(enum protobuf_node_kind kind);
/* The field of `message` that an option of a tree sets; NULL. */
const struct descriptor_option *descriptor_option_find(const struct descriptor_option *message,
						       const struct protobuf_node *option);

#endif
