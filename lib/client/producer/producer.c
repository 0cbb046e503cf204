#define SAY_PLACE "client/producer"
#include "client/guard/guard_int.h"
#include "client/producer/producer_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/say.h"

#include <strings.h>

/* ---- Making ---------------------------------------------------------------------------------- */

static void producer_configure(struct producer *p)
{
	const struct client_config *cfg = p->client->cfg;
	const char *acks = client_config_str(cfg, CC_ACKS);
	const char *partitioner = client_config_str(cfg, CC_PARTITIONER_CLASS);

	p->batch_bytes = (size_t)MAX(client_config_int(cfg, CC_BATCH_SIZE), 1);
	p->request_bytes = (size_t)client_config_int(cfg, CC_MAX_REQUEST_SIZE);
	p->memory_bytes = (size_t)client_config_int(cfg, CC_BUFFER_MEMORY);
	p->linger_ms = client_config_int(cfg, CC_LINGER_MS);
	p->delivery_ms = client_config_int(cfg, CC_DELIVERY_TIMEOUT_MS);
	p->block_ms = client_config_int(cfg, CC_MAX_BLOCK_MS);
	p->in_flight_max = (unsigned)client_config_int(cfg, CC_MAX_IN_FLIGHT);
	p->acks = strcasecmp(acks, "all") == 0 ? -1 : (int16_t)strtol(acks, NULL, 10);
	p->is_idempotent = client_config_bool(cfg, CC_ENABLE_IDEMPOTENCE);
	p->ignore_keys = client_config_bool(cfg, CC_PARTITIONER_IGNORE_KEYS);
	p->adaptive = client_config_bool(cfg, CC_PARTITIONER_ADAPTIVE);
	p->rack_aware = client_config_bool(cfg, CC_PARTITIONER_RACK_AWARE);
	p->availability_ms = client_config_int(cfg, CC_PARTITIONER_AVAILABILITY_TIMEOUT_MS);
	p->round_robin = partitioner && strcasestr(partitioner, "roundrobin");
	p->sticks_per_batch = partitioner && *partitioner && !p->round_robin;
	p->level = COMPRESSION_LEVEL_DEFAULT;
	p->has_codec = client_config_is_set(cfg, CC_COMPRESSION_TYPE);
	if (compression_parse(str_of(client_config_str(cfg, CC_COMPRESSION_TYPE)), &p->codec) < 0)
		p->codec = COMPRESSION_NONE;
	if (p->codec == COMPRESSION_GZIP)
		p->level = (int)client_config_int(cfg, CC_COMPRESSION_GZIP_LEVEL);
	else if (p->codec == COMPRESSION_LZ4)
		p->level = (int)client_config_int(cfg, CC_COMPRESSION_LZ4_LEVEL);
	else if (p->codec == COMPRESSION_ZSTD)
		p->level = (int)client_config_int(cfg, CC_COMPRESSION_ZSTD_LEVEL);
}

int producer_new(struct producer **out, struct client *client,
		 const struct producer_options *options, struct err *err)
{
	const char *partitioner = client_config_str(client->cfg, CC_PARTITIONER_CLASS);
	struct producer *p;

	assert(client_config_role(client->cfg) == CLIENT_PRODUCER);
	if (partitioner && *partitioner && !strcasestr(partitioner, "roundrobin") &&
	    !strcasestr(partitioner, "DefaultPartitioner") &&
	    !strcasestr(partitioner, "UniformStickyPartitioner"))
		return err_set(err, E_INVALID,
			       "partitioner.class=%s: only RoundRobinPartitioner, "
			       "DefaultPartitioner and UniformStickyPartitioner are supported",
			       partitioner);
	if (guard_check_producer(client, err) < 0)
		return E_AUTH;
	p = xcalloc(1, sizeof(*p));
	p->client = client;
	if (options)
		p->options = *options;
	producer_configure(p);
	client->peers.wants_receipts = p->options.wants_receipts;
	if (partitioner && strcasestr(partitioner, "UniformStickyPartitioner"))
		p->ignore_keys = true;
	p->compressor = compressor_new();
	map_init(&p->topics);
	map_init(&p->nodes);
	list_init(&p->node_list);
	heap_init(&p->backoffs);
	list_init(&p->active);
	list_init(&p->sequenced);
	list_init(&p->requests);
	producer_flow_init(p);
	p->linger_timer.fire = produce_linger;
	p->expire_timer.fire = produce_expire;
	p->watcher.metadata_changed = produce_metadata;
	p->producer_id = -1;
	p->producer_epoch = -1;
	p->txn.id = str_of(client_config_str(client->cfg, CC_TRANSACTIONAL_ID));
	p->txn.timeout_ms = (int32_t)client_config_int(client->cfg, CC_TRANSACTION_TIMEOUT_MS);
	p->txn.wants_epoch = true;
	arena_init(&p->txn.arena);
	client_watch(client, &p->watcher);
	*out = p;
	return 0;
}

