/* ACLs and quotas are added or updated, never removed. Dynamic broker configs describe the source's
 * machines and stay there; topics get what they inherited from them (transfer/targets.h). */
#include "cmd/extras/migrate/migrate_int.h"
#include "cmd/cli/connection/advice_line.h"

#include "base/map.h"
#include "base/mem.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/rights.h"
#include "output/print.h"
#include "spec/confine.h"
#include "spec/lockout.h"
#include "spec/protect.h"
#include "spec/users.h"
#include "transfer/configs.h"
#include "spec/protection.h"
#include "transfer/retry.h"

/* The source's other topics count as related unless they are excluded, since other runs may have
 * migrated them. */
static int settings_scope(const struct migrate *m, struct spec_confinement *to, struct arena *arena,
			  struct err *err)
{
	const struct filter *excluded = m->selection.excluded;
	struct transfer_topic *const *topics;
	size_t count = transfer_topics(m->transfer, &topics);
	struct metadata_response *source;
	struct str *own, *related, *groups;
	int rc = admin_metadata(m->source.client, NULL, 0, arena, &source, err);

	if (rc < 0)
		return rc;
	*to = (struct spec_confinement){0};
	to->own = own = arena_array(arena, count, sizeof(*own));
	for (size_t i = 0; i < count; i++)
		if (target_is_owned(topics[i]))
			own[to->own_count++] = topics[i]->target_name;
	to->related = related = arena_array(arena, source->topics_count, sizeof(*related));
	for (int32_t i = 0; i < source->topics_count; i++)
		if (!transfer_find(m->transfer, source->topics[i].name, 0) &&
		    (!excluded || !filter_matches(excluded, source->topics[i].name)))
			related[to->related_count++] = source->topics[i].name;
	to->groups = groups = arena_array(arena, m->group_count, sizeof(*groups));
	for (size_t i = 0; i < m->group_count; i++)
		groups[to->group_count++] = m->groups[i].name;
	return 0;
}

static int settings_confine(struct migrate *m, struct spec *spec, struct err *err)
{
	size_t note_count = spec->notes.count;
	struct spec_confinement to;
	int rc = settings_scope(m, &to, &spec->arena, err);

	if (rc == 0)
		rc = spec_confine(spec, m->target.client, &to, err);
	m->has_confined_settings |= spec->notes.count > note_count;
	return rc;
}

/* They may have been revoked on the source, or be meant for the target. */
static int settings_report_surplus(struct migrate *m, struct spec *spec, struct err *err)
{
	struct spec_confinement to;
	struct spec_plan surplus;
	int rc = settings_scope(m, &to, &spec->arena, err);

	if (rc < 0)
		return rc;
	rc = spec_find_surplus(&surplus, spec, m->target.client, &to, err);
	for (size_t i = 0; i < surplus.change_count; i++)
		cutover_warn(m, WARN_EVENT, "only the target has %s",
			     spec_change_text(&surplus.arena, &surplus.changes[i]));
	if (m->format == OUTPUT_JSON)
		spec_plan_print_json(&surplus, false);
	spec_plan_fini(&surplus);
	return rc;
}

static bool quota_may_match(const struct spec_quota *quota, enum spec_entity entity,
			    const char *name)
{
	struct str wanted = quota->names[entity];

	return !quota->has[entity] || str_is_null(wanted) || !name || str_is(wanted, name);
}

/* Whether it may apply to our own client. */
static bool quota_may_throttle(const struct migrate *m, const struct spec_quota *quota,
			       struct arena *arena)
{
	const char *client_id = client_config_str(m->target.config, CC_CLIENT_ID);
	const char *user = rights_user(m->target.config, arena);

	if (!client_id || !*client_id)
		client_id = MIGRATE_CLIENT_ID;
	if (strcmp(user, "NAME") == 0)
		user = NULL; /* only the broker knows it */
	return !quota->has[SPEC_IP] && quota_may_match(quota, SPEC_USER, user) &&
	       quota_may_match(quota, SPEC_CLIENT_ID, client_id);
}

