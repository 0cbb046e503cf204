#include "tls/system_ca.h"

#include "base/java_property.h"
#include "base/text_file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BUNDLE_BYTES_MAX (4 << 20)

static bool allows_fallback;

static const char *const distribution_files[] = {
	"/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
	"/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL, Fedora, Amazon Linux */
	"/etc/ssl/ca-bundle.pem",                            /* SUSE */
	NULL,
};

static bool exists(const char *path)
{
	return path && access(path, F_OK) == 0;
}

static bool defaults_apply(const char *default_file, const char *default_dir)
{
	return (!default_file && !default_dir) || exists(default_file) || exists(default_dir);
}

static const char *distribution_file(void)
{
	const char *const *file = distribution_files;

	while (*file && !exists(*file))
		file++;
	return *file;
}

const char *system_ca_file(const char *default_file, const char *default_dir)
{
	const char *chosen = getenv("SSL_CERT_FILE");

	if (defaults_apply(default_file, default_dir))
		return NULL;
	/* Even if it is missing: a typing error must not widen the trust. */
	return chosen ? chosen : distribution_file();
}

/* Returns `pem` itself if the file cannot be read. */
static const char *append_file(const char *pem, const char *path, struct arena *arena)
{
	char *bundle;
	size_t len;

	if (!path || text_file_read(path, BUNDLE_BYTES_MAX, &bundle, &len) < 0)
		return pem;
	pem = arena_printf(arena, "%s%s\n", pem, bundle);
	free(bundle);
	return pem;
}

const char *system_ca_append(const char *pem, struct arena *arena)
{
	return append_file(append_file(pem, distribution_file(), arena), getenv("SSL_CERT_FILE"),
			   arena);
}

struct system_ca system_ca_for_https(const char *default_file, const char *default_dir,
				     struct arena *arena)
{
	struct system_ca ca = {.file = default_file, .dirs = default_dir};
	const char *pem = append_file("", getenv("SSL_CERT_FILE"), arena);
	const char *dirs = getenv("SSL_CERT_DIR");

	if (!defaults_apply(default_file, default_dir))
		ca.file = distribution_file();
	if (strstr(pem, "CERTIFICATE-----"))
		ca.pem = append_file(pem, ca.file, arena);
	if (dirs && *dirs)
		ca.dirs = default_dir ? arena_printf(arena, "%s:%s", dirs, default_dir) : dirs;
	return ca;
}

void system_ca_allow_fallback(bool is_allowed)
{
	allows_fallback = is_allowed;
}

bool system_ca_is_fallback(void)
{
	struct arena arena;
	bool is_fallback;

	arena_init(&arena);
	is_fallback = allows_fallback && !java_property_is_binding(TRUSTSTORE_PROPERTY, &arena);
	arena_fini(&arena);
	return is_fallback;
}
