#include "config_exposure.h"

#include "base/providers.h"
#include "config_int.h"

bool config_conceals_errors(const struct config *c, const struct config_entry *changed,
			    size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (providers_has_variable(changed[i].value))
			return true;
	return c->layers[CONFIG_LAYER_BROKER].concealed.count > 0 ||
	       c->layers[CONFIG_LAYER_CLUSTER].concealed.count > 0;
}

bool config_find_invalid_variable(const struct config *c, const struct config_entry *changed,
				  size_t count, bool cluster_default, struct err *err)
{
	for (const struct config_entry *e = changed; e < changed + count; e++)
		if (providers_has_variable(e->value) &&
		    config_def_find(CONFIG_RESOURCE_BROKER, e->name) &&
		    config_check_change(c, e, 1, cluster_default, NULL, &(struct err){0}) < 0 &&
		    config_check(CONFIG_RESOURCE_BROKER, e->name, e->value, err) < 0)
			return true;
	return false;
}

bool config_listener_needs_login(const struct config *c, const struct listener *l)
{
	const char *auth = config_listener_text(c, l->name, "ssl.client.auth");

	return security_has_sasl(l->protocol) ||
	       (l->protocol == SECURITY_SSL && auth && strcmp(auth, "required") == 0);
}

/* The clients of a broker are those of its broker listeners. */
static bool config_is_secured(const struct config *c)
{
	size_t count;
	const struct listener *listeners = config_listeners(c, &count);

	for (size_t i = 0; i < count; i++) {
		bool has_clients = !listeners[i].is_controller || !config_is_broker(c);

		if (has_clients && !config_listener_needs_login(c, &listeners[i]))
			return false;
	}
	return true;
}

bool config_is_private(const struct config *c)
{
	return !c->has_file && config_is_broker(c) && config_is_secured(c);
}

mode_t config_umask(const struct config *c)
{
	if (config_is_private(c))
		return S_IRWXG | S_IRWXO;
	return config_is_secured(c) ? S_IRWXO : 0;
}

bool config_listener_is_closed(const struct config *c, const struct listener *l)
{
	return l->is_controller && c->has_implicit_controller && config_is_private(c) &&
	       !config_listener_needs_login(c, l);
}
