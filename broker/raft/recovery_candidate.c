/* The candidates of a recovery: this node's metadata log, and the exports of other nodes.
 *
 * The log is read without log_open(), which would repair it: a dry run must change nothing, and a
 * damaged log is still a candidate up to the damage. */
#include "raft/recovery.h"

#include "base/mem.h"
#include "log/log_dir.h"
#include "metadata/delta.h"
#include "metadata/image_write.h"
#include "raft/raft_int.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

/* The last record of an export is this config of METADATA_TOPIC. Its value is a JSON object. */
#define EXPORT_KEY "kavka.export"
#define EXPORT_FORMAT "{s:s, s:i, s:I, s:i, s:i, s:b, s:b, s:b}"
#define SEGMENT_DIGITS 20
#define MARKER_BYTES_MAX 4096

struct replay {
	struct recovery_candidate *candidate;
	struct image_delta delta;
	struct arena scratch;
	int64_t timestamp_ms;
};

static struct recovery_candidate *candidate_new(struct recovery *r)
{
	r->candidates = grow_array(r->candidates, r->candidate_count, &r->candidate_cap,
				   sizeof(*r->candidates));
	r->candidates[r->candidate_count] = (struct recovery_candidate){.node_id = NO_NODE};
	return &r->candidates[r->candidate_count++];
}

const struct recovery_candidate *recovery_find(const struct recovery *r, int32_t node_id)
{
	for (size_t i = 0; i < r->candidate_count; i++)
		if (r->candidates[i].node_id == node_id && !r->candidates[i].is_stray)
			return &r->candidates[i];
	return NULL;
}

/* ---- Replaying ------------------------------------------------------------------------------- */

static void replay_init(struct replay *p, struct recovery_candidate *candidate)
{
	const struct image *empty = image_empty();

	*p = (struct replay){.candidate = candidate};
	delta_init(&p->delta, empty);
	arena_init(&p->scratch);
	image_unref(empty);
}

/* Gives the candidate its image, without an unfinished metadata transaction. */
static void replay_fini(struct replay *p)
{
	struct recovery_candidate *c = p->candidate;

	if (delta_in_transaction(&p->delta)) {
		const struct image *before = image_ref(p->delta.rollback);

		delta_reset(&p->delta, before);
		image_unref(before);
	}
	c->image = delta_publish(&p->delta, c->end.end_offset - 1, c->end.epoch, p->timestamp_ms);
	delta_fini(&p->delta);
	arena_fini(&p->scratch);
}

static int replay_snapshot_record(void *ctx, struct slice value, struct err *err)
{
	struct replay *p = ctx;
	int rc = delta_replay_bytes(&p->delta, value, p->candidate->end.end_offset - 1, &p->scratch,
				    err);

	arena_reset(&p->scratch);
	return rc;
}

static int replay_snapshot(struct recovery *r, struct replay *p, const char *path, struct err *err)
{
	struct snapshot_contents contents;
	int rc = snapshot_read(r->env, path, &r->arena, &contents, replay_snapshot_record, p, err);

	p->timestamp_ms = contents.last_timestamp_ms;
	p->candidate->kraft_version = contents.kraft_version;
	return rc;
}

static int replay_control_record(struct replay *p, const struct record *record, struct err *err)
{
	enum control_type type;
	void *message;
	int rc = control_record_decode(record, &p->scratch, &type, &message, err);

	if (rc == 0 && type == CONTROL_KRAFT_VERSION)
		p->candidate->kraft_version =
			((struct kraft_version_record *)message)->kraft_version;
	return rc == E_UNSUPPORTED ? 0 : rc;
}

static int replay_batch(struct replay *p, const struct batch *b, struct err *err)
{
	struct record_iter it;
	struct record record;
	int rc = record_iter_init(&it, b, NULL, METADATA_BATCH_BYTES_MAX);

	while (rc == 0) {
		rc = record_next(&it, &record);
		if (rc <= 0)
			break;
		if (batch_is_control(b))
			rc = replay_control_record(p, &record, err);
		else
			rc = delta_replay_bytes(&p->delta, record.value, record.offset, &p->scratch,
						err);
		arena_reset(&p->scratch);
		if (rc < 0)
			return rc;
	}
	if (rc < 0)
		return err_sys(err, rc, "metadata batch at %" PRId64, b->base_offset);
	p->candidate->end = (struct snapshot_id){batch_next_offset(b), b->partition_leader_epoch};
	p->timestamp_ms = b->max_timestamp;
	return 0;
}

