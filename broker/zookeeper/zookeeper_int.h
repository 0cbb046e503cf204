/* Inside broker/zookeeper only. */
#ifndef KAVKA_BROKER_ZOOKEEPER_ZOOKEEPER_INT_H
#define KAVKA_BROKER_ZOOKEEPER_ZOOKEEPER_INT_H

#include "config/config_translated.h"
#include "zookeeper/zookeeper.h"

/* The controller listener on clientPort. */
#define CLIENT_LISTENER "ZOOKEEPER"
#define CLIENT_PORT_DEFAULT 2181

/* A static config of the controller: 4lw.commands.whitelist. */
#define COMMANDS_CONFIG "zookeeper.4lw.commands.whitelist"
/* A dynamic config of the voter with the lowest id. */
#define CHROOT_CONFIG "kavka.zookeeper.chroot"
/* Another, which is set if the broker that started last has an authorizer. */
#define AUTHORIZER_CONFIG "kavka.zookeeper.authorizer"

/* In the reply to srvr, where it tells kavka from a real ZooKeeper. */
#define NODE_ID_LABEL "KRaft node id: "

/* An empty file in the log directories that a joining broker has formatted, for dual.c. */
#define JOINED_FILE ".kavka-joined"

#define MIGRATION_ADVICE "migrate its cluster to KRaft with Kafka 3.9 first"

/* ---- settings.c ---- */

/* The trimmed value, in the arena of `props`; NULL if it is unset or empty. */
const char *setting_text(struct props *props, const char *key);
/* Leaves *out as it is if the key is unset. E_INVALID. */
MUST_USE int setting_number(struct props *props, const char *key, int64_t min, int64_t max,
			    int64_t *out, struct err *err);
#define setting_printf(props, key, ...) \
	props_set(props, key, arena_printf(&(props)->arena, __VA_ARGS__))
/* Whether `key` matches one of the shell patterns, which end with NULL. */
bool setting_matches(const char *key, const char *const *patterns);
/* Loads translated configs without warnings, which the server will log. */
MUST_USE int settings_load(struct config **out, const struct props *props, const char *path,
			   struct err *err);

/* ---- controller.c ---- */

/* Translates and loads the ZooKeeper config file at `path`. */
MUST_USE int ensemble_load_config(struct config **out, const char *path, struct err *err);

/* ---- session.c, metadata.c ---- */

/* Sends a request. E_UNREACHABLE for any failure. */
MUST_USE int session_call(struct zookeeper_session *z, int16_t api_key, int16_t version,
			  const void *request, void *response, struct err *err);
/* E_UNREACHABLE with the name of an error in a response, or 0 for none. */
MUST_USE int session_check(int16_t error_code, struct err *err);
/* Replaces the addresses that voters advertise by those in `connect` at which they answer. */
void session_prefer_given_addresses(struct zookeeper_session *z, const char *connect);
/* The dynamic configs of a controller, or NULL. */
const struct image_config *session_configs(const struct zookeeper_session *z, int32_t node_id);
/* A dynamic config of the voter with the lowest id, or NULL. */
const char *session_config(const struct zookeeper_session *z, const char *name);
/* Replaces z->image by the committed metadata. E_UNREACHABLE, E_CORRUPT. */
MUST_USE int metadata_fetch(struct zookeeper_session *z, struct err *err);

#endif
