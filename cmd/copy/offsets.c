/* Reads the committed offsets with their records (job/job.h), and chooses the group.
 *
 * The default group is named after FROM and TO only, but copies into different clusters must share
 * neither partitions nor offsets. So it belongs to the target cluster that commits to it first, and
 * the others append their cluster id to its name. While it has no offsets, only the member that is
 * assigned the first partition may commit: that decides between copies that start together.
 *
 * Under options.avoids_group the offsets are committed to memory, for the run's later sessions. */
#include "cmd/copy/copy_int.h"

#include "base/affix.h"
#include "client/admin/admin.h"
#include "client/consumer/retention.h"
#include "client/offsets.h"

#include <string.h>

/* The first version with RequireStable (KIP-447). */
static constexpr int16_t OFFSET_FETCH_STABLE_VERSION = 7;

/* ---- Reading --------------------------------------------------------------------------------- */

struct fetch {
	struct call call;
	struct arena *arena;
	const struct position *wanted;
	size_t count;
	bool is_stable;
};

static struct str cluster_of(struct str identity)
{
	return str_take_until(&identity, '/');
}

static void fetch_prepare(struct call *call, int16_t version)
{
	struct fetch *f = CONTAINER_OF(call, struct fetch, call);
	struct offset_fetch_request *request =
		offsets_fetch(f->arena, version, call->target.key, f->wanted, f->count);

	request->require_stable = f->is_stable && version >= OFFSET_FETCH_STABLE_VERSION;
	call->request = request;
}

/* Replaces f->count with the number of the results, which are in any order. */
static int fetch_run(struct copying *c, struct str group, struct fetch *f, struct position **out,
		     struct err *err)
{
	f->call = (struct call){.target = TO_GROUP(group),
				.api_key = API_OFFSET_FETCH,
				.version_min = 2,
				.version_max = 9, /* topics by name */
				.prepare = fetch_prepare};

	int rc = client_call_all(c->source.client, &f->call, 1, err);

	if (rc == 0 && f->call.rc < 0) {
		*err = f->call.err;
		rc = f->call.rc;
	}

	int code = rc == 0 ? offsets_fetched(&f->call, f->arena, out, &f->count) : 0;

	call_fini(&f->call);
	for (size_t i = 0; rc == 0 && !code && i < f->count; i++)
		if ((*out)[i].error != KERR_UNSTABLE_OFFSET_COMMIT)
			code = (*out)[i].error;
	return code ? admin_error(err, code, STR_NULL, "offsets of group %.*s", STR(group)) : rc;
}

static struct position *kept_fetch(const struct copying *c, const struct fetch *f)
{
	struct position *at = arena_array(f->arena, f->count + 1, sizeof(*at));

	for (size_t i = 0; i < f->count; i++) {
		at[i] = plan_part(c, f->wanted[i].topic, f->wanted[i].partition)->kept;
		if (str_is_null(at[i].topic)) {
			at[i] = f->wanted[i];
			at[i].offset = at[i].leader_epoch = -1;
		}
	}
	return at;
}

struct job_facts offset_facts(const struct stored_offset *o)
{
	const struct copy_target *to = o->part->topic->target;

	return (struct job_facts){.has_offset = o->at.offset >= 0,
				  .has_leader_epoch = o->at.leader_epoch >= 0,
				  .target_had_records = to->had_records,
				  .target_has_records = target_has_records(to),
				  .is_target_compacted = to->is_compacted};
}

static struct stored_offset offset_decode(struct copy_part *part, struct position at,
					  struct arena *arena)
{
	const struct copy_topic *t = part->topic;
	struct stored_offset o = {.part = part, .at = at};

	(void)retention_decode(&o.at, cluster_of(t->line.source), t->id);
	o.job = job_parse(o.at.metadata, &t->line, arena);

	const struct job_facts facts = offset_facts(&o);
	const struct job_last last = o.job.last;

	o.standing = job_standing(&t->line, &o.job, &facts);
	/* A restore moves an offset, but keeps its metadata. */
	if (o.standing == STANDING_OWN && last.next_offset == at.offset)
		o.last = (struct last_record){
			last.offset, last.next_offset, {last.timestamp, last.crc}};
	return o;
}

int offsets_read(struct copying *c, struct str group, const struct position *wanted, size_t count,
		 struct arena *arena, struct stored_offsets *out, struct err *err)
{
	struct fetch f = {.arena = arena, .wanted = wanted, .count = count, .is_stable = wanted};
	struct position *at = nullptr;
	int rc = 0;

	if (!wanted) {
		for (size_t i = 0; i < c->plan_count; i++)
			count += (size_t)c->plan[i]->part_count;
		at = arena_array(arena, count + 1, sizeof(*at));
		for (size_t i = 0; i < c->plan_count; i++)
			for (int32_t j = 0; j < c->plan[i]->part_count; j++)
				at[f.count++] = (struct position){.topic = c->plan[i]->name,
								  .partition = j};
		f.wanted = at;
	}
	if (c->options.avoids_group)
		at = kept_fetch(c, &f);
	else
		rc = fetch_run(c, group, &f, &at, err);
	*out = (struct stored_offsets){arena_array(arena, f.count + 1, sizeof(*out->items)), 0};
	for (size_t i = 0; rc == 0 && i < f.count; i++) {
		struct copy_part *part = plan_part(c, at[i].topic, at[i].partition);

		if (part)
			out->items[out->count++] = offset_decode(part, at[i], arena);
	}
	return rc;
}

