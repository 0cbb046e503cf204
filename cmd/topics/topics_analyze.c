/* topics analyze and count: read a range of one topic once, without a group.
 *
 * A partition is read up to the last stable offset that it had at the start. One that fails is left
 * out, and the others go on. */
#include "cmd/cli/process/signals.h"
#include "cmd/cli/records/place_opt.h"
#include "cmd/cli/terminal/progress.h"
#include "cmd/topics/analysis.h"
#include "cmd/topics/topics_int.h"

#include "base/clock.h"
#include "output/print.h"
#include "schema/config.h"
#include "wire/errors.h"

#include <string.h>

/* Fetched batches that wait to be counted. */
#define SCAN_BUFFER_BYTES ((size_t)64 << 20)

struct scan {
	struct topics *topics;
	struct analysis *analysis;
	struct uuid topic_id;
	struct consumer *consumer;
	struct walk walk;
	struct progress progress; /* in offsets */
	int64_t done_count;       /* offsets */
	int32_t open_count;       /* partitions that are neither complete nor failed */
	struct err failure;       /* of the first partition that failed */
};

static bool partition_is_open(const struct analysis_partition *p)
{
	return !p->error && !analysis_partition_is_complete(p);
}

/* The consumer calls this from a poll, so it is left to scan_read() to unassign the partition. */
static void scan_fail(void *ctx, struct str topic UNUSED, int32_t index, const struct err *why)
{
	struct scan *s = ctx;
	struct analysis_partition *p = &s->analysis->partitions[index];

	if (!partition_is_open(p))
		return;
	p->error = arena_strdup(s->topics->arena, err_message(why));
	s->open_count--;
	if (s->failure.code == 0)
		s->failure = *why;
}

static void scan_fail_all(struct scan *s, const struct err *why)
{
	for (int32_t i = 0; i < s->analysis->partition_count; i++)
		scan_fail(s, s->analysis->topic, i, why);
}

/* ---- The range ---------------------------------------------------------------------------- */

int topics_analyze_check(struct topics *t, struct err *err)
{
	const struct topics_args *args = t->args;

	if (args->topics.count != 1)
		return err_set(err, E_USAGE, "%s%s requires exactly one topic", VERB_TYPED(t->run));
	t->from.kind = PLACE_BEGINNING;
	t->until.kind = PLACE_END;
	if (opt_conflict(t->run, "since", "offset", err) < 0 ||
	    place_opt_parse(t->run, "since", args->since, PLACE_OPT_TIME, &t->from, err) < 0 ||
	    place_opt_parse(t->run, "offset", args->offset, 0, &t->from, err) < 0 ||
	    place_opt_parse_until(t->run, args->until, 0, t->from, &t->until, err) < 0)
		return E_USAGE;
	t->times = time_window_of(t->from, t->until, walk_time_rule(t->run, args->exact_times));
	return 0;
}

/* Fills in the partitions and their leaders. */
static int scan_find_topic(struct scan *s, struct err *err)
{
	struct topics *t = s->topics;
	struct analysis *a = s->analysis;
	const struct client_topic *topic;
	struct topic_names matched;
	int rc;

	client_expect_topic(t->client, a->topic);
	rc = client_refresh_wait(t->client, err);
	if (rc < 0)
		return rc;
	topic = client_topic(t->client, a->topic);
	if (!topic->is_known || topic->partition_count == 0) {
		/* Explains a missing or forbidden topic as the other actions do. */
		rc = topics_match(t, &matched, NULL, err);
		return rc < 0 ? rc
			      : err_set(err, E_NOT_FOUND,
					"no topic is named '%.*s' (%s%s takes no pattern)",
					STR(a->topic), VERB_TYPED(t->run));
	}
	s->topic_id = topic->id;
	s->open_count = a->partition_count = topic->partition_count;
	a->partitions = arena_array(t->arena, (size_t)a->partition_count, sizeof(*a->partitions));
	for (int32_t i = 0; i < a->partition_count; i++)
		a->partitions[i] =
			(struct analysis_partition){.leader = topic->partitions[i].leader,
						    .start_offset = -1,
						    .end_offset = -1,
						    .next_offset = -1};
	return 0;
}

