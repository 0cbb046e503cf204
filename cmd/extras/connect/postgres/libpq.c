#include "cmd/extras/connect/postgres/libpq.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/say.h"
#include "cmd/extras/connect/connector.h"

#include <limits.h>
#include <pthread.h>

#define SAY_PLACE "connect/postgres"
#define SQLSTATE_LEN 5

/* By prefix; the first match counts. The classes that report the state of the server are transient
 * as a whole. The others blame the statement, or are an application's own, raised by a trigger.
 * An error that ends the session is transient too: see pg_classify_failure().
 * Source: PostgreSQL's manual, appendix A. */
static const struct {
	const char *prefix;
	int code;
} sqlstates[] = {
	{"08P01", E_INVALID}, /* protocol_violation */
	{"08", E_AGAIN},      /* connection exception */
	{"22", E_MALFORMED},  /* data exception */
	{"23", E_MALFORMED},  /* integrity constraint violation */
	{"25006", E_AGAIN},   /* read_only_sql_transaction: a standby, during a failover */
	{"25P03", E_AGAIN},   /* idle_in_transaction_session_timeout */
	{"25P04", E_AGAIN},   /* transaction_timeout */
	{"28", E_AUTH},       /* invalid authorization specification */
	{"40", E_AGAIN},      /* serialization failure, deadlock */
	{"42501", E_AUTH},    /* insufficient_privilege */
	{"53400", E_INVALID}, /* configuration_limit_exceeded */
	{"53", E_AGAIN},      /* insufficient resources */
	{"55006", E_AGAIN},   /* object_in_use */
	{"55P03", E_AGAIN},   /* lock_not_available */
	{"57", E_AGAIN},      /* operator intervention */
	{"58", E_AGAIN},      /* system error */
	{"72", E_AGAIN},      /* snapshot failure */
	{"HV", E_AGAIN},      /* foreign data wrapper error */
	{"XX000", E_AGAIN},   /* internal_error */
};

int pg_classify(const char *sqlstate)
{
	for (size_t i = 0; i < ARRAY_LEN(sqlstates); i++)
		if (strncmp(sqlstate, sqlstates[i].prefix, strlen(sqlstates[i].prefix)) == 0)
			return sqlstates[i].code;
	return E_INVALID;
}

static int libpq_load(const struct libpq **out, struct err *err)
{
	static const char *const names[] = {LIBPQ_FUNCTIONS(LAZY_NAME)};
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct libpq library;
	int rc = 0;

	pthread_mutex_lock(&lock);
	if (!library.PQclear)
		rc = lazy_load("libpq.so.5", "libpq5", names, ARRAY_LEN(names), &library, err);
	pthread_mutex_unlock(&lock);
	*out = &library;
	return rc;
}

/* An error detected by libpq itself. Only the first line of its message is useful. */
static int pg_client_error(struct pg *pg, struct err *err)
{
	const char *text = pg->lib->PQerrorMessage(pg->conn);

	pg->sqlstate[0] = '\0';
	return err_set(err, pg_is_connected(pg) ? E_INVALID : E_AGAIN, "PostgreSQL: %.*s",
		       (int)strcspn(text, "\n"), text);
}

/* The detail is left out, because it quotes rows. */
static int pg_result_error(struct pg *pg, const PGresult *result, struct err *err)
{
	const char *state = pg->lib->PQresultErrorField(result, PG_DIAG_SQLSTATE);
	const char *text = pg->lib->PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);

	if (!state || !text)
		return pg_client_error(pg, err);
	snprintf(pg->sqlstate, sizeof(pg->sqlstate), "%s", state);
	return err_set(err, pg_classify(state), "PostgreSQL: %s (SQLSTATE %s)", text, state);
}

/* An error that has terminated the session, as a pooler's do, is not the statement's fault. */
static int pg_classify_failure(const struct pg *pg, int rc)
{
	return rc == E_INVALID && !pg_is_connected(pg) ? E_AGAIN : rc;
}

/* PgBouncer reports a failed login as a protocol violation, even if it is full or its server is
 * down. Only the text distinguishes a mistake in the config. */
