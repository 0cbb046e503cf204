/* The console's clients, and its choice of topic and group. */
#include "cmd/cli/connection/protect.h"
#include "cmd/cli/connection/settings.h"
#include "cmd/console/console_int.h"

#include "base/near.h"
#include "client/admin/admin.h"
#include "client/admin/topics.h"
#include "client/guard/guard.h"

#include <string.h>

/* Not a valid topic name. */
#define HISTORY_WITHOUT_TOPIC "@none"

int session_start(struct console *c, struct err *err)
{
	struct client_config *config = connect_snapshot(&c->args->cluster, &c->settings, err);
	int rc = config ? connect_open(&c->admin, config, "console", err) : err->code;

	if (rc == 0 && c->settings.failed)
		rc = err_set(err, E_TOO_LARGE, "the settings are too large for a config file");
	if (rc == 0)
		rc = client_refresh_wait(c->admin.client, err);
	if (rc < 0)
		return rc;

	const char *servers = client_config_str(config, CC_BOOTSTRAP_SERVERS);

	if (!servers)
		return err_set(err, E_INVALID, "bootstrap.servers is required");
	c->cluster_name = connect_profile_name(&c->args->cluster, &c->run->arena);
	if (!c->cluster_name)
		c->cluster_name = arena_strndup(&c->run->arena, servers, strcspn(servers, ","));
	/* A refusal must not end the process. The only loss that protect=confirm would ask about is
	 * a group's commit, so session_use_group() asks instead. */
	c->is_protected = guard_is_active(c->admin.client);
	protect_serve();
	return 0;
}

/* The settings may be an application's, whose group must not be joined, nor its producer fenced.
 * Unknown keys were reported when the session was opened. */
static int session_load_settings(struct console *c, struct client_config *config, struct err *err)
{
	const struct settings *s = settings_of(&c->args->cluster);
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < s->count; i++) {
		const char *key = s->items[i].key, *value;

		if (client_config_find(key) < 0 ||
		    word_in("group.id group.instance.id transactional.id", key, strlen(key)))
			continue;
		rc = settings_expand(s, &s->items[i], &c->scratch, &value, err);
		if (rc == 0)
			rc = client_config_set(config, key, value, err);
	}
	return rc;
}

int session_connect(struct console *c, enum client_role role, const char *const *pairs,
		    struct connection *out, struct err *err)
{
	const struct client_options options = {
		.loop = client_loop(c->admin.client), .name = "console", .unreachable_ms = -1};
	struct client_config *config = client_config_new(role);
	int rc = client_config_set(config, "isolation.level", "read_committed", err);

	client_config_trust(config);
	/* By default, the records of an added partition would be missing for five minutes. */
	if (rc == 0)
		rc = client_config_set(config, "metadata.max.age.ms", "5000", err);
	if (rc == 0)
		rc = session_load_settings(c, config, err);
	for (; rc == 0 && *pairs; pairs++)
		rc = client_config_set_pair(config, *pairs, err);
	if (rc == 0)
		rc = client_new(&out->client, config, &options, err);
	if (rc == 0)
		out->config = config;
	else
		client_config_free(config);
	return rc;
}

void session_disconnect(struct console *c, struct connection *connection)
{
	struct connection closing = *connection;

	/* Closing runs the loop, where a signal must not find the client. */
	*connection = (struct connection){0};
	c->signals.other_client = NULL;
	connect_close(&closing);
}

/* ---- Topic and group ---------------------------------------------------------------------- */

