#include "client/admin/admin_batch.h"

#include "base/mem.h"
#include "client/admin/batch_deadline.h"
#include "client/client_int.h"

#define CHECK_INTERVAL_MS 250

struct batch_call {
	struct call call;
	struct admin_batch *batch;
	void (*done)(struct call *call); /* the caller's; may be NULL */
};

void admin_batch_init(struct admin_batch *b, struct client *client, bool fails_fast)
{
	*b = (struct admin_batch){
		.client = client,
		.fails_fast =
			fails_fast && !client_config_is_set(client->cfg, CC_DEFAULT_API_TIMEOUT_MS),
	};
	arena_init(&b->arena);
}

void admin_batch_fini(struct admin_batch *b)
{
	for (size_t i = 0; i < b->count; i++)
		client_cancel(b->calls[i]);
	free(b->calls);
	arena_fini(&b->arena);
}

static void batch_call_done(struct call *call)
{
	const struct batch_call *entry = CONTAINER_OF(call, struct batch_call, call);

	entry->batch->progress_ms = client_now(call->client);
	if (entry->done)
		entry->done(call);
}

struct call *admin_batch_add(struct admin_batch *b, struct call call)
{
	struct batch_call *entry = arena_alloc(&b->arena, sizeof(*entry));
	struct call *added = &entry->call;

	*entry = (struct batch_call){call, b, call.done};
	added->done = batch_call_done;
	b->calls = grow_array(b->calls, b->count, &b->cap, sizeof(struct call *));
	b->calls[b->count++] = added;
	b->progress_ms = client_now(b->client);
	client_request(b->client, added);
	return added;
}

int64_t admin_batch_patience_ms(const struct admin_batch *b)
{
	struct client *c = b->client;
	int64_t timeout_ms = client_config_int(c->cfg, CC_DEFAULT_API_TIMEOUT_MS);

	if (!b->fails_fast)
		return timeout_ms;
	return MIN(client_patience_ms(c), timeout_ms);
}

static void batch_abandon(struct call *call)
{
	struct peer *blocked = call->state == CALL_SENT ? call->attempt.peer : NULL;
	struct err err = call->err;
	char text[256];

	if (err.text[0])
		err_add(&err, E_TIMEOUT, "%s is unavailable", call_target_text(call, text));
	else
		err_set(&err, E_TIMEOUT, "%s does not respond", call_target_text(call, text));
	call_finish(call, E_TIMEOUT, &err);
	/* Later requests on this connection would wait behind the missing response. The broker only
	 * forwarded the request: reconnecting keeps it ahead of untried ones, which may hang. */
	if (blocked)
		peer_reconnect(blocked, &err);
}

/* Whether a broker is working on a request that it can serve by itself. */
static bool batch_is_being_served(const struct admin_batch *b)
{
	const struct peer *forwarding = NULL;

	for (size_t i = 0; i < b->count; i++) {
		const struct call *call = b->calls[i];

		if (call->state != CALL_SENT)
			continue;

		const struct node *node = call->attempt.peer->owner;

		if (node->is_stalled)
			continue;
		if (call->target.kind == TARGET_CONTROLLER)
			forwarding = call->attempt.peer;
		else if (call->attempt.peer != forwarding)
			return true;
	}
	return false;
}

static void batch_check_outage(struct admin_batch *b)
{
	if (client_now(b->client) - b->progress_ms < admin_batch_patience_ms(b) ||
	    batch_is_being_served(b))
		return;
	for (size_t i = 0; i < b->count; i++)
		if (b->calls[i]->state != CALL_DONE && b->calls[i]->target.kind != TARGET_ANY)
			batch_abandon(b->calls[i]);
}

static bool batch_call_is_done(void *ctx)
{
	const struct call *call = ctx;

	return call->state == CALL_DONE;
}

int admin_batch_wait(struct admin_batch *b, bool (*done)(void *ctx), void *ctx)
{
	/* The loop has not run since the last wait: the caller may have been blocked on output. */
	b->progress_ms = client_now(b->client);
	for (;;) {
		int rc = client_wait(b->client, done, ctx, b->fails_fast ? CHECK_INTERVAL_MS : -1);

		if (rc != E_TIMEOUT)
			return rc;
		batch_check_outage(b);
	}
}

int admin_batch_await(struct admin_batch *b, struct call *call, struct err *err)
{
	int rc = admin_batch_wait(b, batch_call_is_done, call);

	if (rc < 0)
		return err_set(err, rc, "%s", err_text(rc));
	if (call->rc < 0 && err)
		*err = call->err;
	return call->rc;
}

static void batch_deadline_expire(struct timer *timer)
{
	const struct batch_deadline *d = CONTAINER_OF(timer, struct batch_deadline, timer);
	const struct admin_batch *b = d->batch;

	for (size_t i = 0; i < b->count; i++)
		if (b->calls[i]->state != CALL_DONE)
			batch_abandon(b->calls[i]);
	client_timer_start(b->client, timer, d->timeout_ms);
}

void batch_deadline_start(struct batch_deadline *d, struct admin_batch *b, int64_t timeout_ms)
{
	*d = (struct batch_deadline){b, {.fire = batch_deadline_expire}, timeout_ms};
	client_timer_start(b->client, &d->timer, timeout_ms);
}

void batch_deadline_stop(struct batch_deadline *d)
{
	client_timer_stop(d->batch->client, &d->timer);
}
