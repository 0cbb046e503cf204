/* The console's consumer.
 *
 * At the end of a topic it keeps up at any rate, and the display omits what a terminal cannot show.
 * After a seek or a pause it pages instead, until it has caught up. In a group it always pages, so
 * that no offset is committed for an omitted record.
 *
 * A paused receiver still polls, to remain in its group: it gives each batch back and pauses that
 * partition. */
#include "cmd/console/console_int.h"

#include "base/clock.h"
#include "base/text_list.h"
#include "format/collector.h"

#include <inttypes.h>
#include <strings.h>

/* Keystrokes are handled between batches. */
#define BATCH_RECORDS_MAX 500
/* How long an unavailable partition delays the last records of the others. */
#define TAIL_PATIENCE_MS 5000
/* A shorter outage, such as a leader election, is not reported. */
#define OUTAGE_MS 2000
/* A partition that a merge resumes waits for the pending fetch of the idle ones. */
#define MERGE_CONFIG "fetch.max.wait.ms=100"

static void receiver_assigned(void *ctx, const struct position *parts, size_t count)
{
	struct console *c = ctx;
	struct text_list list = text_list_of(&c->scratch, ", ");

	for (size_t i = 0; i < count; i++)
		text_list_add(&list, "%d", parts[i].partition);
	/* While a line is executed, the terminal may be an editor's. */
	if (count > 0 && !c->is_busy)
		console_say(c, TONE_DIM, "assigned partition%s %s", count == 1 ? "" : "s",
			    list.text);
}

static int64_t receiver_undone(void *ctx, struct str topic UNUSED, int32_t partition UNUSED)
{
	const struct receiver *r = &((struct console *)ctx)->receiver;

	return r->other_field ? OFFSET_NONE : INT64_MAX;
}

static void receiver_note(void *ctx, const char *text)
{
	console_say(ctx, TONE_DIM, "%s", text);
}

static void receiver_walk_init(struct console *c, struct walk *w, struct place from,
			       struct place until)
{
	struct walk_options options = {.run = c->run,
				       .client = c->receiver.connection.client,
				       .consumer = c->receiver.consumer,
				       .from = from,
				       .until = until,
				       .times = time_window_of(from, until, TIMES_EXACT),
				       .read_committed = receiver_reads_committed(&c->receiver),
				       .stops_at_end = until.kind != PLACE_NONE,
				       .note = receiver_note,
				       .ctx = c};

	walk_init(w, &options);
}

static void receiver_follow_from(struct console *c, struct place from)
{
	walk_fini(&c->receiver.walk);
	receiver_walk_init(c, &c->receiver.walk, from, (struct place){.kind = PLACE_NONE});
}

static int receiver_read_group(struct console *c, struct err *err)
{
	const struct str topic = str_of(c->topic);
	struct receiver *r = &c->receiver;
	const char *group = client_config_str(r->connection.config, CC_GROUP_ID);

	r->job = (struct job_group){.id = str_of(group),
				    .topics = arena_memdup(&c->run->arena, &topic, sizeof(topic)),
				    .topic_count = 1};
	return job_group_read(&r->job, r->connection.client, &c->run->arena, err);
}

void receiver_guard(struct console *c)
{
	struct receiver *r = &c->receiver;
	struct arena *a = &c->run->arena;

	if (!r->group || !client_config_bool(r->connection.config, CC_ENABLE_AUTO_COMMIT))
		return;

	struct job_line line = job_line_of(&c->display->args.selection);
	struct job next;

	line.intent = r->adopts ? JOB_STORED : JOB_SAME_LINE;
	job_line_init(&line, a);
	r->other_field = job_other_field(job_group_decide(&r->job, &line, false, &next, a));
	consumer_set_commit_metadata(r->consumer, job_format(&next, a));
}

