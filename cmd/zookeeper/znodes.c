/* The metadata in the layout that Kafka had in ZooKeeper. Timestamps, which KRaft does not keep,
 * and secrets are left out.
 * Source: ZkData.scala of Kafka 2.8 and 3.9. */
#include "cmd/zookeeper/zookeeper_int.h"

#include "base/text_list.h"
#include "json/write.h"

#include <stdlib.h>

#define STRING_BYTES_MAX ((size_t)1024 * 1024)
/* Kafka's code for SCRAM-SHA-256. */
#define MECHANISM_SHA_256 1

static const char *const protocol_names[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};

static struct znode *znode_child(const struct znode *parent, struct str name)
{
	struct znode *child = parent->children;

	while (child && !str_is(name, child->name))
		child = child->next;
	return child;
}

/* Gives the next component of *path; an empty one at its end. */
static struct str path_next(const char **path)
{
	const char *start = *path + strspn(*path, "/");

	*path = start + strcspn(start, "/");
	return (struct str){start, (size_t)(*path - start)};
}

const struct znode *znode_find(const struct znode *root, const char *path)
{
	for (struct str name = path_next(&path); root && name.len > 0; name = path_next(&path))
		root = znode_child(root, name);
	return root;
}

static struct znode *znode_add(struct arena *a, struct znode *parent, struct str name,
			       const char *data)
{
	struct znode *node = arena_alloc(a, sizeof(*node));

	*node = (struct znode){
		.name = str_dup(a, name).data, .data = data, .next = parent->children};
	parent->children = node;
	return node;
}

/* The node at `path`, which is created with its parents if necessary. */
static struct znode *znode_make(struct arena *a, struct znode *node, const char *path)
{
	for (struct str name = path_next(&path); name.len > 0; name = path_next(&path)) {
		struct znode *child = znode_child(node, name);

		node = child ? child : znode_add(a, node, name, NULL);
	}
	return node;
}

static const char *quoted(struct arena *a, struct str text)
{
	struct out json;

	out_init(&json, STRING_BYTES_MAX);
	json_write_string(&json, text);

	const char *copy = arena_strndup(a, (const char *)json.data, json.len);

	out_fini(&json);
	return copy;
}

static const char *id_list(struct arena *a, struct node_list nodes)
{
	struct text_list ids = text_list_of(a, ",");

	for (uint32_t i = 0; i < nodes.count; i++)
		text_list_add(&ids, "%d", nodes.ids[i]);
	return ids.text;
}

/* ---- /brokers ------------------------------------------------------------------------------- */

static const char *broker_data(struct arena *a, const struct image_broker *b)
{
	struct text_list protocols = text_list_of(a, ",");
	struct text_list endpoints = text_list_of(a, ",");
	const struct image_endpoint *plain = NULL;
	const char *rack = "";

	for (uint32_t i = 0; i < b->endpoint_count; i++) {
		const struct image_endpoint *e = &b->endpoints[i];
		size_t protocol = (size_t)e->security_protocol;
		const char *address =
			host_port_text(a, (struct host_port){str_dup(a, e->host).data, e->port});

		text_list_add(&protocols, "%s:\"%s\"", quoted(a, e->name),
			      protocol < ARRAY_LEN(protocol_names) ? protocol_names[protocol] : "");
		text_list_add(
			&endpoints, "%s",
			quoted(a, str_of(arena_printf(a, "%.*s://%s", STR(e->name), address))));
		if (!plain && e->security_protocol == SECURITY_PLAINTEXT)
			plain = e;
	}
	if (!str_is_null(b->rack))
		rack = arena_printf(a, "\"rack\":%s,", quoted(a, b->rack));
	return arena_printf(a,
			    "{\"features\":{},\"listener_security_protocol_map\":{%s},"
			    "\"endpoints\":[%s],%s\"jmx_port\":-1,\"port\":%d,\"host\":%s,"
			    "\"version\":5}",
			    protocols.text, endpoints.text, rack, plain ? plain->port : -1,
			    plain ? quoted(a, plain->host) : "null");
}

