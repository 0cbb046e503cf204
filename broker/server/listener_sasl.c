/* Dynamic SASL configs. As in Apache Kafka, none of them changes a running listener. The two
 * broker-wide ones below apply from the next start; those with a listener prefix never do.
 * Source: core/.../DynamicBrokerConfig.scala (readDynamicBrokerConfigsFromSnapshot) */
#include "server/server_int.h"

#include "base/mem.h"
#include "base/openssl.h"
#include "base/say.h"

#define SAY_PLACE "broker/listener"

#define OAUTH_MODULE "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"

static const struct {
	enum config_key key;
	const char *name;
} start_configs[] = {
	{CONFIG_SASL_ENABLED_MECHANISMS, "sasl.enabled.mechanisms"},
	{CONFIG_SASL_KERBEROS_PRINCIPAL_TO_LOCAL_RULES, "sasl.kerberos.principal.to.local.rules"},
};

struct sasl_load {
	struct env_work work;
	struct server *server;
	struct config *config;
	struct sasl_listener *loaded[SERVER_LISTENERS_MAX]; /* NULL: failed, or not reloaded */
};

static bool is_reloaded(const struct listener_ctx *listener)
{
	return listener->sasl && !listener->is_controller;
}

/* Unconfigured, OAUTHBEARER accepts any unsigned token. Apache Kafka requires its login module; in
 * a JAAS file, the line of another mechanism stands in for a missing one. */
static int check_added(const struct sasl_listener *old, const struct sasl_listener *next,
		       struct err *err)
{
	const struct sasl_mechanism *m = sasl_listener_mechanism(next, STR_LIT("OAUTHBEARER"));

	if (!m || sasl_listener_mechanism(old, str_of(m->name)) ||
	    (m->jaas.module && strcmp(m->jaas.module, OAUTH_MODULE) == 0))
		return 0;
	return err_set(err, E_INVALID, "OAUTHBEARER has no JAAS line with " OAUTH_MODULE);
}

static void load_run(struct env_work *work)
{
	struct sasl_load *load = CONTAINER_OF(work, struct sasl_load, work);

	for (unsigned i = 0; i < load->server->listener_count; i++) {
		const struct listener_ctx *listener = &load->server->listeners[i];
		struct sasl_listener *next = NULL;
		struct err err = {0};

		if (!is_reloaded(listener))
			continue;
		if (sasl_listener_new(&next, load->config, listener->name, &err) == 0 &&
		    check_added(listener->sasl, next, &err) == 0) {
			load->loaded[i] = next;
			continue;
		}
		say_error("listener %s applies only the removals of its dynamic SASL configs: %s",
			  listener->name, err_message(&err));
		sasl_listener_free(next);
	}
	if (openssl_load(NULL) == 0)
		OPENSSL_thread_stop();
}

static void load_done(struct env_work *work)
{
	struct sasl_load *load = CONTAINER_OF(work, struct sasl_load, work);
	struct server *server = load->server;

	assert(!server->is_open);
	for (unsigned i = 0; i < server->listener_count; i++) {
		struct listener_ctx *listener = &server->listeners[i];

		if (load->loaded[i]) {
			sasl_listener_free(listener->sasl);
			listener->sasl = load->loaded[i];
		} else if (is_reloaded(listener)) {
			sasl_listener_restrict(listener->sasl, load->config, listener->name);
		}
	}
	config_unref(load->config);
	free(load);
	server->sasl_load = SASL_LOAD_DONE;
	images_open_doors(server);
}

bool listener_sasl_load(struct server *server)
{
	struct server_shard *s = &server->shards[0];
	struct config_entry entries[ARRAY_LEN(start_configs)];
	struct sasl_load *load;
	size_t count = 0;

	if (server->sasl_load != SASL_LOAD_DUE)
		return server->sasl_load == SASL_LOAD_DONE;
	for (size_t i = 0; i < ARRAY_LEN(start_configs); i++)
		if (config_source_of(s->shard.config, start_configs[i].key) ==
		    CONFIG_SOURCE_DYNAMIC_BROKER)
			entries[count++] = (struct config_entry){
				str_of(start_configs[i].name),
				str_of(config_str(s->shard.config, start_configs[i].key))};
	server->sasl_load = count ? SASL_LOAD_RUNNING : SASL_LOAD_DONE;
	if (count == 0)
		return true;
	load = xcalloc(1, sizeof(*load));
	load->work = (struct env_work){.run = load_run, .done = load_done};
	load->server = server;
	load->config = config_with_dynamic(server->config, entries, count, NULL, 0);
	s->env.ops->work(&s->env, &load->work);
	return false;
}
