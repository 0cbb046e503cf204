#include "cmd/metadata_shell/shell_int.h"

#include "base/affix.h"
#include "base/mem.h"
#include "base/order.h"
#include "metadata/delta.h"
#include "metadata/snapshot.h"
#include "wire/segment_file.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define METADATA_DIRECTORY "__cluster_metadata-0"
#define SEGMENT_SUFFIX ".log"
#define SEGMENT_DIGITS 20

struct reader {
	struct image_delta delta;
	struct arena scratch;
	int64_t start; /* records before it are in the snapshot */
	bool has_footer;
	int64_t offset, timestamp_ms;
	int32_t epoch;
};

static int read_record(struct reader *r, const struct record *record, bool is_control,
		       struct err *err)
{
	int rc;

	if (is_control) {
		r->has_footer |= control_record_type(record) == CONTROL_SNAPSHOT_FOOTER;
		return 0;
	}
	if (record->offset < r->start)
		return 0;
	rc = delta_replay_bytes(&r->delta, record->value, record->offset, &r->scratch, err);
	arena_reset(&r->scratch);
	return rc;
}

static int read_batch(struct reader *r, const struct batch *b, struct err *err)
{
	struct record_iter it;
	struct record record;
	int rc;

	if (!segment_batch_is_valid(b))
		return err_set(err, E_CORRUPT, "wrong checksum");
	/* Controllers do not compress. */
	if (b->magic != BATCH_MAGIC || batch_codec(b) != COMPRESSION_NONE)
		return err_set(err, E_CORRUPT, "not a batch of metadata");
	rc = batch_check(b);
	if (rc == 0)
		rc = record_iter_init(&it, b, NULL, METADATA_BATCH_BYTES_MAX);
	while (rc == 0 && (rc = record_next(&it, &record)) > 0) {
		rc = read_record(r, &record, batch_is_control(b), err);
		if (rc < 0)
			return rc;
	}
	if (rc < 0)
		return err_sys(err, rc, "bad batch");
	if (batch_is_control(b) || batch_last_offset(b) < r->start)
		return 0;
	r->offset = batch_last_offset(b);
	r->epoch = b->partition_leader_epoch;
	r->timestamp_ms = b->max_timestamp;
	return 0;
}

static int read_file(struct reader *r, const char *path, struct err *err)
{
	struct segment_file f;
	struct batch b;
	int rc = segment_file_open(&f, path, err);

	if (rc < 0)
		return rc;
	while ((rc = segment_file_next(&f, &b, err)) > 0) {
		rc = read_batch(r, &b, err);
		if (rc < 0) {
			err_add(err, rc, "%s: at byte %" PRId64, path, f.batch_pos);
			break;
		}
	}
	/* A log may end in a partly written batch, but a snapshot must end with its footer. */
	if (rc == 0 && text_ends_with(path, SNAPSHOT_SUFFIX) && !r->has_footer)
		rc = err_set(err, E_CORRUPT, "%s: the snapshot has no footer", path);
	segment_file_close(&f);
	return rc;
}

/* ---- A directory: the newest snapshot, and the log from there on ----------------------------- */

struct listing {
	struct snapshot_id snapshot;
	char **segments;
	size_t count, cap;
};

static int list_directory(struct listing *l, const char *path, struct err *err)
{
	DIR *dir = opendir(path);
	struct dirent *entry;

	if (!dir)
		return err_sys(err, -errno, "%s", path);
	while ((entry = readdir(dir))) {
		struct snapshot_id id;

		if (snapshot_parse_name(entry->d_name, &id)) {
			if (id.end_offset > l->snapshot.end_offset)
				l->snapshot = id;
		} else if (strspn(entry->d_name, "0123456789") == SEGMENT_DIGITS &&
			   strcmp(entry->d_name + SEGMENT_DIGITS, SEGMENT_SUFFIX) == 0) {
			l->segments =
				grow_array(l->segments, l->count, &l->cap, sizeof(*l->segments));
			l->segments[l->count++] = xasprintf("%s/%s", path, entry->d_name);
		}
	}
	closedir(dir);
	if (l->count > 0)
		qsort(l->segments, l->count, sizeof(*l->segments), text_order);
	else if (l->snapshot.end_offset < 0)
		return err_set(err, E_NOT_FOUND, "%s: holds no metadata log", path);
	return 0;
}

static int read_directory(struct reader *r, const char *path, struct err *err)
{
	struct listing l = {.snapshot = SNAPSHOT_NONE};
	char name[SNAPSHOT_NAME_MAX];
	int rc = list_directory(&l, path, err);

	if (rc == 0 && l.snapshot.end_offset >= 0) {
		char *snapshot = xasprintf("%s/%s", path, snapshot_name(l.snapshot, name));

		rc = read_file(r, snapshot, err);
		free(snapshot);
		/* The offsets inside a snapshot are not log offsets. */
		r->start = l.snapshot.end_offset;
		r->offset = l.snapshot.end_offset - 1;
		r->epoch = l.snapshot.epoch;
	}
	for (size_t i = 0; i < l.count; i++) {
		if (rc == 0)
			rc = read_file(r, l.segments[i], err);
		free(l.segments[i]);
	}
	free(l.segments);
	return rc;
}

static bool is_directory(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static int read_path(struct reader *r, const char *path, struct err *err)
{
	char *inside;
	int rc;

	if (!is_directory(path))
		return read_file(r, path, err);
	inside = xasprintf("%s/%s", path, METADATA_DIRECTORY);
	rc = read_directory(r, is_directory(inside) ? inside : path, err);
	free(inside);
	return rc;
}

int shell_read_image(const char *path, const struct image **out, struct err *err)
{
	struct reader r = {.offset = -1, .epoch = -1, .timestamp_ms = -1};
	const struct image *empty = image_empty();
	int rc;

	delta_init(&r.delta, empty);
	arena_init(&r.scratch);
	rc = read_path(&r, path, err);
	if (rc == 0 && r.offset < 0)
		rc = err_set(err, E_CORRUPT, "%s: holds no metadata", path);
	if (rc == 0 && delta_in_transaction(&r.delta))
		rc = err_set(err, E_CORRUPT, "%s: ends inside a metadata transaction", path);
	if (rc == 0)
		*out = delta_publish(&r.delta, r.offset, r.epoch, r.timestamp_ms);
	arena_fini(&r.scratch);
	delta_fini(&r.delta);
	image_unref(empty);
	return rc;
}
