#define SAY_PLACE "client/consumer"
#include "client/consumer/consumer_int.h"
#include "client/guard/guard_int.h"

#include "base/clock.h"
#include "base/java_regex.h"
#include "base/mem.h"
#include "base/say.h"
#include "base/units.h"

#include <strings.h>

/* A caller that always finds records shall not keep the loop from running for longer. */
#define LOOP_EVERY_MS 50

static void consumer_pump_fire(struct timer *t);
static void consumer_metadata(struct client_watcher *w);

/* ---- Making ---------------------------------------------------------------------------------- */

/* A share group has these as configs of its own, or not at all. */
static int consumer_configure_share(struct consumer *k, struct err *err)
{
	static const enum client_config_key others[] = {
		CC_AUTO_OFFSET_RESET,
		CC_ENABLE_AUTO_COMMIT,
		CC_GROUP_INSTANCE_ID,
		CC_ISOLATION_LEVEL,
		CC_PARTITION_ASSIGNMENT_STRATEGY,
		CC_SESSION_TIMEOUT_MS,
		CC_GROUP_PROTOCOL,
		CC_HEARTBEAT_INTERVAL_MS,
		CC_GROUP_REMOTE_ASSIGNOR,
	};
	const struct client_config *cfg = k->client->cfg;

	if (str_is_null(k->member.group))
		return err_set(err, E_INVALID, "a share group needs a group.id");
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (client_config_is_set(cfg, others[i]))
			return err_set(err, E_INVALID, "%s cannot be set when using a share group.",
				       client_config_rows[others[i]].name);
	k->settings.auto_commit = false;
	k->settings.is_explicit =
		strcasecmp(client_config_str(cfg, CC_SHARE_ACKNOWLEDGEMENT_MODE), "explicit") == 0;
	k->settings.is_record_limit =
		strcasecmp(client_config_str(cfg, CC_SHARE_ACQUIRE_MODE), "record_limit") == 0;
	if (!k->settings.records_max)
		k->settings.records_max = (size_t)client_config_int(cfg, CC_MAX_POLL_RECORDS);
	return 0;
}

static int consumer_configure(struct consumer *k, struct err *err)
{
	const struct client_config *cfg = k->client->cfg;
	struct consumer_settings *s = &k->settings;
	const char *reset = client_config_str(cfg, CC_AUTO_OFFSET_RESET);

	s->min_bytes = (int32_t)client_config_int(cfg, CC_FETCH_MIN_BYTES);
	s->max_bytes = (int32_t)client_config_int(cfg, CC_FETCH_MAX_BYTES);
	s->max_wait_ms = (int32_t)client_config_int(cfg, CC_FETCH_MAX_WAIT_MS);
	s->partition_bytes = (int32_t)client_config_int(cfg, CC_MAX_PARTITION_FETCH_BYTES);
	s->is_committed_only =
		strcasecmp(client_config_str(cfg, CC_ISOLATION_LEVEL), "read_committed") == 0;
	s->check_crcs = client_config_bool(cfg, CC_CHECK_CRCS);
	s->auto_commit = client_config_bool(cfg, CC_ENABLE_AUTO_COMMIT) &&
			 guard_allows_auto_commit(k->client);
	s->allow_create = client_config_bool(cfg, CC_ALLOW_AUTO_CREATE_TOPICS);
	s->exclude_internal = client_config_bool(cfg, CC_EXCLUDE_INTERNAL_TOPICS);
	s->resumes_at_oldest = !client_config_is_set(cfg, CC_AUTO_OFFSET_RESET);
	s->rack = client_config_str(cfg, CC_CLIENT_RACK);
	s->records_max = k->options.records_max;
	if (!s->records_max && client_config_is_set(cfg, CC_MAX_POLL_RECORDS))
		s->records_max = (size_t)client_config_int(cfg, CC_MAX_POLL_RECORDS);
	if (k->options.is_share)
		return consumer_configure_share(k, err);
	if (k->options.whole_batches) {
		s->is_committed_only = s->check_crcs = true;
		s->auto_commit = s->allow_create = false;
		reset = "earliest";
	}
	if (strcasecmp(reset, "earliest") == 0) {
		s->reset = RESET_EARLIEST;
	} else if (strcasecmp(reset, "none") == 0) {
		s->reset = RESET_NONE;
	} else if (strncasecmp(reset, "by_duration:", 12) == 0) {
		if (java_duration_parse(reset + 12, &s->reset_duration_ms, NULL) < 0 ||
		    s->reset_duration_ms < 0)
			return err_set(err, E_INVALID,
				       "auto.offset.reset=%s: expected by_duration:PnDTnHnMn.nS",
				       reset);
		if (s->reset_duration_ms > 0)
			s->reset = RESET_BY_DURATION;
	}
	return 0;
}

