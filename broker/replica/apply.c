/* From one metadata image to the next: which replicas are here, who leads them, their configs. */
#include "base/blocking.h"
#include "base/mem.h"
#include "base/say.h"
#include "metadata/features.h"
#include "metadata/snapshot.h"
#include "replica/fetcher.h"
#include "replica/log_manager.h"
#include "replica/salvage.h"
#include "replica/withdrawal.h"

#include <errno.h>
#include <stdio.h>

/* Of the partitions that are new so many are opened at once, and fewer if the disk is slow. */
#define OPENED_AT_ONCE 16
#define OPENING_US 5000

struct apply apply_begin(struct replica_set *set, const struct image *image)
{
	return (struct apply){
		.set = set, .image = image, .started_us = env_mono_us(set->options.env)};
}

void apply_end(struct apply *a)
{
	removal_start(a->removal, a->set);
	fetchers_apply(a->set);
	a->set->changed_count += a->opened_count + a->deleted_count;
	a->set->recovered_count += a->scanned_count;
	if (a->set->found.count > 0 || a->set->is_all_opened)
		return;
	log_manager_end(a->set);
	a->set->is_all_opened = true;
	if (a->set->recovered_count > 0)
		say_info("partitions opened by recovery: %u", a->set->recovered_count);
}

/* ---- Deleting -------------------------------------------------------------------------------- */

/* A log that was never opened may have no directory, or find its name taken by another topic. */
static bool closed_has_directory(const struct partition *p)
{
	struct env *env = p->set->options.env;
	char *path = log_dir_partition_path(p->set->dirs[p->dir].log_dir, p->topic, p->index);
	struct env_stat st;
	struct uuid id;
	bool has = env->ops->stat(env, path, &st) == 0 &&
		   (partition_metadata_read(env, path, &id, NULL) < 0 || uuid_eq(id, p->topic_id));

	free(path);
	return has;
}

/* Keeps the directory, as a starting broker does. Takes `log`, which may be NULL. */
static void apply_set_aside(const struct partition *p, struct log *log)
{
	bool was_allowed = blocking_allow(true); /* only after a long absence */

	if (log) {
		/* It may be the only copy. */
		(void)!log_flush(log, NULL);
		log_abandon(log);
	}
	log_manager_set_aside(p);
	blocking_allow(was_allowed);
}

static void apply_remove_directory(struct apply *a, struct partition *p, struct log *log)
{
	struct err err = {0};

	/* Controllers that have lost metadata lack partitions that were never deleted. */
	if (a->set->image && snapshot_is_unverified_between(a->set->image, a->image))
		apply_set_aside(p, log);
	/* Coordinators look for theirs at once, also when they come back. */
	else if (!log || !topic_is_internal(p->topic))
		removal_add(&a->removal, p, log);
	else if (log_delete(log, &err) < 0)
		say_error("%.*s-%d: cannot delete: %s", STR(p->topic), p->index, err_message(&err));
}

static void apply_delete(struct apply *a, struct partition *p, enum kafka_error error)
{
	struct replica_set *set = a->set;
	struct log *log = p->log;

	replica_set_remove(set, p);
	follow_stop(p);
	partition_delete_move(p);
	p->log = NULL;
	p->role = PARTITION_OFFLINE;
	partition_drop_waiters(p, error);
	if (log || (partition_is_closed(p) && !set->dirs[p->dir].is_offline)) {
		set->dirs[p->dir].log_dir->partition_count--;
		if (log || closed_has_directory(p))
			apply_remove_directory(a, p, log);
	}
	if (p->dead_log)
		log_abandon(p->dead_log);
	p->dead_log = NULL;
	partition_free(p);
	a->deleted_count++;
}

/* ---- The difference -------------------------------------------------------------------------- */

/* Whether it is better opened later, so that the partitions that are here are not held up, nor a
 * start by those that it finds. Coordinators look for theirs at once, and those are few. */
static bool apply_has_enough(const struct apply *a, const struct image_topic *topic, int32_t index)
{
	const struct replica_options *options = &a->set->options;
	unsigned limit = options->opened_at_once ? options->opened_at_once : OPENED_AT_ONCE;
	bool is_found = log_manager_has(a->set, topic->id, index);

	if (topic_is_internal(topic->name) || (!a->set->image && !is_found))
		return false;
	if (a->set->image && is_found) /* it waits already */
		return true;
	return a->tried_count > 0 &&
	       (a->tried_count >= limit || env_mono_us(options->env) - a->started_us > OPENING_US);
}

