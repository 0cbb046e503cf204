/* Rules between configs that stop the start (KafkaConfig.validateValues and its parts). */
#include "config_int.h"
#include "config_support.h"

#include "base/providers.h"

#include <stdarg.h>
#include <stdio.h>

int config_conflict(struct config_conflict *between, enum config_key a, enum config_key b,
		    struct err *err, const char *fmt, ...)
{
	char text[ERR_TEXT_MAX];
	va_list args;

	*between = (struct config_conflict){a, b};
	va_start(args, fmt);
	vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	return err_set(err, E_INVALID, "%s", text);
}

static int check_cordoned(const struct config *c, const char *const *dirs, size_t count,
			  struct err *err)
{
	for (size_t i = 0; i < count; i++)
		if (!config_list_has(c, CONFIG_LOG_DIRS, dirs[i]) &&
		    (count > 1 || strcmp(dirs[0], "*") != 0))
			return err_set(err, E_INVALID,
				       "cordoned.log.dirs: %s is not among the log directories",
				       dirs[i]);
	return 0;
}

bool config_dir_is_cordoned(const struct config *c, const char *path)
{
	return config_list_has(c, CONFIG_CORDONED_LOG_DIRS, path) ||
	       config_list_has(c, CONFIG_CORDONED_LOG_DIRS, "*");
}

static int check_logs(const struct config *c, struct config_conflict *between, struct err *err)
{
	int64_t cleaner_threads = config_i64(c, CONFIG_LOG_CLEANER_THREADS);
	size_t dir_count, cordoned_count;
	const char *const *cordoned = config_list(c, CONFIG_CORDONED_LOG_DIRS, &cordoned_count);

	config_list(c, CONFIG_LOG_DIRS, &dir_count);
	if (dir_count == 0)
		return config_conflict(between, CONFIG_LOG_DIRS, CONFIG_LOG_DIRS, err,
				       "At least one log directory must be defined via log.dirs or "
				       "log.dir.");
	if (config_bool(c, CONFIG_LOG_CLEANER_ENABLE) && cleaner_threads > 0 &&
	    config_i64(c, CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE) / cleaner_threads <= 1024 * 1024)
		return config_conflict(between, CONFIG_LOG_CLEANER_DEDUPE_BUFFER_SIZE,
				       CONFIG_LOG_CLEANER_THREADS, err,
				       "log.cleaner.dedupe.buffer.size must be at least 1MB per "
				       "cleaner thread.");
	*between = (struct config_conflict){CONFIG_CORDONED_LOG_DIRS, CONFIG_CORDONED_LOG_DIRS};
	return check_cordoned(c, cordoned, cordoned_count, err);
}

static int check_sockets(const struct config *c, struct config_conflict *between, struct err *err)
{
	int64_t queued = config_i64(c, CONFIG_QUEUED_MAX_REQUEST_BYTES);
	int64_t idle_ms = config_i64(c, CONFIG_CONNECTIONS_MAX_IDLE_MS);
	int64_t wait_ms = config_i64(c, CONFIG_REPLICA_FETCH_WAIT_MAX_MS);

	if (wait_ms > config_i64(c, CONFIG_REPLICA_SOCKET_TIMEOUT_MS))
		return config_conflict(between, CONFIG_REPLICA_SOCKET_TIMEOUT_MS,
				       CONFIG_REPLICA_FETCH_WAIT_MAX_MS, err,
				       "replica.socket.timeout.ms should be at least "
				       "replica.fetch.wait.max.ms");
	if (wait_ms > config_i64(c, CONFIG_REPLICA_LAG_TIME_MAX_MS))
		return config_conflict(between, CONFIG_REPLICA_FETCH_WAIT_MAX_MS,
				       CONFIG_REPLICA_LAG_TIME_MAX_MS, err,
				       "replica.fetch.wait.max.ms should be at most "
				       "replica.lag.time.max.ms");
	if (queued > 0 && queued < config_i64(c, CONFIG_SOCKET_REQUEST_MAX_BYTES))
		return config_conflict(between, CONFIG_QUEUED_MAX_REQUEST_BYTES,
				       CONFIG_SOCKET_REQUEST_MAX_BYTES, err,
				       "queued.max.request.bytes must be larger or equal to "
				       "socket.request.max.bytes");
	if (config_i64(c, CONFIG_MAX_CONNECTIONS_PER_IP) == 0 &&
	    !*config_str(c, CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES))
		return config_conflict(between, CONFIG_MAX_CONNECTIONS_PER_IP,
				       CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES, err,
				       "max.connections.per.ip can be set to zero only if "
				       "max.connections.per.ip.overrides is set");
	if (idle_ms >= 0 &&
	    config_i64(c, CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS) >= idle_ms)
		return config_conflict(between, CONFIG_CONNECTION_FAILED_AUTHENTICATION_DELAY_MS,
				       CONFIG_CONNECTIONS_MAX_IDLE_MS, err,
				       "connection.failed.authentication.delay.ms must be less "
				       "than connections.max.idle.ms");
	return 0;
}

int config_check_rules(const struct config *c, struct config_conflict *between, struct err *err)
{
	int rc = check_logs(c, between, err);

	if (rc == 0)
		rc = check_sockets(c, between, err);
	if (rc == 0)
		rc = config_check_group_rules(c, between, err);
	return rc;
}

/* ---- Dynamic changes ---- */

