#include "cmd/consumer/explain.h"

#include <inttypes.h>

/* Whether the group's offsets have made the run skip records. */
static bool explain_has_resumed(const struct consuming *k)
{
	size_t count = consumer_assignment(k->consumer, NULL, 0);
	struct position *at = arena_array(&k->run->arena, count, sizeof(*at));

	consumer_assignment(k->consumer, at, count);
	for (const struct position *p = at; p < at + count; p++)
		if (p->offset > 0 && consumer_has_committed(k->consumer, p->topic, p->partition))
			return true;
	return false;
}

static bool range_has_offsets(const struct range *r)
{
	const struct range_part *part;

	MAP_FOREACH (&r->parts, part, struct range_part, key.node)
		if (part->begin_offset < part->end_offset)
			return true;
	return false;
}

void explain_empty(const struct consuming *k)
{
	const struct consumer_args *args = k->args;

	if (!args->policy->explains_output || k->count > 0 || k->count_max == 0)
		return;
	if (args->partitioner)
		output_note(k->run,
			    "searched only the partition that --partitioner %s selects now; "
			    "omit it to search all",
			    args->partitioner_name);
	if (k->walk.read_count > 0)
		return;
	if (k->plan.group && args->from_beginning && explain_has_resumed(k))
		output_note(
			k->run,
			"group '%s' has no new records: --from-beginning applies only without a "
			"committed offset, and --no-commit with --offset beginning reads them all "
			"again",
			k->plan.group);
	if (args->from.kind == PLACE_BEFORE_END && k->plan.until.kind == PLACE_END &&
	    !k->plan.resumes && !k->plan.times.has_end && range_has_offsets(&k->walk.range))
		output_note(k->run,
			    "--offset -%" PRId64 " counts offsets, and these hold only transaction "
			    "markers or gaps; --tail %" PRId64 " counts records",
			    args->from.value, args->from.value);
}
