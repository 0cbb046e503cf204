/* The checkpoint files of the log directories: every shard reports its partitions, shard 0 puts the
 * lines together, and a worker for each directory writes them, so that a hung disk delays no
 * other. */
#include "server/server_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/say.h"
#include "replica/replica.h"

#define SAY_PLACE "broker/checkpoints"
/* What makes the files old comes in swarms: rounds of small logs, and topics that are deleted. */
#define CLEANED_DELAY_MS 500
#define LEFT_DELAY_MS 50
#define SHORTAGE_RETRY_MS 1000
/* With very many partitions the files are written less often: that takes a twentieth of the time at
 * most. */
#define ROUND_SHARE 20
/* Anything longer is due to the disk, and must not postpone the next rounds. */
#define ROUND_MS_MAX 3000

struct checkpoint_list {
	struct checkpoint_entry *items;
	size_t count, cap;
};

/* The lines of one round: a list for each directory and kind of file. */
struct checkpoint_round {
	struct server *server;
	unsigned kinds;     /* CHECKPOINT_* */
	struct arena arena; /* names of topics */
	struct checkpoint_list (*lists)[LOG_DIR_CHECKPOINTS];
	unsigned dirs;    /* a bit for each one that it has yet to write */
	unsigned pending; /* shards that have not reported */
	int64_t began_ms;
};

struct checkpoint_write {
	struct env_work work;
	struct checkpoint_round *round;
	unsigned dir;
};

struct checkpoint_part {
	struct shard_call call;
	struct checkpoint_round *round;
	struct checkpoint_round lines; /* this shard's */
};

struct checkpoint_notice {
	struct task task;
	unsigned dir;
};

static const struct {
	enum log_dir_checkpoint file;
	unsigned kind;
} checkpoint_files[] = {
	/* A time applies only to a log that reaches its high watermark, so it is written first. */
	{LOG_DIR_IN_SYNC_TIME, CHECKPOINT_OFFSETS | CHECKPOINT_HIGH_WATERMARK},
	{LOG_DIR_RECOVERY_POINT, CHECKPOINT_OFFSETS},
	{LOG_DIR_LOG_START, CHECKPOINT_OFFSETS},
	{LOG_DIR_CLEANER, CHECKPOINT_CLEANER},
	{LOG_DIR_HIGH_WATERMARK, CHECKPOINT_HIGH_WATERMARK},
};

/* ---- Lines ---------------------------------------------------------------------------------- */

static void round_init(struct checkpoint_round *round, struct server *server, unsigned kinds)
{
	*round = (struct checkpoint_round){.server = server, .kinds = kinds};
	arena_init(&round->arena);
	round->lists = xcalloc(server->dir_count, sizeof(*round->lists));
}

static void round_fini(struct checkpoint_round *round)
{
	for (unsigned dir = 0; dir < round->server->dir_count; dir++)
		for (int which = 0; which < LOG_DIR_CHECKPOINTS; which++)
			free(round->lists[dir][which].items);
	free(round->lists);
	arena_fini(&round->arena);
}

static void round_add(struct checkpoint_round *round, unsigned dir, enum log_dir_checkpoint which,
		      struct checkpoint_entry entry)
{
	struct checkpoint_list *list = &round->lists[dir][which];

	list->items = grow_array(list->items, list->count, &list->cap, sizeof(*list->items));
	list->items[list->count++] = entry;
}

