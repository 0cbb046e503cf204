/* Validates dynamic changes to the listeners, such as to their limits and their keys.
 * Source: DynamicListenerConfig in core/.../DynamicBrokerConfig.scala, ListenerConnectionQuota in
 * SocketServer.scala, SslFactory.java */
#include "server/server_int.h"

#include <stdlib.h>

static bool is_same_listener(const struct listener *a, const struct listener *b)
{
	return strcmp(a->name, b->name) == 0 && strcmp(a->host, b->host) == 0 &&
	       a->port == b->port && a->protocol == b->protocol;
}

static bool are_same(const struct listener *a, size_t a_count, const struct listener *b,
		     size_t b_count)
{
	bool same = a_count == b_count;

	for (size_t i = 0; same && i < a_count; i++)
		same = is_same_listener(&a[i], &b[i]);
	return same;
}

/* Other nodes and clients know a broker's listeners from its registration. */
static int check_endpoints(const struct config *now, const struct config *next, struct err *err)
{
	size_t old_count, new_count;
	const struct listener *old = config_advertised(now, &old_count);
	const struct listener *new = config_advertised(next, &new_count);

	if (!are_same(old, old_count, new, new_count))
		return err_set(err, E_INVALID,
			       "Advertised listeners cannot be altered when using a Raft-based "
			       "metadata quorum.");
	old = config_listeners(now, &old_count);
	new = config_listeners(next, &new_count);
	if (!are_same(old, old_count, new, new_count))
		return err_set(err, E_INVALID,
			       "Listeners cannot be updated dynamically: set them in the broker's "
			       "file");
	return 0;
}

/* Broker-wide and per-listener limits must be positive, or no client could connect to correct
 * them. */
static int check_limits(const struct config *now, const struct config *next, struct err *err)
{
	static const char *const names[] = {"max.connections", "max.connection.creation.rate"};
	size_t count;
	const struct listener *listeners = config_listeners(next, &count);

	for (size_t i = 0; i < count * ARRAY_LEN(names); i++) {
		const char *name = names[i % ARRAY_LEN(names)];
		const char *listener = listeners[i / ARRAY_LEN(names)].name;
		const char *old = config_listener_text(now, listener, name);
		const char *new = config_listener_text(next, listener, name);

		if (new && strtoll(new, NULL, 10) <= 0 && (!old || strcmp(old, new) != 0))
			return err_set(err, E_INVALID, "Invalid %s %s", name, new);
	}
	return 0;
}

static bool changes_tls(const struct config_changes *changes)
{
	for (size_t i = 0; i < changes->changed_count; i++)
		if (memmem(changes->changed[i].name.data, changes->changed[i].name.len, "ssl.", 4))
			return true;
	return false;
}

int listeners_check(const struct broker *broker, const struct config *now,
		    const struct config *next, const struct config_changes *changes,
		    struct err *err)
{
	const struct server *server = CONTAINER_OF(broker, struct server, broker);
	int rc = check_endpoints(now, next, err);

	if (rc == 0)
		rc = check_limits(now, next, err);
	if (rc == 0 && changes_tls(changes))
		rc = listener_keys_check(server, next, err);
	for (unsigned i = 0; i < server->listener_count && rc == 0; i++)
		if (server->listeners[i].sasl)
			rc = sasl_listener_check_change(server->listeners[i].sasl,
							server->listeners[i].name, now, next, err);
	return rc;
}
