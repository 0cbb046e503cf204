/* What the checks read of the control plane's internals. control_int.h cannot be included beside
 * cluster.h: both define `life`. */
#ifndef KAVKA_TESTS_SIM_CONTROL_VIEW_H
#define KAVKA_TESTS_SIM_CONTROL_VIEW_H

#include "base/uuid.h"

#include <stdbool.h>

struct control;
struct raft;

struct raft *control_view_raft(const struct control *c);
struct uuid control_view_incarnation_id(const struct control *c); /* its broker's */
/* Whether a request to the active controller is unanswered, or waits for its retry. */
bool control_view_is_forwarding(const struct control *c);

#endif
