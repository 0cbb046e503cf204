/* If this fails, JSON output differs from Jackson's, or from what scripts have seen so far. */
#include "unit/support.h"

#include "base/byte_block.h"
#include "base/mem.h"
#include "base/rng.h"
#include "json/write.h"

#include <stdio.h>
#include <stdlib.h>

#define REPLACEMENT "\xef\xbf\xbd"

static struct out out = {.max = 4096};

static void assert_written(const char *expected)
{
	out_byte(&out, '\0');
	assert_string_equal((const char *)out.data, expected);
	out_fini(&out);
}

static void each_dialect_has_its_escapes(void **state)
{
	static const struct {
		const char *text;
		const char *escaped[3]; /* by dialect; NULL: unchanged */
	} cases[] = {
		{"/\xc3\xa9\xe2\x82\xac", {NULL, NULL, NULL}},
		{"\"\\\n", {"\\\"\\\\\\n", "\\\"\\\\\\n", "\\\"\\\\\\n"}},
		{"\x1f", {"\\u001F", "\\u001F", "\\u001f"}},
		{"\x7f\xc2\x9b\xe2\x80\xa8", {NULL, NULL, "\\u007f\\u009b\\u2028"}},
		{"\xf0\x9f\x98\x80", {NULL, "\\uD83D\\uDE00", NULL}},
		{"\xff", {REPLACEMENT, REPLACEMENT, "\\ufffd"}},
		{"\xed\xa0\x80", {REPLACEMENT, REPLACEMENT, "\\ufffd\\ufffd\\ufffd"}},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		for (enum json_dialect d = 0; d <= JSON_DIALECT_TERMINAL; d++) {
			const char *escaped = cases[i].escaped[d];
			char text[64], expected[64];

			/* At each position of a block, since 16 bytes are tested at once. */
			for (int pad = 0; pad <= 16; pad++) {
				snprintf(text, sizeof(text), "%*s%s%*s", pad, "", cases[i].text,
					 16 - pad, "");
				snprintf(expected, sizeof(expected), "\"%*s%s%*s\"", pad, "",
					 escaped ? escaped : cases[i].text, 16 - pad, "");
				json_write_dialect(&out, str_of(text), d);
				assert_written(expected);
			}
		}
	}
}

/* The buffers have their exact sizes, so that the sanitizer sees an access beyond them. */
static void escaping_in_steps_gives_the_same_text(void **state)
{
	static const char *const pieces[] = {
		"\"",   "\\",   "a",        "twenty plain letters", "\n",          "\x01", "\x7f",
		"\xff", "\xe2", "\xc3\xa9", "\xf0\x9f\x98\x80",     "\xe2\x80\xa8"};
	char *room = xmalloc(JSON_ESCAPE_ROOM_MIN);
	struct rng rng;

	(void)state;
	rng_init(&rng, 1);
	for (int round = 0; round < 3000; round++) {
		enum json_dialect dialect = round % (JSON_DIALECT_TERMINAL + 1);
		size_t kinds = 1 + rng_below(&rng, ARRAY_LEN(pieces));
		struct out steps = {.max = 4096};
		struct str text;
		char *copy;

		for (size_t n = 1 + rng_below(&rng, 50); n > 0; n--)
			out_text(&out, pieces[rng_below(&rng, kinds)]);
		copy = memcpy(xmalloc(out.len), out.data, out.len);
		text = (struct str){copy, out.len};
		out_reset(&out);
		json_write_dialect(&out, text, dialect);
		out_byte(&steps, '"');
		while (text.len > 0)
			out_bytes(&steps, room,
				  json_escape_text(&text, dialect, room, JSON_ESCAPE_ROOM_MIN));
		out_bytes(&steps, "\"", sizeof("\""));
		assert_written((const char *)steps.data);
		out_fini(&steps);
		free(copy);
	}
	free(room);
}

static void latin1_becomes_utf8(void **state)
{
	static const uint8_t bytes[] = {0, 'a', '"', 0x7f, 0xff};

	(void)state;
	for (size_t i = 0; i < sizeof(bytes); i++)
		json_write_latin1(&out, bytes[i]);
	assert_written("\\u0000a\\\"\x7f\xc3\xbf");
}

static void reformatting_changes_only_white_space(void **state)
{
	struct str text =
		STR_LIT(" { \"a\" : [ 2.50 , -0e+1,{} ] ,\n\"a\":[ ],\"[ \\\" ,\":null} ");

	(void)state;
	assert_int_equal(json_write_compact(&out, text, NULL), 0);
	assert_written("{\"a\":[2.50,-0e+1,{}],\"a\":[],\"[ \\\" ,\":null}");
	assert_int_equal(json_write_indented(&out, text, NULL), 0);
	assert_written("{\n  \"a\": [\n    2.50,\n    -0e+1,\n    {}\n  ],\n  \"a\": [],\n"
		       "  \"[ \\\" ,\": null\n}");
	assert_int_equal(json_write_compact(&out, STR_LIT("[1,"), NULL), E_MALFORMED);
	assert_int_equal(json_write_indented(&out, STR_LIT("\""), NULL), E_MALFORMED);
	assert_written("");
}

static void a_string_ends_at_its_quote_at_any_position_in_a_block(void **state)
{
	(void)state;
	for (int len = 0; len < 3 * BYTE_BLOCK_LEN; len++) {
		char text[256], expected[256];

		snprintf(text, sizeof(text), "[\"%*s\\\" %*s\\\\\" , 1234567890123456 ]", len, "",
			 len / 2, "");
		snprintf(expected, sizeof(expected), "[\"%*s\\\" %*s\\\\\",1234567890123456]", len,
			 "", len / 2, "");
		assert_int_equal(json_write_compact(&out, str_of(text), NULL), 0);
		assert_written(expected);
	}
}

static void the_limit_of_the_output_holds(void **state)
{
	struct out small = {.max = 4};

	(void)state;
	json_write_string(&small, STR_LIT("ab"));
	assert_false(small.failed);
	out_reset(&small);
	json_write_string(&small, STR_LIT("abc"));
	assert_true(small.failed);
	out_fini(&small);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_dialect_has_its_escapes),
		cmocka_unit_test(escaping_in_steps_gives_the_same_text),
		cmocka_unit_test(latin1_becomes_utf8),
		cmocka_unit_test(reformatting_changes_only_white_space),
		cmocka_unit_test(a_string_ends_at_its_quote_at_any_position_in_a_block),
		cmocka_unit_test(the_limit_of_the_output_holds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
