/* Logical replication: from pgoutput's messages to events and positions. */
#include "cmd/extras/connect/postgres/source/source_int.h"

#include "base/clock.h"
#include "base/mem.h"

#define UNDEFINED_OBJECT "42704"
#define LINGER_MS 1
#define MESSAGES_VERSION_MIN 140000

/* From version 18, pgoutput only warns when it skips changes because the publication is missing.
 * libpq delivers the warning before any message that follows it. */
static void on_notice(void *ctx, const char *text)
{
	struct cdc_source *source = ctx;

	source->stream.has_gap |= pgoutput_is_missing_publication(text);
	say_warn("%s: PostgreSQL: %.*s", source->context->connector_name, (int)strcspn(text, "\n"),
		 text);
}

int cdc_stream_start(struct cdc_source *source, enum cdc_stream_mode mode, struct err *err)
{
	struct cdc_stream *stream = &source->stream;
	struct pg *pg = &source->replication;
	uint64_t lsn = source->position.resume_lsn;
	struct out names;

	pg->lib->PQsetNoticeProcessor(pg->conn, on_notice, source);
	/* The option is a list of identifiers in a literal; the replication grammar has no escape
	 * strings. */
	out_init(&names, SIZE_MAX);
	for (const char *at = cdc_quote_identifier(&source->arena, source->config.publication); *at;
	     at++)
		out_bytes(&names, *at == '\'' ? "''" : at, 1 + (*at == '\''));

	const char *sql = arena_printf(
		&source->arena,
		"START_REPLICATION SLOT \"%s\" LOGICAL " LSN_FORMAT
		" (proto_version '1', publication_names '%.*s'%s)",
		source->config.slot, LSN(lsn), (int)names.len, (const char *)names.data,
		pg->lib->PQserverVersion(pg->conn) >= MESSAGES_VERSION_MIN ? ", messages 'true'"
									   : "");
	int rc = pg_query(pg, sql, NULL, 0, NULL, err);

	out_fini(&names);
	if (rc < 0)
		return err_add(err, rc, "streaming from the slot %s", source->config.slot);
	say_info("%s: streaming from " LSN_FORMAT "%s", source->context->connector_name, LSN(lsn),
		 mode == CDC_FOLLOW ? "" : " up to the snapshot");
	stream->mode = mode;
	if (mode == CDC_FOLLOW)
		source->has_yielded = false;
	source->owns_slot = true;
	source->phase = CDC_STREAMING;
	return 0;
}

void cdc_stream_stop(struct cdc_source *source)
{
	struct cdc_stream *stream = &source->stream;
	struct cdc_table *table;

	pg_close(&source->replication);
	MAP_FOREACH (&stream->tables, table, struct cdc_table, node) {
		map_remove(&stream->tables, &table->node);
		cdc_table_free(table);
	}
	free(stream->origin);
	*stream = (struct cdc_stream){.tables = stream->tables};
	source->events.is_muted = source->events.is_counting = false;
}

static int send_status(struct cdc_source *source, uint64_t flushed_lsn, struct err *err)
{
	uint8_t status[PGOUTPUT_STATUS_BYTES];

	pgoutput_status(status, MAX(source->stream.received_lsn, flushed_lsn), flushed_lsn,
			cdc_now_us());

	int rc = pg_copy_put(&source->replication, status, sizeof(status), err);

	/* Also if the server has only ended the COPY. The next connection reveals the cause. */
	return rc == E_INVALID ? E_AGAIN : rc;
}

int cdc_stream_report(struct cdc_source *source, struct err *err)
{
	int64_t now_ms = clock_mono_ms();

	if (now_ms < source->stream.status_ms)
		return 0;
	source->stream.status_ms = now_ms + source->config.status_interval_ms;

	int rc = send_status(source, source->config.confirms ? source->stored_lsn : 0, err);

	/* A wildcard is meant for physical standbys, and commits must not wait for Kafka's offsets
	 * instead. A standby without a flushed position is no candidate, and its slot stays where
	 * it is (syncrep.c, walsender.c). */
	if (rc == 0 && source->is_wildcard_standby)
		rc = send_status(source, 0, err);
	return rc;
}