/* Replays the batch at `*pos` if it is the next of the log, and steps over it. Returns 1, or 0 at
 * the end of what is readable. */
static int replay_next(struct env *env, struct replay *p, int fd, int64_t *pos, struct err *err)
{
	struct recovery_candidate *c = p->candidate;
	uint8_t header[BATCH_HEADER_BYTES];
	ssize_t got = env_read(env, fd, header, sizeof(header), *pos);
	struct batch b;

	if (got == 0)
		return 0;
	if (got < 0 || batch_parse_header(&b, header, (size_t)got) < 0 ||
	    b.size_bytes > METADATA_BATCH_BYTES_MAX) {
		c->is_damaged = true;
		return 0;
	}
	int64_t start = *pos;

	*pos += (int64_t)b.size_bytes;
	if (b.base_offset < c->end.end_offset)
		return 1;
	uint8_t *data = xmalloc(b.size_bytes);

	got = env_read(env, fd, data, b.size_bytes, start);
	c->is_damaged = got < 0 || batch_parse(&b, data, (size_t)got) < 0 || !batch_crc_ok(&b) ||
			b.base_offset != c->end.end_offset ||
			b.partition_leader_epoch < c->end.epoch;
	int rc = c->is_damaged ? 0 : replay_batch(p, &b, err);

	free(data);
	return rc < 0 ? rc : !c->is_damaged;
}

static int replay_segment(struct recovery *r, struct replay *p, int64_t base_offset,
			  struct err *err)
{
	const char *path = arena_printf(&r->arena, "%s/%0*" PRId64 ".log", r->log_path,
					SEGMENT_DIGITS, base_offset);
	int fd = r->env->ops->open(r->env, path, ENV_READ);
	int64_t pos = 0;
	int rc = 1;

	if (fd < 0)
		return err_sys(err, fd, "%s", path);
	while (rc > 0)
		rc = replay_next(r->env, p, fd, &pos, err);
	r->env->ops->close(r->env, fd);
	return rc < 0 ? err_add(err, rc, "%s", path) : 0;
}

/* ---- This node's log ------------------------------------------------------------------------- */

/* Snapshots by their ids, or segments by their base offsets. */
struct file_list {
	struct snapshot_id *items;
	size_t count, cap;
};

struct log_files {
	struct file_list snapshots, segments;
};

static void file_list_add(struct file_list *list, struct snapshot_id id)
{
	list->items = grow_array(list->items, list->count, &list->cap, sizeof(*list->items));
	size_t i = list->count++;

	for (; i > 0 && list->items[i - 1].end_offset > id.end_offset; i--)
		list->items[i] = list->items[i - 1];
	list->items[i] = id;
}

static int log_files_add(void *ctx, const char *name, bool is_dir UNUSED)
{
	struct log_files *files = ctx;
	struct snapshot_id id;

	if (strspn(name, "0123456789") == SEGMENT_DIGITS &&
	    strcmp(name + SEGMENT_DIGITS, ".log") == 0)
		file_list_add(&files->segments, (struct snapshot_id){strtoll(name, NULL, 10), 0});
	else if (snapshot_parse_name(name, &id) && id.end_offset > 0)
		file_list_add(&files->snapshots, id);
	return 0;
}

/* Starts from the newest intact snapshot, or from nothing. */
static int replay_start(struct recovery *r, struct replay *p, const struct file_list *snapshots,
			struct err *err)
{
	struct recovery_candidate *c = p->candidate;
	char name[SNAPSHOT_NAME_MAX];

	for (size_t i = snapshots->count; i-- > 0;) {
		const char *path = arena_printf(&r->arena, "%s/%s", r->log_path,
						snapshot_name(snapshots->items[i], name));

		c->end = snapshots->items[i];
		int rc = replay_snapshot(r, p, path, err);

		if (rc != E_CORRUPT)
			return rc;
		const struct image *empty = image_empty();

		delta_reset(&p->delta, empty);
		image_unref(empty);
		c->end = SNAPSHOT_BOOTSTRAP;
		c->is_damaged = true;
	}
	return 0;
}

