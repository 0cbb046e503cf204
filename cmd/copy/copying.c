/* A run is a series of sessions. A session makes a plan, joins the group with a new consumer and a
 * new producer, and positions each partition that it is assigned at the committed offset.
 *
 * A rebalance waits until what was read is committed. Anything else that goes wrong, losing
 * partitions with uncommitted records included, ends the session: its transaction is aborted and
 * its positions are dropped with the consumer. So there is one way to resume, and it is the same
 * after a failure in this process as after a crash.
 *
 * Callbacks never wait for brokers. They record what happened, and wake or interrupt the loop. */
#include "cmd/copy/copy_int.h"
#include "cmd/cli/connection/advice_line.h"
#include "cmd/copy/dry_run.h"
#include "cmd/copy/subjects.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/warning.h"
#include "client/admin/rights.h"
#include "client/consumer/retention.h"
#include "client/coord.h"
#include "client/guard/guard.h"

#include <inttypes.h>
#include <strings.h>
#include <unistd.h>

/* How often committed offsets are read while they are undecided, or other members'. */
#define LOAD_MS 500
/* How long a killed run keeps its partitions. This was Java's default before Kafka 3.0. */
#define SESSION_TIMEOUT_MS "10000"
/* The clients' default, for a broker whose group.min.session.timeout.ms is higher. */
#define USUAL_SESSION_TIMEOUT_MS "45000"

enum step { STEP_AGAIN, STEP_DONE, STEP_REPLAN };

static int session_run(struct copying *c, struct err *err);

/* ---- The run --------------------------------------------------------------------------------- */

static int config_set_all(struct client_config *config, const char *const (*pairs)[2],
			  struct err *err)
{
	int rc = 0;

	for (; rc == 0 && (*pairs)[0]; pairs++)
		rc = client_config_set(config, (*pairs)[0], (*pairs)[1], err);
	return rc;
}

static bool config_leaves_session(const struct client_config *config)
{
	return !client_config_is_set(config, CC_SESSION_TIMEOUT_MS) &&
	       !client_config_is_set(config, CC_HEARTBEAT_INTERVAL_MS) &&
	       strcasecmp(client_config_str(config, CC_GROUP_PROTOCOL), "consumer") != 0;
}

static int copying_configure(struct copying *c, struct client_config *source,
			     struct client_config *target, struct err *err)
{
	const char *const writes[][2] = {{"acks", "all"}, {"linger.ms", "20"}, {NULL, NULL}};
	/* One id for each run: runs are fenced by the group, and may share its partitions. */
	const char *id = arena_printf(&c->arena, "%.*s-%d-%lld", STR(c->group), (int)getpid(),
				      (long long)clock_wall_ms());
	int rc = client_config_set(source, "enable.auto.commit", "false", err);

	if (rc == 0 && !c->options.avoids_group)
		rc = client_config_set(source, "group.id", c->group.data, err);
	c->has_short_session = c->options.is_guarded && config_leaves_session(source);
	if (rc == 0 && c->has_short_session)
		rc = client_config_set(source, "session.timeout.ms", SESSION_TIMEOUT_MS, err);
	if (!c->options.group)
		client_config_mark_default(source, CC_GROUP_ID);
	if (rc == 0)
		rc = config_set_all(target, writes, err);
	if (rc == 0 && c->options.is_one_cluster)
		rc = client_config_set(target, "transactional.id", id, err);
	return rc;
}

int copying_new(struct copying **out, const struct copy_options *options,
		struct client_config *source, struct client_config *target, struct err *err)
{
	struct copying *c = xcalloc(1, sizeof(*c));
	struct client_options shared = {.name = "kavka-copy"};
	int rc;

