/* The leader epochs of a log and where each began: leader-epoch-checkpoint. */
#include "base/err.h"
#include "base/mem.h"
#include "log/checkpoint.h"
#include "log/log_int.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

/* Each file takes two syncs. Those of all partitions at once, as for a new topic or after a
 * failover, would raise the producers' latency. */
#define WRITEBACK_INTERVAL_US ((int64_t)500 * 1000)
#define WRITEBACK_LOGS_MAX 4

void epochs_fini(struct epochs *e)
{
	free(e->entries);
	*e = (struct epochs){0};
}

static void epochs_push(struct epochs *e, int32_t leader_epoch, int64_t start_offset)
{
	if (!e->entries) { /* most logs have one for ever */
		e->cap = 1;
		e->entries = xmalloc(sizeof(*e->entries));
	}
	e->entries = grow_array(e->entries, e->count, &e->cap, sizeof(*e->entries));
	e->entries[e->count++] = (struct epoch_entry){leader_epoch, start_offset};
}

static int epochs_line(void *ctx, const struct str *words)
{
	int64_t epoch, offset;

	if (checkpoint_number(words[0], &epoch) < 0 || checkpoint_number(words[1], &offset) < 0)
		return E_MALFORMED;
	if (epoch < 0 || epoch > INT32_MAX || offset < 0)
		return E_MALFORMED;
	(void)epochs_assign(ctx, (int32_t)epoch, offset);
	return 0;
}

int epochs_load(struct log *log, struct err *err)
{
	char *path = xasprintf("%s/" EPOCHS_FILE, log->path);
	int rc = checkpoint_read(log_env(log), path, 2, epochs_line, &log->epochs);

	log->epochs.is_stored_empty = rc == 0 && log->epochs.count == 0;
	/* log_open() finds the epochs in the batches again. */
	if (rc == -ENOENT || rc == E_MALFORMED) {
		epochs_fini(&log->epochs);
		log->epochs.is_lost = true;
		rc = 0;
	}
	if (rc < 0)
		rc = err_sys(err, rc, "%s", path);
	free(path);
	return rc;
}

int epochs_parse(struct epochs *e, struct slice text)
{
	const char *at = (const char *)text.data;

	return checkpoint_parse(at, at + text.len, 2, epochs_line, e);
}

void epochs_format(const struct epochs *e, struct out *out)
{
	checkpoint_begin(out, e->count);
	for (size_t i = 0; i < e->count; i++)
		out_printf(out, "%" PRId32 " %" PRId64 "\n", e->entries[i].leader_epoch,
			   e->entries[i].start_offset);
}

struct slice epochs_text(const struct epochs *e)
{
	struct slice text;
	struct out out;

	epochs_format(e, &out);
	text = slice_copy(out.data, out.len);
	out_fini(&out);
	return text;
}

void epochs_note_stored(struct log *log, struct slice text, int64_t start_offset)
{
	struct epochs *e = &log->epochs, stored = {0};
	struct slice current = epochs_text(e);
	int rc = epochs_parse(&stored, text);

	assert(rc == 0);
	e->is_stored_empty = stored.count == 0;
	e->is_unwritten = current.len != text.len || memcmp(current.data, text.data, text.len) != 0;
	e->is_start_unwritten &= e->is_unwritten && start_offset != log_start_offset(log);
	log->stored_start_offset = start_offset;
	/* Records were appended to a log that the file calls empty: see log_acknowledged_end(). */
	if (e->is_stored_empty && e->count > 0)
		log->sync.flush_offset = log->end_offset;
	slice_unref(&current);
	epochs_fini(&stored);
}

int64_t log_stored_start_offset(const struct log *log)
{
	int64_t offset = log_start_offset(log);

	return log->epochs.is_start_unwritten ? MIN(log->stored_start_offset, offset) : offset;
}

bool epochs_assign(struct epochs *e, int32_t leader_epoch, int64_t start_offset)
{
	size_t kept = e->count;

	assert(leader_epoch >= 0 && start_offset >= 0);
	if (kept > 0 && e->entries[kept - 1].leader_epoch == leader_epoch &&
	    e->entries[kept - 1].start_offset <= start_offset)
		return false;
	while (kept > 0 && (e->entries[kept - 1].leader_epoch >= leader_epoch ||
			    e->entries[kept - 1].start_offset >= start_offset))
		kept--;
	e->count = kept;
	epochs_push(e, leader_epoch, start_offset);
	return true;
}

bool epochs_truncate_end(struct epochs *e, int64_t offset)
{
	size_t before = e->count;

	while (e->count > 0 && e->entries[e->count - 1].start_offset >= offset)
		e->count--;
	return e->count != before;
}

