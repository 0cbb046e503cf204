#include "backup/bucket.h"

#include "backup/lease.h"
#include "backup/manifest.h"
#include "backup/readahead.h"
#include "base/affix.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#define RECORDS "records"
#define COPY_BYTES ((int64_t)1 << 20)
/* About 20 s of backoff. */
#define ATTEMPT_COUNT 8

/* An object or a directory below records/. */
struct node {
	struct map_node by_key;
	const char *name;
	bool is_dir, exists;
	int64_t modified_ms; /* as listed */
	struct readahead_object object;
	struct node *children, *sibling;
};

struct file {
	char *key;
	struct node *node; /* NULL outside of records/ */
	int64_t size_bytes;

	struct out window; /* for reading */
	int64_t window_pos;

	int temporary_fd;   /* -1: none yet */
	int64_t kept_bytes; /* at the start: in the object, and not yet in the temporary file */
	bool is_lock;
};

struct bucket {
	struct object_store *store;
	const char *url;
	struct env posix;
	struct lease *lease;
	bool allows_unconditional;
	struct file **files; /* by descriptor; NULL: free */
	size_t file_count, file_cap;

	struct arena arena;
	struct map nodes;
	bool has_nodes;
	struct readahead *readahead;
	struct node *last_announced;

	pthread_mutex_t failure_lock;
	struct err failure;
};

static const struct env_ops bucket_ops;

/* ---- Errors ---------------------------------------------------------------------------------- */

/* Turns the result of a request into that of a file operation. */
static int bucket_result(struct bucket *b, int rc, const struct err *err)
{
	if (rc == E_NOT_FOUND)
		return -ENOENT;
	pthread_mutex_lock(&b->failure_lock);
	if (rc < 0 && !b->failure.code)
		err_set(&b->failure, rc, "%s", err_message(err));
	rc = b->failure.code ? -EIO : rc;
	pthread_mutex_unlock(&b->failure_lock);
	return rc;
}

static bool bucket_has_failed(struct bucket *b)
{
	return bucket_result(b, 0, NULL) < 0;
}

int bucket_check(struct env *env, struct err *err)
{
	struct bucket *b = env->impl;

	if (!bucket_is(env) || !bucket_has_failed(b))
		return 0;
	return err_set(err, b->failure.code, "%s", b->failure.text);
}

/* ---- Names ----------------------------------------------------------------------------------- */

static const char *bucket_key(const struct bucket *b, const char *path)
{
	assert(strncmp(path, b->url, strlen(b->url)) == 0);
	path += strlen(b->url);
	return path + strspn(path, "/");
}

static bool key_is_in_records(const char *key)
{
	return str_is((struct str){key, strcspn(key, "/")}, RECORDS);
}

/* Finds or adds the node, and its parents. A new object does not exist yet. */
static struct node *node_ensure(struct bucket *b, struct str key, bool is_dir)
{
	struct map_node *found = map_get(&b->nodes, key.data, key.len);

	if (found)
		return CONTAINER_OF(found, struct node, by_key);

	struct node *node = arena_alloc(&b->arena, sizeof(*node));
	const char *text = str_dup(&b->arena, key).data, *slash = strrchr(text, '/');

	*node = (struct node){.name = slash ? slash + 1 : text,
			      .is_dir = is_dir,
			      .exists = is_dir,
			      .object.key = text};
	map_put(&b->nodes, &node->by_key, text, key.len);
	if (slash) {
		struct node *parent =
			node_ensure(b, (struct str){text, (size_t)(slash - text)}, true);

		node->sibling = parent->children;
		parent->children = node;
	}
	return node;
}

static int node_listed(void *ctx, const char *key, const struct object_info *info)
{
	struct node *node = node_ensure(ctx, str_of(key), false);

	node->exists = true;
	node->modified_ms = info->modified_ms;
	node->object.size_bytes = info->size_bytes;
	return 0;
}

