#include "tls/system_ca.h"

#include <stdbool.h>
#include <stdlib.h>
#include <unistd.h>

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

const char *system_ca_file(const char *default_file, const char *default_dir)
{
	const char *chosen = getenv("SSL_CERT_FILE");

	if (!default_file && !default_dir)
		return NULL;
	if (exists(default_file) || exists(default_dir))
		return NULL;
	/* Even if it is missing: a typing error must not widen the trust. */
	if (chosen)
		return chosen;
	for (const char *const *file = distribution_files; *file; file++)
		if (exists(*file))
			return *file;
	return NULL;
}