/* `config` is an additional "key=value" outside a group, or NULL. */
static int receiver_open_with(struct console *c, const char *group, const char *config,
			      struct err *err)
{
	const struct consumer_options options = {.assigned = receiver_assigned,
						 .undone = receiver_undone,
						 .ctx = c,
						 .records_max = BATCH_RECORDS_MAX};
	const char *pairs[] = {"allow.auto.create.topics=false", "enable.auto.commit=false",
			       "auto.offset.reset=earliest", config, NULL};
	const struct str topic = str_of(c->topic);
	struct receiver *r = &c->receiver;
	int rc;

	receiver_close(c);
	if (group) {
		pairs[1] = arena_printf(&c->scratch, "group.id=%s", group);
		if (!c->args->from_beginning)
			pairs[2] = NULL;
	}
	rc = session_connect(c, CLIENT_CONSUMER, pairs, &r->connection, err);
	if (rc == 0)
		rc = consumer_new(&r->consumer, r->connection.client, &options, err);
	if (rc == 0 && group)
		rc = receiver_read_group(c, err);
	if (rc == 0 && group)
		rc = consumer_subscribe(r->consumer, &topic, 1, err);
	if (rc == 0) {
		client_expect_topic(r->connection.client, topic);
		rc = client_refresh_wait(r->connection.client, err);
	}
	if (rc < 0) {
		receiver_close(c);
		c->topic = NULL;
		return rc;
	}
	receiver_follow_from(c, (struct place){.kind = PLACE_NONE});
	r->group = group;
	r->is_paging = group != NULL;
	r->reached_ms = clock_mono_ms();
	return 0;
}

int receiver_open(struct console *c, const char *group, struct err *err)
{
	return receiver_open_with(c, group, NULL, err);
}

void receiver_close(struct console *c)
{
	struct receiver *r = &c->receiver;
	struct err err = {0};

	display_restart(c);
	if (r->consumer && consumer_close(r->consumer, &err) < 0)
		console_report(c, &err);
	if (r->group)
		console_say(c, TONE_DIM, "left group %s", r->group);
	merge_free(r->merge);
	walk_fini(&r->walk);
	consumer_free(r->consumer);
	r->consumer = NULL;
	session_disconnect(c, &r->connection);
	*r = (struct receiver){0};
}

/* ---- Positions ---------------------------------------------------------------------------- */

int32_t receiver_partition_count(const struct console *c)
{
	return client_topic(c->receiver.connection.client, str_of(c->topic))->partition_count;
}

int receiver_check_partition(struct console *c, int64_t partition, struct err *err)
{
	int rc = 0;

	if (partition >= receiver_partition_count(c))
		rc = client_refresh_wait(c->receiver.connection.client, err);
	if (rc == 0 && partition >= receiver_partition_count(c))
		return err_set(err, E_NOT_FOUND, "topic %s has no partition %" PRId64, c->topic,
			       partition);
	return rc;
}

/* Gives all partitions of the topic in c->scratch. Their offsets make consumer_assign() start a
 * new partition at its beginning, and leave the others where they are. */
static size_t receiver_partitions(struct console *c, struct position **out)
{
	const struct receiver *r = &c->receiver;
	const struct client_topic *topic = client_topic(r->connection.client, str_of(c->topic));

	*out = arena_array(&c->scratch, (size_t)topic->partition_count + 1, sizeof(**out));
	for (int32_t i = 0; i < topic->partition_count; i++)
		(*out)[i] = (struct position){.topic = str_of(c->topic),
					      .partition = i,
					      .offset = i < r->partition_count ? OFFSET_NONE
									       : OFFSET_BEGINNING,
					      .leader_epoch = -1};
	return (size_t)topic->partition_count;
}