bool epochs_truncate_start(struct epochs *e, int64_t offset)
{
	size_t first = 0;

	while (first + 1 < e->count && e->entries[first + 1].start_offset <= offset)
		first++;
	if (e->count == 0 || (first == 0 && e->entries[0].start_offset >= offset))
		return false;
	memmove(e->entries, e->entries + first, (e->count - first) * sizeof(*e->entries));
	e->count -= first;
	if (e->entries[0].start_offset < offset)
		e->entries[0].start_offset = offset;
	return true;
}

int epochs_restore_start(struct log *log, bool *changed)
{
	struct epochs known = log->epochs, *e = &log->epochs;
	int64_t until = known.count ? known.entries[0].start_offset : log->end_offset;
	int rc = 0;

	if (until <= log->start_offset)
		return 0;
	*e = (struct epochs){.is_unwritten = known.is_unwritten,
			     .is_stored_empty = known.is_stored_empty};
	for (size_t i = 0; rc == 0 && i < log->segment_count; i++) {
		struct header_walk w = {.segment = log->segments[i]};
		struct batch b;

		while (w.segment->base_offset < until && (rc = header_walk_next(&w, &b)) == 1 &&
		       b.base_offset < until)
			if (b.partition_leader_epoch > log_latest_epoch(log) &&
			    batch_last_offset(&b) >= log->start_offset)
				*changed |= epochs_assign(e, b.partition_leader_epoch,
							  MAX(b.base_offset, log->start_offset));
		/* what is damaged is not looked for here */
		rc = rc == E_CORRUPT ? 0 : MIN(rc, 0);
	}
	for (size_t i = 0; i < known.count; i++)
		(void)epochs_assign(e, known.entries[i].leader_epoch,
				    known.entries[i].start_offset);
	epochs_fini(&known);
	return rc;
}

int32_t log_latest_epoch(const struct log *log)
{
	const struct epochs *e = &log->epochs;

	return e->count ? e->entries[e->count - 1].leader_epoch : -1;
}

int log_assign_epoch(struct log *log, int32_t leader_epoch, struct err *err)
{
	int rc = log_usable(log, err);

	/* The file can wait for the first flush behind it (see note_epochs): a broker that becomes
	 * leader of thousands of partitions at once is spared as many fsyncs. */
	if (rc == 0)
		log->epochs.is_unwritten |=
			epochs_assign(&log->epochs, leader_epoch, log->end_offset);
	return rc;
}

static bool epochs_need_writeback(const struct log *log)
{
	return !log->is_offline && log->epochs.is_unwritten &&
	       log->recovery_point < log->end_offset;
}

void log_write_epochs_later(struct log *log)
{
	/* Newest first, so that a small topic does not wait behind the backlog of a large one. */
	if (!list_linked(&log->epochs_link) && epochs_need_writeback(log))
		list_push_front(&log->pool->epochs_queue, &log->epochs_link);
}

void log_pool_write_epochs(struct log_pool *pool)
{
	if (list_empty(&pool->epochs_queue) || env_mono_us(pool->env) < pool->epochs_due_us)
		return;
	pool->epochs_due_us = env_mono_us(pool->env) + WRITEBACK_INTERVAL_US;
	for (int count = 0; count < WRITEBACK_LOGS_MAX && !list_empty(&pool->epochs_queue);) {
		struct log *log = LIST_FIRST(&pool->epochs_queue, struct log, epochs_link);

		list_remove(&log->epochs_link);
		if (epochs_need_writeback(log) && log_has_room(log)) {
			log->sync.wanted |= SYNC_EPOCHS;
			log_sync_start(log);
			count++;
		}
	}
}

void log_epoch_end(const struct log *log, int32_t leader_epoch, int32_t *epoch_found,
		   int64_t *end_offset)
{
	const struct epochs *e = &log->epochs;
	size_t i = e->count;

	*epoch_found = -1;
	*end_offset = -1;
	if (leader_epoch < 0 || e->count == 0 || leader_epoch > log_latest_epoch(log))
		return;
	if (leader_epoch < e->entries[0].leader_epoch) {
		*epoch_found = leader_epoch;
		*end_offset = e->entries[0].start_offset;
		return;
	}
	while (e->entries[i - 1].leader_epoch > leader_epoch)
		i--;
	*epoch_found = e->entries[i - 1].leader_epoch;
	*end_offset = i < e->count ? e->entries[i].start_offset : log->end_offset;
}

int32_t log_epoch_at(const struct log *log, int64_t offset)
{
	const struct epochs *e = &log->epochs;

	for (size_t i = e->count; i > 0; i--)
		if (e->entries[i - 1].start_offset <= offset)
			return e->entries[i - 1].leader_epoch;
	return -1;
}

int64_t log_epoch_start(const struct log *log, int32_t leader_epoch)
{
	const struct epochs *e = &log->epochs;

	for (size_t i = e->count; i > 0; i--)
		if (e->entries[i - 1].leader_epoch == leader_epoch)
			return e->entries[i - 1].start_offset;
	return -1;
}
