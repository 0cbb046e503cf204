/* The startup scan of partition directories, and the choice of a replica's log directory. */
#include "replica/log_manager.h"

#include "base/mem.h"
#include "base/say.h"
#include "metadata/directory.h"

#include <errno.h>
#include <stdio.h>

/* Bounds the preferred directories, which may be requested for replicas that never arrive. */
#define PREFERRED_MAX 100000
/* Room for "-PARTITION" and a NUL after a topic name. */
#define PARTITION_SUFFIX_BYTES 16

/* One directory of a partition. */
struct copy {
	char *future; /* the directory's name if it is a future log; else NULL */
	unsigned dir;
	bool is_assigned;
};

/* The copy of a partition that is kept. */
struct found {
	struct map_node node;
	struct partition_key key;
	struct copy copy;
	int64_t missing_end_offset; /* an unfinished copy: the log went at least to here; else 0 */
};

struct recreated {
	struct map_node node;
	struct partition_key key;
};

struct preferred {
	struct map_node node;
	unsigned dir;
	char name[];
};

struct scan {
	struct replica_set *set;
	const struct image *image;
	unsigned dir;
	unsigned stray_count; /* in `dir`, from earlier starts */
	/* Once its code is set, the scan is incomplete, and makes no more changes on disk. */
	struct err *shortage;
};

struct uuid partition_assigned_dir(const struct replica_set *set,
				   const struct image_partition *from)
{
	for (uint32_t i = 0; i < from->replicas.count; i++)
		if (from->replicas.ids[i] == set->options.node_id)
			return from->directories ? from->directories[i] : DIRECTORY_UNASSIGNED;
	return DIRECTORY_UNASSIGNED;
}

/* A shortage says nothing about the directory, which stays online. */
static void scan_fail(const struct scan *scan, unsigned dir, int rc, const struct err *err)
{
	if (log_is_shortage(rc))
		err_set(scan->shortage, rc, "%s", err_message(err));
	else
		replica_set_fail_dir(scan->set, dir, rc, err_message(err));
}

static struct uuid scan_topic_id(const struct scan *scan, unsigned dir,
				 const struct log_dir_entry *entry)
{
	struct err err = {0};
	struct uuid id;
	int rc = log_dir_topic_id(scan->set->dirs[dir].log_dir, entry, &id, &err);

	if (rc < 0)
		scan_fail(scan, dir, rc, &err);
	return id;
}

/* Whether the directory has another topic id than `topic`. False if it has none. */
static bool is_of_another(const struct scan *scan, unsigned dir, const struct log_dir_entry *entry,
			  const struct image_topic *topic)
{
	struct uuid id = scan_topic_id(scan, dir, entry);

	return !uuid_is_zero(id) && !uuid_eq(id, topic->id);
}

/* The partition of this node that the directory belongs to, or NULL. Sets *is_ours if this shard
 * owns the directory, by the id of `topic`, or by the directory's own id if that is NULL. */
static const struct image_partition *scan_partition(const struct scan *scan,
						    const struct log_dir_entry *entry,
						    const struct image_topic *topic, bool *is_ours)
{
	const struct replica_options *options = &scan->set->options;
	const struct image_partition *partition = image_partition(topic, entry->partition);
	struct uuid id = topic ? topic->id : scan_topic_id(scan, scan->dir, entry);

	*is_ours = options->owns(options->ctx, id, entry->partition);
	if (!*is_ours || !partition || !node_list_has(partition->replicas, options->node_id))
		return NULL;
	if (entry->kind == LOG_DIR_FUTURE && is_of_another(scan, scan->dir, entry, topic))
		return NULL;
	return partition;
}

/* `how`: log_dir_set_aside or log_dir_discard. Returns whether it has renamed the directory. */
static bool scan_remove(const struct scan *scan, unsigned dir, const char *name,
			int (*how)(struct log_dir *dir, const char *name, struct err *err))
{
	struct log_dir *log_dir = scan->set->dirs[dir].log_dir;
	struct err err = {0};
	int rc = how(log_dir, name, &err);

	/* Once its shard has renamed it, a listed directory has no id, and so a second owner. */
	if (rc < 0 && rc != -ENOENT)
		say_warn("%s/%s: %s", log_dir->path, name, err_message(&err));
	return rc == 0;
}

