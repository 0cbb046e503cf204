/* Inside `copy`. The planner, the reader, the data path, the creation of targets and the retry
 * rule are lib/transfer's, and the job's record and decisions are lib/job's. A file calls only
 * those below it:
 *
 *	copying.c	sessions: joining the group, recovering from failures
 *	fence.c		aborting the transactions of killed runs
 *	dry_run.c	the records of a dry run
 *	copy_batch.c	selecting and sending the records of a batch
 *	checkpoint.c	positioning partitions, and committing
 *	admission.c	admitting a plan, given the offsets and the targets
 *	offsets.c	reading the committed offsets, and choosing the group
 *	plan.c		which topics are copied to which, from where to where
 *	history.c	source logs that were rolled back
 *	piping.c	passing records through a command
 *	placement.c	choosing target partitions
 *	subjects.c	the subjects of new targets
 *	deletes.c	deleting the keys that no longer pass a filter
 *	schema_ids.c	the schemas and schema ids of what is written
 *	dead_letter_topic.c	writing dead letters
 *	origin.c	routing dead letters to the topics that their headers name
 *	originals.c	fetching the records that the dead letters of share groups refer to
 *	targets.c	the configs of new target topics, and checks of existing ones
 *	tombstones.c	tombstones that may have expired before they were copied
 *	outcome.c	topics that fail or stay incomplete while the others go on
 *	state.c		the run's topics, positions and transaction */
#ifndef KAVKA_CMD_COPY_INT_H
#define KAVKA_CMD_COPY_INT_H

#include "cmd/cli/connection/connect.h"
#include "cmd/copy/copying.h"

#include "client/admin/peek.h"
#include "format/json_record.h"
#include "selector/grep.h"
#include "transfer/continuity.h"
#include "transfer/dead_letter.h"
#include "transfer/planner.h"
#include "transfer/reader.h"
#include "transfer/relay.h"
#include "transfer/retention_check.h"
#include "transfer/retry.h"

#define COPY_NO_END INT64_MAX
/* A commit is due so long after a transaction has begun, or else after the first record. */
#define COMMIT_MS 1000

/* The hashes of a target's keys. */
struct held_keys {
	uint64_t *slots;
	size_t slot_count, count;
	uint64_t assignment_number; /* under which they were read */
	bool is_loaded, is_full;
};

/* What the command of --pipe reads in one transaction. */
struct pipe_input {
	struct out text;
	struct arena arena;
	struct map keys;    /* of struct piped_key; only with JSON */
	struct map records; /* of the following, once a line has come out of order */
	struct piped_record *first_record, *last_record; /* if the output depends on them */
	const struct piped_record *traced;               /* the last that a line has named */
	bool mixes_topics;
	struct piped_key *first_key, *last_key; /* those of partition -1, in order */
	const struct piped_record *last_valued;
	int64_t added_count, printed_count;
};

struct letters {
	struct copy_target *target;    /* NULL: a bad record ends the run */
	struct producer_record *items; /* since the last commit; they point into `arena` */
	size_t count, cap;
	struct arena arena;
	int64_t consecutive_count, committed_consecutive_count, committed_count;
	int64_t misfit_count; /* values since the last that could be serialized */
};

struct copy_target {
	struct map_node node;
	struct str name;
	struct uuid id;          /* zero before Kafka 2.8 */
	int32_t partition_count; /* 0: not known to exist */
	bool is_created;         /* by this run */
	bool is_shared;          /* by several source topics */
	bool cannot_grow;        /* the cluster has refused to add partitions */
	bool is_inspected;       /* `had_records` is known */
	bool had_records;        /* when this run first saw the topic of this id */
	bool is_emptied;         /* then it had deleted all of them */
	bool is_compacted;       /* as far as it is known */
	bool hides_configs;      /* by ACLs */
	struct retention_check expiry;
	bool is_wanted; /* origin.c has the client keep its metadata */
	bool is_restart_noted;
	bool is_judged;                   /* by admission.c */
	enum key_partitioner partitioner; /* recalled or inferred; none: not yet */
	bool owns_subject[2];             /* by enum serde_part: see schema/recoder.h */
	enum job_keys key_rule;
	struct held_keys keys;
};