static void round_line(void *ctx, const struct replica_report *report)
{
	struct checkpoint_round *round = ctx;
	struct checkpoint_entry entry = {str_dup(&round->arena, report->topic), report->index, 0};

	if (report->in_sync_ms > 0) {
		entry.offset = report->in_sync_ms;
		round_add(round, report->dir, LOG_DIR_IN_SYNC_TIME, entry);
	}
	if (round->kinds & CHECKPOINT_HIGH_WATERMARK) {
		entry.offset = report->high_watermark;
		round_add(round, report->dir, LOG_DIR_HIGH_WATERMARK, entry);
	}
	if ((round->kinds & CHECKPOINT_CLEANER) && report->cleaner_offset >= 0) {
		entry.offset = report->cleaner_offset;
		round_add(round, report->dir, LOG_DIR_CLEANER, entry);
	}
	if (!(round->kinds & CHECKPOINT_OFFSETS))
		return;
	entry.offset = report->recovery_point;
	round_add(round, report->dir, LOG_DIR_RECOVERY_POINT, entry);
	if (report->has_log_start) {
		entry.offset = report->log_start_offset;
		round_add(round, report->dir, LOG_DIR_LOG_START, entry);
	}
}

/* Moves the lines of `from` over. */
static void round_merge(struct checkpoint_round *round, struct checkpoint_round *from)
{
	for (unsigned dir = 0; dir < round->server->dir_count; dir++) {
		for (int which = 0; which < LOG_DIR_CHECKPOINTS; which++) {
			struct checkpoint_list *list = &from->lists[dir][which];

			for (size_t i = 0; i < list->count; i++)
				round_add(round, dir, (enum log_dir_checkpoint)which,
					  list->items[i]);
		}
	}
	arena_absorb(&round->arena, &from->arena);
}

/* Writes the files; touches only the round and what of the directories is fixed. */
static int round_write(const struct checkpoint_round *round, unsigned dir)
{
	struct server *server = round->server;
	struct err err = {0};
	int rc = 0;

	if (atomic_load(&server->dirs_offline) & 1u << dir)
		return 0;
	if (round->kinds & CHECKPOINT_OFFSETS) /* the start may have freed it */
		log_dir_allocate_ballast(server->dirs[dir]);
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(checkpoint_files); i++) {
		enum log_dir_checkpoint which = checkpoint_files[i].file;
		const struct checkpoint_list *list = &round->lists[dir][which];

		if (which == LOG_DIR_IN_SYNC_TIME && list->count == 0)
			continue; /* an outdated time only overestimates an absence */
		if (round->kinds & checkpoint_files[i].kind)
			rc = log_dir_write_checkpoint(server->dirs[dir], which, list->items,
						      list->count, &err);
	}
	if (rc < 0)
		say_error("%s", err_message(&err));
	return rc;
}

/* ---- In the background ---------------------------------------------------------------------- */

/* What the next round writes. A directory is in one round at a time, or an older one could
 * overwrite a newer one's files. */
static unsigned checkpoints_due(const struct server *server)
{
	unsigned kinds = 0;

	for (unsigned dir = 0; dir < server->dir_count; dir++)
		if (!(server->checkpointing_dirs & 1u << dir))
			kinds |= server->checkpoints_wanted[dir];
	return kinds;
}

/* Schedules a round if more is due than `was_due`. */
static void checkpoints_schedule(struct server *server, unsigned was_due, int64_t delay_ms)
{
	unsigned due = checkpoints_due(server);

	if (due == CHECKPOINT_CLEANER)
		delay_ms = MAX(delay_ms, CLEANED_DELAY_MS);
	if (due != was_due && atomic_load(&server->state) == SERVER_RUNNING)
		shard_timer_start(&server->shards[0].shard, &server->soon_timer, delay_ms);
}

static void checkpoints_want(struct server *server, unsigned kinds)
{
	unsigned was_due;

	if (atomic_load(&server->state) != SERVER_RUNNING)
		return; /* the start asks for all of them, the stop writes them */
	was_due = checkpoints_due(server);
	for (unsigned dir = 0; dir < server->dir_count; dir++)
		server->checkpoints_wanted[dir] |= kinds;
	checkpoints_schedule(server, was_due, LEFT_DELAY_MS);
}

static void round_free(struct checkpoint_round *round)
{
	round_fini(round);
	free(round);
}

