/* If these fail, a job loses its record, or is refused its own offsets after an upgrade. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/check.h"
#include "job/job.h"

#include <inttypes.h>

#define WHOLE \
	"kavka-job source=A/1 target=A/2 into=to start=@1h selection=s edit=e hash=sarama " \
	"layout=mirrored ids=target keys=changed own-subject=key own-subject=value " \
	"last=8,6,-1,4294967295 caught-up=1799506352464 new=yes"
#define STAMP " kavka-copy A/1 A/2"

static struct arena arena;

static struct job_line line_of(struct job_line line)
{
	job_line_init(&line, &arena);
	return line;
}

static struct job parse(const char *metadata, struct job_line line)
{
	job_line_init(&line, &arena);
	return job_parse(str_of(metadata), &line, &arena);
}

static const char *reformat(const char *metadata)
{
	const struct job job = parse(metadata, (struct job_line){});

	return job_format(&job, &arena).data;
}

static enum job_verdict verdict_of(const char *metadata, struct job_line line)
{
	job_line_init(&line, &arena);

	const struct job job = job_parse(str_of(metadata), &line, &arena);

	return job_decide(&line, &job, &(struct job_facts){.has_offset = true});
}

static enum job_verdict copy_verdict(const char *metadata, struct job_line line)
{
	line.source = STR_LIT("A/1");
	line.target = STR_LIT("A/2");
	line.target_name = STR_LIT("to");
	return verdict_of(metadata, line);
}

static void every_field_is_read_as_it_was_written(void **state UNUSED)
{
	assert_string_equal(reformat(WHOLE), WHOLE);
	assert_string_equal(reformat("retained=8,0,x,y " WHOLE " later=1"), WHOLE);
	assert_string_equal(reformat("kavka-job last=1,2 caught-up=x keys=unknown"), "");
	assert_string_equal(reformat("selection=s of an application"), "");
}

static void a_reset_marks_only_a_copy_and_only_once(void **state UNUSED)
{
	const struct str marked = job_mark_reset(STR_LIT(WHOLE), &arena);

	assert_true(parse(marked.data, (struct job_line){}).is_reset);
	assert_true(str_eq(job_mark_reset(marked, &arena), marked));
	assert_true(
		str_is(job_mark_reset(STR_LIT("kavka-job start=0"), &arena), "kavka-job start=0"));
	assert_true(job_is_record(marked));
	assert_true(job_is_record(STR_LIT("kavka-consumer start=0")));
	assert_false(job_is_record(STR_LIT("retained=8,0,x,y ")));
	assert_false(job_is_record(STR_NULL));
}

static bool is_same_jq(const char *a, const char *b)
{
	return str_eq(line_of((struct job_line){.jq = a, .jq_can_drop = true}).selection,
		      line_of((struct job_line){.jq = b, .jq_can_drop = true}).selection);
}

static void only_blanks_with_a_meaning_are_part_of_a_job(void **state UNUSED)
{
	assert_true(is_same_jq(" .total >\n\t100 # large", ".total>100"));
	assert_true(is_same_jq("\"a \\( (.b + 1) ) c\" | .", "\"a \\((.b+1)) c\"|."));
	assert_false(is_same_jq("\"\\(.a) b\"", "\"\\(.a)b\""));
	assert_false(is_same_jq("\"\\\" #\"", "\"\\\"#\""));
	assert_false(is_same_jq(". and .b", ".and .b"));
	assert_false(is_same_jq("\"a \\", "\"a\\"));
}

static void starts_are_compared_as_typed(void **state UNUSED)
{
	assert_string_equal(line_of((struct job_line){.since = "2020-01-01 12:00"}).start.data,
			    "@2020-01-01_12:00");
	assert_int_equal(verdict_of("kavka-job start=@1h", (struct job_line){.since = "1h"}),
			 JOB_RESUME);
	assert_int_equal(verdict_of("kavka-job start=@1h",
				    (struct job_line){.since = "1h", .exact_until = "@5m"}),
			 JOB_OTHER_START);
}

/* The metadata in the next two tests is from the binary of 1.0.0. */
static void a_consumer_of_1_0_continues(void **state UNUSED)
{
	const char *metadata = "kavka-consumer filter=19aa11cd start=@1h";
	struct job_line line = {.offset = "@1h",
				.grep = "n",
				.jq = "select(.n > 5) | \"\\(.n + 1)\"  | .",
				.jq_can_drop = true};

	assert_int_equal(verdict_of(metadata, line), JOB_RESUME);
	line.grep = "m";
	assert_int_equal(verdict_of(metadata, line), JOB_OTHER_SELECTION);
	assert_int_equal(
		verdict_of("kavka-consumer filter=d2827021", (struct job_line){.jq = ".n"}),
		JOB_RESUME);
}

