/* Incremental snapshots: tables are read in chunks while streaming continues.
 *
 * A chunk is a range of keys, read in a short transaction. It is held until the stream has reached
 * the place where its rows belong (visibility.h), and is then emitted whole, together with the
 * position of the next one. Debezium instead brackets a chunk with two writes to the signal table,
 * and omits the rows that change in between.
 *
 * A transaction can be streamed before it is visible. A chunk that lacks it would undo its changes,
 * so none is read until all streamed transactions are visible, also those of earlier connections.
 *
 * As in Debezium, a table is read up to the greatest key that it had at the start, and one that
 * cannot be read is skipped with a warning. */
#include "cmd/extras/connect/postgres/source/source_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/text_list.h"

/* Without a snapshot in progress, the streamed transactions are checked once there are this
 * many. */
#define UNSEEN_COUNT_MAX 4096
/* How long the stream waits for them to become visible; the delay is usually a synchronous
 * standby's. */
#define UNSEEN_WAIT_MS 500
#define UNSEEN_POLL_MS 2
/* A chunk is held in memory. Equal and NULL keys may extend it by this many rows. */
#define EXTRA_ROWS_MAX 100000
#define QUERY_CANCELED "57014"

/* The stream waits meanwhile, so a table that is locked is retried later. */
static const char begin_sql[] = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;"
				" SET LOCAL lock_timeout = '1s'; SET LOCAL row_security = %s;"
				" SET LOCAL statement_timeout = %lld";

/* Changes whenever a column is altered, or another table gets the name. */
static const char version_sql[] =
	"SELECT string_agg(attrelid || '.' || xmin::text, ',' ORDER BY attnum) FROM pg_attribute"
	" WHERE attrelid = to_regclass($1)";

/* Only a synchronous standby delays a commit for as long as reconnecting takes. A snapshot lists
 * the running transactions only up to the last that has ended, so this query commits a new one. */
static const char delays_sql[] =
	"SELECT txid_current() WHERE current_setting('synchronous_standby_names') <> ''";

/* The parts of a chunk's queries. */
struct chunk_sql {
	const char *table;
	const char *filter;   /* the signal's condition */
	const char *keys;     /* "a, b" */
	const char *has_null; /* whether one of them is NULL */
	/* The operators that compare keys with the bounds must also order them. Those of a type
	 * outside of search_path, such as citext, are not its default ones. */
	const char *ascending, *descending;
	const char *identity; /* of the table and the keys, for the cursor */
	size_t key_count;
};

/* A member of the first request; NULL if it is absent or empty. */
static const char *request_text(const struct cdc_source *source, const char *name)
{
	const json_t *request = json_array_get(source->position.requests, 0);
	const char *text = json_string_value(json_object_get(request, name));

	return text && *text ? text : NULL;
}

static void chunk_discard(struct cdc_source *source)
{
	struct cdc_incremental *incremental = &source->incremental;

	if (incremental->rows)
		source->sql.lib->PQclear(incremental->rows);
	incremental->rows = NULL;
	json_decref(incremental->next_cursor);
	incremental->next_cursor = NULL;
	arena_reset(&incremental->arena);
}

static void table_forget(struct cdc_incremental *incremental)
{
	cdc_table_free(incremental->table);
	incremental->table = NULL;
}

void cdc_incremental_remove(struct cdc_source *source, size_t index)
{
	struct cdc_position *position = &source->position;

	if (index == 0) {
		chunk_discard(source);
		table_forget(&source->incremental);
		source->incremental.row_count = 0;
		json_decref(position->cursor);
		position->cursor = NULL;
	}
	json_array_remove(position->requests, index);
	if (json_array_size(position->requests) == 0) {
		json_decref(position->requests);
		position->requests = NULL;
		source->incremental.is_paused = false;
	}
	source->has_moved = true;
}

