/* Authorization by ACLs, with the semantics of Kafka's StandardAuthorizer.
 *
 * An ACL applies to a resource if it has the resource's name or "*", or is PREFIXED and its name is
 * a prefix of the resource's. Of those, the ones that match the principal (or "User:*"), host and
 * operation count: DENY overrides ALLOW, and without an ALLOW the operation is denied. READ, WRITE,
 * DELETE and ALTER imply DESCRIBE; ALTER_CONFIGS implies DESCRIBE_CONFIGS. super.users are allowed
 * everything.
 *
 * `struct acls` is an index of an image's ACLs. It is immutable, so any thread may use it; a new
 * one is built when the ACLs change. Its names are sorted, and each links to the longest other name
 * that is a prefix of it. One binary search therefore finds all that apply: they are prefixes of
 * the last name that does not sort after the resource's.
 *
 * Source: metadata/.../authorizer/StandardAuthorizerData.java, server/.../Authorizer.java */
#ifndef KAVKA_BROKER_SECURITY_AUTHORIZER_H
#define KAVKA_BROKER_SECURITY_AUTHORIZER_H

#include "config/config.h"
#include "metadata/image.h"
#include "wire/acl.h"

struct authorizer;
struct acls;

/* Reads authorizer.class.name, super.users and allow.everyone.if.no.acl.found. Gives NULL if no
 * authorizer is configured: everything is allowed. E_INVALID: an unknown class or a malformed
 * principal. */
MUST_USE int authorizer_new(struct authorizer **out, const struct config *config, struct err *err);
void authorizer_free(struct authorizer *a); /* NULL is fine */
bool authorizer_is_super_user(const struct authorizer *a, struct str principal);
bool authorizer_allows_without_acls(const struct authorizer *a);

/* One reference. The image is only read. */
const struct acls *acls_new(const struct image *image);
/* The same from a list, which is copied. */
const struct acls *acls_new_from(const struct acl *items, size_t count);
const struct acls *acls_ref(const struct acls *acls);
void acls_unref(const struct acls *acls); /* NULL is fine */
/* A number that is unique among the indexes of this process. */
uint64_t acls_number(const struct acls *acls);

struct acl_client {
	struct str principal; /* "User:alice" */
	const char *host;     /* "/127.0.0.1", "/[::1]" */
};

struct acl_verdict {
	bool is_allowed;
	bool has_acls;        /* some ACL was found for the resource, of any principal */
	const struct acl *by; /* the deciding ACL; NULL: none, or a super user */
};

/* By the ACLs alone, without the authorizer's configs. */
struct acl_verdict acls_judge(const struct acls *acls, const struct acl_client *client,
			      enum acl_operation operation, enum acl_resource type,
			      struct str name);
/* `acls` NULL: they are not loaded yet, and only super users are authorized. */
struct acl_verdict authorizer_judge(const struct authorizer *a, const struct acls *acls,
				    const struct acl_client *client, enum acl_operation operation,
				    enum acl_resource type, struct str name);
/* Whether the client is allowed the operation on any resource of that type. Scans all ACLs. */
bool authorizer_allows_some(const struct authorizer *a, const struct acls *acls,
			    const struct acl_client *client, enum acl_operation operation,
			    enum acl_resource type);

/* Formats a host as in ACLs: "0:0:0:0:0:0:0:1" for "/[::1]". */
void acl_host_text(const char *host, char *out, size_t size);

#endif
