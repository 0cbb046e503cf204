#include "clients/client_table.h"

#include "base/map.h"
#include "base/mem.h"
#include "metadata/image.h"
#include "wire/codec.h"

#include <stdio.h>
#include <stdlib.h>

#define SOFTWARE_TEXT_MAX 64
#define RESOURCE_LEN_MAX 255

#define NEVER (-1)

struct row_software {
	int64_t used_ms;
	char name[SOFTWARE_TEXT_MAX], version[SOFTWARE_TEXT_MAX]; /* without a name: unused */
};

struct row_topic {
	struct uuid id;
	int64_t used_ms[TOPIC_ACCESS_COUNT]; /* or NEVER */
};

struct row_period {
	int64_t since_ms;
	struct node_activity_tally shapes[SHAPE_COUNT];
};

struct row_error {
	int64_t request; /* the row's request_count at the last occurrence; 0: unused */
	struct row_series series;
	int16_t api_key, api_version, code;
	int8_t reason, resource_type;
	uint8_t resource_len;
	char resource[RESOURCE_LEN_MAX];
};

struct client_row {
	struct map_node node;
	struct list_node link; /* in `connected` or `disconnected` */
	struct list_node conns;
	int64_t active_ms, disconnected_ms, throttled_until_ms;
	int64_t request_count, bytes_in, bytes_out, throttled_ms, closed_count, splittable_count;
	int16_t api_key, api_version; /* of the last request */
	unsigned topic_count;
	bool has_more_topics, has_acks_zero;
	struct row_key key;
	struct row_period current, previous;
	struct row_software software[ACTIVITY_SOFTWARE_MAX];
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
	struct position_table positions;
	struct node_table nodes;
};

struct client_table *client_table_new(unsigned disconnected_max, int64_t now_ms)
{
	struct client_table *t = xcalloc(1, sizeof(*t));

	map_init(&t->rows);
	list_init(&t->connected);
	list_init(&t->disconnected);
	t->disconnected_max = disconnected_max;
	t->coverage.since_ms = now_ms;
	position_table_init(&t->positions, (size_t)disconnected_max * CLIENT_ROW_BYTES_MAX / 3,
			    now_ms);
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
	position_table_fini(&t->positions);
	node_table_fini(&t->nodes);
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
	if (!node)
		row->current.since_ms = row->previous.since_ms = now_ms;
	else if (list_empty(&row->conns))
		t->disconnected_count--;
	list_remove(&row->link);
	list_push_back(&t->connected, &row->link);
	list_push_back(&row->conns, &c->link);
	row->active_ms = now_ms;
	c->row = row;
	c->software = -1;
}

static void conn_set_software(struct client_conn *c, struct str name, struct str version)
{
	struct row_software wanted = {0}, *all = c->row->software;

	if (name.len == 0)
		return;
	snprintf(wanted.name, sizeof(wanted.name), "%.*s", STR(name));
	snprintf(wanted.version, sizeof(wanted.version), "%.*s", STR(version));
	wanted.used_ms = c->row->active_ms;
	c->software = 0;
	for (int i = 0; i < ACTIVITY_SOFTWARE_MAX; i++) {
		if (!all[i].name[0] || (strcmp(all[i].name, wanted.name) == 0 &&
					strcmp(all[i].version, wanted.version) == 0)) {
			c->software = i;
			break;
		}
		if (all[i].used_ms < all[c->software].used_ms)
			c->software = i;
	}
	all[c->software] = wanted;
}

static int64_t topic_used_ms(const struct row_topic *t)
{
	return MAX(t->used_ms[TOPIC_ACCESS_WRITE], t->used_ms[TOPIC_ACCESS_READ]);
}

/* Adds the topic if the row lacks it. */
static struct row_topic *row_topic(struct client_row *row, struct uuid id)
{
	struct row_topic *slot = row->topics;

	for (struct row_topic *t = row->topics; t < row->topics + row->topic_count; t++) {
		if (uuid_eq(t->id, id))
			return t;
		if (topic_used_ms(t) < topic_used_ms(slot))
			slot = t;
	}
	if (row->topic_count < CLIENT_TOPICS_MAX)
		slot = &row->topics[row->topic_count++];
	else
		row->has_more_topics = true;
	*slot = (struct row_topic){id, {NEVER, NEVER}};
	return slot;
}

void client_conn_detach(struct client_table *t, struct client_conn *c, int64_t now_ms)
{
	struct client_row *row = c->row;

	list_remove(&c->link);
	c->row = NULL;
	if (!c->moving) {
		position_table_close(&t->positions, c->reader, now_ms);
		c->reader = NULL;
	}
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
	conn_set_software(c, software_name, software_version);
}

