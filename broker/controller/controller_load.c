/* What others wrote, or an earlier life of this node: the committed log, replayed into
 * the same state as what this node appends. */
#include "base/say.h"
#include "controller/controller_int.h"

#include <inttypes.h>

#define SAY_PLACE "broker/controller"
#define LOAD_BYTES (1024 * 1024) /* of the log, read at once */
/* An active controller writes more often. A longer gap is a pause or a step of its clock. */
#define BATCH_GAP_MAX_MS 5000

static int load_batch(struct image_delta *delta, const struct batch *b, struct arena *scratch,
		      struct err *err)
{
	struct record_iter it;
	struct record record;
	int rc;

	if (batch_is_control(b))
		return 0;
	rc = record_iter_init(&it, b, NULL, METADATA_BATCH_BYTES_MAX);
	while (rc == 0) {
		rc = record_next(&it, &record);
		if (rc <= 0)
			break;
		rc = delta_replay_bytes(delta, record.value, record.offset, scratch, err);
		arena_reset(scratch);
		if (rc < 0)
			return rc;
	}
	return rc < 0 ? err_sys(err, rc, "metadata batch at %" PRId64, b->base_offset) : 0;
}

/* The log begins later than what is loaded: what was before it is in a snapshot, which replaces the
 * whole image. Who compares it with the one before sees what changed. */
static int load_snapshot(struct controller *c, struct err *err)
{
	struct snapshot_id id = raft_latest_snapshot(c->raft);
	struct snapshot_contents contents;
	const struct image *image;
	struct arena arena;
	int rc;

	if (id.end_offset <= c->uncommitted_end)
		return err_set(err, E_CORRUPT,
			       "the metadata log has no offset %" PRId64
			       " and no snapshot beyond it",
			       c->uncommitted_end);
	arena_init(&arena);
	rc = snapshot_read_image(c->env, raft_dir(c->raft), id, &arena, &contents, &image, err);
	arena_fini(&arena);
	if (rc < 0)
		return rc;
	delta_reset(&c->uncommitted, image);
	c->uncommitted.image.unverified_end = raft_unverified_end(c->raft);
	c->loaded_epoch = id.epoch;
	c->loaded_ms = image_timestamp_ms(image);
	image_unref(image);
	c->uncommitted_end = id.end_offset;
	say_info("loaded the metadata snapshot at offset %" PRId64, id.end_offset);
	return 0;
}

/* Each epoch counts separately, because a new controller starts every broker's session anew. */
static void track_unfenced(struct controller *c, const struct batch *b)
{
	const struct image_broker *self =
		image_broker(delta_image(&c->uncommitted), c->options.node_id);

	if (!self || self->fenced || b->base_offset < c->disk_end ||
	    b->partition_leader_epoch != c->loaded_epoch)
		c->unfenced_ms = 0;
	else if (b->max_timestamp > c->loaded_ms)
		c->unfenced_ms += MIN(b->max_timestamp - c->loaded_ms, BATCH_GAP_MAX_MS);
	c->unfenced_max_ms = MAX(c->unfenced_max_ms, c->unfenced_ms);
}

int64_t controller_fetched_unfenced_ms(const struct controller *c)
{
	return c->disk_end > 0 ? c->unfenced_max_ms : 0;
}

/* The batches that raft has behind what is loaded; `more` false: there are none. */
static int load_some(struct controller *c, struct arena *scratch, bool *more, struct err *err)
{
	struct slice bytes;
	const uint8_t *data;
	struct batch b;
	size_t len;
	int rc = raft_read(c->raft, c->uncommitted_end, LOAD_BYTES, &bytes, err);

	*more = rc == 0 && bytes.data;
	if (rc == E_OFFSET_RANGE) {
		*more = true;
		return load_snapshot(c, err);
	}
	if (!*more)
		return rc;
	data = bytes.data;
	len = bytes.len;
	while (rc == 0 && batch_next(&b, &data, &len) > 0) {
		track_unfenced(c, &b);
		rc = load_batch(&c->uncommitted, &b, scratch, err);
		c->uncommitted_end = batch_next_offset(&b);
		c->record_bytes += (int64_t)b.size_bytes;
		c->loaded_epoch = b.partition_leader_epoch;
		c->loaded_ms = b.max_timestamp;
	}
	slice_unref(&bytes);
	return rc;
}

static int check_level(struct str name, int16_t level, struct err *err)
{
	const struct feature *f = feature_find(name);
	int min = f ? f->min : 0, max = f ? f->max : 0;

	if (level == 0 || (level >= min && level <= max))
		return 0;
	return err_set(err, E_UNSUPPORTED,
		       "the cluster has %.*s %d, but this release supports only levels %d to %d",
		       STR(name), level, min, max);
}

int controller_check_features(const struct image *image, struct err *err)
{
	int rc = check_level(STR_LIT(METADATA_VERSION_FEATURE), image_metadata_version(image), err);

	for (const struct image_feature *f = image_feature_next(image, STR_NULL); f && rc == 0;
	     f = image_feature_next(image, f->name))
		rc = check_level(f->name, f->level, err);
	return rc;
}

int controller_load(struct controller *c, struct err *err)
{
	struct arena scratch;
	int64_t loaded = c->uncommitted_end;
	bool more = true;
	int rc = 0;

	arena_init(&scratch);
	while (rc == 0 && more && c->uncommitted_end < raft_high_watermark(c->raft))
		rc = load_some(c, &scratch, &more, err);
	arena_fini(&scratch);
	if (rc == 0)
		rc = controller_check_features(delta_image(&c->uncommitted), err);
	if (rc < 0 || c->uncommitted_end == loaded || delta_in_transaction(&c->uncommitted))
		return rc;
	delta_set_kraft_version(&c->uncommitted, raft_kraft_version(c->raft));
	image_unref(c->last);
	c->last = delta_publish(&c->uncommitted, c->uncommitted_end - 1, c->loaded_epoch,
				c->loaded_ms);
	controller_commit_image(c, image_ref(c->last));
	return 0;
}

int controller_preview(struct controller *c, const struct image **out, struct err *err)
{
	int64_t offset = c->uncommitted_end;
	struct image_delta delta;
	struct arena scratch;
	int rc = 0;

	arena_init(&scratch);
	delta_init(&delta, c->last);
	while (rc == 0) {
		int64_t from = offset;
		struct slice bytes, rest;
		struct batch b;

		rc = raft_read_uncommitted(c->raft, offset, LOAD_BYTES, &bytes, err);
		if (rc < 0 || !bytes.data)
			break;
		rest = bytes;
		while (rc == 0 && batch_next(&b, &rest.data, &rest.len) > 0) {
			rc = load_batch(&delta, &b, &scratch, err);
			offset = batch_next_offset(&b);
		}
		slice_unref(&bytes);
		if (rc == 0 && offset <= from)
			rc = err_sys(err, E_CORRUPT, "metadata batch at %" PRId64, from);
	}
	if (rc == 0)
		*out = delta_in_transaction(&delta)
			       ? image_ref(delta.rollback)
			       : delta_publish(&delta, offset - 1, c->loaded_epoch, c->loaded_ms);
	delta_fini(&delta);
	arena_fini(&scratch);
	return rc;
}