/* A reader has read the manifest by now, so the listing has all segments that it names. */
static int node_find(struct bucket *b, const char *key, struct node **out)
{
	struct err err = {0};
	int rc = 0;

	if (!b->has_nodes && !bucket_has_failed(b))
		rc = object_list(b->store, RECORDS "/", OBJECT_LIST_ALL, b, node_listed, NULL,
				 &err);
	b->has_nodes = true;

	struct map_node *found = map_get(&b->nodes, key, strlen(key));

	*out = found ? CONTAINER_OF(found, struct node, by_key) : NULL;
	if (bucket_result(b, rc, &err) < 0)
		return -EIO;
	return *out && (*out)->exists ? 0 : -ENOENT;
}

struct listing {
	int (*entry)(void *ctx, const char *name, bool is_dir);
	void *ctx;
	size_t prefix_len;
	int rc; /* of `entry` */
};

static int key_listed(void *ctx, const char *key, const struct object_info *info)
{
	struct listing *l = ctx;
	char *name = xstrndup(key + l->prefix_len, strcspn(key + l->prefix_len, "/"));

	l->rc = l->entry(l->ctx, name, !info);
	free(name);
	return l->rc != 0;
}

static int bucket_list(struct env *env, const char *path,
		       int (*entry)(void *ctx, const char *name, bool is_dir), void *ctx)
{
	struct bucket *b = env->impl;
	const char *key = bucket_key(b, path);
	struct err err = {0};
	struct node *dir;
	int rc;

	if (key_is_in_records(key)) {
		rc = node_find(b, key, &dir);
		for (struct node *n = rc == 0 ? dir->children : NULL; n && rc == 0; n = n->sibling)
			rc = n->exists ? entry(ctx, n->name, n->is_dir) : 0;
		return rc;
	}
	if (bucket_has_failed(b))
		return -EIO;

	char *prefix = xasprintf("%s%s", key, *key ? "/" : "");
	struct listing l = {.entry = entry, .ctx = ctx, .prefix_len = strlen(prefix)};

	rc = object_list(b->store, prefix, OBJECT_LIST_LEVEL, &l, key_listed, NULL, &err);
	free(prefix);
	return l.rc ? l.rc : bucket_result(b, rc, &err);
}

static int any_entry(void *ctx UNUSED, const char *name UNUSED, bool is_dir UNUSED)
{
	return 1;
}

static int bucket_stat(struct env *env, const char *path, struct env_stat *out)
{
	struct bucket *b = env->impl;
	const char *key = bucket_key(b, path);
	struct object_info info = {0};
	struct err err = {0};
	struct node *node;
	int rc;

	if (key_is_in_records(key)) {
		rc = node_find(b, key, &node);
		if (rc == 0)
			*out = (struct env_stat){.size_bytes = node->object.size_bytes,
						 .mtime_ms = node->modified_ms,
						 .is_dir = node->is_dir};
		return rc;
	}
	if (bucket_has_failed(b))
		return -EIO;
	rc = bucket_result(b, object_stat(b->store, key, &info, NULL, &err), &err);
	*out = (struct env_stat){.size_bytes = info.size_bytes, .is_dir = rc == -ENOENT};
	if (rc != -ENOENT)
		return rc;
	rc = bucket_list(env, path, any_entry, NULL);
	return rc == 0 ? -ENOENT : MIN(rc, 0);
}

/* Directories exist as long as they have objects. */
static int bucket_directory(struct env *env, const char *path UNUSED)
{
	return bucket_result(env->impl, 0, NULL);
}

/* ---- Changes --------------------------------------------------------------------------------- */

static int bucket_guard(void *ctx, size_t len UNUSED)
{
	struct bucket *b = ctx;
	struct err err = {0};

	assert(b->lease);
	return bucket_has_failed(b) ? -EIO : bucket_result(b, lease_check(b->lease, &err), &err);
}

/* Nothing stops a request that outlasts the lease, so the run fails if that may have happened. */
static int bucket_put_unconditionally(struct bucket *b, const char *key,
				      const struct object_piece *piece)
{
	const struct object_watch guard = {bucket_guard, b};
	struct err err = {0};
	int rc = bucket_result(b, object_put(b->store, key, piece, 1, &guard, &err), &err);

	return rc < 0 ? rc : bucket_guard(b, 0);
}

