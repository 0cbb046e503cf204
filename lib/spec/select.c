/* Narrowing a spec to some topics, and renaming them. */
#include "spec/spec_int.h"

#include "base/mem.h"
#include "pattern/prefix.h"

#include <stdlib.h>

int spec_prefix_order(const void *key, const void *element)
{
	const struct str *prefix = key, *name = element;

	return str_cmp(*prefix, (struct str){name->data, MIN(name->len, prefix->len)});
}

/* Whether one of the sorted names begins with `prefix`. */
static bool select_has_prefix(const struct str *names, size_t count, struct str prefix)
{
	return bsearch(&prefix, names, count, sizeof(*names), spec_prefix_order);
}

bool spec_acl_is_for_one_topic(const struct acl *acl)
{
	return acl->resource_type == ACL_TOPIC && acl->pattern_type == ACL_LITERAL &&
	       !str_is(acl->name, ACL_ANYTHING);
}

bool spec_filter_covers(const struct filter *filter, const struct acl *acl)
{
	if (acl->resource_type != ACL_TOPIC)
		return false;
	if (spec_acl_is_for_one_topic(acl))
		return filter_matches(filter, acl->name);
	return filter_covers_prefix(filter,
				    acl->pattern_type == ACL_PREFIXED ? acl->name : STR_LIT(""));
}

static bool select_keeps_acl(const struct str *names, size_t count, const struct filter *filter,
			     const struct acl *acl)
{
	if (spec_filter_covers(filter, acl))
		return true;
	if (acl->resource_type != ACL_TOPIC || spec_acl_is_for_one_topic(acl))
		return false;
	return acl->pattern_type == ACL_PREFIXED ? select_has_prefix(names, count, acl->name)
						 : count > 0;
}

/* The topics have been selected already. One that only has ACLs counts too, or its Allow would be
 * kept without a wider Deny that limits it. A wildcard or prefixed Allow reaches beyond the
 * selection, so the Denies that limit it there are kept as well. */
static void select_acls(struct spec *spec, const struct filter *filter)
{
	struct str *names = xcalloc(spec->topic_count + spec->acl_count + 1, sizeof(*names));
	struct overlap allows = {0};
	size_t count = 0, kept = 0;

	for (size_t i = 0; i < spec->topic_count; i++)
		names[count++] = spec->topics[i].name;
	for (size_t i = 0; i < spec->acl_count; i++)
		if (spec_filter_covers(filter, &spec->acls[i].acl))
			names[count++] = spec->acls[i].acl.name;
	qsort(names, count, sizeof(*names), str_order);
	for (size_t i = 0; i < spec->acl_count; i++) {
		const struct acl *acl = &spec->acls[i].acl;

		if (acl->permission == ACL_ALLOW && !spec_acl_is_for_one_topic(acl) &&
		    select_keeps_acl(names, count, filter, acl))
			overlap_add(&allows, acl);
	}
	for (size_t i = 0; i < spec->acl_count; i++) {
		const struct acl *acl = &spec->acls[i].acl;

		if (select_keeps_acl(names, count, filter, acl) ||
		    (acl->resource_type == ACL_TOPIC && acl->permission == ACL_DENY &&
		     overlap_covers(&allows, acl)))
			spec->acls[kept++] = spec->acls[i];
	}
	spec->acl_count = kept;
	overlap_fini(&allows);
	free(names);
}

static int select_topics(struct spec *spec, const char *pattern, struct err *err)
{
	struct filter *filter = filter_new(pattern, NULL);
	size_t kept = 0;

	if (!filter)
		return err_set(err, E_USAGE, "'%s' is not a valid regular expression%s", pattern,
			       *pattern == '*' ? "; any text is .*" : "");
	for (size_t i = 0; i < spec->scope_count; i++)
		if (!spec->scopes[i].topic_pattern)
			spec->scopes[i].topic_pattern = arena_strdup(&spec->arena, pattern);
	for (size_t i = 0; i < spec->topic_count; i++)
		if (filter_matches(filter, spec->topics[i].name))
			spec->topics[kept++] = spec->topics[i];
	spec->topic_count = kept;
	select_acls(spec, filter);
	filter_free(filter);
	return 0;
}

int spec_select(struct spec *spec, unsigned sections, const char *topic_pattern, struct err *err)
{
	if (topic_pattern) {
		int rc = select_topics(spec, topic_pattern, err);

		if (rc < 0)
			return rc;
		sections &= SPEC_TOPICS | SPEC_ACLS;
	}
	spec->sections &= sections;
	for (size_t i = 0; i < spec->scope_count; i++)
		spec->scopes[i].sections &= sections;
	if (!(sections & SPEC_TOPICS))
		spec->topic_count = 0;
	if (!(sections & SPEC_ACLS))
		spec->acl_count = 0;
	if (!(sections & SPEC_QUOTAS))
		spec->quota_count = 0;
	if (!(sections & SPEC_BROKERS))
		spec->broker_count = 0;
	return 0;
}

void spec_set_aside_wider(struct spec *spec, const char *topic_pattern)
{
	struct filter *filter = filter_new(topic_pattern, NULL);
	size_t kept = 0;

	spec->wider_acls = arena_array(&spec->arena, spec->acl_count + 1, sizeof(*spec->acls));
	spec->wider_acl_count = 0;
	for (size_t i = 0; i < spec->acl_count; i++) {
		if (spec_filter_covers(filter, &spec->acls[i].acl))
			spec->acls[kept++] = spec->acls[i];
		else
			spec->wider_acls[spec->wider_acl_count++] = spec->acls[i];
	}
	spec->acl_count = kept;
	filter_free(filter);
}

int spec_rename(struct spec *spec,
		struct str (*rename)(void *ctx, struct str name, struct arena *arena), void *ctx,
		struct err *err)
{
	for (size_t i = 0; i < spec->topic_count; i++) {
		struct str old = spec->topics[i].name;
		struct str name = str_dup(&spec->arena, rename(ctx, old, &spec->arena));
		const char *fault = spec_topic_name_fault(name);

		if (fault)
			return err_set(err, E_INVALID, "cannot rename %.*s to '%.*s': %s", STR(old),
				       STR(name), fault);
		spec->topics[i].name = name;
	}
	for (size_t i = 0; i < spec->acl_count; i++) {
		struct acl *acl = &spec->acls[i].acl;

		assert(spec_acl_is_for_one_topic(acl));
		acl->name = str_dup(&spec->arena, rename(ctx, acl->name, &spec->arena));
	}
	spec->scope_count = 0;
	return spec_sort(spec, err) < 0 ? err_add(err, E_INVALID, "after renaming") : 0;
}
