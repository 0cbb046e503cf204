/* Requests must name every position once, and need memory in proportion to their number. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "client/consumer/consumer_int.h"
#include "client/offsets.h"
#include "client/positions.h"

#define TOPIC_COUNT 5000
#define BYTES_PER_POSITION_MAX 2048

static struct position at(const char *topic, int32_t partition)
{
	return (struct position){.topic = str_of(topic), .partition = partition};
}

static void topics_keep_the_order_of_their_first_position(void **state)
{
	struct position list[] = {at("b", 3), at("a", 0), at("b", 1)};
	struct topic_positions *topics;
	struct arena arena;

	(void)state;
	arena_init(&arena);
	assert_int_equal(positions_by_topic(&arena, NULL, 0, &topics), 0);
	assert_int_equal(positions_by_topic(&arena, list, ARRAY_LEN(list), &topics), 2);
	assert_true(str_is(topics[0].topic, "b"));
	assert_int_equal(topics[0].count, 2);
	assert_int_equal(topics[0].partitions[0], 3);
	assert_int_equal(topics[0].positions[1].partition, 1);
	assert_true(str_is(topics[1].topic, "a"));
	assert_int_equal(topics[1].count, 1);
	arena_fini(&arena);
}

static void the_index_finds_every_duplicate(void **state)
{
	struct position list[] = {at("b", 1), at("a", 1), at("b", 0), at("b", 1)}, **found;
	struct position_index index;
	struct arena arena;

	(void)state;
	arena_init(&arena);
	index = positions_index(&arena, list, ARRAY_LEN(list));
	assert_int_equal(positions_find(&index, STR_LIT("a"), 1, &found), 1);
	assert_ptr_equal(found[0], &list[1]);
	assert_int_equal(positions_find(&index, STR_LIT("b"), 1, &found), 2);
	assert_int_equal(positions_find(&index, STR_LIT("a"), 0, &found), 0);
	assert_int_equal(positions_find(&index, STR_LIT("c"), 0, &found), 0);
	arena_fini(&arena);
}

static void requests_for_many_topics_need_linear_memory(void **state)
{
	struct assign_member member = {.assigned_count = TOPIC_COUNT};
	struct assign_topic *topics;
	struct position *list;
	struct slice encoded;
	struct arena arena;

	(void)state;
	arena_init(&arena);
	list = arena_array(&arena, TOPIC_COUNT, sizeof(*list));
	topics = arena_array(&arena, TOPIC_COUNT, sizeof(*topics));
	member.assigned = arena_array(&arena, TOPIC_COUNT, sizeof(*member.assigned));
	for (uint32_t i = 0; i < TOPIC_COUNT; i++) {
		list[i] = at(arena_printf(&arena, "t%u", i), 0);
		topics[i].name = list[i].topic;
		member.assigned[i].topic = i;
	}
	assert_int_equal(offsets_commit(&arena, 9, STR_LIT("g"), list, TOPIC_COUNT)->topics_count,
			 TOPIC_COUNT);
	assert_int_equal(offsets_fetch(&arena, 7, STR_LIT("g"), list, TOPIC_COUNT)->topics_count,
			 TOPIC_COUNT);
	assert_int_equal(assignment_encode(&member, topics, &arena, &encoded, NULL), 0);
	assert_true(encoded.len > TOPIC_COUNT);
	assert_in_range(arena.total_bytes, 0, (size_t)TOPIC_COUNT * BYTES_PER_POSITION_MAX);
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(topics_keep_the_order_of_their_first_position),
		cmocka_unit_test(the_index_finds_every_duplicate),
		cmocka_unit_test(requests_for_many_topics_need_linear_memory),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