/* The lease is checked after the version was read and while the content is sent. So even a late
 * request cannot replace what a successor has written. A segment, which has a `node`, must still
 * have the size that this run knows. */
static int bucket_put(struct bucket *b, const char *key, const struct object_piece *piece,
		      const struct node *node)
{
	if (!lease_is_conditional(b->lease))
		return bucket_put_unconditionally(b, key, piece);

	const struct object_watch guard = {bucket_guard, b};
	struct object_info old = {0};
	struct err err = {0};
	bool may_exist = !node || node->exists;
	int rc = may_exist ? object_stat(b->store, key, &old, &guard, &err) : E_NOT_FOUND;

	if (rc == 0 && node && old.size_bytes != node->object.size_bytes)
		rc = E_EXISTS;
	if (rc == E_NOT_FOUND)
		old.version = (struct object_version){0};
	if (rc == 0 || rc == E_NOT_FOUND)
		rc = object_put_if(b->store, key, piece, &old.version, &guard, &err);
	if (rc != E_EXISTS)
		return bucket_result(b, rc, &err);
	rc = lease_confirm(b->lease, &err);
	if (rc == 0)
		rc = err_set(&err, E_EXISTS,
			     "%s/%s has changed although this run holds the lock, by a delayed "
			     "request or another program; run the backup again",
			     b->url, key);
	return bucket_result(b, rc, &err);
}

int bucket_write_file(struct env *env, const char *path, struct str text)
{
	const struct object_piece piece = {.data = text.data, .len = (int64_t)text.len};

	return bucket_put(env->impl, bucket_key(env->impl, path), &piece, NULL);
}

static int bucket_unlink(struct env *env, const char *path)
{
	struct bucket *b = env->impl;
	const struct object_watch guard = {bucket_guard, b};
	const char *key = bucket_key(b, path);
	struct err err = {0};
	struct node *node;

	if (key_is_in_records(key) && node_find(b, key, &node) == 0)
		node->exists = false;
	return bucket_result(b, object_delete(b->store, key, &guard, &err), &err);
}

/* ---- Open files ------------------------------------------------------------------------------ */

static struct file *file_of(const struct env *env, int fd)
{
	const struct bucket *b = env->impl;

	return b->files[fd];
}

static int file_open_segment(struct bucket *b, struct file *f, unsigned flags)
{
	int rc = node_find(b, f->key, &f->node);

	if (rc == -ENOENT && flags & ENV_CREATE) {
		f->node = node_ensure(b, str_of(f->key), false);
		return 0;
	}
	if (rc == 0 && !(flags & ENV_TRUNCATE))
		f->size_bytes = f->kept_bytes = f->node->object.size_bytes;
	return rc;
}

/* In one request, because a run may replace it at any time. */
static int file_open_text(struct bucket *b, struct file *f)
{
	struct err err = {0};
	int rc = bucket_has_failed(b) ? -EIO : object_get(b->store, f->key, &f->window, NULL, &err);

	f->size_bytes = (int64_t)f->window.len;
	return bucket_result(b, rc, &err);
}

static void bucket_close_file(struct env *env, int fd)
{
	struct bucket *b = env->impl;
	struct file *f = b->files[fd];

	if (f->is_lock) {
		/* Do not wait for a server that has just failed to respond. */
		if (bucket_check(env, NULL) == E_UNREACHABLE)
			object_store_interrupt(b->store);
		lease_release(b->lease);
		b->lease = NULL;
	}
	if (f->temporary_fd >= 0)
		close(f->temporary_fd);
	out_fini(&f->window);
	free(f->key);
	free(f);
	b->files[fd] = NULL;
}

static int bucket_open_file(struct env *env, const char *path, unsigned flags)
{
	struct bucket *b = env->impl;
	struct file *f = xmalloc(sizeof(*f));
	size_t fd = 0;
	int rc = 0;

	*f = (struct file){.key = xstrdup(bucket_key(b, path)), .temporary_fd = -1};
	out_init(&f->window, BACKUP_TEXT_BYTES_MAX);
	while (fd < b->file_count && b->files[fd])
		fd++;
	if (fd == b->file_count)
		b->files =
			grow_array(b->files, b->file_count++, &b->file_cap, sizeof(struct file *));
	b->files[fd] = f;
	if (key_is_in_records(f->key))
		rc = file_open_segment(b, f, flags);
	else if (!(flags & ENV_WRITE))
		rc = file_open_text(b, f);
	if (rc < 0)
		bucket_close_file(env, (int)fd);
	return rc < 0 ? rc : (int)fd;
}

