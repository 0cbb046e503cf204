/* If this fails: `doctor --group` reports the lag of some partitions as that of the group. */
#include "unit/support.h"

#include "unit/cmd/doctor/commands.h"
#include "unit/lib/output/capture.h"

/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/doctor/group.c"

static void an_unknown_lag_is_a_warning(void **state)
{
	struct run run = {.name = "doctor"};
	struct doctor_args args = {0};
	struct doctor d = {.run = &run, .args = &args};
	struct group_input input = {.topic = {"t", 1},
				    .at = {.committed = 3, .start = -1, .end = -1},
				    .lag.has_unknown = true};
	const struct group_facts group = {
		.view = {.member_count = 1, .offset_count = 1}, .inputs = &input, .input_count = 1};

	(void)state;
	capture_start();
	report_unknown_lag(&d, "g", &group);
	capture_stop();
	assert_int_equal(d.counts[SEVERITY_WARN], 1);
	assert_int_equal(d.counts[SEVERITY_OK], 0);
	arena_fini(&run.arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_unknown_lag_is_a_warning),
	};

	return cmocka_run_group_tests(tests, commands_install, NULL);
}
