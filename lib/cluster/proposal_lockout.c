/* Changes of the cluster's ACLs that take CLUSTER_ACTION from a node, or ALTER from the login that
 * makes them. ACLs alone do not show that: it depends on the nodes' principals and configs, which
 * only kavka's brokers report (wire/access.h). Source: StandardAuthorizerData.java */
#include "cluster/proposal_int.h"

#include "client/admin/acls.h"
#include "client/admin/admin_batch.h"
#include "cluster/activity.h"
#include "output/escape.h"
#include "wire/access.h"

#include <arpa/inet.h>
#include <string.h>

enum { ENDPOINT_CONTROLLERS = 2 };

/* The ACLs that apply to the cluster, by its name, a prefix or the wildcard. */
static const struct acl of_cluster = {
	.resource_type = ACL_CLUSTER,
	.pattern_type = ACL_MATCH,
	.operation = ACL_ANY_OPERATION,
	.permission = ACL_ANY_PERMISSION,
	.name = {ACL_CLUSTER_NAME, sizeof(ACL_CLUSTER_NAME) - 1},
};

struct cluster_acls {
	struct acl *items;
	size_t count;
};

struct lockout {
	struct arena *arena;
	struct risks *risks;
	struct cluster_acls before, after;
	struct cluster_acls removed_grants; /* of CLUSTER_ACTION or ALL, to no known node */
	bool has_report;
};

/* ---- The ACLs before and after --------------------------------------------------------------- */

static bool changes_cluster_acls(const struct proposal *p)
{
	for (const struct proposed *c = p->changes; c < p->changes + p->count; c++)
		if ((c->kind == PROPOSE_ADD_ACL || c->kind == PROPOSE_REMOVE_ACLS) &&
		    c->acl->resource_type == ACL_CLUSTER)
			return true;
	return false;
}

static bool removes_acl(const struct proposal *p, const struct acl *acl)
{
	for (const struct proposed *c = p->changes; c < p->changes + p->count; c++) {
		if (c->kind != PROPOSE_REMOVE_ACLS)
			continue;

		struct acl filter = *c->acl;

		if (!filter.operation)
			filter.operation = ACL_ANY_OPERATION;
		if (!filter.permission)
			filter.permission = ACL_ANY_PERMISSION;
		if (acl_filter_matches(&filter, acl))
			return true;
	}
	return false;
}

static void lockout_apply(struct lockout *l, const struct proposal *p,
			  const struct describe_acls_response *r)
{
	size_t count = 0;

	for (int32_t i = 0; i < r->resources_count; i++)
		count += (size_t)r->resources[i].acls_count;
	l->before.items = arena_array(l->arena, count + 1, sizeof(struct acl));
	l->removed_grants.items = arena_array(l->arena, count + 1, sizeof(struct acl));
	l->after.items = arena_array(l->arena, count + p->count, sizeof(struct acl));
	for (int32_t i = 0; i < r->resources_count; i++) {
		for (int32_t k = 0; k < r->resources[i].acls_count; k++) {
			const struct acl acl = acls_described(&r->resources[i], k);

			l->before.items[l->before.count++] = acl;
			if (!removes_acl(p, &acl))
				l->after.items[l->after.count++] = acl;
			else if ((acl.operation == ACL_CLUSTER_ACTION ||
				  acl.operation == ACL_ALL) &&
				 acl.permission == ACL_ALLOW)
				l->removed_grants.items[l->removed_grants.count++] = acl;
		}
	}
	for (const struct proposed *c = p->changes; c < p->changes + p->count; c++)
		if (c->kind == PROPOSE_ADD_ACL && acl_filter_matches(&of_cluster, c->acl))
			l->after.items[l->after.count++] = *c->acl;
}

/* ---- The verdicts ---------------------------------------------------------------------------- */

/* An empty `host` is unknown: every ALLOW matches it, but a DENY only if it is for all hosts. */
static bool acl_has_host(const struct acl *acl, struct str host, struct arena *arena)
{
	struct acl_range range;
	uint8_t address[sizeof(range.address)];

	if (host.len == 0)
		return acl->permission == ACL_ALLOW || str_is(acl->host, ACL_ANYTHING);
	if (acl_range_parse(&range, acl->host) < 0)
		return str_is(acl->host, ACL_ANYTHING) || str_eq(acl->host, host);

	int family = range.address_len == sizeof(address) ? AF_INET6 : AF_INET;

	return inet_pton(family, str_dup(arena, host).data, address) == 1 &&
	       acl_range_has(&range, address, range.address_len);
}

/* No other operation than ALL implies the two that matter here. */
static bool member_may(const struct node_activity_event *member, enum acl_operation operation,
		       struct cluster_acls acls, struct arena *arena)
{
	bool is_allowed = false;

	if (member->kind & ACCESS_SUPER_USER)
		return true;
	if (acls.count == 0)
		return member->kind & ACCESS_WITHOUT_ACLS;
	for (const struct acl *acl = acls.items; acl < acls.items + acls.count; acl++) {
		bool has_operation = acl->operation == ACL_ALL || acl->operation == (int)operation;
		bool has_principal = str_is(acl->principal, ACL_ANYBODY) ||
				     str_eq(acl->principal, member->sender.principal);

		if (!has_operation || !has_principal ||
		    !acl_has_host(acl, member->sender.host, arena))
			continue;
		if (acl->permission == ACL_DENY)
			return false;
		is_allowed = true;
	}
	return is_allowed;
}

