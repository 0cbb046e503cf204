/* Serializers and deserializers for the formats of --key-format and --value-format:
 *
 *	avro json-schema protobuf	for a schema registry: 0, schema id (4 bytes), payload
 *	protobuf-json			the same as protobuf, always in its standard JSON mapping
 *	registry			reading: avro, json-schema or protobuf, by the schema's type
 *	auto				reading: registry where that works, else the stored bytes
 *	string json hex base64		without a schema
 *	short int long float double boolean uuid	as Kafka's serializers of these names
 *
 * The text of Avro is its JSON encoding: {"string":"x"} inside unions, bytes as \u00ff; where only
 * one branch of a union fits, plain JSON is accepted too. protobuf.h describes Protobuf's texts.
 *
 * Schemas and failed lookups are cached by id and by subject. The id may also be in a record
 * header, __key_schema_id or __value_schema_id. A schema's data contract rules are not applied: a
 * writer refuses one that encrypts, and the others are logged.
 *
 * A reader that is given a schema, and a writer that has a schema but no registry, use it directly
 * (local_schema.h). With neither, Protobuf is read by field numbers.
 *
 *	rc = serde_new(&s, &args, &env, &props, &err);	// NULL: no format
 *	if (serde_has(s, SERDE_VALUE))
 *		rc = serde_encode(s, SERDE_VALUE, topic, &origin, line, &bytes, &err);
 *	if (serde_has(s, SERDE_VALUE))
 *		rc = serde_decode(s, SERDE_VALUE, topic, record, &text, &err);
 *	serde_free(s);
 *
 * Nothing connects before the first schema is needed. Calls block until the registry responds or
 * the timeout expires. One thread. */
#ifndef KAVKA_SCHEMA_SERDE_H
#define KAVKA_SCHEMA_SERDE_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/props.h"

#include <errno.h>

#define REGISTRY_VARIABLE "KAVKA_REGISTRY_URL"

struct avro_type;
struct json_node;
struct protobuf_named;
struct record;
struct decoded_shape;

/* What the registry client needs from the program that uses it. */
struct registry_env {
	/* A client setting, allocated in `arena`; NULL if it is not set. */
	const char *(*setting)(const void *ctx, const char *key, struct arena *arena);
	/* Fails if the settings cannot be read. */
	int (*check)(const void *ctx, struct err *err);
	const void *ctx;
	/* Polled during a request, which is abandoned once this returns true. */
	bool (*is_interrupted)(void);
};

/* How a writer uses a schema that is given as text. */
enum schema_use {
	SCHEMA_REGISTER,
	SCHEMA_LOOK_UP,    /* it must be registered already */
	SCHEMA_USE_LATEST, /* it only names the subject, whose latest version is used */
};

/* The directories that .proto files are imported from. */
struct proto_paths {
	const char **items;
	unsigned count;
};

struct registry_args {
	const char *url;             /* several: separated by commas */
	const char *user;            /* NAME:PASSWORD */
	const char *ca, *cert, *key; /* PEM files */
	int64_t timeout_ms;          /* 0: REGISTRY_TIMEOUT_MS */
	const char *key_format, *value_format;
	int64_t key_schema_id, value_schema_id;  /* 0: not given */
	const char *key_schema, *value_schema;   /* a file name or an inline schema */
	const char *key_message, *value_message; /* Protobuf: full name; NULL: the first */
	const char *key_subject, *value_subject;
	const char *strategy;
	struct proto_paths proto_paths;
	bool ignores_registry; /* wherever it is configured */
	bool is_writing;
	bool decimal_bytes;
	bool validates;    /* a writer refuses what violates its JSON Schema */
	bool is_plain;     /* for CSV: AVRO_STYLE_PLAIN, and Protobuf as protobuf-json */
	bool is_readable;  /* AVRO_STYLE_READABLE and PROTOBUF_READABLE */
	bool raw_on_error; /* undecodable data is returned as stored */
	/* So is data whose registry fails, except in serde_decode_for_filter(). */
	bool tolerates_outage;
	/* By enum serde_part: without a format, what has a schema id is read as with auto. */
	bool is_implied[2];
	/* Confluent's console tools */
	bool is_confluent;                         /* no Protobuf "@type"; Avro's null is null */
	bool keeps_field_names;                    /* of the .proto file */
	const char *default_url;                   /* if no registry is named anywhere */
	const char *key_strategy, *value_strategy; /* unless `strategy` is set */
	enum schema_use schema_use;
};

#define SERDE_AUTO "auto"
#define SERDE_REGISTRY "registry"
#define SERDE_FORMATS \
	"avro json-schema protobuf protobuf-json registry string json hex base64 short int long " \
	"float double boolean uuid " SERDE_AUTO

enum serde_part {
	SERDE_KEY,
	SERDE_VALUE,
};

struct serde;

/* Text of a key or value, borrowed until the next call for the same part. */
struct serde_text {
	struct str text;   /* null for null */
	bool is_json;      /* valid JSON, which can be embedded verbatim */
	int32_t schema_id; /* -1: none, or not known */
	bool is_stored;    /* it was not decoded: the text is the record's bytes */
	const char *error; /* is_stored: why; NULL if the bytes do not refer to a schema */
	bool is_partial;   /* serde_decode_for_filter() may have omitted members */
	/* Of a registry's schema (schemas_fingerprint()); else null. */
	struct str fingerprint;
	/* Of an Avro or Protobuf schema, which lives as long as the serde; else NULL. */
	const struct decoded_shape *shape;
};

/* The format of a part: as given, else by the extension of its schema file; NULL: none. */
const char *serde_format(const struct registry_args *args, enum serde_part part);