int consumer_new(struct consumer **out, struct client *client,
		 const struct consumer_options *options, struct err *err)
{
	struct consumer *k = xcalloc(1, sizeof(*k));
	int rc;

	assert(client_config_role(client->cfg) == CLIENT_CONSUMER ||
	       (options && options->whole_batches));
	k->client = client;
	if (options)
		k->options = *options;
	map_init(&k->parts);
	map_init(&k->fetchers);
	list_init(&k->part_list);
	list_init(&k->revoked_parts);
	list_init(&k->fetched);
	list_init(&k->offset_calls);
	arena_init(&k->commit.arena);
	k->compressor = compressor_new();
	k->pump_timer.fire = consumer_pump_fire;
	k->commit.timer.fire = commit_timer_fire;
	k->watcher.metadata_changed = consumer_metadata;
	member_init(k);
	client_watch(client, &k->watcher);
	rc = consumer_configure(k, err);
	if (rc < 0) {
		consumer_free(k);
		return rc;
	}
	*out = k;
	return 0;
}

static void topics_drop(struct consumer *k)
{
	for (size_t i = 0; i < k->topic_count; i++) {
		client_unwant_topic(k->client, k->topics[i]);
		free((char *)(uintptr_t)k->topics[i].data);
	}
	free(k->topics);
	k->topics = NULL;
	k->topic_count = 0;
}

static void part_free(struct consumer *k, struct kpart *part)
{
	decode_drop(k, part);
	list_remove(&part->link);
	client_unwant_topic(k->client, part->topic);
	if (k->handed == part) {
		k->handed = NULL;
		k->lent_key = part->key;
	} else {
		free(part->key);
	}
	free(part);
}

static void parts_drop(struct consumer *k)
{
	struct kpart *part;

	LIST_FOREACH(&k->part_list, part, struct kpart, link)
		consumer_part_remove(k, part);
	LIST_FOREACH (&k->revoked_parts, part, struct kpart, link)
		part_free(k, part);
}

int consumer_close(struct consumer *k, struct err *err)
{
	bool is_member = k->mode == CONSUME_TOPICS || k->mode == CONSUME_PATTERN;
	int rc;

	if (k->phase == CONSUMER_CLOSING)
		return 0;
	k->phase = CONSUMER_CLOSING;
	rc = k->options.is_share ? share_close(k, err) : commit_close(k, err);
	if (is_member && !str_is_null(k->member.group)) {
		struct err second = {0};
		int left = member_leave(k, &second);

		if (rc == 0 && left < 0) {
			rc = left;
			if (err)
				*err = second;
		}
	}
	if (!k->options.is_share)
		fetch_close(k);
	return rc;
}

static void lent_drop(struct consumer *k)
{
	slice_unref(&k->lent_frame);
	slice_unref(&k->lent_upgraded);
	free(k->lent_key);
	k->lent_key = NULL;
}

void consumer_free(struct consumer *k)
{
	if (!k)
		return;
	client_unwatch(&k->watcher);
	client_timer_stop(k->client, &k->pump_timer);
	client_timer_stop(k->client, &k->commit.timer);
	member_fini(k);
	commit_fini(k);
	position_fini(k);
	parts_drop(k);
	lent_drop(k);
	fetch_fini(k);
	topics_drop(k);
	map_fini(&k->parts);
	compressor_free(k->compressor);
	pcre2_code_free(k->pattern);
	free(k->records);
	free(k->deliveries);
	free(k);
}

