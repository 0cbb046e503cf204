/* Reads a spec from a cluster. */
#include "spec/reader.h"

#include "client/admin/acls.h"
#include "client/admin/admin.h"
#include "client/admin/rights.h"
#include "pattern/filter.h"

/* A topic name that only a wildcard ACL matches. */
#define READ_PROBE_TOPIC "_kavka-visibility-check"

/* Pruning with a section that may lack entries would delete them. */
static void read_mark_partial(struct spec *spec, enum spec_section section, unsigned *complete,
			      const char *why)
{
	*complete &= ~(unsigned)section;
	spec_message_add(&spec->notes, &spec->arena, (struct spec_place){0}, "%s", why);
}

/* A prefix counts if the filter has both it and a longer name. */
static bool read_is_ignored(struct spec *spec, const struct spec_query *query,
			    const struct acl *acl)
{
	const struct filter *ignored = query->ignored;
	const char *longer;

	if (query->keeps_topic && acl->pattern_type == ACL_LITERAL &&
	    !query->keeps_topic(query->ctx, acl->name))
		return true;
	if (!ignored || !filter_matches(ignored, acl->name))
		return false;
	longer = arena_printf(&spec->arena, "%.*s" READ_PROBE_TOPIC, STR(acl->name));
	return acl->pattern_type != ACL_PREFIXED || filter_matches(ignored, str_of(longer));
}

/* Gives the names that a hidden topic could have: those in topic ACLs, and without a filter any
 * other. */
static size_t read_suspects(struct spec *spec, const struct filter *filter,
			    const struct spec_query *query, struct str **out)
{
	struct str *names = arena_array(&spec->arena, spec->acl_count + 1, sizeof(*names));
	size_t count = 0;

	if (!filter)
		names[count++] = STR_LIT(READ_PROBE_TOPIC);
	for (size_t i = 0; i < spec->acl_count; i++) {
		const struct acl *acl = &spec->acls[i].acl;

		if (acl->resource_type == ACL_TOPIC && !spec_topic_name_fault(acl->name) &&
		    !filter_is_internal(acl->name) && !spec_find_topic(spec, acl->name) &&
		    (count == 0 || !str_eq(names[count - 1], acl->name)) &&
		    (!filter || filter_matches(filter, acl->name)) &&
		    !read_is_ignored(spec, query, acl))
			names[count++] = acl->name;
	}
	*out = names;
	return count;
}

/* Metadata omits the topics that the principal may not describe, but denies a request for one by
 * name. For pruning, any denial counts, since a prefix or a missing grant can hide topics within
 * the pattern without matching it; so do unreadable ACLs, which leave no names to probe. */
static int read_check_visibility(struct reader *r, const struct filter *filter,
				 const struct spec_query *query, unsigned *complete,
				 struct err *err)
{
	struct spec *spec = r->into;
	struct metadata_response *response = NULL;
	struct err why = {0};
	bool is_blind = spec->acl_count == 0 && reader_acls(r, &ACL_FILTER_ALL, &why) < 0 &&
			why.code != E_UNSUPPORTED && why.kafka_error != KERR_SECURITY_DISABLED;
	bool may_hide = query->is_for_pruning && is_blind;
	struct str *names;
	size_t count = read_suspects(spec, query->is_for_pruning ? NULL : filter, query, &names);
	int rc;

	if (why.code == E_INTERRUPTED)
		return err_sys(err, why.code, "reading ACLs");
	if (count == 0)
		return 0;
	rc = admin_metadata(r->client, names, count, &spec->arena, &response, err);
	for (int32_t i = 0; rc == 0 && i < response->topics_count; i++)
		may_hide |= response->topics[i].error_code == KERR_TOPIC_AUTHORIZATION_FAILED;
	if (may_hide)
		read_mark_partial(spec, SPEC_TOPICS, complete,
				  "topics may be missing: ACLs may hide some from this principal");
	return rc;
}

/* A hidden topic that is requested by name must not be mistaken for a nonexistent one. */
static int read_check_topics(struct reader *r, const struct spec_query *query, unsigned *complete,
			     struct err *err)
{
	struct filter *filter =
		query->topic_pattern ? filter_new(query->topic_pattern, NULL) : NULL;
	const char *name = filter ? filter_literal(filter) : NULL;
	struct rights rights;
	int rc = 0;

