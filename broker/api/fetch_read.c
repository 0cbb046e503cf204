/* A Fetch on a shard that owns some of its partitions.
 *
 * The normal case: fetch_there() applies the changes in the request, reads the partitions that have
 * changed, and returns with the records.
 *
 * If all shards together have less than min.bytes, the part waits here. Each of its partitions has
 * a waiter, which marks the partition as changed. The part then reads again in the next turn of the
 * loop, so that it sees all appends that arrived together. It returns when there is enough data,
 * when there is an error to report, after max.wait.ms, or when the connection's shard stops it
 * because another part has returned.
 *
 * The waiters stay when the part returns, and keep marking the partitions that the next Fetch has
 * to read. Only a temporary session removes them. They also start the call of a part that is on
 * standby (see fetch.c).
 *
 * If the records are not in the page cache, other threads read them first, so that this shard does
 * not block on the disk. Then they are read again from here. Remote records that have not arrived
 * yet are waited for like those that have not been appended yet. */
#include "api/fetch_int.h"
#include "api/handlers.h"
#include "base/budget.h"
#include "metrics/metrics.h"
#include "remote/remote.h"

#include <stdatomic.h>
#include <stdlib.h>

/* A response's first records are copied into it, up to this size: one read shows both whether they
 * are cached and where the client will continue. Beyond it, sending from the file is faster. */
#define FETCH_COPY_BYTES_MAX (64 * 1024)
/* A partition with no more than this is copied anyway, because the system calls would dominate. */
#define FETCH_FILE_BYTES_MIN (8 * 1024)

/* One response takes this fraction of the budget for copies, since its reader may be slow. */
#define FETCH_COPY_FRACTION 4

/* The readahead for an uncached range covers as much again after it, up to this: a consumer reads
 * that next. */
#define FETCH_AHEAD_BYTES_MAX ((size_t)2 * 1024 * 1024)

/* The limit on concurrent readahead ranges: each keeps its file open. */
#define FETCH_AHEAD_RANGES_MAX 32

/* The longest delay of a response whose only news for a follower is a higher high watermark.
 * Records may arrive meanwhile and carry it along. */
#define FETCH_BEHIND_MS 10

static void part_read(struct fetch_part *part);
static void part_read_again(struct task *task, struct shard *on);
static void part_timed_out(struct timer *timer);
static void partition_woken(struct fetch_waiter *waiter, bool gone);

/* ---- Changed partitions -------------------------------------------------------------------- */

/* Returns the partition, with a waiter on it, or NULL with *error. */
static struct partition *partition_watch(struct fetch_partition *fp, enum kafka_error *error)
{
	if (!list_linked(&fp->waiter.link)) {
		fp->waiter.wake = partition_woken;
		fp->watched = partition_find(fp->part->on, fp->topic_id, fp->index, error);
		if (fp->watched)
			partition_wait_records(fp->watched, &fp->waiter);
	}
	fp->waiter.ignores_log_end = fp->part->replica_id < 0;
	return fp->watched;
}

/* Resumes reporting each of the follower's fetches to the partition. */
static void partition_unsettle(struct fetch_partition *fp)
{
	struct fetch_part *part = fp->part;

	if (!fp->is_settled)
		return;
	fp->is_settled = false;
	partition_follower_unsettle(fp->watched, part->replica_id, &part->fetched_ms);
}

static void partition_changed(struct fetch_partition *fp)
{
	partition_unsettle(fp);
	if (!list_linked(&fp->changed))
		list_push_back(&fp->part->changed, &fp->changed);
	if (fp->read)
		fp->read->is_current = false;
}

static void partition_let_go(struct fetch_partition *fp)
{
	partition_unsettle(fp);
	fetch_waiter_remove(&fp->waiter);
	list_remove(&fp->changed);
}

void fetch_there(struct shard_call *call, struct shard *on)
{
	struct fetch_part *part = CONTAINER_OF(call, struct fetch_part, call);
	struct fetch_partition *fp;

	assert(on == part->on && !part->reads && !atomic_load(&part->is_waiting));
	atomic_store(&part->state, FETCH_PART_ACTIVE);
	LIST_FOREACH (&part->forgotten, fp, struct fetch_partition, update)
		partition_let_go(fp);
	LIST_FOREACH (&part->asked, fp, struct fetch_partition, update) {
		list_remove(&fp->update);
		partition_changed(fp);
	}
	if (part->partition_count == 0)
		return;
	shard_hold(call);
	part->replica_id = part->session->fetch->replica_id;
	/* In settled partitions the follower was at the log end, and still is. */
	part->fetched_ms = env_mono_us(on->env) / 1000;
	part->bytes = part->bytes_counted = 0;
	part->changed_reads = NULL;
	part->changed_max = 0;
	part->is_over = part->has_waited = part->is_behind = false;
	part->timer.fire = part_timed_out;
	part->again.run = part_read_again;
	part_read(part);
}

