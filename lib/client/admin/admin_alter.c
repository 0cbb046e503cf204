#include "client/admin/admin_alter.h"

/* Makes room for one more item. The capacity is the count, rounded up to a power of two. */
static void *admin_alter_grow(struct arena *arena, void *items, size_t count, size_t size)
{
	if (count == 0)
		return arena_array(arena, 1, size);
	if (count & (count - 1))
		return items;
	return memcpy(arena_array(arena, 2 * count, size), items, count * size);
}

struct admin_alter *admin_alter_new(struct arena *arena, bool validates_only)
{
	struct admin_alter *alter = arena_zalloc(arena, sizeof(*alter));

	alter->arena = arena;
	alter->request.validate_only = validates_only;
	return alter;
}

void admin_alter_resource(struct admin_alter *alter, enum config_resource type, struct str name)
{
	struct incremental_alter_configs_request *r = &alter->request;

	r->resources = admin_alter_grow(alter->arena, r->resources, (size_t)r->resources_count,
					sizeof(*r->resources));
	r->resources[r->resources_count].resource_type = (int8_t)type;
	r->resources[r->resources_count++].resource_name = name;
}

void admin_alter_change(struct admin_alter *alter, enum config_op op, struct str name,
			struct str value)
{
	assert(alter->request.resources_count > 0);

	struct incremental_alter_configs_request_alter_configs_resource *r =
		&alter->request.resources[alter->request.resources_count - 1];

	r->configs = admin_alter_grow(alter->arena, r->configs, (size_t)r->configs_count,
				      sizeof(*r->configs));
	r->configs[r->configs_count++] =
		(struct incremental_alter_configs_request_alterable_config){
			.name = name, .config_operation = (int8_t)op, .value = value};
}

struct call admin_alter_call(const struct admin_alter *alter, struct target target)
{
	return (struct call){.target = target,
			     .api_key = API_INCREMENTAL_ALTER_CONFIGS,
			     .request = &alter->request};
}

int admin_alter_send(const struct admin_alter *alter, struct client *c, struct target target,
		     struct incremental_alter_configs_response **out, struct err *err)
{
	return client_call(c, target, API_INCREMENTAL_ALTER_CONFIGS, &alter->request, alter->arena,
			   (void **)out, NULL, err);
}