void receiver_resume(struct console *c)
{
	struct position *parts;
	size_t count = receiver_partitions(c, &parts);

	/* This fails for the partitions of other members. */
	for (size_t i = 0; i < count; i++)
		(void)!consumer_pause(c->receiver.consumer, parts[i].topic, parts[i].partition,
				      merge_count(c->receiver.merge, parts[i].partition) > 0);
	c->receiver.is_paused = c->receiver.is_held = false;
	c->hold.waiting_count = c->hold.backlog_count = c->hold.counted_ms = 0;
	c->receiver.reported = (struct err){0};
	display_restart(c);
}

static void receiver_assign(struct console *c, const struct position *parts, size_t count)
{
	int rc = consumer_assign(c->receiver.consumer, parts, count, NULL);

	assert(rc == 0); /* it is not subscribed */
	c->receiver.partition_count = (int32_t)count;
}

bool receiver_reads_committed(const struct receiver *r)
{
	const char *isolation = client_config_str(r->connection.config, CC_ISOLATION_LEVEL);

	return strcasecmp(isolation, "read_committed") == 0;
}

void receiver_range_init(const struct receiver *r, struct range *range, struct place from)
{
	range_init(range, from, (struct place){.kind = PLACE_END}, -1, receiver_reads_committed(r));
	range->stops_at_end = true;
}

static void receiver_end_merge(struct receiver *r)
{
	merge_free(r->merge);
	r->merge = NULL;
}

/* The range applies to the partition `only`, and the others go to their ends. -1: to all. */
static int receiver_start_range(struct console *c, struct range *range, int32_t only,
				struct err *err)
{
	struct position *parts;
	size_t count = receiver_partitions(c, &parts);

	for (size_t i = 0; i < count; i++)
		parts[i].offset = OFFSET_END;

	int rc = range_resolve(range, c->receiver.connection.client, parts + MAX(only, 0),
			       only < 0 ? count : 1, clock_wall_ms(), err);
	bool merges = range->from.kind == PLACE_TIME && count > 1;

	/* A merge relies on the consumer's end offsets, which are stale after a pause. */
	if (rc == 0 && merges)
		rc = receiver_open_with(c, NULL, MERGE_CONFIG, err);
	if (rc < 0)
		return rc;
	receiver_end_merge(&c->receiver);
	receiver_follow_from(c, range->from);
	if (merges)
		c->receiver.merge = merge_new(c->receiver.consumer, (int32_t)count);
	receiver_assign(c, parts, count);
	receiver_resume(c);
	range_defer(range, c->receiver.consumer, parts, count);
	return 0;
}

static void receiver_clamped(void *ctx, const struct position *at, int64_t first,
			     int64_t end UNUSED)
{
	console_say(ctx, TONE_YELLOW, "partition %d has no offset %" PRId64 ": reading from its %s",
		    at->partition, at->offset, at->offset < first ? "beginning" : "end");
}

static int receiver_move(struct console *c, struct place place, int32_t only, struct err *err)
{
	struct receiver *r = &c->receiver;
	struct range range;
	int rc;

	receiver_range_init(r, &range, place);
	range.missing = receiver_clamped;
	range.ctx = c;
	rc = receiver_start_range(c, &range, only, err);
	if (rc == 0) {
		r->is_paging = r->is_searching = place.kind != PLACE_END;
		r->match_count = 0;
	}
	range_fini(&range);
	return rc;
}

int receiver_seek(struct console *c, struct place place, struct err *err)
{
	return receiver_move(c, place, -1, err);
}

int receiver_seek_address(struct console *c, struct address at, struct err *err)
{
	int rc = receiver_check_partition(c, at.partition, err);

	return rc < 0 ? rc
		      : receiver_move(c, (struct place){PLACE_OFFSET, at.offset}, at.partition,
				      err);
}

static void receiver_report_matches(struct console *c, uint64_t count, bool is_complete)
{
	if (c->display->decoding.selector)
		console_say(c, TONE_DIM, "%" PRIu64 " match%s%s", count, count == 1 ? "" : "es",
			    is_complete ? "" : "; there may be older ones");
}

/* ---- The last records --------------------------------------------------------------------- */