/* ---- Reading one partition ----------------------------------------------------------------- */

/* Other threads read the range into the page cache. */
static void read_ahead(struct fetch_part *part, struct fetch_read *read, struct file_range *range,
		       size_t ahead_bytes)
{
	log_attempts_note(&read->attempts, range);
	log_readahead_add(&part->readahead, range, ahead_bytes);
}

/* How many more bytes of records may be copied for the response. */
static size_t fetch_copy_allowance(const struct fetch *f)
{
	size_t share = budget_room(BUDGET_COPIES) / FETCH_COPY_FRACTION;
	size_t copied = atomic_load(&f->copied_bytes);

	return share > copied ? share - copied : 0;
}

/* A part's first batch is copied regardless of the allowance, so that its reader makes progress.
 * Only consumers wait while the account is exhausted: producers depend on followers, and a rebuild
 * takes empty responses for a compacted gap. */
static bool part_may_exceed_allowance(const struct fetch_part *part)
{
	const bool is_replica = part->replica_id >= 0 || part->session->fetch->is_repair;

	return part->bytes == 0 && (is_replica || budget_room(BUDGET_COPIES) > 0);
}

/* Small ranges are copied and large ones are sent from their file, as long as the budgets for
 * memory and open files allow. If both are exhausted, the response has fewer records. Records for a
 * stuck follower or a repair are copied and verified: neither can report that they are damaged. So
 * are those of a file that a connection has failed to read: only a copy shows the log where the
 * damage is.
 * Returns false if the records are not cached. */
static bool take_records(struct fetch_part *part, struct fetch_read *read, struct partition *p,
			 bool may_block)
{
	struct read_result *result = &read->result;
	struct file_range range = result->records, uncached = {0};
	bool is_large =
		range.len > FETCH_FILE_BYTES_MIN && part->bytes + range.len > FETCH_COPY_BYTES_MAX;
	size_t allowance = fetch_copy_allowance(part->session->fetch);
	bool has_memory = range.len <= allowance;
	int rc;

	result->verify_crc = partition_follower_is_stuck(p, part->replica_id,
							 read->partition->asked.fetch_offset) ||
			     part->replica_id == REPLICA_DEBUG ||
			     atomic_load(&range.file->has_read_error);
	if ((is_large || !has_memory) && !result->verify_crc && replica_set_can_lend_file(p->set)) {
		if (may_block ||
		    env_is_cached(part->on->env, range.file->fd, range.pos, (int64_t)range.len))
			return true;
		result->records = (struct file_range){0};
		read_ahead(part, read, &range, MIN(range.len, FETCH_AHEAD_BYTES_MAX));
		return false;
	}
	if (result->first_batch_bytes > allowance && !part_may_exceed_allowance(part)) {
		fetch_read_drop_records(read);
		return true;
	}
	result->records.len = MIN(range.len, MAX(allowance, result->first_batch_bytes));
	rc = partition_read_bytes(p, result, may_block ? NULL : &uncached, &read->copy);
	atomic_fetch_add(&part->session->fetch->copied_bytes, read->copy.len);
	if (uncached.file)
		read_ahead(part, read, &uncached, uncached.len);
	if (rc < 0)
		fetch_read_drop_records(read);
	return rc != E_UNCACHED;
}

/* Brokers do not replicate or repair what is only remote. */
static void take_remote_records(struct fetch_part *part, struct fetch_read *read,
				struct partition *p, struct read_options options)
{
	struct fetch *f = part->session->fetch;
	bool may_exceed = part_may_exceed_allowance(part);

	if (f->replica_id >= 0 || f->replica_id == REPLICA_DEBUG) {
		read->result.error = KERR_OFFSET_MOVED_TO_TIERED_STORAGE;
		return;
	}
	options.bytes_max = MIN(options.bytes_max, fetch_copy_allowance(f));
	options.whole_first_batch &= may_exceed;
	(void)remote_read(part->on, p, &options, &part->call.arena, &read->result, &read->copy);
	atomic_fetch_add(&f->copied_bytes, read->copy.len);
}