	c->options = *options;
	c->source.config = source;
	c->target.config = target;
	arena_init(&c->arena);
	arena_init(&c->session_arena);
	map_init(&c->topics);
	map_init(&c->targets);
	arena_init(&c->record_arena);
	arena_init(&c->letters.arena);
	piping_init(&c->input);
	json_reader_init(&c->json);
	relay_init(&c->relay);
	relay_init(&c->history_relay);
	origin_init(c);
	c->retry.is_endless = options->follows && !options->is_dry;
	offsets_name_group(c);
	rc = plan_init(c, err);
	if (rc == 0)
		rc = copying_configure(c, source, target, err);
	if (rc == 0)
		rc = connect_open(&c->source, source, shared.name, err);
	if (rc == 0) {
		/* One loop: heartbeats and signals are served while the target is waited for. */
		shared.loop = client_loop(c->source.client);
		rc = client_new(&c->target.client, target, &shared, err);
	}
	if (rc < 0) {
		copying_free(c);
		return rc;
	}
	*out = c;
	return 0;
}

void copying_free(struct copying *c)
{
	if (!c)
		return;
	connect_close(&c->target);
	connect_close(&c->source);
	plan_fini(c);
	arena_fini(&c->record_arena);
	arena_fini(&c->letters.arena);
	free(c->letters.items);
	json_reader_fini(&c->json);
	relay_fini(&c->relay);
	relay_fini(&c->history_relay);
	origin_fini(c);
	piping_fini(&c->input);
	arena_fini(&c->session_arena);
	arena_fini(&c->arena);
	free(c->dirty);
	free(c->ended);
	free(c);
}

/* Once everything else is copied: whether to retry the skipped topics and partitions. */
static bool copying_await_round(struct copying *c)
{
	if (c->is_stopping || c->options.is_dry || copying_is_full(c) || !outcome_is_retriable(c))
		return false;
	if (c->options.follows)
		outcome_report(c);
	else if (c->retry.round_count == 0)
		outcome_note_retry(c);
	if (!retry_await_round(&c->retry, c->source.client))
		return false;
	outcome_retry(c);
	return true;
}

/* A protected source must refuse the commits before the target is written to. */
static int copying_announce(struct copying *c, struct err *err)
{
	bool needs_group = c->options.group || c->options.to_origin;
	const char *commits =
		arena_printf(&c->session_arena, "move the offsets of group %s%s", c->group.data,
			     needs_group ? "" : " (--no-commit copies without a group)");
	int rc = guard_announce(c->target.client, "produce records", false, err);

	if (rc == 0 && !c->options.avoids_group)
		rc = guard_announce(c->source.client, commits,
				    c->options.group || c->options.line.intent == JOB_RESTART, err);
	return rc;
}

int copying_run(struct copying *c, struct err *err)
{
	/* Both clients connect and learn their brokers at the same time. */
	client_refresh(c->source.client);
	client_refresh(c->target.client);
	while (!c->is_stopping) {
		int rc = session_run(c, err);

		if (rc == STEP_DONE && !copying_await_round(c))
			break;
		if (rc == E_KAFKA && err->kafka_error == KERR_INVALID_SESSION_TIMEOUT &&
		    c->has_short_session) {
			c->has_short_session = false;
			rc = client_config_set(c->source.config, "session.timeout.ms",
					       USUAL_SESSION_TIMEOUT_MS, err);
		}
		if (rc >= 0)
			continue;
		if (c->is_stopping || !retry_allows(&c->retry, err)) {
			outcome_abort(c, err);
			return rc;
		}
		copying_note(c, "%s; resuming from the committed offsets", err_message(err));
		/* Only copying_stop() interrupts this. */
		retry_wait(&c->retry, c->source.client);
	}
	return outcome_conclude(c, err);
}

