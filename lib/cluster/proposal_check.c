/* Reads what a proposal's risks depend on: the state, the bounds of the logs, the offsets at which
 * a shorter retention would start them, and, only if records would be deleted, the groups.
 *
 * The first timeout ends the reading, because every later step would wait for the same broker. */
#include "cluster/proposal.h"

#include "base/clock.h"
#include "client/admin/admin.h"
#include "client/admin/admin_group.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Beyond enum cluster_state_part. */
#define NEEDS_BOUNDS 0x100

struct check {
	struct arena *arena;
	struct client *client;
	struct cluster_state before, after; /* with the same topics and partitions */
	struct tally *unchecked;
};

/* One ListOffsets lookup for each partition of some topics. */
struct lookups {
	struct position *positions;
	struct cluster_partition **partitions;
	size_t count;
};

static unsigned change_needs(const struct proposed *change)
{
	switch (change->kind) {
	case PROPOSE_REPLICAS: return STATE_CONFIGS | STATE_PLACEMENT | STATE_SIZES;
	case PROPOSE_PARTITION_COUNT:
	case PROPOSE_DELETE_RECORDS: return NEEDS_BOUNDS;
	case PROPOSE_UNCLEAN_ELECTION: return 0;
	case PROPOSE_UNREGISTER:
	case PROPOSE_STOP: return STATE_CONFIGS;
	case PROPOSE_CONFIG: break;
	}
	switch (topic_key_of(change->name)) {
	case TOPIC_MIN_ISR: return STATE_CONFIGS | STATE_PLACEMENT;
	case TOPIC_RETENTION_MS:
		if (str_is_null(change->value))
			return STATE_CONFIGS | NEEDS_BOUNDS | STATE_DEFAULT_RETENTION;
		return STATE_CONFIGS | NEEDS_BOUNDS;
	default: return STATE_CONFIGS | NEEDS_BOUNDS | STATE_SIZES;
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
	qsort(names, p->count, sizeof(*names), str_order);
	for (size_t i = 0; i < p->count; i++)
		if (i == 0 || !str_eq(names[*count - 1], names[i]))
			names[(*count)++] = names[i];
	return names;
}

/* Passes on a timeout. Any other failure, such as a denial, only shortens the check. */
static int outage_take(const struct err *failure, struct err *err)
{
	if (!failure || failure->code != E_TIMEOUT)
		return 0;
	*err = *failure;
	return E_TIMEOUT;
}

/* ---- Offsets --------------------------------------------------------------------------------- */

static struct lookups lookups_of(const struct cluster_state *s)
{
	size_t room = 1;

	for (int32_t i = 0; i < s->topic_count; i++)
		room += (size_t)s->topics[i].partition_count;
	return (struct lookups){
		.positions = arena_array(s->arena, room, sizeof(struct position)),
		.partitions = arena_array(s->arena, room, sizeof(struct cluster_partition *)),
	};
}

static void lookups_add(struct lookups *l, const struct cluster_topic *t, int64_t timestamp)
{
	for (int32_t i = 0; i < t->partition_count; i++) {
		struct cluster_partition *p = &t->partitions[i];

		if (partition_state_is_offline(&p->state))
			continue;
		l->partitions[l->count] = p;
		l->positions[l->count++] = (struct position){.topic = t->name,
							     .partition = p->index,
							     .offset = timestamp,
							     .leader_epoch = -1};
	}
}

static int check_list_offsets(struct check *c, struct position *positions, size_t count,
			      struct err *err)
{
	struct admin_batch batch;

	if (count == 0)
		return 0;
	admin_batch_init(&batch, c->client, true);

	int rc = admin_batch_offsets(&batch, positions, count, false, NULL, err);

	admin_batch_fini(&batch);
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (positions[i].error == KERR_BROKER_NOT_AVAILABLE)
			rc = err_set(err, E_TIMEOUT, "the leader of %.*s-%d does not respond",
				     STR(positions[i].topic), positions[i].partition);
	return rc;
}

static int check_read_bounds(struct check *c, struct err *err)
{
	struct lookups l = lookups_of(&c->before);

	for (int32_t i = 0; i < c->before.topic_count; i++)
		lookups_add(&l, &c->before.topics[i], OFFSET_END);

	struct position *starts = admin_log_bounds(c->arena, l.positions, l.count);
	const struct position *ends = starts + l.count;
	int rc = check_list_offsets(c, starts, 2 * l.count, err);

	for (size_t i = 0; rc == 0 && i < l.count; i++) {
		if (starts[i].offset < 0 || ends[i].offset < 0)
			continue;
		l.partitions[i]->start_offset = starts[i].offset;
		l.partitions[i]->end_offset = ends[i].offset;
	}
	return rc;
}

/* ---- Retention ------------------------------------------------------------------------------- */

/* INT64_MAX if the topic is not known to have that limit. */
static int64_t retention_limit(const struct cluster_topic *t, enum topic_key key)
{
	const char *policy = t->configs[TOPIC_CLEANUP_POLICY].value;
	int64_t limit = cluster_topic_number(t, key);

	return policy && strstr(policy, "delete") && limit >= 0 ? limit : INT64_MAX;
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
	struct lookups l = lookups_of(&c->after);
	int64_t now_ms = clock_wall_ms();

	for (int32_t i = 0; i < c->after.topic_count; i++) {
		const struct cluster_topic *was = &c->before.topics[i];
		struct cluster_topic *t = &c->after.topics[i];
		int64_t limit_bytes = retention_limit(t, TOPIC_RETENTION_BYTES);
		int64_t limit_ms = retention_limit(t, TOPIC_RETENTION_MS);
		bool lowers_bytes = limit_bytes < retention_limit(was, TOPIC_RETENTION_BYTES);
		bool lowers_ms = limit_ms < retention_limit(was, TOPIC_RETENTION_MS);

		if (lowers_bytes)
			retention_apply_bytes(t, limit_bytes);
		if (lowers_ms && limit_ms < now_ms)
			lookups_add(&l, t, now_ms - limit_ms);
		for (int32_t n = 0; (lowers_bytes || lowers_ms) && n < t->partition_count; n++)
			if (partition_state_is_offline(&t->partitions[n].state))
				tally_add(c->unchecked, c->arena, "%.*s-%d has no leader",
					  STR(t->name), t->partitions[n].index);
	}

	int rc = check_list_offsets(c, l.positions, l.count, err);

	for (size_t i = 0; rc == 0 && i < l.count; i++) {
		struct cluster_partition *p = l.partitions[i];
		int64_t offset = l.positions[i].offset;

		if (l.positions[i].error || p->end_offset < 0)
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

		if (commit && commit->error)
			continue;
		if (commit)
			next_offset = MAX(next_offset, commit->offset);
		count += MAX(after->partitions[i].start_offset - next_offset, (int64_t)0);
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
	const struct group_query query = {.with_offsets = true, .fails_fast = true};
	struct group_listing all;
	bool deletes = false;
	int rc = check_apply_retention(c, err);

	for (int32_t i = 0; i < c->before.topic_count; i++)
		deletes |= unread_count(c, &c->before.topics[i], NULL) > 0;
	if (rc < 0 || !deletes)
		return rc;
	rc = admin_groups_list(c->client, true, c->arena, &all, err);
	for (size_t i = 0; rc == 0 && i < all.failure_count; i++)
		rc = outage_take(&all.failures[i], err);
	if (rc < 0 || all.count == 0)
		return rc;
	qsort(all.groups, all.count, sizeof(*all.groups), str_order);
	rc = admin_groups_read(c->client, &query, all.groups, all.count, c->arena, err);
	for (size_t i = 0; rc == 0 && i < all.count; i++)
		check_group(c, &all.groups[i], unread);
	for (size_t i = 0; rc == 0 && i < all.count; i++)
		rc = outage_take(all.groups[i].error, err);
	return rc;
}

int proposal_check(const struct proposal *p, struct client *client, struct risks *out,
		   struct err *err)
{
	struct check c = {p->arena, client, .unchecked = &out->of[RISK_UNCHECKED]};
	struct metadata_response *metadata;
	struct err why = {0};
	unsigned needs = 0;
	size_t name_count;

	*out = (struct risks){0};
	if (p->count == 0)
		return 0;
	for (size_t i = 0; i < p->count; i++)
		needs |= change_needs(&p->changes[i]);

	const struct str *names = proposal_topics(p, &name_count);
	int rc = admin_metadata(client, names, name_count, p->arena, &metadata, err);

	if (rc < 0)
		return rc;
	c.before = cluster_state_of(p->arena, metadata);
	rc = cluster_state_read(&c.before, client, needs, &why);
	if (rc == 0)
		rc = outage_take(&c.before.outage, &why);
	if (rc == 0 && (needs & NEEDS_BOUNDS))
		rc = check_read_bounds(&c, &why);
	c.after = proposal_compare(p, &c.before, out);
	if (rc == 0 && (needs & NEEDS_BOUNDS))
		rc = check_unread(&c, &out->of[RISK_UNREAD], &why);
	if (rc == E_TIMEOUT)
		tally_add(c.unchecked, p->arena, "%s", err_message(&why));
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}
