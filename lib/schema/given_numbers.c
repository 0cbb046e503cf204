#include "schema/given_numbers.h"

#include "base/mem.h"

#include <ctype.h>
#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_LEN_MAX 127 /* a longer one is read as its beginning */

void given_numbers_fini(struct given_numbers *g)
{
	free(g->magnitudes);
}

/* Removes everything up to the next number of interest from `rest`. False if there is none. */
static bool number_take(struct str *rest, double *out)
{
	const char *const end = rest->data + rest->len;

	for (const char *pos = rest->data; pos < end; pos++) {
		const char *const start = pos;

		while (pos < end && (isdigit((unsigned char)*pos) || *pos == '.')) {
			pos++;
		}
		if (pos - start > DBL_DIG && (memchr(start, '.', (size_t)(pos - start)) ||
					      (pos < end && tolower((unsigned char)*pos) == 'e'))) {
			char text[NUMBER_LEN_MAX + 1] = "";

			memcpy(text, start, MIN((size_t)(end - start), (size_t)NUMBER_LEN_MAX));
			*out = strtod(text, nullptr);
			*rest = (struct str){pos, (size_t)(end - pos)};
			return true;
		}
		if (pos == end) {
			break;
		}
	}
	return false;
}

static int magnitude_order(const void *a, const void *b)
{
	const double x = *(const double *)a;
	const double y = *(const double *)b;

	return (x > y) - (x < y);
}

bool given_numbers_occur(struct str text)
{
	return text.len > 0 && number_take(&text, &(double){0});
}

void given_numbers_add(struct given_numbers *g, struct str text)
{
	double magnitude;

	while (text.len > 0 && number_take(&text, &magnitude)) {
		g->magnitudes = grow_array(g->magnitudes, g->count, &g->cap, sizeof(magnitude));
		g->magnitudes[g->count++] = magnitude;
	}
	if (g->count > 0) {
		qsort(g->magnitudes, g->count, sizeof(magnitude), magnitude_order);
	}
}

bool given_numbers_has(const struct given_numbers *g, double number)
{
	const double magnitude = fabs(number);

	return g->count > 0 &&
	       bsearch(&magnitude, g->magnitudes, g->count, sizeof(magnitude), magnitude_order);
}
