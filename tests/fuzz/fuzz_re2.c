/* Foreign bytes as a pattern in RE2's syntax, and after a newline the text to match: must end in a
 * reason for refusing the pattern, or in a result that does not depend on earlier matches. */
#include <string.h>

#include "base/check.h"
#include "base/re2_regex.h"

#define TEXT_LEN_MAX 249 /* of a topic name */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	const uint8_t *end = len ? memchr(data, '\n', len) : NULL;
	struct str pattern = {(const char *)data, end ? (size_t)(end - data) : len};
	struct str text = STR_LIT("some.topic-1");
	const char *why;
	struct re2_regex *re = re2_regex_new(pattern, &why);
	bool is_match, is_match_again;

	assert(!re != !why);
	/* The extensions only add to what RE2/J accepts. */
	if (!re2_regex_check(pattern))
		assert(re || strcmp(why, "expression too large") == 0);
	if (!re)
		return 0;
	if (end)
		text = (struct str){(const char *)end + 1,
				    MIN(len - pattern.len - 1, (size_t)TEXT_LEN_MAX)};
	is_match = re2_regex_matches(re, text);
	re2_regex_matches(re, STR_LIT(""));
	is_match_again = re2_regex_matches(re, text);
	assert(is_match == is_match_again);
	re2_regex_free(re);
	return 0;
}
