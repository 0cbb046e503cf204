#include "server/conn_quotas.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/os/libc.h"
#include "base/say.h"
#include "metadata/image.h"
#include "net/conn.h"
#include "request/quotas.h"
#include "server/server_conn.h"

#include <stdio.h>

#define SAY_PLACE "broker/listener"

/* What a connection holds outside the request memory, as measured: its state and a small backlog,
 * and with TLS what OpenSSL needs during the handshake. */
#define PLAINTEXT_CONN_BYTES (10 * 1024)
#define TLS_CONN_BYTES (50 * 1024)
/* Eviction begins with at most this fraction of the capacity left. */
#define HEADROOM_DIVISOR 8

struct conn_ip {
	struct map_node node;
	struct host_address address;
	int64_t conn_count;
};

void conn_quotas_init(struct conn_quotas *q, struct server_shard *shard,
		      void (*released)(void *ctx), void *ctx)
{
	*q = (struct conn_quotas){
		.shard = shard,
		.conn_max = INT64_MAX,
		.capacity = INT64_MAX,
		.rate_max = INT32_MAX,
		.per_ip_max = INT64_MAX,
		.per_ip.config = "max.connections.per.ip.overrides",
		.ip_rates.config = "IP quotas",
		.released = released,
		.ctx = ctx,
	};
	map_init(&q->ips);
}

void conn_quotas_fini(struct conn_quotas *q)
{
	struct conn_ip *ip;

	MAP_FOREACH (&q->ips, ip, struct conn_ip, node) {
		map_remove(&q->ips, &ip->node);
		free(ip);
	}
	map_fini(&q->ips);
	host_numbers_free(q->per_ip.now);
	host_numbers_free(q->ip_rates.now);
	free(q->per_ip_text);
}

struct listener_quota *conn_quotas_listener(struct conn_quotas *q, const char *name)
{
	struct listener_quota *l;

	for (unsigned i = 0; i < q->listener_count; i++)
		if (strcmp(q->listeners[i].name, name) == 0)
			return &q->listeners[i];
	assert(q->listener_count < LISTENERS_MAX);
	l = &q->listeners[q->listener_count++];
	*l = (struct listener_quota){.name = name, .conn_max = INT64_MAX, .rate_max = INT32_MAX};
	return l;
}

/* ---- Limits by host -------------------------------------------------------------------------- */

struct host_lookup {
	struct env_work work;
	struct host_limits *limits;
	struct host_numbers *numbers;
	struct err err;
};

static void host_limits_set(struct host_limits *limits, struct host_numbers *numbers)
{
	host_numbers_free(limits->now);
	limits->now = numbers;
	limits->next = NULL;
}

static void lookup_run(struct env_work *work)
{
	struct host_lookup *lookup = CONTAINER_OF(work, struct host_lookup, work);

	work->rc = host_numbers_resolve(lookup->numbers, &lookup->err);
}

static void lookup_done(struct env_work *work)
{
	struct host_lookup *lookup = CONTAINER_OF(work, struct host_lookup, work);

	if (work->rc < 0)
		say_error("%s: %s", lookup->limits->config, err_message(&lookup->err));
	if (lookup->limits->next == lookup->numbers)
		host_limits_set(lookup->limits, lookup->numbers);
	else /* superseded during the lookup */
		host_numbers_free(lookup->numbers);
	free(lookup);
}

/* On shard 0, which must not wait for a name server. Takes `numbers`. */
static void host_limits_look_up(struct conn_quotas *q, struct host_limits *limits,
				struct host_numbers *numbers)
{
	struct host_lookup *lookup;

	if (!host_numbers_has_names(numbers)) {
		host_limits_set(limits, numbers);
		return;
	}
	lookup = xcalloc(1, sizeof(*lookup));
	lookup->work = (struct env_work){.run = lookup_run, .done = lookup_done};
	lookup->limits = limits;
	lookup->numbers = limits->next = numbers;
	q->shard->env.ops->work(&q->shard->env, &lookup->work);
}

/* "host:n,host:n" */
static struct host_numbers *per_ip_read(const char *at)
{
	struct host_numbers *numbers = host_numbers_new();

	while (*at) {
		const char *end = strchrnul(at, ',');
		const char *colon = memrchr(at, ':', (size_t)(end - at));

		while (*at == ' ')
			at++;
		if (colon && colon > at)
			host_numbers_add(numbers, (struct str){at, (size_t)(colon - at)},
					 strtoll(colon + 1, NULL, 10));
		at = *end ? end + 1 : end;
	}
	return numbers;
}

