/* The progress of a copy: committed offsets whose metadata, the stamp, names source and target by
 * cluster id and topic id.
 *
 * A partition resumes from an offset that has the stamp of this copy. An offset with another stamp
 * was reached for another target, or for a topic that is gone: the partition starts over. An offset
 * without a stamp was set by release 6ca9c02 or by another tool. It counts if the target
 * has ever had records, since an empty one cannot hold the records before that offset. An offset
 * beyond the end of its partition never counts: the log was truncated at an unknown point. Any
 * other is committed with its leader epoch, by which the consumer detects a truncation (KIP-320),
 * and with its last record, which reveals a rollback within one epoch (history.c).
 *
 * `migrate` and `restore` translate the offsets of groups and keep their metadata. Such an offset
 * has the stamp of another source, and no leader epoch. It counts if the target is the same, or has
 * moved along with the source.
 *
 * A partition's start offset is committed with the stamp before its first record is sent. So the
 * decision is made once, while the target is still as it was found. That also renews an offset that
 * has not moved, as does a long run from time to time: under group.protocol=consumer, or in a group
 * shared with another copy, offsets expire by the time of their commit.
 *
 * The stamp is followed by the topic's layout, so that records keep their partitions after either
 * topic has grown: the partition counts then no longer determine it.
 *
 * The default group is named after FROM and TO only, but copies into different clusters must share
 * neither partitions nor offsets. So it belongs to the target cluster that commits to it first, and
 * the others append their cluster id to its name. While it has no offsets, only the member that is
 * assigned the first partition may commit: that decides between copies that start together.
 *
 * Under options.avoids_group the offsets are committed to memory, for the run's later sessions. */
#include "cmd/copy/copy_int.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/warning.h"
#include "client/admin/admin.h"
#include "client/admin/admin_group.h"
#include "client/consumer/commit_fields.h"
#include "client/consumer/retention.h"
#include "client/offsets.h"
#include "transfer/continuity.h"
#include "transfer/group_list.h"
#include "transfer/transfer.h"

#include <inttypes.h>
#include <string.h>
#include <strings.h>

#define STAMP_PREFIX COMMIT_COPY_WORD " "
/* How often the offsets of idle partitions are committed again; they are kept for days. */
#define RENEW_MS (INT64_C(3600) * 1000)
/* Offsets in one request: the coordinator writes them as one batch, of 1 MB at most by default. */
#define COMMIT_OFFSETS_MAX 1000
/* The first version with RequireStable (KIP-447). */
#define OFFSET_FETCH_STABLE_VERSION 7

static const char *const layout_suffixes[] = {
	[LAYOUT_BY_KEY] = "",
	[LAYOUT_KEPT] = " kept",
	[LAYOUT_MIRRORED] = " mirrored",
};

/* ---- Names ----------------------------------------------------------------------------------- */

static struct str group_name(char *text)
{
	for (char *c = text; *c; c++)
		if (!strchr("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-",
			    *c))
			*c = '_';
	return str_of(text);
}

void checkpoint_init(struct copying *c)
{
	const struct copy_options *o = &c->options;
	struct str generated;

	c->owns_group = o->group != NULL || o->avoids_group;
	if (o->group) {
		c->group = str_of(o->group);
		return;
	}
	generated = group_name(arena_printf(&c->arena, "kavka-copy.%s.%s", o->from, o->to));
	c->group = str_of(arena_printf(&c->arena, "%s%.*s", o->group_prefix ? o->group_prefix : "",
				       STR(generated)));
}

void checkpoint_stamp(struct copying *c, struct copy_topic *t)
{
	struct arena *arena = &c->session_arena;
	struct str target =
		topic_identity(arena, &c->target_cluster_id, t->target->name, t->target->id);

	t->stamp =
		str_of(arena_printf(arena, STAMP_PREFIX "%.*s %.*s", STR(t->origin), STR(target)));
}

static bool is_stamp(struct str metadata)
{
	return metadata.len >= strlen(STAMP_PREFIX) &&
	       memcmp(metadata.data, STAMP_PREFIX, strlen(STAMP_PREFIX)) == 0;
}

/* The enum copy_layout that this suffix stands for, or -1. */
static int layout_parse(struct str suffix)
{
	for (size_t i = 0; i < ARRAY_LEN(layout_suffixes); i++)
		if (str_is(suffix, layout_suffixes[i]))
			return (int)i;
	return -1;
}

/* The enum copy_layout in an offset's metadata; -1 if it lacks the topic's stamp. */
static int stamp_layout(const struct copy_topic *t, struct str metadata)
{
	if (metadata.len < t->stamp.len || memcmp(metadata.data, t->stamp.data, t->stamp.len) != 0)
		return -1;
	return layout_parse(
		(struct str){metadata.data + t->stamp.len, metadata.len - t->stamp.len});
}

