/* Unclean elections choose the live replica with the best log: the highest leader epoch of the last
 * record, then the highest end offset (KIP-966, "unclean recovery").
 *
 * The KIP has the controller connect to the brokers, for which it may have neither a route nor
 * credentials. Here their heartbeats carry the log ends of all leaderless partitions
 * (control_plane/log_ends.c). Such a log does not grow, so a report is valid for as long as the
 * partition epoch that it names.
 *
 * An election that lacks a report leaves the partition leaderless, and is repeated. It does not
 * wait for a broker whose heartbeats lack the extension, nor longer than a session for any other.
 * It starts from Apache Kafka's choice, and replaces that only by a log that is known to be
 * better. If the loss has been accepted, that may be the log of a withdrawn replica, which lacks
 * fewer records than the others. The election then resets its directory to UNASSIGNED, which puts
 * it online and tells it to lead.
 *
 * A last leader that returns from a power loss may report a high watermark beyond its log end.
 * Electing it would make the others truncate committed records, so the election first waits a few
 * sessions for the brokers that are still down, unless the loss has been accepted. Without ELR the
 * last leader stays in the ISR even after a crash, so its report decides whether its election is a
 * clean one or one of these. */
#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "controller/controller_int.h"

#include <inttypes.h>
#include <stdlib.h>

#define SAY_PLACE "broker/controller"
/* Between attempts, unless an awaited heartbeat arrives. */
#define RETRY_US (INT64_C(500) * 1000)
/* A broker that has crashed may need one session just to register again. */
#define RETURN_WAIT_SESSIONS 3

/* ---- Reports --------------------------------------------------------------------------------- */

static int log_end_cmp(const void *a, const void *b)
{
	const struct broker_heartbeat_request_log_end *x = a, *y = b;
	int order = uuid_cmp(x->topic_id, y->topic_id);

	return order ? order : id_cmp(&x->partition_index, &y->partition_index);
}

void unclean_note_heartbeat(struct controller *c, const struct broker_heartbeat_request *r)
{
	struct broker_track *t = track_of(c, r->broker_id);

	free(t->log_ends);
	t->log_ends = NULL;
	t->log_end_count = (size_t)MAX(r->log_ends_count, 0);
	t->cannot_report = !r->reports_log_ends;
	if (t->log_end_count > 0) {
		t->log_ends = xcalloc(t->log_end_count, sizeof(*t->log_ends));
		memcpy(t->log_ends, r->log_ends, t->log_end_count * sizeof(*t->log_ends));
		qsort(t->log_ends, t->log_end_count, sizeof(*t->log_ends), log_end_cmp);
	}
	if (t->report_wait.is_active)
		c->retry_elections_us = 0;
}

const struct broker_heartbeat_request_log_end *unclean_log_end(const struct partition_change *p,
							       int32_t broker_id)
{
	const struct broker_track *t = track_of(p->ch->c, broker_id);
	const struct broker_heartbeat_request_log_end key = {
		.topic_id = p->topic->id,
		.partition_index = p->partition->index,
	};
	const struct broker_heartbeat_request_log_end *end = NULL;

	if (t->log_end_count > 0 && partition_replica_is_live(p, broker_id))
		end = bsearch(&key, t->log_ends, t->log_end_count, sizeof(key), log_end_cmp);
	return end && end->partition_epoch == p->partition->partition_epoch ? end : NULL;
}

static bool unclean_is_short(const struct partition_change *p, int32_t broker_id)
{
	const struct broker_heartbeat_request_log_end *end = unclean_log_end(p, broker_id);

	return end && end->high_watermark > end->end_offset;
}

/* ---- Waiting --------------------------------------------------------------------------------- */

