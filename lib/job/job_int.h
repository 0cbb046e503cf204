/* Inside lib/job. */
#ifndef KAVKA_JOB_JOB_INT_H
#define KAVKA_JOB_JOB_INT_H

#include "job/job.h"

/* line.c. The hashes are stored, so these must not change between releases. */
/* One term of a hash, which is a sum so that the options' order does not matter; 0 for NULL. */
uint32_t line_hash_option(const char *name, const char *value);
/* The sum for all options that select records, except --jq. */
uint32_t line_hash_filters(const struct job_line *line);
/* The expression without comments, and without the blanks that have no meaning. */
const char *line_compact_jq(const char *expression, struct arena *arena);

/* released.c: `word` is the first that is no field, `fields` precede it and `rest` follows. `job`
 * has the fields that still have the same meaning. False if no release has written that word. */
bool released_convert(struct job *job, struct str word, struct str fields, struct str rest,
		      const struct job_line *line, struct arena *arena);
/* A converted start stays in the record until a line has it again. */
void released_resolve_start(struct job *job, const struct job_line *line);

#endif
