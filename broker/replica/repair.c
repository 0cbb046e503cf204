#include "replica/repair.h"

#include "base/budget.h"
#include "base/mem.h"
#include "base/say.h"
#include "replica/rebuild.h"
#include "replica/withdrawal.h"
#include "shard/channel.h"
#include "wire/codec.h"

#include <inttypes.h>
#include <stdio.h>

/* The wait between attempts doubles. */
#define RETRY_MS_MIN 250
#define RETRY_MS_MAX 300000
#define RETRY_DOUBLINGS_MAX 20u /* bounds the shift */
#define STEP_MS 1
/* The first version with topic ids. */
#define FETCH_VERSION 13
#define FETCH_BYTES_MIN (16 << 10)
#define FETCH_BYTES_MAX (1 << 20)
/* If a peer does not report where its damage ends, the search tries each offset at first, then
 * advances by this fraction of the distance covered: 2400 requests for a million offsets. */
#define SEARCH_STRIDE_DIVISOR 256

struct range_list {
	struct offset_range *items;
	size_t count, cap;
};

struct peer {
	int32_t id;
	struct channel *channel; /* NULL: not needed yet */
	bool has_failed;         /* it is not consulted again in this attempt */
};

/* One offset, requested from each peer in turn. */
struct round {
	int64_t offset;
	unsigned peer_index;
	int64_t absent_end_offset; /* the peers so far have nothing from `offset` up to here */
	int64_t gap_end_offset;    /* the shortest gap among them; INT64_MAX: none */
	bool is_gap_trusted;       /* a healthy replica has one */
	bool has_unknown_extent;   /* a peer lacks `offset`, and perhaps any number after it */
	int32_t awaited_id;        /* a peer that may have the offset; -1: none */
	bool is_probing;           /* the peer is asked for the next offset: see peer_lacks() */
};

/* The search for the first offset of the hole that any peer has. */
struct search {
	int64_t low_offset;  /* it is not below this */
	int64_t high_offset; /* nor above this; 0: no search is under way */
	bool is_striding;
};

/* One pass over the sources for a rebuild, and over the log's damaged segments. */
struct repair_attempt {
	struct partition *partition;
	struct timer timer;
	struct channel_request request;
	size_t reserved_bytes; /* of BUDGET_BACKGROUND, for the response */
	struct peer peers[REPLICAS_MAX];
	unsigned peer_count;
	struct range_list lost;
	int32_t awaited_id;
	int64_t next_base_offset; /* the segments below have had their turn */
	/* rebuilding the whole replica */
	bool wants_rebuild;
	unsigned source_index; /* the peers before it have had their turn */
	int32_t obstacle_id;   /* the source that failed last, or else this replica */
	struct rebuild *rebuild;
	/* the current segment */
	struct patch *patch;
	bool is_writing;
	bool has_loss; /* that was not given up */
	struct search search;
	struct round round;
};

/* partition.repair; NULL while the log is neither damaged nor stale. */
struct repair {
	struct range_list lost, skipped;
	int32_t awaited_id;
	int64_t retry_at_ms;
	unsigned attempt_count; /* since repair_retry_soon() */
};

static void attempt_start(struct partition *p);
static void attempt_free(struct repair_attempt *a);
static void attempt_schedule(struct repair_attempt *a, int rc, const struct err *err);
static void attempt_rebuild_continue(struct repair_attempt *a, int rc, const struct err *err);
static void round_continue(struct repair_attempt *a);
static void round_fetch(struct repair_attempt *a, struct peer *peer);

static void range_list_add(struct range_list *list, struct offset_range range)
{
	list->items = grow_array(list->items, list->count, &list->cap, sizeof(range));
	list->items[list->count++] = range;
}

static bool range_contains(struct offset_range outer, struct offset_range inner)
{
	return outer.offset <= inner.offset && inner.end_offset <= outer.end_offset;
}