/* Reads options, then `props` (schema.registry.url, basic.auth.user.info, value.schema,
 * value.schema.file, value.schema.id, value.schema.full.name, value.refs ... as Confluent's console
 * tools accept them with --property), then the settings of `env` (the same keys, and
 * schema.registry.ssl.*), then $KAVKA_REGISTRY_URL; the first one that is set wins. `env` and
 * `props` may be NULL and are not kept; `args` is borrowed while the serde lives. *out is NULL if
 * no format was specified.
 * 0, or E_USAGE: an unknown format, a format that needs a registry when none is configured, a
 * schema file that cannot be read. */
MUST_USE int serde_new(struct serde **out, const struct registry_args *args,
		       const struct registry_env *env, const struct props *props, struct err *err);
void serde_free(struct serde *s); /* NULL is fine */

/* `note` is called with a text such as "registered t-value version 2 (schema id 7)" whenever
 * encoding has added a schema to a subject. NULL is fine for `s`. */
void serde_on_register(struct serde *s, void (*note)(void *ctx, const char *text), void *ctx);

/* While it is dry, nothing is registered, so encoding only checks a text. NULL is fine. */
void serde_set_dry(struct serde *s, bool is_dry);

/* While this is set, serde_decode_for_filter() fails on a value that it cannot decode, even with
 * the format auto or `raw_on_error`. NULL is fine. */
void serde_require_decoded_values(struct serde *s, bool is_required);
/* From now on so does serde_decode(), unless `raw_on_error`: with E_CLOSED for lack of a registry,
 * and with E_MALFORMED if the value is at fault. NULL is fine. */
void serde_require_text(struct serde *s);

/* Has this part a format? False for NULL. */
bool serde_has(const struct serde *s, enum serde_part part);
/* Is its format only that of `is_implied`? False for NULL. */
bool serde_is_implied(const struct serde *s, enum serde_part part);
/* Has this part a format that concerns the record? An implied one needs a schema id, and leaves out
 * Kafka's internal topics, whose records only seem to have one. False for NULL. */
bool serde_applies(const struct serde *s, enum serde_part part, struct str topic,
		   const struct record *record);
/* Has this part a format, and a schema id in its frame or in a record header? False for NULL. */
bool serde_has_schema_id(const struct serde *s, enum serde_part part, const struct record *record);
/* Is this part of the record stored in another form than its text? False for NULL. */
bool serde_is_encoded(const struct serde *s, enum serde_part part, const struct record *record);

/* Can a text have the bytes of a decimal, which an escape marks as such? False for NULL. */
bool serde_shows_decimal_bytes(const struct serde *s);

/* The schema that a text was decoded with, possibly in another registry. */
struct serde_origin {
	int32_t schema_id;      /* 0: not known */
	struct str fingerprint; /* empty: not known */
};

static inline bool serde_origin_is_set(const struct serde_origin *origin)
{
	return origin->schema_id > 0 || origin->fingerprint.len > 0;
}

/* Encodes text as the bytes of a key or value. `out` borrows until the next call for the same part;
 * null (as for a tombstone) stays null. 0, E_MALFORMED (the text does not fit the schema: the
 * message names the field), or the error of a registry request (E_UNREACHABLE, E_AUTH, E_NOT_FOUND,
 * E_TIMEOUT, E_INVALID). The message begins with "key: " or "value: ".
 *
 * The schema is that of `origin`, if that is set and the arguments select none. If the topic's
 * subject lacks that schema, or it would refuse or round the value, the subject's latest is used.
 * A value that neither holds is rounded, by the origin's if possible. Each is logged once. */
MUST_USE int serde_encode(struct serde *s, enum serde_part part, struct str topic,
			  const struct serde_origin *origin, struct str text, struct slice *out,
			  struct err *err);

/* The root of a schema. At most one member is set. */
struct serde_root {
	const struct avro_type *avro;
	const struct protobuf_named *protobuf;
	const struct json_node *json;
};

/* The schema that serde_encode() uses for `topic`, borrowed while the serde lives; none for a
 * format without one, or a NULL serde. It registers nothing, so the types that a given schema takes
 * from its references stay undefined. Errors as serde_encode(). */
MUST_USE int serde_root(struct serde *s, enum serde_part part, struct str topic,
			struct serde_root *out, struct err *err);

/* 1 if the topic has a subject for this part; 0 if not, for NULL, and without a registry; or the
 * error of the request. */
MUST_USE int serde_find_subject(struct serde *s, enum serde_part part, struct str topic,
				struct err *err);

/* Would a header with this key contradict the schema id that serde_encode() puts in front of the
 * part? Readers prefer such a header, and then take the id for payload. */
bool serde_header_conflicts(const struct serde *s, enum serde_part part, struct str key);

/* Whether an error of decoding concerns access to the registry, and says nothing of the record. */
static inline bool serde_is_outage(int rc)
{
	return rc == E_UNREACHABLE || rc == E_TIMEOUT || rc == E_AUTH || rc == -EPROTO;
}

/* Decodes a record's key or value to text. Errors as serde_encode(); the caller prefixes the
 * message with "TOPIC-PARTITION@OFFSET". E_CLOSED: the arguments do not suffice for this record.
 * With the format auto or `raw_on_error`, only that, E_INTERRUPTED and an outage; a warning is
 * logged for the first key and the first value that are returned as stored. */
MUST_USE int serde_decode(struct serde *s, enum serde_part part, struct str topic,
			  const struct record *record, struct serde_text *out, struct err *err);
/* The same for a filter that reads only these members of an object: Avro omits the others, but
 * still validates them. `fields` ends with a null string; NULL: all. */
MUST_USE int serde_decode_for_filter(struct serde *s, enum serde_part part, struct str topic,
				     const struct record *record, const struct str *fields,
				     struct serde_text *out, struct err *err);

#endif