static void producer_drop(struct producer *p)
{
	struct err err = {0};
	struct ppart *part;

	err_set(&err, E_INTERRUPTED, "the producer was closed");
	LIST_FOREACH(&p->active, part, struct ppart, active)
	{
		struct pbatch *b;

		LIST_FOREACH(&part->batches, b, struct pbatch, link)
			produce_report(b, E_INTERRUPTED, &err, -1, -1);
	}
}

void producer_free(struct producer *p)
{
	struct ptopic *t;
	struct pnode *n;
	struct prequest *r;

	if (!p)
		return;
	client_unwatch(&p->watcher);
	client_timer_stop(p->client, &p->linger_timer);
	client_timer_stop(p->client, &p->expire_timer);
	client_timer_stop(p->client, &p->pid_timer);
	if (p->pid_state == PID_ASKING)
		client_cancel(&p->pid_call);
	txn_fini(p);
	LIST_FOREACH(&p->requests, r, struct prequest, link)
	{
		client_cancel(&r->call);
		for (size_t i = 0; i < r->batch_count; i++) {
			r->batches[i]->in_flight = false;
			r->batches[i]->may_be_written = true;
		}
		arena_fini(&r->arena);
		free(r->batches);
		free(r);
	}
	p->is_idempotent = false;	/* no more numbers are needed */
	producer_drop(p);
	MAP_FOREACH(&p->topics, t, struct ptopic, node)
	{
		map_remove(&p->topics, &t->node);
		client_unwant_topic(p->client, t->name);
		for (int32_t i = 0; i < t->slot_count; i++)
			free(t->parts[i]);
		free(t->parts);
		free((char *)(uintptr_t)t->name.data);
		free(t);
	}
	MAP_FOREACH(&p->nodes, n, struct pnode, map_node)
	{
		map_remove(&p->nodes, &n->map_node);
		heap_fini(&n->parts);
		free(n);
	}
	map_fini(&p->topics);
	map_fini(&p->nodes);
	heap_fini(&p->backoffs);
	compressor_free(p->compressor);
	free(p);
}

/* ---- Topics ---------------------------------------------------------------------------------- */

static struct ptopic *producer_topic(struct producer *p, struct str name)
{
	struct map_node *node;
	struct ptopic *t;

	if (p->last_topic && str_eq(p->last_topic->name, name))
		return p->last_topic;
	node = map_get(&p->topics, name.data, name.len);
	if (node) {
		p->last_topic = CONTAINER_OF(node, struct ptopic, node);
		return p->last_topic;
	}
	t = xcalloc(1, sizeof(*t));
	t->producer = p;
	t->name = (struct str){xstrndup(name.data, name.len), name.len};
	t->sticky = -1;
	t->asked_ms = client_now(p->client);
	map_put(&p->topics, &t->node, t->name.data, t->name.len);
	client_want_topic(p->client, t->name, !p->options.no_auto_create);
	t->meta = client_topic(p->client, t->name);
	(void)idempotence_is_ready(p);
	p->last_topic = t;
	return t;
}

/* Takes over how many partitions metadata knows. Fewer than before are those of a topic that was
 * made anew. */
