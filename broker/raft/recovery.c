/* A recovery's choice of the source, the metadata that the new quorum starts with, and the
 * replacement of the log. recovery.h has the overview. */
#include "raft/recovery.h"

#include "base/mem.h"
#include "log/log_dir.h"
#include "metadata/delta.h"
#include "metadata/features.h"
#include "metadata/image_write.h"
#include "metadata/only_voter.h"
#include "metadata/tombstone.h"
#include "raft/raft_int.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

/* Each recovery leaves a config of METADATA_TOPIC. The key is NOTE_PREFIX and the new epoch; the
 * value has "NODE OFFSET EPOCH " for each candidate's end, the source's first. */
#define NOTE_PREFIX "kavka.recovery."
/* A random part of the gap. Two nodes that are recovered independently, by mistake, must not
 * start in the same epoch: their logs would pass for copies of each other. */
#define EPOCH_JITTER (1 << 20)
#define FENCE_MS ((int64_t)RECOVERY_FENCE_DAYS * 24 * 60 * 60 * 1000)
#define COPY_BYTES ((size_t)1024 * 1024)

/* ---- Choosing -------------------------------------------------------------------------------- */

bool recovery_is_newer(const struct recovery_candidate *a, const struct recovery_candidate *b)
{
	if (a->end.epoch != b->end.epoch)
		return a->end.epoch > b->end.epoch;
	return a->end.end_offset > b->end.end_offset;
}

static int choose_source(struct recovery *r, int32_t node_id, struct err *err)
{
	if (node_id != NO_NODE) {
		r->source = recovery_find(r, node_id);
		for (size_t i = 0; i < r->candidate_count; i++)
			if (r->candidates[i].node_id == node_id && r->candidates[i].is_stray)
				r->source = &r->candidates[i];
		return r->source ? 0
				 : err_set(err, E_INVALID, "node %d is not a candidate", node_id);
	}
	const struct recovery_candidate *refuser = NULL;

	r->source = &r->candidates[0];
	for (size_t i = 0; i < r->candidate_count; i++) {
		const struct recovery_candidate *c = &r->candidates[i];

		if (recovery_is_newer(c, r->source))
			r->source = c;
		if (c->has_refusal && (!refuser || recovery_is_newer(c, refuser)))
			refuser = c;
	}
	/* A refusal means two histories, of which the one with the later epoch may be empty. */
	if (refuser && !r->source->has_refusal)
		return err_set(err, E_INVALID,
			       "node %d has refused a leader that lacked its metadata, but node %d "
			       "is as recent or more: choose one with --from",
			       refuser->node_id, r->source->node_id);
	return 0;
}

static bool voters_have(const struct quorum_voter *voters, size_t count, int32_t node_id)
{
	for (size_t i = 0; i < count; i++)
		if (voters[i].id == node_id)
			return true;
	return false;
}

/* Static voters are in each node's config only. Old controllers that return would catch up and
 * still count as voters by theirs, so those that are left out must not be a majority. */
static int check_static_voters(const struct recovery *r, const struct quorum_voter *voters,
			       size_t count, struct err *err)
{
	const struct image *image = r->source->image;
	size_t old_count = 0, dropped_count = 0;

	for (const struct image_controller *c = image_controller_next(image, -1); c;
	     c = image_controller_next(image, c->id)) {
		old_count++;
		dropped_count += !voters_have(voters, count, c->id);
	}
	if (2 * dropped_count <= old_count)
		return 0;
	return err_set(err, E_INVALID,
		       "controller.quorum.voters omits a majority of the old controllers, which "
		       "could form a second quorum (keep their ids, at any address, or use "
		       "controller.quorum.bootstrap.servers to continue with this voter alone)");
}

static int choose_voters(struct recovery *r, struct err *err)
{
	size_t count;
	const struct quorum_voter *voters = config_quorum(r->config, &count);

	r->is_dynamic = r->source->kraft_version > 0 || count == 0 || voters[0].id < 0;
	if (!r->is_dynamic)
		return check_static_voters(r, voters, count, err);
	if (image_metadata_version(r->source->image) < METADATA_3_9_IV0)
		return err_set(err, E_INVALID,
			       "a dynamic quorum needs metadata.version 3.9: set "
			       "controller.quorum.voters");
	return 0;
}

