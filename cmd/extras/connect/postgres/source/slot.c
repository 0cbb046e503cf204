/* Connecting, and checking that the replication slot still retains the WAL that the position
 * needs. */
#include "cmd/extras/connect/postgres/source/source_int.h"

#include "base/clock.h"
#include "cmd/extras/connect/postgres/jdbc_url.h"

#include <stdio.h>
#include <stdlib.h>

#define UNDEFINED_FILE "58P01"
#define TRANSACTIONS_POLL_MS 100
#define REPLICATION_NAME "kavka replication"
#define SERVER_VERSION_MIN 110000
#define STANDBY_VERSION_MIN 160000
#define FAILOVER_VERSION_MIN 170000

/* Selects the text formats that types.h expects, pgoutput's warnings, and no limits on a long
 * snapshot. */
static const char session_sql[] =
	"SELECT set_config(name, value, false) FROM (VALUES ('DateStyle', 'ISO'),"
	" ('IntervalStyle', 'postgres'), ('TimeZone', 'UTC'), ('extra_float_digits', '3'),"
	" ('bytea_output', 'hex'), ('standard_conforming_strings', 'on'),"
	" ('client_min_messages', 'warning'),"
	" ('statement_timeout', '0'), ('transaction_timeout', '0'), ('idle_session_timeout', '0'),"
	" ('idle_in_transaction_session_timeout', '0')) AS wanted (name, value)"
	" WHERE current_setting(name, true) IS NOT NULL";

/* The driver's settings come first, so that the connector's own take precedence. */
static int open_with(struct pg *pg, const struct task_context *context, bool is_replication,
		     const struct jdbc_url *driver, struct arena *arena, struct err *err)
{
	const struct connect_config *keys = context->config;
	const struct pg_setting own[] = {
		{"host", connect_config_text(keys, "database.hostname")},
		{"port", connect_config_text(keys, "database.port")},
		{"user", connect_config_text(keys, "database.user")},
		{"password", connect_config_text(keys, "database.password")},
		{"dbname", connect_config_text(keys, "database.dbname")},
		{"keepalives", connect_config_bool(keys, "database.tcpKeepAlive") ? "1" : "0"},
		/* A server that has vanished is noticed within a minute or so. */
		{"keepalives_idle", "30"},
		{"keepalives_interval", "10"},
		{"tcp_user_timeout", "60000"},
		{"application_name", is_replication ? REPLICATION_NAME : "kavka"},
		{"replication", is_replication ? "database" : NULL},
		{0},
	};
	struct pg_setting *settings =
		arena_array(arena, driver->setting_count + ARRAY_LEN(own), sizeof(*settings));

	memcpy(settings, driver->settings, driver->setting_count * sizeof(*settings));
	memcpy(settings + driver->setting_count, own, sizeof(own));

	int rc = pg_open(pg, context->task, settings, driver->connect_timeout_ms, err);

	if (rc < 0)
		return rc;
	if (pg->lib->PQserverVersion(pg->conn) < SERVER_VERSION_MIN)
		return err_set(err, E_UNSUPPORTED, "the source needs PostgreSQL 11 or later");
	if (driver->search_path && !is_replication)
		rc = pg_query(pg, "SELECT set_config('search_path', $1, false)",
			      &driver->search_path, 1, NULL, err);
	return rc < 0 ? rc : pg_query(pg, session_sql, NULL, 0, NULL, err);
}

int cdc_open(struct pg *pg, const struct task_context *context, bool is_replication,
	     struct err *err)
{
	struct arena arena;
	struct connect_problems problems = {.arena = &arena};
	struct jdbc_url driver;

	arena_init(&arena);
	cdc_driver_read(&driver, context->config, NULL, &problems);

	int rc = connect_problems_error(&problems, err);

	if (rc == 0)
		rc = open_with(pg, context, is_replication, &driver, &arena, err);
	arena_fini(&arena);
	return rc;
}

/* Runs a statement and copies the `count` values of its first row; NULL if it has none. */
static int query_row(struct cdc_source *source, struct pg *pg, const char *sql, const char **values,
		     int count, struct err *err)
{
	PGresult *result;
	int rc = pg_query(pg, sql, NULL, 0, &result, err);

	if (rc < 0)
		return rc;
	for (int i = 0; i < count; i++)
		values[i] =
			pg->lib->PQntuples(result) > 0 && i < pg->lib->PQnfields(result)
				? arena_strdup(&source->arena, pg->lib->PQgetvalue(result, 0, i))
				: NULL;
	pg->lib->PQclear(result);
	return 0;
}

