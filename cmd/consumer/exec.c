#include "cmd/consumer/exec.h"
#include "cmd/cli/process/no_exec.h"
#include "cmd/cli/records/keep_progress.h"
#include "cmd/consumer/exec_letters.h"
#include "cmd/consumer/exec_shell.h"
#include "cmd/consumer/taking.h"

#include "base/java_regex.h"
#include "base/mem.h"
#include "client/consumer/retention.h"
#include "output/print.h"
#include "wire/topic_name.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The work that a crash repeats. A commit is sent only if a position has changed. */
#define COMMIT_INTERVAL_MS "100"
/* With less than a command takes, members would evict each other in turn. A day. */
#define REBALANCE_TIMEOUT_MS "86400000"
/* How long an unavailable partition delays the commit of the other starting positions. */
#define POSITIONS_PATIENCE_MS 5000
/* How long a command may finish after a signal. Terminating it also fits SIGNALS_GRACE_S. */
#define FINISH_MS 2000
#define BACKOFF_MS_MIN 250
#define BACKOFF_MS_MAX 30000
/* Linux limits a variable to 128 KiB, and a small stack limits all of them to as much. */
#define KEY_BYTES_MAX 32768
#define STATUS_NOT_EXECUTABLE 126
#define STATUS_NOT_FOUND 127

/* With any of these, the input is what would be printed. */
#define FORMAT_OPT_NAMES \
	"format json output pretty null formatter formatter-property property formatter-config " \
	"value-deserializer value-format value-schema"

struct exec {
	struct consuming *k;
	struct exec_shell shell;
	struct exec_letters letters;
	bool is_formatted;
	bool has_committed_starts; /* of the current assignment */
	bool has_noted_key, has_warned_of_null;

	/* of one record */
	struct arena arena;
	struct out formatted;
	struct str input;
	const char *key_entry;             /* of the environment; NULL: none */
	const struct record_view *pending; /* NULL once it is done, or its partition is lost */
	bool is_rebalance_due;
};

/* ---- Options ------------------------------------------------------------------------------ */

static bool args_consume(const struct consumer_args *args, struct str topic)
{
	pcre2_code *pattern = args->include ? java_regex_new(str_of(args->include), NULL) : NULL;
	bool is_consumed = pattern && java_regex_matches(pattern, topic);

	pcre2_code_free(pattern);
	for (size_t i = 0; i < args->topic_count; i++)
		is_consumed |= str_eq(args->topics[i], topic);
	return is_consumed;
}

int exec_check(const struct run *run, struct consumer_args *args, struct err *err)
{
	struct str output = str_of(args->output.format);

	/* Apache's tool exits with 0 after most failures. */
	if (run->is_apache)
		return err_set(err, E_USAGE, "--exec is available only in kavka consumer");
	if (getenv(NO_EXEC_VARIABLE))
		return err_set(err, E_USAGE,
			       "--exec is not available in kavka console, or while "
			       "$" NO_EXEC_VARIABLE " is set");
	/* An unset shell variable would succeed for every record. */
	if (args->exec[strspn(args->exec, " \t\n")] == '\0')
		return err_set(err, E_USAGE, "--exec is empty");
	/* The shell's status would blame each record in turn. */
	if (exec_shell_has_syntax_error(args->exec))
		return err_set(err, E_USAGE, "--exec is not a valid command for /bin/sh");
	if (str_is(output, "csv") || str_is(output, "table"))
		return err_set(err, E_USAGE, "--exec cannot be combined with --output %s",
			       args->output.format);
	if (keep_progress_parse(run, args->keep_progress, &args->retention, err) < 0)
		return E_USAGE;
	if (!args->dead_letter)
		return 0;
	if (!topic_name_is_valid(str_of(args->dead_letter)))
		return err_set(err, E_USAGE, "--dead-letter: invalid topic name '%s'",
			       args->dead_letter);
	if (args_consume(args, str_of(args->dead_letter)))
		return err_set(err, E_USAGE,
			       "--dead-letter: this run consumes %s, so a failed record would "
			       "return forever",
			       args->dead_letter);
	return opt_conflict(run, "dead-letter", "skip-message-on-error", err);
}

