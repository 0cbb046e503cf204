/* The damage scenario: while a producer writes, one replica after another has a byte flipped or
 * files removed, and may crash during its repair. After each round all replicas must be intact and
 * equal, with every record that they had before.
 *
 * Nothing consumes the topic, and the checks read its files directly, so the brokers have to find
 * the damage themselves.
 *
 * It ends every fifth seed of sim_cluster. A round flips a bit in one replica or in all, empties
 * or shortens a segment, or removes a file, a segment or the directory. In a third of the rounds
 * the node crashes during its repair. Each round has two minutes. */
#include "sim/clients.h"

#include "replica/withdrawal.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define REPLICAS 3
#define SEGMENTS_MAX 256
#define PATH_BYTES 256
#define LOG_BYTES_MAX ((size_t)1 << 20)
/* Each batch has one record and the same size, and a segment holds about eight. */
#define VALUE "0123456789"
#define SEGMENT_BYTES "700"
#define FIRST_RECORDS 40
#define ROUND_RECORDS 12
#define POLL_MS 50
#define LIMIT_MS 120000
/* The leader epoch of a batch: no checksum covers it. */
#define EPOCH_POS 12
#define EPOCH_END_POS 16

enum harm {
	HARM_FLIP,
	HARM_FLIP_ALL, /* every replica, in different batches */
	/* while the node is down */
	HARM_FLIP_STOPPED,
	HARM_EMPTY_SEGMENT,
	HARM_SHORTEN_SEGMENT,
	HARM_REMOVE_LOG_FILE,
	HARM_REMOVE_SEGMENT,
	HARM_REMOVE_DIRECTORY,
	HARM_COUNT,
};

static const char *const harm_names[] = {
	[HARM_FLIP] = "a flipped bit",
	[HARM_FLIP_ALL] = "a flipped bit in every replica",
	[HARM_FLIP_STOPPED] = "a flipped bit on a stopped node",
	[HARM_EMPTY_SEGMENT] = "an emptied segment",
	[HARM_SHORTEN_SEGMENT] = "a shortened segment",
	[HARM_REMOVE_LOG_FILE] = "a removed .log file",
	[HARM_REMOVE_SEGMENT] = "a removed segment",
	[HARM_REMOVE_DIRECTORY] = "a removed directory",
};

struct damage {
	struct client client;
	struct slice batch;
	unsigned unwritten_count;
	int64_t write_pause_ms, acked_end_offset;
	struct out agreed; /* the log after the previous round */
	const char *round;
	int64_t end_us;
};

/* A replica's directory. */
struct files {
	struct env *env;
	char dir[PATH_BYTES / 2];
	int64_t bases[SEGMENTS_MAX]; /* ascending */
	size_t count;
};

static void damage_wait(struct damage *d, int64_t wait_ms, const char *reason)
{
	struct sim *s = d->client.sim;
	int64_t until_us = sim_now_us(s) + wait_ms * 1000;

	if (until_us > d->end_us)
		sim_fail(s, "%d s after %s: %s", LIMIT_MS / 1000, d->round, reason);
	while (world_step(&s->world, until_us))
		;
}

static void damage_begin_round(struct damage *d, const char *name)
{
	d->round = name;
	d->end_us = sim_now_us(d->client.sim) + (int64_t)LIMIT_MS * 1000;
}

static const struct image_topic *damage_topic(const struct sim *s)
{
	return image_topic_by_name(checks_newest_image(s), STR_LIT(DAMAGED_TOPIC));
}

static struct sim_node *damage_node(struct sim *s, unsigned replica)
{
	return &s->node[damage_topic(s)->partitions->replicas.ids[replica] - 1];
}

/* NULL: it is not open. */
static struct log *damage_log(const struct sim_node *n)
{
	struct uuid id = damage_topic(n->sim)->id;
	struct replica_set *set = n->life ? shard_owner(&n->life->broker, id, 0)->replicas : NULL;
	const struct partition *p = set ? replica_set_get(set, id, 0) : NULL;

