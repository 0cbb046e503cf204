/* Nodes of a quorum are stopped, started, backed up, restored and wiped, lose power, and replace
 * their logs by snapshots, in any order and also a majority at once. That is outside Raft's model,
 * and the committed batches form a tree of histories. The invariants:
 *
 *	- Nodes that commit the same batch have the same log before it: histories never mix.
 *	- A node keeps what it has committed until its disk is replaced. After a power loss that
 *	  holds only for its snapshot, because committed-offset is not synced. */
#include "sim/quorum.h"

#include "base/blocking.h"
#include "base/mem.h"

#include <inttypes.h>
#include <stdio.h>

#define LOG_PATH "/data/__cluster_metadata-0"
#define BACKUP_PATH "/backup"
#define FILE_BYTES_MAX ((size_t)1 << 20)
#define STEPS 60
#define ABSENCE_STEPS 10
#define PAUSE_US_MAX 4000000
#define BATCHES_MAX 4096

/* A log up to and including a batch. Its id is its index in `known`; 0 is the empty log. */
struct prefix {
	int64_t end_offset;
	uint32_t last_crc;
	size_t parent; /* without that batch */
};

struct histories {
	struct prefix known[BATCHES_MAX];
	size_t known_count;
	size_t applied[WORLD_NODES_MAX];
	size_t committed[WORLD_NODES_MAX]; /* the node must keep it */
};

static void must(int rc)
{
	assert(rc >= 0);
}

/* ---- Invariants ------------------------------------------------------------------------------ */

static bool prefix_includes(const struct histories *h, size_t id, size_t ancestor)
{
	while (id > ancestor)
		id = h->known[id].parent;
	return id == ancestor;
}

static void prefix_apply(struct node *n, size_t id)
{
	struct histories *h = n->cluster->histories;
	size_t *committed = &h->committed[n->index];

	h->applied[n->index] = id;
	if (prefix_includes(h, id, *committed))
		*committed = id;
	else if (!prefix_includes(h, *committed, id))
		fail(n->cluster, "node %u has replaced committed records", n->index + 1);
}

void histories_check_batch(struct node *n, const struct batch *b)
{
	struct histories *h = n->cluster->histories;
	const struct prefix now = {batch_next_offset(b), b->crc, h->applied[n->index]};
	size_t id = 1;

	while (id < h->known_count &&
	       (h->known[id].end_offset != now.end_offset || h->known[id].last_crc != now.last_crc))
		id++;
	assert(id < BATCHES_MAX);
	if (id == h->known_count)
		h->known[h->known_count++] = now;
	if (h->known[id].parent != now.parent)
		fail(n->cluster, "node %u has committed offset %" PRId64 " of another history",
		     n->index + 1, b->base_offset);
	prefix_apply(n, id);
}

int64_t histories_state(const struct node *n)
{
	return (int64_t)n->cluster->histories->applied[n->index];
}

void histories_load_snapshot(struct node *n)
{
	struct snapshot_id id = raft_latest_snapshot(n->raft);
	struct snapshot_contents contents = {0};
	char path[128], name[SNAPSHOT_NAME_MAX];
	struct arena arena;

	arena_init(&arena);
	snprintf(path, sizeof(path), LOG_PATH "/%s", snapshot_name(id, name));
	if (id.end_offset > 0)
		must(snapshot_read(&n->env, path, &arena, &contents, NULL, NULL, NULL));
	arena_fini(&arena);
	n->applied = MAX(id.end_offset, 0);
	prefix_apply(n, (size_t)contents.last_timestamp_ms);
}

void histories_check_log(const struct node *n)
{
	const struct histories *h = n->cluster->histories;

	if (raft_log_end(n->raft) < h->known[h->committed[n->index]].end_offset)
		fail(n->cluster, "node %u has truncated committed records", n->index + 1);
}

/* ---- Disks ----------------------------------------------------------------------------------- */

struct transfer {
	struct env *env;
	const char *from, *to; /* to NULL: the files are removed */
};

