#include "cmd/cli/admin/risks.h"
#include "cmd/producer/producing.h"
#include "cmd/producer/report.h"

#include "base/clock.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/rights.h"
#include "output/print.h"
#include "wire/errors.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

/* The delay that --rate makes up for when it limits input: timers are coarser than the gaps between
 * records, but a pause in the input must not cause a burst. */
#define INPUT_BACKLOG_US 20e3

static int producing_loop(struct producing *p, struct err *err);
static int producing_end(struct producing *p, int rc, const struct err *err);
static void producing_watch(struct timer *t);
static bool producing_has_unsent(const struct producing *p);

/* Ctrl-C at a prompt throws away the line first, as shells do. */
static enum signals_reaction producing_signalled(void *ctx, int number)
{
	struct producing *p = ctx;

	if (number == SIGINT && p->args->policy->prompt_recovers && p->prompt &&
	    prompt_discard(p->prompt))
		return SIGNALS_DISMISS;
	return SIGNALS_INTERRUPT;
}

static bool producing_note_missing(const struct producing *p, const struct metadata_response *m)
{
	if (m->topics_count == 0 || m->topics[0].error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION)
		return false;
	output_note(p->run, "topic %.*s does not exist: the first record creates it",
		    STR(p->maker.topic));
	return true;
}

/* For somebody who types: is there a broker at all, and which topic shall it be? */
static int producing_greet(struct producing *p, struct err *err)
{
	struct metadata_response *metadata;
	int rc = 1;

	if (!p->prompts || !p->args->policy->prompts_for_topic)
		return 1;
	if (!p->args->topic && p->maker.format != INPUT_JSON) {
		rc = typing_topic(p, &p->args->topic, err);
		p->maker.topic = p->delivery.topic = str_of(p->args->topic);
		if (rc <= 0)
			return rc;
	}
	prompt_hide(p->prompt);
	rc = admin_metadata(p->connection.client, &p->maker.topic, p->maker.topic.len > 0,
			    &p->run->arena, &metadata, err);
	if (rc < 0)
		return rc;
	typing_announce(p);
	p->is_topic_missing = producing_note_missing(p, metadata);
	return 1;
}

/* The same note without a prompt. Any failure is left for the producer to report. */
static int producing_check_topic(struct producing *p, struct err *err)
{
	if (p->prompts || p->maker.topic.len == 0 || !risks_notes_creation(p->run))
		return 0;

	struct call call = metadata_call(&p->run->arena, &p->maker.topic, 1);

	call.timeout_ms = PRODUCING_LOOKUP_MS;

	int rc = client_call_all(p->connection.client, &call, 1, err);

	if (rc == 0 && call.rc == 0)
		producing_note_missing(p, call.response);
	call_fini(&call);
	return rc;
}

/* A bulk load names a missing ACL before it reads anything. */
static int producing_check_rights(struct producing *p, struct err *err)
{
	const char *transactional_id = client_config_str(p->connection.config, CC_TRANSACTIONAL_ID);
	struct rights rights;

	if (!p->args->generate && p->maker.format != INPUT_CSV)
		return 0;
	rights_init(&rights, &p->run->arena);
	rights_need(&rights, ACL_TOPIC, p->maker.topic, ACL_WRITE);
	if (transactional_id)
		rights_need(&rights, ACL_TRANSACTIONAL_ID, str_of(transactional_id), ACL_WRITE);
	return rights_check(&rights, p->connection.client, err);
}

void producing_progress(struct producing *p, const char *unit, int64_t total)
{
	bool prints = p->delivery.verbose || p->args->is_dry_run;

	if (p->args->policy->shows_progress && !(prints && print_to_terminal()))
		progress_start(&p->delivery.progress, "producing", unit, total);
}

