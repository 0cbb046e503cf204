/* An entry is a copy of bytes that its segment had, and still has to have while its key exists. So
 * the entries may be replayed in any order and any number of times, also those that were retired
 * long ago. */
#include "log/journal_replay.h"

#include "base/fault.h"
#include "base/mem.h"
#include "base/say.h"
#include "log/journal_format.h"
#include "log/log_int.h"
#include "wire/old_batch.h"

#include <errno.h>
#include <inttypes.h>

#define SAY_PLACE "broker/log"

enum {
	WINDOW_BYTES = 4 * JOURNAL_BATCHES_BYTES_MAX,
	/* Segments that are open at once, since a start may have few descriptors. */
	OPEN_FILES_MAX = 16,
};
static_assert((size_t)WINDOW_BYTES >= (size_t)2 * JOURNAL_ENTRY_BYTES_MAX);

struct paths {
	char **items;
	size_t count, cap;
};

/* The segment that a key belongs to. */
struct target {
	struct map_node node;
	int64_t key;
	char *path; /* of the .log file; NULL: the entries are void */
	int64_t mtime_ms;
	int fd; /* -1: closed */
	int rc; /* of its sync */
	int64_t restored_bytes;
};

struct replay {
	struct env *env;
	const char *dir;
	bool is_dry_run;
	struct arena arena;
	struct paths files, strays;
	struct map by_key;
	struct target **targets; /* those with a path */
	size_t target_count, target_cap;
	size_t open_count;
	size_t sync_thread_count;
	uint8_t *window; /* of a journal file */
	uint8_t *found;  /* what the segment has in place of an entry */
};

static int replay_list_entry(void *ctx, const char *name, bool is_dir)
{
	struct replay *r = ctx;
	struct log_dir_entry entry;
	struct paths *paths = nullptr;

	if (!is_dir && strncmp(name, JOURNAL_FILE_PREFIX, strlen(JOURNAL_FILE_PREFIX)) == 0)
		paths = &r->files;
	if (is_dir && log_dir_parse_name(&entry, name) == 0 && entry.kind == LOG_DIR_STRAY)
		paths = &r->strays;
	if (!paths)
		return 0;
	paths->items = grow_array(paths->items, paths->count, &paths->cap, sizeof(char *));
	paths->items[paths->count++] = arena_printf(&r->arena, "%s/%s", r->dir, name);
	return 0;
}

/* ---- Segments -------------------------------------------------------------------------------- */

/* Sets the target's path if the partition directory `dir` has its key and its segment. */
static int target_look_in(struct replay *r, struct target *t, const char *dir, int64_t base_offset)
{
	char path[LOG_PATH_MAX];
	struct env_stat st;

	if (strlen(dir) + 64 > LOG_PATH_MAX)
		return -ENAMETOOLONG;
	file_path(path, dir, t->key, JOURNAL_KEY_SUFFIX);
	int rc = r->env->ops->stat(r->env, path, &st);

	file_path(path, dir, base_offset, ".log");
	if (rc == 0)
		rc = r->env->ops->stat(r->env, path, &st);
	if (rc < 0)
		return rc == -ENOENT || rc == -ENOTDIR ? 0 : rc;
	t->path = arena_strdup(&r->arena, path);
	t->mtime_ms = st.mtime_ms;
	r->targets =
		grow_array(r->targets, r->target_count, &r->target_cap, sizeof(struct target *));
	r->targets[r->target_count++] = t;
	return 0;
}

static int target_find(struct replay *r, const struct journal_entry *entry, struct target **out)
{
	struct map_node *node = map_get(&r->by_key, &entry->key, sizeof(entry->key));

	if (node) {
		*out = CONTAINER_OF(node, struct target, node);
		return 0;
	}
	struct target *t = arena_alloc(&r->arena, sizeof(*t));

	*t = (struct target){.key = entry->key, .fd = -1};
	map_put(&r->by_key, &t->node, &t->key, sizeof(t->key));
	*out = t;

	const char *dir = arena_printf(&r->arena, "%s/%.*s", r->dir, STR(entry->name));
	int rc = target_look_in(r, t, dir, entry->base_offset);

	/* A log that was set aside may be the only copy of its records. */
	for (size_t i = 0; rc == 0 && !t->path && i < r->strays.count; i++)
		rc = target_look_in(r, t, r->strays.items[i], entry->base_offset);
	return rc;
}

static void targets_close(struct replay *r)
{
	for (size_t i = 0; r->open_count > 0; i++) {
		struct target *t = r->targets[i];

		if (t->fd < 0)
			continue;
		r->env->ops->close(r->env, t->fd);
		t->fd = -1;
		r->open_count--;
	}
}

