#include "cmd/cli/connection/connect_zookeeper.h"

#include "base/java_string.h"
#include "base/text_list.h"
#include "client/intercept.h"
#include "wire/header.h"
#include "zookeeper/tools.h"

#include <strings.h>

#define WAIT_MS_DEFAULT 10000

struct lookup {
	struct client_config *config;
	enum zookeeper_route route;
	bool has_controller;
};

static bool endpoint_fits(const struct image_endpoint *e, const struct client_config *config)
{
	static const char *const names[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
	size_t protocol = (size_t)e->security_protocol;

	return protocol < ARRAY_LEN(names) &&
	       strcasecmp(names[protocol], client_config_str(config, CC_SECURITY_PROTOCOL)) == 0;
}

/* A tool that logs in to the brokers gets their answers, with its own ACLs. */
static bool uses_controller(enum zookeeper_route route, const struct client_config *config)
{
	return route != ZOOKEEPER_TO_BROKERS &&
	       strcasecmp(client_config_str(config, CC_SECURITY_PROTOCOL), "PLAINTEXT") == 0;
}

static int lookup_servers(struct zookeeper_session *z, void *ctx, struct err *err)
{
	struct lookup *l = ctx;
	struct text_list servers = text_list_of(&z->arena, ",");
	const char *protocol = client_config_str(l->config, CC_SECURITY_PROTOCOL);
	char text[HOST_PORT_TEXT_MAX];
	enum zookeeper_route route = l->route;
	bool has_broker = false;
	int rc = zookeeper_check_chroot(z, err);

	if (rc < 0)
		return rc;
	l->has_controller = true;
	for (const struct image_broker *b = image_broker_next(z->image, -1); b;
	     b = image_broker_next(z->image, b->id)) {
		has_broker |= !b->fenced;
		for (uint32_t i = 0; i < b->endpoint_count && !b->fenced; i++) {
			const struct image_endpoint *e = &b->endpoints[i];
			struct host_port address = {str_dup(&z->arena, e->host).data, e->port};

			if (endpoint_fits(e, l->config))
				text_list_add(&servers, "%s", host_port_format(address, text));
		}
	}
	if (!has_broker && route != ZOOKEEPER_TO_CONTROLLER)
		return err_set(err, E_UNREACHABLE, "no broker is running");
	if (servers.count == 0 && uses_controller(route, l->config))
		text_list_add(&servers, "%s", host_port_format(z->address, text));
	if (servers.count == 0)
		return err_set(err, E_INVALID,
			       "no broker has a %s listener (pass a client config file with the "
			       "brokers' security.protocol and credentials)",
			       protocol);
	return client_config_set(l->config, "bootstrap.servers", servers.text, err);
}

int connect_zookeeper(const struct cluster_args *args, int64_t timeout_ms,
		      struct client_config *config, struct err *err)
{
	struct lookup l = {.config = config, .route = args->zookeeper_route};
	struct err why = {0};
	int rc = zookeeper_run(args->zookeeper, timeout_ms > 0 ? timeout_ms : WAIT_MS_DEFAULT,
			       lookup_servers, &l, &why);

	if (rc == E_UNREACHABLE && !l.has_controller)
		return err_set(err, rc,
			       "--zookeeper: %s (run zookeeper-server-start, or use "
			       "--bootstrap-server " BOOTSTRAP_DEFAULT ")",
			       err_message(&why));
	return rc < 0 ? err_set(err, rc, "--zookeeper: %s", err_message(&why)) : 0;
}

int connect_zookeeper_check_tls(const char *path, struct err *err)
{
	struct props file;

	if (!path)
		return 0;
	props_init(&file);

	int rc = props_read(&file, path, err);
	const char *value = props_get(&file, "zookeeper.ssl.client.enable");

	if (rc == 0 && value &&
	    strcasecmp(str_dup(&file.arena, java_trim(str_of(value))).data, "false") != 0)
		rc = err_set(err, E_INVALID,
			     "%s: zookeeper.ssl.client.enable is not supported: the controller "
			     "that stands in for ZooKeeper has no TLS (use its clientPort without "
			     "--zk-tls-config-file)",
			     path);
	props_fini(&file);
	return rc;
}

/* ---- The interceptor ------------------------------------------------------------------------ */

struct intercepted {
	const struct call *call;
	struct out *frame;
};

static int64_t intercept_timeout_ms(struct client *client)
{
	return client_config_int(client_config_of(client), CC_DEFAULT_API_TIMEOUT_MS);
}

static int intercept_attempt(struct zookeeper_session *z, void *ctx, struct err *err)
{
	const struct intercepted *r = ctx;
	const struct call *call = r->call;
	void *response;

	z->probe.timeout_ms = intercept_timeout_ms(call->client);

	int rc = zookeeper_serve_tool(z, call->api_key, call->version, call->request, &response,
				      err);

	if (rc < 0 || !response)
		return rc;
	return response_encode(api_by_key(call->api_key), call->version, 0, response, r->frame,
			       NULL, err);
}

/* Each call has a session of its own, and so finds the current leader and metadata. */
static int intercept_call(const void *connect, const struct call *call, struct out *frame,
			  struct err *err)
{
	return zookeeper_run(connect, intercept_timeout_ms(call->client), intercept_attempt,
			     &(struct intercepted){call, frame}, err);
}

/* A protected profile may name any listener of any node. */
static void intercept_add_aliases(struct zookeeper_session *z, struct client *client)
{
	for (const struct image_broker *b = image_broker_next(z->image, -1); b;
	     b = image_broker_next(z->image, b->id)) {
		for (uint32_t i = 0; i < b->endpoint_count; i++) {
			const char *host = str_dup(&z->arena, b->endpoints[i].host).data;

			client_add_alias(client, (struct host_port){host, b->endpoints[i].port});
		}
	}
	for (int32_t i = 0; i < z->voter_count; i++)
		client_add_alias(client, z->voters[i].address);
	if (z->advertised.host)
		client_add_alias(client, z->advertised);
}

struct intercept_setup {
	const struct cluster_args *args;
	struct client *client;
};

static int intercept_install(struct zookeeper_session *z, void *ctx, struct err *err UNUSED)
{
	const struct intercept_setup *s = ctx;

	intercept_add_aliases(z, s->client);
	if (s->args->zookeeper_route != ZOOKEEPER_TO_CONTROLLER_IF_SECURED ||
	    !zookeeper_has_open_brokers(z))
		client_set_interceptor(s->client, intercept_call, s->args->zookeeper);
	return 0;
}

int connect_zookeeper_intercept(const struct cluster_args *args, struct client *client,
				struct err *err)
{
	if (!uses_controller(args->zookeeper_route, client_config_of(client)))
		return 0;
	return zookeeper_run(args->zookeeper, intercept_timeout_ms(client), intercept_install,
			     &(struct intercept_setup){args, client}, err);
}