static int producing_start(struct producing *p, struct err *err)
{
	struct producer_options options = {.delivered = delivery_reported,
					   .ctx = &p->delivery,
					   .want_tags = true,
					   .isolates_invalid = true,
					   .wants_receipts = p->args->policy->wants_receipts};
	int rc = producing_greet(p, err);

	if (rc <= 0 || p->args->is_dry_run)
		return rc;
	rc = producing_check_rights(p, err);
	if (rc == 0)
		rc = producing_check_topic(p, err);
	if (rc == 0)
		rc = producer_new(&p->producer, p->connection.client, &options, err);
	if (rc < 0)
		return rc;
	p->maker.survey.producer = p->producer;
	p->txns.is_used = p->delivery.in_txn =
		client_config_str(p->connection.config, CC_TRANSACTIONAL_ID) != NULL;
	p->watch.fire = producing_watch;
	client_timer_start(p->connection.client, &p->watch, PRODUCING_WATCH_MS);
	return 1;
}

static bool producing_reads_input(const struct producer_args *args)
{
	return args->files.count == 0 && args->values.count == 0 && !args->generate &&
	       !(args->tombstone && args->key);
}

static bool producing_raises_errors(const struct producing *p)
{
	return p->args->sync && p->args->policy->sync_raises_errors;
}

static void producing_note(void *ctx, const char *text)
{
	struct producing *p = ctx;

	progress_hide();
	prompt_hide(p->prompt);
	output_note(p->run, "%s", text);
	prompt_show(p->prompt);
}

int producing_run(struct producing *p)
{
	struct err err = {0};
	bool has_unsent;
	int rc, code;

	signals_start(&p->signals, p->connection.client);
	p->signals.react = producing_signalled;
	p->signals.ctx = p;
	p->maker.survey.client = p->connection.client;
	p->delivery.run = p->run;
	p->delivery.cluster = client_config_origin(p->connection.config);
	p->delivery.unit = p->maker.unit;
	p->delivery.topic = p->maker.topic;
	p->delivery.files = p->args->files.count > 0 ? &p->args->files : NULL;
	p->delivery.at_once = true;
	p->delivery.silent = producing_raises_errors(p);
	p->delivery.json = p->format == OUTPUT_JSON;
	p->delivery.verbose = p->args->verbose || p->delivery.json;
	if (!p->run->is_apache)
		serde_on_register(p->maker.serde, producing_note, p);
	typing_start(p);
	p->prompts &= producing_reads_input(p->args);
	rc = text_decoder_init(&p->decoder, p->args->encoding, &err);
	if (rc == 0)
		rc = producing_start(p, &err);
	if (rc > 0)
		rc = producing_loop(p, &err);
	/* The terminal is given back before the last records are waited for. */
	typing_stop(p);
	/* A signal that ended a system call has not reached the loop yet. */
	if (signals_came())
		uv_run(client_loop(p->connection.client), UV_RUN_NOWAIT);
	producer_report_input(p);
	code = producing_end(p, rc, &err);
	if (timestamps_end(p, code == EXIT_OK && !p->run->is_apache))
		code = EXIT_PARTIAL;
	typing_report_creation(p);
	if (code == EXIT_OK)
		delivery_resumed(&p->delivery);
	has_unsent = rc < 0 && producing_has_unsent(p);
	client_timer_stop(p->connection.client, &p->watch);
	signals_stop(&p->signals);
	producer_free(p->producer); /* reports the records that are still pending */
	if (has_unsent)
		producer_report_unsent(p);
	return code;
}

/* ---- Records ------------------------------------------------------------------------------ */

/* A transaction ends with the first record that fails: this one, or one that was taken before and
 * not delivered, which is told already. */
static int producing_refused_txn(struct producing *p, const struct line_record *r, int rc,
				 struct err *err)
{
	if (p->delivery.failed_count > 0 || rc == E_INTERRUPTED)
		return rc;
	producer_explain_refusal(p, r, rc, err);
	return p->delivery.files ? rc
				 : record_maker_locate(&p->maker, rc, err);
}

/* A record that cannot be sent at all: the next one may be better if it was only too large; the
 * rest would fail as this one did. */
static int producing_refused(struct producing *p, const struct line_record *r, int rc,
			     struct err *err)
{
	if (p->txns.is_used)
		return producing_refused_txn(p, r, rc, err);
	if (rc == E_INTERRUPTED)
		return err_set(err, E_TIMEOUT, "aborted after SIGTERM");
	producer_explain_refusal(p, r, rc, err);
	if (producing_raises_errors(p))
		return rc;
	if (p->args->policy->stops_at_refusal && rc != E_TOO_LARGE) {
		p->delivery.failed_count++;
		return p->delivery.files
			       ? rc
			       : record_maker_locate(&p->maker, rc, err);
	}
	delivery_refused(&p->delivery, r, p->maker.line_number, err);
	return 0;
}

