/* The permissions behind recent authorization errors.
 *
 * An error code names only the type of the resource. The operation follows from the API, and the
 * name from the code's place in the response, so both are recorded when a response arrives.
 * Each thread has its own record, which covers all its clients and outlives them.
 * Source: KafkaApis.scala, ControllerApis.scala */
#ifndef KAVKA_CLIENT_DENIALS_H
#define KAVKA_CLIENT_DENIALS_H

#include "base/arena.h"

#include <stdbool.h>

struct call;

/* Nothing is recorded before this. Starting again empties the record. */
void denials_start(void);

/* A probe is a request that the job can do without, so its denial is not recorded. One call is
 * marked with `is_probe`. These enclose a function that waits for calls of its own, and cover all
 * responses that arrive meanwhile. They nest. */
void denials_begin_probe(void);
void denials_end_probe(void);

/* For the client: borrows a call that has its response. */
void denials_record(const struct call *call);

/* Whether this is the authorization error of a topic, group, transactional id or the cluster. */
bool denials_covers(int kafka_error);

/* "Read on topic 'a'; Read on topic 'b'" for the latest denials with this error code, or with any
 * if it is 0. NULL if there was none. */
const char *denials_text(struct arena *arena, int kafka_error);

#endif
