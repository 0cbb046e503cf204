#include "replica/withdrawal.h"

#include "base/mem.h"
#include "base/say.h"
#include "replica/fetcher.h"

#include <inttypes.h>

/* The wait before a log is reopened doubles with each failure. */
#define RETRY_MS_MIN 250
#define RETRY_MS_MAX 8000
/* Longer than a follower's backoff: free space does not show that a quota is used up. */
#define ROOM_CHECK_MS 2000

/* What the metadata says of the other replicas, leaving out those that have withdrawn. */
struct others {
	bool exist, are_eligible, are_in_sync;
	bool lead;
};

/* ---- Causes ---------------------------------------------------------------------------------- */

static struct withdrawal *withdrawal_of(struct partition *p)
{
	if (!p->withdrawal)
		p->withdrawal = xcalloc(1, sizeof(*p->withdrawal));
	partition_tick_soon(p);
	return p->withdrawal;
}

void withdrawal_note_closed(struct partition *p, const struct log_options *options, int rc)
{
	struct withdrawal *w = withdrawal_of(p);
	int64_t wait_ms = (int64_t)RETRY_MS_MIN << MIN(w->failure_count, 10u);

	w->is_closed = true;
	w->options = *options;
	w->last_rc = rc;
	w->failure_count++;
	w->retry_at_ms = replica_now_ms(p->set) + MIN(wait_ms, RETRY_MS_MAX);
}

void withdrawal_note_full(struct partition *p)
{
	struct withdrawal *w = withdrawal_of(p);

	w->retry_at_ms = replica_now_ms(p->set) + ROOM_CHECK_MS;
	w->is_full = w->has_failed_append = true;
}

void withdrawal_note_damage(struct partition *p)
{
	if (p->log && !(p->withdrawal && p->withdrawal->is_damaged) &&
	    log_damaged_offset(p->log) >= 0)
		withdrawal_of(p)->is_damaged = true;
}

void withdrawal_note_incomplete(struct partition *p, int64_t committed_end_offset)
{
	struct withdrawal *w = withdrawal_of(p);

	w->committed_end_offset = MAX(w->committed_end_offset, committed_end_offset);
}

/* ---- Review ---------------------------------------------------------------------------------- */

static struct others others_of(const struct partition *p, const struct image_partition *metadata)
{
	struct others others = {0};

	for (uint32_t i = 0; i < metadata->replicas.count; i++) {
		int32_t id = metadata->replicas.ids[i];
		bool is_in_sync = node_list_has(metadata->isr, id);

		if (id == p->set->options.node_id ||
		    (metadata->directories && uuid_eq(metadata->directories[i], DIRECTORY_LOST)))
			continue;
		others.exist = true;
		others.are_in_sync |= is_in_sync;
		others.are_eligible |= is_in_sync || node_list_has(metadata->elr, id);
		others.lead |= id == metadata->leader;
	}
	return others;
}

static bool can_announce(const struct replica_set *set)
{
	return set->has_directories && set->options.dir_chosen;
}

/* The controller has taken the replica out of the ISR, or never will. */
static bool is_acknowledged(const struct partition *p)
{
	return !can_announce(p->set) || uuid_eq(p->assigned_dir, DIRECTORY_LOST);
}

/* The records from the first damaged segment on are fetched again. */
static void withdrawal_repair(struct partition *p, int32_t leader_id)
{
	int64_t offset = log_damaged_offset(p->log);
	struct err err = {0};
	int rc;

	say_warn("%.*s-%d: replacing the damaged log from offset %" PRId64
		 " on with that of broker %d",
		 STR(p->topic), p->index, offset, leader_id);
	withdrawal_note_incomplete(p, log_high_watermark(p->log));
	partition_cancel_move(p);
	if (p->follow)
		p->follow->lag = -1;
	follow_touch(p);
	partition_wake(p);
	rc = log_truncate_to(p->log, offset, &err);
	p->withdrawal->is_damaged = rc < 0;
	if (rc < 0)
		(void)partition_log_error(p, rc, &err);
}

/* The leader's log may be shorter than ours was, after an unclean election. */
static bool has_caught_up(const struct partition *p)
{
	return log_end_offset(p->log) >= p->withdrawal->committed_end_offset ||
	       (p->follow && p->follow->lag == 0);
}

static void withdrawal_announce(struct partition *p, bool withdraws, bool is_in_sync)
{
	struct withdrawal *w = p->withdrawal;
	/* A full follower that has rejoined the ISR would hold up every write. */
	bool is_repeated = withdraws && is_in_sync && w->has_failed_append;

	w->has_failed_append = false;
	if (!can_announce(p->set) || (withdraws == w->is_announced && !is_repeated))
		return;
	if (!withdraws)
		say_info("%.*s-%d: may lead again", STR(p->topic), p->index);
	else if (!w->is_announced)
		say_warn("%.*s-%d: reported to the controller as offline: %s", STR(p->topic),
			 p->index,
			 w->is_closed    ? "its log is not open"
			 : w->is_full    ? "the disk is full"
			 : w->is_damaged ? "its log is damaged"
					 : "its log lacks committed records");
	w->is_announced = withdraws;
	p->set->options.dir_chosen(p->set->options.ctx, p);
}

void withdrawal_review(struct partition *p, const struct image_partition *metadata)
{
	struct withdrawal *w = p->withdrawal;
	struct others others;
	bool is_in_sync;

	if (!w)
		return;
	others = others_of(p, metadata);
	is_in_sync = node_list_has(metadata->isr, p->set->options.node_id);
	if (p->log && w->is_damaged)
		w->is_damaged = log_damaged_offset(p->log) >= 0; /* retention may have taken it */
	if (p->log && w->is_damaged && others.lead &&
	    (can_announce(p->set) ? is_acknowledged(p) : !is_in_sync))
		withdrawal_repair(p, metadata->leader);
	else if (p->log &&
		 (!others.exist || (is_in_sync && is_acknowledged(p) && has_caught_up(p))))
		w->committed_end_offset = 0;
	withdrawal_announce(
		p,
		w->is_closed || partition_is_incomplete(p) ||
			(w->is_damaged && others.are_eligible) ||
			(w->is_full && others.are_in_sync && metadata->leader != NO_LEADER),
		is_in_sync);
	if (w->is_closed || w->is_full || w->is_damaged || partition_is_incomplete(p))
		return;
	free(w);
	p->withdrawal = NULL;
}

/* ---- Retries --------------------------------------------------------------------------------- */

int64_t withdrawal_tick(struct partition *p, int64_t now_ms)
{
	struct withdrawal *w = p->withdrawal;
	const struct image_topic *topic;
	const struct image_partition *metadata;

	if (!w || p->set->dirs[p->dir].is_offline)
		return -1;
	topic = image_topic_by_id(p->set->image, p->topic_id);
	metadata = image_partition(topic, p->index);
	if (now_ms >= w->retry_at_ms && w->is_closed) {
		/* A write that was reported as failed may be in the log after recovery: only in a
		 * new leader epoch do coordinators load their state again. */
		if (!p->dead_log && is_acknowledged(p))
			partition_reopen(p, metadata);
	} else if (now_ms >= w->retry_at_ms && w->is_full && p->log) {
		w->is_full = !log_has_room(p->log);
		w->retry_at_ms = now_ms + ROOM_CHECK_MS;
	}
	withdrawal_review(p, metadata);
	w = p->withdrawal;
	if (!w || !(w->is_closed || w->is_full || partition_is_incomplete(p)))
		return -1;
	return MAX(w->retry_at_ms - now_ms, RETRY_MS_MIN);
}
