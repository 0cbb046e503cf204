#include "cmd/cli/connection/tiered_store.h"

#include "base/providers.h"

#include <string.h>

#define URL_CONFIG "kavka.remote.storage.url"
#define CLASS_CONFIG "remote.log.storage.manager.class.name"
#define PREFIX_CONFIG "remote.log.storage.manager.impl.prefix"

static const char *config_setting(const void *ctx, const char *name)
{
	return props_get(ctx, name);
}

/* Only the store's settings: the files that others name may be unreadable for this user. */
static int config_resolve(struct props *config, struct err *err)
{
	const char *prefix = props_get(config, PREFIX_CONFIG);
	int rc = 0;

	if (!prefix)
		prefix = "rsm.config.";
	for (size_t i = 0; i < config->count && rc == 0; i++) {
		struct prop *p = &config->items[i];

		if (strncmp(p->key, prefix, strlen(prefix)) == 0 || strcmp(p->key, URL_CONFIG) == 0)
			rc = providers_resolve_trusted(&config->arena, p->value, config_setting,
						       config, &p->value, err);
	}
	return rc;
}

static int config_read(struct props *config, const char *path, struct tiered_options *options,
		       struct err *err)
{
	int rc = props_read(config, path, err);

	if (rc == 0)
		rc = config_resolve(config, err);
	if (rc < 0)
		return rc;
	options->settings = config;
	options->settings_prefix = props_get(config, PREFIX_CONFIG);
	if (!options->url)
		options->url = props_get(config, URL_CONFIG);
	if (!options->url && !props_get(config, CLASS_CONFIG))
		return err_set(err, E_INVALID, "%s has no " URL_CONFIG, path);
	return 0;
}

int tiered_store_from(struct tiered_store **out, const char *url, const char *config_path,
		      struct err *err)
{
	struct tiered_options options = {.url = url};
	struct props config;

	props_init(&config);

	int rc = config_path ? config_read(&config, config_path, &options, err) : 0;

	if (rc == 0)
		rc = tiered_store_open(out, &options, err);
	props_fini(&config);
	return rc;
}