static void scan_set_aside(const struct scan *scan, unsigned dir, const char *name)
{
	if (scan_remove(scan, dir, name, log_dir_set_aside))
		say_warn("%s/%s is not assigned to this node: renamed to -stray",
			 scan->set->dirs[dir].log_dir->path, name);
}

static const char *copy_path(const struct scan *scan, const struct copy *copy)
{
	return scan->set->dirs[copy->dir].log_dir->path;
}

/* TOPIC-N */
static const char *found_name(const struct scan *scan, const struct found *found,
			      char name[LOG_DIR_NAME_MAX])
{
	const struct image_topic *topic = image_topic_by_id(scan->image, found->key.topic_id);

	snprintf(name, LOG_DIR_NAME_MAX, "%.*s-%d", STR(topic->name), found->key.index);
	return name;
}

static const char *copy_name(const struct copy *copy, const char *name)
{
	return copy->future ? copy->future : name;
}

/* The log end; END_UNKNOWN if it cannot be read: then scan_fail() was called. */
#define END_UNKNOWN INT64_MAX
static int64_t copy_end(const struct scan *scan, const struct copy *copy, const char *name)
{
	char *path = xasprintf("%s/%s", copy_path(scan, copy), copy_name(copy, name));
	struct err err = {0};
	int64_t end_offset;
	int rc = log_find_end(scan->set->options.env, path, &end_offset, &err);

	free(path);
	if (rc == 0)
		return end_offset;
	scan_fail(scan, copy->dir, rc, &err);
	return END_UNKNOWN;
}

/* Whether to keep `a` rather than `b`. Until a move is complete, the current log has all
 * acknowledged records, so it takes precedence over a future log. */
static bool copy_is_better(const struct copy *a, int64_t a_end, const struct copy *b, int64_t b_end)
{
	if (!a->future != !b->future)
		return b->future;
	return a_end != b_end ? a_end > b_end : a->is_assigned;
}

/* Whether it belongs to an earlier topic of the same name. Future logs were checked already. */
static bool copy_is_strange(const struct scan *scan, const struct copy *copy, const char *name)
{
	struct log_dir_entry entry;

	return !copy->future && log_dir_parse_name(&entry, name) == 0 &&
	       is_of_another(scan, copy->dir, &entry,
			     image_topic_by_name(scan->image, entry.topic));
}

static void copy_swap(struct copy *a, struct copy *b)
{
	struct copy other = *a;

	*a = *b;
	*b = other;
}

/* Keeps the better of two copies in `found`. The other becomes `copy`, and is removed. */
static void scan_choose(const struct scan *scan, struct found *found, struct copy *copy)
{
	char buf[LOG_DIR_NAME_MAX];
	const char *name = found_name(scan, found, buf);
	int64_t end = copy_end(scan, copy, name), kept_end = copy_end(scan, &found->copy, name);

	if (copy_is_better(copy, end, &found->copy, kept_end)) {
		int64_t other_end = kept_end;

		copy_swap(&found->copy, copy);
		kept_end = end;
		end = other_end;
	}
	if (end == END_UNKNOWN || kept_end == END_UNKNOWN || scan->shortage->code)
		return;
	/* The move, or the rebuild beside its log, restarts from scratch. */
	if (copy->future && (end <= kept_end || copy->dir == found->copy.dir)) {
		scan_remove(scan, copy->dir, copy->future, log_dir_discard);
		return;
	}
	say_error("%s is in two log directories: keeping the copy in %s (log end offset %lld), "
		  "renaming the one in %s (%lld) to -stray",
		  name, copy_path(scan, &found->copy), (long long)kept_end, copy_path(scan, copy),
		  (long long)end);
	scan_remove(scan, copy->dir, copy_name(copy, name), log_dir_set_aside);
}

