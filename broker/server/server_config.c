/* Loads the node's configuration, for a start or only to validate it. */
#include "config/config_translated.h"
#include "security/authorizer.h"
#include "server/server_int.h"

int server_config_load(struct config **out, const struct server_options *options, struct err *err)
{
	struct config_load_options load = {
		.path = options->config_file,
		.overrides = options->overrides,
		.override_count = options->override_count,
	};
	size_t listener_count, dir_count;
	int rc;

	if (options->file)
		rc = config_load_from(out, &load, options->file, options->is_translated, err);
	else
		rc = config_load(out, &load, err);
	if (rc < 0)
		return rc;
	(void)config_listeners(*out, &listener_count);
	(void)config_list(*out, CONFIG_LOG_DIRS, &dir_count);
	if (listener_count > SERVER_LISTENERS_MAX)
		rc = err_set(err, E_INVALID, "listeners: %zu, %d at most", listener_count,
			     SERVER_LISTENERS_MAX);
	else if (dir_count > SERVER_DIRS_MAX)
		rc = err_set(err, E_INVALID, "log.dirs: %zu directories, %d at most", dir_count,
			     SERVER_DIRS_MAX);
	if (rc < 0)
		config_unref(*out);
	return rc;
}

static int check_listener(const struct config *config, const struct listener *l, struct err *err)
{
	const char *inter_broker = config_inter_broker_listener(config);
	struct listener_ctx ctx;
	int rc = listener_ctx_init(&ctx, config, l, err);

	if (rc == 0 && ctx.sasl && inter_broker && strcmp(l->name, inter_broker) == 0)
		rc = sasl_listener_check_login(ctx.sasl, config, l->name, err);
	listener_tls_warn_of_expiry(ctx.tls, l->name);
	listener_ctx_fini(&ctx);
	return rc;
}

/* The keys and the login with which this node connects to other controllers. */
static int check_controller_client(const struct config *config, struct err *err)
{
	size_t name_count, voter_count;
	const char *name = config_list(config, CONFIG_CONTROLLER_LISTENER_NAMES, &name_count)[0];
	enum security_protocol protocol;
	struct tls_context *tls = NULL;
	int rc = 0;

	(void)config_quorum(config, &voter_count);
	if ((config_is_controller(config) && voter_count == 1) ||
	    !config_listener_protocol(config, name, &protocol))
		return 0;
	if (security_has_sasl(protocol))
		rc = sasl_listener_check_login(NULL, config, name, err);
	if (rc == 0 && security_has_tls(protocol))
		rc = listener_tls_client(&tls, config, name, err);
	tls_context_unref(tls);
	return rc;
}

int server_config_check(const struct server_options *options, struct err *err)
{
	struct authorizer *authorizer;
	struct config *config;
	size_t count;
	int rc = server_config_load(&config, options, err);

	if (rc < 0)
		return rc;
	const struct listener *listeners = config_listeners(config, &count);

	rc = authorizer_new(&authorizer, config, err);
	authorizer_free(authorizer);
	for (size_t i = 0; i < count && rc == 0; i++)
		rc = check_listener(config, &listeners[i], err);
	if (rc == 0)
		rc = check_controller_client(config, err);
	config_unref(config);
	return rc;
}
