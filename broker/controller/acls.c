/* CreateAcls and DeleteAcls.
 * Source: metadata/.../controller/AclControlManager.java, core/.../AclApis.scala */
#include "controller/controller_int.h"

static bool is_disabled(const struct change *ch)
{
	const char *authorizer = config_str(ch->c->config, CONFIG_AUTHORIZER_CLASS_NAME);

	return !authorizer || !*authorizer;
}
#define DISABLED STR_LIT("No Authorizer is configured.")

/* ---- CreateAcls ------------------------------------------------------------------------------ */

static struct refusal check_host(struct change *ch, struct controller_op *op, struct str host)
{
	struct acl_range range;

	if (host.len == 0)
		return REFUSED(KERR_INVALID_REQUEST, "Host pattern cannot be null or empty");
	if (!memchr(host.data, '/', host.len))
		return ACCEPTED;
	if (metadata_version(ch) < METADATA_4_4_IV1)
		return REFUSED(KERR_UNSUPPORTED_VERSION,
			       "CIDR-based ACL host patterns require metadata version %s or "
			       "higher.",
			       metadata_version_name(METADATA_4_4_IV1));
	if (acl_range_parse(&range, host) < 0)
		return REFUSED(KERR_INVALID_REQUEST,
			       "Invalid CIDR notation '%.*s': Could not parse [%.*s]", STR(host),
			       STR(host));
	return ACCEPTED;
}

static struct refusal check_acl(struct change *ch, struct controller_op *op, const struct acl *a)
{
	if (a->resource_type == ACL_CLUSTER && !str_is(a->name, ACL_CLUSTER_NAME))
		return REFUSED(KERR_INVALID_REQUEST,
			       "The only valid name for the CLUSTER resource is " ACL_CLUSTER_NAME);
	if (a->name.len == 0)
		return REFUSED(KERR_INVALID_REQUEST, "Invalid empty resource name");
	if (a->resource_type <= ACL_ANY_RESOURCE || a->resource_type >= ACL_RESOURCE_COUNT)
		return REFUSED(KERR_INVALID_REQUEST, "Invalid resourceType %s",
			       acl_resource_name(a->resource_type));
	if (a->pattern_type != ACL_LITERAL && a->pattern_type != ACL_PREFIXED)
		return REFUSED(KERR_INVALID_REQUEST, "Invalid patternType %s",
			       acl_pattern_name(a->pattern_type));
	if (a->operation <= ACL_ANY_OPERATION || a->operation >= ACL_OPERATION_COUNT)
		return REFUSED(KERR_INVALID_REQUEST, "Invalid operation %s",
			       acl_operation_name(a->operation));
	if (a->permission != ACL_DENY && a->permission != ACL_ALLOW)
		return REFUSED(KERR_INVALID_REQUEST, "Invalid permissionType %s",
			       acl_permission_name(a->permission));
	if (a->principal.len == 0 || !memchr(a->principal.data, ':', a->principal.len))
		return REFUSED(KERR_INVALID_REQUEST,
			       "Could not parse principal from `%.*s` (no colon is present "
			       "separating the principal type from the principal name)",
			       STR(a->principal));
	return check_host(ch, op, a->host);
}

/* What makes it the same ACL as another: all but its id. */
static struct str acl_key(struct out *out, const struct acl *a)
{
	const int8_t numbers[] = {a->resource_type, a->pattern_type, a->operation, a->permission};
	const struct str texts[] = {a->name, a->principal, a->host};

	out_reset(out);
	out_bytes(out, numbers, sizeof(numbers));
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		out_bytes(out, &texts[i].len, sizeof(texts[i].len));
		out_bytes(out, texts[i].data, texts[i].len);
	}
	return (struct str){(const char *)out->data, out->len};
}

static void write_acl(struct change *ch, const struct acl *a)
{
	struct access_control_entry_record record;

	WIRE_INIT(access_control_entry_record, &record);
	record.id = new_id(ch->c->env);
	record.resource_type = a->resource_type;
	record.resource_name = a->name;
	record.pattern_type = a->pattern_type;
	record.principal = a->principal;
	record.host = a->host;
	record.operation = a->operation;
	record.permission_type = a->permission;
	change_add(ch, &access_control_entry_record_desc, 0, &record);
}

static struct acl wanted_acl(const struct create_acls_request_acl_creation *c)
{
	return (struct acl){
		.resource_type = c->resource_type,
		.pattern_type = c->resource_pattern_type,
		.operation = c->operation,
		.permission = c->permission_type,
		.name = c->resource_name,
		.principal = c->principal,
		.host = c->host,
	};
}