static void found_drop(struct replica_set *set, struct found *found)
{
	map_remove(&set->found, &found->node);
	free(found->copy.future);
	free(found);
}

static struct found *found_find(const struct replica_set *set, struct partition_key key)
{
	struct map_node *node =
		set->found.count == 0 ? NULL : map_get(&set->found, &key, sizeof(key));

	return node ? CONTAINER_OF(node, struct found, node) : NULL;
}

static void scan_keep(const struct scan *scan, struct partition_key key, struct copy copy)
{
	struct found *found = found_find(scan->set, key);
	char name[LOG_DIR_NAME_MAX];

	if (!found) {
		found = xcalloc(1, sizeof(*found));
		found->key = key;
		found->copy = copy;
		map_put(&scan->set->found, &found->node, &found->key, sizeof(found->key));
		return;
	}
	found_name(scan, found, name);
	if (copy_is_strange(scan, &found->copy, name))
		copy_swap(&found->copy, &copy);
	if (copy_is_strange(scan, &copy, name) && !scan->shortage->code)
		scan_set_aside(scan, copy.dir, name);
	else
		scan_choose(scan, found, &copy);
	free(copy.future);
}

static bool is_recreated(const struct replica_set *set, struct partition_key key)
{
	return set->recreated.count > 0 && map_get(&set->recreated, &key, sizeof(key)) != NULL;
}

/* Checkpoints identify a partition by name. A crash just after the deletion of a topic leaves lines
 * that say nothing about the `topic` that has the name now. */
static void scan_deleted(const struct scan *scan, const struct log_dir_entry *entry,
			 const struct image_topic *topic)
{
	struct replica_set *set = scan->set;
	struct partition_key key = {topic->id, entry->partition};
	struct recreated *recreated;

	if (!set->options.owns(set->options.ctx, key.topic_id, key.index) ||
	    is_recreated(set, key) ||
	    !log_dir_left_since_checkpoint(set->dirs[scan->dir].log_dir, entry->name) ||
	    !is_of_another(scan, scan->dir, entry, topic))
		return;
	recreated = xcalloc(1, sizeof(*recreated));
	recreated->key = key;
	map_put(&set->recreated, &recreated->node, &recreated->key, sizeof(recreated->key));
}

static int scan_entry(void *ctx, const struct log_dir_entry *entry)
{
	struct scan *scan = ctx;
	const struct replica_set *set = scan->set;
	struct copy copy = {.dir = scan->dir};
	bool is_future = entry->kind == LOG_DIR_FUTURE;
	const struct image_topic *topic = image_topic_by_name(scan->image, entry->topic);
	const struct image_partition *partition;
	bool is_ours;

	scan->stray_count += entry->kind == LOG_DIR_STRAY;
	if ((entry->kind == LOG_DIR_DELETED || entry->kind == LOG_DIR_STRAY) && topic)
		scan_deleted(scan, entry, topic);
	if (str_is(entry->topic, "__cluster_metadata") ||
	    (entry->kind != LOG_DIR_PARTITION && !is_future))
		return 0;
	partition = scan_partition(scan, entry, topic, &is_ours);
	if (!is_ours || scan->shortage->code)
		return scan->shortage->code;
	if (partition) {
		copy.future = is_future ? xstrdup(entry->name) : NULL;
		copy.is_assigned = uuid_eq(partition_assigned_dir(set, partition),
					   replica_set_dir_id(set, scan->dir));
		scan_keep(scan, (struct partition_key){topic->id, entry->partition}, copy);
	} else if (is_future) {
		scan_remove(scan, scan->dir, entry->name, log_dir_discard);
	} else {
		scan_set_aside(scan, scan->dir, entry->name);
	}
	return scan->shortage->code;
}

static bool set_has_offline_dir(const struct replica_set *set)
{
	for (unsigned i = 0; i < set->dir_count; i++)
		if (set->dirs[i].is_offline)
			return true;
	return false;
}

/* Promotes future logs whose current log is gone: always if the controller has assigned the replica
 * to that directory, otherwise only if no offline directory could have the current log. The future
 * log is renamed when it is opened. */
