#include "cmd/consumer/taking.h"
#include "cmd/cli/output.h"

#include "base/buf.h"
#include "base/clock.h"
#include "base/mem.h"
#include "client/admin.h"
#include "output/print.h"
#include "wire/errors.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define TOPIC_WAIT_MS 500 /* between two looks for a topic that is not there yet */
#define PATTERN_HINT "a regular expression for whole names: .* matches any text"

/* "partitions 0-2 of orders, 0 of web": for somebody who looks at a terminal. */
static void taking_tell(const struct consuming *k, const char *what, const struct position *parts,
			size_t count)
{
	struct out text;

	if (k->run->is_apache || k->is_ending || count == 0 || !print_to_terminal())
		return;
	out_init(&text, 1 << 20);
	for (size_t i = 0; i < count;) {
		size_t first = i++;

		while (i < count && parts[i].partition == parts[i - 1].partition + 1 &&
		       str_eq(parts[i].topic, parts[first].topic))
			i++;
		out_printf(&text, "%s%d", first > 0 ? ", " : "", parts[first].partition);
		if (i - first > 1)
			out_printf(&text, "-%d", parts[i - 1].partition);
		if (i == count || !str_eq(parts[i].topic, parts[first].topic))
			out_printf(&text, " of %.*s", STR(parts[first].topic));
	}
	output_note(k->run, "%s partition%s %.*s", what, count > 1 ? "s" : "", (int)text.len,
		    (const char *)text.data);
	out_fini(&text);
}

int taking_idle(struct consuming *k, struct err *err)
{
	k->is_idle = true;
	return err_set(err, E_TIMEOUT, "no record came for %lld ms",
		       (long long)k->args->timeout_ms);
}

/* ---- By hand ------------------------------------------------------------------------------ */

static const struct client_topic *taking_topic(const struct consuming *k)
{
	return client_topic(k->connection.client, str_of(k->args->topic));
}

static bool topic_is_known(void *ctx)
{
	const struct client_topic *t = taking_topic(ctx);

	return t && t->is_known && (t->error == 0 || t->partition_count > 0);
}

static int topic_refused(const struct consuming *k, int16_t error, struct err *err)
{
	err_set(err, E_KAFKA, "topic '%s': %s", k->args->topic, kafka_error_text(error));
	if (err)
		err->kafka_error = error;
	return E_KAFKA;
}