/* ---- Tables ---------------------------------------------------------------------------------- */

static int table_describe(struct cdc_source *source, struct cdc_table *table, struct err *err)
{
	int rc = cdc_catalog_describe(&source->sql, &source->config, table, err);

	return rc < 0 ? rc : cdc_table_build(table, &source->config, &source->converter, err);
}

static struct cdc_table *table_find(struct cdc_source *source, uint32_t oid)
{
	struct map_node *node = map_get(&source->stream.tables, &oid, sizeof(oid));

	return node ? CONTAINER_OF(node, struct cdc_table, node) : NULL;
}

/* A Relation message precedes a table's first change, and the first after its definition may have
 * changed. */
static int on_relation(struct cdc_source *source, const struct pgoutput_message *message,
		       struct err *err)
{
	struct map *tables = &source->stream.tables;
	struct cdc_table *table = table_find(source, message->relation_oid);

	if (table)
		map_remove(tables, &table->node);
	cdc_table_free(table);
	table = cdc_table_new(message->relation_oid, message->schema, message->name);
	map_put(tables, &table->node, &table->oid, sizeof(table->oid));
	source->stream.described = table;
	table->identity = message->identity;
	table->identity_names = arena_array(&table->arena, message->count + 1, sizeof(char *));
	for (size_t i = 0; i < message->count; i++)
		if (message->columns[i].is_identity)
			table->identity_names[table->identity_count++] =
				arena_strdup(&table->arena, message->columns[i].name);
	if (!cdc_config_captures(&source->config, table->schema, table->id))
		return 0;
	table->column_count = message->count;
	table->columns = arena_array(&table->arena, message->count + 1, sizeof(*table->columns));
	for (size_t i = 0; i < message->count; i++) {
		const struct pgoutput_column *column = &message->columns[i];

		table->columns[i] = (struct cdc_column){arena_strdup(&table->arena, column->name),
							column->type_oid, column->typmod,
							.is_identity = column->is_identity};
	}
	return table_describe(source, table, err);
}

/* ---- Events ---------------------------------------------------------------------------------- */

static void stamp_event(struct cdc_source *source, uint64_t lsn)
{
	const struct cdc_stream *stream = &source->stream;

	source->events.stamp = (struct cdc_stamp){.time_us = stream->commit_us,
						  .xid = stream->xid,
						  .lsn = lsn,
						  .commit_lsn = source->position.commit_lsn,
						  .origin = stream->origin,
						  .origin_lsn = stream->origin_lsn};
}

static void position_move(struct cdc_source *source, enum pgoutput_type type)
{
	struct cdc_position *position = &source->position;

	position->type = type;
	position->is_in_transaction = source->stream.is_in_transaction;
	position->event = source->stream.event;
	position->xid = source->stream.xid;
	position->time_us = source->stream.commit_us;
	if (position->snapshot == CDC_SNAPSHOT_COMPLETE)
		position->snapshot = CDC_SNAPSHOT_NONE;
	source->has_moved = true;
}

static int emit_owed_begin(struct cdc_source *source, struct err *err)
{
	const struct cdc_position *position = &source->position;
	struct cdc_stream *stream = &source->stream;

	if (!stream->owes_begin)
		return 0;
	stream->owes_begin = false;
	stamp_event(source, stream->begin_lsn);
	source->events.is_muted = position->is_in_transaction && position->xid == stream->xid;
	return cdc_emit_begin(&source->events, err);
}

/* From here to event_leave() only emitting may fail, because the position cannot point between the
 * records of one event. */
static int event_enter(struct cdc_source *source, const struct pgoutput_message *message,
		       struct err *err)
{
	struct cdc_stream *stream = &source->stream;
	int rc = emit_owed_begin(source, err);

	stream->event = cdc_event_next(stream->event, message);
	stamp_event(source, message->lsn);
	source->events.is_muted =
		cdc_position_covers(&source->position, stream->xid, stream->event);
	return rc;
}

