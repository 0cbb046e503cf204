/* Compares the fast path of --jq with libjq, for test_jq_fast.c and fuzz_jq.c. */
#ifndef KAVKA_TESTS_JQ_COMPARE_H
#define KAVKA_TESTS_JQ_COMPARE_H

#include "jq/jq_fast.h"
#include "jq/jq_rounding.h"
#include "selector/jq_program.h"

#include <stdio.h>

/* libjq takes long to compile anything, so one program holds all expressions, and $partition
 * selects among them. It is outside the fast path's subset. */
static inline struct jq_program *jq_reference_new(const char *const *expressions, size_t count,
						  bool is_stored)
{
	struct jq_program *reference = NULL;
	struct out text = {.max = SIZE_MAX / 2};
	struct jq_options options = {.is_stored = is_stored};
	struct err err = {0};

	for (size_t i = 0; i < count; i++)
		out_printf(&text, "%s $partition == %zu then (%s)\n", i ? "elif" : "if", i,
			   expressions[i]);
	out_bytes(&text, "else . end", sizeof("else . end"));
	options.expression = (const char *)text.data;
	if (jq_program_new(&reference, &options, &err) < 0)
		fprintf(stderr, "%s\n", err.text);
	out_fini(&text);
	assert(reference);
	return reference;
}

/* What libjq makes of a value; JQ_UNDECIDED for an error or several results. */
static inline enum jq_verdict jq_reference_run(struct jq_program *reference, size_t index,
					       struct str value, struct str *out)
{
	const struct record record = {
		.value = {.data = (const uint8_t *)value.data, .len = value.len}};
	const struct record_view view = {
		.topic = STR_LIT("t"), .partition = (int32_t)index, .record = &record};
	const struct record_view *results;
	int count = jq_program_run(reference, &view, &results, &(struct err){0});

	*out = STR_NULL;
	if (count != 1)
		return count == 0 ? JQ_DROP : JQ_UNDECIDED;
	if (results->value_form == VALUE_STORED)
		return JQ_PASS;
	*out = (struct str){(const char *)results->record->value.data, results->record->value.len};
	if (str_is_null(*out))
		return JQ_NULL;
	return results->value_form == VALUE_TEXT ? JQ_TEXT : JQ_JSON;
}

/* Sets the fast path's verdict. Unless that is JQ_UNDECIDED, false if libjq differs. */
static inline bool jq_compare(struct jq_program *reference, size_t index, struct jq_fast *fast,
			      bool is_stored, struct str value, enum jq_verdict *verdict)
{
	struct jq_values values = {.wants_exact = is_stored};
	struct out text = {.max = SIZE_MAX / 2};
	struct str expected;
	bool agrees = true;

	*verdict = jq_fast_run(fast, value, &values, &text);
	if (*verdict != JQ_UNDECIDED)
		agrees = jq_reference_run(reference, index, value, &expected) == *verdict &&
			 str_eq(expected, (struct str){(const char *)text.data, text.len});
	jq_values_fini(&values);
	out_fini(&text);
	return agrees;
}

/* Whether libjq would be reported for rounding, which alone excuses a difference. */
static inline bool jq_may_round(const char *expression, struct str value)
{
	struct jq_rounding *rounding = jq_rounding_new(expression);
	bool may_round = !str_is_null(jq_rounding_find(rounding, value));

	jq_rounding_free(rounding);
	return may_round;
}

#endif