void offset_adopt(struct copying *c, const struct stored_offset *o)
{
	struct copy_topic *t = o->part->topic;

	if (o->standing < STANDING_TRANSLATED)
		return;
	c->ids = MAX(c->ids, o->job.ids);
	for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++)
		t->target->owns_subject[part] |= o->job.owns_subject[part];
	if (!t->hashes_all)
		t->layout = MAX(t->layout, o->job.layout);
}

/* ---- The group ------------------------------------------------------------------------------- */

/* The owner of a group's offsets. If several apply, the last in this order wins. */
enum owner {
	OWNER_NONE,
	OWNER_LIKELY_OTHER, /* no record, and beyond what the target can hold */
	OWNER_LIKELY_US,    /* no record, or translated */
	OWNER_US,
	OWNER_OTHER, /* another target cluster */
};

static struct str group_name(char *text)
{
	for (char *c = text; *c; c++)
		if (!strchr("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-",
			    *c))
			*c = '_';
	return str_of(text);
}

void offsets_name_group(struct copying *c)
{
	const struct copy_options *o = &c->options;

	c->owns_group = o->group || o->avoids_group;
	if (o->group) {
		c->group = str_of(o->group);
		return;
	}

	const struct str name =
		group_name(arena_printf(&c->arena, "kavka-copy.%s.%s", o->from, o->to));

	c->group = str_of(arena_printf(&c->arena, "%s%.*s", o->group_prefix ? o->group_prefix : "",
				       STR(name)));
}

static enum owner offset_owner(const struct copying *c, const struct stored_offset *o)
{
	if (o->standing == STANDING_ABSENT)
		return OWNER_NONE;
	if (o->standing == STANDING_TRANSLATED)
		return OWNER_LIKELY_US;
	if (o->job.target.len > 0 && !o->job.is_reset)
		return str_eq(cluster_of(o->job.target), c->target_cluster_id) ? OWNER_US
									       : OWNER_OTHER;
	if (c->is_same_cluster || o->standing == STANDING_OWN ||
	    o->part->topic->target->had_records)
		return OWNER_LIKELY_US;
	return o->at.offset > 0 ? OWNER_LIKELY_OTHER : OWNER_NONE;
}

/* An enum owner, or an error. */
static int group_owner(struct copying *c, struct str group, struct err *err)
{
	enum owner owner = OWNER_NONE;
	struct stored_offsets all;
	struct arena arena;

	arena_init(&arena);

	const int rc = offsets_read(c, group, nullptr, 0, &arena, &all, err);

	for (size_t i = 0; i < all.count; i++)
		owner = MAX(owner, offset_owner(c, &all.items[i]));
	arena_fini(&arena);
	return rc < 0 ? rc : (int)owner;
}

int offsets_choose_group(struct copying *c, struct err *err)
{
	if (c->owns_group || c->plan_count == 0)
		return 0;

	const int owner = group_owner(c, c->group, err);

	c->owns_group = owner == OWNER_US;
	if (owner < 0 || c->owns_group)
		return MIN(owner, 0);

	const struct str spare = group_name(
		arena_printf(&c->arena, "%.*s.%.*s", STR(c->group), STR(c->target_cluster_id)));
	const int spare_owner = group_owner(c, spare, err);
	/* ACLs may name the default group literally. */
	const bool is_denied =
		spare_owner == E_KAFKA && err->kafka_error == KERR_GROUP_AUTHORIZATION_FAILED;

	if (is_denied && owner == OWNER_OTHER)
		return err_add(err, E_KAFKA, "group %.*s is for another target cluster",
			       STR(c->group));
	if (spare_owner < 0 && !is_denied)
		return spare_owner;

	const bool moves = !is_denied && (spare_owner != OWNER_NONE || owner == OWNER_OTHER ||
					  owner == OWNER_LIKELY_OTHER);

	if (moves && spare_owner == OWNER_NONE)
		copying_note(c, "group %.*s has the progress of another copy: using group %.*s",
			     STR(c->group), STR(spare));
	if (moves) {
		c->yielded_group = c->group;
		c->group = spare;
	}
	c->owns_group = moves || owner != OWNER_NONE;
	return 0;
}

int offsets_claim_group(struct copying *c, struct err *err)
{
	const uint64_t assignment_number = c->assignment_number;
	const int owner = group_owner(c, c->group, err);

	if (owner < 0 || c->assignment_number != assignment_number)
		return MIN(owner, 0);
	if (owner == OWNER_NONE)
		return c->plan[0]->parts[0].is_assigned;
	c->owns_group = owner != OWNER_OTHER;
	c->is_outdated |= !c->owns_group;
	return c->owns_group;
}