static int receiver_collect(struct console *c, struct walk *w, struct collector *collector,
			    struct err *err)
{
	const struct record_view *results;
	struct consumer_batch batch;
	int rc = consumer_poll(c->receiver.consumer, CONSOLE_TICK_MS, &batch, err);

	if (rc <= 0)
		return rc;
	rc = walk_enter(w, &batch, err);
	while (rc == 0 && w->part && walk_next(w, err) > 0) {
		const int count = display_select(c, &w->view, &results);

		if (count < 0)
			return err_set(err, count, "the filter cannot judge a record");
		if (count == 0)
			continue;
		w->part->found_count++;
		if (collector_add(collector, &w->view) < 0)
			rc = err_set(err, E_TOO_LARGE,
				     "these records need more than half of the process's memory; "
				     "ask for fewer");
	}
	return rc;
}

/* Continues where the range has ended. */
static void receiver_continue(struct console *c, struct range *range)
{
	struct position *parts;
	size_t count = receiver_partitions(c, &parts);

	for (size_t i = 0; i < count; i++) {
		const struct range_part *part =
			range_part(range, parts[i].topic, parts[i].partition);

		parts[i].offset = part ? part->tail_offset : OFFSET_END;
	}
	receiver_end_merge(&c->receiver);
	receiver_assign(c, parts, count);
	receiver_resume(c);
	c->receiver.is_paging = c->receiver.is_searching = false;
}

int receiver_tail(struct console *c, int64_t count, struct err *err)
{
	const struct collector_options options = {.kind = COLLECT_NEWEST,
						  .records_max = (size_t)MAX(count, (int64_t)1),
						  .memory_bytes_max = collector_memory_default()};
	struct collector *collector = collector_new(&options);
	struct receiver *r = &c->receiver;
	struct walk w;
	int rc;

	receiver_walk_init(c, &w, (struct place){PLACE_BEFORE_END, count},
			   (struct place){.kind = PLACE_END});
	w.range.is_tail = true;
	w.range.patience_ms = TAIL_PATIENCE_MS;
	rc = receiver_start_range(c, &w.range, -1, err);
	while (rc == 0 && r->partition_count > 0) {
		rc = walk_step(&w, err);
		if (rc == 0)
			rc = receiver_collect(c, &w, collector, err);
	}

	size_t found = rc == E_TOO_LARGE ? 0 : collector_finish(collector).record_count;

	for (size_t i = 0; i < found; i++)
		display_record(c, collector_get(collector, i), false);
	if (rc >= 0 && count > 0)
		receiver_report_matches(c, found, found < (size_t)count);
	if (rc >= 0)
		walk_report(&w);
	receiver_continue(c, &w.range);
	walk_fini(&w);
	collector_free(collector);
	if (rc < 0)
		r->reported = *err;
	return MIN(rc, 0);
}

/* ---- New records -------------------------------------------------------------------------- */

/* False if the receiver is paused before this record. */
static bool receiver_show(struct console *c, const struct record_view *v)
{
	struct receiver *r = &c->receiver;
	const struct record_view *results;

	if (r->is_paused)
		return false;
	if (r->other_field) {
		console_say(
			c, TONE_YELLOW,
			"the offsets of group %s were committed with another %s. To only look, "
			"leave the group with \\group; to consume as this group, type \\group %s "
			"stored",
			r->group, r->other_field, r->group);
		r->is_paused = true;
		return false;
	}
	if (r->is_paging && display_page_is_full(c->display)) {
		console_say(c, TONE_DIM, "Press Enter for more%s.",
			    r->group ? "" : ", or type \\tail for the newest records");
		r->is_paused = true;
		return false;
	}

	bool holds = hold_is_due(c);
	int selected = holds ? display_select(c, v, &results) : display_record(c, v, !r->is_paging);

	r->is_held = holds && selected > 0;
	if (r->is_held || selected < 0) {
		console_say(c, TONE_DIM, "Press Enter to %s.", r->is_held ? "resume" : "retry");
		r->is_paused = true;
		return false;
	}
	if (c->hold.backlog_count > 0) {
		c->hold.backlog_count--;
		if (!r->is_paging)
			display_restart(c);
	}
	r->match_count += selected > 0;
	return true;
}

