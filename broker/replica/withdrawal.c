#include "replica/withdrawal.h"

#include "base/mem.h"
#include "base/say.h"
#include "log/loss.h"
#include "metadata/directory.h"
#include "replica/fetcher.h"

/* The wait before a log is reopened doubles with each failure. */
#define RETRY_MS_MIN 250
#define RETRY_MS_MAX 8000
#define RETRY_DOUBLINGS_MAX 10u /* bounds the shift */
/* Longer than a follower's backoff: free space does not show that a quota is used up. */
#define ROOM_CHECK_MS 2000
/* No event signals their end. */
#define POLLED_CAUSES \
	(1u << HEALTH_EMPTY | 1u << HEALTH_INCOMPLETE | 1u << HEALTH_FULL | 1u << HEALTH_CLOSED)

/* ---- Causes ---------------------------------------------------------------------------------- */

static struct withdrawal *withdrawal_of(struct partition *p)
{
	if (!p->withdrawal)
		p->withdrawal = xcalloc(1, sizeof(*p->withdrawal));
	partition_tick_soon(p);
	return p->withdrawal;
}

void withdrawal_note(struct partition *p, enum health cause)
{
	withdrawal_of(p)->causes |= 1u << cause;
}

void withdrawal_clear(struct partition *p, enum health cause)
{
	if (!p->withdrawal)
		return;
	p->withdrawal->causes &= ~(1u << cause);
	if (cause == HEALTH_INCOMPLETE)
		p->withdrawal->committed_end_offset = 0;
}

void withdrawal_note_closed(struct partition *p, const struct log_options *options, int rc)
{
	struct withdrawal *w = withdrawal_of(p);
	int64_t wait_ms = (int64_t)RETRY_MS_MIN << MIN(w->failure_count, RETRY_DOUBLINGS_MAX);

	withdrawal_note(p, HEALTH_CLOSED);
	w->options = *options;
	w->last_rc = rc;
	w->failure_count++;
	w->retry_at_ms = replica_now_ms(p->set) + MIN(wait_ms, RETRY_MS_MAX);
}

void withdrawal_note_full(struct partition *p)
{
	struct withdrawal *w = withdrawal_of(p);

	w->retry_at_ms = replica_now_ms(p->set) + ROOM_CHECK_MS;
	w->has_failed_append = true;
	withdrawal_note(p, HEALTH_FULL);
}

void withdrawal_note_damage(struct partition *p)
{
	if (p->log && log_damaged_offset(p->log) >= 0)
		withdrawal_note(p, HEALTH_DAMAGED);
}

void withdrawal_note_incomplete(struct partition *p, int64_t committed_end_offset)
{
	struct withdrawal *w = withdrawal_of(p);

	w->committed_end_offset = MAX(w->committed_end_offset, committed_end_offset);
	if (w->committed_end_offset > 0)
		withdrawal_note(p, HEALTH_INCOMPLETE);
}

void withdrawal_note_elected(struct partition *p)
{
	withdrawal_of(p)->health = HEALTH_OK;
	withdrawal_clear(p, HEALTH_INCOMPLETE);
	if (p->has_dir && p->set->options.dir_chosen)
		p->set->options.dir_chosen(p->set->options.ctx, p);
}

/* ---- Conditions ------------------------------------------------------------------------------ */

bool replica_has_withdrawn(const struct image_partition *metadata, int32_t id)
{
	for (uint32_t i = 0; metadata->directories && i < metadata->replicas.count; i++)
		if (metadata->replicas.ids[i] == id)
			return directory_is_withdrawn(metadata->directories[i]);
	return false;
}

bool replica_is_eligible(const struct image_partition *metadata, int32_t id)
{
	return node_list_has(metadata->isr, id) || node_list_has(metadata->elr, id) ||
	       node_list_has(metadata->last_known_elr, id);
}

static bool is_in_sync(const struct partition *p, const struct image_partition *metadata)
{
	return node_list_has(metadata->isr, p->set->options.node_id);
}

/* Whether it has no records, and only an unclean election may give the partition a leader. */
static bool is_empty_candidate(const struct partition *p, const struct image_partition *metadata)
{
	if (metadata->leader != NO_LEADER || !p->log || log_size_bytes(p->log) > 0 ||
	    replica_is_eligible(metadata, p->set->options.node_id))
		return false;
	for (uint32_t i = 0; i < metadata->replicas.count; i++)
		if (replica_is_eligible(metadata, metadata->replicas.ids[i]) &&
		    replica_has_withdrawn(metadata, metadata->replicas.ids[i]))
			return true;
	return false;
}

static bool is_shown_restored(const struct image_partition *metadata, uint32_t position)
{
	return metadata->directories &&
	       uuid_eq(metadata->directories[position], DIRECTORY_RESTORED);
}

static bool has_restored_majority(const struct image_partition *metadata)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < metadata->replicas.count; i++)
		count += is_shown_restored(metadata, i);
	return count > metadata->replicas.count / 2;
}

