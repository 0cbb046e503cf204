/* The generations that a restore reads, and their targets. */
#include "cmd/extras/backup/restore_int.h"

#include "client/admin/admin.h"
#include "output/print.h"
#include "wire/topic_name.h"

#include <inttypes.h>

struct str restore_target_name(void *ctx, struct str name, struct arena *arena)
{
	const struct restore *r = CONTAINER_OF(ctx, struct restore, job);
	const char *rest = r->args->as ? r->args->as : "%t", *head = "", *mark;

	for (; (mark = strstr(rest, "%t")); rest = mark + 2)
		head = arena_printf(arena, "%s%.*s%.*s", head, (int)(mark - rest), rest, STR(name));
	return str_of(arena_printf(arena, "%s%s", head, rest));
}

int restore_select(struct restore *r, struct err *err)
{
	struct backup_job *job = &r->job;
	const struct source_query query = {.selects = selection_has,
					   .ctx = job,
					   .with_deleted = job->args->topic != NULL,
					   .until_ms = r->until_ms,
					   .generation = r->args->generation};
	size_t count;

	selection_resolve(job, &r->store.manifest, NULL, 0);
	backup_source_init(&r->source, &r->store, &query, &job->run->arena);
	count = r->source.topic_count;
	if (job->args->topic && count == 0)
		return err_set(err, E_NOT_FOUND, "no topic in the backup matches '%s'%s",
			       job->args->topic, query.generation ? " in this generation" : "");
	if (r->args->as && !strstr(r->args->as, "%t") && count > 1)
		return err_set(err, E_USAGE, "--as: for several topics the name must contain %%t");
	r->rows = arena_array(&job->run->arena, count, sizeof(*r->rows));

	struct str *names = arena_array(&job->run->arena, count, sizeof(*names));

	for (size_t i = 0; i < count; i++) {
		struct report_row *row = &r->rows[i];

		row->topic = r->source.topics[i].stored;
		row->target = restore_target_name(job, row->topic->name, &job->run->arena);
		names[i] = row->topic->name;
		if (!topic_name_is_valid(row->target) || filter_is_internal(row->target))
			return err_set(err, E_USAGE, "--as: '%s' is not a legal topic name",
				       row->target.data);
	}
	/* A listed topic may lack this generation. */
	if (query.generation > 0)
		topic_selection_resolve(&job->topics, names, count);
	if (r->source.deleted_count > 0)
		output_note(job->run, "leaving out %s; --topic selects deleted topics too",
			    job_count_text(job, (int64_t)r->source.deleted_count, "deleted topic"));
	return 0;
}

static void topic_move(struct restore *r, size_t from, size_t to)
{
	r->source.topics[to] = r->source.topics[from];
	r->rows[to] = r->rows[from];
	if (r->configs)
		r->configs[to] = r->configs[from];
}

void restore_forget_dropped(struct restore *r)
{
	size_t kept = 0;

	for (size_t i = 0; i < r->source.topic_count; i++) {
		if (selection_has(&r->job, r->source.topics[i].name))
			topic_move(r, i, kept++);
	}
	r->source.topic_count = kept;
}

void restore_forget_unread(struct restore *r)
{
	bool *is_read = arena_array(&r->job.run->arena, r->source.topic_count, sizeof(*is_read));
	size_t kept = 0;

	for (const struct transfer_group *g = r->groups; g < r->groups + r->group_count; g++) {
		for (size_t i = 0; i < g->count; i++) {
			struct source_topic *t =
				backup_source_find(&r->source, g->offsets[i].topic);

			is_read[t - r->source.topics] = true;
		}
	}
	for (size_t i = 0; i < r->source.topic_count; i++) {
		if (is_read[i])
			topic_move(r, i, kept++);
	}
	r->source.topic_count = kept;
}

int restore_drop_denied(struct restore *r, struct err *err)
{
	size_t count = r->source.topic_count;
	struct str *names = arena_array(&r->job.run->arena, count, sizeof(*names));
	struct str *targets = arena_array(&r->job.run->arena, count, sizeof(*targets));

	for (size_t i = 0; i < count; i++) {
		names[i] = r->source.topics[i].name;
		targets[i] = r->rows[i].target;
	}

	int rc = selection_drop_denied(&r->job, names, targets, count, err);

	restore_forget_dropped(r);
	return rc;
}

