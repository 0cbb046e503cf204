/* The console's producer. One record is in flight at a time. After a failure the producer is
 * replaced, so that a cancelled record is not delivered later and no fatal error persists. */
#include "cmd/cli/connection/name_prefix.h"
#include "cmd/console/console_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/guard/guard.h"
#include "json/write.h"
#include "schema/record_id.h"
#include "schema/serde_record.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The delay from which its reason is printed. */
#define DELAY_MS 2000

static void sender_delivered(void *ctx, const struct producer_report *report)
{
	struct console *c = ctx;

	c->sender.delivered_partition = report->partition;
	if (report->rc < 0) {
		if (report->may_be_written && c->sender.txn == SENDER_TXN_NONE)
			console_say(c, TONE_YELLOW, "the record may have been written");
	} else if (report->base_offset < 0) {
		console_say(c, TONE_GREEN, "sent to partition %d", report->partition);
	} else {
		console_say(c, TONE_GREEN, "sent to partition %d at offset %" PRId64,
			    report->partition, report->base_offset);
	}
	if (!c->receiver.group && c->receiver.consumer &&
	    report->partition >= c->receiver.partition_count)
		client_refresh(c->receiver.connection.client);
}

static void sender_watch(struct timer *timer)
{
	struct console *c = CONTAINER_OF(timer, struct console, sender.watch);
	struct err why = {0};

	producer_delayed(c->sender.producer, 0, &why);
	console_say(c, TONE_YELLOW, "still sending (Ctrl-C cancels)%s%s", why.code ? ": " : "",
		    why.code ? err_message(&why) : "");
}

/* `transactional_id` may be NULL. */
static int sender_open(struct console *c, const char *transactional_id, struct err *err)
{
	const struct producer_options options = {
		.delivered = sender_delivered, .ctx = c, .no_auto_create = true};
	const char *pairs[2] = {NULL};
	struct sender *s = &c->sender;
	int rc = guard_announce(c->admin.client, "produce records", false, err);

	sender_close(c);
	if (transactional_id)
		pairs[0] = arena_printf(&c->scratch, "transactional.id=%s", transactional_id);
	if (rc == 0)
		rc = session_connect(c, CLIENT_PRODUCER, pairs, &s->connection, err);
	if (rc == 0)
		rc = producer_new(&s->producer, s->connection.client, &options, err);
	if (rc == 0)
		producer_resend_after_expiry(s->producer);
	s->survey = (struct survey){
		.client = s->connection.client, .producer = s->producer, .arena = &c->run->arena};
	return rc;
}

void sender_close(struct console *c)
{
	producer_free(c->sender.producer);
	c->sender.producer = NULL;
	survey_fini(&c->sender.survey);
	c->sender.survey = (struct survey){0};
	c->sender.txn = SENDER_TXN_NONE;
	c->sender.txn_started_ms = 0;
	session_disconnect(c, &c->sender.connection);
}

/* ---- Records ------------------------------------------------------------------------------ */

static int64_t sender_txn_timeout_ms(const struct sender *s)
{
	return client_config_int(s->connection.config, CC_TRANSACTION_TIMEOUT_MS);
}

static int sender_check_txn(const struct sender *s, struct err *err)
{
	if (s->txn == SENDER_TXN_TIMED_OUT)
		return err_set(err, E_TIMEOUT,
			       "the transaction timed out after %" PRId64
			       " s, and its records are discarded: end it with \\abort",
			       sender_txn_timeout_ms(s) / 1000);
	if (s->txn == SENDER_TXN_FAILED)
		return err_set(err, E_INVALID, "the transaction has failed: end it with \\abort");
	return 0;
}

/* Kafka has no error for it: the coordinator aborts the transaction and fences its producer. */
static bool sender_txn_has_timed_out(const struct sender *s, const struct err *err)
{
	if (err->code != E_KAFKA || s->txn_started_ms == 0 || producer_is_in_doubt(s->producer))
		return false;
	switch (err->kafka_error) {
	case KERR_PRODUCER_FENCED:
	case KERR_INVALID_PRODUCER_EPOCH:
	case KERR_INVALID_TXN_STATE:
	case KERR_TRANSACTION_ABORTABLE:
		return clock_wall_ms() - s->txn_started_ms >= sender_txn_timeout_ms(s);
	default: return false;
	}
}