static void scan_set_bounds(struct scan *s, const struct bounds *b)
{
	const struct topics *t = s->topics;
	struct analysis_partition *p = &s->analysis->partitions[b->partition];
	struct err why = {0};

	if (b->error) {
		admin_error(&why, b->error, STR_NULL, "%.*s-%d", STR(b->topic), b->partition);
		scan_fail(s, b->topic, b->partition, &why);
		return;
	}
	p->start_offset = p->next_offset = b->start_offset;
	p->end_offset = MAX(MIN(b->end_offset, b->log_end_offset), p->start_offset);
	range_remember(&s->walk.range, t->client, b);
	s->open_count -= analysis_partition_is_complete(p);
	if (!bounds_is_held(b, t->until))
		return;

	int64_t wanted = place_offset(t->until, b->log_start_offset, b->high_watermark, INT64_MAX);

	p->unstable_count = MAX(MIN(wanted, b->high_watermark) - p->end_offset, 0);
}

static int scan_resolve(struct scan *s, struct err *err)
{
	struct topics *t = s->topics;
	size_t count = (size_t)s->analysis->partition_count;
	struct bounds *all = arena_array(t->arena, count, sizeof(*all));
	const char *empty = place_explain_empty(t->from, t->until, clock_wall_ms());

	if (empty)
		output_note(t->run, "%s", empty);
	walk_init(&s->walk, &(struct walk_options){.run = t->run,
						   .client = t->client,
						   .from = t->from,
						   .until = t->until,
						   .times = t->times,
						   .read_committed = true,
						   .stops_at_end = true,
						   .needs_all = s->analysis->is_count_only});
	for (size_t i = 0; i < count; i++)
		all[i] = (struct bounds){.topic = s->analysis->topic, .partition = (int32_t)i};

	int rc = range_bound(&s->walk.range, &t->batch, all, count, clock_wall_ms(), err);

	for (size_t i = 0; rc == 0 && i < count; i++)
		scan_set_bounds(s, &all[i]);
	return rc;
}

/* ---- Counting ----------------------------------------------------------------------------- */

static void analysis_add_record(struct analysis *a, int32_t index, const struct record *r)
{
	struct analysis_counts *counts = &a->partitions[index].counts;
	size_t header_bytes = 0;
	bool has_headers = false;
	struct record_header header;
	const uint8_t *pos = NULL;

	counts->records++;
	if (a->is_count_only)
		return;
	while (record_header_next(r, &pos, &header)) {
		header_bytes += header.key.len + header.value.len;
		has_headers = true;
	}

	size_t bytes = r->key.len + r->value.len + header_bytes;

	if (has_headers)
		size_histogram_add(&a->header_bytes, (uint32_t)header_bytes);
	counts->bytes += (int64_t)bytes;
	if (r->key.data) {
		size_histogram_add(&a->key_bytes, (uint32_t)r->key.len);
		frequent_keys_add(&a->keys, r->key, index, bytes);
	} else {
		counts->null_keys++;
	}
	if (r->value.data)
		size_histogram_add(&a->value_bytes, (uint32_t)r->value.len);
	else
		counts->tombstones++;
}

/* Counts the records of a batch that are in the range, and the batch if there are any. */
static int scan_count(struct scan *s, const struct consumer_batch *batch, struct err *err)
{
	const struct batch *b = &batch->whole;
	struct analysis *a = s->analysis;
	const struct analysis_partition *p = &a->partitions[batch->partition];
	struct analysis_codec *codec = &a->codecs[batch_codec(b)];
	int64_t counted_before = p->counts.records;
	int rc = walk_enter(&s->walk, batch, err);

	while (rc >= 0) {
		rc = walk_next(&s->walk, err);
		if (rc <= 0)
			break;
		analysis_add_record(a, batch->partition, s->walk.view.record);
	}
	if (rc < 0 || p->counts.records == counted_before)
		return rc;
	size_histogram_add(&a->batch_bytes, (uint32_t)b->size_bytes);
	size_histogram_add(&a->batch_records, (uint32_t)b->record_count);
	codec->batches++;
	codec->records += b->record_count;
	codec->stored_bytes += (int64_t)b->size_bytes;
	codec->uncompressed_bytes += (int64_t)(BATCH_HEADER_BYTES + s->walk.decoded_bytes);
	return 0;
}

/* ---- Reading ------------------------------------------------------------------------------ */

static void scan_advance(struct scan *s, struct analysis_partition *p, int64_t offset)
{
	offset = MIN(offset, p->end_offset);
	if (!partition_is_open(p) || offset <= p->next_offset)
		return;
	s->done_count += offset - p->next_offset;
	p->next_offset = offset;
	s->open_count -= analysis_partition_is_complete(p);
}

