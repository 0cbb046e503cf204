#include "cmd/consumer/scan.h"

#include "base/clock.h"
#include "output/print.h"
#include "output/size_text.h"

#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

struct collector *scan_collector_new(const struct consumer_args *args)
{
	struct collector_options options = {.records_max = SIZE_MAX,
					    .memory_bytes_max = (size_t)args->memory_bytes_max};

	if (!args->is_tail && !consumer_collects(args))
		return NULL;
	if (!args->max_memory)
		options.memory_bytes_max = collector_memory_default();
	if (args->is_tail) {
		options.kind = COLLECT_NEWEST;
		options.records_max = (size_t)args->tail;
	} else if (args->is_latest) {
		options.kind = COLLECT_LATEST;
		options.order = args->sort ? ORDER_BY_TIME : ORDER_BY_KEY;
	} else {
		options.kind = COLLECT_OLDEST;
		if (args->max_messages > 0)
			options.records_max = (size_t)args->max_messages;
	}
	return collector_new(&options);
}

int scan_collect(struct consuming *k, const struct record_view *v, struct err *err)
{
	const struct consumer_args *args = k->args;
	const char *option = "--sort", *fewer = "records with --offset, --until or a filter";

	if (collector_add(k->collector, v) == 0)
		return 0;
	if (args->is_tail) {
		option = "--tail";
		fewer = "records";
	} else if (args->is_latest) {
		option = "--latest";
		fewer = "keys with --grep-key or --partition";
	}

	const int64_t bytes_max =
		args->max_memory ? args->memory_bytes_max : (int64_t)collector_memory_default();

	k->has_record_failed = true;
	return err_set(err, E_TOO_LARGE,
		       "%s exceeds its memory limit of %s%s after %" PRId64
		       " records; raise --max-memory, or select fewer %s",
		       option, size_text(&k->run->arena, bytes_max),
		       args->max_memory ? "" : ", half of the process's,", k->walk.read_count,
		       fewer);
}

size_t scan_finish(struct consuming *k)
{
	const struct collector_summary summary = collector_finish(k->collector);

	if (summary.null_key_count > 0)
		output_note(k->run, "ignored %" PRIu64 " record%s without a key",
			    summary.null_key_count, summary.null_key_count == 1 ? "" : "s");
	if (summary.moved_key_count > 0)
		output_note(k->run,
			    "%zu key%s in more than one partition; the newest timestamp decides",
			    summary.moved_key_count,
			    summary.moved_key_count == 1 ? " is" : "s are");
	return summary.record_count;
}

void scan_progress_start(struct consuming *k)
{
	struct stat st;

	if (!k->args->policy->shows_progress || !range_has_end(&k->walk.range) || k->exec)
		return;
	k->is_output_piped =
		fstat(STDOUT_FILENO, &st) == 0 && (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode));
	progress_start(&k->progress, "reading", "records", 0);
}

void scan_progress_update(struct consuming *k)
{
	/* Counting the remaining offsets visits every partition. */
	if (!k->progress.is_on || clock_mono_ms() < k->progress.redraw_ms)
		return;

	int64_t remaining = range_remaining(&k->walk.range, k->consumer);

	/* Nothing is known yet, or the run waits for its end time. */
	if (remaining == 0) {
		progress_hide();
		return;
	}
	/* --tail does not know how far back it will read. */
	k->progress.total = k->args->is_tail ? 0 : k->walk.read_count + remaining;
	walk_label_progress(&k->walk, &k->progress);
	progress_at(&k->progress, k->walk.read_count);
}

void scan_progress_yield(struct consuming *k)
{
	if (k->decoding.formatter.kind == FORMAT_NOTHING)
		return;
	if (k->is_output_piped) {
		/* The reader may write to the terminal at any time from now on. */
		progress_end(&k->progress);
	} else if (print_to_terminal()) {
		progress_hide();
		k->progress.redraw_ms = clock_mono_ms() + PROGRESS_DELAY_MS;
	}
}

void scan_report_partial(const struct consuming *k)
{
	print_error("%s: interrupted after reading %" PRId64 " records; the result is partial%s\n",
		    k->run->name, k->walk.read_count,
		    k->args->is_latest ? ", and may have outdated values and deleted keys" : "");
}