/* --timeout-ms counts here too. */
static int topic_wait_once(struct consuming *k, int64_t began_ms, struct err *err)
{
	bool is_limited = opt_given(k->run, "timeout-ms") && k->args->timeout_ms >= 0;
	int64_t left = is_limited ? k->args->timeout_ms - (clock_mono_ms() - began_ms) : INT64_MAX;
	int rc;

	if (left <= 0)
		return taking_idle(k, err);
	rc = client_wait(k->connection.client, topic_is_known, k,
			 MIN(left, (int64_t)TOPIC_WAIT_MS));
	if (rc == E_TIMEOUT)
		return 0;
	return rc < 0 ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

/* A topic that does not exist is an error for a run that is to end by itself. Otherwise it is
 * reported here, since the broker may create it, and nothing would show a typo. */
static int topic_check(struct consuming *k, struct err *err)
{
	struct str name = str_of(k->args->topic);
	struct metadata_response *r;
	struct arena arena;
	int16_t error = 0;
	int rc;

	arena_init(&arena);
	rc = admin_metadata(k->connection.client, &name, 1, &arena, &r, err);
	if (rc == 0)
		error = r->topics_count > 0 ? r->topics[0].error_code
					    : KERR_UNKNOWN_TOPIC_OR_PARTITION;
	arena_fini(&arena);
	if (error && !kafka_error_is_retriable(error))
		return topic_refused(k, error, err);
	if (error != KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return rc;
	if (range_has_end(&k->range))
		return err_set(err, E_NOT_FOUND, "topic '%s' does not exist", k->args->topic);
	if (client_config_bool(k->connection.config, CC_ALLOW_AUTO_CREATE_TOPICS))
		output_note(k->run,
			    "topic '%s' does not exist; asking the broker to create it "
			    "(--command-property allow.auto.create.topics=false prevents that)",
			    k->args->topic);
	return 0;
}

/* Waits for the topic's metadata; the client warns while the topic does not exist. */
static int topic_wait(struct consuming *k, struct err *err)
{
	struct client *c = k->connection.client;
	int64_t began_ms = clock_mono_ms();
	int rc;

	client_want_topic(c, str_of(k->args->topic),
			  client_config_bool(k->connection.config, CC_ALLOW_AUTO_CREATE_TOPICS));
	for (;;) {
		const struct client_topic *t;

		rc = client_refresh_wait(c, err);
		if (rc < 0)
			return rc;
		t = taking_topic(k);
		if (topic_is_known(k))
			return 0;
		if (t && t->error && !kafka_error_is_retriable(t->error))
			return topic_refused(k, t->error, err);
		rc = topic_wait_once(k, began_ms, err);
		if (rc < 0)
			return rc;
	}
}

/* Positions of the partitions that were asked for, or of all, in *out (free()). */
static int taking_list(struct consuming *k, int32_t first, struct position **out, size_t *count,
		       struct err *err)
{
	const struct consumer_args *args = k->args;
	size_t all =
		args->partition_count ? args->partition_count : (size_t)(k->part_count - first);

	*out = xcalloc(all + 1, sizeof(**out));
	*count = all;
	for (size_t i = 0; i < all; i++) {
		int32_t index = args->partition_count ? args->partitions[i] : first + (int32_t)i;

		(*out)[i] = (struct position){.topic = str_of(args->topic),
					      .partition = index,
					      .offset = OFFSET_COMMITTED,
					      .leader_epoch = -1};
		if (index < k->part_count || k->run->is_apache)
			continue;
		free(*out);
		*out = NULL;
		return err_set(err, E_NOT_FOUND, "topic '%s' has no partition %d: it has 0 to %d",
			       args->topic, index, k->part_count - 1);
	}
	return 0;
}

static int taking_assign(struct consuming *k, struct position *parts, size_t count, struct err *err)
{
	int rc = 0;

	if (range_is_asking(&k->range))
		rc = range_resolve(&k->range, k->connection.client, parts, count, clock_wall_ms(),
				   err);
	if (rc == 0)
		rc = consumer_assign(k->consumer, parts, count, err);
	if (rc == 0)
		taking_tell(k, "reading", parts, count);
	return rc;
}

static void taking_changed(struct client_watcher *w)
{
	struct consuming *k = CONTAINER_OF(w, struct consuming, watcher);
	const struct client_topic *t = k->part_count > 0 ? taking_topic(k) : NULL;

	/* taking_step() looks for new partitions, and for deleted topics. */
	if ((t && t->partition_count > k->part_count) || range_has_end(&k->range))
		consumer_wake(k->consumer);
}

static int taking_by_hand(struct consuming *k, struct err *err)
{
	struct position *parts;
	size_t count;
	int rc = 0;

	/* Apache's tool takes a partition that it was told whether it is there or not. */
	if (!k->run->is_apache) {
		rc = topic_wait(k, err);
		if (rc < 0)
			return rc;
		k->part_count = taking_topic(k)->partition_count;
	}
	rc = taking_list(k, 0, &parts, &count, err);
	if (rc < 0)
		return rc;
	rc = taking_assign(k, parts, count, err);
	free(parts);
	return rc;
}

/* All partitions of these topics. */
static int taking_topics(struct consuming *k, const struct str *topics, size_t topic_count,
			 struct err *err)
{
	struct position *parts = NULL;
	size_t count = 0, cap = 0;
	int rc;

	for (size_t i = 0; i < topic_count; i++) {
		struct str name = str_dup(&k->run->arena, topics[i]);
		const struct client_topic *t = client_topic(k->connection.client, name);

		for (int32_t index = 0; index < t->partition_count; index++) {
			parts = grow_array(parts, count, &cap, sizeof(*parts));
			parts[count++] = (struct position){.topic = name, .partition = index};
		}
	}
	rc = taking_assign(k, parts, count, err);
	free(parts);
	return rc;
}

static int taking_pattern(struct consuming *k, struct err *err)
{
	const char *pattern = k->args->include;
	struct str *topics;
	size_t count;
	int rc;

	if (k->run->is_apache)
		return consumer_subscribe_pattern(k->consumer, pattern, err);
	rc = consumer_find_topics(k->consumer, pattern, &topics, &count, err);
	if (rc == 0 && count == 0 && range_has_end(&k->range))
		rc = err_set(err, E_NOT_FOUND, "no topic matches '%s' (" PATTERN_HINT ")", pattern);
	else if (rc == 0 && count == 0)
		output_note(k->run, "no topic matches '%s' (" PATTERN_HINT "); waiting", pattern);
	if (rc == 0)
		rc = k->args->assigns ? taking_topics(k, topics, count, err)
				      : consumer_subscribe_pattern(k->consumer, pattern, err);
	free(topics);
	return rc;
}

/* The topic has more partitions than we took: theirs are new, and read from their beginning. */
static int taking_grow(struct consuming *k, struct err *err)
{
	const struct client_topic *t = k->part_count > 0 ? taking_topic(k) : NULL;
	size_t old_count = (size_t)k->part_count, count;
	struct position *parts;
	int rc;

	if (k->args->partition_count > 0 || !t || t->partition_count <= k->part_count ||
	    range_has_end(&k->range))
		return 0;
	k->part_count = t->partition_count;
	rc = taking_list(k, 0, &parts, &count, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < count; i++)
		parts[i].offset = i < old_count ? OFFSET_NONE : OFFSET_BEGINNING;
	rc = consumer_assign(k->consumer, parts, count, err);
	if (rc == 0)
		taking_tell(k, "reading also", parts + old_count, count - old_count);
	free(parts);
	return rc;
}

static void taking_missing(void *ctx, const struct position *at, int64_t first, int64_t end)
{
	struct consuming *k = ctx;

	output_note(k->run,
		    "%.*s-%d: there is no offset %lld, the records are from %lld to before "
		    "%lld: beginning with the %s",
		    STR(at->topic), at->partition, (long long)at->offset, (long long)first,
		    (long long)end, at->offset < first ? "oldest" : "next one");
}

static void taking_too_short(void *ctx, const struct position *first, size_t count)
{
	struct consuming *k = ctx;
	char others[64] = "";

	if (count > 1)
		snprintf(others, sizeof(others), " (and %zu more partition%s)", count - 1,
			 count > 2 ? "s" : "");
	output_note(k->run,
		    "%.*s-%d ends at offset %lld, before --until %s%s: waiting for more records; "
		    "add --exit to stop at the current end",
		    STR(first->topic), first->partition, (long long)first->offset, k->args->until,
		    others);
}

int taking_begin(struct consuming *k, struct err *err)
{
	const struct consumer_args *args = k->args;
	int rc;

	range_init(&k->range, args->from, args->end, args->stop_ms,
		   strcasecmp(client_config_str(k->connection.config, CC_ISOLATION_LEVEL),
			      "read_committed") == 0);
	k->range.stops_at_end = args->exit_at_end;
	k->range.is_tail = k->tail != NULL;
	if (!k->run->is_apache) {
		k->range.missing = taking_missing;
		k->range.too_short = taking_too_short;
		k->range.ctx = k;
		if (!args->is_share && !k->tail)
			k->range.resume =
				client_config_bool(k->connection.config, CC_ENABLE_AUTO_COMMIT)
					? RESUME_COMMITTED
					: RESUME_REMEMBERED;
	}
	k->watcher.metadata_changed = taking_changed;
	client_watch(k->connection.client, &k->watcher);
	if (args->topic && !*args->topic)
		return err_set(
			err, E_INVALID,
			k->run->is_apache
				? "Topic collection to subscribe to cannot contain null or empty "
				  "topic"
				: "--topic is empty");
	if (args->include)
		return taking_pattern(k, err);
	rc = k->run->is_apache ? 0 : topic_check(k, err);
	if (rc < 0)
		return rc;
	if (args->assigns)
		return taking_by_hand(k, err);
	return consumer_subscribe(k->consumer, &(struct str){args->topic, strlen(args->topic)}, 1,
				  err);
}

/* ---- By a group --------------------------------------------------------------------------- */

void taking_fini(struct consuming *k)
{
	client_unwatch(&k->watcher);
	range_fini(&k->range);
}

void taking_assigned(void *ctx, const struct position *parts, size_t count)
{
	struct consuming *k = ctx;

	taking_tell(k, "the group gives us", parts, count);
	range_assigned(&k->range, k->connection.client, k->consumer, parts, count);
}

void taking_revoked(void *ctx, const struct position *parts, size_t count)
{
	struct consuming *k = ctx;

	taking_tell(k, "the group takes back", parts, count);
	for (size_t i = 0; i < count && !k->is_ending; i++)
		range_revoked(&k->range, k->connection.client, k->consumer, &parts[i]);
}

void taking_at_end(void *ctx, struct str topic, int32_t partition, int64_t offset)
{
	struct consuming *k = ctx;

	(void)topic;
	(void)partition;
	(void)offset;
	k->was_there = true;
	if (range_has_end(&k->range))
		consumer_wake(k->consumer);
}

int taking_step(struct consuming *k, struct err *err)
{
	int rc = 0;

	if (k->args->assigns)
		rc = taking_grow(k, err);
	if (rc == 0)
		rc = range_step(&k->range, k->connection.client, k->consumer, err);
	k->is_done = k->is_done || rc == 1;
	return MIN(rc, 0);
}
