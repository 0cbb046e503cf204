/* The response of a broker that fails a whole request with one error, built from the descriptors of
 * the API. It corresponds to AbstractRequest.getErrorResponse() in Apache Kafka.
 *
 * The error goes into the outermost error code that the version has. If that is inside a list, the
 * list gets an entry for each topic, partition or group of the request. Fetch and Metadata are the
 * exceptions: their top-level codes concern the session and the connection, so other errors go to
 * the partitions and topics. */
#ifndef KAVKA_LAB_ERROR_RESPONSE_H
#define KAVKA_LAB_ERROR_RESPONSE_H

#include "base/arena.h"
#include "wire/api.h"

/* False for AlterReplicaLogDirs, whose response is not nested like its request. */
bool error_response_is_supported(const struct api *api);

/* Gives the response in `arena`; it borrows from `request`. NULL if it has no place for the error:
 * for example, if the response has only per-topic codes and the request names no topic. */
void *error_response_new(const struct api *api, int16_t version, const void *request, int16_t error,
			 struct arena *arena);

#endif
