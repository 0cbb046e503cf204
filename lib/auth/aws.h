/* AWS credentials, from the first source that is configured, in the order of AWS's MSK plugin:
 *
 *	1. the profile of the options
 *	2. the role of the options, assumed with their keys or with credentials from below
 *	3. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or else their Java system properties
 *	4. AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN
 *	5. the profile AWS_PROFILE, AWS_DEFAULT_PROFILE or "default"
 *	6. the container endpoint of ECS or EKS
 *	7. the instance metadata service, if the options ask for it
 *
 * If that source fails, the later ones are not tried: they would yield another identity.
 *
 * These are the credentials of the process, and a profile may run a program, so a chain must not
 * be created for a configuration that came over the network. It belongs to one thread. */
#ifndef KAVKA_AUTH_AWS_H
#define KAVKA_AUTH_AWS_H

#include "auth/sigv4.h"
#include "base/err.h"
#include "http/client.h"

struct aws_role {
	const char *arn;
	const char *session_name, *external_id, *duration_s; /* each may be NULL */
};

/* All are optional. */
struct aws_options {
	const char *profile;
	bool requires_profile; /* else one without credentials is skipped with a warning */
	struct aws_role role;
	struct aws_credentials role_keys;
	const char *sts_region;
	bool uses_instance_metadata;
};

struct aws_chain;

/* Borrows the strings of `options`. */
struct aws_chain *aws_chain_new(const struct aws_options *options);
void aws_chain_free(struct aws_chain *chain);

/* Current credentials, whose strings are borrowed until the next call. Blocks if they are due for
 * a refresh. Loads OpenSSL. E_NOT_FOUND if no source is configured, E_AUTH if STS denies a role, or
 * the error of a file, program or request. */
MUST_USE int aws_chain_get(struct aws_chain *chain, struct aws_credentials *out, struct err *err);

/* AWS_REGION, AWS_DEFAULT_REGION or the profile's region; NULL if none is set. */
const char *aws_chain_region(const struct aws_chain *chain, struct arena *arena);
/* What the host names of a region's services end with, such as "amazonaws.com". */
const char *aws_region_domain(const char *region);

/* Whether AWS's SDKs retry a response with this status and error code, which may be NULL. */
bool aws_error_is_transient(long status, const char *code);

/* NULL where nothing is set. */
struct aws_s3_settings {
	const char *endpoint_url, *trusted_pem, *addressing_style;
};

/* From the environment, or else from the default profile, in the order of the AWS CLI. E_INVALID:
 * the profile names a section of services that does not exist, or the CAs are unreadable. */
MUST_USE int aws_s3_settings_read(struct aws_s3_settings *out, struct arena *arena,
				  struct err *err);

#endif