static void topic_resize(struct ptopic *t, int32_t count)
{
	t->part_count = count;
	if (count <= t->slot_count)
		return;
	t->parts = xreallocarray(t->parts, (size_t)count, sizeof(*t->parts));
	for (int32_t i = t->slot_count; i < count; i++) {
		struct ppart *part = xcalloc(1, sizeof(*part));

		part->topic = t;
		part->index = i;
		list_init(&part->batches);
		t->parts[i] = part;
	}
	t->slot_count = count;
}

int ppart_order(const void *a, const void *b)
{
	const struct ppart *x = *(struct ppart *const *)a, *y = *(struct ppart *const *)b;

	if (x->topic != y->topic)
		return str_order(&x->topic->name, &y->topic->name);
	return (x->index > y->index) - (x->index < y->index);
}

void producer_resize(struct producer *p)
{
	struct ptopic *t;

	MAP_FOREACH(&p->topics, t, struct ptopic, node)
	{
		if (t->meta->is_known && t->meta->partition_count > 0)
			topic_resize(t, t->meta->partition_count);
	}
}

/* 0, E_AGAIN while metadata is on its way, or why it will not come. */
static int producer_topic_ready(struct producer *p, struct ptopic *t, struct err *err)
{
	const struct client_topic *meta = t->meta;
	const struct err *why = &p->client->meta.err;

	if (meta->is_known && meta->partition_count > 0) {
		topic_resize(t, meta->partition_count);
		t->asked_ms = 0;
		return 0;
	}
	if (!t->asked_ms)
		t->asked_ms = client_now(p->client);
	if (meta->error && !kafka_error_is_retriable(meta->error)) {
		err_set(err, E_KAFKA, "topic %.*s: %s", STR(t->name),
			kafka_error_text(meta->error));
		if (err)
			err->kafka_error = meta->error;
		return E_KAFKA;
	}
	if (why->code == E_UNREACHABLE || why->code == E_AUTH || why->code == E_UNSUPPORTED) {
		int rc = why->code;

		if (err)
			*err = *why;
		p->client->meta.err = (struct err){0};
		client_refresh(p->client);
		return rc;
	}
	if (client_now(p->client) - t->asked_ms >= p->block_ms) {
		t->asked_ms = 0;
		return err_set(err, E_TIMEOUT,
			       "topic %.*s not present in metadata after %lld ms%s%s",
			       STR(t->name), (long long)p->block_ms, meta->error ? ": " : "",
			       meta->error ? kafka_error_text(meta->error) : "");
	}
	if (meta != p->client->meta.only)
		client_refresh(p->client);
	return err_set(err, E_AGAIN, "topic %.*s not present in metadata", STR(t->name));
}

/* ---- Records --------------------------------------------------------------------------------- */

/* The room to allocate for the partition's next batch, judged by its last one. Small batches in
 * small buffers stay in the cache, which decides the speed with many partitions. */
static size_t producer_batch_room(const struct producer *p, const struct ppart *part, size_t size)
{
	size_t room = p->batch_bytes;

	if (part->batch_bytes > p->batch_bytes)
		room = p->grow_bytes;
	else if (part->batch_bytes > 0)
		room = MIN(room, 2 * part->batch_bytes);
	/* Spare room does not count against buffer.memory: the more batches, the less of it. */
	room = MIN(room, p->memory_bytes / (p->pending_batch_count + 1) / 4);
	return MIN(MAX(room, size), PRODUCER_BATCH_GROW_BYTES) + BATCH_HEADER_BYTES;
}

