/* Reads unchanged TOAST values that an update lacks from the table: those that a sink cannot do
 * without, and those that Debezium's ReselectColumnsPostProcessor selects. They are the current
 * ones, which later changes in the stream may have written.
 *
 * Debezium also reads NULLs again. pgoutput distinguishes them from missing values, so that could
 * only replace a correct value.
 *
 * Source: Debezium 3.7, ReselectColumnsPostProcessor.java. */
#include "cmd/extras/connect/postgres/source/source_int.h"

#include "base/clock.h"
#include "base/text_list.h"
#include "cmd/extras/connect/policy.h"

#define VISIBLE_WAIT_MS 5000
#define VISIBLE_POLL_MS 2

/* The columns to read for an update. */
struct missing_columns {
	size_t *indexes;
	size_t count;
	bool is_needed; /* a sink cannot do without one of them */
};

/* For a transaction that has stayed invisible. Waiting is futile if it waits for the connector,
 * which confirms it only after the read. */
static int explain_invisibility(struct cdc_source *source, struct err *err)
{
	struct cdc_stream *stream = &source->stream;

	stream->awaits_connector = source->is_awaited;
	if (!stream->awaits_connector)
		return err_set(err, E_AGAIN, "transaction %u is not visible yet", stream->xid);
	return err_set(err, E_INVALID,
		       "the commit of transaction %u waits for this connector (name only other "
		       "standbys in synchronous_standby_names)",
		       stream->xid);
}

/* A transaction can be streamed before it is visible, and the row would then be older than the
 * change. A standby streams only what is visible. */
static int await_visible(struct cdc_source *source, struct err *err)
{
	struct cdc_stream *stream = &source->stream;
	int64_t deadline_ms = clock_mono_ms() + VISIBLE_WAIT_MS;

	while (!source->is_standby && !stream->is_visible) {
		struct cdc_visibility now;
		int rc = cdc_visibility_read(&source->sql, &source->arena, &now, err);

		if (rc < 0)
			return rc;
		stream->is_visible = cdc_visibility_includes(&now, stream->xid);
		if (stream->is_visible)
			break;
		if (stream->awaits_connector || clock_mono_ms() >= deadline_ms)
			return explain_invisibility(source, err);
		rc = task_wait(source->context->task, -1, 0, VISIBLE_POLL_MS);
		if (rc != E_TIMEOUT)
			return rc;
	}
	return 0;
}

/* The text of a column in the change; null for NULL and for a missing value. */
static struct str cell_text(const struct pgoutput_message *change, size_t index)
{
	if (change->after.cells[index].is_unchanged && change->before.cells)
		return change->before.cells[index].text;
	return change->after.cells[index].text;
}

static bool has_placeholder(struct cdc_source *source, const struct cdc_column *column)
{
	struct data_value placeholder;

	return cdc_convert_unchanged(&source->converter, &column->value_codec, &placeholder);
}

static bool is_needed(struct cdc_source *source, const struct cdc_table *table,
		      const struct cdc_column *column, const struct pgoutput_message *change)
{
	/* After a change of the key, a sink inserts the new row. */
	const bool may_change_key = change->before.cells || cdc_old_key_gap(table, &change->before);

	return connect_policy->refuses_loss && (may_change_key || !has_placeholder(source, column));
}

static bool is_selected(struct cdc_source *source, const struct cdc_table *table,
			const struct cdc_column *column)
{
	return source->config.reselects &&
	       cdc_config_includes(&source->config, CDC_INCLUDE_RESELECT,
				   arena_printf(&source->arena, "%s:%s", table->id, column->name));
}

static struct missing_columns missing_columns_find(struct cdc_source *source,
						   const struct cdc_table *table,
						   const struct pgoutput_message *change)
{
	struct missing_columns missing = {
		.indexes = arena_array(&source->arena, table->column_count, sizeof(size_t))};

	for (size_t i = 0; i < table->column_count; i++) {
		const struct cdc_column *column = &table->columns[i];

		if (!change->after.cells[i].is_unchanged || cell_text(change, i).data ||
		    !column->value_codec.schema || column->mask.data)
			continue;
		if (is_needed(source, table, column, change))
			missing.is_needed = true;
		else if (!is_selected(source, table, column))
			continue;
		missing.indexes[missing.count++] = i;
	}
	return missing;
}

static int row_query(struct cdc_source *source, const struct cdc_table *table,
		     const struct pgoutput_message *change, const char *columns, PGresult **out,
		     struct err *err)
{
	struct arena *arena = &source->arena;
	struct text_list condition = text_list_of(arena, " AND ");
	const char **params = arena_array(arena, table->column_count, sizeof(*params));
	size_t *index_columns = arena_array(arena, table->column_count, sizeof(*index_columns));
	size_t count = cdc_table_index_columns(table, index_columns);
	const size_t *keys = index_columns;

	if (count == 0 || source->config.reselects_by_event_key) {
		keys = table->key_columns;
		count = table->key_schema->field_count;
	}
	for (size_t i = 0; i < count; i++) {
		params[i] = str_dup(arena, cell_text(change, keys[i])).data;
		text_list_add(&condition, "%s = $%zu",
			      cdc_quote_identifier(arena, table->columns[keys[i]].name), i + 1);
	}

