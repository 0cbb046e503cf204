/* A consumer group: who coordinates it, what state it is in, how far behind it is. */
#include "cmd/doctor/doctor_int.h"

#include "base/clock.h"
#include "client/admin/admin_group.h"
#include "client/admin/peek.h"
#include "client/partition_index.h"
#include "monitor/age.h"
#include "monitor/lag.h"

#include <inttypes.h>

static const char *group_remedy(struct doctor *d, int code, const char *id)
{
	switch (code) {
	case KERR_COORDINATOR_NOT_AVAILABLE:
		return "the topic __consumer_offsets has no leader for it or cannot be created: "
		       "see the findings above";
	case KERR_GROUP_AUTHORIZATION_FAILED: return doctor_allow(d, "Read", "--group", id);
	case KERR_COORDINATOR_LOAD_IN_PROGRESS: return "the coordinator is starting: wait";
	default: return "see the broker's log";
	}
}

static void tell_state(struct doctor *d, const char *id, const struct group_view *g)
{
	if (!g->members || str_is(g->state, "Dead"))
		finding(d, LEVEL_WARN, "group", id,
			"check group.id; groups without members lose their offsets after "
			"offsets.retention.minutes",
			"the group does not exist");
	else if (str_is(g->state, "Empty"))
		finding(d, LEVEL_WARN, "group", id,
			"start its consumers; if they run, they use "
			"another group.id or another cluster",
			"it has no members");
	else if (str_is(g->state, "Stable"))
		finding(d, LEVEL_OK, "group", id, NULL, "stable, %u member%s", g->member_count,
			g->member_count == 1 ? "" : "s");
	else
		finding(d, LEVEL_WARN, "group", id,
			"check again: if it persists, members exceed max.poll.interval.ms, or keep "
			"joining and leaving",
			"it is rebalancing (%.*s, %u member%s)", STR(g->state), g->member_count,
			g->member_count == 1 ? "" : "s");
}

/* The targets of `peek` are the partitions with a lag. */
static void check_age(struct doctor *d, const char *id, struct peek *peek, bool is_lag_partial,
		      bool is_share)
{
	const struct peek_target *oldest = NULL, *unknown = NULL;
	struct age max = {.has_unknown = is_lag_partial};
	char text[FIGURE_MAX];
	struct err err = {0};

	if (peek_run(peek, &err) < 0) {
		finding(d, LEVEL_INFO, "group", id, NULL,
			"the age of its unread records is not known: %s", err_message(&err));
		return;
	}
	for (const struct peek_target *t = peek->targets; t < peek->targets + peek->count; t++) {
		struct age age = age_of_peek(t, clock_wall_ms());

		if (age.has_unknown)
			unknown = t;
		else if (t->found_count > 0 && (!oldest || t->timestamp < oldest->timestamp))
			oldest = t;
		age_add(&max, age);
	}
	figure_duration(text, max.known_ms / 1000);
	if (oldest)
		finding(d, LEVEL_INFO, "group", id, NULL,
			"its oldest unread record is %s%s old: offset %" PRId64 " of %.*s-%d%s%s",
			max.has_unknown ? "at least " : "", text, oldest->first_offset,
			STR(oldest->topic), oldest->partition,
			oldest->is_blocked ? ", at or behind an open transaction" : "",
			is_share ? ", but it may have been acknowledged" : "");
	if (unknown)
		finding(d, LEVEL_INFO, "group", id, NULL,
			"the age of its unread records in %.*s-%d is not known: %s",
			STR(unknown->topic), unknown->partition, age_unknown_reason(unknown));
	else if (!oldest)
		finding(d, LEVEL_INFO, "group", id, NULL,
			"the lag consists of transaction markers, and aborted or removed records");
}

static int32_t indexed_partition_count(void *index, struct str topic)
{
	const struct metadata_response_topic *t = metadata_index_topic(index, topic);

	return t ? t->partitions_count : 0;
}

/* Gives the log start offsets of the `count` partitions of the lag, then their end offsets. */
static int read_bounds(struct doctor *d, const struct group_view *g, struct position **bounds,
		       size_t *count, struct err *err)
{
	struct arena *a = &d->run->arena;
	struct metadata_response *metadata;
	struct position *partitions;
	struct str *topics;
	size_t topic_count = group_view_input_topics(g, a, &topics);
	int rc = admin_metadata(d->client, topics, topic_count, a, &metadata, err);

	if (rc < 0)
		return rc;

	struct metadata_index index = metadata_index_of(a, metadata);

	*count = lag_partitions(g, indexed_partition_count, &index, a, &partitions);
	*bounds = admin_log_bounds(a, partitions, *count);
	return admin_offsets(d->client, *bounds, 2 * *count, false, NULL, err);
}

