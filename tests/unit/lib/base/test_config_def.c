/* If these fail: the broker, the client and Connect read or describe a config differently from
 * Apache's ConfigDef, or a password appears in a message. */
#include "unit/support.h"

#include "base/config_def.h"

static struct arena arena;
static struct err err;
static struct config_value value;

static int check_even(const struct config_def *def, const struct config_value *number,
		      UNUSED struct arena *scratch, struct err *error)
{
	if (number->i64 % 2 != 0)
		return config_def_reject(def, number->text, error, "Value must be even");
	return 0;
}

static const struct config_validator even_validator = {"even", check_even};

static const struct config_def flag = {"flag", CONFIG_TYPE_BOOLEAN, .default_text = "true"};
static const struct config_def small = {"small", CONFIG_TYPE_SHORT, .flags = CONFIG_REQUIRED};
static const struct config_def digit = {"digit", CONFIG_TYPE_INT, "1", .valid = CONFIG_RANGE(1, 9)};
static const struct config_def size = {"size", CONFIG_TYPE_INT, .valid = CONFIG_AT_LEAST(0)};
static const struct config_def large = {"large", CONFIG_TYPE_LONG, .valid = CONFIG_ANY};
static const struct config_def real = {"real", CONFIG_TYPE_DOUBLE, .valid = CONFIG_ANY};
static const struct config_def ratio = {"ratio", CONFIG_TYPE_DOUBLE,
					.valid = CONFIG_DOUBLE_RANGE(0, 0.5)};
static const struct config_def even = {
	"even", CONFIG_TYPE_INT, .valid = {.kind = CONFIG_VALID_CUSTOM, .custom = &even_validator}};
static const struct config_def secret = {"secret", CONFIG_TYPE_PASSWORD, .valid = CONFIG_NOT_EMPTY};
static const struct config_def any_case = {"any.case", CONFIG_TYPE_STRING,
					   .valid = CONFIG_ONE_OF_ANY_CASE("none|all")};
static const struct config_def mode = {"mode", CONFIG_TYPE_STRING,
				       .valid = CONFIG_ENUM("none|all")};
static const struct config_def list = {"list", CONFIG_TYPE_LIST, .default_text = ""};
static const struct config_def fields = {"fields", CONFIG_TYPE_LIST, .valid = CONFIG_NOT_EMPTY};
static const struct config_def policy = {
	"policy", CONFIG_TYPE_LIST,
	.valid = {.kind = CONFIG_VALID_ONE_OF, .choices = "compact|delete", .is_distinct = true}};

static const struct config_value *parse(const struct config_def *def, const char *text)
{
	if (config_def_parse(&value, def, str_of(text), &arena, &err) < 0)
		fail_msg("%s", err.text);
	return &value;
}

static void values_are_trimmed_and_typed(UNUSED void **state)
{
	assert_true(parse(&flag, " TRUE\r\n")->boolean);
	assert_false(parse(&flag, "False")->boolean);
	assert_true(parse(&small, "-32768")->i64 == INT16_MIN);
	assert_true(parse(&size, "+2147483647")->i64 == INT32_MAX);
	assert_true(parse(&large, "-9223372036854775808")->i64 == INT64_MIN);
	assert_int_equal(parse(&digit, "1")->i64, 1);
	assert_int_equal(parse(&digit, "09")->i64, 9);
	assert_int_equal(parse(&even, "4")->i64, 4);
	assert_true(parse(&ratio, "5e-1")->number == 0.5);
	assert_string_equal(parse(&secret, "\ta b ")->text, "a b");
	assert_int_equal(value.choice, -1);
}

static void only_an_enum_changes_the_spelling(UNUSED void **state)
{
	assert_string_equal(parse(&any_case, "All")->text, "All");
	assert_int_equal(value.choice, 1);
	assert_string_equal(parse(&mode, "NONE")->text, "none");
	assert_int_equal(value.choice, 0);
}

static void only_a_distinct_list_drops_items(UNUSED void **state)
{
	assert_int_equal(parse(&list, NULL)->list.count, 0);
	assert_int_equal(parse(&policy, " ")->list.count, 0);
	assert_string_equal(config_value_join(parse(&list, "a , a,,"), "|", &arena), "a|a||");
	assert_string_equal(
		config_value_join(parse(&policy, "delete, compact,delete"), "|", &arena),
		"delete|compact");
}