static void add_topic(struct arena *a, struct znode *topics, const struct image_topic *t,
		      int32_t controller_epoch)
{
	struct znode *topic = znode_add(a, topics, t->name, NULL);
	struct znode *partitions = znode_make(a, topic, "partitions");
	struct text_list replicas = text_list_of(a, ",");
	struct text_list adding = text_list_of(a, ",");
	struct text_list removing = text_list_of(a, ",");
	char id[UUID_TEXT_LEN + 1];

	for (int32_t i = 0; i < t->partition_count; i++) {
		const struct image_partition *p = &t->partitions[i];
		struct znode *node =
			znode_add(a, partitions, str_of(arena_printf(a, "%d", i)), NULL);

		znode_make(a, node, "state")->data = arena_printf(
			a,
			"{\"controller_epoch\":%d,\"leader\":%d,\"version\":1,"
			"\"leader_epoch\":%d,\"isr\":[%s]}",
			controller_epoch, p->leader, p->leader_epoch, id_list(a, p->isr));
		text_list_add(&replicas, "\"%d\":[%s]", i, id_list(a, p->replicas));
		if (p->adding.count > 0)
			text_list_add(&adding, "\"%d\":[%s]", i, id_list(a, p->adding));
		if (p->removing.count > 0)
			text_list_add(&removing, "\"%d\":[%s]", i, id_list(a, p->removing));
	}
	topic->data =
		arena_printf(a,
			     "{\"partitions\":{%s},\"topic_id\":\"%s\",\"adding_replicas\":{%s},"
			     "\"removing_replicas\":{%s},\"version\":3}",
			     replicas.text, uuid_format(t->id, id), adding.text, removing.text);
}

static void add_brokers(struct arena *a, struct znode *root, const struct zookeeper_session *z)
{
	struct znode *ids = znode_make(a, root, "brokers/ids");
	struct znode *topics = znode_make(a, root, "brokers/topics");

	znode_make(a, root, "brokers/seqid");
	for (const struct image_broker *b = image_broker_next(z->image, -1); b;
	     b = image_broker_next(z->image, b->id))
		if (!b->fenced)
			znode_add(a, ids, str_of(arena_printf(a, "%d", b->id)), broker_data(a, b));
	for (const struct image_topic *t = image_topic_next(z->image, STR_NULL); t;
	     t = image_topic_next(z->image, t->name))
		add_topic(a, topics, t, z->leader_epoch);
}

/* ---- /controller ---------------------------------------------------------------------------- */

/* Like KRaft's Metadata response, it names a live broker. The one that registered first keeps the
 * role until it stops, as it would in ZooKeeper. */
static void add_controller(struct arena *a, struct znode *root, const struct zookeeper_session *z)
{
	struct znode *node = znode_make(a, root, "controller");
	const struct image_broker *oldest = image_oldest_broker(z->image);

	/* The form that Kafka 3 writes for a KRaft controller during a migration. */
	node->data = arena_printf(a, "{\"version\":2,\"brokerid\":%d,\"kraftControllerEpoch\":%d}",
				  oldest ? oldest->id : z->leader_id, z->leader_epoch);
	if (oldest)
		node->note = arena_printf(a,
					  "broker %d is the oldest live broker; the actual "
					  "controller is zookeeper-server-start at %s (node %d)",
					  oldest->id, host_port_text(a, z->address), z->leader_id);
}

/* ---- /config -------------------------------------------------------------------------------- */

static const char *entity_data(struct arena *a, const struct text_list *entries)
{
	return arena_printf(a, "{\"version\":1,\"config\":{%s}}", entries->text);
}

static const char *config_data(struct arena *a, const struct image_config *config)
{
	struct text_list entries = text_list_of(a, ",");

	for (uint32_t i = 0; config && i < config->entry_count; i++) {
		const struct config_entry *e = &config->entries[i];
		const struct config_def *def = config_def_find(config->type, e->name);
		bool is_secret = !def || config_def_is_sensitive(def);

		text_list_add(&entries, "%s:%s", quoted(a, e->name),
			      is_secret ? "null" : quoted(a, e->value));
	}
	return entity_data(a, &entries);
}

static struct znode *entity_make(struct arena *a, struct znode *parent, struct str name)
{
	if (name.len == 0)
		name = STR_LIT("<default>");

	struct znode *node = znode_child(parent, name);

	return node ? node : znode_add(a, parent, name, NULL);
}

/* users/U, clients/C, users/U/clients/C or ips/IP. */
static void add_quota(struct arena *a, struct znode *node, const struct image_quota *quota)
{
	struct text_list entries = text_list_of(a, ",");

	/* The parts are sorted by type, so a user comes last. */
	for (uint32_t i = quota->part_count; i-- > 0;) {
		const struct image_quota_part *part = &quota->parts[i];
		const char *type = "clients";

		if (!str_is(part->type, "client-id"))
			type = arena_printf(a, "%.*ss", STR(part->type));
		node = entity_make(a, znode_make(a, node, type), part->name);
	}
	for (uint32_t i = 0; i < quota->value_count; i++)
		text_list_add(&entries, "%s:\"%.15g\"", quoted(a, quota->values[i].key),
			      quota->values[i].value);
	node->data = entity_data(a, &entries);
}

