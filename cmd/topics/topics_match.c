/* Which topics --topic means. */
#include "cmd/cli/admin/topic_set.h"
#include "cmd/cli/connection/advice_line.h"
#include "cmd/cli/kafka_error.h"
#include "cmd/topics/topics_int.h"

#include "base/near.h"
#include "base/warning.h"
#include "client/admin/admin.h"

void topics_suggest(struct topics *t, struct err *err)
{
	const char *wanted = t->unmatched;
	struct metadata_response *all;
	struct err ignored = {0};
	struct near near;

	if (filter_resembles_pattern(wanted)) {
		err_set(err, E_NOT_FOUND, "topic %s does not exist%s", wanted,
			filter_hint(t->arena, wanted));
		return;
	}
	near_init(&near, wanted);
	if (admin_metadata(t->client, NULL, 0, t->arena, &all, &ignored) == 0) {
		for (int32_t i = 0; i < all->topics_count; i++)
			near_offer(&near, str_dup(t->arena, all->topics[i].name).data);
	}
	if (near.best) {
		err_set(err, E_NOT_FOUND, "topic %s does not exist; did you mean %s?", wanted,
			near.best);
		return;
	}
	err_set(err, E_NOT_FOUND, "topic %s does not exist", wanted);
	advice_set_cluster(err_advise(err, "list them with", "topics --list"), &t->args->cluster);
}

bool topics_is_named(const struct topics *t, struct str name)
{
	for (unsigned i = 0; i < t->args->topics.count; i++)
		if (filter_lists_name(t->args->topics.items[i], name))
			return true;
	return false;
}

/* An empty report means "all is well". */
static bool match_is_verdict(const struct topics_args *args)
{
	return args->under_replicated || args->unavailable || args->under_min_isr ||
	       args->at_min_isr;
}

/* A verdict on the whole cluster must not pass for what it could not see. Users with the ACLs of
 * an application can never rule out hidden topics, so that only counts if they see none. */
static void match_check_verdict(struct topics *t, const struct topic_set *set)
{
	bool is_blind = set->count == 0 && hidden_are_possible(&set->hidden);

	if (is_blind && !hidden_warning(&set->hidden))
		warning(WARN_UNCHECKED, "no topic is visible, and ACLs may hide some (this needs "
					"Describe on the topics)");
	t->is_partial |= is_blind || set->hidden.count > 0;
}

static struct topic_query match_query(const struct topics *t)
{
	const struct topics_args *args = t->args;
	struct topic_query query = {
		.args = args->topics,
		.syntax = t->policy.names_are_patterns ? FILTER_REGEX : FILTER_NAMES,
		.searches_hidden = match_is_verdict(args) || verb_is(t->run, "alter delete"),
	};

	if (!t->policy.names_are_patterns && verb_is(t->run, "delete"))
		query.internal = INTERNAL_IF_NAMED;
	if (args->exclude_internal)
		query.internal = INTERNAL_EXCLUDED;
	return query;
}

static int match_all(struct topics *t, bool is_error, struct topic_names *out, bool *by_pattern,
		     struct err *err)
{
	const struct topic_query query = match_query(t);
	struct topic_set set;
	int rc = topic_set_select(&set, t->run, t->client, &query, err);

	*out = (struct topic_names){set.names, set.count};
	*by_pattern = set.has_pattern;
	t->metadata = set.metadata;
	t->is_visible_only = topic_set_is_visible_only(&set);
	if (rc < 0)
		return rc;
	/* The denial of the only name fails even --list and --if-exists. */
	if (query.args.count == 1 && !set.has_pattern && set.denied.count > 0) {
		kafka_error_set(err, KERR_TOPIC_AUTHORIZATION_FAILED, STR_NULL);
		return topics_denied(t, "describe", set.denied.names[0], err);
	}
	rc = topic_set_report(&set, is_error, err);
	if (match_is_verdict(t->args) && query.args.count == 0)
		match_check_verdict(t, &set);
	if (rc != E_NOT_FOUND)
		return rc;
	t->unmatched = set.unmatched;
	return err_set(err, rc, "topic %s does not exist", set.unmatched);
}

int topics_match(struct topics *t, struct topic_names *out, bool *by_pattern, struct err *err)
{
	bool unused = false;

	return match_all(t, !t->args->if_exists, out, by_pattern ? by_pattern : &unused, err);
}

int topics_match_any(struct topics *t, struct topic_names *out, struct err *err)
{
	bool unused = false;

	return match_all(t, false, out, &unused, err);
}
