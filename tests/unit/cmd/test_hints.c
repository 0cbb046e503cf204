/* If these fail: a refused command line gets no suggestion, a wrong one, or a dangerous one. */
#include "unit/support.h"

#include "cmd/cli/help/hint.h"
#include "cmd/cli/secret.h"

#define main kavka_main
int kavka_main(int argc, char **argv);
#include "cmd/main.c" /* NOLINT(bugprone-suspicious-include): for the table of commands */
#undef main

/* Returns whether the suggestion would be run. */
static bool expect(const char *typed, const char *suggested)
{
	char *argv[32], *rest = NULL;
	struct arena a;
	int argc = 0;

	commands = table;
	arena_init(&a);
	for (char *word = strtok_r(arena_strdup(&a, typed), " ", &rest); word;
	     word = strtok_r(NULL, " ", &rest))
		argv[argc++] = word;

	struct hint hint = hint_find(&a, argc, argv);

	assert_string_equal(hint.line ? hint.line + strlen("kavka ") : "", suggested);
	arena_fini(&a);
	return hint.exact_argv != NULL;
}

static void test_other_tools_lines_are_translated(void **state UNUSED)
{
	expect("topic consume t --num 5", "consumer t -n 5 --from-beginning");
	expect("topic alter-config t --set a.b=1 -d c", "configs alter t a.b=1 --delete-config c");
	expect("security user list", "users list");
	expect("reset offset g --topic t --oldest", "groups reset g --topic t --to earliest");
	expect("produce t -k k -v v", "producer t -k k --value v");
	expect("topic create t --compact", "topics create t --config cleanup.policy=compact");
	expect("config use-cluster work", "profile use work");
	expect("-C -t t -J -e", "consumer -t t --json -e --from-beginning");
	expect("-C -t t -o -5", "consumer -t t -o -5");
	expect("-Q -t t:0:-1", "offsets --topic-partitions t:0 --time -1");
	expect("get topic t -o yaml", "export t");
	expect("describe group/g", "groups describe g");
	expect("logs t -f", "consumer t --follow --tail 10");
	expect("tail t -g g -f", "consumer t -g g");
	expect("tail t -o 5", "consumer t --offset 5");
	expect("topic add-partitions t --num 2", "topics describe t");
	expect("group seek g --topics a,b --to end", "groups reset g --topic a --topic b --to end");
	expect("group seek g --topics a:0,1 --to end", "groups reset g --topic a:0,1 --to end");
}

static void test_typos_are_corrected(void **state UNUSED)
{
	expect("tpoics craete t --partiitons 3", "topics create t --partitions 3");
	expect("tpic ls", "topics list");
	expect("xyzzy", "");
}

static void test_the_cluster_stays_the_same(void **state UNUSED)
{
	expect("-L -b h:1", "cluster describe -b h:1");
	expect("topic list -X brokers=h:1", "topics list -b h:1");
	expect("--context=prod get topics", "topics list --profile prod");
	expect("groups -bh:1 reset g", "groups reset g --to earliest -b h:1");
}

static void test_no_more_is_destroyed_than_was_asked_for(void **state UNUSED)
{
	expect("delete records t", "topics purge t");
	expect("delete records t --offset 1=5", "topics purge t:1 --before 5");
	expect("topic trim-prefix t -o 120 -p 1", "topics purge t:1 --before 120");
	expect("topic trim-prefix t -o 120 -p 1,2", "topics purge t --dry-run");
	expect("topic trim t", "topics purge t --dry-run");
	expect("delete t", "topics delete t --dry-run");
	expect("delete gizmo t", "");
	expect("topics select t", "topics describe t");
	expect("topics delete t --partition 0", "topics delete t --dry-run");
	expect("groups reset g --execute", "groups reset g --to earliest");
	expect("groups reset g --topic t --execute", "groups reset g --topic t --to earliest");
	expect("groups reset g t --to end", "groups reset g --topic t --to end");
	expect("groups delete g -t t", "groups delete-offsets g --topic t");
	expect("groups reset g --newest --execute=false", "");
	expect("reset offset g -t a -t b -p 0 --oldest",
	       "groups reset g -t a -t b -p 0 --to earliest");
	expect("reset offset g -p 0 --oldest -e", "groups reset g --to earliest");
	expect("delete message t", "topics purge t --dry-run");
	expect("topics purge t -f file", "topics purge t --dry-run");
	expect("topics remote t", "topics delete t --dry-run");
	expect("topics delete t --force=0", "");
	expect("delete messages t --offset 2", "topics purge t --before 2 --dry-run");
	expect("delete records t 2", "topics purge t --before 2 --dry-run");
	expect("topics alter t --retention 7", "topics alter t -p 6 --dry-run");
	expect("-P -t t -K: -Z", "producer -t t -K: --null-marker ''");
	expect("topic produce t -Z", "producer t --null-marker ''");
}

static void test_an_example_that_drops_options_changes_nothing(void **state UNUSED)
{
	expect("acls add t --deny-principal User:u --bogus",
	       "acls add t --allow-principal User:alice --operation Read --dry-run");
	expect("users alter u --bogus", "users alter u --password-file - --dry-run");
	expect("tokens create --dry-run", "tokens create -h");
	expect("topics create -t t --bogus", "topics create t -p 3 --dry-run");
	expect("producer t --bogus --dry-run", "producer t --dry-run");
	expect("groups reset g -t t --bogus", "groups reset g --to earliest -t t");
}

#define HIDDEN "\"${SECRET_1:?}\""