/* Ends the first request, whose table has been read or skipped. */
static int request_finish(struct cdc_source *source, const char *status, struct err *err)
{
	const json_t *requests = source->position.requests, *request = json_array_get(requests, 0);
	const struct cdc_progress progress = {"TABLE_SCAN_COMPLETED",
					      request_text(source, CDC_REQUEST_TABLE), status,
					      source->incremental.row_count};
	int rc = cdc_notify_incremental(source, request, &progress, err);

	if (rc == 0 && json_array_size(requests) == 1)
		rc = cdc_notify_incremental(source, request,
					    &(struct cdc_progress){.type = "COMPLETED"}, err);
	cdc_incremental_remove(source, 0);
	return rc;
}

void cdc_incremental_close(struct cdc_source *source)
{
	struct cdc_incremental *incremental = &source->incremental;

	chunk_discard(source);
	table_forget(incremental);
	free(incremental->unseen);
	incremental->unseen = NULL;
	incremental->unseen_count = incremental->unseen_cap = 0;
}

/* ---- Streamed transactions ------------------------------------------------------------------- */

static bool tracks_transactions(const struct cdc_source *source)
{
	/* A standby streams only what it has replayed, which is visible. */
	return !source->is_standby && (source->config.signal_table || source->config.signal_topic ||
				       source->position.requests || source->position.blocking);
}

void cdc_incremental_note(struct cdc_source *source, uint32_t xid)
{
	struct cdc_incremental *incremental = &source->incremental;

	if (!tracks_transactions(source))
		return;
	incremental->unseen = grow_array(incremental->unseen, incremental->unseen_count,
					 &incremental->unseen_cap, sizeof(*incremental->unseen));
	incremental->unseen[incremental->unseen_count++] = xid;
}

int cdc_incremental_open(struct cdc_source *source, struct err *err)
{
	struct cdc_visibility now = {0};
	struct pg *pg = &source->sql;
	PGresult *result;

	if (!tracks_transactions(source))
		return 0;

	int rc = pg_query(pg, delays_sql, NULL, 0, &result, err);

	if (rc < 0)
		return rc;
	if (pg->lib->PQntuples(result) > 0)
		rc = cdc_visibility_read(pg, &source->arena, &now, err);
	pg->lib->PQclear(result);
	for (size_t i = 0; rc == 0 && i < now.running_count; i++)
		cdc_incremental_note(source, now.running[i]);
	return rc;
}

/* Reads what is visible, and forgets the streamed transactions that are. */
static int visibility_update(struct cdc_source *source, struct err *err)
{
	struct cdc_incremental *incremental = &source->incremental;
	size_t count = 0;

	arena_reset(&incremental->arena);

	int rc = cdc_visibility_read(&source->sql, &incremental->arena, &incremental->visibility,
				     err);

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < incremental->unseen_count; i++)
		if (!cdc_visibility_includes(&incremental->visibility, incremental->unseen[i]))
			incremental->unseen[count++] = incremental->unseen[i];
	incremental->unseen_count = count;
	return 0;
}

/* Holds the stream while it waits; otherwise the latest transaction might always be invisible. */
int cdc_incremental_await_visible(struct cdc_source *source, struct err *err)
{
	int64_t deadline_ms = clock_mono_ms() + UNSEEN_WAIT_MS;

	chunk_discard(source); /* its visibility is about to be replaced */
	while (source->incremental.unseen_count > 0) {
		int rc = visibility_update(source, err);

		if (rc < 0 || source->incremental.unseen_count == 0)
			return rc;
		if (clock_mono_ms() >= deadline_ms)
			return err_set(err, E_AGAIN, "transaction %u is not visible yet",
				       source->incremental.unseen[0]);
		rc = task_wait(source->context->task, -1, 0, UNSEEN_POLL_MS);
		if (rc != E_TIMEOUT)
			return rc;
	}
	return 0;
}

/* ---- The table ------------------------------------------------------------------------------- */

static const char *table_quoted(struct arena *arena, const struct cdc_table *table)
{
	return arena_printf(arena, "%s.%s", cdc_quote_identifier(arena, table->schema),
			    cdc_quote_identifier(arena, table->name));
}

static int table_version(struct cdc_source *source, struct arena *arena, const char **out,
			 struct err *err)
{
	const char *name = table_quoted(&source->arena, source->incremental.table);
	struct pg *pg = &source->sql;
	PGresult *result;
	int rc = pg_query(pg, version_sql, &name, 1, &result, err);