void copying_stop(struct copying *c)
{
	c->is_stopping = true;
	if (c->dirty_count > 0)
		consumer_wake(c->reader.consumer);
	else
		copying_fail(c, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
}

struct client *copying_target_client(struct copying *c)
{
	return c->target.client;
}

struct client *copying_client(struct copying *c)
{
	return c->source.client;
}

enum job_verdict copying_verdict(const struct copying *c)
{
	return c->refusal;
}

int64_t copying_count(const struct copying *c)
{
	return c->copied_count;
}

int64_t copying_written_count(const struct copying *c)
{
	return c->written_count;
}

int64_t copying_letter_count(const struct copying *c)
{
	return c->letters.committed_count;
}

static enum copy_outcome topic_outcome(const struct copying *c, const struct copy_topic *t)
{
	if (t->failure.code)
		return COPY_FAILED;
	return t->outcome == COPY_HELD && copying_is_full(c) ? COPY_OK : t->outcome;
}

bool copying_is_partial(const struct copying *c)
{
	for (size_t i = 0; i < c->known_count; i++)
		if (topic_outcome(c, c->known[i]) != COPY_OK)
			return true;
	return c->missing_count > 0;
}

void copying_each_topic(const struct copying *c,
			void (*each)(void *ctx, const struct copy_result *), void *ctx)
{
	const struct str group = c->options.avoids_group ? STR_NULL : c->group;

	for (size_t i = 0; i < c->known_count; i++) {
		const struct copy_topic *t = c->known[i];
		struct copy_result result = {
			.from = t->name,
			.to = c->options.to_origin ? STR_NULL : t->target->name,
			.group = group,
			.outcome = topic_outcome(c, t),
			.error = t->failure.code ? advice_explain(&t->failure) : t->warning,
			.is_created = t->target->is_created,
			.is_unverified = t->is_unverified,
			.is_visible_only = c->is_visible_only,
			.copied_count = t->copied_count,
			.written_count = c->written_count,
			.letter_count = c->letters.committed_count,
		};

		if (!t->routes)
			each(ctx, &result);
		for (const struct copy_route *route = t->routes; route; route = route->next) {
			result.to = route->target->name;
			result.is_created = route->target->is_created;
			result.copied_count = route->copied_count;
			each(ctx, &result);
		}
	}
	for (size_t i = 0; i < c->missing_count; i++)
		each(ctx, &(struct copy_result){.from = c->missing[i],
						.to = str_of(c->options.to),
						.group = group,
						.outcome = COPY_FAILED,
						.is_visible_only = c->is_visible_only,
						.error = "the topic does not exist"});
}

/* ---- The group ------------------------------------------------------------------------------- */

static struct copying *copying_of(struct reader *reader)
{
	return CONTAINER_OF(reader, struct copying, reader);
}

static void group_assigned(void *ctx, const struct position *parts, size_t count)
{
	struct copying *c = copying_of(ctx);

	for (size_t i = 0; i < count; i++) {
		struct copy_part *part = plan_part(c, parts[i].topic, parts[i].partition);

		(void)!consumer_pause(c->reader.consumer, parts[i].topic, parts[i].partition, true);
		if (part)
			part->is_assigned = true;
		else
			c->is_outdated |= c->options.follows;
	}
	c->assigned_count += count;
	c->assignment_number++;
	c->load_ms = 0;
	if (c->options.is_one_cluster)
		fence_start(c);
	consumer_wake(c->reader.consumer);
}

static void group_revoked(void *ctx, const struct position *parts, size_t count)
{
	struct copying *c = copying_of(ctx);
	const struct err *fatal = consumer_fatal_error(c->reader.consumer);

	for (size_t i = 0; i < count; i++) {
		struct copy_part *part = plan_part(c, parts[i].topic, parts[i].partition);

		if (!part)
			continue;
		part->is_assigned = part->is_positioned = false;
		part->span->offset = OFFSET_NONE;
	}
	c->assigned_count -= count;
	/* A fenced static member that joined again would fence its successor in turn. */
	if (fatal) {
		copying_fail(c, fatal->code, "%s", err_message(fatal));
		c->failure.kafka_error = fatal->kafka_error;
	} else if (c->is_busy || c->dirty_count > 0) {
		copying_fail(c, E_AGAIN, "the group has revoked the partitions");
	}
}

static bool group_delays_rebalance(void *ctx)
{
	struct copying *c = copying_of(ctx);

	c->is_rebalancing = true;
	consumer_wake(c->reader.consumer);
	return true;
}

static void group_at_end(void *ctx, struct str topic, int32_t partition, int64_t offset)
{
	struct copying *c = copying_of(ctx);
	struct copy_part *part = plan_part(c, topic, partition);

	if (!part)
		return;
	/* Truncated: the planned end may never come. */
	c->is_outdated |=
		part->end_offset != COPY_NO_END && offset < part->listed.last_stable_offset;
	c->ended = grow_array(c->ended, c->ended_count, &c->ended_cap, sizeof(struct copy_part *));
	c->ended[c->ended_count++] = part;
	consumer_wake(c->reader.consumer);
}

static void group_topic_deleted(struct reader *reader, const struct err *err)
{
	copying_fail(copying_of(reader), err->code, "%s", err->text);
}

/* Under options.avoids_group: takes all partitions, as the only member of a group would. */
static int group_bypass(struct copying *c, struct span *spans, size_t count, struct err *err)
{
	static const struct consumer_options callbacks = {.at_end = group_at_end};
	const struct reader_options options = {
		.rewinds = true, .deleted = group_topic_deleted, .group = &callbacks};
	struct position *all = arena_array(&c->session_arena, count + 1, sizeof(*all));
	int rc = reader_init_with(&c->reader, c->source.client, &options, err);

	/* Any offset spares a lookup: the partitions are paused until they are positioned. */
	for (size_t i = 0; i < count; i++) {
		spans[i].offset = 0;
		spans[i].leader_epoch = -1;
		all[i] =
			(struct position){.topic = spans[i].topic, .partition = spans[i].partition};
	}
	if (rc == 0)
		rc = reader_assign(&c->reader, spans, count, err);
	if (rc == 0)
		group_assigned(&c->reader, all, count);
	return rc;
}

static int group_join(struct copying *c, struct err *err)
{
	const struct consumer_options group = {
		/* Reading a target's keys takes any time. */
		.ignores_poll_interval = c->options.filters_values,
		.assigned = group_assigned,
		.revoked = group_revoked,
		.delays_rebalance = group_delays_rebalance,
		.at_end = group_at_end,
	};
	const struct reader_options options = {
		.rewinds = true, .deleted = group_topic_deleted, .group = &group};
	struct span *spans, *next;
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < c->plan_count; i++)
		count += (size_t)c->plan[i]->part_count;
	next = spans = arena_array(&c->session_arena, count + 1, sizeof(*spans));
	for (size_t i = 0; i < c->plan_count; i++) {
		struct copy_topic *t = c->plan[i];

		for (int32_t j = 0; j < t->part_count; j++) {
			t->parts[j].span = next;
			*next++ = (struct span){
				.topic = t->name,
				.topic_id = t->id,
				.partition = j,
				.offset = OFFSET_NONE,
				.end_offset = INT64_MAX,
				.owner = &t->parts[j],
			};
		}
	}
	if (c->options.avoids_group)
		return group_bypass(c, spans, count, err);
	rc = client_config_set(c->source.config, "group.id", c->group.data, err);
	if (rc == 0)
		rc = reader_init_with(&c->reader, c->source.client, &options, err);
	return rc < 0 ? rc : reader_subscribe(&c->reader, spans, count, err);
}

