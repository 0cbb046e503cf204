/* The parts that the rows of the client and login tables have in common. Times are monotonic. */
#ifndef KAVKA_BROKER_CLIENTS_ROW_H
#define KAVKA_BROKER_CLIENTS_ROW_H

#include "base/arena.h"
#include "wire/activity.h"

/* How long a disconnected client or a failed login is reported. */
#define ROW_RETENTION_MS ((int64_t)60 * 60 * 1000)
/* After a longer pause, an error starts a new series. */
#define SERIES_GAP_MS ((int64_t)15 * 60 * 1000)

#define ROW_NAME_LEN_MAX 200
#define ROW_HOST_LEN_MAX 64

/* A sender with truncated, zero-padded names, so that keys compare bytewise. */
struct row_key {
	uint8_t principal_len, host_len, client_id_len;
	char client_id[ROW_NAME_LEN_MAX], principal[ROW_NAME_LEN_MAX], host[ROW_HOST_LEN_MAX];
};

struct row_key row_key_of(const struct node_activity_sender *sender);
struct node_activity_sender row_key_describe(const struct row_key *key, struct arena *arena);

/* The occurrences of one error. A zeroed series has none. */
struct row_series {
	int64_t count, first_ms, last_ms;
};

void row_series_add(struct row_series *s, int64_t now_ms);
struct node_activity_series row_series_describe(const struct row_series *s, int64_t now_ms);

struct row_coverage {
	int64_t since_ms; /* the table has every row that was active later */
	int64_t dropped_count;
};

/* Notes the eviction of a row that was last active at `active_ms`. */
void row_coverage_drop(struct row_coverage *c, int64_t active_ms, int64_t now_ms);
struct node_activity_coverage row_coverage_describe(const struct row_coverage *c, int64_t now_ms);

#endif
