/* Reads what a proposal's risks depend on: the state, the bounds of the logs, the offsets at which
 * a shorter retention would start them, and, only if records would be deleted, the groups.
 *
 * The first timeout ends the reading, because every later step would wait for the same broker. */
#include "cluster/proposal_int.h"

#include "base/clock.h"
#include "client/admin/admin.h"
#include "client/admin/admin_group.h"
#include "client/metadata_reuse.h"
#include "cluster/hidden_topics.h"
#include "cluster/quorum.h"
#include "output/advice.h"

#include <inttypes.h>
#include <stdlib.h>

struct check {
	struct arena *arena;
	struct client *client;
	struct cluster_state before, after; /* with the same topics and partitions */
	struct risks *risks;
	bool needs_sizes, needs_default_retention;
};

static unsigned change_needs(const struct proposed *change)
{
	switch (change->kind) {
	case PROPOSE_REPLICAS: return STATE_CONFIGS | STATE_PLACEMENT | STATE_SIZES;
	case PROPOSE_PARTITION_COUNT:
	case PROPOSE_DELETE_RECORDS: return STATE_OFFSETS;
	case PROPOSE_UNCLEAN_ELECTION: return 0;
	case PROPOSE_UNREGISTER:
	case PROPOSE_STOP: return STATE_CONFIGS;
	default: assert(change->kind == PROPOSE_CONFIG);
	}
	switch (topic_key_of(change->name)) {
	case TOPIC_MIN_ISR: return STATE_CONFIGS | STATE_PLACEMENT;
	case TOPIC_RETENTION_MS:
		if (str_is_null(change->value))
			return STATE_CONFIGS | STATE_OFFSETS | STATE_DEFAULT_RETENTION;
		return STATE_CONFIGS | STATE_OFFSETS;
	default: return STATE_CONFIGS | STATE_OFFSETS | STATE_SIZES;
	}
}

/* The distinct topics of the changes; NULL if one concerns all. */
static struct str *proposal_topics(const struct proposal *p, size_t *count)
{
	struct str *names = arena_array(p->arena, p->count, sizeof(*names));

	*count = 0;
	for (size_t i = 0; i < p->count; i++) {
		names[i] = p->changes[i].topic;
		if (str_is_null(names[i]))
			return NULL;
	}
	*count = names_sort_unique(names, p->count);
	return names;
}

/* ---- Retention ------------------------------------------------------------------------------- */

static bool retention_lowers(const struct cluster_topic *before, const struct cluster_topic *after,
			     enum topic_key key)
{
	return retention_limit(after, key) < retention_limit(before, key);
}

/* No request finds an offset by size, so this assumes records of equal size. */
static void retention_apply_bytes(struct cluster_topic *t, int64_t limit_bytes)
{
	for (int32_t i = 0; i < t->partition_count; i++) {
		struct cluster_partition *p = &t->partitions[i];
		double record_count = (double)(p->end_offset - p->start_offset);

		if (p->bytes > limit_bytes)
			p->start_offset =
				p->end_offset -
				(int64_t)(record_count * (double)limit_bytes / (double)p->bytes);
	}
}

/* Advances the start offsets in c->after past the records that a lowered limit no longer covers.
 * Brokers delete whole segments, so some of those may remain for a while. */
static int check_apply_retention(struct check *c, struct err *err)
{
	struct position *lookups = arena_array(
		c->arena, cluster_state_partition_count(&c->after) + 1, sizeof(*lookups));
	size_t count = 0;
	int64_t now_ms = clock_wall_ms();

	for (int32_t i = 0; i < c->after.topic_count; i++) {
		const struct cluster_topic *was = &c->before.topics[i];
		struct cluster_topic *t = &c->after.topics[i];
		int64_t limit_bytes = retention_limit(t, TOPIC_RETENTION_BYTES);
		int64_t limit_ms = retention_limit(t, TOPIC_RETENTION_MS);
		bool lowers_bytes = retention_lowers(was, t, TOPIC_RETENTION_BYTES);
		bool lowers_ms = retention_lowers(was, t, TOPIC_RETENTION_MS);

		c->needs_sizes |= lowers_bytes;
		c->needs_default_retention |= was->configs[TOPIC_RETENTION_MS].value &&
					      !t->configs[TOPIC_RETENTION_MS].value;
		if (lowers_bytes)
			retention_apply_bytes(t, limit_bytes);
		if (lowers_ms && limit_ms < now_ms)
			count += cluster_topic_positions(t, now_ms - limit_ms, lookups + count);
		for (int32_t n = 0; (lowers_bytes || lowers_ms) && n < t->partition_count; n++) {
			if (!partition_state_is_offline(&t->partitions[n].state))
				continue;
			c->risks->has_outage = true;
			tally_add(&c->risks->of[RISK_UNCHECKED], c->arena, "%.*s-%d has no leader",
				  STR(t->name), t->partitions[n].index);
		}
	}

	int rc = cluster_state_list_offsets(&c->before, c->client, lookups, count, err);

	for (size_t i = 0; i < count; i++) {
		struct cluster_partition *p = cluster_topic_partition(
			cluster_state_topic(&c->after, lookups[i].topic), lookups[i].partition);
		int64_t offset = lookups[i].offset;

		if (lookups[i].error || p->end_offset < 0)
			continue;
		/* Without an offset, every record is older. */
		p->start_offset = MAX(p->start_offset, offset < 0 ? p->end_offset : offset);
	}
	return rc;
}