/* ---- Transactions ---------------------------------------------------------------------------- */

/* An enum right_verdict, or an error. */
static int transactional_id_verdict(struct copying *c, const char *id, struct err *err)
{
	struct rights rights;

	rights_init(&rights, &c->session_arena);
	rights_need(&rights, ACL_TRANSACTIONAL_ID, str_of(id), ACL_WRITE);

	int rc = rights_ask(&rights, c->target.client, err);

	return rc < 0 ? rc
		      : (int)rights_verdict(&rights, ACL_TRANSACTIONAL_ID, str_of(id), ACL_WRITE);
}

/* The id is named after the group, so under options.avoids_group the user cannot choose it. If ACLs
 * deny it, it begins with the target's name, which suits the owner of a prefix. */
static int transactional_id_choose(struct copying *c, struct err *err)
{
	const char *id = client_config_str(c->target.config, CC_TRANSACTIONAL_ID);

	if (!c->options.avoids_group || !c->options.is_one_cluster ||
	    c->is_transactional_id_checked)
		return 0;

	int rc = transactional_id_verdict(c, id, err);

	if (rc == RIGHT_DENIED) {
		id = arena_printf(&c->arena, "%.*s.%s", STR(c->plan[0]->target->name), id);
		rc = transactional_id_verdict(c, id, err);
		if (rc == RIGHT_GRANTED)
			rc = client_config_set(c->target.config, "transactional.id", id, err);
	}
	c->is_transactional_id_checked = rc >= 0;
	return MIN(rc, 0);
}

