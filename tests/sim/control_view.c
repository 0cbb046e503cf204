#include "sim/control_view.h"

#include "control_plane/control_int.h"

struct raft *control_view_raft(const struct control *c)
{
	return c->raft;
}

struct uuid control_view_incarnation_id(const struct control *c)
{
	return c->life.incarnation_id;
}

bool control_view_is_forwarding(const struct control *c)
{
	return !list_empty(&c->forward.waiting) || !list_empty(&c->forward.sent);
}