static void scan_end_moves(const struct scan *scan)
{
	struct replica_set *set = scan->set;
	char name[LOG_DIR_NAME_MAX];
	struct found *found;

	MAP_FOREACH (&set->found, found, struct found, node) {
		struct copy *copy = &found->copy;
		int64_t end_offset;

		if (!copy->future || set->dirs[copy->dir].is_offline)
			continue;
		if (!copy->is_assigned && set_has_offline_dir(set)) {
			found_drop(set, found);
			continue;
		}
		end_offset = copy_end(scan, copy, found_name(scan, found, name));
		if (end_offset == END_UNKNOWN || scan->shortage->code)
			continue;
		/* It proves no loss: a new log may vanish with the power before its first sync. */
		if (end_offset == 0 && !copy->is_assigned) {
			scan_remove(scan, copy->dir, copy->future, log_dir_discard);
			found_drop(set, found);
			continue;
		}
		found->missing_end_offset = copy->is_assigned ? 0 : end_offset + 1;
		say_warn("%s: the log is in no readable directory; its partial copy in %s replaces "
			 "it",
			 name, copy_path(scan, copy));
	}
}

int log_manager_scan(struct replica_set *set, const struct image *image, struct err *shortage)
{
	struct scan scan = {.set = set, .image = image, .shortage = shortage};

	set->restored =
		restored_of(log_dirs_broker_epoch(set->options.dirs, set->dir_count),
			    image_broker(image, set->options.node_id),
			    set->options.disk_is_outdated && *set->options.disk_is_outdated);
	for (scan.dir = 0; scan.dir < set->dir_count; scan.dir++) {
		struct err err = {0};
		int rc;

		if (set->dirs[scan.dir].is_offline)
			continue;
		scan.stray_count = 0;
		rc = log_dir_list(set->dirs[scan.dir].log_dir, scan_entry, &scan, &err);
		if (rc < 0 && !shortage->code)
			scan_fail(&scan, scan.dir, rc, &err);
		if (shortage->code)
			return shortage->code;
		if (scan.stray_count > 0 && set->options.sweeps_dirs)
			say_warn("%s: stray directories (*-stray): %u. Their records are not "
				 "served: remove them if those are not needed",
				 set->dirs[scan.dir].log_dir->path, scan.stray_count);
	}
	scan_end_moves(&scan);
	return shortage->code;
}

void log_manager_free(struct replica_set *set)
{
	struct preferred *preferred;
	struct recreated *recreated;
	struct found *found;

	MAP_FOREACH (&set->recreated, recreated, struct recreated, node) {
		map_remove(&set->recreated, &recreated->node);
		free(recreated);
	}
	map_fini(&set->recreated);
	MAP_FOREACH (&set->preferred, preferred, struct preferred, node) {
		map_remove(&set->preferred, &preferred->node);
		free(preferred);
	}
	map_fini(&set->preferred);
	MAP_FOREACH (&set->found, found, struct found, node)
		found_drop(set, found);
	map_fini(&set->found);
}

void log_manager_end(struct replica_set *set)
{
	assert(set->found.count == 0);
	map_fini(&set->found);
	for (unsigned i = 0; i < set->dir_count; i++)
		log_dir_end_offsets(set->dirs[i].log_dir);
}

/* ---- Replicas that are not open yet ---------------------------------------------------------- */

bool log_manager_has(const struct replica_set *set, struct uuid topic_id, int32_t index)
{
	return found_find(set, (struct partition_key){topic_id, index}) != NULL;
}

void log_manager_forget(struct replica_set *set, const struct partition *p)
{
	struct found *found = found_find(set, p->key);

	if (found)
		found_drop(set, found);
}

const char *log_manager_future(const struct partition *p)
{
	const struct found *found = found_find(p->set, p->key);

	return found ? found->copy.future : NULL;
}

