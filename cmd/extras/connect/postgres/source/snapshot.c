/* The snapshot: each table through COPY, in one REPEATABLE READ transaction. */
#include "cmd/extras/connect/postgres/source/source_int.h"

#include "base/text_list.h"

#include <stdlib.h>
#include <strings.h>

/* Before this version, a partitioned table has no changes of its own. */
#define PARTITION_ROOT_VERSION_MIN 130000

static const char begin_sql[] =
	"BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; %s SET LOCAL lock_timeout = %lld";

/* The current partitions that in the snapshot are outside of the table, or do not exist. */
static const char attached_sql[] =
	"WITH RECURSIVE tree (id) AS (SELECT '%u'::oid"
	"  UNION SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = id)"
	" SELECT relid::oid FROM pg_partition_tree('%u') WHERE relid::oid NOT IN (TABLE tree)";

/* No row unless the table is partitioned. Privileges on columns do not include tableoid. */
static const char tableoid_sql[] = "SELECT has_column_privilege(oid, 'tableoid', 'SELECT')"
				   " FROM pg_class WHERE oid = $1::regclass AND relkind = 'p'";

/* The FROM item for a table's rows. */
static const char *table_source(struct cdc_source *source, const struct cdc_listed *listed)
{
	const json_t *blocking = source->snapshot.blocking;
	const char *select = blocking ? json_string_value(json_object_get(blocking, listed->id))
				      : props_get(&source->config.overrides, listed->id);

	if (!select)
		return listed->quoted;

	struct str text = java_trim(str_of(select));

	text.len -= text.len > 0 && text.data[text.len - 1] == ';';
	return arena_printf(&source->arena, "(%.*s\n) AS overridden", STR(text));
}

/* Returns the number of rows. */
static int count_rows(struct cdc_source *source, const char *sql, const char *param,
		      struct err *err)
{
	PGresult *result;
	int rc = pg_query(&source->sql, sql, &param, param ? 1 : 0, &result, err);

	if (rc < 0)
		return rc;
	rc = source->sql.lib->PQntuples(result);
	source->sql.lib->PQclear(result);
	return rc;
}

/* ---- The tables ------------------------------------------------------------------------------ */

static int listed_order(const void *a, const void *b)
{
	const struct cdc_listed *x = a, *y = b;

	return x->rank != y->rank ? (x->rank > y->rank) - (x->rank < y->rank)
				  : strcmp(x->id, y->id);
}

/* A signal's SELECT must not be able to end the read-only transaction. A query with a parameter is
 * a single statement, and without backslashes no setting changes where its literals end. */
static int check_signal_select(struct cdc_source *source, const char *from, struct err *err)
{
	const char *sql = arena_printf(&source->arena, "SELECT FROM %s LIMIT $1", from);

	if (strchr(from, '\\'))
		return err_set(err, E_INVALID, "its filter contains a backslash");
	return count_rows(source, sql, "0", err);
}

/* 1 or 0. Reading from a table takes the lock that keeps its definition until the snapshot ends. */
static int table_has_rows(struct cdc_source *source, const struct cdc_listed *listed,
			  struct err *err)
{
	const char *from = table_source(source, listed);
	const char *sql = arena_printf(&source->arena, "SELECT FROM %s LIMIT 1", from);
	int rc = 0;

	if (source->snapshot.blocking && from != listed->quoted)
		rc = check_signal_select(source, from, err);
	if (rc == 0)
		rc = count_rows(source, sql, NULL, err);
	/* It has been dropped or renamed since the snapshot was taken. */
	if (rc == E_INVALID && from == listed->quoted &&
	    strcmp(source->sql.sqlstate, UNDEFINED_TABLE) == 0)
		rc = E_AGAIN;
	if (rc == E_AUTH)
		return err_add(err, rc,
			       "snapshot of %s (the role needs SELECT and, with row-level "
			       "security, BYPASSRLS)",
			       listed->id);
	return rc < 0 ? err_add(err, rc, "snapshot of %s", listed->id) : rc;
}

