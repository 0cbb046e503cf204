/* --exit for a member to which the group has assigned no partition. It has no range of its own, so
 * it ends once the group has caught up, as `kavka wait --caught-up` defines that. Until then it
 * stays, to take over from a member that fails. */
#ifndef KAVKA_CMD_CONSUMER_STANDBY_H
#define KAVKA_CMD_CONSUMER_STANDBY_H

#include "cmd/consumer/consumer_int.h"

/* NULL unless the run joins a group and stops at the current end. The other functions accept it. */
struct standby *standby_new(struct consuming *k);
void standby_free(struct standby *s);

/* How soon standby_step() is due; -1: never. */
int64_t standby_wait_ms(const struct standby *s);
/* Between polls. May wait for the brokers, and set k->is_done. 0 or E_INTERRUPTED. */
MUST_USE int standby_step(struct standby *s, struct err *err);

#endif