static int candidate_read_log(struct recovery *r, struct recovery_candidate *c, struct err *err)
{
	struct log_files files = {0};
	const struct file_list *segments = &files.segments;
	struct replay replay;
	int rc = r->env->ops->list(r->env, r->log_path, log_files_add, &files);

	replay_init(&replay, c);
	if (rc < 0 && rc != -ENOENT)
		err_sys(err, rc, "%s", r->log_path);
	else
		rc = replay_start(r, &replay, &files.snapshots, err);
	for (size_t i = 0; rc == 0 && i < segments->count; i++)
		if (i + 1 == segments->count ||
		    segments->items[i + 1].end_offset > c->end.end_offset)
			rc = replay_segment(r, &replay, segments->items[i].end_offset, err);
	replay_fini(&replay);
	free(files.snapshots.items);
	free(files.segments.items);
	return rc;
}

static bool file_exists(struct recovery *r, const char *dir, const char *name)
{
	struct env_stat st;

	return r->env->ops->stat(r->env, arena_printf(&r->arena, "%s/%s", dir, name), &st) == 0;
}

/* As the controller would judge it. A marker without the epoch of the registration may be that of
 * a start after a crash. log_dir_load() is of no use here, as it removes the marker. */
static bool broker_is_clean(struct recovery *r, const struct image_broker *registration)
{
	size_t count;
	const char *const *dirs = config_list(r->config, CONFIG_LOG_DIRS, &count);
	bool matches = registration != NULL;

	for (size_t i = 0; matches && i < count; i++) {
		const char *path = arena_printf(&r->arena, "%s/.kafka_cleanshutdown", dirs[i]);
		char *text;
		size_t len;

		if (env_read_file(r->env, path, MARKER_BYTES_MAX, &text, &len) < 0)
			return false;
		json_t *json = json_loadb(text, len, 0, NULL);
		const json_t *epoch = json_object_get(json, "brokerEpoch");

		matches =
			json_is_integer(epoch) && json_integer_value(epoch) == registration->epoch;
		json_decref(json);
		free(text);
	}
	return matches;
}

static int candidate_read(struct recovery *r, struct err *err)
{
	struct recovery_candidate *c = candidate_new(r);
	struct quorum_state state;

	c->node_id = config_node_id(r->config);
	c->has_refusal = file_exists(r, r->log_path, REFUSAL_FILE);
	/* The gap also covers the epochs of an unreadable file. */
	if (quorum_state_read(r->env, arena_printf(&r->arena, "%s/quorum-state", r->log_path),
			      &state, NULL) == 0)
		c->election_epoch = state.leader_epoch;
	int rc = candidate_read_log(r, c, err);

	c->is_clean = broker_is_clean(r, image_broker(c->image, c->node_id));
	return rc;
}

int recovery_open(struct recovery *r, struct env *env, const struct config *config, struct err *err)
{
	const char *path = config_metadata_log_dir(config);

	*r = (struct recovery){.env = env, .config = config};
	arena_init(&r->arena);
	if (!file_exists(r, path, "meta.properties"))
		return err_set(err, E_INVALID, "%s is not formatted, or cannot be read", path);
	int rc = log_dir_open(&r->dir, env, path, err);

	if (rc == -EAGAIN)
		return err_set(err, rc, "%s is locked by a running node: stop it first", path);
	if (rc < 0)
		return rc;
	if (!r->dir->meta.cluster_id || r->dir->meta.node_id != config_node_id(config))
		return err_set(err, E_INVALID, "%s is not formatted for node %d", path,
			       config_node_id(config));
	r->cluster_id = r->dir->meta.cluster_id;
	r->log_path = arena_printf(&r->arena, "%s/" METADATA_TOPIC "-0", r->dir->path);
	return candidate_read(r, err);
}

void recovery_close(struct recovery *r)
{
	for (size_t i = 0; i < r->candidate_count; i++)
		image_unref(r->candidates[i].image);
	free(r->candidates);
	free(r->old_controllers);
	log_dir_close(r->dir);
	arena_fini(&r->arena);
}

/* ---- Exports --------------------------------------------------------------------------------- */

static struct config_record export_record(struct str value)
{
	return (struct config_record){.resource_type = CONFIG_RESOURCE_TOPIC,
				      .resource_name = STR_LIT(METADATA_TOPIC),
				      .name = STR_LIT(EXPORT_KEY),
				      .value = value};
}