/* ---- Partitions ------------------------------------------------------------------------------ */

static char *part_key(struct str topic, int32_t index, char *small, size_t size)
{
	char *key = topic.len + sizeof(index) <= size ? small : xmalloc(topic.len + sizeof(index));

	memcpy(key, &index, sizeof(index));
	if (topic.len)
		memcpy(key + sizeof(index), topic.data, topic.len);
	return key;
}

struct kpart *consumer_part(const struct consumer *k, struct str topic, int32_t index)
{
	char small[272];
	char *key = part_key(topic, index, small, sizeof(small));
	struct map_node *node = map_get(&k->parts, key, topic.len + sizeof(index));

	if (key != small)
		free(key);
	return node ? CONTAINER_OF(node, struct kpart, map_node) : NULL;
}

struct kpart *consumer_part_add(struct consumer *k, struct str topic, int32_t index)
{
	struct kpart *part = xcalloc(1, sizeof(*part));

	part->key_len = topic.len + sizeof(index);
	part->key = part_key(topic, index, NULL, 0);
	part->topic = (struct str){part->key + sizeof(index), topic.len};
	part->index = index;
	part->position = part->fetch_offset = OFFSET_NONE;
	part->end_offset = INT64_MAX;
	part->committed = part->high_watermark = part->log_start_offset = -1;
	part->last_stable_offset = -1;
	part->position_epoch = part->fetched_epoch = part->checked_epoch = -1;
	part->preferred_node = -1;
	map_put(&k->parts, &part->map_node, part->key, part->key_len);
	list_push_back(&k->part_list, &part->link);
	list_init(&part->fetched);
	client_want_topic(k->client, part->topic, k->settings.allow_create);
	part->metadata = client_topic(k->client, part->topic);
	part->topic_id = part->metadata->id;
	return part;
}

void consumer_part_remove(struct consumer *k, struct kpart *part)
{
	fetch_part_gone(k, part);
	map_remove(&k->parts, &part->map_node);
	if (k->options.is_share && part->fetched_count > 0) {
		list_remove(&part->link);
		list_push_back(&k->revoked_parts, &part->link);
	} else {
		part_free(k, part);
	}
}

int32_t consumer_parts_by_topic(const struct consumer *k, struct arena *arena,
				struct topic_positions **out)
{
	struct position *all = arena_array(arena, k->parts.count, sizeof(*all));

	return positions_by_topic(arena, all, consumer_assignment(k, all, k->parts.count), out);
}

void consumer_part_seek(struct consumer *k, struct kpart *part, int64_t offset)
{
	part->seek_count++;
	part->fail_count = 0;
	part->not_before_ms = 0;
	part->is_at_end = part->is_checking = part->is_out_of_range = false;
	part->last_error = 0;
	part->position_epoch = part->fetched_epoch = part->checked_epoch = -1;
	if (offset >= 0) {
		part->state = PART_READY;
		part->position = part->fetch_offset = offset;
	} else if (offset == OFFSET_COMMITTED) {
		part->state = PART_NEW;
	} else {
		part->state = PART_RESET;
		part->reset_timestamp = offset;
	}
	consumer_pump(k);
}

/* ---- Subscriptions --------------------------------------------------------------------------- */

/* Takes over the list of topics; true if it is another than before. */
static bool consumer_set_topics(struct consumer *k, const struct str *topics, size_t count)
{
	struct str *sorted = xcalloc(count + 1, sizeof(*sorted));
	size_t unique = 0;
	bool same;

	for (size_t i = 0; i < count; i++)
		sorted[i] = topics[i];
	qsort(sorted, count, sizeof(*sorted), str_order);
	for (size_t i = 0; i < count; i++)
		if (unique == 0 || !str_eq(sorted[i], sorted[unique - 1]))
			sorted[unique++] = sorted[i];
	same = unique == k->topic_count;
	for (size_t i = 0; same && i < unique; i++)
		same = str_eq(sorted[i], k->topics[i]);
	if (same) {
		free(sorted);
		return false;
	}
	for (size_t i = 0; i < unique; i++) {
		sorted[i].data = xstrndup(sorted[i].data, sorted[i].len);
		client_want_topic(k->client, sorted[i], k->settings.allow_create);
	}
	topics_drop(k);
	k->topics = sorted;
	k->topic_count = unique;
	k->subscription++;
	return true;
}

