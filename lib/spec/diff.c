/* Compares the wanted spec with the present one. Both are sorted, so each section is one merge. */
#include "spec/plan.h"

#include "base/mem.h"
#include "base/near.h"
#include "cluster/owner.h"
#include "output/advice.h"
#include "pattern/filter.h"

#include <errno.h>

#define LISTENER_PREFIX "listener.name."
#define SEGMENT_BYTES_MIN 1048576 /* since Kafka 4.0 */

struct diff {
	struct spec_plan *plan;
	const struct spec *wanted;
	const struct diff_cluster *cluster;
	const struct spec_plan_options *options;
	struct filter **filters;  /* of the scopes; NULL: no pattern */
	struct filter *selection; /* of options->topic_pattern */
};

#define PROBLEM(d, ...) spec_message_add(&(d)->plan->problems, &(d)->plan->arena, __VA_ARGS__)
#define NOTE(d, ...) spec_message_add(&(d)->plan->notes, &(d)->plan->arena, __VA_ARGS__)

/* Walks two sorted arrays, giving each element with its counterpart or with NULL. */
struct merge {
	const char *wanted, *present;
	size_t wanted_count, present_count, size;
	int (*order)(const void *a, const void *b);
};

#define MERGE_OF(wanted, wanted_count, present, present_count, order) \
	((struct merge){(const char *)(wanted), (const char *)(present), wanted_count, \
			present_count, sizeof(*(wanted)), order})

static bool merge_next(struct merge *m, const void **wanted, const void **present)
{
	int order = m->wanted_count == 0 ? 1 : -1;

	if (m->wanted_count == 0 && m->present_count == 0)
		return false;
	if (m->wanted_count > 0 && m->present_count > 0)
		order = m->order(m->wanted, m->present);
	*wanted = order <= 0 ? m->wanted : NULL;
	*present = order >= 0 ? m->present : NULL;
	if (order <= 0) {
		m->wanted += m->size;
		m->wanted_count--;
	}
	if (order >= 0) {
		m->present += m->size;
		m->present_count--;
	}
	return true;
}

/* ---- Values ---------------------------------------------------------------------------------- */

/* As Java's trim(), which ConfigDef applies to every value. */
static struct str diff_trim(struct str text)
{
	while (text.len > 0 && (unsigned char)text.data[0] <= ' ') {
		text.data++;
		text.len--;
	}
	while (text.len > 0 && (unsigned char)text.data[text.len - 1] <= ' ')
		text.len--;
	return text;
}

/* Only one of the two is set: a double does not hold every int64_t. */
struct number {
	int64_t integer;
	double real;
};

static bool diff_number(struct str text, bool is_integer, struct number *out)
{
	char copy[64], *end;

	if (text.len == 0 || text.len >= sizeof(copy))
		return false;
	memcpy(copy, text.data, text.len);
	copy[text.len] = '\0';
	*out = (struct number){0};
	errno = 0;
	if (is_integer) {
		out->integer = strtoll(copy, &end, 10);
	} else {
		out->real = strtod(copy, &end);
		end += *end && strchr("dDfF", *end); /* Double.parseDouble() takes a suffix */
	}
	return errno == 0 && end == copy + text.len;
}

/* Consumes the first element of a comma-separated list, which is null after the last. */
static struct str diff_list_next(struct str *list)
{
	const char *comma = memchr(list->data, ',', list->len);
	struct str element = {list->data, comma ? (size_t)(comma - list->data) : list->len};

	*list = comma ? (struct str){comma + 1, list->len - element.len - 1} : STR_NULL;
	return diff_trim(element);
}

static bool diff_list_has(struct str list, struct str element)
{
	while (!str_is_null(list))
		if (str_eq(diff_list_next(&list), element))
			return true;
	return false;
}

/* Since 4.2 a broker drops the repeated elements of a list. */
static bool diff_list_equals(struct str present, struct str wanted)
{
	const char *start = wanted.data;

	while (!str_is_null(wanted)) {
		struct str before = {start, (size_t)(wanted.data - start)}, rest = present;
		struct str element = diff_list_next(&wanted);

		if (!str_is_null(rest) && str_eq(diff_list_next(&rest), element))
			present = rest;
		else if (element.len == 0 || !diff_list_has(before, element))
			return false;
	}
	return str_is_null(present);
}

