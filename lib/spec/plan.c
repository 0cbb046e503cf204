/* Planning reads the cluster, compares, and validates; applying runs the steps. */
#include "spec/plan.h"
#include "spec/reader.h"

#include "client/admin/acls.h"
#include "client/admin/rights.h"

#include <stdlib.h>

/* The level of metadata.version 4.4-IV1. */
#define PLAN_CIDR_METADATA_LEVEL 32
/* The version of Metadata that Kafka 4.0 has added (KIP-1102). */
#define PLAN_KAFKA_4_METADATA_VERSION 13
/* The version of CreateAcls that has added the resource type User. */
#define PLAN_USER_ACLS_VERSION 3

struct planner {
	struct spec_plan *plan;
	const struct spec *wanted;
	const struct spec_plan_options *options;
	struct spec_reader reader;
	struct diff_cluster cluster;
};

static void plan_lacks_authorizer(struct planner *p)
{
	struct spec_plan *plan = p->plan;

	if (p->wanted->acl_count == 0)
		return;
	plan->lacks_authorizer = true;
	spec_message_add(p->options->adapts ? &plan->notes : &plan->problems, &plan->arena,
			 p->wanted->acls[0].place,
			 "%s: the cluster has no authorizer (authorizer.class.name)",
			 p->options->adapts ? "skipping the ACLs" : "cannot create ACLs");
}

/* `listed_count` entries are in the spec. Without any, the section only matters for pruning. */
static int plan_read_section(struct planner *p, enum spec_section section, size_t listed_count,
			     struct err *err)
{
	struct spec_reader *r = &p->reader;
	int rc;

	if (!(p->wanted->sections & section))
		return 0;
	if (section == SPEC_ACLS)
		rc = reader_acls(r, &ACL_FILTER_ALL, err);
	else
		rc = section == SPEC_QUOTAS ? reader_quotas(r, err) : reader_brokers(r, err);
	if (rc == 0 && section == SPEC_BROKERS && listed_count > 0)
		rc = reader_broker_catalog(r, &p->cluster.catalog, err);
	if (rc == 0) {
		p->cluster.sections |= section;
		return 0;
	}
	if (rc == E_KAFKA && err->kafka_error == KERR_SECURITY_DISABLED)
		plan_lacks_authorizer(p);
	else if (!fact_is_refusal(err) || listed_count > 0 || p->options->prunes)
		return rc;
	*err = (struct err){0};
	return 0;
}

static int plan_read(struct planner *p, struct err *err)
{
	const struct spec *wanted = p->wanted;
	int rc = 0;

	if (wanted->sections & SPEC_TOPICS) {
		p->cluster.sections |= SPEC_TOPICS;
		rc = reader_topics(&p->reader, STR_NULL, err);
		if (rc == 0)
			rc = reader_topic_configs(&p->reader, wanted, err);
	}
	if (rc == 0)
		rc = plan_read_section(p, SPEC_ACLS, wanted->acl_count, err);
	if (rc == 0)
		rc = plan_read_section(p, SPEC_QUOTAS, wanted->quota_count, err);
	if (rc == 0)
		rc = plan_read_section(p, SPEC_BROKERS, wanted->broker_count, err);
	p->cluster.is_kafka_4 = rc == 0 && client_api_version(p->reader.client, -1, API_METADATA) >=
						   PLAN_KAFKA_4_METADATA_VERSION;
	p->cluster.broker_ids = p->reader.broker_ids;
	p->cluster.broker_count = p->reader.broker_count;
	return rc;
}

/* A hidden topic is planned as a new one, but may exist, and then needs no Create. */
static void plan_waive_hidden(const struct spec_plan *plan, struct rights *rights)
{
	for (size_t i = 0; i < plan->change_count; i++) {
		const struct spec_change *c = &plan->changes[i];

		if (c->section == SPEC_TOPICS && c->action == SPEC_CREATE &&
		    rights_verdict(rights, ACL_TOPIC, c->topic->name, ACL_DESCRIBE) == RIGHT_DENIED)
			rights_waive(rights, ACL_TOPIC, c->topic->name, ACL_CREATE);
	}
}