/* Lists the tables to be read, in the order of table.include.list. */
static int list_tables(struct cdc_source *source, struct err *err)
{
	const struct cdc_config *config = &source->config;
	struct cdc_snapshot *snapshot = &source->snapshot;
	struct cdc_listing *listing = &snapshot->listing;
	int rc = cdc_catalog_list(&source->sql, config, &snapshot->arena, listing, err);
	size_t count = 0;

	if (rc < 0)
		return rc;
	for (size_t i = 0; i < listing->count; i++) {
		struct cdc_listed listed = listing->items[i];
		const struct cdc_rule *rule =
			cdc_config_match(config, CDC_INCLUDE_TABLE, listed.id);

		if (rule)
			listed.rank = (size_t)(rule - config->rules[CDC_INCLUDE_TABLE].items);
		if (snapshot->blocking ? json_object_get(snapshot->blocking, listed.id) != NULL
				       : cdc_config_snapshots(config, listed.schema, listed.id))
			listing->items[count++] = listed;
	}
	listing->count = count;
	qsort(listing->items, count, sizeof(*listing->items), listed_order);
	return 0;
}

static int lock_tables(struct cdc_source *source, struct err *err)
{
	struct cdc_snapshot *snapshot = &source->snapshot;

	for (size_t i = 0; i < snapshot->listing.count; i++) {
		int rc = table_has_rows(source, &snapshot->listing.items[i], err);

		if (rc < 0)
			return rc;
		if (rc > 0)
			snapshot->last_index = i;
	}
	return cdc_catalog_check_unaltered(
		&source->sql, cdc_listing_oids(&snapshot->listing, &source->arena), err);
}

int cdc_snapshot_open(struct cdc_source *source, const char *name, struct err *err)
{
	struct arena *arena = &source->arena;
	const char *import = name ? arena_printf(arena, "SET TRANSACTION SNAPSHOT %s;",
						 cdc_quote_literal(arena, str_of(name)))
				  : "";
	long long timeout_ms = connect_config_int(source->config.keys, "snapshot.lock.timeout.ms");
	struct cdc_snapshot *snapshot = &source->snapshot;
	struct pg *pg = &source->sql;
	int rc = pg_query(pg, arena_printf(arena, begin_sql, import, timeout_ms), NULL, 0, NULL,
			  err);

	if (rc == 0)
		rc = cdc_visibility_read(pg, &snapshot->arena, &snapshot->visibility, err);
	if (rc < 0)
		return rc;
	/* txid_current() would make the creation of other slots wait for the snapshot's end. */
	snapshot->stamp =
		(struct cdc_stamp){.time_us = cdc_now_us(), .xid = snapshot->visibility.xmax};
	rc = list_tables(source, err);
	return rc < 0 ? rc : lock_tables(source, err);
}

void cdc_snapshot_start(struct cdc_source *source)
{
	struct cdc_stamp *stamp = &source->snapshot.stamp;

	stamp->lsn = source->position.resume_lsn;
	if (source->snapshot.blocking)
		stamp->commit_lsn = source->position.commit_lsn;
	else
		source->position = (struct cdc_position){.resume_lsn = stamp->lsn,
							 .timeline = source->position.timeline,
							 .xid = stamp->xid,
							 .time_us = stamp->time_us,
							 .snapshot = CDC_SNAPSHOT_INCOMPLETE,
							 .requests = source->position.requests,
							 .cursor = source->position.cursor,
							 .blocking = source->position.blocking};
	source->has_moved = true;
	source->phase = CDC_SNAPSHOTTING;
	source_request_commit(source->context->task);
	say_info("%s: snapshot of %zu table(s) at " LSN_FORMAT, source->context->connector_name,
		 source->snapshot.listing.count, LSN(stamp->lsn));
}

void cdc_snapshot_close(struct cdc_source *source)
{
	struct cdc_snapshot *snapshot = &source->snapshot;

	cdc_table_free(snapshot->table);
	snapshot->table = NULL;
	snapshot->blocking = NULL;
	snapshot->has_begun = false;
	snapshot->listing.count = snapshot->index = snapshot->last_index = 0;
	arena_reset(&snapshot->arena);
}