/* ---- Groups ---------------------------------------------------------------------------------- */

/* The records of a topic that would be deleted before the group (NULL: a new one) has read them.
 * As for a lag, a partition without a commit is unread from its start. */
static int64_t unread_count(const struct check *c, const struct cluster_topic *t,
			    const struct group_view *group)
{
	const struct cluster_topic *after = &c->after.topics[t - c->before.topics];
	int64_t count = 0;

	for (int32_t i = 0; i < t->partition_count; i++) {
		const struct position *commit =
			group ? group_view_offset(group, t->name, t->partitions[i].index) : NULL;
		int64_t next_offset = t->partitions[i].start_offset;
		int64_t share_lag = commit ? group_view_share_lag(group, commit) : -1;
		int64_t deleted;

		if (commit && commit->error) {
			tally_add(&c->risks->of[RISK_UNCHECKED], c->arena,
				  "group %.*s in %.*s-%d: %s", STR(group->id), STR(t->name),
				  commit->partition, kafka_error_text(commit->error));
			continue;
		}
		if (commit)
			next_offset = MAX(next_offset, commit->offset);
		deleted = MAX(after->partitions[i].start_offset - next_offset, (int64_t)0);
		/* A share group can have acknowledged records beyond its start offset. Apache's
		 * broker reports the start offset from before the last acknowledgement. */
		count += share_lag >= 0 ? MIN(deleted, share_lag) : deleted;
	}
	return count;
}

static void check_group(const struct check *c, const struct group_view *group, struct tally *unread)
{
	struct str *names;
	size_t name_count = group_view_input_topics(group, c->arena, &names);

	for (size_t i = 0; i < name_count; i++) {
		const struct cluster_topic *t = cluster_state_topic(&c->before, names[i]);
		int64_t count = t ? unread_count(c, t, group) : 0;

		if (count > 0)
			tally_add(unread, c->arena, "about %" PRId64 " in %.*s for group %.*s",
				  count, STR(t->name), STR(group->id));
	}
}

static int check_unread(struct check *c, struct tally *unread, struct err *err)
{
	bool deletes = false;
	int rc = check_apply_retention(c, err);

	for (int32_t i = 0; i < c->before.topic_count; i++) {
		const struct cluster_topic *was = &c->before.topics[i], *t = &c->after.topics[i];
		int64_t count = unread_count(c, was, NULL);

		deletes |= count > 0;
		if (count > 0 && (retention_lowers(was, t, TOPIC_RETENTION_MS) ||
				  retention_lowers(was, t, TOPIC_RETENTION_BYTES)))
			tally_add(&c->risks->of[RISK_RETENTION], c->arena,
				  "about %" PRId64 " in %.*s", count, STR(t->name));
	}
	if (rc < 0 || !deletes)
		return rc;
	rc = cluster_state_read(&c->before, c->client, STATE_GROUPS, err);
	for (size_t i = 0; i < c->before.group_count; i++)
		check_group(c, &c->before.groups[i], unread);
	return rc;
}

/* ---- What could not be checked --------------------------------------------------------------- */