struct stamp {
	struct str source, target, suffix;
};

static struct str text_before(struct str text, char separator)
{
	const char *end = memchr(text.data, separator, text.len);

	return end ? (struct str){text.data, (size_t)(end - text.data)} : text;
}

static struct str text_from(struct str text, size_t pos)
{
	pos = MIN(pos, text.len);
	return (struct str){text.data + pos, text.len - pos};
}

static struct stamp stamp_parse(struct str text)
{
	struct stamp stamp;

	text = text_from(text, strlen(STAMP_PREFIX));
	stamp.source = text_before(text, ' ');
	text = text_from(text, stamp.source.len + 1);
	stamp.target = text_before(text, ' ');
	stamp.suffix = text_from(text, stamp.target.len);
	return stamp;
}

/* The layout of an offset that was translated for this copy's source and counts; else -1. */
static int translated_layout(const struct copying *c, const struct copy_topic *t,
			     const struct position *at)
{
	struct stamp old;
	bool was_same_cluster;

	if (!is_stamp(at->metadata) || at->leader_epoch >= 0)
		return -1;
	old = stamp_parse(at->metadata);
	if (str_eq(old.source, t->origin))
		return -1;
	was_same_cluster = str_eq(text_before(old.source, '/'), text_before(old.target, '/'));
	if (str_eq(old.target, stamp_parse(t->stamp).target) ||
	    (was_same_cluster && c->is_same_cluster && t->target->had_records))
		return layout_parse(old.suffix);
	return -1;
}

/* What follows the last slash is the target's topic id, and the layout. */
static bool stamp_has_target_cluster(struct str stamp, struct str cluster_id)
{
	while (stamp.len > 0 && stamp.data[stamp.len - 1] != '/')
		stamp.len--;
	if (stamp.len < cluster_id.len + 2)
		return false;
	stamp = (struct str){stamp.data + stamp.len - cluster_id.len - 2, cluster_id.len + 1};
	return stamp.data[0] == ' ' &&
	       (cluster_id.len == 0 ||
		memcmp(stamp.data + 1, cluster_id.data, cluster_id.len) == 0);
}

/* ---- Advancing ------------------------------------------------------------------------------- */

static void part_count_copied(struct copying *c, struct copy_part *part, int64_t count)
{
	part->topic->copied_count += count;
	c->copied_count += count;
	if (count > 0 && !part->topic->failure.code)
		part->topic->is_failure_reported = false;
}

void checkpoint_end_part(struct copying *c, struct copy_part *part)
{
	if (part->is_done)
		return;
	part->is_done = true;
	c->left_count--;
	/* It fails for the partitions of other members. */
	(void)!consumer_pause(c->reader.consumer, part->topic->name, part->index, true);
}

static void part_check_done(struct copying *c, struct copy_part *part, int64_t offset)
{
	if (offset >= part->end_offset)
		checkpoint_end_part(c, part);
}

void checkpoint_note_gap(struct copying *c, struct copy_part *part, int64_t offset,
			 int64_t log_start_offset)
{
	const struct resume_point at = {part->topic->name, part->index, offset};
	struct err why;

	if (offset >= part->end_offset || part->topic->is_gap_noted ||
	    continuity_gap(at, log_start_offset, &why) == 0)
		return;
	part->topic->is_gap_noted = true;
	outcome_warn(c, part->topic, COPY_INCOMPLETE, "%s", err_message(&why));
}

static void part_move(struct copying *c, struct copy_part *part, int64_t offset,
		      int32_t leader_epoch)
{
	if (c->dirty_count == 0)
		c->commit_ms = clock_mono_ms() + COMMIT_MS;
	if (!part->is_dirty) {
		c->dirty = grow_array(c->dirty, c->dirty_count, &c->dirty_cap,
				      sizeof(struct copy_part *));
		c->dirty[c->dirty_count++] = part;
	}
	part->is_dirty = true;
	part->next_offset = offset;
	part->next_epoch = leader_epoch;
}

void checkpoint_advance(struct copying *c, struct copy_part *part, int64_t offset,
			int32_t leader_epoch)
{
	part_move(c, part, offset, leader_epoch);
	part_check_done(c, part, offset);
}

/* ---- Reading --------------------------------------------------------------------------------- */

struct fetch {
	struct call call;
	struct arena *arena;
	const struct position *wanted;
	size_t count;
	bool is_stable;
};

static void fetch_prepare(struct call *call, int16_t version)
{
	struct fetch *f = CONTAINER_OF(call, struct fetch, call);
	struct offset_fetch_request *request =
		offsets_fetch(f->arena, version, call->target.key, f->wanted, f->count);

	request->require_stable = f->is_stable && version >= OFFSET_FETCH_STABLE_VERSION;
	call->request = request;
}

