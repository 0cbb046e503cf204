/* ACLs that brokers accept although no request can match them, and credentials that let nobody in
 * or lock the user out. */
#include "cluster/proposal_int.h"

#include "client/sasl_state.h"

#include <arpa/inet.h>
#include <string.h>
#include <strings.h>

#define TOPIC_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
#define USER_TYPE "User:"

/* The names of other resources than topics may contain anything, but hardly an asterisk. */
static bool name_can_match(const struct acl *acl, const char *name)
{
	if (acl->pattern_type == ACL_LITERAL && strcmp(name, "*") == 0)
		return true;
	if (acl->resource_type == ACL_TOPIC)
		return name[strspn(name, TOPIC_CHARS)] == '\0';
	return acl->resource_type == ACL_USER || !strchr(name, '*');
}

/* A principal builder may define other types, and a certificate's name may be CN=*.example.com. */
static bool principal_can_match(const char *principal)
{
	size_t type_len = strlen(USER_TYPE), len = strlen(principal);

	if (strncasecmp(principal, USER_TYPE, type_len) != 0)
		return true;
	if (strncmp(principal, USER_TYPE, type_len) != 0)
		return false;
	return len == type_len + 1 || principal[len - 1] != '*';
}

/* Brokers resolve no names. Except for a range, they compare the text with Java's spelling of the
 * client's address, which never abbreviates IPv6. */
static bool host_can_match(const char *host, struct arena *arena)
{
	struct acl_range range;
	uint16_t a[8];

	if (strcmp(host, "*") == 0 || acl_range_parse(&range, str_of(host)) == 0 ||
	    inet_pton(AF_INET, host, a) == 1)
		return true;
	if (inet_pton(AF_INET6, host, a) != 1)
		return strchr(host, ':') && strchr(host, '%'); /* with a scope */

	const char *spelling = arena_printf(arena, "%x", ntohs(a[0]));

	for (size_t i = 1; i < ARRAY_LEN(a); i++)
		spelling = arena_printf(arena, "%s:%x", spelling, ntohs(a[i]));
	return strcmp(host, spelling) == 0;
}

/* A command repeats a name in the ACL of each operation. */
static void report_once(struct tally *t, struct arena *arena, const char *name)
{
	const char *quoted = arena_printf(arena, "'%s'", name);

	if (t->count == 0 || !strstr(t->names, quoted))
		tally_add(t, arena, "%s", quoted);
}

void proposal_judge_acl(const struct acl *acl, struct arena *arena, struct risks *out)
{
	const char *name = str_dup(arena, acl->name).data;
	const char *principal = str_dup(arena, acl->principal).data;
	const char *host = str_dup(arena, acl->host).data;

	if (!name_can_match(acl, name))
		report_once(&out->of[RISK_ACL_NAME], arena, name);
	if (!principal_can_match(principal))
		report_once(&out->of[RISK_ACL_PRINCIPAL], arena, principal);
	if (!host_can_match(host, arena))
		report_once(&out->of[RISK_ACL_HOST], arena, host);
}

int proposal_judge_credential(const struct proposed *change, struct client *client,
			      struct arena *arena, struct risks *out, struct err *err)
{
	int rc = client_refresh_wait(client, err);

	if (rc < 0)
		return rc;

	const char *mechanism = str_dup(arena, change->name).data;
	const char *offered = client_sasl_offered(client);

	if (change->kind == PROPOSE_SET_CREDENTIAL && *offered && !strstr(offered, mechanism))
		tally_add(&out->of[RISK_MECHANISM], arena, "%s (it has %s)", mechanism, offered);
	if (change->kind == PROPOSE_DELETE_CREDENTIAL &&
	    client_sasl_uses(client, change->owner, change->name))
		tally_add(&out->of[RISK_LOCKOUT], arena, "user %.*s with %s", STR(change->owner),
			  mechanism);
	return 0;
}
