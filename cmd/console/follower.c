/* The console's consumer.
 *
 * At the end of a topic it keeps up at any rate, and the display omits what a terminal cannot show.
 * After a seek or a pause it pages instead, until it has caught up. In a group it always pages, so
 * that no offset is committed for an omitted record.
 *
 * A paused follower still polls, to remain in its group: it gives each batch back and pauses that
 * partition. */
#include "cmd/console/console_int.h"

#include "base/clock.h"
#include "base/text_list.h"
#include "format/collector.h"
#include "format/range.h"

#include <inttypes.h>
#include <strings.h>

/* Keystrokes are handled between batches. */
#define BATCH_RECORDS_MAX 500
/* How long an unavailable partition delays the last records of the others. */
#define TAIL_PATIENCE_MS 5000
/* A shorter outage, such as a leader election, is not reported. */
#define OUTAGE_MS 2000

static void follower_assigned(void *ctx, const struct position *parts, size_t count)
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

int follower_open(struct console *c, const char *group, struct err *err)
{
	const struct consumer_options options = {
		.assigned = follower_assigned, .ctx = c, .records_max = BATCH_RECORDS_MAX};
	const char *pairs[] = {"allow.auto.create.topics=false", "enable.auto.commit=false",
			       "auto.offset.reset=earliest", NULL};
	const struct str topic = str_of(c->topic);
	struct follower *f = &c->follower;
	int rc;

	follower_close(c);
	if (group) {
		pairs[1] = arena_printf(&c->scratch, "group.id=%s", group);
		pairs[2] = NULL;
	}
	rc = session_connect(c, CLIENT_CONSUMER, pairs, &f->connection, err);
	if (rc == 0)
		rc = consumer_new(&f->consumer, f->connection.client, &options, err);
	if (rc == 0 && group)
		rc = consumer_subscribe(f->consumer, &topic, 1, err);
	if (rc == 0) {
		client_expect_topic(f->connection.client, topic);
		rc = client_refresh_wait(f->connection.client, err);
	}
	if (rc < 0) {
		follower_close(c);
		c->topic = NULL;
		return rc;
	}
	f->group = group;
	f->is_paging = group != NULL;
	f->reached_ms = clock_mono_ms();
	return 0;
}

void follower_close(struct console *c)
{
	struct follower *f = &c->follower;
	struct err err = {0};

	display_restart(c);
	if (f->consumer && consumer_close(f->consumer, &err) < 0)
		console_report(c, &err);
	else if (f->filtered.count > 0)
		console_say(c, TONE_YELLOW,
			    "committed %" PRId64 " record%s that the filter left out; "
			    "reading began at %s",
			    f->filtered.count, f->filtered.count == 1 ? "" : "s",
			    skipped_starts_text(&f->filtered, &c->scratch));
	skipped_fini(&f->filtered);
	if (f->group)
		console_say(c, TONE_DIM, "left group %s", f->group);
	consumer_free(f->consumer);
	f->consumer = NULL;
	session_disconnect(c, &f->connection);
	*f = (struct follower){0};
}

/* ---- Positions ---------------------------------------------------------------------------- */

/* Gives all partitions of the topic in c->scratch. Their offsets make consumer_assign() start a
 * new partition at its beginning, and leave the others where they are. */
static size_t follower_partitions(struct console *c, struct position **out)
{
	const struct follower *f = &c->follower;
	const struct client_topic *topic = client_topic(f->connection.client, str_of(c->topic));

	*out = arena_array(&c->scratch, (size_t)topic->partition_count + 1, sizeof(**out));
	for (int32_t i = 0; i < topic->partition_count; i++)
		(*out)[i] = (struct position){.topic = str_of(c->topic),
					      .partition = i,
					      .offset = i < f->partition_count ? OFFSET_NONE
									       : OFFSET_BEGINNING,
					      .leader_epoch = -1};
	return (size_t)topic->partition_count;
}