static void event_leave(struct cdc_source *source, enum pgoutput_type type)
{
	if (!source->events.is_muted)
		position_move(source, type);
	source->events.is_muted = false;
}

static int change_convert(struct cdc_source *source, struct cdc_table *table,
			  const struct pgoutput_message *message, struct cdc_row rows[2],
			  struct err *err)
{
	for (;;) {
		source->converter.has_new_label = false;

		int rc = cdc_table_convert(table, &source->config, &source->converter,
					   &message->before, &message->after, rows, err);

		/* No message announces a new label of an enum. One that has been renamed since is
		 * never found, so this looks once in a transaction. */
		if (rc < 0 || !source->converter.has_new_label || source->stream.has_refreshed)
			return rc;
		source->stream.has_refreshed = true;
		rc = table_describe(source, table, err);
		if (rc < 0)
			return rc;
	}
}

/* An insert, update or delete, or the truncation of one table. */
static int on_change(struct cdc_source *source, const struct pgoutput_message *message,
		     uint32_t oid, char op, struct err *err)
{
	struct cdc_stream *stream = &source->stream;
	struct cdc_table *table = table_find(source, oid);
	struct cdc_row rows[2];
	int rc = 0;

	if (!table || !stream->is_in_transaction)
		return err_set(err, E_CORRUPT,
			       "pgoutput sent a change at " LSN_FORMAT " without %s",
			       LSN(message->lsn), table ? "a transaction" : "its table");
	if (stream->described && stream->described != table && op != 't')
		cdc_old_key_add_partition(table, stream->described);
	stream->described = NULL;
	/* Debezium does not count these either. */
	if (!table->columns)
		return 0;
	cdc_old_key_prepare(table, &stream->tables);

	bool is_repeated = cdc_position_covers(&source->position, stream->xid,
					       cdc_event_next(stream->event, message));

	if (is_repeated && !source->config.has_transactions)
		op = 0;
	if (op == 'u' && !is_repeated)
		rc = cdc_reselect(source, table, message, err);
	if (rc == 0 && op)
		rc = change_convert(source, table, message, rows, err);
	if (rc == 0 && op)
		rc = cdc_old_key_check(&source->config, table, message, &rows[0].key, err);
	if (cdc_skips_row(source, rc, err)) {
		op = 0;
		rc = 0;
	}
	if (rc == 0 && op == 'c' && !is_repeated && source->config.has_table_signals &&
	    cdc_config_is_signal_table(&source->config, table->id))
		rc = cdc_signal_row(source, &message->after, err);
	if (rc == 0)
		rc = event_enter(source, message, err);
	if (rc == 0 && op)
		rc = cdc_emit_change(&source->events, table, op, rows, err);
	if (rc == 0)
		event_leave(source, message->type);
	return rc;
}

static int on_logical_message(struct cdc_source *source, const struct pgoutput_message *message,
			      struct err *err)
{
	struct cdc_position *position = &source->position;

	/* A logical message outside of a transaction is a transaction of its own, without a
	 * time. */
	if (!source->stream.is_in_transaction) {
		position->resume_lsn = position->commit_lsn = message->lsn;
		source->stream.commit_us = position->time_us;
	}

	int rc = event_enter(source, message, err);

	if (rc == 0 && cdc_config_includes(&source->config, CDC_INCLUDE_PREFIX, message->name))
		rc = cdc_emit_message(&source->events, message->name, message->content, err);
	/* An offset's event count is valid only if the offset's type is that of a change: Debezium
	 * leaves a stale count in the offset of a message. */
	if (rc == 0)
		event_leave(source,
			    source->stream.event.ordinal > 0 ? position->type : message->type);
	return rc;
}

static void on_begin(struct cdc_stream *stream, const struct pgoutput_message *message)
{
	stream->is_in_transaction = stream->owes_begin = true;
	stream->has_refreshed = stream->is_visible = stream->awaits_connector = false;
	stream->xid = message->xid;
	stream->commit_us = message->commit_us;
	stream->begin_lsn = message->lsn;
	stream->event = (struct cdc_event_id){0};
}