/* Beyond all candidates, since they need not be of one history. */
static int choose_snapshot(struct recovery *r, struct err *err)
{
	int64_t end_offset = 0, epoch = 0;
	uint32_t random;

	for (size_t i = 0; i < r->candidate_count; i++) {
		const struct recovery_candidate *c = &r->candidates[i];

		end_offset = MAX(end_offset, c->end.end_offset);
		epoch = MAX(epoch, MAX(c->end.epoch, c->election_epoch));
	}
	r->env->ops->random(r->env, &random, sizeof(random));
	epoch += RECOVERY_EPOCH_GAP + random % EPOCH_JITTER;
	if (epoch > INT32_MAX - RECOVERY_EPOCH_GAP || end_offset > INT64_MAX / 2)
		return err_set(err, E_INVALID, "the quorum's epochs or offsets are exhausted");
	r->snapshot = (struct snapshot_id){end_offset + RECOVERY_OFFSET_GAP, (int32_t)epoch};
	return 0;
}

/* The endpoint that other nodes connect to; NULL: none. */
static const struct listener *own_listener(const struct recovery *r)
{
	size_t count;
	const char *name = config_list(r->config, CONFIG_CONTROLLER_LISTENER_NAMES, &count)[0];

	return config_advertised_controller(r->config, name);
}

static void old_controller_add(struct recovery *r, const struct image_controller *c)
{
	const struct listener *own = own_listener(r);
	const struct image_endpoint *e = c->endpoints;

	if (c->endpoint_count == 0)
		return;
	for (uint32_t i = 0; own && i < c->endpoint_count; i++)
		if (str_is(c->endpoints[i].name, own->name))
			e = &c->endpoints[i];
	if (e->host.len == 0 || (own && own->port == e->port && str_is(e->host, own->host)))
		return;
	for (size_t i = 0; i < r->old_controller_count; i++)
		if (r->old_controllers[i].port == e->port &&
		    str_eq(r->old_controllers[i].host, e->host))
			return;
	r->old_controllers = grow_array(r->old_controllers, r->old_controller_count,
					&r->old_controller_cap, sizeof(*r->old_controllers));
	r->old_controllers[r->old_controller_count++] = *e;
}

static void find_old_controllers(struct recovery *r)
{
	for (size_t i = 0; i < r->candidate_count; i++) {
		const struct image *image = r->candidates[i].image;

		for (const struct image_controller *c = image_controller_next(image, -1); c;
		     c = image_controller_next(image, c->id))
			old_controller_add(r, c);
	}
}

int recovery_choose(struct recovery *r, int32_t node_id, struct err *err)
{
	if (!config_is_controller(r->config))
		return err_set(err, E_INVALID,
			       "this node is not a controller: run kavka storage export-metadata "
			       "here, and pass the file to a controller with --candidate");
	int rc = choose_source(r, node_id, err);

	if (rc < 0)
		return rc;
	if (image_metadata_version(r->source->image) == 0)
		return err_set(err, E_INVALID,
			       "node %d has no metadata: add another node's with --candidate",
			       r->source->node_id);
	find_old_controllers(r);
	rc = choose_voters(r, err);
	return rc < 0 ? rc : choose_snapshot(r, err);
}

/* ---- The new metadata ------------------------------------------------------------------------ */

/* The controller removes a restarted broker from the ISR as long as others are in it, so the lost
 * brokers would be the last ones, and the partition would wait for them. A member that was shut
 * down cleanly has all committed records, so with one of those the absent members can go. */
static void partition_drop_absent(struct recovery *r, struct partition_record *p)
{
	int32_t *isr = arena_array(&r->arena, (size_t)p->isr_count + 1, sizeof(*isr));
	int32_t count = 0, clean_id = NO_NODE;

	for (int32_t i = 0; i < p->isr_count; i++) {
		const struct recovery_candidate *c = recovery_find(r, p->isr[i]);

		if (c)
			isr[count++] = c->node_id;
		if (c && c->is_clean)
			clean_id = c->node_id;
	}
	if (clean_id == NO_NODE)
		return;
	p->isr = isr;
	p->isr_count = count;
	if (p->leader != NO_LEADER && !recovery_find(r, p->leader))
		p->leader = clean_id;
}

