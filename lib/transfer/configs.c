/* Compares the configs of the targets in a cluster with those of their sources. That is done in
 * each session and repeated while it follows: either side may change after a plan, and a client may
 * create a target that the plan has found missing. */
#include "transfer/conflict.h"
#include "transfer/transfer_int.h"

static bool topic_has_pending(const struct transfer_topic *topic)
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
		bool matters = topic_config_is_preserved(ours->name) ||
			       str_is(ours->name, "message.timestamp.type");

		if (matters && theirs && !str_eq(theirs->value, ours->value))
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
	rc = topic_configs_check(source, err);
	if (rc == 0)
		rc = topic_configs_check(target, err);
	return rc == 0 && conflict.kind != CONFLICT_NONE ? conflict_refuse(&conflict, err) : rc;
}

/* Takes a request's worth of topics from *next on. */
static int configs_compare_chunk(struct transfer *t, size_t *next, bool will_write,
				 struct arena *arena, struct err *err)
{
	struct topic_configs sources[TARGETS_CHUNK_MAX], targets[TARGETS_CHUNK_MAX];
	const struct transfer_topic *topics[TARGETS_CHUNK_MAX];
	size_t count = 0;
	int rc = 0;

	for (; *next < t->topic_count && count < TARGETS_CHUNK_MAX; (*next)++) {
		struct transfer_topic *topic = t->topics[*next];
		const struct transfer_listing *listing = topic_of(topic)->listing;

		if (topic_is_skipped(topic) ||
		    (t->is_dry ? topic->is_created : !topic_has_pending(topic)))
			continue;
		/* A store's configs are only read. */
		sources[count] = (struct topic_configs){
			.topic = topic->name,
			.items = (struct transfer_config *)listing->configs,
			.count = listing->config_count,
		};
		targets[count] = (struct topic_configs){.topic = topic->target_name};
		topics[count++] = topic;
	}
	if (t->options.from)
		rc = topic_configs_read(t->options.from, sources, count, arena, err);
	if (rc == 0)
		rc = topic_configs_read(t->options.to, targets, count, arena, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		if (will_write && topic_has_pending(topics[i]))
			rc = configs_check(t, topics[i], &sources[i], &targets[i], arena, err);
		if (rc == 0 && t->is_dry)
			configs_note_differences(t, &sources[i], &targets[i]);
		rc = topic_fail(t, topics[i], rc, err);
	}
	return rc;
}

int transfer_compare_configs(struct transfer *t, bool will_write, struct err *err)
{
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t next = 0; rc == 0 && next < t->topic_count;) {
		rc = configs_compare_chunk(t, &next, will_write, &arena, err);
		arena_reset(&arena);
	}
	arena_fini(&arena);
	return rc == 0 && t->is_dry ? failures_check(t, err) : rc;
}