	if (rc < 0)
		return rc;
	*out = arena_strdup(arena, pg->lib->PQgetvalue(result, 0, 0));
	pg->lib->PQclear(result);
	return 0;
}

static int table_describe(struct cdc_source *source, struct err *err)
{
	struct cdc_incremental *incremental = &source->incremental;
	const char *id = request_text(source, CDC_REQUEST_TABLE);
	struct cdc_listing listing;
	int rc = cdc_catalog_list(&source->sql, &source->config, &source->arena, &listing, err);

	table_forget(incremental);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < listing.count && !incremental->table; i++) {
		const struct cdc_listed *listed = &listing.items[i];

		if (strcmp(listed->id, id) == 0)
			incremental->table =
				cdc_table_new(listed->oid, listed->schema, listed->name);
	}
	if (!incremental->table)
		return err_set(err, E_NOT_FOUND, "it does not exist, or is not captured");
	rc = cdc_catalog_describe(&source->sql, &source->config, incremental->table, err);
	if (rc == 0)
		rc = cdc_table_build(incremental->table, &source->config, &source->converter, err);
	if (rc == 0)
		rc = table_version(source, &incremental->table->arena, &incremental->version, err);
	return rc;
}

/* Describes the table unless it is as for the previous chunk, and locks it. */
static int table_open(struct cdc_source *source, struct err *err)
{
	struct cdc_incremental *incremental = &source->incremental;
	struct arena *arena = &source->arena;
	const char *version = NULL;
	int rc = incremental->table ? table_version(source, arena, &version, err) : 0;

	if (rc == 0 && (!version || strcmp(version, incremental->version) != 0))
		rc = table_describe(source, err);
	if (rc < 0)
		return rc;

	const struct cdc_table *table = incremental->table;
	const char *sql = arena_printf(arena, "SELECT FROM %s LIMIT 0", table_quoted(arena, table));

	rc = pg_query(&source->sql, sql, NULL, 0, NULL, err);
	if (rc < 0)
		return rc;
	return cdc_catalog_check_unaltered(&source->sql, arena_printf(arena, "{%u}", table->oid),
					   err);
}

/* The columns that order the chunks: the signal's, or those of an index or of the records' key. */
static size_t order_columns(const struct cdc_source *source, size_t *out)
{
	const struct cdc_table *table = source->incremental.table;
	const char *surrogate = request_text(source, CDC_REQUEST_KEY);
	size_t count = 0;

	if (surrogate) {
		for (size_t i = 0; i < table->column_count; i++)
			if (strcmp(table->columns[i].name, surrogate) == 0)
				out[count++] = i;
		return count;
	}
	count = cdc_table_index_columns(table, out);
	if (count > 0 || !table->key_schema)
		return count;
	memcpy(out, table->key_columns, table->key_schema->field_count * sizeof(*out));
	return table->key_schema->field_count;
}

/* ---- Chunks ---------------------------------------------------------------------------------- */

static int chunk_sql_init(struct cdc_source *source, struct chunk_sql *sql, struct err *err)
{
	const struct cdc_table *table = source->incremental.table;
	const char *filter = request_text(source, CDC_REQUEST_FILTER);
	struct arena *arena = &source->arena;
	size_t *indexes = arena_array(arena, table->column_count + 1, sizeof(*indexes));
	size_t count = order_columns(source, indexes);
	struct text_list keys = text_list_of(arena, ", "), nulls = text_list_of(arena, " OR ");
	struct text_list up = text_list_of(arena, ", "), down = text_list_of(arena, ", ");
	struct text_list identity = text_list_of(arena, ",");

	text_list_add(&nulls, "false");
	text_list_add(&identity, "%u", table->oid);
	for (size_t i = 0; i < count; i++) {
		const struct cdc_column *column = &table->columns[indexes[i]];
		const char *name = cdc_quote_identifier(arena, column->name);

		text_list_add(&keys, "%s", name);
		text_list_add(&up, "%s USING <", name);
		text_list_add(&down, "%s USING >", name);
		text_list_add(&identity, "%s:%u", column->name, column->type_oid);
		if (column->is_optional)
			text_list_add(&nulls, "%s IS NULL", name);
	}
	*sql = (struct chunk_sql){
		.table = table_quoted(arena, table),
		.filter = filter ? filter : "true",
		.keys = keys.text,
		.has_null = nulls.text,
		.ascending = up.text,
		.descending = down.text,
		.identity = identity.text,
		.key_count = count,
	};
	if (count == 0)
		return err_set(err, E_INVALID,
			       "it has no key, or lacks the column of \"surrogate-key\"");
	return 0;
}