static int session_create_topic(struct console *c, const char *topic, struct err *err)
{
	const struct create_topics_request_creatable_topic request = {
		.name = str_of(topic), .num_partitions = -1, .replication_factor = -1};
	struct metadata_response *all;
	struct near near;
	int rc = admin_metadata(c->admin.client, NULL, 0, &c->scratch, &all, err);

	if (rc < 0)
		return rc;
	near_init(&near, topic);
	for (int32_t i = 0; i < all->topics_count; i++)
		near_offer(&near, str_dup(&c->scratch, all->topics[i].name).data);
	if (near.best)
		console_say(c, TONE_YELLOW, "Topic %s does not exist; did you mean %s?", topic,
			    near.best);
	else
		console_say(c, TONE_YELLOW, "Topic %s does not exist.", topic);
	rc = guard_announce(c->admin.client, "create a topic", false, err);
	if (rc == 0)
		rc = console_confirm(c, arena_printf(&c->scratch, "Create %s?", topic), err);
	if (rc == 0)
		rc = client_ensure_topic(c->admin.client, &request, err);
	if (rc == 0)
		console_say(c, TONE_GREEN, "created topic %s", topic);
	return rc;
}

/* 1 if the topic was created, 0 if it existed, or an error. */
static int session_find_topic(struct console *c, const char *topic, struct err *err)
{
	const struct str name = str_of(topic);
	struct metadata_response *response;
	int rc = admin_metadata(c->admin.client, &name, 1, &c->scratch, &response, err);

	if (rc < 0)
		return rc;

	int error = response->topics_count == 1 ? response->topics[0].error_code
						: KERR_UNKNOWN_TOPIC_OR_PARTITION;

	if (error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return session_create_topic(c, topic, err) < 0 ? err->code : 1;
	if (error && !kafka_error_is_retriable(error))
		return admin_error(err, error, STR_NULL, "topic '%s'", topic);
	return 0;
}

void session_load_history(struct console *c)
{
	prompt_set_history(c->prompt,
			   arena_printf(&c->scratch, "console-history/%s/%s", c->cluster_name,
					c->topic ? c->topic : HISTORY_WITHOUT_TOPIC));
}

static struct visit *session_visit(struct console *c, const char *topic)
{
	for (struct visit *v = c->visits; v; v = v->next)
		if (strcmp(v->topic, topic) == 0)
			return v;

	const struct visit visit = {.next = c->visits,
				    .topic = arena_strdup(&c->run->arena, topic)};

	c->visits = arena_memdup(&c->run->arena, &visit, sizeof(visit));
	return c->visits;
}

int session_use_topic(struct console *c, const char *topic, bool shows_past, struct err *err)
{
	int rc = session_find_topic(c, topic, err);
	bool is_new = rc == 1;

	if (rc < 0)
		return rc;

	struct visit *visit = session_visit(c, topic);

	rc = topic_format_switch(c, visit, err);
	if (rc < 0)
		return rc;
	/* The producer would go on refreshing the metadata of the former topic. */
	if (c->sender.txn == SENDER_TXN_NONE)
		sender_close(c);
	c->visit = visit;
	c->topic = visit->topic;
	c->sender.partition = -1;
	c->format = (struct topic_format){0};
	topic_format_look_up(c);
	session_load_history(c);
	rc = receiver_open(c, NULL, err);
	if (rc < 0 || is_new)
		return rc;
	if (shows_past && c->args->from.kind != PLACE_NONE)
		return receiver_seek(c, c->args->from, err);
	return receiver_tail(c, shows_past ? c->args->tail : 0, err);
}

int session_use_group(struct console *c, const char *group, bool adopts, struct err *err)
{
	int rc;

	if (!group) {
		rc = receiver_open(c, NULL, err);
		return rc < 0 ? rc : receiver_tail(c, 0, err);
	}

	const char *change = arena_printf(&c->scratch, "move the offsets of group %s", group);

	rc = guard_announce(c->admin.client, change, false, err);
	if (rc == 0 && c->is_protected) {
		console_say(c, TONE_YELLOW, "On the protected cluster %s, this will %s.",
			    c->cluster_name, change);
		rc = console_confirm(c, "Continue?", err);
	}
	if (rc == 0)
		rc = receiver_open(c, arena_strdup(&c->run->arena, group), err);
	if (rc < 0)
		return rc;
	c->receiver.adopts = adopts;
	receiver_guard(c);
	return 0;
}
