#define SAY_PLACE "tls"
#include "tls/tls_renewal.h"
#include "tls/tls_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/os/file.h"
#include "base/say.h"

#include <string.h>
#include <sys/stat.h>

#define STORE_FILE_COUNT 3

struct store_version {
	struct {
		int64_t inode, size_bytes, mtime_ms;
	} files[STORE_FILE_COUNT];
};

struct tls_renewal {
	tls_options_fn *options_of;
	const void *config;
	struct tls_context *latest; /* NULL: the original */
	struct store_version loaded;
	bool has_warned; /* since the last successful load */
};

/* False if a file is missing, or cannot be read twice, like a pipe. */
static bool store_version_read(const struct tls_options *o, struct store_version *out)
{
	const char *const paths[STORE_FILE_COUNT] = {o->keystore_location, o->key_location,
						     o->truststore_location};
	struct stat file;

	*out = (struct store_version){0};
	for (size_t i = 0; i < STORE_FILE_COUNT; i++) {
		if (!paths[i] || !*paths[i])
			continue;
		if (stat(paths[i], &file) < 0 || !(S_ISREG(file.st_mode) || S_ISDIR(file.st_mode)))
			return false;
		out->files[i].inode = (int64_t)file.st_ino;
		out->files[i].size_bytes = file.st_size;
		out->files[i].mtime_ms = os_file_mtime_ms(&file);
	}
	return true;
}

int tls_context_new_renewing(struct tls_context **out, tls_options_fn *options_of,
			     const void *config, struct err *err)
{
	const struct tls_options options = options_of(config);
	struct tls_renewal renewal = {.options_of = options_of, .config = config};
	/* First, so that a change during the load is noticed. */
	const bool is_renewable = store_version_read(&options, &renewal.loaded);
	const int rc = tls_context_new(out, &options, err);

	if (rc == 0 && is_renewable)
		(*out)->renewal = memcpy(xmalloc(sizeof(renewal)), &renewal, sizeof(renewal));
	return rc;
}

void tls_renewal_free(struct tls_renewal *r)
{
	if (r)
		tls_context_unref(r->latest);
	free(r);
}

static bool keystore_has_valid_certificate(const struct tls_store *store)
{
	const int64_t now_s = clock_wall_ms() / 1000;

	for (size_t i = 0; i < store->key_count; i++) {
		const X509 *cert = store->keys[i].cert;

		if (tls_time_s(X509_get0_notBefore(cert)) <= now_s &&
		    now_s <= tls_time_s(X509_get0_notAfter(cert)))
			return true;
	}
	return false;
}

static int renewal_load(struct tls_context *ctx, const struct tls_options *options, struct err *err)
{
	struct tls_context *next;
	const int rc = tls_context_new(&next, options, err);

	if (rc < 0)
		return rc;
	if (ctx->keystore.key_count > 0 && !keystore_has_valid_certificate(&next->keystore)) {
		tls_context_unref(next);
		return err_set(err, E_INVALID, "ssl.keystore has no certificate that is valid now");
	}
	tls_context_unref(ctx->renewal->latest);
	ctx->renewal->latest = next;
	return 0;
}

struct tls_context *tls_renewal_refresh(struct tls_context *ctx)
{
	struct tls_renewal *r = ctx->renewal;
	const struct tls_options options = r->options_of(r->config);
	struct store_version version;
	struct err err = {0};

	if (store_version_read(&options, &version) &&
	    memcmp(&version, &r->loaded, sizeof(version)) != 0) {
		const int rc = renewal_load(ctx, &options, &err);

		if (rc == 0)
			r->loaded = version;
		else if (!r->has_warned)
			say_warn("keeping the previous TLS certificates: %s", err_message(&err));
		r->has_warned = rc < 0;
	}
	return r->latest ? r->latest : ctx;
}