/* `offset` is a parameter because only a query without any may have several statements, and the
 * filter must not be able to end the read-only transaction. */
static int chunk_query(struct cdc_source *source, const struct chunk_sql *sql, const char *columns,
		       const char *rest, int64_t offset, PGresult **out, struct err *err)
{
	const char *param = arena_printf(&source->arena, "%lld", (long long)offset);
	const char *text =
		arena_printf(&source->arena, "SELECT %s FROM %s WHERE (%s\n) AND %s OFFSET $1",
			     columns, sql->table, sql->filter, rest);
	int rc = pg_query(&source->sql, text, &param, 1, out, err);

	/* Every retry would block the stream for just as long. */
	if (rc == E_AGAIN && strcmp(source->sql.sqlstate, QUERY_CANCELED) == 0 &&
	    pg_is_connected(&source->sql))
		return err_add(err, E_INVALID, "database.query.timeout.ms");
	if (pg_is_internal_error(&source->sql, rc))
		return err_add(err, E_INVALID, "reading a chunk");
	return rc;
}

/* Gives the key at `offset` in that order among the rows in `range`; NULL if there are fewer. */
static int key_find(struct cdc_source *source, const struct chunk_sql *sql, const char *range,
		    const char *order, int64_t offset, json_t **out, struct err *err)
{
	const char *rest = arena_printf(&source->arena, "NOT (%s) AND %s ORDER BY %s LIMIT 1",
					sql->has_null, range, order);
	const struct libpq *lib = source->sql.lib;
	PGresult *result;
	int rc = chunk_query(source, sql, sql->keys, rest, offset, &result, err);

	if (rc < 0)
		return rc;
	*out = lib->PQntuples(result) > 0 ? json_array() : NULL;
	for (int i = 0; *out && i < lib->PQnfields(result); i++)
		json_array_append_new(*out, json_string(lib->PQgetvalue(result, 0, i)));
	lib->PQclear(result);
	return 0;
}

/* "(a, b) OPERATOR ('1', '2')" */
static const char *key_compare(struct arena *arena, const struct chunk_sql *sql,
			       const char *operator_name, const json_t *key)
{
	struct text_list values = text_list_of(arena, ", ");

	for (size_t i = 0; i < json_array_size(key); i++)
		text_list_add(&values, "%s",
			      cdc_quote_literal(arena,
						str_of(json_string_value(json_array_get(key, i)))));
	return arena_printf(arena, "(%s) %s (%s)", sql->keys, operator_name, values.text);
}

/* The keys after `last` (NULL: from the first) up to and including `end` (NULL: none). */
static const char *key_range(struct arena *arena, const struct chunk_sql *sql, const json_t *last,
			     const json_t *end)
{
	if (!end)
		return "false";
	if (!last)
		return key_compare(arena, sql, "<=", end);
	return arena_printf(arena, "%s AND %s", key_compare(arena, sql, ">", last),
			    key_compare(arena, sql, "<=", end));
}

