#include "cmd/extras/connect/postgres/source/catalog.h"

#include "base/text_list.h"

#include <stdlib.h>

static const char tables_sql[] =
	"SELECT c.oid, nspname, relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
	" WHERE relkind IN ('r', 'p') AND relpersistence <> 't'"
	" AND nspname NOT IN ('pg_catalog', 'information_schema')";

/* `key` is the index of the records' keys. $2 is the publication. PostgreSQL 11 has no column
 * attgenerated, 14 no prattrs, and 17 no pubgencols. */
static const char columns_sql[] =
	"WITH key AS (SELECT (indkey::int2[])[0:indnkeyatts - 1] AS numbers FROM pg_index"
	"  WHERE indrelid = $1 AND indisunique AND indisvalid AND indexprs IS NULL"
	"  AND indpred IS NULL ORDER BY indisprimary DESC, indisreplident DESC,"
	"  indexrelid::regclass::text COLLATE \"C\" LIMIT 1)"
	" SELECT attname, atttypid, atttypmod, attnotnull, pg_get_expr(adbin, adrelid),"
	"  (SELECT array_position(numbers, attnum) FROM key),"
	"  to_jsonb(a) ->> 'attgenerated', EXISTS (SELECT FROM pg_publication_rel r"
	"   WHERE prrelid = $1 AND to_jsonb(r) ->> 'prattrs' IS NOT NULL),"
	"  EXISTS (SELECT FROM pg_publication p WHERE pubname = $2"
	"   AND (to_jsonb(p) ->> 'pubgencols' = 's' OR EXISTS (SELECT FROM pg_publication_rel r"
	"    WHERE prpubid = p.oid AND prrelid = $1 AND to_jsonb(r) -> 'prattrs' @> "
	"to_jsonb(attnum))))"
	" FROM pg_attribute a LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum"
	" WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum";
enum {
	COLUMN_NAME,
	COLUMN_TYPE,
	COLUMN_TYPMOD,
	COLUMN_REQUIRED,
	COLUMN_DEFAULT,
	COLUMN_KEY,
	COLUMN_GENERATED,
	COLUMN_HAS_LIST,
	COLUMN_PUBLISHES_GENERATED
};

/* One row for the type, and one for each domain or array below it. */
static const char type_sql[] =
	"WITH RECURSIVE chain AS (SELECT $1::oid AS type, 0 AS depth UNION ALL"
	"  SELECT CASE WHEN typtype = 'd' THEN typbasetype ELSE typelem END, depth + 1"
	"  FROM chain JOIN pg_type t ON t.oid = type"
	"  WHERE typtype = 'd' OR (typelem <> 0 AND typlen = -1 AND typstorage <> 'p'))"
	" SELECT t.oid, typname, typtype, typtypmod, typnotnull,"
	"  (SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder) FROM pg_enum"
	"   WHERE enumtypid = t.oid)"
	" FROM chain JOIN pg_type t ON t.oid = type ORDER BY depth";
enum { TYPE_OID, TYPE_NAME, TYPE_KIND, TYPE_TYPMOD, TYPE_REQUIRED, TYPE_LABELS };

/* Unlike to_regclass(), it needs no privilege on the schema. */
static const char successor_sql[] =
	"SELECT c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
	" WHERE nspname = $1 AND relname = $2 AND relkind IN ('r', 'p')";

/* Finds the tables that were altered between the snapshot and their locks, by comparing the catalog
 * in the snapshot with functions that see its current state. TRUNCATE and some forms of ALTER TABLE
 * write new files, which the snapshot sees as empty. After a rename, a query would read the table
 * or column that has the name now. */
static const char altered_sql[] =
	"WITH RECURSIVE scanned (id) AS (SELECT unnest($1::oid[])"
	"  UNION SELECT inhrelid FROM pg_inherits JOIN scanned ON inhparent = id)"
	" SELECT relname FROM pg_class c JOIN scanned ON c.oid = id"
	" WHERE relfilenode <> 0 AND relfilenode IS DISTINCT FROM pg_relation_filenode(c.oid)"
	" UNION ALL SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
	" JOIN pg_attribute ON attrelid = c.oid AND attnum > 0 AND NOT attisdropped"
	" WHERE c.oid = ANY ($1) AND ARRAY[nspname, relname, attname]::text[] IS DISTINCT FROM"
	"  (pg_identify_object_as_address(c.tableoid, c.oid, attnum)).object_names LIMIT 1";

/* A row of a result. NULL reads as "" and 0. */
struct result_row {
	const struct libpq *lib;
	const PGresult *result;
	int index;
};

static const char *row_text(struct result_row row, int column)
{
	return row.lib->PQgetvalue(row.result, row.index, column);
}

static int64_t row_number(struct result_row row, int column)
{
	return strtoll(row_text(row, column), NULL, 10);
}