static int export_write(struct recovery *r, struct snapshot_writer *w, struct err *err)
{
	const struct recovery_candidate *c = &r->candidates[0];
	json_t *json = json_pack(EXPORT_FORMAT, "clusterId", r->cluster_id, "nodeId", c->node_id,
				 "endOffset", (json_int_t)c->end.end_offset, "epoch", c->end.epoch,
				 "electionEpoch", c->election_epoch, "clean", c->is_clean,
				 "damaged", c->is_damaged, "refusal", c->has_refusal);

	if (c->is_stray)
		json_object_set_new(json, "stray", json_true());
	char *text = json_dumps(json, JSON_COMPACT);

	json_decref(json);
	if (!text)
		return err_set(err, E_INVALID, "the cluster id is not UTF-8");
	struct config_record record = export_record(str_of(text));
	int rc = image_write(c->image, snapshot_writer_add, w, err);

	if (rc == 0)
		rc = snapshot_writer_add(w, &config_record_desc, 0, &record, err);
	free(text);
	return rc;
}

int recovery_export(struct recovery *r, const char *path, struct err *err)
{
	const struct recovery_candidate *c = &r->candidates[0];
	const struct snapshot_header header = {.last_timestamp_ms = image_timestamp_ms(c->image),
					       .now_ms = env_wall_ms(r->env),
					       .kraft_version = c->kraft_version};
	struct snapshot_writer w;
	int rc = snapshot_writer_open_path(&w, r->env, path, c->end.epoch, &header, err);

	if (rc < 0)
		return rc;
	rc = export_write(r, &w, err);
	if (rc == 0)
		return snapshot_writer_finish(&w, err);
	snapshot_writer_abort(&w);
	return rc;
}

int recovery_save(const struct raft *raft, const char *path, struct err *err)
{
	struct recovery r = {.env = raft->options.env, .log_path = raft->dir};
	struct recovery_candidate *c = candidate_new(&r);

	arena_init(&r.arena);
	r.cluster_id = arena_printf(&r.arena, "%.*s", STR(raft->cluster_id));
	c->node_id = raft->options.node_id;
	c->election_epoch = raft->state.leader_epoch;
	c->is_stray = true;
	int rc = candidate_read_log(&r, c, err);

	if (rc == 0)
		rc = recovery_export(&r, path, err);
	recovery_close(&r);
	return rc;
}

/* Takes the candidate's description out of the replayed export. */
static int export_describe(struct recovery *r, struct replay *p, struct err *err)
{
	struct recovery_candidate *c = p->candidate;
	const struct image_config *config = image_config(
		delta_image(&p->delta), CONFIG_RESOURCE_TOPIC, STR_LIT(METADATA_TOPIC));
	struct str text = image_config_value(config, STR_LIT(EXPORT_KEY));
	json_t *json = str_is_null(text) ? NULL : json_loadb(text.data, text.len, 0, NULL);
	struct config_record removal = export_record(STR_NULL);
	int node_id, is_clean, is_damaged, has_refusal, rc;
	const char *cluster_id;
	json_int_t end_offset;

	c->is_stray = json_is_true(json_object_get(json, "stray"));
	if (json_unpack(json, EXPORT_FORMAT, "clusterId", &cluster_id, "nodeId", &node_id,
			"endOffset", &end_offset, "epoch", &c->end.epoch, "electionEpoch",
			&c->election_epoch, "clean", &is_clean, "damaged", &is_damaged, "refusal",
			&has_refusal) < 0 ||
	    end_offset < 0 || c->end.epoch < 0) {
		rc = err_set(err, E_INVALID, "not written by kavka storage export-metadata");
	} else if (strcmp(cluster_id, r->cluster_id) != 0) {
		rc = err_set(err, E_INVALID, "belongs to cluster %s, but this node to %s",
			     cluster_id, r->cluster_id);
	} else if (!c->is_stray && recovery_find(r, node_id)) {
		rc = err_set(err, E_INVALID, "node %d is already a candidate", node_id);
	} else {
		c->node_id = node_id;
		c->end.end_offset = end_offset;
		c->is_clean = is_clean;
		c->is_damaged = is_damaged;
		c->has_refusal = has_refusal;
		rc = delta_replay(&p->delta, CONFIG_RECORD, &removal, end_offset - 1, err);
	}
	json_decref(json);
	return rc;
}

int recovery_add(struct recovery *r, const char *path, struct err *err)
{
	struct replay replay;

	replay_init(&replay, candidate_new(r));
	int rc = replay_snapshot(r, &replay, path, err);

	if (rc == 0) {
		rc = export_describe(r, &replay, err);
		if (rc < 0)
			err_add(err, rc, "%s", path);
	}
	replay_fini(&replay);
	return rc;
}