static struct position *kept_fetch(const struct copying *c, const struct position *wanted,
				   size_t count, struct arena *arena)
{
	struct position *at = arena_array(arena, count + 1, sizeof(*at));

	for (size_t i = 0; i < count; i++) {
		at[i] = plan_part(c, wanted[i].topic, wanted[i].partition)->kept;
		if (str_is_null(at[i].topic)) {
			at[i] = wanted[i];
			at[i].offset = at[i].leader_epoch = -1;
		}
	}
	return at;
}

/* Parses and removes the fields that precede the stamp of a fetched offset. */
static void part_decode(struct copying *c, struct copy_part *part, struct position *at)
{
	const struct copy_topic *t = part->topic;

	(void)retention_decode(at, text_before(t->origin, '/'), t->id);
	history_parse(part, at);
	part->has_offset = at->offset >= 0;
	if (stamp_layout(t, at->metadata) >= 0) {
		resume_recall(c, part);
		return;
	}
	part->committed_last = (struct last_record){0};
	if (translated_layout(c, t, at) >= 0) {
		resume_recall(c, part);
		return;
	}

	const struct job_fields old = part->committed;

	/* The decisions concern the target, and so outlast a source that was created again. */
	part->committed = (struct job_fields){0};
	if (is_stamp(at->metadata) &&
	    str_eq(stamp_parse(at->metadata).target, stamp_parse(t->stamp).target))
		t->target->key_rule = MAX(t->target->key_rule, old.key_rule);
	/* Whoever has reset the offset means it for the topics of today. */
	if (old.is_reset)
		at->metadata = STR_LIT("");
}

/* Gives the group's offsets in *out, in any order; `error` where one is not known yet: with
 * `is_stable`, while a transaction that commits it is undecided. Sets `committed_last`. */
static int checkpoint_fetch(struct copying *c, struct str group, bool is_stable,
			    const struct position *wanted, size_t *count, struct arena *arena,
			    struct position **out, struct err *err)
{
	struct fetch f = {.call = {.target = TO_GROUP(group),
				   .api_key = API_OFFSET_FETCH,
				   .version_min = 2,
				   .version_max = 9, /* topics by name */
				   .prepare = fetch_prepare},
			  .arena = arena,
			  .wanted = wanted,
			  .count = *count,
			  .is_stable = is_stable};
	int rc, code = 0;

	if (c->options.avoids_group) {
		*out = kept_fetch(c, wanted, *count, arena);
		return 0;
	}
	rc = client_call_all(c->source.client, &f.call, 1, err);
	if (rc == 0 && f.call.rc < 0) {
		*err = f.call.err;
		rc = f.call.rc;
	}
	if (rc == 0)
		code = offsets_fetched(&f.call, arena, out, count);
	call_fini(&f.call);
	for (size_t i = 0; rc == 0 && !code && i < *count; i++)
		if ((*out)[i].error != KERR_UNSTABLE_OFFSET_COMMIT)
			code = (*out)[i].error;
	if (code)
		return admin_error(err, code, STR_NULL, "offsets of group %.*s", STR(group));
	for (size_t i = 0; rc == 0 && i < *count; i++) {
		struct position *at = &(*out)[i];
		struct copy_part *part = plan_part(c, at->topic, at->partition);

		if (part)
			part_decode(c, part, at);
	}
	return rc;
}

/* The owner of a group's offsets. If several apply, the last in this order wins. */
enum owner {
	OWNER_NONE,
	OWNER_LIKELY_OTHER, /* no stamp, and beyond what the target can hold */
	OWNER_LIKELY_US,    /* no stamp, or translated */
	OWNER_US,
	OWNER_OTHER, /* another target cluster */
};

static enum owner offset_owner(const struct copying *c, const struct position *at)
{
	const struct copy_part *part = plan_part(c, at->topic, at->partition);

	if (!part || at->offset < 0)
		return OWNER_NONE;
	if (translated_layout(c, part->topic, at) >= 0)
		return OWNER_LIKELY_US;
	if (is_stamp(at->metadata))
		return stamp_has_target_cluster(at->metadata, c->target_cluster_id) ? OWNER_US
										    : OWNER_OTHER;
	if (c->is_same_cluster || part->topic->target->had_records)
		return OWNER_LIKELY_US;
	return at->offset > 0 ? OWNER_LIKELY_OTHER : OWNER_NONE;
}

/* The group's offsets for all partitions of the plan. */
static int group_offsets(struct copying *c, struct str group, struct arena *arena,
			 struct position **out, size_t *count, struct err *err)
{
	struct position *wanted = NULL;
	size_t cap = 0;
	int rc;