static int per_ip_configure(struct conn_quotas *q, const char *text, bool may_wait, struct err *err)
{
	struct host_numbers *numbers;
	int rc = 0;

	text = text ? text : "";
	if (q->per_ip_text && strcmp(q->per_ip_text, text) == 0)
		return 0;
	free(q->per_ip_text);
	q->per_ip_text = xstrdup(text);
	numbers = per_ip_read(text);
	if (!may_wait) {
		host_limits_look_up(q, &q->per_ip, numbers);
		return 0;
	}
	rc = host_numbers_resolve(numbers, err);
	host_limits_set(&q->per_ip, numbers);
	return rc < 0 ? err_add(err, rc, "%s", q->per_ip.config) : 0;
}

/* Iterates over the IP quotas, in the order of the image; NULL: no more. */
static const struct image_quota *ip_quota_next(const struct image *image,
					       const struct image_quota *q)
{
	do
		q = image ? image_quota_next(image, q) : NULL;
	while (q && !(q->part_count == 1 && str_is(q->parts[0].type, "ip")));
	return q;
}

void conn_quotas_apply(struct conn_quotas *q, const struct image *before, const struct image *after)
{
	const struct image_quota *old = ip_quota_next(before, NULL);
	const struct image_quota *new = ip_quota_next(after, NULL);
	struct host_numbers *numbers;

	/* Unchanged entries are the same object. */
	while (old && old == new) {
		old = ip_quota_next(before, old);
		new = ip_quota_next(after, new);
	}
	if (old == new)
		return;
	numbers = host_numbers_new();
	for (new = ip_quota_next(after, NULL); new; new = ip_quota_next(after, new))
		for (uint32_t i = 0; i < new->value_count; i++)
			if (str_is(new->values[i].key, "connection_creation_rate"))
				host_numbers_add(numbers, new->parts[0].name,
						 (int64_t)new->values[i].value);
	host_limits_look_up(q, &q->ip_rates, numbers);
}

/* ---- Connection limits ----------------------------------------------------------------------- */

void conn_quotas_limit_memory(struct conn_quotas *q, int64_t bytes, bool has_tls)
{
	int64_t count = bytes / (has_tls ? TLS_CONN_BYTES : PLAINTEXT_CONN_BYTES);

	q->is_memory_bound = count < q->capacity;
	q->capacity = MIN(q->capacity, count);
}

static int64_t excess(const struct conn_quotas *q)
{
	return MAX(q->conn_count - q->conn_max, 0);
}

static int64_t listener_number(const struct config *config, const char *listener, const char *name)
{
	const char *text = config_listener_text(config, listener, name);

	return text ? strtoll(text, NULL, 10) : INT32_MAX;
}

int conn_quotas_configure(struct conn_quotas *q, const struct config *config, bool may_wait,
			  struct err *err)
{
	const char *inter_broker = config_inter_broker_listener(config);
	int64_t excess_before = excess(q);

	q->conn_max = config_i64(config, CONFIG_MAX_CONNECTIONS);
	q->rate_max = config_i64(config, CONFIG_MAX_CONNECTION_CREATION_RATE);
	q->per_ip_max = config_i64(config, CONFIG_MAX_CONNECTIONS_PER_IP);
	for (unsigned i = 0; i < q->listener_count; i++) {
		struct listener_quota *l = &q->listeners[i];

		/* It never changes: other shards read it. */
		if (inter_broker && strcmp(l->name, inter_broker) == 0 && !l->is_inter_broker)
			l->is_inter_broker = true;
		l->conn_max = listener_number(config, l->name, "max.connections");
		l->rate_max = listener_number(config, l->name, "max.connection.creation.rate");
	}
	for (int64_t more = excess(q) - excess_before; more > 0; more--)
		conn_evict(q, SHORTAGE_MAX_CONNECTIONS);
	return per_ip_configure(q, config_str(config, CONFIG_MAX_CONNECTIONS_PER_IP_OVERRIDES),
				may_wait, err);
}

static bool is_protected(const struct conn_quotas *q, const struct listener_quota *l)
{
	return l->is_inter_broker && q->listener_count > 1;
}

bool conn_quotas_has_room(const struct conn_quotas *q, const struct listener_quota *l)
{
	return conn_quotas_capacity_left(q) > 0 && l->conn_count < l->conn_max &&
	       (is_protected(q, l) || q->conn_count < q->conn_max);
}

/* ---- Rates ----------------------------------------------------------------------------------- */

/* Records one connection for `who`, or with `amount` -1 undoes that. Returns the throttle time in
 * milliseconds. */
static int64_t rate_note(struct conn_quotas *q, const char *who, int64_t rate_max, double amount)
{
	struct quota quota = {
		.kind = QUOTA_CONNECTIONS, .limit = (double)rate_max, .user = str_of(who)};

	if (rate_max >= INT32_MAX || !q->shard->shard.broker->quotas)
		return 0;
	return quotas_note(q->shard->shard.broker->quotas, &quota, amount, clock_mono_ms());
}