/* Drops such quotas, and returns their number. */
static size_t settings_defer_quotas(const struct migrate *m, struct spec *spec)
{
	size_t count = spec->quota_count;

	spec->quota_count = 0;
	for (size_t i = 0; i < count; i++)
		if (!quota_may_throttle(m, &spec->quotas[i], &spec->arena))
			spec->quotas[spec->quota_count++] = spec->quotas[i];
	return count - spec->quota_count;
}

/* Returns the number of changes that fail --verify, and warns of those that --follow defers. */
static int settings_verify(struct migrate *m, struct spec_plan *plan)
{
	int count = 0;

	if (plan->lacks_authorizer)
		cutover_warn(m, WARN_EVENT, "the target does not enforce the source's ACLs");
	for (size_t i = 0; i < plan->change_count; i++) {
		const struct spec_change *change = &plan->changes[i];

		if (change->section == SPEC_QUOTAS &&
		    quota_may_throttle(m, change->quota, &plan->arena))
			cutover_warn(m, WARN_EVENT, "%s differs" DEFERRED_HINT,
				     spec_change_text(&plan->arena, change));
		else
			count++;
	}
	return count;
}

static int settings_plan(struct migrate *m, const struct spec *spec, enum settings_step step,
			 struct err *err)
{
	struct spec_plan plan;
	int rc = spec_plan(&plan, spec, m->target.client,
			   &(struct spec_plan_options){.adapts = true}, err);

	progress_hide();
	if (step != SETTINGS_APPLY && !output_is_quiet())
		spec_print_messages(m->run->name, &plan.notes);
	if (rc == 0 && !m->args->verify)
		rc = spec_check_lockout(&plan, m->target.client, err);
	if (rc == 0 && step == SETTINGS_APPLY)
		rc = spec_apply(&plan, m->target.client, NULL, err);
	if (rc == 0 && step != SETTINGS_PREPARE && m->format == OUTPUT_JSON)
		spec_plan_print_json(&plan, step == SETTINGS_APPLY);
	else if (rc == 0 && step != SETTINGS_PREPARE && !output_is_quiet())
		spec_plan_print(&plan);
	if (rc == 0 && m->args->verify)
		rc = settings_verify(m, &plan);
	spec_print_messages(m->run->name, &plan.problems);
	spec_plan_fini(&plan);
	return rc;
}

/* A dry run only warns. */
static int settings_protect(struct migrate *m, const struct spec *spec, struct err *err)
{
	struct spec first;
	int rc;

	spec_init(&first);
	rc = spec_select_protective(&first, spec, !m->args->cluster_wide, m->target.client, err);
	spec_print_messages(m->run->name, &first.notes);
	if (rc == 0 && first.acl_count > 0 && !m->args->dry_run)
		rc = settings_plan(m, &first, SETTINGS_APPLY, err);
	spec_fini(&first);
	return rc;
}

static int settings_judge_exposure(const struct migrate *m, struct spec *spec, struct err *err)
{
	struct transfer_topic *const *topics;
	size_t count = transfer_topics(m->transfer, &topics);
	struct protection *found = arena_array(&spec->arena, count + 1, sizeof(*found));
	struct tally closed = {0};

	if (m->args->force)
		return 0;
	for (size_t i = 0; i < count; i++)
		found[i].topic = topics[i]->name;
	protection_add(found, count, spec);
	for (size_t i = 0; i < count; i++)
		if (protection_is_closed(&found[i]) && transfer_has_pending(topics[i]))
			tally_add(&closed, &spec->arena, "%.*s", STR(topics[i]->name));
	return protection_check_target(m->target.client, &closed, &spec->arena, err);
}

int settings_check_exposure(struct migrate *m, struct err *err)
{
	const struct spec_query query = {.sections = SPEC_ACLS,
					 .topic_pattern = m->selection.pattern,
					 .skips_unreadable = true};
	struct spec spec;
	int rc;

	if (!(m->sections & SPEC_ACLS))
		return 0;
	spec_init(&spec);
	rc = spec_read(&spec, m->source.client, &query, err);
	if (rc == 0)
		rc = settings_judge_exposure(m, &spec, err);
	spec_fini(&spec);
	return rc;
}

