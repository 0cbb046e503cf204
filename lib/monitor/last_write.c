#include "monitor/last_write.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/admin/admin.h"
#include "cluster/activity.h"
#include "cluster/ids.h"
#include "monitor/age.h"

#include <stdlib.h>

/* 2011-01-01. An earlier timestamp is typically in seconds, or the time of a historical event. */
#define TIMESTAMP_MS_MIN INT64_C(1293840000000)
#define MAX_TIMESTAMP_VERSION 7
/* A timestamp that precedes the arrival by less than this is taken for the time of the write. */
#define ARRIVAL_DELAY_MS_MAX 60000

/* The offsets that are looked up; each has one position for every partition. */
enum { LOOKUP_START, LOOKUP_END, LOOKUP_NEWEST, LOOKUP_COUNT };

struct lookups {
	struct position *positions;
	int64_t *timestamps;
	size_t partition_count;
};

const char *last_write_status_name(enum last_write_status status)
{
	static const char *const names[] = {
		[LAST_WRITE_NEVER] = "never",
		[LAST_WRITE_KNOWN] = "known",
		[LAST_WRITE_REMOVED] = "removed",
		[LAST_WRITE_IMPLAUSIBLE] = "implausible",
		[LAST_WRITE_UNAVAILABLE] = "unavailable",
	};

	return names[status];
}

static bool timestamp_is_plausible(int64_t timestamp)
{
	return timestamp >= TIMESTAMP_MS_MIN &&
	       !age_of_timestamp(timestamp, clock_wall_ms()).has_unknown;
}

static void last_write_add(struct last_write *w, enum last_write_status status)
{
	w->status = MAX(w->status, status);
	w->has_emptied |= status == LAST_WRITE_REMOVED;
}

static void last_write_add_timestamp(struct last_write *w, int64_t timestamp)
{
	if (!timestamp_is_plausible(timestamp)) {
		last_write_add(w, LAST_WRITE_IMPLAUSIBLE);
		return;
	}
	last_write_add(w, LAST_WRITE_KNOWN);
	w->timestamp = MAX(w->timestamp, timestamp);
}

static void last_write_add_error(struct last_write *w, int error)
{
	last_write_add(w, LAST_WRITE_UNAVAILABLE);
	if (!w->error)
		w->error = (int16_t)error;
}

static int lookups_read(struct admin_batch *batch, const struct lookups *l,
			const struct last_write *writes, size_t count, size_t kind_count,
			struct err *err)
{
	static const int64_t wanted[LOOKUP_COUNT] = {OFFSET_BEGINNING, OFFSET_END,
						     OFFSET_MAX_TIMESTAMP};
	struct position *at = l->positions;

	for (size_t kind = 0; kind < LOOKUP_COUNT; kind++) {
		for (const struct last_write *w = writes; w < writes + count; w++) {
			for (int32_t i = 0; i < w->topic->partitions_count; i++, at++) {
				const struct metadata_response_partition *p =
					&w->topic->partitions[i];

				*at = (struct position){w->topic->name, p->partition_index,
							wanted[kind], .leader_epoch = -1};
				if (p->leader_id < 0)
					at->error = KERR_LEADER_NOT_AVAILABLE;
				l->timestamps[at - l->positions] = -1;
			}
		}
	}
	return admin_batch_offsets(batch, l->positions, kind_count * l->partition_count, false,
				   l->timestamps, err);
}

/* Accounts for one partition, or adds the target that will. */
static void lookups_take(const struct lookups *l, size_t index, struct last_write *w,
			 struct peek *peek)
{
	const struct position *start = &l->positions[LOOKUP_START * l->partition_count + index];
	const struct position *end = &l->positions[LOOKUP_END * l->partition_count + index];
	int64_t newest = l->timestamps[LOOKUP_NEWEST * l->partition_count + index];

	if (start->offset < 0 || end->offset < 0)
		last_write_add_error(w, end->error ? end->error : start->error);
	else if (end->offset == 0)
		last_write_add(w, LAST_WRITE_NEVER);
	else if (start->offset >= end->offset)
		last_write_add(w, LAST_WRITE_REMOVED);
	else if (timestamp_is_plausible(newest))
		last_write_add_timestamp(w, newest);
	else
		peek->targets[peek->count++] = (struct peek_target){.topic = end->topic,
								    .partition = end->partition,
								    .offset = end->offset - 1,
								    .owner = w};
}

