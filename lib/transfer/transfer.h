/* The engine of `backup`, `restore` and `migrate`: moves the committed records of topics, partition
 * for partition and exactly once, from a cluster or a store to a cluster or a store. `copy` shares
 * its planner (planner.h), its reader (reader.h), its data path (relay.h), its target topics
 * (targets.h) and its retry rule (retry.h).
 *
 *	t = transfer_new(&options);
 *	rc = transfer_run(t, &err);
 *	rc = transfer_move_groups(t, groups, count, &err);	// into a cluster
 *	transfer_free(t);
 *
 * A run is a series of sessions. A session lists the source, gets each partition's position from
 * the sink, and moves batches from there, with a commit every few seconds. A failure ends the
 * session and drops what is not committed, so a retry resumes exactly as a new process would. One
 * that concerns a single topic or partition only has that skipped, if there is options.failed.
 *
 * The sink keeps the progress. A store does so in its own way. A cluster keeps it in the topic
 * TRANSFER_STATE_TOPIC, written in the same transaction as the records, together with the mapping
 * from source offsets to target offsets (offset_map.h). Missing target topics are created, and
 * grown with their sources. A target partition that has records of another origin is refused, and
 * so is a topic whose configs would remove or alter the records that are left to move (conflict.h).
 * A target partition that holds no records starts over, whatever its progress says.
 *
 * One thread. Two clients must share one loop. The engine prints nothing. */
#ifndef KAVKA_TRANSFER_TRANSFER_H
#define KAVKA_TRANSFER_TRANSFER_H

#include "client/admin/rights.h"
#include "client/client.h"
#include "client/consumer/consumer.h"
#include "transfer/continuity.h"
#include "wire/batch.h"

#define TRANSFER_STATE_TOPIC "__kavka_transfer"

/* Whether the name is TRANSFER_STATE_TOPIC, with or without a prefix. */
bool transfer_is_state_topic(struct str name);

struct transfer;

/* ---- Topics ---------------------------------------------------------------------------------- */

struct transfer_config {
	struct str name, value;
	bool is_inherited; /* from the source cluster's defaults, not set on the topic */
	/* As DescribeConfigs has reported them; zero in a store. */
	int8_t source; /* enum config_source */
	bool is_read_only;
};

struct transfer_range {
	int64_t first_offset, end_offset;
};

/* A topic as its source has it. */
struct transfer_listing {
	struct str name;
	/* The topic's identity: "CLUSTER-ID/TOPIC-ID" for a cluster ("CLUSTER-ID/NAME" without
	 * topic ids). A store repeats the origin that it was written with, so that a migration can
	 * continue a restore. */
	struct str origin;
	int32_t partition_count;
	int16_t replication_factor;
	/* A store's: targets.h says which a new target gets, and conflict.h which any target must
	 * match. A cluster is asked for them when they are needed. */
	const struct transfer_config *configs;
	size_t config_count;
	const struct transfer_range *ranges; /* of each partition */
	/* A store's, or NULL: for each partition, the offset below which retention may have deleted
	 * the records from the target. */
	const int64_t *expired_offsets;
	int64_t time_ms; /* the ranges hold all that was committed at this time */
	bool is_target;  /* a store's: the target is the very log that it was read from */
};

struct transfer_part {
	struct transfer_topic *topic;
	int32_t index;
	int64_t first_offset; /* the source's log start offset; raised if it overtakes the run */
	int64_t end_offset;   /* where this run ends: the last stable offset; INT64_MAX: never */
	/* Every record below it is written or filtered out. OFFSET_NONE: nothing is. It also moves
	 * over transaction markers, aborted records and gaps. */
	int64_t next_offset;
	int32_t leader_epoch; /* of the offset before `next_offset`; -1: not known */
	int64_t copied_count; /* records that this run has committed */
	/* With a writer: the offsets from `end_offset` on that an open transaction holds back. */
	int64_t held_count;
	/* With options.from: the offset at which the last restore or migration into the source
	 * partition began to write records; -1: none is known. */
	int64_t loaded_offset;
	bool is_skipped; /* it has failed, alone or with its topic; its offsets mean nothing */
	void *owner;     /* the store's; NULL at first, and kept from session to session */
};

/* Topics and partitions keep their addresses until transfer_free(). A topic that was deleted and
 * created again is another one. */