static void expect_secret(const char *typed, const char *suggested)
{
	expect(typed, suggested);
	assert_int_equal(secret_in_line(typed), strstr(suggested, HIDDEN) != NULL);
}

static void test_suggestions_and_histories_hide_the_same_secrets(void **state UNUSED)
{
	static const char *const prompted[] = {"acl user create u -p hunter2",
					       "acl user create u -phunter2",
					       "create user u hunter2"};

	for (size_t i = 0; i < ARRAY_LEN(prompted); i++) {
		expect(prompted[i], "users create u");
		assert_true(secret_in_line(prompted[i]));
	}
	expect_secret("get topics -X sasl.password=hunter2",
		      "topics list --command-property sasl.password=" HIDDEN);
	expect_secret("get topics -X un.known=x",
		      "topics list --command-property un.known=" HIDDEN);
	expect_secret("ctx set p bearer.auth.token=x", "profile set p bearer.auth.token=" HIDDEN);
	expect_secret("read t --registry http://u:eA==@h", "consumer t --registry " HIDDEN);
	expect_secret("read t --registry=u:x@h", "consumer t --registry " HIDDEN);
	expect_secret("tokens renew eA== --silent", "tokens renew " HIDDEN " --quiet");
	expect_secret("read t --registry http://h", "consumer t --registry http://h");
	expect_secret("get topics -X client.id=a", "topics list --command-property client.id=a");
	expect_secret("create user u", "users create u");
	expect("read secrets -p 0", "consumer secrets -p 0");
	expect("users passwd u --password-file f", "users alter u --password-file f");
}

static void test_histories_keep_common_words(void **state UNUSED)
{
	assert_false(secret_in_line("{\"max_tokens\": 5}"));
	assert_false(secret_in_line("\\topic device-tokens"));
	assert_false(secret_in_line("\\tokens describe"));
	assert_false(secret_in_line("\\key compass"));
	assert_true(secret_in_line("\\headers token=x"));
	assert_true(secret_in_line("\\tokens expire x"));
}

static void test_only_exact_synonyms_of_reads_are_run(void **state UNUSED)
{
	assert_true(expect("tail t -n5 -f -b h:1", "consumer t --tail 5 --follow -b h:1"));
	assert_true(expect("lag g", "groups describe g"));
	assert_true(expect("topics list -o json", "topics list --json"));
	assert_true(expect("topics -o json", "topics --json"));
	assert_false(expect("tail t -g g", "consumer t -g g"));
	assert_false(expect("tail t -G g", "consumer t -G g --tail 10"));
	assert_false(expect("tail t --exec true", "consumer t --exec true --tail 10"));
	assert_true(expect("consumer -C t -r r:8081", "consumer t --registry r:8081"));
	assert_true(expect("consumer t -s value=avro -r http://r",
			   "consumer t --value-format avro --registry http://r"));
	assert_false(expect("consumer t -G g --oldest", "consumer t -G g --from-beginning"));
	assert_false(expect("consumer t --oldest --command-property group.id=g",
			    "consumer t --from-beginning --command-property group.id=g"));
	assert_false(expect("consumer --oldest=0", "consumer --from-beginning 0"));
	assert_true(expect("consumer t --from-offset=5", "consumer t --offset 5"));
	assert_false(expect("consumer t --num 0", "consumer t -n 0"));
	assert_true(expect("lag g -t t", "groups describe g -t t"));
	assert_false(expect("topics lsit -o json", "topics list --json"));
	assert_false(expect("cg delete g", "groups delete g"));
	assert_false(expect("ctx use p", "profile use p"));
	assert_false(expect("topics delete t --dry-run -J", "topics delete t --dry-run --json"));
}

static void test_repeated_filters_are_joined(void **state UNUSED)
{
	assert_false(expect("consumer t --jq .a>1 -e --jq .b<2",
			    "consumer t --jq '(.a>1) and (.b<2)' -e"));
	expect("consumer t --jq .a>1 --jq .b", "consumer t --jq 'select(.a>1) | .b'");
	expect("topics count t --jq .a --jq .b", "topics count t --jq '(.a) and (.b)'");
	expect("consumer t --grep a --grep b --grep c", "consumer t --grep 'a|b|c'");
	expect("consumer t --grep (?i)a --grep b", "consumer t --grep '(?:(?i)a)|b'");
}

static void test_an_operand_that_is_a_file_is_sent(void **state UNUSED)
{
	expect("producer t /dev/null -k k", "producer t --file /dev/null -k k");
	expect("producer t /dev", "producer t --value /dev");
}

static void test_values_are_quoted_and_not_rewritten(void **state UNUSED)
{
	expect("send t a;b --key -J", "producer t --value 'a;b' --key -J");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_other_tools_lines_are_translated),
		cmocka_unit_test(test_typos_are_corrected),
		cmocka_unit_test(test_the_cluster_stays_the_same),
		cmocka_unit_test(test_no_more_is_destroyed_than_was_asked_for),
		cmocka_unit_test(test_an_example_that_drops_options_changes_nothing),
		cmocka_unit_test(test_suggestions_and_histories_hide_the_same_secrets),
		cmocka_unit_test(test_histories_keep_common_words),
		cmocka_unit_test(test_only_exact_synonyms_of_reads_are_run),
		cmocka_unit_test(test_repeated_filters_are_joined),
		cmocka_unit_test(test_an_operand_that_is_a_file_is_sent),
		cmocka_unit_test(test_values_are_quoted_and_not_rewritten),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