/* An ACL that exists is no error, nor one that is named twice: there is one afterwards. */
void create_acls_run(struct change *ch, struct controller_op *op)
{
	const struct create_acls_request *r = op->request;
	struct create_acls_response *response = op->response;
	struct acl **wanted =
		arena_array(op->arena, (size_t)r->creations_count + 1, sizeof(*wanted));
	struct out key;
	struct map known;

	if (is_disabled(ch)) {
		fail_each(op, KERR_SECURITY_DISABLED, DISABLED);
		return;
	}
	fail_each(op, KERR_NONE, STR_NULL);
	map_init(&known);
	out_init(&key, SIZE_MAX);
	for (int32_t i = 0; i < r->creations_count; i++) {
		struct acl *acl = arena_alloc(op->arena, sizeof(*acl));
		struct refusal refusal;
		struct named *n;
		struct str text;

		*acl = wanted_acl(&r->creations[i]);
		refusal = check_acl(ch, op, acl);
		response->results[i].error_code = (int16_t)refusal.error;
		response->results[i].error_message = refusal.error ? refusal.text : STR_LIT("");
		if (refusal.error)
			continue;
		text = str_dup(op->arena, acl_key(&key, acl));
		n = named_count(&known, op->arena, text.data, text.len);
		if (n->count > 1)
			continue;
		n->state = &wanted[i];
		wanted[i] = acl;
	}
	for (const struct image_acl *a = image_acl_next(uncommitted(ch), NULL); a;
	     a = image_acl_next(uncommitted(ch), a)) {
		struct str text = acl_key(&key, &a->acl);
		struct map_node *found = map_get(&known, text.data, text.len);

		if (found)
			*(struct acl **)CONTAINER_OF(found, struct named, node)->state = NULL;
	}
	for (int32_t i = 0; i < r->creations_count; i++)
		if (wanted[i])
			write_acl(ch, wanted[i]);
	out_fini(&key);
	map_fini(&known);
}

/* ---- DeleteAcls ------------------------------------------------------------------------------ */

static struct acl filter_of(const struct delete_acls_request_filter *f)
{
	return (struct acl){
		.resource_type = f->resource_type_filter,
		.pattern_type = f->pattern_type_filter,
		.operation = f->operation,
		.permission = f->permission_type,
		.name = f->resource_name_filter,
		.principal = f->principal_filter,
		.host = f->host_filter,
	};
}

/* The ACLs that go, each as often as a filter matches it. */
struct deletion {
	struct uuid *ids;
	size_t count;
};

/* False: they are too many. */
static bool delete_matching(struct change *ch, struct controller_op *op, const struct acl *filter,
			    struct deletion *all, struct delete_acls_response_filter_result *out)
{
	const struct image_acl *a;
	size_t count = 0;

	for (a = image_acl_next(uncommitted(ch), NULL); a; a = image_acl_next(uncommitted(ch), a))
		count += acl_filter_matches(filter, &a->acl);
	if (all->count + count > RECORDS_PER_USER_OP_MAX)
		return false;
	out->matching_acls = WIRE_ARRAY(op->arena, delete_acls_response_matching_acl, count);
	for (a = image_acl_next(uncommitted(ch), NULL); a; a = image_acl_next(uncommitted(ch), a)) {
		struct delete_acls_response_matching_acl *to;

		if (!acl_filter_matches(filter, &a->acl))
			continue;
		all->ids[all->count++] = a->id;
		to = &out->matching_acls[out->matching_acls_count++];
		to->error_message = STR_NULL;
		to->resource_type = a->acl.resource_type;
		to->resource_name = str_dup(op->arena, a->acl.name);
		to->pattern_type = a->acl.pattern_type;
		to->principal = str_dup(op->arena, a->acl.principal);
		to->host = str_dup(op->arena, a->acl.host);
		to->operation = a->acl.operation;
		to->permission_type = a->acl.permission;
	}
	return true;
}

void delete_acls_run(struct change *ch, struct controller_op *op)
{
	const struct delete_acls_request *r = op->request;
	struct delete_acls_response *response = op->response;
	struct deletion all = {
		.ids = arena_array(op->arena, RECORDS_PER_USER_OP_MAX, sizeof(*all.ids))};

	if (is_disabled(ch)) {
		fail_each(op, KERR_SECURITY_DISABLED, DISABLED);
		return;
	}
	fail_each(op, KERR_NONE, STR_NULL);
	for (int32_t i = 0; i < r->filters_count; i++) {
		struct delete_acls_response_filter_result *out = &response->filter_results[i];
		struct acl filter = filter_of(&r->filters[i]);
		const char *what;

		if (!acl_filter_is_valid(&filter, &what)) {
			out->error_code = KERR_INVALID_REQUEST;
			out->error_message = op_text(op, "Unknown %s.", what);
		} else if (!delete_matching(ch, op, &filter, &all, out)) {
			fail_each(op, KERR_INVALID_REQUEST,
				  op_text(op,
					  "Cannot remove more than %d acls in a single "
					  "delete operation.",
					  RECORDS_PER_USER_OP_MAX));
			return;
		}
	}
	for (size_t i = 0; i < all.count; i++) {
		struct remove_access_control_entry_record record;

		if (!image_acl(uncommitted(ch), all.ids[i]))
			continue; /* two filters match it */
		WIRE_INIT(remove_access_control_entry_record, &record);
		record.id = all.ids[i];
		change_add(ch, &remove_access_control_entry_record_desc, 0, &record);
	}
}
