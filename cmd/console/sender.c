/* The console's producer. One record is in flight at a time. After a failure the producer is
 * replaced, so that a cancelled record is not delivered later and no fatal error persists. */
#include "cmd/cli/connection/name_prefix.h"
#include "cmd/console/console_int.h"

#include "base/mem.h"
#include "client/guard/guard.h"
#include "json/write.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* The delay from which its reason is printed. */
#define DELAY_MS 2000

static void sender_delivered(void *ctx, const struct producer_report *report)
{
	struct console *c = ctx;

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
	return rc;
}

void sender_close(struct console *c)
{
	producer_free(c->sender.producer);
	c->sender.producer = NULL;
	c->sender.txn = SENDER_TXN_NONE;
	session_disconnect(c, &c->sender.connection);
}

/* ---- Records ------------------------------------------------------------------------------ */

static int sender_check_txn(const struct sender *s, struct err *err)
{
	if (s->txn == SENDER_TXN_FAILED)
		return err_set(err, E_INVALID, "the transaction has failed: end it with \\abort");
	return 0;
}

static int sender_encode(struct console *c, struct serde *serde, enum serde_part part,
			 const char *text, struct slice *out, struct err *err)
{
	const char *name = part == SERDE_KEY ? "key" : "value";

	if (!text)
		return 0;
	if (serde_has(serde, part))
		return serde_encode(serde, part, str_of(c->topic), str_of(text), out, err);
	/* Decoded records look like plain JSON, which the topic's consumers could not read. */
	if (c->has_schema[part])
		return err_set(err, E_INVALID,
			       "the topic's %ss have a schema: use \\format --%s-format registry "
			       "(or string, for plain text)",
			       name, name);
	*out = (struct slice){.data = (const uint8_t *)text, .len = strlen(text)};
	return 0;
}

static int sender_deliver(struct console *c, const struct producer_record *record, struct err *err)
{
	struct sender *s = &c->sender;
	int rc;

	s->watch.fire = sender_watch;
	client_timer_start(c->admin.client, &s->watch, DELAY_MS);
	rc = producer_send_wait(s->producer, record, err);
	if (rc == 0)
		rc = producer_flush(s->producer, -1, err);
	client_timer_stop(c->admin.client, &s->watch);
	if (rc == E_INTERRUPTED)
		err_set(err, rc, "cancelled");
	if (rc < 0 && s->txn == SENDER_TXN_OPEN)
		s->txn = SENDER_TXN_FAILED;
	else if (rc < 0)
		sender_close(c);
	return rc;
}

int sender_send(struct console *c, const char *key, const char *value, struct err *err)
{
	const struct registry_env env = registry_env_of(&c->args->cluster);
	struct registry_args formats = c->display->args.registry;
	struct sender *s = &c->sender;
	struct producer_record record = {.topic = str_of(c->topic),
					 .partition = -1,
					 .timestamp = -1,
					 .headers = s->headers,
					 .header_count = s->header_count};
	struct serde *serde = NULL;
	int rc = sender_check_txn(s, err);

	formats.is_writing = true;
	if (str_is(str_of(formats.key_format), SERDE_AUTO))
		formats.key_format = NULL;
	if (str_is(str_of(formats.value_format), SERDE_AUTO))
		formats.value_format = NULL;
	if (rc == 0 && !s->producer)
		rc = sender_open(c, NULL, err);
	if (rc == 0)
		rc = serde_new(&serde, &formats, &env, NULL, err);
	if (rc == 0)
		rc = sender_encode(c, serde, SERDE_KEY, key, &record.key, err);
	if (rc == 0)
		rc = sender_encode(c, serde, SERDE_VALUE, value, &record.value, err);
	if (rc == 0)
		rc = sender_deliver(c, &record, err);
	serde_free(serde);
	return rc;
}

const char *sender_value_of(const struct sender *s, const char *text)
{
	if (!s->key_delimiter)
		return text;

	const char *delimiter = strstr(text, s->key_delimiter);

	return delimiter ? delimiter + strlen(s->key_delimiter) : NULL;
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
	if (s->key_delimiter)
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
		    client_config_int(s->connection.config, CC_TRANSACTION_TIMEOUT_MS) / 1000);
	return 0;
}

int sender_commit(struct console *c, struct err *err)
{
	struct sender *s = &c->sender;
	int rc = sender_check_txn(s, err);

	if (rc < 0)
		return rc;
	rc = producer_commit(s->producer, err);
	if (rc < 0) {
		s->txn = SENDER_TXN_FAILED;
		return producer_is_in_doubt(s->producer)
			       ? err_add(err, rc, "the commit may have succeeded")
			       : rc;
	}
	console_say(c, TONE_GREEN, "transaction committed");
	sender_close(c);
	return 0;
}

int sender_abort(struct console *c, struct err *err)
{
	int rc = producer_abort(c->sender.producer, err);

	sender_close(c);
	if (rc < 0 && rc != E_EXISTS)
		return err_add(err, rc, "the transaction is left to time out");
	console_say(c, TONE_GREEN, "transaction %s", rc == 0 ? "aborted" : "was already committed");
	return 0;
}
