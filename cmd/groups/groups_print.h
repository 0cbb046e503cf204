/* What `groups` prints, from plain data: knows no client and no protocol. */
#ifndef KAVKA_CMD_GROUPS_PRINT_H
#define KAVKA_CMD_GROUPS_PRINT_H

#include "client/admin/admin_group_view.h"
#include "monitor/age.h"
#include "monitor/lag.h"

/* Cells of Apache's tables: "-" for what is not known. */
const char *text_cell(struct arena *a, struct str s);
const char *number_cell(struct arena *a, int64_t number);
const char *offset_cell(struct arena *a, int64_t offset);
const char *epoch_cell(struct arena *a, int32_t epoch);
/* The lag of a consumer or share group, which Apache's tools show only with an offset. */
const char *lag_cell(struct arena *a, const struct group_partition *p);

/* Unknown if the view has no total. */
struct lag_sum group_lag(const struct group_view *g);
/* Of the oldest unread record, when the view's records were fetched. */
struct age group_age(const struct group_view *g);
struct age group_partition_age(const struct group_view *g, const struct group_partition *p);
const char *age_cell(struct arena *a, struct age age);

struct groups_list_columns {
	bool type, state;
};

void groups_print_list(struct arena *a, const struct group_view *groups, unsigned count,
		       struct groups_list_columns columns);
/* As the tools for share and streams groups print it with --state. */
void groups_print_list_states(struct arena *a, const struct group_view *groups, unsigned count);
/* The line about the group's state on stdout or stderr; returns false if the rest of a description
 * would be meaningless (no such group). */
bool groups_print_status(const struct group_view *g);
void groups_print_offsets(struct arena *a, const struct group_view *g, bool verbose);
void groups_print_members(struct arena *a, const struct group_view *g, bool verbose);
void groups_print_state(struct arena *a, const struct group_view *g, bool verbose);

/* ---- groups_print_share.c: the same for share groups ---------------------------------------- */

void share_print_offsets(struct arena *a, const struct group_view *g, bool verbose);
void share_print_members(struct arena *a, const struct group_view *g, bool verbose);
void share_print_state(struct arena *a, const struct group_view *g, bool verbose);

/* ---- groups_print_streams.c: the same for streams groups ------------------------------------ */

void streams_print_offsets(struct arena *a, const struct group_view *g, bool verbose);
void streams_print_members(struct arena *a, const struct group_view *g, bool verbose);
void streams_print_state(struct arena *a, const struct group_view *g, bool verbose);

/* ---- groups_table.c: JSON and --output table ------------------------------------------------ */

enum groups_table {
	GROUPS_TABLE_OFFSETS,
	GROUPS_TABLE_MEMBERS,
	GROUPS_TABLE_STATE,
	GROUPS_TABLE_COUNT,
};

/* A cell of kavka's tables, with the marks of lag_sum_text(). */
const char *groups_lag_text(struct arena *a, const struct group_partition *p);
void groups_print_list_table(struct arena *a, const struct group_view *groups, unsigned count);
void groups_print_list_json(const struct group_view *groups, unsigned count);
void groups_print_json(const struct group_view *g, bool is_visible_only);
/* The members that --age adds to a partition's object. */
void groups_json_unread(struct json_out *j, const struct group_view *g,
			const struct group_partition *p);

struct reset_row {
	struct str group, topic;
	int32_t partition;
	int64_t offset;
	int64_t old_offset; /* OFFSET_NONE: no commit; OFFSET_UNKNOWN */
	/* Of a share group: the records from `old_offset` on whose delivery is complete. */
	int64_t completed_count;
	int64_t end_offset; /* valid if there are such records */
};

/* Sorted by group, topic, partition. */
void groups_print_reset(struct arena *a, const struct reset_row *rows, unsigned count);
void groups_format_csv(struct out *csv, const struct reset_row *rows, unsigned count,
		       bool with_group);
void groups_print_csv(const struct reset_row *rows, unsigned count, bool with_group);
void groups_print_reset_table(struct arena *a, const struct reset_row *rows, unsigned count);
void groups_print_reset_json(const struct reset_row *rows, unsigned count, bool is_done);
/* The member "oldOffset": null without a commit, and absent if it is unknown. */
void groups_json_old_offset(struct json_out *j, int64_t offset);

/* In columns of fixed width, as kafka-streams-groups has it. */
void streams_print_reset(struct arena *a, const struct reset_row *rows, unsigned count);

/* "a:0,1;b:2", "-" if empty. */
const char *group_assignment_text(struct arena *a, const struct topic_partition *items,
				  unsigned count);

/* The tables of groups_print_list_table() and of a description, not yet printed. */
struct grid groups_list_grid(struct arena *a, const struct group_view *groups, unsigned count);
struct grid groups_grid(struct arena *a, const struct group_view *groups, unsigned count,
			enum groups_table which, bool shows_age);

#endif
