/* What the rules about a group share. */
#ifndef KAVKA_DIAGNOSIS_GROUP_RULES_H
#define KAVKA_DIAGNOSIS_GROUP_RULES_H

#include "diagnosis/group_facts.h"

/* A broker's clock is read once for each turn of its loop, in whole milliseconds. */
#define CLOCK_SLACK_MS 100

/* The quota that explains the pace of this assignee; NULL: none. */
const struct fetch_quota *assignee_quota(const struct facts *facts, const struct assignee *a);

/* Of the open connections that may be the owner's, the one that is furthest behind. NULL: none. */
const struct node_activity_position *input_position(const struct facts *facts,
						    const struct group_input *in);

struct subscribers {
	unsigned count;
	const struct group_member *with, *without; /* examples; may be NULL */
};

/* Ignores a member with no topics, which subscribes by a pattern or is rebalancing. */
struct subscribers topic_subscribers(const struct group_view *view, struct str topic);

/* A classic group describes a static member with the host of its first incarnation. */
static inline bool member_may_have_moved(const struct group_member *m)
{
	return m->is_classic && m->instance_id.len > 0;
}

/* These add the evidence, and return the name for the message. */
const char *cite_client(struct finding *f, struct str client_id, struct str host);
const char *cite_member(struct finding *f, const struct group_member *m);
const char *cite_assignee(struct finding *f, const struct assignee *a);
const char *cite_input(struct finding *f, const struct group_input *in);

/* " (and 2 more members)"; empty if `count`, which includes the quoted one, is 1. */
const char *quote_more(struct finding *f, size_t count, const char *noun);

static inline const char *group_subject(struct finding *f, const struct group_facts *g)
{
	return str_dup(f->arena, g->view.id).data;
}

#endif