/* Returns the error to report. */
static int sender_fail_txn(struct sender *s, int rc, struct err *err)
{
	if (sender_txn_has_timed_out(s, err)) {
		s->txn = SENDER_TXN_TIMED_OUT;
		return sender_check_txn(s, err);
	}
	s->txn = SENDER_TXN_FAILED;
	return producer_is_in_doubt(s->producer) ? err_add(err, rc, "the commit may have succeeded")
						 : rc;
}

static void sender_registered(void *ctx, const char *text)
{
	console_say(ctx, TONE_YELLOW, "%s", text);
}

static int sender_ensure_open(struct console *c, struct err *err)
{
	return c->sender.producer ? sender_check_txn(&c->sender, err) : sender_open(c, NULL, err);
}

/* The user is told if what follows, up to sender_end_wait(), takes long. */
static void sender_begin_wait(struct console *c)
{
	c->sender.watch.fire = sender_watch;
	client_timer_start(c->admin.client, &c->sender.watch, DELAY_MS);
}

static int sender_end_wait(struct console *c, int rc, struct err *err)
{
	client_timer_stop(c->admin.client, &c->sender.watch);
	return rc == E_INTERRUPTED ? err_set(err, rc, "cancelled") : rc;
}

int sender_check_format(struct console *c, enum serde_part part, bool is_serialized,
			struct err *err)
{
	if (c->display->args.registry.ignores_registry)
		return 0;

	int rc = sender_ensure_open(c, err);

	if (rc < 0)
		return rc;
	sender_begin_wait(c);
	rc = survey_check_format(&c->sender.survey, str_of(c->topic), part, is_serialized, err);
	if (rc == E_INVALID) {
		const struct err why = *err;

		err_set(err, rc, "%s (\\format takes these options)", err_message(&why));
	}
	return sender_end_wait(c, rc, err);
}

/* Opens the producer, and gives a serializer. A format may be NULL. With `is_readable`, the text
 * was decoded in the readable form. */
static int sender_prepare(struct console *c, const char *key_format, const char *value_format,
			  bool is_readable, struct serde **out, struct err *err)
{
	const struct registry_env env = registry_env_of(&c->args->cluster);
	struct registry_args *args =
		arena_memdup(&c->scratch, &c->display->args.registry, sizeof(*args));
	int rc = sender_ensure_open(c, err);

	args->is_writing = true;
	args->validates = true;
	args->is_readable = is_readable;
	/* With a schema, an explicit format would require a registry. */
	if (!args->key_schema)
		args->key_format = key_format;
	if (!args->value_schema)
		args->value_format = value_format;
	if (rc == 0)
		rc = serde_new(out, args, &env, NULL, err);
	if (rc == 0)
		serde_on_register(*out, sender_registered, c);
	return rc;
}

/* NULL gives null. */
static struct slice slice_of_text(const char *text)
{
	return (struct slice){.data = (const uint8_t *)text, .len = text ? strlen(text) : 0};
}

/* A record without a value, with the headers that the user has set. */
static struct producer_record sender_record(struct console *c, struct stored_key key,
					    int32_t partition)
{
	const struct sender *s = &c->sender;
	struct record_header *headers =
		arena_array(&c->scratch, s->header_count + 1, sizeof(*headers));
	struct producer_record record = {.topic = str_of(c->topic),
					 .partition = partition,
					 .timestamp = -1,
					 .key = key.bytes,
					 .headers = headers};

	for (size_t i = 0; i < s->header_count; i++)
		headers[record.header_count++] = s->headers[i];
	/* Consumers need it to decode the key. */
	if (key.schema_id.data)
		headers[record.header_count++] = (struct record_header){
			.key = str_of(record_id_header_key(SERDE_KEY)), .value = key.schema_id};
	return record;
}

static int sender_deliver(struct console *c, const struct producer_record *record, struct err *err)
{
	struct sender *s = &c->sender;
	int rc;

	if (s->txn == SENDER_TXN_OPEN && s->txn_started_ms == 0)
		s->txn_started_ms = clock_wall_ms();
	sender_begin_wait(c);
	rc = producer_send_wait(s->producer, record, err);
	if (rc == 0)
		rc = producer_flush(s->producer, -1, err);
	rc = sender_end_wait(c, rc, err);
	if (rc < 0 && s->txn == SENDER_TXN_OPEN)
		return sender_fail_txn(s, rc, err);
	if (rc < 0)
		sender_close(c);
	return rc;
}