/* Rows with NULL in a key are in no range, and come with the first chunk. */
static int rows_read(struct cdc_source *source, const struct chunk_sql *sql, const json_t *last,
		     const json_t *end, struct err *err)
{
	const struct cdc_table *table = source->incremental.table;
	struct arena *arena = &source->arena;
	struct text_list columns = text_list_of(arena, ", ");

	for (size_t i = 0; i < table->column_count; i++) {
		const struct cdc_column *column = &table->columns[i];

		if (cdc_column_is_used(column))
			text_list_add(&columns, "%s", cdc_quote_identifier(arena, column->name));
		else
			text_list_add(&columns, "NULL");
	}

	const char *range = key_range(arena, sql, last, end);
	long long count_max = source->config.chunk_row_count + EXTRA_ROWS_MAX;
	const char *rest;

	if (last)
		rest = arena_printf(arena, "NOT (%s) AND %s", sql->has_null, range);
	else
		rest = arena_printf(arena, "(%s OR %s)", sql->has_null, range);
	rest = arena_printf(arena, "%s ORDER BY %s LIMIT %lld", rest, sql->ascending,
			    count_max + 1);

	int rc = chunk_query(source, sql, columns.text, rest, 0, &source->incremental.rows, err);

	if (rc == 0 && source->sql.lib->PQntuples(source->incremental.rows) > count_max)
		return err_set(err, E_TOO_LARGE,
			       "more than %d rows have NULL or the same value in %s (use a unique "
			       "\"surrogate-key\", or raise incremental.snapshot.chunk.size)",
			       EXTRA_ROWS_MAX, sql->keys);
	return rc;
}

/* A chunk ends at a key and not after a count of rows, because keys need not be unique. */
static int chunk_read(struct cdc_source *source, struct err *err)
{
	const json_t *cursor = source->position.cursor;
	json_t *last = json_object_get(cursor, "last"), *max = NULL, *end = NULL;
	struct chunk_sql sql;
	int rc = chunk_sql_init(source, &sql, err);

	if (rc < 0)
		return rc;
	if (str_is(str_of(json_string_value(json_object_get(cursor, "order"))), sql.identity) &&
	    json_array_size(last) == sql.key_count) {
		max = json_incref(json_object_get(cursor, "max"));
	} else {
		say_info("%s: incremental snapshot of %s", source->context->connector_name,
			 source->incremental.table->id);
		last = NULL;
	}
	if (!max)
		rc = key_find(source, &sql, "true", sql.descending, 0, &max, err);
	if (rc == 0)
		rc = key_find(source, &sql, key_range(&source->arena, &sql, last, max),
			      sql.ascending, source->config.chunk_row_count - 1, &end, err);
	if (rc == 0)
		rc = rows_read(source, &sql, last, end ? end : max, err);
	if (rc == 0 && end)
		source->incremental.next_cursor =
			json_pack("{ss sO sO}", "order", sql.identity, "last", end, "max", max);
	json_decref(end);
	json_decref(max);
	return rc;
}

static int chunk_try(struct cdc_source *source, struct err *err)
{
	long long timeout_ms = connect_config_int(source->config.keys, "database.query.timeout.ms");
	const char *begin = arena_printf(&source->arena, begin_sql,
					 source->obeys_policies ? "on" : "off", MAX(timeout_ms, 0));
	int rc = cdc_incremental_await_visible(source, err);

	if (rc == 0)
		rc = pg_query(&source->sql, begin, NULL, 0, NULL, err);
	if (rc == 0)
		rc = visibility_update(source, err);
	if (rc == 0)
		rc = table_open(source, err);
	return rc < 0 ? rc : chunk_read(source, err);
}

/* Postpones the chunk after a transient error, and skips the table after any other. */
static int chunk_failed(struct cdc_source *source, int rc, struct err *err)
{
	task_warn(source->context->task, "%s the incremental snapshot of %s: %s",
		  rc == E_AGAIN ? "postponing" : "skipping",
		  request_text(source, CDC_REQUEST_TABLE), err_message(err));
	*err = (struct err){0};
	if (rc != E_AGAIN)
		return request_finish(source,
				      rc == E_NOT_FOUND ? "UNKNOWN_SCHEMA" : "SQL_EXCEPTION", err);
	table_forget(&source->incremental);
	source->incremental.retry_ms = clock_mono_ms() + source->config.retry_wait_ms;
	return 0;
}

static bool wants_chunk(const struct cdc_source *source)
{
	return source->position.requests && !source->incremental.is_paused &&
	       !source->incremental.rows;
}

