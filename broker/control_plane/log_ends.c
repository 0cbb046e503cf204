/* Collects the log ends of this broker's leaderless partitions for its heartbeats, so that an
 * unclean election can choose the best replica (controller/unclean.c). Each shard is scanned on its
 * own whenever such a partition has changed. */
#include "base/mem.h"
#include "control_plane/control_int.h"
#include "replica/replica.h"

/* Until a shard has applied the image and opened its new partitions. */
#define RETRY_US (INT64_C(20) * 1000)

struct log_ends_scan {
	struct shard_call call;
	struct control *control; /* NULL: closed meanwhile */
	int64_t image_offset;    /* that the result is complete for; -1: none */
	struct broker_heartbeat_request_log_end *items;
	size_t count, cap;
};

struct log_ends_shard {
	struct log_ends_scan *running, *last; /* NULL: none */
	int64_t next_us;
};

static void scan_free(struct log_ends_scan *scan)
{
	if (scan)
		free(scan->items);
	free(scan);
}

/* Retention moves the oldest epoch's start up to the log start, which may be the end. */
static int32_t scan_last_epoch(const struct log *log)
{
	if (log_end_offset(log) == 0)
		return -1;
	return log_epoch_at(log, MAX(log_end_offset(log) - 1, log_start_offset(log)));
}

/* Beyond the log end if the last leader has lost committed records. */
static int64_t scan_high_watermark(const struct partition *p)
{
	if (partition_is_short(p))
		return partition_log_end_offset(p) + 1;
	return partition_high_watermark(p);
}

static void scan_topic(struct log_ends_scan *scan, struct shard *on, const struct image_topic *t)
{
	for (int32_t i = 0; i < t->partition_count; i++) {
		const struct image_partition *metadata = image_partition(t, i);

		if (!metadata || metadata->leader != NO_LEADER)
			continue;
		const struct partition *p = replica_set_find(on->replicas, t->id, i);

		if (!p) {
			if (replica_set_is_opening(on->replicas))
				scan->image_offset = -1;
			continue;
		}
		scan->items =
			grow_array(scan->items, scan->count, &scan->cap, sizeof(*scan->items));
		scan->items[scan->count++] = (struct broker_heartbeat_request_log_end){
			.topic_id = t->id,
			.partition_index = i,
			.partition_epoch = metadata->partition_epoch,
			.last_epoch = p->log ? scan_last_epoch(p->log) : -1,
			.end_offset = partition_log_end_offset(p),
			.high_watermark = scan_high_watermark(p),
		};
	}
}

static void scan_there(struct shard_call *call, struct shard *on)
{
	struct log_ends_scan *scan = CONTAINER_OF(call, struct log_ends_scan, call);

	if (!on->replicas)
		return;
	scan->image_offset = image_offset(on->image);
	for (const struct image_topic *t = image_topic_next(on->image, STR_NULL); t;
	     t = image_topic_next(on->image, t->name))
		scan_topic(scan, on, t);
}

static void scan_back(struct shard_call *call)
{
	struct log_ends_scan *scan = CONTAINER_OF(call, struct log_ends_scan, call);
	struct control *c = scan->control;

	if (!c) {
		scan_free(scan);
		return;
	}
	struct log_ends_shard *shard = &c->log_ends[call->to->index];

	scan_free(shard->last);
	*shard = (struct log_ends_shard){.last = scan, .next_us = env_mono_us(c->env) + RETRY_US};
	if (scan->count > 0)
		lifecycle_hurry(c);
	control_pump_soon(c);
}

static int64_t scan_due_us(const struct control *c, const struct log_ends_shard *shard)
{
	int64_t scanned_offset = shard->last ? shard->last->image_offset : 0;

	if (c->life.state != LIFE_RUNNING || shard->running || scanned_offset >= c->log_ends_offset)
		return INT64_MAX;
	return shard->next_us;
}

static bool topic_has_leaderless(const struct image_topic *t)
{
	for (int32_t i = 0; t && i < t->partition_count; i++)
		if (t->partitions[i].leader == NO_LEADER)
			return true;
	return false;
}

static void topic_changed(void *ctx, const struct image_topic *before,
			  const struct image_topic *after)
{
	*(bool *)ctx |= topic_has_leaderless(before) || topic_has_leaderless(after);
}

void log_ends_note_image(struct control *c, const struct image *next)
{
	bool has_changed = false;

	if (c->options.is_broker)
		image_diff_topics(c->latest, next, topic_changed, &has_changed);
	if (has_changed)
		c->log_ends_offset = image_offset(next);
}

void log_ends_tick(struct control *c)
{
	const struct broker *broker = c->shard->broker;

	for (unsigned i = 0; i < broker->shard_count; i++) {
		struct log_ends_shard *shard = &c->log_ends[i];

		if (env_mono_us(c->env) < scan_due_us(c, shard))
			continue;
		shard->running = xmalloc(sizeof(*shard->running));
		*shard->running = (struct log_ends_scan){
			.call = {.there = scan_there, .back = scan_back},
			.control = c,
			.image_offset = c->log_ends_offset,
		};
		shard_call(c->shard, broker->shards[i], &shard->running->call);
	}
}

int64_t log_ends_deadline_us(const struct control *c)
{
	int64_t deadline_us = INT64_MAX;

	for (unsigned i = 0; i < c->shard->broker->shard_count; i++)
		deadline_us = MIN(deadline_us, scan_due_us(c, &c->log_ends[i]));
	return deadline_us;
}

void log_ends_report(const struct control *c, struct broker_heartbeat_request *r, struct arena *a)
{
	unsigned shard_count = c->shard->broker->shard_count;
	size_t count = 0;

	for (unsigned i = 0; i < shard_count; i++)
		count += c->log_ends[i].last ? c->log_ends[i].last->count : 0;
	r->reports_log_ends = true;
	r->log_ends = WIRE_ARRAY(a, broker_heartbeat_request_log_end, count);
	for (unsigned i = 0; i < shard_count; i++) {
		const struct log_ends_scan *scan = c->log_ends[i].last;

		for (size_t j = 0; scan && j < scan->count; j++)
			r->log_ends[r->log_ends_count++] = scan->items[j];
	}
}

void log_ends_init(struct control *c)
{
	c->log_ends = xcalloc(c->shard->broker->shard_count, sizeof(*c->log_ends));
}

void log_ends_fini(struct control *c)
{
	for (unsigned i = 0; i < c->shard->broker->shard_count; i++) {
		if (c->log_ends[i].running)
			c->log_ends[i].running->control = NULL;
		scan_free(c->log_ends[i].last);
	}
	free(c->log_ends);
}
