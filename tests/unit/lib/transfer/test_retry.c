/* Skipped topics are tried again soon at first, then once a minute, and never in a tight loop. */
#include "unit/support.h"

#include "transfer/retry.h"

#define TICK_MS 50

static int64_t await_round(struct retry *r, int64_t *now_ms)
{
	int64_t begun_ms = *now_ms;

	retry_note_progress(r); /* of the other topics */
	while (!retry_round_is_due(r, *now_ms))
		*now_ms += TICK_MS;
	return *now_ms - begun_ms;
}

static void rounds_back_off_until_one_succeeds(void **state UNUSED)
{
	struct retry r = {.is_endless = true};
	int64_t now_ms = 0;

	for (int64_t backoff_ms = 250; backoff_ms < 64000; backoff_ms *= 2)
		assert_int_equal(await_round(&r, &now_ms), backoff_ms);
	for (int i = 0; i < 100; i++)
		assert_int_equal(await_round(&r, &now_ms), 64000);
	now_ms += 3600000;
	assert_int_equal(await_round(&r, &now_ms), 250);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(rounds_back_off_until_one_succeeds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
