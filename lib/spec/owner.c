/* Recognizes the topics that frameworks create for their own state. Kafka does not mark them, so
 * this goes by their naming conventions, and errs on the side of recognizing too many.
 * Source: StreamsResetter.java, MirrorMakerConfig.java, DefaultReplicationPolicy.java */
#include "spec/spec_int.h"

#include <fnmatch.h>
#include <stdio.h>

#define NAME_BYTES 256
#define SEPARATORS "-_."

#define STREAMS "Kafka Streams"
#define CONNECT "Kafka Connect"
#define REGISTRY "a schema registry"

static const struct {
	const char *glob, *owner;
} owner_conventions[] = {
	{"*-changelog", STREAMS},
	{"*-repartition", STREAMS},
	{"*-subscription-registration*-topic", STREAMS},
	{"*-subscription-response*-topic", STREAMS},
	{"mm2-*internal", CONNECT},
	{"*.checkpoints.internal", CONNECT},
	{"*schema*history*", CONNECT}, /* Debezium */
	{"*schema?changes*", CONNECT},
	{"*dbhistory*", CONNECT},
	{"*schemas", REGISTRY},
	{"kafkasql-*", REGISTRY}, /* Apicurio */
};

/* The three storage topics of a Connect cluster, in singular and plural. */
static const char *const connect_roles[][2] = {
	{"config", "configs"},
	{"offset", "offsets"},
	{"status", "statuses"},
};

/* `word` is a part of `name`. */
static bool has_sibling(const struct spec *cluster, const char *name, struct str word,
			const char *replacement)
{
	char sibling[NAME_BYTES];
	int len = snprintf(sibling, sizeof(sibling), "%.*s%s%s", (int)(word.data - name), name,
			   replacement, word.data + word.len);

	return len < NAME_BYTES && spec_find_topic(cluster, str_of(sibling));
}

static bool has_all_roles(const struct spec *cluster, const char *name, struct str word)
{
	for (size_t i = 0; i < ARRAY_LEN(connect_roles); i++)
		if (!has_sibling(cluster, name, word, connect_roles[i][0]) &&
		    !has_sibling(cluster, name, word, connect_roles[i][1]))
			return false;
	return true;
}

static bool is_role(struct str word)
{
	for (size_t i = 0; i < ARRAY_LEN(connect_roles); i++)
		if (str_is(word, connect_roles[i][0]) || str_is(word, connect_roles[i][1]))
			return true;
	return false;
}

/* The operator chooses these names: "connect-offsets", or "cdc-offsets" beside "cdc-configs" and
 * "cdc-status". */
static bool is_connect_storage(const struct spec *cluster, const char *name)
{
	bool has_role = false, has_connect = false;

	for (const char *rest = name; *rest; rest += strspn(rest, SEPARATORS)) {
		struct str word = {rest, strcspn(rest, SEPARATORS)};

		if (is_role(word) && has_all_roles(cluster, name, word))
			return true;
		has_role |= is_role(word);
		has_connect |= str_is(word, "connect");
		rest += word.len;
	}
	return has_role && has_connect;
}

const char *spec_topic_owner(const struct spec *cluster, struct str topic)
{
	char name[NAME_BYTES];

	snprintf(name, sizeof(name), "%.*s", STR(topic));
	for (size_t i = 0; i < ARRAY_LEN(owner_conventions); i++)
		if (fnmatch(owner_conventions[i].glob, name, FNM_CASEFOLD) == 0)
			return owner_conventions[i].owner;
	return is_connect_storage(cluster, name) ? CONNECT : NULL;
}