static int bucket_lock(struct env *env, int fd)
{
	struct bucket *b = env->impl;
	struct file *f = file_of(env, fd);
	struct err err = {0};

	if (bucket_has_failed(b))
		return -EIO;

	int rc = lease_acquire(&b->lease, b->store, f->key, b->allows_unconditional, &err);

	f->is_lock = rc == 0;
	if (rc == E_UNSUPPORTED)
		err_add(&err, rc,
			"%s: a backup needs conditional writes, or --allow-unconditional-writes",
			b->url);
	return rc == E_EXISTS ? -EAGAIN : bucket_result(b, rc, &err);
}

static int bucket_fstat(struct env *env, int fd, struct env_stat *out)
{
	*out = (struct env_stat){.size_bytes = file_of(env, fd)->size_bytes};
	return 0;
}

int bucket_is_readable(struct env *env, const char *path)
{
	struct bucket *b = env->impl;
	struct object_info info;
	struct err err = {0};
	int rc = object_stat(b->store, bucket_key(b, path), &info, NULL, &err);

	return rc == E_UNREACHABLE ? bucket_result(b, rc, &err) : rc == 0;
}

void bucket_announce_read(struct env *env, const char *path)
{
	struct bucket *b = env->impl;
	struct node *node;

	if (node_find(b, bucket_key(b, path), &node) < 0)
		return;
	if (b->last_announced)
		b->last_announced->object.next = &node->object;
	node->object.next = NULL;
	b->last_announced = node;
}

static int file_read_window(struct bucket *b, struct file *f, int64_t pos, struct err *err)
{
	out_reset(&f->window);
	f->window_pos = pos;
	if (pos >= f->node->object.size_bytes)
		return 0;
	return readahead_read(b->readahead, &f->node->object, pos, &f->window, err);
}

static int file_move_window(struct bucket *b, struct file *f, int64_t pos)
{
	struct object_info info;
	struct err err = {0};
	int rc = bucket_has_failed(b) ? -EIO : file_read_window(b, f, pos, &err);

	/* Since the listing, a run has discarded what its predecessor left unfinished. */
	if (rc == E_SHORT && object_stat(b->store, f->key, &info, NULL, &err) == 0) {
		f->size_bytes = f->node->object.size_bytes = info.size_bytes;
		rc = file_read_window(b, f, pos, &err);
	}
	return bucket_result(b, rc, &err);
}

static ssize_t bucket_pread(struct env *env, int fd, void *data, size_t len, int64_t pos)
{
	struct file *f = file_of(env, fd);

	if (pos >= f->size_bytes)
		return 0;
	if (pos < f->window_pos || pos >= f->window_pos + (int64_t)f->window.len) {
		int rc = file_move_window(env->impl, f, pos);

		if (rc < 0 || f->window.len == 0)
			return rc;
	}

	size_t skipped = (size_t)(pos - f->window_pos);

	len = MIN(len, f->window.len - skipped);
	memcpy(data, f->window.data + skipped, len);
	return (ssize_t)len;
}

static int file_stage(struct bucket *b, struct file *f, const void *data, size_t len, int64_t pos)
{
	const char *dir = getenv("TMPDIR");
	struct err err = {0};
	int rc = 0;

	if (!dir || !*dir)
		dir = "/tmp";
	if (f->temporary_fd < 0) {
		char *path = xasprintf("%s/kavka-backup-XXXXXX", dir);

		f->temporary_fd = mkostemp(path, O_CLOEXEC);
		rc = f->temporary_fd < 0 || unlink(path) < 0 ? -errno : 0;
		free(path);
	}
	if (rc == 0)
		rc = env_write(&b->posix, f->temporary_fd, data, len, pos);
	if (rc < 0)
		err_sys(&err, rc, "cannot write a temporary file in %s (set TMPDIR)", dir);
	return bucket_result(b, rc, &err);
}