static bool range_list_contains(const struct range_list *list, struct offset_range range)
{
	for (size_t i = 0; i < list->count; i++)
		if (range_contains(list->items[i], range))
			return true;
	return false;
}

/* ---- A partition ----------------------------------------------------------------------------- */

struct repair_status repair_status(const struct partition *p)
{
	struct repair_status status = {.awaited_id = -1};

	status.is_damaged = p->log && (partition_is_stale(p) || log_damaged_offset(p->log) >= 0);
	if (status.is_damaged && p->repair) {
		status.awaited_id = p->repair->awaited_id;
		status.lost = p->repair->lost.items;
		status.lost_count = p->repair->lost.count;
	}
	return status;
}

bool repair_skip(struct partition *p, struct offset_range range)
{
	struct repair_status status = repair_status(p);
	bool is_found = false;

	for (size_t i = 0; i < status.lost_count; i++) {
		if (!range_contains(range, status.lost[i]))
			continue;
		is_found = true;
		if (!range_list_contains(&p->repair->skipped, status.lost[i]))
			range_list_add(&p->repair->skipped, status.lost[i]);
	}
	repair_retry_soon(p);
	return is_found;
}

int64_t repair_tick(struct partition *p, int64_t now_ms)
{
	bool is_damaged = partition_has_cause(p, HEALTH_DAMAGED);

	if (!p->log || !(is_damaged || partition_is_stale(p)) || !p->set->options.shard) {
		repair_stop(p);
		return -1;
	}
	if (!p->repair) {
		p->repair = xcalloc(1, sizeof(*p->repair));
		p->repair->awaited_id = -1;
	}
	if (now_ms >= p->repair->retry_at_ms && !p->set->repair_attempt)
		attempt_start(p);
	return MAX(p->repair->retry_at_ms - now_ms, RETRY_MS_MIN);
}

void repair_retry_soon(struct partition *p)
{
	if (!p->repair)
		return;
	p->repair->attempt_count = 0;
	p->repair->retry_at_ms = 0;
	partition_tick_soon(p);
}

void repair_stop(struct partition *p)
{
	if (!p->repair)
		return;
	if (p->set->repair_attempt && p->set->repair_attempt->partition == p)
		attempt_free(p->set->repair_attempt);
	free(p->repair->lost.items);
	free(p->repair->skipped.items);
	free(p->repair);
	p->repair = NULL;
}

/* ---- Searching a hole ------------------------------------------------------------------------ */

static void attempt_leave_segment(struct repair_attempt *a)
{
	patch_free(a->patch);
	a->patch = NULL;
	a->is_writing = a->has_loss = false;
	a->search = (struct search){0};
}

/* No replica has the hole's offsets below `end_offset`, of which there may be none. */
static int search_end(struct repair_attempt *a, int64_t end_offset, struct err *err)
{
	struct offset_range range = {patch_hole(a->patch).offset, end_offset};
	const struct partition *p = a->partition;
	bool is_skipped = range_list_contains(&p->repair->skipped, range);

	a->search = (struct search){0};
	if (range.offset >= end_offset)
		return 0;
	if (a->is_writing && (is_skipped || patch_is_placeholder(a->patch)))
		say_warn("%.*s-%d: skipping offsets [%" PRId64 ", %" PRId64
			 "), which no replica has",
			 STR(p->topic), p->index, range.offset, end_offset);
	if (is_skipped)
		return patch_skip(a->patch, end_offset, err);
	patch_leave_gap(a->patch, end_offset);
	if (patch_is_placeholder(a->patch))
		return 0;
	range_list_add(&a->lost, range);
	a->has_loss = true;
	return 0;
}

static void search_continue(struct repair_attempt *a)
{
	struct offset_range hole = patch_hole(a->patch);
	struct search *s = &a->search;
	int64_t stride = 0;

	s->low_offset = MAX(s->low_offset, hole.offset);
	if (s->high_offset == 0 || s->high_offset < s->low_offset)
		s->high_offset = hole.end_offset;
	if (s->is_striding)
		stride = MIN((s->low_offset - hole.offset) / SEARCH_STRIDE_DIVISOR,
			     (s->high_offset - s->low_offset) / 2);
	a->round = (struct round){
		.offset = s->low_offset + stride,
		.absent_end_offset = hole.end_offset,
		.gap_end_offset = INT64_MAX,
		.awaited_id = -1,
	};
	round_continue(a);
}