	return p ? p->log : NULL;
}

/* ---- The producer ---------------------------------------------------------------------------- */

static void write_next(void *ctx);

static void write_done(void *owner, const void *response)
{
	const struct produce_response *m = response;
	struct damage *d = owner;

	if (m && m->responses->partition_responses->error_code == KERR_NONE) {
		int64_t offset = m->responses->partition_responses->base_offset;

		if (offset < d->acked_end_offset)
			sim_fail(d->client.sim, "after %s, offset %" PRId64 " was assigned again",
				 d->round, offset);
		d->acked_end_offset = offset + 1;
		d->unwritten_count--;
	} else {
		client_refresh(&d->client);
	}
	if (d->unwritten_count > 0)
		client_at(&d->client, d->write_pause_ms, write_next, d);
}

static void write_next(void *ctx)
{
	struct damage *d = ctx;
	const struct client_produce produce = {.acks = -1, .version = 9, .records = d->batch};
	int64_t wait_ms = client_wait(&d->client, 0);

	if (wait_ms > 0)
		client_at(&d->client, wait_ms, write_next, d);
	else
		client_produce(&d->client, &produce, write_done, d);
}

static void write_start(struct damage *d, unsigned count, int64_t pause_ms)
{
	d->unwritten_count = count;
	d->write_pause_ms = pause_ms;
	client_at(&d->client, pause_ms, write_next, d);
}

/* ---- Files ----------------------------------------------------------------------------------- */

static void must(int64_t rc)
{
	assert(rc >= 0);
}

static int files_add(void *ctx, const char *name, bool is_dir UNUSED)
{
	struct files *f = ctx;
	char *suffix;
	int64_t base = strtoll(name, &suffix, 10);
	size_t i = f->count;

	if (strcmp(suffix, ".log") != 0)
		return 0;
	assert(f->count < SEGMENTS_MAX);
	for (f->count++; i > 0 && f->bases[i - 1] > base; i--)
		f->bases[i] = f->bases[i - 1];
	f->bases[i] = base;
	return 0;
}

static void files_list(struct files *f, struct sim_node *n)
{
	*f = (struct files){.env = &n->env};
	snprintf(f->dir, sizeof(f->dir), "%s", log_path(damage_log(n)));
	must(f->env->ops->list(f->env, f->dir, files_add, f));
}

static const char *files_path(const struct files *f, size_t index, const char *suffix)
{
	static char path[PATH_BYTES];

	snprintf(path, sizeof(path), "%s/%020" PRId64 "%s", f->dir, f->bases[index], suffix);
	return path;
}

/* The segment that holds `offset`. */
static size_t files_find(const struct files *f, int64_t offset)
{
	size_t index = f->count - 1;

	while (f->bases[index] > offset)
		index--;
	return index;
}

static void files_read(const struct files *f, struct out *out)
{
	for (size_t i = 0; i < f->count; i++) {
		char *data;
		size_t len;

		must(env_read_file(f->env, files_path(f, i, ".log"), LOG_BYTES_MAX, &data, &len));
		out_bytes(out, data, len);
		free(data);
	}
}

static int files_remove_first(void *ctx, const char *name, bool is_dir UNUSED)
{
	struct files *f = ctx;
	char path[PATH_BYTES];

	snprintf(path, sizeof(path), "%s/%s", f->dir, name);
	must(f->env->ops->unlink(f->env, path));
	return 1;
}

/* ---- Harm ------------------------------------------------------------------------------------ */

