#include "clients/login_table.h"

#include "base/mem.h"
#include "wire/codec.h"

#include <stdlib.h>

struct login_row {
	struct row_key key;
	const char *listener, *reason;
	struct row_series series;
};

struct login_table {
	struct login_row *rows; /* LOGIN_ROWS_MAX, from the first failure on */
	unsigned count;
	struct row_coverage coverage;
};

struct login_table *login_table_new(int64_t now_ms)
{
	struct login_table *t = xcalloc(1, sizeof(*t));

	t->coverage.since_ms = now_ms;
	return t;
}

void login_table_free(struct login_table *t)
{
	if (!t)
		return;
	free(t->rows);
	free(t);
}

/* An unused row, or else the one whose last failure is the oldest. */
static struct login_row *login_table_claim(struct login_table *t, int64_t now_ms)
{
	if (!t->rows)
		t->rows = xcalloc(LOGIN_ROWS_MAX, sizeof(*t->rows));
	if (t->count < LOGIN_ROWS_MAX)
		return &t->rows[t->count++];

	struct login_row *oldest = t->rows;

	for (unsigned i = 1; i < t->count; i++)
		if (t->rows[i].series.last_ms < oldest->series.last_ms)
			oldest = &t->rows[i];
	row_coverage_drop(&t->coverage, oldest->series.last_ms, now_ms);
	return oldest;
}

void login_table_add(struct login_table *t, const struct node_activity_sender *sender,
		     const char *listener, const char *reason, int64_t now_ms)
{
	const struct row_key key = row_key_of(sender);
	struct login_row *row = NULL;

	for (unsigned i = 0; i < t->count && !row; i++)
		if (memcmp(&t->rows[i].key, &key, sizeof(key)) == 0 &&
		    strcmp(t->rows[i].listener, listener) == 0 &&
		    strcmp(t->rows[i].reason, reason) == 0)
			row = &t->rows[i];
	if (!row) {
		row = login_table_claim(t, now_ms);
		*row = (struct login_row){.key = key, .listener = listener, .reason = reason};
	}
	row_series_add(&row->series, now_ms);
}

void login_table_describe(const struct login_table *t, int64_t now_ms, struct arena *arena,
			  struct node_activity *out)
{
	out->failed_logins_coverage = row_coverage_describe(&t->coverage, now_ms);
	out->failed_logins = WIRE_ARRAY(arena, node_activity_failed_login, t->count);
	out->failed_logins_count = 0;
	for (unsigned i = 0; i < t->count; i++) {
		const struct login_row *row = &t->rows[i];

		if (now_ms - row->series.last_ms > ROW_RETENTION_MS)
			continue;
		out->failed_logins[out->failed_logins_count++] =
			(struct node_activity_failed_login){
				.sender = row_key_describe(&row->key, arena),
				.listener = str_of(row->listener),
				.reason = str_of(row->reason),
				.series = row_series_describe(&row->series, now_ms),
			};
	}
}
