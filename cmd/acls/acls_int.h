/* Internals of kavka acls: acls_wanted.c turns the options into ACLs, and acls.c lists, adds or
 * removes them. */
#ifndef KAVKA_CMD_ACLS_ACLS_INT_H
#define KAVKA_CMD_ACLS_ACLS_INT_H

#include "cmd/cli/connection/connect.h"
#include "cmd/cli/output.h"
#include "cmd/cli/verb.h"

#include "wire/acl.h"

struct acls_args {
	struct cluster_args cluster;
	struct output_args output;
	bool force;
	struct opt_list topics, groups, transactional_ids, tokens, users;
	bool of_cluster;
	const char *pattern;
	struct opt_list operations;
	struct opt_list allow_principals, deny_principals, allow_hosts, deny_hosts, principals;
	bool producer, consumer, idempotent;
	struct opt_list authorizer_properties;
	const char *zookeeper_tls_file;
	const char *authorizer;
};

/* A resource pattern or filter, and the entries that the options specify for it. */
struct wanted {
	struct acl resource; /* type, pattern and name */
	struct acl *entries; /* whole ACLs */
	size_t entry_count;  /* 0: all entries of the resource */
};

struct wanted_list {
	struct wanted *items;
	size_t count;
};

/* Parses "Type:name". `out` borrows `text`, without the blanks around it. 0 or E_INVALID. */
MUST_USE int acls_principal(const char *text, struct str *out, struct err *err);

/* E_USAGE: conflicting options. E_INVALID: a malformed principal. */
MUST_USE int acls_wanted(struct run *run, const struct acls_args *args, struct wanted_list *out,
			 struct err *err);

#endif