/* A line or file that was not read to its end. As with any record that is too large, the run goes
 * on unless it is a transaction or must stop at the first failure. */
static int producing_too_large(struct producing *p, struct err *err)
{
	int64_t number = ++p->maker.line_number;

	err_set(err, E_TOO_LARGE,
		"more than %zu bytes of input form a record that exceeds max.request.size=%lld; "
		"--command-property max.request.size=BYTES allows more",
		p->lines.line_bytes_max,
		(long long)client_config_int(p->connection.config, CC_MAX_REQUEST_SIZE));
	if (!p->txns.is_used && !producing_raises_errors(p)) {
		delivery_refused(&p->delivery, NULL, number, err);
		return 0;
	}
	return p->delivery.files
		       ? err_add(err, E_TOO_LARGE, "%s", p->delivery.files->items[number - 1])
		       : record_maker_locate(&p->maker, E_TOO_LARGE, err);
}

int producing_pace(struct producing *p, double backlog_us)
{
	double now_us = (double)clock_mono_us();
	int rc = 0;

	if (p->signals.caught)
		return E_INTERRUPTED;
	if (p->due_us == 0)
		p->due_us = now_us;
	if (p->due_us > now_us) {
		print_flush();
		rc = client_sleep(p->connection.client, (int64_t)((p->due_us - now_us) / 1000) + 1);
	}
	p->due_us = MAX(p->due_us, now_us - backlog_us) + p->args->interval_us;
	return rc;
}

int producing_check_size(const struct producing *p, struct err *err)
{
	const int64_t bytes_max = client_config_int(p->connection.config, CC_MAX_REQUEST_SIZE);
	const size_t bytes = p->maker.stored_bytes + BATCH_HEADER_BYTES;

	if (bytes <= (size_t)bytes_max)
		return 0;
	return err_set(err, E_TOO_LARGE, "a record of %zu bytes exceeds max.request.size=%lld",
		       bytes, (long long)bytes_max);
}

static int producing_preview(struct producing *p, const struct line_record *r, struct err *err)
{
	if (producing_check_size(p, err) < 0)
		return producing_refused(p, r, E_TOO_LARGE, err);
	p->previewed_count++;

	int rc = preview_print(p, r);

	return rc < 0 ? rc : timestamps_check(p, r->topic, r->timestamp, err);
}

/* Hands the record to the producer, and waits for room if necessary. */
static int producing_append(struct producing *p, const struct producer_record *record,
			    struct err *err)
{
	int rc = producer_send(p->producer, record, err);

	if (rc != E_AGAIN)
		return rc;
	prompt_hide(p->prompt);
	rc = producer_send_wait(p->producer, record, err);
	/* A signal ends the reading; what was read goes out. A second signal ends all. */
	if (rc == E_INTERRUPTED && !p->txns.is_used)
		rc = producer_send_wait(p->producer, record, err);
	prompt_show(p->prompt);
	return rc;
}

/* Appends the record to its key's partition, and a tombstone also to the others that may have the
 * key. */
static int producing_append_placed(struct producing *p, struct producer_record record,
				   const struct key_placement *placement, struct err *err)
{
	const struct str key = {(const char *)record.key.data, record.key.len};

	record.key_partitioner = key_placement_partitioner(placement);
	record.partition = key_placement_choose(placement, key);
	if (record.value.data || key_placement_is_regular(placement))
		return producing_append(p, &record, err);

	const int32_t count = placement->partition_count;
	const int32_t chosen = record.partition >= 0
				       ? record.partition
				       : key_partition(record.key_partitioner, key, count);
	int rc = 0;

	for (record.partition = 0; rc == 0 && record.partition < count; record.partition++)
		if (record.partition == chosen ||
		    key_placement_may_have(placement, key, record.partition))
			rc = producing_append(p, &record, err);
	return rc;
}

