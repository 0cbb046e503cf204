/* Which topics --topic means. */
#include "cmd/cli/kafka_error.h"
#include "cmd/topics/topics_int.h"

#include "base/near.h"
#include "client/admin/admin.h"
#include "client/guard/guard.h"
#include "client/partition_index.h"
#include "output/print.h"
#include "pattern/filter.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static int match_none(struct topics *t, const char *wanted, bool is_error, struct err *err)
{
	if (!is_error || !wanted)
		return 0;
	t->unmatched = wanted;
	return err_set(err, E_NOT_FOUND, "topic %s does not exist", wanted);
}

void topics_suggest(struct topics *t, struct err *err)
{
	const char *wanted = t->unmatched;
	struct metadata_response *all;
	struct err ignored = {0};
	struct near near;

	near_init(&near, wanted);
	if (admin_metadata(t->client, NULL, 0, t->arena, &all, &ignored) == 0) {
		for (int32_t i = 0; i < all->topics_count; i++)
			near_offer(&near, str_dup(t->arena, all->topics[i].name).data);
	}
	if (near.best)
		err_set(err, E_NOT_FOUND, "topic %s does not exist; did you mean %s?", wanted,
			near.best);
	else
		err_set(err, E_NOT_FOUND,
			"topic %s does not exist (kavka topics --list lists them)", wanted);
}

/* Has the cluster a topic of exactly this name? 1, 0 or an error. */
static int match_exists(struct topics *t, struct str name, struct err *err)
{
	struct metadata_response *response;
	int rc = admin_metadata(t->client, &name, 1, t->arena, &response, err);

	if (rc < 0)
		return rc;
	t->metadata = metadata_index_of(t->arena, response);
	for (int32_t i = 0; i < response->topics_count; i++) {
		const struct metadata_response_topic *topic = &response->topics[i];

		if (!str_eq(topic->name, name))
			continue;
		if (topic->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION ||
		    topic->error_code == KERR_INVALID_TOPIC_EXCEPTION)
			return 0;
		if (topic->error_code == KERR_TOPIC_AUTHORIZATION_FAILED) {
			kafka_error_set(err, topic->error_code, STR_NULL);
			return topics_denied(t, "describe", name, err);
		}
		return 1;
	}
	return 0;
}

static bool match_may_lose_data(const struct topics_args *args)
{
	bool may_lose = false;

	for (unsigned i = 0; i < args->configs.count; i++) {
		const char *pair = args->configs.items[i], *equals = strchr(pair, '=');
		struct str name = {pair, strcspn(pair, "= ")};

		may_lose |= equals && guard_config_may_delete(name, str_of(equals + 1));
	}
	for (unsigned i = 0; i < args->deleted_configs.count; i++)
		may_lose |=
			guard_config_may_delete(str_of(args->deleted_configs.items[i]), STR_NULL);
	return may_lose;
}

/* Under kavka's name, a name such as "pay.eu" never alters or deletes another topic. */
static struct filter *match_filter(struct topics *t, const char *wanted, struct err *err)
{
	const struct str *names = t->metadata.names;
	size_t count = (size_t)t->metadata.response->topics_count;
	const char *warning = NULL;
	struct filter *filter;

	if (t->policy.names_are_patterns || !verb_is(t->run, "alter delete"))
		return filter_new(wanted, err);
	if (verb_is(t->run, "delete") || match_may_lose_data(t->args))
		filter = filter_new(filter_quote_all_names(t->arena, wanted), err);
	else
		filter = filter_new(filter_quote_names(t->arena, wanted, names, count), err);
	if (filter)
		warning = filter_literal_warning(t->arena, wanted, filter, names, count);
	if (warning)
		print_error("%s: warning: %s\n", t->run->name, warning);
	return filter;
}