/* Committed offsets against what the partitions have. */
static void check_lag(struct doctor *d, const char *id, const struct group_view *g)
{
	struct position *ends, *starts;
	struct lag_sum sum = {0};
	int64_t worst = 0;
	size_t count, lost = 0, counted = 0, unknown = 0;
	struct peek peek = {.client = d->client, .mode = PEEK_NOT_ABORTED, .fails_fast = true};
	const char *where = "", *scope = finding_scope(d);
	struct err err = {0};

	if (g->error) {
		finding(d, LEVEL_WARN, "group", id, NULL, "its offsets cannot be read: %s",
			err_message(g->error));
		return;
	}
	if (g->offset_count == 0)
		finding(d, LEVEL_INFO, "group", id, NULL, "it has no %scommitted offsets", scope);
	if (read_bounds(d, g, &starts, &count, &err) < 0) {
		finding(d, LEVEL_WARN, "group", id, NULL, "its lag is not known: %s",
			err_message(&err));
		return;
	}
	ends = starts + count;
	peek.targets = arena_array(&d->run->arena, count + 1, sizeof(*peek.targets));
	for (size_t i = 0; i < count; i++) {
		const struct position *p = &starts[i];
		const struct lag_offsets at = lag_offsets_of(g, &starts[i], &ends[i]);
		struct lag_sum lag = lag_of_partition(at);

		lag_sum_add(&sum, lag);
		unknown += lag.has_unknown;
		counted += !lag.has_unknown && (at.committed >= 0 || lag.known > 0);
		if (at.committed >= 0 && at.end >= 0)
			lost += lag.removed > 0 || at.committed > at.end;
		if (lag.known > 0)
			peek.targets[peek.count++] = (struct peek_target){
				.topic = p->topic,
				.partition = p->partition,
				.offset = MAX(at.committed, at.start)};
		if (lag.known > worst) {
			worst = lag.known;
			where = arena_printf(&d->run->arena, ", most of it in %.*s-%d",
					     STR(p->topic), p->partition);
		}
	}
	if (unknown)
		finding(d, LEVEL_WARN, "group", id, "kavka groups describe names the causes",
			"its lag in %zu partition%s is not known", unknown,
			unknown == 1 ? "" : "s");
	if (lost)
		finding(d, LEVEL_WARN, "group", id,
			"these consumers fall back to auto.offset.reset: records were deleted "
			"before they were read, or the topic was re-created",
			"%zu committed offset%s out of range", lost, lost == 1 ? " is" : "s are");
	if (counted == 0 || (unknown && sum.known == 0))
		return;
	if (sum.removed > 0)
		where = arena_printf(&d->run->arena,
				     "%s, including %" PRId64 " removed from the log", where,
				     sum.removed);
	if (sum.uncommitted > 0)
		where = arena_printf(&d->run->arena,
				     "%s, including %" PRId64 " in partitions without a commit",
				     where, sum.uncommitted);
	finding(d, sum.known > 0 && g->member_count == 0 ? LEVEL_WARN : LEVEL_OK, "group", id, NULL,
		"%s%" PRId64 " records behind in %zu %spartition%s%s", unknown ? "at least " : "",
		sum.known, counted, scope, counted == 1 ? "" : "s", where);
	if (peek.count > 0)
		check_age(d, id, &peek, unknown > 0, g->type == GROUP_SHARE);
}

void doctor_group(struct doctor *d, const char *id)
{
	const struct group_query query = {.types = GROUPS_ALL, .with_offsets = true};
	struct group_view g = {.id = str_of(id)};
	struct err err = {0};

	finding_section(d, "group %s", id);
	if (admin_groups_read(d->client, &query, &g, 1, &d->run->arena, &err) == 0 && g.error)
		err = *g.error;
	if (!g.members && err.kafka_error != KERR_GROUP_ID_NOT_FOUND) {
		finding(d, LEVEL_FAIL, "group", id, group_remedy(d, err.kafka_error, id), "%s",
			err_message(&err));
		return;
	}
	tell_state(d, id, &g);
	if (err.kafka_error != KERR_GROUP_ID_NOT_FOUND)
		check_lag(d, id, &g);
}
