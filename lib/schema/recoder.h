/* Gives the keys and values that move to another topic the form that its consumers decode.
 *
 * The writing registry is the target's if it has its own, else the source's. Subjects are named
 * after topics. A result always has its schema id in a frame, so the caller drops a header with an
 * id (record_id.h) from a part that has changed.
 *
 * Results are borrowed until the next call. E_MALFORMED is the record's fault; any other error
 * concerns a registry or a schema. Calls block while a registry is queried. One thread. */
#ifndef KAVKA_SCHEMA_RECODER_H
#define KAVKA_SCHEMA_RECODER_H

#include "schema/serde.h"

struct recoder;

/* `args`, `decoder` and the contexts are borrowed until recoder_free(). */
struct recoder_options {
	const struct registry_args *args; /* for the source's registry */
	struct registry_env source;
	const struct registry_env *target; /* NULL: the same cluster */
	struct serde *decoder;             /* of the source's records; may be NULL */
	bool may_edit; /* some values may change, so subjects of values do not travel whole */
	bool is_dry;   /* nothing is registered; results lack their ids */
	void (*note)(void *ctx, const char *text); /* a schema was registered */
	void *ctx;
};

struct recoding {
	enum serde_part part;
	struct str from, to;
	const struct record *original; /* as the source stores it */
	/* The jq program whose result is serialized; NULL: none. Only the numbers that it has
	 * computed are rounded to fit an Avro decimal. */
	const char *expression;
	/* Whether the target's subject follows the source's schemas, instead of constraining them.
	 * It is set when the recoder creates the subject, and the caller keeps it between runs. */
	bool *owns_subject;
};

/* Sends nothing. *out is NULL without a registry and a decoder. 0 or E_USAGE. */
MUST_USE int recoder_new(struct recoder **out, const struct recoder_options *options,
			 struct err *err);
/* These accept NULL. */
void recoder_free(struct recoder *r);
bool recoder_has_two_registries(const struct recoder *r);
/* Whether both sides name a registry, even the same. */
bool recoder_knows_both_sides(const struct recoder *r);

/* Makes the source's registry the writing one. Before the first record. */
void recoder_keep_ids(struct recoder *r);

/* Whether the writing registry has the target's subject: 1, 0, or an error. Needs no `original`. */
MUST_USE int recoder_has_subject(struct recoder *r, const struct recoding *what, struct err *err);
/* Gives the target the source's subject in the writing registry, unless options.may_edit, or it has
 * one that is not owned. Needs no `original`. */
MUST_USE int recoder_transfer_subject(struct recoder *r, const struct recoding *what,
				      struct err *err);

/* The original with the writing registry's id, to which its subject is transferred if need be
 * (subject_transfer.h). Bytes that the source's registry does not know stay as they are. */
MUST_USE int recoder_translate(struct recoder *r, const struct recoding *what, struct slice *out,
			       struct err *err);
/* The same, but with options.may_edit only the original's own schema is registered. If the target
 * has a subject that lacks this schema and is not owned, the original is serialized with that
 * subject's latest version. */
MUST_USE int recoder_conform(struct recoder *r, const struct recoding *what, struct slice *out,
			     struct err *err);
/* Call before the results of an `expression` for another original. Accepts NULL. */
void recoder_next_original(struct recoder *r);
/* Serializes a text that replaces the original: with the target's subject, else with the original's
 * schema less the deleted fields (projection.h), else in the decoder's format, else as it is.
 * `is_string`: the text is the content of a JSON string. */
MUST_USE int recoder_serialize(struct recoder *r, const struct recoding *what, struct str text,
			       bool is_string, struct slice *out, struct err *err);

#endif