/* No peer has supplied the round's offset. */
static int search_missed(struct repair_attempt *a, struct err *err)
{
	const struct round *round = &a->round;
	bool is_compacted_away = a->partition->is_compacted && round->gap_end_offset < INT64_MAX &&
				 (round->is_gap_trusted || round->awaited_id < 0);
	int rc = 0;

	/* A log that is no longer compacted keeps its gaps, but only a whole copy can tell them
	 * from lost offsets. */
	a->wants_rebuild |= round->is_gap_trusted && !patch_is_placeholder(a->patch);
	if (is_compacted_away && round->offset > a->search.low_offset) {
		a->search.high_offset = round->offset;
	} else if (is_compacted_away) {
		rc = search_end(a, round->offset, err);
		patch_copy_gap(a->patch, round->gap_end_offset);
	} else if (round->awaited_id >= 0) {
		a->awaited_id = round->awaited_id;
		attempt_leave_segment(a);
	} else if (round->absent_end_offset == patch_hole(a->patch).end_offset) {
		rc = search_end(a, round->absent_end_offset, err);
	} else {
		a->search.low_offset = round->absent_end_offset;
		a->search.is_striding = round->has_unknown_extent;
	}
	return rc;
}

/* A peer has supplied the round's offset, in records that begin at `offset`. */
static int search_hit(struct repair_attempt *a, int64_t offset,
		      const struct fetch_response_partition_data *in, struct err *err)
{
	struct patch_source source = {
		.records = in->records,
		.aborted_count = (size_t)MAX(in->aborted_transactions_count, 0),
	};
	int rc;

	if (offset > a->search.low_offset) {
		a->search.high_offset = offset;
		return 0;
	}
	rc = search_end(a, offset, err);
	if (rc < 0)
		return rc;
	source.aborted = xcalloc(source.aborted_count, sizeof(*source.aborted));
	for (size_t i = 0; i < source.aborted_count; i++) {
		source.aborted[i].producer_id = in->aborted_transactions[i].producer_id;
		source.aborted[i].first_offset = in->aborted_transactions[i].first_offset;
	}
	rc = patch_fill(a->patch, &source, err);
	free(source.aborted);
	return rc;
}

/* ---- Consulting the peers -------------------------------------------------------------------- */

static void peer_fail(const struct partition *p, struct peer *peer, const char *reason)
{
	say_info("%.*s-%d: cannot repair from broker %d: %s", STR(p->topic), p->index, peer->id,
		 reason);
	peer->has_failed = true;
}

static void peer_connect(const struct partition *p, struct peer *peer)
{
	const struct replica_set *set = p->set;
	const struct image_broker *broker = image_broker(set->image, peer->id);
	struct str listener = str_of(config_inter_broker_listener(set->config));
	const struct image_endpoint *endpoint = NULL;
	char client_id[32];

	if (broker && !broker->fenced)
		endpoint = image_broker_endpoint(broker, listener);
	if (!endpoint) {
		peer_fail(p, peer, "it is not available");
		return;
	}
	snprintf(client_id, sizeof(client_id), "broker-%d-repair", set->options.node_id);
	peer->channel = channel_new(&(struct channel_options){
		.shard = set->options.shard,
		.host = endpoint->host,
		.port = endpoint->port,
		.listener = listener,
		.security_protocol = endpoint->security_protocol,
		.client_id = client_id,
	});
}

/* Whether a response without usable records shows that the peer does not have the offset.
 *
 * An empty response comes from a peer whose log ends there, but also from one that is withholding
 * records that it does not know to be committed, as after a restart. Only for the former is the
 * next offset out of range. Records that were never committed are not waited for. */
