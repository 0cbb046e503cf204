#include "cmd/metadata_shell/shell_int.h"

#include "base/mem.h"
#include "base/version.h"
#include "metadata/features.h"
#include "output/escape.h"
#include "output/number_text.h"

#include <inttypes.h>
#include <stdlib.h>

/* ---- Nodes ----------------------------------------------------------------------------------- */

static void node_add(struct shell_node *directory, const struct shell_node *child)
{
	directory->children =
		grow_array(directory->children, directory->count, &directory->cap, sizeof(*child));
	directory->children[directory->count++] = *child;
}

static void add_directory(struct shell_node *directory, const char *name, const void *item,
			  void (*fill)(struct shell_tree *, struct shell_node *))
{
	node_add(directory, &(struct shell_node){.name = name, .item = item, .fill = fill});
}

static void add_file(struct shell_node *directory, const char *name, const void *item,
		     void (*text)(struct out *, const void *))
{
	node_add(directory, &(struct shell_node){.name = name, .item = item, .text = text});
}

/* Names and contents are terminated strings: text with a NUL is kept as it is displayed. */
static const char *keep_str(struct shell_tree *t, struct str s)
{
	if (s.len > 0 && memchr(s.data, '\0', s.len))
		return escape_terminal_str(&t->arena, s);
	return arena_strndup(&t->arena, s.data ? s.data : "", s.len);
}

static const char *keep_int(struct shell_tree *t, int64_t value)
{
	return arena_printf(&t->arena, "%" PRId64, value);
}

static const char *keep_uuid(struct shell_tree *t, struct uuid id)
{
	char text[UUID_TEXT_LEN + 1];

	return arena_strdup(&t->arena, uuid_format(id, text));
}

static int node_order(const void *a, const void *b)
{
	return strcmp(((const struct shell_node *)a)->name, ((const struct shell_node *)b)->name);
}

struct shell_node *node_open(struct shell_tree *t, struct shell_node *n)
{
	if (!n->is_filled && n->fill) {
		n->fill(t, n);
		if (n->count > 0)
			qsort(n->children, n->count, sizeof(*n->children), node_order);
	}
	n->is_filled = true;
	return n;
}

struct shell_node *node_child(struct shell_tree *t, struct shell_node *n, const char *name)
{
	const struct shell_node key = {.name = name};

	node_open(t, n);
	return n->count > 0 ? bsearch(&key, n->children, n->count, sizeof(*n->children), node_order)
			    : NULL;
}

static void node_free(struct shell_node *n)
{
	for (size_t i = 0; i < n->count; i++)
		node_free(&n->children[i]);
	free(n->children);
}

/* ---- /image/topics --------------------------------------------------------------------------- */

static void fill_topic(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_topic *topic = directory->item;

	add_file(directory, "name", keep_str(t, topic->name), text_string);
	add_file(directory, "id", keep_uuid(t, topic->id), text_string);
	for (int32_t i = 0; i < topic->partition_count; i++) {
		const struct image_partition *p = image_partition(topic, i);

		if (p)
			add_file(directory, keep_int(t, i), p, text_partition);
	}
}

static void fill_topics_by_name(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_topic *topic = image_topic_next(t->image, STR_NULL);

	for (; topic; topic = image_topic_next(t->image, topic->name))
		add_directory(directory, keep_str(t, topic->name), topic, fill_topic);
}

static void fill_topics_by_id(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_topic *topic = image_topic_next(t->image, STR_NULL);

	for (; topic; topic = image_topic_next(t->image, topic->name))
		add_directory(directory, keep_uuid(t, topic->id), topic, fill_topic);
}

static void fill_topics(struct shell_tree *t, struct shell_node *directory)
{
	(void)t;
	add_directory(directory, "byName", NULL, fill_topics_by_name);
	add_directory(directory, "byId", NULL, fill_topics_by_id);
}

/* ---- /image/cluster -------------------------------------------------------------------------- */

static void fill_brokers(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_broker *b = image_broker_next(t->image, -1);

	for (; b; b = image_broker_next(t->image, b->id))
		add_file(directory, keep_int(t, b->id), b, text_broker);
}

static void fill_controllers(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_controller *c = image_controller_next(t->image, -1);

	for (; c; c = image_controller_next(t->image, c->id))
		add_file(directory, keep_int(t, c->id), c, text_controller);
}

static void fill_cluster(struct shell_tree *t, struct shell_node *directory)
{
	(void)t;
	add_directory(directory, "brokers", NULL, fill_brokers);
	add_directory(directory, "controllers", NULL, fill_controllers);
}

/* ---- Settings -------------------------------------------------------------------------------- */

static void fill_features(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_feature *f = image_feature_next(t->image, STR_NULL);
	const char *version = metadata_version_name(image_metadata_version(t->image));

	add_file(directory, "metadataVersion",
		 version ? arena_printf(&t->arena, "Optional[%s]", version) : "Optional.empty",
		 text_string);
	for (; f; f = image_feature_next(t->image, f->name))
		add_file(directory, arena_printf(&t->arena, "finalized_%s", keep_str(t, f->name)),
			 keep_int(t, f->level), text_string);
}

static void fill_config(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_config *config = directory->item;

	for (uint32_t i = 0; i < config->entry_count; i++)
		add_file(directory, keep_str(t, config->entries[i].name),
			 keep_str(t, config->entries[i].value), text_string);
}

