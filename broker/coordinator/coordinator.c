/* The partitions of a coordinator: lookup, loading, and waiting for commits.
 *
 * Loading: a partition is read from its first record to the log end, in chunks. The first chunk is
 * read at once; most partitions have no more. The others continue one partition at a time, one
 * chunk per turn of the loop, and a chunk that is not cached is read from disk while the shard does
 * other work. The previous leader's last records may be uncommitted and could still be lost, so
 * nothing is written until they are committed.
 *
 * Waiting: a waiter completes when the high watermark passes its records, when it times out, or
 * when the partition is unloaded, whichever comes first. */
#include "coordinator/coordinator.h"

#include "base/budget.h"
#include "base/fault.h"
#include "base/java_hash.h"
#include "base/mem.h"
#include "base/say.h"
#include "metadata/image.h"

#define SAY_PLACE "broker/coordinator"
/* The backoff after a read that failed for lack of descriptors or memory. */
#define LOAD_RETRY_MS 500
/* A chunk takes this fraction of the budget for copies, because all shards may load at once. */
#define LOAD_FRACTION 16
#define LOAD_BYTES_MIN ((size_t)64 * 1024)

int32_t coordinator_partition(struct str id, int32_t count)
{
	assert(count > 0);
	return java_hash_abs(id) % count;
}

struct partition *coordinator_replica(const struct coordinator_partition *p)
{
	struct coordinator *c = p->coordinator;

	return replica_set_find(c->shard->replicas, c->topic_id, p->index);
}

struct coordinator_partition *coordinator_find_to_read(const struct coordinator *c, int32_t index,
						       enum kafka_error *error)
{
	struct coordinator_partition *p = NULL;

	if (index >= 0 && index < c->partition_count)
		p = c->partitions[index];
	if (c->is_stopped)
		*error = KERR_COORDINATOR_NOT_AVAILABLE;
	else if (!p || p->state == COORDINATOR_FAILED || coordinator_high_watermark(p) < 0)
		*error = KERR_NOT_COORDINATOR;
	else if (p->state == COORDINATOR_LOADING)
		*error = KERR_COORDINATOR_LOAD_IN_PROGRESS;
	else
		return p;
	return NULL;
}

struct coordinator_partition *coordinator_find(const struct coordinator *c, int32_t index,
					       enum kafka_error *error)
{
	struct coordinator_partition *p = coordinator_find_to_read(c, index, error);

	if (!p || p->state != COORDINATOR_READABLE)
		return p;
	*error = KERR_COORDINATOR_LOAD_IN_PROGRESS;
	return NULL;
}

/* ---- Loading --------------------------------------------------------------------------------- */

/* Reads and replays one chunk. Returns 1 if there may be more, 0 at the end, E_AGAIN on a resource
 * shortage, or another error. */
