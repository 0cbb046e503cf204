#include "log/cleaner.h"

#include "base/err.h"
#include "base/mem.h"
#include "base/say.h"
#include "log/cleaner_int.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define SAY_PLACE "broker/log"
#define DEFAULT_DEDUPE_BYTES (8 * 1024 * 1024)
#define DEFAULT_LOAD_FACTOR 0.9
#define OPEN_FILES_MAX 16
/* After a full disk or too many open files the log is left alone for so long. */
#define RETRY_MS 60000

struct cleaner *cleaner_new(struct env *env, const struct cleaner_options *options)
{
	struct cleaner *c = xcalloc(1, sizeof(*c));

	c->env = env;
	if (options)
		c->options = *options;
	if (!c->options.dedupe_bytes)
		c->options.dedupe_bytes = DEFAULT_DEDUPE_BYTES;
	if (c->options.load_factor <= 0)
		c->options.load_factor = DEFAULT_LOAD_FACTOR;
	return c;
}

/* ---- The log as it was ----------------------------------------------------------------------- */

/* What the cleaner needs of the log, for a thread of its own. The log may grow meanwhile; if it
 * becomes shorter, the round is given up. */
static struct log *view_new(struct log_pool *pool, const struct log *log)
{
	struct log *v = xcalloc(1, sizeof(*v));
	struct producer *producer;

	v->pool = pool;
	v->path = xstrdup(log->path);
	v->name = v->path + (log->name - log->path);
	log_take_config(v, log->config);
	v->start_offset = log->start_offset;
	v->remote_start_offset = -1;
	v->end_offset = log->end_offset;
	v->high_watermark = log->high_watermark;
	producers_init(&v->producers);
	MAP_FOREACH(&log->producers.by_id, producer, struct producer, node)
		producers_restore(&v->producers, producer);
	for (size_t i = 0; i < log->segment_count; i++) {
		const struct segment *from = log->segments[i];
		struct segment *s = segment_new(v, from->base_offset);

		s->size_bytes = from->size_bytes;
		s->offsets.exists = from->offsets.exists;
		s->times.exists = from->times.exists;
		s->has_txn_index = from->has_txn_index;
		s->mtime_ms = from->mtime_ms;
		s->created_ms = from->created_ms;
		log_segment_insert(v, s);
	}
	return v;
}

static void view_free(struct log *v)
{
	for (size_t i = 0; i < v->segment_count; i++)
		segment_free(v->segments[i]);
	free(v->segments);
	producers_clear(&v->producers);
	log_take_config(v, NULL);
	free(v->path);
	free(v);
}

/* ---- The end of a round ---------------------------------------------------------------------- */

static void swap_undo(struct cleaner *c);

static void round_end(struct cleaner *c)
{
	if (c->phase == CLEANER_IDLE)
		return;
	if (c->is_scanning)
		batch_scan_end(&c->scan);
	c->is_scanning = false;
	swap_undo(c);
	/* Given up half-way. Where the log was may be another one by now: what stays there is
	 * removed when that is opened. */
	if (c->out && c->log)
		(void)!segment_delete(c->out, false);
	segment_free(c->out);
	c->out = NULL;
	out_fini(&c->pending);
	key_map_fini(&c->map);
	if (c->has_txns)
		clean_txns_fini(&c->txns);
	c->has_txns = false;
	free(c->keeps);
	c->keeps = NULL;
	c->keeps_cap = 0;
	view_free(c->view);
	log_pool_free(c->pool);
	if (c->log)
		c->log->cleaner = NULL;
	c->log = NULL;
	c->phase = CLEANER_IDLE;
}

/* The thread goes on for a while, with files that nobody will use. */
static void round_give_up(struct cleaner *c, bool log_stays)
{
	swap_undo(c);
	c->is_given_up = true;
	if (log_stays || !c->log)
		return;
	c->log->cleaner = NULL;
	c->log = NULL;
}