bool diff_value_equals(const struct spec_config *present, struct str wanted)
{
	struct str value = diff_trim(present->value);
	bool is_integer = present->type != CONFIG_TYPE_DOUBLE;
	struct number x, y;

	wanted = diff_trim(wanted);
	if (str_eq(value, wanted))
		return true;
	switch (present->type) {
	case CONFIG_TYPE_BOOLEAN: return str_eq_nocase(value, wanted);
	case CONFIG_TYPE_INT:
	case CONFIG_TYPE_SHORT:
	case CONFIG_TYPE_LONG:
	case CONFIG_TYPE_DOUBLE:
		return diff_number(value, is_integer, &x) && diff_number(wanted, is_integer, &y) &&
		       x.integer == y.integer && x.real == y.real;
	case CONFIG_TYPE_LIST: return diff_list_equals(value, wanted);
	default: return false;
	}
}

/* ---- Helpers for all sections ---------------------------------------------------------------- */

static void diff_add(struct diff *d, const struct spec_change *change)
{
	struct spec_plan *plan = d->plan;
	struct spec_change *added;

	plan->changes = grow_array(plan->changes, plan->change_count, &plan->change_cap,
				   sizeof(*plan->changes));
	added = &plan->changes[plan->change_count++];
	*added = *change;
	added->pending_count = step_count_for(change);
}

static bool diff_is_selected(const struct diff *d, struct str topic)
{
	if (!d->options->topic_pattern)
		return true;
	return d->selection && filter_matches(d->selection, topic);
}

/* `filter` is that of `pattern`. */
static bool diff_pattern_covers(const char *pattern, const struct filter *filter,
				const struct acl *resource)
{
	return !pattern || (resource && filter && spec_filter_covers(filter, resource));
}

/* Whether a scope covers the section, and the names that `resource` stands for. That is NULL for
 * quotas and brokers, which only a scope without a pattern covers. */
static bool diff_is_in_scope(const struct diff *d, enum spec_section section,
			     const struct acl *resource)
{
	if (!diff_pattern_covers(d->options->topic_pattern, d->selection, resource))
		return false;
	for (size_t i = 0; i < d->wanted->scope_count; i++) {
		const struct spec_scope *scope = &d->wanted->scopes[i];

		if (scope->sections & section &&
		    diff_pattern_covers(scope->topic_pattern, d->filters[i], resource))
			return true;
	}
	return false;
}

/* Counts a resource or config that the spec lacks; returns whether to delete it. */
static bool diff_prunes(struct diff *d)
{
	d->plan->surplus_count++;
	return d->options->prunes;
}

/* With eligible leader replicas the controller sets the default of min.insync.replicas itself, and
 * refuses to remove it. */
static bool diff_config_is_kept(const struct spec_change *change, struct str name)
{
	return spec_config_is_throttle(name) ||
	       (change->section == SPEC_BROKERS && str_is(name, "min.insync.replicas"));
}

