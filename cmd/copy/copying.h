/* The work of `copy`: the records of some topics into other topics, of the same cluster or of
 * another. It knows nothing of the command line and prints nothing.
 *
 *	rc = copying_new(&c, &options, source_config, target_config, &err);
 *	rc = copying_run(c, &err);
 *	copying_each_topic(c, print, ctx);
 *	copying_free(c);
 *
 * Progress is kept in the offsets of a consumer group of the source cluster, and nowhere else:
 * after any failure or rebalance the copy resumes from what is committed there. Within a cluster,
 * records and offsets are committed in one transaction, so each record arrives exactly once.
 * Between clusters the offsets follow the records, so each arrives at least once. With
 * options.avoids_group the offsets are kept in memory instead. One thread. */
#ifndef KAVKA_CMD_COPY_COPYING_H
#define KAVKA_CMD_COPY_COPYING_H

#include "cmd/cli/records/decoding.h"

#include "client/client.h"
#include "client/consumer/consumer.h"
#include "client/producer/key_partition.h"
#include "job/job.h"
#include "pattern/filter.h"
#include "range/time_window.h"
#include "schema/recoder.h"

struct copying;

/* Everything is borrowed until copying_free(). */
struct copy_options {
	const char *from; /* a topic, or a regular expression for whole names */
	enum filter_syntax from_syntax;
	const char *to; /* %t stands for the name of the source topic */
	/* Instead of `to`: each record goes to the topic that its dead letter headers name, or if
	 * it cannot, to `fallback`. Without one, its partition ends there with COPY_FAILED. */
	bool to_origin;
	const char *fallback;
	struct filter *origins;   /* those that a letter may name; NULL: any */
	const char *group;        /* NULL: named after source and target */
	const char *group_prefix; /* before that generated name; may be NULL */
	bool avoids_group;        /* the source is only read, and the next run starts over */
	bool is_one_cluster;      /* both configs are for the same one */
	bool follows;             /* topics and partitions that appear later are copied too */
	bool is_dry; /* nothing is changed; the counts are upper bounds of those of a run */
	/* Where the run begins (PLACE_NONE: at the committed offsets) and ends (PLACE_NONE: never).
	 * Neither is PLACE_STORED or PLACE_STOP_TIME. */
	struct place offset, until;
	struct time_window times; /* of these two */
	/* Partitions that exist at the start and have no committed offset begin at their end. */
	bool resets_to_end;
	struct job_line line; /* without its source and target */
	/* A run is refused where it would repeat or lose records, instead of warning. */
	bool is_guarded;
	bool forces;               /* past those refusals that a start does not settle */
	bool keeps_keys;           /* those that stop passing; this ends a job's deletions */
	bool deletes_keys;         /* whatever the source's cleanup policy */
	struct decoding *decoding; /* NULL: all records, and no `pipe` or `recoder` */
	bool filters_values;       /* a later record of a key may fail the selection or `pipe` */
	bool edits;                /* --jq or `pipe` may change values */
	int64_t memory_bytes_max;  /* for the keys of compacted targets */
	int64_t records_max;       /* -1: no limit */
	int64_t transaction_records;
	enum key_partitioner partitioner; /* for the records that do not keep their partition */
	bool infers_partitioner;          /* if none is given: see placement.c */
	int64_t rate;                     /* selected records per second; 0: no limit */
	const char *pipe;          /* a shell command that transforms the records; NULL: none */
	bool is_pipe_decoded;      /* its input may have values as text that have a schema */
	bool is_pipe_json;         /* its output is records as JSON, not values */
	struct recoder *recoder;   /* NULL: keys and values are written as they are */
	bool writes_text;          /* values are not serialized */
	bool compares_ids;         /* by the registries' topics, unless both are known */
	const char *dead_letter;   /* a topic of the target's cluster; NULL: none */
	int64_t dead_letter_limit; /* of consecutive ones; 0: none */

	/* One line about something that the user should know. */
	void (*note)(void *ctx, const char *text);
	/* The same for the cause of an outcome other than COPY_OK. */
	void (*error)(void *ctx, const char *text);
	/* After each commit: the records copied so far. */
	void (*progress)(void *ctx, int64_t copied_count);
	void *ctx;

	struct offset_retention *retention; /* of the group's offsets; may be NULL */
};

/* Of several that apply to a topic, the last in this order. */
enum copy_outcome {
	COPY_OK,
	COPY_HELD,       /* an open transaction holds records back */
	COPY_INCOMPLETE, /* the target lacks records that the next run will not bring */
	COPY_FAILED,
};

/* With options.to_origin there is one for each target of a source; `to` is null if it has none. */
struct copy_result {
	struct str from, to, group;
	enum copy_outcome outcome;
	const char *error;    /* its cause, unless it is COPY_OK */
	bool is_created;      /* the target, by this run */
	bool is_unverified;   /* a rollback of the source could not be ruled out */
	bool is_visible_only; /* ACLs keep another source out of the run */
	int64_t copied_count;
	int64_t written_count; /* copying_written_count(), of all topics */
	int64_t letter_count;  /* copying_letter_count(), likewise */
};

/* Takes both configs, of the roles CLIENT_CONSUMER and CLIENT_PRODUCER, also when it fails. Nothing
 * is sent yet. */
MUST_USE int copying_new(struct copying **out, const struct copy_options *options,
			 struct client_config *source, struct client_config *target,
			 struct err *err);
void copying_free(struct copying *c); /* NULL is fine */

/* 0: everything up to options.until is copied, by this run or others of its group; or
 * options.records_max is reached; or it was stopped. Failures that may pass are retried: with
 * options.follows forever, else a few times. E_NOT_FOUND: no topic matches.
 * A failure of only some topics or partitions is no error, but their outcome. */
MUST_USE int copying_run(struct copying *c, struct err *err);
/* From a callback of the loop: commits what was read and ends the run. A caller that will not wait
 * for brokers interrupts both clients some time later. */
void copying_stop(struct copying *c);

/* The source's; the target's runs on the same loop. */
struct client *copying_client(struct copying *c);
struct client *copying_target_client(struct copying *c);
/* Why copying_run() has refused the line; JOB_START if it has not. */
enum job_verdict copying_verdict(const struct copying *c);
/* Records whose commit is confirmed. With options.pipe: those that the command has read. */
int64_t copying_count(const struct copying *c);
/* The records in the targets whose commit is confirmed; a command or --jq may change the number. */
int64_t copying_written_count(const struct copying *c);
/* The dead letters whose commit is confirmed. */
int64_t copying_letter_count(const struct copying *c);
/* Whether any topic has an outcome other than COPY_OK. */
bool copying_is_partial(const struct copying *c);
void copying_each_topic(const struct copying *c,
			void (*each)(void *ctx, const struct copy_result *), void *ctx);

#endif