void cleaner_free(struct cleaner *c)
{
	if (!c)
		return;
	c->is_freed = true;
	if (c->is_busy) {
		round_give_up(c, false);
		return;
	}
	round_end(c);
	free(c);
}

bool cleaner_is_idle(const struct cleaner *c)
{
	return !c->is_busy && c->phase == CLEANER_IDLE;
}

void cleaner_forget(struct cleaner *c, const struct log *log)
{
	if (c->log != log)
		return;
	if (c->is_busy)
		round_give_up(c, !log->is_closed);
	else
		round_end(c);
}

const struct cleaner_stats *cleaner_get_stats(const struct cleaner *c)
{
	return &c->stats;
}

/* ---- The cleaner offset ---------------------------------------------------------------------- */

int64_t log_highest_cleaner_offset(const struct log *log)
{
	return log->is_rewound ? MAX(log->cleaner_offset, log->rewound_offset)
			       : log->cleaner_offset;
}

int log_rewind_cleaner(struct log *log, int64_t offset)
{
	int rc;

	if (offset >= log->cleaner_offset)
		return 0;
	rc = log_set_flag_file(log, LOG_DIRTY_FILE, true);
	if (rc < 0)
		return rc;
	log->rewound_offset = log_highest_cleaner_offset(log);
	log->is_rewound = true;
	log->cleaner_offset = offset;
	log->sync.wanted |= SYNC_DIRECTORY;
	return 0;
}

void log_load_cleaner_offset(struct log *log, int64_t offset)
{
	/* The log may have lost its end, or the line be that of a deleted topic. */
	bool is_too_high = offset > log_active(log)->base_offset;

	log->cleaner_offset = log->rewound_offset = offset;
	log->is_all_dirty = log->is_rewound;
	if (is_too_high) {
		(void)!log_rewind_cleaner(log, -1); /* a full disk must not prevent opening */
		log->cleaner_offset = -1;
	}
}

/* A log that is no longer compacted keeps even a void line, which explains its gaps. */
int64_t log_cleaner_offset(const struct log *log)
{
	return log->is_all_dirty && log->config->cleanup_compact ? -1 : log->cleaner_offset;
}

/* A file that cannot be removed only costs a full round after the next start. */
static void cleaner_offset_advance(struct log *log, int64_t offset)
{
	log->cleaner_offset = offset;
	log->is_all_dirty = false;
	if (log->is_rewound && offset >= log->rewound_offset)
		log->is_rewound = log_set_flag_file(log, LOG_DIRTY_FILE, false) < 0;
}

/* ---- What wants cleaning --------------------------------------------------------------------- */

static int64_t first_dirty_of(const struct log *log)
{
	int64_t offset = log->is_all_dirty ? -1 : log->cleaner_offset;

	return offset < log->start_offset || offset > log->end_offset ? log->start_offset : offset;
}

/* Records from here on stay as they are: not stable, active, or too young. */
static int64_t first_uncleanable_of(struct log *log, int64_t first_dirty, int64_t now_ms)
{
	int64_t limit = MIN(log_last_stable_offset(log), log_active(log)->base_offset);
	ssize_t first = MAX(log_segment_index(log, first_dirty), 0);

	if (log->config->min_compaction_lag_ms <= 0)
		return limit;
	for (size_t i = (size_t)first; i + 1 < log->segment_count; i++) {
		struct segment *s = log->segments[i];

		if (segment_max_timestamp(s, NULL) < 0 ||
		    segment_newest_ms(s) > now_ms - log->config->min_compaction_lag_ms)
			return MIN(limit, s->base_offset);
	}
	return limit;
}

bool cleaner_is_blocked(struct log *log)
{
	int64_t retry_in_ms;

	if (!log->config->cleanup_compact)
		return false;
	/* A round would fail at damaged bytes, and would conceal an emptied segment. */
	if (log->is_uncleanable || log_damaged_offset(log) >= 0)
		return true;
	retry_in_ms = log->clean_retry_ms - env_wall_ms(log_env(log));
	/* Further away than that: the clock was set back. */
	return retry_in_ms > 0 && retry_in_ms <= RETRY_MS;
}

