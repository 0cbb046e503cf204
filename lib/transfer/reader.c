#include "transfer/reader.h"

#include "base/clock.h"
#include "client/admin.h"

#include <inttypes.h>

#define READER_BUFFER_BYTES ((size_t)12 * 1024 * 1024)
/* So many Metadata responses may lack a topic that was just created. */
#define READER_LOOKUPS_MAX 10

int reader_list_offsets(struct client *client, int64_t timestamp, bool read_committed,
			struct position *at, size_t count, struct err *err)
{
	int rc;

	for (size_t i = 0; i < count; i++)
		at[i].offset = timestamp;
	rc = admin_offsets(client, at, count, read_committed, NULL, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (at[i].error)
			rc = admin_error(err, at[i].error, STR_NULL, "%.*s-%d", STR(at[i].topic),
					 at[i].partition);
	return rc;
}

bool reader_topic_is_gone(const struct client *client, struct str name, struct uuid id)
{
	const struct client_topic *now = client_topic(client, name);

	if (!now)
		return false;
	if (now->is_known)
		return !uuid_eq(now->id, id);
	return now->was_known || (now->error == KERR_UNKNOWN_TOPIC_OR_PARTITION &&
				  now->error_count >= READER_LOOKUPS_MAX);
}

static struct span *reader_span(struct reader *r, struct str topic, int32_t partition)
{
	if (!r->last || r->last->partition != partition || !str_eq(r->last->topic, topic))
		r->last = (struct span *)partition_index_find(&r->index, topic, partition);
	assert(r->last);
	return r->last;
}

static void reader_check_topics(struct client_watcher *w)
{
	struct reader *r = CONTAINER_OF(w, struct reader, watcher);

	for (size_t i = 0; i < r->count && !r->failure.code; i++) {
		const struct span *s = &r->spans[i];

		if (s->offset >= s->end_offset ||
		    !reader_topic_is_gone(r->client, s->topic, s->topic_id))
			continue;
		err_set(&r->failure, E_AGAIN, "topic '%.*s' was deleted", STR(s->topic));
		reader_wake(r);
	}
}

static void reader_truncated(void *ctx, struct str topic, int32_t partition, int64_t end_offset)
{
	struct reader *r = ctx;
	struct span *span = reader_span(r, topic, partition);

	/* Otherwise the consumer drops what it has fetched, and nobody has seen it. */
	if (r->failure.code || end_offset >= span->offset)
		return;
	r->truncated = span;
	r->truncated_offset = end_offset;
	err_set(&r->failure, E_OFFSET_RANGE, "%.*s-%d was truncated below offset %" PRId64,
		STR(topic), partition, span->offset);
	reader_wake(r);
}

int reader_init(struct reader *r, struct client *client, struct err *err)
{
	const struct consumer_options options = {
		.whole_batches = true,
		.buffer_bytes = READER_BUFFER_BYTES,
		.truncated = reader_truncated,
		.ctx = r,
	};

	*r = (struct reader){.client = client, .watcher.metadata_changed = reader_check_topics};
	arena_init(&r->arena);
	client_watch(client, &r->watcher);
	return consumer_new(&r->consumer, client, &options, err);
}

void reader_fini(struct reader *r)
{
	if (!r->client)
		return;
	client_unwatch(&r->watcher);
	/* It only closes fetch sessions, which brokers also evict. */
	if (r->consumer)
		(void)!consumer_close(r->consumer, NULL);
	consumer_free(r->consumer);
	arena_fini(&r->arena);
	*r = (struct reader){0};
}

int reader_assign(struct reader *r, struct span *spans, size_t count, struct err *err)
{
	struct position *at;
	int rc;

	arena_reset(&r->arena);
	at = arena_array(&r->arena, count + 1, sizeof(*at));
	r->index = (struct partition_index){.arena = &r->arena};
	r->spans = spans;
	r->count = count;
	r->last = NULL;
	r->left_count = 0;
	r->waited_ms = 0;
	for (struct span *s = spans; s < spans + count; s++) {
		if (s->offset >= s->end_offset)
			continue;
		at[r->left_count++] = (struct position){
			.topic = s->topic, .partition = s->partition, .offset = s->offset};
		partition_index_add(&r->index, s->topic, s->partition, s);
	}
	partition_index_sort(&r->index);
	rc = consumer_assign(r->consumer, at, r->left_count, err);
	for (const struct span *s = spans; rc == 0 && s < spans + count; s++) {
		if (s->offset >= s->end_offset)
			continue;
		consumer_stop_at(r->consumer, s->topic, s->partition, s->end_offset);
		rc = consumer_resume_at(r->consumer, s->topic, s->partition, s->offset,
					s->leader_epoch);
	}
	reader_check_topics(&r->watcher);
	return rc;
}

void reader_finish(struct reader *r, struct span *span)
{
	if (span->offset >= span->end_offset)
		return;
	span->end_offset = span->offset;
	consumer_stop_at(r->consumer, span->topic, span->partition, 0);
	r->left_count--;
}

void reader_wake(struct reader *r)
{
	if (r->consumer)
		consumer_wake(r->consumer);
}

/* Moves the span. False: it has ended before. */
static bool reader_advance(struct reader *r, struct span *span, int64_t offset,
			   int32_t leader_epoch)
{
	if (span->offset >= span->end_offset)
		return false;
	span->offset = MIN(offset, span->end_offset);
	span->leader_epoch = leader_epoch;
	r->left_count -= span->offset == span->end_offset;
	r->waited_ms = 0;
	return true;
}

/* The consumer waits for brokers forever, and says nothing when it skips deleted offsets. */
static int reader_idle(struct reader *r, struct reading *out, struct err *err)
{
	const struct span *waiting = NULL;
	int rc;

	for (struct span *s = r->spans; s < r->spans + r->count; s++) {
		int64_t position;

		if (s->offset >= s->end_offset)
			continue;
		position = consumer_position(r->consumer, s->topic, s->partition);
		if (position > s->offset) {
			*out = (struct reading){.span = s,
						.first_offset = s->offset,
						.log_start_offset = position,
						.last_stable_offset = position};
			return reader_advance(r, s, position, -1);
		}
		if (position >= 0)
			reader_truncated(r, s->topic, s->partition, position);
		if (!waiting && s->end_offset != INT64_MAX)
			waiting = s;
	}
	if (!waiting || r->waited_ms < client_config_int(client_config_of(r->client),
							 CC_DEFAULT_API_TIMEOUT_MS))
		return 0;
	rc = consumer_check_reachable(r->consumer, err);
	if (rc < 0)
		return rc;
	return err_set(err, E_TIMEOUT,
		       "%.*s-%d: offsets %" PRId64 " to %" PRId64
		       " do not become readable (is a transaction open? see kavka transactions)",
		       STR(waiting->topic), waiting->partition, waiting->offset,
		       waiting->end_offset - 1);
}

int reader_next(struct reader *r, int64_t timeout_ms, struct reading *out, struct err *err)
{
	int64_t begun_ms = clock_mono_ms();
	struct consumer_batch b;
	struct span *span = NULL;
	int rc = r->failure.code ? 0 : consumer_poll(r->consumer, timeout_ms, &b, err);

	if (rc > 0) {
		span = reader_span(r, b.topic, b.partition);
		/* The consumer was reset, since its offset was beyond the end of the log. */
		reader_truncated(r, b.topic, b.partition, b.position);
	}
	if (r->failure.code)
		return err_set(err, r->failure.code, "%s", r->failure.text);
	if (rc < 0)
		return rc;
	if (rc == 0) {
		if (!consumer_is_receiving(r->consumer))
			r->waited_ms += clock_mono_ms() - begun_ms;
		return reader_idle(r, out, err);
	}
	*out = (struct reading){
		.span = span,
		.batch = b.whole,
		.first_offset = span->offset,
		.log_start_offset = b.log_start_offset,
		.last_stable_offset = b.last_stable_offset,
		.is_compacted = b.is_compacted,
	};
	return reader_advance(r, span, b.next_offset, b.leader_epoch);
}