struct transfer_topic {
	struct str name, origin; /* as listed */
	struct str target_name;
	struct uuid id; /* in a source cluster; else zero */
	int16_t replication_factor;
	struct transfer_part **parts;
	int32_t part_count;
	bool is_created; /* the target, by this run */
	bool is_grown;   /* the same for its partition count */
	/* At the last lookup, the target did not exist or ACLs hid it. */
	bool is_target_unknown;
	/* For a writer's resume(), which must clear it: the source has lost records that the store
	 * has, and may have others at their offsets. */
	bool is_truncated;
	/* The target lacks the first records that the source has. It holds later ones, so they
	 * cannot be put back in order. */
	bool is_trimmed;
	bool is_unverified;        /* a partition has resumed with CONTINUITY_UNKNOWN */
	bool has_other_layout;     /* the target has more partitions or fewer replicas */
	bool is_untiered;          /* the source is tiered, but the target uploads nothing */
	const struct err *failure; /* why partitions are skipped; NULL: none is */
	void *owner;               /* as that of a partition */
};

enum transfer_status {
	TRANSFER_TOPIC_OK,
	TRANSFER_TOPIC_HELD, /* an open transaction holds records back */
	TRANSFER_TOPIC_FAILED,
};

enum transfer_status transfer_topic_status(const struct transfer_topic *topic);
/* "ok", "held" or "failed". */
const char *transfer_status_name(enum transfer_status status);

/* ---- Stores ---------------------------------------------------------------------------------- */

/* An error of a store ends the run, unless retry.h takes it for transient (E_AGAIN, E_TIMEOUT...).
 * E_CORRUPT from read(), and E_EXISTS or E_INVALID from resume(), are failures of their topic. */

/* A store as the source. Its batches hold committed records only, at their original offsets. */
struct transfer_reader {
	/* At the start of each session. Gives all topics, in `arena` or in the store's memory. */
	int (*list)(void *ctx, struct arena *arena, struct transfer_listing **out, size_t *count,
		    struct err *err);
	/* 1: `out` is the first batch that ends at or after part->next_offset, borrowed until the
	 * next call; the engine checks its CRC. 0: there is none. Partitions are read one after the
	 * other, each in order, so one open file is enough; a new session may go back. */
	int (*read)(void *ctx, struct transfer_part *part, struct batch *out, struct err *err);
	/* Whether it has deleted records of the partition. If not, it never had any before its
	 * first offset, for example because they were aborted. */
	bool (*has_deleted)(void *ctx, const struct transfer_part *part);
	void *ctx;
};

/* A store as the sink. */
struct transfer_writer {
	/* Before resume(). If the source has another record there, its topic `is_truncated`. */
	struct last_record (*last)(void *ctx, const struct transfer_part *part);
	/* At the start of each session, for each topic, before any write(). Drops whatever was
	 * written but not committed, and sets each partition's `next_offset` and `leader_epoch` to
	 * the committed ones; they come as OFFSET_NONE and -1. The store decides what an `origin`
	 * other than the stored one means. Skipped partitions are to be left as they are. */
	int (*resume)(void *ctx, struct transfer_topic *topic, struct err *err);
	/* Borrows a batch of magic 2 with a verified CRC and at least one record, all committed and
	 * at or after part->next_offset. It is as the source has it: offsets, gaps, compression,
	 * producer id and the transactional flag too, although no marker will follow. Partitions
	 * come interleaved. To have resume() called again, it sets `is_truncated` and fails. */
	int (*write)(void *ctx, struct transfer_part *part, const struct batch *batch,
		     struct err *err);
	/* Makes all writes durable, with `next_offset` and `leader_epoch` of these partitions: the
	 * ones that have moved, with or without a write(). */
	int (*commit)(void *ctx, struct transfer_part *const *parts, size_t count, struct err *err);
	void *ctx;
};

/* ---- A run ----------------------------------------------------------------------------------- */

struct transfer_totals {
	int64_t record_count, byte_count; /* committed by this run; bytes as the source has them */
	/* Source offsets passed by this run, committed or not, and those plus the ones left. */
	int64_t done_offsets, total_offsets;
};

/* Everything is borrowed until transfer_free(). */
struct transfer_options {
	/* The source: one of the two. The client's config has the role CLIENT_CONSUMER. */
	struct client *from;
	const struct transfer_reader *reader;
	/* The sink: one of the two. The client's config has the role CLIENT_PRODUCER. The engine
	 * sets what it depends on in both configs (isolation.level, acks, transactional.id...). */
	struct client *to;
	const struct transfer_writer *writer;