int producing_send(struct producing *p, const struct line_record *r, struct err *err)
{
	struct producer_record record = {
		.topic = r->topic,
		.partition = r->partition,
		.timestamp = r->timestamp,
		.key = r->key,
		.value = r->value,
		.headers = r->headers,
		.header_count = r->header_count,
		.key_partitioner = p->args->key_partitioner,
		.tag = delivery_tag(&p->delivery, r, p->maker.line_number)};
	int rc = p->maker.has_discarded_value ? misread_check_discard(p, err) : 1;

	if (rc <= 0)
		return rc;
	typing_check_key(p, r);
	if (p->args->rate && !p->args->generate && producing_pace(p, INPUT_BACKLOG_US) < 0)
		return E_INTERRUPTED;
	if (!p->producer)
		return producing_preview(p, r, err);

	const struct key_placement *placement = NULL;

	if (p->args->policy->follows_topic && !p->args->partitioner && r->key.data &&
	    r->partition < 0)
		rc = survey_placement(&p->maker.survey, r->topic, &placement, err);
	if (rc < 0)
		return rc == E_INTERRUPTED ? rc : record_maker_locate(&p->maker, rc, err);
	rc = txns_before(p, err);
	if (rc < 0)
		return rc;
	rc = placement ? producing_append_placed(p, record, placement, err)
		       : producing_append(p, &record, err);
	if (rc < 0)
		return producing_refused(p, r, rc, err);
	p->done_line = p->maker.line_number + p->maker.extra_line_count;
	rc = timestamps_check(p, r->topic, r->timestamp, err);
	if (rc == 0 && p->args->sync) {
		rc = producer_flush(p->producer, -1, err);
		p->is_told = rc < 0 && p->delivery.failed_count > 0 && !p->delivery.silent;
	}
	return rc < 0 ? rc : txns_behind(p, err);
}

/* Somebody who types says that what he typed belongs together. */
static int producing_commit(struct producing *p, struct err *err)
{
	int64_t count = p->txns.is_open ? p->txns.record_count : 0;
	int rc;

	p->maker.line_number++;
	rc = txns_commit(p, err);
	if (rc < 0)
		return rc;
	prompt_hide(p->prompt);
	output_note(p->run, "committed %lld record%s", (long long)count, count == 1 ? "" : "s");
	prompt_show(p->prompt);
	return 0;
}

static int producing_lines(struct producing *p, struct err *err)
{
	typing_records(p);
	for (;;) {
		struct line_record record;
		struct str line;
		int rc;

		p->done_line = p->maker.line_number;
		rc = typing_line(p, &line, err);
		if (rc == E_TOO_LARGE && producing_too_large(p, err) == 0)
			continue;
		if (rc <= 0)
			return rc;
		if (p->prompts && p->txns.is_used && str_is(line, TXN_END_LINE)) {
			rc = producing_commit(p, err);
			if (rc < 0)
				return rc;
			continue;
		}
		if (p->prompts && p->args->policy->prompt_recovers &&
		    (str_is_nocase(line, "exit") || str_is_nocase(line, "quit"))) {
			prompt_hide(p->prompt);
			output_note(p->run, "'%.*s' is not a command; Ctrl-D exits", STR(line));
			prompt_show(p->prompt);
		}
		rc = misread_check_line(p, &line, err);
		if (rc == 0) {
			rc = record_maker_line(&p->maker, line, &record, err);
			if (rc == E_MALFORMED && record_maker_skips(&p->maker, line))
				continue;
			if (rc == E_MALFORMED)
				producer_explain_array(p, line, err);
		}
		if (rc == 0 && p->prompts)
			completer_learn(&p->completer, line);
		if (rc == 0)
			rc = producing_send(p, &record, err);
		if (rc == E_MALFORMED && p->prompts && p->args->policy->prompt_recovers) {
			/* Who types can try again. */
			prompt_hide(p->prompt);
			print_error("%s: %s\n", p->run->name, err_message(err));
			prompt_show(p->prompt);
			rc = 0;
		}
		if (rc < 0)
			return rc;
	}
}

static int producing_whole(struct producing *p, int fd, const char *name, struct err *err)
{
	struct line_record record;
	struct str bytes;
	int rc = typing_whole(p, fd, name, &bytes, err);

	if (rc == E_TOO_LARGE)
		return producing_too_large(p, err);
	if (rc == 0)
		rc = record_maker_whole(&p->maker, bytes, &record, err);
	return rc < 0 ? rc : producing_send(p, &record, err);
}

