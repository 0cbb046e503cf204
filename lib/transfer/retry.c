#include "transfer/retry.h"

#include "base/clock.h"
#include "client/transient.h"

/* A round may abort a transaction, and pauses the other partitions for a new plan. */
#define ROUND_BACKOFF_MS INT64_C(250)
#define ROUND_DOUBLINGS_MAX 8u
#define ROUND_BACKOFF_MS_MAX (ROUND_BACKOFF_MS << ROUND_DOUBLINGS_MAX)
/* For a run that has nothing else to do. */
#define ROUND_IDLE_MS_MAX INT64_C(4000)

bool retry_is_transient(const struct err *err)
{
	if (client_error_is_transient(err->code, err))
		return true;
	/* A new session also recovers from these: it plans again, with a new producer. */
	if (err->code != E_KAFKA)
		return err->code == E_NOT_FOUND || err->code == E_CLOSED;
	switch (err->kafka_error) {
	case KERR_FENCED_MEMBER_EPOCH:
	case KERR_ILLEGAL_GENERATION:
	case KERR_REBALANCE_IN_PROGRESS:
	case KERR_STALE_MEMBER_EPOCH:
	case KERR_UNKNOWN_MEMBER_ID:
	/* A transaction that has timed out looks like one that another producer has fenced. */
	case KERR_INVALID_PRODUCER_EPOCH:
	case KERR_INVALID_PRODUCER_ID_MAPPING:
	case KERR_INVALID_TXN_STATE:
	case KERR_OUT_OF_ORDER_SEQUENCE_NUMBER:
	case KERR_PRODUCER_FENCED:
	case KERR_TRANSACTION_ABORTABLE:
	case KERR_UNKNOWN_PRODUCER_ID:
	case KERR_UNKNOWN_SERVER_ERROR: return true;
	default: return false;
	}
}

void retry_note_progress(struct retry *r)
{
	r->failure_count = 0;
	/* In an endless run, the other topics would keep the rounds from backing off. */
	if (!r->is_endless)
		r->round_count = 0;
}

bool retry_allows(struct retry *r, const struct err *err)
{
	bool is_absent =
		err->code == E_UNREACHABLE || err->code == E_NOT_FOUND || err->code == E_TIMEOUT;

	if (is_absent && !r->has_started)
		return false;
	return retry_is_transient(err) &&
	       (++r->failure_count < RETRY_FAILURES_MAX || r->is_endless);
}

int retry_wait(const struct retry *r, struct client *client)
{
	return client_sleep(client, client_backoff_ms(client, r->failure_count));
}

static int64_t round_backoff_ms(const struct retry *r)
{
	return ROUND_BACKOFF_MS << MIN(r->round_count, ROUND_DOUBLINGS_MAX);
}

bool retry_round_is_due(struct retry *r, int64_t now_ms)
{
	if (!r->is_round_scheduled) {
		/* The last round has succeeded, and this is another failure. */
		if (now_ms - r->next_round_ms > 4 * ROUND_BACKOFF_MS_MAX)
			r->round_count = 0;
		r->next_round_ms = now_ms + round_backoff_ms(r);
		r->round_count++;
	}
	r->is_round_scheduled = now_ms < r->next_round_ms;
	return !r->is_round_scheduled;
}

bool retry_await_round(struct retry *r, struct client *client)
{
	int64_t timeout_ms = client_config_int(client_config_of(client), CC_DEFAULT_API_TIMEOUT_MS);
	int64_t backoff_ms = MIN(round_backoff_ms(r), ROUND_IDLE_MS_MAX);

	if (r->is_endless) {
		r->round_count++;
		return client_sleep(client, round_backoff_ms(r)) == 0;
	}
	if (r->round_count++ == 0)
		r->first_round_ms = clock_mono_ms();
	if (r->round_count >= RETRY_FAILURES_MAX &&
	    clock_mono_ms() - r->first_round_ms >= timeout_ms)
		return false;
	return client_sleep(client, MIN(backoff_ms, timeout_ms)) == 0;
}
