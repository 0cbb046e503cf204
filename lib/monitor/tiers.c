#include "monitor/tiers.h"

#include "client/admin/admin_log_dirs.h"
#include "output/json_out.h"

struct call tiers_call(int32_t broker_id)
{
	static const struct describe_log_dirs_request all = {
		.topics_count = -1, .include_damage = true, .include_tiers = true};
	struct call call = admin_log_dirs_call(broker_id);

	call.request = &all;
	return call;
}

void tiers_note(struct tiers *t, const struct replica_iter *replica, bool is_leader)
{
	if (replica->is_future || replica->wire->remote_size < 0)
		return;
	t->is_tiered = true;
	if (!is_leader)
		return;
	t->is_known = true;
	t->remote_bytes = replica->wire->remote_size;
	t->backlog_bytes = replica->wire->upload_backlog;
}

void tiers_add(struct tiers *sum, const struct tiers *part)
{
	sum->is_tiered |= part->is_tiered;
	sum->is_known &= part->is_known;
	sum->remote_bytes += part->remote_bytes;
	sum->backlog_bytes += part->backlog_bytes;
}

void tiers_json(struct json_out *j, const struct tiers *t)
{
	if (!t->is_tiered)
		return;
	if (t->is_known) {
		json_out_int(j, "remoteBytes", t->remote_bytes);
		json_out_int(j, "uploadBacklogBytes", t->backlog_bytes);
	} else {
		json_out_null(j, "remoteBytes");
		json_out_null(j, "uploadBacklogBytes");
	}
}
