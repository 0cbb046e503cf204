#include "cmd/cli/admin/risks.h"
#include "cmd/cli/admin/config_words.h"
#include "cmd/cli/output.h"
#include "cmd/cli/terminal/confirm.h"

#include "client/guard/guard.h"
#include "output/print.h"

void risks_propose_config(struct proposal *proposal, enum config_resource type, struct str resource,
			  struct str name, struct str value)
{
	struct proposed change = {PROPOSE_CONFIG, resource, .name = name, .value = value};

	if (type == CONFIG_RESOURCE_BROKER && resource.len == 0 && config_of_topics(name)) {
		change.topic = STR_NULL;
		change.name = str_of(config_of_topics(name));
	} else if (type != CONFIG_RESOURCE_TOPIC) {
		return;
	}
	proposal_add(proposal, change);
}

int risks_warn(const struct run *run, struct client *client, const struct proposal *proposal,
	       struct err *err)
{
	struct risks risks;

	/* Controllers serve no topic metadata. */
	if (run->is_apache ||
	    client_config_is_set(client_config_of(client), CC_BOOTSTRAP_CONTROLLERS))
		return 0;

	int rc = proposal_check(proposal, client, &risks, err);

	if (rc == E_UNREACHABLE || rc == E_TIMEOUT || rc == E_AUTH || rc == E_INTERRUPTED)
		return rc;
	*err = (struct err){0};
	for (enum risk risk = 0; risk < RISK_COUNT; risk++) {
		const char *text = risks_text(&risks, risk, proposal->arena);

		if (!text)
			continue;

		/* A missing permission would otherwise cause a question at every change. */
		bool is_routine = risk == RISK_UNCHECKED && !risks.has_outage;
		bool will_ask = !is_routine && confirm_is_possible() && guard_add_warning(client);

		if (will_ask || !output_is_quiet())
			print_error("%s: warning: %s\n", run->name, text);
	}
	return 0;
}
