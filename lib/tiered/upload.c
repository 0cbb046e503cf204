/* Uploading and deleting a segment. */
#include "tiered/tiered_int.h"

#include "base/env.h"
#include "base/mem.h"
#include "wire/old_batch.h"

#include <inttypes.h>

#define WINDOW_BYTES ((int64_t)256 << 10)

/* ---- Verifying the local segment ------------------------------------------------------------- */

/* Reads the segment in order. A batch may be larger than the window. */
struct scan {
	const struct object_piece *log;
	const struct object_watch *watch;
	struct env env;
	uint8_t *window;
	int64_t start, end; /* of the window in the segment */
};

/* Moves the window, if necessary, so that it holds `len` bytes from `pos`. */
static int scan_fill(struct scan *s, int64_t pos, int64_t len, struct err *err)
{
	if (pos >= s->start && pos + len <= s->end)
		return 0;
	s->start = pos;
	s->end = MIN(pos + WINDOW_BYTES, s->log->len);

	ssize_t n =
		env_read(&s->env, s->log->fd, s->window, (size_t)(s->end - pos), s->log->pos + pos);
	int rc = n < 0 ? (int)n : 0;

	if (rc == 0 && n < s->end - pos)
		return err_set(err, E_CORRUPT, "the local segment ends at position %" PRId64,
			       pos + n);
	if (rc == 0 && s->watch)
		rc = s->watch->progress(s->watch->ctx, 0);
	return rc < 0 ? err_sys(err, rc, "cannot read the local segment") : 0;
}

static int scan_damage(int64_t pos, const char *problem, struct err *err)
{
	return err_set(err, E_CORRUPT, "the local segment is damaged at position %" PRId64 ": %s",
		       pos, problem);
}

static int scan_batch(struct scan *s, int64_t pos, struct batch *b, struct err *err)
{
	int64_t header_len = MIN(s->log->len - pos, BATCH_HEADER_BYTES);
	int rc = scan_fill(s, pos, header_len, err);
	uint32_t crc = 0;

	if (rc < 0)
		return rc;
	if (batch_parse_header_any(b, s->window + (pos - s->start), (size_t)header_len) < 0 ||
	    (int64_t)b->size_bytes > s->log->len - pos)
		return scan_damage(pos, "invalid batch header", err);
	for (int64_t at = pos, end = pos + (int64_t)b->size_bytes; at < end; at = s->end) {
		rc = scan_fill(s, at, 1, err);
		if (rc < 0)
			return rc;
		crc = batch_any_crc_more(b, crc, (size_t)(at - pos), s->window + (at - s->start),
					 (size_t)(MIN(end, s->end) - at));
	}
	return crc == b->crc ? 0 : scan_damage(pos, "wrong checksum", err);
}

/* The checksum does not cover a batch's base offset. */
static int verify_log(const struct tiered_upload *upload, const struct object_watch *watch,
		      struct err *err)
{
	struct scan s = {.log = &upload->log, .watch = watch, .window = xmalloc(WINDOW_BYTES)};
	int64_t next_offset = upload->segment.start_offset;
	struct batch b = {0};
	int rc = 0;

	assert(!upload->log.data);
	env_posix_init(&s.env);
	for (int64_t pos = 0; pos < upload->log.len && rc == 0; pos += (int64_t)b.size_bytes) {
		rc = scan_batch(&s, pos, &b, err);
		if (rc < 0)
			break;
		if (b.base_offset < next_offset || b.last_offset_delta < 0 ||
		    b.base_offset > upload->metadata.last_offset - b.last_offset_delta)
			rc = scan_damage(pos, "offset out of order", err);
		else
			next_offset = batch_next_offset(&b);
	}
	free(s.window);
	return rc;
}

/* ---- Uploading ------------------------------------------------------------------------------- */

struct uploading {
	struct tiered_store *store;
	const struct tiered_segment *segment;
	const struct object_watch *watch;
	int64_t stored_bytes;
};

/* An earlier attempt at the key, or a request whose response was lost, may have left an unfinished
 * upload. The plugin never searches for them, so a server or a policy that does not allow it must
 * prevent neither tiering nor deletion. */
static int abort_uploads(struct tiered_store *store, const char *key,
			 const struct object_watch *watch, struct err *err)
{
	struct err own = {0};
	int rc = object_abort_uploads(store->objects, key, 0, watch, &own);

	if (rc == E_UNREACHABLE || rc == E_INTERRUPTED)
		return err_set(err, rc, "%s", err_message(&own));
	return 0;
}