static int consumer_begin(struct consumer *k, enum consumer_mode mode, struct err *err)
{
	if (mode != CONSUME_ASSIGNED && str_is_null(k->member.group))
		return err_set(err, E_INVALID, "subscribing needs a group.id");
	if (k->mode == CONSUME_ASSIGNED && mode != CONSUME_ASSIGNED)
		parts_drop(k);
	pcre2_code_free(k->pattern);
	k->pattern = NULL;
	k->mode = mode;
	k->err = (struct err){0};
	return 0;
}

int consumer_subscribe(struct consumer *k, const struct str *topics, size_t count,
		       struct err *err)
{
	int rc = consumer_begin(k, CONSUME_TOPICS, err);

	if (rc < 0)
		return rc;
	(void)consumer_set_topics(k, topics, count);
	member_subscribe(k);
	return 0;
}

struct pattern_match {
	const pcre2_code *pattern;
	bool exclude_internal;
	struct str *topics;
	size_t count, cap;
	pcre2_match_data *data;
};

static bool pattern_topic(void *ctx, const struct client_topic *t)
{
	struct pattern_match *pm = ctx;

	if (t->is_internal && pm->exclude_internal)
		return true;
	if (pcre2_match(pm->pattern, (PCRE2_SPTR)t->name.data, t->name.len, 0, 0, pm->data, NULL) <
	    0)
		return true;
	pm->topics = grow_array(pm->topics, pm->count, &pm->cap, sizeof(*pm->topics));
	pm->topics[pm->count++] = t->name;
	return true;
}

/* Gives the known topics that match in *out (free()), and returns their number. */
static size_t pattern_topics(const struct consumer *k, const pcre2_code *pattern, struct str **out)
{
	struct pattern_match pm = {.pattern = pattern,
				   .exclude_internal = k->settings.exclude_internal};

	pm.data = pcre2_match_data_create_from_pattern(pattern, NULL);
	client_each_topic(k->client, pattern_topic, &pm);
	pcre2_match_data_free(pm.data);
	*out = pm.topics;
	return pm.count;
}

/* Looks which topics match now. */
static void consumer_match(struct consumer *k)
{
	struct str *topics;
	size_t count;

	if (!k->client->meta.is_known)
		return;
	count = pattern_topics(k, k->pattern, &topics);
	if (consumer_set_topics(k, topics, count) || k->member.state == MEMBER_NONE)
		member_subscribe(k);
	free(topics);
}

/* NULL with E_INVALID in `err`. */
static pcre2_code *pattern_compile(const char *pattern, struct err *err)
{
	PCRE2_UCHAR text[256];
	PCRE2_SIZE at;
	int error;
	pcre2_code *code = java_regex_compile(str_of(pattern), PCRE2_ANCHORED | PCRE2_ENDANCHORED,
					      &error, &at);

	if (!code) {
		pcre2_get_error_message(error, text, sizeof(text));
		err_set(err, E_INVALID, "pattern '%s': %s at character %zu", pattern, (char *)text,
			(size_t)at + 1);
	}
	return code;
}

int consumer_find_topics(struct consumer *k, const char *pattern, struct str **topics,
			 size_t *count, struct err *err)
{
	pcre2_code *code = pattern_compile(pattern, err);
	int rc;

	*topics = NULL;
	*count = 0;
	if (!code)
		return E_INVALID;
	client_want_all(k->client);
	rc = client_refresh_wait(k->client, err);
	if (rc == 0)
		*count = pattern_topics(k, code, topics);
	if (*count > 0)
		qsort(*topics, *count, sizeof(**topics), str_order);
	pcre2_code_free(code);
	return rc;
}