/* Reports the follower's fetch offset, which is its replication progress, to the partition. */
static void tell_follower(struct fetch_part *part, struct fetch_read *read, struct partition *p)
{
	const struct fetch *f = part->session->fetch;
	const struct fetch_request_partition *asked = &read->partition->asked;
	struct read_result *result = &read->result;
	enum kafka_error error = partition_follower_fetched(
		p, f->replica_id, asked->current_leader_epoch >= 0, asked->fetch_offset,
		asked->log_start_offset, result->log_end_offset, f->replica_epoch);

	if (error != KERR_NONE) {
		fetch_read_drop_records(read);
		result->error = error;
		return;
	}
	/* This fetch may have advanced the high watermark: the follower gets the new one at once.
	 * That has woken our waiter, but nothing else is new unless it triggered an append. */
	result->high_watermark = partition_high_watermark(p);
	read->is_current = partition_log_end_offset(p) == result->log_end_offset;
}

/* Reads the requested records. If the read is not current afterwards, the records are not cached,
 * or more were appended already. */
static void read_records(struct fetch_part *part, struct fetch_read *read, struct partition *p,
			 size_t bytes_max, bool whole_first_batch)
{
	const struct fetch *f = part->session->fetch;
	const struct fetch_request_partition *asked = &read->partition->asked;
	struct read_result *result = &read->result;
	bool may_block = !log_attempts_left(&read->attempts);
	struct file_range uncached = {0};
	struct read_options options = {
		.offset = asked->fetch_offset,
		.bytes_max = bytes_max,
		.whole_first_batch = whole_first_batch,
		.isolation = f->isolation,
		.leader_epoch = asked->current_leader_epoch,
		.leader_only = f->leader_only,
		.is_consumer = f->isolation != READ_LOG_END,
		.last_fetched_epoch = asked->last_fetched_epoch,
		.uncached = may_block ? NULL : &uncached,
	};

	/* A consumer with a rack may be redirected to a follower in that rack: it gets the
	 * preferred read replica instead of records. An out-of-sync follower may be throttled. */
	if (f->rack.len > 0 && partition_error(p, options.leader_epoch, true) == KERR_NONE)
		read->preferred_replica = partition_preferred_replica(
			p, f->rack, f->request->listener, asked->fetch_offset);
	read->is_throttled = f->replica_id >= 0 && p->is_leader_throttled;
	if (read->preferred_replica >= 0 ||
	    (read->is_throttled && partition_holds_follower(p, f->replica_id))) {
		options.bytes_max = 0;
		options.whole_first_batch = false;
	}
	partition_read(p, &options, &part->call.arena, result);
	if (!part->has_waited) {
		read->was_at_end = asked->fetch_offset >= fetch_read_bound(f, read);
		read->led_since_ms = partition_is_leader(p) ? p->led_since_ms : INT64_MAX;
	}
	if (uncached.file) {
		read_ahead(part, read, &uncached, 0);
		return;
	}
	if (result->is_remote)
		take_remote_records(part, read, p, options);
	else if (result->error == KERR_NONE && result->records.len > 0 &&
		 !take_records(part, read, p, may_block))
		return;
	read->is_current = true;
	if (f->replica_id >= 0 && !part->has_waited && result->error == KERR_NONE &&
	    result->diverging_epoch < 0)
		tell_follower(part, read, p);
}

/* Whether the result must be returned without waiting. */
static bool is_urgent(const struct fetch_read *read)
{
	return read->result.error != KERR_NONE || read->result.diverging_epoch >= 0 ||
	       read->preferred_replica >= 0;
}

/* Whether there is nothing to report, and this stays so until the partition wakes its waiters. */
static bool is_settled(const struct fetch_part *part, const struct fetch_read *read,
		       struct partition *p)
{
	const struct fetch *f = part->session->fetch;

	if (!p || !read->is_current || is_urgent(read) || fetch_read_bytes(read) > 0 ||
	    partition_read_bound(p, f->isolation) > read->partition->asked.fetch_offset ||
	    fetch_read_is_behind(read))
		return false;
	if (f->replica_id < 0)
		return !replica_set_sends_on(part->on->replicas, f->rack);
	return part->session->is_kept &&
	       partition_follower_settle(p, f->replica_id, &part->fetched_ms);
}

/* See fetch_partition.idle_offset. */
static int64_t read_idle_offset(const struct fetch_part *part, const struct fetch_read *read,
				const struct partition *p)
{
	const struct fetch *f = part->session->fetch;
	int64_t bound;

	if (!p || f->replica_id >= 0 || is_urgent(read) || fetch_read_is_behind(read) ||
	    replica_set_sends_on(part->on->replicas, f->rack))
		return -1;
	bound = partition_read_bound(p, f->isolation);
	return bound >= read->result.log_start_offset ? bound : -1;
}