static int load_piece(struct coordinator_partition *p, struct err *err)
{
	struct coordinator *c = p->coordinator;
	struct partition *replica = coordinator_replica(p);
	struct read_options options = {
		.bytes_max = budget_fit(BUDGET_COPIES, c->settings.load_bytes, LOAD_BYTES_MIN,
					LOAD_FRACTION),
		.whole_first_batch = true,
		.isolation = READ_LOG_END,
		.leader_epoch = -1,
		.leader_only = true,
		.last_fetched_epoch = -1,
		.uncached = log_reader_uncached(c->load_reader),
	};
	struct read_result result;
	struct slice records = SLICE_NULL;
	struct arena arena;
	int rc = 0;

	if (!replica || !partition_is_leader(replica))
		return err_set(err, E_OFFLINE, "this broker is no longer its leader");
	p->next_offset = MAX(p->next_offset, partition_log_start_offset(replica));
	options.offset = p->next_offset;
	if (p->next_offset >= partition_log_end_offset(replica))
		return 0;
	arena_init(&arena);
	partition_read(replica, &options, &arena, &result);
	arena_fini(&arena);
	result.verify_crc = true;
	if (result.error == KERR_NONE && (!options.uncached || !options.uncached->file))
		rc = partition_read_bytes(replica, &result, options.uncached, &records);
	if (result.error == KERR_KAFKA_STORAGE_ERROR && partition_is_leader(replica))
		return E_AGAIN;
	if (result.error != KERR_NONE)
		return err_set(err, E_OFFLINE, "%s", kafka_error_name(result.error));
	if (log_reader_waits(c->load_reader, c->shard->env)) {
		file_unref(result.records.file);
		return 1;
	}
	if (rc == 0)
		rc = coordinator_replay(p, records.data, records.len, err);
	else
		err_set(err, rc, "%s", err_text(rc));
	slice_unref(&records);
	if (rc < 0)
		return rc;
	/* No checksum covers a batch's base offset. */
	if (p->next_offset > partition_log_end_offset(replica))
		return err_set(err, E_CORRUPT, "offset %lld of a batch is beyond the log end",
			       (long long)p->next_offset - 1);
	return p->next_offset > options.offset &&
	       p->next_offset < partition_log_end_offset(replica);
}

static void load_fail(struct coordinator_partition *p, const char *why)
{
	p->state = COORDINATOR_FAILED;
	say_error("%s-%d: cannot be loaded: %s", p->coordinator->kind->topic, p->index, why);
}

static void load_committed(struct commit_waiter *waiter, enum kafka_error error)
{
	struct coordinator_partition *p =
		CONTAINER_OF(waiter, struct coordinator_partition, load_waiter);

	assert(p->state == COORDINATOR_READABLE);
	if (error == KERR_NOT_LEADER_OR_FOLLOWER) {
		p->state = COORDINATOR_FAILED; /* the next leader loads it */
		return;
	}
	if (coordinator_error(error) != KERR_NONE) {
		load_fail(p, kafka_error_name(error));
		return;
	}
	p->state = COORDINATOR_ACTIVE;
	p->coordinator->kind->loaded(p);
}

/* Loads one chunk, and returns the delay in milliseconds before the next. */
static int64_t load_continue(struct coordinator_partition *p)
{
	struct err err = {0};
	int rc = load_piece(p, &err);

	if (rc == E_AGAIN)
		return LOAD_RETRY_MS;
	p->load_waiter.done = load_committed;
	if (rc < 0) {
		load_fail(p, err.text);
	} else if (rc == 0) {
		p->state = COORDINATOR_READABLE;
		partition_wait_committed(coordinator_replica(p), &p->load_waiter, p->next_offset);
	}
	return 0;
}

static bool load_has_more(const struct coordinator_partition *p)
{
	return p && p->state == COORDINATOR_LOADING;
}

/* Loads one chunk of one partition. */
static void load_turn(struct timer *timer)
{
	struct coordinator *c = CONTAINER_OF(timer, struct coordinator, load_timer);

	for (int32_t i = 0; i < c->partition_count; i++) {
		struct coordinator_partition *p = c->partitions[i];
		int64_t wait_ms = 0;

		if (!load_has_more(p))
			continue;
		if (!log_reader_is_waiting(c->load_reader))
			wait_ms = load_continue(p);
		if (!log_reader_is_waiting(c->load_reader))
			shard_timer_start(c->shard, timer, wait_ms);
		return;
	}
}

/* The next chunk has been read from disk. */
static void load_piece_is_read(void *ctx)
{
	struct coordinator *c = ctx;

	if (!c->is_stopped)
		shard_timer_start(c->shard, &c->load_timer, 0);
}

