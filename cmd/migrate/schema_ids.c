/* Checks the schema ids (schema/id_check.h) in a sample of the source, so that a dry run warns as a
 * real one does. */
#include "cmd/cli/records/registry_opts.h"
#include "cmd/migrate/migrate_int.h"

#include "schema/id_check.h"
#include "transfer/log_sample.h"

#define SAMPLE_PARTS_MAX 200
#define SAMPLE_RECORD_COUNT 10

/* Not a difference for --verify --strict: the target's clients may use the source's registry. */
static void schema_ids_warn(void *run, const char *text)
{
	output_warn(run, "%s", text);
}

static void schema_ids_note(void *run, const char *text)
{
	output_note(run, "%s", text);
}

static void schema_ids_visit(void *check, struct str topic, int32_t partition UNUSED,
			     const struct record *r)
{
	id_check_defer(check, (struct id_route){.from = topic, .to = topic}, r);
}

int schema_ids_check(struct migrate *m, struct err *err)
{
	const bool moves_registry = transfer_find(m->transfer, STR_LIT("_schemas"), 0) != NULL;
	struct id_check *check = id_check_new(&(struct id_check_options){
		.args = &(struct registry_args){0},
		.source = registry_env_of(&m->args->cluster),
		.target = registry_env_of(&m->target_args),
		.expects_missing = moves_registry && !m->args->verify,
		.warn = schema_ids_warn,
		.note = schema_ids_note,
		.ctx = m->run,
	});
	struct log_sample sample = {.client = m->source.client,
				    .parts_max = SAMPLE_PARTS_MAX,
				    .record_count = SAMPLE_RECORD_COUNT,
				    .visit = schema_ids_visit,
				    .ctx = check};
	struct transfer_topic *const *topics;
	size_t count = transfer_topics(m->transfer, &topics);
	int rc;

	if (!check)
		return 0;
	for (size_t i = 0; i < count; i++)
		for (int32_t j = 0; j < topics[i]->part_count; j++)
			log_sample_add(&sample, topics[i]->name, j);
	rc = log_sample_read(&sample, err);
	if (rc == 0)
		id_check_flush(check);
	id_check_free(check);
	return rc;
}