static bool peer_lacks(const struct repair_attempt *a, const struct peer *peer,
		       const struct fetch_response_partition_data *in)
{
	const struct partition *p = a->partition;
	int64_t offset = a->round.offset;

	if (in->error_code == KERR_OFFSET_OUT_OF_RANGE)
		return true;
	if (a->round.is_probing)
		return false;
	if (in->error_code != KERR_NONE)
		return in->error_code == KERR_CORRUPT_MESSAGE ||
		       in->error_code == KERR_OFFSET_NOT_AVAILABLE;
	if (in->records.len > 0)
		return true;
	return offset >= MAX(in->high_watermark, log_high_watermark(p->log)) &&
	       p->leader_id != NO_LEADER && !isr_is_member(&p->isr, peer->id);
}

static void round_take(struct repair_attempt *a, struct peer *peer,
		       const struct fetch_response_partition_data *in)
{
	const struct partition *p = a->partition;
	struct round *round = &a->round;
	struct err err = {0};
	int64_t offset = -1;

	if (in->error_code == KERR_NONE && in->records.len > 0 && !round->is_probing)
		offset = patch_source_offset(a->patch, in->records);
	if (offset >= 0 && offset <= round->offset) {
		attempt_schedule(a, search_hit(a, offset, in, &err), &err);
		return;
	}
	if (offset >= 0) {
		round->absent_end_offset = MIN(round->absent_end_offset, offset);
		round->gap_end_offset = MIN(round->gap_end_offset, offset);
		round->is_gap_trusted |= !replica_has_withdrawn(
			image_partition(image_topic_by_id(p->set->image, p->topic_id), p->index),
			peer->id);
	} else if (peer_lacks(a, peer, in)) {
		round->has_unknown_extent |= in->log_start_offset <= round->offset;
		round->absent_end_offset =
			MIN(round->absent_end_offset, MAX(in->log_start_offset, round->offset + 1));
	} else if (in->error_code == KERR_NONE && !round->is_probing) {
		round->is_probing = true;
		round_fetch(a, peer);
		return;
	} else {
		if (in->error_code != KERR_NONE)
			peer_fail(p, peer, kafka_error_name(in->error_code));
		round->awaited_id = peer->id;
	}
	round->peer_index++;
	round_continue(a);
}

/* ---- Fetching -------------------------------------------------------------------------------- */

static void source_take(struct repair_attempt *a, const struct fetch_response *response)
{
	const struct fetch_response_partition_data *in = response->responses->partitions;
	const bool is_throttled = response->throttle_time_ms > 0;
	struct partition *p = a->partition;
	struct err err = {0};

	/* An Apache Kafka leader may allow replication only. Most stale logs have missed nothing.
	 */
	if (partition_is_stale(p) && in->error_code == KERR_TOPIC_AUTHORIZATION_FAILED) {
		say_warn("%.*s-%d: rejoining without a rebuild, which needs Read on the topic",
			 STR(p->topic), p->index);
		partition_clear_stale(p);
	}
	attempt_rebuild_continue(a, rebuild_take(a->rebuild, in, is_throttled, &err), &err);
}

static bool attempt_is_cancelled(const struct repair_attempt *a)
{
	if (a->rebuild)
		return rebuild_is_cancelled(a->rebuild);
	return !a->partition->log || patch_is_cancelled(a->patch);
}