static void last_write_add_target(const struct peek_target *t)
{
	if (t->found_count > 0)
		last_write_add_timestamp(t->owner, t->timestamp);
	else if (t->state == PEEK_AT_END || t->error == KERR_OFFSET_OUT_OF_RANGE)
		last_write_add(t->owner, LAST_WRITE_REMOVED);
	else
		last_write_add_error(t->owner, t->error);
}

static bool last_write_precedes(const struct last_write *w, int64_t arrival_ms)
{
	return w->status != LAST_WRITE_NEVER && w->timestamp < arrival_ms - ARRIVAL_DELAY_MS_MAX;
}

/* The brokers that may have led the topics whose records may have arrived long after their
 * timestamps. */
static struct ids arrivals_brokers(const struct last_write *writes, size_t count,
				   struct arena *arena)
{
	struct ids brokers = {0};
	int64_t now_ms = clock_wall_ms();

	for (const struct last_write *w = writes; w < writes + count; w++) {
		if (!last_write_precedes(w, now_ms))
			continue;
		for (int32_t i = 0; i < w->topic->partitions_count; i++) {
			const struct metadata_response_partition *p = &w->topic->partitions[i];
			const struct ids isr = {p->isr_nodes, p->isr_nodes_count};

			if (p->leader_id >= 0 && !ids_contain(brokers, isr))
				brokers = ids_union(arena, brokers, isr);
		}
	}
	return brokers;
}

static int last_write_order(const void *name, const void *element)
{
	const struct last_write *w = element;

	return str_cmp(*(const struct str *)name, w->topic->name);
}

/* Brokers that do not report their clients leave the timestamps to decide. */
static int arrivals_read(struct admin_batch *batch, struct last_write *writes, size_t count,
			 struct err *err)
{
	const struct ids brokers = arrivals_brokers(writes, count, &batch->arena);
	const struct activity_query query = {ACTIVITY_CLIENTS, .broker_ids = brokers.items,
					     .broker_count = (size_t)brokers.count};
	const struct cluster_activity activity =
		cluster_activity_read(batch, &query, &batch->arena);
	int64_t now_ms = clock_wall_ms();

	for (int32_t i = 0; i < activity.all.clients_count; i++) {
		const struct node_activity_client *c = &activity.all.clients[i];

		for (int32_t k = 0; k < c->uses_count; k++) {
			const struct node_activity_use *use = &c->uses[k];
			struct last_write *w =
				bsearch(&use->topic, writes, count, sizeof(*w), last_write_order);

			if (w && use->write_age_ms >= 0 &&
			    last_write_precedes(w, now_ms - use->write_age_ms))
				w->timestamp = now_ms - use->write_age_ms;
		}
	}
	return activity.is_interrupted ? err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED))
				       : 0;
}

int last_writes_read(struct admin_batch *batch, struct peek *peek, struct last_write *writes,
		     size_t count, struct err *err)
{
	struct lookups l = {0};
	size_t index = 0;
	int rc = E_UNSUPPORTED;

	for (struct last_write *w = writes; w < writes + count; w++) {
		*w = (struct last_write){.topic = w->topic, .timestamp = -1};
		if (w->topic->partitions_count <= 0)
			last_write_add_error(w, w->topic->error_code);
		else
			l.partition_count += (size_t)w->topic->partitions_count;
	}
	l.positions = arena_array(&batch->arena, LOOKUP_COUNT * l.partition_count + 1,
				  sizeof(*l.positions));
	l.timestamps = arena_array(&batch->arena, LOOKUP_COUNT * l.partition_count + 1,
				   sizeof(*l.timestamps));
	if (client_api_version(batch->client, -1, API_LIST_OFFSETS) >= MAX_TIMESTAMP_VERSION)
		rc = lookups_read(batch, &l, writes, count, LOOKUP_COUNT, err);
	/* During an upgrade, only some of the brokers are too old. */
	if (rc == E_UNSUPPORTED)
		rc = lookups_read(batch, &l, writes, count, LOOKUP_NEWEST, err);
	peek->client = batch->client;
	peek->fails_fast = batch->fails_fast;
	peek->mode = PEEK_BATCH;
	peek->targets = arena_array(&batch->arena, l.partition_count + 1, sizeof(*peek->targets));
	for (struct last_write *w = writes; w < writes + count; w++)
		for (int32_t i = 0; i < w->topic->partitions_count; i++)
			lookups_take(&l, index++, w, peek);
	if (rc == 0)
		rc = peek_run(peek, err);
	for (size_t i = 0; i < peek->count; i++)
		last_write_add_target(&peek->targets[i]);
	return rc < 0 ? rc : arrivals_read(batch, writes, count, err);
}
