/* UpdateFeatures, AlterClientQuotas. */
#include "controller/controller_int.h"

#include <math.h>
#include <stdlib.h>

/* ---- UpdateFeatures -------------------------------------------------------------------------- */

enum { UPGRADE = 1, SAFE_DOWNGRADE = 2, UNSAFE_DOWNGRADE = 3 };

static struct refusal invalid_update(struct controller_op *op, struct str name, int16_t level,
				     const char *why)
{
	return REFUSED(KERR_INVALID_UPDATE_VERSION,
		       "Invalid update version %d for feature %.*s. %s", level, STR(name), why);
}

/* Why that node cannot run at the level; NULL if it can. */
static const char *range_objection(struct arena *arena, const char *role, int32_t id, int16_t min,
				   int16_t max, int16_t level)
{
	if (level >= min && level <= max)
		return NULL;
	if (max == 0)
		return arena_printf(arena, "%s %d does not support this feature.", role, id);
	if (min == max)
		return arena_printf(arena, "%s %d only supports versions %d", role, id, min);
	return arena_printf(arena, "%s %d only supports versions %d-%d", role, id, min, max);
}

static const char *node_objection(struct arena *arena, const char *role, int32_t id,
				  const struct image_feature_range *ranges, uint32_t count,
				  struct str name, int16_t level)
{
	/* Registrations of old versions give 1 for a minimum of 0. */
	if (level == 0)
		return NULL;
	for (uint32_t i = 0; i < count; i++)
		if (str_eq(ranges[i].name, name))
			return range_objection(arena, role, id, ranges[i].min, ranges[i].max,
					       level);
	return range_objection(arena, role, id, 0, 0, level);
}

/* Every node, also a fenced one, must know the level; of a voter that has not registered nobody
 * knows that. NULL if all do. */
static const char *cluster_objection(struct change *ch, struct str name, int16_t level)
{
	const struct voters_record *voters = raft_voters(ch->c->raft);
	const struct image *image = uncommitted(ch);
	const struct feature *f = feature_find(name);
	int32_t self = ch->c->options.node_id;
	const char *why =
		f ? range_objection(ch->arena, "Local controller", self, f->min, f->max, level)
		  : range_objection(ch->arena, "Local controller", self, 0, 0, level);

	for (const struct image_broker *b = image_broker_next(image, -1); b && !why;
	     b = image_broker_next(image, b->id))
		why = node_objection(ch->arena, "Broker", b->id, b->features, b->feature_count,
				     name, level);
	if (metadata_version(ch) < METADATA_3_7_IV0)
		return why;
	for (const struct image_controller *n = image_controller_next(image, -1); n && !why;
	     n = image_controller_next(image, n->id))
		if (n->id != self)
			why = node_objection(ch->arena, "Controller", n->id, n->features,
					     n->feature_count, name, level);
	for (int32_t i = 0; i < voters->voters_count && !why; i++) {
		int32_t id = voters->voters[i].voter_id;

		if (id != self && !image_controller(image, id))
			why = arena_printf(ch->arena,
					   "controller %d has not registered, and may not support "
					   "this feature",
					   id);
	}
	return why;
}

static struct refusal check_metadata_downgrade(struct controller_op *op, int16_t from, int16_t to,
					       int8_t type)
{
	for (int level = to + 1; level <= from; level++) {
		if (!metadata_version_changed(level))
			continue;
		if (type == UNSAFE_DOWNGRADE)
			return REFUSED(
				KERR_INVALID_UPDATE_VERSION,
				"Unsupported metadata.version downgrade from %d to %d. Unsafe "
				"metadata downgrade is not supported in this version.",
				from, to);
		return REFUSED(
			KERR_INVALID_UPDATE_VERSION,
			"Unsupported metadata.version downgrade from %d to %d. Refusing to perform "
			"the requested downgrade because it might delete metadata information.",
			from, to);
	}
	return ACCEPTED;
}

