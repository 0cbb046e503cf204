/* A directory as an object store: a key is a relative path.
 *
 * A put writes NAME.RANDOM.kavka-upload beside its target, syncs it, renames it, and syncs the
 * directories up to the root. A delete also removes the directories that it leaves empty.
 *
 * Each call opens the root anew, so a missing disk is an outage and not an empty store. It descends
 * from there one component at a time, and follows no symbolic link. */
#include "object/object_int.h"

#include "base/clock.h"
#include "base/env.h"
#include "base/mem.h"
#include "base/os/file.h"
#include "base/rng.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <unistd.h>

#define UPLOAD_SUFFIX ".kavka-upload"
#define UPLOAD_TAIL_LEN (sizeof(".0123456789abcdef" UPLOAD_SUFFIX) - 1)
/* Stays in the processor's cache between the read and the write. */
#define COPY_BYTES ((int64_t)256 << 10)
#define WRITEBACK_BYTES ((int64_t)8 << 20)
/* A concurrent delete may remove a directory that a put has just created. */
#define CREATE_ATTEMPTS_MAX 100
#define DEPTH_MAX 32

struct directory {
	struct object_store store;
	char *root;
	struct env env;
};

/* The open directories from the root to the one that holds a key. */
struct descent {
	char key[OBJECT_KEY_LEN_MAX + 1]; /* with NUL in place of each slash */
	int fds[DEPTH_MAX];
	const char *names[DEPTH_MAX]; /* of the entry in each */
	size_t count;
	int fd; /* the last of each */
	const char *name;
};

static struct directory *directory_of(const struct object_call *call)
{
	return CONTAINER_OF(call->store, struct directory, store);
}

/* Translates an errno into the errors of object.h. */
static int directory_error(struct object_call *call, int error)
{
	switch (error) {
	case ENOENT: return err_set(call->err, E_NOT_FOUND, "no such object");
	case ELOOP:
	case ENOTDIR:
		return err_set(call->err, E_INVALID,
			       "the path leads through a symbolic link or a file");
	case EISDIR:
	case ENAMETOOLONG: return err_set(call->err, E_INVALID, "%s", err_text(-error));
	case EACCES:
	case EPERM:
	case EROFS: return err_set(call->err, E_AUTH, "%s", err_text(-error));
	default: return err_set(call->err, E_UNREACHABLE, "%s", err_text(-error));
	}
}

static bool is_upload(const char *name)
{
	size_t len = strlen(name);

	return len > UPLOAD_TAIL_LEN &&
	       strcmp(name + len - strlen(UPLOAD_SUFFIX), UPLOAD_SUFFIX) == 0;
}

