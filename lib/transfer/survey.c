#include "transfer/survey.h"

#include "base/mem.h"
#include "transfer/transfer_int.h"

int survey_extra_partitions(const struct transfer *t, const struct transfer_topic *topic,
			    struct err *err)
{
	int32_t count =
		CONTAINER_OF(topic, const struct topic, pub)->target_part_count - topic->part_count;

	if (count <= 0)
		return 0;

	struct position *starts = xcalloc(2 * (size_t)count, sizeof(*starts));
	struct position *ends = starts + count;

	for (int32_t i = 0; i < count; i++)
		starts[i] = ends[i] = (struct position){.topic = topic->target_name,
							.partition = topic->part_count + i};

	int rc = reader_list_offsets(t->options.to, OFFSET_BEGINNING, false, starts, count, err);

	if (rc == 0)
		rc = reader_list_offsets(t->options.to, OFFSET_END, false, ends, count, err);
	for (int32_t i = 0; rc == 0 && i < count; i++)
		rc = starts[i].offset < ends[i].offset;
	free(starts);
	return rc;
}