int exec_configure(struct client_config *config, const struct consumer_plan *plan, struct err *err)
{
	int rc = plan->commits ? client_config_set(config, "enable.auto.commit", "true", err) : 0;

	if (rc == 0 && !client_config_is_set(config, CC_AUTO_COMMIT_INTERVAL_MS))
		rc = client_config_set(config, "auto.commit.interval.ms", COMMIT_INTERVAL_MS, err);
	if (rc == 0 && !client_config_is_set(config, CC_MAX_POLL_INTERVAL_MS))
		rc = client_config_set(config, "max.poll.interval.ms", REBALANCE_TIMEOUT_MS, err);
	return rc;
}

/* ---- The group ---------------------------------------------------------------------------- */

static void exec_return_pending(struct exec *x)
{
	const struct record_view *v = x->pending;

	if (v)
		consumer_rewind(x->k->consumer, v->topic, v->partition, v->record->offset);
	x->pending = NULL;
}

static int64_t exec_undone(void *ctx, struct str topic, int32_t partition)
{
	const struct record_view *v = ((struct consuming *)ctx)->exec->pending;

	if (v && v->partition == partition && str_eq(v->topic, topic))
		return v->record->offset;
	return INT64_MAX;
}

static bool exec_delays_rebalance(void *ctx)
{
	struct exec *x = ((struct consuming *)ctx)->exec;

	x->is_rebalance_due = true;
	return x->pending != NULL;
}

static void exec_assigned(void *ctx, const struct position *parts, size_t count)
{
	((struct consuming *)ctx)->exec->has_committed_starts = false;
	taking_assigned(ctx, parts, count);
}

static void exec_lost(void *ctx, const struct position *parts, size_t count)
{
	exec_return_pending(((struct consuming *)ctx)->exec);
	taking_revoked(ctx, parts, count);
}

void exec_set_options(struct consumer_options *options, const struct consumer_plan *plan)
{
	options->records_max = 1;
	options->ignores_poll_interval = true;
	options->undone = exec_undone;
	options->assigned = exec_assigned;
	options->lost = exec_lost;
	if (!plan->assigns)
		options->delays_rebalance = exec_delays_rebalance;
}

/* Whether no further command may start for the record. */
static bool exec_must_yield(void *ctx)
{
	const struct exec *x = ctx;

	return !x->pending || x->is_rebalance_due;
}

/* 0 after the whole time, RECORD_RETURNED or E_INTERRUPTED. */
static int exec_back_off(struct exec *x, int64_t duration_ms)
{
	int rc = client_wait(x->k->connection.client, exec_must_yield, x, duration_ms);

	if (rc == E_TIMEOUT)
		return 0;
	return rc < 0 ? rc : RECORD_RETURNED;
}

static bool positions_are_known(void *consumer)
{
	size_t count = consumer_assignment(consumer, NULL, 0), known = 0;
	struct position *all = xcalloc(count + 1, sizeof(*all));

	consumer_assignment(consumer, all, count);
	while (known < count && all[known].offset != OFFSET_NONE)
		known++;
	free(all);
	return known == count;
}

static bool commit_may_recover(const struct exec *x, int rc, const struct err *why)
{
	if (rc != E_KAFKA)
		return rc == E_TIMEOUT || rc == E_UNREACHABLE || rc == E_CLOSED;
	switch (why->kafka_error) {
	case KERR_REBALANCE_IN_PROGRESS:
	case KERR_UNKNOWN_MEMBER_ID:
	case KERR_ILLEGAL_GENERATION:
	case KERR_STALE_MEMBER_EPOCH:
	case KERR_FENCED_MEMBER_EPOCH: return !x->k->plan.assigns;
	default: return kafka_error_is_retriable(why->kafka_error);
	}
}

/* Without an offset, the next run of a new group would start at the end. This also keeps a run that
 * cannot commit from having any effect. */
static int exec_commit_starts(struct exec *x, struct err *err)
{
	struct consuming *k = x->k;
	int rc = client_wait(k->connection.client, positions_are_known, k->consumer,
			     POSITIONS_PATIENCE_MS);

	if (rc == E_INTERRUPTED)
		return rc;
	if (exec_must_yield(x))
		return RECORD_RETURNED;
	x->has_committed_starts = true; /* first: an assignment during the commit clears it */
	rc = consumer_commit(k->consumer, err);
	if (rc == 0 || !commit_may_recover(x, rc, err))
		return rc;
	x->has_committed_starts = false;
	*err = (struct err){0};
	rc = exec_back_off(x, BACKOFF_MS_MIN);
	return rc < 0 ? rc : RECORD_RETURNED;
}

/* ---- Records ------------------------------------------------------------------------------ */

