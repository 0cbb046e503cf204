/* If these fail: a name with reserved characters addresses another resource. */
#include "unit/support.h"

#include "http/text.h"

static void percent_encoding_round_trips(void **state)
{
	static const char name[] = "a-._~/ #%*\xc3\xa9";
	struct arena arena = {0};
	const char *encoded = http_percent_encode(name, &arena);

	(void)state;
	assert_string_equal(encoded, "a-._~%2F%20%23%25%2A%C3%A9");
	assert_string_equal(http_percent_decode(&arena, str_of(encoded)), name);
	assert_string_equal(http_percent_encode("", &arena), "");
	assert_string_equal(http_percent_decode(&arena, STR_LIT("a%00b%zz%4")), "a\377b%zz%4");
	arena_fini(&arena);
}

static void a_form_omits_absent_values(void **state)
{
	struct arena arena = {0};
	struct text_list form = text_list_of(&arena, "&");

	(void)state;
	http_form_add(&form, "a", "x y+*~&");
	http_form_add(&form, "b", NULL);
	http_form_add(&form, "c", "");
	assert_string_equal(form.text, "a=x+y%2B*%7E%26&c=");
	arena_fini(&arena);
}

static void header_values_are_matched_whole(void **state)
{
	(void)state;
	assert_true(http_accepts_gzip("deflate, GZIP;q=0.5"));
	assert_false(http_accepts_gzip("gzip; q=0"));
	assert_false(http_accepts_gzip(NULL));
	assert_true(http_type_is_json("Application/JSON; charset=utf-8"));
	assert_false(http_type_is_json("application/json-seq"));
	assert_false(http_type_is_json("text/plain; application/json"));
	assert_false(http_type_is_json(NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(percent_encoding_round_trips),
		cmocka_unit_test(a_form_omits_absent_values),
		cmocka_unit_test(header_values_are_matched_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
