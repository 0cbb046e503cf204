/* Compares the configs of the targets in a cluster with those of their sources. That is done in
 * each session and repeated while it follows: either side may change after a plan, and a client may
 * create a target that the plan has found missing. */
#include "transfer/configs.h"

#include "transfer/conflict.h"
#include "transfer/transfer_int.h"

bool transfer_has_pending(const struct transfer_topic *topic)
{
	for (int32_t i = 0; i < topic->part_count; i++)
		if (topic->parts[i]->next_offset < topic->parts[i]->end_offset)
			return true;
	return false;
}

static void configs_note_differences(const struct transfer *t, const struct topic_configs *source,
				     const struct topic_configs *target)
{
	for (size_t i = 0; i < target->count; i++) {
		const struct transfer_config *ours = &target->items[i];
		const struct transfer_config *theirs = topic_configs_find(source, ours->name);
		bool matters =
			topic_config_is_preserved(ours->name) ||
			str_is(ours->name, TIERING_ENABLE) || str_is(ours->name, TIMESTAMP_TYPE) ||
			(theirs && !theirs->is_inherited && !topic_config_is_local(ours->name) &&
			 !topic_config_is_for_tiering(ours->name));

		if (matters && theirs && !topic_config_is_suspended(ours) &&
		    !str_eq(theirs->value, ours->value))
			transfer_note(t,
				      "%.*s has %.*s=%.*s on the target and %.*s on the source; "
				      "the configs of existing topics are not changed",
				      STR(target->topic), STR(ours->name), STR(ours->value),
				      STR(theirs->value));
	}
}

static int configs_check(const struct transfer *t, const struct transfer_topic *topic,
			 const struct topic_configs *source, const struct topic_configs *target,
			 struct arena *arena, struct err *err)
{
	struct conflict conflict = conflict_find(source, target, arena);
	int rc;

	/* A broker may not know a new topic yet, and a session notices a deleted one by itself. */
	if ((topic->is_created && target->error) ||
	    (t->is_running && (source->error == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
			       target->error == KERR_UNKNOWN_TOPIC_OR_PARTITION)))
		return 0;
	/* A migration suspends the source's own LogAppendTime between its plan and its run. */
	if (conflict.kind == CONFLICT_TIMESTAMPS && t->is_dry &&
	    str_is(topic_configs_get(source, TIMESTAMP_TYPE), "LogAppendTime"))
		return 0;
	rc = topic_configs_check(source, err);
	if (rc == 0)
		rc = topic_configs_check(target, err);
	return rc == 0 && conflict.kind != CONFLICT_NONE ? conflict_refuse(&conflict, err) : rc;
}

struct config_walk {
	struct transfer *transfer;
	bool skips_complete; /* topics with nothing left to write */
	void *ctx;
	config_pair_fn *visit;
	size_t next_index;
	struct arena arena; /* of one chunk */
};

static bool walk_skips(const struct config_walk *walk, const struct transfer_topic *topic)
{
	return topic_is_skipped(topic) || (walk->transfer->is_dry && topic->is_created) ||
	       (walk->skips_complete && !transfer_has_pending(topic));
}

/* Takes a request's worth of topics. */
static int walk_chunk(struct config_walk *walk, struct err *err)
{
	struct topic_configs sources[TARGETS_CHUNK_MAX], targets[TARGETS_CHUNK_MAX];
	struct config_pair pairs[TARGETS_CHUNK_MAX];
	const struct transfer *t = walk->transfer;
	size_t count = 0;
	int rc = 0;

	for (; walk->next_index < t->topic_count && count < TARGETS_CHUNK_MAX; walk->next_index++) {
		struct transfer_topic *topic = t->topics[walk->next_index];
		const struct transfer_listing *listing = topic_of(topic)->listing;

		if (walk_skips(walk, topic))
			continue;
		/* A store's configs are only read. */
		sources[count] = (struct topic_configs){
			.topic = topic->name,
			.items = (struct transfer_config *)listing->configs,
			.count = listing->config_count,
		};
		targets[count] = (struct topic_configs){.topic = topic->target_name};
		pairs[count] = (struct config_pair){topic, walk->next_index, &sources[count],
						    &targets[count]};
		count++;
	}
	if (t->options.from)
		rc = topic_configs_read(t->options.from, sources, count, &walk->arena, err);
	if (rc == 0)
		rc = topic_configs_read(t->options.to, targets, count, &walk->arena, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		if (!sources[i].error && !targets[i].error)
			t->topics[pairs[i].index]->is_untiered =
				topic_configs_is_tiered(&sources[i]) &&
				!topic_configs_uploads(&targets[i]);
		rc = walk->visit(walk->ctx, &pairs[i], err);
	}
	return rc;
}

static int walk_run(struct config_walk *walk, struct err *err)
{
	int rc = 0;

	arena_init(&walk->arena);
	while (rc == 0 && walk->next_index < walk->transfer->topic_count) {
		rc = walk_chunk(walk, err);
		arena_reset(&walk->arena);
	}
	arena_fini(&walk->arena);
	return rc;
}

int transfer_visit_configs(struct transfer *t, void *ctx, config_pair_fn *visit, struct err *err)
{
	return walk_run(&(struct config_walk){.transfer = t, .ctx = ctx, .visit = visit}, err);
}

static int configs_compare(void *ctx, const struct config_pair *pair, struct err *err)
{
	struct config_walk *walk = ctx;
	struct transfer *t = walk->transfer;
	int rc = 0;

	if (transfer_has_pending(pair->topic))
		rc = configs_check(t, pair->topic, pair->source, pair->target, &walk->arena, err);
	if (rc == 0 && t->is_dry)
		configs_note_differences(t, pair->source, pair->target);
	return topic_fail(t, pair->topic, rc, err);
}

int transfer_compare_configs(struct transfer *t, struct err *err)
{
	struct config_walk walk = {.transfer = t,
				   .skips_complete = !t->is_dry,
				   .ctx = &walk,
				   .visit = configs_compare};
	int rc = walk_run(&walk, err);

	return rc == 0 && t->is_dry ? failures_check(t, err) : rc;
}
