/* The fractions that an edit was given, in its input or as constants. One of its results that is
 * not among them was computed, so its last digits may be the error of binary arithmetic.
 *
 * Only numbers that have more digits than a double guarantees are of interest. All zeroes is the
 * empty set. */
#ifndef KAVKA_SCHEMA_GIVEN_NUMBERS_H
#define KAVKA_SCHEMA_GIVEN_NUMBERS_H

#include "base/buf.h"

struct given_numbers {
	double *magnitudes; /* ascending */
	size_t count, cap;
};

void given_numbers_fini(struct given_numbers *g);

/* Whether a text has any number of interest. */
bool given_numbers_occur(struct str text);
/* Adds those of a text, including those within its strings. */
void given_numbers_add(struct given_numbers *g, struct str text);
/* Ignores the sign. */
bool given_numbers_has(const struct given_numbers *g, double number);

#endif
