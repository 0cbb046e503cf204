/* Whether something that was requested from a cluster is known, and if not, why.
 *
 *	const struct describe_log_dirs_response *dirs = fact_response(&fact, call);
 *
 * A refusal is a well-formed response with empty lists, which reads like "there are none". Readers
 * therefore take a response only through this module, however they schedule their calls. */
#ifndef KAVKA_CLUSTER_FACT_H
#define KAVKA_CLUSTER_FACT_H

#include "client/client.h"

/* A fact of several parts has the highest status among them. */
enum fact_status {
	FACT_UNREAD,
	FACT_KNOWN,
	FACT_UNSUPPORTED,
	FACT_DENIED,
	FACT_UNREACHABLE, /* also any other failure that may pass */
};

/* A zeroed fact is unread. */
struct fact {
	enum fact_status status;
	struct err why; /* the first failure with that status */
};

/* Adds the outcome of a finished call. Returns its response, or NULL if the call has failed or was
 * refused as a whole. */
const void *fact_response(struct fact *f, const struct call *call);
/* Adds the outcome of one part. NULL, or an error without a code, is a success. */
void fact_add(struct fact *f, const struct err *outcome);

/* Whether it was requested, and at least a part is not known. */
bool fact_is_missing(const struct fact *f);
/* 0, or the reason why it is missing. */
int fact_error(const struct fact *f, struct err *err);

enum fact_status fact_status_of(const struct err *outcome);
/* Denied or unsupported: a retry would not help. */
bool fact_is_refusal(const struct err *outcome);
/* "denied" */
const char *fact_status_name(enum fact_status status);

#endif