/* With options.to_origin: the records that one source topic has sent to one target. */
struct copy_route {
	struct copy_route *next;
	struct copy_target *target;
	int64_t taken_count; /* since the last commit */
	int64_t doubt_count; /* in the last commit whose outcome is unknown */
	int64_t copied_count;
};

struct copy_part {
	struct copy_topic *topic;
	int32_t index;
	struct planned_part listed; /* as planned; the high watermark may be listed again */
	int64_t start_offset;       /* where to begin if the group has no progress for it */
	int64_t reset_offset;       /* of options.resets_to_end, else 0 */
	int64_t end_offset;         /* COPY_NO_END: none, or not known yet */
	bool must_seek; /* options.offset overrides the group's progress, and is not committed */
	/* A commit whose outcome is unknown; the next committed offset tells whether it counts. */
	int64_t doubt_offset, doubt_count;
	int64_t refused_end_offset; /* see outcome.c */
	size_t suspect_len_min;     /* smaller records below that offset are not suspect */
	bool is_truncated;          /* or rolled back, as of plan_update_ends() */
	bool is_skipped;
	struct position kept; /* the last commit under options.avoids_group; zero: none */

	/* of the session */
	struct span *span;
	bool is_assigned;
	bool is_positioned; /* at the committed offset or later; until then it is paused */
	bool is_done;       /* `end_offset` is reached */
	bool is_new;        /* see struct job */
	bool is_dirty;      /* `next_offset` is not committed */
	int64_t next_offset;
	int32_t next_epoch;     /* leader epoch of the offset before it, or a later one; -1 */
	int64_t taken_count;    /* records sent since the last commit */
	int64_t scanned_offset; /* where the last look-ahead ended: see origin.c */

	/* see history.c */
	struct last_record last; /* before `next_offset`, unless `held` has it */
	struct batch held;       /* owns its data; only while the partition is dirty */

	/* see tombstones.c; times are by the wall clock */
	int64_t mark_offset, mark_ms;
	int64_t caught_up_ms;
};

/* Of one source topic. */
struct tombstones {
	bool is_compacted; /* as far as it is known */
	bool can_expire;
	int64_t window_ms; /* its delete.retention.ms */
	int64_t listed_ms; /* when its marks were last renewed */
	int64_t reported_late_ms;
};

struct copy_topic {
	struct map_node node;
	struct str name;
	struct uuid id;
	struct copy_target *target;
	struct job_line line;       /* options.line, with this session's source and target */
	enum job_standing progress; /* the best of its offsets, at the last plan */
	const struct stored_offset *stored; /* that offset, within plan_admit() */
	struct str start;                   /* the job's, if the line has none */
	struct str kept_metadata;           /* the newest of its partitions' `kept` */
	enum job_layout layout;
	struct copy_part *parts;
	int32_t part_count;
	bool is_planned;    /* in this session */
	bool is_model;      /* this run has derived the configs of a shared target from it */
	bool is_compared;   /* its configs with those of the target */
	bool hides_configs; /* by ACLs */
	bool is_unverified; /* see history.c */
	bool is_gap_noted;
	bool has_old_edit; /* of its job */
	int64_t copied_count;
	struct copy_route *routes;
	struct tombstones tombstones;
	const char *conflict; /* with the configs of its target, until it is reported; else NULL */

	/* see placement.c */
	enum key_partitioner named_partitioner; /* in its offsets */
	bool is_placement_compared, hashes_all;

	/* see outcome.c */
	enum copy_outcome outcome; /* apart from `failure` */
	const char *warning;       /* its cause */
	struct err failure;        /* why the topic or a partition is skipped; code 0: none is */
	bool is_skipped;
	bool was_too_large; /* the last record that its target refused */
	bool was_denied;    /* by ACLs: each plan checks them again */
	bool is_failure_reported;
};

