/* Lets a producer's id arrive while its owner makes other requests. */
#ifndef KAVKA_CLIENT_PRODUCER_PRODUCER_ID_H
#define KAVKA_CLIENT_PRODUCER_PRODUCER_ID_H

struct producer;

/* Requests the id now instead of with the first record, and does not wait. It has no effect on a
 * transactional producer, or on one that has an id or needs none. */
void producer_request_id(struct producer *p);

#endif