static struct pbatch *producer_batch(struct producer *p, struct ppart *part, enum compression codec,
				     size_t size)
{
	struct pbatch *b = xcalloc(1, sizeof(*b));
	struct batch_options options = BATCH_OPTIONS_DEFAULT;

	options.codec = codec;
	options.level = p->level;
	/* Not grow_bytes, which may rise while the batch is open. */
	options.max_bytes = MAX(MAX(p->batch_bytes, p->request_bytes), size) + BATCH_HEADER_BYTES;
	options.size_hint = producer_batch_room(p, part, size);
	batch_builder_init(&b->builder, &options);
	b->part = part;
	b->begun_ms = client_now(p->client);
	list_push_back(&part->batches, &b->link);
	part->batch_count++;
	if (p->pending_batch_count++ == 0)
		p->flow.progress_ms = MAX(p->flow.progress_ms, b->begun_ms);
	if (!list_linked(&part->active))
		list_push_back(&p->active, &part->active);
	produce_start_expire(p);
	schedule_part(p, part, b->begun_ms);
	produce_wake(p, b->begun_ms + p->linger_ms);
	p->stats.batch_count++;
	return b;
}

void producer_tag(struct pbatch *b, uint64_t tag)
{
	b->tags = grow_array(b->tags, b->record_count, &b->tags_cap, sizeof(*b->tags));
	b->tags[b->record_count] = tag;
}

/* The time of records, read once in a turn of the loop: those that come together share it. */
static int64_t producer_wall_ms(struct producer *p)
{
	uint64_t turn_ms = uv_now(p->client->loop);

	if (turn_ms != p->turn_ms) {
		p->turn_ms = turn_ms;
		p->wall_ms = clock_wall_ms();
	}
	return p->wall_ms;
}

static enum compression producer_codec(const struct producer *p, const struct batch *origin)
{
	return origin && !p->has_codec ? (enum compression)batch_codec(origin) : p->codec;
}

bool producer_takes_whole(const struct producer *p, const struct batch *batch)
{
	return batch_is_producible(batch) && (int)producer_codec(p, batch) == batch_codec(batch) &&
	       (p->options.takes_any_size ||
		batch->size_bytes <= MIN(p->request_bytes, p->memory_bytes));
}

static void producer_append_whole(struct producer *p, struct ppart *part, const struct batch *batch,
				  uint64_t tag)
{
	struct pbatch *b = producer_batch(p, part, producer_codec(p, batch), 0);

	assert(producer_takes_whole(p, batch));
	b->data = slice_copy(batch->data, batch->size_bytes);
	batch_detach(b->data.buf->data);
	b->is_finished = b->has_given_timestamp = true;
	b->max_timestamp = INT64_MAX;
	b->record_count = (uint32_t)batch->record_count;
	if (p->options.want_tags) {
		b->tags_cap = b->record_count;
		b->tags = xcalloc(b->tags_cap, sizeof(*b->tags));
		for (size_t i = 0; i < b->tags_cap; i++)
			b->tags[i] = tag;
	}
	b->raw_bytes = batch->size_bytes;
	p->stats.buffered_bytes += b->raw_bytes;
	p->stats.record_count += b->record_count;
	p->pending_count += b->record_count;
	produce_appended(p, part, b->begun_ms);
}

/* Copies the record into the partition's batch. */
static int producer_append(struct producer *p, struct ppart *part, const struct producer_record *r,
			   size_t size, struct err *err)
{
	int64_t timestamp = r->timestamp == NO_TIMESTAMP ? producer_wall_ms(p) : r->timestamp;
	struct pbatch *b = LIST_LAST(&part->batches, struct pbatch, link);
	enum compression codec = producer_codec(p, r->batch);
	size_t before, after;
	bool is_next = false;
	int rc;

	/* A batch that could not leave at batch.size goes on growing until it can. */
	if (b && (b->is_finished || b->is_closed || b->builder.options.codec != codec ||
		  (batch_builder_bytes(&b->builder) + size > p->grow_bytes && b->record_count > 0)))
		b = NULL;
	if (!b) {
		is_next = !list_empty(&part->batches);
		b = producer_batch(p, part, codec, size);
	}
	before = batch_builder_bytes(&b->builder);
	if (r->record)
		rc = batch_builder_add_at(&b->builder, b->builder.last_offset_delta + 1, r->record);
	else
		rc = batch_builder_add(&b->builder, timestamp, r->key, r->value, r->headers,
				       r->header_count);
	if (rc < 0)
		return err_set(err, rc, "the record: %s", err_text(rc));
	if (p->options.want_tags)
		producer_tag(b, r->tag);
	timestamp = MAX(r->record ? r->record->timestamp : timestamp, (int64_t)0);
	if (b->record_count == 0 || timestamp < b->min_timestamp)
		b->min_timestamp = timestamp;
	b->max_timestamp = MAX(b->max_timestamp, timestamp);
	b->record_count++;
	b->has_null_key |= !r->key.data;
	b->has_given_timestamp |= r->record || r->timestamp != NO_TIMESTAMP;
	after = batch_builder_bytes(&b->builder);
	b->raw_bytes += after - before;
	p->stats.buffered_bytes += after - before;
	p->stats.record_count++;
	p->stats.record_bytes += r->key.len + r->value.len;
	p->pending_count++;
	if (is_next || p->linger_ms == 0 || p->is_flushing ||
	    (after >= p->batch_bytes && before < p->batch_bytes))
		produce_appended(p, part, is_next ? b->begun_ms : client_now(p->client));
	return 0;
}

