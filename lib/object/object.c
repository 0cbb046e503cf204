#define SAY_PLACE "object"
#include "object/object_int.h"

#include "base/affix.h"
#include "base/env.h"
#include "base/mem.h"
#include "base/warning.h"
#include "http/text.h"

#define SCHEME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+"

/* ---- Stores ---------------------------------------------------------------------------------- */

bool object_is_url(const char *text)
{
	size_t len = strspn(text, SCHEME_CHARACTERS);

	return len > 0 && strncmp(text + len, "://", 3) == 0;
}

static int open_file_url(struct object_store **out, const char *path,
			 const struct object_options *options, struct err *err)
{
	struct arena arena;

	if (path[0] != '/')
		return err_set(err, E_INVALID, "a file URL needs an absolute path: file:///PATH");
	arena_init(&arena);

	int rc =
		object_directory_open(out, http_percent_decode(&arena, str_of(path)), options, err);

	arena_fini(&arena);
	return rc;
}

int object_store_open(struct object_store **out, const char *url,
		      const struct object_options *options, struct err *err)
{
	static const struct object_options defaults;
	size_t len = strlen(url);
	int rc;

	if (!options)
		options = &defaults;
	if (!object_is_url(url))
		rc = object_directory_open(out, url, options, err);
	else if (text_starts_with_nocase(url, "s3://"))
		rc = s3_open(out, url + strlen("s3://"), options, err);
	else if (text_starts_with_nocase(url, "file://"))
		rc = open_file_url(out, url + strlen("file://"), options, err);
	else
		rc = err_set(
			err, E_UNSUPPORTED,
			"unsupported storage '%.*s://' (use s3://BUCKET/PREFIX or a directory)",
			(int)strcspn(url, ":"), url);
	if (rc < 0)
		return rc;
	if ((options->sse || options->sse_kms_key_id) && (*out)->part_bytes == 0)
		warning(WARN_CONSEQUENCE, "%s: server-side encryption has no effect on a directory",
			url);
	while (len > 1 && url[len - 1] == '/')
		len--;
	(*out)->url = xstrndup(url, len);
	return 0;
}

void object_store_close(struct object_store *store)
{
	if (!store)
		return;
	free(store->url);
	store->ops->close(store);
}

void object_store_interrupt(struct object_store *store)
{
	store->is_interrupted = true;
}

const char *object_store_url(const struct object_store *store)
{
	return store->url;
}

int64_t object_store_part_bytes(const struct object_store *store)
{
	return store->part_bytes;
}

/* ---- For the back ends ----------------------------------------------------------------------- */

int object_call_progress(struct object_call *call, size_t len)
{
	int rc = 0;

	if (call->store->is_interrupted)
		rc = E_INTERRUPTED;
	else if (call->watch)
		rc = call->watch->progress(call->watch->ctx, len);
	return rc < 0 ? err_set(call->err, rc, "%s", err_text(rc)) : 0;
}

static int piece_read(const struct object_piece *piece, int64_t pos, void *data, size_t len,
		      struct err *err)
{
	struct env env;

	if (piece->data) {
		memcpy(data, (const char *)piece->data + pos, len);
		return 0;
	}
	env_posix_init(&env);

	ssize_t n = env_read(&env, piece->fd, data, len, piece->pos + pos);

	if (n < 0)
		return err_sys(err, (int)n, "cannot read the file to upload");
	return (size_t)n < len ? err_set(err, E_SHORT, "the file to upload was truncated") : 0;
}

int object_content_read(const struct object_content *content, int64_t pos, void *data, size_t len,
			struct err *err)
{
	assert(pos + (int64_t)len <= content->len);
	for (const struct object_piece *piece = content->pieces; len > 0; piece++) {
		if (pos >= piece->len) {
			pos -= piece->len;
			continue;
		}

		size_t n = (size_t)MIN((int64_t)len, piece->len - pos);
		int rc = piece_read(piece, pos, data, n, err);

		if (rc < 0)
			return rc;
		data = (char *)data + n;
		len -= n;
		pos = 0;
	}
	return 0;
}

int object_listing_report(struct object_listing *listing, const char *key,
			  const struct object_info *info)
{
	int rc = listing->entry(listing->ctx, key, info);

	listing->is_stopped = rc != 0;
	return rc;
}

/* ---- Calls ----------------------------------------------------------------------------------- */

bool object_key_is_valid(const char *key, bool is_prefix)
{
	if (strlen(key) > OBJECT_KEY_LEN_MAX)
		return false;
	for (const char *c = key; *c; c++) {
		if ((unsigned char)*c < ' ' || *c == '\x7f')
			return false;
	}
	for (;;) {
		const struct str name = {key, strcspn(key, "/")};
		bool is_last = !key[name.len];

		if (is_last && is_prefix)
			return true;
		if (str_is(name, ".") || str_is(name, ".."))
			return false;
		if (is_last)
			return name.len > 0;
		key += name.len + 1;
	}
}