/* ---- The rows -------------------------------------------------------------------------------- */

/* Sets the name that an override has for each column of the table, if any. Its case may differ. */
static int override_names(struct cdc_source *source, const char *override, const char **names,
			  struct err *err)
{
	const struct cdc_table *table = source->snapshot.table;
	const char *sql = arena_printf(&source->arena, "SELECT * FROM %s LIMIT 0", override);
	struct pg *pg = &source->sql;
	PGresult *result = NULL;
	int rc = pg_query(pg, sql, NULL, 0, &result, err);

	for (int field = 0; rc == 0 && field < pg->lib->PQnfields(result); field++) {
		const char *name = pg->lib->PQfname(result, field), **found = NULL;

		for (size_t i = 0; i < table->column_count; i++)
			if (strcmp(name, table->columns[i].name) == 0 ||
			    (!found && strcasecmp(name, table->columns[i].name) == 0))
				found = &names[i];
		if (found)
			*found = arena_strdup(&source->arena, name);
		else
			rc = err_set(err, E_INVALID,
				     "its override selects '%s', which is not one of its columns",
				     name);
	}
	pg->lib->PQclear(result);
	return rc;
}

/* All columns, with NULL for those that are not needed, which the role may be unable to read, and
 * for those that an override omits. */
static int select_list(struct cdc_source *source, const char *override, const char **out,
		       struct err *err)
{
	const struct cdc_table *table = source->snapshot.table;
	struct text_list columns = text_list_of(&source->arena, ", ");
	const char **names = arena_array(&source->arena, table->column_count + 1, sizeof(*names));
	int rc = override ? override_names(source, override, names, err) : 0;

	for (size_t i = 0; rc == 0 && i < table->column_count; i++) {
		const struct cdc_column *column = &table->columns[i];
		const char *name = override ? names[i] : column->name;

		text_list_add(&columns, "%s",
			      cdc_column_is_used(column) && name
				      ? cdc_quote_identifier(&source->arena, name)
				      : "NULL");
	}
	*out = columns.text;
	return rc;
}

/* A table's lock does not keep its schema from being renamed, nor another from taking that name. */
static int check_name(struct cdc_source *source, const struct cdc_listed *listed, struct err *err)
{
	const char *sql = arena_printf(&source->arena, "SELECT WHERE to_regclass($1) = '%u'::oid",
				       listed->oid);
	int rc = count_rows(source, sql, listed->quoted, err);

	return rc == 0 ? err_set(err, E_AGAIN, "its schema has been renamed") : MIN(rc, 0);
}

/* A table's lock does not block ATTACH PARTITION. The new partition would be read as of the
 * snapshot, without the changes up to its attachment, which are not this table's. The extended
 * condition finds such partitions itself, because one can be attached up to the moment that its
 * query is planned. */
static int omit_attached(struct cdc_source *source, const struct cdc_listed *listed,
			 const char **condition, struct err *err)
{
	struct arena *arena = &source->arena;
	struct pg *pg = &source->sql;
	PGresult *result;

	if (pg->lib->PQserverVersion(pg->conn) < PARTITION_ROOT_VERSION_MIN)
		return 0;

	int rc = pg_query(pg, tableoid_sql, &listed->quoted, 1, &result, err);

	if (rc < 0)
		return rc;

	bool is_partitioned = pg->lib->PQntuples(result) > 0;
	bool can_omit = is_partitioned && *pg->lib->PQgetvalue(result, 0, 0) == 't';
	const char *attached = arena_printf(arena, attached_sql, listed->oid, listed->oid);

	pg->lib->PQclear(result);
	if (can_omit) {
		/* Without NULLIF the planner expects no rows, and sorts the table. */
		*condition = arena_printf(
			arena, "%s AND NULLIF(tableoid = ANY (ARRAY(%s)), true) IS NOT NULL",
			*condition, attached);
	} else if (is_partitioned) {
		/* A table that is newer than the snapshot looks empty, except after COPY FREEZE. */
		const char *sql =
			arena_printf(arena, "SELECT FROM pg_class WHERE oid IN (%s)", attached);

		rc = count_rows(source, sql, NULL, err);
	}
	return rc > 0 ? err_set(err, E_AGAIN, "a partition has been attached") : rc;
}

