/* kavka's extension of DescribeCluster: see wire/access.h. */
#ifndef KAVKA_BROKER_API_DESCRIBE_ACCESS_H
#define KAVKA_BROKER_API_DESCRIBE_ACCESS_H

#include "request/request.h"

/* Remembers the sender of a request, on any listener, if it is recognizably a node. */
void access_note_request(const struct request *r);

/* Sets the response's Activity or error, and holds the request until it is complete. */
void describe_access(struct request *r, bool of_controller);

#endif