static int call_begin(struct object_call *call, bool is_prefix)
{
	if (object_key_is_valid(call->key, is_prefix))
		return object_call_progress(call, 0);
	call->key = "...";
	return err_set(call->err, E_INVALID, "invalid object key");
}

static int call_end(const struct object_call *call, int rc, struct err *err)
{
	if (rc >= 0)
		return rc;
	return err_set(err, rc, "%s/%s: %s", call->store->url, call->key, err_message(call->err));
}

int object_put(struct object_store *store, const char *key, const struct object_piece *pieces,
	       size_t piece_count, const struct object_watch *watch, struct err *err)
{
	struct object_call call = {store, key, watch, &(struct err){0}};
	struct object_content content = {.pieces = pieces, .piece_count = piece_count};
	int rc = call_begin(&call, false);

	for (size_t i = 0; i < piece_count; i++) {
		assert(pieces[i].len >= 0);
		content.len += pieces[i].len;
	}
	if (rc == 0)
		rc = store->ops->put(&call, &content);
	return call_end(&call, rc, err);
}

int object_put_if(struct object_store *store, const char *key, const struct object_piece *piece,
		  struct object_version *version, const struct object_watch *watch, struct err *err)
{
	struct object_call call = {store, key, watch, &(struct err){0}};
	const struct object_content content = {piece, 1, piece->len};
	int rc = call_begin(&call, false);

	if (rc == 0 && !store->ops->put_if)
		rc = err_set(call.err, E_UNSUPPORTED, "conditional writes are not supported");
	else if (rc == 0)
		rc = store->ops->put_if(&call, &content, version);
	return call_end(&call, rc, err);
}

bool object_put_is_multipart(const struct object_store *store, int64_t len)
{
	return store->part_bytes > 0 && len > store->part_bytes;
}

int object_read(struct object_store *store, const char *key, int64_t pos, void *data, size_t len,
		const struct object_watch *watch, struct err *err)
{
	struct object_call call = {store, key, watch, &(struct err){0}};
	int rc = call_begin(&call, false);

	assert(pos >= 0);
	assert(len > 0);
	if (rc == 0)
		rc = store->ops->read(&call, pos, data, len);
	if (rc == E_SHORT)
		err_set(call.err, rc, "the object has fewer than %zu bytes", (size_t)pos + len);
	return call_end(&call, rc, err);
}

int object_get(struct object_store *store, const char *key, struct out *out,
	       const struct object_watch *watch, struct err *err)
{
	struct object_call call = {store, key, watch, &(struct err){0}};
	int rc = call_begin(&call, false);

	if (rc == 0)
		rc = store->ops->get(&call, out);
	if (rc == E_TOO_LARGE)
		err_set(call.err, rc, "the object is larger than %zu bytes", out->max);
	return call_end(&call, rc, err);
}

int object_stat(struct object_store *store, const char *key, struct object_info *out,
		const struct object_watch *watch, struct err *err)
{
	struct object_call call = {store, key, watch, &(struct err){0}};
	int rc = call_begin(&call, false);

	if (rc == 0)
		rc = store->ops->stat(&call, out);
	return call_end(&call, rc, err);
}

int object_delete(struct object_store *store, const char *key, const struct object_watch *watch,
		  struct err *err)
{
	struct object_call call = {store, key, watch, &(struct err){0}};
	int rc = call_begin(&call, false);

	if (rc == 0)
		rc = store->ops->delete(&call);
	return call_end(&call, rc == E_NOT_FOUND ? 0 : rc, err);
}

int object_list(struct object_store *store, const char *prefix, enum object_depth depth, void *ctx,
		object_entry_fn *entry, const struct object_watch *watch, struct err *err)
{
	struct object_call call = {store, prefix, watch, &(struct err){0}};
	struct object_listing listing = {.depth = depth, .ctx = ctx, .entry = entry};
	int rc = call_begin(&call, true);

	if (rc == 0)
		rc = store->ops->list(&call, &listing);
	return listing.is_stopped ? rc : call_end(&call, rc, err);
}

int object_abort_uploads(struct object_store *store, const char *prefix, int64_t age_ms,
			 const struct object_watch *watch, struct err *err)
{
	struct object_call call = {store, prefix, watch, &(struct err){0}};
	int rc = call_begin(&call, true);

	if (rc == 0)
		rc = store->ops->abort_uploads(&call, age_ms);
	return call_end(&call, rc, err);
}