/* The result of one originals_fetch(). */
struct originals {
	struct arena arena;
	struct peek_target *ranges;
	size_t count;
};

/* A committed offset of a partition in the plan. Borrows from the arena of offsets_read(). */
struct stored_offset {
	struct copy_part *part;
	struct position at;
	struct job job;
	enum job_standing standing;
	struct last_record last; /* zero unless it describes this offset */
};

struct stored_offsets {
	struct stored_offset *items;
	size_t count;
};

struct copying {
	struct copy_options options;
	struct arena arena;
	struct connection source, target;
	struct grep *pattern; /* NULL: options.from is a name */
	struct str name;      /* that name */
	struct str group;
	struct str yielded_group; /* the default one, if another target cluster has it; else null */
	bool owns_group;          /* no copy into another cluster uses it */
	bool had_offsets;         /* the group, for any topic of this session's plan */
	bool is_same_cluster;     /* by the cluster ids */
	struct map topics, targets;
	struct copy_topic **known; /* all of `topics`, in the order of their discovery */
	size_t known_count, known_cap;
	struct str *missing; /* names in options.from of topics that do not exist */
	size_t missing_count;
	bool is_visible_only; /* ACLs hide a topic that options.from matches */
	struct retry retry;   /* has started once it has planned */
	struct relay relay;
	bool is_until_future; /* options.until is a time that had not come when it was planned */
	bool is_stopping;
	bool is_transactional_id_checked;
	bool has_short_session; /* by default, and the broker has not refused it */
	bool must_fence;        /* an earlier session may have left a transaction open */
	int64_t copied_count;
	int64_t written_count; /* committed `printed_count` */
	int64_t doubt_count;   /* the same, of the last commit whose outcome is unknown */
	int64_t due_ns;        /* of the next record under options.rate; monotonic */

	/* see history.c */
	struct relay history_relay; /* a commit may come while `relay` has a batch open */
	size_t held_bytes;

	bool is_admitted;
	enum job_verdict refusal; /* JOB_START: none */
	enum job_ids ids;
	size_t key_bytes; /* of all held_keys */
	struct letters letters;
	int shown_count;           /* results of a dry run */
	struct arena record_arena; /* the converted parts of the record at hand */

	/* see origin.c */
	struct copy_target *fallback;
	struct originals scanned_originals; /* of the last look-ahead */
	struct originals missed_originals;  /* of the last letter that it did not cover */
	struct record_header *headers;      /* of the record that is being sent */
	size_t header_cap;
	bool is_exclusion_noted;

	/* of the session */
	struct arena session_arena;
	struct str target_cluster_id;
	struct admin_batch fencing;
	struct copy_topic **plan; /* sorted by name */
	size_t plan_count;
	size_t left_count; /* partitions that are not done */
	struct reader reader;
	struct producer *producer;
	struct client_watcher source_watcher, target_watcher;
	struct err failure;  /* seen by a callback */
	bool is_outdated;    /* the plan: there are new topics or partitions, or a shorter log */
	bool has_skipped;    /* a topic that is still in the plan */
	bool is_busy;        /* with a batch or with offsets: partitions must not be revoked */
	bool is_rebalancing; /* the group waits for our commit */
	uint64_t assignment_number; /* of the newest, from 1 */
	size_t assigned_count;
	struct copy_part **ended; /* the consumer has reached their end since the last step */
	size_t ended_count, ended_cap;
	int64_t reached_ms; /* when the source was last known to be reachable; monotonic */
	int64_t load_ms;    /* when to read committed offsets next; monotonic */
	int64_t renew_ms;   /* when to commit the idle partitions too; monotonic */

	/* since the last commit */
	struct copy_part **dirty;
	size_t dirty_count, dirty_cap;
	int64_t commit_ms;     /* when the next one is due; monotonic */
	int64_t record_count;  /* read */
	int64_t taken_count;   /* of those, selected */
	int64_t printed_count; /* records from the command, or results of --jq */
	bool in_transaction;
	struct pipe_input input;
	struct json_reader json;
};