	const char *sql = arena_printf(arena, "SELECT %s FROM %s.%s WHERE %s LIMIT 1", columns,
				       cdc_quote_identifier(arena, table->schema),
				       cdc_quote_identifier(arena, table->name), condition.text);

	return pg_query(&source->sql, sql, params, count, out, err);
}

/* Whether null can stand for a value of a row that is gone, until its delete is streamed. */
static bool admits_null(struct cdc_source *source, const struct cdc_column *column)
{
	return source->config.is_strict && !strchr(source->config.skipped_ops, 'd') &&
	       column->value_codec.schema->is_optional && !has_placeholder(source, column);
}

/* For a query without a result: E_NOT_FOUND if the row is gone, E_AUTH if it may be hidden. */
static int explain_absence(struct cdc_source *source, const struct cdc_table *table,
			   struct err *err)
{
	const char *oid = arena_printf(&source->arena, "%u", table->oid);
	struct pg *pg = &source->sql;
	PGresult *result;
	int rc = pg_query(pg, "SELECT row_security_active($1::oid)", &oid, 1, &result, err);

	if (rc < 0)
		return rc;
	if (*pg->lib->PQgetvalue(result, 0, 0) == 't')
		rc = err_set(err, E_AUTH, "row-level security may hide the row (grant BYPASSRLS)");
	else
		rc = err_set(err, E_NOT_FOUND, "the row no longer exists");
	pg->lib->PQclear(result);
	return rc;
}

static int cells_read(struct cdc_source *source, const struct cdc_table *table,
		      const struct pgoutput_message *change, const size_t *missing, size_t count,
		      struct err *err)
{
	struct text_list columns = text_list_of(&source->arena, ", ");
	const struct libpq *lib = source->sql.lib;
	PGresult *result;

	for (size_t i = 0; i < count; i++)
		text_list_add(
			&columns, "%s",
			cdc_quote_identifier(&source->arena, table->columns[missing[i]].name));

	int rc = row_query(source, table, change, columns.text, &result, err);

	if (rc < 0)
		return rc;
	if (lib->PQntuples(result) == 0)
		rc = explain_absence(source, table, err);
	for (size_t i = 0; i < count; i++) {
		struct cdc_cell *cell = &change->after.cells[missing[i]];

		if (rc == 0 ||
		    (rc == E_NOT_FOUND && admits_null(source, &table->columns[missing[i]])))
			*cell = (struct cdc_cell){0};
		if (rc == 0 && !lib->PQgetisnull(result, 0, (int)i))
			cell->text =
				str_dup(&source->arena, str_of(lib->PQgetvalue(result, 0, (int)i)));
	}
	lib->PQclear(result);
	return rc;
}

/* Returns 0 if the update is to be emitted without the values. */
static int on_read_failure(struct cdc_source *source, const struct cdc_table *table, bool is_needed,
			   int rc, struct err *err)
{
	/* The task outlasts the wait for a commit, which an operator or another standby can end. */
	const int result = source->stream.awaits_connector ? E_AGAIN : E_INVALID;

	/* The delete of a row that is gone follows in the stream. */
	if (is_needed && source->config.is_strict && rc != E_NOT_FOUND &&
	    !source->config.requires_reselect)
		return err_set(
			err, result,
			"cannot read the unchanged TOAST values of %s: %s; as a last "
			"resort, " CDC_LENIENT
			" continues without them, and REPLICA IDENTITY FULL then avoids such reads",
			table->id, arena_strdup(&source->arena, err_message(err)));
	rc = err_add(err, result, "cannot reselect columns of %s", table->id);
	if (source->config.requires_reselect)
		return rc;
	task_warn(source->context->task, "%s", err_message(err));
	*err = (struct err){0};
	return 0;
}

int cdc_reselect(struct cdc_source *source, const struct cdc_table *table,
		 const struct pgoutput_message *change, struct err *err)
{
	/* cdc_table_convert() reports rows of the wrong width. */
	if (!table->key_schema || change->after.count != table->column_count ||
	    (change->before.cells && change->before.count != table->column_count))
		return 0;

	const struct missing_columns missing = missing_columns_find(source, table, change);
	/* While catching up, a failed query must not abort the snapshot's transaction. */
	bool has_savepoint = source->stream.mode != CDC_FOLLOW;
	struct pg *pg = &source->sql;

	if (missing.count == 0)
		return 0;

	int rc = has_savepoint ? pg_query(pg, "SAVEPOINT reselect", NULL, 0, NULL, err)
			       : await_visible(source, err);

	if (rc == 0)
		rc = cells_read(source, table, change, missing.indexes, missing.count, err);
	if (rc < 0 && rc != E_AGAIN && rc != E_INTERRUPTED)
		rc = on_read_failure(source, table, missing.is_needed, rc, err);
	if (rc < 0 || !has_savepoint)
		return rc;
	return pg_query(pg, "ROLLBACK TO reselect; RELEASE reselect", NULL, 0, NULL, err);
}