/* Sends a key where a compacted topic has it. *out is as in survey_placement(). */
static int sender_place(struct console *c, struct producer_record *record,
			const struct key_placement **out, struct err *err)
{
	if (!record->key.data || record->partition >= 0)
		return 0;
	sender_begin_wait(c);

	int rc = survey_placement(&c->sender.survey, record->topic, out, err);

	if (rc == 0 && *out) {
		record->key_partitioner = key_placement_partitioner(*out);
		record->partition = key_placement_choose(
			*out, (struct str){(const char *)record->key.data, record->key.len});
	}
	return sender_end_wait(c, rc, err);
}

/* Compaction and ordering work within a partition. So a key that was shown elsewhere is reported,
 * and unless the user chose the partition, its tombstone goes wherever the key may be. */
static int sender_route(struct console *c, struct producer_record record, struct err *err)
{
	const struct str key = {(const char *)record.key.data, record.key.len};
	const bool follows_key = !record.value.data && record.partition < 0;
	const struct key_placement *placement = NULL;
	int rc = sender_place(c, &record, &placement, err);

	if (rc == 0)
		rc = sender_deliver(c, &record, err);

	const int32_t chosen = c->sender.delivered_partition;

	for (int32_t i = 0; rc == 0 && record.key.data && i < receiver_partition_count(c); i++) {
		const bool is_shown = shown_keys_has(c, record.key, i);
		const bool may_have =
			follows_key && placement && key_placement_may_have(placement, key, i);

		if (i == chosen || (!is_shown && !may_have))
			continue;
		if (follows_key) {
			console_say(c, TONE_YELLOW,
				    "this key %s in partition %d, which gets a tombstone too",
				    is_shown ? "was shown" : "may be", i);
			record.partition = i;
			rc = sender_deliver(c, &record, err);
		} else {
			console_say(
				c, TONE_YELLOW,
				"this key was shown in partition %d; \\partition %d sends there", i,
				i);
		}
	}
	return rc;
}

int sender_send(struct console *c, const char *key, const char *value, struct err *err)
{
	struct stored_key stored = {.bytes = slice_of_text(key)};
	const int found = key ? shown_keys_find(c, key, &stored, NULL) : 0;
	const bool encodes_key = key && found != 1;
	struct producer_record record = sender_record(c, stored, c->sender.partition);
	struct slice *const parts[] = {encodes_key ? &record.key : NULL, &record.value};
	const struct serde_origin origins[2] = {0};
	const char *key_format = NULL, *value_format = NULL;
	struct serde *serde = NULL;
	int rc = encodes_key ? topic_format_choose(c, SERDE_KEY, &key_format, err) : 0;

	record.value = slice_of_text(value);
	if (rc == 0 && value)
		rc = topic_format_choose(c, SERDE_VALUE, &value_format, err);
	if (rc == 0)
		rc = sender_prepare(c, key_format, value_format, false, &serde, err);
	if (rc == 0)
		rc = serde_encode_record(serde, record.topic, origins, parts, err);
	if (rc == 0 && found < 0)
		console_say(c, TONE_YELLOW,
			    "different keys are shown as %s: \\edit ADDRESS keeps a record's key",
			    key);
	if (rc == 0)
		rc = sender_route(c, record, err);
	serde_free(serde);
	return rc;
}

