#include "monitor/group_poll.h"

#include "client/admin/admin.h"

static int group_error(struct poller *p, struct str id, int code, struct err *err)
{
	if (code == KERR_GROUP_ID_NOT_FOUND)
		return err_set(err, E_NOT_FOUND, "group %.*s does not exist", STR(id));
	if (code == KERR_GROUP_AUTHORIZATION_FAILED)
		return poller_denied(p, ACL_GROUP, id, err);
	if (code == KERR_TOPIC_AUTHORIZATION_FAILED)
		return admin_error(err, code,
				   STR_LIT("needs Describe on every topic that it reads"),
				   "not authorized to describe group %.*s", STR(id));
	return admin_error(err, code, STR_NULL, "group %.*s", STR(id));
}

int group_poll(struct poller *p, const struct metadata_view *view, bool with_offsets,
	       struct group_view *group, struct err *err)
{
	struct group_reader reader = {
		.client = p->client,
		.query = {.types = GROUPS_ALL,
			  .with_offsets = with_offsets,
			  .timeout_ms = poller_call_ms(p)},
		.views = group,
		.count = 1,
		.arena = &p->arena,
	};
	struct str id = group->id;
	int rc;

	group_reader_start(&reader);
	rc = group_reader_wait(&reader, poller_left_ms(p));
	if (rc == E_INTERRUPTED || (rc < 0 && !group->error))
		return err_set(err, rc, "%s waiting for the coordinator of group %.*s",
			       err_text(rc), STR(id));
	/* A broker that is cut off from the cluster still answers for its groups. */
	if (!str_is_null(group->coordinator_host) && !view_has_broker(view, group->coordinator_id))
		return err_set(err, E_AGAIN,
			       "the coordinator of group %.*s, broker %d, is not live", STR(id),
			       group->coordinator_id);
	if (group->error) {
		*err = *group->error;
		return err->code == E_KAFKA ? group_error(p, id, err->kafka_error, err) : err->code;
	}
	for (size_t i = 0; i < group->offset_count; i++)
		if (group->offsets[i].error)
			return group_error(p, id, group->offsets[i].error, err);
	return 0;
}

bool group_poll_is_revoking(struct poller *p, const struct group_view *group)
{
	const struct group_member *end = group->members + group->member_count;
	struct partition_index assigned = {.arena = &p->arena};

	for (const struct group_member *m = group->members; m < end; m++)
		for (unsigned i = 0; i < m->assignment_count; i++)
			partition_index_add(&assigned, m->assignment[i].topic,
					    m->assignment[i].partition, m);
	partition_index_sort(&assigned);
	for (const struct group_member *m = group->members; m < end; m++)
		for (unsigned i = 0; i < m->owned_count; i++)
			if (!partition_index_find(&assigned, m->owned[i].topic,
						  m->owned[i].partition))
				return true;
	return false;
}

unsigned group_poll_unassigned_count(const struct group_view *group)
{
	unsigned count = 0;

	for (unsigned i = 0; group->type == GROUP_SHARE && i < group->member_count; i++)
		count += group->members[i].current_epoch != group->epoch ||
			 group->members[i].assignment_count == 0;
	return count;
}