static int delta_recover_topic(struct recovery *r, struct image_delta *d,
			       const struct image_topic *topic, struct err *err)
{
	int32_t gap = r->snapshot.epoch - r->source->end.epoch;
	int rc = 0;

	for (int32_t i = 0; rc == 0 && i < topic->partition_count; i++) {
		struct partition_record p;

		if (!image_partition(topic, i))
			continue;
		image_partition_record(topic->id, &topic->partitions[i], &p);
		if (MAX(p.leader_epoch, p.partition_epoch) > INT32_MAX - gap)
			return err_set(err, E_INVALID, "the epochs of %.*s-%d are exhausted",
				       STR(topic->name), i);
		p.leader_epoch += gap;
		p.partition_epoch += gap;
		partition_drop_absent(r, &p);
		rc = delta_replay(d, PARTITION_RECORD, &p, r->snapshot.end_offset - 1, err);
	}
	return rc;
}

/* A deleted topic's tombstone expires by its offset, so it moves beyond the gap. That of an
 * existing topic stays: it separates orphans from the copies that were uploaded later. */
static int delta_recover_tombstones(struct recovery *r, struct image_delta *d, struct err *err)
{
	const struct image *image = r->source->image;
	int64_t offset = r->snapshot.end_offset - 1;
	int rc = 0;

	for (const struct image_tombstone *t = image_tombstone_next(image, NULL); t && rc == 0;
	     t = image_tombstone_next(image, t)) {
		const struct no_op_record moved = {
			.tombstone_topic_id = t->topic_id,
			.tombstone_offset = offset,
		};

		if (!image_topic_by_id(image, t->topic_id))
			rc = delta_replay(d, NO_OP_RECORD, &moved, offset, err);
	}
	return rc;
}

static const char *note_entry(struct recovery *r, const char *before,
			      const struct recovery_candidate *c)
{
	return arena_printf(&r->arena, "%s%d %" PRId64 " %d ", before, c->node_id,
			    c->end.end_offset, c->end.epoch);
}

static int delta_recover(struct recovery *r, struct image_delta *d, struct err *err)
{
	const struct image *image = r->source->image;
	int64_t offset = r->snapshot.end_offset - 1;
	const char *ends = note_entry(r, "", r->source);

	for (size_t i = 0; i < r->candidate_count; i++)
		if (&r->candidates[i] != r->source)
			ends = note_entry(r, ends, &r->candidates[i]);
	const struct config_record note = {
		.resource_type = CONFIG_RESOURCE_TOPIC,
		.resource_name = STR_LIT(METADATA_TOPIC),
		.name = str_of(arena_printf(&r->arena, NOTE_PREFIX "%d", r->snapshot.epoch)),
		.value = str_of(ends),
	};
	const struct producer_ids_record ids = {
		.next_producer_id = MAX(image_next_producer_id(image), 0) + r->snapshot.end_offset -
				    r->source->end.end_offset,
	};
	int rc = delta_replay(d, CONFIG_RECORD, &note, offset, err);

	if (rc == 0)
		rc = delta_replay(d, PRODUCER_IDS_RECORD, &ids, offset, err);
	if (rc == 0)
		rc = delta_recover_tombstones(r, d, err);
	for (const struct image_topic *t = image_topic_next(image, STR_NULL); t && rc == 0;
	     t = image_topic_next(image, t->name))
		rc = delta_recover_topic(r, d, t, err);
	return rc;
}

/* This node alone. As the leader it corrects and completes its endpoints. */
static struct voters_record *voters_alone(struct recovery *r)
{
	const struct listener *listener = own_listener(r);
	struct voters_record *voters = WIRE_NEW(&r->arena, voters_record);
	struct voters_record_voter *v = WIRE_ARRAY(&r->arena, voters_record_voter, 1);

