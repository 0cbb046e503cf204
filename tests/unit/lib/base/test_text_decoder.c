/* If this fails, input is garbled, or depends on how a pipe splits it. */
#include "unit/support.h"

#include "base/mem.h"
#include "base/text_decoder.h"
#include "base/text_file.h"

#include <stdio.h>
#include <unistd.h>

/* `expected` is the text, then the error. */
static void assert_decoded(const char *encoding, struct str input, const char *expected)
{
	for (size_t block_len = 1; block_len <= input.len; block_len++) {
		struct text_decoder decoder;
		struct err err = {0};
		struct out all;

		out_init(&all, SIZE_MAX / 2);
		assert_int_equal(text_decoder_init(&decoder, encoding, &err), 0);
		for (size_t pos = 0, len = 1; len > 0; pos += len) {
			len = MIN(block_len, input.len - pos);

			struct str text =
				text_decode(&decoder, (struct str){input.data + pos, len});

			out_bytes(&all, text.data, text.len);
		}
		if (text_decoder_check(&decoder, &err) < 0)
			out_text(&all, err.text);
		out_byte(&all, '\0');
		assert_string_equal((const char *)all.data, expected);
		text_decoder_fini(&decoder);
		out_fini(&all);
	}
}

static void only_a_leading_mark_is_removed(void **state UNUSED)
{
	assert_decoded(NULL, STR_LIT("\xef\xbb\xbfx\xef\xbb\xbf"), "x\xef\xbb\xbf");
	assert_decoded(NULL, STR_LIT("\xef\xbb\xbf"), "");
	assert_decoded(NULL, STR_LIT("\xef\xbb"), "\xef\xbb");
	assert_decoded(NULL, STR_LIT("\xef\xbbx"), "\xef\xbbx");
	assert_decoded(NULL, STR_LIT("\xff\xfex"), "\xff\xfex");
}

static void a_named_encoding_is_converted(void **state UNUSED)
{
	assert_decoded("utf-16", STR_LIT("\xff\xfeh\0\xe9\0\x3d\xd8\0\xde"), "hé😀");
	assert_decoded("utf-16le", STR_LIT("\xff\xfeh\0"), "h");
	assert_decoded("windows-1252", STR_LIT("h\xe9\x80"), "hé€");
	/* This converter waits for a combining character. */
	assert_decoded("windows-1258", STR_LIT("ha"), "ha");
}

static void shift_jis_has_the_backslash_and_the_tilde(void **state UNUSED)
{
	/* The second byte of a character may be either, and the wide yen sign is another one. */
	assert_decoded("Shift_JIS", STR_LIT("\\\x95\\~\x83~\x81\x8f"), "\\表~ミ￥");
	assert_decoded("windows-1252", STR_LIT("\\\xa5"), "\\¥");
}

static void text_ends_before_an_invalid_character(void **state UNUSED)
{
	struct text_decoder decoder;

	assert_decoded("utf-16le", STR_LIT("x\0\n\0y"), "x\nline 2 is not valid utf-16le");
	assert_decoded("utf-8", STR_LIT("x\xffy\n"), "xline 1 is not valid utf-8");
	assert_int_equal(text_decoder_init(&decoder, "nonsense", NULL), E_USAGE);
	text_decoder_fini(&decoder);
}

static void assert_loaded(const char *encoding, struct str bytes, const char *expected)
{
	struct err err = {0};
	char path[32], *text = NULL;
	int ends[2];
	size_t len;

	assert_int_equal(pipe(ends), 0);
	assert_int_equal(write(ends[1], bytes.data, bytes.len), bytes.len);
	close(ends[1]);
	snprintf(path, sizeof(path), "/dev/fd/%d", ends[0]);
	if (text_file_load(path, encoding, 12, &text, &len, &err) < 0)
		text = xstrdup(err.text);
	assert_string_equal(text, expected);
	free(text);
	close(ends[0]);
}

static void a_loaded_file_is_valid_text(void **state UNUSED)
{
	assert_loaded(NULL, STR_LIT(""), "");
	assert_loaded(NULL, STR_LIT("\xef\xbb\xbfhé"), "hé");
	assert_loaded("utf-16", STR_LIT("\xff\xfeh\0\xe9\0"), "hé");
	assert_loaded(NULL, STR_LIT("\xff\xfeh\0"), "line 1 is binary or UTF-16, not UTF-8");
	assert_loaded(NULL, STR_LIT("x\n\xe9"), "line 2 is not valid UTF-8");
	assert_loaded(NULL, STR_LIT("more than twelve"), "larger than 12 bytes");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_a_leading_mark_is_removed),
		cmocka_unit_test(a_named_encoding_is_converted),
		cmocka_unit_test(shift_jis_has_the_backslash_and_the_tilde),
		cmocka_unit_test(text_ends_before_an_invalid_character),
		cmocka_unit_test(a_loaded_file_is_valid_text),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
