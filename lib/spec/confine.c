#include "spec/confine.h"

#include "base/mem.h"
#include "client/admin/admin_group.h"
#include "client/admin/rights.h"
#include "spec/spec_int.h"

#include <stdlib.h>

/* Sorted. */
struct names {
	struct str *items;
	size_t count;
};

/* The resources of one type. Only topics and groups have names here. */
struct resources {
	struct names own, related, unrelated;
	bool may_be_hidden; /* the target may have more unrelated ones */
};

struct confining {
	struct spec *spec;
	struct spec target;
	struct resources resources[ACL_RESOURCE_COUNT];
};

static struct names names_of(const struct str *items, size_t count, struct arena *arena)
{
	struct names names = {arena_array(arena, count + 1, sizeof(*items)), count};

	for (size_t i = 0; i < count; i++)
		names.items[i] = items[i];
	qsort(names.items, count, sizeof(*items), str_order);
	return names;
}

static bool names_have(struct names names, struct str name)
{
	return names.count > 0 && bsearch(&name, names.items, names.count, sizeof(name), str_order);
}

static bool is_related(const struct resources *resources, struct str name)
{
	return names_have(resources->own, name) || names_have(resources->related, name);
}

static void note_withheld(struct confining *c, const char *setting, const char *result)
{
	spec_message_add(&c->spec->notes, &c->spec->arena, (struct spec_place){0},
			 "%s could affect other topics and is %s (see --cluster-wide)", setting,
			 result);
}

/* ---- Broker configs and quotas --------------------------------------------------------------- */

static void note_configs(struct confining *c, const char *owner, const struct spec_configs *wanted,
			 const struct spec_configs *present)
{
	for (size_t i = 0; i < wanted->count; i++) {
		const struct spec_config *want = &wanted->items[i];
		const struct spec_config *have = spec_find_config(present, want->name);

		if (have && diff_value_equals(have, want->value))
			continue;
		note_withheld(c,
			      arena_printf(&c->target.arena, "%s: %.*s=%.*s", owner,
					   STR(want->name), STR(want->value)),
			      "not applied");
	}
}

static bool has_broker_defaults(const struct spec *spec)
{
	return spec->broker_count > 0 && spec->brokers[0].id == SPEC_BROKER_DEFAULT;
}

static void confine_brokers(struct confining *c)
{
	struct spec *spec = c->spec;
	struct spec_configs present = {0};

	if (!has_broker_defaults(spec))
		return;
	if (has_broker_defaults(&c->target))
		present = c->target.brokers[0].configs;
	note_configs(c, "broker default", &spec->brokers[0].configs, &present);
	spec->broker_count--;
	memmove(spec->brokers, spec->brokers + 1, spec->broker_count * sizeof(*spec->brokers));
}

static bool quota_is_default(const struct spec_quota *quota)
{
	for (int i = 0; i < SPEC_ENTITY_COUNT; i++)
		if (quota->has[i] && !str_is_null(quota->names[i]))
			return false;
	return true;
}

static void confine_quotas(struct confining *c)
{
	struct arena *arena = &c->target.arena;
	struct spec *spec = c->spec;
	size_t kept = 0;

	for (size_t i = 0; i < spec->quota_count; i++) {
		const struct spec_quota *quota = &spec->quotas[i];
		struct spec_configs present = {0};

		if (!quota_is_default(quota)) {
			spec->quotas[kept++] = *quota;
			continue;
		}
		for (size_t j = 0; j < c->target.quota_count; j++)
			if (spec_quota_order(quota, &c->target.quotas[j]) == 0)
				present = c->target.quotas[j].configs;
		note_configs(c, arena_printf(arena, "quota %s", spec_quota_text(arena, quota)),
			     &quota->configs, &present);
	}
	spec->quota_count = kept;
}

/* ---- ACLs ------------------------------------------------------------------------------------ */

/* Of a wildcard or prefixed ACL. */
static struct str prefix_of(const struct acl *acl)
{
	return acl->pattern_type == ACL_PREFIXED ? acl->name : STR_LIT("");
}

static bool is_broad(const struct acl *acl)
{
	return acl->pattern_type == ACL_PREFIXED || str_is(acl->name, ACL_ANYTHING);
}

static bool matches_any(const struct acl *acl, struct names names)
{
	struct str prefix = prefix_of(acl);

	if (!is_broad(acl))
		return names_have(names, acl->name);
	return names.count > 0 &&
	       bsearch(&prefix, names.items, names.count, sizeof(prefix), spec_prefix_order);
}

static bool matches_unrelated(const struct confining *c, const struct acl *acl)
{
	const struct resources *resources = &c->resources[acl->resource_type];

	if (acl->resource_type == ACL_CLUSTER || str_is(acl->name, ACL_ANYTHING))
		return true;
	if (resources->may_be_hidden)
		return is_broad(acl) || !is_related(resources, acl->name);
	return matches_any(acl, resources->unrelated);
}