double cleaner_ratio(struct log *log)
{
	int64_t first_dirty, first_uncleanable, clean = 0, cleanable = 0, now_ms;
	int64_t oldest_ms = INT64_MAX, timestamp;
	bool must_clean;
	double ratio;

	if (!log->config->cleanup_compact || log->is_offline || log->cleaner)
		return -1;
	/* Remote copies are not compacted: they need the later tombstones and abort markers. */
	if (log->tiering != LOG_TIERING_OFF)
		return -1;
	if (cleaner_is_blocked(log) || log->patch)
		return -1;
	now_ms = env_wall_ms(log_env(log));
	first_dirty = first_dirty_of(log);
	first_uncleanable = first_uncleanable_of(log, first_dirty, now_ms);
	for (size_t i = 0; i < log->segment_count; i++) {
		struct segment *s = log->segments[i];

		if (log_segment_end(log, i) <= first_dirty)
			clean += s->size_bytes;
		else if (log_segment_end(log, i) <= first_uncleanable)
			cleanable += s->size_bytes;
		if (log_segment_end(log, i) > first_dirty && i + 1 < log->segment_count &&
		    log->config->max_compaction_lag_ms != INT64_MAX &&
		    segment_first_timestamp(s, &timestamp) == 0 && timestamp > 0)
			oldest_ms = MIN(oldest_ms, timestamp);
	}
	if (cleanable == 0)
		return -1;
	ratio = (double)cleanable / (double)(clean + cleanable);
	must_clean =
		oldest_ms != INT64_MAX && oldest_ms < now_ms - log->config->max_compaction_lag_ms;
	if (must_clean)
		return 2;
	return ratio > log->config->min_cleanable_dirty_ratio ? ratio : -1;
}

void cleaner_start(struct cleaner *c, struct log *log)
{
	struct key_map_options keys = {
		.bytes = c->options.dedupe_bytes,
		.load_factor = c->options.load_factor,
	};
	struct log_pool_options pool = {
		.open_files_max = OPEN_FILES_MAX,
		.spare_bytes = log->pool->options.spare_bytes,
	};

	assert(cleaner_is_idle(c) && !log->cleaner);
	c->env->ops->random(c->env, keys.seed, sizeof(keys.seed));
	c->log = log;
	log->cleaner = c;
	c->phase = CLEANER_MAPPING;
	c->is_given_up = false;
	c->now_ms = env_wall_ms(c->env);
	c->first_dirty = first_dirty_of(log);
	c->first_uncleanable = first_uncleanable_of(log, c->first_dirty, c->now_ms);
	c->mapped_end = c->first_dirty;
	c->pool = log_pool_new(c->env, &pool);
	c->view = view_new(c->pool, log);
	keys.key_count = (size_t)MAX(c->first_uncleanable - c->first_dirty, (int64_t)0);
	key_map_init(&c->map, &keys);
	out_init(&c->pending, SIZE_MAX / 2);
	c->index = (size_t)MAX(log_segment_index(log, c->first_dirty), 0);
	say_debug("%s: cleaning from offset %" PRId64 " to %" PRId64, log->name, c->first_dirty,
		  c->first_uncleanable);
}

/* ---- Taking the place of the group: on the shard --------------------------------------------- */

/* Before the log changes: a start after a crash would take these files for its segments. */
static void swap_undo(struct cleaner *c)
{
	if (!c->is_named)
		return;
	c->is_named = false;
	(void)!log_segment_rename(c->log, c->out->base_offset, ".swap", NULL);
	c->log->sync.wanted |= SYNC_DIRECTORY; /* with the change, or the next tick */
}