/* Creating a topic also requires Describe: without it, an existing topic may be hidden. */
static int plan_check_rights(struct planner *p, struct err *err)
{
	const struct spec_plan *plan = p->plan;
	struct rights rights;
	struct arena arena;
	int rc;

	arena_init(&arena);
	rights_init(&rights, &arena);
	for (const struct step *step = step_table; step < step_table + STEP_COUNT; step++) {
		for (size_t i = 0; i < plan->change_count; i++) {
			const struct spec_change *change = &plan->changes[i];

			if (step->record_count(change) == 0)
				continue;
			if (step->resource == ACL_CLUSTER) {
				rights_need_cluster(&rights, step->operation);
				break;
			}
			rights_need(&rights, ACL_TOPIC, change->topic->name, step->operation);
			if (change->action == SPEC_CREATE)
				rights_need(&rights, ACL_TOPIC, change->topic->name, ACL_DESCRIBE);
		}
	}
	rc = rights_ask(&rights, p->reader.client, err);
	if (rc == 0) {
		plan_waive_hidden(plan, &rights);
		rc = rights_enforce(&rights, p->reader.client, err);
	}
	arena_fini(&arena);
	return rc;
}

/* DeleteTopics has no validate-only mode. The check needs DescribeConfigs on the cluster, and is
 * skipped without it. */
static void plan_check_deletion(struct planner *p)
{
	struct spec_plan *plan = p->plan;
	const struct spec_config *enable;
	struct err ignored = {0};
	size_t i = 0;

	while (i < plan->change_count &&
	       (plan->changes[i].section != SPEC_TOPICS || plan->changes[i].action != SPEC_DELETE))
		i++;
	if (i == plan->change_count ||
	    reader_broker_catalog(&p->reader, &p->cluster.catalog, &ignored) < 0)
		return;
	enable = spec_find_config(&p->cluster.catalog, STR_LIT("delete.topic.enable"));
	if (enable && diff_value_equals(enable, STR_LIT("false")))
		spec_message_add(&plan->problems, &plan->arena, (struct spec_place){0},
				 "cannot delete topics: delete.topic.enable is false");
}

/* CreateAcls has no validate-only mode either. */
static void plan_check_acls(struct planner *p)
{
	struct spec_plan *plan = p->plan;
	int version = client_api_version(p->reader.client, -1, API_CREATE_ACLS);

	for (size_t i = 0;
	     version >= 0 && version < PLAN_USER_ACLS_VERSION && i < plan->change_count; i++)
		if (plan->changes[i].section == SPEC_ACLS &&
		    plan->changes[i].acl->resource_type == ACL_USER)
			spec_message_add(&plan->problems, &plan->arena, plan->changes[i].place,
					 "ACLs on users need Kafka 3.3 or later");
}

static bool plan_denies_range(const struct spec_change *change)
{
	return change->section == SPEC_ACLS && change->action == SPEC_CREATE &&
	       change->acl->permission == ACL_DENY &&
	       memchr(change->acl->host.data, '/', change->acl->host.len);
}

/* Without support for CIDR ranges, Kafka 4.4 refuses such a Deny, and older versions accept it but
 * match no client. Either way, the Allows beside it would grant too much. */
static int plan_check_ranges(struct planner *p, struct err *err)
{
	struct spec_plan *plan = p->plan;
	struct api_versions_response *response;
	size_t first = 0;
	int rc;

	while (first < plan->change_count && !plan_denies_range(&plan->changes[first]))
		first++;
	if (first == plan->change_count)
		return 0;
	rc = client_api_versions(p->reader.client, -1, &plan->arena, &response, err);
	if (rc < 0)
		return rc;
	for (int32_t i = 0; i < response->finalized_features_count; i++)
		if (str_is(response->finalized_features[i].name, "metadata.version") &&
		    response->finalized_features[i].max_version_level >= PLAN_CIDR_METADATA_LEVEL)
			return 0;
	for (size_t i = first; i < plan->change_count; i++)
		if (plan_denies_range(&plan->changes[i]))
			spec_message_add(&plan->problems, &plan->arena, plan->changes[i].place,
					 "%s: a CIDR range needs metadata.version 4.4-IV1 or later",
					 spec_change_text(&plan->arena, &plan->changes[i]));
	return 0;
}