/* What metadata.version will be when all that is asked for is done: other features may need it. */
static int next_metadata_version(const struct change *ch, const struct update_features_request *r)
{
	int version = metadata_version(ch);

	for (int32_t i = 0; i < r->feature_updates_count; i++)
		if (str_is(r->feature_updates[i].feature, METADATA_VERSION_FEATURE))
			version = r->feature_updates[i].max_version_level;
	return version;
}

static struct refusal check_feature(struct change *ch, struct controller_op *op,
				    const struct update_features_request_feature_update_key *u,
				    int next_version)
{
	const struct feature *f = feature_find(u->feature);
	bool is_kraft = str_is(u->feature, KRAFT_VERSION_FEATURE);
	int16_t now = image_feature_level(uncommitted(ch), u->feature), to = u->max_version_level;
	int8_t type = u->upgrade_type;
	struct err err = {0};
	const char *why;

	if (op->version == 0)
		type = u->allow_downgrade ? SAFE_DOWNGRADE : UPGRADE;
	if (is_kraft)
		now = raft_kraft_version(ch->c->raft);
	if (type < UPGRADE || type > UNSAFE_DOWNGRADE)
		why = "The controller does not support the given upgrade type.";
	else if (to < 0)
		why = "A feature version cannot be less than 0.";
	else
		why = cluster_objection(ch, u->feature, to);
	if (why)
		return invalid_update(op, u->feature, to, why);
	if (to < now && type == UPGRADE)
		return invalid_update(op, u->feature, to,
				      "Can't downgrade the version of this feature without setting "
				      "the upgrade type to either safe or unsafe downgrade.");
	if (to > now && type != UPGRADE)
		return invalid_update(op, u->feature, to, "Can't downgrade to a newer version.");
	if (!f)
		return invalid_update(op, u->feature, to,
				      op_text(op, "Feature %.*s not found.", STR(u->feature)).data);
	if (str_is(u->feature, METADATA_VERSION_FEATURE))
		return check_metadata_downgrade(op, now, to, type);
	if (is_kraft && to < now)
		return invalid_update(op, u->feature, to,
				      "Can't downgrade the version of this feature.");
	if ((is_kraft ? raft_upgrade(ch->c->raft, to, true, &err)
		      : feature_check_depends(f, to, next_version, &err)) < 0)
		return invalid_update(op, u->feature, to, err.text);
	return ACCEPTED;
}

static void remove_broker_min_isr(struct change *ch)
{
	const struct image_config *c = image_config_next(uncommitted(ch), NULL);

	while (c) {
		struct config_record r;
		bool is_broker = c->type == CONFIG_RESOURCE_BROKER && c->name.len;
		struct str name = str_dup(ch->arena, c->name);
		const struct image_config *next = image_config_next(uncommitted(ch), c);

		WIRE_INIT(config_record, &r);
		r.resource_type = CONFIG_RESOURCE_BROKER;
		r.resource_name = name;
		r.name = STR_LIT("min.insync.replicas");
		r.value = STR_NULL;
		if (is_broker && image_config_value(c, r.name).data)
			change_add(ch, &config_record_desc, 0, &r);
		c = next;
	}
}

/* With ELR on, every topic's least ISR is the topic's or the cluster's. */
static void enable_elr(struct change *ch)
{
	const struct image_config *cluster =
		image_config(uncommitted(ch), CONFIG_RESOURCE_BROKER, STR_LIT(""));
	struct config_record r;

	remove_broker_min_isr(ch);
	if (image_config_value(cluster, STR_LIT("min.insync.replicas")).data)
		return;
	WIRE_INIT(config_record, &r);
	r.resource_type = CONFIG_RESOURCE_BROKER;
	r.resource_name = STR_LIT("");
	r.name = STR_LIT("min.insync.replicas");
	r.value = str_of(arena_printf(ch->arena, "%d",
				      config_i32(ch->c->config, CONFIG_MIN_INSYNC_REPLICAS)));
	change_add(ch, &config_record_desc, 0, &r);
}