static int target_open(struct replay *r, struct target *t)
{
	if (t->fd >= 0)
		return 0;
	if (r->open_count == OPEN_FILES_MAX)
		targets_close(r);
	int fd = r->env->ops->open(r->env, t->path, r->is_dry_run ? ENV_READ : ENV_WRITE);

	if (fd < 0)
		return fd;
	t->fd = fd;
	r->open_count++;
	return 0;
}

/* Whether the segment has another intact batch where the entry has one. Only the checksums tell: a
 * torn write can spare all that they cover, and take the base offset. */
static bool entry_conflicts(const struct replay *r, const struct target *t,
			    const struct journal_entry *entry)
{
	const uint8_t *data = entry->batches;
	size_t len = entry->batches_len;
	int64_t pos = entry->pos;
	struct batch ours;
	struct batch theirs;

	for (; batch_next_any(&ours, &data, &len) == 1; pos += (int64_t)ours.size_bytes) {
		ssize_t n = env_read(r->env, t->fd, r->found, BATCH_HEADER_BYTES, pos);

		if (n < 0 || batch_parse_header_any(&theirs, r->found, (size_t)n) < 0 ||
		    batch_check(&theirs) < 0 || theirs.crc == ours.crc)
			continue;
		uint32_t crc = 0;
		size_t done = 0;

		while (n > 0 && done < theirs.size_bytes) {
			n = env_read(
				r->env, t->fd, r->found,
				MIN(theirs.size_bytes - done, (size_t)JOURNAL_BATCHES_BYTES_MAX),
				pos + (int64_t)done);
			crc = batch_any_crc_more(&theirs, crc, done, r->found, (size_t)MAX(n, 0));
			done += (size_t)MAX(n, 0);
		}
		if (done == theirs.size_bytes && crc == theirs.crc)
			return true;
	}
	return false;
}

static int replay_entry(struct replay *r, const struct journal_entry *entry)
{
	struct target *t;
	int rc = target_find(r, entry, &t);

	if (rc < 0 || !t->path)
		return rc;
	rc = target_open(r, t);
	if (rc < 0)
		return rc;
	ssize_t n = env_read(r->env, t->fd, r->found, entry->batches_len, entry->pos);
	bool is_equal = n == (ssize_t)entry->batches_len &&
			memcmp(r->found, entry->batches, entry->batches_len) == 0;

	if (!is_equal && entry_conflicts(r, t, entry)) {
		if (!r->is_dry_run)
			say_warn("%s: ignoring a journal entry: position %" PRId64
				 " holds other records",
				 t->path, entry->pos);
		return 0;
	}
	if (!is_equal)
		t->restored_bytes += (int64_t)entry->batches_len;
	if (r->is_dry_run)
		return 0;
	/* Equal bytes may be only in the page cache: see recover_rewrite(). */
	rc = env_write(r->env, t->fd, entry->batches, entry->batches_len, entry->pos);
	return is_equal && log_no_space(rc) ? 0 : rc;
}

static void targets_sync(void *ctx, size_t thread_index)
{
	const struct replay *r = ctx;
	struct env *env = r->env;

	for (size_t i = thread_index; i < r->target_count; i += r->sync_thread_count) {
		struct target *t = r->targets[i];
		int fd = env->ops->open(env, t->path, ENV_WRITE);

		t->rc = fd;
		if (fd < 0)
			continue;
		/* Retention takes it for the age of records without timestamps. */
		(void)env->ops->set_mtime(env, fd, t->mtime_ms);
		t->rc = log_fsync(env, fd);
		env->ops->close(env, fd);
	}
}

/* ---- Journal files --------------------------------------------------------------------------- */

static int replay_entries(struct replay *r, int fd)
{
	int64_t window_pos = 0;
	int64_t pos = 0;
	ssize_t window_len = env_read(r->env, fd, r->window, WINDOW_BYTES, 0);

	while (window_len >= 0 && pos < window_pos + window_len) {
		size_t at = (size_t)(pos - window_pos);
		struct journal_entry entry;

		if (journal_entry_parse(&entry, r->window + at, (size_t)window_len - at)) {
			int rc = replay_entry(r, &entry);

			if (rc < 0)
				return rc;
			pos += (int64_t)journal_entry_len(&entry);
		} else {
			pos += JOURNAL_BLOCK_BYTES - (pos % JOURNAL_BLOCK_BYTES);
		}
		if (pos + JOURNAL_ENTRY_BYTES_MAX > window_pos + WINDOW_BYTES) {
			window_pos = pos;
			window_len = env_read(r->env, fd, r->window, WINDOW_BYTES, pos);
		}
	}
	return (int)MIN(window_len, 0);
}