static int open_subdirectory(int fd, const char *name)
{
	return openat(fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

/* Call descent_close() in any case. */
static int descent_open(struct descent *d, struct object_call *call, bool creates)
{
	char *name = d->key;
	int fd = open(directory_of(call)->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	d->count = 0;
	if (fd < 0 && errno == ENOENT)
		return err_set(call->err, E_UNREACHABLE, "the directory of the store is missing");
	snprintf(d->key, sizeof(d->key), "%s", call->key);
	while (fd >= 0) {
		char *slash = strchr(name, '/');

		d->fd = d->fds[d->count] = fd;
		d->name = d->names[d->count++] = name;
		if (slash == name || d->count == DEPTH_MAX || is_upload(name))
			return err_set(call->err, E_INVALID, "invalid object key");
		if (!slash)
			return 0;
		*slash = '\0';
		if (creates && mkdirat(fd, name, 0755) < 0 && errno != EEXIST)
			break;
		fd = open_subdirectory(fd, name);
		name = slash + 1;
	}
	return directory_error(call, errno);
}

static void descent_close(struct descent *d)
{
	while (d->count > 0)
		close(d->fds[--d->count]);
}

/* Removes the directories below the root that are empty. */
static void descent_prune(const struct descent *d)
{
	for (size_t i = d->count - 1; i > 0; i--) {
		if (unlinkat(d->fds[i - 1], d->names[i - 1], AT_REMOVEDIR) < 0)
			return;
	}
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* Returns the descriptor of a new file in `d`, whose name it gives. */
static int upload_create(struct descent *d, struct object_call *call, char **name)
{
	const char *slash = strrchr(call->key, '/');
	uint64_t random;

	rng_system(&random, sizeof(random));
	*name = xasprintf("%s.%016" PRIx64 UPLOAD_SUFFIX, slash ? slash + 1 : call->key, random);
	for (int i = 0; i < CREATE_ATTEMPTS_MAX; i++) {
		int rc = descent_open(d, call, true);

		if (rc == 0) {
			int fd =
				openat(d->fd, *name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);

			rc = fd < 0 ? directory_error(call, errno) : fd;
		}
		if (rc != E_NOT_FOUND)
			return rc;
		descent_close(d);
	}
	return err_set(call->err, E_UNREACHABLE, "its directory keeps being removed");
}

static int upload_write(struct object_call *call, int fd, const struct object_content *content)
{
	void *bytes = xmalloc((size_t)MIN(content->len + 1, COPY_BYTES));
	int rc = 0;

	for (int64_t pos = 0; pos < content->len && rc == 0; pos += COPY_BYTES) {
		size_t len = (size_t)MIN(content->len - pos, COPY_BYTES);

		rc = object_content_read(content, pos, bytes, len, call->err);
		if (rc < 0)
			break;
		rc = env_write(&directory_of(call)->env, fd, bytes, len, pos);
		rc = rc < 0 ? directory_error(call, -rc) : object_call_progress(call, len);
		/* A single large flush at the end would delay the other users of the disk. */
		if (pos > 0 && pos % WRITEBACK_BYTES == 0)
			os_file_start_writeback(fd, pos - WRITEBACK_BYTES, WRITEBACK_BYTES);
	}
	free(bytes);
	if (rc == 0 && os_file_sync_data(fd) < 0)
		rc = directory_error(call, errno);
	return rc;
}

/* Syncs directories that existed, too: a concurrent or killed put may have created them. */
static int upload_publish(struct object_call *call, const struct descent *d, const char *name)
{
	if (renameat(d->fd, name, d->fd, d->name) < 0) {
		if (errno == ENOENT)
			return err_set(call->err, E_UNREACHABLE, "the upload was aborted");
		return directory_error(call, errno);
	}
	for (size_t i = d->count; i > 0; i--) {
		if (os_file_sync(d->fds[i - 1]) < 0)
			return directory_error(call, errno);
	}
	return 0;
}

static int directory_put(struct object_call *call, const struct object_content *content)
{
	struct descent d;
	char *name;
	int fd = upload_create(&d, call, &name), rc = fd;

	if (fd >= 0) {
		rc = upload_write(call, fd, content);
		close(fd);
		if (rc == 0)
			rc = upload_publish(call, &d, name);
		if (rc < 0) {
			unlinkat(d.fd, name, 0);
			descent_prune(&d);
		}
	}
	descent_close(&d);
	free(name);
	return rc;
}

static int directory_delete(struct object_call *call)
{
	struct descent d;
	int rc = descent_open(&d, call, false);

	if (rc == 0) {
		if ((unlinkat(d.fd, d.name, 0) < 0 && errno != ENOENT) || os_file_sync(d.fd) < 0)
			rc = directory_error(call, errno);
		descent_prune(&d);
	}
	descent_close(&d);
	return rc;
}

/* ---- Reading --------------------------------------------------------------------------------- */

/* Returns a descriptor. */
static int file_open(struct object_call *call, struct object_info *info)
{
	struct descent d;
	struct stat file;
	int rc = descent_open(&d, call, false), fd = -1;

	if (rc == 0) {
		/* A FIFO must not block. */
		fd = openat(d.fd, d.name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
		if (fd < 0 || fstat(fd, &file) < 0)
			rc = directory_error(call, errno);
		else if (!S_ISREG(file.st_mode))
			rc = directory_error(call, ENOENT);
		else
			*info = (struct object_info){.size_bytes = file.st_size,
						     .modified_ms = os_file_mtime_ms(&file)};
	}
	descent_close(&d);
	if (rc < 0 && fd >= 0)
		close(fd);
	return rc < 0 ? rc : fd;
}

static int file_read(struct object_call *call, int fd, int64_t pos, void *data, size_t len)
{
	ssize_t n = env_read(&directory_of(call)->env, fd, data, len, pos);

	if (n < 0)
		return directory_error(call, (int)-n);
	if ((size_t)n < len)
		return err_set(call->err, E_SHORT, "the file was truncated");
	return object_call_progress(call, len);
}

static int directory_read(struct object_call *call, int64_t pos, void *data, size_t len)
{
	struct object_info info;
	int fd = file_open(call, &info);

	if (fd < 0)
		return fd;

	int rc = file_read(call, fd, pos, data, len);

	close(fd);
	return rc;
}

static int directory_get(struct object_call *call, struct out *out)
{
	struct object_info info = {0};
	int fd = file_open(call, &info), rc = 0;
	size_t len = (size_t)info.size_bytes;

	if (fd < 0)
		return fd;
	if (len > 0) {
		uint8_t *data = out_reserve(out, len);

		rc = data ? file_read(call, fd, 0, data, len) : E_TOO_LARGE;
	}
	if (rc == 0)
		out->len += len;
	close(fd);
	return rc;
}

static int directory_stat(struct object_call *call, struct object_info *out)
{
	int fd = file_open(call, out);

	if (fd < 0)
		return fd;
	close(fd);
	return 0;
}

/* ---- Listing --------------------------------------------------------------------------------- */

/* Visits the files and directories below a prefix, in the order of their keys. */
struct walk {
	struct object_call *call;
	struct object_listing *listing; /* NULL: aborts the uploads */
	int64_t aborts_until_ms;
	int aborted_count;
	char key[OBJECT_KEY_LEN_MAX + UPLOAD_TAIL_LEN + 1];
};

struct walk_entry {
	struct str name; /* terminated; that of a directory ends with a slash */
	int64_t size_bytes, modified_ms;
};

struct walk_level {
	struct arena arena;
	struct walk_entry *entries;
	size_t count, cap;
};

static int level_read(struct walk_level *level, struct walk *w, DIR *dir, const char *prefix)
{
	for (;;) {
		struct stat file;

		errno = 0;

		const struct dirent *d = readdir(dir);

		if (!d)
			return errno ? directory_error(w->call, errno) : 0;
		if (strncmp(d->d_name, prefix, strlen(prefix)) != 0 ||
		    strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		if (fstatat(dirfd(dir), d->d_name, &file, AT_SYMLINK_NOFOLLOW) < 0) {
			if (errno == ENOENT)
				continue;
			return directory_error(w->call, errno);
		}
		if (!S_ISDIR(file.st_mode) && !S_ISREG(file.st_mode))
			continue;
		level->entries = grow_array(level->entries, level->count, &level->cap,
					    sizeof(*level->entries));
		level->entries[level->count++] = (struct walk_entry){
			str_of(arena_printf(&level->arena, "%s%s", d->d_name,
					    S_ISDIR(file.st_mode) ? "/" : "")),
			file.st_size,
			os_file_mtime_ms(&file),
		};
	}
}

static int walk_directory(struct walk *w, int parent_fd, const char *name, size_t key_len,
			  const char *prefix);

static int walk_subdirectory(struct walk *w, int fd, struct str name, size_t key_len)
{
	if (w->listing && w->listing->depth == OBJECT_LIST_LEVEL)
		return object_listing_report(w->listing, w->key, NULL);

	/* With its slash, the name would follow a link. */
	char *bare = xstrndup(name.data, name.len - 1);
	int aborted_count = w->aborted_count;
	int rc = walk_directory(w, fd, bare, key_len + name.len, "");

	/* Fails unless it is empty. */
	if (w->aborted_count > aborted_count)
		unlinkat(fd, bare, AT_REMOVEDIR);
	free(bare);
	return rc;
}

static int walk_visit(struct walk *w, int fd, const struct walk_entry *entry, size_t key_len)
{
	const struct str name = entry->name;
	const struct object_info info = {.size_bytes = entry->size_bytes,
					 .modified_ms = entry->modified_ms};

	if (key_len + name.len >= sizeof(w->key))
		return 0;
	memcpy(w->key + key_len, name.data, name.len + 1);
	if (name.data[name.len - 1] == '/')
		return walk_subdirectory(w, fd, name, key_len);
	if (!is_upload(name.data))
		return w->listing ? object_listing_report(w->listing, w->key, &info) : 0;
	if (w->listing || info.modified_ms > w->aborts_until_ms)
		return 0;
	if (unlinkat(fd, name.data, 0) < 0)
		return errno == ENOENT ? 0 : directory_error(w->call, errno);
	w->aborted_count++;
	return 0;
}

/* The key of the directory is the first `key_len` bytes of w->key. */
static int walk_directory(struct walk *w, int parent_fd, const char *name, size_t key_len,
			  const char *prefix)
{
	struct walk_level level = {0};
	int fd = open_subdirectory(parent_fd, name);

	/* The root of a file system has a lost+found that only its owner may read. */
	if (fd < 0 && (errno == ENOENT || strcmp(name, "lost+found") == 0))
		return 0;
	if (fd < 0)
		return directory_error(w->call, errno);

	DIR *dir = fdopendir(fd);

	if (!dir) {
		close(fd);
		return directory_error(w->call, ENOMEM);
	}
	arena_init(&level.arena);

	int rc = level_read(&level, w, dir, prefix);

	if (rc == 0)
		rc = object_call_progress(w->call, 0);
	if (level.count > 0)
		qsort(level.entries, level.count, sizeof(*level.entries), str_order);
	for (size_t i = 0; i < level.count && rc == 0; i++)
		rc = walk_visit(w, fd, &level.entries[i], key_len);
	closedir(dir);
	free(level.entries);
	arena_fini(&level.arena);
	return rc;
}

static int walk_run(struct walk *w)
{
	struct descent d;
	int rc = descent_open(&d, w->call, false);

	if (rc == 0) {
		snprintf(w->key, sizeof(w->key), "%s", w->call->key);
		rc = walk_directory(w, d.fd, ".", (size_t)(d.name - d.key), d.name);
		if (w->aborted_count > 0)
			descent_prune(&d);
	} else if (rc == E_NOT_FOUND) {
		rc = 0;
	}
	descent_close(&d);
	return rc;
}

static int directory_list(struct object_call *call, struct object_listing *listing)
{
	return walk_run(&(struct walk){.call = call, .listing = listing});
}

static int directory_abort_uploads(struct object_call *call, int64_t age_ms)
{
	/* The clock of a network file system may be ahead. */
	struct walk w = {.call = call,
			 .aborts_until_ms = age_ms > 0 ? clock_wall_ms() - age_ms : INT64_MAX};
	int rc = walk_run(&w);

	return rc < 0 ? rc : w.aborted_count;
}

/* ---- The store ------------------------------------------------------------------------------- */

static void directory_close(struct object_store *store)
{
	struct directory *dir = CONTAINER_OF(store, struct directory, store);

	free(dir->root);
	free(dir);
}

static const struct object_ops directory_ops = {
	.put = directory_put,
	.read = directory_read,
	.get = directory_get,
	.stat = directory_stat,
	.delete = directory_delete,
	.list = directory_list,
	.abort_uploads = directory_abort_uploads,
	.close = directory_close,
};

static int make_root(struct env *env, const char *path)
{
	int rc = env_make_dir(env, path);

	if (rc == -ENOENT && strchr(path, '/')) {
		char *parent = xstrdup(path);

		rc = make_root(env, dirname(parent));
		free(parent);
		if (rc == 0)
			rc = env_make_dir(env, path);
	}
	return rc == -EEXIST ? 0 : rc;
}

int object_directory_open(struct object_store **out, const char *path,
			  const struct object_options *options, struct err *err)
{
	struct env_stat root;
	struct env env;

	env_posix_init(&env);

	int rc = options->creates_directory ? make_root(&env, path) : 0;

	if (rc == 0)
		rc = env.ops->stat(&env, path, &root);
	if (rc == 0 && !root.is_dir)
		rc = -ENOTDIR;
	if (rc < 0)
		return err_sys(err, rc, "%s", path);

	struct directory *dir = xcalloc(1, sizeof(*dir));

	dir->store.ops = &directory_ops;
	dir->root = xstrdup(path);
	dir->env = env;
	*out = &dir->store;
	return 0;
}