	*count = 0;
	for (size_t i = 0; i < c->plan_count; i++) {
		for (int32_t j = 0; j < c->plan[i]->part_count; j++) {
			wanted = grow_array(wanted, *count, &cap, sizeof(*wanted));
			wanted[(*count)++] =
				(struct position){.topic = c->plan[i]->name, .partition = j};
		}
	}
	rc = checkpoint_fetch(c, group, false, wanted, count, arena, out, err);
	free(wanted);
	return rc;
}

/* An enum owner, or an error. */
static int group_owner(struct copying *c, struct str group, struct err *err)
{
	enum owner owner = OWNER_NONE;
	struct position *at;
	struct arena arena;
	size_t count;
	int rc;

	arena_init(&arena);
	rc = group_offsets(c, group, &arena, &at, &count, err);
	for (size_t i = 0; rc == 0 && i < count; i++)
		owner = MAX(owner, offset_owner(c, &at[i]));
	arena_fini(&arena);
	return rc < 0 ? rc : (int)owner;
}

int checkpoint_choose_group(struct copying *c, struct err *err)
{
	struct str spare;
	int owner, spare_owner;
	bool moves;

	if (c->owns_group || c->plan_count == 0)
		return 0;
	owner = group_owner(c, c->group, err);
	c->owns_group = owner == OWNER_US;
	if (owner < 0 || c->owns_group)
		return MIN(owner, 0);
	spare = group_name(
		arena_printf(&c->arena, "%.*s.%.*s", STR(c->group), STR(c->target_cluster_id)));
	spare_owner = group_owner(c, spare, err);
	/* ACLs may name the default group literally. */
	if (spare_owner == E_KAFKA && err->kafka_error == KERR_GROUP_AUTHORIZATION_FAILED) {
		if (owner == OWNER_OTHER)
			return err_add(err, E_KAFKA, "group %.*s is for another target cluster",
				       STR(c->group));
		moves = false;
	} else if (spare_owner < 0) {
		return spare_owner;
	} else {
		moves = spare_owner != OWNER_NONE || owner == OWNER_OTHER ||
			owner == OWNER_LIKELY_OTHER;
	}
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

/* An offset for another target makes its partition start over. But if this target was restored or
 * migrated from that one, it has the records up to some time, which only the user knows. */
static int part_check_restored(struct copying *c, const struct copy_part *part,
			       const struct position *at, struct err *err)
{
	struct copy_topic *t = part->topic;
	int rc;

	if (!is_stamp(at->metadata) || !t->target->had_records || t->target->is_emptied ||
	    part->must_seek || t->is_lineage_checked)
		return 0;

	const struct stamp old = stamp_parse(at->metadata);

	if (!str_eq(old.source, t->origin))
		return 0;
	rc = transfer_is_copy_of(c->target.client, t->target->name, t->target->id, old.target, err);
	t->is_lineage_checked = rc == 0;
	if (rc <= 0)
		return rc;
	err_set(err, E_EXISTS,
		"%.*s was restored or migrated, so starting over would repeat its records; copy "
		"%.*s alone with --group %.*s and --offset, such as @TIME of the backup",
		STR(t->target->name), STR(t->name), STR(c->group));
	/* The error ends the session, and the next one goes on with any other topics. */
	outcome_skip_topic(c, t, err);
	return E_EXISTS;
}

/* The default group has the offsets of a target that was migrated from another cluster. */
static int group_check_yielded(struct copying *c, struct arena *arena, struct err *err)
{
	struct position *at;
	size_t count;
	int rc = group_offsets(c, c->yielded_group, arena, &at, &count, err);

	for (size_t i = 0; rc == 0 && i < count; i++) {
		const struct copy_part *part = plan_part(c, at[i].topic, at[i].partition);

		if (part)
			rc = part_check_restored(c, part, &at[i], err);
	}
	return rc;
}

static void rivals_add(const struct copying *c, const struct copy_topic *t,
		       const struct group_view *group, struct rivals *out)
{
	const struct stamp ours = stamp_parse(t->stamp);
	enum key_rule rule = KEYS_UNDECIDED;
	bool is_same_selection = false;

	for (size_t i = 0; i < group->offset_count; i++) {
		struct position at = group->offsets[i];
		struct copy_part part;

		at.metadata = retention_strip(at.metadata);
		history_parse(&part, &at);
		if (!is_stamp(at.metadata) || !str_eq(stamp_parse(at.metadata).target, ours.target))
			continue;
		out->any = group->id;
		rule = MAX(rule, part.committed.key_rule);
		is_same_selection |= str_eq(stamp_parse(at.metadata).source, ours.source) &&
				     part.committed.deleter_id != 0 &&
				     part.committed.deleter_id == c->options.filter_id;
	}
	if (rule == KEYS_OWN && !is_same_selection)
		out->deleter = group->id;
}

static int groups_load(struct copying *c, struct err *err)
{
	const struct group_query query = {.with_offsets = true};
	struct arena *arena = &c->session_arena;
	struct group_list listed;
	int rc = group_list_read(&listed, c->source.client, arena, err);

	/* A cluster may refuse to list groups at all. */
	if (rc < 0 && rc != E_UNSUPPORTED &&
	    (rc != E_KAFKA || err->kafka_error != KERR_CLUSTER_AUTHORIZATION_FAILED))
		return rc;

	struct group_view *views = arena_array(arena, listed.count + 1, sizeof(*views));
	size_t count = 0;

	for (size_t i = 0; i < listed.count; i++)
		if (!listed.items[i].is_share)
			views[count++] = group_view_of(listed.items[i].name, false);
	rc = count > 0 ? admin_groups_read(c->source.client, &query, views, count, arena, err) : 0;
	for (size_t i = 0; rc == 0 && i < count; i++)
		if (views[i].error &&
		    views[i].error->kafka_error != KERR_GROUP_AUTHORIZATION_FAILED)
			rc = group_offsets_check(&views[i], NULL, err);
	if (rc < 0)
		return rc;
	c->groups = views;
	c->group_count = count;
	return 0;
}

int checkpoint_find_rivals(struct copying *c, const struct copy_topic *t, struct rivals *out,
			   struct err *err)
{
	int rc = c->groups ? 0 : groups_load(c, err);

	*out = (struct rivals){0};
	for (size_t i = 0; rc == 0 && i < c->group_count; i++)
		if (c->options.avoids_group || !str_eq(c->groups[i].id, c->group))
			rivals_add(c, t, &c->groups[i], out);
	return rc;
}

/* Up to release 0.6.0, --pipe partitioned everything by key. So the layout of a piped copy that has
 * begun comes from its offsets alone. */
static void layouts_forget_inferred(const struct copying *c, const struct position *offsets,
				    size_t count)
{
	for (const struct position *at = offsets; at < offsets + count; at++) {
		const struct copy_part *part = plan_part(c, at->topic, at->partition);

		if (!part || at->offset < 0 || !part->topic->target->had_records)
			continue;
		if (!is_stamp(at->metadata) || stamp_layout(part->topic, at->metadata) >= 0 ||
		    translated_layout(c, part->topic, at) >= 0)
			part->topic->layout = LAYOUT_BY_KEY;
	}
}

int checkpoint_recall(struct copying *c, struct err *err)
{
	struct position *at;
	struct arena arena;
	size_t count;
	int rc;

	if (c->plan_count == 0)
		return 0;
	c->had_offsets = false;
	c->groups = NULL;
	arena_init(&arena);
	rc = group_offsets(c, c->group, &arena, &at, &count, err);
	if (rc == 0 && c->options.pipe)
		layouts_forget_inferred(c, at, count);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		const struct copy_part *part = plan_part(c, at[i].topic, at[i].partition);
		int layout;

		if (!part)
			continue;
		layout = MAX(stamp_layout(part->topic, at[i].metadata),
			     translated_layout(c, part->topic, &at[i]));
		if (layout >= 0)
			resume_inspect(c, part, at[i].offset);
		else if (at[i].offset >= 0 && !is_stamp(at[i].metadata))
			c->resume.has_bare_offset |= part->topic->target->had_records;
		/* Dead letters have no layout, and no one target to check. */
		if (c->options.to_origin)
			continue;
		c->had_offsets |= at[i].offset >= 0;
		if (layout > (int)part->topic->layout)
			part->topic->layout = (enum copy_layout)layout;
		part->topic->is_lineage_checked |= layout >= 0;
		if (layout >= 0)
			placement_recall(part);
		if (layout < 0)
			rc = part_check_restored(c, part, &at[i], err);
		else if (!part->committed.is_reset)
			rc = emptied_check(c, part, &at[i], err);
	}
	if (rc == 0 && !str_is_null(c->yielded_group) && !c->options.to_origin)
		rc = group_check_yielded(c, &arena, err);
	if (rc == 0)
		rc = resume_admit(c, err);
	if (rc == 0 && c->options.avoids_group)
		targets_report_contents(c);
	for (size_t i = 0; rc == 0 && i < c->plan_count; i++)
		c->plan[i]->target->is_emptied = false;
	arena_fini(&arena);
	return rc;
}