static void receiver_show_batch(struct console *c, const struct consumer_batch *batch)
{
	struct receiver *r = &c->receiver;
	struct walk *w = &r->walk;

	/* Only whole batches can fail. */
	if (walk_enter(w, batch, NULL) < 0 || (r->merge && merge_add(r->merge, w, batch->count)))
		return;
	while (walk_next(w, NULL) > 0) {
		if (receiver_show(c, &w->view))
			continue;
		(void)!consumer_pause(r->consumer, batch->topic, batch->partition, true);
		walk_give_back(w, true);
		return;
	}
}

/* A partition that cannot be read does not hold up the others. */
static const struct record_view *receiver_next_merged(const struct receiver *r)
{
	if (!r->merge || r->is_paused)
		return NULL;
	return merge_peek(r->merge, !r->is_unreachable && r->reported.code == 0);
}

static void receiver_show_merged(struct console *c)
{
	for (size_t i = 0; i < BATCH_RECORDS_MAX; i++) {
		const struct record_view *v = receiver_next_merged(&c->receiver);

		if (!v || !receiver_show(c, v))
			return;
		merge_pop(c->receiver.merge, v->partition);
	}
}

static void receiver_check_reachable(struct console *c)
{
	struct receiver *r = &c->receiver;
	struct err why = {0};

	if (consumer_check_reachable(r->consumer, &why) == 0) {
		if (r->is_unreachable)
			console_say(c, TONE_GREEN, "reconnected");
		r->is_unreachable = false;
		r->reached_ms = clock_mono_ms();
	} else if (!r->is_unreachable && clock_mono_ms() - r->reached_ms >= OUTAGE_MS) {
		console_say(c, TONE_YELLOW, "reconnecting: %s", err_message(&why));
		r->is_unreachable = true;
	}
}

/* Follows a change of the partition count, which falls if the topic is recreated. */
static void receiver_reassign(struct console *c)
{
	struct position *parts;
	size_t count = receiver_partitions(c, &parts);

	if (!c->receiver.group && count > 0 && count != (size_t)c->receiver.partition_count)
		receiver_assign(c, parts, count);
}

void receiver_step(struct console *c)
{
	struct receiver *r = &c->receiver;
	struct consumer_batch batch;
	struct err err = {0};
	const bool was_paused = r->is_paused;
	int rc;

	receiver_reassign(c);
	rc = r->is_unreachable ? 0 : walk_step(&r->walk, &err);
	if (rc == 0)
		rc = consumer_poll(r->consumer, receiver_next_merged(r) ? 0 : CONSOLE_TICK_MS,
				   &batch, &err);
	receiver_check_reachable(c);
	if (rc > 0) {
		receiver_show_batch(c, &batch);
	} else if (rc < 0 && rc != E_INTERRUPTED) {
		if (rc != r->reported.code || err.kafka_error != r->reported.kafka_error)
			console_report(c, &err);
		r->reported = err;
		/* A permanent error would be returned again at once. */
		client_sleep(r->connection.client, CONSOLE_TICK_MS);
	} else if (r->is_paging && !r->is_paused && consumer_is_caught_up(r->consumer) &&
		   !receiver_next_merged(r)) {
		receiver_end_merge(r);
		if (r->is_searching)
			receiver_report_matches(c, r->match_count, true);
		r->is_searching = false;
		r->is_paging = r->group != NULL;
		display_restart(c);
	}
	receiver_show_merged(c);
	if (!r->is_paging)
		display_tick(c);
	/* Not before the prompt shows the pause, since counting may be slow. */
	if (was_paused)
		hold_count_waiting(c);
}
