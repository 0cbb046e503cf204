/* ACLs that brokers accept although no request can match them, and changes of credentials that let
 * nobody in, lock the user out, or revoke less than they seem to. */
#include "cluster/proposal_int.h"

#include "client/admin/acls.h"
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

	/* "User:$unset" yields an empty name. */
	if (strcspn(principal, ":") + 1 == len)
		return false;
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

void proposal_report_once(struct tally *t, struct arena *arena, const char *name)
{
	const char *quoted = arena_printf(arena, "'%s'", name);

	if (t->count == 0 || !strstr(t->names, quoted))
		tally_add(t, arena, "%s", quoted);
}

bool proposal_acl_can_match(const struct acl *acl, struct arena *arena)
{
	return name_can_match(acl, str_dup(arena, acl->name).data) &&
	       principal_can_match(str_dup(arena, acl->principal).data) &&
	       host_can_match(str_dup(arena, acl->host).data, arena);
}

void proposal_judge_acl(const struct acl *acl, struct arena *arena, struct risks *out)
{
	const char *name = str_dup(arena, acl->name).data;
	const char *principal = str_dup(arena, acl->principal).data;
	const char *host = str_dup(arena, acl->host).data;

	if (!name_can_match(acl, name))
		proposal_report_once(&out->of[RISK_ACL_NAME], arena, name);
	if (!principal_can_match(principal))
		proposal_report_once(&out->of[RISK_ACL_PRINCIPAL], arena, principal);
	if (!host_can_match(host, arena))
		proposal_report_once(&out->of[RISK_ACL_HOST], arena, host);
}

int proposal_judge_credential(const struct proposed *change, struct client *client,
			      struct arena *arena, struct risks *out, struct err *err)
{
	int rc = client_refresh_wait(client, err);

	if (rc < 0)
		return rc;

	const char *mechanism = str_dup(arena, change->name).data;
	const char *offered = client_sasl_offered(client);

	out->has_fatal_case[RISK_OLD_PASSWORD] |= change->revokes_password;
	if (change->kind == PROPOSE_SET_CREDENTIAL && *offered && !strstr(offered, mechanism))
		tally_add(&out->of[RISK_MECHANISM], arena, "%s (it has %s)", mechanism, offered);
	if (change->kind == PROPOSE_DELETE_CREDENTIAL &&
	    client_sasl_uses(client, change->owner, change->name))
		tally_add(&out->of[RISK_LOCKOUT], arena, "user %.*s with %s", STR(change->owner),
			  mechanism);
	return 0;
}

/* Whether `p` has this kind of change for the user, and for the mechanism unless that is NULL. */
static bool changes_credential(const struct proposal *p, enum proposed_kind kind, struct str user,
			       const char *mechanism)
{
	for (const struct proposed *c = p->changes; c < p->changes + p->count; c++)
		if (c->kind == kind && str_eq(c->owner, user) &&
		    (!mechanism || str_is(c->name, mechanism)))
			return true;
	return false;
}

/* The mechanism of a credential that the changes leave as it is; NULL if there is none. */
static const char *kept_mechanism(const struct proposal *p, struct str user,
				  const struct describe_user_scram_credentials_response_result *r)
{
	for (int32_t i = 0; i < r->credential_infos_count; i++) {
		const char *name =
			r->credential_infos[i].mechanism == 1 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";

		if (!changes_credential(p, PROPOSE_SET_CREDENTIAL, user, name) &&
		    !changes_credential(p, PROPOSE_DELETE_CREDENTIAL, user, name))
			return name;
	}
	return NULL;
}

static void report_acls(const struct describe_acls_response *r, struct str principal,
			struct arena *arena, struct risks *out)
{
	int32_t count = 0;

	for (int32_t i = 0; r && i < r->resources_count; i++)
		count += r->resources[i].acls_count;
	if (count > 0)
		tally_add(&out->of[RISK_ACLS_REMAIN], arena, "%d for %.*s", count, STR(principal));
}

int proposal_judge_user(const struct proposal *p, struct str user, struct client *client,
			struct risks *out, struct fact *fact, struct err *err)
{
	struct describe_user_scram_credentials_request_user_name name = {.name = user};
	struct describe_user_scram_credentials_request request = {.users = &name, .users_count = 1};
	struct acl filter = ACL_FILTER_ALL;

	filter.principal = str_of(arena_printf(p->arena, USER_TYPE "%.*s", STR(user)));

	struct call calls[] = {
		{.target = TO_ANY,
		 .api_key = API_DESCRIBE_USER_SCRAM_CREDENTIALS,
		 .request = &request,
		 .timeout_ms = PROPOSAL_TIMEOUT_MS},
		{.target = TO_ANY,
		 .api_key = API_DESCRIBE_ACLS,
		 .request = acls_describe_request(p->arena, &filter),
		 .timeout_ms = PROPOSAL_TIMEOUT_MS},
	};
	bool sets_password = changes_credential(p, PROPOSE_SET_CREDENTIAL, user, NULL);
	size_t call_count = sets_password ? 1 : 2;
	int rc = client_call_all(client, calls, call_count, err);
	const struct describe_user_scram_credentials_response *r =
		rc == 0 ? fact_response(fact, &calls[0]) : NULL;

	if (r && r->results_count == 1 && r->results->credential_infos_count > 0) {
		const char *kept = kept_mechanism(p, user, r->results);

		if (sets_password && kept)
			tally_add(&out->of[RISK_OLD_PASSWORD], p->arena, "user %.*s with %s",
				  STR(user), kept);
		else if (!sets_password && !kept)
			report_acls(fact_response(fact, &calls[1]), filter.principal, p->arena,
				    out);
	}
	for (size_t i = 0; i < call_count; i++)
		call_fini(&calls[i]);
	return rc;
}