	voters->voters = v;
	voters->voters_count = 1;
	v->voter_id = config_node_id(r->config);
	v->voter_directory_id = r->dir->meta.directory_id;
	v->kraft_version_feature.max_supported_version = KRAFT_VERSION_MAX;
	v->endpoints = WIRE_ARRAY(&r->arena, voters_record_endpoint, 1);
	v->endpoints_count = listener ? 1 : 0;
	if (listener) {
		v->endpoints->name = str_of(listener->name);
		v->endpoints->host = str_of(*listener->host ? listener->host : "localhost");
		v->endpoints->port = (uint16_t)listener->port;
	}
	return voters;
}

static int write_snapshot(struct recovery *r, struct err *err)
{
	const struct image *source = r->source->image;
	const struct snapshot_header header = {
		.last_timestamp_ms = image_timestamp_ms(source),
		.now_ms = env_wall_ms(r->env),
		.kraft_version = r->is_dynamic ? 1 : 0,
		.voters = r->is_dynamic ? voters_alone(r) : NULL,
	};
	struct image_delta delta;

	delta_init(&delta, source);
	int rc = delta_recover(r, &delta, err);

	if (rc == 0) {
		const struct image *image =
			delta_publish(&delta, r->snapshot.end_offset - 1, r->snapshot.epoch,
				      header.last_timestamp_ms);

		rc = snapshot_write_image(r->env, r->log_path, r->snapshot, &header, image, err);
		image_unref(image);
	}
	delta_fini(&delta);
	return rc;
}

/* ---- Replacing the log ----------------------------------------------------------------------- */

struct name_list {
	char **items;
	size_t count, cap;
};

static int name_list_add(void *ctx, const char *name, bool is_dir)
{
	struct name_list *list = ctx;

	if (is_dir)
		return 0;
	list->items = grow_array(list->items, list->count, &list->cap, sizeof(*list->items));
	list->items[list->count++] = xstrdup(name);
	return 0;
}

static const char *path_in(struct recovery *r, const char *dir, const char *name)
{
	return arena_printf(&r->arena, "%s/%s", dir, name);
}

static int copy_bytes(struct env *env, int from, int to)
{
	uint8_t *data = xmalloc(COPY_BYTES);
	ssize_t got = 1;
	int rc = 0;

	for (int64_t pos = 0; rc == 0 && got > 0; pos += got) {
		got = env_read(env, from, data, COPY_BYTES, pos);
		rc = got <= 0 ? (int)got : env_write(env, to, data, (size_t)got, pos);
	}
	free(data);
	return rc < 0 ? rc : env->ops->fsync(env, to);
}

static int copy_file(struct env *env, const char *from_path, const char *to_path, struct err *err)
{
	int from = env->ops->open(env, from_path, ENV_READ);

	if (from < 0)
		return err_sys(err, from, "%s", from_path);
	int to = env->ops->open(env, to_path, ENV_WRITE | ENV_CREATE | ENV_EXCLUSIVE);
	int rc = to < 0 ? to : copy_bytes(env, from, to);

	if (to >= 0)
		env->ops->close(env, to);
	env->ops->close(env, from);
	return rc < 0 ? err_sys(err, rc, "cannot copy %s to %s", from_path, to_path) : 0;
}

/* Copies the log into a stray directory, which no broker opens or removes. Until the copy is
 * complete, it is named as a deleted one. */
static int save_log(struct recovery *r, const struct name_list *files, struct err *err)
{
	struct env *env = r->env;
	char name[LOG_DIR_NAME_MAX];

	log_dir_suffixed_name(env, METADATA_TOPIC "-0", "delete", name);
	const char *partial = path_in(r, r->dir->path, name);
	int rc = env_make_dir(env, partial);

	if (rc < 0)
		return err_sys(err, rc, "%s", partial);
	for (size_t i = 0; i < files->count; i++) {
		rc = copy_file(env, path_in(r, r->log_path, files->items[i]),
			       path_in(r, partial, files->items[i]), err);
		if (rc < 0)
			return rc;
	}
	log_dir_suffixed_name(env, METADATA_TOPIC "-0", "stray", name);
	r->saved_path = path_in(r, r->dir->path, name);
	rc = env->ops->fsync_dir(env, partial);
	if (rc == 0)
		rc = env->ops->rename(env, partial, r->saved_path);
	if (rc == 0)
		rc = env->ops->fsync_dir(env, r->dir->path);
	return rc < 0 ? err_sys(err, rc, "%s", r->saved_path) : 0;
}

