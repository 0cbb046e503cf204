/* If these fail: a value that consumers refuse is written, a valid one is refused, or a schema
 * makes validation run forever. */
#include "unit/support.h"

#include "schema/json_validate.h"

#include <string.h>

static struct err err;

/* The texts of this file have ' for ". */
static const char *quoted(struct arena *arena, const char *text)
{
	char *copy = arena_strdup(arena, text);

	for (char *at = strchr(copy, '\''); at; at = strchr(at, '\''))
		*at = '"';
	return copy;
}

static int validate(const char *schema, const char *value)
{
	static const char money[] = "{'$ref':'#/$defs/M','$defs':{'M':{'minimum':0}}}";
	struct json_schema *s = json_schema_new();
	struct arena arena;
	int rc;

	arena_init(&arena);
	err = (struct err){0};
	assert_int_equal(json_schema_add(s, "money.json", quoted(&arena, money), &err), 0);
	assert_int_equal(json_schema_add(s, NULL, quoted(&arena, schema), &err), 0);
	rc = json_validate(s, str_of(quoted(&arena, value)), &err);
	json_schema_free(s);
	arena_fini(&arena);
	return rc;
}

static void each_keyword_accepts_and_refuses(UNUSED void **state)
{
	static const struct {
		const char *schema, *valid, *invalid;
	} cases[] = {
		{"{'type':['integer','null']}", "1.0", "1.5"},
		{"{'enum':[1,'a']}", "1.0", "true"},
		{"{'const':null}", "null", "0"},
		{"{'maximum':2}", "'not a number'", "3"},
		{"{'exclusiveMaximum':2}", "1.9", "2"},
		{"{'minimum':2,'exclusiveMinimum':true}", "3", "2"},
		{"{'multipleOf':0.01}", "19.99", "19.995"},
		{"{'multipleOf':2}", "1234567890123456790", "1234567890123456789"},
		{"{'enum':[1234567890123456789]}", "1234567890123456789.0", "1234567890123456790"},
		{"{'const':{'a':[1e2]}}", "{'a':[100]}", "{'a':['100']}"},
		{"{'maximum':9223372036854775807}", "9223372036854775807", "9223372036854775808"},
		{"{'type':'integer'}", "1e400", "9007199254740993.5"},
		{"{'uniqueItems':true}", "[1234567890123456789,1234567890123456790]", "[0,-0.0]"},
		{"{'uniqueItems':true}", "['\\ud800','\\ud801']", "['a','\\u0061']"},
		{"{'pattern':'^a.+b$'}", "'a\\ud800b'", "'\\ud800'"},
		{"{'required':['a\\u0000b']}", "{'a\\u0000b':1}", "{'a':1}"},
		{"{'required':['a','b']}", "{'b':1,'a':1}", "{'a':1,'a':1}"},
		{"{'required':['a'],'additionalProperties':false}", "0", "{'a':1}"},
		{"{'type':'null','type':'string'}", "'a'", "null"},
		{"{'minLength':2}", "'ab'", "'😀'"},
		{"{'contains':true,'minContains':2}", "[1,2]", "[1]"},
		{"{'not':{'not':true}}", "0", "{"},
		{"{'maxLength':2}", "'žť'", "'abc'"},
		{"{'pattern':'b+$'}", "'abb'", "'ba'"},
		{"{'items':[{'type':'string'}],'additionalItems':false}", "['a']", "['a',1]"},
		{"{'prefixItems':[true],'items':{'type':'string'}}", "[1,'a']", "[1,2]"},
		{"{'minItems':1}", "[0]", "[]"},
		{"{'uniqueItems':true}", "[[1],[2]]", "[[1],0,[1]]"},
		{"{'uniqueItems':true}", "[1,'1']", "[{'a':1,'b':2},{'b':2,'a':1.0}]"},
		{"{'contains':{'const':1}}", "[0,1]", "[0]"},
		{"{'required':['a']}", "{'a':null}", "{'b':1}"},
		{"{'patternProperties':{'^x':true},'additionalProperties':false}", "{'xa':1}",
		 "{'a':1}"},
		{"{'propertyNames':{'maxLength':1}}", "{'a':1}", "{'ab':1}"},
		{"{'dependencies':{'a':['b']}}", "{'b':1}", "{'a':1}"},
		{"{'dependentRequired':{'a':['b',1]},'required':['b','b']}", "{'a':1,'b':1}", "{}"},
		{"{'dependentRequired':{'a':['b']},'additionalProperties':false}", "{}", "{'b':1}"},
		{"{'required':['a','b'],'properties':{'a':{'$ref':'#'}}}", "{'a':1,'b':1}",
		 "{'a':{'a':1,'b':1},'a':1}"},
		{"{'dependentSchemas':{'a':{'maxProperties':1}}}", "{'a':1}", "{'a':1,'b':1}"},
		{"{'allOf':[{'minimum':1},{'maximum':2}]}", "2", "3"},
		{"{'anyOf':[{'type':'null'},{'minimum':1}]}", "null", "0"},
		{"{'oneOf':[{'minimum':1},{'maximum':2}]}", "3", "2"},
		{"{'not':{'type':'null'}}", "0", "null"},
		{"{'if':{'minimum':5},'then':{'const':7},'else':true}", "4", "6"},
		{"{'allOf':[{'properties':{'a':true}}],'unevaluatedProperties':false}", "{'a':1}",
		 "{'a':1,'b':1}"},
		{"{'anyOf':[true,{'properties':{'a':true,'b':{'const':1}}}],"
		 "'unevaluatedProperties':false}",
		 "{'a':1,'b':1}", "{'a':1,'b':2}"},
		{"{'if':{'properties':{'a':true},'required':['b']},'properties':{'b':true},"
		 "'unevaluatedProperties':false}",
		 "{'a':1,'b':1}", "{'a':1}"},
		{"{'properties':{'a':{'properties':{'b':true}}},'unevaluatedProperties':false}",
		 "{'a':{'c':1}}", "{'a':{'a':1,'b':1},'b':1}"},
		{"{'allOf':[{'unevaluatedProperties':{'const':1}}],'unevaluatedProperties':false}",
		 "{'a':1}", "{'a':2}"},
		{"{'properties':{'a':true},'allOf':[{'unevaluatedProperties':false}]}", "{}",
		 "{'a':1}"},
		{"{'$ref':'#/$defs/t','$defs':{'t':{'prefixItems':[true]}},'contains':{'const':7},"
		 "'unevaluatedItems':false}",
		 "[1,7]", "[1,7,2]"},
		{"{'allOf':[{'items':true}],'unevaluatedItems':false,'maxItems':1}", "[1]",
		 "[1,2]"},
		{"{'$schema':'http://json-schema.org/draft-07/schema#','maxProperties':1,"
		 "'unevaluatedProperties':false}",
		 "{'a':1}", "{'a':1,'b':1}"},
		{"{'items':{'$ref':'#'},'type':'array'}", "[[[]]]", "[[1]]"},
		{"{'$ref':'money.json','maximum':1}", "0", "2"},
		{"{'$schema':'http://json-schema.org/draft-07/schema#','$ref':'money.json',"
		 "'maximum':1}",
		 "2", "-1"},
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		if (validate(cases[i].schema, cases[i].valid) != 0 ||
		    validate(cases[i].schema, cases[i].invalid) != E_MALFORMED)
			fail_msg("%s: %s", cases[i].schema, err_message(&err));
}

static void the_message_names_the_place_and_the_keyword(UNUSED void **state)
{
	assert_int_equal(validate("{'properties':{'a':{'items':{'minimum':0.1}}}}", "{'a':[1,0]}"),
			 E_MALFORMED);
	assert_string_equal(err_message(&err), "a: item 1: does not satisfy \"minimum\": 0.1");
}

static void a_cycle_of_references_ends(UNUSED void **state)
{
	assert_int_equal(validate("{'anyOf':[{'$ref':'#'},{'$ref':'#'}]}", "1"), E_TOO_LARGE);
}

static void a_large_set_is_valid(UNUSED void **state)
{
	struct out set;

	out_init(&set, SIZE_MAX / 2);
	out_text(&set, "[null");
	for (int i = 0; i < 5000; i++)
		out_printf(&set, ",%d", i);
	out_bytes(&set, "]", sizeof("]"));
	assert_int_equal(validate("{'uniqueItems':true}", (const char *)set.data), 0);
	out_fini(&set);
}

static void each_of_many_required_properties_counts(UNUSED void **state)
{
	struct arena arena;
	const char *names = "'0'", *members = "'0':0";

	arena_init(&arena);
	for (int i = 1; i < 70; i++) {
		names = arena_printf(&arena, "%s,'%d'", names, i);
		members = arena_printf(&arena, "%s,'%d':0", members, i);
	}

	const char *schema = arena_printf(&arena, "{'required':[%s,'last']}", names);

	assert_int_equal(validate(schema, arena_printf(&arena, "{%s,'last':0}", members)), 0);
	assert_int_equal(validate(schema, arena_printf(&arena, "{%s}", members)), E_MALFORMED);
	assert_string_equal(err_message(&err), "the property 'last' is required");
	arena_fini(&arena);
}

/* Neither text matches, and each such text would take the time of PCRE2's limit. */
static void a_pattern_that_reaches_its_limit_ends_the_validation(UNUSED void **state)
{
	assert_int_equal(validate("{'pattern':'^(a+)+$'}", "'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!'"),
			 E_TOO_LARGE);
	assert_int_equal(validate("{'patternProperties':{'^(a+)+$':true}}",
				  "{'aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa!':1}"),
			 E_TOO_LARGE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_keyword_accepts_and_refuses),
		cmocka_unit_test(the_message_names_the_place_and_the_keyword),
		cmocka_unit_test(a_cycle_of_references_ends),
		cmocka_unit_test(a_large_set_is_valid),
		cmocka_unit_test(each_of_many_required_properties_counts),
		cmocka_unit_test(a_pattern_that_reaches_its_limit_ends_the_validation),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