static int pg_classify_login(const char *sqlstate, const char *text)
{
	static const char *const permanent[] = {"authentication failed", "login rejected",
						"no such ", "SSL required", "unsupported "};

	/* The database does not allow connections at present, or is absent, as during a restore.
	 * A wrong name is left to validation, like a wrong host. */
	if (strcmp(sqlstate, "55000") == 0 || strcmp(sqlstate, "3D000") == 0)
		return E_AGAIN;
	if (strcmp(sqlstate, "08P01") != 0)
		return pg_classify(sqlstate);
	for (size_t i = 0; i < ARRAY_LEN(permanent); i++)
		if (strstr(text, permanent[i]))
			return E_INVALID;
	return E_AGAIN;
}

/* libpq reports a rejected login only as text; in verbose form that is "FATAL:  28P01: why". */
static int pg_connect_error(struct pg *pg, struct err *err)
{
	const char *text = pg->lib->PQerrorMessage(pg->conn);

	for (const char *at = strstr(text, ":  "); at; at = strstr(at + 1, ":  ")) {
		const char *state = at + 3, *why = state + SQLSTATE_LEN;

		if (strspn(state, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") != SQLSTATE_LEN ||
		    strncmp(why, ": ", 2) != 0)
			continue;
		snprintf(pg->sqlstate, sizeof(pg->sqlstate), "%.*s", SQLSTATE_LEN, state);
		return err_set(err, pg_classify_login(pg->sqlstate, why),
			       "PostgreSQL%.*s (SQLSTATE %s)", (int)strcspn(why, "\n"), why,
			       pg->sqlstate);
	}
	return err_set(err, pg->lib->PQconnectionNeedsPassword(pg->conn) ? E_AUTH : E_AGAIN,
		       "PostgreSQL: %.*s", (int)strcspn(text, "\n"), text);
}

static int pg_wait(struct pg *pg, int events, int64_t timeout_ms, struct err *err)
{
	int fd = pg->lib->PQsocket(pg->conn);

	if (fd < 0)
		return pg_client_error(pg, err);

	int rc = task_wait(pg->task, fd, events, timeout_ms);

	return rc < 0 && rc != E_TIMEOUT ? err_sys(err, rc, "PostgreSQL") : rc;
}

static void pg_notice(void *ctx UNUSED, const char *text)
{
	say_debug("%.*s", (int)strcspn(text, "\n"), text);
}

/* For libpq, ENGINE:KEY names a shared library to load, which a connector must not choose. */
static int pg_check_settings(const struct pg_setting *settings, struct err *err)
{
	for (const struct pg_setting *s = settings; s->keyword; s++)
		if (strcmp(s->keyword, "sslkey") == 0 && s->value && strchr(s->value, ':'))
			return err_set(err, E_INVALID, "sslkey must be a path without a colon");
	return 0;
}

static PGconn *pg_connect_start(const struct libpq *lib, const struct pg_setting *settings)
{
	size_t count = 0;

	while (settings[count].keyword)
		count++;

	const char **keywords = xcalloc(count + 4, sizeof(*keywords));
	const char **values = xcalloc(count + 4, sizeof(*values));

	/* By default, a user with a Kerberos ticket gets GSSAPI instead of what sslmode demands. */
	keywords[0] = "gssencmode";
	values[0] = "disable";
	/* If this is unset or empty, OpenSSL prompts on the terminal for an encrypted key's
	 * password. */
	keywords[1] = "sslpassword";
	values[1] = " ";
	for (size_t i = 0; i < count; i++) {
		keywords[i + 2] = settings[i].keyword;
		values[i + 2] = settings[i].value;
	}
	keywords[count + 2] = "client_encoding";
	values[count + 2] = "UTF8";

	PGconn *conn = lib->PQconnectStartParams(keywords, values, 0);

	free(keywords);
	free(values);
	return conn;
}

static int pg_connect_finish(struct pg *pg, int64_t timeout_ms, struct err *err)
{
	PostgresPollingStatusType status = PGRES_POLLING_WRITING;
	int64_t deadline_ms = clock_mono_ms() + timeout_ms;

	if (pg->lib->PQstatus(pg->conn) == CONNECTION_BAD)
		return pg_connect_error(pg, err);
	while (status != PGRES_POLLING_OK) {
		int64_t left_ms = deadline_ms - clock_mono_ms();
		int rc = pg_wait(pg, status == PGRES_POLLING_READING ? UV_READABLE : UV_WRITABLE,
				 timeout_ms < 0 ? -1 : MAX(left_ms, 0), err);

		if (rc == E_TIMEOUT)
			return err_set(err, E_AGAIN, "PostgreSQL: connecting timed out");
		if (rc < 0)
			return rc;
		status = pg->lib->PQconnectPoll(pg->conn);
		if (status == PGRES_POLLING_FAILED)
			return pg_connect_error(pg, err);
	}
	return pg->lib->PQsetnonblocking(pg->conn, 1) == 0 ? 0 : pg_client_error(pg, err);
}

int pg_open(struct pg *pg, struct worker_task *task, const struct pg_setting *settings,
	    int64_t timeout_ms, struct err *err)
{
	*pg = (struct pg){.task = task};

	int rc = pg_check_settings(settings, err);

	if (rc == 0)
		rc = libpq_load(&pg->lib, err);
	if (rc != 0)
		return rc;
	pg->conn = pg_connect_start(pg->lib, settings);
	if (!pg->conn)
		return err_sys(err, -ENOMEM, "PostgreSQL");
	pg->lib->PQsetErrorVerbosity(pg->conn, PQERRORS_VERBOSE);
	pg->lib->PQsetNoticeProcessor(pg->conn, pg_notice, NULL);
	rc = pg_connect_finish(pg, timeout_ms, err);
	if (rc < 0)
		pg_close(pg);
	return rc;
}

void pg_close(struct pg *pg)
{
	if (!pg->conn)
		return;
	pg->lib->PQfreemem(pg->copy_data);
	pg->lib->PQfinish(pg->conn);
	pg->copy_data = NULL;
	pg->conn = NULL;
}

bool pg_is_connected(const struct pg *pg)
{
	return pg->conn && pg->lib->PQstatus(pg->conn) == CONNECTION_OK;
}

bool pg_is_internal_error(const struct pg *pg, int rc)
{
	return rc == E_AGAIN && strcmp(pg->sqlstate, "XX000") == 0 && pg_is_connected(pg);
}

/* Reads while it writes, because a server whose output is blocked stops reading. */
static int pg_flush(struct pg *pg, struct err *err)
{
	for (;;) {
		int rc = pg->lib->PQflush(pg->conn);

		if (rc <= 0)
			return rc == 0 ? 0 : pg_client_error(pg, err);
		rc = pg_wait(pg, UV_READABLE | UV_WRITABLE, -1, err);
		if (rc < 0)
			return rc;
		if (!pg->lib->PQconsumeInput(pg->conn))
			return pg_client_error(pg, err);
	}
}

/* Gives the next result, or NULL after the last one of a statement. */
static int pg_next_result(struct pg *pg, PGresult **out, struct err *err)
{
	while (pg->lib->PQisBusy(pg->conn)) {
		int rc = pg_wait(pg, UV_READABLE, -1, err);

		if (rc < 0)
			return rc;
		if (!pg->lib->PQconsumeInput(pg->conn))
			return pg_client_error(pg, err);
	}
	*out = pg->lib->PQgetResult(pg->conn);
	return 0;
}

/* Reads all results of what was sent, and returns the first error among them. */
static int pg_finish(struct pg *pg, PGresult **out, struct err *err)
{
	PGresult *last = NULL;
	int failure = 0, rc = pg_flush(pg, err);

	while (rc == 0) {
		PGresult *result = NULL;

		rc = pg_next_result(pg, &result, failure ? NULL : err);
		if (!result)
			break;
		pg->lib->PQclear(last);
		last = result;

		ExecStatusType status = pg->lib->PQresultStatus(result);

		if (status == PGRES_COPY_IN || status == PGRES_COPY_OUT ||
		    status == PGRES_COPY_BOTH)
			break;
		if ((status == PGRES_FATAL_ERROR || status == PGRES_BAD_RESPONSE) && !failure)
			failure = pg_result_error(pg, result, err);
	}
	if (failure && rc != E_INTERRUPTED)
		rc = pg_classify_failure(pg, failure);
	if (rc == 0 && out)
		*out = last;
	else
		pg->lib->PQclear(last);
	return rc;
}

int pg_query(struct pg *pg, const char *sql, const char *const *params, size_t count,
	     PGresult **out, struct err *err)
{
	assert(count <= PG_PARAMS_MAX);

	int is_sent = count ? pg->lib->PQsendQueryParams(pg->conn, sql, (int)count, NULL, params,
							 NULL, NULL, 0)
			    : pg->lib->PQsendQuery(pg->conn, sql);

	return is_sent ? pg_finish(pg, out, err) : pg_client_error(pg, err);
}

int pg_prepare(struct pg *pg, const char *name, const char *sql, struct err *err)
{
	if (!pg->lib->PQsendPrepare(pg->conn, name, sql, 0, NULL))
		return pg_client_error(pg, err);
	return pg_finish(pg, NULL, err);
}

int pg_pipeline_add(struct pg *pg, const char *name, const char *const *params, size_t count,
		    struct err *err)
{
	assert(count <= PG_PARAMS_MAX);
	if (!pg->lib->PQenterPipelineMode(pg->conn) ||
	    !pg->lib->PQsendQueryPrepared(pg->conn, name, (int)count, params, NULL, NULL, 0))
		return pg_client_error(pg, err);
	return 0;
}

int pg_pipeline_finish(struct pg *pg, size_t *done_count, struct err *err)
{
	size_t count = 0;
	int failure = 0, rc;

	if (!pg->lib->PQenterPipelineMode(pg->conn) || !pg->lib->PQpipelineSync(pg->conn))
		rc = pg_client_error(pg, err);
	else
		rc = pg_flush(pg, err);
	for (bool is_synced = false; rc == 0 && !is_synced;) {
		PGresult *result = NULL;

		rc = pg_next_result(pg, &result, failure ? NULL : err);
		if (!result) {
			if (rc == 0 && !pg_is_connected(pg))
				rc = failure ? failure : pg_client_error(pg, err);
			continue;
		}

		ExecStatusType status = pg->lib->PQresultStatus(result);

		is_synced = status == PGRES_PIPELINE_SYNC;
		if (status == PGRES_FATAL_ERROR && !failure)
			failure = pg_result_error(pg, result, err);
		count += !failure && !is_synced;
		pg->lib->PQclear(result);
	}
	if (done_count)
		*done_count = count;
	if (rc == 0 && !pg->lib->PQexitPipelineMode(pg->conn))
		return pg_client_error(pg, err);
	return failure && rc != E_INTERRUPTED ? pg_classify_failure(pg, failure) : rc;
}

int pg_copy_put(struct pg *pg, const void *data, size_t len, struct err *err)
{
	if (len > INT_MAX)
		return err_set(err, E_TOO_LARGE, "PostgreSQL: %zu bytes of COPY data", len);
	if (pg->lib->PQputCopyData(pg->conn, data, (int)len) != 1)
		return pg_client_error(pg, err);
	return pg_flush(pg, err);
}

int pg_copy_get(struct pg *pg, int64_t timeout_ms, char **data, struct err *err)
{
	pg->lib->PQfreemem(pg->copy_data);
	pg->copy_data = NULL;
	for (bool has_read = false;; has_read = true) {
		int len = pg->lib->PQgetCopyData(pg->conn, &pg->copy_data, 1);

		*data = pg->copy_data;
		if (len > 0)
			return len;
		if (len == -1)
			return pg_finish(pg, NULL, err);
		if (len < 0)
			return pg_client_error(pg, err);
		/* Under load the socket has more data, so the first read does not wait. That saves
		 * an iteration of the loop. */
		if (has_read) {
			int rc = pg_wait(pg, UV_READABLE, timeout_ms, err);

			if (rc < 0)
				return rc;
		}
		if (!pg->lib->PQconsumeInput(pg->conn))
			return pg_client_error(pg, err);
	}
}

/* Appends `text` between two `quote`s, doubling each character that is in `doubled`. */
static void pg_quote(struct out *out, struct str text, char quote, const char *doubled)
{
	out_byte(out, quote);
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '\0')
			out->failed = true;
		else if (strchr(doubled, text.data[i]))
			out_byte(out, text.data[i]);
		out_byte(out, text.data[i]);
	}
	out_byte(out, quote);
}

void pg_quote_identifier(struct out *out, struct str name)
{
	pg_quote(out, name, '"', "\"");
}

void pg_quote_literal(struct out *out, struct str text)
{
	out_byte(out, 'E');
	pg_quote(out, text, '\'', "'\\");
}
