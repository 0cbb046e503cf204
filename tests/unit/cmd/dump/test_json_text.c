/* If this fails, dump prints JSON that differs from Apache's tool. */
#include "unit/support.h"

#include "cmd/dump/json_text.h"

static void test_json_text(void **state)
{
	json_t *json = json_pack("{s:f, s:f, s:i, s:n, s:[b,b], s:s}", "a", 0.1, "b", 1e10, "c", -7,
				 "d", "e", 1, 0, "f", "\x01\x1f\n\"\\/\xc3\xa4");
	struct out out;

	(void)state;
	out_init(&out, 4096);
	json_text(&out, json);
	out_byte(&out, 0);
	assert_string_equal((char *)out.data,
			    "{\"a\":0.1,\"b\":1.0E10,\"c\":-7,\"d\":null,\"e\":[true,false],"
			    "\"f\":\"\\u0001\\u001F\\n\\\"\\\\/\xc3\xa4\"}");
	out_fini(&out);
	json_decref(json);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_json_text),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