/* The level of kraft.version is the quorum's own. The record behind it makes the answer wait until
 * the quorum has agreed. */
static struct refusal upgrade_quorum(struct change *ch, struct controller_op *op, int16_t level)
{
	struct no_op_record r;
	struct err err = {0};

	if (level == raft_kraft_version(ch->c->raft))
		return ACCEPTED;
	if (raft_upgrade(ch->c->raft, level, false, &err) < 0)
		return invalid_update(op, STR_LIT(KRAFT_VERSION_FEATURE), level, err.text);
	WIRE_INIT(no_op_record, &r);
	change_add(ch, &no_op_record_desc, 0, &r);
	return ACCEPTED;
}

static void write_feature(struct change *ch, struct str name, int16_t level)
{
	int16_t now = image_feature_level(uncommitted(ch), name);
	bool is_elr = str_is(name, ELR_VERSION_FEATURE);
	struct feature_level_record record;

	if (level == now)
		return;
	if (is_elr && now == 0)
		enable_elr(ch);
	WIRE_INIT(feature_level_record, &record);
	record.name = name;
	record.feature_level = level;
	change_add(ch, &feature_level_record_desc, 0, &record);
	/* what is said of eligible replicas holds only while the feature keeps watch */
	if (is_elr)
		partitions_clear_elr(ch, STR_LIT(""));
}

void update_features_run(struct change *ch, struct controller_op *op)
{
	const struct update_features_request *r = op->request;
	struct update_features_response *response = op->response;
	int next_version = next_metadata_version(ch, r);
	struct refusal refusal = ACCEPTED;
	int16_t quorum_level = -1;

	for (int32_t i = 0; i < r->feature_updates_count && !refusal.error; i++)
		refusal = check_feature(ch, op, &r->feature_updates[i], next_version);
	/* metadata.version first: the others' records may need the new one */
	if (!refusal.error)
		write_feature(ch, STR_LIT(METADATA_VERSION_FEATURE), (int16_t)next_version);
	for (int32_t i = 0; i < r->feature_updates_count && !refusal.error; i++) {
		const struct update_features_request_feature_update_key *u = &r->feature_updates[i];

		if (str_is(u->feature, KRAFT_VERSION_FEATURE))
			quorum_level = u->max_version_level;
		else if (!str_is(u->feature, METADATA_VERSION_FEATURE))
			write_feature(ch, u->feature, u->max_version_level);
	}
	if (quorum_level >= 0 && !refusal.error && !r->validate_only)
		refusal = upgrade_quorum(ch, op, quorum_level);
	ch->is_discarded = r->validate_only || refusal.error;
	op->error = refusal.error;
	if (refusal.error)
		refusal.text = op_text(op,
				       "The update failed for all features since the following "
				       "feature had an error: %.*s",
				       STR(refusal.text));
	fail_whole(op, refusal.error, refusal.text);
	response->results = WIRE_ARRAY(op->arena, update_features_response_updatable_feature_result,
				       r->feature_updates_count);
	response->results_count = refusal.error ? 0 : r->feature_updates_count;
	for (int32_t i = 0; i < response->results_count; i++) {
		response->results[i].feature = r->feature_updates[i].feature;
		response->results[i].error_message = STR_LIT("NONE");
	}
}

/* ---- AlterClientQuotas ----------------------------------------------------------------------- */

#define QUOTA_USER 1u
#define QUOTA_IP 2u
static const struct {
	const char *name;
	unsigned entities;
	const char *integral; /* Kafka's type of it; NULL: it may have a fraction */
	double max;
} quota_keys[] = {
	{"producer_byte_rate", QUOTA_USER, "a LONG", 9223372036854775807.0},
	{"consumer_byte_rate", QUOTA_USER, "a LONG", 9223372036854775807.0},
	{"request_percentage", QUOTA_USER, NULL, 0},
	{"controller_mutation_rate", QUOTA_USER, NULL, 0},
	{"connection_creation_rate", QUOTA_IP, "an INT", INT32_MAX},
};

