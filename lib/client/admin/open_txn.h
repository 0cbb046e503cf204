/* Identifies the open transaction that holds back a partition's last stable offset (KIP-664). */
#ifndef KAVKA_CLIENT_ADMIN_OPEN_TXN_H
#define KAVKA_CLIENT_ADMIN_OPEN_TXN_H

#include "client/client.h"

/* A command identifies the transactions of at most this many partitions. */
#define OPEN_TXN_LABELS_MAX 8

/* Names the oldest open transaction that began at or before `offset`, as a suffix for a message:
 * " (transactional id 'x')", or " (producer id 7)" if the client may not describe that id. Empty if
 * the transaction has ended, or the lookup fails. Takes two round trips; an interruption is left
 * for the client's next wait. The result is in `arena`. */
const char *open_txn_label(struct client *client, struct str topic, int32_t partition,
			   int64_t offset, struct arena *arena);

#endif