/* ---- Sessions -------------------------------------------------------------------------------- */

static enum step session_next(const struct copying *c)
{
	if (c->is_stopping || copying_is_full(c) || (c->plan_count > 0 && c->left_count == 0))
		return STEP_DONE;
	if (c->is_outdated || (c->is_until_future && clock_wall_ms() >= c->options.until.value))
		return STEP_REPLAN;
	return STEP_AGAIN;
}

/* A partition may reach its end without a batch: it was truncated, or resumed at its end to have
 * its leader epoch checked. */
static void session_pass_gaps(struct copying *c)
{
	for (size_t i = 0; i < c->ended_count; i++) {
		struct copy_part *part = c->ended[i];
		const struct span *span = part->span;
		struct reading r;

		/* Otherwise the reader may be past records that were not taken. */
		if (!part->is_positioned || !copying_may_take(c, part))
			continue;
		if (reader_catch_up(&c->reader, part->span, &r))
			copy_note_jump(c, part, &r);
		if (span->offset != part->next_offset || span->offset == part->end_offset)
			part_advance(c, part, MIN(span->offset, part->end_offset),
				     span->leader_epoch);
	}
	c->ended_count = 0;
}

/* For a run that follows. A round rejoins the group, so its backoff starts with the assignment. */
static void session_check_failures(struct copying *c, int64_t now_ms)
{
	outcome_report(c);
	if (c->assignment_number > 0 && outcome_is_retriable(c) &&
	    retry_round_is_due(&c->retry, now_ms)) {
		outcome_retry(c);
		c->is_outdated = true;
	}
}

/* Commits if that is due, and then reads offsets if that is due. */
static int session_checkpoint(struct copying *c, struct err *err)
{
	int64_t now_ms = clock_mono_ms();
	bool is_due = session_next(c) != STEP_AGAIN || c->is_rebalancing || now_ms >= c->commit_ms;
	int rc = c->dirty_count > 0 && is_due ? copying_commit(c, err) : 0;

	if (rc < 0 || c->dirty_count > 0 || now_ms < c->load_ms || session_next(c) != STEP_AGAIN)
		return rc;
	c->load_ms = now_ms + LOAD_MS;
	if (c->options.follows)
		session_check_failures(c, now_ms);
	if (c->is_outdated)
		return 0;
	rc = checkpoint_load(c, err);
	if (rc == 0 && c->options.follows)
		rc = tombstones_renew_marks(c, err);
	return rc == 0 && c->dirty_count > 0 ? copying_commit(c, err) : rc;
}