static void on_origin(struct cdc_stream *stream, const struct pgoutput_message *message)
{
	free(stream->origin);
	stream->origin = xstrdup(message->name);
	stream->origin_lsn = message->commit_lsn;
	/* Of Begin and Origin, only this message has an LSN. */
	stream->begin_lsn = message->lsn;
}

static int on_commit(struct cdc_source *source, const struct pgoutput_message *message,
		     struct err *err)
{
	struct cdc_stream *stream = &source->stream;
	int rc = emit_owed_begin(source, err);

	stamp_event(source, message->lsn);
	source->events.is_muted = false;
	if (rc == 0)
		rc = cdc_emit_end(&source->events, err);
	if (rc < 0)
		return rc;
	stream->is_in_transaction = false;
	stream->received_lsn = message->lsn;
	source->position.resume_lsn = source->position.commit_lsn = message->lsn;
	position_move(source, PGOUTPUT_COMMIT);
	free(stream->origin);
	stream->origin = NULL;
	stream->xid = 0;
	return 0;
}

static int on_keepalive(struct cdc_source *source, const struct pgoutput_message *message,
			struct err *err)
{
	struct cdc_stream *stream = &source->stream;

	stream->received_lsn = MAX(stream->received_lsn, message->lsn);
	/* Every commit before it has been sent, so the slot can follow WAL that is not captured. */
	if (!stream->is_in_transaction && message->lsn > source->position.resume_lsn) {
		source->position.resume_lsn = message->lsn;
		source->has_moved = true;
	}
	/* A server that is shutting down requests replies until everything it has sent is flushed
	 * or, if the reply names no flushed position, received. It need not wait for the next
	 * commit of offsets. */
	return message->wants_reply ? send_status(source, 0, err) : 0;
}

static int on_message(struct cdc_source *source, const struct pgoutput_message *message,
		      struct err *err)
{
	int rc = 0;

	switch (message->type) {
	case PGOUTPUT_KEEPALIVE: return on_keepalive(source, message, err);
	case PGOUTPUT_BEGIN: on_begin(&source->stream, message); break;
	case PGOUTPUT_ORIGIN: on_origin(&source->stream, message); break;
	case PGOUTPUT_COMMIT: return on_commit(source, message, err);
	case PGOUTPUT_RELATION: return on_relation(source, message, err);
	case PGOUTPUT_TYPE: break;
	case PGOUTPUT_INSERT: return on_change(source, message, message->relation_oid, 'c', err);
	case PGOUTPUT_UPDATE: return on_change(source, message, message->relation_oid, 'u', err);
	case PGOUTPUT_DELETE: return on_change(source, message, message->relation_oid, 'd', err);
	case PGOUTPUT_TRUNCATE:
		for (size_t i = 0; rc == 0 && i < message->count; i++)
			rc = on_change(source, message, message->truncated_oids[i], 't', err);
		break;
	case PGOUTPUT_MESSAGE: return on_logical_message(source, message, err);
	}
	return rc;
}

static int discard_message(struct cdc_source *source, const struct pgoutput_message *message,
			   struct err *err)
{
	if (message->type == PGOUTPUT_KEEPALIVE)
		return on_keepalive(source, message, err);
	if (message->type == PGOUTPUT_BEGIN)
		source->stream.is_in_transaction = true;
	if (message->type == PGOUTPUT_COMMIT) {
		source->stream.is_in_transaction = false;
		source->position.resume_lsn = message->lsn;
	}
	return 0;
}

/* Whether rows with that visibility belong before the `next` message, which is NULL if it has not
 * arrived. */
static bool has_reached(const struct cdc_source *source, const struct cdc_visibility *visibility,
			const struct pgoutput_message *next)
{
	if (source->stream.is_in_transaction)
		return false;
	if (next && next->type == PGOUTPUT_BEGIN && !cdc_visibility_includes(visibility, next->xid))
		return true;
	return source->position.resume_lsn >= visibility->lsn;
}