/* A topic's `owner` marks it as seen. */
bool settings_find_late_topics(struct migrate *m)
{
	struct transfer_topic *const *topics;
	size_t count = transfer_topics(m->transfer, &topics);
	size_t known_count = m->late_count;

	for (size_t i = 0; i < count; i++) {
		if (topics[i]->owner || !target_is_owned(topics[i]))
			continue;
		topics[i]->owner = m;
		m->late_topics = xrealloc(m->late_topics, (m->late_count + 1) * sizeof(struct str));
		m->late_topics[m->late_count++] = str_dup(&m->run->arena, topics[i]->target_name);
	}
	return m->late_count > known_count;
}

static bool concerns_late_topic(const struct migrate *m, const struct acl *acl)
{
	struct acl filter = *acl;

	filter.resource_type = ACL_TOPIC;
	filter.pattern_type = ACL_MATCH;
	for (size_t i = 0; i < m->late_count; i++) {
		filter.name = m->late_topics[i];
		if (acl_filter_matches(&filter, acl))
			return true;
	}
	return false;
}

/* Drops the other ACLs. Returns a hash of the rest and of the number of topics. */
static uint64_t settings_keep_late_acls(const struct migrate *m, struct spec *spec)
{
	size_t count = spec->acl_count;
	uint64_t hash = m->late_count;

	spec->acl_count = 0;
	for (size_t i = 0; i < count; i++) {
		const struct spec_change change = {.section = SPEC_ACLS, .acl = &spec->acls[i].acl};

		if (!concerns_late_topic(m, change.acl))
			continue;

		const char *text = spec_change_text(&spec->arena, &change);

		hash += hash_bytes(text, strlen(text));
		spec->acls[spec->acl_count++] = spec->acls[i];
	}
	return hash;
}

static int settings_protect_changed(struct migrate *m, struct spec *spec, struct err *err)
{
	uint64_t hash = settings_keep_late_acls(m, spec);
	int rc = 0;

	if (spec->acl_count == 0 || hash == m->late_acls_hash)
		return 0;
	rc = settings_judge_exposure(m, spec, err);
	if (rc == E_INVALID) {
		m->exposure = *err;
		transfer_stop(m->transfer);
		return 0;
	}
	if (rc == 0 && !m->args->cluster_wide) {
		struct spec_confinement to;

		rc = settings_scope(m, &to, &spec->arena, err);
		if (rc == 0)
			rc = spec_confine(spec, m->target.client, &to, err);
	}
	progress_hide();
	spec_print_messages(m->run->name, &spec->notes);
	if (rc == 0)
		rc = settings_protect(m, spec, err);
	if (rc == 0 || !retry_is_transient(err))
		m->late_acls_hash = hash;
	m->has_protection_failed = false;
	return rc;
}

int settings_protect_late_topics(void *ctx, struct err *err)
{
	struct migrate *m = ctx;
	const struct spec_query query = {.sections = SPEC_ACLS,
					 .topic_pattern = m->selection.pattern};
	struct spec spec;
	int rc;

	if (m->late_count == 0 || !(m->sections & SPEC_ACLS))
		return 0;
	spec_init(&spec);
	rc = spec_read(&spec, m->source.client, &query, err);
	if (rc == 0)
		rc = settings_protect_changed(m, &spec, err);
	spec_fini(&spec);
	if (rc == 0 || rc == E_INTERRUPTED || retry_is_transient(err))
		return rc;
	progress_hide();
	if (!m->has_protection_failed)
		warning(WARN_UNCHECKED, "new topics may be exposed without their ACLs: %s",
			advice_explain(err));
	m->has_protection_failed = true;
	*err = (struct err){0};
	return 0;
}

