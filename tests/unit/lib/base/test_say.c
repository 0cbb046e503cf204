/* Broken here: a name forges or corrupts a log line, or a repeated message floods the log. */
#include "base/say.h"

#include "base/buf.h"
#include "base/say_hidden.h"
#include "base/utf8.h"
#include "base/warning.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#define SAY_PLACE "test"

static FILE *captured;
static int saved_stderr;
static char logged[1 << 20];

static void capture_start(struct say_options options)
{
	captured = tmpfile();
	assert_non_null(captured);
	saved_stderr = dup(STDERR_FILENO);
	assert_int_equal(dup2(fileno(captured), STDERR_FILENO), STDERR_FILENO);
	say_setup(&options);
}

static const char *capture_stop(void)
{
	ssize_t len;

	say_tick(INT64_MAX);
	len = pread(STDERR_FILENO, logged, sizeof(logged) - 1, 0);
	assert_int_equal(dup2(saved_stderr, STDERR_FILENO), STDERR_FILENO);
	close(saved_stderr);
	assert_int_equal(fclose(captured), 0);
	assert_true(len >= 0);
	logged[len] = '\0';
	return logged;
}

static size_t count_of(const char *text, const char *part)
{
	size_t count = 0;

	for (text = strstr(text, part); text; text = strstr(text + 1, part))
		count++;
	return count;
}

/* The sum of what the reports say. */
static size_t suppressed_count(const char *text)
{
	static const char word[] = "suppressed ";
	size_t count = 0;

	for (text = strstr(text, word); text; text = strstr(text + 1, word))
		count += strtoul(text + strlen(word), NULL, 10);
	return count;
}

/* LF, ESC, DEL, CSI, a line separator, an invalid byte; then text that stays. */
static const char hostile[] = "a\n\x1b\x7f\xc2\x9b\xe2\x80\xa8\xff\"\\\xc3\xa9";

static void test_a_name_stays_text(void **state UNUSED)
{
	capture_start((struct say_options){.level = SAY_INFO});
	say_info("group %s", hostile);
	assert_string_equal(strstr(capture_stop(), "group"),
			    "group a\\n\\x1b\\x7f\\xc2\\x9b\\xe2\\x80\\xa8\\xff\"\\\xc3\xa9\n");
}

static void test_a_name_stays_a_json_string(void **state UNUSED)
{
	capture_start((struct say_options){.level = SAY_INFO, .json = true});
	say_info("group %s", hostile);
	assert_string_equal(
		strstr(capture_stop(), "group"),
		"group a\\u000a\\u001b\\u007f\\u009b\\u2028\\ufffd\\\"\\\\\xc3\xa9\"}\n");
}

static void test_a_truncated_line_is_well_formed(void **state UNUSED)
{
	static const char *const characters[] = {"\xe2\x80\xa8", "\xe2\x82\xac"};
	char name[3 * 2000 + 1] = "";

	for (size_t i = 0; i < 4; i++) {
		for (size_t pos = 0; pos + 3 < sizeof(name); pos += 3)
			memcpy(name + pos, characters[i / 2], 3);
		capture_start((struct say_options){.level = SAY_INFO, .json = i % 2});
		say_info("%s", name);
		assert_true(utf8_is_valid(str_of(capture_stop())));
		assert_int_equal(count_of(logged, "\n"), 1);
		assert_int_equal(count_of(logged, "\"}\n"), i % 2);
	}
}

static void test_repeats_are_counted_instead_of_printed(void **state UNUSED)
{
	size_t printed;

	capture_start((struct say_options){.level = SAY_INFO});
	for (int i = 0; i < 2000; i++) {
		if (i >= 100)
			say_info("retrying");
		say_info("opened partition %d", i);
	}
	printed = count_of(capture_stop(), "test retrying");
	assert_in_range(printed, SAY_REPEATS_MAX, 500);
	assert_int_equal(printed + suppressed_count(logged), 1900);
	assert_int_equal(count_of(logged, "opened partition"), 2000);
}