static void errors_have_apaches_messages(UNUSED void **state)
{
	static const struct {
		const struct config_def *def;
		const char *text, *message;
	} cases[] = {
		{&flag, " 1 ",
		 "Invalid value 1 for configuration flag: Expected value to be either true or "
		 "false"},
		{&small, "32768", "Not a number of type SHORT"},
		{&small, "-32769", "Not a number of type SHORT"},
		{&size, "2147483648", "Not a number of type INT"},
		{&size, "", "Not a number of type INT"},
		{&size, "0x10", "Not a number of type INT"},
		{&large, "9223372036854775808", "Not a number of type LONG"},
		{&large, "-", "Not a number of type LONG"},
		{&digit, "0", "Value must be at least 1"},
		{&digit, "10", "Value must be no more than 9"},
		{&real, "1x", "Not a number of type DOUBLE"},
		{&ratio, "nan", "Not a number of type DOUBLE"},
		{&ratio, "-0.1", "Value must be at least 0"},
		{&ratio, "0.6", "Value must be no more than 0.5"},
		{&even, "3", "Invalid value 3 for configuration even: Value must be even"},
		{&even, "x", "Not a number of type INT"},
		{&secret, " ", "[hidden] for configuration secret: String must be non-empty"},
		{&any_case, "non", "String must be one of (case insensitive): none, all"},
		{&mode, "none|all", "String must be one of: none, all"},
		{&policy, "delete,Compact",
		 "Invalid value Compact for configuration policy: String must be one of: compact, "
		 "delete"},
		{&policy, "delete,", "Configuration 'policy' values must not be empty."},
		{&fields, "a,,b", "Configuration 'fields' values must not be empty."},
		{&fields, "", "Configuration 'fields' must not be empty."},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_int_equal(
			config_def_parse(&value, cases[i].def, str_of(cases[i].text), &arena, &err),
			E_INVALID);
		if (!strstr(err.text, cases[i].message))
			fail_msg("%s", err.text);
	}
	assert_int_equal(
		config_def_parse_quoting(&value, &digit, STR_LIT("0"), "zero", &arena, &err),
		E_INVALID);
	assert_non_null(strstr(err.text, "Invalid value zero for"));
}

static void the_type_can_be_checked_alone(UNUSED void **state)
{
	assert_int_equal(config_def_parse_type(&value, &digit, STR_LIT("10"), &arena, &err), 0);
	assert_int_equal(config_def_parse_type(&value, &even, STR_LIT("3"), &arena, &err), 0);
	assert_int_equal(config_def_parse_type(&value, &digit, STR_LIT("x"), &arena, NULL),
			 E_INVALID);
}

static void values_are_printed_as_java_does(UNUSED void **state)
{
	static const struct {
		const struct config_def *def;
		const char *text, *normal;
	} cases[] = {
		{&flag, "TRUE", "true"},
		{&digit, "+010", "10"},
		{&digit, " x", " x"},
		{&policy, "b, a, b", "b,a"},
		{&real, "0", "0.0"},
		{&real, ".10", "0.1"},
		{&real, "0.001", "0.001"},
		{&real, "0.0001", "1.0E-4"},
		{&real, "9999999", "9999999.0"},
		{&real, "12500000", "1.25E7"},
		{&real, "-inf", "-Infinity"},
		{&real, "1.7976931348623157e308", "1.7976931348623157E308"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(
			config_def_normalize(cases[i].def, str_of(cases[i].text), &arena).data,
			cases[i].normal);
	assert_true(str_is_null(config_def_normalize(&list, STR_NULL, &arena)));
}

static void definitions_describe_themselves(UNUSED void **state)
{
	static const struct {
		const struct config_def *def;
		const char *summary;
	} cases[] = {
		{&small, "Type: short; required."},
		{&list, "Type: list; default: empty."},
		{&digit, "Type: int; default: 1; valid: [1,...,9]."},
		{&size, "Type: int; default: null; valid: [0,...]."},
		{&ratio, "Type: double; default: null; valid: [0,...,0.5]."},
		{&even, "Type: int; default: null; valid: even."},
		{&any_case, "Type: string; default: null; valid: (case insensitive) [none, all]."},
		{&policy, "Type: list; default: null; valid: [compact, delete]."},
		{&secret, "Type: password; default: null; valid: non-empty string."},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		assert_string_equal(config_def_summary(cases[i].def, &arena), cases[i].summary);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(values_are_trimmed_and_typed),
		cmocka_unit_test(only_an_enum_changes_the_spelling),
		cmocka_unit_test(only_a_distinct_list_drops_items),
		cmocka_unit_test(errors_have_apaches_messages),
		cmocka_unit_test(the_type_can_be_checked_alone),
		cmocka_unit_test(values_are_printed_as_java_does),
		cmocka_unit_test(definitions_describe_themselves),
	};

	arena_init(&arena);

	int failure_count = cmocka_run_group_tests(tests, NULL, NULL);

	arena_fini(&arena);
	return failure_count;
}
