/* The records at the groups' offsets, for --age and --peek. */
#include "cmd/cli/process/signals.h"
#include "cmd/cli/terminal/progress.h"
#include "cmd/groups/groups_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "output/print.h"

/* Where the group resumes. Below the log start offset, that is the oldest record left. */
static int64_t unread_offset(const struct group_partition *p)
{
	return MAX(p->committed, p->start);
}

static void unread_add_targets(const struct groups *g, struct peek *peek,
			       const struct group_view *view)
{
	struct group_partition *rows = (struct group_partition *)view->partitions;

	for (struct group_partition *p = rows; p < rows + view->partition_count; p++) {
		if (p->lag <= 0 || unread_offset(p) < 0)
			continue;
		/* Without a commit, the next record depends on the consumer's configuration. */
		if (verb_is(g->run, "peek") && p->uncommitted > 0)
			continue;
		peek->targets[peek->count] = (struct peek_target){
			.topic = p->topic, .partition = p->partition, .offset = unread_offset(p)};
		p->unread = &peek->targets[peek->count++];
	}
}

static void unread_progress(struct peek *peek)
{
	progress_at(peek->ctx, (int64_t)peek->finished_count);
}

/* A signal ends the reading, and the command goes on to print what is known. */
static int unread_run(struct groups *g, struct peek *peek, struct err *err)
{
	/* The loop closes its handle when the client ends. */
	struct signals *signals = arena_zalloc(&g->run->arena, sizeof(*signals));
	struct progress progress;

	progress_start(&progress, "reading", "partitions", (int64_t)peek->count);
	peek->progress = unread_progress;
	peek->ctx = &progress;
	signals_start(signals, g->client);

	int rc = peek_run(peek, err);

	signals_stop(signals);
	progress_end(&progress);
	peek->ctx = NULL;
	g->interrupted_code = signals_exit_code(signals, EXIT_OK);
	return rc == E_INTERRUPTED ? 0 : rc;
}

int groups_read_unread(struct groups *g, struct group_view *views, size_t count, struct peek *peek,
		       struct err *err)
{
	/* Both steps then share one Metadata request. */
	groups_each_topic(g, views, count, client_expect_topic);

	int rc = groups_read_lags(g, views, count, err);
	size_t max = 0;

	for (size_t i = 0; i < count; i++)
		max += views[i].partition_count;
	peek->client = g->client;
	peek->fails_fast = g->allows_partial;
	peek->targets = arena_array(g->arena, max + 1, sizeof(*peek->targets));
	for (size_t i = 0; rc == 0 && i < count; i++)
		unread_add_targets(g, peek, &views[i]);
	if (rc == 0)
		rc = opt_given(g->run, "watch") ? peek_run(peek, err) : unread_run(g, peek, err);
	for (size_t i = 0; i < count; i++)
		views[i].unread_at_ms = clock_wall_ms();
	groups_each_topic(g, views, count, client_unwant_topic);
	return rc;
}

int groups_read_ages(struct groups *g, struct group_view *views, size_t count, struct err *err)
{
	struct peek peek = {.mode = PEEK_NOT_ABORTED};

	return groups_read_unread(g, views, count, &peek, err);
}

/* NULL if the age is known, or if it is unknown because the lag is. */
static const char *unread_lacks_age(const struct group_view *view, const struct group_partition *p)
{
	if (!p->unread || !group_partition_age(view, p).has_unknown)
		return NULL;
	return age_unknown_reason(p->unread);
}

void groups_report_ages(const struct groups *g, const struct group_view *view, int *code)
{
	const struct group_partition *end = view->partitions + view->partition_count;
	bool *is_reported = arena_array(g->arena, view->partition_count + 1, sizeof(*is_reported));

	/* One line for each reason: a missing ACL affects many partitions. */
	for (const struct group_partition *p = view->partitions; p < end; p++) {
		const char *reason = unread_lacks_age(view, p), *others = "";
		size_t count = 0;

		if (!reason || is_reported[p - view->partitions])
			continue;
		for (const struct group_partition *other = p + 1; other < end; other++) {
			if (unread_lacks_age(view, other) != reason)
				continue;
			is_reported[other - view->partitions] = true;
			count++;
		}
		if (count > 0)
			others = arena_printf(g->arena, " and %zu more partition%s", count,
					      count == 1 ? "" : "s");
		print_error("%s: group %.*s: the age is unknown in %.*s-%d%s: %s\n", g->run->name,
			    STR(view->id), STR(p->topic), p->partition, others, reason);
		if (p->unread->state == PEEK_FAILED)
			*code = EXIT_PARTIAL;
	}
}
