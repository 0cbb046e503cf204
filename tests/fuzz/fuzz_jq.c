/* Foreign bytes as a record: what the fast path of --jq decides, libjq decides the same way. As a
 * program, they are parsed without a fault. */
#include "../unit/lib/selector/jq_compare.h"
#include "base/mem.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);
/* NOLINTNEXTLINE(bugprone-reserved-identifier) */
const char *__lsan_default_suppressions(void);

static const char *const expressions[] = {
	".a < .b",
	".a == .b",
	".a > 998.5 or .b == \"x\"",
	".a",
	"{a, b: .c}",
	".a.b[1]",
	"select(.a | not) | [.b]",
	"select(.a) | length",
	".a? // .b",
	"has(\"a\")",
	"(.a | tonumber) < 1",
	".a | tonumber",
	"\"\\(.a) \\(.b)\"",
	".a | startswith(\"x\") or test(\"^a.\\\\d\"; \"i\")",
	"(.a | values), nulls",
};

/* `reference` is never freed, and libjq points only to the end of its stack, which therefore looks
 * leaked. libjq's values are not allocated by this function. */
const char *__lsan_default_suppressions(void)
{
	return "leak:jv_mem_realloc\n";
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct jq_fast *fast[ARRAY_LEN(expressions)];
	static struct jq_program *reference;
	const struct str record = {(const char *)data, len};
	struct jq_values values = {0};
	char *program = xstrndup((const char *)data, len);

	if (!reference) {
		reference = jq_reference_new(expressions, ARRAY_LEN(expressions), false);
		for (size_t i = 0; i < ARRAY_LEN(expressions); i++)
			fast[i] = jq_fast_new(expressions[i]);
	}
	for (size_t i = 0; i < ARRAY_LEN(expressions); i++) {
		enum jq_verdict verdict;

		assert(jq_compare(reference, i, fast[i], false, record, &verdict) ||
		       jq_may_round(expressions[i], record));
	}
	libjq.jv_free(jq_value_parse(&values, record));
	jq_values_fini(&values);
	jq_may_round(program, record);
	jq_fast_free(jq_fast_new(program));
	free(program);
	return 0;
}