static int plan_validate(struct planner *p, struct err *err)
{
	struct batch_run run = {
		.plan = p->plan,
		.client = p->reader.client,
		.is_validation = true,
		.progress = p->options->progress,
		.config_meant = p->options->config_meant,
	};
	int rc = plan_check_rights(p, err);

	for (const struct step *step = step_table; rc == 0 && step < step_table + STEP_COUNT;
	     step++)
		if (step->checking)
			rc = batch_run_step(&run, step, err);
	if (rc < 0)
		return rc;
	plan_check_deletion(p);
	plan_check_acls(p);
	return plan_check_ranges(p, err);
}

static int plan_problem_order(const void *a, const void *b)
{
	const struct spec_message *x = a, *y = b;
	int order = str_cmp(str_of(x->place.file), str_of(y->place.file));

	if (order == 0)
		order = (x->place.line > y->place.line) - (x->place.line < y->place.line);
	return order ? order : strcmp(x->text, y->text);
}

static int plan_fail(struct spec_plan *plan, const char *noun, const char *rest, struct err *err)
{
	size_t count = plan->problems.count;

	qsort(plan->problems.items, count, sizeof(*plan->problems.items), plan_problem_order);
	err_set(err, plan->problem_error ? E_KAFKA : E_INVALID, "%zu %s%s%s", count, noun,
		count == 1 ? "" : "s", rest);
	err->kafka_error = plan->problem_error;
	return err->code;
}

int spec_plan(struct spec_plan *plan, const struct spec *spec, struct client *client,
	      const struct spec_plan_options *options, struct err *err)
{
	struct planner p = {
		.plan = plan,
		.wanted = spec,
		.options = options,
		.reader = {.into = &plan->present,
			   .client = client,
			   .keeps_throttles = true,
			   .progress = options->progress},
	};
	int rc;

	*plan = (struct spec_plan){0};
	arena_init(&plan->arena);
	spec_init(&plan->present);
	rc = plan_read(&p, err);
	if (rc < 0)
		return rc;
	diff_specs(plan, spec, &p.cluster, options);
	rc = plan_validate(&p, err);
	if (rc == 0 && plan->problems.count > 0)
		return plan_fail(plan, "problem", "; nothing was changed", err);
	return rc;
}

void spec_plan_fini(struct spec_plan *plan)
{
	free(plan->changes);
	free(plan->problems.items);
	free(plan->notes.items);
	spec_fini(&plan->present);
	arena_fini(&plan->arena);
}

static size_t plan_count_applied(const struct spec_plan *plan)
{
	size_t count = 0;

	for (size_t i = 0; i < plan->change_count; i++)
		count += plan->changes[i].pending_count < step_count_for(&plan->changes[i]);
	return count;
}

int spec_apply(struct spec_plan *plan, struct client *client, const struct spec_progress *progress,
	       struct err *err)
{
	struct batch_run run = {.plan = plan, .client = client, .progress = progress};
	int rc = 0;

	assert(plan->problems.count == 0);
	for (size_t i = 0; rc == 0 && plan->problems.count == 0 && i < STEP_COUNT; i++)
		rc = batch_run_step(&run, &step_table[i], err);
	plan->applied_count = plan_count_applied(plan);
	if (rc == 0 && plan->problems.count > 0)
		return plan_fail(plan, "change", " failed", err);
	return rc < 0 || plan->change_count == 0 ? rc : settle_changes(&run, err);
}