int consumer_subscribe_pattern(struct consumer *k, const char *pattern, struct err *err)
{
	pcre2_code *code = pattern_compile(pattern, err);
	int rc;

	if (!code)
		return E_INVALID;
	rc = consumer_begin(k, CONSUME_PATTERN, err);
	if (rc < 0) {
		pcre2_code_free(code);
		return rc;
	}
	k->pattern = code;
	client_want_all(k->client);
	consumer_match(k);
	return 0;
}

int consumer_assign(struct consumer *k, const struct position *positions, size_t count,
		    struct err *err)
{
	struct kpart *part;
	int rc;

	if (k->mode == CONSUME_TOPICS || k->mode == CONSUME_PATTERN)
		return err_set(err, E_INVALID,
			       "manual assignment cannot be combined with a subscription");
	rc = consumer_begin(k, CONSUME_ASSIGNED, err);
	if (rc < 0)
		return rc;
	LIST_FOREACH(&k->part_list, part, struct kpart, link)
		part->is_kept = false;
	for (size_t i = 0; i < count; i++) {
		part = consumer_part(k, positions[i].topic, positions[i].partition);
		if (!part)
			part = consumer_part_add(k, positions[i].topic, positions[i].partition);
		part->is_kept = true;
		if (positions[i].offset != OFFSET_NONE)
			consumer_part_seek(k, part, positions[i].offset);
	}
	LIST_FOREACH(&k->part_list, part, struct kpart, link)
		if (!part->is_kept)
			consumer_part_remove(k, part);
	commit_start_timer(k);
	return 0;
}

/* ---- Events ---------------------------------------------------------------------------------- */

void consumer_pump(struct consumer *k)
{
	if (k->phase != CONSUMER_CLOSING)
		client_timer_start(k->client, &k->pump_timer, 0);
}

static void consumer_pump_now(struct consumer *k)
{
	int64_t now = client_now(k->client), wake_ms = INT64_MAX;

	client_timer_stop(k->client, &k->pump_timer);
	k->is_fetch_due = false;
	if (k->phase == CONSUMER_CLOSING)
		return;
	if (k->options.is_share) {
		share_pump(k, now, &wake_ms);
	} else {
		position_pump(k, now, &wake_ms);
		fetch_pump(k, now, &wake_ms);
	}
	blocked_check(k, now, &wake_ms);
	if (wake_ms != INT64_MAX && !timer_is_pending(&k->pump_timer))
		client_timer_start(k->client, &k->pump_timer, MAX(wake_ms - now, 1));
}

static void consumer_pump_fire(struct timer *t)
{
	consumer_pump_now(CONTAINER_OF(t, struct consumer, pump_timer));
}

/* A topic that does not exist may come; one that is refused will not. */
static void consumer_check_topic(struct consumer *k, const struct client_topic *t)
{
	if (!t || (t->error != KERR_INVALID_TOPIC_EXCEPTION &&
		   t->error != KERR_TOPIC_AUTHORIZATION_FAILED))
		return;

	struct err err = {0};

	err_set(&err, E_KAFKA, "topic '%.*s': %s", STR(t->name), kafka_error_text(t->error));
	err.kafka_error = t->error;
	consumer_error(k, E_KAFKA, &err);
}

static void consumer_check_topics(struct consumer *k)
{
	struct kpart *part;

	for (size_t i = 0; k->mode == CONSUME_TOPICS && i < k->topic_count; i++)
		consumer_check_topic(k, client_topic(k->client, k->topics[i]));
	if (k->mode != CONSUME_ASSIGNED)
		return;
	/* Once the leader is known, its Fetch responses report a refusal. */
	LIST_FOREACH (&k->part_list, part, struct kpart, link)
		if (!part->metadata->was_known)
			consumer_check_topic(k, part->metadata);
}

static void consumer_metadata(struct client_watcher *w)
{
	struct consumer *k = CONTAINER_OF(w, struct consumer, watcher);

	/* Only the metadata may show that the cluster is read-only. */
	if (k->settings.auto_commit && !guard_allows_auto_commit(k->client)) {
		k->settings.auto_commit = false;
		client_timer_stop(k->client, &k->commit.timer);
	}
	position_check_topics(k);
	consumer_check_topics(k);
	if (k->mode == CONSUME_PATTERN)
		consumer_match(k);
	member_metadata(k);
	consumer_pump(k);
}

