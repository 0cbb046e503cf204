/* The damage scenario: while a producer writes, one replica after another has a byte flipped, files
 * removed or an old snapshot restored, and may crash during its repair. After each round all
 * replicas must be intact. Without compaction they must be equal, with every record that they had
 * before; with it, each must have the last value of every key, and no deleted key.
 *
 * Without compaction, a last round damages the same batch in all replicas, which nothing can
 * repair. Every other committed batch must then remain on some disk. In every other such
 * seed, the damage lowers the last base offset.
 *
 * Nothing consumes the topic, and the checks read its files directly, so the brokers have to find
 * the damage themselves.
 *
 * It ends every fifth seed of sim_cluster, with a compacted topic in half of those. In a third of
 * the rounds the node crashes during its repair. A node that is stopped and has two directories
 * first tries to start with one of them unmounted. Each round has two minutes. */
#include "sim/clients.h"

#include "replica/withdrawal.h"

#include "base/blocking.h"
#include "wire/election.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define REPLICAS 3
#define SEGMENTS_MAX 256
#define PATH_BYTES 256
#define LOG_BYTES_MAX ((size_t)1 << 20)
/* Each batch has one record, and a segment holds about eight. */
#define VALUE_BYTES 10
#define SEGMENT_BYTES "700"
#define FIRST_RECORDS 40
#define ROUND_RECORDS 12
/* A key gets three values in a row. Every other one is deleted KEY_LIFE keys later. */
#define KEY_RECORDS 4
#define KEY_LIFE 4
#define KEYS_MAX 256
/* Between a snapshot and its restore: tombstones are written, and have time to expire. */
#define SNAPSHOT_RECORDS 60
#define ANY_ORDER_STEPS 20
#define POLL_MS 50
/* Long enough for a checkpoint, or for a scrub and a repair. */
#define SETTLE_MS ((int64_t)6000)
#define LIMIT_MS 120000
/* No checksum covers a batch's leader epoch, or its base offset, which may still fit a gap. */
#define LENGTH_POS 8
#define EPOCH_POS 12
#define EPOCH_END_POS 16
/* The least that puts an intact batch beyond the apparent log end. */
#define LOWERED_BY 2

enum harm {
	HARM_FLIP,
	/* while the node is down */
	HARM_FLIP_STOPPED,
	HARM_EMPTY_SEGMENT,
	HARM_REMOVE_LOG_FILE,
	HARM_REMOVE_DIRECTORY,
	HARM_OLD_SNAPSHOT,
	HARM_SHORTEN_SEGMENT,
	HARM_REMOVE_SEGMENT,
	HARM_FLIP_ALL, /* every running replica, in different batches; only without compaction */
	HARM_COUNT,
	/* only in the last round */
	HARM_FLIP_OFFSET,
	HARM_LOWER_OFFSET, /* by LOWERED_BY, in every replica */
};

static const char *const harm_names[] = {
	[HARM_FLIP] = "a flipped bit",
	[HARM_FLIP_ALL] = "a flipped bit in every replica",
	[HARM_FLIP_STOPPED] = "a flipped bit on a stopped node",
	[HARM_FLIP_OFFSET] = "a flipped bit in a base offset",
	[HARM_LOWER_OFFSET] = "a lowered base offset",
	[HARM_EMPTY_SEGMENT] = "an emptied segment",
	[HARM_SHORTEN_SEGMENT] = "a shortened segment",
	[HARM_REMOVE_LOG_FILE] = "a removed .log file",
	[HARM_REMOVE_SEGMENT] = "a removed segment",
	[HARM_REMOVE_DIRECTORY] = "a removed directory",
	[HARM_OLD_SNAPSHOT] = "an old snapshot",
};

struct damage {
	struct client client;
	bool is_compacted;
	bool may_lose;      /* a leader may lack acknowledged records */
	struct slice batch; /* the latest one */
	unsigned acked_count, unwritten_count;
	int64_t write_pause_ms, acked_end_offset;
	struct out agreed; /* the log after the previous round, unless it is compacted */
	int64_t agreed_end_offset;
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

static const struct partition *damage_partition(const struct sim_node *n)
{
	struct uuid id = damage_topic(n->sim)->id;
	struct replica_set *set = n->life ? shard_owner(&n->life->broker, id, 0)->replicas : NULL;

	return set ? replica_set_get(set, id, 0) : NULL;
}

/* NULL: it is not open. */
static struct log *damage_log(const struct sim_node *n)
{
	const struct partition *p = damage_partition(n);