/* For a member of a group that had no offsets. 1: it may go on, 0: not yet, or an error. */
static int group_claim(struct copying *c, struct err *err)
{
	uint64_t assignment_number = c->assignment_number;
	int owner = group_owner(c, c->group, err);

	if (owner < 0 || c->assignment_number != assignment_number)
		return MIN(owner, 0);
	if (owner == OWNER_NONE)
		return c->plan[0]->parts[0].is_assigned;
	c->owns_group = owner != OWNER_OTHER;
	c->is_outdated |= !c->owns_group;
	return c->owns_group;
}

bool checkpoint_resumes_at(const struct copying *c, const struct copy_part *part,
			   const struct position *at)
{
	const struct copy_topic *t = part->topic;

	if (part->must_seek || at->offset < 0 || part->is_truncated)
		return false;
	return stamp_layout(t, at->metadata) >= 0 || translated_layout(c, t, at) >= 0 ||
	       (!is_stamp(at->metadata) && t->target->had_records);
}

/* The offset at which an assigned partition resumes, given the group's committed offset. */
static int64_t part_resume_offset(struct copying *c, struct copy_part *part,
				  const struct position *at)
{
	struct copy_topic *t = part->topic;

	if (part->must_seek || at->offset < 0)
		return MAX(part->start_offset, part->reset_offset);
	if (part->is_truncated && at->offset <= part->listed.high_watermark) {
		warning(WARN_EVENT,
			"%.*s-%d was rolled back, and has other records before offset %" PRId64
			": starting over, which may repeat records in %.*s",
			STR(t->name), part->index, at->offset, STR(t->target->name));
		return part->listed.log_start_offset;
	}
	if (part->is_truncated) {
		warning(WARN_EVENT,
			"%.*s-%d ends at offset %" PRId64 ", before the committed offset %" PRId64
			": starting over, which may repeat records in %.*s",
			STR(t->name), part->index, part->listed.high_watermark, at->offset,
			STR(t->target->name));
		return part->listed.log_start_offset;
	}
	if (stamp_layout(t, at->metadata) >= 0)
		return at->offset;
	if (translated_layout(c, t, at) >= 0) {
		if (!t->is_adoption_noted)
			copying_note(c,
				     "%.*s was migrated or restored: continuing at the translated "
				     "offsets",
				     STR(t->name));
		t->is_adoption_noted = true;
		return at->offset;
	}
	if (!is_stamp(at->metadata) && t->target->had_records) {
		if (!t->is_adoption_noted)
			copying_note(
				c,
				"the committed offsets of %.*s name no target: taking them for "
				"those of %.*s",
				STR(t->name), STR(t->target->name));
		t->is_adoption_noted = true;
		return at->offset;
	}
	if (!t->is_restart_noted && t->target->had_records)
		warning(WARN_EVENT,
			"the committed offsets of %.*s are not for this %.*s: starting over, "
			"which may repeat records there",
			STR(t->name), STR(t->target->name));
	else if (!t->is_restart_noted)
		copying_note(c,
			     "the committed offsets of %.*s are not for this %.*s: starting over",
			     STR(t->name), STR(t->target->name));
	t->is_restart_noted = true;
	return part->start_offset;
}

