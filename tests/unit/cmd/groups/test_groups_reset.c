/* If this fails: a reset skips records that arrive meanwhile, or deletes an application's state
 * although its offsets stay. */
#include "unit/support.h"

#define bounds_find_time fake_bounds_find_time
#define admin_groups_commit fake_admin_groups_commit
#define groups_undo_read fake_groups_undo_read
#define streams_internal_topics fake_streams_internal_topics
#define streams_delete_topics fake_streams_delete_topics
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/groups/groups_reset.c"

static int64_t end_offset;
static int16_t commit_error;
static size_t deleted_count;

/* No record is as new as any time, but one arrives right after each lookup by time. */
int fake_bounds_find_time(struct admin_batch *batch UNUSED, int64_t time,
			  struct position *positions, size_t count UNUSED,
			  int64_t *timestamps UNUSED, struct err *err UNUSED)
{
	positions->offset = time == OFFSET_END ? end_offset : time == OFFSET_BEGINNING ? 0 : -1;
	end_offset += time >= 0;
	return 0;
}

int fake_admin_groups_commit(struct client *c UNUSED, struct group_commit *commits,
			     size_t count UNUSED, struct err *err UNUSED)
{
	commits->offsets->error = commit_error;
	return 0;
}

int fake_groups_undo_read(struct groups *g UNUSED, const struct group_view *views UNUSED,
			  size_t count UNUSED, bool is_dry UNUSED, struct err *err UNUSED)
{
	return 0;
}

int fake_streams_internal_topics(struct groups *g, const struct group_view *view UNUSED,
				 struct str **names, size_t *count, struct err *err UNUSED)
{
	*names = arena_memdup(g->arena, &STR_LIT("app-store-changelog"), sizeof(**names));
	*count = 1;
	return 0;
}

int fake_streams_delete_topics(struct groups *g UNUSED, const struct str *names UNUSED,
			       size_t count, int16_t *codes UNUSED, struct err *err UNUSED)
{
	deleted_count += count;
	return 0;
}

static void a_record_that_arrives_during_a_reset_to_a_time_is_not_skipped(void **state)
{
	struct run run = {.name = "groups"};
	struct groups_args args = {0};
	struct groups g = {.run = &run, .args = &args, .arena = &run.arena};
	struct position at = {.topic = STR_LIT("t")};
	struct err err = {0};

	(void)state;
	end_offset = 10;
	assert_int_equal(reset_to_time(&g, 1000, &at, 1, &err), 0);
	assert_int_equal(at.offset, 10);
	arena_fini(&run.arena);
}

static void internal_topics_stay_if_the_offsets_are_refused(void **state)
{
	struct run run = {.name = "groups"};
	struct groups_args args = {.execute = true, .from_file = "plan.csv"};
	struct groups g = {.run = &run, .args = &args, .arena = &run.arena};
	const struct group_view view = {.id = STR_LIT("app"), .type = GROUP_STREAMS};
	const struct reset_row *rows[] = {&(struct reset_row){view.id, .topic = STR_LIT("denied")},
					  &(struct reset_row){view.id, .topic = STR_LIT("t")}};
	struct reset_plan plan = {.file = {rows, ARRAY_LEN(rows)}};
	struct err err = {0};

	(void)state;
	commit_error = KERR_TOPIC_AUTHORIZATION_FAILED;
	assert_int_equal(reset_run(&g, &view, 1, &plan, &err), E_KAFKA);
	assert_int_equal(deleted_count, 0);
	/* The offset that was accepted is reported. */
	assert_int_equal(plan.count, 1);
	assert_true(str_is(plan.rows[0].topic, "t"));
	plan.group_count = 0;
	commit_error = KERR_NONE;
	assert_int_equal(reset_run(&g, &view, 1, &plan, &err), 0);
	assert_int_equal(deleted_count, 1);
	free(plan.rows);
	arena_fini(&run.arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_that_arrives_during_a_reset_to_a_time_is_not_skipped),
		cmocka_unit_test(internal_topics_stay_if_the_offsets_are_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