static uint64_t lsn_of(const char *text)
{
	return text ? pgoutput_parse_lsn(text) : 0;
}

static int open_sql(struct cdc_source *source, struct err *err)
{
	const char *given = connect_config_text(source->config.keys, "database.initial.statements");
	char *statements = arena_strdup(&source->arena, given ? given : ""), *to = statements;
	const char *row[3] = {0};
	int rc = cdc_open(&source->sql, source->context, false, err);

	/* Debezium splits them at single semicolons, so one within a statement is doubled. */
	for (const char *from = statements; *from; from += 1 + (from[0] == ';' && from[1] == ';'))
		*to++ = *from;
	*to = '\0';
	/* Makes row-level security cause an error instead of a snapshot that lacks rows. The
	 * configured statements may turn it on again. */
	if (rc == 0)
		rc = pg_query(&source->sql, "SET row_security = off", NULL, 0, NULL, err);
	if (rc == 0 && *statements)
		rc = pg_query(&source->sql, statements, NULL, 0, NULL, err);
	if (rc == 0 && *statements)
		rc = pg_query(&source->sql, session_sql, NULL, 0, NULL, err);
	if (rc == 0)
		rc = query_row(source, &source->sql,
			       "SELECT scale(0::money::numeric), pg_is_in_recovery(),"
			       " current_setting('row_security')",
			       row, ARRAY_LEN(row), err);
	if (row[0])
		source->converter.server_money_scale = (int32_t)strtol(row[0], NULL, 10);
	source->is_standby = str_is(str_of(row[1]), "t");
	source->obeys_policies = str_is(str_of(row[2]), "on");
	return rc;
}

/* A task that has just been stopped elsewhere may still hold the slot. So may this task's own lost
 * connection, for as long as the server takes to notice, which is why its owner has no deadline.
 * An offset shows that an earlier task of the connector was the owner. */
static int slot_is_busy(struct cdc_source *source, const char *pid, struct err *err)
{
	const struct connect_config *keys = source->config.keys;
	int64_t now_ms = clock_mono_ms();

	if (source->owns_slot || source->position.resume_lsn)
		return err_set(err, E_AGAIN, "the replication slot %s is active for PID %s",
			       source->config.slot, pid);
	if (!source->slot_deadline_ms)
		source->slot_deadline_ms =
			now_ms + connect_config_int(keys, "slot.max.retries") *
					 connect_config_int(keys, "slot.retry.delay.ms");
	return err_set(err, now_ms < source->slot_deadline_ms ? E_AGAIN : E_EXISTS,
		       "the replication slot %s is active for PID %s (each connector needs its own "
		       "slot.name)",
		       source->config.slot, pid);
}

/* Sets the LSN that the slot has been confirmed to, or 0 if there is no slot. */
static int slot_read(struct cdc_source *source, uint64_t *confirmed_lsn, struct err *err)
{
	const struct cdc_config *config = &source->config;
	const char *sql = arena_printf(&source->arena,
				       "SELECT plugin, database, active_pid, confirmed_flush_lsn,"
				       " to_jsonb(s) ->> 'synced'"
				       " FROM pg_replication_slots s WHERE slot_name = '%s'",
				       config->slot);
	const char *row[5];
	int rc = query_row(source, &source->sql, sql, row, ARRAY_LEN(row), err);

	*confirmed_lsn = 0;
	/* During a switchover, the primary's address can lead to a standby. */
	if (rc == 0 && source->is_standby &&
	    (source->sql.lib->PQserverVersion(source->sql.conn) < STANDBY_VERSION_MIN ||
	     str_is(str_of(row[4]), "true")))
		return err_set(err, E_AGAIN, "the standby cannot stream until it is promoted");
	if (rc == 0 && !row[0])
		source->slot_deadline_ms = 0;
	if (rc < 0 || !row[0])
		return rc;
	if (strcmp(row[0], "pgoutput") != 0 || strcmp(row[1], config->database) != 0)
		return err_set(err, E_INVALID,
			       "the replication slot %s has the plugin '%s' and the database '%s', "
			       "not pgoutput and '%s' (choose another slot.name)",
			       config->slot, row[0], row[1], config->database);
	if (*row[2] || !*row[3])
		return slot_is_busy(source, row[2], err);
	source->slot_deadline_ms = 0;
	*confirmed_lsn = lsn_of(row[3]);
	return 0;
}