static int table_open(struct cdc_source *source, struct err *err)
{
	struct cdc_snapshot *snapshot = &source->snapshot;
	const struct cdc_listed *listed = &snapshot->listing.items[snapshot->index];
	struct cdc_table *table = cdc_table_new(listed->oid, listed->schema, listed->name);
	const char *columns = NULL, *condition = "true", *from;

	arena_reset(&source->arena);
	from = table_source(source, listed);
	snapshot->table = table;
	snapshot->row_count = 0;
	out_reset(&snapshot->next_line);

	int rc = cdc_notify_snapshot(
		source, &(struct cdc_progress){.type = "IN_PROGRESS", .table = table->id}, err);

	if (rc == 0)
		rc = cdc_catalog_describe(&source->sql, &source->config, table, err);
	if (rc == 0)
		rc = cdc_table_build(table, &source->config, &source->converter, err);
	if (rc == 0)
		rc = select_list(source, from == listed->quoted ? NULL : from, &columns, err);
	if (rc == 0 && from == listed->quoted)
		rc = check_name(source, listed, err);
	if (rc == 0 && from == listed->quoted)
		rc = omit_attached(source, listed, &condition, err);
	if (rc < 0)
		return rc;
	snapshot->row = (struct cdc_tuple){
		arena_array(&table->arena, table->column_count + 1, sizeof(struct cdc_cell)),
		.count = table->column_count};

	const char *sql =
		arena_printf(&source->arena, "COPY (SELECT %s FROM %s WHERE %s) TO STDOUT", columns,
			     from, condition);

	return pg_query(&source->sql, sql, NULL, 0, NULL, err);
}

static int table_close(struct cdc_source *source, struct err *err)
{
	struct cdc_snapshot *snapshot = &source->snapshot;
	const struct cdc_progress progress = {"TABLE_SCAN_COMPLETED", snapshot->table->id,
					      "SUCCEEDED", snapshot->row_count};
	int rc = cdc_notify_snapshot(source, &progress, err);

	if (rc < 0)
		return rc;
	say_info("%s: read %lld row(s) of %s", source->context->connector_name,
		 (long long)snapshot->row_count, snapshot->table->id);
	cdc_table_free(snapshot->table);
	snapshot->table = NULL;
	snapshot->index++;
	return 0;
}

static const char *row_marker(const struct cdc_source *source, bool is_last)
{
	const struct cdc_snapshot *snapshot = &source->snapshot;
	bool is_first = snapshot->row_count == 0;

	if (is_last && snapshot->index == snapshot->last_index)
		return "last";
	if (is_first && snapshot->index == 0)
		return "first";
	if (is_last)
		return "last_in_data_collection";
	return is_first ? "first_in_data_collection" : "true";
}

/* Emits the row that has been held back. */
static int emit_row(struct cdc_source *source, bool is_last, struct err *err)
{
	struct cdc_snapshot *snapshot = &source->snapshot;
	const struct out line = snapshot->next_line;
	struct cdc_row rows[2];

	snapshot->next_line = snapshot->line;
	snapshot->line = line;
	out_reset(&snapshot->next_line);
	arena_reset(&source->arena);

	int rc = cdc_copy_split((char *)line.data, line.len, &snapshot->row, err);

	if (rc == 0)
		rc = cdc_table_convert(snapshot->table, &source->config, &source->converter,
				       &(struct cdc_tuple){0}, &snapshot->row, rows, err);
	if (cdc_skips_row(source, rc, err))
		return 0;
	source->events.stamp = snapshot->stamp;
	source->events.stamp.snapshot = row_marker(source, is_last);
	if (rc == 0)
		rc = cdc_emit_change(&source->events, snapshot->table, 'r', rows, err);
	source->has_moved = true;
	snapshot->row_count++;
	return rc;
}