/* Handles a message on the way to the snapshot, and starts the snapshot once it is there. */
static int catch_up(struct cdc_source *source, const struct pgoutput_message *message,
		    struct err *err)
{
	const struct cdc_visibility *visibility = &source->snapshot.visibility;

	if (!has_reached(source, visibility, message)) {
		int rc = source->stream.mode == CDC_DISCARD ? discard_message(source, message, err)
							    : on_message(source, message, err);

		if (rc < 0 || !has_reached(source, visibility, NULL))
			return rc;
	}
	cdc_stream_stop(source);
	cdc_snapshot_start(source);
	return 0;
}

/* Emits the chunk of an incremental snapshot if it belongs before `next`. */
static int release_chunk(struct cdc_source *source, const struct pgoutput_message *next,
			 struct err *err)
{
	if (!source->incremental.rows ||
	    !has_reached(source, &source->incremental.visibility, next))
		return 0;
	return cdc_incremental_emit(source, err);
}

static int follow(struct cdc_source *source, const struct pgoutput_message *message,
		  struct err *err)
{
	int rc = 0;

	/* This message has nothing in the arena, which emitting a chunk resets. */
	if (message->type == PGOUTPUT_BEGIN) {
		rc = release_chunk(source, message, err);
		cdc_incremental_note(source, message->xid);
	}
	if (rc == 0)
		rc = on_message(source, message, err);
	return rc < 0 ? rc : release_chunk(source, NULL, err);
}

/* Shortens `timeout_ms` to when the next chunk is due. */
static int read_chunk(struct cdc_source *source, int64_t *timeout_ms, struct err *err)
{
	/* The transaction that is being received may still request or stop snapshots. */
	if (source->stream.mode != CDC_FOLLOW || source->stream.is_in_transaction)
		return 0;

	int rc = cdc_incremental_read(source, err);

	if (rc == 0)
		rc = release_chunk(source, NULL, err);
	*timeout_ms = cdc_incremental_timeout_ms(source, *timeout_ms);
	return rc;
}

/* As in Debezium, only a missing table or a lost connection interrupts the stream. */
static int heartbeat_query(struct cdc_source *source, const char *query, struct err *err)
{
	struct pg *pg = &source->sql;
	int rc = pg_query(pg, query, NULL, 0, NULL, err);

	if (rc == 0 || rc == E_INTERRUPTED || !pg_is_connected(pg) ||
	    strcmp(pg->sqlstate, UNDEFINED_TABLE) == 0)
		return rc;
	task_warn(source->context->task, "heartbeat.action.query: %s", err_message(err));
	*err = (struct err){0};
	/* The query may have begun a transaction. */
	return pg_query(pg, "ROLLBACK", NULL, 0, NULL, err);
}

/* Shortens `timeout_ms` to when the next heartbeat is due. */
static int heartbeat(struct cdc_source *source, int64_t *timeout_ms, struct err *err)
{
	const struct cdc_config *config = &source->config;
	struct cdc_stream *stream = &source->stream;
	int64_t now_ms = clock_mono_ms();
	int rc = 0;

	/* While catching up, the SQL connection is in the snapshot's transaction. */
	if (config->heartbeat_interval_ms == 0 || stream->mode != CDC_FOLLOW)
		return 0;
	if (now_ms >= stream->heartbeat_ms) {
		const char *query = connect_config_text(config->keys, "heartbeat.action.query");

		stream->heartbeat_ms = now_ms + config->heartbeat_interval_ms;
		rc = query ? heartbeat_query(source, query, err) : 0;
		if (rc < 0)
			return err_add(err, rc, "heartbeat.action.query");
		arena_reset(&source->arena);
		rc = cdc_emit_heartbeat(&source->events, err);
		source->has_moved = true;
	}
	*timeout_ms = MIN(*timeout_ms, stream->heartbeat_ms - now_ms);
	return rc;
}

/* PostgreSQL sends each message by itself. Waking up for each one costs both sides more than the
 * message does, so a busy stream is left to accumulate. Returns E_TIMEOUT after such a pause. */
