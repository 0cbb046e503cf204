/* What a topic demands of new records: its subjects' schemas, the partitioner of its keys, and
 * timestamps within its retention.
 *
 * Each question is put to the registry or the cluster once for a topic, when the first record needs
 * the answer. The first two depend on one sample of the topic's newest records. No request is sent
 * that Metadata reports as unauthorized; a topic that cannot be read has an empty sample. */
#ifndef KAVKA_CMD_CLI_RECORDS_SURVEY_H
#define KAVKA_CMD_CLI_RECORDS_SURVEY_H

#include "base/map.h"
#include "client/producer/key_partition.h"
#include "schema/serde.h"

struct client;
struct surveyed_topic;

/* The caller zeroes it and sets the first part. */
struct survey {
	struct client *client;
	struct arena *arena;

	/* private */
	struct map topics;
	struct surveyed_topic *last;
	struct err outage; /* why a topic could not be described; code 0: all were */
};

void survey_fini(struct survey *s);

/* Whether a registry is configured, and `args` leave this part's format to the topic. Its format is
 * then SERDE_REGISTRY wherever survey_has_schema() holds. `props` may be NULL. */
bool survey_decides_format(const struct survey *s, const struct registry_args *args,
			   const struct registry_env *env, const struct props *props,
			   enum serde_part part);

/* 1 if this part of the topic's records is to be serialized, by the rule of part_format.h; 0 if
 * not; E_INTERRUPTED, or the error of the registry with survey_advise_text(). */
MUST_USE int survey_has_schema(struct survey *s, struct serde *serde, struct str topic,
			       enum serde_part part, struct err *err);

/* Adds to an error how to turn off the format that the topic has decided. Returns `rc`. */
MUST_USE int survey_advise_text(enum serde_part part, int rc, struct err *err);

struct key_placement {
	enum key_partitioner partitioner; /* none: not proven, or the topic is not compacted */
	bool is_mixed;                    /* two partitioners are proven */
};

/* 0, E_INTERRUPTED, or why no broker has responded. */
MUST_USE int survey_placement(struct survey *s, struct str topic, struct key_placement *out,
			      struct err *err);

/* 1 if the topic's retention would delete a record with this timestamp, or the topic does not exist
 * yet; 0 if not, or if that is unknown; E_INTERRUPTED. */
MUST_USE int survey_would_expire(struct survey *s, struct str topic, int64_t timestamp,
				 struct err *err);

#endif
