#include "raft/raft.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "raft/raft_int.h"

#define SAY_PLACE "broker/raft"
#define SHORTAGE_RETRY_US ((int64_t)250 * 1000)

static struct str keep(struct raft *r, struct str s)
{
	return str_dup(&r->fixed, s);
}

void raft_static_voters(struct raft *r)
{
	struct voters_record record;

	WIRE_INIT(voters_record, &record);
	record.voters_count = (int32_t)r->options.voter_count;
	record.voters = WIRE_ARRAY(&r->fixed, voters_record_voter, r->options.voter_count);
	for (size_t i = 0; i < r->options.voter_count; i++) {
		const struct quorum_voter *from = &r->options.voters[i];
		struct voters_record_endpoint *e = WIRE_ARRAY(&r->fixed, voters_record_endpoint, 1);

		e->name = r->listener;
		e->host = keep(r, str_of(from->host));
		e->port = (uint16_t)from->port;
		record.voters[i].voter_id = from->id;
		record.voters[i].endpoints = e;
		record.voters[i].endpoints_count = 1;
	}
	raft_set_voters(r, &record, -1);
}

/* Who to ask for the leader: the option's addresses, or else the static voters. */
static void keep_bootstrap(struct raft *r)
{
	size_t count = r->options.bootstrap_count;

	r->bootstrap = arena_zalloc(&r->fixed, (count + r->peer_count + 1) * sizeof(*r->bootstrap));
	for (size_t i = 0; i < count; i++)
		r->bootstrap[i] = (struct raft_link){
			.node_id = -1,
			.host = keep(r, r->options.bootstrap[i].host),
			.port = r->options.bootstrap[i].port,
		};
	for (size_t i = 0; count == 0 && i < r->peer_count; i++) {
		r->bootstrap[i] = r->peers[i].link;
		r->bootstrap[i].host = keep(r, r->peers[i].link.host);
	}
	r->bootstrap_count = count ? count : r->peer_count;
}

int32_t raft_last_epoch(const struct raft *r)
{
	int32_t epoch = log_latest_epoch(r->log);
	struct snapshot_id id = raft_latest_snapshot(r);

	if (epoch >= 0)
		return epoch;
	return id.end_offset == log_end_offset(r->log) ? id.epoch : 0;
}

int64_t raft_now_us(const struct raft *r)
{
	return env_mono_us(r->options.env);
}

/* The role to begin with, by what the node knew when it ended. Nobody votes twice in an epoch, and
 * a leader does not lead the same epoch again: its last offsets may be others now. */
static int raft_first_role(struct raft *r, struct err *err)
{
	struct quorum_state state = r->state;
	struct str host;
	uint16_t port;

	if (state.leader_epoch < raft_last_epoch(r)) {
		r->state = (struct quorum_state){
			.leader_epoch = raft_last_epoch(r), .leader_id = -1, .voted_id = -1};
	} else if (state.leader_id == r->options.node_id && FAULT(leader_again)) {
		r->role = RAFT_LEADER;
		r->epoch_start = log_end_offset(r->log);
	} else if (state.leader_id == r->options.node_id) {
		r->role = RAFT_RESIGNED;
	} else if (state.leader_id >= 0 && raft_voter_address(r, state.leader_id, &host, &port)) {
		int32_t leader_id = state.leader_id;

		r->state.leader_id = -1;
		return raft_learn(r, state.leader_epoch, leader_id, host, port, err);
	}
	/* after a vote for itself it may stand again only in another epoch */
	raft_start_waiting(r);
	return 0;
}

/* Whether the newest snapshot is corrupt, but the log and an older snapshot have all of it. */
static bool raft_can_drop_snapshot(const struct raft *r)
{
	const struct snapshot_list *list = &r->snapshots;
	int64_t older_end = list->count > 1 ? list->items[list->count - 2].id.end_offset : 0;
	struct snapshot_contents contents;
	struct err err = {0};
	struct arena arena;

	if (!r->log || raft_latest_snapshot(r).end_offset <= 0 ||
	    log_start_offset(r->log) > older_end || log_damaged_offset(r->log) >= 0)
		return false;
	char *path = raft_snapshot_path(r, raft_latest_snapshot(r));

	arena_init(&arena);
	int rc = snapshot_read(r->options.env, path, &arena, &contents, NULL, NULL, &err);

	arena_fini(&arena);
	free(path);
	return rc == E_CORRUPT;
}