	/* With `to`. Of two runs with the same id, the later one takes over and the earlier one
	 * fails with E_EXISTS. Progress belongs to the target topics, not to this id. */
	const char *transactional_id;
	/* With `to`: TRANSFER_STATE_TOPIC after the prefix that ACLs require; null: no prefix. */
	struct str state_topic;
	/* The name of a source topic's target, in `arena` or borrowed; null: it is left out. NULL:
	 * all keep their names. A cluster's internal topics and TRANSFER_STATE_TOPIC are never
	 * offered. Two topics with one target are refused. */
	struct str (*select)(void *ctx, struct str name, struct arena *arena);
	/* With `writer`: unless null, `select` takes no other topic, so none is listed. */
	struct str only_topic;
	/* With `from` and `to`: identifies the source and `select`, so that a later run with the
	 * same scope can tell which topics are new. May be NULL. */
	const char *scope;
	/* With `to`, unless it `appends`: no transactions, and so no markers. The progress follows
	 * the records, and those that a failed session leaves count as of another origin. */
	bool avoids_transactions;
	/* Records with a later timestamp are left out, wherever they are in their partition. A
	 * target that was begun with another `until_ms` is refused. */
	bool has_until;
	int64_t until_ms;
	/* With `from`: the run ends at the high watermarks instead of the last stable offsets, so
	 * it waits for the transactions that are open. */
	bool awaits_transactions;
	/* With `to`: the caller sets the topics' configs after the run, so there is no note about
	 * those that a new target lacks until then. */
	bool sets_configs;
	/* With `to`: the targets may have other records, and other producers at the same time. The
	 * offset mapping is then only a lower bound, by which groups should not be moved. A listing
	 * with `is_target` ends at the target's log start offset. */
	bool appends;
	/* Only for transfer_verify(), which also compares the logs that have diverged. */
	bool is_for_verify;
	/* Only for transfer_plan() and the groups. A topic fails unless its target is its copy, or
	 * its listing has `is_target`, in which case offsets map to themselves. */
	bool is_for_groups;
	bool follows;      /* with `from`: no end; new topics and partitions are taken up */
	int64_t commit_ms; /* between commits; 0: a default */

	/* Any of these may be NULL. One line about something that the user should know: */
	void (*note)(void *ctx, const char *text);
	/* The same about a target that will not behave as its source does. */
	void (*warn)(void *ctx, const char *text);
	/* The same about records that the source has deleted before they were copied. */
	void (*lost)(void *ctx, const char *text);
	/* The target of a topic has been created, or validated. */
	void (*created)(void *ctx, const struct transfer_topic *topic);
	/* A topic has a `failure`: with `follows` when that is new, else at the end of the run.
	 * With this callback the other topics go on, and a call fails only if all topics have; a
	 * run that follows does not even then. Without it, the first failure fails the call. */
	void (*failed)(void *ctx, const struct transfer_topic *topic);
	/* Several times a second. */
	void (*progress)(void *ctx, const struct transfer_totals *totals);
	/* With `follows`, at most once in `commit_ms`, when all is committed. It may wait for
	 * brokers and move groups; an error ends the session. */
	int (*tick)(void *ctx, struct err *err);
	void *ctx;
};

/* Adds the rights that keeping the progress takes on the target cluster. Without a
 * `transactional_id`, only those for reading it. Waits. */
MUST_USE int transfer_need_rights(struct rights *rights, struct client *to, struct str topic,
				  const char *transactional_id, struct err *err);

/* 1 if a restore or a migration has written records of `origin` into this topic of the cluster. 0
 * if none has, or TRANSFER_STATE_TOPIC cannot be read. Or an error. Waits. */
MUST_USE int transfer_is_copy_of(struct client *client, struct str name, struct uuid id,
				 struct str origin, struct err *err);

/* Nothing is sent yet. */
struct transfer *transfer_new(const struct transfer_options *options);
void transfer_free(struct transfer *t); /* NULL is fine; before the clients are freed */

/* Finds the topics and each partition's position, as a session would, and refuses what a session
 * would refuse; but creates, fences and writes nothing. For dry runs. `is_created` and `is_grown`
 * are set for what a run would do. A writer's resume() is called. */
MUST_USE int transfer_plan(struct transfer *t, struct err *err);
/* After transfer_plan(), with options.to: has the target validate the topics that a run would
 * create, and gives the notes about them. */
MUST_USE int transfer_validate(struct transfer *t, struct err *err);
/* After transfer_plan(), with options.to: gives notes about the existing targets whose configs
 * differ from their sources', and refuses those that a run would refuse. */