static void apply_partition(struct apply *a, const struct image_topic *topic,
			    const struct image_partition *to)
{
	struct replica_set *set = a->set;
	bool is_wanted = node_list_has(to->replicas, set->options.node_id);
	struct partition *p = is_wanted ? replica_set_get(set, topic->id, to->index)
					: replica_set_find(set, topic->id, to->index);

	if (is_wanted && !set->options.owns(set->options.ctx, topic->id, to->index))
		(void)log_manager_take_preferred(set, topic->name, to->index);
	if (p && is_wanted) {
		partition_set_metadata(p, to);
	} else if (p) {
		salvage_keep_log(p);
		apply_delete(a, p, KERR_NOT_LEADER_OR_FOLLOWER);
	} else if (partition_is_missing(set, topic, to)) {
		if (apply_has_enough(a, topic, to->index) ||
		    removal_has(set, topic->id, to->index)) {
			(void)partition_open_later(set, topic->id, to->index);
			return;
		}
		a->tried_count += !topic_is_internal(topic->name);
		partition_open(a, topic, to);
	}
}

static void apply_topic(void *ctx, const struct image_topic *before,
			const struct image_topic *after)
{
	struct apply *a = ctx;
	int32_t count = after ? after->partition_count : 0;

	for (int32_t i = 0; i < count; i++)
		apply_partition(a, after, &after->partitions[i]);
	/* The topic was deleted, or has shrunk because the controllers have lost metadata. */
	for (int32_t i = count; before && i < before->partition_count; i++) {
		struct partition *p = replica_set_find(a->set, before->id, i);

		if (p)
			apply_delete(a, p, KERR_UNKNOWN_TOPIC_OR_PARTITION);
	}
}

/* The configs hold before the partitions change: a smaller ISR may come with a larger
 * min.insync.replicas, and must not be measured by the one before. What may have become possible is
 * looked at when they have changed: who leads no more raises no high watermark. */
static void apply_topic_config(struct apply *a, struct str name)
{
	const struct image_topic *topic = image_topic_by_name(a->image, name);

	for (int32_t i = 0; topic && i < topic->partition_count; i++) {
		struct partition *p = replica_set_get(a->set, topic->id, i);

		if (!p)
			continue;
		if (!a->are_topics_applied) {
			partition_configure(p, a->image);
			continue;
		}
		partition_wake(p);
		partition_advance(p); /* min.insync.replicas may have gone down */
	}
}

static void apply_config(void *ctx, const struct image_config *before,
			 const struct image_config *after)
{
	const struct image_config *c = after ? after : before;

	if (c->type == CONFIG_RESOURCE_TOPIC)
		apply_topic_config(ctx, c->name);
}

/* Unchanged entries are the same object. */
static bool image_nodes_differ(const struct image *before, const struct image *after)
{
	const struct image_broker *a = before ? image_broker_next(before, -1) : NULL;
	const struct image_broker *b = image_broker_next(after, -1);

	while (a && a == b) {
		a = image_broker_next(before, a->id);
		b = image_broker_next(after, b->id);
	}
	return a != b;
}

/* Without knowing all partition directories, the set would create empty logs beside them. */
static void apply_scan(struct replica_set *set, const struct image *image)
{
	struct err err = {0};
	bool was_allowed = blocking_allow(true); /* start-up: no partition is open yet */
	int rc = log_manager_scan(set, image, &err);

	blocking_allow(was_allowed);
	if (rc == 0)
		return;
	set->is_closed = true;
	if (set->options.scan_failed)
		set->options.scan_failed(set->options.ctx, &err);
}

void replica_set_apply(struct replica_set *set, const struct image *old_image,
		       const struct image *image)
{
	struct apply a;

	if (set->is_closed)
		return;
	set->has_directories = metadata_has_directories(image_metadata_version(image));
	replica_set_enter(set);
	if (!set->image)
		apply_scan(set, image);
	if (set->is_closed) {
		replica_set_leave(set);
		return;
	}
	set->newest_image = image;
	a = apply_begin(set, image);
	if (set->image)
		image_diff_configs(old_image, image, apply_config, &a);
	image_diff_topics(old_image, image, apply_topic, &a);
	a.are_topics_applied = true;
	if (set->image)
		image_diff_configs(old_image, image, apply_config, &a);
	image_unref(set->image);
	set->image = image_ref(image);
	if (image_nodes_differ(old_image, image))
		REPLICA_SET_FOREACH (set, p)
			partition_brokers_changed(p);
	apply_end(&a);
	replica_set_leave(set);
	if (a.opened_count > 0 || a.deleted_count > 0)
		say_debug("partitions opened: %u, deleted: %u", a.opened_count, a.deleted_count);
}