void client_conn_close(struct client_table *t, struct client_conn *c, int64_t now_ms)
{
	if (!c->row)
		return;
	c->row->closed_count++;
	client_conn_add_shape(c, SHAPE_CONNECTION, 1, now_ms - c->opened_ms);
	client_conn_detach(t, c, now_ms);
}

void client_conn_leave(struct client_table *from, struct client_conn *c, int64_t now_ms)
{
	if (!c->row)
		return;
	c->moving = xmemdup(c->row, sizeof(*c->row));
	position_table_leave(&from->positions, c->reader);
	client_conn_detach(from, c, now_ms);
}

/* The old row may expire, so the new one inherits what the connection will not repeat: its
 * software, and the topics of an idle fetch session. */
void client_conn_join(struct client_table *to, struct client_conn *c, int64_t now_ms)
{
	struct client_row *old = c->moving;
	int software = c->software;

	if (!old)
		return;
	table_attach(to, c, &old->key, now_ms);
	position_table_join(&to->positions, c->reader);
	if (software >= 0)
		conn_set_software(c, str_of(old->software[software].name),
				  str_of(old->software[software].version));
	for (unsigned i = 0; i < old->topic_count; i++) {
		int64_t *used_ms = row_topic(c->row, old->topics[i].id)->used_ms;

		for (int access = 0; access < TOPIC_ACCESS_COUNT; access++)
			used_ms[access] = MAX(used_ms[access], old->topics[i].used_ms[access]);
	}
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
	row->splittable_count += request->splittable_count;
	row->has_acks_zero |= request->has_acks_zero;
	/* The delays of requests that are in flight together overlap. */
	if (request->throttle_ms > 0) {
		int64_t from_ms = MAX(request->now_ms, row->throttled_until_ms);

		row->throttled_until_ms = MAX(request->now_ms + request->throttle_ms, from_ms);
		row->throttled_ms += row->throttled_until_ms - from_ms;
	}
	if (c->software >= 0)
		row->software[c->software].used_ms = request->now_ms;
	row->active_ms = request->now_ms;
	row->api_key = request->api_key;
	row->api_version = request->api_version;
	/* A client library refreshes its metadata even if the application has abandoned it. */
	if (request->api_key != API_METADATA)
		c->used_ms = request->now_ms;
	else
		client_conn_add_shape(c, SHAPE_METADATA, 1, 0);
}

void client_conn_add_topic(struct client_conn *c, struct uuid topic_id, enum topic_access access)
{
	row_topic(c->row, topic_id)->used_ms[access] = c->row->active_ms;
}

void client_conn_add_fetch(struct client_table *t, struct client_conn *c,
			   const struct client_fetch *fetch)
{
	position_table_add(&t->positions, &c->reader, &c->row->key, fetch, c->row->active_ms);
}

void client_conn_add_lookup(struct client_table *t, struct client_conn *c, uint64_t bits)
{
	position_table_add_lookup(&t->positions, &c->reader, &c->row->key, bits, c->row->active_ms);
}

void client_conn_add_shape(struct client_conn *c, enum request_shape shape, int64_t count,
			   int64_t sum)
{
	struct client_row *row = c->row;
	int64_t age_ms = row->active_ms - row->current.since_ms;

	if (age_ms >= CLIENT_SHAPES_PERIOD_MS) {
		const struct row_period fresh = {.since_ms = row->active_ms};

		row->previous = age_ms < 2 * CLIENT_SHAPES_PERIOD_MS ? row->current : fresh;
		row->current = fresh;
	}
	row->current.shapes[shape].count += count;
	row->current.shapes[shape].sum += sum;
}

/* The error with the lowest rank is replaced: an expired one, then a single one, then a series. */
static int64_t error_rank(const struct client_row *row, const struct row_error *e)
{
	if (row->active_ms - e->series.last_ms > ROW_RETENTION_MS)
		return 0;
	return e->series.count > 1 ? row->request_count + e->request : e->request;
}

/* NULL if the current request has used up all slots. Evicting its own errors would restart every
 * series with every request. */
static struct row_error *row_error_slot(struct client_row *row, int16_t code,
					enum error_reason reason,
					struct node_activity_resource resource)
{
	struct row_error *oldest = NULL;