/* "TOPIC:lecture"; of defaults only "BROKER". */
static void fill_configs(struct shell_tree *t, struct shell_node *directory)
{
	static const char *const types[] = {[CONFIG_RESOURCE_TOPIC] = "TOPIC",
					    [CONFIG_RESOURCE_BROKER] = "BROKER",
					    [CONFIG_RESOURCE_BROKER_LOGGER] = "BROKER_LOGGER",
					    [CONFIG_RESOURCE_CLIENT_METRICS] = "CLIENT_METRICS",
					    [CONFIG_RESOURCE_GROUP] = "GROUP"};
	const struct image_config *c = image_config_next(t->image, NULL);

	for (; c; c = image_config_next(t->image, c))
		add_directory(directory,
			      arena_printf(&t->arena, "%s%s%s", types[c->type],
					   c->name.len > 0 ? ":" : "", keep_str(t, c->name)),
			      c, fill_config);
}

static void fill_quota(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_quota *quota = directory->item;

	for (uint32_t i = 0; i < quota->value_count; i++) {
		char text[NUMBER_TEXT_MAX];
		uint64_t bits;

		memcpy(&bits, &quota->values[i].value, sizeof(bits));
		add_file(directory, keep_str(t, quota->values[i].key),
			 arena_strdup(&t->arena, number_text_double(bits, text)), text_string);
	}
}

/* "clientId(app)_user(anna)", with a backslash before parentheses and backslashes of the names.
 * Apache's shell has no name for the defaults of all users, clients or addresses. */
static const char *quota_name(struct shell_tree *t, const struct image_quota *quota)
{
	struct out name;
	const char *kept;

	out_init(&name, SIZE_MAX / 2);
	for (uint32_t i = 0; i < quota->part_count; i++) {
		const struct image_quota_part *part = &quota->parts[i];

		out_printf(&name, "%s%s(", i > 0 ? "_" : "",
			   str_is(part->type, "client-id") ? "clientId" : keep_str(t, part->type));
		for (size_t c = 0; c < part->name.len; c++) {
			if (part->name.data[c] && strchr("\\()", part->name.data[c]))
				out_byte(&name, '\\');
			out_byte(&name, (uint8_t)part->name.data[c]);
		}
		out_text(&name, str_is_null(part->name) ? "<default>)" : ")");
	}
	kept = keep_str(t, (struct str){(const char *)name.data, name.len});
	out_fini(&name);
	return kept;
}

static void fill_quotas(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_quota *q = image_quota_next(t->image, NULL);

	for (; q; q = image_quota_next(t->image, q))
		add_directory(directory, quota_name(t, q), q, fill_quota);
}

static void fill_producer_ids(struct shell_tree *t, struct shell_node *directory)
{
	add_file(directory, "nextProducerId", keep_int(t, image_next_producer_id(t->image)),
		 text_string);
}

/* ---- Security -------------------------------------------------------------------------------- */

static void fill_acls_by_id(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_acl *acl = image_acl_next(t->image, NULL);

	for (; acl; acl = image_acl_next(t->image, acl))
		add_file(directory, keep_uuid(t, acl->id), acl, text_acl);
}

static void fill_acls(struct shell_tree *t, struct shell_node *directory)
{
	(void)t;
	add_directory(directory, "byId", NULL, fill_acls_by_id);
}

static const int8_t scram_mechanisms[] = {1, 2};

static void fill_scram_users(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_scram *s = image_scram_next(t->image, NULL);

	for (; s; s = image_scram_next(t->image, s))
		if (s->mechanism == *(const int8_t *)directory->item)
			add_file(directory, keep_str(t, s->user), s, text_scram);
}

static void fill_scram(struct shell_tree *t, struct shell_node *directory)
{
	(void)t;
	add_directory(directory, "SCRAM-SHA-256", &scram_mechanisms[0], fill_scram_users);
	add_directory(directory, "SCRAM-SHA-512", &scram_mechanisms[1], fill_scram_users);
}

static void fill_tokens(struct shell_tree *t, struct shell_node *directory)
{
	const struct image_token *token = image_token_next(t->image, NULL);

	for (; token; token = image_token_next(t->image, token))
		add_file(directory, keep_str(t, token->token_id), token, text_token);
}

/* ---- The root -------------------------------------------------------------------------------- */

static void fill_image(struct shell_tree *t, struct shell_node *directory)
{
	add_file(directory, "provenance", t->image, text_provenance);
	add_directory(directory, "features", NULL, fill_features);
	add_directory(directory, "cluster", NULL, fill_cluster);
	add_directory(directory, "topics", NULL, fill_topics);
	add_directory(directory, "configs", NULL, fill_configs);
	add_directory(directory, "clientQuotas", NULL, fill_quotas);
	add_directory(directory, "producerIds", NULL, fill_producer_ids);
	add_directory(directory, "acls", NULL, fill_acls);
	add_directory(directory, "scram", NULL, fill_scram);
	add_directory(directory, "delegationToken", NULL, fill_tokens);
}

static void fill_local(struct shell_tree *t, struct shell_node *directory)
{
	(void)t;
	add_file(directory, "version", KAFKA_VERSION, text_string);
	add_file(directory, "commitId", "unknown", text_string);
}

static void fill_root(struct shell_tree *t, struct shell_node *directory)
{
	(void)t;
	add_directory(directory, "local", NULL, fill_local);
	add_directory(directory, "image", NULL, fill_image);
}

void tree_init(struct shell_tree *t, const struct image *image)
{
	t->image = image;
	arena_init(&t->arena);
	t->root = arena_alloc(&t->arena, sizeof(*t->root));
	*t->root = (struct shell_node){.name = "", .fill = fill_root};
}

void tree_fini(struct shell_tree *t)
{
	node_free(t->root);
	arena_fini(&t->arena);
}