enum commit_outcome { COMMIT_DONE, COMMIT_FAILED, COMMIT_UNKNOWN };

/* Whether the run has a filter or --jq. */
static inline bool copying_selects(const struct copying *c)
{
	return c->options.decoding && c->options.decoding->selector;
}

static inline bool target_has_records(const struct copy_target *target)
{
	return target->had_records && !target->is_emptied;
}

/* Whether the job has passed no record of the partition. */
static inline bool offset_is_new(const struct stored_offset *o)
{
	return o->standing == STANDING_ABSENT || (o->job.is_new && !o->job.is_reset);
}

/* Whether the partition continues at this offset. */
static inline bool offset_resumes(const struct stored_offset *o)
{
	return o->standing >= STANDING_ADOPTED && !o->part->must_seek && !o->part->is_truncated;
}

/* state.c */
void copying_note(const struct copying *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Ends the session from a callback: the wait under way returns E_INTERRUPTED. */
void copying_fail(struct copying *c, int code, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Before anything is sent: opens a transaction if there is to be one. */
MUST_USE int copying_begin(struct copying *c, struct err *err);
/* Whether options.records_max is reached. */
bool copying_is_full(const struct copying *c);
bool copying_may_take(const struct copying *c, const struct copy_part *part);
/* NULL: not known. */
struct copy_topic *plan_topic(const struct copying *c, struct str name);
/* NULL: not in the plan. */
struct copy_part *plan_part(const struct copying *c, struct str topic, int32_t index);
/* Adds it if it is new. */
struct copy_target *plan_target(struct copying *c, struct str name);
/* Sets the offset to commit. */
void part_move(struct copying *c, struct copy_part *part, int64_t offset, int32_t leader_epoch);
/* Everything below `offset` is sent or filtered out. */
void part_advance(struct copying *c, struct copy_part *part, int64_t offset, int32_t leader_epoch);
/* The session reads no more of the partition. */
void part_end(struct copying *c, struct copy_part *part);

/* fence.c: for each assignment, within a cluster. Does not wait. */
void fence_start(struct copying *c);

/* copy_batch.c */
/* Unless it fails or the run is to end, the whole batch is taken: the consumer is past it. */
MUST_USE int copy_batch(struct copying *c, const struct reading *b, struct err *err);
/* Accounts for a deletion or a truncation that has moved the reader. */
void copy_note_jump(struct copying *c, struct copy_part *part, const struct reading *b);
/* The producer's delivery callback; `ctx` is the run. */
void copy_delivered(void *ctx, const struct producer_report *report);

/* placement.c */
/* After plan_admit(): chooses the partitioner of each target that has none. Waits. */
MUST_USE int placement_plan(struct copying *c, struct err *err);
/* For each offset of this copy, with the partitioner that it names. */
void placement_recall(struct copy_topic *t, enum key_partitioner named);
/* The partitioner for this target; none: the producer's. */
enum key_partitioner placement_partitioner(const struct copying *c, const struct copy_target *to);
bool placement_keeps_partition(const struct copy_part *part);
/* The target partition of a record; -1: the producer chooses. `from` is NULL if the key is not that
 * of a source record. */
int32_t placement_choose(const struct copying *c, const struct copy_part *from,
			 const struct copy_target *to, struct slice key);

/* plan.c */
MUST_USE int plan_init(struct copying *c, struct err *err);
void plan_fini(struct copying *c);
/* Fills c->plan from the clusters' present state, and creates the targets that are missing. */
MUST_USE int plan_make(struct copying *c, struct err *err);
/* After plan_admit(): adds partitions to the targets whose sources have grown. */
MUST_USE int plan_grow_targets(struct copying *c, struct err *err);
/* Lists the high watermark again where these committed offsets lie beyond it, and where another run
 * has yet to reach the end. Sets c->is_outdated if a partition was truncated. Searches an end time
 * again from the offsets that have passed its record. */
MUST_USE int plan_update_ends(struct copying *c, const struct stored_offsets *offsets,
			      struct err *err);
/* Between these two, a change of the metadata fails the session or sets c->is_outdated. */
void plan_watch(struct copying *c);
void plan_unwatch(struct copying *c);

/* targets.c: creates the target of each of these topics; no two have the same. */
MUST_USE int targets_create_missing(struct copying *c, struct copy_topic *const *topics,
				    size_t count, struct err *err);
/* Once for each source and its target: finds the target's configs that would remove or alter
 * records, and sets its `expiry` and `is_compacted`. */
MUST_USE int targets_compare_configs(struct copying *c, struct err *err);
/* Refuses those configs in the first plan of a job's first run, and else reports them. */
MUST_USE int targets_check_conflicts(struct copying *c, bool is_first_plan, struct err *err);
/* Reports if the target's retention has already passed for a record of this timestamp. */
void targets_note_expiry(struct copy_target *target, int64_t timestamp);
/* Under options.avoids_group, before plan_admit(): warns of targets that are not empty. */
void targets_report_contents(const struct copying *c);
/* Gives each topic's target as many partitions as the topic has, or sets its `cannot_grow`. */
MUST_USE int targets_try_grow(struct copying *c, struct copy_topic *const *topics, size_t count,
			      struct err *err);

/* offsets.c */
void offsets_name_group(struct copying *c);
/* After plan_make(): changes to another group if the default one is another target cluster's. */
MUST_USE int offsets_choose_group(struct copying *c, struct err *err);
/* For a member of a group that had no offsets. 1: it may go on, 0: not yet, or an error. */
MUST_USE int offsets_claim_group(struct copying *c, struct err *err);
/* Gives the offsets in any order, and none after an error. Without `wanted`: the latest of all
 * partitions in the plan. Otherwise one has an `error` while its transaction is undecided. */
MUST_USE int offsets_read(struct copying *c, struct str group, const struct position *wanted,
			  size_t count, struct arena *arena, struct stored_offsets *out,
			  struct err *err);
/* Those that the offset and its target determine. */
struct job_facts offset_facts(const struct stored_offset *o);
/* Takes over the layout and the schemas that an offset of this job records. */
void offset_adopt(struct copying *c, const struct stored_offset *o);

/* admission.c: after offsets_choose_group(), refuses the plan or makes the job's decisions. Fails a
 * topic that would start over into a restored or migrated target. */
MUST_USE int plan_admit(struct copying *c, struct err *err);

/* checkpoint.c */
/* Instead of a session: counts as copied the offsets that a run would read. With options.to_origin
 * it positions the partitions instead, for the caller to read them. */
MUST_USE int checkpoint_preview(struct copying *c, struct err *err);
/* Positions the partitions that were assigned, and finds out which ones other runs have finished.
 * What it leaves dirty must be committed before the next record is sent. */
MUST_USE int checkpoint_load(struct copying *c, struct err *err);
/* Reports if the log no longer starts at or before `offset`, where the copy is to continue. */
void checkpoint_note_gap(struct copying *c, struct copy_part *part, int64_t offset,
			 int64_t log_start_offset);
/* Commits what was sent together with its offsets. Waits. */
MUST_USE int copying_commit(struct copying *c, struct err *err);
/* Nothing is dirty afterwards. */
void checkpoint_finish(struct copying *c, enum commit_outcome outcome);

/* schema_ids.c */
struct conversion {
	enum serde_part part;
	const struct copy_topic *from;
	struct copy_target *to;
	const struct record *original;
	bool is_text;   /* a result of --jq or --pipe; otherwise the bytes are the original's */
	bool is_string; /* that text is the content of a JSON string */
};

/* Refuses a new job that would write plain values among those with a schema, or the reverse. */
MUST_USE int schema_ids_check_formats(struct copying *c, struct err *err);
/* Sets c->ids for a new job, or checks that the run can continue with them. */
MUST_USE int schema_ids_decide(struct copying *c, enum job_standing progress, struct err *err);
/* Whether no record of the batch needs another id. Uses c->relay. */
bool schema_ids_keep_batch(struct copying *c, const struct batch *batch);
/* Whether filters and commands see another form of the part than its bytes. */
bool schema_ids_is_decoded(const struct copying *c, enum serde_part part, const struct record *r);
/* Refuses a value that options.writes_text would leave serialized, since nothing decodes values. */
MUST_USE int schema_ids_check_text(const struct copying *c, struct str topic,
				   const struct record *r, struct err *err);
/* Replaces *bytes with what the target gets, in c->record_arena, unless that is the same.
 * E_MALFORMED is the record's fault. */
MUST_USE int schema_ids_convert(struct copying *c, const struct conversion *what,
				struct slice *bytes, struct err *err);
/* For a part that was replaced: a header with its old id would take precedence. */
void schema_ids_drop_header(struct copying *c, struct record *r, enum serde_part part);

/* deletes.c */
/* Whether a tombstone is written exactly if deletes_take_key() finds its key. */
bool deletes_apply(const struct copying *c, const struct copy_target *to);
/* For each value that is sent. `partition` is from placement_choose(). */
MUST_USE int deletes_note_value(struct copying *c, struct copy_target *to, int32_t partition,
				struct slice key, struct err *err);
bool deletes_are_loaded(const struct copying *c, const struct copy_target *to);
/* Reads the target's keys, and waits. Everything that was sent must be committed. */
MUST_USE int deletes_load(struct copying *c, struct copy_target *to, struct err *err);
/* Once they are loaded: whether the target holds the key. The caller then sends a tombstone. */
bool deletes_take_key(struct copy_target *to, int32_t partition, struct slice key);
/* At the end of a session. */
void deletes_forget(struct copying *c);

/* dead_letter_topic.c */
/* Creates the topic if it is missing. */
MUST_USE int letters_plan(struct copying *c, struct err *err);
/* `rc` is the result of converting a value. */
void letters_note_fit(struct copying *c, int rc);
/* For a record that has failed with `err`. 0: it becomes a dead letter; else the run's error. */
MUST_USE int letters_add(struct copying *c, const struct copy_part *part, const struct record *r,
			 struct err *err);
/* Before each commit. */
MUST_USE int letters_send(struct copying *c, struct err *err);
void letters_finish(struct copying *c, enum commit_outcome outcome);
/* A copy whose bytes are in the arena. */
struct record record_dup(struct arena *arena, const struct record *r);

/* history.c */
/* These note the last record that was read. */
void history_set(struct copying *c, struct copy_part *part, struct last_record last);
void history_take_batch(struct copying *c, struct copy_part *part, const struct batch *batch);
/* That record, to commit with `next_offset`. */
struct job_last history_last(struct copying *c, struct copy_part *part);
/* Sets `is_truncated` of the partitions that have other records before these offsets. */
MUST_USE int history_check(struct copying *c, const struct stored_offsets *offsets,
			   struct err *err);

/* tombstones.c */
void tombstones_configure(struct copy_topic *t, const struct topic_configs *source);
/* After plan_make(), which began at `listed_ms`. */
void tombstones_plan(struct copying *c, int64_t listed_ms);
/* For a run that follows. Waits, and may leave partitions dirty. */
MUST_USE int tombstones_renew_marks(struct copying *c, struct err *err);
/* The time to commit with `next_offset`; 0: none. */
int64_t tombstones_caught_up_ms(struct copy_part *part);
/* `committed_ms` is that of the offset at which it resumes, or 0. */
void tombstones_position(struct copy_part *part, int64_t committed_ms);
/* Before a batch in or before which compaction has removed offsets. */
void tombstones_pass_gap(struct copying *c, struct copy_part *part);

/* outcome.c */
void outcome_warn(struct copying *c, struct copy_topic *t, enum copy_outcome outcome,
		  const char *fmt, ...) PRINTF_LIKE(4, 5);
void outcome_skip_part(struct copy_part *part, const struct err *why);
/* These return 0, or the error if it leaves no other topic to go on with. */
int outcome_skip_topic(struct copying *c, struct copy_topic *t, const struct err *why);
int outcome_skip_target(struct copying *c, struct str name, const struct err *why);
/* Whether the record, which is about to be sent, must be committed by itself. */
bool outcome_take_suspect(struct copy_part *part, const struct record *r);
bool outcome_is_denial(const struct err *err);
/* Whether there may be several targets. */
bool outcome_isolates_targets(const struct copying *c);
/* Skips the topics that ACLs deny, with two requests for each topic. */
MUST_USE int outcome_check_rights(struct copying *c, bool only_denied, struct err *err);
bool outcome_is_retriable(const struct copying *c);
/* Has the next plan include what is retriable. */
void outcome_retry(struct copying *c);
/* Names what a run with an end is about to retry. */
void outcome_note_retry(const struct copying *c);
/* Warns of the failures that are new. */
void outcome_report(struct copying *c);
/* The same at the end of the run. If everything has failed, the first failure is returned. */
MUST_USE int outcome_conclude(struct copying *c, struct err *err);
/* Instead, if the run as a whole has failed: so have all topics. */
void outcome_abort(struct copying *c, const struct err *why);

/* origin.c */
/* A dead letter on its way back. Borrows from it, and is valid until the next origin_read(). */
struct origin_replay {
	struct record record; /* the letter, with the key and value of `original` */
	bool has_origin;
	struct dead_letter letter;
	const struct record *original; /* that a share group's letter refers to; NULL: none */
	struct copy_route *route;
	bool is_fallback;
};

void origin_init(struct copying *c);
void origin_fini(struct copying *c);
/* Replaces the steps of plan_make() that concern targets. */
MUST_USE int origin_plan(struct copying *c, struct err *err);
MUST_USE int origin_read(struct copying *c, struct copy_part *part, const struct record *r,
			 struct origin_replay *out, struct err *err);
/* 0, an error, or 1: the letter has no route, which has ended its partition. */
MUST_USE int origin_route(struct copying *c, struct copy_part *part, struct origin_replay *replay,
			  struct err *err);
/* Called for a letter that the selector has rejected. */
void origin_note_excluded(struct copying *c);
/* Sends the key and value of `result`, the selector's output for replay->record. */
MUST_USE int origin_send(struct copying *c, const struct origin_replay *replay,
			 const struct record *result, struct err *err);
/* The routes' part of checkpoint_finish(), and of finding that an unknown commit has succeeded. */
void origin_finish(struct copying *c, enum commit_outcome outcome);
void origin_settle_doubt(struct copy_topic *t);

/* originals.c */
/* Whether the letter refers to an original that can be fetched. */
bool originals_are_needed(const struct dead_letter *l);
/* Replaces the contents of `o` with the originals of these letters, which it sorts. A partition's
 * error only leaves its letters uncovered. */
MUST_USE int originals_fetch(struct originals *o, struct client *client,
			     struct dead_letter *letters, size_t count, struct err *err);
/* The same for one letter and the offsets after it. Fails unless the letter is covered. */
MUST_USE int originals_fetch_one(struct originals *o, struct client *client,
				 const struct dead_letter *l, struct err *err);
/* Whether `o` covers the letter. Then *out is its original, or NULL if that is gone or denied. */
bool originals_find(const struct originals *o, const struct dead_letter *l,
		    const struct record **out);

/* piping.c */
void piping_init(struct pipe_input *input);
void piping_reset(struct pipe_input *input);
void piping_fini(struct pipe_input *input);
/* Keeps the results of the record `r` for the command; with none, notes that it was dropped. On
 * failure none is kept. E_UNSUPPORTED: a line cannot carry it. */
MUST_USE int piping_add(struct copying *c, const struct copy_part *part, const struct record *r,
			const struct record_view *results, int count, struct err *err);
/* Whether the input is large enough to commit. */
bool piping_is_full(const struct pipe_input *input);
/* Runs the command on what is kept, and sends what it prints. */
MUST_USE int piping_run(struct copying *c, struct err *err);

#endif
