#include "cmd/copy/subjects.h"

#include "cmd/copy/copy_int.h"

/* Whether the target's consumers are known to use the registry whose ids the job writes. */
static bool subjects_reach_consumers(const struct copying *c)
{
	const struct recoder *recoder = c->options.recoder;

	if (recoder_has_two_registries(recoder))
		return c->ids == IDS_TARGET;
	return c->is_same_cluster || recoder_knows_both_sides(recoder);
}

void subjects_transfer(struct copying *c)
{
	const struct copy_options *o = &c->options;

	if (!o->recoder || o->writes_text || o->to_origin || !subjects_reach_consumers(c))
		return;
	for (size_t i = 0; i < c->plan_count; i++) {
		const struct copy_topic *from = c->plan[i];
		struct copy_target *to = from->target;

		for (enum serde_part part = SERDE_KEY; part <= SERDE_VALUE; part++) {
			const struct recoding what = {.part = part,
						      .from = from->name,
						      .to = to->name,
						      .owns_subject = &to->owns_subject[part]};
			struct err why = {0};

			if (to->is_shared || !(to->is_created || to->owns_subject[part]))
				continue;

			const int rc = recoder_transfer_subject(o->recoder, &what, &why);

			if (rc < 0 && rc != E_INTERRUPTED)
				copying_note(c, "cannot transfer %s", err_message(&why));
			/* The other subjects would fail too, each after its own timeout. */
			if (rc == E_UNREACHABLE || rc == E_TIMEOUT || rc == E_INTERRUPTED)
				return;
		}
	}
}