/* Returns 1 at the end of the table. */
static int read_rows(struct cdc_source *source, int64_t timeout_ms, struct err *err)
{
	struct out *next_line = &source->snapshot.next_line;
	size_t bytes = 0;

	for (int i = 0; i < CDC_POLL_ROWS_MAX && bytes < CDC_POLL_BYTES_MAX; i++) {
		char *data;
		int len = pg_copy_get(&source->sql, i == 0 ? timeout_ms : 0, &data, err);

		if (len < 0)
			return len;

		int rc = next_line->len > 0 ? emit_row(source, len == 0, err) : 0;

		if (rc < 0 || len == 0)
			return rc < 0 ? rc : 1;
		out_bytes(next_line, data, len);
		bytes += len;
	}
	return 0;
}

/* Not in cdc_snapshot_start(), because no record may precede the first offset. */
static int snapshot_announce(struct cdc_source *source, struct err *err)
{
	const struct cdc_progress resolved = {.type = "DATA_COLLECTIONS_RESOLVED"};
	int rc = cdc_notify_snapshot(source, &(struct cdc_progress){.type = "STARTED"}, err);

	source->snapshot.has_begun = true;
	return rc < 0 ? rc : cdc_notify_snapshot(source, &resolved, err);
}

static int snapshot_end(struct cdc_source *source, const char *outcome, struct err *err)
{
	struct cdc_position *position = &source->position;
	int rc = cdc_notify_snapshot(source, &(struct cdc_progress){.type = outcome}, err);

	if (rc < 0)
		return rc;
	if (source->snapshot.blocking)
		json_array_remove(position->blocking, 0);
	else
		position->snapshot = CDC_SNAPSHOT_COMPLETE;
	if (json_array_size(position->blocking) == 0) {
		json_decref(position->blocking);
		position->blocking = NULL;
	}
	source->has_moved = true;
	source->owes_snapshot = source->snapshot.has_internal_error = false;
	source_request_commit(source->context->task);
	cdc_disconnect(source);
	return 0;
}

int cdc_snapshot_result(struct cdc_source *source, int rc, struct err *err)
{
	struct cdc_snapshot *snapshot = &source->snapshot;
	bool is_internal = pg_is_internal_error(&source->sql, rc);
	bool is_permanent = rc == E_INVALID || rc == E_AUTH || rc == E_MALFORMED ||
			    rc == E_UNSUPPORTED || is_internal;

	/* If a row causes it, each attempt would emit the rows before that one again. */
	if (is_internal && !snapshot->blocking) {
		if (snapshot->has_internal_error)
			return err_add(err, E_INVALID, "giving up after a second internal error");
		snapshot->has_internal_error = true;
	}
	if (!is_permanent || !snapshot->blocking || source->events.has_failed)
		return rc;
	task_warn(source->context->task, "skipping a blocking snapshot: %s", err_message(err));
	*err = (struct err){0};
	return snapshot_end(source, "ABORTED", err);
}

int cdc_snapshot_poll(struct cdc_source *source, int64_t timeout_ms, struct err *err)
{
	struct cdc_snapshot *snapshot = &source->snapshot;
	int rc = 0;

	if (!snapshot->has_begun)
		return snapshot_announce(source, err);
	if (!snapshot->table && snapshot->index < snapshot->listing.count)
		rc = table_open(source, err);
	if (rc == 0 && snapshot->table)
		rc = read_rows(source, timeout_ms, err);
	if (rc > 0)
		rc = table_close(source, err);
	if (rc < 0 && rc != E_TIMEOUT)
		return err_add(err, rc, "snapshot of %s",
			       snapshot->listing.items[snapshot->index].id);
	if (snapshot->index < snapshot->listing.count)
		return 0;
	say_info("%s: the snapshot is complete", source->context->connector_name);
	return snapshot_end(source, "COMPLETED", err);
}
