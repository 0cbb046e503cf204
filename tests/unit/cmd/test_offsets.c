/* If this fails: `offsets --count` prints a count that it computed from a failed lookup. */
#include "unit/support.h"

#include "unit/lib/output/capture.h"

#define admin_metadata fake_admin_metadata
#define client_reuse_metadata fake_client_reuse_metadata
#define admin_batch_init fake_admin_batch_init
#define admin_batch_fini fake_admin_batch_fini
#define admin_batch_offsets fake_admin_batch_offsets
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/cli/admin/topic_set.c"
/* NOLINTNEXTLINE(bugprone-suspicious-include) */
#include "cmd/offsets.c"

int fake_admin_metadata(struct client *c UNUSED, const struct str *names UNUSED,
			size_t count UNUSED, struct arena *arena UNUSED,
			struct metadata_response **out, struct err *err UNUSED)
{
	static struct metadata_response_partition partitions[] = {{0}, {.partition_index = 1}};
	static struct metadata_response_topic topic = {
		.name = {"t", 1}, .partitions = partitions, .partitions_count = 2};
	static struct metadata_response response = {.topics = &topic, .topics_count = 1};

	*out = &response;
	return 0;
}

void fake_client_reuse_metadata(struct client *c UNUSED,
				const struct metadata_response *response UNUSED)
{
}

void fake_admin_batch_init(struct admin_batch *b UNUSED, struct client *c UNUSED,
			   bool fails_fast UNUSED)
{
}

void fake_admin_batch_fini(struct admin_batch *b UNUSED)
{
}

/* Both partitions span offsets 3 to 10, but the lookup of the start of t-1 fails. */
int fake_admin_batch_offsets(struct admin_batch *b UNUSED, struct position *positions, size_t count,
			     bool read_committed UNUSED, int64_t *timestamps UNUSED,
			     struct err *err UNUSED)
{
	for (struct position *p = positions; p < positions + count; p++) {
		if (p->offset == OFFSET_END) {
			p->offset = 10;
		} else if (p->partition == 0) {
			p->offset = 3;
		} else {
			p->offset = OFFSET_NONE;
			p->error = KERR_LEADER_NOT_AVAILABLE;
		}
	}
	return 0;
}

static void a_partition_without_a_start_offset_has_no_count(void **state)
{
	struct run run = {.name = "offsets"};
	struct offsets_args args = {.count = true};
	struct offsets o = {.run = &run, .args = &args, .format = OUTPUT_TEXT};
	struct rule all = {.end = INT64_MAX};
	struct wanted w = {.rules = &all, .rule_count = 1};
	struct err err = {0};

	(void)state;
	capture_start();
	assert_int_equal(offsets_get(&o, &w, &err), EXIT_PARTIAL);
	assert_printed("t:0:3:10:7\n");
	capture_stop();
	arena_fini(&run.arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_partition_without_a_start_offset_has_no_count),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