void consumer_error(struct consumer *k, int rc, const struct err *err)
{
	if (k->err.code)
		return;		/* the first one is the cause */
	k->err = *err;
	k->err.code = rc;
}

int64_t consumer_done_position(const struct consumer *k, const struct kpart *part)
{
	int64_t undone = k->options.undone
				 ? k->options.undone(k->options.ctx, part->topic, part->index)
				 : INT64_MAX;

	return MIN(part->position, undone);
}

/* ---- Polling --------------------------------------------------------------------------------- */

/* While the last offsets are committed before partitions are given up, nothing is handed out: what
 * is behind these offsets comes again, here or to the next owner. A caller that delays rebalances
 * commits before the join, whereas a cooperative assignor revokes partitions only after it. */
static bool poll_hands_out(struct consumer *k)
{
	const struct member *m = &k->member;

	if (k->options.delays_rebalance && !m->is_modern && m->state != MEMBER_STABLE)
		return false;
	return !k->err.code && !member_awaits_commit(m) && member_check_session(k);
}

static bool poll_is_over(void *ctx)
{
	struct consumer *k = ctx;
	struct fetched *f;

	if (k->err.code || k->is_woken || k->client->meta.err.code == E_AUTH)
		return true;
	if (!poll_hands_out(k))
		return false;
	if (k->current)
		return true;
	LIST_FOREACH(&k->fetched, f, struct fetched, link)
		if (!f->part->is_paused || f->seek_count != f->part->seek_count)
			return true;
	return false;
}

static bool part_has_reached_end(const struct consumer *k, const struct kpart *part)
{
	int64_t end =
		k->settings.is_committed_only ? part->last_stable_offset : part->high_watermark;

	return end >= 0 && part->position >= end;
}

/* The caller is done with the last batch: tells if that was the end of its partition, or, in a
 * share group, what became of the records. */
static void poll_release(struct consumer *k)
{
	struct kpart *part = k->handed;

	k->handed = NULL;
	lent_drop(k);
	if (k->options.is_share) {
		share_acknowledge(k);
		LIST_FOREACH (&k->revoked_parts, part, struct kpart, link)
			if (part->fetched_count == 0)
				part_free(k, part);
		return;
	}
	if (!part || part->is_at_end || part->fetched_count > 1 ||
	    (k->current && k->current->part == part && k->in_batch) ||
	    !part_has_reached_end(k, part))
		return;
	part->is_at_end = true;
	if (k->options.at_end)
		k->options.at_end(k->options.ctx, part->topic, part->index, part->position);
}

/* Errors of the metadata request that no call of ours would tell. */
static void poll_metadata_error(struct consumer *k)
{
	struct err *why = &k->client->meta.err;

	if (why->code != E_UNREACHABLE && why->code != E_AUTH && why->code != E_UNSUPPORTED)
		return;
	consumer_error(k, why->code, why);
	*why = (struct err){0};
	client_refresh(k->client);
}

/* The pump looks at every partition, which a poll that has records at hand cannot afford: unless a
 * fetch can be sent, it is left to the loop. A share group's returns early while records wait. */
static void poll_pump(struct consumer *k)
{
	if (k->is_fetch_due || k->options.is_share)
		consumer_pump_now(k);
}

int consumer_poll(struct consumer *k, int64_t timeout_ms, struct consumer_batch *out,
		  struct err *err)
{
	int64_t until = client_now(k->client) + timeout_ms;
	int rc;

