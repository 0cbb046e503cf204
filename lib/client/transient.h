/* Transient failures of Kafka requests. errors.def says which error codes are retriable, and
 * http/transient.h is the counterpart for HTTP. */
#ifndef KAVKA_CLIENT_TRANSIENT_H
#define KAVKA_CLIENT_TRANSIENT_H

#include "client/client.h"

/* Whether an operation that failed with `rc` may succeed unchanged later. */
bool client_error_is_transient(int rc, const struct err *err);

/* How many `no_retry` calls have lost their connection, or met a leader or coordinator that had
 * just moved. A caller that samples the cluster only once repeats a sample that raised it. */
unsigned client_unretried_count(const struct client *c);

/* For call.c, after each attempt that was sent. `why` is NULL unless it failed transiently. Warns
 * once if the requests of an API keep failing. */
void transient_note_attempt(const struct call *call, const struct err *why);

#endif