/* The server's WAL. */
struct wal {
	uint32_t timeline;
	uint64_t end_lsn;
	uint64_t switch_lsn; /* where it left the position's timeline; 0: it has not, or unknown */
};

static int wal_read(struct cdc_source *source, struct wal *wal, struct err *err)
{
	uint32_t timeline = source->position.timeline;
	const char *row[3];
	int rc = query_row(source, &source->replication, "IDENTIFY_SYSTEM", row, 3, err);

	if (rc < 0)
		return rc;
	*wal = (struct wal){row[1] ? strtoul(row[1], NULL, 10) : 0, .end_lsn = lsn_of(row[2])};
	if (!timeline || wal->timeline <= timeline)
		return 0;
	rc = query_row(source, &source->replication,
		       arena_printf(&source->arena, "TIMELINE_HISTORY %u", wal->timeline), row, 2,
		       err);
	/* A primary runs without its history file too. */
	if (rc == E_INVALID || strcmp(source->replication.sqlstate, UNDEFINED_FILE) == 0) {
		say_warn("%s: cannot check the offset against the server's timeline: %s",
			 source->context->connector_name, err_message(err));
		*err = (struct err){0};
		return 0;
	}
	/* Each ancestor has a line of its number, its end and a reason, separated by tabs. */
	for (const char *line = row[1]; rc == 0 && line && *line; line = strchr(line + 1, '\n')) {
		char *tab;

		if (strtoul(line, &tab, 10) == timeline && *tab == '\t')
			wal->switch_lsn = lsn_of(
				arena_strndup(&source->arena, tab + 1, strcspn(tab + 1, "\t\n")));
	}
	return rc;
}

/* The position also advances over WAL without published changes. If a failover has lost only such
 * WAL, rewinds it to the start of the new timeline. Not without a commit: the snapshot itself may
 * have been lost. */
static void position_rewind(struct cdc_source *source, uint64_t switch_lsn)
{
	struct cdc_position *position = &source->position;

	if (position->is_in_transaction || !position->commit_lsn ||
	    position->commit_lsn > switch_lsn || position->resume_lsn <= switch_lsn)
		return;
	position->resume_lsn = switch_lsn;
	source->stored_lsn = MIN(source->stored_lsn, switch_lsn);
	source->has_moved = true;
}

/* Fails if streaming from the position would leave a gap, unless the config allows continuing. */
static int slot_check(struct cdc_source *source, uint64_t confirmed_lsn, const struct wal *wal,
		      struct err *err)
{
	const struct cdc_config *config = &source->config;
	struct cdc_position *position = &source->position;
	const char *gap, *name = source->context->connector_name;

	if (!position->resume_lsn)
		return 0;
	if (confirmed_lsn && confirmed_lsn <= wal->switch_lsn)
		position_rewind(source, wal->switch_lsn);
	if (!confirmed_lsn)
		gap = "does not exist";
	else if (confirmed_lsn > position->resume_lsn)
		gap = arena_printf(&source->arena, "has advanced to " LSN_FORMAT,
				   LSN(confirmed_lsn));
	else if (wal->switch_lsn &&
		 (wal->switch_lsn < position->resume_lsn ||
		  (position->is_in_transaction && wal->switch_lsn <= position->event.lsn)))
		gap = arena_printf(&source->arena, "is on a timeline that diverged at " LSN_FORMAT,
				   LSN(wal->switch_lsn));
	else if (wal->end_lsn < position->resume_lsn && source->is_standby)
		return err_set(err, E_AGAIN, "the standby has not reached the offset " LSN_FORMAT,
			       LSN(position->resume_lsn));
	else if (wal->end_lsn < position->resume_lsn)
		gap = arena_printf(&source->arena, "is on a server whose WAL ends at " LSN_FORMAT,
				   LSN(wal->end_lsn));
	else
		return 0;
	gap = arena_printf(&source->arena,
			   "the offset is at " LSN_FORMAT ", but the replication slot %s %s",
			   LSN(position->resume_lsn), config->slot, gap);
	if (config->trusts_slot && confirmed_lsn > position->resume_lsn) {
		say_warn("%s: %s; continuing from the slot", name, gap);
		position->resume_lsn = confirmed_lsn;
	} else if (config->snapshot_mode == CDC_WHEN_NEEDED ||
		   config->snapshot_mode == CDC_ALWAYS) {
		say_warn("%s: %s; taking a new snapshot", name, gap);
		cdc_remove_offset(source);
	} else {
		return err_set(err, E_OFFSET_RANGE,
			       "%s: changes may be missing (reset the connector's offsets, or see "
			       "snapshot.mode=when_needed and offset.mismatch.strategy)",
			       gap);
	}
	return 0;
}