/* Whether Kafka 4.0 has removed this config of topics or brokers. */
static bool diff_config_is_obsolete(struct str name)
{
	static const char *const names[][2] = {
		{"message.downconversion.enable", "log.message.downconversion.enable"},
		{"message.format.version", "log.message.format.version"},
		{"message.timestamp.difference.max.ms", "log.message.timestamp.difference.max.ms"},
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (str_is(name, names[i][0]) || str_is(name, names[i][1]))
			return true;
	return false;
}

/* Returns the Kafka 4 equivalent of a config from an older release; NULL: it is skipped. */
static const struct spec_config *diff_upgrade_config(struct diff *d,
						     const struct spec_change *change,
						     const struct spec_config *want)
{
	struct arena *arena = &d->plan->arena;
	struct number bytes;

	if (diff_config_is_obsolete(want->name)) {
		NOTE(d, want->place, "%s: skipping %.*s, which was removed in Kafka 4.0",
		     spec_change_text(arena, change), STR(want->name));
		return NULL;
	}
	if (!d->options->adapts ||
	    !(str_is(want->name, "segment.bytes") || str_is(want->name, "log.segment.bytes")) ||
	    !diff_number(want->value, true, &bytes) || bytes.integer >= SEGMENT_BYTES_MIN)
		return want;

	struct spec_config *raised = arena_memdup(arena, want, sizeof(*want));

	raised->value = str_of(arena_printf(arena, "%d", SEGMENT_BYTES_MIN));
	NOTE(d, want->place, "%s: raising %.*s to the minimum of Kafka 4.0",
	     spec_change_text(arena, change), STR(want->name));
	return raised;
}

static void diff_configs(struct diff *d, struct spec_change *change, struct spec_configs wanted,
			 struct spec_configs present)
{
	struct merge m =
		MERGE_OF(wanted.items, wanted.count, present.items, present.count, str_order);
	const void *left, *right;

	while (merge_next(&m, &left, &right)) {
		const struct spec_config *want = left, *have = right;

		if (want && d->cluster->is_kafka_4) {
			want = diff_upgrade_config(d, change, want);
			if (!want)
				continue;
		}
		if (want ? have && diff_value_equals(have, want->value)
			 : diff_config_is_kept(change, have->name) || !diff_prunes(d))
			continue;
		if (!change->configs)
			change->configs = arena_array(&d->plan->arena, wanted.count + present.count,
						      sizeof(*change->configs));
		change->configs[change->config_count++] = (struct spec_config_change){
			.name = want ? want->name : have->name,
			.before = have ? have->value : STR_NULL,
			.after = want ? want->value : STR_NULL,
			.place = want ? want->place : change->place,
		};
	}
}

/* ---- Topics ---------------------------------------------------------------------------------- */

static void diff_new_topic(struct diff *d, const struct spec_topic *want)
{
	struct spec_change change = {
		.section = SPEC_TOPICS, .action = SPEC_CREATE, .topic = want, .place = want->place};

	if (want->has_unknown_configs)
		NOTE(d, want->place, "the configs of topic %.*s are unknown: it gets the defaults",
		     STR(want->name));
	diff_configs(d, &change, want->configs, (struct spec_configs){0});
	diff_add(d, &change);
}

static void diff_refuse_factor(struct diff *d, const struct spec_topic *want,
			       const struct spec_topic *have)
{
	struct spec_messages *problems = &d->plan->problems;

	PROBLEM(d, want->replication_place,
		"topic %.*s has a replication factor of %d; changing it moves data, so first run",
		STR(want->name), have->replication_factor);
	problems->items[problems->count - 1].advice =
		advice_new(&d->plan->arena, "reassign --topic %.*s --replication-factor %d",
			   STR(want->name), want->replication_factor);
}

static void diff_topic(struct diff *d, const struct spec_topic *want, const struct spec_topic *have)
{
	struct spec_change change = {
		.section = SPEC_TOPICS, .action = SPEC_UPDATE, .topic = want, .place = want->place};
	bool has_more = want->partition_count != SPEC_UNSET &&
			want->partition_count < have->partition_count;
	bool has_other_factor = want->replication_factor != SPEC_UNSET &&
				want->replication_factor != have->replication_factor;

	if (has_more && d->options->adapts)
		NOTE(d, want->partitions_place, "topic %.*s keeps its %d partitions instead of %d",
		     STR(want->name), have->partition_count, want->partition_count);
	else if (has_more)
		PROBLEM(d, want->partitions_place,
			"topic %.*s has %d partitions, and Kafka cannot reduce them to %d",
			STR(want->name), have->partition_count, want->partition_count);
	if (has_other_factor && d->options->adapts)
		NOTE(d, want->replication_place,
		     "topic %.*s keeps its replication factor of %d instead of %d", STR(want->name),
		     have->replication_factor, want->replication_factor);
	else if (has_other_factor)
		diff_refuse_factor(d, want, have);
	if (want->partition_count > have->partition_count)
		change.partitions_before = have->partition_count;
	if (!want->has_unknown_configs)
		diff_configs(d, &change, want->configs, have->configs);
	if (change.partitions_before > 0 || change.config_count > 0)
		diff_add(d, &change);
}

struct collision {
	struct str key; /* the name with '_' for every '.' */
	struct spec_change *change;
};

/* Kafka refuses a name that differs from an existing one only in '.' and '_'. Its validation does
 * not compare new topics with each other. */
static void diff_check_collisions(struct diff *d)
{
	struct spec_plan *plan = d->plan;
	struct collision *names = arena_array(&plan->arena, plan->change_count + 1, sizeof(*names));
	size_t count = 0;

	for (size_t i = 0; i < plan->change_count; i++) {
		struct spec_change *change = &plan->changes[i];
		char *key;

		if (change->section != SPEC_TOPICS || change->action != SPEC_CREATE)
			continue;
		key = arena_strndup(&plan->arena, change->topic->name.data,
				    change->topic->name.len);
		for (char *dot = strchr(key, '.'); dot; dot = strchr(dot, '.'))
			*dot = '_';
		names[count++] = (struct collision){str_of(key), change};
	}
	qsort(names, count, sizeof(*names), str_order);
	for (size_t i = 1; i < count; i++) {
		struct spec_change *change = names[i].change;

		if (!str_eq(names[i - 1].key, names[i].key))
			continue;
		change->error = arena_printf(&plan->arena,
					     "collides with %.*s: Kafka does not tell '.' from '_'",
					     STR(names[i - 1].change->topic->name));
		PROBLEM(d, change->place, "topic %.*s %s", STR(change->topic->name), change->error);
	}
}

static bool pattern_names(const char *pattern, struct str topic, const char *quoted_topic)
{
	static const char delimiters[] = ",|():'\" ";

	for (const char *rest = pattern; rest && *rest; rest += strspn(rest, delimiters)) {
		struct str item = {rest, strcspn(rest, delimiters)};

		if (str_eq(item, topic) || str_is(item, quoted_topic))
			return true;
		rest += item.len;
	}
	return false;
}

/* Whether a pattern spells out the name, rather than just matching it. */
static bool diff_is_named(const struct diff *d, struct str topic)
{
	struct arena *arena = &d->plan->arena;
	const char *quoted = filter_quote(arena, str_dup(arena, topic).data);

	for (size_t i = 0; i < d->wanted->scope_count; i++)
		if (pattern_names(d->wanted->scopes[i].topic_pattern, topic, quoted))
			return true;
	return pattern_names(d->options->topic_pattern, topic, quoted);
}

static void diff_unlisted_topic(struct diff *d, const struct spec_topic *have)
{
	const struct acl resource = {ACL_TOPIC, ACL_LITERAL, .name = have->name};

	/* By convention, a leading underscore marks infrastructure such as _schemas. */
	if (have->name.data[0] == '_' || !diff_is_in_scope(d, SPEC_TOPICS, &resource))
		return;

	const struct spec *present = &d->plan->present;
	const struct topic_list topics = {present->topics, present->topic_count, sizeof(*have)};
	const char *owner = topic_owner_of(have->name, &topics).service;

	if (owner && !diff_is_named(d, have->name)) {
		if (d->options->prunes)
			NOTE(d, (struct spec_place){0},
			     "keeping topic %.*s, which seems to belong to %s (to prune it, name "
			     "it with --topic)",
			     STR(have->name), owner);
	} else if (diff_prunes(d)) {
		diff_add(d, &(struct spec_change){
				    .section = SPEC_TOPICS, .action = SPEC_DELETE, .topic = have});
	}
}

static void diff_topics(struct diff *d)
{
	const struct spec *present = &d->plan->present;
	struct merge m = MERGE_OF(d->wanted->topics, d->wanted->topic_count, present->topics,
				  present->topic_count, str_order);
	const void *left, *right;

	while (merge_next(&m, &left, &right)) {
		const struct spec_topic *want = left, *have = right;

		if (want && (want->is_ignored || !diff_is_selected(d, want->name)))
			continue;
		if (want && have)
			diff_topic(d, want, have);
		else if (want)
			diff_new_topic(d, want);
		else
			diff_unlisted_topic(d, have);
	}
	diff_check_collisions(d);
}

/* ---- ACLs and quotas ------------------------------------------------------------------------- */

static void diff_acls(struct diff *d)
{
	const struct spec *present = &d->plan->present;
	struct merge m = MERGE_OF(d->wanted->acls, d->wanted->acl_count, present->acls,
				  present->acl_count, spec_acl_order);
	const void *left, *right;

	while (merge_next(&m, &left, &right)) {
		const struct spec_acl *want = left, *have = right, *either = want ? want : have;
		struct spec_change change = {.section = SPEC_ACLS,
					     .action = want ? SPEC_CREATE : SPEC_DELETE,
					     .acl = &either->acl,
					     .place = either->place,
					     .is_forced = either->is_forced};

		if (want ? !have : diff_is_in_scope(d, SPEC_ACLS, &have->acl) && diff_prunes(d))
			diff_add(d, &change);
	}
}

static void diff_quotas(struct diff *d)
{
	const struct spec *present = &d->plan->present;
	struct merge m = MERGE_OF(d->wanted->quotas, d->wanted->quota_count, present->quotas,
				  present->quota_count, spec_quota_order);
	const struct spec_configs none = {0};
	const void *left, *right;

	while (merge_next(&m, &left, &right)) {
		const struct spec_quota *want = left, *have = right, *either = want ? want : have;
		struct spec_change change = {
			.section = SPEC_QUOTAS, .quota = either, .place = either->place};

		if (!want && !diff_is_in_scope(d, SPEC_QUOTAS, NULL))
			continue;
		change.action = !have ? SPEC_CREATE : want ? SPEC_UPDATE : SPEC_DELETE;
		diff_configs(d, &change, want ? want->configs : none, have ? have->configs : none);
		if (change.config_count > 0)
			diff_add(d, &change);
	}
}

/* ---- Brokers --------------------------------------------------------------------------------- */

/* Whether a broker will report the config's value once it is set. A listener's configs are those of
 * the broker with a prefix, which may also name a SASL mechanism. */
static bool diff_broker_shows(const struct diff *d, struct str name)
{
	size_t prefix_len = strlen(LISTENER_PREFIX);

	if (spec_config_is_throttle(name) || spec_find_config(&d->cluster->catalog, name))
		return true;
	if (name.len < prefix_len || memcmp(name.data, LISTENER_PREFIX, prefix_len) != 0)
		return false;
	for (size_t pos = prefix_len, dot_count = 0; pos < name.len && dot_count < 2; pos++) {
		if (name.data[pos] != '.')
			continue;
		dot_count++;
		if (spec_find_config(&d->cluster->catalog,
				     (struct str){name.data + pos + 1, name.len - pos - 1}))
			return true;
	}
	return false;
}

/* The broker's name for a topic config, or NULL. */
static const char *diff_broker_synonym(const struct diff *d, struct str name)
{
	if (!d->options->config_meant || !d->options->config_of_topics)
		return NULL;

	const char *meant = d->options->config_meant(CONFIG_RESOURCE_BROKER, name);
	const char *inherited = meant ? d->options->config_of_topics(str_of(meant)) : NULL;

	return inherited && str_is(name, inherited) ? meant : NULL;
}

/* Apache Kafka accepts any name, and hides the values of passwords and of names that it does not
 * know. Such a config would differ forever, so it is refused, and its value is never printed. */
static void diff_drop_hidden(struct diff *d, struct spec_change *change)
{
	const struct spec_configs *catalog = &d->cluster->catalog;
	size_t kept = 0;

	for (size_t i = 0; i < change->config_count; i++) {
		const struct spec_config_change *config = &change->configs[i];
		struct near near;

		if (!str_is_null(config->before) || diff_broker_shows(d, config->name)) {
			change->configs[kept++] = *config;
			continue;
		}
		near_init(&near, str_dup(&d->plan->arena, config->name).data);
		for (size_t k = 0; k < catalog->count; k++)
			near_offer(&near, catalog->items[k].name.data);

		const char *meant = diff_broker_synonym(d, config->name);

		if (!meant)
			meant = near.best;
		PROBLEM(d, config->place,
			"%.*s is a secret or not a broker config%s; to set secrets, see kavka help "
			"configs",
			STR(config->name),
			meant ? arena_printf(&d->plan->arena, " (did you mean %s?)", meant) : "");
	}
	change->config_count = kept;
}

static bool diff_broker_is_live(const struct diff *d, int32_t id)
{
	for (size_t i = 0; i < d->cluster->broker_count; i++)
		if (d->cluster->broker_ids[i] == id)
			return true;
	return false;
}

static bool diff_lists_all_topics(const struct diff *d)
{
	const struct spec *present = &d->plan->present;

	for (size_t i = 0; i < present->topic_count; i++)
		if (!spec_find_topic(d->wanted, present->topics[i].name))
			return false;
	return d->cluster->sections & SPEC_TOPICS;
}

static void diff_note_inheritance(struct diff *d, const struct spec_change *change)
{
	if (!d->options->config_of_topics || diff_lists_all_topics(d))
		return;
	for (size_t i = 0; i < change->config_count; i++) {
		const struct spec_config_change *config = &change->configs[i];
		const char *inherited = d->options->config_of_topics(config->name);

		if (inherited)
			NOTE(d, config->place,
			     "%.*s also affects topics that are not in the input, unless they "
			     "override %s",
			     STR(config->name), inherited);
	}
}

static void diff_brokers(struct diff *d)
{
	const struct spec *present = &d->plan->present;
	struct merge m = MERGE_OF(d->wanted->brokers, d->wanted->broker_count, present->brokers,
				  present->broker_count, spec_broker_order);
	const struct spec_configs none = {0};
	const void *left, *right;

	while (merge_next(&m, &left, &right)) {
		const struct spec_broker *want = left, *have = right, *either = want ? want : have;
		struct spec_change change = {.section = SPEC_BROKERS,
					     .action = SPEC_UPDATE,
					     .broker = either,
					     .place = either->place};
		bool is_single = either->id != SPEC_BROKER_DEFAULT;

		if (is_single && d->options->adapts) {
			if (want)
				NOTE(d, want->place, "skipping the configs of broker %d", want->id);
		} else if (is_single && !diff_broker_is_live(d, either->id)) {
			PROBLEM(d, either->place, "broker %d is down or not in this cluster",
				either->id);
		} else if (want || diff_is_in_scope(d, SPEC_BROKERS, NULL)) {
			diff_configs(d, &change, want ? want->configs : none,
				     have ? have->configs : none);
			diff_drop_hidden(d, &change);
			diff_note_inheritance(d, &change);
			if (change.config_count > 0)
				diff_add(d, &change);
		}
	}
}

static struct filter *diff_filter(const char *pattern)
{
	return pattern ? filter_new(pattern, NULL) : NULL;
}

void diff_specs(struct spec_plan *plan, const struct spec *wanted,
		const struct diff_cluster *cluster, const struct spec_plan_options *options)
{
	struct diff d = {plan, wanted, cluster, options, NULL, NULL};

	d.filters = arena_array(&plan->arena, wanted->scope_count + 1, sizeof(*d.filters));
	for (size_t i = 0; i < wanted->scope_count; i++)
		d.filters[i] = diff_filter(wanted->scopes[i].topic_pattern);
	d.selection = diff_filter(options->topic_pattern);
	if (cluster->sections & SPEC_TOPICS)
		diff_topics(&d);
	if (cluster->sections & SPEC_ACLS)
		diff_acls(&d);
	if (cluster->sections & SPEC_QUOTAS)
		diff_quotas(&d);
	if (cluster->sections & SPEC_BROKERS)
		diff_brokers(&d);
	order_config_changes(plan, options);
	order_cluster_acls(plan);
	for (size_t i = 0; i < wanted->scope_count; i++)
		filter_free(d.filters[i]);
	filter_free(d.selection);
}