static void a_copy_of_1_0_continues(void **state UNUSED)
{
	const char *filtered =
		"filter=482658 start=4153837549 keys=own deleter=482658" STAMP " mirrored";
	const char *piped = "last=2,1,17,40 filter=48313 caught-up=9 start=562756382" STAMP " kept";
	struct job_line line = {.offset = "beginning", .jq = ".n>5", .jq_can_drop = true};

	assert_int_equal(copy_verdict(filtered, line), JOB_RESUME);
	assert_int_equal(parse(filtered, line).keys, KEYS_OWN);
	assert_int_equal(parse(filtered, line).layout, LAYOUT_MIRRORED);
	line.offset = "0";
	assert_int_equal(copy_verdict(filtered, line), JOB_OTHER_START);
	assert_int_equal(copy_verdict(filtered, (struct job_line){}), JOB_OTHER_SELECTION);

	/* The start outlives a run without one. */
	line = (struct job_line){.grep = "n", .pipe = "sed 1d"};

	struct job job = parse(piped, line);

	assert_int_equal(job.keys, KEYS_KEPT);
	assert_int_equal(job.last.crc, 40);
	assert_int_equal(job.caught_up_ms, 9);
	job.target_name = STR_LIT("to");
	line.since = "1h";
	assert_int_equal(copy_verdict(job_format(&job, &arena).data, line), JOB_RESUME);

	line = (struct job_line){.jq = "del(.y)", .jq_can_edit = true};
	assert_int_equal(copy_verdict("keys=shared" STAMP, line), JOB_RESUME);
	assert_int_equal(parse("keys=shared" STAMP, line).keys, KEYS_KEPT);
}

/* Only the partitions that were committed after a record was dropped have named the filter. */
static void a_partition_without_a_filter_does_not_outrank_the_others(void **state UNUSED)
{
	const struct job_line line = line_of((struct job_line){.grep = "a"});
	const struct job named = parse("filter=482658" STAMP, line);
	const struct job unnamed = parse("kavka-copy A/1 A/2", line);

	assert_true(job_distance(&line, &named) < job_distance(&line, &unnamed));
}

static void a_copy_of_0_9_has_its_filter_and_time_inside_last(void **state UNUSED)
{
	const int64_t timestamp = INT64_MIN + (INT64_C(482658) << 42) + 1799506349241;
	const char *metadata = arena_printf(&arena, "last=2,1,%" PRId64 ",%" PRId64 STAMP,
					    timestamp, (INT64_C(1799506352) << 32) + 40);
	const struct job_line line = {.jq = ".n > 5", .jq_can_drop = true};
	const struct job job = parse(metadata, line);

	assert_int_equal(job.last.timestamp, 1799506349241);
	assert_int_equal(job.last.crc, 40);
	assert_int_equal(job.caught_up_ms, 1799506352000);
	assert_int_equal(job.keys, KEYS_UNDECIDED);
	assert_int_equal(copy_verdict(metadata, line), JOB_RESUME);
	assert_int_equal(copy_verdict(metadata, (struct job_line){.grep = "a"}),
			 JOB_OTHER_SELECTION);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_field_is_read_as_it_was_written),
		cmocka_unit_test(a_reset_marks_only_a_copy_and_only_once),
		cmocka_unit_test(only_blanks_with_a_meaning_are_part_of_a_job),
		cmocka_unit_test(starts_are_compared_as_typed),
		cmocka_unit_test(a_consumer_of_1_0_continues),
		cmocka_unit_test(a_copy_of_1_0_continues),
		cmocka_unit_test(a_partition_without_a_filter_does_not_outrank_the_others),
		cmocka_unit_test(a_copy_of_0_9_has_its_filter_and_time_inside_last),
	};

	arena_init(&arena);

	const int failed_count = cmocka_run_group_tests(tests, nullptr, nullptr);

	arena_fini(&arena);
	return failed_count;
}