/* One that is not eligible withdraws only to tell an eligible one that it is restored too. */
static bool reports_restore(const struct partition *p, const struct image_partition *metadata)
{
	if (partition_is_incomplete(p))
		return true;
	if (metadata->leader != NO_LEADER || replica_is_eligible(metadata, p->set->options.node_id))
		return false;
	for (uint32_t i = 0; i < metadata->replicas.count; i++)
		if (is_shown_restored(metadata, i) &&
		    replica_is_eligible(metadata, metadata->replicas.ids[i]))
			return true;
	return false;
}

/* The partition has a leader, and another in-sync replica that has not withdrawn. */
static bool has_successor(const struct partition *p, const struct image_partition *metadata)
{
	for (uint32_t i = 0; metadata->leader != NO_LEADER && i < metadata->replicas.count; i++) {
		int32_t id = metadata->replicas.ids[i];

		if (id != p->set->options.node_id && node_list_has(metadata->isr, id) &&
		    !replica_has_withdrawn(metadata, id))
			return true;
	}
	return false;
}

/* If all replicas are damaged, only the leader returns: otherwise they would all withdraw again. */
static bool reports_damage(const struct partition *p, const struct image_partition *metadata)
{
	if (metadata->leader == NO_LEADER)
		return false;
	return metadata->leader != p->set->options.node_id || has_successor(p, metadata);
}

static bool can_announce(const struct replica_set *set)
{
	return set->has_directories && set->options.dir_chosen;
}

/* The controller has taken the replica out of the ISR, or never will. */
static bool is_acknowledged(const struct partition *p)
{
	return !can_announce(p->set) || directory_leaves_isr(p->assigned_dir);
}

/* The leader's log may be shorter than ours was, after an unclean election. */
static bool has_caught_up(const struct partition *p)
{
	return log_end_offset(p->log) >= p->withdrawal->committed_end_offset ||
	       (p->follow && p->follow->lag == 0);
}

/* Whether an unclean election can choose another replica, from position `first` of the assignment
 * on. Assumed during the first image. */
static bool has_other_candidate(const struct partition *p, const struct image_partition *metadata,
				uint32_t first)
{
	if (!p->set->image)
		return true;
	for (uint32_t i = first; i < metadata->replicas.count; i++) {
		int32_t id = metadata->replicas.ids[i];
		const struct image_broker *broker = image_broker(p->set->image, id);

		if (id == p->set->options.node_id || !image_broker_is_active(broker))
			continue;
		if (!metadata->directories ||
		    image_broker_dir_online(broker, metadata->directories[i]))
			return true;
	}
	return false;
}

static bool has_later_candidate(const struct partition *p, const struct image_partition *metadata)
{
	for (uint32_t i = 0; i < metadata->replicas.count; i++)
		if (metadata->replicas.ids[i] == p->set->options.node_id)
			return has_other_candidate(p, metadata, i + 1);
	return false;
}

/* Whether an incomplete replica may lead. That the others have withdrawn too is no reason: they may
 * be intact, and only short of space or descriptors. */
static bool may_lead_again(const struct partition *p, const struct image_partition *metadata)
{
	if (metadata->replicas.count == 1)
		return true;
	if (!is_acknowledged(p))
		return false;
	if (is_in_sync(p, metadata) && has_caught_up(p))
		return true;
	if (metadata->leader == NO_LEADER && partition_has_cause(p, HEALTH_RESTORED) &&
	    replica_is_eligible(metadata, p->set->options.node_id) &&
	    has_restored_majority(metadata))
		return true;
	/* As the last known leader, it would be preferred to replicas that have lost nothing. */
	return metadata->leader == NO_LEADER && p->allows_unclean_election &&
	       !has_other_candidate(p, metadata, 0);
}

/* Whether no election is pending in which it would be preferred to another replica. */
static bool awaits_no_election(const struct partition *p, const struct image_partition *metadata)
{
	return metadata->leader != NO_LEADER || metadata->replicas.count == 1 ||
	       !replica_is_eligible(metadata, p->set->options.node_id);
}

static bool is_repaired(const struct partition *p, const struct image_partition *metadata UNUSED)
{
	return log_damaged_offset(p->log) < 0;
}

static bool has_rejoined(const struct partition *p, const struct image_partition *metadata)
{
	return is_in_sync(p, metadata) && !partition_is_withdrawn(p) && !partition_is_incomplete(p);
}

static bool has_room(const struct partition *p, const struct image_partition *metadata UNUSED)
{
	return replica_now_ms(p->set) >= p->withdrawal->retry_at_ms && log_has_room(p->log);
}

/* ---- Transitions ----------------------------------------------------------------------------- */

/* What the controller makes of a replica. */
enum standing { ONLINE, OFFLINE_IN_ISR, OFFLINE };

typedef bool health_condition(const struct partition *p, const struct image_partition *metadata);

