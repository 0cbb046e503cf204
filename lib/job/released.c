/* Converts what releases up to 1.0.0 have committed. No other file knows these formats:
 *
 *	kavka-consumer filter=HEX start=TEXT
 *	FIELDS kavka-copy SOURCE TARGET [kept|mirrored]
 *
 * A copy's `last`, `caught-up`, `hash`, `ids`, `own-subject` and `reset` are as today. The others:
 *
 *	start=NUMBER		a hash of the start
 *	filter=NUMBER		a hash of the selection, with or without --pipe, once that had
 *				dropped a record
 *	deleter=NUMBER		the same with --pipe, whenever the copy deleted keys
 *	keys=shared		KEYS_KEPT
 *
 * Releases 0.8.0 and 0.9.0 stored two of them inside `last`:
 *
 * - The upper 32 bits of the CRC are `caught-up`, in unsigned seconds.
 * - With a filter, the timestamp is binary 10, the 20 bits of `filter`, and its own 42.
 *
 * The hashes cannot be reversed, so they are compared with the line's. */
#include "job/job_int.h"

#include "base/affix.h"
#include "base/java_string.h"

#include <inttypes.h>
#include <string.h>

/* Equals the selection of no line. */
#define OTHER_SELECTION "other"
/* Before the hash of a start. No line's start begins so. */
#define START_MARK "#"

static constexpr uint32_t FILTER_MAX = 0xfffff;
static constexpr int FILTER_SHIFT = 42;
static constexpr int FILTER_TAG_SHIFT = 62;
static constexpr uint64_t FILTER_TAG = 2;
static constexpr int CAUGHT_UP_SHIFT = 32;

static struct str field_find(struct str fields, const char *name)
{
	while (fields.len > 0) {
		struct str value = str_take_until(&fields, ' ');

		if (str_is(str_take_until(&value, '='), name))
			return value;
	}
	return STR_LIT("");
}

static int64_t number_of(struct str text)
{
	int64_t number;

	return java_parse_long(text, &number) ? number : 0;
}

/* Blanks were removed only up to the first comment, or string with an interpolation. */
static uint32_t jq_hash(const char *jq, struct arena *arena)
{
	const char *at = jq, *string = nullptr;

	if (!jq)
		return 0;
	for (; *at && (string || *at != '#'); at++) {
		if (*at == '"') {
			string = string ? nullptr : at;
		} else if (string && *at == '\\' && at[1]) {
			if (at[1] == '(')
				break;
			at++;
		}
	}
	if (string)
		at = string;

	const char *head = line_compact_jq(arena_strndup(arena, jq, (size_t)(at - jq)), arena);

	return line_hash_option("jq", arena_printf(arena, "%s%s", head, at));
}

static void consumer_convert(struct job *job, struct str fields, const struct job_line *line,
			     struct arena *arena)
{
	const struct str filter = field_find(fields, "filter");
	const uint32_t hash = line_hash_filters(line) + jq_hash(line->jq, arena);

	job->start = field_find(fields, "start");
	if (str_is(filter, arena_printf(arena, "%08" PRIx32, hash)))
		job->selection = line->selection;
	else if (filter.len > 0)
		job->selection = STR_LIT(OTHER_SELECTION);
}

/* Release 0.8.0 hashed --jq with its blanks. */
static bool copy_filter_matches(int64_t filter, const struct job_line *line, struct arena *arena)
{
	const uint32_t jqs[] = {jq_hash(line->jq, arena), line_hash_option("jq", line->jq)};
	const uint32_t pipe = line_hash_option("pipe", line->pipe);
	const uint32_t unescaped = line_hash_option("grep-unescaped", "");
	const uint32_t others[] = {0, pipe, unescaped, pipe + unescaped};

	for (size_t i = 0; i < ARRAY_LEN(jqs); i++)
		for (size_t j = 0; j < ARRAY_LEN(others); j++)
			if ((line_hash_filters(line) + jqs[i] + others[j]) % FILTER_MAX + 1 ==
			    filter)
				return true;
	return false;
}

/* Returns the filter that `last` holds, or 0. */
static int64_t copy_unpack_last(struct job *job, struct str last)
{
	const uint64_t timestamp = (uint64_t)job->last.timestamp;

	for (int i = 0; i < 3; i++)
		(void)str_take_until(&last, ',');
	if (job->caught_up_ms == 0)
		job->caught_up_ms = (int64_t)((uint64_t)number_of(last) >> CAUGHT_UP_SHIFT) * 1000;
	if (timestamp >> FILTER_TAG_SHIFT != FILTER_TAG)
		return 0;
	job->last.timestamp = (int64_t)(timestamp % (UINT64_C(1) << FILTER_SHIFT));
	return (int64_t)(timestamp >> FILTER_SHIFT) & FILTER_MAX;
}

static void copy_convert(struct job *job, struct str fields, struct str stamp,
			 const struct job_line *line, struct arena *arena)
{
	int64_t filter = number_of(field_find(fields, "filter"));

	/* Release 1.0.0 has seen that filter drop records, and has deleted no key. */
	if (str_is(field_find(fields, "keys"), "shared") ||
	    (filter != 0 && job->keys == KEYS_UNDECIDED))
		job->keys = KEYS_KEPT;
	filter = MAX(filter, copy_unpack_last(job, field_find(fields, "last")));
	if (filter == 0 && line->selection.len > 0)
		filter = number_of(field_find(fields, "deleter"));
	job->is_presumed = filter == 0;
	if (filter == 0 || copy_filter_matches(filter, line, arena))
		job->selection = line->selection;
	else
		job->selection = STR_LIT(OTHER_SELECTION);
	job->edit = line->edit;
	job->target_name = line->target_name;
	job->source = str_take_until(&stamp, ' ');
	job->target = str_take_until(&stamp, ' ');
	if (stamp.len > 0)
		job->layout = str_is(stamp, "mirrored") ? LAYOUT_MIRRORED : LAYOUT_KEPT;
	if (job->start.len > 0)
		job->start = str_of(arena_printf(arena, START_MARK "%.*s", STR(job->start)));
}

bool released_convert(struct job *job, struct str word, struct str fields, struct str rest,
		      const struct job_line *line, struct arena *arena)
{
	if (str_is(word, "kavka-consumer"))
		consumer_convert(job, rest, line, arena);
	else if (str_is(word, "kavka-copy"))
		copy_convert(job, fields, rest, line, arena);
	else
		return false;
	return true;
}

void released_resolve_start(struct job *job, const struct job_line *line)
{
	struct str start = job->start;

	if (line->start.len == 0 || !str_skip(&start, STR_LIT(START_MARK)))
		return;

	const uint32_t hash = line_hash_option("since", line->since) +
			      line_hash_option("offset", line->offset) +
			      line_hash_option("until", line->exact_until);

	if (number_of(start) == MAX(hash, UINT32_C(1)))
		job->start = line->start;
}
