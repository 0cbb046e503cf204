/* What a topic demands of new records: its subjects' schemas, the partitions of its keys, and its
 * configs.
 *
 * Each question is put to the registry or the cluster once for a topic, when the first record needs
 * the answer. No request is sent that Metadata reports as unauthorized; a topic that cannot be read
 * has an empty sample. A function that asks the cluster may fail with E_INTERRUPTED, or with the
 * reason why no broker has responded. */
#ifndef KAVKA_CMD_CLI_RECORDS_SURVEY_H
#define KAVKA_CMD_CLI_RECORDS_SURVEY_H

#include "base/map.h"
#include "schema/serde.h"
#include "transfer/key_placement.h"

struct client;
struct producer;
struct surveyed_topic;
struct topic_configs;

/* The caller zeroes it and sets the first part. */
struct survey {
	struct client *client;
	struct producer *producer; /* on that client; may be NULL */
	struct arena *arena;
	bool is_optional; /* without a broker, it warns and knows nothing of any topic */

	/* private */
	struct map topics;
	struct surveyed_topic *last;
	bool is_abandoned;
};

void survey_fini(struct survey *s);

/* Whether no option says how this part is written. */
bool survey_lacks_format(const struct registry_args *args, enum serde_part part);
/* Whether, besides, a registry is configured that names subjects after topics. The format is then
 * SERDE_REGISTRY wherever survey_has_subject() holds. `props` may be NULL. */
bool survey_decides_format(const struct survey *s, const struct registry_args *args,
			   const struct registry_env *env, const struct props *props,
			   enum serde_part part);

/* 1, 0, E_INTERRUPTED, or the error of the registry with survey_advise_text(). */
MUST_USE int survey_has_subject(struct survey *s, struct serde *serde, struct str topic,
				enum serde_part part, struct err *err);

/* Adds to an error how to turn off the format that the topic has decided. Returns `rc`. */
MUST_USE int survey_advise_text(enum serde_part part, int rc, struct err *err);

/* Takes the sample for survey_check_format() now, before the caller's own records are in it. */
MUST_USE int survey_sample_formats(struct survey *s, struct str topic, struct err *err);
/* Whether the newest records that have this part all have a schema (1), none has (0), or neither
 * holds (-1). Needs survey_sample_formats(). */
int survey_seen_format(struct survey *s, struct str topic, enum serde_part part);
/* E_INVALID if all of the topic's newest records contradict the way in which this part would be
 * written. The message names the option for each intention. */
MUST_USE int survey_check_format(struct survey *s, struct str topic, enum serde_part part,
				 bool is_serialized, struct err *err);

/* *out lasts as long as the survey. It is NULL if the producer's own choice applies: the topic is
 * not compacted or cannot be read, or the client's config selects a partitioner. */
MUST_USE int survey_placement(struct survey *s, struct str topic, const struct key_placement **out,
			      struct err *err);

/* The configs that decide about retention and timestamps; none if they are hidden. They are
 * requested even if the topic was missing before, since a record may have created it. */
MUST_USE int survey_configs(struct survey *s, struct str topic, const struct topic_configs **out,
			    struct err *err);

#endif