	if (!name) {
		rc = read_check_visibility(r, filter, query, complete, err);
	} else if (!spec_find_topic(r->into, str_of(name))) {
		rights_init(&rights, &r->into->arena);
		rights_need(&rights, ACL_TOPIC, str_of(name), ACL_DESCRIBE);
		rc = rights_check(&rights, r->client, err);
	}
	filter_free(filter);
	return rc;
}

static int read_section(struct reader *r, const struct spec_query *query, enum spec_section section,
			unsigned *sections, struct err *err)
{
	struct spec *spec = r->into;
	int rc;

	if (!(*sections & section))
		return 0;
	if (section == SPEC_ACLS)
		rc = reader_acls(r, &ACL_FILTER_ALL, err);
	else
		rc = section == SPEC_QUOTAS ? reader_quotas(r, err) : reader_brokers(r, err);
	if (rc == 0)
		return 0;
	if ((query->skips_unreadable && reader_is_refused(err)) ||
	    (query->skips_unsupported && rc == E_UNSUPPORTED))
		spec_message_add(&spec->notes, &spec->arena, (struct spec_place){0}, "left out: %s",
				 err_message(err));
	else if (rc != E_KAFKA || err->kafka_error != KERR_SECURITY_DISABLED)
		return rc;
	*sections &= ~(unsigned)section;
	*err = (struct err){0};
	return 0;
}

static int read_topic_configs(struct reader *r, const struct spec_query *query, struct err *err)
{
	int rc = reader_topic_configs(r, NULL, err);

	if (rc != E_UNSUPPORTED || !query->skips_unsupported)
		return rc;
	for (size_t i = 0; i < r->into->topic_count; i++)
		r->into->topics[i].has_unknown_configs = true;
	spec_message_add(&r->into->notes, &r->into->arena, (struct spec_place){0},
			 "left out: topic configs: %s", err_message(err));
	*err = (struct err){0};
	return 0;
}

static void read_drop_topics(struct spec *spec, const struct spec_query *query)
{
	size_t kept = 0;

	for (size_t i = 0; i < spec->topic_count; i++)
		if (query->keeps_topic(query->ctx, spec->topics[i].name))
			spec->topics[kept++] = spec->topics[i];
	spec->topic_count = kept;
}

static void read_note_outage(const struct reader *r, unsigned sections, unsigned *complete)
{
	struct spec *spec = r->into;

	for (size_t i = 0; sections & SPEC_BROKERS && i < r->missing_count; i++)
		read_mark_partial(
			spec, SPEC_BROKERS, complete,
			arena_printf(&spec->arena,
				     "broker configs may be missing: broker %d seems to be down",
				     r->missing_ids[i]));
	spec->may_be_stale = r->misses_controller;
}

int spec_read(struct spec *spec, struct client *client, const struct spec_query *query,
	      struct err *err)
{
	const char *pattern = query->topic_pattern;
	unsigned sections = query->sections & (pattern ? SPEC_TOPICS | SPEC_ACLS : SPEC_ALL);
	struct reader r = {.into = spec,
			   .client = client,
			   .progress = query->progress,
			   .fails_fast = query->fails_fast};
	unsigned complete = SPEC_ALL, prefetched = sections;
	struct admin_batch batch;
	/* Checks the pattern before the first request. */
	int rc = spec_select(spec, sections, pattern, err);

	if (rc < 0)
		return rc;
	if (pattern || sections & SPEC_BROKERS)
		prefetched |= SPEC_TOPICS;
	if (sections & SPEC_TOPICS)
		prefetched |= SPEC_ACLS; /* for read_check_visibility() */
	admin_batch_init(&batch, client, query->fails_fast);
	reader_prefetch(&r, &batch, prefetched);
	if (prefetched & SPEC_TOPICS)
		rc = reader_topics(&r, STR_NULL, err);
	for (unsigned section = SPEC_ACLS; rc == 0 && section <= SPEC_BROKERS; section *= 2)
		rc = read_section(&r, query, section, &sections, err);
	if (rc == 0 && sections & SPEC_TOPICS)
		rc = read_check_topics(&r, query, &complete, err);
	if (rc < 0)
		goto done;
	read_note_outage(&r, sections, &complete);
	spec_add_scope(spec, sections & complete, NULL);
	spec->sections = sections;
	rc = spec_select(spec, sections, pattern, err);
	if (rc == 0 && query->keeps_topic)
		read_drop_topics(spec, query);
	if (rc == 0 && !query->skips_topic_configs)
		rc = read_topic_configs(&r, query, err);
done:
	admin_batch_fini(&batch);
	return rc;
}
