#include "client/admin/admin_await.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/admin/admin_batch.h"

#define POLL_INTERVAL_MS 50

static bool broker_is_live(struct client *c, int32_t id)
{
	const struct client_broker *brokers;
	size_t count = client_brokers(c, &brokers);

	for (size_t i = 0; i < count; i++)
		if (brokers[i].id == id)
			return true;
	return false;
}

/* Keeps in `ids` the live brokers that respond without the change. */
static int await_poll(struct client *c, const struct admin_await *await, int32_t *ids,
		      size_t *count, struct err *err)
{
	struct admin_batch batch;
	struct call **calls;
	size_t kept = 0;
	int rc = 0;

	admin_batch_init(&batch, c, true);
	/* Even with a configured timeout, which is for the brokers that are awaited. */
	batch.fails_fast = true;
	calls = arena_array(&batch.arena, *count + 1, sizeof(struct call *));
	for (size_t i = 0; i < *count; i++)
		calls[i] = admin_batch_add(&batch, (struct call){.target = TO_NODE(ids[i]),
								 .api_key = await->api_key,
								 .request = await->request,
								 .is_probe = true,
								 .no_retry = true});
	for (size_t i = 0; i < *count && rc != E_INTERRUPTED; i++) {
		rc = admin_batch_await(&batch, calls[i], NULL);
		if (rc == 0 && !await->is_applied(await->ctx, calls[i]->response) &&
		    broker_is_live(c, ids[i]))
			ids[kept++] = ids[i];
	}
	*count = kept;
	admin_batch_fini(&batch);
	return rc == E_INTERRUPTED ? err_set(err, rc, "%s", err_text(rc)) : 0;
}

int admin_await(struct client *c, const struct admin_await *await, struct err *err)
{
	int64_t deadline_ms = clock_mono_ms() + await->timeout_ms;
	const struct client_broker *brokers;
	int rc = client_brokers(c, &brokers) > 0 ? 0 : client_refresh_wait(c, err);
	size_t count = client_brokers(c, &brokers);
	int32_t *ids = xcalloc(count + 1, sizeof(*ids));

	for (size_t i = 0; i < count; i++)
		ids[i] = brokers[i].id;
	while (rc == 0) {
		rc = await_poll(c, await, ids, &count, err);
		if (rc < 0 || count == 0)
			break;
		if (clock_mono_ms() >= deadline_ms)
			rc = err_set(err, E_TIMEOUT,
				     "timed out: the change has not reached broker %d", ids[0]);
		else if (client_sleep(c, POLL_INTERVAL_MS) < 0)
			rc = err_set(err, E_INTERRUPTED, "%s", err_text(E_INTERRUPTED));
		else
			rc = client_refresh_wait(c, err);
	}
	free(ids);
	return rc;
}