/* The snapshot that the slot exports is valid until the replication connection is used again. */
static int slot_create(struct cdc_source *source, uint64_t *lsn, const char **snapshot,
		       struct err *err)
{
	struct pg *pg = &source->replication;
	bool fails_over = connect_config_bool(source->config.keys, "slot.failover") &&
			  !source->is_standby &&
			  pg->lib->PQserverVersion(pg->conn) >= FAILOVER_VERSION_MIN;
	const char *sql =
		arena_printf(&source->arena, "CREATE_REPLICATION_SLOT \"%s\" LOGICAL pgoutput %s",
			     source->config.slot,
			     fails_over ? "(SNAPSHOT 'export', FAILOVER)" : "EXPORT_SNAPSHOT");
	const char *row[3];

	say_info("%s: creating a replication slot, which waits for open transactions",
		 source->context->connector_name);

	int rc = query_row(source, pg, sql, row, ARRAY_LEN(row), err);

	if (rc < 0)
		return err_add(err, rc, "creating a replication slot");
	if (!lsn_of(row[1]) || !row[2])
		return err_set(err, E_CORRUPT, "PostgreSQL did not describe the new slot");
	source->owns_slot = true;
	*lsn = lsn_of(row[1]);
	*snapshot = row[2];
	return 0;
}

int cdc_slot_drop(struct cdc_source *source, struct err *err)
{
	const char *sql = arena_printf(&source->arena, "DROP_REPLICATION_SLOT \"%s\" WAIT",
				       source->config.slot);
	int rc = cdc_open(&source->replication, source->context, true, err);

	if (rc == 0)
		rc = pg_query(&source->replication, sql, NULL, 0, NULL, err);
	pg_close(&source->replication);
	return rc;
}

/* Only a superuser or a monitoring role sees more than the pids in pg_stat_replication. */
static int synchrony_read(struct cdc_source *source, struct pg *pg, struct err *err)
{
	static const char sql[] =
		"SELECT lower(current_setting('synchronous_standby_names')), EXISTS (SELECT pid"
		" FROM pg_stat_replication EXCEPT SELECT active_pid FROM pg_replication_slots"
		" WHERE slot_type = 'logical')";
	const char *row[2] = {0};
	int rc = query_row(source, pg, sql, row, ARRAY_LEN(row), err);

	if (rc < 0 || !row[0])
		return rc;

	const bool is_named = strstr(row[0], "\"" REPLICATION_NAME "\"");
	const bool has_physical_standby = str_is(str_of(row[1]), "t");

	source->is_wildcard_standby = !is_named && strchr(row[0], '*');
	source->is_awaited = is_named || (source->is_wildcard_standby && !has_physical_standby);
	return 0;
}

/* The stream reports only how far the server has sent. Unless the task is following the stream, its
 * own SQL connection is closed or in the snapshot's transaction, so another one is opened. */
static int server_measure(struct cdc_source *source, struct err *err)
{
	bool is_following = source->phase == CDC_STREAMING && source->stream.mode == CDC_FOLLOW;
	struct pg other = {0}, *pg = is_following ? &source->sql : &other;
	struct cdc_visibility now;
	int rc = is_following ? 0 : cdc_open(&other, source->context, false, err);

	arena_reset(&source->arena);
	if (rc == 0)
		rc = cdc_visibility_read(pg, &source->arena, &now, err);
	source->wal_end_lsn = rc == 0 ? now.lsn : 0;
	if (rc == 0)
		rc = synchrony_read(source, pg, err);
	pg_close(&other);
	if (rc == E_INTERRUPTED || (is_following && !pg_is_connected(pg)))
		return rc;
	*err = (struct err){0};
	return 0;
}

int cdc_slot_measure(struct cdc_source *source, struct err *err)
{
	int rc = 0;

	if (!source->stored_lsn || source->config.snapshot_mode == CDC_INITIAL_ONLY) {
		task_set_gauge(source->context->task, TASK_METRIC_SLOT_LAG, -1);
		return 0;
	}
	if (clock_mono_ms() >= source->measure_ms) {
		rc = server_measure(source, err);
		source->measure_ms = clock_mono_ms() + source->config.status_interval_ms;
	}

	uint64_t end_lsn = MAX(source->wal_end_lsn, source->stream.received_lsn);
	int64_t lag_bytes = MAX((int64_t)(end_lsn - source->stored_lsn), 0);

	task_set_gauge(source->context->task, TASK_METRIC_SLOT_LAG,
		       source->wal_end_lsn ? lag_bytes : -1);
	return rc;
}