/* The partition has records, but the first batch does not fit: the response is full. */
static bool is_left_out(const struct fetch_part *part, const struct fetch_read *read,
			struct partition *p)
{
	return p && read->is_current && !is_urgent(read) && !read->is_throttled &&
	       fetch_read_bytes(read) == 0 && part->bytes > 0 &&
	       partition_read_bound(p, part->session->fetch->isolation) >
		       read->partition->asked.fetch_offset;
}

/* A read never crosses the end of a segment, so appends cannot add to it. */
static bool is_from_closed_segment(const struct fetch_read *read, const struct partition *p)
{
	return fetch_read_bytes(read) > 0 && p && p->log &&
	       read->partition->asked.fetch_offset < log_active_base_offset(p->log);
}

static void read_partition(struct fetch_part *part, struct fetch_read *read, size_t bytes_max,
			   bool whole_first_batch)
{
	struct fetch_partition *fp = read->partition;
	enum kafka_error error = fp->refusal;
	struct partition *p = error == KERR_NONE ? partition_watch(fp, &error) : NULL;

	fetch_read_drop_records(read);
	read->result = (struct read_result){.error = error, .diverging_epoch = -1};
	read->preferred_replica = -1;
	read->leader = (struct leader_hint){-1, -1};
	if (p)
		read_records(part, read, p, bytes_max, whole_first_batch);
	else
		read->is_current = true;
	if (read->result.error == KERR_NOT_LEADER_OR_FOLLOWER ||
	    read->result.error == KERR_FENCED_LEADER_EPOCH)
		read->leader = leader_hint_of(part->on, fp->topic_id, fp->asked.partition);
	read->is_from_closed_segment = is_from_closed_segment(read, p);
	part->is_over |= is_left_out(part, read, p) || read->is_from_closed_segment;
	fp->idle_offset = read_idle_offset(part, read, p);
	if (is_settled(part, read, p)) {
		fp->is_settled = part->replica_id >= 0;
		list_remove(&fp->changed);
	}
}

/* ---- Reading all changed partitions -------------------------------------------------------- */

int fetch_read_compare(const void *a, const void *b)
{
	uint64_t turn_a = (*(struct fetch_read *const *)a)->partition->turn;
	uint64_t turn_b = (*(struct fetch_read *const *)b)->partition->turn;

	return (turn_a > turn_b) - (turn_a < turn_b);
}

/* A read from before a wait for the disk, or before other partitions changed, is still valid. */
static bool has_to_be_read(const struct fetch_read *read)
{
	if (!read || !read->is_current)
		return true;
	return fetch_read_bytes(read) == 0 && !is_urgent(read) &&
	       read->partition->asked.fetch_offset != read->result.log_end_offset;
}

/* Collects the partitions that have to be read, in fetch order, and returns their count. */
static unsigned part_changed(struct fetch_part *part)
{
	struct arena *arena = &part->call.arena;
	struct fetch_partition *fp;
	unsigned count = 0, i = 0;

	LIST_FOREACH (&part->changed, fp, struct fetch_partition, changed)
		count += has_to_be_read(fp->read);
	if (count > part->changed_max) {
		part->changed_max = MAX(count, 2 * part->changed_max);
		part->changed_reads =
			arena_array(arena, part->changed_max, sizeof(struct fetch_read *));
	}
	LIST_FOREACH (&part->changed, fp, struct fetch_partition, changed) {
		if (!has_to_be_read(fp->read))
			continue;
		if (!fp->read) {
			fp->read = arena_zalloc(arena, sizeof(*fp->read));
			fp->read->partition = fp;
			fp->read->next = part->reads;
			part->reads = fp->read;
			part->read_count++;
		}
		part->changed_reads[i++] = fp->read;
	}
	if (count > 1)
		qsort(part->changed_reads, count, sizeof(struct fetch_read *), fetch_read_compare);
	return count;
}

static void part_read_ahead_done(struct log_readahead *readahead)
{
	part_read(CONTAINER_OF(readahead, struct fetch_part, readahead));
}

/* A consumer's part is idle if it has read all changes. Partitions that had something to report go
 * back to `asked`, where the next Fetch checks that the consumer has reached their end. */
static void part_try_idle(struct fetch_part *part)
{
	struct fetch_partition *fp;

	if (part->replica_id >= 0 || !part->session->is_kept)
		return;
	LIST_FOREACH (&part->changed, fp, struct fetch_partition, changed) {
		if (!fp->read || !fp->read->is_current)
			return;
		list_push_back(&part->asked, &fp->update);
	}
	atomic_store(&part->state, FETCH_PART_IDLE);
}