/* part_resume_offset(), raised to the log start offset. Notes the consequences for the target. */
static int64_t part_begin_offset(struct copying *c, struct copy_part *part,
				 const struct position *at)
{
	struct copy_topic *t = part->topic;
	int64_t offset = part_resume_offset(c, part, at);
	bool is_new = at->offset < 0 && part->index == 0 && !c->options.to_origin;
	/* The records of a shared target are explained by the offsets of its other sources. */
	bool may_repeat = t->target->had_records && !part->must_seek && !t->has_progress &&
			  !(t->target->is_shared && c->had_offsets);

	if (is_new && t->target->is_shared && !t->is_model)
		copying_note(c,
			     "%.*s is a new source of %.*s, whose configs are not changed: check "
			     "that its retention is long enough",
			     STR(t->name), STR(t->target->name));
	if (is_new && may_repeat && !t->target->is_restart_noted) {
		t->target->is_restart_noted = true;
		warning(WARN_EVENT,
			"%.*s has no committed offsets, but %.*s has had records: if an "
			"earlier copy wrote them, they are repeated",
			STR(t->name), STR(t->target->name));
	}
	checkpoint_note_gap(c, part, offset, part->listed.log_start_offset);
	return MAX(offset, part->listed.log_start_offset);
}

int checkpoint_preview(struct copying *c, struct err *err)
{
	struct position *at;
	size_t count;
	int rc;

	if (c->plan_count == 0)
		return 0;
	rc = group_offsets(c, c->group, &c->session_arena, &at, &count, err);
	if (rc == 0)
		rc = plan_update_ends(c, at, count, err);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct copy_part *part = plan_part(c, at[i].topic, at[i].partition);
		int64_t left_count;

		if (!part || part->is_skipped || part->topic->is_skipped)
			continue;
		part->next_offset = part_begin_offset(c, part, &at[i]);
		part->is_positioned = true;
		if (c->options.to_origin)
			continue;
		left_count =
			MIN(part->end_offset, part->listed.last_stable_offset) - part->next_offset;
		if (c->options.records_max >= 0)
			left_count = MIN(left_count, c->options.records_max - c->copied_count);
		part_count_copied(c, part, MAX(left_count, (int64_t)0));
	}
	return rc;
}