	return p ? p->log : NULL;
}

/* ---- The producer ---------------------------------------------------------------------------- */

/* The key of the producer's nth record, and whether it deletes that key. */
static uint8_t record_key(unsigned number, bool *is_tombstone)
{
	unsigned key = number / KEY_RECORDS;

	assert(key < KEYS_MAX);
	*is_tombstone = number % KEY_RECORDS == KEY_RECORDS - 1 && key % 2 == 0 && key >= KEY_LIFE;
	return (uint8_t)(*is_tombstone ? key - KEY_LIFE : key);
}

static void must(int64_t rc)
{
	assert(rc >= 0);
}

static void write_prepare(struct damage *d)
{
	struct sim *s = d->client.sim;
	struct batch_options options = BATCH_OPTIONS_DEFAULT;
	struct batch_builder builder;
	char text[VALUE_BYTES + 1];
	bool is_tombstone;
	uint8_t key = record_key(d->acked_count, &is_tombstone);
	struct slice value = {.data = (const uint8_t *)text, .len = VALUE_BYTES};

	snprintf(text, sizeof(text), "%0*u", VALUE_BYTES, d->acked_count);
	slice_unref(&d->batch);
	batch_builder_init(&builder, &options);
	must(batch_builder_add(&builder, env_wall_ms(&s->node[s->nodes].env),
			       (struct slice){.data = &key, .len = 1},
			       is_tombstone && d->is_compacted ? SLICE_NULL : value, NULL, 0));
	must(batch_builder_finish(&builder, NULL, &d->batch));
	batch_builder_fini(&builder);
}

static void write_next(void *ctx);

static void write_done(void *owner, const void *response)
{
	const struct produce_response *m = response;
	struct damage *d = owner;

	if (m && m->responses->partition_responses->error_code == KERR_NONE) {
		int64_t offset = m->responses->partition_responses->base_offset;

		if (offset < d->acked_end_offset && !d->may_lose)
			sim_fail(d->client.sim, "after %s, offset %" PRId64 " was assigned again",
				 d->round, offset);
		d->acked_end_offset = offset + 1;
		d->unwritten_count--;
		d->acked_count++;
		write_prepare(d);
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
	write_prepare(d);
	client_at(&d->client, pause_ms, write_next, d);
}

/* ---- Files ----------------------------------------------------------------------------------- */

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

static void files_list(struct files *f, struct sim_node *n, const char *dir)
{
	*f = (struct files){.env = &n->env};
	snprintf(f->dir, sizeof(f->dir), "%s", dir);
	must(f->env->ops->list(f->env, f->dir, files_add, f));
}

static const char *files_path(const struct files *f, size_t index, const char *suffix)
{
	static char path[PATH_BYTES];

	snprintf(path, sizeof(path), "%s/%020" PRId64 "%s", f->dir, f->bases[index], suffix);
	return path;
}

/* Where a batch is. */
struct spot {
	size_t index; /* of its segment */
	int64_t offset, pos;
	size_t size_bytes;
};

/* The first batch at or after `offset`. */
static struct spot files_find(const struct files *f, int64_t offset)
{
	struct spot spot = {.offset = -1};

	for (size_t i = 0; i < f->count && spot.offset < offset; i++) {
		const uint8_t *at;
		struct batch b;
		char *data;
		size_t len;

		must(env_read_file(f->env, files_path(f, i, ".log"), LOG_BYTES_MAX, &data, &len));
		at = (const uint8_t *)data;
		while (spot.offset < offset && batch_next(&b, &at, &len) > 0)
			spot = (struct spot){i, b.base_offset, b.data - (const uint8_t *)data,
					     b.size_bytes};
		free(data);
	}
	assert(spot.offset >= 0);
	return spot;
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
	struct spot spot = files_find(f, offset);
	size_t index = spot.index;
	int fd = ops->open(f->env, files_path(f, index, ".log"), ENV_WRITE);
	int64_t pos = (int64_t)world_below(w, spot.size_bytes);
	uint8_t byte;

	if (pos >= EPOCH_POS && pos < EPOCH_END_POS)
		pos = 0;
	if (d->is_compacted && pos < LENGTH_POS)
		pos = LENGTH_POS;
	if (harm == HARM_FLIP_OFFSET || harm == HARM_LOWER_OFFSET)
		pos = LENGTH_POS - 1;
	if (run_is_verbose())
		printf("%10.3f node %u gets %s: segment %" PRId64 ", offset %" PRId64
		       ", byte %" PRId64 "\n",
		       (double)world_now_us(w) / 1e6,
		       CONTAINER_OF(f->env, struct sim_node, env)->index + 1, harm_names[harm],
		       f->bases[index], spot.offset, pos);
	pos += spot.pos;
	switch (harm) {
	case HARM_EMPTY_SEGMENT: must(ops->truncate(f->env, fd, 0)); break;
	case HARM_SHORTEN_SEGMENT:
		must(ops->truncate(f->env, fd, world_below(w, 2) ? pos : spot.pos));
		break;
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
		/* An offset then tends to stay within its segment. */
		if (harm == HARM_LOWER_OFFSET)
			byte = (uint8_t)(byte - LOWERED_BY);
		else
			byte ^= (uint8_t)(1u << world_below(w, harm == HARM_FLIP_OFFSET ? 3 : 8));
		must(env_write(f->env, fd, &byte, 1, pos));
	}
	blocking_allow(true);
	must(ops->fsync(f->env, fd));
	blocking_allow(false);
	ops->close(f->env, fd);
}

static void damage_await_health(struct damage *d);

static void harm_stop(struct damage *d, struct sim_node *n)
{
	while (n->life) {
		sim_node_stop(n);
		damage_wait(d, POLL_MS, "the node has not stopped");
	}
	sim_disk_power_on(n->disk);
	if (n->sim->dirs > 1)
		sim_dirs_start_unmounted(n);
}

/* The snapshot is of the running node. */
static void harm_restore(struct damage *d, struct sim_node *n)
{
	sim_dirs_snapshot(n);
	write_start(d, SNAPSHOT_RECORDS, 150);
	damage_await_health(d);
	harm_stop(d, n);
	if (run_is_verbose())
		printf("%10.3f node %u gets %s\n", (double)sim_now_us(n->sim) / 1e6, n->index + 1,
		       harm_names[HARM_OLD_SNAPSHOT]);
	sim_dirs_restore(n);
	sim_node_start(n);
}

static void harm_replica(struct damage *d, unsigned replica, enum harm harm)
{
	struct sim *s = d->client.sim;
	struct sim_node *n = damage_node(s, replica);
	/* No two replicas have the same batch damaged. */
	uint64_t offset =
		world_below(&s->world, (uint64_t)d->agreed_end_offset / REPLICAS) * REPLICAS +
		replica;
	char dir[PATH_BYTES / 2];
	struct files files;

	snprintf(dir, sizeof(dir), "%s", log_path(damage_log(n)));
	if (harm != HARM_FLIP && harm != HARM_FLIP_ALL)
		harm_stop(d, n);
	files_list(&files, n, dir);
	harm_apply(d, &files, harm, (int64_t)offset);
	if (!n->life)
		sim_node_start(n);
}

static bool is_being_repaired(const struct sim_node *n)
{
	const struct partition *p = damage_partition(n);

	return p && p->log && (partition_is_stale(p) || log_damaged_offset(p->log) >= 0);
}

/* Crashes the node shortly after it has found its damage, or after some seconds. */
static void harm_crash(struct damage *d, struct sim_node *n)
{
	struct sim *s = n->sim;

	for (int ms = 0; ms < 3000 && !is_being_repaired(n); ms++)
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

/* The same for a compacted log. */
static const char *compacted_fault(const struct damage *d, const struct out *log)
{
	unsigned values[KEYS_MAX] = {0}, expected[KEYS_MAX] = {0}; /* number + 1; 0: none */
	const uint8_t *data = log->data;
	size_t len = log->len;
	struct batch b;

	while (batch_next(&b, &data, &len) > 0) {
		struct record_iter it;
		struct record r;

		if (!batch_crc_ok(&b))
			return "a batch has a wrong checksum";
		must(record_iter_init(&it, &b, NULL, LOG_BYTES_MAX));
		while (record_next(&it, &r) > 0) {
			char text[VALUE_BYTES + 1] = "";

			if (r.value.data)
				memcpy(text, r.value.data, VALUE_BYTES);
			values[r.key.data[0]] = r.value.data ? strtoul(text, NULL, 10) + 1 : 0;
		}
	}
	if (len > 0)
		return "a batch is malformed";
	for (unsigned number = 0; number < d->acked_count; number++) {
		bool is_tombstone;
		uint8_t key = record_key(number, &is_tombstone);

		expected[key] = is_tombstone ? 0 : number + 1;
	}
	for (unsigned key = 0; key < KEYS_MAX; key++)
		if (values[key] != expected[key])
			return expected[key] ? "a key lacks its last value"
					     : "a deleted key is back";
	return NULL;
}

/* NULL if all replicas are healthy; `agreed` then has their bytes. */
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
		struct sim_node *n = damage_node(s, i);
		struct files files;

		out_init(&logs[i], LOG_BYTES_MAX);
		files_list(&files, n, log_path(damage_log(n)));
		files_read(&files, &logs[i]);
		if (!fault)
			fault = (d->is_compacted ? compacted_fault : log_fault)(d, &logs[i]);
		if (!fault && !d->is_compacted &&
		    (logs[i].len != logs[0].len ||
		     memcmp(logs[i].data, logs[0].data, logs[0].len) != 0))
			fault = "the replicas differ";
	}
	if (!fault && !d->is_compacted)
		out_bytes(&d->agreed, logs[0].data + d->agreed.len, logs[0].len - d->agreed.len);
	if (!fault)
		d->agreed_end_offset = d->acked_end_offset;
	for (unsigned i = 0; i < REPLICAS; i++)
		out_fini(&logs[i]);
	return fault;
}

static void damage_await_health(struct damage *d)
{
	for (const char *fault = damage_fault(d); fault; fault = damage_fault(d))
		damage_wait(d, POLL_MS, fault);
}

/* ---- Damage without an intact copy ----------------------------------------------------------- */

struct tree {
	struct env *env;
	const char *path;
	struct out *records;
};

/* Collects the topic's .log files in a log directory, stray ones included. */
static int tree_read(void *ctx, const char *name, bool is_dir)
{
	const struct tree *tree = ctx;
	const char *suffix = strrchr(name, '.');
	char path[PATH_BYTES], *data;
	size_t len;

	snprintf(path, sizeof(path), "%s/%s", tree->path, name);
	if (!strstr(path, DAMAGED_TOPIC))
		return 0;
	if (is_dir)
		return tree->env->ops->list(tree->env, path, tree_read,
					    &(struct tree){tree->env, path, tree->records});
	if (!suffix || strcmp(suffix, ".log") != 0)
		return 0;
	must(env_read_file(tree->env, path, LOG_BYTES_MAX, &data, &len));
	out_bytes(tree->records, data, len);
	free(data);
	return 0;
}

/* The invariant: no repair or truncation discards the last intact copy of a committed batch. */
static void check_batches_kept(struct damage *d, int64_t damaged_offset)
{
	struct sim *s = d->client.sim;
	const uint8_t *data = d->agreed.data;
	size_t len = d->agreed.len;
	struct out records;
	struct batch b;

	out_init(&records, REPLICAS * LOG_BYTES_MAX);
	for (struct sim_node *n = s->node; n < s->node + s->nodes; n++) {
		if (!n->life)
			sim_disk_power_on(n->disk);
		for (unsigned i = 0; i < s->dirs; i++) {
			char path[SIM_DIR_PATH_MAX];

			sim_dir_path(i, path);
			must(n->ops.list(&n->env, path, tree_read,
					 &(struct tree){&n->env, path, &records}));
		}
	}
	while (batch_next(&b, &data, &len) > 0)
		if (b.base_offset != damaged_offset && b.base_offset < d->agreed_end_offset &&
		    !memmem(records.data, records.len, b.data, b.size_bytes))
			sim_fail(d->client.sim,
				 "after %s, the intact batch at offset %" PRId64 " is on no disk",
				 d->round, b.base_offset);
	out_fini(&records);
}

/* Whether the last batch, once its offset is lowered, still fits its segment in every replica. */
static bool lowered_offset_fits(struct damage *d)
{
	for (unsigned i = 0; i < REPLICAS; i++) {
		struct sim_node *n = damage_node(d->client.sim, i);
		struct files files;

		files_list(&files, n, log_path(damage_log(n)));
		if (d->agreed_end_offset - 1 - LOWERED_BY < files.bases[files.count - 1])
			return false;
	}
	return true;
}

static void damage_all_copies(struct damage *d, bool lowers_offset)
{
	struct sim *s = d->client.sim;
	/* Near the end, which recovery may truncate; half of the time in the last batch. */
	uint64_t distance = world_below(&s->world, 2) ? 0 : world_below(&s->world, ROUND_RECORDS);
	int64_t offset = d->agreed_end_offset - 1 - (int64_t)distance;
	enum harm harm = world_below(&s->world, 2) ? HARM_FLIP_OFFSET : HARM_FLIP_STOPPED;
	bool crashes = world_below(&s->world, 2);
	struct sim_node *nodes[REPLICAS];
	struct files files[REPLICAS];

	damage_begin_round(d, "damage to one batch in every replica");
	/* After a clean shutdown, the last base offset gives the log end. */
	if (lowers_offset) {
		for (int i = 0; i < ROUND_RECORDS && !lowered_offset_fits(d); i++) {
			write_start(d, 1, 1);
			damage_await_health(d);
		}
		offset = d->agreed_end_offset - 1;
		harm = HARM_LOWER_OFFSET;
		crashes = false;
	}
	damage_wait(d, SETTLE_MS, "the high watermark is not checkpointed");
	damage_await_health(d);
	for (unsigned i = 0; i < REPLICAS; i++) {
		nodes[i] = damage_node(s, i);
		files_list(&files[i], nodes[i], log_path(damage_log(nodes[i])));
	}
	for (unsigned i = 0; i < REPLICAS; i++) {
		if (crashes)
			sim_node_crash(nodes[i], true, "before the damage");
		harm_stop(d, nodes[i]);
		harm_apply(d, &files[i], harm, offset);
	}
	for (unsigned i = 0; i < REPLICAS; i++)
		sim_node_start(nodes[i]);
	damage_wait(d, 2 * SETTLE_MS, "the repairs have not ended");
	check_batches_kept(d, offset);
}

/* ---- The scenario ---------------------------------------------------------------------------- */

static void ignore_response(void *owner UNUSED, const void *response UNUSED)
{
}

static struct damage *damage_new(struct sim *s, bool is_compacted)
{
	struct create_topics_request_creatable_topic_config configs[] = {
		{STR_LIT("internal.segment.bytes"), STR_LIT(SEGMENT_BYTES)},
		/* While a repair's .deleted file remains, removing the first segment looks like
		 * retention. */
		{STR_LIT("file.delete.delay.ms"), STR_LIT("0")},
		{STR_LIT("cleanup.policy"), str_of(is_compacted ? "compact" : "delete")},
		{STR_LIT("delete.retention.ms"), STR_LIT("1000")},
	};
	const struct create_topics_request_creatable_topic topic = {
		.name = STR_LIT(DAMAGED_TOPIC),
		.num_partitions = 1,
		.replication_factor = REPLICAS,
		.configs = configs,
		.configs_count = ARRAY_LEN(configs),
	};
	struct damage *d = xcalloc(1, sizeof(*d));

