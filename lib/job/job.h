/* A job is a `copy`, or a `consumer` with a group. Its record is committed as the metadata of its
 * offsets, and decides whether a command line may continue at them:
 *
 *	job_line_init(&line, arena);
 *	stored = job_parse(metadata, &line, arena);	// of several, the least job_distance()
 *	verdict = job_decide(&line, &stored, &facts);
 *	metadata = job_format(&next, arena);
 *
 * Nothing here does I/O. A string that is absent is empty. */
#ifndef KAVKA_JOB_JOB_H
#define KAVKA_JOB_JOB_H

#include "base/arena.h"
#include "base/buf.h"

/* ---- The command line ------------------------------------------------------------------------ */

enum job_intent {
	JOB_SAME_LINE,
	JOB_STORED,  /* --offset stored */
	JOB_RESTART, /* --restart */
};

/* Borrows the options' values, which are NULL if they were not given. */
struct job_line {
	enum job_intent intent;
	const char *offset, *since;
	const char *grep, *grep_key, *jq;
	const char *const *keys, *const *has_headers, *const *grep_headers;
	size_t key_count, has_header_count, grep_header_count;
	bool jq_can_drop, jq_can_edit;

	/* only for a copy */
	const char *exact_until; /* with --exact-times, which reads beyond it */
	const char *pipe;
	struct str source, target; /* CLUSTER-ID/TOPIC-ID */
	struct str target_name;

	/* from job_line_init() */
	struct str start;           /* as it was typed, so a relative time is unresolved */
	struct str selection, edit; /* hashes */
};

void job_line_init(struct job_line *line, struct arena *arena);

/* ---- The record ------------------------------------------------------------------------------ */

/* How a copy places records in its target. Each level includes the one before. */
enum job_layout {
	LAYOUT_BY_KEY,
	LAYOUT_KEPT,     /* in the partition of the same index, if there is one */
	LAYOUT_MIRRORED, /* the target was created for this source alone, and grows with it */
};

/* Whose schemas a copy writes. */
enum job_ids {
	IDS_KEPT,
	IDS_SUBJECT, /* the results of --jq and --pipe follow the target's subject */
	IDS_TARGET,  /* that too, and all records get the ids of the target's registry */
};

/* What becomes of a key in a compacted target when its record no longer passes the selection.
 * Where offsets disagree, the later one in this order applies. */
enum job_keys {
	KEYS_UNDECIDED,
	KEYS_OWN,     /* it is deleted */
	KEYS_CHANGED, /* it would be, but the command of --pipe changes keys */
	KEYS_KEPT,
};

/* The last record that was read before `next_offset`, which is 0 if there is none. */
struct job_last {
	int64_t next_offset, offset, timestamp;
	uint32_t crc;
};

/* Zeroed for an offset without a record, such as an application's. */
struct job {
	struct str start, selection;

	/* only for a copy */
	struct str source, target, target_name, edit;
	struct str partitioner;
	enum job_layout layout;
	enum job_ids ids;
	enum job_keys keys;
	bool owns_subject[2]; /* it has created the target's subject for keys, for values */
	bool has_old_edit;    /* see job_keeps_old_edit() */

	/* of one partition of a copy */
	struct job_last last;
	int64_t caught_up_ms; /* when it was last copied to its end; 0: not known */
	bool is_new;          /* it is still at the first offset that it committed */
	bool is_reset;        /* see job_mark_reset() */
	bool is_presumed;     /* `selection` is the line's, since a release did not record it */
};

/* The record in an offset's metadata, from which it borrows. What an earlier release did not
 * record is taken from `line`. */
struct job job_parse(struct str metadata, const struct job_line *line, struct arena *arena);
/* Gives the metadata, which is empty for a consumer without a selection and a start. */
struct str job_format(const struct job *job, struct arena *arena);
/* The fields of the record that the line determines. */
struct job job_of_line(const struct job_line *line);

/* Whether a tool that moves the offset must keep this metadata. */
bool job_is_record(struct str metadata);
/* Gives the metadata for such an offset. Whoever moves it means it for the topics of today. */
struct str job_mark_reset(struct str metadata, struct arena *arena);

/* ---- Decisions ------------------------------------------------------------------------------- */

struct job_facts {
	bool has_offset;
	bool has_members; /* the group; matters only to JOB_RESTART */

	/* only for a copy */
	bool has_leader_epoch; /* `migrate` and `restore` drop it when they translate an offset */
	bool is_new;           /* every offset of the job */
	bool is_at_start;      /* the line's start is the committed position in every partition */
	bool target_had_records, target_has_records, is_target_compacted;
	bool expects_records; /* another source's offsets, or the line, explain the target's */
};

/* What an offset is to a line. A run resumes at those from STANDING_ADOPTED on. */
enum job_standing {
	STANDING_UNREAD,
	STANDING_ABSENT,
	STANDING_FOREIGN,    /* for another log: the partition starts over */
	STANDING_ADOPTED,    /* without a record for these topics */
	STANDING_TRANSLATED, /* the source was migrated or restored together with its groups */
	STANDING_OWN,
};

enum job_standing job_standing(const struct job_line *line, const struct job *stored,
			       const struct job_facts *facts);

/* A group may have several records after an interrupted change. The nearest one counts. */
unsigned job_distance(const struct job_line *line, const struct job *stored);

enum job_verdict {
	JOB_START,  /* at the line's start */
	JOB_RESUME, /* at the committed offsets */

	/* Refusals. JOB_STORED and JOB_RESTART settle the first four. */
	JOB_OTHER_TARGET,
	JOB_OTHER_SELECTION,
	JOB_OTHER_EDIT,
	JOB_OTHER_START,
	JOB_HAS_MEMBERS,
	JOB_KEEPS_OLD_EDIT,     /* the target would, after a restart */
	JOB_MAY_REPEAT_RECORDS, /* an earlier copy, whose offsets are lost, may have written some */
};

enum job_verdict job_decide(const struct job_line *line, const struct job *stored,
			    const struct job_facts *facts);
/* Whether the target has records of another edit than the line's, which no later record replaces.
 * A run stores the answer, since JOB_STORED makes the line's edit the job's. */
bool job_keeps_old_edit(const struct job_line *line, const struct job *stored,
			const struct job_facts *facts);
/* The field that differs for one of the first four refusals; else NULL. */
const char *job_other_field(enum job_verdict verdict);

enum compaction { COMPACTION_OFF, COMPACTION_HIDDEN /* by ACLs */, COMPACTION_ON };

struct job_key_facts {
	bool keeps_keys, deletes_keys, forces; /* the options */
	bool filters_values;                   /* a later record of a key may be dropped */
	enum compaction source, target;
	bool has_progress;
	bool has_other_writers;
};

enum job_key_verdict {
	KEYS_SETTLED,
	KEYS_UNCHECKED, /* none are deleted, although both topics may be compacted */

	/* Refusals. */
	KEYS_HIDDEN,     /* one topic is compacted, and ACLs hide whether the other is */
	KEYS_OF_OTHERS,  /* it would delete other writers' keys */
	KEYS_NOT_NEEDED, /* --delete-keys would have no effect */
};

/* Replaces *keys, the stored decision, with the one for this run. */
enum job_key_verdict job_decide_keys(enum job_keys *keys, const struct job_key_facts *facts);

#endif