	assert(k->phase == CONSUMER_ACTIVE);
	poll_release(k);
	member_poll(k);
	poll_pump(k);
	/* Also while records are there without waiting, heartbeats and commits go out. */
	if (client_now(k->client) - k->looped_ms >= LOOP_EVERY_MS) {
		rc = client_sleep(k->client, 0);
		k->looped_ms = client_now(k->client);
		if (rc == E_INTERRUPTED)
			return err_set(err, rc, "%s", err_text(rc));
	}
	for (;;) {
		rc = poll_hands_out(k) ? decode_next(k, out, err) : 0;
		if (rc != 0) {
			/* What was taken makes room: the next fetch goes out before the caller
			 * works on this one. */
			if (!k->in_batch)
				poll_pump(k);
			break;
		}
		/* Only what holds no records, such as the end of a transaction: it may be all that
		 * the caller waits for. */
		if (k->handed) {
			poll_release(k);
			poll_pump(k);
			break;
		}
		poll_metadata_error(k);
		if (k->err.code) {
			rc = k->err.code;
			if (err)
				*err = k->err;
			k->err = (struct err){0};
			break;
		}
		consumer_pump_now(k);
		if (k->options.before_wait)
			k->options.before_wait(k->options.ctx);
		k->phase = CONSUMER_WAITING;
		rc = client_wait(k->client, poll_is_over, k,
				 timeout_ms < 0 ? -1 : MAX(until - client_now(k->client), 0));
		k->phase = CONSUMER_ACTIVE;
		k->looped_ms = client_now(k->client);
		member_poll(k);
		if (rc == E_TIMEOUT && !k->err.code) {
			poll_metadata_error(k);
			rc = 0;
			if (!k->err.code)
				break;
		}
		if (rc == E_INTERRUPTED) {
			err_set(err, rc, "%s", err_text(rc));
			break;
		}
		if (k->is_woken) {
			k->is_woken = false;
			rc = 0;
			break;
		}
	}
	return rc;
}

void consumer_set_poll_limit(struct consumer *k, size_t records_max)
{
	k->settings.records_max = records_max;
}

void consumer_wake(struct consumer *k)
{
	k->is_woken = true;
}

/* ---- Looking and steering -------------------------------------------------------------------- */

size_t consumer_assignment(const struct consumer *k, struct position *out, size_t max)
{
	struct kpart *part;
	size_t count = 0;

	LIST_FOREACH(&k->part_list, part, struct kpart, link)
	{
		if (count < max)
			out[count] = (struct position){
				.topic = part->topic,
				.partition = part->index,
				.offset = part_has_position(part) ? part->position : OFFSET_NONE,
				.leader_epoch = part->position_epoch,
			};
		count++;
	}
	return count;
}

int64_t consumer_position(const struct consumer *k, struct str topic, int32_t partition)
{
	struct kpart *part = consumer_part(k, topic, partition);

	return part && part_has_position(part) ? part->position : OFFSET_NONE;
}

bool consumer_is_held(const struct consumer *k, struct str topic, int32_t partition,
		      int64_t *last_stable_offset, int64_t *high_watermark)
{
	const struct kpart *part = consumer_part(k, topic, partition);

	if (!part || !k->settings.is_committed_only || !part_has_position(part) ||
	    part->last_stable_offset < 0 || part->position < part->last_stable_offset ||
	    part->position >= part->high_watermark)
		return false;
	*last_stable_offset = part->last_stable_offset;
	*high_watermark = part->high_watermark;
	return true;
}

int32_t consumer_position_epoch(const struct consumer *k, struct str topic, int32_t partition)
{
	struct kpart *part = consumer_part(k, topic, partition);

	return part && part_has_position(part) ? part->position_epoch : -1;
}

bool consumer_has_committed(const struct consumer *k, struct str topic, int32_t partition)
{
	const struct kpart *part = consumer_part(k, topic, partition);

	return part &&
	       (part->has_committed || (part->committed >= 0 && part->committed == part->position));
}

int consumer_seek(struct consumer *k, struct str topic, int32_t partition, int64_t offset)
{
	return consumer_resume_at(k, topic, partition, offset, -1);
}

int consumer_resume_at(struct consumer *k, struct str topic, int32_t partition, int64_t offset,
		       int32_t leader_epoch)
{
	struct kpart *part = consumer_part(k, topic, partition);

	if (!part)
		return E_NOT_FOUND;
	consumer_part_seek(k, part, offset);
	part->position_epoch = part->fetched_epoch = leader_epoch;
	return 0;
}