	client_init(&d->client, s);
	d->client.topic = topic.name;
	d->is_compacted = is_compacted;
	out_init(&d->agreed, LOG_BYTES_MAX);
	/* Clocks must agree to within delete.retention.ms. */
	for (unsigned i = 0; i < s->nodes; i++)
		s->node[i].clock_offset_us = 0;

	damage_begin_round(d, "the start of the damage scenario");
	while (!damage_topic(s)) {
		client_create_topic(&d->client, &topic, ignore_response, d);
		damage_wait(d, 500, "the topic is missing");
	}
	write_start(d, FIRST_RECORDS, 1);
	damage_await_health(d);
	return d;
}

void scenario_damage(struct sim *s, bool is_compacted, bool lowers_offset)
{
	struct damage *d = damage_new(s, is_compacted);

	for (unsigned replica = 0; replica < REPLICAS; replica++) {
		enum harm harm = (enum harm)world_below(&s->world,
							is_compacted ? HARM_FLIP_ALL : HARM_COUNT);

		damage_begin_round(d, harm_names[harm]);
		if (harm == HARM_OLD_SNAPSHOT)
			harm_restore(d, damage_node(s, replica));
		write_start(d, ROUND_RECORDS, 200);
		for (unsigned i = 0; i < REPLICAS && harm != HARM_OLD_SNAPSHOT; i++)
			if (i == replica || harm == HARM_FLIP_ALL)
				harm_replica(d, i, harm);
		if (world_below(&s->world, 3) == 0)
			harm_crash(d, damage_node(s, replica));
		damage_await_health(d);
	}
	if (!is_compacted)
		damage_all_copies(d, lowers_offset);
}

/* ---- Faults and an operator's steps in any order --------------------------------------------- */

/* No step waits for the recovery from an earlier one. One replica is spared the loss of files, so
 * every batch that was committed at the start must remain on some disk, whatever the operator
 * does. Each unclean election must take the best live log (checks.c). In the end all replicas must
 * be in sync and equal, and accept writes. */
enum step {
	STEP_START,
	STEP_STOP,
	STEP_CRASH,
	STEP_BLACKOUT, /* leaves no replica eligible */
	STEP_FULL,     /* this and the next begin the fault, or end it */
	STEP_HUNG,
	STEP_ELECT,
	/* not for the spared replica */
	STEP_WIPE,
	STEP_RESTORE,
	STEP_FLIP,
	STEP_COUNT,
};

static const char *const step_names[] = {
	[STEP_START] = "a start",
	[STEP_STOP] = "a shutdown",
	[STEP_CRASH] = "a crash",
	[STEP_BLACKOUT] = "a power cut, with all other nodes",
	[STEP_FULL] = "a full or freed disk",
	[STEP_HUNG] = "a hung or resumed disk",
	[STEP_ELECT] = "an unclean election",
	[STEP_WIPE] = "a wiped disk",
	[STEP_RESTORE] = "a restored snapshot",
	[STEP_FLIP] = "a flipped bit",
};

static void step_elect(struct damage *d)
{
	const struct elect_leaders_request all = {.election_type = ELECTION_UNCLEAN,
						  .topic_partitions_count = -1,
						  .timeout_ms = 1000};

	client_ask(&d->client, client_any_broker(&d->client), API_ELECT_LEADERS, 2, &all,
		   ignore_response, d);
}

/* Only in batches that the spared replica has too, so that a repair is possible. */
static void step_flip(struct damage *d, struct sim_node *n)
{
	int64_t offset = (int64_t)world_below(&n->sim->world, (uint64_t)d->agreed_end_offset);
	const struct log *log = n->life && n->life->is_running ? damage_log(n) : NULL;
	struct files files;

	if (!log || log_end_offset(log) <= offset)
		return;
	files_list(&files, n, log_path(log));
	harm_apply(d, &files, HARM_FLIP, offset);
}

static void step_blackout(struct sim *s)
{
	for (struct sim_node *n = s->node; n < s->node + s->nodes; n++)
		sim_node_crash(n, true, "all at once");
	for (struct sim_node *n = s->node; n < s->node + s->nodes; n++)
		sim_node_start(n);
}

static void step_replace_disk(struct sim_node *n, bool has_snapshot)
{
	sim_node_crash(n, true, "its disk is lost");
	sim_disk_power_on(n->disk);
	n->is_full = n->is_hung = false;
	if (has_snapshot) {
		sim_dirs_restore(n);
		sim_dirs_snapshot(n);
	} else {
		sim_dirs_wipe(n);
	}
}

static void step_take(struct damage *d, struct sim_node *n, enum step step)
{
	damage_begin_round(d, step_names[step]);
	if (run_is_verbose())
		printf("%10.3f node %u gets %s\n", (double)sim_now_us(n->sim) / 1e6, n->index + 1,
		       d->round);
	switch (step) {
	case STEP_STOP: sim_node_stop(n); break;
	case STEP_CRASH: sim_node_crash(n, true, "by chance"); break;
	case STEP_BLACKOUT: step_blackout(n->sim); break;
	case STEP_FULL: n->is_full = !n->is_full; break;
	case STEP_HUNG: n->is_hung = !n->is_hung; break;
	case STEP_ELECT: step_elect(d); break;
	case STEP_WIPE:
	case STEP_RESTORE: step_replace_disk(n, step == STEP_RESTORE); break;
	case STEP_FLIP: step_flip(d, n); break;
	default:
		if (!n->life)
			sim_node_start(n);
	}
}

/* A partition with fewer replicas than the damaged topic may have had all of them wiped. */
static void topic_accept_loss(void *ctx, const struct image_topic *before UNUSED,
			      const struct image_topic *topic)
{
	struct damage *d = ctx;

	for (int32_t i = 0; i < topic->partition_count; i++)
		if (topic->partitions[i].leader < 0 &&
		    topic->partitions[i].replicas.count < REPLICAS)
			client_configure(&d->client, CONFIG_RESOURCE_TOPIC, topic->name,
					 STR_LIT("unclean.leader.election.enable"), STR_LIT("true"),
					 ignore_response, d);
}

static void accept_losses(struct damage *d)
{
	const struct image *none = image_empty();

	image_diff_topics(none, checks_newest_image(d->client.sim), topic_accept_loss, d);
	image_unref(none);
}

/* The manual's procedure: fix the disks, start all nodes, and elect the missing leaders. As a last
 * resort, accept the loss of the other topics' records. */
static void any_order_recover(struct damage *d)
{
	struct sim *s = d->client.sim;

	damage_begin_round(d, "the last of the steps in any order");
	while (d->unwritten_count > 0 || !checks_are_whole(s)) {
		for (struct sim_node *n = s->node; n < s->node + s->nodes; n++) {
			n->is_full = n->is_hung = false;
			if (!n->life)
				sim_node_start(n);
		}
		damage_wait(d, SETTLE_MS, "the cluster has not recovered");
		if (d->end_us - sim_now_us(s) < LIMIT_MS * 1000 / 2)
			accept_losses(d);
		step_elect(d);
	}
}

void scenario_any_order(struct sim *s)
{
	struct damage *d = damage_new(s, false);
	struct world *w = &s->world;
	uint64_t spared = world_below(w, REPLICAS);
	struct sim_node *nodes[REPLICAS];

	s->sole_client = &d->client;
	s->ends_with_damage = true;
	for (unsigned i = 0; i < REPLICAS; i++) {
		nodes[i] = damage_node(s, i);
		harm_stop(d, nodes[i]);
		sim_node_configure(nodes[i]); /* to scrub */
		sim_node_start(nodes[i]);
		damage_await_health(d);
		sim_dirs_snapshot(nodes[i]);
	}
	write_start(d, ROUND_RECORDS, 1);
	damage_await_health(d);
	damage_wait(d, SETTLE_MS, "the high watermark is not checkpointed");

	d->may_lose = true;
	write_start(d, SNAPSHOT_RECORDS, 500);
	for (int i = 0; i < ANY_ORDER_STEPS; i++) {
		uint64_t replica = world_below(w, REPLICAS);
		enum step step =
			(enum step)world_below(w, replica == spared ? STEP_WIPE : STEP_COUNT);

		if (!nodes[replica]->life && world_below(w, 3) > 0)
			step = STEP_START;
		step_take(d, nodes[replica], step);
		damage_wait(d, (int64_t)world_below(w, 3000), "the step has not ended");
		check_batches_kept(d, -1);
	}
	d->write_pause_ms = POLL_MS;
	any_order_recover(d);
	write_start(d, 1, 1);
	any_order_recover(d);
	check_batches_kept(d, -1);
	d->agreed.len = 0; /* some may be in stray directories only */
	damage_await_health(d);
}