static int upload_object(struct uploading *u, enum tiered_object object,
			 const struct object_piece *pieces, size_t count, struct err *err)
{
	struct object_info info;
	struct tiered_key key;
	int64_t len = 0;
	int rc = tiered_key_format(&key, u->store, u->segment, object, err);

	for (size_t i = 0; i < count; i++)
		len += pieces[i].len;
	if (rc == 0)
		rc = object_put(u->store->objects, key.text, pieces, count, u->watch, err);
	if (rc == 0 && object_put_is_multipart(u->store->objects, len))
		rc = abort_uploads(u->store, key.text, u->watch, err);
	if (rc < 0)
		return rc;
	u->stored_bytes += len;
	rc = object_stat(u->store->objects, key.text, &info, u->watch, err);
	if (rc == E_NOT_FOUND || (rc == 0 && info.size_bytes != len)) {
		err_set(err, E_UNREACHABLE, "the store has not kept the %" PRId64 " bytes uploaded",
			len);
		return tiered_key_error(u->store, &key, E_UNREACHABLE, err);
	}
	return rc;
}

/* Positions and sizes are Java ints. */
static int manifest_plan(struct tiered_manifest *m, const struct tiered_upload *upload,
			 struct err *err)
{
	int64_t pos = 0;

	for (int i = 0; i < TIERED_INDEX_COUNT; i++) {
		m->indexes[i] =
			(struct tiered_range){(int32_t)pos, (int32_t)upload->indexes[i].len};
		pos += upload->indexes[i].len;
	}
	m->size_bytes = (int32_t)upload->log.len;
	m->metadata = upload->metadata;
	if (pos > INT32_MAX || upload->log.len > INT32_MAX)
		return err_set(err, E_TOO_LARGE, "the segment is larger than 2 GiB");
	return 0;
}

int tiered_upload(struct tiered_store *store, const struct tiered_upload *upload,
		  struct out *custom_metadata, const struct object_watch *watch, struct err *err)
{
	struct uploading u = {.store = store, .segment = &upload->segment, .watch = watch};
	struct tiered_manifest manifest = {.chunk_bytes = store->chunk_bytes};
	struct out text;
	int rc = manifest_plan(&manifest, upload, err);

	if (rc < 0)
		return rc;
	out_init(&text, TIERED_MANIFEST_BYTES_MAX);
	tiered_manifest_write(&manifest, &upload->segment, &text);
	if (text.failed)
		rc = err_set(err, E_TOO_LARGE, "the segment has too many leader epochs");
	if (rc == 0)
		rc = verify_log(upload, watch, err);
	if (rc == 0)
		rc = upload_object(&u, TIERED_LOG, &upload->log, 1, err);
	if (rc == 0)
		rc = upload_object(&u, TIERED_INDEXES, upload->indexes, TIERED_INDEX_COUNT, err);
	if (rc == 0) {
		const struct object_piece piece = {.data = text.data, .len = (int64_t)text.len};

		rc = upload_object(&u, TIERED_MANIFEST, &piece, 1, err);
	}
	if (rc == 0 && custom_metadata)
		tiered_key_write_custom(store, &upload->segment, u.stored_bytes, custom_metadata);
	out_fini(&text);
	return rc;
}

/* ---- Deleting -------------------------------------------------------------------------------- */

int tiered_delete(struct tiered_store *store, const struct tiered_segment *segment,
		  const struct object_watch *watch, struct err *err)
{
	struct object_info info;
	struct tiered_key key;
	int rc = tiered_key_format(&key, store, segment, TIERED_MANIFEST, err);

	if (rc == 0)
		rc = object_stat(store->objects, key.text, &info, watch, err);

	/* Searching for unfinished uploads is costly, and a complete segment has none. Without the
	 * permission to list the bucket, S3 denies access to a missing object. */
	bool is_incomplete = rc == E_NOT_FOUND || rc == E_AUTH;

	if (is_incomplete)
		rc = 0;
	for (int object = TIERED_MANIFEST; object >= 0 && rc == 0; object--) {
		rc = tiered_key_format(&key, store, segment, object, err);
		if (rc == 0 && is_incomplete)
			rc = abort_uploads(store, key.text, watch, err);
		if (rc == 0)
			rc = object_delete(store->objects, key.text, watch, err);
	}
	return rc;
}