void follower_resume(struct console *c)
{
	struct position *parts;
	size_t count = follower_partitions(c, &parts);

	/* This fails for the partitions of other members. */
	for (size_t i = 0; i < count; i++)
		(void)!consumer_pause(c->follower.consumer, parts[i].topic, parts[i].partition,
				      false);
	c->follower.is_paused = false;
	c->follower.reported = (struct err){0};
	display_restart(c);
}

static void follower_assign(struct console *c, const struct position *parts, size_t count)
{
	int rc = consumer_assign(c->follower.consumer, parts, count, NULL);

	assert(rc == 0); /* it is not subscribed */
	c->follower.partition_count = (int32_t)count;
}

/* From `from` to the current end. */
static void follower_range_init(const struct follower *f, struct range *range, struct place from)
{
	const char *isolation = client_config_str(f->connection.config, CC_ISOLATION_LEVEL);

	range_init(range, from, (struct place){.kind = PLACE_END}, -1,
		   strcasecmp(isolation, "read_committed") == 0);
	range->stops_at_end = true;
}

static int follower_start_range(struct console *c, struct range *range, struct err *err)
{
	struct position *parts;
	size_t count = follower_partitions(c, &parts);
	int rc = range_resolve(range, c->follower.connection.client, parts, count, clock_wall_ms(),
			       err);

	if (rc < 0)
		return rc;
	follower_assign(c, parts, count);
	follower_resume(c);
	range_defer(range, c->follower.consumer, parts, count);
	return 0;
}

static void follower_clamped(void *ctx, const struct position *at, int64_t first,
			     int64_t end UNUSED)
{
	console_say(ctx, TONE_YELLOW, "partition %d has no offset %" PRId64 ": reading from its %s",
		    at->partition, at->offset, at->offset < first ? "beginning" : "end");
}

int follower_seek(struct console *c, struct place place, struct err *err)
{
	struct range range;
	int rc;

	follower_range_init(&c->follower, &range, place);
	range.missing = follower_clamped;
	range.ctx = c;
	rc = follower_start_range(c, &range, err);
	if (rc == 0)
		c->follower.is_paging = place.kind != PLACE_END;
	range_fini(&range);
	return rc;
}

/* ---- The last records --------------------------------------------------------------------- */

static struct record_view batch_view(const struct consumer_batch *batch, size_t index)
{
	return (struct record_view){.topic = batch->topic,
				    .partition = batch->partition,
				    .is_log_append_time = batch->is_log_append_time,
				    .record = &batch->records[index]};
}

static int follower_collect(struct console *c, struct range *range, struct collector *collector,
			    struct err *err)
{
	struct consumer_batch batch;
	int rc = consumer_poll(c->follower.consumer, CONSOLE_TICK_MS, &batch, err);
	struct range_part *part = rc > 0 ? range_part(range, batch.topic, batch.partition) : NULL;

	for (size_t i = 0; part && i < batch.count; i++) {
		const struct record_view view = batch_view(&batch, i), *results;

		if (range_ends_at(range, part, view.record))
			break;
		if (display_select(c, &view, &results) == 0)
			continue;
		part->found_count++;
		(void)!collector_add(collector, &view); /* it has no memory limit */
	}
	return MIN(rc, 0);
}

/* Continues where the range has ended. */
static void follower_continue(struct console *c, struct range *range)
{
	struct position *parts;
	size_t count = follower_partitions(c, &parts);
	bool is_held = false;

	for (size_t i = 0; i < count; i++) {
		const struct range_part *part =
			range_part(range, parts[i].topic, parts[i].partition);

		parts[i].offset = part ? part->tail_offset : OFFSET_END;
		is_held |= part && part->is_held;
	}
	follower_assign(c, parts, count);
	follower_resume(c);
	c->follower.is_paging = false;
	if (is_held)
		console_say(c, TONE_YELLOW, "an open transaction holds back later records");
}