static int64_t rate_note_listener(struct conn_quotas *q, const struct listener_quota *l,
				  double amount)
{
	const char *all = q->is_controllers ? "all controller listeners" : "all broker listeners";
	int64_t wait_ms = rate_note(q, l->name, l->rate_max, amount);
	int64_t all_wait_ms = is_protected(q, l) ? 0 : rate_note(q, all, q->rate_max, amount);

	return MAX(wait_ms, all_wait_ms);
}

/* ---- One connection -------------------------------------------------------------------------- */

static struct conn_ip *conn_ip_of(struct conn_quotas *q, struct host_address address)
{
	struct map_node *node = map_get(&q->ips, address.bytes, sizeof(address.bytes));
	struct conn_ip *ip;

	if (node)
		return CONTAINER_OF(node, struct conn_ip, node);
	ip = xcalloc(1, sizeof(*ip));
	ip->address = address;
	map_put(&q->ips, &ip->node, ip->address.bytes, sizeof(ip->address.bytes));
	return ip;
}

static void conn_ip_leave(struct conn_quotas *q, struct conn_ip *ip)
{
	if (ip->conn_count > 0)
		return;
	map_remove(&q->ips, &ip->node);
	free(ip);
}

struct admission *conn_quotas_admit(struct conn_quotas *q, struct listener_quota *l,
				    const struct sockaddr *peer, int64_t *wait_ms)
{
	struct host_address address = host_address_of(peer);
	int64_t max = host_numbers_get(q->per_ip.now, address, q->per_ip_max);
	int64_t rate_max = host_numbers_get(q->ip_rates.now, address, INT32_MAX);
	char text[CONN_ADDR_TEXT_MAX], host[sizeof("controller/") + CONN_ADDR_TEXT_MAX];
	struct admission *admission;
	struct conn_ip *ip;

	conn_addr_format(peer, text);
	snprintf(host, sizeof(host), "%s/%.*s", q->is_controllers ? "controller" : "broker",
		 (int)(strrchr(text, ':') - text), text);
	*wait_ms = rate_note(q, host, rate_max, 1);
	if (*wait_ms > 0) {
		/* A rejected connection does not count against the rate. */
		(void)rate_note(q, host, rate_max, -1);
		say_debug("%s exceeds its connection creation rate: closing in %lld ms", text,
			  (long long)*wait_ms);
		return NULL;
	}
	*wait_ms = rate_note_listener(q, l, 1);
	ip = conn_ip_of(q, address);
	if (ip->conn_count >= max) {
		say_info("rejected connection from %s, address already has the configured maximum "
			 "of %lld connections",
			 text, (long long)max);
		conn_ip_leave(q, ip);
		*wait_ms = 0;
		return NULL;
	}
	ip->conn_count++;
	l->conn_count++;
	q->conn_count++;
	/* The last few descriptors are for accepting while others are being closed. */
	if (excess(q) > 0)
		conn_evict(q, SHORTAGE_MAX_CONNECTIONS);
	else if (conn_quotas_capacity_left(q) <=
		 MIN(q->capacity / HEADROOM_DIVISOR, CONN_EVICT_BATCH_MAX))
		conn_evict(q, q->is_memory_bound ? SHORTAGE_MEMORY : SHORTAGE_FILES);
	admission = xcalloc(1, sizeof(*admission));
	admission->quotas = q;
	admission->listener = l;
	admission->ip = ip;
	admission->serial = q->admitted_count++;
	return admission;
}

struct node_note {
	struct task task;
	struct admission *admission;
};

static void node_noted(struct task *task, struct shard *on UNUSED)
{
	struct node_note *note = CONTAINER_OF(task, struct node_note, task);
	struct conn_quotas *q = note->admission->quotas;

	note->admission->is_of_node = true;
	q->node_count++;
	free(note);
	q->released(q->ctx);
}

void admission_note_node(struct admission *admission)
{
	struct node_note *note;

	if (!admission)
		return;
	note = xcalloc(1, sizeof(*note));
	note->task.run = node_noted;
	note->admission = admission;
	shard_post(&admission->quotas->shard->shard, &note->task);
}

static void admission_back(struct task *task, struct shard *on UNUSED)
{
	struct admission *admission = CONTAINER_OF(task, struct admission, task);
	struct conn_quotas *q = admission->quotas;

	q->conn_count--;
	q->node_count -= admission->is_of_node;
	admission->listener->conn_count--;
	admission->ip->conn_count--;
	conn_ip_leave(q, admission->ip);
	free(admission);
	q->released(q->ctx);
}

void admission_release(struct admission *admission)
{
	if (!admission)
		return;
	admission->task.run = admission_back;
	shard_post(&admission->quotas->shard->shard, &admission->task);
}
