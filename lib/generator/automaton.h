/* The minimal deterministic automaton of a regular expression, and random strings that it accepts.
 *
 * The syntax is that of dk.brics.automaton with Generex's \d, \s, \w and \Q...\E, over UTF-16 code
 * units. Unlike in java.util.regex, ^ and $ are ordinary characters, "..." quotes, and @ is any
 * string. <1-99> is a range of numbers. The operators &, ~ and # are refused.
 *
 * A minimal automaton is unique, so a walk with Generex's choices gives Generex's strings for the
 * same seed. Source: Generex 1.0.2, Generex.java; dk.brics.automaton 1.11, RegExp.java. */
#ifndef KAVKA_GENERATOR_AUTOMATON_H
#define KAVKA_GENERATOR_AUTOMATON_H

#include "base/buf.h"
#include "base/err.h"
#include "base/java_random.h"

/* Of a sample, in code units. Generex overflows its stack at a few thousand. */
#define AUTOMATON_SAMPLE_LEN_MAX 4096

struct automaton;

/* Each call below limits its own work, and adds it to *steps so that the caller can limit the sum.
 * A step takes some tens of nanoseconds. */

/* Gives the automaton in `arena`. E_INVALID: the expression is malformed, or too complex. */
MUST_USE int automaton_compile(struct arena *arena, struct str regex, const struct automaton **out,
			       size_t *steps, struct err *err);

/* Appends an accepted string in UTF-8. Its length is from `len_min` to `len_max` if the expression
 * allows that. False: the search has reached its limits. */
MUST_USE bool automaton_sample(const struct automaton *a, struct java_random *random,
			       size_t len_min, size_t len_max, struct out *out, size_t *steps);

#endif