/* Everything before the last stable offset has been handed out. */
static void scan_at_end(void *ctx, struct str topic UNUSED, int32_t index, int64_t offset)
{
	struct scan *s = ctx;
	struct analysis_partition *p = &s->analysis->partitions[index];

	scan_advance(s, p, offset);
	if (!partition_is_open(p))
		return;
	/* A new leader's last stable offset may be lower than the one that was listed. */
	p->unstable_count += p->end_offset - p->next_offset;
	s->progress.total -= p->end_offset - p->next_offset;
	p->end_offset = p->next_offset;
	s->open_count--;
	consumer_wake(s->consumer);
}

static void scan_take(struct scan *s, const struct consumer_batch *batch)
{
	struct analysis_partition *p = &s->analysis->partitions[batch->partition];
	struct err why = {0};

	if (!partition_is_open(p))
		return;
	if (batch->whole.data && scan_count(s, batch, &why) < 0) {
		scan_fail(s, batch->topic, batch->partition, &why);
		return;
	}
	s->progress.bytes += (int64_t)batch->whole.size_bytes;
	/* The walk has ended the partition early. */
	if (batch->whole.data && s->walk.part->end_offset < p->end_offset) {
		s->progress.total -= p->end_offset - s->walk.part->end_offset;
		p->end_offset = s->walk.part->end_offset;
	}
	scan_advance(s, p, batch->next_offset);
}

/* Offsets mean nothing in a topic that was created again. */
static int scan_check_topic(const struct scan *s, struct err *err)
{
	const struct client_topic *topic = client_topic(s->topics->client, s->analysis->topic);

	if (topic->is_known && uuid_eq(topic->id, s->topic_id))
		return 0;
	return err_set(err, E_NOT_FOUND, "topic '%.*s' was deleted while it was being read",
		       STR(s->analysis->topic));
}

/* Fails once nothing has arrived for too long: sooner if a leader is known to be unavailable. */
static int scan_check_stall(struct scan *s, int64_t stalled_ms, struct err *err)
{
	const struct topics *t = s->topics;

	if (stalled_ms < admin_batch_patience_ms(&t->batch))
		return 0;
	if (consumer_check_reachable(s->consumer, err) < 0)
		return E_UNREACHABLE;
	if (stalled_ms < topics_timeout_ms(t->args))
		return 0;
	return err_set(err, E_TIMEOUT, "no records arrived for %d ms", topics_timeout_ms(t->args));
}

/* Assigns the open partitions, and only those. The ones that were assigned keep their position. */
static int scan_assign(struct scan *s, struct position *positions, bool is_first, struct err *err)
{
	const struct analysis *a = s->analysis;
	size_t count = 0;
	int rc;

	for (int32_t i = 0; i < a->partition_count; i++) {
		if (!partition_is_open(&a->partitions[i]))
			continue;
		positions[count] =
			(struct position){.topic = a->topic, .partition = i, .leader_epoch = -1};
		positions[count++].offset = is_first ? a->partitions[i].start_offset : OFFSET_NONE;
	}
	rc = consumer_assign(s->consumer, positions, count, err);
	for (size_t i = 0; rc == 0 && is_first && i < count; i++) {
		const struct analysis_partition *p = &a->partitions[positions[i].partition];

		consumer_stop_at(s->consumer, a->topic, positions[i].partition, p->end_offset);
		s->progress.total += p->end_offset - p->start_offset;
	}
	return rc;
}

static int scan_read(struct scan *s, struct err *err)
{
	struct position *positions = arena_array(
		s->topics->arena, (size_t)s->analysis->partition_count, sizeof(*positions));
	int32_t assigned_count = s->open_count;
	int64_t active_ms = clock_mono_ms();
	int rc = scan_assign(s, positions, true, err);

	while (rc >= 0 && s->open_count > 0) {
		struct consumer_batch batch;

		rc = consumer_poll(s->consumer, PROGRESS_REDRAW_MS, &batch, err);
		if (rc < 0)
			return rc;
		if (scan_check_topic(s, err) < 0)
			return E_NOT_FOUND;
		if (rc > 0)
			scan_take(s, &batch);
		walk_label_progress(&s->walk, &s->progress);
		progress_at(&s->progress, s->done_count);
		if (rc > 0 || consumer_is_receiving(s->consumer)) {
			active_ms = clock_mono_ms();
		} else if (s->open_count > 0 && s->open_count < assigned_count) {
			/* A finished partition must not be fetched again, nor its leader missed. */
			assigned_count = s->open_count;
			rc = scan_assign(s, positions, false, err);
		} else if (s->open_count > 0) {
			rc = scan_check_stall(s, clock_mono_ms() - active_ms, err);
		}
	}
	return MIN(rc, 0);
}