void log_manager_set_aside(const struct partition *p)
{
	const struct scan scan = {.set = p->set};
	char name[LOG_DIR_NAME_MAX];

	snprintf(name, sizeof(name), "%.*s-%d", STR(p->topic), p->index);
	scan_set_aside(&scan, p->dir, name);
}

bool log_manager_recover(struct replica_set *set, unsigned dir)
{
	struct found *found;
	bool is_whole = true;

	if (set->dirs[dir].log_dir->was_clean)
		return true;
	MAP_FOREACH (&set->found, found, struct found, node) {
		struct partition_key key = found->key;

		if (found->copy.dir != dir)
			continue;
		replica_set_open_now(set, key.topic_id, key.index);
		is_whole &= !found_find(set, key);
	}
	return is_whole;
}

void log_manager_options(const struct replica_set *set, const struct log_dir *dir, struct str topic,
			 struct partition_key key, struct log_options *out)
{
	int32_t index = key.index;

	out->recovery_point = log_dir_offset(dir, LOG_DIR_RECOVERY_POINT, topic, index, 0);
	out->log_start_offset = log_dir_offset(dir, LOG_DIR_LOG_START, topic, index, 0);
	out->high_watermark = log_dir_offset(dir, LOG_DIR_HIGH_WATERMARK, topic, index, 0);
	out->cleaner_offset = log_dir_offset(dir, LOG_DIR_CLEANER, topic, index, -1);
	out->was_clean = dir->was_clean;
	out->has_rebooted = dir->has_rebooted;
	if (dir->was_clean || !is_recreated(set, key))
		return;
	out->reported_point = out->recovery_point;
	out->recovery_point = out->high_watermark = 0;
}

void log_manager_report(const struct replica_set *set,
			void (*line)(void *ctx, const struct replica_report *report), void *ctx)
{
	struct found *found;

	MAP_FOREACH (&set->found, found, struct found, node) {
		struct partition_key key = found->key;
		struct str topic = image_topic_by_id(set->image, key.topic_id)->name;
		const struct log_dir *dir = set->dirs[found->copy.dir].log_dir;
		struct log_options known;

		log_manager_options(set, dir, topic, key, &known);
		line(ctx, &(struct replica_report){
				  .topic = topic,
				  .index = key.index,
				  .dir = found->copy.dir,
				  .recovery_point = known.recovery_point,
				  .log_start_offset = known.log_start_offset,
				  .has_log_start = known.log_start_offset > 0,
				  .high_watermark = known.high_watermark,
				  .cleaner_offset = known.cleaner_offset,
				  .in_sync_ms = log_dir_offset(dir, LOG_DIR_IN_SYNC_TIME, topic,
							       key.index, 0),
			  });
	}
}

int64_t log_manager_missing_end(const struct partition *p, const struct image_partition *from)
{
	const struct replica_set *set = p->set;
	const struct found *found = found_find(set, p->key);
	struct uuid assigned = partition_assigned_dir(set, from);
	bool is_dir_known = uuid_eq(assigned, DIRECTORY_UNASSIGNED) ||
			    uuid_eq(assigned, DIRECTORY_MIGRATING) ||
			    directory_leaves_isr(assigned);
	char id[UUID_TEXT_LEN + 1];
	int64_t end_offset = 0;

	if (found)
		return found->missing_end_offset;
	for (unsigned i = 0; i < set->dir_count; i++) {
		const struct log_dir *dir = set->dirs[i].log_dir;
		struct log_options known;

		is_dir_known |= uuid_eq(assigned, dir->meta.directory_id);
		/* Writing a checkpoint syncs the log directory, so not even a power loss removes
		 * the directory of a partition that it lists. */
		log_manager_options(set, dir, p->topic, p->key, &known);
		end_offset = MAX(end_offset, known.high_watermark);
	}
	if (is_dir_known)
		return end_offset;
	say_warn("%.*s-%d: its log directory (id %s) is missing, the replica starts empty (if a "
		 "disk "
		 "is not mounted, stop the broker and mount it)",
		 STR(p->topic), p->index, uuid_format(assigned, id));
	return MAX(end_offset, 1);
}

