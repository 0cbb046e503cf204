#include "clients/client_table.h"

#include "base/map.h"
#include "base/mem.h"
#include "metadata/image.h"
#include "wire/codec.h"

#include <stdio.h>
#include <stdlib.h>

#define SOFTWARE_TEXT_MAX 64
#define RESOURCE_LEN_MAX 255

/* `request` is the row's request_count at the last occurrence. */
struct row_topic {
	struct uuid id;
	int64_t request;
	unsigned access;
};

struct row_error {
	int64_t request; /* 0: unused */
	struct row_series series;
	int16_t api_key, api_version, code;
	int8_t resource_type;
	uint8_t resource_len;
	char resource[RESOURCE_LEN_MAX];
};

struct client_row {
	struct map_node node;
	struct list_node link; /* in `connected` or `disconnected` */
	struct list_node conns;
	int64_t active_ms, disconnected_ms;
	int64_t request_count, bytes_in, bytes_out, throttled_ms, closed_count;
	int16_t api_key, api_version; /* of the last request */
	unsigned topic_count;
	bool has_more_topics;
	struct row_key key;
	char software_name[SOFTWARE_TEXT_MAX], software_version[SOFTWARE_TEXT_MAX];
	struct row_topic topics[CLIENT_TOPICS_MAX];
	struct row_error errors[CLIENT_ERRORS_MAX];
};

_Static_assert(sizeof(struct client_row) <= CLIENT_ROW_BYTES_MAX, "the documented bound");

struct client_table {
	struct map rows;
	struct list_node connected, disconnected; /* oldest first */
	unsigned disconnected_count, disconnected_max;
	struct client_row *spare; /* evicted, and kept for reuse; may be NULL */
	struct row_coverage coverage;
};

struct client_table *client_table_new(unsigned disconnected_max, int64_t now_ms)
{
	struct client_table *t = xcalloc(1, sizeof(*t));

	map_init(&t->rows);
	list_init(&t->connected);
	list_init(&t->disconnected);
	t->disconnected_max = disconnected_max;
	t->coverage.since_ms = now_ms;
	return t;
}

void client_table_free(struct client_table *t)
{
	struct client_row *row;

	if (!t)
		return;
	MAP_FOREACH (&t->rows, row, struct client_row, node)
		free(row);
	map_fini(&t->rows);
	free(t->spare);
	free(t);
}

/* ---- Connections ---------------------------------------------------------------------------- */

static struct client_row *row_new(struct client_table *t, const struct row_key *key)
{
	struct client_row *row = t->spare ? t->spare : xmalloc(sizeof(*row));

	t->spare = NULL;
	memset(row, 0, sizeof(*row));
	row->key = *key;
	list_init(&row->conns);
	map_put(&t->rows, &row->node, &row->key, sizeof(row->key));
	return row;
}

static void table_evict_oldest(struct client_table *t, int64_t now_ms)
{
	struct client_row *row = LIST_ENTRY(t->disconnected.next, struct client_row, link);

	row_coverage_drop(&t->coverage, row->disconnected_ms, now_ms);
	list_remove(&row->link);
	t->disconnected_count--;
	map_remove(&t->rows, &row->node);
	free(t->spare);
	t->spare = row;
}

static void table_attach(struct client_table *t, struct client_conn *c, const struct row_key *key,
			 int64_t now_ms)
{
	struct map_node *node = map_get(&t->rows, key, sizeof(*key));
	struct client_row *row =
		node ? CONTAINER_OF(node, struct client_row, node) : row_new(t, key);

	assert(!c->row);
	if (node && list_empty(&row->conns))
		t->disconnected_count--;
	list_remove(&row->link);
	list_push_back(&t->connected, &row->link);
	list_push_back(&row->conns, &c->link);
	row->active_ms = now_ms;
	c->row = row;
}

void client_conn_detach(struct client_table *t, struct client_conn *c, int64_t now_ms)
{
	struct client_row *row = c->row;

	list_remove(&c->link);
	c->row = NULL;
	if (!list_empty(&row->conns))
		return;
	row->disconnected_ms = now_ms;
	list_remove(&row->link);
	list_push_back(&t->disconnected, &row->link);
	if (++t->disconnected_count > t->disconnected_max)
		table_evict_oldest(t, now_ms);
}