/* An upper bound of what it adds to the buffer. */
static size_t producer_record_size(const struct producer_record *r)
{
	/* Not its size_bytes: the caller may have replaced the value. */
	if (r->record)
		return record_size_max(r->record->key.len, r->record->value.len, NULL, 0) +
		       r->record->headers_len;
	if (r->batch)
		return r->batch->size_bytes;
	return record_size_max(r->key.len, r->value.len, r->headers, r->header_count);
}

int producer_send(struct producer *p, const struct producer_record *r, struct err *err)
{
	const struct err *stop = producer_stop(p);
	size_t size = producer_record_size(r);
	struct ptopic *t;
	int32_t partition;
	int rc;

	if (txn_is_used(p) && !p->txn.is_open)
		return err_set(err, E_INVALID,
			       "transactional.id is set, but no transaction was begun");
	if (stop->code) {
		if (err)
			*err = *stop;
		return stop->code;
	}
	t = producer_topic(p, r->topic);
	/* Size as Kafka counts it: the record with the batch around it. */
	if (!p->options.takes_any_size &&
	    (r->key.len + r->value.len + BATCH_HEADER_BYTES > p->request_bytes ||
	     size > p->memory_bytes))
		return err_set(err, E_TOO_LARGE, "a record of %zu bytes exceeds %s=%zu", size,
			       size > p->memory_bytes ? "buffer.memory" : "max.request.size",
			       size > p->memory_bytes ? p->memory_bytes : p->request_bytes);
	if (t->part_count == 0 || t->asked_ms) {
		rc = producer_topic_ready(p, t, err);
		if (rc < 0)
			return rc;
	}
	if ((p->pending_count > 0 && p->stats.buffered_bytes + size > p->memory_bytes) ||
	    (p->stats.buffered_bytes > p->flow.backlog_bytes && producer_flow_is_draining(p))) {
		produce_pump(p);
		return err_set(err, E_AGAIN, "buffer.memory is exhausted");
	}
	partition = partition_choose(p, t, r);
	if (partition == E_INVALID) {
		/* It may have been added since. */
		rc = producer_topic_ready(p, t, err);
		if (rc < 0)
			return rc;
		partition = partition_choose(p, t, r);
	}
	if (partition < 0)
		return err_set(err, E_INVALID, "topic %.*s has no partition %d (it has %d)",
			       STR(t->name), r->partition, t->part_count);
	if (r->batch && !r->record) {
		producer_append_whole(p, t->parts[partition], r->batch, r->tag);
		return 0;
	}
	rc = producer_append(p, t->parts[partition], r, size, err);
	if (rc == 0)
		partition_used(p, t, partition, size);
	return rc;
}