static const char *quote(struct arena *arena, struct str text,
			 void (*append)(struct out *out, struct str text))
{
	struct out out;

	out_init(&out, SIZE_MAX);
	append(&out, text);

	const char *quoted = arena_strndup(arena, (const char *)out.data, out.len);

	out_fini(&out);
	return quoted;
}

const char *cdc_quote_identifier(struct arena *arena, const char *name)
{
	return quote(arena, str_of(name), pg_quote_identifier);
}

const char *cdc_quote_literal(struct arena *arena, struct str text)
{
	return quote(arena, text, pg_quote_literal);
}

int cdc_catalog_list(struct pg *pg, const struct cdc_config *config, struct arena *arena,
		     struct cdc_listing *out, struct err *err)
{
	PGresult *result;
	int rc = pg_query(pg, tables_sql, NULL, 0, &result, err);

	if (rc < 0)
		return rc;

	int count = pg->lib->PQntuples(result);

	*out = (struct cdc_listing){arena_array(arena, count + 1, sizeof(*out->items)), 0};
	for (struct result_row row = {pg->lib, result, 0}; row.index < count; row.index++) {
		const char *schema = row_text(row, 1), *name = row_text(row, 2);
		const char *id = arena_printf(arena, "%s.%s", schema, name);

		if (!cdc_config_captures(config, schema, id))
			continue;
		out->items[out->count++] = (struct cdc_listed){
			.id = id,
			.schema = arena_strdup(arena, schema),
			.name = arena_strdup(arena, name),
			.quoted = arena_printf(arena, "%s.%s", cdc_quote_identifier(arena, schema),
					       cdc_quote_identifier(arena, name)),
			.oid = row_number(row, 0),
		};
	}
	pg->lib->PQclear(result);
	return 0;
}

const char *cdc_listing_oids(const struct cdc_listing *listing, struct arena *arena)
{
	struct text_list oids = text_list_of(arena, ",");

	for (size_t i = 0; i < listing->count; i++)
		text_list_add(&oids, "%u", listing->items[i].oid);
	return arena_printf(arena, "{%s}", oids.text);
}

int cdc_catalog_check_unaltered(struct pg *pg, const char *oids, struct err *err)
{
	PGresult *result;
	int rc = pg_query(pg, altered_sql, &oids, 1, &result, err);

	if (rc < 0)
		return rc;
	if (pg->lib->PQntuples(result) > 0)
		rc = err_set(err, E_AGAIN, "a table was altered as the snapshot began");
	pg->lib->PQclear(result);
	return rc;
}

static int describe_type(struct pg *pg, struct arena *arena, struct cdc_column *column,
			 struct err *err)
{
	const char *builtin = cdc_type_builtin(column->type_oid);
	struct cdc_type *type = &column->type;
	PGresult *result;

	/* A type that has been dropped since is most likely an enum. */
	*type = (struct cdc_type){builtin ? builtin : "text", builtin ? builtin : "text",
				  .typmod = column->typmod};
	if (builtin)
		return 0;

	const char *oid = arena_printf(arena, "%u", column->type_oid);
	int rc = pg_query(pg, type_sql, &oid, 1, &result, err);

	if (rc < 0)
		return rc;

	int count = pg->lib->PQntuples(result);

	for (struct result_row row = {pg->lib, result, 0}; row.index < count; row.index++) {
		const char *name = arena_strdup(arena, row_text(row, TYPE_NAME));
		char kind = row_text(row, TYPE_KIND)[0];

		if (row.index == 0)
			type->name = name;
		if (kind == 'd') {
			if (type->typmod < 0)
				type->typmod = (int32_t)row_number(row, TYPE_TYPMOD);
			if (!type->is_array && row_text(row, TYPE_REQUIRED)[0] == 't')
				column->is_optional = false;
		} else if (row.index + 1 < count) {
			type->is_array = true;
		} else {
			/* A table named "line" has a row type of that name. */
			bool is_scalar = kind == 'b' || kind == 'e' ||
					 cdc_type_builtin(row_number(row, TYPE_OID));

			type->base = is_scalar ? name : "";
			if (kind == 'e')
				type->labels = arena_strdup(arena, row_text(row, TYPE_LABELS));
		}
	}
	pg->lib->PQclear(result);
	return 0;
}

static void describe_column(struct result_row row, struct arena *arena, struct cdc_column *column)
{
	column->is_optional = row_text(row, COLUMN_REQUIRED)[0] != 't';
	if (*row_text(row, COLUMN_DEFAULT))
		column->default_sql = arena_strdup(arena, row_text(row, COLUMN_DEFAULT));
	column->key_rank = (int)row_number(row, COLUMN_KEY);
}

/* Lists the columns that are missing from changes. One that has been added since is not listed: it
 * comes after the last column of the changes, and would have been published. For a snapshot, it
 * lists the generated columns that the publication lacks. */