static int stream_linger(struct cdc_source *source, int64_t timeout_ms)
{
	if (!source->stream.is_drained)
		return 0;
	source->stream.is_drained = false;
	return task_wait(source->context->task, -1, 0, MIN(timeout_ms, LINGER_MS));
}

/* A slot that was prepared before its publication has changes that cannot be decoded. A new
 * connector without a snapshot then begins where it would with a new slot. */
static int on_missing_publication(struct cdc_source *source, struct err *err)
{
	if (source->position.resume_lsn >= source->retained_lsn)
		return err_set(
			err, E_NOT_FOUND,
			"the publication %s did not exist at the time of a change, which "
			"cannot be streamed with it (if publication.name was changed, change "
			"it back)",
			source->config.publication);
	say_warn("%s: the slot %s is older than the publication %s; skipping its changes up "
		 "to " LSN_FORMAT,
		 source->context->connector_name, source->config.slot, source->config.publication,
		 LSN(source->retained_lsn));
	source->position.resume_lsn = source->retained_lsn;
	source->has_moved = true;
	cdc_disconnect(source);
	*err = (struct err){0};
	return 0;
}

static bool is_snapshot_due(const struct cdc_source *source)
{
	return source->position.blocking && source->stream.mode == CDC_FOLLOW &&
	       !source->stream.is_in_transaction && clock_mono_ms() >= source->stream.blocking_ms;
}

/* A snapshot that lacks a streamed transaction would undo its changes. While one is not visible,
 * streaming continues. */
static int yield_to_snapshot(struct cdc_source *source, struct err *err)
{
	int rc = cdc_incremental_await_visible(source, err);

	if (rc == E_AGAIN && pg_is_connected(&source->sql)) {
		task_warn(source->context->task, "postponing a blocking snapshot: %s",
			  err_message(err));
		source->stream.blocking_ms = clock_mono_ms() + source->config.retry_wait_ms;
		*err = (struct err){0};
		return 0;
	}
	if (rc < 0)
		return rc;
	source->has_yielded = true;
	cdc_disconnect(source);
	return 0;
}

int cdc_stream_poll(struct cdc_source *source, int64_t timeout_ms, struct err *err)
{
	int rc = cdc_stream_report(source, err);
	size_t bytes = 0;

	if (rc == 0)
		rc = heartbeat(source, &timeout_ms, err);
	if (rc == 0 && source->stream.mode == CDC_FOLLOW)
		rc = cdc_signal_topic_poll(source, err);
	if (rc == 0)
		rc = read_chunk(source, &timeout_ms, err);
	if (rc == 0)
		rc = stream_linger(source, timeout_ms);
	for (int i = 0; rc == 0 && i < CDC_POLL_ROWS_MAX && bytes < CDC_POLL_BYTES_MAX; i++) {
		if (is_snapshot_due(source))
			return yield_to_snapshot(source, err);

		struct pgoutput_message message = {0};
		char *data;
		int len = pg_copy_get(&source->replication, i == 0 ? timeout_ms : 0, &data, err);

		if (source->stream.has_gap ||
		    (len == E_INVALID &&
		     strcmp(source->replication.sqlstate, UNDEFINED_OBJECT) == 0))
			return on_missing_publication(source, err);
		source->stream.is_drained = len == E_TIMEOUT && i > 0;
		if (len <= 0)
			return len < 0 ? len : err_set(err, E_AGAIN, "PostgreSQL ended the stream");
		bytes += len;
		arena_reset(&source->arena);
		rc = pgoutput_decode((struct str){data, len}, &source->arena, &message, err);
		if (rc == 0 && source->stream.mode == CDC_FOLLOW)
			rc = follow(source, &message, err);
		else if (rc == 0)
			rc = catch_up(source, &message, err);
		if (source->phase != CDC_STREAMING)
			break;
		/* A steady stream must not keep the next chunk from being read. */
		if (message.type == PGOUTPUT_COMMIT && cdc_incremental_timeout_ms(source, 1) == 0)
			break;
	}
	return rc;
}
