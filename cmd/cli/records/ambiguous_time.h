/* A date or time without a zone is read as UTC, but may have been taken from the local clock. East
 * of UTC it then lies later than intended, so a deletion or a reset covers too many records. */
#ifndef KAVKA_CMD_CLI_RECORDS_AMBIGUOUS_TIME_H
#define KAVKA_CMD_CLI_RECORDS_AMBIGUOUS_TIME_H

#include "cmd/cli/command.h"

#include "client/consumer/consumer.h"

struct ambiguous_time {
	int64_t utc_ms, local_ms;
	bool is_future_only_as_utc; /* the sign that the local time was meant */
	const char *advice;         /* with the spellings of both readings */
};

/* Whether `text`, which is a place (range/place.h) or NULL, is a time without a zone whose local
 * reading differs from UTC. If so, fills `out`, with its text in the arena. */
bool ambiguous_time_parse(struct arena *a, const char *text, struct ambiguous_time *out);

/* Counts the offsets that lie before the time only as UTC, in the partitions without an `error`.
 * Waits for the brokers, and fails if the lookup does for any partition. */
MUST_USE int ambiguous_time_count_excess(const struct ambiguous_time *time, struct client *c,
					 const struct position *parts, size_t count,
					 int64_t *excess, struct err *err);

/* For a command that deletes nothing: notes a time that is in the future only as UTC. */
void ambiguous_time_note(const struct run *run, const char *text);
/* For a reset: warns if such a time skips records. 0 or E_INTERRUPTED. */
MUST_USE int ambiguous_time_warn_of_skip(struct run *run, const char *text, struct client *c,
					 const struct position *parts, size_t count,
					 struct err *err);

#endif