static bool has_acl(const struct spec *spec, const struct spec_acl *acl)
{
	return spec->acl_count > 0 &&
	       bsearch(acl, spec->acls, spec->acl_count, sizeof(*acl), spec_acl_order);
}

/* Adds a copy of `broad` for this pattern, if the pattern of `broad` covers it. */
static void add_narrowed(struct spec *spec, struct spec_acl broad, int8_t pattern_type,
			 struct str name)
{
	struct str prefix = prefix_of(&broad.acl);

	/* No literal ACL can stand for the group ids "" and "*". */
	if (name.len == 0 || str_is(name, ACL_ANYTHING) || spec_prefix_order(&prefix, &name) != 0)
		return;
	broad.acl.pattern_type = pattern_type;
	broad.acl.name = str_dup(&spec->arena, name);
	*spec_add_acl(spec) = broad;
}

/* The first `kept_count` ACLs of the spec are those that remain as they are. */
static void narrow(struct confining *c, const struct spec_acl *broad, size_t kept_count)
{
	struct names own = c->resources[broad->acl.resource_type].own;

	for (size_t i = 0; i < own.count; i++)
		add_narrowed(c->spec, *broad, ACL_LITERAL, own.items[i]);
	for (size_t i = 0; i < kept_count; i++) {
		const struct acl inner = c->spec->acls[i].acl;

		if (inner.resource_type == broad->acl.resource_type)
			add_narrowed(c->spec, *broad, inner.pattern_type, inner.name);
	}
}

static void confine_acls(struct confining *c)
{
	struct arena *arena = &c->target.arena;
	struct spec *spec = c->spec;
	struct spec_acl *withheld = arena_array(arena, spec->acl_count, sizeof(*withheld));
	size_t withheld_count = 0, kept = 0;

	for (size_t i = 0; i < spec->acl_count; i++) {
		if (!matches_unrelated(c, &spec->acls[i].acl))
			spec->acls[kept++] = spec->acls[i];
		else if (!has_acl(&c->target, &spec->acls[i]))
			withheld[withheld_count++] = spec->acls[i];
	}
	spec->acl_count = kept;
	for (size_t i = 0; i < withheld_count; i++) {
		const struct spec_change change = {.section = SPEC_ACLS, .acl = &withheld[i].acl};
		size_t count = spec->acl_count;

		if (is_broad(change.acl))
			narrow(c, &withheld[i], kept);
		note_withheld(c, spec_change_text(arena, &change),
			      spec->acl_count > count ? "narrowed to the copied ones"
						      : "not applied");
	}
}

/* ---- The target ------------------------------------------------------------------------------ */

/* A managed cluster has such topics from the start, and Metadata does not mark them as internal. */
static bool is_system_topic(struct str name)
{
	return name.len >= 2 && memcmp(name.data, "__", 2) == 0;
}

static void target_take_topics(struct confining *c, const struct spec_confinement *to)
{
	struct resources *topics = &c->resources[ACL_TOPIC];
	struct spec *target = &c->target;

	topics->own = names_of(to->own, to->own_count, &target->arena);
	topics->related = names_of(to->related, to->related_count, &target->arena);
	topics->may_be_hidden =
		target->scope_count == 0 || !(target->scopes[0].sections & SPEC_TOPICS);
	topics->unrelated.items =
		arena_array(&target->arena, target->topic_count + 1, sizeof(struct str));
	for (size_t i = 0; i < target->topic_count; i++) {
		struct str name = target->topics[i].name;

		if (!is_related(topics, name) && !is_system_topic(name))
			topics->unrelated.items[topics->unrelated.count++] = name;
	}
}

static bool target_is_shared(const struct confining *c)
{
	return c->resources[ACL_TOPIC].unrelated.count > 0 || c->resources[ACL_TOPIC].may_be_hidden;
}

/* A principal that may read the ACLs may also list all groups. */
static int target_read_groups(struct confining *c, struct client *client,
			      const struct spec_confinement *to, struct err *err)
{
	struct resources *groups = &c->resources[ACL_GROUP];
	struct arena *arena = &c->target.arena;
	struct group_listing all;
	int rc = admin_groups_list(client, false, arena, &all, err);

	if (rc < 0)
		return rc;
	groups->own = names_of(to->groups, to->group_count, arena);
	groups->may_be_hidden = all.failure_count > 0;
	groups->unrelated.items = arena_array(arena, all.count + 1, sizeof(struct str));
	for (size_t i = 0; i < all.count; i++)
		if (!is_related(groups, all.groups[i].id))
			groups->unrelated.items[groups->unrelated.count++] = all.groups[i].id;
	qsort(groups->unrelated.items, groups->unrelated.count, sizeof(struct str), str_order);
	return 0;
}