/* ---- Placement ------------------------------------------------------------------------------- */

int log_manager_take_preferred(struct replica_set *set, struct str topic, int32_t index)
{
	char name[LOG_DIR_NAME_MAX + PARTITION_SUFFIX_BYTES];
	struct map_node *node;
	int dir;

	if (set->preferred.count == 0)
		return -1;
	snprintf(name, sizeof(name), "%.*s-%d", STR(topic), index);
	node = map_get(&set->preferred, name, strlen(name));
	if (!node)
		return -1;
	dir = (int)CONTAINER_OF(node, struct preferred, node)->dir;
	map_remove(&set->preferred, node);
	free(CONTAINER_OF(node, struct preferred, node));
	return dir;
}

void replica_set_prefer_dir(struct replica_set *set, struct str topic, int32_t index, unsigned dir)
{
	size_t cap = topic.len + PARTITION_SUFFIX_BYTES;
	struct preferred *preferred;

	assert(dir < set->dir_count);
	(void)log_manager_take_preferred(set, topic, index);
	if (set->preferred.count >= PREFERRED_MAX)
		return;
	preferred = xcalloc(1, sizeof(*preferred) + cap);
	preferred->dir = dir;
	snprintf(preferred->name, cap, "%.*s-%d", STR(topic), index);
	map_put(&set->preferred, &preferred->node, preferred->name, strlen(preferred->name));
}

/* An empty log is no loss for a replica that is new or out of sync. But one that is in the ISR when
 * the node starts has records, which may be in an offline directory. */
static bool may_be_offline(const struct replica_set *set, const struct image_partition *from,
			   struct uuid assigned)
{
	if (!set_has_offline_dir(set))
		return false;
	if (!uuid_eq(assigned, DIRECTORY_UNASSIGNED))
		return true;
	return !set->image && node_list_has(from->isr, set->options.node_id);
}

static int dir_claim(struct replica_set *set, unsigned dir)
{
	set->dirs[dir].log_dir->partition_count++;
	return (int)dir;
}

/* The online directory with the fewest partitions, if possible not a cordoned one; -1: none. */
static int dir_find_emptiest(const struct replica_set *set, const struct image *image,
			     unsigned *best_count)
{
	bool best_is_cordoned = false;
	int best = -1;

	for (unsigned i = 0; i < set->dir_count; i++) {
		unsigned count = set->dirs[i].log_dir->partition_count;
		bool is_cordoned;

		if (set->dirs[i].is_offline)
			continue;
		is_cordoned = replica_set_dir_is_cordoned(set, image, i);
		if (best < 0 || is_cordoned < best_is_cordoned ||
		    (is_cordoned == best_is_cordoned && count < *best_count)) {
			best = (int)i;
			best_is_cordoned = is_cordoned;
			*best_count = count;
		}
	}
	return best;
}

int log_manager_place(const struct image *image, const struct partition *p,
		      const struct image_partition *from, bool *is_there)
{
	struct replica_set *set = p->set;
	const struct found *found = found_find(set, p->key);
	int preferred = log_manager_take_preferred(set, p->topic, p->index);
	struct uuid assigned = partition_assigned_dir(set, from);

	*is_there = found != NULL;
	if (found)
		return set->dirs[found->copy.dir].is_offline ? -1 : dir_claim(set, found->copy.dir);
	if (preferred >= 0 && !set->dirs[preferred].is_offline)
		return dir_claim(set, (unsigned)preferred);
	for (unsigned i = 0; i < set->dir_count; i++)
		if (!set->dirs[i].is_offline && uuid_eq(replica_set_dir_id(set, i), assigned))
			return dir_claim(set, i);
	if (may_be_offline(set, from, assigned))
		return -1;
	/* All shards place the partitions of a new topic at the same time. */
	for (;;) {
		unsigned count = 0;
		int dir = dir_find_emptiest(set, image, &count);

		if (dir < 0 || atomic_compare_exchange_weak(
				       &set->dirs[dir].log_dir->partition_count, &count, count + 1))
			return dir;
	}
}
