/* Common code of Confluent's converters: configuration, subjects, and the schema id in front of a
 * record. A format maps schemas in both directions, and values according to the registry's schema.
 *
 * A record that the registry or its schema rejects is E_MALFORMED, as it is a DataException in the
 * original. Source: confluentinc/schema-registry, AvroConverter.java, ProtobufConverter.java and
 * JsonSchemaConverter.java. */
#ifndef KAVKA_CMD_CONNECT_CONVERT_CONFLUENT_H
#define KAVKA_CMD_CONNECT_CONVERT_CONFLUENT_H

#include "cmd/extras/connect/convert/convert.h"
#include "schema/schemas.h"

#define CONFLUENT_PRECISION "connect.decimal.precision"

/* Boolean keys of the converters. */
struct confluent_options {
	bool is_enhanced;       /* enhanced.*.schema.support: enums, and qualified names */
	bool scrubs_names;      /* scrub.invalid.names */
	bool ignores_defaults;  /* ignore.default.for.nullables */
	bool selects_schema;    /* use.schema.id or use.latest.version is in effect */
	bool has_metadata;      /* Avro: connect.meta.data */
	bool uses_optional;     /* optional.for.nullables, use.optional.for.nonrequired */
	bool declares_optional; /* Protobuf: derived schemas have the label `optional` */
	bool uses_wrappers;     /* Protobuf: wrapper.for.nullables */
	bool has_union_indexes; /* Protobuf: generate.index.for.unions */

	/* JSON Schema */
	bool has_numeric_decimals; /* decimal.format */
	bool closes_objects;       /* object.additional.properties is false */
	bool keeps_singletons;     /* flatten.singleton.unions is false */
	bool validates;            /* json.fail.invalid.schema */
};

/* One call of a format. */
struct confluent_call {
	const struct confluent_options *options;
	struct data_schema_pool *pool;
	struct arena *arena;
	struct err *err;
};

/* A registry's schema, parsed, and the type of the records in it. */
struct confluent_root {
	const struct avro_schema *avro;
	const struct protobuf_named *message;
	const struct json_schema *json;
};

struct confluent_format {
	enum schema_kind kind;
	/* Appends the text to register for `schema`, which is NULL for schemaless data, and gives
	 * the full name of its record or message, if it has one. */
	int (*describe)(const struct confluent_call *call, const struct data_schema *schema,
			struct out *text, const char **record_name);
	/* Appends a value. Only JSON Schema gets nulls. */
	int (*write)(const struct confluent_call *call, struct confluent_root root,
		     const struct data_value *value, struct out *out);
	/* Gives the plan for read(), in call->arena. `version` is that in the subject, or 0. */
	int (*plan)(const struct confluent_call *call, struct confluent_root root, int version,
		    const void **out);
	int (*read)(const struct confluent_call *call, const void *plan, struct slice bytes,
		    struct data_value *out);
};

/* The members of the formats. */
int confluent_avro_describe(const struct confluent_call *call, const struct data_schema *schema,
			    struct out *text, const char **record_name);
int confluent_avro_write(const struct confluent_call *call, struct confluent_root root,
			 const struct data_value *value, struct out *out);
int confluent_avro_plan(const struct confluent_call *call, struct confluent_root root, int version,
			const void **out);
int confluent_avro_read(const struct confluent_call *call, const void *plan, struct slice bytes,
			struct data_value *out);
int confluent_protobuf_describe(const struct confluent_call *call, const struct data_schema *schema,
				struct out *text, const char **record_name);
int confluent_protobuf_write(const struct confluent_call *call, struct confluent_root root,
			     const struct data_value *value, struct out *out);
int confluent_protobuf_plan(const struct confluent_call *call, struct confluent_root root,
			    int version, const void **out);
int confluent_protobuf_read(const struct confluent_call *call, const void *plan, struct slice bytes,
			    struct data_value *out);
int confluent_json_describe(const struct confluent_call *call, const struct data_schema *schema,
			    struct out *text, const char **record_name);
int confluent_json_write(const struct confluent_call *call, struct confluent_root root,
			 const struct data_value *value, struct out *out);
int confluent_json_plan(const struct confluent_call *call, struct confluent_root root, int version,
			const void **out);
int confluent_json_read(const struct confluent_call *call, const void *plan, struct slice bytes,
			struct data_value *out);

/* With scrub.invalid.names, `name` with each character outside [A-Za-z0-9_] replaced; dots stay if
 * it `is_qualified`. A name gets the prefix "x" if it begins with a digit or one of `bad_starts`.
 */
struct str confluent_scrub(const struct confluent_call *call, struct str name, bool is_qualified,
			   const char *bad_starts);
/* E_MALFORMED, with a hint, if an unqualified name is no identifier. */
MUST_USE int confluent_check_name(const struct confluent_call *call, struct str name);
/* The part of the name after the last dot. */
struct str confluent_short_name(struct str name);
/* The type of a 32-bit integer with this "connect.type", which may be null. */
enum data_type confluent_int_type(struct str connect_type);
/* E_MALFORMED if `n` is outside the range of an integer type. */
MUST_USE int confluent_check_range(const struct confluent_call *call, enum data_type type,
				   int64_t n);
/* A field of a struct, with its default in place of null unless the options say otherwise. */
struct data_value confluent_field(const struct confluent_call *call, const struct data_value *value,
				  size_t position);
/* Makes *out a struct whose fields are all null, and returns them. */
struct data_value *confluent_null_struct(const struct confluent_call *call,
					 const struct data_schema *schema, struct data_value *out);
/* Appends a parameter in amortized constant time, and borrows both strings. The draft's parameters
 * must all come from this function. */
void confluent_add_parameter(const struct confluent_call *call, struct data_schema *draft,
			     struct str key, struct str value);
/* The aspects of `schema` that the definition of a named type captures: its parts, and the
 * parameters that begin with `prefix`. Uses that can share a definition get the same pointer. */
const struct data_schema *confluent_shape(const struct confluent_call *call,
					  const struct data_schema *schema, const char *prefix);

/* Structs are mapped once for each named type, whose uses share the result. */
struct confluent_types {
	struct map mapped;
	unsigned depth, deepest;
	size_t work_before; /* data_schema_pool_work() at the start */
	size_t read_bytes;  /* of the definitions, added up over their uses */
};

struct confluent_type {
	struct map_node node;
	const void *type;
	void *result; /* NULL while it is being mapped */
	unsigned height, outer_deepest;
};

/* Finds or adds the entry of a type. If it has no result, the caller maps the type and calls
 * confluent_type_leave(). E_MALFORMED: the type contains itself, or is nested too deeply. */
MUST_USE int confluent_type_enter(const struct confluent_call *call, struct confluent_types *types,
				  const void *type, const char *name, struct confluent_type **out);
void confluent_type_leave(struct confluent_types *types, struct confluent_type *entry,
			  void *result);
/* Call before mapping each use of a type. E_MALFORMED: the expansion so far is too large. */
MUST_USE int confluent_types_check(const struct confluent_call *call,
				   const struct confluent_types *types);

#endif