/* Starts or continues a wait, and returns whether it has time left. */
static bool wait_continue(struct controller *c, struct election_wait *wait, int session_count)
{
	int64_t session_us = config_i64(c->config, CONFIG_BROKER_SESSION_TIMEOUT_MS) * 1000;
	int64_t now_us = env_mono_us(c->env);

	if (wait->until_us == 0)
		wait->until_us = now_us + session_count * session_us;
	wait->is_active = true;
	c->retry_elections_us = MIN(c->retry_elections_us, now_us + RETRY_US);
	return now_us < wait->until_us;
}

/* Returns whether a missing report is still worth waiting for. */
static bool unclean_await_report(struct controller *c, int32_t broker_id)
{
	struct broker_track *t = track_of(c, broker_id);

	return !t->cannot_report && wait_continue(c, &t->report_wait, 1);
}

/* Returns whether the last leader's log is short, and an absent replica still worth waiting for. */
static bool unclean_await_return(const struct partition_change *p, int32_t leader_id)
{
	bool waits = false;

	if (!unclean_is_short(p, leader_id))
		return false;
	for (uint32_t i = 0; i < p->replicas.count; i++) {
		int32_t id = p->replicas.ids[i];
		struct broker_track *t = track_of(p->ch->c, id);

		if (partition_replica_is_live(p, id) || t->cannot_report ||
		    !image_broker(uncommitted(p->ch), id))
			continue;
		if (t->return_wait.until_us == 0)
			say_warn("%.*s-%d: its last leader, broker %d, has lost committed records: "
				 "delaying the election for broker %d, which may have them",
				 STR(p->topic->name), p->partition->index, leader_id, id);
		waits |= wait_continue(p->ch->c, &t->return_wait, RETURN_WAIT_SESSIONS);
	}
	return waits;
}

void unclean_retry(struct controller *c)
{
	struct err err = {0};

	c->retry_elections_us = INT64_MAX;
	for (size_t i = 0; i < c->track_count; i++)
		c->tracks[i].report_wait.is_active = c->tracks[i].return_wait.is_active = false;
	controller_resume(c);
	if (controller_change(c, false, partitions_elect_leaderless, &err) < 0) {
		say_error("cannot elect leaders: %s", err_message(&err));
		c->retry_elections_us = env_mono_us(c->env) + RETRY_US;
	}
	for (size_t i = 0; i < c->track_count; i++) {
		struct broker_track *t = &c->tracks[i];

		if (!t->report_wait.is_active)
			t->report_wait.until_us = 0;
		if (!t->return_wait.is_active)
			t->return_wait.until_us = 0;
	}
}

/* ---- Choosing -------------------------------------------------------------------------------- */

/* The offset below which all records are known to have been committed and deleted: the highest end
 * of an emptied log. Such a log has no leader epoch once it is reopened. */
static int64_t unclean_deleted_end(const struct partition_change *p)
{
	int64_t deleted_end = 0;

	for (uint32_t i = 0; i < p->replicas.count; i++) {
		const struct broker_heartbeat_request_log_end *end =
			unclean_log_end(p, p->replicas.ids[i]);

		if (end && end->last_epoch < 0)
			deleted_end = MAX(deleted_end, end->end_offset);
	}
	return deleted_end;
}

/* Epochs rank only the logs that extend beyond `deleted_end`. One bound for all pairs keeps the
 * order transitive, without which unclean_choose() would not terminate. */
static bool log_is_better(const struct broker_heartbeat_request_log_end *a,
			  const struct broker_heartbeat_request_log_end *b, int64_t deleted_end)
{
	if (a->last_epoch != b->last_epoch && MIN(a->end_offset, b->end_offset) > deleted_end)
		return a->last_epoch > b->last_epoch;
	return a->end_offset > b->end_offset;
}

/* A leader commits records of older epochs without writing one of its own, so a later epoch alone
 * may be that of a diverged tail. Nobody has accepted a loss when the last leader returns: it gives
 * way only to a log that continues its own, or has committed more. */
