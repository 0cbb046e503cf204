#include "jq/jq_regex.h"

#include "base/lazy.h"

/* The ABI of oniguruma.h, which libjq's development package does not install. */
enum { ONIG_OPTION_IGNORECASE = 1, ONIG_OPTION_EXTEND = 2, ONIG_OPTION_CAPTURE_GROUP = 256 };
enum { ONIG_NORMAL = 0, ONIG_MISMATCH = -1 };

static struct {
	int (*compile)(struct jq_regex **out, const char *pattern, const char *end,
		       unsigned options, void *encoding, void *syntax, void *error_info);
	int (*search)(struct jq_regex *regex, const char *text, const char *end, const char *from,
		      const char *to, void *region, unsigned options);
	void (*free)(struct jq_regex *regex);
	void *encoding, *syntax;
} onig;

struct jq_regex *jq_regex_new(struct str pattern, struct str flags)
{
	static const char *const names[] = {"onig_new", "onig_search", "onig_free",
					    "OnigEncodingUTF8", "OnigSyntaxPerl_NG"};
	unsigned options = ONIG_OPTION_CAPTURE_GROUP;
	struct jq_regex *regex;

	for (size_t i = 0; i < flags.len; i++) {
		if (flags.data[i] == 'i')
			options |= ONIG_OPTION_IGNORECASE;
		else if (flags.data[i] == 'x')
			options |= ONIG_OPTION_EXTEND;
		else
			return NULL;
	}
	/* dlsym() also searches the dependencies of a library. */
	if (lazy_load("libjq.so.1", "libjq1", names, ARRAY_LEN(names), &onig, NULL) < 0 ||
	    onig.compile(&regex, pattern.data, pattern.data + pattern.len, options, onig.encoding,
			 onig.syntax, NULL) != ONIG_NORMAL)
		return NULL;
	return regex;
}

void jq_regex_free(struct jq_regex *regex)
{
	if (regex)
		onig.free(regex);
}

bool jq_regex_test(struct jq_regex *regex, struct str text, bool *matches)
{
	const char *end = text.data + text.len;
	int pos = onig.search(regex, text.data, end, text.data, end, NULL, 0);

	*matches = pos >= 0;
	return pos >= ONIG_MISMATCH;
}