static void part_position(struct copying *c, struct copy_part *part, const struct position *at)
{
	struct copy_topic *t = part->topic;
	int64_t offset = part_begin_offset(c, part, at);
	int layout = stamp_layout(t, at->metadata);
	bool resumes = layout >= 0 && offset == at->offset && !part->must_seek;
	int32_t leader_epoch = resumes ? at->leader_epoch : -1;

	history_set(c, part, resumes ? part->committed_last : (struct last_record){0});
	tombstones_position(part, checkpoint_resumes_at(c, part, at));
	part->is_positioned = true;
	reader_resume(&c->reader, part->span, offset, leader_epoch);
	if (!t->hashes_all)
		t->layout = (enum copy_layout)MAX((int)t->layout, layout);
	part_move(c, part, offset, leader_epoch);
	/* After a leader change the same end may follow other records: the consumer checks. */
	if (offset != part->end_offset || leader_epoch < 0 ||
	    leader_epoch >= part->listed.leader_epoch)
		part_check_done(c, part, offset);
}

static bool part_is_wanted(const struct copy_part *part)
{
	if (part->is_done)
		return false;
	return part->is_assigned ? !part->is_positioned : part->end_offset != COPY_NO_END;
}

static void part_load(struct copying *c, struct copy_part *part, const struct position *at)
{
	bool is_ours = stamp_layout(part->topic, at->metadata) >= 0;

	if (is_ours && part->doubt_count > 0 && at->offset >= part->doubt_offset) {
		part_count_copied(c, part, part->doubt_count);
		c->written_count += c->doubt_count;
		c->doubt_count = 0;
		origin_settle_doubt(part->topic);
	}
	part->doubt_count = 0;
	if (part->is_assigned)
		part_position(c, part, at);
	else if (is_ours && !part->must_seek && !part->is_truncated)
		part_check_done(c, part, at->offset);
}

/* Whether this member has received its assignment, which may be empty. */
static bool group_has_assigned(const struct copying *c)
{
	return consumer_stats(c->reader.consumer)->rebalance_count > 0 || c->assignment_number > 0;
}

static bool
described_leaves_out(const struct consumer_group_describe_response_described_group *group,
		     struct str member_id)
{
	if (group->error_code || group->assignment_epoch != group->group_epoch)
		return false;
	for (int32_t i = 0; i < group->members_count; i++)
		if (str_eq(group->members[i].member_id, member_id))
			return group->members[i].target_assignment.topic_partitions_count == 0;
	return false;
}

/* Under group.protocol=consumer, heartbeats do not distinguish an empty assignment from one that is
 * not yet computed or released. 1: other members own all partitions, 0: unknown, or an error. */
static int group_leaves_out(struct copying *c, struct arena *arena, struct err *err)
{
	struct consumer_group_describe_request request = {.group_ids = &c->group,
							  .group_ids_count = 1};
	struct consumer_group_describe_response *response;
	int rc;

	if (strcasecmp(client_config_str(c->source.config, CC_GROUP_PROTOCOL), "consumer") != 0 ||
	    consumer_generation(c->reader.consumer) <= 0)
		return 0;
	rc = client_call(c->source.client, TO_GROUP(c->group), API_CONSUMER_GROUP_DESCRIBE,
			 &request, arena, (void **)&response, NULL, err);
	if (rc < 0)
		return rc;
	return response->groups_count == 1 &&
	       described_leaves_out(response->groups,
				    str_of(consumer_member_id(c->reader.consumer)));
}

static int checkpoint_load_in(struct copying *c, struct arena *arena, struct err *err)
{
	/* Between two assignments it is not known which partitions are other members'. */
	bool knows_share =
		c->assigned_count > 0 || (c->assignment_number == 0 && group_has_assigned(c));
	struct position *wanted = arena_array(arena, c->left_count + 1, sizeof(*wanted)), *at;
	uint64_t assignment_number = c->assignment_number;
	bool renews = clock_mono_ms() >= c->renew_ms;
	size_t count = 0;
	int rc;

	if (renews)
		c->renew_ms = clock_mono_ms() + RENEW_MS;
	for (size_t i = 0; i < c->plan_count; i++) {
		for (int32_t j = 0; j < c->plan[i]->part_count; j++) {
			struct copy_part *part = &c->plan[i]->parts[j];

			if (renews && part->is_positioned)
				part_move(c, part, part->next_offset, part->next_epoch);
			/* options.offset is for the first assignment only. */
			if (knows_share && !part->is_assigned && part->must_seek)
				resume_give_up_seek(part);
			if (part_is_wanted(part))
				wanted[count++] = (struct position){.topic = c->plan[i]->name,
								    .partition = j};
		}
	}
	if (count == 0)
		return 0;
	/* The previous owner's last transaction may still be undecided. */
	rc = checkpoint_fetch(c, c->group, true, wanted, &count, arena, &at, err);
	/* Another run may have copied records that were appended after the plan was made. */
	if (rc == 0)
		rc = plan_update_ends(c, at, count, err);
	/* The offsets may have been read before the previous owner's last commit. */
	if (c->assignment_number != assignment_number)
		return rc;
	for (size_t i = 0; rc == 0 && i < count; i++) {
		struct copy_part *part = plan_part(c, at[i].topic, at[i].partition);

		if (part && part_is_wanted(part) && !at[i].error)
			part_load(c, part, &at[i]);
	}
	return rc;
}

