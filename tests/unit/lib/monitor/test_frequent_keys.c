/* If this fails: `topics analyze` misses a hot key, or states bounds that do not hold. */
#include "unit/support.h"

#include "base/rng.h"
#include "monitor/frequent_keys.h"

enum { CAP = 16, DISTINCT = 200, TOTAL = 5000 };

static void add(struct frequent_keys *f, uint8_t key, int32_t partition)
{
	frequent_keys_add(f, (struct slice){.data = &key, .len = 1}, partition, 10);
}

static void counts_are_exact_while_all_keys_fit(void **state)
{
	struct frequent_keys f;

	(void)state;
	frequent_keys_init(&f, CAP);
	for (unsigned key = 0; key < CAP; key++)
		add(&f, (uint8_t)key, 0);
	add(&f, 7, 1);
	assert_int_equal(frequent_keys_sort(&f), CAP);
	assert_int_equal(f.error_max, 0);
	assert_int_equal(f.keys[0]->prefix[0], 7);
	assert_int_equal(f.keys[0]->count, 2);
	assert_int_equal(f.keys[0]->bytes, 20);
	assert_int_equal(f.keys[0]->partition, PARTITION_SEVERAL);
	assert_int_equal(f.keys[1]->partition, 0);
	frequent_keys_fini(&f);
}

/* The hot key appears only in the second half, when the table is full. */
static void check_bounds(uint64_t seed)
{
	int64_t truth[DISTINCT] = {0};
	struct frequent_keys f;
	struct rng rng;

	rng_init(&rng, seed);
	frequent_keys_init(&f, CAP);
	for (int i = 0; i < TOTAL; i++) {
		uint64_t key = 1 + rng_below(&rng, 1 + rng_below(&rng, DISTINCT - 1));

		if (i > TOTAL / 2 && rng_below(&rng, 3) == 0)
			key = 0;
		truth[key]++;
		add(&f, (uint8_t)key, 0);
	}
	assert_in_range(f.error_max, 1, TOTAL / (CAP + 1));
	assert_true(frequent_keys_sort(&f) >= 1);
	assert_int_equal(f.keys[0]->prefix[0], 0);
	for (size_t i = 0; i < f.count; i++) {
		const struct frequent_key *key = f.keys[i];
		int64_t *count = &truth[(uint8_t)key->prefix[0]];

		assert_in_range(*count, key->count, key->count + key->error);
		assert_true(key->error <= f.error_max);
		*count = 0;
	}
	for (size_t key = 0; key < DISTINCT; key++)
		assert_true(truth[key] <= f.error_max);
	frequent_keys_fini(&f);
}

static void bounds_hold_when_keys_are_evicted(void **state)
{
	(void)state;
	for (uint64_t seed = 1; seed <= 20; seed++)
		check_bounds(seed);
}

static void long_keys_differ_beyond_their_prefix(void **state)
{
	uint8_t key[FREQUENT_KEY_PREFIX_BYTES + 1] = {0};
	const struct slice slice = {.data = key, .len = sizeof(key)};
	struct frequent_keys f;

	(void)state;
	frequent_keys_init(&f, CAP);
	frequent_keys_add(&f, slice, 0, 1);
	key[FREQUENT_KEY_PREFIX_BYTES] = 1;
	frequent_keys_add(&f, slice, 0, 1);
	assert_int_equal(f.count, 2);
	frequent_keys_fini(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(counts_are_exact_while_all_keys_fit),
		cmocka_unit_test(bounds_hold_when_keys_are_evicted),
		cmocka_unit_test(long_keys_differ_beyond_their_prefix),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