/* The place of the key among those that such an entity may have; -1: it is none. */
static int quota_key_of(struct str key, unsigned kinds)
{
	for (size_t i = 0; i < ARRAY_LEN(quota_keys); i++)
		if (str_is(key, quota_keys[i].name) && quota_keys[i].entities == kinds)
			return (int)i;
	return -1;
}

static struct refusal check_entity(struct controller_op *op,
				   const struct alter_client_quotas_request_entry_data *e,
				   unsigned *kinds)
{
	*kinds = 0;
	if (e->entity_count == 0)
		return REFUSED(KERR_INVALID_REQUEST, "Invalid empty client quota entity");
	for (int32_t i = 0; i < e->entity_count; i++) {
		struct str type = e->entity[i].entity_type;

		for (int32_t j = 0; j < i; j++)
			if (str_eq(type, e->entity[j].entity_type))
				return REFUSED(
					KERR_INVALID_REQUEST,
					"Invalid client quota entity, duplicate entity entry %.*s",
					STR(type));
		if (str_is(type, "user") || str_is(type, "client-id"))
			*kinds |= QUOTA_USER;
		else if (str_is(type, "ip"))
			*kinds |= QUOTA_IP;
		else
			return REFUSED(KERR_INVALID_REQUEST,
				       "Unhandled client quota entity type: %.*s", STR(type));
		if (!str_is_null(e->entity[i].entity_name) && e->entity[i].entity_name.len == 0)
			return REFUSED(KERR_INVALID_REQUEST, "Empty %.*s not supported", STR(type));
	}
	if (*kinds == (QUOTA_USER | QUOTA_IP))
		return REFUSED(
			KERR_INVALID_REQUEST,
			"Invalid quota entity combination, IP entity shouldnot be combined with "
			"User or ClientId");
	return ACCEPTED;
}

static struct refusal check_quota(struct controller_op *op, int key,
				  const struct alter_client_quotas_request_op_data *q)
{
	if (q->remove)
		return ACCEPTED;
	if (key < 0)
		return REFUSED(KERR_INVALID_REQUEST, "Invalid configuration key %.*s", STR(q->key));
	if (!isfinite(q->value))
		return REFUSED(KERR_INVALID_REQUEST, "Quota %.*s must be a finite number",
			       STR(q->key));
	if (q->value <= 0)
		return REFUSED(KERR_INVALID_REQUEST, "Quota %.*s must be greater than 0",
			       STR(q->key));
	if (!quota_keys[key].integral)
		return ACCEPTED;
	if (q->value > quota_keys[key].max)
		return REFUSED(KERR_INVALID_REQUEST, "Proposed value for %.*s is too large for %s.",
			       STR(q->key), quota_keys[key].integral);
	if (fmod(q->value, 1) > 1e-6)
		return REFUSED(KERR_INVALID_REQUEST, "%.*s cannot be a fractional value.",
			       STR(q->key));
	return ACCEPTED;
}