static int group_swap(struct cleaner *c)
{
	struct log *log = c->log;
	struct segment *s = c->out;
	int rc;

	c->out = NULL;	/* from here on it is the log's */
	c->is_named = false;
	rc = log_segments_replace(log, c->group_limit - c->group_first, s);
	c->phase = CLEANER_REPLACED;
	/* The log is half the old one, half the new one: not even a full disk is forgiven here. */
	return rc < 0 ? log_fail(log, rc, NULL, "replacing cleaned segments") : 0;
}

/* ---- Steps ----------------------------------------------------------------------------------- */

static void step_run(struct env_work *work)
{
	work->rc = clean_round_step(CONTAINER_OF(work, struct cleaner, work));
}

/* What the shard has to do after a step. */
static int step_take_over(struct cleaner *c, enum cleaner_phase before)
{
	struct log *log = c->log;

	if (before == CLEANER_NAMED)
		return group_swap(c);
	if (c->phase == CLEANER_WRITTEN) {
		c->phase = CLEANER_NAMED;
		c->is_named = true;
		return log_segment_rename(log, c->out->base_offset, ".cleaned", ".swap");
	}
	if (c->phase == CLEANER_OVER) {
		cleaner_offset_advance(log, c->mapped_end);
		c->stats.rounds++;
		say_info("%s: cleaned up to offset %" PRId64, log->name, c->mapped_end);
		round_end(c);
	}
	return 0;
}

static int round_failed(struct cleaner *c, int rc)
{
	const struct segment *scanned = c->is_scanning ? c->scan.segment : NULL;
	bool is_damaged = scanned && scanned->is_damaged;
	struct log *log = c->log;

	/* The thread has noted it in the view. */
	if (is_damaged)
		segment_note_damage(log->segments[log_segment_index(log, scanned->base_offset)],
				    scanned->damaged_pos);
	round_end(c);
	if (rc == -ENOSPC || rc == -EDQUOT || rc == -EMFILE || rc == -ENFILE) {
		say_warn("%s: cannot be cleaned now: %s", log->name, err_text(rc));
		log->clean_retry_ms = env_wall_ms(c->env) + RETRY_MS;
		return 0;
	}
	if (rc != E_CORRUPT && rc != E_MALFORMED && rc != E_SHORT && rc != E_UNSUPPORTED &&
	    rc != E_TOO_LARGE)
		return log_fail(log, rc, NULL, "cleaning");
	say_error("%s: cannot be cleaned (%s) until the affected segment is replaced or deleted",
		  log->name, err_text(rc));
	log->is_uncleanable = !is_damaged; /* damage is tracked by its segment */
	c->stats.uncleanable_logs++;
	return 0;
}

static void step_done(struct env_work *work)
{
	struct cleaner *c = CONTAINER_OF(work, struct cleaner, work);
	int rc = work->rc;

	c->is_busy = false;
	c->stats.read_bytes += c->step_stats.read_bytes;
	c->stats.written_bytes += c->step_stats.written_bytes;
	c->stats.dropped_records += c->step_stats.dropped_records;
	if (c->is_given_up || c->log->is_offline) {
		round_end(c);
		c->result = 0;
		if (c->is_freed)
			free(c);
		return;
	}
	if (rc >= 0)
		rc = step_take_over(c, c->step_phase);
	assert_slow((c->log ? log_check(c->log) : (void)0, true));
	c->result = rc < 0 ? round_failed(c, rc) : c->phase != CLEANER_IDLE;
}

int cleaner_step(struct cleaner *c, size_t bytes_max)
{
	if (c->is_busy)
		return CLEANER_WAITS;
	if (c->phase == CLEANER_IDLE)
		return 0;
	c->is_busy = true;
	c->bytes_max = bytes_max;
	c->step_phase = c->phase;
	c->step_stats = (struct cleaner_stats){0};
	c->work = (struct env_work){.run = step_run, .done = step_done};
	c->env->ops->work(c->env, &c->work);
	return c->is_busy ? CLEANER_WAITS : c->result;
}
