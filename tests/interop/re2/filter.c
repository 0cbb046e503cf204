/* Reads the lines that Cases.java prints, and prints each with kavka's result. */
#include "base/re2_regex.h"

#include <stdio.h>
#include <string.h>

static const char *result_of(struct str pattern, struct str text)
{
	const char *result = re2_regex_check(pattern);
	struct re2_regex *re;

	if (result)
		return result;
	re = re2_regex_new(pattern, &result);
	if (re)
		result = re2_regex_matches(re, text) ? "true" : "false";
	re2_regex_free(re);
	return result;
}

int main(void)
{
	char line[1024];

	while (fgets(line, sizeof(line), stdin)) {
		char *rest = line;
		const char *pattern = strsep(&rest, "\t");
		const char *text = strsep(&rest, "\t");

		assert(text);
		printf("%s\t%s\t%s\n", pattern, text, result_of(str_of(pattern), str_of(text)));
	}
	return 0;
}