int exec_open(struct consuming *k, struct err *err)
{
	/* The loop closes its handle when the client ends. */
	struct exec *x = arena_zalloc(&k->run->arena, sizeof(*x));

	k->exec = x;
	x->k = k;
	x->is_formatted = opt_given_count(k->run, FORMAT_OPT_NAMES) > 0;
	arena_init(&x->arena);
	out_init(&x->formatted, SIZE_MAX / 2);
	keep_progress_check(k->run, k->connection.config, k->plan.commits && !k->plan.assigns);
	k->retention = k->args->retention;
	if (k->plan.commits)
		consumer_set_retention(k->consumer, &k->retention);

	int rc = exec_shell_open(&x->shell, k->connection.client, err);

	if (rc == 0 && k->args->dead_letter)
		rc = exec_letters_open(&x->letters, k, err);
	return rc;
}

void exec_close(struct exec *x)
{
	if (!x)
		return;
	exec_letters_close(&x->letters);
	exec_shell_close(&x->shell);
	out_fini(&x->formatted);
	arena_fini(&x->arena);
}

static int exec_prepare_key(struct exec *x, const struct record_view *v, struct err *err)
{
	struct formatter *f = &x->k->decoding.formatter;
	struct str key;
	int rc = formatter_part(f, v, SERDE_KEY, &key, err);

	x->key_entry = NULL;
	if (rc < 0 || str_is_null(key))
		return rc;
	if (key.len <= KEY_BYTES_MAX && !memchr(key.data, '\0', key.len)) {
		x->key_entry = arena_printf(&x->arena, EXEC_KEY_VARIABLE "=%.*s", STR(key));
	} else if (!x->has_noted_key) {
		x->has_noted_key = true;
		output_note(x->k->run,
			    "%.*s-%d@%" PRId64 ": $" EXEC_KEY_VARIABLE " is unset for keys with a "
			    "NUL or more than %d bytes; use --key-format or --json",
			    STR(v->topic), v->partition, v->record->offset, KEY_BYTES_MAX);
	}
	return 0;
}

int exec_prepare(struct exec *x, const struct record_view *results, int count, struct err *err)
{
	struct formatter *f = &x->k->decoding.formatter;
	const struct slice value = results->record->value;

	arena_reset(&x->arena);
	arena_reset(&f->scratch);
	if (!x->has_warned_of_null && selector_results_are_null(results, count)) {
		output_warn(x->k->run,
			    "--jq yields null for %.*s-%d@%" PRId64 ", and --exec runs for such "
			    "records too; '(EXPRESSION) // false' skips them",
			    STR(results->topic), results->partition, results->record->offset);
		x->has_warned_of_null = true;
	}

	int rc = exec_prepare_key(x, results, err);

	if (!x->is_formatted && count == 1 && results->value_form == VALUE_STORED) {
		x->input = (struct str){(const char *)value.data, value.len};
		return rc;
	}
	out_reset(&x->formatted);
	print_capture(&x->formatted, NULL);
	for (int i = 0; rc == 0 && i < count; i++)
		rc = formatter_print(f, &results[i], err);
	print_capture(NULL, NULL);
	x->input = (struct str){(const char *)x->formatted.data, x->formatted.len};
	return rc;
}

static int64_t nullable_len(struct slice bytes)
{
	return bytes.data ? (int64_t)bytes.len : -1;
}

static int exec_start(struct exec *x, const struct record_view *v, int64_t attempt, struct err *err)
{
	const struct record *r = v->record;
	struct arena a;

	arena_init(&a);

	const char *const env[] = {
		arena_printf(&a, "KAVKA_TOPIC=%.*s", STR(v->topic)),
		arena_printf(&a, "KAVKA_PARTITION=%d", v->partition),
		arena_printf(&a, "KAVKA_OFFSET=%" PRId64, r->offset),
		arena_printf(&a, "KAVKA_TIMESTAMP=%" PRId64, r->timestamp),
		arena_printf(&a, "KAVKA_KEY_LENGTH=%" PRId64, nullable_len(r->key)),
		arena_printf(&a, "KAVKA_VALUE_LENGTH=%" PRId64, nullable_len(r->value)),
		arena_printf(&a, "KAVKA_ATTEMPT=%" PRId64, attempt),
		x->key_entry,
		NULL,
	};
	int rc = exec_shell_start(&x->shell, x->k->args->exec, x->input, env, err);

	arena_fini(&a);
	return rc;
}