int checkpoint_load(struct copying *c, struct err *err)
{
	struct arena arena;
	int rc;

	arena_init(&arena);
	rc = group_has_assigned(c) ? 1 : group_leaves_out(c, &arena, err);
	if (rc > 0 && !c->owns_group)
		rc = group_claim(c, err);
	if (rc > 0)
		rc = checkpoint_load_in(c, &arena, err);
	arena_fini(&arena);
	return rc;
}

/* ---- Writing --------------------------------------------------------------------------------- */

int checkpoint_write(struct copying *c, struct err *err)
{
	struct position *at = xcalloc(c->dirty_count + 1, sizeof(*at));
	struct arena arena;
	int rc = 0;

	arena_init(&arena);
	for (size_t i = 0; i < c->dirty_count; i++) {
		const struct copy_topic *t = c->dirty[i]->topic;
		const char *last = history_format(c, c->dirty[i], &arena);

		at[i] = (struct position){
			.topic = t->name,
			.partition = c->dirty[i]->index,
			.offset = c->dirty[i]->next_offset,
			.leader_epoch = c->dirty[i]->next_epoch,
			.metadata = str_of(arena_printf(&arena, "%s%.*s%s", last, STR(t->stamp),
							layout_suffixes[t->layout])),
		};
	}
	for (size_t i = 0; rc == 0 && i < c->dirty_count; i += COMMIT_OFFSETS_MAX) {
		size_t count = MIN(c->dirty_count - i, (size_t)COMMIT_OFFSETS_MAX);
		const struct producer_group group = {
			.id = c->group,
			.member_id = str_of(consumer_member_id(c->reader.consumer)),
			.instance_id =
				str_of(client_config_str(c->source.config, CC_GROUP_INSTANCE_ID)),
			.generation = consumer_generation(c->reader.consumer),
		};

		/* Once the partitions are lost, the member's id and generation fence nothing. */
		if (c->failure.code)
			rc = E_INTERRUPTED;
		else if (c->in_transaction)
			rc = producer_send_offsets(c->producer, &group, at + i, count, err);
		else
			rc = consumer_commit_positions(c->reader.consumer, at + i, count, err);
	}
	arena_fini(&arena);
	free(at);
	return rc;
}

static void kept_commit(struct copying *c, struct copy_part *part)
{
	struct copy_topic *t = part->topic;

	if (stamp_layout(t, t->kept_metadata) != (int)t->layout)
		t->kept_metadata = str_of(arena_printf(&c->arena, "%.*s%s", STR(t->stamp),
						       layout_suffixes[t->layout]));
	part->kept = (struct position){.topic = t->name,
				       .partition = part->index,
				       .offset = part->next_offset,
				       .leader_epoch = part->next_epoch,
				       .metadata = t->kept_metadata};
	history_set(c, part, (struct last_record){0});
}

void checkpoint_finish(struct copying *c, enum commit_outcome outcome)
{
	letters_finish(c, outcome);
	for (size_t i = 0; i < c->dirty_count; i++) {
		struct copy_part *part = c->dirty[i];

		if (outcome == COMMIT_DONE) {
			part_count_copied(c, part, part->taken_count);
			if (c->options.avoids_group)
				kept_commit(c, part);
			part->must_seek = false;
		} else if (outcome == COMMIT_UNKNOWN) {
			part->doubt_offset = part->next_offset;
			part->doubt_count = part->taken_count;
		}
		if (outcome != COMMIT_DONE)
			history_set(c, part, (struct last_record){0});
		part->is_dirty = false;
		part->taken_count = 0;
	}
	if (outcome == COMMIT_DONE)
		c->written_count += c->printed_count;
	else if (outcome == COMMIT_UNKNOWN)
		c->doubt_count = c->printed_count;
	if (c->options.to_origin)
		origin_finish(c, outcome);
	c->dirty_count = 0;
	c->record_count = c->taken_count = c->printed_count = 0;
	piping_reset(&c->input);
	c->options.progress(c->options.ctx, c->copied_count);
}
