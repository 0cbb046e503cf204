/* If these fail: a request reaches another route than its own, or with another name. */
#include "unit/support.h"

#include "http/route.h"

static const struct row {
	struct http_route route;
	bool is_hidden;
} rows[] = {
	{{"GET", "/"}, false},
	{{"GET", "/a/{name}"}, false},
	{{"PUT", "/a/{name}"}, false},
	{{"DELETE", "/a/{name}"}, true},
	{{"POST", "/a/{name}/tasks/{task}"}, false},
};

static struct arena arena;

static bool row_is_visible(const void *row, void *ctx UNUSED)
{
	return !((const struct row *)row)->is_hidden;
}

static struct http_match find(const char *method, const char *path)
{
	return http_route_find(&(struct http_routes){HTTP_ROWS(rows), .applies = row_is_visible},
			       method, path, &arena);
}

static void method_and_path_select_a_row(void **state UNUSED)
{
	assert_ptr_equal(find("GET", "/").row, &rows[0]);
	assert_ptr_equal(find("HEAD", "/a/b").row, &rows[1]);
	assert_ptr_equal(find("PUT", "/a/b/").row, &rows[2]);
	assert_null(find("PUT", "/a/b").allowed_methods);
}

static void an_unknown_path_has_no_methods(void **state UNUSED)
{
	static const char *const paths[] = {"", "/a", "/a/", "/a//", "/ab/c", "/a/b/c", "/a/b//"};

	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		assert_null(find("GET", paths[i]).row);
		assert_null(find("GET", paths[i]).allowed_methods);
	}
}

static void a_hidden_row_is_neither_found_nor_listed(void **state UNUSED)
{
	struct http_match match = find("DELETE", "/a/b");

	assert_null(match.row);
	assert_string_equal(match.allowed_methods, "GET, HEAD, PUT");
}

static void an_encoded_slash_stays_in_its_segment(void **state UNUSED)
{
	static const char path[] = "/a/x%2Fy/tasks/7/";
	const struct http_route *route = find("POST", path).row;

	assert_ptr_equal(route, &rows[4]);
	assert_true(str_is(http_route_parameter(route, path, "name"), "x%2Fy"));
	assert_true(str_is(http_route_parameter(route, path, "task"), "7"));
	assert_true(str_is_null(http_route_parameter(route, path, "nam")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(method_and_path_select_a_row),
		cmocka_unit_test(an_unknown_path_has_no_methods),
		cmocka_unit_test(a_hidden_row_is_neither_found_nor_listed),
		cmocka_unit_test(an_encoded_slash_stays_in_its_segment),
	};
	int failed = cmocka_run_group_tests(tests, NULL, NULL);

	arena_fini(&arena);
	return failed;
}