/* Adds the credential to the user's quotas, if there are any. */
static void add_scram(struct arena *a, struct znode *users, const struct image_scram *scram)
{
	struct znode *user = entity_make(a, users, scram->user);
	const char *old = user->data ? user->data : "{\"version\":1,\"config\":{}}";
	int len = (int)(strlen(old) - strlen("}}"));

	user->data = arena_printf(
		a, "%.*s%s\"SCRAM-SHA-%d\":\"iterations=%d\"}}", len, old, user->data ? "," : "",
		scram->mechanism == MECHANISM_SHA_256 ? 256 : 512, scram->iterations);
}

static void add_configs(struct arena *a, struct znode *root, const struct image *image)
{
	struct znode *config = znode_make(a, root, "config");
	struct znode *topics = znode_make(a, config, "topics");
	struct znode *brokers = znode_make(a, config, "brokers");
	struct znode *users = znode_make(a, config, "users");

	znode_make(a, config, "changes");
	znode_make(a, config, "clients");
	znode_make(a, config, "ips");
	for (const struct image_topic *t = image_topic_next(image, STR_NULL); t;
	     t = image_topic_next(image, t->name))
		znode_add(a, topics, t->name,
			  config_data(a, image_config(image, CONFIG_RESOURCE_TOPIC, t->name)));
	for (const struct image_config *c = image_config_next(image, NULL); c;
	     c = image_config_next(image, c))
		if (c->type == CONFIG_RESOURCE_BROKER &&
		    strtol(str_dup(a, c->name).data, NULL, 10) < ZOOKEEPER_NODE_ID_BASE)
			entity_make(a, brokers, c->name)->data = config_data(a, c);
	for (const struct image_quota *q = image_quota_next(image, NULL); q;
	     q = image_quota_next(image, q))
		add_quota(a, config, q);
	for (const struct image_scram *s = image_scram_next(image, NULL); s;
	     s = image_scram_next(image, s))
		add_scram(a, users, s);
}

/* ---- /kafka-acl ----------------------------------------------------------------------------- */

/* Appends the entry to those of its resource. */
static void add_acl(struct arena *a, struct znode *root, const struct acl *acl)
{
	char type[ACL_WORD_MAX], permission[ACL_WORD_MAX], operation[ACL_WORD_MAX];
	const char *path = arena_printf(
		a, "%s/%s",
		acl->pattern_type == ACL_PREFIXED ? "kafka-acl-extended/prefixed" : "kafka-acl",
		acl_word(acl_resource_name(acl->resource_type), type));
	struct znode *node = entity_make(a, znode_make(a, root, path), acl->name);

	if (!node->acls) {
		node->acls = arena_alloc(a, sizeof(*node->acls));
		*node->acls = text_list_of(a, ",");
	} else {
		node->acls->len -= strlen("]}");
	}
	text_list_add(node->acls,
		      "%s{\"principal\":%s,\"permissionType\":\"%s\",\"operation\":\"%s\","
		      "\"host\":%s}]}",
		      node->data ? "" : "{\"version\":1,\"acls\":[", quoted(a, acl->principal),
		      acl_word(acl_permission_name(acl->permission), permission),
		      acl_word(acl_operation_name(acl->operation), operation),
		      quoted(a, acl->host));
	node->data = node->acls->text;
}

const struct znode *znodes_build(const struct zookeeper_session *z, struct arena *arena)
{
	const char *chroot = zookeeper_cluster_chroot(z);
	struct znode *top = arena_zalloc(arena, sizeof(*top));
	struct znode *root = znode_make(arena, top, chroot ? chroot : z->chroot);

	znode_make(arena, top, "zookeeper");
	znode_make(arena, root, "admin/delete_topics");
	znode_make(arena, root, "consumers");
	znode_make(arena, root, "cluster/id")->data = arena_printf(
		arena, "{\"version\":\"1\",\"id\":%s}", quoted(arena, str_of(z->cluster_id)));
	add_controller(arena, root, z);
	znode_make(arena, root, "controller_epoch")->data =
		arena_printf(arena, "%d", z->leader_epoch);
	add_brokers(arena, root, z);
	add_configs(arena, root, z->image);
	for (const struct image_acl *acl = image_acl_next(z->image, NULL); acl;
	     acl = image_acl_next(z->image, acl))
		add_acl(arena, root, &acl->acl);
	return znode_find(top, z->chroot);
}
