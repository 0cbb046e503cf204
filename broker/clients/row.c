#include "clients/row.h"

static uint8_t name_copy(char *to, size_t size, struct str name)
{
	size_t len = MIN(name.len, size);

	if (len > 0)
		memcpy(to, name.data, len);
	return (uint8_t)len;
}

struct row_key row_key_of(const struct node_activity_sender *sender)
{
	struct row_key key = {0};

	key.principal_len = name_copy(key.principal, sizeof(key.principal), sender->principal);
	key.host_len = name_copy(key.host, sizeof(key.host), sender->host);
	key.client_id_len = name_copy(key.client_id, sizeof(key.client_id), sender->client_id);
	return key;
}

struct node_activity_sender row_key_describe(const struct row_key *key, struct arena *arena)
{
	return (struct node_activity_sender){
		.principal = str_dup(arena, (struct str){key->principal, key->principal_len}),
		.host = str_dup(arena, (struct str){key->host, key->host_len}),
		.client_id = str_dup(arena, (struct str){key->client_id, key->client_id_len}),
	};
}

void row_series_add(struct row_series *s, int64_t now_ms)
{
	if (s->count == 0 || now_ms - s->last_ms > SERIES_GAP_MS)
		*s = (struct row_series){.first_ms = now_ms};
	s->count++;
	s->last_ms = now_ms;
}

struct node_activity_series row_series_describe(const struct row_series *s, int64_t now_ms)
{
	return (struct node_activity_series){
		.count = s->count,
		.first_age_ms = now_ms - s->first_ms,
		.last_age_ms = now_ms - s->last_ms,
	};
}

void row_coverage_drop(struct row_coverage *c, int64_t active_ms, int64_t now_ms)
{
	if (now_ms - active_ms > ROW_RETENTION_MS)
		return; /* it had expired */
	c->since_ms = MAX(c->since_ms, active_ms);
	c->dropped_count++;
}

struct node_activity_coverage row_coverage_describe(const struct row_coverage *c, int64_t now_ms)
{
	if (now_ms - c->since_ms > ROW_RETENTION_MS)
		return (struct node_activity_coverage){.age_ms = ROW_RETENTION_MS};
	return (struct node_activity_coverage){now_ms - c->since_ms, c->dropped_count};
}