/* Adds the next step to the error about a corrupt file of the log's directory. */
static int raft_advise(const struct raft *r, int rc, struct err *err)
{
	if (!err)
		return rc;
	const struct err cause = *err;

	if (raft_can_drop_snapshot(r))
		return err_set(err, rc,
			       "%s (remove this snapshot and start the node: the log still has its "
			       "records)",
			       err_message(&cause));
	if (r->options.endpoint_count == 0)
		return err_set(err, rc,
			       "%s (move %s out of its log directory and start the node, which "
			       "then fetches the metadata again)",
			       err_message(&cause), r->dir);
	return err_set(err, rc,
		       "%s (if other voters are a majority, move %s and meta.properties out of "
		       "their log directory and replace this voter with kavka storage format "
		       "--ignore-formatted, adding --no-initial-controllers in a dynamic quorum; "
		       "otherwise restore a backup, or run kavka storage recover-quorum, which "
		       "keeps what is readable; see \"Corrupt metadata\" in man kavka-storage)",
		       err_message(&cause), r->dir);
}

static int raft_load(struct raft *r, struct err *err)
{
	struct err cause = {0};
	int state_rc = quorum_state_read(r->options.env, r->state_path, &r->state, &cause);
	/* The remedy for a corrupt quorum-state depends on the voters, which are in the log. */
	int rc = raft_snapshots_load(r, err);

	if (rc == 0)
		rc = raft_log_open(r, err);
	if (rc == 0 && state_rc == E_MALFORMED && raft_is_alone(r))
		return err_set(err, state_rc,
			       "%s (remove this file and start the node: it is the only voter, and "
			       "its metadata is intact)",
			       err_message(&cause));
	if (rc == 0 && state_rc < 0)
		rc = err_set(err, state_rc, "%s", err_message(&cause));
	return rc == E_CORRUPT || rc == E_MALFORMED ? raft_advise(r, rc, err) : rc;
}

int raft_open(struct raft **out, const struct raft_options *options, struct err *err)
{
	struct raft *r = xcalloc(1, sizeof(*r));
	int rc;

	r->options = *options;
	arena_init(&r->fixed);
	arena_init(&r->voters_arena);
	arena_init(&r->old_voters_arena);
	arena_init(&r->leader_arena);
	arena_init(&r->scratch);
	arena_init(&r->told_arena);
	list_init(&r->parked);
	list_init(&r->deferred);
	r->download = (struct raft_download){.id = SNAPSHOT_NONE, .fd = -1};
	r->leader.node_id = -1;
	r->dir = xasprintf("%s/" METADATA_TOPIC "-0", options->metadata_dir);
	r->state_path = xasprintf("%s/" QUORUM_STATE_FILE, r->dir);
	r->listener = keep(r, options->listener);
	raft_know_self(r);
	r->cluster_id = keep(r, options->cluster_id);
	r->role = RAFT_UNATTACHED;
	r->state = QUORUM_STATE_NONE;
	r->high_watermark = r->leader_high_watermark = -1;
	r->epoch_start = -1;
	r->deadline_us = r->drain_us = r->retry_us = r->stalled_us = INT64_MAX;
	r->led_us = raft_now_us(r);
	r->leaderless_told_us = INT64_MIN / 2;
	raft_static_voters(r);
	keep_bootstrap(r);
	r->pool = log_pool_new(options->env, NULL);
	rc = raft_check_refusal(r, err);
	if (rc == 0)
		rc = raft_fence_load(r, err);
	if (rc == 0)
		rc = raft_load(r, err);
	if (rc < 0) {
		raft_close(r);
		return err_add(err, rc, "metadata log");
	}
	rc = raft_first_role(r, err);
	if (rc < 0) {
		raft_close(r);
		return err_add(err, rc, "metadata log");
	}
	*out = r;
	return 0;
}