/* As in Kafka, a thread count can be at most doubled or halved. */
static int check_thread_counts(const struct config *now, const struct config *next, struct err *err)
{
	static const enum config_key keys[] = {
		CONFIG_BACKGROUND_THREADS,   CONFIG_NUM_IO_THREADS,
		CONFIG_NUM_NETWORK_THREADS,  CONFIG_NUM_RECOVERY_THREADS_PER_DATA_DIR,
		CONFIG_NUM_REPLICA_FETCHERS,
	};
	size_t count;
	const struct config_def *defs = config_defs(CONFIG_RESOURCE_BROKER, &count);

	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		int64_t old = config_i64(now, keys[i]), wanted = config_i64(next, keys[i]);

		if (wanted >= old / 2 && wanted <= old * 2)
			continue;
		return err_set(err, E_INVALID,
			       "Dynamic thread count update validation failed for %s=%lld: value "
			       "should %s the current value %lld",
			       defs[keys[i]].name, (long long)wanted,
			       wanted > old ? "not be greater than double" : "be at least half",
			       (long long)old);
	}
	return 0;
}

static int check_cleaners(const struct config *now, const struct config *next, struct err *err)
{
	int64_t old = config_i64(now, CONFIG_LOG_CLEANER_THREADS);
	int64_t wanted = config_i64(next, CONFIG_LOG_CLEANER_THREADS);

	if (wanted == old || (wanted >= MAX(old / 2, 1) && wanted <= old * 2))
		return 0;
	if (wanted < 1)
		return err_set(err, E_INVALID, "Log cleaner threads should be at least 1");
	return err_set(err, E_INVALID, "Log cleaner threads cannot be %s the current value %lld",
		       wanted > old ? "increased to more than double" : "reduced to less than half",
		       (long long)old);
}

/* Of a listener, this is set for that listener only; the cluster may have a default for it. */
static bool is_limit_of_listener(const struct config_def *def)
{
	return strcmp(def->name, "max.connections") == 0 ||
	       strcmp(def->name, "max.connection.creation.rate") == 0 ||
	       strcmp(def->name, "num.network.threads") == 0;
}

static int refuse_read_only(struct str name, struct err *err)
{
	return err_set(err, E_INVALID, "Cannot update these configs dynamically: [%.*s]",
		       STR(name));
}

static int check_scope(const struct config_def *def, struct str name, bool cluster_default,
		       struct err *err)
{
	bool is_plain = str_is(name, def->name);

	if (def->scope == CONFIG_READ_ONLY)
		return refuse_read_only(name, err);
	if (is_plain && !cluster_default && strncmp(def->name, "ssl.", 4) == 0 &&
	    (strstr(def->name, "keystore") || strstr(def->name, "truststore") ||
	     strcmp(def->name, "ssl.key.password") == 0))
		return err_set(err, E_INVALID,
			       "These security configs can be dynamically updated only "
			       "per-listener using the listener prefix: [%.*s]",
			       STR(name));
	if (cluster_default &&
	    (def->scope != CONFIG_CLUSTER_WIDE || (!is_plain && !is_limit_of_listener(def))))
		return err_set(err, E_INVALID,
			       "Cannot update these configs at default cluster level, broker id "
			       "must be specified: [%.*s]",
			       STR(name));
	return 0;
}

int config_check_dynamic(const struct config_entry *changed, size_t count, bool cluster_default,
			 struct err *err)
{
	int rc = 0;

	for (size_t i = 0; i < count && rc == 0; i++) {
		const struct config_def *def =
			config_def_find(CONFIG_RESOURCE_BROKER, changed[i].name);

		if (str_is_null(changed[i].value))
			continue;
		if (config_is_file_only(changed[i].name))
			return refuse_read_only(changed[i].name, err);
		/* What no row knows is kept as it is, for plugins. */
		if (!def)
			continue;
		rc = check_scope(def, changed[i].name, cluster_default, err);
		/* What a provider keeps only the broker knows. */
		if (rc == 0 && !providers_has_variable(changed[i].value))
			rc = config_check(CONFIG_RESOURCE_BROKER, changed[i].name, changed[i].value,
					  err);
	}
	return rc;
}

int config_check_change(const struct config *c, const struct config_entry *changed, size_t count,
			bool cluster_default, struct config **out, struct err *err)
{
	int layer = cluster_default ? CONFIG_LAYER_CLUSTER : CONFIG_LAYER_BROKER;
	int rc = config_check_dynamic(changed, count, cluster_default, err);
	const struct config_entry *ordered;
	struct config_conflict between;
	struct config *next;

	if (rc < 0)
		return rc;
	next = config_new_copy(c);
	ordered = config_providers_first(&next->arena, changed, count);
	for (size_t i = 0; i < count && rc == 0; i++) {
		struct config_entry entry = ordered[i];

		if (!str_is_null(entry.value))
			rc = config_check_provider(c, entry.name, err);
		if (rc == 0)
			rc = config_resolve_dynamic(next, &next->arena, &entry, err);
		if (rc == 0 && entry.value.data != ordered[i].value.data)
			rc = config_check_dynamic(&entry, 1, cluster_default, err);
		if (rc == 0 && !str_is_null(entry.value))
			rc = config_check_support_of(&ordered[i], &next->arena, err);
		if (rc == 0)
			config_layer_set(next, layer, entry.name, entry.value);
	}
	if (rc == 0) {
		config_resolve(next);
		rc = config_derive_listeners(next, err);
	}
	if (rc == 0)
		rc = config_check_rules(next, &between, err);
	if (rc == 0)
		rc = check_thread_counts(c, next, err);
	if (rc == 0)
		rc = check_cleaners(c, next, err);
	if (rc == 0 && out)
		*out = next;
	else
		config_unref(next);
	return rc;
}