/* Applies `harm` at a random byte of the batch at `offset`. */
static void harm_apply(struct damage *d, struct files *f, enum harm harm, int64_t offset)
{
	struct world *w = &d->client.sim->world;
	const struct env_ops *ops = f->env->ops;
	size_t index = files_find(f, offset);
	int fd = ops->open(f->env, files_path(f, index, ".log"), ENV_WRITE);
	int64_t pos = (int64_t)world_below(w, d->batch.len);
	uint8_t byte;

	if (pos >= EPOCH_POS && pos < EPOCH_END_POS)
		pos = 0;
	if (run_is_verbose())
		printf("%10.3f node %u gets %s: segment %" PRId64 ", offset %" PRId64
		       ", byte %" PRId64 "\n",
		       (double)world_now_us(w) / 1e6,
		       CONTAINER_OF(f->env, struct sim_node, env)->index + 1, harm_names[harm],
		       f->bases[index], offset, pos);
	pos += (offset - f->bases[index]) * (int64_t)d->batch.len;
	switch (harm) {
	case HARM_EMPTY_SEGMENT: must(ops->truncate(f->env, fd, 0)); break;
	case HARM_SHORTEN_SEGMENT: must(ops->truncate(f->env, fd, pos)); break;
	case HARM_REMOVE_LOG_FILE: must(ops->unlink(f->env, files_path(f, index, ".log"))); break;
	case HARM_REMOVE_SEGMENT:
		must(ops->unlink(f->env, files_path(f, index, ".log")));
		must(ops->unlink(f->env, files_path(f, index, ".index")));
		must(ops->unlink(f->env, files_path(f, index, ".timeindex")));
		break;
	case HARM_REMOVE_DIRECTORY:
		while (ops->rmdir(f->env, f->dir) < 0)
			must(ops->list(f->env, f->dir, files_remove_first, f));
		break;
	default:
		must(env_read(f->env, fd, &byte, 1, pos));
		byte ^= (uint8_t)(1u << world_below(w, 8));
		must(env_write(f->env, fd, &byte, 1, pos));
	}
	must(ops->fsync(f->env, fd));
	ops->close(f->env, fd);
}

static void harm_replica(struct damage *d, unsigned replica, enum harm harm)
{
	struct sim *s = d->client.sim;
	struct sim_node *n = damage_node(s, replica);
	uint64_t batch_count = d->agreed.len / d->batch.len;
	/* No two replicas have the same batch damaged. */
	uint64_t offset = world_below(&s->world, batch_count / REPLICAS) * REPLICAS + replica;
	struct files files;

	files_list(&files, n);
	while (harm >= HARM_FLIP_STOPPED && n->life) {
		sim_node_stop(n);
		damage_wait(d, POLL_MS, "the node has not stopped");
	}
	sim_disk_power_on(n->disk);
	harm_apply(d, &files, harm, (int64_t)offset);
	if (!n->life)
		sim_node_start(n);
}

/* Crashes the node shortly after it has found its damage, or after some seconds. */
static void harm_crash(struct damage *d, struct sim_node *n)
{
	struct sim *s = n->sim;

	for (int ms = 0; ms < 3000 && !(damage_log(n) && log_damaged_offset(damage_log(n)) >= 0);
	     ms++)
		damage_wait(d, 1, "the damage is not found");
	damage_wait(d, (int64_t)world_below(&s->world, 8 * s->work_us_max / 1000), "no crash");
	sim_node_crash(n, s->power == POWER_STAYS, "during a repair");
	damage_wait(d, POLL_MS, "no restart");
	sim_node_start(n);
}

/* ---- Checks ---------------------------------------------------------------------------------- */

/* NULL if these bytes are a whole, intact log; else what is wrong with them. */
static const char *log_fault(const struct damage *d, const struct out *log)
{
	const uint8_t *data = log->data;
	size_t len = log->len;
	int64_t offset = 0;
	struct batch b;

	while (batch_next(&b, &data, &len) > 0) {
		if (!batch_crc_ok(&b))
			return "a batch has a wrong checksum";
		if (b.base_offset != offset++)
			return "offsets are not consecutive";
	}
	if (len > 0)
		return "a batch is malformed";
	if (offset < d->acked_end_offset)
		return "acknowledged records are missing";
	if (log->len < d->agreed.len ||
	    (d->agreed.len > 0 && memcmp(log->data, d->agreed.data, d->agreed.len) != 0))
		return "records have changed";
	return NULL;
}