/* Returns the part to the connection's shard. */
static void part_return(struct fetch_part *part)
{
	atomic_store(&part->is_waiting, false);
	part->on->metrics->waiting[API_FETCH] -= part->has_waited;
	shard_timer_stop(part->on, &part->timer);
	part_try_idle(part);
	for (struct fetch_read *read = part->reads; read; read = read->next) {
		read->partition->read = NULL;
		if (!part->session->is_kept)
			partition_let_go(read->partition);
	}
	shard_release(&part->call);
}

static void part_wake(struct fetch_part *part)
{
	if (!atomic_load(&part->is_waiting))
		return; /* it is already reading, or about to */
	atomic_store(&part->is_waiting, false);
	shard_post(part->on, &part->again);
}

static void part_wait(struct fetch_part *part)
{
	const struct fetch *f = part->session->fetch;
	struct fetch_partition *fp;
	int64_t wait_ms = f->body->max_wait_ms;
	bool is_behind = false;

	LIST_FOREACH (&part->changed, fp, struct fetch_partition, changed) {
		if (!fp->read || !fp->read->is_current)
			part_wake(part); /* it has changed while others were read */
		else
			is_behind |= fetch_read_is_behind(fp->read);
	}
	if (is_behind && !part->is_behind)
		shard_timer_start(part->on, &part->timer, MIN(wait_ms, FETCH_BEHIND_MS));
	else if (!part->has_waited)
		shard_timer_start(part->on, &part->timer, wait_ms);
	part->is_behind |= is_behind;
	part->on->metrics->waiting[API_FETCH] += !part->has_waited;
	part->has_waited = true;
}

/* Then the remaining partitions are read after the readahead. */
static bool part_readahead_is_full(const struct fetch_part *part)
{
	return part->readahead.count >= FETCH_AHEAD_RANGES_MAX ||
	       (part->readahead.count > 0 && !replica_set_can_lend_file(part->on->replicas));
}

static void part_read(struct fetch_part *part)
{
	struct fetch *f = part->session->fetch;
	unsigned count = part_changed(part);
	size_t counted;
	int64_t more;

	for (unsigned i = 0; i < count && !part_readahead_is_full(part); i++) {
		struct fetch_read *read = part->changed_reads[i];
		size_t left, bytes_max = (size_t)MAX(read->partition->asked.partition_max_bytes, 0);

		part->bytes -= fetch_read_bytes(read);
		left = f->bytes_max > part->bytes ? f->bytes_max - part->bytes : 0;
		read_partition(part, read, MIN(bytes_max, left), part->bytes == 0);
		part->bytes += fetch_read_bytes(read);
		part->is_over |= is_urgent(read);
	}
	if (part->readahead.count > 0) {
		log_readahead_start(&part->readahead, part->on->env, part_read_ahead_done);
		return;
	}
	/* This order matters: a part that reaches min.bytes later adds to the count after us, so
	 * the connection's shard, to which it returns, sees that we are waiting. A part that is
	 * over counts as min.bytes by itself. */
	atomic_store(&part->is_waiting, true);
	counted = MAX(part->bytes, part->bytes_counted);
	more = part->is_over ? f->bytes_min : (int64_t)(counted - part->bytes_counted);
	part->bytes_counted = counted;
	if (atomic_fetch_add(&f->bytes_found, more) + more >= f->bytes_min || part->is_over)
		part_return(part);
	else
		part_wait(part);
}

/* ---- While the part waits ------------------------------------------------------------------ */

static void partition_woken(struct fetch_waiter *waiter, bool gone UNUSED)
{
	struct fetch_partition *fp = CONTAINER_OF(waiter, struct fetch_partition, waiter);
	struct fetch_part *part = fp->part;

	partition_changed(fp);
	if (atomic_exchange(&part->state, FETCH_PART_ACTIVE) == FETCH_PART_STANDBY)
		request_call(part->session->fetch->request, part->on, &part->call);
	else
		part_wake(part);
}

static void part_read_again(struct task *task, struct shard *on UNUSED)
{
	part_read(CONTAINER_OF(task, struct fetch_part, again));
}

static void part_timed_out(struct timer *timer)
{
	struct fetch_part *part = CONTAINER_OF(timer, struct fetch_part, timer);

	part->is_over = true;
	part_wake(part);
}

void fetch_stop_there(struct shard_call *call, struct shard *on UNUSED)
{
	struct fetch_part *part = CONTAINER_OF(call, struct fetch_part, stop);

	part->is_over = true;
	part_wake(part);
}