static void round_fetch_done(struct channel_request *request, int rc, const struct err *err)
{
	struct repair_attempt *a = CONTAINER_OF(request, struct repair_attempt, request);
	const struct fetch_response *response = request->response;
	struct peer *peer = &a->peers[a->round.peer_index];
	struct replica_set *set = a->partition->set;

	replica_set_enter(set);
	if (attempt_is_cancelled(a)) {
		attempt_schedule(a, 0, NULL);
	} else if (rc < 0 || response->responses_count != 1 ||
		   response->responses->partitions_count != 1) {
		peer_fail(a->partition, peer, rc < 0 ? err_message(err) : "empty response");
		if (a->rebuild)
			attempt_rebuild_continue(a, E_CLOSED, NULL);
		else
			round_continue(a);
	} else {
		if (a->partition->is_follower_throttled)
			throttle_pay(
				&set->throttles->follower, (int64_t)request->frame.len,
				config_i64(set->config, CONFIG_FOLLOWER_REPLICATION_THROTTLED_RATE),
				env_mono_us(set->options.env));
		if (a->rebuild)
			source_take(a, response);
		else
			round_take(a, peer, response->responses->partitions);
	}
	replica_set_leave(set);
}

/* Replaces the previous reservation. */
static void attempt_reserve(struct repair_attempt *a)
{
	budget_release(BUDGET_BACKGROUND, a->reserved_bytes);
	a->reserved_bytes = budget_fit(BUDGET_BACKGROUND, FETCH_BYTES_MAX, FETCH_BYTES_MIN,
				       MAX(a->partition->set->options.set_count, 1u));
	budget_charge(BUDGET_BACKGROUND, a->reserved_bytes);
}

static void round_fetch(struct repair_attempt *a, struct peer *peer)
{
	const struct partition *p = a->partition;
	struct fetch_request_partition partition;
	struct fetch_request_topic topic;
	struct fetch_request body;

	attempt_reserve(a);
	WIRE_INIT(fetch_request_partition, &partition);
	partition.partition = p->index;
	partition.fetch_offset = a->round.offset + a->round.is_probing;
	/* While searching, the first batch is enough; it is always returned whole. */
	partition.partition_max_bytes = 1;
	if (a->rebuild)
		partition.current_leader_epoch = p->leader_epoch;
	if (a->rebuild || a->round.offset == patch_hole(a->patch).offset)
		partition.partition_max_bytes = (int32_t)a->reserved_bytes;
	WIRE_INIT(fetch_request_topic, &topic);
	topic.topic_id = p->topic_id;
	topic.partitions = &partition;
	topic.partitions_count = 1;
	WIRE_INIT(fetch_request, &body);
	body.replica_id = REPLICA_DEBUG;
	/* A patch needs the aborted transactions; a whole copy has their markers. */
	body.isolation_level = a->rebuild ? READ_UNCOMMITTED : READ_COMMITTED;
	body.topics = &topic;
	body.topics_count = 1;
	a->request = (struct channel_request){
		.api = API_FETCH,
		.body = &body,
		.version_min = FETCH_VERSION,
		.version_max = FETCH_VERSION,
		.timeout_ms = config_i64(p->set->config, CONFIG_REPLICA_SOCKET_TIMEOUT_MS),
		.done = round_fetch_done,
	};
	channel_send(peer->channel, &a->request);
	a->request.body = NULL;
}

static void round_continue(struct repair_attempt *a)
{
	struct err err = {0};

	a->round.is_probing = false;
	for (; a->round.peer_index < a->peer_count; a->round.peer_index++) {
		struct peer *peer = &a->peers[a->round.peer_index];

		if (!peer->channel && !peer->has_failed)
			peer_connect(a->partition, peer);
		if (!peer->has_failed) {
			round_fetch(a, peer);
			return;
		}
		a->round.awaited_id = peer->id;
	}
	attempt_schedule(a, search_missed(a, &err), &err);
}

/* ---- An attempt ------------------------------------------------------------------------------ */

static void attempt_free(struct repair_attempt *a)
{
	struct replica_set *set = a->partition->set;

	shard_timer_stop(set->options.shard, &a->timer);
	if (a->request.channel)
		channel_cancel(&a->request);
	for (unsigned i = 0; i < a->peer_count; i++)
		channel_free(a->peers[i].channel);
	patch_free(a->patch);
	rebuild_free(a->rebuild);
	budget_release(BUDGET_BACKGROUND, a->reserved_bytes);
	free(a->lost.items);
	free(a);
	set->repair_attempt = NULL;
}

