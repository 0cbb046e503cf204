/* Rewrites the syntax of java.util.regex.Pattern that PCRE2 refuses or reads differently:
 *
 *	[\w-.]			a hyphen next to a class escape is literal
 *	[a-c[x-z]], [a-z&&[^b]]	unions and intersections, which become groups with lookaheads
 *	\u0041			UTF-16 escapes, also surrogate pairs
 *	\p{Alnum}		POSIX classes, which are ASCII
 *
 * Everything else is copied, so PCRE2's own syntax, such as [[:alpha:]], keeps its meaning. */
#ifndef KAVKA_BASE_JAVA_PATTERN_H
#define KAVKA_BASE_JAVA_PATTERN_H

#include "base/buf.h"

/* Appends the pattern for PCRE2. Returns false if a class is not closed, or nested too deeply. */
MUST_USE bool java_pattern_translate(struct str pattern, struct out *out);

#endif