/* If reading ends early for any reason, the result is partial. */
static int scan_run(struct scan *s, struct err *err)
{
	const struct consumer_options options = {.whole_batches = true,
						 .buffer_bytes = SCAN_BUFFER_BYTES,
						 .at_end = scan_at_end,
						 .failed = scan_fail,
						 .ctx = s};
	struct err why = {0};
	int rc = consumer_new(&s->consumer, s->topics->client, &options, err);

	if (rc < 0)
		return rc;
	s->walk.options.consumer = s->consumer;
	progress_start(&s->progress, s->analysis->is_count_only ? "counting" : "analyzing",
		       "offsets", 0);
	rc = scan_read(s, &why);
	progress_end(&s->progress);
	if (rc == E_INTERRUPTED)
		s->analysis->is_interrupted = true;
	else if (rc < 0)
		scan_fail_all(s, &why);
	rc = consumer_close(s->consumer, err);
	consumer_free(s->consumer);
	return rc;
}

static int scan_report(struct scan *s, struct err *err)
{
	struct topics *t = s->topics;
	struct analysis *a = s->analysis;
	const char *reported = "";
	bool is_denied = s->failure.kafka_error == KERR_TOPIC_AUTHORIZATION_FAILED;
	bool is_any_known = false;

	for (int32_t i = 0; i < a->partition_count; i++)
		is_any_known |= analysis_partition_is_known(&a->partitions[i]);
	/* Empty partitions are complete even without the permission to read. */
	if ((!is_any_known && s->failure.code) || (is_denied && s->done_count == 0)) {
		*err = s->failure;
		return topics_denied(t, "read", a->topic, err);
	}
	a->has_hidden = !a->is_interrupted && !walk_report(&s->walk);
	t->is_partial |= a->has_hidden && a->is_count_only;
	if (a->is_count_only)
		analysis_print_count(a, t->format == OUTPUT_JSON);
	else if (t->format == OUTPUT_JSON)
		analysis_print_json(a, (size_t)t->args->top_keys);
	else
		analysis_print_text(a, (size_t)t->args->top_keys, t->arena);
	for (int32_t i = 0; i < a->partition_count; i++) {
		const char *error = a->partitions[i].error;

		if (!error || strcmp(error, reported) == 0)
			continue;
		print_error("%s: %s\n", t->run->name, error);
		reported = error;
		t->is_partial = true;
	}
	return 0;
}

int topics_analyze(void *ctx, struct err *err)
{
	struct topics *t = ctx;
	struct analysis *a = arena_zalloc(t->arena, sizeof(*a));
	/* The loop closes its handle when the client ends. */
	struct signals *signals = arena_zalloc(t->arena, sizeof(*signals));
	struct scan s = {.topics = t, .analysis = a};
	const struct registry_env env = registry_env_of(&t->args->cluster);
	struct registry_args registry = t->args->registry;

	/* One undecodable key must not cost the result of a long scan. */
	registry.raw_on_error = registry.tolerates_outage = true;
	registry.is_readable = true;
	registry.is_implied[SERDE_KEY] = !registry.ignores_registry &&
					 config_names_registry(&registry, &env, NULL, t->arena);
	a->topic = str_of(t->args->topics.items[0]);
	a->is_count_only = verb_is(t->run, "count");

	int rc = serde_new(&a->serde, &registry, &env, NULL, err);

	if (rc == 0)
		rc = scan_find_topic(&s, err);
	if (rc == 0)
		rc = scan_resolve(&s, err);
	if (rc < 0) {
		walk_fini(&s.walk);
		serde_free(a->serde);
		return rc;
	}
	frequent_keys_init(&a->keys, ANALYSIS_KEYS_MAX);
	signals_start(signals, t->client);
	if (s.open_count > 0)
		rc = scan_run(&s, err);
	if (rc == 0)
		rc = scan_report(&s, err);
	signals_stop(signals);
	t->interrupted_code = signals_exit_code(signals, EXIT_OK);
	frequent_keys_fini(&a->keys);
	walk_fini(&s.walk);
	serde_free(a->serde);
	return rc;
}
