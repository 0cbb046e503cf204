/* The principals and addresses with which nodes have sent requests to one shard.
 *
 * A node has a row for each type of listener, which is valid until the node registers as a new
 * process or is unregistered. Only registered nodes get rows, so the image bounds the table.
 *
 * Shard only. A zeroed table is empty. */
#ifndef KAVKA_BROKER_CLIENTS_NODE_TABLE_H
#define KAVKA_BROKER_CLIENTS_NODE_TABLE_H

#include "base/uuid.h"

#include <stddef.h>

struct image;

struct node_login {
	int32_t node_id;
	uint8_t listener_type;
	const char *principal;
	const char *host; /* "/127.0.0.1" */
};

struct node_row {
	int32_t node_id;
	uint8_t listener_type;
	char *principal, *host;
	struct uuid incarnation_id;
};

struct node_table {
	struct node_row *rows;
	size_t count, cap;
};

void node_table_fini(struct node_table *t);

/* Whether node_table_put() would change the table. */
bool node_table_lacks(const struct node_table *t, const struct image *image,
		      const struct node_login *login);
/* Copies the login, unless its node is not registered. */
void node_table_put(struct node_table *t, const struct image *image,
		    const struct node_login *login);
/* Drops the rows that are no longer valid. */
void node_table_expire(struct node_table *t, const struct image *image);

#endif