static void notice_arrived(struct task *task, struct shard *on)
{
	struct checkpoint_notice *notice = CONTAINER_OF(task, struct checkpoint_notice, task);

	if (on->replicas)
		replica_set_checkpointed(on->replicas, notice->dir);
	free(notice);
}

/* Tells the shards that the files of `dir` are written, unless a replica may have left since. */
static void checkpoints_notify(struct server *server, unsigned dir)
{
	if (atomic_load(&server->state) != SERVER_RUNNING ||
	    (server->checkpoints_wanted[dir] & CHECKPOINT_OFFSETS))
		return;
	for (unsigned i = 0; i < server->broker.shard_count; i++) {
		struct checkpoint_notice *notice = xmalloc(sizeof(*notice));

		*notice = (struct checkpoint_notice){.task.run = notice_arrived, .dir = dir};
		shard_post(server->broker.shards[i], &notice->task);
	}
}

static void write_run(struct env_work *work)
{
	const struct checkpoint_write *write = CONTAINER_OF(work, struct checkpoint_write, work);

	work->rc = round_write(write->round, write->dir);
}

static void write_done(struct env_work *work)
{
	struct checkpoint_write *write = CONTAINER_OF(work, struct checkpoint_write, work);
	struct checkpoint_round *round = write->round;
	struct server *server = round->server;
	unsigned was_due = checkpoints_due(server);
	int64_t delay_ms = LEFT_DELAY_MS;

	server->checkpoints_took_ms = MIN(clock_mono_ms() - round->began_ms, ROUND_MS_MAX);
	server->checkpointing_dirs &= ~(1u << write->dir);
	if (log_is_shortage(work->rc)) {
		server->checkpoints_wanted[write->dir] |= round->kinds;
		delay_ms = SHORTAGE_RETRY_MS;
	}
	checkpoints_schedule(server, was_due, delay_ms);
	if (work->rc == 0)
		checkpoints_notify(server, write->dir);
	if (log_dir_is_failure(work->rc))
		server_dir_failed(&server->shards[0], write->dir,
				  "a checkpoint could not be written");
	round->dirs &= ~(1u << write->dir);
	if (round->dirs == 0)
		round_free(round);
	free(write);
}

static void part_there(struct shard_call *call, struct shard *on)
{
	struct checkpoint_part *part = CONTAINER_OF(call, struct checkpoint_part, call);

	replica_set_report(on->replicas, round_line, &part->lines);
}

static void part_back(struct shard_call *call)
{
	struct checkpoint_part *part = CONTAINER_OF(call, struct checkpoint_part, call);
	struct checkpoint_round *round = part->round;
	struct env *env = call->from->env;

	round_merge(round, &part->lines);
	round_fini(&part->lines);
	free(part);
	if (--round->pending > 0)
		return;
	if (atomic_load(&round->server->state) != SERVER_RUNNING) {
		round_free(round); /* the stop writes them all */
		return;
	}
	for (unsigned dir = 0; dir < round->server->dir_count; dir++) {
		struct checkpoint_write *write;

		if (!(round->dirs & 1u << dir))
			continue;
		write = xmalloc(sizeof(*write));
		*write = (struct checkpoint_write){
			{.run = write_run, .done = write_done}, round, dir};
		env->ops->work(env, &write->work);
	}
}

static void round_start(struct timer *timer)
{
	struct server *server = CONTAINER_OF(timer, struct server, soon_timer);
	struct checkpoint_round *round = xcalloc(1, sizeof(*round));
	unsigned kinds = checkpoints_due(server);

	assert(kinds != 0);
	round_init(round, server, kinds);
	round->began_ms = clock_mono_ms();
	for (unsigned dir = 0; dir < server->dir_count; dir++) {
		if (!server->checkpoints_wanted[dir] || (server->checkpointing_dirs & 1u << dir))
			continue;
		server->checkpoints_wanted[dir] = 0;
		round->dirs |= 1u << dir;
	}
	server->checkpointing_dirs |= round->dirs;
	round->pending = server->broker.shard_count;
	for (unsigned i = 0; i < server->broker.shard_count; i++) {
		struct checkpoint_part *part = xcalloc(1, sizeof(*part));

		part->call = (struct shard_call){.there = part_there, .back = part_back};
		part->round = round;
		round_init(&part->lines, server, kinds);
		shard_call(&server->shards[0].shard, server->broker.shards[i], &part->call);
	}
}

