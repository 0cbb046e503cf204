/* Some options lose or alter records in a way that their user may not expect. The copy goes on, and
 * reports each harm with its count and remedy once the records are committed. */
#include "cmd/copy/copy_int.h"

#include "schema/schemas.h"

#include <inttypes.h>

/* The source's partitioner is inferred from this many keys, if it explains nearly all of them. */
#define SAMPLE_COUNT_MIN 8
#define SAMPLE_COUNT_MAX 1000
#define EXPLAINED_PERCENT_MIN 90

void harms_add_rehashed(const struct copy_part *from, struct str key)
{
	struct harms *h = &from->topic->target->harms;

	h->pending[HARM_REHASHED_KEY]++;
	if (h->sample_count == SAMPLE_COUNT_MAX)
		return;
	h->sample_count++;
	for (enum key_partitioner p = KEY_PARTITIONER_JAVA; p < ARRAY_LEN(h->placed_counts); p++)
		if (key_partition(p, key, from->topic->part_count) == from->index)
			h->placed_counts[p]++;
}

void harms_add_output(const struct copying *c, struct copy_target *to, enum serde_part part,
		      struct slice bytes)
{
	if (bytes.data && serde_has(c->options.formatter->serde, part) && !schema_has_frame(bytes))
		to->harms.pending[part == SERDE_KEY ? HARM_PLAIN_KEY : HARM_PLAIN_VALUE]++;
}

void harms_finish(const struct copying *c, enum commit_outcome outcome)
{
	for (size_t i = 0; i < c->dirty_count; i++) {
		struct harms *h = &c->dirty[i]->topic->target->harms;

		for (enum harm harm = 0; harm < HARM_COUNT; harm++) {
			if (outcome == COMMIT_DONE)
				h->committed[harm] += h->pending[harm];
			h->pending[harm] = 0;
		}
	}
}

/* ---- Reporting ------------------------------------------------------------------------------- */

static bool harms_suggest(const struct harms *h, enum key_partitioner p)
{
	return h->sample_count >= SAMPLE_COUNT_MIN &&
	       h->placed_counts[p] > h->placed_counts[KEY_PARTITIONER_JAVA] &&
	       h->placed_counts[p] * 100 >= h->sample_count * EXPLAINED_PERCENT_MIN;
}

/* The source's partitioner if it is evidently not Java's; else NULL. */
static const char *harms_partitioner(const struct harms *h)
{
	if (harms_suggest(h, KEY_PARTITIONER_LIBRDKAFKA))
		return "librdkafka";
	return harms_suggest(h, KEY_PARTITIONER_SARAMA) ? "sarama" : NULL;
}

/* Decoded text is what a topic without a subject is meant to get. */
static void harm_report_plain(const struct copying *c, const struct copy_target *target,
			      enum serde_part part, int64_t count)
{
	const char *word = part == SERDE_KEY ? "key" : "value";

	if (serde_has_subject(c->options.formatter->serde, part, target->name))
		copying_warn(c,
			     "%.*s has a schema, but got %" PRId64 " %s%s as plain text, which its "
			     "consumers cannot decode; to serialize, pipe kavka consumer into "
			     "kavka producer --%s-format",
			     STR(target->name), count, word, count == 1 ? "" : "s", word);
}

static void harm_report(const struct copying *c, const struct copy_topic *t, enum harm harm)
{
	const struct copy_target *target = t->target;
	const bool is_resumed = c->had_offsets && target->had_records && !t->is_adoption_noted;
	const int64_t count = target->harms.committed[harm];
	const char *s = count == 1 ? "" : "s";
	/* What every run does is taken as intended after the first run's warning. */
	void (*warn_first)(const struct copying *, const char *, ...) PRINTF_LIKE(2, 3) =
		is_resumed ? copying_note : copying_warn;

	switch (harm) {
	case HARM_DROPPED_TOMBSTONE:
		copying_warn(c,
			     "the filter has dropped %" PRId64 " tombstone%s, so deleted keys may "
			     "remain in the compacted topic %.*s; to keep tombstones, %s",
			     count, s, STR(target->name),
			     c->options.pipe ? "pass on the records whose value is null"
					     : "filter with --jq 'nulls, (values | CONDITION)'");
		break;
	case HARM_TOMBSTONE_AS_TEXT:
		copying_warn(c,
			     "--pipe has passed %" PRId64 " tombstone%s as the text null; --json "
			     "keeps tombstones",
			     count, s);
		break;
	case HARM_LOST_KEY:
		warn_first(c,
			   "--pipe has dropped the key or headers of %" PRId64 " record%s; --json "
			   "keeps them, and --format '%%s\\n' selects values only",
			   count, s);
		break;
	case HARM_SPLIT_VALUE:
		copying_warn(c,
			     "--pipe has split %" PRId64 " value%s at line breaks; --json keeps "
			     "values whole",
			     count, s);
		break;
	case HARM_PLAIN_KEY: harm_report_plain(c, target, SERDE_KEY, count); break;
	case HARM_PLAIN_VALUE: harm_report_plain(c, target, SERDE_VALUE, count); break;
	case HARM_REHASHED_KEY:
		warn_first(c,
			   "%.*s got %" PRId64 " record%s by Java's hash of the key, but the "
			   "source's producers would write these keys to other partitions; "
			   "--partitioner %s matches them",
			   STR(target->name), count, s, harms_partitioner(&target->harms));
		break;
	case HARM_COUNT: break;
	}
}

void harms_report(const struct copying *c)
{
	for (size_t i = 0; i < c->known_count; i++) {
		struct harms *h = &c->known[i]->target->harms;

		for (enum harm harm = 0; harm < HARM_COUNT; harm++) {
			if (h->committed[harm] == 0 || h->is_reported[harm] ||
			    (harm == HARM_REHASHED_KEY && !harms_partitioner(h)))
				continue;
			h->is_reported[harm] = true;
			harm_report(c, c->known[i], harm);
		}
	}
}