static int producing_file(struct producing *p, const char *path, struct err *err)
{
	int fd, rc;

	if (strcmp(path, "-") == 0)
		return producing_whole(p, STDIN_FILENO, "stdin", err);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0)
		return err_sys(err, -errno, "%s", path);
	rc = producing_whole(p, fd, path, err);
	close(fd);
	return rc;
}

static int producing_loop(struct producing *p, struct err *err)
{
	const struct producer_args *args = p->args;
	struct line_record record;
	int rc = 0;

	if (args->files.count > 0) {
		for (unsigned i = 0; rc == 0 && i < args->files.count; i++) {
			if (p->signals.caught || signals_came())
				return E_INTERRUPTED;
			rc = producing_file(p, args->files.items[i], err);
		}
		return rc;
	}
	if (args->values.count > 0) {
		for (unsigned i = 0; rc == 0 && i < args->values.count; i++) {
			rc = record_maker_whole(&p->maker, str_of(args->values.items[i]), &record,
						err);
			if (rc == 0)
				rc = producing_send(p, &record, err);
		}
		return rc;
	}
	if (args->tombstone && args->key) {
		rc = record_maker_whole(&p->maker, STR_NULL, &record, err);
		return rc < 0 ? rc : producing_send(p, &record, err);
	}
	if (args->generate)
		return generating_run(p, err);
	if (p->maker.format == INPUT_CSV)
		return importing_run(p, err);
	if (p->maker.format == INPUT_JSON_ARRAY)
		return importing_run_arrays(p, err);
	if (p->maker.format == INPUT_FILE)
		return producing_whole(p, STDIN_FILENO, "stdin", err);
	return producing_lines(p, err);
}

/* ---- Delays ------------------------------------------------------------------------------- */

static void producing_watch(struct timer *t)
{
	struct producing *p = CONTAINER_OF(t, struct producing, watch);
	struct err why;
	uint64_t count = producer_delayed(p->producer, PRODUCING_DELAY_MS, &why);

	typing_report_creation(p);
	if (count == 0)
		delivery_resumed(&p->delivery);
	else if (why.code)
		delivery_waits(&p->delivery, count, &why);
	client_timer_start(p->connection.client, &p->watch, PRODUCING_WATCH_MS);
}

/* ---- The end ------------------------------------------------------------------------------ */

/* Whether a run that ended early leaves input that no other message accounts for. An error names
 * the line that caused it; a signal names none. */
static bool producing_has_unsent(const struct producing *p)
{
	bool is_stopped = p->signals.caught != 0;

	if (!p->producer || p->txns.is_explained)
		return false;
	if (p->delivery.files)
		return p->done_line + !is_stopped < p->delivery.files->count;
	if (!producing_reads_input(p->args))
		return false;
	return typing_has_input(p) || p->has_unparsed ||
	       (is_stopped && p->maker.line_number > p->done_line);
}

/* Flushes what was taken and tells how it went. */
static int producing_end(struct producing *p, int rc, const struct err *err)
{
	struct producer_result result = {.stage = p->args->sync ? FAILURE_SYNC : FAILURE_RUN};
	struct err flush_err = {0};
	int flush_rc = 0;

	if (p->txns.is_used)
		return txns_end(p, rc, err);
	if (p->producer) {
		flush_rc = signals_flush(&p->signals, p->producer, &flush_err);
		result.has_written = producer_stats(p->producer)->acked_count > 0;
	} else if (client_config_str(p->connection.config, CC_TRANSACTIONAL_ID)) {
		result.has_written = p->args->transaction_records > 0 &&
				     p->previewed_count >= p->args->transaction_records;
	} else {
		result.has_written = p->previewed_count > 0;
	}
	if (p->delivery.failed_count > 0)
		result.record_failure = p->is_told ? err : &flush_err;
	if (rc < 0 && rc != E_INTERRUPTED && !p->is_told)
		result.failure = err;
	else if (flush_rc < 0 && flush_rc != E_INTERRUPTED && !result.record_failure)
		result.failure = &flush_err;
	return signals_exit_code(&p->signals, producer_report_result(p->run, &result));
}