/* A topic that has been deleted meanwhile is at no risk. */
static void check_fact(struct check *c, const struct fact *fact, bool is_needed)
{
	if (!fact_is_missing(fact) || fact->why.kafka_error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return;
	if (!is_needed && fact->status != FACT_UNREACHABLE)
		return;
	c->risks->has_outage |= fact->status == FACT_UNREACHABLE;
	tally_add(&c->risks->of[RISK_UNCHECKED], c->arena, "%s", err_message(&fact->why));
}

static int check_completeness(struct check *c, const struct proposal *p, bool concerns_all,
			      struct err *err)
{
	const struct cluster_state *s = &c->before;
	struct hidden_topics hidden = {.arena = c->arena};
	int rc = 0;

	check_fact(c, &s->facts.configs, true);
	check_fact(c, &s->facts.default_retention, c->needs_default_retention);
	check_fact(c, &s->facts.sizes, c->needs_sizes);
	check_fact(c, &s->facts.fenced, false); /* only Kafka 4.0 and later report them */
	check_fact(c, &s->facts.moves, true);
	check_fact(c, &s->facts.offsets, true);
	check_fact(c, &s->facts.groups, true);
	if (concerns_all && !s->has_outage)
		rc = hidden_search(&hidden, c->client, err);
	else
		hidden_take(&hidden, s->metadata);
	if (hidden.count > 0)
		tally_add(&c->risks->of[RISK_UNCHECKED], c->arena, "not authorized to describe %s",
			  hidden_text(&hidden));
	if (hidden.count > 0 && p->changes[0].kind == PROPOSE_UNREGISTER)
		tally_add(&c->risks->of[RISK_UNREGISTERED], c->arena,
			  "perhaps some of those that ACLs hide");
	check_fact(c, &hidden.search, true);
	return rc;
}

/* ---- The checks ------------------------------------------------------------------------------ */

static bool bootstraps_from_controllers(struct client *client)
{
	return client_config_is_set(client_config_of(client), CC_BOOTSTRAP_CONTROLLERS);
}

static int check_topics(const struct proposal *p, struct client *client, struct risks *out,
			struct err *err)
{
	struct check c = {p->arena, client, .risks = out};
	struct metadata_response *metadata;
	unsigned needs = 0;
	size_t name_count;

	/* Controllers serve no topic metadata. */
	if (p->count == 0 || bootstraps_from_controllers(client))
		return 0;
	for (size_t i = 0; i < p->count; i++) {
		needs |= change_needs(&p->changes[i]);
		c.needs_sizes |= p->changes[i].kind == PROPOSE_REPLICAS;
	}

	const struct str *names = proposal_topics(p, &name_count);
	int rc = 0;

	if (names && p->metadata)
		metadata = metadata_index_select(p->metadata, names, name_count);
	else
		rc = admin_metadata(client, names, name_count, p->arena, &metadata, err);
	if (rc < 0)
		return rc;
	if (needs & STATE_OFFSETS)
		client_reuse_metadata(client, metadata);
	c.before = cluster_state_of(p->arena, metadata);
	rc = cluster_state_read(&c.before, client, needs, err);
	c.after = proposal_compare(p, &c.before, out);
	if (rc == 0)
		rc = proposal_judge_owners(p, &c.before, client, out, err);
	if (rc == 0 && (needs & STATE_OFFSETS) && !c.before.has_outage)
		rc = check_unread(&c, &out->of[RISK_UNREAD], err);
	return rc < 0 ? rc : check_completeness(&c, p, !names, err);
}

/* The remaining voters must commit the removal, and everything after it (KIP-853). */
static void check_majority(struct check *c, const struct describe_quorum_response_partition_data *q,
			   const struct proposed *change)
{
	int32_t removed_id = (int32_t)change->number;
	struct tally overdue = {0};
	int32_t left = 0;

	for (int32_t i = 0; i < q->current_voters_count; i++) {
		const struct describe_quorum_response_replica_state *v = &q->current_voters[i];

		if (v->replica_id == removed_id)
			continue;
		left++;
		if (quorum_voter_is_overdue(q, v))
			tally_add(&overdue, c->arena, "%d", v->replica_id);
	}
	if (left == q->current_voters_count) {
		tally_add(&c->risks->of[RISK_NOT_VOTER], c->arena, "%d", removed_id);
		c->risks->advice[RISK_NOT_VOTER] =
			advice_new(c->arena, "quorum describe --replication");
	} else if (left - (int32_t)overdue.count <= left / 2) {
		c->risks->of[RISK_QUORUM] = overdue;
	} else if (change->stops_first && left - (int32_t)overdue.count <= (left + 1) / 2) {
		tally_add(&c->risks->of[RISK_QUORUM_STOP], c->arena, "%d", removed_id);
	}
}

static int check_voter(struct check *c, const struct proposed *change, struct err *err)
{
	struct call call = {
		.target = bootstraps_from_controllers(c->client) ? TO_CONTROLLER : TO_ANY,
		.api_key = API_DESCRIBE_QUORUM,
		.request = quorum_request(c->arena),
		.timeout_ms = PROPOSAL_TIMEOUT_MS,
	};
	struct fact fact = {0};
	int rc = client_call_all(c->client, &call, 1, err);
	const struct describe_quorum_response *r = rc == 0 ? fact_response(&fact, &call) : NULL;

	if (r && quorum_has_leader(r))
		check_majority(c, r->topics->partitions, change);
	else if (r)
		tally_add(&c->risks->of[RISK_UNCHECKED], c->arena, "the quorum reports no leader");
	check_fact(c, &fact, true);
	call_fini(&call);
	/* The guard may need the metadata to recognize a protected cluster. */
	if (c->risks->of[RISK_QUORUM].count > 0)
		rc = client_refresh_wait(c->client, err);
	return rc;
}

/* The types of groups whose protocol the downgrades turn off. */
static unsigned disabled_group_types(const struct proposal *p)
{
	static const char *const feature_of[GROUP_TYPE_COUNT] = {
		[GROUP_CONSUMER] = "group.version",
		[GROUP_SHARE] = "share.version",
		[GROUP_STREAMS] = "streams.version",
	};
	unsigned types = 0;

	for (const struct proposed *c = p->changes; c < p->changes + p->count; c++)
		for (unsigned type = GROUP_CONSUMER; type < GROUP_TYPE_COUNT; type++)
			if (c->kind == PROPOSE_DOWNGRADE && c->number == 0 &&
			    str_is(c->name, feature_of[type]))
				types |= 1U << type;
	return types;
}

static int check_features(struct check *c, unsigned types, struct err *err)
{
	struct group_listing listing;
	struct fact fact = {0};

	/* Controllers list no groups. */
	if (types == 0 || bootstraps_from_controllers(c->client))
		return 0;

	int rc = admin_groups_list(c->client, true, c->arena, &listing, err);

	if (rc < 0)
		return rc;
	qsort(listing.groups, listing.count, sizeof(*listing.groups), str_order);
	for (const struct group_view *g = listing.groups; g < listing.groups + listing.count; g++)
		if ((types & 1U << g->type) && !str_is(g->state, "Empty"))
			tally_add(&c->risks->of[RISK_FEATURE], c->arena, "%.*s", STR(g->id));
	for (size_t i = 0; i < listing.failure_count; i++)
		fact_add(&fact, &listing.failures[i]);
	check_fact(c, &fact, true);
	return 0;
}

int proposal_check(const struct proposal *p, struct client *client, struct risks *out,
		   struct err *err)
{
	struct check c = {p->arena, client, .risks = out};
	struct proposal of_topics = {.arena = p->arena, .metadata = p->metadata};
	struct str user = STR_NULL;
	struct fact access = {0}, nodes = {0};

	*out = (struct risks){0};
	for (size_t i = 0; i < p->count; i++)
		if (p->changes[i].kind < PROPOSE_OVERRIDE)
			proposal_add(&of_topics, p->changes[i]);

	int rc = check_topics(&of_topics, client, out, err);

	for (size_t i = 0; rc == 0 && i < p->count; i++) {
		const struct proposed *change = &p->changes[i];

		switch (change->kind) {
		case PROPOSE_NEW_TOPIC: proposal_judge_new_topic(change, p->arena, out); break;
		case PROPOSE_ADD_ACL: proposal_judge_acl(change->acl, p->arena, out); break;
		case PROPOSE_SET_CREDENTIAL:
		case PROPOSE_DELETE_CREDENTIAL:
			rc = proposal_judge_credential(change, client, p->arena, out, err);
			if (rc == 0 && (str_is_null(user) || !str_eq(user, change->owner)))
				rc = proposal_judge_user(p, change->owner, client, out, &access,
							 err);
			user = change->owner;
			break;
		case PROPOSE_REMOVE_VOTER: rc = check_voter(&c, change, err); break;
		default: break;
		}
	}
	if (rc == 0)
		rc = check_features(&c, disabled_group_types(p), err);
	if (rc == 0)
		rc = proposal_judge_lockout(p, client, out, &nodes, err);
	check_fact(&c, &nodes, false);

	bool has_outage = out->has_outage;

	/* A cluster without an authorizer refuses to list ACLs. */
	check_fact(&c, &access, false);
	/* The risks of that check are no reason to ask, so neither is its failure. */
	out->has_outage = has_outage;
	if (rc == 0)
		rc = proposal_judge_overrides(p, out->has_outage ? NULL : client, out, NULL, err);
	return rc;
}