/* This does not fail --verify: the target may authenticate its users in another way. */
static int settings_check_users(struct migrate *m, struct spec *spec, struct err *err)
{
	const struct spec *acls = m->args->topic ? spec : NULL;
	const char *warning = NULL;
	struct scram_users users;
	int rc;

	if (!(m->sections & SPEC_ACLS) || (acls && acls->acl_count == 0))
		return 0;
	rc = scram_users_read(&users, m->source.client, &spec->arena, err);
	if (rc == 0)
		rc = scram_users_compare(&users, acls, m->target.client, &spec->arena, &warning,
					 err);
	if (warning)
		warning(WARN_EVENT, "%s", warning);
	return rc;
}

int settings_run(struct migrate *m, enum settings_step step, struct err *err)
{
	const struct spec_query query = {.sections = m->sections,
					 .topic_pattern = m->selection.pattern};
	struct spec spec;
	int rc;

	if (m->sections == 0)
		return 0;
	spec_init(&spec);
	rc = spec_read(&spec, m->source.client, &query, err);
	if (rc == 0 && step != SETTINGS_APPLY)
		rc = settings_check_users(m, &spec, err);
	if (rc == 0 && m->args->verify && spec.sections != 0)
		rc = settings_report_surplus(m, &spec, err);
	if (rc == 0 && spec.acl_count + spec.quota_count > 0 && !m->args->cluster_wide)
		rc = settings_confine(m, &spec, err);
	if (rc == 0 && m->args->follow && settings_defer_quotas(m, &spec) > 0 &&
	    step != SETTINGS_APPLY)
		migrate_note(m, "quotas that could throttle the migration are left to a run "
				"without --follow");
	if (rc == 0 && step != SETTINGS_APPLY)
		spec_print_messages(m->run->name, &spec.notes);
	if (rc == 0 && m->args->verify && m->has_confined_settings)
		cutover_warn(m, WARN_EVENT, "the target lacks the withheld ACLs or quotas above");
	if (rc == 0 && spec.acl_count + spec.quota_count > 0)
		rc = settings_plan(m, &spec, step, err);
	if (rc == 0 && step != SETTINGS_APPLY && !m->args->verify)
		rc = settings_protect(m, &spec, err);
	if (rc == 0 && step == SETTINGS_PREPARE && settings_find_late_topics(m))
		m->late_count = 0; /* these are covered */
	spec_fini(&spec);
	if (rc < 0 && rc != E_INTERRUPTED)
		return err_add(err, rc, "ACLs and quotas (--exclude acls,quotas leaves them out)");
	return rc;
}

int settings_update(struct migrate *m, struct err *err)
{
	struct transfer_topic *const *topics;
	size_t count = transfer_topics(m->transfer, &topics);
	uint64_t hash = 0;

	for (size_t i = 0; i < count; i++)
		if (target_is_owned(topics[i]))
			hash += hash_bytes(topics[i]->name.data, topics[i]->name.len);
	for (size_t i = 0; i < m->group_count; i++)
		hash += hash_bytes(m->groups[i].name.data, m->groups[i].name.len);
	if (m->has_applied_settings && (!m->has_confined_settings || hash == m->names_hash))
		return 0;

	int rc = settings_run(m, SETTINGS_APPLY, err);

	if (rc < 0)
		return rc;
	m->has_applied_settings = true;
	m->names_hash = hash;
	return 0;
}

int settings_move_group_configs(struct migrate *m, struct err *err)
{
	struct arena *arena = &m->group_arena;
	struct group_configs configs;
	size_t count = 0;

	if (!m->has_groups)
		return 0;

	struct transfer_group *related = arena_array(arena, m->group_count + 1, sizeof(*related));

	for (size_t i = 0; i < m->group_count; i++)
		if (m->groups[i].partition_count > 0)
			related[count++] = m->groups[i];

	int rc = group_configs_read(&configs, m->source.client, related, count, !m->args->topic,
				    arena, err);

	m->denied_configs = configs.denied;
	m->config_update = (struct group_configs_update){.validates_only = m->args->dry_run,
							 .compares_only = m->args->verify};
	if (rc < 0)
		return rc;
	return group_configs_apply(&configs, m->target.client, &m->config_update, arena, err);
}
