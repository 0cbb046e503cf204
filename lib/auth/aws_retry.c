/* Which failures of AWS's services are transient, and the retries of requests for credentials.
 * Source: retries/standard.py and data/_retry.json of botocore */
#define SAY_PLACE "auth/aws"
#include "auth/aws_int.h"

#include "base/clock.h"
#include "base/rng.h"
#include "base/say.h"
#include "http/transient.h"

#include <poll.h>
#include <stdlib.h>

#define DEFAULT_ATTEMPT_COUNT 5
/* The longest wait before the first retry; it doubles with each further one. */
#define BACKOFF_MS 50
#define THROTTLED_BACKOFF_MS 1000
/* No retry begins later, because the caller's thread is blocked meanwhile. */
#define RETRY_WINDOW_MS 20000

bool aws_error_is_transient(long status, const char *code)
{
	static const char *const codes[] = {
		"BandwidthLimitExceeded",
		"EC2ThrottledException",
		"IDPCommunicationError",
		"LimitExceededException",
		"PriorRequestNotComplete",
		"ProvisionedThroughputExceededException",
		"RequestLimitExceeded",
		"RequestThrottled",
		"RequestThrottledException",
		"RequestTimeout",
		"RequestTimeoutException",
		"SlowDown",
		"ThrottledException",
		"Throttling",
		"ThrottlingException",
		"TooManyRequestsException",
		"TransactionInProgressException",
	};

	for (size_t i = 0; code && i < ARRAY_LEN(codes); i++)
		if (strcmp(code, codes[i]) == 0)
			return true;
	return http_status_is_transient(status);
}

static long retry_attempt_count(const struct aws_site *site, struct arena *arena)
{
	const char *count = credential_env("AWS_MAX_ATTEMPTS");
	struct aws_profile profile;

	if (!count && aws_profile_read(&profile, site->profile, arena, NULL) == 0)
		count = profile.max_attempts;
	return count ? strtol(count, NULL, 10) : DEFAULT_ATTEMPT_COUNT;
}

/* False if the wait would pass the deadline, or a signal has ended it. */
static bool retry_wait(int64_t limit_ms, int64_t retry_after_ms, int64_t deadline_ms)
{
	uint32_t random;

	rng_system(&random, sizeof(random));

	int64_t wait_ms = MAX(limit_ms - random % (limit_ms / 2), retry_after_ms);

	return clock_mono_ms() + wait_ms < deadline_ms && poll(NULL, 0, (int)wait_ms) == 0;
}

int aws_fetch(const struct http_request *request, const struct aws_site *site, struct arena *arena,
	      const char **body, struct err *err)
{
	int64_t deadline_ms = clock_mono_ms() + RETRY_WINDOW_MS;

	for (int retry_count = 0;; retry_count++) {
		struct http_request attempt = *request;
		struct http_result result = {0};
		struct err why = {0};

		attempt.result = &result;

		int rc = credential_fetch(&attempt, arena, body, &why);

		if (rc == 0)
			return 0;

		const char *code = aws_sts_element(*body, "Code", arena);
		bool is_transient = rc == E_UNREACHABLE
					    ? http_failure_is_transient(result.failure)
					    : aws_error_is_transient(result.status, code);
		int64_t backoff_ms = result.status / 100 == 4 ? THROTTLED_BACKOFF_MS : BACKOFF_MS;

		if (!is_transient)
			return err_set(err, rc, "%s", err_message(&why));
		if (retry_count + 1 >= retry_attempt_count(site, arena) ||
		    !retry_wait(backoff_ms << retry_count, result.retry_after_ms, deadline_ms))
			return err_set(err, E_UNREACHABLE, "%s", err_message(&why));
		say_debug("%s; retrying", err_message(&why));
	}
}