static void acls_drop_those_of(struct cluster_acls *acls, const struct node_activity_sender *node,
			       struct arena *arena)
{
	size_t count = 0;

	for (size_t i = 0; i < acls->count; i++)
		if (!str_eq(acls->items[i].principal, node->principal) ||
		    !acl_has_host(&acls->items[i], node->host, arena))
			acls->items[count++] = acls->items[i];
	acls->count = count;
}

static void lockout_judge(struct lockout *l, const struct node_activity_event *member)
{
	bool is_node = member->kind & ACCESS_NODE;
	enum acl_operation operation = is_node ? ACL_CLUSTER_ACTION : ACL_ALTER;
	enum risk risk = is_node ? RISK_NODE_LOCKOUT : RISK_ADMIN_LOCKOUT;

	if (is_node)
		acls_drop_those_of(&l->removed_grants, &member->sender, l->arena);
	if (member_may(member, operation, l->before, l->arena) &&
	    !member_may(member, operation, l->after, l->arena))
		proposal_report_once(&l->risks->of[risk], l->arena,
				     escape_terminal_str(l->arena, member->sender.principal));
}

/* ---- The reports ----------------------------------------------------------------------------- */

static struct call *report_start(struct admin_batch *batch, struct target target,
				 bool of_controller)
{
	struct describe_cluster_request *request =
		WIRE_NEW(&batch->arena, describe_cluster_request);

	request->activity_tables = ACTIVITY_ACCESS;
	if (of_controller)
		request->endpoint_type = ENDPOINT_CONTROLLERS;
	return admin_batch_add(batch, (struct call){.target = target,
						    .api_key = API_DESCRIBE_CLUSTER,
						    .request = request,
						    .timeout_ms = PROPOSAL_TIMEOUT_MS});
}

/* A response with an error code has no report: the broker is not kavka's, or would refuse the
 * change too. 0 or E_INTERRUPTED. */
static int report_take(struct lockout *l, struct admin_batch *batch, struct call *call,
		       bool is_passed_on, struct fact *fact, struct err *err)
{
	struct node_activity report;
	struct err why = {};

	why.code = admin_batch_await(batch, call, &why);
	if (why.code == E_INTERRUPTED)
		return err_set(err, why.code, "%s", err_text(why.code));
	fact_add(fact, &why);
	if (why.code)
		return 0;

	const struct describe_cluster_response *response = call->response;

	if (response->activity.len == 0 ||
	    message_decode(&node_activity_desc, ACTIVITY_VERSION, response->activity, nullptr,
			   l->arena, &report, &why) < 0)
		return 0;
	l->has_report |= report.members_count > 0;
	for (int32_t i = 0; i < report.members_count; i++)
		if (!is_passed_on || report.members[i].kind & ACCESS_NODE)
			lockout_judge(l, &report.members[i]);
	return 0;
}

static int lockout_ask_nodes(struct lockout *l, struct admin_batch *batch, struct fact *fact,
			     struct err *err)
{
	if (client_config_is_set(client_config_of(batch->client), CC_BOOTSTRAP_CONTROLLERS)) {
		struct call *call = report_start(batch, TO_CONTROLLER, true);

		return report_take(l, batch, call, false, fact, err);
	}

	const struct client_broker *brokers = nullptr;
	int rc = client_refresh_wait(batch->client, err);
	size_t count = rc == 0 ? client_brokers(batch->client, &brokers) : 0;
	struct call **calls = (struct call **)arena_array(l->arena, count + 1, sizeof(*calls));

	for (size_t i = 0; i < count; i++)
		calls[i] = report_start(batch, TO_NODE(brokers[i].id), false);
	for (size_t i = 0; rc == 0 && i < count; i++)
		rc = report_take(l, batch, calls[i], false, fact, err);
	if (rc == 0 && l->has_report)
		rc = report_take(l, batch, report_start(batch, TO_ANY, true), true, fact, err);
	return rc;
}

int proposal_judge_lockout(const struct proposal *p, struct client *client, struct risks *out,
			   struct fact *fact, struct err *err)
{
	struct lockout l = {.arena = p->arena, .risks = out};
	struct admin_batch batch;

	if (!changes_cluster_acls(p))
		return 0;
	admin_batch_init(&batch, client, true);

	struct call *call = admin_batch_add(
		&batch, (struct call){.target = TO_ANY,
				      .api_key = API_DESCRIBE_ACLS,
				      .request = acls_describe_request(p->arena, &of_cluster)});
	int rc = admin_batch_await(&batch, call, err);
	const struct describe_acls_response *acls = call->response;

	/* If the ACLs cannot be listed, they cannot be changed either. */
	if (rc == 0 && acls->error_code == KERR_NONE) {
		lockout_apply(&l, p, acls);
		rc = lockout_ask_nodes(&l, &batch, fact, err);
	}
	/* A report lacks the nodes that have not fetched, such as a dedicated active controller.
	 * Beside one, ALL is an administrator's. */
	for (size_t i = 0; i < l.removed_grants.count; i++) {
		const struct acl *grant = &l.removed_grants.items[i];

		if (!l.has_report || grant->operation == ACL_CLUSTER_ACTION)
			tally_add(&out->of[RISK_CLUSTER_ACTION], l.arena, "%.*s",
				  STR(grant->principal));
	}
	admin_batch_fini(&batch);
	return rc;
}
