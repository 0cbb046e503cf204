/* The group offsets that a backup saves. They replace those of the previous run, so an incomplete
 * list must not pass for a complete one. */
#include "cmd/backup/backup_int.h"

#include "base/mem.h"
#include "client/admin/admin_group.h"
#include "transfer/retry.h"

struct groups {
	struct transfer_group *items;
	size_t count;
};

struct saving {
	struct job *job;
	const struct store *store;
	const struct spec *spec;
};

/* `run`: the earlier one that has saved the offset, or NULL if the cluster has it now. */
static bool offset_is_wanted(const struct saving *s, const struct backup_run *run,
			     const struct position *at)
{
	const struct spec_topic *topic = spec_find_topic(s->spec, at->topic);
	const struct backup_topic *stored = manifest_topic(&s->store->manifest, at->topic);

	if (!topic || at->offset < 0)
		return false;
	return !run || (stored && stored->run == run && uuid_eq(stored->id, topic->id));
}

static void groups_add_wanted(const struct saving *s, const struct backup_run *run,
			      struct groups from, struct groups *to)
{
	const struct groups before = *to;

	to->items = arena_array(&s->job->run->arena, before.count + from.count, sizeof(*to->items));
	for (size_t i = 0; i < before.count; i++)
		to->items[i] = before.items[i];
	for (size_t i = 0; i < from.count; i++) {
		struct transfer_group group = from.items[i];
		size_t kept = 0;

		for (size_t j = 0; j < group.count; j++) {
			if (offset_is_wanted(s, run, &group.offsets[j]))
				group.offsets[kept++] = group.offsets[j];
		}
		group.count = kept;
		if (kept > 0)
			to->items[to->count++] = group;
	}
}

/* A group appears once for each run that has it. A run whose files are damaged has no offsets left
 * to lose, and must not stop the one that replaces it. */
static struct groups groups_load_saved(const struct saving *s)
{
	const struct manifest *m = &s->store->manifest;
	struct arena *arena = &s->job->run->arena;
	struct groups saved = {0};

	for (size_t i = 0; i + 1 < m->run_count; i++) {
		struct backup_state state;
		struct err err = {0};
		struct str text;

		if (store_read_run(s->store, m->runs[i], BACKUP_STATE, arena, &text, &err) == 0 &&
		    backup_state_parse(&state, text, arena, &err) == 0)
			groups_add_wanted(s, m->runs[i],
					  (struct groups){state.groups, state.group_count}, &saved);
	}
	return saved;
}

/* Waits for the coordinators of these groups, which need not exist. */
static int groups_probe(struct job *job, struct str *names, size_t name_count, struct err *err)
{
	const struct group_query query = {.with_offsets = true};
	struct group_view *views = arena_array(&job->run->arena, name_count, sizeof(*views));
	size_t count = 0;

	qsort(names, name_count, sizeof(*names), str_order);
	for (size_t i = 0; i < name_count; i++) {
		if (i == 0 || !str_eq(names[i - 1], names[i]))
			views[count++].id = names[i];
	}

	int rc = admin_groups_read(job->connection.client, &query, views, count, &job->run->arena,
				   err);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		if (views[i].error && retry_is_transient(views[i].error)) {
			*err = *views[i].error;
			return err_add(err, err->code, "a group coordinator is unavailable");
		}
	}
	return rc;
}

/* Without Describe on the offsets topic, a listing silently lacks the groups of an offline
 * partition, and the listing's own check needs a prefixed or wildcard ACL. So the saved groups are
 * also requested by name. */
static int groups_await_hidden(const struct saving *s, struct err *err)
{
	struct arena *arena = &s->job->run->arena;
	struct rights rights;

	rights_init(&rights, arena);
	rights_need(&rights, ACL_TOPIC, STR_LIT("__consumer_offsets"), ACL_DESCRIBE);

	int rc = rights_check(&rights, s->job->connection.client, err);

	if (rc != E_KAFKA)
		return rc;
	*err = (struct err){0};

	struct groups saved = groups_load_saved(s);
	struct str *names = arena_array(arena, saved.count + 1, sizeof(*names));

	for (size_t i = 0; i < saved.count; i++)
		names[i] = saved.items[i].name;
	return saved.count > 0 ? groups_probe(s->job, names, saved.count, err) : 0;
}

int backup_groups_read(struct job *job, const struct store *store, const struct spec *spec,
		       struct backup_state *state, struct err *err)
{
	const struct saving s = {.job = job, .store = store, .spec = spec};
	struct groups listed = {0}, wanted = {0};
	struct str *share_groups;
	size_t share_count = 0;
	int rc = groups_await_hidden(&s, err);

	if (rc == 0)
		rc = transfer_read_groups(job->connection.client, NULL, &job->run->arena,
					  &listed.items, &listed.count, &share_groups, &share_count,
					  err);
	if (rc == 0) {
		groups_add_wanted(&s, NULL, listed, &wanted);
	} else if (retry_is_transient(err)) {
		report_stale_groups(job, err);
		*err = (struct err){0};
		job->has_stale_groups = true;
		wanted = groups_load_saved(&s);
	} else {
		return rc;
	}
	state->groups = wanted.items;
	state->group_count = wanted.count;
	if (share_count > 0)
		output_note(job->run, "the state of %s is not backed up",
			    job_count_text(job, (int64_t)share_count, "share group"));
	return 0;
}
