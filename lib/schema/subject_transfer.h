/* Transfers subjects to another registry, or to another name within one.
 *
 * A subject travels with its versions in order, their references and metadata, and its
 * compatibility level if it is new to the target. An existing subject gets only the versions after
 * the newest that it has; if it has none, those from the first that is needed. The target's latest
 * version is the source's: an older or soft-deleted version that is needed out of order is
 * registered and then soft-deleted, so its id resolves.
 *
 * Every call is idempotent, and may be repeated after a failure. Errors are those of
 * schemas_call(). Calls block. One thread. */
#ifndef KAVKA_SCHEMA_SUBJECT_TRANSFER_H
#define KAVKA_SCHEMA_SUBJECT_TRANSFER_H

#include "schema/schemas.h"

struct subject_transfer;

/* The registries and `ctx` are borrowed until subject_transfer_free(). */
struct subject_transfer_options {
	struct schemas *source, *target; /* may be the same */
	bool is_dry;                     /* only checks what the target would accept */
	void (*note)(void *ctx, const char *text);
	void *ctx;
};

/* The subjects that TopicNameStrategy gives the keys or the values of two topics. */
struct subject_names {
	const char *source, *target;
};

/* A schema as the target knows it. It is zero if a dry transfer would register the schema. */
struct transferred {
	int32_t id;
	int version;
	char guid[SCHEMA_FRAME_NAME_MAX]; /* empty: the target reports none */
};

struct subject_transfer *subject_transfer_new(const struct subject_transfer_options *options);
void subject_transfer_free(struct subject_transfer *t); /* NULL is fine */

/* Transfers a whole subject. One that the target has is left alone unless *is_owned, which is set
 * when the subject is created. It is no error if the source lacks the subject. */
MUST_USE int subject_transfer_subject(struct subject_transfer *t, struct subject_names names,
				      bool *is_owned, struct err *err);

/* Transfers the subject that has the schema of a record: names.source as names.target, or one of
 * another naming strategy under its own name. Only a refusal of this schema is an error. */
MUST_USE int subject_transfer_for_record(struct subject_transfer *t, struct subject_names names,
					 const struct schema *schema, struct transferred *out,
					 struct err *err);

/* Registers one schema of the source, or a draft, unless the target's subject has it. */
MUST_USE int subject_transfer_schema(struct subject_transfer *t, const char *subject,
				     const struct schema *schema, struct transferred *out,
				     struct err *err);

/* Gives the references of a source's schema as the target numbers them; NULL: it has none. Those
 * that the target lacks are transferred if `registers`, and are otherwise E_NOT_FOUND. */
MUST_USE int subject_transfer_references(struct subject_transfer *t, const struct schema *schema,
					 bool registers, json_t **out, struct err *err);

#endif