/* Sets is_chosen[i] for each topic of `all` that one --topic means; NULL: everything. */
static int match_one(struct topics *t, const char *wanted, bool is_error, bool *is_chosen,
		     bool *by_pattern, struct err *err)
{
	const struct metadata_index *all = &t->metadata;
	const struct metadata_response_topic *topics = all->response->topics, *named = NULL;
	struct filter *filter = wanted ? match_filter(t, wanted, err) : NULL;
	int32_t begin = 0, end = all->response->topics_count;
	bool is_exact, is_found = false;

	if (wanted && !filter)
		return E_INVALID;
	/* "a.b" is a pattern, but under our own name a topic called so comes first: deleting it
	 * does not delete "axb". */
	if (wanted && !t->policy.names_are_patterns)
		named = metadata_index_topic(all, str_of(wanted));
	is_exact = named != NULL;
	if (!named && filter && filter_literal(filter)) {
		named = metadata_index_topic(all, str_of(filter_literal(filter)));
		end = 0;
	}
	if (named) {
		begin = (int32_t)(named - topics);
		end = begin + 1;
	}
	for (int32_t i = begin; i < end; i++) {
		bool is_internal = topics[i].is_internal || filter_is_internal(topics[i].name);

		if (t->args->exclude_internal && is_internal)
			continue;
		if (!is_exact && filter && !filter_matches(filter, topics[i].name))
			continue;
		/* Nobody means these by a pattern. */
		if (!t->policy.names_are_patterns && verb_is(t->run, "delete") && is_internal &&
		    !is_exact)
			continue;
		is_chosen[i] = is_found = true;
	}
	*by_pattern |= !is_exact && wanted && !filter_literal(filter);
	filter_free(filter);
	return is_found ? 0 : match_none(t, wanted, is_error, err);
}

/* One name, which needs no list of all topics. 1: done; 0: it is a pattern. */
static int match_literal(struct topics *t, bool is_error, struct topic_names *out, struct err *err)
{
	const char *wanted = t->args->topics.items[0];
	struct filter *filter = filter_new(wanted, err);
	const char *literal = filter ? filter_literal(filter) : NULL;
	struct str name;
	int rc;

	if (!filter)
		return E_INVALID;
	if (!literal) {
		filter_free(filter);
		return 0;
	}
	name = str_dup(t->arena, str_of(literal));
	filter_free(filter);
	rc = match_exists(t, name, err);
	if (rc < 0)
		return rc;
	if (rc == 0 || (t->args->exclude_internal && filter_is_internal(name)))
		return match_none(t, wanted, is_error, err) < 0 ? err->code : 1;
	out->items = arena_array(t->arena, 1, sizeof(*out->items));
	out->items[out->count++] = name;
	return 1;
}

static int match_all(struct topics *t, bool is_error, struct topic_names *out, bool *by_pattern,
		     struct err *err)
{
	const struct opt_list *wanted = &t->args->topics;
	struct metadata_response *all;
	bool *is_chosen;
	int rc;

	*out = (struct topic_names){0};
	if (wanted->count == 1) {
		rc = match_literal(t, is_error, out, err);
		if (rc != 0)
			return MIN(rc, 0);
	}
	rc = admin_metadata(t->client, NULL, 0, t->arena, &all, err);
	if (rc < 0)
		return rc;
	t->metadata = metadata_index_of(t->arena, all);
	is_chosen = arena_array(t->arena, (size_t)all->topics_count + 1, sizeof(*is_chosen));
	if (wanted->count == 0)
		rc = match_one(t, NULL, is_error, is_chosen, by_pattern, err);
	for (unsigned i = 0; rc == 0 && i < wanted->count; i++)
		rc = match_one(t, wanted->items[i], is_error, is_chosen, by_pattern, err);
	out->items = arena_array(t->arena, (size_t)all->topics_count + 1, sizeof(*out->items));
	for (int32_t i = 0; i < all->topics_count; i++)
		if (is_chosen[i])
			out->items[out->count++] = all->topics[i].name;
	qsort(out->items, out->count, sizeof(*out->items), str_order);
	return rc;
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