bool client_conn_has_id(const struct client_conn *c, struct str client_id)
{
	client_id.len = MIN(client_id.len, (size_t)ROW_NAME_LEN_MAX);
	return c->row &&
	       str_eq(client_id, (struct str){c->row->key.client_id, c->row->key.client_id_len});
}

void client_conn_attach(struct client_table *t, struct client_conn *c,
			const struct node_activity_sender *sender, struct str software_name,
			struct str software_version, int64_t now_ms)
{
	const struct row_key key = row_key_of(sender);

	if (c->row)
		client_conn_detach(t, c, now_ms);
	table_attach(t, c, &key, now_ms);
	if (software_name.len == 0)
		return;
	snprintf(c->row->software_name, SOFTWARE_TEXT_MAX, "%.*s", STR(software_name));
	snprintf(c->row->software_version, SOFTWARE_TEXT_MAX, "%.*s", STR(software_version));
}

void client_conn_close(struct client_table *t, struct client_conn *c, int64_t now_ms)
{
	if (!c->row)
		return;
	c->row->closed_count++;
	client_conn_detach(t, c, now_ms);
}

void client_conn_leave(struct client_table *from, struct client_conn *c, int64_t now_ms)
{
	if (!c->row)
		return;
	c->moving = xmemdup(c->row, sizeof(*c->row));
	client_conn_detach(from, c, now_ms);
}

/* The old row may expire, so the new one inherits what the connection will not repeat: its
 * software, and the topics of an idle fetch session. */
void client_conn_join(struct client_table *to, struct client_conn *c, int64_t now_ms)
{
	struct client_row *old = c->moving;

	if (!old)
		return;
	table_attach(to, c, &old->key, now_ms);
	memcpy(c->row->software_name, old->software_name, SOFTWARE_TEXT_MAX);
	memcpy(c->row->software_version, old->software_version, SOFTWARE_TEXT_MAX);
	for (unsigned i = 0; i < old->topic_count; i++)
		client_conn_add_topic(c, old->topics[i].id, old->topics[i].access);
	c->row->has_more_topics |= old->has_more_topics;
	c->moving = NULL;
	free(old);
}

/* ---- Requests ------------------------------------------------------------------------------- */

void client_conn_count(struct client_conn *c, const struct client_request *request)
{
	struct client_row *row = c->row;

	row->request_count++;
	row->bytes_in += request->bytes_in;
	row->bytes_out += request->bytes_out;
	row->throttled_ms += request->throttle_ms;
	row->active_ms = request->now_ms;
	row->api_key = request->api_key;
	row->api_version = request->api_version;
	/* A client library refreshes its metadata even if the application has abandoned it. */
	if (request->api_key != API_METADATA)
		c->used_ms = request->now_ms;
}

void client_conn_add_topic(struct client_conn *c, struct uuid topic_id, unsigned access)
{
	struct client_row *row = c->row;
	struct row_topic *slot = row->topics;

	for (struct row_topic *t = row->topics; t < row->topics + row->topic_count; t++) {
		if (uuid_eq(t->id, topic_id)) {
			t->access |= access;
			t->request = row->request_count;
			return;
		}
		if (t->request < slot->request)
			slot = t;
	}
	if (row->topic_count < CLIENT_TOPICS_MAX)
		slot = &row->topics[row->topic_count++];
	else
		row->has_more_topics = true;
	*slot = (struct row_topic){topic_id, row->request_count, access};
}

/* NULL if the current request has used up all slots. Evicting its own errors would restart every
 * series with every request. */
static struct row_error *row_error_slot(struct client_row *row, int16_t code,
					struct node_activity_resource resource)
{
	struct row_error *oldest = row->errors;

	for (struct row_error *e = row->errors; e < row->errors + CLIENT_ERRORS_MAX; e++) {
		if (e->code == code && e->api_key == row->api_key &&
		    e->resource_type == resource.type && e->resource_len == resource.name.len &&
		    memcmp(e->resource, resource.name.data, e->resource_len) == 0)
			return e;
		if (e->request < oldest->request)
			oldest = e;
	}
	if (oldest->request == row->request_count)
		return NULL;
	*oldest = (struct row_error){
		.api_key = row->api_key,
		.code = code,
		.resource_type = resource.type,
		.resource_len = (uint8_t)resource.name.len,
	};
	memcpy(oldest->resource, resource.name.data, resource.name.len);
	return oldest;
}

