/* What the form of a jq program says about its purpose. The outputs alone do not tell: true may be
 * a verdict or a member's value, and null a tombstone that was selected or a member that is
 * missing. */
#ifndef KAVKA_JQ_JQ_INTENT_H
#define KAVKA_JQ_JQ_INTENT_H

#include <stdbool.h>

/* What an expression depends on. A greater value includes the others. */
enum jq_subject {
	JQ_SUBJECT_OTHER,  /* constants and variables, and whether the input is null */
	JQ_SUBJECT_VALUE,  /* the input as a whole */
	JQ_SUBJECT_MEMBER, /* a member or element of the input */
};

struct jq_intent {
	/* Its outputs answer yes or no, as `.a > 1` does and `.paid` does not. Some may instead be
	 * the unchanged input. */
	bool is_condition;
	bool can_drop;   /* it is a condition, or may have no output; true if that is not known */
	bool can_edit;   /* it may print something other than its input or a verdict on it */
	bool tests_null; /* its input, as `. == null`, `. // 0`, `nulls` and `values` do */
	enum jq_subject read;   /* anywhere; passing the input on is not reading it */
	enum jq_subject tested; /* by the conditions that can drop the record */
};

/* Needs no libjq. The answer is meaningful only if libjq accepts `program`. */
struct jq_intent jq_intent_of(const char *program);

#endif
