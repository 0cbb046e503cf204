/* A captured table: its topic and schemas, and its rows as keys and values. No I/O.
 *
 * The catalog fills in the columns, and cdc_table_build() derives the rest, again whenever they
 * change. Source: Debezium 3.7, TableSchemaBuilder.java and PostgresChangeRecordEmitter.java. */
#ifndef KAVKA_CMD_CONNECT_POSTGRES_SOURCE_TABLE_H
#define KAVKA_CMD_CONNECT_POSTGRES_SOURCE_TABLE_H

#include "base/map.h"
#include "cmd/extras/connect/postgres/source/config.h"
#include "cmd/extras/connect/postgres/source/hash.h"
#include "cmd/extras/connect/postgres/source/pgoutput.h"

/* INDEX_MAX_KEYS */
#define CDC_INDEX_COLUMNS_MAX 32

struct cdc_column {
	const char *name;
	uint32_t type_oid;
	int32_t typmod;
	bool is_identity; /* according to pgoutput */

	/* From the catalog. */
	struct cdc_type type;
	const char *default_sql; /* may be NULL */
	bool is_optional;
	int key_rank; /* in the primary key or a unique index, from 1; 0: not in it */

	/* Derived. A codec without a schema is not used. */
	struct cdc_codec key_codec, value_codec;
	struct str mask;
	struct cdc_hash hash; /* without a digest: not hashed */
	int32_t length_max;   /* < 0: not truncated */
	bool has_warned;
};

/* The catalog has it, and changes lack it. */
struct cdc_absent_column {
	const char *name;
	bool is_generated;
	bool is_indexed; /* in the primary key or the unique index */
};

struct cdc_table {
	struct map_node node;
	struct arena arena;
	uint32_t oid;
	const char *schema, *name, *id; /* the id is "schema.name" */
	char identity;                  /* pg_class.relreplident, from pgoutput; 0 in a snapshot */
	struct cdc_column *columns;     /* NULL: not captured */
	size_t column_count;
	struct cdc_absent_column *absent;
	size_t absent_count;

	/* For old_key.c, also if it is not captured. */
	const char **identity_names; /* of the columns that pgoutput marks */
	size_t identity_count;
	uint32_t root_oid;        /* the table that its changes are published as; 0: itself */
	bool knows_old_keys;      /* the next two are set */
	bool logs_whole_rows;     /* its identity, or that of each partition, is FULL */
	const char *unlogged_key; /* a key column that can change without an old row, or NULL */

	/* Derived. */
	struct str topic;
	const struct data_schema *key_schema; /* NULL: it has no key */
	const struct data_schema *value_schema;
	const struct data_schema *envelope_schema; /* events.c fills it in */
	size_t *key_columns;
};

/* A row; both values are null if the change has no such row. */
struct cdc_row {
	struct data_value key, value;
};

/* Copies the names. */
struct cdc_table *cdc_table_new(uint32_t oid, const char *schema, const char *name);
void cdc_table_free(struct cdc_table *table);

MUST_USE int cdc_table_build(struct cdc_table *table, const struct cdc_config *config,
			     struct cdc_converter *converter, struct err *err);

/* Whether it is in the key or the value. The role may be unable to read other columns. */
bool cdc_column_is_used(const struct cdc_column *column);
/* Sets the indexes of the columns of the primary key or unique index. Returns how many. */
size_t cdc_table_index_columns(const struct cdc_table *table, size_t *out);

/* Converts the tuples of a change into converter->arena. Unchanged TOAST values of `after` are
 * taken from `before` if it has them. E_MALFORMED: a value does not fit its schema. */
MUST_USE int cdc_table_convert(struct cdc_table *table, const struct cdc_config *config,
			       struct cdc_converter *converter, const struct cdc_tuple *before,
			       const struct cdc_tuple *after, struct cdc_row rows[2],
			       struct err *err);

/* "TOPIC.SUFFIX", according to schema.name.adjustment.mode. */
struct str cdc_schema_name(const struct cdc_table *table, const struct cdc_config *config,
			   const char *suffix, struct cdc_converter *converter);

#endif