static void attempt_end(struct repair_attempt *a)
{
	struct partition *p = a->partition;
	struct repair *r = p->repair;
	int64_t wait_ms = (int64_t)RETRY_MS_MIN << MIN(r->attempt_count, RETRY_DOUBLINGS_MAX);

	for (size_t i = 0; i < a->lost.count; i++)
		if (!range_list_contains(&r->lost, a->lost.items[i]))
			say_error("%.*s-%d: no replica has offsets [%" PRId64 ", %" PRId64
				  ") (see kavka help repair)",
				  STR(p->topic), p->index, a->lost.items[i].offset,
				  a->lost.items[i].end_offset);
	if (a->awaited_id == p->set->options.node_id && r->awaited_id != a->awaited_id)
		say_error("%.*s-%d: cannot be rebuilt, and any other repair could bring back "
			  "deleted keys (see kavka help repair)",
			  STR(p->topic), p->index);
	free(r->lost.items);
	r->lost = a->lost;
	a->lost = (struct range_list){0};
	r->awaited_id = a->awaited_id;
	r->retry_at_ms = replica_now_ms(p->set) + MIN(wait_ms, RETRY_MS_MAX);
	attempt_free(a);
	partition_tick_soon(p);
}

/* Schedules the next step. After an error, that begins with the next segment. */
static void attempt_schedule(struct repair_attempt *a, int rc, const struct err *err)
{
	struct partition *p = a->partition;
	struct replica_set *set = p->set;
	int64_t wait_us = 0;

	if (rc < 0)
		(void)partition_log_error(p, rc, err);
	/* A peer may have lost records since the dry run. */
	if (rc < 0 || (a->is_writing && a->has_loss))
		attempt_leave_segment(a);
	if (p->is_follower_throttled)
		wait_us =
			throttle_wait_us(&set->throttles->follower, env_mono_us(set->options.env));
	shard_timer_start(set->options.shard, &a->timer, STEP_MS + wait_us / 1000);
}

/* A segment or the whole log has been replaced. */
static void attempt_repaired(struct repair_attempt *a)
{
	struct partition *p = a->partition;
	const struct replica_options *options = &p->set->options;

	partition_wake(p);
	if (p->is_compacted && options->cleaned)
		options->cleaned(options->ctx);
	/* A coordinator cannot have loaded the damaged records. */
	if (p->log && log_damaged_offset(p->log) < 0 && options->reopened)
		options->reopened(options->ctx, p);
}

/* `rc` is a result of rebuild.h. Without `err`, a failure has been logged already. */
static void attempt_rebuild_continue(struct repair_attempt *a, int rc, const struct err *err)
{
	struct partition *p = a->partition;
	struct peer *source = &a->peers[a->source_index];

	if (rc == REBUILD_FETCHES) {
		a->round = (struct round){.offset = rebuild_offset(a->rebuild),
					  .peer_index = a->source_index};
		round_fetch(a, source);
		return;
	}
	if (rc == REBUILD_LATER) {
		shard_timer_start(p->set->options.shard, &a->timer, REBUILD_WAIT_MS);
		return;
	}
	if (rc != REBUILD_AGAIN) {
		rebuild_free(a->rebuild);
		a->rebuild = NULL;
		a->source_index++;
	}
	if (rc < 0 && err)
		say_warn("%.*s-%d: cannot rebuild from broker %d: %s", STR(p->topic), p->index,
			 source->id, err_message(err));
	if (rc < 0)
		a->obstacle_id = log_no_space(rc) ? p->set->options.node_id : source->id;
	if (log_no_space(rc))
		a->source_index = a->peer_count;
	if (rc == REBUILD_DONE) {
		p->set->repaired_segment_count += partition_has_cause(p, HEALTH_DAMAGED);
		a->wants_rebuild = false;
		a->lost.count = 0;
		a->awaited_id = -1;
		attempt_repaired(a);
	}
	attempt_schedule(a, 0, NULL);
}

