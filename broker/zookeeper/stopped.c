/* The configuration of a stopped node, for the commands that recover its metadata. */
#include "zookeeper/zookeeper_int.h"

/* A generated broker id is only in meta.properties. */
static int load_broker(struct config **out, struct props *file, const char *path, struct err *err)
{
	struct props meta;
	int rc = zookeeper_translate_broker(file, path, err);

	if (rc == 0)
		rc = settings_load(out, file, path, err);
	if (rc < 0 || props_get(file, "broker.id"))
		return rc;
	const char *meta_path =
		arena_printf(&file->arena, "%s/meta.properties", config_metadata_log_dir(*out));

	config_unref(*out);
	props_init(&meta);
	if (props_read(&meta, meta_path, NULL) == 0 && props_get(&meta, "node.id"))
		props_set(file, "node.id", props_get(&meta, "node.id"));
	props_fini(&meta);
	return settings_load(out, file, path, err);
}

int zookeeper_load_stopped(struct config **out, struct props *file, const char *path,
			   struct err *err)
{
	if (zookeeper_configures(file))
		return load_broker(out, file, path, err);
	if (props_get(file, "dataDir") && !props_get(file, "process.roles"))
		return ensemble_load_config(out, path, err);
	return config_load_from(out, &(struct config_load_options){.path = path}, file, false, err);
}
