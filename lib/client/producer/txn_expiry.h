/* A coordinator forgets a transactional id that was unused for transactional.id.expiration.ms, and
 * refuses its next transaction with INVALID_PRODUCER_ID_MAPPING.
 *
 * If nothing of that transaction is acknowledged, the producer initializes the id again with its
 * old producer id and epoch (KIP-360). That never fences a successor: if there is one, this
 * producer is fenced instead.
 *
 * A successor may also have come and expired in turn. So the transaction still fails with that
 * error: the caller aborts it, and reads its committed progress again before the next one. */
#ifndef KAVKA_CLIENT_PRODUCER_TXN_EXPIRY_H
#define KAVKA_CLIENT_PRODUCER_TXN_EXPIRY_H

#include "client/producer/producer.h"

/* For a caller that shares no progress with a successor: the transaction continues instead. */
void producer_resend_after_expiry(struct producer *p);
/* Whether the open transaction has failed only because the id had expired. */
bool producer_has_expired(const struct producer *p);

#endif
