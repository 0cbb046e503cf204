/* One shard's recent failed logins. Anybody can cause them, so they have a table of their own, from
 * which they evict only each other. Shard only; pure: the caller passes the monotonic time. */
#ifndef KAVKA_BROKER_CLIENTS_LOGIN_TABLE_H
#define KAVKA_BROKER_CLIENTS_LOGIN_TABLE_H

#include "clients/row.h"

#define LOGIN_ROWS_MAX 128

struct login_table;

struct login_table *login_table_new(int64_t now_ms);
void login_table_free(struct login_table *t); /* NULL is fine */

/* `listener` and `reason` must outlive the table. */
void login_table_add(struct login_table *t, const struct node_activity_sender *sender,
		     const char *listener, const char *reason, int64_t now_ms);

/* Sets the failed logins of `out` and their coverage, in `arena`. */
void login_table_describe(const struct login_table *t, int64_t now_ms, struct arena *arena,
			  struct node_activity *out);

#endif