static int target_read(struct confining *c, struct client *client,
		       const struct spec_confinement *to, struct err *err)
{
	const struct spec_query query = {
		.sections = c->spec->sections | SPEC_TOPICS,
		.skips_unreadable = true,
		.is_for_pruning = true,
		.skips_topic_configs = true,
	};
	int rc = spec_read(&c->target, client, &query, err);

	if (rc < 0)
		return rc;
	target_take_topics(c, to);
	if (!target_is_shared(c) || !(c->target.sections & SPEC_ACLS))
		return 0;
	return target_read_groups(c, client, to, err);
}

int spec_confine(struct spec *spec, struct client *target, const struct spec_confinement *to,
		 struct err *err)
{
	struct confining c = {.spec = spec};
	int rc;

	if (spec->acl_count + spec->quota_count + spec->broker_count == 0)
		return 0;
	spec_init(&c.target);
	rc = target_read(&c, target, to, err);
	if (rc == 0 && target_is_shared(&c)) {
		confine_brokers(&c);
		confine_quotas(&c);
		/* Otherwise the plan skips or refuses them all. */
		if (c.target.sections & SPEC_ACLS)
			confine_acls(&c);
		rc = spec_sort(spec, err);
	}
	spec_fini(&c.target);
	return rc;
}

/* ---- Surplus settings of the target ---------------------------------------------------------- */

/* Whether the spec has the ACL, or the same for a wider pattern. */
static bool covers_acl(const struct spec *spec, struct spec_acl acl)
{
	if (has_acl(spec, &acl))
		return true;
	for (acl.acl.pattern_type = ACL_PREFIXED; acl.acl.name.len > 0; acl.acl.name.len--)
		if (has_acl(spec, &acl))
			return true;
	acl.acl.pattern_type = ACL_LITERAL;
	acl.acl.name = str_of(ACL_ANYTHING);
	return has_acl(spec, &acl);
}

static bool concerns_job(const struct confining *c, const struct acl *acl)
{
	const struct resources *resources = &c->resources[acl->resource_type];

	if (c->spec->scopes[0].topic_pattern)
		return acl->resource_type == ACL_TOPIC && matches_any(acl, resources->own);
	return matches_any(acl, resources->own) || !matches_any(acl, resources->unrelated);
}

static void surplus_add_acls(struct spec_plan *plan, const struct confining *c, const char *user)
{
	const char *principal = arena_printf(&plan->arena, "User:%s", user);

	for (size_t i = 0; i < c->target.acl_count; i++) {
		const struct spec_acl *have = &c->target.acls[i];

		if (str_is(have->acl.principal, principal) || !concerns_job(c, &have->acl) ||
		    covers_acl(c->spec, *have))
			continue;
		plan->changes[plan->change_count++] = (struct spec_change){
			.section = SPEC_ACLS, .action = SPEC_DELETE, .acl = &have->acl};
	}
}

static void surplus_add_quota(struct spec_plan *plan, const struct spec *spec,
			      const struct spec_quota *have)
{
	struct spec_change change = {.section = SPEC_QUOTAS, .action = SPEC_DELETE, .quota = have};
	const struct spec_quota *want = NULL;

	if (spec->quota_count > 0)
		want = bsearch(have, spec->quotas, spec->quota_count, sizeof(*have),
			       spec_quota_order);
	change.configs = arena_array(&plan->arena, have->configs.count, sizeof(*change.configs));
	for (size_t i = 0; i < have->configs.count; i++) {
		const struct spec_config *config = &have->configs.items[i];

		if (!want || !spec_find_config(&want->configs, config->name))
			change.configs[change.config_count++] = (struct spec_config_change){
				.name = config->name, .before = config->value};
	}
	if (change.config_count > 0)
		plan->changes[plan->change_count++] = change;
}

int spec_find_surplus(struct spec_plan *out, struct spec *spec, struct client *target,
		      const struct spec_confinement *to, struct err *err)
{
	struct confining c = {.spec = spec};

	*out = (struct spec_plan){0};
	arena_init(&out->arena);
	spec_init(&c.target);

	int rc = target_read(&c, target, to, err);

	out->present = c.target; /* the plan takes it */
	if (rc < 0)
		return rc;
	out->changes =
		xcalloc(c.target.acl_count + c.target.quota_count + 1, sizeof(*out->changes));
	surplus_add_acls(out, &c, rights_user(client_config_of(target), &out->arena));
	for (size_t i = 0; i < c.target.quota_count; i++)
		surplus_add_quota(out, spec, &c.target.quotas[i]);
	return 0;
}
