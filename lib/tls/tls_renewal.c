#define SAY_PLACE "tls"
#include "tls/tls_renewal.h"
#include "tls/tls_int.h"

#include "base/clock.h"
#include "base/file_version.h"
#include "base/mem.h"
#include "base/say.h"

#include <string.h>

#define STORE_FILE_COUNT 4

struct store_version {
	struct file_version files[STORE_FILE_COUNT];
};

struct store_watch {
	struct store_version loaded;
	bool has_warned; /* since the last successful load */
};

struct tls_renewal {
	struct store_watch watch;
	tls_options_fn *options_of;
	const void *config;
	struct tls_context *latest; /* NULL: the original */
};

struct tls_pem_renewal {
	struct store_watch watch;
	struct tls_options options;
	struct arena latest; /* the reloaded stores */
};

/* False if a file is missing, or cannot be read twice, like a pipe. */
static bool store_version_read(const struct tls_options *o, struct store_version *out)
{
	const char *const paths[STORE_FILE_COUNT] = {o->keystore_location, o->key_location,
						     o->truststore_location, o->crl_location};

	*out = (struct store_version){0};
	for (size_t i = 0; i < STORE_FILE_COUNT; i++) {
		if (paths[i] && *paths[i] && !file_version_read(paths[i], &out->files[i]))
			return false;
	}
	return true;
}

bool tls_cert_is_valid_now(const X509 *cert)
{
	const int64_t now_s = clock_wall_ms() / 1000;

	return cert && tls_time_s(X509_get0_notBefore(cert)) <= now_s &&
	       now_s <= tls_time_s(X509_get0_notAfter(cert));
}

static bool keystore_has_valid_certificate(const struct tls_store *store)
{
	for (size_t i = 0; i < store->key_count; i++) {
		if (tls_cert_is_valid_now(store->keys[i].cert))
			return true;
	}
	return false;
}

/* A context from the files if they have changed and are usable; else NULL. */
static struct tls_context *store_watch_reload(struct store_watch *watch,
					      const struct tls_options *options, bool needs_key)
{
	struct tls_context *next = NULL;
	struct store_version version;
	struct err err = {0};

	if (!store_version_read(options, &version) ||
	    memcmp(&version, &watch->loaded, sizeof(version)) == 0)
		return NULL;

	int rc = tls_context_new(&next, options, &err);

	if (rc == 0 && needs_key && !keystore_has_valid_certificate(&next->keystore))
		rc = err_set(&err, E_INVALID, "ssl.keystore has no certificate that is valid now");
	if (rc == 0) {
		*watch = (struct store_watch){.loaded = version};
		return next;
	}
	if (!watch->has_warned)
		say_warn("keeping the previous TLS certificates: %s", err_message(&err));
	watch->has_warned = true;
	tls_context_unref(next);
	return NULL;
}

int tls_context_new_renewing(struct tls_context **out, tls_options_fn *options_of,
			     const void *config, struct err *err)
{
	const struct tls_options options = options_of(config);
	struct tls_renewal renewal = {.options_of = options_of, .config = config};
	/* First, so that a change during the load is noticed. */
	const bool is_renewable = store_version_read(&options, &renewal.watch.loaded);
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

struct tls_context *tls_renewal_refresh(struct tls_context *ctx)
{
	struct tls_renewal *r = ctx->renewal;
	const struct tls_options options = r->options_of(r->config);
	struct tls_context *next =
		store_watch_reload(&r->watch, &options, ctx->keystore.key_count > 0);

	if (next) {
		tls_context_unref(r->latest);
		r->latest = next;
	}
	return r->latest ? r->latest : ctx;
}

static const char *option_copy(struct arena *arena, const char *text)
{
	return text ? arena_strdup(arena, text) : NULL;
}

struct tls_pem_renewal *tls_pem_renewal_new(const struct tls_options *o, struct arena *arena)
{
	struct tls_pem_renewal renewal = {0};

	if (!store_version_read(o, &renewal.watch.loaded))
		return NULL;
	renewal.options = (struct tls_options){
		.keystore_location = option_copy(arena, o->keystore_location),
		.keystore_password = option_copy(arena, o->keystore_password),
		.keystore_key = option_copy(arena, o->keystore_key),
		.keystore_certificate_chain = option_copy(arena, o->keystore_certificate_chain),
		.key_location = option_copy(arena, o->key_location),
		.key_password = option_copy(arena, o->key_password),
		.truststore_location = option_copy(arena, o->truststore_location),
		.truststore_password = option_copy(arena, o->truststore_password),
		.truststore_certificates = option_copy(arena, o->truststore_certificates),
	};
	arena_init(&renewal.latest);
	return arena_memdup(arena, &renewal, sizeof(renewal));
}

void tls_pem_renewal_refresh(struct tls_pem_renewal *r, struct tls_pem *stores)
{
	struct tls_context *next = store_watch_reload(&r->watch, &r->options, stores->key != NULL);
	struct err err = {0};
	struct tls_pem pem;
	struct arena arena;

	arena_init(&arena);
	/* If a file has changed again in between, the next call notices that. */
	if (next && tls_export_pem(&r->options, &arena, &pem, &err) == 0) {
		arena_fini(&r->latest);
		r->latest = arena;
		*stores = pem;
	} else {
		arena_fini(&arena);
	}
	tls_context_unref(next);
}

void tls_pem_renewal_free(struct tls_pem_renewal *r)
{
	if (r)
		arena_fini(&r->latest);
}