static bool wants_snapshot(const struct cdc_source *source)
{
	enum cdc_snapshot_mode mode = source->config.snapshot_mode;

	return mode != CDC_NO_DATA && mode != CDC_NEVER &&
	       (source->owes_snapshot || !source->position.resume_lsn ||
		source->position.snapshot == CDC_SNAPSHOT_INCOMPLETE);
}

/* Initializes an unknown position, and records whether a snapshot is pending. */
static void position_prepare(struct cdc_source *source, uint64_t start_lsn, bool has_snapshot)
{
	struct cdc_position *position = &source->position;

	if (!position->resume_lsn) {
		position->resume_lsn = start_lsn;
		position->time_us = cdc_now_us();
		source->has_moved = true;
	}
	if (has_snapshot)
		position->snapshot = CDC_SNAPSHOT_INCOMPLETE;
}

/* snapshot.mode=initial_only, which needs neither a slot nor a publication. */
static int connect_without_slot(struct cdc_source *source, struct err *err)
{
	if (!wants_snapshot(source)) {
		source->phase = CDC_FINISHED;
		return 0;
	}

	int rc = open_sql(source, err);

	if (rc == 0)
		rc = cdc_snapshot_open(source, NULL, err);
	if (rc < 0)
		return cdc_snapshot_result(source, rc, err);
	source->position.resume_lsn = source->snapshot.visibility.lsn;
	cdc_snapshot_start(source);
	return 0;
}

/* Waits until the transactions that have written by now have ended, as creating a slot does. A
 * commit can be in the WAL long before it is visible, while it waits for a synchronous standby. */
static int await_transactions(struct cdc_source *source, struct err *err)
{
	const char *xid, *has_ended;

	/* On a standby, a commit is visible once it has been replayed. */
	if (source->is_standby)
		return 0;

	int rc = query_row(source, &source->sql, "SELECT txid_current()", &xid, 1, err);

	if (rc < 0)
		return rc;

	const char *sql = arena_printf(
		&source->arena,
		"SELECT true WHERE txid_snapshot_xmin(txid_current_snapshot()) > %s", xid);

	for (bool is_first = true;; is_first = false) {
		rc = query_row(source, &source->sql, sql, &has_ended, 1, err);
		if (rc < 0 || has_ended)
			return rc;
		if (is_first)
			say_info("%s: waiting for open transactions",
				 source->context->connector_name);
		rc = task_wait(source->context->task, -1, 0, TRANSACTIONS_POLL_MS);
		if (rc != E_TIMEOUT)
			return rc;
	}
}

/* Sets `lsn` past the changes that the slot has retained. They may be older than the publication,
 * and pgoutput cannot decode those. Nor may a transaction of that time commit after `lsn`. */
static int skip_retained(struct cdc_source *source, uint64_t *lsn, struct err *err)
{
	struct cdc_visibility now;
	int rc = await_transactions(source, err);

	if (rc == 0)
		rc = cdc_visibility_read(&source->sql, &source->arena, &now, err);
	if (rc == 0)
		*lsn = MAX(*lsn, now.lsn);
	return rc;
}

static int snapshot_with_new_slot(struct cdc_source *source, struct err *err)
{
	const char *name;
	uint64_t lsn;
	int rc = slot_create(source, &lsn, &name, err);

	if (rc < 0)
		return rc;
	position_prepare(source, lsn, true);
	rc = cdc_snapshot_open(source, name, err);
	pg_close(&source->replication);
	if (rc == 0)
		cdc_snapshot_start(source);
	return rc;
}

