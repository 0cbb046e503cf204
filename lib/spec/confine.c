#include "spec/confine.h"

#include "spec/plan.h"

#include <stdlib.h>

struct confining {
	struct spec *spec;
	struct spec target; /* of its topics, only the unrelated ones */
	bool may_hide_topics;
};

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

static bool matches_unrelated(const struct confining *c, const struct acl *acl)
{
	const struct spec *target = &c->target;
	struct str prefix = prefix_of(acl);

	if (acl->resource_type != ACL_TOPIC)
		return false;
	if (spec_acl_is_for_one_topic(acl))
		return spec_find_topic(target, acl->name);
	if (prefix.len == 0 && c->may_hide_topics)
		return true;
	return target->topic_count > 0 && bsearch(&prefix, target->topics, target->topic_count,
						  sizeof(*target->topics), spec_prefix_order);
}

static bool has_acl(const struct spec *spec, const struct spec_acl *acl)
{
	return spec->acl_count > 0 &&
	       bsearch(acl, spec->acls, spec->acl_count, sizeof(*acl), spec_acl_order);
}

/* Adds a copy of `broad` for this pattern, if that lies within its own. */
static void add_narrowed(struct spec *spec, struct spec_acl broad, int8_t pattern_type,
			 struct str name)
{
	struct str prefix = prefix_of(&broad.acl);

	if (spec_prefix_order(&prefix, &name) != 0)
		return;
	broad.acl.pattern_type = pattern_type;
	broad.acl.name = str_dup(&spec->arena, name);
	*spec_add_acl(spec) = broad;
}

/* These cannot be narrowed: the group and transactional ids that clients will use are unknown. */
static void note_other_wildcards(struct confining *c)
{
	struct spec *spec = c->spec;

	for (size_t i = 0; i < spec->acl_count; i++) {
		const struct acl *acl = &spec->acls[i].acl;
		const struct spec_change change = {.section = SPEC_ACLS, .acl = acl};

		if (acl->resource_type == ACL_TOPIC || !str_is(acl->name, ACL_ANYTHING) ||
		    has_acl(&c->target, &spec->acls[i]))
			continue;
		spec_message_add(&spec->notes, &spec->arena, (struct spec_place){0},
				 "%s also affects the clients of other topics (see --exclude acls)",
				 spec_change_text(&c->target.arena, &change));
	}
}

static void confine_acls(struct confining *c, const struct spec_confinement *to)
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
	note_other_wildcards(c);
	for (size_t i = 0; i < withheld_count; i++) {
		const struct spec_change change = {.section = SPEC_ACLS, .acl = &withheld[i].acl};

		if (spec_acl_is_for_one_topic(change.acl)) {
			note_withheld(c, spec_change_text(arena, &change), "not applied");
			continue;
		}
		note_withheld(c, spec_change_text(arena, &change), "narrowed to the copied ones");
		for (size_t j = 0; j < to->own_count; j++)
			add_narrowed(spec, withheld[i], ACL_LITERAL, to->own[j]);
		for (size_t j = 0; j < kept; j++) {
			const struct acl inner = spec->acls[j].acl;

			if (inner.resource_type == ACL_TOPIC)
				add_narrowed(spec, withheld[i], inner.pattern_type, inner.name);
		}
	}
}

/* ---- The target ------------------------------------------------------------------------------ */

static void ignore_topics(struct spec *spec, const struct str *names, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		struct spec_topic *topic = spec_find_topic(spec, names[i]);

		if (topic)
			topic->is_ignored = true;
	}
}

/* A managed cluster has such topics from the start, and Metadata does not mark them as internal. */
static bool is_system_topic(struct str name)
{
	return name.len >= 2 && memcmp(name.data, "__", 2) == 0;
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
	struct spec *target = &c->target;
	size_t kept = 0;
	int rc = spec_read(target, client, &query, err);

	if (rc < 0)
		return rc;
	c->may_hide_topics =
		target->scope_count == 0 || !(target->scopes[0].sections & SPEC_TOPICS);
	ignore_topics(target, to->own, to->own_count);
	ignore_topics(target, to->related, to->related_count);
	for (size_t i = 0; i < target->topic_count; i++)
		if (!target->topics[i].is_ignored && !is_system_topic(target->topics[i].name))
			target->topics[kept++] = target->topics[i];
	target->topic_count = kept;
	return 0;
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
	if (rc == 0 && (c.target.topic_count > 0 || c.may_hide_topics)) {
		confine_brokers(&c);
		confine_quotas(&c);
		/* Otherwise the plan skips or refuses them all. */
		if (c.target.sections & SPEC_ACLS)
			confine_acls(&c, to);
		rc = spec_sort(spec, err);
	}
	spec_fini(&c.target);
	return rc;
}