int cdc_incremental_read(struct cdc_source *source, struct err *err)
{
	struct cdc_incremental *incremental = &source->incremental;
	int64_t start_ms = clock_mono_ms();

	if (!wants_chunk(source) || start_ms < incremental->retry_ms) {
		if (incremental->unseen_count < UNSEEN_COUNT_MAX || incremental->rows)
			return 0;
		return visibility_update(source, err);
	}
	arena_reset(&source->arena);

	int rc = chunk_try(source, err);

	if (rc == E_INTERRUPTED || (rc < 0 && !pg_is_connected(&source->sql)))
		return rc;
	if (rc < 0)
		rc = chunk_failed(source, rc, err);
	if (rc < 0)
		return rc;
	/* The server may have terminated a stream that was silent for so long, and would do so
	 * after every attempt. Rows can be emitted early: the changes that follow lead to their
	 * state. */
	if (clock_mono_ms() - start_ms >= source->config.status_interval_ms)
		incremental->visibility.lsn = 0;
	if (source->sql.lib->PQtransactionStatus(source->sql.conn) == PQTRANS_IDLE)
		return 0;
	return pg_query(&source->sql, "ROLLBACK", NULL, 0, NULL, err);
}

int64_t cdc_incremental_timeout_ms(const struct cdc_source *source, int64_t timeout_ms)
{
	if (!wants_chunk(source))
		return timeout_ms;
	return MIN(timeout_ms, MAX(source->incremental.retry_ms - clock_mono_ms(), 0));
}

static int row_emit(struct cdc_source *source, int index, struct err *err)
{
	struct cdc_table *table = source->incremental.table;
	const PGresult *result = source->incremental.rows;
	const struct libpq *lib = source->sql.lib;
	struct cdc_tuple row = {
		arena_array(&source->arena, table->column_count + 1, sizeof(*row.cells)),
		table->column_count};
	struct cdc_row rows[2];

	for (size_t i = 0; i < row.count; i++) {
		row.cells[i] = (struct cdc_cell){0};
		if (!lib->PQgetisnull(result, index, (int)i))
			row.cells[i].text = str_of(lib->PQgetvalue(result, index, (int)i));
	}

	int rc = cdc_table_convert(table, &source->config, &source->converter,
				   &(struct cdc_tuple){0}, &row, rows, err);

	if (cdc_skips_row(source, rc, err))
		return 0;
	return rc < 0 ? rc : cdc_emit_change(&source->events, table, 'r', rows, err);
}

int cdc_incremental_emit(struct cdc_source *source, struct err *err)
{
	struct cdc_incremental *incremental = &source->incremental;
	struct cdc_position *position = &source->position;
	int count = source->sql.lib->PQntuples(incremental->rows), rc = 0;

	source->events.stamp = (struct cdc_stamp){.time_us = cdc_now_us(),
						  .lsn = position->resume_lsn,
						  .commit_lsn = position->commit_lsn,
						  .snapshot = CDC_INCREMENTAL};
	for (int i = 0; rc == 0 && i < count; i++) {
		arena_reset(&source->arena);
		rc = row_emit(source, i, err);
	}
	if (rc < 0) {
		/* A position cannot point into the middle of a chunk. */
		source->events.has_failed = true;
		return err_add(err, rc, "incremental snapshot of %s", incremental->table->id);
	}
	incremental->row_count += count;
	if (!incremental->next_cursor) {
		bool is_empty = count == 0 && !position->cursor;

		say_info("%s: the incremental snapshot of %s is complete",
			 source->context->connector_name, incremental->table->id);
		return request_finish(source, is_empty ? "EMPTY" : "SUCCEEDED", err);
	}
	json_decref(position->cursor);
	position->cursor = json_incref(incremental->next_cursor);
	source->has_moved = true;
	chunk_discard(source);

	const struct cdc_progress progress = {.type = "IN_PROGRESS",
					      .table = incremental->table->id};

	return cdc_notify_incremental(source, json_array_get(position->requests, 0), &progress,
				      err);
}