static void describe_absent(struct result_row row, const bool *is_present, struct cdc_table *table)
{
	int count = row.lib->PQntuples(row.result);
	bool is_past_last = false;
	const char *last = table->column_count ? table->columns[table->column_count - 1].name : "";

	table->absent = arena_array(&table->arena, count + 1, sizeof(*table->absent));
	table->absent_count = 0;
	for (row.index = 0; row.index < count; row.index++) {
		const char *name = row_text(row, COLUMN_NAME);
		bool is_generated = *row_text(row, COLUMN_GENERATED);
		bool is_newer =
			is_past_last && !is_generated && *row_text(row, COLUMN_HAS_LIST) != 't';
		bool is_unpublished = !table->identity && is_generated &&
				      *row_text(row, COLUMN_PUBLISHES_GENERATED) != 't';

		is_past_last |= strcmp(name, last) == 0;
		if ((is_present[row.index] || is_newer) && !is_unpublished)
			continue;
		table->absent[table->absent_count++] =
			(struct cdc_absent_column){arena_strdup(&table->arena, name), is_generated,
						   row_number(row, COLUMN_KEY) > 0};
	}
}

/* With the default identity, pgoutput marks the primary key as it was at the time of the change.
 * That also holds if the table has been altered or dropped since. */
static void prefer_identity(struct cdc_table *table)
{
	bool has_identity = false, has_key = false, differs = false;
	int rank = 0;

	for (size_t i = 0; i < table->column_count; i++) {
		const struct cdc_column *column = &table->columns[i];

		has_identity |= column->is_identity;
		has_key |= column->key_rank > 0;
		differs |= column->is_identity != (column->key_rank > 0);
	}
	if (!has_identity || !differs ||
	    (table->identity != 'd' && (table->identity != 'i' || has_key)))
		return;
	for (size_t i = 0; i < table->column_count; i++) {
		struct cdc_column *column = &table->columns[i];

		column->key_rank = column->is_identity ? ++rank : 0;
		column->is_optional &= !column->is_identity;
	}
}

static void describe_columns(struct result_row row, struct cdc_table *table)
{
	int count = row.lib->PQntuples(row.result), next = 0;
	bool *is_present = arena_zalloc(&table->arena, count + 1);

	if (!table->columns) {
		table->columns = arena_array(&table->arena, count + 1, sizeof(*table->columns));
		table->column_count = count;
		for (row.index = 0; row.index < count; row.index++)
			table->columns[row.index] = (struct cdc_column){
				.name = arena_strdup(&table->arena, row_text(row, COLUMN_NAME)),
				.type_oid = row_number(row, COLUMN_TYPE),
				.typmod = (int32_t)row_number(row, COLUMN_TYPMOD),
			};
	}
	for (size_t i = 0; i < table->column_count; i++) {
		struct cdc_column *column = &table->columns[i];

		*column = (struct cdc_column){column->name, column->type_oid, column->typmod,
					      column->is_identity, .is_optional = true};
		/* Both are in the same order, so the first try usually matches. */
		for (int tries = 0; tries < count; tries++) {
			row.index = next++ % count;
			if (strcmp(row_text(row, COLUMN_NAME), column->name) == 0) {
				describe_column(row, &table->arena, column);
				is_present[row.index] = true;
				break;
			}
		}
	}
	describe_absent(row, is_present, table);
	prefer_identity(table);
}

/* Replaces `columns` by those of the table that has the name now, if there is one. */
static int query_successor(struct pg *pg, const struct cdc_table *table, const char *publication,
			   PGresult **columns, struct err *err)
{
	const char *names[] = {table->schema, table->name};
	PGresult *result;
	int rc = pg_query(pg, successor_sql, names, ARRAY_LEN(names), &result, err);

	if (rc < 0)
		return rc;
	if (pg->lib->PQntuples(result) > 0) {
		const char *params[] = {pg->lib->PQgetvalue(result, 0, 0), publication};

		pg->lib->PQclear(*columns);
		*columns = NULL;
		rc = pg_query(pg, columns_sql, params, ARRAY_LEN(params), columns, err);
	}
	pg->lib->PQclear(result);
	return rc;
}

int cdc_catalog_describe(struct pg *pg, const struct cdc_config *config, struct cdc_table *table,
			 struct err *err)
{
	const char *params[] = {arena_printf(&table->arena, "%u", table->oid), config->publication};
	PGresult *result;
	int rc = pg_query(pg, columns_sql, params, ARRAY_LEN(params), &result, err);

	if (rc < 0)
		return rc;
	if (table->columns && pg->lib->PQntuples(result) == 0)
		rc = query_successor(pg, table, config->publication, &result, err);
	if (rc == 0)
		describe_columns((struct result_row){pg->lib, result, 0}, table);
	pg->lib->PQclear(result);
	for (size_t i = 0; rc == 0 && i < table->column_count; i++)
		rc = describe_type(pg, &table->arena, &table->columns[i], err);
	return rc;
}
