/* If this fails, a row of hints.def has no line in tests/cli/hints.txt, so no test runs it. */
#include "unit/support.h"

#include "cmd/cli/help/hint.c" /* NOLINT(bugprone-suspicious-include): for its rows */

#define main kavka_main
int kavka_main(int argc, char **argv);
#include "cmd/main.c" /* NOLINT(bugprone-suspicious-include): for the table of commands */
#undef main

#include "base/text_file.h"

/* Returns whether the rewritten line parses. */
static bool mark_rows(struct arena *a, const char *text, bool *is_used)
{
	struct line l = {.arena = a, .words = words_split(a, text, " ")};

	line_normalize(&l);
	for (size_t i = 0; i < ARRAY_LEN(rules); i++) {
		l.is_rewritten = false;
		line_apply(&l, &rules[i]);
		is_used[i] |= l.is_rewritten;
	}
	return l.command && line_parses(&l);
}

static void test_each_row_has_a_line(void **state UNUSED)
{
	bool is_used[ARRAY_LEN(rules)] = {0};
	const char *problems = "";
	struct arena a;
	char *text;
	size_t len;

	commands = table;
	if (!command_find("registry"))
		skip(); /* a build without the extras */
	arena_init(&a);
	assert_int_equal(text_file_read(TESTS_DIR "/cli/hints.txt", 1 << 20, &text, &len), 0);
	for (char *rest = text; rest;) {
		const char *line = strsep(&rest, "\n");

		if (strncmp(line, "- ", 2) == 0)
			line += 2;
		if (*line && *line != '#' && !mark_rows(&a, line, is_used))
			problems = arena_printf(&a, "%s\nrefused: %s", problems, line);
	}
	for (size_t i = 0; i < ARRAY_LEN(rules); i++)
		if (!is_used[i])
			problems = arena_printf(&a, "%s\nunused: %s %s", problems, rules[i].start,
						rules[i].option ? rules[i].option : "");
	assert_string_equal(problems, "");
	free(text);
	arena_fini(&a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_each_row_has_a_line)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