/* The consumer waits for brokers forever, which a run that is to end must not do. */
static int session_check_source(struct copying *c, struct err *err)
{
	int64_t idle_ms = clock_mono_ms() - c->reached_ms;

	if (c->options.follows ||
	    idle_ms < client_config_int(c->source.config, CC_DEFAULT_API_TIMEOUT_MS))
		return 0;
	c->reached_ms += idle_ms;
	return consumer_check_reachable(c->reader.consumer, err);
}

/* An enum step, or an error. */
static int session_step(struct copying *c, struct err *err)
{
	struct reading batch;
	int64_t wake_ms;
	int rc;

	session_pass_gaps(c);
	c->is_busy = true;
	rc = session_checkpoint(c, err);
	c->is_busy = false;
	if (rc < 0)
		return rc;
	/* While it waited, more may have become due. */
	if (session_next(c) != STEP_AGAIN || c->failure.code)
		return c->dirty_count > 0 || c->failure.code ? STEP_AGAIN : (int)session_next(c);
	if (c->is_rebalancing && c->dirty_count == 0) {
		c->is_rebalancing = false;
		consumer_allow_rebalance(c->reader.consumer);
	}
	wake_ms = c->dirty_count > 0 ? c->commit_ms : c->load_ms;
	rc = reader_next(&c->reader, MAX(wake_ms - clock_mono_ms(), 0), &batch, err);
	if (rc < 0 && c->reader.failed && !outcome_is_denial(err)) {
		outcome_skip_part(c->reader.failed->owner, err);
		part_end(c, c->reader.failed->owner);
		return STEP_AGAIN;
	}
	if (rc <= 0)
		return rc < 0 ? rc : session_check_source(c, err);
	c->is_busy = true;
	rc = copy_batch(c, &batch, err);
	c->reached_ms = clock_mono_ms();
	c->is_busy = false;
	return rc;
}

static bool copying_has_failures(const struct copying *c)
{
	for (size_t i = 0; i < c->known_count; i++)
		if (c->known[i]->failure.code)
			return true;
	return false;
}

static int session_preview(struct copying *c, struct err *err)
{
	int rc = outcome_check_rights(c, false, err);

	if (rc == 0)
		rc = checkpoint_preview(c, err);
	if (rc == 0)
		rc = dry_run_read(c, err);
	return rc < 0 ? rc : STEP_DONE;
}

static int session_copy(struct copying *c, struct err *err)
{
	int rc;

	/* Everything is skipped. */
	if (c->left_count == 0 && copying_has_failures(c))
		return STEP_DONE;
	while (c->plan_count == 0 && session_next(c) == STEP_AGAIN)
		if (client_sleep(c->source.client, LOAD_MS) < 0)
			return E_INTERRUPTED;
	if (c->plan_count == 0)
		return c->is_outdated ? STEP_REPLAN : STEP_DONE;
	rc = transactional_id_choose(c, err);
	if (rc == 0)
		rc = relay_producer_new(&c->producer, c->target.client, copy_delivered, c, err);
	/* A new epoch ends the old transaction, whose offsets are undecided until then. */
	if (rc == 0 && c->must_fence) {
		rc = producer_begin(c->producer, err);
		if (rc == 0)
			rc = producer_abort(c->producer, err);
		c->must_fence = rc < 0;
	}
	/* The producer's connections and coordinators are set up while the group is joined. */
	client_preconnect(c->target.client);
	if (c->options.is_one_cluster) {
		const char *id = client_config_str(c->target.config, CC_TRANSACTIONAL_ID);

		coord_prefetch(c->target.client, TO_TXN(str_of(id)));
		if (!c->options.avoids_group)
			coord_prefetch(c->target.client, TO_GROUP(c->group));
	}
	c->reached_ms = clock_mono_ms();
	if (rc == 0)
		rc = group_join(c, err);
	while (rc == STEP_AGAIN && !c->failure.code)
		rc = session_step(c, err);
	return rc;
}