/* Starts a rebuild from the next suitable peer. False: none is left. */
static bool attempt_rebuild_start(struct repair_attempt *a)
{
	struct partition *p = a->partition;
	struct err err = {0};

	for (; a->source_index < a->peer_count; a->source_index++) {
		struct peer *peer = &a->peers[a->source_index];

		if (!rebuild_can_use(p, peer->id))
			continue;
		if (!peer->channel && !peer->has_failed)
			peer_connect(p, peer);
		if (!peer->has_failed) {
			attempt_rebuild_continue(a, rebuild_new(&a->rebuild, p, peer->id, &err),
						 &err);
			return true;
		}
		a->obstacle_id = peer->id;
	}
	return false;
}

static void attempt_step(struct repair_attempt *a)
{
	struct log *log = a->partition->log;
	struct err err = {0};
	int rc;

	if (a->rebuild && rebuild_is_cancelled(a->rebuild)) {
		a->lost.count = 0; /* a rebuild may yet supply them */
		attempt_end(a);
		return;
	}
	if (a->rebuild) {
		attempt_rebuild_continue(a, rebuild_step(a->rebuild, &err), &err);
		return;
	}
	if (a->patch && attempt_is_cancelled(a))
		attempt_leave_segment(a);
	if (!a->patch && log && a->wants_rebuild && attempt_rebuild_start(a))
		return;
	if (!a->patch && log)
		a->patch = patch_new(log, a->next_base_offset);
	if (!a->patch) {
		if (partition_is_stale(a->partition) && a->wants_rebuild)
			a->awaited_id = a->obstacle_id;
		attempt_end(a);
		return;
	}
	a->next_base_offset = patch_base_offset(a->patch) + 1;
	rc = patch_step(a->patch, &err);
	if (rc == PATCH_AT_HOLE) {
		search_continue(a);
		return;
	}
	a->search = (struct search){0};
	if (rc == PATCH_DONE) {
		a->partition->set->repaired_segment_count += a->is_writing;
		attempt_leave_segment(a);
		attempt_repaired(a);
	} else if (rc == PATCH_UNSAFE) {
		a->awaited_id = a->obstacle_id;
		attempt_leave_segment(a);
	} else if (rc == PATCH_DRY_RUN_DONE && a->has_loss) {
		attempt_leave_segment(a);
	} else if (rc == PATCH_DRY_RUN_DONE) {
		a->is_writing = true;
		rc = patch_write(a->patch, &err);
	}
	attempt_schedule(a, rc, &err);
}

static void attempt_timer(struct timer *timer)
{
	struct repair_attempt *a = CONTAINER_OF(timer, struct repair_attempt, timer);
	struct replica_set *set = a->partition->set;

	replica_set_enter(set);
	attempt_step(a);
	replica_set_leave(set);
}

/* Unregistering a broker declares it gone for good: nothing waits for its replica. */
static void attempt_add_peers(struct repair_attempt *a, bool in_sync)
{
	const struct partition *p = a->partition;

	for (unsigned i = 0; i < p->isr.follower_count; i++) {
		int32_t id = p->isr.followers[i].id;

		if (isr_is_member(&p->isr, id) == in_sync && image_broker(p->set->image, id))
			a->peers[a->peer_count++].id = id;
	}
}

static void attempt_start(struct partition *p)
{
	struct repair_attempt *a = xcalloc(1, sizeof(*a));

	a->partition = p;
	a->timer.fire = attempt_timer;
	a->awaited_id = -1;
	a->obstacle_id = p->set->options.node_id;
	a->wants_rebuild = p->is_compacted || partition_is_stale(p);
	/* In-sync replicas first: one that was away may still have keys that are deleted by now. */
	attempt_add_peers(a, true);
	attempt_add_peers(a, false);
	p->repair->attempt_count++;
	p->set->repair_attempt = a;
	attempt_schedule(a, 0, NULL);
}