static bool exec_attempt_is_over(void *ctx)
{
	const struct exec *x = ctx;

	return !x->shell.pid || !x->pending;
}

/* Runs the command once. RECORD_BAD, with the reason in `err`, if the record may be to blame. */
static int exec_attempt(struct exec *x, const struct record_view *v, int64_t attempt,
			struct err *err)
{
	struct exec_shell *shell = &x->shell;

	if (signals_came())
		return E_INTERRUPTED;
	if (exec_must_yield(x))
		return RECORD_RETURNED;

	int rc = exec_start(x, v, attempt, err);

	if (rc < 0)
		return rc;
	rc = client_wait(x->k->connection.client, exec_attempt_is_over, x, -1);
	exec_shell_stop(shell, x->pending ? FINISH_MS : 0);
	if (shell->status == 0 && !shell->was_terminated)
		return RECORD_DONE;
	if (shell->was_terminated)
		output_warn(x->k->run, "%.*s-%d@%" PRId64 ": terminated the command%s",
			    STR(v->topic), v->partition, v->record->offset,
			    x->pending ? "" : ", since the group has evicted this member");
	if (!x->pending)
		return RECORD_RETURNED;
	/* A service manager sends its signal to the command too. */
	if (rc < 0 || signals_came())
		return E_INTERRUPTED;

	if (shell->signal_number)
		err_set(err, E_INVALID, "the command was killed by signal %d",
			shell->signal_number);
	else
		err_set(err, E_INVALID, "the command exited with status %d", shell->status);
	/* Every other record would fail in the same way. */
	if (shell->status == STATUS_NOT_EXECUTABLE || shell->status == STATUS_NOT_FOUND)
		return E_INVALID;
	if (writer_reader_is_gone())
		return err_add(err, E_INVALID, "standard output is closed");
	return RECORD_BAD;
}

/* As exec_attempt(), with --retries. */
static int exec_attempts(struct exec *x, const struct record_view *v, struct err *err)
{
	int64_t retries = x->k->args->retries, backoff_ms = BACKOFF_MS_MIN;

	for (int64_t attempt = 1;; attempt++) {
		int rc = exec_attempt(x, v, attempt, err);

		if (rc != RECORD_BAD || attempt > retries)
			return rc;
		output_note(x->k->run,
			    "%.*s-%d@%" PRId64 ": %s; retry %" PRId64 " of %" PRId64 " in %g s",
			    STR(v->topic), v->partition, v->record->offset, err_message(err),
			    attempt, retries, (double)backoff_ms / 1000);
		*err = (struct err){0};
		rc = exec_back_off(x, backoff_ms);
		if (rc != 0)
			return rc;
		backoff_ms = MIN(2 * backoff_ms, (int64_t)BACKOFF_MS_MAX);
	}
}

/* Handles a record that has failed for good, for the reason in `err`. */
static int exec_reject(struct exec *x, const struct record_view *v, struct err *err)
{
	const char *topic = x->k->args->dead_letter;
	const struct err why = *err;

	if (!topic)
		return why.code;
	*err = (struct err){0};
	arena_reset(&x->arena);

	int rc = exec_letters_send(&x->letters, v, err_message(&why), &x->arena, err);

	if (rc < 0)
		return err_add(err, rc, "%s; cannot write to %s", err_message(&why), topic);
	output_warn(x->k->run, "%.*s-%d@%" PRId64 ": %s; written to %s", STR(v->topic),
		    v->partition, v->record->offset, err_message(&why), topic);
	return RECORD_DONE;
}

int exec_process(struct exec *x, const struct record_view *v, const struct err *undecodable,
		 struct err *err)
{
	int rc = 0;

	x->pending = v;
	x->is_rebalance_due = false;
	if (x->k->plan.commits && !x->has_committed_starts)
		rc = exec_commit_starts(x, err);
	if (rc == 0 && undecodable) {
		*err = *undecodable;
		rc = RECORD_BAD;
	} else if (rc == 0) {
		rc = exec_attempts(x, v, err);
	}
	if (rc == RECORD_BAD)
		rc = exec_reject(x, v, err);
	if (rc != RECORD_DONE)
		exec_return_pending(x);
	x->pending = NULL;
	if (rc >= 0)
		return rc;
	if (rc == E_INTERRUPTED)
		return err_set(err, rc, "%s", err_text(rc));
	return err_add(err, rc, "%.*s-%d@%" PRId64, STR(v->topic), v->partition, v->record->offset);
}
