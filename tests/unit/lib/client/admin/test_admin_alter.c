/* Broken if this fails: a config change is lost, or is applied to another resource. */
#include "unit/support.h"

#include "client/admin/admin_alter.h"

/* Enough for both arrays to grow several times. */
#define RESOURCE_COUNT 20

static struct str number(struct arena *arena, int value)
{
	return str_of(arena_printf(arena, "%d", value));
}

static void changes_stay_with_their_resource(void **state UNUSED)
{
	struct arena arena;

	arena_init(&arena);

	struct admin_alter *alter = admin_alter_new(&arena, true);
	const struct incremental_alter_configs_request *request =
		admin_alter_call(alter, TO_ANY).request;

	for (int i = 0; i < RESOURCE_COUNT; i++) {
		admin_alter_resource(alter, CONFIG_RESOURCE_TOPIC, number(&arena, i));
		for (int k = 0; k < i; k++)
			admin_alter_change(alter, CONFIG_APPEND, number(&arena, k),
					   number(&arena, i));
	}
	assert_true(request->validate_only);
	assert_int_equal(request->resources_count, RESOURCE_COUNT);
	for (int i = 0; i < RESOURCE_COUNT; i++) {
		const struct incremental_alter_configs_request_alter_configs_resource *r =
			&request->resources[i];

		assert_int_equal(r->resource_type, CONFIG_RESOURCE_TOPIC);
		assert_true(str_eq(r->resource_name, number(&arena, i)));
		assert_int_equal(r->configs_count, i);
		for (int k = 0; k < i; k++) {
			assert_int_equal(r->configs[k].config_operation, CONFIG_APPEND);
			assert_true(str_eq(r->configs[k].name, number(&arena, k)));
			assert_true(str_eq(r->configs[k].value, r->resource_name));
		}
	}
	arena_fini(&arena);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(changes_stay_with_their_resource),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