static int write_old_controllers(struct recovery *r, struct err *err)
{
	const char *path = path_in(r, r->log_path, OLD_CONTROLLERS_FILE);
	const char *text = arena_printf(&r->arena, "%" PRId64 "\n", env_wall_ms(r->env) + FENCE_MS);

	for (size_t i = 0; i < r->old_controller_count; i++)
		text = arena_printf(&r->arena, "%s%.*s %d\n", text, STR(r->old_controllers[i].host),
				    r->old_controllers[i].port);
	int rc = env_write_file(r->env, path, text, strlen(text));

	return rc < 0 ? err_sys(err, rc, "%s", path) : 0;
}

static int remove_log(struct recovery *r, const struct name_list *files, struct err *err)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < files->count; i++)
		/* That file has been replaced, and with it any temporary file of a crashed run. */
		if (strncmp(files->items[i], OLD_CONTROLLERS_FILE, strlen(OLD_CONTROLLERS_FILE)) !=
		    0)
			rc = r->env->ops->unlink(r->env, path_in(r, r->log_path, files->items[i]));
	if (rc == 0)
		rc = r->env->ops->fsync_dir(r->env, r->log_path);
	return rc < 0 ? err_sys(err, rc, "cannot remove the old files of %s", r->log_path) : 0;
}

/* The snapshot's rename is the commit point: raft_open() discards a log that ends before it. */
int recovery_commit(struct recovery *r, struct err *err)
{
	struct name_list files = {0};
	int rc = env_make_dir(r->env, r->log_path);

	assert(r->source);
	if (rc == -EEXIST)
		rc = r->env->ops->list(r->env, r->log_path, name_list_add, &files);
	if (rc < 0)
		err_sys(err, rc, "%s", r->log_path);
	if (rc == 0)
		rc = save_log(r, &files, err);
	if (rc == 0)
		rc = write_old_controllers(r, err);
	if (rc == 0)
		rc = write_snapshot(r, err);
	if (rc == 0)
		only_voter_set(r->env, r->dir->path, false);
	if (rc == 0)
		rc = remove_log(r, &files, err);
	for (size_t i = 0; i < files.count; i++)
		free(files.items[i]);
	free(files.items);
	return rc;
}

/* ---- Nodes of the old history ---------------------------------------------------------------- */

static void note_check(struct recovery_check *check, const char *key, const char *ends)
{
	struct snapshot_id committed = check->committed;

	/* The node's own log may continue that recovery. */
	if (strncmp(key, NOTE_PREFIX, strlen(NOTE_PREFIX)) != 0 ||
	    strtoll(key + strlen(NOTE_PREFIX), NULL, 10) <= committed.epoch)
		return;
	check->is_dropped = true;
	for (bool is_source = true;; is_source = false) {
		char *rest;
		int64_t id = strtoll(ends, &rest, 10);
		int64_t end_offset = strtoll(rest, &rest, 10);
		int64_t epoch = strtoll(rest, &rest, 10);

		if (rest == ends)
			return;
		if (is_source)
			check->kept = (struct snapshot_id){end_offset, (int32_t)epoch};
		if ((is_source || id == check->node_id) && committed.end_offset <= end_offset &&
		    committed.epoch <= epoch) {
			check->is_dropped = false;
			check->is_compared |= id == check->node_id;
		}
		ends = rest;
	}
}

int recovery_check_record(void *ctx, struct slice value, struct err *err UNUSED)
{
	struct recovery_check *check = ctx;
	const struct record_type *type;
	struct arena arena;
	int16_t version;
	void *record;

	if (check->is_dropped)
		return 0;
	arena_init(&arena);
	if (metadata_record_decode(RECORDS_METADATA, value, &arena, &type, &version, &record,
				   NULL) == 0 &&
	    type->type == CONFIG_RECORD) {
		const struct config_record *c = record;

		if (c->resource_type == CONFIG_RESOURCE_TOPIC &&
		    str_is(c->resource_name, METADATA_TOPIC) && !str_is_null(c->value))
			note_check(check, arena_strndup(&arena, c->name.data, c->name.len),
				   arena_strndup(&arena, c->value.data, c->value.len));
	}
	arena_fini(&arena);
	return 0;
}