/* A cluster that is formatted again with its old id gives new ids to its topics. A topic that the
 * backup lacks shows nothing: it may be new, or come from another backup. */
static bool cluster_has_old_topic(const struct restore *r, const struct metadata_response *m)
{
	for (int32_t i = 0; i < m->topics_count; i++) {
		const struct metadata_response_topic *t = &m->topics[i];
		const struct backup_topic *saved = manifest_topic(&r->store.manifest, t->name);

		if (saved && uuid_eq(saved->id, t->topic_id))
			return true;
	}
	return false;
}

int restore_find_originals(struct restore *r, struct err *err)
{
	struct metadata_response *m;
	int rc = admin_metadata(r->job.connection.client, NULL, 0, &r->job.run->arena, &m, err);

	r->is_own_cluster = rc == 0 && str_eq(m->cluster_id, r->store.manifest.cluster_id);
	r->may_be_rebuilt = r->is_own_cluster && !cluster_has_old_topic(r, m);
	if (!r->is_own_cluster || !(r->args->append || r->args->offsets_only))
		return rc;
	for (int32_t i = 0; i < m->topics_count; i++) {
		struct source_topic *t = backup_source_find(&r->source, m->topics[i].name);

		if (!t || !str_eq(r->rows[t - r->source.topics].target, t->name))
			continue;
		if (!uuid_eq(t->stored->id, m->topics[i].topic_id))
			continue;
		t->listing.is_target = backup_source_is_continued(&r->store, t->stored);
		if (!r->args->append || t->listing.is_target || uuid_is_zero(t->stored->id))
			continue;
		err_set(err, E_INVALID,
			"--append: %s was truncated and may still have some of these records; "
			"restore them with --as instead",
			t->name.data);
		if (r->job.dropped.count + 1 == r->source.topic_count)
			return err->code;
		selection_drop(&r->job, t->name, err);
		*err = (struct err){0};
	}
	restore_forget_dropped(r);
	return 0;
}

void restore_note_generations(struct restore *r, struct report_row *row)
{
	const struct backup_topic *older = manifest_topic_before(row->topic);
	struct backup_job *job = &r->job;

	while (older && manifest_count_topic(older).record_count == 0)
		older = manifest_topic_before(older);
	if (!older || r->args->generation > 0)
		return;
	row->older_generation = older->generation;
	print_error("%s: %s: this is generation %" PRId64 "; --generation %" PRId64
		    " selects the %s saved up to %s\n",
		    job->run->name, older->name.data, row->topic->generation, older->generation,
		    job_count_text(job, manifest_count_topic(older).record_count, "record"),
		    job_time_text(job, older->run->time_ms));
	/* Then only the timestamps of its records have selected it, which producers choose. */
	if (row->topic->first_seen_ms >= r->until_ms)
		job_warn(job,
			 "%s was replaced between two backups, perhaps after the time of --until; "
			 "choose with --generation",
			 older->name.data);
}

/* Whether the selected generation has records for its target, restored by now or not. */
static bool generation_has_records(const struct restore *r, size_t index)
{
	const struct transfer_topic *t = restore_transfer_topic(r, index);

	/* An append to the original ends at its log start offset. */
	for (int32_t i = 0; i < t->part_count; i++)
		if (r->rows[index].topic->partitions[i]->record_count > 0 &&
		    t->parts[i]->first_offset < t->parts[i]->end_offset)
			return true;
	return false;
}

/* Typically a topic was deleted by mistake, and a backup ran before anybody noticed. */
void restore_check_passed_over(struct restore *r)
{
	bool has_records = false, passes_over = r->source.has_deleted_records;

	for (size_t i = 0; i < r->source.topic_count; i++) {
		if (generation_has_records(r, i)) {
			has_records = true;
		} else if (r->rows[i].older_generation > 0) {
			passes_over = true;
			r->job.is_partial |= r->job.args->topic != NULL;
		}
	}
	if (passes_over && !has_records)
		job_warn(&r->job, "the records to restore are in deleted topics or older "
				  "generations; select them with --topic or --generation");
}