/* `start_lsn` is where changes begin if the position is unknown. */
static int snapshot_with_old_slot(struct cdc_source *source, uint64_t start_lsn, struct err *err)
{
	const struct cdc_visibility *visibility = &source->snapshot.visibility;
	const struct cdc_position *position = &source->position;
	enum cdc_stream_mode mode = position->resume_lsn ? CDC_CATCH_UP : CDC_DISCARD;
	int rc = mode == CDC_DISCARD ? skip_retained(source, &start_lsn, err) : 0;

	/* The snapshot must see every transaction before the position, as a blocking one does. */
	if (rc == 0 && !source->snapshot.blocking)
		rc = await_transactions(source, err);
	if (rc == 0)
		rc = cdc_snapshot_open(source, NULL, err);
	if (rc < 0)
		return cdc_snapshot_result(source, rc, err);
	/* slot_check() has seen only how much WAL a standby has received. */
	if (source->is_standby &&
	    (visibility->lsn < position->resume_lsn ||
	     (position->is_in_transaction && !cdc_visibility_includes(visibility, position->xid))))
		return err_set(err, E_AGAIN, "the standby has not replayed the offset " LSN_FORMAT,
			       LSN(position->resume_lsn));
	position_prepare(source, start_lsn, !source->snapshot.blocking);
	if (position->resume_lsn < visibility->lsn)
		return cdc_stream_start(source, mode, err);
	pg_close(&source->replication);
	cdc_snapshot_start(source);
	return 0;
}

static int connect_for_stream(struct cdc_source *source, uint64_t confirmed_lsn, uint64_t end_lsn,
			      bool is_new_publication, struct err *err)
{
	const char *unused;
	int rc = 0;

	if (!confirmed_lsn) {
		rc = slot_create(source, &confirmed_lsn, &unused, err);
	} else if (!source->position.resume_lsn) {
		source->retained_lsn = end_lsn;
		if (is_new_publication)
			rc = skip_retained(source, &confirmed_lsn, err);
	}
	/* Policies apply to heartbeat.action.query as to any other client. */
	if (rc == 0)
		rc = pg_query(&source->sql, "SET row_security = on", NULL, 0, NULL, err);
	if (rc == 0)
		rc = cdc_incremental_open(source, err);
	if (rc < 0)
		return rc;
	position_prepare(source, confirmed_lsn, false);
	rc = cdc_stream_start(source, CDC_FOLLOW, err);
	if (rc < 0 || source->has_started)
		return rc;
	return cdc_notify_snapshot(source, &(struct cdc_progress){.type = "SKIPPED"}, err);
}

int cdc_connect(struct cdc_source *source, struct err *err)
{
	uint64_t confirmed_lsn = 0;
	struct wal wal = {0};

	arena_reset(&source->arena);
	if (source->config.snapshot_mode == CDC_INITIAL_ONLY)
		return connect_without_slot(source, err);

	int rc = open_sql(source, err);

	if (rc == 0)
		rc = cdc_open(&source->replication, source->context, true, err);
	if (rc == 0)
		rc = slot_read(source, &confirmed_lsn, err);
	/* The previous task can store offsets, and confirm them, until it releases the slot. */
	if (rc == 0 && !source->has_started && confirmed_lsn > source->position.resume_lsn)
		rc = cdc_read_offset(source, err);
	if (rc < 0)
		return rc;
	if (source->position.snapshot == CDC_SNAPSHOT_INCOMPLETE && !wants_snapshot(source))
		return err_set(err, E_INVALID,
			       "a snapshot is incomplete, and snapshot.mode allows none (change it "
			       "back, or reset the connector's offsets)");
	rc = wal_read(source, &wal, err);
	if (rc == 0)
		rc = slot_check(source, confirmed_lsn, &wal, err);
	if (rc < 0)
		return rc;
	if (cdc_is_removing_offset(source)) {
		cdc_disconnect(source);
		return 0;
	}
	source->position.timeline = source->is_standby ? 0 : wal.timeline;
	rc = cdc_identity_prepare(source, err);
	if (rc == 0)
		rc = cdc_publication_prepare(source, err);
	if (rc < 0)
		return rc;

	bool is_new_publication = rc > 0;

	if (is_new_publication && source->position.resume_lsn)
		say_warn("%s: the publication %s is new, so it lacks any change since the offset",
			 source->context->connector_name, source->config.publication);
	if (!wants_snapshot(source) && source->position.blocking && source->has_yielded) {
		source->snapshot.blocking = json_array_get(source->position.blocking, 0);
		return snapshot_with_old_slot(source, confirmed_lsn, err);
	}
	if (!wants_snapshot(source))
		return connect_for_stream(source, confirmed_lsn, wal.end_lsn, is_new_publication,
					  err);
	if (!confirmed_lsn)
		return snapshot_with_new_slot(source, err);
	/* Catching up would fail at a change that predates the publication. */
	if (is_new_publication)
		source->position.resume_lsn = 0;
	return snapshot_with_old_slot(source, confirmed_lsn, err);
}
