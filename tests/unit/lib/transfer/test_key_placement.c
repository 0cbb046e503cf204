/* An update or a tombstone would miss its key, or a new key would follow a hash by chance. */
#include "transfer/key_placement.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define KEY_TEXT_MAX 20

static struct str key_of(int number, char text[KEY_TEXT_MAX])
{
	(void)snprintf(text, KEY_TEXT_MAX, "user%d", number);
	return str_of(text);
}

/* Keys `first` to `end` - 1, placed when the topic had `count` partitions; without a hash, in
 * turn. */
static void add_keys(struct key_placement *p, enum key_partitioner hash, int first, int end,
		     int32_t count)
{
	for (int i = first; i < end; i++) {
		char text[KEY_TEXT_MAX];
		const struct str key = key_of(i, text);

		key_placement_add(p, key, hash ? key_partition(hash, key, count) : i % count);
	}
}

static void few_keys_show_their_hash_and_more_prove_it(void **state UNUSED)
{
	for (int32_t count = 5; count <= 12; count++) {
		struct key_placement p;

		key_placement_init(&p, count);
		assert_int_equal(key_placement_partitioner(&p), KEY_PARTITIONER_JAVA);
		add_keys(&p, KEY_PARTITIONER_LIBRDKAFKA, 0, 1, count);
		add_keys(&p, KEY_PARTITIONER_LIBRDKAFKA, 0, 1, count);
		assert_int_equal(key_placement_partitioner(&p), KEY_PARTITIONER_JAVA);
		add_keys(&p, KEY_PARTITIONER_LIBRDKAFKA, 1, 7, count);
		assert_int_equal(key_placement_partitioner(&p), KEY_PARTITIONER_LIBRDKAFKA);
		assert_int_equal(key_placement_proven(&p, KEY_PARTITIONER_JAVA), 0);
		add_keys(&p, KEY_PARTITIONER_LIBRDKAFKA, 7, 100, count);
		assert_int_equal(key_placement_proven(&p, KEY_PARTITIONER_JAVA),
				 KEY_PARTITIONER_LIBRDKAFKA);
		assert_true(key_placement_is_regular(&p));
		assert_int_equal(key_placement_choose(&p, STR_LIT("user1")), -1);
		assert_false(key_placement_may_have(&p, STR_LIT("other"), 0));
		key_placement_fini(&p);
	}
}

static void chance_selects_no_hash(void **state UNUSED)
{
	for (int32_t count = 1; count <= 12; count++) {
		for (int hash = KEY_PARTITIONER_NONE; hash <= KEY_PARTITIONER_JAVA; hash++) {
			struct key_placement p;

			key_placement_init(&p, count + 1);
			add_keys(&p, hash, 0, 300, count);
			assert_int_equal(key_placement_partitioner(&p), KEY_PARTITIONER_JAVA);
			assert_int_equal(key_placement_proven(&p, KEY_PARTITIONER_JAVA), 0);
			assert_false(key_placement_is_regular(&p));
			key_placement_fini(&p);
		}
	}
}

static void a_hash_survives_doubled_partitions_and_scattered_tombstones(void **state UNUSED)
{
	struct key_placement p;
	char text[KEY_TEXT_MAX];

	key_placement_init(&p, 12);
	add_keys(&p, KEY_PARTITIONER_LIBRDKAFKA, 0, 300, 6);
	assert_int_equal(key_placement_partitioner(&p), KEY_PARTITIONER_LIBRDKAFKA);
	for (int i = 0; i < 40 * 12; i++)
		key_placement_add(&p, key_of(300 + (i / 12), text), i % 12);
	assert_int_equal(key_placement_partitioner(&p), KEY_PARTITIONER_LIBRDKAFKA);
	key_placement_fini(&p);
}

static void a_stray_key_is_followed_and_puts_the_hash_in_doubt(void **state UNUSED)
{
	const struct str key = STR_LIT("stray");
	const int32_t hashed = key_partition(KEY_PARTITIONER_JAVA, key, 6);
	const int32_t stray = (hashed + 1) % 6;
	const int32_t other = (hashed + 2) % 6;
	struct key_placement p;

	key_placement_init(&p, 6);
	add_keys(&p, KEY_PARTITIONER_JAVA, 0, 100, 6);
	key_placement_add(&p, key, stray);
	assert_int_equal(key_placement_choose(&p, key), stray);
	assert_true(key_placement_may_have(&p, key, other));
	assert_true(key_placement_may_have(&p, STR_LIT("unseen"), other));

	p.is_whole = true;
	assert_true(key_placement_may_have(&p, key, stray));
	assert_false(key_placement_may_have(&p, key, other));
	assert_false(key_placement_may_have(&p, STR_LIT("unseen"), other));

	key_placement_add(&p, key, hashed);
	assert_int_equal(key_placement_choose(&p, key), -1);
	assert_true(key_placement_may_have(&p, key, stray));
	key_placement_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(few_keys_show_their_hash_and_more_prove_it),
		cmocka_unit_test(chance_selects_no_hash),
		cmocka_unit_test(a_hash_survives_doubled_partitions_and_scattered_tombstones),
		cmocka_unit_test(a_stray_key_is_followed_and_puts_the_hash_in_doubt),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
