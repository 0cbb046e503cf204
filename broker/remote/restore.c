/* A follower whose next records are only remote continues after a remote segment instead, with the
 * leader epochs and the producer state that were uploaded with it.
 *
 * It cannot tell which segments belong to its leader's history. If it chooses one that an unclean
 * election has left behind, its next fetch finds the divergence, and it gets here again. So it
 * prefers the segments that it has not tried. */
#include "remote/remote_int.h"

#include "base/say.h"

#include <inttypes.h>

/* A follower that is here again so soon cannot keep up with its leader's local retention. */
#define REPEATED_MS 60000

static bool segment_is_suitable(const struct remote_segment *s, const struct partition *p)
{
	struct lineage lineage = remote_confirmed_lineage(p);

	return s->state == REMOTE_COPY_FINISHED && !s->was_restored &&
	       lineage_admits(&lineage, s) &&
	       s->end_offset >= p->follow->leader_local_start_offset &&
	       s->end_offset > log_end_offset(p->log) &&
	       remote_segment_last_epoch(s) <= p->leader_epoch;
}

/* NULL: none reaches the leader's local start. */
static struct remote_segment *restore_choose(const struct remote_partition *rp,
					     const struct partition *p)
{
	bool wants_last = remote_now_ms(rp->remote) < rp->restore_repeats_until_ms ||
			  (log_size_bytes(p->log) == 0 &&
			   config_bool(rp->remote->shard->config,
				       CONFIG_FOLLOWER_FETCH_LAST_TIERED_OFFSET_ENABLE));
	struct remote_segment *best = catalog_get(&rp->catalog, rp->restore_id);

	/* Newer ones may appear faster than their indexes can be loaded. */
	if (best && segment_is_suitable(best, p))
		return best;
	best = NULL;
	for (size_t i = 0; i < rp->catalog.count; i++) {
		struct remote_segment *s = rp->catalog.segments[i];

		if (segment_is_suitable(s, p) &&
		    (!best || (s->end_offset > best->end_offset) == wants_last))
			best = s;
	}
	return best;
}

static int restore_from(struct remote_partition *rp, struct partition *p,
			const struct remote_segment *s, struct err *err)
{
	struct slice snapshot = SLICE_NULL, epochs = SLICE_NULL;
	int rc = cache_index(rp, s, TIERED_PRODUCER_SNAPSHOT, &snapshot, err);
	int epochs_rc = cache_index(rp, s, TIERED_LEADER_EPOCHS, &epochs, rc < 0 ? NULL : err);

	rp->restore_id = s->id;
	if (rc < 0 || epochs_rc < 0)
		return rc < 0 ? rc : epochs_rc;
	return partition_restart_after_remote(p, s->end_offset, snapshot, epochs, err);
}

void restore_step(struct remote_partition *rp, struct partition *p)
{
	struct remote_segment *s;
	struct err err = {0};
	int rc;

	if (!p || !p->follow || p->follow->state != FOLLOW_AWAITS_REMOTE ||
	    !backoff_is_over(&rp->restore_backoff, rp->remote))
		return;
	s = restore_choose(rp, p);
	rc = s ? restore_from(rp, p, s, &err)
	       : err_set(&err, E_NOT_FOUND, "no remote segment reaches offset %" PRId64,
			 p->follow->leader_local_start_offset);
	if (rc == E_AGAIN)
		return;
	remote_count(rp, REMOTE_RESTORE_REQUESTS, 1);
	if (s) /* after a permanent failure too: a later segment does as well */
		s->was_restored = rc != E_UNREACHABLE;
	if (s && rc == 0) {
		say_info("%s-%d: replicating from offset %" PRId64
			 ", the earlier records are remote",
			 rp->topic, rp->key.index, s->end_offset);
		rp->restore_backoff = (struct backoff){0};
		rp->restore_repeats_until_ms = remote_now_ms(rp->remote) + REPEATED_MS;
		return;
	}
	say_warn("%s-%d: cannot start to replicate after the remote records: %s", rp->topic,
		 rp->key.index, err_message(&err));
	remote_count(rp, REMOTE_RESTORE_ERRORS, 1);
	backoff_fail(&rp->restore_backoff, rp->remote);
	if (s)
		return;
	for (size_t i = 0; i < rp->catalog.count; i++)
		rp->catalog.segments[i]->was_restored = false;
	partition_resume_fetching(p); /* its log start may have moved past them */
}