int sender_send_copy(struct console *c, const struct record_view *original, const char *value,
		     const char *format, const struct serde_origin *origin, struct err *err)
{
	const struct record *r = original->record;
	struct record_header header,
		*headers = arena_array(&c->scratch, r->header_count + 1, sizeof(*headers));
	struct producer_record record = {.topic = original->topic,
					 .partition = original->partition,
					 .timestamp = -1,
					 .key = r->key,
					 .value = value ? slice_of_text(value) : r->value,
					 .headers = headers};
	struct slice *const parts[] = {[SERDE_VALUE] = &record.value};
	const struct serde_origin origins[] = {[SERDE_VALUE] = *origin};
	struct serde *serde = NULL;
	const uint8_t *pos = NULL;
	int rc = format ? 0 : topic_format_choose(c, SERDE_VALUE, &format, err);

	if (rc == 0 && value)
		rc = sender_prepare(c, NULL, format, true, &serde, err);
	else if (rc == 0)
		rc = sender_ensure_open(c, err);
	if (rc == 0)
		rc = serde_encode_record(serde, record.topic, origins, parts, err);
	while (rc == 0 && record_header_next(r, &pos, &header)) {
		if (serde_header_conflicts(serde, SERDE_VALUE, header.key))
			console_say(
				c, TONE_YELLOW,
				"omitting the header %.*s, which does not apply to the new value",
				STR(header.key));
		else
			headers[record.header_count++] = header;
	}
	if (rc == 0)
		rc = sender_route(c, record, err);
	serde_free(serde);
	return rc;
}

int sender_delete(struct console *c, struct stored_key key, int32_t partition, struct err *err)
{
	int rc = sender_ensure_open(c, err);

	return rc < 0 ? rc : sender_route(c, sender_record(c, key, partition), err);
}

const char *sender_value_of(const struct sender *s, const char *text)
{
	if (!s->key_delimiter)
		return text;

	const char *delimiter = strstr(text, s->key_delimiter);

	if (delimiter)
		return delimiter + strlen(s->key_delimiter);
	return s->key ? text : NULL;
}

int sender_send_text(struct console *c, const char *text, bool is_document, struct err *err)
{
	struct sender *s = &c->sender;
	const char *key = s->key, *value = sender_value_of(s, text);
	struct out compact;
	int rc;

	free(s->last_text);
	s->last_text = xstrdup(text);
	if (!value)
		return err_set(err, E_MALFORMED, "expected KEY%sVALUE", s->key_delimiter);
	if (s->key_delimiter && strstr(text, s->key_delimiter))
		key = arena_strndup(&c->scratch, text,
				    (size_t)(value - text) - strlen(s->key_delimiter));
	if (!is_document)
		return sender_send(c, key, value, err);
	out_init(&compact, SIZE_MAX / 2);
	rc = json_write_compact(&compact, str_of(value), err);
	out_byte(&compact, '\0');
	if (rc == 0)
		rc = sender_send(c, key, (const char *)compact.data, err);
	out_fini(&compact);
	return rc;
}

/* ---- Transactions ------------------------------------------------------------------------- */

int sender_begin(struct console *c, const char *transactional_id, struct err *err)
{
	struct sender *s = &c->sender;
	char id[UUID_TEXT_LEN + 1];
	int rc;

	if (s->txn != SENDER_TXN_NONE)
		return err_set(err, E_INVALID, "a transaction is already open");
	if (!transactional_id)
		transactional_id = arena_printf(&c->scratch, "%sconsole-%s",
						name_prefix(&c->args->cluster, &c->scratch),
						uuid_format(uuid_random(), id));
	rc = sender_open(c, transactional_id, err);
	if (rc == 0)
		rc = producer_begin(s->producer, err);
	if (rc < 0) {
		sender_close(c);
		return rc;
	}
	s->txn = SENDER_TXN_OPEN;
	console_say(c, TONE_GREEN,
		    "transaction begun: \\commit or \\abort within %" PRId64
		    " s of its first record",
		    sender_txn_timeout_ms(s) / 1000);
	return 0;
}

int sender_commit(struct console *c, struct err *err)
{
	struct sender *s = &c->sender;
	int rc = sender_check_txn(s, err);

	if (rc < 0)
		return rc;
	rc = producer_commit(s->producer, err);
	if (rc < 0)
		return sender_fail_txn(s, rc, err);
	producer_settle(s->producer);
	console_say(c, TONE_GREEN, "transaction committed");
	sender_close(c);
	return 0;
}

int sender_abort(struct console *c, struct err *err)
{
	int rc = producer_abort(c->sender.producer, err);

	if (rc < 0 && sender_txn_has_timed_out(&c->sender, err))
		rc = 0;
	sender_close(c);
	if (rc < 0 && rc != E_EXISTS)
		return err_add(err, rc, "the transaction is left to time out");
	console_say(c, TONE_GREEN, "transaction %s", rc == 0 ? "aborted" : "was already committed");
	return 0;
}
