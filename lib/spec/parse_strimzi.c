/* Strimzi's KafkaTopic resources, alone or in the lists that kubectl prints.
 * Source: Strimzi's KafkaTopicSpec schema reference and its Topic Operator guide. */
#include "spec/parse.h"

#include "base/near.h"
#include "pattern/filter.h"

#include <strings.h>

#define STRIMZI_API_GROUP "kafka.strimzi.io/"
#define DIGITS "0123456789"

static bool strimzi_is(const struct tree *node, const char *text)
{
	return node && node->kind == TREE_SCALAR && strcasecmp(node->text.data, text) == 0;
}

/* A namespace may hold the topics of several Kafka clusters. */
static int strimzi_check_cluster(const struct parser *p, const struct tree *metadata)
{
	const struct tree *label = tree_get(tree_get(metadata, "labels"), "strimzi.io/cluster");
	struct spec_config *first = &p->spec->strimzi_cluster;

	if (!label || label->kind != TREE_SCALAR)
		return 0;
	if (str_is_null(first->value)) {
		first->value = str_dup(&p->spec->arena, label->text);
		first->place = (struct spec_place){p->file, label->line};
	}
	if (str_eq(first->value, label->text))
		return 0;
	return parse_fail(p, label->line,
			  "this topic belongs to the cluster %.*s, but the one at %s:%u to %.*s; "
			  "apply one cluster at a time",
			  STR(label->text), first->place.file, first->place.line,
			  STR(first->value));
}

/* Why the resource is not applied, or NULL. */
static const char *strimzi_ignore_reason(const struct tree *metadata, struct str name)
{
	const struct tree *annotations = tree_get(metadata, "annotations");

	if (strimzi_is(tree_get(annotations, "strimzi.io/managed"), "false"))
		return "strimzi.io/managed is false";
	if (strimzi_is(tree_get(annotations, "strimzi.io/pause-reconciliation"), "true"))
		return "its reconciliation is paused";
	return filter_is_internal(name) ? "it is an internal topic" : NULL;
}

/* Helm renders 604800000 as 6.048e+08, which Kubernetes hands to Strimzi as an integer. */
static struct str strimzi_expand_exponent(struct arena *arena, struct str value)
{
	static const char zeros[] = "000000000000000000";
	const char *text = value.data, *fraction, *rest;
	int fraction_len, exponent;

	if (value.len == 0 || text[0] < '1' || text[0] > '9')
		return value;
	fraction = text + (text[1] == '.' ? 2 : 1);
	fraction_len = text[1] == '.' ? (int)strspn(fraction, DIGITS) : 0;
	rest = fraction + fraction_len;
	if (text + value.len - rest != 4 || strncmp(rest, "e+", 2) != 0 ||
	    strspn(rest + 2, DIGITS) != 2)
		return value;
	exponent = (rest[2] - '0') * 10 + rest[3] - '0';
	if (exponent < fraction_len || exponent >= (int)sizeof(zeros))
		return value;
	return str_of(arena_printf(arena, "%c%.*s%.*s", text[0], fraction_len, fraction,
				   exponent - fraction_len, zeros));
}

static int strimzi_topic(const struct parser *p, const struct tree *resource)
{
	static const char *const keys[] = {"apiVersion", "kind",   "metadata",
					   "spec",       "status", NULL};
	static const char *const spec_keys[] = {"partitions", "replicas", "config", "topicName",
						NULL};
	const struct tree *metadata = tree_get(resource, "metadata");
	const struct tree *body = tree_get(resource, "spec");
	struct str name = STR_NULL;
	struct spec_topic *topic;
	const char *reason;
	int rc = parse_map(p, resource, "a KafkaTopic", keys);

	if (rc == 0 && body && body->kind != TREE_NULL)
		rc = parse_map(p, body, "spec", spec_keys);
	if (rc < 0)
		return rc;
	if (tree_get(body, "topicName"))
		rc = parse_string(p, body, "topicName", &name);
	else if (metadata)
		rc = parse_string(p, metadata, "name", &name);
	else
		rc = parse_fail(p, resource->line, "'metadata' is missing");
	if (rc == 0)
		rc = strimzi_check_cluster(p, metadata);
	if (rc == 0)
		rc = parse_topic(p, name, resource->line, body, "replicas");
	if (rc < 0)
		return rc;
	spec_add_scope(p->spec, SPEC_TOPICS, NULL);
	topic = &p->spec->topics[p->spec->topic_count - 1];
	for (size_t i = 0; i < topic->configs.count; i++)
		topic->configs.items[i].value =
			strimzi_expand_exponent(&p->spec->arena, topic->configs.items[i].value);
	reason = strimzi_ignore_reason(metadata, name);
	if (reason) {
		topic->is_ignored = true;
		spec_message_add(&p->spec->notes, &p->spec->arena, topic->place,
				 "skipping topic %.*s: %s", STR(name), reason);
	}
	return 0;
}

static int strimzi_resource(const struct parser *p, const struct tree *resource)
{
	const struct tree *kind = tree_get(resource, "kind");
	const struct tree *version = tree_get(resource, "apiVersion");
	struct near near;
	bool is_strimzi;

	if (!kind || !version || kind->kind != TREE_SCALAR || version->kind != TREE_SCALAR)
		return parse_fail(p, resource->line,
				  "a Kubernetes resource needs 'apiVersion' and 'kind'");
	is_strimzi = strncmp(version->text.data, STRIMZI_API_GROUP, strlen(STRIMZI_API_GROUP)) == 0;
	if (strimzi_is(kind, "KafkaTopic"))
		return is_strimzi ? strimzi_topic(p, resource)
				  : parse_fail(p, version->line,
					       "this KafkaTopic is not Strimzi's: its apiVersion "
					       "does not begin with " STRIMZI_API_GROUP);
	/* If a misspelled resource were skipped, its topic would be pruned. */
	near_init(&near, kind->text.data);
	near_offer(&near, "KafkaTopic");
	if (is_strimzi && near.best)
		return parse_fail(p, kind->line, "unknown kind '%.*s'; did you mean %s?",
				  STR(kind->text), near.best);
	spec_message_add(&p->spec->notes, &p->spec->arena,
			 (struct spec_place){p->file, resource->line},
			 "skipping a %.*s: only KafkaTopic resources are applied", STR(kind->text));
	return 0;
}

int parse_strimzi(const struct parser *p, const struct tree *resource)
{
	const struct tree *kind = tree_get(resource, "kind"), *items = tree_get(resource, "items");
	int rc = 0;

	if (!strimzi_is(kind, "List") && !strimzi_is(kind, "KafkaTopicList"))
		return strimzi_resource(p, resource);
	if (!items || items->kind != TREE_LIST)
		return parse_fail(p, resource->line, "a List needs a list of 'items'");
	for (size_t i = 0; rc == 0 && i < items->count; i++)
		rc = strimzi_resource(p, items->entries[i].value);
	return rc;
}