void raft_close(struct raft *r)
{
	struct err err;

	if (!r)
		return;
	if (r->flush) {
		r->flush->raft = NULL;
		if (!r->flush->is_running) {
			if (r->flush->fd >= 0)
				r->flush->env->ops->close(r->flush->env, r->flush->fd);
			free(r->flush);
		}
	}
	/* after a failed fsync there must be no other one */
	if (r->log && r->failed < 0)
		log_abandon(r->log);
	else if (r->log && log_close(r->log, &err) < 0)
		raft_fail(r, err.code, &err);
	log_pool_free(r->pool);
	raft_download_drop(r);
	raft_drop_observers(r);
	if (r->change.api)
		arena_fini(&r->change.arena);
	free(r->peers);
	free(r->snapshots.items);
	free(r->lineage.epochs);
	free(r->dir);
	free(r->state_path);
	arena_fini(&r->fixed);
	arena_fini(&r->voters_arena);
	arena_fini(&r->old_voters_arena);
	arena_fini(&r->leader_arena);
	arena_fini(&r->scratch);
	arena_fini(&r->told_arena);
	free(r);
}

int raft_fail(struct raft *r, int rc, struct err *err)
{
	/* E_OFFLINE only follows from the failure that the log has reported. */
	if (r->failed < 0 && (!log_is_shortage(r->failed) || rc == E_OFFLINE))
		return rc;
	r->failed = rc;
	err_set(&r->failure, rc, "%s", err_message(err));
	if (log_is_shortage(rc))
		raft_retry_later(r, err);
	return rc;
}

int raft_error(struct raft *r, int rc, struct err *err)
{
	if (!log_is_shortage(rc))
		return raft_fail(r, rc, err);
	raft_retry_later(r, err);
	return rc;
}

void raft_retry_later(struct raft *r, const struct err *err)
{
	if (r->retry_us == INT64_MAX) {
		say_warn("metadata log: %s; retrying", err_message(err));
		r->retry_us = raft_now_us(r) + SHORTAGE_RETRY_US;
	}
	r->leader.ready_us = MAX(r->leader.ready_us, r->retry_us);
	if (r->role != RAFT_LEADER)
		r->stalled_us = MIN(r->stalled_us, raft_now_us(r));
}

int raft_failed(const struct raft *r, struct err *err)
{
	if (r->failed < 0)
		err_set(err, r->failed, "%s", r->failure.text);
	return r->failed;
}

/* ---- Events ---------------------------------------------------------------------------------- */

void raft_settle(struct raft *r)
{
	struct err err;
	int rc;

	if (r->failed < 0)
		return;
	if (raft_awaits_sync(r)) {
		if (!log_is_syncing(r->log)) { /* log_tick() tries again */
			err_set(&err, LOG_SYNCING, "%s cannot be synced", r->dir);
			raft_retry_later(r, &err);
		}
		return;
	}
	rc = raft_step_change(r, &err);
	if (rc < 0) {
		raft_fail(r, rc, &err);
		return;
	}
	if (r->role == RAFT_PROSPECTIVE || r->role == RAFT_CANDIDATE)
		raft_ask_votes(r);
	raft_announce(r);
	raft_follow(r);
	if (!list_empty(&r->parked))
		raft_serve_parked(r);
	arena_reset(&r->scratch);
}

/* Ends a suspension when its retry is due. A leader's log may hold other records afterwards than it
 * believes, so its epoch ends. */
static void raft_resume(struct raft *r)
{
	struct err err = {0};
	int rc = raft_resign(r, &err);

	if (rc < 0 || raft_now_us(r) < r->retry_us)
		return;
	r->retry_us = INT64_MAX;
	/* A flush under way may yet find that the disk has failed. */
	if (log_is_busy(r->log) || (r->flush && r->flush->is_running)) {
		raft_retry_later(r, &r->failure);
		return;
	}
	r->failed = 0;
	raft_download_drop(r);
	rc = raft_log_open(r, &err);
	if (rc == 0) /* the previous log may have gone before it wrote the file */
		rc = raft_persist(r, &r->state, &err);
	if (rc < 0)
		raft_fail(r, rc, &err);
	else
		say_info("the metadata log is open again");
}

