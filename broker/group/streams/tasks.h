/* Sets of tasks of a streams group: what a member runs, what it gives up, what it is to run. Sorted
 * by role, subtopology and partition, none twice. All of a set is in one arena, or borrowed. */
#ifndef KAVKA_BROKER_GROUP_STREAMS_TASKS_H
#define KAVKA_BROKER_GROUP_STREAMS_TASKS_H

#include "base/arena.h"
#include "base/buf.h"

struct streams_group_current_member_assignment_value;
struct streams_group_current_member_assignment_value_task_ids;

enum task_role {
	TASK_ACTIVE,  /* reads and writes */
	TASK_STANDBY, /* keeps a copy of an active task's state */
	TASK_WARMUP,  /* makes such a copy, before the task moves there */
};

struct streams_task {
	enum task_role role;
	struct str subtopology;
	int32_t partition;
	int32_t epoch; /* that of the member when it got an active task */
};

/* Of the weights of all tasks of a topology. The assignor allocates about 100 bytes for each. */
#define TASKS_MAX 200000

/* A task with a long subtopology id counts as several: sorting compares the ids. */
static inline int64_t task_weight(struct str subtopology)
{
	return 1 + (int64_t)(subtopology.len / 128);
}

/* Zeroed: an empty one. */
struct tasks {
	struct streams_task *items;
	size_t count, cap;
};

/* All tasks in any order, then the sort. */
void tasks_add(struct tasks *t, struct arena *arena, struct streams_task task);
void tasks_sort(struct tasks *t);

/* NULL: it is not in there. */
const struct streams_task *tasks_find(const struct tasks *t, enum task_role role,
				      struct str subtopology, int32_t partition);
/* The same tasks, whatever their epochs. */
bool tasks_equal(const struct tasks *a, const struct tasks *b);
bool tasks_overlap(const struct tasks *a, const struct tasks *b);
/* Has `a` all that `part` has? */
bool tasks_contain(const struct tasks *a, const struct tasks *part);

/* The end of the tasks from `from` on that have the same role and subtopology. */
size_t tasks_run_end(const struct tasks *t, size_t from);

/* Messages have three lists, one for each role, with the partitions of each subtopology: those of
 * the record are used here, and wire_convert() makes them of others, and others of them. */
void tasks_write(const struct tasks *t, struct arena *arena,
		 struct streams_group_current_member_assignment_value *out);
/* Copies everything into `arena`, and sorts. */
struct tasks tasks_read(const struct streams_group_current_member_assignment_value *in,
			struct arena *arena);

#endif