int follower_tail(struct console *c, int64_t count, struct err *err)
{
	const struct collector_options options = {.kind = COLLECT_NEWEST,
						  .records_max = (size_t)MAX(count, (int64_t)1),
						  .memory_bytes_max = SIZE_MAX};
	struct collector *collector = collector_new(&options);
	struct follower *f = &c->follower;
	struct range range;
	int rc;

	follower_range_init(f, &range, (struct place){PLACE_BEFORE_END, count});
	range.is_tail = true;
	range.patience_ms = TAIL_PATIENCE_MS;
	rc = follower_start_range(c, &range, err);
	while (rc == 0 && f->partition_count > 0) {
		rc = range_step(&range, f->connection.client, f->consumer, err);
		if (rc == 0)
			rc = follower_collect(c, &range, collector, err);
	}
	for (size_t i = 0, found = collector_finish(collector).record_count; i < found; i++)
		display_record(c, collector_get(collector, i), false);
	follower_continue(c, &range);
	range_fini(&range);
	collector_free(collector);
	if (rc < 0)
		f->reported = *err;
	return MIN(rc, 0);
}

/* ---- New records -------------------------------------------------------------------------- */

static void follower_count(struct console *c, const struct record_view *v, bool is_selected)
{
	struct follower *f = &c->follower;

	if (!f->group || !client_config_bool(f->connection.config, CC_ENABLE_AUTO_COMMIT))
		return;
	skipped_set_start(&f->filtered, v->topic, v->partition, v->record->offset);
	if (!is_selected && f->filtered.count++ == 0)
		console_say(c, TONE_YELLOW,
			    "group %s also commits the records that the filter leaves out; "
			    "\\group leaves it",
			    f->group);
}

static void follower_show(struct console *c, const struct consumer_batch *batch)
{
	struct follower *f = &c->follower;

	for (size_t i = 0; i < batch->count; i++) {
		const struct record_view view = batch_view(batch, i);

		if (f->is_paging && !f->is_paused && display_page_is_full(c->display)) {
			console_say(c, TONE_DIM, "Press Enter for more%s.",
				    f->group ? "" : ", or type \\tail for the newest records");
			f->is_paused = true;
		}

		int selected = f->is_paused ? 0 : display_record(c, &view, !f->is_paging);

		if (selected < 0) {
			console_say(c, TONE_DIM, "Press Enter to retry.");
			f->is_paused = true;
		}
		if (f->is_paused) {
			(void)!consumer_pause(f->consumer, view.topic, view.partition, true);
			consumer_rewind(f->consumer, view.topic, view.partition,
					view.record->offset);
			return;
		}
		follower_count(c, &view, selected > 0);
	}
}

static void follower_check_reachable(struct console *c)
{
	struct follower *f = &c->follower;
	struct err why = {0};

	if (consumer_check_reachable(f->consumer, &why) == 0) {
		if (f->is_unreachable)
			console_say(c, TONE_GREEN, "reconnected");
		f->is_unreachable = false;
		f->reached_ms = clock_mono_ms();
	} else if (!f->is_unreachable && clock_mono_ms() - f->reached_ms >= OUTAGE_MS) {
		console_say(c, TONE_YELLOW, "reconnecting: %s", err_message(&why));
		f->is_unreachable = true;
	}
}

/* Follows a change of the partition count, which falls if the topic is recreated. */
static void follower_reassign(struct console *c)
{
	struct position *parts;
	size_t count = follower_partitions(c, &parts);

	if (!c->follower.group && count > 0 && count != (size_t)c->follower.partition_count)
		follower_assign(c, parts, count);
}

void follower_step(struct console *c)
{
	struct follower *f = &c->follower;
	struct consumer_batch batch;
	struct err err = {0};
	int rc;

	follower_reassign(c);
	rc = consumer_poll(f->consumer, CONSOLE_TICK_MS, &batch, &err);
	follower_check_reachable(c);
	if (rc > 0) {
		follower_show(c, &batch);
	} else if (rc < 0 && rc != E_INTERRUPTED) {
		if (rc != f->reported.code || err.kafka_error != f->reported.kafka_error)
			console_report(c, &err);
		f->reported = err;
		/* A permanent error would be returned again at once. */
		client_sleep(f->connection.client, CONSOLE_TICK_MS);
	} else if (f->is_paging && !f->is_paused && consumer_is_caught_up(f->consumer)) {
		f->is_paging = f->group != NULL;
		display_restart(c);
	}
	if (!f->is_paging)
		display_tick(c);
}