int raft_tick(struct raft *r, struct err *err)
{
	int rc;

	if (log_is_shortage(r->failed))
		raft_resume(r);
	if (r->failed < 0)
		return raft_failed(r, err);
	if (raft_now_us(r) >= r->drain_us)
		r->drain_us = INT64_MAX;
	if (raft_now_us(r) >= r->retry_us)
		r->retry_us = INT64_MAX;
	raft_checkpoint(r);
	rc = r->failed < 0 ? 0 : raft_run_timers(r, err);
	if (rc < 0) {
		raft_error(r, rc, err);
		r->deadline_us = MIN(r->deadline_us, r->retry_us);
	}
	if (r->failed < 0)
		return raft_failed(r, err);
	raft_receive_deferred(r);
	raft_fence(r);
	raft_settle(r);
	raft_watch(r);
	raft_committed_update(r);
	log_tick(r->log);
	log_pool_tick(r->pool);
	return raft_failed(r, err);
}

int64_t raft_deadline_us(const struct raft *r)
{
	int64_t deadline_us = MIN(r->deadline_us, raft_links_deadline_us(r));

	if (log_is_shortage(r->failed))
		return r->retry_us;
	deadline_us = MIN(deadline_us, MIN(r->drain_us, r->watch_us));
	deadline_us = MIN(deadline_us, MIN(r->retry_us, r->fence_us));
	if (raft_awaits_sync(r))
		return deadline_us;
	for (const struct list_node *n = r->parked.next; n != &r->parked; n = n->next)
		deadline_us =
			MIN(deadline_us, CONTAINER_OF(n, struct raft_inbound, node)->deadline_us);
	return deadline_us;
}

void raft_receive(struct raft *r, struct raft_inbound *in)
{
	struct err err = {0};
	int rc = 0;

	in->node = (struct list_node){0};
	if (r->failed < 0) {
		raft_refuse(r, in, KERR_BROKER_NOT_AVAILABLE, true);
		return;
	}
	if (raft_awaits_sync(r)) {
		raft_defer(r, in);
		return;
	}
	switch (in->api) {
	case API_VOTE: rc = raft_on_vote(r, in, &err); break;
	case API_BEGIN_QUORUM_EPOCH: rc = raft_on_begin(r, in, &err); break;
	case API_END_QUORUM_EPOCH: rc = raft_on_end(r, in, &err); break;
	case API_FETCH: raft_on_fetch(r, in); break;
	case API_FETCH_SNAPSHOT: raft_on_fetch_snapshot(r, in); break;
	case API_ADD_RAFT_VOTER: raft_on_add_voter(r, in); break;
	case API_UPDATE_RAFT_VOTER: raft_on_update_voter(r, in); break;
	default:
		assert(in->api == API_REMOVE_RAFT_VOTER);
		raft_on_remove_voter(r, in);
		break;
	}
	if (rc < 0) {
		/* what it would have said is not on the disk */
		raft_error(r, rc, &err);
		raft_refuse(r, in, KERR_BROKER_NOT_AVAILABLE, true);
	}
	raft_settle(r);
}

bool raft_awaits_sync(const struct raft *r)
{
	return log_awaits_sync(r->log) && !FAULT(promise_before_sync);
}

/* A shortage may last: then the sender had better try another node. */
static bool raft_may_defer(const struct raft *r)
{
	return r->failed == 0 && raft_awaits_sync(r) && log_is_syncing(r->log);
}

void raft_defer(struct raft *r, struct raft_inbound *in)
{
	if (raft_may_defer(r))
		list_push_back(&r->deferred, &in->node);
	else
		raft_refuse(r, in, KERR_BROKER_NOT_AVAILABLE, true);
}

void raft_receive_deferred(struct raft *r)
{
	struct list_node *node;

	while (!raft_may_defer(r) && (node = list_pop_front(&r->deferred)))
		raft_receive(r, LIST_ENTRY(node, struct raft_inbound, node));
}

