/* A pattern's scope never has a prefix that can also match a name outside of it. */
#include "unit/support.h"

#include "base/check.h"
#include "pattern/prefix.h"

static void covers_only_prefixes_of_matching_names(void **state UNUSED)
{
	static const struct {
		const char *pattern, *prefix;
		bool covers;
	} cases[] = {
		{"shop\\..*", "shop.", true},
		{"shop\\..*", "shop.eu", true},
		{"shop\\..*", "shop", false},
		{"shop.*", "shop", true},
		{"^shop.*$", "shop", true},
		{"orders, shop.*", "shop-", true},
		{"(pay|shop)\\..*", "shop.", true},
		{"(pay.*|shop.*)", "shop", true},
		{"team-\\d+\\..*", "team-12.", true},
		{".*", "", true},
		{"shop.*", "", false},
		{"shop\\..+", "shop.eu", true},
		{"shop\\..+", "shop.", false},
		/* Each of these matches the prefix itself. */
		{"shop", "shop", false},
		{"shop,pay.*", "shop", false},
		{"shop\\.*", "shop.", false},
		{"shop\\.[a-z]*", "shop.", false},
		{"shop.*s", "shops", false},
		{"(?!shop\\.secret).*", "shop.", false},
		{"(?!shop\\.secret).*", "shop.eu", true},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct filter *filter = filter_new(cases[i].pattern, nullptr);

		if (filter_covers_prefix(filter, str_of(cases[i].prefix)) != cases[i].covers)
			fail_msg("'%s' and the prefix '%s'", cases[i].pattern, cases[i].prefix);
		filter_free(filter);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(covers_only_prefixes_of_matching_names),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