MUST_USE int transfer_compare_configs(struct transfer *t, struct err *err);
/* 0: every partition is committed up to its end offset, which is fixed when the run first sees the
 * partition; or transfer_stop() was called. No topic at all is not an error. Transient failures
 * are retried: with options.follows forever, else a few times. */
MUST_USE int transfer_run(struct transfer *t, struct err *err);
/* From a callback of the loop: the run commits what it has read and returns. A caller that must
 * not wait for brokers interrupts the clients some time later (cmd/cli/process/signals.h). */
void transfer_stop(struct transfer *t);
/* After transfer_run() has returned 0: whether every partition is at its end, or skipped. */
bool transfer_is_complete(const struct transfer *t);

const struct transfer_totals *transfer_totals(const struct transfer *t);
/* The topics of the last session or plan, sorted by name; returns their number. */
size_t transfer_topics(const struct transfer *t, struct transfer_topic *const **out);
/* One of their partitions, by the source's name; NULL: there is none. */
struct transfer_part *transfer_find(const struct transfer *t, struct str topic, int32_t index);
/* After transfer_plan(): where earlier runs have ended; OFFSET_NONE if there were none. */
int64_t transfer_committed_offset(const struct transfer_part *part);
/* Whether a topic's target in a cluster is known to hold no records. */
bool transfer_target_is_empty(const struct transfer_topic *topic);

/* Data that the source cluster removed before this run or an earlier one could copy it. */
struct transfer_losses {
	int64_t deleted_count; /* offsets */
	int64_t late_ms;       /* tombstones may be missing (lateness.h) */
	bool is_too_late;
};

/* After transfer_run() between two clusters. */
struct transfer_losses transfer_losses(struct transfer_topic *topic);
/* After a complete run has reported them: later runs are left with only `late_ms`. */
MUST_USE int transfer_acknowledge_losses(struct transfer *t, struct err *err);

/* ---- Groups ---------------------------------------------------------------------------------- */

/* Of several that apply to a group's partitions, the last in this order. */
enum transfer_outcome {
	TRANSFER_GROUP_UNRELATED, /* it has no offset in these topics */
	TRANSFER_GROUP_IN_PLACE,  /* the target has the translated offsets already */
	TRANSFER_GROUP_MOVED,
	TRANSFER_GROUP_AHEAD, /* it has read on in some partition of the target; left alone there */
	TRANSFER_GROUP_ACTIVE, /* it has members on the target, and is left alone */
	/* The target has no share groups, or a group of the other kind has the name there. */
	TRANSFER_GROUP_UNSUPPORTED,
};

struct transfer_group {
	struct str name;
	struct position *offsets; /* in the source's topics, with their metadata */
	size_t count;
	bool is_share;     /* the offsets are start offsets */
	bool has_members;  /* on the source */
	int64_t active_ms; /* a store's: when it last had members or new offsets; 0: unknown */
	bool may_rewind;   /* even if it has read on in the target */

	/* Set by transfer_move_groups(). */
	enum transfer_outcome outcome;
	size_t partition_count; /* of `offsets`, those in the transfer's topics */
	bool is_behind; /* it should be moved, but is active on the target, or this is a plan */
	bool is_beyond; /* it has read past what is transferred, and is put at the end */
};

/* Gives the groups of a cluster that have offsets, sorted by name, in `arena`. To store offsets
 * that lie within the stored records, call it before transfer_run(). With `last_run`, which may be
 * NULL, E_AGAIN while a transaction may still change an offset that a group without members has in
 * its topics. `known` has groups that existed earlier, in any order: one of them is omitted only
 * once its coordinator has responded. */
MUST_USE int transfer_read_groups(struct client *client, const struct transfer *last_run,
				  const struct transfer_group *known, size_t known_count,
				  struct arena *arena, struct transfer_group **groups,
				  size_t *count, struct err *err);

/* With options.to, after a complete run or from options.tick: commits for each group the target
 * offset of the first record that it has not read. After transfer_plan() it only sets the outcomes,
 * by what is transferred so far. Outside of a tick, transient failures are retried. */
MUST_USE int transfer_move_groups(struct transfer *t, struct transfer_group *groups, size_t count,
				  struct err *err);
/* The same after transfer_plan() with options.is_for_groups, but it commits the offsets. */
MUST_USE int transfer_commit_groups(struct transfer *t, struct transfer_group *groups, size_t count,
				    struct err *err);

#endif
