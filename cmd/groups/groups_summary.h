/* What `groups list` and `groups describe NAME` add to their tables at a terminal. */
#ifndef KAVKA_CMD_GROUPS_SUMMARY_H
#define KAVKA_CMD_GROUPS_SUMMARY_H

#include "cmd/groups/groups_int.h"

/* Sorts the listed groups, and prints them with their members, lag and topics. */
void groups_summarize_list(struct groups *g, struct group_view *views, size_t count);
/* Prints a group whose lags have been read. */
void groups_summarize(struct groups *g, const struct group_view *view);

#endif