/* Aborts the open transaction and discards uncommitted progress. */
static void session_abort(struct copying *c)
{
	enum commit_outcome outcome = COMMIT_UNKNOWN;

	if (c->in_transaction) {
		int rc = producer_abort(c->producer, NULL);

		c->must_fence = rc < 0 && rc != E_EXISTS;
		if (!producer_is_in_doubt(c->producer))
			outcome = rc == E_EXISTS ? COMMIT_DONE : COMMIT_FAILED;
	}
	/* Only offsets in the same transaction can tell what has become of the records. */
	if (outcome == COMMIT_UNKNOWN && (!c->options.is_one_cluster || c->options.avoids_group) &&
	    c->printed_count > 0)
		warning(WARN_EVENT | WARN_ONCE,
			"resuming may repeat up to %" PRId64 " record%s in the target, whose "
			"offsets could not be committed",
			c->printed_count, c->printed_count == 1 ? "" : "s");
	c->in_transaction = false;
	checkpoint_finish(c, outcome);
}

/* Consumes the interrupts of copying_fail() that no wait has seen. */
static void session_clear_interrupts(struct copying *c)
{
	client_sleep(c->source.client, 0);
	client_sleep(c->target.client, 0);
}

static void session_end(struct copying *c, bool is_done)
{
	/* From here on copying_fail() interrupts nothing. */
	c->failure.code = E_CLOSED;
	session_clear_interrupts(c);
	if (c->dirty_count > 0 || c->in_transaction)
		session_abort(c);
	else if (is_done && c->producer)
		producer_settle(c->producer);
	/* Any session may be the last to join the group. */
	if (c->reader.consumer && !c->must_fence)
		consumer_set_retention(c->reader.consumer, c->options.retention);
	reader_fini(&c->reader);
	admin_batch_fini(&c->fencing);
	deletes_forget(c);
	producer_free(c->producer);
	c->producer = NULL;
	c->plan_count = c->left_count = c->assigned_count = c->ended_count = 0;
	c->is_outdated = c->is_rebalancing = c->has_skipped = false;
	c->assignment_number = 0;
	c->load_ms = 0;
	c->failure = (struct err){0};
	arena_reset(&c->session_arena);
}

/* STEP_DONE, STEP_REPLAN, or an error. */
static int session_run(struct copying *c, struct err *err)
{
	int rc = c->options.is_dry ? 0 : copying_announce(c, err);
	const int64_t planned_ms = clock_wall_ms();

	admin_batch_init(&c->fencing, c->target.client, false);
	if (rc == 0)
		rc = plan_make(c, err);
	if (rc == 0)
		rc = offsets_choose_group(c, err);
	if (rc == 0)
		rc = plan_admit(c, err);
	if (rc == 0)
		rc = placement_plan(c, err);
	if (rc == 0)
		rc = letters_plan(c, err);
	if (rc == 0) {
		subjects_transfer(c);
		tombstones_plan(c, planned_ms);
		rc = plan_grow_targets(c, err);
	}
	if (rc == 0 && c->options.is_dry) {
		rc = session_preview(c, err);
	} else if (rc == 0) {
		plan_watch(c);
		rc = session_copy(c, err);
		plan_unwatch(c);
	}
	if (c->is_stopping && c->dirty_count == 0) {
		rc = STEP_DONE;
	} else if (c->failure.code) {
		*err = c->failure;
		rc = err->code;
	} else if (rc == E_INTERRUPTED) {
		rc = err_set(err, rc, "stopped before the last records could be committed");
	} else if (rc < 0) {
		err->code = rc;
		/* A commit is denied as a whole. If no topic is found at fault, `err` stands. */
		if (c->pattern && outcome_is_denial(err))
			(void)!outcome_check_rights(c, false, &(struct err){0});
		if (c->has_skipped && !c->is_stopping)
			rc = STEP_REPLAN;
	}
	session_end(c, rc == STEP_DONE);
	return rc;
}
