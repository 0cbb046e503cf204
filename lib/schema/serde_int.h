/* The state that serde.c sets up for serde_encode.c and serde_decode.c. */
#ifndef KAVKA_SCHEMA_SERDE_INT_H
#define KAVKA_SCHEMA_SERDE_INT_H

#include "schema/decoded.h"
#include "schema/local_schema.h"
#include "schema/plain.h"
#include "schema/protobuf.h"
#include "schema/schemas.h"
#include "schema/serde.h"

#define SERDE_BYTES_MAX ((size_t)512 << 20)

enum strategy { BY_TOPIC, BY_RECORD, BY_TOPIC_AND_RECORD, STRATEGY_COUNT };

extern const char *const strategy_words[STRATEGY_COUNT];

/* The schema id that was resolved last, which the next record most likely has too. */
struct last_frame {
	const struct schema *schema; /* NULL: none */
	struct out topic, bytes;
	char name[SCHEMA_FRAME_NAME_MAX];
};

/* The result of looking up a fingerprint for a topic. */
struct found_origin {
	struct map_node node;
	const struct schema *schema; /* NULL: none */
};

/* What the registry has said of the ids in a topic. */
struct id_history {
	struct map_node node;
	unsigned unknown_count;
	uint64_t unknown_sizes; /* a bit for each size of their data, modulo 64 */
	bool has_known_id, lacks_schemas;
};

/* The format and state of either the keys or the values. */
struct part {
	const char *word; /* "key", "value" */
	bool has_format;
	bool is_framed;        /* a schema id precedes the payload */
	bool is_auto;          /* is_framed, but unframed data is accepted too */
	bool is_implied;       /* is_auto, but not by an option */
	bool is_standard;      /* protobuf-json was given, which is never readable */
	enum schema_kind kind; /* is_framed; SCHEMA_KIND_COUNT: any kind */
	enum protobuf_style style;
	enum plain_format plain;
	struct local_schema *local; /* NULL: none; otherwise the part is not framed */
	/* writing */
	int32_t schema_id;       /* 0: not given */
	const char *schema_text; /* NULL: not given */
	const char *schema_path; /* NULL: the text is not from a file */
	json_t *references;      /* of schema_text; NULL: none */
	const char *message;     /* Protobuf; NULL: the first */
	const char *subject;     /* NULL: by strategy */
	enum strategy strategy;
	/* schema_text without its references, if it is of that kind; NULL until it is needed */
	struct avro_schema *avro;
	struct protobuf_schema *protobuf; /* empty without a schema_text */
	const struct json_node *json;
	char *topic, *current_message; /* the cache key of `current` */
	const struct schema *current;
	struct map reported_rules; /* of struct map_node, by name */
	struct map origins;        /* of struct found_origin, by "TOPIC FINGERPRINT" */
	bool has_reported_rounding;
	struct last_frame last_frame;
	struct map id_histories; /* is_auto: of struct id_history, by topic */
	/* of the last call */
	const struct str *fields; /* NULL: all */
	bool is_for_filter;
	struct out text, bytes;
	struct decoded_shape shape;
	struct err error;
};

struct serde {
	struct arena arena;
	struct part parts[2];
	enum schema_use schema_use;
	enum protobuf_style mapping; /* the variant of PROTOBUF_MAPPING that is shown */
	enum avro_decimals decimals;
	bool requires_decoded_values, requires_text;
	bool is_plain, is_readable, raw_on_error, tolerates_outage, validates, is_confluent, is_dry;
	bool is_checking;        /* a schema that would be registered is only drafted */
	bool ignores_rules;      /* of data contracts: its texts are shown to nobody */
	struct schemas *schemas; /* NULL: no format needs them, or auto has no registry */
	struct err unusable;     /* why implied formats have no `schemas` */
	void (*note)(void *ctx, const char *text);
	void *note_ctx;
};

/* Whether the part was last written with a schema that is not registered yet: schemas_prepare(). */
static inline bool part_has_draft(const struct part *p)
{
	return p->schema_text && p->current && p->current->id == 0;
}

enum avro_style serde_avro_style(const struct serde *s);
/* The variant of the JSON mapping that a part is shown in. */
enum protobuf_style part_mapping(const struct serde *s, const struct part *p);
/* Warns once for each rule, which may be NULL. */
void part_report_rule(struct serde *s, struct part *p, const char *rule, const char *effect);
/* 0, or E_MALFORMED if the part's format needs another kind of schema. */
int part_check_kind(const struct part *p, const struct schema *schema, struct err *err);

#endif