static ssize_t bucket_pwrite(struct env *env, int fd, const void *data, size_t len, int64_t pos)
{
	struct file *f = file_of(env, fd);
	int rc = file_stage(env->impl, f, data, len, pos);

	assert(pos == f->size_bytes);
	if (rc < 0)
		return rc;
	f->size_bytes += (int64_t)len;
	return (ssize_t)len;
}

/* Copies the start of the object into the temporary file. */
static int file_fetch_kept(struct bucket *b, struct file *f)
{
	void *bytes = xmalloc((size_t)MIN(f->kept_bytes + 1, COPY_BYTES));
	struct err err = {0};
	int rc = bucket_result(b, 0, NULL);

	for (int64_t pos = 0; pos < f->kept_bytes && rc == 0; pos += COPY_BYTES) {
		size_t len = (size_t)MIN(f->kept_bytes - pos, COPY_BYTES);

		rc = bucket_result(b, object_read(b->store, f->key, pos, bytes, len, NULL, &err),
				   &err);
		if (rc == 0)
			rc = file_stage(b, f, bytes, len, pos);
	}
	free(bytes);
	if (rc == 0)
		f->kept_bytes = 0;
	return rc;
}

static int bucket_fsync(struct env *env, int fd)
{
	struct file *f = file_of(env, fd);
	int rc = file_fetch_kept(env->impl, f);
	const struct object_piece piece = {.fd = f->temporary_fd, .len = f->size_bytes};

	if (rc == 0)
		rc = bucket_put(env->impl, f->key, &piece, f->node);
	if (rc == 0) {
		f->node->exists = true;
		f->node->object.size_bytes = f->size_bytes;
	}
	return rc;
}

/* ---- The env --------------------------------------------------------------------------------- */

static const struct env_ops bucket_ops = {
	.open = bucket_open_file,
	.close = bucket_close_file,
	.pread = bucket_pread,
	.pwrite = bucket_pwrite,
	.fsync = bucket_fsync,
	.fstat = bucket_fstat,
	.stat = bucket_stat,
	.unlink = bucket_unlink,
	.mkdir = bucket_directory,
	.rmdir = bucket_directory,
	.fsync_dir = bucket_directory,
	.lock = bucket_lock,
	.list = bucket_list,
};

int bucket_open(struct env *env, const char *url, struct err *err)
{
	const struct object_options options = {.attempt_count = ATTEMPT_COUNT};
	struct object_store *store;

	if (!text_starts_with_nocase(url, "s3://"))
		return err_set(err, E_UNSUPPORTED,
			       "a backup is in a directory or at s3://BUCKET/PREFIX");

	int rc = object_store_open(&store, url, &options, err);

	if (rc < 0)
		return rc;

	struct bucket *b = xcalloc(1, sizeof(*b));

	b->store = store;
	b->url = url;
	b->readahead = readahead_new(store);
	env_posix_init(&b->posix);
	arena_init(&b->arena);
	map_init(&b->nodes);
	pthread_mutex_init(&b->failure_lock, NULL);
	*env = (struct env){.ops = &bucket_ops, .impl = b};
	return 0;
}

bool bucket_is(const struct env *env)
{
	return env->ops == &bucket_ops;
}

void bucket_allow_unconditional(struct env *env)
{
	struct bucket *b = env->impl;

	b->allows_unconditional = true;
}

bool bucket_is_unconditional(const struct env *env)
{
	const struct bucket *b = env->impl;

	return !lease_is_conditional(b->lease);
}

void bucket_close(struct env *env)
{
	struct bucket *b = env->impl;

	if (!bucket_is(env))
		return;
	for (size_t fd = 0; fd < b->file_count; fd++)
		assert(!b->files[fd]);
	readahead_free(b->readahead);
	object_store_close(b->store);
	pthread_mutex_destroy(&b->failure_lock);
	map_fini(&b->nodes);
	arena_fini(&b->arena);
	free(b->files);
	free(b);
	*env = (struct env){0};
}