int producer_send_wait(struct producer *p, const struct producer_record *r, struct err *err)
{
	int64_t until = client_now(p->client) + p->block_ms;
	struct err why = {0};
	int rc;

	for (;;) {
		rc = producer_send(p, r, &why);
		if (rc < 0 && err)
			*err = why;
		if (rc != E_AGAIN)
			return rc;
		if (p->flow.extends_block && !p->trouble.code)
			until = MAX(until, p->flow.progress_ms + p->block_ms);
		if (client_now(p->client) >= until)
			return err_set(err, E_TIMEOUT, "%s after %lld ms", why.text,
				       (long long)p->block_ms);
		if (!p->client->is_interrupted)
			producer_poll(p, MIN(until - client_now(p->client), (int64_t)1000));
		/* Before `r` is read again: the interrupt may mean that its bytes are gone. */
		if (p->client->is_interrupted) {
			p->client->is_interrupted = false;
			return err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
		}
	}
}

struct poll_once {
	struct timer timer;
	bool is_over;
};

static void poll_fire(struct timer *t)
{
	CONTAINER_OF(t, struct poll_once, timer)->is_over = true;
}

void producer_poll(struct producer *p, int64_t timeout_ms)
{
	struct poll_once poll = {.timer.fire = poll_fire};

	if (timeout_ms == 0) {
		uv_run(p->client->loop, UV_RUN_NOWAIT);
		return;
	}
	if (timeout_ms > 0)
		client_timer_start(p->client, &poll.timer, timeout_ms);
	uv_run(p->client->loop, UV_RUN_ONCE);
	client_timer_stop(p->client, &poll.timer);
}

static bool producer_is_flushed(void *ctx)
{
	return ((struct producer *)ctx)->pending_count == 0;
}

int producer_flush(struct producer *p, int64_t timeout_ms, struct err *err)
{
	int rc;

	p->is_flushing = true;
	produce_pump(p);
	rc = client_wait(p->client, producer_is_flushed, p, timeout_ms);
	p->is_flushing = false;
	if (rc < 0)
		return err_set(err, rc, "%llu records are not delivered yet: %s",
			       (unsigned long long)p->pending_count, err_text(rc));
	if (!p->failed.code)
		return 0;
	rc = p->failed.code;
	if (err)
		*err = p->failed;
	p->failed = (struct err){0};
	return rc;
}

uint64_t producer_pending(const struct producer *p)
{
	return p->pending_count;
}

const struct producer_stats *producer_stats(struct producer *p)
{
	p->stats.in_flight_count = p->request_count;
	return &p->stats;
}

const struct err *producer_trouble(const struct producer *p)
{
	return &p->trouble;
}

bool producer_part_trouble(const struct ppart *part, struct err *why)
{
	const struct producer *p = part->topic->producer;
	const struct client_partition *meta = ppart_metadata(part);
	struct str topic = part->topic->name;

	if (part->node && part->node->trouble.code)
		*why = part->node->trouble;
	else if ((!meta || meta->leader < 0) && !p->client->meta.err.code)
		err_set(why, E_KAFKA, "%.*s-%d has no leader", STR(topic), part->index);
	else if (part->refusal)
		err_set(why, E_KAFKA, "%.*s-%d: %s", STR(topic), part->index,
			kafka_error_text(part->refusal));
	else
		*why = p->trouble.code ? p->trouble : p->client->meta.err;
	return why->code != 0;
}

uint64_t producer_delayed(const struct producer *p, int64_t min_ms, struct err *why)
{
	int64_t since_ms = client_now(p->client) - min_ms;
	const struct ptopic *t = p->last_topic;
	uint64_t count = 0;
	struct ppart *part;

	*why = (struct err){0};
	LIST_FOREACH (&p->active, part, struct ppart, active) {
		struct pbatch *b = LIST_FIRST(&part->batches, struct pbatch, link);

		if (since_ms - b->begun_ms < (b->attempt_count > 0 ? 0 : p->linger_ms))
			continue;
		if (!why->code)
			producer_part_trouble(part, why);
		LIST_FOREACH (&part->batches, b, struct pbatch, link)
			count += b->record_count;
	}
	if (t && t->asked_ms && t->asked_ms <= since_ms) {
		count++;
		if (!why->code && t->meta->error)
			err_set(why, E_KAFKA, "topic %.*s: %s", STR(t->name),
				kafka_error_text(t->meta->error));
	}
	return count;
}