static const struct {
	enum standing standing;
	health_condition *enters; /* given its cause; NULL: always */
	health_condition *ends;   /* the cause, if the log is open; NULL: by withdrawal_clear() */
	const char *reason;
} health_states[HEALTH_COUNT] = {
	[HEALTH_OK] = {ONLINE, NULL, NULL, NULL},
	[HEALTH_SHORT] = {ONLINE, NULL, awaits_no_election, NULL},
	[HEALTH_STALE] = {ONLINE, NULL, NULL, NULL},
	[HEALTH_DAMAGED] = {OFFLINE_IN_ISR, reports_damage, is_repaired, "its log is damaged"},
	[HEALTH_EMPTY] = {OFFLINE, has_later_candidate, NULL, "its log is empty"},
	[HEALTH_INCOMPLETE] = {OFFLINE, NULL, may_lead_again, "its log lacks committed records"},
	[HEALTH_RESTORED] = {OFFLINE, reports_restore, has_rejoined, "its log is from a snapshot"},
	[HEALTH_FULL] = {OFFLINE, has_successor, has_room, "the disk is full"},
	[HEALTH_CLOSED] = {OFFLINE, NULL, NULL, "its log is not open"},
};

bool partition_is_withdrawn(const struct partition *p)
{
	return p->withdrawal && health_states[p->withdrawal->health].standing != ONLINE;
}

bool partition_is_short(const struct partition *p)
{
	return p->log && partition_has_cause(p, HEALTH_SHORT);
}

struct uuid partition_wanted_dir(const struct partition *p)
{
	if (!partition_is_withdrawn(p))
		return replica_set_dir_id(p->set, p->is_move_asked ? p->future_dir : p->dir);
	if (health_states[p->withdrawal->health].standing == OFFLINE_IN_ISR)
		return DIRECTORY_DAMAGED;
	return partition_has_cause(p, HEALTH_RESTORED) ? DIRECTORY_RESTORED : DIRECTORY_LOST;
}

/* After a shortage the next review tries again; a disk failure takes the partition offline. */
static void withdrawal_persist(struct partition *p)
{
	if (p->log)
		(void)!log_set_incomplete(p->log, partition_is_incomplete(p), NULL);
	if (p->log)
		(void)!log_set_short(p->log, partition_is_short(p), NULL);
	if (p->log && partition_has_cause(p, HEALTH_DAMAGED))
		(void)!log_store_damage(p->log, NULL);
}

static void health_move(struct partition *p, enum health to, const struct image_partition *metadata)
{
	struct withdrawal *w = p->withdrawal;
	enum standing before = health_states[w->health].standing;
	enum standing after = health_states[to].standing;
	/* A full follower that has rejoined the ISR would hold up every write. */
	bool is_repeated = after == OFFLINE && is_in_sync(p, metadata) && w->has_failed_append;

	w->has_failed_append = false;
	/* An image with both the withdrawal and the return would show no change of directory, and
	 * partition_set_metadata() would not ask for an election. */
	if (after < before && !uuid_eq(p->assigned_dir, partition_wanted_dir(p)))
		return;
	w->health = to;
	if (after == before && !is_repeated)
		return;
	if (after == ONLINE)
		say_info("%.*s-%d: may lead again", STR(p->topic), p->index);
	else if (before == ONLINE)
		say_warn("%.*s-%d: reported to the controller as offline: %s", STR(p->topic),
			 p->index, health_states[to].reason);
	p->set->options.dir_chosen(p->set->options.ctx, p);
}

void withdrawal_review(struct partition *p, const struct image_partition *metadata)
{
	enum health next = HEALTH_OK;

	if (!is_empty_candidate(p, metadata))
		withdrawal_clear(p, HEALTH_EMPTY);
	else if (!partition_has_cause(p, HEALTH_EMPTY))
		withdrawal_note(p, HEALTH_EMPTY);
	for (enum health cause = HEALTH_OK; cause < HEALTH_COUNT; cause++) {
		if (!partition_has_cause(p, cause))
			continue;
		if (p->log && health_states[cause].ends && health_states[cause].ends(p, metadata))
			withdrawal_clear(p, cause);
		else if (!health_states[cause].enters || health_states[cause].enters(p, metadata))
			next = cause;
	}
	withdrawal_persist(p); /* also clears the flag of an earlier run */
	if (!p->withdrawal)
		return;
	if (can_announce(p->set))
		health_move(p, next, metadata);
	if (p->withdrawal->causes == 0 && p->withdrawal->health == HEALTH_OK) {
		free(p->withdrawal);
		p->withdrawal = NULL;
	}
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
	/* A write that was reported as failed may be in the log after recovery: the replica leads
	 * again only in a new leader epoch, if the controller can be told. */
	if (now_ms >= w->retry_at_ms && partition_is_closed(p) && !p->dead_log &&
	    is_acknowledged(p))
		partition_reopen(p, metadata);
	withdrawal_review(p, metadata);
	w = p->withdrawal;
	if (!w || !(w->causes & POLLED_CAUSES))
		return -1;
	if (now_ms >= w->retry_at_ms && p->log && partition_has_cause(p, HEALTH_FULL))
		w->retry_at_ms = now_ms + ROOM_CHECK_MS;
	return MAX(w->retry_at_ms - now_ms, RETRY_MS_MIN);
}