static void checkpoint_timer_start(struct server *server, struct timer *timer)
{
	struct shard *shard = &server->shards[0].shard;
	enum config_key interval = timer == &server->checkpoint_timer
					   ? CONFIG_LOG_FLUSH_OFFSET_CHECKPOINT_INTERVAL_MS
					   : CONFIG_REPLICA_HIGH_WATERMARK_CHECKPOINT_INTERVAL_MS;
	int64_t wait_ms = config_i64(shard->config, interval);

	shard_timer_start(shard, timer, MAX(wait_ms, server->checkpoints_took_ms * ROUND_SHARE));
}

static void offsets_due(struct timer *timer)
{
	struct server *server = CONTAINER_OF(timer, struct server, checkpoint_timer);

	checkpoints_want(server, CHECKPOINT_OFFSETS);
	checkpoint_timer_start(server, timer);
}

static void high_watermark_due(struct timer *timer)
{
	struct server *server = CONTAINER_OF(timer, struct server, high_watermark_timer);

	if (atomic_exchange(&server->has_moved, false))
		checkpoints_want(server, CHECKPOINT_HIGH_WATERMARK);
	checkpoint_timer_start(server, timer);
}

static void cleaned_arrived(struct task *task, struct shard *on)
{
	free(task);
	checkpoints_want(shard_impl(on)->server, CHECKPOINT_CLEANER);
}

void checkpoints_cleaned(struct server *server)
{
	struct task *task = xcalloc(1, sizeof(*task));

	task->run = cleaned_arrived;
	shard_post(&server->shards[0].shard, task);
}

void checkpoints_left(struct server *server)
{
	checkpoints_want(server,
			 CHECKPOINT_OFFSETS | CHECKPOINT_HIGH_WATERMARK | CHECKPOINT_CLEANER);
}

void checkpoints_start(struct server *server)
{
	server->checkpoint_timer.fire = offsets_due;
	server->high_watermark_timer.fire = high_watermark_due;
	server->soon_timer.fire = round_start;
	checkpoint_timer_start(server, &server->checkpoint_timer);
	checkpoint_timer_start(server, &server->high_watermark_timer);
	/* some may have left while the broker was down */
	checkpoints_left(server);
}

void checkpoints_stop(struct server *server)
{
	shard_timer_stop(&server->shards[0].shard, &server->checkpoint_timer);
	shard_timer_stop(&server->shards[0].shard, &server->high_watermark_timer);
	shard_timer_stop(&server->shards[0].shard, &server->soon_timer);
}

/* ---- At the stop ---------------------------------------------------------------------------- */

static void report_now(struct server_shard *s, void *arg)
{
	replica_set_report(s->shard.replicas, round_line, arg);
}

int checkpoints_write_all(struct server *server, bool *ok)
{
	struct checkpoint_round round;
	int first_rc = 0;

	round_init(&round, server,
		   CHECKPOINT_OFFSETS | CHECKPOINT_HIGH_WATERMARK | CHECKPOINT_CLEANER);
	for (unsigned i = 0; i < server->broker.shard_count; i++)
		shard_run(&server->shards[i], report_now, &round);
	for (unsigned dir = 0; dir < server->dir_count; dir++) {
		int rc = round_write(&round, dir);

		ok[dir] &= rc == 0;
		first_rc = first_rc ? first_rc : rc;
	}
	round_fini(&round);
	return first_rc;
}