	for (struct row_error *e = row->errors; e < row->errors + CLIENT_ERRORS_MAX; e++) {
		if (e->code == code && e->api_key == row->api_key && e->reason == (int8_t)reason &&
		    e->resource_type == resource.type && e->resource_len == resource.name.len &&
		    memcmp(e->resource, resource.name.data, e->resource_len) == 0)
			return e;
		if (e->request != row->request_count &&
		    (!oldest || error_rank(row, e) < error_rank(row, oldest)))
			oldest = e;
	}
	if (!oldest)
		return NULL;
	*oldest = (struct row_error){
		.api_key = row->api_key,
		.code = code,
		.reason = (int8_t)reason,
		.resource_type = resource.type,
		.resource_len = (uint8_t)resource.name.len,
	};
	memcpy(oldest->resource, resource.name.data, resource.name.len);
	return oldest;
}

void client_conn_add_error(struct client_conn *c, int16_t error_code, enum error_reason reason,
			   struct node_activity_resource resource)
{
	struct client_row *row = c->row;

	/* A truncated name could not be authorized. */
	if (resource.name.len == 0 || resource.name.len > RESOURCE_LEN_MAX)
		resource = (struct node_activity_resource){.name = STR_LIT("")};

	struct row_error *e = row_error_slot(row, error_code, reason, resource);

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

static void row_describe_software(const struct client_row *row, int64_t now_ms, struct arena *arena,
				  struct node_activity_client *out)
{
	int64_t latest_ms = NEVER;

	out->software = WIRE_ARRAY(arena, node_activity_software, ACTIVITY_SOFTWARE_MAX);
	for (int i = 0; i < ACTIVITY_SOFTWARE_MAX && row->software[i].name[0]; i++) {
		const struct row_software *s = &row->software[i];
		struct str name = str_dup(arena, str_of(s->name));
		struct str version = str_dup(arena, str_of(s->version));

		if (row->active_ms - s->used_ms <= ROW_RETENTION_MS)
			out->software[out->software_count++] =
				(struct node_activity_software){name, version, now_ms - s->used_ms};
		if (s->used_ms >= latest_ms) {
			latest_ms = s->used_ms;
			out->software_name = name;
			out->software_version = version;
		}
	}
}

static int64_t age_of(int64_t used_ms, int64_t now_ms)
{
	return used_ms == NEVER ? -1 : MAX(now_ms - used_ms, (int64_t)0);
}

static void row_describe_topics(const struct client_row *row, const struct image *image,
				int64_t now_ms, struct arena *arena,
				struct node_activity_client *out)
{
	out->uses = WIRE_ARRAY(arena, node_activity_use, row->topic_count);
	for (const struct row_topic *t = row->topics; t < row->topics + row->topic_count; t++) {
		const struct image_topic *topic = image_topic_by_id(image, t->id);

		if (topic)
			out->uses[out->uses_count++] = (struct node_activity_use){
				.topic = str_dup(arena, topic->name),
				.write_age_ms = age_of(t->used_ms[TOPIC_ACCESS_WRITE], now_ms),
				.read_age_ms = age_of(t->used_ms[TOPIC_ACCESS_READ], now_ms),
			};
	}
}

static void row_describe_shapes(const struct client_row *row, int64_t now_ms, struct arena *arena,
				struct node_activity_client *out)
{
	if (now_ms - row->current.since_ms >= 2 * CLIENT_SHAPES_PERIOD_MS)
		return;
	out->shapes = arena_memdup(arena, row->current.shapes, sizeof(row->current.shapes));
	out->shapes_count = SHAPE_COUNT;
	out->shapes_ms = row->active_ms - row->previous.since_ms;
	for (int i = 0; i < SHAPE_COUNT; i++) {
		out->shapes[i].count += row->previous.shapes[i].count;
		out->shapes[i].sum += row->previous.shapes[i].sum;
	}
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
			.reason = e->reason,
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
		.software_name = STR_LIT(""),
		.software_version = STR_LIT(""),
		.closed_connections = row->closed_count,
		.idle_ms = now_ms - row->active_ms,
		.requests = row->request_count,
		.bytes_in = row->bytes_in,
		.bytes_out = row->bytes_out,
		.throttled_ms = row->throttled_ms,
		.has_more_topics = row->has_more_topics,
		.has_acks_zero = row->has_acks_zero,
		.splittable_batches = row->splittable_count,
	};

	row_describe_software(row, now_ms, arena, &out);
	row_describe_topics(row, image, now_ms, arena, &out);
	row_describe_shapes(row, now_ms, arena, &out);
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

const struct position_table *client_table_positions(const struct client_table *t)
{
	return &t->positions;
}

struct node_table *client_table_nodes(struct client_table *t)
{
	return &t->nodes;
}