static int raft_answered(struct raft *r, struct raft_link *link, const void *response,
			 struct err *err)
{
	const struct add_raft_voter_response *add;
	const struct remove_raft_voter_response *removed;

	switch (link->api) {
	case API_VOTE: return raft_on_vote_response(r, link, response, err);
	case API_BEGIN_QUORUM_EPOCH: return raft_on_begin_response(r, response, link, err);
	case API_END_QUORUM_EPOCH: return raft_on_end_response(r, response, link, err);
	case API_FETCH: return raft_on_fetch_response(r, link, response, err);
	case API_API_VERSIONS: return raft_on_probe(r, response, err);
	case API_UPDATE_RAFT_VOTER: raft_on_update_response(r, response); return 0;
	case API_ADD_RAFT_VOTER:
		add = response;
		raft_on_join_response(r, link->api, (enum kafka_error)add->error_code,
				      add->error_message);
		return 0;
	case API_REMOVE_RAFT_VOTER:
		removed = response;
		raft_on_join_response(r, link->api, (enum kafka_error)removed->error_code,
				      removed->error_message);
		return 0;
	default:
		assert(link->api == API_FETCH_SNAPSHOT);
		return raft_on_fetch_snapshot_response(r, link, response, err);
	}
}

void raft_responded(struct raft *r, uint64_t id, const void *response, int rc)
{
	struct raft_link *link = raft_link_of(r, id);
	struct err err = {0};

	if (!link || r->failed < 0)
		return;
	link->request_id = 0;
	link->ready_us = 0;
	if (response) {
		raft_heard(r, link);
		rc = raft_answered(r, link, response, &err);
	} else {
		raft_link_back_off(r, link);
		/* until it answers again this node does not vouch for it */
		if (link == &r->leader && rc == E_CLOSED)
			r->has_fetched = false;
		if (link->api == API_UPDATE_RAFT_VOTER && rc == E_UNSUPPORTED)
			raft_on_update_response(r, NULL);
		/* a voter of an older release does not know the question */
		if (link->api == API_VOTE && r->role == RAFT_PROSPECTIVE && rc == E_UNSUPPORTED)
			rc = raft_become_candidate(r, &err);
		else
			rc = link == &r->change.probe ? raft_on_probe(r, NULL, &err) : 0;
	}
	if (rc < 0)
		raft_error(r, rc, &err);
	raft_settle(r);
}

/* ---- Accessors ------------------------------------------------------------------------------- */

int raft_epoch(const struct raft *r)
{
	return r->state.leader_epoch;
}

enum raft_role raft_role(const struct raft *r)
{
	return r->role;
}

int32_t raft_leader_id(const struct raft *r)
{
	bool was_leader = r->role != RAFT_LEADER && r->state.leader_id == r->options.node_id;

	return was_leader ? -1 : r->state.leader_id;
}

int64_t raft_epoch_start(const struct raft *r)
{
	return r->epoch_start;
}

int64_t raft_quorum_high_watermark(const struct raft *r)
{
	return r->role == RAFT_LEADER ? r->high_watermark : r->leader_high_watermark;
}

bool raft_is_stalled(const struct raft *r)
{
	return r->stalled_us <= raft_now_us(r) - r->options.fetch_timeout_ms * 1000;
}

int64_t raft_high_watermark(const struct raft *r)
{
	return r->high_watermark;
}

int64_t raft_log_start(const struct raft *r)
{
	return log_start_offset(r->log);
}

int64_t raft_log_end(const struct raft *r)
{
	return log_end_offset(r->log);
}

int16_t raft_kraft_version(const struct raft *r)
{
	return r->kraft_version;
}

const struct voters_record *raft_voters(const struct raft *r)
{
	return r->voters;
}

const struct voters_record *raft_voters_at(const struct raft *r, int64_t end_offset)
{
	return r->voters_offset < end_offset || !r->old_voters ? r->voters : r->old_voters;
}

const char *raft_dir(const struct raft *r)
{
	return r->dir;
}