/* NULL if all replicas are healthy and equal; `agreed` then has their bytes. */
static const char *damage_fault(struct damage *d)
{
	struct sim *s = d->client.sim;
	const char *fault = NULL;
	struct out logs[REPLICAS];

	if (d->unwritten_count > 0)
		return "writes are not acknowledged";
	if (!checks_are_whole(s))
		return "not all replicas are in sync";
	for (unsigned i = 0; i < REPLICAS; i++) {
		const struct sim_node *n = damage_node(s, i);

		if (!damage_log(n) || log_damaged_offset(damage_log(n)) >= 0)
			return "a replica is closed or known to be damaged";
		if (replica_has_withdrawn(damage_topic(s)->partitions, (int32_t)n->index + 1))
			return "a replica is withdrawn";
	}
	for (unsigned i = 0; i < REPLICAS; i++) {
		struct files files;

		out_init(&logs[i], LOG_BYTES_MAX);
		files_list(&files, damage_node(s, i));
		files_read(&files, &logs[i]);
		if (!fault)
			fault = log_fault(d, &logs[i]);
		if (!fault && (logs[i].len != logs[0].len ||
			       memcmp(logs[i].data, logs[0].data, logs[0].len) != 0))
			fault = "the replicas differ";
	}
	if (!fault)
		out_bytes(&d->agreed, logs[0].data + d->agreed.len, logs[0].len - d->agreed.len);
	for (unsigned i = 0; i < REPLICAS; i++)
		out_fini(&logs[i]);
	return fault;
}

static void damage_await_health(struct damage *d)
{
	for (const char *fault = damage_fault(d); fault; fault = damage_fault(d))
		damage_wait(d, POLL_MS, fault);
}

/* ---- The scenario ---------------------------------------------------------------------------- */

static void create_done(void *owner UNUSED, const void *response UNUSED)
{
}

static struct damage *damage_new(struct sim *s)
{
	struct create_topics_request_creatable_topic_config configs[] = {
		{STR_LIT("internal.segment.bytes"), STR_LIT(SEGMENT_BYTES)},
		/* While a repair's .deleted file remains, removing the first segment looks like
		 * retention. */
		{STR_LIT("file.delete.delay.ms"), STR_LIT("0")},
	};
	const struct create_topics_request_creatable_topic topic = {
		.name = STR_LIT(DAMAGED_TOPIC),
		.num_partitions = 1,
		.replication_factor = REPLICAS,
		.configs = configs,
		.configs_count = ARRAY_LEN(configs),
	};
	const struct slice value = {.data = (const uint8_t *)VALUE, .len = strlen(VALUE)};
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct damage *d = xcalloc(1, sizeof(*d));
	struct batch_builder builder;

	client_init(&d->client, s);
	d->client.topic = topic.name;
	out_init(&d->agreed, LOG_BYTES_MAX);
	batch_builder_init(&builder, &options);
	must(batch_builder_add(&builder, env_wall_ms(&s->node[s->nodes].env), SLICE_NULL, value,
			       NULL, 0));
	must(batch_builder_finish(&builder, NULL, &d->batch));
	batch_builder_fini(&builder);

	damage_begin_round(d, "the start of the damage scenario");
	while (!damage_topic(s)) {
		client_create_topic(&d->client, &topic, create_done, d);
		damage_wait(d, 500, "the topic is missing");
	}
	write_start(d, FIRST_RECORDS, 1);
	damage_await_health(d);
	return d;
}

void scenario_damage(struct sim *s)
{
	struct damage *d = damage_new(s);

	for (unsigned replica = 0; replica < REPLICAS; replica++) {
		enum harm harm = (enum harm)world_below(&s->world, HARM_COUNT);

		damage_begin_round(d, harm_names[harm]);
		write_start(d, ROUND_RECORDS, 200);
		for (unsigned i = 0; i < REPLICAS; i++)
			if (i == replica || harm == HARM_FLIP_ALL)
				harm_replica(d, i, harm);
		if (world_below(&s->world, 3) == 0)
			harm_crash(d, damage_node(s, replica));
		damage_await_health(d);
	}
}