static bool log_supersedes(const struct partition_change *p,
			   const struct broker_heartbeat_request_log_end *log,
			   const struct broker_heartbeat_request_log_end *last_leader)
{
	if (last_leader->end_offset < 0) /* not open, so it may have anything */
		return false;
	/* Only the last leader can have written the previous epoch: this log continues its own. */
	if (log->last_epoch >= 0 && log->last_epoch == p->partition->leader_epoch - 1)
		return true;
	if (last_leader->last_epoch < 0) /* empty, so only a commit shows a common history */
		return log->high_watermark >= last_leader->end_offset;
	return log->last_epoch == last_leader->last_epoch ||
	       log->high_watermark > last_leader->end_offset;
}

/* The replica with the best log among `from_id` and those that may replace it. */
static int32_t unclean_best(const struct partition_change *p, int32_t from_id, bool is_last_leader)
{
	const struct broker_heartbeat_request_log_end *from = unclean_log_end(p, from_id);
	const struct broker_heartbeat_request_log_end *best = from;
	int64_t deleted_end = unclean_deleted_end(p);
	int32_t best_id = from_id;

	for (uint32_t i = 0; from && i < p->replicas.count; i++) {
		int32_t id = p->replicas.ids[i];
		const struct broker_heartbeat_request_log_end *end = unclean_log_end(p, id);

		if (end && log_is_better(end, best, deleted_end) &&
		    (!is_last_leader || log_supersedes(p, end, from)) &&
		    (p->election == ELECT_UNCLEAN || partition_replica_is_online(p, id))) {
			best = end;
			best_id = id;
		}
	}
	return best_id;
}

int32_t unclean_choose(struct partition_change *p, int32_t default_id, bool is_last_leader)
{
	int32_t best_id = default_id, unknown_id = NO_NODE;
	bool may_wait = is_last_leader && p->election != ELECT_UNCLEAN && p->replicas.count > 1;
	uint32_t live_count = 0;

	for (uint32_t i = 0; i < p->replicas.count; i++)
		live_count += partition_replica_is_live(p, p->replicas.ids[i]);
	if ((live_count == 1 && !may_wait && !p->is_dry_run) || FAULT(unclean_by_order))
		return default_id;
	for (uint32_t i = 0; i < p->replicas.count; i++) {
		int32_t id = p->replicas.ids[i];

		if (partition_replica_is_live(p, id) && !unclean_log_end(p, id)) {
			unknown_id = id;
			p->awaits_report |= unclean_await_report(p->ch->c, id);
		}
	}
	if ((may_wait && unclean_await_return(p, default_id)) || p->awaits_report)
		return NO_LEADER;
	/* A log may supersede the last leader's only by way of another, since a crash can set its
	 * high watermark back. */
	for (int32_t from_id = NO_NODE; from_id != best_id;) {
		from_id = best_id;
		best_id = unclean_best(p, from_id, is_last_leader);
	}
	if (p->is_dry_run || live_count == 1)
		return best_id;
	const struct broker_heartbeat_request_log_end *best = unclean_log_end(p, best_id);

	if (unknown_id != NO_NODE)
		say_warn("%.*s-%d: unclean election of broker %d, which may not have the best log: "
			 "broker %d did not report its log end",
			 STR(p->topic->name), p->partition->index, best_id, unknown_id);
	else if (best_id != default_id)
		say_info("%.*s-%d: unclean election of broker %d, which has the best log: end "
			 "offset %" PRId64 " in leader epoch %d",
			 STR(p->topic->name), p->partition->index, best_id, best->end_offset,
			 best->last_epoch);
	return best_id;
}

int32_t unclean_choose_if_short(struct partition_change *p, int32_t leader_id)
{
	if (!unclean_log_end(p, leader_id) && unclean_await_report(p->ch->c, leader_id)) {
		p->awaits_report = true;
		return NO_LEADER;
	}
	return unclean_is_short(p, leader_id) ? unclean_choose(p, leader_id, true) : leader_id;
}