static int replay_files(struct replay *r, struct err *err)
{
	struct env *env = r->env;
	int rc = env->ops->list(env, r->dir, replay_list_entry, r);

	if (rc < 0)
		return err_sys(err, rc, "%s", r->dir);
	if (r->files.count == 0 || FAULT(journal_not_replayed))
		return 0;
	r->window = arena_alloc(&r->arena, WINDOW_BYTES);
	r->found = arena_alloc(&r->arena, JOURNAL_BATCHES_BYTES_MAX);
	for (size_t i = 0; i < r->files.count; i++) {
		int fd = env->ops->open(env, r->files.items[i], ENV_READ);

		rc = fd < 0 ? fd : replay_entries(r, fd);
		if (fd >= 0)
			env->ops->close(env, fd);
		targets_close(r);
		if (rc < 0)
			return err_sys(err, rc, "replaying %s", r->files.items[i]);
	}
	return 0;
}

static int replay_finish(struct replay *r, parallel_fn *parallel, struct err *err)
{
	r->sync_thread_count = parallel ? MIN(r->target_count, (size_t)OPEN_FILES_MAX) : 1;
	if (r->sync_thread_count > 1)
		parallel(r->sync_thread_count, r, targets_sync);
	else
		targets_sync(r, 0);
	int64_t restored_bytes = 0;

	for (size_t i = 0; i < r->target_count; i++) {
		if (r->targets[i]->rc < 0)
			return err_sys(err, r->targets[i]->rc, "%s", r->targets[i]->path);
		restored_bytes += r->targets[i]->restored_bytes;
	}
	if (restored_bytes > 0)
		say_info("%s: restored %" PRId64 " bytes of records from the journal", r->dir,
			 restored_bytes);
	for (size_t i = 0; i < r->files.count; i++) {
		int rc = r->env->ops->unlink(r->env, r->files.items[i]);

		if (rc < 0)
			return err_sys(err, rc, "%s", r->files.items[i]);
	}
	return 0;
}

static void replay_fini(struct replay *r)
{
	map_fini(&r->by_key);
	free(r->files.items);
	free(r->strays.items);
	free(r->targets);
	arena_fini(&r->arena);
}

/* The journal is the obvious thing to delete, and the only copy of some records. */
static int replay_explain_full(const struct replay *r, int rc, struct err *err)
{
	int64_t bytes = 0;
	struct env_stat st;

	for (size_t i = 0; i < r->files.count; i++)
		if (r->env->ops->stat(r->env, r->files.items[i], &st) == 0)
			bytes += st.size_bytes;
	return err_set(err, rc,
		       "%s: the disk is full: free up to %" PRId64 " KiB to restore acknowledged "
		       "records from the journal, and do not remove " JOURNAL_FILE_PREFIX "*",
		       r->dir, (bytes + 1023) / 1024);
}

int journal_replay(struct log_dir *dir, struct err *err)
{
	struct replay r = {.env = dir->env, .dir = dir->path};

	map_init(&r.by_key);
	int rc = replay_files(&r, err);

	if (rc == 0 && r.files.count > 0)
		rc = replay_finish(&r, dir->parallel, err);
	if (log_no_space(rc))
		rc = replay_explain_full(&r, rc, err);
	replay_fini(&r);
	return rc;
}

static void survey_take(struct journal_survey *survey, struct env *env, struct str dir)
{
	arena_reset(&survey->arena);
	survey->dir = arena_strndup(&survey->arena, dir.data, dir.len);

	struct replay r = {.env = env, .dir = survey->dir, .is_dry_run = true};

	map_init(&r.by_key);
	(void)replay_files(&r, nullptr);
	survey->segment_paths = arena_array(&survey->arena, r.target_count, sizeof(char *));
	survey->segment_count = 0;
	for (size_t i = 0; i < r.target_count; i++)
		if (r.targets[i]->restored_bytes > 0)
			survey->segment_paths[survey->segment_count++] =
				arena_strdup(&survey->arena, r.targets[i]->path);
	replay_fini(&r);
}

bool journal_is_ahead(struct journal_survey *survey, struct env *env, const char *path)
{
	const char *slash = strrchr(path, '/');
	size_t len = strlen(path);

	assert(slash);
	struct str dir = {path, (size_t)(slash - path)};

	if (!survey->dir || !str_is(dir, survey->dir))
		survey_take(survey, env, dir);
	for (size_t i = 0; i < survey->segment_count; i++)
		if (strncmp(survey->segment_paths[i], path, len) == 0 &&
		    survey->segment_paths[i][len] == '/')
			return true;
	return false;
}

void journal_survey_fini(struct journal_survey *survey)
{
	arena_fini(&survey->arena);
}