void consumer_rewind(struct consumer *k, struct str topic, int32_t partition, int64_t offset)
{
	struct kpart *part = consumer_part(k, topic, partition);

	if (part && part->state == PART_READY && offset < part->position)
		consumer_part_seek(k, part, offset);
}

void consumer_stop_at(struct consumer *k, struct str topic, int32_t partition, int64_t end_offset)
{
	struct kpart *part = consumer_part(k, topic, partition);

	assert(part);
	part->end_offset = end_offset;
	consumer_pump(k);
}

int consumer_pause(struct consumer *k, struct str topic, int32_t partition, bool is_paused)
{
	struct kpart *part = consumer_part(k, topic, partition);

	if (!part)
		return E_NOT_FOUND;
	part->is_paused = is_paused;
	if (is_paused)
		return 0;
	decode_resume(k, part);
	consumer_pump(k);
	return 0;
}

static int part_check_storage(const struct kpart *part, int32_t node_id, struct err *err)
{
	if (part->last_error != KERR_KAFKA_STORAGE_ERROR || part->state != PART_READY ||
	    part->is_paused || part->fetch_offset >= part->end_offset)
		return 0;
	return err_set(err, E_UNREACHABLE,
		       "%.*s-%d: broker %d cannot read offset %lld from its disk or object store "
		       "(see its log)",
		       STR(part->topic), part->index, node_id, (long long)part->fetch_offset);
}

int consumer_check_storage(struct consumer *k, struct str topic, int32_t partition, struct err *err)
{
	struct kpart *part = consumer_part(k, topic, partition);
	int32_t node_id = part ? node_of_part(k, part, client_now(k->client)) : -1;

	return node_id < 0 ? 0 : part_check_storage(part, node_id, err);
}

int consumer_check_reachable(struct consumer *k, struct err *err)
{
	struct client *c = k->client;
	int64_t now = client_now(c);
	bool needs_coordinator = k->parts.count == 0;
	struct kpart *part;

	if (client_api_version(c, -1, API_METADATA) < 0)
		return client_unreachable(c, err);
	LIST_FOREACH (&k->part_list, part, struct kpart, link) {
		int32_t node_id = node_of_part(k, part, now);
		const struct node *n = node_id < 0 ? NULL : meta_node(c, node_id);
		const struct err *why = n ? node_failure(n) : NULL;

		if (why)
			return err_set(err, E_UNREACHABLE, "%.*s-%d: broker %d: %s",
				       STR(part->topic), part->index, node_id, why->text);
		if (node_id < 0 && part->index < part->metadata->partition_count)
			return err_set(err, E_UNREACHABLE, "%.*s-%d has no leader",
				       STR(part->topic), part->index);
		if (part_check_storage(part, node_id, err) < 0)
			return E_UNREACHABLE;
		needs_coordinator |= !k->options.is_share && part->position == OFFSET_NONE;
	}
	if (needs_coordinator && !str_is_null(k->member.group))
		return coord_check_group(c, k->member.group, err);
	return 0;
}

bool consumer_is_caught_up(const struct consumer *k)
{
	bool is_member = k->mode == CONSUME_TOPICS || k->mode == CONSUME_PATTERN;
	struct kpart *part;

	if (is_member && (k->member.state != MEMBER_STABLE || k->member.modern.has_target))
		return false;
	if (k->options.is_share) {
		LIST_FOREACH (&k->part_list, part, struct kpart, link)
			if (!part->is_drained)
				return false;
		/* No member is surplus, but the first heartbeats have no assignment. */
		return k->parts.count > 0;
	}
	LIST_FOREACH (&k->part_list, part, struct kpart, link)
		if (!part->is_paused && part->index < part->metadata->partition_count &&
		    !(part_has_position(part) && part_has_reached_end(k, part)))
			return false;
	return true;
}

const struct consumer_stats *consumer_stats(struct consumer *k)
{
	return &k->stats;
}

const char *consumer_member_id(const struct consumer *k)
{
	return k->member.id;
}

int32_t consumer_generation(const struct consumer *k)
{
	return k->member.generation;
}