static struct refusal alter_quota(struct change *ch, struct controller_op *op,
				  const struct alter_client_quotas_request_entry_data *e)
{
	struct client_quota_record r;
	unsigned kinds, named = 0;
	struct refusal refusal = check_entity(op, e, &kinds);

	for (int32_t i = 0; i < e->ops_count && !refusal.error; i++) {
		int key = quota_key_of(e->ops[i].key, kinds);

		refusal = check_quota(op, key, &e->ops[i]);
		if (!refusal.error && key >= 0 && (named & 1u << key))
			refusal = REFUSED(KERR_INVALID_REQUEST,
					  "Duplicate quota key %.*s not updating quota for this "
					  "entity",
					  STR(e->ops[i].key));
		if (key >= 0)
			named |= 1u << key;
	}
	if (refusal.error)
		return refusal;
	WIRE_INIT(client_quota_record, &r);
	r.entity = WIRE_ARRAY(op->arena, client_quota_record_entity_data, e->entity_count);
	r.entity_count = e->entity_count;
	for (int32_t i = 0; i < e->entity_count; i++) {
		r.entity[i].entity_type = e->entity[i].entity_type;
		r.entity[i].entity_name = e->entity[i].entity_name;
	}
	for (int32_t i = 0; i < e->ops_count; i++) {
		if (quota_key_of(e->ops[i].key, kinds) < 0)
			continue; /* to be removed, and never there */
		r.key = e->ops[i].key;
		r.value = e->ops[i].remove ? 0 : e->ops[i].value;
		r.remove = e->ops[i].remove;
		change_add(ch, &client_quota_record_desc, 0, &r);
	}
	return ACCEPTED;
}

/* The most parts that a valid entity has: a user and a client id. */
#define ENTITY_PARTS_MAX 2

/* Equal for equal entities whose parts are sorted. */
static struct str entity_key(struct arena *arena,
			     const struct alter_client_quotas_response_entry_data *e)
{
	struct out out;
	struct str key;

	out_init(&out, SIZE_MAX);
	out_printf(&out, "%d", e->entity_count);
	for (int32_t i = 0; i < e->entity_count; i++) {
		struct str type = e->entity[i].entity_type, name = e->entity[i].entity_name;

		out_printf(&out, " %zu %zd ", type.len, str_is_null(name) ? -1 : (ssize_t)name.len);
		out_bytes(&out, type.data, type.len);
		out_bytes(&out, name.data, name.len);
	}
	key = str_dup(arena, (struct str){(const char *)out.data, out.len});
	out_fini(&out);
	return key;
}

static struct refusal duplicate_entity(struct controller_op *op,
				       const struct alter_client_quotas_response_entry_data *e)
{
	const char *parts = "";

	for (int32_t i = 0; i < MIN(e->entity_count, ENTITY_PARTS_MAX); i++) {
		struct str name = e->entity[i].entity_name;

		name = str_is_null(name) ? STR_LIT("null") : name;
		parts = arena_printf(op->arena, "%s%s%.*s=%.*s", parts, i ? ", " : "",
				     STR(e->entity[i].entity_type), STR(name));
	}
	return REFUSED(KERR_INVALID_REQUEST,
		       "Ignoring duplicate entity ClientQuotaEntity(entries={%s})", parts);
}

/* As in Apache Kafka, the first entry of an entity is applied; a further one is not, and turns the
 * entity's one result into an error. */
void alter_client_quotas_run(struct change *ch, struct controller_op *op)
{
	const struct alter_client_quotas_request *r = op->request;
	struct alter_client_quotas_response *response = op->response;
	struct map entities;

	fail_each(op, KERR_NONE, STR_NULL); /* makes the results */
	response->entries_count = 0;
	map_init(&entities);
	for (int32_t i = 0; i < r->entries_count; i++) {
		struct alter_client_quotas_response_entry_data *result = &response->entries[i];
		struct refusal refusal;
		struct named *entity;
		struct str key;

		if (result->entity_count) /* client-id, then user, as descriptions have it */
			qsort(result->entity, (size_t)result->entity_count, sizeof(*result->entity),
			      str_order);
		key = entity_key(ch->arena, result);
		entity = named_count(&entities, ch->arena, key.data, key.len);
		if (entity->count == 1) {
			response->entries[response->entries_count] = *result;
			entity->state = &response->entries[response->entries_count++];
			refusal = alter_quota(ch, op, &r->entries[i]);
		} else {
			refusal = duplicate_entity(op, result);
		}
		result = entity->state;
		result->error_code = (int16_t)refusal.error;
		result->error_message = refusal.text;
	}
	map_fini(&entities);
	ch->is_discarded = r->validate_only;
}