static int transfer_file(void *ctx, const char *name, bool is_dir UNUSED)
{
	const struct transfer *t = ctx;
	char path[128], *data;
	size_t len;

	snprintf(path, sizeof(path), "%s/%s", t->from, name);
	if (!t->to)
		return t->env->ops->unlink(t->env, path);
	must(env_read_file(t->env, path, FILE_BYTES_MAX, &data, &len));
	snprintf(path, sizeof(path), "%s/%s", t->to, name);
	must(env_write_file(t->env, path, data, len));
	free(data);
	return 0;
}

/* Replaces the files of `to` by those of `from`. */
static void directory_replace(struct node *n, const char *from, const char *to)
{
	bool was_allowed = blocking_allow(true);

	if (!n->raft)
		sim_disk_power_on(n->disk);
	(void)n->ops.mkdir(&n->env, to);
	must(n->ops.list(&n->env, to, transfer_file, &(struct transfer){&n->env, to, NULL}));
	must(n->ops.list(&n->env, from, transfer_file, &(struct transfer){&n->env, from, to}));
	must(n->ops.fsync_dir(&n->env, to));
	must(n->ops.fsync_dir(&n->env, ""));
	blocking_allow(was_allowed);
}

/* ---- Steps ----------------------------------------------------------------------------------- */

enum step {
	STEP_START,
	STEP_STOP,
	STEP_POWER_LOSS,
	STEP_BACK_UP,
	STEP_RESTORE,
	STEP_WIPE,
	STEP_COUNT,
};

static void step_lose_power(struct node *n)
{
	sim_disk_crash(n->disk);
	node_crash(n, "the power fails");
	n->cluster->histories->committed[n->index] = 0;
}

static void step_replace_disk(struct node *n, bool has_backup)
{
	node_crash(n, has_backup ? "it is restored" : "it is wiped");
	n->cluster->histories->committed[n->index] = 0;
	if (has_backup) {
		directory_replace(n, BACKUP_PATH, LOG_PATH);
		return;
	}
	sim_disk_free(n->disk);
	node_init(n, n->cluster, n->index);
	node_format(n);
	directory_replace(n, LOG_PATH, BACKUP_PATH);
}

static void step_take(struct node *n, enum step step)
{
	switch (step) {
	case STEP_STOP: node_crash(n, "it is stopped"); break;
	case STEP_POWER_LOSS: step_lose_power(n); break;
	case STEP_BACK_UP: directory_replace(n, LOG_PATH, BACKUP_PATH); break;
	case STEP_RESTORE:
	case STEP_WIPE: step_replace_disk(n, step == STEP_RESTORE); break;
	default:
		if (!n->raft)
			node_start(n);
	}
}

void histories_run(struct cluster *c)
{
	struct world *w = &c->world;
	bool has_snapshots = world_below(w, 3) > 0;
	struct node *absent = NULL;

	c->histories = xcalloc(1, sizeof(*c->histories));
	c->histories->known_count = 1;
	c->is_peaceful = true;
	for (unsigned i = 0; i < c->nodes; i++)
		step_take(&c->node[i], STEP_WIPE);
	for (int i = 0; i < STEPS; i++) {
		enum step step = world_below(w, 2) ? world_below(w, STEP_COUNT) : STEP_START;
		int64_t until_us = world_now_us(w) + (int64_t)world_below(w, PAUSE_US_MAX);

		/* One node misses enough steps for the others' logs to expire. */
		if (i % ABSENCE_STEPS == 0 && absent) {
			step_take(absent, STEP_START);
			absent = NULL;
		} else if (i % ABSENCE_STEPS == 0 && i > 0) {
			absent = &c->node[world_below(w, c->nodes)];
			step_take(absent, STEP_STOP);
		}
		for (struct node *n = c->node; n < c->node + c->nodes; n++) {
			if (n->raft && raft_role(n->raft) == RAFT_LEADER)
				append_some(n);
			if (n->raft && has_snapshots && world_below(w, 2))
				node_snapshot(n);
			if (n != absent && world_below(w, 5))
				step_take(n, step);
		}
		while (world_step(w, until_us))
			;
	}
}