void coordinator_load(struct coordinator *c, int32_t index, int32_t leader_epoch)
{
	struct coordinator_partition *p = index < c->partition_count ? c->partitions[index] : NULL;

	assert(index >= 0 && !c->is_stopped);
	if (p && (p->state != COORDINATOR_FAILED || leader_epoch == p->leader_epoch)) {
		/* This broker has led without interruption, so the state matches the log. */
		assert(leader_epoch >= p->leader_epoch);
		p->leader_epoch = leader_epoch;
		return;
	}
	coordinator_unload(c, index);
	if (index >= c->partition_count) {
		c->partitions = xreallocarray(c->partitions, (size_t)index + 1,
					      sizeof(struct coordinator_partition *));
		while (c->partition_count <= index)
			c->partitions[c->partition_count++] = NULL;
	}
	p = c->kind->open(c);
	p->coordinator = c;
	p->index = index;
	p->leader_epoch = leader_epoch;
	list_init(&p->waits);
	c->partitions[index] = p;
	if (!log_reader_is_waiting(c->load_reader))
		(void)load_continue(p);
	if (load_has_more(p) && !log_reader_is_waiting(c->load_reader))
		shard_timer_start(c->shard, &c->load_timer, 0);
}

/* ---- Waiting --------------------------------------------------------------------------------- */

int64_t coordinator_high_watermark(const struct coordinator_partition *p)
{
	const struct partition *replica = coordinator_replica(p);

	return replica ? partition_high_watermark(replica) : -1;
}

enum kafka_error coordinator_error(enum kafka_error error)
{
	switch ((int)error) {
	case KERR_UNKNOWN_TOPIC_OR_PARTITION:
	case KERR_NOT_ENOUGH_REPLICAS:
	case KERR_REQUEST_TIMED_OUT: return KERR_COORDINATOR_NOT_AVAILABLE;
	case KERR_NOT_LEADER_OR_FOLLOWER:
	case KERR_KAFKA_STORAGE_ERROR: return KERR_NOT_COORDINATOR;
	case KERR_MESSAGE_TOO_LARGE:
	case KERR_RECORD_LIST_TOO_LARGE:
	case KERR_INVALID_FETCH_SIZE: return KERR_UNKNOWN_SERVER_ERROR;
	case KERR_NETWORK_EXCEPTION: return KERR_COORDINATOR_LOAD_IN_PROGRESS;
	/* It is committed; that the ISR has shrunk since does not concern the client. */
	case KERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND: return KERR_NONE;
	default: return error;
	}
}

void coordinator_wait_cancel(struct coordinator_wait *w)
{
	if (!w->done)
		return;
	w->done = NULL;
	commit_waiter_cancel(&w->waiter);
	shard_timer_stop(w->partition->coordinator->shard, &w->timer);
	list_remove(&w->link);
}

static void wait_end(struct coordinator_wait *w, enum kafka_error error)
{
	void (*done)(struct coordinator_wait *w, enum kafka_error error) = w->done;

	assert(done); /* a wait completes only once */
	coordinator_wait_cancel(w);
	done(w, coordinator_error(error));
}

static void wait_timer_fired(struct timer *timer)
{
	struct coordinator_wait *w = CONTAINER_OF(timer, struct coordinator_wait, timer);

	wait_end(w, w->error);
}

static void wait_committed(struct commit_waiter *waiter, enum kafka_error error)
{
	struct coordinator_wait *w = CONTAINER_OF(waiter, struct coordinator_wait, waiter);

	if (w->partition->is_writing) {
		/* An append has advanced the high watermark, but its records are not replayed yet:
		 * defer the callback, which must not see the state now. */
		w->error = error;
		shard_timer_start(w->partition->coordinator->shard, &w->timer, 0);
		return;
	}
	wait_end(w, error);
}