void client_conn_add_error(struct client_conn *c, int16_t error_code,
			   struct node_activity_resource resource)
{
	struct client_row *row = c->row;

	/* A truncated name could not be authorized. */
	if (resource.name.len == 0 || resource.name.len > RESOURCE_LEN_MAX)
		resource = (struct node_activity_resource){.name = STR_LIT("")};

	struct row_error *e = row_error_slot(row, error_code, resource);

	if (!e || e->request == row->request_count)
		return;
	e->request = row->request_count;
	e->api_version = row->api_version;
	row_series_add(&e->series, row->active_ms);
}

/* ---- Describing ----------------------------------------------------------------------------- */

static void row_describe_conns(const struct client_row *row, int64_t now_ms,
			       struct node_activity_client *out)
{
	const struct client_conn *c;

	LIST_FOREACH (&row->conns, c, struct client_conn, link) {
		int64_t age_ms = now_ms - c->opened_ms;

		if (out->connections++ == 0 || age_ms < out->newest_connection_ms)
			out->newest_connection_ms = age_ms;
		out->oldest_connection_ms = MAX(out->oldest_connection_ms, age_ms);
		out->unused_connections += now_ms - c->used_ms > age_ms / 2;
	}
}

static int32_t row_describe_topics(const struct client_row *row, enum topic_access access,
				   const struct image *image, struct arena *arena, struct str **out)
{
	int32_t count = 0;

	*out = arena_array(arena, row->topic_count, sizeof(**out));
	for (unsigned i = 0; i < row->topic_count; i++) {
		const struct image_topic *topic = image_topic_by_id(image, row->topics[i].id);

		if (topic && row->topics[i].access & access)
			(*out)[count++] = str_dup(arena, topic->name);
	}
	return count;
}

static void row_describe_errors(const struct client_row *row, int64_t now_ms, struct arena *arena,
				struct node_activity_client *out)
{
	out->errors = WIRE_ARRAY(arena, node_activity_error, CLIENT_ERRORS_MAX);
	for (const struct row_error *e = row->errors; e < row->errors + CLIENT_ERRORS_MAX; e++) {
		const struct str name = {e->resource, e->resource_len};

		if (e->request == 0 || now_ms - e->series.last_ms > ROW_RETENTION_MS)
			continue;
		out->errors[out->errors_count++] = (struct node_activity_error){
			.api_key = e->api_key,
			.api_version = e->api_version,
			.error_code = e->code,
			.resource = {e->resource_type, str_dup(arena, name)},
			.series = row_series_describe(&e->series, now_ms),
		};
	}
}

static struct node_activity_client row_describe(const struct client_row *row,
						const struct image *image, int64_t now_ms,
						struct arena *arena)
{
	struct node_activity_client out = {
		.sender = row_key_describe(&row->key, arena),
		.software_name = str_dup(arena, str_of(row->software_name)),
		.software_version = str_dup(arena, str_of(row->software_version)),
		.closed_connections = row->closed_count,
		.idle_ms = now_ms - row->active_ms,
		.requests = row->request_count,
		.bytes_in = row->bytes_in,
		.bytes_out = row->bytes_out,
		.throttled_ms = row->throttled_ms,
		.has_more_topics = row->has_more_topics,
	};

	out.writes_count = row_describe_topics(row, TOPIC_ACCESS_WRITE, image, arena, &out.writes);
	out.reads_count = row_describe_topics(row, TOPIC_ACCESS_READ, image, arena, &out.reads);
	row_describe_conns(row, now_ms, &out);
	row_describe_errors(row, now_ms, arena, &out);
	return out;
}

void client_table_describe(const struct client_table *t, const struct image *image, int64_t now_ms,
			   struct arena *arena, struct node_activity *out)
{
	const struct client_row *row;

	out->clients_coverage = row_coverage_describe(&t->coverage, now_ms);
	out->clients = WIRE_ARRAY(arena, node_activity_client, t->rows.count);
	out->clients_count = 0;
	LIST_FOREACH (&t->connected, row, struct client_row, link)
		out->clients[out->clients_count++] = row_describe(row, image, now_ms, arena);
	LIST_FOREACH (&t->disconnected, row, struct client_row, link)
		if (now_ms - row->disconnected_ms <= ROW_RETENTION_MS)
			out->clients[out->clients_count++] =
				row_describe(row, image, now_ms, arena);
}