static void test_similar_warnings_are_limited(void **state UNUSED)
{
	size_t printed;

	capture_start((struct say_options){.level = SAY_INFO});
	for (int i = 0; i < 20000; i++)
		say_warn("attempt %d failed", i);
	say_warn("something else");
	printed = count_of(capture_stop(), "test attempt");
	assert_in_range(printed, SAY_SIMILAR_MAX, 10000);
	assert_int_equal(printed + suppressed_count(logged), 20000);
	assert_int_equal(count_of(logged, "something else"), 1);
}

static void test_each_kind_of_event_has_its_own_limit(void **state UNUSED)
{
	size_t printed;

	capture_start((struct say_options){.level = SAY_INFO});
	for (int i = 0; i < 5000; i++)
		say_event("leader change", "partition %d", i);
	say_event("deletion", "topic deleted");
	printed = count_of(capture_stop(), "test partition");
	assert_in_range(printed, SAY_EVENTS_MAX, 1000);
	assert_int_equal(printed + suppressed_count(logged), 5000);
	assert_int_equal(count_of(logged, "topic deleted"), 1);
}

static void test_commands_print_every_message(void **state UNUSED)
{
	capture_start((struct say_options){.level = SAY_WARN, .plain = true});
	for (int i = 0; i < 100; i++)
		say_warn("skipped a record");
	assert_int_equal(count_of(capture_stop(), "kavka: warning: skipped a record\n"), 100);
}

static void sink_print(void *ctx, bool is_notice, const char *text)
{
	fprintf(stderr, "%s<%s>\n", is_notice ? "notice" : (const char *)ctx, text);
}

static void test_a_warning_is_repeated_unless_it_asks_not_to_be(void **state UNUSED)
{
	char name[] = "sink";

	capture_start((struct say_options){.level = SAY_WARN, .plain = true});
	warning_redirect((struct warning_sink){sink_print, name});
	for (int i = 0; i < 4; i++) {
		if (i == 3)
			warning_forget();
		warning(WARN_EVENT, "e");
		warning(WARN_CONSEQUENCE | WARN_ONCE, "c%d", i);
		warning(WARN_UNCHECKED | WARN_DISTINCT, "u%d", i / 2);
	}
	notice("n");
	assert_string_equal(capture_stop(), "sink<e>\nsink<c0>\nsink<u0>\n"
					    "sink<e>\n"
					    "sink<e>\nsink<u1>\n"
					    "sink<e>\nsink<c3>\nsink<u1>\nnotice<n>\n");
	/* A server logs it, whatever the sink. */
	capture_start((struct say_options){.level = SAY_INFO});
	warning(WARN_EVENT, "e");
	assert_non_null(strstr(capture_stop(), " WARN " SAY_PLACE " e\n"));
	capture_start((struct say_options){.level = SAY_INFO});
	notice("n");
	assert_non_null(strstr(capture_stop(), " INFO " SAY_PLACE " n\n"));
	warning_redirect((struct warning_sink){0});
}

static void test_hidden_values_are_redacted_also_in_part(void **state UNUSED)
{
	char small[16] = "alfa alfa alfa";

	say_hide("open://alfa:1, bravo\n", "open://${file:a:b}");
	say_hide(" a:b c\n", "");
	say_hide("0123456789abcdefghijklmnop", "");
	capture_start((struct say_options){.level = SAY_INFO, .plain = true});
	say_info("%s", "'open://alfa:1, bravo' open BRAVO 1 'a:b c' 0123 0123456789abcdefg...");
	say_info("bravo %s", "alfa");
	assert_string_equal(capture_stop(),
			    "kavka: '[hidden]' open [hidden] 1 '[hidden]' 0123 [hidden]...\n"
			    "kavka: bravo [hidden]\n");
	say_redact(small, sizeof(small), "");
	assert_string_equal(small, "[hidden]");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_name_stays_text),
		cmocka_unit_test(test_a_name_stays_a_json_string),
		cmocka_unit_test(test_a_truncated_line_is_well_formed),
		cmocka_unit_test(test_repeats_are_counted_instead_of_printed),
		cmocka_unit_test(test_similar_warnings_are_limited),
		cmocka_unit_test(test_each_kind_of_event_has_its_own_limit),
		cmocka_unit_test(test_commands_print_every_message),
		cmocka_unit_test(test_a_warning_is_repeated_unless_it_asks_not_to_be),
		cmocka_unit_test(test_hidden_values_are_redacted_also_in_part),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