void coordinator_wait(struct coordinator_partition *p, struct coordinator_wait *w,
		      void (*done)(struct coordinator_wait *w, enum kafka_error error))
{
	struct coordinator *c = p->coordinator;
	struct partition *replica = coordinator_replica(p);

	assert(!w->done && p->state != COORDINATOR_CLOSED);
	w->partition = p;
	if (!replica) {
		done(w, KERR_NOT_COORDINATOR);
		return;
	}
	if (p->next_offset <= partition_high_watermark(replica) || FAULT(offsets_unreplicated)) {
		done(w, KERR_NONE);
		return;
	}
	w->done = done;
	w->waiter.done = wait_committed;
	w->error = KERR_REQUEST_TIMED_OUT;
	list_push_back(&p->waits, &w->link);
	coordinator_timer_start(c, &w->timer, c->settings.commit_timeout_ms, wait_timer_fired);
	partition_wait_committed(replica, &w->waiter, p->next_offset);
}

/* ---- Lifecycle ------------------------------------------------------------------------------- */

void coordinator_unload(struct coordinator *c, int32_t index)
{
	struct coordinator_partition *p = index < c->partition_count ? c->partitions[index] : NULL;
	enum kafka_error error =
		c->is_stopped ? KERR_COORDINATOR_NOT_AVAILABLE : KERR_NOT_COORDINATOR;
	struct coordinator_wait *w;

	if (!p)
		return;
	assert(!p->is_writing);
	/* Lookups must not find the partition while its waiters are completed. */
	c->partitions[index] = NULL;
	p->state = COORDINATOR_CLOSED;
	commit_waiter_cancel(&p->load_waiter);
	while ((w = LIST_FIRST(&p->waits, struct coordinator_wait, link)) != NULL)
		wait_end(w, error);
	c->kind->close(p, error);
}

void coordinator_reload(struct coordinator *c, const struct partition *replica)
{
	if (c->is_stopped || !uuid_eq(replica->topic_id, c->topic_id))
		return;
	coordinator_unload(c, replica->index);
	if (partition_is_leader(replica))
		coordinator_load(c, replica->index, replica->leader_epoch);
}

void coordinator_init(struct coordinator *c, const struct coordinator_kind *kind,
		      struct shard *shard)
{
	*c = (struct coordinator){.kind = kind, .shard = shard};
	c->load_timer.fire = load_turn;
	c->load_reader = log_reader_new(0, load_piece_is_read, c);
}

void coordinator_stop(struct coordinator *c)
{
	c->is_stopped = true;
	for (int32_t i = 0; i < c->partition_count; i++)
		coordinator_unload(c, i);
	shard_timer_stop(c->shard, &c->load_timer);
}

void coordinator_fini(struct coordinator *c)
{
	coordinator_stop(c);
	free(c->partitions);
	compressor_free(c->compressor);
	log_reader_free(c->load_reader);
}

static bool leads(const struct coordinator *c, const struct image_topic *topic, int32_t index)
{
	const struct image_partition *ip = image_partition(topic, index);
	struct shard *shard = c->shard;
	struct partition *replica;

	if (!ip || ip->leader != shard->broker->node_id ||
	    shard_owner(shard->broker, topic->id, index) != shard)
		return false;
	replica = replica_set_find(shard->replicas, topic->id, index);
	return replica && partition_is_leader(replica);
}

void coordinator_apply(struct coordinator *c, const struct image *before, const struct image *after)
{
	struct str name = str_of(c->kind->topic);
	const struct image_topic *topic = image_topic_by_name(after, name);
	const struct image_topic *old = before ? image_topic_by_name(before, name) : NULL;
	int32_t count = MAX(topic ? topic->partition_count : 0, c->partition_count);

	if (c->is_stopped || topic == old)
		return;
	/* A topic that was deleted and recreated has different partitions. */
	for (int32_t i = 0; i < c->partition_count; i++)
		if (!topic || !uuid_eq(topic->id, c->topic_id))
			coordinator_unload(c, i);
	c->topic_id = topic ? topic->id : (struct uuid){0};
	for (int32_t i = 0; i < count; i++)
		if (topic && leads(c, topic, i))
			coordinator_load(c, i, image_partition(topic, i)->leader_epoch);
		else
			coordinator_unload(c, i);
}
